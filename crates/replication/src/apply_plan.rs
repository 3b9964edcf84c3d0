//! Planning what to write when transactions arrive, apart from the writing.
//!
//! Invariants: transactions that already wait are judged before those that arrive, and together with them. A plan is
//! written in one commit, whole, with the epoch that it asks for.

use std::borrow::Cow;
use std::collections::{BTreeMap, HashSet};

use uuid::Uuid;

use gundb_core::apply::{Bounds, Fresh, Incoming, Judge, Problem, Receiver, Refusal, Verdict, Wait};
use gundb_core::{Chain, Clock, Dot, Event, Hlc, Run, SiteId, StreamId, Transaction, TransactionId};

/// Local state needed to judge incoming transactions, with the ids of the events.
pub trait ApplyState: Receiver {
    /// Returns whether a run has an event with this id in a stream.
    fn has_id(&self, stream: StreamId, site: SiteId, run: Run, id: &Uuid) -> bool;

    /// Returns the verdict on a transaction that could be taken if a rule of a table that receives its events rejects
    /// it.
    fn objection(&self, _incoming: &Incoming, _fresh: &Fresh) -> Option<Verdict> {
        None
    }
}

/// Changes to write.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct Plan {
    /// Verdicts on the delivered transactions, in their order.
    pub verdicts: Vec<Verdict>,
    /// Events to store, in the order of their lanes, a cause before its effects.
    pub events: Vec<Event>,
    /// Clock of `events`. Unless it is empty, a new epoch is needed, whose clock is the last one's joined with it.
    pub applied: Clock,
    /// Transactions that wrote to several streams, with their greatest stamps.
    pub spans: Vec<(TransactionId, Hlc)>,
    /// Transactions that wait, or still wait, each with the reason.
    pub pending: Vec<Pending>,
    /// Transactions that no longer wait.
    pub done: Vec<PendingId>,
    /// Events to keep as evidence.
    pub refused: Vec<RefusedEvent>,
}

/// Identifies a waiting transaction. If a transaction wrote to several streams, some events may come from one peer and
/// the rest from another; each set waits on its own.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct PendingId {
    /// Greatest stamp of the transaction.
    pub ends: Hlc,
    /// The transaction.
    pub id: TransactionId,
    /// The first event of the set.
    pub first: Dot,
}

impl PendingId {
    /// Returns the identifier, or None for a transaction without events, which cannot wait.
    pub fn of(transaction: &Transaction) -> Option<PendingId> {
        let first = transaction.events.first()?.dot;
        Some(PendingId { ends: transaction.greatest_stamp(), id: transaction.id, first })
    }
}

/// A transaction that waits.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Pending {
    /// The transaction.
    pub incoming: Incoming,
    /// Set if the transaction did not wait before.
    pub is_new: bool,
    /// Reason for waiting. None if an earlier event was refused or is missing, and has to be sent again.
    pub wait: Option<Wait>,
}

/// The events that wait, by transaction. Peers with different filters each bring a part of one transaction, and the
/// parts may share events. Each part waits under its first event, so a later one must leave those out.
#[derive(Debug, Default)]
pub struct WaitingParts(BTreeMap<TransactionId, Clock>);

impl WaitingParts {
    /// Notes events that wait. The last of each lane suffices.
    pub fn add(&mut self, id: TransactionId, dots: impl IntoIterator<Item = Dot>) {
        self.0.entry(id).or_default().extend(dots);
    }

    /// Returns true if an event waits already.
    pub fn has(&self, id: &TransactionId, dot: &Dot) -> bool {
        self.0.get(id).is_some_and(|waiting| waiting.covers(dot))
    }

    /// Returns a part without the events that wait already, if its first is among them.
    pub fn rest_of<'t>(&self, part: &'t Transaction) -> Cow<'t, Transaction> {
        if !part.events.first().is_some_and(|first| self.has(&part.id, &first.dot)) {
            return Cow::Borrowed(part);
        }
        let events = part.events.iter().filter(|event| !self.has(&part.id, &event.dot)).cloned().collect();
        Cow::Owned(Transaction { id: part.id, events, ends: part.greatest_stamp() })
    }
}

/// A refused event, kept for inspection because no site can take it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct RefusedEvent {
    /// The event.
    pub event: Event,
    /// Reason for the refusal.
    pub problem: Problem,
}

