//! The closed history of a table: the events that are final, and the moment up to which it may be cut.
//!
//! Invariant: when a cut begins, all members have had the events that it covers, and its site holds every revert of
//! them that a member will ever write.

use std::collections::BTreeSet;

use uuid::Uuid;

use super::group::{ScopeHolders, is_group};
use super::setting::{SLACK_MS, pause_ms, stamp, step_ms};
use super::{Closing, Cuts, RetainedLog, Settings};
use crate::fold::REVERTED;
use crate::forget::Content;
use crate::members::{Consent, Members};
use crate::page::transaction_end;
use crate::stream_name::system_stream;
use crate::tracked::{CARRIED, CLASH, Clash, Cut, YIELDED};
use crate::view::reverted_by;
use crate::{Clock, Dot, Event, Hlc, Json, SiteId, StreamId};

/// A table whose history is closed, as of now.
pub struct ClosedHistory<'a> {
    members: &'a Members,
    stream: String,
    closing: &'a Closing,
    stated: &'a Event,
    pub(super) after_ms: u64,
    /// The heads of the stream's lanes.
    held: Clock,
}

impl<'a> ClosedHistory<'a> {
    /// Returns None unless a member closes the history of this stream.
    pub fn of(settings: &'a Settings, members: &'a Members, stream: &str) -> Option<ClosedHistory<'a>> {
        let ((closing, stated), id) = (settings.closing(members, stream)?, StreamId::of_name(stream));
        let held = members.clock().restrict_to_streams(|other| other == id);
        Some(ClosedHistory { members, stream: stream.to_owned(), closing, stated, after_ms: closing.after_ms?, held })
    }

    /// Returns the site that makes the cuts.
    pub fn site(&self) -> SiteId {
        self.stated.dot.site
    }

    /// Returns the time between two acknowledgements of a member.
    pub fn pause_ms(&self) -> u64 {
        pause_ms(self.after_ms)
    }

    /// Returns the closing to state anew, once the stream has events.
    pub fn completed(&self) -> Option<Closing> {
        (!self.closing.has_events && !is_group(&self.closing.stream) && !self.held.is_empty())
            .then(|| Closing { has_events: true, ..self.closing.clone() })
    }

    fn is_scope(&self) -> bool {
        self.stream != self.closing.stream
    }

    /// Returns the consent for this site's next acknowledgement.
    pub(super) fn consent<L: RetainedLog>(&self, log: &L, own: SiteId) -> Result<Consent, L::Error> {
        let written = self.held.of_site(own);
        Ok(Consent {
            closing: self.stated.id,
            has_events: !self.held.is_empty(),
            lists_scopes: is_group(&self.stream),
            sent_to: self.sent_to(log, own)?,
            own: self
                .members
                .last_acknowledgement(own)
                .map(|last| written.difference(&last.context))
                .unwrap_or(written),
        })
    }

    /// Returns true if this site's last consent still holds. A new receiver need not be announced: no cut passes the
    /// time of its grant without a further acknowledgement, which names it.
    pub(super) fn upholds<L: RetainedLog>(&self, log: &L, own: SiteId, said: &Consent) -> Result<bool, L::Error> {
        let is_still_sent = said.sent_to.is_empty() || said.sent_to.is_subset(&self.sent_to(log, own)?);
        Ok(is_still_sent && said.has_events != self.held.is_empty())
    }

    /// Returns the sites to which this one sends a scope. The closing site need not tell itself of its links.
    fn sent_to<L: RetainedLog>(&self, log: &L, own: SiteId) -> Result<BTreeSet<Uuid>, L::Error> {
        if !self.is_scope() || own == self.site() || self.held.is_empty() {
            return Ok(BTreeSet::new());
        }
        let sent = log.sends(&self.stream)?.into_iter().filter(|(site, is_sent)| *is_sent && *site != self.site());
        Ok(sent.map(|(site, _)| site.0).collect())
    }

    /// Returns the stamp before which a member lets the history be cut. None until it has acknowledged twice that it
    /// follows the closing: the second vouches that the transactions have ended that were open at the first.
    pub(super) fn limit_of<L: RetainedLog>(&self, log: &L, site: SiteId) -> Result<Option<Hlc>, L::Error> {
        let Some((last, counted)) = self.members.last_two(site).filter(|(_, counted)| counted.has_seen(self.stated))
        else {
            return Ok(None);
        };
        if last.statement.consents.get(&self.stream).is_none_or(|consent| consent.closing != self.stated.id) {
            return Ok(None);
        }
        let (mut stable, run) = (counted.event.hlc, (site, counted.event.dot.lane.run()));
        // A third site may hold revoked events, which the closing site will never have or wait for.
        let is_bystander = ![site, self.site()].contains(&log.site());
        let unseen = self.held.difference(&counted.context);
        let unseen = unseen.restrict(|author, _| !(is_bystander && self.members.is_revoked(author)));
        for head in unseen.iter().filter(|head| (head.site, head.lane.run()) != run) {
            let seq = counted.context.get(head.site, head.stream, head.lane) + 1;
            stable = stable.min(log.event(&Dot { seq, ..head })?.map_or(Hlc::MIN, |unseen| unseen.hlc));
        }
        Ok(Some(stamp(stable.millis().saturating_sub(self.after_ms))))
    }

    /// Returns the members that hold the stream, each with the stamp before which it lets the history be cut.
    fn limits<L: RetainedLog>(&self, log: &L) -> Result<Vec<(Hlc, SiteId)>, L::Error> {
        let (id, mut limits) = (StreamId::of_name(&self.stream), Vec::new());
        let holders = self.is_scope().then(|| ScopeHolders::read(log, self.members, &self.stream)).transpose()?;
        for site in self.members.sites().filter(|site| !self.members.is_gone(*site)) {
            // Only the closing site needs to be sure. Other sites cannot tell the scopes of a silent member.
            if let Some(holders) = &holders
                && site != self.site()
                && !holders.include(log, site, id)?.unwrap_or(log.site() == self.site())
            {
                continue;
            }
            let Some(last) = self.members.last_acknowledgement(site).filter(|last| last.has_seen(self.stated)) else {
                limits.push((Hlc::MIN, site));
                continue;
            };
            let (consent, seen) =
                (last.statement.consents.get(&self.stream), last.context.restrict_to_streams(|other| other == id));
            let has_events =
                consent.map_or_else(|| !seen.is_empty() || !self.held.of_site(site).is_empty(), |one| one.has_events);
            // The events that came before the closing have gone wherever it has, unless a filter stops them.
            if self.is_scope() || has_events || !self.closing.has_events {
                let theirs = consent.iter().fold(seen, |seen, consent| seen.join(&consent.own));
                // Revoked events may never come here, and are reverted if they do.
                let theirs = theirs.restrict(|author, _| !self.members.is_revoked(author));
                let is_here = log.site() != self.site() || theirs <= self.held;
                limits.push((self.limit_of(log, site)?.filter(|_| is_here).unwrap_or(Hlc::MIN), site));
            }
        }
        Ok(limits)
    }

    /// Returns the stamp before which the history may be cut now, if that is a step beyond the stamp `done`.
    pub fn due<L: RetainedLog>(&self, log: &L, done: Hlc) -> Result<Option<Hlc>, L::Error> {
        let before = self.limits(log)?.into_iter().min().map(|(before, _)| before);
        Ok(before.filter(|before| before.millis() >= done.millis() + step_ms(self.after_ms)))
    }

    /// Returns a cut before a stamp, without its rows. None if it would cover no more than the present one.
    pub fn draft<L: RetainedLog>(
        &self,
        log: &L,
        present: Option<&Cut>,
        before: Hlc,
        id: Uuid,
    ) -> Result<Option<Cut>, L::Error> {
        let earlier = present.map(|cut| cut.covered.clone()).unwrap_or_default();
        let (covered, stream) = (self.events_before(log, earlier.clone(), before)?, StreamId::of_name(&self.stream));
        let is_new = covered != earlier && Some(before) > present.map(|cut| cut.before);
        Ok(is_new.then(|| Cut { id, stream, site: self.site(), before, covered, further: Clock::new() }))
    }

    /// Adds the events before a stamp to a clock.
    fn events_before<L: RetainedLog>(&self, log: &L, mut clock: Clock, before: Hlc) -> Result<Clock, L::Error> {
        for head in self.held.difference(&clock).iter() {
            let is_old =
                |seq| Ok(seq <= head.seq && log.event_from(&Dot { seq, ..head })?.is_some_and(|it| it.hlc < before));
            let seq = if is_old(head.seq)? {
                head.seq
            } else {
                transaction_end(clock.get(head.site, head.stream, head.lane), is_old)?
            };
            clock.extend((seq > 0).then_some(Dot { seq, ..head }));
        }
        Ok(clock)
    }

    /// Returns true if a member's limit must move on, so that a cut of all events can come a step after the last one.
    pub(super) fn needs_more_than<L: RetainedLog>(&self, log: &L, limit: Hlc) -> Result<bool, L::Error> {
        let from = stamp(limit.millis().saturating_sub(step_ms(self.after_ms)));
        for head in self.held.iter() {
            if log.event(&head)?.is_some_and(|event| event.hlc >= from) {
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// Returns the stamp before which the history would be cut by a time, if nothing held that up.
    pub fn overdue_before(&self, now_ms: u64) -> Hlc {
        stamp(now_ms.saturating_sub(self.after_ms + step_ms(self.after_ms) + 3 * self.pause_ms() + SLACK_MS))
    }

    /// Returns a member that holds up the cut of overdue events. A new member, or a new closing, gets as much time.
    pub(super) fn laggard<L: RetainedLog>(&self, log: &L, now_ms: u64) -> Result<Option<SiteId>, L::Error> {
        let overdue = self.overdue_before(now_ms);
        let is_recent = |event: &Event| event.hlc.millis() >= overdue.millis() + self.after_ms;
        let mut limits = if is_recent(self.stated) { Vec::new() } else { self.limits(log)? };
        limits.sort_by_key(|(limit, site)| (*site == log.site(), *limit));
        for (limit, site) in limits.into_iter().filter(|(limit, _)| *limit < overdue) {
            let first = self.members.clock().of_site(site).iter().find(|head| head.stream == system_stream());
            let first = first.map(|head| log.event(&Dot { seq: 1, ..head })).transpose()?.flatten();
            let allowed = self.events_before(log, Clock::new(), limit)?;
            if !first.as_ref().is_some_and(is_recent) && self.events_before(log, allowed.clone(), overdue)? != allowed {
                return Ok(Some(site));
            }
        }
        Ok(None)
    }
}

/// An event that cannot be reverted.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error("cannot revert event {id}: the table's history before {} is closed", .before.time_text())]
pub struct Final {
    id: Uuid,
    before: Hlc,
}

impl Final {
    /// The next step for a person.
    pub const HINT: &str = "Change the row instead.";
}

/// Fails if one of these events is in closed history. A revert or a yield is as old as the write that it leads back to.
pub fn refuse_final<L: RetainedLog<Error: From<Final>>>(
    log: &L,
    stream: &str,
    ids: &[Uuid],
    now_ms: u64,
) -> Result<(), L::Error> {
    let settings = Settings::read(log)?;
    let closings @ [_, ..] = settings.closings_of(stream) else { return Ok(()) };
    // A later closing does not open what an earlier one had closed by then.
    let ends = closings.iter().skip(1).map(|(_, next)| next.hlc.millis()).chain([now_ms]);
    let closed =
        closings.iter().zip(ends).filter_map(|((one, _), end_ms)| Some(stamp(end_ms.saturating_sub(one.after_ms?))));
    let before = closed.chain(Cuts::read(log, stream)?.0.last().map(|cut| cut.before)).max();
    before.map_or(Ok(()), |before| refuse_before(log, stream, ids, before))
}

/// Like [`refuse_final`], for the cut that a table's rows follow. Its definition may not count, as after a restamp.
pub fn refuse_cut<L: RetainedLog<Error: From<Final>>>(
    log: &L,
    stream: &str,
    ids: &[Uuid],
    cut: &Cut,
    now_ms: u64,
) -> Result<(), L::Error> {
    if cut.covered.is_empty() { Ok(()) } else { refuse_before(log, stream, ids, cut.before.min(stamp(now_ms))) }
}

fn refuse_before<L: RetainedLog<Error: From<Final>>>(
    log: &L,
    stream: &str,
    ids: &[Uuid],
    before: Hlc,
) -> Result<(), L::Error> {
    for &id in ids {
        let (mut next, mut met) = (Some(id), BTreeSet::new());
        while let Some(named) = next.filter(|named| met.insert(*named)) {
            let first =
                log.events_of_ids(StreamId::of_name(stream), &[named].into())?.into_iter().min_by(Event::cmp_total);
            let event =
                first.filter(|event| event.hlc >= before && event.kind != CARRIED).ok_or(Final { id, before })?;
            let meta = Content::of(&event).meta;
            next = match event.kind.as_str() {
                REVERTED => reverted_by(&named, REVERTED, &Json::Object(meta)),
                YIELDED => meta.get(CLASH).and_then(Clash::read).map(|clash| clash.of),
                _ => None,
            };
        }
    }
    Ok(())
}
