//! The receiving end of one direction: decides whether a bundle may be applied, and answers it.
//!
//! Invariants: `received` is what the sender presumes once it knows all answers. It includes events that wait or were
//! refused, since they are not sent again in this session; what depends on them is judged with that in mind. It changes
//! only when a bundle has been applied: if the apply is rolled back, the caller drops this end, and the session begins
//! anew.

use std::cell::OnceCell;
use std::collections::{BTreeMap, BTreeSet};

use crate::epoch_deltas::EpochDeltas;
use crate::session::abridgement::{Relevance, is_abridged};
pub use crate::session::delivery::{Delivery, Stage};
use crate::session::intake::Intake;
use crate::signatures::Signatures;
use gundb_core::apply::{BlockedTransactions, Verdict, firsts};
use gundb_core::bundle::{Bundle, From, Part, SignedBundle};
use gundb_core::sync::filter::Flow;
use gundb_core::sync::message::{Abridgement, Accept, Hello, Outcome, Receipt, Refused};
use gundb_core::sync::transfer::{Change, Partial};
use gundb_core::{
    Clock, Dot, Epoch, EpochRecord, Event, Hlc, LaneKey, Run, Seq, SiteId, StreamId, Transaction, TransactionId,
};
use uuid::Uuid;

/// Maximum number of lanes whose refusals are repeated: a receipt must stay readable.
const REFUSALS_MAX: usize = 10_000;

/// Local state that the receiving end reads.
pub trait LocalState {
    /// Returns the events held now, of all streams.
    fn clock(&self) -> Clock;
    /// Returns the name of a stream, if it is known.
    fn stream_name(&self, stream: StreamId) -> Option<String>;
    /// Returns the clock of an epoch, if it is stored.
    fn epoch_clock(&self, _: &Epoch) -> Option<Clock> {
        None
    }
}

/// The receiving end of one direction.
#[derive(Debug)]
pub struct Receiver {
    own: (SiteId, Run),
    peer: (SiteId, Run),
    flow: Flow,
    accept: Accept,
    /// Events that this site's hello named as held, joined with those that have come since.
    received: Clock,
    /// Events that the sender was told are held here, or need not be told of.
    told: Clock,
    /// Set if the hellos were abridged: the sender is told only of the events that matter to the link.
    relevance: Option<Relevance>,
    /// True until the sender is told of the events that this site's hello has left out.
    owes_holds: bool,
    deltas: EpochDeltas,
    /// Events that a bundle required and that were missing, and the number of the last such bundle. They are requested
    /// once: a sender that has them sends them next, and from any other they may never come.
    requested: (Clock, u64),
    /// Transactions refused in this session, for judging those that depend on them.
    refused: BlockedTransactions,
    /// The first event refused in each lane in this session, and the reason. Kept because the receipt that reported it
    /// may have been lost.
    refusals: BTreeMap<LaneKey, Refused>,
    parts: Option<Parts>,
    intake: Intake,
    /// True if both ends can resume a transaction. The digest of a part then covers the parts before it.
    resumes: bool,
    pending: Option<Pending>,
    shown: Clock,
}

/// A transaction that comes in parts.
#[derive(Debug)]
struct Parts {
    partial: Partial,
    first: Vec<Dot>,
    forbidden: Option<String>,
}

/// A bundle that is being applied.
#[derive(Debug)]
struct Pending {
    number: u64,
    holds: Clock,
    told: Clock,
    content: Clock,
    delivered: Vec<(TransactionId, Vec<Dot>)>,
    /// Ids of the bundle's events, by which refusals name them.
    ids: Vec<(Dot, Uuid)>,
    refusals: Vec<Refused>,
    /// Number of events, their greatest stamp, and the backlog after them.
    progress: (u64, Option<Hlc>, u64),
}

/// The next step for a bundle.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Check {
    /// Apply this, whole or not at all; then call [`Receiver::applied`].
    Apply(Delivery),
    /// Store this durably until the last part has come; then call [`Receiver::staged`].
    Stage(Stage),
    /// Do nothing with the bundle: this is the answer.
    Answer(Receipt),
}

/// Returns why a peer with accept = own may not bring something of another site.
pub(crate) fn not_its_own(what: &impl std::fmt::Display) -> String {
    format!("{what}: this site accepts only events that the peer wrote itself")
}

