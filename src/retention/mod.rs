//! The SQL functions of retention, and the cuts of tables. [`gundb_site::dropping`] drops events.
//!
//! | file | contents |
//! |---|---|
//! | `setting` | `set_retention`, `close_history` and `accept_gap` |
//! | `cutting` | making the cuts of a table, and following them |
//! | `status` | `gundb.retention` and the health check |

pub mod cutting;
mod setting;
pub mod status;

pub use setting::refuse_if_relied_on;
