//! Applies events of other sites, and of earlier runs of this one, with their original positions, stamps, contexts and
//! chains.
//!
//! [`gundb_core::apply`] decides what happens to each transaction. This module looks up the local state for it and
//! stores the results, with statements that process a whole delivery at once. Everything happens in one database
//! transaction: events, epochs, waiting transactions, refused ones, and the views. A transaction that arrived in parts
//! is read, judged and stored part by part.
//!
//! Must hold: nobody else applies events of the same sites at the same time. No lane is locked, and updates of locked
//! view keys are deferred instead of waited for. Before commit, this site's clock is past every received stamp. An
//! epoch is drawn for the applied events (`crate::log::epoch`).
//!
//! | file | contents |
//! |---|---|
//! | `local_state` | local state |
//! | `batch` | complete transactions, processed together |
//! | `chunked` | a transaction in parts |
//! | `part` | a buffered part of a transaction |
//! | `barrier` | makes events wait for a step of the schema |
//! | `store` | stores events in their streams |
//! | `constraints` | constraints that PostgreSQL does not check for replicated rows |
//! | `staged_json` | staged transactions as JSON |
//! | `waiting`, `retries` | waiting transactions: their events, and their retries |
//! | `early` | accepts or dismisses transactions from the future |
//! | `testing` | functions by which tests apply events; test builds only |

mod barrier;
mod batch;
mod chunked;
mod constraints;
mod early;
mod local_state;
mod part;
mod retries;
mod staged_json;
mod store;
#[cfg(debug_assertions)]
mod testing;
mod waiting;

pub use chunked::ChunkedTransaction;
pub use part::{Part, limits};
pub use retries::{retry, retry_after_step, retry_due};
pub use staged_json::write as as_json;
pub use waiting::{add_waiting, waiting_clock};

use crate::apply::barrier::Barrier;
use crate::apply::batch::Batch;
use crate::apply::local_state::{LocalState, NotApplied};
use crate::apply::staged_json::StagedTransaction;
use crate::catalog;
use crate::error::Result;
use crate::log::{projections, run};
use crate::pg::attempt::AttemptError;
use crate::pg::{advisory, partition};
use crate::settings;
use crate::state::deferred::DeferredWork;
use crate::state::shared::DatabaseSlot;
use crate::state::transaction;
use gundb_core::apply::{BlockedTransactions, Bounds, EARLY_MAX, Incoming, Judge, Receiver, Verdict};
use gundb_core::limits::{KEY_BYTES_MAX, TYPE_BYTES_MAX};
use gundb_core::{EpochRecord, Hlc, Limits, SiteId, TransactionId};
use gundb_replication::WaitingParts;
use pgrx::pg_sys;
use std::collections::{BTreeMap, BTreeSet};

/// A delivery: transactions in causal order, each lane's in the lane's order, and the epochs that they refer to.
#[derive(Default)]
pub struct Delivery {
    pub transactions: Vec<Incoming>,
    /// A transaction that arrived in parts; it follows the others.
    pub chunked: Option<ChunkedTransaction>,
    pub epochs: Vec<EpochRecord>,
    /// True to drop events of streams that were dropped here, because the sender may not know of the drop yet.
    /// Otherwise they wait until the stream is declared again.
    pub leaves_out: bool,
    /// Transactions that were refused earlier, on which these may depend.
    pub refused: BlockedTransactions,
    /// True if transactions that are refused because of a gap are sent again, as in a session.
    pub comes_again: bool,
    /// True if the peer that brings it may bring any site's events; None if no peer does.
    pub is_trusted: Option<bool>,
}

/// Maximum bytes of an event's documents: the upper limit of `gundb.max_event_size`, so it fits events from any site.
pub const EVENT_BYTES_MAX: usize = 256 << 20;

/// Kind of a waiting transaction that its table has refused.
const REFUSED: &str = "table";

/// State of an apply in progress.
struct Work<'a> {
    database: &'static DatabaseSlot,
    local: &'a LocalState,
    bounds: &'a Bounds,
    leaves_out: bool,
    /// True if nothing has arrived, and waiting transactions are being retried.
    is_retry: bool,
    judge: Judge<'a, LocalState>,
    barrier: Barrier,
    waiting_parts: WaitingParts,
    /// Errors of tables that refused transactions, which now wait.
    objections: BTreeMap<TransactionId, AttemptError>,
}

/// Transactions that are judged and stored together.
enum Group {
    Batch(Batch),
    Chunked(Box<ChunkedTransaction>),
}

/// Applies a delivery, and retries the waiting transactions of its sites and of `waiting_of`. Returns the verdict on
/// each transaction in the delivery.
pub fn apply(delivery: Delivery, waiting_of: &BTreeSet<SiteId>) -> Result<Vec<Verdict>> {
    apply_until(delivery, waiting_of, None)
}

