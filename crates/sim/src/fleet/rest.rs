//! The end of a run: lines are sound, clocks are right, and operators do what health tells them.

use gundb_core::health::{Code, Problem, Status};
use gundb_core::milliseconds::DAY_MS;
use gundb_core::{Clock, Dot, StreamId};

use super::check::{can_read, describe};
use super::people::SEEN;
use super::{Fleet, HUB, STREAM, TABLE};
use crate::Failure;
use crate::retention::ensure;
use crate::site::Site;

pub const REVOKED_EVENTS_REVERTED: &str = "exactly the late events of a revoked site are reverted";
/// Days of a round, in which all sites work and exchange.
const ROUND_DAYS: u64 = 2;
/// Rounds within which the fleet must come to rest.
const ROUNDS_MAX: usize = 30;
/// Rounds without a new event, after which it has. No timer of a run is longer.
const QUIET_ROUNDS: usize = 3;
/// Rounds in which lost events may come back by themselves. After three times as many they are given up.
const PATIENT_ROUNDS: usize = 2;

impl Fleet {
    pub(super) fn come_to_rest(&mut self) -> Result<(), Failure> {
        self.ledger.wrong_clock.into_iter().for_each(|at| self.set_clock(at, 0));
        let mut quiet_rounds = 0;
        for round in 0..ROUNDS_MAX {
            let (before, mut awaits_events) = (self.ledger.events.len(), false);
            self.pass_days(ROUND_DAYS, quiet_rounds < 2)?;
            for at in self.present() {
                self.attend(at)?;
                for stream in [STREAM, TABLE] {
                    awaits_events |= gundb_site::retention::about_to_fill_gap(&self.nodes[at].site, stream)?.is_some();
                }
                if round >= PATIENT_ROUNDS {
                    let has_named = self.take_back_lost_events(at, &self.present());
                    if !has_named || round >= 3 * PATIENT_ROUNDS {
                        self.give_up_lost_events(at)?;
                    }
                    awaits_events |= has_named;
                    self.repeat_ignored_revocations(at)?;
                }
                if quiet_rounds > 0 {
                    self.keep_what_others_have_lost(at)?;
                }
            }
            self.close_memberships()?;
            quiet_rounds = if self.ledger.events.len() == before && !awaits_events { quiet_rounds + 1 } else { 0 };
            if quiet_rounds == QUIET_ROUNDS {
                self.sync_all()?;
                return self.present().into_iter().try_for_each(|at| self.check_at_rest(at));
            }
        }
        Err(Failure::new("the fleet comes to rest", format!("sites still write after {ROUNDS_MAX} rounds")))
    }

    /// Ends a retention that is held up because the site has events which its inviter has lost for good.
    fn keep_what_others_have_lost(&mut self, at: usize) -> Result<(), Failure> {
        let Some(inviter) = self.nodes[at].inviter.filter(|_| !self.ledger.restored_ms.is_empty()) else {
            return Ok(());
        };
        let (site, inviter) = (&self.nodes[at].site, &self.nodes[inviter].site);
        let has_had = self.ledger.covered.get(&inviter.id).cloned().unwrap_or_default();
        let lost = site.holds().meet(&has_had).difference(&inviter.holds());
        if lost.is_empty() {
            return Ok(());
        }
        let problems = site.findings()?.into_iter().flat_map(|finding| finding.problems);
        for stream in problems.filter(|one| one.code == Code::DroppingHeldUp).filter_map(|one| one.subject) {
            if lost.origins().any(|(_, id)| id == StreamId::of_name(&stream)) {
                self.retain(at, &stream, None, None)?;
                self.hit(at, "last copy kept");
            }
        }
        Ok(())
    }

    /// Lets days pass, at whose end all sites work. With `has_lines`, they then exchange.
    pub fn pass_days(&mut self, days: u64, has_lines: bool) -> Result<(), Failure> {
        self.pass(days * DAY_MS);
        self.present().into_iter().try_for_each(|at| self.work(at))?;
        if has_lines { self.sync_all() } else { Ok(()) }
    }

    /// Runs sessions towards the hub and away from it. Sites work on what they get.
    fn sync_all(&mut self) -> Result<(), Failure> {
        let dialling = Vec::from_iter(self.present().into_iter().filter(|at| *at != HUB));
        for (at, is_first) in dialling.iter().rev().map(|at| (*at, true)).chain(dialling.iter().map(|at| (*at, false)))
        {
            let inviter = self.nodes[at].inviter.unwrap_or(HUB);
            if is_first || self.nodes[at].site.holds() != self.nodes[inviter].site.holds() {
                self.sync(at)?;
                self.work(inviter)?;
                self.work(at)?;
            }
        }
        Ok(())
    }

