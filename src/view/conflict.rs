//! Conflicts: values of a `lww` column that lost to a winner whose author had not seen them, and rows that one author
//! deleted and another changed. [`gundb_core::fold`] defines both.
//!
//! They are found from the events whenever somebody asks: from those of the keys that merging has noted, or from the
//! whole stream if the view's key has no index or its [review](crate::review) is still to come.

use crate::catalog::may_read;
use crate::error::Result;
use crate::pg::call::{Call, ret};
use crate::state::stream::Stream;
use crate::view::as_of::{AsOf, Wanted};
use crate::view::contexts::{Contexts, contexts};
use crate::view::fold::is_noted;
use crate::view::online_build::with_stream;
use crate::view::table::ViewTable;
use crate::{catalog, sql_function};
use gundb_core::fold::{Fold, FoldEvent, conflicts, delete_conflicts, is_contested};
use gundb_core::view::encode_key;
use gundb_core::{Datum, StreamId};
use pgrx::pg_sys::{self, Oid};
use std::collections::BTreeSet;

/// A row of the result without its first column, the key.
type Conflict = Vec<Option<pg_sys::Datum>>;

sql_function! {
    /// `conflicts(view, key)`
    fn gundb_conflicts(call) {
        let text = |value: &Option<Datum>| value.as_ref().map(|datum| ret::text(&datum.to_string()));
        let may_have = |view: &ViewTable| view.shape.folds.contains(&Fold::Lww);
        of_each_key(call, may_have, |view, stream, events, contexts| {
            let found = conflicts(&view.shape.folds, events, contexts).into_iter();
            let row = |conflict: gundb_core::fold::Conflict| {
                vec![
                    Some(ret::text(view.view.fold_name(conflict.column))),
                    Some(ret::dot(&conflict.winner.dot(stream))),
                    text(&conflict.winner_value),
                    Some(ret::dot(&conflict.other.dot(stream))),
                    text(&conflict.other_value),
                ]
            };
            found.map(row).collect()
        })
    }
}

sql_function! {
    /// `delete_conflicts(view, key)`
    fn gundb_delete_conflicts(call) {
        of_each_key(call, |view| view.shape.deletes, |_, stream, events, contexts| {
            let found = delete_conflicts(events, contexts).into_iter();
            found.map(|one| [one.event, one.delete].map(|mark| Some(ret::dot(&mark.dot(stream)))).to_vec()).collect()
        })
    }
}

/// Returns the conflicts of one key or of all keys, if the view can have any.
fn of_each_key(
    call: Call,
    may_have: impl Fn(&ViewTable) -> bool,
    found: impl Fn(&ViewTable, StreamId, &[FoldEvent], &Contexts) -> Vec<Conflict>,
) -> Result<pg_sys::Datum> {
    let relation = call.required(call.arg(0), "view")?;
    let view = ViewTable::of_table(Oid::from(relation.value() as u32))?;
    let table = catalog::table_of(&view.record.stream)?;
    may_read(view.relation)?;
    may_read(table)?;
    let wanted = call.text(1).map(|text| Wanted::of_text(&view, text)).transpose()?;
    let rows = call.rows();
    if !may_have(&view) {
        return Ok(rows.done());
    }
    with_stream(table, |relation, stream| {
        let past = AsOf::new(&view, stream, None)?;
        let contexts = contexts(stream.id);
        let noted = match wanted.is_none() && is_noted(&view) && stream.by_key.is_some() {
            true => catalog::contested_keys(view.relation.into(), view.number)?,
            false => None,
        };
        // The group NULL has no notes.
        let null = encode_key(&[Datum::Null]);
        let has_null = view.view.key.is_nullable() && !catalog::states_in_snapshot(view.number, &[&null])?.is_empty();
        let each = |keys| {
            BTreeSet::from_iter(keys)
                .into_iter()
                .map(Some)
                .chain(has_null.then_some(None))
                .map(|key| Some(Wanted::of_event_key(key)))
                .collect()
        };
        let all = noted.map_or(vec![wanted], each);
        // SAFETY: the relation is open.
        all.iter().try_for_each(|wanted| unsafe {
            past.each_key(relation, wanted.as_ref(), |key, events| {
                let conflicts = found(&view, stream.id, &events, &contexts);
                contexts.check()?;
                for conflict in conflicts {
                    rows.push(&[vec![Some(ret::text(&view.view.key.text(key)))], conflict].concat());
                }
                Ok(())
            })
        })
    })?;
    Ok(rows.done())
}

/// Returns a test of whether a key of a [noted](is_noted) view is contested, as the active snapshot shows its events.
///
/// # Safety
/// `relation` is the stream's table, and is open while the test is used.
pub unsafe fn judge<'a>(
    relation: pg_sys::Relation,
    stream: &'a Stream,
    view: &'a ViewTable,
) -> Result<impl Fn(&str) -> Result<bool> + 'a> {
    let (past, contexts) = (AsOf::new(view, stream, None)?, contexts(stream.id));
    Ok(move |key: &str| {
        let mut found = false;
        let judge = |_: &[Datum], events: Vec<FoldEvent>| {
            found = is_contested(&view.shape.folds, &events, &contexts);
            contexts.check()
        };
        unsafe { past.each_key(relation, Some(&Wanted::of_event_key(Some(key.to_owned()))), judge)? };
        Ok(found)
    })
}
