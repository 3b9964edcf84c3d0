//! Losses: the conflicts of which a person must be told. Losing a text to somebody's write, or a row to a delete, is
//! ordinary merging and no loss.
//!
//! Invariant: a loss stays until it is closed or one of its events is reverted, whatever is written later. The next
//! write of a number may be just the next addition.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

use super::change::{Action, Change};
use super::conflict::{ConflictKind, RowConflict};
use super::cut::Cut;
use super::history::History;
use super::names::{is_named_like_reference, snake_case};
use super::overlap::{ByRun, is_time_of_writing};
use super::row::number;
use crate::decimal::Decimal;
use crate::fold::{Causality, EventPosition};
use crate::json::Json;

/// The kind of a loss. Columns have the names of events.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Loss {
    /// A concurrent write has replaced a number in this column, which may have been an addition.
    Number(String),
    /// The same, from before the site kept this account.
    OldNumber,
    /// A write or a delete had not reached the site that moved its row.
    ToMove,
    /// Two sites have moved one row.
    DoubleMove,
    /// The delete of a move is here, and its insert is not.
    HalfMove,
    /// A write had not reached this site when it dropped this column.
    ToDroppedColumn(String),
    /// A write has come after its time was closed by a cut, so it may have replaced later ones, or count twice.
    AfterCut,
    /// The step of the schema with this number may not have done to the row what its author meant.
    OfStep(u32, Doubt),
}

/// The reason for which a row may not be as a step's author meant it.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Doubt {
    /// A write is concurrent with the step's change.
    Concurrent,
    /// A follower has passed over the row because of a later write.
    PassedOver,
    /// A follower has inserted the row while it held later writes, or by a script that may not be repeatable.
    Inserted,
    /// A follower has numbered the row by a new sequence, of which it had no keys yet.
    Numbered,
}

impl Doubt {
    /// Returns the word for it in events.
    pub fn name(self) -> &'static str {
        match self {
            Doubt::Concurrent => "concurrent",
            Doubt::PassedOver => "passed over",
            Doubt::Inserted => "inserted",
            Doubt::Numbered => "numbered",
        }
    }

    pub(super) fn named(name: &str) -> Option<Doubt> {
        [Doubt::PassedOver, Doubt::Inserted, Doubt::Numbered].into_iter().find(|doubt| doubt.name() == name)
    }
}

/// Returns false if a column is named like a reference.
pub fn is_named_like_amount(column: &str) -> bool {
    const ENDINGS: [&str; 7] = ["paid", "bid", "fluid", "liquid", "acid", "solid", "lipid"];
    // In a folded name such as areaid or mgrid, these letters are no word.
    const LAST_WORDS: [&str; 6] = ["_aid", "_grid", "_hybrid", "_invalid", "_valid", "_void"];
    let name = snake_case(column);
    !is_named_like_reference(column) || ENDINGS.iter().chain(&LAST_WORDS).any(|it| name.ends_with(it))
}

/// Returns true if a write gives a column a number that is a time.
fn is_time(column: &str, value: &Json, write: &Change) -> bool {
    const WORDS: [&str; 10] = ["time", "date", "unix", "stamp", "epoch", "expir", "updated", "modif", "_at", "_on"];
    let is_named = || {
        let name = snake_case(column);
        WORDS.iter().any(|it| name.ends_with(it) || !it.starts_with('_') && name.contains(it))
    };
    is_time_of_writing(value, write.mark.hlc) || number(value) >= Some(Decimal::from(1_000_000_000_i64)) && is_named()
}

impl<'c, C: Causality> History<'c, C> {
    /// Returns the updates whose numbers a concurrent write has replaced, as overlaps. Only columns count of which
    /// `is_amount` holds. Those of which `is_tied` holds are also written when they do not change.
    pub fn lost_numbers(
        &self,
        is_amount: impl Fn(&str) -> bool,
        is_tied: impl Fn(&str) -> bool,
    ) -> Vec<RowConflict<'_>> {
        let fold = self.fold();
        let (knew, has_moved) = (self.knew_or_closed(&fold), self.departure().is_some());
        let is_update = |one: &&Change| matches!(one.action, Action::Update(_)) && !fold.is_reverted(one);
        let (mut written, mut found) = (BTreeMap::<&str, ByRun<'_>>::new(), Vec::new());
        let counts = |one: &&Change| match fold.counts(one) {
            true => is_update(one) || one.is_new_row(),
            false => is_update(one) && has_moved,
        };
        for change in self.changes.iter().filter(counts) {
            let values = change.write().into_iter().flat_map(|write| &write.values);
            for (column, value) in values.filter(|(column, _)| is_amount(column)) {
                let value_of = |one: &Change| one.write().and_then(|write| write.value(column)).cloned();
                // Money and intervals are texts.
                let is_same = |it: &Json| it == value || number(it).is_some_and(|it| Some(it) == number(value));
                let before = |one: &Change| self.value_before(&fold, column, one).filter(|it| **it != Json::Null);
                let differs = |one: &Change| before(one).is_some_and(|before| !is_same(&before));
                let is_of_one_step = |other: &Change| other.step.is_some() && other.step == change.step;
                let is_lost = |other: &Change| {
                    value_of(other).as_ref() != Some(value)
                        || differs(other) && differs(change) && !is_of_one_step(other)
                };
                let earlier = written.entry(column).or_default();
                let lost = earlier.take_unknown(change, &knew, is_lost).into_iter();
                found.extend(lost.map(|other| RowConflict {
                    kind: ConflictKind::Overlap,
                    column: Some(column),
                    winner: change,
                    winner_value: value.clone(),
                    other,
                    other_value: value_of(other).unwrap_or(Json::Null),
                }));
                let is_repeated = || is_tied(column) && before(change).is_some_and(|before| is_same(&before));
                if is_update(&change) && *value != Json::Null && !is_time(column, value, change) && !is_repeated() {
                    earlier.push(change);
                }
            }
        }
        found
    }

