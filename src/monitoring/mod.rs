//! Statistics and status for troubleshooting, used by `gundb.health` and the other monitoring views.
//!
//! Must hold: no function waits long for a lock. A value that cannot be read is NULL, with the reason beside it, or an
//! error that names the lock's holder. It is never silently too small.

mod consumers;
mod events;
mod health;
mod streams;
mod tables;
mod views;

pub use health::finding_row;
pub use tables::{ensure_exchangeable, ensure_readable, may_quote, reads_all_of, sees_all, why_unreadable};
