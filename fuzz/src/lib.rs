//! Fuzz targets. `main.rs` gives one of them to libFuzzer, and `tests/replay.rs` runs all on their stored inputs.

mod node;
mod targets;

pub use targets::{TARGETS, Target};
