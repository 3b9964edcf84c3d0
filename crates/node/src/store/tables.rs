//! The tables of the file, and the encodings of their keys.
//!
//! | table | key | value |
//! |---|---|---|
//! | `meta` | a key in `words` | its value |
//! | `lane` | site, stream, lane (40 bytes) | lane number and last event: seq, hlc, chain (36 bytes) |
//! | `lane_key` | lane number | site, stream, lane |
//! | `event` | place: lane number (24 bits), seq (40 bits) | the event, encoded by `gundb_core::record::encode_event` |
//! | `id` | id (16 bytes), place (8 bytes) | nothing |
//! | `keyed` | group (4), hash of the key (8), place (8) | nothing |
//! | `epoch` | site, run, number (30 bytes) | its clock and later epochs of the run, packed by `gundb_core::epochs` |
//! | `epoch` | 22 zeros, id (30 bytes) | a baseline: a clock that such rows share |
//! | `span` | site, run, first stamp (30 bytes) | greatest stamp of a multi-stream transaction |
//! | `stream` | stream id | group and name |
//! | `definer` | a site whose definitions are trusted | nothing |
//! | `pending` | greatest stamp, site, run, first stamp, first dot (86 bytes) | a waiting transaction, as a bundle |
//! | `refused` | dot, chain (64 bytes) | the kind and the reason, encoded by `refusal` |
//! | `part` | peer and transaction, index | a part of a transaction, as a bundle |
//! | `letter` | site, run, number, part, accept (39 bytes) | a bundle that arrived too early |
//! | `view` | name | group and definition, as JSON |
//! | `row` | group, the row's key | the row's state, encoded by `gundb_core::fold` |
//! | `left_out` | group, place | why the view cannot fold the event |
//! | `consumer` | name | stream and position, as JSON |
//! | `anchor` | the file's length as redb sees it | zeros, which `lazy_file` explains |
//! | `probe` | nothing | a value that is removed before the commit, for the same purpose |
//!
//! A group is a number for the keys of a stream's events or of a view's rows. It is never reused.
//!
//! Invariant: numbers in keys are big-endian, so that keys sort by number.

use gundb_core::sync::message::Accept;
use gundb_core::{Chain, Dot, Epoch, Lane, LaneKey, Run, Seq, SiteId, StreamId, TransactionId};
use gundb_replication::{BundleId, PendingId};
use redb::TableDefinition;
use uuid::Uuid;

use crate::error::{Error, Result};

pub const META: TableDefinition<&str, &[u8]> = TableDefinition::new("meta");
pub const LANE: TableDefinition<&[u8; 40], &[u8; 36]> = TableDefinition::new("lane");
pub const LANE_KEY: TableDefinition<u32, &[u8; 40]> = TableDefinition::new("lane_key");
pub const EVENT: TableDefinition<u64, &[u8]> = TableDefinition::new("event");
pub const ID: TableDefinition<&[u8; 24], ()> = TableDefinition::new("id");
pub const KEYED: TableDefinition<&[u8; 20], ()> = TableDefinition::new("keyed");
pub const EPOCH: TableDefinition<&[u8; 30], &[u8]> = TableDefinition::new("epoch");
pub const SPAN: TableDefinition<&[u8; 30], u64> = TableDefinition::new("span");
pub const STREAM: TableDefinition<&[u8; 16], (u32, &str)> = TableDefinition::new("stream");
pub const DEFINER: TableDefinition<&[u8; 16], ()> = TableDefinition::new("definer");
pub const PENDING: TableDefinition<&[u8; 86], &[u8]> = TableDefinition::new("pending");
pub const REFUSED: TableDefinition<&[u8; 64], &str> = TableDefinition::new("refused");
pub const PART: TableDefinition<(&str, u64), &[u8]> = TableDefinition::new("part");
pub const LETTER: TableDefinition<&[u8; 39], &[u8]> = TableDefinition::new("letter");
pub const VIEW: TableDefinition<&str, &[u8]> = TableDefinition::new("view");
pub const ROW: TableDefinition<(u32, &[u8]), &[u8]> = TableDefinition::new("row");
pub const LEFT_OUT: TableDefinition<(u32, u64), &str> = TableDefinition::new("left_out");
pub const CONSUMER: TableDefinition<&str, &[u8]> = TableDefinition::new("consumer");
pub const ANCHOR: TableDefinition<u64, &[u8]> = TableDefinition::new("anchor");
pub const PROBE: TableDefinition<(), &[u8]> = TableDefinition::new("probe");

/// Position of an event: its lane's number and its seq, so that a lane's events are stored together, in order.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct EventAddress(pub u64);

const SEQ_BITS: u32 = 40;
/// Maximum lanes of a store, and events of a lane.
pub const LANES_MAX: u32 = 1 << 24;
pub const SEQS_MAX: Seq = 1 << SEQ_BITS;

