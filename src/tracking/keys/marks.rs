//! Marks: definitions that say how far a site has counted in a sequence with a range. Peers return them after a
//! restore, also if no row shows the numbers, or if an earlier restore of the same backup has skipped to them.

use crate::catalog::{self, Sequence};
use crate::error::Result;
use crate::pg::spi;
use crate::tracking::keys::ranges::Ranged;
use crate::tracking::table::declarations::own_sites;
use gundb_core::Event;
use gundb_core::definitions::SEQUENCE_REACHED;
use gundb_core::stream_name::system_stream;
use serde::{Deserialize, Serialize};

/// The data of [`SEQUENCE_REACHED`].
#[derive(Serialize, Deserialize)]
pub struct Mark {
    name: String,
    position: i64,
}

impl Mark {
    /// Returns the marks of a schema among these events.
    pub fn among(ranged: &Ranged, events: &[&Event]) -> Vec<Mark> {
        let is_mark = |event: &&&Event| {
            event.kind == SEQUENCE_REACHED
                && event.dot.stream == system_stream()
                && event.key.as_ref() == Some(&ranged.schema)
        };
        events.iter().filter(is_mark).filter_map(|event| serde_json::from_str(&event.data).ok()).collect()
    }

    /// Returns this site's marks of a schema, the oldest first.
    pub fn own(ranged: &Ranged) -> Result<Vec<Mark>> {
        let own = own_sites()?;
        let all = catalog::table_definitions(&ranged.schema, &[SEQUENCE_REACHED])?;
        Ok(all.iter().filter(|one| own.contains(&one.site)).filter_map(|one| one.data()).collect())
    }

    /// Moves a sequence past the numbers that it can have given without a further mark, if this one is its own.
    pub fn pass(&self, ranged: &Ranged, sequence: &Sequence) -> Result<()> {
        if self.name != sequence.name || !sequence.bounds.contains(self.position) {
            return Ok(());
        }
        let beyond = self.position.saturating_add(ranged.least_skip()).min(sequence.bounds.last);
        spi::as_table_owner(sequence.oid, || sequence.advance_to(beyond))
    }
}

/// Writes a mark for each sequence that has moved by half a skip since its last one.
pub fn write_due() -> Result<()> {
    spi::with_latest_snapshot(|| {
        for ranged in Ranged::all()? {
            let marks = Mark::own(&ranged)?;
            for one in spi::as_table_owner(ranged.table, || ranged.confined())? {
                let Sequence { oid, name, bounds, .. } = &one.sequence;
                let position = spi::as_table_owner(*oid, || one.sequence.position())?;
                let last = marks.iter().rfind(|mark| mark.name == *name).map_or(bounds.first, |mark| mark.position);
                if position.abs_diff(last) > ranged.least_skip().unsigned_abs() / 2 && bounds.contains(position) {
                    let mark = Mark { name: name.clone(), position };
                    catalog::define_for_table(SEQUENCE_REACHED, &ranged.schema, &mark)?;
                }
            }
        }
        Ok(())
    })
}
