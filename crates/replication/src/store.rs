//! The interface of a storage backend: PostgreSQL, a key-value file, or memory.
//!
//! Invariants: a call is atomic. It is durable when it returns or, if the caller has a transaction, when that commits.
//! Everything that one call reads is as of one moment.

use std::collections::BTreeMap;
use std::sync::{Arc, Weak};

use crate::replication_set::{Page, Query};
use crate::reports::Reporter;
use crate::session::receiver::{Delivery, Stage};
use crate::signatures::Signer;
use crate::{BundleBuffer, ConfiguredLink, LinkConfiguration};
use gundb_core::apply::Verdict;
use gundb_core::report::Link;
use gundb_core::retention::Window;
use gundb_core::sync::filter::Filter;
use gundb_core::sync::message::{Accept, Hello};
use gundb_core::sync::transfer::{Change, OutOfStep, Transfers};
use gundb_core::{Chain, Clock, Dot, Epoch, Run, SiteId, StreamId};
use gundb_trust::signatures::{Announcement, SigningKey};
use gundb_trust::{Admitted, Denial, Expected, OwnKeys, PeerIdentity, Recipient, Recovery, tls};

/// The site that a store belongs to.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Identity {
    /// The site.
    pub site: SiteId,
    /// The site's run.
    pub run: Run,
    /// The site's name.
    pub name: String,
}

/// The source of incoming events.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Origin {
    /// Key under which parts of transactions are stored: one for each peer, whatever its sessions.
    pub peer: String,
    /// Authors whose events the peer may bring. A peer that may bring any site's events may also define streams and
    /// types.
    pub accept: Accept,
}

/// The way in which a site and its peer reach each other.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum LinkKind {
    /// This site dials the peer.
    Dialled,
    /// The peer connects to this site.
    Inbound,
    /// A courier carries parcels.
    Courier,
}

/// A link after a hello, after an exchange, or after a round of its courier.
#[derive(Debug, Clone)]
pub struct LinkState<'a> {
    /// Name of the peer or grant.
    pub peer: &'a str,
    /// The kind of link.
    pub kind: LinkKind,
    /// This site's configuration.
    pub configuration: &'a LinkConfiguration,
    /// The peer's last hello, if one has come.
    pub hello: Option<&'a Hello>,
    /// The events that the peer has confirmed, if it has said so.
    pub holds: Option<Clock>,
}

/// Called after each commit. It must not block.
pub type Listener = dyn Fn() + Send + Sync;

/// Returns the present state of a site's peers.
pub type Links = dyn Fn() -> Vec<Link> + Send + Sync;

/// A store that several threads use.
pub type SharedStore = Arc<dyn NodeStore + Send + Sync>;

/// Storage of a site's events. Its calls may wait for a disk or a server, and for nothing else.
pub trait Store {
    /// Reason why a call failed. Nothing was done.
    type Error: From<StoreError>;

    /// Returns the site and its run. Draws the run at the first call that needs it.
    fn identity(&self) -> Result<Identity, Self::Error>;

    /// Returns the clock of all events held, of all streams.
    fn clock(&self) -> Result<Clock, Self::Error>;

    /// Returns the names of all streams that are stored here or were declared, by id.
    fn known_streams(&self) -> Result<BTreeMap<StreamId, String>, Self::Error>;

    /// Returns the name of a stream, if it is known.
    fn stream_name(&self, stream: StreamId) -> Result<Option<String>, Self::Error> {
        Ok(self.known_streams()?.remove(&stream))
    }

    /// Returns the clock of an epoch, if it is stored. A store that always returns None is sent whole epochs.
    fn epoch_clock(&self, _: &Epoch) -> Result<Option<Clock>, Self::Error> {
        Ok(None)
    }

    /// Answers a sender's query, as of one moment. [`crate::read`] does it over a snapshot.
    fn read(&self, query: &Query) -> Result<Page, Self::Error>;

    /// Applies a delivery, with the stored parts of the transaction that it [completes](Delivery::completes), and tries
    /// transactions that wait here again. Returns the verdicts on the delivered transactions, in their order.
    /// [`crate::signatures::Verifier`] says which may be judged, and [`crate::plan`] what to write.
    fn apply(&self, origin: &Origin, delivery: Delivery) -> Result<Vec<Verdict>, Self::Error>;

    /// Stores a part of a transaction until the last part has come. A store that keeps [`Store::transfers`] makes
    /// [`Stage::change`] with it. In any other, the first part discards the parts stored for the peer before.
    fn stage(&self, origin: &Origin, stage: Stage) -> Result<(), Self::Error>;

    /// Returns the unfinished transfers with the peer of an [`Origin`]; None if the store cannot resume any.
    fn transfers(&self, _peer: &str) -> Result<Option<Transfers>, Self::Error> {
        Ok(None)
    }

    /// Changes that record, if possible: a site whose disk is full must still send.
    fn note_transfer(&self, _peer: &str, _: Change) -> Result<(), Self::Error> {
        Ok(())
    }

    /// Returns the number of the next carried bundle. Numbers ascend within the run, and each is returned once.
    fn next_bundle_number(&self) -> Result<u64, Self::Error>;

