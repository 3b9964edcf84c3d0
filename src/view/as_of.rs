//! Looks back: computes a view as it was.
//!
//! Nothing is stored for it: a row is a function of its events, so an earlier row is the fold of fewer of them. Must
//! hold: exactly the events are folded that the clock covers and the transaction's snapshot shows, except those that
//! the view leaves out because it could not fold them.

use crate::catalog::{self, may_read};
use crate::error::{Error, ErrorClass, Result, state};
use crate::log::reverts::Reverts;
use crate::pg::call::Call;
use crate::pg::scan::{self, EventScan, Visibility};
use crate::pg::spi::Mode;
use crate::pg::subtransaction::attempt;
use crate::state::stream::Stream;
use crate::view::batch::{BETWEEN, key_text, read, values_of_key};
use crate::view::build::{self, Events};
use crate::view::duplicate_ids;
use crate::view::fold::{self, Counted, Source};
use crate::view::merge::{self, KeyEvents};
use crate::view::online_build::with_stream;
use crate::view::reducer;
use crate::view::table::ViewTable;
use gundb_core::fold::{Appended, EventPosition, FoldEvent, FoldValue};
use gundb_core::view::{Batch, Group, KeyPart, as_one, decode_key, encode_key, fold_events};
use gundb_core::{Clock, Datum, DatumType, Dot, Json, Limits};
use pgrx::pg_sys::{self, Oid};
use std::collections::{BTreeSet, HashMap};
use std::ops::ControlFlow;
use uuid::Uuid;

/// Returns the rows of `gundb.view_at` for a view: all, or those of a key.
pub fn rows_at(call: Call, relation: Oid, clock: Option<Clock>, key: Option<&str>) -> Result<pg_sys::Datum> {
    let view = ViewTable::of_table(relation)?;
    may_read(view.relation)?;
    reducer::refuse_uncallable(&view)?;
    let wanted = key.map(|text| Wanted::of_text(&view, text)).transpose()?;
    let table = catalog::table_of(&view.record.stream)?;
    let rows = call.rows();
    let names = view.view.key.0.iter().map(|part| part.name.as_str());
    let mut texts = rows.of_texts(names.chain(view.view.columns.0.iter().map(|column| column.name.as_str())))?;
    let mut emit = |key: &[Datum], values: &[FoldValue]| {
        let key = key.iter().map(Datum::sql_text);
        texts.push(&key.chain(values.iter().map(FoldValue::sql_text)).collect::<Vec<_>>())
    };
    with_stream(table, |relation, stream| {
        let past = AsOf::new(&view, stream, clock)?;
        // SAFETY: the relation is open.
        unsafe { past.refuse_before_window(relation)? };
        // SAFETY: the relation is open.
        unsafe {
            match &wanted {
                Some(wanted) => past.each_key(relation, Some(wanted), |key, events| {
                    let events = KeyEvents::all(encode_key(key), key.to_vec(), events);
                    let folded = merge::fold_keys(past.source(relation), vec![events])?.keys.pop();
                    let values = folded.and_then(|folded| folded.values);
                    values.map_or(Ok(()), |values| emit(key, &values))
                }),
                None => build::fold_all(past.events(relation), &view, |part| {
                    part.iter().try_for_each(|built| match &built.values {
                        Some(values) => emit(&built.key, values),
                        None => Ok(()),
                    })
                })
                .map(drop),
            }
        }
    })?;
    Ok(rows.done())
}

/// The key that is asked for.
pub enum Wanted {
    /// The key that has these values.
    One { key: Vec<Datum>, bytes: Vec<u8> },
    /// Any key of several columns that has this text, which can be split in more than one way.
    Composite(String),
}

impl Wanted {
    pub fn of_text(view: &ViewTable, text: &str) -> Result<Wanted> {
        let [part] = view.view.key.0.as_slice() else { return composite(view, text) };
        let key = value_of(part, text)?.map_err(|why| {
            Error::new(state::INVALID_TEXT, format!("invalid key of the view: {why}")).detail(format!(
                "Its key, column \"{}\", is of type {}.",
                part.name,
                part.datum_type.name()
            ))
        })?;
        let key = vec![key];
        Ok(Wanted::One { bytes: encode_key(&key), key })
    }

    /// Returns the key of a view whose key is the event's own.
    pub fn of_event_key(text: Option<String>) -> Wanted {
        let key = vec![text.map_or(Datum::Null, Datum::Text)];
        Wanted::One { bytes: encode_key(&key), key }
    }

    pub fn is(&self, bytes: &[u8]) -> bool {
        match self {
            Wanted::One { bytes: wanted, .. } => bytes == wanted,
            Wanted::Composite(text) => decode_key(bytes).is_ok_and(|key| key_text(&key) == *text),
        }
    }

