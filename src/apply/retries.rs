//! Retries of waiting transactions: on request, when their time has come, or when their stream exists.

use crate::apply::{Delivery, apply, bounds};
use crate::catalog::{self, Due, StagedLeft};
use crate::error::Result;
use gundb_core::SiteId;
use std::collections::BTreeSet;

/// Retries all. Returns the number of transactions that wait no longer.
pub fn retry() -> Result<i64> {
    retry_of(&catalog::staged_sites(None)?)
}

/// Retries transactions whose time has come or whose stream exists, and with `refused` also those that tables have
/// refused. Returns whether any are left.
pub fn retry_due(refused: bool) -> Result<StagedLeft> {
    let due = catalog::staged_sites(Some(Due { stamp_max: bounds(false).stamp_max, refused }))?;
    if !due.is_empty() {
        apply(Delivery::default(), &due)?;
    }
    catalog::staged_left()
}

/// Retries the waiting transactions of these sites. Returns the number of transactions that wait no longer.
pub(super) fn retry_of(sites: &BTreeSet<SiteId>) -> Result<i64> {
    let before = catalog::staged_count()?;
    apply(Delivery::default(), sites)?;
    Ok((before - catalog::staged_count()?).max(0))
}
