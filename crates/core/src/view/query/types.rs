//! Expressions with their types, and the conversions that PostgreSQL allows.

use sqlparser::tokenizer::Location;

use super::expression::{Context, Expression, Input, Operator};
use super::library;
use super::operator::Unary;
use super::rules::{Zones, is_utc};
use super::syntax::{Result, refuse};
use super::value::{Type, Value};
use crate::datum::{DatumType, Micros};

/// Maximum bytes of a computed constant. A longer one is computed for each event, so that a query stays small.
const CONSTANT_BYTES_MAX: usize = 16 << 10;

pub(super) const CAST_STAMP: &str =
    "Cast the column itself: hlc::text keeps the order of events, and hlc::timestamptz gives their milliseconds.";

#[derive(Debug, Clone)]
pub(super) struct Typed {
    pub expression: Expression,
    pub kind: Type,
    /// True for a text with `COLLATE "C"`.
    pub is_bytewise: bool,
    pub at: Location,
}

impl Typed {
    pub fn new(expression: Expression, kind: Type, at: Location) -> Typed {
        Typed { expression, kind, is_bytewise: false, at }
    }

    pub fn constant(value: Value<'static>, kind: Type, at: Location) -> Typed {
        Typed::new(Expression::Constant(value), kind, at)
    }

    pub fn text(text: &str, at: Location) -> Typed {
        Typed::constant(Value::Text(text.to_owned().into()), Type::Text, at)
    }

    /// Returns a call with a result of type `kind`. One of constants is computed now, as PostgreSQL does.
    pub fn call(operator: Operator, operands: Vec<Typed>, kind: Type, at: Location) -> Result<Typed> {
        // The conditions of CASE pass their collation on to nothing.
        let is_bytewise = kind == Type::Text
            && operands.iter().enumerate().any(|(place, operand)| {
                let is_last = place + 1 == operands.len();
                operand.is_bytewise
                    && match operator {
                        Operator::Case => place % 2 == 1 || is_last,
                        Operator::CaseOf => place > 0 && place % 2 == 0 || is_last,
                        _ => true,
                    }
            });
        let operands: Vec<_> = operands.into_iter().map(|operand| operand.expression).collect();
        let is_constant = operands.iter().all(|operand| matches!(operand, Expression::Constant(_)));
        let mut expression = Expression::Call(operator, operands);
        if is_constant {
            let zones = Zones::new();
            let input = Input { event: None, element: None, context: &Context::new(&zones) };
            let value = expression.evaluate(input).map(Value::into_owned);
            let value = value.or_else(|why| refuse(at, why, "Correct the constant."))?;
            if value.size() <= CONSTANT_BYTES_MAX {
                expression = Expression::Constant(value);
            }
        }
        Ok(Typed { expression, kind, is_bytewise, at })
    }

    pub fn unary(self, unary: Unary, kind: Type) -> Result<Typed> {
        let at = self.at;
        Typed::call(Operator::Unary(unary), vec![self], kind, at)
    }

    pub fn negated_if(self, is_negated: bool) -> Result<Typed> {
        if is_negated { self.unary(Unary::Not, Type::Boolean) } else { Ok(self) }
    }

    /// Returns the text of a quoted literal.
    pub fn literal(&self) -> Option<&str> {
        if let Expression::Constant(Value::Text(text)) = &self.expression { Some(text) } else { None }
    }

    /// Passes the value to a function of the library.
    pub fn through(self, function: &str) -> Result<Typed> {
        let at = self.at;
        library::call(function, vec![self], at)
    }

    /// Applies an explicit cast.
    pub fn cast(self, to: Type) -> Result<Typed> {
        use Type::{
            Bigint, Boolean, Date, Float, Integer, Interval, Jsonb, LocalMidnight, Numeric, Text, TimeOfDay, Timestamp,
            Timestamptz, Unknown,
        };
        let is_local = |text: &str| text.parse::<Micros>().is_err() && Micros::read_local(text).is_some();
        let hint = match (self.kind, to) {
            (from, to) if from == to => return Ok(self),
            (Unknown, _) if self.expression == Expression::Constant(Value::Null) => {
                return Ok(Typed { kind: to, ..self });
            }
            (Unknown, Text) | (Type::Stamp, Timestamptz) => return Ok(Typed { kind: to, ..self }),
            (Unknown, Integer | Bigint) if self.literal().is_some_and(|text| text.parse::<i64>().is_err()) => {
                return refuse(self.at, "the literal is not an integer", "Write the number without quotes.");
            }
            (Unknown, Timestamptz) if self.literal().is_some_and(is_local) => return self.cast(Timestamp)?.cast(to),
            (Unknown, Type::Array(_)) if self.literal() == Some("{}") => {
                return Ok(Typed { kind: to, ..Typed::text("[]", self.at).cast(Jsonb)? });
            }
            (_, Type::Array(_)) | (Type::Array(_), _) => "Use jsonb_agg or string_agg.",
            (Jsonb, Integer | Bigint | Numeric | Float | Boolean) => return self.unary(Unary::CastJson(to), to),
            (Unknown | Text, _)
            | (Integer | Bigint | Numeric | Float, Integer | Bigint | Numeric | Float | Text)
            | (Boolean, Integer)
            | (Boolean | Jsonb | Type::Uuid | Date | Interval | TimeOfDay, Text)
            | (Date, Timestamp)
            | (Timestamp, TimeOfDay)
            | (Timestamp | LocalMidnight, Date) => return self.unary(Unary::Cast(to), to),
            (Date | Timestamp, Timestamptz) => return self.cast(Timestamp)?.through("_at_zone"),
            (LocalMidnight, _) => return Typed { kind: Date, ..self }.cast(Timestamptz)?.cast(to),
            (Timestamptz, Date | Timestamp | TimeOfDay) => return self.through("_at_zone")?.cast(to),
            (Timestamp | Timestamptz, Text) => return self.through("_text"),
            (Jsonb, _) => "Take the value as text, with ->> instead of ->.",
            (Type::Stamp, Text) => return Ok(Typed::new(Expression::Stamp, to, self.at)),
            (Type::Stamp, _) => CAST_STAMP,
            (Integer | Bigint | Numeric | Float, Timestamp | Timestamptz) => "Use to_timestamp(seconds).",
            _ => "Use CASE to convert the value.",
        };
        refuse(self.at, format!("cannot cast {} to {}", self.kind.name(), to.name()), hint)
    }

