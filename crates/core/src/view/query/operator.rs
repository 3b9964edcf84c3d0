//! Operators and functions whose result is NULL if an operand is.
//!
//! Invariant: the compiler has given the operands the types that an operator takes.

use std::borrow::Cow;
use std::cmp::Ordering;

use super::numeric::{DIGITS_MAX, Numeric};
use super::value::{Type, Value};
use crate::datum::{CastError, DatumType, excerpt};
use crate::decimal::Decimal;
use crate::interval::{DAY, Interval};
use crate::json::{Json, Limits};
use crate::timestamp::TimeUnit;

/// The error is the reason for leaving out an event.
type Result<T> = std::result::Result<T, String>;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Unary {
    Not,
    Negate(Type),
    Abs(Type),
    Round(i32),
    /// A cast of a number to `numeric(precision, scale)`.
    Fit {
        precision: u32,
        scale: u32,
    },
    Truncate(TimeUnit),
    Cast(Type),
    /// A cast that makes NULL of JSON null.
    CastJson(Type),
    /// Marks a text that is sorted by bytes, although the query names no collation.
    Collate,
    /// The step from `->` to `->>`.
    Unquote,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Binary {
    Add(Type),
    Subtract(Type),
    Multiply(Type),
    Divide(Type),
    Remainder(Type),
    /// True if the operands have this order, or if they do not and the flag is false.
    Compare(Ordering, bool),
    Concatenate,
    /// `->`
    Member,
}

fn mistyped<T>() -> Result<T> {
    Err("an operand has an unexpected type".to_owned())
}

impl Unary {
    pub fn apply(self, value: Value<'_>) -> Result<Value<'_>> {
        Ok(match (self, value) {
            (_, Value::Null) => Value::Null,
            (Unary::Not, Value::Boolean(value)) => Value::Boolean(!value),
            (Unary::Negate(to), Value::Integer(value)) => integer(value.checked_neg(), to)?,
            (Unary::Abs(to), Value::Integer(value)) => integer(value.checked_abs(), to)?,
            (Unary::Abs(_), Value::Numeric(number)) if number.value >= Decimal::zero() => Value::Numeric(number),
            (Unary::Negate(_) | Unary::Abs(_), Value::Numeric(number)) => Value::Numeric(number.negated()),
            (Unary::Round(places), Value::Numeric(number)) => Value::Numeric(number.rounded(places)?),
            (Unary::Negate(_), Value::Float(value)) => Value::float(-value.get())?,
            (Unary::Abs(_), Value::Float(value)) => Value::float(value.get().abs())?,
            (Unary::Collate, text) => text,
            (Unary::Fit { precision, scale }, Value::Numeric(number)) => {
                let rounded = number.rounded(scale as i32)?;
                if !rounded.value.is_below_power_of_ten(precision - scale) {
                    return Err(format!("{} does not fit numeric({precision}, {scale})", excerpt(&number.to_string())));
                }
                Value::Numeric(rounded)
            }
            (Unary::Truncate(unit), Value::Time(time)) => Value::Time(time.truncated(unit)),
            (Unary::Truncate(unit), Value::Date(day)) => Value::Date(day.midnight().truncated(unit).day()),
            (Unary::Cast(to) | Unary::CastJson(to), value) => cast(value, to)?,
            (Unary::Unquote, Value::Json(json)) => match json {
                Cow::Borrowed(Json::String(text)) => Value::Text(Cow::Borrowed(text)),
                Cow::Owned(Json::String(text)) => Value::Text(Cow::Owned(text)),
                json if *json == Json::Null => Value::Null,
                json => Value::Text(json.to_string().into()),
            },
            _ => return mistyped(),
        })
    }
}

impl Binary {
    pub fn apply<'a>(self, left: Value<'a>, right: Value<'a>) -> Result<Value<'a>> {
        use Value::{Integer, Numeric};
        Ok(match (self, left, right) {
            (_, Value::Null, _) | (_, _, Value::Null) => Value::Null,
            (Binary::Add(to), Integer(a), Integer(b)) => integer(a.checked_add(b), to)?,
            (Binary::Subtract(to), Integer(a), Integer(b)) => integer(a.checked_sub(b), to)?,
            (Binary::Multiply(to), Integer(a), Integer(b)) => integer(a.checked_mul(b), to)?,
            (Binary::Divide(_) | Binary::Remainder(_), Integer(_), Integer(0)) => {
                return Err("division by zero".to_owned());
            }
            (Binary::Divide(to), Integer(a), Integer(b)) => integer(a.checked_div(b), to)?,
            (Binary::Add(_), Numeric(a), Numeric(b)) => Numeric(a.plus(&b)?),
            (Binary::Subtract(_), Numeric(a), Numeric(b)) => Numeric(a.plus(&b.negated())?),
            (Binary::Multiply(_), Numeric(a), Numeric(b)) => Numeric(a.times(&b)?),
            (Binary::Divide(_), Numeric(a), Numeric(b)) => Numeric(a.divided(&b)?),
            (Binary::Remainder(_), Integer(a), Integer(b)) => Integer(a.wrapping_rem(b)),
            (Binary::Remainder(_), Numeric(a), Numeric(b)) => Numeric(a.remainder(&b)?),
            (Binary::Compare(order, is), a, b) => Value::Boolean((a.compare(&b) == Some(order)) == is),
            (Binary::Concatenate, Value::Text(a), Value::Text(b)) => Value::Text((a.into_owned() + &b).into()),
            (Binary::Member, Value::Json(Cow::Borrowed(json)), step) => {
                member(json, &step).map_or(Value::Null, |json| Value::Json(Cow::Borrowed(json)))
            }
            (Binary::Member, Value::Json(Cow::Owned(json)), step) => {
                member(&json, &step).map_or(Value::Null, |json| Value::Json(Cow::Owned(json.clone())))
            }
            _ => return mistyped(),
        })
    }
}

pub(super) fn member<'a>(json: &'a Json, step: &Value<'_>) -> Option<&'a Json> {
    let (items, index) = match (json, step) {
        (Json::Object(object), Value::Text(name)) => return object.get(name),
        (Json::Array(items), Value::Integer(index)) => (items.as_slice(), *index),
        (Json::Object(_), _) => return None,
        // PostgreSQL stores a scalar as an array of one element, and `->` finds that element.
        (scalar, Value::Integer(index)) => (std::slice::from_ref(scalar), *index),
        _ => return None,
    };
    items.get(usize::try_from(if index < 0 { index + items.len() as i64 } else { index }).ok()?)
}

/// Checks that a result fits its type. None is a result that has overflowed already.
fn integer<'a>(value: Option<i64>, to: Type) -> Result<Value<'a>> {
    let fitting = value.filter(|value| to == Type::Bigint || i32::try_from(*value).is_ok());
    fitting.map(Value::Integer).ok_or_else(|| format!("{} out of range", to.name()))
}

fn cast(value: Value<'_>, to: Type) -> Result<Value<'_>> {
    Ok(match (value, to) {
        (Value::Text(text), Type::Text) => Value::Text(text),
        (Value::Text(text), _) => parse(&text, to)?,
        (Value::Numeric(number), Type::Text) => Value::Text(number.to_string().into()),
        (value, Type::Text) => value.into_datum().map_or(Value::Null, |datum| Value::Text(datum.to_string().into())),
        (Value::Json(json), _) => match (&*json, to.is_number()) {
            (Json::Null, _) => Value::Null,
            (Json::String(text), _) => parse(text, to)?,
            (Json::Number(number), true) => cast(Value::Numeric(Numeric::of(number)?), to)?,
            (Json::Bool(value), false) => Value::Boolean(*value),
            (json, _) => return Err(not_of_type(json, to)),
        },
        (Value::Integer(value), Type::Float) => Value::float(value as f64)?,
        (Value::Numeric(number), Type::Float) => parse(&number.to_string(), to)?,
        (Value::Float(value), Type::Numeric) => {
            let digits = format!("{:.*e}", f64::DIGITS as usize - 1, value.get()).parse();
            Value::Numeric(Numeric::unlimited(digits.or_else(|_| mistyped())?, 0))
        }
        (Value::Float(value), _) => integer(Decimal::of_float(value.get().round_ties_even()).to_i64(), to)?,
        (Value::Date(day), Type::Timestamp) => Value::Time(day.midnight()),
        (Value::Time(time), Type::TimeOfDay) => Value::Interval(Interval::of_micros(time.get().rem_euclid(DAY))),
        (Value::Integer(value), Type::Numeric) => Value::Numeric(value.into()),
        (Value::Integer(value), _) => integer(Some(value), to)?,
        (Value::Numeric(number), Type::Numeric) => Value::Numeric(number),
        (Value::Numeric(number), _) => integer(number.value.rounded(0).to_i64(), to)?,
        (Value::Boolean(value), _) => Value::Integer(value.into()),
        (Value::Time(time), _) => Value::Date(time.day()),
        (Value::Date(day), _) => Value::Date(day),
        _ => return mistyped(),
    })
}

/// Reads a text as every view does.
fn parse<'a>(text: &str, to: Type) -> Result<Value<'a>> {
    let json = || Json::String(text.to_owned());
    if to == Type::Jsonb {
        let limits = Limits { bytes: text.len() * 2 + DIGITS_MAX as usize, ..Limits::default() };
        let parsed = Json::parse(text, limits).map_err(|_| not_of_type(&json(), to))?;
        return Ok(Value::Json(Cow::Owned(parsed)));
    }
    if to == Type::TimeOfDay {
        let time = Interval::of_clock(text).filter(|time| (0..=DAY).contains(&time.micros));
        return time
            .map(Value::Interval)
            .ok_or_else(|| format!("{:?} is not a time of day, as in 14:30", excerpt(text)));
    }
    if !to.is_exact_number() {
        let datum = to.stored().unwrap_or(DatumType::Text).cast(&json()).map_err(|error| error.to_string())?;
        return datum.map_or(Ok(Value::Null), |datum| Value::of_datum(datum, to));
    }
    let limits = Limits { depth: 0, bytes: 2 * DIGITS_MAX as usize };
    let number = match Json::parse(text, limits) {
        Ok(Json::Number(number)) if text.trim_ascii().len() == text.len() => Numeric::of(&number)?,
        _ => return Err(not_of_type(&json(), to)),
    };
    match (to, number.value.to_i64()) {
        (Type::Numeric, _) => Ok(Value::Numeric(number)),
        (_, None) => Err(not_of_type(&json(), to)),
        (_, value) => integer(value, to),
    }
}

fn not_of_type(json: &Json, to: Type) -> String {
    let error = CastError::of(json, to.stored().unwrap_or(DatumType::Text));
    if to == Type::Integer { CastError { wanted: "an integer", ..error } } else { error }.to_string()
}
