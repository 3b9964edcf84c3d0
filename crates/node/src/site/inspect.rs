//! Reads for people who look around: sizes, newest events, rows with their history, conflicts.
//!
//! Invariant: values in lists are cut at [`VALUE_CHARS_MAX`], and a search through a stream or a view ends after
//! [`SEARCH_MAX`]. The events of one row are read whole.

use std::time::Duration;

use gundb_core::{Dot, Hlc, SiteId, StreamId};
use uuid::Uuid;

use crate::error::{Error, Kind, Result};
use crate::site::admin::Admin;
use crate::site::{ReadEvent, SiteReader};
use crate::view::range::RowOrder;

/// Maximum characters of a value, or of an event's data, in a list.
pub const VALUE_CHARS_MAX: usize = 1_000;
/// Maximum time of a search.
pub const SEARCH_MAX: Duration = Duration::from_secs(5);

/// Maximum events of a transaction that are read in each stream.
pub const TRANSACTION_EVENTS_MAX: usize = 200;

/// The columns of a row with their values as text. None is NULL.
pub type Cells = Vec<(String, Option<String>)>;

/// A site that can be looked at. Events come in the form that upcasts give them.
pub trait Inspect: SiteReader + Admin {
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
    fn history(&self, table: &Table, key: &str) -> Result<Vec<RowVersion>>;
    /// Returns the conflicts of one row, or of all rows, which reads the whole stream.
    fn conflicts(&self, table: &Table, key: Option<&str>) -> Result<Vec<Conflict>>;

    /// Returns the events that were committed together with one, in their order, each with its stream. Only a database
    /// tells them.
    fn transaction(&self, _stream: &str, _dot: &Dot) -> Result<Transaction> {
        Ok(Transaction::default())
    }

    /// Returns the names of two tables for each foreign key: the one that has it, and the one that it refers to.
    fn foreign_keys(&self) -> Result<Vec<[String; 2]>> {
        Ok(Vec::new())
    }

    /// Returns the number of a stream's events. By default, dropped ones count too.
    fn event_count(&self, stream: &str) -> Result<u64> {
        let id = StreamId::of_name(stream);
        Ok(self.clock()?.iter().filter(|dot| dot.stream == id).map(|dot| dot.seq).sum())
    }

    fn table(&self, name: &str) -> Result<Table> {
        let found = self.tables()?.into_iter().find(|table| table.name == name);
        found.ok_or_else(|| Error::new(Kind::NotFound, format!("there is no view or tracked table \"{name}\"")))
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
    /// The first half of the names of its scopes' streams, if it has scopes.
    pub group: Option<String>,
    /// True for a view that keeps what dropped events gave.
    pub is_kept: bool,
}

impl Table {
    /// Returns true if its rows follow from the events of a stream.
    pub fn shows(&self, stream: &str) -> bool {
        stream == self.stream || stream.split_once('/').is_some_and(|(group, _)| Some(group) == self.group.as_deref())
    }

    /// Returns the key of its row for the key of an event in a stream. In a scope, that begins with the table.
    pub fn row_key<'a>(&self, stream: &str, key: &'a str) -> Option<&'a str> {
        match stream == self.stream {
            true => Some(key),
            false => key.strip_prefix(&self.stream)?.strip_prefix('/').filter(|_| self.shows(stream)),
        }
    }
}

/// The events of one transaction.
#[derive(Debug, Clone, Default)]
pub struct Transaction {
    /// In their order, each with its stream.
    pub events: Vec<(String, ReadEvent)>,
    /// False if it has further events, which are too many, or in a stream that this site lacks.
    pub is_whole: bool,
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
pub struct RowVersion {
    /// Id of the event that led to it.
    pub id: Uuid,
    /// The stream of that event.
    pub stream: String,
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
