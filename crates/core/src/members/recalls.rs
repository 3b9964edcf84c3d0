//! Members that do not get the stream of an order: which recalls they need, and how far they are.
//!
//! Such a member learns from the acknowledgements of others that it has missed an order, and says so in its own. A
//! direct peer that holds the order then writes a recall.
//!
//! Invariants: a recall counts if an authority wrote it, or if its author recalls only its own events. Otherwise a site
//! could have events destroyed in a stream to which it may not write. A member that cannot know the key is done only if
//! this site has seen all of its events.

use std::collections::BTreeSet;

use super::{Acknowledgement, ErasureState, Members};
use crate::forget::{Decision, Progress, Recall, Record, Request, Unanswered, requests};
use crate::log::Log;
use crate::{Dot, Event, SiteId};

/// A recall that this site holds.
#[derive(Debug, Clone)]
pub(super) struct StoredRecall {
    pub dot: Dot,
    pub recall: Recall,
    state: State,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum State {
    /// The site holds none of the events.
    Unconcerned,
    /// The site holds none of the events, but wrote some before it was restored. Others wait for its word.
    Lost,
    /// The site has dropped all of the events, so it cannot learn their key.
    Dropped,
    /// The site holds the order, or orders of the request name all of the events that it holds.
    Answered,
    Unanswered,
    /// The site's inviter is to answer first.
    Deferred,
    /// The recall does not count here.
    Refused,
}

impl StoredRecall {
    pub fn all<L: Log>(log: &L, members: &Members) -> Result<Vec<StoredRecall>, L::Error> {
        let Members { clock, roll, .. } = members;
        let recalls = Recall::all(log)?;
        let requests = if recalls.is_empty() { Vec::new() } else { requests(log.records()?) };
        let mut all = Vec::new();
        for (dot, mut recall) in recalls {
            let request = requests.iter().find(|request| recall.is_of(request));
            let is_authority = roll.authorities.contains(&dot.site);
            recall.by_key &= is_authority;
            let state = if !recall.dots.iter().any(|dot| clock.covers(dot)) {
                if recall.dots.iter().any(|dot| dot.site == log.site()) { State::Lost } else { State::Unconcerned }
            } else if clock.covers(&recall.order) {
                State::Answered
            } else {
                match recall.unnamed(log, request)?.as_slice() {
                    [] if request.is_none() => State::Dropped,
                    [] => State::Answered,
                    events if is_authority => members.turn_to_answer(&dot, events),
                    events if !roll.revoked.contains(&dot.site) && are_all_of(log, dot.site, events)? => {
                        members.turn_to_answer(&dot, events)
                    }
                    _ => State::Refused,
                }
            };
            all.push(StoredRecall { dot, recall, state });
        }
        Ok(all)
    }

    pub fn is_dropped(&self) -> bool {
        self.state == State::Dropped
    }

    /// Returns the state that this site reports for the recall; None if there is nothing to report.
    pub fn progress(&self, requests: &[Request]) -> Option<Progress> {
        let request = requests.iter().find(|request| self.recall.is_of(request));
        match self.state {
            State::Unconcerned => None,
            State::Lost | State::Dropped => Some(Progress::Destroyed),
            State::Answered => Some(request.map_or(Progress::Pending, Request::progress)),
            State::Unanswered => Some(Progress::Pending),
            State::Deferred => Some(Progress::Stragglers),
            State::Refused => Some(Progress::Refused),
        }
    }
}

/// Returns true if a site wrote all events that have the ids of these. An order takes every event of an id.
fn are_all_of<L: Log>(log: &L, site: SiteId, events: &[Event]) -> Result<bool, L::Error> {
    let Some(first) = events.first().filter(|_| events.iter().all(|event| event.dot.site == site)) else {
        return Ok(false);
    };
    let all = log.events_of_ids(first.dot.stream, &events.iter().map(|event| event.id).collect())?;
    Ok(all.iter().all(|event| event.dot.site == site))
}

impl Acknowledgement {
    /// Returns true if the site holds an event, or has written it since.
    fn may_hold(&self, dot: &Dot) -> bool {
        dot.site == self.event.dot.site || self.holds(dot)
    }

    /// Returns true if the site has not heard of an order, and other orders of the request do not make up for it.
    fn needs_recall(&self, request: &Request, record: &Record) -> bool {
        let statement = &self.statement;
        // A filter may have been narrowed after the first order has come.
        let is_cut_off = statement.progress(&request.first).is_some() && statement.missed.covers(&record.dot);
        statement.progress(record).is_none()
            && (is_cut_off || self.heard(request).is_none())
            && !request.spared.contains(&(self.event.dot.site, record.dot))
    }

