//! The events that one direction of a session sends: which lanes, and which of their transactions now.
//!
//! Invariants: all events of a transaction that the link carries are sent at once. If a transaction is left out, so is
//! everything that follows it in one of its lanes; if the receiver refused it, so is everything that depends on it.
//! Transactions that are held back for a moment are named in `requires` of the bundles that may depend on them: a
//! receiver that lacks them says so, and is sent them.

use std::collections::{BTreeMap, BTreeSet};

use uuid::Uuid;

use gundb_core::forget::is_shortened;
use gundb_core::hole::Hole;
use gundb_core::retention::{HoleLimits, Window};
use gundb_core::sync::filter::{Filter, Flow};
use gundb_core::sync::message::{Accept, Hello};
use gundb_core::{
    Clock, Dot, Epoch, EpochRecord, Event, Hlc, LaneKey, Run, Seq, SiteId, StreamId, Transaction, TransactionId,
};

/// Former name of [`ReplicationSet`].
#[doc(hidden)]
pub type Scope = ReplicationSet;

/// The events that one site sends to another.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ReplicationSet {
    /// The streams that the link carries.
    pub flow: Flow,
    /// The sending site.
    pub own: SiteId,
    /// The receiving site and its run. No other site writes to the lanes of that run, so they are never sent.
    pub receiver: (SiteId, Run),
    /// Authors whose events the receiver accepts over this link; None if it has not said so yet.
    pub receiver_accepts: Option<Accept>,
    /// False if the receiver speaks only protocol 1. Shortened events are then withheld, with all that depends on them.
    pub reads_shortened: bool,
    /// False if the receiver speaks no protocol after 3. A lane then stops at its first carried row.
    pub reads_cuts: bool,
    /// Lanes in which the receiver refused an event: nothing is sent from that seq on.
    pub blocked: BTreeMap<LaneKey, Seq>,
    /// Transactions that are held back for a moment, since the receiver probably gets them from another peer.
    pub hold_back: Option<HoldBack>,
    /// Set if epochs may be sent as differences from stored ones. Lists the runs that need no such base, since an
    /// epoch of theirs was sent in this session.
    pub runs_with_base: Option<BTreeSet<(SiteId, Run)>>,
    /// The streams and groups in which the receiver takes holes; None if it will never say, and is offered all.
    pub holes: Option<BTreeMap<StreamId, HoleLimits>>,
}

/// Transactions that are held back: those whose events are all in `streams`, and whose greatest stamp is `from` or
/// later.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct HoldBack {
    /// Streams that the receiver gets from another peer, each with the site that writes the events.
    pub streams: BTreeSet<(SiteId, StreamId)>,
    /// The least stamp of a transaction that is held back.
    pub from: Hlc,
    /// Events that the receiver has asked for. They are sent at once.
    pub requested: Clock,
}

impl HoldBack {
    /// Returns whether a transaction that wrote these events is held back.
    fn applies_to(&self, greatest_stamp: Hlc, ranges: &[Range]) -> bool {
        let is_in_streams = |range: &Range| self.streams.contains(&(range.lane.site, range.lane.stream));
        let is_requested =
            |range: &Range| self.requested.get(range.lane.site, range.lane.stream, range.lane.lane) >= range.first;
        greatest_stamp >= self.from && ranges.iter().all(is_in_streams) && !ranges.iter().any(is_requested)
    }
}

/// Consecutive events of one lane.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct Range {
    /// The lane.
    pub lane: LaneKey,
    /// The seq of the first event.
    pub first: Seq,
    /// The seq of the last event.
    pub last: Seq,
}

impl Range {
    /// The last event.
    pub fn last_dot(&self) -> Dot {
        Dot { site: self.lane.site, stream: self.lane.stream, lane: self.lane.lane, seq: self.last }
    }
}

/// A sender's request to the store; it is answered from one snapshot.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Query {
    /// The next transactions.
    Next {
        /// Events that the receiver has. Each lane is read from the next event on.
        after: Clock,
        /// Restricts what is sent to the receiver.
        scope: ReplicationSet,
        /// Approximate maximum size in bytes. A single transaction that is larger is answered by [`Page::Large`].
        bytes_max: u64,
    },
    /// The next events of a large transaction.
    Part {
        /// The transaction.
        transaction: TransactionId,
        /// Its events that have not been read yet.
        ranges: Vec<Range>,
        /// Approximate maximum size in bytes. At least one event is read.
        bytes_max: u64,
    },
}

