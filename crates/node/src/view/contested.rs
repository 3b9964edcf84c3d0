//! Notes of the keys that may have conflicts, so that nobody has to fold whole streams to find these.
//!
//! Invariant: once a view is marked complete, each of its [contested](is_contested) keys has a note. Merging notes more
//! than that; the review drops what is settled.

use std::time::{Duration, Instant};

use gundb_core::fold::is_contested;

use crate::error::Result;
use crate::store::meta_keys;
use crate::store::reader::Reader;
use crate::store::transaction::{StoreTransaction, now_ms};
use crate::store::writer_state::number_of;
use crate::view::View;
use crate::view::folding::{contexts, living};

/// Interval between reviews of a view's notes, and the time that one may take.
const REVIEW_EVERY_MS: u64 = 600_000;
const REVIEW_FOR: Duration = Duration::from_millis(50);

/// Returns the only keys that can have conflicts, in order; None if any can.
pub fn keys(reader: &impl Reader, view: &View) -> Result<Option<Vec<Vec<u8>>>> {
    let is_complete = reader.meta(&meta_keys::reviewed(view.group))?.is_some();
    is_complete.then(|| reader.metas(&meta_keys::contested(view.group, &[]))).transpose()
}

/// Notes a key, or removes its note.
pub fn note(writing: &mut StoreTransaction<'_, '_>, view: &View, key: &[u8], is_contested: bool) -> Result<()> {
    let name = meta_keys::contested(view.group, key);
    match (is_contested, writing.tables.meta(&name)?.is_some()) {
        (true, false) => writing.put_meta(&name, key),
        (false, true) => writing.remove_meta(&name),
        _ => Ok(()),
    }
}

/// Marks a view as complete, and as reviewed now.
pub fn mark_reviewed(writing: &mut StoreTransaction<'_, '_>, view: &View) -> Result<()> {
    writing.put_meta(&meta_keys::reviewed(view.group), &now_ms().to_be_bytes())
}

/// Removes a view's notes and its mark.
pub fn clear(writing: &mut StoreTransaction<'_, '_>, view: &View) -> Result<()> {
    for key in writing.tables.metas(&meta_keys::contested(view.group, &[]))? {
        note(writing, view, &key, false)?;
    }
    writing.remove_meta(&meta_keys::reviewed(view.group))
}

/// Searches the views that an earlier version has built, and drops some notes of settled keys where that is due.
pub fn review(writing: &mut StoreTransaction<'_, '_>) -> Result<()> {
    let views = writing.state.views.clone();
    for view in views.0.values().filter(|view| view.shape.has_conflicts()) {
        let reviewed_ms =
            writing.tables.meta(&meta_keys::reviewed(view.group))?.map(|ms| number_of(&ms)).transpose()?;
        if reviewed_ms.is_some_and(|reviewed_ms| now_ms().abs_diff(reviewed_ms) < REVIEW_EVERY_MS) {
            continue;
        }
        let (mut keys, begun) = (keys(&*writing.tables, view)?.unwrap_or_default(), Instant::now());
        if reviewed_ms.is_none() {
            writing.tables.each_row(view.group, &mut |key, _| {
                keys.push(key.to_vec());
                Ok(true)
            })?;
        } else if keys.is_empty() {
            continue;
        }
        // Each review begins elsewhere, since it may not get through.
        let first = now_ms() as usize % keys.len().max(1);
        keys.rotate_left(first);
        for key in keys.iter().take_while(|_| reviewed_ms.is_none() || begun.elapsed() < REVIEW_FOR) {
            let (events, contexts) =
                (living(&*writing.tables, view, key, None)?, contexts(&*writing.tables, view.stream));
            let is_contested = is_contested(&view.shape.folds, &events, &contexts);
            contexts.check()?;
            drop(contexts);
            note(writing, view, key, is_contested)?;
        }
        mark_reviewed(writing, view)?;
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::view::Definition;
    use crate::{Edge, Options};

    #[test]
    fn note_of_a_settled_key_is_dropped_once_a_review_is_due() {
        let directory = tempfile::tempdir().unwrap();
        let mut edge = Edge::create(directory.path(), "a", Options::default()).unwrap();
        edge.create_stream("s", false).unwrap();
        let columns = r#"{"v": {"fold": "lww", "value": "v"}}"#.to_owned();
        let definition = Definition { stream: "s".to_owned(), key: "key".to_owned(), columns, ..Definition::default() };
        edge.create_view("v", definition).unwrap();
        for (age_ms, notes) in [(0, 1), (REVIEW_EVERY_MS, 0)] {
            let view = edge.view("v").unwrap();
            let plant = move |writing: &mut StoreTransaction<'_, '_>| {
                note(writing, &view, b"settled", true)?;
                writing.put_meta(&meta_keys::reviewed(view.group), &(now_ms() - age_ms).to_be_bytes())
            };
            edge.writer.call(true, plant).unwrap();
            edge.close().unwrap();
            edge = Edge::open(directory.path(), Options::default()).unwrap();
            let left = keys(&edge.snapshot().unwrap(), &edge.view("v").unwrap()).unwrap();
            assert_eq!(left.unwrap().len(), notes, "{age_ms} ms after a review");
        }
    }
}
