//! Compiles a `SELECT` into a key, aggregates and a last step.
//!
//! | form | key | other columns |
//! |---|---|---|
//! | `GROUP BY`, or only aggregates | the groups; none without `GROUP BY` | computed from the aggregates |
//! | `DISTINCT` | all columns | |
//! | `DISTINCT ON` | its expressions | those of the first row in the order of `ORDER BY` |
//! | none of these | the event's id, and the element's number | those of the only row |
//!
//! A part of the key that is not selected becomes a further column, since a row is found by its key.

use sqlparser::ast::{self, Distinct, Expr, GroupByExpr, OrderByKind};
use sqlparser::tokenizer::Location;

use super::aggregate::Aggregate;
use super::aggregation::Aggregates;
use super::compile::Compiler;
use super::expression::Expression;
use super::from::{OVER_VIEW, Source};
use super::last_step::{LastStep, Output};
use super::order::{Order, Term};
use super::rows::{Outline, Query};
use super::rules::Rules;
use super::scope::{Scope, column_of_event};
use super::syntax::{Result, SEE_MANUAL, START, Syntax, bare, default_name, name, position, refuse};
use super::types::Typed;
use super::value::Type;
use crate::datum::DatumType;
use crate::fold::Fold;
use crate::path::Root;
use crate::view::columns::{Column, ColumnType, Columns};
use crate::view::key::{Key, KeyPart, NAME_BYTES_MAX};

/// Maximum columns of a key, as of an index in PostgreSQL.
const KEY_PARTS_MAX: usize = 32;

/// Expressions with their names, which may be empty.
type Named = Vec<(String, Typed)>;

/// Compiles the text of a query. Returns it with the key and the other columns of its view.
pub(in crate::view) fn compile(text: &str, rules: Option<&Rules>) -> Result<(Query, Key, Columns)> {
    Syntax::with(text, |syntax| {
        let (mut query, columns) = plan(syntax)?;
        rules.map_or(Ok(()), |rules| query.follow(rules, syntax))?;
        let key = query.key();
        Ok((query, key, columns))
    })
}

fn plan(syntax: &Syntax) -> Result<(Query, Columns)> {
    let (mut source, aggregates) = (Source::default(), Aggregates::default());
    let (select, scope) = source.read(syntax, &syntax.query, &[])?;
    let compiler = Compiler::new(&scope, START).with_aggregates(&aggregates);
    let items = checked(compiler.select_list(&select.projection)?)?;
    let having = select.having.as_ref().map(|having| compiler.condition(having)).transpose()?;
    let is_aggregated = having.is_some() || !aggregates.is_empty();
    let (groups, first) = Select { syntax, select, scope: &scope, items: &items }.groups(is_aggregated, &source)?;
    let mut outline = Outline {
        names: items.iter().map(|(name, _)| name.clone()).collect(),
        selected: items.len(),
        is_sorted: syntax.query.order_by.is_some() && !matches!(select.distinct, Some(Distinct::On(_))),
        is_grouped: first.is_none() && !groups.is_empty(),
    };
    let (mut keys, others): (Named, Named) = items.into_iter().partition(|(_, item)| contains(&groups, item));
    for (name, group) in groups {
        if !contains(&keys, &group) {
            keys.push((outline.add_column(name), group));
        }
    }
    if let Some((_, key)) = keys.get(KEY_PARTS_MAX) {
        return refuse(key.at, format!("a key has at most {KEY_PARTS_MAX} columns"), "Join some with ||.");
    }
    let (mut outputs, mut columns) = (Vec::new(), Vec::new());
    for (name, item) in others {
        let (datum_type, is_array) = (item.stored()?, matches!(item.kind, Type::Array(_)));
        let expression = match &first {
            Some(order) => {
                scope.spend(order.expressions().map(Expression::weight).sum(), item.at)?;
                aggregates.add(Aggregate { order: order.clone(), keeps_null: true, ..Aggregate::of(Fold::Fww, item) })
            }
            None => over_groups(item.expression, &keys, &aggregates).or_else(|()| ungrouped(&name, item.at))?,
        };
        let fold = if is_array { Fold::Mv } else { aggregates.fold_of(&expression).unwrap_or(Fold::Fww) };
        columns.push(Column::bare(&name, fold, ColumnType::Datum(datum_type)));
        outputs.push(Output { name, expression, datum_type, is_array });
    }
    let having = having.map(|Typed { expression, at, .. }| {
        over_groups(expression, &keys, &aggregates).or_else(|()| {
            refuse(
                at,
                "HAVING uses a value that is neither in GROUP BY nor an aggregate",
                "Move the condition to WHERE.",
            )
        })
    });
    let last_step = LastStep { having: having.transpose()?, outputs };
    let (aggregates, last_step) = last_step.with(aggregates.into_all(), keys.is_empty());
    let keys = keys.into_iter().map(key_part).collect::<Result<_>>()?;
    Ok((Query::new(source, keys, aggregates, last_step, outline), Columns(columns)))
}

