//! Views: rows of current state, one per key, folded from a stream's events by `gundb_core`.
//!
//! Invariants: a row always equals the result of [`folding::refold`]; incremental maintenance is only an optimisation.
//! An event that a view cannot fold affects no other event: it is left out, and the reason is recorded. If the view is
//! strict, this site refuses to append such an event.
//!
//! | file | contents |
//! |---|---|
//! | `reading` | an event from a view's perspective |
//! | `folding` | a key's events, and the state folded from them |
//! | `maintain` | updates when events are stored |
//! | `notes` | members of `count(DISTINCT)`, and rows that cannot be computed |
//! | `keep`, `kept` | the calls for views that keep what dropped events gave; the reading of their kept rows |
//! | `query` | a query under this store's names and time zones |
//! | `build` | creating, dropping and rebuilding views |
//! | `as_of` | current and past rows, a key's history, consistency checks |
//! | `range`, `scan` | selections of rows by their key, with an order and a cursor; the reading of those rows |
//! | `conflict` | writes whose authors had not seen each other's |
//! | `revert` | events that revert others |
//! | `self_check` | the daily comparison of rows with their events, and with other sites |
//! | `shared` | views that travel between sites |
//! | `upcast` | rebuilds for new upcasts |
//! | `warnings` | warnings about events that were just appended |
//! | `text` | values as printed by PostgreSQL, and digests |

mod as_of;
mod build;
mod conflict;
pub(crate) mod contested;
mod folding;
mod keep;
pub(crate) mod kept;
mod maintain;
mod notes;
mod query;
#[doc(hidden)]
pub mod range;
mod reading;
mod revert;
mod scan;
pub(crate) mod self_check;
mod shared;
mod text;
mod upcast;
mod warnings;

use gundb_core::StreamId;
use gundb_core::fold::Shape;
use gundb_core::upcast::ViewInput;
use gundb_core::view::DefinitionError;
use serde::{Deserialize, Serialize};

use crate::error::{Error, Kind, Result};

pub use as_of::{Change, Row, key_values, shown};
pub use build::fold_anew;
pub use gundb_core::view::Definition;
pub(crate) use maintain::{fold_again, unindex};
pub use maintain::{maintain, replace};
pub use shared::follow_shared;
pub(crate) use upcast::rebuild_onto;
pub use upcast::rebuild_outdated;

#[derive(Debug)]
pub struct View {
    pub name: String,
    /// Group of the view's keys.
    pub group: u32,
    pub stream: StreamId,
    pub definition: Definition,
    pub parsed: gundb_core::view::View,
    pub shape: Shape,
    /// The input that the view was built with.
    pub input: ViewInput,
}

/// Columns in the definition of a view whose rows a function computes.
const REDUCED_COLUMNS: &str = r#"{"state": {"fold": "lww", "value": "state"}}"#;

/// Stored form of a definition.
#[derive(Serialize, Deserialize)]
struct Stored {
    group: u32,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    upcasts: Vec<String>,
    #[serde(flatten)]
    definition: Definition,
}

impl View {
    /// Decodes a stored definition.
    pub fn read(name: String, stored: &[u8]) -> Result<View> {
        let Stored { group, upcasts, definition } = serde_json::from_slice(stored).map_err(Error::damaged)?;
        Ok(View {
            input: ViewInput::from_texts(&upcasts),
            ..View::new(name, group, definition).map_err(Error::damaged)?
        })
    }

    /// Returns a view of a PostgreSQL site. `columns` overrides the columns of the definition for a view whose rows are
    /// computed in another way, such as by a reducer.
    pub fn described(name: String, definition: Definition, columns: Option<gundb_core::view::Columns>) -> Result<View> {
        let Some(columns) = columns else { return View::new(name, 0, definition) };
        let view = View::new(name, 0, Definition { columns: REDUCED_COLUMNS.to_owned(), ..definition })?;
        Ok(View { parsed: gundb_core::view::View { columns, ..view.parsed }, ..view })
    }

    /// Returns a warning for each value that the query reads both where it was and where an upcast has moved it.
    pub(crate) fn reads_twice(&self) -> Vec<String> {
        let warnings = self.input.upcasts.read_twice(&self.parsed, &format!("\"{}\"", self.name)).into_iter();
        warnings.map(|warning| format!("{warning}; if it adds them up, define it with the new path alone")).collect()
    }

    /// Returns true if a function computes the rows.
    pub fn is_reduced(&self) -> bool {
        self.definition.columns == REDUCED_COLUMNS && self.parsed.columns == gundb_core::view::Columns::reduced()
    }

    fn new(name: String, group: u32, definition: Definition) -> Result<View> {
        let parsed = definition.parse().map_err(invalid)?;
        let shape = parsed.shape();
        let stream = StreamId::of_name(&definition.stream);
        Ok(View { name, group, stream, definition, parsed, shape, input: ViewInput::default() })
    }

    fn encode(&self) -> Result<Vec<u8>> {
        let stored = Stored { group: self.group, upcasts: self.input.texts(), definition: self.definition.clone() };
        serde_json::to_vec(&stored).map_err(|why| Error::new(Kind::Invalid, why.to_string()))
    }
}

/// Converts the error in a definition.
pub fn invalid(error: DefinitionError) -> Error {
    Error::new(Kind::Invalid, error.message).hint(error.hint)
}
