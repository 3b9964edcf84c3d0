//! A walk through one relation, in steps that may each have a transaction of their own. It verifies the events,
//! compares all rows, then once more those that differed, and stores its result.
//!
//! Must hold: the keys that are stored were compared in the same transaction, while nothing was forgotten.

use crate::catalog;
use crate::error::Result;
use crate::log::run;
use crate::pg::scan::Visibility;
use crate::pg::{advisory, spi};
use crate::self_check::chains::ChainCursor;
use crate::self_check::relation::{Cursor, Relation, scopes_of, with_relation};
use crate::trust::status::gone_sites;
use crate::view::build::clock_of;
use crate::view::difference::{Difference, Key, Scope};
use crate::view::online_build::with_stream;
use gundb_core::report::Report;
use gundb_core::self_check::{Record, Tally};
use pgrx::pg_sys::{self, Oid};
use std::collections::BTreeSet;

/// Maximum keys that are listed for a relation.
pub const LISTED_MAX: usize = 1_000;

pub struct Walk {
    relation: Oid,
    suspects_max: usize,
    /// None before the first step.
    state: Option<State>,
}

struct State {
    begun_ms: u64,
    /// Beginning of the last complete walk, as this one found it.
    earlier_ms: Option<u64>,
    tally: Tally,
    chains: ChainCursor,
    cursor: Cursor,
    /// Keys whose rows differed, and the number of further ones.
    suspects: BTreeSet<Key>,
    unlisted: u64,
    /// True once all rows were compared.
    is_through: bool,
}

/// The result of a step.
pub enum Progress {
    Going,
    /// All rows were compared, and these differed. The next steps compare them again.
    Suspects(BTreeSet<Key>),
    Done(Record),
    /// The relation is no longer a tracked table or view.
    Gone,
}

impl Walk {
    /// Returns a walk that keeps at most `suspects_max` keys that differ, and only counts the others.
    pub fn new(relation: Oid, suspects_max: usize) -> Walk {
        Walk { relation, suspects_max, state: None }
    }

    /// Takes a step. After an error the walk cannot go on.
    pub fn step(&mut self) -> Result<Progress> {
        Ok(with_relation(self.relation, |relation| self.step_in(relation))?.unwrap_or(Progress::Gone))
    }

    fn step_in(&mut self, relation: &Relation) -> Result<Progress> {
        // After a migration the walk begins again.
        let mut state = match self.state.take().filter(|state| state.tally.subject == relation.subject()) {
            Some(state) => state,
            None => self.begin(relation)?,
        };
        let (mut found, mut progress) = (Vec::new(), Progress::Going);
        if !state.chains.is_done() {
            state.chains.step(relation.stream_table()?)?;
            if state.chains.is_damaged {
                // The events are no measure for the rows, and their digests none for other sites.
                return self.finish(relation, state, &[]).map(Progress::Done);
            }
        } else if state.is_through {
            for stream in [relation.stream_table()?].into_iter().chain(scopes_of(self.relation)?) {
                advisory::lock_contents(stream, pg_sys::ShareLock)?;
            }
            // A new snapshot, since something may have been forgotten during the wait.
            let again =
                |relation: &Relation| relation.step(&mut state.cursor, Scope::Keys(&state.suspects), &mut found);
            if with_relation(self.relation, again)? == Some(false) {
                return self.finish(relation, state, &found).map(Progress::Done);
            }
        } else {
            state.is_through = !relation.step(&mut state.cursor, Scope::All(&mut state.tally), &mut found)?;
            for Difference { key, .. } in found {
                if state.suspects.len() < self.suspects_max {
                    state.suspects.insert(key);
                } else {
                    state.unlisted += 1;
                }
            }
            if state.is_through {
                if state.suspects.is_empty() {
                    return self.finish(relation, state, &[]).map(Progress::Done);
                }
                (state.cursor, progress) = (Cursor::default(), Progress::Suspects(state.suspects.clone()));
            }
        }
        self.state = Some(state);
        Ok(progress)
    }

    fn begin(&self, relation: &Relation) -> Result<State> {
        let clock = with_stream(relation.stream_table()?, |_, stream| clock_of(stream, Visibility::Snapshot))?;
        let mut held = catalog::reports(None)?;
        if !held.is_empty() {
            let gone = spi::as_owner(gone_sites)?;
            held.retain(|one| !gone.contains(&one.site));
        }
        let reports = held.iter().filter_map(|one| Report::decode(&one.bytes)).collect::<Vec<_>>();
        let Record { walked_ms: earlier_ms, comparisons, .. } = catalog::walk_record(self.relation)?;
        let chains = ChainCursor::new(&clock);
        let tally = Tally::new(relation.subject(), clock, &reports, comparisons);
        let (begun_ms, (cursor, suspects)) = (run::now_ms(), Default::default());
        Ok(State { begun_ms, earlier_ms, tally, chains, cursor, suspects, unlisted: 0, is_through: false })
    }

    /// Stores the result, unless a walk that began later has stored its own meanwhile.
    fn finish(&self, relation: &Relation, state: State, found: &[Difference]) -> Result<Record> {
        let State { begun_ms, earlier_ms, tally, chains, unlisted, .. } = state;
        let (keys, stream, differing) = (tally.keys, tally.subject.stream, found.len() as u64 + unlisted);
        let (check, comparisons) = tally.finish(run::now_ms());
        let (is_damaged, walked_ms) = (chains.is_damaged, Some(begun_ms));
        let is_divided = matches!(relation, Relation::Table(tracked) if tracked.is_divided());
        let check = check.filter(|_| !is_damaged && !is_divided);
        let record = Record { walked_ms, due_since_ms: None, is_damaged, keys, differing, check, comparisons };
        let stored_ms = catalog::lock_walk_record(self.relation)?.walked_ms;
        if stored_ms == earlier_ms || stored_ms <= record.walked_ms {
            catalog::put_walk_record(self.relation, relation.number(), &record)?;
            for Difference { key, .. } in found.iter().take(LISTED_MAX) {
                catalog::insert_differing_key(self.relation, stream, key, relation.has_event_key())?;
            }
        }
        Ok(record)
    }
}
