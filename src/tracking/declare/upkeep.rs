//! The work that follows for a table from the declarations of other sites, or from an update of the extension: a blank
//! copy joins, a table switches to scopes, and stale columns are written again.
//!
//! Must hold: nothing is done while a restore may still bring rows or declarations.

use crate::catalog::{self, Basis};
use crate::error::{Error, Result, state};
use crate::log::place::{Standing, standing};
use crate::log::restore;
use crate::pg::scan::Visibility;
use crate::pg::{boundary, spi};
use crate::state::stream;
use crate::tracking::declare::track::{self, Options};
use crate::tracking::declare::{blank_copies, joining_columns};
use crate::tracking::merge;
use crate::tracking::migrations::first_values;
use crate::tracking::partitions::reveal;
use crate::tracking::past::histories::with_histories;
use crate::tracking::scopes::gain::switch;
use crate::tracking::table::{self, Part, Tracked};
use pgrx::PgLogLevel;
use pgrx::pg_sys::{self, Oid};

/// Maximum rows that one step writes again.
const KEYS_AT_ONCE: usize = 1_000;

/// The position of a rewrite between its steps.
#[derive(Default, Clone)]
pub struct Rewrite {
    /// The stale columns, each with the basis that it is brought to.
    goal: Vec<(String, Basis)>,
    /// The last key that is done.
    after: Option<(Part, String)>,
    /// The last part that is done.
    done: Option<Part>,
}

/// The work that is left after a step.
pub enum Left {
    Nothing,
    /// Work that cannot be done now.
    Waiting,
    Rewrite(Rewrite),
}

/// Takes one step. The transaction has no changes of the table that are not events yet.
pub fn step(tracked: &Tracked, rewrite: Rewrite) -> Result<Left> {
    if switch::is_due(tracked)? {
        let is_done = !is_restoring()? && switch::catch_up(tracked)?;
        return Ok(if is_done { Left::Rewrite(Rewrite::default()) } else { Left::Waiting });
    }
    let is_outdated = tracked.declarations.own_layout()?.is_some_and(|layout| layout.types.is_empty());
    let overrules = !first_values::to_overrule(tracked).is_empty();
    let is_reattached = !reveal::reattached(tracked)?.is_empty();
    let has_work = is_outdated
        || is_reattached
        || overrules
        || first_values::stale(tracked).next().is_some()
        || can_join(tracked)?;
    if !has_work || !catalog::Feature::ColumnNotes.is_installed() {
        return Ok(Left::Nothing);
    }
    let awaiting = spi::with_latest_snapshot(catalog::awaiting_cuts)?;
    let awaits_cut = awaiting.iter().any(|(stream, _)| tracked.part_in(&stream.name).is_some());
    if awaits_cut || is_restoring()? {
        return Ok(Left::Waiting);
    }
    match tracked.declarations.origin {
        None => track::track(tracked.table, &Options { only_join: true, ..Options::default() }).map(|_| Left::Nothing),
        Some(origin) if is_outdated => adopt(tracked, origin).map(|()| Left::Rewrite(rewrite)),
        Some(_) if is_reattached => reveal::after_restore(tracked).map(|()| Left::Rewrite(rewrite)),
        Some(_) if overrules => first_values::amend(tracked).map(|()| Left::Rewrite(rewrite)),
        Some(_) => rewrite_some(tracked, rewrite),
    }
}

fn is_restoring() -> Result<bool> {
    Ok(restore::is_open() || catalog::is_being_restored()? || standing()? != Standing::Settled)
}

/// Does at once all that can be done for a table.
pub fn finish(table: Oid) -> Result<()> {
    let mut rewrite = Rewrite::default();
    while let Some(tracked) = table::find(table)?
        && let Left::Rewrite(rest) = step(&tracked, rewrite)?
    {
        rewrite = rest;
    }
    Ok(())
}

fn can_join(tracked: &Tracked) -> Result<bool> {
    // While the data of a dump is loaded, the site's own layouts can be there before its identity is.
    Ok(tracked.is_blank()
        && tracked.declarations.origins().next().is_some()
        && spi::with_latest_snapshot(catalog::site_if_any)?.is_some()
        && stream::table_by_name(&tracked.stream)?.is_some()
        && blank_copies::awaited_site(tracked)?.is_some()
        && joining_columns::doubt_of(tracked)?.is_none()
        && catalog::is_empty(tracked.table)?)
}

/// Declares the types and first values of a table that an earlier version has tracked.
fn adopt(tracked: &Tracked, origin: gundb_core::SiteId) -> Result<()> {
    first_values::publish(tracked, origin, first_values::Proposals::new())?;
    let tracked = first_values::reread(tracked)?;
    first_values::mark_fresh(&tracked, tracked.all_columns().filter(|column| !column.is_stale))
}

fn rewrite_some(tracked: &Tracked, mut rewrite: Rewrite) -> Result<Left> {
    let goal = first_values::stale(tracked).map(|column| (column.property.clone(), tracked.basis(column))).collect();
    if rewrite.goal != goal {
        rewrite = Rewrite { goal, ..Rewrite::default() };
    }
    // Otherwise all rows would be listed as delayed.
    catalog::lock(tracked.table, pg_sys::RowExclusiveLock)?;
    let mut parts = tracked.parts()?;
    parts.retain(|part| Some(&part.part) > rewrite.done.as_ref());
    if let Some(part) = parts.iter().min_by_key(|part| &part.part) {
        let after = rewrite.after.take().filter(|(of, _)| *of == part.part).map(|(_, key)| key);
        let keys = with_histories(part, Visibility::Latest, |all| all.keys_after(after.as_deref(), KEYS_AT_ONCE))?;
        match keys.last().filter(|_| keys.len() == KEYS_AT_ONCE) {
            Some(last) => rewrite.after = Some((part.part.clone(), last.clone())),
            None => rewrite.done = Some(part.part.clone()),
        }
        merge::rewrite(part, keys, &first_values::properties(first_values::stale(tracked)))?;
        if rewrite.after.is_some() || parts.len() > 1 {
            return Ok(Left::Rewrite(rewrite));
        }
    }
    first_values::mark_fresh(tracked, first_values::stale(tracked))?;
    let names = first_values::stale(tracked)
        .map(|column| catalog::quote_identifier(&column.name))
        .collect::<Vec<_>>()
        .join(", ");
    let message = format!(
        "gundb: rewrote {names} of table {} by its events and first values",
        catalog::quoted_table(tracked.table)?
    );
    boundary::report(PgLogLevel::LOG, Error::new(state::COMPLETED, message)).map(|()| Left::Nothing)
}
