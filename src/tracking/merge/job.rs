//! A row to write, and the events that it lacks.

use crate::catalog::RowDelay;
use crate::error::Result;
use crate::tracking::merge::row::{Arrived, Lack};
use crate::tracking::past::histories::Histories;
use gundb_core::Json;

/// A row to write.
pub struct Job<'a> {
    pub key: String,
    pub lack: Lack<'a>,
    /// The first event that the row lacks, if that is known.
    pub delayed: Option<RowDelay>,
    /// The values of the row's one new event, if that is [informed](super::informed).
    pub values: Option<Vec<(String, Json)>>,
    /// The events that a row which was delayed lacks, if they are known. They take the place of `lack`.
    pub listed: Option<Box<Arrived>>,
}

impl<'a> Job<'a> {
    pub fn new(key: String, lack: Lack<'a>) -> Job<'a> {
        Job { key, lack, delayed: None, values: None, listed: None }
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
