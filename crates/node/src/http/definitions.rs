//! Routes that define streams, event types, upcasts and views.

use gundb_transport::grpc::{Application, Refusal, wire};
use serde::Deserialize;
use serde_json::json;
use serde_json::value::RawValue;

use crate::http::call::{Call, object};
use crate::http::documents::text;
use crate::http::response::{Answer, invalid};

pub async fn create_stream(call: Call) -> Answer {
    #[derive(Deserialize)]
    #[serde(deny_unknown_fields)]
    struct Stream {
        #[serde(default)]
        closed: bool,
    }
    let stream = call.path("stream");
    call.run(|counter, caller, body| {
        let request = wire::CreateStreamRequest { stream, closed: object::<Stream>(body)?.closed };
        text(&json!({ "created": counter.create_stream(caller, request)?.created }))
    })
    .await
}

pub async fn define_event(call: Call) -> Answer {
    #[derive(Deserialize)]
    #[serde(deny_unknown_fields)]
    struct Type {
        schema: Option<Box<RawValue>>,
    }
    let (stream, kind) = (call.path("stream"), call.path("type"));
    call.run(|counter, caller, body| {
        let schema = object::<Type>(body)?.schema.map(|schema| schema.get().to_owned());
        let defined = counter.define_event(caller, wire::DefineEventRequest { stream, r#type: kind, schema })?;
        match defined.warnings.as_slice() {
            [] => text(&json!({ "version": defined.version })),
            warnings => text(&json!({ "version": defined.version, "warnings": warnings })),
        }
    })
    .await
}

pub async fn define_upcast(call: Call) -> Answer {
    #[derive(Deserialize)]
    #[serde(deny_unknown_fields)]
    struct Upcast {
        mapping: Box<RawValue>,
    }
    let (stream, kind) = (call.path("stream"), call.path("type"));
    let version = version(&call)?;
    call.run(move |counter, caller, body| {
        let mapping = object::<Upcast>(body)?.mapping.get().to_owned();
        let request = wire::DefineUpcastRequest { stream, r#type: kind, version, mapping };
        text(&json!({ "warnings": counter.define_upcast(caller, request)?.warnings }))
    })
    .await
}

pub async fn create_view(call: Call) -> Answer {
    let view = call.path("view");
    call.run(|counter, caller, body| {
        let definition = object::<&RawValue>(body)?.get().to_owned();
        let made = counter.create_view(caller, wire::CreateViewRequest { view, definition })?;
        text(&json!({ "created": made.created, "warnings": made.warnings }))
    })
    .await
}

pub async fn define_view(call: Call) -> Answer {
    let (view, version) = (call.path("view"), version(&call)?);
    call.run(move |counter, caller, body| {
        let definition = object::<&RawValue>(body)?.get().to_owned();
        let made = counter.define_view(caller, wire::DefineViewRequest { view, definition, version })?;
        text(&json!({ "created": made.created, "warnings": made.warnings }))
    })
    .await
}

pub async fn withdraw_view(call: Call) -> Answer {
    let request = wire::DropViewRequest { view: call.path("view") };
    call.run(|counter, caller, _| text(&json!({ "warnings": counter.withdraw_view(caller, request)?.warnings }))).await
}

pub async fn rebuild_view(call: Call) -> Answer {
    let request = wire::RebuildViewRequest { view: call.path("view") };
    call.run(|counter, caller, _| {
        let built = counter.rebuild_view(caller, request)?;
        text(&json!({ "rows": built.rows, "warnings": built.warnings }))
    })
    .await
}

pub async fn drop_view(call: Call) -> Answer {
    let request = wire::DropViewRequest { view: call.path("view") };
    call.run(|counter, caller, _| counter.drop_view(caller, request).map(|_| "{}".to_owned())).await
}

fn version(call: &Call) -> Result<i32, Refusal> {
    call.path("version").parse().map_err(|why| invalid(format!("invalid version: {why}")))
}
