//! A key's events, and the row state folded from them.

use std::collections::BTreeSet;

use gundb_core::fold::{FoldEvent, LazyContexts, is_contested, is_reverted};
use gundb_core::view::{Folded, Folder, as_one};
use gundb_core::{Clock, Epoch, Event, StreamId};
use uuid::Uuid;

use crate::error::{Error, Result};
use crate::store::reader::Reader;
use crate::store::tables::hash;
use crate::view::View;
use crate::view::reading::{read, reverts};

/// Returns the contexts of a stream's events.
pub fn contexts(
    reader: &impl Reader,
    stream: StreamId,
) -> LazyContexts<Error, impl Fn(&Epoch) -> Result<Option<Clock>>> {
    LazyContexts::new(stream, |epoch| reader.epoch_clock(epoch))
}

/// Clock that limits which events count. None counts all.
pub type Covered<'a> = Option<&'a Clock>;

fn counts(covered: Covered<'_>, event: &Event) -> bool {
    covered.is_none_or(|clock| clock.covers(&event.dot))
}

/// Returns true if the event is reverted by an event that counts.
pub fn is_out(reader: &impl Reader, stream: StreamId, id: &Uuid, covered: Covered<'_>) -> Result<bool> {
    is_reverted(id, |revert| {
        let events = reader.events_of_id(stream, revert)?;
        Ok(events.iter().any(|(_, event)| counts(covered, event) && reverts(event).is_some()))
    })
}

/// An event of a key, also in the form that folds take.
pub struct Counted {
    pub fold: FoldEvent,
    pub event: Event,
}

/// Returns the events of a key that count, including reverted ones.
pub fn events_of_key(reader: &impl Reader, view: &View, key: &[u8], covered: Covered<'_>) -> Result<Vec<Counted>> {
    let mut places = Vec::new();
    reader.each_keyed(view.group, Some(hash(key)), &mut |_, place| {
        places.push(place);
        Ok(true)
    })?;
    let (mut ids, mut counted) = (BTreeSet::new(), Vec::new());
    for place in places {
        let event = reader.event(place)?.ok_or_else(|| Error::damaged("a view's key refers to a missing event"))?;
        let reading = read(view, &event)?;
        if reading.reading.effect_on(key).is_none() || !counts(covered, &event) || !ids.insert(event.id) {
            continue;
        }
        let mut dots = reader.events_of_id(view.stream, &event.id)?;
        dots.retain(|(_, event)| counts(covered, event));
        let readings = match dots.len() {
            1 => vec![reading],
            _ => dots.iter().map(|(_, event)| read(view, event)).collect::<Result<_>>()?,
        };
        if let Some(fold) = as_one(&readings, key)
            && let Some((place, event)) = dots.into_iter().next()
            && reader.left_out(view.group, place)?.is_none()
        {
            counted.push(Counted { fold, event });
        }
    }
    Ok(counted)
}

/// Returns the events of a key that count and are not reverted.
pub fn living(reader: &impl Reader, view: &View, key: &[u8], covered: Covered<'_>) -> Result<Vec<FoldEvent>> {
    let mut living = Vec::new();
    for Counted { fold, event } in events_of_key(reader, view, key, covered)? {
        if !is_out(reader, view.stream, &event.id, covered)? {
            living.push(fold);
        }
    }
    Ok(living)
}

/// Like [`refold`] with all events. Also returns whether the key is contested.
pub fn refold_judging(reader: &impl Reader, view: &View, key: &[u8]) -> Result<(Folded, bool)> {
    let (contexts, events) = (contexts(reader, view.stream), living(reader, view, key, None)?);
    let is_contested = view.shape.has_conflicts() && is_contested(&view.shape.folds, &events, &contexts);
    let folded = Folder { view: &view.parsed, shape: &view.shape, causality: &contexts }
        .fold_onto(view.kept_row(reader, key)?, events);
    let is_contested = is_contested || view.shape.has_conflicts() && !folded.left_out.is_empty();
    contexts.check().map(|()| (folded, is_contested))
}

/// Folds a key from all of its events.
pub fn refold(reader: &impl Reader, view: &View, key: &[u8], covered: Covered<'_>) -> Result<Folded> {
    let contexts = contexts(reader, view.stream);
    let folder = Folder { view: &view.parsed, shape: &view.shape, causality: &contexts };
    let folded = folder.fold_onto(view.kept_row(reader, key)?, living(reader, view, key, covered)?);
    contexts.check()?;
    Ok(folded)
}
