//! The stamp: the BEFORE INSERT row trigger of every stream table, which turns a row into an event.
//!
//! It gives the row its position (site, lane, seq), its time (hlc, transaction, epoch), its id and salt, and the chain
//! that binds it to everything before it in its lane. This path uses neither plans nor SPI, except at the first append
//! of a run and when something about the stream has to be read again.
//!
//! Must hold: a row that is stamped is inserted, or the whole statement fails, or the head is read again before the
//! next stamp. The trigger fires last, so no other trigger can drop the row; reading the head again covers ON CONFLICT
//! DO NOTHING, which drops rows after their triggers ran.
//!
//! Unsafe: trigger data and tuples.

use crate::error::{Error, Failure, Result, internal, state};
use crate::log::version::{self, Expectation};
use crate::log::{duplicate, lane, restore, run};
use crate::pg::boundary::{self, try_pg};
use crate::pg::datum::{bytes_of, text_of, to_stored, uuid_bytes};
use crate::pg::executor::{self, OnConflict};
use crate::pg::jsonb::{self, JsonbError};
use crate::pg::scan::{Stored, column};
use crate::pg::{random, wal};
use crate::state::appending::is_appending;
use crate::state::change_log::{self, Change};
use crate::state::shared::DatabaseSlot;
use crate::state::stream::{self, Stream};
use crate::state::transaction::{self, HeldLane, Stamped};
use crate::state::writers::Target;
use crate::state::{drop_permission, last_writers, replica_mode};
use crate::{catalog, settings};
use gundb_core::chain::{Header, content_hash};
use gundb_core::fold::EventPosition;
use gundb_core::forget::FORGOTTEN;
use gundb_core::json::Printer;
use gundb_core::schema::{CheckError, STEPS_MAX, Stop};
use gundb_core::{Chain, Hlc, Lane, Run, SiteId};
use gundb_site::append::{self, Invalid};
use pgrx::pg_sys::{self, Datum};
use serde::Deserialize;
use std::cell::Cell;
use std::ffi::CStr;
use uuid::Uuid;

/// Returns the trigger data of a call, or an error if the function was not called as a trigger.
unsafe fn trigger_data(fcinfo: pg_sys::FunctionCallInfo) -> Result<*mut pg_sys::TriggerData> {
    unsafe {
        let context = (*fcinfo).context;
        if context.is_null() || (*context).type_ != pg_sys::NodeTag::T_TriggerData {
            return Err(Error::new(state::WRONG_OBJECT, "this function can only be called as a trigger").into());
        }
        Ok(context.cast())
    }
}

crate::sql_function! {
    /// `gundb.stamp()`: the trigger.
    fn gundb_stamp(call) {
        // SAFETY: `call` holds PostgreSQL's own fcinfo.
        unsafe {
            let trigger = &*trigger_data(call.fcinfo())?;
            const STAMPS: u32 = pg_sys::TRIGGER_EVENT_INSERT | pg_sys::TRIGGER_EVENT_ROW | pg_sys::TRIGGER_EVENT_BEFORE;
            const KIND: u32 =
                pg_sys::TRIGGER_EVENT_OPMASK | pg_sys::TRIGGER_EVENT_ROW | pg_sys::TRIGGER_EVENT_TIMINGMASK;
            if trigger.tg_event & KIND != STAMPS {
                return Err(Error::new(state::WRONG_OBJECT, "gundb.stamp() can only be used as a BEFORE INSERT FOR EACH \
                                                            ROW trigger")
                    .hint("gundb.create_stream() makes this trigger; do not create it yourself.")
                    .into());
            }
            stamp(trigger)
        }
    }
}

