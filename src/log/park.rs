//! The functions `park`, `unpark` and `watch_consumer`. [`crate::log::parking`] has their effect on a consumer's pages.

use crate::catalog::{self, Parked, ParkedKey};
use crate::error::{Error, Result, state};
use crate::log::consumer::{interval_ms, query_of, sees_new_events};
use crate::log::query::Query;
use crate::log::{copies, read};
use crate::pg::call::{Call, ret};
use crate::pg::jsonb::Binary;
use crate::pg::spi::{self, Mode, Spi, arg};
use crate::pg::{boundary, datum};
use crate::sql_function;
use crate::state::stream;
use gundb_core::forget::FORGOTTEN;
use gundb_core::view::reverted_by;
use pgrx::pg_sys::Datum;
use uuid::Uuid;

/// Maximum milliseconds of `retry_in` and `overdue`: a hundred years.
const INTERVAL_MAX_MS: i64 = 36_525 * 86_400_000;

/// Returns an interval argument after checking its range.
fn interval(call: Call, index: usize, name: &str) -> Result<Option<Datum>> {
    if interval_ms(call.arg(index), name)? > INTERVAL_MAX_MS {
        return Err(Error::new(state::INVALID_PARAMETER, format!("{name} must be at most 100 years")).into());
    }
    Ok(call.arg(index))
}

/// Runs `f` with the snapshot that `consume` would use, so that it sees the events of the position that it was given.
fn as_consume<T>(f: impl FnOnce(&Spi) -> Result<T>) -> Result<T> {
    match sees_new_events() {
        true => spi::with_latest_snapshot(|| spi::connect_as_caller(f)),
        false => spi::connect_as_caller(f),
    }
}

/// Returns whether the consumer has passed an event; None if it cannot get the event.
fn has_passed(spi: &Spi, query: &Query, key: ParkedKey) -> Result<Option<bool>> {
    let Some(table) = query.streams.iter().find(|table| table.name == key.stream) else { return Ok(None) };
    let copies = copies::of_id(spi, query, table, key.id)?;
    Ok((!copies.is_empty()).then(|| copies.iter().any(|copy| query.after.covers(copy))))
}

/// Checks that an event can be parked. Returns the id that it reverts, if it is a revert.
fn check_event(spi: &Spi, query: &Query, key: ParkedKey) -> Result<Option<Uuid>> {
    let ParkedKey { consumer, stream, id } = key;
    let statement = format!(
        "SELECT e.type, e.meta FROM ONLY {} e WHERE e.id OPERATOR(pg_catalog.=) $1",
        stream::label(catalog::table_of(stream)?)?
    );
    let row = spi.run(&statement, &[arg::uuid(id.as_bytes())], Mode::Read, 1)?.first();
    let found = row.and_then(|row| row.text(1).zip(row.datum(2)));
    let (Some((kind, meta)), Some(_)) = (found, has_passed(spi, query, key)?) else {
        let message = format!("consumer \"{consumer}\" gets no event with id {id} in stream \"{stream}\"");
        return Err(Error::new(state::UNDEFINED_OBJECT, message)
            .hint("Use the columns \"stream\" and \"id\" of an event that the consumer's stream and types include.")
            .into());
    };
    if kind == FORGOTTEN {
        return Err(Error::new(state::WRONG_OBJECT, "cannot park an order to forget")
            .detail("The site would report the content as destroyed while the consumer still has its copies.")
            .hint("Remove the copies that the order names, or roll back and try again.")
            .into());
    }
    // SAFETY: a column of type jsonb.
    Ok(reverted_by(&id, &kind, &Binary(unsafe { datum::bytes_of(meta) })))
}

/// Parks the reverts of a parked event behind it, if they are parked or the consumer has returned them.
fn hold_reverts(spi: &Spi, query: &Query, mut key: ParkedKey) -> Result<()> {
    loop {
        let revert = key.revert();
        if revert.find()?.is_none() {
            if query.skipping.is_some() || has_passed(spi, query, revert)? != Some(true) {
                return Ok(());
            }
            let message = format!("consumer \"{}\" has already passed the revert of event {}", key.consumer, key.id);
            boundary::notice_with_hint(message, "The revert is parked too, and is returned again after the event.")?;
        }
        revert.park_behind(key.id)?;
        key = revert;
    }
}

