//! Consumers: durable, named readers of a stream.
//!
//! Invariant: a consumer's position moves only after its events were processed. After a crash they are delivered again:
//! at-least-once delivery.

use std::collections::BTreeSet;

use gundb_core::forget::FORGOTTEN;
use gundb_core::milliseconds::DAY_MS;
use gundb_core::stream_name::system_stream;
use gundb_core::{Clock, Event, StreamId};
use serde_json::{Value, json};

use crate::error::{Error, Kind, Reason, Result};
use crate::store::page::{Selection, page};
use crate::store::reader::Reader;
use crate::store::transaction::{StoreTransaction, now_ms};
use crate::store::{Edge, meta_keys};

/// Events for a consumer.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Batch {
    pub events: Vec<Event>,
    /// Position of the consumer after these events.
    pub position: Clock,
    /// True if more events may be available now.
    pub more: bool,
}

impl Edge {
    /// Returns the next events for a consumer. Creates the consumer at the beginning of the stream if it does not
    /// exist. Call it again only after [`Edge::consumed`].
    pub fn consume(&self, consumer: &str, stream: &str, events_max: usize) -> Result<Batch> {
        self.consume_types(consumer, stream, &[], events_max)
    }

    /// Like [`Edge::consume`], for the events of some types, or of all if none is named. Orders to forget are always
    /// included. The position also passes the other events.
    pub fn consume_types(&self, consumer: &str, stream: &str, types: &[String], events_max: usize) -> Result<Batch> {
        let types: Vec<&str> =
            types.iter().map(String::as_str).chain((!types.is_empty()).then_some(FORGOTTEN)).collect();
        let definitions = self.shown().definitions;
        let defined = definitions.users_stream(stream)?;
        let snapshot = self.snapshot()?;
        let position = position_of(&snapshot, consumer, stream)?.unwrap_or_default();
        let mut page = page(&snapshot, defined, Selection::default(), &types, &position, events_max)?;
        defined.upcast(&mut page.events)?;
        Ok(Batch { events: page.events, position: page.after, more: page.more })
    }

    /// Returns the name, stream and position of each consumer.
    pub fn positions(&self) -> Result<Vec<(String, String, Clock)>> {
        let all = self.snapshot()?.consumers()?.into_iter();
        all.map(|(name, kept)| read(&kept).map(|(stream, position)| (name, stream, position))).collect()
    }

    /// Moves a consumer's position after its events were processed.
    pub fn consumed(&self, consumer: &str, stream: &str, position: &Clock) -> Result<()> {
        check_consumer_name(consumer)?;
        let (consumer, kept) = (consumer.to_owned(), write(stream, position));
        self.writer.call(false, move |writing| store(writing, &consumer, Some(&kept)))
    }

    /// Like [`Edge::consumed`], for a position that comes from another process: it is checked, and the consumer never
    /// moves back. Returns false if the consumer had passed the position already.
    pub fn advance_consumer(&self, consumer: &str, stream: &str, position: Clock) -> Result<bool> {
        check_consumer_name(consumer)?;
        let (consumer, stream) = (consumer.to_owned(), stream.to_owned());
        self.writer.call(false, move |writing| {
            let id = writing.state.definitions.users_stream(&stream)?.id;
            let hint = "Read the consumer's events again, and pass the clock that comes with them.";
            if position.iter().any(|dot| dot.stream != id) {
                let message = format!("the clock covers events of other streams than \"{stream}\"");
                return Err(Error::new(Kind::Invalid, message).hint(hint));
            }
            if !position.difference(&writing.state.clock).is_empty() {
                let message = "the clock covers events that this site does not hold, as after a restore";
                return Err(Error::new(Kind::Conflict, message).hint(hint).reason(Reason::NotHeld));
            }
            let before = position_of(writing.tables, &consumer, &stream)?;
            let after = before.clone().unwrap_or_default().join(&position);
            if before.as_ref() != Some(&after) {
                store(writing, &consumer, Some(&write(&stream, &after)))?;
            }
            Ok(before.unwrap_or_default() != after)
        })
    }

    /// Removes a consumer, so that orders to forget no longer wait for it.
    pub fn drop_consumer(&self, consumer: &str, stream: &str) -> Result<()> {
        let (consumer, stream) = (consumer.to_owned(), stream.to_owned());
        self.writer.call(false, move |writing| match position_of(writing.tables, &consumer, &stream)? {
            Some(_) => store(writing, &consumer, None),
            None => Err(Error::new(Kind::NotFound, format!("consumer \"{consumer}\" does not exist"))),
        })
    }
}

