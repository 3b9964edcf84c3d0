//! Rows that a restored follower gets back after it has run a script.
//!
//! A follower fetches its lost events before it runs a step. But until a peer has answered, it knows of none, and it
//! must not wait for a line. So it notes such scripts, and marks the rows that they turn out to have missed.

use crate::catalog::{self, BlindScript, BlindScripts, SchemaNote};
use crate::error::Result;
use crate::log::{heads, run};
use crate::migration::plan::lacks_own_events;
use crate::pg::scan::{EventScan, Visibility};
use crate::pg::spi;
use crate::state::step::Part;
use crate::tracking::migrations::later_rows;
use crate::tracking::past::histories::{Histories, with_histories};
use crate::tracking::table;
use gundb_core::stream_name::SYSTEM_STREAM;
use gundb_core::tracked::{Action, Doubt};
use gundb_core::{Clock, Run, SiteId};
use std::collections::BTreeSet;

/// Returns the note for a step that is about to run, if it writes tracked tables and no peer has answered.
pub fn before(step: u32, parts: &[Part]) -> Result<Option<BlindScript>> {
    let written = Vec::from_iter(parts.iter().filter(|part| part.begun.is_some()).map(|part| part.written.clone()));
    if written.is_empty() || !catalog::awaits_trusted_peer()? {
        return Ok(None);
    }
    let own = spi::as_owner(|| heads::clock(None, Visibility::Latest))?.of_site(run::site()?);
    let written = written.into_iter().collect::<Option<Vec<_>>>().map(|streams| streams.concat());
    Ok(Some(BlindScript { step, written, run: run::open()?.1.run, at: run::next_stamp()?, own }))
}

/// Stores such a note. The caller has the lock of steps.
pub fn note(script: BlindScript) -> Result<()> {
    let mut all = BlindScripts::read()?.unwrap_or_default();
    all.0.push(script);
    all.write()
}

/// Marks the rows that noted scripts have missed, once this site has its events back. Returns true while notes are
/// left. The caller has the lock of steps.
pub fn mark_missed(own: SiteId) -> Result<bool> {
    let Some(BlindScripts(scripts)) = BlindScripts::read()? else { return Ok(false) };
    if catalog::awaits_trusted_peer()? || lacks_own_events(own, |stream| stream == SYSTEM_STREAM)? {
        return Ok(true);
    }
    let held = heads::clock(None, Visibility::Latest)?.of_site(own);
    for script in &scripts {
        // Stamps cannot tell: lost events may have later ones than the script.
        let later_runs = catalog::runs_after(script.at)?;
        let is_earlier = |run: Run| run.number() != script.run && !later_runs.contains(&run);
        // If it had run the script before the restore, the results have come back too.
        if catalog::first_reports_of(script.step)?.iter().any(|report| report.site == own && is_earlier(report.run)) {
            continue;
        }
        let returned = Clock::from_iter(held.difference(&script.own).iter().filter(|head| is_earlier(head.lane.run())));
        let mut tables = catalog::tracked_tables()?;
        tables.retain(|(_, stream)| script.written.as_ref().is_none_or(|written| written.contains(stream)));
        for (table, _) in tables {
            for part in table::find(table)?.map_or(Ok(Vec::new()), |tracked| tracked.parts())? {
                let mut keys = with_histories(&part, Visibility::Latest, |it| missed_keys(it, script, &returned))?;
                keys.retain(|key| part.without_prefix(key).is_some());
                if !keys.is_empty() {
                    later_rows::mark(&part, &keys, script.step, Doubt::PassedOver)?;
                }
            }
        }
    }
    BlindScripts::delete().map(|()| false)
}

/// Returns the keys of the rows that the returned events have written, and that a script has not changed.
fn missed_keys(histories: &Histories, script: &BlindScript, returned: &Clock) -> Result<Vec<String>> {
    let mut keys = BTreeSet::new();
    for head in returned.iter().filter(|head| head.stream == histories.stream.id) {
        let after = script.own.get(head.site, head.stream, head.lane);
        let lane = EventScan::Lane { index: histories.stream.primary_key, site: head.site, lane: head.lane, after };
        histories.walk(lane, |event| {
            keys.extend(event.key.map(str::to_owned));
            Ok(())
        })?;
    }
    let mut missed = Vec::new();
    for key in keys {
        let changes = histories.changes(&key)?;
        // Another follower may have converted the row. Otherwise the two changes are listed as concurrent.
        let is_converted = changes.iter().any(|change| change.step == Some(script.step));
        let is_deleted =
            changes.iter().max_by_key(|it| it.mark.hlc).is_none_or(|it| matches!(it.action, Action::Delete));
        missed.extend((!is_converted && !is_deleted).then_some(key));
    }
    Ok(missed)
}
