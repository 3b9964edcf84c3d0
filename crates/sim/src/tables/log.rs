//! A site's events. The engine stamps them, records their contexts, and exports and imports them as bundles.
//!
//! The store in memory takes only a type and data, so an event's id, key and meta travel inside its data.

use std::collections::BTreeMap;

use gundb_core::bundle::{WireLimits, encode_bundle};
use gundb_core::fold::{Contexts, EventPosition};
use gundb_core::sync::filter::Filter;
use gundb_core::sync::message::Accept;
use gundb_core::tracked::{Change, History};
use gundb_core::{Clock, Dot, Event, Json, Limits, Run, SiteId, StreamId};
use gundb_replication::memory::{MemoryStore, NewEvent};
use gundb_replication::{Export, Identity, Origin, import_bundle};
use uuid::Uuid;

use super::schema::{Key, from_integer, integer, object};
use crate::{Counts, Failure};

const STREAM: &str = "booking";

/// An event to append.
pub struct Draft {
    pub id: Uuid,
    pub key: Key,
    pub kind: &'static str,
    pub data: Json,
    pub meta: Option<(&'static str, Json)>,
}

/// Keys and positions of events that were just stored.
pub type Stored = Vec<(Key, EventPosition)>;

pub struct Log {
    pub now_ms: u64,
    pub clock: Clock,
    pub counts: Counts,
    store: MemoryStore,
    contexts: Contexts,
    changes: BTreeMap<Key, Vec<Change>>,
    trace: bool,
}

impl Log {
    pub fn new(number: u64, trace: bool) -> Log {
        let (site, run) = (SiteId(Uuid::from_u64_pair(1, number)), Run::new(number + 1).expect("the number is small"));
        let store = MemoryStore::new(Identity { site, run, name: number.to_string() }, &[STREAM]);
        let (now_ms, clock, counts, changes) = Default::default();
        Log { now_ms, clock, counts, store, contexts: Contexts::new(StreamId::of_name(STREAM)), changes, trace }
    }

    pub fn changes(&self, key: Key) -> &[Change] {
        self.changes.get(&key).map_or(&[], Vec::as_slice)
    }

    pub fn history(&self, key: Key) -> History<'_, Contexts> {
        self.history_of(self.changes(key))
    }

    pub fn history_of<'a>(&self, changes: impl IntoIterator<Item = &'a Change>) -> History<'_, Contexts> {
        History::new(changes.into_iter().cloned().collect(), &[], &self.contexts)
    }

    /// Prints a line of the trace.
    pub fn tell(&self, line: impl FnOnce() -> String) {
        if self.trace {
            println!("site {}: {}", self.store.contents().identity.name, line());
        }
    }

    /// Appends a transaction.
    pub fn append(&mut self, drafts: Vec<Draft>) -> Stored {
        self.counts.transactions += 1;
        self.counts.events += drafts.len() as u64;
        let event = |Draft { id, key, kind, data, meta }| {
            let data = Json::Array(vec![Json::String(id.to_string()), from_integer(key as i64), data, object(meta)]);
            self.tell(|| format!("{kind} {data}"));
            NewEvent { stream: STREAM, lane: 0, kind, data: data.to_string() }
        };
        let events: Vec<_> = drafts.into_iter().map(event).collect();
        self.store.append_at(self.now_ms, events);
        self.read_new()
    }

    /// Returns bundles of the events that another site lacks.
    pub fn export_for(&self, other: &Log) -> Result<Vec<Vec<u8>>, Failure> {
        let mut export = Export::begin(&self.store, Filter::all(), &other.clock).map_err(undelivered)?;
        let bundles = std::iter::from_fn(|| export.next(&self.store).transpose());
        bundles.map(|bundle| Ok(encode_bundle(&bundle.map_err(undelivered)?, 0))).collect()
    }

    pub fn import(&mut self, bundle: &[u8]) -> Result<Stored, Failure> {
        self.counts.bundles += 1;
        self.counts.bundle_bytes += bundle.len() as u64;
        let origin = Origin { peer: "courier".to_owned(), accept: Accept::Any };
        let imported = import_bundle(&self.store, &origin, bundle, &WireLimits::default()).map_err(undelivered)?;
        imported.refused.first().map_or_else(|| Ok(self.read_new()), |reason| Err(undelivered(reason)))
    }

    fn read_new(&mut self) -> Stored {
        let (contents, mut stored) = (self.store.contents(), Vec::new());
        for event in contents.events.values() {
            if !self.clock.covers(&event.dot) {
                self.clock.advance(&event.dot);
                let (key, change) = read(event).expect("an event arrives as it was appended");
                let epoch = change.mark.epoch_id();
                self.contexts.insert(epoch, contents.epochs[&epoch].clone());
                stored.push((key, change.mark));
                self.changes.entry(key).or_default().push(change);
            }
        }
        stored
    }
}

fn read(event: &Event) -> Option<(Key, Change)> {
    let Json::Array(parts) = Json::parse(&event.data, Limits::default()).ok()? else { return None };
    let [Json::String(id), key, Json::Object(data), meta] = &parts[..] else { return None };
    let Dot { site, lane, seq, .. } = event.dot;
    let mark = EventPosition { hlc: event.hlc, site, lane, seq, epoch: event.epoch };
    let change = Change::read(id.parse().ok()?, mark, &event.kind, Some(data.entries().to_vec()), Some(meta));
    Some((integer(key) as Key, change))
}

fn undelivered(reason: impl std::fmt::Display) -> Failure {
    Failure::new("bundles are exported and imported", reason.to_string())
}
