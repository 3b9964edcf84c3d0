//! The rows that `gundb view show` and `gundb view at` select and print.

use std::num::NonZeroU64;

use gundb_core::fold::FoldValue;
use gundb_core::{Clock, Datum};
use gundb_transport::grpc::wire::ViewRequest;
use serde_json::{Map, Value, json};

use crate::command::context::Context;
use crate::error::{Error, Kind, Result};
use crate::site::SiteReader;
use crate::view::range::RowRange;
use crate::view::{Row, View, key_values};

#[derive(Debug, clap::Args)]
pub struct Rows {
    /// Show only the row of this key
    #[arg(long)]
    key: Option<String>,
    /// Show only rows with this value in the key's first column; repeat it for the next columns
    #[arg(long = "where", value_name = "COLUMN=VALUE", conflicts_with = "key")]
    prefix: Vec<String>,
    /// Show only rows with at least this value in a column of the key
    #[arg(long, value_name = "COLUMN=VALUE")]
    from: Vec<String>,
    /// Show only rows with less than this value in a column of the key
    #[arg(long, value_name = "COLUMN=VALUE")]
    before: Vec<String>,
    /// Show the greatest key first
    #[arg(long)]
    desc: bool,
    /// Maximum number of rows; if there are more, standard error has the cursor of the next page
    #[arg(long, value_name = "N")]
    limit: Option<NonZeroU64>,
    /// Continue after the page that gave this cursor
    #[arg(long)]
    cursor: Option<String>,
}

impl Rows {
    /// Prints rows as they arrive. For people it collects them first, to align the columns.
    pub fn show(self, context: &mut Context, site: &dyn SiteReader, view: &View, at: Option<&Clock>) -> Result<()> {
        let range = self.range(view)?;
        let mut cells: Vec<Vec<String>> = Vec::new();
        let print = |row: Row| {
            if context.out.is_json() {
                return context.out.line(row.json(view));
            }
            let values = row.values.iter().map(|value| FoldValue::sql_text(value).unwrap_or_default());
            cells.push(
                view.parsed.key.0.iter().zip(&row.key).map(|(part, value)| part.text(value)).chain(values).collect(),
            );
            Ok(())
        };
        let next = range.page(|found| site.view_rows(&view.name, &range, at, found), print)?;
        if !context.out.is_json() {
            context.out.aligned(&view.column_names().map(str::to_owned).collect::<Vec<_>>(), &cells)?;
        }
        if let Some(next) = next {
            context.out.flush()?;
            context.note_as(json!({ "next": next }), &format!("there are more rows: --cursor {next}"));
        }
        Ok(())
    }

    fn range(self, view: &View) -> Result<RowRange> {
        let request = ViewRequest {
            key_prefix: object(view, "--where", &self.prefix)?,
            key_from: object(view, "--from", &self.from)?,
            key_before: object(view, "--before", &self.before)?,
            descending: self.desc,
            limit: self.limit.map_or(0, NonZeroU64::get),
            cursor: self.cursor.unwrap_or_default(),
            ..ViewRequest::default()
        };
        let mut range = RowRange::parse(view, &request)?;
        // Unlike the key of a request, this one may be an empty text.
        if let Some(key) = self.key {
            range.prefix = key_values(view, &key)?;
        }
        Ok(range)
    }
}

/// Turns the values of an option into a JSON object.
fn object(view: &View, option: &str, pairs: &[String]) -> Result<String> {
    let mut object = Map::new();
    for pair in pairs {
        let wrong = |why: &str| Error::new(Kind::Usage, format!("invalid {option} \"{pair}\": {why}"));
        let (column, value) = pair.split_once('=').ok_or_else(|| wrong("expected COLUMN=VALUE"))?;
        let part = view.parsed.key.0.iter().find(|part| part.name == column);
        let value = match part.and_then(|part| part.read(value).ok()) {
            Some(Datum::Null) => Value::Null,
            Some(Datum::Text(text)) => text.into(),
            _ => value.into(),
        };
        if object.insert(column.to_owned(), value).is_some() {
            return Err(wrong("the column is given twice"));
        }
    }
    Ok(Value::Object(object).to_string())
}
