//! A site's signed statement of its keys, and of the events that it wrote before it signed (`docs/format.md`).
//!
//! A declaration is no event, since a reader needs it before the site's first event. It travels in bundles.

use std::collections::{BTreeMap, BTreeSet};

use ed25519_dalek::Signer;
use gundb_core::{Chain, Clock, Dot, SiteId, StreamId};
use prost::Message;
use uuid::Uuid;

use super::{Author, policy};
use crate::credentials::Voucher;
use crate::key::SIGNATURE_BYTES;
use crate::own::{Secrets, secrets};
use crate::register::Register;
use crate::{Decided, Key, Keyring};

const PURPOSE: &[u8] = b"gundb declaration\0";
/// Maximum bytes of the vouchers, and of the earlier keys.
const KEYS_BYTES_MAX: usize = 32 << 10;

#[derive(Clone, PartialEq, Message)]
struct Body {
    #[prost(bytes = "vec", tag = "1")]
    key: Vec<u8>,
    /// The site's other keys, 32 bytes each.
    #[prost(bytes = "vec", tag = "2")]
    other_keys: Vec<u8>,
    /// The vouchers of each earlier key for the next, the newest first, each after its length.
    #[prost(bytes = "vec", tag = "3")]
    successions: Vec<u8>,
    #[prost(bytes = "vec", tag = "4")]
    inviter: Vec<u8>,
    #[prost(bytes = "vec", tag = "5")]
    history_clock: Vec<u8>,
    /// The chain at each entry of that clock, in ascending order of the dots.
    #[prost(bytes = "vec", tag = "6")]
    history_chains: Vec<u8>,
    #[prost(bytes = "vec", tag = "7")]
    dropped_streams: Vec<u8>,
}

/// The events that a site wrote before it signed.
#[derive(Debug, Clone, Default)]
pub struct History {
    /// The events.
    pub clock: Clock,
    /// The chain of the last one in each lane.
    pub heads: BTreeMap<Dot, Chain>,
    /// Streams that the site had dropped. Others may hold its events of these, which it can never sign.
    pub dropped: BTreeSet<StreamId>,
}

/// A declaration whose signature is valid. Whether its key counts is another question.
pub(super) struct Declaration {
    pub key: Key,
    /// Earlier keys that vouch for `key`.
    pub predecessors: Vec<Key>,
    /// Keys for which `key` vouches.
    pub other_keys: Vec<Key>,
    /// The site that may give this one a new key.
    pub inviter: Option<SiteId>,
    pub history: History,
}

/// The key with which this site signs its events.
pub struct SigningKey {
    pub(super) site: SiteId,
    pub(super) key: Key,
    pub(super) pair: ed25519_dalek::SigningKey,
    /// The site's declaration for this key.
    pub declaration: Vec<u8>,
    /// Its [id](declaration_id).
    pub declaration_id: u64,
}

impl std::fmt::Debug for SigningKey {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("SigningKey(…)")
    }
}

/// Returns the number by which hellos and notes name a declaration.
pub fn declaration_id(bytes: &[u8]) -> u64 {
    u64::from_be_bytes(blake3::hash(bytes).as_bytes().first_chunk().copied().unwrap_or_default())
}

impl Declaration {
    /// Decodes and verifies a declaration of a site.
    pub fn read(site: SiteId, bytes: &[u8]) -> Option<Declaration> {
        let (signed, signature) = bytes.split_last_chunk::<SIGNATURE_BYTES>()?;
        let body = Body::decode(signed.strip_prefix(site.0.as_bytes())?).ok()?;
        let key = Key(body.key.try_into().ok()?);
        let is_small = body.successions.len().max(body.other_keys.len()) <= KEYS_BYTES_MAX;
        if !is_small || !key.verifies(&[PURPOSE, signed].concat(), signature) {
            return None;
        }
        let (mut predecessors, mut rest) = (Vec::new(), body.successions.as_slice());
        while !rest.is_empty() {
            let voucher = Voucher::decode_length_delimited(&mut rest).ok().filter(Voucher::is_succession)?;
            predecessors.push(voucher.verify(site, predecessors.last().unwrap_or(&key))?);
        }
        let chains = body.history_chains.as_chunks().0;
        let mut dots = Vec::from_iter(Clock::decode_within(&body.history_clock, chains.len()).ok()?.iter());
        dots.sort_unstable();
        let heads = dots.into_iter().zip(chains.iter().copied().map(Chain)).filter(|(dot, _)| dot.site == site);
        let dropped = body.dropped_streams.as_chunks().0.iter().map(|id| StreamId(Uuid::from_bytes(*id)));
        Some(Declaration {
            key,
            predecessors,
            other_keys: body.other_keys.as_chunks().0.iter().copied().map(Key).collect(),
            inviter: Uuid::from_slice(&body.inviter).ok().map(SiteId),
            history: History::new(heads.collect(), dropped.collect()),
        })
    }
}