/// Fails unless a consumer can have this name.
pub(crate) fn check_consumer_name(consumer: &str) -> Result<()> {
    if consumer.is_empty() || consumer.len() > 255 {
        return Err(Error::new(Kind::Invalid, "a consumer's name must have 1 to 255 bytes"));
    }
    Ok(())
}

/// Returns a consumer's position, or None if it does not exist. Fails if it reads another stream.
fn position_of(reader: &impl Reader, consumer: &str, stream: &str) -> Result<Option<Clock>> {
    let Some(kept) = reader.consumer(consumer)? else { return Ok(None) };
    let (of, position) = read(&kept)?;
    if of != stream {
        return Err(Error::new(Kind::Conflict, format!("consumer \"{consumer}\" reads stream \"{of}\""))
            .hint("Use another consumer for another stream."));
    }
    Ok(Some(position))
}

/// Writes or removes a consumer.
fn store(writing: &mut StoreTransaction<'_, '_>, consumer: &str, kept: Option<&[u8]>) -> Result<()> {
    writing.change();
    writing.state.needs_upkeep |= !writing.state.forgetting.is_empty();
    match kept {
        Some(kept) => writing.tables.consumer.insert(consumer, kept)?,
        None => writing.tables.consumer.remove(consumer)?,
    };
    Ok(())
}

/// Encodes a consumer's stream and position, with the present time.
pub(super) fn write(stream: &str, position: &Clock) -> Vec<u8> {
    json!({ "stream": stream, "position": position.to_string(), "moved": now_ms() }).to_string().into_bytes()
}

/// Returns the time at which a consumer has last moved; 0 if an earlier release has moved it.
fn moved_ms(kept: &[u8]) -> u64 {
    serde_json::from_slice::<Value>(kept).ok().and_then(|value| value.get("moved")?.as_u64()).unwrap_or(0)
}

/// Decodes a consumer's stream and position.
pub(super) fn read(kept: &[u8]) -> Result<(String, Clock)> {
    let value: Value = serde_json::from_slice(kept).map_err(Error::damaged)?;
    let text = |name: &str| value.get(name).and_then(Value::as_str);
    let (Some(stream), Some(position)) = (text("stream"), text("position")) else {
        return Err(Error::damaged("a consumer's position"));
    };
    Ok((stream.to_owned(), position.parse().map_err(Error::damaged)?))
}

/// Duration of the warning of returned work. An edge node has no call that could end it.
pub(super) const TOLD_MS: u64 = 7 * DAY_MS;

/// Notes the consumers whose work may be among events that have come from elsewhere.
pub(super) fn note_returned_work<'a>(
    writing: &mut StoreTransaction<'_, '_>,
    events: impl Iterator<Item = &'a Event>,
) -> Result<()> {
    let own = events.filter(|event| event.dot.site == writing.state.site && event.dot.stream != system_stream());
    let own = Vec::from_iter(own);
    let Some(since) = own.iter().map(|event| event.hlc).min() else { return Ok(()) };
    // The events that the work has read may come back after it.
    let mut seen = Clock::clone(&writing.state.clock);
    for epoch in BTreeSet::from_iter(own.iter().map(|event| event.epoch_id())) {
        seen = seen.join(&writing.tables.epoch_clock(&epoch)?.unwrap_or_default());
    }
    for (name, kept) in writing.tables.consumers()? {
        let (stream, position) = read(&kept)?;
        let key = format!("{}{name}", meta_keys::RETURNED_WORK);
        let held = seen.restrict_to_streams(|other| other == StreamId::of_name(&stream));
        let earlier = writing.tables.meta(&key)?.map(|note| read_note(&note)).transpose()?;
        let is_named = earlier.is_some_and(|(_, _, at_ms)| now_ms() < at_ms + TOLD_MS);
        if !is_named && (moved_ms(&kept) > since.millis() || !held.difference(&position).is_empty()) {
            let note = serde_json::to_vec(&(name, since.time_text(), now_ms())).map_err(Error::damaged)?;
            writing.put_meta(&key, &note)?;
        }
    }
    Ok(())
}

/// Decodes a note: the consumer, the time of the earliest event, and that of its return.
pub(super) fn read_note(note: &[u8]) -> Result<(String, String, u64)> {
    serde_json::from_slice(note).map_err(Error::damaged)
}
