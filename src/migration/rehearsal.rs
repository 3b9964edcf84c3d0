//! Runs a script at the author, and then tries what a follower will do: run it on rows that it has changed already.
//!
//! Must hold: a script is judged by what it writes, never by its text. The rehearsal leaves nothing behind.

use crate::catalog;
use crate::error::{Error, Result, state};
use crate::log::run;
use crate::migration::role::Role;
use crate::migration::{removal, script, status};
use crate::pg::guc::GucGuard;
use crate::pg::subtransaction::{self, Subtransaction};
use crate::pg::{boundary, parser, partition};
use crate::state::step::{Draft, Part, Runner, ShapedTable};
use crate::state::transaction;
use crate::tracking::capture::write_all;
use pgrx::pg_sys::Oid;
use std::collections::{BTreeSet, HashSet};

const USE_ONCE: &str = "SELECT gundb.once('name', $sql$ ... $sql$);";

/// The tables that a script has written.
#[derive(Default)]
struct Writes {
    /// Those of statements that have called `once`.
    once: HashSet<Oid>,
    /// Those of other statements.
    everywhere: HashSet<Oid>,
    /// Those among them that may have got new rows.
    inserted: HashSet<Oid>,
    /// True if CREATE TABLE AS has run.
    has_filled: bool,
}

/// Runs a script, tracks its new tables, and notes in the part what followers need to know. `lines` has the line of
/// each statement.
pub fn run(part: &mut Part, lines: &[usize]) -> Result<()> {
    let old = HashSet::<Oid>::from_iter(catalog::shaped_tables()?.iter().map(|table| table.oid));
    let (mut writes, mut writing, mut lines) = (Writes::default(), Vec::new(), lines.iter());
    transaction::watch_changes();
    script::run(part, Runner::Author, |statement| {
        let line = lines.next().copied().unwrap_or_default();
        script::execute(statement).map_err(|failure| script::at_line(failure, line))?;
        let tag = parser::split(statement)?.first().map_or("", |(_, parsed)| parsed.tag());
        if writes.take()? || ["TRUNCATE TABLE", "SET", "RESET"].contains(&tag) {
            writing.push(statement.to_owned());
        }
        removal::after_statement(tag)
    })?;
    let mut new = catalog::shaped_tables()?;
    new.retain(|table| !old.contains(&table.oid));
    for (schema, _) in Role::read()?.shared_schemas()?.into_iter().filter(|_| !new.is_empty()) {
        for refusal in catalog::track_whole_schema(schema)? {
            boundary::warning_with_hint(refusal, "gundb.track_schema() gives the fix.")?;
        }
    }
    new.iter().try_for_each(|table| writes.refuse_filled(table))?;
    let mut tracked = catalog::tracked_tables()?;
    tracked.retain(|(table, _)| writes.everywhere.contains(table) || writes.once.contains(table));
    part.written = Some(tracked.iter().map(|(_, stream)| stream.clone()).collect());
    if tracked.is_empty() {
        transaction::take_changes();
        return Ok(());
    }
    write_all()?;
    part.ended = Some(run::next_stamp()?);
    let has_followers = status::has_followers(run::site()?)?;
    if let Some(table) = changed_again(&Part { statements: writing, ..part.clone() })? {
        let message = format!("the script changes table {} again when it is repeated", catalog::quoted_table(table)?);
        let error = Error::new(if has_followers { state::FEATURE_NOT_SUPPORTED } else { state::WARNING }, message)
            .detail("Its changes reach each follower as events, and the follower then runs it on those rows.")
            .hint(format!("Let it change only rows that still need it, or wrap the statement in {USE_ONCE}"));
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

impl Writes {
    /// Adds what the last statement has written. Returns true if that is any table.
    fn take(&mut self) -> Result<bool> {
        let take = |draft: &mut Draft| (core::mem::take(&mut draft.written), core::mem::take(&mut draft.statement));
        let (written, statement) = transaction::with(|t| take(t.step.get_or_insert_default()));
        let roots = |tables: &[Oid]| -> Result<Vec<Oid>> {
            let mut roots = Vec::new();
            for table in tables {
                // A statement may have dropped what it has written.
                roots.extend(catalog::relation_facts(*table)?.map(|_| partition::root(*table)).transpose()?);
            }
            Ok(roots)
        };
        self.has_filled |= statement.has_filled;
        if statement.has_called_once {
            self.once.extend(roots(&written)?);
        } else {
            self.everywhere.extend(roots(&written)?);
            self.inserted.extend(roots(&statement.inserted)?);
        }
        Ok(!written.is_empty())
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

/// Repeats statements in a savepoint. Returns a table whose rows they change again.
fn changed_again(part: &Part) -> Result<Option<Oid>> {
    let first = BTreeSet::from_iter(transaction::take_changes().into_iter().map(|row| (row.table, row.key)));
    let repeat = || {
        let _quiet = GucGuard::new(c"client_min_messages", c"error");
        transaction::watch_changes();
        script::run(part, Runner::Author, |statement| unless_failing(|| script::execute(statement)))?;
        unless_failing(write_all).map(|()| transaction::take_changes())
    };
    let savepoint = Subtransaction::begin()?;
    let mut again = repeat()?;
    // Other sessions may have written since the script ran, but not the rows that it has locked.
    if !again.is_empty() && !again.iter().any(|row| first.contains(&(row.table, row.key.clone()))) {
        again = repeat()?;
    }
    savepoint.undo()?;
    Writes::default().take()?;
    Ok(again.first().map(|row| row.table.into()))
}

/// An error proves nothing: the script may have dropped the column that a statement reads.
fn unless_failing(f: impl FnOnce() -> Result<()>) -> Result<()> {
    match subtransaction::attempt(f)? {
        Err(failure) if failure.sqlstate().as_bytes() == state::CANCELED => Err(failure),
        outcome => {
            outcome.unwrap_or_else(crate::error::Failure::free);
            Ok(())
        }
    }
}
