//! Epochs: the clocks that stand for the contexts of events.
//!
//! | file | contents |
//! |---|---|
//! | `baselines` | the table `gundb.epoch_baseline`: whole clocks that blocks of epochs share |
//! | `blocks` | older epochs, packed into blocks in `gundb.epoch_block` |
//! | `recent` | epochs: recent ones have a row each in `gundb.epoch`, older ones are packed |
//! | `single_rows` | writes single rows of `gundb.epoch` without a statement |

pub(super) mod baselines;
pub(super) mod blocks;
pub(super) mod recent;
pub(super) mod single_rows;

pub use blocks::*;
pub use recent::*;