impl Receiver {
    /// Returns a receiver at the site with the hello `mine`, for bundles from the site with the hello `theirs`.
    pub fn new(mine: &Hello, theirs: &Hello) -> Receiver {
        Receiver {
            own: (mine.site, mine.run),
            peer: (theirs.site, theirs.run),
            flow: Flow { push: theirs.push.clone(), pull: mine.pull.clone() },
            accept: mine.accept,
            received: mine.clock.clone(),
            told: mine.clock.clone(),
            relevance: is_abridged(mine, theirs).then(|| Relevance::of(mine, theirs)),
            owes_holds: matches!(mine.abridgement, Abridgement::Summary(_)),
            deltas: EpochDeltas::default(),
            requested: (Clock::new(), 0),
            refused: BlockedTransactions::default(),
            refusals: BTreeMap::new(),
            parts: None,
            intake: Intake::new(mine, theirs),
            resumes: mine.transfers.is_some() && theirs.transfers.is_some(),
            pending: None,
            shown: Clock::new(),
        }
    }

    /// Returns the events that the peer must hold, by the last bundle that it sent.
    pub(crate) fn shown(&self) -> &Clock {
        &self.shown
    }

    /// Returns the events that a peer must hold, since it sent these transactions. Events that do not continue a lane
    /// as it is known here do not count: the claim may be false, and the peer would not be sent what it lacks.
    fn shown_by(&self, transactions: &[Transaction], holds: &Clock) -> Clock {
        let mut shown = Clock::new();
        for event in transactions.iter().flat_map(|transaction| &transaction.events) {
            let Dot { site, stream, lane, seq } = event.dot;
            let end = |clock: &Clock| clock.get(site, stream, lane);
            let goes_on = |end: Seq| end.saturating_add(1) >= seq;
            let begun = || self.partial(event.transaction()).is_some_and(|partial| goes_on(end(&partial.content)));
            if goes_on(end(&shown)) || goes_on(end(&self.received)) || goes_on(end(holds)) || begun() {
                shown.advance(&event.dot);
            }
        }
        shown
    }

    /// Checks a bundle.
    pub fn check(&mut self, bundle: impl Into<SignedBundle>, local: &impl LocalState) -> Check {
        let SignedBundle { bundle, signatures, backlog } = bundle.into();
        let holds = local.clock();
        let told = self.tell(&holds, local);
        self.shown = self.shown_by(&bundle.transactions, &holds);
        let number = bundle.number;
        let answer = |outcome, holds| Check::Answer(Receipt { number, outcome, refusals: Vec::new(), holds });
        let Some(requires) = self.fits(&bundle, local) else { return self.again(number, told) };
        let missing = self.missing(requires, number, &holds);
        if !missing.is_empty() {
            return answer(Outcome::Early(missing), told);
        }
        let Some(mut epochs) = self.deltas.decode(&bundle.epochs, |epoch| local.epoch_clock(epoch)) else {
            return self.again(number, told);
        };
        // A peer with accept = own may not bring epochs of other sites either.
        epochs.retain(|record| self.accept == Accept::Any || record.epoch.site == self.peer.0);
        if bundle.part.is_none() && bundle.transactions.is_empty() && signatures.is_empty() {
            self.intake.took(0, None, backlog);
            return answer(Outcome::Taken, told);
        }
        let events = bundle.transactions.iter().flat_map(|transaction| &transaction.events);
        let ids = events.map(|event| (event.dot, event.id)).collect();
        let progress = (bundle.event_count(), bundle.transactions.last().map(Transaction::greatest_stamp), backlog);
        let mut pending = Pending {
            number,
            holds,
            told,
            content: Clock::new(),
            delivered: Vec::new(),
            ids,
            refusals: Vec::new(),
            progress,
        };
        let closed = self.closed_streams(&bundle.transactions, local);
        if let Some(part) = bundle.part {
            return self.part(part, bundle.transactions, epochs, signatures, pending, &closed);
        }
        self.abandon_parts();
        let signatures = Signatures::decode(&signatures);
        let mut delivery = Delivery { epochs, signatures, comes_again: true, ..Delivery::default() };
        for transaction in bundle.transactions {
            let first = self.first_missing(&transaction.events, &pending.content, &pending.holds);
            pending.content.extend(transaction.events.iter().map(|event| event.dot));
            match self.forbids(&transaction, &closed) {
                Some(why) => self.refuse(&mut pending, &transaction.id, first, &why, false),
                None => {
                    pending.delivered.push((transaction.id, first));
                    delivery.transactions.push(transaction);
                }
            }
        }
        delivery.refused = self.refused.clone();
        self.pending = Some(pending);
        Check::Apply(delivery)
    }

