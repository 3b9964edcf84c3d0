//! Bundles that are carried, for example as files: they may be lost, and arrive twice, late and in any order.
//!
//! Invariants: a bundle names, as a clock, all earlier events that its sender can send to this receiver, and no others;
//! the receiver keeps the bundle until it holds them. Each bundle contains the epochs that its events refer to.

use crate::epoch_deltas::EpochDeltas;
use crate::session::receiver::{Delivery, content, not_its_own};
use crate::signatures::Signatures;
use gundb_core::bundle::{Bundle, EpochPart, From, Part, SignedBundle};
use gundb_core::sync::message::Accept;
use gundb_core::{Clock, Dot, EpochRecord, Event, Run, SiteId, Transaction};

/// Makes the bundles of one export.
#[derive(Debug)]
pub struct Courier {
    site: SiteId,
    run: Run,
    number: u64,
    follows: Clock,
    /// Events of a large transaction whose parts have been made so far.
    begun: Clock,
}

impl Courier {
    /// Returns an export for receivers that hold `since`. `last_number` is the number of the last bundle that this site
    /// has sent by courier in this run.
    pub fn new(site: SiteId, run: Run, last_number: u64, since: Clock) -> Courier {
        Courier { site, run, number: last_number, follows: since, begun: Clock::new() }
    }

    /// Returns the events that the next bundle requires. Read the events after them.
    pub fn follows(&self) -> &Clock {
        &self.follows
    }

    /// Makes the next bundle of whole transactions, ordered by their greatest stamps.
    pub fn bundle(&mut self, transactions: Vec<Transaction>, epochs: Vec<EpochRecord>) -> Bundle {
        let follows = self.follows.clone();
        self.follows = self.follows.join(&content(&transactions));
        self.frame(follows, transactions, EpochDeltas::default().encode(epochs, &[]), None)
    }

    /// Makes the next bundle of a part of a large transaction; its epochs belong to the first part. Bundles after the
    /// last part require the whole transaction.
    pub fn part(&mut self, part: Part, transaction: Transaction, epochs: Vec<EpochRecord>) -> Bundle {
        let follows = self.follows.clone();
        if part.index == 0 {
            self.begun = Clock::new();
        }
        self.begun.extend(transaction.events.iter().map(|event| event.dot));
        if part.is_last {
            self.follows = self.follows.join(&std::mem::take(&mut self.begun));
        }
        self.frame(follows, vec![transaction], EpochDeltas::default().encode(epochs, &[]), Some(part))
    }

    fn frame(
        &mut self,
        follows: Clock,
        transactions: Vec<Transaction>,
        epochs: Vec<EpochPart>,
        part: Option<Part>,
    ) -> Bundle {
        self.number += 1;
        let from = From::Clock(follows);
        Bundle { site: self.site, run: self.run, number: self.number, from, epochs, transactions, part }
    }
}

/// Returns why a peer may not bring a bundle, if it may not. With accept = own, everything in the bundle must be of the
/// site that made it.
pub fn forbids(bundle: &Bundle, accept: Accept) -> Option<String> {
    if accept == Accept::Any {
        return None;
    }
    let mut events = bundle.transactions.iter().flat_map(|transaction| &transaction.events);
    if let Some(other) = events.find(|event| event.dot.site != bundle.site) {
        return Some(not_its_own(&format!("event {}", other.id)));
    }
    let other = bundle.epochs.iter().find(|part| part.epoch.site != bundle.site)?;
    Some(not_its_own(&format!("epoch {} of site {}", other.epoch.number, other.epoch.site)))
}

/// Returns the content of a bundle that was carried here, to be applied. None if it contains epochs that only a session
/// can read.
pub fn delivery(bundle: impl Into<SignedBundle>) -> Option<Delivery> {
    let SignedBundle { bundle, signatures, .. } = bundle.into();
    let signatures = Signatures::decode(&signatures);
    let epochs = EpochDeltas::default().decode(&bundle.epochs, |_| None)?;
    Some(Delivery { transactions: bundle.transactions, epochs, signatures, ..Delivery::default() })
}

/// Returns the events that a bundle, or a part, requires and that `holds` does not cover; None for a bundle of a
/// session. With accept = own, events of sites other than the bundle's maker are left out, since they never come from
/// there.
pub fn lacks(bundle: &Bundle, holds: &Clock, accept: Accept) -> Option<Clock> {
    let From::Clock(required) = &bundle.from else { return None };
    let may_come = |dot: &Dot| accept == Accept::Any || dot.site == bundle.site;
    Some(required.difference(holds).iter().filter(may_come).collect())
}

/// Returns the bundle that parts make up, or None while one is missing. The parts may be in any order, but must be of
/// one export of one transaction.
pub fn whole(mut parts: Vec<Bundle>) -> Option<Bundle> {
    parts.sort_by_key(|bundle| bundle.part.map(|part| part.index));
    parts.dedup_by_key(|bundle| bundle.part.map(|part| part.index));
    let is_next = |(at, bundle): (usize, &Bundle)| bundle.part.is_some_and(|part| part.index == at as u64);
    if !parts.last()?.part?.is_last || !parts.iter().enumerate().all(is_next) {
        return None;
    }
    let mut parts = parts.into_iter();
    let mut whole = parts.next()?;
    whole.part = None;
    let transaction = whole.transactions.first_mut()?;
    for mut part in parts {
        transaction.events.append(&mut part.transactions.first_mut()?.events);
        whole.epochs.append(&mut part.epochs);
    }
    transaction.events.sort_by_key(Event::total_order_key);
    Some(whole)
}
