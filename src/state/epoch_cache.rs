//! Per-backend cache of what epochs cover of a stream. An append to a key that another site wrote last needs that.
//!
//! Must hold: the clock of a committed epoch never changes. One that is rolled back may come again with another clock,
//! so each rollback empties the cache. Debug builds compare each entry that is used with the table
//! ([`crate::view::contexts`]).

use gundb_core::{Clock, Epoch, StreamId};
use std::cell::RefCell;
use std::collections::BTreeMap;

/// Number of epochs and of their lanes from which on the cache begins anew. Each takes about a hundred bytes.
const SIZE_MAX: usize = 20_000;

struct Cache {
    clocks: BTreeMap<(Epoch, StreamId), Clock>,
    size: usize,
}

const EMPTY: Cache = Cache { clocks: BTreeMap::new(), size: 0 };

thread_local! {
    static CACHE: RefCell<Cache> = const { RefCell::new(EMPTY) };
}

pub fn get(epoch: &Epoch, stream: StreamId) -> Option<Clock> {
    CACHE.with_borrow(|cache| cache.clocks.get(&(*epoch, stream)).cloned())
}

pub fn put(epoch: &Epoch, stream: StreamId, clock: Clock) {
    CACHE.with_borrow_mut(|cache| {
        if cache.size >= SIZE_MAX {
            *cache = EMPTY;
        }
        // The smallest clock has room for about ten lanes.
        cache.size += 10 + clock.len();
        cache.clocks.insert((*epoch, stream), clock);
    });
}

/// Empties the cache. Never raises an error.
pub fn clear() {
    CACHE.set(EMPTY);
}