    /// Applies an implicit cast: of a literal, or to a wider number or time.
    pub fn coerce(self, to: Type) -> Result<Typed> {
        if self.kind.widens_to(to) { self.cast(to) } else { self.mismatch(to.name()) }
    }

    /// Gives a literal the type text, and the result of `date_trunc` on a date its time zone.
    pub fn settled(self) -> Result<Typed> {
        match self.kind {
            Type::Unknown => self.cast(Type::Text),
            Type::LocalMidnight => self.cast(Type::Timestamptz),
            _ => Ok(self),
        }
    }

    /// Prepares a value for being sorted.
    pub fn ordered(self) -> Result<Typed> {
        match self.kind {
            Type::Jsonb | Type::Array(_) => self.mismatch("a value that can be sorted"),
            Type::Text if !self.is_bytewise => self.unary(Unary::Collate, Type::Text),
            _ => self.settled(),
        }
    }

    /// Prepares a value for [`Value::into_json_text`], which knows neither its type nor a time zone.
    pub fn for_json(self) -> Result<Typed> {
        match self.kind {
            Type::Timestamp | Type::Timestamptz | Type::LocalMidnight => self.through("_json_text"),
            Type::Array(DatumType::Timestamp | DatumType::Timestamptz) => self.mismatch("jsonb"),
            _ => self.settled(),
        }
    }

    /// Converts a value to the name of a member of a JSON object.
    pub fn json_name(self) -> Result<Typed> {
        if self.kind == Type::Jsonb { self.mismatch("text") } else { self.for_json()?.cast(Type::Text) }
    }

    /// Converts the name of a time zone. PostgreSQL reads a name without a slash as an abbreviation first, and an
    /// offset as one to the west.
    pub fn zone(self) -> Result<Typed> {
        match self.literal() {
            Some(name) if is_utc(name) => {
                Ok(Typed::constant(Value::Zone(jiff::tz::TimeZone::UTC), Type::Zone, self.at))
            }
            Some(name) if name.contains('/') && name.len() < 64 => {
                Ok(Typed::new(Expression::Zone(name.to_owned()), Type::Zone, self.at))
            }
            Some(_) => {
                refuse(self.at, "a time zone needs its full name", "Write 'UTC', or a name such as 'Europe/Paris'.")
            }
            None => {
                let hint = "Choose among named zones with CASE, or take the local time that the event's author wrote: \
                            (data->>'at')::timestamp.";
                refuse(self.at, "a time zone must be a constant name, since its rules travel with the view", hint)
            }
        }
    }

    pub fn mismatch<T>(&self, expected: &str) -> Result<T> {
        let hint = match self.kind {
            Type::Jsonb => "Take the value as text with ->>, and cast it if necessary: (data->>'qty')::numeric.",
            Type::Stamp => CAST_STAMP,
            Type::Array(_) => "Use jsonb_agg or string_agg.",
            _ => "Add a cast, as in (data->>'qty')::numeric.",
        };
        refuse(self.at, format!("expected {expected}, found {}", self.kind.name()), hint)
    }

    /// Returns the type of a column for the values.
    pub fn stored(&self) -> Result<DatumType> {
        let hint = if self.kind == Type::Stamp { CAST_STAMP } else { "Cast it to text." };
        let problem = format!("a column cannot hold {}", self.kind.name());
        self.kind.stored().map_or_else(|| refuse(self.at, problem, hint), Ok)
    }
}

/// Converts operands to their common type.
pub(super) fn unify(operands: Vec<Typed>) -> Result<(Vec<Typed>, Type)> {
    let known = operands.iter().map(|operand| operand.kind).filter(|kind| *kind != Type::Unknown);
    let mut kind =
        known.reduce(|widest, kind| if widest.widens_to(kind) { kind } else { widest }).unwrap_or(Type::Text);
    if kind == Type::LocalMidnight && operands.iter().any(|operand| operand.kind != kind) {
        kind = Type::Timestamptz;
    }
    Ok((operands.into_iter().map(|operand| operand.coerce(kind)).collect::<Result<_>>()?, kind))
}

/// Like [`unify`], for operands that are compared: for equality, or by their order.
pub(super) fn comparable(operands: Vec<Typed>, by_order: bool) -> Result<Vec<Typed>> {
    let (operands, kind) = unify(operands)?;
    // With BETWEEN, each of the two comparisons needs the collation.
    let is_bytewise = |first: &Typed| first.is_bytewise || operands.iter().skip(1).all(|other| other.is_bytewise);
    match operands.first() {
        Some(first) if by_order && !(kind == Type::Text && is_bytewise(first)) => {
            operands.into_iter().map(Typed::ordered).collect()
        }
        _ => Ok(operands),
    }
}
