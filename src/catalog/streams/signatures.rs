//! The proofs of other sites' events, in `gundb.signature`.
//!
//! Unsafe: a lookup without a statement.

use crate::catalog::argument::{chains, dots, int8s, uuids};
use crate::catalog::query::Query;
use crate::catalog::{Feature, lookup};
use crate::error::Result;
use crate::pg::datum;
use crate::pg::spi::{Mode, arg};
use gundb_core::{Chain, Dot, LaneKey, SiteId};
use pgrx::pg_sys::{self, Datum};
use std::collections::BTreeMap;

/// Returns whether this database has had a run under a release without signatures.
pub fn has_unsigned_runs() -> Result<bool> {
    let statement = "SELECT FROM gundb.own_run WHERE signs IS NULL LIMIT 1";
    Ok(!Feature::Signatures.is_installed() || Query::owner(Mode::Read).as_of_now().exists(statement, &[])?)
}

/// Returns the proofs of a block of a lane, in the active snapshot.
pub fn proofs(lane: &LaneKey, block: u64) -> Result<Option<Vec<u8>>> {
    let (stream, mut found) = (SiteId(lane.stream.0), None);
    let mut conditions = vec![lookup::is_site(0, &lane.site), lookup::is_site(1, &stream)];
    for (column, value) in [(2, lane.lane.to_bits() as i64), (3, block as i64)] {
        conditions.extend(lookup::is_between(column, value, value));
    }
    // SAFETY: the columns of the table and its index; the last is a varlena.
    unsafe {
        lookup::each(("signature", "signature_pkey"), conditions, |[_, _, _, _, proofs]| {
            let whole = proofs.map(|proofs| Datum::from(pg_sys::pg_detoast_datum_packed(proofs.cast_mut_ptr())));
            found = whole.map(|whole| datum::bytes_of(whole).to_vec());
            Ok(())
        })?;
    }
    Ok(found)
}

/// Stores the proofs of blocks, in place of earlier ones, and deletes the empty blocks.
pub fn put_proofs(blocks: &BTreeMap<(LaneKey, u64), Vec<u8>>) -> Result<()> {
    const UPSERT: &str = "INSERT INTO gundb.signature VALUES ($1, $2, $3, $4, $5)
                          ON CONFLICT (site, stream, lane, block) DO UPDATE SET proofs = $5";
    const DELETE: &str = "DELETE FROM gundb.signature WHERE (site, stream, lane, block) = ($1, $2, $3, $4)";
    // A delivery has a block for each lane of each stream, and starting a statement takes longer than writing one.
    if blocks.len() > 2 && blocks.values().all(|proofs| !proofs.is_empty()) {
        let statement = "INSERT INTO gundb.signature SELECT unnest($1), unnest($2), unnest($3), unnest($4), unnest($5)
                         ON CONFLICT (site, stream, lane, block) DO UPDATE SET proofs = excluded.proofs";
        let arguments = || {
            [
                uuids(blocks.keys().map(|(lane, _)| lane.site.0.as_bytes())),
                uuids(blocks.keys().map(|(lane, _)| lane.stream.0.as_bytes())),
                int8s(blocks.keys().map(|(lane, _)| lane.lane.to_bits())),
                int8s(blocks.keys().map(|(_, block)| *block)),
                arg::array(pg_sys::BYTEAOID, blocks.values().map(|proofs| Some(datum::varlena(proofs)))),
            ]
        };
        return Query::owner(Mode::Latest).run(statement, arguments);
    }
    blocks.iter().try_for_each(|((lane, block), proofs)| {
        let [site, stream] = [&lane.site.0, &lane.stream.0].map(|id| arg::uuid(id.as_bytes()));
        let [lane, block] = [lane.lane.to_bits(), *block].map(|number| arg::int8(number as i64));
        let arguments = [site, stream, lane, block, arg::of(pg_sys::BYTEAOID, Some(datum::varlena(proofs)))];
        let statement = if proofs.is_empty() { DELETE } else { UPSERT };
        Query::owner(Mode::Latest).run(statement, &arguments)
    })
}

/// Gives a refused event another reason.
pub fn set_refusal_reason(dot: &Dot, chain: &Chain, reason: &str) -> Result<()> {
    let arguments = [dots([dot].into_iter())?, chains([chain].into_iter())?, arg::text(reason)];
    Query::owner(Mode::Write)
        .run("UPDATE gundb.refused SET reason = $3 WHERE dot = ANY ($1) AND chain = ANY ($2)", &arguments)
}
