//! A view as a backend knows it: loaded with its stream, and discarded when the stream's table changes.
//!
//! Must hold: facts about a view's table are believed only while the table is locked against changes, and no change was
//! reported since ([`ViewTable::hold`]). Otherwise a row could be written without an entry in a new index, and would be
//! missing there.

use crate::catalog::{self, RowStatements, ViewRecord};
use crate::error::{Error, Result, internal, state};
use crate::view::heap_writer::{self, Layout};
use crate::view::reduction;
use gundb_core::Datum;
use gundb_core::fold::{Causality, FoldValue, RowState, Shape};
use gundb_core::upcast::ViewInput;
use gundb_core::view::{Column, Columns, DefinitionError, Filter, Folder, Key, View, example, stored_query};
use gundb_core::view_warnings::Misspellings;
use pgrx::pg_sys::{self, Oid};
use std::cell::{OnceCell, RefCell};
use std::collections::BTreeMap;
use std::rc::Rc;

pub struct ViewTable {
    pub relation: Oid,
    /// The number under which its states are stored.
    pub number: i32,
    /// True if appends fail whose events the view cannot fold.
    pub strict: bool,
    pub view: View,
    pub shape: Shape,
    /// The input that the view was built with.
    pub input: Rc<ViewInput>,
    pub record: ViewRecord,
    /// Probable misspellings in the events that this backend has read for the view.
    pub misspellings: RefCell<Misspellings>,
    statements: OnceCell<RowStatements>,
    found: RefCell<Option<Rc<Found>>>,
}

/// Facts about a view's table.
struct Found {
    /// The table's count of changes when they were read.
    changes: u64,
    can_refuse: bool,
    layout: Option<Rc<Layout>>,
}

thread_local! {
    /// Count of changes of each view's table about which facts were read.
    static CHANGES: RefCell<BTreeMap<u32, u64>> = const { RefCell::new(BTreeMap::new()) };
}

/// Takes note that PostgreSQL reports a change of a table; [`Oid::INVALID`] stands for any.
pub fn changed(table: Oid) {
    CHANGES.with_borrow_mut(|changes| {
        let is_it = |of: &u32| table == Oid::INVALID || *of == table.to_u32();
        changes.iter_mut().filter(|(of, _)| is_it(of)).for_each(|(_, changes)| *changes += 1);
    });
}

impl ViewTable {
    /// Parses a stored definition. An error says which part is wrong, where, and what was perhaps meant.
    pub fn read(record: ViewRecord) -> Result<ViewTable> {
        let view = parse(&record)?;
        let shape = view.shape();
        Ok(ViewTable {
            relation: record.relation,
            number: record.number,
            strict: record.strict,
            view,
            shape,
            input: Rc::new(ViewInput::from_texts(&record.upcasts)),
            record,
            misspellings: RefCell::default(),
            statements: OnceCell::new(),
            found: RefCell::default(),
        })
    }

    /// The views of a stream.
    pub fn of_stream(stream: &str) -> Result<Vec<ViewTable>> {
        catalog::views_of(stream)?.into_iter().map(ViewTable::read).collect()
    }

    /// The view whose table this is.
    pub fn of_table(relation: Oid) -> Result<ViewTable> {
        match catalog::view_of_table(relation)? {
            Some(record) => ViewTable::read(record),
            None => Err(catalog::no_view(relation)?),
        }
    }

    /// Gives the view a table and a number.
    pub fn with_table(self, relation: Oid, number: i32) -> ViewTable {
        let record = ViewRecord { relation, number, ..self.record };
        ViewTable { relation, number, record, statements: OnceCell::new(), found: RefCell::default(), ..self }
    }

    /// Returns the view with only those columns that `other` has too, and their positions there.
    pub fn with_columns_of(&self, other: &ViewTable) -> (ViewTable, Vec<usize>) {
        let shared = |column: &Column| Some((column.clone(), other.view.columns.0.iter().position(|c| c == column)?));
        let (columns, places): (Vec<_>, Vec<_>) = self.view.columns.0.iter().filter_map(shared).unzip();
        let view = View { columns: Columns(columns), ..self.view.clone() };
        let (shape, record) = (view.shape(), self.record.clone());
        let (statements, found) = (OnceCell::new(), RefCell::default());
        let ViewTable { relation, number, strict, .. } = *self;
        (
            ViewTable {
                relation,
                number,
                strict,
                view,
                shape,
                input: self.input.clone(),
                misspellings: RefCell::default(),
                record,
                statements,
                found,
            },
            places,
        )
    }

    /// Returns the statements that read and write the view's rows. If the table is renamed, the view is loaded anew.
    pub fn statements(&self) -> Result<&RowStatements> {
        if self.statements.get().is_none() {
            let statements = catalog::row_statements(&self.view, self.relation)?;
            return Ok(self.statements.get_or_init(|| statements));
        }
        self.statements.get().ok_or_else(|| internal("a view has no statements"))
    }

    /// Locks the table against changes until the end of the transaction, so that facts about it stay true.
    pub fn hold(&self) -> Result<()> {
        catalog::lock(self.relation, pg_sys::RowExclusiveLock)
    }