/// The store's answer to a [`Query`].
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Page {
    /// Whole transactions, in the order of their greatest stamps.
    Transactions {
        /// The transactions that [`PageFilter::passes`] let through.
        transactions: Vec<Transaction>,
        /// The epochs that their events refer to.
        epochs: Vec<EpochRecord>,
        /// Epochs that the receiver has stored, since it holds events that refer to them; at most one of a run.
        bases: Vec<EpochRecord>,
        /// The result of [`PageFilter::requires`].
        requires: Clock,
        /// There may be more to read now.
        more: bool,
        /// Transactions were held back.
        held_back: bool,
        /// Number of own events that may not leave yet, for an unknown time. The receiver is told of them as a backlog.
        unreleased: u64,
        /// The first shortened event that the receiver cannot be sent.
        withheld: Option<Dot>,
        /// Holes before events of the page, and those at which lanes stop because the receiver does not take them.
        holes: Vec<Hole>,
        /// Approximate number of events that the receiver lacks, those of the page included.
        lacking: u64,
    },
    /// The next transaction is too large for a bundle.
    Large {
        /// The transaction.
        transaction: TransactionId,
        /// Its greatest stamp, over all streams.
        ends: Hlc,
        /// Its events, lane by lane.
        ranges: Vec<Range>,
        /// The epochs that they refer to.
        epochs: Vec<EpochRecord>,
        /// The result of [`PageFilter::requires`] for the transaction's greatest stamp.
        requires: Clock,
        /// Holes, as for whole transactions.
        holes: Vec<Hole>,
        /// Approximate number of events that the receiver lacks, those of the transaction included.
        lacking: u64,
    },
    /// The next events of a large transaction.
    Part {
        /// The events, in the order of the ranges.
        events: Vec<Event>,
        /// Its events that are still to be read.
        ranges_left: Vec<Range>,
    },
}

/// Maximum number of epochs that are read at once.
const EPOCHS_AT_ONCE: usize = 16;
/// Maximum entries of all epoch clocks of a page, unless it has only one transaction. Both ends hold them whole
/// in memory.
const ENTRIES_MAX: usize = 1_000_000;
/// The same for the first epoch of each run, which may be sent whole. Releases before 0.4.0 take twice as many in all
/// clocks of a bundle, the sender's included.
const WHOLE_ENTRIES_MAX: usize = 500_000;

impl Page {
    /// Returns a page of transactions that passed the filter, or as many of them as their epochs leave room for.
    /// `epochs_of` reads epochs; it leaves out those that are not known.
    pub fn of<E>(
        mut transactions: Vec<Transaction>,
        filter: &PageFilter<'_>,
        mut more: bool,
        epochs_of: impl FnMut(&BTreeSet<Epoch>) -> Result<Vec<EpochRecord>, E>,
    ) -> Result<Page, E> {
        let (count, epochs) = fitting(&transactions, epochs_of)?;
        more |= count < transactions.len();
        transactions.truncate(count);
        let greatest = transactions.iter().map(Transaction::greatest_stamp).max();
        let requires = greatest.map_or_else(Clock::new, |greatest| filter.requires(greatest));
        Ok(Page::Transactions {
            transactions,
            epochs,
            bases: Vec::new(),
            requires,
            more,
            held_back: filter.holds_back(),
            unreleased: 0,
            withheld: filter.withheld,
            holes: Vec::new(),
            lacking: 0,
        })
    }
}

