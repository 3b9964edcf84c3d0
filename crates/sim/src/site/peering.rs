//! A site among peers that it admits by their keys: its configuration, its health, and its reports.

use std::collections::BTreeMap;

use gundb_core::SiteId;
use gundb_core::health::{Check, Finding, Tool};
use gundb_core::members::{KnownSites, Readers, Stability};
use gundb_core::report::{Alert, HeldReport, Report, reports_finding};
use gundb_core::retention::{self, Settings};
use gundb_replication::StoreError;
use gundb_replication::reports::Reporter;
use gundb_site::Backend;
use gundb_trust::{Expected, Key, Keyring, revocation};

use super::store::broken;
use super::{Site, name_of};
use crate::Failure;
use crate::fleet::Mutation;

/// The configuration of a site in a fleet.
#[derive(Clone)]
pub struct Peering {
    /// The name and the key of the site that this one dials.
    pub peer: Option<(String, Expected)>,
    pub mutation: Option<Mutation>,
}

impl Site {
    pub(crate) fn has_fault(&self, fault: Mutation) -> bool {
        self.peering.as_ref().is_some_and(|peering| peering.mutation == Some(fault))
    }

    /// Returns the facts about other sites that are not in their events.
    pub(crate) fn roll(&self) -> Result<KnownSites, Failure> {
        if self.peering.is_none() {
            return Ok(self.known.clone());
        }
        Ok(KnownSites { retired: self.retired()?, ..gundb_trust::roll(self)? })
    }

    /// Runs the health check `reports`.
    pub fn reports_finding(&self) -> Result<Finding, Failure> {
        let reports = Vec::from_iter(self.state.borrow().reports.values().cloned());
        Ok(reports_finding(&reports, &revocation::gone(self, self.retired()?)?, false, Tool::Shell))
    }

    /// Runs the health checks that need no disk, no view and no connection.
    pub fn findings(&self) -> Result<Vec<Finding>, Failure> {
        let (now_ms, tool) = (Backend::now_ms(self), Tool::Shell);
        let members = <Site as Backend>::members(self)?;
        let settings = Settings::read(self)?;
        let named = |(stream, before)| Ok((self.stored_stream(stream)?.unwrap_or_default(), before));
        let gaps =
            retention::gaps(self, &settings, now_ms)?.into_iter().map(named).collect::<Result<Vec<_>, Failure>>()?;
        let blockers = retention::blockers(self, &members, &settings, now_ms, || Ok(Default::default()))?;
        Ok(vec![
            members.finding(&members.requests(self, &Readers::default())?, now_ms, tool, name_of),
            Stability::finding(members.stability(self)?, name_of),
            gundb_trust::finding(self, &[], &self.retired()?, tool)?,
            self.reports_finding()?,
            retention::finding(&gaps, &settings, &blockers, Vec::new(), name_of, tool),
        ])
    }
}

impl Reporter<StoreError> for Site {
    fn now_ms(&self) -> u64 {
        Backend::now_ms(self)
    }

    fn own_report(&self) -> Result<Option<Report>, StoreError> {
        let held = self.holds();
        let kept = self.state.borrow_mut().reported.take().filter(|(clock, _)| *clock == held);
        let mut findings = kept.map_or_else(|| self.findings().map_err(broken), |(_, findings)| Ok(findings))?;
        self.state.borrow_mut().reported = Some((held, findings.clone()));
        if self.has_fault(Mutation::ReportLacksChecks) {
            findings.retain(|finding| finding.check != Check::Retention.name());
        }
        let now_ms = Backend::now_ms(self);
        Ok(Some(Report {
            site: self.id,
            name: name_of(self.id),
            software: String::new(),
            now_ms,
            disk: None,
            alerts: Alert::of(findings, now_ms),
            peers: Vec::new(),
            checks: Vec::new(),
            announces: false,
        }))
    }

    fn held_reports(&self, site: Option<SiteId>) -> Result<Vec<HeldReport>, StoreError> {
        let reports = &self.state.borrow().reports;
        Ok(reports.values().filter(|one| site.is_none_or(|site| site == one.site)).cloned().collect())
    }

    fn keep_reports(&self, reports: &[HeldReport]) -> Result<(), StoreError> {
        self.state.borrow_mut().reports.extend(reports.iter().map(|one| (one.site, one.clone())));
        Ok(())
    }

    fn known_keys(&self) -> Result<BTreeMap<SiteId, Key>, StoreError> {
        gundb_trust::known_keys(self).map_err(broken)
    }
}