/// Checks the names of the select list.
fn checked(list: Named) -> Result<Named> {
    let mut items = Named::new();
    for (name, item) in list {
        if name.is_empty() || name.len() > NAME_BYTES_MAX {
            let problem = format!("the column needs a name of 1 to {NAME_BYTES_MAX} bytes");
            return refuse(item.at, problem, "Add AS and a name.");
        }
        if items.iter().any(|(other, _)| *other == name) {
            return refuse(item.at, format!("two columns are named \"{name}\""), "Give one another name with AS.");
        }
        items.push((name, item));
    }
    if items.is_empty() { refuse(START, "a view needs a column", "List the columns after SELECT.") } else { Ok(items) }
}

fn contains(all: &Named, one: &Typed) -> bool {
    all.iter().any(|(_, other)| other.expression == one.expression)
}

/// The outermost `SELECT`, with its list compiled.
struct Select<'a> {
    syntax: &'a Syntax,
    select: &'a ast::Select,
    scope: &'a Scope,
    items: &'a Named,
}

impl Select<'_> {
    /// Returns the expressions that tell rows apart. If a row is the first of its group, also returns their order.
    fn groups(&self, is_aggregated: bool, source: &Source) -> Result<(Named, Option<Order>)> {
        let group_by = match &self.select.group_by {
            GroupByExpr::Expressions(exprs, modifiers) if modifiers.is_empty() => exprs,
            _ => return refuse(self.syntax.position_of("group"), "GROUP BY needs a list", "Write GROUP BY 1, 2."),
        };
        let distinct = self.select.distinct.as_ref().filter(|distinct| **distinct != Distinct::All);
        if is_aggregated || !group_by.is_empty() {
            let groups = group_by.iter().map(|expr| self.find(expr, true)).collect::<Result<Named>>()?;
            let are_selected = groups.iter().all(|(_, group)| contains(self.items, group));
            if distinct.is_some_and(|distinct| *distinct != Distinct::Distinct || !are_selected) {
                return refuse(self.syntax.position_of("distinct"), "a view cannot use DISTINCT on groups", OVER_VIEW);
            }
            return Ok((groups, None));
        }
        let groups = match distinct {
            Some(Distinct::On(exprs)) if !exprs.is_empty() => {
                let groups = exprs.iter().map(|expr| self.find(expr, false)).collect::<Result<_>>()?;
                return self.order_within(&groups).map(|order| (groups, Some(order)));
            }
            Some(_) => self.items.clone(),
            None => {
                let id = ("id".to_owned(), Typed::new(column_of_event(Root::Id), Type::Uuid, START));
                let number = ("ordinality".to_owned(), Typed::new(Expression::Ordinality, Type::Bigint, START));
                if source.array.is_some() { vec![id, number] } else { vec![id] }
            }
        };
        Ok((groups, Some(Order::Total)))
    }

    /// Returns the part of `ORDER BY` that picks the row of `DISTINCT ON`.
    fn order_within(&self, groups: &Named) -> Result<Order> {
        let exprs = match &self.syntax.query.order_by {
            None => return Ok(Order::Total),
            Some(ast::OrderBy { kind: OrderByKind::Expressions(exprs), interpolate: None }) => exprs,
            Some(_) => return refuse(self.syntax.position_of("order"), "cannot read this ORDER BY", SEE_MANUAL),
        };
        let mut terms = Vec::new();
        for expr in exprs {
            let (_, value) = self.find(&expr.expr, false)?;
            if value.kind == Type::Stamp || !contains(groups, &value) {
                terms.push(Term::of(value, expr)?);
            }
        }
        Ok(Order::Terms(terms))
    }

    /// Compiles an expression that may be the number or the name of a column of the result. In `GROUP BY`, a column of
    /// `FROM` hides that name.
    fn find(&self, expr: &Expr, is_group_by: bool) -> Result<(String, Typed)> {
        let at = position(expr).unwrap_or(START);
        let item = match bare(expr) {
            Expr::Value(value) => {
                let place = value.to_string().parse::<usize>().ok().and_then(|number| number.checked_sub(1));
                let Some(item) = place.and_then(|place| self.items.get(place)) else {
                    return refuse(at, "the select list has no such column", "Count the columns from 1.");
                };
                Some(item)
            }
            Expr::Identifier(ident) => {
                let wanted = name(ident)?;
                self.items.iter().find(|(name, _)| *name == wanted && !(is_group_by && self.scope.has_column(name)))
            }
            _ => None,
        };
        match item {
            Some((_, item)) if item.expression.contains(|part| matches!(part, Expression::Slot(_))) => {
                refuse(at, "cannot group by an aggregate", OVER_VIEW)
            }
            Some((name, item)) => Ok((name.clone(), self.scope.copy(item, at)?)),
            None => {
                let found = Compiler::new(self.scope, at).or_stamp(expr)?.settled()?;
                if is_group_by && found.kind == Type::Stamp {
                    found.mismatch("a value")
                } else {
                    Ok((default_name(expr)?, found))
                }
            }
        }
    }
}

