//! The worker's duties for tracked tables: delayed rows, blocks of keys, and their
//! [upkeep](crate::tracking::declare::upkeep).
//!
//! Must hold: each table has its own transaction, and its failure is reported and stops nothing else.

use crate::catalog::{self, SchemaNote, SchemaProgress, SchemaStage};
use crate::error::{Result, state};
use crate::log::place::{Standing, standing};
use crate::pg::attempt::{LockTimeout, if_possible};
use crate::pg::subtransaction;
use crate::state::shared::DatabaseSlot;
use crate::tracking::declare::concerned_tables::Concerned;
use crate::tracking::declare::options::{declare, follow};
use crate::tracking::declare::upkeep::{self, Left, Rewrite};
use crate::tracking::keys::{after_restore, marks, own_keys, ranges};
use crate::tracking::scopes::gain::switch;
use crate::tracking::table::Tracked;
use crate::tracking::{merge, table};
use crate::worker::chore::{chore, log_failure};
use crate::worker::pass::{Chore, Pass, Touched};
use crate::worker::transaction::transaction;
use gundb_core::stream_name::{SYSTEM_STREAM, group_of};
use gundb_core::tracked::options::TableOptions;
use gundb_core::{Clock, SiteId};
use pgrx::pg_sys::{self, Oid};
use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;
use std::time::{Duration, Instant};

/// Interval at which the sequences of tables with new events are checked.
const CHECK_EVERY: Duration = Duration::from_secs(1);
/// Interval at which those of all tables are, if somebody has written. A key can be drawn without a row.
const SWEEP_EVERY: Duration = Duration::from_secs(60);
/// Time after which the worker turns to its peers before it goes on with the next table.
const STEP_MAX: Duration = Duration::from_millis(5);
/// Maximum tables whose sequences are looked at in one transaction, since each takes locks.
const TABLES_AT_ONCE: usize = 32;

/// Tries the delayed rows that are due. Returns whether any are left.
pub fn retry_delayed_rows(touched: &mut Touched) -> Result<bool> {
    let tables = transaction(catalog::delayed_row_tables)?;
    for &table in &tables {
        for_table(table, || merge::retry_due(table))?;
    }
    // The conflicts of a delayed row are noted only when it is written.
    touched.streams.extend((!tables.is_empty()).then(|| SYSTEM_STREAM.to_owned()));
    Ok(!transaction(catalog::delayed_row_tables)?.is_empty())
}

/// A table and its sequences, as its last check has left them.
type Settled = (Rc<Tracked>, own_keys::Maintained);

/// Schedule for the upkeep of tables and their sequences.
#[derive(Default)]
pub struct KeyBlocks {
    /// Streams with events since their last check.
    streams: BTreeSet<String>,
    due: Option<Instant>,
    /// Beginning of the last step.
    stepped: Option<Instant>,
    /// The tables that are left of the present round, with their streams.
    round: Vec<(Oid, String)>,
    /// True if this site may give keys; None while it is alone, and its sequences are not touched.
    may_give: Option<bool>,
    /// The definitions that have been read, and the sites that track tables by them.
    definitions: Clock,
    sites: Vec<SiteId>,
    /// Tables for which nothing was left to do, by stream. Only their sequences can change that without a definition.
    settled: BTreeMap<String, Settled>,
    /// The time at which their sequences were last looked at, and the database's number of writes before it.
    swept: Option<(Instant, u64)>,
    /// Rewrites that are under way, by stream.
    rewrites: BTreeMap<String, Rewrite>,
    /// True if new definitions may concern the sequences that count in ranges.
    are_ranges_due: bool,
    /// True if those sequences may have moved.
    are_marks_due: bool,
    /// The options and choices under which each table's overlaps were last counted, by stream.
    counted_under: BTreeMap<String, TableOptions>,
    touched: Touched,
}

impl Chore for KeyBlocks {
    fn news(&mut self, pass: &Pass) -> Result<()> {
        self.streams.extend(pass.streams().iter().cloned());
        let is_anew = pass.are_peers_changed || pass.commits.is_some_and(|commits| commits.is_anew);
        if is_anew {
            // The next round checks all tables.
            self.definitions = Clock::new();
            self.streams.insert(SYSTEM_STREAM.to_owned());
        }
        if is_anew || pass.has_definitions() {
            self.due_at(pass.now);
        } else if !pass.streams().is_empty() {
            self.due_at(pass.now + CHECK_EVERY);
        }
        Ok(())
    }

    fn next_at(&self, mine: &DatabaseSlot) -> Option<Instant> {
        if self.round.is_empty() { self.due.into_iter().chain(self.sweep_at(mine)).min() } else { self.stepped }
    }

