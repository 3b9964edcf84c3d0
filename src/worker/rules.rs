//! The process that checks [declared rules](crate::tracking::conflicts::rules), and its schedule. A query cannot be cut
//! into steps, so it does not run in the worker.
//!
//! Unsafe: background workers, timeouts.

use crate::catalog::{self, Rule};
use crate::error::{Result, state};
use crate::log::run;
use crate::pg::activity;
use crate::pg::attempt::{LockTimeout, attempt};
use crate::pg::guc::GucGuard;
use crate::settings;
use crate::state::shared::DatabaseSlot;
use crate::tracking::conflicts::column_rules::{self, KeyCheck};
use crate::tracking::conflicts::rules::{self, PENDING};
use crate::tracking::table;
use crate::worker::child::{self, Child};
use crate::worker::chore::chore;
use crate::worker::event_loop;
use crate::worker::pass::{Chore, Pass};
use crate::worker::transaction::{TransactionError, transaction};
use core::ffi::c_int;
use gundb_core::Clock;
use gundb_core::milliseconds::DAY_MS;
use gundb_core::tracked::Breaches;
use pgrx::pg_sys::{Datum, Oid};
use std::time::{Duration, Instant};

/// Time between a change and the check, and between two attempts while rules lack a result.
const SOON: Duration = Duration::from_secs(1);
const RETRY_AFTER: Duration = Duration::from_secs(5);
/// Interval at which the worker looks for rules whose daily check is due.
const LOOK_EVERY: Duration = Duration::from_secs(600);
/// The pause after a check is this many times as long as the check.
const REST: u32 = 10;
/// Its place in PostgreSQL's `TimeoutId`.
const STATEMENT_TIMEOUT: c_int = 3;

unsafe extern "C-unwind" {
    fn enable_timeout_after(id: c_int, delay_ms: c_int);
    fn disable_timeout(id: c_int, keep_indicator: bool);
}

pub struct RuleChecks {
    look_at: Instant,
    rested: Instant,
    /// False if the last look has found no rules.
    has_rules: bool,
    /// True if rows may have changed since the last check began.
    has_news: bool,
    checker: Option<Child>,
    /// Time of the next look at that process. Its end sets the latch, but any wait for a lock resets that.
    poll_at: Instant,
}

impl RuleChecks {
    pub fn new(now: Instant) -> RuleChecks {
        RuleChecks {
            look_at: now + LOOK_EVERY,
            rested: now,
            has_rules: false,
            has_news: false,
            checker: None,
            poll_at: now,
        }
    }
}

impl Chore for RuleChecks {
    /// Schedules a check after tracked tables have got events, or a look after they may have got rules.
    fn news(&mut self, pass: &Pass) -> Result<()> {
        let has_events = !pass.touched.streams.is_empty();
        self.has_news |= has_events;
        if pass.touched.has_options || has_events && self.has_rules {
            self.look_at = self.look_at.min(pass.now + SOON);
        }
        if let Some(checker) = self.checker.take_if(|checker| !checker.is_running()) {
            self.rested = pass.now + (checker.begun.elapsed() * REST).min(Duration::from_millis(DAY_MS));
        }
        Ok(())
    }

    fn next_at(&self, _: &DatabaseSlot) -> Option<Instant> {
        Some(if self.checker.is_some() { self.poll_at } else { self.look_at.max(self.rested) })
    }

    fn run(&mut self, pass: &mut Pass) -> Result<()> {
        let now = pass.now;
        if self.checker.is_some() {
            self.poll_at = now + SOON;
            return Ok(());
        }
        let all = chore("look for rules to check", catalog::table_rules)?;
        self.has_rules = all.as_ref().is_none_or(|all| !all.is_empty());
        let is_due = all.as_ref().is_none_or(|all| all.iter().any(|rule| self.has_news || is_due(rule)));
        let has_failed =
            all.iter().flatten().any(|rule| rule.obstacle.is_some()) && now >= self.rested + LOOK_EVERY / 2;
        self.checker = all
            .filter(|_| is_due || has_failed)
            .and_then(|_| Child::start("gundb rules", "gundb_rules_main", Oid::INVALID));
        self.has_news &= self.has_rules && self.checker.is_none();
        self.look_at = now + if is_due { RETRY_AFTER } else { LOOK_EVERY };
        Ok(())
    }
}

fn is_due(rule: &Rule) -> bool {
    let is_old = rule.checked_ms.is_none_or(|at_ms| at_ms.abs_diff(run::now_ms()) >= DAY_MS);
    rule.obstacle.as_ref().map_or(is_old, |why| why == PENDING)
}

