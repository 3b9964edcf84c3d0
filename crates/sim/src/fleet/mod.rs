//! A hub, a shop and their devices over some weeks, with all features drawn together.
//!
//! Each site is invited by the one that it dials, and knows of others only what it is sent. [`gundb_site::Upkeep`]
//! runs its duties by their timers. A seed draws the [`Feature`]s, and what people do with them. In the end operators
//! do what health tells them, and the fleet must come to rest.
//!
//! | file | contents |
//! |---|---|
//! | `life.rs` | the steps that a seed draws |
//! | `people.rs` | the actions of users and operators |
//! | `table.rs` | a tracked table with a closed history, and its property |
//! | `exchange.rs` | sessions and sticks |
//! | `ledger.rs` | what really happened |
//! | `check.rs` | the properties that always hold |
//! | `rest.rs` | the end of a run, and the properties that hold then |

mod check;
mod exchange;
mod ledger;
mod life;
mod people;
mod rest;
mod table;

use std::time::Duration;

use gundb_core::limits::CLOCK_LEAD_MAX_MS;
use gundb_core::milliseconds::DAY_MS;
use gundb_core::sync::message::Accept;
use gundb_core::{Hlc, Run};
use gundb_replication::memory::MemoryStore;
use gundb_replication::{Origin, Store};

use crate::random::Random;
use crate::site::{Peering, Release, Site, Worker};
use crate::{Counts, Failure};
pub use check::{CRITICAL_SHOWS, HELD_BEFORE_DROPPED, SENT_BEFORE_DROPPED, SHUT_OUT};
use ledger::Ledger;
pub use life::{Feature, run};
pub use rest::REVOKED_EVENTS_REVERTED;

/// The stream with events about persons.
pub const STREAM: &str = crate::forget::STREAM_NAME;
/// The history of a tracked table.
pub const TABLE: &str = crate::retention::STREAM;
/// Index of the first site, which dials nobody.
pub const HUB: usize = 0;
pub const HOUR_MS: u64 = DAY_MS / 24;
/// Waiting time of orders to forget.
pub const FORGET_AFTER_MS: u64 = 2 * DAY_MS;
/// Longest pause of a duty or a session that passes within a step.
const MOMENT: Duration = Duration::from_secs(3);
/// Moments for which a site works at a time.
const MOMENTS_MAX: usize = 3;

/// A fault that is planted to show that a check catches it.
#[derive(Debug, Clone, Copy, PartialEq, Eq, clap::ValueEnum)]
pub enum Mutation {
    /// A device drops events while its peer has never answered
    SilentPeerNotAwaited,
    /// Old events go at once, by the system clock
    GateOpen,
    /// Reports leave out the check retention
    ReportLacksChecks,
    /// A revoked site is let in
    RevokedSiteAdmitted,
    /// The late events of a revoked site are not reverted
    LateEventsStay,
}

/// A site with its process and its place in the fleet.
pub struct Node {
    pub site: Site,
    worker: Worker,
    /// Index of the site that has invited this one.
    inviter: Option<usize>,
    /// True if it may bring the events of other sites.
    is_trusted: bool,
    /// The error of its clock.
    skew_ms: i64,
    /// Time before which it meets nobody.
    away_until_ms: u64,
    backup: Option<Site>,
}

/// The sites, and the true time. Its methods check the properties as they go, so a test can script a life too.
pub struct Fleet {
    pub nodes: Vec<Node>,
    random: Random,
    now_ms: u64,
    ledger: Ledger,
    mutation: Option<Mutation>,
    traces: bool,
    counts: Counts,
}

impl Fleet {
    /// Returns a fleet that has only its hub.
    pub fn new(seed: u64, mutation: Option<Mutation>, traces: bool) -> Fleet {
        let (nodes, ledger, counts) = Default::default();
        let mut fleet =
            Fleet { nodes, random: Random::new(seed), now_ms: 20_000 * DAY_MS, ledger, mutation, traces, counts };
        fleet.add_node(None, true);
        fleet
    }

    /// Adds a site that has no peer yet, and returns its index.
    fn add_node(&mut self, inviter: Option<usize>, is_trusted: bool) -> usize {
        let at = self.nodes.len();
        let mut site = Site::new(at, self.random.bits(), Release::New);
        site.store = MemoryStore::new(site.identity().expect("memory"), &[STREAM, TABLE]);
        site.keeps_parts = self.random.percent(50);
        site.peering = Some(Peering { peer: None, mutation: self.mutation });
        site.forgetting.is_on = true;
        site.forgetting.after_ms = Some(FORGET_AFTER_MS);
        // Each backup must have the key.
        site.signing_key().expect("memory");
        let worker = Worker::default();
        self.nodes.push(Node { site, worker, inviter, is_trusted, skew_ms: 0, away_until_ms: 0, backup: None });
        self.counts.nodes += 1;
        self.pass(0);
        at
    }

    /// Lets time pass, in which no site does anything.
    pub fn pass(&mut self, ms: u64) {
        self.now_ms += ms;
        self.counts.simulated_ms += ms;
        for Node { site, worker, skew_ms, .. } in &mut self.nodes {
            site.now_ms = self.now_ms.saturating_add_signed(*skew_ms);
            site.store.contents().bounds.stamp_max = Hlc::new(site.now_ms + CLOCK_LEAD_MAX_MS, 0).expect("a stamp");
            worker.pass(ms);
        }
    }

    /// Lets a site do all that is due now, or in a moment.
    pub fn work(&mut self, at: usize) -> Result<(), Failure> {
        let site = &mut self.nodes[at].site;
        if !site.store.contents().pending.is_empty() {
            site.apply(&Origin { peer: String::new(), accept: Accept::Any }, Default::default()).expect("memory");
            site.absorb()?;
        }
        for _ in 0..MOMENTS_MAX {
            let Node { site, worker, .. } = &mut self.nodes[at];
            let pause = worker.work(site)?;
            self.observe(at)?;
            if pause > MOMENT {
                break;
            }
            self.pass(pause.as_millis() as u64);
        }
        Ok(())
    }

    /// Starts a site's process anew, with a new run.
    fn restart(&mut self, at: usize) {
        let node = &mut self.nodes[at];
        node.site.store.contents().identity.run = Run::new(self.random.between(1, 1 << 40)).expect("a run");
        node.site.state.borrow_mut().random = self.random.part();
        node.worker = Worker::default();
        self.pass(0);
    }

    fn hit(&mut self, at: usize, what: &'static str) {
        self.counts.hit(what);
        self.tell(at, format_args!("{what}"));
    }

    fn tell(&self, at: usize, what: std::fmt::Arguments<'_>) {
        if self.traces {
            println!("day {:.3}, site{at}: {what}", self.counts.simulated_ms as f64 / DAY_MS as f64);
        }
    }
}
