//! Schedules for trying again what failed or waits: a connection, a process, a transaction that a table refused.
//!
//! Callers supply the time, in milliseconds since any fixed moment, and the randomness.

use core::time::Duration;

/// Longest pause between two tries of deferred work, so that it is done within a minute after its obstacle has gone.
pub const RETRY_PAUSE_MAX: Duration = Duration::from_secs(45);
const RETRY_PAUSE_MIN: Duration = Duration::from_millis(500);

/// Returns the pause before the next try of work that was deferred `waited` ago and whose last try took `took`.
///
/// The pause grows with the time and not with the number of tries, so it does not matter who else tries the work
/// meanwhile. Tries take at most a tenth of the time, unless the longest pause is too short for that.
pub fn retry_pause(waited: Duration, took: Duration) -> Duration {
    (waited / 8).max(took.saturating_mul(9)).clamp(RETRY_PAUSE_MIN, RETRY_PAUSE_MAX)
}

/// Schedule for work that waits for an obstacle to go without a notification, for example for a CHECK constraint to be
/// dropped.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct RetrySchedule {
    /// Start of the first try that left something to do.
    since_ms: Option<u64>,
    next_ms: u64,
}

impl RetrySchedule {
    /// Returns whether it is time for the next try.
    pub fn is_due(&self, now_ms: u64) -> bool {
        now_ms >= self.next_ms
    }

    /// Returns the time of the next try, if work is left.
    pub fn next_ms(&self) -> Option<u64> {
        self.since_ms.map(|_| self.next_ms)
    }

    /// Records a try, and whether it left work to do.
    pub fn tried(&mut self, started_ms: u64, ended_ms: u64, is_work_left: bool) {
        if !is_work_left {
            *self = RetrySchedule::default();
            return;
        }
        let since_ms = *self.since_ms.get_or_insert(started_ms);
        let passed = |from_ms: u64| Duration::from_millis(ended_ms.saturating_sub(from_ms));
        let pause = retry_pause(passed(since_ms), passed(started_ms));
        self.next_ms = ended_ms.saturating_add(pause.as_millis() as u64);
    }
}

/// First pause after a connection or process ended.
const BACKOFF_MIN: Duration = Duration::from_secs(1);
/// Lifetime after which a connection or process counts as having worked: the pauses begin anew.
const BACKOFF_RESET: Duration = Duration::from_secs(60);

/// Exponential backoff for connections and processes: pauses that double from one second.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Backoff {
    pause: Duration,
}

impl Default for Backoff {
    fn default() -> Backoff {
        Backoff { pause: BACKOFF_MIN }
    }
}

impl Backoff {
    /// Returns the pause after a failure of something that had worked for `lasted`.
    pub fn failed(&mut self, lasted: Duration, pause_max: Duration) -> Duration {
        if lasted >= BACKOFF_RESET {
            *self = Backoff::default();
        }
        let pause = self.pause.min(pause_max);
        self.pause = pause.saturating_mul(2).min(pause_max);
        pause
    }

    /// Like [`Backoff::failed`], but shortened to between half and all of the pause by a random number from 0 to 1, so
    /// that clients that lost one peer do not all reconnect at the same moment.
    pub fn failed_with_jitter(&mut self, lasted: Duration, pause_max: Duration, random: f64) -> Duration {
        self.failed(lasted, pause_max).mul_f64(0.5 + random.clamp(0.0, 1.0) / 2.0)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const DAY_MS: u64 = 86_400_000;

    /// Tries every time that it is due, each try taking `took_ms`, until `end_ms`. Returns the moments.
    fn tries(took_ms: u64, end_ms: u64) -> Vec<u64> {
        let (mut schedule, mut moments, mut now_ms) = (RetrySchedule::default(), Vec::new(), 0);
        while now_ms < end_ms {
            assert!(schedule.is_due(now_ms));
            moments.push(now_ms);
            schedule.tried(now_ms, now_ms + took_ms, true);
            now_ms = schedule.next_ms().unwrap();
        }
        moments
    }

    #[test]
    fn refused_work_is_tried_within_a_minute_however_long_it_has_waited() {
        for took_ms in [0, 3, 2_000, 14_000] {
            let moments = tries(took_ms, 10 * DAY_MS);
            assert!(moments.array_windows().all(|[earlier, later]| later - earlier <= 60_000), "{took_ms} ms each");
        }
    }

    #[test]
    fn refused_work_is_tried_soon_at_first_and_seldom_later() {
        let moments = tries(1, DAY_MS);
        assert!(moments[1] <= 1_000);
        assert!(moments.iter().filter(|at| **at < 60_000).count() >= 15);
        assert!(moments.len() < 2_100);
    }

    #[test]
    fn tries_take_at_most_a_tenth_of_the_time() {
        assert_eq!(retry_pause(Duration::ZERO, Duration::from_secs(2)), Duration::from_secs(18));
        assert_eq!(retry_pause(Duration::ZERO, Duration::MAX), RETRY_PAUSE_MAX);
    }

    #[test]
    fn idle_schedule_resets() {
        let mut schedule = RetrySchedule::default();
        assert_eq!(schedule.next_ms(), None);
        schedule.tried(0, DAY_MS, true);
        assert!(!schedule.is_due(DAY_MS + 1_000) && schedule.is_due(DAY_MS + 45_000));
        schedule.tried(DAY_MS, DAY_MS, false);
        assert_eq!(schedule, RetrySchedule::default());
        assert!(schedule.is_due(0));
    }

    #[test]
    fn backoff_doubles_to_its_maximum_and_forgets_after_a_minute_of_success() {
        let (mut backoff, max) = (Backoff::default(), Duration::from_secs(5));
        let pauses = [0; 5].map(|lasted| backoff.failed(Duration::from_secs(lasted), max).as_secs());
        assert_eq!(pauses, [1, 2, 4, 5, 5]);
        assert_eq!(backoff.failed(Duration::from_secs(60), max).as_secs(), 1);
        let shortest = Backoff::default().failed_with_jitter(Duration::ZERO, max, 0.0);
        assert_eq!(shortest, Duration::from_millis(500));
    }
}
