//! Peers over stores in memory: gRPC sessions over loopback, and couriers through directories and commands.

mod channel;
mod couriers;
mod replaced;
mod sessions;
mod store;
