//! Timestamps and days, read from the texts that programs write.
//!
//! Invariant: a text is read as PostgreSQL's `timestamptz` and `date` read it, or not at all. Texts whose meaning
//! depends on the reader (a time without an offset, the name of a time zone) are refused, so every site reads the same.

use std::fmt;
use std::ops::RangeInclusive;
use std::str::FromStr;

use time::{Date, Duration, Month, PrimitiveDateTime, Time};

use crate::hlc::Hlc;

/// Microseconds since 1970-01-01 UTC, within the years 1 to 9999.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Default)]
pub struct Micros(i64);

/// Days since 1970-01-01, within the years 1 to 9999.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Days(i32);

/// A unit of `date_trunc`.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum TimeUnit {
    Second,
    Minute,
    Hour,
    Day,
    Week,
    Month,
    Quarter,
    Year,
}

/// Reason why a text is not a time or a day.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum TimeProblem {
    /// The text does not begin with a date.
    #[error("it does not begin with a date")]
    Unreadable,
    /// A date without a time of day.
    #[error("the time of day is missing")]
    NoTimeOfDay,
    /// A time without an offset, whose meaning depends on where it is read.
    #[error("the offset is missing")]
    NoOffset,
    /// The name of a time zone, whose offset depends on the version of the time zone database.
    #[error("the name of a time zone is not an offset")]
    ZoneName,
    /// A date that does not exist.
    #[error("there is no such day")]
    Day,
    /// Hours, minutes or seconds out of range.
    #[error("there is no such time of day")]
    TimeOfDay,
    /// An offset out of range.
    #[error("there is no such offset")]
    Offset,
    /// More text after the time and its offset.
    #[error("there is more text after the offset")]
    Trailing,
    /// A year outside of 1 to 9999.
    #[error("the year must be from 1 to 9999")]
    Year,
}

const UNIX_EPOCH: PrimitiveDateTime = match Date::from_ordinal_date(1970, 1) {
    Ok(date) => PrimitiveDateTime::new(date, Time::MIDNIGHT),
    Err(_) => panic!("1970 has a first day"),
};
const EPOCH_JULIAN_DAY: i32 = UNIX_EPOCH.date().to_julian_day();
const SECONDS_OF_DAY: u32 = 86_400;
const MICROS_OF_SECOND: i64 = 1_000_000;
const MICROS_OF_DAY: i64 = SECONDS_OF_DAY as i64 * MICROS_OF_SECOND;

impl Micros {
    /// Creates a time from microseconds since 1970. None outside of the years 1 to 9999.
    pub fn new(micros: i64) -> Option<Micros> {
        let at = UNIX_EPOCH.checked_add(Duration::microseconds(micros))?;
        (1..=9999).contains(&at.year()).then_some(Micros(micros))
    }

    /// Microseconds since 1970.
    pub fn get(self) -> i64 {
        self.0
    }

    /// Reads a date or a time as `timestamp` does: as it is written, whatever the offset.
    pub(crate) fn read_local(text: &str) -> Option<Micros> {
        let Written { day, time, .. } = Written::read(text).ok()?;
        time.map_or(Some(day.midnight()), |time| Micros::new(seconds(day, &time, 0) * MICROS_OF_SECOND + time.micros()))
    }

    /// The day in UTC.
    pub(crate) fn day(self) -> Days {
        Days(self.0.div_euclid(MICROS_OF_DAY) as i32)
    }

