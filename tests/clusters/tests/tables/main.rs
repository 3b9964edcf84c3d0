//! Tracked tables that several sites write to.

mod blank_copies;
mod locks;
#[path = "../nodes/mod.rs"]
mod nodes;
mod random;
mod restores;
mod reviews;
mod schemas;
mod script;
#[path = "../scripted/mod.rs"]
mod scripted;
mod self_check;
mod sources;

use scripted::{carry, eventually, meet, meet_for_keys, until};