    /// Checks the sequences that are due.
    fn run(&mut self, pass: &mut Pass) -> Result<()> {
        let begun = *self.stepped.insert(pass.now);
        if self.round.is_empty() && (self.swept.is_none() || self.sweep_at(pass.mine).is_some_and(|at| at <= begun)) {
            self.sweep(pass.mine, begun)?;
        }
        if self.due.take_if(|due| *due <= begun && self.round.is_empty()).is_some() {
            match chore("list the tracked tables", || self.begin_round())? {
                Some(true) => self.streams.clear(),
                _ => self.due_at(begun + CHECK_EVERY),
            }
            self.touched.streams.extend(self.round.iter().map(|(_, stream)| stream.clone()));
            self.are_ranges_due = self.are_ranges_due && chore("divide sequences", ranges::maintain_all)?.is_none();
            if self.are_ranges_due {
                self.due_at(begun + CHECK_EVERY);
            }
            self.leave_out_settled()?;
        }
        if self.may_give == Some(true) && core::mem::take(&mut self.are_marks_due) {
            chore("mark the positions of sequences", marks::write_due)?;
        }
        let until = begun.elapsed() + STEP_MAX;
        while let Some((table, stream)) = self.round.pop_if(|_| begun.elapsed() < until) {
            self.check(table, stream)?;
        }
        pass.touched.streams.append(&mut self.touched.streams);
        pass.touched.has_options = core::mem::take(&mut self.touched.has_options);
        Ok(())
    }
}

impl KeyBlocks {
    fn due_at(&mut self, at: Instant) {
        self.due = Some(self.due.map_or(at, |due| due.min(at)));
    }

    fn sweep_at(&self, mine: &DatabaseSlot) -> Option<Instant> {
        let is_wanted = self.may_give.is_some() && !self.settled.is_empty();
        self.swept.filter(|(_, writes)| is_wanted && *writes != mine.writes.peek()).map(|(at, _)| at + SWEEP_EVERY)
    }

    /// Makes the settled tables due whose sequences need something.
    fn sweep(&mut self, mine: &DatabaseSlot, now: Instant) -> Result<()> {
        self.swept = Some((now, mine.writes.look()));
        self.are_marks_due = true;
        self.round = self.settled.iter().map(|(stream, (tracked, _))| (tracked.table, stream.clone())).collect();
        self.leave_out_settled()?;
        if !self.round.is_empty() {
            self.streams.extend(self.round.drain(..).map(|(_, stream)| stream));
            self.due_at(now);
        }
        Ok(())
    }

    /// Lists the tables to check. Returns false during a restore.
    fn begin_round(&mut self) -> Result<bool> {
        let mut tables = Vec::new();
        let groups = BTreeSet::from_iter(self.streams.iter().filter_map(|it| group_of(it).map(str::to_owned)));
        for group in groups {
            self.streams.extend(catalog::scoped_with("group", &group)?);
        }
        if self.streams.contains(SYSTEM_STREAM) {
            self.read_definitions()?;
            tables = catalog::tracked_tables()?;
            tables.retain(|(_, stream)| self.streams.contains(stream) || !self.settled.contains_key(stream));
        } else {
            for stream in &self.streams {
                tables.extend(table::of_stream(stream)?.map(|table| (table, stream.clone())));
            }
        }
        if tables.is_empty() || catalog::is_being_restored()? {
            return Ok(tables.is_empty());
        }
        let is_alone = !catalog::has_peered()? && self.sites.len() < 2;
        let may_give = if is_alone { None } else { Some(standing()? == Standing::Settled) };
        if may_give == Some(false) {
            after_restore::skip_keys(LockTimeout::Short)?;
        }
        if core::mem::replace(&mut self.may_give, may_give) != may_give {
            self.settled.clear();
        }
        self.round = tables.into_iter().rev().collect();
        Ok(true)
    }

    /// Takes the tables that new definitions concern off the settled ones.
    fn read_definitions(&mut self) -> Result<()> {
        let (mut concerned, held) = Concerned::since(&self.definitions)?;
        if held.is_empty() {
            return Ok(());
        }
        self.are_marks_due = true;
        if concerned.is_everything || !concerned.streams.is_empty() {
            self.are_ranges_due = !catalog::tracked_tables()?.is_empty();
            // A new site gets keys of every sequence.
            concerned.is_everything |= core::mem::replace(&mut self.sites, catalog::tracking_sites()?) != self.sites;
        }
        // A commit wakes the worker before it tells other sessions what it has invalidated.
        table::clear_cache(|stream| concerned.has_stream(stream));
        self.settled.retain(|stream, (_, keys)| !concerned.has_stream(stream) && !keys.depends_on(&concerned.ledgers));
        self.definitions = held;
        Ok(())
    }

