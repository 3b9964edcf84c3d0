//! The current write transaction.
//!
//! Invariants: each gap in a lane is a noted hole, each event's chain follows from its predecessor in the lane, and
//! stamps ascend.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;
use std::sync::Arc;
use std::time::{SystemTime, UNIX_EPOCH};

use gundb_core::apply::LaneHead;
use gundb_core::definitions::{ACKNOWLEDGED, EVENTS_RECALLED};
use gundb_core::epochs::StoredEpoch;
use gundb_core::hole::chain_before;
use gundb_core::record::encode_event;
use gundb_core::stream_name::system_stream;
use gundb_core::{Chain, Clock, Dot, Epoch, Event, Hlc, Lane, LaneKey, Run, StreamId};
use gundb_trust::signatures::new_hellos;
use uuid::Uuid;

use crate::error::{Error, Kind, Result};
use crate::store::definitions::Definitions;
use crate::store::epochs;
use crate::store::forget::arrival;
use crate::store::keys;
use crate::store::meta_keys;
use crate::store::reader::{Reader, WriteTables, head_bytes};
use crate::store::tables::*;
use crate::store::writer_state::WriterState;
use crate::view;

pub struct StoreTransaction<'w, 't> {
    pub tables: &'w mut WriteTables<'t>,
    pub state: &'w mut WriterState,
    /// The store's directory, if it has one.
    pub(super) directory: Option<&'w Path>,
    /// True if an application has appended, which must leave the disk's reserve alone.
    pub(super) has_appended: bool,
    changes: u64,
    /// True if definitions were stored, which must then be reloaded.
    defines: bool,
    /// Orders to forget that a peer brings now, each with whether that peer has accept = any.
    pub orders: BTreeMap<Dot, bool>,
}

/// Origin of stored events.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum EventSource {
    /// Events appended here now. `fresh`: their ids were just generated, so there are no duplicates.
    Own { fresh: bool },
    /// Events of other sites and of earlier runs.
    Others,
}

impl EventSource {
    /// Returns true if no other event can have their ids.
    pub fn are_fresh(self) -> bool {
        self == EventSource::Own { fresh: true }
    }
}

/// Returns the wall clock in milliseconds since 1970, or 0 if it is earlier.
pub fn now_ms() -> u64 {
    SystemTime::now().duration_since(UNIX_EPOCH).map_or(0, |since| since.as_millis() as u64)
}

/// Returns random bytes from the operating system.
pub fn random<const N: usize>() -> Result<[u8; N]> {
    let mut bytes = [0; N];
    getrandom::fill(&mut bytes)
        .map_err(|why| Error::new(Kind::Storage, format!("the operating system returned no random bytes: {why}")))?;
    Ok(bytes)
}

/// Draws a run: 48 random bits.
pub fn random_run() -> Result<Run> {
    loop {
        if let Some(run) = Run::new(u64::from_be_bytes(random::<8>()?) >> 16) {
            return Ok(run);
        }
    }
}

impl<'w, 't> StoreTransaction<'w, 't> {
    pub fn new(tables: &'w mut WriteTables<'t>, state: &'w mut WriterState) -> StoreTransaction<'w, 't> {
        StoreTransaction {
            tables,
            state,
            directory: None,
            has_appended: false,
            changes: 0,
            defines: false,
            orders: BTreeMap::new(),
        }
    }

    /// Returns the number of changes so far.
    pub fn changes(&self) -> u64 {
        self.changes
    }

    /// Counts a change. Must be called before each write.
    pub fn change(&mut self) {
        self.changes += 1;
    }

    pub fn put_meta(&mut self, key: &str, value: &[u8]) -> Result<()> {
        self.change();
        Ok(self.tables.meta.insert(key, value).map(drop)?)
    }

    pub fn remove_meta(&mut self, key: &str) -> Result<()> {
        self.change();
        Ok(self.tables.meta.remove(key).map(drop)?)
    }

    /// Writes the heads of all changed lanes.
    fn write_heads(&mut self) -> Result<()> {
        for lane in std::mem::take(&mut self.state.moved) {
            if let Some((number, head)) = self.state.lanes.get(&lane) {
                self.tables.lane.insert(&lane_bytes(&lane), &head_bytes(*number, head))?;
            }
        }
        Ok(())
    }

    /// Returns the current run, and begins one if there is none.
    pub fn run(&mut self) -> Result<Run> {
        if let Some(run) = self.state.run {
            return Ok(run);
        }
        let run = random_run()?;
        self.change();
        self.tables.meta.insert(meta_keys::RUN, run.number().to_be_bytes().as_slice())?;
        self.state.run = Some(run);
        self.state.epoch = 0;
        let clock = self.state.clock.clone();
        self.record_epoch(run, 0, &clock)?;
        Ok(run)
    }

