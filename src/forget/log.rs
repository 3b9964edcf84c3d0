//! This database as the [`Log`] of core.
//!
//! Unsafe: scans of streams.

use crate::catalog::lock_wait::Deadline;
use crate::catalog::{self, Backlog, CutFor, DueEvent, StreamTable};
use crate::error::{Error, Failure, Result, internal, state};
use crate::log::projections::{self, Shortening};
use crate::log::{heads, run};
use crate::pg::attempt::{AttemptError, LockTimeout, attempt};
use crate::pg::scan::{self, EventScan, Visibility};
use crate::pg::{advisory, spi};
use crate::replication::keyring::{self, distrust};
use crate::replication::lanes;
use crate::state::appending::appending;
use crate::state::deferred::DeferredWork;
use crate::state::replica_mode::in_replica_mode;
use crate::state::stream::{self, Stream};
use crate::state::{shared, transaction};
use crate::tracking;
use crate::view::online_build::with_stream;
use gundb_core::forget::{self, FORGOTTEN, ForgetError, LogMut, Record, is_order};
use gundb_core::hole::Hole;
use gundb_core::kept_state::KeptState;
use gundb_core::log::{Log, NewEvent};
use gundb_core::retention::RetainedLog;
use gundb_core::stream_name::system_stream;
use gundb_core::tracked::Cut;
use gundb_core::{Clock, Dot, Epoch, Event, Hlc, Json, Limits, SiteId, StreamId};
use pgrx::pg_sys;
use std::cell::OnceCell;
use std::collections::{BTreeMap, BTreeSet};
use std::ops::ControlFlow;
use uuid::Uuid;

/// Ids that are hidden in one subtransaction.
pub const IDS_AT_ONCE: usize = 10_000;
/// Maximum failed attempts to tell the events that a table refuses from the others.
const FAILURES_MAX: usize = 256;

pub struct DatabaseLog {
    site: SiteId,
    tables: BTreeMap<StreamId, StreamTable>,
    /// Time to wait for locks while changing; None for a reader, which uses the active snapshot.
    patience: Option<LockTimeout>,
    /// The first reason for which an event was left as it is.
    pub refusal: Option<AttemptError>,
    links: OnceCell<(Vec<catalog::LinkFilters>, Vec<catalog::PeerProgress>)>,
}

impl From<ForgetError> for Failure {
    fn from(error: ForgetError) -> Failure {
        let sqlstate = match error {
            ForgetError::Definitions => state::WRONG_OBJECT,
            ForgetError::TooMany | ForgetError::LongKey => state::TOO_LARGE,
            ForgetError::NoEvent(_) | ForgetError::NoRequest(_) => state::UNDEFINED_OBJECT,
            ForgetError::Gone(_) | ForgetError::InForce(_) => state::WRONG_STATE,
            _ => state::INVALID_PARAMETER,
        };
        error.hint().into_iter().fold(Error::new(sqlstate, error.to_string()), Error::hint).into()
    }
}

impl DatabaseLog {
    /// Opens all streams for reading through the active snapshot.
    pub fn for_reading() -> Result<DatabaseLog> {
        heads::with_all(|streams| DatabaseLog::of(streams.iter().cloned()))
    }

    /// Opens only the stream of definitions for reading, which costs the same among many streams.
    pub fn of_definitions() -> Result<DatabaseLog> {
        DatabaseLog::of(catalog::definitions_stream()?)
    }

    fn of(streams: impl IntoIterator<Item = StreamTable>) -> Result<DatabaseLog> {
        let site = catalog::site_if_any()?.unwrap_or(SiteId(Uuid::nil()));
        let tables = streams.into_iter().map(|table| (table.stream, table)).collect();
        Ok(DatabaseLog { site, tables, patience: None, refusal: None, links: OnceCell::new() })
    }

    /// Locks one stream for changing. Reads then show everything that has committed.
    pub fn for_changing(stream: StreamTable, patience: LockTimeout) -> Result<DatabaseLog> {
        advisory::lock_contents(stream.table, pg_sys::ExclusiveLock)?;
        let tables = BTreeMap::from([(stream.stream, stream)]);
        Ok(DatabaseLog { site: run::site()?, tables, patience: Some(patience), refusal: None, links: OnceCell::new() })
    }

    pub fn table(&self, stream: StreamId) -> Option<&StreamTable> {
        self.tables.get(&stream)
    }

    pub fn reading<T>(&self, f: impl FnOnce() -> Result<T>) -> Result<T> {
        if self.patience.is_some() { spi::with_latest_snapshot(f) } else { f() }
    }

