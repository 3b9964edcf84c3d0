//! The step of the schema that this transaction is making.

use gundb_core::migration::Shape;
use pgrx::pg_sys::Oid;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

/// Statements that begin under the same settings. What one of them sets lasts until the last has run.
#[derive(Serialize, Deserialize)]
pub struct Part {
    pub settings: BTreeMap<String, String>,
    pub statements: Vec<String>,
}

/// A table of the application.
pub struct ShapedTable {
    pub oid: Oid,
    pub name: String,
    pub shape: Shape,
}

#[derive(Default)]
pub struct Draft {
    pub parts: Vec<Part>,
    /// All tables before the first statement.
    pub before: Option<Vec<ShapedTable>>,
    /// Tables whose rows were written while DDL was being recorded. One may be a framework's list of migrations.
    pub written: Vec<Oid>,
}
