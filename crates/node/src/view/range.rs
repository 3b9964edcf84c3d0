//! Selections of a view's rows, as both kinds of site take them.
//!
//! Invariants: values have the order of [`Datum`], so text sorts by bytes. As in PostgreSQL, NULL sorts last and lies
//! within no bound. A cursor holds the key of a page's last row, so writes between two pages neither repeat a row nor
//! hide one that stays.

use std::cmp::Ordering;
use std::fmt::Display;

use data_encoding::BASE64URL_NOPAD;
use gundb_core::fold::FoldValue;
use gundb_core::view::KeyPart;
use gundb_core::{Datum, DatumType, Json, Limits};
use gundb_transport::grpc::wire::ViewRequest;

use crate::error::{Error, Kind, Result};
use crate::view::View;
use crate::view::as_of::{Row, key_values};

/// Conditions on the key, an order, and a page. The default selects all rows, ordered by key.
#[derive(Debug, Clone, Default)]
pub struct RowRange {
    /// Values of the key's first columns.
    pub(crate) prefix: Vec<Datum>,
    /// Inclusive lower bounds, each with the position of its column in the key.
    pub(crate) from: Vec<(usize, Datum)>,
    /// Exclusive upper bounds, in the same form.
    pub(crate) before: Vec<(usize, Datum)>,
    /// Key that the rows must follow. None within it is NULL.
    pub(crate) cursor: Option<Vec<Option<Datum>>>,
    pub(crate) order: RowOrder,
    /// Maximum rows of a page.
    pub(crate) limit: Option<usize>,
}

/// Order of rows: by one column, if any, and then by key.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct RowOrder {
    /// Position in [`View::column_names`]. A cursor needs None.
    pub column: Option<usize>,
    pub is_descending: bool,
}

impl View {
    /// Returns the names of the key's columns, and then those of the others.
    pub fn column_names(&self) -> impl Iterator<Item = &str> {
        let keys = self.parsed.key.0.iter().map(|part| part.name.as_str());
        keys.chain(self.parsed.columns.0.iter().map(|column| column.name.as_str()))
    }
}

impl RowRange {
    /// Parses the selection of an application or of the command line.
    pub(crate) fn parse(view: &View, request: &ViewRequest) -> Result<RowRange> {
        let prefix = match (request.key.as_str(), request.key_prefix.as_str()) {
            ("", prefix) => key_prefix(view, prefix),
            (key, "") => whole_key(view, key),
            _ => Err(invalid_key(view, "the request has both a key and a key_prefix")),
        };
        let invalid_cursor = || {
            Error::new(Kind::Invalid, format!("invalid cursor of view \"{}\"", view.name))
                .hint("Pass the cursor of the previous page unchanged. If the view has a new key, begin without one.")
        };
        let cursor = Some(&request.cursor).filter(|text| !text.is_empty());
        Ok(RowRange {
            prefix: prefix?,
            from: named_values(view, &request.key_from)?,
            before: named_values(view, &request.key_before)?,
            cursor: cursor.map(|text| decode_cursor(view, text).ok_or_else(invalid_cursor)).transpose()?,
            order: RowOrder { column: None, is_descending: request.descending },
            limit: usize::try_from(request.limit).ok().filter(|limit| *limit > 0),
        })
    }

    /// Returns the key, if all its columns are given.
    pub(crate) fn whole_key(&self, view: &View) -> Option<Vec<Datum>> {
        (self.prefix.len() == view.parsed.key.0.len()).then(|| self.prefix.clone())
    }

    /// Returns the maximum rows that a site reads. One beyond the limit shows that there is another page.
    pub(crate) fn rows_max(&self) -> usize {
        self.limit.map_or(usize::MAX, |limit| limit.saturating_add(1))
    }

    pub(super) fn contains(&self, key: &[Datum]) -> bool {
        let value = |at: usize| key.get(at).and_then(not_null);
        let follows = |cursor: &Vec<Option<Datum>>| {
            self.order.compare_values(key.iter().map(not_null), cursor.iter().map(Option::as_ref)).is_gt()
        };
        key.starts_with(&self.prefix)
            && self.from.iter().all(|(at, bound)| value(*at).is_some_and(|value| value >= bound))
            && self.before.iter().all(|(at, bound)| value(*at).is_some_and(|value| value < bound))
            && self.cursor.as_ref().is_none_or(follows)
    }

    /// Passes on the rows of `read` up to the limit. Returns the cursor of the next page, if there is one.
    pub(crate) fn page(
        &self,
        read: impl FnOnce(&mut dyn FnMut(Row) -> Result<()>) -> Result<()>,
        mut found: impl FnMut(Row) -> Result<()>,
    ) -> Result<Option<String>> {
        let limit = self.limit.unwrap_or(usize::MAX);
        let mut count = 0;
        let mut cursor = None;
        read(&mut |row| {
            count += 1;
            if count == limit {
                cursor = Some(encode_cursor(&row.key));
            }
            if count <= limit { found(row) } else { Ok(()) }
        })?;
        Ok(cursor.filter(|_| count > limit))
    }
}

impl RowOrder {
    pub(super) fn compare(self, a: &Row, b: &Row) -> Ordering {
        self.compare_values(self.values(a), self.values(b))
    }

