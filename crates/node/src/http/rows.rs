//! Routes that read views. In a query, a parameter names a column of the key unless it is one of the options, which
//! begin with an underscore.

use std::num::NonZeroU64;

use axum::response::sse;
use gundb_core::timestamp::Micros;
use gundb_transport::grpc::wire::view_at_request::At;
use gundb_transport::grpc::{Application, Refusal, wire};
use serde::{Deserialize, Serialize};
use serde_json::value::RawValue;
use serde_json::{Map, Value};

use crate::http::call::{Call, object};
use crate::http::documents::{raw, stamp, text};
use crate::http::response::{Answer, invalid, json, server_sent};

/// Selection of rows.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Selection {
    /// The first columns of the key.
    #[serde(default)]
    key: Map<String, Value>,
    clock: Option<String>,
    time: Option<String>,
    limit: Option<NonZeroU64>,
}

pub async fn read(mut call: Call) -> Answer {
    let (clock, time, limit) = (call.take("_clock")?, call.take("_time")?, call.take("_limit")?);
    let key = take_key(&mut call)?;
    selected(call, Selection { key, clock, time, limit }).await
}

/// Like [`read`], with the selection in the body, since a clock can be too long for an address.
pub async fn query(call: Call) -> Answer {
    call.check_query()?;
    let selection = object(&call.body)?;
    selected(call, selection).await
}

pub async fn history(mut call: Call) -> Answer {
    #[derive(Serialize)]
    struct Change<'a> {
        #[serde(rename = "type")]
        kind: &'a str,
        id: &'a str,
        dot: &'a str,
        hlc: String,
        row: Option<&'a RawValue>,
    }
    #[derive(Serialize)]
    struct History<'a> {
        changes: Vec<Change<'a>>,
    }
    fn change(change: &wire::Change) -> Result<Change<'_>, Refusal> {
        let row = change.row.as_deref().map(raw).transpose()?;
        Ok(Change { kind: &change.r#type, id: &change.id, dot: &change.dot, hlc: stamp(change.hlc), row })
    }
    let key_prefix = text(&take_key(&mut call)?)?;
    let request = wire::ViewRequest { view: call.path("view"), key_prefix, ..Default::default() };
    call.run(|counter, caller, _| {
        let changes = counter.view_history(caller, request)?;
        text(&History { changes: changes.iter().map(change).collect::<Result<_, _>>()? })
    })
    .await
}

/// Takes all remaining parameters of the query as columns of the key.
fn take_key(call: &mut Call) -> Result<Map<String, Value>, Refusal> {
    let mut key = Map::new();
    while let Some((name, _)) = call.query.first().cloned() {
        let value = call.take::<String>(&name)?;
        key.insert(name, value.into());
    }
    Ok(key)
}

/// Answers with the selected rows, and with a header if the view is partial.
async fn selected(call: Call, selection: Selection) -> Answer {
    let request = wire::ViewRequest { view: call.path("view"), ..Default::default() };
    let partial = call.service.calls.partial_header(&call.shown, &request).await?;
    let mut response = rows(call, selection).await?;
    if let Some((name, Ok(value))) = partial.map(|(name, value)| (name, value.parse())) {
        response.headers_mut().insert(name, value);
    }
    Ok(response)
}

async fn rows(call: Call, selection: Selection) -> Answer {
    let at = match (selection.clock, selection.time) {
        (None, None) => None,
        (Some(clock), None) => Some(At::Clock(clock)),
        (None, Some(time)) => Some(At::TimeMs(millis(&time)?)),
        (Some(_), Some(_)) => return Err(invalid("the request has both a clock and a time")),
    };
    let (key_prefix, limit) = (text(&selection.key)?, selection.limit.map_or(0, NonZeroU64::get));
    let request = wire::ViewRequest { view: call.path("view"), key_prefix, limit, ..Default::default() };
    if !call.watches() {
        let (rows, has_more) = call.service.calls.all_rows(&call.shown, request, at).await?;
        return Ok(json(document(&rows, has_more)));
    }
    if at.is_some() {
        return Err(invalid("only the present rows of a view can be watched"));
    }
    let encode = |rows: Vec<String>, has_more| vec![Ok(sse::Event::default().data(document(&rows, has_more)))];
    server_sent(call.service.calls.watch_rows(call.shown, request, encode), call.service.settings.keep_alive).await
}

fn document(rows: &[String], has_more: bool) -> String {
    format!("{{\"rows\":[{}],\"more\":{has_more}}}", rows.join(","))
}

/// Parses a time with an offset into milliseconds since 1970.
fn millis(time: &str) -> Result<u64, Refusal> {
    let wrong = |why: String| invalid(format!("invalid time: {why}")).hint("Write it like 2026-11-23T00:41:07Z.");
    let micros = time.parse::<Micros>().map_err(|why| wrong(why.to_string()))?.get();
    u64::try_from(micros.div_euclid(1_000)).map_err(|_| wrong("it is before 1970".to_owned()))
}
