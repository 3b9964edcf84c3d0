//! Values of view columns and sets: their types, the casts from JSON, their order, text and encoding.
//!
//! Invariant: equal values have one text and one encoding. Text sorts by bytes, whatever the site's locale is. Times
//! are in UTC. No cast depends on a setting, so every site casts the same way.

use std::fmt;
use std::str::FromStr;

use uuid::Uuid;

use crate::bytes::{DecodeError, DecodeProblem, Reader, put_text};
use crate::decimal::Decimal;
use crate::float::Float;
use crate::interval::Interval;
use crate::json::{Json, Limits};
use crate::suggest::similar;
use crate::timestamp::TimeProblem;

pub use crate::timestamp::{Days, Micros};

/// The type of a view's column, by its SQL name.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum DatumType {
    /// Exact decimals without trailing zeros, as from `trim_scale`.
    Numeric,
    /// Integers of 64 bits.
    Bigint,
    /// Text, ordered by bytes.
    Text,
    /// `false`, then `true`.
    Boolean,
    /// Times in microseconds, UTC, in the years 1 to 9999.
    Timestamptz,
    /// Days in the years 1 to 9999.
    Date,
    /// Uuids, ordered by bytes.
    Uuid,
    /// JSON, ordered by its canonical text.
    Jsonb,
    /// Local times, without a zone. Only queries give this type and the next ones.
    Timestamp,
    /// Intervals.
    Interval,
    /// Finite floats of 64 bits.
    Float,
}

/// A value. Values of one type are ordered, and so are the types, as in [`DatumType`].
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Datum {
    /// A [`DatumType::Numeric`].
    Numeric(Decimal),
    /// A [`DatumType::Bigint`].
    Bigint(i64),
    /// A [`DatumType::Text`], without NUL.
    Text(String),
    /// A [`DatumType::Boolean`].
    Boolean(bool),
    /// A [`DatumType::Timestamptz`]: microseconds since 1970, UTC.
    Timestamptz(Micros),
    /// A [`DatumType::Date`]: days since 1970.
    Date(Days),
    /// A [`DatumType::Uuid`].
    Uuid(Uuid),
    /// A [`DatumType::Jsonb`], as its canonical text.
    Jsonb(String),
    /// A [`DatumType::Timestamp`], as if it were in UTC.
    Timestamp(Micros),
    /// A [`DatumType::Interval`].
    Interval(Interval),
    /// A [`DatumType::Float`].
    Float(Float),
    /// NULL in a key. It sorts last, as in PostgreSQL.
    Null,
}

/// Error for a JSON value that a type cannot hold.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("{found} is not {wanted}{}", .problem.map(|problem| format!(": {problem}")).unwrap_or_default())]
pub struct CastError {
    /// The value, shortened.
    pub found: String,
    /// Description of the expected value.
    pub wanted: &'static str,
    /// Problem in a text that is almost a time or a day.
    pub problem: Option<TimeProblem>,
}

impl CastError {
    /// Creates the error for a value that the type cannot hold.
    pub(crate) fn of(json: &Json, datum_type: DatumType) -> CastError {
        let problem = match (datum_type, json) {
            (DatumType::Timestamptz, Json::String(text)) => text.parse::<Micros>().err(),
            (DatumType::Date, Json::String(text)) => text.parse::<Days>().err(),
            _ => None,
        };
        let problem = problem.filter(|problem| *problem != TimeProblem::Unreadable);
        CastError { found: excerpt(&json.to_string()), wanted: datum_type.wanted(), problem }
    }
}

/// Number of the first types, which folds can have too.
const TYPES_OF_FOLDS: usize = 8;
/// Encoding of [`Datum::Null`].
const NULL: u8 = 0x7f;

const TYPES: [(DatumType, &str); 11] = [
    (DatumType::Numeric, "numeric"),
    (DatumType::Bigint, "bigint"),
    (DatumType::Text, "text"),
    (DatumType::Boolean, "boolean"),
    (DatumType::Timestamptz, "timestamptz"),
    (DatumType::Date, "date"),
    (DatumType::Uuid, "uuid"),
    (DatumType::Jsonb, "jsonb"),
    (DatumType::Timestamp, "timestamp"),
    (DatumType::Interval, "interval"),
    (DatumType::Float, "double precision"),
];

