//! The row that the changes of a key give.
//!
//! An insert lives until a delete has seen it. An update counts while an insert lives that it has seen. Of the writes
//! that count, each column shows the last value, plus the amounts that no write of a value has seen.

use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet};

use uuid::Uuid;

use super::change::{Action, Change, text};
use super::layout::FirstValues;
use crate::crdt::Crdt;
use crate::decimal::Decimal;
use crate::fold::{Causality, EventPosition, is_reverted};
use crate::id::{Run, SiteId};
use crate::json::{Json, Limits};

/// A row, by the names that events have for its columns. Columns that no event speaks of are missing.
#[derive(Debug, Clone, Default)]
pub struct Row<'a> {
    /// The columns.
    pub cells: BTreeMap<&'a str, Cell<'a>>,
}

/// A column of a row.
#[derive(Debug, Clone)]
pub struct Cell<'a> {
    written: Cow<'a, Json>,
    /// Sum of the amounts that count.
    added: Option<Decimal>,
    /// The last write of a value, or the first of an amount.
    pub(super) change: &'a Change,
    /// Id of that write, or of the last event that has replaced its value.
    pub(super) source: Uuid,
    /// Number of such replacements.
    pub(super) replacements: usize,
    /// Position since which the column has had this value.
    pub(super) since: EventPosition,
    /// True if an earlier write would show without the last one.
    pub(super) has_earlier: bool,
}

impl<'a> Cell<'a> {
    fn new(change: &'a Change, written: Cow<'a, Json>) -> Cell<'a> {
        let (source, since) = (change.id, change.mark);
        Cell { written, added: None, change, source, replacements: 0, since, has_earlier: false }
    }

    /// Returns the column's value, in the form that events have.
    pub fn value(&self) -> Cow<'a, Json> {
        let Some(added) = &self.added else { return self.written.clone() };
        let sum = number(&self.written).map_or_else(|| added.clone(), |base| base.plus(added)).to_string();
        Cow::Owned(Json::parse(&sum, Limits::default()).unwrap_or(Json::String(sum)))
    }

    /// Returns true if amounts were added. The value then has no trailing zeros.
    pub fn is_sum(&self) -> bool {
        self.added.is_some()
    }
}

/// Folds changes, which come in total order and have each id once.
pub(super) struct Fold<'a, 'c, C> {
    pub(super) row: Row<'a>,
    /// The inserts that no delete has seen.
    pub(super) lives: Vec<&'a Change>,
    reverts: BTreeSet<Uuid>,
    /// An event that undoes a value (None), else the first that replaces it (Some), by write and column.
    yields: BTreeMap<(Uuid, &'a str), (Uuid, Option<&'a Json>)>,
    pub(super) amounts: BTreeMap<&'a str, Vec<(&'a Change, &'a Decimal)>>,
    /// The first update of each run that counts. Later ones have seen as much, which saves reading their epochs.
    informed: BTreeMap<(SiteId, Run), EventPosition>,
    first: &'a FirstValues,
    crdts: &'c [String],
    causality: &'c C,
}

impl<'a, 'c, C: Causality> Fold<'a, 'c, C> {
    pub(super) fn of(changes: &'a [Change], first: &'a FirstValues, crdts: &'c [String], causality: &'c C) -> Self {
        let reverts = changes.iter().filter(|change| change.action == Action::Revert).map(|change| change.id).collect();
        let (row, lives, yields, amounts, informed) = Default::default();
        let mut fold = Fold { row, lives, reverts, yields, amounts, informed, first, crdts, causality };
        for change in changes.iter().filter(|change| !matches!(change.action, Action::Update(_))) {
            match (&change.action, &change.clash) {
                _ if fold.is_reverted(change) => {}
                (Action::Insert(_), _) => fold.lives.push(change),
                (Action::Delete, _) => fold.lives.retain(|insert| !change.has_seen(insert, causality)),
                (Action::Yield(write), Some(clash)) => {
                    for (column, value) in &write.values {
                        fold.yields.entry((clash.of, column)).or_insert((change.id, Some(value)));
                    }
                    // An undo beats a replacement, which would keep one of the tied columns without the others.
                    for column in &clash.undone {
                        fold.yields.insert((clash.of, column), (change.id, None));
                    }
                }
                _ => {}
            }
        }
        changes.iter().for_each(|change| fold.take(change));
        fold
    }

