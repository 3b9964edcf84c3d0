//! The part of a hello that concerns signatures (`docs/format.md`). Releases before 0.4.0 have none.

use gundb_core::{Dot, SiteId};
use prost::Message;
use uuid::Uuid;

use super::{Author, Gap, are_required};
use crate::keyring::{parse, peer_note};
use crate::register::Known;
use crate::{Fingerprint, Keyring};

/// Maximum number of gaps, and of declarations.
const ENTRIES_MAX: usize = 2_000;
/// Maximum number of peers whose keys are looked at.
const PEERS_MAX: usize = 8;
const GAP_BYTES: usize = Dot::BYTES + 8;

#[derive(Clone, PartialEq, Message)]
struct Body {
    #[prost(uint32, tag = "1")]
    version: u32,
    #[prost(bool, tag = "2")]
    requires: bool,
    #[prost(bool, tag = "3")]
    has_always_signed: bool,
    #[prost(bytes = "vec", tag = "4")]
    declarations: Vec<u8>,
    #[prost(bytes = "vec", tag = "5")]
    gaps: Vec<u8>,
    #[prost(bytes = "vec", tag = "6")]
    changed_keys: Vec<u8>,
}

/// A site's word to a peer about signatures.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Announcement {
    /// True if the site requires signatures. The sites that it has invited follow that.
    pub requires: bool,
    /// True if the site has no unsigned history.
    pub has_always_signed: bool,
    /// The ids of large declarations that it has, and need not be sent.
    pub declarations: Vec<u64>,
    /// Events that it holds, and whose signatures it wants.
    pub gaps: Vec<Gap>,
    /// The keys that it expects of those of its peers that have changed theirs.
    pub changed_keys: Vec<(SiteId, Fingerprint)>,
}

impl Announcement {
    /// Returns this site's announcement.
    pub fn of<K: Keyring>(keyring: &K) -> Result<Announcement, K::Error> {
        let (mut declarations, mut gaps) = (Vec::new(), Vec::new());
        for author in Author::all(keyring)? {
            gaps.extend(author.gaps(keyring)?);
            declarations.extend(author.declaration_ids.iter().filter(|_| author.has_history));
        }
        let (requires, has_always_signed) = (are_required(keyring)?, !keyring.is_updated()?);
        let mut changed_keys = Vec::new();
        for note in keyring.notes(&peer_note(""))?.iter().take(PEERS_MAX) {
            let known = Known::read(keyring, SiteId(parse(note)?))?;
            changed_keys
                .extend(known.key.filter(|_| !known.former.is_empty()).map(|key| (known.site, key.fingerprint())));
        }
        Ok(Announcement { requires, has_always_signed, declarations, gaps, changed_keys })
    }

    /// Returns the bytes for a hello.
    pub fn encode(&self) -> Vec<u8> {
        let gap = |gap: &Gap| gap.first.to_bytes().into_iter().chain(gap.last.to_be_bytes());
        Body {
            version: 1,
            requires: self.requires,
            has_always_signed: self.has_always_signed,
            declarations: self.declarations.iter().take(ENTRIES_MAX).flat_map(|id| id.to_be_bytes()).collect(),
            gaps: self.gaps.iter().take(ENTRIES_MAX).flat_map(gap).collect(),
            changed_keys: self
                .changed_keys
                .iter()
                .flat_map(|(site, key)| [site.0.into_bytes(), key.0])
                .flatten()
                .collect(),
        }
        .encode_to_vec()
    }

    /// Reads the bytes of a hello. Returns None if its site knows no signatures.
    pub fn decode(bytes: &[u8]) -> Option<Announcement> {
        let body = Body::decode(bytes).ok().filter(|body| body.version > 0)?;
        let gap = |bytes: &[u8; GAP_BYTES]| {
            let (first, last) =
                (Dot::from_bytes(bytes.get(..Dot::BYTES)?).ok()?, i64::from_be_bytes(*bytes.last_chunk()?));
            Some(Gap { first, last: u64::try_from(last).ok().filter(|last| *last >= first.seq)? })
        };
        let declarations = body.declarations.as_chunks().0.iter().take(ENTRIES_MAX);
        let changed_key = |[site, key]: &[[u8; 16]; 2]| (SiteId(Uuid::from_bytes(*site)), Fingerprint(*key));
        Some(Announcement {
            changed_keys: body
                .changed_keys
                .as_chunks()
                .0
                .as_chunks()
                .0
                .iter()
                .take(PEERS_MAX)
                .map(changed_key)
                .collect(),
            requires: body.requires,
            has_always_signed: body.has_always_signed,
            declarations: declarations.copied().map(u64::from_be_bytes).collect(),
            gaps: body.gaps.as_chunks().0.iter().take(ENTRIES_MAX).filter_map(gap).collect(),
        })
    }
}
