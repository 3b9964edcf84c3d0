//! `append` and `append_batch`: an INSERT that returns the event's coordinates, with three optional conditions: an id
//! (if it was appended before, its first dot is returned), an expected version, and a clock that the event depends on.
//!
//! The row is inserted as the caller, so privileges, row security and the user's triggers are those of a plain INSERT.
//! The row's coordinates are taken from the stamp, not by RETURNING, which would need the right to read. Where
//! nobody could tell the difference, no statement runs ([`plain_insert`]).

use crate::error::{Error, Failure, Result, state};
use crate::log::plain_insert::{self, Given};
use crate::log::{duplicate, run, stamp, version};
use crate::pg::call::ret;
use crate::pg::scan::{Scan, Visibility, column};
use crate::pg::spi::{self, Mode, arg, as_table_owner};
use crate::pg::{datum, wal};
use crate::state::stream::{self, Stream};
use crate::state::transaction::{self, Stamped};
use crate::{catalog, settings, sql_function, view};
use gundb_core::stream_name::SYSTEM_STREAM;
use gundb_core::{Clock, Dot, SiteId, StreamId};
use pgrx::pg_sys::{self, Datum, Oid};

/// One event to append. Datums live in the caller's memory.
struct New<'a> {
    kind: &'a str,
    data: Option<Datum>,
    key: Option<&'a str>,
    meta: Option<Datum>,
    id: Option<[u8; 16]>,
    expected_version: Option<i64>,
}

/// The result of an append.
struct Appended {
    dot: Dot,
    id: [u8; 16],
    hlc: gundb_core::Hlc,
    version: Option<i64>,
    duplicate: bool,
}

impl Appended {
    fn columns(&self) -> [Option<Datum>; 5] {
        [
            Some(ret::dot(&self.dot)),
            Some(ret::uuid(&self.id)),
            Some(ret::hlc(self.hlc)),
            self.version.map(ret::int8),
            Some(ret::bool(self.duplicate)),
        ]
    }
}

sql_function! {
    /// `append(stream, type, data, key, meta, id, expected_version, depends_on)`
    fn gundb_append(call) {
        let name = call.required(call.text(0), "stream")?;
        let table = catalog::table_of(name)?;
        if let Some(clock) = call.clock(7)? {
            check_dependencies(&clock)?;
        }
        let event = New {
            kind: call.required(call.text(1), "type")?,
            data: Some(call.required(call.arg(2), "data")?),
            key: call.text(3),
            meta: call.arg(4),
            id: call.uuid(5),
            expected_version: call.int8(6),
        };
        let appended = append(name, table, &event)?;
        call.row(&appended.columns())
    }
}

sql_function! {
    /// `append_batch(stream, events, depends_on)`
    fn gundb_append_batch(call) {
        let name = call.required(call.text(0), "stream")?;
        let events = call.required(call.arg(1), "events")?;
        let table = catalog::table_of(name)?;
        if let Some(clock) = call.clock(2)? {
            check_dependencies(&clock)?;
        }
        let rows = call.rows();
        // Read the objects first: appends run with the caller's search path, because they fire the user's triggers.
        let objects = catalog::objects(events)?;
        let events = objects.iter().zip(1..).map(|(object, place)| New::of(object, place)).collect::<Result<Vec<_>>>()?;
        let add = |event| append(name, table, event).map(|appended| rows.push(&appended.columns()));
        if let Some((last, others)) = events.split_last() {
            // The last INSERT folds all events into the views. So their keys are locked in ascending order, and two
            // batches do not deadlock.
            view::postponed(table, || others.iter().try_for_each(add))?;
            add(last)?;
        }
        Ok(rows.done())
    }
}

