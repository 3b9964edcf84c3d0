//! Marks the rows that a restored follower has got back after a script. [`ReturnedWrites`] decides.
//!
//! Must hold: own events are noted by the transaction that stores them, and the worker looks at them before it starts
//! another step. So the steps that have run by then have not seen them.

use crate::catalog::{self, ReturnedLanes, SchemaNote, UnmarkedRows};
use crate::error::Result;
use crate::migration::entries::Body;
use crate::migration::moment;
use crate::migration::plan::{Plan, lacks_own_rows};
use crate::pg::scan::{EventScan, Visibility};
use crate::pg::spi;
use crate::tracking::migrations::later_rows;
use crate::tracking::past::histories::{Histories, change, with_histories};
use crate::tracking::scopes::streams::may_write;
use crate::tracking::table::{self, Part, Tracked};
use gundb_core::migration::{Kind, Moment, ReturnedWrites, ancestors};
use gundb_core::tracked::Doubt;
use gundb_core::{Clock, Dot, Epoch, Hlc, StreamId};
use std::collections::{BTreeMap, BTreeSet};

/// A script of another site that has run here, and has written tracked tables.
struct Script {
    moment: Moment,
    /// The own streams of the tables that it reads or writes; None if they are not known.
    streams: Option<Vec<String>>,
    /// This site's first reports of the step.
    reports: Vec<(Dot, Hlc)>,
}

/// Marks the rows that scripts have missed. Returns true while it waits for more events of this site, which may have
/// their results. The caller has the lock of steps.
pub fn mark_missed(plan: &Plan) -> Result<bool> {
    if !ReturnedLanes::exists()? {
        return Ok(false);
    }
    if lacks_own_rows(plan.role.own)? {
        return Ok(true);
    }
    let firsts = ReturnedLanes::take()?;
    let scripts = scripts(plan)?;
    for (table, stream) in catalog::tracked_tables()? {
        let scripts =
            Vec::from_iter(scripts.iter().filter(|it| it.streams.as_ref().is_none_or(|all| all.contains(&stream))));
        let Some(tracked) = table::find(table)?.filter(|_| !scripts.is_empty()) else { continue };
        for part in tracked.parts()? {
            if firsts.iter().any(|first| first.stream == StreamId::of_name(part.stream_name())) {
                let missed = with_histories(&part, Visibility::Latest, |it| missed_keys(it, &firsts, &scripts))?;
                missed.into_iter().try_for_each(|(step, keys)| mark(&part, step, keys))?;
            }
        }
    }
    Ok(false)
}

/// A step counts together with its replacements, since the site may have run any of them.
fn scripts(plan: &Plan) -> Result<Vec<Script>> {
    let (Some(progress), own) = (&plan.progress, plan.role.own) else { return Ok(Vec::new()) };
    let line = ancestors(&plan.entries.all, plan.role.author().unwrap_or(own), progress.position);
    let done = line.iter().map(|entry| entry.position()).filter(|position| position.number > progress.start);
    let done = BTreeSet::from_iter(done.map(|position| position.id));
    let mut scripts = Vec::new();
    for entry in plan.entries.all.iter().filter(|it| it.head.kind != Kind::Dump && done.contains(&it.position().id)) {
        let parts = Body::find(entry)?.unwrap_or_default().parts;
        for part in parts.into_iter().filter(|part| part.begun.is_some() && entry.site != own) {
            let moment = moment::of_part(entry, &moment::of_step(entry)?, &part)?;
            let reports = catalog::first_reports_of(moment.step)?.into_iter().filter(|report| report.dot.site == own);
            scripts.push(Script {
                moment,
                streams: part.written.map(|written| [written, part.read].concat()),
                reports: reports.map(|it| (it.dot, it.hlc)).collect(),
            });
        }
    }
    Ok(scripts)
}

/// Returns the keys of the rows that scripts have missed, by their steps.
fn missed_keys(histories: &Histories, firsts: &[Dot], scripts: &[&Script]) -> Result<BTreeMap<u32, BTreeSet<String>>> {
    let context = |epoch: &Epoch| -> Result<Clock> {
        let read = || catalog::epoch_clock(&epoch.site, epoch.run, epoch.number);
        Ok(spi::with_latest_snapshot(read)?.unwrap_or_default())
    };
    let mut writes = ReturnedWrites::new(histories.stream.id);
    for &Dot { site, lane, seq, .. } in firsts.iter().filter(|first| first.stream == histories.stream.id) {
        let lane = EventScan::Lane { index: histories.stream.primary_key, site, lane, after: seq.saturating_sub(1) };
        histories.walk(lane, |event| event.key.map_or(Ok(()), |key| writes.add(key, &change(event), context)))?;
    }
    let mut missed = BTreeMap::<_, BTreeSet<_>>::new();
    for Script { moment, reports, .. } in scripts {
        for (key, marks) in writes.missed_by(moment, reports) {
            if histories.tracked.without_prefix(key).is_some() && histories.of(key)?.lacks_step(moment.step, &marks) {
                missed.entry(moment.step).or_default().insert(key.to_owned());
            }
        }
    }
    Ok(missed)
}

/// No peer would take a mark in a scope that this site may not write, and nobody could close it.
fn mark(part: &Tracked, step: u32, keys: BTreeSet<String>) -> Result<()> {
    if !matches!(part.part, Part::Scope(_)) || spi::with_latest_snapshot(|| may_write(part))? {
        return later_rows::mark(part, &Vec::from_iter(keys), step, Doubt::PassedOver);
    }
    let mut unmarked = UnmarkedRows::read()?.unwrap_or_default();
    unmarked.0.insert((step, catalog::quoted_table(part.table)?, part.stream_name().to_owned()));
    unmarked.write()
}
