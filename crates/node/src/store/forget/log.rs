//! The store as the [`Log`] of core. Its notes about orders are in the table `meta`.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

use gundb_core::bundle::decode_hello;
use gundb_core::forget::{self, ForgetError, LogMut, Record, Request};
use gundb_core::hole::Hole;
use gundb_core::kept_state::KeptState;
use gundb_core::log::{Log, NewEvent};
use gundb_core::members::{self, KnownSites, Members, Readers};
use gundb_core::record::encode_event;
use gundb_core::retention::RetainedLog;
use gundb_core::sync::message::Hello;
use gundb_core::sync::transfer::Transfers;
use gundb_core::tracked::Cut;
use gundb_core::{Clock, Dot, Epoch, Event, Hlc, LaneKey, SiteId, StreamId};
use gundb_trust::{Expected, Key};
use uuid::Uuid;

use crate::error::{Error, Kind, Result};
use crate::store::keys::{Keys, distrust};
use crate::store::reader::{ReadSnapshot, Reader, kept_entries, originals, records};
use crate::store::tables::{EventAddress, hash, keyed_bytes};
use crate::store::transaction::StoreTransaction;
use crate::store::{Definitions, Shown, append, consume, frames, links, meta_keys};
use crate::view;
use gundb_core::bundle::WireLimits;

/// A snapshot of the store.
pub struct ReadLog {
    pub(super) shown: Shown,
    pub(super) snapshot: ReadSnapshot,
    pub(super) directory: Option<PathBuf>,
}

/// Access to what a snapshot and the write transaction both have.
pub trait Parts {
    fn parts(&self) -> (&dyn Reader, SiteId, &Definitions);
    /// Returns the clock of all events held, without reading the file.
    fn cached_clock(&self) -> &Clock;
    /// Returns the store's directory, if it has one.
    fn directory(&self) -> Option<&Path>;
}

impl Parts for ReadLog {
    fn parts(&self) -> (&dyn Reader, SiteId, &Definitions) {
        (&self.snapshot, self.shown.site, &self.shown.definitions)
    }

    fn cached_clock(&self) -> &Clock {
        &self.shown.clock
    }

    fn directory(&self) -> Option<&Path> {
        self.directory.as_deref()
    }
}

impl Parts for StoreTransaction<'_, '_> {
    fn parts(&self) -> (&dyn Reader, SiteId, &Definitions) {
        (self.tables, self.state.site, &self.state.definitions)
    }

    fn cached_clock(&self) -> &Clock {
        &self.state.clock
    }

    fn directory(&self) -> Option<&Path> {
        self.directory
    }
}

impl From<ForgetError> for Error {
    fn from(error: ForgetError) -> Error {
        let kind = match error {
            ForgetError::NoEvent(_) | ForgetError::NoRequest(_) => Kind::NotFound,
            ForgetError::Gone(_) | ForgetError::InForce(_) => Kind::Conflict,
            _ => Kind::Invalid,
        };
        error.hint().into_iter().fold(Error::new(kind, error.to_string()), Error::hint)
    }
}

