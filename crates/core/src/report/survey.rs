//! The state of all sites, from this site's own report and those that it holds.
//!
//! Invariant: silence never counts as health. A site that is no peer is well only if a chain of sessions and current
//! reports leads to its hub, and its own report is no older than its hub expects.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use super::{CURRENT_MS, HeldReport, Link, Report, judge_peer};
use crate::health::Status;
use crate::id::SiteId;
use crate::limits::CLOCK_LEAD_MAX_MS;
use crate::milliseconds::duration_text;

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
    /// Its last sign of life at the site whose peer it is.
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

impl SiteStatus {
    /// Returns true if the verdict on the site as a peer is a warning, whatever problems it has with itself.
    pub fn is_cut_off(&self) -> bool {
        match self.state.as_str() {
            "stuck" | "paused" => true,
            "away" => self.status >= Status::Warning && (self.problems.is_none() || self.reason.is_some()),
            _ => false,
        }
    }
}

/// A report with the time of its making.
#[derive(Clone, Copy)]
struct Witness<'a> {
    report: &'a Report,
    made_ms: u64,
    is_verified: bool,
}

impl Link {
    /// Returns false for a site that is `gone` and only used to connect, so that nobody waits for it.
    pub(super) fn is_awaited(&self, known: &BTreeMap<SiteId, String>, gone: &BTreeSet<SiteId>) -> bool {
        let named = known.iter().filter(|(_, name)| self.site.is_none() && **name == self.name);
        let mut sites = self.site.map(SiteId).into_iter().chain(named.map(|(site, _)| *site)).peekable();
        self.is_dialled || self.has_session() || sites.peek().is_none() || sites.any(|site| !gone.contains(&site))
    }

    pub(super) fn is_skewed(&self) -> bool {
        !self.is_courier && self.skew_ms.is_some_and(|skew_ms| skew_ms.unsigned_abs() > SKEW_MAX_MS)
    }
}

impl Report {
    /// Returns the lead of all connected peers over the author, if there are several and they agree that it is wrong.
    fn common_skew_ms(&self) -> Option<i64> {
        let measured = self.peers.iter().filter(|link| link.has_session());
        let skews: Vec<i64> = measured.filter_map(|link| link.skew_ms).collect();
        let (least, most) = (*skews.iter().min()?, *skews.iter().max()?);
        (skews.len() > 1
            && least.abs_diff(most) <= SKEW_MAX_MS
            && skews.iter().all(|ms| ms.unsigned_abs() > SKEW_MAX_MS))
        .then_some(least)
    }
}

/// Returns the state of this site, of the `known` ones and of all of which a report speaks, by name. Sites that are
/// `gone` are left out, unless this one dials them or they are still connected.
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
            || source.is_some_and(|source| {
                source.is_peer && source.link.is_awaited(known, gone) || source.link.has_session()
            })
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
        reason: site.is_some().then(|| "it is no peer of this site, nor of a site that reports".to_owned()),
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
                // own peers are shown as it sees them, and a warning about any way to them counts, as in its health.
                let is_better = |(old, source): &(SiteStatus, Option<Source>)| {
                    let rank = |row: &SiteStatus| (row.status, row.state == "connected");
                    match source.is_some_and(|source| source.is_peer) {
                        true => is_peer && rank(&row) > rank(old),
                        false => {
                            row.state == "connected"
                                && old.state != row.state
                                && !subject.is_ok_and(|site| way.contains(&site))
                        }
                    }
                };
                if self.rows.get(&subject).is_none_or(is_better) {
                    self.rows.insert(subject, (row, Some(Source { link, is_peer, is_by_wrong_clock })));
                }
                let behind = subject.ok().and_then(|site| self.witnesses.get(&site));
                let behind = behind.filter(|behind| link.is_in_contact() && self.is_current(behind));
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
        let verdict = judge_peer(link);
        let time = |age: Option<u64>| age.map(|age| witness.made_ms.saturating_sub(age));
        let row = SiteStatus {
            through: Some(witness.report.name.clone()),
            status: verdict.status,
            state: verdict.state.name().to_owned(),
            reason: verdict.reason(link, witness.made_ms),
            since_ms: time(link.since_ms),
            contact_ms: time(link.contact_ms).filter(|_| !link.is_contact_ahead),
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
            // This site's health has the details, and knows which checks only await evidence.
            problems.extend(report.problems().filter(|(status, _)| row.state != "here" || *status >= Status::Warning));
        }
        // A hub's word alone does not make a site well.
        let absence_ms = link.filter(|link| !link.has_session()).map_or(0, Link::interval_ms);
        let is_recent = |one: &Witness| self.own.now_ms.abs_diff(one.made_ms) < CURRENT_MS.saturating_add(absence_ms);
        if row.status == Status::Ok && source.is_some_and(|source| !source.is_peer) && !witness.is_some_and(is_recent) {
            row.status = Status::Unknown;
            row.reason =
                Some(if witness.is_some() { "its own report is old" } else { "it does not report" }.to_owned());
            if row.state == "away" {
                row.state = "unknown".to_owned();
            }
        } else if row.state == "connected"
            && row.reason.is_none()
            && witness.is_some_and(|witness| !witness.is_verified)
        {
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
