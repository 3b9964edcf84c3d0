//! CRDT values: delta-state replicated data types (Almeida, Shoker, Baquero, "Delta State Replicated Data Types", 2018)
//! as plain values.
//!
//! Invariants: `merge` is commutative, associative and idempotent. A mutator only inflates, and merging the delta that
//! it returns into the old value gives the new one. Equal values have equal bytes and texts.
//!
//! A value identifies operations by its own [`Replica`]s and [`Tick`]s; it knows neither streams nor lanes.
//!
//! | file | contents |
//! |---|---|
//! | `replica` | a replica, and a tick: one operation of a replica |
//! | `causal_context` | the ticks that a value has seen |
//! | `ticks` | the live ticks of one key |
//! | `causal` | entries that live until an operation that has seen them removes them |
//! | `entry` | keys and contents of such entries |
//! | `kinds` | `mv set rw_set flag dw_flag map`: the causal kinds |
//! | `counter` | `gcounter`, `pncounter` |
//! | `bounded_counter` | `bcounter` |
//! | `register` | `lww` |
//! | `grow_only_set` | `gset` |
//! | `text` | JSON input and output |
//! | `value` | a value of any kind: bytes, text, merge, inspection |
//! | `merger` | many values merged into one |

mod bounded_counter;
mod causal;
mod causal_context;
mod counter;
mod entry;
mod grow_only_set;
mod kinds;
mod merger;
mod register;
mod replica;
mod text;
mod ticks;
mod value;

pub use crate::dictionary::Kind;
pub use bounded_counter::Bcounter;
pub use causal_context::CausalContext;
pub use counter::{Gcounter, Pncounter};
pub use grow_only_set::Gset;
pub use kinds::{DwFlag, Flag, Map, Mv, RwSet, Set};
pub use merger::Merger;
pub use register::Lww;
pub use replica::{Replica, ReplicaTextError, Tick};
pub use text::{CrdtTextError, TextProblem};
pub use value::{Crdt, CrdtValue, Inspection, Mismatch, State, UnknownKind};

/// Reason why a mutator changed nothing.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum MutationError {
    /// A counter, or the number of a replica's operations, would exceed 2^64 - 1.
    #[error("the counter would exceed 18446744073709551615")]
    Overflow,
    /// The replica's rights to a bounded counter do not cover the amount.
    #[error("{wanted} is more than the {available} that this replica may take: another replica can transfer some")]
    Rights {
        /// Amount to take or transfer.
        wanted: u64,
        /// Amount that the replica has the rights for.
        available: u64,
    },
    /// SQL text cannot contain NUL.
    #[error("a text cannot contain NUL characters")]
    Nul,
}
