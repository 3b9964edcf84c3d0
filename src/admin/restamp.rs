//! Recovery from a wrong clock: the local part of `gundb.restamp`, after the peers were asked.
//!
//! Must hold: everything happens in one transaction that locks out all appenders. No event is lost. The new run has
//! seen nothing from the future. The clock itself is set back even if the transaction fails, which is harmless: a new
//! run begins after everything that the streams hold.

use crate::apply::{self, Delivery};
use crate::catalog::{self, Ahead, CutFor};
use crate::error::{Error, Result, internal, state};
use crate::log::{heads, run};
use crate::pg::advisory;
use crate::pg::call::ret;
use crate::pg::scan::Visibility;
use crate::pg::spi::{self, as_owner};
use crate::pg::yielding::again_after_deadlock;
use crate::projection;
use crate::replication::keyring;
use crate::replication::{lanes, signatures};
use crate::settings;
use crate::sql_function;
use crate::state::shared::Running;
use crate::state::{drop_permission, transaction};
use gundb_core::apply::{Incoming, Verdict};
use gundb_core::restamp::{restamp, transactions, unset_clock};
use gundb_core::{Clock, Dot, Event, Hlc, Run, SiteId, Transaction};
use gundb_replication::signatures::before_removal;
use std::collections::BTreeSet;
use uuid::Uuid;

sql_function! {
    /// `restamp_events()`
    fn gundb_restamp_events(call) {
        if transaction::with(|t| t.has_written()) {
            return Err(Error::new(state::WRONG_STATE, "cannot restamp in a transaction that has appended events")
                .hint("Run gundb.restamp() in a separate transaction.")
                .into());
        }
        if let Some((message, hint)) = unset_clock(run::now_ms()) {
            return Err(Error::new(state::WRONG_STATE, message).hint(hint).into());
        }
        let (events, waiting) = as_owner(restamp_all)?;
        call.row(&[Some(ret::int8(events as i64)), Some(ret::int8(waiting as i64))])
    }
}

/// Returns the number of restamped events of this site, and of other sites' events that wait for their time again.
fn restamp_all() -> Result<(usize, usize)> {
    let ahead = run::now_ms() + settings::max_time_drift_ms();
    let bound = Hlc::new(ahead, u16::MAX).unwrap_or(Hlc::MAX);
    let (database, before) = run::open()?;
    let own = SiteId(Uuid::from_bytes(before.site));
    // Takes locks in the order in which transactions are applied: sites, then their waiting transactions, then streams.
    let mut sites: BTreeSet<SiteId> = catalog::events_ahead(bound)?.iter().map(|ahead| ahead.lane.site).collect();
    sites.insert(own);
    advisory::lock_origins(sites.iter().copied())?;
    again_after_deadlock(|| catalog::lock_applied().and_then(|()| catalog::lock_all_streams()))?;
    let ahead = catalog::events_ahead(bound)?;
    if ahead.iter().any(|ahead| !sites.contains(&ahead.lane.site)) {
        return Err(Error::new(b"40001", "events of another site arrived in the meantime")
            .hint("Run the transaction again.")
            .into());
    }
    if ahead.is_empty() && database.hlc() <= bound {
        return Ok((0, 0));
    }

    let held = heads::clock(None, Visibility::Latest)?;
    let ends = catalog::spans_ahead(bound)?;
    if catalog::Feature::Signatures.is_installed() {
        let first = |&Ahead { lane, first, .. }: &Ahead| Dot {
            site: lane.site,
            stream: lane.stream,
            lane: lane.lane,
            seq: first,
        };
        signatures::write(keyring::read(|keys| before_removal(keys, ahead.iter().map(first)))?)?;
    }
    let taken = ahead.iter().map(|ahead| Ok((ahead.table.name.as_str(), take_out(ahead)?)));
    let taken = taken.collect::<Result<Vec<_>>>()?;
    projection::taken_out(&taken, bound)?;
    let events = taken.into_iter().flat_map(|(_, events)| events);
    let all = transactions(events, |id| ends.get(&(id.site, id.xact)).copied());
    let holes = spi::with_latest_snapshot(|| catalog::holes(None))?;
    let void = holes.iter().filter(|hole| hole.is_of_own_future(own, run::now_ms()));
    catalog::delete_holes(&Vec::from_iter(void.map(|hole| hole.anchor)), true)?;
    let mut last = Hlc::MIN;
    heads::each(None, Visibility::Latest, |_, _, _, head| last = last.max(head.hlc))?;
    let kept = heads::clock(None, Visibility::Latest)?;
    catalog::note_removal(&held.difference(&kept))?;
    ahead.iter().try_for_each(|ahead| spi::with_latest_snapshot(|| leave_cuts(&ahead.table, own, &kept)))?;

    let (mine, others): (Vec<_>, Vec<_>) = all.into_iter().partition(|transaction| transaction.id.site == own);
    let new = Run::new(run::random_run()?).ok_or_else(|| internal("a run without a number"))?;
    let restamped = restamp(mine, (own, new), kept, last, run::now_ms());
    let restamped =
        restamped.ok_or_else(|| Error::new(state::OUT_OF_RANGE, "the server's clock is after the year 9999"))?;
    let last = restamped.transactions.last().map_or(last, Transaction::greatest_stamp);
    begin_anew(&before, new, &restamped.epoch.clock, last)?;

    let streams: BTreeSet<&str> = ahead.iter().map(|ahead| ahead.table.name.as_str()).collect();
    projection::restamped(&streams, &restamped)?;
    let counts = (restamped.moved.len(), others.iter().map(|transaction| transaction.events.len()).sum());
    deliver(restamped.transactions, others)?;
    // Peers must restart their sessions with the new run.
    transaction::with(|t| t.peers_changed = true);
    Ok(counts)
}

