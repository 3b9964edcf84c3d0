//! Imports deliveries and parts from [`gundb_replication`] into this database.
//!
//! Must hold: a transaction that arrives in parts is applied as a whole once all have arrived. Nothing is applied
//! before its signatures are verified. Definitions count only if a peer whose `accept` is `any` lets them count.

pub use crate::apply::limits;
use crate::apply::{self, ChunkedTransaction, Delivery, Part};
use crate::catalog::{self, BufferKey};
use crate::error::{Result, internal};
use crate::log::run;
use crate::pg::{advisory, spi};
use crate::replication::keyring;
use crate::replication::signatures;
use crate::state::deferred::DeferredWork;
use crate::state::{shared, transaction};
use gundb_core::apply::{Incoming, Verdict};
use gundb_core::stream_name::system_stream;
use gundb_core::sync::message::Accept;
use gundb_core::{Event, SiteId, StreamName, Transaction, TransactionId};
use gundb_replication::Origin;
use gundb_replication::session::receiver::{self, Stage};
use gundb_replication::signatures::{Signatures, Verifier};
use std::collections::{BTreeMap, BTreeSet};

/// Applies a delivery of a session. Returns a verdict for each transaction, in their order.
pub fn apply(origin: &Origin, mut delivery: receiver::Delivery) -> Result<Vec<Verdict>> {
    let rest = Delivery { leaves_out: true, comes_again: delivery.comes_again, ..Delivery::default() };
    let Some((id, parts)) = complete(&origin.peer, &mut delivery)? else { return apply_whole(origin, delivery, rest) };
    Ok(vec![apply_parts(origin, id, parts, Delivery { refused: delivery.refused, ..rest })?.1])
}

/// Applies whole transactions. `rest` says how.
pub fn apply_whole(origin: &Origin, mut delivery: receiver::Delivery, rest: Delivery) -> Result<Vec<Verdict>> {
    let mut verifier = verifier(origin, delivery.signatures.authors(&delivery.transactions))?;
    if let Some(verifier) = &mut verifier {
        signatures::write(keyring::read(|keys| verifier.check(keys, &mut delivery))?)?;
    }
    let receiver::Delivery { transactions, epochs, refused, signatures, .. } = delivery;
    let (definers, system) = (trust(origin, signatures.definers(&transactions))?, system_stream());
    let definitions = transactions.iter().flat_map(|one| &one.events).filter(|event| event.dot.stream == system);
    // Open sessions must not wait for the worker to tell them of a revocation.
    if definitions.clone().any(gundb_trust::revocation::is_revocation) {
        transaction::with(|t| t.peers_changed = true);
    }
    let is_trusted = |event: &&Event| definers.contains(&event.dot.site);
    let declared = BTreeSet::from_iter(definitions.clone().filter(is_trusted).filter_map(StreamName::declared_by));
    let is_strange = |event: &&Event| StreamName::declared_by(event).is_some_and(|name| !declared.contains(&name));
    exclude_untrusted_streams(definitions.filter(is_strange))?;
    let transactions = transactions.into_iter().map(|transaction| Incoming { transaction, accepted: false }).collect();
    finish(verifier, judge(origin, Delivery { transactions, epochs, refused, ..rest })?)
}

/// Applies a transaction whose parts are all buffered, reading one at a time. Returns its number of events too.
pub fn apply_parts(origin: &Origin, id: TransactionId, parts: BufferKey, rest: Delivery) -> Result<(u64, Verdict)> {
    let (mut verifier, mut definers, mut first, mut count) =
        (verifier(origin, [id.site].into())?, BTreeSet::new(), None, 0);
    for index in 0.. {
        let Part { events, epochs, ends, is_last, signatures } = Part::kept(&parts, index)?;
        (first, count) = (first.or_else(|| events.first().cloned()), count + events.len() as u64);
        let (transactions, mut signatures) = (vec![Transaction { id, events, ends }], Signatures::decode(&signatures));
        definers.extend(signatures.definers(&transactions));
        signatures.proofs.retain(|proof| proof.first.site == id.site);
        if let Some(verifier) = &mut verifier {
            let mut part = receiver::Delivery { transactions, epochs, signatures, ..Default::default() };
            signatures::write(keyring::read(|keys| verifier.check_part(keys, &mut part))?)?;
        }
        if is_last {
            break;
        }
    }
    let passes = match verifier.as_mut().zip(first) {
        Some((verifier, first)) => keyring::read(|keys| Ok(verifier.end_parts(keys, &first)))?,
        None => true,
    };
    let verdicts = if passes {
        let chunked = ChunkedTransaction::received(id, parts, trust(origin, definers)?.contains(&id.site));
        judge(origin, Delivery { chunked: Some(chunked), ..rest })?
    } else {
        catalog::delete_buffered(&parts).map(|()| Vec::new())?
    };
    Ok((count, finish(verifier, verdicts)?.pop().ok_or_else(|| internal("a transaction has no verdict"))?))
}

