//! Keeps a child's column `gundb_scope` at the scope of its parent.
//!
//! Must hold: a child moves only by a statement of this site. Arriving events move no children, since each child's move
//! has events of its own. A child without a parent stays where it is.
//!
//! Unsafe: trigger data, rows.

use crate::catalog::{self, Kinship, Typed, Values, quote_identifier};
use crate::error::{Error, Result, state};
use crate::log::restore;
use crate::pg::boundary::warning_with_hint;
use crate::pg::call::ret;
use crate::pg::spi::arg;
use crate::state::replica_mode::in_replica_mode;
use crate::tracking::capture::home;
use crate::tracking::partitions::hidden;
use crate::tracking::past::forget::tracked_by;
use crate::tracking::table::column::Column;
use crate::tracking::table::conversion::read;
use crate::tracking::table::declarations::Scoping;
use crate::tracking::table::row_lookup::with_latest_row;
use crate::tracking::table::row_text::{Row, is_same};
use crate::tracking::table::{self, Tracked};
use pgrx::pg_sys::{self, Datum, Oid};
use std::rc::Rc;

/// A child with its parent, both of which have all columns of the declaration.
pub struct Family<'a> {
    child: &'a Tracked,
    pub parent: Rc<Tracked>,
    by: &'a [(String, String)],
}

