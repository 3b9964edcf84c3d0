//! The tables of a `FROM` clause, and their columns.
//!
//! A column of a subquery stands for its expression, which is copied to each place that names it.

use std::cell::Cell;

use sqlparser::ast::Ident;
use sqlparser::tokenizer::Location;

use super::expression::Expression;
use super::syntax::{Result, START, name, refuse};
use super::types::Typed;
use super::value::Type;
use crate::datum::excerpt;
use crate::path::{Path, Root};

/// The columns of a stream's table that a query can use.
const COLUMNS: [(&str, Root, Type); 7] = [
    ("type", Root::Type, Type::Text),
    ("key", Root::Key, Type::Text),
    ("id", Root::Id, Type::Uuid),
    ("site", Root::Site, Type::Uuid),
    ("data", Root::Data, Type::Jsonb),
    ("meta", Root::Meta, Type::Jsonb),
    ("hlc", Root::Hlc, Type::Stamp),
];
/// The other columns of a stream's table. In PostgreSQL they hide other things of their names.
const OTHER_COLUMNS: [&str; 6] = ["lane", "seq", "xact", "epoch", "chain", "salt"];

/// Maximum [weight](Expression::weight) of the copies in one `SELECT`. Each subquery could multiply them.
const COPIED_MAX: usize = 20_000;

/// The names that expressions can use.
#[derive(Default)]
pub(super) struct Scope {
    pub tables: Vec<Table>,
    copied: Cell<usize>,
}

pub(super) struct Table {
    /// Name or alias.
    pub name: String,
    pub columns: Vec<(String, Typed)>,
    pub origin: Origin,
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Origin {
    Stream,
    Subquery,
    Function,
}

impl Table {
    pub fn of_stream(name: String) -> Table {
        let column =
            |(name, root, kind): (&str, _, _)| (name.to_owned(), Typed::new(column_of_event(root), kind, START));
        Table { name, columns: COLUMNS.map(column).into(), origin: Origin::Stream }
    }
}

pub(super) fn column_of_event(root: Root) -> Expression {
    Expression::Path(Path { negated: false, root, steps: Vec::new() })
}

impl Scope {
    /// Returns true if a column of `FROM` has this name.
    pub fn has_column(&self, name: &str) -> bool {
        let is_hidden = |table: &Table| table.origin == Origin::Stream && OTHER_COLUMNS.contains(&name);
        self.tables.iter().any(|table| is_hidden(table) || table.columns.iter().any(|(column, _)| column == name))
    }

    fn columns_of(&self, table: Option<&str>) -> impl Iterator<Item = &(String, Typed)> {
        self.tables.iter().filter(move |one| table.is_none_or(|name| one.name == name)).flat_map(|one| &one.columns)
    }

    /// Returns the columns of `*` or `table.*`.
    pub fn all(&self, table: Option<&str>, at: Location) -> Result<Vec<(String, Typed)>> {
        if self.columns_of(table).next().is_none() {
            return refuse(at, "FROM has no such table", "List the columns.");
        }
        self.columns_of(table).map(|(name, column)| Ok((name.clone(), self.copy(column, at)?))).collect()
    }

    /// Returns the column with a name, which may be qualified.
    pub fn column(&self, idents: &[Ident]) -> Result<Typed> {
        let at = idents.first().map_or(START, |first| first.span.start);
        let mut names = idents.iter().map(name).collect::<Result<Vec<_>>>()?;
        let (whole, last) = (excerpt(&names.join(".")), names.pop().unwrap_or_default());
        let table = names.last().map(String::as_str);
        let found = Vec::from_iter(self.columns_of(table).filter(|(column, _)| *column == last));
        let function = self.tables.iter().find(|one| one.origin == Origin::Function && one.name == last);
        match (found.as_slice(), function.filter(|_| table.is_none()).map(|one| one.columns.as_slice())) {
            (&[(_, column)], _) | ([], Some([(_, column)])) => self.copy(column, at),
            ([_, ..], _) => {
                refuse(at, format!("the name \"{whole}\" is ambiguous"), "Put its table's alias before it.")
            }
            (_, Some(_)) => {
                let hint = "Name its columns: WITH ORDINALITY AS lines (line, n).";
                refuse(at, format!("\"{whole}\" is a row of several columns"), hint)
            }
            _ => {
                let columns = Vec::from_iter(self.columns_of(None).map(|(name, _)| name.as_str())).join(", ");
                let hint =
                    format!("A property of the event is data->>'{}'. The columns are {columns}.", excerpt(&last));
                refuse(at, format!("a view has no column \"{whole}\" to read"), hint)
            }
        }
    }

    /// Returns a column for one more place in the query.
    pub fn copy(&self, column: &Typed, at: Location) -> Result<Typed> {
        self.spend(column.expression.weight(), at).map(|()| Typed { at, ..column.clone() })
    }

    /// Counts the weight of a copy.
    pub fn spend(&self, weight: usize, at: Location) -> Result<()> {
        self.copied.set(self.copied.get() + weight);
        if self.copied.get() > COPIED_MAX {
            return refuse(at, "the query repeats too many long expressions", "Split it into several views.");
        }
        Ok(())
    }
}
