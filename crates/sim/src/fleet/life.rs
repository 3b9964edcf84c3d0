//! The features and the steps that a seed draws.

use std::collections::BTreeSet;

use gundb_core::milliseconds::DAY_MS;

use super::{Fleet, HOUR_MS, HUB, Mutation, STREAM, TABLE};
use crate::{Counts, Failure};

/// Lengths of runs. A step takes four hours on average.
const STEPS: [usize; 4] = [30, 40, 50, 70];
const SITES_MAX: usize = 5;
/// Index of the only site besides the hub that invites others.
const SHOP: usize = 1;
/// Chance that a run has a feature.
const FEATURE_PERCENT: u64 = 75;
/// Periods for which sites keep events, by their distance from the hub.
const KEEP_DAYS: [[u64; 2]; 3] = [[2, 4], [2, 3], [1, 2]];
const KEYS: [&str; 3] = ["anna", "ben", "carl"];

/// Something that happens in some runs and not in others. All runs have signatures, admission and reports.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Feature {
    Forgetting,
    Retention,
    Cuts,
    /// Relays alter the events of others on sticks.
    Lies,
    KeyChanges,
    Revocation,
    Restores,
    WrongClocks,
}

impl Feature {
    /// All features, with their names.
    pub const ALL: [(Feature, &str); 8] = [
        (Feature::Forgetting, "run with forgetting"),
        (Feature::Retention, "run with retention"),
        (Feature::Cuts, "run with cuts"),
        (Feature::Lies, "run with lies"),
        (Feature::KeyChanges, "run with key changes"),
        (Feature::Revocation, "run with revocation"),
        (Feature::Restores, "run with restores"),
        (Feature::WrongClocks, "run with wrong clocks"),
    ];
}

struct Life {
    fleet: Fleet,
    features: BTreeSet<Feature>,
    /// Index of the only site whose clock may be wrong. Several could vouch for each other's time.
    clockless: usize,
}

/// Runs a seed.
pub fn run(seed: u64, mutation: Option<Mutation>, traces: bool) -> Result<Counts, Failure> {
    let mut fleet = Fleet::new(seed, mutation, traces);
    let mut features = BTreeSet::new();
    for (feature, name) in Feature::ALL {
        if fleet.random.percent(FEATURE_PERCENT) {
            features.insert(feature);
            fleet.hit(HUB, name);
        }
    }
    let mut life = Life { clockless: fleet.random.index(SITES_MAX - 1), fleet, features };
    life.begin()?;
    (0..*life.fleet.random.pick(&STEPS)).try_for_each(|_| life.step())?;
    life.fleet.come_to_rest()?;
    Ok(life.fleet.counts)
}

impl Life {
    fn has(&self, feature: Feature) -> bool {
        self.features.contains(&feature)
    }

    fn begin(&mut self) -> Result<(), Failure> {
        if self.has(Feature::Cuts) {
            self.fleet.track_table()?;
        }
        self.retain(HUB, 30)?;
        self.fleet.add(HUB, true)?;
        self.fleet.sync(SHOP)?;
        self.retain(SHOP, 50)?;
        self.add_device()
    }

    /// Adds a device, which may not meet its inviter for days.
    fn add_device(&mut self) -> Result<(), Failure> {
        let fleet = &mut self.fleet;
        let (inviter, is_trusted) = (fleet.random.index(SHOP + 1), fleet.random.percent(20));
        let at = fleet.add(inviter, is_trusted)?;
        if fleet.random.percent(30) {
            self.go_away(at);
        }
        self.retain(at, 70)
    }

    fn go_away(&mut self, at: usize) {
        let until_ms = self.fleet.now_ms + self.fleet.random.between(DAY_MS, 6 * DAY_MS);
        let node = &mut self.fleet.nodes[at];
        node.away_until_ms = node.away_until_ms.max(until_ms);
        self.fleet.hit(at, "away");
    }