    /// Returns the indexes of the sites that were neither revoked nor retired.
    fn present(&self) -> Vec<usize> {
        let is_gone = |at: &usize| self.ledger.revoked.contains_key(at) || self.ledger.retired.contains(at);
        (0..self.nodes.len()).filter(|at| !is_gone(at)).collect()
    }

    /// Retires the devices that are gone, also the revoked ones, and repeats the revocations that a restore has lost.
    fn close_memberships(&mut self) -> Result<(), Failure> {
        let present = self.present();
        for at in (0..self.nodes.len()).filter(|at| !present.contains(at)) {
            let author = self.ledger.revoked.get(&at).map(|revocation| self.nodes[revocation.by].site.id);
            let may_be_lost = author.is_some_and(|author| self.ledger.restored_ms.contains_key(&author));
            for &by in &present {
                let (roll, gone) = (self.nodes[by].site.roll()?, self.nodes[at].site.id);
                if may_be_lost && !roll.revoked.contains(&gone) {
                    self.revoke(by, at)?;
                }
                if !roll.retired.contains(&gone) {
                    self.retire(by, at)?;
                }
            }
        }
        Ok(())
    }

    fn check_at_rest(&mut self, at: usize) -> Result<(), Failure> {
        let site = &self.nodes[at].site;
        // The warning of an invented event stays for weeks, since no true one takes its place.
        let is_of_lie = |problem: &Problem| problem.code == Code::EventsUnsigned && self.ledger.lied_to.contains(&at);
        // No operator here carries a bundle with the revoked events that only a peer holds.
        let needs_bundle = |problem: &Problem| problem.code == Code::RevokedEvents && problem.figures.is_empty();
        let warnings = site.findings()?.into_iter().filter(|finding| finding.status >= Status::Warning);
        let mut problems = warnings.flat_map(|finding| finding.problems);
        let alarm = problems
            .find(|one| one.status >= Status::Warning && !is_of_lie(one) && !needs_bundle(one))
            .map(|one| one.message);
        ensure(alarm.is_none(), "health is OK at rest", site, alarm)?;
        let (held, all) = (site.holds(), self.surviving());
        ensure(all <= held, "all events arrive", site, all.difference(&held))?;
        if self.ledger.is_untroubled() && at == HUB {
            ensure(!self.ledger.with_gaps.contains(&at), "nothing is dropped on its way to the hub", site, ())?;
        }
        self.check_nothing_left(site)?;
        self.check_reverts(at)?;
        self.check_table(at)
    }

    /// Returns the events that every site must have. After a restore, those of a revoked or restored site may be lost.
    fn surviving(&self) -> Clock {
        let sites = self.present().into_iter().map(|at| &self.nodes[at].site);
        match self.ledger.restored_ms.is_empty() {
            true => sites.flat_map(|site| Vec::from_iter(site.holds().iter())).collect(),
            false => sites.flat_map(|site| Vec::from_iter(site.holds().of_site(site.id).iter())).collect(),
        }
    }

    fn check_nothing_left(&self, site: &Site) -> Result<(), Failure> {
        const NOTHING_LEFT: &str = "nothing forgotten is left at rest";
        ensure(site.forgetting.originals.is_empty(), NOTHING_LEFT, site, site.forgetting.originals.values().next())?;
        for (id, order) in self.ledger.orders.iter().filter(|_| self.ledger.is_untroubled()) {
            let left = order.earlier.iter().find(|dot| can_read(site, dot));
            ensure(left.is_none(), NOTHING_LEFT, site, (id, left.map(|dot| describe(&self.ledger.events[dot]))))?;
        }
        Ok(())
    }

    /// Checks the events of the stream that a site stores. After a restore, a revocation may have been repeated.
    fn check_reverts(&mut self, at: usize) -> Result<(), Failure> {
        let (site, held) = (&self.nodes[at].site, self.nodes[at].site.holds());
        let is_revoked_event = |dot: &Dot| {
            let revocation = self.ledger.revoked.iter().find(|(revoked, _)| self.nodes[**revoked].site.id == dot.site);
            revocation.is_some_and(|(_, revocation)| !revocation.named.covers(dot))
        };
        let events = site.select(StreamId::of_name(STREAM), |event| event.kind == SEEN);
        for event in events.iter().filter(|_| self.ledger.restored_ms.is_empty()) {
            let is_reverted = self.ledger.is_reverted(event, &held);
            ensure(is_reverted == is_revoked_event(&event.dot), REVOKED_EVENTS_REVERTED, site, describe(event))?;
            if is_reverted {
                self.counts.hit("late event reverted");
            }
        }
        Ok(())
    }
}
