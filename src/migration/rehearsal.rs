//! Runs a script at the author, and then tries what a follower will do: run it on rows that it has changed already.
//!
//! Must hold: a script is judged by what it writes. Its text counts only for what a rehearsal cannot vary: the time,
//! and the rows of followers. The rehearsal is rolled back, and leaves only gaps in sequences.

use crate::catalog;
use crate::error::{Error, Result, state};
use crate::log::run;
use crate::migration::role::Role;
use crate::migration::{account, removal, script, status};
use crate::pg::guc::GucGuard;
use crate::pg::parser::Statement;
use crate::pg::subtransaction::{self, Subtransaction};
use crate::pg::{boundary, parser, partition};
use crate::state::step::{ChangedRow, Draft, Part, Runner, ShapedTable};
use crate::state::transaction;
use crate::tracking::capture::trigger::write_all;
use crate::tracking::declare::schema::rules::Rules;
use crate::tracking::table;
use pgrx::pg_sys::Oid;
use std::collections::{BTreeSet, HashSet};

const USE_ONCE: &str = "SELECT gundb.once('name', $sql$ ... $sql$);";

/// The tables that a script has written.
#[derive(Default)]
struct Writes {
    /// Tables of statements that have called `once`.
    once: HashSet<Oid>,
    /// Tables of other statements.
    everywhere: HashSet<Oid>,
    /// Tables among those that may have got new rows.
    inserted: HashSet<Oid>,
    /// Tables among those that were written once a table with scopes had been read; None before that.
    from_scopes: Option<HashSet<Oid>>,
    /// Tables that any statement has read.
    read: HashSet<Oid>,
    /// True if CREATE TABLE AS has run.
    has_filled: bool,
}

/// Runs a script, tracks its new tables, and notes in the part what followers need to know. `lines` has the line of
/// each statement.
pub fn run(part: &mut Part, lines: &[usize]) -> Result<()> {
    let old = HashSet::<Oid>::from_iter(catalog::shaped_tables()?.iter().map(|table| table.oid));
    let were_tracked = catalog::tracked_tables()?;
    let (mut writes, mut writing, mut lines) = (Writes::default(), Vec::new(), lines.iter());
    let begun = run::next_stamp()?;
    transaction::watch_changes();
    script::run(part, Runner::Author, |statement| {
        let line = lines.next().copied().unwrap_or_default();
        script::execute(statement).map_err(|failure| script::at_line(failure, line))?;
        let parsed = parser::split(statement)?.pop().map(|(_, parsed)| parsed);
        let tag = parsed.map_or("", Statement::tag);
        warn_of_sources(statement)?;
        if writes.take()? && !parsed.is_some_and(Statement::is_ddl) || ["TRUNCATE TABLE", "SET", "RESET"].contains(&tag)
        {
            writing.push(statement.to_owned());
        }
        removal::after_statement(tag)
    })?;
    let mut new = catalog::shaped_tables()?;
    new.retain(|table| !old.contains(&table.oid));
    account::share_named(&part.statements)?;
    if !new.is_empty() {
        track_new_tables(&old)?;
    }
    new.iter().try_for_each(|table| writes.refuse_filled(table))?;
    let mut tracked = catalog::tracked_tables()?;
    let still_tracked = HashSet::<Oid>::from_iter(tracked.iter().map(|(table, _)| *table));
    for (table, _) in were_tracked.iter().filter(|(table, _)| !still_tracked.contains(table)) {
        warn_of_untracked(*table)?;
    }
    let unwritten =
        tracked.extract_if(.., |(table, _)| !writes.everywhere.contains(table) && !writes.once.contains(table));
    part.read = unwritten.filter(|(table, _)| writes.read.contains(table)).map(|(_, stream)| stream).collect();
    part.written = Some(tracked.iter().map(|(_, stream)| stream.clone()).collect());
    let from_scopes =
        tracked.iter().filter(|(table, _)| writes.from_scopes.as_ref().is_some_and(|all| all.contains(table)));
    part.from_scopes = from_scopes.map(|(_, stream)| stream.clone()).collect();
    if tracked.is_empty() {
        transaction::take_changes();
        return Ok(());
    }
    write_all()?;
    (part.begun, part.ended) = (Some(begun), Some(run::next_stamp()?));
    let has_followers = status::has_followers(run::site()?)?;
    let first = transaction::take_changes();
    part.changed = BTreeSet::from_iter(first.iter().map(|row| &row.stream)).into_iter().cloned().collect();
    writes.inserted.extend(
        first
            .iter()
            .filter(|row| row.is_insert)
            .map(|row| Oid::from(row.table))
            .filter(|it| writes.everywhere.contains(it)),
    );
    let Repetition { fault, has_failed } = repeat(&Part { statements: writing, ..part.clone() }, first)?;
    // A table that CREATE TABLE AS has filled is not filled anew.
    part.is_unproven = has_failed || writes.has_filled;
    if let Some(fault) = fault {
        let message = format!("the script {fault} when it is repeated");
        let error = Error::new(if has_followers { state::FEATURE_NOT_SUPPORTED } else { state::WARNING }, message)
            .detail("Its changes reach each follower as events, and the follower then runs it on those rows.")
            .hint(format!("Let it change only rows that still need it, as by WHERE or ON CONFLICT, or wrap the statement in {USE_ONCE}"));
        return if has_followers { Err(error.into()) } else { boundary::warn_client(error) };
    }
    for (table, _) in tracked.iter().filter(|(table, _)| has_followers && writes.inserted.contains(table)) {
        let label = catalog::quoted_table(*table)?;
        boundary::warning_with_hint(
            format!("two followers that hold each other's rows may both insert the same row into table {label}"),
            "That happens if they run the script while apart. A unique constraint makes health tell of such rows.",
        )?;
    }
    Ok(())
}

