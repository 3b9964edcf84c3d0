//! The share of each site in the values of a sequence.
//!
//! One site claims all values, and every other site gets blocks as gifts from a site that owns them. So sites that are
//! cut off never give out the same key, and need no agreement.
//!
//! Invariant: a value has at most one owner. A gift of what the giver does not own, as after a restore, is void.
//! The giver still loses its part of such a gift, since the taker may have used it.

use std::collections::BTreeMap;

use super::numbering::Interleaving;
use crate::id::SiteId;

/// The greatest integer that JavaScript reads exactly.
pub const KEY_MAX: i64 = (1 << 53) - 1;
/// Keys in a gift, if the giver has plenty.
const BLOCK_KEYS_MAX: i64 = 10_000_000;
/// A site gives at most this part of a block that is left to it.
const GIFT_DIVISOR: i64 = 8;
/// Time for which a request is left to the site with the most keys, so that not every site answers it.
const PATIENCE_MS: u64 = 10_000;

/// Consecutive positive keys.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct Block {
    /// The first key.
    pub first: i64,
    /// The last key.
    pub last: i64,
}

/// Bounds of a sequence that has no keys.
pub const STOPPED: Block = Block { first: -1, last: 0 };

impl Block {
    fn keys(self) -> i64 {
        self.last - self.first + 1
    }

    fn is_valid(self) -> bool {
        0 < self.first && self.first <= self.last && self.last < i64::MAX
    }

    /// Returns true if the block has this key.
    pub fn contains(self, key: i64) -> bool {
        (self.first..=self.last).contains(&key)
    }

    /// Returns false if a sequence with these bounds is certainly not kept in a block, nor stopped.
    pub fn may_confine(self) -> bool {
        let is_unbounded = self.first == 1 && [i16::MAX.into(), i32::MAX.into(), i64::MAX].contains(&self.last);
        self == STOPPED || self.first > 0 && !is_unbounded
    }
}

/// A site's entry in the ledger.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Entry {
    /// Takes the keys that lie above all earlier claims.
    Claim(Block),
    /// Asks for keys.
    Request,
    /// Hands keys to another site.
    Gift(SiteId, Block),
    /// Says that the keys are used up.
    Spent(Block),
}

/// The owners of a sequence's values.
#[derive(Debug, Clone, Default)]
pub struct Ledger {
    accounts: BTreeMap<SiteId, Account>,
    claimed: i64,
    /// The claims and gifts that count, in their order.
    handed: Vec<(SiteId, Block)>,
    interleaving: Option<Interleaving>,
}

#[derive(Debug, Clone, Default)]
struct Account {
    /// Ascending and disjoint.
    blocks: Vec<Block>,
    asked_at_ms: Option<u64>,
    last_gift: Option<i64>,
}

/// Facts about the site that decides.
#[derive(Debug, Clone, Copy)]
pub struct Situation<'a> {
    /// The site.
    pub site: SiteId,
    /// Last value of its sequence.
    pub position: i64,
    /// Sites that get a first block without asking, so that they can write to a new table while they are cut off.
    pub members: &'a [SiteId],
    /// False while the site may lack entries of its own, as after a restore.
    pub may_give: bool,
    /// The present time.
    pub now_ms: u64,
}

impl Ledger {
    /// Adds the next entry in total order.
    pub fn record(&mut self, site: SiteId, at_ms: u64, entry: Entry) {
        match entry {
            Entry::Claim(block) if block.is_valid() && block.last > self.claimed => {
                let first = block.first.max(self.claimed + 1);
                self.accounts.entry(site).or_default().add(Block { first, ..block });
                self.claimed = block.last;
                self.handed.push((site, Block { first, ..block }));
            }
            Entry::Claim(_) => {}
            Entry::Request => self.accounts.entry(site).or_default().asked_at_ms = Some(at_ms),
            Entry::Gift(to, block) => {
                if self.accounts.get_mut(&site).is_some_and(|giver| giver.remove(block)) {
                    let taker = self.accounts.entry(to).or_default();
                    taker.add(block);
                    (taker.asked_at_ms, taker.last_gift) = (None, Some(block.keys()));
                    self.handed.push((to, block));
                }
            }
            Entry::Spent(block) => drop(self.accounts.get_mut(&site).map(|account| account.remove(block))),
        }
    }

    /// Returns the greatest key that was claimed, or 0.
    pub fn claimed(&self) -> i64 {
        self.claimed
    }

    /// Returns true if a site may interleave keys: it has claimed them, and has given none away.
    pub fn may_interleave(&self, site: SiteId) -> bool {
        self.interleaving.is_none() && self.claimed > 0 && self.handed.iter().all(|(owner, _)| *owner == site)
    }

    /// Adds a site's interleaving of keys. It counts like a claim, before all gifts.
    pub fn interleave(&mut self, site: SiteId, keys: Interleaving) {
        if keys.is_valid() && self.handed.first().is_some_and(|(claimant, _)| *claimant == site) {
            self.interleaving.get_or_insert(keys);
        }
    }

    /// Returns the keys that sites draw in turns.
    pub fn interleaving(&self) -> Option<Interleaving> {
        self.interleaving
    }

