//! A site in memory that signs and verifies. Its sessions are in clear, so that a relay can alter them.

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};
use std::ops::RangeInclusive;

use gundb_core::apply::{Problem, Refusal, Verdict};
use gundb_core::bundle::Part;
use gundb_core::retention::{Hole, Window};
use gundb_core::sync::filter::SYSTEM_STREAM;
use gundb_core::sync::transfer::{self, Transfers};
use gundb_core::{Clock, Dot, Epoch, EpochRecord, Event, Hlc, LaneKey, Run, Seq, SiteId, StreamId, Transaction};
use gundb_replication::memory::{MemoryStore, NewEvent};
use gundb_replication::replication_set::{Page, Query};
use gundb_replication::session::receiver::{Delivery, Stage};
use gundb_replication::signatures::{Mark, Signatures, SignedLog, Signer, Verifier, Writes};
use gundb_replication::{Buffered, BundleBuffer, BundleId, Identity, Origin, Snapshot, Store, StoreError};
use gundb_trust::signatures::{Announcement, SigningKey, signing_key};
use gundb_trust::{Change, Code, Decided, Denial, Fingerprint, Invitation, Keyring, Terms, Tool};
use uuid::Uuid;

use super::Mutation;
use crate::random::Random;
use crate::retention::Retention;

pub const STREAMS: [&str; 2] = ["orders", "audit"];

/// The release that a site runs.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Release {
    /// One without signatures.
    Old,
    /// The present one, after an old one.
    Updated,
    New,
}

/// A site. A clone of it serves as a backup.
#[derive(Clone)]
pub struct Site {
    pub id: SiteId,
    pub store: MemoryStore,
    pub release: Release,
    /// True if it verifies a large transaction part by part, as PostgreSQL does.
    pub keeps_parts: bool,
    pub mutation: Option<Mutation>,
    pub retention: Retention,
    pub state: RefCell<State>,
}

/// The contents of a site besides its events.
#[derive(Clone)]
pub struct State {
    pub secrets: Option<String>,
    pub blocks: BTreeMap<(LaneKey, u64), Vec<u8>>,
    /// The reasons of refusals that are kept as evidence.
    pub evidence: Vec<String>,
    /// Refusals for another reason than that an earlier event is missing.
    pub alarms: Vec<Refusal>,
    pub definers: BTreeSet<SiteId>,
    pub random: Random,
    notes: BTreeMap<String, String>,
}

impl Site {
    /// Returns the site with this number. `seed` gives its run and its keys.
    pub fn new(number: usize, seed: u64, release: Release) -> Site {
        let (id, mut random) = (SiteId(Uuid::from_u128(number as u128 + 1)), Random::new(seed));
        let run = Run::new(random.between(1, 1 << 40)).expect("a run");
        let store = MemoryStore::new(Identity { site: id, run, name: name_of(id) }, &STREAMS);
        let (secrets, blocks, evidence, alarms, definers, notes) = Default::default();
        let state = RefCell::new(State { secrets, blocks, evidence, alarms, definers, random, notes });
        Site { id, store, release, keeps_parts: false, mutation: None, retention: Retention::default(), state }
    }

    /// Appends one transaction, with an event for each of these streams.
    pub fn write(&self, now_ms: u64, lane: u16, streams: &[&str]) -> Vec<Dot> {
        let event = |&stream| NewEvent { stream, lane, kind: "Moved", data: "{}".to_owned() };
        self.store.append_at(now_ms, streams.iter().map(event))
    }

    /// Runs an operation on the keys, and makes its changes.
    pub fn decide<T>(&self, operation: impl FnOnce(&Site) -> Decided<T, Site>) -> Result<T, Denial> {
        let (value, changes) = operation(self)?;
        self.make(Writes { changes, ..Writes::default() });
        Ok(value)
    }

