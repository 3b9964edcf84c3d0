//! Turns the rows of a table into events.

use std::collections::{HashMap, HashSet};

use gundb_core::StreamId;
use serde_json::Value;
use uuid::Uuid;

use crate::command::append::cell::{Doubt, Numbers, has_lost_digits, is_sheet_error};
use crate::command::append::column::{Column, ColumnType, doubtful, json_text};
use crate::command::append::dates::DateOrder;
use crate::command::append::records::{Record, quoted, trimmed};
use crate::command::append::table::position;
use crate::command::append::totals::Totals;
use crate::error::{Error, Kind, Result};
use crate::store::New;

/// Maximum ids that are looked up in another spelling. A file that comes again has its old rows first.
const RESPELT_MAX: usize = 200;

/// Options for the columns.
#[derive(Debug, Clone)]
pub struct Columns {
    pub stream: String,
    pub kind: Option<String>,
    pub data: Option<String>,
    pub texts: Vec<String>,
    pub key: Vec<String>,
    pub id: Vec<String>,
    pub id_by_content: bool,
    pub type_column: Option<String>,
    pub null: Option<String>,
    pub numbers: Numbers,
    pub date_order: Option<DateOrder>,
}

/// A column that makes the key, the id or the type.
struct Part {
    name: String,
    at: usize,
}

/// Turns rows into events.
pub struct Mapping {
    columns: Vec<Column>,
    key: Vec<Part>,
    id: Vec<Part>,
    kind: Option<Part>,
    header: Record,
    /// Positions of columns without a name, if all columns become data.
    unnamed: Vec<usize>,
    layout: Columns,
    /// Number of equal rows so far, for `--id-by-content`.
    repeats: HashMap<Uuid, u64>,
    totals: Totals,
    /// The current row's properties that are numbers.
    values: Vec<Option<f64>>,
    /// The ids that the first rows would have if a program had written `1` as `1.0` or the reverse, by line.
    pub respelt_ids: Vec<(u64, Uuid)>,
}

impl Columns {
    /// Returns the columns named by the options.
    pub fn named(&self) -> Vec<String> {
        let mapped = self.data.iter().flat_map(|text| text.split(',')).map(|one| parse(one).1.to_owned());
        mapped
            .chain([&self.texts, &self.key, &self.id].into_iter().flatten().cloned())
            .chain(self.type_column.clone())
            .collect()
    }
}

/// Returns true if `--columns` names a column of the type time.
pub fn has_times(columns: &str) -> bool {
    columns.split(',').any(|one| parse(one).2 == Some("time"))
}

/// Name, column and type of `name=column:type`.
fn parse(text: &str) -> (Option<&str>, &str, Option<&str>) {
    let (name, rest) = text.split_once('=').map_or((None, text), |(name, rest)| (Some(name.trim()), rest));
    let (column, as_type) =
        rest.rsplit_once(':').map_or((rest, None), |(column, as_type)| (column, Some(as_type.trim())));
    (name, column.trim(), as_type)
}

impl Mapping {
    pub fn new(header: Record, layout: Columns) -> Result<Mapping> {
        let place = |column: &String| Ok(Part { name: column.clone(), at: place(&header, column)? });
        let places = |columns: &[String]| columns.iter().map(place).collect::<Result<Vec<_>>>();
        let texts: Vec<usize> = places(&layout.texts)?.iter().map(|part| part.at).collect();
        let mapped = |name: &str, at: usize, as_type: ColumnType| {
            let as_type = if as_type == ColumnType::Seen && texts.contains(&at) { ColumnType::Text } else { as_type };
            Column::new(name, at, as_type)
        };
        let mut columns = Vec::new();
        match &layout.data {
            None => {
                let mut places = HashMap::new();
                for (at, name) in header.iter().map(trimmed).enumerate().filter(|(_, name)| !name.is_empty()) {
                    if let Some(first) = places.insert(name, at) {
                        return Err(named_twice(&header, first, at));
                    }
                    columns.push(mapped(name, at, ColumnType::Seen));
                }
            }
            Some(text) => {
                for one in text.split(',') {
                    let (name, column, as_type) = parse(one);
                    let as_type = as_type.map_or(Ok(ColumnType::Seen), ColumnType::parse)?;
                    columns.push(mapped(name.unwrap_or(column), self::place(&header, &column.to_owned())?, as_type));
                }
            }
        }
        let mut names = HashSet::new();
        if let Some(twice) = columns.iter().find(|column| !names.insert(column.name.as_str())) {
            return Err(Error::new(Kind::Usage, format!("two columns become the property \"{}\"", twice.name))
                .hint("Give one of them another name: --columns 'qty, ordered=qty2'"));
        }
        let (key, id) = (places(&layout.key)?, places(&layout.id)?);
        let kind = layout.type_column.as_ref().map(place).transpose()?;
        let is_unnamed = |at: &usize| layout.data.is_none() && trimmed(header.cell(*at)).is_empty();
        let unnamed = (0..header.len()).filter(is_unnamed).collect();
        let (repeats, totals, values, respelt_ids) = Default::default();
        Ok(Mapping { columns, key, id, kind, header, unnamed, layout, repeats, totals, values, respelt_ids })
    }

