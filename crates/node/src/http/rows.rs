//! Routes that read views. In a query, a parameter names a column of the key unless it is one of the options, which
//! begin with an underscore.

use std::num::NonZeroU64;

use axum::response::sse;
use gundb_transport::grpc::application::RowPage;
use gundb_transport::grpc::wire::view_at_request::At;
use gundb_transport::grpc::{Application, Refusal, wire};
use serde::{Deserialize, Serialize};
use serde_json::value::RawValue;
use serde_json::{Map, Value};

use crate::http::call::{Call, object};
use crate::http::documents::{raw, stamp, text};
use crate::http::response::{Answer, invalid, json, server_sent};
use crate::peers::application::millis;

/// Selection of rows.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Selection {
    /// The first columns of the key.
    #[serde(default)]
    key: Map<String, Value>,
    /// Bounds of any columns of the key.
    #[serde(default)]
    from: Map<String, Value>,
    #[serde(default)]
    before: Map<String, Value>,
    order: Option<String>,
    cursor: Option<String>,
    clock: Option<String>,
    time: Option<String>,
    limit: Option<NonZeroU64>,
}

pub async fn list(call: Call) -> Answer {
    let listed = |wire::ListedView { name, stream, key, columns, query, version, partial_before }| {
        serde_json::json!({
            "name": name, "stream": stream, "key": key, "columns": columns, "query": query, "version": version,
            "partial_before": partial_before,
        })
    };
    call.run(move |counter, caller, _| {
        let views: Value = counter.views(caller, wire::ViewsRequest {})?.views.into_iter().map(listed).collect();
        text(&serde_json::json!({ "views": views }))
    })
    .await
}

pub async fn read(mut call: Call) -> Answer {
    let selection = Selection {
        clock: call.take("_clock")?,
        time: call.take("_time")?,
        limit: call.take("_limit")?,
        order: call.take("_order")?,
        cursor: call.take("_cursor")?,
        from: take_columns(&mut call, "_from.")?,
        before: take_columns(&mut call, "_before.")?,
        key: take_columns(&mut call, "")?,
    };
    selected(call, selection).await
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
    let key_prefix = text(&take_columns(&mut call, "")?)?;
    let request = wire::ViewRequest { view: call.path("view"), key_prefix, ..Default::default() };
    call.run(|counter, caller, _| {
        let changes = counter.view_history(caller, request)?;
        text(&History { changes: changes.iter().map(change).collect::<Result<_, _>>()? })
    })
    .await
}

/// Takes the parameters of the query whose names are a prefix and a column of the key.
fn take_columns(call: &mut Call, prefix: &str) -> Result<Map<String, Value>, Refusal> {
    let mut key = Map::new();
    while let Some((name, _)) = call.query.iter().find(|(name, _)| name.starts_with(prefix)).cloned() {
        let value = call.take::<String>(&name)?;
        key.insert(name[prefix.len()..].to_owned(), value.into());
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
    let descending = match selection.order.as_deref() {
        None | Some("asc") => false,
        Some("desc") => true,
        Some(_) => return Err(invalid("the order must be \"asc\" or \"desc\"")),
    };
    let request = wire::ViewRequest {
        view: call.path("view"),
        key_prefix: text(&selection.key)?,
        key_from: text(&selection.from)?,
        key_before: text(&selection.before)?,
        descending,
        cursor: selection.cursor.unwrap_or_default(),
        limit: selection.limit.map_or(0, NonZeroU64::get),
        ..Default::default()
    };
    if !call.watches() {
        return Ok(json(document(call.service.calls.all_rows(&call.shown, request, at).await?)));
    }
    if at.is_some() {
        return Err(invalid("only the present rows of a view can be watched"));
    }
    let encode = |page| vec![Ok(sse::Event::default().data(document(page)))];
    server_sent(call.service.calls.watch_rows(call.shown, request, encode), call.service.settings.keep_alive).await
}

fn document(RowPage { rows, next }: RowPage) -> String {
    let more = next.map_or_else(|| "false".to_owned(), |next| format!("true,\"next\":\"{next}\""));
    format!("{{\"rows\":[{}],\"more\":{more}}}", rows.join(","))
}
