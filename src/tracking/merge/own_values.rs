//! Takes the values of excluded columns along when an arriving move takes a row to another place at this site.
//!
//! Unsafe: rows, the transaction's id.

use crate::catalog::{self, OwnValues, SCOPE_COLUMN};
use crate::error::Result;
use crate::pg::attempt::{LockTimeout, attempt};
use crate::pg::partition;
use crate::state::deferred::DeferredWork;
use crate::state::shared;
use crate::tracking::capture::moves::trail::{self, Place};
use crate::tracking::merge::target::Triggers;
use crate::tracking::merge::writer::{Found, Writer, with_writer};
use crate::tracking::past::histories::Histories;
use crate::tracking::table::column::Column;
use crate::tracking::table::conversion::{print, read};
use crate::tracking::table::row_text::Row;
use crate::tracking::table::{self, Tracked};
use gundb_core::StreamId;
use gundb_core::tracked::Change;
use pgrx::pg_sys::{self, Oid, TransactionId};
use std::cell::RefCell;

/// A row that a move has deleted.
struct Departed {
    /// The transaction that did. If that has failed, the row is still there.
    transaction: TransactionId,
    place: Place,
    delete: Change,
    values: OwnValues,
}

thread_local! {
    static DEPARTED: RefCell<Vec<Departed>> = const { RefCell::new(Vec::new()) };
}

/// Keeps the excluded values of a row that is about to be deleted, if it has moved.
pub fn keep(histories: &Histories, key: &str, old: &Row) -> Result<()> {
    let part = histories.tracked;
    let own = || own_columns(part);
    if own().next().is_none() {
        return Ok(());
    }
    let Some(delete) = histories.of(key)?.departure().cloned() else { return Ok(()) };
    // SAFETY: values of the columns.
    let values = own().map(|column| {
        Ok((column.property.clone(), old.value(column).map(|it| unsafe { print(column, it) }).transpose()?))
    });
    let place = Place { part: part.clone(), key: key.to_owned() };
    let departed = Departed { transaction: transaction(), place, delete, values: values.collect::<Result<_>>()? };
    DEPARTED.with_borrow_mut(|all| all.push(departed));
    Ok(())
}

/// Writes the kept values into the rows at their new places, also into those of these tables that were pending. The
/// rows of the tables are still locked.
pub fn restore(tables: &[Oid]) -> Result<()> {
    for Departed { transaction: by, place, delete, values } in DEPARTED.take() {
        let now = (by == transaction()).then(|| trail::row_after(&place.part, &place.key, &delete));
        if let Some(Place { part, key }) = now.transpose()?.flatten()
            && !write(&part, &key, &values)?
        {
            catalog::keep_own_values(part.table, StreamId::of_name(part.stream_name()), &key, &values)?;
        }
    }
    for &table in if shared::database()?.deferred(DeferredWork::TableRows).may_exist() { tables } else { &[] } {
        let tracked = if partition::try_lock(table, pg_sys::AccessShareLock) { table::find(table)? } else { None };
        let Some(tracked) = tracked.filter(|tracked| own_columns(tracked).next().is_some()) else { continue };
        for ((stream, key), values) in catalog::take_own_values(table)? {
            for part in tracked.parts_among(|| Ok(Some(vec![stream])))? {
                write(&part, &key, &values)?;
            }
        }
    }
    Ok(())
}

/// Returns false if the table does not show the row.
fn write(part: &Tracked, key: &str, values: &OwnValues) -> Result<bool> {
    let write = |writer: &mut Writer| {
        let key_row = writer.key_row(key)?;
        let (Found::Row, Some(mut row)) = (writer.find(&key_row)?, writer.old.clone()) else { return Ok(false) };
        for (property, text) in values {
            let Some(column) = own_columns(part).find(|column| column.property == *property) else { continue };
            row.set(column.place, text.as_ref().map(|text| read(column, text)).transpose()?);
        }
        writer.stage(&row).and_then(|()| writer.write(&row)).map(|()| true)
    };
    // The row has arrived, and must not be held up if the table refuses its old values.
    Ok(attempt(LockTimeout::Short, || with_writer(part, Triggers::Replica, |writer| writer.for_row(write)))?
        .unwrap_or(true))
}

fn own_columns(tracked: &Tracked) -> impl Iterator<Item = &Column> {
    tracked.excluded.iter().filter(|column| column.name != SCOPE_COLUMN)
}

fn transaction() -> TransactionId {
    // SAFETY: in a transaction.
    unsafe { pg_sys::GetTopTransactionIdIfAny() }
}
