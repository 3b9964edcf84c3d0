//! Turns the syntax of an expression into a typed expression, by PostgreSQL's rules.

use std::cmp::Ordering;

use sqlparser::ast::{
    self, BinaryOperator, CastKind, DataType, ExactNumberInfo, Expr, InTarget, TimezoneInfo, UnaryOperator,
};
use sqlparser::tokenizer::Location;

use super::expression::{Expression, Operator};
use super::function;
use super::numeric::{DIGITS_MAX, Numeric};
use super::operator::{Binary, Unary};
use super::scope::Scope;
use super::syntax::{DEPTH_MAX, Result, SEE_MANUAL, bare, position, qualified_name, refuse, too_deep};
use super::types::{Typed, comparable, unify};
use super::value::{Type, Value};
use crate::json::{Json, Limits};
use crate::view::path::Step;

/// Compiles expressions at one level of nesting.
#[derive(Clone, Copy)]
pub(super) struct Compiler<'a> {
    pub scope: &'a Scope,
    depth: usize,
    /// Position of the surrounding expression or clause.
    at: Location,
}

impl<'a> Compiler<'a> {
    pub fn new(scope: &'a Scope, at: Location) -> Compiler<'a> {
        Compiler { scope, depth: 0, at }
    }

    pub fn condition(self, expr: &Expr) -> Result<Typed> {
        self.compile(expr)?.coerce(Type::Boolean)
    }

    pub fn compile(self, expr: &Expr) -> Result<Typed> {
        let at = position(expr).unwrap_or(self.at);
        if self.depth >= DEPTH_MAX {
            return too_deep(at);
        }
        if self.scope.is_hlc(expr) {
            return refuse(at, "hlc can only be cast, or be the ORDER BY of an aggregate", "Write hlc::timestamptz.");
        }
        Compiler { depth: self.depth + 1, at, ..self }.node(expr)
    }

    fn all<'e>(self, exprs: impl IntoIterator<Item = &'e Expr>) -> Result<Vec<Typed>> {
        exprs.into_iter().map(|expr| self.compile(expr)).collect()
    }

    fn test(self, operator: Operator, operands: Vec<Typed>, is_negated: bool) -> Result<Typed> {
        let test = Typed::call(operator, operands, Type::Boolean, self.at)?;
        if is_negated { test.unary(Unary::Not, Type::Boolean) } else { Ok(test) }
    }

    fn node(self, expr: &Expr) -> Result<Typed> {
        match expr {
            Expr::Nested(inner) => self.compile(inner),
            Expr::Identifier(ident) => self.scope.column(std::slice::from_ref(ident)),
            Expr::CompoundIdentifier(idents) => self.scope.column(idents),
            Expr::Value(value) => literal(&value.value, self.at),
            Expr::TypedString(ast::TypedString { data_type, value, uses_odbc_syntax: false }) => {
                cast(literal(&value.value, self.at)?, data_type)
            }
            Expr::Cast { kind: CastKind::Cast | CastKind::DoubleColon, expr, data_type, format: None } => {
                self.cast(expr, data_type)
            }
            Expr::UnaryOp { op, expr } => self.prefix(op, expr),
            Expr::BinaryOp { left, op, right } => self.infix(left, op, right),
            Expr::IsNull(inner) => self.test(Operator::IsNull, vec![self.compile(inner)?], false),
            Expr::IsNotNull(inner) => self.test(Operator::IsNull, vec![self.compile(inner)?], true),
            Expr::In { expr, target: InTarget::List(list), negated, global: false } if !list.is_empty() => {
                let operands = self.all([&**expr].into_iter().chain(list))?;
                self.test(Operator::In, comparable(operands, false)?, *negated)
            }
            Expr::Between { expr, negated, low, high } => {
                self.test(Operator::Between, comparable(self.all([&**expr, low, high])?, true)?, *negated)
            }
            Expr::Case { operand, conditions, else_result, .. } => {
                self.case(operand.as_deref(), conditions, else_result.as_deref())
            }
            Expr::Collate { expr, collation } => self.collate(expr, collation),
            Expr::AtTimeZone { timestamp, time_zone } => {
                function::at_time_zone(self.compile(timestamp)?, &self.compile(time_zone)?)
            }
            Expr::Function(call) => {
                let (name, at) = qualified_name(&call.name)?;
                let signature = function::find(&name, at)?;
                function::call(signature, self.all(function::plain_arguments(call, at)?)?, at)
            }
            other => unsupported(other, self.at),
        }
    }

