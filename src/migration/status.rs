//! The state of each site: this one's as of now, and that of the others by their reports.
//!
//! Must hold: a step is `done` at a site only if that site has said so, after comparing its tables.

use crate::catalog::{self, SchemaNote, StepFailure};
use crate::error::Result;
use crate::log::run;
use crate::migration::account::{self, Accepted};
use crate::migration::entries::Body;
use crate::migration::plan::{Duty, Job, Plan, unjoined_tables};
use crate::pg::call::ret;
use crate::pg::spi;
use crate::tracking::table::outdated_sites;
use crate::{sql_function, trust};
use gundb_core::definitions::SCHEMA_REPORTED;
use gundb_core::migration::duty::{abridged, why_missing};
use gundb_core::migration::{Kind, Position, ancestors};
use gundb_core::stream_name::SCHEMA_STREAM;
use gundb_core::{Hlc, SiteId};
use pgrx::pg_sys::Datum;
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};
use uuid::Uuid;

#[derive(Serialize, Deserialize, Clone, Copy, Default, PartialEq, Eq)]
#[serde(rename_all = "snake_case")]
pub enum State {
    Done,
    Differs,
    Held,
    Waiting,
    Failed,
    #[default]
    #[serde(other)]
    Unknown,
}

impl State {
    pub fn name(self) -> &'static str {
        ["done", "differs", "held", "waiting", "failed", "unknown"][self as usize]
    }
}

/// The data of [`SCHEMA_REPORTED`].
#[derive(Serialize, Deserialize, Clone, Default, PartialEq, Eq)]
pub struct Report {
    pub follows: Option<Uuid>,
    pub until: Option<u32>,
    /// None until the site has a schema.
    pub position: Option<Position>,
    pub state: State,
    pub problem: Option<String>,
    /// Number of the step whose statements fail; 0 for a dump.
    pub failed_step: Option<u32>,
    /// True for a follower of 0.6.0 or later.
    #[serde(default)]
    pub reads_list_changes: bool,
}

impl Report {
    /// Returns the state of this site.
    pub fn of(plan: &Plan, duty: &Duty) -> Result<Report> {
        let (state, problem) = match duty {
            Duty::Stop(why) => (State::Failed, Some(why.clone())),
            Duty::Wait(why) => (State::Waiting, Some(why.clone())),
            Duty::Start(_) => (State::Waiting, None),
            Duty::Run(job) => plan.failure_of(job).map_or((State::Waiting, None), |failure| of_failure(job, failure)),
            Duty::Nothing | Duty::Held => at_rest(plan)?,
        };
        let follows = plan.role.following.as_ref().and_then(|following| following.author);
        let position = plan.progress.as_ref().map(|progress| progress.position);
        let failed_step = match duty {
            Duty::Run(Job { entry: Some(entry), .. }) if state == State::Failed => {
                Some(position.map_or(0, |_| entry.position().number))
            }
            _ => None,
        };
        Ok(Report {
            follows,
            until: plan.until(),
            position,
            state,
            problem,
            failed_step,
            reads_list_changes: follows.is_some(),
        })
    }

    /// Tells the other sites, unless they know.
    pub fn publish(&self, own: SiteId) -> Result<()> {
        let is_known = reports()?.remove(&own).map(|(_, last)| last).unwrap_or_default() == *self;
        if is_known { Ok(()) } else { self.append() }
    }

    pub fn append(&self) -> Result<()> {
        catalog::define_for_table(SCHEMA_REPORTED, SCHEMA_STREAM, self)
    }
}

fn of_failure(job: &Job, failure: &StepFailure) -> (State, Option<String>) {
    let what = match &job.entry {
        None => "tracking the new tables".to_owned(),
        Some(entry) if entry.head.kind == Kind::Dump => "the dump".to_owned(),
        Some(entry) => format!("step {}", entry.position().number),
    };
    let (state, verb) =
        if failure.is_passing { (State::Waiting, "is put off by") } else { (State::Failed, "fails with") };
    (state, Some(format!("{what} {verb} {}", failure.reason)))
}

