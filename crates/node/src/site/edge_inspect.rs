//! [`Inspect`] for an edge store.

use std::time::Instant;

use gundb_core::log::Log;
use gundb_core::view::shared::Content;
use gundb_core::{Clock, Datum, Event, StreamId};
use uuid::Uuid;

use crate::error::Result;
use crate::site::inspect::{
    Cells, Conflict, Inspect, RowVersion, SEARCH_MAX, Selection, StreamSize, Table, VALUE_CHARS_MAX, ViewState,
    too_long,
};
use crate::site::{ReadEvent, SiteReader};
use crate::store::Edge;
use crate::store::reader::Reader;
use crate::view::range::{RowOrder, RowRange, not_null};
use crate::view::{Change, Row, View};

/// Maximum events that are read by the index of keys. A more frequent key is searched from the stream's end.
const KEY_EVENTS_MAX: usize = 2_000;

fn cut(text: &str, chars_max: usize) -> String {
    text.chars().take(chars_max).collect()
}

fn cells(row: &Row, view: &View) -> Cells {
    let key = view.column_names().zip(row.key.iter().map(|value| not_null(value).map(Datum::to_string)));
    let texts = key.chain(row.texts(view));
    texts.map(|(name, text)| (name.to_owned(), text.map(|text| cut(&text, VALUE_CHARS_MAX)))).collect()
}

fn for_readers(edge: &Edge, stream: &str, mut events: Vec<Event>, chars_max: usize) -> Result<Vec<ReadEvent>> {
    edge.shown().definitions.stream(stream)?.upcast(&mut events)?;
    Ok(events.into_iter().map(|event| ReadEvent { data: cut(&event.data, chars_max), ..event.into() }).collect())
}

/// Returns a check that fails once the time of a search is over.
fn in_time() -> impl Fn() -> Result<()> {
    let end = Instant::now() + SEARCH_MAX;
    move || if Instant::now() < end { Ok(()) } else { Err(too_long()) }
}

impl Inspect for Edge {
    fn stream_sizes(&self) -> Result<Vec<StreamSize>> {
        let shown = self.shown();
        let events = self.snapshot()?.event_counts(&Clock::new(), &shown.clock)?;
        let (unsent, now_ms) = (self.unsent()?, crate::store::transaction::now_ms());
        let unsent_of = |name: &String| unsent.iter().find(|unsent| unsent.stream == *name);
        let streams = shown.definitions.streams.iter().map(|(name, stream)| StreamSize {
            unsent: Some(unsent_of(name).map_or(0, |unsent| unsent.events)),
            oldest_unsent_ms: unsent_of(name).map(|unsent| now_ms.saturating_sub(unsent.oldest.millis())),
            name: name.clone(),
            events: Some(events.get(&stream.id).copied().unwrap_or(0)),
            ..StreamSize::default()
        });
        Ok(streams.collect())
    }

    fn event_count(&self, stream: &str) -> Result<u64> {
        self.snapshot()?.event_count(StreamId::of_name(stream), &Clock::new(), &Edge::clock(self))
    }

    fn missing_streams(&self) -> Result<Vec<String>> {
        let definitions = self.shown().definitions;
        Ok(definitions.known.values().filter(|name| !definitions.streams.contains_key(*name)).cloned().collect())
    }

    fn newest(&self, stream: &str, selection: &Selection, events_max: usize) -> Result<Vec<ReadEvent>> {
        let (id, in_time) = (self.shown().definitions.stream(stream)?.id, in_time());
        let is_selected = |event: &Event| {
            selection.kind.as_ref().is_none_or(|kind| event.kind == *kind)
                && (selection.key.is_none() || event.key == selection.key)
                && selection.site.is_none_or(|site| event.dot.site == site)
                && selection.before.is_none_or(|before| event.total_order_key() < before)
        };
        let of_key = selection.key.as_deref().map(|key| self.log()?.events_of_key(id, key, KEY_EVENTS_MAX));
        let mut events = match of_key.transpose()? {
            Some(all) if all.len() < KEY_EVENTS_MAX => all,
            _ => self.last_events(id, selection.site, events_max, |event| in_time().map(|()| is_selected(event)))?,
        };
        events.retain(is_selected);
        events.sort_by(|a, b| Event::cmp_total(b, a));
        events.truncate(events_max);
        for_readers(self, stream, events, VALUE_CHARS_MAX)
    }

    fn events(&self, stream: &str, ids: &[Uuid], chars_max: usize) -> Result<Vec<ReadEvent>> {
        let (snapshot, mut events) = (self.snapshot()?, Vec::new());
        for id in ids {
            let first = snapshot.events_of_id(StreamId::of_name(stream), id)?.into_iter().next();
            events.extend(first.map(|(_, event)| event));
        }
        for_readers(self, stream, events, chars_max)
    }

    fn version(&self, stream: &str, key: &str) -> Result<u64> {
        Edge::version(self, stream, key)
    }

    fn tables(&self) -> Result<Vec<Table>> {
        let table = |(name, definition): (String, crate::view::Definition)| {
            let is_kept = Edge::view(self, &name)?.kept().is_some();
            Ok(Table { name, stream: definition.stream, tracked_key: None, group: None, is_kept })
        };
        self.views()?.into_iter().map(table).collect()
    }

    fn rows(
        &self,
        table: &Table,
        order: RowOrder,
        skipped: usize,
        rows_max: usize,
    ) -> Result<(usize, Vec<(String, Cells)>)> {
        let view = Edge::view(self, &table.name)?;
        let range = RowRange { order, limit: Some(skipped.saturating_add(rows_max)), ..RowRange::default() };
        let (total, rows) = self.scan_rows(&view, &range, None, &in_time())?;
        Ok((
            total,
            rows.iter()
                .skip(skipped)
                .take(rows_max)
                .map(|row| (view.parsed.key.text(&row.key), cells(row, &view)))
                .collect(),
        ))
    }

    fn view_state(&self, name: &str) -> Result<ViewState> {
        let definitions = self.shown().definitions;
        let is_current = definitions.view_version(name, &Edge::view(self, name)?.definition).is_some();
        let shared = definitions.views.current(name).filter(|shared| shared.content != Content::Withdrawn);
        let pending = Some(Edge::view_left_out(self, name)?.len() as u64);
        Ok(ViewState { shared: shared.map(|shared| (shared.version, is_current)), pending, skipped: None })
    }

    fn history(&self, table: &Table, key: &str) -> Result<Vec<RowVersion>> {
        let view = Edge::view(self, &table.name)?;
        let step = |Change { id, hlc, values, .. }| RowVersion {
            id,
            stream: table.stream.clone(),
            hlc,
            row: values.map(|values| cells(&Row { key: Vec::new(), values }, &view)),
        };
        Ok(Edge::view_history(self, &table.name, key)?.into_iter().map(step).collect())
    }

    fn conflicts(&self, table: &Table, key: Option<&str>) -> Result<Vec<Conflict>> {
        self.view_conflicts(&table.name, key, &in_time())
    }
}
