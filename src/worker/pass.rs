//! A pass of the worker's loop, and the trait of the chores that have a turn in it.
//!
//! Must hold: a chore's `run` is short, since peers wait meanwhile. It hears of every pass, also while it rests.

use crate::error::Result;
use crate::state::shared::DatabaseSlot;
use crate::worker::notices::Notices;
use crate::worker::peers::Peers;
use gundb_core::stream_name::SYSTEM_STREAM;
use std::time::Instant;

/// Work that the worker does beside exchanging events.
pub trait Chore {
    /// Takes note of the news of a pass, right before its turn.
    fn news(&mut self, _pass: &Pass) -> Result<()> {
        Ok(())
    }

    /// Returns the time of the next run, or None if only news can give it work.
    fn next_at(&self, mine: &DatabaseSlot) -> Option<Instant>;

    /// Takes a step. [`Pass::now`] is not before [`Chore::next_at`].
    fn run(&mut self, pass: &mut Pass) -> Result<()>;

    /// Returns how many times as long as a step the rest after it is.
    fn rest(&self) -> u32 {
        0
    }
}

/// One pass of the worker's loop.
pub struct Pass<'a> {
    pub mine: &'a DatabaseSlot,
    /// The beginning of the present chore's turn.
    pub now: Instant,
    /// The commits since the last pass, if this one has collected them.
    pub commits: Option<&'a Commits>,
    /// True in the first pass, and if the configuration of peers has changed.
    pub are_peers_changed: bool,
    /// Filled by the chores that write tracked tables, for those after them.
    pub touched: Touched,
    pub peers: &'a mut Peers,
    pub notices: &'a mut Notices,
}

/// Commits since the worker last looked.
pub struct Commits {
    /// Streams that have new events.
    pub streams: Vec<String>,
    /// True if the worker has just started or the extension was created again. Then `streams` lists all streams.
    pub is_anew: bool,
    /// The backend to which a peer has pushed all these events, if it is only one.
    pub pushed_to: Option<i32>,
}

impl Pass<'_> {
    /// Returns the streams that have new events.
    pub fn streams(&self) -> &[String] {
        self.commits.map_or(&[], |commits| &commits.streams)
    }

    pub fn has_definitions(&self) -> bool {
        self.streams().iter().any(|name| name == SYSTEM_STREAM)
    }
}

/// The tracked tables that have got events or definitions, for the worker's other duties.
#[derive(Default)]
pub struct Touched {
    pub streams: Vec<String>,
    /// True if their options may have changed.
    pub has_options: bool,
}
