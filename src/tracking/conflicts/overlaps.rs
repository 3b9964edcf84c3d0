//! Overlapping transactions in a tracked table.

use crate::catalog::{self, Cell};
use crate::error::Result;
use crate::pg::scan::EventScan;
use crate::pg::spi;
use crate::tracking::capture::home;
use crate::tracking::past::histories::{Histories, History};
use crate::tracking::table::Tracked;
use crate::tracking::table::column::Column;
use crate::tracking::table::event_text::key_texts;
use crate::tracking::table::row_text::json_of;
use gundb_core::tracked::names::is_counter;
use gundb_core::tracked::numbering::is_counter_of;
use gundb_core::tracked::options::Quiet;
use gundb_core::tracked::{Change, RowConflict, Weight, number};

/// Returns the column that has a property of an event, which may be another site's counter.
pub fn column_of<'a>(tracked: &'a Tracked, property: &str) -> Option<&'a Column> {
    let counter = || tracked.columns.iter().find(|it| it.is_series && is_counter_of(&it.declared, property));
    tracked.column(property).or_else(counter)
}

/// Returns the open overlaps of a row.
pub fn of<'h>(tracked: &Tracked, history: &'h History) -> Vec<RowConflict<'h>> {
    let is_excluded = |property: &str| tracked.excluded.iter().any(|column| column.declared == property);
    let weight = |property: &str| match column_of(tracked, property) {
        Some(column) if column.is_sum || column.is_crdt => Weight::Merging,
        Some(column) if column.is_series => Weight::Counter,
        _ => Weight::Plain,
    };
    let is_quiet = |property: &str| {
        tracked.options().quiet_columns().iter().any(|quiet| is_counter_of(quiet, property)) || is_excluded(property)
    };
    let mut all = history.overlaps(|property| if is_quiet(property) { Weight::Quiet } else { weight(property) });
    all.retain(|one| tracked.options().quiet != Some(Quiet::Table(true)) || is_given_twice(tracked, one));
    for column in tracked.columns.iter().filter(|column| column.is_series) {
        for one in history.lowerings(&column.declared, |change| tracked.is_counter_of_stranger(change)) {
            let is_listed = all.iter().any(|it| (it.column, it.other.mark) == (one.column, one.other.mark));
            all.extend((!is_listed).then_some(one));
        }
    }
    all
}

/// Returns the equal inserts of a row that are overlaps all the same: both have begun a count, or each was the only
/// row of its table in a transaction that wrote others, like the key which says that a payment is booked.
pub fn of_equal_inserts<'h>(histories: &Histories, key: &str, history: &'h History) -> Result<Vec<RowConflict<'h>>> {
    let tracked = histories.tracked;
    let mut found = history.repeated_inserts();
    if found.is_empty() || tracked.options().quiet == Some(Quiet::Table(true)) {
        return Ok(Vec::new());
    }
    let mut lone = Vec::new();
    // A row that adds up, or that others refer to, is one that both sites may create when they first need it.
    let adds_up = tracked.columns.iter().any(|column| column.is_sum || column.is_series || column.is_crdt);
    let has_own_key = matches!(tracked.key[..], [only] if !tracked.references().contains(&tracked.columns[only].place));
    if has_own_key && !adds_up && spi::with_latest_snapshot(|| catalog::foreign_keys_to(tracked.table))?.is_empty() {
        histories.walk(EventScan::Key { index: histories.by_key, key }, |event| {
            let is_concerned = found.iter().any(|one| [one.winner.mark, one.other.mark].contains(&event.mark));
            if is_concerned && catalog::is_lone_in_span(&event.mark.site, event.xact, histories.stream.id)? {
                lone.push(event.mark);
            }
            Ok(())
        })?;
    }
    let is_count = |column: &Column, insert: &Change| {
        let value = insert.notable_value(&column.property, None).and_then(|value| number(&value));
        value.is_some() && is_counter(&column.name) && !(column.is_sum || tracked.is_quiet(&column.declared))
    };
    found.retain(|one| {
        [one.winner, one.other].iter().all(|insert| lone.contains(&insert.mark))
            || tracked.value_columns().any(|column| is_count(column, one.other))
    });
    Ok(found)
}

/// Returns true if an overlap is that of two rows with one interleaved key.
pub fn is_given_twice(tracked: &Tracked, overlap: &RowConflict) -> bool {
    let is_drawn =
        matches!(tracked.key[..], [only] if tracked.columns[only].has_default && tracked.columns[only].scale.is_some());
    tracked.options().is_interleaved() && is_drawn && overlap.is_of_inserts()
}

/// Sets this site's counters in a row to the greatest values that they have lost, as after a restore. A value that the
/// counter has reached again since is not set, so that it can begin anew.
pub fn raise_counters(tracked: &Tracked, key: &str, history: &History) -> Result<()> {
    for column in tracked.columns.iter().filter(|column| column.is_series) {
        let value_in = |change: &Change| {
            let (_, json) = change.write()?.values.iter().find(|(property, _)| *property == column.property)?;
            number(json)?.to_i64()
        };
        let lost = of(tracked, history).into_iter().filter(|one| one.column == Some(&column.property));
        let Some((Some(lost), at)) = lost.map(|one| (value_in(one.other), one.other.mark)).max() else { continue };
        if history.changes().iter().any(|change| change.mark > at && value_in(change) >= Some(lost)) {
            continue;
        }
        let (access, texts) = (catalog::row_access(tracked.table)?, key_texts(tracked, key)?);
        let raise = |spi: &spi::Spi| {
            let Some(row) = access.lock(spi, &texts)? else { return Ok(()) };
            // SAFETY: a value of the column.
            let present = unsafe { json_of(column, row.get(&column.place).copied().flatten())? };
            let cell = Cell { place: column.place, text: Some(lost.to_string()) };
            if present.parse().is_ok_and(|it: i64| it < lost) {
                access.update(spi, &texts, &[cell], &[])
            } else {
                Ok(())
            }
        };
        let _away = home::away();
        spi::as_table_owner(tracked.table, || spi::connect(raise))?;
    }
    Ok(())
}
