//! The stored proofs of one block of a lane.
//!
//! A proof that continues the hash of an earlier one replaces it. So a block usually has one proof, however many
//! bundles have brought its events.
//!
//! Invariant: if any event of a proof is held, so is its whole body. Leaves of the body are read from the events.

use gundb_core::{Dot, LaneKey, Seq};
use gundb_trust::signatures::{Hash, LaneProof, block_of, lane_of};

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
        if let Some(old) = proofs.iter().find(is_continued).filter(|_| new.proof.body_last() <= head) {
            let earlier = old.proof.ends.iter().take((first - old.proof.first.seq) as usize);
            new.proof.ends = earlier.chain(&new.proof.ends).copied().collect();
            (new.proof.first, new.proof.before) = (old.proof.first, old.proof.before);
        }
        proofs.retain(|old| old.proof.first.seq < new.proof.first.seq || old.proof.last() > last);
        proofs.push(new);
        self.blocks.insert(place, encode(&proofs));
        Ok(())
    }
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
