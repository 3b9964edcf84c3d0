//! The duties of a site: when each is due, and in which order it takes its steps.
//!
//! Invariants: each stream has its own transactions, and its failure stops nothing else. Looking for work takes at
//! most a twentieth of the host's time for each duty. A duty that has work left rests too, so peers are served between.

use std::collections::{BTreeMap, VecDeque};
use std::time::Duration;

use gundb_core::quantity;
use gundb_core::stream_name::SYSTEM_STREAM;

use crate::dropping::Deleted;
use crate::orders::{NOT_YET_MS, Terms, Work};
use crate::revocations::Revocations;
use crate::{Duty, Outcome, Step, Timer};

/// Pause of a duty that only news makes due.
const IDLE: Duration = Duration::MAX;
/// Pause of revocations after a failure, and while the site cannot append. Also their longest rest.
const REVOCATIONS_RETRY: Duration = Duration::from_secs(3);
/// Minimum pause between two reviews of revoked events because of news.
const REVOKED_EVENTS_REST_MIN: Duration = Duration::from_millis(200);
/// Streams that are searched for old orders in one round.
const SEARCHES_AT_ONCE: usize = 50;
/// Pause of retention after a failure, and while the site may not drop.
const RETENTION_RETRY: Duration = Duration::from_secs(10);
/// Longest rest of the account of delivery, however long it takes.
const DELIVERY_REST_MAX: Duration = Duration::from_secs(60);
/// Pause of that account after a failure.
const DELIVERY_RETRY: Duration = Duration::from_secs(10);

/// The process that runs a site's steps.
pub trait Host {
    /// Error that ends the upkeep, such as a request to stop.
    type Error;

    /// Returns the time since the host has started.
    fn uptime(&self) -> Duration;
    /// Runs a step in a transaction of its own. Returns None if it has failed, or cannot run yet.
    fn run(&mut self, step: &Step) -> Result<Option<Outcome>, Self::Error>;
    /// Writes a line to the site's log.
    fn log(&mut self, line: &str) -> Result<(), Self::Error>;
    /// Takes some steps of the cuts of these tables, if it has their rows: see [`Cutter`](crate::cutting::Cutter).
    /// Returns the pause until the next.
    fn cut(&mut self, histories: &[String]) -> Result<Duration, Self::Error>;
}

/// The figures in which kinds of site differ.
#[derive(Debug, Clone, Copy)]
pub struct Pace {
    /// Events that one transaction deletes.
    pub events_at_once: u64,
    /// Rest after such a transaction, as a multiple of its duration.
    pub rest_after_deleting: u32,
    /// Minimum pause before a step that has failed is tried again without news.
    pub pause_after_failure: Duration,
    /// Uptime in which peers can bring the site's own acknowledgements back, before events are a reason for one.
    pub catching_up: Duration,
}

/// The timers of a site's duties, and what these remember between their rounds.
#[derive(Debug, Clone)]
pub struct Upkeep {
    pace: Pace,
    timers: BTreeMap<Duty, Timer>,
    revocations: Revocations,
    /// Streams whose new events an order may cover.
    with_open_orders: Vec<String>,
    /// Streams that may have events to delete, the next one first.
    deleting: VecDeque<String>,
    /// End of the rest after the last deletion, if others have work for the host.
    rested_if_busy: Duration,
    /// True if the site has several links, so that any new event may be stranded at it.
    may_relay: bool,
}

impl Upkeep {
    /// Returns the upkeep of a host that has just started. All duties are waiting.
    pub fn new(pace: Pace) -> Upkeep {
        let first = |duty| if duty == Duty::Revocations { Duration::ZERO } else { Timer::PAUSE_MIN };
        Upkeep {
            pace,
            timers: Duty::ALL.iter().map(|duty| (*duty, Timer::first_at(first(*duty)))).collect(),
            revocations: Revocations::default(),
            with_open_orders: Vec::new(),
            deleting: VecDeque::new(),
            rested_if_busy: Duration::ZERO,
            may_relay: false,
        }
    }

    /// Notes that these streams have new events.
    pub fn news(&mut self, streams: &[String]) {
        if streams.iter().any(|name| name == SYSTEM_STREAM) {
            self.wake_all();
        }
        if streams.iter().any(|name| self.with_open_orders.binary_search(name).is_ok()) {
            self.wake(Duty::Orders);
        }
        if self.revocations.has_revoked && !streams.is_empty() {
            self.wake(Duty::RevokedEvents);
        }
        if self.may_relay && !streams.is_empty() {
            self.wake(Duty::Delivery);
        }
    }

    /// Notes that anything may have changed. The other duties follow from these.
    pub fn wake_all(&mut self) {
        self.wake(Duty::Revocations);
        self.wake(Duty::Orders);
        self.wake(Duty::Retention);
        self.wake(Duty::Delivery);
    }

    /// Makes a duty due once it has rested.
    pub fn wake(&mut self, duty: Duty) {
        self.timer(duty).wake();
    }