    /// Returns whether the table can refuse a row, i.e. has more than gundb has given it. The table must be held.
    pub fn can_refuse(&self) -> Result<bool> {
        self.found().map(|found| found.can_refuse)
    }

    /// Returns the layout for writing rows without statements, if that is possible. The table must be held.
    pub fn layout(&self) -> Result<Option<Rc<Layout>>> {
        self.found().map(|found| if found.can_refuse { None } else { found.layout.clone() })
    }

    /// Waits until nobody else holds the rows of keys. The table must be held.
    pub fn await_rows<'a>(&self, keys: impl Iterator<Item = &'a [Datum]>) -> Result<()> {
        match &self.found()?.layout {
            Some(layout) => heap_writer::await_free(self, layout, keys),
            None => Ok(()),
        }
    }

    fn found(&self) -> Result<Rc<Found>> {
        let changes = CHANGES.with_borrow_mut(|changes| *changes.entry(self.relation.to_u32()).or_default());
        if let Some(found) = self.found.borrow().as_ref().filter(|found| found.changes == changes) {
            return Ok(Rc::clone(found));
        }
        let can_refuse = catalog::can_refuse(&self.view, self.relation)?;
        let layout = Layout::of(self)?.map(Rc::new);
        let found = Rc::new(Found { changes, can_refuse, layout });
        self.found.replace(Some(Rc::clone(&found)));
        Ok(found)
    }

    /// Returns what folds the view's keys.
    pub fn folder<'a, C: Causality>(&'a self, causality: &'a C) -> Folder<'a, C> {
        Folder { view: &self.view, shape: &self.shape, causality }
    }

    /// Returns the row that a stored state gives, or None if there is no row.
    pub fn values_of(&self, state: &[u8]) -> Result<Option<Vec<FoldValue>>> {
        if self.record.reducer.is_some() {
            return Ok(reduction::values_of(&reduction::decoded(state)?));
        }
        if state.is_empty() {
            return Ok(self.view.values(&RowState::empty(&self.shape)).unwrap_or_default());
        }
        let damaged = |error: String| internal(format!("a view's state is damaged: {error}"));
        let state = RowState::decode(state).map_err(|error| damaged(error.to_string()))?;
        self.view.values(&state).map_err(|error| damaged(error.to_string()))
    }

    /// Raises an error if a query defines the view, which the caller wants to change in another way.
    pub fn refuse_query(&self) -> Result<()> {
        if self.view.query.is_none() {
            return Ok(());
        }
        let label = catalog::table_label(self.relation)?;
        Err(Error::new(state::WRONG_OBJECT, format!("cannot alter view {label}, because a query defines it"))
            .hint("Call gundb.define_view with the new query and a higher version. If the view is not shared, drop it first.")
            .into())
    }

    /// Returns whether two views are the same, apart from their tables.
    pub fn is_same(&self, other: &ViewTable) -> bool {
        if self.view.query.is_some() {
            return self.record.definition().is_same(&other.record.definition());
        }
        self.view == other.view
            && self.strict == other.strict
            && self.record.stream == other.record.stream
            && self.record.reducer == other.record.reducer
    }
}

pub fn invalid_definition(error: DefinitionError) -> Error {
    Error::new(state::INVALID_PARAMETER, error.message).hint(error.hint)
}

fn parse(record: &ViewRecord) -> Result<View> {
    if stored_query(&record.columns).is_some() {
        return Ok(record.definition().parse().map_err(invalid_definition)?);
    }
    let wrong = |what: &str, why: String| {
        Error::new(state::INVALID_PARAMETER, format!("invalid {what} of the view: {why}")).hint(example(what))
    };
    let columns = match record.reducer {
        Some(_) => Columns::reduced(),
        None => record.columns.parse().map_err(|why| wrong("columns", format!("{why}")))?,
    };
    let key: Key = record.key.parse().map_err(|why| wrong("key", format!("{why}")))?;
    let filter = record.filter.as_deref().map(str::parse::<Filter>).transpose();
    let filter = filter.map_err(|why| wrong("filter", format!("{why}")))?;
    if let Some(part) = key.0.iter().find(|part| columns.0.iter().any(|column| column.name == part.name)) {
        return Err(Error::new(
            b"42701",
            format!("column \"{}\" is both in the view's key and among its columns", part.name),
        )
        .hint("Give the key another name: key => 'path as name'.")
        .into());
    }
    if let Some(types) = &record.types
        && let Some(kind) = record.deletes.iter().find(|kind| types.contains(kind))
    {
        return Err(Error::new(state::INVALID_PARAMETER, format!("event type \"{kind}\" is in both types and delete"))
            .hint("Remove it from one of them.")
            .into());
    }
    let (types, deletes, begins) = (record.types.clone(), record.deletes.clone(), record.begins.clone());
    let view = View { key, filter, types, deletes, begins, columns, query: None };
    view.check_begins()
        .map_err(|why| Error::new(state::INVALID_PARAMETER, why.to_string()).hint("Remove it from begin."))?;
    Ok(view)
}
