//! Makes events of the rows that a table has when it gets tracked, beside those who write to it.
//!
//! First come the rows that a snapshot shows, then what has changed until a second one, as the first part takes long.
//! Then writers are locked out, the table gets its trigger, and what has changed since is added. Changes are found by
//! their old and new versions, which PostgreSQL keeps while a snapshot needs them. Pages that are visible to everybody
//! have none, and are skipped.
//!
//! Unsafe: snapshots, pages of a table.

use crate::catalog::{self, RowEvent};
use crate::error::Result;
use crate::pg::boundary::{check_interrupts, try_pg};
use crate::pg::progress::Progress;
use crate::pg::{partition, spi};
use crate::state::partitions::Tid;
use crate::state::transaction;
use crate::tracking::capture::all_rows::each;
use crate::tracking::capture::changes::write_moves;
use crate::tracking::scopes::appenders::Appenders;
use crate::tracking::table::Tracked;
use crate::tracking::table::row_text::{Before, Content};
use crate::tracking::table::row_versions::Versions;
use gundb_core::tracked::{INSERTED, row_id};
use pgrx::pg_sys;
use std::cell::OnceCell;

/// A snapshot that stays valid until the value drops.
pub struct Snapshot(pg_sys::Snapshot);

impl Snapshot {
    /// Takes a snapshot of everything committed by now, and of what this transaction has done.
    pub fn latest() -> Result<Snapshot> {
        // SAFETY: PostgreSQL copies the snapshot.
        try_pg(|| unsafe { pg_sys::RegisterSnapshot(pg_sys::GetLatestSnapshot()) }).map(Snapshot)
    }

    pub fn get(&self) -> pg_sys::Snapshot {
        self.0
    }
}

impl Drop for Snapshot {
    fn drop(&mut self) {
        // While an error unwinds, the transaction's abort releases it.
        if !std::thread::panicking() {
            // SAFETY: registered in `latest`.
            unsafe { pg_sys::UnregisterSnapshot(self.0) };
        }
    }
}

/// Pages of a table from which on building its history's indexes afterwards pays. Tests take this way with less.
const INDEXED_LATER_PAGES: u64 = if cfg!(debug_assertions) { 2 } else { 128 };

/// Appends an event for each row that a snapshot shows. The stream must be empty.
///
/// These events have random ids, so each checkpoint would make PostgreSQL log much of that index again. The streams
/// of scopes have to bear that, since they have the rows of other tables too.
///
/// # Safety
/// `relation` is the table that `tracked` describes, open.
pub unsafe fn write_rows(relation: pg_sys::Relation, tracked: &Tracked, snapshot: &Snapshot) -> Result<()> {
    let is_large = !tracked.is_divided() && catalog::pages_of(tracked.table)?.total >= INDEXED_LATER_PAGES;
    let total = OnceCell::new();
    let mut progress = Progress::new(|done| {
        let total = match total.get() {
            Some(total) => total,
            None => catalog::count_roughly(tracked.table).map(|rows| total.get_or_init(|| rows))?,
        };
        Ok(format!("table {}: {done} of about {} rows read", catalog::quoted_table(tracked.table)?, done.max(*total)))
    });
    let unbuilt = spi::as_table_owner(tracked.table, || {
        let (mut content, mut appenders) = (Content::of(tracked), Appenders::new());
        let unbuilt = if is_large { appenders.of(tracked)?.index_later() } else { Vec::new() };
        let stream = gundb_core::StreamId::of_name(&tracked.stream);
        // SAFETY: the caller's promise.
        unsafe {
            each(relation, snapshot.get(), |row| {
                let (key, data) = (content.key(row)?, content.data(Before::Nothing, row)?.unwrap_or_default());
                let id = Some(row_id(stream, &data));
                progress.advance(1)?;
                appenders.of_row(tracked, row)?.push(RowEvent { id, ..RowEvent::new(INSERTED, key, data) })
            })?;
        }
        appenders.flush().map(|()| unbuilt)
    })?;
    unbuilt.into_iter().try_for_each(catalog::build_index_again)
}

/// Appends events for what has changed between two snapshots, or from one until now. In the latter case nobody else may
/// be writing to the table.
///
/// # Safety
/// As for `write_rows`.
pub unsafe fn catch_up(
    relation: pg_sys::Relation,
    tracked: &Tracked,
    since: &Snapshot,
    until: Option<&Snapshot>,
) -> Result<()> {
    // SAFETY: the caller's promise.
    let mut versions = unsafe { Versions::of(relation) };
    let (mut gone, mut came) = (Vec::new(), Vec::new());
    for leaf in spi::with_latest_snapshot(|| partition::leaves(tracked.table))? {
        let number = if leaf == tracked.table { 0 } else { transaction::with(|t| t.changes.partitions.number(leaf))? };
        versions.open(number)?;
        let (mut gone_here, mut came_here) = changed_in(&mut versions, number, since, until)?;
        gone.append(&mut gone_here);
        came.append(&mut came_here);
    }
    spi::as_table_owner(tracked.table, || {
        // SAFETY: as above.
        spi::with_latest_snapshot(|| unsafe { write_moves(versions, tracked, &gone, &came) })
    })
}

/// Returns the versions that have gone from a partition or table, and those that have come.
fn changed_in(
    versions: &mut Versions,
    partition: u16,
    since: &Snapshot,
    until: Option<&Snapshot>,
) -> Result<(Vec<Tid>, Vec<Tid>)> {
    let relation = versions.relation(partition);
    let (mut gone, mut came) = (Vec::new(), Vec::new());
    // SAFETY: the map's buffer is released at the end; an error leaves that to the transaction's abort.
    unsafe {
        let blocks = pg_sys::RelationGetNumberOfBlocksInFork(relation, pg_sys::ForkNumber::MAIN_FORKNUM);
        let mut map = pg_sys::InvalidBuffer as pg_sys::Buffer;
        for block in 0..blocks {
            let status = pg_sys::visibilitymap_get_status(relation, block, &mut map);
            if u32::from(status) & pg_sys::VISIBILITYMAP_ALL_VISIBLE != 0 {
                continue;
            }
            for place in versions.changed_since(since.get(), partition, block) {
                let Some(version) = versions.at(place) else { continue };
                let is_shown = match until {
                    Some(until) => versions.shows(until.get(), &version),
                    None => versions.is_live(&version),
                };
                match (versions.shows(since.get(), &version), is_shown) {
                    (true, false) => gone.push(place),
                    (false, true) => came.push(place),
                    _ => {}
                }
            }
            check_interrupts()?;
        }
        if map != pg_sys::InvalidBuffer as pg_sys::Buffer {
            pg_sys::ReleaseBuffer(map);
        }
    }
    Ok((gone, came))
}
