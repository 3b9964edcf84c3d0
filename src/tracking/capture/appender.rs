//! Appends events of a tracked table to its stream, many at a time.
//!
//! Unsafe: relations.

use crate::catalog::{self, PartId, RowEvent};
use crate::error::{Error, Result, state};
use crate::log::direct;
use crate::log::rows::Indexing;
use crate::settings;
use crate::state::appending::appending;
use crate::state::deferred::DeferredWork;
use crate::state::stream::{self, Stream};
use crate::state::{shared, transaction};
use crate::tracking::table::Tracked;
use gundb_core::json::Object;
use gundb_core::limits::KEY_BYTES_MAX;
use gundb_core::tracked::{ACT, AUTHOR, LATE, PAIRED, SEEN};
use gundb_core::{Json, Limits, canonical_text};
use pgrx::PgMemoryContexts;
use pgrx::pg_sys;
use std::rc::Rc;

/// Events on their way into a stream.
pub struct Appender {
    pub stream: Rc<Stream>,
    part: PartId,
    relation: pg_sys::Relation,
    /// True if no statement is needed.
    is_direct: bool,
    indexing: Indexing,
    /// The meta of the events as it was given, and as canonical JSON.
    context: Option<String>,
    meta: String,
    waiting: Vec<RowEvent>,
    bytes: usize,
    memory: PgMemoryContexts,
}

impl Appender {
    /// Maximum events and bytes that are appended together, which bound the memory.
    const EVENTS_MAX: usize = 1_000;
    const BYTES_MAX: usize = 1 << 20;

    /// Opens the stream of a part, as the table's owner.
    pub fn open(tracked: &Tracked) -> Result<Appender> {
        let table = tracked.history()?;
        // SAFETY: the relation stays open until the value drops.
        unsafe {
            let relation = pg_sys::relation_open(table, pg_sys::RowExclusiveLock as i32);
            let stream = stream::of_relation(relation)?;
            let is_direct = direct::is_possible(relation, &stream)?;
            let memory = PgMemoryContexts::new("gundb events of a table");
            let (context, meta) = (None, "{}".to_owned());
            Ok(Appender {
                stream,
                part: tracked.id(),
                relation,
                is_direct,
                indexing: Indexing::AtOnce,
                context,
                meta,
                waiting: Vec::new(),
                bytes: 0,
                memory,
            })
        }
    }

    /// Leaves the events that follow out of the indexes, if the stream is empty and no other transaction can see it.
    /// Returns the indexes that the caller must then build again, before anything reads the stream.
    pub fn index_later(&mut self) -> Vec<pg_sys::Oid> {
        // SAFETY: the relation is open.
        let is_new = unsafe {
            (*self.relation).rd_createSubid != 0
                && pg_sys::RelationGetNumberOfBlocksInFork(self.relation, pg_sys::ForkNumber::MAIN_FORKNUM) == 0
        };
        if !is_new || !self.is_direct || !self.stream.views.is_empty() {
            return Vec::new();
        }
        self.indexing = Indexing::Later;
        self.stream.own_indexes.clone()
    }

    /// Sets the meta of the events that follow: a JSON object, or None.
    pub fn set_context(&mut self, context: Option<&str>) -> Result<()> {
        if self.context.as_deref() != context {
            self.flush()?;
            self.context = context.map(str::to_owned);
            let canonical = context.map(|context| canonical_text(context, Limits::default())).transpose();
            self.meta = canonical.ok().flatten().unwrap_or_else(|| "{}".to_owned());
        }
        Ok(())
    }

    pub fn push(&mut self, event: RowEvent) -> Result<()> {
        let bytes = event.key.len() + event.data.len();
        if event.key.len() > KEY_BYTES_MAX {
            let why = format!("the key of a row in a tracked table can have at most {KEY_BYTES_MAX} bytes");
            return Err(Error::new(state::TOO_LARGE, why).into());
        }
        if bytes + self.meta.len() > settings::max_event_bytes() {
            return Err(too_large().into());
        }
        self.bytes += bytes;
        self.waiting.push(event);
        if self.waiting.len() >= Self::EVENTS_MAX || self.bytes >= Self::BYTES_MAX { self.flush() } else { Ok(()) }
    }

