//! Compiles the operators that stand between two operands.

use std::cmp::Ordering;

use sqlparser::ast::{BinaryOperator, Expr};
use sqlparser::tokenizer::Location;

use super::compile::Compiler;
use super::expression::{Expression, Operator};
use super::operator::{Binary, Unary};
use super::syntax::{Result, SEE_MANUAL, refuse};
use super::types::{Typed, comparable, unify};
use super::value::{Type, Value};
use super::{library, pattern};
use crate::path::PathSegment;

impl Compiler<'_> {
    pub(super) fn infix(self, left: &Expr, op: &BinaryOperator, right: &Expr) -> Result<Typed> {
        if let Some((order, is)) = comparison(op) {
            if matches!(left, Expr::BinaryOp { op, .. } if comparison(op).is_some()) {
                return refuse(self.at, "comparisons cannot be chained", "Use AND, or parentheses.");
            }
            let operands = comparable(self.all([left, right])?, order != Ordering::Equal)?;
            return self.test(Operator::Binary(Binary::Compare(order, is)), operands, false);
        }
        let (name, at) = (op.to_string(), self.at);
        match name.as_str() {
            "AND" => self.test(Operator::And, vec![self.condition(left)?, self.condition(right)?], false),
            "OR" => self.test(Operator::Or, vec![self.condition(left)?, self.condition(right)?], false),
            "->" => member(self.compile(left)?, self.compile(right)?),
            "->>" => {
                let (document, step) = (self.compile(left)?, self.compile(right)?);
                let is_bytewise = step.is_bytewise;
                Ok(Typed { is_bytewise, ..member(document, step)?.unary(Unary::Unquote, Type::Text)? })
            }
            "#>" | "#>>" => at_path(self.compile(left)?, self.array(right)?, name == "#>>"),
            "?|" | "?&" => {
                let names =
                    self.array(right)?.into_iter().map(|name| name.coerce(Type::Text)).collect::<Result<_>>()?;
                library::call(&name, vec![self.compile(left)?, library::call("jsonb_build_array", names, at)?], at)
            }
            "?" | "@>" | "<@" => library::call(&name, self.all([left, right])?, at),
            "~" | "~*" | "!~" | "!~*" => {
                let found = pattern::regular(self.compile(left)?, &self.compile(right)?, name.ends_with('*'))?;
                found.negated_if(name.starts_with('!'))
            }
            "||" => concatenation(self.with_scale().all([left, right])?, at),
            "+" | "-" | "*" | "%" => arithmetic(&name, self.all([left, right])?, at),
            "/" => arithmetic(&name, self.with_scale().all([left, right])?, at),
            _ => {
                let hint = match name.as_str() {
                    "^" => "Multiply, or use sqrt.",
                    name if name.ends_with('-') => "Put a space before the minus sign.",
                    _ => SEE_MANUAL,
                };
                refuse(at, format!("a view cannot use the operator {name}"), hint)
            }
        }
    }
}

pub(super) fn arithmetic(name: &str, operands: Vec<Typed>, at: Location) -> Result<Typed> {
    if let Some(other) = operands.iter().find(|one| matches!(one.kind, Type::Text | Type::Jsonb | Type::Boolean)) {
        return other.mismatch("a number");
    }
    if operands.iter().all(|one| one.kind == Type::Unknown) {
        return refuse(at, format!("the operands of {name} have no type"), "Write numbers without quotes.");
    }
    if operands.iter().any(|one| !one.kind.is_exact_number() && one.kind != Type::Unknown) {
        return of_other_types(name, operands, at);
    }
    let (operands, kind) = unify(operands)?;
    let binary = match name {
        "+" => Binary::Add,
        "-" => Binary::Subtract,
        "*" => Binary::Multiply,
        "/" => Binary::Divide,
        _ => Binary::Remainder,
    };
    Typed::call(Operator::Binary(binary(kind)), operands, kind, at)
}

fn of_other_types(name: &str, mut operands: Vec<Typed>, at: Location) -> Result<Typed> {
    // The library has each sum and product in one order: a time first, then an interval, then a number.
    if matches!(name, "+" | "*") {
        operands.sort_by_key(|one| (one.kind.is_number() || one.kind == Type::Unknown, one.kind == Type::Interval));
    }
    // Hours are equally long in all zones, so the view needs none.
    if let [Typed { kind: Type::Timestamptz, .. }, Typed { expression, .. }] = operands.as_slice()
        && matches!(expression, Expression::Constant(Value::Interval(by)) if by.months == 0 && by.days == 0)
    {
        operands.push(Typed::text("UTC", at));
    }
    library::call(name, operands, at)
}

/// Compiles `#>`, for which a number is an index in an array, and a name in an object.
pub(super) fn at_path(document: Typed, steps: Vec<Typed>, as_text: bool) -> Result<Typed> {
    const STEPS_MAX: usize = 16;
    let at = document.at;
    if steps.len() > STEPS_MAX {
        return refuse(at, format!("the path has more than {STEPS_MAX} steps"), "Use -> for each step.");
    }
    let found = steps.into_iter().try_fold(document.coerce(Type::Jsonb)?, |document, step| match step.literal() {
        Some(name) if name.trim_ascii_start().parse::<i32>().is_err() => member(document, step),
        _ => library::call("_step", vec![document, step], at),
    })?;
    if as_text { found.unary(Unary::Unquote, Type::Text) } else { Ok(found) }
}

fn comparison(op: &BinaryOperator) -> Option<(Ordering, bool)> {
    Some(match op {
        BinaryOperator::Eq => (Ordering::Equal, true),
        BinaryOperator::NotEq => (Ordering::Equal, false),
        BinaryOperator::Lt => (Ordering::Less, true),
        BinaryOperator::GtEq => (Ordering::Less, false),
        BinaryOperator::Gt => (Ordering::Greater, true),
        BinaryOperator::LtEq => (Ordering::Greater, false),
        _ => return None,
    })
}

/// Compiles `->`. Names after `data` or `meta` become one path, so that only the value is decoded, and upcasts apply.
pub(super) fn member(mut document: Typed, step: Typed) -> Result<Typed> {
    if document.kind != Type::Jsonb {
        let hint = "Use -> for every step but the last, and put the operands of || in parentheses.";
        return refuse(document.at, format!("-> and ->> need jsonb, found {}", document.kind.name()), hint);
    }
    let step = if step.kind == Type::Integer { step } else { step.coerce(Type::Text)? };
    if let (Expression::Path(path), Some(name)) = (&mut document.expression, step.literal()) {
        path.steps.push(PathSegment::Name(name.to_owned()));
        return Ok(document);
    }
    let at = document.at;
    Typed::call(Operator::Binary(Binary::Member), vec![document, step], Type::Jsonb, at)
}

fn concatenation(operands: Vec<Typed>, at: Location) -> Result<Typed> {
    if let Some(json) = operands.iter().find(|operand| operand.kind == Type::Jsonb) {
        return refuse(json.at, "|| needs text, found jsonb", "Use parentheses: (data->>'a') || (data->>'b').");
    }
    if !operands.iter().any(|operand| matches!(operand.kind, Type::Text | Type::Unknown)) {
        return refuse(at, "|| needs text", "Cast an operand to text.");
    }
    let texts = operands.into_iter().map(|operand| operand.cast(Type::Text)).collect::<Result<_>>()?;
    Typed::call(Operator::Binary(Binary::Concatenate), texts, Type::Text, at)
}
