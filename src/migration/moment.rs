//! Reads the place of a step among the events of all sites.

use crate::catalog;
use crate::error::{Result, internal};
use crate::log::{heads, run};
use crate::migration::entries::Entries;
use crate::pg::scan::Visibility;
use crate::state::step::Part;
use gundb_core::migration::{Entry, Kind, Moment, Position};
use gundb_core::{Epoch, Hlc, Run, StreamId};
use std::collections::BTreeSet;

/// Returns the time of a step. A replacement has that of the step that it replaces.
pub fn of_step(entry: &Entry) -> Result<Moment> {
    let Position { number: step, id } = entry.position();
    let original = match entry.head.kind {
        Kind::Step => entry.site,
        _ => Entries::read()?.all.iter().find(|other| other.id == id).map_or(entry.site, |other| other.site),
    };
    let event = catalog::event_of_entry(id, original)?
        .map_or_else(|| catalog::event_of_entry(entry.id, entry.site), |it| Ok(Some(it)))?;
    let (_, running) = run::open()?;
    let here = (run::site()?, Run::new(running.run).ok_or_else(|| internal("the site has no run"))?);
    // A replacement may still wait behind a step that has never arrived.
    let (hlc, Epoch { site: author, run, number }) =
        event.unwrap_or((Hlc::MAX, Epoch { site: entry.site, run: here.1, number: 0 }));
    let context = catalog::epoch_clock(&author, run, number)?.unwrap_or_default();
    let reports = catalog::first_reports_of(step)?;
    Ok(Moment {
        step,
        author,
        run,
        hlc,
        context,
        lacking: BTreeSet::new(),
        reported: reports.iter().map(|report| (report.dot.site, report.hlc)).collect(),
        reported_in: reports.iter().rfind(|report| report.dot.site == here.0).map(|report| report.dot.lane.run()),
        is_unproven: false,
        here,
    })
}

/// Returns the time of one part of a step.
pub fn of_part(entry: &Entry, step: &Moment, part: &Part) -> Result<Moment> {
    let before = part.epoch.map(|number| catalog::epoch_clock(&step.author, step.run, number));
    Ok(Moment {
        context: before.transpose()?.flatten().unwrap_or_else(|| step.context.clone()),
        hlc: part.ended.unwrap_or(step.hlc),
        lacking: lacking_streams(entry, part)?,
        is_unproven: part.is_unproven,
        ..step.clone()
    })
}

/// Returns the streams in which a script has changed rows at its author, and which lack those events here.
fn lacking_streams(entry: &Entry, part: &Part) -> Result<BTreeSet<StreamId>> {
    let mut lacking = BTreeSet::from_iter(part.changed.iter().map(|name| StreamId::of_name(name)));
    if !lacking.is_empty()
        && let Some((_, made)) = catalog::event_of_entry(entry.id, entry.site)?
    {
        heads::each(None, Visibility::Latest, |table, site, lane, head| {
            if (site, lane.run()) == (made.site, made.run) && Some(head.hlc) > part.begun {
                lacking.remove(&table.stream);
            }
        })?;
    }
    Ok(lacking)
}
