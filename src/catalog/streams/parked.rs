//! Events that consumers have parked, and the facts by which consumers are judged overdue.
//!
//! Must hold: a consumer's rows change only under its lock, except for the erasing of reasons. A row with `behind`, or
//! one that was returned, has no `retry_at`.

use crate::catalog::argument::uuids;
use crate::catalog::query::Query;
use crate::catalog::{Feature, clock_arg};
use crate::error::{Result, internal};
use crate::pg::spi::{Arg, Mode, Row, arg};
use gundb_core::fold::revert_id;
use gundb_core::{Clock, StreamId};
use pgrx::pg_sys::{self, Datum};
use std::collections::BTreeSet;
use uuid::Uuid;

/// The condition that a parked event is due. Without the second part, a loop that parks it at once would never end.
macro_rules! is_due {
    () => {
        "retry_at <= (SELECT clock_timestamp()) AND changed_by IS DISTINCT FROM pg_current_xact_id()::text::bigint"
    };
}

/// One event of one consumer.
#[derive(Clone, Copy)]
pub struct ParkedKey<'a> {
    pub consumer: &'a str,
    pub stream: &'a str,
    pub id: Uuid,
}

/// A parked event.
pub struct Parked {
    pub stream: String,
    pub id: Uuid,
    pub tries: i32,
    /// The parked event that this one reverts.
    pub behind: Option<Uuid>,
    pub is_due: bool,
}

/// Returns the parked events of consumer $1 that meet a condition.
fn select(condition: &str, args: &[Arg]) -> Result<Vec<Parked>> {
    let statement = format!(
        "SELECT stream, id, tries, behind, {} FROM gundb.consumer_parked WHERE consumer = $1 AND {condition}",
        is_due!()
    );
    let parked = |row: Row| {
        let (id, behind) = (row.id(2)?, row.id(4));
        Some(Parked { stream: row.text(1)?, id, tries: row.int4(3)?, behind, is_due: row.bool(5) == Some(true) })
    };
    Query::owner(Mode::Write).rows(&statement, args, parked)
}

impl<'a> ParkedKey<'a> {
    /// Returns the key of the event's revert.
    pub fn revert(self) -> ParkedKey<'a> {
        ParkedKey { id: revert_id(&self.id), ..self }
    }

    fn args(&self, more: &[Arg]) -> Vec<Arg> {
        [&[arg::text(self.consumer), arg::text(self.stream), arg::uuid(self.id.as_bytes())], more].concat()
    }

    /// Returns the event if it is parked.
    pub fn find(&self) -> Result<Option<Parked>> {
        Ok(select("stream = $2 AND id = $3 AND NOT is_returned", &self.args(&[]))?.pop())
    }

    /// Parks the event, and counts a try. `retry_in` is an interval.
    pub fn park(&self, reason: Option<&str>, retry_in: Option<Datum>) -> Result<()> {
        let statement = "
            INSERT INTO gundb.consumer_parked AS p (consumer, stream, id, reason, tries, since, retry_at, changed_by)
            VALUES ($1, $2, $3, left($4, 1000), 1, clock_timestamp(), clock_timestamp() + $5,
                    pg_current_xact_id()::text::bigint)
                ON CONFLICT (consumer, id, stream) DO UPDATE
               SET reason = excluded.reason, tries = least(p.tries, 2147483646) + 1, retry_at = excluded.retry_at,
                   behind = NULL, is_returned = false, changed_by = excluded.changed_by";
        Query::owner(Mode::Write)
            .run(statement, &self.args(&[arg::text_or_null(reason), arg::of(pg_sys::INTERVALOID, retry_in)]))
    }

    /// Parks a revert behind the parked event that it reverts.
    pub fn park_behind(&self, reverted: Uuid) -> Result<()> {
        let statement = "
            INSERT INTO gundb.consumer_parked (consumer, stream, id, tries, since, behind)
            VALUES ($1, $2, $3, 0, clock_timestamp(), $4)
                ON CONFLICT (consumer, id, stream) DO UPDATE
               SET retry_at = NULL, behind = excluded.behind, is_returned = false, changed_by = NULL";
        Query::owner(Mode::Write).run(statement, &self.args(&[arg::uuid(reverted.as_bytes())]))
    }

    /// Makes an event wait for `unpark`.
    pub fn suspend(&self, reason: &str) -> Result<()> {
        let statement = "UPDATE gundb.consumer_parked SET retry_at = NULL, reason = $4
                          WHERE consumer = $1 AND stream = $2 AND id = $3";
        Query::owner(Mode::Write).run(statement, &self.args(&[arg::text(reason)]))
    }

    /// Records that the consumer has returned the event. A revert behind it becomes due in its place.
    pub fn mark_returned(&self) -> Result<()> {
        let release = "UPDATE gundb.consumer_parked r SET retry_at = e.retry_at, behind = NULL, changed_by = NULL
                         FROM gundb.consumer_parked e
                        WHERE e.consumer = $1 AND e.stream = $2 AND e.id = $3
                          AND r.consumer = $1 AND r.stream = $2 AND r.id = $4 AND r.behind IS NOT NULL";
        Query::owner(Mode::Write).run(release, &self.args(&[arg::uuid(self.revert().id.as_bytes())]))?;
        let mark = "UPDATE gundb.consumer_parked
                       SET is_returned = true, reason = NULL, retry_at = NULL,
                           changed_by = pg_current_xact_id()::text::bigint
                     WHERE consumer = $1 AND stream = $2 AND id = $3";
        Query::owner(Mode::Write).run(mark, &self.args(&[]))
    }

    /// Removes a parked event with the reverts behind it. Returns their number.
    pub fn remove(mut self) -> Result<usize> {
        let statement =
            "DELETE FROM gundb.consumer_parked WHERE consumer = $1 AND stream = $2 AND id = $3 AND NOT is_returned";
        let mut removed = 0;
        while Query::owner(Mode::Write).count(statement, &self.args(&[]))? > 0 {
            (self, removed) = (self.revert(), removed + 1);
        }
        Ok(removed)
    }
}

