//! Dates and times as spreadsheets show them.
//!
//! Invariant: a date whose day and month could be swapped is read only if `--date-order` says which comes first.

use std::borrow::Cow;

use gundb_core::timestamp::{Days, Micros, TimeProblem};

use crate::command::time::local_time;

/// Order of day and month in dates like 05/01/2026.
#[derive(Debug, Clone, Copy, PartialEq, Eq, clap::ValueEnum)]
pub enum DateOrder {
    /// 31/12/2026
    Dmy,
    /// 12/31/2026
    Mdy,
}

/// The cause why a cell is not a date or time, and the next step.
#[derive(Debug, PartialEq, Eq)]
pub struct Problem {
    pub cause: String,
    pub hint: &'static str,
}

const DATE_EXAMPLE: &str = "Expected for example 2026-12-31 or 31.12.2026.";
const TIME_EXAMPLE: &str = "Expected for example 2026-12-31 09:30 or 2026-12-31T09:30:00+01:00.";

/// Reads a date.
pub fn date(text: &str, order: Option<DateOrder>) -> Result<Days, Problem> {
    let iso = iso(text, order)?;
    iso.parse().map_err(|why| problem(text, why, DATE_EXAMPLE))
}

/// Returns a time in ISO 8601 with its offset, and whether the text has none, so that the local time zone gave it.
pub fn time(text: &str, order: Option<DateOrder>) -> Result<(String, bool), Problem> {
    let iso = iso(text, order)?;
    match iso.parse() {
        Ok(at) => Ok((with_offset(at, iso.rsplit_once(['+', '-']).unwrap_or_default().0), false)),
        Err(TimeProblem::NoOffset) => match local_time(&iso) {
            Ok(at) => Ok((with_offset(at, &iso), true)),
            Err(cause) => Err(Problem { cause, hint: TIME_EXAMPLE }),
        },
        Err(why) => Err(problem(text, why, TIME_EXAMPLE)),
    }
}

/// Formats a moment with the offset at which clocks show `wall_time`. It stays in UTC if that text is no time, or if
/// the offset has seconds, which RFC 3339 does not allow.
fn with_offset(at: Micros, wall_time: &str) -> String {
    const MINUTE: i64 = 60_000_000;
    let shown = format!("{wall_time}Z").parse().unwrap_or(at);
    let offset = shown.get() - at.get();
    if offset == 0 || offset % MINUTE != 0 {
        return at.to_string();
    }
    let sign = if offset < 0 { '-' } else { '+' };
    let minutes = offset.abs() / MINUTE;
    shown.to_string().replace('Z', &format!("{sign}{:02}:{:02}", minutes / 60, minutes % 60))
}

fn problem(text: &str, why: TimeProblem, example: &'static str) -> Problem {
    let is_day_number = text.split('.').next().is_some_and(|whole| whole.len() == 5) && text.parse::<f64>().is_ok();
    if is_day_number {
        return Problem {
            cause: "it is a spreadsheet's number of a day".to_owned(),
            hint: "In the spreadsheet, format the column as a date, and save the file again.",
        };
    }
    Problem { cause: why.to_string(), hint: example }
}

/// Rewrites `31.12.2026 9:30`, `12/31/2026, 9:30 AM` and the like as ISO 8601. Other texts stay as they are.
fn iso(text: &str, order: Option<DateOrder>) -> Result<Cow<'_, str>, Problem> {
    let is_date = |character: char| character.is_ascii_digit() || matches!(character, '.' | '/' | '-');
    let (date, rest) = text.split_at(text.find(|character| !is_date(character)).unwrap_or(text.len()));
    let Some(separator) = date.chars().find(|character| !character.is_ascii_digit()) else { return Ok(text.into()) };
    let parts: Vec<&str> = date.split(separator).collect();
    let [first, second, third] = parts[..] else { return Ok(text.into()) };
    let number = |part: &str| part.parse::<u32>().ok().filter(|_| part.len() <= 4);
    let (Some(one), Some(two), Some(_)) = (number(first), number(second), number(third)) else {
        return Ok(text.into());
    };
    let (year, month, day) = match (first.len(), third.len()) {
        (4, _) => (first, second, third),
        (_, 4) => {
            let order = match order {
                _ if separator == '.' => DateOrder::Dmy,
                Some(order) => order,
                None if one > 12 || one == two => DateOrder::Dmy,
                None if two > 12 => DateOrder::Mdy,
                None => {
                    return Err(Problem {
                        cause: "day and month may be swapped".to_owned(),
                        hint: "Add --date-order dmy if the day comes first, or --date-order mdy if the month does.",
                    });
                }
            };
            if order == DateOrder::Dmy { (third, second, first) } else { (third, first, second) }
        }
        (_, 2) => {
            return Err(Problem {
                cause: "the year has two digits".to_owned(),
                hint: "In the spreadsheet, choose a date format with four digits for the year, and save the file again.",
            });
        }
        _ => return Ok(text.into()),
    };
    Ok(format!("{year}-{month}-{day}{}", time_of_day(rest)).into())
}

