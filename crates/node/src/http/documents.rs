//! Events as JSON, with the properties that the command line prints and reads.

use gundb_core::{Hlc, StreamId};
use gundb_transport::grpc::application::EventPage;
use gundb_transport::grpc::{Refusal, RefusalKind, wire};
use serde::{Deserialize, Deserializer, Serialize};
use serde_json::value::RawValue;
use uuid::Uuid;

/// An event to append.
#[derive(Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct NewEvent<'a> {
    #[serde(rename = "type")]
    pub kind: String,
    pub key: Option<String>,
    #[serde(borrow, default, deserialize_with = "present", skip_serializing_if = "Option::is_none")]
    pub data: Option<&'a RawValue>,
    #[serde(borrow, default, deserialize_with = "present", skip_serializing_if = "Option::is_none")]
    pub meta: Option<&'a RawValue>,
    pub id: Option<Uuid>,
    pub expected_version: Option<u64>,
}

impl From<NewEvent<'_>> for wire::NewEvent {
    fn from(event: NewEvent<'_>) -> wire::NewEvent {
        let text = |document: Option<&RawValue>| document.map_or("", RawValue::get).to_owned();
        wire::NewEvent {
            r#type: event.kind,
            data: text(event.data),
            key: event.key,
            meta: text(event.meta),
            id: event.id.map(|id| id.to_string()).unwrap_or_default(),
            expected_version: event.expected_version,
        }
    }
}

/// Reads a property whose value may be `null`, which serde would take for a missing property.
fn present<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Option<&'de RawValue>, D::Error> {
    Deserialize::deserialize(deserializer).map(Some)
}

/// An event that was appended.
#[derive(Serialize, Deserialize)]
pub struct Appended {
    pub id: String,
    pub dot: String,
    pub hlc: String,
    pub duplicate: bool,
    pub version: Option<u64>,
}

impl Appended {
    pub fn all(stream: &str, appended: Vec<wire::Appended>) -> Vec<Appended> {
        let stream = StreamId::of_name(stream);
        let document = |wire::Appended { id, site, lane, seq, hlc, duplicate, version, .. }| Appended {
            id,
            dot: format!("{site}/{stream}/{lane}/{seq}"),
            hlc: stamp(hlc),
            duplicate,
            version,
        };
        appended.into_iter().map(document).collect()
    }
}

/// A stored event.
#[derive(Serialize)]
pub struct Event<'a> {
    stream: &'a str,
    #[serde(rename = "type")]
    kind: &'a str,
    key: Option<&'a str>,
    data: &'a RawValue,
    meta: &'a RawValue,
    id: &'a str,
    dot: String,
    hlc: String,
}

impl<'a> Event<'a> {
    pub fn all(events: &'a [wire::Event]) -> Result<Vec<Event<'a>>, Refusal> {
        events.iter().map(Event::of).collect()
    }

    fn of(event: &'a wire::Event) -> Result<Event<'a>, Refusal> {
        Ok(Event {
            stream: &event.stream,
            kind: &event.r#type,
            key: event.key.as_deref(),
            data: raw(&event.data)?,
            meta: raw(&event.meta)?,
            id: &event.id,
            dot: format!("{}/{}/{}/{}", event.site, StreamId::of_name(&event.stream), event.lane, event.seq),
            hlc: stamp(event.hlc),
        })
    }
}

/// Formats a page of events.
pub fn page(page: &EventPage) -> Result<String, Refusal> {
    #[derive(Serialize)]
    struct Page<'a> {
        events: Vec<Event<'a>>,
        clock: &'a str,
        more: bool,
    }
    text(&Page { events: Event::all(&page.events)?, clock: &page.clock, more: page.more })
}

/// Formats a stamp. As a number it would lose digits in JavaScript.
pub fn stamp(bits: u64) -> String {
    Hlc::from_bits(bits).unwrap_or(Hlc::MAX).to_string()
}

/// Marks a stored document, so that it is written as it is.
pub fn raw(document: &str) -> Result<&RawValue, Refusal> {
    serde_json::from_str(document).map_err(failed)
}

/// Formats a response.
pub fn text(document: &impl Serialize) -> Result<String, Refusal> {
    serde_json::to_string(document).map_err(failed)
}

fn failed(why: serde_json::Error) -> Refusal {
    Refusal::new(RefusalKind::Failed, format!("cannot write the response as JSON: {why}"))
}
