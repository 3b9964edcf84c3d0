//! Per-backend cache of what epochs cover of a stream, which an append to a key that another site wrote last needs; and
//! of the whole clock of each run's last base, to which the rows of its later epochs add.
//!
//! Must hold: the clock of a committed epoch never changes. One that is rolled back may come again with another clock,
//! so each rollback empties the cache. Debug builds compare each entry that is used with the table
//! ([`crate::view::contexts`], [`crate::catalog`]).

use gundb_core::{Clock, Epoch, Run, SiteId, StreamId};
use std::cell::RefCell;
use std::collections::BTreeMap;

/// Number of epochs and of their lanes from which on the cache begins anew. Each takes about a hundred bytes.
const SIZE_MAX: usize = 20_000;

/// Number of lanes in bases from which on they are all dropped. Each takes 16 bytes, unless clocks share it.
const BASES_SIZE_MAX: usize = 4_000_000;

struct Cache {
    clocks: BTreeMap<(Epoch, StreamId), Clock>,
    size: usize,
    bases: BTreeMap<(SiteId, Run), (u64, Clock)>,
    bases_size: usize,
}

const EMPTY: Cache = Cache { clocks: BTreeMap::new(), size: 0, bases: BTreeMap::new(), bases_size: 0 };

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
        let (number, clock) = cache.bases.get(&(epoch.site, epoch.run))?;
        (*number == epoch.number).then(|| clock.clone())
    })
}

/// Makes an epoch the cached base of its run.
pub fn put_base(epoch: Epoch, clock: Clock) {
    CACHE.with_borrow_mut(|cache| {
        let replaced = cache.bases.remove(&(epoch.site, epoch.run));
        cache.bases_size -= replaced.map_or(0, |(_, clock)| clock.len());
        if cache.bases_size >= BASES_SIZE_MAX {
            (cache.bases, cache.bases_size) = Default::default();
        }
        cache.bases_size += clock.len();
        cache.bases.insert((epoch.site, epoch.run), (epoch.number, clock));
    });
}

/// Empties the cache. Never raises an error.
pub fn clear() {
    CACHE.set(EMPTY);
}
