//! The synchronization protocol of two sites, without I/O: after a session each holds the events that the other holds.
//!
//! A `Sender` knows what its peer holds and what its own streams contain, and makes bundles. A `Receiver` checks
//! whether each bundle that arrives may be applied, and answers with a receipt. Each direction of a session is such a
//! pair, whichever end opened the connection.
//!
//! Invariants: a sender sends every event that the link carries and that the receiver lacks, a cause before its
//! effects. It never makes the receiver wait for an event that it cannot send itself. A lost bundle is noticed before
//! anything that depends on it is applied. No event is left out because the receiver's own site wrote it.
//!
//! | module | contents |
//! |---|---|
//! | [`sender`] | the sending end of a direction |
//! | `large`, `pace` | a transaction that it sends in parts; the size of its bundles |
//! | [`receiver`] | the receiving end of a direction |
//! | `delivery`, `intake` | its requests to the store; its account of a transfer |
//! | `gathering` | pauses after small bundles |
//! | [`client`] | the client end of a session |
//! | `exchange` | the client's state of one session |
//! | [`server`] | the server end of a session |
//! | [`abridgement`] | hellos that leave out most of a large clock |
//! | [`negotiation`] | the choice of the channel, and its handshake |
//! | [`handshake`] | the admission of the peer, and the guard of what follows |
//! | [`bridge`] | a bridge between two server ends |
//! | `client_session`, `server_session` | the two ends over a store, with messages as bytes |

pub mod abridgement;
pub mod bridge;
pub mod client;
pub(crate) mod client_session;
mod delivery;
mod exchange;
mod gathering;
pub mod handshake;
mod intake;
mod large;
pub mod negotiation;
mod pace;
mod progress;
pub mod receiver;
pub mod sender;
pub mod server;
pub(crate) mod server_session;

// Earlier names.
pub use client as dialler;
pub use server as answerer;

/// Maximum of the option `gather`. Longer pauses would look like a peer that is silent or falls behind.
pub const GATHER_SECONDS_MAX: u64 = 60;

/// Returns whether a moment has come that was set `ahead_ms` ahead. If it seems further ahead than that, the wall clock
/// went back since, and the moment counts as come.
fn has_come(at_ms: u64, ahead_ms: u64, now_ms: u64) -> bool {
    now_ms >= at_ms || at_ms > now_ms.saturating_add(ahead_ms)
}
