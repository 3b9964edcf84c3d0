//! Handles rows that a view's table refuses, because of a constraint, an index or a trigger of the user's.
//!
//! A refusal affects only the events of its key: they are left out, with the table's error as the reason, and
//! everything else is written. That takes a subtransaction, so it is not done for tables that cannot refuse anything,
//! nor for strict views, whose appends are to fail.
//!
//! If an event affects several rows, it cannot be left out, since its other rows need it. Its update of the refused key
//! is deferred instead, and is tried again like any other.
//!
//! Must hold: keys are locked in ascending order, even after a subtransaction has released some; if a key is folded
//! again because of another one, events that were refused or are still to come do not count; a revert that is left out
//! for one key counts in none; errors that say nothing about the row, such as a deadlock, a cancel or a full disk, are
//! never taken for a refusal ([`ErrorClass`]).

use crate::catalog::{self, LeftOut};
use crate::error::{ErrorClass, Failure, Result};
use crate::pg::attempt::AttemptError;
use crate::pg::subtransaction::attempt;
use crate::view::batch::shown;
use crate::view::key_locks;
use crate::view::reverts::AffectedKey;
use crate::view::states::{Busy, States};
use crate::view::table::ViewTable;
use gundb_core::view::{Group, decode_key};
use gundb_core::{Dot, StreamId};
use std::collections::{BTreeMap, BTreeSet};

/// The events of some keys.
pub type Groups = BTreeMap<Vec<u8>, Group>;

/// The keys of a view whose table may refuse their rows.
pub struct Refusable<'a, M, R> {
    pub view: &'a ViewTable,
    pub stream: StreamId,
    pub reverts: &'a BTreeMap<Vec<u8>, AffectedKey>,
    /// Folds and writes the events of some keys, while others are still to come. Returns how many of the retried events
    /// were left out.
    pub merge: M,
    /// Records refused events as left out. Returns how many of them were retried.
    pub refuse: R,
}

impl<M, R> Refusable<'_, M, R>
where
    M: Fn(Groups, &BTreeSet<Dot>) -> Result<usize>,
    R: Fn(&[LeftOut]) -> Result<usize>,
{
    /// Folds and writes keys. Refused ones are found by halving; their events, and the reverts that concern them,
    /// are left out. Returns how many of the retried events were left out.
    pub fn take(&self, groups: Groups, to_come: &BTreeSet<Dot>) -> Result<usize> {
        let why = match attempt(|| (self.merge)(groups.clone(), to_come))? {
            Ok(left_out) => return Ok(left_out),
            Err(failure) => refusal(failure)?,
        };
        let mut first = groups;
        let Some(middle) = first.keys().nth(first.len() / 2).cloned() else { return Ok(0) };
        if first.len() == 1 {
            // Lock the key nevertheless, until the end of the transaction: whoever folds it next must see what is
            // left out.
            States::open(self.view.number)?.lock(&[&middle], Busy::Awaited)?;
            let refused = first.iter().flat_map(|(key, group)| self.refused(key, group, &why)).collect::<Vec<_>>();
            let left_out = (self.refuse)(&refused)?;
            self.look_at_others(&middle)?;
            return Ok(left_out);
        }
        let second = first.split_off(&middle);
        let events = second.values().flat_map(|group| &group.events);
        let to_come_then = events.map(|event| event.mark.dot(self.stream)).chain(to_come.iter().copied()).collect();
        Ok(self.take(first, &to_come_then)? + self.take(second, to_come)?)
    }

    /// Folds and writes the keys of a view whose events affect several rows. The updates of refused keys are deferred,
    /// and their events are passed to `tell`. Returns how many of the retried events were left out.
    pub fn take_by_row(&self, groups: Groups, tell: &impl Fn(&[LeftOut])) -> Result<usize> {
        let nothing = BTreeSet::new();
        let why = match attempt(|| (self.merge)(groups.clone(), &nothing))? {
            Ok(left_out) => return Ok(left_out),
            Err(failure) => refusal(failure)?,
        };
        // With all updates deferred, a key can be folded again at any time without counting an event twice.
        let late =
            groups.iter().flat_map(|(key, group)| key_locks::updates(self.stream, key, group, self.reverts, &why));
        key_locks::defer(self.view, &late.collect::<Vec<_>>())?;
        let keys = Vec::from_iter(&groups);
        let mut rest = vec![keys.as_slice()];
        while let Some(keys) = rest.pop() {
            let bare = |(key, group): &(&Vec<u8>, &Group)| {
                ((*key).clone(), Group { key: group.key.clone(), events: Vec::new(), reverted: Vec::new() })
            };
            let Err(failure) = attempt(|| (self.merge)(keys.iter().map(bare).collect(), &nothing))? else { continue };
            let why = refusal(failure)?;
            if let [(key, group)] = keys {
                // Deferred updates change only under the key's lock.
                States::open(self.view.number)?.lock(&[key], Busy::Awaited)?;
                catalog::note_late(self.view.number, key, &why)?;
                tell(&self.refused(key, group, &why));
            } else {
                let (first, second) = keys.split_at(keys.len() / 2);
                rest.extend([second, first]);
            }
        }
        Ok(0)
    }

    /// Has other keys checked once more that are affected by reverts of this key, since these are now left out: the
    /// other keys may have been folded with them.
    fn look_at_others(&self, key: &[u8]) -> Result<()> {
        let Some(AffectedKey { reverts, .. }) = self.reverts.get(key) else { return Ok(()) };
        let mut late = Vec::new();
        for (other, affected) in self.reverts.iter().filter(|(other, _)| other.as_slice() != key) {
            if let (Some(revert), Ok(shown)) = (affected.reverts.intersection(reverts).next(), decode_key(other)) {
                late.push(key_locks::once_more(other.clone(), &shown, *revert));
            }
        }
        match late.is_empty() {
            true => Ok(()),
            false => key_locks::defer(self.view, &late),
        }
    }

    /// Returns the events and reverts of a key that are left out.
    fn refused(&self, key: &[u8], group: &Group, why: &AttemptError) -> Vec<LeftOut> {
        // Reverted events count again while their revert is left out.
        let marks = group.events.iter().map(|event| &event.mark).chain(&group.reverted);
        let mut dots = marks.map(|mark| mark.dot(self.stream)).collect::<Vec<_>>();
        dots.extend(self.reverts.get(key).into_iter().flat_map(|affected| &affected.reverts));
        let (key, AttemptError { reason, sqlstate }) = (shown(&group.key), why);
        let left_out =
            |dot| LeftOut { key: Some(key.clone()), dot, reason: reason.clone(), sqlstate: sqlstate.clone().into() };
        dots.into_iter().map(left_out).collect()
    }
}

/// Returns the reason of a refusal, and any other failure as an error.
fn refusal(failure: Failure) -> Result<AttemptError> {
    if failure.class() != ErrorClass::Refusal {
        return Err(failure);
    }
    let why = AttemptError { reason: failure.message(), sqlstate: failure.sqlstate() };
    failure.free();
    Ok(why)
}