/// Rewrites `, 9:30 PM` as ` 21:30`.
fn time_of_day(rest: &str) -> Cow<'_, str> {
    let time = rest.trim_start_matches(|character: char| character == ',' || character.is_whitespace());
    if time.len() == rest.len() {
        return rest.into();
    }
    let half = time.len().checked_sub(2).and_then(|at| time.split_at_checked(at));
    let noon = half.and_then(|(_, half)| match half.to_ascii_lowercase().as_str() {
        "am" => Some(0),
        "pm" => Some(12),
        _ => None,
    });
    let (Some((clock, _)), Some(noon)) = (half, noon) else { return format!(" {time}").into() };
    match clock.trim_end().split_once(':').map(|(hour, rest)| (hour.parse::<u32>(), rest)) {
        Some((Ok(hour @ 1..=12), rest)) => format!(" {:02}:{rest}", hour % 12 + noon).into(),
        _ => format!(" {time}").into(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn dates_are_read_as_spreadsheets_show_them() {
        let (dmy, mdy) = (Some(DateOrder::Dmy), Some(DateOrder::Mdy));
        for (text, order, expected) in [
            ("2026-12-31", None, "2026-12-31"),
            ("31.12.2026", None, "2026-12-31"),
            ("5.1.2026", mdy, "2026-01-05"),
            ("2026/1/5", mdy, "2026-01-05"),
            ("31/12/2026", None, "2026-12-31"),
            ("12/31/2026", None, "2026-12-31"),
            ("5/1/2026", dmy, "2026-01-05"),
            ("5/1/2026", mdy, "2026-05-01"),
            ("05-01-2026", dmy, "2026-01-05"),
            ("5/5/2026", None, "2026-05-05"),
            ("31 Dec 2026", None, "2026-12-31"),
        ] {
            assert_eq!(date(text, order).map(|day| day.to_string()), Ok(expected.to_owned()), "{text}");
        }
        for (text, order, cause) in [
            ("05/01/2026", None, "day and month may be swapped"),
            ("12/31/2026", dmy, "there is no such day"),
            ("31.12.26", None, "the year has two digits"),
            ("46477", None, "it is a spreadsheet's number of a day"),
            ("soon", None, "it does not begin with a date"),
        ] {
            assert_eq!(date(text, order).unwrap_err().cause, cause, "{text}");
        }
    }

    #[test]
    fn times_of_day_are_read_as_spreadsheets_show_them() {
        for (text, expected) in [
            ("2026-12-31T09:30:00+01:00", "2026-12-31T09:30:00+01:00"),
            ("31.12.2026 9:30 +01:00", "2026-12-31T09:30:00+01:00"),
            ("20270531T203000.50-0330", "2027-05-31T20:30:00.5-03:30"),
            ("2027-05-31T20:30:00.123Z-0005", "2027-05-31T20:30:00.123Z"),
            ("12/31/2026, 9:30 Z", "2026-12-31T09:30:00Z"),
        ] {
            assert_eq!(time(text, None), Ok((expected.to_owned(), false)));
        }
        for (text, expected) in [
            ("12/31/2026, 9:30:05 PM", "2026-12-31 21:30:05"),
            ("12/31/2026 12:30\u{202f}AM", "2026-12-31 00:30"),
            ("12/31/2026 12:30pm", "2026-12-31 12:30"),
            ("31.12.2026 9:30", "2026-12-31 9:30"),
        ] {
            assert_eq!(iso(text, None).unwrap(), expected);
            assert!(time(text, None).unwrap().1, "{text}");
        }
        assert_eq!(time("31.12.2026", None).unwrap_err().cause, "the time of day is missing");
    }
}
