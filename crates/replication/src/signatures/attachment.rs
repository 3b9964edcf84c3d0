//! The signatures of a bundle as bytes (`docs/format.md`).

use std::collections::BTreeSet;

use gundb_core::forget::is_order;
use gundb_core::hole::Hole;
use gundb_core::stream_name::system_stream;
use gundb_core::{SiteId, Transaction};
use gundb_trust::signatures::{LaneProof, declaration_id};
use uuid::Uuid;

const PROOFS: u8 = 1;
const DECLARATION: u8 = 2;
const DEFINERS: u8 = 3;
const HOLES: u8 = 4;
/// Minimum bytes of a declaration: a site, a key and a signature.
const DECLARATION_BYTES_MIN: usize = 112;
/// Maximum number of proofs, of declarations, of definers and of holes that are read from one bundle.
const ENTRIES_MAX: usize = 100_000;

/// The statements about authors that come with a bundle. Releases before 0.4.0 send none.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Signatures {
    /// Proofs of the bundle's events, and of events that the receiver holds without one.
    pub proofs: Vec<LaneProof>,
    /// Declarations of their authors.
    pub declarations: Vec<Vec<u8>>,
    /// Sites whose definitions count at the sender; None if it does not say.
    pub definers: Option<BTreeSet<SiteId>>,
    /// Holes before events of the bundle, and those at which lanes are not sent.
    pub holes: Vec<Hole>,
}

/// Returns the kind and the value of each entry, up to the first that is cut short.
fn entries(mut bytes: &[u8]) -> impl Iterator<Item = (u8, &[u8])> {
    std::iter::from_fn(move || {
        let ([kind, length @ ..], rest) = bytes.split_first_chunk::<5>()?;
        let value;
        (value, bytes) = rest.split_at_checked(u32::from_be_bytes(*length) as usize)?;
        Some((*kind, value))
    })
}

fn holes(value: &[u8]) -> Vec<Hole> {
    value.chunks(Hole::BYTES).filter_map(Hole::from_bytes).take(ENTRIES_MAX).collect()
}

impl Signatures {
    /// Returns the bytes for a bundle.
    pub fn encode(&self) -> Vec<u8> {
        let (mut bytes, mut proofs) = (Vec::new(), Vec::new());
        let mut put = |kind: u8, value: &[u8]| {
            bytes.push(kind);
            bytes.extend((value.len() as u32).to_be_bytes());
            bytes.extend(value);
        };
        if let Some(definers) = &self.definers {
            put(DEFINERS, &Vec::from_iter(definers.iter().flat_map(|site| site.0.into_bytes())));
        }
        self.declarations.iter().for_each(|declaration| put(DECLARATION, declaration));
        if !self.holes.is_empty() {
            put(HOLES, &Vec::from_iter(self.holes.iter().flat_map(Hole::to_bytes)));
        }
        self.proofs.iter().for_each(|proof| proof.encode(&mut proofs));
        if !proofs.is_empty() {
            put(PROOFS, &proofs);
        }
        bytes
    }

    /// Reads the bytes of a bundle. Invalid entries are left out, as the sender could have left them out itself.
    pub fn decode(bytes: &[u8]) -> Signatures {
        let mut all = Signatures::default();
        for (kind, mut value) in entries(bytes) {
            match kind {
                PROOFS => {
                    let room = ENTRIES_MAX - all.proofs.len();
                    all.proofs.extend(std::iter::from_fn(|| LaneProof::decode(&mut value)).take(room));
                }
                DECLARATION if value.len() >= DECLARATION_BYTES_MIN && all.declarations.len() < ENTRIES_MAX => {
                    all.declarations.push(value.to_vec());
                }
                DEFINERS => {
                    let sites = value.as_chunks().0.iter().take(ENTRIES_MAX);
                    all.definers = Some(sites.map(|site| SiteId(Uuid::from_bytes(*site))).collect());
                }
                HOLES => all.holes = holes(value),
                _ => {}
            }
        }
        all
    }

    /// Reads only the holes from the bytes of a bundle.
    pub(crate) fn decode_holes(bytes: &[u8]) -> Vec<Hole> {
        entries(bytes).filter(|(kind, _)| *kind == HOLES).last().map(|(_, value)| holes(value)).unwrap_or_default()
    }

    /// Adds the signatures of another part of the same transaction.
    pub fn append(&mut self, other: Signatures) {
        self.proofs.extend(other.proofs);
        self.holes.extend(other.holes);
        let mut known = BTreeSet::from_iter(self.declarations.iter().map(|bytes| declaration_id(bytes)));
        self.declarations.extend(other.declarations.into_iter().filter(|bytes| known.insert(declaration_id(bytes))));
        if let Some(definers) = other.definers {
            self.definers.get_or_insert_default().extend(definers);
        }
    }

    /// Returns the sites whose proofs are read with these transactions: their authors, and one more.
    pub fn authors(&self, transactions: &[Transaction]) -> BTreeSet<SiteId> {
        let mut authors = BTreeSet::new();
        authors.extend(transactions.chunk_by(|a, b| a.id.site == b.id.site).flat_map(|run| Some(run.first()?.id.site)));
        authors.extend(self.proofs.iter().map(|proof| proof.first.site).find(|site| !authors.contains(site)));
        authors
    }

    /// Returns the sites whose definitions count once a peer with accept = any has brought these transactions. A peer
    /// of an earlier release stands for all whose definitions and orders it brings.
    pub fn definers(&self, transactions: &[Transaction]) -> BTreeSet<SiteId> {
        self.definers.clone().unwrap_or_else(|| {
            let (events, system) = (transactions.iter().flat_map(|transaction| &transaction.events), system_stream());
            events.filter(|event| event.dot.stream == system || is_order(event)).map(|event| event.dot.site).collect()
        })
    }
}
