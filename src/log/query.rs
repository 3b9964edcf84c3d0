//! The events that `read` or a consumer asks for, and the rows that are selected for them.

use crate::catalog::{self, StreamTable};
use crate::pg::datum;
use crate::pg::spi::{self, Arg, Row, Rows, arg};
use gundb_core::Clock;
use pgrx::pg_sys::{self, Datum};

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
    /// The consumer that reads, if it has parked events.
    pub parking: Option<String>,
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

/// Columns of a selected row, counted from 0.
pub mod at {
    pub const SEQ: usize = 0;
    pub const HLC: usize = 1;
    pub const XACT: usize = 2;
    pub const IS_WANTED: usize = 3;
    pub const WIDE: usize = 4;
    pub const ID: usize = 5;
    pub const TYPE: usize = 6;
    pub const KEY: usize = 7;
    pub const DATA: usize = 8;
    pub const META: usize = 9;
    pub const COUNT: usize = 10;
}

/// A row that was selected, with the columns of [`at`].
pub struct Selected {
    pub values: [Datum; at::COUNT],
    pub nulls: [bool; at::COUNT],
    memory: Memory,
}

/// The memory that can be freed once a row has been used.
enum Memory {
    /// None, since later rows of the statement share it.
    Shared,
    /// The rows of a statement, whose last row this is.
    Statement(Row),
    Tuple(pg_sys::HeapTuple),
}

impl Selected {
    /// Returns the rows of a statement.
    pub fn all_of(rows: &Rows) -> Vec<Selected> {
        let selected = |(i, row): (usize, Row)| {
            let (values, nulls) = row.all();
            Selected {
                values,
                nulls,
                memory: if i + 1 == rows.len() { Memory::Statement(row) } else { Memory::Shared },
            }
        };
        rows.iter().enumerate().map(selected).collect()
    }

    /// Returns a row of zeros, whose values will point into a tuple.
    pub fn of_tuple(tuple: pg_sys::HeapTuple) -> Selected {
        Selected { values: [Datum::null(); at::COUNT], nulls: [false; at::COUNT], memory: Memory::Tuple(tuple) }
    }

    /// Frees the row's memory. Neither it nor an earlier row of its statement may be used afterwards.
    pub fn free(&self) {
        match self.memory {
            Memory::Shared => {}
            Memory::Statement(row) => spi::free_rows_of(row),
            Memory::Tuple(tuple) => datum::free(tuple.into()),
        }
    }
}
