//! Compiles a `SELECT`: its clauses, its key and its columns.

use sqlparser::ast::{self, BinaryOperator, Expr, GroupByExpr, SelectItem, SetExpr};
use sqlparser::tokenizer::Location;

use super::aggregate::Aggregate;
use super::compile::Compiler;
use super::expression::Expression;
use super::rows::Query;
use super::scope::Scope;
use super::syntax::{DEPTH_MAX, Result, SEE_MANUAL, START, Syntax, bare, name, position, refuse, too_deep};
use super::types::Typed;
use super::value::Type;
use crate::datum::DatumType;
use crate::view::columns::{Column, ColumnType, Columns};
use crate::view::key::{Key, KeyPart, NAME_BYTES_MAX};

/// Maximum columns of a key, as of an index in PostgreSQL.
const KEY_PARTS_MAX: usize = 32;

/// Compiles the text of a query. Returns it with the key and the other columns of its view.
pub(in crate::view) fn compile(text: &str) -> Result<(Query, Key, Columns)> {
    let syntax = Syntax::parse(text)?;
    let select = select(&syntax)?;
    let (mut scope, call) = Scope::of(&select.from, syntax.position_of("from"))?;
    let mut array = None;
    if let Some(call) = call {
        let argument = Compiler::new(&scope, syntax.position_of("from")).compile(call.argument)?;
        if argument.kind != Type::Jsonb {
            return refuse(argument.at, "jsonb_array_elements needs jsonb", "Use -> instead of ->>.");
        }
        (array, scope) = (Some(argument.expression), scope.with_array(call));
    }
    let mut conditions = Vec::new();
    if let Some(condition) = &select.selection {
        add_conditions(Compiler::new(&scope, syntax.position_of("where")), condition, 0, &mut conditions)?;
    }
    let Items { keys, aggregates } = items(Compiler::new(&scope, START), &select.projection)?;
    check_groups(&scope, &select.group_by, &keys, syntax.position_of("group"))?;
    let key = Key(keys.iter().map(|(name, typed)| key_part(name, typed)).collect::<Result<_>>()?);
    let column = |(name, aggregate): &(String, Aggregate)| {
        Column::bare(name, aggregate.fold, ColumnType::Datum(aggregate.datum_type))
    };
    let columns = Columns(aggregates.iter().map(column).collect());
    let keys = keys.into_iter().map(|(name, typed)| (name, typed.expression)).collect();
    Ok((Query::new(scope.stream, array, conditions, keys, aggregates), key, columns))
}

/// Returns the `SELECT`, and refuses all clauses outside the subset. Each field is named, so that the compiler shows
/// those that a new version of the parser adds.
fn select(syntax: &Syntax) -> Result<&ast::Select> {
    let ast::Query {
        with,
        body,
        order_by,
        limit_clause,
        fetch,
        locks,
        for_clause,
        settings,
        format_clause,
        pipe_operators,
    } = &*syntax.query;
    let SetExpr::Select(select) = &**body else {
        return refuse(START, "a view must be one SELECT", "Combine views in an ordinary query.");
    };
    let ast::Select {
        select_token: _,
        projection: _,
        from: _,
        selection: _,
        group_by: _,
        top_before_distinct: _,
        window_before_qualify: _,
        optimizer_hints: _,
        distinct,
        select_modifiers,
        top,
        exclude,
        into,
        lateral_views,
        prewhere,
        connect_by,
        cluster_by,
        distribute_by,
        sort_by,
        having,
        named_window,
        qualify,
        value_table_mode,
        flavor,
    } = &**select;
    let when_read = "Use it in an ordinary query on the view.";
    let clauses = [
        (with.is_some(), "WITH", "Write its expressions into the SELECT."),
        (!matches!(distinct, None | Some(ast::Distinct::All)), "DISTINCT", "Use GROUP BY."),
        (into.is_some(), "INTO", "Remove it."),
        (having.is_some(), "HAVING", "Use WHERE in an ordinary query on the view."),
        (!named_window.is_empty(), "WINDOW", when_read),
        (order_by.is_some(), "ORDER BY", when_read),
        (limit_clause.is_some(), "LIMIT", when_read),
        (fetch.is_some(), "FETCH", when_read),
        (!locks.is_empty() || for_clause.is_some(), "FOR", "Remove the clause."),
    ];
    if let Some((_, clause, hint)) = clauses.into_iter().find(|(is_there, ..)| *is_there) {
        let at = syntax.position_of(clause.split(' ').next().unwrap_or(clause));
        return refuse(at, format!("a view cannot use {clause}"), hint);
    }
    let of_other_dialects = [
        settings.is_some() || format_clause.is_some() || select_modifiers.is_some() || top.is_some(),
        exclude.is_some() || prewhere.is_some() || qualify.is_some() || value_table_mode.is_some(),
        pipe_operators.len() + lateral_views.len() + connect_by.len() > 0,
        cluster_by.len() + distribute_by.len() + sort_by.len() > 0,
        *flavor != ast::SelectFlavor::Standard,
    ];
    if of_other_dialects.contains(&true) {
        return refuse(START, "the query has a clause that PostgreSQL does not know", SEE_MANUAL);
    }
    Ok(select)
}