/// The main function of the process that checks rules.
///
/// # Safety
/// Called by PostgreSQL in a background worker, with the database's oid.
#[pgrx::pg_guard]
#[unsafe(no_mangle)]
pub unsafe extern "C-unwind" fn gundb_rules_main(arg: Datum) {
    // SAFETY: in a background worker, before anything else.
    unsafe { child::run(arg, check_all) }
}

fn check_all() -> Result<()> {
    const WHAT: &str = "check declared rules";
    if chore(WHAT, || Ok(crate::log::restore::is_open() || catalog::is_being_restored()?))? != Some(false) {
        return Ok(());
    }
    let are_joining = chore(WHAT, are_tables_joining)? != Some(false);
    chore(WHAT, renew_queries)?;
    for rule in chore(WHAT, catalog::table_rules)?.unwrap_or_default() {
        activity::report_active(c"gundb: check declared rules");
        let outcome = if are_joining { Err(PENDING.to_owned()) } else { check(&rule) };
        if event_loop::is_stopped() {
            break;
        }
        chore(WHAT, || match &outcome {
            Ok(Checked { breaches, position }) => {
                breaches.iter().try_for_each(|breaches| catalog::record_rule(&rule, Ok(breaches)))?;
                position.iter().try_for_each(|position| catalog::set_rule_position(&rule, position))
            }
            Err(why) => catalog::record_rule(&rule, Err(why)),
        })?;
    }
    Ok(())
}

/// A table that a query names may have been renamed or created by now, or may have gained scopes. One that is locked
/// keeps its queries until the next check.
fn renew_queries() -> Result<()> {
    let mut tables =
        Vec::from_iter(catalog::table_rules()?.iter().filter(|rule| !rule.is_check).map(|rule| rule.table));
    tables.dedup();
    for table in tables {
        let renew = || table::find(table)?.map_or(Ok(()), |tracked| rules::derive(&tracked));
        _ = attempt(LockTimeout::Short, renew)?;
    }
    Ok(())
}

/// Returns true while a table lacks the rows that other sites have in it.
fn are_tables_joining() -> Result<bool> {
    let (histories, tracked) = (catalog::declared_histories()?, catalog::tracked_tables()?);
    let is_blank = |stream: &String| histories.iter().any(|one| one.stream == *stream && !one.was_own);
    Ok(tracked.iter().any(|(_, stream)| is_blank(stream)) || !catalog::waiting_tables()?.is_empty())
}

struct Checked {
    /// The rows that break the rule; None if a check by key has shown that there is no new one.
    breaches: Option<Breaches>,
    /// The events that are checked now, if the next check can go by key.
    position: Option<Clock>,
}

/// Returns the result of a rule, or the reason why there is none.
fn check(rule: &Rule) -> core::result::Result<Checked, String> {
    let outcome = transaction(|| {
        if catalog::has_delayed_rows()? {
            return Ok(None);
        }
        let _limited = GucGuard::new(c"lock_timeout", c"500ms");
        // SAFETY: PostgreSQL has registered the timeout for this process.
        unsafe { enable_timeout_after(STATEMENT_TIMEOUT, settings::rule_timeout_ms()) };
        let is_kept =
            rule.obstacle.is_none() && !is_due(rule) && rule.counts.is_some_and(|(first, last)| first == last);
        let checked = if is_kept { catalog::rule_position(rule)? } else { None };
        let by_key = column_rules::check_by_key(rule, checked.as_ref())?;
        let breaches = match by_key {
            Some(KeyCheck { is_intact: true, .. }) => None,
            _ => Some(catalog::find_breaches(rule.table, &rule.query, true)?),
        };
        Ok(Some(Checked { breaches, position: by_key.map(|by_key| by_key.held) }))
    });
    // SAFETY: as above.
    unsafe { disable_timeout(STATEMENT_TIMEOUT, false) };
    match outcome {
        Ok(found) => found.ok_or_else(|| PENDING.to_owned()),
        Err(error) if error.is_cancel() => Err("it takes longer than gundb.rule_timeout".to_owned()),
        Err(error) if error.sqlstate.as_bytes() == state::LOCK_NOT_AVAILABLE => Err(PENDING.to_owned()),
        // Errors of other classes may quote values, which could not be forgotten.
        Err(TransactionError { sqlstate, message }) if ["42", "25", "0A"].iter().any(|it| sqlstate.starts_with(it)) => {
            Err(message)
        }
        Err(error) => Err(format!("its query fails with error {}", error.sqlstate)),
    }
}