impl<'a> Family<'a> {
    /// Returns None for a table that is no child.
    pub fn of(child: &'a Tracked) -> Result<Option<Family<'a>>> {
        let Some(Scoping { parent: Some(name), .. }) = child.scoping() else { return Ok(None) };
        let unfit = |why: &str| {
            let message =
                format!("table {} has its scopes from \"{name}\", {why}", catalog::quoted_table(child.table)?);
            Err(Error::new(state::WRONG_STATE, message).into())
        };
        let Some(parent) = tracked_by(name)? else { return unfit("which must be tracked first") };
        Family::with(child, parent).map_or_else(|| unfit("and needs the columns that lead there"), |it| Ok(Some(it)))
    }

    /// Returns None if a column is missing.
    pub fn with(child: &'a Tracked, parent: Rc<Tracked>) -> Option<Family<'a>> {
        let by = &child.scoping()?.by;
        let has_both = |(by, to): &(String, String)| child.column(by).and(parent.column(to)).is_some();
        (parent.scope_column().is_some() && by.iter().all(has_both)).then_some(Family { child, parent, by })
    }

    pub fn kinship(&self) -> Result<Kinship> {
        let (quoted, pairs) = (|column: &Column| quote_identifier(&column.name), self.referring().zip(self.referred()));
        let pairs = pairs.map(|(by, to)| Ok((quoted(by), quoted(to), catalog::equality_of(to.base.0)?)));
        let (scope, pairs) =
            (self.parent.scope_column().map(quoted).unwrap_or_default(), pairs.collect::<Result<_>>()?);
        Ok(Kinship { child: self.child.table, parent: self.parent.table, scope, pairs })
    }

    /// Raises an error if a row that comes with a partition lacks the scope of its parent.
    ///
    /// # Safety
    /// The row is one of the child's.
    pub unsafe fn refuse_stray(&self, row: &Row, partition: &str) -> Result<()> {
        // SAFETY: the caller's promise.
        if unsafe { self.child.scope_of(row)?.is_some() || self.scope_of_parent(row, true)?.flatten().is_none() } {
            return Ok(());
        }
        let message = format!("table {partition} has a row without the scope of its parent");
        Err(Error::new(state::CHECK, message).hint("Fill its column gundb_scope, or insert the rows instead.").into())
    }

    /// Returns true if the parent that the table shows may be a stranger, while a child's own waits for that key. A
    /// parent that moves takes only its own children, in replica mode.
    fn may_have_pending_parent(&self, part: &Tracked) -> Result<bool> {
        // SAFETY: a variable of this process.
        let is_moved = unsafe { pg_sys::SessionReplicationRole } == pg_sys::SESSION_REPLICATION_ROLE_REPLICA as i32;
        Ok(!is_moved
            && catalog::delayed_row_streams(self.parent.table)?.iter().any(|delayed| Some(*delayed) == part.id().scope))
    }

    /// Returns the scope of a row's parent, if that exists. With `locks`, it cannot move until the transaction ends.
    ///
    /// # Safety
    /// The row is one of the child's.
    pub unsafe fn scope_of_parent(&self, row: &Row, locks: bool) -> Result<Option<Option<String>>> {
        use pg_sys::{INT2OID, INT4OID, INT8OID, TEXTOID, UUIDOID, VARCHAROID};
        let parent = &*self.parent;
        let value = |number: &usize| {
            let key = &parent.columns[*number];
            let (by, _) = self.referring().zip(self.referred()).find(|(_, to)| to.place == key.place)?;
            let is_plain = [INT2OID, INT4OID, INT8OID, TEXTOID, UUIDOID, VARCHAROID].contains(&key.base.0);
            row.value(by).filter(|_| is_plain && by.base.0 == key.base.0)
        };
        let key = parent.key.iter().map(value).collect::<Option<Vec<_>>>();
        if let Some(key) = key.filter(|key| key.len() == self.by.len() && !parent.is_partitioned)
            // SAFETY: values of the key's types, and a row of the parent.
            && let Some(scope) = unsafe { with_latest_row(parent, &key, locks, |row| parent.scope_of(row))? }
        {
            return Ok(Some(scope));
        }
        self.kinship()?.scope_of_parent(values(self.referring(), row), locks)
    }

    /// Returns a row of the child whose referring columns have these texts.
    pub fn referring_row(&self, texts: &[String]) -> Result<Row> {
        row_of(self.child, self.referring().zip(texts))
    }

    /// Returns the key of the parent that has these texts in its referred columns.
    pub fn key_of_parent(&self, texts: &[String]) -> Result<Option<Values>> {
        let names = Vec::from_iter(key_columns(&self.parent).map(|column| quote_identifier(&column.name)));
        let key = self.kinship()?.texts_of_parent(&names, values(self.referring(), &self.referring_row(texts)?))?;
        Ok(key.map(|texts| key_columns(&self.parent).map(|column| column.place).zip(texts).collect()))
    }

    /// Sets a child's scope to NULL, while its table has none of gundb's triggers.
    pub fn clear_scope(&self, key: &Values) -> Result<()> {
        let columns = || key_columns(self.child);
        let row = row_of(self.child, columns().filter_map(|column| Some((column, key.get(&column.place)?))))?;
        let names = columns().map(|it| Ok((quote_identifier(&it.name), catalog::equality_of(it.base.0)?)));
        let names = names.collect::<Result<Vec<_>>>()?;
        in_replica_mode(Oid::INVALID, || catalog::clear_scope(self.child.table, &names, values(columns(), &row)))
    }

    /// Returns true if the child refers to all columns of its parent's key.
    pub fn is_by_key(&self) -> bool {
        key_columns(&self.parent).all(|column| self.referred().any(|to| to.place == column.place))
    }

    pub fn has_foreign_key(&self) -> Result<bool> {
        let places = Vec::from_iter(self.referring().map(|column| column.place));
        catalog::has_foreign_key(self.child.table, &places, self.parent.table)
    }

    pub fn referring(&self) -> impl Iterator<Item = &Column> {
        self.by.iter().filter_map(|(by, _)| self.child.column(by))
    }

    pub fn referred(&self) -> impl Iterator<Item = &Column> {
        self.by.iter().filter_map(|(_, to)| self.parent.column(to))
    }

    /// The application has not changed these rows, so neither its triggers nor their homes have a say.
    fn touch_children(&self, values: Typed, scope: Option<&str>) -> Result<()> {
        let _away = home::away();
        in_replica_mode(Oid::INVALID, || self.kinship()?.touch_children(values, scope))
    }
}

fn key_columns(tracked: &Tracked) -> impl Iterator<Item = &Column> {
    tracked.key.iter().map(|number| &tracked.columns[*number])
}

fn row_of<'a>(tracked: &Tracked, texts: impl Iterator<Item = (&'a Column, &'a String)>) -> Result<Row> {
    let mut row = Row::of_nulls(tracked.width);
    for (column, text) in texts {
        row.set(column.place, Some(read(column, text)?));
    }
    Ok(row)
}

pub fn values<'a>(columns: impl Iterator<Item = &'a Column>, row: &Row) -> Typed<'a> {
    columns.map(|column| (column.type_name.as_str(), arg::of(column.base.0, row.value(column)))).collect()
}

/// Returns the children of a table that are tracked here.
pub fn of(parent: &Tracked) -> Result<Vec<Rc<Tracked>>> {
    let names = match parent.children.get() {
        Some(known) => known,
        None => catalog::scoped_with("parent", &parent.stream).map(|all| parent.children.get_or_init(|| all))?,
    };
    names.iter().filter_map(|name| tracked_by(name).transpose()).collect()
}

