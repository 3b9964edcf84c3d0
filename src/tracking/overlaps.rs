//! Overlapping transactions in a tracked table, and the health check `conflicts`, which reads their count from the
//! notes of the [review](crate::review).

use crate::catalog::{self, Cell, ConflictCounts};
use crate::error::Result;
use crate::monitoring::ensure_readable;
use crate::pg::spi;
use crate::tracking::column::Column;
use crate::tracking::content::json_of;
use crate::tracking::histories::History;
use crate::tracking::options::{home, rules};
use crate::tracking::schema::drift::list;
use crate::tracking::table::Tracked;
use crate::tracking::told::key_texts;
use gundb_core::health::{Check, Code, Finding, Problem};
use gundb_core::quantity;
use gundb_core::tracked::numbering::is_counter_of;
use gundb_core::tracked::options::Quiet;
use gundb_core::tracked::{Change, RowConflict, Weight, number};
use std::collections::HashSet;

/// Returns the column that has a property of an event, which may be another site's counter.
pub fn column_of<'a>(tracked: &'a Tracked, property: &str) -> Option<&'a Column> {
    let counter = || tracked.columns.iter().find(|it| it.is_series && is_counter_of(&it.declared, property));
    tracked.column(property).or_else(counter)
}

/// Returns the open overlaps of a row.
pub fn of<'h>(tracked: &Tracked, history: &'h History) -> Vec<RowConflict<'h>> {
    let is_excluded = |property: &str| tracked.excluded.iter().any(|column| column.declared == property);
    let weight = |property: &str| match column_of(tracked, property) {
        Some(column) if column.is_sum || column.is_crdt => Weight::Merging,
        Some(column) if column.is_series => Weight::Counter,
        _ => Weight::Plain,
    };
    let is_quiet = |property: &str| {
        tracked.options().quiet_columns().iter().any(|quiet| is_counter_of(quiet, property)) || is_excluded(property)
    };
    let mut all = history.overlaps(|property| if is_quiet(property) { Weight::Quiet } else { weight(property) });
    all.retain(|one| tracked.options().quiet != Some(Quiet::Table(true)) || is_given_twice(tracked, one));
    for column in tracked.columns.iter().filter(|column| column.is_series) {
        for one in history.lowerings(&column.declared, |change| tracked.is_counter_of_stranger(change)) {
            let is_listed = all.iter().any(|it| (it.column, it.other.mark) == (one.column, one.other.mark));
            all.extend((!is_listed).then_some(one));
        }
    }
    all
}

/// Returns true if an overlap is that of two rows with one interleaved key.
pub fn is_given_twice(tracked: &Tracked, overlap: &RowConflict) -> bool {
    let is_drawn =
        matches!(tracked.key[..], [only] if tracked.columns[only].has_default && tracked.columns[only].scale.is_some());
    tracked.options().is_interleaved() && is_drawn && overlap.is_of_inserts()
}

/// Sets this site's counters in a row to the greatest values that they have lost, as after a restore. A value that the
/// counter has reached again since is not set, so that it can begin anew.
pub fn raise_counters(tracked: &Tracked, key: &str, history: &History) -> Result<()> {
    for column in tracked.columns.iter().filter(|column| column.is_series) {
        let value_in = |change: &Change| {
            let (_, json) = change.write()?.values.iter().find(|(property, _)| *property == column.property)?;
            number(json)?.to_i64()
        };
        let lost = of(tracked, history).into_iter().filter(|one| one.column == Some(&column.property));
        let Some((Some(lost), at)) = lost.map(|one| (value_in(one.other), one.other.mark)).max() else { continue };
        if history.changes().iter().any(|change| change.mark > at && value_in(change) >= Some(lost)) {
            continue;
        }
        let (access, texts) = (catalog::row_access(tracked.table)?, key_texts(tracked, key)?);
        let raise = |spi: &spi::Spi| {
            let Some(row) = access.lock(spi, &texts)? else { return Ok(()) };
            // SAFETY: a value of the column.
            let present = unsafe { json_of(column, row.get(&column.place).copied().flatten())? };
            let cell = Cell { place: column.place, text: Some(lost.to_string()) };
            if present.parse().is_ok_and(|it: i64| it < lost) {
                access.update(spi, &texts, &[cell], &[])
            } else {
                Ok(())
            }
        };
        let _away = home::away();
        spi::as_table_owner(tracked.table, || spi::connect(raise))?;
    }
    Ok(())
}

/// Runs the check.
pub fn check() -> Result<Finding> {
    const WELL: &str = "No transactions have overlapped, and no declared rule is broken.";
    let mut tables: HashSet<_> = catalog::tracked_tables()?.into_iter().map(|(table, _)| table).collect();
    if tables.is_empty() || !catalog::takes_options()? {
        return Ok(Finding::of(Check::Conflicts, [], WELL));
    }
    ensure_readable(&["contested", "contested_search", "table_rule"])?;
    let (mut found, mut lost, mut uncounted) = (rules::problems()?, 0, 0);
    for counts in catalog::conflict_counts()?.iter().filter(|counts| tables.contains(&counts.table)) {
        (lost, uncounted) = (lost + counts.lost.unsigned_abs(), uncounted + counts.uncounted.unsigned_abs());
        found.extend(problem(counts)?);
    }
    catalog::searched_relations()?.iter().for_each(|table| _ = tables.remove(table));
    if !tables.is_empty() && (catalog::has_peered()? || catalog::tracking_sites()?.len() > 1) {
        let message = format!("The worker has yet to search {} for overlaps.", quantity(tables.len() as u64, "table"));
        let problem = Problem::unknown(Code::OverlapsUncounted, message);
        found.push(problem.command("To do it at once:", "SELECT gundb.review_conflicts();"));
    }
    let merged = format!("Ordinary merging has left {}, which gundb.conflict lists.", quantity(lost, "conflict"));
    found.extend((lost > 0).then(|| Problem::note(merged)));
    let waiting = format!("The worker is about to look at {} with new conflicts.", quantity(uncounted, "row"));
    found.extend((uncounted > 0).then(|| Problem::note(waiting)));
    let mut finding = Finding::abridged(Check::Conflicts, found, WELL, "problem");
    finding.figures.extend([("lost_writes".to_owned(), lost), ("uncounted_rows".to_owned(), uncounted)]);
    Ok(finding)
}

fn problem(counts: &ConflictCounts) -> Result<Option<Problem>> {
    let (label, rows) = (catalog::quoted_table(counts.table)?, counts.overlapping.unsigned_abs());
    let part = |name: &String| if name.is_empty() { "whole rows".to_owned() } else { format!("\"{name}\"") };
    let parts = list(&Vec::from_iter(counts.columns.iter().map(part)));
    let overlap = format!("Transactions have overlapped in {} of {label} ({parts})", quantity(rows, "row"));
    let problem = match counts.given_twice.unsigned_abs() {
        _ if rows == 0 => return Ok(None),
        0 => Problem::warning(Code::Overlaps, format!("{overlap}, so an act may count twice, or only in part.")),
        keys => Problem::critical(
            Code::KeyGivenTwice,
            format!("{overlap}, and {} went to two rows.", quantity(keys, "key")),
        ),
    };
    let literal = catalog::quote_literal(&label);
    let look = format!("SELECT * FROM gundb.table_conflicts({literal}) WHERE kind = 'overlap';");
    let problem = problem.about(label).figure("rows", rows).command("List them by", look).advise(
        "gundb.transaction_of(other) shows what else a transaction did. Correct that in the application, at one site.",
    );
    Ok(Some(problem.command("Then run", format!("SELECT gundb.close_conflicts({literal});"))))
}
