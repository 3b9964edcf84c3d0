//! Compiles the call of an aggregate into folds, and an expression over their results.
//!
//! A fold keeps a number without its trailing zeros. Where [they matter](Compiler::needs_scale), a further fold or the
//! number's text keeps them. Floats are added as exact decimals, so their sum does not depend on the order of events.

use std::cell::RefCell;

use sqlparser::ast;
use sqlparser::tokenizer::Location;

use super::aggregate::Aggregate;
use super::compile::Compiler;
use super::expression::{Expression, Operator};
use super::from::OVER_VIEW;
use super::function::Arguments;
use super::infix::arithmetic;
use super::library;
use super::order::{Order, Term};
use super::syntax::{Result, refuse};
use super::types::Typed;
use super::value::{Type, Value};
use crate::fold::Fold;

pub(super) const NAMES: [&str; 20] = [
    "count",
    "sum",
    "avg",
    "min",
    "max",
    "bool_and",
    "bool_or",
    "every",
    "gundb.first",
    "gundb.last",
    "jsonb_agg",
    "array_agg",
    "string_agg",
    "jsonb_object_agg",
    "stddev",
    "stddev_samp",
    "stddev_pop",
    "variance",
    "var_samp",
    "var_pop",
];
/// Stands for `(array_agg(…))[1]`, which needs no list.
pub(super) const FIRST_OF_ARRAY: &str = "(array_agg)[1]";

/// The folds of a query so far, each once.
#[derive(Default)]
pub(super) struct Aggregates(RefCell<Vec<Aggregate>>);

impl Aggregates {
    /// Adds a fold, and returns the expression for its result.
    pub fn add(&self, aggregate: Aggregate) -> Expression {
        let mut all = self.0.borrow_mut();
        let known = all.iter().position(|other| *other == aggregate);
        all.extend(known.is_none().then_some(aggregate));
        Expression::Slot(known.unwrap_or(all.len() - 1))
    }

    /// Returns an expression for a value that is equal in all rows of a group.
    pub fn any_value(&self, value: Typed) -> Result<Expression> {
        let call = Call { aggregates: self, filter: None, needs_scale: true, at: value.at };
        Ok(call.pick(Fold::Min, value, Order::Total, false)?.expression)
    }

    pub fn fold_of(&self, expression: &Expression) -> Option<Fold> {
        let Expression::Slot(slot) = expression else { return None };
        Some(self.0.borrow().get(*slot)?.fold)
    }

    pub fn is_empty(&self) -> bool {
        self.0.borrow().is_empty()
    }

    pub fn into_all(self) -> Vec<Aggregate> {
        self.0.into_inner()
    }
}