macro_rules! log {
    ($store:ty) => {
        #[deny(clippy::missing_trait_methods)]
        impl Log for $store {
            type Error = Error;

            fn site(&self) -> SiteId {
                self.parts().1
            }

            fn clock(&self) -> Result<Clock> {
                self.parts().0.clock()
            }

            fn epoch_clock(&self, epoch: &Epoch) -> Result<Option<Clock>> {
                self.parts().0.epoch_clock(epoch)
            }

            fn event(&self, dot: &Dot) -> Result<Option<Event>> {
                place_of(self.parts().0, dot)?.map_or(Ok(None), |place| self.parts().0.event(place))
            }

            fn events_of_ids(&self, stream: StreamId, ids: &BTreeSet<Uuid>) -> Result<Vec<Event>> {
                let found = all(ids, |id| self.parts().0.events_of_id(stream, id))?;
                Ok(found.into_iter().map(|(_, event)| event).collect())
            }

            fn events_of_key(&self, stream: StreamId, key: &str, count_max: usize) -> Result<Vec<Event>> {
                let (reader, _, definitions) = self.parts();
                let stream = definitions.name(stream).and_then(|name| definitions.streams.get(name));
                stream.map_or(Ok(Vec::new()), |stream| last_of_key(reader, stream.group, key, count_max))
            }

            fn records(&self) -> Result<Vec<Record>> {
                distrust(self, records(self.parts().0, meta_keys::ORDERS)?)
            }

            fn records_of(&self, stream: StreamId, orders: &BTreeSet<Uuid>) -> Result<Vec<Record>> {
                distrust(self, all(orders, |order| records(self.parts().0, &meta_keys::order(stream, order)))?)
            }

            fn names(&self, stream: StreamId, ids: &BTreeSet<Uuid>) -> Result<Vec<(Uuid, Uuid)>> {
                all(ids, |id| {
                    let orders = self.parts().0.meta(&meta_keys::naming(stream, id))?.unwrap_or_default();
                    Ok(orders.as_chunks().0.iter().map(|order| (*id, Uuid::from_bytes(*order))).collect())
                })
            }

            fn kept_states(&self) -> Result<Vec<KeptState>> {
                gundb_site::kept::states(kept_entries(self.parts().0))
            }

            fn anchors(&self, stream: StreamId) -> Result<Vec<Dot>> {
                Ok(self.holes(Some(stream))?.iter().map(|hole| hole.anchor).collect())
            }

            fn originals(&self, dots: &[Dot]) -> Result<Vec<Event>> {
                originals(self.parts().0, dots)
            }
        }

        #[deny(clippy::missing_trait_methods)]
        impl RetainedLog for $store {
            fn event_from(&self, dot: &Dot) -> Result<Option<Event>> {
                event_from(self.parts().0, dot)
            }

            fn holes(&self, stream: Option<StreamId>) -> Result<Vec<Hole>> {
                self.parts().0.stream_holes(stream)
            }

            fn since(&self, stream: &str) -> Result<Option<Hlc>> {
                self.parts().0.window(StreamId::of_name(stream))
            }

            fn cut(&self, stream: &str) -> Result<Option<Cut>> {
                self.parts().0.cut(StreamId::of_name(stream))
            }

            fn gate_note(&self, name: &str) -> Result<Option<String>> {
                gundb_trust::Keyring::note(&Keys::of(self), name)
            }

            fn is_definer(&self, site: &SiteId) -> Result<bool> {
                self.parts().0.is_definer(&site.0)
            }

            fn standing(&self, events: Vec<Event>) -> Result<Vec<Event>> {
                gundb_trust::revocation::standing(&Keys::of(self), events)
            }

            fn consumers(&self, stream: &str) -> Result<Vec<(String, Clock)>> {
                all(self.parts().0.consumers()?, |(name, kept)| {
                    let (read, position) = consume::read(&kept)?;
                    Ok(Vec::from_iter((read == stream).then_some((name, position))))
                })
            }

            fn unanswered_peers(&self, stream: &str) -> Result<Vec<String>> {
                let links = links::all(self.parts().0, self.directory())?;
                gundb_site::retention::unanswered_peers(&Keys::of(self), links, stream)
            }

            fn receivers(&self, stream: &str) -> Result<BTreeSet<SiteId>> {
                let (reader, keys) = (self.parts().0, Keys::of(self));
                gundb_site::retention::receivers(&keys, links::all(reader, self.directory())?, stream, |site| {
                    Ok(hellos(reader)?.into_iter().filter(|hello| hello.site == site).map(|hello| hello.pull).collect())
                })
            }

            fn sends(&self, stream: &str) -> Result<BTreeMap<SiteId, bool>> {
                let links = links::all(self.parts().0, self.directory())?;
                let grants = links.iter().filter(|link| !link.is_peer && link.push.matches(stream));
                let grants = Vec::from_iter(grants.map(|grant| grant.name.as_str()));
                let callers = gundb_trust::callers_getting(&Keys::of(self), stream, &grants)?;
                Ok(self.receivers(stream)?.union(&callers).map(|site| (*site, true)).collect())
            }

            fn held_streams(&self) -> Result<Vec<String>> {
                let ids = BTreeSet::from_iter(self.cached_clock().origins().map(|(_, stream)| stream));
                Ok(ids.into_iter().filter_map(|id| self.parts().2.name(id).map(str::to_owned)).collect())
            }

            fn declared_streams(&self) -> Result<Vec<String>> {
                let definitions = self.parts().2;
                Ok(definitions.streams.keys().chain(&definitions.missing).cloned().collect())
            }

            /// An order gets its record in the commit that stores it.
            fn orders(&self, stream: StreamId) -> Result<BTreeSet<Dot>> {
                let orders = records(self.parts().0, &format!("{}{stream}", meta_keys::ORDERS))?;
                Ok(orders.iter().map(|order| order.dot).collect())
            }
        }
    };
}

