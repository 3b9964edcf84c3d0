//! The worker as the host of the duties that all sites share. [`gundb_site::Upkeep`] has their timers.
//!
//! Must hold: no step runs before the extension's version has its tables.

use crate::catalog;
use crate::error::{Error, Failure, Result, state};
use crate::pg::boundary;
use crate::replication::keyring;
use crate::settings;
use crate::site::Site;
use crate::state::deferred::DeferredWork;
use crate::state::shared;
use crate::state::shared::DatabaseSlot;
use crate::worker::chore::chore;
use crate::worker::pass::{Chore, Pass};
use gundb_core::StreamId;
use gundb_core::stream_name::group_of;
use gundb_site::cutting::{Cutter, Cutting};
use gundb_site::{Duty, Host, Outcome, Pace, Step};
use std::collections::BTreeSet;
use std::time::{Duration, Instant};

/// Deleting takes at most a fifth of the worker's time.
const PACE: Pace = Pace {
    events_at_once: 10_000,
    rest_after_deleting: 4,
    pause_after_failure: Duration::ZERO,
    catching_up: Duration::from_secs(600),
};

pub struct Upkeep {
    duties: gundb_site::Upkeep,
    worker: Worker,
    forget_after_ms: u64,
}

struct Worker {
    started: Instant,
    cutter: Cutter,
}

impl Upkeep {
    pub fn new(now: Instant) -> Upkeep {
        Upkeep {
            duties: gundb_site::Upkeep::new(PACE),
            worker: Worker { started: now, cutter: Cutter::default() },
            forget_after_ms: settings::forget_after_ms(),
        }
    }
}

impl Chore for Upkeep {
    fn news(&mut self, pass: &Pass) -> Result<()> {
        let mine = pass.mine;
        self.duties.news(pass.streams());
        let scopes = pass.streams().iter().filter(|name| group_of(name).is_some());
        let scopes = BTreeSet::from_iter(scopes.map(|name| StreamId::of_name(name)));
        for (site, key) in mine.take_refused_keys().into_iter() {
            chore("note a refused key", || keyring::decide(|keys| gundb_trust::refused_key(keys, site, key)))?;
        }
        let forget_after_ms = settings::forget_after_ms();
        let is_changed = core::mem::replace(&mut self.forget_after_ms, forget_after_ms) != forget_after_ms;
        if is_changed || mine.deferred(DeferredWork::Orders).may_exist() {
            self.duties.wake(Duty::Orders);
        }
        // Only dropping a stream raises the floor of lanes. If its events come again, this site's own are missing.
        let may_lack_own = mine.lane_floor() > 0 && !scopes.is_empty();
        if pass.are_peers_changed || may_lack_own {
            self.duties.wake(Duty::Delivery);
        }
        // A scope that is granted later comes without a definition, and its rows wait for its cut.
        let awaits_cut = || scopes.iter().try_fold(false, |any, id| Ok(any || catalog::awaited_cut(*id)?.is_some()));
        if !scopes.is_empty() && chore("look for awaited cuts", awaits_cut)? == Some(true) {
            self.duties.wake(Duty::Retention);
        }
        Ok(())
    }

    fn next_at(&self, _: &DatabaseSlot) -> Option<Instant> {
        self.worker.started.checked_add(self.duties.next())
    }

    fn run(&mut self, _: &mut Pass) -> Result<()> {
        self.duties.run_due(&mut self.worker)
    }
}

impl Host for Worker {
    type Error = Failure;

    fn uptime(&self) -> Duration {
        self.started.elapsed()
    }

    fn run(&mut self, step: &Step) -> Result<Option<Outcome>> {
        if matches!(step, Step::FindOrders) {
            shared::database()?.deferred(DeferredWork::Orders).check(|| Ok(false))?;
        }
        let run = || is_ready_for(step.duty())?.then(|| step.run(&mut Site)).transpose();
        Ok(chore(&step.to_string(), run)?.flatten())
    }

    fn log(&mut self, line: &str) -> Result<()> {
        boundary::report(pgrx::PgLogLevel::LOG, Error::new(state::COMPLETED, format!("gundb: {line}")))
    }

    fn cut(&mut self, histories: &[String]) -> Result<Duration> {
        let step = |stream: &str, cutting: Cutting| {
            chore(&format!("cut the history of \"{stream}\""), || cutting.step(&mut Site, stream))
        };
        if histories.len() > 1 {
            chore("look for cuts of scopes", || self.cutter.skip_idle_scopes(&Site, histories))?;
        }
        self.cutter.run(histories, || self.started.elapsed(), step)
    }
}

/// Returns false while the database is being restored, or its extension is not updated yet.
fn is_ready_for(duty: Duty) -> Result<bool> {
    if catalog::find_extension()?.is_none() {
        return Ok(false);
    }
    Ok(match duty {
        Duty::Revocations | Duty::RevokedEvents => catalog::Feature::Keys.is_installed(),
        Duty::Orders => catalog::Feature::Forgetting.is_installed() && !catalog::is_being_restored()?,
        Duty::Retention | Duty::Deletion | Duty::Delivery => {
            catalog::Feature::Retention.is_installed() && !catalog::is_being_restored()?
        }
    })
}
