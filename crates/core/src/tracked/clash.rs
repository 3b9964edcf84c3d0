//! Two rows with one unique value: the row that had it first keeps it, and an event makes the other give way.
//!
//! Only a table's own index can tell that two values clash, so the site that notices writes the event. Its id follows
//! from the write that gives way, so all sites that notice write the same event. They may choose different numbers for
//! it: the earliest event of an id counts, and a number that clashes in turn is replaced again.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};
use uuid::Uuid;

use super::change::{Action, Clash, text};
use super::history::History;
use super::row::{Cell, Row, number};
use super::{DELETED, YIELDED};
use crate::fold::{Causality, EventPosition};
use crate::json::{Json, Limits, Object};

/// Maximum times that a text is marked. An index on a part of the text may never tell the marks apart.
const MARKS_MAX: usize = 3;

/// A column that a unique or exclusion constraint names, other than one of the table's key.
#[derive(Debug, Clone)]
pub struct UniqueColumn {
    /// Name in events.
    pub name: String,
    /// True if NULL is allowed, and ends a clash.
    pub may_be_null: bool,
    /// Maximum characters, if the column has a text that may be marked.
    pub marked_length_max: Option<usize>,
    /// A free number, if the column has an integer that may be renumbered.
    pub next_number: Option<i64>,
}

/// The right of a row to its unique values. In a clash, the row with the greater claim gives way.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct Claim {
    /// True if a value comes from an earlier clash. It gives way to any value that an application has chosen.
    pub is_replaced: bool,
    /// Position since which the row has had the values.
    pub since: EventPosition,
}

/// Way in which a row gives up a unique value.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Concession {
    /// Its last change of these columns is undone.
    Undo(Vec<String>),
    /// A column gets another value.
    Replace(String, Json),
    /// The row is deleted.
    Remove,
}

/// The concession that a table tries before all others: its option `clash`.
#[derive(Serialize, Deserialize, Debug, Clone, Copy, PartialEq, Eq)]
#[serde(rename_all = "lowercase")]
pub enum FirstStep {
    /// An integer gets the next free number.
    Renumber,
    /// The row is deleted.
    Delete,
    /// The usual order of concessions. It ends an earlier choice, and is never stored.
    Mildest,
}

impl FirstStep {
    /// Returns the choice as it is stored.
    pub fn stored(self) -> Option<FirstStep> {
        (self != FirstStep::Mildest).then_some(self)
    }
}

/// An event that ends a clash.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Settlement {
    /// Id of the event.
    pub id: Uuid,
    /// Id of the write that gives way.
    pub of: Uuid,
    /// Effect of the event.
    pub concession: Concession,
}

impl Settlement {
    /// Returns the event's type, its data, and the clash for its meta.
    pub fn event(self, constraint: &str, holder: &str) -> (&'static str, Object, Clash) {
        let (kind, values, undone) = match self.concession {
            Concession::Undo(columns) => (YIELDED, Vec::new(), columns),
            Concession::Replace(column, value) => (YIELDED, vec![(column, value)], Vec::new()),
            Concession::Remove => (DELETED, Vec::new(), Vec::new()),
        };
        let clash = Clash { of: self.of, undone, constraint: constraint.to_owned(), holder: holder.to_owned() };
        (kind, Object::of(values), clash)
    }
}

impl Row<'_> {
    /// Returns the row's claim to its values in these columns. None if the values come from no event, but from
    /// defaults of this site.
    pub fn claim(&self, columns: &[UniqueColumn]) -> Option<Claim> {
        let cells = || columns.iter().filter_map(|column| self.cells.get(column.name.as_str()));
        let inserted = self.cells.values().map(|cell| cell.since).min().filter(|_| columns.is_empty());
        let since = cells().map(|cell| cell.since).max().or(inserted)?;
        Some(Claim { is_replaced: cells().any(|cell| cell.replacements > 0), since })
    }
}

