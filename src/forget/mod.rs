//! Orders to forget, and acknowledgements. [`gundb_core::forget`] and [`gundb_core::members`] decide.
//!
//! Must hold: one transaction at a time changes the events of a stream, and none while a view of it is built. An event
//! is shortened in the transaction that stores it or its order, or else listed as pending.
//!
//! | file | contents |
//! |---|---|
//! | `log` | this database, as core reads and changes it |
//! | `arrival` | orders and events that have arrived |
//! | `request` | SQL functions for a stream's owner |
//! | `reach` | everything that one key reaches |
//! | `moved` | the other scopes of a row |
//! | `all` | SQL functions that list and forget all that a key reaches |
//! | `referring` | the tables that keep an order open |
//! | `claims` | the rows that have had a value to which others refer |
//! | `taken`, `reparented` | the rows that a call takes; those among them that have got another parent |
//! | `undone` | calls that were undone for some of their streams only |
//! | `members` | acknowledgements, `gundb.forgotten`, receipts and the health checks |

mod all;
pub mod arrival;
mod claims;
pub mod log;
pub mod members;
mod moved;
mod reach;
pub mod referring;
pub mod reparented;
mod request;
mod taken;
mod undone;