crate::sql_function! {
    /// `gundb.guard()`: refuses what would change an event.
    fn gundb_guard(call) {
        // SAFETY: as above.
        unsafe {
            let trigger = &*trigger_data(call.fcinfo())?;
            // An order to forget is being carried out.
            if !trigger.tg_newtuple.is_null() && replica_mode::is_replicated_write((*trigger.tg_relation).rd_id) {
                return Ok(Datum::from(trigger.tg_newtuple));
            }
            if drop_permission::is_allowed() {
                last_writers::note((*trigger.tg_relation).rd_id)?;
                change_log::note(&[Change::Anything])?;
                // A statement trigger returns nothing; a row trigger returns the row to be deleted.
                let is_of_row = trigger.tg_event & pg_sys::TRIGGER_EVENT_ROW != 0;
                return Ok(if is_of_row { Datum::from(trigger.tg_trigtuple) } else { Datum::null() });
            }
            let table = CStr::from_ptr((*(*trigger.tg_relation).rd_rel).relname.data.as_ptr()).to_string_lossy();
            let action = match trigger.tg_event & pg_sys::TRIGGER_EVENT_OPMASK {
                pg_sys::TRIGGER_EVENT_UPDATE => "UPDATE",
                pg_sys::TRIGGER_EVENT_DELETE => "DELETE from",
                pg_sys::TRIGGER_EVENT_TRUNCATE => "TRUNCATE",
                _ => return refuse_parent(),
            };
            Err(Error::new(state::IMMUTABLE, format!("cannot {action} \"{table}\": events are immutable"))
                .hint(if action == "TRUNCATE" {
                    "To drop a stream: SELECT gundb.drop_stream('name'). To empty all streams of a site that never had \
                     peers: SELECT gundb.reset()."
                } else {
                    "Append an event that says what changed."
                })
                .into())
        }
    }
}

fn refuse_parent() -> Result<Datum> {
    Err(Error::new(state::WRONG_OBJECT, "cannot insert into \"gundb.event\": it is the parent of all streams")
        .hint("Insert into a stream's own table, or use gundb.append('stream', 'Type', '{...}').")
        .into())
}

// Unguarded bindings: pgrx's guards set a jump point each, and this path is taken once per event.
unsafe extern "C-unwind" {
    fn heap_deform_tuple(tuple: pg_sys::HeapTuple, descriptor: pg_sys::TupleDesc, values: *mut Datum, nulls: *mut bool);
    fn heap_form_tuple(descriptor: pg_sys::TupleDesc, values: *const Datum, nulls: *const bool) -> pg_sys::HeapTuple;
}

/// Maximum columns of a row that is taken apart without an allocation. A stream has 13 of gundb's own.
const COLUMNS_AT_HAND: usize = 24;

thread_local! {
    /// Buffers for the texts of data and meta, reused from event to event.
    static TEXTS: Cell<(String, String)> = const { Cell::new((String::new(), String::new())) };
}

/// Maximum capacity of a buffer that is kept.
const TEXT_KEPT_BYTES: usize = 64 << 10;

unsafe fn stamp(trigger: &pg_sys::TriggerData) -> Result<Datum> {
    let (mut values, mut nulls) = ([Datum::null(); COLUMNS_AT_HAND], [true; COLUMNS_AT_HAND]);
    unsafe {
        let natts = (*(*trigger.tg_relation).rd_att).natts as usize;
        if natts <= COLUMNS_AT_HAND {
            return stamp_tuple(trigger, &mut values[..natts], &mut nulls[..natts]);
        }
        stamp_tuple(trigger, &mut vec![Datum::null(); natts], &mut vec![true; natts])
    }
}

/// Does the work of [`stamp`], with arrays that have room for the row's columns.
unsafe fn stamp_tuple(trigger: &pg_sys::TriggerData, values: &mut [Datum], nulls: &mut [bool]) -> Result<Datum> {
    unsafe {
        let relation = trigger.tg_relation;
        // Raises an error only for a damaged row.
        heap_deform_tuple(trigger.tg_trigtuple, (*relation).rd_att, values.as_mut_ptr(), nulls.as_mut_ptr());
        let stream = stream::of_relation(relation)?;

        if restore::is_open() && !nulls[column::CHAIN] {
            restore::check(nulls)?;
            last_writers::note(stream.table)?;
            change_log::note(&[Change::Anything])?;
            return Ok(Datum::from(trigger.tg_trigtuple));
        }
        if replica_mode::is_replicated_write(stream.table) {
            return Ok(Datum::from(trigger.tg_trigtuple));
        }
        let inserter = Inserter::Statement(executor::on_conflict(stream.table));
        Ok(stamp_row(relation, &stream, values, nulls, inserter)?.map_or(Datum::null(), |(tuple, _)| tuple.into()))
    }
}