/// Returns the number of transactions whose epochs fit into a page, at least one, and those epochs.
fn fitting<E>(
    transactions: &[Transaction],
    mut epochs_of: impl FnMut(&BTreeSet<Epoch>) -> Result<Vec<EpochRecord>, E>,
) -> Result<(usize, Vec<EpochRecord>), E> {
    let (mut epochs, mut entries, mut at_once) = (Vec::new(), 0, 1);
    let (mut runs, mut whole_entries) = (BTreeSet::new(), 0);
    // The wanted epochs, each with the first transaction that refers to it.
    let (mut told, mut wanted) = (BTreeSet::new(), BTreeMap::new());
    for (at, transaction) in transactions.iter().enumerate() {
        let new = transaction.events.iter().map(Event::epoch_id).filter(|epoch| told.insert(*epoch));
        wanted.extend(new.map(|epoch| (epoch, at)));
        if wanted.len() < at_once && at + 1 < transactions.len() {
            continue;
        }
        let wanted = std::mem::take(&mut wanted);
        let first_use = |record: &EpochRecord| wanted.get(&record.epoch).copied().unwrap_or(at);
        let mut found = epochs_of(&wanted.keys().copied().collect())?;
        found.sort_by_key(first_use);
        let too_many = found.iter().find(|record| {
            entries += record.clock.len();
            if runs.insert((record.epoch.site, record.epoch.run)) {
                whole_entries += record.clock.len();
            }
            (entries > ENTRIES_MAX || whole_entries > WHOLE_ENTRIES_MAX) && first_use(record) > 0
        });
        let end = too_many.map(first_use);
        epochs.extend(found.into_iter().filter(|record| end.is_none_or(|end| first_use(record) < end)));
        if let Some(end) = end {
            return Ok((end, epochs));
        }
        at_once = if entries > ENTRIES_MAX / EPOCHS_AT_ONCE { 1 } else { EPOCHS_AT_ONCE };
    }
    Ok((transactions.len(), epochs))
}

impl Page {
    /// Returns the page of a store that has nothing to send.
    pub(crate) fn nothing() -> Page {
        let (transactions, epochs, bases, requires) = (Vec::new(), Vec::new(), Vec::new(), Clock::new());
        Page::Transactions {
            transactions,
            epochs,
            bases,
            requires,
            more: false,
            held_back: false,
            unreleased: 0,
            withheld: None,
            holes: Vec::new(),
            lacking: 0,
        }
    }
}

impl ReplicationSet {
    /// Returns the events that the site with the hello `mine` sends to the one with the hello `theirs`.
    pub fn new(mine: &Hello, theirs: &Hello) -> ReplicationSet {
        ReplicationSet {
            flow: Flow { push: mine.push.clone(), pull: theirs.pull.clone() },
            own: mine.site,
            receiver: (theirs.site, theirs.run),
            receiver_accepts: Some(theirs.accept),
            reads_shortened: theirs.reads_shortened(),
            reads_cuts: theirs.protocol.1 >= 4,
            holes: Some(
                Window::of_hello(theirs)
                    .iter()
                    .map(|window| (window.0.stream_id(), window.limits(mine, theirs)))
                    .collect(),
            ),
            blocked: BTreeMap::new(),
            hold_back: None,
            runs_with_base: None,
        }
    }

    /// Returns the events that the site with the hello `mine` sends by courier to one that has not sent a hello yet.
    pub fn before_hello(mine: &Hello) -> ReplicationSet {
        ReplicationSet {
            flow: Flow { push: mine.push.clone(), pull: Filter::all() },
            own: mine.site,
            receiver: (SiteId(Uuid::nil()), mine.run),
            receiver_accepts: None,
            // A hello may never come. An earlier release refuses such a bundle by its version.
            reads_shortened: true,
            reads_cuts: true,
            holes: Some(BTreeMap::new()),
            blocked: BTreeMap::new(),
            hold_back: None,
            runs_with_base: None,
        }
    }

    /// Returns whether the receiver is known, unlike that of an export for anybody.
    pub(crate) fn has_receiver(&self) -> bool {
        !self.receiver.0.0.is_nil()
    }

    /// Returns whether the receiver can read an event.
    pub(crate) fn can_read(&self, event: &Event) -> bool {
        self.reads_shortened || !is_shortened(event)
    }

    /// Returns whether the events of a lane are sent. `stream_name` is the name of the lane's stream.
    pub fn ships(&self, stream_name: &str, lane: &LaneKey) -> bool {
        self.accepts(lane.site) && self.may_ship(stream_name, lane)
    }

    /// Returns whether the receiver accepts the events of a site.
    pub(crate) fn accepts(&self, site: SiteId) -> bool {
        site == self.own || self.receiver_accepts == Some(Accept::Any)
    }

    /// Returns whether the events of a lane are sent if the receiver accepts them.
    fn may_ship(&self, stream_name: &str, lane: &LaneKey) -> bool {
        !self.is_receivers(lane) && self.flow.matches(stream_name)
    }

