//! The self-check: a site walks through each tracked table and view, compares its rows with its events, and compares
//! what the events give with what they give at other sites.
//!
//! Invariant: only a complete walk counts as evidence, and only for a limited time.
//!
//! | file | contents |
//! |---|---|
//! | `tally` | digests of what the events give, and their comparison between sites |
//! | `finding` | the health check |

mod finding;
mod tally;
#[cfg(test)]
mod tests;

use serde::{Deserialize, Serialize};

use crate::milliseconds::DAY_MS;
use crate::report::Check;
pub use finding::{Checked, REPAIR, finding};
pub use tally::{Comparison, Contribution, EventMark, Subject, Tally, in_rotation, view_definition};

/// Default time between two walks through a table or view.
pub const INTERVAL_MS: u64 = DAY_MS;
/// Time between two looks for walks that are due, and between two walks through a table or view that differs.
pub const LOOK_EVERY_MS: u64 = 3_600_000;
/// Time between a site's start and its first look.
pub const FIRST_LOOK_MS: u64 = 300_000;
/// The pause after a step is this many times as long as the step, so a walk takes less than a tenth of a core.
pub const REST: u32 = 10;

/// The result of the last complete walk through a table or view.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Record {
    /// Beginning of the walk, in milliseconds since 1970.
    pub walked_ms: Option<u64>,
    /// Time since which the first walk has been due, if there was none yet.
    pub due_since_ms: Option<u64>,
    /// True if an event is missing or does not match its chain. Then no row was compared.
    pub is_damaged: bool,
    /// Number of keys whose events were folded.
    pub keys: u64,
    /// Number of keys whose rows differ from their events.
    pub differing: u64,
    /// The digests for other sites.
    pub check: Option<Check>,
    /// The last comparison with each other site.
    pub comparisons: Vec<Comparison>,
}

impl Record {
    /// Returns true if it is time for another walk.
    pub fn is_due(&self, now_ms: u64, interval_ms: u64) -> bool {
        let is_alarmed = self.is_damaged || self.differing > 0;
        let pause_ms = if is_alarmed { interval_ms.min(LOOK_EVERY_MS) } else { interval_ms };
        self.walked_ms.is_none_or(|walked_ms| now_ms.abs_diff(walked_ms) >= pause_ms)
    }

    /// Returns the names of the sites that get the same values from the same events, or of those that do not.
    pub fn sites(&self, agree: bool) -> Vec<String> {
        let chosen = self.comparisons.iter().filter(|one| one.differing.is_empty() == agree);
        Vec::from_iter(chosen.map(|one| one.name.clone()).collect::<std::collections::BTreeSet<_>>())
    }

    /// Encodes the record as JSON.
    pub fn encode(&self) -> String {
        // It fails only for maps with keys that are not texts.
        serde_json::to_string(self).unwrap_or_default()
    }

    /// Decodes a record. One that cannot be read is no evidence.
    pub fn decode(json: &[u8]) -> Record {
        serde_json::from_slice(json).unwrap_or_default()
    }
}
