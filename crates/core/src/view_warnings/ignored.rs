//! Notes of the events that a view or a tracked table ignores, from which all kinds of sites derive their health.
//!
//! Invariant: a note only says where to look. Health warns as long as the noted event counts and is still ignored. The
//! notes of a relation are few: once they are used up, one last note of each message stands for all further events.

use std::collections::BTreeSet;

use uuid::Uuid;

/// Number of notes of a relation from which further events are not noted one by one.
const LISTED_MAX: usize = 100;
/// Maximum notes of a relation.
const NOTES_MAX: usize = 2 * LISTED_MAX;
/// Maximum messages that health quotes.
const QUOTED_MAX: usize = 5;
/// Id that stands for the events that are not noted one by one. It counts until the view is built again.
pub(super) const FURTHER_EVENTS: Uuid = Uuid::nil();

/// Events that are ignored for the same reason.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Ignored {
    /// The warning about the events.
    pub message: String,
    /// Ids of the events.
    pub ids: BTreeSet<Uuid>,
    /// False if the warning was returned before.
    pub is_new: bool,
}

/// The notes of a relation: a message and an id for each event.
pub type Notes = BTreeSet<(String, Uuid)>;

/// Returns the notes to add to those of a relation. An event for which `is_doubtful` holds, such as a reverted one, is
/// noted only while there is room.
pub fn new_notes<E>(
    noted: &Notes,
    found: &[Ignored],
    mut is_doubtful: impl FnMut(&Uuid) -> Result<bool, E>,
) -> Result<Notes, E> {
    let mut new = Notes::new();
    let all_fit = noted.len() + found.iter().map(|one| one.ids.len()).sum::<usize>() <= LISTED_MAX;
    for Ignored { message, ids, .. } in found {
        let further = (message.clone(), FURTHER_EVENTS);
        for id in ids {
            let count = noted.len() + new.len();
            if count >= NOTES_MAX || noted.contains(&further) || new.contains(&further) {
                break;
            }
            let note = (message.clone(), *id);
            if !noted.contains(&note) && (all_fit || note == further || !is_doubtful(id)?) {
                new.insert(if count < LISTED_MAX { note } else { further.clone() });
            }
        }
    }
    Ok(new)
}

/// Returns the messages of the notes whose events are still ignored.
pub fn current_messages<E>(
    notes: Notes,
    mut is_ignored: impl FnMut(&Uuid) -> Result<bool, E>,
) -> Result<BTreeSet<String>, E> {
    let mut messages = BTreeSet::new();
    for (message, id) in notes {
        if !messages.contains(&message) && (id == FURTHER_EVENTS || is_ignored(&id)?) {
            messages.insert(message);
        }
    }
    Ok(messages)
}

/// Joins the first messages for health. None if there are none.
pub fn summary(messages: BTreeSet<String>) -> Option<String> {
    (!messages.is_empty()).then(|| Vec::from_iter(messages.into_iter().take(QUOTED_MAX)).join("; "))
}
