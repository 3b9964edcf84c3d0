//! The SQL functions of retention. [`gundb_site::dropping`] drops events, and [`gundb_site::cutting`] makes cuts.
//!
//! | file | contents |
//! |---|---|
//! | `setting` | `set_retention`, `approve_deletion`, `close_history`, `accept_gap` and `retire_site` |
//! | `kept` | `keep_view`, and the other functions for kept and partial views |
//! | `status` | `gundb.retention` and the health check |

mod kept;
mod setting;
pub mod status;

pub use setting::refuse_if_relied_on;