    pub fn change_key(&self) {
        let terms = Terms { name: name_of(self.id), push: Vec::new(), pull: Vec::new(), accepts_any: false };
        let code = self.decide(|keys| gundb_trust::invite(keys, &terms.name, &terms, None, None, 1)).expect("a code");
        self.decide(|keys| gundb_trust::join(keys, &Code::Invite(code))).expect("a new key");
    }

    /// Returns the status and the message of the health check `keys`.
    pub fn health(&self) -> String {
        let finding = gundb_trust::finding(self, &[], &BTreeSet::new(), Tool::Sql).expect("a finding");
        format!("{} {}", finding.status.name(), finding.message)
    }

    pub fn make(&self, writes: Writes) {
        let mut state = self.state.borrow_mut();
        state.blocks.extend(writes.blocks);
        state.blocks.retain(|_, proofs| !proofs.is_empty());
        for hole in writes.holes {
            let mut contents = self.store.contents();
            let stored = contents.holes.entry(hole.anchor).or_insert(hole);
            if hole.is_taken() {
                *stored =
                    Hole { first: if stored.is_taken() { hole.first.min(stored.first) } else { hole.first }, ..hole };
            }
        }
        state.evidence.extend(writes.evidence.into_iter().map(|evidence| evidence.reason));
        for change in writes.changes {
            match change {
                Change::Secrets(secrets) => state.secrets = Some(secrets),
                Change::Note(name, Some(note)) => drop(state.notes.insert(name, note)),
                Change::Note(name, None) => drop(state.notes.remove(&name)),
                Change::Define(kind, data) => {
                    let data = gundb_core::Json::parse(&data, Default::default()).expect("JSON").to_string();
                    self.store.append_at(0, [NewEvent { stream: SYSTEM_STREAM, lane: 0, kind, data }]);
                }
                _ => {}
            }
        }
    }

    /// Verifies and applies a delivery, whose transaction may have come in these parts.
    fn verify(&self, origin: &Origin, told: Delivery, parts: Vec<Delivery>) -> Result<Vec<Verdict>, Denial> {
        if self.mutation == Some(Mutation::KeysNotPinned) && !told.signatures.declarations.is_empty() {
            self.state.borrow_mut().notes.retain(|name, _| !name.starts_with("author/"));
        }
        let (mut verifier, mut delivery) = (Verifier::new(self, origin)?, told.clone());
        if self.keeps_parts && !parts.is_empty() {
            for mut part in parts {
                self.make(verifier.check_part(self, &mut part)?);
            }
            if !verifier.end_parts(self, &told.transactions[0].events[0]) {
                delivery = Delivery::default();
            }
        } else {
            self.make(verifier.check(self, &mut delivery)?);
        }
        match self.mutation {
            Some(Mutation::EpochsBelieved) => delivery.epochs.clone_from(&told.epochs),
            Some(Mutation::EndsBelieved) if delivery.transactions.len() == told.transactions.len() => {
                delivery.transactions.clone_from(&told.transactions);
            }
            _ => {}
        }
        self.state.borrow_mut().definers.extend(delivery.signatures.definers(&delivery.transactions));
        let (verdicts, writes) = verifier.finish(self, self.store.apply(origin, delivery).expect("memory"))?;
        self.make(writes);
        self.state.borrow_mut().alarms.extend(verdicts.iter().filter_map(|verdict| match verdict {
            Verdict::Refuse(one) if !matches!(one.problem, Problem::Gap { .. } | Problem::Cause) => Some(one.clone()),
            _ => None,
        }));
        let is_ignored = |verdict: &Verdict| match (verdict, self.mutation) {
            (Verdict::Refuse(Refusal { problem: Problem::Forged(_), .. }), Some(Mutation::MismatchIgnored)) => true,
            (Verdict::Refuse(Refusal { problem: Problem::Unproven(why), .. }), Some(Mutation::CutIgnored)) => {
                why.contains("missing")
            }
            _ => false,
        };
        Ok(if verdicts.iter().any(is_ignored) { self.store.apply(origin, told).expect("memory") } else { verdicts })
    }
}