impl New<'_> {
    /// Returns the event of an object in a batch. `place` is counted from 1.
    fn of(object: &catalog::Object, place: usize) -> Result<New<'_>> {
        let bad = |what: &str| Error::new(state::INVALID_PARAMETER, format!("event {place} of the batch {what}"));
        if let Some(unknown) = &object.unknown {
            const KNOWN: [&str; 6] = ["type", "data", "key", "meta", "id", "expected_version"];
            let error = bad(&format!("has an unknown property \"{unknown}\""));
            return Err(match gundb_core::suggest::similar(unknown, KNOWN) {
                Some(similar) => error.hint(format!("Did you mean \"{similar}\"?")),
                None => error.hint(format!("Valid properties are {}.", KNOWN.join(", "))),
            }
            .into());
        }
        if let Some(property) = &object.wrong_type {
            return Err(bad(&format!("has a \"{property}\" of the wrong type")).into());
        }
        let id = object.id.as_deref().map(uuid::Uuid::parse_str).transpose();
        let id = id.map_err(|_| bad("has an \"id\" that is not a uuid"))?;
        let version = object.expected_version.as_deref().map(str::parse).transpose();
        let expected_version = version.map_err(|_| bad("has an \"expected_version\" that is not a bigint"))?;
        Ok(New {
            kind: object.kind.as_deref().ok_or_else(|| bad("has no \"type\""))?,
            data: object.data,
            key: object.key.as_deref(),
            meta: object.meta,
            id: id.map(uuid::Uuid::into_bytes),
            expected_version,
        })
    }
}

fn append(name: &str, table: Oid, event: &New) -> Result<Appended> {
    if name == SYSTEM_STREAM {
        return Err(Error::new(state::WRONG_OBJECT, "cannot append to the stream of definitions")
            .hint("Use gundb.create_stream(), gundb.define_event() or gundb.set_site_name().")
            .into());
    }
    if let Some(expected) = event.expected_version {
        version::key(event.key, expected)?;
    }
    let Some(stream) = stream::of_table(table)? else { return Err(catalog::undefined_stream(name)?) };
    let mut given: Given = [None; column::COUNT];
    given[column::TYPE] = Some(ret::text(event.kind));
    given[column::KEY] = event.key.map(ret::text);
    given[column::DATA] = Some(event.data.unwrap_or_else(stamp::empty_object));
    given[column::META] = event.meta;
    given[column::ID] = event.id.as_ref().map(ret::uuid);
    let (inserted, stamped) = match plain_insert::insert(table, &given, event.expected_version)? {
        Some(stamped) => (true, Some(stamped)),
        None => insert_by_statement(&stream, &given, event.expected_version)?,
    };
    match (stamped.filter(|_| inserted), event.id) {
        (Some(Stamped { lane, seq, hlc, id }), _) => {
            let site = run::site()?;
            let version = event.expected_version.map(|expected| expected + 1);
            Ok(Appended { dot: Dot { site, stream: stream.id, lane, seq }, id, hlc, version, duplicate: false })
        }
        (None, Some(id)) => {
            let first = first_of_id(name, table, event, &id)?;
            if first.is_none() && duplicate::is_forgotten(&stream, &id)? {
                let message = format!("the event with id {} was forgotten", uuid::Uuid::from_bytes(id));
                return Err(Error::new(state::ID_CONFLICT, message).hint("Do not append it again.").into());
            }
            let first = first.ok_or_else(|| if stamped.is_some() { not_inserted(name, &id) } else { dropped(name) })?;
            // The event may come from a commit that has waited neither for the disk nor for standbys.
            wal::wait_like_commit()?;
            Ok(first)
        }
        (None, None) => Err(dropped(name)),
    }
}

/// Returns whether the row was inserted, and its stamps if it got that far.
fn insert_by_statement(stream: &Stream, given: &Given, expected: Option<i64>) -> Result<(bool, Option<Stamped>)> {
    let args = [
        arg::of(pg_sys::TEXTOID, given[column::TYPE]),
        arg::of(pg_sys::TEXTOID, given[column::KEY]),
        arg::of(pg_sys::JSONBOID, given[column::DATA]),
        arg::of(pg_sys::JSONBOID, given[column::META]),
        arg::of(pg_sys::UUIDOID, given[column::ID]),
    ];
    // Only a given id can exist already; a generated one needs no check.
    let statement = &stream.inserts[usize::from(given[column::ID].is_some())];
    transaction::capture(stream.table, expected, || {
        spi::connect_as_caller(|spi| Ok(spi.run(statement, &args, Mode::Write, 0)?.len()))
    })
}

/// The error for an event that was dropped before it was stamped.
fn dropped(name: &str) -> Failure {
    Error::new(state::WRONG_STATE, format!("a trigger on stream \"{name}\" dropped the event"))
        .hint("Look at the table's triggers and rules with \\d.")
        .into()
}