    /// Lists events as pending.
    pub fn put_off(stream: StreamId, events: &[Event], why: &AttemptError) -> Result<()> {
        let due = |event: &Event| DueEvent { dot: event.dot, id: event.id, is_order: false, is_trusted: None };
        catalog::insert_due(
            stream,
            &events.iter().filter(|event| !is_order(event)).map(due).collect::<Vec<_>>(),
            Some(why),
        )
    }

    fn locked(&self, stream: StreamId) -> Result<(&StreamTable, LockTimeout)> {
        self.table(stream).zip(self.patience).ok_or_else(|| internal("the stream is not locked for changing"))
    }

    /// Returns the first events that a scan finds.
    fn scan<'a>(
        &self,
        stream: StreamId,
        count_max: usize,
        key: Option<&str>,
        which: impl FnOnce(&Stream) -> EventScan<'a>,
    ) -> Result<Vec<Event>> {
        let (Some(table), mut events) = (self.table(stream), Vec::new()) else { return Ok(Vec::new()) };
        let found = |stored: &scan::Stored| {
            if key.is_none() || stored.key == key {
                events.push(lanes::event(stream, stored)?);
            }
            Ok(if events.len() < count_max { ControlFlow::Continue(()) } else { ControlFlow::Break(()) })
        };
        with_stream(table.table, |relation, stream| {
            // SAFETY: the relation is open, and the indexes are its own.
            self.reading(|| unsafe { scan::walk(relation, which(stream), Visibility::Snapshot, found) })
        })?;
        Ok(events)
    }
}

#[deny(clippy::missing_trait_methods)]
impl Log for DatabaseLog {
    type Error = Failure;

    fn site(&self) -> SiteId {
        self.site
    }

    fn clock(&self) -> Result<Clock> {
        spi::as_owner(|| self.reading(|| heads::clock_by(Deadline::of_statement(), Visibility::Snapshot)))
    }

    fn epoch_clock(&self, epoch: &Epoch) -> Result<Option<Clock>> {
        self.reading(|| catalog::epoch_clock(&epoch.site, epoch.run, epoch.number))
    }

    fn event(&self, dot: &Dot) -> Result<Option<Event>> {
        Ok(self.event_from(dot)?.filter(|event| event.dot == *dot))
    }

    fn events_of_ids(&self, stream: StreamId, ids: &BTreeSet<Uuid>) -> Result<Vec<Event>> {
        self.scan(stream, usize::MAX, None, |stream| EventScan::Ids { index: stream.by_id, ids })
    }

    fn events_of_key(&self, stream: StreamId, key: &str, count_max: usize) -> Result<Vec<Event>> {
        if stream == system_stream() && self.patience.is_some() && self.table(stream).is_none() {
            return self.reading(|| DatabaseLog::of_definitions()?.events_of_key(stream, key, count_max));
        }
        // Only among acknowledgements does it matter which events are left out.
        if let Some(table) = self.table(stream).filter(|_| stream == system_stream() && count_max < usize::MAX) {
            let dots = self.reading(|| catalog::last_of_key(table, key, count_max))?;
            return dots.iter().filter_map(|dot| self.event(dot).transpose()).collect();
        }
        let of_key = |stream: &Stream| stream.by_key.map_or(EventScan::All, |index| EventScan::Key { index, key });
        self.scan(stream, count_max, Some(key), of_key)
    }

    fn records(&self) -> Result<Vec<Record>> {
        let mut records = self.reading(|| catalog::order_records(None))?;
        records.retain(|record| self.tables.contains_key(&record.dot.stream));
        distrust(records)
    }

    fn records_of(&self, stream: StreamId, orders: &BTreeSet<Uuid>) -> Result<Vec<Record>> {
        distrust(self.reading(|| catalog::order_records(Some((stream, orders))))?)
    }

    fn names(&self, stream: StreamId, ids: &BTreeSet<Uuid>) -> Result<Vec<(Uuid, Uuid)>> {
        self.reading(|| catalog::forgotten_names(stream, ids))
    }

    fn kept_states(&self) -> Result<Vec<KeptState>> {
        self.reading(|| gundb_site::kept::states(catalog::kept_in_snapshot))
    }

    fn anchors(&self, stream: StreamId) -> Result<Vec<Dot>> {
        Ok(self.holes(Some(stream))?.iter().map(|hole| hole.anchor).collect())
    }

    fn originals(&self, dots: &[Dot]) -> Result<Vec<Event>> {
        self.reading(|| catalog::originals(dots))
    }
}

