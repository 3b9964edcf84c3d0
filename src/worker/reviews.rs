//! Schedule for the [review](crate::review) of contested keys.

use crate::error::Result;
use crate::review::Review;
use crate::worker::chore::chore;
use gundb_core::stream_name::SYSTEM_STREAM;
use gundb_site::Timer;
use std::collections::BTreeSet;
use std::time::{Duration, Instant};

const WHAT: &str = "review the keys with conflicts";
/// Pause between reviews, and before the first.
const EVERY: Duration = Duration::from_secs(600);
const FIRST: Duration = Duration::from_secs(120);
/// First pause between two reviews that are brought forward.
const SEARCH_AGAIN: Duration = Duration::from_secs(2);
/// Pause after a count that has failed.
const RETRY_AFTER: Duration = Duration::from_secs(2);
/// The pause after a step is this many times as long as the step.
const REST: u32 = 9;

pub struct Reviews {
    /// Times of the next review of everything, of the next count, and of the end of the rest after a step.
    at: Instant,
    count_at: Option<Instant>,
    rested: Instant,
    /// Time before which no review is brought forward for tables that lack their search.
    search_at: Instant,
    search_pause: Duration,
    /// Streams with events since the last count began.
    streams: BTreeSet<String>,
    /// The review of everything and the count, if they are under way. They take turns.
    under_way: [Option<Review>; 2],
    is_counting: bool,
}

impl Reviews {
    pub fn new() -> Reviews {
        let (now, streams) = (Instant::now(), BTreeSet::new());
        Reviews {
            at: now + FIRST,
            count_at: None,
            rested: now,
            search_at: now,
            search_pause: SEARCH_AGAIN,
            streams,
            under_way: [None, None],
            is_counting: false,
        }
    }

    /// Schedules a count in the tables of these streams. The system stream stands for all.
    pub fn news(&mut self, at: Instant, streams: &[String]) {
        for stream in streams {
            self.count_at.get_or_insert(at);
            self.streams.insert(stream.clone());
        }
    }

    /// Takes a step if it is time to. Returns the time until the next.
    pub fn run_due(&mut self) -> Result<Duration> {
        let begun = Instant::now();
        if self.next_at() <= begun {
            self.step(begun)?;
            self.rested = Instant::now() + Timer::rest(begun.elapsed(), REST);
        }
        Ok(self.next_at().saturating_duration_since(Instant::now()))
    }

    fn next_at(&self) -> Instant {
        let due = self.count_at.map_or(self.at, |at| at.min(self.at));
        if self.under_way.iter().any(Option::is_some) { self.rested } else { due.max(self.rested) }
    }

    fn step(&mut self, now: Instant) -> Result<()> {
        let ([whole, count], mut has_failed) = (&mut self.under_way, false);
        if whole.is_some() || self.at <= now {
            self.at = now + EVERY;
            *whole = whole.take().map_or_else(|| chore(WHAT, Review::begin), |review| Ok(Some(review)))?;
        }
        if count.is_none() && self.count_at.take_if(|at| *at <= now).is_some() {
            *count = chore(WHAT, || Review::of_news(&core::mem::take(&mut self.streams)))?;
            has_failed = count.is_none();
            // Health does not know until restored tables are searched, or those of an earlier version.
            if whole.is_none() && self.search_at <= now && chore(WHAT, Review::is_overdue)? == Some(true) {
                (self.at, self.search_at) = (now, now + self.search_pause);
                // A search that cannot succeed must not keep the worker busy.
                self.search_pause = (self.search_pause * 2).min(EVERY);
            }
        }
        self.is_counting = whole.is_none() || count.is_some() && !self.is_counting;
        let next = if self.is_counting { count } else { whole };
        if let Some(review) = next.as_mut().filter(|review| !review.is_done())
            && chore(WHAT, || review.step())?.is_none()
        {
            review.skip();
            has_failed |= self.is_counting;
        }
        next.take_if(|review| review.is_done());
        if has_failed {
            self.news(now + RETRY_AFTER, &[SYSTEM_STREAM.to_owned()]);
        }
        Ok(())
    }
}