    fn which<'a>(&'a self, view: &ViewTable, stream: &Stream) -> EventScan<'a> {
        match self {
            Wanted::One { key, .. } => fold::which(view, stream, key, None),
            Wanted::Composite(_) => EventScan::All,
        }
    }
}

/// Parses a part of a key: in the form that events use or, since this session prints keys so, in the form that
/// PostgreSQL's type accepts. The inner result says why neither fits.
fn value_of(part: &KeyPart, text: &str) -> Result<core::result::Result<Datum, String>> {
    let why = match given_value(part, text) {
        Ok(value) => return Ok(Ok(value)),
        Err(why) => why,
    };
    let read = match attempt(|| catalog::read_as_json(part.datum_type.name(), text))? {
        Ok(json) => json,
        Err(failure) if failure.class() == ErrorClass::Refusal => {
            failure.free();
            return Ok(Err(why));
        }
        Err(failure) => return Err(failure),
    };
    let value = Json::parse(&read, Limits::default()).ok().and_then(|json| part.datum_type.cast(&json).ok().flatten());
    Ok(value.ok_or(why))
}

/// Parses a part of a key in the form that events use.
fn given_value(part: &KeyPart, text: &str) -> core::result::Result<Datum, String> {
    part.read(text).map_err(|why| why.to_string())
}

/// Parses a key of several columns. A value may contain the separator, so any way of splitting the text will do.
fn composite(view: &ViewTable, text: &str) -> Result<Wanted> {
    let parts = &view.view.key.0;
    let pieces = if parts.is_empty() && text.is_empty() { Vec::new() } else { Vec::from_iter(text.split(BETWEEN)) };
    let names = parts.iter().map(|part| format!("{} {}", part.name, part.datum_type.name())).collect::<Vec<_>>();
    let wrong = |why: String| {
        Error::new(state::INVALID_PARAMETER, format!("invalid key of the view: {why}"))
            .detail(format!("Its key has {} columns: {}.", parts.len(), names.join(BETWEEN)))
            .hint("Separate the values with a comma and a space: 'a, b'.")
    };
    if pieces.len() < parts.len() {
        return Err(wrong(format!("{text:?} does not have {} values", parts.len())).into());
    }
    if pieces.len() == parts.len() {
        let key = parts.iter().zip(&pieces).map(|(part, piece)| value_of(part, piece)).collect::<Result<Vec<_>>>()?;
        let key = key.into_iter().collect::<core::result::Result<Vec<_>, _>>().map_err(wrong)?;
        return Ok(Wanted::One { bytes: encode_key(&key), key });
    }
    // Numbers of pieces that the columns so far can take up. Only text values can contain the separator.
    let mut ends = BTreeSet::from([0]);
    for part in parts {
        ends = match (part.datum_type, ends.first()) {
            (DatumType::Text, Some(first)) => (first + 1..=pieces.len()).collect(),
            _ => {
                let fits = |&&from: &&usize| pieces.get(from).is_some_and(|piece| given_value(part, piece).is_ok());
                ends.iter().filter(fits).map(|from| from + 1).collect()
            }
        };
    }
    if !ends.contains(&pieces.len()) {
        return Err(wrong(format!("{text:?} does not have {} values", parts.len())).into());
    }
    Ok(Wanted::Composite(text.to_owned()))
}

/// Returns the error for a moment before a stream's window.
pub fn not_kept(stream: &str, since: gundb_core::Hlc) -> Error {
    Error::new(state::MISSING_DEPENDENCY, "this site no longer keeps the events of that moment")
        .detail(format!("It keeps those of stream \"{stream}\" since {}.", since.time_text()))
        .hint("Ask a site that keeps all events.")
}

/// The type and id of each event of a key.
pub type Labels = HashMap<EventPosition, (String, Uuid)>;

/// The events of a view at an earlier time.
pub struct AsOf<'a> {
    view: &'a ViewTable,
    stream: &'a Stream,
    clock: Clock,
    left_out: BTreeSet<Dot>,
}

