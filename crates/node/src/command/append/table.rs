//! Finds the separator and the header of a CSV file.
//!
//! Invariant: if the first rows allow two readings, that is an error which names the option.

use std::io::{BufRead, Cursor, Read};

use crate::command::append::cell::{Numbers, Seen};
use crate::command::append::records::{Record, Records, quoted, trimmed};
use crate::command::text::at_line;
use crate::error::{Error, Kind, Result};

/// Bytes read to find the layout.
const SAMPLE_BYTES: usize = 1 << 16;
const SEPARATORS: [(u8, &str); 4] = [(b',', "commas"), (b';', "semicolons"), (b'\t', "tabs"), (b'|', "vertical bars")];

/// Options about the layout of a table.
#[derive(Debug, Clone, Default)]
pub struct LayoutOptions {
    pub separator: Option<u8>,
    pub header_line: Option<u64>,
    /// Columns named by other options.
    pub columns: Vec<String>,
}

/// A table whose header has been read.
pub struct Table {
    pub header: Record,
    pub rows: Records<Box<dyn BufRead + Send>>,
    pub separator: u8,
    /// Findings that the user may not expect.
    pub notes: Vec<String>,
}

/// Parses a separator given by a user.
pub fn parse_separator(text: &str) -> Result<u8, String> {
    let named = [("comma", b','), ("semicolon", b';'), ("tab", b'\t'), ("\\t", b'\t'), ("space", b' '), ("bar", b'|')];
    let named = named.iter().find(|(name, _)| text.eq_ignore_ascii_case(name)).map(|(_, separator)| *separator);
    let typed = text.as_bytes().first().copied().filter(|byte| text.len() == 1 && byte.is_ascii());
    let separator =
        named.or(typed.filter(|byte| !byte.is_ascii_alphanumeric() && !matches!(byte, b'"' | b'\n' | b'\r')));
    separator.ok_or_else(|| "expected one character, or comma, semicolon, tab, space, bar".to_owned())
}

impl Table {
    /// Finds the layout of a text, and reads up to its header.
    pub fn open(mut input: Box<dyn BufRead + Send>, layout: &LayoutOptions) -> Result<Table> {
        let mut sample = Vec::new();
        input.by_ref().take(SAMPLE_BYTES as u64).read_to_end(&mut sample).map_err(|why| at_line(1, &why))?;
        refuse_other_formats(&sample)?;
        let directive = directive(&sample);
        let first_line = directive.map_or(1, |_| 2);
        let mut notes = Vec::new();
        let separator = match layout.separator.or(directive) {
            Some(separator) => separator,
            None => {
                let (separator, name) = separator(&sample, layout)?;
                if separator != b',' {
                    notes.push(format!("the cells are separated by {name}"));
                }
                separator
            }
        };
        let rows = sampled(&sample, separator, first_line);
        let line = match layout.header_line {
            Some(line) => line,
            None => header_line(&rows, layout, separator)?.unwrap_or(first_line),
        };
        if layout.header_line.is_none() && rows.first().is_some_and(|first| first.line < line) {
            notes.push(format!("the column names are in line {line}; the lines above are ignored"));
        }
        let is_blank = rows.is_empty();
        let mut rows = Records::new(Box::new(Cursor::new(sample).chain(input)) as Box<dyn BufRead + Send>, separator);
        let mut header = Record::default();
        while rows.read(&mut header)? {
            if header.line >= line && !header.is_empty() {
                return Ok(Table { header, rows, separator, notes });
            }
        }
        Err(match is_blank {
            true => Error::new(Kind::Invalid, "the file has no rows").hint("Export or save it again."),
            false => Error::new(Kind::Invalid, format!("the file has no row from line {line} on"))
                .hint("--header-line is the line with the column names, counted from 1."),
        })
    }
}

/// Rejects texts that are not tables.
fn refuse_other_formats(sample: &[u8]) -> Result<()> {
    const FORMATS: [(&str, &str, &str); 3] = [
        ("<", "a web page or XML", "Open it in a spreadsheet, and save it as \"CSV UTF-8\"."),
        ("{\"", "JSON", "Append events in JSON lines with --lines FILE."),
        ("[{", "JSON", "jq -c '.[] | {data: .}' FILE | gundb append STREAM TYPE --lines -"),
    ];
    let start = sample.iter().filter(|byte| !byte.is_ascii_whitespace()).take(2).copied().collect::<Vec<u8>>();
    match FORMATS.iter().find(|(format, _, _)| start.starts_with(format.as_bytes())) {
        Some((_, format, hint)) => Err(Error::new(Kind::Invalid, format!("the file is {format}, not CSV")).hint(*hint)),
        None => Ok(()),
    }
}