/// Returns the row that a child's statement is about to write, with its parent's scope.
///
/// # Safety
/// The data of a row trigger before an INSERT or UPDATE.
pub unsafe fn with_scope(trigger: &pg_sys::TriggerData) -> Result<pg_sys::HeapTuple> {
    let (old, new, tuple) = written(trigger);
    if restore::is_open() {
        return Ok(tuple);
    }
    // SAFETY: the caller's promise. The scope column is a text.
    unsafe {
        let (child, partition) = table::of_trigger(trigger)?;
        let Some((family, column)) = Family::of(&child)?.zip(child.scope_column()) else { return Ok(tuple) };
        let row = |slot| Row::of_slot(slot).in_root(partition.as_deref());
        let (old, new) = (old.map(row), row(new));
        // A parent that moves finds the children that it has had before.
        let is_new = old.as_ref().is_none_or(|old| !family.referring().all(|column| is_same(column, old, &new)));
        let before = old.as_ref().unwrap_or(&new);
        let scope = match (family.scope_of_parent(&new, is_new)?, child.scope_of(before)?) {
            (Some(other), own)
                if is_new || other != own && !family.may_have_pending_parent(&child.part_of(before)?)? =>
            {
                other
            }
            (_, own) => own,
        };
        let mut number = partition.as_ref().map_or(column.place, |partition| partition.place(column.place)) as i32 + 1;
        let (mut value, mut is_null) = (scope.as_deref().map_or(Datum::null(), ret::text), scope.is_none());
        let descriptor = (*trigger.tg_relation).rd_att;
        Ok(pg_sys::heap_modify_tuple_by_cols(tuple, descriptor, 1, &raw mut number, &raw mut value, &raw mut is_null))
    }
}

/// Reads the parent of a child without a scope again, since it may have come later in the transaction.
///
/// # Safety
/// The data of a row trigger after an INSERT or UPDATE.
pub unsafe fn before_commit(trigger: &pg_sys::TriggerData) -> Result<()> {
    // SAFETY: the caller's promise.
    let ((child, partition), row) = unsafe { (table::of_trigger(trigger)?, Row::of_slot(written(trigger).1)) };
    let (row, Some(family)) = (row.in_root(partition.as_deref()), Family::of(&child)?) else { return Ok(()) };
    // SAFETY: a row of the child.
    let scope = unsafe { family.scope_of_parent(&row, true)? }.flatten();
    scope.map_or(Ok(()), |_| family.touch_children(values(family.referring(), &row), None))
}

/// Moves the children of a row, if its scope has changed.
///
/// # Safety
/// Both are rows of the table.
pub unsafe fn follow(parent: &Tracked, old: &Row, new: &Row) -> Result<()> {
    // SAFETY: the caller's promise.
    if parent.scope_column().is_none_or(|column| unsafe { is_same(column, old, new) }) {
        return Ok(());
    }
    // SAFETY: as above.
    let scope = unsafe { parent.scope_of(old)? };
    let is_unplaced = scope.is_none() && parent.scoping().is_some_and(|it| it.parent.is_some());
    if !is_unplaced && parent.all_columns().any(|column| column.is_series) {
        let message = format!("cannot move a row of table {} to another scope", catalog::quoted_table(parent.table)?);
        let detail = "The counters of other sites in its series would begin again, and give numbers twice.";
        return Err(Error::new(state::FEATURE_NOT_SUPPORTED, message).detail(detail).into());
    }
    for child in of(parent)? {
        let Some(family) = Family::of(&child)? else { continue };
        if !is_unplaced && !hidden::ranges(&child)?.is_empty() {
            let message =
                format!("the hidden rows of table {} stay in their scope", catalog::quoted_table(child.table)?);
            warning_with_hint(message, "If this row has children there, update them at a site that shows them.")?;
        }
        family.kinship()?.lock_parent(values(family.referred(), new))?;
        family.touch_children(values(family.referred(), new), scope.as_deref())?;
    }
    Ok(())
}

type Slot = *mut pg_sys::TupleTableSlot;

/// Returns the old version of a row if it has one, and the new one as a slot and as a tuple.
fn written(trigger: &pg_sys::TriggerData) -> (Option<Slot>, Slot, pg_sys::HeapTuple) {
    match trigger.tg_event & pg_sys::TRIGGER_EVENT_OPMASK {
        pg_sys::TRIGGER_EVENT_UPDATE => (Some(trigger.tg_trigslot), trigger.tg_newslot, trigger.tg_newtuple),
        _ => (None, trigger.tg_trigslot, trigger.tg_trigtuple),
    }
}