fn name_of(site: SiteId) -> String {
    format!("site{}", site.0.as_u128().wrapping_sub(1))
}

fn broken(denial: Denial) -> StoreError {
    StoreError::Broken(denial.into())
}

impl Store for Site {
    type Error = StoreError;

    fn identity(&self) -> Result<Identity, StoreError> {
        self.store.identity()
    }

    fn clock(&self) -> Result<Clock, StoreError> {
        self.store.clock()
    }

    fn known_streams(&self) -> Result<BTreeMap<StreamId, String>, StoreError> {
        self.store.known_streams()
    }

    fn read(&self, query: &Query) -> Result<Page, StoreError> {
        self.store.read(&self.retention.planted_in(query))
    }

    fn apply(&self, origin: &Origin, mut delivery: Delivery) -> Result<Vec<Verdict>, StoreError> {
        let as_delivery = |stage: Stage| {
            let transactions = vec![Transaction::new(stage.transaction, stage.events)];
            let signatures = Signatures::decode(&stage.signatures);
            Delivery { transactions, epochs: stage.epochs, signatures, ..Delivery::default() }
        };
        let mut parts = Vec::from_iter(self.store.complete(origin, &delivery)?.into_iter().map(as_delivery));
        if delivery.completes.take().is_some() {
            let last = delivery.clone();
            for mut part in parts.clone() {
                delivery.transactions[0].events.append(&mut part.transactions[0].events);
                delivery.epochs.extend(part.epochs);
                delivery.signatures.append(part.signatures);
            }
            delivery.transactions[0].events.sort_by(Event::cmp_total);
            parts.push(last);
        }
        match self.release {
            Release::Old => self.store.apply(origin, delivery),
            _ => self.verify(origin, delivery, parts).map_err(broken),
        }
    }

    fn stage(&self, origin: &Origin, stage: Stage) -> Result<(), StoreError> {
        self.store.stage(origin, stage)
    }

    fn transfers(&self, peer: &str) -> Result<Option<Transfers>, StoreError> {
        Ok(self.store.transfers(peer)?.filter(|_| !matches!(self.release, Release::Old)))
    }

    fn note_transfer(&self, peer: &str, change: transfer::Change) -> Result<(), StoreError> {
        self.store.note_transfer(peer, change)
    }

    fn next_bundle_number(&self) -> Result<u64, StoreError> {
        self.store.next_bundle_number()
    }

    fn announcement(&self) -> Result<Option<Announcement>, StoreError> {
        (self.release != Release::Old).then(|| Announcement::of(self)).transpose().map_err(broken)
    }

    fn windows(&self) -> Result<Vec<Window>, StoreError> {
        Ok(self.stated_windows())
    }

    fn signing_key(&self) -> Result<Option<SigningKey>, StoreError> {
        if self.release == Release::Old { Ok(None) } else { self.decide(signing_key).map_err(broken) }
    }

    fn sign(&self, signer: &mut Signer, page: &Page) -> Result<(), StoreError> {
        if self.release == Release::Old { Ok(()) } else { signer.sign(self, page).map_err(broken) }
    }
}

impl BundleBuffer for Site {
    fn waiting(&self) -> Result<Clock, StoreError> {
        self.store.waiting()
    }

    fn buffer(&self, id: &BundleId, part: Option<Part>, bundle: &[u8]) -> Result<(), StoreError> {
        self.store.buffer(id, part, bundle)
    }

    fn buffered(&self) -> Result<Vec<Buffered>, StoreError> {
        self.store.buffered()
    }

    fn buffered_bundle(&self, id: &BundleId, part: Option<u64>) -> Result<Option<Vec<u8>>, StoreError> {
        self.store.buffered_bundle(id, part)
    }

    fn forget_buffered(&self, id: &BundleId) -> Result<(), StoreError> {
        self.store.forget_buffered(id)
    }
}

