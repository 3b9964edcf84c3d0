//! The sending end of one direction: asks for pages of events, and makes bundles of them.
//!
//! Invariants: a bundle's digest is that of the clock that its receiver has once everything sent before has arrived.
//! Pages are read from that clock on, so a bundle that the receiver accepts lacks no cause that this link carries. A
//! page that was read before the sender had to go back is dropped, since it builds on bundles that did not arrive.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use crate::epoch_deltas::EpochDeltas;
use crate::replication_set::{HoldBack, Page, Query, Range, ReplicationSet};
use crate::session::abridgement::is_abridged;
use crate::session::has_come;
use crate::session::large::Large;
use crate::session::pace::{Load, Pace};
use crate::{left_streams, recovery, row_security, withheld};
use gundb_core::bundle::{Bundle, EpochPart, From, Part};
use gundb_core::sync::message::{Abridgement, Hello, Outcome, Receipt, Refused};
use gundb_core::sync::transfer::{Change, Partial};
use gundb_core::{Clock, Dot, Event, Hlc, LaneKey, SiteId, StreamId, Transaction};

/// Approximate maximum bytes of a bundle before compression.
pub const BUNDLE_BYTES: u64 = 1 << 20;
/// Maximum number of bundles in flight.
pub const BUNDLES_MAX: usize = 8;
/// Maximum bytes in flight.
pub const BYTES_MAX: u64 = 16 << 20;
/// Number of events in a bundle that delay the next one by a millisecond, up to [`GATHER_MS`]. Under load, a few large
/// bundles cost both ends less than many small ones; otherwise a bundle leaves at once.
const GATHER_EVENTS: u64 = 2;
/// Maximum delay for gathering events into a larger bundle.
pub const GATHER_MS: u64 = 20;
/// Delay for events that the receiver probably gets from another peer.
pub const HOLD_MS: u64 = 250;
/// Time after which a stream no longer counts as one that the receiver gets from another peer, unless more of its
/// events come from there.
pub const ELSEWHERE_MS: u64 = 5_000;
/// Time after which a receiver with a gap is asked whether it has got the missing events elsewhere.
const GAP_MS: u64 = 60_000;
/// A seq that no lane reaches.
const SEQ_MAX: u64 = i64::MAX as u64;

/// The sending end of one direction.
#[derive(Debug)]
pub struct Sender {
    mine: Hello,
    theirs: Hello,
    scope: ReplicationSet,
    /// Number of the last bundle.
    number: u64,
    /// Number of the first bundle since the sender last began or went back. Outcomes of earlier bundles no longer
    /// matter.
    first: u64,
    /// Events that the receiver will have when all bundles in flight have arrived: those in its hello or its last
    /// [`Outcome::Again`], joined with everything sent since.
    presumed: Clock,
    /// The same, without the bundles in flight.
    received: Clock,
    /// Events in the receiver's hello.
    initial: Clock,
    on_the_way: VecDeque<Sent>,
    /// Events that the receiver holds, by its hello, its receipts and the bundles that it sent.
    holds: Clock,
    /// True until the first receipt, if that completes an abridged hello.
    awaits_holds: bool,
    deltas: EpochDeltas,
    large: Option<Large>,
    /// The parts that the receiver had stored at its hello; None unless both ends can resume a transaction.
    partials: Option<Vec<Partial>>,
    /// True once a transaction was resumed.
    has_resumed: bool,
    pace: Pace,
    /// The number of events that are ready after the last bundle, as the receiver was told.
    backlog: u64,
    /// Streams that the receiver gets from another peer, each with the site that writes the events and the time until
    /// which this is assumed.
    elsewhere: BTreeMap<(SiteId, StreamId), u64>,
    /// Events that were held back and that the receiver has asked for.
    requested: Clock,
    /// The first event that the receiver refused in this session.
    refusal: Option<Refused>,
    /// An event that is [withheld], as of the last page.
    withheld: Option<Dot>,
    /// Time at which to ask what the receiver holds, while a lane stops at a hole.
    ask_at: Option<u64>,
    /// Time of the receiver's last receipt.
    heard_ms: u64,
    /// Time at which events were held back, if any are.
    held_back_ms: Option<u64>,
    /// Number of the bundle that asked what the receiver holds.
    asked: Option<u64>,
    /// There may be something to read.
    news: bool,
    /// Time until which more events are gathered.
    gather_ms: Option<u64>,
    /// Value of `first` when the pending read was requested.
    reading: Option<u64>,
}

