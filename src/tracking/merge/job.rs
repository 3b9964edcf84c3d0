//! A row to write, and the events that it lacks.

use crate::catalog::RowDelay;
use crate::error::Result;
use crate::tracking::merge::row::{Arrived, Lack};
use crate::tracking::past::histories::Histories;
use gundb_core::tracked::Change;
use std::collections::BTreeMap;

/// A row to write.
pub struct Job<'a> {
    pub key: String,
    pub lack: Lack<'a>,
    /// The first event that the row lacks, if that is known.
    pub delayed: Option<RowDelay>,
    /// All new changes of the row in total order, if they are [informed](super::informed).
    pub informed: Option<Vec<Change>>,
    /// The events that a row which was delayed lacks, if they are known. They take the place of `lack`.
    pub listed: Option<Box<Arrived>>,
}

impl<'a> Job<'a> {
    pub fn new(key: String, lack: Lack<'a>) -> Job<'a> {
        Job { key, lack, delayed: None, informed: None, listed: None }
    }

    pub fn lack(&self) -> Lack<'_> {
        self.listed.as_deref().map_or(self.lack, Lack::Events)
    }

    pub fn arrived(&self) -> Option<&Arrived> {
        if let Lack::Events(arrived) = self.lack() { Some(arrived) } else { None }
    }

    /// Adds the row's entry among the delayed ones.
    pub fn add_entry(&mut self, histories: &Histories, delayed: RowDelay) -> Result<()> {
        let listed =
            delayed.lacks.as_ref().map(|firsts| Arrived::from_firsts(histories, firsts)).transpose()?.flatten();
        self.listed = match core::mem::replace(&mut self.lack, Lack::Anything) {
            Lack::Listed => listed.map(Box::new),
            Lack::Events(later) => listed.map(|listed| Box::new(listed.and(later))),
            Lack::Anything | Lack::Columns(_) => None,
        };
        self.delayed = Some(RowDelay { tries: delayed.tries + 1, lacks: None, ..delayed });
        Ok(())
    }
}

/// The jobs of keys whose informed changes have not all been read yet, each with the number that have.
#[derive(Default)]
pub struct Gathering<'a>(BTreeMap<String, (Job<'a>, usize)>);

impl<'a> Gathering<'a> {
    /// Adds one of the `count` new events of a job's key. Returns the key's job after the last. Without a `change`, it
    /// will read the history.
    pub fn add(&mut self, job: Job<'a>, change: Option<Change>, count: usize) -> Option<Job<'a>> {
        if count == 1 {
            return Some(Job { informed: change.map(|change| vec![change]), ..job });
        }
        let (mut job, read) = match self.0.remove(&job.key) {
            Some((first, read)) => (first, read + 1),
            None => (Job { informed: Some(Vec::with_capacity(count)), ..job }, 1),
        };
        match (&mut job.informed, change) {
            (Some(changes), Some(change)) => changes.push(change),
            _ => job.informed = None,
        }
        if read < count {
            self.0.insert(job.key.clone(), (job, read));
            return None;
        }
        job.informed.iter_mut().for_each(|changes| changes.sort_unstable_by_key(|change| change.mark));
        Some(job)
    }

    /// Returns the jobs whose count was never reached.
    pub fn rest(self) -> impl Iterator<Item = Job<'a>> {
        self.0.into_values().map(|(job, _)| Job { informed: None, ..job })
    }
}
