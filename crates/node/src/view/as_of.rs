//! A view's rows: current and past, the history of a key, and consistency checks.
//!
//! Past rows are not stored. A row is a function of its events, so an earlier row is the fold of fewer events.

use std::collections::{BTreeMap, BTreeSet};

use gundb_core::fold::{FoldValue, REVERTED, RowState, revert_id};
use gundb_core::view::{Folder, PastEvent, decode_key, encode_key};
use gundb_core::{Clock, Datum, Dot, Hlc, Json};
use gundb_site::kept::Page;
use uuid::Uuid;

use crate::error::{Error, Kind, Reason, Result};
use crate::store::Edge;
use crate::store::reader::{ReadSnapshot, Reader, kept_entries};
use crate::view::View;
use crate::view::folding::{Counted, contexts, events_of_key, is_out, refold};
use crate::view::reading::{mark, read, reverts};
use crate::view::text;

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Row {
    /// Values of the key.
    pub key: Vec<Datum>,
    /// Values of the columns.
    pub values: Vec<FoldValue>,
}

/// A change of a row.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Change {
    /// Event that caused the change.
    pub dot: Dot,
    pub hlc: Hlc,
    /// Type of the event.
    pub kind: String,
    pub id: Uuid,
    /// Values of the row after the change. None if it no longer exists.
    pub values: Option<Vec<FoldValue>>,
}

/// Separator between the values of a key in user input and output.
const BETWEEN: &str = ", ";

impl Row {
    /// Returns the row as a JSON object with its key and columns, in order.
    pub fn json(&self, view: &View) -> String {
        let keys = view.parsed.key.0.iter().map(|part| part.name.as_str()).zip(self.key.iter().map(Datum::json_text));
        object(keys.chain(self.columns(view)))
    }

    /// Returns the row as a JSON object without its key.
    pub fn json_of_columns(&self, view: &View) -> String {
        object(self.columns(view))
    }

    /// Returns the columns without the key, each with its value as PostgreSQL prints it.
    pub fn texts<'a>(&'a self, view: &'a View) -> impl Iterator<Item = (&'a str, Option<String>)> {
        view.parsed.columns.0.iter().map(|column| column.name.as_str()).zip(self.values.iter().map(text::value))
    }

    fn columns<'a>(&'a self, view: &'a View) -> impl Iterator<Item = (&'a str, String)> {
        let names = view.parsed.columns.0.iter().map(|column| column.name.as_str());
        names.zip(self.values.iter().map(text::json))
    }
}

impl Edge {
    pub fn view(&self, name: &str) -> Result<std::sync::Arc<View>> {
        self.shown().views.view(name).cloned()
    }

    /// Returns the rows of a view ordered by key, or only the row of one key.
    pub fn view_rows(&self, name: &str, key: Option<&str>) -> Result<Vec<Row>> {
        let view = self.view(name)?;
        self.current_rows(&view, key.map(|text| key_values(&view, text)).transpose()?)
    }

    /// Like [`Edge::view_rows`], for a key that is parsed.
    pub(crate) fn current_rows(&self, view: &View, key: Option<Vec<Datum>>) -> Result<Vec<Row>> {
        let snapshot = self.snapshot()?;
        let mut rows = Vec::new();
        let mut take = |key: &[u8], state: &[u8]| -> Result<()> {
            rows.extend(row(view, key, &RowState::decode(state)?)?);
            Ok(())
        };
        match key.as_deref().map(encode_key) {
            Some(key) => {
                if let Some(state) = Reader::row(&snapshot, view.group, &key)? {
                    take(&key, &state)?;
                }
            }
            None => snapshot.each_row(view.group, &mut |key, state| take(key, state).map(|()| true))?,
        }
        rows.sort_by(|a, b| a.key.cmp(&b.key));
        Ok(rows)
    }

    /// Passes on the rows of a view in the order in which they are stored.
    pub fn each_view_row(&self, view: &View, found: &mut dyn FnMut(Row) -> Result<()>) -> Result<()> {
        self.snapshot()?.each_row(view.group, &mut |key, state| {
            row(view, key, &RowState::decode(state)?)?.map_or(Ok(()), &mut *found).map(|()| true)
        })
    }

    /// Returns the rows of a view as of a clock, folded from the events that it covers.
    pub fn view_at(&self, name: &str, clock: &Clock, key: Option<&str>) -> Result<Vec<Row>> {
        let view = self.view(name)?;
        self.past_rows(&view, clock, key.map(|text| key_values(&view, text)).transpose()?)
    }