impl Keyring for Site {
    type Error = Denial;

    fn site(&self) -> SiteId {
        self.id
    }

    fn now_ms(&self) -> u64 {
        self.retention.now_ms + self.retention.ahead_ms
    }

    fn random(&self) -> Result<[u8; 32], Denial> {
        Ok(std::array::from_fn(|_| self.state.borrow_mut().random.bits() as u8))
    }

    fn secrets(&self) -> Result<Option<String>, Denial> {
        Ok(self.state.borrow().secrets.clone())
    }

    fn note(&self, name: &str) -> Result<Option<String>, Denial> {
        Ok(self.state.borrow().notes.get(name).cloned())
    }

    fn notes(&self, prefix: &str) -> Result<Vec<String>, Denial> {
        let notes = &self.state.borrow().notes;
        Ok(notes.iter().filter(|(name, _)| name.starts_with(prefix)).map(|(_, note)| note.clone()).collect())
    }

    fn invitation(&self, _: Fingerprint) -> Result<Option<Invitation>, Denial> {
        Ok(None)
    }

    fn invitation_for(&self, _: &str) -> Result<Option<Invitation>, Denial> {
        Ok(None)
    }

    fn name_of(&self, site: SiteId) -> Result<Option<String>, Denial> {
        Ok(Some(name_of(site)))
    }

    fn sites_named(&self, name: &str) -> Result<Vec<SiteId>, Denial> {
        Ok(self.held()?.origins().map(|(site, _)| site).filter(|site| name_of(*site) == name).collect())
    }

    fn clock(&self) -> Result<Clock, Denial> {
        Ok(self.store.clock().expect("memory"))
    }

    fn waiting_clock(&self) -> Result<Clock, Denial> {
        Ok(self.store.waiting().expect("memory"))
    }

    fn is_updated(&self) -> Result<bool, Denial> {
        Ok(self.release != Release::New)
    }

    fn definitions(&self) -> Result<Vec<Event>, Denial> {
        let system = StreamId::of_name(SYSTEM_STREAM);
        Ok(self.store.contents().events.values().filter(|event| event.dot.stream == system).cloned().collect())
    }

    fn event(&self, dot: &Dot) -> Result<Option<Event>, Denial> {
        Ok(self.store.contents().events.get(dot).cloned())
    }

    fn events_of_id(&self, stream: StreamId, id: Uuid) -> Result<Vec<Event>, Denial> {
        let contents = self.store.contents();
        Ok(contents.events.values().filter(|event| (event.dot.stream, event.id) == (stream, id)).cloned().collect())
    }
}

impl SignedLog for Site {
    fn marks(&self, lane: &LaneKey, seqs: RangeInclusive<Seq>) -> Result<Vec<Mark>, Denial> {
        let events = self.store.contents().events(lane, *seqs.start(), *seqs.end(), u64::MAX).expect("memory");
        Ok(events.iter().map(Mark::of).collect())
    }

    fn spans(&self, site: SiteId, run: Run, transactions: &BTreeSet<Hlc>) -> Result<Vec<(Hlc, Hlc)>, Denial> {
        Ok(self.store.contents().spans(site, run, transactions).expect("memory"))
    }

    fn epochs(&self, epochs: &BTreeSet<Epoch>) -> Result<Vec<EpochRecord>, Denial> {
        Ok(self.store.contents().epochs(epochs).expect("memory"))
    }

    fn proofs(&self, lane: &LaneKey, block: u64) -> Result<Option<Vec<u8>>, Denial> {
        Ok(self.state.borrow().blocks.get(&(*lane, block)).cloned())
    }

    fn own_windows(&self) -> Result<Vec<Window>, Denial> {
        Ok(self.stated_windows())
    }

    fn definers(&self) -> Result<BTreeSet<SiteId>, Denial> {
        Ok(self.state.borrow().definers.clone())
    }
}
