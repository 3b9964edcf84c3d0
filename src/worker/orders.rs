//! The worker's duties for orders to forget, and its acknowledgements.
//!
//! Must hold: each stream has its own transaction, and its failure stops nothing else. Looking takes at most a
//! twentieth of the worker's time.

use crate::catalog::{self, StreamTable};
use crate::error::Result;
use crate::forget::log::Database;
use crate::forget::{arrival, members, referring};
use crate::log::run;
use crate::pg::attempt::{LockTimeout, attempt};
use crate::replication::{durability, keyring};
use crate::settings;
use crate::state::deferred::DeferredWork;
use crate::state::place::{Standing, standing};
use crate::state::{shared, transaction};
use crate::worker::chore::chore;
use gundb_core::forget::{self, Log, UpkeepInput};
use gundb_core::members::Members;
use gundb_core::sync::filter::SYSTEM_STREAM;
use gundb_core::{Run, StreamId};
use gundb_trust::signatures::has_lost_secret;
use std::collections::BTreeSet;
use std::time::{Duration, Instant};
use uuid::Uuid;

/// Minimum pause between two looks because of new events.
const PAUSE_MIN: Duration = Duration::from_millis(500);
/// Maximum pause, after which new events, and a clock that was set, are noticed.
const PAUSE_MAX: Duration = Duration::from_secs(600);
/// Pause while something lasts whose end wakes nobody.
const NOT_YET_MS: u64 = 3_000;
/// Streams that are searched for old orders in one look.
const SEARCHES_AT_ONCE: usize = 50;

pub struct Orders {
    started: Instant,
    due: Instant,
    /// Earliest time of a look because of news.
    rested: Instant,
    /// Streams whose new events an order may cover.
    open: BTreeSet<String>,
    forget_after_ms: u64,
}

impl Orders {
    pub fn new(now: Instant) -> Orders {
        let (due, forget_after_ms) = (now + PAUSE_MIN, settings::forget_after_ms());
        Orders { started: now, due, rested: due, open: BTreeSet::new(), forget_after_ms }
    }

    pub fn news(&mut self, streams: &[String]) {
        if streams.iter().any(|name| name == SYSTEM_STREAM || self.open.contains(name)) {
            self.due = self.due.min(self.rested);
        }
    }

    /// Does the work that is due. Returns the time until the next look.
    pub fn run_due(&mut self, mine: &shared::Database) -> Result<Duration> {
        let (flag, now, forget_after_ms) =
            (mine.deferred(DeferredWork::Orders), Instant::now(), settings::forget_after_ms());
        if core::mem::replace(&mut self.forget_after_ms, forget_after_ms) != forget_after_ms || flag.may_exist() {
            self.due = self.due.min(self.rested);
        }
        if self.due <= now {
            flag.check(|| Ok(false))?;
            let next_ms = self.look(Run::new(mine.running().run))?;
            let (took, now) = (now.elapsed(), Instant::now());
            self.rested = now + (took * 20).clamp(PAUSE_MIN, PAUSE_MAX);
            self.due = match next_ms {
                Some(0) => now + took,
                Some(at_ms) => {
                    self.rested.max(now + Duration::from_millis(at_ms.saturating_sub(run::now_ms())).min(PAUSE_MAX))
                }
                None => now + PAUSE_MAX,
            };
        }
        Ok(self.due.saturating_duration_since(Instant::now()))
    }

    /// Returns the time of the next look; 0 if work was left for lack of time.
    fn look(&mut self, run: Option<Run>) -> Result<Option<u64>> {
        let soon = || Some(run::now_ms());
        let (unsearched, streams, situation) = match chore("look for orders to forget", find_work)? {
            Some(Work::Found { unsearched, open, situation }) => (unsearched, open, situation),
            Some(Work::None) => return Ok(None),
            Some(Work::NotYet) | None => return Ok(Some(run::now_ms() + NOT_YET_MS)),
        };
        let mut next = vec![chore("end leftover transfers", end_leftover_transfers)?.map_or_else(soon, |()| None)];
        for stream in unsearched.iter().take(SEARCHES_AT_ONCE) {
            let searched = chore(&format!("search stream \"{}\"", stream.name), || arrival::search(stream))?;
            next.push(searched.map_or_else(soon, |()| Some(0)));
        }
        self.open = streams.iter().map(|stream| stream.name.clone()).collect();
        for stream in &streams {
            let what = format!("carry out orders to forget in stream \"{}\"", stream.name);
            chore(&what, || arrival::carry_out(stream, true))?;
            next.push(chore(&what, || run_due(stream, &situation))?.unwrap_or_else(soon));
        }
        if !next.contains(&Some(0)) {
            // After a start, peers first get the time to bring the site's own acknowledgements back.
            let is_settled = self.started.elapsed() >= PAUSE_MAX;
            next.push(chore("acknowledge", || acknowledge(&situation, run, is_settled))?.unwrap_or_else(soon));
        }
        Ok(next.into_iter().flatten().min())
    }
}

