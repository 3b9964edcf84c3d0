//! The time of a duty. Times are the host's uptime, which no change of the wall clock moves.

use std::time::Duration;

/// A time at which work is due, and a rest that bounds the share of time which the work takes.
#[derive(Debug, Clone, Copy)]
pub struct Timer {
    /// Zero if there is news, or work was left.
    due: Duration,
    rested: Duration,
}

impl Timer {
    /// Minimum pause between two looks because of news.
    pub const PAUSE_MIN: Duration = Duration::from_millis(500);
    /// Maximum pause, after which a clock that was set, and whatever else gives no notice, is noticed.
    pub const PAUSE_MAX: Duration = Duration::from_secs(600);

    /// Returns a timer for work that waits until this time.
    pub fn first_at(time: Duration) -> Timer {
        Timer { due: Duration::ZERO, rested: time }
    }

    /// Returns a rest of so many times the work's time. It has a limit, since the machine may have been frozen for days
    /// during the work.
    pub fn rest(took: Duration, times: u32) -> Duration {
        (took * times).min(Timer::PAUSE_MAX)
    }

    /// Returns the rest after a look that took so long, with which looking takes a twentieth of the time.
    pub fn rest_after(took: Duration) -> Duration {
        Timer::rest(took, 20).max(Timer::PAUSE_MIN)
    }

    /// Returns the time at which the work is to be done.
    pub fn next(&self) -> Duration {
        self.due.max(self.rested)
    }

    /// Returns true if only the rest keeps the work from being done.
    pub fn is_waiting(&self) -> bool {
        self.due.is_zero()
    }

    /// Makes the work due once it has rested.
    pub fn wake(&mut self) {
        self.wake_at(Duration::ZERO);
    }

    /// Makes the work due at this time, unless it is due sooner.
    pub fn wake_at(&mut self, time: Duration) {
        self.due = self.due.min(time);
    }

    /// Makes the rest last at least until this time.
    pub fn rest_until(&mut self, time: Duration) {
        self.rested = self.rested.max(time);
    }

    /// Notes that the work was done until `now`, and is due again after `pause`; zero if some is left.
    pub fn set(&mut self, now: Duration, rest: Duration, pause: Duration) {
        self.rested = now + rest;
        self.due = if pause.is_zero() { Duration::ZERO } else { now + pause.min(Timer::PAUSE_MAX) };
    }
}
