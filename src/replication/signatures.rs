//! This database as the [`SignedLog`] of the engine.
//!
//! Must hold: the proofs of a site's events, and the note about its signatures, change under the lock that whoever
//! applies its events holds.

use crate::apply;
use crate::catalog::{self, Refused};
use crate::error::Result;
use crate::log::heads;
use crate::pg::scan::Visibility;
use crate::replication::keyring::Keys;
use crate::replication::lanes;
use crate::state::transaction;
use gundb_core::retention::Window;
use gundb_core::{Clock, Epoch, EpochRecord, Hlc, LaneKey, Run, Seq, SiteId};
use gundb_replication::signatures::{Evidence, Mark, SignedLog, Writes};
use gundb_trust::Change;
use std::collections::BTreeSet;
use std::ops::RangeInclusive;

#[deny(clippy::missing_trait_methods)]
impl SignedLog for Keys {
    fn held(&self) -> Result<Clock> {
        heads::clock(None, Visibility::Snapshot)
    }

    fn marks(&self, lane: &LaneKey, seqs: RangeInclusive<Seq>) -> Result<Vec<Mark>> {
        catalog::current_streams()?.by_id(lane.stream).map_or(Ok(Vec::new()), |table| lanes::marks(table, lane, seqs))
    }

    fn spans(&self, site: SiteId, _: Run, transactions: &BTreeSet<Hlc>) -> Result<Vec<(Hlc, Hlc)>> {
        catalog::spans(&site, transactions)
    }

    fn epochs(&self, epochs: &BTreeSet<Epoch>) -> Result<Vec<EpochRecord>> {
        catalog::epoch_records(epochs)
    }

    fn proofs(&self, lane: &LaneKey, block: u64) -> Result<Option<Vec<u8>>> {
        catalog::proofs(lane, block)
    }

    fn definers(&self) -> Result<BTreeSet<SiteId>> {
        catalog::definers()
    }

    fn own_windows(&self) -> Result<Vec<Window>> {
        if catalog::Feature::Retention.is_installed() { Window::all(self.log()?) } else { Ok(Vec::new()) }
    }
}

/// Makes the engine's writes. They are as durable as the events that they belong to.
pub fn write(writes: Writes) -> Result<()> {
    catalog::put_proofs(&writes.blocks)?;
    writes.holes.iter().try_for_each(catalog::put_hole)?;
    for Evidence { dot, chain, reason, transaction, .. } in writes.evidence {
        match transaction.as_ref().map(apply::as_json).transpose()? {
            Some(document) => catalog::record_refused(&[Refused { dot, chain, kind: "fork", reason, document }])?,
            None => catalog::set_refusal_reason(&dot, &chain, &reason)?,
        }
    }
    for change in writes.changes {
        match change {
            Change::Note(name, note) => catalog::set_trust_note(&name, note.as_deref())?,
            _ => transaction::with(|t| t.peers_changed = true),
        }
    }
    Ok(())
}
