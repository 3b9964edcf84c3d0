//! Functions and operators of times, dates and intervals. Calendar and time zones are those of the crate `jiff`.

use jiff::civil::{self, DateTime};
use jiff::tz::{Offset, TimeZone};

use super::super::numeric::Numeric as Number;
use super::super::value::Type::{
    Bigint, Date, Float, Integer, Interval, Keyword, Numeric, TimeOfDay, Timestamp, Timestamptz, Zone,
};
use super::super::value::Value;
use super::{Arguments, Function, Result};
use crate::datum::Micros;
use crate::decimal::Decimal;
use crate::interval::{DAY, HOUR, Interval as Span, MINUTE, SECOND};
use crate::timestamp::TimeUnit;

const OUT_OF_RANGE: &str = "the time is not within the years 1 to 9999";

pub(super) static FUNCTIONS: &[Function] = &[
    Function("_at_zone", &[Timestamptz, Zone], Timestamp, |a| local(a.time(0), a.zone()).map(Value::Time)),
    Function("_at_zone", &[Timestamp, Zone], Timestamptz, |a| instant(civil(a.time(0))?, a.zone()).map(Value::Time)),
    Function("date_trunc", &[Keyword, Timestamptz, Zone], Timestamptz, truncated),
    Function("date_bin", &[Interval, Timestamptz, Timestamptz], Timestamptz, binned),
    Function("date_bin", &[Interval, Timestamp, Timestamp], Timestamp, binned),
    Function("extract", &[Keyword, Timestamptz, Zone], Numeric, |a| Field::of_time(a)?.exact()),
    Function("extract", &[Keyword, Timestamp], Numeric, |a| Field::of_time(a)?.exact()),
    Function("extract", &[Keyword, Date], Numeric, |a| Field::Whole(Field::of_time(a)?.float() as i64).exact()),
    Function("extract", &[Keyword, Interval], Numeric, |a| Field::of_interval(a)?.exact()),
    Function("extract", &[Keyword, TimeOfDay], Numeric, |a| Field::of_interval(a)?.exact()),
    Function("date_part", &[Keyword, Timestamp], Float, |a| Value::float(Field::of_time(a)?.float())),
    Function("date_part", &[Keyword, Timestamptz, Zone], Float, |a| Value::float(Field::of_time(a)?.float())),
    Function("date_part", &[Keyword, Interval], Float, |a| Value::float(Field::of_interval(a)?.float())),
    Function("to_timestamp", &[Float], Timestamptz, of_unix_time),
    Function("make_date", &[Integer, Integer, Integer], Date, make_date),
    Function("+", &[Date, Integer], Date, |a| days_later(a.time(0), a.integer(1))),
    Function("+", &[Timestamp, Interval], Timestamp, |a| later(a, 1)),
    Function("+", &[Timestamptz, Interval, Zone], Timestamptz, |a| later(a, 1)),
    Function("+", &[Interval, Interval], Interval, |a| span(a.interval(0).plus(a.interval(1)))),
    Function("-", &[Date, Date], Integer, |a| Ok(Value::Integer(between(a).days.into()))),
    Function("-", &[Timestamptz, Timestamptz], Interval, |a| span(Some(between(a)))),
    Function("-", &[Timestamp, Timestamp], Interval, |a| span(Some(between(a)))),
    Function("-", &[Interval, Interval], Interval, difference),
    Function("-", &[TimeOfDay, TimeOfDay], Interval, difference),
    Function("-", &[Date, Integer], Date, |a| days_later(a.time(0), -a.integer(1))),
    Function("-", &[Timestamp, Interval], Timestamp, |a| later(a, -1)),
    Function("-", &[Timestamptz, Interval, Zone], Timestamptz, |a| later(a, -1)),
    Function("-", &[Interval], Interval, |a| span(a.interval(0).times(-1))),
    Function("*", &[Interval, Float], Interval, |a| span(a.interval(0).scaled(|part| part * a.float(1)))),
    Function("/", &[Interval, Float], Interval, |a| span(a.interval(0).scaled(|part| part / a.float(1)))),
    Function("_months", &[Interval], Bigint, |a| Ok(Value::Integer(a.interval(0).months.into()))),
    Function("_days", &[Interval], Bigint, |a| Ok(Value::Integer(a.interval(0).days.into()))),
    Function("_micros", &[Interval], Bigint, |a| Ok(Value::Integer(a.interval(0).micros))),
    Function("_interval", &[Bigint, Bigint, Bigint], Interval, |a| {
        let parts = a.integer(0).try_into().ok().zip(a.integer(1).try_into().ok());
        span(parts.and_then(|(months, days)| Span { months, days, micros: a.integer(2) }.plus(Span::default())))
    }),
];

