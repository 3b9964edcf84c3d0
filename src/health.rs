//! `gundb.health` and `gundb.problem`: runs each [`Check`] in the module that has its facts.
//!
//! Must hold: a check that fails is UNKNOWN, and the others continue. No check waits long for a lock.

use crate::catalog::lock_wait;
use crate::error::{Error, Failure, Result, internal, state};
use crate::log::{returned_work, run};
use crate::monitoring::finding_row;
use crate::pg::attempt::if_possible;
use crate::pg::call::ret;
use crate::pg::guc::GucGuard;
use crate::pg::{spi, subtransaction, wal};
use crate::replication::standby_slots;
use crate::{catalog, forget, migration, replication, retention, self_check, sql_function, tracking, trust, view};
use gundb_core::health::{Check, Code, Finding, Problem, Tool};
use gundb_core::health_facts::{Facts, growing_histories};
use gundb_site::read_copies;
use std::collections::BTreeSet;

sql_function! {
    /// `health_checks()`
    fn gundb_health_checks(call) {
        let rows = call.values();
        Check::ALL.iter().for_each(|check| rows.push(&[Some(ret::text(check.name()))]));
        Ok(rows.done())
    }
}

sql_function! {
    /// `check_health(name)`
    fn gundb_check_health(call) { finding_row(call, &finding(call.required(call.text(0), "name")?)?) }
}

sql_function! {
    /// `health_finding(name)`
    fn gundb_health_finding(call) {
        let finding = finding(call.required(call.text(0), "name")?)?;
        let json = serde_json::to_string(&finding).map_err(|why| internal(format!("cannot encode a finding: {why}")))?;
        Ok(ret::text(&json))
    }
}

fn finding(name: &str) -> Result<Finding> {
    let check = Check::named(name).ok_or_else(|| {
        Error::new(state::INVALID_PARAMETER, format!("health check \"{name}\" does not exist"))
            .hint("SELECT gundb.health_checks(); lists the names.")
    })?;
    if check.needs_primary() && wal::is_in_recovery() {
        let message = "Does not apply to a standby, which exchanges no events. Check this on the primary.";
        return Ok(Finding::of_one(check, Problem::unknown(Code::OnStandby, message)));
    }
    lock_wait::take_named_holder();
    let outcome = subtransaction::attempt(|| {
        // Messages name tables with their schemas.
        let _pinned = GucGuard::new(c"search_path", c"pg_catalog, pg_temp");
        // Limits the wait for locks that are not checked first, such as those on system catalogs.
        let _limited = GucGuard::new(c"lock_timeout", c"50ms");
        spi::with_latest_snapshot(|| run_check(check))
    })?;
    let finding = outcome.or_else(|failure| of_failure(failure).map(|problem| Finding::of_one(check, problem)))?;
    let holder = lock_wait::take_named_holder().map(i32::unsigned_abs);
    Ok(holder.into_iter().fold(finding, Finding::with_lock_holder).dated(run::now_ms()))
}

fn run_check(check: Check) -> Result<Finding> {
    match check {
        Check::Worker
        | Check::Version
        | Check::Lanes
        | Check::Restore
        | Check::Triggers
        | Check::Views
        | Check::Adoption
        | Check::ForeignKeys
        | Check::Standing => Ok(Finding::of(check, catalog::server_problems(check)?, "")),
        Check::Durability => {
            Ok(Finding::of(check, catalog::server_problems(check)?, "")
                .with_problems(check, standby_slots::problems()?))
        }
        Check::Consumers => {
            let finding = catalog::health_facts(check, &BTreeSet::new())?.judge(Tool::Sql);
            Ok(finding.with_problems(check, returned_work::problems()?))
        }
        Check::Disk => disk(),
        Check::Clock | Check::Copies | Check::Clocks => {
            Ok(catalog::health_facts(check, &BTreeSet::new())?.judge(Tool::Sql))
        }
        Check::Pending => pending(),
        Check::Rebuild => {
            let mut facts = catalog::health_facts(check, &BTreeSet::new())?;
            if let Facts::Rebuild { zones, .. } = &mut facts {
                *zones = view::query::outdated_zones()?;
            }
            // A lock on a view must not hide the other problems.
            Ok(facts.judge(Tool::Sql).with_problems(check, if_possible(incomplete_read_copies)?))
        }
        Check::Skew => {
            let gone = if_possible(|| spi::as_owner(trust::status::gone_sites))?;
            Ok(catalog::health_facts(check, &gone)?.judge(Tool::Sql))
        }
        Check::Peers => replication::reports::check_peers(),
        Check::Reports => replication::reports::check_reports(),
        Check::Transfers => replication::reports::check_transfers(),
        Check::Tables => tracking::health::check(),
        Check::Conflicts => tracking::conflicts::health::check(),
        Check::Migrations => migration::health::check(),
        Check::SelfCheck => self_check::results::check(),
        Check::Forgotten => forget::members::check_forgotten(),
        Check::History => forget::members::check_history(),
        Check::Keys => trust::status::check(),
        Check::Retention => retention::status::check(),
    }
}

fn incomplete_read_copies() -> Result<Vec<Problem>> {
    let (mut views, mut problems) = (Vec::new(), Vec::new());
    for record in catalog::views()?.into_iter().filter(|record| record.reducer.is_none()) {
        views.extend(record.definition().parse().ok().filter(read_copies::may_be_one).map(|view| (record, view)));
    }
    if views.is_empty() {
        return Ok(problems);
    }
    let log = forget::log::DatabaseLog::for_reading()?;
    for (record, view) in &views {
        let has_null = |number: usize| catalog::has_null(record.relation, &view.columns.0[number].name);
        let name = catalog::table_label(record.relation)?;
        problems.extend(read_copies::problems(&log, &name, &record.stream, view, has_null)?);
    }
    Ok(problems)
}

fn disk() -> Result<Finding> {
    let mut facts = catalog::health_facts(Check::Disk, &BTreeSet::new())?;
    if let Facts::Disk { histories, free: Some(free), .. } = &mut facts
        && growing_histories(histories, *free).is_some()
    {
        let (_, settings) = retention::status::open()?;
        histories.retain(|(stream, _)| settings.of(stream).keep_ms.is_none());
    }
    Ok(facts.judge(Tool::Sql))
}

fn pending() -> Result<Finding> {
    let mut facts = catalog::health_facts(Check::Pending, &BTreeSet::new())?;
    if let Facts::Pending { entries, problem, ignored, .. } = &mut facts {
        // A lock that hides the ignored events must not hide a fork.
        let has_more_to_say = *entries > 0 || problem.is_some();
        let summary = || view::ignored::summary(tracking::merge::slips::is_taken);
        *ignored = if has_more_to_say { if_possible(summary)? } else { summary()? };
    }
    Ok(facts.judge(Tool::Sql))
}

/// Returns the problem of a check that has failed. A cancel or a shutdown is passed on.
fn of_failure(failure: Failure) -> Result<Problem> {
    let sqlstate = failure.sqlstate();
    if sqlstate.starts_with("57") {
        return Err(failure);
    }
    let error = Vec::from_iter([failure.message()].into_iter().chain(failure.detail())).join(". ");
    let problem = Problem::failed(&error, failure.hint().as_deref());
    failure.free();
    Ok(if sqlstate.as_bytes() == state::LOCK_NOT_AVAILABLE { Problem::locked(problem.message) } else { problem })
}