impl Author {
    /// Returns the longest chain of earlier keys with their vouchers that a stored declaration has for a key, the
    /// oldest first. Returns none unless it is longer than `known`.
    pub(crate) fn successions<K: Keyring>(
        &self,
        keyring: &K,
        key: Key,
        known: usize,
    ) -> Result<Vec<(Key, Voucher)>, K::Error> {
        let chain = |bytes: &Vec<u8>| {
            let signed = bytes.split_last_chunk::<SIGNATURE_BYTES>()?.0.strip_prefix(self.site().0.as_bytes())?;
            let body = Body::decode(signed).ok().filter(|body| body.key == key.0)?;
            let mut rest = body.successions.as_slice();
            let vouchers = Vec::from_iter(std::iter::from_fn(|| Voucher::decode_length_delimited(&mut rest).ok()));
            let verified = (vouchers.len() > known).then(|| Declaration::read(self.site(), bytes))??;
            Some(Vec::from_iter(verified.predecessors.into_iter().zip(vouchers).rev()))
        };
        Ok(self.declarations(keyring)?.iter().filter_map(chain).max_by_key(Vec::len).unwrap_or_default())
    }
}

impl History {
    fn new(mut heads: BTreeMap<Dot, Chain>, dropped: BTreeSet<StreamId>) -> History {
        let clock: Clock = heads.keys().copied().collect();
        heads.retain(|dot, _| clock.get(dot.site, dot.stream, dot.lane) == dot.seq);
        History { clock, heads, dropped }
    }

    pub(super) fn join(self, other: History) -> History {
        History::new(self.heads.into_iter().chain(other.heads).collect(), &self.dropped | &other.dropped)
    }

    /// Returns true if an event needs no signature.
    pub fn covers(&self, dot: &Dot) -> bool {
        self.clock.covers(dot) || self.dropped.contains(&dot.stream)
    }
}

/// Returns true if this site has a secret key now.
pub fn has_secret<K: Keyring>(keyring: &K) -> Result<bool, K::Error> {
    Ok(Secrets::read(keyring)?.is_some())
}

/// Returns true if this site has had a secret key, and has none now.
pub fn has_lost_secret<K: Keyring>(keyring: &K) -> Result<bool, K::Error> {
    Ok(!has_secret(keyring)? && !Author::read(keyring, keyring.site())?.keys.is_empty())
}

/// Returns the key that signs this site's events; None if the key is lost. At a site of an earlier release, the first
/// call ends the unsigned history.
pub fn signing_key<K: Keyring>(keyring: &K) -> Decided<Option<SigningKey>, K> {
    let (Some(secrets), mut changes) = secrets(keyring)? else { return Ok((None, Vec::new())) };
    let (site, pair, register) = (keyring.site(), secrets.secret()?.pair(), Register::read(keyring)?);
    let (key, mut author) = (Key(pair.verifying_key().to_bytes()), Author::read(keyring, site)?);
    let (mut history, mut inviter) = (author.history(keyring)?.clone(), policy::inviter(keyring, &register)?);
    if !author.has_declared() && keyring.is_updated()? {
        let heads = Vec::from_iter(keyring.clock()?.of_site(site).iter());
        let events = heads.iter().filter_map(|head| keyring.event(head).transpose());
        let heads = events.map(|event| event.map(|event| (event.dot, event.chain))).collect::<Result<_, _>>()?;
        history = History::new(heads, keyring.dropped_streams()?);
        if let Some((earlier, change)) = policy::earlier_inviter(&register).filter(|_| inviter.is_none()) {
            inviter = Some(earlier);
            changes.push(change);
        }
    }
    let other_keys = &author.keys | &policy::met_keys(&register, site);
    let body = Body {
        key: key.0.to_vec(),
        other_keys: other_keys.iter().filter(|other| **other != key).flat_map(|other| other.0).collect(),
        successions: secrets.successions().rev().flat_map(|one| one.encode_length_delimited_to_vec()).collect(),
        inviter: inviter.map(|inviter| inviter.0.as_bytes().to_vec()).unwrap_or_default(),
        history_clock: history.clock.encode(),
        history_chains: history.heads.values().flat_map(|chain| chain.0).collect(),
        dropped_streams: history.dropped.iter().flat_map(|stream| stream.0.into_bytes()).collect(),
    };
    let mut declaration = [site.0.as_bytes().as_slice(), &body.encode_to_vec()].concat();
    declaration.extend(pair.sign(&[PURPOSE, &declaration].concat()).to_bytes());
    author.keys.insert(key);
    author.learn(keyring, &[&declaration])?;
    changes.extend(author.into_changes());
    Ok((Some(SigningKey { site, key, pair, declaration_id: declaration_id(&declaration), declaration }), changes))
}

/// Like [`signing_key`], for a caller that cannot write.
pub fn stored_signing_key<K: Keyring>(keyring: &K) -> Result<Option<SigningKey>, K::Error> {
    if has_secret(keyring)? { Ok(signing_key(keyring)?.0) } else { Ok(None) }
}
