//! A tracked table as a backend knows it, and the text that its values have in events.
//!
//! | file | contents |
//! |---|---|
//! | `tracked` | the table itself, until it changes |
//! | `column` | a column, and its type |
//! | `row_key` | the columns that say which events belong to a row |
//! | `constraints` | the other constraints |
//! | `part` | the table's rows in one stream |
//! | `declarations` | the statements of all sites about it |
//! | `outdated_sites` | the sites that are gone, or run an earlier version |
//! | `linked_streams` | the streams that this site's links carry |
//! | `row_text` | the text of values and keys, from rows |
//! | `event_text` | the same from events |
//! | `text_settings` | the settings on which that text depends |
//! | `conversion` | a text, read by another type than printed it |
//! | `row_versions` | versions of rows, by position |
//! | `row_lookup` | rows by key and by block |

pub mod column;
pub mod constraints;
pub mod conversion;
pub mod declarations;
pub mod event_text;
pub mod linked_streams;
pub mod outdated_sites;
pub mod part;
pub mod row_key;
pub mod row_lookup;
pub mod row_text;
pub mod row_versions;
pub mod text_settings;
mod tracked;

pub use tracked::*;
