//! The actions of users and operators, by the procedures that their calls run.

use gundb_core::forget::{self, Decision, Keep, LogMut, Progress, Target};
use gundb_core::health::Code as HealthCode;
use gundb_core::log::NewEvent;
use gundb_core::members::ErasureState;
use gundb_core::retention::{Blocker, blockers};
use gundb_core::{Dot, StreamId};
use gundb_site::Backend;
use gundb_site::retention::{self, NewSetting};
use gundb_trust::{Code, Expected, Invitation, Terms, lost, revocation};

use super::ledger::{Order, Revocation};
use super::{Fleet, STREAM};
use crate::Failure;
use crate::site::{Site, name_of};

/// Type of the events about persons.
pub const SEEN: &str = "Seen";
/// The text in each of them that an order to forget takes.
pub const MARKER: &str = "#name";

impl Fleet {
    /// Adds a site that has joined with a code of another, and has not met it yet. Returns its index.
    pub fn add(&mut self, inviter: usize, is_trusted: bool) -> Result<usize, Failure> {
        let at = self.add_node(Some(inviter), is_trusted);
        self.invite(at, inviter)?;
        Ok(at)
    }

    pub(super) fn invite(&mut self, at: usize, inviter: usize) -> Result<(), Failure> {
        let (host, guest) = (&self.nodes[inviter].site, &self.nodes[at]);
        let (peer, name, all) = (name_of(host.id), name_of(guest.site.id), vec!["*".to_owned()]);
        let terms = Terms { name, push: all.clone(), pull: all, accepts_any: guest.is_trusted };
        let valid_ms = Invitation::VALID_BY_COURIER_MS;
        let code = host.decide(|keys| gundb_trust::invite(keys, &peer, &terms, None, None, valid_ms))?;
        let expected = Expected::Fingerprint(code.inviter);
        guest.site.decide(|keys| gundb_trust::join(keys, &Code::Invite(code)))?;
        self.nodes[at].site.peering.iter_mut().for_each(|peering| peering.peer = Some((peer.clone(), expected)));
        self.tell(at, format_args!("invited by site{inviter}, trusted: {}", terms.accepts_any));
        Ok(())
    }

