//! Tracked tables: ordinary tables whose changes are events, and which show the events of all sites.
//!
//! Must hold: after each commit, a row of the table is what its events and the first values give, or it is listed as
//! delayed, or the column is stale. [`gundb_core::tracked`] says what events give.
//!
//! The way of a change:
//!
//! 1. [`declare`] makes a table tracked: its rows begin a history, or join that of other sites.
//! 2. [`table`] is what each backend then knows of it, and how its values are written as text.
//! 3. [`keys`] sees to it that an INSERT draws a key that no other site gives.
//! 4. [`capture`] notes the changed row in a trigger, and appends its event before the commit.
//! 5. [`scopes`] chooses the stream of that event, if the table is divided, and so the sites that get it.
//! 6. [`merge`] brings the row at another site to what all its events give.
//! 7. [`partitions`] chooses the place of the row there.
//! 8. [`conflicts`] lists what concurrent writes have cost, and [`health`] warns of that and of other problems.
//! 9. [`past`] reads the events again: for earlier states, reverts, forgetting and the self-check.
//! 10. [`migrations`] keeps all this true while the table's columns change.

pub mod capture;
pub mod conflicts;
pub mod declare;
pub mod health;
pub mod keys;
pub mod merge;
pub mod migrations;
pub mod partitions;
pub mod past;
pub mod scopes;
pub mod table;