    /// Like [`Edge::view_at`], for a key that is parsed.
    pub(crate) fn past_rows(&self, view: &View, clock: &Clock, key: Option<Vec<Datum>>) -> Result<Vec<Row>> {
        let snapshot = self.snapshot()?;
        let missing = clock.restrict_to_streams(|stream| stream == view.stream).difference(&Reader::clock(&snapshot)?);
        if let Some(dot) = missing.iter().next() {
            let origin = self.shown().definitions.origin(dot.site, dot.stream);
            return Err(Error::new(
                Kind::NotFound,
                format!("the clock covers events of {origin} that have not arrived at this site"),
            )
            .hint("gundb clock shows which events this site has.")
            .reason(Reason::NotHeld));
        }
        refuse_before_window(&snapshot, view, clock)?;
        let keys = match key.as_deref().map(encode_key) {
            Some(key) => BTreeSet::from([key]),
            None => all_keys(&snapshot, view)?,
        };
        let mut rows = Vec::new();
        for key in keys {
            rows.extend(row(view, &key, &refold(&snapshot, view, &key, Some(clock))?.state)?);
        }
        rows.sort_by(|a, b| a.key.cmp(&b.key));
        Ok(rows)
    }

    /// Returns all changes of a key's row in total order, each with the event that caused it.
    pub fn view_history(&self, name: &str, key: &str) -> Result<Vec<Change>> {
        let view = self.view(name)?;
        let snapshot = self.snapshot()?;
        let key = key_of(&view, key)?;
        history(&snapshot, &view, &key)
    }

    /// Returns the keys whose row differs from the fold of their events, with the problem. This happens only if the
    /// file was damaged or edited. Folds the whole stream.
    pub fn check_view(&self, name: &str) -> Result<Vec<(String, String)>> {
        let view = self.view(name)?;
        let snapshot = self.snapshot()?;
        let mut problems = Vec::new();
        let mut problem = |key: &[u8], what: &str| -> Result<()> {
            problems.push((shown(&decode_key(key)?), what.to_owned()));
            Ok(())
        };
        let keys = keys_from_events(&snapshot, &view, &mut problem)?;
        for key in &keys {
            let state = refold(&snapshot, &view, key, None)?.state;
            let kept = Reader::row(&snapshot, view.group, key)?.map(|bytes| RowState::decode(&bytes)).transpose()?;
            match kept {
                Some(kept) if kept == state => {}
                None if state == RowState::empty(&view.shape) => {}
                Some(_) => problem(key, "the row differs")?,
                None => problem(key, "the row is missing")?,
            }
        }
        snapshot.each_row(view.group, &mut |key, _| {
            if !keys.contains(key) {
                problem(key, "the row should not exist")?;
            }
            Ok(true)
        })?;
        Ok(problems)
    }

    /// Returns a hash of a view's rows. Sites of any kind with the same definition and events have the same hash.
    pub fn view_digest(&self, name: &str) -> Result<[u8; 16]> {
        Ok(text::digest(&self.view_rows(name, None)?))
    }

    /// Returns the events that a view cannot fold, with the reasons.
    pub fn view_left_out(&self, name: &str) -> Result<Vec<(Dot, String)>> {
        let view = self.view(name)?;
        let snapshot = self.snapshot()?;
        let mut left_out = Vec::new();
        for (place, reason) in snapshot.all_left_out(view.group)? {
            let event = snapshot.event(place)?.ok_or_else(|| Error::damaged("a view refers to a missing event"))?;
            // The entry of a reverted event is kept, since the revert may be reverted.
            if !is_out(&snapshot, view.stream, &event.id, None)? {
                left_out.push((event.dot, reason));
            }
        }
        Ok(left_out)
    }
}

/// Fails for a past moment at which the stream had no event that the view still reads, or lacked a kept one.
fn refuse_before_window(snapshot: &ReadSnapshot, view: &View, clock: &Clock) -> Result<()> {
    if let Some(kept) = view.kept() {
        let state = kept.state(kept_entries(snapshot))?;
        let since = state.refuses(clock, &Reader::clock(snapshot)?);
        return since.map_or(Ok(()), |since| Err(not_kept(since)));
    }
    let Some(since) = snapshot.window(view.stream)? else { return Ok(()) };
    // Carried rows are written long after the moment for which they stand.
    let (mut is_present, has_rows) = (true, view.input.cut.as_ref().is_none_or(|cut| cut.is_within(clock)));
    for (number, head) in snapshot.lanes(Some(view.stream))? {
        let seq = clock.get(head.lane.site, view.stream, head.lane.lane);
        if has_rows && snapshot.event_up_to(number, seq)?.is_some_and(|event| event.hlc >= since) {
            return Ok(());
        }
        is_present &= seq == head.last.seq;
    }
    if is_present { Ok(()) } else { Err(not_kept(since)) }
}

fn not_kept(since: Hlc) -> Error {
    Error::new(Kind::NotFound, "this site no longer keeps the events of that moment")
        .hint(format!("It keeps those since {}. Ask a site that keeps all events.", since.time_text()))
        .reason(Reason::NotHeld)
}

