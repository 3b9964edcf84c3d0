//! Takes a request through its stages: review, stragglers, destruction.
//!
//! Invariant: an order counts as destroyed only if no original, no straggler and no open transaction can have content
//! that it takes.

use std::collections::{BTreeMap, BTreeSet};

use uuid::Uuid;

use super::destroy::Concerned;
use super::other_keys::{Follow, other_keys};
use super::request::{give, left_of, named_by};
use super::stragglers::find_stragglers;
use super::{
    Decision, FORGET_AFTER_MS, Keep, LogMut, Order, Progress, Receipt, Record, Request, Target, has_seen, is_order,
    is_shortened, only_key, requests,
};
use crate::limits::CLOCK_LEAD_MAX_MS;
use crate::log::Log;
use crate::milliseconds::DAY_MS;
use crate::tracked::Carried;
use crate::{Dot, Event, StreamId};

/// Orders that one call reviews or destroys, so that its transaction stays short.
const ORDERS_AT_ONCE: usize = 20;
/// Pause before another look at something that gives no notice when it ends.
const LOOK_AGAIN_MS: u64 = 1_000;

/// Facts about the site that does the upkeep.
#[derive(Debug, Clone, Default)]
pub struct UpkeepInput {
    /// The present time.
    pub now_ms: u64,
    /// Time between the arrival of an order and the destruction of the originals.
    pub forget_after_ms: u64,
    /// Start of the oldest other transaction that writes. It must be read before any event is.
    pub open_since_ms: Option<u64>,
    /// Ids of orders whose shortened events a table or view has not taken yet.
    pub pending: BTreeSet<Uuid>,
    /// True if this site was invited with accept = own.
    pub is_distrusted: bool,
}

impl UpkeepInput {
    /// Returns a day, or the waiting time if that is shorter: the pause between acknowledgements.
    pub fn day_ms(&self) -> u64 {
        self.forget_after_ms.min(DAY_MS)
    }

    /// Returns the time for which a straggler is left to its author.
    fn left_to_author_ms(&self) -> u64 {
        self.day_ms() + self.left_to_inviter_ms()
    }

    /// A distrusted site lets its inviter go first, also if its clock is ahead: an order that began here would need
    /// approval there for the events of other sites.
    fn left_to_inviter_ms(&self) -> u64 {
        if self.is_distrusted { 2 * CLOCK_LEAD_MAX_MS } else { 0 }
    }

    /// Returns the time of the next look at obstacles, whose end gives no notice.
    pub fn next_look(&self, requests: &[Request]) -> Option<u64> {
        requests.iter().any(|request| request.obstacle.is_some()).then_some(self.next_look_ms())
    }

    fn next_look_ms(&self) -> u64 {
        self.now_ms + self.day_ms().clamp(LOOK_AGAIN_MS, 60 * LOOK_AGAIN_MS)
    }

    /// Returns true if every transaction that was open at `at_ms` has ended.
    pub(crate) fn has_none_open_since(&self, at_ms: u64) -> bool {
        self.open_since_ms.is_none_or(|since_ms| since_ms > at_ms)
    }
}

/// Returns true if a request may take more than was meant.
type Doubt<'a, L> = &'a dyn Fn(&L, &Request) -> Result<bool, <L as Log>::Error>;

struct Upkeep<'a, L: LogMut> {
    log: &'a mut L,
    stream: StreamId,
    situation: &'a UpkeepInput,
    is_in_doubt: Doubt<'a, L>,
    next_ms: Option<u64>,
    orders: usize,
}

/// The outcome of following the other keys of a row.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
enum OtherKeys {
    /// Nothing is left for this site to do.
    Named,
    /// They are left to other sites for now. The originals that lead to them must stay.
    Left,
    /// This site has just given orders for some.
    Ordered,
}

/// Does what is due for the orders of a stream. Call it after the stream has got events, and at the time that it
/// returns.
pub fn run_due<L: LogMut>(log: &mut L, stream: StreamId, situation: &UpkeepInput) -> Result<Option<u64>, L::Error> {
    run_due_with(log, stream, situation, &|_, _| Ok(false))
}

