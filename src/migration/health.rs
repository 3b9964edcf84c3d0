//! The health check `migrations`.

use crate::catalog::{SchemaNote, UnmarkedRows};
use crate::error::Result;
use crate::migration::plan::{Duty, Plan};
use crate::migration::status::{SiteStatus, State, has_followers};
use crate::migration::{account, removal};
use gundb_core::health::{Check, Code, Finding, Problem, Status};
use gundb_core::migration::duty::abridged;
use std::collections::BTreeMap;

const ACCEPT: &str = "SELECT gundb.accept_schema();";

pub fn check() -> Result<Finding> {
    if !Plan::is_needed()? {
        return Ok(Finding::of(Check::Migrations, [], "No schema travels from or to this site."));
    }
    let plan = Plan::read()?;
    let sites = SiteStatus::all(&plan)?;
    let is_author = plan.role.author() == Some(plan.role.own);
    let mut problems = Vec::from_iter(sites.iter().filter(|site| is_author || site.is_local).filter_map(problem));
    if let Duty::Run(job) = plan.duty()?
        && let Some(statement) = plan.failure_of(&job).and_then(|failure| failure.statement.as_ref())
        && let Some(own) = problems.iter_mut().find(|problem| problem.code != Code::FollowerStuck)
    {
        own.message += &format!(" The statement: {statement};");
    }
    let unrecorded = if is_author && has_followers(plan.role.own)? { account::unrecorded()? } else { Vec::new() };
    if !unrecorded.is_empty() {
        let message = format!("This has changed without a step, so followers lack it: {}.", abridged(&unrecorded));
        let advice =
            "If they need it, give gundb.migrate() a script that does it there, and can run here again. Then run";
        problems.push(Problem::warning(Code::SchemaUnrecorded, message).command(advice, ACCEPT));
    }
    let is_outdated =
        |site: &&SiteStatus| is_author && site.report.follows.is_some() && !site.report.reads_list_changes;
    let outdated = Vec::from_iter(sites.iter().filter(is_outdated).map(|site| site.name.clone()));
    if !outdated.is_empty() {
        let message = format!(
            "A script that runs late changes later rows too at followers before 0.6.0: {}.",
            abridged(&outdated)
        );
        problems.push(Problem::warning(Code::SiteOutdated, message).about_all(&outdated).advise("Update gundb there."));
    }
    problems.extend(removal::problems()?);
    for (step, table, scope) in UnmarkedRows::read()?.unwrap_or_default().0 {
        let message = format!(
            "Step {step} has run here without rows of {table} that a restore had lost. They are back, in {scope}, which \
             this site may not write."
        );
        let advice = "Compare this site's writes there with the script in gundb.migration, and correct the rows at a \
                      site that may. Then run here";
        problems.push(Problem::warning(Code::StepMissedWrite, message).about(&table).command(advice, ACCEPT));
    }
    problems.extend(positions(&sites));
    if let Some(progress) = plan.progress.as_ref().filter(|progress| !progress.skipped.is_empty()) {
        problems.push(Problem::note(format!("Skipped here, with all like them: {}.", progress.skipped.join("; "))));
    }
    Ok(Finding::of(Check::Migrations, problems, "").figure("step", plan.position().number.into()))
}

fn problem(site: &SiteStatus) -> Option<Problem> {
    let why = site.report.problem.as_ref()?;
    let (code, status, fault) = match site.report.state {
        State::Failed => (Code::StepFailed, Status::Critical, "cannot follow the schema"),
        State::Differs => (Code::SchemaDiffers, Status::Warning, "differs from the author of the schema"),
        _ => (Code::StepWaiting, Status::Warning, "waits for the schema"),
    };
    let message = format!("Site {} {fault}: {why}.", site.name);
    let problem = Problem::new(if site.is_local { code } else { Code::FollowerStuck }, status, message);
    let problem = problem.about(&site.name).observed(site.as_of.map(|stamp| stamp.millis()));
    Some(match (code, site.report.failed_step) {
        (Code::SchemaDiffers, _) => problem
            .advise("Make them alike by a further step, or at that site with gundb.share_ddl off.")
            .command("If the difference is meant, run there", ACCEPT),
        (Code::StepFailed, Some(0)) => problem.command(
            "Remove the cause at that site, or leave the object out at the author by",
            "gundb schema publish --skip NAME",
        ),
        (Code::StepFailed, Some(number)) => problem.command(
            "Remove the cause at that site, or give it another script at the author by",
            format!("SELECT gundb.migrate('SCRIPT', replaces => {number});"),
        ),
        _ => problem.advise("The site goes on by itself once the cause is gone."),
    })
}

/// Returns a note for each step at which there are sites.
fn positions(sites: &[SiteStatus]) -> Vec<Problem> {
    let mut by_step = BTreeMap::<_, Vec<_>>::new();
    for site in sites {
        let name = match site.state() {
            State::Done | State::Unknown => site.name.clone(),
            state => format!("{} ({})", site.name, state.name()),
        };
        by_step.entry(site.step.filter(|_| site.state() != State::Unknown)).or_default().push(name);
    }
    let place = |step: Option<u32>| step.map_or("At no known step".to_owned(), |step| format!("At step {step}"));
    by_step
        .into_iter()
        .rev()
        .map(|(step, names)| Problem::note(format!("{}: {}.", place(step), names.join(", "))))
        .collect()
}
