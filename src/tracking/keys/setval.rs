//! `setval` for sequences whose keys are divided among sites.
//!
//! After loading rows, frameworks set a sequence to the greatest key of its table, which is mostly another site's. They
//! mean that no new key may be one that a row has, and that is what they get.
//!
//! Must hold: such a sequence stays in its block and never goes back. Every other sequence is set as by PostgreSQL.

use crate::catalog::{self, Sequence};
use crate::error::Result;
use crate::log::restore;
use crate::pg::call::ret;
use crate::pg::{sequence, spi};
use crate::sql_function;
use crate::tracking::keys::ledger::Keys;
use crate::tracking::keys::{own_keys, ranges};
use crate::tracking::table;
use gundb_core::tracked::key_blocks::Block;
use pgrx::pg_sys::Oid;

sql_function! {
    /// `setval(sequence, value, is_called)`
    fn gundb_setval(call) {
        let oid = Oid::from(call.required(call.arg(0), "sequence")?.value() as u32);
        let (value, is_called) = (call.required(call.int8(1), "value")?, call.required(call.bool(2), "is_called")?);
        let mut position = None;
        for (table, shared) in shared_uses(oid)? {
            position = Some(spi::as_table_owner(table, || move_on(&shared, value, is_called))?);
        }
        if position.is_none() {
            sequence::set(oid, value, is_called)?;
        }
        Ok(ret::int8(position.unwrap_or(value)))
    }
}

/// Returns the shared tables that take keys from a sequence, or the sequence itself if it counts in a range. Returns
/// none if PostgreSQL will refuse to set it.
fn shared_uses(oid: Oid) -> Result<Vec<(Oid, Sequence)>> {
    let mut uses = Vec::new();
    let is_bounded = sequence::bounds(oid).is_some_and(|(first, last)| Block { first, last }.may_confine());
    if !is_bounded || !sequence::may_set(oid) || restore::is_open() {
        return Ok(uses);
    }
    if let Some(ranged) = ranges::find(oid)? {
        return Ok(vec![(oid, ranged)]);
    }
    for table in catalog::tables_of_sequence(oid)? {
        let Some(tracked) = table::find(table)? else { continue };
        if spi::as_table_owner(table, || Ok(catalog::may_own(oid)? && own_keys::are_shared(&tracked)?))? {
            let is_it =
                |one: &Sequence| one.oid == oid && tracked.columns.iter().any(|column| column.name == one.column);
            for sequence in catalog::sequences_of(table)?.into_iter().filter(is_it) {
                uses.push((table, Keys::of(sequence)?.sequence));
            }
        }
    }
    Ok(uses)
}

/// Moves a sequence ahead to a value in its block, or else past the keys that rows have there. Returns its position.
fn move_on(sequence: &Sequence, value: i64, is_called: bool) -> Result<i64> {
    sequence.realign()?;
    let position = sequence.position()?;
    let ahead = Block { first: position, ..sequence.bounds };
    if ahead.contains(value) {
        sequence.advance(value, is_called)?;
    } else {
        sequence.pass_rows(ahead)?;
    }
    sequence.position()
}
