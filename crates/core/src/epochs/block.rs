//! Compact storage of many epochs of one run: the first with its whole clock, each later one as a difference from the
//! one before.
//!
//! Between two epochs a few lanes move by a few events, so an epoch takes about ten bytes, however many lanes its clock
//! has. The format is described in `docs/format.md`.
//!
//! Invariant: unpacking returns exactly what was packed, except that `since` is rounded down to the millisecond.

use std::collections::{BTreeMap, BTreeSet};

use crate::bytes::{DecodeError, DecodeProblem, Reader, put_varint};
use crate::clock::Clock;
use crate::hlc::Hlc;
use crate::id::{Dot, Lane, SEQ_MAX, SiteId, StreamId};

/// Bytes of a block's later epochs after which the next block begins. With a clock of a few lanes, such a block fits
/// into a quarter of a PostgreSQL page, and is stored inline.
const LATER_BYTES_MAX: usize = 1_400;
/// The same for each lane of a large clock, so that whole clocks never take much more room than differences.
const LATER_BYTES_A_LANE: usize = 4;
/// Lanes up to which a block's first clock is stored whole, and its new lanes are written in full.
pub(super) const SMALL_LANES_MAX: usize = 64;

/// First byte of an encoded block with later epochs. A block without any is encoded as a clock, which begins with 1.
const VERSION: u8 = 2;

/// An epoch of a run.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct StoredEpoch {
    /// The epoch's number in the run.
    pub number: u64,
    /// The stamp of the site's clock when the epoch began, if this site wrote the run.
    pub since: Option<Hlc>,
    /// The clock of all events that had been applied.
    pub clock: Clock,
}

/// Epochs of one run, by ascending numbers.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct EpochBlock {
    /// The first epoch.
    pub first: StoredEpoch,
    /// The later epochs, each encoded as a difference from the one before.
    pub later: Vec<u8>,
}

/// Iterates over a block's epochs.
struct Walk<'a> {
    reader: Reader<'a>,
    at: Position,
}

/// An epoch within a block; the next one is encoded as a difference from it.
#[derive(Debug, Clone)]
struct Position {
    number: u64,
    since: Option<Hlc>,
    /// Milliseconds at which the last epoch with a known beginning began.
    since_ms: u64,
    /// The lanes of its clock, in the order of their first use in the block.
    lanes: Vec<Dot>,
    /// Number of the lanes that the block's first clock has. They are in ascending order.
    first_lanes: usize,
    /// Indices of the other lanes.
    added: BTreeMap<(SiteId, StreamId, Lane), usize>,
    clock: Clock,
}

/// Blocks that are being written, and the position at the end of the last one.
#[derive(Default)]
struct Packer {
    full: Vec<EpochBlock>,
    last: Option<(EpochBlock, Position)>,
}

/// Packs epochs of one run into blocks. Duplicates are packed once.
pub fn pack(epochs: Vec<StoredEpoch>) -> Vec<EpochBlock> {
    let mut packer = Packer::default();
    sorted(epochs).into_iter().for_each(|epoch| packer.put(epoch));
    packer.end()
}

/// Packs blocks of one run anew with only the epochs in `kept`. The blocks must be in ascending order. One clock is in
/// memory at a time.
pub fn repack(blocks: &[EpochBlock], kept: &BTreeSet<u64>) -> Result<Vec<EpochBlock>, DecodeError> {
    let mut packer = Packer::default();
    for block in blocks {
        let mut walk = block.walk();
        loop {
            if kept.contains(&walk.at.number) {
                packer.put(walk.at.epoch());
            }
            if !walk.advance()? {
                break;
            }
        }
    }
    Ok(packer.end())
}

fn sorted(mut epochs: Vec<StoredEpoch>) -> Vec<StoredEpoch> {
    // An epoch with a known beginning comes before its copy without one.
    epochs.sort_by_key(|epoch| (epoch.number, epoch.since.is_none()));
    epochs.dedup_by_key(|epoch| epoch.number);
    epochs
}

impl Packer {
    /// Adds an epoch after the others: to the last block if it fits there, else to a new one.
    fn put(&mut self, epoch: StoredEpoch) {
        if self.last.as_mut().is_some_and(|(block, end)| end.add(&mut block.later, &epoch)) {
            return;
        }
        let end = Position::of(&epoch);
        self.full.extend(self.last.replace((EpochBlock::from(epoch), end)).map(|(block, _)| block));
    }

    fn end(mut self) -> Vec<EpochBlock> {
        self.full.extend(self.last.map(|(block, _)| block));
        self.full
    }
}

impl From<StoredEpoch> for EpochBlock {
    /// Makes a block of one epoch.
    fn from(first: StoredEpoch) -> EpochBlock {
        EpochBlock { first, later: Vec::new() }
    }
}