    /// The beginning of the unit in UTC that contains this time.
    pub(crate) fn truncated(self, unit: TimeUnit) -> Micros {
        let date = UNIX_EPOCH.saturating_add(Duration::microseconds(self.0)).date();
        let since_first_of = |month: Month| {
            Date::from_calendar_date(date.year(), month, 1).map_or(0, |first| date.ordinal() - first.ordinal())
        };
        let days = match unit {
            TimeUnit::Second => return Micros(self.0 - self.0.rem_euclid(MICROS_OF_SECOND)),
            TimeUnit::Minute => return Micros(self.0 - self.0.rem_euclid(60 * MICROS_OF_SECOND)),
            TimeUnit::Hour => return Micros(self.0 - self.0.rem_euclid(3_600 * MICROS_OF_SECOND)),
            TimeUnit::Day => 0,
            TimeUnit::Week => date.weekday().number_days_from_monday().into(),
            TimeUnit::Month => since_first_of(date.month()),
            TimeUnit::Quarter => since_first_of(date.month().nth_prev((u8::from(date.month()) - 1) % 3)),
            TimeUnit::Year => since_first_of(Month::January),
        };
        // The year 1 begins on a Monday.
        Days(self.day().0 - i32::from(days)).midnight()
    }
}

impl Days {
    /// Days since 1970.
    pub fn get(self) -> i32 {
        self.0
    }

    /// The beginning of the day in UTC.
    pub(crate) fn midnight(self) -> Micros {
        Micros(i64::from(self.0) * MICROS_OF_DAY)
    }
}

impl fmt::Display for Micros {
    /// Prints `2026-11-23T00:41:07.5Z`, with only as many digits of a second as needed.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let at = UNIX_EPOCH.saturating_add(Duration::microseconds(self.0));
        let (hour, minute, second, micro) = at.as_hms_micro();
        let (year, month, day) = (at.year(), u8::from(at.month()), at.day());
        write!(f, "{year:04}-{month:02}-{day:02}T{hour:02}:{minute:02}:{second:02}")?;
        if micro > 0 {
            let fraction = format!("{micro:06}");
            write!(f, ".{}", fraction.trim_end_matches('0'))?;
        }
        f.write_str("Z")
    }
}

impl fmt::Display for Days {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let date = UNIX_EPOCH.saturating_add(Duration::days(i64::from(self.0))).date();
        write!(f, "{:04}-{:02}-{:02}", date.year(), u8::from(date.month()), date.day())
    }
}

impl FromStr for Micros {
    type Err = TimeProblem;

    /// Reads ISO 8601 (with `T` or a space, also without separators or seconds) and the dates of HTTP and e-mail, each
    /// with an offset. More than six digits of a second are rounded as in PostgreSQL. A stamp is read as its time.
    fn from_str(text: &str) -> Result<Micros, TimeProblem> {
        let Written { day, time, offset } = Written::read(text)?;
        let time = time.ok_or(TimeProblem::NoTimeOfDay)?;
        let micros = seconds(day, &time, offset.ok_or(TimeProblem::NoOffset)?) * MICROS_OF_SECOND + time.micros();
        Micros::new(micros).ok_or(TimeProblem::Year)
    }
}

impl FromStr for Days {
    type Err = TimeProblem;

    /// Reads a date, or the date part of a time as it is written, whatever the offset.
    fn from_str(text: &str) -> Result<Days, TimeProblem> {
        Written::read(text).map(|written| written.day)
    }
}

/// Converts a time to a text that sorts by time: in UTC, without the final `Z`, with all digits of the second. None if
/// the text is not a time with an offset, or if it is a stamp, which sorts by time already.
pub(crate) fn sortable(text: &str) -> Option<String> {
    let Written { day, time, offset } = Written::read(text).ok()?;
    let time = time.filter(|_| time_of_stamp(text).is_none())?;
    let whole = Micros::new(seconds(day, &time, offset?) * MICROS_OF_SECOND)?.to_string();
    let (whole, fraction) = (whole.trim_end_matches('Z'), time.fraction.trim_end_matches('0'));
    Some(if fraction.is_empty() { whole.to_owned() } else { format!("{whole}.{fraction}") })
}

/// Seconds since 1970, without their fraction.
fn seconds(day: Days, time: &TimeOfDay<'_>, offset: i32) -> i64 {
    i64::from(day.0) * i64::from(SECONDS_OF_DAY) + i64::from(time.seconds) - i64::from(offset)
}

