//! Consumers of applications. Each grant has its own, which the store names `grant/consumer`.

use crate::peers::application::caller::Caller;
use crate::peers::application::messages::{clock, event_of, refusal};
use crate::store::reader::Reader;
use crate::store::{Edge, check_consumer_name};
use gundb_core::{Clock, StreamId};
use gundb_transport::grpc::application::EventPage;
use gundb_transport::grpc::{Refusal, wire};

/// Events of a page, unless the request has a limit.
const PAGE_EVENTS: usize = 100;

pub(super) fn consume(edge: &Edge, caller: &Caller, request: &wire::ConsumeRequest) -> Result<EventPage, Refusal> {
    let name = stored_name(caller, &request.consumer, &request.stream)?;
    let limit = usize::try_from(request.limit).ok().filter(|limit| *limit > 0).unwrap_or(PAGE_EVENTS);
    let batch = edge.consume_types(&name, &request.stream, &request.types, limit).map_err(refusal)?;
    let events = batch.events.into_iter().map(|event| event_of(request.stream.clone(), event));
    Ok(EventPage { events: events.collect(), clock: batch.position.to_string(), more: batch.more })
}

pub(super) fn advance_consumer(
    edge: &Edge,
    caller: &Caller,
    request: &wire::AdvanceConsumerRequest,
) -> Result<wire::AdvanceConsumerResponse, Refusal> {
    let name = stored_name(caller, &request.consumer, &request.stream)?;
    let moved = edge.advance_consumer(&name, &request.stream, clock(&request.clock)?).map_err(refusal)?;
    Ok(wire::AdvanceConsumerResponse { moved })
}

pub(super) fn drop_consumer(
    edge: &Edge,
    caller: &Caller,
    request: &wire::DropConsumerRequest,
) -> Result<wire::DropConsumerResponse, Refusal> {
    let name = stored_name(caller, &request.consumer, &request.stream)?;
    edge.drop_consumer(&name, &request.stream).map_err(refusal)?;
    Ok(wire::DropConsumerResponse {})
}

/// Returns the caller's consumers of the streams that it may read.
pub(super) fn list(edge: &Edge, caller: &Caller) -> Result<wire::ConsumersResponse, Refusal> {
    let (positions, prefix, held) = (edge.positions().map_err(refusal)?, caller.consumer_prefix(), edge.clock());
    let snapshot = edge.snapshot().map_err(refusal)?;
    let consumer = |(name, stream, position): (String, String, Clock)| {
        let name = name.strip_prefix(&prefix).filter(|_| caller.read.matches(&stream))?.to_owned();
        let lag = snapshot.event_count(StreamId::of_name(&stream), &position, &held).map_err(refusal);
        Some(lag.map(|lag| wire::Consumer { name, stream, clock: position.to_string(), lag }))
    };
    Ok(wire::ConsumersResponse { consumers: positions.into_iter().filter_map(consumer).collect::<Result<_, _>>()? })
}

/// Returns a consumer's name in the store. Fails unless the caller may read the stream.
fn stored_name(caller: &Caller, consumer: &str, stream: &str) -> Result<String, Refusal> {
    caller.check_read(stream)?;
    let name = caller.consumer_prefix() + consumer;
    check_consumer_name(consumer).and_then(|()| check_consumer_name(&name)).map_err(refusal)?;
    Ok(name)
}
