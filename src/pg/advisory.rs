//! Locks of gundb's own, which PostgreSQL holds to the end of the transaction.
//!
//! They are heavyweight locks, so aborts, savepoints and crashes need no code here, and they are released only after
//! the commit is visible. Their tags are of the advisory kind, with a fourth field that no SQL function can set.

use crate::error::Result;
use crate::pg::boundary::try_pg;
use gundb_core::SiteId;
use pgrx::pg_sys::{self, Oid};
use std::collections::BTreeSet;

/// The fourth field of the lock tags: SQL's advisory functions use 1 and 2.
const LANE_TAG: u16 = 7;
const ORIGIN_TAG: u16 = 9;
const DATABASE_TAG: u16 = 10;
const NAME_TAG: u16 = 11;
const ROWS_TAG: u16 = 12;
const CONTENTS_TAG: u16 = 13;
const LOCKTAG_ADVISORY: u8 = 10;
const USER_LOCKMETHOD: u8 = 2;

// Unguarded bindings, so that `try_pg` receives the complete error.
unsafe extern "C-unwind" {
    fn LockAcquire(
        tag: *const pg_sys::LOCKTAG,
        mode: pg_sys::LOCKMODE,
        session: bool,
        dont_wait: bool,
    ) -> pg_sys::LockAcquireResult::Type;
    fn LockRelease(tag: *const pg_sys::LOCKTAG, mode: pg_sys::LOCKMODE, session: bool) -> bool;
}

/// Locks of which a database has one each.
#[derive(Clone, Copy)]
enum DatabaseLock {
    DrawEpoch,
    Import,
    PackEpochs,
    Prepared,
    Place,
}

impl DatabaseLock {
    fn tag(self) -> pg_sys::LOCKTAG {
        tag(0, self as u32, DATABASE_TAG)
    }
}

fn tag(a: u32, b: u32, kind: u16) -> pg_sys::LOCKTAG {
    pg_sys::LOCKTAG {
        // SAFETY: set before any SQL runs.
        locktag_field1: unsafe { pg_sys::MyDatabaseId }.to_u32(),
        locktag_field2: a,
        locktag_field3: b,
        locktag_field4: kind,
        locktag_type: LOCKTAG_ADVISORY,
        locktag_lockmethodid: USER_LOCKMETHOD,
    }
}

/// Takes a lane of a stream if it is free.
pub fn try_lock_lane(stream: Oid, number: u32) -> bool {
    try_lock(tag(stream.to_u32(), number, LANE_TAG))
}

fn try_lock(tag: pg_sys::LOCKTAG) -> bool {
    // SAFETY: a valid tag; conditional, so it never waits.
    let result = unsafe { pg_sys::LockAcquire(&tag, pg_sys::ExclusiveLock as i32, false, true) };
    result != pg_sys::LockAcquireResult::LOCKACQUIRE_NOT_AVAIL
}

/// Waits for every other transaction that writes rows of a tracked table because of their events. With `ShareLock` it
/// only keeps them away.
pub fn lock_rows(table: Oid, mode: u32) -> Result<()> {
    lock_in(tag(table.to_u32(), 0, ROWS_TAG), mode)
}

/// Waits for every other transaction that changes the contents of a stream's events. With `ShareLock` it only keeps
/// them away.
pub fn lock_contents(stream: Oid, mode: u32) -> Result<()> {
    lock_in(tag(stream.to_u32(), 0, CONTENTS_TAG), mode)
}

/// Takes the exclusive lock of [`lock_rows`] if it is free.
pub fn try_lock_rows(table: Oid) -> bool {
    try_lock(tag(table.to_u32(), 0, ROWS_TAG))
}

/// Waits for every other transaction that applies events of these sites, since the events of a site come in order.
pub fn lock_origins(sites: impl Iterator<Item = SiteId>) -> Result<()> {
    // Lock in the same order everywhere, to avoid deadlocks.
    let hashes = sites.map(|site| hash(site.0.as_bytes())).collect::<BTreeSet<_>>();
    hashes.into_iter().try_for_each(|hash| lock(tag(0, hash, ORIGIN_TAG)))
}

