//! Cuts of a tracked table's history at 3 to 5 sites. These drop old events, join with holes, crash within a cut, and
//! take over as the closing site. The filter of one site may keep the table out.
//!
//! Half of the runs are *troubled*: sites are restored, a retired one returns, and new ones write before they have
//! caught up. Sites must still agree then, but their rows need not be those that all events give.
//!
//! | file | contents |
//! |---|---|
//! | `events.rs` | all events of the table, and the rows that some of them give |
//! | `users.rs` | writes, reverts and yields |
//! | `worker.rs` | the steps of cuts with their crashes; dropping |
//! | `exchange.rs` | pages between two sites |
//! | `check.rs` | the properties |

mod check;
mod events;
mod exchange;
mod users;
mod worker;

use std::collections::BTreeMap;
use std::sync::LazyLock;

use gundb_core::definitions::TABLE_TRACKED;
use gundb_core::hole::Hole;
use gundb_core::log::NewEvent;
use gundb_core::retention::{Closing, uncovered};
use gundb_core::tracked::Cut;
use gundb_core::{Clock, Run, StreamId};
use gundb_site::cutting::Cutter;
use uuid::Uuid;

use crate::random::Random;
use crate::retention::{STREAM, lanes};
use crate::signatures::{Release, Site};
use crate::tables::schema::{Key, Table};
use crate::{Counts, Failure};
pub use check::{CHANGES_NO_ROW, FOLD_OF_ALL};
use events::Events;

static TABLE: LazyLock<StreamId> = LazyLock::new(|| StreamId::of_name(STREAM));
/// Lengths of runs. Most are short, since the cost of a step grows with the number of events.
const STEPS: [usize; 4] = [60, 60, 80, 130];
const SITES_MAX: usize = 5;
const HOUR_MS: u64 = 3_600_000;
/// Age from which on events are final. A step takes half an hour on average.
const AFTER_MS: u64 = 6 * HOUR_MS;
/// Index of the first closing site, which is also the only keeper.
const HUB: usize = 0;
/// Index of the site that may be retired. Those before it may close the history.
const TABLET: usize = 2;

/// A fault that is planted to show that a check catches it.
#[derive(Debug, Clone, Copy, PartialEq, Eq, clap::ValueEnum)]
pub enum Mutation {
    /// Events in closed history can be reverted
    OldEventsReverted,
    /// A carried row ignores the reverts and yields that its cut does not cover
    LaterRevertsIgnored,
    /// A cut does not end earlier when a later event tells covered ones apart
    CutNotLowered,
    /// A cut waits for no acknowledgement
    MembersNotAwaited,
}

/// A site with its work on cuts. A clone of it serves as a backup.
#[derive(Clone)]
struct Node {
    site: Site,
    cutter: Cutter,
    /// The id of the last cut that it has taken up again from its draft.
    resumed: Option<Uuid>,
    /// False if its filter keeps the table out.
    takes_table: bool,
    /// True once it has had all events of the hub.
    has_caught_up: bool,
}

impl Node {
    fn cut(&self) -> Option<&Cut> {
        self.site.retention.rows_cut.as_ref()
    }

    fn held(&self) -> Clock {
        self.site.holds().restrict_to_streams(|stream| stream == *TABLE)
    }

    fn holes(&self) -> Vec<Hole> {
        self.site.store.contents().holes.values().copied().collect()
    }

    fn is_complete(&self) -> bool {
        uncovered(self.cut(), &self.holes()).is_none()
    }
}

struct World {
    random: Random,
    now_ms: u64,
    keys: Key,
    nodes: Vec<Node>,
    backup: Option<(usize, Node)>,
    /// The tablet meets no site before this time.
    away_until_ms: u64,
    events: Events,
    /// The rows that a site has shown, by the digest of its clock and the id of its cut.
    shown: BTreeMap<([u8; 16], Uuid), Table>,
    is_troubled: bool,
    /// True if two cuts may have been made without knowledge of each other.
    may_fork: bool,
    mutation: Option<Mutation>,
    traces: bool,
    counts: Counts,
}

/// Runs a seed.
pub fn run(seed: u64, mutation: Option<Mutation>, traces: bool) -> Result<Counts, Failure> {
    let mut random = Random::new(seed);
    let mut world = World {
        keys: random.between(1, 3),
        is_troubled: random.percent(50),
        random,
        now_ms: 1_000 * HOUR_MS,
        nodes: Vec::new(),
        backup: None,
        away_until_ms: 0,
        events: Events::new(),
        shown: BTreeMap::new(),
        may_fork: false,
        mutation,
        traces,
        counts: Counts::default(),
    };
    world.begin()?;
    (0..*world.random.pick(&STEPS)).try_for_each(|_| world.step())?;
    world.come_to_rest()?;
    Ok(world.counts)
}

impl World {
    fn hit(&mut self, at: usize, what: &'static str) {
        self.counts.hit(what);
        if self.traces {
            println!("{} site{at}: {what}; {}", self.now_ms, lanes(&self.nodes[at].site));
        }
    }

    fn pass(&mut self, ms: u64) {
        self.now_ms += ms;
        self.counts.simulated_ms += ms;
        self.nodes.iter_mut().for_each(|node| node.site.now_ms = self.now_ms);
    }