    fn cast(self, expr: &Expr, data_type: &DataType) -> Result<Typed> {
        if self.scope.is_hlc(expr) && matches!(target(data_type, self.at)?, (Type::Timestamptz, _)) {
            return self.node(bare(expr));
        }
        cast(self.compile(expr)?, data_type)
    }

    fn prefix(self, op: &UnaryOperator, expr: &Expr) -> Result<Typed> {
        if let (UnaryOperator::Minus, Expr::Value(value)) = (op, bare(expr))
            && let ast::Value::Number(digits, false) = &value.value
        {
            return number(&format!("-{digits}"), self.at);
        }
        let operand = self.compile(expr)?;
        let kind = operand.kind;
        match op {
            UnaryOperator::Not => operand.coerce(Type::Boolean)?.unary(Unary::Not, Type::Boolean),
            UnaryOperator::Minus | UnaryOperator::Plus if !kind.is_number() => operand.mismatch("a number"),
            UnaryOperator::Minus => operand.unary(Unary::Negate(kind), kind),
            UnaryOperator::Plus => Ok(operand),
            other => refuse(self.at, format!("a view cannot use the operator {other}"), SEE_MANUAL),
        }
    }

    fn infix(self, left: &Expr, op: &BinaryOperator, right: &Expr) -> Result<Typed> {
        if let Some((order, is)) = comparison(op) {
            if matches!(left, Expr::BinaryOp { op, .. } if comparison(op).is_some()) {
                return refuse(self.at, "comparisons cannot be chained", "Use AND, or parentheses.");
            }
            let operands = comparable(self.all([left, right])?, order != Ordering::Equal)?;
            return self.test(Operator::Binary(Binary::Compare(order, is)), operands, false);
        }
        let arithmetic = match op {
            BinaryOperator::And => {
                return self.test(Operator::And, vec![self.condition(left)?, self.condition(right)?], false);
            }
            BinaryOperator::Or => {
                return self.test(Operator::Or, vec![self.condition(left)?, self.condition(right)?], false);
            }
            BinaryOperator::Arrow => return member(self.compile(left)?, self.compile(right)?),
            BinaryOperator::LongArrow => {
                let (document, step) = (self.compile(left)?, self.compile(right)?);
                let is_bytewise = step.is_bytewise;
                return Ok(Typed { is_bytewise, ..member(document, step)?.unary(Unary::Unquote, Type::Text)? });
            }
            BinaryOperator::StringConcat => return concatenation(self.all([left, right])?, self.at),
            BinaryOperator::Plus => Binary::Add,
            BinaryOperator::Minus => Binary::Subtract,
            BinaryOperator::Multiply => Binary::Multiply,
            BinaryOperator::Divide => Binary::Divide,
            other => {
                let hint = match other.to_string().ends_with('-') {
                    true => "Put a space before the minus sign.",
                    false => "The operators are -> ->> + - * / || and the comparisons.",
                };
                return refuse(self.at, format!("a view cannot use the operator {other}"), hint);
            }
        };
        let (operands, kind) = unify(self.all([left, right])?)?;
        match operands.first() {
            Some(first) if !kind.is_number() => first.mismatch("a number"),
            _ => Typed::call(Operator::Binary(arithmetic(kind)), operands, kind, self.at),
        }
    }

    fn case(self, operand: Option<&Expr>, branches: &[ast::CaseWhen], otherwise: Option<&Expr>) -> Result<Typed> {
        let tests = branches.iter().map(|branch| &branch.condition);
        let (operator, tests) = match operand {
            None => (Operator::Case, tests.map(|test| self.condition(test)).collect::<Result<_>>()?),
            Some(operand) => {
                let operand = self.compile(operand)?;
                let operand = if operand.kind == Type::Unknown { operand.cast(Type::Text)? } else { operand };
                (Operator::CaseOf, comparable([vec![operand], self.all(tests)?].concat(), false)?)
            }
        };
        let mut results = self.all(branches.iter().map(|branch| &branch.result))?;
        results.push(otherwise.map_or_else(|| literal(&ast::Value::Null, self.at), |expr| self.compile(expr))?);
        let (mut results, kind) = unify(results)?;
        let (otherwise, mut tests) = (results.pop(), tests.into_iter());
        let mut operands = Vec::from_iter(operand.and_then(|_| tests.next()));
        operands.extend(tests.zip(results).flat_map(|(test, result)| [test, result]).chain(otherwise));
        Typed::call(operator, operands, kind, self.at)
    }

