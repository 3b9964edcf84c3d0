//! A column that may divide a schema into scopes. It is only proposed, since scopes cannot be taken back.

use std::collections::{BTreeMap, BTreeSet};

use gundb_core::quantity;
use gundb_core::tracked::names::snake_case;

use crate::advice::schema::{Column, Schema, Table};

const PLACES: &str = "shop store branch outlet warehouse site location clinic hospital facility institution district \
                      school ship vessel plant tenant company organization organisation";
const TYPES: [&str; 6] = ["int2", "int4", "int8", "text", "varchar", "uuid"];

/// Returns a note on the column that is named like a place, and that would divide the most tables.
pub fn note(schema: &Schema) -> Option<String> {
    if schema.tables.iter().filter_map(|table| table.options.as_ref()).any(|options| options.scope.is_some()) {
        return None;
    }
    let mut having = BTreeMap::<&str, BTreeSet<&str>>::new();
    for table in &schema.tables {
        for column in table.columns.iter().filter(|column| names_place(column)) {
            having.entry(&column.name).or_default().insert(&table.name);
        }
    }
    let reaches = having.into_iter().map(|(column, tables)| (with_children(schema, &tables), tables.len(), column));
    let (all, own, column) = reaches.max()?;
    Some(format!(
        "*: if sites need only their own rows, try {{\"scope\": \"{column}\"}} in a dry run. It would divide {}, \
         {own} by that column and {} by foreign keys.",
        quantity(all as u64, "table"),
        all - own
    ))
}

fn names_place(column: &Column) -> bool {
    let name = snake_case(&column.name);
    let stem = ["_id", "id", "_code"].iter().find_map(|ending| name.strip_suffix(ending)).unwrap_or(&name);
    TYPES.contains(&column.kind.as_str()) && PLACES.split(' ').any(|place| place == stem)
}

/// Returns the number of these tables and of those that refer to them, at any depth.
fn with_children(schema: &Schema, tables: &BTreeSet<&str>) -> usize {
    let mut found = tables.clone();
    let is_next = |found: &BTreeSet<&str>, table: &Table| {
        let mut parents = table.columns.iter().filter_map(|column| column.parent.as_ref());
        !found.contains(table.name.as_str()) && parents.any(|(parent, _)| found.contains(parent.as_str()))
    };
    while let Some(child) = schema.tables.iter().find(|table| is_next(&found, table)) {
        found.insert(&child.name);
    }
    found.len()
}
