//! Consumers: durable positions, each moved in the transaction of its caller.

use crate::catalog::argument::{texts, uuids};
use crate::catalog::query::{ALL_ROWS, Query};
use crate::catalog::{self, Feature, clock_arg, text_array_arg};
use crate::error::{Error, Result, state};
use crate::pg::spi::{Mode, arg};
use gundb_core::Clock;
use gundb_core::fold::REVERTED;
use pgrx::pg_sys;
use std::collections::BTreeSet;
use uuid::Uuid;

/// A consumer, locked until the end of the transaction.
pub struct Consumer {
    pub stream: Option<String>,
    pub types: Option<Vec<String>>,
    pub position: Clock,
    pub skips_reverted: bool,
}

/// Creates a consumer, owned by the caller.
pub fn create_consumer(name: &str, stream: Option<&str>, types: Option<&[String]>, position: &Clock) -> Result<()> {
    // SAFETY: reads the current user.
    let caller = unsafe { pg_sys::GetUserId() };
    let position = clock_arg(position)?;
    let statement = "INSERT INTO gundb.consumer_state (name, stream, types, position, owner)
                 VALUES ($1, $2, $3, $4, $5::pg_catalog.regrole) ON CONFLICT DO NOTHING";
    let args = [arg::text(name), arg::text_or_null(stream), text_array_arg(types), position, arg::oid(caller)];
    if Query::owner(Mode::Write).count(statement, &args)? == 0 {
        return Err(Error::new(state::DUPLICATE_OBJECT, format!("consumer \"{name}\" already exists"))
            .hint("To move it: SELECT gundb.seek_consumer('name', ...);")
            .into());
    }
    Ok(())
}

/// Locks a consumer that the caller owns, after waiting for other transactions that use it.
pub fn lock_consumer(name: &str) -> Result<Consumer> {
    read_consumer(name, "FOR UPDATE")
}

/// Returns a consumer that the caller owns, without the lock and the transaction id that it takes.
pub fn peek_consumer(name: &str) -> Result<Consumer> {
    read_consumer(name, "")
}

fn read_consumer(name: &str, locking: &str) -> Result<Consumer> {
    // SAFETY: reads the current user.
    let caller = unsafe { pg_sys::GetUserId() };
    let statement = format!(
        "SELECT stream, types, position,
                        coalesce(pg_catalog.pg_has_role($2, owner::oid, 'USAGE'), false)
                   FROM gundb.consumer_state WHERE name = $1 {locking}"
    );
    let found =
        Query::owner(Mode::Write).with_rows(&statement, &[arg::text(name), arg::oid(caller)], ALL_ROWS, |rows| {
            let Some(row) = rows.first() else { return Ok(None) };
            if row.bool(4) != Some(true) {
                return Err(Error::new(state::PRIVILEGE, format!("must be owner of consumer \"{name}\"")).into());
            }
            Ok(Some(Consumer {
                stream: row.text(1),
                types: row.texts_without_nulls(2),
                position: row.clock(3)?.unwrap_or_default(),
                skips_reverted: skips_reverted(name)?,
            }))
        })?;
    if let Some(consumer) = found {
        return Ok(consumer);
    }
    let names = Query::owner(Mode::Write).rows("SELECT name FROM gundb.consumer_state", &[], |row| row.text(1))?;
    let error = Error::new(state::UNDEFINED_CONSUMER, format!("consumer \"{name}\" does not exist"));
    Err(match gundb_core::suggest::similar(name, names.iter().map(String::as_str)) {
        Some(similar) => error.hint(format!("Did you mean \"{similar}\"?")),
        None => error.hint("Create it with SELECT gundb.create_consumer('name', 'stream');"),
    }
    .into())
}

/// Returns the consumers of a stream whose types leave out reverts, with their names.
pub fn consumers_without_reverts(stream: &str) -> Result<Vec<(String, Consumer)>> {
    let statement = "SELECT name, position, pg_catalog.to_json(types)::text FROM gundb.consumer_state
                      WHERE coalesce(stream = $1, true) AND $2 <> ALL (types) ORDER BY name";
    Query::owner(Mode::Read).try_rows(statement, &[arg::text(stream), arg::text(REVERTED)], |row| {
        let name = row.text(1).unwrap_or_default();
        let consumer = Consumer {
            stream: Some(stream.to_owned()),
            types: row.text(3).and_then(|types| serde_json::from_str(&types).ok()),
            position: row.clock(2)?.unwrap_or_default(),
            skips_reverted: skips_reverted(&name)?,
        };
        Ok((name, consumer))
    })
}

