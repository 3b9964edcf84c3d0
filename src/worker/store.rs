//! This database as the store of the worker's sessions. Each call is a transaction of its own.

use crate::pg::guc::GucGuard;
use crate::replication::store::DatabaseStore;
use crate::state::shared;
use crate::worker::transaction::{TransactionError, transaction};
use gundb_core::apply::Verdict;
use gundb_core::report::{HeldReport, Report};
use gundb_core::retention::Window;
use gundb_core::sync::filter::Filter;
use gundb_core::sync::message::Accept;
use gundb_core::sync::transfer::{Change, Transfers};
use gundb_core::{Clock, Epoch, SiteId, StreamId};
use gundb_replication::replication_set::{Page, Query};
use gundb_replication::reports::Reporter;
use gundb_replication::session::receiver::{Delivery, Stage};
use gundb_replication::signatures::Signer;
use gundb_replication::{Identity, Origin, Store, StoreError};
use gundb_tls::Rustls;
use gundb_trust::signatures::{Announcement, SigningKey};
use gundb_trust::tls::Provider;
use gundb_trust::{Admitted, Denial, Expected, Key, OwnKeys, PeerIdentity, Recipient, Recovery};
use std::cell::RefCell;
use std::collections::BTreeMap;

/// The database, with stream names cached for use outside transactions.
#[derive(Default)]
pub struct Transactions {
    names: BTreeMap<StreamId, String>,
    /// This site's last report, which serves many peers.
    report: RefCell<Option<Report>>,
}

/// Time for which that report is used again, for each peer in it.
const REPORT_LASTS_MS: u64 = 30;

impl Transactions {
    /// Reloads the names of all known streams.
    pub fn learn_names(&mut self) -> Result<(), TransactionError> {
        self.names = self.known_streams()?;
        Ok(())
    }
}

impl From<StoreError> for TransactionError {
    fn from(error: StoreError) -> TransactionError {
        TransactionError { sqlstate: "XX000".to_owned(), message: error.to_string() }
    }
}

#[deny(clippy::missing_trait_methods)]
impl Store for Transactions {
    type Error = TransactionError;

    fn identity(&self) -> Result<Identity, TransactionError> {
        transaction(|| DatabaseStore::default().identity())
    }

    fn clock(&self) -> Result<Clock, TransactionError> {
        transaction(|| DatabaseStore::default().clock())
    }

    fn known_streams(&self) -> Result<BTreeMap<StreamId, String>, TransactionError> {
        transaction(|| DatabaseStore::default().known_streams())
    }

    fn stream_name(&self, stream: StreamId) -> Result<Option<String>, TransactionError> {
        Ok(self.names.get(&stream).cloned())
    }

    fn epoch_clock(&self, epoch: &Epoch) -> Result<Option<Clock>, TransactionError> {
        transaction(|| DatabaseStore::default().epoch_clock(epoch))
    }

    fn read(&self, query: &Query) -> Result<Page, TransactionError> {
        transaction(|| DatabaseStore::of_worker().read(query))
    }

    fn apply(&self, origin: &Origin, delivery: Delivery) -> Result<Vec<Verdict>, TransactionError> {
        transaction(|| DatabaseStore::default().apply(origin, delivery))
    }

    fn stage(&self, origin: &Origin, stage: Stage) -> Result<(), TransactionError> {
        transaction(|| DatabaseStore::default().stage(origin, stage))
    }

    fn transfers(&self, peer: &str) -> Result<Option<Transfers>, TransactionError> {
        transaction(|| DatabaseStore::default().transfers(peer))
    }

    fn note_transfer(&self, peer: &str, change: Change) -> Result<(), TransactionError> {
        transaction(|| DatabaseStore::default().note_transfer(peer, change))
    }

    fn next_bundle_number(&self) -> Result<u64, TransactionError> {
        transaction(|| DatabaseStore::default().next_bundle_number())
    }

    fn own_keys(&self) -> Result<Option<OwnKeys>, TransactionError> {
        with_keys(|| DatabaseStore::default().own_keys())
    }

    fn tls(&self) -> Option<&dyn Provider> {
        Some(&Rustls)
    }

    fn speaks_tls(&self, peer: &str) -> Result<bool, TransactionError> {
        transaction(|| DatabaseStore::default().speaks_tls(peer))
    }

    fn admit(&self, visitor: &PeerIdentity) -> Result<Result<Admitted, Denial>, TransactionError> {
        with_keys(|| DatabaseStore::default().admit(visitor))
    }

    fn recipient(&self, peer: &str, expected: Option<Expected>) -> Result<Result<Recipient, Denial>, TransactionError> {
        transaction(|| DatabaseStore::default().recipient(peer, expected))
    }

    fn recovery(&self, peer: &str, accept: Accept) -> Result<Recovery, TransactionError> {
        transaction(|| DatabaseStore::default().recovery(peer, accept))
    }

    fn trust_generation(&self) -> Result<u64, TransactionError> {
        Ok(shared::database_if_any().map_or(0, |mine| mine.peers_generation().into()))
    }

    fn announcement(&self) -> Result<Option<Announcement>, TransactionError> {
        transaction(|| DatabaseStore::default().announcement())
    }

    fn windows(&self) -> Result<Vec<Window>, TransactionError> {
        transaction(|| DatabaseStore::default().windows())
    }

    fn signing_key(&self) -> Result<Option<SigningKey>, TransactionError> {
        with_keys(|| DatabaseStore::default().signing_key())
    }

    fn sign(&self, signer: &mut Signer, page: &Page) -> Result<(), TransactionError> {
        transaction(|| DatabaseStore::default().sign(signer, page))
    }

    /// The configurations of this site's links leave those streams out already.
    fn narrowed(&self, push: Filter, _peer: &str) -> Result<Filter, Self::Error> {
        Ok(push)
    }

    fn is_database(&self) -> bool {
        true
    }

    fn reporter(&self) -> Option<&dyn Reporter<TransactionError>> {
        Some(self)
    }
}

impl Reporter<TransactionError> for Transactions {
    fn now_ms(&self) -> u64 {
        DatabaseStore::default().now_ms()
    }

    fn own_report(&self) -> Result<Option<Report>, TransactionError> {
        let lasts = |last: &Report| self.now_ms().abs_diff(last.now_ms) < last.peers.len() as u64 * REPORT_LASTS_MS;
        if !self.report.borrow().as_ref().is_some_and(lasts) {
            self.report.replace(transaction(|| DatabaseStore::default().own_report())?);
        }
        Ok(self.report.borrow().clone())
    }

    fn held_reports(&self, site: Option<SiteId>) -> Result<Vec<HeldReport>, TransactionError> {
        transaction(|| DatabaseStore::default().held_reports(site))
    }

    fn keep_reports(&self, reports: &[HeldReport]) -> Result<(), TransactionError> {
        transaction(|| DatabaseStore::default().keep_reports(reports))
    }

    fn known_keys(&self) -> Result<BTreeMap<SiteId, Key>, TransactionError> {
        with_keys(|| DatabaseStore::default().known_keys())
    }
}

/// Runs a transaction that may need the lock on the keys, which a user's open transaction may hold for any time.
fn with_keys<T>(f: impl FnOnce() -> crate::error::Result<T>) -> Result<T, TransactionError> {
    transaction(|| {
        let _limited = GucGuard::new(c"lock_timeout", c"5s");
        f()
    })
}
