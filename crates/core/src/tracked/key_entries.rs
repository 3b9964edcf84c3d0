//! The entries that count in the [ledger](super::key_blocks::Ledger) of a sequence, of all that sites have made.
//!
//! Invariant: no other site can take the keys from the one that began the table, whatever its clock says.

use std::collections::BTreeMap;

use super::key_blocks::{Entry, Ledger};
use crate::SiteId;

/// Maximum requests of a site that may not define here, so that it cannot take all keys.
const UNTRUSTED_REQUESTS_MAX: usize = 16;

/// An entry as the system stream has it.
#[derive(Debug, Clone, Copy)]
pub struct StoredEntry {
    /// The site that has made it.
    pub site: SiteId,
    /// Its time.
    pub at_ms: u64,
    /// The entry.
    pub entry: Entry,
    /// True if the site may define streams here.
    pub is_trusted: bool,
    /// True for the request of a site that had no keys.
    pub had_no_keys: bool,
}

/// Returns the ledger that entries in total order give. `origin` is the site that began the table.
pub fn ledger_of_entries(mut entries: Vec<StoredEntry>, origin: Option<SiteId>) -> Ledger {
    entries.sort_by_key(|stored| !matches!(stored.entry, Entry::Claim(_)) || Some(stored.site) != origin);
    let mut ledger = Ledger::default();
    let mut requests = BTreeMap::new();
    for StoredEntry { site, at_ms, entry, is_trusted, had_no_keys } in entries {
        // A first request that has crossed an unasked gift is answered already.
        if had_no_keys && !ledger.blocks(site).is_empty() {
            continue;
        }
        let count = requests.entry(site).or_insert(0);
        *count += usize::from(entry == Entry::Request && !is_trusted);
        if entry != Entry::Request || *count <= UNTRUSTED_REQUESTS_MAX {
            ledger.record(site, at_ms, entry);
        }
    }
    ledger
}
