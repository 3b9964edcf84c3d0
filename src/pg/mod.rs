//! PostgreSQL from Rust: its values, statements, tables, locks and errors.
//!
//! | file | contents |
//! |---|---|
//! | `boundary` | the border to PostgreSQL's errors, in both directions |
//! | `call`, `datum`, `jsonb`, `jsonb_builder` | arguments and results; values as bytes; documents read and built |
//! | `spi`, `executor`, `limit` | running SQL; the statement that is running; its LIMIT |
//! | `scan`, `index`, `relation`, `advisory` | scans of a stream's table; its indexes; the relation cache; locks |
//! | `parser`, `written` | the statements of a text, and what each is about; the tables that statements write |
//! | `roles_in_ddl`, `catalog_changes` | the roles that a statement names; whether the catalog may have changed |
//! | `partition`, `routing`, `condition` | trees of partitions; the partition of a row; tests of rows |
//! | `head_hints` | where a scan first looks for the head of a lane |
//! | `untrusted_functions` | functions that gundb must not call as a superuser |
//! | `sequence`, `planner` | setting sequences; the substitute for `setval` in plans |
//! | `subtransaction`, `attempt` | work that can be rolled back; work that may fail |
//! | `aggregate`, `generated` | states of aggregates; generated columns |
//! | `shared_array`, `strong_locks` | arrays in shared memory; whether any table is locked against reading |
//! | `snapshot`, `rewrite` | the transactions that a snapshot shows; tables that it is too old for |
//! | `kept_plans` | plans that stay good while their tables grow |
//! | `yielding` | waits for locks that make no other session the victim of a deadlock |
//! | `memcheck` | tells valgrind of writes by other processes |
//! | `activity`, `progress` | the state of this process and of the server; the progress of long work |
//! | `time_zone` | the session's zone, and the server's time zone database |
//! | `standby` | what a standby has received; replication slots |
//! | `spinlock` | a lock for values in shared memory |
//! | `guc`, `random`, `wal` | temporary settings; random numbers; durability of the write-ahead log |

pub mod activity;
pub mod advisory;
pub mod aggregate;
pub mod attempt;
pub mod boundary;
pub mod call;
pub mod catalog_changes;
pub mod condition;
pub mod datum;
pub mod executor;
pub mod generated;
pub mod guc;
mod head_hints;
pub mod index;
pub mod jsonb;
pub mod jsonb_builder;
mod kept_plans;
pub mod limit;
pub mod memcheck;
pub mod parser;
pub mod partition;
pub mod planner;
pub mod progress;
pub mod random;
pub mod relation;
pub mod rewrite;
pub mod roles_in_ddl;
pub mod routing;
pub mod scan;
pub mod sequence;
pub mod shared_array;
pub mod snapshot;
pub mod spi;
pub mod spinlock;
pub mod standby;
pub mod strong_locks;
pub mod subtransaction;
pub mod time_zone;
pub mod untrusted_functions;
pub mod wal;
pub mod written;
pub mod yielding;