    fn holds(&self, dot: &Dot) -> bool {
        // A context goes on covering a stream that its site has dropped.
        let has_stream = || self.statement.absent.origins().all(|(_, stream)| stream != dot.stream);
        self.context.covers(dot) && has_stream() || self.statement.holds.covers(dot)
    }
}

impl Members {
    /// A distrusted site lets its inviter answer a relayed recall first. Its own order for the events of other sites
    /// would need approval there, as long as the inviter has none.
    fn turn_to_answer(&self, recall: &Dot, events: &[Event]) -> State {
        let has_had_turn = |last: &Acknowledgement| match last.statement.progress_of_recall(recall) {
            Some(progress) => ![Progress::Pending, Progress::Stragglers].contains(&progress),
            None => last.holds(recall) && !events.iter().any(|event| last.holds(&event.dot)),
        };
        let is_awaited =
            |inviter| !self.is_gone(inviter) && !self.last_acknowledgement(inviter).is_some_and(has_had_turn);
        let is_deferred = self.roll.distrusted_by.is_some_and(is_awaited)
            && !self.has_met(recall.site)
            && events.iter().any(|event| event.dot.site != self.own);
        if is_deferred { State::Deferred } else { State::Unanswered }
    }

    /// Returns the recalls that this site has to answer.
    pub fn unanswered(&self) -> Vec<Unanswered> {
        let due = self.recalls.iter().filter(|held| held.state == State::Unanswered);
        due.map(|held| Unanswered { recall: held.recall.clone(), author: held.dot.site }).collect()
    }

    /// Returns the recalls that this site has to append, before it drops any key.
    pub fn recalls_due<L: Log>(&self, log: &L, requests: &[Request]) -> Result<Vec<Recall>, L::Error> {
        let mut due = Vec::new();
        for request in requests {
            let own: Vec<&StoredRecall> = self.recalls_of(request).filter(|held| held.dot.site == self.own).collect();
            let is_recalled = |dot: &Dot| own.iter().any(|held| held.recall.dots.contains(dot));
            let peers: Vec<&Acknowledgement> = self.peers_without(request).collect();
            for record in request.records.iter().filter(|record| record.is_reviewed() && !record.is_hindered()) {
                let needs = |peer: &&Acknowledgement| {
                    peer.needs_recall(request, record)
                        && record.firsts.iter().any(|dot| peer.may_hold(dot) && !is_recalled(dot))
                };
                if peers.iter().any(needs) {
                    // This site may have dropped events. Listing only the first of them would let a peer that holds
                    // them all count as done, but an author that has lost them can say so.
                    let unheld = record.firsts.iter().filter(|dot| !peers.iter().any(|peer| peer.holds(dot)));
                    let recalls = Recall::of_order(log, request, record, unheld.copied().collect())?;
                    due.extend(recalls.into_iter().filter(|recall| !recall.dots.iter().all(is_recalled)));
                }
            }
            let is_missed = |peer: &&Acknowledgement| {
                peer.statement.missed.covers(&request.first.dot) && peer.heard(request).is_none()
            };
            let is_expected = !own.is_empty() || request.first.key.is_some() && peers.iter().any(is_missed);
            if is_expected && !own.iter().any(|held| held.recall.done) && self.are_done(request) {
                due.push(Recall::done(request));
            }
        }
        Ok(due)
    }

    /// Returns the members that have missed an order, but hold others which name all of its events. That matters once
    /// this site has dropped some of those, and so cannot recall them.
    pub(super) fn spared<L: Log>(&self, log: &L, request: &Request) -> Result<BTreeSet<(SiteId, Dot)>, L::Error> {
        let (mut spared, mut named) = (BTreeSet::new(), Vec::<BTreeSet<_>>::new());
        for (at, record) in request.records.iter().enumerate() {
            let has_missed = |last: &&Acknowledgement| {
                last.statement.missed.covers(&record.dot) && last.statement.progress(&request.first).is_some()
            };
            let members = Vec::from_iter(self.sites.values().filter_map(|last| last.first()).filter(has_missed));
            let mut firsts = record.firsts.iter().filter(|_| !members.is_empty());
            if firsts.try_fold(true, |are_held, dot| {
                Ok::<_, L::Error>(are_held && log.event(dot)?.is_some_and(|event| event.dot == *dot))
            })? {
                continue;
            }
            if named.is_empty() {
                named = request.records.iter().map(|one| one.ids(log)).collect::<Result<_, _>>()?;
            }
            let Some(its_ids) = named.get(at).filter(|ids| !ids.is_empty()) else { continue };
            for Acknowledgement { event, statement, .. } in members {
                let heard = request.records.iter().zip(&named).filter(|(one, _)| statement.progress(one).is_some());
                let heard = Vec::from_iter(heard.map(|(_, ids)| ids));
                if its_ids.iter().all(|id| heard.iter().any(|ids| ids.contains(id))) {
                    spared.insert((event.dot.site, record.dot));
                }
            }
        }
        Ok(spared)
    }