/// Returns whether a locked consumer has parked events. Deletes the rows of those that earlier transactions returned.
pub fn has_parked(consumer: &str) -> Result<bool> {
    let args = [arg::text(consumer)];
    if !Feature::Parking.is_installed()
        || Query::owner(Mode::Write).count("SELECT FROM gundb.consumer_parked WHERE consumer = $1 LIMIT 1", &args)? == 0
    {
        return Ok(false);
    }
    let statement = "DELETE FROM gundb.consumer_parked WHERE consumer = $1 AND is_returned
                     AND changed_by <> pg_current_xact_id()::text::bigint";
    Query::owner(Mode::Write).run(statement, &args).map(|()| true)
}

/// Returns some of the due events, in the order in which they became due.
pub fn due_parked(consumer: &str, skipped: usize, count_max: usize) -> Result<Vec<Parked>> {
    let args = [arg::text(consumer), arg::int8(skipped as i64), arg::int8(count_max as i64)];
    select(concat!(is_due!(), " ORDER BY retry_at, since, id, stream OFFSET $2 LIMIT $3"), &args)
}

/// Returns the parked events with an id, one for each stream.
pub fn parked_with_id(consumer: &str, id: Uuid) -> Result<Vec<Parked>> {
    select("id = $2 AND NOT is_returned", &[arg::text(consumer), arg::uuid(id.as_bytes())])
}

/// Makes all parked events due, or those with an id, unless they are behind another one. Returns their number.
pub fn make_due(consumer: &str, id: Option<Uuid>) -> Result<usize> {
    let all = "UPDATE gundb.consumer_parked SET retry_at = (SELECT clock_timestamp()), changed_by = NULL
                WHERE consumer = $1 AND NOT is_returned AND behind IS NULL";
    match id {
        Some(id) => Query::owner(Mode::Write)
            .count(&format!("{all} AND id = $2"), &[arg::text(consumer), arg::uuid(id.as_bytes())]),
        None => Query::owner(Mode::Write).count(all, &[arg::text(consumer)]),
    }
}

/// Returns the number of a consumer's parked events.
pub fn count_parked(consumer: &str) -> Result<usize> {
    Query::owner(Mode::Write)
        .needs(Feature::Parking)
        .count("SELECT FROM gundb.consumer_parked WHERE consumer = $1 AND NOT is_returned", &[arg::text(consumer)])
}

/// Erases the reasons of forgotten events, which may quote their content, for one consumer or all.
///
/// Rows that a consumer has locked are skipped. That consumer erases them when it reads the order.
pub fn erase_reasons(consumer: Option<&str>, stream: StreamId, ids: &BTreeSet<Uuid>) -> Result<()> {
    let statement = "
        UPDATE gundb.consumer_parked SET reason = NULL
         WHERE (consumer, id, stream) IN (
               SELECT consumer, id, stream FROM gundb.consumer_parked
                WHERE ($1 IS NULL OR consumer = $1) AND id IN (SELECT unnest($3)) AND reason IS NOT NULL
                  AND gundb.stream_id(stream) = $2 FOR UPDATE SKIP LOCKED)";
    let args = [arg::text_or_null(consumer), arg::stream(stream), uuids(ids.iter().map(Uuid::as_bytes))];
    Query::owner(Mode::Latest).needs(Feature::Parking).run(statement, &args)
}

