//! Per-backend cache of what epochs cover of a stream, which an append to a key that another site wrote last needs; and
//! of the whole clock of each run's last base, to which the rows of its later epochs add; and of the last epoch sent.
//!
//! Must hold: the clock of a committed epoch never changes. One that is rolled back may come again with another clock,
//! so each rollback empties the cache. Debug builds compare each entry that is used with the table
//! ([`crate::view::contexts`], [`crate::catalog`]).

use gundb_core::{Clock, Epoch, EpochRecord, Run, SiteId, StreamId};
use std::cell::RefCell;
use std::collections::BTreeMap;

/// Number of epochs and of their lanes from which on the cache begins anew. Each takes about a hundred bytes.
const SIZE_MAX: usize = 20_000;

/// Bytes of bases from which on they are all dropped. Entries that clocks share count for each.
const BASES_BYTES_MAX: usize = 64 << 20;

struct Base {
    number: u64,
    clock: Clock,
    bytes: usize,
}

struct Cache {
    clocks: BTreeMap<(Epoch, StreamId), Clock>,
    size: usize,
    bases: BTreeMap<(SiteId, Run), Base>,
    bases_bytes: usize,
    sent: Option<EpochRecord>,
}

const EMPTY: Cache = Cache { clocks: BTreeMap::new(), size: 0, bases: BTreeMap::new(), bases_bytes: 0, sent: None };

thread_local! {
    static CACHE: RefCell<Cache> = const { RefCell::new(EMPTY) };
}

pub fn get(epoch: &Epoch, stream: StreamId) -> Option<Clock> {
    CACHE.with_borrow(|cache| cache.clocks.get(&(*epoch, stream)).cloned())
}

pub fn put(epoch: &Epoch, stream: StreamId, clock: Clock) {
    CACHE.with_borrow_mut(|cache| {
        if cache.size >= SIZE_MAX {
            (cache.clocks, cache.size) = Default::default();
        }
        // The smallest clock has room for about ten lanes.
        cache.size += 10 + clock.len();
        cache.clocks.insert((*epoch, stream), clock);
    });
}

/// Returns the whole clock of an epoch, if it is the cached base of its run.
pub fn base(epoch: &Epoch) -> Option<Clock> {
    CACHE.with_borrow(|cache| {
        let base = cache.bases.get(&(epoch.site, epoch.run))?;
        (base.number == epoch.number).then(|| base.clock.clone())
    })
}

/// Makes an epoch the cached base of its run.
pub fn put_base(epoch: Epoch, clock: Clock) {
    CACHE.with_borrow_mut(|cache| {
        let replaced = cache.bases.remove(&(epoch.site, epoch.run));
        cache.bases_bytes -= replaced.as_ref().map_or(0, |base| base.bytes);
        if cache.bases_bytes >= BASES_BYTES_MAX {
            (cache.bases, cache.bases_bytes) = Default::default();
        }
        let known = replaced.filter(|base| base.clock.len() == clock.len()).map(|base| base.bytes);
        let bytes = known.unwrap_or_else(|| 16 * clock.len() + 320 * clock.origins().count());
        cache.bases_bytes += bytes;
        cache.bases.insert((epoch.site, epoch.run), Base { number: epoch.number, clock, bytes });
    });
}

/// Returns an epoch if it is the one that was last sent.
pub fn sent(epoch: &Epoch) -> Option<EpochRecord> {
    CACHE.with_borrow(|cache| cache.sent.clone().filter(|record| record.epoch == *epoch))
}

pub fn put_sent(record: EpochRecord) {
    CACHE.with_borrow_mut(|cache| cache.sent = Some(record));
}

/// Empties the cache. Never raises an error.
pub fn clear() {
    CACHE.set(EMPTY);
}