    /// Returns the values by which a row is sorted.
    fn values(self, row: &Row) -> impl Iterator<Item = Option<&Datum>> {
        let first = self.column.map(|at| match at.checked_sub(row.key.len()).map(|at| row.values.get(at)) {
            None => row.key.get(at),
            Some(Some(FoldValue::Datum(value))) => value.as_ref(),
            Some(_) => None,
        });
        first.into_iter().chain(row.key.iter().map(Some))
    }

    fn compare_values<'a>(
        self,
        a: impl Iterator<Item = Option<&'a Datum>>,
        b: impl Iterator<Item = Option<&'a Datum>>,
    ) -> Ordering {
        let null_last = |value: Option<&'a Datum>| (value.is_none(), value);
        let ascending = a.map(null_last).cmp(b.map(null_last));
        if self.is_descending { ascending.reverse() } else { ascending }
    }
}

/// Returns a value of a key, or None if it is NULL.
pub(crate) fn not_null(value: &Datum) -> Option<&Datum> {
    (*value != Datum::Null).then_some(value)
}

/// Encodes a key as a JSON array of texts and nulls, in characters that neither an address nor a shell needs quoted.
fn encode_cursor(key: &[Datum]) -> String {
    let texts: serde_json::Value = key.iter().map(|value| not_null(value).map(Datum::to_string)).collect();
    BASE64URL_NOPAD.encode(texts.to_string().as_bytes())
}

fn decode_cursor(view: &View, cursor: &str) -> Option<Vec<Option<Datum>>> {
    let text = String::from_utf8(BASE64URL_NOPAD.decode(cursor.as_bytes()).ok()?).ok()?;
    let Json::Array(values) = Json::parse(&text, Limits::default()).ok()? else { return None };
    let parts = &view.parsed.key.0;
    let value = |(part, value): (&KeyPart, &Json)| match (part.datum_type, value) {
        (DatumType::Jsonb, Json::String(text)) => Some(Some(Datum::Jsonb(text.clone()))),
        (datum_type, value) => datum_type.cast(value).ok(),
    };
    if values.len() == parts.len() { parts.iter().zip(&values).map(value).collect() } else { None }
}

/// Parses the key of a row: a JSON object of exactly the key's columns, or else its values as text.
fn whole_key(view: &View, text: &str) -> Result<Vec<Datum>> {
    let parts = &view.parsed.key.0;
    match Json::parse(text, Limits::default()) {
        Ok(Json::Object(object))
            if object.entries().len() == parts.len() && parts.iter().all(|part| object.get(&part.name).is_some()) =>
        {
            key_prefix(view, text)
        }
        _ => key_values(view, text),
    }
}

/// Parses a JSON object with the first columns of a key.
fn key_prefix(view: &View, text: &str) -> Result<Vec<Datum>> {
    let values = named_values(view, text)?.into_iter().zip(view.column_names().enumerate());
    let values = values.map(|((at, value), (expected, name))| match at == expected {
        true => Ok(value),
        false => Err(invalid_key(view, format!("{name}: a later column is given without it"))),
    });
    values.collect()
}

/// Parses a JSON object with some columns of a key, or an empty text. Returns their positions and values, in order.
fn named_values(view: &View, text: &str) -> Result<Vec<(usize, Datum)>> {
    if text.is_empty() {
        return Ok(Vec::new());
    }
    let json = Json::parse(text, Limits::default()).map_err(|why| invalid_key(view, why))?;
    let Json::Object(object) = json else { return Err(invalid_key(view, "it is not a JSON object")) };
    let mut values = Vec::new();
    for (name, value) in object.entries() {
        let found = view.parsed.key.0.iter().enumerate().find(|(_, part)| part.name == *name);
        let (at, part) = found.ok_or_else(|| not_in_key(view, name))?;
        // An address and the command line have only texts.
        let is_null = part.datum_type != DatumType::Text && matches!(value, Json::String(text) if text == "NULL");
        let value = if is_null && part.is_nullable { &Json::Null } else { value };
        let value = part.datum_type.cast(value).map_err(|why| invalid_key(view, format!("{name}: {why}")))?;
        let value = value.or(part.is_nullable.then_some(Datum::Null));
        values.push((at, value.ok_or_else(|| invalid_key(view, format!("{name}: a key cannot be null")))?));
    }
    values.sort();
    Ok(values)
}

fn not_in_key(view: &View, name: &str) -> Error {
    let error = invalid_key(view, format!("it has no column \"{name}\""));
    let advice = match name {
        _ if view.parsed.columns.0.iter().any(|column| column.name == name) => {
            format!(" Only the key selects rows. To find them by {name}, define a view with that column as its key.")
        }
        "limit" | "order" | "cursor" | "clock" | "time" => format!(" In the address of a view, write _{name}."),
        _ => return error,
    };
    let hint = error.hint.clone().unwrap_or_default() + &advice;
    error.hint(hint)
}

pub(crate) fn invalid_key(view: &View, why: impl Display) -> Error {
    let names: Vec<&str> = view.parsed.key.0.iter().map(|part| part.name.as_str()).collect();
    Error::new(Kind::Invalid, format!("invalid key of the view: {why}")).hint(match names.is_empty() {
        true => "Its key has no columns.".to_owned(),
        false => format!("The columns of its key are, in this order: {}.", names.join(", ")),
    })
}