    /// Returns the events that the receiver must hold before it applies the first bundle of the events after `since`.
    /// `holds` is what the sender holds, `stream_names` are the names of all streams that it knows.
    ///
    /// Only events that the sender can send are included: the receiver would wait for ever for others. As long as the
    /// receiver has not said whose events it accepts, it is sent only the sender's own. These may depend on events of
    /// others, which are sent next if the receiver accepts them.
    pub fn requirement<N: AsRef<str>>(
        &self,
        since: &Clock,
        holds: &Clock,
        stream_names: &BTreeMap<StreamId, N>,
    ) -> Clock {
        let is = |dot: &Dot, rule: fn(&ReplicationSet, &str, &LaneKey) -> bool| {
            let lane = LaneKey { site: dot.site, stream: dot.stream, lane: dot.lane };
            stream_names.get(&dot.stream).is_some_and(|name| rule(self, name.as_ref(), &lane))
        };
        let sent = since.meet(holds);
        let sent = sent.iter().filter(|dot| is(dot, ReplicationSet::ships));
        let sent_next =
            |dot: &Dot| self.receiver_accepts.is_none() && dot.site != self.own && is(dot, ReplicationSet::may_ship);
        sent.chain(holds.iter().filter(sent_next)).collect()
    }

    /// Returns whether a lane belongs to the receiver's present run, which holds all that it wrote. It may have lost
    /// events of earlier runs.
    fn is_receivers(&self, lane: &LaneKey) -> bool {
        (lane.site, lane.lane.run()) == self.receiver
    }
}

/// Decides which transactions go into a page. It is given each transaction of the lanes that are sent, in the order of
/// their greatest stamps.
#[derive(Debug)]
pub struct PageFilter<'a> {
    scope: &'a ReplicationSet,
    /// Lanes of transactions that the receiver refused, or would refuse, each from the first such event on.
    refused: BTreeMap<LaneKey, Seq>,
    /// Lanes of transactions that are held back, each from the first such event on.
    held_lanes: BTreeMap<LaneKey, Seq>,
    /// The first stamp of each transaction that is held back, and its last event in each lane.
    held_back: Vec<(Hlc, Vec<Dot>)>,
    /// The first shortened event that the receiver cannot read.
    withheld: Option<Dot>,
    /// Lanes of transactions that have such an event or depend on one, each from the first of them on.
    withheld_lanes: BTreeMap<LaneKey, Seq>,
}

impl<'a> PageFilter<'a> {
    /// A filter for one page.
    pub fn new(scope: &'a ReplicationSet) -> PageFilter<'a> {
        PageFilter {
            scope,
            refused: scope.blocked.clone(),
            held_lanes: BTreeMap::new(),
            held_back: Vec::new(),
            withheld: None,
            withheld_lanes: BTreeMap::new(),
        }
    }

    /// Returns whether [`PageFilter::passes`] needs the clocks of a transaction's epochs.
    pub fn asks_what_was_seen(&self) -> bool {
        !self.refused.is_empty() || self.withheld.is_some()
    }

    /// Returns whether a transaction is withheld, because the receiver cannot read its event `unreadable`, or an event
    /// that its author had seen. Ask this before [`PageFilter::passes`].
    pub fn withholds<'b>(
        &mut self,
        transaction: &TransactionId,
        unreadable: Option<Dot>,
        ranges: &[Range],
        seen: impl IntoIterator<Item = &'b Clock>,
    ) -> bool {
        let is_of_run = |lane: &LaneKey| (lane.site, lane.lane.run()) == (transaction.site, transaction.run);
        let is_withheld = unreadable.is_some()
            || self.withheld_lanes.keys().any(is_of_run)
            || seen.into_iter().any(|clock| has_seen(clock, &self.withheld_lanes));
        if is_withheld {
            self.withheld = self.withheld.or(unreadable);
            leave_out(ranges, &mut self.withheld_lanes);
        }
        is_withheld
    }

    /// Returns whether the rest of a lane is withheld.
    pub fn withholds_rest_of(&self, lane: &LaneKey) -> bool {
        self.withheld_lanes.contains_key(lane)
    }

