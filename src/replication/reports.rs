//! This database's part in [reports](gundb_core::report), `gundb.site_status`, and the health checks about other
//! sites.
//!
//! Must hold: a report that cannot be made or kept ends no session, least of all on a full disk.
//!
//! Unsafe: asks the system for the size of the disk.

use crate::error::{Error, Failure, Result, state};
use crate::log::run;
use crate::pg::attempt;
use crate::pg::attempt::{LockTimeout, attempt};
use crate::pg::call::ret;
use crate::pg::{spi, wal};
use crate::replication::link_configuration;
use crate::replication::store::DatabaseStore;
use crate::replication::{alerts, keyring};
use crate::state::{shared, transaction, unwritten};
use crate::trust::status;
use crate::{catalog, monitoring, self_check, sql_function};
use core::ffi::CStr;
use gundb_core::SiteId;
use gundb_core::health::{Code, Finding, Problem, Tool};
use gundb_core::report::{Disk, HeldReport, Report, SiteStatus, peers_finding, reports_finding, survey};
use gundb_core::sync::transfer;
use gundb_replication::reports::Reporter;
use gundb_trust::Key;
use pgrx::pg_sys::{self, Datum};
use std::collections::{BTreeMap, BTreeSet};
use uuid::Uuid;

/// PostgreSQL's times begin with the year 2000.
const MS_BEFORE_2000: i64 = 946_684_800_000;

impl Reporter<Failure> for DatabaseStore {
    fn now_ms(&self) -> u64 {
        run::now_ms()
    }

    fn own_report(&self) -> Result<Option<Report>> {
        let with_findings = |own: Report| {
            Ok(Report { alerts: alerts::own()?, checks: if_possible(self_check::results::digests)?, ..own })
        };
        let report = if_possible(|| site_and_name()?.map(|site| with_findings(own(site)?)).transpose())?;
        let database = shared::database()?;
        if let Some(condition) = report.as_ref().map(Report::condition) {
            database.callers.lock().note_condition(condition);
        }
        if transaction::with(|t| t.in_session) {
            let now_ms = run::now_ms();
            database.callers.lock().asked_ms = Some(now_ms);
        }
        Ok(report)
    }

    fn held_reports(&self, site: Option<SiteId>) -> Result<Vec<HeldReport>> {
        if_possible(|| catalog::reports(site))
    }

    fn keep_reports(&self, reports: &[HeldReport]) -> Result<()> {
        let has_changed = if_possible(|| catalog::put_reports(reports))?;
        shared::database()?.callers.lock().have_news |= has_changed;
        Ok(())
    }

    fn known_keys(&self) -> Result<BTreeMap<SiteId, Key>> {
        keyring::read(gundb_trust::known_keys)
    }
}

/// Runs `f` as [`attempt::if_possible`] does, if the extension has reports.
// benches/instructions.sh finds this function by its name.
#[inline(never)]
fn if_possible<T: Default>(f: impl FnOnce() -> Result<T>) -> Result<T> {
    if !catalog::Feature::Reports.is_installed() {
        return Ok(T::default());
    }
    attempt::if_possible(f)
}

/// Returns this site and its name; None if it is no site yet.
fn site_and_name() -> Result<Option<(SiteId, String)>> {
    let named = || catalog::site_if_any()?.map(|site| Ok((site, catalog::name_of_site(&site)?))).transpose();
    spi::as_owner(|| spi::with_latest_snapshot(named))
}

/// Returns this site's report without alerts and checks.
fn own((site, name): (SiteId, String)) -> Result<Report> {
    monitoring::ensure_readable(catalog::LINK_TABLES)?;
    let software = format!("gundb {}", env!("CARGO_PKG_VERSION"));
    let before = unwritten::now();
    let mut peers = catalog::links()?;
    for link in peers.iter_mut().filter(|link| link.is_dialled && link.error.is_some()) {
        let lost = link.since_ms.map(|age_ms| before - (age_ms.cast_signed() + 1) * 1_000);
        link.needs_operator = shared::database()?.was_refused_after(&link.name, lost.unwrap_or(i64::MAX));
    }
    // A lock that hides the site's clock has given the links a problem already.
    if catalog::Feature::Keys.is_installed() && peers.iter().all(|link| link.problem.is_none()) {
        let with_arrears = || keyring::read(|keys| gundb_trust::complete_links(keys, &mut peers));
        if attempt(LockTimeout::Short, with_arrears)?.is_err() {
            peers
                .iter_mut()
                .for_each(|link| link.problem = Some("the events that it has shown cannot be counted now".to_owned()));
        }
    }
    let disk = [c"base", c"pg_wal"].into_iter().filter_map(disk).min_by_key(|disk| disk.free);
    Ok(Report {
        site,
        name,
        software,
        now_ms: run::now_ms(),
        disk,
        alerts: Vec::new(),
        peers,
        checks: Vec::new(),
        announces: true,
    })
}

sql_function! {
    /// `disk_free()`
    fn gundb_disk_free(call) {
        Ok(disk_of_database().map_or_else(|| call.null(), |disk| ret::int8(i64::try_from(disk.free).unwrap_or(i64::MAX))))
    }
}