    /// Takes the settled tables out of the round whose sequences need nothing.
    fn leave_out_settled(&mut self) -> Result<()> {
        let settled = Vec::from_iter(self.round.extract_if(.., |(_, stream)| self.settled.contains_key(stream)));
        for some in settled.chunks(TABLES_AT_ONCE) {
            let holds = |(table, stream): &(Oid, String)| {
                let (tracked, keys) = &self.settled[stream];
                Ok(try_lock(*table)
                    && tracked.table == *table
                    && table::is_current(tracked)
                    && !switch::is_due(tracked)?
                    && keys.still_holds(*table)?)
            };
            let all = || if_possible(|| some.iter().map(holds).collect::<Result<Vec<_>>>());
            let mut verdicts = chore("look at the sequences of tracked tables", all)?.unwrap_or_default().into_iter();
            self.round.extend(some.iter().filter(|_| verdicts.next() != Some(true)).cloned());
        }
        Ok(())
    }

    fn check(&mut self, table: Oid, stream: String) -> Result<()> {
        let begun = Instant::now();
        let rewrite = self.rewrites.get(&stream).cloned().unwrap_or_default();
        let turn = self.may_give.map(|may_give| own_keys::Turn::Worker { may_give, sites: &self.sites });
        self.settled.remove(&stream);
        let pause = match for_table(table, || reporting(table, || maintain(table, rewrite, turn)))?.flatten() {
            Some((Left::Nothing, settled)) => {
                self.rewrites.remove(&stream);
                self.touched.has_options = true;
                if let Some(options) = settled.as_ref().map(|(tracked, _)| declare::present(tracked))
                    && self
                        .counted_under
                        .insert(stream.clone(), options.clone())
                        .is_some_and(|before| before != options)
                {
                    for_table(table, || {
                        if catalog::Feature::TableOptions.is_installed() { catalog::count_again(table) } else { Ok(()) }
                    })?;
                    self.touched.streams.push(stream.clone());
                }
                self.settled.extend(settled.map(|settled| (stream, settled)));
                return Ok(());
            }
            Some((Left::Rewrite(rest), _)) => {
                self.rewrites.insert(stream.clone(), rest);
                // A rewrite takes half of the worker's time.
                begun.elapsed()
            }
            Some((Left::Waiting, _)) | None => CHECK_EVERY,
        };
        self.streams.insert(stream);
        self.due_at(Instant::now() + pause);
        Ok(())
    }
}

fn try_lock(table: Oid) -> bool {
    // SAFETY: conditional, so it never waits.
    unsafe { pg_sys::ConditionalLockRelationOid(table, pg_sys::AccessShareLock as i32) }
}

/// Takes a step in the upkeep of a table, and looks after its keys if they have a turn.
fn maintain(table: Oid, rewrite: Rewrite, turn: Option<own_keys::Turn>) -> Result<(Left, Option<Settled>)> {
    if !try_lock(table) {
        return Ok((Left::Waiting, None));
    }
    let Some(tracked) = table::find(table)? else { return Ok((Left::Nothing, None)) };
    if tracked.is_blank() && SchemaProgress::read()?.is_some_and(|progress| progress.stage == SchemaStage::Loaded) {
        return Ok((Left::Waiting, None));
    }
    let is_waiting = follow::follow(&tracked)?;
    let Some(tracked) = table::find(table)? else { return Ok((Left::Nothing, None)) };
    let keys = match turn {
        Some(turn) => own_keys::try_lock(&tracked)?.then(|| own_keys::maintain(&tracked, turn)).transpose()?,
        None => Some(own_keys::Maintained::default()),
    };
    Ok(match (upkeep::step(&tracked, rewrite)?, keys.filter(|keys| !keys.is_waiting && !is_waiting)) {
        (Left::Nothing, None) => (Left::Waiting, None),
        // Any event may let a blank copy join.
        (left, keys) => (left, keys.filter(|_| !tracked.is_blank()).map(|keys| (tracked, keys))),
    })
}

/// Runs `f`, and keeps its error for `gundb.health`, unless a lock has caused it. Returns None if `f` has failed.
fn reporting<T>(table: Oid, f: impl FnOnce() -> Result<T>) -> Result<Option<T>> {
    let failure = match subtransaction::attempt(f)? {
        Ok(value) => return catalog::set_table_failure(table, None).map(|()| Some(value)),
        Err(failure) => failure,
    };
    let is_passing = [state::LOCK_NOT_AVAILABLE, state::DEADLOCK, state::CANCELED];
    if is_passing.iter().any(|one| failure.sqlstate().as_bytes() == *one)
        || !catalog::Feature::ColumnNotes.is_installed()
    {
        return Err(failure);
    }
    let (sqlstate, message) = (failure.sqlstate(), failure.message());
    failure.free();
    if catalog::table_failure(table)?.as_ref() != Some(&message) {
        log_failure(&format!("maintain tracked table {}", catalog::quoted_table(table)?), &sqlstate, &message)?;
    }
    catalog::set_table_failure(table, Some(&message)).map(|()| None)
}

fn for_table<T>(table: Oid, f: impl FnOnce() -> Result<T>) -> Result<Option<T>> {
    chore(&format!("maintain the tracked table with OID {}", table.to_u32()), f)
}
