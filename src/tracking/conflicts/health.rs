//! The health check `conflicts`, which reads the counts in the notes of the [review](crate::review).

use crate::catalog::{self, ConflictCounts};
use crate::error::Result;
use crate::monitoring::ensure_readable;
use crate::pg::partition;
use crate::tracking::conflicts::{loss_problems, rules};
use crate::tracking::declare::schema::drift::list;
use crate::tracking::table::outdated_sites;
use gundb_core::health::{Check, Code, Finding, Problem};
use gundb_core::quantity;
use gundb_core::tracked::Loss;
use pgrx::pg_sys::Oid;
use std::collections::HashSet;

/// Runs the check.
pub fn check() -> Result<Finding> {
    const WELL: &str = "No transactions have overlapped, and no declared rule is broken.";
    let tables: HashSet<_> = catalog::tracked_tables()?.into_iter().map(|(table, _)| table).collect();
    if tables.is_empty() || !catalog::Feature::TableOptions.is_installed() {
        return Ok(Finding::of(Check::Conflicts, [], WELL));
    }
    ensure_readable(&["contested", "contested_search", "table_rule"])?;
    let (mut found, mut lost, mut uncounted) = (rules::problems()?, 0, 0);
    for counts in catalog::conflict_counts()?.iter().filter(|counts| tables.contains(&counts.table)) {
        (lost, uncounted) = (lost + counts.lost.unsigned_abs(), uncounted + counts.uncounted.unsigned_abs());
        found.extend(problem(counts)?);
    }
    found.extend(loss_problems::all(|loss| !matches!(loss, Loss::ToDroppedColumn(_)))?);
    found.extend(outdated_movers(&tables)?);
    let tables = unsearched()?;
    if !tables.is_empty() {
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

/// Returns the tracked tables whose earlier events have not been searched for conflicts, unless this site is alone.
pub fn unsearched() -> Result<HashSet<Oid>> {
    let mut tables: HashSet<_> = catalog::tracked_tables()?.into_iter().map(|(table, _)| table).collect();
    if !tables.is_empty() {
        catalog::searched_relations()?.iter().for_each(|table| _ = tables.remove(table));
    }
    let is_shared = !tables.is_empty()
        && catalog::Feature::TableOptions.is_installed()
        && (catalog::has_peered()? || catalog::tracking_sites()?.len() > 1);
    Ok(if is_shared { tables } else { HashSet::new() })
}

/// Returns the problem of sites whose moves have no paired ids, if everyday updates move rows here.
fn outdated_movers(tables: &HashSet<Oid>) -> Result<Option<Problem>> {
    let outdated = outdated_sites::sites()?;
    if outdated.is_empty() {
        return Ok(None);
    }
    let has_moves = catalog::streams()?
        .iter()
        .map(|stream| catalog::scoped_in(&stream.name))
        .any(|all| all.is_ok_and(|all| !all.is_empty()))
        || tables.iter().any(|table| partition::is_partitioned(*table));
    let message = format!(
        "A row that moves to another scope or partition can lose values in silence at sites before 0.6.0: {}.",
        list(&outdated)
    );
    let problem = Problem::warning(Code::SiteOutdated, message).about_all(&outdated);
    Ok(has_moves.then(|| problem.advise("Update gundb there. Retire a site that is gone.")))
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
        "gundb.transaction_of(other) and (winner) show what else the transactions did. Correct that in the application, \
         at one site.",
    );
    Ok(Some(problem.command("Then run", format!("SELECT gundb.close_conflicts({literal});"))))
}
