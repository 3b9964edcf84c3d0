//! The entries of a clock: a binary trie over the bits of (site, stream), whose leaves list the lanes.
//!
//! Nodes are shared between clocks and copied on write. So a copy costs nothing, and an operation on two clocks skips
//! what they share: a session with 100,000 lanes pays only for those that move.
//!
//! Invariants: a leaf has at least one lane, in ascending order, and no seq of zero. A branch has two children. So the
//! shape follows from the entries alone, and equal clocks have equal digests. A path has at most 256 branches, which
//! bounds all recursion.

use std::sync::{Arc, OnceLock};

use crate::chain::{domain, half, hash};
use crate::id::{Lane, Seq, SiteId, StreamId};

pub(super) type Key = (SiteId, StreamId);
pub(super) type Lanes = Vec<(Lane, Seq)>;
pub(super) type Trie = Option<Arc<Node>>;

const SITE_BITS: u32 = 128;
const KEY_BITS: u32 = 256;

#[derive(Clone)]
pub(super) struct Node {
    /// A key that begins like all keys below this node.
    key: Key,
    /// Number of leading bits in which those keys agree.
    depth: u32,
    /// Number of lanes below this node.
    pub(super) len: usize,
    digest: OnceLock<[u8; 16]>,
    content: Content,
}

#[derive(Clone)]
enum Content {
    Leaf(Lanes),
    /// The keys whose bit at `depth` is 0, and those where it is 1.
    Branch([Arc<Node>; 2]),
}

/// An operation on two clocks, lane by lane.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Merge {
    Join,
    Meet,
    Difference,
}

impl Merge {
    fn of(self, a: Seq, b: Seq) -> Seq {
        match self {
            Merge::Join => a.max(b),
            Merge::Meet => a.min(b),
            Merge::Difference if a > b => a,
            Merge::Difference => 0,
        }
    }
}

fn common_bits(a: &Key, b: &Key) -> u32 {
    match (a.0.0.as_u128() ^ b.0.0.as_u128()).leading_zeros() {
        SITE_BITS => SITE_BITS + (a.1.0.as_u128() ^ b.1.0.as_u128()).leading_zeros(),
        bits => bits,
    }
}

fn bit(key: &Key, at: u32) -> bool {
    let bytes = if at < SITE_BITS { key.0.0.as_bytes() } else { key.1.0.as_bytes() };
    bytes.get((at % SITE_BITS / 8) as usize).is_some_and(|byte| byte & (0x80 >> (at % 8)) != 0)
}

fn leaf(key: Key, lanes: Lanes) -> Trie {
    let len = lanes.len();
    (len > 0)
        .then(|| Arc::new(Node { key, depth: KEY_BITS, len, digest: OnceLock::new(), content: Content::Leaf(lanes) }))
}

/// Unites two tries whose keys first differ in the same bit.
fn branch(left: Trie, right: Trie) -> Trie {
    let (Some(a), Some(b)) = (&left, &right) else { return left.or(right) };
    let (key, depth, len) = (a.key, common_bits(&a.key, &b.key), a.len + b.len);
    Some(Arc::new(Node { key, depth, len, digest: OnceLock::new(), content: Content::Branch([left?, right?]) }))
}

/// Builds a trie of leaves with ascending keys, and empties them.
pub(super) fn build(leaves: &mut [(Key, Lanes)]) -> Trie {
    match leaves {
        [] => None,
        [(key, lanes)] => leaf(*key, std::mem::take(lanes)),
        [(first, _), .., (last, _)] => {
            let depth = common_bits(first, last);
            let (left, right) = leaves.split_at_mut(leaves.partition_point(|(key, _)| !bit(key, depth)));
            branch(build(left), build(right))
        }
    }
}

/// Returns the lanes of a key.
pub(super) fn lanes<'a>(trie: &'a Trie, key: &Key) -> &'a [(Lane, Seq)] {
    let Some(mut node) = trie.as_ref() else { return &[] };
    loop {
        match &node.content {
            Content::Leaf(lanes) => return if node.key == *key { lanes } else { &[] },
            Content::Branch([left, right]) => node = if bit(key, node.depth) { right } else { left },
        }
    }
}

