//! The keys that a site may draw from a sequence: those of a [block](super::key_blocks), or [interleaved
//! ones](super::numbering), or none.
//!
//! Invariant: a sequence that no other site shares is not confined. Others draw from the sequence meanwhile, so its
//! position is read anew for each decision.

use super::key_blocks::{Block, Entry, KEY_MAX, Ledger, Situation};
use super::numbering::{Interleaving, Stride};
use crate::SiteId;

/// The parameters of a sequence.
#[derive(Debug, Clone, Copy)]
pub struct SequenceState {
    /// MINVALUE and MAXVALUE.
    pub bounds: Block,
    /// Greatest value that both the column's type and the sequence's can hold.
    pub type_max: i64,
    /// The distance of two keys.
    pub increment: i64,
    /// True if an index finds the column's greatest value.
    pub is_indexed: bool,
    /// The interleaved keys that the sequence gives now.
    pub stride: Option<Stride>,
    /// True if the ledger's interleaving names a schema, and its site may define here.
    pub has_schema: bool,
    /// This site's number in that schema.
    pub number: Option<u32>,
}

/// A sequence of a tracked table, with its ledger.
pub trait SharedSequence {
    /// A failure to read or write.
    type Error;

    /// Returns the ledger, with all entries that were appended.
    fn ledger(&self) -> &Ledger;
    /// Returns the parameters, with all changes that were made.
    fn state(&self) -> SequenceState;
    /// Returns the present time.
    fn now_ms(&self) -> u64;
    /// Returns the last value, or the first if none was taken.
    fn position(&self) -> Result<i64, Self::Error>;
    /// Returns true if a row has a key in a block.
    fn has_rows_in(&self, block: Block) -> Result<bool, Self::Error>;
    /// Returns true if a row has a key in a block that the sequence has yet to give.
    fn has_rows_ahead(&self, block: Block) -> Result<bool, Self::Error>;
    /// Returns true if the sequence is unused, and all sites can read an interleaving that begins at 1.
    fn may_begin_at_one(&self) -> Result<bool, Self::Error>;
    /// Returns true if nobody else has changed the bounds.
    fn is_unchanged(&self) -> bool;
    /// Returns true if [`SharedSequence::confine`] would keep the bounds.
    fn is_confined_to(&self, block: Option<Block>) -> bool;

    /// Adds an entry of this site to the ledger.
    fn append(&mut self, site: SiteId, entry: Entry) -> Result<(), Self::Error>;
    /// Adds an interleaving to the ledger. The numbers of `schema` are the remainders.
    fn append_interleaving(&mut self, site: SiteId, keys: Interleaving, schema: &str) -> Result<(), Self::Error>;
    /// Waits for all who have drawn from the sequence, and keeps others from drawing.
    fn hold(&mut self) -> Result<(), Self::Error>;
    /// Makes the sequence give the keys of a stride, or else count by 1.
    fn follow(&mut self, stride: Option<Stride>) -> Result<(), Self::Error>;
    /// Makes the sequence count in a block. Without a block, it gives no key.
    fn confine(&mut self, block: Option<Block>) -> Result<(), Self::Error>;
    /// Moves the sequence past the keys that rows have in a block.
    fn pass_rows(&mut self, block: Block) -> Result<(), Self::Error>;
}

/// A site that maintains the sequences of a table.
#[derive(Debug, Clone, Copy)]
pub struct KeyHolder<'a> {
    /// The site.
    pub site: SiteId,
    /// True if it has begun the table, or somebody tracks the table now.
    pub may_claim: bool,
    /// False while the site may lack entries of its own, as after a restore.
    pub may_give: bool,
    /// Sites that get a first block without asking.
    pub members: &'a [SiteId],
    /// The number of remainders, if the table's options ask for interleaved keys.
    pub interleaved_sites: Option<u32>,
    /// The schema whose options the table has.
    pub schema: &'a str,
    /// True if the site has a number in that schema.
    pub has_number: bool,
}

