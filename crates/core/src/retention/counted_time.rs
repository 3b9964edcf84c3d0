//! The time that a site has seen pass, whatever its system clock says.
//!
//! Invariant: one reading of the clock adds at most a day. A clock that switches between a wrong time and the right one
//! adds that day once.

use serde::{Deserialize, Serialize};

use crate::milliseconds::DAY_MS;

/// Counted time within which a clock that was set back can return to its former time without a jump.
const RETURN_MS: u64 = 7 * DAY_MS;

/// One reading of the system clock.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Reading {
    /// The system clock.
    pub wall_ms: u64,
    /// The time that the site believes. It is never after `wall_ms`, and advances no faster than `counted_ms`.
    pub believed_ms: u64,
    /// The sum of the clock's advances, each for at most a day.
    pub counted_ms: u64,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct CountedTime {
    pub last: Reading,
    /// The reading before the clock was set back.
    former: Option<Reading>,
}

impl CountedTime {
    pub fn new(now_ms: u64) -> CountedTime {
        CountedTime { last: Reading { wall_ms: now_ms, believed_ms: now_ms, counted_ms: 0 }, former: None }
    }

    /// Takes a reading. Returns the advance of the clock, of which at most a day is counted.
    pub fn read(&mut self, now_ms: u64) -> u64 {
        let last = self.last;
        self.former.take_if(|former| last.counted_ms > former.counted_ms + RETURN_MS);
        let is_nearer = |former: &mut Reading| former.wall_ms.abs_diff(now_ms) < last.wall_ms.abs_diff(now_ms);
        let from = self.former.take_if(is_nearer).unwrap_or(last);
        if now_ms < last.wall_ms && self.former.is_none_or(|former| former.believed_ms <= last.believed_ms) {
            self.former = Some(last);
        }
        let advance_ms = now_ms.saturating_sub(from.wall_ms);
        let counted_ms = advance_ms.min(DAY_MS);
        self.last = Reading {
            wall_ms: now_ms,
            believed_ms: (from.believed_ms + counted_ms).max(last.believed_ms).min(now_ms),
            counted_ms: last.counted_ms + counted_ms,
        };
        advance_ms
    }

    /// Takes the last reading for the right time.
    pub fn believe(&mut self) {
        self.last.believed_ms = self.last.wall_ms;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const HOUR: u64 = DAY_MS / 24;
    const TODAY: u64 = 20_000 * DAY_MS;
    const IN_2040: u64 = 25_600 * DAY_MS;

    /// Returns the hours that are counted after these readings, and those by which the believed time has moved.
    fn hours_after(readings: impl IntoIterator<Item = u64>) -> (u64, u64) {
        let mut time = CountedTime::new(TODAY);
        for now_ms in readings {
            time.read(now_ms);
        }
        (time.last.counted_ms / HOUR, (time.last.believed_ms - TODAY) / HOUR)
    }

    #[test]
    fn jump_counts_for_a_day() {
        assert_eq!(hours_after([TODAY + 5 * HOUR, TODAY + 29 * HOUR]), (29, 29));
        assert_eq!(hours_after([IN_2040, IN_2040 + HOUR]), (25, 25));
        assert_eq!(hours_after([IN_2040, TODAY + HOUR]), (24, 1));
    }

    #[test]
    fn wrong_time_at_each_boot_adds_no_days() {
        let boots = |wrong_ms| (1..=20).flat_map(move |hour| [wrong_ms, TODAY + hour * HOUR]);
        assert_eq!(hours_after(boots(0)), (20, 20));
        assert_eq!(hours_after(boots(IN_2040)), (24, 20));
    }
}
