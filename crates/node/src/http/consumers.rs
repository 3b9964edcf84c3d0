//! Routes of consumers.

use std::num::NonZeroU32;

use gundb_transport::grpc::{Application, wire};
use serde::Deserialize;
use serde_json::json;

use crate::http::call::{Call, object};
use crate::http::documents::{page, text};
use crate::http::response::{self, Answer};

pub async fn consume(mut call: Call) -> Answer {
    let request = wire::ConsumeRequest {
        stream: call.path("stream"),
        consumer: call.path("consumer"),
        limit: call.take("limit")?.map_or(0, NonZeroU32::get),
        wait_ms: call.take("wait_ms")?.unwrap_or(0),
        types: call.take_all("type"),
        message_bytes_max: 0,
    };
    call.check_query()?;
    page(&call.service.calls.consume(&call.shown, request).await?).map(response::json)
}

pub async fn advance(call: Call) -> Answer {
    #[derive(Deserialize)]
    #[serde(deny_unknown_fields)]
    struct Position {
        clock: String,
    }
    let (stream, consumer) = (call.path("stream"), call.path("consumer"));
    call.run(|counter, caller, body| {
        let request = wire::AdvanceConsumerRequest { stream, consumer, clock: object::<Position>(body)?.clock };
        text(&json!({ "moved": counter.advance_consumer(caller, request)?.moved }))
    })
    .await
}

pub async fn remove(call: Call) -> Answer {
    let request = wire::DropConsumerRequest { stream: call.path("stream"), consumer: call.path("consumer") };
    call.run(|counter, caller, _| counter.drop_consumer(caller, request).map(|_| "{}".to_owned())).await
}

pub async fn list(call: Call) -> Answer {
    call.run(|counter, caller, _| {
        let consumers = counter.consumers(caller, wire::ConsumersRequest {})?.consumers.into_iter();
        let consumers =
            consumers.map(|one| json!({ "name": one.name, "stream": one.stream, "clock": one.clock, "lag": one.lag }));
        text(&json!({ "consumers": consumers.collect::<Vec<_>>() }))
    })
    .await
}
