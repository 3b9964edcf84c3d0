//! The events of waiting transactions.

use crate::apply::staged_json::{self, StagedTransaction};
use crate::catalog;
use crate::error::Result;
use crate::state::deferred::DeferredWork;
use crate::state::shared;
use gundb_core::Clock;
use gundb_core::Event;
use gundb_core::bundle::{WireLimits, decode_bundle};
use std::collections::BTreeSet;

/// Returns the clock of all waiting transactions.
pub fn waiting_clock() -> Result<Clock> {
    let mut clock = Clock::new();
    if shared::database()?.deferred(DeferredWork::StagedTransactions).may_exist() {
        for staged in catalog::staged_of_others(&BTreeSet::new())? {
            clock = clock.join(&staged_json::read(&staged.document)?.clock());
        }
    }
    Ok(clock)
}

/// Passes the events of all waiting transactions, bundles and parts to `found`.
pub fn each_waiting(limits: &WireLimits, mut found: impl FnMut(&[Event])) -> Result<()> {
    for staged in catalog::staged(&catalog::staged_sites(None)?)? {
        if let StagedTransaction::Whole(transaction) = staged_json::read(&staged.document)? {
            found(&transaction.events);
        }
    }
    catalog::each_buffered(|bytes| {
        let bundles = decode_bundle(bytes, limits).into_iter();
        bundles.flat_map(|bundle| bundle.transactions).for_each(|transaction| found(&transaction.events));
    })
}
