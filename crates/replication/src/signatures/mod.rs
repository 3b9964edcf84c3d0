//! Signed events in bundles. [`gundb_trust::signatures`] has the proofs, and says which keys count.
//!
//! A sender signs its own events as it sends them, and passes on the proofs that it has stored with the events of
//! others. A receiver verifies before it judges, and stores the proofs in the transaction that stores the events.
//!
//! | module | contents |
//! |---|---|
//! | `attachment` | the signatures of a bundle as bytes |
//! | `log` | the interface of a store, and the leaves of its events |
//! | `block` | stored proofs |
//! | `signer` | the proofs for a page |
//! | `proven` | the proofs of a delivery that verify |
//! | `verifier` | the transactions of a delivery that may be judged |

mod attachment;
mod block;
mod log;
mod proven;
mod signer;
mod verifier;

pub use attachment::Signatures;
pub use block::{before_dropping, before_removal};
pub use log::{Evidence, Mark, SignedLog, Writes};
pub use signer::{Signer, before_new_identity};
pub use verifier::Verifier;