    fn record_epoch(&mut self, run: Run, number: u64, clock: &Clock) -> Result<()> {
        let epoch = Epoch { site: self.state.site, run, number };
        self.tables.epoch.insert(&epoch_bytes(&epoch), clock.encode().as_slice())?;
        self.tables.meta.insert(meta_keys::EPOCH, number.to_be_bytes().as_slice())?;
        Ok(())
    }

    /// Begins a new epoch after events of others, or of earlier runs, were applied.
    pub fn publish_epoch(&mut self, applied: &Clock) -> Result<()> {
        let run = self.run()?;
        let last = Epoch { site: self.state.site, run, number: self.state.epoch };
        let before = Reader::epoch_clock(self.tables, &last)?.unwrap_or_default();
        let clock = before.join(applied);
        // The last epoch always has a row of its own. Drop the previous one if no event refers to it, else pack it.
        self.tables.epoch.remove(&epoch_bytes(&last))?;
        if self.state.is_epoch_used {
            let epoch = StoredEpoch { number: last.number, since: None, clock: before };
            epochs::store(&mut self.tables.epoch, &last, vec![epoch])?;
        }
        self.state.epoch += 1;
        self.state.is_epoch_used = false;
        self.record_epoch(run, self.state.epoch, &clock)
    }

    /// Issues the next stamp.
    pub fn stamp(&mut self) -> Result<Hlc> {
        let stamp = Hlc::tick(self.state.hlc, now_ms()).ok_or_else(|| {
            Error::new(Kind::Storage, "the system clock is after the year 9999").hint("Correct the system clock.")
        })?;
        self.state.hlc = stamp;
        Ok(stamp)
    }

    /// Returns the lane in which the current run writes a stream. One lane is enough for a single writer.
    pub fn own_lane(&mut self, stream: StreamId) -> Result<LaneKey> {
        let run = self.run()?;
        Ok(LaneKey { site: self.state.site, stream, lane: Lane::new(run, 0) })
    }

    /// Returns the head of a lane. For an empty lane it has the chain on which the first event builds.
    pub fn head(&self, lane: &LaneKey) -> LaneHead {
        let genesis = || LaneHead { seq: 0, hlc: Hlc::MIN, chain: Chain::genesis(lane.site, lane.stream, lane.lane) };
        self.state.lanes.get(lane).map_or_else(genesis, |(_, head)| *head)
    }

    pub fn store(&mut self, event: &Event) -> Result<EventAddress> {
        let lane = LaneKey { site: event.dot.site, stream: event.dot.stream, lane: event.dot.lane };
        let head = self.head(&lane);
        if event.dot.seq != head.seq + 1
            && (event.dot.seq <= head.seq
                || chain_before(&self.tables.lane_holes(&lane)?, head.seq, &event.dot).is_none())
        {
            return Err(Error::damaged(format!("event {} would leave a gap", event.dot)));
        }
        self.change();
        let number = match self.state.lanes.get(&lane) {
            Some((number, _)) => *number,
            None => {
                let number = self.state.lanes.len() as u32;
                self.tables.lane_key.insert(number, &lane_bytes(&lane))?;
                number
            }
        };
        let place = EventAddress::new(number, event.dot.seq).ok_or_else(|| {
            Error::new(Kind::Storage, "the store has the maximum number of lanes, or of events of a lane")
                .hint("Create another store beside it, which gets the events from a peer.")
        })?;
        self.tables.event.insert(place.0, encode_event(event).as_slice())?;
        self.tables.id.insert(&id_bytes(&event.id, place), ())?;
        if let Some(key) = &event.key
            && let Some(group) = self.group_of(event.dot.stream)
        {
            self.tables.keyed.insert(&keyed_bytes(group, hash(key.as_bytes()), place), ())?;
        }
        let head = LaneHead { seq: event.dot.seq, hlc: event.hlc, chain: event.chain };
        self.state.lanes.insert(lane, (number, head));
        self.state.moved.insert(lane);
        self.state.hlc = self.state.hlc.max(event.hlc);
        Arc::make_mut(&mut self.state.clock).advance(&event.dot);
        if event.dot.stream == system_stream() {
            self.defines |= event.kind != ACKNOWLEDGED;
            self.state.needs_upkeep |=
                [ACKNOWLEDGED, EVENTS_RECALLED].contains(&&*event.kind) || !self.state.forgetting.is_empty();
        }
        Ok(place)
    }