/// The code that inserts a row once it is stamped.
#[derive(Clone, Copy)]
pub enum Inserter {
    /// A statement, which fires the trigger.
    Statement(OnConflict),
    /// [`crate::log::plain_insert`]. It lets go of the lane's head itself if the row is not inserted.
    Append { expected_version: Option<i64> },
}

/// Checks a row, and returns it with its coordinates. Returns None if its id exists and the inserter skips such rows.
///
/// # Safety
/// `relation` is the stream's open table, and the arrays have its columns.
pub unsafe fn stamp_row(
    relation: pg_sys::Relation,
    stream: &Stream,
    values: &mut [Datum],
    nulls: &mut [bool],
    inserter: Inserter,
) -> Result<Option<(pg_sys::HeapTuple, Stamped)>> {
    unsafe {
        if let Some(problem) = &stream.append_problem {
            return Err(problem.clone().into());
        }
        refuse_coordinates(nulls)?;
        let kind = required(values, nulls, column::TYPE, stream)?;
        let kind = text_of(kind);
        if let Err(why) = append::check_type(kind) {
            return Err(refusal(state::INVALID_PARAMETER, why));
        }
        let data = bytes_of(required(values, nulls, column::DATA, stream)?);
        let key = (!nulls[column::KEY]).then(|| text_of(values[column::KEY]));
        if let Err(why) = append::check_key(key) {
            return Err(refusal(state::TOO_LARGE, why));
        }

        let writer = Writer::open()?;
        let site = writer.site;

        let given_id = (!nulls[column::ID]).then(|| uuid_bytes(values[column::ID]));
        let on_conflict = match inserter {
            Inserter::Statement(on_conflict) => on_conflict,
            Inserter::Append { .. } if given_id.is_some() => OnConflict::Skips,
            Inserter::Append { .. } => OnConflict::Fails,
        };
        if let Some(id) = given_id
            && (duplicate::exists(relation, stream, &id) || duplicate::is_forgotten(stream, &id)?)
        {
            if on_conflict == OnConflict::Skips {
                transaction::with(|t| t.confirms_held = true);
                return Ok(None);
            }
            // Programs take this error for the word that the event is stored.
            wal::wait_like_commit()?;
            return Err(duplicate::already_there(stream, &id));
        }

        // Both texts count against one limit.
        let limit = settings::max_event_bytes().saturating_sub(key.map_or(0, str::len));
        let (data_memory, meta_memory) = TEXTS.take();
        let data_text = print(data, limit, data_memory)?;
        let meta = if nulls[column::META] { None } else { Some(bytes_of(values[column::META])) };
        let meta = actor(meta, &mut values[column::META])?;
        let mut meta_text = meta_memory;
        match meta {
            Some(bytes) if !jsonb::is_object(bytes) => {
                return Err(Error::new(state::INVALID_PARAMETER, "meta must be a JSON object").into());
            }
            Some(bytes) if !jsonb::is_empty_object(bytes) => {
                meta_text = print(bytes, limit.saturating_sub(data_text.len()), meta_text)?;
            }
            _ => {
                meta_text.clear();
                meta_text.push_str("{}");
            }
        }
        if meta.is_none() {
            values[column::META] = empty_object();
        }
        check_type(stream, kind, &data_text)?;

        // From here on only an expected version refuses the row.
        let may_vanish = on_conflict != OnConflict::Fails && matches!(inserter, Inserter::Statement(_));
        let has_appended = transaction::with(|t| {
            if may_vanish {
                t.let_go(stream.table);
            }
            t.has_written()
        });
        let target = key.map(|key| Target::key(stream.table, key)).transpose()?;
        let content = Content { kind, key, data: &data_text, meta: &meta_text };
        let Coordinates { lane, seq, hlc, xact, epoch, id, salt, chain } =
            coordinates(relation, stream, &writer, &content, given_id, target)?;
        let stamped = Stamped { lane, seq, hlc, id };
        let expected_version = transaction::with(|t| {
            if may_vanish {
                t.let_go(stream.table);
            } else if !stream.views.is_empty() {
                let mark = EventPosition { hlc, site, lane, seq, epoch };
                let meta = meta.unwrap_or(EMPTY_CONTENT);
                let id = Uuid::from_bytes(id);
                t.keep(stream.table, &Stored { mark, xact, chain, salt, id, kind, key, data, meta });
            }
            match inserter {
                Inserter::Statement(_) => t.was_stamped(stream.table, stamped),
                Inserter::Append { expected_version } => expected_version,
            }
        });
        if let Some(version) = expected_version {
            let (key, run) = (version::key(key, version)?, writer.run);
            let expectation = Expectation { key, version, site, run, hlc, has_appended };
            if let Some(conflict) = expectation.check(relation, stream)? {
                // A retry expects the version of its first attempt, which may have committed during the check.
                if on_conflict != OnConflict::Fails && duplicate::exists(relation, stream, &id) {
                    return Ok(None);
                }
                if matches!(inserter, Inserter::Statement(_)) {
                    transaction::with(|t| t.was_refused(conflict.clone()));
                }
                return Err(conflict.into());
            }
        }
        if data_text.capacity().max(meta_text.capacity()) <= TEXT_KEPT_BYTES {
            TEXTS.set((data_text, meta_text));
        }

        // The tuple copies what these point to.
        values[column::SITE] = Datum::from(site.0.as_bytes().as_ptr());
        values[column::LANE] = Datum::from(to_stored(lane.to_bits()));
        values[column::SEQ] = Datum::from(seq as i64);
        values[column::HLC] = Datum::from(to_stored(hlc.to_bits()));
        values[column::XACT] = Datum::from(to_stored(xact.to_bits()));
        values[column::EPOCH] = Datum::from(epoch as i64);
        values[column::ID] = Datum::from(id.as_ptr());
        values[column::CHAIN] = Datum::from(chain.0.as_ptr());
        values[column::SALT] = Datum::from(salt.as_ptr());
        nulls[..=column::TYPE].fill(false);
        nulls[column::META] = false;
        let (descriptor, values, nulls) = ((*relation).rd_att, values.as_ptr(), nulls.as_ptr());
        Ok(Some((try_pg(|| heap_form_tuple(descriptor, values, nulls))?, stamped)))
    }
}

