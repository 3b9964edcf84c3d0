//! The account of delivery in a tree of 3 to 7 sites, whose filters, trust and scopes change at random.
//!
//! Each site is invited by the one that it dials, and knows of other sites only what it is sent.
//!
//! | file | contents |
//! |---|---|
//! | `exchange.rs` | sessions, and what each end notes of the other |
//! | `check.rs` | the properties |

mod check;
mod exchange;

use gundb_core::definitions::{SCHEMA_TRACKED, SCOPES_LISTED, TABLE_TRACKED};
use gundb_core::log::NewEvent;
use gundb_core::sync::filter::Filter;
use gundb_core::tracked::scope::ScopeChange;
use gundb_core::tracked::{INSERTED, SCOPES_KEY};
use gundb_core::{Clock, Dot};
use gundb_replication::memory::{self, MemoryStore};
use gundb_replication::{LinkConfiguration, Store};
use gundb_site::delivery;
use gundb_trust::rights::{self, Rights};
use gundb_trust::{Code, Expected, Invitation, Terms};
use serde_json::json;
use uuid::Uuid;

use crate::random::Random;
use crate::site::{Peering, Release, Site, name_of};
use crate::{Counts, Failure};
pub use check::{NO_FALSE_ALARM, STALE_IS_TOLD, STRANDED_IS_TOLD};

const HUB: usize = 0;
const GROUP: &str = "scope";
const SCOPES: [&str; 3] = ["scope/north", "scope/south", "scope/west"];
/// A shared table without scopes.
const TABLE: &str = "stock";
/// A stream that is no table, and so need not reach the hub.
const LOG: &str = "log";
const STREAMS: [&str; 5] = [SCOPES[0], SCOPES[1], SCOPES[2], TABLE, LOG];

/// A fault that is planted to show that a check catches it.
#[derive(Debug, Clone, Copy, PartialEq, Eq, clap::ValueEnum)]
pub enum Mutation {
    /// A site ignores which streams its peer takes
    PeersFilterIgnored,
    /// A site ignores its own filter
    OwnFilterIgnored,
    /// A relay ignores that its peer takes only the relay's own events
    TrustIgnored,
    /// A site ignores which streams its peer sends
    SourceIgnored,
    /// A relay tells no other site of its trouble
    NoticesUnsaid,
    /// A relay's first notice stands for ever
    NoticesStay,
    /// A site forgets what its peer has confirmed
    ConfirmationsIgnored,
}

struct Node {
    site: Site,
    /// Index of the site that has invited this one. The hub has its own.
    inviter: usize,
    /// This site's end of the link with its inviter.
    own_end: LinkConfiguration,
    /// The rights that the inviter has given it last.
    rights: Rights,
}

struct World {
    random: Random,
    now_ms: u64,
    nodes: Vec<Node>,
    /// All changes of tables, each with its author and its stream.
    changes: Vec<(usize, &'static str, Dot)>,
    mutation: Option<Mutation>,
    traces: bool,
    counts: Counts,
}

/// Runs a seed.
pub fn run(seed: u64, mutation: Option<Mutation>, traces: bool) -> Result<Counts, Failure> {
    let (nodes, changes, counts) = Default::default();
    let mut world = World { random: Random::new(seed), now_ms: 1 << 40, nodes, changes, mutation, traces, counts };
    world.begin()?;
    for _ in 0..world.random.between(1, 3) {
        (0..world.random.between(3, 25)).try_for_each(|_| world.step())?;
        world.come_to_rest()?;
        world.check()?;
    }
    // Once all rights are given, all arrives, and all warnings end.
    for at in 1..world.nodes.len() {
        world.nodes[at].own_end = LinkConfiguration::all();
        world.change_rights(at, "all rights", |rights| *rights = all_rights())?;
    }
    world.come_to_rest()?;
    world.check_cured()?;
    Ok(world.counts)
}

fn all_rights() -> Rights {
    Rights { push: vec!["*".to_owned()], pull: vec!["*".to_owned()], accepts_any: true }
}

impl World {
    fn hit(&mut self, at: usize, what: &'static str, detail: impl std::fmt::Debug) {
        self.counts.hit(what);
        if self.traces {
            println!("{} site{at}: {what}: {detail:?}", self.now_ms);
        }
    }

    fn pass(&mut self, ms: u64) {
        self.now_ms += ms;
        self.counts.simulated_ms += ms;
        self.nodes.iter_mut().for_each(|node| node.site.now_ms = self.now_ms);
    }

    fn begin(&mut self) -> Result<(), Failure> {
        self.add_node(HUB, all_rights());
        let hub = &self.nodes[HUB].site;
        for (kind, key, data) in [
            (SCHEMA_TRACKED, "public", json!({"whole": true, "skip": null, "term": 0, "dropped": []})),
            (TABLE_TRACKED, TABLE, json!({"origin": hub.id.0, "key": [], "columns": {}})),
            (SCOPES_LISTED, SCOPES_KEY, json!({"stream": "patients", "group": GROUP})),
        ] {
            let (kind, key, data, meta) = (kind.to_owned(), Some(key.to_owned()), data.to_string(), "{}".to_owned());
            hub.append_definition(NewEvent { id: Uuid::nil(), kind, key, data, meta });
        }
        (0..self.random.between(2, 6)).try_for_each(|_| self.invite())
    }

