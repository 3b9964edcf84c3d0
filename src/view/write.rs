//! Writes states and rows.
//!
//! Must hold: a key's state and row are written together, and the state first: events that a trigger on the row appends
//! are folded into it.

use crate::catalog;
use crate::error::{Error, Failure, Result};
use crate::pg::spi::{Mode, as_table_owner};
use crate::view::guard;
use crate::view::heap_writer;
use crate::view::notes::Notes;
use crate::view::states::States;
use crate::view::table::ViewTable;
use gundb_core::Datum;
use gundb_core::fold::FoldValue;

/// A row after a merge. Without values, there is no row.
pub struct NewRow {
    pub key: Vec<Datum>,
    pub values: Option<Vec<FoldValue>>,
}

/// A key's state after a merge.
pub struct Changed {
    pub key: Vec<u8>,
    pub state: Vec<u8>,
    /// The new row; None if there was no row and is none.
    pub row: Option<NewRow>,
    pub notes: Notes,
}

/// Writes the rows that have values, and deletes those that have none.
pub fn write<'a>(view: &ViewTable, rows: impl IntoIterator<Item = &'a NewRow>) -> Result<()> {
    let rows = rows.into_iter().collect::<Vec<_>>();
    if rows.is_empty() {
        return Ok(());
    }
    view.hold()?;
    if let Some(layout) = view.layout()?
        && heap_writer::write(view, &layout, &rows)?
    {
        return Ok(());
    }
    let (rows, gone) = rows.into_iter().partition::<Vec<_>, _>(|row| row.values.is_some());
    let statements = view.statements()?;
    let keys = |rows: &[&NewRow]| catalog::key_columns(&view.view.key, rows.iter().map(|row| &row.key[..]));
    as_table_owner(view.relation, || {
        guard::writing(view.relation, || {
            if !gone.is_empty() {
                let columns = keys(&gone);
                catalog::write_rows(&statements.delete, &columns, Mode::Write)?;
                if let Some(kept) = &statements.kept
                    && catalog::write_rows(kept, &columns, Mode::Write)? > 0
                {
                    return Err(not_as_meant(view)?);
                }
            }
            if let [NewRow { key, values: Some(values) }] = rows[..] {
                let key = key.iter().map(Datum::sql_text);
                let row = key.chain(values.iter().map(FoldValue::sql_text)).collect::<Vec<_>>();
                if catalog::write_row(&statements.put_one, &row)? != 1 {
                    return Err(not_as_meant(view)?);
                }
            } else if !rows.is_empty() {
                let values = |at: usize| {
                    rows.iter().map(|row| row.values.as_ref().and_then(|values| values[at].sql_text())).collect()
                };
                let keys = keys(&rows).into_iter();
                let columns = keys.chain((0..view.view.columns.0.len()).map(values)).collect::<Vec<Vec<_>>>();
                if catalog::write_rows(&statements.put, &columns, Mode::Write)? != rows.len() {
                    return Err(not_as_meant(view)?);
                }
            }
            Ok(())
        })
    })
}

/// Returns the error for a row that was silently not written as intended.
pub fn not_as_meant(view: &ViewTable) -> Result<Failure> {
    let label = catalog::table_label(view.relation)?;
    Ok(Error::new(b"09000", format!("a trigger on view {label} dropped or changed a row"))
        .detail("A BEFORE trigger returned NULL, or changed columns that gundb maintains.")
        .hint("The trigger may only set your own columns. To refuse a row, raise an error with the reason.")
        .into())
}

/// Stores the states of locked keys, and writes their rows.
pub fn store(view: &ViewTable, states: &mut States, changed: &[Changed]) -> Result<()> {
    states.store(changed)?;
    write(view, changed.iter().filter_map(|changed| changed.row.as_ref()))
}
