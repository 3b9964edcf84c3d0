//! Stored events as a view reads them.

use gundb_core::fold::{EventPosition, REVERTED};
use gundb_core::tracked::CARRIED;
use gundb_core::view::{EventView, ReadEvent, Reading, reverted_by};
use gundb_core::{Event, Json, Limits};
use uuid::Uuid;

use crate::error::{Error, Result};
use crate::store::append::json_limits;
use crate::view::View;

/// Returns the position of an event in the total order.
pub fn mark(event: &Event) -> EventPosition {
    EventPosition { hlc: event.hlc, site: event.dot.site, lane: event.dot.lane, seq: event.dot.seq, epoch: event.epoch }
}

pub fn read(view: &View, event: &Event) -> Result<ReadEvent> {
    let reading = match event.kind.as_str() {
        // A reducer is given stored events, in their order.
        CARRIED if view.is_reduced() => Reading::NotTaken,
        _ => with_view_of(event, |seen| view.upcasts.read_at(&view.parsed, seen, &mark(event)))?,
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
