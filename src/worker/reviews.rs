//! Schedule for the [review](crate::review) of contested keys.

use crate::error::Result;
use crate::review::Review;
use crate::state::shared::DatabaseSlot;
use crate::worker::chore::chore;
use crate::worker::pass::{Chore, Pass};
use gundb_core::stream_name::SYSTEM_STREAM;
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

pub struct Reviews {
    /// Times of the next review of everything, and of the next count.
    at: Instant,
    count_at: Option<Instant>,
    /// Time before which no review is brought forward for tables that lack their search.
    search_at: Instant,
    search_pause: Duration,
    /// Streams with events since the last count began.
    streams: BTreeSet<String>,
    /// The review of everything and the count, if they are under way. They take turns.
    under_way: [Option<Review>; 2],
    is_counting: bool,
    stepped: Instant,
}

impl Reviews {
    pub fn new(now: Instant) -> Reviews {
        Reviews {
            at: now + FIRST,
            count_at: None,
            search_at: now,
            search_pause: SEARCH_AGAIN,
            streams: BTreeSet::new(),
            under_way: [None, None],
            is_counting: false,
            stepped: now,
        }
    }

    /// Schedules a count in the tables of these streams. The system stream stands for all.
    fn count_at(&mut self, at: Instant, streams: &[String]) {
        for stream in streams {
            self.count_at.get_or_insert(at);
            self.streams.insert(stream.clone());
        }
    }
}

impl Chore for Reviews {
    fn news(&mut self, pass: &Pass) -> Result<()> {
        self.count_at(pass.now, &pass.touched.streams);
        Ok(())
    }

    fn next_at(&self, _: &DatabaseSlot) -> Option<Instant> {
        let due = self.count_at.map_or(self.at, |at| at.min(self.at));
        Some(if self.under_way.iter().any(Option::is_some) { self.stepped } else { due })
    }

    fn rest(&self) -> u32 {
        9
    }

    fn run(&mut self, pass: &mut Pass) -> Result<()> {
        let now = pass.now;
        self.stepped = now;
        let [whole, count] = &mut self.under_way;
        let mut has_failed = false;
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
            self.count_at(now + RETRY_AFTER, &[SYSTEM_STREAM.to_owned()]);
        }
        Ok(())
    }
}
