//! Reads for people who look around: sizes, newest events, rows with their history, conflicts.
//!
//! Invariant: values in lists are cut at [`VALUE_CHARS_MAX`], and a search through a stream or a view ends after
//! [`SEARCH_MAX`]. The events of one row are read whole.

use std::collections::BTreeSet;
use std::time::Duration;

use gundb_core::fold::revert_id;
use gundb_core::{Dot, Hlc, SiteId, StreamId};
use uuid::Uuid;

use crate::error::{Error, Kind, Result};
use crate::site::admin::Admin;
use crate::site::{ReadEvent, Site};
use crate::view::range::RowOrder;

/// Maximum characters of a value, or of an event's data, in a list.
pub const VALUE_CHARS_MAX: usize = 1_000;
/// Maximum time of a search.
pub const SEARCH_MAX: Duration = Duration::from_secs(5);

/// The columns of a row with their values as text. None is NULL.
pub type Cells = Vec<(String, Option<String>)>;

/// A site that can be looked at. Events come in the form that upcasts give them.
pub trait Inspect: Site + Admin {
    /// Returns the streams by name.
    fn stream_sizes(&self) -> Result<Vec<StreamSize>>;
    /// Returns the names of the streams that any site has declared, and that do not exist here.
    fn missing_streams(&self) -> Result<Vec<String>>;
    /// Returns the newest of the selected events, newest first, with their data cut.
    fn newest(&self, stream: &str, selection: &Selection, events_max: usize) -> Result<Vec<ReadEvent>>;
    /// Returns the first event of each id that is held, with at most this many characters of its data.
    fn events(&self, stream: &str, ids: &[Uuid], chars_max: usize) -> Result<Vec<ReadEvent>>;
    /// Returns the number of events with a key, as `expected_version` counts them.
    fn version(&self, stream: &str, key: &str) -> Result<u64>;

    /// Returns the views and tracked tables by name.
    fn tables(&self) -> Result<Vec<Table>>;
    /// Returns the number of rows, and some of them with their keys. Only a view follows `order`, and has the columns
    /// of its key as the first cells.
    fn rows(
        &self,
        table: &Table,
        order: RowOrder,
        skipped: usize,
        rows_max: usize,
    ) -> Result<(usize, Vec<(String, Cells)>)>;
    fn view_state(&self, name: &str) -> Result<ViewState>;
    /// Returns the states of a row, oldest first.
    fn history(&self, table: &Table, key: &str) -> Result<Vec<Step>>;
    /// Returns the conflicts of one row, or of all rows, which reads the whole stream.
    fn conflicts(&self, table: &Table, key: Option<&str>) -> Result<Vec<Conflict>>;

    /// Returns the number of a stream's events. By default, dropped ones count too.
    fn event_count(&self, stream: &str) -> Result<u64> {
        let id = StreamId::of_name(stream);
        Ok(self.clock()?.iter().filter(|dot| dot.stream == id).map(|dot| dot.seq).sum())
    }

    fn table(&self, name: &str) -> Result<Table> {
        let found = self.tables()?.into_iter().find(|table| table.name == name);
        found.ok_or_else(|| Error::new(Kind::NotFound, format!("there is no view or tracked table \"{name}\"")))
    }

    /// Returns those of the ids whose events are reverted now.
    fn reverted(&self, stream: &str, ids: &[Uuid]) -> Result<BTreeSet<Uuid>> {
        let mut reverted = BTreeSet::new();
        // Each event with the last of its reverts that was found.
        let mut chains: Vec<(Uuid, Uuid)> = ids.iter().map(|id| (*id, *id)).collect();
        while !chains.is_empty() {
            chains.iter_mut().for_each(|(_, last)| *last = revert_id(last));
            let held = self.events(stream, &chains.iter().map(|(_, last)| *last).collect::<Vec<_>>(), 0)?;
            chains.retain(|(_, last)| held.iter().any(|event| event.id == *last));
            reverted = &reverted ^ &chains.iter().map(|(id, _)| *id).collect();
        }
        Ok(reverted)
    }
}

/// Size of a stream. Figures that are not known are None.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct StreamSize {
    pub name: String,
    pub events: Option<u64>,
    pub bytes: Option<u64>,
    /// Number of own events that no peer has confirmed, and the age of the oldest.
    pub unsent: Option<u64>,
    pub oldest_unsent_ms: Option<u64>,
    /// Estimated growth.
    pub bytes_a_day: Option<u64>,
    /// Reason why figures are missing, such as a lock.
    pub problem: Option<String>,
}

/// Conditions on events. None is no condition.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Selection {
    pub kind: Option<String>,
    pub key: Option<String>,
    pub site: Option<SiteId>,
    /// Place in the total order that the events must precede.
    pub before: Option<(Hlc, Dot)>,
}

/// A view or a tracked table.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Table {
    /// At a database, the name as SQL writes it.
    pub name: String,
    pub stream: String,
    /// The columns of a tracked table's primary key. None for a view.
    pub tracked_key: Option<Vec<String>>,
}

/// The version of a view, and the events that it lacks.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ViewState {
    /// The current version of the shared view with its name, and whether the view has that version's definition.
    pub shared: Option<(i32, bool)>,
    /// Number of events that the view cannot use; None if it is unknown.
    pub pending: Option<u64>,
    /// Number of events without a key; None if it is unknown.
    pub skipped: Option<u64>,
}

/// A state of a row.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Step {
    /// Id of the event that led to it.
    pub id: Uuid,
    pub hlc: Hlc,
    /// None if there was no row.
    pub row: Option<Cells>,
}

/// Two writes whose authors had not seen each other's, as in `gundb.conflict`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Conflict {
    /// `lww`, `delete`, `deleted`, `clash`, `same` or `twice`.
    pub kind: String,
    pub key: String,
    /// None if it concerns the whole row.
    pub column: Option<String>,
    /// The write that the row shows.
    pub winner: Side,
    pub other: Side,
    /// The stream of both writes, if that is a scope of the table.
    pub scope: Option<String>,
}

/// One write of a conflict.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Side {
    /// Id of the event.
    pub id: Uuid,
    pub value: Option<String>,
}

/// Returns the error of a search that has used up its time.
pub fn too_long() -> Error {
    Error::new(Kind::Busy, format!("the search takes longer than {} s", SEARCH_MAX.as_secs()))
}
