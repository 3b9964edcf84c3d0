//! The state of all sites, from this site's own report and those that it holds.
//!
//! Invariant: silence never counts as health. A site that is no peer is well only if a chain of sessions and current
//! reports leads to it, and ends with its own.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use super::{CURRENT_MS, HeldReport, Link, Report};
use crate::health::{SILENCE_MAX_MS, Status, UNSENT_MAX_MS};
use crate::id::SiteId;
use crate::limits::CLOCK_LEAD_MAX_MS;
use crate::restamp::duration_text;

/// Difference between two system clocks above which one of them is called wrong.
const SKEW_MAX_MS: u64 = CLOCK_LEAD_MAX_MS / 2;

/// A row of `gundb.site_status`. Times are by this site's clock, in milliseconds since 1970.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct SiteStatus {
    /// Name of the site.
    pub name: String,
    /// None for a peer that was never reached.
    pub site: Option<SiteId>,
    /// Name of the site whose peer it is; None for this site, and for sites of which no report speaks.
    pub through: Option<String>,
    /// The worst of state and problems.
    pub status: Status,
    /// `here`, `connected`, `stuck`, `paused`, `away` or `unknown`.
    pub state: String,
    /// Reason for the state.
    pub reason: Option<String>,
    /// The site's own complaints, its disk and its clock, in sentences.
    pub problems: Option<String>,
    /// Beginning of the state.
    pub since_ms: Option<u64>,
    /// Last contact with the site whose peer it is.
    pub contact_ms: Option<u64>,
    /// Time of its last report.
    pub reported_ms: Option<u64>,
    /// Number of events that wait for it at the site whose peer it is.
    pub lacks: Option<u64>,
    /// Its software.
    pub software: Option<String>,
    /// Free bytes on its disk.
    pub disk_free: Option<u64>,
}

/// A report with the time of its making.
#[derive(Clone, Copy)]
struct Witness<'a> {
    report: &'a Report,
    made_ms: u64,
    is_verified: bool,
}

impl Link {
    /// Returns the state of [`SiteStatus`], its status and its reason.
    pub(super) fn judge(&self) -> (&'static str, Status, Option<String>) {
        let is_long = self.since_ms.is_none_or(|age| age > SILENCE_MAX_MS);
        match self.state.as_str() {
            "paused" => ("paused", Status::Warning, self.error.clone()),
            "connected" if self.refusal.is_some() => ("stuck", Status::Warning, self.refusal.clone()),
            "connected" if self.oldest_to_send_ms > Some(UNSENT_MAX_MS) => (
                "stuck",
                Status::Warning,
                self.error.clone().or_else(|| Some("it does not take its events".to_owned())),
            ),
            "connected" => ("connected", Status::Ok, None),
            "unknown" => ("unknown", Status::Unknown, self.error.clone()),
            // A site that connects by itself may be absent for any time.
            _ if self.is_dialled && (self.error.is_some() || is_long) => ("away", Status::Warning, self.error.clone()),
            _ => ("away", Status::Unknown, self.error.clone()),
        }
    }

    pub(super) fn is_skewed(&self) -> bool {
        !self.is_courier && self.skew_ms.is_some_and(|skew_ms| skew_ms.unsigned_abs() > SKEW_MAX_MS)
    }
}

impl Report {
    /// Returns the lead of all connected peers over the author, if there are several and they agree that it is wrong.
    fn common_skew_ms(&self) -> Option<i64> {
        let measured = self.peers.iter().filter(|link| link.state == "connected" && !link.is_courier);
        let skews: Vec<i64> = measured.filter_map(|link| link.skew_ms).collect();
        let (least, most) = (*skews.iter().min()?, *skews.iter().max()?);
        (skews.len() > 1
            && least.abs_diff(most) <= SKEW_MAX_MS
            && skews.iter().all(|ms| ms.unsigned_abs() > SKEW_MAX_MS))
        .then_some(least)
    }
}

