//! The last hour of a few figures, kept in memory for the plots.
//!
//! The site is read only while a page is open, so a plot has a gap where none was.

use std::collections::VecDeque;

use crate::web::parts::plot::{Series, WIDTH};

const HOUR_MS: u64 = 3_600_000;
const MINUTE_MS: u64 = 60_000;
/// Longest time between two readings that a line connects. A tab in the background asks about once a minute.
const GAP_MS: u64 = 150_000;

/// The figures of one reading. Those that could not be read are None.
#[derive(Debug, Clone, Copy, Default)]
pub struct Figures {
    pub in_contact: Option<u64>,
    pub to_send: Option<u64>,
    /// Number of all events at this site.
    pub events: Option<u64>,
}

struct Sample {
    at_ms: u64,
    figures: Figures,
    /// New events a minute, up to this reading.
    rate: Option<u64>,
}

#[derive(Default)]
pub struct Trend(VecDeque<Sample>);

#[derive(Debug, Default)]
pub struct Plots {
    /// Time from the left edge of each plot to the right.
    pub span_ms: u64,
    pub in_contact: Series,
    pub to_send: Series,
    pub rates: Series,
    /// New events a minute now. None if this is the only reading.
    pub rate: Option<u64>,
}

impl Trend {
    /// Adds a reading, and returns the plots that end with it. `at_ms` must never go back.
    pub fn add(&mut self, at_ms: u64, figures: Figures) -> Plots {
        self.0.retain(|sample| at_ms - sample.at_ms <= HOUR_MS);
        let recent = self.0.iter().rfind(|sample| at_ms - sample.at_ms >= MINUTE_MS);
        let rate = recent.or(self.0.front()).and_then(|earlier| {
            let new = figures.events?.saturating_sub(earlier.figures.events?);
            let took_ms = Some(at_ms - earlier.at_ms).filter(|ms| *ms > 0)?;
            Some(new.saturating_mul(MINUTE_MS).div_ceil(took_ms))
        });
        // Refresh can read many times a second.
        if self.0.len() > 1 && self.0.iter().nth_back(1).is_some_and(|sample| at_ms - sample.at_ms < 1_000) {
            self.0.pop_back();
        }
        self.0.push_back(Sample { at_ms, figures, rate });
        Plots {
            span_ms: self.0.front().map_or(0, |first| at_ms - first.at_ms),
            in_contact: self.series(at_ms, |sample| sample.figures.in_contact),
            to_send: self.series(at_ms, |sample| sample.figures.to_send),
            rates: self.series(at_ms, |sample| sample.rate),
            rate,
        }
    }

    /// Returns one figure, with a point for every second step at most.
    fn series(&self, now_ms: u64, figure: impl Fn(&Sample) -> Option<u64>) -> Series {
        let span_ms = self.0.front().map_or(0, |first| now_ms - first.at_ms).max(1);
        let (mut series, mut last_ms) = (Series::new(), None);
        for sample in &self.0 {
            let step = WIDTH - (now_ms - sample.at_ms) * (WIDTH / 2) / span_ms * 2;
            let continues = last_ms.is_some_and(|last_ms| sample.at_ms - last_ms <= GAP_MS);
            last_ms = figure(sample).map(|_| sample.at_ms);
            match (figure(sample), series.last_mut().filter(|_| continues)) {
                (None, _) => {}
                (Some(value), None) => series.push(vec![(step, value)]),
                (Some(value), Some(stretch)) => {
                    stretch.pop_if(|(last, _)| *last == step);
                    stretch.push((step, value));
                }
            }
        }
        series
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn figures(events: u64) -> Figures {
        Figures { in_contact: Some(1), to_send: None, events: Some(events) }
    }

    #[test]
    fn plots_cover_the_last_hour() {
        let mut trend = Trend::default();
        assert_eq!(trend.add(0, figures(0)).rate, None);
        let plots = (1..=3_000).map(|n| trend.add(n * 3_000, figures(n * 6))).last().unwrap();
        assert_eq!((plots.span_ms, plots.rate, plots.to_send.len()), (HOUR_MS, Some(120), 0));
        assert!(matches!(plots.rates.as_slice(), [stretch] if stretch.len() == 61 && stretch[0] == (0, 120)));
        assert_eq!(trend.0.len(), 1_201);
    }

    #[test]
    fn time_without_readings_is_a_gap() {
        let mut trend = Trend::default();
        let plots = [0, 60_000, 540_000, 600_000].map(|at_ms| trend.add(at_ms, figures(5)));
        assert_eq!(plots[3].in_contact, [[(0, 1), (12, 1)], [(108, 1), (120, 1)]]);
    }
}
