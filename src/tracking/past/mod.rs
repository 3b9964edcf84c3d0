//! The history of a table: read, undone, forgotten, and compared with the rows.
//!
//! | file | contents |
//! |---|---|
//! | `histories` | events, read by key |
//! | `recent_events` | only the last ones of a key |
//! | `earlier_states` | earlier states |
//! | `revert` | reverts, applied to the table |
//! | `forget` | orders to forget a row |
//! | `untracked_tables` | tables that are no longer tracked, and may have forgotten rows |
//! | `inspect` | an operator's questions: which tables there are, and whether they match their events |
//! | `self_check` | the steps of the self-check |
//! | `mend` | the end of its differences |

pub mod earlier_states;
pub mod forget;
pub mod histories;
pub mod inspect;
pub mod mend;
pub mod recent_events;
pub mod revert;
pub mod self_check;
pub mod untracked_tables;
