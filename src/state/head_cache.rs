//! Per-backend cache of the heads of a stream's lanes, so that only streams that have changed are read again.
//!
//! Must hold: an entry is what the index shows to any snapshot that gets it. Inserts and deletes change the stream's
//! version ([`crate::state::last_writers`]). Other changes need a trigger to be disabled, which invalidates the table.
//! The invalidation removes its entry. A new one is made once the triggers are enabled again, and is neither made nor
//! used by a snapshot that may be older than that.
//! Debug builds compare each entry that is used with the index ([`crate::log::heads`]).

use crate::pg::scan::Head;
use crate::state::last_writers::{Horizon, Version};
use gundb_core::{Lane, SiteId};
use pgrx::pg_sys::Oid;
use std::cell::{Cell, RefCell};
use std::collections::BTreeMap;
use std::rc::Rc;

/// The lanes of a stream with their heads, in order.
pub type Heads = Rc<[(SiteId, Lane, Head)]>;

struct Entry {
    heads: Heads,
    version: Version,
    /// The oldest horizon that may use the entry.
    since: Horizon,
}

thread_local! {
    static ENTRIES: RefCell<BTreeMap<u32, Entry>> = const { RefCell::new(BTreeMap::new()) };
    /// A horizon that is past all transactions whose invalidations have arrived. None until it is needed.
    static SETTLED: Cell<Option<Horizon>> = const { Cell::new(None) };
}

/// Returns the heads that a snapshot shows, if they are cached.
pub fn get(table: Oid, horizon: Horizon) -> Option<Heads> {
    ENTRIES.with_borrow(|entries| {
        let entry = entries.get(&table.to_u32())?;
        (horizon >= entry.since && horizon.version(table)? == entry.version).then(|| entry.heads.clone())
    })
}

/// Caches the heads that a snapshot shows, if other snapshots can use them. The caller has locked the table.
pub fn put(table: Oid, horizon: Horizon, heads: Heads) {
    let since = SETTLED.get().unwrap_or_else(Horizon::after_all);
    SETTLED.set(Some(since));
    if let Some(version) = horizon.version(table).filter(|_| horizon >= since) {
        ENTRIES.with_borrow_mut(|entries| entries.insert(table.to_u32(), Entry { heads, version, since }));
    }
}

/// Removes the entry of a table, or all entries for the invalid OID.
pub fn invalidate(table: Oid) {
    SETTLED.set(None);
    ENTRIES.with_borrow_mut(|all| if table == Oid::INVALID { all.clear() } else { drop(all.remove(&table.to_u32())) });
}