    /// Answers that the sender is to go back to what has been received, and repeats the session's refusals.
    fn again(&self, number: u64, holds: Clock) -> Check {
        let refusals = self.refusals.values().cloned().collect();
        Check::Answer(Receipt { number, outcome: Outcome::Again(self.received.clone()), refusals, holds })
    }

    /// Returns events that a bundle requires, that are missing, and that are still to be requested. Marks them as
    /// requested.
    fn missing(&mut self, requires: &Clock, number: u64, holds: &Clock) -> Clock {
        let (requested, last_number) = &mut self.requested;
        let mut missing = requires.difference(holds);
        // The network may deliver a bundle twice: the second copy does not show that the sender has nothing to send.
        if number > *last_number {
            missing = missing.difference(requested);
        }
        if !missing.is_empty() {
            requested.extend(missing.iter());
            *last_number = number;
        }
        missing
    }

    /// Takes the verdicts on the transactions of a delivery, in their order, and returns the answer.
    pub fn applied(&mut self, verdicts: &[Verdict]) -> Option<Receipt> {
        let mut pending = self.pending.take()?;
        let (ids, by_dot) = (std::mem::take(&mut pending.ids), OnceCell::<BTreeMap<Dot, Uuid>>::new());
        for ((transaction, first), verdict) in std::mem::take(&mut pending.delivered).into_iter().zip(verdicts) {
            if let Verdict::Refuse(refusal) = verdict {
                let id = by_dot.get_or_init(|| ids.iter().copied().collect()).get(&refusal.dot);
                let event = id.map_or("a large transaction".to_owned(), |id| format!("event {id}"));
                let (reason, is_gap) = (format!("{event}: {}", refusal.problem), refusal.problem.lacks_earlier());
                self.refuse(&mut pending, &transaction, first, &reason, is_gap);
            }
        }
        Some(self.taken(pending))
    }

    /// Notes that a part has been stored, and returns the answer.
    pub fn staged(&mut self) -> Option<Receipt> {
        let pending = self.pending.take()?;
        Some(self.taken(pending))
    }

    /// Returns a receipt that answers no bundle and says what is held now.
    pub fn says(&mut self, local: &impl LocalState) -> Receipt {
        let holds = self.tell(&local.clock(), local);
        Receipt { number: 0, outcome: Outcome::Taken, refusals: Vec::new(), holds }
    }

    /// Returns true until [`Receiver::says`] has completed this site's abridged hello.
    pub(super) fn owes_holds(&self) -> bool {
        self.owes_holds
    }

    /// Returns an event that was refused in this session, if any was.
    pub fn refusal(&self) -> Option<&Refused> {
        self.refusals.values().next()
    }

    /// Returns the first refused event of the first lane in which any was refused in this session.
    pub(crate) fn first_refused(&self) -> Option<(LaneKey, Seq)> {
        self.refusals.first_key_value().map(|(lane, refused)| (*lane, refused.dot.seq))
    }

    /// Returns the changes to record.
    pub(super) fn take_changes(&mut self) -> Vec<Change> {
        self.intake.take_changes()
    }

    fn taken(&mut self, pending: Pending) -> Receipt {
        let (events, ends, backlog) = pending.progress;
        self.intake.took(events, ends, backlog);
        self.received = self.received.join(&pending.content);
        let refusals = least(pending.refusals);
        Receipt { number: pending.number, outcome: Outcome::Taken, refusals, holds: pending.told }
    }

    /// Returns events that came from elsewhere and that the sender has not been told of, and marks them as told. Events
    /// of this site's own run are left out, unless its hello lacked them: no other site has to send them.
    fn tell(&mut self, holds: &Clock, local: &impl LocalState) -> Clock {
        let mut news = holds.difference(&self.told).difference(&self.received);
        self.told = holds.join(&self.told);
        if let Some(relevance) = &self.relevance {
            news = relevance.restrict(&news, |stream| local.stream_name(stream));
        }
        if std::mem::take(&mut self.owes_holds) {
            return news;
        }
        let (site, run) = self.own;
        news.difference(&news.of_site(site).iter().filter(|dot| dot.lane.run() == run).collect())
    }

