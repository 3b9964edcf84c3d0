//! Values of expressions, and their types.

use std::borrow::Cow;
use std::cmp::Ordering;

use jiff::tz::TimeZone;
use uuid::Uuid;

use super::numeric::Numeric;
use super::pattern::Pattern;
use crate::datum::{Datum, DatumType, Days, Micros};
use crate::decimal::Decimal;
use crate::float::Float;
use crate::interval::Interval;
use crate::json::{Json, Limits};

/// Type of an expression.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Type {
    /// A quoted literal or NULL, which takes the type of its surroundings.
    Unknown,
    // Numbers, from the narrowest to the widest.
    Integer,
    Bigint,
    Numeric,
    Float,
    Text,
    Boolean,
    // Times, from the narrowest to the widest.
    Date,
    /// A local time, held as if it were in UTC.
    Timestamp,
    /// The result of `date_trunc` on a date: midnight in the session's time zone. It is held as a date, so that a cast
    /// to `date` needs no zone.
    LocalMidnight,
    Timestamptz,
    Interval,
    /// `time`, held as an interval.
    TimeOfDay,
    Uuid,
    Jsonb,
    /// The column `hlc`.
    Stamp,
    /// The result of `array_agg`, held as a JSON array.
    Array(DatumType),
    // Parameters of functions: a time zone, a text that must be constant, a compiled pattern.
    Zone,
    Keyword,
    Pattern,
}

impl Type {
    pub fn is_exact_number(self) -> bool {
        matches!(self, Type::Integer | Type::Bigint | Type::Numeric)
    }

    pub fn is_number(self) -> bool {
        self.is_exact_number() || self == Type::Float
    }

    /// Returns true if PostgreSQL converts values to a type without a cast.
    pub fn widens_to(self, to: Type) -> bool {
        let is_time = |kind| (Type::Date..=Type::Timestamptz).contains(&kind);
        self == to
            || self == Type::Unknown
            || self < to && (self.is_number() && to.is_number() || is_time(self) && is_time(to))
    }

    /// Returns the type of a column for such values, if they can be stored.
    pub fn stored(self) -> Option<DatumType> {
        Some(match self {
            Type::Integer | Type::Bigint => DatumType::Bigint,
            Type::Numeric => DatumType::Numeric,
            Type::Unknown | Type::Text => DatumType::Text,
            Type::Boolean => DatumType::Boolean,
            Type::Date => DatumType::Date,
            Type::Timestamptz => DatumType::Timestamptz,
            Type::Uuid => DatumType::Uuid,
            Type::Jsonb => DatumType::Jsonb,
            Type::Timestamp => DatumType::Timestamp,
            Type::Interval => DatumType::Interval,
            Type::Float => DatumType::Float,
            Type::Array(element) => element,
            _ => return None,
        })
    }

    pub fn name(self) -> &'static str {
        match self {
            Type::Unknown => "a literal without a type",
            Type::Integer => "integer",
            Type::LocalMidnight => "timestamptz",
            Type::TimeOfDay => "time",
            Type::Stamp => "hlc",
            Type::Array(_) => "an array",
            Type::Zone => "zone",
            Type::Keyword | Type::Pattern => "constant text",
            other => other.stored().map_or("", DatumType::name),
        }
    }
}