impl KeyHolder<'_> {
    /// Asks for keys, gives some, and moves on to the next block, as necessary. Returns true if the sequence needs
    /// another turn although nothing happens.
    pub fn maintain<S: SharedSequence>(&self, sequence: &mut S) -> Result<bool, S::Error> {
        let KeyHolder { site, may_give, .. } = *self;
        // All sites run the migration that adds a sequence, and only one can have its keys.
        if sequence.ledger().claimed() == 0 && !self.may_claim {
            return sequence.confine(None).map(|()| false);
        }
        self.claim(sequence)?;
        if self.to_interleave(sequence)?.is_some() {
            // A gift would end the chance, so none is made while this site waits for its number.
            if !self.has_number {
                return Ok(false);
            }
            self.interleave(sequence)?;
        }
        let is_interleaved = sequence.ledger().interleaving().is_some();
        let mut is_waiting = is_interleaved && self.is_waiting(sequence.ledger(), sequence.now_ms());
        if is_interleaved && self.take_turns(sequence)? {
            return Ok(is_waiting);
        }
        if sequence.ledger().is_shared(site) && sequence.state().is_indexed {
            // Rows that a site brought along, or that came back after a restore.
            sequence.pass_rows(keys_ahead(sequence, sequence.position()?))?;
        }
        let members = if is_interleaved { &[] } else { self.members };
        let position = sequence.position()?;
        let now_ms = sequence.now_ms();
        while let Some(entry) = sequence.ledger().next_entry(&Situation { site, position, members, may_give, now_ms }) {
            sequence.append(site, entry)?;
        }
        if sequence.ledger().is_shared(site) || sequence.state().bounds.last == 0 {
            sequence.confine(sequence.ledger().current(site, position))?;
            is_waiting |= self.is_waiting(sequence.ledger(), now_ms);
        }
        Ok(is_waiting)
    }

    fn is_waiting(&self, ledger: &Ledger, now_ms: u64) -> bool {
        !self.may_give || ledger.has_young_request(self.site, now_ms)
    }

    /// Claims all keys if nobody has, or the further ones of a type that has become wider.
    fn claim<S: SharedSequence>(&self, sequence: &mut S) -> Result<(), S::Error> {
        let SequenceState { bounds, type_max, .. } = sequence.state();
        let claimed = sequence.ledger().claimed();
        let is_widened = [i16::MAX.into(), i32::MAX.into()].contains(&claimed) && type_max > claimed;
        let has_last_key = sequence.ledger().blocks(self.site).iter().any(|block| block.contains(claimed));
        if claimed > 0 && !(is_widened && has_last_key) {
            return Ok(());
        }
        let readable = if sequence.position()? > KEY_MAX { i64::MAX - 1 } else { KEY_MAX };
        let last = if is_widened || bounds.last <= 0 { type_max } else { bounds.last.min(type_max) };
        sequence.append(self.site, Entry::Claim(Block { first: bounds.first.max(1), last: last.min(readable) }))
    }

    /// Returns the keys that this site should interleave now.
    fn to_interleave<S: SharedSequence>(self, sequence: &S) -> Result<Option<Interleaving>, S::Error> {
        let Some(sites) = self.interleaved_sites else { return Ok(None) };
        if sequence.state().increment != 1 || !sequence.ledger().may_interleave(self.site) {
            return Ok(None);
        }
        let floor = sequence.position()?;
        let keys = Interleaving { floor, last: sequence.ledger().claimed() / 2, sites, is_from_one: false };
        Ok(keys.is_valid().then_some(keys))
    }

    /// Interleaves the lower half of the keys. It counts as spent, so that no site gets a block there.
    fn interleave<S: SharedSequence>(&self, sequence: &mut S) -> Result<(), S::Error> {
        // The floor is read once nobody else can draw.
        sequence.hold()?;
        let Some(mut keys) = self.to_interleave(sequence)? else { return Ok(()) };
        // Applications refer to their first rows as 1.
        if sequence.may_begin_at_one()? {
            keys = Interleaving { floor: 0, is_from_one: true, ..keys };
        }
        sequence.append(self.site, Entry::Spent(Block { first: 1, last: keys.last }))?;
        sequence.append_interleaving(self.site, keys, self.schema)
    }

    /// Maintains a sequence whose ledger is interleaved. Returns false if this site counts in blocks all the same.
    fn take_turns<S: SharedSequence>(&self, sequence: &mut S) -> Result<bool, S::Error> {
        let KeyHolder { site, may_give, .. } = *self;
        let SequenceState { has_schema, number, .. } = sequence.state();
        let position = sequence.position()?;
        let stride = own_stride(sequence.ledger(), number);
        let has_block = !sequence.ledger().blocks(site).is_empty();
        let is_ending = match stride.map(|stride| stride.keys) {
            Some(all) if position <= all.last => all.is_ending(position),
            // It has got its block for lack of keys, or else under an earlier release.
            Some(all) => sequence.has_rows_in(Block { first: all.last / 2, last: all.last })?,
            None => false,
        };
        let stride = stride.filter(|_| !(is_ending && has_block));
        sequence.follow(stride)?;
        if stride.is_none() {
            let awaits_number = has_schema && number.is_none() && !has_block;
            return if awaits_number { sequence.confine(None).map(|()| true) } else { Ok(false) };
        }
        let situation = Situation { site, position, members: &[], may_give, now_ms: sequence.now_ms() };
        // Otherwise it would give those keys again when it returns to blocks.
        if let Some(used) = sequence.ledger().current(site, position).filter(|block| block.contains(position)) {
            sequence.append(site, Entry::Spent(used))?;
        }
        let is_due = |entry: &Entry| is_ending || *entry != Entry::Request;
        while let Some(entry) = sequence.ledger().next_entry(&situation).filter(is_due) {
            sequence.append(site, entry)?;
        }
        Ok(true)
    }
}