/// Like [`run_due`], at a site that can tell that a request may take more than was meant. `is_in_doubt` is asked just
/// before originals are destroyed.
pub fn run_due_with<L: LogMut>(
    log: &mut L,
    stream: StreamId,
    situation: &UpkeepInput,
    is_in_doubt: Doubt<L>,
) -> Result<Option<u64>, L::Error> {
    let mut open = requests(log.records()?);
    open.retain(|request| request.first.dot.stream == stream && request.records.iter().any(Record::is_open));
    let mut by_key = BTreeMap::<_, Vec<&Request>>::new();
    open.iter().for_each(|request| by_key.entry(&request.first.key).or_default().push(request));
    let mut upkeep = Upkeep { log, stream, situation, is_in_doubt, next_ms: None, orders: 0 };
    for request in &open {
        let of_key = by_key.get(&request.first.key).map_or(&[][..], Vec::as_slice);
        if !upkeep.advance(request, of_key)? {
            return Ok(Some(situation.now_ms));
        }
    }
    Ok(upkeep.next_ms)
}

impl<L: LogMut> Upkeep<'_, L> {
    /// Returns false if the records have to be read again before anything else is done.
    fn advance(&mut self, request: &Request, of_key: &[&Request]) -> Result<bool, L::Error> {
        // Times that were noted under a clock that was ahead would hold the order up until they come.
        let now_ms = self.situation.now_ms;
        let is_ahead = |record: &&Record| record.reviewed_ms.unwrap_or(0).max(record.since_ms) > now_ms + DAY_MS;
        // A clock from before the order's own stamp is the wrong one, and must not shorten the waiting time.
        if let Some(record) = request.records.iter().filter(|record| record.hlc.millis() <= now_ms).find(is_ahead) {
            let reviewed_ms = record.reviewed_ms.map(|at_ms| at_ms.min(now_ms));
            let pulled_back = Record { since_ms: record.since_ms.min(now_ms), reviewed_ms, ..record.clone() };
            return self.log.put_record(&pulled_back).map(|()| false);
        }
        let (first, site) = (&request.first, self.log.site());
        let mut stragglers = find_stragglers(self.log, request, of_key)?;
        let has_stragglers = !stragglers.is_empty();
        let left_ms = self.situation.left_to_author_ms();
        stragglers
            .retain(|event| event.dot.site == site || self.has_come(first.since_ms.max(event.hlc.millis()) + left_ms));
        if !stragglers.is_empty() {
            return self.follow_up(first, &stragglers).map(|()| false);
        }
        if !self.review_untrusted(request)? {
            return Ok(false);
        }
        let (mut has_destroyed, mut after) = (false, Vec::new());
        for before in &request.records {
            let mut record = before.clone();
            if first.decision == Some(Decision::Stop) {
                record.decision = first.decision;
            }
            if !record.is_reviewed() || has_destroyed && !record.is_destroyed {
                if !self.review(request, &mut record)? {
                    return Ok(false);
                }
            } else if !record.is_settled && record.reviewed_ms.is_some_and(|at| self.situation.has_none_open_since(at))
            {
                // One of those transactions may have stored an id that the order names. An event that came shortened
                // is hidden by whoever stores it.
                let named = self.log.events_of_ids(self.stream, &record.ids(self.log)?)?;
                let whole = named.iter().filter(|event| !is_shortened(event)).map(|event| event.id).collect();
                self.log.put_record(&Record { is_settled: true, ..record })?;
                return self.log.hide(self.stream, &whole).map(|()| false);
            }
            let is_pending = self.situation.pending.contains(&record.id);
            let may_destroy = record.is_reviewed() && !record.is_destroyed && !is_pending && !record.is_hindered();
            let is_due = may_destroy && self.has_come(record.since_ms.saturating_add(self.situation.forget_after_ms));
            record.is_held = is_due && !has_destroyed && self.awaits_decision(request)?;
            if is_due && !record.is_held {
                let concerned = Concerned::read(self.log, &record)?;
                if record.decision.is_none() && concerned.has_unrestored(self.log, request)? {
                    record.doubt = Some(Progress::PartlyRestored);
                } else {
                    concerned.destroy(self.log, &record)?;
                    (record.is_destroyed, has_destroyed) = (true, true);
                }
                self.orders += 1;
            }
            record.progress = match record.hindrance() {
                _ if is_pending => Progress::Pending,
                Some(hindrance) if !record.is_destroyed => hindrance,
                _ if has_stragglers || !record.is_reviewed() => Progress::Stragglers,
                _ if !record.is_destroyed => Progress::Waiting,
                _ if !record.is_settled => Progress::OpenTransaction,
                _ => Progress::Destroyed,
            };
            if is_pending || record.is_reviewed() && !record.is_settled {
                let is_blocked = is_pending || self.situation.open_since_ms.is_some();
                self.wake_at(self.situation.now_ms + if is_blocked { LOOK_AGAIN_MS } else { 0 });
            }
            if record != *before {
                self.log.put_record(&record)?;
            }
            after.push(record);
        }
        if after != request.records && request.records.iter().any(|record| record.progress != Progress::Destroyed) {
            self.note_receipt(&after, has_destroyed)?;
        }
        Ok(self.orders < ORDERS_AT_ONCE)
    }

    /// Returns true while a request is in doubt, for at most the default waiting time from its latest order. Otherwise
    /// the originals, and the warning with them, could be gone before anybody has looked.
    fn awaits_decision(&mut self, request: &Request) -> Result<bool, L::Error> {
        let is_recent = |record: &Record| self.situation.now_ms < record.since_ms.saturating_add(FORGET_AFTER_MS);
        let awaits = request.records.iter().any(is_recent) && (self.is_in_doubt)(self.log, request)?;
        if awaits {
            self.wake_at(self.situation.next_look_ms());
        }
        Ok(awaits)
    }

    /// Reviews the untrusted orders again while the request has a new one. That may name the events for whose sake they
    /// need approval, or be the first, without which no key is followed. Returns false if the request has changed.
    fn review_untrusted(&mut self, request: &Request) -> Result<bool, L::Error> {
        let is_new = |record: &Record| !record.is_reviewed() && record.progress != Progress::Stragglers;
        if request.first.decision == Some(Decision::Stop) || !request.records.iter().any(is_new) {
            return Ok(true);
        }
        let is_untrusted = |record: &&Record| !record.is_trusted || record.hindrance() == Some(Progress::Untrusted);
        for before in request.records.iter().filter(|one| one.is_reviewed() && !one.is_destroyed).filter(is_untrusted) {
            let mut record = before.clone();
            if !self.review(request, &mut record)? {
                return Ok(false);
            }
            if record != *before {
                return self.log.put_record(&record).map(|()| false);
            }
        }
        Ok(true)
    }

    /// Notes the result of a request whose records have changed, if it is carried out.
    fn note_receipt(&mut self, records: &[Record], has_destroyed: bool) -> Result<(), L::Error> {
        let Some(first) = records.first().filter(|_| records.iter().all(|record| record.is_destroyed)) else {
            return Ok(());
        };
        let events = named_by(self.log, records)?.iter().map(|event| event.id).collect::<BTreeSet<_>>().len() as u64;
        let at_ms = first.receipt.filter(|_| !has_destroyed).map_or(self.situation.now_ms, |receipt| receipt.at_ms);
        let receipt = Some(Receipt { events, at_ms });
        if receipt == first.receipt { Ok(()) } else { self.log.put_record(&Record { receipt, ..first.clone() }) }
    }

    /// Compares an order with the originals. Returns false if this site has changed the request instead. It repeats an
    /// order for its own events, since a peer that takes only those would not get the order of another site.
    fn review(&mut self, request: &Request, record: &mut Record) -> Result<bool, L::Error> {
        self.orders += 1;
        let (mut concerned, site) = (Concerned::read(self.log, record)?, self.log.site());
        record.reviewed_ms.get_or_insert(self.situation.now_ms);
        record.doubt = concerned.doubt(request, record);
        record.authors = concerned.events.iter().map(|event| event.dot.site).collect();
        record.firsts = firsts(&concerned.events);
        record.names_dropped = concerned.may_be_dropped(self.log, record)?;
        record.is_destroyed = concerned.originals.is_empty();
        let (first, originals) = (&request.first, || concerned.originals.values().filter(|event| !is_order(event)));
        record.has_other_keys |=
            first.key.is_some() && originals().any(|one| one.key.is_some() && one.key != first.key);
        // A site that comes back from a backup may have written about the key since, which the others have removed.
        if first.key.is_none()
            && !record.is_hindered()
            && (request.vouches_for_key(record, site) || request.vouches_after_absence(record))
            && let key @ Some(_) = only_key(originals())
        {
            return self.log.put_record(&Record { key, is_key_inferred: true, ..first.clone() }).map(|()| false);
        }
        match self.follow_changed_keys(request, record, originals())? {
            OtherKeys::Named => {}
            OtherKeys::Ordered => return Ok(false),
            // Orders that wait must not keep the others from their turn.
            OtherKeys::Left => (record.reviewed_ms, self.orders) = (None, self.orders - 1),
        }
        let named = concerned.named_by(&request.records, |other| other.dot.site == site);
        concerned.events.retain(|event| event.dot.site == site && !named.contains(&event.id));
        // Any site can claim that its order follows from the request. Repeating it would lend it this site's trust.
        if record.dot.site != request.first.dot.site {
            let has_key = |event: &Event| event.key.is_some() && event.key == request.first.key;
            concerned.events.retain(|event| concerned.originals.get(&event.dot).is_some_and(has_key));
        }
        if record.hindrance().is_some() || concerned.events.is_empty() {
            return Ok(true);
        }
        self.follow_up(&request.first, &concerned.events).map(|()| false)
    }

    fn follow_up(&mut self, first: &Record, events: &[Event]) -> Result<(), L::Error> {
        let events = left_of(events, &Keep::read(&first.keep));
        let Record { request, key, keep, with, recalled_by, .. } = first.clone();
        let order = Order { of: Some(request), key, keep, events, with, recalled_by, had_key: false };
        give(self.log, self.stream, order, request, self.situation.now_ms)
    }

    /// Forgets a row under the other keys that the site of the request did not know.
    ///
    /// Any site follows the former keys whose events that site has dropped. The keys of a straggler are followed by
    /// its author, by the site of the request, by a site that names it, and by one that distrusts the order for it.
    fn follow_changed_keys<'e>(
        &mut self,
        request: &Request,
        record: &Record,
        originals: impl Iterator<Item = &'e Event>,
    ) -> Result<OtherKeys, L::Error> {
        let (first, site, now_ms) = (&request.first, self.log.site(), self.situation.now_ms);
        let may_follow = first.id == first.request && request.suspect(first).is_none();
        if !may_follow || first.key.is_none() || first.decision.is_some() || record.is_hindered() {
            return Ok(OtherKeys::Named);
        }
        let Some(order) = self.log.event(&first.dot)? else { return Ok(OtherKeys::Named) };
        let context = self.log.epoch_clock(&order.epoch_id())?.unwrap_or_default();
        let (seen, mut stragglers): (Vec<&Event>, _) = originals
            .filter(|event| event.key == first.key)
            .partition(|event| has_seen(&order, &context, &event.dot, event.hlc));
        let follows_all = !record.is_trusted || [first.dot.site, record.dot.site].contains(&site);
        stragglers.retain(|event| record.id != first.id && (follows_all || event.dot.site == site));
        let mut others = other_keys(self.log, stragglers.into_iter().cloned().collect(), Follow::EarlierAndLater)?;
        others.extend(other_keys(
            self.log,
            seen.into_iter().cloned().map(Carried::as_insert).collect(),
            Follow::Earlier,
        )?);
        let mut outcome = OtherKeys::Named;
        for other in &others {
            let (key, events) = match &other.target {
                Target::Key(key) => (Some(key.clone()), self.log.events_of_key(self.stream, key, usize::MAX)?),
                Target::Ids(ids) => (None, self.log.events_of_ids(self.stream, ids)?),
            };
            // Events that their table refuses to shorten keep their keys.
            let named = self.log.names(self.stream, &events.iter().map(|event| event.id).collect())?;
            let Some(some) = events.iter().find(|event| !named.iter().any(|(id, _)| *id == event.id)) else { continue };
            if self.situation.is_distrusted && first.dot.site != site {
                let are_own = events.iter().all(|event| event.dot.site == site);
                let left_ms =
                    if are_own { self.situation.left_to_inviter_ms() } else { self.situation.left_to_author_ms() };
                if !self.has_come(record.since_ms + left_ms) {
                    outcome = outcome.max(OtherKeys::Left);
                    continue;
                }
            }
            let id = Uuid::new_v5(&some.id, &[site.0.into_bytes(), u128::from(now_ms).to_be_bytes()].concat());
            let (keep, with) = (first.keep.clone(), first.with.or(Some(first.request)));
            let order = Order { key, events: left_of(&events, &Keep::read(&keep)), keep, with, ..Order::default() };
            give(self.log, self.stream, order, id, now_ms)?;
            outcome = OtherKeys::Ordered;
        }
        Ok(outcome)
    }

    /// Returns whether a time has come; if not, asks to be called then.
    fn has_come(&mut self, at_ms: u64) -> bool {
        if at_ms > self.situation.now_ms {
            self.wake_at(at_ms);
        }
        at_ms <= self.situation.now_ms
    }

    fn wake_at(&mut self, at_ms: u64) {
        self.next_ms = Some(self.next_ms.map_or(at_ms, |next_ms| next_ms.min(at_ms)));
    }
}

/// Returns the first of these events in each lane.
fn firsts(events: &[Event]) -> BTreeSet<Dot> {
    let mut dots: Vec<Dot> = events.iter().map(|event| event.dot).collect();
    dots.sort_unstable();
    dots.dedup_by_key(|dot| (dot.site, dot.lane));
    dots.into_iter().collect()
}
