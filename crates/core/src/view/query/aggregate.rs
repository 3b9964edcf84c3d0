//! Aggregates: each is a fold, with expressions for what a row gives to it.

use sqlparser::ast::{self, OrderBySort};
use sqlparser::tokenizer::Location;

use super::compile::Compiler;
use super::expression::{Expression, Input};
use super::function::{AGGREGATES, arguments};
use super::syntax::{Result, bare, position, qualified_name, refuse};
use super::types::{Typed, comparable};
use super::value::{Type, Value};
use crate::datum::{Datum, DatumType};
use crate::fold::{Fold, Operation};

#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Aggregate {
    pub fold: Fold,
    pub datum_type: DatumType,
    filter: Option<Expression>,
    /// None for `count(*)`.
    value: Option<Expression>,
    /// Value that is compared before the total order.
    by: Option<Expression>,
}

impl Aggregate {
    /// Compiles an item of the select list. None if it is not an aggregate.
    pub fn compile(compiler: Compiler<'_>, expr: &ast::Expr) -> Result<Option<Aggregate>> {
        let ast::Expr::Function(call) = bare(expr) else { return Ok(None) };
        let (name, at) = qualified_name(&call.name)?;
        let Some((_, fold)) = AGGREGATES.into_iter().find(|(aggregate, _)| *aggregate == name) else { return Ok(None) };
        let (arguments, order) = arguments(call, at)?;
        let value = match arguments.as_slice() {
            [None] if fold == Fold::Count && order.is_empty() => None,
            [Some(argument)] => Some(compiler.compile(argument)?),
            _ => return refuse(at, format!("{name} takes one argument"), format!("Write {name}(value).")),
        };
        let datum_type = value.as_ref().map_or(Ok(DatumType::Bigint), |value| result_type(&name, fold, value))?;
        let by = match (matches!(fold, Fold::Lww | Fold::Fww | Fold::List), order.is_empty()) {
            (true, true) => {
                return refuse(at, format!("{name} needs an order"), format!("Write {name}(value ORDER BY hlc)."));
            }
            (false, false) => return refuse(at, format!("{name} takes no order"), "Remove ORDER BY."),
            _ => order_by(compiler, order, at)?,
        };
        let filter = call.filter.as_deref().map(|filter| compiler.condition(filter)).transpose()?;
        let [filter, value, by] = [filter, value, by].map(|typed| typed.map(|typed| typed.expression));
        Ok(Some(Aggregate { fold, datum_type, filter, value, by }))
    }

    pub fn expressions(&self) -> impl Iterator<Item = &Expression> {
        [&self.filter, &self.value, &self.by].into_iter().flatten()
    }

    /// Adds the operation of a row to those of the event's earlier rows with the same key.
    pub fn add(&self, input: Input<'_>, operations: &mut Vec<Operation>) -> std::result::Result<(), String> {
        if !self.filter.as_ref().map_or(Ok(true), |filter| filter.is_true(input))? {
            return Ok(());
        }
        let value = self.value.as_ref().map_or(Ok(Value::Boolean(true)), |value| value.evaluate(input))?;
        input.spend(value.size() + size_of::<u64>())?;
        let datum = match self.fold {
            Fold::List => Some(Datum::Jsonb(value.into_json_text())),
            _ => value.into_datum(),
        };
        let Some(datum) = datum else { return Ok(()) };
        let by = match self.by.as_ref().map(|by| by.evaluate(input)).transpose()?.map(Value::into_datum) {
            // Nobody can correct a forgotten event, and the other columns may need what is left of it.
            Some(None) if input.event.is_some_and(|event| event.is_shortened()) => return Ok(()),
            Some(None) => return Err("ORDER BY is NULL".to_owned()),
            by => by.flatten(),
        };
        // An event writes `first` and `last` once, so that its elements have no conflict with each other.
        if let (Fold::Lww | Fold::Fww, Some(Operation::Write { by: earlier, .. })) = (self.fold, operations.first()) {
            if (by >= *earlier) != (self.fold == Fold::Lww) {
                return Ok(());
            }
            operations.clear();
        }
        operations.push(match self.fold {
            Fold::Count => Operation::Count,
            Fold::Lww | Fold::Fww | Fold::List => Operation::Write { by, value: Some(datum) },
            _ => Operation::Give(datum),
        });
        Ok(())
    }
}

fn result_type(name: &str, fold: Fold, value: &Typed) -> Result<DatumType> {
    match (fold, value.kind) {
        (Fold::Count, _) => Ok(DatumType::Bigint),
        (_, Type::Unknown) => value.mismatch("a value with a type"),
        (Fold::Sum, Type::Integer) => Ok(DatumType::Bigint),
        (Fold::Sum | Fold::Avg, kind) if kind.is_number() => Ok(DatumType::Numeric),
        (Fold::Sum | Fold::Avg, _) => value.mismatch("a number"),
        (Fold::Min | Fold::Max, kind) if name.starts_with("bool") => {
            if kind == Type::Boolean {
                Ok(DatumType::Boolean)
            } else {
                value.mismatch("boolean")
            }
        }
        (Fold::Min | Fold::Max, Type::Boolean | Type::Uuid | Type::Jsonb) => {
            value.mismatch("a number, text, date or time")
        }
        (Fold::Min | Fold::Max, _) => comparable(vec![value.clone(), value.clone()], true).and(value.stored()),
        (Fold::List, Type::Timestamptz | Type::Timestamp | Type::LocalMidnight) => {
            refuse(value.at, "the JSON of a time depends on the time zone", "List the time as the event has it.")
        }
        (Fold::List, _) => Ok(DatumType::Jsonb),
        _ => value.stored(),
    }
}

/// Compiles `ORDER BY value, hlc, ordinality`, of which any part may be missing: ties are broken that way in any case.
fn order_by(compiler: Compiler<'_>, order: &[ast::OrderByExpr], at: Location) -> Result<Option<Typed>> {
    let (mut by, mut has_hlc) = (None, false);
    for (place, ast::OrderByExpr { expr, options, with_fill }) in order.iter().enumerate() {
        let at = position(expr).unwrap_or(at);
        if !matches!(options.sort, None | Some(OrderBySort::Asc))
            || options.nulls_first.is_some()
            || with_fill.is_some()
        {
            let hint = "Exchange gundb.first and gundb.last, or negate the number.";
            return refuse(at, "an aggregate can only be ordered ascending", hint);
        }
        if compiler.scope.is_hlc(expr) {
            has_hlc = true;
            continue;
        }
        let value = compiler.compile(expr)?;
        if place == 0 {
            if !value.kind.is_number() && !matches!(value.kind, Type::Date | Type::Timestamptz | Type::Timestamp) {
                return value.mismatch("hlc, a number, a date or a time");
            }
            by = Some(value);
        } else if !has_hlc || value.expression != Expression::Ordinality {
            return refuse(
                at,
                "an aggregate can be ordered by one value",
                "Ties go by hlc, then by the place in the array.",
            );
        }
    }
    Ok(by)
}
