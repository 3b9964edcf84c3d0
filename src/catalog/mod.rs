//! Access to gundb's own tables. SQL on them is written only in this module.
//!
//! Names are always qualified, so the search path has no effect. Statements that depend on the user's privileges run as
//! the user. Those that gundb needs whoever appends run as the extension's owner. Each names its role in a `Query`.
//!
//! | folder or file | contents |
//! |---|---|
//! | `streams` | the tables, definitions and events of streams, and their consumers |
//! | `epochs` | the clocks that stand for the contexts of events |
//! | `views` | the definitions, tables and states of views |
//! | `tracked` | the structure and triggers of tracked tables, and notes about them |
//! | `peers` | the configuration and status of peers, and their events that wait |
//! | `schema` | the steps of a schema that travels |
//! | `erasure` | orders to forget, retention and cuts |
//! | `argument` | conversion of gundb's values into statement arguments |
//! | `denial` | refusals for lack of rights, each with the statement that gives the right |
//! | `direct` | writes to gundb's own tables without a statement |
//! | `documents` | processing of JSON documents by PostgreSQL |
//! | `extension` | the extension in this database: its owner, types and version |
//! | `feature` | the features that the installed version of the extension has |
//! | `health` | the queries behind the health checks |
//! | `lock_wait` | lock waits with a deadline |
//! | `lookup` | index lookups in gundb's own tables without a statement |
//! | `monitored` | queries of the monitoring functions on gundb's own tables |
//! | `query` | runs the catalog's statements |
//! | `read_access` | the right to read all rows of a view or a table |
//! | `self_check` | results of the self-check, and the statements with which it reads a view |

mod argument;
mod denial;
mod direct;
mod documents;
mod epochs;
mod erasure;
mod extension;
mod feature;
mod health;
pub mod lock_wait;
mod lookup;
mod monitored;
mod peers;
mod query;
mod read_access;
mod schema;
mod self_check;
mod streams;
mod tracked;
mod views;

pub use argument::*;
pub use denial::*;
pub use documents::*;
pub use epochs::*;
pub use erasure::*;
pub use extension::*;
pub use feature::Feature;
pub use health::*;
pub use monitored::*;
pub use peers::*;
pub use read_access::*;
pub use schema::*;
pub use self_check::*;
pub use streams::*;
pub use tracked::*;
pub use views::*;