    /// Returns true if a row repeats the header.
    pub fn is_header(&self, row: &Record) -> bool {
        row.cell(0) == self.header.cell(0) && row.iter().map(trimmed).eq(self.header.iter().map(trimmed))
    }

    /// Returns the event of a row. Errors do not name the line.
    pub fn event(&mut self, row: &Record) -> Result<New> {
        self.check_width(row)?;
        let kind = self.kind.as_ref().map(|part| trimmed(row.cell(part.at))).filter(|kind| !kind.is_empty());
        let kind = match (kind.or(self.layout.kind.as_deref()), &self.kind) {
            (Some(kind), _) => kind.to_owned(),
            (None, Some(part)) => return Err(empty(&part.name, "type")),
            (None, None) => return Err(super::no_type()),
        };
        let key = match self.key.as_slice() {
            [] => None,
            parts => Some(self.parts(row, parts, "key")?.join("/")),
        };
        let id = match self.id.as_slice() {
            [] if self.layout.id_by_content => Some(self.id_of_content(row, &kind)),
            [] => None,
            parts => Some(self.id_of(&kind, &self.parts(row, parts, "id")?, 0)),
        };
        if id.is_some() && self.respelt_ids.len() < RESPELT_MAX {
            self.respell(row, &kind)?;
        }
        self.values.clear();
        let mut data = String::from("{");
        for column in &mut self.columns {
            let text = row.cell(column.at);
            let value = match row.formula(column.at) {
                _ if self.layout.null.as_deref() == Some(text) => None,
                Some(text) if column.as_type == ColumnType::Seen => Some(json_text(text)),
                _ => column.value(text, row.line, &self.layout)?,
            };
            self.values.push(value.as_ref().and_then(|value| value.parse().ok()));
            if let Some(value) = value {
                if data.len() > 1 {
                    data.push_str(", ");
                }
                data.push_str(&json_text(&column.name));
                data.push_str(": ");
                data.push_str(&value);
            }
        }
        data.push('}');
        if self.totals.take(row, &self.values, &self.layout.numbers) {
            return Err(Error::new(Kind::Invalid, "the row looks like a total of the rows above it")
                .hint("Delete the row. If it is not a total, fill its empty cells."));
        }
        Ok(New { stream: self.layout.stream.clone(), kind, key, data, id, ..New::default() })
    }

    /// Returns facts about how cells were read that a user may not expect.
    pub fn notes(&self) -> Vec<String> {
        self.columns.iter().filter_map(Column::note).collect()
    }

    /// Returns warnings about columns that may be read wrongly, each with a hint.
    pub fn warnings(&self) -> Vec<(String, String)> {
        self.columns.iter().filter_map(|column| column.warning(self.header.cell(column.at))).collect()
    }

    /// Rejects rows with more cells than the header, or with a single cell, which is a note below the table.
    fn check_width(&self, row: &Record) -> Result<()> {
        let (cells, names) = (row.width(), self.header.len());
        if cells > names {
            let message = format!("the row has {cells} cells, but the header has {names}");
            return Err(Error::new(Kind::Invalid, message)
                .hint("Put quotes around a text that contains the separator: \"fern, potted\"."));
        }
        if let Some(at) = self.unnamed.iter().find(|at| !trimmed(row.cell(**at)).is_empty()) {
            let message =
                format!("column {} has no name in the header, but {} in this row", at + 1, quoted(row.cell(*at)));
            return Err(Error::new(Kind::Invalid, message)
                .hint("Name the column in the header, or list the columns to import with --columns."));
        }
        if row.len() < self.header.width() && (row.is_last || row.len() == 1) {
            let message = format!(
                "the row has only {} of {} cells: {}",
                row.len(),
                self.header.width(),
                quoted(row.cell(row.len() - 1))
            );
            return Err(Error::new(Kind::Invalid, message).hint(
                "If it belongs to the table, fill its cells. If it is a note below the table, delete it. If the end of the file is missing, save or copy the file again.",
            ));
        }
        Ok(())
    }