/// The writer of an event: this site in its present run, and the time.
pub struct Writer {
    pub database: &'static DatabaseSlot,
    pub site: SiteId,
    pub run: Run,
    pub now_ms: u64,
}

impl Writer {
    /// Opens the run if it is not open.
    pub fn open() -> Result<Writer> {
        let (database, running) = run::open()?;
        let run = Run::new(running.run).ok_or_else(|| internal("a run was opened without a number"))?;
        Ok(Writer { database, site: SiteId(Uuid::from_bytes(running.site)), run, now_ms: run::now_ms() })
    }
}

/// The content of an event: its type, its key, and the canonical texts of data and meta.
pub struct Content<'a> {
    pub kind: &'a str,
    pub key: Option<&'a str>,
    pub data: &'a str,
    pub meta: &'a str,
}

/// The coordinates of an event.
pub struct Coordinates {
    pub lane: Lane,
    pub seq: u64,
    pub hlc: Hlc,
    pub xact: Hlc,
    pub epoch: u64,
    pub id: [u8; 16],
    pub salt: [u8; 16],
    pub chain: Chain,
}

/// Returns the coordinates of the next event in the transaction's lane, which must be stored next. Appends that
/// expect a version of `target` wait for this one from now on.
///
/// # Safety
/// `relation` is the stream's open table.
#[inline]
pub unsafe fn coordinates(
    relation: pg_sys::Relation,
    stream: &Stream,
    writer: &Writer,
    content: &Content,
    given_id: Option<[u8; 16]>,
    target: Option<Target>,
) -> Result<Coordinates> {
    let held = unsafe { lane::hold(relation, stream, writer.database, &writer.site, writer.run)? };
    let stamp = run::stamp(writer.database, writer.now_ms, target)?;
    let xact = transaction::with(|t| *t.xact.get_or_insert(stamp.hlc));
    let id = match given_id {
        Some(id) => id,
        None => random::uuid_v7(stamp.hlc)?,
    };
    let salt = random::bytes::<16>()?;
    let hash = content_hash(&salt, content.key, content.data, content.meta);
    let header = Header { xact, hlc: stamp.hlc, id: Uuid::from_bytes(id), kind: content.kind, epoch: stamp.epoch };
    let (lane, seq, chain) = (held.lane, held.seq + 1, held.chain.next(&header, &hash));
    transaction::with(|t| {
        t.wrote(stream.table, lane, held.seq);
        t.gave_ids |= given_id.is_some();
        t.hold(stream.table, HeldLane { seq, hlc: stamp.hlc, chain, ..held });
    });
    Ok(Coordinates { lane, seq, hlc: stamp.hlc, xact, epoch: stamp.epoch, id, salt, chain })
}

