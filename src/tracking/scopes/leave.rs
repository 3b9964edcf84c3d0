//! A site gives a scope up: its rows go without events, along with its stream.

use crate::catalog;
use crate::error::{Error, Result, state};
use crate::pg::scan::Visibility;
use crate::pg::spi::with_latest_snapshot;
use crate::pg::{advisory, partition};
use crate::tracking::capture::write_all;
use crate::tracking::scopes::upstream::Upstream;
use crate::tracking::unfinished::refuse_unfinished;
use crate::tracking::{merge, part};
use crate::view::build::clock_of;
use crate::view::online_build::with_stream;
use gundb_core::{StreamId, quantity};
use pgrx::pg_sys::{self, Oid};

/// Runs before a stream is dropped or detached.
pub fn before(name: &str, history: Oid) -> Result<()> {
    let parts = part::all_in(name)?;
    for part in &parts {
        refuse_unfinished(part.table)?;
        partition::lock_leaves(part.table, pg_sys::ExclusiveLock)?;
        advisory::lock_rows(part.table, pg_sys::ExclusiveLock)?;
    }
    let Some(first) = parts.first() else { return Ok(()) };
    write_all()?;
    let held = with_stream(history, |_, stream| clock_of(stream, Visibility::Latest))?;
    let upstream = with_latest_snapshot(|| Upstream::of(first))?;
    let unsent = with_latest_snapshot(|| upstream.count_unsent(history, &held))?;
    if unsent > 0 {
        let message = refusal(name, &upstream, &quantity(unsent, "change"));
        let hint = "Let a peer take the scope once more, or take the changes back by gundb.revert.";
        return Err(Error::new(state::WRONG_STATE, message).hint(hint).into());
    }
    refuse_unsent_orders(name, &upstream)?;
    parts.iter().try_for_each(merge::remove_all)?;
    catalog::delete_late_rows_in(StreamId::of_name(name))?;
    catalog::delete_contested_in(StreamId::of_name(name))
}

/// The orders would go with the stream, and other sites would keep the content.
fn refuse_unsent_orders(name: &str, upstream: &Upstream) -> Result<()> {
    let mut orders = with_latest_snapshot(|| catalog::order_records(None))?;
    orders.retain(|order| order.dot.stream == StreamId::of_name(name) && upstream.answers_for(order.dot.site));
    orders.retain(|order| !upstream.taken.covers(&order.dot));
    if orders.is_empty() || !catalog::has_peered()? {
        return Ok(());
    }
    let message = refusal(name, upstream, &format!("{} to forget", quantity(orders.len() as u64, "order")));
    Err(Error::new(state::WRONG_STATE, message).hint("Let a peer take the scope once more.").into())
}

fn refusal(name: &str, upstream: &Upstream, unsent: &str) -> String {
    let behind = if upstream.is_relay { " or of those behind it" } else { "" };
    format!("cannot drop \"{name}\", because no {} has {unsent} of this site{behind}", upstream.noun())
}
