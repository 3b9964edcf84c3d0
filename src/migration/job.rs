//! The transactions of the process that runs steps. It has logged in as the owner, so no statement, and no trigger at
//! the commit, can get back to other rights.

use crate::catalog::{self, Following, SchemaNote, SchemaProgress, SchemaStage, StepFailure};
use crate::error::{Error, Failure, Result, state};
use crate::log::place::{Standing, standing};
use crate::migration::entries::{Body, Entries};
use crate::migration::plan::{Duty, Job, Plan, starting_at};
use crate::migration::script::{self, excerpt};
use crate::migration::statement::{Statements, quotable, track_schemas};
use crate::migration::status::Report;
use crate::migration::{account, lists, moment, removal, role};
use crate::pg::{activity, guc, parser};
use crate::state::step::{self, Runner};
use crate::state::transaction;
use crate::tracking::migrations::later_rows;
use crate::tracking::partitions::{hidden, reveal};
use gundb_core::migration::{Entry, Kind};
use std::ffi::CString;

/// Maximum skipped statements that a site lists.
const SKIPPED_MAX: usize = 20;

/// One attempt at a job. It outlives the transactions, to say where they have failed.
#[derive(Default)]
pub struct Attempt {
    /// Number of the statements that have begun.
    begun: usize,
    /// The beginning of the running one.
    statement: Option<String>,
    /// The message of its error, if that quotes no row.
    message: Option<String>,
    statements: Statements,
}

impl Attempt {
    /// Runs an entry, and notes that it has run.
    pub fn run(&mut self, job: &Job, entry: &Entry) -> Result<()> {
        let is_dump = entry.head.kind == Kind::Dump;
        let afterwards = self.run_body(entry, is_dump).inspect_err(|failure| self.note(failure))?;
        let before = confirm(job)?.progress;
        let progress = match before {
            _ if is_dump => SchemaProgress { stage: SchemaStage::Loaded, afterwards, ..starting_at(entry.position()) },
            Some(before) if before.stage == SchemaStage::Loaded => before,
            before => SchemaProgress { stage: SchemaStage::Untracked, ..before.unwrap_or_default() },
        };
        self.store(SchemaProgress { position: entry.position(), ..progress })?;
        // By this report, a site that runs the script later knows which of this site's writes to leave alone.
        if self.statements.has_written && !is_dump && standing()? == Standing::Settled {
            let plan = Plan::read()?;
            Report::of(&plan, &plan.duty()?)?.publish(plan.role.own)?;
        }
        Ok(())
    }

    /// Tracks the tables that entries have created. After a dump, also sets options and fills materialized views.
    pub fn track(&mut self, job: &Job) -> Result<()> {
        track_schemas().inspect_err(|failure| self.note(failure))?;
        if let Some(loaded) = SchemaProgress::read()?.filter(|progress| progress.stage == SchemaStage::Loaded) {
            let views = catalog::empty_materialized_views()?.into_iter();
            for statement in
                loaded.afterwards.into_iter().chain(views.map(|view| format!("REFRESH MATERIALIZED VIEW {view}")))
            {
                self.statements.run_or_skip(&statement, |sqlstate| !is_passing(sqlstate))?;
            }
        }
        let plan = confirm(job)?;
        if plan.until() == Some(0) {
            Following::delete()?;
            transaction::with(|t| t.peers_changed = true);
        }
        self.store(SchemaProgress {
            stage: SchemaStage::Tracked,
            afterwards: Vec::new(),
            ..plan.progress.unwrap_or_default()
        })
    }

    /// Returns the note about a transaction of this attempt that has failed.
    pub fn failure(self, job: &Job, sqlstate: &str) -> StepFailure {
        let place = self.statement.as_ref().map(|_| format!(" in statement {}", self.begun)).unwrap_or_default();
        let message = self.message.map(|message| format!(": {message}")).unwrap_or_default();
        let reason = format!("error {sqlstate}{place}{message}");
        StepFailure { entry: job.id(), reason, statement: self.statement, is_passing: is_passing(sqlstate) }
    }

    fn note(&mut self, failure: &Failure) {
        self.message = self.statements.message.take().or_else(|| quotable(failure));
    }

