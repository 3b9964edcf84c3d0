//! The tests of the crate, as one program. The procedures over a whole backend run in the simulator.

mod definitions;
mod upkeep;