log!(ReadLog);
log!(StoreTransaction<'_, '_>);

#[deny(clippy::missing_trait_methods)]
impl LogMut for StoreTransaction<'_, '_> {
    fn append(&mut self, stream: StreamId, events: Vec<NewEvent>) -> Result<()> {
        append::append_own(self, stream, events)
    }

    fn replace(&mut self, order: &Dot, changes: &[(Event, Event)]) -> Result<()> {
        self.change();
        let (group, mut placed) = (self.group_of(order.stream), Vec::new());
        for (before, after) in changes {
            let place = place_of(self.tables, &before.dot)?.ok_or_else(|| Error::damaged("an event has no lane"))?;
            let entry = |event: &Event| Some(keyed_bytes(group?, hash(event.key.as_ref()?.as_bytes()), place));
            self.tables.event.insert(place.0, encode_event(after).as_slice())?;
            if let Some(entry) = entry(before) {
                self.tables.keyed.remove(&entry)?;
            }
            if let Some(entry) = entry(after) {
                self.tables.keyed.insert(&entry, ())?;
            }
            placed.push((place, before, after));
        }
        view::replace(self, order.stream, &placed)
    }

    fn put_record(&mut self, record: &Record) -> Result<()> {
        self.state.forgetting.insert(record.dot.stream);
        self.state.needs_upkeep = true;
        let key = format!("{} {}", meta_keys::order(record.dot.stream, &record.id), record.dot.site);
        self.put_meta(&key, &serde_json::to_vec(record).map_err(Error::damaged)?)
    }

    fn add_names(&mut self, stream: StreamId, order: Uuid, ids: &BTreeSet<Uuid>) -> Result<()> {
        for key in ids.iter().map(|id| meta_keys::naming(stream, id)) {
            let orders = self.tables.meta(&key)?.unwrap_or_default();
            self.put_meta(&key, &[orders.as_slice(), order.as_bytes()].concat())?;
        }
        ids.iter().try_for_each(|id| self.remove_meta(&meta_keys::unexplained(stream, id)))
    }

    fn set_aside(&mut self, originals: &[&Event]) -> Result<()> {
        originals.iter().try_for_each(|event| self.put_meta(&meta_keys::original(&event.dot), &encode_event(event)))
    }

    fn discard(&mut self, dots: &[Dot]) -> Result<()> {
        dots.iter().try_for_each(|dot| self.remove_meta(&meta_keys::original(dot)))
    }

    fn hide(&mut self, stream: StreamId, ids: &BTreeSet<Uuid>) -> Result<()> {
        forget::hide(self, stream, ids)
    }
}

impl ReadLog {
    /// Returns the events that came shortened, and whose order has not come.
    pub fn unexplained(&self) -> Result<Vec<Event>> {
        let dots = self.snapshot.metas(meta_keys::UNEXPLAINED)?;
        all(&dots, |dot| Ok(Vec::from_iter(Log::event(self, &Dot::from_bytes(dot).map_err(Error::damaged)?)?)))
    }

    /// Returns the ids of those of these events that are shortened otherwise than the orders say.
    pub fn verify(&self, stream: StreamId, ids: &[Uuid]) -> Result<Vec<Uuid>> {
        all(ids.chunks(1_000), |ids| {
            let events = self.events_of_ids(stream, &ids.iter().copied().collect())?;
            Ok(forget::unexplained(self, stream, events)?.iter().map(|event| event.id).collect())
        })
    }
}

