//! The simulated table:
//!
//! ```sql
//! CREATE TABLE booking (
//!     key int PRIMARY KEY, email text UNIQUE, code varchar(12) NOT NULL UNIQUE, slot int NOT NULL UNIQUE,
//!     low int NOT NULL, high int NOT NULL, note int NOT NULL, stock int NOT NULL,  -- stock is summed
//!     CHECK (low <= high), CHECK (slot <= high))
//! ```

use std::collections::{BTreeMap, BTreeSet};

use gundb_core::json::Object;
use gundb_core::tracked::{Row, UniqueColumn, number, tied_groups};
use gundb_core::{Json, Limits};

use crate::random::Random;

pub type Key = u64;
pub type Values = BTreeMap<String, Json>;
pub type Table = BTreeMap<Key, Values>;

pub const KEYS: Key = 5;
pub const SUM: &str = "stock";
pub const COLUMNS: [&str; 7] = ["email", "code", "slot", "low", "high", "note", SUM];
pub const UNIQUE: [&str; 3] = ["email", "code", "slot"];
const NULLABLE: &str = "email";
const NUMBERED: &str = "slot";
const CODE_LENGTH_MAX: usize = 12;
/// Pairs of columns of which the first must not exceed the second.
const CHECKS: [[&str; 2]; 2] = [["low", "high"], ["slot", "high"]];

/// Describes a unique column. Its next number follows those of `rows`; without them it is not renumbered.
pub fn unique_column(name: &str, rows: Option<&Table>) -> UniqueColumn {
    let greatest =
        rows.filter(|_| name == NUMBERED).and_then(|rows| rows.values().map(|row| integer(&row[name])).max());
    let next_number = greatest.map(|greatest| greatest + 1);
    let marked_length_max = (name == "code").then_some(CODE_LENGTH_MAX);
    UniqueColumn { name: name.to_owned(), may_be_null: name == NULLABLE, marked_length_max, next_number }
}

/// Returns a column and those that are tied to it.
pub fn group_of(column: &str) -> Vec<String> {
    let group = tied_groups(CHECKS.map(BTreeSet::from)).into_iter().find(|group| group.contains(column));
    group.map_or_else(|| vec![column.to_owned()], |group| group.into_iter().map(str::to_owned).collect())
}

pub fn random_value(column: &str, random: &mut Random) -> Json {
    match column {
        NULLABLE if random.percent(30) => Json::Null,
        "email" | "code" => Json::String(format!("t{}", random.below(6))),
        "high" => from_integer(random.between(3, 10) as i64),
        _ => from_integer(random.below(8) as i64),
    }
}

/// Returns true if a row keeps the constraints that concern no other row.
pub fn is_valid(row: &Values) -> bool {
    COLUMNS.iter().all(|&column| row.get(column).is_some_and(|value| column == NULLABLE || *value != Json::Null))
        && matches!(&row["code"], Json::String(code) if code.len() <= CODE_LENGTH_MAX)
        && CHECKS.iter().all(|&[less, more]| integer(&row[less]) <= integer(&row[more]))
}

/// Returns a unique column in which another row has the value of this key's row, and the key of that row.
pub fn clash(table: &Table, key: Key) -> Option<(&'static str, Key)> {
    let row = table.get(&key)?;
    UNIQUE.into_iter().filter(|&column| row[column] != Json::Null).find_map(|column| {
        let (other, _) = table.iter().find(|(other, values)| **other != key && values[column] == row[column])?;
        Some((column, *other))
    })
}

pub fn keeps_constraints(table: &Table) -> bool {
    table.values().all(is_valid) && table.keys().all(|key| clash(table, *key).is_none())
}

/// Writes a row, or deletes it.
pub fn put(table: &mut Table, key: Key, row: Option<Values>) {
    table.remove(&key);
    table.extend(row.map(|row| (key, row)));
}

pub fn values(row: Row<'_>) -> Values {
    row.cells.into_iter().map(|(column, cell)| (column.to_owned(), cell.value().into_owned())).collect()
}

pub fn integer(json: &Json) -> i64 {
    number(json).and_then(|number| number.to_i64()).expect("the value is an integer")
}

pub fn from_integer(integer: i64) -> Json {
    Json::parse(&integer.to_string(), Limits::default()).expect("an integer is JSON")
}

pub fn object(members: impl IntoIterator<Item = (impl Into<String>, Json)>) -> Json {
    Json::Object(Object::of(members.into_iter().map(|(name, value)| (name.into(), value)).collect()))
}
