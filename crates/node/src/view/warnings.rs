//! Warnings about events that views or a tracked table do not show as their author probably meant: for the author, and
//! for health.

use std::collections::BTreeSet;

use gundb_core::tracked::{Change, ignored_part};
use gundb_core::view_warnings::{Misspellings, ignored, not_updated};
use gundb_core::{Dot, Event, Json, LaneKey};

use crate::error::Result;
use crate::store::definitions::Stream;
use crate::store::reader::Reader;
use crate::store::tables::EventAddress;
use crate::store::{Appended, Edge};
use crate::view::View;
use crate::view::folding::is_out;
use crate::view::maintain::ignored_notes;
use crate::view::reading::{document, label, mark, read_checking, schemas, take_ignored};

/// Maximum warnings about a tracked table in one call.
const IGNORED_MAX: usize = 10;

impl Edge {
    /// Returns warnings about the events just appended, which must be of one stream: for each view that leaves some of
    /// them out, for probable misspellings, and for events that the stream's tracked table cannot use.
    pub fn views_not_updated(&self, appended: &[Appended]) -> Result<Vec<String>> {
        self.append_warnings(appended, true)
    }

    /// Like [`Edge::views_not_updated`], optionally without anything that may quote a view's definition.
    pub(crate) fn append_warnings(&self, appended: &[Appended], may_quote: bool) -> Result<Vec<String>> {
        let Some(id) = appended.first().map(|one| one.dot.stream) else { return Ok(Vec::new()) };
        let shown = self.shown();
        let Some(name) = shown.definitions.name(id) else { return Ok(Vec::new()) };
        let stream = shown.definitions.stream(name)?;
        let mut views: Vec<_> =
            shown.views.of_stream(id).map(|view| (view, Vec::new(), Misspellings::default())).collect();
        if views.is_empty() && stream.table_columns.is_empty() {
            return Ok(Vec::new());
        }
        let (snapshot, mut ignored) = (self.snapshot()?, BTreeSet::new());
        for Dot { site, stream: id, lane, seq } in appended.iter().filter(|one| !one.duplicate).map(|one| one.dot) {
            let number = snapshot.lane(&LaneKey { site, stream: id, lane })?.map(|(number, _)| number);
            let Some(place) = number.and_then(|number| EventAddress::new(number, seq)) else { continue };
            // A short retention may have dropped the event already.
            let Some(event) = snapshot.event(place)? else { continue };
            ignored.extend(table_objection(stream, &event)?);
            for (view, reasons, misspellings) in &mut views {
                reasons.extend(snapshot.left_out(view.group, place)?);
                if may_quote {
                    read_checking(view, &event, Some(misspellings))?;
                }
            }
        }
        let mut warnings =
            Vec::from_iter(ignored.iter().take(IGNORED_MAX).map(|part| format!("table \"{name}\" ignores {part}")));
        for (view, reasons, mut misspellings) in views {
            let label = label(view);
            warnings
                .extend(reasons.first().map(|first| not_updated(&label, reasons.len(), may_quote.then_some(first))));
            warnings.extend(
                take_ignored(&shown.definitions, view, &mut misspellings)?.into_iter().map(|found| found.message),
            );
        }
        Ok(warnings)
    }

    /// Returns a warning for each path of a view that the schemas of its types do not list, or that changes of its
    /// tracked table lack.
    pub fn unlisted_paths(&self, view: &View) -> Result<BTreeSet<String>> {
        let mut warnings =
            schemas(&self.shown().definitions, view)?.unlisted_paths(&view.parsed, &view.input.upcasts, &label(view));
        if let Some(warning) = view.parsed.misses_changes(&label(view))
            && gundb_core::retention::is_tracked(&self.log()?, &view.definition.stream)?
        {
            warnings.insert(warning);
        }
        Ok(warnings)
    }

    /// Returns the reasons why views ignore events that still count.
    pub(crate) fn ignored_events(&self) -> Result<Option<String>> {
        let shown = self.shown();
        let snapshot = self.snapshot()?;
        let mut messages = BTreeSet::new();
        for view in shown.views.0.values() {
            let mut found = Misspellings::default();
            messages.extend(ignored::current_messages(ignored_notes(&snapshot, view)?, |id| -> Result<bool> {
                for (_, event) in snapshot.events_of_id(view.stream, id)? {
                    read_checking(view, &event, Some(&mut found))?;
                }
                Ok(!take_ignored(&shown.definitions, view, &mut found)?.is_empty()
                    && !is_out(&snapshot, view.stream, id, None)?)
            })?);
        }
        Ok(ignored::summary(messages))
    }
}

/// Returns what sites that track a table ignore of an event of its history. None if the stream is no history.
fn table_objection(stream: &Stream, event: &Event) -> Result<Option<String>> {
    if stream.table_columns.is_empty() {
        return Ok(None);
    }
    let members = match document(&event.data)? {
        Json::Object(object) => Some(object.entries().to_vec()),
        _ => None,
    };
    let change = Change::read(event.id, mark(event), &event.kind, members, Some(&document(&event.meta)?));
    let is_column = |name: &str| stream.table_columns.contains(name);
    Ok(ignored_part(&change, event.key.as_deref(), &stream.table_key, is_column))
}
