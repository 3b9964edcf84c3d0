//! The `FROM` clause: one stream and at most one array, and the columns that they offer.

use sqlparser::ast::{
    self, FunctionArg, FunctionArgExpr, Ident, JoinConstraint, JoinOperator, TableAlias, TableFactor,
};
use sqlparser::tokenizer::Location;

use super::expression::Expression;
use super::syntax::{Result, name, qualified_name, refuse};
use super::types::Typed;
use super::value::Type;
use crate::datum::excerpt;
use crate::view::path::{Path, Root};

/// The columns of a stream's table that a query can use.
const COLUMNS: [(&str, Root, Type); 7] = [
    ("type", Root::Type, Type::Text),
    ("key", Root::Key, Type::Text),
    ("id", Root::Id, Type::Uuid),
    ("site", Root::Site, Type::Uuid),
    ("data", Root::Data, Type::Jsonb),
    ("meta", Root::Meta, Type::Jsonb),
    ("hlc", Root::Hlc, Type::Timestamptz),
];
/// The other columns of a stream's table. In PostgreSQL they hide other things of their names.
const OTHER_COLUMNS: [&str; 6] = ["lane", "seq", "xact", "epoch", "chain", "salt"];

const ONE_STREAM: &str = "A view reads one stream and at most one array: FROM tickets, \
                          jsonb_array_elements(data->'lines') AS line. Join views in an ordinary query.";

/// The names that expressions can use.
pub(super) struct Scope {
    pub stream: String,
    /// Name or alias of the stream's table.
    table: String,
    array: Option<ArrayNames>,
}

struct ArrayNames {
    table: String,
    element: String,
    ordinality: Option<String>,
}

/// The call of `jsonb_array_elements`.
pub(super) struct ArrayCall<'a> {
    pub argument: &'a ast::Expr,
    names: ArrayNames,
}

impl Scope {
    /// Reads a `FROM` clause. The array's names are not in the scope yet, since its argument cannot use them.
    pub fn of(from: &[ast::TableWithJoins], at: Location) -> Result<(Scope, Option<ArrayCall<'_>>)> {
        let mut factors = Vec::new();
        for table in from {
            factors.push(&table.relation);
            for join in &table.joins {
                if join.join_operator != JoinOperator::CrossJoin(JoinConstraint::None) || join.global {
                    return refuse(at, "a view cannot use JOIN", ONE_STREAM);
                }
                factors.push(&join.relation);
            }
        }
        let (stream, array) = match factors.as_slice() {
            [stream] => (stream, None),
            [stream, array] => (stream, Some(array)),
            _ => return refuse(at, "FROM must name one stream", ONE_STREAM),
        };
        let Some((object, alias, None)) = source(stream) else {
            return refuse(at, "FROM must name a stream", ONE_STREAM);
        };
        let (stream, at) = qualified_name(object)?;
        let table = match alias {
            Some(alias) if !alias.columns.is_empty() => {
                return refuse(at, "cannot rename a stream's columns", ONE_STREAM);
            }
            Some(alias) => name(&alias.name)?,
            None => object.0.last().and_then(|last| last.as_ident()).map(name).transpose()?.unwrap_or_default(),
        };
        let array = array.map(|array| array_call(array, &table, at)).transpose()?;
        Ok((Scope { stream, table, array: None }, array))
    }

    pub fn with_array(self, call: ArrayCall<'_>) -> Scope {
        Scope { array: Some(call.names), ..self }
    }

    /// Returns true if a column of `FROM` has this name.
    pub fn has_column(&self, name: &str) -> bool {
        let of_array = |array: &ArrayNames| array.element == name || array.ordinality.as_deref() == Some(name);
        is_of_stream(name) || self.array.as_ref().is_some_and(of_array)
    }

