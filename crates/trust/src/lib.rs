//! Keys of sites, and the decisions that follow from them. `docs/trust.md` says who can do what.
//!
//! A site implements [`Keyring`] for reading. Each operation returns its result with the [`Change`]s to make. If there
//! are any, the site takes a lock, decides again, and makes them in one transaction. Nothing here does I/O; time and
//! randomness come from the keyring.
//!
//! | module | contents |
//! |---|---|
//! | `key` | secret keys, public keys, fingerprints |
//! | [`age`] | the `age` file format |
//! | [`stored`] | the encryption of secrets in a database |
//! | `credentials` | the signature on a message, and vouchers for a key |
//! | `channel` | the protection of a session's messages |
//! | [`tls`] | sessions inside TLS 1.3 |
//! | [`legacy`] | the key exchange of releases 0.3.3 and 0.3.4 |
//! | [`parcel`] | sealed and signed parcels |
//! | [`report`] | signatures of reports |
//! | `code` | codes that people pass on |
//! | `keyring` | the interface of a site |
//! | `own` | this site's keys |
//! | `register` | the keys, admissions and revocations that count here |
//! | `admission` | whether a peer is let in |
//! | `invitation` | invite and join |
//! | [`revocation`] | revoke, and who has heard of it |
//! | [`revoked_events`] | events that a revocation does not name, and their reverts |
//! | [`arrears`] | events that a peer has shown, and that have not arrived |
//! | [`lost`] | events of this site that only others hold after a restore |
//! | [`signatures`] | signed events |
//! | `roll` | the facts about other sites that forgetting needs |
//! | `health` | the health check `keys` |
//! | `denial` | the error type |
#![forbid(unsafe_code)]
#![warn(missing_docs)]
#![cfg_attr(not(test), deny(clippy::unwrap_used, clippy::expect_used, clippy::indexing_slicing))]

mod admission;
pub mod age;
pub mod arrears;
mod channel;
mod code;
mod credentials;
mod denial;
mod health;
mod invitation;
mod key;
mod keyring;
pub mod legacy;
pub mod lost;
mod own;
pub mod parcel;
mod register;
pub mod report;
pub mod revocation;
pub mod revoked_events;
pub mod rights;
mod roll;
pub mod signatures;
pub mod stored;
pub mod tls;

pub use admission::{Admitted, AuthMethod, Claim, PeerIdentity, Recipient, admit, receiver, recipient, refused_key};
pub use channel::Channel;
pub use code::{Code, Invite};
pub use credentials::{Lineage, Proof, Signer};
pub use denial::{Denial, DenialKind};
pub use gundb_core::health::Tool;
pub use health::{complete_links, finding};
pub use invitation::{
    Invitation, Joining, Namesake, Terms, invite, invited_password, join, namesakes, password_verifier,
    recovery_warning, usual_terms,
};
pub use key::{Expected, Fingerprint, Key, Secret};
pub use keyring::{Change, DEFINITIONS_KEY, Decided, Keyring, noted_requirement, reset_peer};
pub use lost::Recovery;
pub use own::{OwnKeys, draw_key, new_identity, own_keys, recovery_code};
pub use register::{keeper, known_keys, site_of_peer, speaks_tls};
pub use roll::{Inviters, callers_getting, distrusting_inviter, has_answered, pushed_by_invited, roll};

// Names up to version 0.3.4.
#[doc(hidden)]
pub use {AuthMethod as Way, PeerIdentity as Visitor, legacy as line};

// Name up to version 0.3.4.
#[doc(hidden)]
pub use reset_peer as forget_peer;