/// A bundle in flight.
#[derive(Debug)]
struct Sent {
    number: u64,
    content: Clock,
    load: Load,
    /// Events that were held back and that the bundle may depend on.
    requires: Clock,
}

/// The sender's next request.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Turn {
    /// Read this, and pass the page to [`Sender::page`].
    Read(Query),
    /// Send this.
    Send(Bundle),
}

impl Sender {
    /// Returns a sender of what the site with the hello `mine` holds to the one with the hello `theirs`.
    pub fn new(mine: &Hello, theirs: &Hello) -> Sender {
        // This is their clock, made of the nodes of this site's where both agree. Comparing the two then skips those.
        let told = mine.clock.meet(&theirs.clock).join(&theirs.clock);
        let runs_with_base = is_abridged(mine, theirs).then(BTreeSet::new);
        Sender {
            scope: ReplicationSet { runs_with_base, ..ReplicationSet::new(mine, theirs) },
            mine: Hello { clock: Clock::new(), ..mine.clone() },
            theirs: Hello { clock: Clock::new(), ..theirs.clone() },
            number: 0,
            first: 1,
            presumed: told.clone(),
            received: told.clone(),
            initial: told.clone(),
            on_the_way: VecDeque::new(),
            holds: told,
            awaits_holds: matches!(theirs.abridgement, Abridgement::Summary(_)),
            deltas: EpochDeltas::default(),
            large: None,
            partials: mine.transfers.as_ref().and(theirs.transfers.as_ref()).map(|theirs| theirs.partials.clone()),
            has_resumed: false,
            pace: Pace::new(mine, theirs),
            backlog: mine.transfers.as_ref().and_then(|mine| mine.sending.as_ref()).map_or(0, |sending| sending.left),
            elsewhere: BTreeMap::new(),
            requested: Clock::new(),
            refusal: None,
            withheld: None,
            ask_at: None,
            heard_ms: 0,
            held_back_ms: None,
            asked: None,
            news: true,
            gather_ms: None,
            reading: None,
        }
    }

    /// Notes that there may be something new to read.
    pub fn news(&mut self) {
        self.news = true;
    }

    /// Asks the receiver at the next turn what it holds, if it had a gap.
    pub(super) fn ask_about_gap(&mut self) {
        self.ask_at = self.ask_at.and(Some(0));
    }

    /// Notes events that the receiver holds, since it sent them.
    pub fn learn(&mut self, held: &Clock) {
        self.holds = self.holds.join(held);
    }

    /// Returns what the sender wants done now, if anything.
    pub fn turn(&mut self, now_ms: u64) -> Option<Turn> {
        let is_stored = |dot: &Dot| self.partials.iter().flatten().any(|partial| partial.content.covers(dot));
        self.pace.start(|dot| self.holds.covers(dot) || is_stored(dot));
        let bytes = self.on_the_way.iter().map(|sent| sent.load.bytes).sum();
        if self.reading.is_some() || self.on_the_way.len() >= BUNDLES_MAX || !self.pace.has_room(bytes) {
            return None;
        }
        let query = match &self.large {
            Some(large) => Query::Part {
                transaction: large.transaction,
                ranges: large.ranges_left.clone(),
                bytes_max: self.pace.bundle_bytes(),
            },
            None if self.news => self.next_query(now_ms),
            None => {
                let held_back = self.held_back_ms.take_if(|since| has_come(*since + HOLD_MS, HOLD_MS, now_ms));
                let gap = self.ask_at.take_if(|at_ms| has_come(*at_ms, GAP_MS, now_ms));
                return held_back.or(gap).map(|_| Turn::Send(self.ask()));
            }
        };
        self.news = false;
        self.reading = Some(self.first);
        Some(Turn::Read(query))
    }

    /// Returns when [`Sender::turn`] is to be called again though nothing happens.
    pub fn wakes_at(&self) -> Option<u64> {
        self.held_back_ms.map(|since| since + HOLD_MS).into_iter().chain(self.ask_at).min()
    }

    /// Returns whether there may be events that have not been read.
    pub(super) fn has_news(&self) -> bool {
        self.news
    }

    /// Returns until when new events may wait for more.
    pub fn gathers_until(&self) -> Option<u64> {
        self.gather_ms.filter(|_| self.news)
    }