impl<'a> AsOf<'a> {
    /// Selects the events that a clock covers or, without one, all that the snapshot shows.
    pub fn new(view: &'a ViewTable, stream: &'a Stream, clock: Option<Clock>) -> Result<AsOf<'a>> {
        let clock = build::clock_up_to(stream, clock)?;
        let left_out = catalog::left_out_dots(view.number, Mode::Read)?.into_iter().collect();
        Ok(AsOf { view, stream, clock, left_out })
    }

    /// Fails for a past moment at which the stream had no event that the view still reads, or lacked a kept one.
    ///
    /// # Safety
    /// `relation` is the stream's open table.
    unsafe fn refuse_before_window(&self, relation: pg_sys::Relation) -> Result<()> {
        if let Some(state) = self.view.kept().map(|kept| kept.state(catalog::kept_in_snapshot)).transpose()?
            && let Some(since) = state.refuses(&self.clock, &build::clock_up_to(self.stream, None)?)
        {
            return Err(not_kept(&self.stream.name, since).into());
        }
        let Some(since) = self.view.input.since else { return Ok(()) };
        let mut scan = unsafe { scan::Scan::begin(relation, self.stream.primary_key, Visibility::Snapshot)? };
        let is_read =
            |last: Dot| unsafe { scan.event(&last.site, last.lane, last.seq) }.is_some_and(|one| one.hlc >= since);
        // Carried rows are written long after the moment for which they stand.
        let has_rows = self.view.input.cut.as_ref().is_none_or(|cut| cut.is_within(&self.clock));
        if has_rows && self.clock.iter().any(is_read) || self.clock == build::clock_up_to(self.stream, None)? {
            return Ok(());
        }
        Err(not_kept(&self.stream.name, since).into())
    }

    /// Returns the selected events.
    pub fn events(&self, relation: pg_sys::Relation) -> Events<'_> {
        let AsOf { stream, clock, left_out, .. } = self;
        Events { relation, stream, at: Visibility::Snapshot, clock, left_out }
    }

    /// Returns the source that folds read the selected events from.
    pub fn source(&self, relation: pg_sys::Relation) -> Source<'_> {
        let counted = Counted::Covered { clock: &self.clock, left_out: &self.left_out, at: Visibility::Snapshot };
        Source { relation, stream: self.stream, view: self.view, counted }
    }

    /// Passes the events of the wanted key, or of every key, to `found`, in total order and without the reverted ones.
    ///
    /// # Safety
    /// `relation` is the stream's open table.
    pub unsafe fn each_key(
        &self,
        relation: pg_sys::Relation,
        wanted: Option<&Wanted>,
        mut found: impl FnMut(&[Datum], Vec<FoldEvent>) -> Result<()>,
    ) -> Result<()> {
        let Some(wanted) = wanted else {
            let each = |keys: Vec<KeyEvents>| {
                keys.into_iter().try_for_each(|KeyEvents { key, events, .. }| found(&key, events))
            };
            return unsafe { build::each_part(self.events(relation), self.view, each).map(drop) };
        };
        let (mut batch, _, reverts) = unsafe { self.of_key(relation, wanted)? };
        unsafe { reverts.remove_from(&mut batch)? };
        for bytes in self.view.kept_keys_like(wanted)? {
            batch.group(bytes.clone(), values_of_key(&bytes)?);
        }
        for (bytes, Group { key, events, .. }) in batch.groups {
            found(&key, unsafe { self.settled(relation, &bytes, events)? })?;
        }
        Ok(())
    }

    /// Returns the events of a key as folds take them. An id with several dots is the event of the first, and is
    /// returned if that dot is for this key.
    ///
    /// # Safety
    /// As for `each_key`.
    pub unsafe fn settled(
        &self,
        relation: pg_sys::Relation,
        bytes: &[u8],
        events: Vec<Appended>,
    ) -> Result<Vec<FoldEvent>> {
        let authors = self.clock.iter().map(|head| (head.site, head.lane.run())).collect::<BTreeSet<_>>();
        if authors.len() <= 1 {
            return Ok(fold_events(events));
        }
        let mut settled = Vec::with_capacity(events.len());
        for id in events.iter().map(|event| event.id).collect::<BTreeSet<_>>() {
            let mut dots =
                unsafe { duplicate_ids::events_of_id(relation, self.stream, self.view, id, Visibility::Snapshot)? };
            dots.retain(|event| self.clock.covers(&event.mark.dot(self.stream.id)));
            settled.extend(as_one(&dots, bytes).filter(|event| self.events(relation).take(&event.mark)));
        }
        Ok(settled)
    }

    /// Returns the events of the wanted key with their types and ids, and the known reverts.
    ///
    /// # Safety
    /// `relation` is the stream's open table.
    pub unsafe fn of_key(&self, relation: pg_sys::Relation, wanted: &Wanted) -> Result<(Batch, Labels, Reverts<'_>)> {
        let (mut batch, mut labels) = (Batch::default(), Labels::new());
        let which = wanted.which(self.view, self.stream);
        let through_all = matches!(which, EventScan::All);
        let events = self.events(relation);
        unsafe {
            scan::walk(relation, which, Visibility::Snapshot, |event| {
                if events.take(&event.mark) {
                    let read = read(self.view, event);
                    if read.reverts().is_some() {
                        batch.insert(read);
                    } else if let Some(read) = read.restricted(|key| wanted.is(key)) {
                        labels.insert(event.mark, (event.kind.to_owned(), event.id));
                        batch.insert(read);
                    }
                }
                Ok(ControlFlow::Continue(()))
            })?;
        }
        let reverts = match through_all {
            true => Reverts::met(&batch),
            false => Reverts::of_stream(relation, self.stream, Visibility::Snapshot, move |mark| events.take(mark))?,
        };
        Ok((batch, labels, reverts))
    }
}
