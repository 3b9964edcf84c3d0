//! Connections of applications over HTTP/1.1: by TCP, with or without TLS, or by a Unix socket. The node has the
//! routes.
//!
//! Invariants: connections by TCP have the limits of gRPC. A caller that stops reading loses its connection.
//!
//! | module | contents |
//! |---|---|
//! | `server` | accepts and serves connections |
//! | `tls` | the configuration of TLS |
//! | `write_timeout` | ends connections that are not read |

mod server;
mod tls;
mod write_timeout;

pub use server::{Connection, Listener, serve};