    pub(super) fn group_of(&self, stream: StreamId) -> Option<u32> {
        let definitions = &self.state.definitions;
        definitions.streams.get(definitions.known.get(&stream)?).map(|stream| stream.group)
    }

    /// Stores events, which must be in order within each lane, and updates the views of their streams.
    pub fn store_events(&mut self, events: &[Event], whose: EventSource) -> Result<Vec<EventAddress>> {
        let mut places = Vec::with_capacity(events.len());
        let mut by_stream: BTreeMap<StreamId, Vec<(EventAddress, &Event)>> = BTreeMap::new();
        for event in events {
            let place = self.store(event)?;
            places.push(place);
            by_stream.entry(event.dot.stream).or_default().push((place, event));
        }
        self.write_heads()?;
        let defines = std::mem::take(&mut self.defines);
        if defines {
            self.learn()?;
        }
        self.state.needs_upkeep |= self.state.definitions.has_revocations && (defines || whose == EventSource::Others);
        self.state.needs_upkeep |= self.state.definitions.has_retention && defines;
        for (stream, events) in by_stream {
            view::maintain(self, stream, &events, whose)?;
            if !whose.are_fresh() {
                arrival::stored(self, stream, &events.iter().map(|(_, event)| *event).collect::<Vec<_>>())?;
            }
        }
        view::rebuild_outdated(self)?;
        if defines {
            view::follow_shared(self)?;
        }
        Ok(places)
    }

    /// Makes all later stamps greater than this one, which another site has issued. It persists even if no event with
    /// this stamp is stored.
    pub fn pass(&mut self, stamp: Hlc) -> Result<()> {
        if stamp > self.state.hlc {
            self.state.hlc = stamp;
            self.tables.meta.insert(meta_keys::STAMP, stamp.to_bits().to_be_bytes().as_slice())?;
        }
        Ok(())
    }

    /// Reloads the definitions, and adds streams that were declared.
    pub fn learn(&mut self) -> Result<()> {
        let read = |writing: &StoreTransaction<'_, '_>| Definitions::read(writing.tables, writing.state.site);
        let mut definitions = read(self)?;
        if !definitions.missing.is_empty() {
            for name in std::mem::take(&mut definitions.missing) {
                self.add_stream(&name)?;
            }
            definitions = read(self)?;
        }
        if definitions.gained_tables() > self.state.definitions.gained_tables() {
            // Open sessions would go on sending the old stream.
            keys::apply(self, new_hellos(now_ms()))?;
        }
        self.state.definitions = Arc::new(definitions);
        Ok(())
    }

    /// Lets the definitions of these sites count, also those that are stored already.
    pub fn add_definers(&mut self, sites: &BTreeSet<gundb_core::SiteId>) -> Result<()> {
        for site in sites {
            if *site != self.state.site && !Reader::is_definer(self.tables, &site.0)? {
                self.change();
                self.tables.definer.insert(site.0.as_bytes(), ())?;
                self.defines |= !self.state.clock.lanes(*site, system_stream()).is_empty();
            }
        }
        if self.defines { self.store_events(&[], EventSource::Others).map(drop) } else { Ok(()) }
    }

    /// Adds a stream to the store.
    pub fn add_stream(&mut self, name: &str) -> Result<()> {
        let group = self.next_group()?;
        self.tables.stream.insert(StreamId::of_name(name).0.as_bytes(), (group, name))?;
        Ok(())
    }

    /// Returns a group number that no stream or view has had.
    pub fn next_group(&mut self) -> Result<u32> {
        self.change();
        let last = self.tables.meta_number(meta_keys::GROUP)?;
        let next = u32::try_from(last + 1).map_err(|_| Error::new(Kind::Storage, "there are too many views"))?;
        self.tables.meta.insert(meta_keys::GROUP, u64::from(next).to_be_bytes().as_slice())?;
        Ok(next)
    }

    /// Returns the next number for a courier bundle.
    pub fn next_bundle(&mut self) -> Result<u64> {
        self.run()?;
        self.change();
        self.state.bundle += 1;
        self.tables.meta.insert(meta_keys::BUNDLE, self.state.bundle.to_be_bytes().as_slice())?;
        Ok(self.state.bundle)
    }
}

impl WriteTables<'_> {
    fn meta_number(&self, key: &str) -> Result<u64> {
        let value = Reader::meta(self, key)?;
        value.map_or(Ok(0), |bytes| crate::store::writer_state::number_of(&bytes))
    }
}

/// Returns a uuid of version 7 with this time.
pub fn uuid_v7(millis: u64) -> Result<Uuid> {
    Ok(uuid::Builder::from_unix_timestamp_millis(millis, &random()?).into_uuid())
}
