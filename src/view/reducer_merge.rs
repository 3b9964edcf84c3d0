//! Merges a batch into the states that a reducer makes. If an event comes late, the later events of its key are read
//! again.
//!
//! [`gundb_core::fold::Reduction`] decides which state to go back to and which ones to keep.

use crate::catalog::ReducerRecord;
use crate::error::Result;
use crate::pg::spi::as_table_owner;
use crate::view::fold::{Source, held_events_of};
use crate::view::merge::{FoldedKey, FoldedKeys, KeyEvents};
use crate::view::reducer::Reducer;
use crate::view::reduction::{decoded, values_of};
use gundb_core::fold::{EventPosition, FoldEvent, Placed, Reduction, Refused};
use std::collections::BTreeSet;

/// Folds events into keys.
///
/// # Safety
/// The relation of `source` is open.
pub unsafe fn fold_keys(source: Source, record: &ReducerRecord, keys: Vec<KeyEvents>) -> Result<FoldedKeys> {
    let Source { relation, stream, view, .. } = source;
    let mut all = FoldedKeys::default();
    as_table_owner(view.relation, || {
        // SAFETY: the relation stays open.
        let mut reducer = unsafe { Reducer::new(relation, stream, view, record)? };
        for KeyEvents { bytes, key, stored, events, are_all, .. } in keys {
            let mut state = decoded(&stored)?;
            let existed = state.latest().is_some();
            if are_all {
                state = Reduction::default();
            }
            let refused = state.merge(&record.initial, placed(events), &mut reducer, |after| {
                // SAFETY: as above.
                let held =
                    unsafe { held_events_of(source, (&bytes, &key), after, &BTreeSet::new(), &mut all.in_doubt)? };
                Ok(placed(held))
            })?;
            let left_out =
                refused.into_iter().map(|Refused { mark, refusal }| (mark, refusal.reason, refusal.sqlstate));
            all.leave_out(stream, &key, left_out);
            // A key whose ids all belong to other keys is stored like one that never had events.
            let encoded = if state == Reduction::default() { Vec::new() } else { state.encode() };
            all.keys.push(FoldedKey {
                bytes,
                key,
                stored,
                state: encoded,
                values: values_of(&state),
                existed,
                notes: Default::default(),
            });
        }
        reducer.done()
    })?;
    Ok(all)
}

/// Converts events to what the reducer takes: their positions.
fn placed(events: Vec<FoldEvent>) -> Vec<Placed<EventPosition>> {
    events.into_iter().map(|event| Placed { mark: event.mark, event: event.mark }).collect()
}