/// Locks the events of these sites, and begins to verify. Returns None before the extension is updated.
fn verifier(origin: &Origin, authors: BTreeSet<SiteId>) -> Result<Option<Verifier>> {
    if !catalog::Feature::Signatures.is_installed() {
        return Ok(None);
    }
    spi::as_owner(run::open)?;
    advisory::lock_origins(authors.into_iter())?;
    keyring::read(|keys| Verifier::new(keys, origin)).map(Some)
}

/// Lets the definitions of these sites count, if the peer may say so. Returns those for which it may.
fn trust(origin: &Origin, mut definers: BTreeSet<SiteId>) -> Result<BTreeSet<SiteId>> {
    definers.retain(|_| origin.accept == Accept::Any);
    let own = catalog::site_if_any()?;
    let others = Vec::from_iter(definers.iter().copied().filter(|site| Some(*site) != own));
    if !others.is_empty() {
        catalog::add_definers(&others)?;
    }
    Ok(definers)
}

fn judge(origin: &Origin, delivery: Delivery) -> Result<Vec<Verdict>> {
    let delivery = Delivery { is_trusted: Some(origin.accept == Accept::Any), ..delivery };
    let verdicts = spi::as_owner(|| apply::apply(delivery, &BTreeSet::new()))?;
    if verdicts.iter().any(|verdict| matches!(verdict, Verdict::Wait(_))) {
        // They may wait for a table that can be created now.
        transaction::defer_work(shared::database()?, DeferredWork::MissingTables);
    }
    Ok(verdicts)
}

fn finish(verifier: Option<Verifier>, verdicts: Vec<Verdict>) -> Result<Vec<Verdict>> {
    let Some(verifier) = verifier else { return Ok(verdicts) };
    let (verdicts, writes) = keyring::read(|keys| verifier.finish(keys, verdicts))?;
    signatures::write(writes).map(|()| verdicts)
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
pub fn stage(peer: &str, stage: Stage) -> Result<()> {
    if catalog::Feature::Transfers.is_installed() {
        catalog::change_transfers(peer, stage.change(), run::now_ms())?;
    } else if stage.index == 0 {
        catalog::delete_buffered_of(peer)?;
    }
    let Stage { transaction: id, index, events, epochs, signatures, .. } = stage;
    // The last part also contains the transaction's end.
    Part { events, epochs, ends: id.xact, is_last: false, signatures }.keep(&BufferKey::of(peer, id), index, id)
}

/// Adds the delivery's part to the buffered ones, if it completes any. Returns the transaction and its parts.
fn complete(peer: &str, delivery: &mut receiver::Delivery) -> Result<Option<(TransactionId, BufferKey)>> {
    let Some((whole, completion)) = delivery.completes.zip(delivery.change()) else { return Ok(None) };
    if catalog::Feature::Transfers.is_installed() {
        catalog::change_transfers(peer, completion, run::now_ms())?;
    }
    let under = BufferKey::of(peer, whole);
    let parts = catalog::count_buffered_parts(&under)?;
    if parts == 0 {
        return Ok(None);
    }
    let (epochs, signatures) = (std::mem::take(&mut delivery.epochs), delivery.signatures.encode());
    if let Some(Transaction { events, ends, .. }) = delivery.transactions.pop() {
        Part { events, epochs, ends, is_last: true, signatures }.keep(&under, parts, whole)?;
    }
    Ok(Some((whole, under)))
}
