//! `FROM`, `WITH` and `WHERE`: one stream, at most one function that gives rows, and conditions. Subqueries only
//! select and filter, so they dissolve into these.

use sqlparser::ast::{
    self, BinaryOperator, Cte, Expr, FunctionArg, FunctionArgExpr, GroupByExpr, JoinConstraint, JoinOperator,
    TableAlias, TableFactor,
};
use sqlparser::tokenizer::Location;

use super::compile::Compiler;
use super::expression::{Expression, Operator};
use super::infix::member;
use super::operator::Unary;
use super::scope::{Origin, Scope, Table};
use super::syntax::{
    DEPTH_MAX, JOIN_VIEWS, Result, START, Syntax, bare, name, position, qualified_name, refuse, too_deep,
};
use super::types::Typed;
use super::value::{Type, Value};
use super::{clauses, library, literal};
use crate::datum::excerpt;

const ONE_STREAM: &str = "A view reads one stream and at most one array: FROM tickets, \
                          jsonb_array_elements(data->'lines') AS line.";
pub(super) const OVER_VIEW: &str = "Define the inner query as a view, and the rest as an ordinary one: CREATE VIEW report \
                                    AS SELECT avg(total) FROM a.";

/// The rows that a query reads.
#[derive(Default)]
pub(super) struct Source {
    /// The parts of the name in `FROM`.
    pub name: Vec<String>,
    pub array: Option<Expression>,
    pub conditions: Vec<Expression>,
}

/// Returns the parts of the name from which a query selects, also if the rest of the query is refused.
pub fn source_name(text: &str) -> Vec<String> {
    let mut source = Source::default();
    Syntax::with(text, |syntax| source.read(syntax, &syntax.query, &[]).map(drop)).ok();
    source.name
}

impl Source {
    /// Reads the rows of a query. `outer` has the `WITH` queries around it.
    pub fn read<'a>(
        &mut self,
        syntax: &Syntax,
        query: &'a ast::Query,
        outer: &[&'a Cte],
    ) -> Result<(&'a ast::Select, Scope)> {
        let select = clauses::select(syntax, query)?;
        let named = Vec::from_iter(outer.iter().copied().chain(query.with.iter().flat_map(|with| &with.cte_tables)));
        let (mut factors, mut conditions, at) = (Vec::new(), Vec::new(), syntax.position_of("from"));
        for table in &select.from {
            factors.push(&table.relation);
            for join in &table.joins {
                conditions.extend(condition_of(join, syntax.position_of("join"))?);
                factors.push(&join.relation);
            }
        }
        let Some((first, functions)) = factors.split_first() else {
            return refuse(at, "FROM must name one stream", ONE_STREAM);
        };
        let mut scope = Scope::default();
        scope.tables.push(self.table(syntax, first, &named, at)?);
        for function in functions {
            let table = self.function(&scope, function, at)?;
            scope.tables.push(table);
        }
        for condition in conditions.into_iter().chain(&select.selection) {
            self.add_conditions(Compiler::new(&scope, syntax.position_of("where")), condition, 0)?;
        }
        Ok((select, scope))
    }

    fn table<'a>(
        &mut self,
        syntax: &Syntax,
        factor: &'a TableFactor,
        named: &[&'a Cte],
        at: Location,
    ) -> Result<Table> {
        if let TableFactor::Derived { lateral: false, subquery, alias, sample: None } = factor {
            return renamed(self.subquery(syntax, subquery, named)?, alias.as_ref(), at);
        }
        let Some((object, alias, None)) = source(factor) else {
            return refuse(at, "FROM must name a stream", ONE_STREAM);
        };
        let parts = object.0.iter().filter_map(|part| part.as_ident()).map(name).collect::<Result<Vec<_>>>()?;
        let place = named.iter().rposition(|cte| name(&cte.alias.name).is_ok_and(|name| parts == [name]));
        let table = match place.map(|place| named.split_at(place)) {
            Some((earlier, [cte, ..])) => renamed(self.subquery(syntax, &cte.query, earlier)?, Some(&cte.alias), at)?,
            _ if alias.is_some_and(|alias| !alias.columns.is_empty()) => {
                return refuse(at, "cannot rename a stream's columns", ONE_STREAM);
            }
            _ => {
                self.name = parts;
                Table::of_stream(self.name.last().cloned().unwrap_or_default())
            }
        };
        renamed(table, alias, at)
    }