/// The time of a stamp, which ends in `Z-` and its counter: `2026-11-23T00:41:07.123Z-0005`.
fn time_of_stamp(text: &str) -> Option<&str> {
    let (time, _) = text.rsplit_once('-').filter(|(time, _)| time.ends_with('Z'))?;
    text.parse::<Hlc>().is_ok().then_some(time)
}

/// The parts of a date or a time, as written.
struct Written<'a> {
    day: Days,
    time: Option<TimeOfDay<'a>>,
    /// Seconds east of UTC.
    offset: Option<i32>,
}

struct TimeOfDay<'a> {
    /// Seconds since midnight. A day has 86,400: a leap second is the first of the next minute.
    seconds: u32,
    /// The digits after the point.
    fraction: &'a str,
    /// True if the time is written without colons.
    is_run_together: bool,
}

impl TimeOfDay<'_> {
    /// The fraction of the second in microseconds, up to a whole second. It is rounded as in PostgreSQL: through a
    /// binary fraction, half to even.
    fn micros(&self) -> i64 {
        if self.fraction.is_empty() {
            return 0;
        }
        let fraction: f64 = format!("0.{}", self.fraction).parse().unwrap_or_default();
        (fraction * MICROS_OF_SECOND as f64).round_ties_even() as i64
    }
}

impl<'a> Written<'a> {
    fn read(text: &'a str) -> Result<Written<'a>, TimeProblem> {
        let text = time_of_stamp(text).unwrap_or(text).trim_matches(' ');
        let ((year, month, day), rest) = iso_date(text).or_else(|| mail_date(text)).ok_or(TimeProblem::Unreadable)?;
        let month = u8::try_from(month).ok().and_then(|month| Month::try_from(month).ok()).ok_or(TimeProblem::Day)?;
        let date = Date::from_calendar_date(year as i32, month, day as u8).map_err(|_| TimeProblem::Day)?;
        if year == 0 {
            return Err(TimeProblem::Year);
        }
        let day = Days(date.to_julian_day() - EPOCH_JULIAN_DAY);
        let (time, rest) = time_of_day(rest)?;
        // PostgreSQL reads only some of the texts that have colons in the offset but not in the time.
        if rest.contains(':') && time.as_ref().is_some_and(|time| time.is_run_together) {
            return Err(TimeProblem::Trailing);
        }
        Ok(Written { day, time, offset: offset(rest.trim_start_matches(' '))? })
    }
}

/// Reads a number with one of these counts of digits. Returns it with the text after it.
fn number(text: &str, digits: RangeInclusive<usize>) -> Option<(u32, &str)> {
    let length = text.bytes().take_while(u8::is_ascii_digit).count();
    let (number, rest) = text.split_at_checked(length)?;
    digits.contains(&length).then(|| number.parse().ok())?.map(|number| (number, rest))
}

fn colon_and_number(text: &str) -> Option<(u32, &str)> {
    number(text.strip_prefix(':')?, 1..=2)
}

/// Year, month and day, and the text after them.
type YearMonthDay<'a> = ((u32, u32, u32), &'a str);

/// `2026-11-23`, `20261123`.
fn iso_date(text: &str) -> Option<YearMonthDay<'_>> {
    if let Some((all, rest)) = number(text, 8..=8) {
        return Some(((all / 10_000, all / 100 % 100, all % 100), rest));
    }
    let (year, rest) = number(text, 4..=4)?;
    let (month, rest) = number(rest.strip_prefix('-')?, 1..=2)?;
    let (day, rest) = number(rest.strip_prefix('-')?, 1..=2)?;
    Some(((year, month, day), rest))
}

