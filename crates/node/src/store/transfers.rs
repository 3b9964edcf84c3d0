//! The unfinished transfers with each peer, and the parts of transactions that they list.

use gundb_core::sync::transfer::{Change, Transfers};
use gundb_core::{Event, Transaction, TransactionId};
use gundb_replication::session::receiver::{Delivery, Stage};
use gundb_replication::{Origin, StoreError};
use redb::ReadableTable;

use crate::error::Result;
use crate::store::frames::{framed, unframed};
use crate::store::meta_keys;
use crate::store::reader::{Reader, WriteTables};

/// Returns a peer's record. One that cannot be read counts as empty, since the peer then sends everything again.
pub fn read(reader: &impl Reader, peer: &str) -> Result<Transfers> {
    Ok(reader.meta(&meta_keys::transfers(peer))?.and_then(|bytes| Transfers::decode(&bytes)).unwrap_or_default())
}

/// Changes a peer's record, and deletes the parts that it no longer lists. Only a backlog needs the time.
pub fn change(tables: &mut WriteTables<'_>, peer: &str, change: Change, now_ms: u64) -> Result<()> {
    let mut transfers = read(&*tables, peer)?;
    let obsolete = transfers.change(change, now_ms).map_err(StoreError::from)?;
    // Releases before 0.5.0 have stored parts under the peer's name alone.
    delete_parts(tables, peer)?;
    obsolete.into_iter().try_for_each(|transaction| delete_parts(tables, &parts_key(peer, transaction)))?;
    let key = meta_keys::transfers(peer);
    match transfers.is_empty() {
        true => tables.meta.remove(key.as_str())?,
        false => tables.meta.insert(key.as_str(), transfers.encode().as_bytes())?,
    };
    Ok(())
}

/// Returns all records, with the names of their peers.
pub fn all(tables: &WriteTables<'_>) -> Result<Vec<(String, Transfers)>> {
    let (first, end) = (meta_keys::transfers(""), meta_keys::transfers(&char::MAX.to_string()));
    let mut all = Vec::new();
    for entry in tables.meta.range(&*first..&*end)? {
        let (key, value) = entry?;
        all.extend(key.value().strip_prefix(&first).map(str::to_owned).zip(Transfers::decode(value.value())));
    }
    Ok(all)
}

/// Deletes a peer's record, with its parts.
pub fn end(tables: &mut WriteTables<'_>, peer: &str) -> Result<()> {
    let obsolete = read(&*tables, peer)?.partials.into_iter().map(|partial| Change::Obsolete(partial.transaction));
    obsolete.chain([Change::Sending(None), Change::Receiving(None)]).try_for_each(|one| change(tables, peer, one, 0))
}

/// Stores a part of a transaction until the last part arrives.
pub fn stage(tables: &mut WriteTables<'_>, origin: &Origin, stage: Stage) -> Result<()> {
    change(tables, &origin.peer, stage.change(), 0)?;
    // A part has its events lane by lane, and a stored bundle needs them in total order.
    let mut events = stage.events;
    events.sort_unstable_by(Event::cmp_total);
    let bytes = framed(Transaction::new(stage.transaction, events), stage.epochs, stage.signatures);
    let key = parts_key(&origin.peer, stage.transaction);
    tables.part.insert((key.as_str(), stage.index), bytes.as_slice())?;
    Ok(())
}

/// Adds the stored parts to a delivery that completes their transaction.
pub fn completed(tables: &mut WriteTables<'_>, origin: &Origin, mut delivery: Delivery) -> Result<Delivery> {
    let Some((whole, completion)) = delivery.completes.zip(delivery.change()) else { return Ok(delivery) };
    change(tables, &origin.peer, completion, 0)?;
    let key = parts_key(&origin.peer, whole);
    let (mut events, mut epochs) = (Vec::new(), Vec::new());
    for bytes in tables.parts(&key)? {
        let (part, told, signatures) = unframed(&bytes)?;
        events.extend(part.events);
        epochs.extend(told);
        delivery.signatures.append(signatures);
    }
    delete_parts(tables, &key)?;
    epochs.append(&mut delivery.epochs);
    delivery.epochs = epochs;
    if let Some(last) = delivery.transactions.first_mut() {
        events.append(&mut last.events);
        // Parts arrive lane by lane.
        events.sort_unstable_by(Event::cmp_total);
        last.events = events;
    }
    Ok(delivery)
}

fn parts_key(peer: &str, TransactionId { site, run, xact }: TransactionId) -> String {
    format!("{peer} {site} {run} {}", xact.to_bits())
}

fn delete_parts(tables: &mut WriteTables<'_>, key: &str) -> Result<()> {
    tables.part.retain_in((key, 0)..=(key, u64::MAX), |_, _| false)?;
    Ok(())
}
