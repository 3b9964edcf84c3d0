//! `gundb compare`

use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;

use gundb_core::{Clock, Dot, StreamId, quantity};
use serde_json::json;

use crate::command::read::PAGE_EVENTS;
use crate::command::{Context, parse_clock};
use crate::error::{Error, Kind, Result};
use crate::site::{Page, SiteReader};

#[derive(Debug, clap::Args)]
pub struct Compare {
    /// Other store: a directory, or a PostgreSQL site
    #[arg(required_unless_present = "clock")]
    other: Option<PathBuf>,
    /// Clock of another site, as its gundb clock prints it
    #[arg(long, value_parser = parse_clock, conflicts_with = "other")]
    clock: Option<Clock>,
}

impl Compare {
    pub fn run(self, context: &mut Context) -> Result<()> {
        let site = context.read()?;
        let ours = site.clock()?;
        let other = self.other.map(|store| context.read_other(&store)).transpose()?;
        let theirs = match (&other, self.clock) {
            (Some(other), _) => other.clock()?,
            (None, clock) => clock.unwrap_or_default(),
        };
        // The last events that both sites hold.
        let both: Vec<Dot> = ours.meet(&theirs).iter().collect();
        let forked: BTreeSet<Dot> = match &other {
            Some(other) => {
                let chains = site.chains(&both)?.into_iter().zip(other.chains(&both)?);
                // A site that has dropped the event cannot tell. The last event of a lane always stays.
                both.into_iter()
                    .zip(chains)
                    .filter(|(_, (a, b))| a.is_some() && b.is_some() && a != b)
                    .map(|(dot, _)| dot)
                    .collect()
            }
            None => BTreeSet::new(),
        };
        let mut rows = Vec::new();
        for dot in ours.join(&theirs).iter() {
            let seq = |clock: &Clock| clock.get(dot.site, dot.stream, dot.lane);
            let (here, there) = (seq(&ours), seq(&theirs));
            let same_history = !forked.contains(&Dot { seq: here.min(there), ..dot });
            if here == there && same_history {
                continue;
            }
            let stream = site.stream_name(dot.stream)?.unwrap_or_else(|| dot.stream.to_string());
            let problem = if same_history { "" } else { "different histories: a fork" };
            rows.push(vec![
                json!(stream),
                json!(site.site_name(dot.site)?),
                json!(dot.lane.to_string()),
                json!(here),
                json!(there),
                json!(problem),
            ]);
        }
        let dropped_here = dropped_by(site.as_ref(), &ours)?;
        let dropped_there = other.as_deref().map(|other| dropped_by(other, &theirs)).transpose()?.unwrap_or_default();
        let (all_here, all_there, mut streams) = (covered_by(&ours), covered_by(&theirs), Vec::new());
        for (stream, all) in all_here.iter().filter(|(stream, _)| all_there.contains_key(stream)) {
            let [here, there] = [&dropped_here, &dropped_there].map(|counts| counts.get(stream).copied().unwrap_or(0));
            let name = || Ok::<_, Error>(site.stream_name(*stream)?.unwrap_or_else(|| stream.to_string()));
            let problem = match other.as_deref() {
                _ if here > there => "old events were dropped here",
                _ if here < there => "old events were dropped there",
                Some(other) if here > 0 && has_dropped_any(other, &theirs, site.as_ref(), &name()?)? => {
                    "each site has dropped events that the other holds"
                }
                _ => continue,
            };
            if !rows.is_empty() {
                context.warn(&format!("stream {}: {problem}", name()?));
            }
            streams.push(vec![json!(name()?), json!(all - here), json!(all_there[stream] - there), json!(problem)]);
        }
        if other.is_none() && rows.is_empty() {
            context.note("a clock does not show whether its site has dropped old events");
        }
        if rows.is_empty() && streams.is_empty() {
            let events = all_here.values().sum::<u64>() - dropped_here.values().sum::<u64>();
            return context.out.tell(
                json!({ "differs": 0, "events": events }),
                format!("both hold the same {}", quantity(events, "event")),
            );
        }
        let (columns, rows, unit): (&[&str], _, _) = match rows.is_empty() {
            true => (&["stream", "here", "there", "problem"], streams, "stream"),
            false => (&["stream", "site", "lane", "here", "there", "problem"], rows, "lane"),
        };
        context.out.table(columns, &rows)?;
        context.out.flush()?;
        Err(Error::new(Kind::Differs, format!("differences in {}", quantity(rows.len() as u64, unit))))
    }
}

/// Returns true if a site with this clock has dropped an event of a stream that `holder` has.
fn has_dropped_any(site: &dyn SiteReader, clock: &Clock, holder: &dyn SiteReader, stream: &str) -> Result<bool> {
    let mut page = Page::default();
    loop {
        let mut dots = Vec::new();
        let next = holder.read(stream, &page, PAGE_EVENTS, &mut |event| {
            dots.extend(clock.covers(&event.dot).then_some(event.dot));
            Ok(())
        })?;
        let has_dropped = site.chains(&dots)?.contains(&None);
        if has_dropped || !next.more {
            return Ok(has_dropped);
        }
        page.after = next.after;
    }
}

/// Returns the number of events in each stream of a clock.
fn covered_by(clock: &Clock) -> BTreeMap<StreamId, u64> {
    let mut covered = BTreeMap::<StreamId, u64>::new();
    for head in clock.iter() {
        let count = covered.entry(head.stream).or_default();
        *count = count.saturating_add(head.seq);
    }
    covered
}

/// Returns the number of events in each stream of a site's clock that it does not hold.
fn dropped_by(site: &dyn SiteReader, clock: &Clock) -> Result<BTreeMap<StreamId, u64>> {
    let covered = covered_by(clock);
    let held = site.streams()?.into_iter().map(|stream| (StreamId::of_name(&stream.name), stream.events));
    Ok(held.filter_map(|(stream, held)| Some((stream, covered.get(&stream)?.saturating_sub(held)))).collect())
}