/// Splits a condition at its ANDs.
fn add_conditions(compiler: Compiler<'_>, expr: &Expr, depth: usize, all: &mut Vec<Expression>) -> Result<()> {
    match bare(expr) {
        _ if depth >= DEPTH_MAX => too_deep(position(expr).unwrap_or(START)),
        Expr::BinaryOp { left, op: BinaryOperator::And, right } => {
            [left, right].into_iter().try_for_each(|side| add_conditions(compiler, side, depth + 1, all))
        }
        _ => compiler.condition(expr).map(|condition| all.push(condition.expression)),
    }
}

/// The select list, with the names of the columns.
#[derive(Default)]
struct Items {
    keys: Vec<(String, Typed)>,
    aggregates: Vec<(String, Aggregate)>,
}

fn items(compiler: Compiler<'_>, list: &[SelectItem]) -> Result<Items> {
    let (mut items, mut names) = (Items::default(), Vec::new());
    for item in list {
        let (expr, alias) = match item {
            SelectItem::UnnamedExpr(expr) => (expr, default_name(expr)),
            SelectItem::ExprWithAlias { expr, alias } => (expr, Some(alias)),
            _ => return refuse(START, "a view cannot select *", "List the key's columns, then aggregates."),
        };
        let at = position(expr).unwrap_or(START);
        let name = alias.map(name).transpose()?.unwrap_or_default();
        match Aggregate::compile(compiler, expr)? {
            Some(aggregate) => items.aggregates.push((name.clone(), aggregate)),
            None => {
                items.keys.push((name.clone(), compiler.compile(expr)?));
                if !items.aggregates.is_empty() {
                    let hint = "List the columns of GROUP BY first. For a value of the latest event, write \
                                gundb.last(value ORDER BY hlc).";
                    return refuse(at, "a column after an aggregate must be an aggregate too", hint);
                }
            }
        }
        if name.is_empty() || name.len() > NAME_BYTES_MAX {
            return refuse(at, format!("the column needs a name of 1 to {NAME_BYTES_MAX} bytes"), "Add AS and a name.");
        }
        if names.contains(&name) {
            return refuse(at, format!("two columns are named \"{name}\""), "Give one another name with AS.");
        }
        names.push(name);
    }
    Ok(items)
}

/// Returns the name that PostgreSQL gives a column without an alias, if it takes it from a column or function.
fn default_name(mut expr: &Expr) -> Option<&ast::Ident> {
    loop {
        expr = match expr {
            Expr::Identifier(ident) => return Some(ident),
            Expr::CompoundIdentifier(idents) => return idents.last(),
            Expr::Function(call) => return call.name.0.last()?.as_ident(),
            Expr::Nested(inner) | Expr::Cast { expr: inner, .. } | Expr::Collate { expr: inner, .. } => inner,
            _ => return None,
        };
    }
}

/// Checks that GROUP BY has exactly the columns that are not aggregates.
fn check_groups(scope: &Scope, group_by: &GroupByExpr, keys: &[(String, Typed)], at: Location) -> Result<()> {
    let exprs = match group_by {
        GroupByExpr::Expressions(exprs, modifiers) if !exprs.is_empty() && modifiers.is_empty() => exprs,
        _ => {
            let hint = "It gives the view its primary key. For a single row: SELECT 'all' AS scope, … GROUP BY 1.";
            return refuse(at, "a view needs GROUP BY with a list of columns", hint);
        }
    };
    let mut grouped = Vec::new();
    for expr in exprs {
        let key = match bare(expr) {
            Expr::Value(value) => match &value.value {
                ast::Value::Number(digits, _) => digits.parse::<usize>().ok().and_then(|n| keys.get(n.checked_sub(1)?)),
                _ => None,
            },
            // A column of FROM hides a column of the result.
            Expr::Identifier(ident) if !scope.has_column(&name(ident)?) => {
                let wanted = name(ident)?;
                keys.iter().find(|(name, _)| *name == wanted)
            }
            _ => {
                let wanted = Compiler::new(scope, at).compile(expr)?;
                keys.iter().find(|(_, key)| key.expression == wanted.expression)
            }
        };
        let Some((_, key)) = key else {
            let hint = "Select each part of the key, and refer to it by its number: GROUP BY 1, 2.";
            return refuse(
                position(expr).unwrap_or(at),
                "this part of GROUP BY is not a column of the view's key",
                hint,
            );
        };
        grouped.push(&key.expression);
    }
    if let Some((name, key)) = keys.iter().find(|(_, key)| !grouped.contains(&&key.expression)) {
        let hint = "Add it to GROUP BY, or take its latest value with gundb.last(value ORDER BY hlc).";
        return refuse(key.at, format!("column \"{name}\" is neither in GROUP BY nor an aggregate"), hint);
    }
    match keys.get(KEY_PARTS_MAX) {
        Some((_, key)) => refuse(key.at, format!("a key has at most {KEY_PARTS_MAX} columns"), "Join some with ||."),
        None => Ok(()),
    }
}

fn key_part(name: &str, typed: &Typed) -> Result<KeyPart> {
    let datum_type = typed.stored()?;
    if datum_type == DatumType::Jsonb {
        return refuse(typed.at, "a key cannot be of type jsonb", "Use ->> instead of ->.");
    }
    let path = if let Expression::Path(path) = &typed.expression { Some(path.clone()) } else { None };
    Ok(KeyPart { path, datum_type, name: name.to_owned() })
}
