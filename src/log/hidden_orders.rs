//! Orders to forget that row security hides from a consumer.
//!
//! The consumer may have copies of the events, and a policy cannot tell from a shortened event whether it does. So it
//! gets each such order in a form that has nothing but ids.
//!
//! Must hold: no key, no kept value and no meta of a hidden order is returned.
//!
//! Unsafe: a scan of the stream.

use crate::error::Result;
use crate::pg::jsonb;
use crate::pg::relation::{self, with_table};
use crate::pg::scan::{self, EventScan, Stored, Visibility};
use gundb_core::Json;
use gundb_core::forget::FORGOTTEN;
use gundb_core::page::LaneKey;
use pgrx::pg_sys::Oid;
use serde_json::{Value, json};
use std::collections::BTreeSet;
use std::ops::{ControlFlow, RangeInclusive};
use uuid::Uuid;

/// The relation `e` with the orders in parameter 8, which is the result of [`find`].
pub const ORDERS: &str = "(SELECT o.*, $3 AS site FROM pg_catalog.jsonb_to_recordset($8::pg_catalog.jsonb)
    AS o (seq pg_catalog.int8, hlc gundb.hlc, xact gundb.hlc, id pg_catalog.uuid, type pg_catalog.text,
          key pg_catalog.text, data pg_catalog.jsonb, meta pg_catalog.jsonb)) e";

/// Returns the first orders in a range of a lane that are not among the `shown` seqs, as a JSON array; None if there
/// are none.
pub fn find(
    table: Oid,
    LaneKey { site, lane, .. }: LaneKey,
    range: RangeInclusive<u64>,
    shown: &BTreeSet<u64>,
    count_max: usize,
) -> Result<Option<String>> {
    let mut orders = Vec::new();
    let found = |event: &Stored| {
        if event.kind == FORGOTTEN && range.contains(&event.mark.seq) && !shown.contains(&event.mark.seq) {
            orders.push(without_content(event));
        }
        let goes_on = event.mark.seq < *range.end() && orders.len() < count_max;
        Ok(if goes_on { ControlFlow::Continue(()) } else { ControlFlow::Break(()) })
    };
    // SAFETY: the relation is open for as long as the scan.
    with_table(table, |relation| unsafe {
        let which = EventScan::Lane { index: relation::primary_key(relation)?, site, lane, after: range.start() - 1 };
        scan::walk(relation, which, Visibility::Snapshot, found)
    })?;
    Ok((!orders.is_empty()).then(|| Value::Array(orders).to_string()))
}

/// Returns the ids of the events that an order names. `data` is the contents of its jsonb.
pub fn named_ids(data: &[u8]) -> Vec<Uuid> {
    let mut ids = Vec::new();
    for (_, member) in jsonb::members_where(data, |name| name == "events").unwrap_or_default() {
        let Json::Object(named) = member else { continue };
        ids.extend(named.entries().iter().filter_map(|(id, _)| id.parse::<Uuid>().ok()));
    }
    ids
}

/// Returns an order as one that names the same events, and keeps nothing of them.
fn without_content(order: &Stored) -> Value {
    let events: serde_json::Map<_, _> = named_ids(order.data).iter().map(|id| (id.to_string(), json!({}))).collect();
    json!({
        "seq": order.mark.seq,
        "hlc": order.mark.hlc.to_string(),
        "xact": order.xact.to_string(),
        "id": order.id.to_string(),
        "type": FORGOTTEN,
        "data": {"keep": [], "events": events},
        "meta": {},
    })
}