    /// Returns a bundle that asks what the receiver holds.
    pub fn ask(&mut self) -> Bundle {
        self.asked = Some(self.number + 1);
        self.bundle(Vec::new(), Vec::new(), None, Clock::new())
    }

    /// Makes the next bundle of a page. Returns None if there is nothing to send yet; [`Sender::turn`] then says
    /// whether to read more.
    pub fn page(&mut self, page: Page, now_ms: u64) -> Option<Bundle> {
        if self.reading.take() != Some(self.first) {
            self.news = true;
            return None;
        }
        match page {
            Page::Transactions {
                transactions,
                epochs,
                bases,
                requires,
                more,
                held_back,
                unreleased,
                withheld,
                holes,
                lacking,
            } => {
                // The peer takes this for a refusal, which must stop nothing that it sends.
                let stopped =
                    holes.iter().find(|hole| !hole.is_taken()).map(|hole| Dot { seq: SEQ_MAX, ..hole.anchor });
                self.withheld = withheld.or(stopped);
                self.ask_at = stopped.and(self.ask_at.or(Some(now_ms + GAP_MS)));
                self.news |= more;
                self.held_back_ms = if held_back { self.held_back_ms.or(Some(now_ms)) } else { None };
                let events = || transactions.iter().flat_map(|transaction| &transaction.events);
                let Some(first) = events().next().map(|event| event.dot) else {
                    if unreleased > 0 {
                        self.backlog = unreleased;
                        return None;
                    }
                    return if more { None } else { self.end_of_backlog() };
                };
                let count = events().count() as u64;
                let (content, bytes) = (events().map(|event| event.dot).collect(), events().map(bytes_of).sum());
                let epochs = self.deltas.encode(epochs, &bases);
                let bundle = self.bundle(transactions, epochs, None, requires.clone());
                let left = if more { lacking.saturating_sub(count) } else { 0 };
                self.sent(first, content, Load { bytes, events: count, left, lasts: true }, requires);
                self.backlog = self.backlog.max(unreleased);
                self.gather_ms = (!more).then_some(now_ms + GATHER_MS.min(count / GATHER_EVENTS));
                Some(bundle)
            }
            Page::Large { transaction, ends, ranges: ranges_left, epochs, requires, lacking, .. } => {
                let content = Clock::new();
                let mut large = Large { transaction, ends, ranges_left, content, epochs, requires, next: 0, lacking };
                let stored = self.partials.iter().flatten().find(|partial| partial.transaction == transaction);
                self.has_resumed |= stored.is_some_and(|stored| large.resume(stored));
                self.large = Some(large);
                None
            }
            Page::Part { events, ranges_left } => self.part(events, ranges_left),
        }
    }

    /// Notes that nothing is left to send. Returns a bundle that says so, if the receiver expects more.
    fn end_of_backlog(&mut self) -> Option<Bundle> {
        match self.on_the_way.back_mut() {
            Some(last) => last.load.left = 0,
            None => self.pace.finished(),
        }
        (std::mem::take(&mut self.backlog) > 0 && self.theirs.transfers.is_some()).then(|| self.ask())
    }

    fn part(&mut self, events: Vec<Event>, ranges_left: Vec<Range>) -> Option<Bundle> {
        let mut large = self.large.take()?;
        // Content may have been destroyed since the transaction was found. The next page withholds it.
        if !events.iter().all(|event| self.scope.can_read(event)) {
            self.news = true;
            return None;
        }
        let part = Part { index: large.next, is_last: ranges_left.is_empty() };
        let first = events.first()?.dot;
        large.lacking = large.lacking.saturating_sub(events.len() as u64);
        let load = Load {
            bytes: events.iter().map(bytes_of).sum(),
            events: events.len() as u64,
            left: large.lacking,
            lasts: part.is_last || self.partials.is_some(),
        };
        let before = large.content.clone();
        large.content.extend(events.iter().map(|event| event.dot));
        let transaction = Transaction { id: large.transaction, events, ends: large.ends };
        let epochs = self.deltas.encode(std::mem::take(&mut large.epochs), &[]);
        let mut bundle = self.bundle(vec![transaction], epochs, Some(part), large.requires.clone());
        // Parts vary in size, so an index alone does not say what a part follows.
        if let (From::Session { digest, .. }, Some(_)) = (&mut bundle.from, &self.partials) {
            *digest = self.presumed.join(&before).tree_digest();
        }
        if part.is_last {
            self.news = true;
            self.sent(first, large.content, load, large.requires);
        } else {
            self.sent(first, Clock::new(), load, large.requires.clone());
            self.large = Some(Large { ranges_left, next: large.next + 1, ..large });
        }
        Some(bundle)
    }