    fn refuse(
        &mut self,
        pending: &mut Pending,
        transaction: &TransactionId,
        first: Vec<Dot>,
        reason: &str,
        is_gap: bool,
    ) {
        for dot in &first {
            let refused = Refused { dot: *dot, reason: reason.to_owned(), is_gap };
            let lane = LaneKey { site: dot.site, stream: dot.stream, lane: dot.lane };
            let has_room = self.refusals.len() < REFUSALS_MAX;
            if self.refusals.get(&lane).map_or(has_room, |earlier| dot.seq < earlier.dot.seq) {
                self.refusals.insert(lane, refused.clone());
            }
            pending.refusals.push(refused);
        }
        self.refused.add(transaction, first.into_iter().filter(|dot| !pending.holds.covers(dot)));
    }

    /// Returns the first missing event of each lane if a transaction is not taken, given the events before it in the
    /// bundle. An event with a later seq than the next stands for all events missing before it.
    fn first_missing(&self, events: &[Event], before: &Clock, holds: &Clock) -> Vec<Dot> {
        let next = |dot: &Dot| {
            let ends = [before, holds, &self.received].map(|clock| clock.get(dot.site, dot.stream, dot.lane));
            ends.into_iter().max().unwrap_or_default().saturating_add(1)
        };
        // If some events of the transaction are held, only the others are missing.
        let new = firsts(events.iter().filter(|event| !holds.covers(&event.dot)));
        let new = if new.is_empty() { firsts(events) } else { new };
        new.into_iter().map(|dot| Dot { seq: dot.seq.min(next(&dot)), ..dot }).collect()
    }

    /// Returns the streams of these events that the peer may not bring, with their names. Events of a stream that is
    /// not known here pass: they wait for the stream.
    fn closed_streams(&self, transactions: &[Transaction], local: &impl LocalState) -> BTreeMap<StreamId, String> {
        let events = transactions.iter().flat_map(|transaction| &transaction.events);
        let streams: BTreeSet<StreamId> = events.map(|event| event.dot.stream).collect();
        let named = streams.into_iter().filter_map(|stream| Some((stream, local.stream_name(stream)?)));
        named.filter(|(_, name)| !self.flow.matches(name)).collect()
    }

    /// Returns why the peer may not bring a transaction, if it may not.
    fn forbids(&self, transaction: &Transaction, closed: &BTreeMap<StreamId, String>) -> Option<String> {
        transaction.events.iter().find_map(|event| {
            if self.accept == Accept::Own && event.dot.site != self.peer.0 {
                return Some(not_its_own(&format!("event {}", event.id)));
            }
            let name = closed.get(&event.dot.stream)?;
            Some(format!("event {}: this site does not accept stream \"{name}\" from the peer", event.id))
        })
    }

