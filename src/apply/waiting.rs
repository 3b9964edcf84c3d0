//! The events of waiting transactions.

use crate::apply::staged_json::{self, StagedTransaction};
use crate::catalog;
use crate::error::Result;
use crate::state::deferred::DeferredWork;
use crate::state::shared;
use gundb_core::bundle::WireLimits;
use gundb_core::members::Readers;
use gundb_core::{Clock, Dot, TransactionId};
use std::cell::RefCell;
use std::collections::BTreeSet;

/// The clock of the waiting transactions. It is right until one is added, or until the last one of a lane goes.
struct WaitingClock {
    clock: Clock,
    additions: u64,
    /// The last transaction of each lane, with its first event.
    lasts: Vec<(TransactionId, Dot)>,
}

thread_local! {
    static LAST_READ: RefCell<Option<WaitingClock>> = const { RefCell::new(None) };
}

/// Returns the clock of all waiting transactions. A follower that works through a backlog need not read it each time.
pub fn waiting_clock() -> Result<Clock> {
    let flag = shared::database()?.deferred(DeferredWork::StagedTransactions);
    let additions = flag.additions();
    if !flag.may_exist() {
        return Ok(Clock::new());
    }
    if let Some(known) = LAST_READ.take().filter(|known| Some(known.additions) == additions)
        && catalog::are_staged(&known.lasts)?
    {
        let clock = known.clock.clone();
        LAST_READ.set(Some(known));
        return Ok(clock);
    }
    let (mut clock, mut lasts) = (Clock::new(), Vec::new());
    for staged in catalog::staged_of_others(&BTreeSet::new())?.into_iter().rev() {
        let own = staged_json::read(&staged.document)?.clock();
        if !own.difference(&clock).is_empty() {
            clock = clock.join(&own);
            lasts.push((staged.id, staged.dot));
        }
    }
    let additions = additions.filter(|_| !lasts.is_empty());
    LAST_READ.set(additions.map(|additions| WaitingClock { clock: clock.clone(), additions, lasts }));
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