/// Returns the state of a site that has no step to run.
fn at_rest(plan: &Plan) -> Result<(State, Option<String>)> {
    let Some((progress, author)) = plan.progress.as_ref().zip(plan.role.followed()) else {
        return Ok((State::Unknown, None));
    };
    if author == plan.role.own {
        return Ok((State::Done, None));
    }
    let steps = plan.steps(author);
    let number = steps.counting(progress.position).number;
    let announced = reports()?.remove(&author).and_then(|(_, report)| report.position).unwrap_or_default();
    if steps.counting(announced).number.min(plan.until().unwrap_or(u32::MAX)) > number {
        return Ok(match plan.entries.with_unsigned.contains(&author) {
            true => (State::Failed, Some(why_missing(number + 1))),
            false => (
                State::Waiting,
                Some(format!("step {} has not arrived. Filters must let stream {SCHEMA_STREAM} pass", number + 1)),
            ),
        });
    }
    if let Some(other) = plan.role.beginner_instead_of(author) {
        let why = format!("the author is {}. Call gundb.follow_schema for that site", catalog::name_of_site(&other)?);
        return Ok((State::Waiting, Some(why)));
    }
    let (mut differences, accepted) = (differences(plan)?, Accepted::read()?.unwrap_or_default());
    differences.retain(|difference| !accepted.0.contains(difference));
    differences.extend(unjoined_tables(&steps, progress.start..u32::MAX)?);
    Ok(if differences.is_empty() { (State::Done, None) } else { (State::Differs, Some(abridged(&differences))) })
}

/// Describes how a follower's schema differs from what its steps have left at the author.
pub fn differences(plan: &Plan) -> Result<Vec<String>> {
    let followed = plan.role.followed().filter(|author| *author != plan.role.own);
    let Some((progress, author)) = plan.progress.as_ref().zip(followed) else { return Ok(Vec::new()) };
    let steps = plan.steps(author);
    let mut all = steps.differences(progress.start, steps.counting(progress.position).number, &catalog::shapes()?);
    // Tables, columns and constraints are among the objects too.
    let is_named = |other: &String| {
        let words = Vec::from_iter(other.split(' ').take(5));
        all.iter().any(|named| match words[..] {
            [kind @ ("column" | "constraint"), name, "of", "table", table] => {
                named.starts_with(&format!("table {table} "))
                    && named.contains(&format!("{kind} {}", name.trim_matches('"')))
            }
            ["table", table, "is", "missing", ..] | ["table", table, "should", ..] => {
                named.starts_with(&format!("table {table} "))
            }
            _ => false,
        })
    };
    let others =
        Vec::from_iter(account::differences(plan, author, progress.start)?.into_iter().filter(|it| !is_named(it)));
    all.extend(others);
    Ok(all)
}

/// Returns true unless a site that may follow has a version which takes only whole lists of migrations.
pub fn all_read_list_changes() -> Result<bool> {
    let gone = spi::as_owner(trust::status::gone_sites)?;
    let is_old = |(site, (_, report)): &(SiteId, (Hlc, Report))| {
        report.follows.is_some() && !report.reads_list_changes && !gone.contains(site)
    };
    Ok(!reports()?.into_iter().any(|report| is_old(&report)) && outdated_sites::sites()?.is_empty())
}

/// Returns true if a site has reported that it runs the steps of this one.
pub fn has_followers(own: SiteId) -> Result<bool> {
    Ok(reports()?.values().any(|(_, report)| report.follows == Some(own.0) && report.until != Some(0)))
}

fn reports() -> Result<BTreeMap<SiteId, (Hlc, Report)>> {
    let all = catalog::schema_reports()?.into_iter();
    Ok(all.map(|(site, hlc, data)| (site, (hlc, serde_json::from_str(&data).unwrap_or_default()))).collect())
}

pub struct SiteStatus {
    pub name: String,
    pub is_local: bool,
    pub report: Report,
    /// Number of the last step that it has done, and that still counts.
    pub step: Option<u32>,
    /// Number of the last step that is known here.
    last: u32,
    pub as_of: Option<Hlc>,
}

