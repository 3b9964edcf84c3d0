//! Tracked tables: their structure, their triggers, and this site's notes about them.
//!
//! | file | contents |
//! |---|---|
//! | `contested` | keys that may have conflicts, and the relations of which all such keys are noted |
//! | `declarations` | definitions that concern tracked tables |
//! | `delayed_rows` | delayed rows: rows of tracked tables that do not show all of their events yet |
//! | `draws` | the texts and names that tell from which sequences the defaults of tables draw |
//! | `drift` | queries that compare this site's tables with those that other sites have declared |
//! | `history_access` | privileges and row security of the histories of tracked tables |
//! | `losses` | the losses in the notes of contested keys, and the excluded values of moving rows |
//! | `old_streams` | the own streams of tables that have gained scopes |
//! | `options` | the parts of PostgreSQL's catalog that the options of tracked tables read and change |
//! | `orphans` | queries for the orphans of one foreign key, and the counts that the worker keeps |
//! | `partitions` | partitions of tracked tables |
//! | `reach` | the filters of this site's links, as far as both ends have told them |
//! | `references` | foreign keys of tracked tables, and those that refer to them |
//! | `referring_rows` | rows that refer to others by foreign keys |
//! | `rows` | statements that read and write single rows of a tracked table |
//! | `rules` | the declared rules of tracked tables with their results |
//! | `sample` | estimates of the number and the size of a table's rows |
//! | `schemas` | the tables of a schema as `track_schema` sees them, and those that wait to be tracked |
//! | `scope_children` | the children of tables with scopes: their column, their triggers and their parents |
//! | `sequences` | the sequences from which a tracked table takes integers |
//! | `trackable` | facts that decide whether a table can be tracked |
//! | `triggers` | tracked tables: their triggers and streams, and the statements that append their events |
//! | `upkeep` | this site's own notes on tracked tables |

pub(super) mod contested;
pub(super) mod declarations;
pub(super) mod delayed_rows;
pub(super) mod draws;
pub(super) mod drift;
pub(super) mod history_access;
pub(super) mod losses;
pub(super) mod old_streams;
pub(super) mod options;
pub(super) mod orphans;
pub(super) mod partitions;
pub(super) mod reach;
pub(super) mod references;
pub(super) mod referring_rows;
pub(super) mod rows;
pub(super) mod rules;
pub(super) mod sample;
pub(super) mod schemas;
pub(super) mod scope_children;
pub(super) mod sequences;
pub(super) mod trackable;
pub(super) mod triggers;
pub(super) mod upkeep;

pub use contested::*;
pub use declarations::*;
pub use delayed_rows::*;
pub use draws::*;
pub use drift::*;
pub use history_access::*;
pub use losses::*;
pub use old_streams::*;
pub use options::*;
pub use orphans::*;
pub use partitions::*;
pub use reach::*;
pub use references::*;
pub use referring_rows::*;
pub use rows::*;
pub use rules::*;
pub use sample::*;
pub use schemas::*;
pub use scope_children::*;
pub use sequences::*;
pub use trackable::*;
pub use triggers::*;
pub use upkeep::*;