    pub(super) fn is_reverted(&self, change: &Change) -> bool {
        let holds = |id: &Uuid| Ok::<_, ()>(self.reverts.contains(id));
        !self.reverts.is_empty() && change.carried.is_none() && is_reverted(&change.id, holds) == Ok(true)
    }

    /// Returns true for an insert that lives, and for an update that has seen one.
    pub(super) fn counts(&self, change: &Change) -> bool {
        match change.action {
            Action::Insert(_) => self.lives.iter().any(|insert| insert.id == change.id),
            Action::Update(_) if !self.is_reverted(change) => {
                let run = (change.mark.site, change.mark.lane.run());
                self.informed.get(&run).is_some_and(|first| *first <= change.mark)
                    || self.lives.iter().any(|insert| change.has_seen(insert, self.causality))
            }
            _ => false,
        }
    }

    /// Returns the value that a write gives a column after all clashes; None if it is undone.
    pub(super) fn cell(&self, change: &'a Change, column: &'a str, value: &'a Json) -> Option<Cell<'a>> {
        let mut cell = Cell::new(change, Cow::Borrowed(value));
        // An event replaces only one write, so a chain that starts at a write has no cycle.
        while let Some((id, value)) = self.yields.get(&(cell.source, column)) {
            (cell.source, cell.written) = (*id, Cow::Borrowed((*value)?));
            cell.replacements += 1;
        }
        Some(cell)
    }

    /// Adds the next write in total order.
    pub(super) fn take(&mut self, change: &'a Change) {
        let Some(write) = change.write().filter(|_| self.counts(change)) else { return };
        // Other transactions of the run need not have seen the events that arrived in this one.
        if change.seen.is_none() {
            self.informed.entry((change.mark.site, change.mark.lane.run())).or_insert(change.mark);
        }
        for (column, value) in &write.values {
            let Some(mut cell) = self.cell(change, column, value) else { continue };
            if let Some(earlier) = self.row.cells.get(column.as_str()) {
                cell.has_earlier = true;
                if self.crdts.contains(column) {
                    cell.written = Cow::Owned(merge_crdts(&earlier.written, &cell.written));
                }
                if cell.written == earlier.written {
                    cell.since = earlier.since;
                }
            }
            if let Some(amounts) = self.amounts.get_mut(column.as_str()) {
                amounts.retain(|(other, _)| !change.has_seen(other, self.causality));
                cell.added = amounts.iter().map(|(_, amount)| (*amount).clone()).reduce(|sum, more| sum.plus(&more));
            }
            self.row.cells.insert(column, cell);
        }
        for (column, amount) in &write.amounts {
            self.amounts.entry(column).or_default().push((change, amount));
            // The amount of an insert is the whole value.
            let base = self.first.get(column).filter(|_| matches!(change.action, Action::Update(_)));
            let first = || Cell::new(change, Cow::Borrowed(base.unwrap_or(&Json::Null)));
            let cell = self.row.cells.entry(column).or_insert_with(first);
            cell.added = Some(cell.added.as_ref().map_or_else(|| amount.clone(), |sum| sum.plus(amount)));
        }
    }
}

/// Returns the number that a value is.
pub fn number(json: &Json) -> Option<Decimal> {
    match json {
        Json::Number(number) => Some(number.into()),
        _ => None,
    }
}

/// Merges two values of a column with a CRDT type. Anything that is no such value, NULL included, adds nothing.
pub fn merge_crdts(earlier: &Json, later: &Json) -> Json {
    let read = |json| Crdt::from_json(&Json::parse(text(json)?, Limits::default()).ok()?).ok();
    let Some(mut merged) = read(earlier) else { return later.clone() };
    match read(later).map(|later| merged.merge(&later)) {
        Some(Ok(())) => Json::String(merged.to_string()),
        _ => earlier.clone(),
    }
}
