//! Health of an edge node: gathers the facts that [`gundb_core::health`] judges.

use gundb_core::health::{Commands, Facts, Finding, Status};
use gundb_core::limits::CLOCK_LEAD_MAX_MS;
use gundb_core::members::{Stability, with_moved_values};
use gundb_core::restamp::ahead_ms;
use gundb_core::self_check;
use gundb_trust::Tool;

use crate::error::Result;
use crate::site::{Figures, PeerStatus, Site, retention};
use crate::store::Edge;

/// Runs all checks.
pub fn check(edge: &Edge, peers: &[PeerStatus]) -> Result<Vec<Finding>> {
    let (now_ms, ahead_max_ms) = (edge.now_ms()?, CLOCK_LEAD_MAX_MS);
    let (_, lanes, runs, _) = Figures::of(&edge.clock());
    let facts = [
        Facts::Skew { skew_ms: peers.iter().filter_map(|peer| peer.skew_ms).max(), ahead_max_ms },
        pending_facts(edge)?,
        Facts::Clocks { lanes, runs },
    ];
    let (log, definitions) = (edge.log()?, edge.shown().definitions);
    let (members, name) = (log.members()?, |site| definitions.site_name(site));
    let requests = log.requests(&members)?;
    let upcasts = |id| {
        let stream = definitions.name(id).and_then(|name| definitions.streams.get(name));
        Ok(stream.map(|stream| stream.upcasts.clone()).unwrap_or_default())
    };
    let forgotten = members.finding(&requests, now_ms, &Commands::SHELL, name);
    let forgotten = with_moved_values(forgotten, &log, &requests, &Commands::SHELL, upcasts)?;
    let history = Stability::finding(members.stability(&log)?, name);
    let interval_ms = edge.self_check_interval.as_millis() as u64;
    let walks = self_check::finding(&edge.checked()?, now_ms, interval_ms, &Commands::SHELL);
    let judged = facts.iter().map(|facts| facts.judge(&Commands::SHELL));
    Ok([daemon(peers), clock_facts(edge)?.judge(&Commands::SHELL), edge.judge_peers(peers)?]
        .into_iter()
        .chain(judged)
        .chain([walks, forgotten, history, keys(edge, peers), edge.judge_reports()?, retention::finding(edge)?])
        .chain(outdated_view(edge).or(shared_views(edge)?))
        .collect())
}

/// Runs the checks that are quick, and that say why a site may be stuck.
pub fn of_store(edge: &Edge) -> Result<[Finding; 2]> {
    Ok([clock_facts(edge)?, pending_facts(edge)?].map(|facts| facts.judge(&Commands::SHELL)))
}

fn clock_facts(edge: &Edge) -> Result<Facts> {
    Ok(Facts::Clock { ahead_ms: ahead_ms(edge.shown().hlc, edge.now_ms()?), ahead_max_ms: CLOCK_LEAD_MAX_MS })
}

fn pending_facts(edge: &Edge) -> Result<Facts> {
    let pending = Site::pending(edge)?;
    let count = |kind: &str| pending.iter().filter(|entry| entry.kind == kind).count() as u64;
    Ok(Facts::Pending {
        entries: pending.len() as u64,
        forks: count("fork"),
        malformed: count("malformed"),
        problem: None,
    })
}

/// Checks the keys. Only the store's owner can, since only it can read the secret one.
fn keys(edge: &Edge, peers: &[PeerStatus]) -> Finding {
    let couriers = peers.iter().filter(|peer| peer.is_courier && !peer.is_paused);
    let couriers: Vec<_> = couriers.map(|peer| (peer.name.clone(), peer.key)).collect();
    edge.read_keys(|keys| gundb_trust::finding(keys, &couriers, &keys.log.retired()?, Tool::Shell)).unwrap_or_else(
        |error| {
            let advice = error.hint.as_deref().unwrap_or("Try again.");
            Finding::new("keys", Status::Unknown, format!("Cannot be checked now: {error}."), advice)
        },
    )
}

/// Reports a view that lacks upcasts, which happens if an older program has received them.
fn outdated_view(edge: &Edge) -> Option<Finding> {
    let shown = edge.shown();
    let view = shown.views.0.values().find(|view| view.is_outdated(&shown.definitions))?;
    let message = format!("View \"{}\" does not use the upcasts of its stream yet.", view.name);
    Some(Finding::new("rebuild", Status::Warning, message, "Rebuild it: gundb view rebuild NAME"))
}

/// Reports shared views that this store does not have in their current version.
fn shared_views(edge: &Edge) -> Result<Option<Finding>> {
    let problems = Vec::from_iter(edge.shared_view_problems()?.iter().map(|(name, why)| format!("\"{name}\": {why}")));
    let message = format!("Shared views that differ from their current version: {}.", problems.join("; "));
    let advice =
        "Drop a view that has the name with gundb view drop NAME. For a version that cannot be read, update gundb.";
    Ok((!problems.is_empty()).then(|| Finding::new("rebuild", Status::Warning, message, advice)))
}

/// Checks the daemon, which is to an edge node what the worker is to a PostgreSQL site.
fn daemon(peers: &[PeerStatus]) -> Finding {
    let (status, message) = match peers {
        [] => (Status::Ok, "Without peers no daemon is needed."),
        _ if peers.iter().any(|peer| peer.state.is_some()) => (Status::Ok, "The daemon is running."),
        _ => (Status::Warning, "No daemon is running, so no events are exchanged."),
    };
    Finding::new("worker", status, message.to_owned(), "Start it: gundb run")
}
