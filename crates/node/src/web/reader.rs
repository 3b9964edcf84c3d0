//! Readings of the site that all viewers share.
//!
//! Invariants: at most one reading runs at a time, and none without a viewer. A site that does not answer delays a page
//! only briefly, and the last reading stays visible, with its [age](Age).

use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use maud::{Markup, html};
use tokio::sync::{Semaphore, watch};

use crate::error::{Error, Kind, Result};
use crate::store::corruption::catch_corruption;
use crate::web::age::Age;
use crate::web::pages::{conflicts, streams};
use crate::web::parts::{Tone, error_text, notice};
use crate::web::source::Source;
use crate::web::summary::{Summariser, Summary};

/// The pause after a reading is this many times its duration, within these limits. With the three seconds between
/// the requests of a page, they keep what it shows younger than ten seconds.
const REST: u32 = 100;
const PAUSE_MIN: Duration = Duration::from_secs(2);
const PAUSE_MAX: Duration = Duration::from_secs(4);
/// Shortest pause after a reading of which pages show only a count.
const GLANCE_PAUSE_MIN: Duration = Duration::from_secs(60);
/// Maximum time that a page waits for a reading.
const PATIENCE: Duration = Duration::from_secs(4);
/// Maximum pages and actions that use the site at the same time, besides the shared readings.
const QUESTIONS_MAX: usize = 4;

/// The site as the persons with one role see it.
pub struct Readers {
    pub summary: Arc<Reader<Summary>>,
    pub streams: Arc<Reader<streams::Listed>>,
    pub conflicts: Arc<Reader<conflicts::Found>>,
    pub source: Source,
    questions: Arc<Semaphore>,
}

type Read<T> = Box<dyn Fn(&Source) -> Result<T> + Send + Sync>;

pub struct Reader<T> {
    source: Source,
    read: Read<T>,
    state: Mutex<State<T>>,
}

struct State<T> {
    last: Reading<T>,
    /// Earliest time of the next reading.
    next: Option<Instant>,
    /// Earliest time of the next reading for a glance.
    next_glance: Option<Instant>,
    /// The current reading, whose end closes the channel.
    running: Option<watch::Receiver<()>>,
    /// True if the site was changed, or a person asked for a reading, after the last one began.
    is_outdated: bool,
}

/// The newest reading.
pub struct Reading<T> {
    /// The last successful reading, and the time at which it began.
    value: Option<(Arc<T>, Instant)>,
    /// Reason why there is no newer one.
    pub error: Option<Error>,
}

impl Readers {
    pub fn new(source: Source) -> Arc<Readers> {
        let summariser = Summariser::new();
        Arc::new(Readers {
            summary: Reader::new(source.clone(), move |source| Ok(summariser.summarise(source.read()?))),
            streams: Reader::new(source.clone(), |source| source.inspect(streams::Listed::read)),
            conflicts: Reader::new(source.clone(), |source| source.inspect(conflicts::Found::read)),
            source,
            questions: Arc::new(Semaphore::new(QUESTIONS_MAX)),
        })
    }

    /// Uses the site for one person.
    pub async fn ask<T: Send + 'static>(
        &self,
        question: impl FnOnce(&Source) -> Result<T> + Send + 'static,
    ) -> Result<T> {
        let turn = tokio::time::timeout(2 * PATIENCE, Arc::clone(&self.questions).acquire_owned()).await;
        let turn = turn.map_err(|_| Error::new(Kind::Busy, "the site is busy with other pages").hint("Try again."))?;
        let source = self.source.clone();
        let answer = tokio::task::spawn_blocking(move || {
            let _turn = turn;
            catch_corruption(|| question(&source))
        });
        answer.await.map_err(|why| Error::new(Kind::Storage, why.to_string()))?
    }

    /// Makes the next pages read the site again.
    pub fn outdate(&self) {
        self.summary.lock().is_outdated = true;
        self.streams.lock().is_outdated = true;
        self.conflicts.lock().is_outdated = true;
    }
}

impl<T> Reading<T> {
    /// Returns the last successful reading with its age.
    pub fn last(&self) -> Option<(Arc<T>, Age)> {
        let (value, begun) = self.value.clone()?;
        Some((value, Age { elapsed: begun.elapsed(), is_superseded: self.error.is_some() }))
    }

