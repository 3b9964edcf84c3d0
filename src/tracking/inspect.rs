//! Answers to an operator's questions about tracked tables: which there are, whether they are right, and what was lost
//! in conflicts.

use crate::admin::name_of_site;
use crate::error::Result;
use crate::pg::call::{Call, ret};
use crate::pg::scan::Visibility;
use crate::pg::{datum, spi};
use crate::tracking::content::{Before, Content};
use crate::tracking::declarations::own_sites;
use crate::tracking::histories::{Histories, with_histories};
use crate::tracking::rows::{each, with_relation};
use crate::tracking::table::{self, Tracked};
use crate::tracking::told::{text_for, told};
use crate::tracking::{refusal, sync};
use crate::view::build::clock_of;
use crate::view::reading::may_read;
use crate::{catalog, sql_function};
use gundb_core::tracked::{Change, ConflictKind};
use gundb_core::{Json, RowsDigest, quantity};
use pgrx::pg_sys::{self, Datum, Oid};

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
            let origin = tracked.declarations.origin.as_ref().map(name_of_site).transpose()?;
            let (choices, origin) = (tracked.declarations.choices(), origin.as_deref().map(ret::text));
            rows.push(&[Some(table.into()), Some(ret::text(&stream)), names(&choices.sum), names(&choices.exclude), origin]);
        }
        Ok(rows.done())
    }
}

/// Answers `check_view`.
pub fn check(call: Call, tracked: &Tracked) -> Result<Datum> {
    let (rows, own) = (call.rows(), own_sites()?);
    let report = |key: Option<&str>, problem: &str| rows.push(&[key.map(ret::text), Some(ret::text(problem))]);
    let useless = |key: Option<&str>, change: &Change, reason: &str| {
        let (id, stream) = (change.id, catalog::quote_literal(&tracked.stream));
        report(
            key,
            &format!("event {id} is not shown, since {reason}; to drop it: SELECT gundb.revert({stream}, '{{{id}}}');"),
        );
    };
    let compare = |histories: &Histories| {
        // SAFETY: a snapshot is active.
        sync::each_key(histories, unsafe { pg_sys::GetActiveSnapshot() }, |content, key, row, history| {
            match (row, history.row().map(|row| told(tracked, &row))) {
                (None, None) => {}
                (None, Some(_)) => report(Some(key), "the row is missing"),
                (Some(_), None) => report(Some(key), "the row has no events"),
                // SAFETY: a row of the table.
                (Some(row), Some(told)) => {
                    if let Some(data) = unsafe { content.data(Before::Told(&told), row)? } {
                        report(Some(key), &format!("the row has values that its events lack: {data:.200}"));
                    }
                }
            }
            history.invalid().into_iter().for_each(|(change, reason)| useless(Some(key), change, reason));
            let is_by_hand = |change: &&Change| {
                !own.contains(&change.mark.site) && tracked.declarations.lineage.origin_of(&change.mark.site).is_none()
            };
            for change in history.standing().into_iter().filter(is_by_hand) {
                let mut names = change.write().into_iter().flat_map(|write| write.columns());
                if let Some(name) = names.find(|name| !tracked.declarations.knows(name)) {
                    useless(Some(key), change, &format!("no site has a column \"{name}\""));
                }
            }
            Ok(())
        })?;
        histories.keyless()?.standing().into_iter().for_each(|change| useless(None, change, "it has no key"));
        Ok(())
    };
    spi::as_table_owner(tracked.table, || {
        spi::with_latest_snapshot(|| with_histories(tracked, Visibility::Snapshot, compare))
    })?;
    Ok(rows.done())
}

/// Returns a hash of a table's rows, whatever their order and the order of its columns.
pub fn digest(tracked: &Tracked) -> Result<[u8; 16]> {
    let (mut content, mut sum) = (Content::of(tracked), 0_u128);
    // SAFETY: the relation is open, and these are its rows.
    let add_rows = |relation| unsafe {
        each(relation, pg_sys::GetActiveSnapshot(), |row| {
            let mut digest = RowsDigest::new();
            digest.add(&content.told(row)?.iter().map(Option::as_deref).collect::<Vec<_>>());
            sum = sum.wrapping_add(u128::from_be_bytes(digest.finish()));
            Ok(())
        })
    };
    spi::as_table_owner(tracked.table, || with_relation(tracked.table, add_rows))?;
    Ok(sum.to_be_bytes())
}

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