fn span(interval: Option<Span>) -> Result {
    Ok(Value::Interval(interval.ok_or("interval out of range")?))
}

fn moved(time: Micros, micros: i64) -> Result<Micros> {
    Ok(Micros::new(time.get().saturating_add(micros)).ok_or(OUT_OF_RANGE)?)
}

/// Returns the microseconds by which a zone is ahead of UTC at a time.
pub(super) fn offset(time: Micros, zone: &TimeZone) -> i64 {
    // The range of jiff ends a day before ours.
    let time = jiff::Timestamp::from_second(time.get().div_euclid(SECOND)).unwrap_or(jiff::Timestamp::MAX);
    i64::from(zone.to_offset(time).seconds()) * SECOND
}

pub(super) fn local(time: Micros, zone: &TimeZone) -> Result<Micros> {
    moved(time, offset(time, zone))
}

/// Returns the fields of a local time.
pub(super) fn civil(local: Micros) -> Result<DateTime> {
    let epoch = Offset::UTC.to_datetime(jiff::Timestamp::UNIX_EPOCH);
    Ok(epoch.checked_add(jiff::SignedDuration::from_micros(local.get())).map_err(|_| OUT_OF_RANGE)?)
}

/// Returns the moment of a local time. If the clocks skip it or show it twice, PostgreSQL takes the later one.
fn instant(local: DateTime, zone: &TimeZone) -> Result<Micros> {
    moved(Micros::default(), zone.to_ambiguous_timestamp(local).later().map_err(|_| OUT_OF_RANGE)?.as_microsecond())
}

fn singular(name: &str) -> String {
    name.strip_suffix(['s', 'S']).unwrap_or(name).to_ascii_lowercase()
}

pub(in crate::view::query) fn unit(name: &str) -> Option<TimeUnit> {
    Some(match singular(name).as_str() {
        "second" => TimeUnit::Second,
        "minute" => TimeUnit::Minute,
        "hour" => TimeUnit::Hour,
        "day" => TimeUnit::Day,
        "week" => TimeUnit::Week,
        "month" => TimeUnit::Month,
        "quarter" => TimeUnit::Quarter,
        "year" => TimeUnit::Year,
        _ => return None,
    })
}

/// Truncates a time in a zone. Within a day it keeps its offset, so the hour that comes twice stays two hours.
fn truncated(a: Arguments<'_>) -> Result {
    let unit = unit(a.text(0)).ok_or("The units are second, minute, hour, day, week, month, quarter and year.")?;
    let ahead = offset(a.time(1), a.zone());
    let begin = moved(a.time(1), ahead)?.truncated(unit);
    if unit < TimeUnit::Day { moved(begin, -ahead) } else { instant(civil(begin)?, a.zone()) }.map(Value::Time)
}

fn binned(a: Arguments<'_>) -> Result {
    let stride = i64::try_from(a.interval(0).length()).ok().filter(|stride| *stride > 0 && a.interval(0).months == 0);
    let stride = stride.ok_or("the stride of date_bin must be positive, and without months")?;
    moved(a.time(1), -(a.time(1).get() - a.time(2).get()).rem_euclid(stride)).map(Value::Time)
}

fn of_unix_time(a: Arguments<'_>) -> Result {
    /// PostgreSQL rounds the distance from the year 2000.
    const ITS_EPOCH_SECONDS: i64 = 946_684_800;
    let micros = ((a.float(0) - ITS_EPOCH_SECONDS as f64) * 1e6).round_ties_even() as i64;
    moved(Micros::default(), micros.saturating_add(ITS_EPOCH_SECONDS * SECOND)).map(Value::Time)
}

