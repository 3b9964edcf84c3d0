//! Spares an [additive](gundb_core::fold::Shape::is_additive) view the folding again of a key, which may scan the whole
//! stream: a reverted event is subtracted, and an equal copy of an event is ignored.
//!
//! Must hold: this is done under the key's lock, and only if it is certain which events the key's state contains. In
//! every other case the key is folded again, since subtracting twice would be wrong.

use crate::catalog;
use crate::error::Result;
use crate::pg::scan::Visibility;
use crate::pg::spi::Mode;
use crate::view::duplicate_ids::{Occurrence, Probe, events_of_id};
use crate::view::fold::Source;
use crate::view::reverts::AffectedKey;
use gundb_core::Dot;
use gundb_core::fold::{EventPosition, RowState, revert_id};
use gundb_core::view::ReadEvent;
use std::collections::BTreeSet;
use uuid::Uuid;

/// Decides which stored events the states of locked keys contain. The keys must have no deferred updates.
pub struct Judge<'a> {
    source: Source<'a>,
    /// The events of the batch, which no state contains yet.
    new: &'a BTreeSet<EventPosition>,
    /// Events that the view leaves out.
    left_out: BTreeSet<Dot>,
}

impl<'a> Judge<'a> {
    /// # Safety
    /// The relation of `source` is open for as long as the value lives, and the keys are locked.
    pub unsafe fn new(source: Source<'a>, new: &'a BTreeSet<EventPosition>) -> Result<Judge<'a>> {
        let left_out = catalog::left_out_dots(source.view.number, Mode::Latest)?.into_iter().collect();
        Ok(Judge { source, new, left_out })
    }

    /// Returns the stored events of an id, unless one of them is left out, settled or still to come. They are read
    /// again under the lock, since an order to forget may have changed them.
    fn events(&self, id: Uuid) -> Result<Option<Vec<ReadEvent>>> {
        let Source { relation, stream, view, counted } = self.source;
        // SAFETY: the promise of `new`.
        let events = unsafe { events_of_id(relation, stream, view, id, Visibility::Latest)? };
        if view.kept().map_or(Ok(false), |kept| kept.has_settled(catalog::kept_now, &events))? {
            return Ok(None);
        }
        let counts = counted.rule(stream)?;
        let mut dots = events.iter().map(|event| event.mark.dot(stream.id));
        Ok(dots.all(|dot| counts(&dot) && !self.left_out.contains(&dot)).then_some(events))
    }

    /// Returns the state of a key without the events that the batch reverts. None if it must be folded again.
    pub fn without_reverted(
        &self,
        probe: &mut Probe,
        (key, stored): (&[u8], &[u8]),
        affected: &AffectedKey,
    ) -> Result<Option<RowState>> {
        let mut state = match stored {
            [] => Some(RowState::empty(&self.source.view.shape)),
            stored => RowState::decode(stored).ok(),
        };
        if affected.reverts.len() != affected.events.len() || !affected.left_out.is_empty() {
            return Ok(None);
        }
        for id in affected.events.values() {
            // The event must have one dot and one revert, which is of this batch and has no revert itself.
            let revert = revert_id(id);
            if [id, &revert].into_iter().any(|id| probe.occurrence(id) != Occurrence::Once)
                || !probe.is_absent(&revert_id(&revert))
            {
                return Ok(None);
            }
            let (events, reverts) = (self.events(*id)?, self.events(revert)?);
            let (Some([event]), Some([revert])) = (events.as_deref(), reverts.as_deref()) else { return Ok(None) };
            let is_of_batch = affected.reverts.contains(&revert.mark.dot(self.source.stream.id));
            let Some(effect) = event.reading.effect_on(key).filter(|_| is_of_batch) else { return Ok(None) };
            if !self.new.contains(&event.mark) {
                state = state.and_then(|state| state.without(effect));
            }
        }
        Ok(state.filter(|state| self.source.view.view.values(state).is_ok()))
    }

    /// Returns the new dot of a repeated id if it is the only new one, and the view reads all dots alike.
    pub fn equal_copy(&self, probe: &mut Probe, id: Uuid) -> Result<Option<ReadEvent>> {
        let Some(events) = self.events(id)?.filter(|_| probe.is_absent(&revert_id(&id))) else { return Ok(None) };
        let (mut new, old): (Vec<_>, Vec<_>) = events.into_iter().partition(|event| self.new.contains(&event.mark));
        let copy = new.pop().filter(|_| new.is_empty() && !old.is_empty());
        Ok(copy.filter(|copy| old.iter().all(|event| event.reading == copy.reading)))
    }
}
