//! Keeps each sequence of a tracked table to the keys that this site owns: to a block by its MINVALUE and MAXVALUE, or
//! to interleaved keys by its increment. [`gundb_core::tracked::key_blocks`] decides.
//!
//! Must hold: a gift and the bounds that exclude it commit together. A sequence that no other site shares is not
//! touched, except to skip after a restore.

use crate::catalog::{self, Sequence};
use crate::error::Result;
use crate::log::run;
use crate::pg::{advisory, random, spi};
use crate::tracking::keys::ledger::{Keys, ledger_of};
use crate::tracking::table::{self, Tracked, linked_streams};
use gundb_core::SiteId;
use gundb_core::tracked::key_blocks::{Block, Entry, Situation};
use gundb_core::tracked::options::listed;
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
        let holds = |Keys { sequence, ledger, .. }: &Keys| {
            let site = run::site()?;
            if !ledger.is_shared(site) {
                return Ok(true);
            }
            // Bounds can change without a change of the table.
            if !sequence.is_unchanged() {
                return Ok(false);
            }
            let position = sequence.position()?;
            if let Some(stride) = sequence.stride {
                return Ok(stride.has(position) && !stride.keys.is_ending(position));
            }
            let situation = Situation { site, position, members: &[], may_give: false, now_ms: run::now_ms() };
            let ahead =
                Block { first: position, last: position.saturating_add(ledger.block_keys()).min(sequence.bounds.last) };
            Ok(ledger.next_entry(&situation).is_none()
                && sequence.bounds_for(ledger.current(site, position)) == sequence.bounds
                && !(sequence.is_indexed && sequence.has_rows_ahead(ahead)?))
        };
        self.all.iter().try_fold(true, |all, keys| Ok(all && spi::as_table_owner(table, || holds(keys))?))
    }
}

/// Asks for keys, gives some, and moves on to the next block, as necessary.
pub fn maintain(tracked: &Tracked, turn: Turn) -> Result<Maintained> {
    let (may_give, sites) =
        if let Turn::Worker { may_give, sites } = turn { (may_give, sites) } else { (false, &[][..]) };
    let members = Vec::from_iter(sites.iter().copied().filter(|member| !tracked.declarations.is_apart(member)));
    let (site, mut is_waiting) = (run::site()?, false);
    // A copy with a new identity counts on as it is until it gets a peer.
    if tracked.declarations.lineage.origin_of(&site).is_none() && !catalog::has_peered()? {
        return Ok(Maintained::default());
    }
    let all = for_each(tracked, |keys| {
        // All sites run the migration that adds a sequence, and only one can have its keys.
        if keys.ledger.claimed() == 0 && turn != Turn::Tracking && tracked.declarations.origin != Some(site) {
            return keys.sequence.confine(None);
        }
        keys.claim(site)?;
        let (options, schema) = (tracked.options(), tracked.declarations.schema.as_deref().unwrap_or_default());
        if options.is_interleaved() && keys.to_interleave(site, options.site_count())?.is_some() {
            // A gift would end the chance, so none is made while this site waits for its number.
            if tracked.declarations.number.is_none() {
                return Ok(());
            }
            keys.interleave(site, options.site_count(), schema)?;
        }
        if keys.ledger.interleaving().is_some() {
            is_waiting |= !may_give || keys.ledger.has_young_request(site, run::now_ms());
            if take_turns(keys, site, may_give)? {
                return Ok(());
            }
        }
        let members = if keys.ledger.interleaving().is_some() { &[] } else { &members[..] };
        if keys.ledger.is_shared(site) && keys.sequence.is_indexed {
            // Rows that a site brought along, or that came back after a restore.
            let first = keys.sequence.position()?;
            let last = first.saturating_add(keys.ledger.block_keys()).min(keys.sequence.bounds.last);
            keys.sequence.pass_rows(Block { first, last })?;
        }
        let (position, now_ms) = (keys.sequence.position()?, run::now_ms());
        while let Some(entry) = keys.ledger.next_entry(&Situation { site, position, members, may_give, now_ms }) {
            keys.append(site, entry)?;
        }
        if keys.ledger.is_shared(site) || keys.sequence.bounds.last == 0 {
            keys.sequence.confine(keys.ledger.current(site, position))?;
            is_waiting |= !may_give || keys.ledger.has_young_request(site, now_ms);
        }
        Ok(())
    })?;
    Ok(Maintained { is_waiting, all })
}

/// Maintains a sequence whose ledger is interleaved. Returns false if this site counts in blocks all the same.
fn take_turns(keys: &mut Keys, site: SiteId, may_give: bool) -> Result<bool> {
    let position = keys.sequence.position()?;
    let (stride, has_block) = (keys.stride(), !keys.ledger.blocks(site).is_empty());
    let is_ending = match stride.map(|stride| stride.keys) {
        Some(all) if position <= all.last => all.is_ending(position),
        // It has got its block for lack of keys, or else under an earlier release.
        Some(all) => keys.sequence.greatest_key(Block { first: all.last / 2, last: all.last })?.is_some(),
        None => false,
    };
    let before = keys.sequence.stride.take();
    match stride.filter(|_| !(is_ending && has_block)) {
        Some(stride) => keys.sequence.interleave(stride)?,
        None if keys.sequence.increment != 1 => keys.sequence.count_by(1)?,
        None => {}
    }
    if keys.sequence.stride != before {
        let sequence = &keys.sequence;
        let users = if sequence.is_owned { vec![sequence.table] } else { catalog::tables_of_sequence(sequence.oid)? };
        users.into_iter().for_each(table::invalidate);
    }
    if keys.sequence.stride.is_none() {
        let awaits_number = keys.schema.is_some() && keys.number.is_none() && !has_block;
        return if awaits_number { keys.sequence.confine(None).map(|()| true) } else { Ok(false) };
    }
    let situation = Situation { site, position, members: &[], may_give, now_ms: run::now_ms() };
    // Otherwise it would give those keys again when it returns to blocks.
    if let Some(used) = keys.ledger.current(site, position).filter(|block| block.contains(position)) {
        keys.append(site, Entry::Spent(used))?;
    }
    while let Some(entry) = keys.ledger.next_entry(&situation).filter(|entry| is_ending || *entry != Entry::Request) {
        keys.append(site, entry)?;
    }
    Ok(true)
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
        let (position, in_block) = (sequence.position()?, ledger.block_keys() / 100);
        let least = sequence.stride.map_or(in_block, |stride| stride.skip(position, in_block));
        if (ledger.is_shared(run::site()?) || are_changes_sent(tracked)?) && !done.contains(&sequence.oid) {
            skip(sequence, least)?;
            done.push(sequence.oid);
        }
        Ok(())
    })
    .map(drop)
}

/// Skips between once and twice as many values. The distance is random, because one backup may be restored twice.
pub fn skip(sequence: &Sequence, least: i64) -> Result<()> {
    let (position, more) = (sequence.position()?, i64::from(u32::from_be_bytes(random::bytes()?)) % least.max(1));
    sequence.advance_to(position + (least + more).min(sequence.bounds.last.saturating_sub(position) / 2))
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