/// Waits for every other transaction that draws an epoch. Its epoch is visible then, or was rolled back.
pub fn lock_epochs() -> Result<()> {
    lock(DatabaseLock::DrawEpoch.tag())
}

/// Waits for every other transaction that draws an epoch, without making later ones wait.
pub fn wait_for_epochs() -> Result<()> {
    lock_epochs()?;
    // SAFETY: the lock that was just taken.
    try_pg(|| unsafe { LockRelease(&DatabaseLock::DrawEpoch.tag(), pg_sys::ExclusiveLock as i32, false) }).map(drop)
}

/// Waits for every other transaction that takes in imported events. Must be taken before [`lock_origins`] if both are
/// needed.
pub fn lock_imported() -> Result<()> {
    lock(DatabaseLock::Import.tag())
}

/// Waits for every other transaction that packs epochs.
pub fn lock_epoch_blocks() -> Result<()> {
    lock(DatabaseLock::PackEpochs.tag())
}

/// Waits for every other transaction that decides whether this database is the site. Must be taken before any
/// stream is locked.
pub fn lock_place() -> Result<()> {
    lock(DatabaseLock::Place.tag())
}

/// Waits for every other transaction that creates a table of this name. (Two names with the same hash wait for each
/// other, which is harmless.)
pub fn lock_name(schema: &str, table: &str) -> Result<()> {
    lock(tag(hash(schema.as_bytes()), hash(table.as_bytes()), NAME_TAG))?;
    // Name lookups from now on find the table that another transaction has created.
    // SAFETY: in a transaction.
    try_pg(|| unsafe { pg_sys::AcceptInvalidationMessages() })
}

/// Takes the lock of [`lock_name`] if it is free.
pub fn try_lock_name(schema: &str, table: &str) -> bool {
    try_lock(tag(hash(schema.as_bytes()), hash(table.as_bytes()), NAME_TAG))
}

/// Marks this transaction as one with changes to announce after COMMIT PREPARED. PostgreSQL keeps the locks of a
/// prepared transaction, even through a restart.
pub fn mark_prepared() -> Result<()> {
    lock_in(DatabaseLock::Prepared.tag(), pg_sys::ShareLock)
}

/// Returns whether a transaction of this database is prepared and marked like this.
pub fn is_any_prepared() -> Result<bool> {
    let tag = DatabaseLock::Prepared.tag();
    // SAFETY: a valid tag; conditional, so it never waits. What was taken is released at once.
    try_pg(|| unsafe {
        let taken = LockAcquire(&tag, pg_sys::ExclusiveLock as i32, false, true);
        let is_free = taken != pg_sys::LockAcquireResult::LOCKACQUIRE_NOT_AVAIL;
        if is_free {
            LockRelease(&tag, pg_sys::ExclusiveLock as i32, false);
        }
        !is_free
    })
}

/// Returns a 32-bit hash of a site or a text.
pub fn hash(bytes: &[u8]) -> u32 {
    unsafe extern "C-unwind" {
        fn hash_bytes(bytes: *const u8, length: i32) -> u32;
    }
    // SAFETY: hashes the given bytes.
    unsafe { hash_bytes(bytes.as_ptr(), bytes.len() as i32) }
}

fn lock(tag: pg_sys::LOCKTAG) -> Result<()> {
    lock_in(tag, pg_sys::ExclusiveLock)
}

fn lock_in(tag: pg_sys::LOCKTAG, mode: u32) -> Result<()> {
    // SAFETY: a valid tag. Waiting may end in a deadlock or a cancel, which `try_pg` returns.
    try_pg(|| unsafe { LockAcquire(&tag, mode as i32, false, false) }).map(drop)
}
