//! Schedule for the [review](crate::review) of contested keys.

use crate::error::Result;
use crate::review::Review;
use crate::worker::chore::chore;
use gundb_site::Timer;
use std::time::{Duration, Instant};

/// Pause between reviews, and before the first.
const EVERY: Duration = Duration::from_secs(600);
const FIRST: Duration = Duration::from_secs(120);
/// The pause after a step is this many times as long as the step.
const REST: u32 = 9;

pub struct Reviews {
    at: Instant,
    review: Option<Review>,
}

impl Reviews {
    pub fn new() -> Reviews {
        Reviews { at: Instant::now() + FIRST, review: None }
    }

    /// Takes a step if it is time to. Returns the time until the next.
    pub fn run_due(&mut self) -> Result<Duration> {
        const WHAT: &str = "review the keys with conflicts";
        let begun = Instant::now();
        if self.at <= begun {
            if let Some(review) = &mut self.review {
                chore(WHAT, || review.step())?.unwrap_or_else(|| review.skip());
            } else {
                self.review = chore(WHAT, Review::begin)?;
            }
            self.review.take_if(|review| review.is_done());
            self.at = Instant::now() + if self.review.is_some() { Timer::rest(begun.elapsed(), REST) } else { EVERY };
        }
        Ok(self.at.saturating_duration_since(Instant::now()))
    }
}