/// Returns the state of this site, of the `known` ones and of all of which a report speaks, by name. Sites that are
/// `gone` are left out, unless they are peers of this one or still connected.
pub fn survey(
    own: &Report,
    held: &[HeldReport],
    known: &BTreeMap<SiteId, String>,
    gone: &BTreeSet<SiteId>,
) -> Vec<SiteStatus> {
    let decoded: Vec<_> = held.iter().filter_map(|one| Some((Report::decode(&one.bytes)?, one))).collect();
    let witnesses = decoded
        .iter()
        .map(|(report, one)| (one.site, Witness { report, made_ms: one.made_ms, is_verified: one.is_verified }));
    let mut survey = Survey { own, witnesses: witnesses.collect(), known, rows: BTreeMap::new() };
    let here = Witness { report: own, made_ms: own.now_ms, is_verified: true };
    survey.witnesses.insert(own.site, here);
    let row = SiteStatus { status: Status::Ok, state: "here".to_owned(), ..blank(Some(own.site), &own.name) };
    survey.rows.insert(Ok(own.site), (row, None));
    let reached = survey.follow(here);
    let mut others: Vec<Witness> = survey.witnesses.values().copied().collect();
    others.retain(|other| !reached.contains(&other.report.site) && !gone.contains(&other.report.site));
    others.sort_by_key(|other| std::cmp::Reverse(other.made_ms));
    others.iter().for_each(|other| survey.recall(other));
    let names = survey.witnesses.iter().map(|(site, witness)| (site, &witness.report.name));
    for (site, name) in known.iter().chain(names) {
        survey.rows.entry(Ok(*site)).or_insert_with(|| (blank(Some(*site), name), None));
    }
    let is_listed = |(row, source): &&(SiteStatus, Option<Source>)| {
        row.site.is_none_or(|site| site == own.site || !gone.contains(&site))
            || source.is_some_and(|source| source.is_peer || source.link.state == "connected")
    };
    let listed = survey.rows.values().filter(is_listed);
    let mut rows: Vec<_> = listed.map(|(row, source)| survey.completed(row.clone(), *source)).collect();
    rows.sort_by(|a, b| (&a.name, a.site).cmp(&(&b.name, b.site)));
    rows
}

/// A site, or for a peer that was never reached, the site that has it and its name there.
type Subject<'a> = Result<SiteId, (SiteId, &'a str)>;

/// The link from which a row is.
#[derive(Clone, Copy)]
struct Source<'a> {
    link: &'a Link,
    /// True if it is a link of this site.
    is_peer: bool,
    /// True if the clock of the link's owner is wrong, so that its skew says nothing about the peer.
    is_by_wrong_clock: bool,
}

struct Survey<'a> {
    own: &'a Report,
    witnesses: BTreeMap<SiteId, Witness<'a>>,
    known: &'a BTreeMap<SiteId, String>,
    /// Each row with its source, if that describes the present.
    rows: BTreeMap<Subject<'a>, (SiteStatus, Option<Source<'a>>)>,
}

fn blank(site: Option<SiteId>, name: &str) -> SiteStatus {
    SiteStatus {
        name: name.to_owned(),
        site,
        through: None,
        status: Status::Unknown,
        state: "unknown".to_owned(),
        reason: Some("it is no peer of this site, nor of a site that reports".to_owned()).filter(|_| site.is_some()),
        problems: None,
        since_ms: None,
        contact_ms: None,
        reported_ms: None,
        lacks: None,
        software: None,
        disk_free: None,
    }
}

impl<'a> Survey<'a> {
    fn is_current(&self, witness: &Witness) -> bool {
        self.own.now_ms.abs_diff(witness.made_ms) < CURRENT_MS
    }

    /// Adds the peers of all sites to which sessions lead, nearest first. Returns those sites.
    fn follow(&mut self, here: Witness<'a>) -> BTreeSet<SiteId> {
        let (mut reached, mut next) = (BTreeSet::from([self.own.site]), VecDeque::from([(here, vec![self.own.site])]));
        while let Some((witness, way)) = next.pop_front() {
            let (is_peer, is_by_wrong_clock) = (way.len() == 1, witness.report.common_skew_ms().is_some());
            for link in &witness.report.peers {
                let (subject, row) = self.row(&witness, link);
                // One session is enough to stay up to date, unless it only leads to sites further behind. This site's
                // own peers are shown as it sees them.
                let is_better = |(old, source): &(SiteStatus, Option<Source>)| {
                    row.state == "connected"
                        && old.state != row.state
                        && !subject.is_ok_and(|site| way.contains(&site))
                        && (is_peer || !source.is_some_and(|source| source.is_peer))
                };
                if self.rows.get(&subject).is_none_or(is_better) {
                    self.rows.insert(subject, (row, Some(Source { link, is_peer, is_by_wrong_clock })));
                }
                let behind = subject.ok().and_then(|site| self.witnesses.get(&site));
                let behind = behind.filter(|behind| link.state == "connected" && self.is_current(behind));
                if let Some(behind) = behind.filter(|behind| reached.insert(behind.report.site)) {
                    next.push_back((*behind, [&way[..], &[behind.report.site]].concat()));
                }
            }
        }
        reached
    }

