//! Partitioned tracked tables. The root has the history, and its partitions are each site's own business.
//!
//! Must hold: no change of partitions makes a `Deleted`. Each row that events give is in the table, delayed, or in a
//! hidden range. A [`Row`](crate::tracking::table::row_text::Row) has the root's positions, whichever partition it is
//! from.
//!
//! | file | contents |
//! |---|---|
//! | `ddl` | the statements that change partitions |
//! | `attach`, `detach` | the rows of a partition that comes, or leaves |
//! | `hidden` | ranges whose rows this site does not show |
//! | `placement` | the partition of a key |
//! | `reveal` | rows that come back from a hidden range |

mod attach;
pub mod ddl;
mod detach;
pub mod hidden;
pub mod placement;
pub mod reveal;