impl<C: Causality> History<'_, C> {
    /// Returns the events by which the row can give up its values in these columns, the mildest first. The caller
    /// appends the first that the table's other constraints allow. `tied` are the columns that are written with them.
    pub fn settlements(&self, columns: &[UniqueColumn], tied: &[String]) -> Vec<Settlement> {
        self.settlements_from(None, columns, tied)
    }

    /// Like [`History::settlements`], for a table that may have chosen its first step.
    pub fn settlements_from(
        &self,
        first: Option<FirstStep>,
        columns: &[UniqueColumn],
        tied: &[String],
    ) -> Vec<Settlement> {
        let fold = self.fold();
        let cells = || columns.iter().filter_map(|column| Some((column, fold.row.cells.get(column.name.as_str())?)));
        let last = cells().map(|(_, cell)| cell).max_by_key(|cell| cell.change.mark);
        let Some(write) = last.map(|cell| cell.change).or(fold.lives.last().copied()) else { return Vec::new() };
        let replace = |(column, cell, value): (&UniqueColumn, &Cell<'_>, Json)| {
            self.settlement(cell.source, Concession::Replace(column.name.clone(), value))
        };
        let mut numbers =
            cells().filter_map(|(column, cell)| Some((column, cell, renumbered(cell, column.next_number?)?)));
        let mut settlements = match first {
            Some(FirstStep::Delete) => return vec![self.settlement(write.id, Concession::Remove)],
            Some(FirstStep::Renumber) => numbers.by_ref().map(replace).collect(),
            Some(FirstStep::Mildest) | None => Vec::new(),
        };
        if let Action::Update(update) = &write.action {
            let group = columns.iter().map(|column| &column.name).chain(tied);
            let undone: BTreeSet<_> = group.filter(|column| update.columns().any(|name| name == *column)).collect();
            let can_undo = |cell: &Cell<'_>| cell.has_earlier && cell.replacements == 0 && !cell.is_sum();
            if !undone.is_empty() && cells().all(|(_, cell)| cell.change.id != write.id || can_undo(cell)) {
                settlements.push(self.settlement(write.id, Concession::Undo(undone.into_iter().cloned().collect())));
                return settlements;
            }
        }
        let nulls = cells().filter(|(column, cell)| column.may_be_null && *cell.value() != Json::Null);
        let nulls = nulls.filter(|(_, cell)| !cell.is_sum()).map(|(column, cell)| (column, cell, Json::Null));
        let marks = cells().filter_map(|(column, cell)| Some((column, cell, marked(cell, column.marked_length_max?)?)));
        settlements.extend(nulls.chain(marks).chain(numbers).map(replace));
        settlements.push(self.settlement(write.id, Concession::Remove));
        settlements
    }

    fn settlement(&self, of: Uuid, concession: Concession) -> Settlement {
        let name = match &concession {
            Concession::Undo(columns) => format!("undo {}", columns.iter().min().map_or("", String::as_str)),
            Concession::Replace(column, _) => format!("replace {column}"),
            Concession::Remove => "remove".to_owned(),
        };
        let mut id = Uuid::new_v5(&of, name.as_bytes());
        // An earlier settlement was reverted, or has not ended the clash.
        while self.holds(&id) {
            id = Uuid::new_v5(&id, b"again");
        }
        Settlement { id, of, concession }
    }
}

/// Returns a text with a mark, as in `P-1001~4f2a`. Its end makes room for the mark if necessary.
fn marked(cell: &Cell<'_>, length_max: usize) -> Option<Json> {
    let mark = format!("~{:04x}", Uuid::new_v5(&cell.source, b"mark").as_u128() as u16);
    let room = length_max.checked_sub(mark.len()).filter(|room| *room > 0 && cell.replacements < MARKS_MAX)?;
    Some(Json::String(text(&cell.value())?.trim_end().chars().take(room).chain(mark.chars()).collect()))
}

/// Returns the number that takes the place of a cell's number.
fn renumbered(cell: &Cell<'_>, next: i64) -> Option<Json> {
    number(&cell.value()).filter(|_| !cell.is_sum())?;
    Json::parse(&next.to_string(), Limits::default()).ok()
}

/// Returns the groups of columns that are written and undone together, given the columns of each constraint: those
/// that a constraint names together, also by way of a third column.
pub fn tied_groups<T: Ord>(constraints: impl IntoIterator<Item = BTreeSet<T>>) -> Vec<BTreeSet<T>> {
    let mut groups: Vec<BTreeSet<T>> = Vec::new();
    for mut columns in constraints.into_iter().filter(|columns| !columns.is_empty()) {
        while let Some(at) = groups.iter().position(|group| !group.is_disjoint(&columns)) {
            columns.append(&mut groups.remove(at));
        }
        groups.push(columns);
    }
    groups
}
