//! Transports to a peer, one feature each.
//!
//! Invariants: nothing that happens on the network causes a panic or an endless wait, and no secret appears in an error
//! or in printed output. Bundles are opaque bytes here; `gundb-core` interprets them. This crate must not touch
//! PostgreSQL's memory or call its functions, because it runs beside the main thread of a server process.
//!
//! | module | contents |
//! |---|---|
//! | [`url`] | a peer's URL, for every transport |
//! | [`session`] | live exchanges: the traits of a session and its calls |
//! | [`supervisor`] | when to dial a peer, to call it once more, and to pause it |
//! | [`fault`] | reasons why there is no session |
//! | [`courier`] | store-and-forward exchanges: the traits that parcels are written and read through |
//! | [`postgres`] | sessions over SQL with another site's PostgreSQL (feature `postgres`) |
//! | [`grpc`] | sessions over gRPC, client and server, and the service for applications (feature `grpc`) |
//! | [`http`] | connections of applications over HTTP (feature `http`) |
//! | [`file`] | parcels in a directory (feature `file`) |
//! | [`exec`] | parcels through a command (feature `exec`) |

pub mod courier;
#[cfg(feature = "exec")]
pub mod exec;
pub mod fault;
#[cfg(feature = "file")]
pub mod file;
#[cfg(feature = "grpc")]
pub mod grpc;
#[cfg(feature = "http")]
pub mod http;
#[cfg(feature = "postgres")]
pub mod postgres;
#[cfg(any(feature = "postgres", feature = "grpc"))]
mod secret_file;
pub mod session;
pub mod supervisor;
pub mod url;
