//! Dropping of old events. [`gundb_core::retention`] decides.
//!
//! | file | contents |
//! |---|---|
//! | `setting` | `set_retention`, `close_history` and `accept_gap` |
//! | `cutting` | making the cuts of a table, and following them |
//! | `dropping` | moving the window of views, and deleting events |
//! | `status` | `gundb.retention` and the health check |

pub mod cutting;
pub mod dropping;
mod setting;
mod status;

pub use setting::refuse_if_relied_on;