/// Sets the seq of a lane, which must not be zero.
pub(super) fn insert(trie: &mut Trie, key: Key, lane: Lane, seq: Seq) {
    match trie {
        Some(node) => insert_below(node, key, lane, seq),
        None => *trie = leaf(key, vec![(lane, seq)]),
    }
}

fn insert_below(node: &mut Arc<Node>, key: Key, lane: Lane, seq: Seq) {
    let common = common_bits(&node.key, &key);
    if common < node.depth {
        let (old, new) = (Some(Arc::clone(node)), leaf(key, vec![(lane, seq)]));
        if let Some(both) = if bit(&key, common) { branch(old, new) } else { branch(new, old) } {
            *node = both;
        }
        return;
    }
    let node = Arc::make_mut(node);
    node.digest = OnceLock::new();
    node.len = match &mut node.content {
        Content::Leaf(lanes) => {
            let at = lanes.partition_point(|(other, _)| *other < lane);
            match lanes.get_mut(at).filter(|(other, _)| *other == lane) {
                Some((_, last)) => *last = seq,
                None => lanes.insert(at, (lane, seq)),
            }
            lanes.len()
        }
        Content::Branch([left, right]) => {
            insert_below(if bit(&key, node.depth) { right } else { left }, key, lane, seq);
            left.len + right.len
        }
    };
}

/// Removes a lane.
pub(super) fn remove(node: &Arc<Node>, key: &Key, lane: Lane) -> Trie {
    match &node.content {
        Content::Leaf(_) if node.key != *key => Some(Arc::clone(node)),
        Content::Leaf(lanes) => leaf(*key, lanes.iter().copied().filter(|(other, _)| *other != lane).collect()),
        Content::Branch([left, right]) if bit(key, node.depth) => branch(Some(left.clone()), remove(right, key, lane)),
        Content::Branch([left, right]) => branch(remove(left, key, lane), Some(right.clone())),
    }
}

/// Returns the keys of one site.
pub(super) fn of_site(mut node: &Arc<Node>, site: SiteId) -> Trie {
    let key = (site, node.key.1);
    while let Content::Branch([left, right]) = &node.content
        && node.depth < SITE_BITS
    {
        node = if bit(&key, node.depth) { right } else { left };
    }
    (node.key.0 == site).then(|| Arc::clone(node))
}

/// Returns the keys for which `takes` returns true.
pub(super) fn filter(node: &Arc<Node>, takes: &mut impl FnMut(&Key) -> bool) -> Trie {
    match &node.content {
        Content::Leaf(_) => takes(&node.key).then(|| Arc::clone(node)),
        Content::Branch([left, right]) => reusing([node], [filter(left, takes), filter(right, takes)]),
    }
}

/// Unites two halves. Returns one of the given nodes if it has just these.
fn reusing<const N: usize>(nodes: [&Arc<Node>; N], halves: [Trie; 2]) -> Trie {
    let has_them = |node: &&Arc<Node>| match (&node.content, &halves) {
        (Content::Branch([a, b]), [Some(left), Some(right)]) => Arc::ptr_eq(a, left) && Arc::ptr_eq(b, right),
        _ => false,
    };
    let same = nodes.into_iter().find(has_them).cloned();
    let [left, right] = halves;
    same.or_else(|| branch(left, right))
}

/// Two nodes side by side.
enum Aligned<'a> {
    /// The lanes of one key.
    Leaves(&'a Lanes, &'a Lanes),
    /// The keys of each node, divided by the first bit in which any of them differ.
    Halves([Option<&'a Arc<Node>>; 2], [Option<&'a Arc<Node>>; 2]),
}

fn align<'a>(a: &'a Arc<Node>, b: &'a Arc<Node>) -> Aligned<'a> {
    let depth = common_bits(&a.key, &b.key).min(a.depth).min(b.depth);
    let halves = |node: &'a Arc<Node>| match &node.content {
        Content::Branch([left, right]) if node.depth == depth => [Some(left), Some(right)],
        _ if bit(&node.key, depth) => [None, Some(node)],
        _ => [Some(node), None],
    };
    match (&a.content, &b.content) {
        (Content::Leaf(a), Content::Leaf(b)) if depth == KEY_BITS => Aligned::Leaves(a, b),
        _ => Aligned::Halves(halves(a), halves(b)),
    }
}

