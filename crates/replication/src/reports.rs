//! The exchange of [reports](gundb_core::report) with one peer.
//!
//! Invariants: only a peer with accept = any is told anything, and only such a peer may bring reports of other sites.
//! A report that it passes on is dropped if its author's key is known, and has neither signed it nor vouches for the
//! key that has. A report that cannot be used is skipped, and ends no session.

use std::collections::BTreeMap;

use gundb_core::SiteId;
use gundb_core::bundle::SignedReport;
use gundb_core::report::{HeldReport, KEPT_MS, REPEAT_MS, Report, probe_after_ms};
use gundb_core::sync::message::{Accept, Hello};
use gundb_trust::Key;

use crate::Store;

/// Interval at which the client of a session sends new reports, and asks for the server's.
pub const EVERY_MS: u64 = 10_000;
/// Interval at which it asks a server that announces its new reports. The call is a sign of life for both.
pub const AT_REST_MS: u64 = REPEAT_MS / 3;
/// Maximum reports and bytes in one message. The others go with the next.
const REPORTS_MAX: usize = 1_000;
const BYTES_MAX: usize = 512 << 10;
/// Bytes beyond which a peer waits a millisecond for each until it is told more. So a hub of hundreds of sites spends
/// little on each.
const BYTES_AT_ONCE: usize = 10_000;

/// A store's part in reports. A method that cannot do its work at once does nothing.
pub trait Reporter<E> {
    /// Returns this site's wall clock, in milliseconds since 1970.
    fn now_ms(&self) -> u64;
    /// Returns the present state of this site.
    fn own_report(&self) -> Result<Option<Report>, E>;
    /// Returns the report of one other site, or of all.
    fn held_reports(&self, site: Option<SiteId>) -> Result<Vec<HeldReport>, E>;
    /// Keeps reports in place of those of the same sites. They need not survive a crash.
    fn keep_reports(&self, reports: &[HeldReport]) -> Result<(), E>;
    /// Returns the keys of the sites that were met or admitted.
    fn known_keys(&self) -> Result<BTreeMap<SiteId, Key>, E>;
}

/// Returns true if two sites can have reports for each other.
pub fn are_exchanged(mine: Accept, theirs: &Hello) -> bool {
    theirs.reads_reports() && (mine == Accept::Any || theirs.accept == Accept::Any)
}

/// The other end of an exchange.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Peer {
    pub site: SiteId,
    /// Authors whose events it accepts from this site.
    pub accept: Accept,
}

impl From<&Hello> for Peer {
    fn from(hello: &Hello) -> Peer {
        Peer { site: hello.site, accept: hello.accept }
    }
}

/// The reports that a peer has already.
#[derive(Debug, Default)]
pub(crate) struct SentReports {
    /// The substance and the time of this site's last one.
    own: Option<([u8; 32], u64)>,
    /// The signature of each other site's.
    others: BTreeMap<SiteId, Vec<u8>>,
    /// Beginning and length of the time in which it is told nothing.
    rest: Option<(u64, u64)>,
    /// Time for which the peer need not be asked, by its last report.
    patience_ms: u64,
}

impl SentReports {
    /// Returns the time for which the peer need not be asked for reports, unless it says that it has news.
    pub fn patience_ms(&self) -> u64 {
        self.patience_ms
    }

