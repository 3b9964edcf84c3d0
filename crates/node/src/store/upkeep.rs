//! The work that the writer thread does by itself: the duties that all sites share, and the chores of its views.
//!
//! A device without a daemon has no other time for it than when its store is opened and closed.
//!
//! Invariants: each commit of this work waits for the disk. Each failure is [noted](super::failures).

use std::collections::BTreeMap;
use std::io::Write;
use std::time::{Duration, Instant};

use gundb_site::dropping::Deleted;
use gundb_site::{Duty, Host, Outcome, Pace, Step, Timer, Upkeep};

use crate::error::{Error, Result};
use crate::store::transaction::{StoreTransaction, now_ms};
use crate::store::writer::{FreePages, Thread, Timers};
use crate::view::{contested, follow_shared, self_check};

const PACE: Pace = Pace {
    // Appends wait meanwhile.
    events_at_once: 2_000,
    rest_after_deleting: 1,
    // After a storage failure, each attempt opens the file again and ends the run.
    pause_after_failure: Timer::PAUSE_MAX,
    // Most processes end sooner than any wait would. The store counts from its creation instead.
    catching_up: Duration::ZERO,
};

impl Thread {
    /// Does all that is due when the store is opened, except deleting, which may take long.
    pub fn first_upkeep(&mut self) -> Timers {
        let mut timers =
            Timers { started: Instant::now(), duties: Upkeep::new(PACE), chores: Timer::first_at(Duration::ZERO) };
        let duties = Vec::from_iter(Duty::ALL.iter().copied().filter(|duty| *duty != Duty::Deletion));
        self.pass(&mut timers, true, |upkeep, pass| upkeep.finish(&duties, pass));
        self.state.needs_upkeep = false;
        timers
    }

    /// Does the work that is due. Returns the time until there is more.
    pub fn upkeep(&mut self, timers: &mut Timers) -> Duration {
        let mut now = timers.started.elapsed();
        if self.next_upkeep(timers) <= now {
            self.pass(timers, timers.chores.next() <= now, |upkeep, pass| upkeep.run_due(pass));
            now = timers.started.elapsed();
        }
        self.next_upkeep(timers).saturating_sub(now)
    }

    /// Takes the news of the last commits, and returns the time of the next work.
    fn next_upkeep(&mut self, timers: &mut Timers) -> Duration {
        if std::mem::take(&mut self.state.needs_upkeep) {
            timers.chores.wake();
        }
        timers.chores.next().min(timers.duties.next())
    }

    /// Does all that is left before the store is closed.
    pub fn last_upkeep(&mut self, mut timers: Timers) {
        let has_news = self.state.needs_upkeep || timers.chores.is_waiting();
        if !self.has_failed {
            self.pass(&mut timers, has_news, |upkeep, pass| upkeep.finish(Duty::ALL, pass));
        }
    }

    /// Runs duties. With `has_news`, wakes them all before, and does the chores afterwards.
    fn pass(
        &mut self,
        timers: &mut Timers,
        has_news: bool,
        run: impl FnOnce(&mut Upkeep, &mut Pass<'_>) -> Result<(), !>,
    ) {
        let begun = Instant::now();
        let mut pass = Pass { thread: self, started: timers.started, results: BTreeMap::new() };
        if has_news {
            timers.duties.wake_all();
        }
        let Ok(()) = run(&mut timers.duties, &mut pass);
        pass.shrink_file();
        if has_news {
            pass.do_chores();
            let pause = pass.thread.walks.pause();
            timers.chores.set(
                timers.started.elapsed(),
                Timer::rest_after(begun.elapsed()),
                pause.max(Timer::PAUSE_MIN),
            );
        }
        for (duty, failed) in pass.results {
            self.failures.note(&duty, failed, now_ms());
        }
    }
}

/// The writer thread while it does its upkeep.
struct Pass<'a> {
    thread: &'a mut Thread,
    started: Instant,
    /// The last failure of each duty that has run, with its task.
    results: BTreeMap<String, Option<(String, Error)>>,
}

impl Pass<'_> {
    /// Runs a task of a duty in a transaction of its own. Returns None if it fails.
    fn call<T: Send + 'static>(
        &mut self,
        duty: String,
        task: String,
        call: impl FnMut(&mut StoreTransaction<'_, '_>) -> Result<T> + Send + 'static,
    ) -> Option<T> {
        let had_news = self.thread.state.needs_upkeep;
        let failed = self.results.entry(duty).or_default();
        match self.thread.call(call) {
            Ok(value) => Some(value),
            Err(error) => {
                // The state was loaded again, which is no news.
                self.thread.state.needs_upkeep = had_news;
                *failed = Some((task, error));
                None
            }
        }
    }

    fn chore<T: Send + 'static>(
        &mut self,
        task: &str,
        call: impl FnMut(&mut StoreTransaction<'_, '_>) -> Result<T> + Send + 'static,
    ) -> Option<T> {
        self.call(task.to_owned(), task.to_owned(), call)
    }

    /// Compacts the file after events were dropped, if the disk is short. redb takes the smallest free block first,
    /// also beyond the end of the file, so an append could fail although most of the file is free.
    fn shrink_file(&mut self) {
        const TASK: &str = "compact the file";
        let Thread { free_pages, reserve, shared, has_failed, .. } = &mut *self.thread;
        if *free_pages != FreePages::Final || *has_failed {
            return;
        }
        reserve.release_if_needed();
        let outcome = if reserve.is_disk_short() { shared.compact() } else { Ok(true) };
        if !matches!(outcome, Ok(false)) {
            *free_pages = FreePages::None;
            *has_failed = outcome.is_err();
            self.results.insert(TASK.to_owned(), outcome.err().map(|error| (TASK.to_owned(), error)));
        }
    }

    fn do_chores(&mut self) {
        // An earlier release may have stored their definitions, or their author may have become trusted since.
        self.chore("follow shared views", follow_shared);
        self.chore("review conflicts", contested::review);
        self.chore("schedule the self-check", self_check::mark_new);
        let Thread { walks, shared, state, .. } = &mut *self.thread;
        if walks.pause().is_zero()
            && let Some(finish) = walks.step(shared.snapshot(), &state.views)
        {
            self.chore("store the result of the self-check", finish);
        }
    }
}

impl Host for Pass<'_> {
    type Error = !;

    fn uptime(&self) -> Duration {
        self.started.elapsed()
    }

    fn run(&mut self, step: &Step) -> Result<Option<Outcome>, !> {
        // A round of deleting is about one stream, so its success says nothing of the others.
        let duty = if step.duty() == Duty::Deletion { step.to_string() } else { format!("{:?}", step.duty()) };
        let owned = step.clone();
        let outcome = self.call(duty, step.to_string(), move |writing| owned.run(writing));
        self.thread.free_pages = match (&outcome, self.thread.free_pages) {
            (Some(Outcome::Deleted(Deleted::Some(..))), _) => FreePages::Growing,
            (Some(Outcome::Deleted(Deleted::Nothing)), FreePages::Growing) => FreePages::Final,
            (_, unchanged) => unchanged,
        };
        Ok(outcome)
    }

    fn log(&mut self, line: &str) -> Result<(), !> {
        // The writer thread must outlive a closed standard error.
        let _ = writeln!(std::io::stderr(), "gundb: {line}");
        Ok(())
    }

    /// An edge node has no rows of tracked tables. Its views follow cuts with their windows.
    fn cut(&mut self, _: &[String]) -> Result<Duration, !> {
        Ok(Duration::MAX)
    }
}