/// The error if nothing was inserted, although no event with the id is visible.
fn not_inserted(name: &str, id: &[u8; 16]) -> Failure {
    let id = uuid::Uuid::from_bytes(*id);
    // SAFETY: reads a setting of the transaction.
    if unsafe { pg_sys::XactIsoLevel } > pg_sys::XACT_READ_COMMITTED as i32 {
        return Error::new(b"40001", format!("the event with id {id} is not visible to this transaction"))
            .hint("Run the transaction again.")
            .into();
    }
    Error::new(state::UNIQUE, format!("the event with id {id} was not inserted into stream \"{name}\""))
        .detail("It conflicts with another event in a unique index of the table.")
        .hint("Look at the table's indexes with \\d.")
        .into()
}

/// Returns the first event with this id, if there is one. Raises an error if its contents differ.
fn first_of_id(name: &str, table: Oid, event: &New, id: &[u8; 16]) -> Result<Option<Appended>> {
    // A number may take a thousand times its size when printed.
    let limit = settings::max_event_bytes();
    let text = |datum: Option<Datum>| -> Result<String> {
        // SAFETY: a jsonb argument of this call.
        datum.map_or(Ok("{}".to_owned()), |datum| stamp::canonical(unsafe { datum::bytes_of(datum) }, limit))
    };
    let (data, meta) = (text(event.data)?, text(event.meta)?);
    let label = stream::label(table)?;
    as_table_owner(table, || {
        spi::with_latest_snapshot(|| {
            spi::connect(|spi| {
                // The actor that gundb puts into meta is not part of what the caller passed. A forgotten event, which
                // has no salt, cannot be compared.
                let rows = spi.run(
                    &format!(
                        "SELECT site, lane, seq, hlc, type = $2 AND key IS NOT DISTINCT FROM $3 AND data::text = $4
                                AND meta - 'actor' = $5::jsonb - 'actor' OR salt = '00000000-0000-0000-0000-000000000000'
                           FROM ONLY {label} WHERE id = $1 ORDER BY hlc, site, lane, seq"
                    ),
                    &[
                        arg::uuid(id),
                        arg::text(event.kind),
                        arg::text_or_null(event.key),
                        arg::text(&data),
                        arg::text(&meta),
                    ],
                    Mode::Read,
                    0,
                )?;
                let Some(row) = rows.first() else { return Ok(None) };
                if row.bool(5) != Some(true) {
                    return Err(Error::new(
                        state::ID_CONFLICT,
                        format!(
                            "stream \"{name}\" already has a different event with id {}",
                            uuid::Uuid::from_bytes(*id)
                        ),
                    )
                    .detail(
                        "An event that is appended again with the same id must have the same type, key, data and \
                         meta.",
                    )
                    .hint("Use another id for the new event.")
                    .into());
                }
                let (Some(site), Some(lane), Some(seq), Some(hlc)) =
                    (row.uuid(1), row.lane(2), row.int8(3), row.hlc(4))
                else {
                    return Err(crate::error::internal("an event has a NULL coordinate"));
                };
                let site = SiteId(uuid::Uuid::from_bytes(site));
                let dot = Dot { site, stream: StreamId::of_name(name), lane, seq: seq as u64 };
                Ok(Some(Appended { dot, id: *id, hlc, version: None, duplicate: true }))
            })
        })
    })
}

/// Raises an error if the clock covers an event that this site does not hold.
fn check_dependencies(clock: &Clock) -> Result<()> {
    let streams = catalog::streams()?;
    for dot in clock.iter() {
        let held = match streams.iter().find(|stream| stream.stream == dot.stream) {
            None => false,
            // SAFETY: the relation is open for as long as the scan.
            Some(stream) => unsafe {
                let relation = pg_sys::try_relation_open(stream.table, pg_sys::AccessShareLock as i32);
                !relation.is_null() && {
                    let known = crate::state::stream::of_relation(relation)?;
                    let head = Scan::begin(relation, known.primary_key, Visibility::Latest)?.head(&dot.site, dot.lane);
                    pg_sys::relation_close(relation, pg_sys::NoLock as i32);
                    head.is_some_and(|head| head.seq >= dot.seq)
                }
            },
        };
        if !held {
            return Err(Error::new(
                state::MISSING_DEPENDENCY,
                "depends_on covers an event that has not arrived at this site",
            )
            .detail(crate::log::causality::missing(&dot)?)
            .hint("Wait for it with SELECT gundb.wait_for(clock);")
            .into());
        }
    }
    Ok(())
}