    /// Adds the peers of a site to which no session leads, as they were.
    fn recall(&mut self, witness: &Witness<'a>) {
        for link in &witness.report.peers {
            let (subject, then) = self.row(witness, link);
            let why = then.reason.as_ref().map(|reason| format!(" ({reason})")).unwrap_or_default();
            let row = SiteStatus {
                status: Status::Unknown,
                state: "unknown".to_owned(),
                reason: Some(format!("no news through {}; then: {}{why}", witness.report.name, then.state)),
                since_ms: Some(witness.made_ms),
                ..then
            };
            self.rows.entry(subject).or_insert((row, None));
        }
    }

    /// Returns what a site says of one of its peers.
    fn row(&self, witness: &Witness<'a>, link: &'a Link) -> (Subject<'a>, SiteStatus) {
        let named = || self.known.iter().find(|(_, name)| **name == link.name).map(|(site, _)| *site);
        let site = link.site.map(SiteId).or_else(named);
        let name = site.and_then(|site| self.known.get(&site)).unwrap_or(&link.name);
        let (state, status, reason) = link.judge();
        let time = |age: Option<u64>| age.map(|age| witness.made_ms.saturating_sub(age));
        let row = SiteStatus {
            through: Some(witness.report.name.clone()),
            status,
            state: state.to_owned(),
            reason,
            since_ms: time(link.since_ms),
            contact_ms: time(link.contact_ms),
            lacks: link.to_send,
            software: link.software.clone(),
            ..blank(site, name)
        };
        (site.ok_or((witness.report.site, link.name.as_str())), row)
    }

    /// Adds what the site says of itself.
    fn completed(&self, mut row: SiteStatus, source: Option<Source>) -> SiteStatus {
        let (witness, link) = (row.site.and_then(|site| self.witnesses.get(&site)), source.map(|source| source.link));
        let skew = match source {
            Some(Source { link, is_by_wrong_clock: false, .. }) if link.is_skewed() => {
                link.skew_ms.zip(row.through.as_deref())
            }
            _ => witness
                .and_then(|witness| Some((witness.report.common_skew_ms()?.saturating_neg(), "all of its peers"))),
        };
        let mut problems = Vec::from_iter(skew.map(|(skew_ms, other)| {
            let (span, way) = (duration_text(skew_ms.unsigned_abs()), if skew_ms > 0 { "ahead of" } else { "behind" });
            (Status::Warning, format!("Its system clock is {span} {way} that of {other}."))
        }));
        if let Some(Witness { report, made_ms, .. }) = witness {
            (row.reported_ms, row.software) = (Some(*made_ms), Some(report.software.clone()));
            row.disk_free = report.disk.map(|disk| disk.free);
            problems.extend(report.problems());
        }
        let is_current = witness.is_some_and(|witness| self.is_current(witness));
        if link.is_some_and(|link| link.is_courier) && row.state == "connected" && !is_current {
            (row.status, row.state, row.since_ms) = (Status::Unknown, "unknown".to_owned(), row.reported_ms);
            row.reason = Some("it is reached by courier, and no recent parcel has brought a report".to_owned());
        }
        // A hub's word alone does not make a site well, nor does an open connection to a peer that has frozen.
        let is_frozen = witness.is_some() && link.is_some_and(|link| link.contact_ms > Some(CURRENT_MS));
        if row.state == "connected" && !is_current && (is_frozen || !source.is_some_and(|source| source.is_peer)) {
            row.status = Status::Unknown;
            row.reason =
                Some(if witness.is_some() { "its own report is old" } else { "it does not report" }.to_owned());
        } else if row.state == "connected" && witness.is_some_and(|witness| !witness.is_verified) {
            row.reason = Some("its report is not verified, since its key is not known here".to_owned());
        }
        if row.state == "here" {
            row.reason = None;
        }
        row.status = problems.iter().map(|(status, _)| *status).fold(row.status, Status::max);
        let texts: Vec<String> = problems.into_iter().map(|(_, text)| text).collect();
        row.problems = (!texts.is_empty()).then(|| texts.join(" "));
        row
    }
}