/// Deletes the events of a lane that are ahead of the clock, and returns them.
fn take_out(ahead: &Ahead) -> Result<Vec<Event>> {
    let read = || lanes::events(&ahead.table, &ahead.lane, ahead.first..=ahead.last, usize::MAX, u64::MAX);
    let events = spi::with_latest_snapshot(read)?;
    let deleted = drop_permission::allowed(|| catalog::delete_events(ahead))?;
    if deleted != events.len() {
        return Err(internal(format!("read {} events of a lane, but deleted {deleted}", events.len())));
    }
    Ok(events)
}

/// Lets a table leave the cuts whose events were taken out. This site's own carried rows count wherever they
/// are, and the worker states their cut anew, unless nothing relies on that cut.
fn leave_cuts(history: &catalog::StreamTable, own: SiteId, kept: &Clock) -> Result<()> {
    catalog::set_cut(history.stream, CutFor::Draft, None)?;
    for purpose in [CutFor::Rows, CutFor::Window] {
        match catalog::cut(history.stream, purpose)?.filter(|cut| !cut.is_within(kept)) {
            Some(cut) if cut.site == own && cut.covered <= *kept && needs_cut(history, own, kept)? => {}
            Some(cut) if cut.site == own && !catalog::holes(Some(history.stream))?.is_empty() => {
                let message = format!("cannot restamp events in the closed history of \"{}\"", history.name);
                let hint = "Untrack the table and drop its stream. Then restamp, and track it again.";
                return Err(Error::new(state::WRONG_STATE, message).hint(hint).into());
            }
            Some(_) => catalog::set_cut(history.stream, purpose, None)?,
            None => {}
        }
    }
    Ok(())
}

/// Returns true if this site drops events of a history, or if another site may follow its cut. Any other cut under a
/// wrong clock would only make recent events final.
fn needs_cut(history: &catalog::StreamTable, own: SiteId, kept: &Clock) -> Result<bool> {
    Ok(catalog::has_peered()?
        || kept.origins().any(|(site, _)| site != own)
        || catalog::cut(history.stream, CutFor::Window)?.is_some()
        || !catalog::holes(Some(history.stream))?.is_empty())
}

/// Ends the current run, records the run of the restamped events, and sets the clock back to now, but after the stamp
/// `last`. All appenders are locked out; later ones begin a new run.
fn begin_anew(before: &Running, new: Run, kept: &Clock, last: Hlc) -> Result<()> {
    let mut record = Running::default();
    record.site = before.site;
    record.run = new.number();
    record.previous = before.run;
    record.started = Hlc::tick(last, run::now_ms()).unwrap_or(Hlc::MAX);
    catalog::record_run(&record, Some(kept))?;
    catalog::set_mark_back(record.started)?;
    run::end()
}

/// Applies restamped transactions, none of which may be refused, and those of other sites, which wait.
fn deliver(own: Vec<Transaction>, others: Vec<Transaction>) -> Result<()> {
    let count = own.len();
    let incoming = |transaction| Incoming { transaction, accepted: false };
    let transactions = own.into_iter().chain(others).map(incoming).collect();
    let verdicts = apply::apply(Delivery { transactions, ..Delivery::default() }, &BTreeSet::new())?;
    match verdicts.iter().take(count).find(|verdict| !matches!(verdict, Verdict::Take(_))) {
        None => Ok(()),
        Some(verdict) => {
            let error = Error::new(state::WRONG_STATE, "cannot store a restamped event").hint(
                "A constraint, an index or a trigger of its table refuses the event. Drop it temporarily, and run \
                 gundb.restamp() again.",
            );
            Err(match verdict {
                Verdict::Refuse(refusal) => error.because(format!("{}: {}", refusal.dot, refusal.problem)),
                _ => error,
            }
            .into())
        }
    }
}
