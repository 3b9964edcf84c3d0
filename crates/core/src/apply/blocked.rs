//! Transactions that were not taken, and the events that depend on them.

use std::collections::BTreeMap;

use crate::apply::{LaneId, place};
use crate::clock::Clock;
use crate::context::Epoch;
use crate::event::{Event, TransactionId};
use crate::hlc::Hlc;
use crate::id::{Dot, Run, Seq, SiteId};

/// Waiting or refused transactions, reduced to what is needed to find the events that depend on them.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct BlockedTransactions {
    /// First event that was not taken, in each lane.
    lanes: BTreeMap<LaneId, Seq>,
    runs: BTreeMap<(SiteId, Run), OfRun>,
}

/// The transactions of one run.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
struct OfRun {
    /// Least first stamp of the transactions. Their author has seen this one before it wrote anything with a greater
    /// stamp.
    least: Hlc,
    count: usize,
}

impl BlockedTransactions {
    /// Returns whether there are no transactions.
    pub fn is_empty(&self) -> bool {
        self.runs.is_empty()
    }

    /// Adds a transaction, with its first event in each lane.
    pub fn add(&mut self, transaction: &TransactionId, firsts: impl IntoIterator<Item = Dot>) {
        let run = self.runs.entry((transaction.site, transaction.run)).or_insert(OfRun { least: Hlc::MAX, count: 0 });
        *run = OfRun { least: transaction.xact.min(run.least), count: run.count + 1 };
        for dot in firsts {
            let first = self.lanes.entry(place(&dot)).or_insert(dot.seq);
            *first = dot.seq.min(*first);
        }
    }

    /// Returns the number of transactions of the same run.
    pub(super) fn of_run(&self, transaction: &TransactionId) -> usize {
        self.runs.get(&(transaction.site, transaction.run)).map_or(0, |run| run.count)
    }

    /// Returns whether an older transaction of the same run is among these: the author of `transaction` has seen it.
    pub(super) fn has_before(&self, transaction: &TransactionId) -> bool {
        let run = self.runs.get(&(transaction.site, transaction.run));
        run.is_some_and(|run| transaction.xact > run.least)
    }

    /// Returns the first event of a transaction whose author may have seen one of these transactions.
    pub(super) fn effect(
        &self,
        transaction: &TransactionId,
        events: &[Event],
        epoch_clock: impl Fn(&Epoch) -> Option<Clock>,
    ) -> Option<Dot> {
        if self.is_empty() {
            return None;
        }
        let since = self.runs.get(&(transaction.site, transaction.run));
        let mut clocks: BTreeMap<u64, bool> = BTreeMap::new();
        let mut has_seen = |event: &Event| {
            *clocks.entry(event.epoch).or_insert_with(|| {
                // If the epoch's clock is not known, assume that the author has seen them.
                epoch_clock(&event.epoch_id()).is_none_or(|clock| {
                    self.lanes.iter().any(|(&(site, stream, lane), first)| clock.get(site, stream, lane) >= *first)
                })
            })
        };
        let is_effect = |event: &&Event| since.is_some_and(|run| event.hlc > run.least) || has_seen(event);
        events.iter().find(is_effect).map(|event| event.dot)
    }
}
