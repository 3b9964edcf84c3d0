//! A site, which hides events as a database does when it stores them, and runs the upkeep that ships.

use std::cell::{Cell, RefCell};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::LazyLock;
use std::time::Duration;

use gundb_core::apply::{Verdict, Wait};
use gundb_core::definitions::ACKNOWLEDGED;
use gundb_core::forget::{self, LogMut, Order, Progress, Record, Request, is_order};
use gundb_core::members::{KnownSites, Members};
use gundb_core::milliseconds::DAY_MS;
use gundb_core::sync::message::Accept;
use gundb_core::{Dot, Event, Run, SiteId, StreamId};
use gundb_replication::memory::MemoryStore;
use gundb_replication::session::receiver::Delivery;
use gundb_replication::{Identity, Origin, StoreError};
use gundb_site::{Backend, Duty, Host, Outcome, Step, Upkeep};
use uuid::Uuid;

use super::{Mutation, RESTS};
use crate::Failure;
use crate::random::Random;
use crate::site::{PACE, Release, Site};

pub const STREAM_NAME: &str = "patients";
pub static STREAM: LazyLock<StreamId> = LazyLock::new(|| StreamId::of_name(STREAM_NAME));
const SKEW_MS_MAX: u64 = 20_000;
/// Rounds within which all that is due must be done.
const ROUNDS_MAX: usize = 300;

/// The state of a site that only forgetting reads.
#[derive(Clone, Default)]
pub struct Forgetting {
    /// False if the site stores orders like other events.
    pub is_on: bool,
    /// The waiting time of orders, if it is not the default.
    pub after_ms: Option<u64>,
    /// The ids of the site's own definitions are derived from this one.
    pub id_namespace: Uuid,
    pub originals: BTreeMap<Dot, Event>,
    pub records: BTreeMap<(Uuid, SiteId), Record>,
    /// The orders that name each id, in the sequence of their arrival.
    pub names: BTreeMap<Uuid, Vec<Uuid>>,
    /// Events that were delivered and that core has not been told of.
    pub arrivals: RefCell<Vec<Arrival>>,
    /// Events that were committed and that the oracle has not been told of.
    pub written: Vec<Event>,
    /// Start and events of the open transaction.
    pub open: Option<(u64, Vec<Event>)>,
    /// Time of the next upkeep.
    pub wakes_ms: Option<u64>,
    /// True if the stream or its originals have changed since they were checked.
    pub has_changed: bool,
    /// True if the site speaks protocol 1, and passes over orders.
    pub is_old: bool,
    pub shortens_without_order: bool,
    /// True while the faults that are planted in the upkeep strike.
    pub is_in_upkeep: Cell<bool>,
    pub mutation: Option<Mutation>,
    pub history: History,
}

/// An event that was delivered.
#[derive(Clone)]
pub struct Arrival {
    pub event: Event,
    pub is_new: bool,
    pub is_trusted: bool,
}

/// Facts about a site's disk that only the checks read.
#[derive(Clone, Default)]
pub struct History {
    pub came_shortened: BTreeSet<Dot>,
    /// Ids of which an order had less when it arrived than when it was given.
    pub came_cut: BTreeSet<Uuid>,
    /// Time at which each id was first named here.
    pub named_ms: BTreeMap<Uuid, u64>,
    pub has_approved: bool,
}

impl Site {
    /// Returns a site that carries out orders, and does not sign.
    pub fn with_orders(number: usize, random: &mut Random, mutation: Option<Mutation>) -> Site {
        let site = Site::new(number, 0, Release::Old);
        Site {
            store: MemoryStore::new(Identity { site: site.id, run: run(random), name: String::new() }, &[STREAM_NAME]),
            now_ms: 100 * DAY_MS + random.below(SKEW_MS_MAX),
            forgetting: Forgetting { is_on: true, mutation, ..Forgetting::default() },
            ..site
        }
    }

    pub fn restart(&mut self, random: &mut Random) {
        self.store.contents().identity.run = run(random);
        self.forgetting.open = None;
        self.wake();
    }

    pub fn wake(&mut self) {
        self.note_news(*STREAM);
    }

    fn note_news(&mut self, stream: StreamId) {
        self.forgetting.wakes_ms = Some(0);
        if stream == *STREAM {
            self.forgetting.has_changed = true;
        }
    }

    pub fn has(&self, mutation: Mutation) -> bool {
        self.forgetting.mutation == Some(mutation)
    }

    pub fn uncommitted(&self) -> impl Iterator<Item = &Event> {
        self.forgetting.open.iter().flat_map(|(_, events)| events)
    }

    pub fn requests(&self) -> Vec<Request> {
        forget::requests(self.forgetting.records.values().cloned().collect())
    }

    /// Returns the requests that wait for the owner.
    pub fn hindered(&self) -> Vec<Request> {
        self.requests().into_iter().filter(|request| request.progress() >= Progress::Stopped).collect()
    }

    pub fn commit(&mut self, events: Vec<Event>) {
        for event in events {
            self.note_news(event.dot.stream);
            self.store.contents().insert(event.clone());
            self.forgetting.written.extend(self.forgetting.is_on.then_some(event));
        }
    }