    /// Returns the keys for one hello or one parcel ([`gundb_trust::own_keys`]); None if the store keeps no keys.
    fn own_keys(&self) -> Result<Option<OwnKeys>, Self::Error> {
        Ok(None)
    }

    /// Returns the implementation of TLS. A store that has keys and returns None speaks as release 0.3.4 does.
    fn tls(&self) -> Option<&dyn tls::Provider> {
        None
    }

    /// Returns true if a peer has spoken TLS before ([`gundb_trust::speaks_tls`]).
    fn speaks_tls(&self, _peer: &str) -> Result<bool, Self::Error> {
        Ok(false)
    }

    /// Decides whether a site is let in, and notes its key ([`gundb_trust::admit`]).
    fn admit(&self, _: &PeerIdentity) -> Result<Result<Admitted, Denial>, Self::Error> {
        Ok(Ok(Admitted::default()))
    }

    /// Returns the form of parcels for a peer ([`gundb_trust::recipient`]).
    fn recipient(&self, _peer: &str, _: Option<Expected>) -> Result<Result<Recipient, Denial>, Self::Error> {
        Ok(Ok(Recipient::Unknown))
    }

    /// Returns the treatment of a peer while this site lacks events of its own ([`gundb_trust::lost::recovery`]).
    fn recovery(&self, _peer: &str, _: Accept) -> Result<Recovery, Self::Error> {
        Ok(Recovery::None)
    }

    /// Returns a number that changes when [`Store::admit`] may decide otherwise. It must be cheap.
    fn trust_generation(&self) -> Result<u64, Self::Error> {
        Ok(0)
    }

    /// Returns [`Announcement::of`] this site; None if the store keeps no signatures.
    fn announcement(&self) -> Result<Option<Announcement>, Self::Error> {
        Ok(None)
    }

    /// Returns the filter for the peer of an [`Origin`], without the streams that [`Filter::within_scopes`] withholds.
    fn narrowed(&self, push: Filter, _peer: &str) -> Result<Filter, Self::Error> {
        Ok(push)
    }

    /// Returns [`Window::all`] of this site.
    fn windows(&self) -> Result<Vec<Window>, Self::Error> {
        Ok(Vec::new())
    }

    /// Returns the key for this site's events ([`gundb_trust::signatures::signing_key`]), if it has one.
    fn signing_key(&self) -> Result<Option<SigningKey>, Self::Error> {
        Ok(None)
    }

    /// Calls [`Signer::sign`], if the store keeps signatures.
    fn sign(&self, _: &mut Signer, _: &Page) -> Result<(), Self::Error> {
        Ok(())
    }

    /// Returns true for a PostgreSQL site, which its peers expect to hear of more often than of a device.
    fn is_database(&self) -> bool {
        false
    }

    /// Returns the store's part in [reports](crate::reports); None if it exchanges none.
    fn reporter(&self) -> Option<&dyn Reporter<Self::Error>> {
        None
    }
}

/// Storage that a node with a process of its own needs besides the events. Each call is durable when it returns.
pub trait NodeStore: BundleBuffer + Store<Error = StoreError> {
    /// Returns the chain of an event, if that is in its stream.
    fn chain(&self, dot: &Dot) -> Result<Option<Chain>, StoreError>;

    /// Returns the last stored hello of the peer with this name.
    fn last_hello(&self, peer: &str) -> Result<Option<Hello>, StoreError>;

    /// Stores a peer's last hello, in place of the one before.
    fn store_hello(&self, peer: &str, hello: &Hello) -> Result<(), StoreError>;

    /// Calls a listener after every commit from now on, as long as the listener lives.
    fn listen(&self, listener: Weak<Listener>);

    /// Takes the peers in this site's reports from `links`, as long as that lives.
    fn report_on(&self, _links: Weak<Links>) {}

    /// Notes all peers and grants with which the store is used from now on. Retention waits for the peers.
    fn note_links(&self, _: &[ConfiguredLink]) -> Result<(), StoreError> {
        Ok(())
    }

    /// Notes what a peer takes and holds. It is called often, and need not be durable.
    fn note_link_state(&self, _: LinkState<'_>) {}

    /// Keeps those notes for other processes. It is called about once a second, and when the exchange ends.
    fn save_link_states(&self) {}
}

/// Error of the storage backend, for people.
pub type Cause = Box<dyn std::error::Error + Send + Sync>;

/// Reason why a store did not do what it was asked.
#[derive(Debug, thiserror::Error)]
pub enum StoreError {
    /// The store is not available now, for example because the disk is full or a server is down. Nothing was done; the
    /// call may succeed later.
    #[error("the store is not available: {0}")]
    Unavailable(#[source] Cause),
    /// The store is damaged or contains impossible data. Repeating the call does not help; somebody has to look.
    #[error("the store is damaged: {0}")]
    Broken(#[source] Cause),
}

impl From<OutOfStep> for StoreError {
    fn from(error: OutOfStep) -> StoreError {
        StoreError::Unavailable(error.into())
    }
}
