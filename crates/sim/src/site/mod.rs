//! The site in memory that the simulations of a fleet, forgetting, signatures, retention, cuts and delivery share.
//!
//! | file | contents |
//! |---|---|
//! | `backend.rs` | the site as the procedures of `gundb-site` use it |
//! | `log.rs` | the site as core reads and changes it |
//! | `keyring.rs` | its keys and proofs |
//! | `store.rs` | the site as sessions and couriers use it |
//! | `table.rs` | its tracked table, and the cuts of that |
//! | `peering.rs` | its configured peer, its health and its reports |
//! | `worker.rs` | the host of its duties |

mod backend;
mod keyring;
mod log;
mod peering;
mod store;
pub(crate) mod table;
mod worker;

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};

use gundb_core::apply::Refusal;
use gundb_core::health::Finding;
use gundb_core::hole::Hole;
use gundb_core::log::NewEvent;
use gundb_core::members::{KnownSites, Members};
use gundb_core::report::HeldReport;
use gundb_core::stream_name::system_stream;
use gundb_core::{Chain, Clock, Dot, Event, Lane, LaneKey, Limits, Run, SiteId, StreamId, canonical_text};
use gundb_replication::memory::{self, MemoryStore};
use gundb_replication::signatures::Writes;
use gundb_replication::{Identity, Store};
use gundb_site::delivery::PeerLink;
use gundb_trust::{Change, Code, DEFINITIONS_KEY, Decided, Invitation, Terms, Tool};
use uuid::Uuid;

use crate::Failure;
use crate::forget::Forgetting;
use crate::random::Random;
use crate::retention::Retention;
use crate::signatures::Mutation;
pub use log::GONE;
pub use peering::Peering;
pub use worker::{PACE, Worker};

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
    /// The time that the site stamps its events with.
    pub now_ms: u64,
    /// The error of the site's clock in all other respects.
    pub ahead_ms: u64,
    /// The facts about other sites, which the world tells a site without `peering`.
    pub known: KnownSites,
    /// Set if the site proves its key, admits its peers, and exchanges reports.
    pub peering: Option<Peering>,
    /// The links as the last hellos have shown them, in a world that keeps the account of delivery.
    pub links: Vec<PeerLink>,
    /// The fault that is planted in the check of signatures.
    pub mutation: Option<Mutation>,
    pub forgetting: Forgetting,
    pub retention: Retention,
    pub table: table::Table,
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
    /// The last invitation for each name.
    invitations: BTreeMap<String, Invitation>,
    reports: BTreeMap<SiteId, HeldReport>,
    session_reviews: u64,
    /// The members, with the clock at which they were read. Any other change that they may depend on clears it.
    members: Option<(Clock, Members)>,
    /// The findings of the last report in the present session, with its clock. Any write clears it.
    pub reported: Option<(Clock, Vec<Finding>)>,
}

impl Site {
    /// Returns the site with this number. `seed` gives its run and its keys.
    pub fn new(number: usize, seed: u64, release: Release) -> Site {
        let (id, mut random) = (SiteId(Uuid::from_u128(number as u128 + 1)), Random::new(seed));
        let run = Run::new(random.between(1, 1 << 40)).expect("a run");
        let store = MemoryStore::new(Identity { site: id, run, name: name_of(id) }, &STREAMS);
        let (secrets, blocks, evidence, alarms, definers, notes) = Default::default();
        let (invitations, reports, session_reviews) = Default::default();
        let state = RefCell::new(State {
            secrets,
            blocks,
            evidence,
            alarms,
            definers,
            random,
            notes,
            invitations,
            reports,
            session_reviews,
            members: None,
            reported: None,
        });
        Site {
            id,
            store,
            release,
            keeps_parts: false,
            now_ms: 0,
            ahead_ms: 0,
            known: KnownSites::default(),
            peering: None,
            links: Vec::new(),
            mutation: None,
            forgetting: Forgetting::default(),
            retention: Retention::default(),
            table: table::Table::default(),
            state,
        }
    }