/// Like [`apply`]. With a stamp, it knows only of the transactions that wait up to it, so the delivery must be empty.
fn apply_until(delivery: Delivery, waiting_of: &BTreeSet<SiteId>, until: Option<Hlc>) -> Result<Vec<Verdict>> {
    let mut sites = waiting_of.clone();
    sites.extend(delivery.transactions.iter().map(|incoming| incoming.transaction.id.site));
    sites.extend(delivery.chunked.iter().map(|chunked| chunked.id.site));
    let (database, running) = run::open()?;
    projections::before_change()?;
    if database.deferred(DeferredWork::StagedTransactions).may_exist() {
        wait_for_refusing_tables(&sites)?;
    }
    advisory::lock_origins(sites.iter().copied())?;
    let may_wait = database.deferred(DeferredWork::StagedTransactions).may_exist();
    let is_retry = delivery.transactions.is_empty() && delivery.chunked.is_none();
    let (own, others) = match until {
        _ if !may_wait => Default::default(),
        Some(stamp) => catalog::staged_until(stamp)?.into_iter().partition(|one| sites.contains(&one.id.site)),
        None => (catalog::staged(&sites)?, catalog::staged_of_others(&sites)?),
    };
    let (mut groups, waiting) = (waiting(own)?, blocked(others)?);
    transaction::with(|t| t.is_push &= groups.is_empty());
    if !delivery.transactions.is_empty() {
        groups.push((Group::Batch(Batch { all: delivery.transactions, waited: None }), delivery.is_trusted));
    }
    groups.extend(delivery.chunked.map(|chunked| (Group::Chunked(Box::new(chunked)), delivery.is_trusted)));
    let local = LocalState::begin(&running, NotApplied { waiting, refused: delivery.refused })?;
    local.learn(&delivery.epochs)?;
    local.remember(&delivery.epochs);
    let bounds = bounds(delivery.comes_again);
    let mut work = Work {
        database,
        local: &local,
        bounds: &bounds,
        leaves_out: delivery.leaves_out,
        is_retry,
        judge: Judge::new(&local, &bounds),
        barrier: Barrier::read(local.own().0)?,
        waiting_parts: WaitingParts::default(),
        objections: BTreeMap::new(),
    };
    let mut verdicts = Vec::new();
    for (group, is_trusted) in groups {
        local.is_trusted.set(is_trusted);
        match group {
            Group::Batch(batch) => verdicts.append(&mut work.apply_batch(batch)?),
            Group::Chunked(chunked) => verdicts.extend(work.apply_chunked(&chunked)?),
        }
    }
    Ok(verdicts)
}

/// Waits for whoever alters the tables of the streams that have refused events of these sites. Such a transaction may
/// go on to retry them, which needs the lock of their sites.
fn wait_for_refusing_tables(sites: &BTreeSet<SiteId>) -> Result<()> {
    for table in catalog::refusing_tables(sites)? {
        catalog::lock(table, pg_sys::RowExclusiveLock)?;
        partition::unlock(table, pg_sys::RowExclusiveLock);
    }
    Ok(())
}

/// Groups waiting transactions. One that its table has refused is a group of its own, so that the
/// table's next refusal does not undo the transactions behind it. Each group has its [`Delivery::is_trusted`].
fn waiting(all: Vec<catalog::Staged>) -> Result<Vec<(Group, Option<bool>)>> {
    let (mut groups, mut is_open) = (Vec::new(), false);
    for staged in all {
        let is_trusted = staged.is_trusted;
        let transaction = match staged_json::read(&staged.document)? {
            StagedTransaction::Whole(transaction) => transaction,
            StagedTransaction::InParts(waiter) => {
                groups.push((Group::Chunked(Box::new(ChunkedTransaction::staged(staged, waiter))), is_trusted));
                continue;
            }
        };
        let is_refused = staged.kind == REFUSED;
        let incoming = Incoming { transaction, accepted: staged.accepted };
        let reason = (staged.kind, staged.reason);
        match groups.last_mut() {
            Some((Group::Batch(Batch { all, waited: Some(waited) }), trust))
                if is_open && !is_refused && *trust == is_trusted =>
            {
                all.push(incoming);
                waited.push(reason);
            }
            _ => groups.push((Group::Batch(Batch { all: vec![incoming], waited: Some(vec![reason]) }), is_trusted)),
        }
        is_open = !is_refused;
    }
    Ok(groups)
}

fn blocked(all: Vec<catalog::Staged>) -> Result<BlockedTransactions> {
    let mut waiting = BlockedTransactions::default();
    for staged in all {
        waiting.add(&staged.id, staged_json::read(&staged.document)?.firsts());
    }
    Ok(waiting)
}

fn bounds(comes_again: bool) -> Bounds {
    let ahead = run::now_ms() + settings::max_time_drift_ms();
    Bounds {
        stamp_max: Hlc::new(ahead, u16::MAX).unwrap_or(Hlc::MAX),
        early_max: if comes_again { EARLY_MAX } else { usize::MAX },
        json: Limits { depth: crate::pg::jsonb::DEPTH_MAX, bytes: EVENT_BYTES_MAX },
        kind_bytes_max: TYPE_BYTES_MAX,
        key_bytes_max: KEY_BYTES_MAX,
    }
}
