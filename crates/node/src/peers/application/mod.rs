//! The service for applications over the edge store.
//!
//! | file | contents |
//! |---|---|
//! | `caller` | the rights of a caller |
//! | `rows` | views and their rows |
//! | `consumers` | consumers |
//! | `definitions` | streams, event types, upcasts and views |
//! | `messages` | conversions of values and errors |

mod caller;
mod consumers;
mod definitions;
mod messages;
mod rows;

pub use caller::Caller;
#[cfg(feature = "cli")]
pub(crate) use definitions::ViewDefinition;
#[cfg(feature = "cli")]
pub(crate) use messages::millis;
pub(crate) use messages::refusal;

use crate::peers::reading::{self, Wanted};
use crate::peers::server::PeerServer;
use crate::peers::state::States;
use crate::store::reader::Reader;
use crate::store::{Appended, Edge};
use gundb_core::Event;
use gundb_core::stream_name::SYSTEM_STREAM;
use gundb_core::sync::filter::Filter;
use gundb_replication::NodeStore;
use gundb_site::delivery::Unsent;
use gundb_transport::grpc::application::{Application, EventPage, RowPage};
use gundb_transport::grpc::wire::{self, view_at_request::At};
use gundb_transport::grpc::{Credentials, Refusal, RefusalKind};
use messages::{appended_of, clock, event_of, id, new, since, store_refusal};
use std::collections::{BTreeMap, HashSet};
use std::sync::Arc;
use tokio::sync::watch;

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

    /// Returns the store. Fails unless the caller owns it.
    pub(crate) fn edge_of(&self, caller: &Caller) -> Result<&Edge, Refusal> {
        caller.check_owner().map(|()| &*self.edge)
    }

    /// Returns the store for a call whose answer may quote any stream. Fails unless the caller may read them all.
    pub(crate) fn edge_to_read(&self, caller: &Caller) -> Result<&Edge, Refusal> {
        let definitions = self.edge.shown().definitions;
        match definitions.known.values().all(|name| name == SYSTEM_STREAM || caller.read.matches(name)) {
            true => Ok(&self.edge),
            false => Err(caller.denied("do this, which needs the right to read all streams")),
        }
    }

    /// Fails if a stream that is named without a pattern does not exist, or if the caller may read none of the streams.
    fn look_for(&self, caller: &Caller, request: &wire::ReadRequest) -> Result<(), Refusal> {
        let definitions = self.edge.shown().definitions;
        for name in named_streams(request) {
            if definitions.known.values().all(|known| known != name) {
                definitions.stream(name).map_err(refusal)?;
            }
        }
        let forbidden = named_streams(request).filter(|stream| !caller.read.matches(stream)).count();
        let first = request.streams.first().filter(|_| forbidden == request.streams.len());
        first.map_or(Ok(()), |stream| caller.check_read(stream))
    }
}

/// Returns the streams that a request names without a pattern.
pub(crate) fn named_streams(request: &wire::ReadRequest) -> impl Iterator<Item = &String> {
    request.streams.iter().filter(|pattern| !pattern.contains('*') && !pattern.starts_with('!'))
}

impl Application for Counter {
    type Caller = Caller;

    fn admit(&self, shown: &Credentials) -> Result<Caller, Refusal> {
        if shown.is_owner { Ok(Caller::owner()) } else { Caller::of(self.server.authenticate(shown)?) }
    }

    fn append(&self, caller: &Caller, request: wire::AppendBatchRequest) -> Result<wire::AppendBatchResponse, Refusal> {
        let stream = request.stream;
        caller.check_append(&stream)?;
        let depends_on = Some(clock(&request.depends_on)?).filter(|clock| !clock.is_empty());
        let events = request.events.into_iter().map(|event| new(&stream, event)).collect::<Result<Vec<_>, _>>()?;
        if events.is_empty() {
            return Ok(wire::AppendBatchResponse::default());
        }
        let appended = self.edge.append_within(Some(caller.append.clone()), events, depends_on).map_err(refusal)?;
        // A retry gets the warnings too, since the first answer was probably lost.
        let mut ids = HashSet::new();
        let distinct = appended.iter().filter(|one| ids.insert(one.id));
        let distinct: Vec<Appended> = distinct.map(|one| Appended { duplicate: false, ..one.clone() }).collect();
        let mut warnings = self.edge.append_warnings(&distinct, caller.read.matches(&stream)).map_err(refusal)?;
        // The events are stored, so this must not fail the call.
        warnings.extend(self.edge.stranding_warnings(&distinct).unwrap_or_default());
        Ok(wire::AppendBatchResponse { appended: appended.into_iter().map(appended_of).collect(), warnings })
    }

