//! A site gives a scope up: its rows go without events, along with its stream.

use crate::catalog;
use crate::error::{Error, Result, state};
use crate::pg::scan::Visibility;
use crate::pg::{advisory, partition};
use crate::tracking::capture::write_all;
use crate::tracking::declarations::own_sites;
use crate::tracking::unfinished::refuse_unfinished;
use crate::tracking::{merge, part, reach};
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
    if parts.is_empty() {
        return Ok(());
    }
    write_all()?;
    let held = with_stream(history, |_, stream| clock_of(stream, Visibility::Latest))?;
    let unsent = crate::pg::spi::with_latest_snapshot(|| reach::count_unsent(history, &held, &own_sites()?))?;
    if unsent > 0 {
        let message =
            format!("cannot drop \"{name}\", because no peer has {} of this site", quantity(unsent, "change"));
        let hint = "Let a peer take the scope once more, or take the changes back by gundb.revert.";
        return Err(Error::new(state::WRONG_STATE, message).hint(hint).into());
    }
    refuse_unsent_orders(name)?;
    parts.iter().try_for_each(merge::remove_all)?;
    catalog::delete_late_rows_in(StreamId::of_name(name))?;
    catalog::delete_contested_in(StreamId::of_name(name))
}

/// The orders would go with the stream, and other sites would keep the content.
fn refuse_unsent_orders(name: &str) -> Result<()> {
    let own = own_sites()?;
    let peers = catalog::held_by_peers()?;
    let mut orders = crate::pg::spi::with_latest_snapshot(|| catalog::order_records(None))?;
    orders.retain(|order| order.dot.stream == StreamId::of_name(name) && own.contains(&order.dot.site));
    orders.retain(|order| !peers.iter().any(|peer| peer.holds.covers(&order.dot)));
    if orders.is_empty() || !catalog::has_peered()? {
        return Ok(());
    }
    let orders = quantity(orders.len() as u64, "order");
    let message = format!("cannot drop \"{name}\", because no peer has {orders} to forget of this site");
    Err(Error::new(state::WRONG_STATE, message).hint("Let a peer take the scope once more.").into())
}