impl DatumType {
    /// All types that a fold can have.
    pub fn all() -> impl Iterator<Item = DatumType> {
        TYPES.into_iter().take(TYPES_OF_FOLDS).map(|(datum_type, _)| datum_type)
    }

    /// The SQL name.
    pub fn name(self) -> &'static str {
        TYPES.into_iter().find_map(|(candidate, name)| (candidate == self).then_some(name)).unwrap_or_default()
    }

    /// Description of the type's values.
    fn wanted(self) -> &'static str {
        match self {
            DatumType::Numeric => "a number",
            DatumType::Bigint => "an integer of 64 bits",
            DatumType::Text => "text",
            DatumType::Boolean => "true or false",
            DatumType::Timestamptz => "a time with its offset, as in 2026-11-23T00:41:07Z",
            DatumType::Date => "a day, as in 2026-11-23",
            DatumType::Uuid => "a uuid",
            DatumType::Jsonb => "JSON",
            DatumType::Timestamp => "a time, as in 2026-11-23T00:41:07",
            DatumType::Interval => "an interval, as in 1 day 2 hours",
            DatumType::Float => "a finite float",
        }
    }

    /// Casts a JSON value to this type; JSON null becomes None.
    ///
    /// A string is parsed as text of the type. If the type is text, a number, a boolean, an array or an object becomes
    /// its canonical text, as with `->>`.
    pub fn cast(self, json: &Json) -> Result<Option<Datum>, CastError> {
        if *json == Json::Null {
            return Ok(None);
        }
        self.read(json).map(Some).ok_or_else(|| CastError::of(json, self))
    }

    fn read(self, json: &Json) -> Option<Datum> {
        let text = match json {
            Json::String(text) => Some(text.as_str()),
            _ => None,
        };
        match self {
            DatumType::Numeric => decimal(json).map(Datum::Numeric),
            DatumType::Bigint => decimal(json)?.to_i64().map(Datum::Bigint),
            DatumType::Text => Some(Datum::Text(text.map_or_else(|| json.to_string(), str::to_owned))),
            DatumType::Boolean => match (json, text) {
                (Json::Bool(value), _) => Some(Datum::Boolean(*value)),
                (_, Some("true")) => Some(Datum::Boolean(true)),
                (_, Some("false")) => Some(Datum::Boolean(false)),
                _ => None,
            },
            DatumType::Timestamptz => text?.parse().ok().map(Datum::Timestamptz),
            DatumType::Date => text?.parse().ok().map(Datum::Date),
            DatumType::Uuid => text.filter(|text| text.len() == 36)?.parse().ok().map(Datum::Uuid),
            DatumType::Jsonb => Some(Datum::Jsonb(json.to_string())),
            DatumType::Timestamp => Micros::read_local(text?).map(Datum::Timestamp),
            DatumType::Interval => Interval::read(text?).map(Datum::Interval),
            DatumType::Float => text.map_or_else(|| Float::read(&json.to_string()), Float::read).map(Datum::Float),
        }
    }
}

fn decimal(json: &Json) -> Option<Decimal> {
    match json {
        Json::Number(number) => Some(Decimal::from(number)),
        Json::String(text) => text.parse().ok(),
        _ => None,
    }
}

/// Error for a name that no column type has.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("unknown column type {name:?}{}", did_you_mean_or_all(.suggestion))]
pub struct UnknownType {
    /// The name.
    pub name: String,
    /// Similar name that exists.
    pub suggestion: Option<&'static str>,
}

/// Like [`did_you_mean`], but lists all types if there is no suggestion.
fn did_you_mean_or_all(suggestion: &Option<&'static str>) -> String {
    match suggestion {
        Some(_) => did_you_mean(suggestion),
        None => format!("; the types are {}", Vec::from_iter(DatumType::all().map(DatumType::name)).join(", ")),
    }
}

/// ` (did you mean "…"?)`, or nothing.
pub(crate) fn did_you_mean(suggestion: &Option<&'static str>) -> String {
    suggestion.map(|name| format!(" (did you mean {name:?}?)")).unwrap_or_default()
}