    fn revert(&self, caller: &Caller, request: wire::RevertRequest) -> Result<wire::RevertResponse, Refusal> {
        caller.check_append(&request.stream)?;
        let ids = request.ids.iter().map(|text| id(text)).collect::<Result<Vec<_>, _>>()?;
        if ids.is_empty() {
            return Err(Refusal::new(RefusalKind::Invalid, "the request has no id"));
        }
        let reverts = self.edge.revert(&request.stream, &ids).map_err(refusal)?;
        Ok(wire::RevertResponse { reverts: reverts.into_iter().map(appended_of).collect() })
    }

    fn read(&self, caller: &Caller, request: &wire::ReadRequest) -> Result<EventPage, Refusal> {
        let streams = match request.streams.is_empty() {
            true => Filter::all(),
            false => Filter::parse(&request.streams)
                .map_err(|why| Refusal::new(RefusalKind::Invalid, format!("streams: {why}")))?,
        };
        self.look_for(caller, request)?;
        let fits = |event: &Event| {
            let kind = request.types.is_empty() || request.types.contains(&event.kind);
            kind && request.key.as_ref().is_none_or(|key| event.key.as_ref() == Some(key))
        };
        let limit = usize::try_from(request.limit).ok().filter(|limit| *limit > 0).unwrap_or(usize::MAX);
        let after = match since(&request.since)?.filter(|_| request.after.is_empty()) {
            Some(stamp) => {
                let is_read = |name: &str| name == SYSTEM_STREAM || streams.matches(name) && caller.read.matches(name);
                self.edge.stamped_before(stamp, is_read).map_err(refusal)?
            }
            None => clock(&request.after).map_err(|why| why.hint("To begin now or at a time, use \"since\"."))?,
        };
        let wanted = Wanted { streams, fits, limit };
        let read = reading::read(&self.edge, after, &caller.read, &wanted).map_err(store_refusal)?;
        let events = read.events.into_iter().map(|(stream, event)| event_of(stream, event));
        Ok(EventPage { events: events.collect(), clock: read.after.to_string(), more: read.more })
    }

    fn history(&self, caller: &Caller, request: wire::HistoryRequest) -> Result<Vec<wire::Event>, Refusal> {
        caller.check_read(&request.stream)?;
        let events = self.edge.history(&request.stream, &request.key).map_err(refusal)?;
        Ok(events.into_iter().map(|event| event_of(request.stream.clone(), event)).collect())
    }

    fn partial_before(&self, caller: &Caller, request: &wire::ViewRequest) -> Result<Option<String>, Refusal> {
        rows::partial_before(&self.edge, caller, request)
    }

    fn view(
        &self,
        caller: &Caller,
        request: &wire::ViewRequest,
        at: Option<&At>,
        _after: Option<&str>,
    ) -> Result<RowPage, Refusal> {
        rows::rows(&self.edge, caller, request, at)
    }

    fn views(&self, caller: &Caller, _: wire::ViewsRequest) -> Result<wire::ViewsResponse, Refusal> {
        rows::list(&self.edge, caller)
    }

    fn view_history(&self, caller: &Caller, request: wire::ViewRequest) -> Result<Vec<wire::Change>, Refusal> {
        rows::history(&self.edge, caller, &request)
    }

    fn consume(&self, caller: &Caller, request: &wire::ConsumeRequest) -> Result<EventPage, Refusal> {
        consumers::consume(&self.edge, caller, request)
    }

    fn consumers(&self, caller: &Caller, _: wire::ConsumersRequest) -> Result<wire::ConsumersResponse, Refusal> {
        consumers::list(&self.edge, caller)
    }

