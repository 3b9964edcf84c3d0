//! Open clashes of a tracked table: for `gundb.health`, and for the children that refer to their values.
//!
//! Only keys with an event that has settled a clash are folded, so the cost does not grow with the table.

use crate::error::Result;
use crate::pg::attempt::{LockTimeout, attempt};
use crate::pg::scan::Visibility;
use crate::pg::{datum, spi};
use crate::tracking::conflicts::closed_history::HeldHistory;
use crate::tracking::past::histories::{Histories, History, contested_parts, each_history};
use crate::tracking::table::event_text::{key_texts, text_for};
use crate::tracking::table::{self, Tracked};
use crate::{catalog, sql_function};
use gundb_core::health::{Code, Problem};
use gundb_core::tracked::{ConflictKind, FirstStep, RowConflict};
use gundb_core::{Json, quantity};
use pgrx::pg_sys::Oid;
use std::collections::{BTreeMap, BTreeSet};

/// Maximum open clashes of a table that health counts.
const COUNTED_MAX: u64 = 100;
/// Maximum size of a history that health reads whole, while its contested keys are not known.
const SCANNED_BYTES_MAX: i64 = 16 << 20;

/// Adds the problems of a table's open clashes.
pub fn problems(histories: &Histories, found: &mut Vec<Problem>) -> Result<()> {
    let tracked = histories.tracked;
    let label = catalog::quoted_table(tracked.table)?;
    let Some(keys) = catalog::clashed_keys(tracked.id(), histories.stream.table, SCANNED_BYTES_MAX)? else {
        if tracked.declarations.is_shared()? {
            let problem = Problem::unknown(
                Code::ClashesUnsearched,
                format!("Table {label} has not been searched for clashes yet."),
            );
            found.push(
                problem
                    .command("The worker does that by itself. To do it at once:", "SELECT gundb.review_conflicts();"),
            );
        }
        return Ok(());
    };
    let (mut deleted, mut changed, mut properties) = (0, 0, BTreeSet::new());
    let held = HeldHistory::of(histories)?;
    for key in keys.iter().filter(|key| tracked.without_prefix(key).is_some()) {
        let history = held.whole(key)?;
        let Some(lost) = lost_values(tracked, &history) else { continue };
        *(if history.row().is_none() { &mut deleted } else { &mut changed }) += 1;
        properties.extend(lost.into_keys());
        if deleted + changed == COUNTED_MAX {
            break;
        }
    }
    let rows = |count| {
        format!("{}{}", if deleted + changed == COUNTED_MAX { "at least " } else { "" }, quantity(count, "row"))
    };
    let literal = catalog::quote_literal(&label);
    let with_remedy = |problem: Problem| {
        problem.command("Look at the clashes in", format!("SELECT * FROM gundb.table_conflicts({literal});")).command(
            "Write those rows as they should be, or accept them as they are by",
            format!("SELECT gundb.close_conflicts({literal});"),
        )
    };
    if deleted > 0 {
        let message = format!("Table {label} has lost {} in clashes of unique values.", rows(deleted));
        found.push(with_remedy(Problem::critical(Code::ClashDeletedRows, message).figure("rows", deleted)));
    }
    if changed > 0 {
        let message = format!("Clashes of unique values have changed {} of {label}.", rows(changed));
        found.push(with_remedy(Problem::warning(Code::ClashChangedRows, message).figure("rows", changed)));
    }
    let places = tracked.value_columns().filter(|column| properties.contains(&column.property));
    for child in catalog::tables_referring_to(tracked.table, &places.map(|column| column.place).collect::<Vec<_>>())? {
        let message = format!("Rows of {child} that refer to a value that clashed may have the wrong row of {label}.");
        let list = format!("SELECT * FROM gundb.orphans({});", catalog::quote_literal(&child));
        let lead = "Before you close the clashes, correct the rows that this lists:";
        found.push(Problem::warning(Code::ClashChildren, message).command(lead, list));
    }
    Ok(())
}