sql_function! {
    /// `table_problems()`
    fn gundb_table_problems(call) {
        let rows = call.rows();
        let mut report = |status: &str, message: String, remedy: String| {
            rows.push(&[Some(ret::text(status)), Some(ret::text(&message)), Some(ret::text(&remedy))]);
        };
        for (table, _) in catalog::tracked_tables()? {
            // SAFETY: conditional, so it never waits.
            if !unsafe { pg_sys::ConditionalLockRelationOid(table, pg_sys::AccessShareLock as i32) } {
                let message = format!("Table {} is locked and cannot be checked now.", catalog::quoted_table(table)?);
                report("UNKNOWN", message, "Try again.".to_owned());
            } else if let Some(tracked) = table::find(table)? {
                spi::as_table_owner(table, || {
                    with_histories(&tracked, Visibility::Snapshot, |histories| problems(histories, &mut report))
                })?;
            }
        }
        Ok(rows.done())
    }
}

/// Reports the status, message and remedy of each problem of a table.
fn problems(histories: &Histories, report: &mut impl FnMut(&str, String, String)) -> Result<()> {
    let (tracked, own) = (histories.tracked, own_sites()?);
    let label = catalog::quoted_table(tracked.table)?;
    let literal = catalog::quote_literal(&label);
    let clock = clock_of(histories.stream, Visibility::Snapshot)?;
    if let Some(head) = clock.iter().find(|head| histories.is_apart(&head.site)) {
        let (other, origin) = (name_of_site(&head.site)?, tracked.declarations.origin);
        let is_first = origin.is_some() && tracked.declarations.origins().next() == origin;
        let place = if is_first { format!("At {other}") } else { "Here".to_owned() };
        let message =
            format!("Table {label} was begun separately here and at {other}, so neither shows the other's rows.");
        report("CRITICAL", message, format!("{place}, and nowhere else, run SELECT gundb.track_table({literal});"));
    }
    if let Some((why, remedy)) = refusal::objection(tracked.table, &catalog::trackable(tracked.table)?, &label)? {
        let remedy = remedy.unwrap_or_else(|| format!("SELECT gundb.untrack_table({literal});"));
        report("CRITICAL", format!("Table {label} is no longer fit to be tracked: {why}."), remedy);
    }
    let had = tracked.dropped_properties().chain(tracked.properties.values().map(|(_, property)| property));
    let (had, others) = (had.collect::<Vec<_>>(), tracked.declarations.layouts_of_others(tracked.declarations.origin)?);
    for (name, _) in tracked.properties.values() {
        let is_newer = |property: &String| !had.contains(&property);
        if let Some((site, _)) = others.iter().find(|(_, layout)| layout.columns.get(name).is_some_and(is_newer)) {
            let message = format!(
                "Column \"{name}\" of {label} was replaced at {}, so its values are not shared.",
                name_of_site(site)?
            );
            let remedy = "Run the missing migration here. If there is none, rename the column, add it again, and copy \
                          the values that you want to keep.";
            report("WARNING", message, remedy.to_owned());
        }
    }
    for sequence in catalog::sequences_of(tracked.table)? {
        if !catalog::may_own(sequence.oid)? {
            let message =
                format!("Sequence {} has another owner than {label}, so sites cannot divide its keys.", sequence.label);
            let status = if others.is_empty() { "OK" } else { "CRITICAL" };
            report(status, message, format!("ALTER SEQUENCE {} OWNER TO the owner of the table.", sequence.label));
        } else if sequence.is_used_up()? {
            let message = format!("Sequence {} has no keys, so inserts into {label} fail.", sequence.label);
            let remedy = "Exchange events in both directions with a site that tracks the table; it gives keys by itself. \
                          If no site has any (gundb.key_block), make column and sequence bigint at all sites.";
            report("CRITICAL", message, remedy.to_owned());
        }
    }
    let others = tracked.declarations.layouts(tracked.declarations.origin).map(|(site, _)| *site);
    if catalog::has_peered()? || others.chain(clock.iter().map(|head| head.site)).any(|site| !own.contains(&site)) {
        let list = format!("SELECT * FROM gundb.orphans({literal});");
        match catalog::count_orphans(tracked.table)? {
            Some(0) => {}
            Some(count) => report(
                "WARNING",
                format!(
                    "A foreign key of {label} is broken in {}, so a dump cannot restore it.",
                    quantity(count, "row")
                ),
                format!("Revert the delete of the parent, or change or forget the rows that this lists: {list}"),
            ),
            None => report("OK", format!("Table {label} is too large to look for orphans here."), list),
        }
    }
    Ok(())
}
