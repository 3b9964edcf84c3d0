//! The events that `read` or a consumer asks for.

use crate::catalog::{self, StreamTable};
use crate::pg::spi::{Arg, arg};
use gundb_core::Clock;

/// The events to read.
pub struct Query {
    pub streams: Vec<StreamTable>,
    pub after: Clock,
    pub rows_max: usize,
    /// True if a page may end inside a transaction. It then never exceeds `rows_max`.
    pub splits: bool,
    pub types: Option<Vec<String>>,
    pub key: Option<String>,
    /// True if orders to forget are returned even where row security hides them.
    pub needs_orders: bool,
    /// The consumer that reads, if it skips reverted events.
    pub skipping: Option<String>,
}

/// The condition that an event `e` passes the filter. Its parameters are [`Query::filter_args`].
pub const FILTER: &str = "($1 IS NULL OR e.type OPERATOR(pg_catalog.=) ANY ($1))
                      AND ($2 IS NULL OR coalesce(e.key OPERATOR(pg_catalog.=) $2, false))";

impl Query {
    /// Returns the arguments of a statement with [`FILTER`]: those of the filter, then the statement's own.
    pub fn filter_args(&self, own: &[Arg]) -> Vec<Arg> {
        [&[catalog::text_array_arg(self.types.as_deref()), arg::text_or_null(self.key.as_deref())], own].concat()
    }
}
