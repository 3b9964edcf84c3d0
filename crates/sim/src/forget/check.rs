//! The properties: of what a site shows, of what it reports about others, and of all sites at rest.

use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;

use gundb_core::definitions::{ACKNOWLEDGED, EVENTS_RECALLED};
use gundb_core::forget::{Content, FORGET_AFTER_MS, Order, Request, is_order, is_shortened, unexplained};
use gundb_core::members::{ErasureState, Members};
use gundb_core::milliseconds::DAY_MS;
use gundb_core::{Chain, Dot, Event, Hlc, SiteId, digest, verify_chain};
use uuid::Uuid;

use super::oracle::{Acknowledged, has_seen, parts_by_id};
use super::site::STREAM;
use super::users::BYSTANDER;
use super::{HUB, World};
use crate::site::Site;
use crate::stored::Stored;
use crate::{Failure, view};

const EQUAL: &str = "equal clocks mean equal events, views and digests";
const HIDDEN: &str = "nothing forgotten shows or stands in an order";
const TRUE: &str = "a site is reported destroyed only if that was true";
const NOTHING_LEFT: &str = "nothing is left at rest";
const STABLE: &str = "all members hold stable history";
const RARE: &str = "at most one acknowledgement a day, and none at rest";

fn ensure(holds: bool, property: &'static str, site: &Site, what: impl std::fmt::Debug) -> Result<(), Failure> {
    if holds { Ok(()) } else { Err(Failure::new(property, format!("at {}: {what:?}", site.id))) }
}

impl World {
    /// Tells the oracle what a site has written, and checks what the site shows and keeps.
    pub(super) fn observe(&mut self, at: usize) -> Result<(), Failure> {
        for event in std::mem::take(&mut self.sites[at].forgetting.written) {
            self.tell(at, format_args!("writes {} {} {:?} {}", event.id, event.kind, event.key, event.data));
            self.counts.events += 1;
            self.counts.transactions += u64::from(event.xact == event.hlc);
            if event.kind == EVENTS_RECALLED {
                self.counts.hit("recall");
                ensure(!event.data.contains('#'), "a recall tells no content", &self.sites[at], &event)?;
            } else if event.kind == ACKNOWLEDGED {
                self.counts.hit("acknowledgement");
                let earlier = self.oracle.events.range(Dot { seq: 1, ..event.dot }..event.dot);
                let before = earlier.map(|(_, before)| before).rfind(|before| before.kind == ACKNOWLEDGED);
                let is_rare = before.is_none_or(|before| before.hlc.millis() + DAY_MS <= event.hlc.millis());
                ensure(is_rare, RARE, &self.sites[at], &event)?;
            }
            self.oracle.add(&self.sites[at], event);
        }
        if !std::mem::take(&mut self.sites[at].forgetting.has_changed) && !self.sites[at].forgetting.is_old {
            return Ok(());
        }
        let site = &self.sites[at];
        let shown = site.select(*STREAM, |_| true);
        if site.forgetting.is_old {
            let shortened = shown.iter().find(|event| is_shortened(event));
            return ensure(shortened.is_none(), "protocol 1 gets no shortened event", site, shortened);
        }
        self.deviations(site, &shown, true)?;
        let found = parts_by_id(&shown);
        let leak = self.oracle.orders_at(site).find_map(|(_, given)| given.leak(&found));
        ensure(leak.is_none(), HIDDEN, site, leak)?;
        shown.iter().filter(|event| !is_order(event)).try_for_each(|event| self.check_original(at, event))
    }

    /// Checks that a site's events follow from its clock alone. Returns the ids of the exceptions: events that the site
    /// lists as unexplained and, if `may_lack_orders`, those whose order came cut down by another that is not here.
    fn deviations(&self, site: &Site, shown: &[Event], may_lack_orders: bool) -> Result<BTreeSet<Uuid>, Failure> {
        let mut left = BTreeMap::<Uuid, Content>::new();
        for (id, one) in self.oracle.orders_at(site).flat_map(|(_, given)| &given.order.events) {
            left.entry(*id).and_modify(|all| *all = all.meet(one)).or_insert_with(|| one.clone());
        }
        let mut ids = BTreeSet::new();
        for event in shown.iter().filter(|event| !is_order(event)) {
            let written = &self.oracle.events[&event.dot];
            if left.get(&event.id).map_or(event == written, |left| *event == left.in_place_of(written)) {
                continue;
            }
            let is_excused = if left.contains_key(&event.id) {
                may_lack_orders && site.forgetting.history.came_cut.contains(&event.id)
            } else {
                !unexplained(site, *STREAM, vec![event.clone()])?.is_empty()
            };
            ensure(is_excused, EQUAL, site, event)?;
            ids.insert(event.id);
        }
        Ok(ids)
    }

