//! Selections of rows as SQL, for a view's table with the alias `r`.
//!
//! Invariant: the order and the comparisons are those of [`crate::view::range`], whatever the collation is.

use gundb_core::view::{ColumnType, KeyPart};
use gundb_core::{Datum, DatumType};

use crate::site::postgres::connection::quoted;
use crate::view::View;
use crate::view::range::{RowOrder, RowRange, not_null};

/// Returns the clauses from WHERE to LIMIT, and adds their values to `parameters`.
pub fn clauses(view: &View, range: &RowRange, parameters: &mut Vec<Option<String>>) -> String {
    let parts = &view.parsed.key.0;
    let mut compare = |part: &KeyPart, operator: &str, value: Option<&Datum>| {
        parameters.push(value.map(Datum::to_string));
        comparison(part, operator, parameters.len())
    };
    let is_null = |part: &KeyPart| format!("r.{} IS NULL", quoted(&part.name));
    let mut conditions = vec!["true".to_owned()];
    for (part, value) in parts.iter().zip(range.prefix.iter().map(not_null)) {
        conditions.push(if value.is_some() { compare(part, "=", value) } else { is_null(part) });
    }
    for (operator, bounds) in [(">=", &range.from), ("<", &range.before)] {
        conditions.extend(bounds.iter().map(|(at, bound)| compare(&parts[*at], operator, not_null(bound))));
    }
    if let Some(cursor) = &range.cursor {
        // A comparison of whole rows would be NULL if a column is.
        let follows = parts.iter().zip(cursor).rfold("false".to_owned(), |rest, (part, value)| {
            let is_null = is_null(part);
            let mut is = |operator| compare(part, operator, value.as_ref());
            match (value, range.order.is_descending) {
                (None, false) => format!("({is_null} AND {rest})"),
                (None, true) => format!("(NOT {is_null} OR {rest})"),
                (Some(_), false) => format!("({is_null} OR {} AND ({} OR {rest}))", is(">="), is(">")),
                (Some(_), true) => format!("({} AND ({} OR {rest}))", is("<="), is("<")),
            }
        });
        conditions.push(follows);
    }
    let limit = i64::try_from(range.rows_max()).map_or_else(|_| "ALL".to_owned(), |rows| rows.to_string());
    format!("WHERE {} {} LIMIT {limit}", conditions.join(" AND "), order_by(view, range.order))
}

/// Returns the ORDER BY clause, which is empty if there is no column to sort by.
pub fn order_by(view: &View, order: RowOrder) -> String {
    let keys = view.parsed.key.0.iter().map(|part| sortable(&part.name, part.datum_type));
    let others = view.parsed.columns.0.iter().map(|column| match column.column_type {
        ColumnType::Datum(datum_type) => Some(sortable(&column.name, datum_type)),
        _ => None,
    });
    let first = order.column.and_then(|at| keys.clone().map(Some).chain(others).nth(at)?);
    let direction = if order.is_descending { " DESC" } else { "" };
    let terms: Vec<String> = first.into_iter().chain(keys).map(|term| term + direction).collect();
    if terms.is_empty() { String::new() } else { format!("ORDER BY {}", terms.join(", ")) }
}

/// Compares a column with a parameter.
fn comparison(part: &KeyPart, operator: &str, parameter: usize) -> String {
    let (column, datum_type) = match (operator, part.datum_type) {
        // Another collation would keep PostgreSQL from using the index.
        ("=", datum_type) => (format!("r.{}", quoted(&part.name)), datum_type),
        (_, DatumType::Jsonb) => (sortable(&part.name, DatumType::Jsonb), DatumType::Text),
        (_, datum_type) => (sortable(&part.name, datum_type), datum_type),
    };
    format!("{column} OPERATOR(pg_catalog.{operator}) ${parameter}::{}", datum_type.name())
}

fn sortable(column: &str, datum_type: DatumType) -> String {
    match datum_type {
        DatumType::Text | DatumType::Jsonb => format!("r.{}::text COLLATE \"C\"", quoted(column)),
        _ => format!("r.{}", quoted(column)),
    }
}