fn make_date(a: Arguments<'_>) -> Result {
    let date = || {
        civil::Date::new(a.integer(0).try_into().ok()?, a.integer(1).try_into().ok()?, a.integer(2).try_into().ok()?)
            .ok()
    };
    Ok(Value::Date(instant(date().ok_or("there is no such day")?.into(), a.zone())?.day()))
}

fn days_later(midnight: Micros, days: i64) -> Result {
    Ok(Value::Date(moved(midnight, days.saturating_mul(DAY))?.day()))
}

/// Adds an interval: first its months and then its days to the local time, then the rest to the moment.
fn later(a: Arguments<'_>, sign: i64) -> Result {
    let (mut time, by) = (a.time(0), a.interval(1).times(sign).ok_or(OUT_OF_RANGE)?);
    for step in [jiff::Span::new().try_months(by.months), jiff::Span::new().try_days(by.days)] {
        let step = step.map_err(|_| OUT_OF_RANGE)?;
        if !step.is_zero() {
            time = instant(civil(local(time, a.zone())?)?.checked_add(step).map_err(|_| OUT_OF_RANGE)?, a.zone())?;
        }
    }
    moved(time, by.micros).map(Value::Time)
}

fn between(a: Arguments<'_>) -> Span {
    let micros = a.time(0).get() - a.time(1).get();
    Span { months: 0, days: (micros / DAY) as i32, micros: micros % DAY }
}

fn difference(a: Arguments<'_>) -> Result {
    span(a.interval(1).times(-1).and_then(|negated| a.interval(0).plus(negated)))
}

/// The result of `extract` and `date_part`.
enum Field {
    Whole(i64),
    /// Microseconds, and whole seconds. As floats, PostgreSQL adds them in this order.
    Seconds(i64, [i64; 3]),
}

impl Field {
    fn of_time(a: Arguments<'_>) -> Result<Field> {
        let local = local(a.time(1), a.zone())?;
        let date = civil(local)?.date();
        Ok(Field::Whole(match singular(a.text(0)).as_str() {
            "epoch" => return Ok(Field::Seconds(a.time(1).get(), [0; 3])),
            "year" => date.year().into(),
            "isoyear" => date.iso_week_date().year().into(),
            "quarter" => (i64::from(date.month()) + 2) / 3,
            "month" => date.month().into(),
            "week" => date.iso_week_date().week().into(),
            "day" => date.day().into(),
            "doy" => date.day_of_year().into(),
            "dow" => date.weekday().to_sunday_zero_offset().into(),
            "isodow" => date.weekday().to_monday_one_offset().into(),
            other => return Field::of_clock(other, local.get().rem_euclid(DAY)),
        }))
    }

    fn of_interval(a: Arguments<'_>) -> Result<Field> {
        let Span { months, days, micros } = a.interval(1);
        let [years, months, days] = [months / 12, months % 12, days].map(i64::from);
        Ok(Field::Whole(match singular(a.text(0)).as_str() {
            "epoch" => return Ok(Field::Seconds(micros, [years * 31_557_600, months * 2_592_000, days * 86_400])),
            "year" => years,
            "month" => months,
            "day" => days,
            other => return Field::of_clock(other, micros),
        }))
    }

    fn of_clock(name: &str, micros: i64) -> Result<Field> {
        match name {
            "hour" => Ok(Field::Whole(micros / HOUR)),
            "minute" => Ok(Field::Whole(micros / MINUTE % 60)),
            "second" => Ok(Field::Seconds(micros % SECOND, [micros / SECOND % 60, 0, 0])),
            _ => Err("The fields are epoch, year, month, day, hour, minute and second; of a time also isoyear, \
                      quarter, week, doy, dow and isodow."
                .to_owned()),
        }
    }

    fn exact(self) -> Result {
        Ok(Value::Numeric(match self {
            Field::Whole(number) => number.into(),
            Field::Seconds(micros, seconds) => {
                let fraction = Decimal::from(micros).divided(&SECOND.into(), 6).ok_or(OUT_OF_RANGE)?;
                Number::unlimited(fraction.plus(&seconds.iter().sum::<i64>().into()), 6)
            }
        }))
    }

    fn float(self) -> f64 {
        match self {
            Field::Whole(number) => number as f64,
            Field::Seconds(micros, seconds) => seconds.iter().fold(micros as f64 / 1e6, |sum, part| sum + *part as f64),
        }
    }
}