    /// Returns the values of a dropped column in the writes of which `is_unseen` holds, unless their row is deleted.
    pub fn lost_to_drop<'a>(&'a self, column: &'a str, is_unseen: impl Fn(&Change) -> bool) -> Vec<RowConflict<'a>> {
        let fold = self.fold();
        let lost = |write: &'a Change| {
            let other_value = write.notable_value(column, self.first.get(column))?;
            Some(RowConflict {
                column: Some(column),
                other_value,
                ..RowConflict::of_whole(ConflictKind::Dropped, write, write)
            })
        };
        let writes = self.changes.iter().filter(|one| one.carried.is_none() && fold.counts(one) && is_unseen(one));
        self.unclosed(&fold, writes.filter_map(lost).collect())
    }

    /// Returns, as overlaps, the changes that may have missed a write for which the carried row stands, and count as
    /// later than that write. They are older than it, or `is_unaware` holds of them, as after a restore.
    pub fn stragglers(&self, cut: &Cut, is_unaware: impl Fn(&Change) -> bool) -> Vec<RowConflict<'_>> {
        let fold = self.fold();
        let last = self.changes.iter().filter_map(|one| Some(one.carried.as_ref()?.last)).max();
        let sets = |one: &Change| one.write().is_some_and(|write| !write.values.is_empty());
        let is_closed_row = last.is_some() || !self.changes.iter().any(|one| matches!(one.action, Action::Insert(_)));
        let acts = |one: &Change| match one.action {
            Action::Update(_) => sets(one) || last.is_none() && !one.is_empty_update(),
            _ => one.action == Action::Delete,
        };
        let is_straggler = |one: &&Change| match last {
            _ if one.carried.is_some() || fold.is_reverted(one) => false,
            _ if one.mark.hlc >= cut.before => is_closed_row && acts(one) && is_unaware(one),
            _ if !sets(one) => false,
            Some(last) => one.mark.hlc < last,
            // The cut has taken the row's delete.
            None => !fold.counts(one) && !self.changes.iter().any(|other| other.action == Action::Delete),
        };
        let stragglers = self.changes.iter().filter(is_straggler);
        self.unclosed(&fold, stragglers.map(|one| RowConflict::of_whole(ConflictKind::Overlap, one, one)).collect())
    }

    /// Returns, as overlaps, the doubts of steps, and the updates that are concurrent with a step's change.
    /// Such an update is none if the step's last change of the row has seen it, since that is the one that shows. A
    /// column that both have written must have been converted again itself.
    /// The changes of one step at two sites overlap too, if they add, or set different values.
    /// Times, and columns of which `is_quiet` holds, do not count.
    pub fn beside_steps(&self, is_quiet: impl Fn(&str) -> bool) -> Vec<(RowConflict<'_>, Loss)> {
        if self.changes.iter().all(|change| change.step.is_none()) {
            return Vec::new();
        }
        let fold = self.fold();
        let matters = |change: &&Change| {
            let counts = |(column, value): &(String, Json)| !is_quiet(column) && !is_time(column, value, change);
            !fold.is_reverted(change)
                && match &change.action {
                    Action::Update(write) => {
                        write.values.iter().any(counts) || write.amounts.iter().any(|it| !is_quiet(&it.0))
                    }
                    action => *action == Action::Delete && change.step.is_some(),
                }
        };
        let (steps, writes): (Vec<_>, Vec<_>) = self.changes.iter().filter(matters).partition(|it| it.step.is_some());
        let knew = |one: &Change, other: &Change| one.knew_of(other, self.causality);
        let is_gone = fold.lives.is_empty();
        let mut found = Vec::new();
        for step in steps.iter().filter(|step| !is_gone || step.action == Action::Delete) {
            let last = steps.iter().rfind(|again| again.step == step.step).unwrap_or(step);
            let is_converted = |write: &Change, column: &str| {
                steps.iter().any(|again| again.step == step.step && knew(again, write) && again.writes_to(column))
            };
            let has_unconverted = |write: &Change| {
                let mut columns = write.write().into_iter().flat_map(|it| it.columns());
                columns.any(|column| !is_quiet(column) && step.writes_to(column) && !is_converted(write, column))
            };
            let is_missed = |write: &&&Change| !knew(write, step) && (!knew(last, write) || has_unconverted(write));
            found.extend(
                writes.iter().filter(is_missed).map(|write| RowConflict::of_whole(ConflictKind::Overlap, step, write)),
            );
        }
        let adds = |step: &Change| step.write().is_some_and(|it| it.amounts.iter().any(|it| !is_quiet(&it.0)));
        let disagree = |one: &Change, other: &Change| {
            let differs = |(column, value): &(String, Json)| {
                let others = other.write().and_then(|write| write.value(column));
                others.is_some_and(|it| it != value) && !is_quiet(column) && !is_time(column, value, one)
            };
            let is_settled =
                |it: &&Change| it.step == one.step && knew(it, one) && knew(it, other) && it.mark > one.mark;
            one.write().is_some_and(|write| write.values.iter().any(differs)) && !steps.iter().any(is_settled)
        };
        for (at, later) in steps.iter().enumerate().filter(|_| !is_gone) {
            let beside = steps.iter().take(at).filter(|it| it.step == later.step && !knew(later, it));
            let repeated = beside.filter(|it| adds(later) && adds(it) || disagree(later, it));
            found.extend(repeated.map(|earlier| RowConflict::of_whole(ConflictKind::Overlap, later, earlier)));
        }
        // Another follower may have had all that the one with the doubt has passed over.
        let is_converted = |doubt: &Change| {
            let writes =
                || self.changes.iter().filter(|it| it.step != doubt.step && !it.is_empty_update() && knew(doubt, it));
            let converts = |step: &&Change| step.step == doubt.step && writes().all(|write| knew(step, write));
            doubt.doubt == Some(Doubt::PassedOver) && steps.iter().any(converts)
        };
        let doubts = self
            .changes
            .iter()
            .filter(|it| it.doubt.is_some() && !is_gone && !fold.is_reverted(it) && !is_converted(it));
        found.extend(doubts.map(|change| RowConflict::of_whole(ConflictKind::Overlap, change, change)));
        let loss = |step: &Change| Loss::OfStep(step.step.unwrap_or_default(), step.doubt.unwrap_or(Doubt::Concurrent));
        self.unclosed(&fold, found)
            .into_iter()
            .map(|one| (loss(one.winner), one))
            .map(|(loss, one)| (one, loss))
            .collect()
    }

    /// Returns true if the row exists, and a step has neither changed nor marked it since one of these writes.
    pub fn lacks_step(&self, step: u32, writes: &BTreeSet<EventPosition>) -> bool {
        let fold = self.fold();
        let stands = |write: &&Change| writes.contains(&write.mark) && !fold.is_reverted(write);
        let is_seen =
            |write: &Change| self.changes.iter().any(|it| it.step == Some(step) && it.knew_of(write, self.causality));
        !fold.lives.is_empty() && !self.changes.iter().filter(stands).all(is_seen)
    }

    /// Returns a move's delete as a conflict with itself, unless that is closed.
    pub fn half_move<'a>(&'a self, delete: &'a Change) -> Option<RowConflict<'a>> {
        let winner_value = Json::String("moved to a scope that lacks it".to_owned());
        let conflict = RowConflict { winner_value, ..RowConflict::of_whole(ConflictKind::Deleted, delete, delete) };
        self.unclosed(&self.fold(), vec![conflict]).pop()
    }
}

