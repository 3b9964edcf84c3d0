//! Intervals as PostgreSQL has them: months, days and microseconds, each with its own sign.

use std::cmp::Ordering;
use std::fmt;

/// Microseconds of a second.
pub(crate) const SECOND: i64 = 1_000_000;
pub(crate) const MINUTE: i64 = 60 * SECOND;
pub(crate) const HOUR: i64 = 60 * MINUTE;
pub(crate) const DAY: i64 = 24 * HOUR;

/// An interval.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Hash)]
pub struct Interval {
    pub(crate) months: i32,
    pub(crate) days: i32,
    pub(crate) micros: i64,
}

impl Interval {
    pub(crate) const fn of_micros(micros: i64) -> Interval {
        Interval { months: 0, days: 0, micros }
    }

    /// Returns the microseconds by which intervals compare. A month has 30 days, and a day 24 hours.
    pub(crate) fn length(self) -> i128 {
        (i128::from(self.months) * 30 + i128::from(self.days)) * i128::from(DAY) + i128::from(self.micros)
    }

    pub(crate) fn plus(self, other: Interval) -> Option<Interval> {
        Some(Interval {
            months: self.months.checked_add(other.months)?,
            days: self.days.checked_add(other.days)?,
            // From PostgreSQL 17 on, the ends of the range stand for infinity.
            micros: self.micros.checked_add(other.micros).filter(|micros| micros.unsigned_abs() < 1 << 62)?,
        })
    }

    pub(crate) fn times(self, factor: i64) -> Option<Interval> {
        let narrow = |part: i32| i32::try_from(factor.checked_mul(part.into())?).ok();
        let micros = self.micros.checked_mul(factor)?;
        Interval { months: narrow(self.months)?, days: narrow(self.days)?, micros }.plus(Interval::default())
    }

    /// Multiplies or divides each part. Fractions of months become days, and those of days microseconds.
    pub(crate) fn scaled(self, scale: impl Fn(f64) -> f64) -> Option<Interval> {
        let to_millionths = |value: f64| (value * 1e6).round_ties_even() / 1e6;
        let (months, days) = (scale(self.months.into()), scale(self.days.into()));
        let days_of_months = to_millionths(months.fract() * 30.0);
        let seconds = to_millionths((days.fract() + days_of_months - days_of_months.trunc()) * 86_400.0);
        let days_of_seconds = (seconds / 86_400.0).trunc();
        let micros = scale(self.micros as f64) + (seconds - days_of_seconds * 86_400.0) * 1e6;
        let narrow = |part: f64| (part.abs() < i32::MAX.into()).then_some(part as i32);
        let days = narrow(days.trunc() + days_of_months.trunc() + days_of_seconds)?;
        Interval { months: narrow(months)?, days, micros: micros.round_ties_even() as i64 }.plus(Interval::default())
    }

    /// Reads `1 day 2 hours`, `15min`, `-3 days +04:05:06.5` or `PT15M`. Only hours and less may have a fraction.
    pub fn read(text: &str) -> Option<Interval> {
        if text.starts_with('P') {
            return Interval::of_span(text.parse().ok()?);
        }
        let (text, mut all) = (text.to_ascii_lowercase(), None::<Interval>);
        let mut words = text.split_ascii_whitespace();
        while let Some(word) = words.next() {
            let (number, name) = word.split_at(word.find(char::is_alphabetic).unwrap_or(word.len()));
            let part = match name {
                "" if number.contains(':') => Interval::of_clock(number)?,
                "" => amount(number, unit(words.next().or(all.is_none().then_some("s"))?)?)?,
                name => amount(number, unit(name)?)?,
            };
            all = Some(all.unwrap_or_default().plus(part)?);
        }
        all
    }