impl EpochBlock {
    /// Adds epochs of the same run. Returns several blocks if they do not fit into one. One clock of the block is in
    /// memory at a time.
    pub fn with_epochs(self, epochs: Vec<StoredEpoch>) -> Result<Vec<EpochBlock>, DecodeError> {
        let mut epochs = sorted(epochs).into_iter().peekable();
        let mut walk = self.walk();
        while walk.advance()? {}
        let mut packer = Packer::default();
        if epochs.peek().is_none_or(|first| first.number > walk.at.number) {
            let end = walk.at;
            packer.last = Some((self, end));
        } else {
            let mut walk = self.walk();
            loop {
                while let Some(epoch) = epochs.next_if(|epoch| epoch.number < walk.at.number) {
                    packer.put(epoch);
                }
                epochs.next_if(|epoch| epoch.number == walk.at.number);
                packer.put(walk.at.epoch());
                if !walk.advance()? {
                    break;
                }
            }
        }
        epochs.for_each(|epoch| packer.put(epoch));
        Ok(packer.end())
    }

    /// Returns all epochs.
    pub fn epochs(&self) -> Result<Vec<StoredEpoch>, DecodeError> {
        let mut epochs = vec![self.first.clone()];
        let mut walk = self.walk();
        while walk.advance()? {
            epochs.push(walk.at.epoch());
        }
        Ok(epochs)
    }

    /// Returns the numbers of all epochs, with the stamps at which they began.
    pub fn beginnings(&self) -> Result<Vec<(u64, Option<Hlc>)>, DecodeError> {
        let mut walk = self.walk();
        let mut found = vec![(walk.at.number, walk.at.since)];
        while walk.advance()? {
            found.push((walk.at.number, walk.at.since));
        }
        Ok(found)
    }

    /// Returns the numbers of the last epoch that began before a stamp and of the first that did not, if the block has
    /// them.
    pub fn around(&self, stamp: Hlc) -> Result<BTreeSet<u64>, DecodeError> {
        let (mut walk, mut before) = (self.walk(), None);
        loop {
            match walk.at.since {
                Some(since) if since >= stamp => return Ok(before.into_iter().chain([walk.at.number]).collect()),
                Some(_) => before = Some(walk.at.number),
                None => {}
            }
            if !walk.advance()? {
                return Ok(before.into_iter().collect());
            }
        }
    }

    /// Returns the epochs with these numbers.
    pub fn find(&self, numbers: &BTreeSet<u64>) -> Result<Vec<StoredEpoch>, DecodeError> {
        let mut found = Vec::new();
        let mut wanted = numbers.range(self.first.number..).copied().peekable();
        let mut walk = self.walk();
        while let Some(number) = wanted.peek().copied() {
            if walk.at.number == number {
                found.push(walk.at.epoch());
            }
            if walk.at.number >= number {
                wanted.next();
            } else if !walk.advance()? {
                break;
            }
        }
        Ok(found)
    }

    /// Encodes the block, without its number and its beginning. A block of one epoch is encoded as a clock.
    pub fn encode(&self) -> Vec<u8> {
        let clock = self.first.clock.encode();
        if self.later.is_empty() {
            return clock;
        }
        let mut bytes = vec![VERSION];
        put_varint(&mut bytes, clock.len() as u64);
        bytes.extend(clock);
        bytes.extend(&self.later);
        bytes
    }

    /// Decodes a block from [`EpochBlock::encode`]. The later epochs are not checked, only that there are any.
    pub fn decode(number: u64, bytes: &[u8]) -> Result<EpochBlock, DecodeError> {
        let clock = |bytes: &[u8]| Clock::decode(bytes).map_err(|_| Reader::error_at(0, DecodeProblem::Impossible));
        if bytes.first() != Some(&VERSION) {
            return Ok(EpochBlock::from(StoredEpoch { number, since: None, clock: clock(bytes)? }));
        }
        let mut reader = Reader::of_kept(bytes);
        reader.version(VERSION)?;
        let first = StoredEpoch { number, since: None, clock: clock(reader.counted()?)? };
        let later = bytes.get(reader.offset()..).unwrap_or_default().to_vec();
        if later.is_empty() { Err(reader.error(DecodeProblem::Truncated)) } else { Ok(EpochBlock { first, later }) }
    }

    fn walk(&self) -> Walk<'_> {
        Walk { reader: Reader::of_kept(&self.later), at: Position::of(&self.first) }
    }
}

impl Position {
    fn of(epoch: &StoredEpoch) -> Position {
        let StoredEpoch { number, since, clock } = epoch;
        let since_ms = since.map_or(0, Hlc::millis);
        let (lanes, first_lanes, added) = (clock.iter().collect(), clock.len(), BTreeMap::new());
        Position { number: *number, since: *since, since_ms, lanes, first_lanes, added, clock: clock.clone() }
    }

    fn epoch(&self) -> StoredEpoch {
        StoredEpoch { number: self.number, since: self.since, clock: self.clock.clone() }
    }

