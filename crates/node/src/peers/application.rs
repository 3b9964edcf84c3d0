//! The application service over the edge store.

use crate::error::{Error, Kind, Reason};
use crate::peers::grants::AuthorizedClient;
use crate::peers::reading::{self, Wanted};
use crate::peers::server::PeerServer;
use crate::peers::state::States;
use crate::store::{Edge, New};
use crate::view::{View, key_values};
use gundb_core::json::{Json, Limits};
use gundb_core::sync::filter::{Filter, SYSTEM_STREAM};
use gundb_core::view::KeyPart;
use gundb_core::{Clock, Datum, Event};
use gundb_replication::{NodeStore, StoreError};
use gundb_transport::grpc::application::{Application, EventPage, RowPage};
use gundb_transport::grpc::wire::{self, view_at_request::At};
use gundb_transport::grpc::{Credentials, Refusal, RefusalKind};
use std::collections::BTreeMap;
use std::sync::Arc;
use tokio::sync::watch;
use uuid::Uuid;

pub struct Counter {
    edge: Arc<Edge>,
    server: Arc<PeerServer>,
    states: States,
    news: watch::Receiver<u64>,
}

impl Counter {
    pub fn new(edge: Arc<Edge>, server: Arc<PeerServer>, states: States, news: watch::Receiver<u64>) -> Counter {
        Counter { edge, server, states, news }
    }
}

impl Application for Counter {
    type Caller = AuthorizedClient;

    fn admit(&self, shown: &Credentials) -> Result<AuthorizedClient, Refusal> {
        let client = self.server.authenticate(shown)?;
        if client.grant.application {
            return Ok(client);
        }
        let said = format!("\"{}\" is not allowed to use the service for applications", client.grant.name);
        Err(Refusal::new(RefusalKind::Denied, said))
    }

    fn append(
        &self,
        caller: &AuthorizedClient,
        request: wire::AppendBatchRequest,
    ) -> Result<wire::AppendBatchResponse, Refusal> {
        let stream = request.stream;
        if !caller.configuration.pull.matches(&stream) {
            let said = format!("\"{}\" is not allowed to append to stream \"{stream}\"", caller.grant.name);
            return Err(Refusal::new(RefusalKind::Denied, said));
        }
        let depends_on = Some(clock(&request.depends_on)?).filter(|clock| !clock.is_empty());
        let events = request.events.into_iter().map(|event| new(&stream, event)).collect::<Result<Vec<_>, _>>()?;
        if events.is_empty() {
            return Ok(wire::AppendBatchResponse::default());
        }
        let appended = self.edge.append(events, depends_on).map_err(refusal)?;
        let may_read = caller.configuration.push.matches(&stream);
        let warnings = self.edge.append_warnings(&appended, may_read).map_err(refusal)?;
        let appended = appended.into_iter().map(|appended| wire::Appended {
            id: appended.id.to_string(),
            site: appended.dot.site.to_string(),
            lane: appended.dot.lane.to_string(),
            seq: appended.dot.seq,
            time_ms: appended.hlc.millis(),
            hlc: appended.hlc.to_bits(),
            duplicate: appended.duplicate,
            version: appended.version,
        });
        Ok(wire::AppendBatchResponse { appended: appended.collect(), warnings })
    }

    fn read(&self, caller: &AuthorizedClient, request: &wire::ReadRequest) -> Result<EventPage, Refusal> {
        let streams = match request.streams.is_empty() {
            true => Filter::all(),
            false => Filter::parse(&request.streams)
                .map_err(|why| Refusal::new(RefusalKind::Invalid, format!("streams: {why}")))?,
        };
        self.look_for(request)?;
        let fits = |event: &Event| {
            let kind = request.types.is_empty() || request.types.contains(&event.kind);
            kind && request.key.as_ref().is_none_or(|key| event.key.as_ref() == Some(key))
        };
        let limit = usize::try_from(request.limit).ok().filter(|limit| *limit > 0).unwrap_or(usize::MAX);
        let wanted = Wanted { streams, fits, limit };
        let read = reading::read(&self.edge, clock(&request.after)?, &caller.configuration.push, &wanted)
            .map_err(store_refusal)?;
        let events = read.events.into_iter().map(|(stream, event)| event_of(stream, event));
        Ok(EventPage { events: events.collect(), clock: read.after.to_string(), more: read.more })
    }

