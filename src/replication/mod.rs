//! Replication with other sites: peer configuration, reading events to send, importing events, and status.
//!
//! [`gundb_replication`] decides what is sent and in which order. This module gives it access to the database and
//! carries out its decisions. Nothing here waits for another site: the worker and connecting peers transport the
//! messages.
//!
//! Must hold: events to send are read through one snapshot. Received events are applied in one transaction with the
//! clock, the epochs and the views. The session's role is checked before anything else. Names from a peer never reach
//! SQL unquoted.
//!
//! | file | contents |
//! |---|---|
//! | `peer` | adding, altering, dropping, pausing and granting peers |
//! | `rights` | recording changes of grants and peers |
//! | `url` | checks of a peer's URL |
//! | `link_configuration` | streams exchanged with a peer |
//! | `store` | this database as the engine in core sees it |
//! | `keyring` | this database as the keyring, and the changes to it |
//! | `lanes` | index scans of a lane's events |
//! | `incoming` | imports bundles into this database |
//! | `signatures` | proofs of events |
//! | `stream_tables` | creates tables for the streams of peers |
//! | `session` | functions that a connecting site calls |
//! | `listening` | the news that a connected peer hears of |
//! | `promotion`, `standby_slots` | the word of a failover manager; own events that wait for a standby |
//! | `settings` | settings of replication connections and of the worker |
//! | `gateway` | functions that `gundb run` calls for the peers that it serves |
//! | `courier` | bundles transported by other means |
//! | `buffer` | imported bundles that arrived too early |
//! | `status` | lag, waiting, statistics |
//! | `delivery` | unsent and stranded events |
//! | `flush` | waiting until events are applied, or on a disk |
//! | `durability` | holding answers back until synchronous standbys have caught up |
//! | `compare` | comparing the contents of this site and a peer |
//! | `copy_detection` | decides whether a restored copy may exchange events beside its original |
//! | `identity` | turns a copy into a site of its own |

pub mod alerts;
mod buffer;
pub mod compare;
pub mod copy_detection;
pub mod courier;
pub mod delivery;
pub mod durability;
pub mod flush;
pub mod gateway;
mod identity;
mod incoming;
pub mod keyring;
pub mod lanes;
pub mod link_configuration;
pub mod listening;
pub mod peer;
mod promotion;
pub mod reports;
pub mod rights;
pub mod session;
pub mod settings;
pub mod signatures;
pub mod standby_slots;
pub mod status;
pub mod store;
mod stream_tables;
pub mod url;

pub use courier::open_kept;
pub use incoming::limits;
pub use peer::pause;
pub use stream_tables::create_missing_tables;
pub use url::is_dialled;
