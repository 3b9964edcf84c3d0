//! Forgetting: orders that say what is left of events, and how a site carries them out.
//!
//! An order hides content at once: the site stores the event *shortened*, and sets the *original* aside. Peers are sent
//! the original until the site destroys it. A *request* is an order that a person gave, with the orders that follow
//! from it.
//!
//! Invariants: an event says what all orders that name it leave, in whatever sequence they came. Destroying changes
//! nothing that readers see.
//!
//! | file | contents |
//! |---|---|
//! | `content` | the content of an event; shortened events |
//! | `keep` | the parts of events that stay |
//! | `order` | an order as the data of an event |
//! | `outline` | the part of an order or a revert that no shortening changes |
//! | `hide` | hiding of events that orders name |
//! | `request` | the owner's actions: forget, stop, approve, restore |
//! | `other_keys` | the other keys that a row of a tracked table has had |
//! | `lives` | the rows that one key of a tracked table has had |
//! | `limited` | orders for one scope alone |
//! | `recall` | the way of an order to sites that do not get its stream |
//! | `stragglers` | events whose authors had not seen the order |
//! | `restored` | appending the content of an order again |
//! | `omission` | the rows of tracked tables that a restore leaves out or replaces |
//! | `upkeep` | the way to destruction |
//! | `destroy` | removal of originals, and of keys from orders |

mod content;
mod destroy;
mod hide;
mod keep;
mod limited;
pub mod lives;
mod omission;
mod order;
mod other_keys;
mod outline;
mod recall;
mod request;
pub(crate) mod restored;
mod stragglers;
#[cfg(test)]
mod tests;
mod upkeep;

use std::collections::{BTreeMap, BTreeSet};

use uuid::Uuid;

use crate::{Clock, Dot, Event, StreamId, happened_before};

pub use crate::chain::{FORGOTTEN, HASH, NO_SALT, stated_hash};
pub(crate) use crate::forget_record::Unheard;
pub use crate::forget_record::{Decision, Obstacle, Progress, Receipt, Record, Request, requests};
use crate::log::{Log, NewEvent};
use crate::milliseconds::DAY_MS;
pub use content::{Content, is_shortened};
pub use destroy::drop_keys;
pub use hide::{UNEXPLAINED, fill_in, hide, learn, unexplained};
pub use keep::Keep;
pub use limited::{Limit, is_limited};
pub use omission::{Omission, forgotten_changes, replaced_row};
pub use order::{Order, is_order};
pub use other_keys::{OtherKey, former_keys, later_key};
pub use outline::{has_outline, is_blank, outline};
pub use recall::{Recall, Unanswered};
pub use request::{EVENTS_MAX, ForgetError, Forgotten, Orders, Target, decide, forget, requests_of};
pub use restored::{ids_of_copy, lost_concurrency, partly_undone_by, restore, restore_under, restored_id, restored_ms};
pub(crate) use stragglers::straggler_dots;
pub use upkeep::{UpkeepInput, run_due, run_due_with};

/// Default time between the arrival of an order and the destruction of the originals.
pub const FORGET_AFTER_MS: u64 = 7 * DAY_MS;

/// Changes of a [`Log`]. One transaction at a time makes them for a stream.
pub trait LogMut: Log + Sized {
    /// Appends events, and updates views.
    fn append(&mut self, stream: StreamId, events: Vec<NewEvent>) -> Result<(), Self::Error>;
    /// Replaces the first event of each pair by the second, because of the order at a dot, and updates views.
    fn replace(&mut self, order: &Dot, changes: &[(Event, Event)]) -> Result<(), Self::Error>;
    /// Stores a record, in place of one with the same stream, id and site.
    fn put_record(&mut self, record: &Record) -> Result<(), Self::Error>;
    /// Notes that an order names these ids.
    fn add_names(&mut self, stream: StreamId, order: Uuid, ids: &BTreeSet<Uuid>) -> Result<(), Self::Error>;
    /// Sets originals aside, for dots that have none.
    fn set_aside(&mut self, originals: &[&Event]) -> Result<(), Self::Error>;
    /// Deletes originals.
    fn discard(&mut self, dots: &[Dot]) -> Result<(), Self::Error>;

    /// Calls [`hide`]. A store that can refuse shortened events lists them as pending instead of failing.
    fn hide(&mut self, stream: StreamId, ids: &BTreeSet<Uuid>) -> Result<(), Self::Error> {
        hide(self, stream, ids)
    }
}

/// Puts the originals that are still set aside in the place of shortened events, before these are sent.
pub fn for_sending<E>(events: &mut [Event], originals: impl FnOnce(&[Dot]) -> Result<Vec<Event>, E>) -> Result<(), E> {
    let dots: Vec<Dot> = events.iter().filter(|event| is_shortened(event)).map(|event| event.dot).collect();
    if !dots.is_empty() {
        let mut originals = by_dot(originals(&dots)?);
        for event in events {
            if let Some(original) = originals.remove(&event.dot) {
                *event = original;
            }
        }
    }
    Ok(())
}

/// Returns true if the author of an event had seen the one with this dot and stamp.
pub(crate) fn has_seen(event: &Event, context: &Clock, dot: &Dot, hlc: crate::Hlc) -> bool {
    happened_before(dot, hlc, event.dot.site, event.dot.lane.run(), event.hlc, context)
}

/// Returns the key of these events, unless they have several. Events without a key do not count.
fn only_key<'a>(events: impl IntoIterator<Item = &'a Event>) -> Option<String> {
    let mut keys = events.into_iter().filter(|event| !is_order(event)).filter_map(|event| event.key.as_ref());
    let first = keys.next()?;
    keys.all(|key| key == first).then(|| first.clone())
}

fn by_dot(events: Vec<Event>) -> BTreeMap<Dot, Event> {
    events.into_iter().map(|event| (event.dot, event)).collect()
}

fn originals_of<'a, L: Log>(
    log: &L,
    events: impl IntoIterator<Item = &'a Event>,
) -> Result<BTreeMap<Dot, Event>, L::Error> {
    let dots: Vec<Dot> = events.into_iter().filter(|event| is_shortened(event)).map(|event| event.dot).collect();
    if dots.is_empty() { Ok(BTreeMap::new()) } else { log.originals(&dots).map(by_dot) }
}

// Name up to version 0.3.4.
#[doc(hidden)]
pub use UpkeepInput as Situation;

// Name up to version 0.3.4.
#[doc(hidden)]
pub use run_due as attend;