    /// Applies a delivery, and notes its events for [`Site::absorb`].
    pub(crate) fn apply_with_orders(
        &self,
        origin: &Origin,
        mut delivery: Delivery,
    ) -> Result<Vec<Verdict>, StoreError> {
        let waiting = if self.has(Mutation::OrderBlocksItsRun) { self.take_blocked(&mut delivery) } else { 0 };
        let (before, mut arrivals) = (self.holds(), self.forgetting.arrivals.borrow_mut());
        let is_new = |event: &&Event| !before.covers(&event.dot);
        let is_trusted = origin.accept == Accept::Any;
        let arrival = |event: &Event| Arrival { event: event.clone(), is_new: is_new(&event), is_trusted };
        let delivered = delivery.transactions.iter().flat_map(|transaction| &transaction.events);
        arrivals.extend(delivered.filter(|event| !is_new(event)).map(arrival));
        let verdicts = self.take(origin, delivery)?;
        arrivals.extend(self.store.contents().events.values().filter(is_new).map(arrival));
        match verdicts.iter().find(|verdict| !matches!(verdict, Verdict::Take(_) | Verdict::Held)) {
            // In a fleet, events wait for their time, and forged ones are refused.
            Some(verdict) if self.peering.is_none() => Err(StoreError::Broken(format!("{verdict:?}").into())),
            _ => Ok([verdicts, vec![Verdict::Wait(Wait::Rules); waiting]].concat()),
        }
    }

    /// Takes the first order that names an unknown event out of a delivery, with the rest. Returns their number.
    fn take_blocked(&self, delivery: &mut Delivery) -> usize {
        let all = &mut delivery.transactions;
        let held = self.select(*STREAM, |_| true);
        let known = held.iter().chain(all.iter().flat_map(|one| &one.events)).map(|event| event.id).collect();
        let waits = |event: &Event| is_order(event) && !Order::read(event).ids().is_subset(&known);
        let first = all.iter().position(|transaction| transaction.events.iter().any(waits));
        all.split_off(first.unwrap_or(all.len())).len()
    }

    /// Learns of the orders that have arrived, and hides what they name. Returns the number of events that were
    /// shortened without an order and have now come whole.
    pub fn absorb(&mut self) -> Result<usize, Failure> {
        let (mut ids, mut filled, now_ms) = (BTreeSet::new(), 0, self.now_ms);
        for Arrival { event, is_new, is_trusted } in self.forgetting.arrivals.take() {
            self.note_news(event.dot.stream);
            ids.insert(event.id);
            if is_new && is_order(&event) {
                let is_trusted = is_trusted || event.dot.site == self.id || self.has(Mutation::EverybodyTrusted);
                ids.extend(forget::learn(self, &event, is_trusted, now_ms)?);
            } else if !is_new {
                filled += forget::fill_in(self, *STREAM, &[&event])?.len();
            }
        }
        self.hide(*STREAM, &ids).map(|()| filled)
    }

    /// Does all that is due. Returns the members and the requests as the site has seen them before it acknowledged.
    pub fn upkeep(&mut self, roll: &KnownSites, id_namespace: Uuid) -> Result<(Members, Vec<Request>), Failure> {
        self.known.clone_from(roll);
        self.forgetting.id_namespace = id_namespace;
        let written = self.forgetting.written.len();
        let mut worker = Watched { site: self, seen: None };
        for _ in 0..ROUNDS_MAX {
            let pause = Upkeep::new(PACE).run(Duty::Orders, &mut worker)?;
            if let Some(seen) = worker.seen.take().filter(|_| pause != Some(Duration::ZERO)) {
                let has_acknowledged = self.forgetting.written[written..].iter().any(|one| one.kind == ACKNOWLEDGED);
                let pause = if has_acknowledged { Some(Duration::ZERO) } else { pause };
                self.forgetting.wakes_ms = pause.map(|pause| self.now_ms + pause.as_millis() as u64);
                return Ok(seen);
            }
        }
        Err(Failure::new(RESTS, format!("{} is not done after {ROUNDS_MAX} rounds", self.id)))
    }

    /// Reads with the faults that are planted in the upkeep.
    pub(crate) fn as_upkeep<T>(&self, read: impl FnOnce() -> T) -> T {
        let before = self.forgetting.is_in_upkeep.replace(true);
        let value = read();
        self.forgetting.is_in_upkeep.set(before);
        value
    }
}

/// A host that notes what the site sees before it acknowledges, and lets the faults of the upkeep strike.
struct Watched<'a> {
    site: &'a mut Site,
    seen: Option<(Members, Vec<Request>)>,
}

impl Host for Watched<'_> {
    type Error = Failure;

    fn uptime(&self) -> Duration {
        Duration::from_millis(self.site.now_ms)
    }

    fn run(&mut self, step: &Step) -> Result<Option<Outcome>, Failure> {
        let is_acknowledging = matches!(step, Step::Acknowledge { .. });
        if is_acknowledging {
            let members = <Site as Backend>::members(self.site)?;
            let requests = <Site as Backend>::requests(self.site, &members)?;
            self.seen = Some((members, requests));
        }
        self.site.forgetting.is_in_upkeep.set(!is_acknowledging);
        let outcome = step.run(self.site);
        self.site.forgetting.is_in_upkeep.set(false);
        outcome.map(Some)
    }

    fn log(&mut self, _: &str) -> Result<(), Self::Error> {
        Ok(())
    }

    fn cut(&mut self, _: &[String]) -> Result<Duration, Failure> {
        Ok(Duration::MAX)
    }
}

fn run(random: &mut Random) -> Run {
    Run::new(random.between(1, 1 << 40)).expect("a run")
}
