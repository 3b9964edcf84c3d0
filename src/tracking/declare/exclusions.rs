//! Warnings about the values of a column whose exclusion begins or ends.

use crate::catalog;
use crate::error::Result;
use crate::pg::boundary::warning_with_hint;
use crate::pg::scan::Visibility;
use crate::tracking::past::histories::{change, each_history};
use crate::tracking::table::Tracked;
use crate::tracking::table::column::Column;
use std::ops::ControlFlow;

/// Maximum events that are searched for a value of a column. The table's writers wait meanwhile.
const EVENTS_SEARCHED: usize = 10_000;

/// Warns of the changes between two sets of excluded properties. `plain` is the table without exclusions.
pub fn warn(plain: &Tracked, before: &[String], after: &[String], is_shared: bool) -> Result<()> {
    for Column { name, property, .. } in &plain.columns {
        let (message, hint) = match (before.contains(property), after.contains(property)) {
            (true, false) if is_shared => (
                "replace those of all other sites",
                "No history has their values. To keep them, copy the column at those sites before this change arrives.",
            ),
            (false, true) if has_values(plain, property)? => (
                "that were written so far stay in its history",
                "Each site that gets the history gets them, also a later one. If they are secrets, change them.",
            ),
            _ => continue,
        };
        let label = catalog::quoted_table(plain.table)?;
        warning_with_hint(format!("this site's values of column \"{name}\" of {label} {message}"), hint)?;
    }
    Ok(())
}

fn has_values(tracked: &Tracked, property: &str) -> Result<bool> {
    let mut left = EVENTS_SEARCHED;
    let mut is_found = false;
    each_history(&tracked.parts()?, Visibility::Snapshot, |histories| {
        histories.walk_keys(None, |_, event| {
            is_found |= change(event).notable_value(property, None).is_some();
            left = left.saturating_sub(1);
            Ok(if is_found || left == 0 { ControlFlow::Break(()) } else { ControlFlow::Continue(()) })
        })
    })?;
    Ok(is_found)
}
