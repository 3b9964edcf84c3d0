//! The last time that the closing site of a table has believed. A cut is final, so none follows a jump of the clock.
//!
//! Invariant: only a new closing makes a site believe a clock that is over a year ahead of that time.

use super::gate::ABSENCE_MAX_MS;
use super::{Blocker, RetainedLog, Settings};
use crate::milliseconds::DAY_MS;

/// A clock before 2020 was never set, so a jump from there is a correction.
const PLAUSIBLE_MS: u64 = 18_262 * DAY_MS;

/// The believed time of one table. A site stores it as a note, like a gate.
pub struct CutTime {
    name: String,
    noted_ms: Option<u64>,
    stated_ms: u64,
}

impl CutTime {
    /// Reads the note and the table's last closing.
    pub fn read<L: RetainedLog>(log: &L, stream: &str) -> Result<CutTime, L::Error> {
        let settings = Settings::read(log)?;
        let stated = settings.closings_of(stream).last();
        // A group has one note, since a scope may begin years after the closing.
        let name = format!("cut/{}/{}", log.site(), stated.map_or(stream, |(closing, _)| &closing.stream));
        let noted_ms = log.gate_note(&name)?.and_then(|note| note.parse().ok());
        Ok(CutTime { name, noted_ms, stated_ms: stated.map_or(0, |(_, event)| event.hlc.millis()) })
    }

    /// Returns the reason for making no cut at this time.
    pub fn obstacle(&self, now_ms: u64) -> Option<Blocker> {
        let believed_ms = self.noted_ms.unwrap_or(0).max(self.stated_ms);
        (believed_ms >= PLAUSIBLE_MS && now_ms > believed_ms + ABSENCE_MAX_MS).then(|| {
            let remedy = "Correct the system clock. If it is right, call gundb.close_history again.";
            Blocker::Cutting("the system clock has jumped ahead by over a year".to_owned(), remedy)
        })
    }

    /// Returns the name and the text of the note to store, once a month.
    pub fn next_note(self, now_ms: u64) -> Option<(String, String)> {
        let is_due = now_ms >= self.noted_ms.unwrap_or(self.stated_ms) + 30 * DAY_MS;
        (is_due && self.obstacle(now_ms).is_none()).then(|| (self.name, now_ms.to_string()))
    }
}
