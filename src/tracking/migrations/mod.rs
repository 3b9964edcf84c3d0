//! Statements that change a tracked table, and scripts that change its data.
//!
//! | file | contents |
//! |---|---|
//! | `ddl` | what such statements may do, and what becomes events first |
//! | `parse_tree` | the parts of a statement that matter |
//! | `key_guard` | guards that keep the key as it is |
//! | `altered_values` | the values that ALTER TABLE gives to rows |
//! | `first_values` | the values of columns that no event speaks of |
//! | `defaults` | those that PostgreSQL gives |
//! | `once` | changes of data that must run at only one site |
//! | `later_rows` | the rows that a follower's script leaves alone |
//! | `follower_hints` | the words that differ where a schema travels |

pub mod altered_values;
pub mod ddl;
pub mod defaults;
pub mod first_values;
pub mod follower_hints;
pub mod key_guard;
pub mod later_rows;
pub mod once;
pub mod parse_tree;
