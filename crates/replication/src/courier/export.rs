//! Export of events as bundles to be carried. Each bundle names all events that its receiver must hold.

use std::collections::BTreeMap;

use uuid::Uuid;

use crate::courier::bundles::Courier;
use crate::replication_set::{Page, Query, Range, ReplicationSet};
use crate::session::sender::{BUNDLE_BYTES, bytes_of};
use crate::signatures::Signer;
use crate::{Identity, Store, StoreError};
use gundb_core::bundle::{Bundle, Part, SignedBundle};
use gundb_core::sync::filter::{Filter, Flow};
use gundb_core::sync::message::{Accept, Hello};
use gundb_core::{Clock, EpochRecord, Hlc, SiteId, Transaction, TransactionId};

/// Bytes of signatures that any bundle may have beyond its limit.
const SIGNATURE_ROOM_MIN: u64 = 2 << 10;

/// Exports the events of a store beyond a clock, as bundles to be carried.
#[derive(Debug)]
pub struct Export {
    courier: Courier,
    scope: ReplicationSet,
    large: Option<Large>,
    bytes_max: u64,
    more: bool,
    signer: Signer,
}

/// A transaction that is exported in parts.
#[derive(Debug)]
struct Large {
    transaction: TransactionId,
    ends: Hlc,
    ranges_left: Vec<Range>,
    epochs: Vec<EpochRecord>,
    /// Number of the bundle that is split into parts.
    number: u64,
    /// Index of the next part.
    next: u64,
}

impl Export {
    /// Exports the events after `since` of these streams, for any receiver.
    pub fn begin<S: Store + ?Sized>(store: &S, filter: Filter, since: &Clock) -> Result<Export, S::Error> {
        let own = store.identity()?;
        let scope = ReplicationSet {
            flow: Flow { push: filter.clone(), pull: Filter::all() },
            own: own.site,
            receiver: (SiteId(Uuid::nil()), own.run),
            receiver_accepts: Some(Accept::Any),
            reads_shortened: true,
            reads_cuts: true,
            blocked: BTreeMap::new(),
            hold_back: None,
            runs_with_base: None,
            holes: None,
        };
        Export::beyond(store, own, scope, since)
    }

    /// Exports the events after `since` that a scope lets through.
    pub fn within<S: Store + ?Sized>(store: &S, scope: ReplicationSet, since: &Clock) -> Result<Export, S::Error> {
        Export::beyond(store, store.identity()?, scope, since)
    }

    fn beyond<S: Store + ?Sized>(
        store: &S,
        own: Identity,
        scope: ReplicationSet,
        since: &Clock,
    ) -> Result<Export, S::Error> {
        let since = scope.requirement(since, &store.clock()?, &store.known_streams()?);
        let courier = Courier::new(own.site, own.run, 0, since);
        Ok(Export { courier, scope, large: None, bytes_max: BUNDLE_BYTES, more: true, signer: Signer::for_export(&[]) })
    }

    /// Sets the approximate maximum bytes of events in a bundle, before compression.
    pub fn with_bytes_max(self, bytes_max: u64) -> Export {
        Export { bytes_max, ..self }
    }

    /// Adds the signatures that the receiver's last hello asks for, and leaves out the declarations that it has.
    pub fn answering(self, theirs: Option<&Hello>) -> Export {
        Export { signer: Signer::for_export(theirs.map_or(&[], |theirs| &theirs.signing)), ..self }
    }

    /// Returns the next bundle, or None at the end.
    pub fn next<S: Store + ?Sized>(&mut self, store: &S) -> Result<Option<SignedBundle>, S::Error> {
        self.next_numbered(store, || store.next_bundle_number())
    }

    /// Like [`next`](Export::next), for a store that cannot write: `next_number` gives a new bundle its number.
    pub fn next_numbered<S: Store + ?Sized>(
        &mut self,
        store: &S,
        next_number: impl FnOnce() -> Result<u64, S::Error>,
    ) -> Result<Option<SignedBundle>, S::Error> {
        if let Some(large) = self.large.take() {
            return self.part(store, large);
        }
        if !self.more {
            return Ok(None);
        }
        match self.page(store)? {
            Page::Transactions { transactions, epochs, more, .. } => {
                self.more = more;
                if transactions.is_empty() {
                    return Ok(None);
                }
                let bundle = self.courier.bundle(transactions, epochs);
                Ok(Some(self.signer.attach(Bundle { number: next_number()?, ..bundle })))
            }
            Page::Large { transaction, ends, ranges, epochs, .. } => {
                let number = next_number()?;
                let large = Large { transaction, ends, ranges_left: ranges, epochs, number, next: 0 };
                self.part(store, large)
            }
            Page::Part { .. } => Ok(None),
        }
    }

    /// Reads the next page. One with many authors is made shorter, so that its signatures fit into the parcel too.
    fn page<S: Store + ?Sized>(&mut self, store: &S) -> Result<Page, S::Error> {
        let mut bytes_max = self.bytes_max;
        loop {
            let query = Query::Next { after: self.courier.follows().clone(), scope: self.scope.clone(), bytes_max };
            let page = self.signer.read(store, &query)?;
            let Page::Transactions { transactions, .. } = &page else { return Ok(page) };
            let bytes: u64 = transactions.iter().flat_map(|transaction| &transaction.events).map(bytes_of).sum();
            let room = self.bytes_max.saturating_add(SIGNATURE_ROOM_MIN.max(self.bytes_max / 8));
            if transactions.len() < 2 || bytes + self.signer.page_bytes() <= room {
                return Ok(page);
            }
            bytes_max = bytes / 2;
        }
    }

    /// Returns whether the last bundle was a part of a transaction that is not complete yet.
    pub fn is_within_transaction(&self) -> bool {
        self.large.is_some()
    }

    fn part<S: Store + ?Sized>(&mut self, store: &S, mut large: Large) -> Result<Option<SignedBundle>, S::Error> {
        let ranges = std::mem::take(&mut large.ranges_left);
        let query = Query::Part { transaction: large.transaction, ranges, bytes_max: self.bytes_max };
        let Page::Part { events, ranges_left } = self.signer.read(store, &query)? else {
            return Err(StoreError::Broken("a part was asked for, and something else was read".into()).into());
        };
        // Content may have been destroyed since the transaction was found. The next page withholds it.
        if !events.iter().all(|event| self.scope.can_read(event)) {
            return self.next(store);
        }
        let part = Part { index: large.next, is_last: ranges_left.is_empty() };
        let (epochs, large_number) = (std::mem::take(&mut large.epochs), large.number);
        let bundle = self.courier.part(part, Transaction { id: large.transaction, events, ends: large.ends }, epochs);
        if !part.is_last {
            self.large = Some(Large { ranges_left, next: large.next + 1, ..large });
        }
        Ok(Some(self.signer.attach(Bundle { number: large_number, ..bundle })))
    }
}
