//! `gundb append`: one event by arguments, or many from JSON lines or CSV.
//!
//! | file | content |
//! |---|---|
//! | `import` | appends the events of a file in batches |
//! | `dry_run` | checks them without appending |
//! | `lines` | events from JSON lines |
//! | `csv` | events from the rows of a CSV file |
//! | `records` | splits a CSV file into rows and cells |
//! | `table` | finds the separator and the header |
//! | `mapping` | turns a row into an event |
//! | `column` | turns the cells of a column into values |
//! | `cell` | tells numbers from texts |
//! | `dates` | reads dates and times |
//! | `totals` | recognises totals below a table |
//! | `utc_times` | recognises rows that an earlier release has imported |

mod cell;
mod column;
mod csv;
mod dates;
mod dry_run;
mod import;
mod lines;
mod mapping;
mod records;
mod table;
mod totals;
mod utc_times;

use std::io::{BufRead, Read};
use std::path::{Path, PathBuf};

use gundb_core::{Clock, Hlc};
use serde_json::{Value, json};
use uuid::Uuid;

use crate::command::append::cell::{Decimal, Numbers};
use crate::command::append::csv::Rows;
use crate::command::append::dates::DateOrder;
use crate::command::append::import::{Import, Source};
use crate::command::append::lines::JsonLines;
use crate::command::append::mapping::{Columns, Mapping};
use crate::command::append::records::Record;
use crate::command::append::table::{LayoutOptions, Table, parse_separator};
use crate::command::progress::{Counted, Counting};
use crate::command::text::{self, Encoding, Lines};
use crate::command::{Context, parse_clock, warn_if_ahead};
use crate::error::{Error, Kind, Result};
use crate::progress::Progress;
use crate::store::{Appended, New};

/// Default number of a file's events in one transaction. It is larger for PostgreSQL sites, where a commit costs more.
const BATCH_EVENTS: usize = 1_000;
const BATCH_EVENTS_POSTGRES: usize = 10_000;

const CSV: &str = "Options for CSV files";

