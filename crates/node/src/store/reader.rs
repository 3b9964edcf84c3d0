//! Reads of the file, within the write transaction or from a snapshot: one trait, and the tables of both.
//!
//! Invariant: content that this program did not write causes an error, never a panic.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::RangeInclusive;

use gundb_core::apply::LaneHead;
use gundb_core::definitions::{HISTORY_CUT, SCOPES_LISTED, TABLE_TRACKED};
use gundb_core::forget::{Record, for_sending};
use gundb_core::hole::Hole;
use gundb_core::record::decode_event;
use gundb_core::retention::{Cuts, lists_scope};
use gundb_core::stream_name::system_stream;
use gundb_core::sync::message::Accept;
use gundb_core::tracked::{Cut, SCOPES_KEY};
use gundb_core::{
    Chain, Clock, Dot, Epoch, EpochRecord, Event, Hlc, LaneKey, Run, Seq, SiteId, StreamId, TransactionId,
};
use gundb_replication::session::sender::bytes_of;
use gundb_replication::{Coordinates, Snapshot, StoreError};
use gundb_site::kept::Entries;
use gundb_trust::signatures::lane_of as lane_of_dot;
use redb::{ReadTransaction, ReadableTable, Table, WriteTransaction};
use uuid::Uuid;

use crate::error::{Error, Result};
use crate::store::corruption::catch_corruption;
use crate::store::refusal::Refusal;
use crate::store::tables::*;
use crate::store::{epochs, meta_keys};

/// Callback for the bytes of a key and its value. Returns false to stop.
pub type Found<'f> = &'f mut dyn FnMut(&[u8], &[u8]) -> Result<bool>;

/// A lane and its last event.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Head {
    pub lane: LaneKey,
    pub last: LaneHead,
}

