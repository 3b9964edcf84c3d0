//! The review of contested keys. Merging events notes the keys that may have conflicts; the review finds those of
//! events that were there before, counts the conflicts of tracked tables, and drops the notes of settled keys.
//!
//! Must hold: once the search of a relation is done, each of its contested keys has a note. A review may take any
//! number of transactions, since merging goes on noting meanwhile.

use crate::catalog::{KeyNote, PartId};
use crate::error::Result;
use crate::pg::call::ret;
use crate::pg::scan::Visibility;
use crate::pg::{advisory, spi};
use crate::state::stream::Stream;
use crate::tracking::conflicts::closed_history::HeldHistory;
use crate::tracking::conflicts::{health, list, orphans};
use crate::tracking::past::histories::{contested_parts, with_histories};
use crate::tracking::table;
use crate::tracking::table::part;
use crate::view::conflict::judge;
use crate::view::fold::is_noted;
use crate::view::online_build::with_stream;
use crate::view::table::ViewTable;
use crate::{catalog, sql_function};
use gundb_core::stream_name::SYSTEM_STREAM;
use pgrx::pg_sys::{self, Oid};
use std::collections::HashSet;
use std::collections::{BTreeMap, BTreeSet};
use std::time::{Duration, Instant};

/// Maximum keys in one step, and the time after which it takes no more. The worker serves no peer meanwhile.
const KEYS_AT_ONCE: i64 = 200;
const STEP_MAX: Duration = Duration::from_millis(20);

/// A review of all views and tracked tables.
pub struct Review {
    /// The last one is under review.
    left: Vec<Oid>,
    /// Its last key so far, after the view's number and whether only noted keys are read.
    after: Option<((i32, bool), String)>,
    /// The streams of its scopes that are left, once it has begun. The last one is under review.
    scopes: Vec<String>,
    /// True if only the keys of tracked tables are reviewed whose conflicts have not been counted.
    only_uncounted: bool,
}

impl Review {
    pub fn begin() -> Result<Review> {
        let mut left = Vec::new();
        if catalog::find_extension()?.is_some()
            && catalog::Feature::ContestedKeys.is_installed()
            && !catalog::is_being_restored()?
        {
            left.extend(catalog::views()?.iter().map(|view| view.relation));
            left.extend(catalog::tracked_tables()?.iter().map(|(table, _)| *table));
            let gone = catalog::contested_relations()?.into_iter().filter(|relation| !left.contains(relation));
            gone.map(Some).try_for_each(catalog::clear_contested)?;
        }
        Ok(Review { left, after: None, scopes: Vec::new(), only_uncounted: false })
    }

    /// Begins to count the new conflicts in the tables of these streams.
    pub fn of_news(streams: &BTreeSet<String>) -> Result<Review> {
        let mut left = Vec::new();
        if catalog::find_extension()?.is_some() && catalog::Feature::TableOptions.is_installed() {
            left = match streams.contains(SYSTEM_STREAM) {
                true => catalog::tracked_tables()?.into_iter().map(|(table, _)| table).collect(),
                false => {
                    let tables = streams.iter().map(|name| part::tables_in(name)).collect::<Result<Vec<_>>>()?;
                    HashSet::<Oid>::from_iter(tables.concat()).into_iter().collect()
                }
            };
        }
        let left = if left.is_empty() { left } else { catalog::uncounted_among(left.into_iter())? };
        Ok(Review { left, after: None, scopes: Vec::new(), only_uncounted: true })
    }

    /// Returns true if a shared table has not been searched.
    pub fn is_overdue() -> Result<bool> {
        Ok(catalog::find_extension()?.is_some() && !health::unsearched()?.is_empty())
    }

    pub fn is_done(&self) -> bool {
        self.left.is_empty()
    }

    /// Goes on with the next relation.
    pub fn skip(&mut self) {
        self.left.pop();
        self.after = None;
        self.scopes.clear();
    }

    /// Reviews some keys. If the transaction does not commit, [`Review::skip`] must follow.
    pub fn step(&mut self) -> Result<()> {
        let Some(&relation) = self.left.last() else { return Ok(()) };
        catalog::lock(relation, pg_sys::AccessShareLock)?;
        if catalog::is_being_restored()? || !spi::with_latest_snapshot(|| self.review(relation))? {
            self.skip();
        }
        Ok(())
    }

