//! The writes to a tracked table that lost.

use crate::pg::call::ret;
use crate::pg::scan::Visibility;
use crate::tracking::histories::{Histories, with_histories};
use crate::tracking::table;
use crate::tracking::told::text_for;
use crate::view::reading::may_read;
use crate::{catalog, sql_function};
use gundb_core::Json;
use gundb_core::tracked::{Change, ConflictKind};
use pgrx::pg_sys::{Datum, Oid};

sql_function! {
    /// `table_conflicts(table, key)`
    fn gundb_table_conflicts(call) {
        let table = Oid::from(call.required(call.arg(0), "table")?.value() as u32);
        let Some(tracked) = table::find(table)? else { return Err(table::not_tracked(table)?.into()) };
        may_read(table)?;
        may_read(tracked.stream_table()?)?;
        let rows = call.rows();
        with_histories(&tracked, Visibility::Snapshot, |histories| {
            let mut list = |key: &str, changes| {
                conflicts(histories, key, changes).iter().for_each(|row| rows.push(row));
                Ok(())
            };
            let noted = if call.text(1).is_none() { catalog::contested_keys(table, 0)? } else { None };
            match noted {
                Some(keys) => keys.iter().try_for_each(|key| histories.each(Some(key), &mut list)),
                None => histories.each(call.text(1), list),
            }
        })?;
        Ok(rows.done())
    }
}

/// Returns the rows of `table_conflicts` for a key.
fn conflicts(histories: &Histories, key: &str, changes: Vec<Change>) -> Vec<[Option<Datum>; 7]> {
    let column = |property: &str| histories.tracked.columns.iter().find(|column| column.property == property);
    let dot = |change: &Change| Some(ret::dot(&change.mark.dot(histories.stream.id)));
    let text = |json: &Json| text_for(json).map(|text| ret::text(&text));
    let history = histories.history(changes);
    let conflicts = history.conflicts(|property| column(property).is_some_and(|column| column.is_time));
    let rows = conflicts.into_iter().map(|one| {
        let kind = match one.kind {
            ConflictKind::Overwritten => "lww",
            ConflictKind::Deleted => "deleted",
            ConflictKind::Clash => "clash",
        };
        let name = one.column.map(|property| ret::text(column(property).map_or(property, |column| &column.name)));
        let (kind, key) = (Some(ret::text(kind)), Some(ret::text(key)));
        [kind, key, name, dot(one.winner), text(&one.winner_value), dot(one.other), text(&one.other_value)]
    });
    rows.collect()
}
