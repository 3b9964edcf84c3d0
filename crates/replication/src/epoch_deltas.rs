//! The last epoch of each run that was sent in a session. Later epochs are sent as differences from them.
//!
//! Invariant: the sender's epochs are among the receiver's. Both ends treat the same bundles in the same way, and
//! forget the same runs. The sender sends the next epoch of a run that it does not remember whole, or as a difference
//! from one that the receiver has stored.

use gundb_core::bundle::EpochPart;
use gundb_core::{Clock, Epoch, EpochRecord, Run, SiteId};

/// Maximum number of runs whose last epoch is remembered.
const RUNS_MAX: usize = 64;

/// Maximum entries in the decoded clocks of a bundle's epochs. A `PageFilter` ends a page long before that.
const ENTRIES_MAX: usize = 8_000_000;

/// Remembered epochs, in the order of their last use.
#[derive(Debug, Clone, Default)]
pub(crate) struct EpochDeltas {
    last: Vec<EpochRecord>,
}

impl EpochDeltas {
    /// Returns the epochs that still have to be sent, as differences where possible, sorted by run and number.
    /// `stored` are epochs that the receiver has from earlier sessions.
    pub(crate) fn encode(&mut self, mut epochs: Vec<EpochRecord>, stored: &[EpochRecord]) -> Vec<EpochPart> {
        epochs.sort_by_key(|record| record.epoch);
        epochs.dedup_by_key(|record| record.epoch);
        epochs.into_iter().filter_map(|record| self.encode_one(record, stored)).collect()
    }

    /// Returns the runs of which an epoch is remembered.
    pub(crate) fn runs(&self) -> impl Iterator<Item = (SiteId, Run)> {
        self.last.iter().map(|record| (record.epoch.site, record.epoch.run))
    }

    fn encode_one(&mut self, record: EpochRecord, stored: &[EpochRecord]) -> Option<EpochPart> {
        let epoch = record.epoch;
        let at = self.of_run(epoch.site, epoch.run);
        if at.and_then(|at| self.last.get(at)).is_some_and(|last| last.epoch == epoch) {
            return None;
        }
        let is_of_run = |base: &&EpochRecord| (base.epoch.site, base.epoch.run) == (epoch.site, epoch.run);
        let base = at.map(|at| self.last.remove(at)).or_else(|| stored.iter().find(is_of_run).cloned());
        let base = base.filter(|base| base.epoch.number <= epoch.number && base.clock <= record.clock);
        let part = match &base {
            Some(base) => {
                EpochPart { epoch, base: Some(base.epoch.number), clock: record.clock.difference(&base.clock) }
            }
            None => EpochPart { epoch, base: None, clock: record.clock.clone() },
        };
        self.remember(record);
        Some(part)
    }

    /// Decodes epochs. Returns None if one is a difference from an epoch that is neither remembered nor found by
    /// `stored`, or if they are far larger than any sender makes them.
    pub(crate) fn decode(
        &mut self,
        parts: &[EpochPart],
        stored: impl Fn(&Epoch) -> Option<Clock>,
    ) -> Option<Vec<EpochRecord>> {
        let mut entries = 0;
        let record = |part| {
            let record = self.decode_one(part, &stored)?;
            entries += record.clock.len();
            (entries <= ENTRIES_MAX).then_some(record)
        };
        parts.iter().map(record).collect()
    }

    fn decode_one(&mut self, part: &EpochPart, stored: impl Fn(&Epoch) -> Option<Clock>) -> Option<EpochRecord> {
        let base = self.of_run(part.epoch.site, part.epoch.run).map(|at| self.last.remove(at));
        let clock = match part.base {
            None => part.clock.clone(),
            Some(number) => {
                let remembered = base.filter(|base| base.epoch.number == number).map(|base| base.clock);
                remembered.or_else(|| stored(&Epoch { number, ..part.epoch }))?.join(&part.clock)
            }
        };
        let record = EpochRecord { epoch: part.epoch, clock };
        self.remember(record.clone());
        Some(record)
    }

    fn of_run(&self, site: SiteId, run: Run) -> Option<usize> {
        self.last.iter().position(|record| (record.epoch.site, record.epoch.run) == (site, run))
    }

    fn remember(&mut self, record: EpochRecord) {
        if self.last.len() >= RUNS_MAX {
            self.last.remove(0);
        }
        self.last.push(record);
    }
}