    /// Returns whether a transaction goes into the page. `ranges` are its events in the lanes that are sent, `seen` the
    /// clocks of its epochs, if they are needed.
    pub fn passes<'b>(
        &mut self,
        transaction: &TransactionId,
        greatest_stamp: Hlc,
        ranges: &[Range],
        seen: impl IntoIterator<Item = &'b Clock>,
    ) -> bool {
        // The receiver could not tell that this depends on a refused event if it had never heard of that event.
        if follows(ranges, &self.refused) || seen.into_iter().any(|clock| has_seen(clock, &self.refused)) {
            leave_out(ranges, &mut self.refused);
            return false;
        }
        let is_held_back = |hold_back: &HoldBack| hold_back.applies_to(greatest_stamp, ranges);
        if follows(ranges, &self.held_lanes) || self.scope.hold_back.as_ref().is_some_and(is_held_back) {
            leave_out(ranges, &mut self.held_lanes);
            self.held_back.push((transaction.xact, ranges.iter().map(Range::last_dot).collect()));
            return false;
        }
        true
    }

    /// Returns whether transactions were held back.
    pub fn holds_back(&self) -> bool {
        !self.held_back.is_empty()
    }

    /// Returns events that are held back and that transactions up to `greatest_stamp` may depend on.
    pub fn requires(&self, greatest_stamp: Hlc) -> Clock {
        let earlier = self.held_back.iter().filter(|(first_stamp, _)| *first_stamp < greatest_stamp);
        earlier.flat_map(|(_, dots)| dots).copied().collect()
    }
}

/// Returns whether a transaction follows an event that is left out, in one of its lanes.
fn follows(ranges: &[Range], left_out: &BTreeMap<LaneKey, Seq>) -> bool {
    ranges.iter().any(|range| left_out.get(&range.lane).is_some_and(|from| range.last >= *from))
}

fn has_seen(clock: &Clock, left_out: &BTreeMap<LaneKey, Seq>) -> bool {
    left_out.iter().any(|(lane, from)| clock.get(lane.site, lane.stream, lane.lane) >= *from)
}

fn leave_out(ranges: &[Range], left_out: &mut BTreeMap<LaneKey, Seq>) {
    for range in ranges {
        let from = left_out.entry(range.lane).or_insert(range.first);
        *from = range.first.min(*from);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use gundb_core::{Chain, Lane};
    use uuid::Uuid;

    /// Returns how many of 40 transactions of some runs fit into a page, if each has an epoch with so many entries.
    fn count_fitting(runs: u64, entries: u64) -> usize {
        let (site, stream, hlc) = (SiteId(Uuid::nil()), StreamId(Uuid::nil()), Hlc::MIN);
        let dot = |run| Dot { site, stream, lane: Lane::new(Run::new(run).unwrap(), 0), seq: 1 };
        let clock: Clock = (1..=entries).map(dot).collect();
        let transaction = |epoch| {
            let (dot, id, chain, salt) = (dot(1 + epoch % runs), Uuid::nil(), Chain([0; 16]), [0; 16]);
            let (kind, key, data, meta) = (String::new(), None, String::new(), String::new());
            let event = Event { dot, hlc, xact: hlc, epoch, id, kind, key, data, meta, salt, chain };
            Transaction { id: TransactionId { site, run: dot.lane.run(), xact: hlc }, events: vec![event], ends: hlc }
        };
        // Later transactions have smaller epochs, so that these are found in another order than they are used.
        let transactions: Vec<_> = (0..40).rev().map(transaction).collect();
        let record = |epoch: &Epoch| EpochRecord { epoch: *epoch, clock: clock.clone() };
        let (count, epochs) = fitting::<()>(&transactions, |wanted| Ok(wanted.iter().map(record).collect())).unwrap();
        let used: BTreeSet<_> = transactions[..count].iter().map(|one| one.events[0].epoch_id()).collect();
        assert_eq!(used, epochs.iter().map(|record| record.epoch).collect());
        count
    }

    #[test]
    fn page_ends_before_its_epochs_exceed_what_the_receiver_takes() {
        assert_eq!(count_fitting(40, 10), 40);
        assert_eq!(count_fitting(40, 60_000), 8);
        assert_eq!(count_fitting(40, 180_000), 2);
        assert_eq!(count_fitting(1, 180_000), 5);
        assert_eq!(count_fitting(3, 1_100_000), 1);
    }
}
