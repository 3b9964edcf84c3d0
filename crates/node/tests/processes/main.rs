//! Real processes over loopback and directories: `gundb run`, `gundb sync --once`, `gundb peer`, and the console.

mod application;
mod browser;
mod carried;
mod console;
mod daemons;
#[path = "../program/mod.rs"]
mod program;
mod reports;
mod silence;
mod site;
mod trust;
