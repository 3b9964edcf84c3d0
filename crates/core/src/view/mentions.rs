//! The event types and paths that the definition of a view names.

use super::columns::{Selector, Source};
use super::definition::View;
use crate::path::Path;

impl View {
    /// Returns all event types that the definition names.
    pub fn event_types(&self) -> impl Iterator<Item = &str> {
        let selectors =
            self.columns.0.iter().flat_map(|column| [&column.value, &column.by, &column.remove, &column.key]);
        let of_columns = selectors.flatten().flat_map(|selector| match selector {
            Selector::Any(_) => &[],
            Selector::ByType(sources) => sources.as_slice(),
        });
        let of_view = self.types.iter().flatten().chain(&self.deletes).chain(&self.begins);
        let of_query = self.query.iter().flat_map(|query| query.event_types());
        of_view.chain(of_columns.map(|(kind, _)| kind)).map(String::as_str).chain(of_query)
    }
}

/// Returns the paths of a view, each with its event type if it is read for only one.
pub(crate) fn paths(view: &View) -> Vec<(&Path, Option<&str>)> {
    let of_key = view.key.0.iter().filter_map(|part| part.path.as_ref());
    let of_filter = view.filter.iter().flat_map(|filter| &filter.0).map(|condition| &condition.path);
    let of_query = view.query.iter().flat_map(|query| query.paths());
    let selectors = view.columns.0.iter().flat_map(|column| [&column.value, &column.by, &column.remove, &column.key]);
    let sources = selectors.flatten().flat_map(|selector| match selector {
        Selector::Any(source) => vec![(source, None)],
        Selector::ByType(sources) => sources.iter().map(|(kind, source)| (source, Some(kind.as_str()))).collect(),
    });
    let of_columns = sources.filter_map(|(source, kind)| match source {
        Source::Path(path) => Some((path, kind)),
        Source::Constant(_) => None,
    });
    of_key.chain(of_filter).chain(of_query).map(|path| (path, None)).chain(of_columns).collect()
}
