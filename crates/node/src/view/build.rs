//! Creating, dropping and rebuilding views.
//!
//! Invariant: a view is visible only once it has all events of its stream, since it is built in the transaction that
//! creates it.

use std::collections::BTreeSet;
use std::sync::Arc;

use gundb_core::Clock;
use gundb_core::view::Reading;
use gundb_core::view_warnings::Misspellings;
use gundb_site::kept::Page;

use crate::error::{Error, Kind, Result};
use crate::progress::Progress;
use crate::store::reader::Reader;
use crate::store::tables::{EventAddress, hash, keyed_bytes};
use crate::store::transaction::{EventSource, StoreTransaction};
use crate::store::writer_state::Views;
use crate::store::{Edge, meta_keys};
use crate::view::maintain::{fold_again, note_ignored};
use crate::view::reading::{read, read_checking};
use crate::view::{Definition, View, contested, follow_shared, notes, rebuild_outdated, self_check};

/// Events that are read before their index entries are written.
const CHUNK_EVENTS: usize = 10_000;

impl Edge {
    /// Creates a view. Returns false if it exists with the same definition.
    pub fn create_view(&self, name: &str, definition: Definition) -> Result<bool> {
        self.create_view_told(name, definition, &Progress::default())
    }

    /// Runs [`Edge::create_view`] and reports its progress, which counts each event twice: when read and when folded.
    pub fn create_view_told(&self, name: &str, definition: Definition, progress: &Progress) -> Result<bool> {
        if name.is_empty() || name.len() > 63 || name.chars().any(char::is_control) {
            return Err(Error::new(Kind::Invalid, "a view's name must have 1 to 63 bytes, and no control characters"));
        }
        // Reject an invalid definition before calling the writer thread.
        let definition = self.fixed(definition)?;
        let (name, progress) = (name.to_owned(), progress.clone());
        self.writer.call(false, move |writing| {
            writing.state.definitions.stream(&definition.stream)?;
            if let Some(there) = writing.state.views.0.get(&name) {
                if there.definition == definition
                    || definition.query().is_some() && there.definition.is_same(&definition)
                {
                    return Ok(false);
                }
                return Err(Error::new(
                    Kind::Conflict,
                    format!("view \"{name}\" already exists with a different definition"),
                )
                .hint(format!("To define it again: gundb view drop {name}, then create it.")));
            }
            add(writing, &name, &definition, &progress).map(|()| true)
        })
    }

    /// Drops a view. Its stream remains.
    pub fn drop_view(&self, name: &str) -> Result<()> {
        let name = name.to_owned();
        self.writer.call(false, move |writing| {
            let view = writing.state.views.view(&name)?.clone();
            view.refuse_kept(None)?;
            remove(writing, &view)?;
            // A shared view may have waited for the name.
            follow_shared(writing)
        })
    }

    /// Rebuilds a view from all events of its stream, and retries those that were left out. Returns the number of rows.
    pub fn rebuild_view(&self, name: &str) -> Result<u64> {
        self.rebuild_view_told(name, &Progress::default())
    }

    /// Runs [`Edge::rebuild_view`] and reports its progress.
    pub fn rebuild_view_told(&self, name: &str, progress: &Progress) -> Result<u64> {
        let (name, progress) = (name.to_owned(), progress.clone());
        self.writer.call(false, move |writing| {
            rebuild_outdated(writing)?;
            let view = writing.state.views.view(&name)?.clone();
            fold_anew(writing, &view, &progress)?;
            let mut rows = 0;
            writing.tables.each_row(view.group, &mut |_, state| {
                rows += u64::from(view.parsed.has_row(&gundb_core::fold::RowState::decode(state)?));
                Ok(true)
            })?;
            Ok(rows)
        })
    }
}

impl Views {
    pub fn view(&self, name: &str) -> Result<&Arc<View>> {
        self.0.get(name).ok_or_else(|| {
            let error = Error::new(Kind::NotFound, format!("view \"{name}\" does not exist"));
            match gundb_core::similar(name, self.0.keys().map(String::as_str)) {
                Some(similar) => error.hint(format!("Did you mean \"{similar}\"?")),
                None => error.hint("gundb view list shows the views, and gundb view create makes one."),
            }
        })
    }
}

/// Builds a view whose name is free.
pub fn add(
    writing: &mut StoreTransaction<'_, '_>,
    name: &str,
    definition: &Definition,
    progress: &Progress,
) -> Result<()> {
    let input = writing.state.definitions.stream(&definition.stream)?.input.clone();
    let view = View { input, ..View::new(name.to_owned(), writing.next_group()?, definition.clone())? };
    writing.tables.view.insert(name, view.encode()?.as_slice())?;
    build(writing, &view, progress)?;
    let mut views = writing.state.views.0.clone();
    views.insert(name.to_owned(), Arc::new(view));
    writing.state.views = Arc::new(Views(views));
    Ok(())
}

/// Removes a view with all that is stored for it.
pub fn remove(writing: &mut StoreTransaction<'_, '_>, view: &View) -> Result<()> {
    writing.change();
    clear(writing, view)?;
    writing.tables.view.remove(view.name.as_str())?;
    let mut views = writing.state.views.0.clone();
    views.remove(&view.name);
    writing.state.views = Arc::new(Views(views));
    Ok(())
}

