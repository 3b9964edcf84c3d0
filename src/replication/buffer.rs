//! Bundles that were imported before the events that they require, in `gundb.inbox`.

use crate::apply::Delivery;
use crate::catalog::{self, BufferKey, BufferedBundle};
use crate::error::{Result, internal};
use crate::replication::incoming;
use crate::replication::store::DatabaseStore;
use gundb_core::apply::Verdict;
use gundb_core::bundle::{Part, WireLimits, decode_bundle};
use gundb_core::sync::message::Accept;
use gundb_core::{Clock, StreamId};
use gundb_replication::session::receiver;
use gundb_replication::{Buffered, BundleBuffer, BundleId, Origin};
use std::collections::BTreeSet;

/// Names in the column `peer` for bundles of importers who may bring anybody's events, and only their own.
const IMPORTED: [(&str, Accept); 2] = [("", Accept::Any), ("/own", Accept::Own)];

/// Returns whether any bundle is buffered.
pub fn has_buffered() -> Result<bool> {
    for (name, _) in IMPORTED {
        if catalog::has_buffered_bundles(name)? {
            return Ok(true);
        }
    }
    Ok(false)
}

fn key(id: &BundleId) -> BufferKey {
    let name = if id.accept == Accept::Any { IMPORTED[0].0 } else { IMPORTED[1].0 };
    BufferKey { peer: name.to_owned(), site: id.site, run: id.run, number: id.number }
}

#[deny(clippy::missing_trait_methods)]
impl BundleBuffer for DatabaseStore {
    fn waiting(&self) -> Result<Clock> {
        crate::apply::waiting_clock()
    }

    fn dropped_streams(&self) -> Result<BTreeSet<StreamId>> {
        Ok(catalog::left_streams()?.iter().map(|name| StreamId::of_name(name)).collect())
    }

    fn buffer(&self, id: &BundleId, part: Option<Part>, bundle: &[u8]) -> Result<()> {
        catalog::buffer_bundle(&BufferedBundle {
            under: key(id),
            part: part.map(|part| part.index),
            is_last: part.is_none_or(|part| part.is_last),
            bundle: bundle.to_vec(),
        })
    }

    fn buffered(&self) -> Result<Vec<Buffered>> {
        let mut found = Vec::new();
        for (name, accept) in IMPORTED {
            if catalog::has_buffered_bundles(name)? {
                found.extend(catalog::buffered_bundles(name)?.into_iter().map(|kept| {
                    let BufferKey { site, run, number, .. } = kept.under;
                    let id = BundleId { site, run, number, accept };
                    Buffered { id, first_part: kept.first, is_complete: kept.is_whole }
                }));
            }
        }
        Ok(found)
    }

    fn buffered_bundle(&self, id: &BundleId, part: Option<u64>) -> Result<Option<Vec<u8>>> {
        Ok(catalog::buffered_bundle(&key(id), part)?.map(|buffered| buffered.bundle))
    }

    fn forget_buffered(&self, id: &BundleId) -> Result<()> {
        catalog::delete_buffered(&key(id))
    }

    /// Events of a dropped stream wait until it is declared again, because nobody sends them a second time.
    fn apply_bundle(&self, origin: &Origin, delivery: receiver::Delivery) -> Result<Vec<Verdict>> {
        incoming::apply_whole(origin, delivery, Delivery::default())
    }

    /// Reads one part at a time, however large the transaction is.
    fn apply_parts(&self, origin: &Origin, id: &BundleId, limits: &WireLimits) -> Result<Option<(u64, Verdict)>> {
        let first = self.buffered_bundle(id, Some(0))?.ok_or_else(|| internal("a buffered part is missing"))?;
        let first = decode_bundle(&first, limits).map_err(|why| internal(format!("damaged buffered part: {why}")))?;
        let Some(transaction) = first.transactions.first() else { return Ok(None) };
        incoming::apply_parts(origin, transaction.id, key(id), Delivery::default()).map(Some)
    }
}
