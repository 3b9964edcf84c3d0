//! The configuration of a link to a peer, as this end has it.

use crate::{Store, StoreError};
use gundb_core::bundle::WireError;
use gundb_core::retention::Window;
use gundb_core::sync::filter::Filter;
use gundb_core::sync::message::{Abridgement, Accept, Hello, Mismatch, ON_POSTGRESQL, PROTOCOL, PROTOCOL_MIN};
use gundb_trust::{Denial, Terms};

/// The configuration of a link to a peer.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct LinkConfiguration {
    /// Streams that are sent to the peer.
    pub push: Filter,
    /// Streams that are accepted from the peer.
    pub pull: Filter,
    /// Authors whose events are accepted from the peer.
    pub accept: Accept,
    /// Maximum bytes of a bundle in either direction of a session, before compression.
    pub bundle_bytes_max: u64,
    /// The zstd level at which bundles are compressed.
    pub compression: i32,
}

/// A peer or a grant of a site's configuration, with the streams that it carries.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ConfiguredLink {
    /// Name of the peer or grant.
    pub name: String,
    /// False for a grant, whose holder dials this site.
    pub is_peer: bool,
    /// The streams that this site sends.
    pub push: Filter,
    /// The streams that this site takes.
    pub pull: Filter,
}

impl LinkConfiguration {
    /// Returns the configuration that carries all streams both ways, and events of any author.
    pub fn all() -> LinkConfiguration {
        LinkConfiguration {
            push: Filter::all(),
            pull: Filter::all(),
            accept: Accept::Any,
            bundle_bytes_max: crate::session::sender::BUNDLE_BYTES,
            compression: 1,
        }
    }

    /// Returns the configuration for a device that was invited on these terms.
    pub fn of_terms(terms: &Terms) -> Result<LinkConfiguration, Denial> {
        let filter = |patterns| Filter::parse(patterns).map_err(|why| Denial::invalid(why.to_string()));
        let accept = if terms.accepts_any { Accept::Any } else { Accept::Own };
        Ok(LinkConfiguration { push: filter(&terms.pull)?, pull: filter(&terms.push)?, accept, ..Self::all() })
    }

    /// Returns the first message to the peer.
    pub fn hello<S: Store + ?Sized>(&self, store: &S, now_ms: u64) -> Result<Hello, S::Error> {
        let (own, host) = (store.identity()?, if store.is_database() { ON_POSTGRESQL } else { "" });
        Ok(Hello {
            protocol: (PROTOCOL_MIN, PROTOCOL),
            software: format!("gundb {}{host}", env!("CARGO_PKG_VERSION")),
            site: own.site,
            run: own.run,
            name: own.name,
            push: self.push.clone(),
            pull: self.pull.clone(),
            accept: self.accept,
            clock: store.clock()?,
            abridgement: Abridgement::None,
            bundle_bytes_max: self.bundle_bytes_max,
            now_ms,
            signing: store.announcement()?.map(|announcement| announcement.encode()).unwrap_or_default(),
            windows: Window::encode(&store.windows()?),
            transfers: None,
        })
    }

    /// Returns the first message of a session with the peer of an [`Origin`](crate::Origin).
    pub fn session_hello<S: Store + ?Sized>(&self, store: &S, peer: &str, now_ms: u64) -> Result<Hello, S::Error> {
        // The record comes first: a transaction that is completed meanwhile is then in the clock.
        let transfers = store.transfers(peer)?.map(Box::new);
        Ok(Hello { transfers, push: store.narrowed(self.push.clone(), peer)?, ..self.hello(store, now_ms)? })
    }
}

/// Reason why a session ends. The client then begins it anew with a hello.
#[derive(Debug, thiserror::Error)]
pub enum SessionError<E = StoreError> {
    /// Bytes from the peer are not a valid message.
    #[error("not a valid message of gundb: {0}")]
    Malformed(#[from] WireError),
    /// There can be no session between these sites.
    #[error("cannot start a session: {0}")]
    Mismatch(#[from] Mismatch),
    /// The peer is not let in, or not with this message.
    #[error("{}", .0.told())]
    Denied(#[from] Denial),
    /// There is no session: the client has to send a hello first.
    #[error("no session has been started")]
    NoSession,
    /// The store failed.
    #[error("{0}")]
    Store(E),
}

impl From<StoreError> for SessionError {
    fn from(error: StoreError) -> SessionError {
        SessionError::Store(error)
    }
}
