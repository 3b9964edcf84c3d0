//! Reverts that are older than a copy of their event. That copy would count again if the revert were dropped first.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};
use uuid::Uuid;

use crate::fold::REVERTED;
use crate::forget::Content;
use crate::log::Log;
use crate::view::reverted_by;
use crate::{Dot, Event, Json, StreamId, as_text};

/// Number of ids whose events are in memory at once.
pub(super) const IDS_AT_ONCE: usize = 100;

/// A revert that stays as long as a newer copy of its event does.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct NeededRevert {
    #[serde(with = "as_text")]
    pub(super) revert: Dot,
    #[serde(with = "as_text")]
    copy: Dot,
}

impl NeededRevert {
    /// Returns those among the events with these ids.
    pub fn among<L: Log>(log: &L, stream: StreamId, mut ids: Vec<Uuid>) -> Result<Vec<NeededRevert>, L::Error> {
        // Reverts have derived ids.
        ids.retain(|id| id.get_version_num() == 5);
        let mut needed = Vec::new();
        for some in ids.chunks(IDS_AT_ONCE) {
            for revert in log.events_of_ids(stream, &some.iter().copied().collect())? {
                let mut copies = Vec::new();
                let mut target = target_of(&revert);
                // A revert can be reverted.
                while let Some(id) = target {
                    copies = log.events_of_ids(stream, &BTreeSet::from([id]))?;
                    target = copies.iter().find_map(target_of);
                }
                let newer = copies.iter().filter(|copy| copy.hlc > revert.hlc);
                needed.extend(newer.map(|copy| NeededRevert { revert: revert.dot, copy: copy.dot }));
            }
        }
        Ok(needed)
    }

    /// Returns those whose copies are held.
    pub(super) fn still_needed<L: Log>(log: &L, all: &[NeededRevert]) -> Result<Vec<NeededRevert>, L::Error> {
        all.iter().filter_map(|one| log.event(&one.copy).map(|copy| copy.and(Some(*one))).transpose()).collect()
    }
}

/// Returns the id that an event takes back, if it is a revert.
pub(super) fn target_of(event: &Event) -> Option<Uuid> {
    let meta = || Json::Object(Content::of(event).meta);
    if event.kind == REVERTED { reverted_by(&event.id, &event.kind, &meta()) } else { None }
}
