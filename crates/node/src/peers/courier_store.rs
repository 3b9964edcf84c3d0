//! Operations that a site offers to couriers: say what it holds, export bundles, and import them.

use gundb_core::bundle::{Bundle, WireLimits, encode_bundle};
use gundb_core::sync::message::Hello;
use gundb_core::{Clock, SiteId, StreamId};
use gundb_replication::courier::envelope::{Addressing, Envelope, Sent};
use gundb_replication::replication_set::ReplicationSet;
use gundb_replication::{
    Counts, Export, LinkConfiguration, NodeStore, Origin, SessionError, StoreError, import_bundle, open_buffered,
    recovery,
};
use gundb_trust::Expected;
use std::collections::BTreeMap;
use uuid::Uuid;

/// Compression level of bundles. Higher than in sessions, since couriers may be slow.
const LEVEL: i32 = 6;

/// Operations that a site offers to couriers. Calls may wait for a disk or a server, but for nothing else.
pub trait CourierStore {
    /// Returns the current hello for the peer.
    fn hello(&self, now_ms: u64) -> Result<Hello, StoreError>;

    /// Returns the peer's last hello, if an earlier process stored it.
    fn last_hello(&self) -> Result<Option<Hello>, StoreError>;

    /// Stores the peer's last hello, if it cannot be read again later.
    fn store_hello(&self, theirs: &Hello) -> Result<(), StoreError>;

    /// Returns the names of all streams that are held or declared here.
    fn known_streams(&self) -> Result<BTreeMap<StreamId, String>, StoreError>;

    /// Returns the clock of all events held now.
    fn clock(&self) -> Result<Clock, StoreError>;

    /// Imports a bundle from the peer. Buffers it if it arrives too early.
    fn import_bundle(&self, bytes: &[u8]) -> Result<Counts, SessionError>;

    /// Imports buffered bundles whose dependencies are now held.
    fn import_buffered(&self) -> Result<(), StoreError>;

    /// Exports bundles for a peer with the hello `theirs`, if any, that will hold `presumed`. A bundle has about
    /// `bytes_max` bytes before compression.
    fn export<'a>(
        &'a self,
        theirs: Option<&Hello>,
        presumed: &Clock,
        bytes_max: u64,
    ) -> Result<Box<dyn Bundles + 'a>, StoreError>;

    /// Returns the form in which parcels go to the peer now. This and the following methods are those of [`Envelope`];
    /// by default the site has no key.
    fn addressing(&self) -> Result<Addressing, SessionError> {
        Ok(Addressing::default())
    }

    /// Returns the parcel for a framed hello or bundle.
    fn seal(&self, message: &[u8]) -> Result<Vec<u8>, SessionError> {
        Ok(message.to_vec())
    }

    /// Returns the message in a parcel from the peer; None for a bundle that must wait for its sender's hello.
    fn open(&self, parcel: &[u8]) -> Result<Option<Vec<u8>>, SessionError> {
        Ok(Some(parcel.to_vec()))
    }

    /// Examines a parcel that lies where this site puts its own.
    fn reopen(&self, parcel: &[u8]) -> Result<Sent, SessionError> {
        Ok(Sent::Current(parcel.to_vec()))
    }
}

/// An iterator over exported bundles.
pub trait Bundles {
    /// Returns the next bundle and its encoding, or None at the end.
    fn next(&mut self) -> Result<Option<(Bundle, Vec<u8>)>, StoreError>;
}

/// Returns the scope of what is sent to a peer with the hello `theirs`, if any.
pub fn scope(mine: &Hello, theirs: Option<&Hello>) -> ReplicationSet {
    let Some(theirs) = theirs else { return ReplicationSet::before_hello(mine) };
    // The run of the hello may have ended and lost events, so do not assume that the peer holds what the run wrote.
    let nobody = (SiteId(Uuid::nil()), mine.run);
    ReplicationSet { receiver: nobody, ..ReplicationSet::new(mine, theirs) }
}

/// Courier operations of a store.
pub(super) struct LocalCourierStore<'a> {
    pub(super) store: &'a dyn NodeStore,
    pub(super) configuration: LinkConfiguration,
    pub(super) origin: Origin,
    pub(super) expected: Option<Expected>,
    pub(super) limits: WireLimits,
    /// Time of the round, by which the age of holes counts.
    pub(super) now_ms: u64,
}

impl<'a> LocalCourierStore<'a> {
    fn envelope(&self) -> Envelope<'_, dyn NodeStore + 'a> {
        let LocalCourierStore { store, ref origin, expected, limits, .. } = *self;
        Envelope { store, peer: &origin.peer, accept: origin.accept, expected, limits }
    }
}

#[deny(clippy::missing_trait_methods)]
impl CourierStore for LocalCourierStore<'_> {
    fn hello(&self, now_ms: u64) -> Result<Hello, StoreError> {
        let recovery = self.store.recovery(&self.origin.peer, self.origin.accept)?;
        let push = self.store.narrowed(self.configuration.push.clone(), &self.origin.peer)?;
        Ok(recovery::announce(Hello { push, ..self.configuration.hello(self.store, now_ms)? }, recovery))
    }

    fn last_hello(&self) -> Result<Option<Hello>, StoreError> {
        self.store.last_hello(&self.origin.peer)
    }

    fn store_hello(&self, theirs: &Hello) -> Result<(), StoreError> {
        self.store.store_hello(&self.origin.peer, theirs)
    }

    fn known_streams(&self) -> Result<BTreeMap<StreamId, String>, StoreError> {
        self.store.known_streams()
    }

    fn clock(&self) -> Result<Clock, StoreError> {
        self.store.clock()
    }

    fn import_bundle(&self, bytes: &[u8]) -> Result<Counts, SessionError> {
        import_bundle(self.store, &self.origin, bytes, &self.limits)
    }

    fn import_buffered(&self) -> Result<(), StoreError> {
        open_buffered(self.store, &self.limits, &mut Counts::default()).map(drop)
    }

    fn export<'a>(
        &'a self,
        theirs: Option<&Hello>,
        presumed: &Clock,
        bytes_max: u64,
    ) -> Result<Box<dyn Bundles + 'a>, StoreError> {
        let scope = scope(&self.hello(self.now_ms)?, theirs);
        let export = Export::within(self.store, scope, presumed)?.answering(theirs).with_bytes_max(bytes_max);
        Ok(Box::new(StoreBundles { export, store: self.store }))
    }

    fn addressing(&self) -> Result<Addressing, SessionError> {
        self.envelope().addressing()
    }

    fn seal(&self, message: &[u8]) -> Result<Vec<u8>, SessionError> {
        self.envelope().seal(message)
    }

    fn open(&self, parcel: &[u8]) -> Result<Option<Vec<u8>>, SessionError> {
        self.envelope().open(parcel)
    }

    fn reopen(&self, parcel: &[u8]) -> Result<Sent, SessionError> {
        self.envelope().reopen(parcel)
    }
}

struct StoreBundles<'a> {
    export: Export,
    store: &'a dyn NodeStore,
}

impl Bundles for StoreBundles<'_> {
    fn next(&mut self) -> Result<Option<(Bundle, Vec<u8>)>, StoreError> {
        let bundle = self.export.next(self.store)?;
        Ok(bundle.map(|bundle| {
            let bytes = encode_bundle(&bundle, LEVEL);
            (bundle.bundle, bytes)
        }))
    }
}
