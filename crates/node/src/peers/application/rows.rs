//! Views and their rows: now, earlier, or as a history.

use crate::peers::application::caller::Caller;
use crate::peers::application::messages::{clock, refusal};
use crate::store::Edge;
use crate::view::range::{RowRange, invalid_key};
use crate::view::{Change, Row, View};
use gundb_transport::grpc::Refusal;
use gundb_transport::grpc::application::RowPage;
use gundb_transport::grpc::wire::{self, view_at_request::At};
use std::sync::Arc;

/// Returns the views of the streams that the caller may read.
pub(super) fn list(edge: &Edge, caller: &Caller) -> Result<wire::ViewsResponse, Refusal> {
    let shown = edge.shown();
    let mut views = Vec::new();
    for view in shown.views.0.values().filter(|view| caller.read.matches(&view.definition.stream)) {
        let mut names = view.column_names().map(str::to_owned);
        let partial_before = edge.partial_before(view).map_err(refusal)?;
        views.push(wire::ListedView {
            name: view.name.clone(),
            stream: view.definition.stream.clone(),
            key: names.by_ref().take(view.parsed.key.0.len()).collect(),
            columns: names.collect(),
            query: view.definition.query(),
            version: shown.definitions.view_version(&view.name, &view.definition),
            partial_before: partial_before.map(|before| before.time_text()),
        });
    }
    Ok(wire::ViewsResponse { views })
}

/// Returns all selected rows up to the request's limit.
pub(super) fn rows(
    edge: &Edge,
    caller: &Caller,
    request: &wire::ViewRequest,
    at: Option<&At>,
) -> Result<RowPage, Refusal> {
    let (view, range) = selection(edge, caller, request)?;
    let at = match at {
        None => None,
        Some(At::Clock(text)) => Some(clock(text)?),
        Some(At::TimeMs(millis)) => Some(edge.clock_at(*millis).map_err(refusal)?),
    };
    let (_, found) = edge.scan_rows(&view, &range, at.as_ref(), &|| Ok(())).map_err(refusal)?;
    let mut rows = Vec::new();
    let add = |row: Row| {
        rows.push(row.json(&view));
        Ok(())
    };
    let next = range.page(|take| found.into_iter().try_for_each(take), add).map_err(refusal)?;
    Ok(RowPage { rows, next })
}

/// Returns all changes of one row.
pub(super) fn history(edge: &Edge, caller: &Caller, request: &wire::ViewRequest) -> Result<Vec<wire::Change>, Refusal> {
    let (view, range) = selection(edge, caller, request)?;
    let Some(key) = range.whole_key(&view) else {
        return Err(refusal(invalid_key(&view, "the history of a row needs all columns of its key")));
    };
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

/// Returns the view of a request, and the rows that it selects.
fn selection(edge: &Edge, caller: &Caller, request: &wire::ViewRequest) -> Result<(Arc<View>, RowRange), Refusal> {
    let view = edge.view(&request.view).map_err(refusal)?;
    if !caller.read.matches(&view.definition.stream) {
        return Err(caller.denied(&format!("read the streams of view \"{}\"", request.view)));
    }
    let range = RowRange::parse(&view, request).map_err(refusal)?;
    Ok((view, range))
}

/// Returns the time before which a view lacks events. The reading of the rows reports an invalid request.
pub(super) fn partial_before(
    edge: &Edge,
    caller: &Caller,
    request: &wire::ViewRequest,
) -> Result<Option<String>, Refusal> {
    let Ok((view, _)) = selection(edge, caller, request) else { return Ok(None) };
    Ok(edge.partial_before(&view).map_err(refusal)?.map(|before| before.time_text()))
}
