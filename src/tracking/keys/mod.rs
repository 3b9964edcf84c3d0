//! Each site draws keys and numbers that no other site gives.
//!
//! | file | contents |
//! |---|---|
//! | `own_keys` | this site's keys of a sequence: a block, or a remainder |
//! | `ledger` | the record of who owns which keys |
//! | `after_restore` | keys that were given out after a backup |
//! | `interleaved` | keys of other sites that arrive, and keys that were drawn out of turn |
//! | `ranges` | sequences that count in this site's range |
//! | `marks` | how far they have counted, as peers know it |
//! | `returned_numbers` | their numbers that come back after a restore |
//! | `series` | columns that do so |
//! | `default_sequences` | the sequences that defaults reach |
//! | `setval` | `setval` for a divided sequence |

pub mod after_restore;
pub mod default_sequences;
pub mod interleaved;
pub mod ledger;
pub mod marks;
pub mod own_keys;
pub mod ranges;
pub mod returned_numbers;
pub mod series;
pub mod setval;
