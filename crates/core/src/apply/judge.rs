//! Judging transactions, whole or part by part.
//!
//! Invariant: the memory needed to judge a transaction part by part does not grow with the number of its events.

use std::collections::BTreeMap;
use std::collections::btree_map::Entry;

use crate::apply::{
    BlockedTransactions, Bounds, Fresh, Incoming, LaneHead, LaneId, Problem, Receiver, Refusal, Verdict, Wait, place,
};
use crate::chain::Chain;
use crate::context::Epoch;
use crate::event::{Event, Transaction, TransactionId, verify_chain};
use crate::hlc::Hlc;
use crate::hole::chain_before;
use crate::id::Dot;
use crate::json::is_canonical;

/// The end of a lane, after the transactions judged so far.
#[derive(Clone, Copy)]
struct Tip {
    head: LaneHead,
    /// The last event of the lane waits.
    waits: bool,
}

/// Judges transactions one by one. They must come in causal order, and in the order of each lane.
pub struct Judge<'a, R> {
    receiver: &'a R,
    bounds: &'a Bounds,
    so_far: SoFar,
}

/// State that the verdicts so far leave for the transactions that follow.
#[derive(Clone, Default)]
pub struct SoFar {
    tips: BTreeMap<LaneId, Tip>,
    /// Chains of the events that were taken, or wait.
    chains: BTreeMap<Dot, Chain>,
    /// Waiting transactions whose events are not in `chains`.
    unkept: Vec<Waiter>,
    waiting: BlockedTransactions,
    refused: BlockedTransactions,
}

/// A transaction that is being judged part by part.
pub struct Judging {
    id: TransactionId,
    accepted: bool,
    /// First and last event that is not held yet, in each lane.
    lanes: BTreeMap<LaneId, (Dot, LaneHead)>,
    fresh: Fresh,
    greatest: Hlc,
    wait: Option<Wait>,
    /// First event whose author may have seen a refused event.
    may_not: Option<Dot>,
    /// First event whose author may have seen a waiting event.
    must_wait: Option<Dot>,
    /// First event that is rejected.
    refusal: Option<Refusal>,
    /// First event that is not held, in each lane, once an event was rejected.
    blocked: BTreeMap<LaneId, Dot>,
}

/// A waiting transaction whose events are not in memory.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Waiter {
    /// The transaction.
    pub id: TransactionId,
    /// First event that is not held, and the last event, in each lane.
    pub lanes: Vec<(Dot, LaneHead)>,
}

impl Waiter {
    /// Returns whether the event is one of those that wait. The chain of a lane's last event vouches for the events
    /// before it.
    fn has(&self, event: &Event) -> bool {
        self.lanes.iter().any(|(first, last)| {
            place(first) == place(&event.dot)
                && (first.seq..=last.seq).contains(&event.dot.seq)
                && (event.dot.seq < last.seq || event.chain == last.chain)
        })
    }
}

impl Judging {
    /// Takes into account the greatest stamp of the whole transaction, over all streams.
    pub fn ends(&mut self, stamp: Hlc) {
        self.greatest = self.greatest.max(stamp);
    }

    /// Returns why the transaction cannot be taken, as far as it has been judged.
    pub fn refusal(&self) -> Option<&Refusal> {
        self.refusal.as_ref()
    }

    /// Returns what must be remembered of the transaction if it waits.
    pub fn waiter(&self) -> Waiter {
        Waiter { id: self.id, lanes: self.lanes.values().copied().collect() }
    }

    fn firsts(&self) -> impl Iterator<Item = Dot> + '_ {
        self.lanes.values().map(|(first, _)| *first)
    }
}

