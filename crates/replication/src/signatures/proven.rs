//! The proofs of a delivery that verify.
//!
//! Invariant: a stored epoch goes before a delivered one of the same number. So a proof verifies only if this site can
//! pass it on.

use std::collections::{BTreeMap, BTreeSet};

use gundb_core::{Clock, Dot, Event, LaneKey, Seq, SiteId};
use gundb_trust::signatures::{Author, Gap, Hash, LaneProof, Leaf, lane_of, outline_hash};

use super::block::StoredProof;
use super::log::{Contexts, Mark, SignedLog, Writes};

/// Number of invalid signatures after which a delivery's further ones are not tried.
const FAILURES_MAX: usize = 16;

/// A proof that verifies. All its events are in its tail.
struct Verified {
    proof: LaneProof,
    /// The hash after each event.
    hashes: Vec<Hash>,
    /// The last event that came with the proof. A hole may follow it.
    delivered: Seq,
}

/// The word of a delivery's proofs on an event.
pub(super) enum Finding {
    /// Its author has signed it, with this [end](LaneProof::ends).
    Signed(u64),
    /// A proof covers its place, and does not verify.
    Contradicted,
    /// No proof with a key that counts covers it.
    Unsigned,
}

#[derive(Default)]
pub(super) struct Proven {
    pub contexts: Contexts,
    /// Lanes with new events that were judged as held. These may lie in the hole of a waiting anchor, and never be
    /// stored. So their proofs keep all leaves.
    pub passed_over: BTreeSet<LaneKey>,
    /// The proofs of each lane, ascending.
    verified: BTreeMap<LaneKey, Vec<Verified>>,
    /// The first event of each lane whose proof does not verify.
    contradicted: BTreeMap<LaneKey, Seq>,
}

