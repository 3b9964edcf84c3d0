//! A small network that creates events as sites do: lanes, runs, stamps, epochs, and ids accepted twice. The seed
//! determines everything.
//!
//! Sites apply any prefix of any lane of another site, in any order. So contexts are valid but not transitive, as with
//! open transactions.

use std::collections::BTreeMap;

use gundb_core::crdt::{Crdt, Gcounter, Replica};
use gundb_core::fold::{Appended, Contexts, Effect, EventPosition, Fold, Operation};
use gundb_core::*;
use uuid::Uuid;

use super::strategies;

/// SplitMix64 (Steele, Lea, Flood, 2014), which is good enough for choices.
pub struct Chance(pub u64);

impl Chance {
    pub fn next(&mut self) -> u64 {
        self.0 = self.0.wrapping_add(0x9e37_79b9_7f4a_7c15);
        let mut z = self.0;
        z = (z ^ (z >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
        z = (z ^ (z >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
        z ^ (z >> 31)
    }

    pub fn below(&mut self, end: usize) -> usize {
        (self.next() % end as u64) as usize
    }

    pub fn one_in(&mut self, n: usize) -> bool {
        self.below(n) == 0
    }

    pub fn shuffle<T>(&mut self, items: &mut [T]) {
        for at in (1..items.len()).rev() {
            items.swap(at, self.below(at + 1));
        }
    }
}

struct Site {
    id: SiteId,
    run: u64,
    epoch: u64,
    /// Events of other sites and of earlier runs that the site had applied when its current epoch began.
    applied: Clock,
    last: Hlc,
}

pub struct World {
    pub events: Vec<Appended>,
    pub contexts: Contexts,
}

pub const SITES: usize = 3;

/// The folds of the only view, each once.
pub fn folds() -> Vec<Fold> {
    Fold::all().collect()
}

fn numbers(chance: &mut Chance) -> Datum {
    const TEXTS: [&str; 8] = ["0.1", "0.2", "-0.3", "1", "12345678901234567890.123456789", "-7", "1e-20", "1e30"];
    Datum::Numeric(TEXTS[chance.below(TEXTS.len())].parse().unwrap())
}

fn texts(chance: &mut Chance) -> Datum {
    Datum::Text(["a", "b", "Ä", ""][chance.below(4)].into())
}

/// Values to compare writes by: numbers, times in several zones, and texts that are not times.
fn by(chance: &mut Chance) -> Datum {
    const TEXTS: [&str; 7] = [
        "2026-10-25T02:45:00+02:00",
        "2026-10-25T02:15:00+01:00",
        "2026-10-25 00:45Z",
        "2026-10-25T00:45:00.1Z",
        "2026-10-25T01:00:00",
        "2026-10-25",
        "noon",
    ];
    match chance.below(3) {
        0 => Datum::Numeric((chance.below(4) as i64).into()),
        _ => Datum::Text(TEXTS[chance.below(TEXTS.len())].into()),
    }
}

fn operations(fold: Fold, chance: &mut Chance, mark: EventPosition) -> Vec<Operation> {
    if chance.one_in(3) {
        return Vec::new();
    }
    let value = |chance: &mut Chance| (!chance.one_in(5)).then(|| texts(chance));
    match fold {
        Fold::Count => vec![Operation::Count],
        Fold::Sum | Fold::Avg | Fold::Min | Fold::Max => vec![Operation::Give(numbers(chance))],
        Fold::Lww | Fold::Fww => {
            vec![Operation::Write { by: Some(by(chance)), value: value(chance) }]
        }
        Fold::Bag | Fold::Greatest | Fold::Distinct => unreachable!("only queries have it"),
        Fold::List => (0..3).map(|_| Operation::Write { by: Some(by(chance)), value: value(chance) }).collect(),
        Fold::Mv => vec![Operation::Write { by: None, value: value(chance) }],
        Fold::Set | Fold::RwSet => match chance.below(7) {
            0..3 => vec![Operation::Add(texts(chance))],
            3..6 => vec![Operation::Remove(texts(chance))],
            _ => vec![Operation::Add(texts(chance)), Operation::Remove(texts(chance))],
        },
        Fold::Flag | Fold::DwFlag => vec![if chance.one_in(2) { Operation::Enable } else { Operation::Disable }],
        Fold::Map => match chance.below(3) {
            0 => vec![Operation::Drop { key: texts(chance) }],
            _ => vec![Operation::Put { key: texts(chance), value: Datum::Jsonb(chance.below(9).to_string()) }],
        },
        Fold::Merge => {
            let replica = Replica { site: mark.site, incarnation: 0 };
            let mut counter = Gcounter::default();
            counter.add(1 + chance.below(9) as u64, replica).unwrap();
            vec![Operation::Merge(Crdt::from(counter))]
        }
    }
}

impl World {
    pub fn new(seed: u64, size: usize, deletes: bool, same_ids: bool) -> World {
        let mut chance = Chance(seed);
        let stream = strategies::stream(1);
        let mut contexts = Contexts::new(stream);
        let mut sites: Vec<Site> = (0..SITES)
            .map(|at| Site { id: strategies::site(at as u8), run: 1, epoch: 0, applied: Clock::new(), last: Hlc::MIN })
            .collect();
        for site in &sites {
            contexts.insert(epoch(site), Clock::new());
        }
        let mut heads: BTreeMap<(SiteId, Lane), Vec<EventPosition>> = BTreeMap::new();
        let mut events: Vec<Appended> = Vec::new();
        while events.len() < size {
            let at = chance.below(SITES);
            match chance.below(10) {
                0 if chance.one_in(3) => restart(&mut sites[at], &heads, &mut contexts, &mut chance),
                0..4 => apply(&mut sites[at], &heads, &mut contexts, &mut chance),
                _ => {
                    let site = &mut sites[at];
                    let now = chance.below(40) as u64;
                    site.last = Hlc::tick(site.last, now).unwrap();
                    let lane = strategies::lane(site.run, chance.below(2) as u16);
                    let head = heads.entry((site.id, lane)).or_default();
                    let mark = EventPosition {
                        hlc: site.last,
                        site: site.id,
                        lane,
                        seq: 1 + head.len() as u64,
                        epoch: site.epoch,
                    };
                    head.push(mark);
                    let effect = if deletes && chance.one_in(6) {
                        Effect::Delete
                    } else {
                        Effect::Fold(folds().into_iter().map(|fold| operations(fold, &mut chance, mark)).collect())
                    };
                    let fresh = Uuid::from_u128(u128::from(chance.next()));
                    // An id that another run has accepted and that this one does not hold.
                    let other = events.iter().rev().find(|other| {
                        let foreign = (other.mark.site, other.mark.lane.run()) != (site.id, lane.run());
                        foreign && !site.applied.covers(&other.mark.dot(stream))
                    });
                    let id = match other {
                        Some(other) if same_ids && chance.one_in(3) => other.id,
                        _ => fresh,
                    };
                    events.push(Appended { id, mark, effect });
                }
            }
        }
        World { events, contexts }
    }
}

fn epoch(site: &Site) -> Epoch {
    Epoch { site: site.id, run: Run::new(site.run).unwrap(), number: site.epoch }
}

fn apply(
    site: &mut Site,
    heads: &BTreeMap<(SiteId, Lane), Vec<EventPosition>>,
    contexts: &mut Contexts,
    chance: &mut Chance,
) {
    let foreign: Vec<_> =
        heads.iter().filter(|((id, lane), _)| (*id, lane.run().number()) != (site.id, site.run)).collect();
    if foreign.is_empty() {
        return;
    }
    for _ in 0..=chance.below(2) {
        let (_, marks) = foreign[chance.below(foreign.len())];
        let mark = marks[chance.below(marks.len())];
        site.applied.advance(&mark.dot(strategies::stream(1)));
        site.last = site.last.max(mark.hlc);
    }
    site.epoch += 1;
    contexts.insert(epoch(site), site.applied.clone());
}

/// Starts a new run, which may have lost the end of its lanes.
fn restart(
    site: &mut Site,
    heads: &BTreeMap<(SiteId, Lane), Vec<EventPosition>>,
    contexts: &mut Contexts,
    chance: &mut Chance,
) {
    for ((id, lane), marks) in heads {
        let kept = chance.below(marks.len() + 1);
        if *id == site.id && lane.run().number() == site.run && kept > 0 {
            site.applied.advance(&marks[kept - 1].dot(strategies::stream(1)));
        }
    }
    site.run += 1;
    site.epoch = 0;
    contexts.insert(epoch(site), site.applied.clone());
}
