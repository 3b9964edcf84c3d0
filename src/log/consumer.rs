//! Consumers: named, durable, transactional readers.
//!
//! A consumer's position is a clock that moves in the caller's transaction, so whatever the caller writes in it happens
//! exactly once. No event is skipped: one that becomes visible late comes after the position in its lane, whatever its
//! stamp is. Two callers never get the same event: the second waits for the first.

use crate::error::{Error, Result, state};
use crate::log::query::Query;
use crate::log::read::Found;
use crate::log::{closed, heads, read, returned_work};
use crate::pg::call::{Call, ret};
use crate::pg::rewrite;
use crate::pg::scan::Visibility;
use crate::pg::{boundary, executor, limit, spi};
use crate::state::shared;
use crate::{catalog, sql_function};
use gundb_core::{Clock, Dot, StreamId, quantity};
use pgrx::PgLogLevel;
use pgrx::pg_sys::{self, Datum};
use std::time::{Duration, Instant};

/// Maximum sleep of a waiting consumer before it looks for events by itself, in case no worker wakes it.
const LOOK_EVERY_MS: i64 = 1_000;

/// Returns the position that `start` and `after` ask for.
fn position(start: Option<&str>, after: Option<Clock>, stream: Option<&str>) -> Result<Clock> {
    if let Some(after) = after {
        return Ok(after);
    }
    match start {
        None | Some("beginning") => Ok(Clock::new()),
        Some("end") => {
            let streams = read::streams(stream)?;
            let join = |clock: Clock, table| Ok(clock.join(&heads::clock(Some(table), Visibility::Snapshot)?));
            rewrite::after_rewrites(streams.iter().map(|of| of.table), || streams.iter().try_fold(Clock::new(), join))
        }
        Some(other) => Err(Error::new(state::INVALID_PARAMETER, format!("invalid value for \"start\": \"{other}\""))
            .hint("Use 'beginning' or 'end'. To start elsewhere, pass a clock: after => '...'.")
            .into()),
    }
}

/// Warns if a consumer is to begin before events that this site does not hold.
fn warn_of_dropped(name: &str, stream: Option<&str>, position: &Clock) -> Result<()> {
    let holes = catalog::holes(stream.map(StreamId::of_name))?;
    let missed = holes.iter().filter(|hole| hole.is_taken() && !position.covers(&hole.last()));
    let Some(before) = missed.map(|hole| hole.hlc).max() else { return Ok(()) };
    let warning = Error::new(state::WARNING, format!("consumer \"{name}\" gets only the events that this site keeps"))
        .detail(format!("Events from before {} were dropped.", before.time_text()))
        .hint("To read all events, create the consumer at a site that keeps them. See gundb.retention.");
    boundary::report(PgLogLevel::WARNING, warning)
}

sql_function! {
    /// `create_consumer(name, stream, types, start, after)`
    fn gundb_create_consumer(call) {
        let name = call.required(call.text(0), "name")?;
        if name.is_empty() || name.len() > 63 {
            return Err(Error::new(state::INVALID_NAME, "a consumer's name must have 1 to 63 bytes").into());
        }
        let stream = call.text(1);
        read::streams(stream)?;
        stream.map_or(Ok(()), catalog::refuse_if_divided)?;
        let position = position(call.text(3), call.clock(4)?, stream)?;
        let types = call.text_array(2)?;
        catalog::create_consumer(name, stream, types.as_deref(), &position)?;
        warn_of_dropped(name, stream, &position)?;
        if position.is_empty() && returned_work::is_recent()? {
            let hint = "If it existed before the restore, move it past what it has done: gundb.seek_consumer().";
            let message = format!("consumer \"{name}\" may repeat work that has come back to this site after a restore");
            boundary::warning_with_hint(message, hint)?;
        }
        if let Some((stream, types)) = stream.zip(types) {
            closed::tell_undefined(stream, types.iter().map(String::as_str))?;
        }
        Ok(call.void())
    }
}

sql_function! {
    /// `seek_consumer(name, start, after)`
    fn gundb_seek_consumer(call) {
        let name = call.required(call.text(0), "name")?;
        let consumer = catalog::lock_consumer(name)?;
        let position = position(call.text(1), call.clock(2)?, consumer.stream.as_deref())?;
        if !consumer.position.difference(&position).is_empty() {
            catalog::note_furthest_position(name, &consumer.position)?;
        }
        catalog::move_consumer(name, &position)?;
        if returned_work::awaits_input(name, consumer.stream.as_deref())? {
            let message = format!("events that consumer \"{name}\" may have handled before the restore have yet to come back");
            boundary::warning_with_hint(message, "Keep it stopped until all sites have connected, and move it again.")?;
        } else {
            catalog::set_returned_work(name, None)?;
        }
        warn_of_dropped(name, consumer.stream.as_deref(), &position)?;
        if consumer.skips_reverted {
            catalog::delete_all_skipped(name)?;
        }
        catalog::set_examined(name, &Clock::new())?;
        if let parked @ 1.. = catalog::count_parked(name)? {
            let message = format!("consumer \"{name}\" still has {}", quantity(parked as u64, "parked event"));
            boundary::notice_with_hint(message, "Moving a consumer does not unpark events. Use gundb.unpark(name).")?;
        }
        Ok(call.void())
    }
}

