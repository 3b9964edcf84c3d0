//! Real processes over loopback and directories: `gundb run`, `gundb sync --once`, `gundb peer`, and the console.

mod application;
mod beside_daemon;
mod browser;
mod carried;
mod console;
mod daemons;
mod definitions;
mod embedded;
mod forgetting;
mod health;
mod http;
mod http_client;
mod http_guards;
mod reports;
mod retention;
mod selections;
mod silence;
mod site;
mod trust;