impl FromStr for DatumType {
    type Err = UnknownType;

    fn from_str(name: &str) -> Result<DatumType, UnknownType> {
        let suggestion = || similar(name, DatumType::all().map(DatumType::name));
        let found = DatumType::all().find(|candidate| candidate.name() == name);
        found.ok_or_else(|| UnknownType { name: excerpt(name), suggestion: suggestion() })
    }
}

/// Returns the beginning of a text, so that an error message stays short whatever the input was.
pub(crate) fn excerpt(text: &str) -> String {
    const CHARACTERS_MAX: usize = 64;
    let mut characters = text.chars();
    let mut short: String = characters.by_ref().take(CHARACTERS_MAX).collect();
    if characters.next().is_some() {
        short.push_str("...");
    }
    short
}

impl Datum {
    /// The value's type; text for NULL.
    pub fn datum_type(&self) -> DatumType {
        match self {
            Datum::Numeric(_) => DatumType::Numeric,
            Datum::Bigint(_) => DatumType::Bigint,
            Datum::Text(_) | Datum::Null => DatumType::Text,
            Datum::Boolean(_) => DatumType::Boolean,
            Datum::Timestamptz(_) => DatumType::Timestamptz,
            Datum::Date(_) => DatumType::Date,
            Datum::Uuid(_) => DatumType::Uuid,
            Datum::Jsonb(_) => DatumType::Jsonb,
            Datum::Timestamp(_) => DatumType::Timestamp,
            Datum::Interval(_) => DatumType::Interval,
            Datum::Float(_) => DatumType::Float,
        }
    }

    /// The value as PostgreSQL reads it. None means NULL.
    pub fn sql_text(&self) -> Option<String> {
        (*self != Datum::Null).then(|| self.to_string())
    }

    /// The value as JSON text: numbers, booleans and JSON as they are, everything else as a string.
    pub fn json_text(&self) -> String {
        match self {
            Datum::Numeric(_) | Datum::Bigint(_) | Datum::Boolean(_) | Datum::Jsonb(_) | Datum::Float(_) => {
                self.to_string()
            }
            Datum::Null => "null".to_owned(),
            _ => Json::String(self.to_string()).to_string(),
        }
    }

    /// Returns a JSON array of values, with `null` for None. None if there are no values, as from `jsonb_agg`.
    pub(crate) fn json_array<'a>(values: impl Iterator<Item = Option<&'a Datum>>) -> Option<Datum> {
        let texts: Vec<String> =
            values.map(|value| value.map_or_else(|| "null".to_owned(), Datum::json_text)).collect();
        (!texts.is_empty()).then(|| Datum::Jsonb(format!("[{}]", texts.join(", "))))
    }

    /// Encodes the type as one byte, then the canonical text with its length.
    pub(crate) fn encode(&self, bytes: &mut Vec<u8>) {
        if matches!(self, Datum::Null) {
            return bytes.push(NULL);
        }
        let at = TYPES.iter().position(|(candidate, _)| *candidate == self.datum_type());
        bytes.push(at.unwrap_or_default() as u8);
        put_text(bytes, &self.to_string());
    }

    pub(crate) fn decode(reader: &mut Reader<'_>) -> Result<Datum, DecodeError> {
        let offset = reader.offset();
        let found = reader.byte()?;
        if found == NULL {
            return Ok(Datum::Null);
        }
        let (datum_type, _) =
            TYPES.get(usize::from(found)).ok_or(Reader::error_at(offset, DecodeProblem::Kind { found }))?;
        let offset = reader.offset();
        let text = reader.text()?;
        let datum = match datum_type {
            DatumType::Text => return Ok(Datum::Text(text.to_owned())),
            DatumType::Jsonb => Json::parse(text, Limits::default()).ok().map(|json| Datum::Jsonb(json.to_string())),
            other => other.read(&Json::String(text.to_owned())),
        };
        // Text that prints differently was not canonical.
        datum.filter(|datum| datum.to_string() == text).ok_or(Reader::error_at(offset, DecodeProblem::Text))
    }
}

