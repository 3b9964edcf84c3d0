//! A transaction that is sent in parts.

use crate::replication_set::Range;
use gundb_core::sync::transfer::Partial;
use gundb_core::{Clock, EpochRecord, Hlc, TransactionId};

#[derive(Debug)]
pub(super) struct Large {
    pub transaction: TransactionId,
    pub ends: Hlc,
    pub ranges_left: Vec<Range>,
    /// The events in the parts so far.
    pub content: Clock,
    /// Epochs for the next part.
    pub epochs: Vec<EpochRecord>,
    pub requires: Clock,
    /// The index of the next part.
    pub next: u64,
    /// Approximate number of events that the receiver lacks, in this transaction and after it.
    pub lacking: u64,
}

impl Large {
    /// Skips the parts that the receiver has stored. Returns false if they are not the beginnings of these lanes, as
    /// after a change of filters.
    pub fn resume(&mut self, stored: &Partial) -> bool {
        let (mut left, mut content, mut events) = (Vec::new(), Clock::new(), 0);
        for range in &self.ranges_left {
            let mut last = range.last_dot();
            last.seq = stored.content.get(last.site, last.stream, last.lane).clamp(range.first - 1, range.last);
            events += last.seq + 1 - range.first;
            content.extend((last.seq >= range.first).then_some(last));
            left.extend((last.seq < range.last).then_some(Range { first: last.seq + 1, ..*range }));
        }
        let fits = content == stored.content && events == stored.events && (1..=events).contains(&stored.parts);
        if !fits || left.is_empty() {
            return false;
        }
        self.ranges_left = left;
        self.content = content;
        self.next = stored.parts;
        self.lacking = self.lacking.saturating_sub(events);
        // They went with the first part.
        self.epochs.clear();
        true
    }
}
