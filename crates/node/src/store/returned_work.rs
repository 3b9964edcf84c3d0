//! Names the consumers whose work may have come back without their position, which a restore has set back.

use std::collections::BTreeSet;

use gundb_core::health::{Problem, returned_work};
use gundb_core::milliseconds::DAY_MS;
use gundb_core::stream_name::system_stream;
use gundb_core::{Clock, Event, StreamId};

use crate::error::{Error, Result};
use crate::store::reader::Reader;
use crate::store::transaction::{StoreTransaction, now_ms};
use crate::store::{Edge, consume, meta_keys};

/// Duration of the warning. An edge node has no call that could end it.
const TOLD_MS: u64 = 7 * DAY_MS;

/// Runs when events have been stored that came from elsewhere.
pub(super) fn note<'a>(writing: &mut StoreTransaction<'_, '_>, events: impl Iterator<Item = &'a Event>) -> Result<()> {
    let own = events.filter(|event| event.dot.site == writing.state.site && event.dot.stream != system_stream());
    let own = Vec::from_iter(own);
    let Some(since) = own.iter().map(|event| event.hlc).min() else { return Ok(()) };
    // The events that the work has read may come back after it.
    let mut seen = Clock::clone(&writing.state.clock);
    for epoch in BTreeSet::from_iter(own.iter().map(|event| event.epoch_id())) {
        seen = seen.join(&writing.tables.epoch_clock(&epoch)?.unwrap_or_default());
    }
    for (name, kept) in writing.tables.consumers()? {
        let ((stream, position), key) = (consume::read(&kept)?, format!("{}{name}", meta_keys::RETURNED_WORK));
        let held = seen.restrict_to_streams(|other| other == StreamId::of_name(&stream));
        let earlier = writing.tables.meta(&key)?.map(|note| read(&note)).transpose()?;
        let is_named = earlier.is_some_and(|(_, _, at_ms)| now_ms() < at_ms + TOLD_MS);
        if !is_named && (consume::moved_ms(&kept) > since.millis() || !held.difference(&position).is_empty()) {
            let note = serde_json::to_vec(&(name, since.time_text(), now_ms())).map_err(Error::damaged)?;
            writing.put_meta(&key, &note)?;
        }
    }
    Ok(())
}

/// Decodes a note: the consumer, the time of the earliest event, and that of its return.
fn read(note: &[u8]) -> Result<(String, String, u64)> {
    serde_json::from_slice(note).map_err(Error::damaged)
}

impl Edge {
    /// Returns the problems of the check `consumers`.
    pub(crate) fn returned_work(&self, now_ms: u64) -> Result<Vec<Problem>> {
        let (snapshot, mut problems) = (self.snapshot()?, Vec::new());
        for note in snapshot.metas(meta_keys::RETURNED_WORK)? {
            let (name, since, at_ms) = read(&note)?;
            if now_ms < at_ms + TOLD_MS && snapshot.consumer(&name)?.is_some() {
                problems.push(returned_work(&name, &since).advise("This warning ends after a week."));
            }
        }
        Ok(problems)
    }
}