/// Plans what to write, given the transactions that already waited and those delivered.
pub fn plan(waited: Vec<Incoming>, delivered: Vec<Incoming>, local: &impl ApplyState, bounds: &Bounds) -> Plan {
    let count = waited.len();
    let mut all = waited;
    all.extend(delivered);
    let verdicts = judged(&all, local, bounds);
    let mut plan = Plan::default();
    let mut parts = WaitingParts::default();
    for (at, (mut incoming, verdict)) in all.into_iter().zip(&verdicts).enumerate() {
        let waited = at < count;
        let waiter = PendingId::of(&incoming.transaction);
        match verdict {
            Verdict::Take(fresh) => {
                plan.spans.extend(span(&incoming));
                for event in incoming.transaction.events.into_iter().filter(|event| fresh.has(event)) {
                    plan.applied.advance(&event.dot);
                    plan.events.push(event);
                }
            }
            Verdict::Wait(wait) => {
                if !waited && let Cow::Owned(rest) = parts.rest_of(&incoming.transaction) {
                    incoming.transaction = rest;
                }
                parts.add(incoming.transaction.id, incoming.transaction.events.iter().map(|event| event.dot));
                plan.pending.push(Pending { incoming, is_new: !waited, wait: Some(*wait) });
                continue;
            }
            // If it waited before, it waits on: no site may ever send it again.
            Verdict::Refuse(refusal) if refusal.problem.is_gap() => {
                if waited {
                    parts.add(incoming.transaction.id, incoming.transaction.events.iter().map(|event| event.dot));
                    plan.pending.push(Pending { incoming, is_new: false, wait: None });
                    continue;
                }
            }
            Verdict::Refuse(refusal) => {
                let event = incoming.transaction.events.into_iter().find(|event| event.dot == refusal.dot);
                plan.refused.extend(event.map(|event| RefusedEvent { event, problem: refusal.problem.clone() }));
            }
            Verdict::Held => {}
        }
        if waited {
            plan.done.extend(waiter);
        }
    }
    plan.verdicts = verdicts.into_iter().skip(count).collect();
    plan
}

fn span(incoming: &Incoming) -> Option<(TransactionId, Hlc)> {
    let transaction = &incoming.transaction;
    transaction.spans().then(|| (transaction.id, transaction.greatest_stamp()))
}

/// Judges all transactions as [`Judge`] does, and also refuses those with an id that another event of the run already
/// has.
fn judged(all: &[Incoming], local: &impl ApplyState, bounds: &Bounds) -> Vec<Verdict> {
    let (mut judge, mut taken_ids) = (Judge::new(local, bounds), HashSet::new());
    let verdict = |incoming: &Incoming| {
        judge.verdict_unless(incoming, |fresh| {
            let events = || incoming.transaction.events.iter().filter(|event| fresh.has(event));
            let is_used = |event: &Event| {
                let scoped @ (stream, site, run, id) = scoped_id(event);
                taken_ids.contains(&scoped) || local.has_id(stream, site, run, &id)
            };
            let refusal = repeated_id(events(), is_used).map(Verdict::Refuse);
            let objection = refusal.or_else(|| local.objection(incoming, fresh));
            if objection.is_none() {
                taken_ids.extend(events().map(scoped_id));
            }
            objection
        })
    };
    all.iter().map(verdict).collect()
}

/// Returns the refusal of the first event that repeats an id within its stream and run. `is_used` says whether a stored
/// event has the id.
pub fn repeated_id<'a>(
    mut events: impl Iterator<Item = &'a Event>,
    mut is_used: impl FnMut(&Event) -> bool,
) -> Option<Refusal> {
    let mut seen = HashSet::new();
    let event = events.find(|event| !seen.insert(scoped_id(event)) || is_used(event))?;
    Some(Refusal { dot: event.dot, problem: Problem::Malformed("another event of its site has the same id") })
}

/// Returns an event's id with the scope in which it is unique.
fn scoped_id(event: &Event) -> (StreamId, SiteId, Run, Uuid) {
    (event.dot.stream, event.dot.site, event.dot.lane.run(), event.id)
}

impl RefusedEvent {
    /// Returns the event's dot and chain, which tells it from other events with the same dot.
    pub fn key(&self) -> (Dot, Chain) {
        (self.event.dot, self.event.chain)
    }
}