/// Returns the separator from a first line like `sep=;`, which is meant for spreadsheets.
fn directive(sample: &[u8]) -> Option<u8> {
    let line = sample.split(|byte| matches!(byte, b'\n' | b'\r')).next()?;
    let line = line.strip_circumfix(b"\"", b"\"").unwrap_or(line);
    match line.get(..4).is_some_and(|start| start.eq_ignore_ascii_case(b"sep=")) {
        true => line.get(4).copied().filter(|separator| line.len() == 5 && separator.is_ascii()),
        false => None,
    }
}

/// Splits a sample into rows, without the empty ones and without a row cut off at the end of the sample.
fn sampled(sample: &[u8], separator: u8, first_line: u64) -> Vec<Record> {
    let (mut records, mut record, mut rows) = (Records::new(sample, separator), Record::default(), Vec::new());
    while let Ok(true) = records.read(&mut record) {
        if record.line >= first_line && !record.is_empty() && !(record.is_last && sample.len() == SAMPLE_BYTES) {
            rows.push(record.clone());
        }
    }
    rows
}

/// Returns the separator that splits most rows of a sample into the same number of cells, and its name.
fn separator(sample: &[u8], layout: &LayoutOptions) -> Result<(u8, &'static str)> {
    let fitting = SEPARATORS.map(|(separator, name)| {
        let rows = sampled(sample, separator, 1);
        let has_columns = !layout.columns.is_empty() && rows.iter().any(|row| has_columns(row, layout));
        let widths = rows.iter().map(Record::len).filter(|cells| *cells > 1);
        let mut counts = std::collections::BTreeMap::new();
        widths.for_each(|cells| *counts.entry(cells).or_insert(0usize) += 1);
        ((has_columns && !counts.is_empty(), counts.into_values().max().unwrap_or(0)), (separator, name))
    });
    let best = fitting.iter().map(|(fit, _)| *fit).max().unwrap_or_default();
    let mut found = fitting.iter().filter(|(fit, _)| *fit == best).map(|(_, separator)| *separator);
    match (found.next(), found.next()) {
        // A table with one column has no separator.
        _ if best.1 == 0 => Ok(SEPARATORS[0]),
        (Some(one), None) => Ok(one),
        (Some((first, one)), Some((second, other))) => {
            let (first, second) = (char::from(first), char::from(second));
            Err(Error::new(Kind::Invalid, format!("the cells may be separated by {one} or by {other}"))
                .hint(format!("Add --separator '{first}' or --separator '{second}'.")))
        }
        (None, _) => Ok(SEPARATORS[0]),
    }
}

fn has_columns(row: &Record, layout: &LayoutOptions) -> bool {
    layout.columns.iter().all(|column| position(row, column).is_some())
}

/// Returns the position of a column in a header, by its exact name or else ignoring case.
pub fn position(header: &Record, column: &str) -> Option<usize> {
    let column = trimmed(column);
    let by = |is_same: &dyn Fn(&str) -> bool| header.iter().position(|name| is_same(trimmed(name)));
    by(&|name| name == column).or_else(|| by(&|name| name.to_lowercase() == column.to_lowercase()))
}

/// Returns the line of the first row that has all columns named by options, or else of the first row if it can be a
/// header.
fn header_line(rows: &[Record], layout: &LayoutOptions, separator: u8) -> Result<Option<u64>> {
    let Some(first) = rows.first() else { return Ok(None) };
    if !layout.columns.is_empty() {
        return Ok(Some(rows.iter().find(|row| has_columns(row, layout)).unwrap_or(first).line));
    }
    let numbers = Numbers { decimal: None, is_comma_separated: separator == b',' };
    let is_number = |name: &str| matches!(numbers.see(name), Ok(Seen::Number(_)) | Err(_));
    let rest = rows.get(1..).unwrap_or_default();
    let is_unnamed = |row: &Record, at: usize| !trimmed(row.cell(at)).is_empty() && trimmed(first.cell(at)).is_empty();
    let unnamed = rest.iter().find_map(|row| (0..row.len()).find(|at| is_unnamed(row, *at)).map(|at| (row, at)));
    if let Some((row, at)) = unnamed {
        let widest = rest.iter().map(named).max().unwrap_or(0);
        let below = rest.iter().find(|row| named(row) == widest && !row.iter().any(is_number));
        let message = format!(
            "line {} has no name for column {}, which has {} in line {}",
            first.line,
            at + 1,
            quoted(row.cell(at)),
            row.line
        );
        let name = format!("ame the column in line {}, or list the columns to import with --columns.", first.line);
        let hint = match below {
            Some(below) => {
                format!("If the column names are in line {0}, add --header-line {0}. Otherwise n{name}", below.line)
            }
            None => format!("N{name}"),
        };
        return Err(Error::new(Kind::Invalid, message).hint(hint));
    }
    match first.iter().find(|name| is_number(name)) {
        Some(number) => {
            let message =
                format!("line {} looks like data, not like column names: it has the number {number}", first.line);
            let hint = format!(
                "Write the column names above it, as in sku,qty. If they are in this line, add --header-line {}.",
                first.line
            );
            Err(Error::new(Kind::Invalid, message).hint(hint))
        }
        None => Ok(Some(first.line)),
    }
}