    /// Returns the statements that are left for later.
    fn run_body(&mut self, entry: &Entry, is_dump: bool) -> Result<Vec<String>> {
        let mut body = Body::of(entry)?;
        let emptied = hidden::named_among(core::mem::take(&mut body.emptied), false)?;
        let total: usize = body.parts.iter().map(|part| part.statements.len()).sum();
        let moment = if is_dump { None } else { Some(moment::of_step(entry)?) };
        transaction::with(|t| t.step.get_or_insert_default().number = moment.as_ref().map(|moment| moment.step));
        let own_step = moment.as_ref().filter(|moment| moment.author == moment.here.0);
        let before = own_step.map(|_| removal::before()).transpose()?;
        step::set_roles(body.roles.take());
        self.statements.is_dump = is_dump;
        for table in if body.untracked.is_empty() { Vec::new() } else { catalog::shaped_tables()? } {
            if body.untracked.contains(&table.name) && catalog::is_tracked(table.oid)? {
                script::execute(&format!("SELECT gundb.untrack_table({})", catalog::quote_literal(&table.name)))?;
            }
        }
        for part in &body.parts {
            if let Some(moment) = &moment {
                later_rows::set_moment(moment::of_part(entry, moment, part)?)?;
            }
            self.statements.begin_part();
            script::run(part, Runner::Follower, |text| {
                self.begun += 1;
                let shown = self.statement.insert(excerpt(text));
                let shown = format!("gundb: statement {} of {total}: {shown}", self.begun);
                activity::report_active(&CString::new(shown).unwrap_or_default());
                // Sessions queue behind a statement that waits, so the script cannot lift this.
                guc::set_for_transaction(c"lock_timeout", c"2s");
                parser::split(text)?.into_iter().try_for_each(|(text, parsed)| self.statements.run(text, parsed, part))
            })?;
        }
        self.statement = None;
        later_rows::finish()?;
        // The author has not meant to hide rows that it had yet to hear of.
        hidden::named_among(emptied, true)?.iter().try_for_each(reveal::without_partition)?;
        before.zip(own_step).map_or(Ok(()), |(before, moment)| removal::watch_again(before, moment))?;
        for table in if is_dump { catalog::shaped_tables()? } else { Vec::new() } {
            body.detached
                .get(&table.name)
                .map_or(Ok(()), |(stream, key)| catalog::note_detached(table.oid, stream, key))?;
        }
        lists::apply(&body, entry, || Ok(Entries::read()?.all))?;
        match body.objects {
            Some(objects) if is_dump => account::note_dump(entry.position().number, objects)?,
            objects => account::absorb_step(&objects.unwrap_or_default())?,
        }
        Ok(body.afterwards)
    }

    fn store(&mut self, mut progress: SchemaProgress) -> Result<()> {
        progress.skipped.append(&mut self.statements.skipped);
        progress.skipped.drain(..progress.skipped.len().saturating_sub(SKIPPED_MAX));
        StepFailure::delete()?;
        progress.write()
    }
}

/// Raises an error if a job is no longer due. The lock keeps the answer true until the commit.
fn confirm(job: &Job) -> Result<Plan> {
    role::lock()?;
    let plan = Plan::read()?;
    let is_due = match &job.entry {
        // These two have changed the facts from which they were chosen.
        None => plan.role.following.is_some() || plan.role.author() == Some(plan.role.own),
        Some(entry) if entry.head.kind == Kind::Dump => {
            plan.progress.is_none() && plan.role.followed() == Some(entry.site) && !plan.is_revoked(entry.site)?
        }
        Some(_) => matches!(plan.duty()?, Duty::Run(due) if due.id() == job.id()),
    };
    let owner = plan.role.following.as_ref().map(|following| catalog::confined_role(&following.owner)).transpose()?;
    if is_due && owner.is_none_or(|owner| owner == Ok(job.owner)) {
        Ok(plan)
    } else {
        Err(Error::new(state::SERIALIZATION, "the step is no longer due").into())
    }
}

fn is_passing(sqlstate: &str) -> bool {
    [state::LOCK_NOT_AVAILABLE, state::DEADLOCK, state::CANCELED].iter().any(|one| sqlstate.as_bytes() == *one)
}