/// Compiles the call of an aggregate.
pub(super) fn compile(compiler: Compiler<'_>, name: &str, function: &ast::Function, at: Location) -> Result<Typed> {
    let Arguments { values, order, is_distinct } = Arguments::of(function, at)?;
    let Some(aggregates) = compiler.aggregates else {
        return refuse(
            at,
            format!("the aggregate {name} can only be in the outer select list, or in HAVING"),
            OVER_VIEW,
        );
    };
    let of_row = Compiler::new(compiler.scope, at);
    let (value, second) = match (name, values.as_slice()) {
        ("count", [None]) if !is_distinct => (Typed::constant(Value::Boolean(true), Type::Boolean, at), None),
        ("string_agg" | "jsonb_object_agg", [Some(value), Some(second)]) => {
            (of_row.compile(value)?, Some(of_row.compile(second)?))
        }
        ("string_agg" | "jsonb_object_agg", _) => {
            let hint = "Write string_agg(text, ', ') or jsonb_object_agg(name, value).";
            return refuse(at, format!("{name} takes two arguments"), hint);
        }
        (_, [Some(value)]) => (of_row.compile(value)?, None),
        _ => return refuse(at, format!("{name} takes one argument"), format!("Write {name}(value).")),
    };
    let filter = function.filter.as_deref().map(|filter| of_row.condition(filter)).transpose()?;
    let call =
        Call { aggregates, filter: filter.map(|filter| filter.expression), needs_scale: compiler.needs_scale, at };
    let (mut terms, mut may_leave_out) = (Vec::new(), matches!(name, "gundb.first" | "gundb.last" | "jsonb_agg"));
    for expr in order {
        let value = of_row.or_stamp(&expr.expr)?;
        let is_time = matches!(value.kind, Type::Date | Type::Timestamptz | Type::Timestamp | Type::Stamp);
        may_leave_out &= expr.options.nulls_first.is_none() && (is_time || value.kind.is_exact_number());
        terms.push(Term::of(value, expr)?);
    }
    let value = if name == "count" { value } else { value.settled()? };
    match (name, second) {
        ("count", _) if is_distinct && matches!(value.kind, Type::Jsonb | Type::Interval) => {
            value.mismatch("a plain value")
        }
        ("count", _) => Ok(call.fold(if is_distinct { Fold::Distinct } else { Fold::Count }, value, Type::Bigint)),
        ("min" | "max", _) => call.extreme(value, name == "max"),
        ("bool_and" | "every", _) => Ok(call.fold(Fold::Min, value.coerce(Type::Boolean)?, Type::Boolean)),
        ("bool_or", _) => Ok(call.fold(Fold::Max, value.coerce(Type::Boolean)?, Type::Boolean)),
        ("jsonb_agg" | "array_agg" | "string_agg", separator) => {
            let order = if is_distinct { None } else { Some(Order::of(terms.clone(), may_leave_out)) };
            let value = if is_distinct { distinct(value, &terms)? } else { value };
            call.list(name, value, order, separator)
        }
        _ if is_distinct => refuse(at, format!("a view cannot use {name}(DISTINCT)"), OVER_VIEW),
        (_, Some(member)) => call.object(value, member, terms),
        ("gundb.first" | "gundb.last", _) if terms.is_empty() => {
            refuse(at, format!("{name} needs an order"), format!("Write {name}(value ORDER BY hlc)."))
        }
        ("gundb.first" | "gundb.last" | FIRST_OF_ARRAY, _) => {
            let fold = if name == "gundb.last" { Fold::Lww } else { Fold::Fww };
            call.pick(fold, value, Order::of(terms, may_leave_out), name == FIRST_OF_ARRAY)
        }
        ("sum", _) => call.sum(value),
        ("avg", _) if value.kind.is_exact_number() && !call.needs_scale => {
            Ok(call.fold(Fold::Avg, value, Type::Numeric))
        }
        ("avg", _) => {
            let sum =
                call.sum(if value.kind == Type::Integer { value.clone().cast(Type::Bigint)? } else { value.clone() })?;
            arithmetic("/", vec![sum, call.fold(Fold::Count, value, Type::Bigint)], at)
        }
        _ => Call { needs_scale: true, ..call }.variance(name, value),
    }
}

/// Checks the value of a list with DISTINCT, which is in ascending order.
fn distinct(value: Typed, terms: &[Term]) -> Result<Typed> {
    let value = value.ordered()?;
    if value.kind == Type::Interval || terms.iter().any(|term| *term != Term::new(value.expression.clone(), false)) {
        let hint = "Remove ORDER BY, and use extract(epoch FROM …) of an interval.";
        return refuse(value.at, "DISTINCT can only list plain values in ascending order", hint);
    }
    Ok(value)
}

/// The parts of a call that all of its folds share.
struct Call<'a> {
    aggregates: &'a Aggregates,
    filter: Option<Expression>,
    needs_scale: bool,
    at: Location,
}

