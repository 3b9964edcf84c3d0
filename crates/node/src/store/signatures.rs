//! The store as the [`SignedLog`] of the engine. Proofs are in the table `meta`, a value for each block of a lane.

use std::collections::BTreeSet;
use std::ops::RangeInclusive;

use gundb_core::hole::Hole;
use gundb_core::retention::{RetainedLog, Window};
use gundb_core::{Clock, Epoch, EpochRecord, Hlc, LaneKey, Run, Seq, SiteId, TransactionId};
use gundb_replication::signatures::{Evidence, Mark, SignedLog, Writes};

use crate::error::{Error, Result};
use crate::store::forget::Parts;
use crate::store::keys::{self, Keys};
use crate::store::meta_keys;
use crate::store::reader::Reader;
use crate::store::refusal::Refusal;
use crate::store::tables::refused_bytes;
use crate::store::transaction::StoreTransaction;

#[deny(clippy::missing_trait_methods)]
impl<L: RetainedLog<Error = Error> + Parts> SignedLog for Keys<'_, L> {
    fn held(&self) -> Result<Clock> {
        Ok(self.log.cached_clock().clone())
    }

    fn marks(&self, lane: &LaneKey, seqs: RangeInclusive<Seq>) -> Result<Vec<Mark>> {
        let (reader, mut marks) = (self.log.parts().0, Vec::new());
        if let Some((number, _)) = reader.lane(lane)? {
            reader.each_event((number, lane), seqs.into_inner(), &mut |_, event| {
                marks.push(Mark::of(&event));
                Ok(true)
            })?;
        }
        Ok(marks)
    }

    fn spans(&self, site: SiteId, run: Run, transactions: &BTreeSet<Hlc>) -> Result<Vec<(Hlc, Hlc)>> {
        let span = |&xact| Ok(self.log.parts().0.span_of(&TransactionId { site, run, xact })?.map(|end| (xact, end)));
        transactions.iter().map(span).filter_map(Result::transpose).collect()
    }

    fn epochs(&self, epochs: &BTreeSet<Epoch>) -> Result<Vec<EpochRecord>> {
        let record = |&epoch| Ok(self.log.epoch_clock(&epoch)?.map(|clock| EpochRecord { epoch, clock }));
        epochs.iter().map(record).filter_map(Result::transpose).collect()
    }

    fn proofs(&self, lane: &LaneKey, block: u64) -> Result<Option<Vec<u8>>> {
        self.log.parts().0.meta(&meta_keys::proofs(lane, block))
    }

    fn definers(&self) -> Result<BTreeSet<SiteId>> {
        self.log.parts().0.definers()
    }

    fn own_windows(&self) -> Result<Vec<Window>> {
        Window::all(self.log)
    }
}

pub(super) fn write(writing: &mut StoreTransaction<'_, '_>, writes: Writes) -> Result<()> {
    for ((lane, block), proofs) in &writes.blocks {
        let key = meta_keys::proofs(lane, *block);
        if proofs.is_empty() { writing.remove_meta(&key)? } else { writing.put_meta(&key, proofs)? }
    }
    for hole in &writes.holes {
        let key = meta_keys::hole(&hole.anchor);
        let old = writing.tables.meta(&key)?.and_then(|bytes| Hole::from_bytes(&bytes));
        if hole.is_taken() || old.is_none() {
            // An anchor that waits relies on the earlier beginning.
            let first = old.map_or(hole.first, |old| old.first.min(hole.first));
            writing.put_meta(&key, &Hole { first, ..*hole }.to_bytes())?;
            writing.state.needs_upkeep = true;
        }
    }
    for Evidence { dot, chain, problem, reason, .. } in writes.evidence {
        writing.change();
        let refusal = Refusal { reason, ..Refusal::of(&problem) };
        writing.tables.refused.insert(&refused_bytes(&dot, &chain), refusal.encode().as_str())?;
    }
    keys::apply(writing, writes.changes)
}