sql_function! {
    /// `set_consumer(name, reverted)`
    fn gundb_set_consumer(call) {
        let name = call.required(call.text(0), "name")?;
        let skips_reverted = match call.required(call.text(1), "reverted")? {
            "skip" => true,
            "include" => false,
            other => {
                let shown: String = other.chars().take(60).collect();
                return Err(Error::new(state::INVALID_PARAMETER, format!("invalid value for \"reverted\": \"{shown}\""))
                    .hint("Use 'skip' to leave out events that are reverted before the consumer reaches them, or 'include' to read all events.")
                    .into());
            }
        };
        let consumer = catalog::lock_consumer(name)?;
        if consumer.skips_reverted != skips_reverted {
            catalog::set_skips_reverted(name, skips_reverted)?;
        }
        Ok(call.void())
    }
}

sql_function! {
    /// `drop_consumer(name)`
    fn gundb_drop_consumer(call) {
        let name = call.required(call.text(0), "name")?;
        catalog::lock_consumer(name)?;
        if let parked @ 1.. = catalog::count_parked(name)? {
            let message = format!("dropping consumer \"{name}\" discards {}", quantity(parked as u64, "parked event"));
            boundary::warning_with_hint(message, "The events stay in their streams, unhandled.")?;
        }
        catalog::drop_consumer(name)?;
        Ok(call.void())
    }
}

sql_function! {
    /// `consume(name, max, wait)`
    fn gundb_consume(call) {
        let rows = call.rows();
        let request = Request::of(call, 100, false)?;
        let found = request.consume(|event| rows.push_all(event.values, event.nulls))?;
        warn_of_limit(call, request.name, found)?;
        Ok(rows.done())
    }
}

sql_function! {
    /// `consume_next(name, max, wait)`
    fn gundb_consume_next(call) {
        let rows = call.rows();
        let request = Request::of(call, 1, true)?;
        let found = request.consume(|event| {
            let (at, tries) = (ret::timestamptz(event.hlc()), Datum::from(event.tries));
            rows.push_all(&[event.values.as_slice(), &[at, tries]].concat(), &[event.nulls.as_slice(), &[false; 2]].concat());
        })?;
        warn_of_limit(call, request.name, found)?;
        Ok(rows.done())
    }
}

/// Warns if a `LIMIT` or an `INTO` above the call drops some of the events that a consumer has moved past.
fn warn_of_limit(call: Call, name: &str, found: u64) -> Result<()> {
    let Some(limit) = limit::above(call).filter(|limit| found > *limit) else { return Ok(()) };
    let clause = if executor::rows_taken() == Some(limit) { "INTO" } else { "LIMIT" };
    let message = format!("consumer \"{name}\" has moved past {found} events, but {clause} keeps only {limit}");
    let warning = Error::new(state::WARNING, message)
        .detail("Once the transaction commits, the consumer will not return the others.")
        .hint("Use gundb.consume_next(name, max), which returns at most max events, without LIMIT.");
    boundary::report(PgLogLevel::WARNING, warning)
}

/// Returns the query for all unread events of a consumer, parked or not.
pub fn query_of(name: &str, consumer: catalog::Consumer) -> Result<Query> {
    Ok(Query {
        streams: read::streams(consumer.stream.as_deref())?,
        after: consumer.position,
        rows_max: usize::MAX,
        splits: false,
        // Whoever has copied events must hear when they are forgotten.
        types: consumer.types.map(|types| [types, vec![gundb_core::forget::FORGOTTEN.to_owned()]].concat()),
        key: None,
        needs_orders: true,
        skipping: consumer.skips_reverted.then(|| name.to_owned()),
        parking: None,
    })
}

/// Returns true if the transaction may see events that were committed after its statement began.
pub fn sees_new_events() -> bool {
    // SAFETY: reads a setting of the transaction.
    unsafe { pg_sys::XactIsoLevel <= pg_sys::XACT_READ_COMMITTED as i32 }
}

/// Records the events after a consumer's last page, which row security hides from it. They are not overdue.
fn note_hidden(name: &str, query: &Query, position: &Clock) -> Result<()> {
    let mut hidden = Clock::new();
    for table in &query.streams {
        // SAFETY: a cache lookup.
        let row_security = unsafe { pg_sys::check_enable_rls(table.table, pg_sys::Oid::INVALID, true) };
        if row_security == pg_sys::CheckEnableRlsResult::RLS_ENABLED as i32 {
            heads::each(Some(table), Visibility::Snapshot, |table, site, lane, head| {
                let head = Dot { site, stream: table.stream, lane, seq: head.seq };
                if !position.covers(&head) {
                    hidden.advance(&head);
                }
            })?;
        }
    }
    if hidden == Clock::new() { Ok(()) } else { catalog::set_examined(name, &hidden) }
}