impl fmt::Display for Datum {
    /// The canonical text.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Datum::Numeric(value) => value.fmt(f),
            Datum::Bigint(value) => value.fmt(f),
            Datum::Text(value) | Datum::Jsonb(value) => f.write_str(value),
            Datum::Boolean(value) => value.fmt(f),
            Datum::Timestamptz(value) => value.fmt(f),
            Datum::Date(value) => value.fmt(f),
            Datum::Uuid(value) => value.fmt(f),
            Datum::Timestamp(value) => f.write_str(value.to_string().trim_end_matches('Z')),
            Datum::Interval(value) => value.fmt(f),
            Datum::Float(value) => value.fmt(f),
            Datum::Null => f.write_str("NULL"),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn cast(datum_type: DatumType, json: &str) -> Result<Option<String>, String> {
        let json = Json::parse(json, Limits::default()).unwrap();
        let datum = datum_type.cast(&json).map_err(|error| error.to_string())?;
        if let Some(datum) = &datum {
            let mut bytes = Vec::new();
            datum.encode(&mut bytes);
            assert_eq!(Datum::decode(&mut Reader::new(&bytes).unwrap()).as_ref(), Ok(datum));
        }
        Ok(datum.map(|datum| datum.to_string()))
    }

    #[test]
    fn casts_accept_valid_values_and_print_canonical_text() {
        use DatumType::*;
        for (datum_type, json, printed) in [
            (Numeric, "1.50", "1.5"),
            (Numeric, "\"-2e3\"", "-2000"),
            (Bigint, "7.0", "7"),
            (Bigint, "\"9223372036854775807\"", "9223372036854775807"),
            (Text, "1.50", "1.50"),
            (Text, "{\"a\":[1]}", "{\"a\": [1]}"),
            (Text, "\"\"", ""),
            (Boolean, "true", "true"),
            (Boolean, "\"false\"", "false"),
            (Timestamptz, "\"2026-11-23T00:41:07.120+02:00\"", "2026-11-22T22:41:07.12Z"),
            (Timestamptz, "\"2026-11-23 00:41:07Z\"", "2026-11-23T00:41:07Z"),
            (Timestamptz, "\"2026-11-23T00:41:07.123Z-0005\"", "2026-11-23T00:41:07.123Z"),
            (Date, "\"2024-02-29\"", "2024-02-29"),
            (Uuid, "\"0D9F7A5C-6D1E-4F9B-8F0E-2F6F3A7A9B10\"", "0d9f7a5c-6d1e-4f9b-8f0e-2f6f3a7a9b10"),
            (Jsonb, "[1,\"x\"]", "[1, \"x\"]"),
        ] {
            assert_eq!(cast(datum_type, json), Ok(Some(printed.into())), "{json}");
            assert_eq!(cast(datum_type, "null"), Ok(None));
        }
    }

    #[test]
    fn cast_error_names_the_value_and_the_expected_type() {
        use DatumType::*;
        for (datum_type, json) in [
            (Numeric, "\"three\""),
            (Numeric, "true"),
            (Bigint, "1.5"),
            (Bigint, "9223372036854775808"),
            (Boolean, "1"),
            (Boolean, "\"yes\""),
            (Timestamptz, "\"2026-11-23T00:41:07\""),
            (Timestamptz, "\"2026-02-30T00:41:07Z\""),
            (Timestamptz, "\"0001-01-01T00:00:00+01:00\""),
            (Timestamptz, "\"2026-11-23T24:00:01Z\""),
            (Timestamptz, "1764000000"),
            (Date, "\"2026-2-30\""),
            (Date, "20260203"),
            (Uuid, "\"0d9f7a5c6d1e4f9b8f0e2f6f3a7a9b10\""),
        ] {
            assert!(cast(datum_type, json).is_err(), "{json}");
        }
        assert_eq!(cast(Numeric, "\"three\""), Err("\"three\" is not a number".into()));
    }

    #[test]
    fn unknown_type_suggests_a_similar_one() {
        assert_eq!("numeric".parse(), Ok(DatumType::Numeric));
        let error = "numric".parse::<DatumType>().unwrap_err();
        assert_eq!(error.to_string(), "unknown column type \"numric\" (did you mean \"numeric\"?)");
        assert!("money".parse::<DatumType>().unwrap_err().suggestion.is_none());
    }
}
