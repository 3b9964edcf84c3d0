//! The pause between two checks of a condition.

use std::time::{Duration, Instant};

const PAUSE_MIN: Duration = Duration::from_millis(20);
const PAUSE_MAX: Duration = Duration::from_millis(250);

/// Pauses a wait that started at `begun`. Long waits get longer pauses, since each check takes time from the servers.
pub async fn pause(begun: Instant) {
    tokio::time::sleep((PAUSE_MIN + begun.elapsed() / 8).min(PAUSE_MAX)).await;
}
