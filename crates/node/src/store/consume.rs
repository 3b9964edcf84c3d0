//! Consumers: durable, named readers of a stream.
//!
//! Invariant: a consumer's position moves only after its events were processed. After a crash they are delivered again:
//! at-least-once delivery.

use gundb_core::{Clock, Event};
use serde_json::{Value, json};

use crate::error::{Error, Kind, Result};
use crate::store::Edge;
use crate::store::page::{Selection, page};
use crate::store::reader::Reader;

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
        let definitions = self.shown().definitions;
        let defined = definitions.users_stream(stream)?;
        let snapshot = self.snapshot()?;
        let position = match snapshot.consumer(consumer)? {
            None => Clock::new(),
            Some(kept) => {
                let (of, position) = read(&kept)?;
                if of != stream {
                    return Err(Error::new(Kind::Conflict, format!("consumer \"{consumer}\" reads stream \"{of}\""))
                        .hint("Use another consumer for another stream."));
                }
                position
            }
        };
        let mut page = page(&snapshot, defined, Selection::default(), &position, events_max)?;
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
        if consumer.is_empty() || consumer.len() > 255 {
            return Err(Error::new(Kind::Invalid, "a consumer's name must have 1 to 255 bytes"));
        }
        let kept = write(stream, position);
        let consumer = consumer.to_owned();
        self.writer.call(false, move |writing| {
            writing.change();
            writing.state.needs_upkeep |= !writing.state.forgetting.is_empty();
            writing.tables.consumer.insert(consumer.as_str(), kept.as_slice())?;
            Ok(())
        })
    }
}

/// Encodes a consumer's stream and position.
pub(super) fn write(stream: &str, position: &Clock) -> Vec<u8> {
    json!({ "stream": stream, "position": position.to_string() }).to_string().into_bytes()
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
