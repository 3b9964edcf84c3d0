//! The rows that dropped events have left to a view. [`gundb_site::kept`] has the procedures.
//!
//! Must hold: kept rows are read as the events are: through the same snapshot, or as of now under a lock that keeps
//! deletions away.

use crate::catalog::{self, ViewRecord};
use crate::error::{Error, Failure, Result, state};
use crate::pg::scan::Visibility;
use crate::pg::spi;
use crate::view::as_of::Wanted;
use crate::view::rebuild::Rebuild;
use crate::view::table::ViewTable;
use gundb_core::fold::KeptRow;
use gundb_core::health::Tool;
use gundb_core::upcast::ViewInput;
use gundb_site::kept::{Kept, KeptError, LocalView, Page};
use pgrx::pg_sys;
use uuid::Uuid;

impl From<KeptError> for Failure {
    fn from(error: KeptError) -> Failure {
        let sqlstate = match error {
            KeptError::Unfit(..) => state::WRONG_OBJECT,
            KeptError::InUse(_) => state::DEPENDENT_OBJECTS,
            KeptError::NoRow(_) | KeptError::NoProblem(..) => state::UNDEFINED_OBJECT,
            KeptError::NotKept(_) | KeptError::InForce(_) | KeptError::Behind(_) => state::WRONG_STATE,
            KeptError::Damaged(_) => state::CORRUPTED,
        };
        Error::new(sqlstate, error.to_string()).hint(error.hint(Tool::Sql)).into()
    }
}

/// Returns the stored view that the shared procedures mean.
pub fn record_of(view: &LocalView) -> Result<ViewRecord> {
    for record in catalog::views_of(&view.stream)? {
        if catalog::table_label(record.relation)? == view.name {
            return Ok(record);
        }
    }
    Err(Error::new(state::LOCK_NOT_AVAILABLE, "the view was renamed meanwhile").into())
}

/// Rebuilds a view as its owner: onto the kept state with this id, or else for the window.
pub fn rebuild(view: &LocalView, kept: Option<Uuid>) -> Result<()> {
    let relation = record_of(view)?.relation;
    catalog::lock(relation, pg_sys::ShareUpdateExclusiveLock)?;
    let view = ViewTable::of_table(relation)?;
    let record = ViewRecord { upcasts: ViewInput::default().for_view(kept).texts(), ..view.record.clone() };
    spi::as_table_owner(relation, || Rebuild::begin(&view, record)?.finish(&view).map(drop))
}

fn entries(at: Visibility) -> fn(&str) -> Result<Vec<Vec<u8>>> {
    match at {
        Visibility::Latest => catalog::kept_now,
        Visibility::Snapshot => catalog::kept_in_snapshot,
    }
}

impl ViewTable {
    pub fn kept(&self) -> Option<Kept<'_>> {
        Kept::of(&self.view, &self.input)
    }

    /// Returns what dropped events gave to an encoded key.
    pub fn kept_row(&self, key: &[u8], at: Visibility) -> Result<Option<KeptRow>> {
        self.kept().map_or(Ok(None), |kept| kept.row(entries(at), key))
    }

    /// Returns the next encoded keys that have a kept row; none after the last.
    pub fn kept_keys(&self, page: &mut Page, at: Visibility) -> Result<Vec<Vec<u8>>> {
        self.kept().map_or(Ok(Vec::new()), |kept| kept.keys(entries(at), page))
    }

    /// Returns those of the wanted keys that have a kept row in the active snapshot.
    pub fn kept_keys_like(&self, wanted: &Wanted) -> Result<Vec<Vec<u8>>> {
        if let Wanted::One { bytes, .. } = wanted {
            return Ok(Vec::from_iter(self.kept_row(bytes, Visibility::Snapshot)?.map(|row| row.key)));
        }
        let mut page = Page::default();
        let mut found = Vec::new();
        while let keys @ [_, ..] = &self.kept_keys(&mut page, Visibility::Snapshot)?[..] {
            found.extend(keys.iter().filter(|key| wanted.is(key)).cloned());
        }
        Ok(found)
    }

    /// Raises an error if the view has kept state, which the caller would make useless.
    pub fn refuse_kept(&self) -> Result<()> {
        self.kept().map_or(Ok(()), |_| Err(KeptError::InUse(self.local()?.name).into()))
    }

    /// Returns the view as the shared procedures take it.
    pub fn local(&self) -> Result<LocalView> {
        Ok(LocalView {
            name: catalog::table_label(self.relation)?,
            stream: self.record.stream.clone(),
            view: self.view.clone(),
            rules: self.record.filter.clone(),
            input: ViewInput::clone(&self.input),
        })
    }
}
