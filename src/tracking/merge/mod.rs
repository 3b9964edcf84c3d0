//! Brings the rows of a tracked table to what their events give.
//!
//! Must hold: one transaction at a time does this for a table, and it locks a row before it reads the row's events. It
//! waits for a row only within a budget. A row that cannot be written is listed as delayed in the same transaction, and
//! holds up no other.
//!
//! | file | contents |
//! |---|---|
//! | `arrival`, `new_event` | events that have just arrived |
//! | `informed` | arriving changes whose rows' histories need not be read |
//! | `slips` | events of devices that the table ignores |
//! | `queue` | waits for locked rows and tables |
//! | `delayed` | further attempts at delayed rows |
//! | `batch`, `swap` | many rows, and their refusals; rows that wait for each other's unique values |
//! | `own_values` | excluded columns of rows that move |
//! | `job`, `row` | the events that one row lacks; its new values |
//! | `clash`, `numbers` | events that settle clashes; free numbers for them |
//! | `twins` | clashes that lose nothing |
//! | `made_up` | events for values that only this site's defaults have given |
//! | `writer`, `target` | the table, open for writing as logical replication writes; its partitions |
//! | `holders` | rows that have a unique value already |
//! | `input` | values, read from events |

mod arrival;
mod batch;
mod clash;
mod delayed;
mod holders;
mod informed;
mod input;
mod job;
pub mod made_up;
mod new_event;
mod numbers;
mod own_values;
mod queue;
mod row;
pub mod slips;
mod swap;
mod target;
mod twins;
mod writer;

pub use arrival::{bring_in, finish_moves, mark_delayed, shares};
pub use batch::{fill, refresh, remove_all, remove_where, rewrite, rewrite_all, rewrite_spoken};
pub use clash::columns as unique_columns;
pub use delayed::{retry, retry_displaced, retry_due};
pub use input::Input;
pub use queue::write_tables;
pub use writer::table_being_written;
