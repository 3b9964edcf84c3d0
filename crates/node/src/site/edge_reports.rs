//! An edge store's part in [reports](gundb_core::report).

use std::collections::{BTreeMap, BTreeSet};
use std::sync::PoisonError;

use gundb_core::SiteId;
use gundb_core::health::{Check, Finding, Tool};
use gundb_core::report::{
    Alert, Disk, HeldReport, Intervals, KeptAlerts, Link, Report, SiteStatus, peers_finding, reports_finding, survey,
};
use gundb_core::self_check::in_rotation;
use gundb_replication::StoreError;
use gundb_replication::reports::Reporter;
use gundb_site::delivery::courier;
use gundb_trust::{Key, revocation};

use crate::peers::config::{Config, FILE_NAME, Peer};
use crate::site::PeerStatus;
use crate::site::edge_health::{self, Peers};
use crate::store::transaction::now_ms;
use crate::store::{Edge, reports};

impl Reporter<StoreError> for Edge {
    fn now_ms(&self) -> u64 {
        now_ms()
    }

    fn own_report(&self) -> Result<Option<Report>, StoreError> {
        let checked = self.checked().unwrap_or_default();
        let checks = in_rotation(checked.into_iter().filter_map(|one| one.record.check), now_ms());
        let links = self.links();
        Ok(Some(Report { alerts: self.own_alerts(&Peers::served(links.clone())), checks, ..self.report(links) }))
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
        let links = PeerStatus::links(peers, now_ms());
        let own = Report { alerts: self.own_alerts(&Peers::served(links.clone())), ..self.report(links) };
        Ok(survey(&own, &self.reports(None), &self.shown().definitions.sites, &self.gone_sites()?))
    }

    /// Returns the alerts of the self-check as of now, and the last ones of the other checks, which read much more.
    fn own_alerts(&self, peers: &Peers) -> Vec<Alert> {
        let begun_ms = now_ms();
        let run = |check| {
            edge_health::run(self, check, peers, begun_ms).unwrap_or_else(|error| edge_health::failed(check, &error))
        };
        let mut kept = self.alerts.lock().unwrap_or_else(PoisonError::into_inner);
        kept.take_if(|kept| kept.is_due(begun_ms));
        // `history` only informs, and reads the whole clock of each member.
        let is_kept = |check: &Check| !matches!(check, Check::SelfCheck | Check::History);
        let costly = || edge_health::checks().filter(is_kept).map(run).collect();
        let kept = kept.get_or_insert_with(|| KeptAlerts::new(costly(), begun_ms, now_ms()));
        kept.at(now_ms()).chain(Alert::of([run(Check::SelfCheck)], begun_ms)).collect()
    }

    /// Runs the health check `peers`.
    pub(super) fn judge_peers(&self, links: Vec<Link>) -> crate::error::Result<Finding> {
        let (own, gone) = (self.report(links), self.gone_sites()?);
        let unconfirmed = courier::problems(&self.log()?, &self.peers()?, &own.peers)?;
        Ok(peers_finding(&own, &self.reports(None), &self.shown().definitions.sites, &gone, unconfirmed, Tool::Shell))
    }

    /// Runs the health check `reports`.
    pub(super) fn judge_reports(&self) -> crate::error::Result<Finding> {
        Ok(reports_finding(&self.reports(None), &self.gone_sites()?, false, Tool::Shell))
    }

    /// Returns the intervals of the links in the store's configuration file, and of those that others report.
    pub(super) fn intervals(&self) -> Intervals {
        let config =
            self.directory().and_then(|directory| Config::read(&directory.join(FILE_NAME)).ok()).unwrap_or_default();
        let is_courier = |peer: &Peer| peer.url().is_ok_and(|url| !url.is_session());
        let link = |name: &String| Link {
            name: name.clone(),
            is_courier: config.peers.iter().any(|peer| peer.name == *name && is_courier(peer)),
            expected_ms: config.expect.get(name).map(|seconds| seconds.saturating_mul(1_000)),
            ..Link::default()
        };
        let names = config.peers.iter().map(|peer| &peer.name).chain(config.expect.keys());
        let callers = config.listen.as_ref().map(|_| Link::default());
        Intervals::of(&Vec::from_iter(names.map(link).chain(callers)), &self.reports(None))
    }

    /// Returns the sites that are retired or revoked.
    pub(super) fn gone_sites(&self) -> crate::error::Result<BTreeSet<SiteId>> {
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
    fn report(&self, mut peers: Vec<Link>) -> Report {
        if let Err(error) = self.read_keys(|keys| gundb_trust::complete_links(keys, &mut peers)) {
            peers.iter_mut().for_each(|link| link.problem = Some(error.message.clone()));
        }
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