#[derive(Debug, clap::Args)]
pub struct Append {
    /// Stream to append to
    stream: String,
    /// Event type; in a file, the type of events without one
    #[arg(value_name = "TYPE")]
    kind: Option<String>,
    /// Any further word, which is a mistake
    #[arg(hide = true)]
    surplus: Option<String>,
    /// Data of the event, as JSON
    #[arg(long, default_value = "{}", value_name = "JSON")]
    data: String,
    /// Key of the event: the entity that it is about
    #[arg(long)]
    key: Option<String>,
    /// Metadata of the event, a JSON object
    #[arg(long, value_name = "JSON")]
    meta: Option<String>,
    /// Idempotency key of the event: appended again, it counts once
    #[arg(long, value_name = "UUID", value_parser = parse_id)]
    id: Option<Uuid>,
    /// Refuse the event unless its key has this number of events
    #[arg(long, value_name = "N")]
    expected_version: Option<u64>,
    /// Refuse the events unless the site holds everything that this clock covers
    #[arg(long, value_parser = parse_clock, value_name = "CLOCK")]
    depends_on: Option<Clock>,
    /// Append the events of a file, one JSON object per line: type, data, key, meta, id, expected_version; - is
    /// standard input
    #[arg(long, value_name = "FILE", group = "file", conflicts_with_all = ["csv", "data", "meta", "expected_version"])]
    lines: Option<PathBuf>,
    /// Append the rows of a CSV file with a header, one event per row; - is standard input
    #[arg(long, value_name = "FILE", group = "file", conflicts_with_all = ["data", "meta", "expected_version"])]
    csv: Option<PathBuf>,
    /// Append nothing, and say what the site would refuse of the file, and what its views would ignore
    #[arg(long, requires = "file")]
    dry_run: bool,
    /// Encoding of the file, unless it is UTF-8 or UTF-16
    #[arg(long, value_enum, requires = "file")]
    encoding: Option<Encoding>,
    /// Skip the lines of the file before this one
    #[arg(long, value_name = "LINE", default_value_t = 1, hide_default_value = true, requires = "file")]
    from_line: u64,
    /// Maximum number of a file's events in one transaction [default: 1000, or 10000 at a PostgreSQL site]
    #[arg(long, value_name = "N")]
    batch: Option<usize>,
    /// Columns that become data: [name=]column[:text|number|boolean|date|time|json], separated by commas [default: all]
    #[arg(long, value_name = "MAPPING", requires = "csv", help_heading = CSV)]
    columns: Option<String>,
    /// Columns that make the key, separated by commas
    #[arg(long, value_name = "COLUMNS", value_delimiter = ',', requires = "csv", help_heading = CSV)]
    key_columns: Vec<String>,
    /// Columns that together differ in every row, separated by commas: they make the ids, so that a file can be
    /// appended again
    #[arg(long, value_name = "COLUMNS", value_delimiter = ',', requires = "csv", help_heading = CSV)]
    id_columns: Vec<String>,
    /// Make the ids of all cells, for files without such columns; equal rows of one file all count
    #[arg(long, requires = "csv", conflicts_with = "id_columns", help_heading = CSV)]
    id_by_content: bool,
    /// Column with the event type
    #[arg(long, value_name = "COLUMN", requires = "csv", help_heading = CSV)]
    type_column: Option<String>,
    /// Columns whose cells are texts even if they look like numbers, separated by commas
    #[arg(long, value_name = "COLUMNS", value_delimiter = ',', requires = "csv", help_heading = CSV)]
    text_columns: Vec<String>,
    /// Text that stands for an empty cell, such as n/a
    #[arg(long, value_name = "TEXT", requires = "csv", help_heading = CSV)]
    null: Option<String>,
    /// Separator of the cells: a character, or comma, semicolon, tab [default: the one that fits the first rows]
    #[arg(long, value_parser = parse_separator, requires = "csv", help_heading = CSV)]
    separator: Option<u8>,
    /// Decimal sign of the numbers
    #[arg(long, value_enum, requires = "csv", help_heading = CSV)]
    decimal: Option<Decimal>,
    /// Order of day and month in date and time columns
    #[arg(long, value_enum, requires = "csv", help_heading = CSV)]
    date_order: Option<DateOrder>,
    /// Line with the column names [default: the first line that has all columns named by other options]
    #[arg(long, value_name = "LINE", requires = "csv", help_heading = CSV)]
    header_line: Option<u64>,
}

impl Append {
    pub fn run(self, context: &mut Context) -> Result<()> {
        self.check()?;
        let site = context.site()?;
        if let Some(file) = self.lines.clone().or_else(|| self.csv.clone()) {
            // Report a wrong stream name before reading a long file.
            site.reader().event_types(&self.stream)?;
            context.watched("appending", Counted::Bytes, |context, progress| {
                let is_file = std::fs::metadata(&file).is_ok_and(|file| file.is_file());
                let import = self.import(context);
                let progress = progress.clone();
                import.run(context, site.as_ref(), is_file, move |is_counted| {
                    let input = reader(&file, is_counted.then_some(&progress))?;
                    self.source(text::decoded(&file, input, self.encoding)?)
                })
            })?;
            return site.close();
        }
        let event = New {
            stream: self.stream,
            kind: self.kind.ok_or_else(no_type)?,
            key: self.key,
            data: self.data,
            meta: self.meta,
            id: self.id,
            expected_version: self.expected_version,
        };
        let appended = site.append(vec![event], self.depends_on)?;
        site.reader().warnings(&appended)?.iter().for_each(|warning| context.warn(warning));
        appended.iter().try_for_each(|one| context.out.tell(layout(one), one.dot))?;
        context.out.flush()?;
        warn_if_ahead(context, appended.iter().map(|one| one.hlc).max().unwrap_or(Hlc::MIN));
        site.close()
    }

