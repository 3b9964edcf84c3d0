//! The options by which an application keeps at several sites what one server gives for free.
//! [`gundb_core::tracked::options`] says which hold.
//!
//! | file | contents |
//! |---|---|
//! | `definitions` | options, confirmations and numbers of sites, in the system stream |
//! | `declare` | the options of a call: what is refused, and what is declared |
//! | `follow` | the work that follows from options at each site; giving out numbers |
//! | `interleaved` | keys of other sites that arrive, and keys that were drawn out of turn |
//! | `ranges`, `series` | sequences and columns that count in this site's range |
//! | `draws` | the sequences that defaults reach |
//! | `home` | rows that only one site may change |
//! | `rules` | queries that should return no rows |
//! | `column_rules` | those that `references` and `unique` declare, and their check by key |
//! | `health` | problems with all of these |

pub mod column_rules;
pub mod declare;
pub mod definitions;
pub mod draws;
pub mod follow;
pub mod health;
pub mod home;
pub mod interleaved;
pub mod ranges;
pub mod rules;
pub mod series;
