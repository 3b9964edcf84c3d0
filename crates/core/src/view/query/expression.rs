//! Expressions, and their evaluation on an event.
//!
//! Invariant: operands are evaluated from left to right, and only until the result is known. Whether an event exceeds a
//! limit depends on the event alone.

use std::borrow::Cow;
use std::cell::Cell;
use std::cmp::Ordering;

use super::library::Function;
use super::operator::{Binary, Unary};
use super::rules::Zones;
use super::value::Value;
use crate::datum::Micros;
use crate::json::Json;
use crate::path::{EventView, Path, Root};

/// Maximum bytes of all values that are computed for an event.
pub(super) const VALUE_BYTES_MAX: usize = 16 << 20;

type Result<T> = std::result::Result<T, String>;

#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum Expression {
    Constant(Value<'static>),
    /// A column of the event, or a value inside `data` or `meta`. `hlc` gives its time.
    Path(Path),
    /// `hlc::text`, which sorts as the stamp does.
    Stamp,
    /// The element of the array.
    Element,
    /// The element's number, from 1.
    Ordinality,
    /// The result of an aggregate, in the last step.
    Slot(usize),
    /// One of the query's [`Zones`].
    Zone(String),
    Call(Operator, Vec<Expression>),
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Operator {
    Unary(Unary),
    Binary(Binary),
    Function(&'static Function),
    IsNull,
    IsDistinct,
    /// `least` or `greatest`
    Extreme(Ordering),
    And,
    Or,
    /// Operands: the value, then the list.
    In,
    /// Operands: the value and its two bounds.
    Between,
    /// Operands: pairs of a condition and a result, then the result of ELSE.
    Case,
    /// Like `Case`, with a value before the pairs that their first halves are compared with.
    CaseOf,
    Coalesce,
    NullIf,
}

/// Input of an expression.
#[derive(Clone, Copy)]
pub(super) struct Input<'a> {
    /// None while constants are folded, and in the last step.
    pub event: Option<&'a EventView<'a>>,
    /// The element with its number.
    pub element: Option<(usize, &'a Json)>,
    pub context: &'a Context<'a>,
}

/// The part of the input that all rows of an event share.
pub(super) struct Context<'a> {
    pub zones: &'a Zones,
    pub slots: &'a [Value<'a>],
    /// Bytes of the values computed so far.
    pub spent: Cell<usize>,
}

impl Context<'_> {
    pub fn new(zones: &Zones) -> Context<'_> {
        Context { zones, slots: &[], spent: Cell::new(0) }
    }
}

impl Input<'_> {
    pub fn spend(&self, bytes: usize) -> Result<()> {
        let spent = &self.context.spent;
        spent.set(spent.get() + bytes);
        if spent.get() > VALUE_BYTES_MAX {
            return Err(format!("the values computed for the event exceed {VALUE_BYTES_MAX} bytes"));
        }
        Ok(())
    }
}

impl Expression {
    pub fn evaluate<'a>(&'a self, input: Input<'a>) -> Result<Value<'a>> {
        let value = match self {
            Expression::Constant(value) => return Ok(value.borrowed()),
            Expression::Slot(slot) => return Ok(input.context.slots.get(*slot).map_or(Value::Null, Value::borrowed)),
            Expression::Zone(name) => {
                Value::Zone(input.context.zones.get(name).ok_or("a time zone is missing")?.clone())
            }
            Expression::Element => {
                return Ok(input.element.map_or(Value::Null, |(_, json)| Value::Json(Cow::Borrowed(json))));
            }
            Expression::Ordinality => input.element.map_or(Value::Null, |(number, _)| Value::Integer(number as i64)),
            Expression::Stamp => input.event.map_or(Value::Null, |event| Value::Text(event.hlc.to_string().into())),
            Expression::Path(path) => input.event.and_then(|event| find(path, event)).unwrap_or(Value::Null),
            Expression::Call(operator, operands) => call(*operator, operands, input)?,
        };
        input.spend(value.size())?;
        Ok(value)
    }

    pub fn is_true(&self, input: Input<'_>) -> Result<bool> {
        Ok(self.evaluate(input)? == Value::Boolean(true))
    }

    /// Calls `found` for the expression and each of its parts.
    pub fn walk<'a>(&'a self, found: &mut impl FnMut(&'a Expression)) {
        found(self);
        if let Expression::Call(_, operands) = self {
            operands.iter().for_each(|operand| operand.walk(found));
        }
    }

    pub fn contains(&self, is_wanted: impl Fn(&Expression) -> bool) -> bool {
        let mut is_found = false;
        self.walk(&mut |part| is_found |= is_wanted(part));
        is_found
    }

    pub fn uses_element(&self) -> bool {
        self.contains(|part| matches!(part, Expression::Element | Expression::Ordinality))
    }

