//! The step of the schema that this transaction is making or running.

use crate::pg::parser::Statement;
use gundb_core::migration::Shape;
use gundb_core::migration::objects::Objects;
use gundb_core::{Clock, Hlc, as_text};
use pgrx::pg_sys::Oid;
use serde::{Deserialize, Serialize};
use std::cell::{Cell, RefCell};
use std::collections::{BTreeMap, HashSet};
use std::rc::Rc;

/// Statements that begin under the same settings. What one of them sets lasts until the last has run.
#[derive(Serialize, Deserialize, Clone, Default)]
pub struct Part {
    pub settings: BTreeMap<String, String>,
    pub statements: Vec<String>,
    /// The time at which a script that writes tracked tables had begun at the author.
    #[serde(with = "as_text::optional", default, skip_serializing_if = "Option::is_none")]
    pub begun: Option<Hlc>,
    /// The epoch of the author's run at that time. The step's own also covers the events that arrived meanwhile.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub epoch: Option<u64>,
    /// The time at which that script had ended.
    #[serde(with = "as_text::optional", default, skip_serializing_if = "Option::is_none")]
    pub ended: Option<Hlc>,
    /// The own streams of those tables; None if they are not known.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub written: Option<Vec<String>>,
    /// The streams among these whose tables it has written once it had read a table with scopes.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub from_scopes: Vec<String>,
    /// The own streams of the tracked tables that it only reads.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub read: Vec<String>,
    /// The streams in which it has changed rows.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub changed: Vec<String>,
    /// True if its rehearsal has proved nothing.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_unproven: bool,
}

/// The roles at the author for which a follower's owner stands.
#[derive(Serialize, Deserialize, Clone)]
pub struct Roles {
    /// The owners of the tracked tables.
    pub owners: Vec<String>,
    /// The roles that have their rights.
    pub trusted: Vec<String>,
}

/// A table of the application.
pub struct ShapedTable {
    pub oid: Oid,
    pub name: String,
    /// The stream that follows from its name.
    pub stream: String,
    pub shape: Shape,
}

/// The range of a partition, as other sites can recognise it.
#[derive(Serialize, Deserialize, PartialEq)]
pub struct NamedRange {
    pub stream: String,
    pub bounds: String,
}

/// The author's tables before the first statement of a step.
pub struct Before {
    pub tables: Vec<ShapedTable>,
    /// The tracked ones, each with its own stream.
    pub tracked: Vec<(Oid, String)>,
    pub hidden: Vec<NamedRange>,
    /// The events that the author held.
    pub held: Clock,
    /// The tracked tables that the step has dropped since.
    pub dropped: Vec<DroppedTable>,
}

pub struct DroppedTable {
    pub table: Oid,
    /// The tables that existed when it was dropped.
    pub others: Vec<Oid>,
    /// True once it is decided which stream the next table of its name gets.
    pub is_settled: bool,
}

/// The DDL of a transaction since it last changed between shared and local statements.
pub struct Segment {
    pub is_local: bool,
    pub before: Rc<Objects>,
}

/// The acts of the running statement of a script.
#[derive(Default)]
pub struct StatementActs {
    /// Tables that may have got new rows.
    pub inserted: Vec<Oid>,
    /// Tables that it has read, besides those that it writes.
    pub read: HashSet<Oid>,
    pub has_called_once: bool,
    /// True if it has created a table with the rows of a query.
    pub has_filled: bool,
}

/// A row for which a script has made an event.
pub struct ChangedRow {
    pub table: u32,
    pub stream: String,
    pub key: String,
    pub is_insert: bool,
}

#[derive(Default)]
pub struct Draft {
    /// The number that the events of its rows get; None while the transaction is no step.
    pub number: Option<u32>,
    pub parts: Vec<Part>,
    pub before: Option<Before>,
    /// Tables whose rows were written while DDL was being recorded. One may be a framework's list of migrations.
    pub written: Vec<Oid>,
    /// True if one is, and this site is the author.
    pub has_written_list: bool,
    pub statement: StatementActs,
    /// The first changed rows, while they are watched.
    pub changed: Option<Vec<ChangedRow>>,
    /// True if all inserted rows are among those, since each will get a warning.
    pub doubts_inserts: bool,
    /// Ranges whose partitions were empty when they left.
    pub emptied: Vec<NamedRange>,
    /// True if a partition was detached concurrently. That gives it a constraint which it does not get at followers.
    pub has_detached: bool,
    /// The author's own tables, while it tracks the new ones of a script.
    pub left_untracked: Vec<Oid>,
    pub segment: Option<Segment>,
    /// The objects that ended segments have changed, each with true if it existed before.
    pub shared_objects: BTreeMap<String, bool>,
    pub local_objects: BTreeMap<String, bool>,
}

impl Draft {
    /// Maximum rows in `changed`, besides doubtful inserts.
    const CHANGED_MAX: usize = 100_000;

    pub fn note_changed(&mut self, is_insert: bool, row: impl Fn() -> ChangedRow) {
        let is_wanted = is_insert && self.doubts_inserts;
        self.changed
            .iter_mut()
            .filter(|all| is_wanted || all.len() < Self::CHANGED_MAX)
            .for_each(|all| all.push(row()));
    }
}

/// The site at which a script runs.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Runner {
    Author,
    Follower,
}

thread_local! {
    static RUNNING: Cell<Option<Runner>> = const { Cell::new(None) };
    static LEAVES_NULLABLE: Cell<bool> = const { Cell::new(false) };
    /// The roles of the entry that this process runs; None if its author has not sent them.
    static ROLES: RefCell<Option<Roles>> = const { RefCell::new(None) };
}

/// Runs `f`, whose statements add columns without their NOT NULL.
pub fn without_not_null<T>(f: impl FnOnce() -> T) -> T {
    LEAVES_NULLABLE.set(true);
    let value = f();
    LEAVES_NULLABLE.set(false);
    value
}

/// Makes a statement of a step fit this follower.
pub fn fit(statement: Statement) {
    fit_roles(statement);
    statement.remove_missing_grantees();
    statement.fit_to_follower();
    if LEAVES_NULLABLE.get() {
        statement.take_not_null();
    }
}

pub fn set_roles(roles: Option<Roles>) {
    ROLES.set(roles);
}

/// Returns whether a role has the rights of the tables' owner at the author, if that is known.
pub fn is_trusted(role: &str) -> Option<bool> {
    ROLES.with_borrow(|roles| roles.as_ref().map(|roles| roles.trusted.iter().any(|one| one == role)))
}

/// Lets a follower's owner stand for the author's in a statement.
pub fn fit_roles(statement: Statement) {
    let owners = ROLES.with_borrow(|roles| roles.as_ref().map(|roles| roles.owners.clone())).unwrap_or_default();
    let is_replaced = |role: &str| match statement.tag() {
        // Those of an unknown role may be the owner's, and to narrow them does no harm.
        "ALTER DEFAULT PRIVILEGES" if statement.revokes() => is_trusted(role) != Some(false),
        "ALTER DEFAULT PRIVILEGES" => owners.iter().any(|owner| owner == role),
        _ => is_trusted(role) == Some(true),
    };
    statement.replace_roles(&owners, is_replaced);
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
