//! Names the consumers whose work may have come back without their position, which a restore has set back.

use gundb_core::health::{Problem, returned_work};

use crate::error::Result;
use crate::store::consume::{TOLD_MS, read_note};
use crate::store::reader::Reader;
use crate::store::{Edge, meta_keys};

impl Edge {
    /// Returns the problems of the check `consumers`.
    pub(crate) fn returned_work(&self, now_ms: u64) -> Result<Vec<Problem>> {
        let snapshot = self.snapshot()?;
        let mut problems = Vec::new();
        for note in snapshot.metas(meta_keys::RETURNED_WORK)? {
            let (name, since, at_ms) = read_note(&note)?;
            if now_ms < at_ms + TOLD_MS && snapshot.consumer(&name)?.is_some() {
                problems.push(returned_work(&name, &since).advise("This warning ends after a week."));
            }
        }
        Ok(problems)
    }
}
