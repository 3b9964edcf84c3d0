//! The conflicts of concurrent writes, and the warnings that a person gets about them.
//!
//! | file | contents |
//! |---|---|
//! | `list` | the writes that lost, and their closing |
//! | `overlaps` | transactions that overlap |
//! | `open_clashes` | rows that have given way for a unique value |
//! | `losses` | the conflicts of which health warns |
//! | `loss_problems` | its words for them |
//! | `closed_history` | conflicts in closed history |
//! | `checked_sums` | sums under a CHECK |
//! | `orphans` | rows whose parent is missing |
//! | `rules` | queries that should return no rows |
//! | `column_rules` | those that `references` and `unique` declare |
//! | `health` | the health check `conflicts` |

pub mod checked_sums;
pub mod closed_history;
pub mod column_rules;
pub mod health;
pub mod list;
pub mod loss_problems;
pub mod losses;
pub mod open_clashes;
pub mod orphans;
pub mod overlaps;
pub mod rules;