    /// Returns true if an expression is the column `hlc`.
    pub fn is_hlc(&self, expr: &ast::Expr) -> bool {
        let idents = match super::syntax::bare(expr) {
            ast::Expr::Identifier(ident) => std::slice::from_ref(ident),
            ast::Expr::CompoundIdentifier(idents) => idents,
            _ => return false,
        };
        self.column(idents)
            .is_ok_and(|column| matches!(column.expression, Expression::Path(path) if path.root == Root::Hlc))
    }

    /// Returns the column with a name, which may be qualified.
    pub fn column(&self, idents: &[Ident]) -> Result<Typed> {
        let at = idents.first().map_or(super::syntax::START, |first| first.span.start);
        let names = idents.iter().map(name).collect::<Result<Vec<_>>>()?;
        let is = |table: &str, column: &str| names == [column] || names == [table, column];
        if let Some((_, root, kind)) = COLUMNS.into_iter().find(|(column, ..)| is(&self.table, column)) {
            return Ok(Typed::new(Expression::Path(Path { negated: false, root, steps: Vec::new() }), kind, at));
        }
        if let Some(ArrayNames { table, element, ordinality }) = &self.array {
            if is(table, element) || ordinality.is_none() && names == [table.as_str()] {
                return Ok(Typed::new(Expression::Element, Type::Jsonb, at));
            }
            if ordinality.as_ref().is_some_and(|ordinality| is(table, ordinality)) {
                return Ok(Typed::new(Expression::Ordinality, Type::Bigint, at));
            }
            if names == [table.as_str()] {
                let hint = "Name both columns: WITH ORDINALITY AS lines (line, n).";
                return refuse(at, format!("\"{table}\" is a row of two columns"), hint);
            }
        }
        let last = excerpt(names.last().map_or("", String::as_str));
        refuse(
            at,
            format!("a view has no column \"{}\" to read", excerpt(&names.join("."))),
            format!(
                "A property of the event is data->>'{last}'. The columns are type, key, id, site, data, meta and hlc."
            ),
        )
    }
}

fn is_of_stream(name: &str) -> bool {
    COLUMNS.iter().any(|(column, ..)| *column == name) || OTHER_COLUMNS.contains(&name)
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
    let is_plain = |alias: &TableAlias| alias.at.is_none() && alias.columns.iter().all(|one| one.data_type.is_none());
    alias.as_ref().is_none_or(is_plain).then_some((name, alias.as_ref(), arguments))
}

fn array_call<'a>(factor: &'a TableFactor, stream_table: &str, at: Location) -> Result<ArrayCall<'a>> {
    const FUNCTION: &str = "jsonb_array_elements";
    let Some((object, alias, arguments)) = source(factor) else {
        return refuse(at, "cannot read this FROM", ONE_STREAM);
    };
    let (function, at) = qualified_name(object)?;
    let (FUNCTION, Some(([FunctionArg::Unnamed(FunctionArgExpr::Expr(argument))], is_numbered))) =
        (&*function, arguments)
    else {
        return refuse(at, format!("a view cannot read {} beside its stream", excerpt(&function)), ONE_STREAM);
    };
    let table = alias.map_or(Ok(function.clone()), |alias| name(&alias.name))?;
    let columns = alias.into_iter().flat_map(|alias| &alias.columns).map(|column| name(&column.name));
    let mut columns = columns.collect::<Result<Vec<_>>>()?.into_iter();
    let element = columns.next().unwrap_or_else(|| "value".to_owned());
    let ordinality = is_numbered.then(|| columns.next().unwrap_or_else(|| "ordinality".to_owned()));
    if columns.next().is_some() {
        return refuse(at, "the alias names too many columns", "For the element's number, add WITH ORDINALITY.");
    }
    let taken = [&table, &element].into_iter().chain(&ordinality).find(|name| is_of_stream(name));
    let twice = (table == stream_table).then_some(&table).or(ordinality.as_ref().filter(|name| **name == element));
    if let Some(name) = taken.or(twice) {
        return refuse(at, format!("the name \"{}\" is ambiguous", excerpt(name)), "Choose another alias.");
    }
    Ok(ArrayCall { argument, names: ArrayNames { table, element, ordinality } })
}