/// `Mon, 23 Nov 2026`, as HTTP (RFC 9110) and e-mail (RFC 5322) write it.
fn mail_date(text: &str) -> Option<YearMonthDay<'_>> {
    const WEEKDAYS: [&str; 7] = ["Mon", "Tue", "Wed", "Thu", "Fri", "Sat", "Sun"];
    const MONTHS: [&str; 12] = ["Jan", "Feb", "Mar", "Apr", "May", "Jun", "Jul", "Aug", "Sep", "Oct", "Nov", "Dec"];
    let text = match text.split_once(", ") {
        Some((weekday, rest)) if WEEKDAYS.contains(&weekday) => rest,
        _ => text,
    };
    let (day, rest) = number(text, 1..=2)?;
    let (name, rest) = rest.strip_prefix(' ')?.split_once(' ')?;
    let month = MONTHS.iter().position(|month| *month == name)? as u32 + 1;
    let (year, rest) = number(rest, 4..=4)?;
    Some(((year, month, day), rest))
}

/// Reads `T21:32:50.123`, ` 21:32` or `T213250`. None if something else follows the date.
fn time_of_day(text: &str) -> Result<(Option<TimeOfDay<'_>>, &str), TimeProblem> {
    let rest = text.strip_prefix(['T', 't', ' ']).unwrap_or_default().trim_start_matches(' ');
    if !rest.starts_with(|first: char| first.is_ascii_digit()) {
        // PostgreSQL, too, would take a minus here for a part of the date.
        return match text.chars().next() {
            Some('T' | 't') => Err(TimeProblem::TimeOfDay),
            Some('-') => Err(TimeProblem::Unreadable),
            _ => Ok((None, text)),
        };
    }
    // A time without separators needs a `T` before it: after a space it could be any number.
    let run_together = |digits| number(rest, digits..=digits).filter(|_| !text.starts_with(' '));
    let is_run_together = run_together(4).or(run_together(6)).is_some();
    let (hour, minute, second, has_seconds, rest) = if let Some((all, rest)) = run_together(6) {
        (all / 10_000, all / 100 % 100, all % 100, true, rest)
    } else if let Some((all, rest)) = run_together(4) {
        (all / 100, all % 100, 0, false, rest)
    } else {
        let (hour, rest) = number(rest, 1..=2).ok_or(TimeProblem::TimeOfDay)?;
        let (minute, rest) = colon_and_number(rest).ok_or(TimeProblem::TimeOfDay)?;
        match colon_and_number(rest) {
            Some((second, rest)) => (hour, minute, second, true, rest),
            None => (hour, minute, 0, false, rest),
        }
    };
    let after_point = rest.strip_prefix('.').filter(|_| has_seconds);
    let (fraction, rest) =
        match after_point.filter(|rest| !is_run_together || rest.starts_with(|first: char| first.is_ascii_digit())) {
            Some(rest) => rest.split_at(rest.bytes().take_while(u8::is_ascii_digit).count()),
            None => ("", rest),
        };
    let time = TimeOfDay { seconds: hour * 3600 + minute * 60 + second, fraction, is_run_together };
    let micros = i64::from(time.seconds) * MICROS_OF_SECOND + time.micros();
    // 24:00:00 is allowed: it is the first moment of the next day.
    let is_in_day = minute < 60 && second <= 60 && micros <= i64::from(SECONDS_OF_DAY) * MICROS_OF_SECOND;
    if is_in_day { Ok((Some(time), rest)) } else { Err(TimeProblem::TimeOfDay) }
}

