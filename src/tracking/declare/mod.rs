//! A table gets tracked, joins the history of other sites, or gets options.
//!
//! | file | contents |
//! |---|---|
//! | `track` | `track_table`, `track_table_with` and `untrack_table` |
//! | `refusal` | what they refuse |
//! | `schema` | all tables of a schema, by one call |
//! | `exclusions` | their warnings about excluded columns |
//! | `options` | the options beyond those of `track_table_with` |
//! | `begin` | events for the rows of the first site |
//! | `join` | events for the rows of later sites |
//! | `blank_copies` | tables that have yet to join |
//! | `joining_columns` | the properties of their columns |
//! | `differences` | differences between a table and its history |
//! | `upkeep` | work that follows from the declarations of other sites |
//! | `concerned_tables` | the tables that new definitions concern |

pub mod begin;
pub mod blank_copies;
pub mod concerned_tables;
pub mod differences;
pub mod exclusions;
pub mod join;
pub mod joining_columns;
pub mod options;
pub mod refusal;
pub mod schema;
pub mod track;
pub mod upkeep;
