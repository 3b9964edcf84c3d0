//! Compares the rows of a view with the states that they should come from.

use crate::catalog;
use crate::error::{Result, internal};
use crate::pg::scan::Visibility;
use crate::pg::spi;
use crate::view::build::{self, ROWS_AT_ONCE, key_texts, same};
use crate::view::online_build::{OnlineBuild, with_stream};
use crate::view::table::ViewTable;
use crate::view::write::{NewRow, write};
use gundb_core::Datum;
use gundb_core::fold::FoldValue;
use gundb_core::view::{decode_key, encode_key};
use pgrx::pg_sys::Oid;
use std::collections::HashMap;

/// Orphan rows: no event can have their key, which is kept as text.
pub type OrphanRows = Vec<NewRow>;

/// Catches up to one snapshot, and marks the keys whose rows do not match the new states at that moment as changed. The
/// columns of `stands`, the current view, are compared; `kept` has their positions in the new view. Appenders need not
/// be locked out: a row that is right at that moment is maintained correctly from then on.
pub fn note_differences(
    online: &mut OnlineBuild,
    table: Oid,
    stands: &ViewTable,
    kept: &[usize],
) -> Result<OrphanRows> {
    spi::with_latest_snapshot(|| {
        with_stream(table, |relation, stream| {
            let now = build::clock_of(stream, Visibility::Snapshot)?;
            // SAFETY: the relation is open, and what the snapshot shows is there.
            unsafe { online.catch_up_to(relation, stream, &now) }
        })?;
        online.changed.clear();
        let (mut after, mut met) = (Vec::new(), 0);
        loop {
            let states = catalog::states_after(online.view.number, &after, ROWS_AT_ONCE)?;
            let Some((last, _)) = states.last() else { break };
            after = last.clone();
            let expected = states.into_iter().map(|state| row_of(&online.view, state)).collect::<Result<Vec<_>>>()?;
            let (differing, found) = differing(stands, kept, expected)?;
            online.changed.extend(differing.into_iter().map(|row| row.bytes));
            met += found;
        }
        let count = &stands.statements()?.count;
        let count = spi::as_table_owner(stands.relation, || catalog::count_rows(count))?;
        if count == met { Ok(Vec::new()) } else { find_orphans(online, stands) }
    })
}

/// Returns the expected rows that the active snapshot does not show as expected, and how many rows exist for all given
/// keys.
fn differing(stands: &ViewTable, kept: &[usize], mut expected: Vec<Expected>) -> Result<(Vec<Expected>, i64)> {
    let keys = stands.view.key.0.len();
    let by_column = catalog::key_columns(&stands.view.key, expected.iter().map(|row| row.key.as_slice()));
    let statement = &stands.statements()?.pick;
    let columns = keys + stands.view.columns.0.len();
    let rows = spi::as_table_owner(stands.relation, || catalog::read_rows(statement, &by_column, columns))?;
    let count = rows.len() as i64;
    let rows = rows.into_iter().map(|row| (key_texts(stands, &row[..keys]), row)).collect::<HashMap<_, _>>();
    expected.retain(|Expected { key, values, .. }| {
        let texts = key.iter().map(Datum::sql_text).collect::<Vec<_>>();
        match (values, rows.get(&texts)) {
            (None, None) => false,
            (Some(values), Some(row)) => {
                let values = kept.iter().map(|&at| values[at].sql_text());
                !same(stands, &texts.iter().cloned().chain(values).collect::<Vec<_>>(), row)
            }
            _ => true,
        }
    });
    Ok((expected, count))
}

/// Marks the keys of rows without a state as changed. Returns the rows whose keys cannot be read.
fn find_orphans(online: &mut OnlineBuild, stands: &ViewTable) -> Result<OrphanRows> {
    let keys = stands.view.key.0.len();
    let columns = keys + stands.view.columns.0.len();
    let statements = stands.statements()?;
    let rows = spi::as_table_owner(stands.relation, || catalog::read_rows(&statements.read, &[], columns))?;
    let mut unreadable = Vec::new();
    for chunk in rows.chunks(ROWS_AT_ONCE) {
        let mut read = Vec::new();
        for row in chunk {
            let parts = stands.view.key.0.iter().zip(row).map(|(part, text)| part.of_sql(text.as_deref()).ok());
            match parts.collect::<Option<Vec<_>>>() {
                Some(key) => read.push(encode_key(&key)),
                None => {
                    let text = |text: &Option<String>| text.clone().map_or(Datum::Null, Datum::Text);
                    unreadable.push(NewRow { key: row[..keys].iter().map(text).collect(), values: None });
                }
            }
        }
        let states = catalog::states_of(online.view.number, &read.iter().map(Vec::as_slice).collect::<Vec<_>>())?;
        online.changed.extend(read.into_iter().filter(|key| !states.contains_key(key)));
    }
    Ok(unreadable)
}

/// Writes the rows of changed keys as their states give them, and deletes those that should not exist. Appenders are
/// locked out. Rows that they have written correctly meanwhile stay as they are.
pub fn write_rows_of(online: &OnlineBuild, view: &ViewTable, gone: OrphanRows) -> Result<()> {
    write(view, &gone)?;
    let all = (0..view.view.columns.0.len()).collect::<Vec<_>>();
    let keys = online.changed.iter().map(Vec::as_slice).collect::<Vec<_>>();
    for chunk in keys.chunks(ROWS_AT_ONCE) {
        let mut states = catalog::states_of(online.view.number, chunk)?;
        let expected =
            chunk.iter().map(|key| row_of(&online.view, (key.to_vec(), states.remove(*key).unwrap_or_default())));
        let expected = expected.collect::<Result<Vec<_>>>()?;
        let (differing, _) = spi::with_latest_snapshot(|| differing(view, &all, expected))?;
        let rows = differing.into_iter().map(|Expected { key, values, .. }| NewRow { key, values });
        write(view, &rows.collect::<Vec<_>>())?;
    }
    Ok(())
}

/// The row that a state gives.
pub struct Expected {
    pub bytes: Vec<u8>,
    pub key: Vec<Datum>,
    /// None if there is no row.
    pub values: Option<Vec<FoldValue>>,
}

/// Returns the row that the state of a key gives.
pub fn row_of(view: &ViewTable, (bytes, state): (Vec<u8>, Vec<u8>)) -> Result<Expected> {
    let key = decode_key(&bytes).map_err(|error| internal(format!("a view's key is damaged: {error}")))?;
    Ok(Expected { values: view.values_of(&state)?, bytes, key })
}
