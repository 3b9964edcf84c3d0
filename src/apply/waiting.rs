//! The events of waiting transactions.

use crate::apply::staged_json::{self, StagedTransaction};
use crate::catalog;
use crate::error::Result;
use crate::state::deferred::DeferredWork;
use crate::state::shared;
use gundb_core::Clock;
use gundb_core::bundle::WireLimits;
use gundb_core::members::Readers;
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

/// Tells `readers` of all waiting transactions, bundles and parts.
pub fn add_waiting(readers: &mut Readers, limits: &WireLimits) -> Result<()> {
    for staged in catalog::staged(&catalog::staged_sites(None)?)? {
        if let StagedTransaction::Whole(transaction) = staged_json::read(&staged.document)? {
            readers.add_waiting(&transaction.events);
        }
    }
    catalog::each_buffered(|bytes| readers.add_bundle(bytes, limits))
}