impl<'a, R: Receiver> Judge<'a, R> {
    /// Returns a judge that has not judged any transaction yet.
    pub fn new(receiver: &'a R, bounds: &'a Bounds) -> Judge<'a, R> {
        let so_far =
            SoFar { waiting: receiver.waiting().clone(), refused: receiver.refused().clone(), ..SoFar::default() };
        Judge { receiver, bounds, so_far }
    }

    /// Returns a copy of the state, for [`Judge::go_back`].
    pub fn so_far(&self) -> SoFar {
        self.so_far.clone()
    }

    /// Restores an earlier state, and so forgets the verdicts since.
    pub fn go_back(&mut self, so_far: SoFar) {
        self.so_far = so_far;
    }

    /// Judges a transaction.
    pub fn verdict(&mut self, incoming: &Incoming) -> Verdict {
        self.verdict_unless(incoming, |_| None)
    }

    /// Judges a transaction. If it could be taken, `objection` may still return another verdict: to refuse it, or to
    /// let it wait.
    pub fn verdict_unless(
        &mut self,
        incoming: &Incoming,
        objection: impl FnOnce(&Fresh) -> Option<Verdict>,
    ) -> Verdict {
        let Transaction { id, events, .. } = &incoming.transaction;
        let mut judging = self.begin(*id, incoming.accepted);
        judging.ends(incoming.transaction.greatest_stamp());
        self.part(&mut judging, events);
        let verdict = self.outlook(&judging);
        let objection = if let Verdict::Take(fresh) = &verdict { objection(fresh) } else { None };
        let verdict = objection.unwrap_or(verdict);
        self.settle(&judging, &verdict);
        if matches!(verdict, Verdict::Take(_) | Verdict::Wait(_)) {
            let fresh = events.iter().filter(|event| judging.fresh.has(event));
            self.so_far.chains.extend(fresh.map(|event| (event.dot, event.chain)));
        }
        verdict
    }

    /// Begins to judge a transaction part by part.
    pub fn begin(&self, id: TransactionId, accepted: bool) -> Judging {
        Judging {
            id,
            accepted,
            lanes: BTreeMap::new(),
            fresh: Fresh::default(),
            greatest: Hlc::MIN,
            wait: None,
            may_not: None,
            must_wait: None,
            refusal: None,
            blocked: BTreeMap::new(),
        }
    }

    /// Judges the next part. The events of each lane must follow those of the earlier parts.
    pub fn part(&self, judging: &mut Judging, events: &[Event]) {
        if judging.refusal.is_none()
            && let Err(refusal) = self.fits(judging, events)
        {
            judging.refusal = Some(refusal);
            judging.blocked.extend(judging.lanes.iter().map(|(place, (first, _))| (*place, *first)));
        }
        if judging.refusal.is_some() {
            for event in events {
                // An event with a later seq than the next stands for all events missing before it.
                let next = self.tip(&event.dot).head.seq + 1;
                if event.dot.seq >= next {
                    judging.blocked.entry(place(&event.dot)).or_insert(Dot { seq: next, ..event.dot });
                }
            }
            return;
        }
        let epoch_clock = |epoch: &Epoch| self.receiver.epoch_clock(epoch);
        let effect = |blocked: &BlockedTransactions| blocked.effect(&judging.id, events, epoch_clock);
        judging.may_not = judging.may_not.or_else(|| effect(&self.so_far.refused));
        judging.must_wait = judging.must_wait.or_else(|| effect(&self.so_far.waiting));
    }

    /// Returns the verdict on a transaction after its last part, unless the receiver objects.
    pub fn outlook(&self, judging: &Judging) -> Verdict {
        // This comes before the check for gaps: what follows a dismissed transaction in its lane is dismissed as well.
        let first = judging.refusal.as_ref().map(|refusal| refusal.dot).or_else(|| judging.firsts().next());
        if let Some(dot) = first.filter(|_| self.receiver.is_dismissed(&judging.id)) {
            return Verdict::Refuse(Refusal { dot, problem: Problem::Dismissed });
        }
        if let Some(refusal) = &judging.refusal {
            return Verdict::Refuse(refusal.clone());
        }
        if judging.fresh.count == 0 {
            return Verdict::Held;
        }
        if let Some(dot) = judging.may_not {
            return Verdict::Refuse(Refusal { dot, problem: Problem::Cause });
        }
        let is_early = judging.greatest > self.bounds.stamp_max && !judging.accepted;
        let waiting = self.so_far.waiting.of_run(&judging.id);
        if let Some(dot) = judging.firsts().next().filter(|_| is_early && waiting >= self.bounds.early_max) {
            return Verdict::Refuse(Refusal { dot, problem: Problem::Early { waiting } });
        }
        let wait = judging.wait.or(is_early.then_some(Wait::Time(judging.greatest)));
        let wait = wait.or(judging.must_wait.map(Wait::Cause));
        wait.map_or_else(|| Verdict::Take(judging.fresh.clone()), Verdict::Wait)
    }

    /// Records the final verdict on a transaction that was judged part by part. If it was taken, the receiver must hold
    /// it before the next one is judged.
    pub fn end(&mut self, judging: &Judging, verdict: &Verdict) {
        self.settle(judging, verdict);
        if let Verdict::Wait(_) = verdict {
            self.so_far.unkept.push(judging.waiter());
        }
    }

    /// Returns whether a waiting transaction certainly has to wait on, because an earlier one of its run waits. Its
    /// events are not needed for that.
    pub fn is_behind(&self, waiter: &Waiter) -> bool {
        self.so_far.waiting.has_before(&waiter.id)
    }

    /// Records a transaction that still waits.
    pub fn waits(&mut self, waiter: Waiter) {
        self.so_far.waiting.add(&waiter.id, waiter.lanes.iter().map(|(first, _)| *first));
        for (first, head) in &waiter.lanes {
            if self.tip(first).head.seq < head.seq {
                self.so_far.tips.insert(place(first), Tip { head: *head, waits: true });
            }
        }
        self.so_far.unkept.push(waiter);
    }

    fn settle(&mut self, judging: &Judging, verdict: &Verdict) {
        let so_far = &mut self.so_far;
        let waits = match verdict {
            Verdict::Held => return,
            Verdict::Refuse(_) => {
                let blocked = judging.blocked.values().copied().chain(judging.firsts());
                return so_far.refused.add(&judging.id, blocked);
            }
            Verdict::Wait(_) => {
                so_far.waiting.add(&judging.id, judging.firsts());
                true
            }
            Verdict::Take(_) => false,
        };
        so_far.tips.extend(judging.lanes.iter().map(|(place, (_, head))| (*place, Tip { head: *head, waits })));
    }

    /// Checks that events are valid and continue their lanes.
    fn fits(&self, judging: &mut Judging, events: &[Event]) -> Result<(), Refusal> {
        for event in events {
            let refuse = |problem| Refusal { dot: event.dot, problem };
            self.well_formed(&judging.id, event).map_err(|why| refuse(Problem::Malformed(why)))?;
            let lane = judging.lanes.entry(place(&event.dot));
            let tip = match &lane {
                Entry::Occupied(begun) => Tip { head: begun.get().1, waits: false },
                Entry::Vacant(_) => self.tip(&event.dot),
            };
            if event.dot.seq <= tip.head.seq {
                if !self.is_held(event) {
                    return Err(refuse(Problem::Fork));
                }
                judging.fresh.held.advance(&event.dot);
                continue;
            }
            self.follows(event, &tip.head).map_err(refuse)?;
            if !self.receiver.has_stream(event.dot.stream) {
                judging.wait = Some(Wait::Stream(event.dot.stream));
            } else if tip.waits {
                judging.wait = judging.wait.or(Some(Wait::Behind(event.dot)));
            }
            let head = LaneHead { seq: event.dot.seq, hlc: event.hlc, chain: event.chain };
            lane.and_modify(|(_, last)| *last = head).or_insert((event.dot, head));
            judging.greatest = judging.greatest.max(event.hlc);
            judging.fresh.count += 1;
        }
        Ok(())
    }

    /// Returns whether an event that is not beyond the end of its lane is the one that is held, or waits, there.
    fn is_held(&self, event: &Event) -> bool {
        let known = self.so_far.chains.get(&event.dot).copied().or_else(|| self.receiver.chain(&event.dot));
        let waits = || self.so_far.unkept.iter().any(|waiter| waiter.has(event));
        let was_dropped = || self.receiver.holes(&event.dot).iter().any(|hole| hole.has(&event.dot));
        known.map_or_else(|| waits() || was_dropped(), |chain| chain == event.chain)
    }

    fn tip(&self, dot: &Dot) -> Tip {
        self.so_far.tips.get(&place(dot)).copied().unwrap_or_else(|| {
            let genesis = || LaneHead { seq: 0, hlc: Hlc::MIN, chain: Chain::genesis(dot.site, dot.stream, dot.lane) };
            let head = self.receiver.head(dot.site, dot.stream, dot.lane).unwrap_or_else(genesis);
            Tip { head, waits: false }
        })
    }

    /// Checks that an event that is not held is the next of its lane.
    fn follows(&self, event: &Event, head: &LaneHead) -> Result<(), Problem> {
        if self.receiver.writes(&event.dot) {
            return Err(Problem::OwnRun);
        }
        let next = head.seq + 1;
        let previous = match event.dot.seq == next {
            true => head.chain,
            false => {
                chain_before(&self.receiver.holes(&event.dot), head.seq, &event.dot).ok_or(Problem::Gap { next })?
            }
        };
        verify_chain(&previous, event).map_err(|_| Problem::Fork)?;
        if event.hlc <= head.hlc {
            return Err(Problem::Malformed("its stamp is not later than that of the previous event of its lane"));
        }
        let epoch = event.epoch_id();
        if self.receiver.knows(&epoch) { Ok(()) } else { Err(Problem::Epoch(epoch)) }
    }

    fn well_formed(&self, transaction: &TransactionId, event: &Event) -> Result<(), &'static str> {
        let canonical = |text: &str| is_canonical(text, self.bounds.json);
        let wrong = [
            (event.transaction() != *transaction, "it belongs to another transaction"),
            (event.hlc < event.xact, "its stamp is earlier than its transaction's"),
            (!(1..=self.bounds.kind_bytes_max).contains(&event.kind.len()), "its type is empty or too long"),
            (event.key.as_ref().is_some_and(|key| key.len() > self.bounds.key_bytes_max), "its key is too long"),
            (i64::try_from(event.epoch).is_err(), "its epoch is out of range"),
            (!event.meta.starts_with('{'), "its meta is not an object"),
            (!canonical(&event.data), "its data is not in canonical form"),
            (!canonical(&event.meta), "its meta is not in canonical form"),
        ];
        wrong.into_iter().find(|(is_wrong, _)| *is_wrong).map_or(Ok(()), |(_, why)| Err(why))
    }
}