impl Change {
    fn writes_to(&self, column: &str) -> bool {
        self.write().is_some_and(|write| write.columns().any(|it| it == column))
    }

    /// Returns true for the insert of an application. A first row and a copy have ids that follow from something.
    pub(super) fn is_new_row(&self) -> bool {
        let is_plain = self.carried.is_none() && self.was.is_none() && !self.is_paired && self.step.is_none();
        matches!(self.action, Action::Insert(_)) && is_plain && self.id.get_version() != Some(uuid::Version::Sha1)
    }

    /// Returns the value or amount that a write gives a column, unless it is NULL, or looks like an insert's default.
    pub fn notable_value(&self, column: &str, first: Option<&Json>) -> Option<Json> {
        let write = self.write()?;
        let amount = write.amounts.iter().find(|(name, amount)| name == column && *amount != Decimal::zero());
        let is_blank = |value: &Json| ["0", "false", "\"\"", "{}", "[]"].contains(&value.to_string().as_str());
        let is_default =
            |value: &Json| matches!(self.action, Action::Insert(_)) && (is_blank(value) || Some(value) == first);
        let value = write.value(column).filter(|value| **value != Json::Null && !is_default(value));
        value.cloned().or_else(|| Some(Json::String(format!("add {}", amount?.1))))
    }
}
