//! The [links](Link) that are checked for a tracked table, and the search for their orphans.

use crate::catalog::{self, Link};
use crate::error::Result;
use crate::tracking::scopes::strays;
use crate::tracking::table::Tracked;

/// Returns the links of a table to its parents, and those of untracked tables to it. The caller is its owner.
pub fn of(tracked: &Tracked) -> Result<Vec<Link>> {
    Ok(catalog::links_of(tracked.table)?.into_iter().chain(strays::link(tracked)?).collect())
}

/// Counts the orphans among the rows `c` that meet a condition, and returns the keys of some.
pub fn orphans(tracked: &Tracked, link: &Link, condition: &str, keys_max: usize) -> Result<(u64, Vec<String>)> {
    let query = match link.foreign_key {
        Some(foreign_key) => catalog::orphan_query(foreign_key, condition)?,
        None => strays::query(tracked, condition)?,
    };
    query.map_or(Ok((0, Vec::new())), |query| catalog::count_orphans(&query, keys_max))
}