/// Measures the disk of this database's default tablespace.
pub fn disk_of_database() -> Option<Disk> {
    // SAFETY: set since the backend connected.
    disk(unsafe { CStr::from_ptr(pg_sys::DatabasePath) })
}

/// Measures the disk of a path in the data directory, in which the process works.
#[allow(clippy::useless_conversion, reason = "the widths differ between systems")]
fn disk(path: &CStr) -> Option<Disk> {
    let mut found = core::mem::MaybeUninit::<libc::statvfs>::uninit();
    // SAFETY: the call fills the structure if it succeeds.
    let found = unsafe { (libc::statvfs(path.as_ptr(), found.as_mut_ptr()) == 0).then(|| found.assume_init())? };
    let bytes = |blocks| u64::from(blocks).saturating_mul(found.f_frsize.into());
    Some(Disk { free: bytes(found.f_bavail), total: bytes(found.f_blocks) })
}

/// Returns the reports of other sites, or an error that says who locks them.
fn held() -> Result<Vec<HeldReport>> {
    monitoring::ensure_readable(&["report"])?;
    catalog::reports(None)
}

/// Passes the arguments of [`survey`] to `f`. A database that is no site yet has the nil UUID.
fn surveyed<T>(f: impl FnOnce(&Report, &[HeldReport], &BTreeMap<SiteId, String>, &BTreeSet<SiteId>) -> T) -> Result<T> {
    monitoring::ensure_readable(catalog::SITE_NAME_TABLES)?;
    let held = held()?;
    let own = own(site_and_name()?.unwrap_or((SiteId(Uuid::nil()), String::new())))?;
    let known = spi::as_owner(|| catalog::site_names(None))?.into_iter().map(|named| (named.site, named.name));
    Ok(f(&own, &held, &known.collect(), &spi::as_owner(status::gone_sites)?))
}

sql_function! {
    /// `site_states()`
    fn gundb_site_states(call) {
        let (rows, alerts) = (call.rows(), if_possible(alerts::own)?);
        let sites = surveyed(|own, held, known, gone| survey(&Report { alerts, ..own.clone() }, held, known, gone))?;
        let is_site = |site: &&SiteStatus| site.site != Some(SiteId(Uuid::nil()));
        sites.iter().filter(is_site).for_each(|site| rows.push(&row(site)));
        Ok(rows.done())
    }
}

sql_function! {
    /// `judge_sites(check)`
    fn gundb_judge_sites(call) {
        let finding = match call.required(call.text(0), "check")? {
            "peers" => check_peers()?,
            "reports" => check_reports()?,
            "transfers" => check_transfers()?,
            _ => return Err(Error::new(state::INVALID_PARAMETER, "the check must be peers, reports or transfers").into()),
        };
        monitoring::finding_row(call, &finding)
    }
}

/// Runs the health check `peers`.
pub fn check_peers() -> Result<Finding> {
    surveyed(|own, held, known, gone| {
        let obstacles = stopped_streams()?.into_iter().chain(super::delivery::courier_problems(&own.peers)?);
        Ok(peers_finding(own, held, known, gone, obstacles.collect(), Tool::Sql))
    })?
}

/// Runs the health check `reports`.
pub fn check_reports() -> Result<Finding> {
    Ok(reports_finding(&held()?, &spi::as_owner(status::gone_sites)?, wal::has_fsync_off(), Tool::Sql))
}

/// Runs the health check `transfers`.
pub fn check_transfers() -> Result<Finding> {
    monitoring::ensure_readable(&["transfer"])?;
    Ok(transfer::finding(&Vec::from_iter(catalog::all_transfers()?.into_values()), run::now_ms()))
}

/// Returns a warning of streams that row security keeps from peers, also from those that have not connected.
fn stopped_streams() -> Result<Option<Problem>> {
    let stopped = spi::as_owner(link_configuration::stopped_streams)?;
    let Some((stream, role)) = stopped.first() else { return Ok(None) };
    let more =
        if stopped.len() > 1 { format!(", and in {} more such cases", stopped.len() - 1) } else { String::new() };
    let message = format!("Row-level security stops the exchange of stream \"{stream}\" with role \"{role}\"{more}.");
    let problem = Problem::warning(Code::RowSecurity, message)
        .about(stream)
        .figure("count", stopped.len() as u64)
        .advise("Give the role BYPASSRLS, or leave the stream out of push and pull by gundb.grant_peer.");
    Ok(Some(problem))
}

fn row(site: &SiteStatus) -> [Option<Datum>; 13] {
    // Errors and versions come from peers.
    let text = |text: &str| Some(ret::text(&text.replace('\0', "")));
    let number = |number: Option<u64>| Some(ret::int8(number?.try_into().ok()?));
    let time = |ms: Option<u64>| Some(ret::int8((i64::try_from(ms?).ok()? - MS_BEFORE_2000).checked_mul(1_000)?));
    [
        text(&site.name),
        site.site.map(|site| ret::uuid(site.0.as_bytes())),
        site.through.as_deref().and_then(text),
        text(site.status.name()),
        text(&site.state),
        site.reason.as_deref().and_then(text),
        site.problems.as_deref().and_then(text),
        time(site.since_ms),
        time(site.contact_ms),
        time(site.reported_ms),
        number(site.lacks),
        site.software.as_deref().and_then(text),
        number(site.disk_free),
    ]
}
