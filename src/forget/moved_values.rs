//! Values that an order was meant to keep and does not, because its site did not know the upcast that has moved them.
//!
//! No site may keep more than an order says, or an upcast could save personal data from it. So a person is told while
//! the originals are still there.

use crate::catalog;
use crate::error::Result;
use crate::forget::log::Database;
use gundb_core::fold::revert_id;
use gundb_core::forget::{Decision, Keep, Log, Order, Progress, Request, is_order};
use gundb_core::health::{Finding, Status};
use gundb_core::upcast::Upcasts;
use std::collections::BTreeMap;
use std::collections::btree_map::Entry;

/// Returns a warning about the first request that drops such a value, and that nobody has approved.
pub fn finding(log: &Database, requests: &[Request]) -> Result<Option<Finding>> {
    let mut upcasts = BTreeMap::new();
    let unapproved = requests.iter().filter(|request| request.first.decision != Some(Decision::Approve));
    for request @ Request { first, .. } in unapproved {
        let Some(table) = log.table(first.dot.stream).filter(|_| !first.keep.is_empty()) else { continue };
        let upcasts = match upcasts.entry(table.stream) {
            Entry::Occupied(known) => known.into_mut(),
            Entry::Vacant(new) => new.insert(catalog::upcasts(&table.name)?),
        };
        if drops_moved_value(log, request, upcasts)? {
            let id = first.request;
            let message =
                format!("Order {id} drops values that it was meant to keep, because an upcast has moved them.");
            let advice = format!(
                "Run SELECT gundb.restore_forgotten('{id}'); and forget the same again. To give the values up: SELECT \
                 gundb.approve_forgetting('{id}');"
            );
            return Ok(Some(Finding::new("forgotten", Status::Warning, message, &advice)));
        }
    }
    Ok(None)
}

fn drops_moved_value(log: &Database, Request { first, records, .. }: &Request, upcasts: &Upcasts) -> Result<bool> {
    let (kept, stream) = (Keep::read(&first.keep), first.dot.stream);
    let has_more = |meant: &Keep| meant.texts().iter().any(|path| !first.keep.contains(path));
    let Some(meant) = kept.clone().with_old_forms(upcasts).ok().filter(has_more) else { return Ok(false) };
    for record in records.iter().filter(|record| record.progress != Progress::Destroyed) {
        let Some(order) = log.event(&record.dot)? else { continue };
        let dots = Vec::from_iter(log.events_of_ids(stream, &Order::read(&order).ids())?.iter().map(|event| event.dot));
        for event in log.originals(&dots)?.iter().filter(|event| !is_order(event)) {
            // Restoring reverts the event, so that it ends the warning at all sites.
            if kept.of_event(event) != meant.of_event(event)
                && log.events_of_ids(stream, &[revert_id(&event.id)].into())?.is_empty()
            {
                return Ok(true);
            }
        }
    }
    Ok(false)
}
