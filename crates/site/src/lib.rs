//! The procedures of a site, and their timers. PostgreSQL sites, edge nodes and the simulator all run these.
//!
//! Core decides; a procedure reads what a decision needs, asks core, and makes the changes in the right order. It does
//! so over a [`Backend`], within one transaction that the host has begun. [`Upkeep`] says which procedure is due.
//! Locks, snapshots, privileges and the codes of errors stay with the host. Nothing here does I/O or reads a clock.
//!
//! | module | contents |
//! |---|---|
//! | `backend` | the interface of a site's storage |
//! | [`definitions`] | the event types and the names of sites that are in force |
//! | [`append`], [`revert`] | the checks of a new event; the plan of a revert |
//! | [`delivery`] | the account of unsent and stranded events |
//! | [`scopes`] | the groups of scopes, and what an invitation gives |
//! | [`retention`] | setting a retention, accepting a gap, acknowledging for other sites |
//! | [`dropping`] | moving the window of views, and deleting the events before it |
//! | [`kept`] | views that keep what dropped events gave |
//! | [`read_copies`] | views of a tracked table that lack the default of an added column |
//! | [`versions`] | the versions of keys whose events were dropped |
//! | [`cutting`] | making and following the cuts of a tracked table, at a site that has its rows |
//! | [`orders`] | carrying out orders to forget, recalls, acknowledging |
//! | [`revocations`] | telling of revocations, and reverting revoked events |
//! | `step` | the procedures that a site runs by itself, one transaction each |
//! | `upkeep` | the duties, which order these steps |
//! | `timer` | the time of a duty |
#![forbid(unsafe_code)]
#![warn(missing_docs)]
#![cfg_attr(not(test), deny(clippy::unwrap_used, clippy::expect_used, clippy::indexing_slicing))]

pub mod append;
mod backend;
pub mod cutting;
pub mod definitions;
pub mod delivery;
pub mod dropping;
pub mod kept;
pub mod orders;
pub mod read_copies;
pub mod retention;
pub mod revert;
pub mod revocations;
pub mod scopes;
mod step;
mod timer;
mod upkeep;
pub mod versions;

pub use backend::{Backend, ViewWindow};
pub use step::{Duty, Outcome, Step};
pub use timer::Timer;
pub use upkeep::{Host, Pace, Upkeep};