    /// Checks that an event that came whole is still there whole, unless the site may have destroyed it.
    fn check_original(&self, at: usize, event: &Event) -> Result<(), Failure> {
        let (site, written) = (&self.sites[at], &self.oracle.events[&event.dot]);
        if site.forgetting.originals.get(&event.dot).unwrap_or(event) == written
            || site.forgetting.history.came_shortened.contains(&event.dot)
        {
            return Ok(());
        }
        let is_time =
            site.forgetting.history.named_ms.get(&event.id).is_some_and(|ms| ms + FORGET_AFTER_MS <= site.now_ms);
        ensure(is_time, "content stays for the waiting time", site, written)?;
        // A restored hub gets the thief's orders back from sites that it trusts.
        let guards =
            at == HUB && !site.forgetting.history.has_approved && !self.oracle.restored_ms.contains_key(&site.id);
        let is_robbed = self.stolen.is_some_and(|stolen| self.sites[stolen].id != event.dot.site);
        let is_lost = guards && is_robbed && written.key.as_deref() == Some(BYSTANDER);
        ensure(!is_lost, "the hub keeps what a stolen device orders away", site, written)
    }

    /// Checks what a site says about the other members.
    pub(super) fn check_reports(&mut self, at: usize, members: &Members, requests: &[Request]) -> Result<(), Failure> {
        let (site, holds) = (&self.sites[at], self.sites[at].holds());
        for request in requests {
            for (member, standing, stamp) in members.standings(request) {
                // The site that vouches was checked when it did.
                let Some(stamp) = stamp.filter(|_| standing.is_destroyed() && standing != ErasureState::Vouched) else {
                    continue;
                };
                self.counts.hit("reported destroyed");
                self.oracle
                    .absent
                    .extend(matches!(standing, ErasureState::Absent | ErasureState::Unconcerned).then_some(member));
                let (then, what) = (&self.oracle.acknowledgements[&(member, stamp)], (member, request.first.id));
                ensure(!self.knows_of_restore(site, then), "no acknowledgement counts after a restore", site, what)?;
                ensure(!request.records.iter().any(|record| then.undone.contains(&record.dot)), TRUE, site, what)?;
                let named = &self.oracle.orders[&request.first.dot].order.events;
                let mut whole = then.whole.iter().filter(|dot| holds.covers(dot)).map(|dot| self.oracle.events[dot].id);
                let shown = whole.find(|id| named.contains_key(id));
                ensure(shown.is_none(), TRUE, site, (what, shown))?;
            }
        }
        let Some(until) = members.stability(site)?.and_then(|stability| stability.until) else { return Ok(()) };
        self.counts.hit("reported stable");
        self.sites.iter().try_for_each(|member| self.check_stable(site, member, until))
    }

    /// Returns the dots of the orders that a site carries out without the word of its owner.
    pub(super) fn trusted_orders(&self, at: usize) -> Vec<Dot> {
        let mut requests = self.sites[at].requests();
        requests.retain(|request| request.records.iter().all(|one| one.is_trusted && one.decision.is_none()));
        let dots = requests.iter().flat_map(|request| &request.records).map(|record| record.dot);
        dots.filter(|dot| !self.oracle.forged.contains(&self.oracle.events[dot].id)).collect()
    }

    /// Checks that a site shows nothing that these orders of the hub take, although it may not hold them.
    pub(super) fn check_hidden_by(&self, at: usize, orders: &[Dot]) -> Result<(), Failure> {
        let (hub, site) = (&self.sites[HUB], &self.sites[at]);
        let (holds, hindered) = (hub.holds(), hub.hindered());
        let found = parts_by_id(&site.select(*STREAM, |event| !is_order(event) && holds.covers(&event.dot)));
        let given = orders.iter().map(|dot| &self.oracle.orders[dot]);
        let mut in_force = given.filter(|given| hindered.iter().all(|request| request.first.request != given.request));
        let leak = in_force.find_map(|given| given.leak(&found));
        ensure(leak.is_none(), "orders reach a site that does not take their stream", site, leak)
    }

    /// Returns true if a site holds an event that a member wrote after it had lost an acknowledgement.
    fn knows_of_restore(&self, site: &Site, then: &Acknowledged) -> bool {
        let (oracle, lost) = (&self.oracle, &self.oracle.events[&then.dot]);
        let mut later = oracle.events.values().filter(|event| event.dot.site == lost.dot.site && event.hlc > lost.hlc);
        later.any(|event| !has_seen(event, &oracle.contexts[&event.dot], lost) && site.holds().covers(&event.dot))
    }

