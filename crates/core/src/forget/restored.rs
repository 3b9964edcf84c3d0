//! Orders whose content was appended again. Acknowledgements speak only of the originals, so the log has to tell.

use std::collections::BTreeSet;

use super::{Request, is_shortened, restored_id};
use crate::log::Log;

/// Returns the time of a restore of any of these requests, at any site. Looks up one id for each forgotten event.
pub fn restored_ms<'a, L: Log>(
    log: &L,
    requests: impl IntoIterator<Item = &'a Request>,
) -> Result<Option<u64>, L::Error> {
    for Request { first, records, .. } in requests {
        if first.restored_ms.is_some() {
            return Ok(first.restored_ms);
        }
        let parts = records.iter().map(|record| record.ids(log)).collect::<Result<Vec<_>, _>>()?;
        let named: BTreeSet<_> = parts.iter().flatten().collect();
        for ids in &parts {
            // A request that follows a restored one names the originals and their copies.
            let ids = ids.iter().map(restored_id).filter(|id| !named.contains(id)).collect();
            let copies = log.events_of_ids(first.dot.stream, &ids)?;
            let counting = copies.iter().filter(|copy| copy.hlc > first.hlc || !is_shortened(copy));
            if let Some(hlc) = counting.map(|copy| copy.hlc).min() {
                return Ok(Some(hlc.millis()));
            }
        }
    }
    Ok(None)
}