impl EventAddress {
    /// Returns None if the store or the lane is full: a lane holds a trillion events.
    pub fn new(lane: u32, seq: Seq) -> Option<EventAddress> {
        (lane < LANES_MAX && seq < SEQS_MAX).then(|| EventAddress(u64::from(lane) << SEQ_BITS | seq))
    }

    pub fn lane(self) -> u32 {
        (self.0 >> SEQ_BITS) as u32
    }

    pub fn seq(self) -> Seq {
        self.0 & (SEQS_MAX - 1)
    }
}

/// Concatenates byte strings.
fn joined<const N: usize>(parts: &[&[u8]]) -> [u8; N] {
    let mut bytes = [0; N];
    let mut rest = bytes.as_mut_slice();
    for part in parts {
        let (place, after) = rest.split_at_mut(part.len());
        place.copy_from_slice(part);
        rest = after;
    }
    bytes
}

fn run_bytes(run: Run) -> [u8; 6] {
    let bytes = run.number().to_be_bytes();
    [bytes[2], bytes[3], bytes[4], bytes[5], bytes[6], bytes[7]]
}

pub fn lane_bytes(lane: &LaneKey) -> [u8; 40] {
    joined(&[lane.site.0.as_bytes(), lane.stream.0.as_bytes(), &lane.lane.to_bits().to_be_bytes()])
}

pub fn lane_of(bytes: &[u8; 40]) -> Result<LaneKey> {
    let (site, rest) = bytes.split_at(16);
    let (stream, lane) = rest.split_at(16);
    let uuid = |bytes: &[u8]| Uuid::from_slice(bytes).map_err(Error::damaged);
    let bits = lane.try_into().map(u64::from_be_bytes).map_err(Error::damaged)?;
    let lane = Lane::from_bits(bits).ok_or_else(|| Error::damaged("a lane without a run"))?;
    Ok(LaneKey { site: SiteId(uuid(site)?), stream: StreamId(uuid(stream)?), lane })
}

pub fn id_bytes(id: &Uuid, place: EventAddress) -> [u8; 24] {
    joined(&[id.as_bytes(), &place.0.to_be_bytes()])
}

pub fn place_in_id(bytes: &[u8; 24]) -> EventAddress {
    EventAddress(last_u64(bytes))
}

/// Returns the hash that indexes a key's events. Readers must compare the key itself too.
pub fn hash(key: &[u8]) -> u64 {
    last_u64(&gundb_core::record::key_hash(key))
}

pub fn keyed_bytes(group: u32, hash: u64, place: EventAddress) -> [u8; 20] {
    joined(&[&group.to_be_bytes(), &hash.to_be_bytes(), &place.0.to_be_bytes()])
}

pub fn hash_in_keyed(bytes: &[u8; 20]) -> u64 {
    last_u64(&bytes[..12])
}

pub fn place_in_keyed(bytes: &[u8; 20]) -> EventAddress {
    EventAddress(last_u64(bytes))
}

fn last_u64(bytes: &[u8]) -> u64 {
    bytes.last_chunk().map_or(0, |last| u64::from_be_bytes(*last))
}

pub fn epoch_bytes(epoch: &Epoch) -> [u8; 30] {
    joined(&[epoch.site.0.as_bytes(), &run_bytes(epoch.run), &epoch.number.to_be_bytes()])
}

pub fn epoch_number(bytes: &[u8; 30]) -> u64 {
    last_u64(bytes)
}

pub fn transaction_bytes(id: &TransactionId) -> [u8; 30] {
    joined(&[id.site.0.as_bytes(), &run_bytes(id.run), &id.xact.to_bits().to_be_bytes()])
}

pub fn numbered_bytes(site: SiteId, run: Run, number: u64) -> [u8; 30] {
    joined(&[site.0.as_bytes(), &run_bytes(run), &number.to_be_bytes()])
}

/// The last byte says whose events the sender may deliver: 1 for those of any site.
pub fn letter_bytes(id: &BundleId, part: u64) -> [u8; 39] {
    let accept = [u8::from(id.accept == Accept::Any)];
    joined(&[&numbered_bytes(id.site, id.run, id.number), &part.to_be_bytes(), &accept])
}

pub fn refused_bytes(dot: &Dot, chain: &Chain) -> [u8; 64] {
    joined(&[&dot.to_bytes(), &chain.0])
}

pub fn waiter_bytes(waiter: &PendingId) -> [u8; 86] {
    joined(&[&waiter.ends.to_bits().to_be_bytes(), &transaction_bytes(&waiter.id), &waiter.first.to_bytes()])
}

// Name up to version 0.3.4.
#[doc(hidden)]
pub use EventAddress as Place;
