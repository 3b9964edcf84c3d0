//! Cache of events that this transaction has just stamped, so that views need not read a few events back from the lane.
//!
//! Must hold: the cached events follow each other in one lane without a gap, and are used only while the last of them
//! is the lane's head as the transaction holds it. Whatever makes the head doubtful (a rollback to a savepoint, a row
//! that may vanish) clears the cache too, and then the lane is read.

use crate::pg::scan::Stored;
use gundb_core::fold::EventPosition;
use gundb_core::{Chain, Hlc, Lane};
use std::ops::Range;
use uuid::Uuid;

/// Maximum events in the cache. More are read back: scanning a lane costs little per event.
const EVENTS_MAX: usize = 64;
const BYTES_MAX: usize = 256 << 10;

/// The latest events of one lane.
#[derive(Default)]
pub struct EventCache {
    /// The stream's table and the lane.
    place: Option<(u32, Lane)>,
    events: Vec<CachedEvent>,
    /// Types and keys, concatenated.
    texts: String,
    /// Data and meta, concatenated.
    bytes: Vec<u8>,
    /// True if there were more events than the cache takes.
    is_full: bool,
}

struct CachedEvent {
    mark: EventPosition,
    xact: Hlc,
    chain: Chain,
    salt: [u8; 16],
    id: Uuid,
    kind: Range<usize>,
    key: Option<Range<usize>>,
    data: Range<usize>,
    meta: Range<usize>,
}

impl EventCache {
    pub const NONE: EventCache =
        EventCache { place: None, events: Vec::new(), texts: String::new(), bytes: Vec::new(), is_full: false };

    /// Adds an event that was stamped for a table.
    pub fn keep(&mut self, table: u32, event: &Stored) {
        let place = Some((table, event.mark.lane));
        if self.place != place || self.events.last().is_some_and(|last| last.mark.seq + 1 != event.mark.seq) {
            self.clear();
            self.place = place;
        }
        let bytes = event.kind.len() + event.key.map_or(0, str::len) + event.data.len() + event.meta.len();
        if self.is_full || self.events.len() == EVENTS_MAX || self.texts.len() + self.bytes.len() + bytes > BYTES_MAX {
            *self = EventCache { place, is_full: true, ..EventCache::NONE };
            return;
        }
        let texts = &mut self.texts;
        let mut text = |text: &str| {
            texts.push_str(text);
            texts.len() - text.len()..texts.len()
        };
        let (kind, key) = (text(event.kind), event.key.map(&mut text));
        let kept = &mut self.bytes;
        kept.reserve(event.data.len() + event.meta.len());
        let mut bytes = |bytes: &[u8]| {
            kept.extend_from_slice(bytes);
            kept.len() - bytes.len()..kept.len()
        };
        let (data, meta) = (bytes(event.data), bytes(event.meta));
        let Stored { mark, xact, chain, salt, id, .. } = *event;
        self.events.push(CachedEvent { mark, xact, chain, salt, id, kind, key, data, meta });
    }

    pub fn clear(&mut self) {
        *self = EventCache::NONE;
    }

    /// Takes the events out of the cache, if they are all that the lane has after `after` and up to the head.
    pub fn take(&mut self, table: u32, lane: Lane, after: u64, head: Option<u64>) -> Option<EventCache> {
        let taken = core::mem::replace(self, EventCache::NONE);
        let (first, last) = (taken.events.first()?.mark.seq, taken.events.last()?.mark.seq);
        (taken.place == Some((table, lane)) && first == after + 1 && Some(last) == head).then_some(taken)
    }

    /// The events in order.
    pub fn iter(&self) -> impl Iterator<Item = Stored<'_>> {
        self.events.iter().map(|kept| Stored {
            mark: kept.mark,
            xact: kept.xact,
            chain: kept.chain,
            salt: kept.salt,
            id: kept.id,
            kind: &self.texts[kept.kind.clone()],
            key: kept.key.clone().map(|key| &self.texts[key]),
            data: &self.bytes[kept.data.clone()],
            meta: &self.bytes[kept.meta.clone()],
        })
    }
}
