//! Scopes. Each is one stream, which has that scope's [parts](super::table::part) of all tables of a group.
//!
//! Must hold: no key or value of a scope gets into another stream. No event of one scope changes, hides or removes a
//! row that a table shows of another.
//!
//! | file | contents |
//! |---|---|
//! | `choice` | the scopes that the options of `track_schema` give each table |
//! | `declare` | a table gets its scopes, and keeps them through migrations |
//! | `streams` | the tables of the streams, and the right to write them |
//! | `appenders` | events of rows, each on its way into its part |
//! | `children` | the column `gundb_scope` |
//! | `strays`, `cascade` | children whose parent is in another scope; foreign keys that would change them |
//! | `gain` | scopes for a table that is tracked already |
//! | `leave` | `drop_stream` |
//! | `health` | problems, and `gundb.scope` |

pub mod appenders;
pub mod cascade;
pub mod children;
pub mod choice;
pub mod declare;
pub mod gain;
pub mod health;
pub mod leave;
pub mod strays;
pub mod streams;
