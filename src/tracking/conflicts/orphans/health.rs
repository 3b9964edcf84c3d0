//! The problems of a table's orphans.

use crate::catalog::{self, OrphanCount, SMALL_PAGES_MAX};
use crate::error::Result;
use crate::tracking::conflicts::orphans::links;
use crate::tracking::scopes::strays;
use crate::tracking::table::Tracked;
use gundb_core::health::{Code, Problem};
use gundb_core::milliseconds::DAY_MS;
use gundb_core::quantity;

/// Returns the problems of a table. The caller is its owner.
pub fn problems(tracked: &Tracked, label: &str) -> Result<Vec<Problem>> {
    let (mut orphans, mut strays, mut is_unsearched) = (0, 0, false);
    for link in links::of(tracked)? {
        let count = if catalog::pages_of(link.child)?.total <= SMALL_PAGES_MAX {
            links::orphans(tracked, &link, "true", 0)?.0
        } else {
            let OrphanCount { orphans, age_ms } =
                catalog::orphan_count(&link)?.unwrap_or(OrphanCount { orphans: 0, age_ms: None });
            is_unsearched |= catalog::Feature::Losses.is_installed() && age_ms.is_none_or(|age_ms| age_ms > 2 * DAY_MS);
            orphans
        };
        *(if link.foreign_key.is_some() { &mut orphans } else { &mut strays }) += count;
    }
    let list = format!("SELECT * FROM gundb.orphans({});", catalog::quote_literal(label));
    let mut found = Vec::new();
    if orphans > 0 {
        let rows = quantity(orphans, "row");
        let place = if tracked.is_divided() { " at the sites of their scopes" } else { "" };
        let message = format!("A foreign key of {label} is broken in {rows}{place}, so a dump cannot restore it.");
        let lead =
            "Unless the parent is in gundb.pending, revert its delete, or change or forget the rows that this lists:";
        let mut problem = Problem::warning(Code::Orphans, message).figure("rows", orphans).command(lead, &list);
        problem = problem.advise("If you revert a delete, gundb.transaction_of shows what else was deleted with it.");
        if tracked.is_divided() {
            problem =
                problem.advise("If the parent has moved to another scope, UPDATE the row at the hub, and it follows.");
        }
        found.push(problem);
    }
    if strays > 0 {
        let message =
            format!("Table {label} has {} whose parent is in another scope or missing.", quantity(strays, "row"));
        found.push(Problem::warning(Code::Orphans, message).figure("rows", strays).command(strays::ADVICE, &list));
    }
    if is_unsearched {
        let problem =
            Problem::unknown(Code::OrphansUnsearched, format!("The worker has yet to search {label} for orphans."));
        found.push(problem.command("If that lasts, see the server's log. This lists them:", list));
    }
    Ok(found)
}