    /// Returns the site that has given out a key which is not interleaved, or would.
    pub fn owner_of(&self, key: i64) -> Option<SiteId> {
        self.handed.iter().rfind(|(_, block)| block.contains(key)).or(self.handed.first()).map(|(site, _)| *site)
    }

    /// Returns true if another site owns keys or has asked for some, or if they are interleaved.
    pub fn is_shared(&self, site: SiteId) -> bool {
        self.interleaving.is_some() || self.accounts.keys().any(|other| *other != site)
    }

    /// Returns true if the request of another site will become this site's business as time passes.
    pub fn has_young_request(&self, site: SiteId, now_ms: u64) -> bool {
        let is_young =
            |account: &Account| account.asked_at_ms.is_some_and(|at| now_ms < at.saturating_add(PATIENCE_MS));
        self.accounts.iter().any(|(other, account)| *other != site && is_young(account))
    }

    /// Returns the blocks of a site.
    pub fn blocks(&self, site: SiteId) -> &[Block] {
        self.accounts.get(&site).map_or(&[], |account| &account.blocks)
    }

    /// Returns the block in which a site counts: the one that its sequence is in, else its first.
    pub fn current(&self, site: SiteId, position: i64) -> Option<Block> {
        let blocks = self.blocks(site);
        blocks.iter().find(|block| block.contains(position)).or(blocks.first()).copied()
    }

    /// Returns the usual size of a gift: a power of ten that leaves enough for a hundred sites.
    pub fn block_keys(&self) -> i64 {
        10_i64.pow((self.claimed / 100).max(10).ilog10()).min(BLOCK_KEYS_MAX)
    }

    /// Returns the next entry that a site should make, if any.
    pub fn next_entry(&self, situation: &Situation<'_>) -> Option<Entry> {
        let Situation { site, position, .. } = *situation;
        let current = self.current(site, position);
        let unused = |block: Block| if block.contains(position) { Block { first: position, ..block } } else { block };
        if let Some(block) = current.filter(|block| block.contains(position) && self.blocks(site).len() > 1)
            && block.last - position <= block.keys().min(self.block_keys()) / 10
        {
            return Some(Entry::Spent(block));
        }
        let free = || self.blocks(site).iter().copied().map(unused);
        if let Some(taker) = self.taker(situation)
            && let Some(largest) = free().max_by_key(|block| block.keys())
            && let Some(gift) = self.cut(largest, current.map(unused) == Some(largest))
        {
            return Some(Entry::Gift(taker, gift));
        }
        let account = self.accounts.get(&site);
        let enough = account.and_then(|account| account.last_gift).unwrap_or(self.block_keys()) / 2;
        let has_asked = account.is_some_and(|account| account.asked_at_ms.is_some());
        let is_short = free().map(Block::keys).sum::<i64>() <= enough;
        (is_short && !has_asked && self.is_shared(site)).then_some(Entry::Request)
    }

    /// Returns a site to which this one should give keys.
    fn taker(&self, &Situation { site, members, may_give, now_ms, .. }: &Situation<'_>) -> Option<SiteId> {
        let richest = self.accounts.iter().max_by_key(|(_, account)| account.keys());
        let is_richest = richest.is_some_and(|(richest, _)| *richest == site);
        let is_due = |account: &Account| {
            account.asked_at_ms.is_some_and(|at| is_richest || now_ms >= at.saturating_add(PATIENCE_MS))
        };
        let asking = self.accounts.iter().filter(|(_, account)| is_due(account)).map(|(other, _)| other);
        let new = members.iter().filter(|member| is_richest && !self.accounts.contains_key(member));
        asking.chain(new).copied().find(|other| may_give && *other != site)
    }

    /// Returns a gift out of free keys. If the giver counts in them, it keeps at least a block's worth ahead.
    fn cut(&self, free: Block, is_current: bool) -> Option<Block> {
        let (size, share) = (self.block_keys(), free.keys() / GIFT_DIVISOR);
        if share < size {
            // A sequence needs two values at least.
            return (share >= 2).then(|| Block { first: free.last - share + 1, ..free });
        }
        let first = if is_current { (free.first / size + 2) * size + 1 } else { free.first };
        Some(Block { first, last: first + size - 1 })
    }
}

impl Account {
    /// Adds keys. They may extend a block at its end, but not at its start: a sequence in that block would never reach
    /// them.
    fn add(&mut self, block: Block) {
        match self.blocks.iter_mut().find(|own| own.last + 1 == block.first) {
            Some(own) => own.last = block.last,
            None => self.blocks.insert(self.blocks.partition_point(|own| *own < block), block),
        }
    }

    /// Takes keys out. Returns true if the account had all of them.
    fn remove(&mut self, block: Block) -> bool {
        if !block.is_valid() {
            return false;
        }
        let before = self.keys();
        let rest = |&own: &Block| {
            [
                Block { last: own.last.min(block.first - 1), ..own },
                Block { first: own.first.max(block.last + 1), ..own },
            ]
        };
        self.blocks = self.blocks.iter().flat_map(rest).filter(|rest| rest.is_valid()).collect();
        before - self.keys() == block.keys()
    }

    fn keys(&self) -> i64 {
        self.blocks.iter().copied().map(Block::keys).sum()
    }
}
