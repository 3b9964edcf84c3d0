//! The edge node of gundb: the streams, folds, bundles and sessions of a PostgreSQL site, in one key-value file and a
//! few megabytes of memory.
//!
//! | module | contents |
//! |---|---|
//! | [`store`] | the edge store, on redb |
//! | [`view`] | its views |
//! | [`site`] | the command line's view of a site: an edge store or a PostgreSQL site |
//! | [`typed`] | events and rows as Rust values |
//! | [`command`] | the command line |
//! | [`peers`] | sessions and couriers with other sites, and the daemon that runs them |
//! | [`http`] | the service for applications over HTTP, and the socket in the store |
//! | [`progress`] | progress of long operations |
//! | [`web`] | the console, pages for a browser |
//! | `durable` | directory entries that survive a power cut |
//! | [`error`] | errors, with hints and exit codes |
//!
//! Clocks, folds, bundles and sync are not implemented here, but in `gundb_core`.
#![forbid(unsafe_code)]
#![cfg_attr(not(test), deny(clippy::unwrap_used, clippy::expect_used))]

pub mod command;
mod durable;
pub mod error;
pub mod http;
pub mod peers;
pub mod progress;
pub mod site;
pub mod store;
pub mod typed;
pub mod view;
pub mod web;

pub use error::{Error, Kind, Result};
pub use store::{Appended, Durability, Edge, New, Options};

/// The examples of `docs/rust.md` run as tests.
#[cfg(doctest)]
#[doc = include_str!("../../../docs/rust.md")]
struct LibraryPage;