    /// Returns the events that a bundle requires, or None if the bundle does not continue what has been received.
    fn fits<'a>(&self, bundle: &'a Bundle, local: &impl LocalState) -> Option<&'a Clock> {
        let From::Session { digest, requires } = &bundle.from else { return None };
        let before = match (bundle.part, bundle.transactions.as_slice()) {
            (None, _) | (Some(Part { index: 0, .. }), [_]) => None,
            (Some(part), [one]) => {
                // Stored parts have passed the filter of an earlier session.
                let is_closed = |(_, stream)| local.stream_name(stream).is_some_and(|name| !self.flow.matches(&name));
                if self.intake.stored(one.id).is_some_and(|partial| partial.content.origins().any(is_closed)) {
                    return None;
                }
                Some(self.partial(one.id).filter(|partial| partial.parts == part.index)?)
            }
            (Some(_), _) => return None,
        };
        let is_digest = match before.filter(|_| self.resumes) {
            Some(before) => *digest == self.received.join(&before.content).tree_digest(),
            // Senders before version 4 hash the whole clock.
            None => *digest == self.received.tree_digest() || *digest == self.received.digest(),
        };
        ((bundle.site, bundle.run) == self.peer && is_digest).then_some(requires)
    }

    /// Returns the parts of a transaction that have come, in this session or in earlier ones.
    fn partial(&self, transaction: TransactionId) -> Option<&Partial> {
        let begun = self.parts.as_ref().map(|parts| &parts.partial).filter(|begun| begun.transaction == transaction);
        begun.or_else(|| self.intake.stored(transaction))
    }

    fn abandon_parts(&mut self) {
        if let Some(parts) = self.parts.take() {
            self.intake.abandoned(parts.partial.transaction);
        }
    }

    /// Takes the parts that a part of this transaction follows.
    fn parts_before(&mut self, part: Part, transaction: &Transaction, holds: &Clock) -> Parts {
        let begun = self.parts.take_if(|parts| parts.partial.transaction == transaction.id);
        self.abandon_parts();
        let resumed = self.intake.take(transaction.id).map(|partial| {
            let known = holds.join(&self.received);
            let first = |dot: Dot| Dot { seq: dot.seq.min(known.get(dot.site, dot.stream, dot.lane) + 1), ..dot };
            Parts { first: partial.content.iter().map(first).collect(), partial, forbidden: None }
        });
        begun.or(resumed).filter(|_| part.index > 0).unwrap_or_else(|| {
            let ends = transaction.greatest_stamp();
            let partial = Partial { transaction: transaction.id, ends, parts: 0, events: 0, content: Clock::new() };
            Parts { partial, first: Vec::new(), forbidden: None }
        })
    }

    fn part(
        &mut self,
        part: Part,
        transactions: Vec<Transaction>,
        epochs: Vec<EpochRecord>,
        signatures: Vec<u8>,
        mut pending: Pending,
        closed: &BTreeMap<StreamId, String>,
    ) -> Check {
        // `fits` has checked that there is one.
        let Some(transaction) = transactions.into_iter().next() else {
            return Check::Answer(self.taken(pending));
        };
        let mut parts = self.parts_before(part, &transaction, &pending.holds);
        let stored_events = parts.partial.events;
        let id = transaction.id;
        parts.forbidden = parts.forbidden.take().or_else(|| self.forbids(&transaction, closed));
        // The first event that comes of a lane stands for the lane.
        let mut new = self.first_missing(&transaction.events, &parts.partial.content, &pending.holds);
        let is_begun = |dot: &Dot| parts.first.iter().any(|first| Dot { seq: dot.seq, ..*first } == *dot);
        new.retain(|dot| !is_begun(dot));
        parts.first.extend(new);
        parts.partial.content.extend(transaction.events.iter().map(|event| event.dot));
        parts.partial.parts += 1;
        parts.partial.events += transaction.events.len() as u64;
        let partial = parts.partial.clone();
        pending.content = if part.is_last { parts.partial.content.clone() } else { Clock::new() };
        let is_forbidden = parts.forbidden.is_some();
        match (part.is_last, parts.forbidden.clone()) {
            (true, Some(why)) => self.refuse(&mut pending, &id, parts.first, &why, false),
            (true, None) => pending.delivered.push((id, parts.first)),
            (false, _) => self.parts = Some(parts),
        }
        if part.is_last && (is_forbidden || part.index == 0) {
            self.intake.abandoned(id);
        }
        if is_forbidden {
            return Check::Answer(self.taken(pending));
        }
        self.pending = Some(pending);
        if part.is_last {
            let refused = self.refused.clone();
            // If this is the only part, any stored parts were left by an earlier session.
            let completes = (part.index > 0).then_some(id);
            let (transactions, signatures) = (vec![transaction], Signatures::decode(&signatures));
            Check::Apply(Delivery {
                transactions,
                epochs,
                refused,
                completes,
                stored_events,
                left_out: Vec::new(),
                comes_again: true,
                signatures,
            })
        } else {
            Check::Stage(Stage {
                transaction: id,
                index: part.index,
                events: transaction.events,
                epochs,
                signatures,
                partial,
            })
        }
    }
}

/// Reduces refusals to the first of each lane, which stands for those after it.
fn least(mut refusals: Vec<Refused>) -> Vec<Refused> {
    refusals.sort_by_key(|refused| refused.dot);
    refusals.dedup_by_key(|refused| (refused.dot.site, refused.dot.stream, refused.dot.lane));
    refusals
}

/// Returns the clock of these transactions' events.
pub(crate) fn content(transactions: &[Transaction]) -> Clock {
    transactions.iter().flat_map(|transaction| &transaction.events).map(|event| event.dot).collect()
}
