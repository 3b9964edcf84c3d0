//! The transactions of the process that runs steps. It has logged in as the owner, so no statement, and no trigger at
//! the commit, can get back to other rights.

use crate::catalog::{self, Following, SchemaNote, SchemaProgress, SchemaStage, StepFailure};
use crate::error::{Error, Failure, Result, state};
use crate::migration::entries::Body;
use crate::migration::plan::{Duty, Job, Plan, starting_at};
use crate::migration::role::{self, Role};
use crate::migration::script::{self, excerpt, execute};
use crate::pg::parser::{self, Statement, Target};
use crate::pg::{activity, guc, subtransaction};
use crate::state::step::Runner;
use crate::state::transaction;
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
    /// True if the step has created a table that lacks the rows of the author.
    has_new_table: bool,
    skipped: Vec<String>,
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
        self.store(SchemaProgress { position: entry.position(), ..progress })
    }

    /// Tracks the tables that entries have created. After a dump, also sets options and fills materialized views.
    pub fn track(&mut self, job: &Job) -> Result<()> {
        track_schemas().inspect_err(|failure| self.note(failure))?;
        if let Some(loaded) = SchemaProgress::read()?.filter(|progress| progress.stage == SchemaStage::Loaded) {
            let views = catalog::empty_materialized_views()?.into_iter();
            for statement in
                loaded.afterwards.into_iter().chain(views.map(|view| format!("REFRESH MATERIALIZED VIEW {view}")))
            {
                self.run_or_skip(&statement, |sqlstate| !is_passing(sqlstate))?;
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
        self.message = self.message.take().or_else(|| quotable(failure));
    }

    /// Returns the statements that are left for later.
    fn run_body(&mut self, entry: &Entry, is_dump: bool) -> Result<Vec<String>> {
        let Body { parts, lists, afterwards, emptied, detached } = Body::of(entry)?;
        let emptied = hidden::named_among(emptied, false)?;
        let total: usize = parts.iter().map(|part| part.statements.len()).sum();
        for part in &parts {
            script::run(part, Runner::Follower, |text| {
                self.begun += 1;
                let shown = self.statement.insert(excerpt(text));
                let shown = format!("gundb: statement {} of {total}: {shown}", self.begun);
                activity::report_active(&CString::new(shown).unwrap_or_default());
                // Sessions queue behind a statement that waits, so the script cannot lift this.
                guc::set_for_transaction(c"lock_timeout", c"2s");
                parser::split(text)?
                    .into_iter()
                    .try_for_each(|(text, parsed)| self.run_statement(text, parsed, is_dump))
            })?;
        }
        self.statement = None;
        // The author has not meant to hide rows that it had yet to hear of.
        hidden::named_among(emptied, true)?.iter().try_for_each(reveal::without_partition)?;
        for table in if is_dump { catalog::shaped_tables()? } else { Vec::new() } {
            detached.get(&table.name).map_or(Ok(()), |(stream, key)| catalog::note_detached(table.oid, stream, key))?;
        }
        catalog::replace_migration_lists(&lists).map(|()| afterwards)
    }

    fn run_statement(&mut self, text: &str, statement: Statement, is_dump: bool) -> Result<()> {
        self.has_new_table |= !is_dump && statement.tag() == "CREATE TABLE";
        if !statement.is_ddl() && core::mem::take(&mut self.has_new_table) {
            track_schemas()?;
        }
        for role in statement.remove_missing_grantees() {
            self.skip(text, &format!("role \"{role}\" does not exist"));
        }
        match statement.tag() {
            _ if statement.only_changes_owner() => {
                self.skip(text, "all objects have one owner here");
                Ok(())
            }
            tag @ ("CREATE EXTENSION" | "DROP EXTENSION") => self.change_extension(text, statement, tag),
            // A setting of a later version.
            "SET" => attempt(text, |sqlstate| sqlstate.as_bytes() == state::UNDEFINED_OBJECT).map(drop),
            "CREATE SCHEMA" if is_dump => attempt(text, |sqlstate| sqlstate == "42P06").map(drop),
            "COMMENT" => attempt(text, |sqlstate| sqlstate.starts_with("42")).map(drop),
            "ALTER DEFAULT PRIVILEGES" => self.run_or_skip(text, |sqlstate| sqlstate.starts_with("42")),
            "GRANT" | "REVOKE" if is_dump => self.run_or_skip(text, |sqlstate| sqlstate.starts_with("42")),
            // The rows that a foreign key needs may be those of a table that this step has created.
            "ALTER TABLE" if !is_dump => match attempt(text, |sqlstate| sqlstate == "23503")? {
                Some(_) => track_schemas().and_then(|()| execute(text)),
                None => Ok(()),
            },
            _ => execute(text),
        }
    }

    /// Creates or drops an extension, unless a superuser has done so.
    fn change_extension(&mut self, text: &str, statement: Statement, tag: &str) -> Result<()> {
        let [Target::Extension(name)] = &statement.targets()?[..] else { return execute(text) };
        if catalog::has_extension(name)? == tag.starts_with("CREATE") {
            return Ok(());
        }
        execute(text).inspect_err(|failure| {
            let advice = format!("A superuser of that site must run: SET gundb.share_ddl = off; {}", excerpt(text));
            self.message = quotable(failure).map(|message| format!("{message}. {advice}"));
        })
    }

    fn run_or_skip(&mut self, text: &str, is_harmless: impl Fn(&str) -> bool) -> Result<()> {
        attempt(text, is_harmless).map(|why| why.iter().for_each(|why| self.skip(text, why)))
    }

    /// Lists the first statement for each reason. A missing role would otherwise fill the list.
    fn skip(&mut self, text: &str, why: &str) {
        let why = format!("({why})");
        if !self.skipped.iter().any(|line| line.ends_with(&why)) {
            self.skipped.push(format!("{} {why}", excerpt(text)));
        }
    }

    fn store(&mut self, mut progress: SchemaProgress) -> Result<()> {
        progress.skipped.append(&mut self.skipped);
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

/// The report of this site names the tables that are refused.
fn track_schemas() -> Result<()> {
    Role::read()?
        .shared_schemas()?
        .into_iter()
        .try_for_each(|(schema, _)| catalog::track_whole_schema(schema).map(drop))
}

/// Runs a statement. Returns the reason if it has failed with one of the expected errors.
fn attempt(text: &str, is_expected: impl Fn(&str) -> bool) -> Result<Option<String>> {
    match subtransaction::attempt(|| execute(text))? {
        Ok(()) => Ok(None),
        Err(failure) if is_expected(&failure.sqlstate()) => {
            let why = quotable(&failure).unwrap_or_else(|| format!("error {}", failure.sqlstate()));
            failure.free();
            Ok(Some(why))
        }
        Err(failure) => Err(failure),
    }
}

fn is_passing(sqlstate: &str) -> bool {
    [state::LOCK_NOT_AVAILABLE, state::DEADLOCK, state::CANCELED].iter().any(|one| sqlstate.as_bytes() == *one)
}

/// Returns the message of an error, if it names only objects. A value in a report could not be forgotten.
fn quotable(failure: &Failure) -> Option<String> {
    const CLASSES: [&str; 14] =
        ["0A", "23", "25", "2B", "2D", "3F", "40", "42", "53", "55", "57", "58", "GD001", "XX001"];
    let is_raised = matches!(failure, Failure::Postgres(error) if error.is_of_language());
    (!is_raised && CLASSES.iter().any(|class| failure.sqlstate().starts_with(class))).then(|| failure.message())
}
