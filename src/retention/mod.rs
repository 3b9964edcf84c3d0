//! The SQL functions of retention. [`gundb_site::dropping`] drops events, and [`gundb_site::cutting`] makes cuts.
//!
//! | file | contents |
//! |---|---|
//! | `setting` | `set_retention`, `approve_deletion`, `close_history`, `accept_gap` and `retire_site` |
//! | `status` | `gundb.retention` and the health check |

mod setting;
pub mod status;

pub use setting::refuse_if_relied_on;
