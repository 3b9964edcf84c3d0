//! Tracked tables that several sites write to.

mod blank_copies;
mod locks;
mod random;
mod restores;
mod reviews;
mod schemas;
mod script;
mod self_check;
mod sources;

use crate::scripted::{carry, eventually, meet, meet_for_keys, until};
