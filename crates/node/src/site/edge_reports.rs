//! An edge store's part in [reports](gundb_core::report).
//!
//! Those of other sites are files beside the store, one for each site, so that they wake nobody who waits for commits.
//! A file has the time of the report (8 bytes), whether it is verified (1), the length of its signature (2), the
//! signature and the report. It is not synced; one that cannot be written or read is left out.

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};
use std::sync::PoisonError;
use std::time::Instant;

use gundb_core::SiteId;
use gundb_core::report::{Alert, Disk, HeldReport, KEPT_MS, Link, Report, SiteStatus, survey};
use gundb_replication::StoreError;
use gundb_replication::reports::Reporter;
use gundb_trust::{Key, revocation};

use crate::durable::keep_owner;
use crate::site::{PeerStatus, edge_health};
use crate::store::Edge;
use crate::store::transaction::now_ms;

const FOLDER: &str = "reports";
/// Alerts are used again for this many times as long as they took, since all that waits is read for them.
const ALERTS_LAST: u32 = 100;

impl Reporter<StoreError> for Edge {
    fn now_ms(&self) -> u64 {
        now_ms()
    }

    fn own_report(&self) -> Result<Option<Report>, StoreError> {
        let mut last = self.alerts.lock().unwrap_or_else(PoisonError::into_inner);
        if last.as_ref().is_none_or(|(until, _)| Instant::now() > *until) {
            let (begun, alerts) = (Instant::now(), Alert::of(edge_health::of_store(self).into_iter().flatten()));
            *last = Some((Instant::now() + begun.elapsed() * ALERTS_LAST, alerts));
        }
        let alerts = last.iter().flat_map(|(_, alerts)| alerts).cloned().collect();
        Ok(Some(Report { alerts, ..self.report(self.links()) }))
    }

    fn held_reports(&self, site: Option<SiteId>) -> Result<Vec<HeldReport>, StoreError> {
        Ok(self.reports(site))
    }

    fn keep_reports(&self, reports: &[HeldReport]) -> Result<(), StoreError> {
        let Some(folder) = self.reports_folder() else { return Ok(()) };
        if fs::create_dir(&folder).is_ok()
            && let Ok(made) = fs::File::open(&folder)
        {
            keep_owner(folder.parent().unwrap_or(&folder), &made);
        }
        reports.iter().for_each(|report| drop(write(&folder, report)));
        Ok(())
    }

    fn known_keys(&self) -> Result<BTreeMap<SiteId, Key>, StoreError> {
        Ok(self.read_keys(|keys| gundb_trust::known_keys(keys))?)
    }
}

impl Edge {
    /// Returns the state of all sites, given that of this one's peers.
    pub fn site_states(&self, peers: &[PeerStatus]) -> crate::error::Result<Vec<SiteStatus>> {
        let gone = self.read_keys(|keys| revocation::gone(keys, keys.log.retired()?))?;
        let own = self.report(PeerStatus::links(peers, now_ms()));
        Ok(survey(&own, &self.reports(None), &self.shown().definitions.sites, &gone))
    }

    /// Returns this site's report without alerts.
    fn report(&self, peers: Vec<Link>) -> Report {
        let (shown, software) = (self.shown(), format!("gundb {}", env!("CARGO_PKG_VERSION")));
        let disk = self.directory().and_then(|directory| rustix::fs::statvfs(directory).ok()).map(|found| Disk {
            free: found.f_bavail.saturating_mul(found.f_frsize),
            total: found.f_blocks.saturating_mul(found.f_frsize),
        });
        let name = shown.definitions.site_name(shown.site);
        Report { site: shown.site, name, software, now_ms: now_ms(), disk, alerts: Vec::new(), peers }
    }

    fn reports_folder(&self) -> Option<PathBuf> {
        self.directory().map(|directory| directory.join(FOLDER))
    }

    fn reports(&self, site: Option<SiteId>) -> Vec<HeldReport> {
        let Some(folder) = self.reports_folder() else { return Vec::new() };
        match site {
            Some(site) => read(&folder.join(site.to_string())).into_iter().collect(),
            None => fs::read_dir(folder).into_iter().flatten().filter_map(|entry| read(&entry.ok()?.path())).collect(),
        }
    }
}

fn write(
    folder: &Path,
    HeldReport { site, bytes, credentials, made_ms, is_verified }: &HeldReport,
) -> std::io::Result<()> {
    let length = u16::try_from(credentials.len()).map_err(std::io::Error::other)?.to_be_bytes();
    let content = [&made_ms.to_be_bytes()[..], &[u8::from(*is_verified)], &length, credentials, bytes].concat();
    // Several sessions may bring reports of one site at once.
    let unfinished = folder.join(format!("{site}.{:?}", std::thread::current().id()));
    let written = fs::write(&unfinished, content).and_then(|()| fs::rename(&unfinished, folder.join(site.to_string())));
    written.inspect_err(|_| drop(fs::remove_file(&unfinished)))
}

fn read(path: &Path) -> Option<HeldReport> {
    let (site, content) = (path.file_name()?.to_str()?.parse().ok()?, fs::read(path).ok()?);
    let (made_ms, rest) = content.split_first_chunk()?;
    let (&[is_verified, high, low], rest) = rest.split_first_chunk()?;
    let (credentials, bytes) = rest.split_at_checked(u16::from_be_bytes([high, low]).into())?;
    let (made_ms, is_verified) = (u64::from_be_bytes(*made_ms), is_verified == 1);
    let report = HeldReport { site, bytes: bytes.to_vec(), credentials: credentials.to_vec(), made_ms, is_verified };
    (now_ms().saturating_sub(made_ms) < KEPT_MS).then_some(report)
}
