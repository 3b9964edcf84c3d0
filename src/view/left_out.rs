//! Warnings about events that a view leaves out: the stream has them, and the view's rows do not.

use crate::catalog;
use crate::error::{Error, Result, state};
use crate::pg::boundary::warn_client;
use crate::view::ignored;
use crate::view::table::ViewTable;
use gundb_core::view_warnings::{TypeSchemas, not_updated};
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

/// Reports the events that were just read for a view, and that it ignores or skips: to `gundb.health`, and to the
/// client if it has appended them or builds the view.
pub fn report_ignored(view: &ViewTable, has_client: bool) -> Result<()> {
    let found = ignored::note(view)?;
    if !has_client {
        // Nobody has had these warnings yet.
        view.misspellings.take();
        return Ok(());
    }
    let otherwise =
        "revert the event. If both are right, define the event's type with gundb.define_event, or filter it out";
    warn_readers(view, ignored::new_warnings(view, found)?, otherwise)
}

/// Warns of the paths of a view that the schemas of its types do not list, unless that was so `before`.
pub fn warn_of_unlisted(view: &ViewTable, before: &TypeSchemas) -> Result<()> {
    let label = catalog::table_label(view.relation)?;
    let unlisted = |schemas: &TypeSchemas| schemas.unlisted_paths(&view.view, &view.input.upcasts, &label);
    let new = &unlisted(&catalog::type_schemas(&view.record.stream)?) - &unlisted(before);
    warn_readers(view, Vec::from_iter(new), "the schema with gundb.define_event")
}

/// Gives warnings that quote a view's definition, if the client may read the view. `otherwise` ends their hint.
fn warn_readers(view: &ViewTable, warnings: Vec<String>, otherwise: &str) -> Result<()> {
    if warnings.is_empty() || !catalog::has_privilege(view.relation, "SELECT")? {
        return Ok(());
    }
    let function = if view.view.query.is_some() { "define_view" } else { "alter_view" };
    let hint = format!("Correct the view with gundb.{function}, or {otherwise}.");
    warnings.into_iter().try_for_each(|warning| warn(warning, &hint))
}

/// Warns whoever creates or rebuilds a view if it lacks some of the stream's events, which `clock` covers. Returns
/// whether it does.
pub fn warn_of_built(view: &ViewTable, clock: &Clock) -> Result<bool> {
    warn_of_unlisted(view, &TypeSchemas::default())?;
    let label = catalog::table_label(view.relation)?;
    if let Some(message) = view.view.misses_changes(&label)
        && (catalog::upcasts(&view.record.stream)?.is_tracked() || catalog::has_rows(&view.record.stream)?)
    {
        warn(message, "Keep @key as the key, and filter the view's rows when you read them.")?;
    }
    catalog::clear_ignored(view.relation)?;
    report_ignored(view, true)?;
    let Some((count, first)) = catalog::first_left_out(view.number)? else { return Ok(false) };
    let events: u64 = clock.iter().map(|head| head.seq).sum();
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