    /// Sets a retention with this chance, and else ends it.
    fn retain(&mut self, at: usize, percent: u64) -> Result<(), Failure> {
        if !self.has(Feature::Retention) {
            return Ok(());
        }
        let fleet = &mut self.fleet;
        let keep_ms = *fleet.random.pick(&KEEP_DAYS[at.min(SHOP + 1)]) * DAY_MS;
        let keeper = fleet.nodes[at].inviter.filter(|_| fleet.random.percent(60));
        let keep_ms = fleet.random.percent(percent).then_some(keep_ms);
        if self.features.contains(&Feature::Cuts) && fleet.random.percent(70) {
            fleet.retain(at, TABLE, keep_ms, keeper)?;
        }
        fleet.retain(at, STREAM, keep_ms, keeper).map(drop)
    }

    fn step(&mut self) -> Result<(), Failure> {
        let most_ms = *self.fleet.random.pick(&[HOUR_MS, HOUR_MS, 6 * HOUR_MS, DAY_MS]);
        let pause_ms = self.fleet.random.between(60_000, most_ms);
        self.fleet.pass(pause_ms);
        let at = self.fleet.random.index(self.fleet.nodes.len());
        self.act(at)?;
        if self.fleet.random.percent(60) {
            let at = 1 + self.fleet.random.index(self.fleet.nodes.len() - 1);
            self.meet(at)?;
        }
        for at in 0..self.fleet.nodes.len() {
            // A device is not always on.
            if self.fleet.random.percent(50) {
                self.fleet.work(at)?;
            }
        }
        Ok(())
    }

    fn act(&mut self, at: usize) -> Result<(), Failure> {
        let (choice, key) = (self.fleet.random.below(100), *self.fleet.random.pick(&KEYS));
        match choice {
            0..7 if self.has(Feature::Forgetting) => self.fleet.forget(at, key)?,
            7..11 => self.retain(at, 70)?,
            11..18 if self.has(Feature::Restores) => self.fleet.back_up(at),
            18..24 if self.has(Feature::Restores) => self.fleet.restore(at),
            24..29 if self.has(Feature::Revocation) && at > SHOP && self.fleet.ledger.revoked.is_empty() => {
                let by = self.fleet.nodes[at].inviter.filter(|_| self.fleet.random.percent(50));
                self.fleet.revoke(by.unwrap_or(HUB), at)?;
            }
            29..41 if self.has(Feature::WrongClocks) && at == self.clockless => self.set_clock(at),
            41..44 if self.has(Feature::KeyChanges) => self.fleet.change_key(at),
            44..49 if self.fleet.nodes.len() < SITES_MAX => self.add_device()?,
            49..51 if at != HUB => self.go_away(at),
            51..53 => self.fleet.restart(at),
            53..58 => self.fleet.attend(at)?,
            58 if at > SHOP && self.fleet.ledger.is_untroubled() => self.fleet.retire(HUB, at)?,
            75.. if self.has(Feature::Cuts) => self.fleet.add_to_stock(at),
            _ => {
                let count = *self.fleet.random.pick(&[1, 1, 2, 4]);
                self.fleet.write(at, key, count)?;
            }
        }
        self.fleet.observe(at)
    }

    fn set_clock(&mut self, at: usize) {
        let fleet = &mut self.fleet;
        let error_ms = fleet.random.between(60_000, 3 * DAY_MS).cast_signed();
        let (skew_ms, what) = match fleet.random.below(4) {
            _ if fleet.nodes[at].skew_ms != 0 => (0, "clock set right"),
            0 => (-fleet.now_ms.cast_signed(), "clock in 1970"),
            1 => (-error_ms, "clock behind"),
            _ => (error_ms, "clock ahead"),
        };
        fleet.set_clock(at, skew_ms);
        fleet.hit(at, what);
    }

    /// Lets a site exchange with its inviter, over a line that may break, or by a stick.
    fn meet(&mut self, at: usize) -> Result<(), Failure> {
        let has_liars = self.has(Feature::Lies);
        let fleet = &mut self.fleet;
        match fleet.random.below(100) {
            _ if fleet.now_ms < fleet.nodes[at].away_until_ms => Ok(()),
            0..15 => fleet.carry_stick(at, has_liars),
            15..35 => {
                let calls_max = fleet.random.between(2, 8);
                fleet.session(at, calls_max).map(drop)
            }
            _ => fleet.sync(at).map(drop),
        }
    }
}