/// Reads `Z`, `UTC`, `GMT`, `+05`, `+0530` or `+05:30`. Returns seconds east of UTC, or None if no text is left.
fn offset(text: &str) -> Result<Option<i32>, TimeProblem> {
    const HOURS_MAX: u32 = 15;
    if text.is_empty() {
        return Ok(None);
    }
    if ["Z", "UTC", "GMT"].iter().any(|zone| text.eq_ignore_ascii_case(zone)) {
        return Ok(Some(0));
    }
    let Some(rest) = text.strip_prefix(['+', '-']) else {
        let is_name = text.starts_with(|first: char| first.is_ascii_alphabetic());
        return Err(if is_name { TimeProblem::ZoneName } else { TimeProblem::Trailing });
    };
    let (hours, minutes, seconds, rest) = match number(rest, 3..=4) {
        Some((both, rest)) => (both / 100, both % 100, 0, rest),
        None => {
            let (hours, rest) = number(rest, 1..=2).ok_or(TimeProblem::Offset)?;
            let after_colon = |text| colon_and_number(text).unwrap_or((0, text));
            let (minutes, rest) = after_colon(rest);
            let (seconds, rest) = after_colon(rest);
            (hours, minutes, seconds, rest)
        }
    };
    if !rest.is_empty() {
        return Err(TimeProblem::Trailing);
    }
    if hours > HOURS_MAX || minutes >= 60 || seconds >= 60 {
        return Err(TimeProblem::Offset);
    }
    let east = (hours * 3600 + minutes * 60 + seconds) as i32;
    Ok(Some(if text.starts_with('-') { -east } else { east }))
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Texts as programs write them, and how PostgreSQL 15 and 18 read them.
    const READ: [(&str, &str); 31] = [
        ("2026-12-22T21:32:50.123Z", "2026-12-22T21:32:50.123Z"),
        ("2026-12-22T21:32:50.123456+00:00", "2026-12-22T21:32:50.123456Z"),
        ("2026-12-22T21:32:50.1234567Z", "2026-12-22T21:32:50.123457Z"),
        ("2026-12-22T21:32:50.123456789Z", "2026-12-22T21:32:50.123457Z"),
        // Rounded half to even, through a binary fraction.
        ("2026-12-22T21:32:50.1234565Z", "2026-12-22T21:32:50.123456Z"),
        ("2026-12-22T21:32:50.0000005Z", "2026-12-22T21:32:50Z"),
        ("2026-12-22T21:32:50.0000015Z", "2026-12-22T21:32:50.000002Z"),
        ("2026-12-22T23:59:59.9999999Z", "2026-12-23T00:00:00Z"),
        ("2026-12-22T21:32:50.Z", "2026-12-22T21:32:50Z"),
        ("2026-12-22T21:32:50.000+0530", "2026-12-22T16:02:50Z"),
        ("2026-12-22T21:32:50+530", "2026-12-22T16:02:50Z"),
        ("2026-12-22T21:32:50-08", "2026-12-23T05:32:50Z"),
        ("2026-12-22T21:32:50+15:59:59", "2026-12-22T05:32:51Z"),
        ("2026-12-22T21:32Z", "2026-12-22T21:32:00Z"),
        ("2026-12-22 21:32:50+00", "2026-12-22T21:32:50Z"),
        ("2026-12-22 21:32:50 +0000", "2026-12-22T21:32:50Z"),
        ("2026-12-22 21:32:50 UTC", "2026-12-22T21:32:50Z"),
        ("2026-12-22t21:32:50z", "2026-12-22T21:32:50Z"),
        ("2026-1-2 9:05:07Z", "2026-01-02T09:05:07Z"),
        ("20261222T213250Z", "2026-12-22T21:32:50Z"),
        ("20261222T213250.5+0100", "2026-12-22T20:32:50.5Z"),
        ("20261222T2132Z", "2026-12-22T21:32:00Z"),
        ("Tue, 22 Dec 2026 21:32:50 GMT", "2026-12-22T21:32:50Z"),
        ("Tue, 22 Dec 2026 21:32:50 +0100", "2026-12-22T20:32:50Z"),
        ("2 Dec 2026 21:32 +0100", "2026-12-02T20:32:00Z"),
        ("2026-12-22T24:00:00Z", "2026-12-23T00:00:00Z"),
        ("2026-12-31T23:59:60Z", "2027-01-01T00:00:00Z"),
        ("2026-12-22T21:32:60.5Z", "2026-12-22T21:33:00.5Z"),
        ("0001-01-01T00:00:00Z", "0001-01-01T00:00:00Z"),
        ("9999-12-31T23:59:59.999999Z", "9999-12-31T23:59:59.999999Z"),
        // A stamp.
        ("2026-11-23T00:41:07.123Z-0005", "2026-11-23T00:41:07.123Z"),
    ];

    const REFUSED: [(&str, TimeProblem); 32] = [
        ("", TimeProblem::Unreadable),
        ("yesterday", TimeProblem::Unreadable),
        ("infinity", TimeProblem::Unreadable),
        ("1798061570", TimeProblem::Unreadable),
        ("22.12.2026 21:32:50Z", TimeProblem::Unreadable),
        ("20261222-01", TimeProblem::Unreadable),
        ("2026-12-22", TimeProblem::NoTimeOfDay),
        ("2026-12-22Z", TimeProblem::NoTimeOfDay),
        ("2026-12-22T21:32:50.123", TimeProblem::NoOffset),
        ("2026-12-22 21:32:50 Europe/Berlin", TimeProblem::ZoneName),
        ("2026-12-22 21:32:50 CET", TimeProblem::ZoneName),
        ("2026-12-22T21:32:50GMT+1", TimeProblem::ZoneName),
        ("2026-12-22T21:32:50+01:00[Europe/Berlin]", TimeProblem::Trailing),
        ("2026-12-22 21:32:50 +0000 UTC", TimeProblem::Trailing),
        ("2026-12-22T21:32:50,123Z", TimeProblem::Trailing),
        ("2026-12-22T21:32.5Z", TimeProblem::Trailing),
        ("20261222T213250-03:30", TimeProblem::Trailing),
        ("20261222T213250.Z", TimeProblem::Trailing),
        ("2026-12-22T21:32Z-0005", TimeProblem::ZoneName),
        ("2026-02-30T21:32:50Z", TimeProblem::Day),
        ("2026-13-01T21:32:50Z", TimeProblem::Day),
        ("2026-12-22T24:00:01Z", TimeProblem::TimeOfDay),
        ("2026-12-22T23:59:60.5Z", TimeProblem::TimeOfDay),
        ("2026-12-22T21:60:00Z", TimeProblem::TimeOfDay),
        ("2026-12-22T21:32:61Z", TimeProblem::TimeOfDay),
        ("2026-12-22T21Z", TimeProblem::TimeOfDay),
        ("2026-12-22TZ", TimeProblem::TimeOfDay),
        ("2026-12-22T21:32:50+16", TimeProblem::Offset),
        ("2026-12-22T21:32:50+05:60", TimeProblem::Offset),
        ("2026-12-22T21:32:50+", TimeProblem::Offset),
        ("0000-01-01T00:00:00Z", TimeProblem::Year),
        ("0001-01-01T00:00:00+01:00", TimeProblem::Year),
    ];

    #[test]
    fn times_are_read_as_postgresql_reads_them() {
        for (text, read) in READ {
            assert_eq!(text.parse::<Micros>().map(|at| at.to_string()), Ok(read.to_owned()), "{text}");
        }
    }

    #[test]
    fn invalid_or_ambiguous_timestamps_are_rejected_with_a_reason() {
        for (text, problem) in REFUSED {
            assert_eq!(text.parse::<Micros>(), Err(problem), "{text}");
        }
    }

    #[test]
    fn date_text_round_trips() {
        for text in ["2026-12-22", "20261222", "2026-12-22T23:30:00-05:00", "2026-12-22 23:30", "2026-12-22Z"] {
            assert_eq!(text.parse::<Days>().map(|day| day.to_string()), Ok("2026-12-22".to_owned()), "{text}");
        }
        assert_eq!("2026-12-32".parse::<Days>(), Err(TimeProblem::Day));
        assert_eq!("2026-12-22-01".parse::<Days>(), Err(TimeProblem::Unreadable));
    }

    #[test]
    fn sortable_text_sorts_chronologically() {
        let mut times = READ.map(|(text, _)| text).to_vec();
        times.retain(|text| time_of_stamp(text).is_none());
        times.sort_by_key(|text| sortable(text).unwrap());
        let read: Vec<Micros> = times.iter().map(|text| text.parse().unwrap()).collect();
        assert!(read.is_sorted(), "{times:?}");
    }
}
