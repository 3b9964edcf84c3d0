//! Data beside the state of a key: the members that `count(DISTINCT)` has counted, and why the row cannot be computed.

use std::collections::BTreeSet;

use gundb_core::fold::{FoldEvent, RowState};
use gundb_core::view::decode_key;

use crate::error::Result;
use crate::store::reader::Reader;
use crate::store::transaction::StoreTransaction;
use crate::store::{Edge, meta_keys};
use crate::view::{View, shown};

/// Tells a stored state which members of some events it has counted.
pub fn assume(reader: &impl Reader, view: &View, key: &[u8], state: &mut RowState, events: &[FoldEvent]) -> Result<()> {
    let mut known = BTreeSet::new();
    for member in view.shape.members_of(events) {
        known.extend(reader.meta(&meta_keys::member(view.group, key, &member))?.map(|_| member));
    }
    state.assume(&known);
    Ok(())
}

/// Stores the notes of a key's new state.
pub fn put(writing: &mut StoreTransaction<'_, '_>, view: &View, key: &[u8], state: &RowState) -> Result<()> {
    for member in state.members() {
        writing.put_meta(&meta_keys::member(view.group, key, &member), &[])?;
    }
    match view.parsed.failure(state) {
        Some(_) => writing.put_meta(&meta_keys::failure(view.group, key), key),
        None if view.parsed.has_last_step() => writing.remove_meta(&meta_keys::failure(view.group, key)),
        None => Ok(()),
    }
}

/// Removes the notes of a key or, if it is empty, those of all keys. No key of a view begins with another.
pub fn clear(writing: &mut StoreTransaction<'_, '_>, view: &View, key: &[u8]) -> Result<()> {
    for start in [meta_keys::members(view.group, key), meta_keys::failure(view.group, key)] {
        writing.tables.meta.retain_in(start.as_str()..format!("{start}~").as_str(), |_, _| false)?;
    }
    Ok(())
}

impl Edge {
    /// Returns the keys whose rows a query cannot compute from their aggregates, with the reasons.
    pub fn view_failures(&self, name: &str) -> Result<Vec<(String, String)>> {
        let (view, snapshot, mut found) = (self.view(name)?, self.snapshot()?, Vec::new());
        for key in snapshot.metas(&meta_keys::failure(view.group, &[]))? {
            let state = Reader::row(&snapshot, view.group, &key)?.map(|bytes| RowState::decode(&bytes)).transpose()?;
            if let Some(reason) = state.and_then(|state| view.parsed.failure(&state)) {
                found.push((shown(&decode_key(&key)?), format!("cannot compute a row: {reason}")));
            }
        }
        Ok(found)
    }
}
