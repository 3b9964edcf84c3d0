//! Takes the values of excluded columns along when an arriving move takes a row to another place at this site.
//!
//! Unsafe: rows, the transaction's id.

use crate::catalog::SCOPE_COLUMN;
use crate::error::Result;
use crate::pg::attempt::{LockTimeout, attempt};
use crate::tracking::content::Row;
use crate::tracking::conversion::{print, read};
use crate::tracking::histories::Histories;
use crate::tracking::merge::target::Triggers;
use crate::tracking::merge::writer::{Found, Writer, with_writer};
use crate::tracking::moves::trail::{self, Place};
use gundb_core::tracked::Change;
use pgrx::pg_sys::{self, TransactionId};
use std::cell::RefCell;

/// A row that a move has deleted.
struct Departed {
    /// The transaction that did. If that has failed, the row is still there.
    transaction: TransactionId,
    place: Place,
    delete: Change,
    /// Texts by the numbers of the excluded columns.
    values: Vec<(usize, Option<String>)>,
}

thread_local! {
    static DEPARTED: RefCell<Vec<Departed>> = const { RefCell::new(Vec::new()) };
}

/// Keeps the excluded values of a row that is about to be deleted, if it has moved.
pub fn keep(histories: &Histories, key: &str, old: &Row) -> Result<()> {
    let part = histories.tracked;
    let own = || part.excluded.iter().enumerate().filter(|(_, column)| column.name != SCOPE_COLUMN);
    if own().next().is_none() {
        return Ok(());
    }
    let Some(delete) = histories.of(key)?.departure().cloned() else { return Ok(()) };
    // SAFETY: values of the columns.
    let values =
        own().map(|(at, column)| Ok((at, old.value(column).map(|it| unsafe { print(column, it) }).transpose()?)));
    let place = Place { part: part.clone(), key: key.to_owned() };
    let departed = Departed { transaction: transaction(), place, delete, values: values.collect::<Result<_>>()? };
    DEPARTED.with_borrow_mut(|all| all.push(departed));
    Ok(())
}

/// Writes the kept values into the rows at their new places. The table's rows are still locked.
pub fn restore() -> Result<()> {
    for Departed { transaction: by, place, delete, values } in DEPARTED.take() {
        let now = (by == transaction()).then(|| trail::row_after(&place.part, &place.key, &delete));
        let Some(Place { part, key }) = now.transpose()?.flatten() else { continue };
        let write = |writer: &mut Writer| {
            let key_row = writer.key_row(&key)?;
            let (Found::Row, Some(mut row)) = (writer.find(&key_row)?, writer.old.clone()) else { return Ok(()) };
            for (at, text) in &values {
                let column = &part.excluded[*at];
                row.set(column.place, text.as_ref().map(|text| read(column, text)).transpose()?);
            }
            writer.stage(&row).and_then(|()| writer.write(&row))
        };
        // The row has arrived, and must not be held up if the table refuses its old values.
        attempt(LockTimeout::Short, || with_writer(&part, Triggers::Replica, |writer| writer.for_row(write)))?.ok();
    }
    Ok(())
}

fn transaction() -> TransactionId {
    // SAFETY: in a transaction.
    unsafe { pg_sys::GetTopTransactionIdIfAny() }
}
