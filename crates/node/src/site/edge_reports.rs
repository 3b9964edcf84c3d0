//! An edge store's part in [reports](gundb_core::report).

use std::collections::{BTreeMap, BTreeSet};
use std::sync::PoisonError;
use std::time::Instant;

use gundb_core::SiteId;
use gundb_core::health::{Commands, Finding};
use gundb_core::report::{Alert, Disk, HeldReport, Link, Report, SiteStatus, peers_finding, reports_finding, survey};
use gundb_core::self_check::{self, in_rotation};
use gundb_replication::StoreError;
use gundb_replication::reports::Reporter;
use gundb_trust::{Key, revocation};

use crate::site::{PeerStatus, edge_health};
use crate::store::transaction::now_ms;
use crate::store::{Edge, reports};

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
        let mut checked = self.checked().unwrap_or_default();
        let checks = in_rotation(checked.iter_mut().filter_map(|one| one.record.check.take()), now_ms());
        let of_walks = self_check::alert(checked, now_ms(), self.self_check_interval.as_millis() as u64);
        let alerts = last.iter().flat_map(|(_, alerts)| alerts).cloned().chain(of_walks).collect();
        Ok(Some(Report { alerts, checks, ..self.report(self.links()) }))
    }

    fn held_reports(&self, site: Option<SiteId>) -> Result<Vec<HeldReport>, StoreError> {
        Ok(self.reports(site))
    }

    fn keep_reports(&self, reports: &[HeldReport]) -> Result<(), StoreError> {
        self.directory().into_iter().for_each(|directory| reports::write(directory, reports));
        Ok(())
    }

    fn known_keys(&self) -> Result<BTreeMap<SiteId, Key>, StoreError> {
        Ok(self.read_keys(|keys| gundb_trust::known_keys(keys))?)
    }
}

impl Edge {
    /// Returns the state of all sites, given that of this one's peers.
    pub fn site_states(&self, peers: &[PeerStatus]) -> crate::error::Result<Vec<SiteStatus>> {
        let own = self.report(PeerStatus::links(peers, now_ms()));
        Ok(survey(&own, &self.reports(None), &self.shown().definitions.sites, &self.gone_sites()?))
    }

    /// Runs the health check `peers`.
    pub(super) fn judge_peers(&self, peers: &[PeerStatus]) -> crate::error::Result<Finding> {
        let (own, gone) = (self.report(PeerStatus::links(peers, now_ms())), self.gone_sites()?);
        Ok(peers_finding(&own, &self.reports(None), &self.shown().definitions.sites, &gone, &Commands::SHELL))
    }

    /// Runs the health check `reports`.
    pub(super) fn judge_reports(&self) -> crate::error::Result<Finding> {
        Ok(reports_finding(&self.reports(None), &self.gone_sites()?, &Commands::SHELL))
    }

    /// Returns the sites that are retired or revoked.
    fn gone_sites(&self) -> crate::error::Result<BTreeSet<SiteId>> {
        self.read_keys(|keys| revocation::gone(keys, keys.log.retired()?))
    }

    /// Measures the disk of the store.
    pub(super) fn disk(&self) -> Option<Disk> {
        let found = rustix::fs::statvfs(self.directory()?).ok()?;
        Some(Disk {
            free: found.f_bavail.saturating_mul(found.f_frsize),
            total: found.f_blocks.saturating_mul(found.f_frsize),
        })
    }

    /// Returns this site's report without alerts and checks.
    fn report(&self, peers: Vec<Link>) -> Report {
        let (shown, software) = (self.shown(), format!("gundb {}", env!("CARGO_PKG_VERSION")));
        let disk = self.disk();
        let name = shown.definitions.site_name(shown.site);
        Report {
            site: shown.site,
            name,
            software,
            now_ms: now_ms(),
            disk,
            alerts: Vec::new(),
            peers,
            checks: Vec::new(),
            announces: false,
        }
    }

    fn reports(&self, site: Option<SiteId>) -> Vec<HeldReport> {
        self.directory().map(|directory| reports::read(directory, site)).unwrap_or_default()
    }
}
