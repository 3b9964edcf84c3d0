//! The scope for a *holdover*: an event of an [old stream](super::old_stream) that the first rows do not stand for.
//!
//! Invariant: all sites choose the same scope: that in which the row began, wherever it has moved since. Only the hub
//! gives up on a parent; any other site may just not hold it.

use super::old_stream::{OldStream, Original, Parent, first_row_id, inserts, is_covered, scope_of_insert};
use super::{Action, Change, History, Write};
use crate::fold::revert_id;
use crate::{Clock, Hlc};

/// The fate of a holdover.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Fate<Scope> {
    /// The event is copied into this scope.
    Copy(Scope),
    /// The event needs no copy, or is looked at again when its insert arrives.
    Nothing,
    /// Its parent may still be on its way.
    Wait,
    /// The event has no effect. The text describes it, for a person.
    Ignored(&'static str),
}

/// The rows of a table in its scopes.
pub trait ScopedRows<O: OldStream> {
    /// Returns true if the author of a change had events of the old stream that this site lacks.
    fn lacks_context_of(&self, change: &Change) -> Result<bool, O::Error>;
    /// Returns true if any scope has a row with a key.
    fn has_row(&self, key: &str) -> Result<bool, O::Error>;
    /// Passes the changes of a key in a scope to `read`, in total order.
    fn with_changes<T>(&self, scope: &O::Scope, key: &str, read: impl FnOnce(&[Change]) -> T) -> Result<T, O::Error>;
    /// Returns the fate to which the written values lead; None if they are invalid. That of a child is [`child_fate`].
    fn fate_of_values(&self, key: &str, change: &Change, write: &Write) -> Result<Option<Fate<O::Scope>>, O::Error>;
}

/// An event of an old stream that may need a copy.
pub struct Holdover<'a, O: OldStream> {
    old: &'a O,
    history: &'a History<'a, O::Causality>,
    /// Key of its row in the old stream.
    pub key: &'a str,
    /// The event.
    pub change: &'a Change,
    /// The last insert that its author had seen.
    insert: Option<&'a Change>,
}

impl<'a, O: OldStream> Holdover<'a, O> {
    /// Returns the changes of a key that are not `done`, or whose inserts are not.
    pub fn all(
        old: &'a O,
        key: &'a str,
        history: &'a History<'a, O::Causality>,
        done: &'a Clock,
    ) -> impl Iterator<Item = Holdover<'a, O>> {
        // Clashes are settled anew, since their events name rows of any scope.
        history.changes().iter().filter(|change| change.clash.is_none()).filter_map(move |change| {
            let insert = inserts(history).rfind(|insert| change.has_seen(insert, history.causality));
            let is_done = insert.into_iter().chain([change]).all(|one| done.covers(&one.mark.dot(old.id())));
            (!is_done).then_some(Holdover { old, history, key, change, insert })
        })
    }

    /// Decides whether the event is copied, and into which scope.
    pub fn fate(&self, rows: &impl ScopedRows<O>) -> Result<Fate<O::Scope>, O::Error> {
        let Holdover { old, history, key, change, insert } = *self;
        let is_covered = |one| Original::of(old, one).map(|original| original.is_covered);
        let needs_insert = !matches!(change.action, Action::Insert(_));
        if is_covered(change)? && insert.filter(|_| needs_insert).map_or(Ok(true), is_covered)? {
            return Ok(Fate::Nothing);
        }
        Ok(match (&change.action, insert) {
            (Action::Insert(write), _) => rows
                .fate_of_values(key, change, write)?
                .unwrap_or(Fate::Ignored("a late insert, since its key or scope is invalid")),
            (Action::Revert, _) => match history.changes().iter().find(|other| revert_id(&other.id) == change.id) {
                Some(of) if is_covered(of)? || old.original_id(of.id) != of.id => {
                    Fate::Ignored("a late revert of an earlier event")
                }
                Some(of) => old.scope_with(of.id)?.map_or(Fate::Nothing, Fate::Copy),
                None => Fate::Nothing,
            },
            (Action::Invalid(_) | Action::Yield(_), _) => Fate::Ignored("a late event that is no change of a row"),
            (_, None) if rows.lacks_context_of(change)? => Fate::Nothing,
            (_, None) => Fate::Ignored("a late event, since its row is forgotten or its author had none"),
            (action, Some(insert)) => match scope_of_insert(old, key, insert)? {
                Some(scope) if rows.with_changes(&scope, key, |in_scope| self.is_replaced(in_scope))? => {
                    Fate::Ignored("a late change, since another row has its key now")
                }
                Some(scope) => Fate::Copy(scope),
                None if *action == Action::Delete && !rows.has_row(key)? => Fate::Nothing,
                None => Fate::Ignored("a late change, since its row was deleted or its history is closed"),
            },
        })
    }

    /// Returns true if the event has no copy yet, and its key was deleted and inserted anew unknown to its author.
    fn is_replaced(&self, in_scope: &[Change]) -> bool {
        let id = self.old.original_id(self.change.id);
        let mut later = in_scope.iter().skip_while(|other| other.action != Action::Delete);
        in_scope.iter().all(|other| other.id != id)
            && later.any(|other| matches!(other.action, Action::Insert(_)) && !self.had_seen(other))
    }

    /// Returns true if the author had seen the original of an event in a scope.
    fn had_seen(&self, copy: &Change) -> bool {
        let mut originals = self.history.changes().iter().filter(|other| self.old.original_id(other.id) == copy.id);
        originals.any(|original| self.change.has_seen(original, self.history.causality))
    }

    /// Returns true if the event is an update that would move its row out of a scope. Only a column that `decides` can.
    pub fn is_move(
        &self,
        rows: &impl ScopedRows<O>,
        scope: &O::Scope,
        decides: impl Fn(&str) -> bool,
    ) -> Result<bool, O::Error> {
        let Action::Update(write) = &self.change.action else { return Ok(false) };
        if !write.values.iter().any(|(column, _)| decides(column)) {
            return Ok(false);
        }
        let fate = rows.fate_of_values(self.key, self.change, write)?;
        Ok(!matches!(fate, Some(Fate::Copy(other)) if other == *scope))
    }

    /// Returns the stamp of the key's first event in a scope that the author did not know. The first row counts as
    /// known if the author had its values in all columns that the event overwrites.
    pub fn first_unseen<'s>(
        &self,
        history_in_scope: impl FnOnce() -> Result<History<'s, O::Causality>, O::Error>,
    ) -> Result<Option<Hlc>, O::Error>
    where
        O::Causality: 's,
    {
        let Holdover { old, history, key, change, .. } = *self;
        let is_overwritten = |column: &str| change.write().is_none_or(|write| write.value(column).is_some());
        let values = |like: &History<O::Causality>, changes| {
            let history = History::new(changes, like.crdts, like.causality).with_first_values(like.first);
            let cells = history.row()?.cells.into_iter().filter(|(column, _)| is_overwritten(column));
            Some(Vec::from_iter(cells.map(|(column, cell)| (column.to_owned(), cell.value().into_owned()))))
        };
        let seen = history.changes().iter().filter(|other| change.has_seen(other, history.causality));
        let known = values(history, seen.filter(|other| is_covered(old, &other.mark)).cloned().collect());
        let in_scope = history_in_scope()?;
        let is_known = |other: &&Change| match other.id == first_row_id(old.id(), key) {
            true => values(&in_scope, vec![(*other).clone()]) == known,
            false => self.had_seen(other),
        };
        Ok(in_scope.changes().iter().find(|other| !is_known(other)).map(|other| other.mark.hlc))
    }
}

