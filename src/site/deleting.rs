//! Ends the run, and deletes the events of a removal. [`gundb_site::dropping`] says when.

use crate::catalog::{self, StreamTable};
use crate::error::Result;
use crate::log::run;
use crate::pg::spi;
use crate::projection;
use crate::replication::{keyring, lanes};
use crate::state::{drop_permission, shared};
use gundb_core::Dot;
use gundb_core::retention::Removal;
use gundb_core::stream_name::SYSTEM_STREAM;
use gundb_replication::signatures::Writes;
use gundb_trust::signatures::{lane_of, new_hellos};
use pgrx::pg_sys;
use uuid::Uuid;

/// Ends the site's run, once all transactions that append have ended. Readers go on.
pub fn end_run() -> Result<()> {
    spi::as_owner(|| {
        catalog::lock_streams()?;
        let mut streams = spi::with_latest_snapshot(catalog::streams)?;
        streams.sort_by_key(|stream| stream.name == SYSTEM_STREAM);
        streams.iter().try_for_each(|stream| catalog::lock(stream.table, pg_sys::ShareLock))?;
        keyring::apply(new_hellos(run::now_ms()))?;
        // Otherwise the stamps of the next run would begin some seconds ahead.
        catalog::set_mark_back(shared::database()?.hlc())?;
        run::end()
    })
}

/// Returns the dots and ids of a removal's events.
pub fn events_of(table: &StreamTable, removal: &Removal) -> Result<Vec<(Dot, Uuid)>> {
    lanes::ids(table, &lane_of(&removal.first.dot), removal.first.dot.seq..=removal.hole.last().seq)
}

pub fn delete(table: &StreamTable, removal: &Removal, writes: Writes) -> Result<()> {
    let dots = Vec::from_iter(events_of(table, removal)?.into_iter().map(|(dot, _)| dot));
    projection::dropping(removal, &dots, writes)?;
    drop_permission::allowed(|| catalog::delete_old_events(table, removal, &dots))
}
