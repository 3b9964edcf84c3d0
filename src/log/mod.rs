//! Streams as logs: how a row becomes an event, and how events are read.
//!
//! | file | contents |
//! |---|---|
//! | `stamp`, `lane`, `duplicate` | the trigger that makes an event of a row; lanes; repeated ids |
//! | `run`, `epoch`, `multi_stream` | the site's clock; applied events; transactions over several streams |
//! | `heads`, `site_clock` | the events held; their clock, kept between statements |
//! | `append`, `plain_insert`, `version`, `direct`, `revert`, `restore` | writing |
//! | `rows`, `indexes` | direct inserts into the heap and the indexes |
//! | `query`, `transactions`, `lane_rows` | reading: the request, the order, rows without a statement |
//! | `read`, `consumer` | reading: pages, durable positions |
//! | `returned_work` | consumers that may do work twice after a restore |
//! | `copies`, `skip`, `upcast` | events that readers do not get, or get in another form |
//! | `park`, `parking`, `derived_id` | events that a consumer puts off; ids of reactions |
//! | `hidden_orders` | orders to forget that consumers get in spite of row security |
//! | `closed` | notices about types that a closed stream does not accept |
//! | `causality`, `clock_at` | what authors had seen; clocks of earlier times |
//! | `reverts` | lookup of reverted events |
//! | `place` | where this database runs, and whether it may be a copy |
//! | `projections` | callbacks for all that is derived from stored events |

pub mod append;
pub mod causality;
pub mod clock_at;
pub mod closed;
pub mod consumer;
pub mod copies;
mod derived_id;
pub mod direct;
pub mod duplicate;
pub mod epoch;
pub mod heads;
pub mod hidden_orders;
mod indexes;
pub mod lane;
mod lane_rows;
pub mod multi_stream;
mod park;
mod parking;
pub mod place;
mod plain_insert;
pub mod projections;
pub mod query;
pub mod read;
pub mod restore;
pub mod returned_work;
pub mod revert;
pub mod reverts;
pub mod rows;
pub mod run;
mod site_clock;
pub mod skip;
pub mod stamp;
pub mod transactions;
pub mod upcast;
pub mod version;