    fn begin(&mut self) -> Result<(), Failure> {
        self.add_node(true);
        self.hit(HUB, if self.is_troubled { "run with trouble" } else { "run without trouble" });
        let (kind, key) = (TABLE_TRACKED.to_owned(), Some(STREAM.to_owned()));
        self.nodes[HUB].site.append_definition(NewEvent {
            id: Uuid::nil(),
            kind,
            key,
            data: "{}".into(),
            meta: "{}".into(),
        });
        self.act(HUB);
        self.close_history(HUB);
        (HUB..TABLET).try_for_each(|_| self.join(true, usize::MAX))
    }

    fn add_node(&mut self, takes_table: bool) {
        let at = self.nodes.len();
        let mut site = Site::new(at, self.random.bits(), Release::Old);
        site.now_ms = self.now_ms;
        site.table.mutation = self.mutation;
        self.nodes.iter().take(1).for_each(|hub| site.known = hub.site.known.clone());
        let (percent, keep_ms) =
            if at == HUB { (20, 4 * AFTER_MS) } else { (80, self.random.between(1, 4) * AFTER_MS) };
        let keeper = self.nodes.first().filter(|_| self.random.percent(75)).map(|hub| hub.site.id);
        site.retain((takes_table && self.random.percent(percent)).then_some(keep_ms), keeper).expect("a valid setting");
        self.nodes.push(Node { site, cutter: Cutter::default(), resumed: None, takes_table, has_caught_up: at == HUB });
        self.counts.nodes += 1;
    }

    /// Adds a site, which gets at most so many events from the hub at first.
    fn join(&mut self, takes_table: bool, events_max: usize) -> Result<(), Failure> {
        let at = self.nodes.len();
        self.add_node(takes_table);
        self.hit(at, if takes_table { "join" } else { "join without the table" });
        self.meet(HUB, at, events_max)
    }

    fn close_history(&mut self, at: usize) {
        let node = &self.nodes[at];
        let closing =
            Closing { stream: STREAM.to_owned(), after_ms: Some(AFTER_MS), has_events: !node.held().is_empty() };
        node.site.append_definition(closing.event(Uuid::nil()));
        self.may_fork |= at != HUB;
    }

    fn restart(&mut self, at: usize) {
        self.nodes[at].cutter = Cutter::default();
        self.nodes[at].site.store.contents().identity.run = Run::new(self.random.between(1, 1 << 40)).expect("a run");
    }

    fn step(&mut self) -> Result<(), Failure> {
        let (pause_ms, count) = (self.random.between(1, HOUR_MS), self.nodes.len());
        self.pass(pause_ms);
        let at = self.random.index(count);
        let other = (at + 1 + self.random.index(count - 1)) % count;
        let is_cut_off = self.now_ms < self.away_until_ms && [at, other].contains(&TABLET);
        let events_max = if self.random.percent(20) { self.random.index(4 * count) + 1 } else { usize::MAX };
        match self.random.below(100) {
            0..58 => self.act(at),
            58..82 if !is_cut_off => return self.meet(other, at, events_max),
            82..90 => return self.drop_old(at),
            90..92 if count < SITES_MAX && self.nodes[HUB].cut().is_some() => {
                return self.join(true, events_max);
            }
            92 if count < SITES_MAX && self.random.percent(20) => return self.join(false, events_max),
            93 if at < TABLET => {
                self.close_history(at);
                self.hit(at, "closed anew");
            }
            94.. if self.is_troubled => self.make_trouble(at),
            _ => {}
        }
        Ok(())
    }

    fn make_trouble(&mut self, at: usize) {
        if self.away_until_ms == 0 && self.random.percent(25) {
            let tablet = self.nodes[TABLET].site.id;
            self.away_until_ms = self.now_ms + self.random.between(2, 5) * AFTER_MS;
            self.nodes.iter_mut().for_each(|node| node.site.known.retired = [tablet].into());
            self.hit(TABLET, "retired");
        } else if let Some((at, mut backup)) = self.backup.take_if(|_| self.random.percent(30)) {
            backup.site.known = self.nodes[at].site.known.clone();
            self.nodes[at] = backup;
            self.may_fork |= at == HUB;
            self.restart(at);
            self.hit(at, "restore");
        } else if self.backup.is_none() {
            self.backup = Some((at, self.nodes[at].clone()));
        }
    }

    /// Lets one site send to another, which acknowledges and answers.
    fn meet(&mut self, from: usize, to: usize, events_max: usize) -> Result<(), Failure> {
        for (from, to) in [(from, to), (to, from)] {
            self.send(from, to, events_max)?;
            self.work(to)?;
        }
        Ok(())
    }

    /// Lets all sites exchange and accept their gaps, until they hold the same events.
    fn come_to_rest(&mut self) -> Result<(), Failure> {
        self.pass(HOUR_MS);
        let holders = Vec::from_iter((0..self.nodes.len()).filter(|at| self.nodes[*at].takes_table));
        for _ in 0..SITES_MAX {
            for &to in &holders {
                (0..self.nodes.len()).try_for_each(|from| self.send(from, to, usize::MAX))?;
                if self.nodes[to].holes().iter().any(|hole| !hole.is_taken()) && self.nodes[to].site.accept_gap() {
                    self.hit(to, "gap accepted");
                }
            }
        }
        holders.into_iter().try_for_each(|at| {
            self.follow(at)?;
            self.check_at_rest(at)
        })
    }
}
