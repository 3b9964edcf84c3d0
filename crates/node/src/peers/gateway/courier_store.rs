//! Courier operations of a PostgreSQL site, through functions of the extension.
//!
//! Invariant: must be called from a thread of its own, never from a network thread, because calls block.

use crate::peers::courier_store::{Bundles, CourierStore};
use gundb_core::bundle::{Bundle, WireLimits, decode_bundle, decode_hello, encode_hello};
use gundb_core::sync::message::Hello;
use gundb_core::{Clock, StreamId};
use gundb_replication::courier::envelope::{Addressing, Sent};
use gundb_replication::{Counts, SessionError, StoreError};
use gundb_transport::fault::Fault;
use gundb_transport::postgres::link::Caller;
use gundb_transport::postgres::local_database::{EnvelopeStep, Enveloped};
use gundb_trust::Denial;
use std::collections::{BTreeMap, VecDeque};
use std::future::Future;
use std::io::{Read, Seek, Write};
use std::sync::Arc;
use tempfile::SpooledTempFile;
use tokio::runtime::Handle;

pub(super) struct DatabaseCourierStore {
    pub(super) peer: String,
    pub(super) caller: Arc<Caller>,
    pub(super) network: Handle,
    pub(super) limits: WireLimits,
}

impl DatabaseCourierStore {
    fn ask<T>(&self, asked: impl Future<Output = Result<T, Fault>>) -> Result<T, StoreError> {
        self.network.block_on(asked).map_err(|fault| StoreError::Unavailable(fault.into()))
    }

    /// Lets the database do what needs its key. Returns the result and its state; None if the extension has no keys.
    fn envelope(&self, step: EnvelopeStep<'_>) -> Result<Option<Enveloped>, SessionError> {
        match self.ask(self.caller.envelope(step, &self.peer))? {
            Some(Enveloped { denial: Some(why), .. }) => Err(Denial::denied(why).into()),
            done => Ok(done),
        }
    }
}

fn broken(why: impl Into<gundb_replication::Cause>) -> StoreError {
    StoreError::Broken(why.into())
}

#[deny(clippy::missing_trait_methods)]
impl CourierStore for DatabaseCourierStore {
    fn hello(&self, _: u64) -> Result<Hello, StoreError> {
        let bytes = self.ask(self.caller.greet(&self.peer))?;
        decode_hello(&bytes, &self.limits).map_err(broken)
    }

    /// Returns None: the hello is not stored, so a new daemon waits for the next one.
    fn last_hello(&self) -> Result<Option<Hello>, StoreError> {
        Ok(None)
    }

    fn store_hello(&self, _: &Hello) -> Result<(), StoreError> {
        Ok(())
    }

    fn known_streams(&self) -> Result<BTreeMap<StreamId, String>, StoreError> {
        let names = self.ask(self.caller.known_streams())?;
        Ok(names.into_iter().map(|name| (StreamId::of_name(&name), name)).collect())
    }

    fn clock(&self) -> Result<Clock, StoreError> {
        self.ask(self.caller.clock())?.parse().map_err(broken)
    }

    fn import_bundle(&self, bytes: &[u8]) -> Result<Counts, SessionError> {
        // Decode first, to distinguish an unreadable bundle from a failed import.
        decode_bundle(bytes, &self.limits)?;
        let imported = self.ask(self.caller.import(&self.peer, bytes))?;
        let refused = imported.reason.into_iter().cycle().take(imported.refused as usize).collect();
        Ok(Counts { new: imported.new, known: imported.known, pending: imported.pending, refused })
    }

    /// Does nothing: the extension's worker imports buffered bundles.
    fn import_buffered(&self) -> Result<(), StoreError> {
        Ok(())
    }

