//! The tests of the simulators. They are one program, so that they are compiled and linked once.

mod cuts;
mod delivery;
mod fleet;
mod forget;
mod retention;
mod seeds;
mod signatures;
mod tables;
mod timers;