    /// Returns the reports that the peer lacks and takes, and counts them as sent.
    pub fn news<S: Store + ?Sized>(
        &mut self,
        store: &S,
        mine: Accept,
        peer: Peer,
    ) -> Result<Vec<SignedReport>, S::Error> {
        let Some(reporter) = store.reporter().filter(|_| mine == Accept::Any) else { return Ok(Vec::new()) };
        let (now_ms, mut news) = (reporter.now_ms(), Vec::new());
        if self.rest.is_some_and(|(since_ms, rest_ms)| now_ms.abs_diff(since_ms) < rest_ms) {
            return Ok(news);
        }
        let mut bytes = 0;
        if let Some(mut report) = reporter.own_report()? {
            bytes = report.encode().len();
            report.peers.retain(|_| peer.accept == Accept::Any);
            let substance = report.substance();
            let is_known = self
                .own
                .is_some_and(|(said, at_ms)| said == substance && now_ms.abs_diff(at_ms) < REPEAT_MS - EVERY_MS / 2);
            if !is_known && let Some(keys) = store.own_keys()? {
                let bytes = report.encode();
                news.push(SignedReport { credentials: gundb_trust::report::sign(&keys, &bytes), bytes, age_ms: 0 });
                self.own = Some((substance, now_ms));
            }
        }
        let mut held = if peer.accept == Accept::Any { reporter.held_reports(None)? } else { Vec::new() };
        held.retain(|one| one.site != peer.site && self.others.get(&one.site) != Some(&one.credentials));
        // Large reports are those of hubs, which say most.
        held.sort_by_key(|one| std::cmp::Reverse(one.bytes.len()));
        for one in held.into_iter().take(REPORTS_MAX) {
            if bytes > BYTES_MAX {
                break;
            }
            bytes += one.bytes.len();
            self.others.insert(one.site, one.credentials.clone());
            let age_ms = now_ms.abs_diff(one.made_ms);
            news.push(SignedReport { bytes: one.bytes, credentials: one.credentials, age_ms });
        }
        self.rest = Some((now_ms, REPEAT_MS.min(bytes.saturating_sub(BYTES_AT_ONCE) as u64)));
        Ok(news)
    }

    /// Keeps those of a peer's reports that are new. `way_ms` is the time that a courier has taken; None in a session,
    /// where the peer's own report is always the newest.
    pub fn take<S: Store + ?Sized>(
        &mut self,
        store: &S,
        (peer, accept): (SiteId, Accept),
        reports: Vec<SignedReport>,
        way_ms: Option<u64>,
    ) -> Result<(), S::Error> {
        let Some(reporter) = store.reporter() else { return Ok(()) };
        let decoded =
            reports.into_iter().take(REPORTS_MAX + 1).filter_map(|one| Some((Report::decode(&one.bytes)?, one)));
        let mut reports: Vec<_> = decoded.filter(|(report, _)| report.site == peer || accept == Accept::Any).collect();
        if reports.is_empty() {
            return Ok(());
        }
        let (now_ms, own) = (reporter.now_ms(), store.identity()?.site);
        if let Some((report, _)) = reports.iter().find(|(report, _)| report.site == peer && report.announces) {
            // Calling in time spares the peer its request for a sign of life, which costs a database a commit.
            let links = report.peers.iter().filter(|link| link.site == Some(own.0));
            let expected_ms = links.filter_map(|link| link.expected_ms).min();
            self.patience_ms = probe_after_ms(expected_ms).saturating_sub(EVERY_MS).min(AT_REST_MS);
        }
        let are_relayed = reports.iter().any(|(report, _)| report.site != peer);
        let held = reporter.held_reports((!are_relayed).then_some(peer))?;
        let held: BTreeMap<_, _> = held.iter().map(|one| (one.site, one)).collect();
        self.others.extend(reports.iter().map(|(report, one)| (report.site, one.credentials.clone())));
        let age_of = |one: &SignedReport| one.age_ms.saturating_add(way_ms.unwrap_or(0));
        reports.retain(|(report, one)| {
            let is_new = held.get(&report.site).is_none_or(|earlier| earlier.gives_way_to(report, age_of(one), now_ms));
            let is_live = report.site == peer && way_ms.is_none();
            report.site != own && (is_live || is_new)
        });
        let keys = if are_relayed && !reports.is_empty() { reporter.known_keys()? } else { BTreeMap::new() };
        let verified = |(report, one): (Report, SignedReport)| {
            let age_ms = Some(age_of(&one)).filter(|age_ms| *age_ms < KEPT_MS)?;
            let signers = gundb_trust::report::signers(report.site, &one.bytes, &one.credentials)?;
            // The peer has proven its own key.
            let is_verified = match keys.get(&report.site) {
                _ if report.site == peer => true,
                Some(key) if !signers.contains(key) => return None,
                key => key.is_some(),
            };
            let (bytes, credentials, made_ms) = (one.bytes, one.credentials, now_ms.saturating_sub(age_ms));
            Some(HeldReport { site: report.site, bytes, credentials, made_ms, is_verified })
        };
        let new: Vec<_> = reports.into_iter().filter_map(verified).collect();
        if new.is_empty() { Ok(()) } else { reporter.keep_reports(&new) }
    }
}
