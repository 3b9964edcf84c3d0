//! Expressions with their types, and the conversions that PostgreSQL allows and that depend on no setting.

use std::cell::Cell;

use sqlparser::tokenizer::Location;

use super::expression::{Expression, Input, Operator};
use super::operator::Unary;
use super::syntax::{Result, refuse};
use super::value::{Type, Value};
use crate::datum::DatumType;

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
            let input = Input { event: None, element: None, spent: &Cell::new(0) };
            let value = expression.evaluate(input).map(Value::into_owned);
            expression = Expression::Constant(value.or_else(|why| refuse(at, why, "Correct the constant."))?);
        }
        Ok(Typed { expression, kind, is_bytewise, at })
    }

    pub fn unary(self, unary: Unary, kind: Type) -> Result<Typed> {
        let at = self.at;
        Typed::call(Operator::Unary(unary), vec![self], kind, at)
    }

    /// Returns the text of a quoted literal.
    pub fn literal(&self) -> Option<&str> {
        if let Expression::Constant(Value::Text(text)) = &self.expression { Some(text) } else { None }
    }

    /// Applies an explicit cast.
    pub fn cast(self, to: Type) -> Result<Typed> {
        use Type::{
            Bigint, Boolean, Date, Integer, Jsonb, LocalMidnight, Numeric, Text, Timestamp, Timestamptz, Unknown,
        };
        let hint = match (self.kind, to) {
            (from, to) if from == to => return Ok(self),
            (Unknown, Text) => return Ok(Typed { kind: Text, ..self }),
            (Unknown, Integer | Bigint) if self.literal().is_some_and(|text| text.parse::<i64>().is_err()) => {
                return refuse(self.at, "the literal is not an integer", "Write the number without quotes.");
            }
            (Unknown | Text, Timestamp | LocalMidnight) => "Compare dates, or times with their offsets.",
            (Unknown | Text, _)
            | (Integer | Bigint | Numeric | Jsonb, Integer | Bigint | Numeric | Text)
            | (Boolean, Integer | Text)
            | (Jsonb, Boolean)
            | (Type::Uuid, Text)
            | (Timestamp | LocalMidnight, Date) => return self.unary(Unary::Cast(to), to),
            (Jsonb, _) => "Take the value as text, with ->> instead of ->.",
            (Timestamptz, Date) => "The day would depend on the time zone. Write (time AT TIME ZONE 'UTC')::date.",
            (Date | Timestamptz | Timestamp, Text) => "The text would depend on DateStyle. Keep the value as it is.",
            (LocalMidnight, _) => "Write date_trunc(…)::date.",
            (Date | Timestamp, Timestamptz) => "The time would depend on the time zone. Use AT TIME ZONE 'UTC'.",
            _ => "Use CASE to convert the value.",
        };
        refuse(self.at, format!("cannot cast {} to {}", self.kind.name(), to.name()), hint)
    }

    /// Applies an implicit cast: of a literal, or to a wider number.
    pub fn coerce(self, to: Type) -> Result<Typed> {
        if self.kind == to || self.kind == Type::Unknown || self.kind.is_number() && to.is_number() && self.kind < to {
            return self.cast(to);
        }
        self.mismatch(to.name())
    }

    pub fn mismatch<T>(&self, expected: &str) -> Result<T> {
        let hint = match self.kind {
            Type::Jsonb => "Take the value as text with ->>, and cast it if necessary: (data->>'qty')::numeric.",
            Type::LocalMidnight => "Write date_trunc(…)::date.",
            _ => "Add a cast, as in (data->>'qty')::numeric.",
        };
        refuse(self.at, format!("expected {expected}, found {}", self.kind.name()), hint)
    }

    /// Returns the type of a column for the values.
    pub fn stored(&self) -> Result<DatumType> {
        let hint = match self.kind {
            Type::Timestamp => "Cast it to date, or add AT TIME ZONE 'UTC' to get a time with its zone.",
            _ => "Its time depends on the time zone. Write date_trunc(…)::date.",
        };
        let problem = format!("a column cannot hold {}", self.kind.name());
        self.kind.stored().map_or_else(|| refuse(self.at, problem, hint), Ok)
    }
}

/// Converts operands to their common type.
pub(super) fn unify(operands: Vec<Typed>) -> Result<(Vec<Typed>, Type)> {
    let mut known = operands.iter().map(|operand| operand.kind).filter(|kind| *kind != Type::Unknown);
    let first = known.next().unwrap_or(Type::Text);
    let kind = known.filter(|kind| kind.is_number() && first.is_number()).fold(first, Type::max);
    Ok((operands.into_iter().map(|operand| operand.coerce(kind)).collect::<Result<_>>()?, kind))
}

/// Like [`unify`], for operands that are compared: for equality, or by their order.
pub(super) fn comparable(operands: Vec<Typed>, by_order: bool) -> Result<Vec<Typed>> {
    if let Some(operand) = operands.iter().find(|operand| matches!(operand.kind, Type::Jsonb | Type::LocalMidnight)) {
        return operand.mismatch("a value that can be compared");
    }
    let (operands, kind) = unify(operands)?;
    // With BETWEEN, each of the two comparisons needs the collation.
    let is_bytewise = |first: &Typed| first.is_bytewise || operands.iter().skip(1).all(|other| other.is_bytewise);
    match operands.first() {
        Some(first) if by_order && kind == Type::Text && !is_bytewise(first) => refuse(
            first.at,
            "the order of texts depends on the site's collation",
            "Order by bytes: (data->>'name') COLLATE \"C\". Or cast the text to a number or a date.",
        ),
        _ => Ok(operands),
    }
}
