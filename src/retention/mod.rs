//! The SQL functions of retention. [`gundb_site::dropping`] drops events, and [`gundb_site::cutting`] makes cuts.
//!
//! | file | contents |
//! |---|---|
//! | `setting` | `set_retention`, `close_history` and `accept_gap` |
//! | `status` | `gundb.retention` and the health check |

mod setting;
pub mod status;

pub use setting::refuse_if_relied_on;
