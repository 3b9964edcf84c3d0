//! Stored events as a view reads them.

use gundb_core::fold::{EventPosition, REVERTED};
use gundb_core::path::EventView;
use gundb_core::tracked::CARRIED;
use gundb_core::view::{ReadEvent, Reading, reverted_by};
use gundb_core::view_warnings::ignored::Ignored;
use gundb_core::view_warnings::{Misspellings, TypeSchemas};
use gundb_core::{Event, Json, Limits};
use uuid::Uuid;

use crate::error::{Error, Result};
use crate::store::append::json_limits;
use crate::store::definitions::{Definitions, Stream};
use crate::view::View;

/// Returns the position of an event in the total order.
pub fn mark(event: &Event) -> EventPosition {
    EventPosition { hlc: event.hlc, site: event.dot.site, lane: event.dot.lane, seq: event.dot.seq, epoch: event.epoch }
}

pub fn read(view: &View, event: &Event) -> Result<ReadEvent> {
    read_checking(view, event, None)
}

/// Like [`read`], and adds the event to `found` if the view ignores it, probably by mistake.
pub fn read_checking(view: &View, event: &Event, found: Option<&mut Misspellings>) -> Result<ReadEvent> {
    let reading = match event.kind.as_str() {
        // A reducer is given stored events, in their order.
        CARRIED if view.is_reduced() => Reading::NotTaken,
        _ => with_view_of(event, |seen| {
            let reading = view.input.read_at(&view.parsed, seen, &mark(event));
            if let Some(found) = found {
                found.check(&view.parsed, &view.input, seen, &reading);
            }
            reading
        })?,
    };
    Ok(ReadEvent { id: event.id, mark: mark(event), reading })
}

/// Calls `f` with an event as views see it.
pub fn with_view_of<T>(event: &Event, f: impl FnOnce(&EventView<'_>) -> T) -> Result<T> {
    // Parse both documents, although a view may not use them. Most views use `data`.
    Ok(f(&EventView {
        key: event.key.as_deref(),
        kind: &event.kind,
        id: event.id,
        site: event.dot.site,
        hlc: event.hlc,
        data: &document(&event.data)?,
        meta: &document(&event.meta)?,
    }))
}

pub fn document(text: &str) -> Result<Json> {
    Json::parse(text, Limits { bytes: usize::MAX, ..json_limits() }).map_err(Error::damaged)
}

/// Returns the id of the event that this one reverts.
pub fn reverts(event: &Event) -> Option<Uuid> {
    // Parse the document only if the event can be a revert.
    let meta = (event.kind == REVERTED).then(|| document(&event.meta))?;
    reverted_by(&event.id, &event.kind, &meta.ok()?)
}

/// Returns the events that [`read_checking`] has found, unless their schemas excuse them.
pub fn take_ignored(definitions: &Definitions, view: &View, found: &mut Misspellings) -> Result<Vec<Ignored>> {
    found.take(&view.parsed, &label(view), || schemas(definitions, view))
}

/// Returns the schemas of the types of a view's stream.
pub fn schemas(definitions: &Definitions, view: &View) -> Result<TypeSchemas> {
    let Stream { closed, types, .. } = definitions.stream(&view.definition.stream)?;
    Ok(TypeSchemas::new(*closed, types.iter().map(|(kind, defined)| (kind.as_str(), defined.schema.as_deref()))))
}

/// Returns the name of a view as warnings quote it.
pub fn label(view: &View) -> String {
    format!("\"{}\"", view.name)
}