/// Returns the values that a row has lost in open clashes, by their properties; None if it has no such clash.
fn lost_values(tracked: &Tracked, history: &History) -> Option<BTreeMap<String, Json>> {
    let mut lost = None::<BTreeMap<_, _>>;
    let may_go = tracked.declarations.choices().clash == Some(FirstStep::Delete);
    // The clash may have been closed before a write of its deleted row arrived.
    let is_of_clash = |one: &RowConflict| {
        one.kind == ConflictKind::Clash || one.kind == ConflictKind::Deleted && one.winner.clash.is_some() && !may_go
    };
    for clash in history.conflicts(|_| false).into_iter().filter(is_of_clash) {
        lost.get_or_insert_default().extend(match clash.column {
            Some(property) => vec![(property.to_owned(), clash.other_value)],
            None => clash.other.write().map(|write| write.values.clone()).unwrap_or_default(),
        });
    }
    lost
}

sql_function! {
    /// `clashed_values(table, columns)`
    fn gundb_clashed_values(call) {
        let table = Oid::from(call.required(call.arg(0), "table")?.value() as u32);
        let (names, rows) = (call.required(call.text_array(1)?, "columns")?, call.values());
        let may_read = |table| -> Result<bool> { Ok(catalog::has_privilege(table, "SELECT")? && !catalog::has_row_security(table)?) };
        let may_read_both = |tracked: &Tracked| -> Result<bool> { Ok(may_read(table)? && may_read(tracked.stream_table()?)?) };
        if let Some(tracked) = table::find(table)?
            && may_read_both(&tracked)?
        {
            each_history(&contested_parts(&tracked)?, Visibility::Snapshot, |histories| {
                clashed_values(histories, &names).map(|all| all.iter().for_each(|texts| rows.push(&[Some(datum::text_array(texts))])))
            })?;
        }
        Ok(rows.done())
    }
}

/// Returns the texts that rows had in these columns before they lost one of them in an open clash.
fn clashed_values(histories: &Histories, names: &[String]) -> Result<BTreeSet<Vec<String>>> {
    let (tracked, mut found) = (histories.tracked, BTreeSet::new());
    let number_of = |name: &String| tracked.columns.iter().position(|column| column.name == *name);
    let Some(numbers) = names.iter().map(number_of).collect::<Option<Vec<_>>>() else { return Ok(found) };
    // A key never gives way.
    if numbers.iter().all(|number| tracked.key.contains(number)) {
        return Ok(found);
    }
    let access = catalog::row_access(tracked.table)?;
    let held = HeldHistory::of(histories)?;
    for key in catalog::clashed_keys(tracked.id(), histories.stream.table, i64::MAX)?.unwrap_or_default() {
        let history = held.whole(&key)?;
        let Some(lost) = lost_values(tracked, &history).filter(|_| tracked.without_prefix(&key).is_some()) else {
            continue;
        };
        if !numbers.iter().any(|number| lost.contains_key(&tracked.columns[*number].property)) {
            continue;
        }
        let row = history.row().unwrap_or_default();
        let text = |&number: &usize| {
            if let Some(at) = tracked.key.iter().position(|other| *other == number) {
                return key_texts(tracked, &key).ok().map(|mut texts| texts.swap_remove(at));
            }
            let property = tracked.columns[number].property.as_str();
            let value = lost.get(property).cloned().or_else(|| Some(row.cells.get(property)?.value().into_owned()))?;
            text_for(&value).map(String::from)
        };
        let Some(texts) = numbers.iter().map(text).collect::<Option<Vec<_>>>() else { continue };
        // Another site's column may take values that this site's cannot read.
        let mut cells = numbers.iter().map(|number| tracked.columns[*number].place).zip(&texts);
        let read =
            || spi::as_table_owner(tracked.table, || cells.try_for_each(|(place, text)| access.read(place, text)));
        if attempt(LockTimeout::Session, read)?.is_ok() {
            found.insert(texts);
        }
    }
    Ok(found)
}
