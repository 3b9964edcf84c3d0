//! `gundb.ignored_event`: the [notes](gundb_core::view_warnings::ignored) of events that a view or a tracked table
//! ignores.
//!
//! Must hold: appenders neither wait for each other here, nor fail at SERIALIZABLE.

use crate::catalog::query::Query;
use crate::catalog::{Feature, lookup};
use crate::error::Result;
use crate::pg::datum::{text_of, uuid_bytes};
use crate::pg::scan::{self, Visibility};
use crate::pg::spi::{Mode, arg};
use gundb_core::view_warnings::ignored::{Ignored, Notes, new_notes};
use pgrx::pg_sys::{self, Oid};
use uuid::Uuid;

const TABLE: &str = "ignored_event";

/// Returns the relations that have notes. The caller needs `pg_monitor`.
pub fn ignoring_relations() -> Result<Vec<Oid>> {
    let statement = "SELECT DISTINCT relation::oid FROM gundb.ignored_events()";
    Query::caller(Mode::Read).rows(statement, &[], |row| row.oid(1))
}

/// Returns the notes of a relation, without taking predicate locks.
pub fn ignored_notes(relation: Oid) -> Result<Notes> {
    let mut notes = Notes::new();
    // SAFETY: the first columns are a regclass, a text and a uuid.
    unsafe {
        let is_it = scan::key(0, pg_sys::BTEqualStrategyNumber as u16, pg_sys::F_OIDEQ, relation.into());
        lookup::each_at(Visibility::Latest, (TABLE, "ignored_event_relation"), vec![is_it], |_, [_, message, id]| {
            notes.extend(
                message.zip(id).map(|(message, id)| (text_of(message).to_owned(), Uuid::from_bytes(uuid_bytes(id)))),
            );
            Ok(())
        })?;
    }
    Ok(notes)
}

/// Notes events that a relation ignores.
pub fn note_ignored(relation: Oid, found: &[Ignored], is_doubtful: impl FnMut(&Uuid) -> Result<bool>) -> Result<()> {
    if found.is_empty() || !Feature::IgnoredEvents.is_installed() {
        return Ok(());
    }
    let statement = "INSERT INTO gundb.ignored_event (relation, message, id) VALUES ($1, $2, $3)";
    for (message, id) in new_notes(&ignored_notes(relation)?, found, is_doubtful)? {
        Query::owner(Mode::Write)
            .run(statement, &[arg::oid(relation), arg::text(&message), arg::uuid(id.as_bytes())])?;
    }
    Ok(())
}

/// Deletes the notes of a relation.
pub fn clear_ignored(relation: Oid) -> Result<()> {
    if !Feature::IgnoredEvents.is_installed() || ignored_notes(relation)?.is_empty() {
        return Ok(());
    }
    let statement = "DELETE FROM gundb.ignored_event WHERE relation = $1";
    Query::owner(Mode::Latest).run(statement, &[arg::oid(relation)])
}
