//! Interleaved keys in rows: those that arrive move this site's sequence, and those drawn out of turn are refused.
//!
//! Must hold: a sequence has passed the key of an arriving row before that row commits. It moves by drawing unless
//! nobody else uses it, so it gives no key twice.

use crate::catalog::{self, Sequence};
use crate::error::{Error, Result, state};
use crate::pg::attempt::{LockTimeout, attempt, if_possible};
use crate::pg::{sequence, spi};
use crate::tracking::keys::ledger::Keys;
use crate::tracking::table::Tracked;
use crate::tracking::table::row_text::Row;
use gundb_core::tracked::numbering::STEPS_MAX;

/// Steps up to which drawing is cheaper than setting.
const DRAWS_MAX: i64 = 100;

/// Returns the sequences of a table that give interleaved keys here, with the numbers of their columns.
pub fn sequences(tracked: &Tracked) -> Result<&[(usize, Sequence)]> {
    if !tracked.options().is_interleaved() {
        return Ok(&[]);
    }
    if let Some(known) = tracked.interleaved.get() {
        return Ok(known);
    }
    let mut all = Vec::new();
    for sequence in spi::with_latest_snapshot(|| catalog::sequences_of(tracked.table))? {
        let Keys { sequence, .. } = Keys::of(sequence)?;
        let number = tracked.columns.iter().position(|column| column.name == sequence.column);
        all.extend(number.filter(|_| sequence.stride.is_some()).map(|number| (number, sequence)));
    }
    Ok(tracked.interleaved.get_or_init(|| all))
}

/// Moves the sequences past the keys that a row gets at these positions. The caller is the table's owner.
pub fn pass_keys(tracked: &Tracked, row: &Row, changed: &[usize]) -> Result<()> {
    for (number, sequence) in sequences(tracked)? {
        let (column, step) = (&tracked.columns[*number], sequence.increment);
        let is_new = |key: &i64| changed.contains(&column.place) && sequence.bounds.contains(*key);
        let Some(key) = row.integer(column).filter(is_new) else { continue };
        let last = sequence::last_drawn(sequence.oid)?;
        match last {
            _ if !sequence.is_unchanged() => {}
            Some(mut last) if (key - last) / step <= DRAWS_MAX => {
                while last + step <= key {
                    last = sequence.next()?;
                }
            }
            _ if (key - last.map_or_else(|| sequence.position(), Ok)?) / step <= STEPS_MAX => {
                sequence.advance_to(key)?
            }
            _ => {}
        }
    }
    Ok(())
}

/// Raises an error if a new row has another site's key from a sequence that has lost its remainder. A key that the
/// statement names passes.
pub fn refuse_stray_key(tracked: &Tracked, row: &Row) -> Result<()> {
    for (number, sequence) in sequences(tracked)? {
        let Some((key, stride)) = row.integer(&tracked.columns[*number]).zip(sequence.stride) else { continue };
        if stride.has(key) || !sequence.bounds.contains(key) || !sequence.is_unchanged() {
            continue;
        }
        let is_stray = spi::as_table_owner(tracked.table, || {
            let drawn = if_possible(|| sequence::last_drawn_here(sequence.oid))?.filter(|it| *it > stride.keys.floor);
            // If another transaction is in the way, the worker or the next insert corrects the sequence.
            let was_astray = attempt(LockTimeout::Short, || sequence.realign())?.unwrap_or(true);
            Ok(was_astray || drawn.is_some_and(|drawn| drawn >= key && !stride.has(drawn)))
        })?;
        if is_stray {
            return Err(Error::new(state::SERIALIZATION, format!("key {key} belongs to another site"))
                .detail(format!("Sequence {} was set to a value that this site does not draw.", sequence.label))
                .hint("Run the transaction again.")
                .into());
        }
    }
    Ok(())
}
