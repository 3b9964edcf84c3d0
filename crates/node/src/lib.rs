//! The edge node of gundb: the streams, folds, bundles and sessions of a PostgreSQL site, in one key-value file and a
//! few megabytes of memory.
//!
//! Begin at [`Edge`]. The modules without a link are internal. The default feature `cli` adds the last four.
//!
//! | module | contents |
//! |---|---|
//! | [`store`] | the edge store, on redb |
//! | [`view`] | its views |
//! | [`typed`] | events and rows as Rust values |
//! | [`error`] | errors, with hints and exit codes |
//! | [`progress`] | progress of long operations |
//! | `site` | one interface to an edge store and to a PostgreSQL site |
//! | `peers` | sessions and couriers with other sites, and the daemon that runs them |
//! | `durable` | directory entries that survive a power cut |
//! | `advice` | options for the tables of an application, from their histories; profiles |
//! | `command` | the command line |
//! | `http` | the service for applications over HTTP, and the socket in the store |
//! | `web` | the console, pages for a browser |
//!
//! Clocks, folds, bundles and sync are not implemented here, but in `gundb_core`.
#![forbid(unsafe_code)]
#![cfg_attr(not(feature = "cli"), allow(dead_code, reason = "some items serve only the program"))]
#![cfg_attr(not(test), deny(clippy::unwrap_used, clippy::expect_used))]

#[cfg(feature = "cli")]
mod advice;
#[cfg(feature = "cli")]
#[doc(hidden)]
pub mod command;
mod durable;
pub mod error;
#[cfg(feature = "cli")]
#[doc(hidden)]
pub mod http;
#[doc(hidden)]
pub mod peers;
pub mod progress;
#[doc(hidden)]
pub mod site;
pub mod store;
pub mod typed;
pub mod view;
#[cfg(feature = "cli")]
#[doc(hidden)]
pub mod web;

pub use error::{Error, Kind, Result};
pub use gundb_core::health::{Finding, Status};
#[doc(inline)]
pub use peers::{embedded::Exchange, join::JoinOptions, sync::Outcome};
pub use store::{Appended, Durability, Edge, New, Options};

/// The examples of `docs/rust.md` run as tests.
#[cfg(doctest)]
#[doc = include_str!("../../../docs/rust.md")]
struct LibraryPage;
