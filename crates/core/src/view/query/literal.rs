//! Literals, and the names of types.

use sqlparser::ast::{self, DataType, ExactNumberInfo, TimezoneInfo};
use sqlparser::tokenizer::Location;

use super::expression::Expression;
use super::numeric::{DIGITS_MAX, Numeric};
use super::operator::Unary;
use super::syntax::{Result, refuse};
use super::types::Typed;
use super::value::{Type, Value};
use crate::json::{Json, Limits};

pub(super) fn literal(value: &ast::Value, at: Location) -> Result<Typed> {
    let (value, kind) = match value {
        ast::Value::Number(digits, false) => return number(digits, at),
        ast::Value::SingleQuotedString(text) => (Value::Text(text.clone().into()), Type::Unknown),
        ast::Value::EscapedStringLiteral(text)
            if text.bytes().all(|byte| matches!(byte, b'\t' | b'\n' | b'\r' | b' '..=b'~')) =>
        {
            (Value::Text(text.clone().into()), Type::Unknown)
        }
        ast::Value::Boolean(value) => (Value::Boolean(*value), Type::Boolean),
        ast::Value::Null => (Value::Null, Type::Unknown),
        _ => return refuse(at, "a view cannot use this kind of literal", "Write texts in single quotes: 'it''s'."),
    };
    Ok(Typed::new(Expression::Constant(value), kind, at))
}

pub(super) fn number(text: &str, at: Location) -> Result<Typed> {
    let (value, kind) = match text.parse::<i64>() {
        Ok(value) => (Value::Integer(value), if i32::try_from(value).is_ok() { Type::Integer } else { Type::Bigint }),
        Err(_) => {
            let parsed = Json::parse(text, Limits { depth: 0, bytes: 2 * DIGITS_MAX as usize });
            let number = if let Ok(Json::Number(number)) = parsed { Numeric::of(&number).ok() } else { None };
            let hint = format!("Write it with digits on both sides of the point, as in 0.5, and at most {DIGITS_MAX}.");
            let Some(number) = number else { return refuse(at, "cannot read the number", hint) };
            (Value::Numeric(number), Type::Numeric)
        }
    };
    Ok(Typed::new(Expression::Constant(value), kind, at))
}

/// Returns the type of a cast, and the precision and scale of a `numeric`.
pub(super) fn target(data_type: &DataType, at: Location) -> Result<(Type, Option<(u64, i64)>)> {
    let kind = match data_type {
        DataType::Numeric(limits) | DataType::Decimal(limits) => {
            let limits = match *limits {
                ExactNumberInfo::None => None,
                ExactNumberInfo::Precision(precision) => Some((precision, 0)),
                ExactNumberInfo::PrecisionAndScale(precision, scale) => Some((precision, scale)),
            };
            return Ok((Type::Numeric, limits));
        }
        DataType::Int(None) | DataType::Int4(None) | DataType::Integer(None) => Type::Integer,
        DataType::BigInt(None) | DataType::Int8(None) => Type::Bigint,
        DataType::Text | DataType::Varchar(None) | DataType::CharacterVarying(None) => Type::Text,
        DataType::Float(ExactNumberInfo::None) | DataType::Float8 | DataType::DoublePrecision => Type::Float,
        DataType::Timestamp(None, TimezoneInfo::None | TimezoneInfo::WithoutTimeZone) => Type::Timestamp,
        DataType::Time(None, TimezoneInfo::None | TimezoneInfo::WithoutTimeZone) => Type::TimeOfDay,
        DataType::Interval { fields: None, precision: None } => Type::Interval,
        DataType::Bool | DataType::Boolean => Type::Boolean,
        DataType::Date => Type::Date,
        DataType::Timestamp(None, TimezoneInfo::Tz | TimezoneInfo::WithTimeZone) => Type::Timestamptz,
        DataType::Uuid => Type::Uuid,
        DataType::JSONB => Type::Jsonb,
        _ => {
            let hint = "The types are numeric, int, bigint, double precision, text, boolean, date, timestamp, \
                        timestamptz, time, interval, uuid and jsonb.";
            return refuse(at, "a view cannot cast to this type", hint);
        }
    };
    Ok((kind, None))
}

pub(super) fn cast(operand: Typed, data_type: &DataType) -> Result<Typed> {
    let at = operand.at;
    let (kind, limits) = target(data_type, at)?;
    let result = operand.cast(kind)?;
    let Some((precision, scale)) = limits else { return Ok(result) };
    match (u32::try_from(precision), u32::try_from(scale)) {
        (Ok(precision @ 1..=DIGITS_MAX), Ok(scale)) if scale <= precision => {
            result.unary(Unary::Fit { precision, scale }, kind)
        }
        _ => refuse(at, "invalid numeric(p, s)", format!("p is from 1 to {DIGITS_MAX}, and s from 0 to p.")),
    }
}

/// Reads the elements of a literal such as `'{a, b}'`.
pub(super) fn array(literal: &Typed) -> Result<Vec<Typed>> {
    let inner = literal.literal().and_then(|text| text.trim().strip_circumfix('{', '}'));
    let element = |text: &str| {
        let text = text.trim_ascii();
        let quoted = text.strip_circumfix('"', '"');
        let text = quoted.or(Some(text).filter(|text| !text.is_empty() && !text.eq_ignore_ascii_case("null")))?;
        (!text.contains(['"', '\\', '{', '}'])).then(|| Typed { kind: Type::Unknown, ..Typed::text(text, literal.at) })
    };
    let elements = inner.and_then(|inner| inner.split_terminator(',').map(element).collect());
    elements.map_or_else(|| refuse(literal.at, "cannot read the array", "Write ARRAY['a', 'b']."), Ok)
}
