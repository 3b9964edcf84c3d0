//! `gundb status --prometheus`

use std::collections::{BTreeMap, BTreeSet};

use gundb_core::health::Finding;
use gundb_core::report::SiteStatus;

use crate::command::{Context, peer};
use crate::error::Result;
use crate::site::admin::{Admin, Consumer};
use crate::site::postgres::Database;
use crate::site::postgres::consumers::Backlog;
use crate::site::{Figures, PeerStatus, SiteReader};
use crate::store::Edge;

/// Returns the metrics of a site.
pub fn read(context: &Context) -> Result<String> {
    std::thread::scope(|scope| {
        // Each part waits a moment for a locked table, so a database runs its checks beside the others.
        let checking = context.url().map(|url| scope.spawn(move || Database::open(url)?.health(&[])));
        let site = context.read()?;
        let mut figures = site.figures()?;
        let peers = PeerStatus::all(&if_readable(peer::listed(context), &mut figures)?);
        let sites = if_readable(site.site_states(&peers), &mut figures)?;
        drop(site);
        let consumers = if_readable(backlogs(context), &mut figures)?;
        let findings = match checking {
            Some(checking) => checking.join().unwrap_or_else(|panic| std::panic::resume_unwind(panic)),
            None => context.read()?.health(&peers),
        };
        let findings = if_readable(findings, &mut figures)?;
        Ok(prometheus(&figures, &peers, &sites, &consumers) + &of_health(&site_labels(&figures), &findings))
    })
}

/// Returns nothing for a part that a lock hides, which is noted, or that the role may not read.
fn if_readable<T>(read: Result<Vec<T>>, figures: &mut Figures) -> Result<Vec<T>> {
    match read {
        Err(error) if error.sqlstate.as_deref() == Some("42501") => {}
        Err(error) if error.sqlstate.as_deref() == Some("55P03") => figures.problems.push(error.message),
        read => return read,
    }
    Ok(Vec::new())
}

fn site_labels(figures: &Figures) -> String {
    let id = figures.site.map(|site| site.to_string()).unwrap_or_default();
    format!("site=\"{id}\",name=\"{}\"", escaped(figures.name.as_deref().unwrap_or_default()))
}

/// Formats a sample for each health check, and one for the problems of each code and subject.
fn of_health(site: &str, findings: &[Finding]) -> String {
    let labels = |finding: &Finding| format!("{site},check=\"{}\"", escaped(&finding.check));
    let mut worst = BTreeMap::<String, u64>::new();
    for (finding, problem) in findings.iter().flat_map(|one| one.problems.iter().map(move |problem| (one, problem))) {
        let subject = escaped(problem.subject.as_deref().unwrap_or_default());
        let labels = format!("{},code=\"{}\",subject=\"{subject}\"", labels(finding), problem.code.name());
        let status = worst.entry(labels).or_default();
        *status = (problem.status as u64).max(*status);
    }
    let checks = findings.iter().map(|finding| (labels(finding), finding.status as u64));
    gauge("health_status", "Status of a health check: 0 OK, 1 UNKNOWN, 2 WARNING, 3 CRITICAL.", checks)
        + &gauge("health_problem", "Status of a problem that a health check has found, from 1 to 3.", worst.into_iter())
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
/// A figure of a peer.
type OfPeer = fn(&PeerStatus) -> Option<u64>;
/// A figure of another site, from its row of `gundb.site_status`.
type OfSite = fn(&SiteStatus) -> Option<u64>;

/// Formats metrics for Prometheus: those of the site, then one sample for each peer, for each site behind them, and for
/// each consumer. Unknown figures have no sample, and a comment gives the reason.
fn prometheus(figures: &Figures, peers: &[PeerStatus], sites: &[SiteStatus], consumers: &[Backlog]) -> String {
    let site = site_labels(figures);
    let last = figures.events.map(|_| figures.last_hlc.map_or(0, |last| last.millis()));
    let gauges = [
        ("streams", "Streams at this site.", figures.streams),
        ("views", "Views.", figures.views),
        ("events", "Events at this site.", figures.events),
        ("lanes", "Lanes with events.", figures.lanes),
        ("runs", "Runs with events.", figures.runs),
        ("sites", "Sites with events.", figures.sites),
        ("last_event_milliseconds", "Time of the latest event, in milliseconds since 1970.", last),
        ("unsent", "Events of this site that no peer has confirmed.", figures.unsent),
        (
            "oldest_unsent_milliseconds",
            "Time of the oldest of those, in milliseconds since 1970.",
            figures.oldest_unsent.map(|oldest| oldest.millis()),
        ),
        ("pending", "Transactions of other sites that wait.", figures.pending),
        ("early_bundles", "Bundles that wait for earlier events.", figures.early_bundles),
        ("refused", "Refused transactions.", figures.refused),
        ("bytes", "Bytes of the store's file, or of the streams' tables.", figures.bytes),
    ];
    let of_peers = peers.iter().filter_map(|peer| peer.problem.as_deref());
    let problems: BTreeSet<&str> = figures.problems.iter().map(String::as_str).chain(of_peers).collect();
    let comment = |problem: &str| format!("# unknown: {}\n", problem.replace('\n', " "));
    let mut text: String = problems.into_iter().map(comment).collect();
    for (name, help, value) in gauges {
        text += &gauge(name, help, value.map(|value| (site.clone(), value)).into_iter());
    }
    let of_peers: [(&str, &str, OfPeer); 4] = [
        ("peer_connected", "Whether there is a session with the peer.", |peer| {
            let state = peer.state.as_deref();
            (state != Some("unknown")).then(|| (state == Some("connected")).into())
        }),
        // Only the dialling side knows whether everything was exchanged.
        ("peer_synced", "Whether everything was exchanged with the peer, if this site connects to it.", |peer| {
            (peer.is_dialled && peer.problem.is_none()).then(|| (peer.is_synced == Some(true)).into())
        }),
        ("peer_to_send", "Events that the peer lacks, as far as known.", |peer| peer.to_send),
        ("peer_to_receive", "Events of the peer that this site lacks, as far as known.", |peer| peer.to_receive),
    ];
    for (name, help, value) in of_peers {
        let sample = |peer: &PeerStatus| {
            let labels = format!("{site},peer=\"{}\"", escaped(&peer.name));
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