/// Returns a JSON object with these entries, in order.
fn object<'a>(entries: impl Iterator<Item = (&'a str, String)>) -> String {
    let entries = entries.map(|(name, value)| format!("{}: {value}", Json::String(name.to_owned())));
    format!("{{{}}}", entries.collect::<Vec<_>>().join(", "))
}

pub(super) fn row(view: &View, key: &[u8], state: &RowState) -> Result<Option<Row>> {
    let values = view.parsed.values(state).map_err(Error::damaged)?;
    values.map(|values| Ok(Row { key: decode_key(key)?, values })).transpose()
}

/// Returns the keys of all events in the stream.
fn all_keys(snapshot: &ReadSnapshot, view: &View) -> Result<BTreeSet<Vec<u8>>> {
    keys_from_events(snapshot, view, &mut |_, _| Ok(()))
}

/// Returns the keys of all events and kept rows, and reports events that are missing from the index.
fn keys_from_events(
    snapshot: &ReadSnapshot,
    view: &View,
    problem: &mut dyn FnMut(&[u8], &str) -> Result<()>,
) -> Result<BTreeSet<Vec<u8>>> {
    let mut indexed = BTreeSet::new();
    snapshot.each_keyed(view.group, None, &mut |hash, place| {
        indexed.insert((hash, place));
        Ok(true)
    })?;
    let mut keys = BTreeSet::from_iter(view.parsed.key.total());
    let mut page = Page::default();
    while let kept @ [_, ..] = &view.kept_keys(snapshot, &mut page)?[..] {
        keys.extend(kept.iter().cloned());
    }
    for (number, head) in snapshot.lanes(Some(view.stream))? {
        snapshot.each_event((number, &head.lane), (1, head.last.seq), &mut |place, event| {
            for (key, _) in read(view, &event)?.keys() {
                if !indexed.contains(&(crate::store::tables::hash(key), place)) {
                    problem(key, "the index does not lead to one of its events")?;
                }
                keys.insert(key.to_vec());
            }
            Ok(true)
        })?;
    }
    Ok(keys)
}

pub(super) fn history(snapshot: &ReadSnapshot, view: &View, key: &[u8]) -> Result<Vec<Change>> {
    let (mut kinds, mut events) = (BTreeMap::new(), Vec::new());
    for Counted { fold, event } in events_of_key(snapshot, view, key, None)? {
        // Follow the chain of reverts: each reverts the one before it.
        let mut id = revert_id(&event.id);
        while let Some((_, revert)) =
            snapshot.events_of_id(view.stream, &id)?.into_iter().find(|(_, event)| reverts(event).is_some())
        {
            events.push(PastEvent { id, mark: mark(&revert), event: None });
            id = revert_id(&id);
        }
        kinds.insert(event.id, event.kind);
        events.push(PastEvent { id: event.id, mark: fold.mark, event: Some(fold) });
    }
    events.sort_by_key(|event| event.mark);
    let contexts = contexts(snapshot, view.stream);
    let folder = Folder { view: &view.parsed, shape: &view.shape, causality: &contexts };
    let (mut changes, mut before) = (Vec::new(), None);
    for (PastEvent { id, mark, .. }, values) in folder.history_after(view.kept_row(snapshot, key)?, events) {
        if values != before {
            let kind = kinds.get(&id).cloned().unwrap_or_else(|| REVERTED.to_owned());
            changes.push(Change { dot: mark.dot(view.stream), hlc: mark.hlc, kind, id, values: values.clone() });
            before = values;
        }
    }
    contexts.check()?;
    Ok(changes)
}

/// Formats a key for users.
pub fn shown(key: &[Datum]) -> String {
    key.iter().map(Datum::to_string).collect::<Vec<_>>().join(BETWEEN)
}

/// Parses and encodes a key given by a user.
fn key_of(view: &View, text: &str) -> Result<Vec<u8>> {
    Ok(encode_key(&key_values(view, text)?))
}

/// Parses a key given by a user, with its values separated by a comma and a space.
pub fn key_values(view: &View, text: &str) -> Result<Vec<Datum>> {
    let parts = &view.parsed.key.0;
    let pieces: Vec<&str> = match parts.len() {
        0 if text.is_empty() => Vec::new(),
        1 => vec![text],
        _ => text.split(BETWEEN).collect(),
    };
    let names: Vec<String> = parts.iter().map(|part| format!("{} {}", part.name, part.datum_type.name())).collect();
    let wrong = |why: String| {
        Error::new(Kind::Invalid, format!("invalid key of the view: {why}"))
            .hint(format!("Its key is {}: separate the values with a comma and a space.", names.join(BETWEEN)))
    };
    if pieces.len() != parts.len() {
        return Err(wrong(format!("{text:?} does not have {} values", parts.len())));
    }
    parts.iter().zip(pieces).map(|(part, piece)| part.read(piece).map_err(|why| wrong(why.to_string()))).collect()
}
