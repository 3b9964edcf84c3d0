//! Retention at 3 to 5 signing sites, with keepers or without. They exchange by sessions and sticks, join late, change
//! their settings, accept gaps, and are restored or retired.
//!
//! In the end all sites meet and accept their gaps. They must then have equal clocks, and drop all old events.
//!
//! | file | contents |
//! |---|---|
//! | `site.rs` | a site's upkeep, with the faults that can be planted |
//! | `check.rs` | the properties |

mod check;
mod site;

use std::collections::{BTreeMap, BTreeSet};

use gundb_core::forget::{Content, FORGOTTEN, is_order};
use gundb_core::sync::filter::Filter;
use gundb_core::sync::message::Accept;
use gundb_core::{Clock, Dot, Hlc, Run, Seq, SiteId, StreamId};
use gundb_replication::memory::NewEvent;
use gundb_replication::{BundleBuffer, Origin, Store};

use crate::random::Random;
use crate::signatures::{Link, Release, STREAMS, Site};
use crate::{Counts, Failure};
pub(crate) use check::{ARRIVES, ensure, lanes};
pub use check::{CONFIRMED, KEEPER_SKIPS, WINDOW_IS_WHOLE};
pub use site::Retention;

/// The stream that has a retention.
pub const STREAM: &str = STREAMS[0];
const STEPS: usize = 70;
/// Periods for which sites keep events. A step takes a second on average.
const KEEP_MS: [u64; 6] = [30_000, 16_000, 8_000, 4_000, 2_000, 1_000];
/// Sizes of bundles. With the least, a transaction of four events travels in parts.
const BUNDLE_BYTES: [u64; 4] = [400, 2_000, 1 << 20, 1 << 20];

/// A fault that is planted to show that a check catches it.
#[derive(Debug, Clone, Copy, PartialEq, Eq, clap::ValueEnum)]
pub enum Mutation {
    /// Each peer leaves old events out, not only the keeper
    AnyPeerSkips,
    /// A site takes holes inside its window
    AnyHoleTaken,
    /// An acknowledgement counts for events that its author lacked
    NoConfirmationAwaited,
}

struct World {
    random: Random,
    now_ms: u64,
    sites: Vec<Site>,
    backups: Vec<(usize, Site)>,
    /// The events that each site's clock has ever covered, also before a restore.
    covered: BTreeMap<SiteId, Clock>,
    orders: BTreeSet<Dot>,
    retired: BTreeSet<SiteId>,
    mutation: Option<Mutation>,
    traces: bool,
    counts: Counts,
}

/// Runs a seed.
pub fn run(seed: u64, mutation: Option<Mutation>, traces: bool) -> Result<Counts, Failure> {
    let (random, (sites, backups, covered, orders, retired, counts)) = (Random::new(seed), Default::default());
    let mut world =
        World { random, now_ms: 1_000_000, sites, backups, covered, orders, retired, mutation, traces, counts };
    (0..3).for_each(|_| world.join());
    (0..STEPS).try_for_each(|_| world.step())?;
    world.come_to_rest()?;
    Ok(world.counts)
}

impl World {
    fn hit(&mut self, at: usize, what: &'static str) {
        self.counts.hit(what);
        if self.traces {
            println!("{} site{at}: {what}; {}", self.now_ms, lanes(&self.sites[at]));
        }
    }

    fn pass(&mut self, ms: u64) {
        self.now_ms += ms;
        self.counts.simulated_ms += ms;
        for site in &mut self.sites {
            (site.now_ms, site.ahead_ms) = (self.now_ms, 0);
            site.known.retired.clone_from(&self.retired);
        }
    }

    fn join(&mut self) {
        let at = self.sites.len();
        let mut site = Site { keeps_parts: self.random.percent(50), ..Site::new(at, self.random.bits(), Release::New) };
        site.retention.mutation = self.mutation;
        // Each backup must have the key.
        site.signing_key().expect("memory");
        self.sites.push(site);
        self.counts.nodes += 1;
        self.pass(0);
        self.retain(at, at);
    }