/// Clears a view and builds it again from its stream.
pub fn fold_anew(writing: &mut StoreTransaction<'_, '_>, view: &View, progress: &Progress) -> Result<()> {
    writing.change();
    clear(writing, view)?;
    build(writing, view, progress)
}

/// Removes all rows, index entries, left-out events and notes of a view.
fn clear(writing: &mut StoreTransaction<'_, '_>, view: &View) -> Result<()> {
    let group = view.group;
    notes::clear(writing, view, &[])?;
    writing.tables.row.retain_in((group, [].as_slice())..(group + 1, [].as_slice()), |_, _| false)?;
    writing.tables.left_out.retain_in((group, 0)..=(group, u64::MAX), |_, _| false)?;
    let (first, last) = (keyed_bytes(group, 0, EventAddress(0)), keyed_bytes(group, u64::MAX, EventAddress(u64::MAX)));
    writing.tables.keyed.retain_in(&first..=&last, |_, _| false)?;
    writing.remove_meta(&meta_keys::walked(group))?;
    writing.remove_meta(&meta_keys::ignored(group))?;
    contested::clear(writing, view)
}

/// Builds a view: first indexes the events by key, then folds each key.
fn build(writing: &mut StoreTransaction<'_, '_>, view: &View, progress: &Progress) -> Result<()> {
    let lanes = writing.tables.lanes(Some(view.stream))?;
    progress.expect(2 * writing.tables.event_count(view.stream, &Clock::new(), &writing.state.clock)?);
    let mut ignored = Misspellings::default();
    for (number, head) in lanes {
        let (mut next, last) = (1, head.last.seq);
        while next <= last {
            let mut found = Vec::with_capacity(CHUNK_EVENTS);
            writing.tables.each_event((number, &head.lane), (next, last), &mut |place, event| {
                next = event.dot.seq + 1;
                progress.advance(1);
                match read_checking(view, &event, Some(&mut ignored))?.reading {
                    Reading::Event { rows, .. } => {
                        progress.expect(rows.len().saturating_sub(1) as u64);
                        found.extend(rows.iter().map(|row| (place, Ok(hash(&row.bytes)))));
                    }
                    Reading::LeftOut { error, .. } => found.push((place, Err(error.to_string()))),
                    Reading::Reverts(_) | Reading::NotTaken | Reading::NoKey => progress.advance(1),
                }
                Ok(found.len() < CHUNK_EVENTS)
            })?;
            if found.is_empty() {
                break;
            }
            for (place, reading) in found {
                match reading {
                    Ok(hash) => drop(writing.tables.keyed.insert(&keyed_bytes(view.group, hash, place), ())?),
                    Err(reason) => {
                        progress.advance(1);
                        writing.tables.left_out.insert((view.group, place.0), reason.as_str())?;
                    }
                }
            }
        }
    }
    note_ignored(writing, view, ignored)?;
    contested::mark_reviewed(writing, view)?;
    self_check::mark_due(writing, view)?;
    if let Some(total) = view.parsed.key.total() {
        return fold_again(writing, view, &total, EventSource::Others);
    }
    let mut page = Page::default();
    while let keys @ [_, ..] = &view.kept_keys(&*writing.tables, &mut page)?[..] {
        keys.iter().try_for_each(|key| fold_again(writing, view, key, EventSource::Others))?;
    }
    let mut after = None;
    loop {
        let hash = next_hash(writing, view, after)?;
        let Some(hash) = hash else { return Ok(()) };
        for key in keys_of_hash(writing, view, hash, progress)? {
            fold_again(writing, view, &key, EventSource::Others)?;
        }
        let Some(next) = hash.checked_add(1) else { return Ok(()) };
        after = Some(next);
    }
}

/// Returns the smallest hash of the view's keys that is not less than `from`.
fn next_hash(writing: &StoreTransaction<'_, '_>, view: &View, from: Option<u64>) -> Result<Option<u64>> {
    use redb::ReadableTable;
    let first = keyed_bytes(view.group, from.unwrap_or(0), EventAddress(0));
    let last = keyed_bytes(view.group, u64::MAX, EventAddress(u64::MAX));
    let found = writing.tables.keyed.range(&first..=&last)?.next().transpose()?;
    Ok(found.map(|(key, _)| crate::store::tables::hash_in_keyed(key.value())))
}

/// Returns the keys with this hash.
fn keys_of_hash(
    writing: &StoreTransaction<'_, '_>,
    view: &View,
    wanted: u64,
    progress: &Progress,
) -> Result<BTreeSet<Vec<u8>>> {
    let mut places = Vec::new();
    writing.tables.each_keyed(view.group, Some(wanted), &mut |_, place| {
        places.push(place);
        Ok(true)
    })?;
    progress.advance(places.len() as u64);
    let mut keys = BTreeSet::new();
    for place in places {
        let event =
            writing.tables.event(place)?.ok_or_else(|| Error::damaged("a view's key refers to a missing event"))?;
        keys.extend(read(view, &event)?.keys().filter(|(key, _)| hash(key) == wanted).map(|(key, _)| key.to_vec()));
    }
    Ok(keys)
}