/// Value of an expression.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum Value<'a> {
    Null,
    Integer(i64),
    Numeric(Numeric),
    Text(Cow<'a, str>),
    Boolean(bool),
    Date(Days),
    Time(Micros),
    Uuid(Uuid),
    Json(Cow<'a, Json>),
    Float(Float),
    Interval(Interval),
    Zone(TimeZone),
    Pattern(Pattern),
}

impl<'a> Value<'a> {
    /// Converts a value of a type. A sum of integers comes as a decimal, and may be out of range.
    pub fn of_datum(datum: Datum, kind: Type) -> Result<Value<'a>, String> {
        Ok(match datum {
            Datum::Numeric(sum) if kind == Type::Bigint => Value::Integer(sum.to_i64().ok_or("bigint out of range")?),
            Datum::Numeric(value) => Value::Numeric(Numeric::unlimited(value, 0)),
            Datum::Boolean(value) => Value::Boolean(value),
            Datum::Bigint(value) => Value::Integer(value),
            Datum::Date(value) => Value::Date(value),
            Datum::Timestamptz(value) | Datum::Timestamp(value) => Value::Time(value),
            Datum::Uuid(value) => Value::Uuid(value),
            Datum::Text(text) => Value::Text(text.into()),
            Datum::Jsonb(text) => Value::Json(Cow::Owned(parse_json(&text)?)),
            Datum::Interval(value) => Value::Interval(value),
            Datum::Float(value) => Value::Float(value),
            Datum::Null => Value::Null,
        })
    }

    pub fn float(value: f64) -> Result<Value<'a>, String> {
        Ok(Value::Float(Float::new(value).ok_or("double precision out of range")?))
    }

    /// Returns the value as a column of a type holds it; None for NULL.
    pub fn into_column(self, datum_type: DatumType) -> Option<Datum> {
        match self {
            Value::Time(time) if datum_type == DatumType::Timestamp => Some(Datum::Timestamp(time)),
            other => other.into_datum(),
        }
    }

    /// Returns the value as a fold holds it; None for NULL.
    pub fn into_datum(self) -> Option<Datum> {
        Some(match self {
            Value::Null | Value::Zone(_) | Value::Pattern(_) => return None,
            Value::Float(value) => Datum::Float(value),
            Value::Interval(value) => Datum::Interval(value),
            Value::Integer(value) => Datum::Bigint(value),
            Value::Numeric(number) => Datum::Numeric(number.value),
            Value::Text(text) => Datum::Text(text.into_owned()),
            Value::Boolean(value) => Datum::Boolean(value),
            Value::Date(value) => Datum::Date(value),
            Value::Time(value) => Datum::Timestamptz(value),
            Value::Uuid(value) => Datum::Uuid(value),
            Value::Json(json) => Datum::Jsonb(json.to_string()),
        })
    }

    /// Returns the canonical text of `to_jsonb(value)`, with `null` for NULL.
    pub fn into_json_text(self) -> String {
        match self {
            Value::Numeric(number) => number.to_string(),
            Value::Float(float) => parse_json(&float.to_string()).unwrap_or(Json::Null).to_string(),
            other => other.into_datum().map_or_else(|| "null".to_owned(), |datum| datum.json_text()),
        }
    }

    pub fn borrowed(&self) -> Value<'_> {
        match self {
            Value::Text(text) => Value::Text(Cow::Borrowed(text)),
            Value::Json(json) => Value::Json(Cow::Borrowed(json)),
            other => other.clone(),
        }
    }

    pub fn into_owned(self) -> Value<'static> {
        match self {
            Value::Null => Value::Null,
            Value::Float(value) => Value::Float(value),
            Value::Interval(value) => Value::Interval(value),
            Value::Zone(value) => Value::Zone(value),
            Value::Pattern(value) => Value::Pattern(value),
            Value::Integer(value) => Value::Integer(value),
            Value::Numeric(value) => Value::Numeric(value),
            Value::Text(text) => Value::Text(Cow::Owned(text.into_owned())),
            Value::Boolean(value) => Value::Boolean(value),
            Value::Date(value) => Value::Date(value),
            Value::Time(value) => Value::Time(value),
            Value::Uuid(value) => Value::Uuid(value),
            Value::Json(json) => Value::Json(Cow::Owned(json.into_owned())),
        }
    }

    /// Compares two values of one type. None if one is NULL. For JSON, only equality has a meaning.
    pub fn compare(&self, other: &Value<'_>) -> Option<Ordering> {
        Some(match (self, other) {
            (Value::Integer(a), Value::Integer(b)) => a.cmp(b),
            (Value::Numeric(a), Value::Numeric(b)) => a.value.cmp(&b.value),
            (Value::Text(a), Value::Text(b)) => a.as_bytes().cmp(b.as_bytes()),
            (Value::Boolean(a), Value::Boolean(b)) => a.cmp(b),
            (Value::Date(a), Value::Date(b)) => a.cmp(b),
            (Value::Time(a), Value::Time(b)) => a.cmp(b),
            (Value::Uuid(a), Value::Uuid(b)) => a.cmp(b),
            (Value::Float(a), Value::Float(b)) => a.cmp(b),
            (Value::Interval(a), Value::Interval(b)) => a.length().cmp(&b.length()),
            (Value::Json(a), Value::Json(b)) => are_equal(a, b).cmp(&true),
            _ => return None,
        })
    }

    /// Returns roughly the bytes of the value's text. The result is the same at every site.
    pub fn size(&self) -> usize {
        match self {
            Value::Text(text) => text.len(),
            Value::Numeric(number) => number.value.size(),
            Value::Json(json) => size_of_json(json),
            _ => 1,
        }
    }
}

pub(super) fn parse_json(text: &str) -> Result<Json, String> {
    Json::parse(text, Limits::default()).map_err(|error| error.to_string())
}

/// Compares as `jsonb` does, for which 1.0 is 1.
pub(super) fn are_equal(a: &Json, b: &Json) -> bool {
    match (a, b) {
        (Json::Number(a), Json::Number(b)) => Decimal::from(a) == Decimal::from(b),
        (Json::Array(a), Json::Array(b)) => a.len() == b.len() && a.iter().zip(b).all(|(a, b)| are_equal(a, b)),
        (Json::Object(a), Json::Object(b)) => {
            let (a, b) = (a.entries(), b.entries());
            a.len() == b.len() && a.iter().zip(b).all(|(a, b)| a.0 == b.0 && are_equal(&a.1, &b.1))
        }
        _ => a == b,
    }
}

fn size_of_json(json: &Json) -> usize {
    1 + match json {
        Json::Null | Json::Bool(_) => 4,
        Json::Number(number) => number.as_str().len(),
        Json::String(text) => text.len(),
        Json::Array(items) => items.iter().map(size_of_json).sum(),
        Json::Object(object) => object.entries().iter().map(|(name, value)| name.len() + size_of_json(value)).sum(),
    }
}
