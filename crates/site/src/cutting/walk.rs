//! Carried rows, and the change from one cut of a table's history to the next. Each is a walk through the keys, in
//! transactions that lock no row.
//!
//! Invariant: a table changes its cut in one transaction with all rows that this changes. Usually there are none.

use std::collections::BTreeSet;

use gundb_core::fold::Causality;
use gundb_core::hole::Hole;
use gundb_core::log::NewEvent;
use gundb_core::retention::{Cuts, RetainedLog, straggler_rows, uncovered};
use gundb_core::tracked::{CARRIED, Carry, Change, Cut};
use gundb_core::{Clock, Hlc, Json, StreamId};

use super::tables::{CutFor, KeyChanges, Rewrite, Tables};

/// A walk through the keys of a table, for one cut.
#[derive(Debug, Clone)]
pub struct Walk {
    /// The cut that it makes or follows.
    pub cut: Cut,
    /// The cut that the table followed when it began.
    pub(super) present: Option<Cut>,
    /// The last key that it has passed.
    after: Option<String>,
    pub(super) is_done: bool,
    /// The events that were there before it began.
    begun: Clock,
    /// Number of rows to carry.
    pub(super) rows: u64,
    /// The stamp before which the cut must end, if it cannot where it does.
    pub(super) straddled: Option<Hlc>,
    /// True if an earlier walk has written some of the rows.
    pub(super) is_resumed: bool,
    /// Keys whose rows the cut changes.
    changed: BTreeSet<String>,
}

impl Walk {
    pub(super) fn new<T: Tables>(site: &T, stream: &str, cut: Cut) -> Result<Walk, T::Error> {
        Ok(Walk {
            cut,
            present: site.stored_cut(stream, CutFor::Rows)?,
            after: None,
            is_done: false,
            begun: site.held(stream)?,
            rows: 0,
            straddled: None,
            is_resumed: false,
            changed: BTreeSet::new(),
        })
    }

    /// Returns the walk for the cut that a table is to follow in place of its present one, as of now.
    pub(super) fn to_next_cut<T: Tables>(site: &T, stream: &str) -> Result<Option<Walk>, T::Error> {
        let present = site.stored_cut(stream, CutFor::Rows)?;
        let cuts = site.in_snapshot(|| Cuts::read(&*site.definitions_log()?, stream))?;
        if present.is_none() && cuts.0.is_empty() {
            return Ok(None);
        }
        match cuts.next(present.as_ref(), &site.held(stream)?, &holes(site, stream)?) {
            Some(cut) if !has_forgotten_row(site, &cut)? => Walk::new(site, stream, cut).map(Some),
            _ => Ok(None),
        }
    }

    /// Returns true if the table has changed its cut since the walk began.
    pub(super) fn is_outdated<T: Tables>(&self, site: &T, stream: &str) -> Result<bool, T::Error> {
        Ok(site.stored_cut(stream, CutFor::Rows)? != self.present)
    }

    /// Returns the carried rows of the next keys, except those that are written already.
    pub(super) fn carry_next<T: Tables>(&mut self, site: &T, stream: &str) -> Result<Vec<NewEvent>, T::Error> {
        let mut events = Vec::new();
        self.each_next(site, stream, |walk, one| {
            let is_written = |change: &Change| change.carried.is_some() && walk.cut.counts(change);
            let is_written = one.changes.iter().any(is_written);
            match one.under(walk.present.as_ref()).carry(&walk.cut) {
                _ if is_written => walk.is_resumed = true,
                Carry::Nothing => {}
                Carry::Straddled(at) => walk.straddled = walk.straddled.into_iter().chain([at]).min(),
                Carry::Row { id, data, meta } => events.push(NewEvent {
                    id,
                    kind: CARRIED.to_owned(),
                    key: Some(one.key),
                    data: Json::Object(data).to_string(),
                    meta: meta.to_string(),
                }),
            }
        })?;
        self.rows += events.len() as u64;
        Ok(events)
    }

    /// Takes a step towards following the cut. Returns true once the table does, or no longer should.
    pub(super) fn follow<T: Tables>(&mut self, site: &mut T, stream: &str) -> Result<bool, T::Error> {
        let has_rows = site.lock_rows(stream)?;
        if self.is_outdated(site, stream)? {
            return Ok(true);
        }
        let holes = holes(site, stream)?;
        let are_rows_known = has_rows && uncovered(self.present.as_ref(), &holes).is_none();
        if are_rows_known && !self.is_done {
            self.each_next(site, stream, Walk::note_if_changed)?;
            return Ok(false);
        }
        let is_usable = self.cut.is_within(&site.held(stream)?)
            && uncovered(Some(&self.cut), &holes).is_none()
            && !has_forgotten_row(site, &self.cut)?;
        if !is_usable {
            return Ok(true);
        }
        site.store_cut(stream, CutFor::Draft, None)?;
        site.store_cut(stream, CutFor::Oversized, None)?;
        if !has_rows {
            return site.store_cut(stream, CutFor::Rows, Some(&self.cut)).map(|()| true);
        }
        let rows = if are_rows_known { Rewrite::Keys(self.changed_by_now(site, stream)?) } else { Rewrite::All };
        site.change_cut(stream, &self.cut, rows).map(|()| true)
    }

    /// Looks again at the keys that were noted, and at those that have got events during the walk.
    fn changed_by_now<T: Tables>(&mut self, site: &T, stream: &str) -> Result<BTreeSet<String>, T::Error> {
        let noted = std::mem::take(&mut self.changed);
        let begun = self.begun.clone();
        site.keys_since(stream, noted, &begun, |one| self.note_if_changed(one))?;
        Ok(std::mem::take(&mut self.changed))
    }

    fn note_if_changed<C: Causality>(&mut self, one: KeyChanges<'_, C>) {
        if !one.under(Some(&self.cut)).has_row_of(&one.under(self.present.as_ref())) {
            self.changed.insert(one.key);
        }
    }

    /// Passes the next keys to `found`, without the changes that both the present cut and the walk's cover.
    fn each_next<T: Tables>(
        &mut self,
        site: &T,
        stream: &str,
        mut found: impl FnMut(&mut Walk, KeyChanges<'_, T::Causality>),
    ) -> Result<(), T::Error> {
        let skipped = self.present.as_ref().map_or_else(Clock::new, |cut| cut.covered.meet(&self.cut.covered));
        self.is_done = site.next_keys(stream, self.after.clone(), &skipped, |one| {
            self.after = Some(one.key.clone());
            found(self, one);
        })?;
        Ok(())
    }
}

pub(super) fn holes<T: Tables>(site: &T, stream: &str) -> Result<Vec<Hole>, T::Error> {
    site.in_snapshot(|| site.definitions_log()?.holes(Some(StreamId::of_name(stream))))
}

fn has_forgotten_row<T: Tables>(site: &T, cut: &Cut) -> Result<bool, T::Error> {
    Ok(site.in_snapshot(|| straggler_rows(&*site.log()?, cut.stream))?.iter().any(|dot| cut.knows(dot)))
}
