//! The contents of a bundle, as a receiver hands them to its store.

use crate::signatures::Signatures;
use gundb_core::apply::BlockedTransactions;
use gundb_core::sync::transfer::{Change, Partial};
use gundb_core::{EpochRecord, Event, Transaction, TransactionId};

/// Transactions to be applied.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct Delivery {
    /// The transactions, in causal order.
    pub transactions: Vec<Transaction>,
    /// Later transactions that are not to be applied. A proof needs all events that it has come with.
    pub left_out: Vec<Transaction>,
    /// The epochs that their events refer to.
    pub epochs: Vec<EpochRecord>,
    /// Transactions refused earlier, for [`gundb_core::apply::Receiver::refused`].
    pub refused: BlockedTransactions,
    /// Set if the only transaction is the last part of this one, whose other parts are stored.
    pub completes: Option<TransactionId>,
    /// Number of events in those parts.
    pub stored_events: u64,
    /// The sender repeats transactions that are refused for a gap, as in a session. If not set, transactions with
    /// stamps too far ahead wait, however many they are.
    pub comes_again: bool,
    /// The signatures of the bundle.
    pub signatures: Signatures,
}

/// A part of a transaction, to be stored.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Stage {
    /// The transaction.
    pub transaction: TransactionId,
    /// Index among the parts. Index 0 begins the transaction anew.
    pub index: u64,
    /// The events of the part.
    pub events: Vec<Event>,
    /// The epochs that the events refer to, unless they came with an earlier part.
    pub epochs: Vec<EpochRecord>,
    /// The encoded [`Signatures`] of the part. They are verified when the last part has come.
    pub signatures: Vec<u8>,
    /// The transaction's parts up to this one.
    pub partial: Partial,
}

impl Delivery {
    /// Returns the change of the peer's [transfers](crate::Store::transfers), if the delivery completes a transaction.
    pub fn change(&self) -> Option<Change> {
        self.completes.map(|transaction| Change::Completed(transaction, self.stored_events))
    }
}

impl Stage {
    /// Returns the change of the peer's [transfers](crate::Store::transfers).
    pub fn change(&self) -> Change {
        Change::Part(self.partial.clone(), self.events.len() as u64)
    }
}
