//! Orders to forget at 3 or 4 sites over some weeks, with few keys and ids, so that orders and events often meet.
//!
//! Core carries out the orders and makes the acknowledgements; the engine's sessions and couriers bring the events.
//! In the end all sites are updated, connected and told to approve, and must come to rest with nothing left.
//!
//! | file | contents |
//! |---|---|
//! | `site.rs` | a site: appends, arrivals, upkeep |
//! | `exchange.rs` | sessions and sticks |
//! | `users.rs` | events, orders, and forged orders |
//! | `oracle.rs` | what really happened |
//! | `check.rs` | the properties |

mod check;
mod exchange;
mod oracle;
mod site;
mod users;

use gundb_core::forget::{Decision, FORGET_AFTER_MS, Request};
use gundb_core::members::{ErasureState, KnownSites, Members};
use gundb_core::milliseconds::DAY_MS;
use gundb_core::sync::message::Accept;

use crate::random::Random;
use crate::site::Site;
use crate::{Counts, Failure};
use oracle::Oracle;
pub(crate) use site::{Forgetting, STREAM, STREAM_NAME};

/// Lengths of runs. Most are short, since the cost of a step grows with the number of orders.
const STEPS: [usize; 6] = [16, 20, 24, 28, 32, 50];
/// Rounds of exchanges and upkeep within which the sites must come to rest.
const ROUNDS_MAX: usize = 40;
/// Rounds within which a recall must have been answered.
const RECALL_ROUNDS: usize = 5;
const MINUTE_MS: u64 = 60_000;
/// Index of the only peer of a stolen device.
const HUB: usize = 0;
const RESTS: &str = "upkeep comes to rest";

/// A fault that is planted to see whether the checks catch it.
#[derive(Debug, Clone, Copy, PartialEq, Eq, clap::ValueEnum)]
pub enum Mutation {
    /// Originals are not set aside
    DestroyedAtOnce,
    /// Only the last order to arrive counts for an event
    LastOrderCounts,
    /// An order waits for the events that it names, and holds up what follows it
    OrderBlocksItsRun,
    /// Upkeep finds no stragglers
    LateEventsNotNamed,
    /// Orders keep what a later one took
    OrdersNotCut,
    /// The key stays in the order
    KeyStays,
    /// An acknowledgement from before a restore counts
    RestoreUnnoticed,
    /// Upkeep is not told of open transactions
    OpenTransactionsIgnored,
    /// Orders of peers with accept = own are trusted
    EverybodyTrusted,
}

struct World {
    random: Random,
    /// The sites that are alive.
    sites: Vec<Site>,
    backups: Vec<Site>,
    sticks: Vec<exchange::Stick>,
    /// Pairs of a receiver and a sender whose own events alone it accepts.
    own_only: Vec<(usize, usize)>,
    /// Index of the stolen device, if there is one.
    stolen: Option<usize>,
    /// Index of the site that takes the stream from nobody, if there is one.
    narrowed: Option<usize>,
    roll: KnownSites,
    oracle: Oracle,
    counts: Counts,
    trace: bool,
}

/// Runs a seed. With `trace` it prints each step and each event.
pub fn run(seed: u64, mutation: Option<Mutation>, trace: bool) -> Result<Counts, Failure> {
    let mut world = World::new(Random::new(seed), mutation, trace);
    for _ in 0..*world.random.pick(&STEPS) {
        world.step()?;
    }
    world.come_to_rest()?;
    world.check_at_rest()?;
    Ok(world.counts)
}

impl World {
    fn new(mut random: Random, mutation: Option<Mutation>, trace: bool) -> World {
        let count = *random.pick(&[3, 3, 4]);
        let mut sites: Vec<Site> = (0..count).map(|number| Site::with_orders(number, &mut random, mutation)).collect();
        sites[1].forgetting.is_old = random.percent(25);
        sites[HUB].forgetting.shortens_without_order = random.percent(15);
        let own_percent = *random.pick(&[0, 0, 30]);
        let pairs = (0..count).flat_map(|to| (0..count).map(move |from| (to, from)));
        World {
            own_only: pairs.filter(|_| random.percent(own_percent)).collect(),
            stolen: random.percent(40).then_some(2),
            narrowed: None,
            roll: KnownSites {
                peers: sites.iter().map(|site| (site.id, String::new())).collect(),
                ..KnownSites::default()
            },
            counts: Counts { nodes: count as u64, ..Counts::default() },
            backups: sites.clone(),
            sticks: Vec::new(),
            oracle: Oracle::default(),
            sites,
            random,
            trace,
        }
    }

    fn step(&mut self) -> Result<(), Failure> {
        self.pass_random_time();
        let count = self.sites.len();
        let at = self.random.index(count);
        let other = (at + 1 + self.random.index(count - 1)) % count;
        match self.random.below(100) {
            0..30 if self.are_linked(at, other) => {
                let calls_max = if self.random.percent(25) { self.random.between(2, 6) } else { u64::MAX };
                self.session(at, other, calls_max)?;
            }
            30..34 => self.write_stick(at)?,
            34..39 => self.read_stick(at)?,
            39..44 => self.backups[at] = self.sites[at].clone(),
            44..47 => {
                self.hit(at, "restore");
                self.oracle.restored_ms.insert(self.sites[at].id, self.sites[at].now_ms);
                self.sites[at] = Site { now_ms: self.sites[at].now_ms, ..self.backups[at].clone() };
                self.sites[at].restart(&mut self.random);
            }
            47 => {
                self.hit(at, "restart");
                self.sites[at].restart(&mut self.random);
            }
            48 if at == 3 => {
                self.hit(at, "retired");
                self.roll.retired.extend(self.sites.pop().map(|site| site.id));
                self.sites.iter_mut().for_each(Site::wake);
            }
            49..52 => self.update(at)?,
            52..55 if at != HUB && self.narrowed.is_none() => {
                self.hit(at, "filter narrowed");
                (self.narrowed, self.oracle.has_filters) = (Some(at), true);
            }
            _ => self.act(at)?,
        }
        for at in 0..self.sites.len() {
            if self.random.percent(60) {
                self.upkeep(at)?;
            }
        }
        Ok(())
    }

