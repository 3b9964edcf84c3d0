//! The closed history of a table, as far as this site still holds it. Rows do not need it, but conflicts do: a clash,
//! an overlap or a loss stays open after a cut, and an event that comes again after one counts twice.

use crate::catalog;
use crate::error::Result;
use crate::tracking::conflicts::losses::{self, Listed};
use crate::tracking::conflicts::overlaps;
use crate::tracking::past::histories::{Histories, History};
use gundb_core::retention::{Cuts, uncovered};
use gundb_core::tracked::{ConflictKind, Cut, Loss, RowConflict};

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

    /// Passes the lasting conflicts of a key to `found` that the present cut hides. Returns true if it has any.
    pub fn each_hidden(&self, key: &str, mut found: impl FnMut(&Listed)) -> Result<bool> {
        let Histories { tracked, stream, cut, .. } = self.histories;
        if self.base == *cut || tracked.options().series.is_none() && !catalog::may_be_disputed(stream.table, key)? {
            return Ok(false);
        }
        let whole = self.whole(key)?;
        let conflicts = whole.conflicts(|_| false).into_iter().chain(overlaps::of(tracked, &whole));
        let mut hidden = Vec::from_iter(conflicts.map(|one| (one, None)));
        losses::add(self.histories, key, &whole, &mut hidden)?;
        hidden.retain(|(one, loss)| {
            let is_lasting = [ConflictKind::Clash, ConflictKind::Overlap].contains(&one.kind) || loss.is_some();
            is_lasting && *loss != Some(Loss::OldNumber) && self.hides(one)
        });
        hidden.iter().for_each(&mut found);
        Ok(!hidden.is_empty())
    }

    /// Returns true if the present cut covers an event of a conflict.
    pub fn hides(&self, one: &RowConflict) -> bool {
        self.cuts.last().is_some_and(|cut| cut.covers(&one.other.mark) || cut.covers(&one.winner.mark))
    }

    /// Returns the newest cut that covers no open clash or overlap, if the present one covers any.
    pub fn cut_before_clashes(&self) -> Result<Option<Option<Cut>>> {
        let Histories { tracked, stream, cut, .. } = self.histories;
        let mut lost = Vec::new();
        if self.base != *cut {
            let keys = catalog::disputed_keys(tracked.id(), stream.table)?;
            for key in keys.into_iter().filter(|key| tracked.without_prefix(key).is_some()) {
                self.each_hidden(&key, |(one, _)| lost.extend([one.other.mark, one.winner.mark]))?;
            }
        }
        Ok((!lost.is_empty()).then(|| self.cuts.iter().rfind(|cut| !lost.iter().any(|mark| cut.covers(mark))).cloned()))
    }
}