    fn advance_consumer(
        &self,
        caller: &Caller,
        request: wire::AdvanceConsumerRequest,
    ) -> Result<wire::AdvanceConsumerResponse, Refusal> {
        consumers::advance_consumer(&self.edge, caller, &request)
    }

    fn drop_consumer(
        &self,
        caller: &Caller,
        request: wire::DropConsumerRequest,
    ) -> Result<wire::DropConsumerResponse, Refusal> {
        consumers::drop_consumer(&self.edge, caller, &request)
    }

    fn create_stream(
        &self,
        caller: &Caller,
        request: wire::CreateStreamRequest,
    ) -> Result<wire::CreateStreamResponse, Refusal> {
        definitions::create_stream(&self.edge, caller, &request)
    }

    fn define_event(
        &self,
        caller: &Caller,
        request: wire::DefineEventRequest,
    ) -> Result<wire::DefineEventResponse, Refusal> {
        definitions::define_event(&self.edge, caller, &request)
    }

    fn define_upcast(
        &self,
        caller: &Caller,
        request: wire::DefineUpcastRequest,
    ) -> Result<wire::DefineUpcastResponse, Refusal> {
        definitions::define_upcast(&self.edge, caller, &request)
    }

    fn create_view(
        &self,
        caller: &Caller,
        request: wire::CreateViewRequest,
    ) -> Result<wire::CreateViewResponse, Refusal> {
        definitions::create_view(&self.edge, caller, &request)
    }

    fn rebuild_view(
        &self,
        caller: &Caller,
        request: wire::RebuildViewRequest,
    ) -> Result<wire::RebuildViewResponse, Refusal> {
        definitions::rebuild_view(&self.edge, caller, &request)
    }

    fn drop_view(&self, caller: &Caller, request: wire::DropViewRequest) -> Result<wire::DropViewResponse, Refusal> {
        definitions::drop_view(&self.edge, caller, &request)
    }

    fn define_view(
        &self,
        caller: &Caller,
        request: wire::DefineViewRequest,
    ) -> Result<wire::CreateViewResponse, Refusal> {
        definitions::define_view(&self.edge, caller, &request)
    }

    fn withdraw_view(
        &self,
        caller: &Caller,
        request: wire::DropViewRequest,
    ) -> Result<wire::DropViewResponse, Refusal> {
        definitions::withdraw_view(&self.edge, caller, &request)
    }

    fn status(&self, caller: &Caller) -> Result<wire::StatusResponse, Refusal> {
        let store: &dyn NodeStore = &*self.edge;
        let (own, held, names) =
            (|| Ok((store.identity()?, store.clock()?, store.known_streams()?)))().map_err(store_refusal)?;
        let mut events: BTreeMap<&str, u64> = BTreeMap::new();
        let counts = self.edge.snapshot().and_then(|snapshot| snapshot.event_counts(&Default::default(), &held));
        for (stream, count) in counts.map_err(refusal)? {
            if let Some(name) = names.get(&stream).filter(|name| *name != SYSTEM_STREAM && caller.read.matches(name)) {
                events.insert(name, count);
            }
        }
        let unsent = self.edge.unsent().map_err(refusal)?;
        let streams = Vec::from_iter(events.into_iter().map(|(name, events)| {
            let found = unsent.iter().find(|unsent| unsent.stream == name);
            let (unsent, oldest_unsent_ms) = found.map_or((0, 0), |unsent| (unsent.events, unsent.oldest.millis()));
            wire::StreamStatus { name: name.to_owned(), events, unsent, oldest_unsent_ms }
        }));
        let is_callers = |it: &&Unsent| caller.read.matches(&it.stream) || caller.append.matches(&it.stream);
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
            unsent: unsent.iter().filter(is_callers).map(|unsent| unsent.events).sum(),
            streams,
            peers: peers.collect(),
            clock_ahead_ms: self.edge.clock_ahead().as_millis() as u64,
        })
    }

    fn news(&self) -> watch::Receiver<u64> {
        self.news.clone()
    }
}
