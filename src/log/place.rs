//! The place where this database runs, compared with the one from which it last exchanged events.
//!
//! Unsafe: reads PostgreSQL's system identifier, timeline and data directory.

use crate::catalog::{self, PlaceDecision, Recorded};
use crate::error::Result;
use crate::pg::{advisory, spi};
use crate::state::{promotion, shared};
use gundb_core::copy_detection::{Change, Location, Promotion};
use pgrx::pg_sys;
use std::ffi::{CStr, OsStr};
use std::os::unix::ffi::OsStrExt;
use std::os::unix::fs::MetadataExt;
use std::path::Path;
use std::time::UNIX_EPOCH;

/// Permission to exchange events.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Standing {
    /// Events are exchanged.
    Settled,
    /// The worker has to ask the peers first.
    Unsettled(Change),
    /// No events are exchanged. The name is that of a peer with an open session with another copy of the site, or of
    /// the database on this server that is the other copy.
    Held(String),
}

/// Returns the place where this database runs now.
pub fn here() -> Location {
    // SAFETY: reads values that are constant while the server runs as a primary. The directory's name is
    // NUL-terminated.
    let (system, timeline, database, data) = unsafe {
        let data = CStr::from_ptr(pg_sys::DataDir);
        (pg_sys::GetSystemIdentifier(), pg_sys::GetWALInsertionTimeLine(), pg_sys::MyDatabaseId.to_u32(), data)
    };
    // PostgreSQL overwrites this file in place, so its inode stays the same.
    let control = Path::new(OsStr::from_bytes(data.to_bytes())).join("global/pg_control");
    let directory = control.metadata().ok().map(|metadata| {
        let created = metadata.created().ok().and_then(|at| at.duration_since(UNIX_EPOCH).ok());
        format!("{}-{}", metadata.ino(), created.map_or(0, |created| created.as_nanos()))
    });
    let host = std::fs::read_to_string("/proc/sys/kernel/hostname").ok().map(|name| name.trim().to_owned());
    Location { system, timeline, database, directory, host }
}

/// Returns whether this database may exchange events now.
pub fn standing() -> Result<Standing> {
    // SAFETY: reads a flag. A standby exchanges nothing.
    if unsafe { pg_sys::RecoveryInProgress() } || !catalog::Feature::Place.is_installed() {
        return Ok(Standing::Settled);
    }
    let recorded = catalog::recorded_place()?;
    if recorded.is_none() && !has_past()? {
        return Ok(Standing::Settled);
    }
    if recorded.as_ref().and_then(promotion_from).is_some_and(|promotion| promotion.is_lossless) {
        return Ok(Standing::Settled);
    }
    let change = Location::change_to(recorded.as_ref().map(|recorded| &recorded.place), &here());
    Ok(match (change, recorded.and_then(|recorded| recorded.held_by)) {
        (Change::None, None) => Standing::Settled,
        (Change::None, Some(peer)) => Standing::Held(peer),
        (change, _) => Standing::Unsettled(change),
    })
}

/// Returns the promotion of this primary, if it was announced and its place is not recorded yet.
pub fn unrecorded_promotion() -> Result<Option<Promotion>> {
    Ok(if catalog::Feature::Place.is_installed() {
        catalog::recorded_place()?.as_ref().and_then(promotion_from)
    } else {
        None
    })
}

/// Records the place after a lossless promotion. Returns false if another transaction is doing that.
pub fn record_lossless_promotion() -> Result<bool> {
    let is_due =
        || Result::Ok(promotion::announced().is_some() && unrecorded_promotion()?.is_some_and(|it| it.is_lossless));
    if !is_due()? {
        return Ok(true);
    }
    if !advisory::try_lock_name("gundb promotion", "") {
        return Ok(false);
    }
    if is_due()? {
        spi::with_latest_snapshot(|| record(PlaceDecision::Free { is_verified: true }))?;
    }
    Ok(true)
}

/// Records the place where this database runs now.
pub fn record(decision: PlaceDecision<'_>) -> Result<()> {
    catalog::record_place(&here(), &before_promotions()?, decision)
}

fn promotion_from(recorded: &Recorded) -> Option<Promotion> {
    promotion::announced().filter(|promotion| recorded.held_by.is_none() && promotion.leads(&recorded.place, &here()))
}

/// Returns the place of this primary as if lossless promotions had not moved it: with the timeline and the directory
/// that it had before them. After any other promotion or restore, the timeline is made up.
pub fn before_promotions() -> Result<Location> {
    let now = here();
    let Some(recorded) = (if catalog::Feature::Place.is_installed() { catalog::recorded_place()? } else { None })
    else {
        return Ok(now);
    };
    let Recorded { place, first, .. } = &recorded;
    let is_continued = promotion_from(&recorded).is_some_and(|promotion| promotion.is_lossless);
    if !is_continued && (place.system, place.database) != (now.system, now.database) {
        return Ok(now);
    }
    if !is_continued && place.timeline != now.timeline {
        // Two recoveries of one backup get the same timeline, unless they share an archive.
        return Ok(Location { timeline: now.made_up_timeline(), ..now });
    }
    let directory =
        if is_continued || place.directory == now.directory { first.directory.clone() } else { now.directory.clone() };
    let is_restored = !is_continued && Location::change_to(Some(place), &now) == Change::Clear && is_from_base_backup();
    let timeline = if is_restored { now.made_up_timeline() } else { first.timeline };
    Ok(Location { timeline, directory, ..now })
}

/// Returns true if this data directory, or the one that it was copied from, began as a base backup.
fn is_from_base_backup() -> bool {
    // Each process of the server runs in the data directory.
    Path::new("backup_label.old").exists()
}

/// Returns whether this database had a run before the current one. If it had, but no place is recorded, it was loaded
/// from a dump.
pub fn has_past() -> Result<bool> {
    let present = shared::database()?.running().run;
    Ok(catalog::own_runs()?.iter().any(|(_, run)| run.number() != present))
}
