//! The second hash along a lane, and its signature (`docs/format.md`).
//!
//! An event's chain covers its content and its place. The second hash adds what its author had seen, and where its
//! transaction ends. It begins anew with each block of a lane, so an author needs no stored state to sign. The hashes
//! of a bundle form a tree, and only the root is signed.
//!
//! Invariant: a proof has at least one event, and lies within one block.

use ed25519_dalek::Signer;
use gundb_core::forget::{has_outline, outline};
use gundb_core::{Chain, Dot, EpochRecord, Event, LaneKey, Seq, SiteId};
use prost::encoding::{decode_varint, encode_varint};

use super::SigningKey;
use crate::Key;
use crate::key::SIGNATURE_BYTES;

/// Events in a block of a lane.
pub const BLOCK: Seq = 128;
/// The hash before the first event of a block.
pub const START: Hash = [0; 16];
/// Maximum depth of a tree.
const PATH_MAX: u64 = 32;

/// The first half of a BLAKE3 hash.
pub type Hash = [u8; 16];

/// An event as the second hash sees it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Leaf {
    /// The event's chain.
    pub chain: Chain,
    /// The [`context`] of its epoch, with its outline if it has one.
    pub context: Hash,
}

/// A site's signature of consecutive events of a lane. The reader has the first of them, the *body*.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct LaneProof {
    /// The first event.
    pub first: Dot,
    /// The hash before that event.
    pub before: Hash,
    /// Each event's end: 0 if its transaction goes on in the lane; else 1 more than the distance from its stamp to the
    /// transaction's greatest.
    pub ends: Vec<u64>,
    /// The events after the body, up to the signed one.
    pub tail: Vec<Leaf>,
    /// The siblings on the way to the root of the tree.
    path: Vec<Hash>,
    /// The key that has signed.
    pub key: Key,
    signature: [u8; SIGNATURE_BYTES],
}

/// The first byte of each kind of hashed text.
#[derive(Clone, Copy)]
enum Domain {
    Context = 0x20,
    Step,
    Lane,
    Pair,
    Outline,
}

/// Hashes parts with `N - 1` bytes in all.
#[inline]
fn hash<const N: usize>(domain: Domain, parts: &[&[u8]]) -> Hash {
    let (mut text, mut at) = ([domain as u8; N], 1);
    for part in parts {
        if let Some(place) = text.get_mut(at..at + part.len()) {
            place.copy_from_slice(part);
        }
        at += part.len();
    }
    debug_assert_eq!(at, N);
    blake3::hash(&text).as_bytes().first_chunk().copied().unwrap_or_default()
}

fn pair(a: Hash, b: Hash) -> Hash {
    hash::<33>(Domain::Pair, &[&a.min(b), &a.max(b)])
}

fn statement(site: SiteId, root: &Hash) -> Vec<u8> {
    [b"gundb events\0".as_slice(), site.0.as_bytes(), root].concat()
}

/// Returns the hash of an epoch's number and clock.
pub fn context(record: &EpochRecord) -> Hash {
    hash::<25>(Domain::Context, &[&record.epoch.number.to_be_bytes(), &record.clock.tree_digest()])
}

/// Returns the hash of the [outline] of an order or a revert. The chain of a shortened event does not cover it.
#[inline]
pub fn outline_hash(event: &Event) -> Option<Hash> {
    has_outline(&event.kind).then(|| blake3::hash(outline(event).as_bytes()))?.as_bytes().first_chunk().copied()
}

/// Returns the number of the block that has a seq, from 0.
pub fn block_of(seq: Seq) -> u64 {
    seq.saturating_sub(1) / BLOCK
}

/// Returns the lane of an event.
#[inline]
pub fn lane_of(dot: &Dot) -> LaneKey {
    LaneKey { site: dot.site, stream: dot.stream, lane: dot.lane }
}

impl Leaf {
    /// Returns the leaf of an event. `outline` is its [`outline_hash`].
    #[inline]
    pub fn new(chain: Chain, context: Hash, outline: Option<Hash>) -> Leaf {
        Leaf { chain, context: outline.map_or(context, |outline| hash::<33>(Domain::Outline, &[&context, &outline])) }
    }

    /// Returns the hash after this event. `end` is its entry of [`LaneProof::ends`].
    pub fn step(&self, before: &Hash, end: u64) -> Hash {
        hash::<57>(Domain::Step, &[before, &self.chain.0, &self.context, &end.to_be_bytes()])
    }
}

impl LaneProof {
    /// Returns a proof for [`SigningKey::sign`].
    pub fn unsigned(first: Dot, before: Hash, ends: Vec<u64>) -> LaneProof {
        let (key, signature) = (Key([0; 32]), [0; SIGNATURE_BYTES]);
        LaneProof { first, before, ends, tail: Vec::new(), path: Vec::new(), key, signature }
    }

