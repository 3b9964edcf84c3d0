//! Baselines: whole clocks from which the first clocks of many blocks differ only a little.
//!
//! The sites of a fleet have nearly the same clock at any time, and lanes stay in clocks for ever. So clocks with about
//! as many lanes are alike, whoever wrote them and in whatever order they arrive. The format is in `docs/format.md`.
//!
//! Invariants: a baseline is never changed or deleted, and is no epoch, so any epoch can be deleted. Reading a block
//! needs at most one baseline. Baselines differ in their numbers of lanes, so they grow only while clocks do.

use crate::bytes::{DecodeError, DecodeProblem, Reader, put_varint};
use crate::clock::Clock;
use crate::epochs::block::{EpochBlock, SMALL_LANES_MAX, StoredEpoch};
use crate::id::{Dot, Lane};

/// First bytes of a relative block. They are a padded integer, with which neither a clock nor later epochs begin.
const MARK: [u8; 2] = [0x80, 0];

/// The baselines of a store. An id has the clock's number of lanes in its upper half, and a hash in the lower.
pub trait Baselines {
    /// The store's error.
    type Error;

    /// Returns the last baseline up to an id and the first after it, with their ids.
    fn around(&self, id: u64) -> Result<Vec<(u64, Clock)>, Self::Error>;

    /// Stores a baseline.
    fn add(&mut self, id: u64, clock: &Clock) -> Result<(), Self::Error>;
}

impl EpochBlock {
    /// Encodes the block relative to a baseline, and adds one if that pays. The bytes end with [`EpochBlock::later`].
    /// Returns None if the block is better stored whole.
    pub fn encode_relative<B: Baselines>(&self, baselines: &mut B) -> Result<Option<Vec<u8>>, B::Error> {
        let clock = &self.first.clock;
        if clock.len() <= SMALL_LANES_MAX {
            return Ok(None);
        }
        let (lanes, whole) = (clock.len() as u64, clock.encode().len());
        let hash = u128::from_be_bytes(clock.tree_digest()) as u32;
        let id = lanes << 32 | u64::from(hash);
        let near = baselines.around(id)?;
        let differences = near.iter().map(|(id, baseline)| difference(clock, *id, baseline));
        let mut best = differences.min_by_key(Vec::len).filter(|best| best.len() < whole / 2);
        // Differences grow as a baseline ages. Drawing lots by their size spends half as many bytes on new baselines as
        // on differences, without a counter.
        let is_due = best.as_ref().is_none_or(|best| hash as usize % (2 * whole) < best.len());
        if is_due && near.iter().all(|(id, _)| id >> 32 != lanes) {
            baselines.add(id, clock)?;
            best = Some(difference(clock, id, clock));
        }
        Ok(best.map(|best| [best.as_slice(), &self.later].concat()))
    }

    /// Returns the id of the baseline of an encoded block, if the block is relative.
    pub fn baseline_of(bytes: &[u8]) -> Option<u64> {
        bytes.strip_prefix(&MARK)?.first_chunk().copied().map(u64::from_be_bytes)
    }

    /// Decodes a block from [`EpochBlock::encode_relative`]. The later epochs are not checked.
    pub fn decode_relative(number: u64, bytes: &[u8], baseline: &Clock) -> Result<EpochBlock, DecodeError> {
        let mut reader = Reader::of_kept(bytes);
        reader.array::<{ MARK.len() + size_of::<u64>() }>()?;
        let impossible = |reader: &Reader| reader.error(DecodeProblem::Impossible);
        let mut clock = baseline.clone();
        let mut lanes = baseline.iter();
        for _ in 0..reader.varint()? {
            let lane = lanes.nth(reader.varint()? as usize).ok_or_else(|| impossible(&reader))?;
            clock.set(&Dot { seq: reader.varint()?, ..lane });
        }
        let origins: Vec<_> = baseline.origins().collect();
        for _ in 0..reader.varint()? {
            let &(site, stream) = origins.get(reader.varint()? as usize).ok_or_else(|| impossible(&reader))?;
            let lane = Lane::from_bits(reader.u64()?).ok_or_else(|| impossible(&reader))?;
            clock.advance(&Dot { site, stream, lane, seq: reader.positive()? });
        }
        let others = Clock::decode(reader.counted()?).map_err(|_| impossible(&reader))?;
        let first = StoredEpoch { number, since: None, clock: clock.join(&others) };
        Ok(EpochBlock { first, later: reader.rest().to_vec() })
    }
}

/// Encodes a clock as its difference from a baseline, which may be ahead of it.
fn difference(clock: &Clock, id: u64, baseline: &Clock) -> Vec<u8> {
    let (mut changed, mut changed_count, mut next) = (Vec::new(), 0, 0);
    for (index, dot) in baseline.iter().enumerate() {
        let seq = clock.get(dot.site, dot.stream, dot.lane);
        if seq != dot.seq {
            put_varint(&mut changed, (index - next) as u64);
            put_varint(&mut changed, seq);
            changed_count += 1;
            next = index + 1;
        }
    }
    let origins: Vec<_> = baseline.origins().collect();
    let (mut added, mut added_count, mut others) = (Vec::new(), 0, Clock::new());
    for dot in clock.difference(baseline).iter().filter(|dot| baseline.get(dot.site, dot.stream, dot.lane) == 0) {
        if let Ok(origin) = origins.binary_search(&(dot.site, dot.stream)) {
            put_varint(&mut added, origin as u64);
            added.extend_from_slice(&dot.lane.to_bits().to_be_bytes());
            put_varint(&mut added, dot.seq);
            added_count += 1;
        } else {
            others.advance(&dot);
        }
    }
    let others = others.encode();
    let mut bytes = [MARK.as_slice(), &id.to_be_bytes()].concat();
    for (count, part) in [(changed_count, changed), (added_count, added), (others.len() as u64, others)] {
        put_varint(&mut bytes, count);
        bytes.extend(part);
    }
    bytes
}
