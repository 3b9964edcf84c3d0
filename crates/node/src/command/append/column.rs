//! The values of a column whose cells become a property of the events.

use serde_json::Value;

use crate::command::append::cell::{Decimal, Doubt, EXCEL_FALSE, EXCEL_TRUE, Numbers, Seen, is_amount};
use crate::command::append::dates;
use crate::command::append::mapping::Columns;
use crate::command::append::records::{quoted, trimmed};
use crate::error::{Error, Kind, Result};

/// Type of a column's values.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ColumnType {
    /// Each cell by its look: a number, true, false, or else a text.
    Seen,
    Text,
    Number,
    Boolean,
    Json,
    Date,
    Time,
}

const TYPES: [(&str, ColumnType); 7] = [
    ("seen", ColumnType::Seen),
    ("text", ColumnType::Text),
    ("number", ColumnType::Number),
    ("boolean", ColumnType::Boolean),
    ("json", ColumnType::Json),
    ("date", ColumnType::Date),
    ("time", ColumnType::Time),
];

impl ColumnType {
    /// Reads the type in `--columns column:type`.
    pub fn parse(name: &str) -> Result<ColumnType> {
        TYPES.iter().find(|(known, _)| *known == name).map(|(_, as_type)| *as_type).ok_or_else(|| {
            Error::new(Kind::Usage, format!("unknown column type \"{name}\""))
                .hint("The types are text, number, boolean, date, time and json: --columns 'qty:number, lot:text'")
        })
    }
}

/// A column that becomes a property of the event's data.
pub struct Column {
    /// Name of the property.
    pub name: String,
    /// Place in the row, from 0.
    pub at: usize,
    pub as_type: ColumnType,
    /// Line and cell of the first text.
    text: Option<(u64, String)>,
    /// Line and cell of the first number, true or false. A column that has texts too may be read wrongly.
    other: Option<(u64, String)>,
    /// Cell and reading of the first time without an offset.
    local_time: Option<(String, String)>,
}

impl Column {
    pub fn new(name: &str, at: usize, as_type: ColumnType) -> Column {
        Column { name: name.to_owned(), at, as_type, text: None, other: None, local_time: None }
    }

    /// Returns the JSON of a cell, or None if the cell is empty and the column has no texts.
    pub fn value(&mut self, cell: &str, line: u64, layout: &Columns) -> Result<Option<String>> {
        if self.as_type == ColumnType::Text {
            return Ok(Some(json_text(cell)));
        }
        let text = trimmed(cell);
        if text.is_empty() {
            return Ok(None);
        }
        let doubtful = |doubt| doubtful(&self.name, text, doubt);
        Ok(Some(match self.as_type {
            ColumnType::Text | ColumnType::Seen => {
                let seen = layout.numbers.see(text).map_err(doubtful)?;
                let noted = if seen == Seen::Text { &mut self.text } else { &mut self.other };
                if noted.is_none() {
                    *noted = Some((line, text.to_owned()));
                }
                match seen {
                    Seen::Number(number) => number.into_owned(),
                    Seen::Boolean(value) => value.to_string(),
                    Seen::Text => json_text(cell),
                }
            }
            ColumnType::Number => match layout.numbers.declared(text).map_err(doubtful)? {
                Some(number) => number.into_owned(),
                None => return Err(self.invalid("number", text, "", number_hint(text, layout.numbers))),
            },
            ColumnType::Boolean => match boolean(text) {
                Some(value) => value.to_string(),
                None => return Err(self.invalid("boolean", text, "", "Expected true, false, yes, no, 1 or 0.")),
            },
            ColumnType::Json => match serde_json::from_str::<Value>(text) {
                Ok(_) => text.to_owned(),
                Err(why) => return Err(self.invalid("JSON", text, &why.to_string(), "Expected for example [1, 2].")),
            },
            ColumnType::Date => {
                let day = dates::date(text, layout.date_order);
                json_text(&day.map_err(|why| self.invalid("date", text, &why.cause, why.hint))?.to_string())
            }
            ColumnType::Time => {
                let time = dates::time(text, layout.date_order);
                let (at, is_local) = time.map_err(|why| self.invalid("time", text, &why.cause, why.hint))?;
                if is_local && self.local_time.is_none() {
                    self.local_time = Some((text.to_owned(), at.clone()));
                }
                json_text(&at)
            }
        }))
    }

