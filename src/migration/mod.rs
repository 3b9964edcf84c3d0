//! A schema that travels: its author makes dumps and steps, and followers run them. [`gundb_core::migration`] says
//! which is next.
//!
//! Must hold: SQL of another site runs only after a superuser's `follow_schema`, only with the author's signature, and
//! only in a process that has logged in as the named owner. A step commits together with the note that it has run.
//!
//! | file | contents |
//! |---|---|
//! | `entries` | the stream `gundb_schema`: signing, and reading what is signed |
//! | `script` | splitting SQL, and running it |
//! | `role` | whether this site is the author or a follower |
//! | `plan` | the facts that decide the next duty of this site |
//! | `author` | `migrate`, and the step at a commit |
//! | `rehearsal` | a script at the author, and whether followers may repeat it |
//! | `lists` | the frameworks' lists of migrations |
//! | `account`, `removal`, `accept` | all objects; writes to what a step has removed; ending their warnings |
//! | `dump` | `publish_schema` |
//! | `record` | the DDL of clients |
//! | `follow` | `follow_schema` |
//! | `job`, `statement` | the transactions of the process that runs steps; one statement there |
//! | `moment` | the place of a step among the events of all sites |
//! | `returned` | rows that a restored follower gets back after a script |
//! | `status`, `health` | the state of each site, and its problems |

pub mod accept;
mod account;
pub mod author;
mod dump;
mod entries;
pub mod follow;
pub mod health;
pub mod job;
mod lists;
mod moment;
pub mod plan;
pub mod record;
mod rehearsal;
mod removal;
pub mod returned;
mod role;
mod script;
mod statement;
pub mod status;
