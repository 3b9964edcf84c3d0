//! Counts the changes of rows that some lanes have beyond a clock.

use gundb_core::fold::{REVERTED, is_reverted};
use gundb_core::retention::RetainedLog;
use gundb_core::tracked::{CLASH, CLOSES, DELETED, INSERTED, UPDATED};
use gundb_core::{Clock, Dot, Event};
use serde_json::Value;
use uuid::Uuid;

/// Number of changes from which on all further events count as changes, without being read.
const READ_MAX: u64 = 1_000;

/// The changes in some lanes that are not known to be safe.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct ChangeCounts {
    /// Changes that are not reverted, and reverts of other events.
    pub in_force: u64,
    /// Changes whose reverts are among the same events.
    pub reverted: u64,
}

/// Counts the changes that `lanes` covers and `safe` does not.
pub fn count_changes<L: RetainedLog>(log: &L, lanes: &Clock, safe: &Clock) -> Result<ChangeCounts, L::Error> {
    let mut counts = ChangeCounts::default();
    for head in lanes.difference(safe).iter() {
        let copies = |id: Uuid| log.events_of_ids(head.stream, &[id].into());
        let mut seq = safe.get(head.site, head.stream, head.lane);
        while seq < head.seq && counts.in_force < READ_MAX {
            let next = log.event_from(&Dot { seq: seq + 1, ..head })?;
            let Some(event) = next.filter(|event| event.dot.seq <= head.seq) else { break };
            seq = event.dot.seq;
            let meta: Value = serde_json::from_str(&event.meta).unwrap_or_default();
            // Other sites settle the same clashes.
            let is_settlement = [CLASH, CLOSES].iter().any(|name| meta.get(name).is_some());
            if is_settlement || ![INSERTED, UPDATED, DELETED, REVERTED].contains(&event.kind.as_str()) {
                continue;
            }
            let target = meta.pointer("/reverts/0").and_then(Value::as_str).and_then(|id| id.parse().ok());
            let targets = target.filter(|_| event.kind == REVERTED).map_or(Ok(Vec::new()), copies)?;
            if targets.iter().any(|Event { dot, .. }| lanes.covers(dot) && !safe.covers(dot)) {
                counts.reverted += 1;
            } else if !is_reverted(&event.id, |id| copies(*id).map(|found| !found.is_empty()))? {
                counts.in_force += 1;
            }
        }
        if counts.in_force >= READ_MAX {
            counts.in_force += head.seq - seq;
        }
    }
    Ok(counts)
}
