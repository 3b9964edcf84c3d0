//! Storage of a site's epochs: which number a stamp refers to, which epochs can be forgotten, and how the others are
//! packed.
//!
//! Invariant: an epoch that an event refers to, or may yet refer to, is kept with exactly the clock that it had. Only
//! the site that writes a run knows which of its epochs are unused; of all other runs every epoch is kept.

mod baseline;
mod block;
mod numbers;
mod past;

pub use baseline::Baselines;
pub use block::{EpochBlock, StoredEpoch, pack, repack};
pub use numbers::EpochNumbers;
pub use past::{hourly_before, kept_hourly, period_ms};
