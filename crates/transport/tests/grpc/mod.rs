//! gRPC over loopback, with servers that have no store: sessions, and the service for applications.
#![cfg(feature = "grpc")]

mod application;
#[cfg(feature = "http")]
mod http;
mod proxy;
mod sessions;
mod site;