/// The row that a child's values refer to.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Reference {
    /// The values are this key.
    Key(String),
    /// The values are other unique ones, which the row with this key has now.
    HeldBy(String),
    /// No row has these unique values now.
    Dangling,
}

/// The facts about a holdover of a child table whose values refer to a parent.
pub trait ChildFacts {
    /// The name of a scope.
    type Scope;
    /// A failure to read.
    type Error;

    /// Returns the row that the values refer to.
    fn reference(&self) -> Result<Reference, Self::Error>;
    /// Returns true if the author can have meant the row that has this key now.
    fn may_mean(&self, key: &str) -> Result<bool, Self::Error>;
    /// Returns [the parent](super::old_stream::parent_of) that the author knew under a key.
    fn parent(&self, key: &str) -> Result<Parent<Self::Scope>, Self::Error>;
    /// Returns true if a scope has the event already.
    fn has_copy(&self) -> Result<bool, Self::Error>;
    /// Returns the scope in which the table shows a parent with the values, or else that of orphans.
    fn scope_by_table(&self) -> Result<Self::Scope, Self::Error>;
    /// Returns the scope for children without a parent.
    fn scope_of_orphans(&self) -> Result<Self::Scope, Self::Error>;
    /// Returns true for that scope.
    fn is_for_orphans(&self, scope: &Self::Scope) -> bool;
    /// Returns true if the old stream of the parents has events that are not copied, or that only the author has.
    fn are_parents_coming(&self) -> Result<bool, Self::Error>;
}

/// Decides the scope for the values that a holdover gives to a child.
pub fn child_fate<F: ChildFacts>(child: &F, change: &Change, is_hub: bool) -> Result<Fate<F::Scope>, F::Error> {
    let is_gone = match child.reference()? {
        Reference::Dangling => false,
        Reference::HeldBy(key) if !child.may_mean(&key)? => true,
        Reference::Key(key) | Reference::HeldBy(key) => match child.parent(&key)? {
            Parent::In(scope) => return Ok(Fate::Copy(scope)),
            Parent::Gone => true,
            // Only the hub is sure to hear of a delete.
            Parent::Elsewhere => !is_hub,
            // The key may have got its first row in a scope, long after the child was written.
            Parent::Unknown => !child.may_mean(&key)?,
        },
    };
    if matches!(change.action, Action::Insert(_)) && child.has_copy()? {
        return Ok(Fate::Nothing);
    }
    // The table may show another scope's row under the key of a parent that is gone.
    let scope = if is_gone { child.scope_of_orphans()? } else { child.scope_by_table()? };
    let waits = child.is_for_orphans(&scope) && (!is_hub || child.are_parents_coming()?);
    Ok(if waits { Fate::Wait } else { Fate::Copy(scope) })
}