    /// Returns true if the relation has more keys.
    fn review(&mut self, relation: Oid) -> Result<bool> {
        if let Some(record) = catalog::view_of_table(relation)? {
            let view = ViewTable::read(record)?;
            return with_stream(catalog::table_of(&view.record.stream)?, |open, stream| {
                if !is_noted(&view) || stream.by_key.is_none() {
                    return Ok(false);
                }
                unchanged(stream, || {
                    // SAFETY: the relation is open.
                    let is_contested = unsafe { judge(open, stream, &view)? };
                    let keys_after = |after: Option<&str>| {
                        catalog::keys_after(stream.table, &stream.label, stream.by_key, after, KEYS_AT_ONCE)
                    };
                    // A deferred event may settle a key, and then be left out.
                    Ok(!catalog::has_deferred(view.number)?
                        && self.next(relation.into(), view.number, stream, keys_after, |key| {
                            Ok(is_contested(key)?.then(KeyNote::default))
                        })?)
                })
            });
        }
        let Some(tracked) = table::find(relation)? else { return Ok(false) };
        if self.scopes.is_empty() {
            self.scopes.extend(contested_parts(&tracked)?.iter().map(|part| part.stream_name().to_owned()));
        }
        let Some(part) = self.scopes.last().and_then(|name| tracked.part_in(name)) else {
            let is_unsearched = tracked.parts()?.is_empty() && catalog::search_of(relation, 0)? != Some(true);
            return if is_unsearched { catalog::skip_search(relation).map(|()| false) } else { Ok(false) };
        };
        let has_more = with_histories(&part, Visibility::Snapshot, |histories| {
            let held = HeldHistory::of(histories)?;
            let note = |key: &str| list::review(histories, &held, key);
            let keys_after = |after: Option<&str>| histories.keys_after(after, KEYS_AT_ONCE as usize);
            unchanged(histories.stream, || self.next(part.id(), 0, histories.stream, keys_after, note))
        })?;
        self.scopes.pop_if(|_| !has_more);
        Ok(!self.scopes.is_empty())
    }

    /// Reviews the next keys. `note` returns None for a settled key.
    fn next(
        &mut self,
        part: PartId,
        view: i32,
        stream: &Stream,
        keys_after: impl Fn(Option<&str>) -> Result<Vec<String>>,
        note: impl Fn(&str) -> Result<Option<KeyNote>>,
    ) -> Result<bool> {
        let relation = part.table;
        let search = if self.only_uncounted { Some(true) } else { catalog::search_of(relation, view)? };
        let is_done = search == Some(true);
        let after = self.after.take().filter(|(of, _)| search.is_some() && *of == (view, is_done)).map(|(_, key)| key);
        let keys = match is_done {
            true => catalog::noted_after(part, after.as_deref(), self.only_uncounted, KEYS_AT_ONCE)?,
            // A policy would hide keys from the search.
            false if spi::as_table_owner(stream.table, || catalog::has_row_security(stream.table))? => {
                return Ok(false);
            }
            false => keys_after(after.as_deref())?,
        };
        if search.is_none() {
            catalog::begin_search(relation, view)?;
        }
        let (begun, mut reviewed, mut contested) = (Instant::now(), Vec::new(), BTreeMap::new());
        for key in &keys {
            contested.extend(note(key)?.map(|note| (key.clone(), note)));
            reviewed.push(key.clone());
            if begun.elapsed() > STEP_MAX {
                break;
            }
        }
        if !reviewed.is_empty() {
            catalog::review_keys(relation, stream.id, &reviewed, contested)?;
        }
        if reviewed.len() < keys.len() || keys.len() == KEYS_AT_ONCE as usize {
            self.after = reviewed.pop().map(|key| ((view, is_done), key));
        } else if !is_done && self.scopes.len() <= 1 {
            catalog::end_search(relation, view)?;
        }
        Ok(self.after.is_some())
    }
}

/// Runs `f` with a new snapshot, while nothing of a stream is forgotten. Otherwise it could note a key that is gone.
fn unchanged<T>(stream: &Stream, f: impl FnOnce() -> Result<T>) -> Result<T> {
    advisory::lock_contents(stream.table, pg_sys::ShareLock)?;
    spi::with_latest_snapshot(f)
}

sql_function! {
    /// `review_conflicts()`
    fn gundb_review_conflicts(_call) {
        let mut review = Review::begin()?;
        while !review.is_done() {
            review.step()?;
        }
        spi::with_latest_snapshot(orphans::watch::count_now)?;
        spi::with_latest_snapshot(catalog::count_contested).map(ret::int8)
    }
}
