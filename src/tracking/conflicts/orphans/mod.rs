//! The account of foreign keys. Arriving events pass them by, so rows can lose their parents.
//!
//! Must hold: a table of any size is OK only if somebody has looked. Health reads a small one itself; the worker
//! watches a large one.
//!
//! | file | contents |
//! |---|---|
//! | `links` | the ways in which tables refer to each other, and the queries for their orphans |
//! | `excuse` | missing parents that are no fault of a merge |
//! | `changed_keys` | the rows whose new events need a check |
//! | `watch` | the worker's checks of a large table: by key, and by a daily walk |
//! | `health` | problems |

pub mod changed_keys;
mod excuse;
pub mod health;
mod links;
pub mod watch;
