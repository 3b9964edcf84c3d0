//! Warnings about events that a view leaves out: the stream has them, and the view's rows do not.

use crate::catalog;
use crate::error::{Error, Result, state};
use crate::pg::boundary::{warn_client, warning_with_hint};
use crate::view::table::ViewTable;
use gundb_core::view::not_updated;
use gundb_core::{Clock, Dot};
use std::collections::BTreeMap;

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

/// Warns of probable misspellings in the events that were just read for a view. The warning goes to the server's log
/// too, since events of other sites have no client here.
pub fn warn_of_misspellings(view: &ViewTable) -> Result<()> {
    let found = view.misspellings.borrow_mut().take();
    // The warning quotes the view's definition.
    if found.is_empty() || !catalog::has_privilege(view.relation, "SELECT")? {
        return Ok(());
    }
    let (label, defined) = (catalog::table_label(view.relation)?, catalog::defined_types(&view.record.stream)?);
    let hint = "Correct the view with gundb.alter_view, or revert the event. If both names are right, define the \
                event's type with gundb.define_event.";
    let mut undefined = found.iter().filter(|found| !defined.contains(&found.kind));
    undefined.try_for_each(|found| warning_with_hint(found.warning(&label), hint))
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
