//! A site gives a scope up: its rows go without events, along with its stream.
//!
//! Must hold: no two sites rely on each other for a change. Its author may rely on a peer, and any other site only on
//! the hub.

use crate::catalog;
use crate::error::{Error, Result, state};
use crate::pg::scan::Visibility;
use crate::pg::spi::with_latest_snapshot;
use crate::pg::{advisory, boundary, partition};
use crate::replication::{delivery, keyring};
use crate::tracking::capture::running_statements::refuse_unfinished;
use crate::tracking::capture::trigger::write_all;
use crate::tracking::scopes::streams::{hub_of, hub_of_untracked};
use crate::tracking::table::{Tracked, part};
use crate::view::build::clock_of;
use crate::view::online_build::with_stream;
use gundb_core::{Clock, SiteId, quantity};
use gundb_site::delivery::count_changes;
use gundb_trust::Inviters;
use pgrx::PgLogLevel;
use pgrx::pg_sys::{self, Oid};

/// Locks the tables of a scope that is to be dropped or detached, and fails if changes could be lost. Returns their
/// parts in the scope; None if the stream is no scope. `acknowledged_by` returns the events that a site has
/// acknowledged.
pub fn prepare(name: &str, history: Oid, acknowledged_by: fn(SiteId) -> Result<Clock>) -> Result<Option<Vec<Tracked>>> {
    let Some(table_stream) = catalog::scoped_in(name)?.into_iter().next() else { return Ok(None) };
    let parts = part::all_in(name)?;
    for part in &parts {
        refuse_unfinished(part.table)?;
        partition::lock_leaves(part.table, pg_sys::ExclusiveLock)?;
        advisory::lock_rows(part.table, pg_sys::ExclusiveLock)?;
    }
    write_all()?;
    let held = with_stream(history, |_, stream| clock_of(stream, Visibility::Latest))?;
    with_latest_snapshot(|| {
        let peers = delivery::peers()?;
        let hub = parts.first().map_or_else(|| hub_of_untracked(&table_stream), hub_of)?;
        let taken = peers.toward(hub, &keyring::read(Inviters::read)?).confirmed();
        let (scope, own) = (Scope { name }, held.restrict(|site, _| peers.own.contains(&site)));
        let Some(hub) = hub.filter(|hub| !peers.own.contains(hub)) else {
            if !parts.is_empty() {
                scope.refuse_loss(&own, &taken, "No peer is known to have them.")?;
            }
            return scope.warn_at_hub(&held);
        };
        let of_hub = peers.links.iter().filter(|link| link.site == Some(hub)).flat_map(|link| &link.holds);
        let at_hub = of_hub.fold(acknowledged_by(hub)?, |all, holds| all.join(holds));
        let detail = format!(
            "Those of this site must have reached a peer toward the hub, and all others the hub itself, site {}. The \
             hub tells that by its link or by gundb.acknowledge(), and takes them from a relay only with accept => \
             'any'. If it is lost, let another site begin tables.",
            catalog::name_of_site(&hub)?
        );
        scope.refuse_loss(&held.restrict(|site, _| site != hub), &own.meet(&taken).join(&at_hub), &detail)
    })?;
    Ok(Some(parts))
}

struct Scope<'a> {
    name: &'a str,
}

impl Scope<'_> {
    /// Raises an error if some lanes have changes or orders to forget that are not safe.
    fn refuse_loss(&self, lanes: &Clock, safe: &Clock, detail: &str) -> Result<()> {
        let refuse = |unsent: String, hint: &str| {
            let message = format!("cannot drop \"{}\", because {unsent} may be lost", self.name);
            Err(Error::new(state::WRONG_STATE, message).detail(detail).hint(hint).into())
        };
        let changes = keyring::read(|keys| count_changes(keys.log()?, lanes, safe))?;
        if changes.in_force > 0 {
            let hint = "Exchange the scope once more. Revert only those changes that no site is to keep.";
            return refuse(quantity(changes.in_force, "change"), hint);
        }
        // The orders would go with the stream, and other sites would keep the content.
        let mut orders = catalog::order_records(None)?;
        // The answer to a recall only repeats what its author has.
        orders.retain(|order| lanes.covers(&order.dot) && !safe.covers(&order.dot) && order.recalled_by.is_none());
        if !orders.is_empty() && catalog::has_peered()? {
            let orders = format!("{} to forget", quantity(orders.len() as u64, "order"));
            return refuse(orders, "Exchange the scope once more.");
        }
        if changes.reverted == 0 {
            return Ok(());
        }
        let message = format!("dropping {} that no other site is known to have", quantity(changes.reverted, "revert"));
        warn(Error::new(state::WARNING, message).hint("If a reverted change has left this site, revert it at the hub."))
    }

    fn warn_at_hub(&self, held: &Clock) -> Result<()> {
        if held.iter().next().is_none() {
            return Ok(());
        }
        let warning = Error::new(state::WARNING, format!("this may be the last copy of \"{}\"", self.name));
        warn(warning.detail("This site is the hub, on which other sites rely when they drop a scope."))
    }
}

/// Warns at a site that has ever had a peer.
fn warn(warning: Error) -> Result<()> {
    if catalog::has_peered()? { boundary::report(PgLogLevel::WARNING, warning) } else { Ok(()) }
}
