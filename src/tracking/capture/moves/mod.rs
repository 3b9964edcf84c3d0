//! Moves: a change of a row's key, scope or partition, which is a delete and an insert with paired ids.
//!
//! Must hold: nothing is copied from one place of a row to the other but by the mover's own transaction.
//!
//! | file | contents |
//! |---|---|
//! | `mover` | the site that moves a row: what it refuses, and the clashes that it takes along |
//! | `trail` | the way from one half of a move to the other, and to the row |
//! | `revert` | reverts of both halves |

pub mod mover;
pub mod revert;
pub mod trail;