    /// Like [`Appender::push`], with one more member in the event's meta.
    pub fn push_noting(&mut self, mut event: RowEvent, name: &str, value: Json) -> Result<()> {
        self.note(&mut event, name, value);
        self.push(event)
    }

    /// Notes in an event that its transaction has inserted rows or added to sums.
    pub fn mark(&self, event: &mut RowEvent) {
        match (&self.context, &event.meta) {
            (None, None) => event.meta = Some(["{\"", ACT, "\": true}"].concat()),
            _ => self.note(event, ACT, Json::Bool(true)),
        }
    }

    /// Notes in an event the step of the schema that makes it.
    pub fn note_step(&self, event: &mut RowEvent, step: u32) {
        self.note(
            event,
            gundb_core::tracked::STEP,
            Json::parse(&step.to_string(), Limits::default()).unwrap_or(Json::Null),
        );
    }

    /// Adds a member to an event's meta.
    pub fn note(&self, event: &mut RowEvent, name: &str, value: Json) {
        let mut members = match Json::parse(event.meta.as_ref().unwrap_or(&self.meta), Limits::default()) {
            Ok(Json::Object(meta)) => meta.entries().to_vec(),
            _ => Vec::new(),
        };
        members.push((name.to_owned(), value));
        event.meta = Some(Json::Object(Object::of(members)).to_string());
    }

    /// Notes in events where their rows showed less, or more, than their epoch covers.
    fn note_knowledge(&self, events: &mut [RowEvent]) -> Result<()> {
        if let Some(clock) = transaction::with(|t| t.applied.get(&self.stream.table.to_u32()).map(ToString::to_string))
        {
            events.iter_mut().for_each(|event| self.note(event, SEEN, Json::String(clock.clone())));
        }
        if shared::database()?.deferred(DeferredWork::TableRows).may_exist() {
            let stamps = catalog::delayed_row_stamps(self.part, events.iter().map(|event| event.key.as_str()))?;
            // Other events with given ids are gundb's own, which judges by events and not by rows.
            let is_of_move = |event: &RowEvent| {
                event.meta.as_ref().is_some_and(|meta| meta.contains(PAIRED) && !meta.contains(AUTHOR))
            };
            for event in events.iter_mut().filter(|event| event.id.is_none() || is_of_move(event)) {
                if let Some(stamp) = stamps.get(&event.key) {
                    self.note(event, LATE, Json::String(stamp.to_string()));
                }
            }
        }
        Ok(())
    }

    /// Appends the events that are waiting.
    pub fn flush(&mut self) -> Result<()> {
        let mut events = core::mem::take(&mut self.waiting);
        self.bytes = 0;
        if events.is_empty() {
            return Ok(());
        }
        self.note_knowledge(&mut events)?;
        let Appender { stream, relation, meta, memory, .. } = self;
        let append = || match self.is_direct {
            // SAFETY: the relation is open.
            true => unsafe { direct::append(*relation, stream, events, meta, self.indexing) },
            false => appending(stream.table, || catalog::append_row_events(&stream.label, &events, meta)),
        };
        // SAFETY: the result needs no memory of the context.
        unsafe {
            memory.switch_to(|_| append())?;
            memory.reset();
        }
        Ok(())
    }
}

impl Drop for Appender {
    fn drop(&mut self) {
        // While an error unwinds, the transaction's abort closes the relation.
        if !std::thread::panicking() {
            // SAFETY: opened in `open`, and closed once. The lock stays.
            unsafe { pg_sys::relation_close(self.relation, pg_sys::NoLock as i32) };
        }
    }
}

/// The error for a row that is too large for an event.
pub fn too_large() -> Error {
    let limit = settings::max_event_bytes() / 1024;
    Error::new(state::EVENT_TOO_LARGE, format!("the row is larger than gundb.max_event_size ({limit} kB)"))
        .hint("Raise gundb.max_event_size, or exclude the large column by gundb.track_table_with().")
}
