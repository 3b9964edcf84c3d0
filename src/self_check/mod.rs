//! The [self-check](gundb_core::self_check) of tracked tables and views. `tracking::check` and `view::check` compare
//! rows with events; this module leads them through whole relations, and keeps what they find.
//!
//! Must hold: a row and its events are read under one snapshot. Nothing is mended unasked. No value is stored, and no
//! key that is forgotten.
//!
//! | file | contents |
//! |---|---|
//! | `chains` | the pass that finds events which are missing or were changed |
//! | `relation` | a tracked table or a view, open for checking |
//! | `walk` | a walk through one relation, step by step |
//! | `results` | the last walks: which are due, health, and this site's report |
//! | `functions` | SQL functions that check, list and mend |
//! | `verify` | the SQL function that recomputes the chains |

mod chains;
mod functions;
mod relation;
pub mod results;
mod verify;
pub mod walk;