/// Warns of a statement that has just filled NULLs from another tracked table.
fn warn_of_sources(statement: &str) -> Result<()> {
    let read = transaction::with(|t| Some(t.step.as_ref()?.statement.read.clone())).unwrap_or_default();
    if script::fills_nulls(statement)
        && catalog::is_any_tracked(&Vec::from_iter(read))?
        && status::has_followers(run::site()?)?
    {
        boundary::warning_with_hint(
            "followers will not compute these values again from the rows that they have yet to send",
            "Instead of IS NULL, compare the column with the wanted value, by IS DISTINCT FROM.",
        )?;
    }
    Ok(())
}

/// Warns of a table that a script has untracked. After each step, a follower tracks all of a shared schema.
fn warn_of_untracked(table: Oid) -> Result<()> {
    let Some(found) = catalog::schema_table(table)? else { return Ok(()) };
    let rules = Rules::read(&found.schema)?;
    if rules.is_whole() && !rules.skips(&found.name) && status::has_followers(run::site()?)? {
        boundary::warning_with_hint(
            format!("followers will track table {} again after this step", catalog::quoted_table(table)?),
            "To stop sharing it, track it again. Then send a script that also adds it to skip of gundb.track_schema().",
        )?;
    }
    Ok(())
}

/// Tracks the schemas that are shared whole, except for the `old` tables. One that is not tracked may be private.
fn track_new_tables(old: &HashSet<Oid>) -> Result<()> {
    let tracked = HashSet::<Oid>::from_iter(catalog::tracked_tables()?.into_iter().map(|(table, _)| table));
    let local = old.difference(&tracked).copied().collect();
    transaction::with(|t| t.step.get_or_insert_default().left_untracked = local);
    for (schema, _) in Role::read()?.shared_schemas()? {
        for refusal in catalog::track_whole_schema(schema)? {
            boundary::warning_with_hint(refusal, "gundb.track_schema() gives the fix.")?;
        }
    }
    transaction::with(|t| t.step.get_or_insert_default().left_untracked.clear());
    Ok(())
}

