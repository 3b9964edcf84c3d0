//! Retries of waiting transactions: on request, when their time has come, or when their stream exists.

use crate::apply::barrier::Barrier;
use crate::apply::{Delivery, apply, apply_until, bounds};
use crate::catalog::{self, Due, StagedLeft};
use crate::error::Result;
use crate::log::run;
use gundb_core::SiteId;
use std::collections::BTreeSet;

/// Retries all. Returns the number of transactions that wait no longer.
pub fn retry() -> Result<i64> {
    retry_of(&catalog::staged_sites(None)?)
}

/// Retries transactions whose time has come or whose stream exists, and with `refused` also those that tables have
/// refused. Returns whether any are left.
pub fn retry_due(refused: bool) -> Result<StagedLeft> {
    if stops_at_step()? {
        return catalog::staged_left();
    }
    let due = catalog::staged_sites(Some(Due { stamp_max: bounds(false).stamp_max, refused }))?;
    if !due.is_empty() {
        apply(Delivery::default(), &due)?;
    }
    catalog::staged_left()
}

/// Retries those that have waited for a step.
pub fn retry_after_step() -> Result<()> {
    if stops_at_step()? { Ok(()) } else { retry().map(drop) }
}

/// Applies what waits before the next step of the schema, and that step. Returns true if all else waits for a step, so
/// that a follower which catches up need not read it again after each.
fn stops_at_step() -> Result<bool> {
    let is_closed = || Result::Ok(Barrier::read(run::site()?)?.is_closed());
    if catalog::schema_stream()?.is_none() {
        return Ok(false);
    }
    if !is_closed()?
        && let Some(stamp) = catalog::first_waiting_step()?
    {
        let sites = catalog::staged_until(stamp)?.iter().map(|one| one.id.site).collect();
        apply_until(Delivery::default(), &sites, Some(stamp))?;
    }
    is_closed()
}

/// Retries the waiting transactions of these sites. Returns the number of transactions that wait no longer.
pub(super) fn retry_of(sites: &BTreeSet<SiteId>) -> Result<i64> {
    let before = catalog::staged_count()?;
    apply(Delivery::default(), sites)?;
    Ok((before - catalog::staged_count()?).max(0))
}