    fn add_node(&mut self, inviter: usize, rights: Rights) {
        let mut site = Site::new(self.nodes.len(), self.random.bits(), Release::New);
        site.store = MemoryStore::new(site.identity().expect("memory"), &STREAMS);
        site.peering = Some(Peering { peer: None, mutation: None });
        self.nodes.push(Node { site, inviter, own_end: LinkConfiguration::all(), rights });
        self.counts.nodes += 1;
        self.pass(1);
    }

    /// Adds a site with all scopes or with some, and lets it meet its inviter.
    fn invite(&mut self) -> Result<(), Failure> {
        let (at, inviter) = (self.nodes.len(), self.random.index(self.nodes.len()));
        let mut patterns = vec!["*".to_owned()];
        if self.random.percent(50) {
            patterns.push("!*/*".to_owned());
            patterns.extend(SCOPES.iter().filter(|_| self.random.percent(60)).map(|it| it.replace(GROUP, "*")));
        }
        let (push, pull, accepts_any) = (patterns.clone(), patterns, self.random.percent(75));
        let terms = Terms { name: format!("site{at}"), push, pull, accepts_any };
        self.add_node(inviter, terms.rights());
        let (host, valid_ms) = (&self.nodes[inviter].site, Invitation::VALID_BY_COURIER_MS);
        let peer = name_of(host.id);
        let code = host.decide(|keys| gundb_trust::invite(keys, &peer, &terms, None, None, valid_ms))?;
        let guest = &mut self.nodes[at].site;
        guest.peering = Some(Peering { peer: Some((peer, Expected::Fingerprint(code.inviter))), mutation: None });
        guest.decide(|keys| gundb_trust::join(keys, &Code::Invite(code)))?;
        self.hit(at, "invited", (inviter, terms));
        self.session(at)
    }

    fn step(&mut self) -> Result<(), Failure> {
        let at = 1 + self.random.index(self.nodes.len() - 1);
        let (stream, is_granted) = (*self.random.pick(&STREAMS), self.random.percent(30));
        self.pass(1_000);
        match self.random.below(100) {
            0..35 => self.write(at, stream),
            35..45 => self.write(HUB, stream),
            45..80 => self.session(at)?,
            80..90 => {
                let value = self.random.pick(&SCOPES).trim_start_matches("scope/");
                let change = ScopeChange { value, groups: &[GROUP].into(), is_granted };
                let what = if is_granted { "scope granted" } else { "scope withdrawn" };
                self.change_rights(at, what, |rights| change.apply(&mut rights.push, &mut rights.pull))?;
            }
            90..94 => self.change_rights(at, "trust changed", |rights| rights.accepts_any ^= true)?,
            94..97 => self.change_rights(at, "push narrowed", |rights| rights.push.push(format!("!{stream}")))?,
            _ => {
                self.nodes[at].own_end.push = Filter::parse(&["*".to_owned(), format!("!{stream}")]).expect("patterns");
                self.hit(at, "own filter narrowed", stream);
            }
        }
        Ok(())
    }

    fn write(&mut self, at: usize, stream: &'static str) {
        let event = memory::NewEvent { stream, lane: 0, kind: INSERTED, data: "{}".to_owned() };
        let dots = self.nodes[at].site.store.append_at(self.now_ms, [event]);
        self.changes.extend(dots.into_iter().filter(|_| stream != LOG).map(|dot| (at, stream, dot)));
        self.hit(at, "write", stream);
    }

    fn change_rights(&mut self, at: usize, what: &'static str, change: impl Fn(&mut Rights)) -> Result<(), Failure> {
        let (inviter, name) = (&self.nodes[self.nodes[at].inviter].site, format!("site{at}"));
        inviter.decide(|keys| rights::change_invited(keys, &name, &change))?;
        change(&mut self.nodes[at].rights);
        self.hit(at, what, self.nodes[at].rights.clone());
        Ok(())
    }

    /// Lets all sites exchange until none gets or writes anything.
    fn come_to_rest(&mut self) -> Result<(), Failure> {
        let clocks = |world: &World| Vec::<Clock>::from_iter(world.nodes.iter().map(|node| node.site.holds()));
        for _ in 0..4 * self.nodes.len() {
            let before = clocks(self);
            (1..self.nodes.len()).try_for_each(|at| self.session(at))?;
            if clocks(self) == before {
                return Ok(());
            }
        }
        Err(Failure::new("sites come to rest", "they still write definitions".to_owned()))
    }

    /// Does a site's part of the upkeep.
    fn publish(&mut self, at: usize) -> Result<(), Failure> {
        let site = &mut self.nodes[at].site;
        let is_own_notice = |event: &gundb_core::Event| event.dot.site == site.id && event.kind == "RelayBlocked";
        let is_silent = match self.mutation {
            Some(Mutation::NoticesUnsaid) => true,
            Some(Mutation::NoticesStay) => site.store.contents().events.values().any(is_own_notice),
            _ => false,
        };
        if is_silent { Ok(()) } else { delivery::publish(site).map(drop) }
    }
}