/// The jsonb `{}`: a varlena of eight bytes whose container has no pairs.
#[repr(C, align(8))]
struct EmptyObject([u32; 2]);

/// The same object without the varlena header.
const EMPTY_CONTENT: &[u8] = &0x2000_0000u32.to_ne_bytes();

/// Returns the jsonb `{}`.
pub fn empty_object() -> Datum {
    Datum::from(&raw const EMPTY_OBJECT)
}

static EMPTY_OBJECT: EmptyObject = EmptyObject([if cfg!(target_endian = "little") { 8 << 2 } else { 8 }, 0x2000_0000]);

#[cold]
fn refusal(sqlstate: &[u8; 5], why: Invalid) -> Failure {
    Error::new(sqlstate, why.to_string()).hint(why.hint()).into()
}

fn refuse_coordinates(nulls: &[bool]) -> Result<()> {
    const GIVEN_BY_GUNDB: [usize; 8] = [
        column::SITE,
        column::LANE,
        column::SEQ,
        column::HLC,
        column::XACT,
        column::EPOCH,
        column::CHAIN,
        column::SALT,
    ];
    match GIVEN_BY_GUNDB.iter().find(|&&column| !nulls[column]) {
        None => Ok(()),
        Some(&column) => Err(Error::new(
            state::COORDINATE_SUPPLIED,
            format!("cannot insert a value into column \"{}\" of a stream", column::NAMES[column]),
        )
        .hint(
            "gundb assigns it: omit the column, or insert NULL. To load a dump with its coordinates, see \
             gundb.begin_restore().",
        )
        .into()),
    }
}

fn required(values: &[Datum], nulls: &[bool], column: usize, stream: &Stream) -> Result<Datum> {
    if nulls[column] {
        let name = column::NAMES[column];
        return Err(Error::new(
            state::NOT_NULL,
            format!("null value in column \"{name}\" of stream \"{}\" violates not-null constraint", stream.name),
        )
        .hint(if column == column::DATA { "Write '{}' for an event without data." } else { "Give the event a type." })
        .into());
    }
    Ok(values[column])
}

/// Returns the text that jsonb prints, or an error if it exceeds the limit.
pub fn canonical(bytes: &[u8], limit: usize) -> Result<String> {
    print(bytes, limit, String::with_capacity(bytes.len()))
}

/// Like [`canonical`], but reuses the memory of a text that is no longer needed.
fn print(bytes: &[u8], limit: usize, memory: String) -> Result<String> {
    let mut printer = Printer::reusing(memory, limit);
    match jsonb::print(bytes, &mut printer) {
        Ok(()) => Ok(printer.finish()),
        Err(JsonbError::TooLarge) => Err(Error::new(
            state::EVENT_TOO_LARGE,
            format!("the event is larger than gundb.max_event_size ({} kB)", settings::max_event_bytes() / 1024),
        )
        .detail("The size is that of key, data and meta as text. Numbers with large exponents are long as text.")
        .hint("Store large content elsewhere and append a reference to it, or raise gundb.max_event_size.")
        .into()),
        Err(JsonbError::TooDeep) => Err(Error::new(
            state::TOO_LARGE,
            format!("the event's JSON is nested deeper than {} levels", jsonb::DEPTH_MAX),
        )
        .hint("Flatten the document.")
        .into()),
        Err(JsonbError::Malformed) => Err(Error::new(state::CORRUPTED, "the event's jsonb value is damaged").into()),
    }
}