    pub fn height(&self) -> usize {
        let Expression::Call(_, operands) = self else { return 1 };
        1 + operands.iter().map(Expression::height).max().unwrap_or(0)
    }

    /// Returns a measure of the expression's memory: its parts, with long constants and paths as several.
    pub fn weight(&self) -> usize {
        1 + match self {
            Expression::Constant(value) => value.size() / 64,
            Expression::Path(path) => path.to_string().len() / 16,
            Expression::Call(_, operands) => operands.iter().map(Expression::weight).sum(),
            _ => 0,
        }
    }
}

fn find<'a>(path: &Path, event: &EventView<'a>) -> Option<Value<'a>> {
    Some(match path.root {
        Root::Data | Root::Meta | Root::Table | Root::Row => Value::Json(path.find(event)?),
        Root::Key => Value::Text(event.key?.into()),
        Root::Type => Value::Text(event.kind.into()),
        Root::Id => Value::Uuid(event.id),
        Root::Site => Value::Uuid(event.site.0),
        Root::Hlc => Value::Time(Micros::new(event.hlc.millis() as i64 * 1_000)?),
    })
}

fn call<'a>(operator: Operator, operands: &'a [Expression], input: Input<'a>) -> Result<Value<'a>> {
    let Some((first, rest)) = operands.split_first() else { return Ok(Value::Null) };
    let evaluate = |operand: &'a Expression| operand.evaluate(input);
    let nth = |at: usize| operands.get(at).map_or(Ok(Value::Null), evaluate);
    let truth = |value: Value<'_>| if let Value::Boolean(value) = value { Some(value) } else { None };
    match operator {
        Operator::Unary(unary) => unary.apply(evaluate(first)?),
        Operator::Binary(binary) => binary.apply(evaluate(first)?, nth(1)?),
        Operator::IsNull => Ok(Value::Boolean(evaluate(first)? == Value::Null)),
        Operator::Function(function) => {
            let arguments = operands.iter().map(evaluate).collect::<Result<Vec<_>>>()?;
            // Elements and aggregates cost nothing to name, but a function may copy them.
            arguments.iter().try_for_each(|argument| input.spend(argument.size()))?;
            function.apply(&arguments)
        }
        Operator::IsDistinct => {
            let (first, second) = (evaluate(first)?, nth(1)?);
            Ok(Value::Boolean(first.compare(&second).map_or_else(|| first != second, Ordering::is_ne)))
        }
        Operator::Extreme(side) => operands.iter().try_fold(Value::Null, |best, operand| {
            let value = evaluate(operand)?;
            Ok(if best == Value::Null || value.compare(&best) == Some(side) { value } else { best })
        }),
        Operator::And => decide(false, operands.iter().map(|operand| evaluate(operand).map(truth))),
        Operator::Or => decide(true, operands.iter().map(|operand| evaluate(operand).map(truth))),
        Operator::In => {
            let value = evaluate(first)?;
            input.spend(rest.len())?;
            decide(true, rest.iter().map(|item| Ok(value.compare(&evaluate(item)?).map(Ordering::is_eq))))
        }
        Operator::Between => {
            let value = evaluate(first)?;
            let bounds = rest.iter().zip([Ordering::Less, Ordering::Greater]);
            decide(false, bounds.map(|(bound, outside)| Ok(value.compare(&evaluate(bound)?).map(|is| is != outside))))
        }
        Operator::Case | Operator::CaseOf => {
            let (wanted, branches) = match operator {
                Operator::Case => (Value::Boolean(true), operands),
                _ => (evaluate(first)?, rest),
            };
            for branch in branches.chunks(2) {
                match branch {
                    [when, _] if evaluate(when)?.compare(&wanted) != Some(Ordering::Equal) => {}
                    [.., result] => return evaluate(result),
                    [] => {}
                }
            }
            Ok(Value::Null)
        }
        Operator::Coalesce => {
            operands.iter().map(evaluate).find(|value| *value != Ok(Value::Null)).unwrap_or(Ok(Value::Null))
        }
        Operator::NullIf => {
            let value = evaluate(first)?;
            Ok(if value.compare(&nth(1)?) == Some(Ordering::Equal) { Value::Null } else { value })
        }
    }
}

/// Combines truth values, of which None is NULL: by OR if true is `decisive`, and otherwise by AND.
fn decide<'a>(decisive: bool, truths: impl Iterator<Item = Result<Option<bool>>>) -> Result<Value<'a>> {
    let mut result = Value::Boolean(!decisive);
    for truth in truths {
        match truth? {
            Some(truth) if truth == decisive => return Ok(Value::Boolean(decisive)),
            Some(_) => {}
            None => result = Value::Null,
        }
    }
    Ok(result)
}
