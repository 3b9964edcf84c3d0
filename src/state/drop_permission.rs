//! Permission to drop and truncate gundb's tables, which the hooks and triggers refuse to everybody but gundb itself.

use crate::error::Result;
use std::cell::Cell;

thread_local! {
    static ALLOWED: Cell<bool> = const { Cell::new(false) };
}

/// Runs `f` with permission to drop streams.
pub fn allowed<T>(f: impl FnOnce() -> Result<T>) -> Result<T> {
    struct Reset(bool);
    impl Drop for Reset {
        fn drop(&mut self) {
            ALLOWED.set(self.0);
        }
    }
    let _reset = Reset(ALLOWED.replace(true));
    f()
}

/// Returns whether gundb itself is truncating or dropping streams.
pub fn is_allowed() -> bool {
    ALLOWED.get()
}
