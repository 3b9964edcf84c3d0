//! Marks events that gundb itself appends by a statement: those of tracked tables, and orders to forget.

use crate::error::Result;
use crate::pg::executor;
use pgrx::pg_sys::Oid;
use std::cell::Cell;

thread_local! {
    /// The stream's table to which events are being appended, and the trigger depth of the writer.
    static APPENDING: Cell<Option<(Oid, i32)>> = const { Cell::new(None) };
}

/// Returns whether a trigger of a stream's table fires for events that are appended here. Those that a user's trigger
/// appends meanwhile are nested deeper.
pub fn is_appending(table: Oid) -> bool {
    APPENDING.get() == Some((table, executor::trigger_depth() - 1))
}

/// Runs `f`, which appends such events.
pub fn appending<T>(table: Oid, f: impl FnOnce() -> Result<T>) -> Result<T> {
    struct Reset(Option<(Oid, i32)>);
    impl Drop for Reset {
        fn drop(&mut self) {
            APPENDING.set(self.0);
        }
    }
    let _reset = Reset(APPENDING.replace(Some((table, executor::trigger_depth()))));
    f()
}