    fn view(
        &self,
        caller: &AuthorizedClient,
        request: &wire::ViewRequest,
        at: Option<&At>,
        _after: Option<&str>,
    ) -> Result<RowPage, Refusal> {
        let view = self.edge.view(&request.view).map_err(refusal)?;
        let definitions = self.edge.shown().definitions;
        if !definitions.name(view.stream).is_some_and(|name| caller.configuration.push.matches(name)) {
            let said =
                format!("\"{}\" is not allowed to read the streams of view \"{}\"", caller.grant.name, request.view);
            return Err(Refusal::new(RefusalKind::Denied, said));
        }
        let key = Some(request.key.as_str()).filter(|key| !key.is_empty());
        let key = key.map(|text| key_of_request(&view, text)).transpose().map_err(refusal)?;
        let rows = match at {
            None => self.edge.current_rows(&view, key),
            Some(At::Clock(text)) => self.edge.past_rows(&view, &clock(text)?, key),
            Some(At::TimeMs(millis)) => self.edge.past_rows(&view, &self.edge.clock_at(*millis).map_err(refusal)?, key),
        };
        let rows = rows.map_err(refusal)?.iter().map(|row| row.json(&view)).collect();
        Ok(RowPage { rows, next: None })
    }

    fn status(&self, caller: &AuthorizedClient) -> Result<wire::StatusResponse, Refusal> {
        let store: &dyn NodeStore = &*self.edge;
        let (own, held, names) =
            (|| Ok((store.identity()?, store.clock()?, store.known_streams()?)))().map_err(store_refusal)?;
        let mut events: BTreeMap<&str, u64> = BTreeMap::new();
        for dot in held.iter() {
            if let Some(name) =
                names.get(&dot.stream).filter(|name| *name != SYSTEM_STREAM && caller.configuration.push.matches(name))
            {
                // Lanes have no gaps, so the last seq is the number of events.
                *events.entry(name).or_default() += dot.seq;
            }
        }
        let peers = self.states.all().into_iter().map(|(name, state)| wire::PeerStatus {
            name,
            url: state.url,
            state: state.phase.name().to_owned(),
            error: state.error.unwrap_or_default(),
            contact_ms: state.contact_ms,
            synced: state.synced,
            bytes_sent: state.bytes_sent,
            bytes_received: state.bytes_received,
        });
        Ok(wire::StatusResponse {
            software: format!("gundb {}", env!("CARGO_PKG_VERSION")),
            site: own.site.to_string(),
            name: own.name,
            clock: held.to_string(),
            streams: events
                .into_iter()
                .map(|(name, events)| wire::StreamStatus { name: name.to_owned(), events })
                .collect(),
            peers: peers.collect(),
            clock_ahead_ms: self.edge.clock_ahead().as_millis() as u64,
        })
    }

    fn news(&self) -> watch::Receiver<u64> {
        self.news.clone()
    }
}

impl Counter {
    /// Fails if a stream that is named without a pattern does not exist.
    fn look_for(&self, request: &wire::ReadRequest) -> Result<(), Refusal> {
        let named = request.streams.iter().filter(|pattern| !pattern.contains('*') && !pattern.starts_with('!'));
        let definitions = self.edge.shown().definitions;
        for name in named {
            if definitions.known.values().all(|known| known != name) {
                definitions.stream(name).map_err(refusal)?;
            }
        }
        Ok(())
    }
}

/// Parses the key of a view's row: a JSON object of exactly the key's columns, or else its values as text.
fn key_of_request(view: &View, text: &str) -> Result<Vec<Datum>, Error> {
    let parts = &view.parsed.key.0;
    let object = match Json::parse(text, Limits::default()) {
        Ok(Json::Object(object)) if object.entries().len() == parts.len() => object,
        _ => return key_values(view, text),
    };
    let Some(values) = parts.iter().map(|part| object.get(&part.name)).collect::<Option<Vec<_>>>() else {
        return key_values(view, text);
    };
    let datum = |(part, value): (&KeyPart, &Json)| {
        let invalid = |why: String| Error::new(Kind::Invalid, format!("invalid key of the view: {}: {why}", part.name));
        let datum = part.datum_type.cast(value).map_err(|why| invalid(why.to_string()))?;
        datum.ok_or_else(|| invalid("a key cannot be null".to_owned()))
    };
    parts.iter().zip(values).map(datum).collect()
}

fn new(stream: &str, event: wire::NewEvent) -> Result<New, Refusal> {
    let invalid = |what: &str| Refusal::new(RefusalKind::Invalid, format!("{what} is not a UUID"));
    let id = match event.id.as_str() {
        "" => None,
        text => Some(Uuid::parse_str(text).map_err(|_| invalid("an event's id"))?),
    };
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

fn event_of(stream: String, event: Event) -> wire::Event {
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
fn clock(text: &str) -> Result<Clock, Refusal> {
    if text.is_empty() {
        return Ok(Clock::new());
    }
    text.parse()
        .map_err(|why: gundb_core::ClockTextError| Refusal::new(RefusalKind::Invalid, format!("invalid clock: {why}")))
}

fn refusal(error: Error) -> Refusal {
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
    let said = match &error.hint {
        Some(hint) => format!("{}. {hint}", error.message),
        None => error.message,
    };
    Refusal::new(kind, said)
}

fn store_refusal(error: StoreError) -> Refusal {
    refusal(error.into())
}
