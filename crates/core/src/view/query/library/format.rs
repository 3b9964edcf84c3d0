//! Times as texts: `to_char`, the cast to text in the DateStyle ISO, and the form in JSON.

use jiff::civil::DateTime;

use super::super::value::Type::{Keyword, Text, Timestamp, Timestamptz, Zone};
use super::time::{civil, local, offset};
use super::{Arguments, Function, Result, text};
use crate::datum::Datum;
use crate::interval::Interval;

pub(super) static FUNCTIONS: &[Function] = &[
    Function("to_char", &[Timestamptz, Keyword, Zone], Text, to_char),
    Function("to_char", &[Timestamp, Keyword], Text, to_char),
    Function("_text", &[Timestamptz, Zone], Text, |a| {
        text(iso(a)?.replace('T', " ") + zone(a).trim_end_matches(":00"))
    }),
    Function("_text", &[Timestamp], Text, |a| text(iso(a)?.replace('T', " "))),
    Function("_json_text", &[Timestamptz, Zone], Text, |a| text(iso(a)? + &zone(a))),
    Function("_json_text", &[Timestamp], Text, |a| text(iso(a)?)),
];

fn iso(a: Arguments<'_>) -> Result<String> {
    Ok(Datum::Timestamp(local(a.time(0), a.zone())?).to_string())
}

/// Returns an offset as `+05:30`, with seconds if it has any.
fn zone(a: Arguments<'_>) -> String {
    let ahead = offset(a.time(0), a.zone());
    let clock = Interval::of_micros(ahead).clock();
    format!("{}{}", if ahead < 0 { '-' } else { '+' }, clock.strip_suffix(":00").unwrap_or(&clock))
}

enum Field {
    /// A number, and the digits to which it is padded.
    Number(fn(DateTime) -> i32, usize),
    /// A format of `strftime`, and the characters to which its result is padded.
    Name(&'static str, usize),
}

/// The patterns of `to_char`. Of two that begin alike, the longer comes first.
const FIELDS: [(&str, Field); 27] = [
    ("YYYY", Field::Number(|time| time.year().into(), 4)),
    ("YY", Field::Number(|time| i32::from(time.year()) % 100, 2)),
    ("IYYY", Field::Number(|time| time.iso_week_date().year().into(), 4)),
    ("IW", Field::Number(|time| time.iso_week_date().week().into(), 2)),
    ("IDDD", Field::Number(day_of_iso_year, 3)),
    ("ID", Field::Number(|time| time.weekday().to_monday_one_offset().into(), 1)),
    ("Q", Field::Number(|time| (i32::from(time.month()) + 2) / 3, 1)),
    ("Month", Field::Name("%B", 9)),
    ("Mon", Field::Name("%b", 0)),
    ("MM", Field::Number(|time| time.month().into(), 2)),
    ("WW", Field::Number(|time| (i32::from(time.day_of_year()) + 6) / 7, 2)),
    ("W", Field::Number(|time| (i32::from(time.day()) + 6) / 7, 1)),
    ("Day", Field::Name("%A", 9)),
    ("Dy", Field::Name("%a", 0)),
    ("DDD", Field::Number(|time| time.day_of_year().into(), 3)),
    ("DD", Field::Number(|time| time.day().into(), 2)),
    ("D", Field::Number(|time| time.weekday().to_sunday_one_offset().into(), 1)),
    ("HH24", Field::Number(|time| time.hour().into(), 2)),
    ("HH12", Field::Number(|time| (i32::from(time.hour()) + 11) % 12 + 1, 2)),
    ("HH", Field::Number(|time| (i32::from(time.hour()) + 11) % 12 + 1, 2)),
    ("MI", Field::Number(|time| time.minute().into(), 2)),
    ("SSSS", Field::Number(|time| time.duration_since(time.start_of_day()).as_secs() as i32, 1)),
    ("SS", Field::Number(|time| time.second().into(), 2)),
    ("MS", Field::Name("%3f", 0)),
    ("US", Field::Name("%6f", 0)),
    ("AM", Field::Name("%p", 0)),
    ("PM", Field::Name("%p", 0)),
];

fn day_of_iso_year(time: DateTime) -> i32 {
    (i32::from(time.iso_week_date().week()) - 1) * 7 + i32::from(time.weekday().to_monday_one_offset())
}

fn to_char(a: Arguments<'_>) -> Result {
    let time = civil(local(a.time(0), a.zone())?)?;
    let hint =
        || format!("The patterns are {}, and FM. Put other letters in double quotes.", FIELDS.map(|it| it.0).join(" "));
    text(formatted(time, a.text(1)).ok_or_else(hint)?)
}

fn formatted(time: DateTime, mut format: &str) -> Option<String> {
    if format.is_empty() || format.contains('\\') {
        return None;
    }
    let mut result = String::new();
    while let Some(first) = format.chars().next() {
        let part;
        (part, format) = match first {
            '"' => format.get(1..)?.split_once('"').map(|(quoted, rest)| (quoted.to_owned(), rest))?,
            'A'..='Z' | 'a'..='z' => field(time, format)?,
            _ => (first.to_string(), format.get(first.len_utf8()..)?),
        };
        result += &part;
    }
    Some(result)
}

/// Prints the field with which a format begins, and returns it with the rest of the format.
fn field(time: DateTime, format: &str) -> Option<(String, &str)> {
    let unpadded = format.strip_prefix("FM").or(format.strip_prefix("fm"));
    let width = |width: &usize| if unpadded.is_some() { 0 } else { *width };
    FIELDS.iter().find_map(|(name, field)| {
        let split = unpadded.unwrap_or(format).split_at_checked(name.len());
        let (written, rest) = split.filter(|(written, _)| written.eq_ignore_ascii_case(name))?;
        let cases = [str::to_owned, str::to_ascii_uppercase, str::to_ascii_lowercase];
        let in_case = cases.into_iter().find(|in_case| in_case(name) == written)?;
        let printed = match field {
            Field::Number(number, digits) => format!("{:01$}", number(time), width(digits)),
            Field::Name(format, length) => {
                format!("{:1$}", in_case(&jiff::fmt::strtime::format(format, time).ok()?), width(length))
            }
        };
        Some((printed, rest))
    })
}
