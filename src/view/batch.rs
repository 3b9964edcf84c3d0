//! Stored events as a view reads them.

use crate::catalog::LeftOut;
use crate::error::{Result, internal};
use crate::pg::jsonb::Binary;
use crate::pg::scan::Stored;
use crate::view::table::ViewTable;
use gundb_core::path::EventView;
use gundb_core::tracked::CARRIED;
use gundb_core::view::{self, Batch, ReadEvent, Reading};
use gundb_core::{Datum, StreamId};

/// Separator between the values of a key in its text.
pub const BETWEEN: &str = ", ";

/// Returns whether the batches are large enough to be merged, which bounds memory. A key takes five times the memory of
/// an event.
pub fn are_full(batches: &[Batch], events: usize) -> bool {
    const EVENTS_MAX: usize = 200_000;
    const KEYS_MAX: usize = 40_000;
    batches.iter().map(|batch| batch.effects.max(events)).sum::<usize>() >= EVENTS_MAX
        || batches.iter().map(|batch| batch.groups.len()).sum::<usize>() >= KEYS_MAX
}

/// Decodes a stored key.
pub fn values_of_key(bytes: &[u8]) -> Result<Vec<Datum>> {
    view::decode_key(bytes).map_err(|why| internal(format!("a view's key is damaged: {why}")))
}

/// The text of a key: its values, joined.
pub fn key_text(key: &[Datum]) -> String {
    key.iter().map(Datum::to_string).collect::<Vec<_>>().join(BETWEEN)
}

/// The text of a key, cut to one line.
pub fn shown(key: &[Datum]) -> String {
    const CHARACTERS_MAX: usize = 200;
    let whole = key_text(key);
    match whole.char_indices().nth(CHARACTERS_MAX) {
        Some((end, _)) => format!("{}...", &whole[..end]),
        None => whole,
    }
}

pub fn read(view: &ViewTable, event: &Stored) -> ReadEvent {
    let seen = EventView {
        key: event.key,
        kind: event.kind,
        id: event.id,
        site: event.mark.site,
        hlc: event.mark.hlc,
        data: &Binary(event.data),
        meta: &Binary(event.meta),
    };
    let reading = match event.kind {
        // A reducer is given stored events, in their order.
        CARRIED if view.record.reducer.is_some() => Reading::NotTaken,
        _ => view.input.read_at(&view.view, &seen, &event.mark),
    };
    view.misspellings.borrow_mut().check(&view.view, &view.input, &seen, &reading);
    ReadEvent { id: event.id, mark: event.mark, reading }
}

/// Adds an event to a batch, for the keys that `fits` accepts.
pub fn add_where(batch: &mut Batch, view: &ViewTable, event: &Stored, fits: impl FnMut(&[u8]) -> bool) {
    batch.insert_where(read(view, event), fits);
}

/// Returns the records of events that a view cannot read.
pub fn left_out_records(stream: StreamId, left_out: Vec<view::LeftOut>) -> Vec<LeftOut> {
    let record = |view::LeftOut { mark, key, reason, .. }: view::LeftOut| LeftOut {
        // The key tells whose row lacks the event.
        key: key.map(|key| shown(&key)),
        dot: mark.dot(stream),
        reason,
        sqlstate: "22P02".into(),
    };
    left_out.into_iter().map(record).collect()
}