/// Returns the seqs of the lanes of either list, in order; zero where a list lacks the lane.
fn pairs<'a>(mut a: &'a [(Lane, Seq)], mut b: &'a [(Lane, Seq)]) -> impl Iterator<Item = (Lane, Seq, Seq)> + 'a {
    std::iter::from_fn(move || {
        let lane = match (a.first(), b.first()) {
            (Some(a), Some(b)) => a.0.min(b.0),
            (a, b) => a.or(b)?.0,
        };
        let take = |lanes: &mut &[(Lane, Seq)]| match *lanes {
            [(first, seq), rest @ ..] if *first == lane => {
                *lanes = rest;
                *seq
            }
            _ => 0,
        };
        Some((lane, take(&mut a), take(&mut b)))
    })
}

/// Merges two tries. The result shares what it can with them, by preference with `a`.
pub(super) fn merge(a: Option<&Arc<Node>>, b: Option<&Arc<Node>>, how: Merge) -> Trie {
    let (a, b) = match (a, b) {
        (Some(a), Some(b)) if Arc::ptr_eq(a, b) => return (how != Merge::Difference).then(|| Arc::clone(a)),
        (Some(a), Some(b)) => (a, b),
        (a, None) => return a.filter(|_| how != Merge::Meet).cloned(),
        (None, b) => return b.filter(|_| how == Merge::Join).cloned(),
    };
    match align(a, b) {
        Aligned::Leaves(x, y) if x == y => (how != Merge::Difference).then(|| Arc::clone(a)),
        Aligned::Leaves(x, y) => {
            let merged = pairs(x, y).map(|(lane, x, y)| (lane, how.of(x, y)));
            let lanes: Lanes = merged.filter(|(_, seq)| *seq > 0).collect();
            let same = [(a, x), (b, y)].into_iter().find(|(_, other)| **other == lanes);
            same.map(|(node, _)| Arc::clone(node)).or_else(|| leaf(a.key, lanes))
        }
        Aligned::Halves([a0, a1], [b0, b1]) => reusing([a, b], [merge(a0, b0, how), merge(a1, b1, how)]),
    }
}

/// Returns whether `a` has a greater seq than `b` in any lane.
pub(super) fn is_ahead(a: Option<&Arc<Node>>, b: Option<&Arc<Node>>) -> bool {
    let (Some(x), Some(y)) = (a, b) else { return a.is_some() };
    !Arc::ptr_eq(x, y)
        && match align(x, y) {
            Aligned::Leaves(a, b) => pairs(a, b).any(|(_, a, b)| a > b),
            Aligned::Halves([a0, a1], [b0, b1]) => is_ahead(a0, b0) || is_ahead(a1, b1),
        }
}

/// Returns the hash of a node, which it keeps until it changes (`docs/format.md`).
pub(super) fn digest(node: &Node) -> [u8; 16] {
    *node.digest.get_or_init(|| match &node.content {
        Content::Leaf(lanes) => {
            let bytes = |(lane, seq): &(Lane, Seq)| [lane.to_bits().to_be_bytes(), seq.to_be_bytes()];
            let (lanes, (site, stream)) = (lanes.iter().map(bytes).collect::<Vec<_>>(), node.key);
            let lanes = lanes.as_flattened().as_flattened();
            half(&hash(&[&domain::CLOCK_LEAF, site.0.as_bytes(), stream.0.as_bytes(), lanes]))
        }
        Content::Branch([left, right]) => half(&hash(&[&domain::CLOCK_BRANCH, &digest(left), &digest(right)])),
    })
}

/// Returns the leaves in the order of their keys.
pub(super) fn leaves(trie: &Trie) -> impl Iterator<Item = (Key, &[(Lane, Seq)])> {
    let (mut first, mut later) = (trie.as_deref(), Vec::new());
    std::iter::from_fn(move || {
        let mut node: &Node = first.take().or_else(|| later.pop())?;
        loop {
            match &node.content {
                Content::Leaf(lanes) => return Some((node.key, lanes.as_slice())),
                Content::Branch([left, right]) => {
                    later.push(&**right);
                    node = left;
                }
            }
        }
    })
}
