//! Sums under a CHECK, which binds those who write here but cannot bind the total of all sites.

use crate::error::{Result, state};
use crate::pg::boundary;
use crate::tracking::past::histories::Histories;
use crate::tracking::table::Tracked;
use std::collections::BTreeSet;

/// Issues a notice for each CHECK on a sum that a table did not have before.
pub fn tell_of_checks(before: Option<&Tracked>, now: &Tracked) -> Result<()> {
    let had = before.map(checks).unwrap_or_default();
    for (place, check) in checks(now).difference(&had) {
        let Some((column, _)) = now.properties.get(place) else { continue };
        boundary::notice_with_hint(
            format!("constraint \"{check}\" binds each site, but cannot bind the sum of \"{column}\" over all sites"),
            "If the total breaks it, each site keeps its last value that fitted, and gundb.pending lists the row until \
             further amounts make it fit.",
        )?;
    }
    Ok(())
}

/// Returns the position of each summed column with the name of each of its constraints.
fn checks(tracked: &Tracked) -> BTreeSet<(usize, &str)> {
    let is_sum = |place: &&usize| tracked.columns.iter().any(|column| column.place == **place && column.is_sum);
    let pairs = tracked.constraints.iter().flat_map(|one| one.places.iter().filter(is_sum).map(|at| (*at, &*one.name)));
    pairs.collect()
}

/// Returns the totals of a row's sums as the end of a reason, if the error with which the table has refused the row may
/// come from them. PostgreSQL's message names only the constraint.
pub fn totals(histories: &Histories, key: &str, sqlstate: &str) -> Result<String> {
    let mut sums = histories.tracked.columns.iter().filter(|column| column.is_sum).peekable();
    if sqlstate.as_bytes() != state::CHECK || sums.peek().is_none() {
        return Ok(String::new());
    }
    let history = histories.of(key)?;
    let row = history.row().unwrap_or_default();
    let totals = sums.filter_map(|column| Some((&column.name, row.cells.get(column.property.as_str())?.value())));
    Ok(totals.map(|(name, total)| format!("; the sum of \"{name}\" is {total}")).collect())
}