/// A call for a consumer's next events.
struct Request<'a> {
    name: &'a str,
    rows_max: usize,
    wait_ms: i64,
    /// [`Query::splits`].
    splits: bool,
}

impl Request<'_> {
    /// Reads the arguments `name`, `max` and `wait`. `default_max` stands for a `max` that is NULL.
    fn of(call: Call, default_max: i32, splits: bool) -> Result<Self> {
        Ok(Request {
            name: call.required(call.text(0), "name")?,
            rows_max: read::rows_max(Some(call.int4(1).unwrap_or(default_max)))?,
            wait_ms: interval_ms(call.arg(2), "wait")?,
            splits,
        })
    }

    /// Passes the next events to `emit`, and moves the consumer past them. Returns their number.
    fn consume(&self, mut emit: impl FnMut(&Found)) -> Result<u64> {
        let Request { name, rows_max, wait_ms, splits } = *self;
        let wait = Duration::from_millis(if sees_new_events() { wait_ms.unsigned_abs() } else { 0 });
        let mut waiting = Waiting { begun: Instant::now(), wait, has_warned: false };
        if !wait.is_zero() && !catalog::has_parked(name)? {
            await_events(name, &mut waiting)?;
        }
        let consumer = catalog::lock_consumer(name)?;
        let parking = catalog::has_parked(name)?.then(|| name.to_owned());
        let query = Query { rows_max, splits, parking, ..query_of(name, consumer)? };
        let mut found = 0;
        let mut position = query.after.clone();
        waiting.until(name, || {
            let end = read::page(&query, |event| {
                found += 1;
                emit(event);
                Ok(())
            })?;
            position = end.position;
            if end.is_last {
                note_hidden(name, &query, &position)?;
            }
            Ok(found > 0)
        })?;
        if position != query.after {
            catalog::move_consumer(name, &position)?;
        }
        Ok(found)
    }
}

/// Waits until a consumer has an event, before it is locked. The lock takes a transaction id, which would hold VACUUM
/// back in all databases of the server.
fn await_events(name: &str, waiting: &mut Waiting) -> Result<()> {
    waiting.until(name, || {
        let query =
            Query { rows_max: 1, splits: true, skipping: None, ..query_of(name, catalog::peek_consumer(name)?)? };
        let mut has_event = false;
        read::page(&query, |_| {
            has_event = true;
            Ok(())
        })?;
        Ok(has_event)
    })
}

/// The wait of one call for events.
struct Waiting {
    begun: Instant,
    wait: Duration,
    has_warned: bool,
}

impl Waiting {
    /// Time after which the statement's snapshot, which no function can give up, is worth a warning.
    const WARN_AFTER: Duration = Duration::from_secs(65);

    /// Repeats a look at the events after each commit, until it succeeds or the time is over.
    fn until(&mut self, name: &str, mut look: impl FnMut() -> Result<bool>) -> Result<()> {
        let waiters = shared::database()?.waiters();
        loop {
            // Prepare to sleep before looking, so that no event between the look and the sleep is missed.
            // SAFETY: a condition variable in shared memory; cancelled below, or by abort.
            unsafe { pg_sys::ConditionVariablePrepareToSleep(waiters) };
            let is_found = if sees_new_events() { spi::with_latest_snapshot(&mut look)? } else { look()? };
            let left = self.wait.saturating_sub(self.begun.elapsed());
            if is_found || left.is_zero() {
                // SAFETY: pairs with the preparation above.
                unsafe { pg_sys::ConditionVariableCancelSleep() };
                return Ok(());
            }
            if self.begun.elapsed() > Self::WARN_AFTER && !core::mem::replace(&mut self.has_warned, true) {
                let message = format!("the wait of consumer \"{name}\" holds VACUUM back in this database");
                boundary::warning_with_hint(
                    message,
                    "Wait for at most a minute, and call again in a new transaction.",
                )?;
            }
            spi::sleep(waiters, (left.as_millis() as i64).clamp(1, LOOK_EVERY_MS))?;
        }
    }
}

/// An interval argument in milliseconds; months count as 30 days.
pub fn interval_ms(datum: Option<pg_sys::Datum>, name: &str) -> Result<i64> {
    let Some(datum) = datum else { return Ok(0) };
    // SAFETY: declared as interval.
    let interval = unsafe { &*datum.cast_mut_ptr::<pg_sys::Interval>() };
    let days = i64::from(interval.month) * 30 + i64::from(interval.day);
    let ms = days.saturating_mul(86_400_000).saturating_add(interval.time / 1000);
    if ms < 0 {
        return Err(Error::new(state::INVALID_PARAMETER, format!("{name} must not be negative")).into());
    }
    Ok(ms)
}
