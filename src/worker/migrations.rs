//! Schedule for the steps of the schema: starts their process, lets the events pass that wait for them, and reports.

use crate::apply;
use crate::catalog::{self, OutstandingStep, SchemaNote, StepFailure};
use crate::error::Result;
use crate::log::place::{Standing, standing};
use crate::log::{restore, run};
use crate::migration::plan::{Duty, Job, Plan, are_entries_coming};
use crate::migration::status::{Report, State};
use crate::migration::{accept, returned};
use crate::state::shared::DatabaseSlot;
use crate::worker::child::Child;
use crate::worker::chore::chore;
use crate::worker::pass::{Chore, Pass};
use crate::worker::transaction::transaction;
use gundb_core::retry::Backoff;
use gundb_core::stream_name::SCHEMA_STREAM;
use std::time::{Duration, Instant};

/// Time between a definition and the next look, and after a look that has failed.
const SOON: Duration = Duration::from_millis(500);
/// Interval between looks while the site is not done. Roles and tables change without an event.
const WHILE_OPEN: Duration = Duration::from_secs(5);
const WHILE_DONE: Duration = Duration::from_secs(600);
const RETRY_MAX: Duration = Duration::from_secs(300);
/// Maximum time for which a step waits for the rest of an exchange.
const ARRIVING_MS: u64 = 30_000;
/// Number of attempts from which a process that cannot start or end is a failure of its step.
const ATTEMPTS_MAX: u32 = 3;

#[derive(Default)]
pub struct Migrations {
    /// None while the site has nothing to do with steps.
    look_at: Option<Instant>,
    /// Time until which the look is put off, since a hello may tell of events that a step must wait for.
    held_until: Option<Instant>,
    current: Option<Attempts>,
}

/// The attempts at one job.
struct Attempts {
    job: Job,
    child: Option<Child>,
    next: Instant,
    backoff: Backoff,
    count: u32,
    /// The reason for a failure of the last attempt, unless its process has noted one.
    fallback: Option<&'static str>,
}

/// The result of a look.
#[derive(Default)]
struct Look {
    job: Option<Job>,
    /// False if the job has no failure, as after `follow_schema`.
    has_failure: bool,
    /// True if events no longer wait for a step.
    is_lifted: bool,
    /// False while events that may call the job off are about to be stored.
    may_start: bool,
    pause: Option<Duration>,
}

impl Chore for Migrations {
    fn news(&mut self, pass: &Pass) -> Result<()> {
        let now = pass.now;
        let has_ended = self.current.as_mut().is_some_and(Attempts::has_just_ended);
        if has_ended || pass.are_peers_changed || pass.streams().iter().any(|name| name == SCHEMA_STREAM) {
            self.look_at = Some(now);
        } else if pass.has_definitions() {
            // It may be the report of a first follower.
            self.look_at = Some(self.look_at.map_or(now + SOON, |at| at.min(now + SOON)));
        }
        self.held_until = pass.peers.has_new_hello().then_some(now + SOON);
        Ok(())
    }

    fn next_at(&self, _: &DatabaseSlot) -> Option<Instant> {
        self.held_until.or(self.look_at)
    }

    fn run(&mut self, _: &mut Pass) -> Result<()> {
        let ended = self.current.as_ref().and_then(Attempts::failure);
        let is_running = self.current.as_ref().is_some_and(|it| it.child.is_some());
        self.look_at = match chore("follow the schema", || look(ended, is_running))? {
            Some(look) => self.act(look)?,
            None => Some(Instant::now() + SOON),
        };
        Ok(())
    }
}

impl Migrations {
    /// Returns the time of the next look.
    fn act(&mut self, Look { job, has_failure, is_lifted, may_start, pause }: Look) -> Result<Option<Instant>> {
        if is_lifted {
            transaction(apply::retry_after_step)?;
        }
        let now = Instant::now();
        let mut look_at = pause.map(|pause| now + pause);
        match (&mut self.current, job) {
            (Some(current), Some(job)) if (current.job.id(), current.job.owner) == (job.id(), job.owner) => {
                current.fallback = None;
                current.next = if has_failure { current.next } else { now };
            }
            // Its process has done the job, or is about to end for another reason.
            (Some(Attempts { child: Some(child), .. }), _) if child.begun.elapsed() < WHILE_OPEN => {
                return Ok(Some(now + SOON));
            }
            (_, job) => {
                self.current = job.map(|job| Attempts {
                    job,
                    child: None,
                    next: now,
                    backoff: Backoff::default(),
                    count: 0,
                    fallback: None,
                });
            }
        }
        if let Some(current) = self.current.as_mut().filter(|current| may_start && current.child.is_none()) {
            current.start_if_due(now);
            look_at = if current.child.is_some() { look_at } else { look_at.min(Some(current.next)) };
        }
        Ok(look_at)
    }
}

