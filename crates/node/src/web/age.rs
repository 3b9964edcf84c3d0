//! The age of a reading, as pages show it.
//!
//! Invariant: a page with an old reading says so in its heading, and gives no good news.

use std::time::Duration;

use gundb_core::milliseconds::duration_text;
use maud::{Markup, html};

/// Age from which a reading no longer describes the present.
const FRESH_MAX: Duration = Duration::from_secs(10);

/// The age of a reading.
#[derive(Debug, Clone, Copy)]
pub struct Age {
    /// Time since the reading began.
    pub elapsed: Duration,
    /// True if a later reading has failed or does not end.
    pub is_superseded: bool,
}

impl Age {
    pub fn is_old(self) -> bool {
        self.is_superseded || self.elapsed > FRESH_MAX
    }

    /// Shows a page's heading. The script replaces it if no newer one has come after `data-fresh` milliseconds.
    pub fn heading(self, text: &str, is_good_news: bool) -> Markup {
        html! {
            @if self.is_old() {
                h1 {
                    "Old reading "
                    small { "From " (duration_text(self.elapsed.as_millis() as u64)) " ago" @if !is_good_news { ": " (text) } }
                }
            } @else {
                h1 data-fresh=(FRESH_MAX.saturating_sub(self.elapsed).as_millis()) { (text) }
            }
        }
    }
}