    /// Returns the last acknowledgements of the direct peers that do not get the stream of a request.
    fn peers_without(&self, request: &Request) -> impl Iterator<Item = &Acknowledgement> {
        self.sites.values().filter_map(|last| last.first()).filter(move |last| {
            let (site, statement) = (last.event.dot.site, &last.statement);
            let mut lacked = statement.missed.iter().chain(statement.absent.iter());
            site != self.own
                && (self.roll.peers.contains_key(&site) || self.roll.met.contains(&site))
                && !self.roll.retired.contains(&site)
                && lacked.any(|order| order.stream == request.first.dot.stream)
                && !request.recalled_by().any(|author| author == site)
        })
    }

    fn recalls_of(&self, request: &Request) -> impl Iterator<Item = &StoredRecall> {
        self.recalls.iter().filter(move |held| held.recall.is_of(request))
    }

    /// Returns the state of all other sites if only recalls have brought a request here; None if this site can judge.
    pub(super) fn standing_by_hearsay(&self, request: &Request) -> Option<ErasureState> {
        request.recalled_by().next()?;
        if self.is_reported_done(request) {
            Some(ErasureState::Vouched)
        } else if !self.is_lost(request) {
            Some(ErasureState::Unknown)
        } else {
            (request.first.decision != Some(Decision::Approve)).then_some(ErasureState::Lost)
        }
    }

    /// Returns true if no member has the first order of a request: the authors of its recalls have acknowledged the
    /// answer, and nobody speaks of an order in that stream which this site lacks.
    fn is_lost(&self, request: &Request) -> bool {
        let is_other = |site: &SiteId| *site != self.own && !self.roll.retired.contains(site);
        let said_by = |site: &SiteId| self.sites.get(site).and_then(|last| last.first()).map(|last| &last.statement);
        let has_answer = |site| said_by(&site).is_some_and(|said| said.progress(&request.first).is_some());
        let mut orders = (self.sites.keys().filter(|site| is_other(site)).filter_map(said_by))
            .flat_map(|said| said.heard.iter().chain(said.missed.iter()));
        request.recalled_by().filter(is_other).all(has_answer)
            && orders.all(|order| order.stream != request.first.dot.stream || self.clock.covers(&order))
    }

    /// Returns true if a site that knows more has said that all members have carried a request out.
    fn is_reported_done(&self, request: &Request) -> bool {
        let counts = |site| self.roll.authorities.contains(&site) || request.recalled_by().any(|other| other == site);
        self.recalls_of(request).any(|held| held.recall.done && held.dot.site != self.own && counts(held.dot.site))
    }

    /// Returns the state of a request at another site; None if its acknowledgement does not speak of the request.
    pub(super) fn standing_at(&self, request: &Request, last: &Acknowledgement) -> Option<ErasureState> {
        let (Request { first, records, .. }, statement) = (request, &last.statement);
        let is_absent = statement.absent.covers(&first.dot);
        let is_heard = last.heard(request).is_some();
        if !is_heard && !is_absent && !statement.missed.covers(&first.dot) {
            return None;
        }
        let mut worst = (!is_heard && statement.may_keep(&first.dot)).then_some(Progress::Kept);
        let mut knows_key = false;
        for record in records {
            if !last.needs_recall(request, record) {
                worst = worst.max(statement.progress(record));
                continue;
            }
            if !record.is_reviewed() && !is_absent {
                return Some(ErasureState::Recalled);
            }
            for dot in record.firsts.iter().filter(|dot| last.may_hold(dot)) {
                let listing = self.recalls_of(request).filter(|held| held.recall.dots.contains(dot));
                let lacks_key = |held: &StoredRecall| !held.recall.by_key || statement.dropped.contains(&held.dot);
                let said = listing.filter_map(|held| Some((statement.progress_of_recall(&held.dot)?, lacks_key(held))));
                let Some((progress, lacks_key)) = said.min() else { return Some(ErasureState::Recalled) };
                (worst, knows_key) = (worst.max(Some(progress)), knows_key || !lacks_key && last.holds(dot));
            }
        }
        if !is_heard && request.stragglers.iter().any(|dot| last.may_hold(dot)) {
            return Some(ErasureState::Recalled);
        }
        let is_unseen = |head: Dot| {
            head.stream == first.dot.stream
                && !self.clock.covers(&head)
                && !(knows_key && head.site == last.event.dot.site)
        };
        let may_have_more = !is_heard && (first.key.is_some() || first.id != first.request);
        let heads = || last.context.iter().chain(statement.holds.iter());
        // A site that has taken the stream may keep events that this one has dropped, and so cannot recall.
        let may_keep_more = records.iter().any(|record| record.names_dropped && last.needs_recall(request, record))
            && heads().any(|head| head.stream == first.dot.stream && head.site != last.event.dot.site);
        Some(match worst {
            Some(progress) if progress != Progress::Destroyed => ErasureState::Heard(progress),
            _ if may_keep_more || may_have_more && heads().any(is_unseen) => {
                if self.is_reported_done(request) {
                    ErasureState::Vouched
                } else {
                    ErasureState::Unseen
                }
            }
            Some(progress) => ErasureState::of(request, progress),
            None if is_absent => ErasureState::Absent,
            None => ErasureState::Unconcerned,
        })
    }
}
