//! The events of waiting transactions.

use crate::apply::staged_json;
use crate::catalog;
use crate::error::Result;
use crate::state::deferred::DeferredWork;
use crate::state::shared;
use gundb_core::Clock;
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