    fn export<'a>(
        &'a self,
        theirs: Option<&Hello>,
        presumed: &Clock,
        bytes_max: u64,
    ) -> Result<Box<dyn Bundles + 'a>, StoreError> {
        let theirs = theirs.map(encode_hello);
        Ok(Box::new(DatabaseBundles {
            store: self,
            theirs,
            in_flight: presumed.clone(),
            bytes_max,
            spool: SpooledTempFile::new(0),
            lengths: VecDeque::new(),
        }))
    }

    fn addressing(&self) -> Result<Addressing, SessionError> {
        let Enveloped { result, state, .. } = self.envelope(EnvelopeStep::Address)?.unwrap_or_default();
        let (keys, is) = (String::from_utf8(result.unwrap_or_default()), |word| state.as_deref() == Some(word));
        let [is_awaited, is_invited, is_withholding] = ["awaited", "invited", "withholding"].map(is);
        Ok(Addressing { keys: keys.map_err(broken)?, is_awaited, is_invited, is_withholding })
    }

    fn seal(&self, message: &[u8]) -> Result<Vec<u8>, SessionError> {
        let sealed =
            self.envelope(EnvelopeStep::Seal(message))?.map_or_else(|| Some(message.to_vec()), |done| done.result);
        Ok(sealed.ok_or_else(|| broken("the database returned no parcel"))?)
    }

    fn open(&self, parcel: &[u8]) -> Result<Option<Vec<u8>>, SessionError> {
        Ok(self.envelope(EnvelopeStep::Open(parcel))?.map_or_else(|| Some(parcel.to_vec()), |done| done.result))
    }

    fn reopen(&self, parcel: &[u8]) -> Result<Sent, SessionError> {
        let Some(done) = self.envelope(EnvelopeStep::Reopen(parcel))? else {
            return Ok(Sent::Current(parcel.to_vec()));
        };
        Ok(match (done.state.as_deref(), done.result) {
            (Some("current"), Some(message)) => Sent::Current(message),
            (_, Some(message)) => Sent::Outdated(message),
            (Some("damaged"), None) => Sent::Damaged,
            (_, None) => Sent::Foreign,
        })
    }
}

/// Bundles that are requested on demand, a few megabytes at a time.
struct DatabaseBundles<'a> {
    store: &'a DatabaseCourierStore,
    theirs: Option<Vec<u8>>,
    in_flight: Clock,
    bytes_max: u64,
    /// The bundles of the last request that are left, and their lengths.
    spool: SpooledTempFile,
    lengths: VecDeque<usize>,
}

impl DatabaseBundles<'_> {
    /// Maximum bytes of a request's bundles in memory. Only a large transaction has more.
    const IN_MEMORY_MAX: usize = 16 << 20;

    /// Reads all bundles of a request. Unread rows would block the answer to the call that seals the first one.
    fn request(&mut self) -> Result<(), StoreError> {
        let store = self.store;
        let since = self.in_flight.to_string();
        let mut rows = store.ask(store.caller.export(&store.peer, self.theirs.as_deref(), &since, self.bytes_max))?;
        self.spool = SpooledTempFile::new(Self::IN_MEMORY_MAX);
        while let Some(bytes) = store.ask(rows.next())? {
            self.spool.write_all(&bytes).map_err(of_spool)?;
            self.lengths.push_back(bytes.len());
        }
        self.spool.rewind().map_err(of_spool)
    }
}

fn of_spool(why: std::io::Error) -> StoreError {
    StoreError::Unavailable(format!("cannot use a temporary file for a large transaction: {why}").into())
}

impl Bundles for DatabaseBundles<'_> {
    fn next(&mut self) -> Result<Option<(Bundle, Vec<u8>)>, StoreError> {
        if self.lengths.is_empty() {
            self.request()?;
        }
        let Some(mut bytes) = self.lengths.pop_front().map(|length| vec![0; length]) else { return Ok(None) };
        self.spool.read_exact(&mut bytes).map_err(of_spool)?;
        let bundle = decode_bundle(&bytes, &self.store.limits).map_err(broken)?;
        let events = bundle.transactions.iter().flat_map(|transaction| &transaction.events);
        self.in_flight.extend(events.map(|event| event.dot));
        Ok(Some((bundle, bytes)))
    }
}
