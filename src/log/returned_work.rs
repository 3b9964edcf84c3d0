//! Notes what a restore has left behind events that come back: the positions of consumers, and sequences.
//!
//! A consumer's work and its position commit together. But a restore or a failover can lose both, and peers then return
//! only the events. Nothing says which consumer has caused an event, so each one is named that could have.

use crate::catalog::{self, EarlierConsumer, quote_literal};
use crate::error::Result;
use crate::log::{heads, run};
use crate::pg::scan::Visibility;
use crate::pg::spi;
use gundb_core::definitions::SEQUENCE_DECLARED;
use gundb_core::health::{Problem, returned_work};
use gundb_core::milliseconds::DAY_MS;
use gundb_core::stream_name::system_stream;
use gundb_core::{Clock, Event, Hlc};
use std::collections::BTreeSet;

/// Returns the name of the note that the sequence of an own declaration was lost, and not dropped.
pub fn lost_sequence(declared: Hlc) -> String {
    format!("lost sequence {declared}")
}

/// Name of the note with the time at which own events have last come back.
const RETURNED_AT: &str = "work returned";

/// Returns the hint for a new consumer, if its work from before a restore may have come back within the last week.
pub fn doubt_of_new_consumer() -> Result<Option<&'static str>> {
    let note = if catalog::Feature::Keys.is_installed() { catalog::trust_note(RETURNED_AT)? } else { None };
    let is_recent = note.and_then(|ms| ms.parse::<u64>().ok()).is_some_and(|ms| run::now_ms() < ms + 7 * DAY_MS);
    Ok(is_recent.then_some("If it existed before the restore, move it past what it has done: gundb.seek_consumer()."))
}

/// Runs when own events have come back.
pub fn note(events: &[&Event]) -> Result<()> {
    let (definitions, work): (Vec<&Event>, Vec<_>) = events.iter().partition(|it| it.dot.stream == system_stream());
    for event in definitions.iter().filter(|it| it.kind == SEQUENCE_DECLARED && catalog::Feature::Keys.is_installed()) {
        catalog::set_trust_note(&lost_sequence(event.hlc), Some("true"))?;
    }
    let Some(since) = work.iter().map(|event| event.hlc).min() else { return Ok(()) };
    if catalog::Feature::Keys.is_installed() {
        catalog::set_trust_note(RETURNED_AT, Some(&run::now_ms().to_string()))?;
    }
    // The events that the work has read may come back after it.
    let mut seen = Clock::new();
    for epoch in BTreeSet::from_iter(work.iter().map(|event| event.epoch_id())) {
        let read = || catalog::epoch_clock(&epoch.site, epoch.run, epoch.number);
        seen = seen.join(&spi::as_owner(|| spi::with_latest_snapshot(read))?.unwrap_or_default());
    }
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
