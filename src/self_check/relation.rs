//! A tracked table, a view or a scope, open for checking.

use crate::error::Result;
use crate::pg::spi;
use crate::state::stream;
use crate::tracking::table::{self, Tracked};
use crate::view::difference::{Difference, Key, Scope};
use crate::view::table::ViewTable;
use crate::{catalog, tracking, view};
use gundb_core::self_check::Subject;
use pgrx::PgMemoryContexts;
use pgrx::pg_sys::{self, Oid};
use std::collections::BTreeSet;
use std::rc::Rc;

pub enum Relation {
    Table(Rc<Tracked>),
    View(Box<ViewTable>),
    /// The parts in a scope, of which there is at least one. Its rows are compared with those of their tables.
    Scope(Vec<Tracked>),
}

/// The position of a walk through either kind of relation.
#[derive(Default)]
pub struct Cursor {
    table: tracking::past::self_check::Cursor,
    view: view::check::Cursor,
}

/// Runs `f` with a relation and a new snapshot. Returns None if it is neither a tracked table nor a view.
pub fn with_relation<T>(oid: Oid, f: impl FnOnce(&Relation) -> Result<T>) -> Result<Option<T>> {
    let locked = || {
        // The locks come before the snapshot, which would show no rows of a table that was rewritten after it.
        let Some(relation) = Relation::find(oid)? else { return Ok(None) };
        crate::pg::partition::leaves(oid)?;
        view::online_build::with_stream(relation.stream_table()?, |_, _| Ok(()))?;
        spi::with_latest_snapshot(|| Relation::find(oid)?.map(|relation| f(&relation)).transpose())
    };
    // SAFETY: the result needs no memory of the context. The lock stays.
    unsafe {
        let open = pg_sys::try_relation_open(oid, pg_sys::AccessShareLock as i32);
        if open.is_null() {
            return Ok(None);
        }
        pg_sys::relation_close(open, pg_sys::NoLock as i32);
        PgMemoryContexts::new("gundb self-check").switch_to(|_| locked())
    }
}

/// Returns the rows of these keys that differ from their events now.
pub fn differences_of(oid: Oid, keys: &BTreeSet<Key>) -> Result<Vec<Difference>> {
    let (mut cursor, mut found) = (Cursor::default(), Vec::new());
    while with_relation(oid, |relation| relation.step(&mut cursor, Scope::Keys(keys), &mut found))? == Some(true) {}
    Ok(found)
}

/// Returns the tables of a relation's scopes.
pub fn scopes_of(oid: Oid) -> Result<Vec<Oid>> {
    let parts = table::find(oid)?.filter(|it| it.is_divided()).map(|it| it.parts()).transpose()?;
    parts.iter().flatten().map(Tracked::stream_table).collect()
}

impl Relation {
    /// Looks a view up through the active snapshot, which must show the states of its number.
    fn find(oid: Oid) -> Result<Option<Relation>> {
        if let Some(tracked) = table::find(oid)? {
            return Ok(Some(Relation::Table(tracked)));
        }
        if let Some(name) = stream::name_of_table(oid)? {
            let parts = tracking::table::part::all_in(&name)?;
            return Ok(parts.first().is_some_and(|part| part.scoping().is_some()).then_some(Relation::Scope(parts)));
        }
        catalog::view_in_snapshot(oid)?.map(|record| Ok(Relation::View(Box::new(ViewTable::read(record)?)))).transpose()
    }

    pub fn stream_table(&self) -> Result<Oid> {
        match self {
            Relation::Table(tracked) => tracked.stream_table(),
            Relation::Scope(parts) => parts[0].stream_table(),
            Relation::View(view) => catalog::table_of(&view.record.stream),
        }
    }

    /// Returns the number of a view's states; 0 for a tracked table.
    pub fn number(&self) -> i32 {
        match self {
            Relation::Table(_) | Relation::Scope(_) => 0,
            Relation::View(view) => view.number,
        }
    }

    /// Returns true if the keys of the rows are those of their events.
    pub fn has_event_key(&self) -> bool {
        match self {
            Relation::Table(_) | Relation::Scope(_) => true,
            Relation::View(view) => view::fold::has_event_key(view),
        }
    }

    pub fn subject(&self) -> Subject {
        match self {
            Relation::Table(tracked) => tracking::past::self_check::subject(tracked),
            Relation::Scope(parts) => tracking::past::self_check::subject_of_scope(parts[0].stream_name(), parts),
            Relation::View(view) => view::check::subject(view),
        }
    }

    /// Compares the next rows with their events, through the active snapshot. Returns true if there are more.
    pub fn step(&self, cursor: &mut Cursor, scope: Scope, found: &mut Vec<Difference>) -> Result<bool> {
        match self {
            Relation::Table(tracked) => tracking::past::self_check::step(tracked, &mut cursor.table, scope, found),
            Relation::Scope(parts) => match scope {
                Scope::All(tally) => tracking::past::self_check::digest_step(parts, &mut cursor.table, tally),
                Scope::Keys(_) => Ok(false),
            },
            Relation::View(view) => view::check::step(view, &mut cursor.view, scope, found),
        }
    }
}
