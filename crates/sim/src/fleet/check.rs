//! The properties that hold after each step. They are judged by the true time, and by what sites really had.

use gundb_core::definitions::ACKNOWLEDGED;
use gundb_core::forget::is_shortened;
use gundb_core::health::{Code, Status};
use gundb_core::limits::CLOCK_LEAD_MAX_MS;
use gundb_core::milliseconds::DAY_MS;
use gundb_core::retention::Setting;
use gundb_core::{Clock, Dot, Event};
use gundb_site::Backend;

use super::exchange::End;
use super::people::MARKER;
use super::{FORGET_AFTER_MS, Fleet};
use crate::Failure;
use crate::retention::ensure;
use crate::site::{Site, name_of};

pub const SENT_BEFORE_DROPPED: &str = "an event is dropped only if the site's peer has had it";
pub const HELD_BEFORE_DROPPED: &str = "without a keeper or an approval, an event is held for its probation";
pub const CRITICAL_SHOWS: &str = "a site that is CRITICAL is not green at its hub";
pub const SHUT_OUT: &str = "a site that has heard of a revocation refuses the revoked one";

/// Returns true if an event's content is anywhere on a site's disk.
pub fn can_read(site: &Site, dot: &Dot) -> bool {
    let contents = site.store.contents();
    contents.events.get(dot).into_iter().chain(site.forgetting.originals.get(dot)).any(|one| one.data.contains(MARKER))
}

/// Returns the events after one clock up to another that a site stores, whole if it has them so.
fn events_between(site: &Site, after: &Clock, until: &Clock) -> Vec<Event> {
    let (contents, mut events) = (site.store.contents(), Vec::new());
    for head in until.difference(after).iter() {
        let first = Dot { seq: after.get(head.site, head.stream, head.lane) + 1, ..head };
        let stored = contents.events.range(first..=head);
        events.extend(stored.map(|(dot, event)| site.forgetting.originals.get(dot).unwrap_or(event).clone()));
    }
    events
}

fn is_critical(site: &Site) -> Result<bool, Failure> {
    Ok(site.findings()?.iter().any(|finding| finding.status == Status::Critical))
}

/// Returns true if a site's health says that another is CRITICAL.
fn warns_of(site: &Site, other: &Site) -> Result<bool, Failure> {
    let mut problems = site.reports_finding()?.problems.into_iter();
    Ok(problems.any(|problem| problem.code == Code::SiteCritical && problem.subject == Some(name_of(other.id))))
}

impl Fleet {
    /// Notes the events that a site has written since the last look.
    pub(super) fn note_written(&mut self, at: usize) {
        self.nodes[at].site.forgetting.written.clear();
        let site = &self.nodes[at].site;
        for event in events_between(site, &self.ledger.written, &site.holds().of_site(site.id)) {
            self.tell(at, format_args!("writes {}", describe(&event)));
            if event.kind == ACKNOWLEDGED {
                let own = site.holds().of_site(site.id);
                let seen = site.store.contents().epochs[&event.epoch_id()].join(&own);
                self.ledger.acknowledged.insert((site.id, event.hlc), seen);
            }
            self.ledger.written.advance(&event.dot);
            self.ledger.events.insert(event.dot, event);
        }
    }

    /// Notes what a site has written, got and dropped since the last look, and checks that.
    pub(super) fn observe(&mut self, at: usize) -> Result<(), Failure> {
        self.note_written(at);
        let site = &self.nodes[at].site;
        let (held, covered) = (site.holds(), self.ledger.covered.entry(site.id).or_default());
        for event in events_between(site, covered, &held) {
            self.ledger.arrived_ms.insert((site.id, event.dot), self.now_ms);
            let is_same = |written: &Event| *written == event || is_shortened(&event) && written.chain == event.chain;
            let is_true = self.ledger.events.get(&event.dot).is_some_and(is_same);
            ensure(is_true, "an event is as its author wrote it", site, describe(&event))?;
        }
        let has_news = !held.difference(covered).is_empty();
        covered.extend(held.iter());
        self.check_dropped(at)?;
        let has_changed = std::mem::take(&mut self.nodes[at].site.forgetting.has_changed);
        if has_news || has_changed { self.check_forgotten(at) } else { Ok(()) }
    }

    fn check_dropped(&mut self, at: usize) -> Result<(), Failure> {
        let dropped = std::mem::take(&mut self.nodes[at].site.retention.deleted);
        if dropped.is_empty() {
            return Ok(());
        }
        self.hit(at, "dropped");
        let (node, site) = (&self.nodes[at], &self.nodes[at].site);
        let (settings, members) = (site.settings(), site.members());
        let peer = node.inviter.map(|inviter| self.nodes[inviter].site.id);
        // A site that knows no other believes its clock.
        let now_ms =
            if members.sites().all(|one| one == site.id || members.is_gone(one)) { site.now_ms } else { self.now_ms };
        for event in &dropped {
            self.tell(at, format_args!("drops {}", describe(event)));
            let Setting { keep_ms, keeper, .. } =
                settings.of(&site.stored_stream(event.dot.stream)?.unwrap_or_default());
            // Each jump of the clock may count for a day, and the least `keep` is one.
            let jumps = self.ledger.clock_settings.get(&at).copied().unwrap_or(0);
            let arrived_ms = self.ledger.arrived_ms.get(&(site.id, event.dot)).copied().unwrap_or(0);
            let is_approved = self.ledger.approved.get(&site.id).is_some_and(|clock| clock.covers(&event.dot));
            let may_go = keeper.is_some() || is_approved || arrived_ms + DAY_MS <= self.now_ms + jumps * DAY_MS;
            ensure(may_go, HELD_BEFORE_DROPPED, site, describe(event))?;
            let is_old = keep_ms.is_some_and(|keep_ms| event.hlc.millis() + keep_ms < now_ms + CLOCK_LEAD_MAX_MS);
            ensure(is_old, "only old events are dropped", site, describe(event))?;
            let has_had = |peer| self.ledger.covered.get(&peer).is_some_and(|clock| clock.covers(&event.dot));
            ensure(peer.is_none_or(has_had), SENT_BEFORE_DROPPED, site, describe(event))?;
        }
        Ok(())
    }

