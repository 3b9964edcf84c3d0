//! A pause after each small bundle in one direction, so that the changes of some seconds share the next one.

use crate::session::has_come;
use crate::session::sender::bytes_of;
use gundb_core::bundle::Bundle;

/// Bytes from which a bundle gains little by more events.
const SMALL_BYTES: u64 = 256 << 10;
/// Maximum time without pauses for somebody who waits. A busy link is never quiet.
const HURRY_MS: u64 = 10_000;

#[derive(Debug, Clone, Copy, Default)]
pub(super) struct Gathering {
    pause_ms: u64,
    until_ms: Option<u64>,
    /// Set while somebody waits for everything, with the time of the first bundle since.
    hurry: Option<Option<u64>>,
}

impl Gathering {
    /// Returns the state at the start of a session, whose first exchange has no pauses.
    pub fn new(pause_ms: u64) -> Gathering {
        Gathering { pause_ms, until_ms: None, hurry: Some(None) }
    }

    pub fn hurry(&mut self) {
        *self = Gathering::new(self.pause_ms);
    }

    /// Notes that everything was exchanged.
    pub fn quiet(&mut self) {
        self.hurry = None;
    }

    pub fn passed(&mut self, bundle: &Bundle, backlog: u64, now_ms: u64) {
        if self.pause_ms == 0 || bundle.transactions.is_empty() {
            return;
        }
        self.hurry.take_if(|since| has_come(*since.get_or_insert(now_ms) + HURRY_MS, HURRY_MS, now_ms));
        let bytes: u64 = bundle.transactions.iter().flat_map(|transaction| &transaction.events).map(bytes_of).sum();
        let pauses = self.hurry.is_none() && backlog == 0 && bundle.part.is_none() && bytes < SMALL_BYTES;
        self.until_ms = pauses.then_some(now_ms + self.pause_ms);
    }

    /// Returns the end of the pause, if there is one now.
    pub fn until(&self, now_ms: u64) -> Option<u64> {
        self.until_ms.filter(|until_ms| !has_come(*until_ms, self.pause_ms, now_ms))
    }

    /// Returns whether a pause holds a call back now, and forgets one that is over.
    pub fn holds(&mut self, now_ms: u64) -> bool {
        self.until_ms = self.until(now_ms);
        self.is_pausing()
    }

    /// Returns the last answer of [`Gathering::holds`], or true if a pause has begun since.
    pub fn is_pausing(&self) -> bool {
        self.until_ms.is_some()
    }
}
