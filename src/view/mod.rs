//! Views: tables of current state, maintained in the transaction that appends.
//!
//! [`gundb_core::fold`] defines a row. [`gundb_core::view`] decides what an event does to it, which keys merge events
//! and which are folded again. This module finds events, locks and reads states, and writes rows.
//!
//! | file | contents |
//! |---|---|
//! | `table` | a view as a backend knows it |
//! | `batch` | stored events as a view reads them |
//! | `contexts` | lookup of what authors had seen |
//! | `cost` | cost of maintenance |
//! | `maintain` | the trigger that folds own events into the views |
//! | `applied` | events of other sites, folded into the views |
//! | `merge` | a batch, merged into the rows |
//! | `fold` | the events of a key that count, when it is folded again |
//! | `write` | writing of states and rows |
//! | `constraint_errors` | rows that the view's table refuses |
//! | `reverts` | the effect of reverts on keys |
//! | `subtraction` | reverts and copies in views of sums, without a scan |
//! | `replaced` | events that an order to forget has shortened |
//! | `reducer_merge` | a batch, merged into the states of a reducer |
//! | `reducer` | calls of a user's reducer |
//! | `key_locks` | locking of the keys that a batch changes |
//! | `duplicate_ids` | ids that have several dots |
//! | `deferred` | deferred updates: events whose key was busy |
//! | `left_out` | warnings about events that a view leaves out |
//! | `ignored` | notes of ignored events, for health |
//! | `states` | the stored state of each key: locked, read, written |
//! | `notes` | members of `count(DISTINCT)`, and rows that cannot be computed |
//! | `primary_key_table` | tables with one row per key, accessed without plans |
//! | `fast_path` | fast path for events of one key |
//! | `build` | a whole view, built from its events; checks and retries |
//! | `online_build` | online build of new states |
//! | `compare` | comparison of rows with states |
//! | `check`, `key_index` | steps of the self-check; an index in memory for keys that the stream has none for |
//! | `check_cursor`, `difference` | position and findings of a self-check, also of tracked tables |
//! | `lock` | short exclusive locks |
//! | `declare` | SQL functions that create and drop views |
//! | `query` | a query under this site's names, time zones and collation |
//! | `shared` | this site's views for the shared definitions |
//! | `rebuild`, `alter` | SQL functions that rebuild views and change their columns and their `begin` |
//! | `upcast` | SQL functions for upcasts, and rebuilds of the views that they affect |
//! | `kept` | the rows that dropped events have left |
//! | `heap_writer` | rows written without plans, into tables that the user has not extended |
//! | `as_of` | a view as of an earlier time |
//! | `history` | the history of a row |
//! | `conflict` | conflicts between authors who had not seen each other's changes |
//! | `guard` | the trigger that protects a view's table from writes |

mod alter;
mod applied;
pub mod as_of;
pub mod batch;
pub mod build;
pub mod check;
pub mod check_cursor;
mod compare;
pub mod conflict;
mod constraint_errors;
pub mod contexts;
pub mod cost;
pub mod declare;
mod deferred;
pub mod difference;
pub mod duplicate_ids;
mod fast_path;
pub mod fold;
mod guard;
mod heap_writer;
pub mod history;
pub mod ignored;
pub mod kept;
mod key_index;
mod key_locks;
pub mod left_out;
pub mod lock;
mod maintain;
mod merge;
mod notes;
pub mod online_build;
mod primary_key_table;
pub mod query;
pub mod rebuild;
mod reducer;
mod reducer_merge;
mod reduction;
mod replaced;
mod reverts;
pub mod shared;
mod states;
mod subtraction;
pub mod table;
pub mod upcast;
mod write;

pub use applied::{apply_all_deferred, bring_in};
pub use build::empty;
pub use declare::refuse_unfit;
pub use maintain::{after_insert, fold_appended, postponed};
pub use replaced::{is_behind, refold_keys, replace_events};
pub use table::changed as table_changed;
