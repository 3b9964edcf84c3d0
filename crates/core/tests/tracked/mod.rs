//! Tracked tables: rows against a specification, conflicts, clashes and blocks of keys.

mod clash_rounds;
mod clashes;
mod conflicts;
mod holdovers;
mod key_blocks;
mod layouts;
mod network;
mod own_keys;
mod returned;
mod rows;
mod specification;
mod steps;

/// Returns the seeds of a test: `usual` many, or as many as `GUNDB_SEEDS` says.
fn seeds(usual: u64) -> std::ops::RangeInclusive<u64> {
    1..=std::env::var("GUNDB_SEEDS").ok().and_then(|seeds| seeds.parse().ok()).unwrap_or(usual)
}
