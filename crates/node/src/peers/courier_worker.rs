//! The thread of a courier peer, which schedules and runs its rounds.

use crate::peers::courier_sync::{CourierSync, CourierSyncError, Round};
use crate::peers::inbox::{Event, Inbox};
use crate::peers::now_ms;
use crate::peers::state::{Phase, States};
use gundb_core::quantity;
use gundb_replication::SharedStore;
use std::time::{Duration, Instant};

/// Delay after a commit, to collect more commits for a cheap round.
pub(super) const GATHERS: Duration = Duration::from_millis(500);

/// Parameters of a courier peer's thread.
pub(super) struct CourierWorker {
    pub(super) name: String,
    pub(super) store: SharedStore,
    pub(super) states: States,
    pub(super) inbox: Inbox,
    /// Time between rounds.
    pub(super) interval: Duration,
    /// True if a commit triggers a round soon, rather than waiting for the next one.
    pub(super) is_prompt: bool,
}

impl CourierWorker {
    /// Runs until it is stopped.
    pub(super) fn run(self, mut courier_sync: CourierSync) {
        let mut next = Instant::now();
        loop {
            match self.inbox.take(Some(next)) {
                Some(Event::Stop) => return,
                Some(Event::SyncNow) => next = Instant::now(),
                Some(Event::News) if self.is_prompt => next = next.min(Instant::now() + GATHERS),
                Some(Event::Configuration(configuration)) => courier_sync.renew(configuration),
                Some(_) => {}
                None => {
                    let goes_on = self.round(&mut courier_sync);
                    next = Instant::now() + if goes_on { Duration::ZERO } else { self.interval };
                }
            }
        }
    }

    /// Runs one round. Returns true if more should be written at once.
    fn round(&self, courier_sync: &mut CourierSync) -> bool {
        self.states.note(&self.name, |state| state.phase = Phase::Connecting);
        let made = courier_sync.round(&*self.store, now_ms());
        let (mut said, goes_on) = (None, made.as_ref().is_ok_and(|round| round.more && round.stopped.is_none()));
        self.states.note(&self.name, |state| {
            let before = state.error.take();
            match &made {
                Ok(round) => {
                    note(state, courier_sync, round);
                    state.error = trouble(round);
                }
                Err(error) => {
                    state.phase = Phase::Waiting;
                    state.synced = false;
                    state.error = Some(sentence(error));
                }
            }
            if state.error != before {
                said.clone_from(&state.error);
            }
        });
        if let Some(said) = said {
            eprintln!("gundb: courier of peer \"{}\": {said}", self.name);
        }
        goes_on
    }
}

fn note(state: &mut crate::peers::state::PeerState, courier_sync: &CourierSync, round: &Round) {
    state.phase = Phase::Connected;
    state.times += 1;
    state.synced = round.synced;
    state.unconfirmed = round.unconfirmed;
    state.waits.clone_from(&round.wrong_name);
    state.bytes_sent += round.put_bytes;
    state.bytes_received += round.taken_bytes;
    if let Some(word) = courier_sync.peer() {
        state.hear(word);
        state.hello_ms = word.now_ms;
        state.holds = word.clock.clone();
    }
}

/// Returns the problem of a round that otherwise succeeded.
pub(super) fn trouble(round: &Round) -> Option<String> {
    if let Some(fault) = &round.stopped {
        return Some(match fault.hint() {
            Some(hint) => format!("{fault}. {hint}"),
            None => fault.to_string(),
        });
    }
    if let Some(first) = round.counts.refused.first() {
        return Some(format!(
            "{} refused, the first: {first}",
            quantity(round.counts.refused.len() as u64, "transaction")
        ));
    }
    let Some(first) = round.useless.first() else { return round.withheld.clone() };
    Some(format!("{} could not be read, the first: {first}", quantity(round.useless.len() as u64, "bundle")))
}

/// Formats an error with its hint.
pub(super) fn sentence(error: &CourierSyncError) -> String {
    match error {
        CourierSyncError::Courier(fault) => match fault.hint() {
            Some(hint) => format!("{fault}. {hint}"),
            None => fault.to_string(),
        },
        other => other.to_string(),
    }
}