    /// Handles a receipt: the outcome of a bundle, and news of what the receiver holds.
    pub fn receipt(&mut self, receipt: &Receipt, now_ms: u64) {
        self.heard_ms = now_ms;
        if !std::mem::take(&mut self.awaits_holds) {
            let origins = receipt.holds.origins().filter(|(site, _)| *site != self.scope.own);
            self.elsewhere.extend(origins.map(|origin| (origin, now_ms + ELSEWHERE_MS)));
        }
        self.learn(&receipt.holds);
        self.refusal = self.refusal.take().or_else(|| receipt.refusals.first().cloned());
        for refused in &receipt.refusals {
            let dot = refused.dot;
            let lane = LaneKey { site: dot.site, stream: dot.stream, lane: dot.lane };
            let from = self.scope.blocked.entry(lane).or_insert(dot.seq);
            *from = dot.seq.min(*from);
        }
        if let Outcome::Early(missing) = &receipt.outcome {
            for dot in missing.iter() {
                self.elsewhere.remove(&(dot.site, dot.stream));
            }
            self.requested.extend(missing.iter());
        }
        self.news |= self.asked.take_if(|asked| receipt.number >= *asked).is_some();
        if !(self.first..=self.number).contains(&receipt.number) {
            return;
        }
        while let Some(sent) = self.on_the_way.pop_front_if(|sent| {
            sent.number < receipt.number || sent.number == receipt.number && receipt.outcome == Outcome::Taken
        }) {
            self.received.extend(sent.content.iter());
            self.pace.delivered(sent.load);
            if sent.load.left == 0
                && self.backlog == 0
                && (self.on_the_way.is_empty() || !self.pace.awaits(&self.received))
            {
                self.pace.finished();
            }
        }
        match &receipt.outcome {
            Outcome::Taken => {}
            Outcome::Again(received) => {
                // The receiver may already have asked for events that these bundles require, and asks for each only
                // once.
                let required = self.on_the_way.iter().flat_map(|sent| sent.requires.iter());
                self.requested.extend(required);
                // The receiver may have lacked the base of an epoch.
                self.scope.runs_with_base = None;
                // The receiver's parts may no longer be those of its hello.
                self.partials.iter_mut().filter(|_| self.has_resumed).for_each(Vec::clear);
                // Only a receipt of another session lacks these. Bundles that follow it fit a receiver without them,
                // so they must not be skipped.
                if !self.initial.difference(received).is_empty() {
                    self.holds = self.holds.meet(received);
                }
                self.begin_at(received.clone());
            }
            Outcome::Early(_) => self.begin_at(self.received.clone()),
        }
    }

    /// Returns the approximate number of events that are ready after the last bundle.
    pub fn backlog(&self) -> u64 {
        self.backlog
    }

    /// Returns true if the last bundle is the first of a transfer in this connection, and that is still to be recorded.
    pub(super) fn begins_transfer(&self) -> bool {
        self.pace.begins()
    }

    /// Returns the change to record before the next bundle leaves.
    pub(super) fn take_change(&mut self) -> Option<Change> {
        self.pace.take_change()
    }

    /// Returns whether a bundle with events has not been answered yet.
    pub fn has_in_flight(&self) -> bool {
        !self.on_the_way.is_empty()
    }

    /// Returns whether a page was asked for and has not come yet.
    pub(super) fn is_reading(&self) -> bool {
        self.reading.is_some()
    }

    /// Removes the events from a page that the receiver has got elsewhere since the page was read.
    pub fn remove_held(&self, page: &mut Page) {
        if let Page::Transactions { transactions, .. } = page {
            transactions.retain_mut(|transaction| {
                transaction.events.retain(|event| !self.holds.covers(&event.dot));
                !transaction.events.is_empty()
            });
        }
    }

    /// Returns the first event that the receiver refused in this session. Whatever depends on it is not sent.
    pub fn refusal(&self) -> Option<&Refused> {
        self.refusal.as_ref()
    }

