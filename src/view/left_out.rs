//! Warnings about events that a view leaves out: the stream has them, and the view's rows do not.

use crate::catalog;
use crate::error::{Error, Result, state};
use crate::pg::boundary::warn_client;
use crate::view::table::ViewTable;
use gundb_core::view::not_updated;
use gundb_core::{Clock, Dot};
use std::collections::BTreeMap;
use uuid::Uuid;

/// Warns appenders that a view does not show some of their events. `left_out` has the reasons.
pub fn warn_of_appended(view: &ViewTable, left_out: &BTreeMap<Dot, String>) -> Result<()> {
    let Some(first) = left_out.values().next() else { return Ok(()) };
    let label = catalog::table_label(view.relation)?;
    // A reason may quote the view's definition or a row, so only those who may read the view see it.
    let may_know = catalog::has_privilege(view.relation, "SELECT")?;
    let message = not_updated(&label, left_out.len(), may_know.then_some(first));
    warn(
        message,
        "gundb.pending lists such events, and SELECT gundb.retry_pending() tries them again. A view made with strict => true refuses them.",
    )
}

/// Warns the client of probable misspellings in the events that were just read for a view.
pub fn warn_of_misspellings(view: &ViewTable) -> Result<()> {
    let warnings = misspellings(view)?;
    // The warning quotes the view's definition.
    if warnings.is_empty() || !catalog::has_privilege(view.relation, "SELECT")? {
        return Ok(());
    }
    let function = if view.view.query.is_some() { "define_view" } else { "alter_view" };
    let hint = format!(
        "Correct the view with gundb.{function}, or revert the event. If both are right, define the event's type with \
         gundb.define_event."
    );
    warnings.into_iter().try_for_each(|(warning, _)| warn_client(Error::new(b"01000", warning).hint(&hint)))
}

/// Like [`warn_of_misspellings`] for events of other sites, which have no client here: `gundb.health` shows them.
pub fn note_misspellings(view: &ViewTable) -> Result<()> {
    let warnings = misspellings(view)?;
    // Whoever has deleted a row is to get it again with the next such event.
    view.misspellings.take();
    warnings.iter().try_for_each(|(warning, id)| catalog::note_ignored(view.relation, warning, id))
}

/// Returns the warnings about the events that were just read, each with the first such event.
fn misspellings(view: &ViewTable) -> Result<Vec<(String, Uuid)>> {
    let found = view.misspellings.borrow_mut().take();
    if found.is_empty() {
        return Ok(Vec::new());
    }
    let (label, defined) = (catalog::table_label(view.relation)?, catalog::defined_types(&view.record.stream)?);
    let undefined = found.into_iter().filter(|(found, _)| !defined.contains(&found.kind));
    Ok(undefined.map(|(found, id)| (found.warning(&label), id)).collect())
}

/// Warns whoever creates or rebuilds a view if it lacks some of the stream's events, which `clock` covers. Returns
/// whether it does.
pub fn warn_of_built(view: &ViewTable, clock: &Clock) -> Result<bool> {
    warn_of_misspellings(view)?;
    let Some((count, first)) = catalog::first_left_out(view.number)? else { return Ok(false) };
    let events: u64 = clock.iter().map(|head| head.seq).sum();
    let label = catalog::table_label(view.relation)?;
    let stream = &view.record.stream;
    warn(
        format!("view {label} lacks {count} of the {events} events of stream \"{stream}\"; the first: {first}"),
        "gundb.pending lists them, and SELECT gundb.retry_pending() tries them again.",
    )?;
    Ok(true)
}

fn warn(message: String, hint: &str) -> Result<()> {
    warn_client(Error::new(state::CANNOT_FOLD, message).hint(hint))
}
