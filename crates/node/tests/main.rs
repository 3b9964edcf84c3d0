//! The tests of the edge node and the command line. They are one program, so that they are compiled and linked once.

mod command;
mod configuration;
mod file_length;
mod kill;
mod misfortunes;
mod peers;
mod power;
mod processes;
mod program;
mod released;
mod restamp;
mod store;
mod support;
mod sync;
mod typed;
mod views;