/// Returns the interleaved keys of the site with a number, whether or not its sequence gives them.
pub fn own_stride(ledger: &Ledger, number: Option<u32>) -> Option<Stride> {
    ledger.interleaving()?.stride(number?)
}

/// Returns true if new rows leave nothing for [`KeyHolder::maintain`] to do. The ledger may not have changed.
pub fn is_maintained<S: SharedSequence>(sequence: &S, site: SiteId) -> Result<bool, S::Error> {
    let ledger = sequence.ledger();
    if !ledger.is_shared(site) {
        return Ok(true);
    }
    // Bounds can change without a change of the table.
    if !sequence.is_unchanged() {
        return Ok(false);
    }
    let position = sequence.position()?;
    if let Some(stride) = sequence.state().stride {
        return Ok(stride.has(position) && !stride.keys.is_ending(position));
    }
    let situation = Situation { site, position, members: &[], may_give: false, now_ms: sequence.now_ms() };
    Ok(ledger.next_entry(&situation).is_none()
        && sequence.is_confined_to(ledger.current(site, position))
        && !(sequence.state().is_indexed && sequence.has_rows_ahead(keys_ahead(sequence, position))?))
}

/// Returns the keys among which rows are looked for that the sequence must pass.
fn keys_ahead(sequence: &impl SharedSequence, position: i64) -> Block {
    let last = position.saturating_add(sequence.ledger().block_keys());
    Block { first: position, last: last.min(sequence.state().bounds.last) }
}

/// Returns the keys that a restored site skips at least: a hundredth of a block, or less among interleaved keys.
pub fn skipped_keys_min(ledger: &Ledger, stride: Option<Stride>, position: i64) -> i64 {
    let in_block = ledger.block_keys() / 100;
    stride.map_or(in_block, |stride| stride.skip(position, in_block))
}

/// Returns the position after skipping between once and twice `least` keys, but at most half of those up to `last`.
/// The distance is random, because one backup may be restored twice.
pub fn position_after_skip(position: i64, last: i64, least: i64, random: u32) -> i64 {
    let more = i64::from(random) % least.max(1);
    position + (least + more).min(last.saturating_sub(position) / 2)
}
