//! Size limits of messages.

use crate::limits::TYPE_BYTES_MAX;

/// Limits that are checked before a message is decoded. A message beyond any of them is an error, whatever it contains.
///
/// They bound the memory that decoding allocates, whatever the bytes are. With the default limits that is
///
/// - the message before compression, once: 72 MiB, and as much again for the texts of its events;
/// - its columns, of 22 entries for an event at most, each 8 bytes and three times that while it is read: 50 MiB;
/// - 216 bytes for an event, 56 for a transaction, and a type for each event: 26 MiB, and 25 MiB of the longest types;
/// - 32 bytes for an entry of a clock, and 320 more for each site and stream that begins a list of them: 366 MiB.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct WireLimits {
    /// Maximum bytes of a message before compression.
    pub bytes_max: u64,
    /// Maximum number of transactions in a bundle.
    pub transactions_max: u64,
    /// Maximum number of events in a bundle, in all its transactions.
    pub events_max: u64,
    /// Maximum bytes of an event's key, data and meta together.
    pub event_bytes_max: u64,
    /// Maximum bytes of an event's type.
    pub kind_bytes_max: u64,
    /// Maximum number of sites, streams, runs, lanes, types and epochs in a bundle: of each.
    pub entries_max: u64,
    /// Maximum number of entries in all clocks of a message together.
    pub clock_entries_max: u64,
    /// Maximum number of [origins](crate::Clock::origins) in all clocks of a message together.
    pub clock_origins_max: u64,
    /// Maximum number of entries of a clock that the hello of a session has whole, if the peer can do without.
    pub whole_clock_max: u64,
    /// Maximum number of patterns in all filters of a hello together.
    pub patterns_max: u64,
    /// Maximum number of refused events in a receipt.
    pub refusals_max: u64,
    /// Maximum bytes of a text for people, such as a name or a reason.
    pub text_bytes_max: u64,
}

impl WireLimits {
    /// Returns limits for events of at most this size: they allow a bundle with one such event.
    pub const fn for_events_of(event_bytes_max: u64) -> WireLimits {
        WireLimits {
            // Leave room for the clocks and the tables of a bundle with one event.
            bytes_max: event_bytes_max.saturating_add(8 << 20),
            transactions_max: 100_000,
            events_max: 100_000,
            event_bytes_max,
            kind_bytes_max: TYPE_BYTES_MAX as u64,
            entries_max: 100_000,
            clock_entries_max: 2_000_000,
            // Releases before 0.4.0 allow as many entries, and each may be an origin.
            clock_origins_max: 1_000_000,
            whole_clock_max: 1_000,
            patterns_max: 100_000,
            refusals_max: 100_000,
            text_bytes_max: 1_000,
        }
    }
}

impl Default for WireLimits {
    /// Returns limits for events as large as the default of `gundb.max_event_size` allows: 64 MB.
    fn default() -> WireLimits {
        WireLimits::for_events_of(64 << 20)
    }
}
