//! The commits that other sites will rely on, and that did not wait for synchronous standbys: acknowledgements, keys,
//! and other events of processes that exchange events.

use crate::pg::wal::Lsn;

/// The promises of one database since the server's start. Earlier ones count as unconfirmed too: a crash ends every
/// wait for a standby.
#[derive(Clone, Copy, Default)]
pub struct Promises {
    /// Number of those whose commit has begun, and of those whose transaction has ended.
    begun: u64,
    ended: u64,
    /// A value of `begun`, and a position in the log after that many commits.
    flushed: Option<(u64, Lsn)>,
}

impl Promises {
    /// Counts a commit before it can be seen.
    pub fn begin(&mut self) {
        self.begun += 1;
    }

    pub fn end(&mut self) {
        self.ended += 1;
    }

    /// Returns a position in the log after all promises, if one is known.
    pub fn position(&self) -> Option<Lsn> {
        self.flushed.filter(|(count, _)| *count == self.begun).map(|(_, position)| position)
    }

    /// Records the end of the log, which was read after the state was `before`.
    pub fn note_flush(&mut self, before: Promises, position: Lsn) {
        if before.begun == before.ended {
            self.flushed = Some((before.begun, position));
        }
    }
}
