//! Rows of views: all, by key, or by the first parts of the key; now, earlier, or as a history.

use crate::error::{Error, Kind};
use crate::peers::application::caller::Caller;
use crate::peers::application::messages::{clock, refusal};
use crate::store::Edge;
use crate::view::{Change, Row, View, key_values};
use gundb_core::Datum;
use gundb_core::json::{Json, Limits};
use gundb_core::view::KeyPart;
use gundb_transport::grpc::Refusal;
use gundb_transport::grpc::wire::{self, view_at_request::At};
use std::sync::Arc;

/// Returns the selected rows as JSON objects, ordered by key.
pub(super) fn rows(
    edge: &Edge,
    caller: &Caller,
    request: &wire::ViewRequest,
    at: Option<&At>,
) -> Result<Vec<String>, Refusal> {
    let (view, prefix) = selection(edge, caller, request)?;
    let at = match at {
        None => None,
        Some(At::Clock(text)) => Some(clock(text)?),
        Some(At::TimeMs(millis)) => Some(edge.clock_at(*millis).map_err(refusal)?),
    };
    let key = (prefix.len() == view.parsed.key.0.len()).then(|| prefix.clone());
    let rows = match at {
        None => edge.rows_with_prefix(&view, prefix.clone()),
        Some(clock) => edge.past_rows(&view, &clock, key),
    };
    Ok(rows.map_err(refusal)?.iter().filter(|row| row.key.starts_with(&prefix)).map(|row| row.json(&view)).collect())
}

/// Returns all changes of one row.
pub(super) fn history(edge: &Edge, caller: &Caller, request: &wire::ViewRequest) -> Result<Vec<wire::Change>, Refusal> {
    let (view, key) = selection(edge, caller, request)?;
    if key.len() < view.parsed.key.0.len() {
        return Err(refusal(invalid_key(&view, "the history of a row needs all columns of its key")));
    }
    let change = |Change { dot, hlc, kind, id, values }| wire::Change {
        r#type: kind,
        id: id.to_string(),
        dot: dot.to_string(),
        time_ms: hlc.millis(),
        hlc: hlc.to_bits(),
        row: values.map(|values| Row { key: key.clone(), values }.json(&view)),
    };
    Ok(edge.row_history(&view, &key).map_err(refusal)?.into_iter().map(change).collect())
}

/// Returns the view of a request, and the values with which the keys of its rows must begin.
fn selection(edge: &Edge, caller: &Caller, request: &wire::ViewRequest) -> Result<(Arc<View>, Vec<Datum>), Refusal> {
    let view = edge.view(&request.view).map_err(refusal)?;
    if !caller.read.matches(&view.definition.stream) {
        return Err(caller.denied(&format!("read the streams of view \"{}\"", request.view)));
    }
    let prefix = match (request.key.as_str(), request.key_prefix.as_str()) {
        ("", "") => Ok(Vec::new()),
        (key, "") => whole_key(&view, key),
        ("", prefix) => key_prefix(&view, prefix),
        _ => Err(invalid_key(&view, "the request has both a key and a key_prefix")),
    };
    Ok((view, prefix.map_err(refusal)?))
}

/// Parses the key of a row: a JSON object of exactly the key's columns, or else its values as text.
fn whole_key(view: &View, text: &str) -> Result<Vec<Datum>, Error> {
    let parts = &view.parsed.key.0;
    match Json::parse(text, Limits::default()) {
        Ok(Json::Object(object))
            if object.entries().len() == parts.len() && parts.iter().all(|part| object.get(&part.name).is_some()) =>
        {
            key_prefix(view, text)
        }
        _ => key_values(view, text),
    }
}

/// Parses a JSON object with the first columns of a key.
fn key_prefix(view: &View, text: &str) -> Result<Vec<Datum>, Error> {
    let json = Json::parse(text, Limits::default()).map_err(|why| invalid_key(view, why))?;
    let Json::Object(object) = json else { return Err(invalid_key(view, "it is not a JSON object")) };
    let parts = &view.parsed.key.0;
    if let Some((name, _)) = object.entries().iter().find(|(name, _)| parts.iter().all(|part| part.name != *name)) {
        return Err(invalid_key(view, format!("it has no column \"{name}\"")));
    }
    let datum = |part: &KeyPart| {
        let invalid = |why: String| invalid_key(view, format!("{}: {why}", part.name));
        let value = object.get(&part.name).ok_or_else(|| invalid("a later column is given without it".to_owned()))?;
        let datum = part.datum_type.cast(value).map_err(|why| invalid(why.to_string()))?;
        datum.ok_or_else(|| invalid("a key cannot be null".to_owned()))
    };
    parts.iter().take(object.entries().len()).map(datum).collect()
}

fn invalid_key(view: &View, why: impl std::fmt::Display) -> Error {
    let names: Vec<&str> = view.parsed.key.0.iter().map(|part| part.name.as_str()).collect();
    Error::new(Kind::Invalid, format!("invalid key of the view: {why}"))
        .hint(format!("The columns of its key are, in this order: {}.", names.join(", ")))
}

/// Returns the time before which a view lacks events. The reading of the rows reports an invalid request.
pub(super) fn partial_before(
    edge: &Edge,
    caller: &Caller,
    request: &wire::ViewRequest,
) -> Result<Option<String>, Refusal> {
    let Ok((view, _)) = selection(edge, caller, request) else { return Ok(None) };
    Ok(edge.partial_before(&view.definition.stream).map_err(refusal)?.map(|before| before.time_text()))
}