sql_function! {
    /// `park(name, stream, id, reason, retry_in)`
    fn gundb_park(call) {
        let (consumer, stream) = (call.required(call.text(0), "name")?, call.required(call.text(1), "stream")?);
        let key = ParkedKey { consumer, stream, id: Uuid::from_bytes(call.required(call.uuid(2), "id")?) };
        let retry_in = interval(call, 4, "retry_in")?;
        let query = query_of(consumer, catalog::lock_consumer(consumer)?)?;
        read::streams(Some(stream))?;
        as_consume(|spi| {
            let reverted = check_event(spi, &query, key)?;
            key.park(call.text(3), retry_in)?;
            if let Some(id) = reverted
                && (ParkedKey { id, ..key }).find()?.is_some()
            {
                key.park_behind(id)?;
            }
            hold_reverts(spi, &query, key)
        })?;
        catalog::touch_consumer(consumer)?;
        Ok(call.void())
    }
}

/// Gives up the parked events with one id. Returns their number, with the reverts behind them.
fn discard(name: &str, consumer: catalog::Consumer, events: &[Parked]) -> Result<usize> {
    let keys = || events.iter().map(|Parked { stream, id, .. }| ParkedKey { consumer: name, stream, id: *id });
    // The consumer's stream may have been dropped.
    let tables = catalog::streams()?;
    if consumer.stream.as_ref().is_none_or(|stream| tables.iter().any(|table| table.name == *stream)) {
        let query = query_of(name, consumer)?;
        for key in keys() {
            if as_consume(|spi| has_passed(spi, &query, key))? == Some(false) {
                let message = format!("consumer \"{name}\" has not reached event {} yet", key.id);
                return Err(Error::new(state::WRONG_STATE, message)
                    .detail("Once the event is no longer parked, the consumer would return it.")
                    .hint("Let the consumer run until it has passed the event, then discard it.")
                    .into());
            }
        }
    }
    keys().map(ParkedKey::remove).sum()
}

sql_function! {
    /// `unpark(name, id, discard)`
    fn gundb_unpark(call) {
        let (name, id) = (call.required(call.text(0), "name")?, call.uuid(1).map(Uuid::from_bytes));
        let discards = call.required(call.bool(2), "discard")?;
        let consumer = catalog::lock_consumer(name)?;
        let count = match id {
            None if discards => {
                return Err(Error::new(state::INVALID_PARAMETER, "discard needs the id of one event")
                    .hint("To discard several, select gundb.unpark(consumer, id, discard => true) from gundb.parked.")
                    .into());
            }
            None => catalog::make_due(name, None)?,
            Some(id) => match catalog::parked_with_id(name, id)?.as_slice() {
                [] => {
                    let message = format!("consumer \"{name}\" has not parked an event with id {id}");
                    let hint = "To list the parked events, run SELECT * FROM gundb.parked;";
                    return Err(Error::new(state::UNDEFINED_OBJECT, message).hint(hint).into());
                }
                events if discards => discard(name, consumer, events)?,
                [Parked { behind: Some(reverted), .. }] => {
                    let message = format!("event {id} is parked behind the event that it reverts");
                    return Err(Error::new(state::WRONG_STATE, message).hint(format!("Unpark event {reverted}.")).into());
                }
                _ => catalog::make_due(name, Some(id))?,
            },
        };
        catalog::touch_consumer(name)?;
        Ok(ret::int8(count as i64))
    }
}

sql_function! {
    /// `watch_consumer(name, overdue)`
    fn gundb_watch_consumer(call) {
        let (name, overdue) = (call.required(call.text(0), "name")?, interval(call, 1, "overdue")?);
        catalog::lock_consumer(name)?;
        catalog::set_overdue(name, overdue)?;
        Ok(call.void())
    }
}
