//! Transactions that are kept as bundles until they can be applied, and the limits of what is read.

use gundb_core::bundle::{Bundle, EpochPart, From, SignedBundle, WireLimits, decode_signed_bundle, encode_bundle};
use gundb_core::{Clock, EpochRecord, Transaction};
use gundb_replication::signatures::Signatures;

use crate::error::{Error, Result};

/// Maximum bytes of an event's documents as printed by jsonb. PostgreSQL has the same default.
pub const DATA_BYTES_MAX: usize = 64 << 20;
/// Compression level of bundles that are stored temporarily.
const KEPT_LEVEL: i32 = 1;

/// Limits of a message. They exceed the limits of an append, because another site may allow larger events.
pub fn limits() -> WireLimits {
    WireLimits::for_events_of(4 * DATA_BYTES_MAX as u64)
}

/// Encodes a transaction, or a part of one, as a bundle.
pub(super) fn framed(transaction: Transaction, epochs: Vec<EpochRecord>, signatures: Vec<u8>) -> Vec<u8> {
    let id = transaction.id;
    let whole = |EpochRecord { epoch, clock }| EpochPart { epoch, base: None, clock };
    let bundle = Bundle {
        site: id.site,
        run: id.run,
        number: 0,
        from: From::Clock(Clock::new()),
        epochs: epochs.into_iter().map(whole).collect(),
        transactions: vec![transaction],
        part: None,
    };
    encode_bundle(&SignedBundle { bundle, signatures, backlog: 0 }, KEPT_LEVEL)
}

pub(super) fn unframed(bytes: &[u8]) -> Result<(Transaction, Vec<EpochRecord>, Signatures)> {
    let SignedBundle { bundle, signatures, .. } = decode_signed_bundle(bytes, &limits()).map_err(Error::damaged)?;
    let epochs = bundle.epochs.into_iter().map(|part| EpochRecord { epoch: part.epoch, clock: part.clock });
    let transaction = bundle.transactions.into_iter().next();
    let transaction = transaction.ok_or_else(|| Error::damaged("a transaction that is kept is empty"))?;
    Ok((transaction, epochs.collect(), Signatures::decode(&signatures)))
}
