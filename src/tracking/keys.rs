//! Keeps each sequence of a tracked table within a block of keys that this site owns, by its MINVALUE and MAXVALUE.
//! [`gundb_core::tracked::key_blocks`] decides; its ledger is in the system stream.
//!
//! Must hold: a gift and the bounds that exclude it commit together. A sequence that no other site shares is not
//! touched.

use crate::catalog::{self, Sequence, TableDefinition};
use crate::error::Result;
use crate::log::run;
use crate::pg::{advisory, random, spi};
use crate::tracking::table::{self, Tracked};
use gundb_core::SiteId;
use gundb_core::tracked::key_blocks::{Block, Entry, KEY_MAX, Ledger, Situation};
use pgrx::pg_sys::Oid;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::collections::BTreeSet;
use uuid::Uuid;

pub(super) const CLAIMED: &str = "KeysClaimed";
pub(super) const REQUESTED: &str = "KeysRequested";
pub(super) const GIVEN: &str = "KeysGiven";
pub(super) const SPENT: &str = "KeysSpent";

/// Namespace of the locks on ledgers.
const LEDGERS: &str = "gundb keys";

/// Maximum requests of a site that may not define here, so that it cannot take all keys.
const UNTRUSTED_REQUESTS_MAX: usize = 16;

/// The data of an entry.
#[derive(Serialize, Deserialize)]
struct Data {
    /// Origin of the table; tables that were begun apart have separate ledgers.
    origin: Option<Uuid>,
    #[serde(skip_serializing_if = "Option::is_none")]
    to: Option<Uuid>,
    /// In a request, the last block that the site has.
    #[serde(skip_serializing_if = "Option::is_none")]
    keys: Option<(i64, i64)>,
}