    /// Returns the seq of the last event.
    pub fn last(&self) -> Seq {
        self.first.seq + self.ends.len() as u64 - 1
    }

    /// Returns the seq of the last event of the body.
    pub fn body_last(&self) -> Seq {
        self.last() - self.tail.len() as u64
    }

    /// Returns the entries of [`LaneProof::ends`] from a seq on.
    pub fn ends_from(&self, seq: Seq) -> &[u64] {
        seq.checked_sub(self.first.seq).and_then(|at| self.ends.get(at as usize..)).unwrap_or_default()
    }

    /// Returns the tail from a seq on; nothing if that event is not in the tail.
    pub fn tail_from(&self, seq: Seq) -> &[Leaf] {
        seq.checked_sub(self.body_last() + 1).and_then(|at| self.tail.get(at as usize..)).unwrap_or_default()
    }

    /// Leaves out the events of the body before a seq. `before` is the hash there.
    pub fn begin_at(&mut self, seq: Seq, before: Hash) {
        self.ends = self.ends_from(seq).to_vec();
        (self.first.seq, self.before) = (seq, before);
    }

    /// Returns the root of the tree, given the hash after the last event.
    pub fn root(&self, after: &Hash) -> Hash {
        let last = Dot { seq: self.last(), ..self.first };
        self.path.iter().copied().fold(hash::<65>(Domain::Lane, &[&last.to_bytes(), after]), pair)
    }

    /// Returns all that [`LaneProof::verifies`] depends on. The proofs of one bundle of an author have the same.
    pub fn claim(&self, root: &Hash) -> Vec<u8> {
        [self.first.site.0.as_bytes().as_slice(), root, &self.key.0, &self.signature].concat()
    }

    /// Returns true if the proof's key has signed this root.
    pub fn verifies(&self, root: &Hash) -> bool {
        self.key.verifies(&statement(self.first.site, root), &self.signature)
    }

    /// Appends the proof's bytes.
    pub fn encode(&self, bytes: &mut Vec<u8>) {
        bytes.extend([self.key.0.as_slice(), &self.signature, &self.first.to_bytes(), &self.before].concat());
        for count in [self.ends.len(), self.tail.len(), self.path.len()] {
            encode_varint(count as u64, bytes);
        }
        self.ends.iter().for_each(|end| encode_varint(*end, bytes));
        self.tail.iter().for_each(|leaf| bytes.extend([leaf.chain.0, leaf.context].as_flattened()));
        bytes.extend(self.path.as_flattened());
    }

    /// Takes a proof off the beginning of these bytes. Returns None if they have no valid one.
    pub fn decode(bytes: &mut &[u8]) -> Option<LaneProof> {
        let (key, signature) = (Key(take(bytes)?), take(bytes)?);
        let (first, before) = (Dot::from_bytes(bytes.split_off(..Dot::BYTES)?).ok()?, take(bytes)?);
        let mut count = |max: u64| decode_varint(bytes).ok().filter(|count| *count <= max);
        let events = count((block_of(first.seq) + 1) * BLOCK + 1 - first.seq).filter(|events| *events > 0)?;
        let (tail, path) = (count(events)?, count(PATH_MAX)?);
        let ends = (0..events).map(|_| decode_varint(bytes).ok()).collect::<Option<_>>()?;
        let tail = (0..tail).map(|_| Some(Leaf { chain: Chain(take(bytes)?), context: take(bytes)? }));
        let tail = tail.collect::<Option<_>>()?;
        let path = (0..path).map(|_| take(bytes)).collect::<Option<_>>()?;
        Some(LaneProof { first, before, ends, tail, path, key, signature })
    }
}

fn take<const N: usize>(bytes: &mut &[u8]) -> Option<[u8; N]> {
    bytes.split_off(..N)?.try_into().ok()
}

impl SigningKey {
    /// Gives proofs one signature. Each comes with the hash after its last event.
    pub fn sign(&self, proofs: &mut [(LaneProof, Hash)]) {
        let Some(root) = build_tree(proofs) else { return };
        let signature = self.pair.sign(&statement(self.site, &root));
        for (proof, _) in proofs {
            (proof.key, proof.signature) = (self.key, signature.to_bytes());
        }
    }
}

/// Sets the paths of proofs, and returns their root.
fn build_tree(proofs: &mut [(LaneProof, Hash)]) -> Option<Hash> {
    if proofs.len() < 2 {
        return proofs.first().map(|(proof, after)| proof.root(after));
    }
    let (left, right) = proofs.split_at_mut(proofs.len() / 2);
    let roots = (build_tree(left)?, build_tree(right)?);
    left.iter_mut().for_each(|(proof, _)| proof.path.push(roots.1));
    right.iter_mut().for_each(|(proof, _)| proof.path.push(roots.0));
    Some(pair(roots.0, roots.1))
}
