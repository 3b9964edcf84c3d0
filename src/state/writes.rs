//! Shared memory: a number that changes whenever a transaction of a database has written.
//!
//! Must hold: a transaction is noted after its commit is visible. So whoever reads the number and then takes a snapshot
//! either sees a write, or finds another number later. A busy database only reads it, since it stays odd until somebody
//! looks.

use std::sync::atomic::AtomicU64;
use std::sync::atomic::Ordering::SeqCst;

#[derive(Default)]
pub struct Writes(AtomicU64);

impl Writes {
    pub fn note(&self) {
        if self.0.load(SeqCst).is_multiple_of(2) {
            self.0.fetch_or(1, SeqCst);
        }
    }

    /// Returns the number, which stays until the next write.
    pub fn look(&self) -> u64 {
        let before = self.0.try_update(SeqCst, SeqCst, |number| Some(number.next_multiple_of(2)));
        before.unwrap_or_else(|number| number).next_multiple_of(2)
    }

    /// Returns the number without a promise that the next write changes it. It equals one of `look` only if none came.
    pub fn peek(&self) -> u64 {
        self.0.load(SeqCst)
    }
}