    /// Notes that others have work which waits while events are deleted. Deleting then takes a twentieth of the time.
    pub fn note_busy(&mut self) {
        let rested = self.rested_if_busy;
        self.timer(Duty::Deletion).rest_until(rested);
    }

    /// Returns the uptime at which the next duty is due.
    pub fn next(&self) -> Duration {
        self.timers.values().map(Timer::next).min().unwrap_or(IDLE)
    }

    /// Runs one round of each duty that is due.
    pub fn run_due<H: Host>(&mut self, host: &mut H) -> Result<(), H::Error> {
        let now = host.uptime();
        for &duty in Duty::ALL {
            if self.timer(duty).next() <= now {
                self.run(duty, host)?;
            }
        }
        Ok(())
    }

    /// Runs these duties without rests, until none has news or work left. That is for a host that is open only briefly.
    pub fn finish<H: Host>(&mut self, duties: &[Duty], host: &mut H) -> Result<(), H::Error> {
        while let Some(&duty) = duties.iter().find(|duty| self.timer(**duty).is_waiting()) {
            self.run(duty, host)?;
        }
        Ok(())
    }

    /// Runs one round of a duty, whether or not it is due. Returns the pause after which it has more to do: zero if
    /// work is left, and None if it needs news.
    pub fn run<H: Host>(&mut self, duty: Duty, host: &mut H) -> Result<Option<Duration>, H::Error> {
        let begun = host.uptime();
        let pause = match duty {
            Duty::Revocations => self.read_revocations(host)?,
            Duty::RevokedEvents => self.revert_revoked_events(host)?,
            Duty::Orders => self.carry_out_orders(host)?,
            Duty::Retention => self.move_windows(host)?,
            Duty::Deletion => self.delete(host)?,
            Duty::Delivery => self.review_delivery(host)?,
        };
        let now = host.uptime();
        let took = now.saturating_sub(begun);
        let rest = match duty {
            // Sessions must learn of a revocation at once.
            Duty::Revocations => Duration::ZERO,
            Duty::RevokedEvents if pause.is_zero() => Duration::ZERO,
            Duty::RevokedEvents => (took * 20).clamp(REVOKED_EVENTS_REST_MIN, REVOCATIONS_RETRY),
            Duty::Orders if pause.is_zero() => Timer::rest(took, 1),
            Duty::Retention if pause.is_zero() => Timer::rest(took, 4),
            Duty::Orders | Duty::Retention => Timer::rest_after(took),
            Duty::Delivery => Timer::rest(took, 50).clamp(Timer::PAUSE_MIN, DELIVERY_REST_MAX),
            Duty::Deletion => {
                self.rested_if_busy = now + Timer::rest(took, 19);
                Timer::rest(took, self.pace.rest_after_deleting)
            }
        };
        self.timer(duty).set(now, rest, pause);
        Ok((pause != IDLE).then_some(pause))
    }

    fn timer(&mut self, duty: Duty) -> &mut Timer {
        self.timers.entry(duty).or_insert(Timer::first_at(Duration::ZERO))
    }

    fn after_failure(&self, usual: Duration) -> Duration {
        usual.max(self.pace.pause_after_failure)
    }

    /// Returns the pause that a step asks for; `retry` if it has failed.
    fn pause(&self, outcome: Option<Outcome>, retry: Duration) -> Duration {
        match outcome {
            Some(Outcome::Pause(pause_ms)) => pause_ms.map_or(IDLE, Duration::from_millis),
            _ => self.after_failure(retry),
        }
    }

    fn read_revocations<H: Host>(&mut self, host: &mut H) -> Result<Duration, H::Error> {
        let step = Step::ReadRevocations { known: self.revocations.definitions };
        let Some(Outcome::Revocations(found)) = host.run(&step)? else {
            return Ok(self.after_failure(REVOCATIONS_RETRY));
        };
        self.revocations = found;
        if found.has_revoked {
            *self.timer(Duty::RevokedEvents) = Timer::first_at(Duration::ZERO);
        }
        Ok(if found.is_unfinished { REVOCATIONS_RETRY } else { IDLE })
    }

    fn revert_revoked_events<H: Host>(&self, host: &mut H) -> Result<Duration, H::Error> {
        if !self.revocations.has_revoked {
            return Ok(IDLE);
        }
        let Some(Outcome::RevokedEvents(groups)) = host.run(&Step::ReviewRevokedEvents)? else {
            return Ok(self.after_failure(REVOCATIONS_RETRY));
        };
        let mut pause = IDLE;
        for changes in groups {
            pause = pause.min(self.pause(host.run(&Step::RevertRevokedEvents { changes })?, REVOCATIONS_RETRY));
        }
        Ok(pause)
    }