    /// Returns the cells of columns that must not be empty.
    fn parts<'r>(&self, row: &'r Record, parts: &[Part], what: &str) -> Result<Vec<&'r str>> {
        let text = |part: &Part| {
            let text = trimmed(row.cell(part.at));
            if text.is_empty() || self.layout.null.as_deref() == Some(text) {
                return Err(empty(&part.name, what));
            }
            if has_lost_digits(text) || is_sheet_error(text) {
                let doubt = if is_sheet_error(text) { Doubt::Error } else { Doubt::LostDigits };
                return Err(doubtful(&part.name, text, doubt));
            }
            Ok(text)
        };
        parts.iter().map(text).collect()
    }

    /// Makes an id of an event type and some cells, the same at every site.
    fn id_of(&self, kind: &str, texts: &[&str], repeat: u64) -> Uuid {
        let mut name: Vec<Value> = [kind].iter().chain(texts).map(|text| Value::from(*text)).collect();
        if repeat > 0 {
            name.push(Value::from(repeat));
        }
        Uuid::new_v5(&StreamId::of_name(&self.layout.stream).0, Value::from(name).to_string().as_bytes())
    }

    /// Notes the ids that a row would have without the zeros after its points, or with `.0` after whole numbers.
    fn respell(&mut self, row: &Record, kind: &str) -> Result<()> {
        let texts = match self.id.as_slice() {
            [] => row.iter().take(row.width()).map(trimmed).collect(),
            parts => self.parts(row, parts, "id")?,
        };
        let is_whole = |text: &str| text.parse::<i64>().is_ok();
        let plain = |text: &&str| match text.split_once(['.', ',']) {
            Some((whole, zeros)) if is_whole(whole) && zeros.chars().all(|c| c == '0') => whole.to_owned(),
            _ => (*text).to_owned(),
        };
        let with_point = |text: &&str| if is_whole(text) { format!("{text}.0") } else { (*text).to_owned() };
        for others in [Vec::from_iter(texts.iter().map(plain)), texts.iter().map(with_point).collect()] {
            if others != texts {
                let id = self.id_of(kind, &Vec::from_iter(others.iter().map(String::as_str)), 0);
                self.respelt_ids.push((row.line, id));
            }
        }
        Ok(())
    }

    /// Makes an id of all cells. Equal rows get different ids by their order.
    fn id_of_content(&mut self, row: &Record, kind: &str) -> Uuid {
        let texts: Vec<&str> = row.iter().take(row.width()).map(trimmed).collect();
        let id = self.id_of(kind, &texts, 0);
        let repeat = self.repeats.entry(id).or_default();
        *repeat += 1;
        let repeat = *repeat - 1;
        if repeat == 0 { id } else { self.id_of(kind, &texts, repeat) }
    }
}

/// Returns the position of a column, which must be in the header exactly once.
fn place(header: &Record, column: &String) -> Result<usize> {
    let Some(at) = position(header, column) else {
        let names = || header.iter().map(trimmed).filter(|name| !name.is_empty());
        let error = Error::new(Kind::Invalid, format!("the file has no column \"{column}\""));
        return Err(match gundb_core::similar(column, names()) {
            Some(similar) => error.hint(format!("Did you mean \"{similar}\"?")),
            None => error.hint(format!(
                "Line {} names these columns: {}. If the header is in another line, such as line 3, add --header-line 3.",
                header.line,
                names().collect::<Vec<_>>().join(", ")
            )),
        });
    };
    let name = trimmed(header.cell(at));
    match (at + 1..header.len()).find(|other| trimmed(header.cell(*other)) == name) {
        Some(again) => Err(named_twice(header, at, again)),
        None => Ok(at),
    }
}

fn named_twice(header: &Record, first: usize, second: usize) -> Error {
    let (line, name) = (header.line, trimmed(header.cell(first)));
    Error::new(
        Kind::Invalid,
        format!("line {line}: columns {} and {} are both named \"{name}\"", first + 1, second + 1),
    )
    .hint("Give each column a different name.")
}

fn empty(column: &str, part: &str) -> Error {
    Error::new(Kind::Invalid, format!("column \"{column}\" is empty, but needed for the event's {part}"))
        .hint("Fill the cell, or delete the row.")
}