/// Makes an expression read the parts of the key from aggregates. Fails if it reads anything else of a single row.
fn over_groups(expression: Expression, keys: &Named, aggregates: &Aggregates) -> std::result::Result<Expression, ()> {
    match (keys.iter().find(|(_, key)| key.expression == expression), expression) {
        (_, same @ (Expression::Constant(_) | Expression::Slot(_) | Expression::Zone(_))) => Ok(same),
        (Some((_, key)), _) => aggregates.any_value(key.clone()).map_err(drop),
        (None, Expression::Call(operator, operands)) => {
            let operands = operands.into_iter().map(|operand| over_groups(operand, keys, aggregates));
            Ok(Expression::Call(operator, operands.collect::<std::result::Result<_, _>>()?))
        }
        _ => Err(()),
    }
}

fn ungrouped<T>(name: &str, at: Location) -> Result<T> {
    let hint = "Add it to GROUP BY, or take its latest value with gundb.last(value ORDER BY hlc).";
    refuse(at, format!("column \"{name}\" is neither in GROUP BY nor an aggregate"), hint)
}

fn key_part((name, typed): (String, Typed)) -> Result<(KeyPart, Expression)> {
    let datum_type = match typed.stored()? {
        DatumType::Jsonb => return refuse(typed.at, "a key cannot be of type jsonb", "Use ->> instead of ->."),
        DatumType::Interval => return refuse(typed.at, "a key cannot be an interval", "Use extract(epoch FROM …)."),
        other => other,
    };
    let path = if let Expression::Path(path) = &typed.expression { Some(path.clone()) } else { None };
    Ok((KeyPart { path, datum_type, name, is_nullable: false }, typed.expression))
}