    fn update(&mut self, at: usize) -> Result<(), Failure> {
        if std::mem::take(&mut self.sites[at].forgetting.is_old) {
            self.hit(at, "update from protocol 1");
            self.absorb(at)?;
        }
        Ok(())
    }

    /// Does a site's upkeep, if it has news or has asked to be woken by now.
    fn upkeep(&mut self, at: usize) -> Result<(), Failure> {
        let roll = self.roll_of(at);
        let site = &mut self.sites[at];
        if site.forgetting.is_old || site.forgetting.wakes_ms.is_none_or(|at_ms| at_ms > site.now_ms) {
            return Ok(());
        }
        let (members, requests) = site.upkeep(&roll, self.random.uuid())?;
        self.observe(at)?;
        self.check_reports(at, &members, &requests)
    }

    /// Returns the roll with the authorities of a site.
    fn roll_of(&self, at: usize) -> KnownSites {
        let trusted = (0..self.sites.len()).filter(|from| self.accept(at, *from) == Accept::Any);
        KnownSites { authorities: trusted.map(|from| self.sites[from].id).collect(), ..self.roll.clone() }
    }

    fn come_to_rest(&mut self) -> Result<(), Failure> {
        self.check_reach()?;
        (self.stolen, self.own_only, self.narrowed) = (None, Vec::new(), None);
        for at in 0..self.sites.len() {
            self.sites[at].forgetting.shortens_without_order = false;
            self.update(at)?;
            self.commit(at)?;
        }
        for _ in 0..ROUNDS_MAX {
            for at in (1..self.sites.len()).chain(1..self.sites.len()) {
                if self.sites[at].holds() != self.sites[HUB].holds() {
                    self.session(at, HUB, u64::MAX)?;
                }
            }
            for at in 0..self.sites.len() {
                self.upkeep(at)?;
                for request in self.sites[at].hindered().into_iter().chain(self.lost_requests(at)?) {
                    self.decide(at, &request, Decision::Approve)?;
                }
            }
            let holds = self.sites[HUB].holds();
            if self.sites.iter().all(|site| site.forgetting.wakes_ms.is_none() && site.holds() == holds) {
                return Ok(());
            }
            self.pass(FORGET_AFTER_MS);
        }
        Err(Failure::new(RESTS, format!("the sites still have work after {ROUNDS_MAX} rounds")))
    }

    /// Returns the requests whose first order a site reports as lost, and checks that no site holds that order.
    fn lost_requests(&mut self, at: usize) -> Result<Vec<Request>, Failure> {
        let members = Members::read(&self.sites[at], self.roll_of(at))?;
        let mut lost = self.sites[at].requests();
        lost.retain(|request| members.standings(request).any(|(_, standing, _)| standing == ErasureState::Lost));
        for request in &lost {
            self.hit(at, "order lost");
            let id = request.first.request;
            if let Some(site) =
                self.sites.iter().find(|site| site.forgetting.records.values().any(|record| record.id == id))
            {
                return Err(Failure::new("an order is reported lost only if it is", format!("{} has {id}", site.id)));
            }
        }
        Ok(lost)
    }

    /// Lets the hub and a site that does not take the stream talk for some weeks, and checks that orders get there.
    fn check_reach(&mut self) -> Result<(), Failure> {
        let Some(at) = self.narrowed.filter(|at| *at < self.sites.len() && self.accept(*at, HUB) == Accept::Any) else {
            return Ok(());
        };
        self.update(at)?;
        // A site does not acknowledge while an old transaction is open, and recalls follow from acknowledgements.
        self.commit(at)?;
        self.commit(HUB)?;
        let orders = self.trusted_orders(HUB);
        for _ in 0..RECALL_ROUNDS {
            self.pass(DAY_MS);
            self.upkeep(HUB)?;
            self.session(at, HUB, u64::MAX)?;
            self.upkeep(at)?;
        }
        self.check_hidden_by(at, &orders)
    }

    fn pass_random_time(&mut self) {
        let most_ms = *self.random.pick(&[MINUTE_MS, DAY_MS / 24, DAY_MS / 4, DAY_MS, 9 * DAY_MS]);
        let ms = self.random.between(MINUTE_MS, most_ms);
        self.pass(ms);
    }

    fn pass(&mut self, ms: u64) {
        self.counts.simulated_ms += ms;
        self.sites.iter_mut().for_each(|site| site.now_ms += ms);
    }

    fn are_linked(&self, a: usize, b: usize) -> bool {
        a != b && ([a, b].contains(&HUB) || self.stolen.is_none_or(|stolen| ![a, b].contains(&stolen)))
    }

    fn accept(&self, to: usize, from: usize) -> Accept {
        if self.stolen == Some(from) || self.own_only.contains(&(to, from)) { Accept::Own } else { Accept::Any }
    }

    fn hit(&mut self, at: usize, kind: &'static str) {
        self.counts.hit(kind);
        self.tell(at, format_args!("{kind}"));
    }

    fn tell(&self, at: usize, what: std::fmt::Arguments<'_>) {
        if self.trace {
            println!("day {:.3}, site {}: {what}", self.counts.simulated_ms as f64 / DAY_MS as f64, at + 1);
        }
    }
}
