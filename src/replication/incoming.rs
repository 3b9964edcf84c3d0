//! Imports deliveries and parts from [`gundb_replication`] into this database.
//!
//! Must hold: a transaction that arrives in parts is applied as a whole once all have arrived. Definitions count only
//! if they came from a peer whose `accept` is `any`.

pub use crate::apply::limits;
use crate::apply::{self, ChunkedTransaction, Delivery, Outcome};
use crate::catalog::{self, BufferKey};
use crate::error::Result;
use crate::pg::spi;
use crate::state::deferred::DeferredWork;
use crate::state::{shared, transaction};
use gundb_core::apply::{Incoming, Verdict};
use gundb_core::sync::filter::system_stream;
use gundb_core::sync::message::Accept;
use gundb_core::{Event, SiteId, StreamName, Transaction, TransactionId};
use gundb_replication::session::receiver::{self, Stage};
use std::collections::{BTreeMap, BTreeSet};

/// Applies a delivery of a peer. Returns a verdict for each transaction, in their order.
pub fn apply(peer: &str, accept: Accept, mut delivery: receiver::Delivery) -> Result<Vec<Verdict>> {
    let chunked = match delivery.completes {
        Some(whole) => complete(peer, accept, whole, &mut delivery)?,
        None => None,
    };
    let transactions =
        delivery.transactions.into_iter().map(|transaction| Incoming { transaction, accepted: false }).collect();
    let receiver::Delivery { epochs, refused, comes_again, .. } = delivery;
    let delivery = Delivery { transactions, chunked, epochs, leaves_out: true, refused, comes_again, is_trusted: None };
    Ok(apply_trusting(accept, delivery)?.into_iter().map(|outcome| outcome.verdict).collect())
}

/// Applies a complete delivery, and trusts its definitions if `accept` allows that.
pub fn apply_trusting(accept: Accept, delivery: Delivery) -> Result<Vec<Outcome>> {
    let transactions = delivery.transactions.iter().map(|incoming| &incoming.transaction);
    let system = system_stream();
    let defines = |event: &&Event| event.dot.stream == system || gundb_core::forget::is_order(event);
    let definitions = transactions.flat_map(|transaction| &transaction.events).filter(defines);
    // Open sessions must not wait for the worker to tell them of a revocation.
    if definitions.clone().any(gundb_trust::revocation::is_revocation) {
        transaction::with(|t| t.peers_changed = true);
    }
    match accept {
        Accept::Any => {
            let definers = definitions.map(|event| event.dot.site).collect::<BTreeSet<SiteId>>();
            if !definers.is_empty() {
                catalog::add_definers(&definers.into_iter().collect::<Vec<_>>())?;
            }
        }
        Accept::Own => exclude_untrusted_streams(definitions)?,
    }
    let delivery = Delivery { is_trusted: Some(accept == Accept::Any), ..delivery };
    let outcomes = spi::as_owner(|| apply::apply(delivery, &BTreeSet::new()))?;
    if outcomes.iter().any(|outcome| matches!(outcome.verdict, Verdict::Wait(_))) {
        // They may wait for a table that can be created now.
        transaction::defer_work(shared::database()?, DeferredWork::MissingTables);
    }
    Ok(outcomes)
}

/// Excludes unknown streams whose declarations come from untrusted sites. Sessions restart to tell the peers.
fn exclude_untrusted_streams<'a>(definitions: impl Iterator<Item = &'a Event>) -> Result<()> {
    let mut declared = BTreeMap::<SiteId, Vec<String>>::new();
    for event in definitions {
        let name = StreamName::declared_by(event).map(|name| name.as_str().to_owned());
        declared.entry(event.dot.site).or_default().extend(name);
    }
    for (site, names) in declared {
        let is_news = catalog::exclude_streams_declared_by(&site, &names)?;
        transaction::with(|t| t.peers_changed |= is_news);
    }
    Ok(())
}

/// Buffers a part until the last one has arrived.
pub fn stage(peer: &str, stage: &Stage) -> Result<()> {
    if stage.index == 0 {
        catalog::delete_buffered_of(peer)?;
    }
    // The last part also contains the transaction's end.
    let ends = stage.transaction.xact;
    let part = apply::Part { events: stage.events.clone(), epochs: stage.epochs.clone(), ends, is_last: false };
    part.keep(&BufferKey::of(peer, stage.transaction), stage.index, stage.transaction)
}

/// Adds the delivery's part to the buffered ones. Returns the transaction, or None if that part is the only one.
fn complete(
    peer: &str,
    accept: Accept,
    whole: TransactionId,
    delivery: &mut receiver::Delivery,
) -> Result<Option<ChunkedTransaction>> {
    let under = BufferKey::of(peer, whole);
    let parts = catalog::count_buffered_parts(&under)?;
    if parts == 0 {
        return Ok(None);
    }
    let epochs = std::mem::take(&mut delivery.epochs);
    if let Some(Transaction { events, ends, .. }) = delivery.transactions.pop() {
        apply::Part { events, epochs, ends, is_last: true }.keep(&under, parts, whole)?;
    }
    Ok(Some(ChunkedTransaction::received(whole, under, accept == Accept::Any)))
}
