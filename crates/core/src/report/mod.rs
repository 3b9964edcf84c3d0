//! Reports: what a site says about itself and its peers, so that sites further away can show its state.
//!
//! A report is no event. Only the newest of each site is kept, and losing it does no harm.
//!
//! Invariant: a report has no time but its author's clock at its making. All else is an age, so it means the same
//! under every clock.

mod alert;
mod findings;
mod intervals;
mod survey;
#[cfg(test)]
mod tests;
mod verdict;

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

use crate::health::{Code, Status};
use crate::id::SiteId;
pub use alert::{Alert, Basis, Circumstances, KeptAlerts};
pub(crate) use findings::links_finding;
pub use findings::{peers_finding, reports_finding};
pub use intervals::Intervals;
pub use survey::{SiteStatus, survey};
pub use verdict::{Cause, EXPECTED_MS, PROBE_EVERY_MS, State, Verdict, judge_peer, probe_after_ms};

/// Time after which a site reports again though nothing has changed.
pub const REPEAT_MS: u64 = 300_000;
/// Age from which a report no longer describes the present.
pub const CURRENT_MS: u64 = 3 * REPEAT_MS;
/// Age at which a report is dropped.
pub const KEPT_MS: u64 = 90 * 86_400_000;
/// Maximum bytes of a report.
pub const BYTES_MAX: usize = 1 << 20;
/// Maximum peers in a report, and maximum characters of each text.
const PEERS_MAX: usize = 1_000;
const TEXT_MAX: usize = 300;

/// The state of a site at one moment.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Report {
    /// The author.
    #[serde(with = "crate::as_text")]
    pub site: SiteId,
    /// Its name.
    pub name: String,
    /// Its software: `gundb 0.3.4`.
    pub software: String,
    /// Its wall clock, in milliseconds since 1970.
    pub now_ms: u64,
    /// The disk of its store, if that can be measured.
    pub disk: Option<Disk>,
    /// Its health checks that are not OK, or that have no evidence.
    pub alerts: Vec<Alert>,
    /// Its peers.
    pub peers: Vec<Link>,
    /// Digests of some of its tracked tables and views.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub checks: Vec<Check>,
    /// True if it tells the sites that dial it when it has new reports, so that they need to ask only seldom.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub announces: bool,
}

/// The digests of a table or view, which the [self-check](crate::self_check) compares between sites.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Check {
    /// Id of the stream.
    pub stream: uuid::Uuid,
    /// Hash of the definition of a view; None for a tracked table.
    pub view: Option<u64>,
    /// The encoded clock of the events, in hexadecimal digits.
    pub clock: String,
    /// Digest of the events that count.
    pub events: u64,
    /// The hash of each column's definition, and the digest of its values.
    pub columns: BTreeMap<String, (u64, u64)>,
}

/// Size of a file system.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Disk {
    /// Bytes that can still be written.
    pub free: u64,
    /// All bytes.
    pub total: u64,
}

/// A peer as the author sees it.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Link {
    /// Name of the peer.
    pub name: String,
    /// Its site, if it was ever reached.
    pub site: Option<uuid::Uuid>,
    /// True if the author connects to the peer.
    pub is_dialled: bool,
    /// True if events go by parcels, so that `connected` only says that the last round worked.
    pub is_courier: bool,
    /// True if the parcels lie in a directory, which may be absent while somebody carries it.
    pub is_removable: bool,
    /// State as in `gundb.peer_status`.
    pub state: String,
    /// Age of that state.
    pub since_ms: Option<u64>,
    /// Age of the peer's last sign of life.
    pub contact_ms: Option<u64>,
    /// True if that sign is dated in the future, so that `contact_ms` is only its distance from now.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub is_contact_ahead: bool,
    /// Time for which the author has been waiting for the peer, which counts until its first sign of life.
    pub known_ms: Option<u64>,
    /// Time within which a sign of life is expected, if somebody has set it.
    pub expected_ms: Option<u64>,
    /// Reason why some of these facts could not be read.
    pub problem: Option<String>,
    /// The present error.
    pub error: Option<String>,
    /// A refusal in this session that holds up later events.
    pub refusal: Option<String>,
    /// True if the error or the refusal lasts until somebody acts. It counts at once, and outlasts the session.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub needs_operator: bool,
    /// Number of events that the peer lacks.
    pub to_send: Option<u64>,
    /// Age of the oldest of those.
    pub oldest_to_send_ms: Option<u64>,
    /// Lead of the peer's system clock over the author's.
    pub skew_ms: Option<i64>,
    /// Software in the peer's hello.
    pub software: Option<String>,
    /// Events that the peer has shown, if none of them has arrived within the expected time.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub unreceived: Option<Unreceived>,
}

/// Events that a peer has shown, and that do not arrive.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Unreceived {
    /// Their number.
    pub events: u64,
    /// Time for which that number has not shrunk.
    pub stalled_ms: u64,
    /// Name of a site other than the peer that has written some of them.
    pub author: Option<String>,
}

/// A report of another site, as this one keeps it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct HeldReport {
    /// The author.
    pub site: SiteId,
    /// The report as its author encoded it.
    pub bytes: Vec<u8>,
    /// The author's signature.
    pub credentials: Vec<u8>,
    /// Time of its making by this site's clock, in milliseconds since 1970.
    pub made_ms: u64,
    /// False if another site passed it on, and its author's key is not known here.
    pub is_verified: bool,
}

