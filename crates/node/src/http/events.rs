//! Routes that append, revert and read events.

use std::num::NonZeroU64;

use axum::response::sse;
use gundb_transport::grpc::application::EventPage;
use gundb_transport::grpc::{Application, Refusal, wire};
use serde::{Deserialize, Serialize};
use serde_json::json;
use serde_json::value::RawValue;

use crate::http::call::{Call, object};
use crate::http::documents::{self, Appended, Event, NewEvent, text};
use crate::http::response::{Answer, invalid, server_sent};
use crate::peers::application::{Caller, Counter, named_streams};

pub async fn append(call: Call) -> Answer {
    #[derive(Serialize)]
    struct Answered {
        #[serde(flatten)]
        appended: Option<Appended>,
        warnings: Vec<String>,
    }
    let stream = call.path("stream");
    call.run(move |counter, caller, body| {
        let events = vec![object::<NewEvent>(body)?.into()];
        let request = wire::AppendBatchRequest { stream: stream.clone(), events, depends_on: String::new() };
        let wire::AppendBatchResponse { appended, warnings } = counter.append(caller, request)?;
        text(&Answered { appended: Appended::all(&stream, appended).pop(), warnings })
    })
    .await
}

pub async fn append_all(call: Call) -> Answer {
    #[derive(Deserialize)]
    #[serde(deny_unknown_fields)]
    struct Transaction<'a> {
        #[serde(borrow)]
        events: Vec<&'a RawValue>,
        depends_on: Option<String>,
    }
    let stream = call.path("stream");
    call.run(move |counter, caller, body| {
        let Transaction { events, depends_on } = object(body)?;
        let event = |(at, event): (usize, &RawValue)| match object::<NewEvent>(event.get().as_bytes()) {
            Ok(event) => Ok(event.into()),
            Err(refusal) => Err(Refusal { event: Some(at), ..refusal }),
        };
        let events = events.into_iter().enumerate().map(event).collect::<Result<_, _>>()?;
        let depends_on = depends_on.unwrap_or_default();
        let answered =
            counter.append(caller, wire::AppendBatchRequest { stream: stream.clone(), events, depends_on })?;
        text(&json!({ "appended": Appended::all(&stream, answered.appended), "warnings": answered.warnings }))
    })
    .await
}

pub async fn revert(call: Call) -> Answer {
    #[derive(Deserialize)]
    #[serde(deny_unknown_fields)]
    struct Reverts {
        ids: Vec<String>,
    }
    let stream = call.path("stream");
    call.run(move |counter, caller, body| {
        let request = wire::RevertRequest { stream: stream.clone(), ids: object::<Reverts>(body)?.ids };
        text(&json!({ "reverts": Appended::all(&stream, counter.revert(caller, request)?.reverts) }))
    })
    .await
}

pub async fn history(mut call: Call) -> Answer {
    #[derive(Serialize)]
    struct History<'a> {
        events: Vec<Event<'a>>,
        version: usize,
    }
    let key = call.take("key")?.ok_or_else(|| invalid("the parameter \"key\" is missing"))?;
    let request = wire::HistoryRequest { stream: call.path("stream"), key, message_bytes_max: 0 };
    call.run(move |counter, caller, _| {
        let events = counter.history(caller, request)?;
        text(&History { events: Event::all(&events)?, version: events.len() })
    })
    .await
}

/// Selection of events.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Selection {
    #[serde(default)]
    streams: Vec<String>,
    #[serde(default)]
    types: Vec<String>,
    key: Option<String>,
    after: Option<String>,
    since: Option<String>,
    limit: Option<NonZeroU64>,
}

pub async fn read(mut call: Call) -> Answer {
    let selection = Selection {
        streams: call.take_all("stream"),
        types: call.take_all("type"),
        key: call.take("key")?,
        after: call.take("after")?,
        since: call.take("since")?,
        limit: call.take("limit")?,
    };
    selected(call, selection).await
}

/// Like [`read`], with the selection in the body, since a clock can be too long for an address.
pub async fn query(call: Call) -> Answer {
    let selection = object(&call.body)?;
    selected(call, selection).await
}

async fn selected(call: Call, selection: Selection) -> Answer {
    call.check_query()?;
    let Selection { streams, types, key, after, since, limit } = selection;
    // A client that reconnects repeats its first address, and adds this header.
    let resumed = call.headers.get("last-event-id").map(|id| String::from_utf8_lossy(id.as_bytes()).into_owned());
    let (after, limit) = (resumed.or(after).unwrap_or_default(), limit.map_or(0, NonZeroU64::get));
    let since = since.unwrap_or_default();
    let request = wire::ReadRequest { streams, after, since, limit, types, key, message_bytes_max: 0 };
    named_streams(&request).try_for_each(|stream| call.caller.check_read(stream))?;
    if !call.watches() {
        return call.run(|counter, caller, _| documents::page(&next_page(counter, caller, request)?)).await;
    }
    // An empty page is sent only to say that the caller has caught up.
    let mut is_behind = true;
    let encode = move |page: EventPage, _: bool| {
        if page.events.is_empty() && (page.more || !is_behind) {
            return Vec::new();
        }
        is_behind = page.more;
        vec![documents::page(&page).map(|data| sse::Event::default().id(&page.clock).data(data))]
    };
    server_sent(call.service.calls.events(call.shown, request, true, encode), call.service.settings.keep_alive).await
}

/// Reads up to the first page that has a selected event, so that an empty page is always the last.
fn next_page(counter: &Counter, caller: &Caller, mut request: wire::ReadRequest) -> Result<EventPage, Refusal> {
    loop {
        let page = counter.read(caller, &request)?;
        if !page.events.is_empty() || !page.more {
            return Ok(page);
        }
        request.after = page.clock;
    }
}