    fn collate(self, expr: &Expr, collation: &ast::ObjectName) -> Result<Typed> {
        let (name, at) = qualified_name(collation)?;
        if name != "C" {
            return refuse(at, "this collation may differ between sites", "Use COLLATE \"C\".");
        }
        Ok(Typed { is_bytewise: true, ..self.compile(expr)?.coerce(Type::Text)? })
    }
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

fn literal(value: &ast::Value, at: Location) -> Result<Typed> {
    let (value, kind) = match value {
        ast::Value::Number(digits, false) => return number(digits, at),
        ast::Value::SingleQuotedString(text) => (Value::Text(text.clone().into()), Type::Unknown),
        ast::Value::Boolean(value) => (Value::Boolean(*value), Type::Boolean),
        ast::Value::Null => (Value::Null, Type::Unknown),
        _ => return refuse(at, "a view cannot use this kind of literal", "Write texts in single quotes: 'it''s'."),
    };
    Ok(Typed::new(Expression::Constant(value), kind, at))
}

fn number(text: &str, at: Location) -> Result<Typed> {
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
fn target(data_type: &DataType, at: Location) -> Result<(Type, Option<(u64, i64)>)> {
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
        DataType::Text => Type::Text,
        DataType::Bool | DataType::Boolean => Type::Boolean,
        DataType::Date => Type::Date,
        DataType::Timestamp(None, TimezoneInfo::Tz | TimezoneInfo::WithTimeZone) => Type::Timestamptz,
        DataType::Uuid => Type::Uuid,
        DataType::JSONB => Type::Jsonb,
        _ => {
            let hint = "The types are numeric, int, bigint, text, boolean, date, timestamptz, uuid and jsonb. Sums of \
                        floats would depend on the order of events, so use numeric.";
            return refuse(at, "a view cannot cast to this type", hint);
        }
    };
    Ok((kind, None))
}

fn cast(operand: Typed, data_type: &DataType) -> Result<Typed> {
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

/// Compiles `->`. Names after `data` or `meta` become one path, so that only the value is decoded, and upcasts apply.
fn member(mut document: Typed, step: Typed) -> Result<Typed> {
    if document.kind != Type::Jsonb {
        let hint = "Use -> for every step but the last, and put the operands of || in parentheses.";
        return refuse(document.at, format!("-> and ->> need jsonb, found {}", document.kind.name()), hint);
    }
    let step = if step.kind == Type::Integer { step } else { step.coerce(Type::Text)? };
    if let (Expression::Path(path), Some(name)) = (&mut document.expression, step.literal()) {
        path.steps.push(Step::Name(name.to_owned()));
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

fn unsupported<T>(expr: &Expr, at: Location) -> Result<T> {
    let (what, hint) = match expr {
        Expr::Subquery(_) | Expr::Exists { .. } | Expr::In { target: InTarget::Subquery(_), .. } => {
            ("a subquery", "Define a second view, and join the two in an ordinary query.")
        }
        Expr::Like { .. } | Expr::ILike { .. } | Expr::SimilarTo { .. } => ("patterns", "Compare with = or IN."),
        Expr::AnyOp { .. } | Expr::AllOp { .. } => ("ANY or ALL", "Use IN with a list."),
        Expr::Extract { .. } => ("extract", "Group by date_trunc('month', day)::date, and extract when you read."),
        Expr::IsTrue(_) | Expr::IsFalse(_) | Expr::IsNotTrue(_) | Expr::IsNotFalse(_) => {
            ("IS TRUE or IS FALSE", "Use coalesce(condition, false).")
        }
        Expr::IsDistinctFrom(..) | Expr::IsNotDistinctFrom(..) => ("IS DISTINCT FROM", "Use coalesce, or IS NULL."),
        Expr::CompoundFieldAccess { .. } => ("subscripts", "Use -> and ->>."),
        _ => ("this kind of expression", SEE_MANUAL),
    };
    refuse(at, format!("a view cannot use {what}"), hint)
}