    /// Reads `04:05` or `-04:05:06.5`.
    pub(crate) fn of_clock(text: &str) -> Option<Interval> {
        let mut parts = text.strip_prefix(['+', '-']).unwrap_or(text).splitn(3, ':');
        let hours: u32 = parts.next()?.parse().ok()?;
        let minutes = parts.next()?.parse().ok().filter(|minutes| (0..60).contains(minutes))?;
        let seconds = amount(parts.next().unwrap_or("0"), Interval::of_micros(SECOND));
        let seconds = seconds.filter(|seconds| (0..MINUTE).contains(&seconds.micros))?;
        let whole = Interval::of_micros(MINUTE).times(i64::checked_add(i64::from(hours) * 60, minutes)?)?;
        whole.plus(seconds)?.times(if text.starts_with('-') { -1 } else { 1 })
    }

    fn of_span(span: jiff::Span) -> Option<Interval> {
        let parts = [
            (span.get_years().into(), "y"),
            (span.get_months().into(), "mon"),
            (span.get_weeks().into(), "w"),
            (span.get_days().into(), "d"),
            (span.get_hours().into(), "h"),
            (span.get_minutes(), "m"),
            (span.get_seconds(), "s"),
            (span.get_milliseconds(), "ms"),
            (span.get_microseconds().checked_add(i64::from(span.get_nanoseconds() > 500))?, "us"),
        ];
        parts.into_iter().try_fold(Interval::default(), |all, (count, name)| all.plus(unit(name)?.times(count)?))
    }

    /// Returns the microseconds without their sign, as in `04:05:06.5`.
    pub(crate) fn clock(self) -> String {
        let [hours, minutes, seconds, fraction] =
            [self.micros / HOUR, self.micros / MINUTE % 60, self.micros / SECOND % 60, self.micros % SECOND]
                .map(i64::abs);
        let fraction = format!(".{fraction:06}");
        format!("{hours:02}:{minutes:02}:{seconds:02}{}", fraction.trim_end_matches(['0', '.']))
    }
}

fn unit(name: &str) -> Option<Interval> {
    let (months, days, micros) = match name.strip_suffix('s').filter(|rest| rest.len() > 1).unwrap_or(name) {
        "year" | "yr" | "y" => (12, 0, 0),
        "month" | "mon" => (1, 0, 0),
        "week" | "w" => (0, 7, 0),
        "day" | "d" => (0, 1, 0),
        "hour" | "hr" | "h" => (0, 0, HOUR),
        "minute" | "min" | "m" => (0, 0, MINUTE),
        "second" | "sec" | "s" => (0, 0, SECOND),
        "millisecond" | "msec" | "ms" => (0, 0, 1_000),
        "microsecond" | "usec" | "us" => (0, 0, 1),
        _ => return None,
    };
    Some(Interval { months, days, micros })
}

fn amount(number: &str, unit: Interval) -> Option<Interval> {
    let (whole, fraction) = number.split_once('.').unwrap_or((number, ""));
    let fraction = format!("0.{fraction}").parse::<f64>().ok().filter(|part| *part == 0.0 || unit.micros > 0)?;
    let micros = (fraction * unit.micros as f64).round_ties_even() as i64;
    unit.times(whole.parse().ok()?)?.plus(Interval::of_micros(if whole.starts_with('-') { -micros } else { micros }))
}

impl Ord for Interval {
    fn cmp(&self, other: &Interval) -> Ordering {
        (self.length(), self.months, self.days).cmp(&(other.length(), other.months, other.days))
    }
}

impl PartialOrd for Interval {
    fn partial_cmp(&self, other: &Interval) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

impl fmt::Display for Interval {
    /// Prints the interval in the IntervalStyle `postgres`.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (mut parts, mut plus) = (Vec::new(), "");
        for (count, name) in [(self.months / 12, "year"), (self.months % 12, "mon"), (self.days, "day")] {
            if count != 0 {
                let plural = if count == 1 { "" } else { "s" };
                parts.push(format!("{}{count} {name}{plural}", if count > 0 { plus } else { "" }));
                plus = if count < 0 { "+" } else { "" };
            }
        }
        if parts.is_empty() || self.micros != 0 {
            parts.push(format!("{}{}", if self.micros < 0 { "-" } else { plus }, self.clock()));
        }
        f.write_str(&parts.join(" "))
    }
}
