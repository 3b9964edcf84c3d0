//! Answers to an operator's questions about tracked tables: which there are, and whether they match their events.

use crate::error::Result;
use crate::pg::call::{Call, ret};
use crate::pg::scan::Visibility;
use crate::pg::{datum, spi};
use crate::tracking::capture::all_rows::{each, with_relation};
use crate::tracking::declare::differences;
use crate::tracking::past::histories::{Histories, each_history};
use crate::tracking::table::declarations::own_sites;
use crate::tracking::table::event_text::{alike_everywhere, told};
use crate::tracking::table::row_text::{Before, Content};
use crate::tracking::table::{self, Tracked};
use crate::{catalog, sql_function};
use gundb_core::RowsDigest;
use gundb_core::tracked::Change;
use pgrx::pg_sys::{self, Datum};

sql_function! {
    /// `tracked_tables()`
    fn gundb_tracked_tables(call) {
        let rows = call.rows();
        for (table, stream) in catalog::tracked_tables()? {
            let Some(tracked) = table::find(table)? else { continue };
            let names = |properties: &[String]| {
                let chosen = tracked.properties.values().filter(|(_, property)| properties.contains(property));
                Some(datum::text_array(&chosen.map(|(name, _)| name.clone()).collect::<Vec<_>>()))
            };
            let origin = tracked.declarations.origin.as_ref().map(catalog::name_of_site).transpose()?;
            let (choices, origin) = (tracked.declarations.choices(), origin.as_deref().map(ret::text));
            rows.push(&[Some(table.into()), Some(ret::text(&stream)), names(&choices.sum), names(&choices.exclude), origin]);
        }
        Ok(rows.done())
    }
}

/// Answers `check_view`.
pub fn check(call: Call, tracked: &Tracked) -> Result<Datum> {
    let (rows, own) = (call.rows(), own_sites()?);
    let report = |key: Option<&str>, problem: &str| {
        rows.push(&[key.map(|key| ret::text(tracked.shown(key))), Some(ret::text(problem))])
    };
    let useless = |histories: &Histories, key: Option<&str>, change: &Change, reason: &str| {
        let (id, stream) = (change.id, catalog::quote_literal(&histories.stream.name));
        report(
            key,
            &format!("event {id} is not shown, since {reason}; to drop it: SELECT gundb.revert({stream}, '{{{id}}}');"),
        );
    };
    let compare = || {
        // SAFETY: a snapshot is active.
        let snapshot = unsafe { pg_sys::GetActiveSnapshot() };
        differences::each_key(tracked, Visibility::Snapshot, snapshot, |histories, content, key, row, history| {
            match (row, history.row().map(|row| told(content.tracked, &row))) {
                (None, None) => {}
                (None, Some(_)) => report(Some(key), "the row is missing"),
                (Some(_), None) => report(Some(key), "the row has no events"),
                // SAFETY: a row of the table.
                (Some(row), Some(told)) => {
                    if let Some(data) = unsafe { content.data(Before::Expected(&told), row)? } {
                        report(Some(key), &format!("the row has values that its events lack: {data:.200}"));
                    }
                }
            }
            // A table updates only rows that it has, so the insert of such an update was forgotten.
            let is_of_table = |change: &Change| {
                change.write().is_some() && tracked.declarations.lineage.origin_of(&change.mark.site).is_some()
            };
            // The cut may cover a concurrent delete, with the insert.
            let is_explained = |change: &Change| {
                let dot = change.mark.dot(histories.stream.id);
                is_of_table(change)
                    || change.write().is_some() && histories.cut.as_ref().is_some_and(|cut| cut.knows(&dot))
            };
            for (change, reason) in history.invalid().into_iter().filter(|(change, _)| !is_explained(change)) {
                useless(histories, Some(key), change, reason);
            }
            for Change { id, .. } in histories.cut.iter().flat_map(|cut| history.too_late_for(cut)) {
                report(Some(key), &format!("revert {id} has no effect, since its event is in closed history"));
            }
            let is_by_hand = |change: &&Change| {
                change.carried.is_none()
                    && !own.contains(&change.mark.site)
                    && tracked.declarations.lineage.origin_of(&change.mark.site).is_none()
            };
            for change in history.standing().into_iter().filter(is_by_hand) {
                let mut names = change.write().into_iter().flat_map(|write| write.columns());
                if let Some(name) = names.find(|name| !tracked.declarations.knows(name)) {
                    let id = change.id;
                    report(
                        Some(key),
                        &format!("the property \"{name}\" of event {id} is not shown, since no site has such a column"),
                    );
                }
            }
            Ok(())
        })?;
        each_history(&tracked.parts()?, Visibility::Snapshot, |histories| {
            histories
                .keyless()?
                .standing()
                .into_iter()
                .for_each(|change| useless(histories, None, change, "it has no key"));
            Ok(())
        })
    };
    spi::as_table_owner(tracked.table, || spi::with_latest_snapshot(compare))?;
    Ok(rows.done())
}

/// Returns a hash of a table's rows, whatever their order and the order of its columns.
pub fn digest(tracked: &Tracked) -> Result<[u8; 16]> {
    let (mut content, mut sum) = (Content::of(tracked), 0_u128);
    // SAFETY: the relation is open, and these are its rows.
    let add_rows = |relation| unsafe {
        each(relation, pg_sys::GetActiveSnapshot(), |row| {
            let mut digest = RowsDigest::new();
            digest
                .add(&alike_everywhere(tracked, &content.told(row)?).iter().map(Option::as_deref).collect::<Vec<_>>());
            sum = sum.wrapping_add(u128::from_be_bytes(digest.finish()));
            Ok(())
        })
    };
    spi::as_table_owner(tracked.table, || with_relation(tracked.table, add_rows))?;
    Ok(sum.to_be_bytes())
}
