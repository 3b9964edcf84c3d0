//! `gundb compare`

use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;

use gundb_core::{Clock, Dot, StreamId, quantity};
use serde_json::json;

use crate::command::{Context, parse_clock};
use crate::error::{Error, Kind, Result};
use crate::site::Site;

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
        if rows.is_empty() {
            let events = count_held(context, &ours, site.as_ref(), other.as_deref())?;
            return context.out.tell(
                json!({ "differs": 0, "events": events }),
                format!("both hold the same {}", quantity(events, "event")),
            );
        }
        context.out.table(&["stream", "site", "lane", "here", "there", "problem"], &rows)?;
        context.out.flush()?;
        Err(Error::new(Kind::Differs, format!("differences in {}", quantity(rows.len() as u64, "lane"))))
    }
}

/// Returns the number of events at two sites with this clock. Fails if one has dropped events that the other holds.
fn count_held(context: &mut Context, clock: &Clock, here: &dyn Site, there: Option<&dyn Site>) -> Result<u64> {
    let mut covered = BTreeMap::<StreamId, u64>::new();
    clock.iter().for_each(|head| *covered.entry(head.stream).or_default() += head.seq);
    let held_by = |site: &dyn Site| -> Result<_> {
        let mut held = covered.clone();
        for stream in site.streams()? {
            held.entry(StreamId::of_name(&stream.name)).and_modify(|count| *count = stream.events.min(*count));
        }
        Ok(held)
    };
    let ours = held_by(here)?;
    let theirs = there.map_or(Ok(covered.clone()), held_by)?;
    let mut rows = Vec::new();
    for ((stream, ours), theirs) in ours.iter().zip(theirs.values()).filter(|((_, ours), theirs)| ours != theirs) {
        let problem = if ours < theirs { "old events were dropped here" } else { "old events were dropped there" };
        rows.push(vec![json!(here.stream_name(*stream)?), json!(ours), json!(theirs), json!(problem)]);
    }
    if there.is_none() {
        context.note("a clock does not show whether its site has dropped old events");
    }
    if rows.is_empty() {
        return Ok(ours.values().sum());
    }
    context.out.table(&["stream", "here", "there", "problem"], &rows)?;
    context.out.flush()?;
    Err(Error::new(Kind::Differs, format!("differences in {}", quantity(rows.len() as u64, "stream"))))
}