#[deny(clippy::missing_trait_methods)]
impl RetainedLog for DatabaseLog {
    fn event_from(&self, &Dot { site, stream, lane, seq }: &Dot) -> Result<Option<Event>> {
        let at = |stream: &Stream| EventScan::Lane { index: stream.primary_key, site, lane, after: seq - 1 };
        Ok(self.scan(stream, 1, None, at)?.pop())
    }

    fn holes(&self, stream: Option<StreamId>) -> Result<Vec<Hole>> {
        self.reading(|| catalog::holes(stream))
    }

    fn since(&self, stream: &str) -> Result<Option<Hlc>> {
        self.reading(|| catalog::window(stream))
    }

    fn cut(&self, stream: &str) -> Result<Option<Cut>> {
        self.reading(|| catalog::cut(StreamId::of_name(stream), CutFor::Window))
    }

    fn gate_note(&self, name: &str) -> Result<Option<String>> {
        catalog::trust_note(name)
    }

    fn is_definer(&self, site: &SiteId) -> Result<bool> {
        self.reading(|| catalog::is_definer(site))
    }

    fn standing(&self, events: Vec<Event>) -> Result<Vec<Event>> {
        if events.is_empty() {
            Ok(events)
        } else {
            keyring::read(|keys| gundb_trust::revocation::standing(keys, events))
        }
    }

    fn consumers(&self, stream: &str) -> Result<Vec<(String, Clock)>> {
        let (id, mut consumers) = (StreamId::of_name(stream), Vec::new());
        let awaiting = if self.table(id).is_none() { catalog::consumers_awaiting(stream)? } else { Vec::new() };
        for Backlog { name, streams, done, .. } in catalog::backlogs()? {
            if streams.iter().any(|read| read == stream) || awaiting.contains(&name) {
                let parked = self.events_of_ids(id, &catalog::parked_ids(&name, stream)?)?;
                let parked = BTreeSet::from_iter(parked.iter().map(|event| event.dot));
                // A parked event can be an anchor, which stays.
                let until_parked =
                    |last: Dot| parked.range(Dot { seq: 0, ..last }..last).next().copied().unwrap_or(last);
                consumers.push((name, done.iter().map(until_parked).collect()));
            }
        }
        Ok(consumers)
    }

    fn unanswered_peers(&self, stream: &str) -> Result<Vec<String>> {
        keyring::read(|keys| gundb_site::retention::unanswered_peers(keys, catalog::configured_links()?, stream))
    }

    fn receivers(&self, stream: &str) -> Result<BTreeSet<SiteId>> {
        keyring::read(|keys| {
            gundb_site::retention::receivers(keys, catalog::configured_links()?, stream, catalog::pulls_of)
        })
    }

    fn sends(&self, stream: &str) -> Result<BTreeMap<SiteId, bool>> {
        let (links, peers) = match self.links.get() {
            Some(known) => known,
            None => {
                crate::monitoring::ensure_readable(catalog::PEERS.tables)?;
                let read = (tracking::table::linked_streams::all()?, spi::as_owner(catalog::held_by_peers)?);
                self.links.get_or_init(|| read)
            }
        };
        // A peer may have got the stream before its grant was narrowed, and not have acknowledged that.
        let id = StreamId::of_name(stream);
        let holders = peers.iter().filter(|peer| peer.holds.origins().any(|(_, other)| other == id));
        let holders = BTreeSet::from_iter(holders.filter_map(|peer| peer.site));
        let mut sites = BTreeMap::new();
        for (site, link) in links.iter().filter_map(|link| Some((link.site?, link))) {
            *sites.entry(site).or_default() |= holders.contains(&site) || link.sends(stream);
        }
        Ok(sites)
    }

    fn held_streams(&self) -> Result<Vec<String>> {
        Ok(catalog::current_streams()?.iter().map(|table| table.name.clone()).collect())
    }

    fn declared_streams(&self) -> Result<Vec<String>> {
        let mut names = catalog::known_streams()?;
        // A declaration may still wait with its transaction.
        names.extend(catalog::staged_declarations()?);
        Ok(names.into_iter().collect())
    }

    fn orders(&self, stream: StreamId) -> Result<BTreeSet<Dot>> {
        let recorded = catalog::order_records(None)?.into_iter().map(|record| record.dot);
        Ok(recorded.filter(|dot| dot.stream == stream).chain(catalog::due_orders(stream)?).collect())
    }
}

