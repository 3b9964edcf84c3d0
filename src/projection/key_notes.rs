//! Notes about keys as a projection.

use crate::catalog;
use crate::error::Result;
use crate::log::projections::Shortening;
use std::collections::BTreeSet;

/// Deletes the notes of the keys that events have lost, since a forgotten key must not stay anywhere.
pub fn delete_forgotten(&Shortening { log, order, changes, .. }: &Shortening) -> Result<()> {
    let lost = changes.iter().filter_map(|(before, after)| before.key.as_ref().filter(|_| after.key.is_none()));
    let lost = lost.collect::<BTreeSet<_>>();
    catalog::delete_differing_keys(order.stream, lost.iter().map(|key| key.as_str()))?;
    for key in lost {
        if log.events_of_key(order.stream, key, 1)?.is_empty() {
            catalog::delete_contested(order.stream, key)?;
            catalog::delete_own_values(order.stream, key)?;
        }
    }
    Ok(())
}
