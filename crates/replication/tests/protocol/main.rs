//! The protocol between a few sites in memory, step by step. The simulator tests whole networks.

mod bridge;
mod couriers;
mod faults;
mod forwarding;
mod large_clocks;
mod link;
mod sessions;
mod sites;
#[path = "../../../core/tests/strategies/mod.rs"]
mod strategies;
mod versions;