/// Puts the session user into `meta.actor`, whatever was there, if `gundb.stamp_actor` is on.
unsafe fn actor<'a>(meta: Option<&'a [u8]>, datum: &mut Datum) -> Result<Option<&'a [u8]>> {
    if !settings::stamp_actor() {
        return Ok(meta);
    }
    let base = if meta.is_some() { Some(*datum) } else { None };
    *datum = catalog::with_actor(base)?;
    // SAFETY: the datum was made in the current memory context, which outlives the trigger.
    Ok(Some(unsafe { bytes_of(*datum) }))
}

fn check_type(stream: &Stream, kind: &str, data: &str) -> Result<()> {
    if kind == FORGOTTEN {
        let error = || Error::new(state::WRONG_OBJECT, format!("cannot append an event of type \"{kind}\""));
        return if is_appending(stream.table) { Ok(()) } else { Err(error().hint("Use gundb.forget().").into()) };
    }
    let Some(definition) = stream.types.get(kind) else {
        if append::accepts_undefined(stream.closed, kind) {
            return Ok(());
        }
        let known = stream.types.keys().map(String::as_str);
        let mut error = Error::new(
            state::UNDEFINED_TYPE,
            format!("event type \"{kind}\" is not defined in stream \"{}\"", stream.name),
        )
        .detail("The stream is closed, so it accepts only event types that are defined.");
        error = match gundb_core::suggest::similar(kind, known) {
            Some(name) => error.hint(format!("Did you mean \"{name}\"?")),
            None => error.hint("Define it with SELECT gundb.define_event('stream', 'Type', '{...}')."),
        };
        return Err(error.into());
    };
    let Some(schema) = definition else { return Ok(()) };
    let mut reader = serde_json::Deserializer::from_str(data);
    // The printer has already limited the depth to DEPTH_MAX.
    reader.disable_recursion_limit();
    let value = serde_json::Value::deserialize(&mut reader).map_err(|error| {
        Error::new(state::SCHEMA_VIOLATION, format!("event data of type \"{kind}\" cannot be checked: {error}"))
    })?;
    loop {
        return match schema.validate(&value) {
            Ok(()) => Ok(()),
            Err(CheckError::GivenUp(Stop::Interrupted)) => {
                boundary::check_interrupts()?;
                continue;
            }
            Err(CheckError::GivenUp(Stop::TooDeep)) => Err(Error::new(
                state::TOO_DEEP,
                format!("event data of type \"{kind}\" cannot be checked: stack depth limit exceeded"),
            )
            .detail("The data is nested deeply, and so are the references of the schema.")
            .hint("Flatten the document, or simplify the schema with gundb.define_event().")
            .into()),
            Err(CheckError::GivenUp(Stop::TooManySteps)) => Err(Error::new(
                state::SCHEMA_VIOLATION,
                format!("event data of type \"{kind}\" cannot be checked: it takes too many steps"),
            )
            .detail(format!("More than {STEPS_MAX} references of the schema were followed."))
            .hint("Define a simpler schema with gundb.define_event(): one in which references do not multiply.")
            .into()),
            Err(CheckError::Violation { path, message }) => {
                let place = if path.is_empty() { "the top level".to_owned() } else { path };
                Err(Error::new(
                    state::SCHEMA_VIOLATION,
                    format!("event data does not fit the schema of type \"{kind}\" in stream \"{}\"", stream.name),
                )
                .because(format!("At {place}: {message}"))
                .hint("Correct the data, or define a new version of the type with gundb.define_event().")
                .into())
            }
        };
    }
}
