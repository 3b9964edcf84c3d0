//! Definitions by applications: streams, event types, upcasts and views.

use crate::error::{Error, Kind};
use crate::peers::application::caller::Caller;
use crate::peers::application::messages::refusal;
use crate::site::SiteReader;
use crate::store::Edge;
use crate::view::{self, Definition};
use gundb_core::view_warnings::undefined_types;
use gundb_core::{StreamId, quantity};
use gundb_transport::grpc::{Refusal, wire};
use serde::de::IgnoredAny;
use serde::{Deserialize, Serialize};
use serde_json::value::RawValue;
use std::collections::BTreeMap;

/// A view's definition as applications write it: a query, or folds. Unlike the stored form, it has its columns as an
/// object, and no unknown properties.
#[derive(Serialize)]
#[serde(untagged)]
pub(crate) enum ViewDefinition {
    Query(WrittenQuery),
    Folds(WrittenFolds),
}

#[derive(Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct WrittenQuery {
    query: String,
    #[serde(default)]
    strict: bool,
}

#[derive(Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct WrittenFolds {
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

impl TryFrom<Definition> for ViewDefinition {
    type Error = Error;

    fn try_from(definition: Definition) -> Result<ViewDefinition, Error> {
        if let Some(query) = definition.query() {
            return Ok(ViewDefinition::Query(WrittenQuery { query, strict: definition.strict }));
        }
        let Definition { stream, key, columns, types, filter, delete, begin, strict } = definition;
        let (key, columns) = (Some(key), RawValue::from_string(columns).map_err(|why| invalid("columns", &why))?);
        Ok(ViewDefinition::Folds(WrittenFolds { stream, key, columns, types, filter, delete, begin, strict }))
    }
}

/// Parses a [`ViewDefinition`]. Its kind is decided first, so that an error names the property at fault.
fn parse_definition(text: &str) -> Result<Definition, Error> {
    let invalid = |why| invalid("definition", &why);
    if serde_json::from_str::<BTreeMap<String, IgnoredAny>>(text).map_err(invalid)?.contains_key("query") {
        let WrittenQuery { query, strict } = serde_json::from_str(text).map_err(invalid)?;
        return Definition::of_query(&query, strict).map_err(view::invalid);
    }
    let WrittenFolds { stream, key, columns, types, filter, delete, begin, strict } =
        serde_json::from_str(text).map_err(invalid)?;
    if !columns.get().starts_with('{') {
        return Err(Error::new(Kind::Invalid, "the columns of the view are not a JSON object")
            .hint("A view in SQL is written as {\"query\": \"SELECT …\"}."));
    }
    let (key, columns) = (key.unwrap_or_else(|| "@key".to_owned()), columns.get().to_owned());
    Ok(Definition { stream, key, columns, types, filter, delete, begin, strict })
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
    let mut warnings = Vec::new();
    for view in edge.shown().views.of_stream(StreamId::of_name(&request.stream)) {
        warnings.extend(edge.unlisted_paths(view).map_err(refusal)?);
    }
    Ok(wire::DefineEventResponse { version, warnings })
}

pub(super) fn define_upcast(
    edge: &Edge,
    caller: &Caller,
    request: &wire::DefineUpcastRequest,
) -> Result<wire::DefineUpcastResponse, Refusal> {
    caller.check_define(&request.stream)?;
    edge.define_upcast(&request.stream, &request.r#type, request.version, &request.mapping).map_err(refusal)?;
    let views = edge.shown().views;
    let warnings = views.of_stream(StreamId::of_name(&request.stream)).flat_map(|view| view.reads_twice()).collect();
    Ok(wire::DefineUpcastResponse { warnings })
}

pub(super) fn create_view(
    edge: &Edge,
    caller: &Caller,
    request: &wire::CreateViewRequest,
) -> Result<wire::CreateViewResponse, Refusal> {
    let definition = parse_definition(&request.definition).and_then(|parsed| edge.fixed(parsed)).map_err(refusal)?;
    caller.check_define(&definition.stream)?;
    let created = edge.create_view(&request.view, definition).map_err(refusal)?;
    Ok(wire::CreateViewResponse { created, warnings: warnings(edge, &request.view).map_err(refusal)? })
}

pub(super) fn define_view(
    edge: &Edge,
    caller: &Caller,
    request: &wire::DefineViewRequest,
) -> Result<wire::CreateViewResponse, Refusal> {
    let definition = parse_definition(&request.definition).and_then(|parsed| edge.fixed(parsed)).map_err(refusal)?;
    caller.check_define(&definition.stream)?;
    check_replace(edge, caller, &request.view)?;
    let created = edge.define_view(&request.view, request.version, definition).map_err(refusal)?;
    // A skipped definition may have no view here.
    let warnings = if edge.view(&request.view).is_ok() { warnings(edge, &request.view) } else { Ok(Vec::new()) };
    let mut warnings = warnings.map_err(refusal)?;
    warnings.extend(edge.unshared_warning(&request.view).map_err(refusal)?);
    Ok(wire::CreateViewResponse { created, warnings })
}

pub(super) fn withdraw_view(
    edge: &Edge,
    caller: &Caller,
    request: &wire::DropViewRequest,
) -> Result<wire::DropViewResponse, Refusal> {
    caller.check_may_define()?;
    check_replace(edge, caller, &request.view)?;
    edge.withdraw_view(&request.view).map_err(refusal)?;
    Ok(wire::DropViewResponse { warnings: Vec::from_iter(edge.unshared_warning(&request.view).map_err(refusal)?) })
}

/// Fails if a view of this name, shared or built here, belongs to a stream that the caller may not define.
fn check_replace(edge: &Edge, caller: &Caller, name: &str) -> Result<(), Refusal> {
    let shown = edge.shown();
    let shared = shown.definitions.views.current(name).map(|shared| &shared.stream);
    let local = shown.views.0.get(name).map(|view| &view.definition.stream);
    shared.into_iter().chain(local).try_for_each(|stream| caller.check_define(stream))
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
    Ok(wire::DropViewResponse::default())
}

/// Returns warnings about values that a view reads twice, types that its closed stream lacks, and events left out.
fn warnings(edge: &Edge, name: &str) -> Result<Vec<String>, Error> {
    let (view, definitions) = (edge.view(name)?, edge.shown().definitions);
    let mut warnings = view.reads_twice();
    let stream = definitions.stream(&view.definition.stream)?;
    if stream.closed {
        let defined = stream.types.keys().map(String::as_str).collect();
        let undefined = undefined_types(&view.definition.stream, view.parsed.event_types(), &defined);
        warnings.extend(undefined.into_iter().map(|(message, hint)| format!("{message}. {hint}")));
    }
    warnings.extend(view.remarks());
    warnings.extend(edge.unlisted_paths(&view)?);
    let left_out = edge.view_left_out(name)?;
    if let Some((_, first)) = left_out.first() {
        let count = quantity(left_out.len() as u64, "event");
        warnings.push(format!("view \"{name}\" lacks {count}, listed by gundb view left-out; the first: {first}"));
    }
    Ok(warnings)
}
