//! The numbers of events that wait for each consumer.
//!
//! An unread event is overdue by the time at which this site got it, so old events on a stick raise no alarm.

use crate::catalog::lock_wait::Deadline;
use crate::catalog::{self, Backlog};
use crate::log::clock_at::clock_at;
use crate::log::heads;
use crate::monitoring::ensure_readable;
use crate::pg::call::ret;
use crate::pg::scan::Visibility;
use crate::sql_function;
use gundb_core::{Clock, StreamId};
use pgrx::pg_sys::Datum;
use std::collections::btree_map::Entry;
use std::collections::{BTreeMap, BTreeSet};

/// Returns the number of events that a clock covers, and that a consumer has yet to read.
fn unread(backlog: &Backlog, clock: &Clock) -> i64 {
    let streams: BTreeSet<_> = backlog.streams.iter().map(|name| StreamId::of_name(name)).collect();
    let heads = clock.iter().filter(|head| streams.contains(&head.stream));
    heads.map(|head| head.seq.saturating_sub(backlog.done.get(head.site, head.stream, head.lane)) as i64).sum()
}

sql_function! {
    /// `consumer_backlogs()`
    fn gundb_consumer_backlogs(call) {
        ensure_readable(&["consumer_state", "consumer_watch", "consumer_parked"])?;
        let (rows, backlogs) = (call.rows(), catalog::backlogs()?);
        if backlogs.is_empty() {
            return Ok(rows.done());
        }
        let held = heads::clock_by(Deadline::of_statement(), Visibility::Snapshot)?;
        let mut held_at = BTreeMap::new();
        for backlog in &backlogs {
            let lag = unread(backlog, &held);
            let overdue = match held_at.entry(backlog.deadline) {
                _ if lag == 0 => 0,
                Entry::Occupied(entry) => unread(backlog, entry.get()),
                Entry::Vacant(entry) => {
                    ensure_readable(&["epoch", "epoch_baseline", "epoch_block", "own_run"])?;
                    unread(backlog, entry.insert(clock_at(backlog.deadline)?))
                }
            };
            rows.push(&[
                Some(ret::text(&backlog.name)),
                Some(Datum::from(&raw const backlog.overdue_after)),
                Some(ret::int8(lag)),
                Some(ret::int8(overdue + backlog.overdue_retries)),
                Some(ret::int8(backlog.parked)),
                Some(ret::int8(backlog.stuck)),
            ]);
        }
        Ok(rows.done())
    }
}