enum Work {
    /// This site is alone, and has no orders.
    None,
    /// The database is being restored, or its extension is not updated yet.
    NotYet,
    Found {
        unsearched: Vec<StreamTable>,
        open: Vec<StreamTable>,
        situation: UpkeepInput,
    },
}

fn find_work() -> Result<Work> {
    if catalog::find_extension()?.is_none() || !catalog::forgets()? || catalog::is_being_restored()? {
        return Ok(Work::NotYet);
    }
    let records = catalog::order_records(None)?;
    let mut open: BTreeSet<StreamId> = records.iter().filter(|one| one.is_open()).map(|one| one.dot.stream).collect();
    open.extend(catalog::streams_with_due_events()?);
    if records.is_empty() && open.is_empty() && !catalog::knows_other_sites()? {
        return Ok(Work::None);
    }
    let (mut streams, searched) = (catalog::streams()?, catalog::searched_streams()?);
    let is_new = |table: &&StreamTable| table.name != SYSTEM_STREAM && !searched.contains(&table.stream);
    let unsearched = streams.iter().filter(is_new).cloned().collect();
    streams.retain(|table| open.contains(&table.stream));
    Ok(Work::Found { unsearched, open: streams, situation: members::situation()? })
}

fn end_leftover_transfers() -> Result<()> {
    if !catalog::keeps_transfers()? {
        return Ok(());
    }
    catalog::delete_all_unlisted_parts()?;
    let all = catalog::all_transfers()?;
    if all.is_empty() {
        return Ok(());
    }
    let log = Database::for_reading()?;
    let (held, members) = (log.clock()?, members::read(&log)?);
    for (peer, record) in all {
        for change in record.leftovers(&held, |site| members.is_gone(site)) {
            catalog::change_transfers(&peer, change, run::now_ms())?;
        }
    }
    Ok(())
}

fn run_due(stream: &StreamTable, situation: &UpkeepInput) -> Result<Option<u64>> {
    let mut log = Database::for_changing(stream.clone(), LockTimeout::Short)?;
    let pending = log.reading(|| catalog::pending_orders(stream.stream))?.into_iter().collect();
    let now_ms = run::now_ms();
    let next_ms = forget::run_due(&mut log, stream.stream, &UpkeepInput { now_ms, pending, ..situation.clone() })?;
    referring::drop_notes(&log, stream)?;
    Ok(next_ms.map(|next_ms| if next_ms <= now_ms { 0 } else { next_ms }))
}

/// Answers and writes recalls, drops the keys that no member needs any more, and acknowledges if that is due. Returns
/// the time at which more will be.
fn acknowledge(situation: &UpkeepInput, run: Option<Run>, with_events: bool) -> Result<Option<u64>> {
    if standing()? != Standing::Settled {
        return Ok(Some(situation.now_ms + NOT_YET_MS));
    }
    let log = Database::for_reading()?;
    let members = members::read(&log)?;
    if answer_recalls(&log, &members)? {
        return Ok(Some(0));
    }
    let requests = members::requests(&log, &members)?;
    let statement = members.statement(&requests);
    members
        .recalls_due(&log, &requests)?
        .iter()
        .try_for_each(|one| catalog::append_definition(&one.event(Uuid::nil())))?;
    let done = requests.iter().filter(|request| members.are_done_with_key(request));
    let streams: BTreeSet<StreamId> = done.map(|request| request.first.dot.stream).collect();
    for table in streams.into_iter().filter_map(|stream| log.table(stream)) {
        let mut log = Database::for_changing(table.clone(), LockTimeout::Short)?;
        for request in members::requests(&log, &members)?.iter().filter(|request| members.are_done_with_key(request)) {
            forget::drop_keys(&mut log, request)?;
        }
    }
    let due = members.due(&log, &statement, run, situation)?;
    // A restored dump may yet become a site of its own, and could then never sign the acknowledgement.
    let with_events = with_events && !(catalog::keeps_signatures()? && keyring::read(has_lost_secret)?);
    let due_ms = due.orders_ms.into_iter().chain(due.events_ms.filter(|_| with_events)).min();
    if due_ms.is_some_and(|due_ms| due_ms <= situation.now_ms) {
        if !durability::standbys_answer()? {
            return Ok(Some(situation.now_ms + NOT_YET_MS));
        }
        members::acknowledge(&statement)?;
    }
    Ok(due_ms.filter(|due_ms| *due_ms > situation.now_ms).into_iter().chain(situation.next_look(&requests)).min())
}

/// Gives orders for recalled events. Returns true if there were any. A stream that refuses holds up nothing else.
fn answer_recalls(log: &Database, members: &Members) -> Result<bool> {
    let mut has_answered = false;
    for unanswered in members.unanswered() {
        let Some(table) = log.table(unanswered.recall.order.stream) else { continue };
        let answer =
            || unanswered.answer(&mut Database::for_changing(table.clone(), LockTimeout::Short)?, run::now_ms());
        match attempt(LockTimeout::Short, answer)? {
            Ok(()) => has_answered = true,
            Err(_) => transaction::defer_work(shared::database()?, DeferredWork::Orders),
        }
    }
    Ok(has_answered)
}