/// Writes a locked consumer's row, so that transactions with an older snapshot of its parked events get 40001.
pub fn touch_consumer(name: &str) -> Result<()> {
    Query::owner(Mode::Write).run("UPDATE gundb.consumer_state SET moved = moved WHERE name = $1", &[arg::text(name)])
}

/// Deletes a consumer's parked events and its interval.
pub(in crate::catalog) fn delete_parked_and_watch(name: &str) -> Result<()> {
    if Feature::Parking.is_installed() {
        Query::owner(Mode::Write).run("DELETE FROM gundb.consumer_parked WHERE consumer = $1", &[arg::text(name)])?;
        Query::owner(Mode::Write).run("DELETE FROM gundb.consumer_watch WHERE name = $1", &[arg::text(name)])?;
    }
    Ok(())
}

/// Sets the interval after which a locked consumer's unread events are overdue. None is the default.
pub fn set_overdue(name: &str, overdue: Option<Datum>) -> Result<()> {
    let statement = "INSERT INTO gundb.consumer_watch (name, overdue) VALUES ($1, $2)
                         ON CONFLICT (name) DO UPDATE SET overdue = excluded.overdue";
    Query::owner(Mode::Write).run(statement, &[arg::text(name), arg::of(pg_sys::INTERVALOID, overdue)])
}

/// Sets the clock up to which a locked consumer has found nothing more to return.
pub fn set_examined(name: &str, examined: &Clock) -> Result<()> {
    let statement = "INSERT INTO gundb.consumer_watch AS w (name, examined) VALUES ($1, $2)
                         ON CONFLICT (name) DO UPDATE SET examined = excluded.examined
                      WHERE coalesce(w.examined <> excluded.examined, true)";
    Query::owner(Mode::Write).needs(Feature::Parking).run(statement, &[arg::text(name), clock_arg(examined)?])
}

/// The stored facts about the events that wait for a consumer.
pub struct Backlog {
    pub name: String,
    /// The streams that it reads, if its owner may.
    pub streams: Vec<String>,
    /// Its position, joined with the clock that it has examined.
    pub done: Clock,
    pub overdue_after: pg_sys::Interval,
    /// Events that have waited since this time are overdue, in PostgreSQL's microseconds.
    pub deadline: i64,
    /// Numbers of parked events: all, those without a retry or with ten tries, and those due since the deadline.
    pub parked: i64,
    pub stuck: i64,
    pub overdue_retries: i64,
}

/// Returns the backlogs of all consumers, by name.
pub fn backlogs() -> Result<Vec<Backlog>> {
    let statement = "
        SELECT c.name,
               ARRAY(SELECT t.name COLLATE \"default\" FROM gundb.stream_table t
                      WHERE coalesce(t.name = c.stream,
                                     t.name <> 'gundb' AND has_table_privilege(c.owner::oid, t.relid, 'SELECT'))),
               c.position, w.examined, overdue, statement_timestamp() - overdue, p.*
          FROM gundb.consumer_state c
          LEFT JOIN (SELECT name, overdue AS given, examined FROM gundb.consumer_watch) w USING (name),
               coalesce(w.given, '2 days') AS overdue,
               LATERAL (SELECT count(*), count(*) FILTER (WHERE retry_at IS NULL AND behind IS NULL OR tries >= 10),
                               count(*) FILTER (WHERE retry_at <= statement_timestamp() - overdue)
                          FROM gundb.consumer_parked WHERE consumer = c.name AND NOT is_returned) p
         ORDER BY c.name";
    let backlog = |row: Row| {
        let (Some(name), Some(interval)) = (row.text(1), row.datum(5)) else {
            return Err(internal("a consumer has no name"));
        };
        let number = |column| row.int8(column).unwrap_or(0);
        Ok(Backlog {
            name,
            streams: row.text_array(2).unwrap_or_default(),
            done: row.clock(3)?.unwrap_or_default().join(&row.clock(4)?.unwrap_or_default()),
            // SAFETY: a column of type interval.
            overdue_after: unsafe { *interval.cast_mut_ptr::<pg_sys::Interval>() },
            deadline: number(6),
            parked: number(7),
            stuck: number(8),
            overdue_retries: number(9),
        })
    };
    Query::owner(Mode::Read).try_rows(statement, &[], backlog)
}