impl Writes {
    /// Adds what the last statement has written. Returns true if that is any of the application's tables.
    fn take(&mut self) -> Result<bool> {
        let take = |draft: &mut Draft| (core::mem::take(&mut draft.written), core::mem::take(&mut draft.statement));
        let (written, statement) = transaction::with(|t| take(t.step.get_or_insert_default()));
        let roots = |tables: &[Oid]| -> Result<Vec<Oid>> {
            let mut roots = Vec::new();
            for table in tables {
                // A statement may have dropped what it has written.
                let facts = catalog::relation_facts(*table)?
                    .filter(|it| !["gundb", catalog::SCHEMA].contains(&it.schema.as_str()));
                roots.extend(facts.map(|_| partition::root(*table)).transpose()?);
            }
            Ok(roots)
        };
        let written = roots(&written)?;
        let has_written = !written.is_empty();
        self.has_filled |= statement.has_filled;
        let read = roots(&Vec::from_iter(statement.read))?;
        self.read.extend(&read);
        for table in if self.from_scopes.is_none() { read } else { Vec::new() } {
            if catalog::is_tracked(table)? && table::find(table)?.is_some_and(|tracked| tracked.is_divided()) {
                self.from_scopes.get_or_insert_default();
            }
        }
        self.from_scopes.iter_mut().for_each(|all| all.extend(&written));
        if statement.has_called_once {
            self.once.extend(written);
        } else {
            self.everywhere.extend(written);
            self.inserted.extend(roots(&statement.inserted)?);
        }
        Ok(has_written)
    }

    fn refuse_filled(&self, table: &ShapedTable) -> Result<()> {
        let is_filled = self.everywhere.contains(&table.oid)
            || self.has_filled && !self.once.contains(&table.oid) && !catalog::is_empty(table.oid)?;
        if !is_filled || !catalog::is_tracked(table.oid)? {
            return Ok(());
        }
        Err(Error::new(state::FEATURE_NOT_SUPPORTED, format!("cannot fill new table {} at each site", table.name))
            .detail("The rows of this site travel as events, so each follower would add them once more.")
            .hint(format!("Create it empty, and wrap the INSERT in {USE_ONCE}"))
            .into())
    }
}

#[derive(Default)]
struct Repetition {
    /// Words for what followers would do wrong.
    fault: Option<String>,
    /// True if a statement has failed for another reason. The script may have dropped a column that it reads.
    has_failed: bool,
}

/// Repeats statements in a savepoint. `first` has the rows that they have changed at first.
fn repeat(part: &Part, first: Vec<ChangedRow>) -> Result<Repetition> {
    let (first, mut result) =
        (BTreeSet::from_iter(first.into_iter().map(|row| (row.table, row.key))), Repetition::default());
    let mut round = || {
        let _quiet = GucGuard::new(c"client_min_messages", c"error");
        transaction::watch_changes();
        script::run(part, Runner::Author, |statement| {
            let mut rows = 0;
            result.attempt(|| script::count_rows(statement).map(|count| rows = count))?;
            if rows > 0 && script::sets_by_clock(statement) {
                result.fault = Some("sets values by the present time again".to_owned());
            }
            Ok(())
        })?;
        result.attempt(write_all).map(|()| transaction::take_changes())
    };
    let savepoint = Subtransaction::begin()?;
    let mut again = round()?;
    // Other sessions may have written since the script ran, but not the rows that it has locked.
    if !again.is_empty() && !again.iter().any(|row| first.contains(&(row.table, row.key.clone()))) {
        again = round()?;
    }
    savepoint.undo()?;
    Writes::default().take()?;
    if let Some(row) = again.first() {
        result.fault = Some(format!("changes table {} again", catalog::quoted_table(row.table.into())?));
    }
    Ok(result)
}

impl Repetition {
    fn attempt(&mut self, f: impl FnOnce() -> Result<()>) -> Result<()> {
        let Err(failure) = subtransaction::attempt(f)? else { return Ok(()) };
        match failure.sqlstate().as_str() {
            sqlstate if sqlstate.as_bytes() == state::CANCELED => return Err(failure),
            "23505" => self.fault = Some("inserts a duplicate key".to_owned()),
            _ => self.has_failed = true,
        }
        failure.free();
        Ok(())
    }
}
