//! Notes what a restore has left behind events that come back: the positions of consumers, sequences, and scripts.
//!
//! A consumer's work and its position commit together. But a restore or a failover can lose both, and peers then return
//! only the events. Nothing says which consumer has caused an event, so each one is named that could have.

use crate::catalog::{self, EarlierConsumer, ReturnedLanes, SchemaNote, SchemaProgress, quote_literal};
use crate::error::Result;
use crate::log::{heads, place, run};
use crate::pg::scan::Visibility;
use crate::pg::spi;
use crate::state::transaction;
use gundb_core::definitions::SEQUENCE_DECLARED;
use gundb_core::health::{Problem, returned_work};
use gundb_core::milliseconds::DAY_MS;
use gundb_core::stream_name::system_stream;
use gundb_core::{Clock, Event, Hlc};
use std::collections::BTreeSet;
use std::str::FromStr;

/// Returns the name of the note that the sequence of an own declaration was lost, and not dropped.
pub fn lost_sequence(declared: Hlc) -> String {
    format!("lost sequence {declared}")
}

/// Another run of this site with a stamp later than this after the beginning of the current run must belong to a copy.
/// The tolerance, in milliseconds, is for events that a restore has lost: a run's clock begins at the stored mark,
/// which is ahead of time.
pub const COPY_AFTER_MS: u64 = 10_000;

/// Name of the note with the time at which own events have last come back.
const RETURNED_AT: &str = "work returned";
/// Name of the note with the events that their authors had seen.
const READ: &str = "work read";
/// Name of the note with the last stamp of another copy that has run in this one's place.
const OTHER_COPY: &str = "other copy";

fn noted<T: FromStr>(name: &str) -> Result<Option<T>> {
    let note = if catalog::Feature::Keys.is_installed() { catalog::trust_note(name)? } else { None };
    Ok(note.and_then(|note| serde_json::from_str::<String>(&note).ok()?.parse().ok()))
}

fn set_note(name: &str, value: &impl ToString) -> Result<()> {
    let note = serde_json::Value::from(value.to_string()).to_string();
    if catalog::Feature::Keys.is_installed() { catalog::set_trust_note(name, Some(&note)) } else { Ok(()) }
}

/// Returns true if own events have come back within the last week.
pub fn is_recent() -> Result<bool> {
    Ok(noted::<u64>(RETURNED_AT)?.is_some_and(|ms| run::now_ms() < ms + 7 * DAY_MS))
}

/// Returns true if a consumer's work may have come back without the events that it had read.
pub fn awaits_input(name: &str, stream: Option<&str>) -> Result<bool> {
    if !is_recent()? || spi::as_owner(catalog::returned_work)?.iter().all(|(other, _)| other != name) {
        return Ok(false);
    }
    let streams = catalog::current_streams()?;
    let read = noted::<Clock>(READ)?.unwrap_or_default();
    let is_read = |id| streams.by_id(id).is_some_and(|table| stream.is_none_or(|name| name == table.name));
    let held = spi::as_owner(|| heads::clock(None, Visibility::Latest))?;
    Ok(!read.restrict_to_streams(|id| id != system_stream() && is_read(id)).difference(&held).is_empty())
}

/// Returns the last stamp of a copy that has written while this server was stopped.
pub fn other_copy() -> Result<Option<Hlc>> {
    noted(OTHER_COPY)
}

/// Notes the events of a run that this database has never begun, although it has not been restored since. So it is with
/// a primary that starts again after a failover.
fn note_other_copy(events: &[&Event]) -> Result<()> {
    let Some(recorded) = catalog::recorded_place()?.filter(|recorded| recorded.place == place::here()) else {
        return Ok(());
    };
    let runs = spi::with_latest_snapshot(catalog::own_runs)?;
    let is_of_copy = |event: &&&Event| {
        (recorded.since_ms + COPY_AFTER_MS..run::now_ms() + DAY_MS).contains(&event.hlc.millis())
            && !runs.contains(&(event.dot.site, event.dot.lane.run()))
    };
    let last = events.iter().filter(is_of_copy).map(|event| event.hlc).max();
    last.min(Hlc::new(run::now_ms(), 0)).map_or(Ok(()), |last| set_note(OTHER_COPY, &last))
}

/// Runs when own events have come back.
pub fn note(events: &[&Event]) -> Result<()> {
    if !events.is_empty() && catalog::Feature::Keys.is_installed() {
        note_other_copy(events)?;
    }
    let (definitions, work): (Vec<&Event>, Vec<_>) = events.iter().partition(|it| it.dot.stream == system_stream());
    for event in definitions.iter().filter(|it| it.kind == SEQUENCE_DECLARED && catalog::Feature::Keys.is_installed()) {
        catalog::set_trust_note(&lost_sequence(event.hlc), Some("true"))?;
    }
    let Some(since) = work.iter().map(|event| event.hlc).min() else { return Ok(()) };
    if SchemaProgress::exists()? {
        ReturnedLanes::add(work.iter().map(|event| event.dot))?;
        transaction::with(|t| t.peers_changed = true);
    }
    // The events that the work has read may come back after it.
    let mut seen = Clock::new();
    for epoch in BTreeSet::from_iter(work.iter().map(|event| event.epoch_id())) {
        let read = || catalog::epoch_clock(&epoch.site, epoch.run, epoch.number);
        seen = seen.join(&spi::as_owner(|| spi::with_latest_snapshot(read))?.unwrap_or_default());
    }
    let earlier = if is_recent()? { noted(READ)?.unwrap_or_default() } else { Clock::new() };
    set_note(READ, &seen.join(&earlier))?;
    set_note(RETURNED_AT, &run::now_ms())?;
    let named = catalog::returned_work()?;
    for consumer in catalog::consumers_before(since)? {
        let is_new = named.iter().all(|(name, _)| *name != consumer.name);
        if is_new && (consumer.may_have_worked || has_unread(&consumer, &seen)?) {
            catalog::set_returned_work(&consumer.name, Some(since))?;
        }
    }
    Ok(())
}

fn has_unread(consumer: &EarlierConsumer, seen: &Clock) -> Result<bool> {
    let streams = catalog::current_streams()?;
    let table = consumer.stream.as_ref().and_then(|name| streams.iter().find(|table| table.name == *name));
    let held = spi::as_owner(|| heads::clock(table, Visibility::Latest))?;
    let seen = seen.restrict_to_streams(|id| id != system_stream() && table.is_none_or(|table| table.stream == id));
    Ok(!held.join(&seen).difference(&consumer.position).is_empty())
}

/// Returns the problems of the check `consumers`.
pub fn problems() -> Result<Vec<Problem>> {
    let problem = |(name, since): (String, String)| {
        let literal = quote_literal(&name);
        let seek =
            format!("SELECT gundb.seek_consumer(name, after => position) FROM gundb.consumer WHERE name = {literal};");
        returned_work(&name, &since).command("Moving it ends this warning. If it can stay where it is, run", seek)
    };
    Ok(catalog::returned_work()?.into_iter().map(problem).collect())
}
