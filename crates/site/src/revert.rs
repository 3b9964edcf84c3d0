//! The plan of a revert: the events to append, so that others leave every fold.
//!
//! Invariant: all of the events are reverted, or none.

use std::collections::BTreeMap;
use std::fmt;

use gundb_core::fold::revert_id;
use uuid::Uuid;

/// An id to revert, as the store has it.
#[derive(Debug, Clone)]
pub struct Target {
    /// The key of the first event with that id, in total order.
    pub key: Option<String>,
    /// True if any event with that id is an order to forget.
    pub is_order: bool,
    /// Ids of the stored reverts: the event's own, that one's own, and so on.
    pub reverts: Vec<Uuid>,
}

/// A revert to append.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Revert {
    /// Id of the revert.
    pub id: Uuid,
    /// Id of the event that it reverts.
    pub reverts: Uuid,
    /// The key of that event.
    pub key: Option<String>,
}

/// The reason why nothing is reverted.
#[derive(Debug, Clone, PartialEq, Eq)]
#[allow(missing_docs, reason = "the messages say it")]
pub enum Refusal {
    NoEvent {
        stream: String,
        id: Uuid,
    },
    Order,
    /// `last` is the revert whose own revert brings the event back.
    Reverted {
        id: Uuid,
        last: Uuid,
    },
}

impl fmt::Display for Refusal {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Refusal::NoEvent { stream, id } => write!(f, "stream \"{stream}\" has no event with id {id}"),
            Refusal::Order => f.write_str("cannot revert an order to forget"),
            Refusal::Reverted { id, .. } => write!(f, "the event with id {id} is already reverted"),
        }
    }
}

/// Returns the reverts of the events with these ids, sorted by their own ids. `find` looks an id up, and `refuse` makes
/// the host's error. The host must also [refuse final events](gundb_core::retention::refuse_final).
pub fn plan<E>(
    stream: &str,
    ids: &[Uuid],
    mut find: impl FnMut(&Uuid) -> Result<Option<Target>, E>,
    refuse: impl FnOnce(Refusal) -> E,
) -> Result<Vec<Revert>, E> {
    // An event and its last revert, if both are given, lead to the same new revert.
    let mut planned = BTreeMap::new();
    for &id in ids {
        let Some(Target { key, is_order, reverts }) = find(&id)? else {
            return Err(refuse(Refusal::NoEvent { stream: stream.to_owned(), id }));
        };
        let last = reverts.last().copied().unwrap_or(id);
        if is_order {
            return Err(refuse(Refusal::Order));
        }
        if reverts.len() % 2 == 1 {
            return Err(refuse(Refusal::Reverted { id, last }));
        }
        let id = revert_id(&last);
        planned.entry(id).or_insert(Revert { id, reverts: last, key });
    }
    Ok(planned.into_values().collect())
}