    /// Shows the last successful reading, with the reason if there should be a newer one.
    pub fn shown(self, show: impl FnOnce(&T, Age) -> Markup) -> Result<Markup> {
        match (self.last(), self.error) {
            (Some((value, age)), error) => Ok(html! {
                (show(&value, age))
                div #earlier {
                    @if let Some(error) = error {
                        (notice(Tone::Unknown, &html! { "This is an earlier state" }, &error_text(&error), &html! {}))
                    }
                }
            }),
            (None, Some(error)) if !is_only_slow(&error) => Err(error),
            (None, _) => Ok(html! {
                div #live { h1 { "The site is being read" } p.lead { "This takes a few more seconds." } }
                div #earlier {}
            }),
        }
    }
}

/// Returns true for the error of a reading that is still under way.
pub fn is_only_slow(error: &Error) -> bool {
    *error == no_answer()
}

fn no_answer() -> Error {
    Error::new(Kind::Storage, "the site has not answered yet")
}

impl<T: Send + Sync + 'static> Reader<T> {
    fn new(source: Source, read: impl Fn(&Source) -> Result<T> + Send + Sync + 'static) -> Arc<Reader<T>> {
        let last = Reading { value: None, error: None };
        let state = State { last, next: None, next_glance: None, running: None, is_outdated: false };
        Arc::new(Reader { source, read: Box::new(read), state: Mutex::new(state) })
    }

    /// Returns the last reading without waiting, unless it is outdated. Then it begins another one.
    pub fn glance(self: &Arc<Self>) -> Option<Arc<T>> {
        let state = self.lock();
        let (now, value) = (Instant::now(), state.last.value.clone().filter(|_| state.last.error.is_none()));
        let is_due = state.is_outdated || state.next_glance.is_none_or(|next| now >= next);
        let is_recent = !state.is_outdated && state.next_glance.is_some_and(|next| now < next + GLANCE_PAUSE_MIN);
        drop(state);
        if is_due {
            self.begin();
        }
        value.filter(|_| is_recent).map(|(value, _)| value)
    }

    /// Returns the newest reading. Reads the site first if the last reading is too old.
    pub async fn look(self: &Arc<Self>) -> Reading<T> {
        let deadline = tokio::time::Instant::now() + PATIENCE;
        // A reading that is under way may have begun before the site was changed. Then the next one counts.
        for _ in 0..2 {
            let Some(mut ended) = self.begin() else { break };
            // The sender never sends, so the channel only closes.
            if tokio::time::timeout_at(deadline, ended.changed()).await.is_err() {
                return Reading { error: Some(no_answer()), ..self.lock().reading() };
            }
        }
        self.lock().reading()
    }

    /// Begins a reading if one is due. Returns the channel that closes at its end, or None if the last one is fresh.
    fn begin(self: &Arc<Self>) -> Option<watch::Receiver<()>> {
        let mut state = self.lock();
        if let Some(running) = state.running.as_ref().filter(|running| running.has_changed().is_ok()) {
            return Some(running.clone());
        }
        if state.is_outdated {
            state.next_glance = None;
        }
        if !std::mem::take(&mut state.is_outdated) && state.next.is_some_and(|next| Instant::now() < next) {
            return None;
        }
        let (ends, ended) = watch::channel(());
        state.running = Some(ended.clone());
        let reader = Arc::clone(self);
        tokio::task::spawn_blocking(move || {
            let begun = Instant::now();
            let read = catch_corruption(|| (reader.read)(&reader.source));
            reader.finish(read, begun);
            drop(ends);
        });
        Some(ended)
    }

    fn finish(&self, read: Result<T>, begun: Instant) {
        let (mut state, took) = (self.lock(), begun.elapsed());
        state.running = None;
        state.next = Some(Instant::now() + (took * REST).clamp(PAUSE_MIN, PAUSE_MAX));
        state.next_glance = Some(Instant::now() + gundb_site::Timer::rest(took, REST).max(GLANCE_PAUSE_MIN));
        match read {
            Ok(value) => state.last = Reading { value: Some((Arc::new(value), begun)), error: None },
            Err(error) => state.last.error = Some(error),
        }
    }

    fn lock(&self) -> MutexGuard<'_, State<T>> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl<T> State<T> {
    fn reading(&self) -> Reading<T> {
        Reading { value: self.last.value.clone(), error: self.last.error.clone() }
    }
}
