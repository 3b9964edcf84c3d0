//! Changes of rows become events.
//!
//! Must hold: the events are written in the transaction that made the changes.
//!
//! | file | contents |
//! |---|---|
//! | `trigger` | the trigger, and the writing of what it has noted |
//! | `row_change` | the checks and the note for one changed row |
//! | `home` | rows that only one site may change |
//! | `commit` | the two moments before commit at which events are written |
//! | `commit_trigger` | the deferred trigger for the first of them |
//! | `running_statements` | tables that a statement is still changing |
//! | `changes` | changed rows, turned into events |
//! | `all_rows` | a scan of all rows, and TRUNCATE |
//! | `moves` | rows that change their key, scope or partition |
//! | `appender` | events on their way into the stream |
//! | `unsent_changes` | changes that no peer takes |

pub mod all_rows;
pub mod appender;
pub mod changes;
pub mod commit;
pub mod commit_trigger;
pub mod home;
pub mod moves;
pub mod row_change;
pub mod running_statements;
pub mod trigger;
pub mod unsent_changes;
