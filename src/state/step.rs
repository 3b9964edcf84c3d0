//! The step of the schema that this transaction is making or running.

use gundb_core::migration::Shape;
use pgrx::pg_sys::Oid;
use serde::{Deserialize, Serialize};
use std::cell::Cell;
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

/// The range of a partition, as other sites can recognise it.
#[derive(Serialize, Deserialize, PartialEq)]
pub struct NamedRange {
    pub stream: String,
    pub bounds: String,
}

#[derive(Default)]
pub struct Draft {
    pub parts: Vec<Part>,
    /// All tables before the first statement.
    pub before: Option<Vec<ShapedTable>>,
    /// Tables whose rows were written while DDL was being recorded. One may be a framework's list of migrations.
    pub written: Vec<Oid>,
    /// Ranges whose partitions were empty when they left.
    pub emptied: Vec<NamedRange>,
}

/// The site at which a script runs.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Runner {
    Author,
    Follower,
}

thread_local! {
    static RUNNING: Cell<Option<Runner>> = const { Cell::new(None) };
}

/// Returns None outside of a script.
pub fn running() -> Option<Runner> {
    RUNNING.get()
}

/// Marks the time in which a script runs.
pub struct Running(());

impl Running {
    pub fn begin(runner: Runner) -> Running {
        RUNNING.set(Some(runner));
        Running(())
    }
}

impl Drop for Running {
    fn drop(&mut self) {
        RUNNING.set(None);
    }
}
