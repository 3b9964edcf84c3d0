//! The stored proofs of one block of a lane.
//!
//! A proof that continues the hash of an earlier one replaces it. So a block usually has one proof, however many
//! bundles have brought its events.
//!
//! Invariant: a signed event that is held has a proof whose whole body is held.
//! Leaves of the body are read from the events.

use std::collections::BTreeSet;
use std::ops::RangeInclusive;

use gundb_core::hole::Hole;
use gundb_core::retention::Removal;
use gundb_core::{Dot, LaneKey, Seq};
use gundb_trust::signatures::{Author, Gap, Hash, LaneProof, Leaf, block_of, lane_of};

use super::log::{Contexts, SignedLog, Writes, hash_after};

/// A proof that was verified.
#[derive(Debug, Clone)]
pub(super) struct StoredProof {
    pub proof: LaneProof,
    /// The hash after its body.
    pub after_body: Hash,
}

impl StoredProof {
    /// Returns the hash after an event, if that is the last of the body or in the tail.
    pub fn hash_at(&self, seq: Seq) -> Option<Hash> {
        let body_last = self.proof.body_last();
        let leaves = self.proof.tail.get(..seq.checked_sub(body_last)? as usize)?;
        Some(hash_after(self.after_body, leaves, self.proof.ends_from(body_last + 1)))
    }

    /// Ends the body before a hole, or else begins the proof at its anchor. `body` has the leaves of the present body.
    fn leave_out(&mut self, hole: &Hole, body: &[Leaf]) {
        let (old, first) = (self.proof.clone(), self.proof.first.seq);
        let (start, end) = match first < hole.first {
            true => (first, hole.first.min(old.body_last() + 1)),
            false => (hole.anchor.seq, hole.anchor.seq.max(old.body_last() + 1)),
        };
        let mut leaves = [body, &old.tail].concat();
        self.proof.tail = leaves.split_off((end - first) as usize);
        self.after_body = hash_after(old.before, &leaves, &old.ends);
        leaves.truncate((start - first) as usize);
        self.proof.begin_at(start, hash_after(old.before, &leaves, &old.ends));
    }
}

pub(super) fn decode(mut bytes: &[u8]) -> Vec<StoredProof> {
    let next = || {
        let proof = LaneProof::decode(&mut bytes)?;
        Some(StoredProof { proof, after_body: bytes.split_off(..size_of::<Hash>())?.try_into().ok()? })
    };
    std::iter::from_fn(next).collect()
}

fn encode(proofs: &[StoredProof]) -> Vec<u8> {
    let mut bytes = Vec::new();
    for StoredProof { proof, after_body } in proofs {
        proof.encode(&mut bytes);
        bytes.extend(after_body);
    }
    bytes
}

pub(super) fn read<L: SignedLog>(log: &L, lane: &LaneKey, block: u64) -> Result<Vec<StoredProof>, L::Error> {
    Ok(decode(&log.proofs(lane, block)?.unwrap_or_default()))
}

impl Writes {
    /// Adds a proof to its block. `head` is the last event of the lane that is held.
    pub(super) fn add_proof<L: SignedLog>(&mut self, log: &L, mut new: StoredProof, head: Seq) -> Result<(), L::Error> {
        let (first, last) = (new.proof.first.seq, new.proof.last());
        let place = (lane_of(&new.proof.first), block_of(first));
        let is_whole = block_of(last + 1) != place.1 && (first == 1 || block_of(first - 1) != place.1);
        let mut proofs = match self.blocks.get(&place) {
            Some(bytes) => decode(bytes),
            None if is_whole => Vec::new(),
            None => read(log, &place.0, place.1)?,
        };
        let is_continued = |old: &&StoredProof| {
            old.proof.first.seq < first && old.proof.last() <= last && old.hash_at(first - 1) == Some(new.proof.before)
        };
        if let Some(old) = proofs.iter().find(is_continued).filter(|_| new.proof.body_last() <= head)
            // The transaction of the old proof may have been refused, and have come again without its beginning.
            && holds_all(log, &place.0, old.proof.first.seq..=old.proof.first.seq)?
            && holds_all(log, &place.0, old.proof.body_last() + 1..=first - 1)?
        {
            let earlier = old.proof.ends.iter().take((first - old.proof.first.seq) as usize);
            new.proof.ends = earlier.chain(&new.proof.ends).copied().collect();
            (new.proof.first, new.proof.before) = (old.proof.first, old.proof.before);
        }
        // A body that is not held yet may lie in the hole of a waiting anchor, which then needs its own proof.
        let replaced = new.proof.first.seq..=if new.proof.body_last() <= head { last } else { first };
        proofs.retain(|old| !replaced.contains(&old.proof.first.seq) || old.proof.last() > last);
        proofs.push(new);
        self.blocks.insert(place, encode(&proofs));
        Ok(())
    }
}

fn holds_all<L: SignedLog>(log: &L, lane: &LaneKey, seqs: RangeInclusive<Seq>) -> Result<bool, L::Error> {
    Ok(seqs.is_empty() || log.marks(lane, seqs.clone())?.len() == seqs.count())
}

/// Returns the writes that go with a removal: its hole, and proofs that do without its events. Call it before these are
/// deleted, while nobody applies events of their site.
pub fn before_dropping<L: SignedLog>(log: &L, removal: &Removal) -> Result<Writes, L::Error> {
    let (hole, first, anchor) = (removal.hole, removal.first.dot.seq, removal.hole.anchor.seq);
    let (lane, mut author) = (lane_of(&hole.anchor), Author::read(log, hole.anchor.site)?);
    author.close_gap(Gap { first: Dot { seq: hole.first, ..hole.anchor }, last: anchor - 1 });
    let mut writes = Writes { holes: vec![hole], changes: author.into_changes(), ..Writes::default() };
    let marks = if lane.site == log.site() { Vec::new() } else { log.marks(&lane, first..=anchor - 1)? };
    for block in BTreeSet::from_iter(marks.iter().map(|mark| block_of(mark.seq))) {
        let mut proofs = read(log, &lane, block)?;
        proofs.retain(|one| one.proof.first.seq < hole.first || one.proof.last() >= anchor);
        for one in proofs.iter_mut().filter(|one| one.proof.first.seq < anchor) {
            let body = one.proof.first.seq..=one.proof.body_last();
            Contexts::default()
                .stored_leaves(log, &lane, body)?
                .into_iter()
                .for_each(|body| one.leave_out(&hole, &body));
        }
        writes.blocks.insert((lane, block), encode(&proofs));
    }
    Ok(writes)
}

/// Returns the writes that keep proofs usable when the ends of lanes are removed, each from one of these events on.
pub fn before_removal<L: SignedLog>(log: &L, firsts: impl Iterator<Item = Dot>) -> Result<Writes, L::Error> {
    let (held, mut writes, mut contexts) = (log.held()?, Writes::default(), Contexts::default());
    for first in firsts {
        let lane = lane_of(&first);
        for block in block_of(first.seq)..=block_of(held.get(lane.site, lane.stream, lane.lane)) {
            let mut proofs = read(log, &lane, block)?;
            for StoredProof { proof, after_body } in &mut proofs {
                if let Some(body) = contexts.stored_leaves(log, &lane, proof.first.seq..=proof.body_last())? {
                    (proof.tail, *after_body) = ([body.as_slice(), &proof.tail].concat(), proof.before);
                }
            }
            writes.blocks.extend((!proofs.is_empty()).then(|| ((lane, block), encode(&proofs))));
        }
    }
    Ok(writes)
}