/// Moves a locked consumer.
pub fn move_consumer(name: &str, position: &Clock) -> Result<()> {
    let position = clock_arg(position)?;
    let statement =
        "UPDATE gundb.consumer_state SET position = $2, moved = pg_catalog.clock_timestamp() WHERE name = $1";
    Query::owner(Mode::Write).run(statement, &[arg::text(name), position])
}

/// Returns the furthest position from which a consumer was moved back.
pub fn furthest_position(name: &str) -> Result<Clock> {
    let note = if Feature::Keys.is_installed() { catalog::trust_note(&furthest_note(name))? } else { None };
    Ok(note.and_then(|note| serde_json::from_str::<String>(&note).ok()?.parse().ok()).unwrap_or_default())
}

/// Notes a position that a locked consumer is moved back from. It may still have copies of those events.
pub fn note_furthest_position(name: &str, position: &Clock) -> Result<()> {
    let note = serde_json::Value::from(furthest_position(name)?.join(position).to_string()).to_string();
    if Feature::Keys.is_installed() { catalog::set_trust_note(&furthest_note(name), Some(&note)) } else { Ok(()) }
}

fn furthest_note(name: &str) -> String {
    format!("consumer/{name}")
}

/// Drops a locked consumer.
pub fn drop_consumer(name: &str) -> Result<()> {
    Query::owner(Mode::Write).run("DELETE FROM gundb.consumer_state WHERE name = $1", &[arg::text(name)])?;
    catalog::streams::parked::delete_parked_and_watch(name)?;
    catalog::set_returned_work(name, None)?;
    if Feature::Keys.is_installed() {
        catalog::set_trust_note(&furthest_note(name), None)?;
    }
    set_skips_reverted(name, false)
}

/// Returns whether a consumer skips reverted events.
fn skips_reverted(name: &str) -> Result<bool> {
    let statement = "SELECT reverted = 'skip' FROM gundb.consumer_option WHERE name = $1";
    Query::owner(Mode::Write).needs(Feature::ConsumerOptions).is_true(statement, &[arg::text(name)])
}

/// Sets whether a locked consumer skips reverted events.
pub fn set_skips_reverted(name: &str, skips: bool) -> Result<()> {
    if !Feature::ConsumerOptions.is_installed() {
        return Ok(());
    }
    delete_all_skipped(name)?;
    let statement = match skips {
        true => "INSERT INTO gundb.consumer_option (name, reverted) VALUES ($1, 'skip')",
        false => "DELETE FROM gundb.consumer_option WHERE name = $1",
    };
    Query::owner(Mode::Write).run(statement, &[arg::text(name)])
}

/// Returns whether a locked consumer has skipped an event, also in the running call.
pub fn has_skipped(consumer: &str, stream: &str, id: &Uuid) -> Result<bool> {
    let args = [arg::text(consumer), arg::text(stream), arg::uuid(id.as_bytes())];
    let statement = "SELECT FROM gundb.consumer_skipped WHERE consumer = $1 AND stream = $2 AND id = $3";
    Query::owner(Mode::Write).exists(statement, &args)
}

/// Records events that a consumer skipped, each with its stream.
pub fn remember_skipped(consumer: &str, events: &BTreeSet<(String, Uuid)>) -> Result<()> {
    change_skipped(
        "INSERT INTO gundb.consumer_skipped (consumer, stream, id)
         SELECT $1, e.stream, e.id FROM unnest($2, $3) AS e (stream, id) ON CONFLICT DO NOTHING",
        consumer,
        events,
    )
}

/// Deletes records of skipped events that the consumer received later.
pub fn delete_skipped(consumer: &str, events: &BTreeSet<(String, Uuid)>) -> Result<()> {
    change_skipped(
        "DELETE FROM gundb.consumer_skipped s USING unnest($2, $3) AS e (stream, id)
          WHERE s.consumer = $1 AND s.stream = e.stream AND s.id = e.id",
        consumer,
        events,
    )
}

fn change_skipped(statement: &str, consumer: &str, events: &BTreeSet<(String, Uuid)>) -> Result<()> {
    if events.is_empty() {
        return Ok(());
    }
    let streams = texts(events.iter().map(|(stream, _)| Some(stream.as_str())));
    let ids = uuids(events.iter().map(|(_, id)| id.as_bytes()));
    Query::owner(Mode::Write).run(statement, &[arg::text(consumer), streams, ids])
}

/// Deletes all records of events that a consumer skipped.
pub fn delete_all_skipped(consumer: &str) -> Result<()> {
    let statement = "DELETE FROM gundb.consumer_skipped WHERE consumer = $1";
    Query::owner(Mode::Write).run(statement, &[arg::text(consumer)])
}