impl Call<'_> {
    fn add(&self, aggregate: Aggregate) -> Typed {
        let kind = aggregate.kind;
        Typed::new(self.aggregates.add(Aggregate { filter: self.filter.clone(), ..aggregate }), kind, self.at)
    }

    fn fold(&self, fold: Fold, value: Typed, kind: Type) -> Typed {
        self.add(Aggregate { kind, ..Aggregate::of(fold, value) })
    }

    fn function<const N: usize>(&self, name: &str, arguments: [Typed; N]) -> Result<Typed> {
        library::call(name, arguments.into(), self.at)
    }

    /// Returns a fold whose result is one of its values.
    fn pick(&self, fold: Fold, value: Typed, order: Order, keeps_null: bool) -> Result<Typed> {
        let Typed { kind, is_bytewise, .. } = value;
        let value = if kind == Type::Numeric && self.needs_scale { value.cast(Type::Text)? } else { value };
        Typed { is_bytewise, ..self.add(Aggregate { order, keeps_null, ..Aggregate::of(fold, value) }) }.cast(kind)
    }

    fn extreme(&self, value: Typed, is_max: bool) -> Result<Typed> {
        match value.kind {
            Type::Boolean | Type::Uuid | Type::Jsonb => value.mismatch("a number, text, date or time"),
            Type::Numeric if self.needs_scale => {
                // Of equal numbers, PostgreSQL takes the last.
                let order = Order::Terms(vec![Term::new(value.expression.clone(), is_max), Term::STAMP.reversed()]);
                self.pick(Fold::Fww, value, order, false)
            }
            _ => self.pick(if is_max { Fold::Max } else { Fold::Min }, value.ordered()?, Order::Total, false),
        }
    }

    fn sum(&self, value: Typed) -> Result<Typed> {
        let of_part = |name, kind| Ok(self.fold(Fold::Sum, self.function(name, [value.clone()])?, kind));
        match value.kind {
            Type::Integer => Ok(self.fold(Fold::Sum, value, Type::Bigint)),
            Type::Numeric if self.needs_scale => {
                let scales = self.fold(Fold::Bag, self.function("scale", [value.clone()])?, Type::Jsonb);
                self.function("_with_scale", [self.fold(Fold::Sum, value, Type::Numeric), scales])
            }
            Type::Bigint | Type::Numeric => Ok(self.fold(Fold::Sum, value, Type::Numeric)),
            Type::Float => of_part("_exact", Type::Numeric)?.cast(Type::Float),
            Type::Interval => {
                let [months, days, micros] = ["_months", "_days", "_micros"].map(|name| of_part(name, Type::Bigint));
                self.function("_interval", [months?, days?, micros?])
            }
            _ => value.mismatch("a number"),
        }
    }

    fn variance(&self, name: &str, value: Typed) -> Result<Typed> {
        let (function, sum, value) = match value.kind {
            Type::Float => {
                let exact = self.function("_exact", [value])?;
                ("_float_variance", self.fold(Fold::Sum, exact.clone(), Type::Numeric), exact)
            }
            _ => ("_variance", self.sum(value.clone())?, value.coerce(Type::Numeric)?),
        };
        let squares = self.fold(Fold::Sum, self.function("_square", [value.clone()])?, Type::Numeric);
        self.function(function, [Typed::text(name, self.at), self.fold(Fold::Count, value, Type::Bigint), sum, squares])
    }

    /// Returns a list of all values in an order or, without one, of the distinct values.
    fn list(&self, name: &str, value: Typed, order: Option<Order>, separator: Option<Typed>) -> Result<Typed> {
        let (fold, order) = order.map_or((Fold::Bag, Order::Total), |order| (Fold::List, order));
        let keeps_null = separator.is_none();
        let list = |value| self.add(Aggregate { kind: Type::Jsonb, order, keeps_null, ..Aggregate::of(fold, value) });
        match separator {
            Some(separator) if separator.literal().is_none() => {
                refuse(separator.at, "the separator must be a constant", "Write string_agg(text, ', ').")
            }
            Some(separator) => {
                let is_bytewise = value.is_bytewise;
                Ok(Typed { is_bytewise, ..self.function("_join", [list(value.coerce(Type::Text)?), separator])? })
            }
            None if name == "jsonb_agg" => Ok(list(value.for_json()?)),
            None if value.kind == Type::Jsonb => refuse(value.at, "an array cannot hold jsonb", "Use jsonb_agg."),
            None => Ok(Typed { kind: Type::Array(value.stored()?), ..list(value) }),
        }
    }

    fn object(&self, name: Typed, value: Typed, mut terms: Vec<Term>) -> Result<Typed> {
        let place = vec![Expression::Ordinality, Expression::Constant(Value::Integer(0))];
        terms.extend([Term::STAMP, Term::new(Expression::Call(Operator::Coalesce, place), false)]);
        let (name, order) = (Some(name.json_name()?.expression), Order::Terms(terms));
        let members = Aggregate::of(Fold::Greatest, value.for_json()?);
        self.function("_object", [self.add(Aggregate { kind: Type::Jsonb, name, order, keeps_null: true, ..members })])
    }
}