    /// Returns the first event that is [withheld] from the receiver, with the reason.
    pub fn withheld(&self) -> Option<Refused> {
        self.withheld.map(|dot| Refused { dot, reason: withheld::reason(&self.theirs), is_gap: false })
    }

    /// Returns the [notice](withheld::notice) for this site's hello, while events are withheld.
    pub(super) fn notice(&self) -> Option<&'static str> {
        self.withheld.and(withheld::notice(&self.theirs))
    }

    /// Returns the reason why the session cannot exchange everything, if [row_security] stops a stream.
    pub(super) fn stopped_stream(&self) -> Option<String> {
        row_security::obstacle(&self.mine, &self.theirs)
    }

    /// Returns the streams whose events stay here, since the receiver has [left](left_streams) them.
    pub(super) fn unsent_streams<E>(&self, holds: impl FnOnce() -> Result<Clock, E>) -> Result<Vec<String>, E> {
        left_streams::unsent(&self.mine.push, &self.theirs, || Ok(holds()?.difference(&self.holds)))
    }

    /// Returns whether events are held back, since the receiver probably gets them from another peer.
    pub fn waits(&self) -> bool {
        self.held_back_ms.is_some()
    }

    /// Returns the events that the receiver has, by all that it said and all that it has received and kept.
    pub fn receiver_has(&self) -> Clock {
        if recovery::is_taking_back(&self.theirs) {
            return self.received.of_site(self.theirs.site).join(&self.holds);
        }
        self.received.join(&self.holds)
    }

    /// Returns the events that the receiver has taken from this end. Some may wait there.
    pub fn delivered(&self) -> Clock {
        self.received.difference(&self.initial)
    }

    /// Returns true until the receiver has said all that it holds.
    pub(super) fn awaits_holds(&self) -> bool {
        self.awaits_holds
    }

    /// Returns the scope of what is sent.
    pub fn scope(&self) -> &ReplicationSet {
        &self.scope
    }

    fn begin_at(&mut self, received: Clock) {
        self.first = self.number + 1;
        self.presumed = received.clone();
        self.received = received;
        self.on_the_way.clear();
        self.gather_ms = None;
        self.deltas = EpochDeltas::default();
        self.large = None;
        self.news = true;
    }

    fn next_query(&mut self, now_ms: u64) -> Query {
        self.elsewhere.retain(|_, until_ms| !has_come(*until_ms, ELSEWHERE_MS, now_ms));
        self.requested = self.requested.difference(&self.received).difference(&self.holds);
        self.scope.hold_back = (!self.elsewhere.is_empty()).then(|| HoldBack {
            streams: self.elsewhere.keys().copied().collect(),
            // Older events are sent if the receiver has said since then what it holds, and still lacks them.
            from: Hlc::new(self.heard_ms.saturating_sub(HOLD_MS), 0).unwrap_or(Hlc::MAX),
            requested: self.requested.clone(),
        });
        if let Some(runs) = &mut self.scope.runs_with_base {
            *runs = self.deltas.runs().collect();
        }
        let after = self.presumed.join(&self.holds);
        Query::Next { after, scope: self.scope.clone(), bytes_max: self.pace.bundle_bytes() }
    }

    fn bundle(
        &mut self,
        transactions: Vec<Transaction>,
        epochs: Vec<EpochPart>,
        part: Option<Part>,
        requires: Clock,
    ) -> Bundle {
        self.number += 1;
        let digest =
            if self.theirs.knows_large_clocks() { self.presumed.tree_digest() } else { self.presumed.digest() };
        let from = From::Session { digest, requires: requires.difference(&self.holds) };
        Bundle { site: self.mine.site, run: self.mine.run, number: self.number, from, epochs, transactions, part }
    }

    fn sent(&mut self, first: Dot, content: Clock, load: Load, requires: Clock) {
        self.pace.sent(first, load);
        self.backlog = load.left;
        self.presumed.extend(content.iter());
        self.on_the_way.push_back(Sent { number: self.number, content, load, requires });
    }
}

/// Returns the approximate bytes of an event in a bundle.
pub fn bytes_of(event: &Event) -> u64 {
    const COORDINATES: usize = 100;
    let texts = [&event.kind, &event.data, &event.meta].map(String::len).iter().sum::<usize>();
    (COORDINATES + texts + event.key.as_ref().map_or(0, String::len)) as u64
}