/// Returns the stored hellos of peers, without those that cannot be decoded.
pub fn hellos(reader: &dyn Reader) -> Result<Vec<Hello>> {
    let stored = reader.metas(&meta_keys::hello_key(""))?;
    Ok(stored.iter().filter_map(|bytes| decode_hello(bytes, &frames::limits()).ok()).collect())
}

pub fn members(log: &(impl Log<Error = Error> + Parts)) -> Result<Members> {
    let reader = log.parts().0;
    let peers = hellos(reader)?.into_iter().map(|hello| (hello.site, hello.software)).collect();
    let retired = members::retired(log, |site| reader.is_definer(&site.0))?;
    Members::read(log, KnownSites { retired, peers, ..gundb_trust::roll(&Keys::of(log))? })
}

/// Returns the requests as they stand now, with all that may still have their content.
pub fn requests(log: &(impl Log<Error = Error> + Parts), members: &Members) -> Result<Vec<Request>> {
    let ((reader, _, definitions), mut readers) = (log.parts(), Readers::default());
    for (name, kept) in reader.consumers()? {
        readers.consumers.push((name, consume::read(&kept)?.1));
    }
    for note in reader.metas(&meta_keys::invited(""))? {
        let (name, key): (String, Key) = serde_json::from_slice(&note).map_err(Error::damaged)?;
        if !gundb_trust::has_answered(&Keys::of(log), &name, Some(Expected::Key(key)))? {
            readers.unanswered_peers.push((name, definitions.streams.values().map(|stream| stream.id).collect()));
        }
    }
    let records = reader.metas(&meta_keys::transfers(""))?;
    readers.transfers.extend(records.iter().filter_map(|bytes| Transfers::decode(bytes)));
    if log.records()?.iter().any(Record::may_be_done) {
        for bytes in reader.letters()?.into_iter().map(|(_, bytes)| bytes).chain(reader.pending()?) {
            readers.add_bundle(&bytes, &WireLimits::default());
        }
    }
    members.requests(log, &readers)
}

fn last_of_key(reader: &dyn Reader, group: u32, key: &str, count_max: usize) -> Result<Vec<Event>> {
    let mut lanes = BTreeMap::<u32, Vec<EventAddress>>::new();
    reader.each_keyed(group, Some(hash(key.as_bytes())), &mut |_, place| {
        lanes.entry(place.lane()).or_default().push(place);
        Ok(true)
    })?;
    let last = lanes.values().flat_map(|places| places.iter().rev().take(count_max));
    let mut events = all(last, |place| Ok(Vec::from_iter(reader.event(*place)?)))?;
    events.retain(|event| event.key.as_deref() == Some(key));
    events.sort_by(Event::cmp_total);
    Ok(events.split_off(events.len().saturating_sub(count_max)))
}

fn event_from(reader: &dyn Reader, &Dot { site, stream, lane, seq }: &Dot) -> Result<Option<Event>> {
    let (lane, mut first) = (LaneKey { site, stream, lane }, None);
    if let Some((number, head)) = reader.lane(&lane)?.filter(|(_, head)| seq <= head.seq) {
        reader.each_event((number, &lane), (seq, head.seq), &mut |_, event| {
            first = Some(event);
            Ok(false)
        })?;
    }
    Ok(first)
}

fn place_of(reader: &dyn Reader, &Dot { site, stream, lane, seq }: &Dot) -> Result<Option<EventAddress>> {
    Ok(reader.lane(&LaneKey { site, stream, lane })?.and_then(|(number, _)| EventAddress::new(number, seq)))
}

/// Returns everything that is found for each of some things.
fn all<A, T>(things: impl IntoIterator<Item = A>, find: impl Fn(A) -> Result<Vec<T>>) -> Result<Vec<T>> {
    let mut found = Vec::new();
    for thing in things {
        found.append(&mut find(thing)?);
    }
    Ok(found)
}