    /// Rejects contradictory arguments, and suggests the ones that were probably meant.
    fn check(&self) -> Result<()> {
        let stream = &self.stream;
        let wrong = |message: String, hint: String| Err(Error::new(Kind::Usage, message).hint(hint));
        if let Some(word) = &self.surplus {
            let option = match word.as_str() {
                word if word.starts_with('{') => "--data",
                word if [".json", ".jsonl", ".ndjson"].iter().any(|end| word.ends_with(end)) => "--lines",
                word if word.contains('.') => "--csv",
                _ => "--key",
            };
            return wrong(format!("unexpected argument '{word}'"), format!("Did you mean {option} '{word}'?"));
        }
        let is_file = self.csv.is_some() || self.lines.is_some();
        if is_file && (self.key.is_some() || self.id.is_some()) {
            let hint = match self.csv {
                Some(_) => "For CSV files, name columns: --key-columns sku --id-columns delivery",
                None => "In JSON lines, each line has its own \"key\" and \"id\".",
            };
            return wrong("--key and --id are options for a single event".to_owned(), hint.to_owned());
        }
        if self.csv.is_some() && self.kind.is_none() && self.type_column.is_none() {
            let hint = format!(
                "Add it after the stream: gundb append {stream} TYPE --csv FILE. If a column has it: --type-column COLUMN"
            );
            return wrong("the events need a type".to_owned(), hint);
        }
        text::check_json("--data", &self.data, None)?;
        self.meta.as_ref().map_or(Ok(()), |meta| text::check_json("--meta", meta, None))
    }

    fn import(&self, context: &Context) -> Import {
        let usual = if context.url().is_some() { BATCH_EVENTS_POSTGRES } else { BATCH_EVENTS };
        Import {
            stream: self.stream.clone(),
            is_dry_run: self.dry_run,
            batch_events: self.batch.unwrap_or(usual).max(1),
            depends_on: self.depends_on.clone(),
            from_line: self.from_line,
            has_times: self.columns.as_deref().is_some_and(mapping::has_times),
            ids_by: match &self.csv {
                Some(_) => "--id-columns with columns that together differ in every row, or --id-by-content",
                None => "\"id\" with a UUID in each line",
            },
        }
    }

    /// Returns the events of a text.
    fn source(&self, input: Box<dyn BufRead + Send>) -> Result<Box<dyn Source>> {
        if self.lines.is_some() {
            let (stream, kind) = (self.stream.clone(), self.kind.clone());
            return Ok(Box::new(JsonLines { lines: Lines::new(input), stream, kind }));
        }
        let named = |columns: &[String]| columns.iter().map(|column| column.trim().to_owned()).collect();
        let mut columns = Columns {
            stream: self.stream.clone(),
            kind: self.kind.clone(),
            data: self.columns.clone(),
            texts: named(&self.text_columns),
            key: named(&self.key_columns),
            id: named(&self.id_columns),
            id_by_content: self.id_by_content,
            type_column: self.type_column.clone(),
            null: self.null.clone(),
            date_order: self.date_order,
            numbers: Numbers { decimal: self.decimal, is_comma_separated: true },
        };
        let layout =
            LayoutOptions { separator: self.separator, header_line: self.header_line, columns: columns.named() };
        let Table { header, rows, separator, notes } = Table::open(input, &layout)?;
        columns.numbers.is_comma_separated = separator == b',';
        Ok(Box::new(Rows { rows, mapping: Mapping::new(header, columns)?, notes, row: Record::default() }))
    }
}

fn layout(appended: &Appended) -> Value {
    json!({
        "dot": appended.dot.to_string(), "id": appended.id.to_string(), "hlc": appended.hlc.to_string(),
        "version": appended.version, "duplicate": appended.duplicate,
    })
}

fn no_type() -> Error {
    Error::new(Kind::Usage, "the event needs a type").hint("Add it after the stream: gundb append STREAM TYPE")
}

fn parse_id(text: &str) -> Result<Uuid, String> {
    text.parse().map_err(|_| "expected a UUID, for example 1f0c8a52-7d1e-4c55-9d0b-6a1e194a3a27".to_owned())
}

/// Opens a file, or standard input if it is `-`.
fn reader(file: &Path, progress: Option<&Progress>) -> Result<Box<dyn Read + Send>> {
    let input: Box<dyn Read + Send> = if file == Path::new("-") {
        Box::new(std::io::stdin())
    } else {
        let open = text::open(file)?;
        // The size of a pipe is unknown.
        progress.iter().try_for_each(|progress| open.metadata().map(|file| progress.expect(file.len())))?;
        Box::new(open)
    };
    Ok(match progress {
        Some(progress) => Box::new(Counting { input, progress: progress.clone() }),
        None => input,
    })
}
