//! In-memory state, by its lifetime.
//!
//! | file | lifetime |
//! |---|---|
//! | `shared`, `mailbox`, `writers`, `preload` | from start to stop of the server, in shared memory |
//! | `lane_heads`, `last_writers`, `change_log`, `promises`, `callers`, `unwritten` | the same |
//! | `listeners`, `promotion`, `view_costs`, `writes` | the same |
//! | `transaction`, `changes`, `partitions`, `event_cache`, `step` | a transaction |
//! | `appending`, `drop_permission`, `replica_mode` | a statement |
//! | `stream` | until a stream's table changes |
//! | `head_cache` | until a stream's events change |
//! | `epoch_cache` | until a rollback |
//! | `exchanging` | a process |
//! | `deferred` | flags that say whether deferred work may exist |

pub mod appending;
pub mod callers;
pub mod change_log;
pub mod changes;
pub mod deferred;
pub mod drop_permission;
pub mod epoch_cache;
pub mod event_cache;
pub mod exchanging;
pub mod head_cache;
pub mod lane_heads;
pub mod last_writers;
pub mod listeners;
pub mod mailbox;
pub mod partitions;
pub mod preload;
pub mod promises;
pub mod promotion;
pub mod replica_mode;
pub mod shared;
pub mod step;
pub mod stream;
pub mod transaction;
pub mod unwritten;
pub mod view_costs;
pub mod writers;
pub mod writes;
