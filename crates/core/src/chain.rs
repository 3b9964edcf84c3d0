//! The chain: a hash of a lane up to and including an event. Two sites compare chains to prove that they mean the same
//! history by the same dot.
//!
//! Invariants: every hashed text is prefix-free (fixed-width fields first, a length before each field that varies) and
//! begins with a domain tag and a version. The layout of a released version never changes (`docs/format.md`, and golden
//! files in `tests/golden`). Appending an event runs this code, so nothing here allocates. `examples/stamp_cost.rs`
//! measures it.

use std::fmt;
use std::str::FromStr;

use uuid::Uuid;

use crate::hlc::Hlc;
use crate::id::{Lane, SiteId, StreamId};
use crate::json::{Json, Limits};

/// The first two bytes of everything that this crate hashes: the domain, and the version of its layout.
///
/// BLAKE3's own key derivation would hash the context string first, each time. Two bytes in front separate the domains
/// as well, since no layout is a prefix of another.
pub(crate) mod domain {
    pub const GENESIS: [u8; 2] = [0x01, 1];
    pub const CONTENT: [u8; 2] = [0x02, 1];
    pub const STEP: [u8; 2] = [0x03, 1];
    pub const CLOCK: [u8; 2] = [0x04, 1];
    /// A digest of lane heads.
    pub const DIGEST: [u8; 2] = [0x05, 1];
    /// The incarnation of a replica that acts on CRDT values.
    pub const REPLICA: [u8; 2] = [0x06, 1];
    /// A digest of a view's rows.
    pub const ROWS: [u8; 2] = [0x07, 1];
    /// The digests of the self-check.
    pub const CHECK: [u8; 2] = [0x08, 1];
    /// The nodes of a clock's hash tree.
    pub const CLOCK_LEAF: [u8; 2] = [0x09, 1];
    pub const CLOCK_BRANCH: [u8; 2] = [0x0A, 1];
}

/// A hash of a lane up to and including one event. Text: 32 hexadecimal digits.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Chain(pub [u8; 16]);

/// The fields of an event that a chain step hashes besides its content. They must survive when the content is erased.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Header<'a> {
    /// The first stamp of the event's transaction.
    pub xact: Hlc,
    /// The event's own stamp.
    pub hlc: Hlc,
    /// The event's idempotency key.
    pub id: Uuid,
    /// The event's type.
    pub kind: &'a str,
    /// The number of the epoch, in the event's run, that its context refers to.
    pub epoch: u64,
}

impl Chain {
    /// Returns the value that the first event of a lane chains to.
    pub fn genesis(site: SiteId, stream: StreamId, lane: Lane) -> Chain {
        let lane = lane.to_bits().to_be_bytes();
        Chain(half(&hash(&[&domain::GENESIS, site.0.as_bytes(), stream.0.as_bytes(), &lane])))
    }

    /// Returns the chain after one more event.
    pub fn next(&self, header: &Header<'_>, content: &[u8; 32]) -> Chain {
        let (xact, hlc) = (header.xact.to_bits().to_be_bytes(), header.hlc.to_bits().to_be_bytes());
        let (epoch, kind) = (header.epoch.to_be_bytes(), header.kind.as_bytes());
        Chain(half(&hash(&[
            &domain::STEP,
            &self.0,
            &xact,
            &hlc,
            header.id.as_bytes(),
            &epoch,
            content,
            Length::of(kind).bytes(),
            kind,
        ])))
    }
}

/// Returns the salted hash of an event's content: its key, data and meta, the latter two as canonical text.
///
/// The salt is stored and erased with the content. Without it, nobody can confirm a guess of an erased content from the
/// chain. A key of None differs from an empty one. A [shortened](crate::forget) event states its hash.
pub fn content_hash(salt: &[u8; 16], key: Option<&str>, data: &str, meta: &str) -> [u8; 32] {
    if let Some(hash) = stated_hash(salt, meta) {
        return hash;
    }
    let (given, key) = (&[u8::from(key.is_some())], key.unwrap_or_default().as_bytes());
    let (data, meta) = (data.as_bytes(), meta.as_bytes());
    let lengths = (Length::of(key), Length::of(data), Length::of(meta));
    let (of_key, of_data, of_meta) = (lengths.0.bytes(), lengths.1.bytes(), lengths.2.bytes());
    hash(&[&domain::CONTENT, salt, given, of_key, key, of_data, data, of_meta, meta])
}