/// Reads of the store, implemented by the write transaction and by snapshots.
pub trait Reader {
    /// Returns a lane's number and its last event.
    fn lane(&self, lane: &LaneKey) -> Result<Option<(u32, LaneHead)>>;
    /// Returns the lane with this number.
    fn lane_key(&self, number: u32) -> Result<LaneKey>;
    /// Returns all lanes with their numbers and last events. A lane whose events were all restamped is empty but keeps
    /// its number; its last event has seq 0.
    fn all_lanes(&self) -> Result<Vec<(u32, Head)>>;
    /// Returns an encoded event.
    fn event_bytes(&self, place: EventAddress) -> Result<Option<Vec<u8>>>;
    /// Passes the encoded events of a lane to `found`, in order, until it returns false.
    fn each_bytes(
        &self,
        from: EventAddress,
        to: EventAddress,
        found: &mut dyn FnMut(EventAddress, &[u8]) -> Result<bool>,
    ) -> Result<()>;
    /// Returns the place of the last event of the same lane before a place.
    fn place_before(&self, place: EventAddress) -> Result<Option<EventAddress>>;
    /// Returns the places of the events with an id, in any stream.
    fn places_of_id(&self, id: &Uuid) -> Result<Vec<EventAddress>>;
    /// Passes the places of a key's events to `found`, including those of other keys with the same hash. If the hash is
    /// None, passes the events of all keys, ordered by hash.
    fn each_keyed(
        &self,
        group: u32,
        hash: Option<u64>,
        found: &mut dyn FnMut(u64, EventAddress) -> Result<bool>,
    ) -> Result<()> {
        self.each_keyed_in(
            group,
            (hash.unwrap_or(0), EventAddress(0))..=(hash.unwrap_or(u64::MAX), EventAddress(u64::MAX)),
            found,
        )
    }
    /// Like [`Reader::each_keyed`], for a range of hashes and places.
    fn each_keyed_in(
        &self,
        group: u32,
        range: RangeInclusive<(u64, EventAddress)>,
        found: &mut dyn FnMut(u64, EventAddress) -> Result<bool>,
    ) -> Result<()>;
    /// Returns the clock of an epoch.
    fn epoch_clock(&self, epoch: &Epoch) -> Result<Option<Clock>>;
    /// Returns the greatest stamp of a multi-stream transaction.
    fn span_of(&self, transaction: &TransactionId) -> Result<Option<Hlc>>;
    /// Returns the state of a row.
    fn row(&self, view: u32, key: &[u8]) -> Result<Option<Vec<u8>>>;
    /// Passes the states of a view's rows to `found` until it returns false.
    fn each_row(&self, view: u32, found: Found<'_>) -> Result<()> {
        self.each_row_after(view, None, found)
    }
    /// Like [`Reader::each_row`], for the keys after one.
    fn each_row_after(&self, view: u32, after: Option<&[u8]>, found: Found<'_>) -> Result<()>;
    /// Returns the reason if a view leaves out an event.
    fn left_out(&self, view: u32, place: EventAddress) -> Result<Option<String>>;
    /// Returns the events that a view leaves out, with the reasons.
    fn all_left_out(&self, view: u32) -> Result<Vec<(EventAddress, String)>>;
    /// Returns a value of the table `meta`.
    fn meta(&self, key: &str) -> Result<Option<Vec<u8>>>;
    /// Returns the values of the table `meta` whose keys begin with a text.
    fn metas(&self, prefix: &str) -> Result<Vec<Vec<u8>>>;
    /// Returns the id, group and name of each stream.
    fn streams(&self) -> Result<Vec<(StreamId, u32, String)>>;
    /// Returns the name and definition of each view.
    fn views(&self) -> Result<Vec<(String, Vec<u8>)>>;
    /// Returns the waiting transactions, ordered by greatest stamp.
    fn pending(&self) -> Result<Vec<Vec<u8>>>;
    /// Returns the stored parts of a peer's transaction, in order.
    fn parts(&self, peer: &str) -> Result<Vec<Vec<u8>>>;
    /// Returns the bundles that arrived too early, each with the events that its sender may deliver.
    fn letters(&self) -> Result<Vec<(Accept, Vec<u8>)>>;
    /// Returns one of those bundles by its key.
    fn letter(&self, key: &[u8; 39]) -> Result<Option<Vec<u8>>>;
    /// Returns true if the site's definitions are trusted here.
    fn is_definer(&self, site: &Uuid) -> Result<bool>;
    /// Returns all such sites.
    fn definers(&self) -> Result<BTreeSet<SiteId>>;
    /// Returns a consumer's stream and position.
    fn consumer(&self, name: &str) -> Result<Option<Vec<u8>>>;
    /// Returns the name of each consumer, with its stream and position.
    fn consumers(&self) -> Result<Vec<(String, Vec<u8>)>>;
    /// Returns the refused events, with their refusals.
    fn refused(&self) -> Result<Vec<(Dot, Refusal)>>;

    /// Returns the lanes that have events, with their numbers and last events; only those of `stream` if given.
    fn lanes(&self, stream: Option<StreamId>) -> Result<Vec<(u32, Head)>> {
        let mut lanes = self.all_lanes()?;
        lanes.retain(|(_, head)| head.last.seq > 0 && stream.is_none_or(|stream| stream == head.lane.stream));
        Ok(lanes)
    }

    fn event(&self, place: EventAddress) -> Result<Option<Event>> {
        let Some(bytes) = self.event_bytes(place)? else { return Ok(None) };
        let lane = self.lane_key(place.lane())?;
        Ok(Some(decode_event(dot(&lane, place.seq())?, &bytes)?))
    }

    /// Passes the events of a lane to `found`, in order, until it returns false.
    fn each_event(
        &self,
        (number, lane): (u32, &LaneKey),
        (from, to): (Seq, Seq),
        found: &mut dyn FnMut(EventAddress, Event) -> Result<bool>,
    ) -> Result<()> {
        let (Some(first), Some(last)) =
            (EventAddress::new(number, from), EventAddress::new(number, to.min(SEQS_MAX - 1)))
        else {
            return Ok(());
        };
        self.each_bytes(first, last, &mut |place, bytes| found(place, decode_event(dot(lane, place.seq())?, bytes)?))
    }

    /// Returns the events of a stream with an id and their places, in total order.
    fn events_of_id(&self, stream: StreamId, id: &Uuid) -> Result<Vec<(EventAddress, Event)>> {
        let mut events = Vec::new();
        for place in self.places_of_id(id)? {
            let event = self.event(place)?.ok_or_else(|| Error::damaged("an id refers to a missing event"))?;
            if event.dot.stream == stream {
                events.push((place, event));
            }
        }
        events.sort_by(|(_, a), (_, b)| Event::cmp_total(a, b));
        Ok(events)
    }

    /// Returns the event at a seq of a lane. If the seq lies in a hole, returns the last event before the hole.
    fn event_up_to(&self, number: u32, seq: Seq) -> Result<Option<Event>> {
        let Some(place) = EventAddress::new(number, seq).filter(|_| seq > 0) else { return Ok(None) };
        if let Some(event) = self.event(place)? {
            return Ok(Some(event));
        }
        let lane = self.lane_key(number)?;
        let missing = dot(&lane, seq)?;
        if !self.lane_holes(&lane)?.iter().any(|hole| hole.has(&missing)) {
            return Err(Error::damaged("a lane has a gap"));
        }
        self.place_before(place)?.map_or(Ok(None), |place| self.event(place))
    }

    /// Returns the holes of one stream, or of all.
    fn stream_holes(&self, stream: Option<StreamId>) -> Result<Vec<Hole>> {
        decode_holes(&self.metas(&meta_keys::holes(stream))?)
    }

    /// Returns the holes of a lane, in order.
    fn lane_holes(&self, lane: &LaneKey) -> Result<Vec<Hole>> {
        decode_holes(&self.metas(&meta_keys::lane_holes(lane))?)
    }

    /// Returns the stamp from which views show the events of a stream; None if they show all.
    fn window(&self, stream: StreamId) -> Result<Option<Hlc>> {
        let stamp = |bytes: Vec<u8>| Hlc::from_bits(u64::from_be_bytes(*bytes.first_chunk()?));
        let stored = self.meta(&meta_keys::since(stream))?;
        stored.map(|bytes| stamp(bytes).ok_or_else(|| Error::damaged("the window of a stream"))).transpose()
    }

    /// Returns the cut at that stamp, if the stream is the history of a table.
    fn cut(&self, stream: StreamId) -> Result<Option<Cut>> {
        let stored = self.meta(&meta_keys::since(stream))?.unwrap_or_default();
        let cut = |text| Cut::parse(&String::from_utf8_lossy(text)).ok_or_else(|| Error::damaged("the cut of a table"));
        stored.get(size_of::<u64>()..).filter(|text| !text.is_empty()).map(cut).transpose()
    }

    /// Counts for each stream the events that are held between two clocks.
    fn event_counts(&self, after: &Clock, held: &Clock) -> Result<BTreeMap<StreamId, u64>> {
        let (mut counts, passed) = (BTreeMap::new(), |dot: &Dot| after.get(dot.site, dot.stream, dot.lane));
        held.iter().for_each(|head| *counts.entry(head.stream).or_insert(0) += head.seq.saturating_sub(passed(&head)));
        for Hole { anchor, .. } in self.stream_holes(None)?.iter().filter(|hole| held.covers(&hole.anchor)) {
            // The events may have come after all, or a later hole may have come in place of the anchor.
            if let Some((number, _)) = self.lane(&lane_of_dot(anchor))?
                && let Some(place) = EventAddress::new(number, anchor.seq)
                && self.event_bytes(place)?.is_some()
                && let Some(count) = counts.get_mut(&anchor.stream)
            {
                let before = self.place_before(place)?.map_or(0, EventAddress::seq).max(passed(anchor));
                *count -= (anchor.seq - 1).saturating_sub(before);
            }
        }
        Ok(counts)
    }

    /// Like [`Reader::event_counts`], for one stream.
    fn event_count(&self, stream: StreamId, after: &Clock, held: &Clock) -> Result<u64> {
        Ok(self.event_counts(after, &held.restrict_to_streams(|other| other == stream))?.values().sum())
    }

    /// Returns the clock of all events held.
    fn clock(&self) -> Result<Clock> {
        let heads = self.lanes(None)?;
        heads.into_iter().map(|(_, head)| dot(&head.lane, head.last.seq)).collect()
    }
}

fn decode_holes(values: &[Vec<u8>]) -> Result<Vec<Hole>> {
    values.iter().map(|bytes| Hole::from_bytes(bytes).ok_or_else(|| Error::damaged("a hole"))).collect()
}

pub fn dot(lane: &LaneKey, seq: Seq) -> Result<Dot> {
    Dot::new(lane.site, lane.stream, lane.lane, seq).ok_or_else(|| Error::damaged("an event without a seq"))
}

pub fn head_bytes(number: u32, head: &LaneHead) -> [u8; 36] {
    let mut bytes = [0; 36];
    bytes[..4].copy_from_slice(&number.to_be_bytes());
    bytes[4..12].copy_from_slice(&head.seq.to_be_bytes());
    bytes[12..20].copy_from_slice(&head.hlc.to_bits().to_be_bytes());
    bytes[20..].copy_from_slice(&head.chain.0);
    bytes
}

fn head_of(bytes: &[u8; 36]) -> Result<(u32, LaneHead)> {
    let number =
        |range: std::ops::Range<usize>| bytes[range].iter().fold(0u64, |sum, byte| sum << 8 | u64::from(*byte));
    let hlc = Hlc::from_bits(number(12..20)).ok_or_else(|| Error::damaged("a lane's stamp"))?;
    let mut chain = Chain([0; 16]);
    chain.0.copy_from_slice(&bytes[20..]);
    Ok((number(0..4) as u32, LaneHead { seq: number(4..12), hlc, chain }))
}

/// Generates both structs of tables, with the same field names: for the write transaction and for snapshots.
macro_rules! tables {
    ($($name:ident: $definition:ident ($key:ty => $value:ty),)*) => {
        /// The tables within a write transaction.
        pub struct WriteTables<'t> {
            $(pub $name: Table<'t, $key, $value>,)*
        }

        impl<'t> WriteTables<'t> {
            pub fn open(transaction: &'t WriteTransaction) -> Result<WriteTables<'t>> {
                Ok(WriteTables { $($name: transaction.open_table($definition)?,)* })
            }
        }

        /// The tables of a snapshot.
        pub struct ReadSnapshot {
            $($name: redb::ReadOnlyTable<$key, $value>,)*
        }

        impl ReadSnapshot {
            pub fn open(transaction: &ReadTransaction) -> Result<ReadSnapshot> {
                catch_corruption(|| Ok(ReadSnapshot { $($name: transaction.open_table($definition)?,)* }))
            }

            /// Writes all entries into the tables of another file.
            pub fn copy_to(&self, tables: &mut WriteTables<'_>) -> Result<()> {
                $(for entry in self.$name.iter()? {
                    let (key, value) = entry?;
                    tables.$name.insert(key.value(), value.value())?;
                })*
                Ok(())
            }
        }
    };
}

tables! {
    meta: META (&'static str => &'static [u8]),
    lane: LANE (&'static [u8; 40] => &'static [u8; 36]),
    lane_key: LANE_KEY (u32 => &'static [u8; 40]),
    event: EVENT (u64 => &'static [u8]),
    id: ID (&'static [u8; 24] => ()),
    keyed: KEYED (&'static [u8; 20] => ()),
    epoch: EPOCH (&'static [u8; 30] => &'static [u8]),
    span: SPAN (&'static [u8; 30] => u64),
    stream: STREAM (&'static [u8; 16] => (u32, &'static str)),
    definer: DEFINER (&'static [u8; 16] => ()),
    pending: PENDING (&'static [u8; 86] => &'static [u8]),
    refused: REFUSED (&'static [u8; 64] => &'static str),
    part: PART ((&'static str, u64) => &'static [u8]),
    letter: LETTER (&'static [u8; 39] => &'static [u8]),
    view: VIEW (&'static str => &'static [u8]),
    row: ROW ((u32, &'static [u8]) => &'static [u8]),
    left_out: LEFT_OUT ((u32, u64) => &'static str),
    consumer: CONSUMER (&'static str => &'static [u8]),
}

macro_rules! reader {
    ($tables:ty) => {
        impl Reader for $tables {
            fn lane(&self, lane: &LaneKey) -> Result<Option<(u32, LaneHead)>> {
                catch_corruption(|| self.lane.get(&lane_bytes(lane))?.map(|head| head_of(head.value())).transpose())
            }

            fn lane_key(&self, number: u32) -> Result<LaneKey> {
                catch_corruption(|| {
                    let lane = self
                        .lane_key
                        .get(number)?
                        .ok_or_else(|| Error::damaged("a lane's number refers to a missing lane"))?;
                    lane_of(lane.value())
                })
            }

            fn all_lanes(&self) -> Result<Vec<(u32, Head)>> {
                catch_corruption(|| {
                    let mut lanes = Vec::new();
                    for entry in self.lane.iter()? {
                        let (key, head) = entry?;
                        let (number, last) = head_of(head.value())?;
                        lanes.push((number, Head { lane: lane_of(key.value())?, last }));
                    }
                    Ok(lanes)
                })
            }

            fn event_bytes(&self, place: EventAddress) -> Result<Option<Vec<u8>>> {
                catch_corruption(|| Ok(self.event.get(place.0)?.map(|bytes| bytes.value().to_vec())))
            }

            fn each_bytes(
                &self,
                from: EventAddress,
                to: EventAddress,
                found: &mut dyn FnMut(EventAddress, &[u8]) -> Result<bool>,
            ) -> Result<()> {
                catch_corruption(|| {
                    for entry in self.event.range(from.0..=to.0)? {
                        let (place, bytes) = entry?;
                        if !found(EventAddress(place.value()), bytes.value())? {
                            break;
                        }
                    }
                    Ok(())
                })
            }

            fn place_before(&self, place: EventAddress) -> Result<Option<EventAddress>> {
                catch_corruption(|| {
                    let last = self.event.range(place.0 - place.seq()..place.0)?.next_back().transpose()?;
                    Ok(last.map(|(place, _)| EventAddress(place.value())))
                })
            }

            fn places_of_id(&self, id: &Uuid) -> Result<Vec<EventAddress>> {
                catch_corruption(|| {
                    let (first, last) = (id_bytes(id, EventAddress(0)), id_bytes(id, EventAddress(u64::MAX)));
                    let mut places = Vec::new();
                    for entry in self.id.range(&first..=&last)? {
                        places.push(place_in_id(entry?.0.value()));
                    }
                    Ok(places)
                })
            }

            fn each_keyed_in(
                &self,
                group: u32,
                range: RangeInclusive<(u64, EventAddress)>,
                found: &mut dyn FnMut(u64, EventAddress) -> Result<bool>,
            ) -> Result<()> {
                catch_corruption(|| {
                    let ends = [*range.start(), *range.end()];
                    let [first, last] = ends.map(|(hash, place)| keyed_bytes(group, hash, place));
                    for entry in self.keyed.range(&first..=&last)? {
                        let (key, _) = entry?;
                        if !found(hash_in_keyed(key.value()), place_in_keyed(key.value()))? {
                            break;
                        }
                    }
                    Ok(())
                })
            }

            fn epoch_clock(&self, epoch: &Epoch) -> Result<Option<Clock>> {
                catch_corruption(|| {
                    let Some(block) = epochs::block_of(&self.epoch, epoch)? else { return Ok(None) };
                    let found = block.find(&BTreeSet::from([epoch.number])).map_err(Error::damaged)?;
                    Ok(found.into_iter().next().map(|epoch| epoch.clock))
                })
            }

            fn span_of(&self, transaction: &TransactionId) -> Result<Option<Hlc>> {
                catch_corruption(|| {
                    let span = self.span.get(&transaction_bytes(transaction))?;
                    span.map(|span| Hlc::from_bits(span.value()).ok_or_else(|| Error::damaged("a span"))).transpose()
                })
            }

            fn row(&self, view: u32, key: &[u8]) -> Result<Option<Vec<u8>>> {
                catch_corruption(|| Ok(self.row.get((view, key))?.map(|state| state.value().to_vec())))
            }

            fn each_row_after(&self, view: u32, after: Option<&[u8]>, found: Found<'_>) -> Result<()> {
                catch_corruption(|| {
                    let first = after.map_or(Vec::new(), |after| [after, &[0]].concat());
                    for entry in self.row.range((view, first.as_slice())..(view + 1, [].as_slice()))? {
                        let (key, state) = entry?;
                        if !found(key.value().1, state.value())? {
                            break;
                        }
                    }
                    Ok(())
                })
            }

            fn left_out(&self, view: u32, place: EventAddress) -> Result<Option<String>> {
                catch_corruption(|| Ok(self.left_out.get((view, place.0))?.map(|reason| reason.value().to_owned())))
            }

            fn all_left_out(&self, view: u32) -> Result<Vec<(EventAddress, String)>> {
                catch_corruption(|| {
                    let mut all = Vec::new();
                    for entry in self.left_out.range((view, 0)..=(view, u64::MAX))? {
                        let (place, reason) = entry?;
                        all.push((EventAddress(place.value().1), reason.value().to_owned()));
                    }
                    Ok(all)
                })
            }

            fn meta(&self, key: &str) -> Result<Option<Vec<u8>>> {
                catch_corruption(|| Ok(self.meta.get(key)?.map(|value| value.value().to_vec())))
            }

            fn metas(&self, prefix: &str) -> Result<Vec<Vec<u8>>> {
                let end = format!("{prefix}{}", char::MAX);
                catch_corruption(|| self.meta.range(prefix..&*end)?.map(|one| Ok(one?.1.value().to_vec())).collect())
            }

            fn streams(&self) -> Result<Vec<(StreamId, u32, String)>> {
                catch_corruption(|| {
                    let mut streams = Vec::new();
                    for entry in self.stream.iter()? {
                        let (id, value) = entry?;
                        let (group, name) = value.value();
                        let id = StreamId(Uuid::from_bytes(*id.value()));
                        if id != StreamId::of_name(name) {
                            return Err(Error::damaged("a stream has the name of another"));
                        }
                        streams.push((id, group, name.to_owned()));
                    }
                    Ok(streams)
                })
            }

            fn views(&self) -> Result<Vec<(String, Vec<u8>)>> {
                catch_corruption(|| {
                    let mut views = Vec::new();
                    for entry in self.view.iter()? {
                        let (name, definition) = entry?;
                        views.push((name.value().to_owned(), definition.value().to_vec()));
                    }
                    Ok(views)
                })
            }

            fn pending(&self) -> Result<Vec<Vec<u8>>> {
                catch_corruption(|| self.pending.iter()?.map(|entry| Ok(entry?.1.value().to_vec())).collect())
            }

            fn parts(&self, peer: &str) -> Result<Vec<Vec<u8>>> {
                catch_corruption(|| {
                    let parts = self.part.range((peer, 0)..=(peer, u64::MAX))?;
                    parts.map(|entry| Ok(entry?.1.value().to_vec())).collect()
                })
            }

            fn letters(&self) -> Result<Vec<(Accept, Vec<u8>)>> {
                catch_corruption(|| {
                    let mut letters = Vec::new();
                    for entry in self.letter.iter()? {
                        let (key, bundle) = entry?;
                        let accept = if key.value().ends_with(&[1]) { Accept::Any } else { Accept::Own };
                        letters.push((accept, bundle.value().to_vec()));
                    }
                    Ok(letters)
                })
            }

            fn letter(&self, key: &[u8; 39]) -> Result<Option<Vec<u8>>> {
                catch_corruption(|| Ok(self.letter.get(key)?.map(|bundle| bundle.value().to_vec())))
            }

            fn definers(&self) -> Result<BTreeSet<SiteId>> {
                let site = |bytes: &[u8; 16]| SiteId(Uuid::from_bytes(*bytes));
                catch_corruption(|| self.definer.iter()?.map(|entry| Ok(site(entry?.0.value()))).collect())
            }

            fn is_definer(&self, site: &Uuid) -> Result<bool> {
                catch_corruption(|| Ok(self.definer.get(site.as_bytes())?.is_some()))
            }

            fn consumer(&self, name: &str) -> Result<Option<Vec<u8>>> {
                catch_corruption(|| Ok(self.consumer.get(name)?.map(|value| value.value().to_vec())))
            }

            fn consumers(&self) -> Result<Vec<(String, Vec<u8>)>> {
                catch_corruption(|| {
                    let all = self.consumer.iter()?;
                    all.map(|entry| Ok(entry.map(|(name, kept)| (name.value().to_owned(), kept.value().to_vec()))?))
                        .collect()
                })
            }

            fn refused(&self) -> Result<Vec<(Dot, Refusal)>> {
                catch_corruption(|| {
                    let mut refused = Vec::new();
                    for entry in self.refused.iter()? {
                        let (key, value) = entry?;
                        let dot = Dot::from_bytes(&key.value()[..Dot::BYTES]).map_err(Error::damaged)?;
                        refused.push((dot, Refusal::decode(value.value())));
                    }
                    Ok(refused)
                })
            }
        }
    };
}

reader!(WriteTables<'_>);
reader!(ReadSnapshot);

#[deny(clippy::missing_trait_methods)]
impl Snapshot for ReadSnapshot {
    type Error = StoreError;

    fn heads(&self) -> Result<Vec<(LaneKey, Seq)>, StoreError> {
        Ok(self.lanes(None)?.into_iter().map(|(_, head)| (head.lane, head.last.seq)).collect())
    }

    fn clock(&self) -> Result<Clock, StoreError> {
        Ok(Reader::clock(self)?)
    }

    fn stream_name(&self, stream: StreamId) -> Result<Option<String>, StoreError> {
        let found = self.stream.get(stream.0.as_bytes()).map_err(Error::from)?;
        Ok(found.map(|value| value.value().1.to_owned()))
    }

    fn events(&self, lane: &LaneKey, from: Seq, to: Seq, bytes_max: u64) -> Result<Vec<Event>, StoreError> {
        let Some((number, _)) = Reader::lane(self, lane)? else { return Ok(Vec::new()) };
        let (mut events, mut bytes) = (Vec::new(), 0);
        self.each_event((number, lane), (from, to), &mut |_, mut event| {
            for_sending(std::slice::from_mut(&mut event), |dots| originals(self, dots))?;
            bytes += bytes_of(&event);
            events.push(event);
            Ok(bytes < bytes_max)
        })?;
        Ok(events)
    }

    fn coordinates(&self, lane: &LaneKey, from: Seq, to: Seq) -> Result<Vec<Coordinates>, StoreError> {
        Ok(self.events(lane, from, to, Coordinates::READ_BYTES)?.iter().map(Coordinates::of).collect())
    }

    fn spans(&self, site: SiteId, run: Run, transactions: &BTreeSet<Hlc>) -> Result<Vec<(Hlc, Hlc)>, StoreError> {
        let mut spans = Vec::new();
        for &xact in transactions {
            spans.extend(self.span_of(&TransactionId { site, run, xact })?.map(|greatest| (xact, greatest)));
        }
        Ok(spans)
    }

    fn holes(&self, lane: &LaneKey) -> Result<Vec<Hole>, StoreError> {
        Ok(self.lane_holes(lane)?)
    }

    fn orders(&self, stream: &str) -> Result<Option<BTreeSet<Dot>>, StoreError> {
        let orders = records(self, &format!("{}{}", meta_keys::ORDERS, StreamId::of_name(stream)))?;
        Ok(Some(orders.iter().map(|order| order.dot).collect()))
    }

    fn cuts(&self, stream: &str) -> Result<Option<Cuts>, StoreError> {
        let Some(system) = self.stream.get(system_stream().0.as_bytes()).map_err(Error::from)? else { return Ok(None) };
        let definitions = |key: &str, kind: &str| {
            let mut found = Vec::new();
            self.each_keyed(system.value().0, Some(hash(key.as_bytes())), &mut |_, place| {
                found.extend(self.event(place)?.filter(|one| one.kind == kind && one.key.as_deref() == Some(key)));
                Ok(true)
            })?;
            Ok::<_, Error>(found)
        };
        let (id, definers) = (StreamId::of_name(stream), self.definers()?);
        let cuts = definitions(&Cuts::key(id), HISTORY_CUT)?.into_iter().filter(|cut| definers.contains(&cut.dot.site));
        let is_history = !definitions(stream, TABLE_TRACKED)?.is_empty()
            || definitions(SCOPES_KEY, SCOPES_LISTED)?.iter().any(|event| lists_scope(event, stream));
        Ok(is_history.then(|| Cuts::of(id, cuts.map(|cut| cut.data))))
    }

    fn epochs(&self, epochs: &BTreeSet<Epoch>) -> Result<Vec<EpochRecord>, StoreError> {
        let mut records = Vec::with_capacity(epochs.len());
        for &epoch in epochs {
            records.extend(self.epoch_clock(&epoch)?.map(|clock| EpochRecord { epoch, clock }));
        }
        Ok(records)
    }
}

/// Returns the originals that are set aside for these dots.
pub(super) fn originals(reader: &dyn Reader, dots: &[Dot]) -> Result<Vec<Event>> {
    let mut events = Vec::new();
    for dot in dots {
        if let Some(bytes) = reader.meta(&meta_keys::original(dot))? {
            events.push(decode_event(*dot, &bytes)?);
        }
    }
    Ok(events)
}

/// Returns the records of orders to forget whose keys begin with a text.
pub(super) fn records(reader: &dyn Reader, prefix: &str) -> Result<Vec<Record>> {
    reader.metas(prefix)?.iter().map(|bytes| serde_json::from_slice(bytes).map_err(Error::damaged)).collect()
}

/// Returns the entries of the kept states of views.
pub fn kept_entries(reader: &dyn Reader) -> impl Entries<Error> {
    |prefix: &str| reader.metas(&meta_keys::kept(prefix))
}
