//! A part of a transaction, stored as a bundle in `gundb.inbox`.

use crate::apply::EVENT_BYTES_MAX;
use crate::catalog::{self, BufferKey, BufferedBundle};
use crate::error::{Error, Result, internal, state};
use gundb_core::bundle::{
    self, Bundle, EpochPart, From, SignedBundle, WireLimits, decode_signed_bundle, encode_bundle,
};
use gundb_core::{Clock, EpochRecord, Event, Hlc, Transaction, TransactionId};
use std::collections::BTreeMap;

/// Compression level.
const LEVEL: i32 = 1;

/// A part of a transaction.
pub struct Part {
    pub events: Vec<Event>,
    /// Epochs of the events that did not arrive with an earlier part.
    pub epochs: Vec<EpochRecord>,
    /// Greatest stamp of the whole transaction, as far as this part knows.
    pub ends: Hlc,
    pub is_last: bool,
    pub signatures: Vec<u8>,
}

/// Returns the limits for received messages.
pub fn limits() -> WireLimits {
    // The event may come from a site with a greater gundb.max_event_size.
    WireLimits::for_events_of(EVENT_BYTES_MAX as u64)
}

impl Part {
    /// Stores the part.
    pub fn keep(self, under: &BufferKey, index: u64, id: TransactionId) -> Result<()> {
        let epochs = self.epochs.into_iter();
        let bundle = Bundle {
            site: id.site,
            run: id.run,
            number: index,
            from: From::Clock(Clock::new()),
            epochs: epochs.map(|EpochRecord { epoch, clock }| EpochPart { epoch, base: None, clock }).collect(),
            transactions: vec![Transaction { id, events: self.events, ends: self.ends }],
            part: Some(bundle::Part { index, is_last: self.is_last }),
        };
        let bundle = encode_bundle(&SignedBundle { bundle, signatures: self.signatures, backlog: 0 }, LEVEL);
        catalog::buffer_bundle(&BufferedBundle {
            under: under.clone(),
            part: Some(index),
            is_last: self.is_last,
            bundle,
        })
    }

    /// Reads a stored part.
    pub fn kept(under: &BufferKey, index: u64) -> Result<Part> {
        let buffered = catalog::buffered_bundle(under, Some(index))?;
        let buffered = buffered.ok_or_else(|| internal("a stored part of a transaction is missing"))?;
        let SignedBundle { bundle, signatures, .. } = decode_signed_bundle(&buffered.bundle, &limits())
            .map_err(|why| internal(format!("a stored part of a transaction is damaged: {why}")))?;
        let epochs = whole_epochs(&bundle.epochs)?;
        let transaction = bundle.transactions.into_iter().next();
        let Transaction { events, ends, .. } =
            transaction.ok_or_else(|| internal("a stored part of a transaction is empty"))?;
        Ok(Part { events, epochs, ends, is_last: buffered.is_last, signatures })
    }
}

/// Returns the complete epochs of a bundle in which an epoch may be a delta to an earlier one.
fn whole_epochs(parts: &[EpochPart]) -> Result<Vec<EpochRecord>> {
    let mut last: BTreeMap<_, EpochRecord> = BTreeMap::new();
    let mut whole = Vec::with_capacity(parts.len());
    for part in parts {
        let run = (part.epoch.site, part.epoch.run);
        let clock = match part.base {
            None => part.clock.clone(),
            Some(number) => {
                let base = last.get(&run).filter(|base| base.epoch.number == number);
                let base = base.ok_or_else(|| {
                    Error::new(state::INVALID_BINARY, "invalid bundle")
                        .detail("An epoch refers to another one that is not in the bundle.")
                })?;
                base.clock.join(&part.clock)
            }
        };
        let record = EpochRecord { epoch: part.epoch, clock };
        last.insert(run, record.clone());
        whole.push(record);
    }
    Ok(whole)
}
