//! `gundb status`, `clock`, `digest`, `verify`

use std::collections::BTreeSet;
use std::time::Duration;

use gundb_core::quantity;
use gundb_core::report::SiteStatus;
use serde_json::{Value, json};

use crate::command::progress::Counted;
use crate::command::read::clock_json;
use crate::command::time::parse_time;
use crate::command::{Context, output, peer};
use crate::error::{Error, Kind, Result};
use crate::site::admin::{Admin, Consumer};
use crate::site::postgres::Database;
use crate::site::postgres::consumers::Backlog;
use crate::site::{Figures, PeerStatus};
use crate::store::Edge;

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
        let figures = context.read()?.figures()?;
        if self.prometheus {
            let peers = match peer::listed(context) {
                // All roles may read the site's statistics, but not all may read its peers.
                Err(error) if error.sqlstate.as_deref() == Some("42501") => Vec::new(),
                peers => peers?,
            };
            let (mut figures, mut sites) = (figures, Vec::new());
            match context.read()?.site_states(&PeerStatus::all(&peers)) {
                Err(error) if error.sqlstate.as_deref() == Some("42501") => {}
                Err(error) if error.sqlstate.as_deref() == Some("55P03") => figures.problems.push(error.message),
                read => sites = read?,
            }
            let mut consumers = Vec::new();
            match backlogs(context) {
                Err(error) if error.sqlstate.as_deref() == Some("55P03") => figures.problems.push(error.message),
                read => consumers = read?,
            }
            return context.out.bytes(prometheus(&figures, &peers, &sites, &consumers).as_bytes());
        }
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
            "pending": figures.pending,
            "early_bundles": figures.early_bundles,
            "refused": figures.refused,
            "file_bytes": figures.bytes,
            "problems": figures.problems,
        });
        if context.out.is_json() {
            return context.out.line(document);
        }
        // An empty store has no last stamp. All other missing figures are unknown.
        let is_unknown =
            |name: &str, value: &Value| value.is_null() && !(name == "last_hlc" && figures.events.is_some());
        let rows = document.as_object().into_iter().flatten().filter(|(name, _)| *name != "problems");
        let rows = rows.map(|(name, value)| {
            vec![json!(name), if is_unknown(name, value) { json!("unknown") } else { value.clone() }]
        });
        let rows = rows.chain(figures.problems.iter().map(|problem| vec![json!("problem"), json!(problem)]));
        context.out.table(&["what", "value"], &rows.collect::<Vec<_>>())
    }
}

/// Returns the backlogs of the site's consumers. An edge node counts only their lag.
fn backlogs(context: &Context) -> Result<Vec<Backlog>> {
    if let Some(url) = context.url() {
        return Database::open(url)?.backlogs();
    }
    let consumers = Admin::consumers(&Edge::open_to_read(&context.store, context.options)?)?;
    let backlog = |Consumer { name, lag, .. }| Backlog { consumer: name, lag, overdue: None, parked: None };
    Ok(consumers.into_iter().map(backlog).collect())
}

/// A figure of a consumer.
type OfConsumer = fn(&Backlog) -> Option<u64>;
/// A figure of a peer, from its entry in `peer list`.
type OfPeer = fn(&Value) -> Option<u64>;
/// A figure of another site, from its row of `gundb.site_status`.
type OfSite = fn(&SiteStatus) -> Option<u64>;

