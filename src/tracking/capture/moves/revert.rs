//! Completes a revert of one half of a move by that of the other, or refuses it.

use crate::catalog;
use crate::error::{Error, Failure, Result, state};
use crate::pg::scan::Visibility;
use crate::tracking::capture::moves::trail::{self, Place};
use crate::tracking::past::histories::with_histories;
use crate::tracking::scopes::streams::is_hub;
use crate::tracking::table::part;
use gundb_core::tracked::{Action, Change};
use std::collections::{BTreeMap, BTreeSet};
use uuid::Uuid;

/// The work that the moves among some events add to their revert. Both maps are by stream.
#[derive(Default)]
pub struct Halves {
    /// Further events to revert.
    pub ids: BTreeMap<String, Vec<Uuid>>,
    /// Keys that rows leave. They are written first, so that their keys and unique values are free.
    pub leaving: BTreeMap<String, BTreeSet<String>>,
}

/// Looks at the events of a stream that are to be reverted, given by their ids and keys.
pub fn complete(stream: &str, targets: &BTreeMap<Uuid, String>) -> Result<Halves> {
    let (mut halves, mut by_key) = (Halves::default(), BTreeMap::<&String, Vec<&Uuid>>::new());
    targets.iter().for_each(|(id, key)| by_key.entry(key).or_default().push(id));
    for (table, keys) in part::by_table(stream, targets.values().cloned())? {
        let Some(part) = part::find(table, stream)? else { continue };
        with_histories(&part, Visibility::Latest, |histories| {
            for key in keys {
                let history = histories.of(&key)?;
                for (half, stands) in by_key.get(&key).into_iter().flatten().filter_map(|id| history.half_named(id)) {
                    halves.add(Place { part: part.clone(), key: key.clone() }, half, stands, targets)?;
                }
            }
            Ok(())
        })?;
    }
    Ok(halves)
}

impl Halves {
    /// Adds the other half of one that `stands` and is to be reverted, or is to stand again.
    fn add(&mut self, here: Place, half: &Change, stands: bool, targets: &BTreeMap<Uuid, String>) -> Result<()> {
        let found = if half.is_paired { trail::find_half(&here.part, &half.id, &half.mark.site)? } else { None };
        let Some((part, Some(key), other)) = found else {
            let is_lost = trail::lacks_insert(&here.part, &here.key, half)? && trail::is_overdue(half)?;
            // The hub refuses by itself to bring back a row that it shows in another scope.
            let is_safe = is_lost || !half.is_paired && is_hub(&here.part)?;
            return if is_safe { Ok(()) } else { Err(refusal(&here, "This site lacks the other half of the move.")?) };
        };
        if part.excluded.iter().any(|column| column.name != catalog::SCOPE_COLUMN) {
            return Err(refusal(&here, "The row would lose the values of its excluded columns.")?);
        }
        let there = Place { part, key };
        let ((new, insert), old) =
            if half.action == Action::Delete { ((&there, &other), &here) } else { ((&here, half), &there) };
        let is_built_on = stands
            && with_histories(&new.part, Visibility::Latest, |histories| {
                Ok(histories.of(&new.key)?.built_on(insert).iter().any(|one| !targets.contains_key(&one.id)))
            })?;
        if is_built_on {
            return Err(refusal(&here, "The row has been changed since, and those changes would be lost.")?);
        }
        let leaving = if stands { new } else { old };
        self.leaving.entry(leaving.part.stream_name().to_owned()).or_default().insert(leaving.key.clone());
        with_histories(&there.part, Visibility::Latest, |histories| {
            let history = histories.of(&there.key)?;
            match history.half_named(&other.id) {
                Some((other, other_stands)) if other_stands == stands => {
                    self.ids.entry(histories.stream.name.clone()).or_default().push(history.to_revert(other));
                }
                Some(_) => {}
                None => return Err(refusal(&here, "The other half of the move is in a closed history.")?),
            }
            Ok(())
        })
    }
}

/// Returns the error for a move that cannot be reverted.
pub fn refusal(Place { part, key }: &Place, detail: &str) -> Result<Failure> {
    let message = format!(
        "cannot revert the move of row \"{}\" of table {}",
        part.shown(key),
        catalog::quoted_table(part.table)?
    );
    Ok(Error::new(state::WRONG_STATE, message).detail(detail.to_owned()).hint("Move the row back by an UPDATE.").into())
}
