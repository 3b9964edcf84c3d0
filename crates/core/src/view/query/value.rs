//! Values of expressions, and their types.

use std::borrow::Cow;
use std::cmp::Ordering;

use uuid::Uuid;

use super::numeric::Numeric;
use crate::datum::{Datum, DatumType, Days, Micros};
use crate::json::Json;

/// Type of an expression.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Type {
    /// A quoted literal or NULL, which takes the type of its surroundings.
    Unknown,
    // Numbers, from the narrowest to the widest.
    Integer,
    Bigint,
    Numeric,
    Text,
    Boolean,
    Date,
    Timestamptz,
    /// A time in UTC without its zone.
    Timestamp,
    /// The result of `date_trunc` on a date: midnight in the session's time zone. Only its date is the same everywhere.
    LocalMidnight,
    Uuid,
    Jsonb,
}

impl Type {
    pub fn is_number(self) -> bool {
        matches!(self, Type::Integer | Type::Bigint | Type::Numeric)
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
            Type::Timestamp | Type::LocalMidnight => return None,
        })
    }

    pub fn name(self) -> &'static str {
        match self {
            Type::Unknown => "a literal without a type",
            Type::Integer => "integer",
            Type::Timestamp => "timestamp",
            Type::LocalMidnight => "date_trunc of a date",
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
}

impl<'a> Value<'a> {
    pub fn of_datum(datum: Datum) -> Value<'a> {
        match datum {
            Datum::Boolean(value) => Value::Boolean(value),
            Datum::Bigint(value) => Value::Integer(value),
            Datum::Date(value) => Value::Date(value),
            Datum::Timestamptz(value) => Value::Time(value),
            Datum::Uuid(value) => Value::Uuid(value),
            other => Value::Text(other.to_string().into()),
        }
    }

    /// Returns the value as a column holds it; None for NULL.
    pub fn into_datum(self) -> Option<Datum> {
        Some(match self {
            Value::Null => return None,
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

    /// Compares two values of one type. None if one is NULL.
    pub fn compare(&self, other: &Value<'_>) -> Option<Ordering> {
        Some(match (self, other) {
            (Value::Integer(a), Value::Integer(b)) => a.cmp(b),
            (Value::Numeric(a), Value::Numeric(b)) => a.value.cmp(&b.value),
            (Value::Text(a), Value::Text(b)) => a.as_bytes().cmp(b.as_bytes()),
            (Value::Boolean(a), Value::Boolean(b)) => a.cmp(b),
            (Value::Date(a), Value::Date(b)) => a.cmp(b),
            (Value::Time(a), Value::Time(b)) => a.cmp(b),
            (Value::Uuid(a), Value::Uuid(b)) => a.cmp(b),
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

fn size_of_json(json: &Json) -> usize {
    1 + match json {
        Json::Null | Json::Bool(_) => 4,
        Json::Number(number) => number.as_str().len(),
        Json::String(text) => text.len(),
        Json::Array(items) => items.iter().map(size_of_json).sum(),
        Json::Object(object) => object.entries().iter().map(|(name, value)| name.len() + size_of_json(value)).sum(),
    }
}
