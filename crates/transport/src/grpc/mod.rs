//! gRPC: sessions between sites, client and server, and the service for applications (`proto/session.proto`,
//! `proto/application.proto`).
//!
//! Invariants: a caller without a known token or certificate costs one connection for a few seconds and nothing else.
//! An authenticated caller that sends garbage, floods or never reads costs at most one message in each direction, and
//! only its own session ends. Every wait has a time limit.
//!
//! | module | contents |
//! |---|---|
//! | [`client`] | the client of sessions |
//! | [`server`] | the server |
//! | [`credentials`] | a caller's token and certificate |
//! | [`refusal`] | reasons for refusing a call, as gRPC statuses |
//! | [`session_service`] | one session on the server |
//! | [`application`] | the interface of the service for applications |
//! | [`calls`] | its limits and streams, which HTTP shares |
//! | `application_service` | that service over gRPC |
//! | `connection_limits` | limits on incoming connections |
//! | [`wire`] | code generated from the proto files |

pub mod application;
mod application_service;
pub mod calls;
pub mod client;
pub(crate) mod connection_limits;
pub mod credentials;
pub mod refusal;
pub mod server;
pub mod session_service;

/// Code generated from the proto files.
#[allow(clippy::all, clippy::pedantic, missing_docs, reason = "generated")]
pub mod wire {
    include!(concat!(env!("OUT_DIR"), "/gundb.v1.rs"));

    /// Descriptors for gRPC reflection.
    pub const SERVICES: &[u8] = include_bytes!(concat!(env!("OUT_DIR"), "/services.bin"));
}

pub use application::Application;
pub use client::dial;
pub use credentials::{Credentials, Token};
pub use refusal::{Refusal, RefusalKind};
pub use server::{ServerSettings, ServerTls, serve};
pub use session_service::{SessionHandler, SessionService};