    fn carry_out_orders<H: Host>(&mut self, host: &mut H) -> Result<Duration, H::Error> {
        let Work { unsearched, mut open, kept, input } = match host.run(&Step::FindOrders)? {
            Some(Outcome::Orders(Some(work))) => work,
            Some(_) => return Ok(IDLE),
            None => return Ok(self.after_failure(Duration::from_millis(NOT_YET_MS))),
        };
        let mut pause = self.pause(host.run(&Step::EndLeftoverTransfers)?, Timer::PAUSE_MIN);
        // After a failure, the next round or hello counts them.
        host.run(&Step::ReviewArrears)?;
        for stream in unsearched.into_iter().take(SEARCHES_AT_ONCE) {
            pause = pause.min(self.pause(host.run(&Step::SearchForOrders { stream })?, Timer::PAUSE_MIN));
        }
        for stream in &open {
            // The next step finds out what is still pending.
            host.run(&Step::HidePending { stream: stream.clone() })?;
            let step = Step::CarryOutOrders { stream: stream.clone(), input: input.clone() };
            pause = pause.min(self.pause(host.run(&step)?, Timer::PAUSE_MIN));
        }
        for stream in kept {
            pause = pause.min(self.pause(host.run(&Step::ForgetKeptRows { stream })?, Timer::PAUSE_MIN));
        }
        open.sort();
        self.with_open_orders = open;
        if pause.is_zero() {
            return Ok(pause);
        }
        let terms = Terms { input, with_events: host.uptime() >= self.pace.catching_up, skips_recalls: false };
        Ok(pause.min(self.acknowledge(host, terms)?))
    }

    fn acknowledge<H: Host>(&self, host: &mut H, terms: Terms) -> Result<Duration, H::Error> {
        let recalls = match host.run(&Step::Acknowledge { terms: terms.clone() })? {
            Some(Outcome::Recalls(recalls)) => recalls,
            outcome => return Ok(self.pause(outcome, Timer::PAUSE_MIN)),
        };
        let mut pause = IDLE;
        for recall in recalls {
            pause = pause.min(self.pause(host.run(&Step::AnswerRecall { recall })?, Timer::PAUSE_MIN));
        }
        if pause.is_zero() {
            return Ok(pause);
        }
        let step = Step::Acknowledge { terms: Terms { skips_recalls: true, ..terms } };
        Ok(pause.min(self.pause(host.run(&step)?, Timer::PAUSE_MIN)))
    }

    fn move_windows<H: Host>(&mut self, host: &mut H) -> Result<Duration, H::Error> {
        let Some(Outcome::Retention(Some(review))) = host.run(&Step::ReviewRetention)? else {
            self.deleting.clear();
            return Ok(self.after_failure(RETENTION_RETRY));
        };
        let pause = review.pause_ms.map_or(IDLE, Duration::from_millis).max(Timer::PAUSE_MIN);
        let mut pause = pause.min(host.cut(&review.histories)?);
        for stream in review.unreviewed {
            pause = pause.min(self.pause(host.run(&Step::FindRepeatedIds { stream })?, RETENTION_RETRY));
        }
        for stream in review.retained {
            if !review.unmoved.contains(&stream) {
                pause = pause.min(self.pause(host.run(&Step::MoveWindow { stream: stream.clone() })?, RETENTION_RETRY));
            }
            // Streams that are waiting keep their turn.
            if !self.deleting.contains(&stream) {
                self.deleting.push_back(stream);
            }
        }
        if !self.deleting.is_empty() {
            self.wake(Duty::Deletion);
        }
        Ok(pause)
    }

    fn review_delivery<H: Host>(&mut self, host: &mut H) -> Result<Duration, H::Error> {
        let pause = self.pause(host.run(&Step::AskForOwnEvents)?, DELIVERY_RETRY);
        let reviewed = host.run(&Step::ReviewDelivery)?;
        self.may_relay = !matches!(reviewed, Some(Outcome::Pause(None)));
        Ok(pause.min(self.pause(reviewed, DELIVERY_RETRY)))
    }

    /// Deletes some events of the next stream. After a failure, the stream is left to the next review.
    fn delete<H: Host>(&mut self, host: &mut H) -> Result<Duration, H::Error> {
        let Some(stream) = self.deleting.pop_front() else { return Ok(IDLE) };
        let step = Step::Delete { stream: stream.clone(), events_max: self.pace.events_at_once };
        match host.run(&step)? {
            Some(Outcome::Deleted(Deleted::Nothing)) => {}
            Some(Outcome::Deleted(Deleted::Some(events, before))) => {
                let events = quantity(events, "old event");
                host.log(&format!("deleted {events} of stream \"{stream}\", up to {}", before.time_text()))?;
                self.deleting.push_back(stream);
                // The site's pledges to others may have changed with its holes.
                let soon = host.uptime() + Timer::PAUSE_MIN;
                self.timer(Duty::Retention).wake_at(soon);
            }
            Some(_) if host.run(&Step::EndRun { stream: stream.clone() })?.is_some() => {
                self.deleting.push_front(stream)
            }
            _ => {
                let retry = host.uptime() + self.after_failure(RETENTION_RETRY);
                self.timer(Duty::Retention).wake_at(retry);
            }
        }
        Ok(if self.deleting.is_empty() { IDLE } else { Duration::ZERO })
    }
}
