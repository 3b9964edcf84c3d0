//! Real PostgreSQL servers for tests.
//!
//! - [`machine`]: a simulated clock and disk;
//! - [`postgres`]: installations of PostgreSQL and their programs;
//! - [`cluster`]: one server;
//! - [`template`]: the data directory that a server begins with;
//! - [`daemon`]: a `gundb run` process;
//! - [`session`]: SQL sessions whose errors are compared by SQLSTATE;
//! - [`proxy`]: the connection between two servers, which can fail;
//! - [`events`]: checks of a stream's lanes, and a record of the events that sessions saw;
//! - [`history`]: a checker for causal consistency;
//! - [`sites`]: several connected sites;
//! - [`subject`]: a session that must survive bad input;
//! - [`wire`]: certificates, and a TCP proxy with latency;
//! - [`polling`]: pauses between the checks of a condition;
//! - [`seed`]: reproducible random numbers.
//!
//! Invariants: a test ends the servers that it started and signals no other process. It writes only into temporary
//! directories, which are deleted with it. When a test fails, the end of its server's log is printed.

pub mod cluster;
pub mod daemon;
pub mod events;
pub mod history;
pub mod machine;
pub mod polling;
pub mod postgres;
pub mod proxy;
pub mod seed;
pub mod session;
pub mod sites;
pub mod subject;
pub mod template;
pub mod wire;

pub use cluster::{Cluster, Stop};
pub use postgres::Postgres;
pub use session::Session;
