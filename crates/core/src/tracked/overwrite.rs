//! Writes that replace a CRDT value instead of changing it. A tracked table merges them with the old value.

use crate::crdt::{Crdt, Kind, Replica};
use crate::json::Json;
use std::collections::BTreeSet;

/// A written value that has nothing in common with the old one.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Overwrite {
    /// A reissued counter. The merge would count its amounts twice.
    Reissued,
    /// An empty value, or a counter that was begun anew. The merge keeps what it was meant to remove.
    Fresh,
}

impl Overwrite {
    /// Judges a write whose value lacks some of the old one. Returns None for an outdated copy, which merges rightly.
    pub fn of(before: &Json, after: &Json) -> Option<Overwrite> {
        let read = |json: &Json| if let Json::String(text) = json { text.parse::<Crdt>().ok() } else { None };
        let (before, after) = (read(before)?, read(after)?);
        if !matches!(after.kind(), Kind::Gcounter | Kind::Pncounter | Kind::Bcounter) {
            return (after == Crdt::empty(after.kind())).then_some(Overwrite::Fresh);
        }
        let (old, new) = (replicas(&before), replicas(&after));
        let is_reissued = new.iter().any(|replica| *replica != replica.reissued(0));
        old.is_disjoint(&new).then_some(if is_reissued { Overwrite::Reissued } else { Overwrite::Fresh })
    }
}

/// Returns the replicas of a counter. Its text has no strings of users.
fn replicas(counter: &Crdt) -> BTreeSet<Replica> {
    counter.to_string().split('"').filter_map(|string| string.parse().ok()).collect()
}