    /// Returns the lanes in which a clock is ahead, with their indices, in the order of these. New lanes get the next
    /// indices.
    fn moves(&self, clock: &Clock) -> Vec<(usize, Dot)> {
        let (first, _) = self.lanes.split_at(self.first_lanes);
        let mut new = self.lanes.len()..;
        let indexed = |to: Dot| {
            let lane = (to.site, to.stream, to.lane);
            let known = first.binary_search_by_key(&lane, |dot| (dot.site, dot.stream, dot.lane)).ok();
            Some((known.or_else(|| self.added.get(&lane).copied()).or_else(|| new.next())?, to))
        };
        let mut moves: Vec<_> = clock.difference(&self.clock).iter().filter_map(indexed).collect();
        moves.sort_unstable_by_key(|(index, _)| *index);
        moves
    }

    /// Returns the index of a lane of a large first clock that has the site and stream of a dot.
    fn sibling(&self, of: &Dot) -> Option<usize> {
        let (first, _) = self.lanes.split_at(self.first_lanes);
        let index = first.partition_point(|dot| (dot.site, dot.stream) < (of.site, of.stream));
        let found = first.get(index)?;
        (first.len() > SMALL_LANES_MAX && (found.site, found.stream) == (of.site, of.stream)).then_some(index)
    }

    fn add_lane(&mut self, dot: Dot) {
        self.added.insert((dot.site, dot.stream, dot.lane), self.lanes.len());
        self.lanes.push(dot);
    }

    /// Appends a later epoch and moves to it, if it fits into the block.
    fn add(&mut self, later: &mut Vec<u8>, epoch: &StoredEpoch) -> bool {
        let Some(skipped) = epoch.number.checked_sub(self.number + 1) else { return false };
        let after_ms = epoch.since.map(|since| since.millis().checked_sub(self.since_ms));
        let is_full = later.len() >= LATER_BYTES_MAX.max(LATER_BYTES_A_LANE * self.first_lanes);
        if is_full || after_ms == Some(None) || !self.clock.difference(&epoch.clock).is_empty() {
            return false;
        }
        let moves = self.moves(&epoch.clock);
        put_varint(later, skipped);
        put_varint(later, (moves.len() as u64) << 1 | u64::from(after_ms.is_some()));
        if let Some(after_ms) = after_ms.flatten() {
            put_varint(later, after_ms);
            self.since_ms += after_ms;
        }
        let mut next = 0;
        for (index, to) in moves {
            let sibling = if index < self.lanes.len() { None } else { self.sibling(&to) };
            put_varint(later, (index - next + sibling.map_or(0, |sibling| sibling + 1)) as u64);
            next = index + 1;
            match self.lanes.get_mut(index) {
                Some(lane) => {
                    put_varint(later, to.seq - lane.seq);
                    lane.seq = to.seq;
                }
                None => {
                    if sibling.is_none() {
                        later.extend_from_slice(to.site.0.as_bytes());
                        later.extend_from_slice(to.stream.0.as_bytes());
                    }
                    later.extend_from_slice(&to.lane.to_bits().to_be_bytes());
                    put_varint(later, to.seq);
                    self.add_lane(to);
                }
            }
        }
        (self.number, self.clock) = (epoch.number, epoch.clock.clone());
        true
    }
}

impl Walk<'_> {
    /// Moves to the next epoch. Returns false at the end.
    fn advance(&mut self) -> Result<bool, DecodeError> {
        let Walk { reader, at } = self;
        if reader.end().is_ok() {
            return Ok(false);
        }
        let offset = reader.offset();
        let sum = |a: u64, b: u64| a.checked_add(b).ok_or(Reader::error_at(offset, DecodeProblem::Integer));
        at.number = sum(at.number, sum(reader.varint()?, 1)?)?;
        let head = reader.varint()?;
        at.since = None;
        if head & 1 == 1 {
            at.since_ms = sum(at.since_ms, reader.varint()?)?;
            at.since = Some(Hlc::new(at.since_ms, 0).ok_or(Reader::error_at(offset, DecodeProblem::Integer))?);
        }
        let mut index = 0;
        for _ in 0..head >> 1 {
            index = sum(index, reader.varint()?)?;
            let position = usize::try_from(index).ok().filter(|index| *index <= at.lanes.len() + at.first_lanes);
            let position = position.ok_or(Reader::error_at(offset, DecodeProblem::Order))?;
            let known = position.min(at.lanes.len());
            if known == at.lanes.len() {
                let (site, stream) = match position.checked_sub(known + 1).and_then(|sibling| at.lanes.get(sibling)) {
                    Some(sibling) => (sibling.site, sibling.stream),
                    None => (SiteId(reader.uuid()?), StreamId(reader.uuid()?)),
                };
                let lane = Lane::from_bits(reader.u64()?).ok_or(Reader::error_at(offset, DecodeProblem::Integer))?;
                at.add_lane(Dot { site, stream, lane, seq: 0 });
            }
            let moved = reader.positive()?;
            if let Some(lane) = at.lanes.get_mut(known) {
                lane.seq = sum(lane.seq, moved)?;
                if lane.seq > SEQ_MAX {
                    return Err(Reader::error_at(offset, DecodeProblem::Integer));
                }
                at.clock.advance(lane);
            }
            index = known as u64 + 1;
        }
        Ok(true)
    }
}