    fn check_stable(&self, site: &Site, member: &Site, until: Hlc) -> Result<(), Failure> {
        let (here, there) = (site.holds(), member.holds());
        ensure(
            member.uncommitted().all(|event| event.hlc >= until),
            STABLE,
            site,
            (member.id, &member.forgetting.open),
        )?;
        // The site's own acknowledgement of this moment came after the report.
        let is_new = |stamp: &Hlc| member.id == site.id && stamp.millis() >= site.now_ms;
        let all = self.oracle.acknowledgements.range((member.id, Hlc::MIN)..=(member.id, Hlc::MAX));
        let last = all.rev().find(|((_, stamp), then)| here.covers(&then.dot) && !is_new(stamp));
        let Some(((_, stamp), then)) = last else { return Ok(()) };
        let is_outdated = self.oracle.restored_ms.get(&member.id).is_some_and(|ms| *ms > stamp.millis());
        if !then.has_stream || self.oracle.has_filters || is_outdated && !self.knows_of_restore(site, then) {
            return Ok(());
        }
        let mut stable = self.oracle.events.values().filter(|event| event.dot.stream == *STREAM && event.hlc < until);
        let missing =
            stable.find(|Event { dot, .. }| !there.covers(dot) && (here.covers(dot) || self.is_intact(dot.site)));
        ensure(missing.is_none(), STABLE, site, (member.id, missing))
    }

    /// Returns true if a site is a member and has never lost anything.
    fn is_intact(&self, site: SiteId) -> bool {
        !self.oracle.restored_ms.contains_key(&site) && !self.roll.retired.contains(&site)
    }

    pub(super) fn check_at_rest(&mut self) -> Result<(), Failure> {
        self.pass(30 * DAY_MS);
        let (mut excused, may_lack_orders) =
            (BTreeSet::new(), !self.roll.peers.keys().all(|site| self.is_intact(*site)));
        for at in 0..self.sites.len() {
            self.sites[at].wake();
            let roll = self.roll_of(at);
            let (members, _) = self.sites[at].upkeep(&roll, self.random.uuid())?;
            let site = &self.sites[at];
            ensure(site.forgetting.written.is_empty(), RARE, site, &site.forgetting.written)?;
            let shown = site.select(*STREAM, |_| true);
            self.check_nothing_left(site, &shown, &members)?;
            excused.extend(self.deviations(site, &shown, may_lack_orders)?);
        }
        let state = |site: &Site| {
            let events = site.select(*STREAM, |event| !excused.contains(&event.id));
            let epochs =
                site.store.contents().epochs.iter().map(|(epoch, clock)| (*epoch, Rc::new(clock.clone()))).collect();
            let rows = view::specified(&events.into_iter().map(Stored::new).collect::<Vec<_>>(), &epochs)?;
            Ok::<_, Failure>((verified_digest(site)?, rows))
        };
        let first = state(&self.sites[HUB])?;
        self.sites.iter().skip(1).try_for_each(|site| ensure(state(site)? == first, EQUAL, site, &first))
    }

    fn check_nothing_left(&self, site: &Site, shown: &[Event], members: &Members) -> Result<(), Failure> {
        ensure(site.forgetting.originals.is_empty(), NOTHING_LEFT, site, &site.forgetting.originals)?;
        for request in site.requests() {
            for (member, standing, _) in members.standings(&request) {
                let is_done = standing.is_destroyed() || standing == ErasureState::Retired;
                ensure(is_done, NOTHING_LEFT, site, (member, standing, request.first.id))?;
            }
        }
        site.forgetting
            .records
            .values()
            .try_for_each(|record| ensure(!record.is_open(), NOTHING_LEFT, site, record))?;
        for event in shown {
            ensure(!is_order(event) || Order::read(event).key.is_none(), NOTHING_LEFT, site, event)?;
            // Stragglers of other sites can turn up when no order has the key any more.
            if self.is_intact(event.dot.site) && !self.oracle.absent.contains(&event.dot.site) {
                let order = self.oracle.orders_at(site).find(|(order, _)| self.oracle.escapes(site, event, order));
                ensure(order.is_none(), HIDDEN, site, (order.map(|(_, given)| given.request), event))?;
            }
        }
        Ok(())
    }
}

/// Recomputes all chains of a site, and returns its digest.
fn verified_digest(site: &Site) -> Result<[u8; 16], Failure> {
    let mut heads = BTreeMap::new();
    for (dot, event) in &site.store.contents().events {
        let before = heads.remove(&Dot { seq: dot.seq - 1, ..*dot });
        let chain = verify_chain(&before.unwrap_or_else(|| Chain::genesis(dot.site, dot.stream, dot.lane)), event);
        heads.insert(*dot, chain.map_err(|mismatch| Failure::new("all chains verify", mismatch.to_string()))?);
    }
    Ok(digest(heads.into_iter().collect()))
}