impl Proven {
    /// Verifies the proofs of new events, and of those that are held without one.
    pub fn verify<'e, L: SignedLog>(
        &mut self,
        log: &L,
        held: &Clock,
        authors: &mut BTreeMap<SiteId, Author>,
        events: impl Iterator<Item = &'e Event>,
        mut proofs: Vec<LaneProof>,
    ) -> Result<(), L::Error> {
        proofs.retain(|proof| authors.get(&proof.first.site).is_some_and(|author| author.keys.contains(&proof.key)));
        proofs.sort_by_key(|proof| proof.first);
        let mut delivered = BTreeMap::<LaneKey, Vec<Mark>>::new();
        for event in events.filter(|_| !proofs.is_empty()) {
            delivered.entry(lane_of(&event.dot)).or_default().push(Mark::of(event));
        }
        let (mut valid, mut failures, mut tried) = (BTreeSet::new(), 0, Clock::new());
        for mut proof in proofs {
            let (lane, body) = (lane_of(&proof.first), Gap { first: proof.first, last: proof.body_last() });
            let Some(author) = authors.get_mut(&lane.site) else { continue };
            let head = held.get(lane.site, lane.stream, lane.lane);
            let is_wanted = body.first.seq <= head && author.wants(body);
            if !is_wanted && body.last <= head || body.last < body.first.seq {
                continue;
            }
            // Only one proof is tried for each new event.
            if tried.covers(&Dot { seq: (head + 1).clamp(body.first.seq, body.last), ..body.first }) {
                continue;
            }
            tried.advance(&Dot { seq: body.last, ..body.first });
            let marks = delivered.get(&lane).map_or(&[][..], Vec::as_slice);
            let stored_last = marks.first().filter(|_| !is_wanted).map_or(head, |first| head.min(first.seq - 1));
            let Some(mut leaves) = self.leaves(log, body, stored_last, marks)? else { continue };
            leaves.append(&mut proof.tail);
            let mut hash = proof.before;
            let step = |(leaf, end): (&Leaf, &u64)| {
                hash = leaf.step(&hash, *end);
                hash
            };
            let hashes: Vec<Hash> = leaves.iter().zip(&proof.ends).map(step).collect();
            let root = proof.root(&hash);
            let claim = proof.claim(&root);
            if !valid.contains(&claim) && (failures >= FAILURES_MAX || !proof.verifies(&root)) {
                self.contradicted.entry(lane).or_insert(body.first.seq);
                failures += 1;
                continue;
            }
            valid.insert(claim);
            proof.tail = leaves;
            let mut verified = Verified { proof, hashes, delivered: body.last };
            if is_wanted {
                author.close_gap(Gap { last: body.last.min(head), ..body });
            } else if body.first.seq <= head {
                let before = verified.end_body_at(head);
                verified.proof.begin_at(head + 1, before);
            }
            self.verified.entry(lane).or_default().push(verified);
        }
        Ok(())
    }

    /// Returns the leaves of events: of stored ones up to a seq, then of delivered ones. None if one is missing.
    fn leaves<L: SignedLog>(
        &mut self,
        log: &L,
        Gap { first, last }: Gap,
        stored_last: Seq,
        delivered: &[Mark],
    ) -> Result<Option<Vec<Leaf>>, L::Error> {
        let lane = lane_of(&first);
        let Some(mut leaves) = self.contexts.stored_leaves(log, &lane, first.seq..=last.min(stored_last))? else {
            return Ok(None);
        };
        let next = first.seq + leaves.len() as u64;
        let at = delivered.partition_point(|mark| mark.seq < next);
        let marks = delivered.get(at..at + (last + 1 - next) as usize).unwrap_or_default();
        if marks.iter().map(|mark| mark.seq).eq(next..=last) {
            leaves.extend(self.contexts.leaves(log, &lane, marks)?);
        }
        Ok((first.seq + leaves.len() as u64 == last + 1).then_some(leaves))
    }

    /// Returns the signed leaf at a place, with its end.
    pub fn signed(&self, dot: &Dot) -> Option<(&Leaf, u64)> {
        let proofs = self.verified.get(&lane_of(dot))?;
        let at = proofs.partition_point(|one| one.proof.first.seq <= dot.seq).checked_sub(1)?;
        let proof = &proofs.get(at)?.proof;
        Some((proof.tail_from(dot.seq).first()?, *proof.ends_from(dot.seq).first()?))
    }

    pub fn find(&self, event: &Event) -> Finding {
        let context = self.contexts.get(&event.epoch_id());
        let told = context.map(|context| Leaf::new(event.chain, context, outline_hash(event)));
        match self.signed(&event.dot) {
            Some((leaf, end)) if Some(*leaf) == told => Finding::Signed(end),
            Some(_) => Finding::Contradicted,
            None => match self.contradicted.get(&lane_of(&event.dot)) {
                Some(first) if *first <= event.dot.seq => Finding::Contradicted,
                _ => Finding::Unsigned,
            },
        }
    }

    /// Stores the proofs that begin with one of the `kept` events, and forgets all. This site signs its own anew.
    pub fn store<L: SignedLog>(
        &mut self,
        log: &L,
        held: &Clock,
        kept: impl Fn(&Dot) -> bool,
        writes: &mut Writes,
    ) -> Result<(), L::Error> {
        for mut one in std::mem::take(&mut self.verified).into_values().flatten() {
            let first = one.proof.first;
            if first.site != log.site() && kept(&first) {
                // A transaction is stored whole, so the first one needs no leaves even if it waits.
                let first_ends = first.seq + one.proof.ends.iter().take_while(|end| **end == 0).count() as u64;
                let head = held.get(first.site, first.stream, first.lane);
                let after_body = match self.passed_over.contains(&lane_of(&first)) {
                    true => one.proof.before,
                    false => one.end_body_at(head.max(first_ends).min(one.delivered)),
                };
                writes.add_proof(log, StoredProof { proof: one.proof, after_body }, head)?;
            }
        }
        Ok(())
    }
}

impl Verified {
    /// Takes the events up to a seq out of the tail, and returns the hash after them.
    fn end_body_at(&mut self, seq: Seq) -> Hash {
        let count = (seq.min(self.proof.last()) - self.proof.body_last()) as usize;
        self.proof.tail.drain(..count);
        self.hashes.drain(..count).next_back().unwrap_or(self.proof.before)
    }
}