/// Formats metrics for Prometheus: those of the site, then one sample for each peer, for each site behind them, and for
/// each consumer. Unknown figures have no sample, and a comment gives the reason.
fn prometheus(figures: &Figures, peers: &[Value], sites: &[SiteStatus], consumers: &[Backlog]) -> String {
    let id = figures.site.map(|site| site.to_string()).unwrap_or_default();
    let site = format!("site=\"{id}\",name=\"{}\"", escaped(figures.name.as_deref().unwrap_or_default()));
    let last = figures.events.map(|_| figures.last_hlc.map_or(0, |last| last.millis()));
    let gauges = [
        ("streams", "Streams at this site.", figures.streams),
        ("views", "Views.", figures.views),
        ("events", "Events at this site.", figures.events),
        ("lanes", "Lanes with events.", figures.lanes),
        ("runs", "Runs with events.", figures.runs),
        ("sites", "Sites with events.", figures.sites),
        ("last_event_milliseconds", "Time of the latest event, in milliseconds since 1970.", last),
        ("pending", "Transactions of other sites that wait.", figures.pending),
        ("early_bundles", "Bundles that wait for earlier events.", figures.early_bundles),
        ("refused", "Refused transactions.", figures.refused),
        ("bytes", "Bytes of the store's file, or of the streams' tables.", figures.bytes),
    ];
    let of_peers = peers.iter().filter_map(|peer| peer["now"]["problem"].as_str());
    let problems: BTreeSet<&str> = figures.problems.iter().map(String::as_str).chain(of_peers).collect();
    let comment = |problem: &str| format!("# unknown: {}\n", problem.replace('\n', " "));
    let mut text: String = problems.into_iter().map(comment).collect();
    for (name, help, value) in gauges {
        text += &gauge(name, help, value.map(|value| (site.clone(), value)).into_iter());
    }
    let of_peers: [(&str, &str, OfPeer); 4] = [
        ("peer_connected", "Whether there is a session with the peer.", |peer| {
            (peer["now"]["state"] != "unknown").then(|| (peer["now"]["state"] == "connected").into())
        }),
        // Only the dialling side knows whether everything was exchanged.
        ("peer_synced", "Whether everything was exchanged with the peer, if this site connects to it.", |peer| {
            let is_known = peer["url"].is_string() && peer["now"]["problem"].is_null();
            is_known.then(|| (peer["now"]["synced"] == true).into())
        }),
        ("peer_to_send", "Events that the peer lacks, as far as known.", |peer| peer["now"]["to_send"].as_u64()),
        ("peer_to_receive", "Events of the peer that this site lacks, as far as known.", |peer| {
            peer["now"]["to_receive"].as_u64()
        }),
    ];
    for (name, help, value) in of_peers {
        let sample = |peer: &Value| {
            let labels = format!("{site},peer=\"{}\"", escaped(peer["name"].as_str().unwrap_or_default()));
            value(peer).map(|value| (labels, value))
        };
        text += &gauge(name, help, peers.iter().filter_map(sample));
    }
    let of_sites: [(&str, &str, OfSite); 2] = [
        ("peer_status", "Verdict on another site: 0 OK, 1 UNKNOWN, 2 WARNING, 3 CRITICAL.", |other| {
            Some(other.status as u64)
        }),
        ("peer_last_contact_milliseconds", "Its last sign of life, in milliseconds since 1970.", |other| {
            other.contact_ms
        }),
    ];
    for (name, help, value) in of_sites {
        let sample = |other: &SiteStatus| {
            let (id, through) = (other.site.map(|id| id.to_string()).unwrap_or_default(), other.through.as_deref()?);
            let [name, through] = [&other.name, through].map(escaped);
            Some((format!("{site},peer=\"{name}\",peer_site=\"{id}\",through=\"{through}\""), value(other)?))
        };
        text += &gauge(name, help, sites.iter().filter_map(sample));
    }
    let of_consumers: [(&str, &str, OfConsumer); 3] = [
        ("consumer_lag", "Events that the consumer has not read.", |backlog| backlog.lag),
        ("consumer_overdue", "Events that have waited for it longer than allowed.", |backlog| backlog.overdue),
        ("consumer_parked", "Events that it has parked.", |backlog| backlog.parked),
    ];
    for (name, help, value) in of_consumers {
        let sample = |one: &Backlog| Some((format!("{site},consumer=\"{}\"", escaped(&one.consumer)), value(one)?));
        text += &gauge(name, help, consumers.iter().filter_map(sample));
    }
    text
}

/// Formats a gauge with its samples, or nothing if there are none.
fn gauge(name: &str, help: &str, samples: impl Iterator<Item = (String, u64)>) -> String {
    let samples: String = samples.map(|(labels, value)| format!("gundb_{name}{{{labels}}} {value}\n")).collect();
    if samples.is_empty() {
        return samples;
    }
    format!("# HELP gundb_{name} {help}\n# TYPE gundb_{name} gauge\n{samples}")
}

fn escaped(label: &str) -> String {
    label.replace('\\', "\\\\").replace('"', "\\\"").replace('\n', "\\n")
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