    /// Appends one transaction, with an event for each of these streams.
    pub fn write(&self, now_ms: u64, lane: u16, streams: &[&str]) -> Vec<Dot> {
        let event = |&stream| memory::NewEvent { stream, lane, kind: "Moved", data: "{}".to_owned() };
        self.store.append_at(now_ms, streams.iter().map(event))
    }

    /// Runs an operation on the keys, and makes its changes.
    pub fn decide<T>(&self, operation: impl FnOnce(&Site) -> Decided<T, Site>) -> Result<T, Failure> {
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
        state.reported.take_if(|_| !writes.holes.is_empty() || !writes.changes.is_empty());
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
        state.members.take_if(|_| writes.changes.iter().any(|change| !matches!(change, Change::Observation(..))));
        for change in writes.changes {
            match change {
                Change::Secrets(secrets) => state.secrets = Some(secrets),
                Change::Note(name, Some(note)) | Change::Observation(name, note) => {
                    drop(state.notes.insert(name, note))
                }
                Change::Note(name, None) => drop(state.notes.remove(&name)),
                Change::Invite(new) => drop(state.invitations.insert(new.terms.name.clone(), new)),
                Change::Define(kind, data) => {
                    let key = Some(DEFINITIONS_KEY.to_owned());
                    self.append_definition(NewEvent {
                        id: Uuid::nil(),
                        kind: kind.into(),
                        key,
                        data,
                        meta: "{}".into(),
                    });
                }
                Change::ReviewSessions => state.session_reviews += 1,
                Change::Revert(..) => unreachable!("reverts come by Backend::change_keys"),
                // A site has its name from its number, and no roles.
                Change::Name(_) | Change::Password { .. } | Change::Login { .. } | Change::Rights(_) => {}
            }
        }
    }

    pub fn holds(&self) -> Clock {
        self.store.clock().unwrap_or_default()
    }

    /// Returns some events of a stream, as readers see them.
    pub fn select(&self, stream: StreamId, is_wanted: impl Fn(&Event) -> bool) -> Vec<Event> {
        let contents = self.store.contents();
        contents.events.values().filter(|event| event.dot.stream == stream && is_wanted(event)).cloned().collect()
    }

    /// Stamps the events of a transaction, without storing them. A nil id is replaced by a new one.
    pub fn stamp(&self, stream: StreamId, lane: u16, events: Vec<NewEvent>) -> Vec<Event> {
        let mut contents = self.store.contents();
        let (site, lane) = (self.id, Lane::new(contents.identity.run, lane));
        let head = contents.head(site, stream, lane);
        let (mut seq, mut chain) = head.map_or((0, Chain::genesis(site, stream, lane)), |head| (head.seq, head.chain));
        let (epoch, mut first_stamp) = (contents.current_epoch().number, None);
        let canonical = |text: String| canonical_text(&text, Limits { depth: 20, bytes: 1 << 20 }).expect("it is JSON");
        let stamp = |NewEvent { id, kind, key, data, meta }| {
            seq += 1;
            let (dot, hlc) = (Dot { site, stream, lane, seq }, contents.tick(self.now_ms));
            let id = if id.is_nil() { Uuid::new_v5(&self.forgetting.id_namespace, &dot.to_bytes()) } else { id };
            let (xact, data, meta) = (*first_stamp.get_or_insert(hlc), canonical(data), canonical(meta));
            let event = Event { dot, hlc, xact, epoch, id, kind, key, data, meta, salt: id.into_bytes(), chain };
            chain = event.chain_after(&chain);
            Event { chain, ..event }
        };
        events.into_iter().map(stamp).collect()
    }

    /// Appends an event as a transaction of its own.
    pub(crate) fn append_one(&self, stream: StreamId, lane: u16, event: NewEvent) -> Dot {
        let event = self.stamp(stream, lane, vec![event]).remove(0);
        let dot = event.dot;
        self.store.contents().insert(event);
        dot
    }

    pub(crate) fn append_definition(&self, event: NewEvent) {
        self.append_one(system_stream(), 0, event);
    }
}

pub fn name_of(site: SiteId) -> String {
    format!("site{}", site.0.as_u128().wrapping_sub(1))
}