impl Attempts {
    fn failure(&self) -> Option<StepFailure> {
        let reason = self.fallback?.to_owned();
        Some(StepFailure { entry: self.job.id(), reason, statement: None, is_passing: self.count < ATTEMPTS_MAX })
    }

    fn start_if_due(&mut self, now: Instant) {
        if self.next <= now {
            self.child = Child::start("gundb migration", "gundb_migration_main", self.job.owner);
            if self.child.is_none() {
                self.put_off(Duration::ZERO, "the lack of a free process. Raise max_worker_processes");
            }
        }
    }

    fn has_just_ended(&mut self) -> bool {
        let Some(child) = self.child.take_if(|child| !child.is_running()) else { return false };
        self.put_off(child.begun.elapsed(), "the end of its process, whose cause is in the server's log");
        true
    }

    /// A step that keeps failing holds its locks for at most a quarter of the time.
    fn put_off(&mut self, lasted: Duration, fallback: &'static str) {
        self.next = Instant::now() + self.backoff.failed(Duration::ZERO, RETRY_MAX).max(3 * lasted);
        self.count += 1;
        self.fallback = Some(fallback);
    }
}

/// `ended` is the failure to note if the job of the last attempt is still due.
fn look(ended: Option<StepFailure>, is_running: bool) -> Result<Look> {
    // Read first, so that the plan has the step that has set the mark.
    let mark = OutstandingStep::read()?;
    if mark.is_none() && !Plan::is_needed()? {
        return Ok(Look::default());
    }
    if restore::is_open() || catalog::is_being_restored()? {
        return Ok(Look { pause: Some(WHILE_OPEN), ..Look::default() });
    }
    let mut plan = Plan::begin()?;
    let duty = plan.duty()?;
    if let (Duty::Run(job), Some(ended)) = (&duty, ended)
        && job.id() == ended.entry
        && plan.failure_of(job).is_none_or(|noted| noted.reason == ended.reason)
    {
        plan.failure.insert(ended).write()?;
    }
    let is_lifted = update_mark(&plan, &duty, mark)?;
    let is_fresh = mark.and_then(|it| it.blocks_since_ms).is_some_and(|ms| ms.abs_diff(run::now_ms()) < ARRIVING_MS);
    let is_arriving = is_fresh && are_entries_coming()?;
    let may_start = !is_lifted && !is_arriving;
    let report = Report::of(&plan, &duty)?;
    // A copy must not write in the name of its original.
    let is_final = !is_running && !is_lifted && standing()? == Standing::Settled;
    if is_final && (report.state != State::Waiting || report.problem.is_some() && report.position.is_some()) {
        report.publish(plan.role.own)?;
    }
    let has_begun = is_final && accept::keep_up(&plan)?;
    let awaits_own = is_final && returned::mark_missed(&plan)?;
    let pause = match report.state {
        _ if has_begun || awaits_own || !may_start || matches!(duty, Duty::Wait(_)) => SOON,
        State::Done | State::Unknown if is_final => WHILE_DONE,
        _ => WHILE_OPEN,
    };
    let job = if let Duty::Run(job) = duty { Some(job) } else { None };
    let has_failure = job.as_ref().is_some_and(|job| plan.failure_of(job).is_some());
    Ok(Look { job, has_failure, is_lifted, may_start, pause: Some(pause) })
}

/// Notes whether a step is outstanding. Returns true if events have waited for one, and no longer do.
fn update_mark(plan: &Plan, duty: &Duty, mark: Option<OutstandingStep>) -> Result<bool> {
    let open = OutstandingStep { blocks_since_ms: None };
    if matches!(duty, Duty::Run(job) if !plan.has_failed(job))
        && mark.is_some_and(|mark| mark.blocks(run::now_ms()))
        && plan.role.followed().map(catalog::is_revocation_waiting).transpose()? != Some(true)
    {
        return Ok(false);
    }
    let new = ((matches!(duty, Duty::Run(_) | Duty::Stop(_) | Duty::Held) || plan.progress.is_some())
        && plan.is_behind())
    .then_some(open);
    if new != mark {
        OutstandingStep::replace(mark, new)?;
    }
    Ok(mark.is_some_and(|mark| mark != open))
}