impl SiteStatus {
    /// Returns the sites that track tables or have reported, by name.
    pub fn all(plan: &Plan) -> Result<Vec<SiteStatus>> {
        let own = plan.role.own;
        let mut reports = reports()?;
        reports.insert(own, (Hlc::new(run::now_ms(), 0).unwrap_or(Hlc::MAX), Report::of(plan, &plan.duty()?)?));
        let gone = spi::as_owner(trust::status::gone_sites)?;
        let steps = plan.steps(plan.role.author().unwrap_or(own));
        let last = steps.iter().next_back().map_or(plan.position().number, |entry| entry.position().number);
        let sites = BTreeSet::from_iter(catalog::tracking_sites()?.into_iter().chain(reports.keys().copied()));
        let mut all = Vec::new();
        for site in sites.into_iter().filter(|site| *site == own || !gone.contains(site)) {
            let (as_of, report) = reports.remove(&site).unzip();
            let report = report.unwrap_or_default();
            let step = report.position.map(|position| steps.counting(position).number);
            all.push(SiteStatus {
                name: catalog::name_of_site(&site)?,
                is_local: site == own,
                report,
                step,
                last,
                as_of,
            });
        }
        all.sort_by(|a, b| a.name.cmp(&b.name));
        Ok(all)
    }

    pub fn state(&self) -> State {
        match (self.report.state, self.step) {
            (State::Done, Some(step)) if step < self.last => self.of_step(step + 1).0,
            (state, _) => state,
        }
    }

    /// Returns the state of one step at this site, with its problem.
    fn of_step(&self, number: u32) -> (State, Option<&str>) {
        let Report { state, problem, follows, until, .. } = &self.report;
        let done = self.step.unwrap_or(0);
        match state {
            State::Differs if number == done => (*state, problem.as_deref()),
            State::Failed if number == done.saturating_add(1).min(self.last) => (*state, problem.as_deref()),
            // The step has run, and the tables have yet to be compared.
            State::Waiting if number == done && done == self.last && problem.is_none() => (*state, None),
            _ if number <= done => (State::Done, None),
            State::Waiting if number == done + 1 => (*state, problem.as_deref()),
            _ if follows.is_none() => (State::Unknown, None),
            _ if until.is_some_and(|until| number > until) => (State::Held, None),
            _ => (State::Waiting, None),
        }
    }
}

sql_function! {
    /// `schema_states()`
    fn gundb_schema_states(call) {
        let rows = call.rows();
        for site in if Plan::is_needed()? { SiteStatus::all(&Plan::read()?)? } else { Vec::new() } {
            rows.push(&[
                Some(ret::text(&site.name)),
                Some(ret::bool(site.is_local)),
                site.report.follows.map(|it| catalog::name_of_site(&SiteId(it))).transpose()?.as_deref().map(ret::text),
                site.step.map(Datum::from),
                Some(ret::text(site.state().name())),
                site.report.problem.as_deref().map(ret::text),
                site.as_of.map(ret::timestamptz),
            ]);
        }
        Ok(rows.done())
    }
}

sql_function! {
    /// `migration_states()`
    fn gundb_migration_states(call) {
        let rows = call.rows();
        let plan = Plan::read()?;
        let steps = plan.steps(plan.role.author().unwrap_or(plan.role.own));
        let sites = if plan.entries.all.is_empty() { Vec::new() } else { SiteStatus::all(&plan)? };
        let may_read = catalog::owns_schema()?;
        // Those of earlier authors come first. A successor may have to send them again.
        let first = steps.iter().next().map_or(plan.position(), |entry| entry.head.after);
        for entry in ancestors(&plan.entries.all, plan.role.own, first).into_iter().chain(steps.iter()) {
            let remark = if entry.head.kind == Kind::Step { "" } else { "-- for sites that had not done the step\n" };
            let body = if may_read { Body::find(entry)? } else { None };
            let script = body.map(|body| ret::text(&format!("{remark}{}", body.script())));
            let number = entry.position().number;
            for site in &sites {
                let (state, problem) = site.of_step(number);
                let [name, state, problem] = [Some(&*site.name), Some(state.name()), problem].map(|it| it.map(ret::text));
                rows.push(&[Some(number.into()), script, name, state, problem, site.as_of.map(ret::timestamptz)]);
            }
        }
        Ok(rows.done())
    }
}
