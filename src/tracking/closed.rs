//! The closed history of a table, as far as this site still holds it. Rows do not need it, but conflicts do: a clash
//! stays open after a cut, and an event that comes again after one counts twice.

use crate::catalog;
use crate::error::Result;
use crate::tracking::histories::{Histories, History};
use gundb_core::retention::{Cuts, uncovered};
use gundb_core::tracked::{ConflictKind, Cut, RowConflict};

pub struct HeldHistory<'a> {
    histories: &'a Histories<'a>,
    /// The cuts up to the one that the rows follow.
    pub cuts: Vec<Cut>,
    /// The oldest cut after which the site has all events; None if it has dropped none.
    pub base: Option<Cut>,
}

impl<'a> HeldHistory<'a> {
    /// Reads the cuts in the active snapshot.
    pub fn of(histories: &'a Histories<'a>) -> Result<HeldHistory<'a>> {
        let Some(present) = &histories.cut else { return Ok(HeldHistory { histories, cuts: Vec::new(), base: None }) };
        let Cuts(mut cuts) = Cuts::of(present.stream, catalog::cut_definitions(present.stream)?);
        cuts.retain(|cut| cut.rank() < present.rank() && cut.covered <= present.covered);
        cuts.push(present.clone());
        let holes = catalog::holes(Some(present.stream))?;
        let oldest = cuts.iter().find(|cut| uncovered(Some(cut), &holes).is_none()).unwrap_or(present);
        let base = uncovered(None, &holes).map(|_| oldest.clone());
        Ok(HeldHistory { histories, cuts, base })
    }

    /// Returns the history of a key, as far back as it is held.
    pub fn whole(&self, key: &str) -> Result<History<'a>> {
        Ok(self.histories.history_under(self.base.as_ref(), self.histories.changes(key)?))
    }

    /// Passes the open clashes of a key to `found` that the present cut hides. Returns true if there are any.
    pub fn each_clash(&self, key: &str, mut found: impl FnMut(&RowConflict)) -> Result<bool> {
        if self.base == self.histories.cut || !catalog::has_clashed(self.histories.stream.table, key)? {
            return Ok(false);
        }
        let whole = self.whole(key)?;
        let is_covered = |one: &RowConflict| self.cuts.last().is_some_and(|cut| cut.covers(&one.other.mark));
        let mut clashes = whole.conflicts(|_| false);
        clashes.retain(|one| one.kind == ConflictKind::Clash && is_covered(one));
        clashes.iter().for_each(&mut found);
        Ok(!clashes.is_empty())
    }

    /// Returns the newest cut that covers no open clash, if the present one covers any.
    pub fn cut_before_clashes(&self) -> Result<Option<Option<Cut>>> {
        let Histories { tracked, stream, cut, .. } = self.histories;
        let mut lost = Vec::new();
        if self.base != *cut {
            for key in catalog::clashed_keys(tracked.table, stream.table, i64::MAX)?.unwrap_or_default() {
                self.each_clash(&key, |clash| lost.push(clash.other.mark))?;
            }
        }
        Ok((!lost.is_empty()).then(|| self.cuts.iter().rfind(|cut| !lost.iter().any(|mark| cut.covers(mark))).cloned()))
    }
}
