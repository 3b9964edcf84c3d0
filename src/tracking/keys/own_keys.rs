//! Keeps each sequence of a tracked table to the keys that this site owns: to a block by its MINVALUE and MAXVALUE, or
//! to interleaved keys by its increment. [`gundb_core::tracked::own_keys`] decides.
//!
//! Must hold: a gift and the bounds that exclude it commit together. A sequence that no other site shares is not
//! touched, except to skip after a restore.

use crate::catalog::{self, Sequence};
use crate::error::Result;
use crate::log::run;
use crate::pg::{advisory, random, spi};
use crate::tracking::keys::ledger::{Keys, ledger_of};
use crate::tracking::table::{Tracked, linked_streams};
use gundb_core::SiteId;
use gundb_core::tracked::options::listed;
use gundb_core::tracked::own_keys::{KeyHolder, is_maintained, position_after_skip, skipped_keys_min};
use pgrx::pg_sys::Oid;
use std::collections::BTreeSet;

/// Namespace of the locks on ledgers.
const LEDGERS: &str = "gundb keys";

/// The occasion on which a table's keys are maintained.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Turn<'a> {
    /// Somebody tracks the table, and so says that this site may take the keys of a sequence that nobody has taken.
    Tracking,
    /// A statement may have changed the table's sequences.
    Migration,
    /// The worker's round. It gives no keys while the site may lack entries of its own, as after a restore.
    /// `sites` are those that track any table.
    Worker { may_give: bool, sites: &'a [SiteId] },
}

/// The sequences of a table with their ledgers, as [`maintain`] has left them.
#[derive(Default)]
pub struct Maintained {
    /// True if they need another turn although nothing happens.
    pub is_waiting: bool,
    all: Vec<Keys>,
}

impl Maintained {
    /// Returns whether new entries in these ledgers matter. A sequence without keys may get them under any name.
    pub fn depends_on(&self, ledgers: &BTreeSet<String>) -> bool {
        self.all.iter().any(|keys| ledgers.contains(&keys.name) || keys.ledger.claimed() == 0)
    }

    /// Returns true if new rows leave nothing for [`maintain`] to do. Neither the table nor a ledger may have changed.
    pub fn still_holds(&self, table: Oid) -> Result<bool> {
        let holds = |keys: &Keys| is_maintained(keys, run::site()?);
        self.all.iter().try_fold(true, |all, keys| Ok(all && spi::as_table_owner(table, || holds(keys))?))
    }
}

/// Asks for keys, gives some, and moves on to the next block, as necessary.
pub fn maintain(tracked: &Tracked, turn: Turn) -> Result<Maintained> {
    let (may_give, sites) =
        if let Turn::Worker { may_give, sites } = turn { (may_give, sites) } else { (false, &[][..]) };
    let members = Vec::from_iter(sites.iter().copied().filter(|member| !tracked.declarations.is_apart(member)));
    let site = run::site()?;
    // A copy with a new identity counts on as it is until it gets a peer.
    if tracked.declarations.lineage.origin_of(&site).is_none() && !catalog::has_peered()? {
        return Ok(Maintained::default());
    }
    let holder = KeyHolder {
        site,
        may_claim: turn == Turn::Tracking || tracked.declarations.origin == Some(site),
        may_give,
        members: &members,
        interleaved_sites: tracked.options().is_interleaved().then(|| tracked.options().site_count()),
        schema: tracked.declarations.schema.as_deref().unwrap_or_default(),
        has_number: tracked.declarations.number.is_some(),
    };
    let mut is_waiting = false;
    let all = for_each(tracked, |keys| {
        is_waiting |= holder.maintain(keys)?;
        Ok(())
    })?;
    Ok(Maintained { is_waiting, all })
}