    fn subquery<'a>(&mut self, syntax: &Syntax, query: &'a ast::Query, named: &[&'a Cte]) -> Result<Table> {
        let (select, scope) = self.read(syntax, query, named)?;
        let at = select.select_token.0.span.start;
        let is_ungrouped = matches!(&select.group_by, GroupByExpr::Expressions(exprs, _) if exprs.is_empty());
        if !is_ungrouped || select.having.is_some() || !matches!(select.distinct, None | Some(ast::Distinct::All)) {
            return refuse(at, "a subquery can only select and filter", OVER_VIEW);
        }
        if query.order_by.is_some() {
            return refuse(at, "a subquery cannot be ordered", "Put ORDER BY into the aggregate that needs it.");
        }
        let columns = Compiler::new(&scope, at).select_list(&select.projection)?;
        Ok(Table { name: String::new(), columns, origin: Origin::Subquery })
    }

    /// Reads a function that gives a row for each element of an array, or each member of an object.
    fn function(&mut self, scope: &Scope, factor: &TableFactor, at: Location) -> Result<Table> {
        let Some((object, alias, arguments)) = source(factor) else {
            return refuse(at, "a view cannot join its stream with a subquery", JOIN_VIEWS);
        };
        let (function, at) = qualified_name(object)?;
        let beside = |hint| refuse(at, format!("a view cannot read {} beside its stream", excerpt(&function)), hint);
        let Some(([FunctionArg::Unnamed(FunctionArgExpr::Expr(argument))], is_numbered)) = arguments else {
            return beside(JOIN_VIEWS);
        };
        let table = alias.map_or(Ok(function.clone()), |alias| name(&alias.name))?;
        let Some(mut columns) = columns_of(&function, &table, alias, at)?.filter(|_| self.array.is_none()) else {
            return beside(ONE_STREAM);
        };
        let argument = Compiler::new(scope, at).compile(argument)?;
        if argument.kind != Type::Jsonb {
            return refuse(argument.at, format!("{function} needs jsonb"), "Use -> instead of ->>.");
        }
        let is_of_object = function.starts_with("jsonb_each") || function == "jsonb_object_keys";
        self.array =
            Some(if is_of_object { library::call("_entries", vec![argument], at)? } else { argument }.expression);
        columns.extend(
            is_numbered.then(|| ("ordinality".to_owned(), Typed::new(Expression::Ordinality, Type::Bigint, at))),
        );
        if scope.has_column(&table) || scope.tables.iter().any(|other| other.name == table) {
            return refuse(at, format!("the name \"{}\" is ambiguous", excerpt(&table)), "Choose another alias.");
        }
        renamed(Table { name: table, columns, origin: Origin::Function }, alias, at)
    }

    /// Splits a condition at its ANDs.
    fn add_conditions(&mut self, compiler: Compiler<'_>, expr: &Expr, depth: usize) -> Result<()> {
        match bare(expr) {
            _ if depth >= DEPTH_MAX => too_deep(position(expr).unwrap_or(START)),
            Expr::BinaryOp { left, op: BinaryOperator::And, right } => {
                [left, right].into_iter().try_for_each(|side| self.add_conditions(compiler, side, depth + 1))
            }
            _ => compiler.condition(expr).map(|condition| self.conditions.push(condition.expression)),
        }
    }
}