/// Returns the number of cells that have a text.
fn named(row: &Record) -> usize {
    row.iter().filter(|cell| !trimmed(cell).is_empty()).count()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn open(text: &str, columns: &[&str]) -> Result<(char, u64, Vec<String>)> {
        let layout = LayoutOptions {
            columns: columns.iter().map(|name| (*name).to_owned()).collect(),
            ..LayoutOptions::default()
        };
        let table = Table::open(Box::new(Cursor::new(text.to_owned().into_bytes())), &layout)?;
        Ok((char::from(table.separator), table.header.line, table.notes))
    }

    #[test]
    fn the_separator_is_the_one_that_splits_all_rows_alike() {
        for (text, separator) in [
            ("sku,qty\nA-1,3\n", ','),
            ("sku;qty\r\nA-1;3\r\n", ';'),
            ("sku\tqty\nA-1\t3\n", '\t'),
            ("sku|qty\nA-1|3\n", '|'),
            ("sku;price\nA-1;3,50\nB-7;4,20\n", ';'),
            ("sku,note\nA-1,one; two\nB-7,three; four\n", ','),
            ("sku;note\nA-1;\"one, two, three\"\n", ';'),
            ("sep=|\nsku|a,b\n1|2,3\n", '|'),
            ("sku\nA-1\n", ','),
            ("Stock count\n\nsku;qty\nA-1;3\n", ';'),
        ] {
            let columns = if text.starts_with("Stock") { &["sku"][..] } else { &[] };
            assert_eq!(open(text, columns).unwrap().0, separator, "{text:?}");
        }
        let error = open("sku;price,net\nA-1;3,50\n", &[]).unwrap_err();
        assert_eq!(error.message, "the cells may be separated by commas or by semicolons");
        assert_eq!(open("sku;price,net\nA-1;3,50\n", &["sku"]).unwrap().0, ';');
    }

    #[test]
    fn the_header_is_found_below_a_title_by_the_columns_that_are_named() {
        let text = "Stock count 2026,,\n,,\nSKU ,qty,place\nA-1,3,shelf\n";
        let (_, line, notes) = open(text, &["sku", "qty"]).unwrap();
        assert_eq!((line, notes.len()), (3, 1), "{notes:?}");
        let error = open(text, &[]).unwrap_err();
        assert_eq!(error.message, "line 1 has no name for column 2, which has \"qty\" in line 3");
        assert!(error.hint.unwrap().contains("--header-line 3"));
        let hint = open(",sku,qty\n0,A-1,3\n1,B-7,12\n", &[]).unwrap_err().hint.unwrap();
        assert_eq!(hint, "Name the column in line 1, or list the columns to import with --columns.");
        assert!(open("A-1,3\nB-7,12\n", &[]).unwrap_err().message.contains("looks like data"));
        assert_eq!(open("", &[]).unwrap_err().message, "the file has no rows");
        assert_eq!(open(",,\n\n", &[]).unwrap_err().message, "the file has no rows");
    }

    #[test]
    fn non_tabular_text_is_identified_in_the_error() {
        for (text, format) in [
            ("<html><table><tr><td>sku", "a web page or XML"),
            ("\n{\"data\": {}}\n", "JSON"),
            ("[\n  {\"sku\": 1}]", "JSON"),
        ] {
            assert_eq!(open(text, &[]).unwrap_err().message, format!("the file is {format}, not CSV"));
        }
    }
}
