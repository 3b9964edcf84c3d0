//! Moves the sequences that count in ranges past the numbers that come back after a restore, in own rows and in
//! [marks](super::marks). There may be more of these than the sequences have skipped.

use crate::catalog::{self, SchemaSequence};
use crate::error::Result;
use crate::pg::spi;
use crate::tracking::keys::marks::Mark;
use crate::tracking::keys::ranges::Ranged;
use crate::tracking::past::forget::texts_of;
use crate::tracking::table;
use gundb_core::definitions::SEQUENCE_REACHED;
use gundb_core::tracked::INSERTED;
use gundb_core::{Event, StreamId};
use pgrx::pg_sys::Oid;

/// Runs when own events have come back.
pub fn pass(events: &[&Event]) -> Result<()> {
    if !events.iter().any(|event| [INSERTED, SEQUENCE_REACHED].contains(&event.kind.as_str()))
        || !catalog::Feature::Keys.is_installed()
    {
        return Ok(());
    }
    spi::with_latest_snapshot(|| {
        for ranged in Ranged::all()? {
            let marks = Mark::among(&ranged, events);
            for one in spi::as_table_owner(ranged.table, || ranged.confined())? {
                marks.iter().try_for_each(|mark| mark.pass(&ranged, &one.sequence))?;
                spi::as_table_owner(one.sequence.oid, || pass_one(&one, events))?;
            }
        }
        Ok(())
    })
}

fn pass_one(SchemaSequence { sequence, users, .. }: &SchemaSequence, events: &[&Event]) -> Result<()> {
    let mut last = sequence.position()?;
    for user in users {
        let Some(tracked) = table::find(*user)? else { continue };
        let streams = Vec::from_iter(tracked.parts()?.iter().map(|part| StreamId::of_name(part.stream_name())));
        let is_of_table = |key: &String| tracked.without_prefix(key).is_some();
        let inserts = events.iter().filter(|event| {
            event.kind == INSERTED && streams.contains(&event.dot.stream) && event.key.as_ref().is_some_and(is_of_table)
        });
        if sequence.table == Oid::INVALID {
            // The numbers are within texts.
            last = last.saturating_add(sequence.increment.saturating_mul(inserts.count() as i64));
        } else if let Some(column) = tracked.columns.iter().find(|it| it.name == sequence.column) {
            let numbers = inserts.filter_map(|event| texts_of(&event.data).remove(&column.property)??.parse().ok());
            last = numbers.filter(|number| sequence.bounds.contains(*number)).fold(last, i64::max);
        }
    }
    if last == sequence.position()? {
        return Ok(());
    }
    sequence.advance_to(last.min(sequence.bounds.last))
}