/// Locks the ledgers of a table's sequences if they are free. A transaction that has one may go on to lock the table,
/// so the worker, which has the table, must not wait for it.
pub fn try_lock(tracked: &Tracked) -> Result<bool> {
    spi::as_table_owner(tracked.table, || {
        let names = catalog::sequences_of(tracked.table)?.iter().map(ledger_of).collect::<Result<Vec<_>>>()?;
        Ok(names.iter().all(|(name, _)| advisory::try_lock_name(LEDGERS, name)))
    })
}

/// Lifts the bounds of a table's sequences. One that is interleaved with those of other sites stays so.
pub fn release(tracked: &Tracked) -> Result<()> {
    let site = run::site()?;
    for_each(tracked, |Keys { sequence, ledger, .. }| {
        if sequence.stride.is_some() && tracked.declarations.is_shared()? {
            return Ok(());
        }
        if sequence.is_owned && sequence.stride.take().is_some() {
            sequence.count_by(1)?;
        }
        if sequence.is_owned && ledger.is_shared(site) { sequence.release() } else { Ok(()) }
    })
    .map(drop)
}

/// Lets the sequences of a table count by 1 again. Only a site that is alone may do that.
pub fn end_interleaving(tracked: &Tracked) -> Result<()> {
    for_each(tracked, Keys::end_interleaving).map(drop)
}

/// Returns true if a table's changes go to a peer. Even one without the table, such as a device, returns them after a
/// restore.
fn are_changes_sent(tracked: &Tracked) -> Result<bool> {
    let links = spi::as_owner(linked_streams::all)?;
    Ok(links.iter().any(|link| tracked.is_divided() || link.sends(&tracked.stream)))
}

/// Returns whether a table has a sequence whose keys other sites may have got from this one.
pub fn are_shared(tracked: &Tracked) -> Result<bool> {
    let (site, mut are_shared) = (run::site()?, false);
    for sequence in catalog::sequences_of(tracked.table)? {
        are_shared |= Keys::of(sequence)?.ledger.is_shared(site) || are_changes_sent(tracked)?;
    }
    Ok(are_shared)
}

/// Skips one to two hundredths of a block in each shared sequence, or less in an interleaved one. Leaves out the
/// sequences that are `done`, and adds to them.
pub fn skip_ahead(tracked: &Tracked, done: &mut Vec<Oid>) -> Result<()> {
    for_each(tracked, |Keys { sequence, ledger, .. }| {
        let least = skipped_keys_min(ledger, sequence.stride, sequence.position()?);
        if (ledger.is_shared(run::site()?) || are_changes_sent(tracked)?) && !done.contains(&sequence.oid) {
            skip(sequence, least)?;
            done.push(sequence.oid);
        }
        Ok(())
    })
    .map(drop)
}

/// Skips between once and twice as many values.
pub fn skip(sequence: &Sequence, least: i64) -> Result<()> {
    let position = sequence.position()?;
    let random = u32::from_be_bytes(random::bytes()?);
    sequence.advance_to(position_after_skip(position, sequence.bounds.last, least, random))
}

/// Returns true if a table's sequence counts in a [range](crate::tracking::keys::ranges), and needs no ledger.
pub fn has_range(tracked: &Tracked, sequence: &Sequence) -> bool {
    listed(&tracked.options().sequences).contains(&sequence.name)
}

/// Runs `f` for each sequence of a table, as the table's owner. Returns them.
fn for_each(tracked: &Tracked, mut f: impl FnMut(&mut Keys) -> Result<()>) -> Result<Vec<Keys>> {
    let mut all = Vec::new();
    if tracked.declarations.origin.is_none() {
        return Ok(all);
    }
    spi::as_table_owner(tracked.table, || {
        for sequence in catalog::sequences_of(tracked.table)? {
            if tracked.columns.iter().all(|column| column.name != sequence.column) || has_range(tracked, &sequence) {
                continue;
            }
            let (name, origin) = ledger_of(&sequence)?;
            advisory::lock_name(LEDGERS, &name)?;
            let mut keys = Keys::read(sequence, name, origin)?;
            f(&mut keys)?;
            all.push(keys);
        }
        Ok(all)
    })
}
