//! `gundb status`, `clock`, `digest`, `verify`

use std::time::Duration;

use gundb_core::quantity;
use serde_json::{Value, json};

use crate::command::progress::Counted;
use crate::command::read::clock_json;
use crate::command::time::parse_time;
use crate::command::{Context, metrics, output};
use crate::error::{Error, Kind, Result};

/// Escape sequence that clears the screen and moves to its top.
const CLEARED: &str = "\x1b[H\x1b[2J";

#[derive(Debug, clap::Args)]
pub struct Status {
    /// Repeat the output after this number of seconds
    #[arg(long, value_name = "SECONDS", num_args = 0..=1, default_missing_value = "2", value_parser = clap::value_parser!(u64).range(1..))]
    watch: Option<u64>,
    /// Print metrics for Prometheus, as its textfile collector reads them
    #[arg(long)]
    prometheus: bool,
}

#[derive(Debug, clap::Args)]
pub struct Clock {
    /// Print the clock of a time, such as 2026-11-23T00:41:07+01:00, or 2026-11-23 00:41 in the local time zone
    #[arg(long, value_parser = parse_time, value_name = "TIME")]
    at: Option<u64>,
}

#[derive(Debug, clap::Args)]
pub struct Digest {
    /// Stream to hash [default: all streams]
    stream: Option<String>,
}

#[derive(Debug, clap::Args)]
pub struct Verify {}

impl Status {
    pub fn run(self, context: &mut Context) -> Result<()> {
        loop {
            if self.watch.is_some() && context.out.is_terminal() {
                context.out.line(CLEARED)?;
            }
            self.tell(context)?;
            let Some(seconds) = self.watch else { return Ok(()) };
            context.out.flush()?;
            std::thread::sleep(Duration::from_secs(seconds));
        }
    }

    fn tell(&self, context: &mut Context) -> Result<()> {
        // Open the site each time, since a store or server may disappear and come back.
        if self.prometheus {
            let text = metrics::read(context)?;
            return context.out.bytes(text.as_bytes());
        }
        let figures = context.read()?.figures()?;
        let document = json!({
            "site": figures.site.map(|site| site.to_string()),
            "name": figures.name,
            "streams": figures.streams,
            "views": figures.views,
            "events": figures.events,
            "lanes": figures.lanes,
            "runs": figures.runs,
            "sites": figures.sites,
            "last_hlc": figures.last_hlc.map(|last| last.to_string()),
            "unsent": figures.unsent,
            "oldest_unsent": figures.oldest_unsent.map(|oldest| oldest.time_text()),
            "pending": figures.pending,
            "early_bundles": figures.early_bundles,
            "refused": figures.refused,
            "file_bytes": figures.bytes,
            "problems": figures.problems,
        });
        if context.out.is_json() {
            return context.out.line(document);
        }
        // An empty store has no last stamp, and one that has sent all no oldest event. Other gaps are unknown figures.
        let is_unknown = |name: &str, value: &Value| match name {
            "last_hlc" => figures.events.is_none(),
            "oldest_unsent" => figures.unsent.is_none(),
            _ => value.is_null(),
        };
        let rows = document.as_object().into_iter().flatten().filter(|(name, _)| *name != "problems");
        let rows = rows.map(|(name, value)| {
            vec![json!(name), if is_unknown(name, value) { json!("unknown") } else { value.clone() }]
        });
        let rows = rows.chain(figures.problems.iter().map(|problem| vec![json!("problem"), json!(problem)]));
        context.out.table(&["what", "value"], &rows.collect::<Vec<_>>())
    }
}

impl Clock {
    pub fn run(self, context: &mut Context) -> Result<()> {
        let site = context.read()?;
        let clock = self.at.map_or_else(|| site.clock(), |at| site.clock_at(at))?;
        context.out.tell(json!({ "clock": clock_json(&clock) }), &clock)
    }
}

impl Digest {
    pub fn run(self, context: &mut Context) -> Result<()> {
        let digest = output::digest(context.read()?.digest(self.stream.as_deref())?);
        context.out.tell(json!({ "stream": self.stream, "digest": digest }), &digest)
    }
}

impl Verify {
    pub fn run(self, context: &mut Context) -> Result<()> {
        let edge = context.read()?;
        let problems = context.watched("verifying", Counted::Steps, |_, progress| edge.verify(progress))?;
        let Some(first) = problems.first() else {
            return context.out.tell(json!({ "problems": 0 }), "no damage found");
        };
        let rows: Vec<_> = problems.iter().map(|problem| vec![json!(problem)]).collect();
        context.out.table(&["problem"], &rows)?;
        context.out.flush()?;
        Err(Error::new(
            Kind::Damaged,
            format!("damage in {}; the first: {first}", quantity(problems.len() as u64, "lane")),
        )
        .hint("Check the disk. Peers that have the events can send them to a new store."))
    }
}