    /// Sets a retention. Sites of a higher rank keep less, and have their keeper among those of a lower one.
    fn retain(&mut self, at: usize, rank: usize) {
        let keep_ms =
            self.random.percent(if rank == 0 { 40 } else { 90 }).then(|| KEEP_MS[rank + self.random.index(2)]);
        let keeper = (rank > 0 && self.random.percent(75)).then(|| self.sites[self.random.index(rank)].id);
        let is_set = self.sites[at].retain(keep_ms, keeper).is_ok();
        self.hit(at, if is_set { "retention set" } else { "retention refused" });
    }

    fn step(&mut self) -> Result<(), Failure> {
        let (pause_ms, count) = (self.random.between(1, 2_000), self.sites.len());
        self.pass(pause_ms);
        let at = self.random.index(count);
        let (other, site) = ((at + 1 + self.random.index(count - 1)) % count, &mut self.sites[at]);
        match self.random.below(100) {
            0..24 => self.write(at),
            24..66 => return self.meet(other, at),
            66..69 if !check::witnesses(site).is_empty() => {
                site.ahead_ms = 100_000;
                self.hit(at, "clock jumps");
                self.exchange(other, at, Link::default(), false)?;
                if !check::witnesses(&self.sites[at]).is_empty() {
                    return self.drop_old(at, Seq::MAX / 2);
                }
            }
            69..72 => {
                let read = |head: Dot| Dot { seq: self.random.between(1, head.seq), ..head };
                site.retention.consumer = Some(site.holds().iter().map(read).collect());
                self.hit(at, "consumer reads");
            }
            72..75 => site.retention.consumer = None,
            75..78 => self.retain(at, other),
            78..81 if count < 5 => self.join(),
            81..84 => self.backups.push((at, site.clone())),
            84..86 => self.restore(),
            86 if self.retired.is_empty() => {
                self.retired.insert(site.id);
                self.hit(at, "retired");
            }
            87..90 => {
                site.store.contents().bounds.stamp_max = Hlc::new(self.now_ms - 20_000, 0).expect("a stamp");
                self.hit(at, "events wait");
            }
            90..96 => self.sites.iter().for_each(|site| site.store.contents().bounds.stamp_max = Hlc::MAX),
            96.. if site.gap().is_some() => {
                site.accept_gap();
                self.hit(at, "gap accepted");
            }
            _ => {}
        }
        Ok(())
    }

    fn write(&mut self, at: usize) {
        let (transactions, events) = *self.random.pick(&[(1, 1), (2, 1), (2, 3), (1, 6), (4, 1)]);
        let (site, lane, stream) = (&self.sites[at], u16::from(self.random.percent(15)), StreamId::of_name(STREAM));
        for _ in 0..transactions {
            let event = |_| {
                let kind = if self.random.percent(5) { FORGOTTEN } else { "Moved" };
                NewEvent { stream: STREAMS[usize::from(self.random.percent(10))], lane, kind, data: "{}".to_owned() }
            };
            site.store.append_at(self.now_ms, (0..events).map(event));
        }
        // An order shortens the event before it, and the one before that.
        for order in site.select(stream, is_order) {
            self.orders.insert(order.dot);
            let mut contents = site.store.contents();
            let named = contents.events.range_mut(Dot { seq: order.dot.seq.saturating_sub(2), ..order.dot }..order.dot);
            named.filter(|(_, one)| !is_order(one)).for_each(|(_, one)| *one = Content::default().in_place_of(one));
        }
        self.counts.transactions += transactions;
        self.counts.events += transactions * events;
        self.hit(at, "write");
    }

    fn restore(&mut self) {
        let Some((at, backup)) = self.backups.pop() else { return };
        backup.store.contents().identity.run = Run::new(self.random.between(1, 1 << 40)).expect("a run");
        self.sites[at] = backup;
        self.hit(at, "restore");
    }

