//! Signed events at 3 to 5 sites that exchange by sessions and sticks, change their keys and are restored.
//!
//! In most runs every site may lie about the events of others. In the rest nobody lies, and the sites are updated one
//! by one from a release without signatures. In the end a new site that requires signatures must get all events from
//! any one of them.
//!
//! | file | contents |
//! |---|---|
//! | `exchange.rs` | sessions and sticks |
//! | `attack.rs` | the lies of a relay |

mod attack;
mod exchange;

use std::collections::BTreeMap;

use gundb_core::sync::filter::Filter;
use gundb_core::sync::message::Accept;
use gundb_core::{Clock, Dot, Epoch, Event, Hlc, Run};
use gundb_replication::signatures::SignedLog;
use gundb_replication::{Origin, SessionError, Store};
use gundb_trust::signatures::set_required;

use crate::random::Random;
pub use crate::site::{Release, STREAMS, Site};
use crate::{Counts, Failure};
pub use attack::Attack;
pub use exchange::Link;

const STEPS: usize = 40;
/// Sizes of bundles. With the least, a transaction of four events travels in parts.
const BUNDLE_BYTES: [u64; 4] = [400, 3_000, 10_000, 1 << 20];
const ARRIVES: &str = "no honest event is held up for good";

/// A check that is switched off, to show that it is the one that stops an attack.
#[derive(Debug, Clone, Copy, PartialEq, Eq, clap::ValueEnum)]
pub enum Mutation {
    /// Unsigned events are taken
    SignaturesNotRequired,
    /// Events are taken whose signature does not match
    MismatchIgnored,
    /// All epochs of a bundle are stored
    EpochsBelieved,
    /// The sender says where a transaction ends
    EndsBelieved,
    /// A transaction is taken without its last events
    CutIgnored,
    /// The key of each declaration counts
    KeysNotPinned,
}

/// An event as its author wrote it.
struct Written {
    event: Event,
    /// The greatest stamp of its transaction, and the transaction's last event in the same lane.
    ends: (Hlc, Dot),
}

struct World {
    random: Random,
    now_ms: u64,
    sites: Vec<Site>,
    backups: Vec<Site>,
    attacks: Vec<(Attack, &'static str)>,
    has_liars: bool,
    events: BTreeMap<Dot, Written>,
    epochs: BTreeMap<Epoch, Clock>,
    counts: Counts,
}

/// Runs a seed. With `only`, relays make that attack alone.
pub fn run(seed: u64, mutation: Option<Mutation>, only: Option<Attack>) -> Result<Counts, Failure> {
    let mut world = World::new(Random::new(seed), mutation);
    world.attacks.retain(|(attack, _)| only.is_none_or(|only| only == *attack));
    if world.has_liars {
        // The first key of a site is believed.
        (0..world.sites.len()).for_each(|at| world.write(at));
        world.exchange_all()?;
    }
    for _ in 0..STEPS {
        world.step(only.is_none())?;
    }
    world.come_to_rest()?;
    Ok(world.counts)
}

fn held_up(error: SessionError) -> Failure {
    Failure::new(ARRIVES, error.to_string())
}

impl World {
    fn new(mut random: Random, mutation: Option<Mutation>) -> World {
        let (count, has_liars) = (random.between(3, 5), random.percent(75));
        let site = |number| {
            let release = if has_liars { Release::New } else { Release::Old };
            let site = Site { keeps_parts: random.percent(50), mutation, ..Site::new(number, random.bits(), release) };
            let setting = (mutation == Some(Mutation::SignaturesNotRequired)).then_some(false);
            site.decide(|_| Ok(((), vec![set_required(setting)]))).expect("a note");
            site
        };
        let (sites, counts) = ((0..count as usize).map(site).collect(), Counts { nodes: count, ..Counts::default() });
        let (backups, events, epochs) = Default::default();
        let attacks = Attack::ALL.to_vec();
        World { random, now_ms: 1_000_000, sites, backups, attacks, has_liars, events, epochs, counts }
    }

    fn step(&mut self, may_impersonate: bool) -> Result<(), Failure> {
        self.now_ms += self.random.below(2_000);
        let at = self.random.index(self.sites.len());
        let other = (at + 1 + self.random.index(self.sites.len() - 1)) % self.sites.len();
        match self.random.below(100) {
            0..35 => self.write(at),
            35..80 => return self.exchange(at, other),
            80..84 => {
                self.counts.hit("events wait for their time");
                self.sites[at].store.contents().bounds.stamp_max = Hlc::new(self.now_ms, 0).expect("a stamp");
            }
            _ if self.sites[at].release == Release::Old => {
                self.counts.hit("update");
                self.sites[at].release = Release::Updated;
            }
            84..88 => {
                self.counts.hit("key changed");
                self.sites[at].change_key();
            }
            88..92 if self.has_liars => self.backups.push(self.sites[at].clone()),
            92..97 => self.restore(),
            _ if self.has_liars && may_impersonate => {
                self.counts.hit("key invented");
                let impostor = Site::new(at, self.random.bits(), Release::New);
                impostor.write(self.now_ms, 0, &STREAMS);
                Link::default().stick(&impostor, &self.sites[other]).map_err(held_up)?;
                return self.check(&self.sites[other]);
            }
            _ => {}
        }
        Ok(())
    }

