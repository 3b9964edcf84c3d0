//! Conversions between the store's values and the service's messages.

use crate::error::{Error, Kind, Reason};
use crate::store::{Appended, New};
use gundb_core::timestamp::Micros;
use gundb_core::{Clock, Event, Hlc};
use gundb_replication::StoreError;
use gundb_transport::grpc::{Refusal, RefusalKind, wire};
use uuid::Uuid;

pub(super) fn id(text: &str) -> Result<Uuid, Refusal> {
    Uuid::parse_str(text).map_err(|_| Refusal::new(RefusalKind::Invalid, "an event's id is not a UUID"))
}

pub(super) fn appended_of(appended: Appended) -> wire::Appended {
    wire::Appended {
        id: appended.id.to_string(),
        site: appended.dot.site.to_string(),
        lane: appended.dot.lane.to_string(),
        seq: appended.dot.seq,
        time_ms: appended.hlc.millis(),
        hlc: appended.hlc.to_bits(),
        duplicate: appended.duplicate,
        version: appended.version,
    }
}

pub(super) fn new(stream: &str, event: wire::NewEvent) -> Result<New, Refusal> {
    let id = Some(event.id.as_str()).filter(|text| !text.is_empty()).map(id).transpose()?;
    Ok(New {
        stream: stream.to_owned(),
        kind: event.r#type,
        key: event.key,
        data: if event.data.is_empty() { "{}".to_owned() } else { event.data },
        meta: Some(event.meta).filter(|meta| !meta.is_empty()),
        id,
        expected_version: event.expected_version,
    })
}

pub(super) fn event_of(stream: String, event: Event) -> wire::Event {
    wire::Event {
        stream,
        r#type: event.kind,
        data: event.data,
        key: event.key,
        meta: event.meta,
        id: event.id.to_string(),
        site: event.dot.site.to_string(),
        lane: event.dot.lane.to_string(),
        seq: event.dot.seq,
        time_ms: event.hlc.millis(),
        hlc: event.hlc.to_bits(),
    }
}

/// Parses a clock given by a caller. An empty text is the beginning.
pub(super) fn clock(text: &str) -> Result<Clock, Refusal> {
    if text.is_empty() {
        return Ok(Clock::new());
    }
    text.parse()
        .map_err(|why: gundb_core::ClockTextError| Refusal::new(RefusalKind::Invalid, format!("invalid clock: {why}")))
}

/// Parses a time with an offset into milliseconds since 1970.
pub(crate) fn millis(time: &str) -> Result<u64, Refusal> {
    let wrong = |why: String| {
        Refusal::new(RefusalKind::Invalid, format!("invalid time: {why}"))
            .hint("Write it like 2026-11-23T00:41:07Z. In an address, a plus sign is %2B.")
    };
    let micros = time.parse::<Micros>().map_err(|why| wrong(why.to_string()))?.get();
    u64::try_from(micros.div_euclid(1_000)).map_err(|_| wrong("it is before 1970".to_owned()))
}

/// Parses `now` or a time into the stamp below which a reader skips the events that are held.
pub(super) fn since(text: &str) -> Result<Option<Hlc>, Refusal> {
    Ok(match text {
        "" => None,
        "now" => Some(Hlc::MAX),
        time => Some(Hlc::new(millis(time)?, 0).unwrap_or(Hlc::MAX)),
    })
}

pub(crate) fn refusal(error: Error) -> Refusal {
    let kind = match (error.reason, error.kind) {
        (Some(Reason::IdTaken), _) => RefusalKind::Exists,
        (Some(Reason::VersionChanged), _) => RefusalKind::Conflict,
        (Some(Reason::NotHeld), _) => RefusalKind::NotYet,
        (Some(Reason::TooLarge), _) => RefusalKind::TooMuch,
        (None, Kind::NotFound) => RefusalKind::NotFound,
        (None, Kind::Usage | Kind::Invalid) => RefusalKind::Invalid,
        (None, Kind::Conflict) => RefusalKind::Conflict,
        (None, Kind::Busy | Kind::Storage) => RefusalKind::NotReady,
        (None, Kind::Differs | Kind::Damaged) => RefusalKind::Failed,
    };
    Refusal { kind, said: error.message, hint: error.hint, event: error.event }
}

pub(super) fn store_refusal(error: StoreError) -> Refusal {
    refusal(error.into())
}