    /// Returns a note if times had no offset.
    pub fn note(&self) -> Option<String> {
        let (text, at) = self.local_time.as_ref()?;
        Some(format!("column \"{}\": times are read in the local time zone, {} as {at}", self.name, quoted(text)))
    }

    /// Returns a warning and a hint if the column has both texts and other values, or numbers with a unit.
    pub fn warning(&self, header: &str) -> Option<(String, String)> {
        let ((line, text), name) = (self.text.as_ref()?, &self.name);
        let shown = quoted(text);
        match &self.other {
            Some((other_line, other)) => {
                let message =
                    format!("column \"{name}\" has the text {shown} in line {line}, and {other} in line {other_line}");
                let hint = match is_word(text) {
                    true => format!("If {shown} stands for an empty cell, add --null '{text}'."),
                    false => format!("For codes, add --text-columns '{header}'. {WITHOUT_UNIT}"),
                };
                Some((message, hint))
            }
            None if is_amount(text) => {
                let message = format!("column \"{name}\" has texts, as {shown} in line {line}, and no numbers");
                Some((message, WITHOUT_UNIT.to_owned()))
            }
            None => None,
        }
    }

    /// The error of a cell that does not fit the column's type.
    fn invalid(&self, as_type: &str, text: &str, cause: &str, hint: &str) -> Error {
        let cause = if cause.is_empty() { String::new() } else { format!(": {cause}") };
        let shown = quoted(text);
        let message = format!("column \"{}\": invalid {as_type} {shown}{cause}", self.name);
        let null = match is_word(text) {
            true => format!(" If {shown} stands for an empty cell, add --null '{text}'."),
            false => String::new(),
        };
        Error::new(Kind::Invalid, message).hint(format!("{hint}{null}"))
    }
}

const WITHOUT_UNIT: &str =
    "For numbers, give the column a plain number format in the spreadsheet, and save the file again.";

/// Returns true for a text like `n/a`, which people write if a value is unknown.
fn is_word(text: &str) -> bool {
    !text.contains(|character: char| character.is_numeric())
}

/// The next step for a text that is not a number.
fn number_hint(text: &str, numbers: Numbers) -> &'static str {
    let reads = |decimal| matches!(Numbers { decimal: Some(decimal), ..numbers }.declared(text), Ok(Some(_)));
    match numbers.decimal {
        Some(Decimal::Comma) if reads(Decimal::Point) => "With --decimal comma, numbers are written as in 1.234,50.",
        Some(Decimal::Point) if reads(Decimal::Comma) => "With --decimal point, numbers are written as in 1,234.50.",
        _ if is_amount(text) => WITHOUT_UNIT,
        _ => "Correct the cell.",
    }
}

fn boolean(text: &str) -> Option<bool> {
    let is_one_of = |words: &[&str]| words.iter().any(|word| word.to_lowercase() == text.to_lowercase());
    match () {
        () if is_one_of(&["true", "t", "yes", "y", "1", "ja", "oui", "si", "sí", "sim"]) => Some(true),
        () if is_one_of(&["false", "f", "no", "n", "0", "nein", "nee", "non", "não"]) => Some(false),
        () if is_one_of(&EXCEL_TRUE) => Some(true),
        () if is_one_of(&EXCEL_FALSE) => Some(false),
        () => None,
    }
}

/// Returns the error for a cell that is ambiguous or has lost its value.
pub fn doubtful(column: &str, text: &str, doubt: Doubt) -> Error {
    let (what, hint) = match doubt {
        Doubt::Decimal => (
            "has a decimal sign or thousands separator that depends on the country",
            format!(
                "Add --decimal point if the file writes 1,234.50, or --decimal comma if it writes 1.234,50. If the column has no numbers: --text-columns '{column}'"
            ),
        ),
        Doubt::LostDigits => (
            "has lost digits: a spreadsheet shortened it",
            "In the spreadsheet, format the column as a number without decimals, and save the file again.".to_owned(),
        ),
        Doubt::Error => (
            "is an error of the spreadsheet",
            format!("Correct the cell in the spreadsheet, or leave such cells out: --null '{text}'"),
        ),
    };
    Error::new(Kind::Invalid, format!("column \"{column}\": {} {what}", quoted(text))).hint(hint)
}

/// Returns a text as JSON.
pub fn json_text(text: &str) -> String {
    Value::from(text).to_string()
}
