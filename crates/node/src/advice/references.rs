//! References that no foreign key declares, guessed from names and tried against the rows.

use std::collections::BTreeSet;

use gundb_core::tracked::is_named_like_reference;
use serde_json::Value;

use crate::advice::schema::{Column, Schema, Table};

/// Words in the names of columns that say who.
const PEOPLE: [&str; 12] = [
    "actor",
    "assigned",
    "assignedto",
    "assignee",
    "author",
    "by",
    "creator",
    "editor",
    "owner",
    "reporter",
    "uid",
    "user",
];

pub fn is_person(column: &Column) -> bool {
    column.name.strip_suffix("_id").unwrap_or(&column.name).rsplit('_').next().is_some_and(|it| PEOPLE.contains(&it))
}

pub fn is_reference(column: &Column) -> bool {
    column.parent.is_some()
        || column.is_exact && !column.has_sequence && (is_named_like_reference(&column.name) || is_person(column))
}

/// Returns the table of such things.
pub fn table_of<'a>(schema: &'a Schema, thing: &str) -> Option<&'a Table> {
    let thing = thing.trim_matches('_');
    let names =
        [thing.to_owned(), format!("{thing}s"), format!("{thing}es"), format!("{}ies", thing.trim_end_matches('y'))];
    schema.tables.iter().find(|table| names.iter().any(|name| name == table.name.trim_matches('_')))
}

/// Returns the other table whose keys a column without a foreign key seems to hold.
pub fn parent_of<'a>(schema: &'a Schema, table: &Table, number: usize) -> Option<&'a Table> {
    let column = Some(&table.columns[number]).filter(|it| it.parent.is_none() && !it.has_sequence)?;
    let plainly = column.name.strip_suffix("_id").and_then(|thing| table_of(schema, thing));
    let parent = plainly
        // A column named "comments" counts them.
        .or_else(|| {
            table_of(schema, &column.name).filter(|_| !column.name.ends_with('s') || column.name.ends_with("us"))
        })
        .or_else(|| is_person(column).then(|| table_of(schema, "user"))?)?;
    let at = parent.columns.iter().position(|it| parent.key == [it.name.clone()])?;
    let holds_keys = || {
        let keys = BTreeSet::from_iter(parent.history.values(at).map(Value::to_string));
        let values = Vec::from_iter(table.history.values(number).map(Value::to_string));
        values.iter().filter(|value| keys.contains(*value)).count() * 5 > values.len() * 4
    };
    let fits = parent.columns[at].kind == column.kind || parent.columns[at].is_exact && column.is_exact;
    (parent.name != table.name && fits && (plainly.is_some() || holds_keys())).then_some(parent)
}
