//! gundb's SQL types.
//!
//! | file | types |
//! |---|---|
//! | `coordinates` | hlc, lane, chain, dot and clock |
//! | `builtin` | comparisons of hlc, lane and chain |
//! | `crdt` | values that merge |

mod builtin;
mod coordinates;
pub mod crdt;

pub use coordinates::{malformed, malformed_binary, received, stream_name};