    /// Checks what a site shows of the events that orders name, and what it says of the other members.
    fn check_forgotten(&mut self, at: usize) -> Result<(), Failure> {
        let site = &self.nodes[at].site;
        if site.forgetting.records.is_empty() {
            return Ok(());
        }
        let members = site.members();
        for request in <Site as Backend>::requests(site, &members)? {
            let Some(order) = self.ledger.orders.get(&request.first.id) else { continue };
            let shown = order
                .named
                .iter()
                .find(|dot| site.store.contents().events.get(dot).is_some_and(|one| one.data.contains(MARKER)));
            ensure(shown.is_none(), "nothing forgotten shows", site, shown)?;
            for (member, standing, stamp) in
                members.standings(&request).filter(|(_, standing, _)| standing.is_destroyed())
            {
                let (index, there) =
                    self.nodes.iter().enumerate().find(|(_, node)| node.site.id == member).expect("a site");
                // Others learn of a restore only from the site's next events.
                if member != site.id && self.ledger.restored_ms.get(&member).is_some_and(|ms| *ms >= order.given_ms) {
                    continue;
                }
                self.counts.hit("reported destroyed");
                // The word of another site is dated. Events that reach it later are in its next acknowledgement.
                let held = stamp.and_then(|stamp| self.ledger.acknowledged.get(&(member, stamp)));
                let mut vouched = order.named.iter().filter(|dot| held.is_none_or(|held| held.covers(dot)));
                let left = vouched.find(|dot| can_read(&there.site, dot));
                ensure(
                    left.is_none(),
                    "a site is reported destroyed only if that is true",
                    site,
                    (index, standing, left),
                )?;
            }
            let is_kept = self.now_ms < order.given_ms + FORGET_AFTER_MS - CLOCK_LEAD_MAX_MS
                && self.ledger.wrong_clock.is_none()
                && self.ledger.orders.values().all(|other| other.given_ms >= order.given_ms);
            let is_lost = |dot: &&Dot| site.store.contents().events.contains_key(dot) && !can_read(site, dot);
            let lost = order.named.iter().filter(|_| is_kept).find(is_lost);
            ensure(lost.is_none(), "content stays for the waiting time", site, lost)?;
        }
        Ok(())
    }

    /// Returns true if a site holds the revocation of one that it has invited.
    pub(super) fn is_shut_out(&self, at: usize, inviter: usize) -> bool {
        self.ledger.revoked.get(&at).is_some_and(|revocation| self.nodes[inviter].site.holds().covers(&revocation.dot))
    }

    pub(super) fn check_session(
        &mut self,
        at: usize,
        inviter: usize,
        was_shut_out: bool,
        end: &End,
    ) -> Result<(), Failure> {
        let (site, host) = (&self.nodes[at].site, &self.nodes[inviter].site);
        ensure(!was_shut_out || matches!(end, End::Denied(_)), SHUT_OUT, host, at)?;
        let what = match end {
            End::Denied(_) if self.ledger.revoked.contains_key(&at) => "revoked site refused",
            End::Denied(reason) => {
                // The invitation, the admission or the time may be gone.
                let is_explained =
                    self.ledger.restored_ms.contains_key(&host.id) || self.ledger.wrong_clock == Some(inviter);
                ensure(is_explained, "an invited site is let in", host, (at, reason))?;
                return self.invite(at, inviter).map(|()| self.hit(at, "invited again"));
            }
            End::Withheld => "events withheld after a restore",
            End::Broken => "line broken",
            End::Idle => {
                let (is_critical, warns) = (is_critical(site)?, warns_of(host, site)?);
                if is_critical && !warns {
                    ensure(host.members().is_gone(site.id), CRITICAL_SHOWS, host, site.findings()?)?;
                }
                ensure(is_critical || !warns, "a warning ends with the next report", host, at)?;
                if is_critical { "critical site reported" } else { "sound site reported" }
            }
        };
        self.counts.hit(what);
        Ok(())
    }
}

pub fn describe(Event { dot, hlc, kind, key, data, .. }: &Event) -> String {
    let (author, key, at) = (name_of(dot.site), key.as_deref().unwrap_or("-"), hlc.time_text());
    format!("{author} {} {} at {at}: {kind} {key} {data:.400}", dot.lane, dot.seq)
}