    /// Lets two sites exchange over a link that may be poor, with their upkeep before and after.
    fn meet(&mut self, from: usize, to: usize) -> Result<(), Failure> {
        let random = &mut self.random;
        let streams = [Filter::parse(&[*random.pick(&STREAMS)]).expect("a name"), Filter::all()];
        let link = Link {
            streams: streams[usize::from(random.percent(85))].clone(),
            accept: if random.percent(15) { Accept::Own } else { Accept::Any },
            bundle_bytes: *random.pick(&BUNDLE_BYTES),
            calls_max: random.between(3, 30),
            ..Link::default()
        };
        let (is_stick, events_max) = (random.percent(15), *random.pick(&[2, 1_000, 1_000]));
        self.sites[from].acknowledge();
        self.sites[to].acknowledge();
        self.exchange(from, to, link, is_stick)?;
        self.drop_old(to, events_max)
    }

    fn exchange(&mut self, from: usize, to: usize, mut link: Link<'_>, is_stick: bool) -> Result<(), Failure> {
        let (here, there) = (&self.sites[from], &self.sites[to]);
        let before = [(from, to, check::Before::of(here)), (to, from, check::Before::of(there))];
        let result = if is_stick { link.stick(here, there).map(drop) } else { link.session(here, there, self.now_ms) };
        ensure(result.is_ok(), ARRIVES, there, &result)?;
        // The checks must know which peer has brought a hole.
        there.buffered().expect("memory").iter().for_each(|one| there.forget_buffered(&one.id).expect("memory"));
        self.counts.connections += 1;
        [from, to]
            .into_iter()
            .for_each(|at| self.hit(at, if is_stick { "end of a stick" } else { "end of a session" }));
        before.into_iter().try_for_each(|(at, peer, before)| self.check_received(at, peer, &before))
    }

    fn drop_old(&mut self, at: usize, events_max: Seq) -> Result<(), Failure> {
        let dropped = self.sites[at].drop_old(events_max);
        if dropped.is_empty() {
            return Ok(());
        }
        self.hit(
            at,
            if self.sites[at].setting().keeper.is_some() { "dropped with a keeper" } else { "dropped without" },
        );
        if std::mem::take(&mut self.sites[at].retention.has_split_hole) {
            self.hit(at, "hole split");
        }
        self.check_dropped(&self.sites[at], &dropped)
    }

    /// Runs sessions between all sites that differ, until no clock moves.
    fn exchange_all(&mut self) -> Result<(), Failure> {
        loop {
            let before = Vec::from_iter(self.sites.iter().map(Site::holds));
            for (from, to) in (0..before.len()).flat_map(|from| (0..from).rev().map(move |to| (from, to))) {
                if self.sites[from].holds() != self.sites[to].holds() {
                    self.exchange(from, to, Link::default(), false)?;
                }
            }
            if self.sites.iter().map(Site::holds).eq(before) {
                return Ok(());
            }
        }
    }

    fn come_to_rest(&mut self) -> Result<(), Failure> {
        self.pass(1_000);
        for site in &self.sites {
            site.store.contents().bounds.stamp_max = Hlc::MAX;
            site.apply(&Origin { peer: String::new(), accept: Accept::Any }, Default::default()).expect("memory");
        }
        self.exchange_all()?;
        let all = self.sites.iter().fold(Clock::new(), |all, site| all.join(&site.holds()));
        for site in &mut self.sites {
            check::gap_is_reported(site, &all)?;
            site.accept_gap();
        }
        self.pass(2 * KEEP_MS[0]);
        self.exchange_all()?;
        self.sites.iter_mut().for_each(Site::acknowledge);
        self.exchange_all()?;
        for at in 0..self.sites.len() {
            self.sites[at].retention.consumer = Some(all.clone());
            gundb_site::dropping::approve(&mut self.sites[at], STREAM)?;
            self.drop_old(at, Seq::MAX / 2)?;
            self.check_at_rest(&self.sites[at], &all)?;
        }
        // A new site needs the signatures of all that is left.
        let (peer, at) = (self.random.index(self.sites.len()), self.sites.len());
        self.sites.push(Site::new(at, self.random.bits(), Release::New));
        self.pass(0);
        self.sites[at].retain(Some(KEEP_MS[0]), None).expect("a valid setting");
        self.exchange(peer, at, Link::default(), false)?;
        ensure(all <= self.sites[at].holds(), ARRIVES, &self.sites[at], "the new site")
    }
}
