//! Sessions over SQL with another site's PostgreSQL.
//!
//! | module | contents |
//! |---|---|
//! | [`url`] | a peer's URL, with libpq's parameters |
//! | [`passfile`] | passwords from libpq's password file |
//! | [`tls`] | TLS with the meaning of libpq's `sslmode` |
//! | [`certificate`] | names and validity of certificates that webpki does not accept |
//! | [`link`] | one connection: dialling, settings, calls |
//! | `keepalive` | the timeouts with which the kernel detects a vanished peer |
//! | `watchdog` | notices a server that hangs |
//! | [`local_database`] | this site's own database, as used by `gundb run` |
//! | [`bounded`] | a limit on the length of incoming messages |
//! | `fault` | the meaning of a connection's errors |
//! | [`network`] | the thread that runs all connections |

pub mod bounded;
pub mod certificate;
mod fault;
mod keepalive;
pub mod link;
pub mod local_database;
pub mod network;
pub mod passfile;
pub mod tls;
pub mod url;
mod watchdog;

pub use crate::fault::Fault;
pub use crate::session::Function;
pub use network::{Event, Link, Network, Refusal};
pub use url::{Target, UrlError};
