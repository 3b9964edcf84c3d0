//! The interface of a site: its secrets, its notes about other sites, its invitations and its events.

use std::collections::BTreeSet;

use gundb_core::definitions::DefinitionType;
use gundb_core::log::NewEvent;
use gundb_core::sync::filter::Filter;
use gundb_core::{Clock, Dot, Event, SiteId, StreamId};
use serde::Serialize;
use serde::de::DeserializeOwned;
use uuid::Uuid;

use crate::rights::RightsChange;
use crate::{Denial, Fingerprint, Invitation};

/// Key of admissions and revocations in the system stream.
pub const DEFINITIONS_KEY: &str = DefinitionType::SiteAdmitted.key_prefix();

/// Name of the note with the setting `require_signatures`, at a site that has no other place for it.
pub(crate) const REQUIRE_SIGNATURES: &str = "require-signatures";

/// Read access to a site.
pub trait Keyring {
    /// Error of the store.
    type Error: From<Denial>;

    /// Returns this site.
    fn site(&self) -> SiteId;
    /// Returns the wall clock, in milliseconds since 1970.
    fn now_ms(&self) -> u64;
    /// Returns random bytes that are fit for secrets.
    fn random(&self) -> Result<[u8; 32], Self::Error>;
    /// Returns the text of the last [`Change::Secrets`].
    fn secrets(&self) -> Result<Option<String>, Self::Error>;
    /// Returns the note with this name.
    fn note(&self, name: &str) -> Result<Option<String>, Self::Error>;
    /// Returns the notes whose names begin like this.
    fn notes(&self, prefix: &str) -> Result<Vec<String>, Self::Error>;
    /// Returns the invitation whose one-time key has this fingerprint.
    fn invitation(&self, fingerprint: Fingerprint) -> Result<Option<Invitation>, Self::Error>;
    /// Returns the last invitation for a name.
    fn invitation_for(&self, name: &str) -> Result<Option<Invitation>, Self::Error>;
    /// Returns the name that a site has given itself, or that its former identity gave it.
    fn name_of(&self, site: SiteId) -> Result<Option<String>, Self::Error>;
    /// Returns the sites that have this name.
    fn sites_named(&self, name: &str) -> Result<Vec<SiteId>, Self::Error>;
    /// Returns the clock of all events held.
    fn clock(&self) -> Result<Clock, Self::Error>;
    /// Returns the clock of all events that have arrived and wait to be applied.
    fn waiting_clock(&self) -> Result<Clock, Self::Error> {
        Ok(Clock::new())
    }
    /// Returns the streams that this site has dropped.
    fn dropped_streams(&self) -> Result<BTreeSet<StreamId>, Self::Error> {
        Ok(BTreeSet::new())
    }
    /// Returns the streams that this site takes from the peer with this name, or else by the grant with it.
    fn pull_of(&self, _name: &str, _is_peer: bool) -> Result<Option<Filter>, Self::Error> {
        Ok(None)
    }
    /// Returns the sites that were retired.
    fn retired(&self) -> Result<BTreeSet<SiteId>, Self::Error> {
        Ok(BTreeSet::new())
    }
    /// Returns true if a release before 0.4.0 has made this database or store, so that it may have unsigned history.
    fn is_updated(&self) -> Result<bool, Self::Error> {
        Ok(false)
    }
    /// Returns true if this site has given tables their scopes, so that events which it has lost may withdraw some.
    fn gives_scopes(&self) -> Result<bool, Self::Error> {
        Ok(false)
    }
    /// Returns the setting `require_signatures`; None for `auto`.
    fn require_signatures(&self) -> Result<Option<bool>, Self::Error> {
        noted_requirement(self)
    }
    /// Returns the events of the system stream with the key [`DEFINITIONS_KEY`], in any order.
    fn definitions(&self) -> Result<Vec<Event>, Self::Error>;
    /// Returns the event at a dot.
    fn event(&self, dot: &Dot) -> Result<Option<Event>, Self::Error>;
    /// Returns the events with an id.
    fn events_of_id(&self, stream: StreamId, id: Uuid) -> Result<Vec<Event>, Self::Error>;
}

/// Returns the setting `require_signatures` of a site that keeps it as a note; None for `auto`.
pub fn noted_requirement<K: Keyring + ?Sized>(keyring: &K) -> Result<Option<bool>, K::Error> {
    Ok(keyring.note(REQUIRE_SIGNATURES)?.as_deref().map(parse).transpose()?)
}

/// A change that a site has to make.
#[derive(Clone, PartialEq, Eq)]
pub enum Change {
    /// Store this text where only the site's owner can read it, and no dump has it. It must be on disk at commit.
    Secrets(String),
    /// Store a JSON document under a name, or remove it. It has no secret, and belongs into dumps.
    Note(String, Option<String>),
    /// Like [`Change::Note`], for a fact that the next hello shows again. It needs no lock, and may be lost in a crash.
    Observation(String, String),
    /// Store an invitation in place of those for the same name. It has no secret, but does not belong into dumps.
    Invite(Invitation),
    /// Append an event of this type with this data to the system stream, under [`DEFINITIONS_KEY`].
    Define(&'static str, String),
    /// Give this site a name.
    Name(String),
    /// Give a role the password with this SCRAM verifier, for an unlimited time.
    Password {
        /// Name of the role.
        role: String,
        /// The verifier.
        verifier: String,
    },
    /// Allow or forbid a role to log in.
    Login {
        /// Name of the role.
        role: String,
        /// True to allow it.
        is_allowed: bool,
    },
    /// Give a role or a peer of a database these rights, if it exists.
    Rights(RightsChange),
    /// Append reverts to a stream.
    Revert(StreamId, Vec<NewEvent>),
    /// Make open sessions ask again how their peers are to be treated.
    ReviewSessions,
}

/// The result of an operation, which holds once its changes are made.
pub type Decided<T, K> = Result<(T, Vec<Change>), <K as Keyring>::Error>;

/// Returns the change that makes a peer's next hello its first.
pub fn reset_peer(peer: &str) -> Change {
    Change::Note(peer_note(peer), None)
}

/// Returns the name of the note that says which site a peer is.
pub(crate) fn peer_note(peer: &str) -> String {
    format!("peer/{peer}")
}

pub(crate) fn json(value: &impl Serialize) -> String {
    // It fails only for maps with keys that are not texts.
    serde_json::to_string(value).unwrap_or_default()
}

/// Parses a stored document. A damaged one is an error, since without it a stranger could be let in.
pub(crate) fn parse<T: DeserializeOwned>(text: &str) -> Result<T, Denial> {
    // The parser's message may quote a secret.
    serde_json::from_str(text).map_err(|_| Denial::damaged("this site's record of keys is damaged"))
}

pub(crate) fn read_note<K: Keyring, T: DeserializeOwned>(keyring: &K, name: &str) -> Result<Option<T>, K::Error> {
    Ok(keyring.note(name)?.as_deref().map(parse).transpose()?)
}