impl Report {
    /// Encodes the report. Of too many peers, those with a problem are kept.
    pub fn encode(&self) -> Vec<u8> {
        let mut report = self.clone();
        report.peers.sort_by_key(|link| std::cmp::Reverse(judge_peer(link).status));
        report.peers.truncate(PEERS_MAX);
        // It fails only for maps with keys that are not texts.
        serde_json::to_vec(&report.printable()).unwrap_or_default()
    }

    /// Decodes a report. Members that later versions add are skipped.
    pub fn decode(bytes: &[u8]) -> Option<Report> {
        serde_json::from_slice(bytes).ok().filter(|_| bytes.len() <= BYTES_MAX).map(Report::printable)
    }

    /// Shortens the texts that are shown, and drops their control characters.
    fn printable(mut self) -> Report {
        let of_peers =
            self.peers.iter_mut().flat_map(|Link { name, error, refusal, problem, software, unreceived, .. }| {
                let author = unreceived.as_mut().and_then(|one| one.author.as_mut());
                [Some(name), error.as_mut(), refusal.as_mut(), problem.as_mut(), software.as_mut(), author]
                    .into_iter()
                    .flatten()
            });
        let of_alerts = self.alerts.iter_mut().map(|alert| &mut alert.message);
        for text in [&mut self.name, &mut self.software].into_iter().chain(of_peers).chain(of_alerts) {
            if text.len() > TEXT_MAX || text.contains(char::is_control) {
                *text = text.chars().filter(|c| !c.is_control()).take(TEXT_MAX).collect();
            }
        }
        self
    }

    /// Returns the author's problems with itself, each with its status: a full disk, and its alerts. Readers
    /// judge other sites by `peers` and by their own reports, so that one cause is told once.
    fn problems(&self) -> impl Iterator<Item = (Status, String)> {
        let disk = self.disk.filter(|disk| disk.status() != Status::Ok).map(|disk| {
            let (free, total) = (disk.free / 1_000_000, disk.total / 1_000_000);
            (disk.status(), format!("Its disk has only {free} of {total} MB free."))
        });
        let mut told = BTreeSet::new();
        let own = self.alerts.iter().filter(|alert| !alert.code.is_some_and(Code::is_about_others));
        let distinct = own.filter(move |alert| told.insert((alert.status, &alert.message)));
        disk.into_iter().chain(distinct.map(|alert| (alert.status, alert.message.clone())))
    }

    /// Returns a hash of what a person or another site would act on. Figures that merely move do not count.
    pub fn substance(&self) -> [u8; 32] {
        let alerts: Vec<_> = self.alerts.iter().map(|alert| (&alert.check, alert.code, alert.status)).collect();
        let mut peers: Vec<_> = self
            .peers
            .iter()
            .map(|link| (&link.name, judge_peer(link), &link.error, link.is_skewed(), link.expected_ms))
            .collect();
        peers.sort();
        let substance = (&self.name, &self.software, self.disk.map(Disk::status), alerts, peers, &self.checks);
        blake3::hash(format!("{substance:?}").as_bytes()).into()
    }

    /// Like [`Report::substance`], without the digests, which take turns at a site with many tables.
    pub fn condition(&self) -> [u8; 32] {
        Report { checks: Vec::new(), ..self.clone() }.substance()
    }

    /// Returns true if this report replaces one that was made at `earlier_ms` by the same author's clock. A report from
    /// the future gives way to one from a clock that was corrected; otherwise an old report never comes back.
    pub fn replaces(&self, earlier_ms: u64, now_ms: u64) -> bool {
        let was_ahead = earlier_ms > now_ms.saturating_add(CURRENT_MS);
        self.now_ms > earlier_ms || was_ahead && self.now_ms.abs_diff(now_ms) < CURRENT_MS
    }
}

/// Returns true if software such as `gundb 0.3.4` has a version before another.
pub fn is_before(software: &str, version: [u32; 3]) -> bool {
    let own = software.split(' ').nth(1).unwrap_or_default();
    let numbers: Result<Vec<u32>, _> = own.split('.').map(str::parse).collect();
    numbers.is_ok_and(|numbers| *numbers < *version.as_slice())
}

impl HeldReport {
    /// Returns true if another report of the same author, which has been on its way for `age_ms`, takes its place. A
    /// courier never brings a current one, so a report from the future also gives way to one that is younger here.
    pub fn gives_way_to(&self, new: &Report, age_ms: u64, now_ms: u64) -> bool {
        let Some(earlier) = Report::decode(&self.bytes) else { return true };
        let is_ahead = |ms: u64| ms > now_ms.saturating_add(CURRENT_MS);
        let is_younger = is_ahead(self.made_ms) || now_ms.saturating_sub(age_ms) > self.made_ms;
        new.replaces(earlier.now_ms, now_ms) || is_ahead(earlier.now_ms) && !is_ahead(new.now_ms) && is_younger
    }
}

impl Disk {
    /// Judges the free space. A small disk is not nearly full because it is small.
    pub fn status(self) -> Status {
        match self.free {
            free if free < (64 << 20).min(self.total / 20) => Status::Critical,
            free if free < (1 << 30).min(self.total / 10) => Status::Warning,
            _ => Status::Ok,
        }
    }
}