#[deny(clippy::missing_trait_methods)]
impl LogMut for DatabaseLog {
    fn append(&mut self, stream: StreamId, mut events: Vec<NewEvent>) -> Result<()> {
        let (&StreamTable { table, ref name, .. }, patience) = self.locked(stream)?;
        let upcasts = stream::upcasts(table, name)?;
        // Content that is restored keeps its old form, unless the present schema refuses that.
        let is_old = |event: &NewEvent| upcasts.has_type(&event.kind);
        if events.iter().any(is_old) && attempt(patience, || insert(table, &events))?.is_ok() {
            return Ok(());
        }
        for event in events.iter_mut().filter(|event| is_old(event)) {
            let stored = Json::parse(&event.data, Limits { bytes: usize::MAX, ..Limits::default() }).ok();
            if let Some(new) = stored.and_then(|stored| upcasts.apply(&event.kind, &stored)) {
                event.data = new.to_string();
            }
        }
        insert(table, &events)
    }

    fn replace(&mut self, order: &Dot, changes: &[(Event, Event)]) -> Result<()> {
        let (&StreamTable { table, ref name, .. }, patience) = self.locked(order.stream)?;
        catalog::lock(table, pg_sys::RowExclusiveLock)?;
        let label = stream::label(table)?;
        let write = || {
            let after = Vec::from_iter(changes.iter().map(|(_, after)| after));
            let update = || in_replica_mode(table, || catalog::update_contents(&label, &after));
            if spi::as_table_owner(table, update)? == after.len() { Ok(()) } else { Err(not_written(&label)) }
        };
        projections::shorten(&Shortening { log: self, stream: name, table, order, changes, patience, write: &write })
    }

    fn put_record(&mut self, record: &Record) -> Result<()> {
        let table = self.locked(record.dot.stream)?.0.table;
        if stream::of_table(table)?.is_some_and(|stream| !stream.has_orders) {
            // SAFETY: the table exists.
            unsafe { pg_sys::CacheInvalidateRelcacheByRelid(table) };
        }
        transaction::defer_work(shared::database()?, DeferredWork::Orders);
        catalog::put_order_record(record)
    }

    fn add_names(&mut self, stream: StreamId, order: Uuid, ids: &BTreeSet<Uuid>) -> Result<()> {
        catalog::add_forgotten_names(stream, order, ids)
    }

    fn set_aside(&mut self, originals: &[&Event]) -> Result<()> {
        catalog::set_aside(originals)
    }

    fn discard(&mut self, dots: &[Dot]) -> Result<()> {
        catalog::discard_originals(dots)
    }

    /// After a refusal each half is tried by itself, so that one refused event does not keep the others visible.
    fn hide(&mut self, stream: StreamId, ids: &BTreeSet<Uuid>) -> Result<()> {
        let (patience, ids) = (self.locked(stream)?.1, ids.iter().copied().collect::<Vec<_>>());
        let (mut groups, mut failures) = (ids.chunks(IDS_AT_ONCE).collect::<Vec<_>>(), 0);
        while let Some(group) = groups.pop() {
            let ids = group.iter().copied().collect();
            // Entries go first: one that commits afterwards may be for an event that is not seen here.
            let hide = || {
                catalog::delete_due_ids(stream, &ids)?;
                catalog::erase_reasons(None, stream, &ids)?;
                forget::hide(self, stream, &ids)
            };
            let Err(why) = attempt(patience, hide)? else { continue };
            failures += 1;
            if group.len() > 1 && failures < FAILURES_MAX && why.sqlstate.as_bytes() != state::LOCK_NOT_AVAILABLE {
                groups.extend(group.chunks(group.len().div_ceil(2)));
            } else {
                DatabaseLog::put_off(stream, &self.events_of_ids(stream, &ids)?, &why)?;
                self.refusal.get_or_insert(why);
            }
        }
        Ok(())
    }
}

fn insert(table: pg_sys::Oid, events: &[NewEvent]) -> Result<()> {
    let label = stream::label(table)?;
    let insert = |spi: &spi::Spi| appending(table, || catalog::append_events(spi, &label, events));
    // The worker gives orders too, so they fire the triggers that events of other sites fire.
    let inserted = match events.iter().all(|event| event.kind == FORGOTTEN) {
        true => spi::as_table_owner(table, || in_replica_mode(pg_sys::Oid::INVALID, || spi::connect(insert)))?,
        false => spi::connect_as_caller(insert)?,
    };
    if inserted == events.len() { Ok(()) } else { Err(not_written(&label)) }
}

fn not_written(label: &str) -> Failure {
    Error::new(state::REFUSED_ROW, format!("a trigger or policy of {label} dropped or changed a row")).into()
}