/// A sequence with its ledger.
struct Keys {
    sequence: Sequence,
    /// Key of the ledger's definitions.
    name: String,
    origin: Option<Uuid>,
    ledger: Ledger,
}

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
            if crate::pg::sequence::bounds(sequence.oid) != Some((sequence.bounds.first, sequence.bounds.last)) {
                return Ok(false);
            }
            let position = sequence.position()?;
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
        if keys.ledger.is_shared(site) && keys.sequence.is_indexed {
            // Rows that a site brought along, or that came back after a restore.
            let first = keys.sequence.position()?;
            let last = first.saturating_add(keys.ledger.block_keys()).min(keys.sequence.bounds.last);
            keys.sequence.pass_rows(Block { first, last })?;
        }
        let (position, now_ms) = (keys.sequence.position()?, run::now_ms());
        while let Some(entry) =
            keys.ledger.next_entry(&Situation { site, position, members: &members, may_give, now_ms })
        {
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

/// Locks the ledgers of a table's sequences if they are free. A transaction that has one may go on to lock the table,
/// so the worker, which has the table, must not wait for it.
pub fn try_lock(tracked: &Tracked) -> Result<bool> {
    spi::as_table_owner(tracked.table, || {
        let names = catalog::sequences_of(tracked.table)?.iter().map(ledger_of).collect::<Result<Vec<_>>>()?;
        Ok(names.iter().all(|(name, _)| advisory::try_lock_name(LEDGERS, name)))
    })
}

/// Lifts the bounds of a table's sequences.
pub fn release(tracked: &Tracked) -> Result<()> {
    let site = run::site()?;
    for_each(
        tracked,
        |Keys { sequence, ledger, .. }| {
            if sequence.is_owned && ledger.is_shared(site) { sequence.release() } else { Ok(()) }
        },
    )
    .map(drop)
}

/// Returns whether a table has a sequence whose keys other sites may have got from this one.
pub fn are_shared(tracked: &Tracked) -> Result<bool> {
    let (site, mut are_shared) = (run::site()?, false);
    for sequence in catalog::sequences_of(tracked.table)? {
        let (name, origin) = ledger_of(&sequence)?;
        are_shared |= read(&name, origin)?.is_shared(site);
    }
    Ok(are_shared)
}

/// Skips one to two hundredths of a block in each shared sequence. The distance is random, because the same backup may
/// be restored twice.
pub fn skip_ahead(tracked: &Tracked) -> Result<()> {
    for_each(tracked, |Keys { sequence, ledger, .. }| {
        let (position, least) = (sequence.position()?, ledger.block_keys() / 100);
        let more = i64::from(u32::from_be_bytes(random::bytes()?)) % least.max(1);
        let distance = (least + more).min(sequence.bounds.last.saturating_sub(position) / 2);
        if ledger.is_shared(run::site()?) { sequence.advance_to(position + distance) } else { Ok(()) }
    })
    .map(drop)
}

/// Runs `f` for each sequence of a table, as the table's owner. Returns them.
fn for_each(tracked: &Tracked, mut f: impl FnMut(&mut Keys) -> Result<()>) -> Result<Vec<Keys>> {
    let mut all = Vec::new();
    if tracked.declarations.origin.is_none() {
        return Ok(all);
    }
    spi::as_table_owner(tracked.table, || {
        for sequence in catalog::sequences_of(tracked.table)? {
            if tracked.columns.iter().all(|column| column.name != sequence.column) {
                continue;
            }
            let (name, origin) = ledger_of(&sequence)?;
            advisory::lock_name(LEDGERS, &name)?;
            let mut keys = Keys { ledger: read(&name, origin)?, sequence, name, origin };
            f(&mut keys)?;
            all.push(keys);
        }
        Ok(all)
    })
}

/// Returns name and origin of a sequence's ledger. It is named after the column that has the sequence to itself,
/// which outlasts renames, or else after the sequence. A ledger stays in use when other users come or go.
fn ledger_of(sequence: &Sequence) -> Result<(String, Option<Uuid>)> {
    if let Some((table, place)) = sequence.owner
        && let Some(owner) = table::find(table)?
        && let (Some(origin), Some((_, property))) = (owner.declarations.origin, owner.properties.get(&place))
    {
        let (name, origin) = (format!("{}/{property}", owner.stream), Some(origin.0));
        if read(&name, origin)?.claimed() > 0 || sequence.is_owned && read(&sequence.label, None)?.claimed() == 0 {
            return Ok((name, origin));
        }
    }
    let of_sequence = (sequence.label.clone(), None);
    if read(&sequence.label, None)?.claimed() > 0 {
        return Ok(of_sequence);
    }
    Ok(ledgers_of_users(sequence)?.into_iter().min().unwrap_or(of_sequence))
}

/// Returns the ledgers that the columns which use a sequence have already, as after OWNED BY NONE.
fn ledgers_of_users(sequence: &Sequence) -> Result<Vec<(String, Option<Uuid>)>> {
    let mut ledgers = Vec::new();
    for table in catalog::tables_of_sequence(sequence.oid)? {
        let Some(user) = table::find(table)? else { continue };
        for used in catalog::sequences_of(table)?.iter().filter(|used| used.oid == sequence.oid) {
            let Some(column) = user.columns.iter().find(|column| column.name == used.column) else { continue };
            let (name, origin) =
                (format!("{}/{}", user.stream, column.property), user.declarations.origin.map(|it| it.0));
            if read(&name, origin)?.claimed() > 0 {
                ledgers.push((name, origin));
            }
        }
    }
    Ok(ledgers)
}

fn read(name: &str, origin: Option<Uuid>) -> Result<Ledger> {
    let entry = |definition: TableDefinition| {
        let data = definition.data::<Data>().filter(|data| data.origin == origin)?;
        let block = data.keys.map(|(first, last)| Block { first, last });
        let entry = match definition.kind.as_str() {
            CLAIMED => Entry::Claim(block?),
            REQUESTED => Entry::Request,
            GIVEN => Entry::Gift(SiteId(data.to?), block?),
            _ => Entry::Spent(block?),
        };
        Some((definition, entry, block.is_none()))
    };
    let definitions = catalog::table_definitions(name, &[CLAIMED, REQUESTED, GIVEN, SPENT])?;
    let mut entries = definitions.into_iter().filter_map(entry).collect::<Vec<_>>();
    // No other site can take the keys from the one that began the table, whatever its clock says.
    entries
        .sort_by_key(|(definition, entry, _)| !matches!(entry, Entry::Claim(_)) || Some(definition.site.0) != origin);
    let (mut ledger, mut requests) = (Ledger::default(), BTreeMap::new());
    for (TableDefinition { site, hlc, is_trusted, .. }, entry, had_no_keys) in entries {
        // A first request that has crossed an unasked gift is answered already.
        if had_no_keys && !ledger.blocks(site).is_empty() {
            continue;
        }
        let count = requests.entry(site).or_insert(0);
        *count += usize::from(entry == Entry::Request && !is_trusted);
        if entry != Entry::Request || *count <= UNTRUSTED_REQUESTS_MAX {
            ledger.record(site, hlc.millis(), entry);
        }
    }
    Ok(ledger)
}

impl Keys {
    /// Claims all keys if nobody has, or the further ones of a type that has become wider.
    fn claim(&mut self, site: SiteId) -> Result<()> {
        let Sequence { bounds, type_max, .. } = self.sequence;
        let claimed = self.ledger.claimed();
        let is_widened = [i16::MAX.into(), i32::MAX.into()].contains(&claimed) && type_max > claimed;
        if claimed > 0 && !(is_widened && self.ledger.blocks(site).iter().any(|block| block.contains(claimed))) {
            return Ok(());
        }
        let readable = if self.sequence.position()? > KEY_MAX { i64::MAX - 1 } else { KEY_MAX };
        let last = if is_widened || bounds.last <= 0 { type_max } else { bounds.last.min(type_max) };
        self.append(site, Entry::Claim(Block { first: bounds.first.max(1), last: last.min(readable) }))
    }

    fn append(&mut self, site: SiteId, entry: Entry) -> Result<()> {
        let (kind, to, block) = match entry {
            Entry::Claim(block) => (CLAIMED, None, Some(block)),
            Entry::Request => (REQUESTED, None, self.ledger.blocks(site).last().copied()),
            Entry::Gift(to, block) => (GIVEN, Some(to.0), Some(block)),
            Entry::Spent(block) => (SPENT, None, Some(block)),
        };
        self.ledger.record(site, run::now_ms(), entry);
        let keys = block.map(|block| (block.first, block.last));
        catalog::define_for_table(kind, &self.name, &Data { origin: self.origin, to, keys })
    }
}
