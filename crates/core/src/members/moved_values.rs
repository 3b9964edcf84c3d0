//! Values that an order was meant to keep and does not, because its site did not know the upcast that has moved them.
//!
//! No site may keep more than an order says, or an upcast could save personal data from it. So a person is told while
//! the originals are still there.

use std::collections::BTreeMap;
use std::collections::btree_map::Entry;

use super::standing::{approve_command, restore_command};
use crate::StreamId;
use crate::fold::revert_id;
use crate::forget::{Decision, Keep, Order, Progress, Request, is_order};
use crate::health::{Check, Code, Finding, Problem, Status, Tool};
use crate::log::Log;
use crate::upcast::Upcasts;

/// Returns a warning about the first request that drops such a value, and that nobody has approved, or else `usual`.
///
/// The warning displaces other warnings, since it is of no use once the originals are destroyed.
pub fn with_moved_values<L: Log>(
    usual: Finding,
    log: &L,
    requests: &[Request],
    tool: Tool,
    mut upcasts_of: impl FnMut(StreamId) -> Result<Upcasts, L::Error>,
) -> Result<Finding, L::Error> {
    if usual.status == Status::Critical {
        return Ok(usual);
    }
    let mut upcasts = BTreeMap::new();
    let is_open =
        |Request { first, .. }: &&Request| first.decision != Some(Decision::Approve) && !first.keep.is_empty();
    for request @ Request { first, .. } in requests.iter().filter(is_open) {
        let upcasts = match upcasts.entry(first.dot.stream) {
            Entry::Occupied(known) => known.into_mut(),
            Entry::Vacant(new) => new.insert(upcasts_of(first.dot.stream)?),
        };
        if drops_moved_value(log, request, upcasts)? {
            let id = first.request;
            let message =
                format!("Order {id} drops values that it was meant to keep, because an upcast has moved them.");
            let problem = Problem::warning(Code::OrderDropsValues, message)
                .about(id.to_string())
                .command("Run", restore_command(id, tool))
                .command("Then forget the same again. To give the values up, run", approve_command(id, tool));
            return Ok(Finding::of_one(Check::Forgotten, problem));
        }
    }
    Ok(usual)
}

fn drops_moved_value<L: Log>(log: &L, request: &Request, upcasts: &Upcasts) -> Result<bool, L::Error> {
    let Request { first, records, .. } = request;
    let (kept, stream) = (Keep::read(&first.keep), first.dot.stream);
    let meant = kept.clone().with_moves(upcasts);
    if meant.texts().iter().all(|path| first.keep.contains(path)) {
        return Ok(false);
    }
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