    fn write(&mut self, at: usize) {
        let (transactions, events) = *self.random.pick(&[(1, 1), (1, 1), (2, 3), (3, 2), (1, 6), (5, 1), (40, 4)]);
        let (site, lane) = (&self.sites[at], self.random.below(5) as u16 / 4);
        for _ in 0..transactions {
            let streams: Vec<&str> = (0..events).map(|_| STREAMS[usize::from(self.random.percent(20))]).collect();
            let dots = site.write(self.now_ms, lane, &streams);
            let contents = site.store.contents();
            let greatest = contents.events[&dots[events - 1]].hlc;
            for event in dots.iter().map(|dot| contents.events[dot].clone()) {
                let last = dots.iter().rfind(|dot| dot.stream == event.dot.stream).expect("the event itself");
                self.epochs.insert(event.epoch_id(), contents.epochs[&event.epoch_id()].clone());
                self.events.insert(event.dot, Written { event, ends: (greatest, *last) });
            }
        }
        self.counts.transactions += transactions;
        self.counts.events += transactions * events as u64;
    }

    fn restore(&mut self) {
        let Some(backup) = self.backups.pop() else { return };
        self.counts.hit("restore");
        backup.store.contents().identity.run = Run::new(self.random.between(1, 1 << 40)).expect("a run");
        backup.state.borrow_mut().random = self.random.part();
        let at = self.sites.iter().position(|site| site.id == backup.id).expect("its site");
        self.sites[at] = backup;
    }

    fn exchange(&mut self, from: usize, to: usize) -> Result<(), Failure> {
        let World { random, counts, .. } = self;
        let (relay, receiver) = (&self.sites[from], &self.sites[to]);
        let lie = (self.has_liars && random.percent(50)).then(|| *random.pick(&self.attacks));
        let streams = if random.percent(20) { Filter::parse(&STREAMS[..1]).expect("a name") } else { Filter::all() };
        let (bundle_bytes, calls_max, way) = (*random.pick(&BUNDLE_BYTES), random.between(3, 40), random.below(5));
        counts.connections += 1;
        let alter = Box::new(|bundle: &mut _| {
            counts.bundles += 1;
            if let Some((attack, name)) = lie.filter(|_| random.percent(60))
                && attack.strike(relay, bundle).is_some()
            {
                counts.hit(name);
            }
        });
        let mut link = Link { streams, accept: Accept::Any, bundle_bytes, calls_max, alter };
        let exchanged = match way {
            0 if bundle_bytes > BUNDLE_BYTES[0] => link.stick(relay, receiver).map(drop),
            1 | 2 => link.session(relay, receiver, self.now_ms),
            _ => link.session(receiver, relay, self.now_ms),
        };
        drop(link);
        exchanged.or_else(|error| if lie.is_some() { Ok(()) } else { Err(held_up(error)) })?;
        self.check(relay).and_then(|()| self.check(receiver))
    }

    /// Runs honest sessions along the row of sites, and back.
    fn exchange_all(&self) -> Result<(), Failure> {
        let mut pairs = self.sites.windows(2).chain(self.sites.windows(2).rev());
        pairs.try_for_each(|pair| Link::default().session(&pair[0], &pair[1], self.now_ms)).map_err(held_up)
    }

    fn come_to_rest(&mut self) -> Result<(), Failure> {
        for site in &mut self.sites {
            site.release = if self.has_liars { Release::New } else { Release::Updated };
            site.store.contents().bounds.stamp_max = Hlc::MAX;
            site.apply(&Origin { peer: String::new(), accept: Accept::Any }, Default::default()).expect("memory");
        }
        // A declaration travels with an event, and a relay passes it on once it has all signatures.
        for _ in 0..if self.has_liars { 1 } else { self.sites.len() } {
            (0..self.sites.len()).for_each(|at| self.write(at));
            self.exchange_all()?;
            self.exchange_all()?;
        }
        let new = Site { keeps_parts: true, ..Site::new(self.sites.len(), self.random.bits(), Release::New) };
        let mut link = Link { bundle_bytes: *self.random.pick(&BUNDLE_BYTES[1..]), ..Link::default() };
        link.session(&new, self.random.pick(&self.sites), self.now_ms).map_err(held_up)?;
        for site in self.sites.iter().chain([&new]) {
            self.check(site)?;
            if site.held() != new.held() || !site.store.contents().pending.is_empty() {
                return Err(Failure::new(ARRIVES, format!("{}: {} {}", site.id, site.health(), new.health())));
            }
            if !self.has_liars && !site.state.borrow().evidence.is_empty() {
                return Err(Failure::new("no honest relay is accused", site.state.borrow().evidence.join(" ")));
            }
        }
        match new.health() {
            health if health == "OK No key has a problem." => Ok(()),
            health => Err(Failure::new("all signatures arrive in the end", health)),
        }
    }

    fn check(&self, site: &Site) -> Result<(), Failure> {
        let fail = |property, what: &dyn std::fmt::Debug| Err(Failure::new(property, format!("{}: {what:?}", site.id)));
        let (mut lasts, contents) = (Vec::new(), site.store.contents());
        for (dot, event) in &contents.events {
            match self.events.get(dot).filter(|written| written.event == *event) {
                None => return fail("an event is as its author wrote it", event),
                Some(Written { ends: (greatest, last), .. }) if last == dot => {
                    lasts.push((event.transaction(), event.hlc, *greatest));
                }
                Some(written) if contents.events.contains_key(&written.ends.1) => {}
                Some(_) => return fail("a transaction is whole in each lane", dot),
            }
        }
        if let Some(epoch) = contents.epochs.iter().find(|(epoch, clock)| self.epochs.get(epoch) != Some(clock)) {
            return fail("an epoch is as its author drew it", &epoch);
        }
        drop(contents);
        for (id, last, greatest) in lasts {
            if site.spans(id.site, id.run, &[id.xact].into()).expect("memory").pop().map_or(last, |span| span.1)
                != greatest
            {
                return fail("a transaction ends where its author ended it", &id);
            }
        }
        Ok(())
    }
}
