//! Health of an edge node: gathers the facts that [`gundb_core::health`] judges.

use gundb_core::forget::DAY_MS;
use gundb_core::health::{Commands, Facts, Finding, Status};
use gundb_core::limits::CLOCK_LEAD_MAX_MS;
use gundb_core::members::{Stability, with_moved_values};
use gundb_core::page::transaction_end;
use gundb_core::report::Disk;
use gundb_core::restamp::ahead_ms;
use gundb_core::retention::RetainedLog;
use gundb_core::sync::transfer;
use gundb_core::{Clock, Dot, self_check};
use gundb_trust::Tool;

use crate::error::Result;
use crate::site::{Figures, PeerStatus, Site, retention};
use crate::store::Edge;
use crate::store::reader::Reader;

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
        .chain([transfer::finding(&edge.transfers_with(peers.iter().map(|peer| peer.name.as_str()))?, now_ms)])
        .chain(disk(edge, now_ms)?)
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

/// Says when the disk is full at the rate of the last day. Counts on no dropping, which stops when a site is cut off.
fn disk(edge: &Edge, now_ms: u64) -> Result<Option<Finding>> {
    let Some(Disk { free, .. }) = edge.disk() else { return Ok(None) };
    let (log, clock, mut yesterday) = (edge.log()?, edge.clock(), Clock::new());
    for head in clock.iter() {
        let is_old = |seq| {
            log.event_from(&Dot { seq, ..head }).map(|one| one.is_some_and(|one| one.hlc.millis() + DAY_MS < now_ms))
        };
        yesterday.advance(&Dot { seq: if is_old(head.seq)? { head.seq } else { transaction_end(0, is_old)? }, ..head });
    }
    let count = |after: &Clock| edge.snapshot()?.event_counts(after, &clock).map(|counts| counts.values().sum::<u64>());
    let (bytes, today, all) = (edge.file_bytes() as f64, count(&yesterday)?, count(&Clock::new())?);
    Ok(Some(forecast(bytes, bytes * today as f64 / all.max(1) as f64, free as f64)))
}

fn forecast(bytes: f64, growth: f64, free: f64) -> Finding {
    let (days, mut message) =
        (free / growth, format!("The store takes {:.1} MB and grows by {:.1} MB a day.", bytes / 1e6, growth / 1e6));
    message
        .extend((days < 1_000.0).then(|| format!(" Unless events are dropped, the disk is full in {days:.1} days.")));
    match days < 3.0 {
        true => {
            Finding::new("disk", Status::Warning, message, "Make room, or drop old events with gundb stream retain.")
        }
        false => Finding::new("disk", Status::Ok, message, ""),
    }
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

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn disk_that_is_full_within_three_days_is_a_warning() {
        let [soon, later, never] = [4e6, 1e6, 0.0].map(|growth| forecast(8e6, growth, 1e7));
        assert_eq!([soon.status, later.status, never.status], [Status::Warning, Status::Ok, Status::Ok]);
        assert!(soon.message.ends_with("full in 2.5 days.") && never.message.ends_with("0.0 MB a day."));
    }
}
