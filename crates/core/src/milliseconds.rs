//! Times and durations in milliseconds, and their texts for messages.

use crate::quantity::quantity;
use crate::timestamp::Micros;

/// Milliseconds of a day.
pub const DAY_MS: u64 = 86_400_000;

/// Formats a duration for people, in the largest unit of which there are at least two: `3 years`, `36 hours`.
pub fn duration_text(ms: u64) -> String {
    const UNITS: [(&str, u64); 4] = [("years", 31_557_600), ("days", 86_400), ("hours", 3_600), ("minutes", 60)];
    let seconds = ms / 1_000;
    let unit = UNITS.into_iter().find(|(_, length)| seconds >= 2 * length);
    unit.map_or_else(|| quantity(seconds, "second"), |(name, length)| format!("{} {name}", seconds / length))
}

/// Formats milliseconds since 1970 as a time in whole seconds.
pub(crate) fn time_text(ms: u64) -> String {
    let micros = (ms / 1_000).cast_signed().checked_mul(1_000_000).and_then(Micros::new);
    micros.map_or_else(|| "an unknown time".to_owned(), |micros| micros.to_string())
}

#[cfg(test)]
mod tests {
    use super::duration_text;

    const YEAR: u64 = 31_557_600_000;

    #[test]
    fn durations_use_the_largest_unit_that_fits_twice() {
        let told = [YEAR * 3, YEAR, 36 * 3_600_000, 3_600_000, 119_999, 0].map(duration_text);
        assert_eq!(told, ["3 years", "365 days", "36 hours", "60 minutes", "119 seconds", "0 seconds"]);
    }
}