fn condition_of(join: &ast::Join, at: Location) -> Result<Option<&Expr>> {
    match &join.join_operator {
        _ if join.global || !matches!(source(&join.relation), Some((_, _, Some(_)))) => {
            refuse(at, "a view cannot use JOIN", JOIN_VIEWS)
        }
        JoinOperator::CrossJoin(JoinConstraint::None) => Ok(None),
        JoinOperator::Join(JoinConstraint::On(on)) | JoinOperator::Inner(JoinConstraint::On(on)) => Ok(Some(on)),
        _ => {
            let hint = "Give each event an element: CROSS JOIN \
                        jsonb_array_elements(coalesce(nullif(data->'lines', '[]'), '[null]')).";
            refuse(at, "a view cannot use this kind of JOIN", hint)
        }
    }
}

/// Returns the columns of a function in `FROM`; None for an unknown one. An object's members are pairs.
fn columns_of(
    function: &str,
    table: &str,
    alias: Option<&TableAlias>,
    at: Location,
) -> Result<Option<Vec<(String, Typed)>>> {
    let element = || Typed::new(Expression::Element, Type::Jsonb, at);
    let part = |index| member(element(), Typed::constant(Value::Integer(index), Type::Integer, at));
    let text = |json: Typed| json.unary(Unary::Unquote, Type::Text);
    let of_record = |column: &ast::TableAliasColumnDef| {
        let value = member(element(), Typed::text(&name(&column.name)?, at))?;
        match &column.data_type {
            Some(ast::DataType::JSONB) => {
                Typed::call(Operator::NullIf, vec![value, Typed::text("null", at).cast(Type::Jsonb)?], Type::Jsonb, at)
            }
            Some(data_type) => literal::cast(text(value)?, data_type),
            None => refuse(at, "the columns of a record need types", "Write AS line (sku text, qty int)."),
        }
    };
    let columns = match function {
        "jsonb_array_elements" => vec![("value", element())],
        "jsonb_array_elements_text" => vec![("value", text(element())?)],
        "jsonb_each" => vec![("key", text(part(0)?)?), ("value", part(1)?)],
        "jsonb_each_text" => vec![("key", text(part(0)?)?), ("value", text(part(1)?)?)],
        "jsonb_object_keys" => vec![(table, text(part(0)?)?)],
        "jsonb_to_recordset" => {
            alias.iter().flat_map(|alias| &alias.columns).map(|one| Ok(("", of_record(one)?))).collect::<Result<_>>()?
        }
        _ => return Ok(None),
    };
    Ok(Some(columns.into_iter().map(|(name, column)| (name.to_owned(), column)).collect()))
}

fn renamed(mut table: Table, alias: Option<&TableAlias>, at: Location) -> Result<Table> {
    let Some(alias) = alias else { return Ok(table) };
    if alias.columns.len() > table.columns.len() {
        return refuse(at, "the alias names too many columns", "For the element's number, add WITH ORDINALITY.");
    }
    for ((column, _), new) in table.columns.iter_mut().zip(&alias.columns) {
        *column = name(&new.name)?;
    }
    Ok(Table { name: name(&alias.name)?, ..table })
}

/// The arguments of a function in `FROM`, and true if it has `WITH ORDINALITY`.
type Arguments<'a> = (&'a [FunctionArg], bool);

/// Returns the name, alias and arguments of a table or function. None for anything else.
fn source(factor: &TableFactor) -> Option<(&ast::ObjectName, Option<&TableAlias>, Option<Arguments<'_>>)> {
    let (name, alias, arguments) = match factor {
        TableFactor::Table {
            name,
            alias,
            args,
            with_ordinality,
            with_hints,
            partitions,
            index_directives,
            version: None,
            json_path: None,
            sample: None,
            inheritance: None,
        } if with_hints.is_empty() && partitions.is_empty() && index_directives.is_empty() => match args {
            Some(ast::TableFunctionArgs { args, settings: None }) => (name, alias, Some((&args[..], *with_ordinality))),
            None if !with_ordinality => (name, alias, None),
            _ => return None,
        },
        TableFactor::Function { lateral: _, name, args, with_ordinality, alias } => {
            (name, alias, Some((&args[..], *with_ordinality)))
        }
        _ => return None,
    };
    alias.as_ref().is_none_or(|alias| alias.at.is_none()).then_some((name, alias.as_ref(), arguments))
}
