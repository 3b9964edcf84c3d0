//! In-memory state, by its lifetime.
//!
//! | file | lifetime |
//! |---|---|
//! | `shared`, `mailbox`, `writers`, `preload` | from start to stop of the server, in shared memory |
//! | `transaction`, `changes`, `event_cache` | a transaction |
//! | `appending`, `drop_permission` | a statement |
//! | `stream` | until a stream's table changes |
//! | `place` | until the database is restored, copied or promoted |
//! | `deferred` | flags that say whether deferred work may exist |

pub mod appending;
pub mod changes;
pub mod deferred;
pub mod drop_permission;
pub mod event_cache;
pub mod mailbox;
pub mod place;
pub mod preload;
pub mod shared;
pub mod stream;
pub mod transaction;
pub mod writers;
