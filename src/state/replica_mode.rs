//! Marks the rows that apply writes itself, which pass the stamp trigger unchanged.

use crate::error::Result;
use crate::pg::executor;
use crate::pg::guc::ReplicaRole;
use pgrx::pg_sys::Oid;
use std::cell::Cell;

thread_local! {
    /// Stream table that is being written to, and the trigger depth of the writer.
    static REPLICA_MODE: Cell<Option<(Oid, i32)>> = const { Cell::new(None) };
}

/// Returns whether the stamp trigger is looking at a row written by apply. Rows that a user's trigger appends meanwhile
/// are not, since they are nested deeper.
pub fn is_replicated_write(table: Oid) -> bool {
    REPLICA_MODE.get().is_some_and(|writer| writer == (table, executor::trigger_depth() - 1))
}

/// Runs `f`, which writes events of other sites to a stream's table.
///
/// As in PostgreSQL's logical replication, only triggers that are enabled as ALWAYS or REPLICA fire, which gundb's are.
/// User triggers have already seen the event where it was appended.
pub fn in_replica_mode<T>(table: Oid, f: impl FnOnce() -> Result<T>) -> Result<T> {
    struct Reset(Option<(Oid, i32)>);
    impl Drop for Reset {
        fn drop(&mut self) {
            REPLICA_MODE.set(self.0);
        }
    }
    let _role = ReplicaRole::assume();
    let _reset = Reset(REPLICA_MODE.replace(Some((table, executor::trigger_depth()))));
    f()
}