/// Salt of shortened events.
pub const NO_SALT: [u8; 16] = [0; 16];
/// Type of the orders that shorten events.
pub const FORGOTTEN: &str = "gundb.Forgotten";
/// Member of a shortened event's meta that has the hash of its original content.
pub const HASH: &str = "gundb.forgotten";

/// Returns the hash of the original content, if salt and meta are those of a shortened event.
#[inline]
pub fn stated_hash(salt: &[u8; 16], meta: &str) -> Option<[u8; 32]> {
    if *salt != NO_SALT {
        return None;
    }
    let limits = Limits { depth: Limits::DEPTH_MAX, bytes: usize::MAX };
    let Ok(Json::Object(meta)) = Json::parse(meta, limits) else { return None };
    let Json::String(hash) = meta.get(HASH)? else { return None };
    blake3::Hash::from_hex(hash).ok().map(Into::into)
}

/// A text's length as LEB128, to keep it short: the cost of hashing grows with each block of 64 bytes.
struct Length {
    bytes: [u8; 10],
    count: usize,
}

impl Length {
    fn of(field: &[u8]) -> Length {
        let mut length = Length { bytes: [0; 10], count: 0 };
        let mut rest = field.len() as u64;
        for byte in &mut length.bytes {
            let more = rest >= 0x80;
            *byte = rest as u8 & 0x7f | if more { 0x80 } else { 0 };
            rest >>= 7;
            length.count += 1;
            if !more {
                break;
            }
        }
        length
    }

    fn bytes(&self) -> &[u8] {
        self.bytes.get(..self.count).unwrap_or_default()
    }
}

pub(crate) fn half(hash: &[u8; 32]) -> [u8; 16] {
    let mut half = [0; 16];
    half.iter_mut().zip(hash).for_each(|(to, from)| *to = *from);
    half
}

/// Returns the BLAKE3 hash of the parts, one after the other. Hashing in one piece is twice as fast as feeding a hasher
/// small fields, so short inputs are gathered on the stack first. There are two buffer sizes, since clearing the larger
/// one costs as much as hashing a short input.
pub(crate) fn hash(parts: &[&[u8]]) -> [u8; 32] {
    match parts.iter().map(|part| part.len()).sum() {
        0..=256 => hash_gathered::<256>(parts),
        257..=1024 => hash_gathered::<1024>(parts),
        _ => hash_streamed(parts),
    }
}

/// Returns the hash of parts with at most `N` bytes in all.
fn hash_gathered<const N: usize>(parts: &[&[u8]]) -> [u8; 32] {
    let mut gathered = [0; N];
    let mut free = gathered.as_mut_slice();
    for part in parts {
        let Some((place, rest)) = free.split_at_mut_checked(part.len()) else {
            return hash_streamed(parts);
        };
        place.copy_from_slice(part);
        free = rest;
    }
    let unused = free.len();
    let used = gathered.get(..N - unused).unwrap_or_default();
    *blake3::hash(used).as_bytes()
}

fn hash_streamed(parts: &[&[u8]]) -> [u8; 32] {
    let mut hasher = blake3::Hasher::new();
    parts.iter().for_each(|part| {
        hasher.update(part);
    });
    *hasher.finalize().as_bytes()
}

impl fmt::Display for Chain {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.iter().try_for_each(|byte| write!(f, "{byte:02x}"))
    }
}

impl fmt::Debug for Chain {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Chain({self})")
    }
}

/// The text is not a chain of 32 hexadecimal digits.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error("a chain is 32 hexadecimal digits")]
pub struct ChainTextError;

impl FromStr for Chain {
    type Err = ChainTextError;

    fn from_str(text: &str) -> Result<Chain, ChainTextError> {
        let well_formed = text.len() == 32 && text.bytes().all(|byte| byte.is_ascii_hexdigit());
        let bits = if well_formed { u128::from_str_radix(text, 16).ok() } else { None };
        bits.map(|bits| Chain(bits.to_be_bytes())).ok_or(ChainTextError)
    }
}
