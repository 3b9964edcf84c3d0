//! Definitions by applications: streams, event types, upcasts and views.

use crate::error::{Error, Kind};
use crate::peers::application::caller::Caller;
use crate::peers::application::messages::refusal;
use crate::store::Edge;
use crate::view::Definition;
use gundb_core::quantity;
use gundb_core::view::undefined_types;
use gundb_transport::grpc::{Refusal, wire};
use serde::{Deserialize, Serialize};
use serde_json::value::RawValue;

/// A view's definition as applications write it. Unlike the stored form, it has its columns as an object, and no
/// unknown properties.
#[derive(Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct ViewDefinition {
    stream: String,
    key: Option<String>,
    columns: Box<RawValue>,
    types: Option<Vec<String>>,
    filter: Option<String>,
    #[serde(default)]
    delete: Vec<String>,
    #[serde(default)]
    begin: Vec<String>,
    #[serde(default)]
    strict: bool,
}

impl From<ViewDefinition> for Definition {
    fn from(written: ViewDefinition) -> Definition {
        let ViewDefinition { stream, key, columns, types, filter, delete, begin, strict } = written;
        let (key, columns) = (key.unwrap_or_else(|| "@key".to_owned()), columns.get().to_owned());
        Definition { stream, key, columns, types, filter, delete, begin, strict }
    }
}

impl TryFrom<Definition> for ViewDefinition {
    type Error = Error;

    fn try_from(definition: Definition) -> Result<ViewDefinition, Error> {
        let Definition { stream, key, columns, types, filter, delete, begin, strict } = definition;
        let columns = RawValue::from_string(columns).map_err(|why| invalid("columns", &why))?;
        Ok(ViewDefinition { stream, key: Some(key), columns, types, filter, delete, begin, strict })
    }
}

fn invalid(what: &str, why: &serde_json::Error) -> Error {
    Error::new(Kind::Invalid, format!("invalid {what} of the view: {why}"))
}

pub(super) fn create_stream(
    edge: &Edge,
    caller: &Caller,
    request: &wire::CreateStreamRequest,
) -> Result<wire::CreateStreamResponse, Refusal> {
    caller.check_define(&request.stream)?;
    Ok(wire::CreateStreamResponse { created: edge.create_stream(&request.stream, request.closed).map_err(refusal)? })
}

pub(super) fn define_event(
    edge: &Edge,
    caller: &Caller,
    request: &wire::DefineEventRequest,
) -> Result<wire::DefineEventResponse, Refusal> {
    caller.check_define(&request.stream)?;
    let version = edge.define_event(&request.stream, &request.r#type, request.schema.as_deref()).map_err(refusal)?;
    Ok(wire::DefineEventResponse { version })
}

pub(super) fn define_upcast(
    edge: &Edge,
    caller: &Caller,
    request: &wire::DefineUpcastRequest,
) -> Result<wire::DefineUpcastResponse, Refusal> {
    caller.check_define(&request.stream)?;
    edge.define_upcast(&request.stream, &request.r#type, request.version, &request.mapping).map_err(refusal)?;
    Ok(wire::DefineUpcastResponse {})
}

pub(super) fn create_view(
    edge: &Edge,
    caller: &Caller,
    request: &wire::CreateViewRequest,
) -> Result<wire::CreateViewResponse, Refusal> {
    let written = serde_json::from_str::<ViewDefinition>(&request.definition);
    let definition = Definition::from(written.map_err(|why| refusal(invalid("definition", &why)))?);
    caller.check_define(&definition.stream)?;
    let created = edge.create_view(&request.view, definition).map_err(refusal)?;
    Ok(wire::CreateViewResponse { created, warnings: warnings(edge, &request.view).map_err(refusal)? })
}

pub(super) fn rebuild_view(
    edge: &Edge,
    caller: &Caller,
    request: &wire::RebuildViewRequest,
) -> Result<wire::RebuildViewResponse, Refusal> {
    caller.check_define(&edge.view(&request.view).map_err(refusal)?.definition.stream)?;
    let rows = edge.rebuild_view(&request.view).map_err(refusal)?;
    Ok(wire::RebuildViewResponse { rows, warnings: warnings(edge, &request.view).map_err(refusal)? })
}

pub(super) fn drop_view(
    edge: &Edge,
    caller: &Caller,
    request: &wire::DropViewRequest,
) -> Result<wire::DropViewResponse, Refusal> {
    caller.check_define(&edge.view(&request.view).map_err(refusal)?.definition.stream)?;
    edge.drop_view(&request.view).map_err(refusal)?;
    Ok(wire::DropViewResponse {})
}

/// Returns warnings about the types that a view names and its closed stream lacks, and about events that it leaves out.
fn warnings(edge: &Edge, name: &str) -> Result<Vec<String>, Error> {
    let (view, definitions, mut warnings) = (edge.view(name)?, edge.shown().definitions, Vec::new());
    let stream = definitions.stream(&view.definition.stream)?;
    if stream.closed {
        let defined = stream.types.keys().map(String::as_str).collect();
        let undefined = undefined_types(&view.definition.stream, view.parsed.event_types(), &defined);
        warnings.extend(undefined.into_iter().map(|(message, hint)| format!("{message}. {hint}")));
    }
    let left_out = edge.view_left_out(name)?;
    if let Some((_, first)) = left_out.first() {
        let count = quantity(left_out.len() as u64, "event");
        warnings.push(format!("view \"{name}\" lacks {count}, listed by gundb view left-out; the first: {first}"));
    }
    Ok(warnings)
}