    /// Appends a transaction of events about a person.
    pub fn write(&mut self, at: usize, key: &str, count: usize) -> Result<Vec<Dot>, Failure> {
        let event = |_| NewEvent {
            id: self.random.uuid(),
            kind: SEEN.to_owned(),
            key: Some(key.to_owned()),
            data: format!(r#"{{"n": 1, "s": "{MARKER}"}}"#),
            meta: "{}".to_owned(),
        };
        let (events, stream) = (Vec::from_iter((0..count).map(event)), StreamId::of_name(STREAM));
        let site = &mut self.nodes[at].site;
        site.append(stream, events.clone())?;
        let written = site.select(stream, |one| events.iter().any(|new| new.id == one.id));
        self.counts.transactions += 1;
        self.counts.events += count as u64;
        self.observe(at)?;
        Ok(written.iter().map(|event| event.dot).collect())
    }

    /// Orders all about a person to be forgotten.
    pub fn forget(&mut self, at: usize, key: &str) -> Result<(), Failure> {
        let (stream, id, site) = (StreamId::of_name(STREAM), self.random.uuid(), &mut self.nodes[at].site);
        let named = site.select(stream, |event| event.kind == SEEN && event.key.as_deref() == Some(key));
        let now_ms = site.now_ms;
        forget::forget(site, stream, &Target::Key(key.to_owned()), &Keep::parse(&["n".to_owned()])?, id, now_ms)?;
        let earlier =
            self.ledger.events.values().filter(|event| event.kind == SEEN && event.key.as_deref() == Some(key));
        let is_member = |dot: &Dot| self.ledger.has_had(site.id, dot.site);
        let earlier = earlier.map(|event| event.dot).filter(is_member).collect();
        let named = named.iter().map(|event| event.dot).collect();
        self.ledger.orders.insert(id, Order { given_ms: self.now_ms, named, earlier });
        self.hit(at, "order to forget");
        self.observe(at)
    }

    /// Sets or ends a retention. Returns false if it is refused.
    pub fn retain(
        &mut self,
        at: usize,
        stream: &str,
        keep_ms: Option<u64>,
        keeper: Option<usize>,
    ) -> Result<bool, Failure> {
        let name = keep_ms.and(keeper).map(|keeper| name_of(self.nodes[keeper].site.id));
        let site = &mut self.nodes[at].site;
        let keeper = name.as_ref().map(|name| retention::find_keeper(site, stream, name, false)).transpose()?;
        let is_set = retention::set(site, NewSetting { stream, keep_ms, keeper, shrinks_views: false }).is_ok();
        self.counts.hit(if is_set { "retention set" } else { "retention refused" });
        self.tell(at, format_args!("keeps {stream} for {keep_ms:?} ms, with keeper {name:?}: {is_set}"));
        self.observe(at).map(|()| is_set)
    }

    /// Lets the old events of a stream go at once. Returns their number.
    pub fn approve_deletion(&mut self, at: usize, stream: &str) -> Result<Option<u64>, Failure> {
        let site = &mut self.nodes[at].site;
        let held = site.holds().restrict_to_streams(|id| id == StreamId::of_name(stream));
        self.ledger.approved.entry(site.id).or_default().extend(held.iter());
        gundb_site::dropping::approve(site, stream)
    }

    /// Lets a site revoke another, if it knows it.
    pub fn revoke(&mut self, by: usize, at: usize) -> Result<(), Failure> {
        let (site, target) = (&self.nodes[by].site, self.nodes[at].site.id);
        if !site.roll()?.met.contains(&target) && site.holds().of_site(target).is_empty() {
            return Ok(());
        }
        let (named, before) = (site.holds().of_site(target), site.holds());
        site.decide(|keys| revocation::revoke(keys, &target.to_string()))?;
        if let Some(dot) = site.holds().difference(&before).iter().next() {
            self.ledger.revoked.entry(at).or_insert(Revocation { by, dot, named });
            self.hit(by, "revocation");
            self.tell(at, format_args!("is revoked"));
        }
        self.observe(by)
    }

    /// Lets a site retire another, if it knows it. That one never returns.
    pub fn retire(&mut self, by: usize, at: usize) -> Result<(), Failure> {
        let (target, id) = (self.nodes[at].site.id.to_string(), self.random.uuid());
        let site = &mut self.nodes[by].site;
        let Ok(event) = site.members().retirement(&target, &[], id) else { return Ok(()) };
        site.define(event)?;
        self.nodes[at].away_until_ms = u64::MAX;
        self.ledger.retired.extend((!self.ledger.revoked.contains_key(&at)).then_some(at));
        self.hit(by, "retirement");
        self.observe(by)
    }

    /// Gives a site a new key. Its operator then throws the backups with the old one away.
    pub fn change_key(&mut self, at: usize) {
        if !self.ledger.revoked.contains_key(&at) {
            self.nodes[at].site.change_key();
            self.nodes[at].backup = None;
            self.hit(at, "key changed");
        }
    }

    pub fn back_up(&mut self, at: usize) {
        self.nodes[at].backup = Some(self.nodes[at].site.clone());
        self.hit(at, "backup");
    }

    /// Puts a site's disk back as it was at its backup, if it has one. The site is not told.
    pub fn restore(&mut self, at: usize) {
        let node = &mut self.nodes[at];
        let Some(backup) = node.backup.take() else { return };
        node.site = backup;
        self.ledger.restored_ms.insert(node.site.id, self.now_ms);
        self.restart(at);
        self.hit(at, "restore");
    }

    /// Sets a site's clock ahead of the true time, or behind it.
    pub fn set_clock(&mut self, at: usize, skew_ms: i64) {
        self.nodes[at].skew_ms = skew_ms;
        self.ledger.wrong_clock = Some(at);
        *self.ledger.clock_settings.entry(at).or_default() += 1;
        self.pass(0);
    }

    /// Does what a site's health asks of its operator, as far as that can be done there.
    pub fn attend(&mut self, at: usize) -> Result<(), Failure> {
        let findings = self.nodes[at].site.findings()?;
        for problem in findings.iter().flat_map(|finding| &finding.problems) {
            let (site, stream) = (&mut self.nodes[at].site, problem.subject.as_deref().unwrap_or_default());
            let what = match problem.code {
                HealthCode::RetentionGap if retention::about_to_fill_gap(site, stream)?.is_some() => "gap awaited",
                HealthCode::RetentionGap => {
                    retention::accept_gap(site, stream)?;
                    self.ledger.with_gaps.insert(at);
                    "gap accepted"
                }
                // The operator looks at the clock first.
                HealthCode::DeletionAnnounced | HealthCode::DeletionUnapproved if site.now_ms == self.now_ms => {
                    self.approve_deletion(at, stream).map(|_| "deletion approved")?
                }
                HealthCode::OrderStuck | HealthCode::OrderIncomplete => approve_orders(site).map(|()| "approved")?,
                HealthCode::RevokedEvents => {
                    for revoked in revocation::list(site, &Default::default())?.iter().filter(|one| one.counts) {
                        site.decide(|keys| {
                            gundb_trust::revoked_events::restore(keys, &revoked.site.to_string(), Some(0), None)
                        })?;
                    }
                    "late events judged"
                }
                HealthCode::DroppingHeldUp if has_no_effect(site, stream)? => {
                    self.retain(at, stream, None, None).map(|_| "retention without effect ended")?
                }
                _ => continue,
            };
            self.nodes[at].worker.wake();
            self.hit(at, what);
        }
        self.observe(at)
    }

    /// Revokes the sites whose revocation does not count here, since a restore has lost its author's authority.
    pub(super) fn repeat_ignored_revocations(&mut self, at: usize) -> Result<(), Failure> {
        if self.ledger.restored_ms.is_empty() || self.ledger.revoked.is_empty() {
            return Ok(());
        }
        let problems = self.nodes[at].site.findings()?.into_iter().flat_map(|finding| finding.problems);
        for name in problems.filter(|one| one.code == HealthCode::RevocationIgnored).filter_map(|one| one.subject) {
            // A real site would show the UUID of a site that it does not know.
            let id = self.nodes.iter().map(|node| node.site.id).find(|id| name_of(*id) == name);
            self.nodes[at].site.decide(|keys| revocation::revoke(keys, &id.map_or(name, |id| id.to_string())))?;
            self.hit(at, "revocation repeated");
        }
        Ok(())
    }

    /// Names those of some sites that hold events which a site has lost. Returns true if there are any.
    pub(super) fn take_back_lost_events(&mut self, at: usize, holders: &[usize]) -> bool {
        let site = &self.nodes[at].site;
        let is_named = |holder: &&usize| {
            site.decide(|keys| lost::take_back(keys, &self.nodes[**holder].site.id.to_string())).is_ok()
        };
        let has_named = self.ledger.restored_ms.contains_key(&site.id) && holders.iter().filter(is_named).count() > 0;
        if has_named {
            self.hit(at, "holder of lost events named");
        }
        has_named
    }

    /// Lets a site do without those of its own events that it has lost, and that do not come back.
    pub(super) fn give_up_lost_events(&mut self, at: usize) -> Result<(), Failure> {
        let site = &self.nodes[at].site;
        if self.ledger.restored_ms.contains_key(&site.id) && site.decide(lost::give_up)? > 0 {
            self.hit(at, "lost events given up");
        }
        Ok(())
    }
}

/// Returns true if a stream's retention has no effect, as when its keeper keeps less.
fn has_no_effect(site: &Site, stream: &str) -> Result<bool, Failure> {
    let blockers = blockers(site, &site.members(), &site.settings(), site.now_ms, || Ok(Default::default()))?;
    Ok(matches!(blockers.get(stream), Some(Some(Blocker::Problem(_) | Blocker::LaneEnds(_)))))
}

fn approve_orders(site: &mut Site) -> Result<(), Failure> {
    let members = site.members();
    for request in <Site as Backend>::requests(site, &members)? {
        let is_in_doubt = |(_, standing, _)| matches!(standing, ErasureState::Lost | ErasureState::Unmatched);
        if request.progress() > Progress::Stopped || members.standings(&request).any(is_in_doubt) {
            forget::decide(site, &request, Decision::Approve)?;
        }
    }
    Ok(())
}
