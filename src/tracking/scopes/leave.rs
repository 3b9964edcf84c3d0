//! A site gives a scope up: its rows go without events, along with its stream.

use crate::catalog;
use crate::error::{Error, Result, state};
use crate::pg::scan::Visibility;
use crate::pg::spi::with_latest_snapshot;
use crate::pg::{advisory, partition};
use crate::tracking::capture::write_all;
use crate::tracking::scopes::upstream::Upstream;
use crate::tracking::unfinished::refuse_unfinished;
use crate::tracking::{merge, part, reach};
use crate::view::build::clock_of;
use crate::view::online_build::with_stream;
use gundb_core::{Clock, SiteId, StreamId, quantity};
use pgrx::pg_sys::{self, Oid};

/// Runs before a stream is dropped or detached. `acknowledged_by` returns the events that a site has acknowledged.
pub fn before(name: &str, history: Oid, acknowledged_by: fn(SiteId) -> Result<Clock>) -> Result<()> {
    let parts = part::all_in(name)?;
    for part in &parts {
        refuse_unfinished(part.table)?;
        partition::lock_leaves(part.table, pg_sys::ExclusiveLock)?;
        advisory::lock_rows(part.table, pg_sys::ExclusiveLock)?;
    }
    let Some(first) = parts.first() else { return Ok(()) };
    write_all()?;
    let held = with_stream(history, |_, stream| clock_of(stream, Visibility::Latest))?;
    with_latest_snapshot(|| Leaving { name, history, held }.refuse_loss(&Upstream::of(first)?, acknowledged_by))?;
    parts.iter().try_for_each(merge::remove_all)?;
    catalog::delete_late_rows_in(StreamId::of_name(name))?;
    catalog::delete_contested_in(StreamId::of_name(name))
}

struct Leaving<'a> {
    name: &'a str,
    history: Oid,
    held: Clock,
}

impl Leaving<'_> {
    /// An author may rely on its peer. Any other site relies only on the hub, so no two sites rely on each other.
    fn refuse_loss(&self, upstream: &Upstream, acknowledged_by: fn(SiteId) -> Result<Clock>) -> Result<()> {
        let refuse = |cause: String, hint: &str| {
            let message = format!("cannot drop \"{}\", because {cause}", self.name);
            Err(Error::new(state::WRONG_STATE, message).hint(hint).into())
        };
        let at_hub = match upstream.hub {
            Some(hub) => reach::taken(|site| site == Some(hub))?.join(&acknowledged_by(hub)?),
            None => Clock::new(),
        };
        let is_own = |author| upstream.own.contains(&author);
        if let Some(unsent) = self.lacking(is_own, &upstream.taken.join(&at_hub))? {
            let hint = "Let a peer take the scope once more, or take changes back by gundb.revert.";
            return refuse(format!("no {} has {unsent} of this site", upstream.noun()), hint);
        }
        let Some(hub) = upstream.hub else { return Ok(()) };
        let Some(unsent) = self.lacking(|author| author != hub && !is_own(author), &at_hub)? else { return Ok(()) };
        let hint = "Let the scope reach the hub once more, and call gundb.acknowledge() there. Or take changes back \
                    by gundb.revert.";
        let hub = catalog::name_of_site(&hub)?;
        refuse(format!("site {hub}, the hub, is not known to have {unsent} of other sites"), hint)
    }

    /// Names the changes of some authors that are not taken, or else their orders to forget: other sites would keep the
    /// content if an order went with the stream.
    fn lacking(&self, is_author: impl Fn(SiteId) -> bool, taken: &Clock) -> Result<Option<String>> {
        let changes = reach::count_unsent(self.history, &self.held.restrict(|site, _| is_author(site)), taken)?;
        if changes > 0 {
            return Ok(Some(quantity(changes, "change")));
        }
        let (stream, mut orders) = (StreamId::of_name(self.name), catalog::order_records(None)?);
        orders.retain(|order| order.dot.stream == stream && is_author(order.dot.site) && !taken.covers(&order.dot));
        let is_lacking = !orders.is_empty() && catalog::has_peered()?;
        Ok(is_lacking.then(|| format!("{} to forget", quantity(orders.len() as u64, "order"))))
    }
}
