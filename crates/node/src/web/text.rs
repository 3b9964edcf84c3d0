//! Names, times and numbers for people.
//!
//! Invariant: text that comes from a site is escaped, cut to a maximum length, isolated in its writing direction, and
//! has no control characters.

use gundb_core::Hlc;
use gundb_core::restamp::duration_text;
use maud::{Markup, html};

/// Maximum characters of a name.
const NAME_MAX: usize = 60;
/// Maximum characters of a longer text, such as an error.
const TEXT_MAX: usize = 400;

/// Shows a name of a site, stream, view or key.
pub fn name(name: &str) -> Markup {
    html! { bdi { (visible(name, NAME_MAX)) } }
}

/// Shows a sentence that may contain names, such as an error.
pub fn sentence(text: &str) -> Markup {
    html! { bdi { (visible(text, TEXT_MAX)) } }
}

/// Shows the value of a column.
pub fn value(value: Option<&str>) -> Markup {
    value.map_or_else(|| html! { i { "null" } }, sentence)
}

/// Shows a statement in full. Characters that would hide or turn a part of it are replaced.
pub fn statement(text: &str) -> Markup {
    html! { pre { (visible(&text.replace(turns, "\u{fffd}"), usize::MAX)) } }
}

/// Returns true for characters that change the direction of writing.
pub fn turns(c: char) -> bool {
    matches!(c, '\u{200e}' | '\u{200f}' | '\u{202a}'..='\u{202e}' | '\u{2066}'..='\u{2069}')
}

/// Returns a name for places without markup, such as the title. Leaves out characters that change the direction.
pub fn plain(name: &str) -> String {
    visible(&name.replace(turns, ""), NAME_MAX)
}

fn visible(text: &str, max: usize) -> String {
    let mut shown: String =
        text.chars().take(max).map(|c| if c.is_control() && c != '\n' { '\u{fffd}' } else { c }).collect();
    if text.chars().nth(max).is_some() {
        shown.push('…');
    }
    shown
}

/// Formats a number with separators: `12,431`.
pub fn number(number: u64) -> String {
    let digits = number.to_string();
    let mut text = String::new();
    for (at, digit) in digits.chars().enumerate() {
        if at > 0 && (digits.len() - at).is_multiple_of(3) {
            text.push(',');
        }
        text.push(digit);
    }
    text
}

/// Formats a count with its noun: `12,431 events`.
pub fn count(count: u64, noun: &str) -> String {
    format!("{} {noun}{}", number(count), if count == 1 { "" } else { "s" })
}

/// Formats the time since a moment, both in milliseconds since 1970: `3 minutes`.
pub fn age(now_ms: u64, then_ms: u64) -> String {
    duration_text(now_ms.saturating_sub(then_ms))
}

/// Formats a size: `118.3 MB`.
pub fn bytes(bytes: u64) -> String {
    match [(1e9, "GB"), (1e6, "MB"), (1e3, "kB")].into_iter().find(|(unit, _)| bytes as f64 >= *unit) {
        Some((unit, name)) => format!("{:.1} {name}", bytes as f64 / unit),
        None => count(bytes, "byte"),
    }
}

/// Formats the time of a stamp: `2026-12-12 14:03:07 UTC`.
pub fn moment(hlc: Hlc) -> String {
    format!("{} {}", hlc.time_text().split('T').next().unwrap_or_default(), time_of_day(hlc.millis()))
}

/// Formats the time of day of a moment in UTC: `10:32:04 UTC`.
pub fn time_of_day(ms: u64) -> String {
    let seconds = ms / 1_000 % 86_400;
    format!("{:02}:{:02}:{:02} UTC", seconds / 3_600, seconds / 60 % 60, seconds % 60)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_stay_text() {
        assert_eq!(name("<img src=x onerror=\"a\">").0, "<bdi>&lt;img src=x onerror=&quot;a&quot;&gt;</bdi>");
        assert_eq!(name("a\u{0}\u{1b}b").0, "<bdi>a\u{fffd}\u{fffd}b</bdi>");
        assert_eq!(name(&"x".repeat(10_000)).0.chars().count(), "<bdi></bdi>".len() + NAME_MAX + 1);
        assert_eq!(plain("ab\u{202e}c"), "abc");
    }

    #[test]
    fn numbers_and_times_are_readable() {
        assert_eq!([0, 999, 1_000, 12_431_877].map(number), ["0", "999", "1,000", "12,431,877"]);
        assert_eq!([count(1, "event"), count(1_204, "event")], ["1 event", "1,204 events"]);
        assert_eq!(age(200_000, 20_000), "3 minutes");
        assert_eq!(age(0, 20_000), "0 seconds");
        assert_eq!(time_of_day(1_000 * (86_400 * 3 + 37_924)), "10:32:04 UTC");
    }
}
