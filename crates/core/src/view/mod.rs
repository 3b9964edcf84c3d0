//! Views: their key, filter and columns, parsed from text and applied to events.
//!
//! Invariant: PostgreSQL runs no text of a definition. Nothing depends on a setting or a locale, so every site reads
//! an event the same way. Every error says where it is, what was expected, and what was perhaps meant.
//!
//! | file | contents |
//! |---|---|
//! | `key` | the key that groups events |
//! | `filter` | conditions on events |
//! | `columns` | the columns, parsed from JSON |
//! | `query` | views that a `SELECT` defines |
//! | `reading` | the rows that an event affects |
//! | `source` | a definition as its author wrote it |
//! | `shared` | definitions that travel between sites |
//! | `definition` | the complete view, and the effect of an event on a row |
//! | `life` | the effect of an event in a view with `begin` |
//! | `mentions` | the event types and paths that a definition names |
//! | `example` | examples for the hints of errors |
//! | `batch` | new events by key, and the decision which keys merge them and which are folded again |
//! | `folder` | the state, row and history of a key |
//! | `alteration` | dropping, changing and adding columns |

mod alteration;
mod batch;
mod columns;
mod definition;
mod example;
mod filter;
mod folder;
mod key;
mod life;
mod mentions;
mod query;
mod reading;
pub mod shared;
mod source;

pub use crate::lexer::{LanguageError, LanguageProblem};
pub use alteration::{Alteration, AlterationError};
pub use batch::{
    Batch, Group, LeftOut, Lookup, ReadEvent, Revert, Reverted, RevertedKey, Update, as_one, fold_events, original,
};
pub use columns::{Column, ColumnType, Columns, ColumnsError, ColumnsProblem, Selector, Source};
pub use definition::{View, reverted_by};
pub use example::example;
pub use filter::{Condition, Filter, Literal, Test};
pub use folder::{Folded, Folder, PastEvent};
pub use key::{Key, KeyPart, decode_key, encode_key};
pub use life::BeginError;
pub(crate) use mentions::paths;
pub use query::{Query, QueryError, Rules, Settings, ZoneFile, source_name};
pub use reading::{ReadError, Reading, RowEffect};
pub use source::{Definition, DefinitionError, stored_query};
