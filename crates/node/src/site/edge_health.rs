//! Health of an edge node: gathers the facts that [`gundb_core::health`] judges.

use std::collections::BTreeSet;

use gundb_core::health::{Check, Code, Finding, Problem, Tool};
use gundb_core::health_facts::{ConsumerFacts, Facts};
use gundb_core::limits::CLOCK_LEAD_MAX_MS;
use gundb_core::log::Log;
use gundb_core::members::{Stability, with_moved_values};
use gundb_core::milliseconds::{DAY_MS, duration_text};
use gundb_core::page::transaction_end;
use gundb_core::report::Link;
use gundb_core::restamp::ahead_ms;
use gundb_core::retention::RetainedLog;
use gundb_core::sync::transfer;
use gundb_core::{Clock, Dot, Epoch, SiteId, StreamId, self_check};
use gundb_site::read_copies;
use gundb_trust::Expected;

use crate::error::{Error, Result};
use crate::site::{Figures, PeerStatus, SiteReader, retention};
use crate::store::Edge;
use crate::store::reader::Reader;

/// Age of an unread event at which its consumer needs a look.
const OVERDUE_MS: u64 = 2 * DAY_MS;
/// Age at which a single failure of upkeep needs a look.
const UPKEEP_PATIENCE_MS: u64 = 60_000;

/// The facts about peers, which the store does not have.
pub struct Peers {
    links: Vec<Link>,
    /// The couriers that are not paused, with the keys that are configured for them.
    couriers: Vec<(String, Option<Expected>)>,
    /// True if a process exchanges events, and None if there is no peer that needs one.
    is_served: Option<bool>,
}

impl Peers {
    /// Returns the peers as a process knows them that is exchanging events.
    pub fn served(links: Vec<Link>) -> Peers {
        Peers { links, couriers: Vec::new(), is_served: Some(true) }
    }

    fn listed(peers: &[PeerStatus], now_ms: u64) -> Peers {
        let couriers = peers.iter().filter(|peer| peer.is_courier && !peer.is_paused);
        Peers {
            links: PeerStatus::links(peers, now_ms),
            couriers: couriers.map(|peer| (peer.name.clone(), peer.key)).collect(),
            is_served: peers.iter().map(|peer| peer.state.is_some()).max(),
        }
    }
}

/// Returns the checks of an edge node.
pub fn checks() -> impl Iterator<Item = Check> {
    Check::ALL.iter().copied().filter(|check| check.is_at_edge())
}

/// Runs all checks.
pub fn all(edge: &Edge, peers: &[PeerStatus]) -> Result<Vec<Finding>> {
    let now_ms = edge.now_ms()?;
    let peers = Peers::listed(peers, now_ms);
    checks().map(|check| Ok(run(edge, check, &peers, now_ms)?.dated(now_ms))).collect()
}

/// Returns the finding of a check that has ended with an error.
pub fn failed(check: Check, error: &Error) -> Finding {
    Finding::of_one(check, Problem::failed(&error.message, error.hint.as_deref()))
}

/// Runs one of the [`checks`].
pub fn run(edge: &Edge, check: Check, peers: &Peers, now_ms: u64) -> Result<Finding> {
    let ahead_max_ms = CLOCK_LEAD_MAX_MS;
    let judged = |facts: Facts| facts.judge(Tool::Shell);
    Ok(match check {
        Check::Worker => Finding::of(check, upkeep(edge, now_ms).into_iter().chain([daemon(peers)]), ""),
        Check::Clock => judged(Facts::Clock { ahead_ms: ahead_ms(edge.shown().hlc, now_ms), ahead_max_ms }),
        Check::Disk => judged(disk(edge, now_ms)?),
        Check::Peers => edge.judge_peers(peers.links.clone())?,
        Check::Skew => {
            // Only the store's owner can read the keys.
            let gone = edge.gone_sites().unwrap_or_default();
            let present = peers.links.iter().filter(|link| link.site.is_none_or(|site| !gone.contains(&SiteId(site))));
            let skews = present.map(|link| (link.skew_ms.map(i64::unsigned_abs), link.name.clone()));
            let (skew_ms, peer) = skews.max().unzip();
            judged(Facts::Skew { skew_ms: skew_ms.flatten(), ahead_max_ms, peer })
        }
        Check::Pending => judged(pending(edge)?),
        Check::Copies => judged(Facts::Copies { copies: copies(edge, now_ms)? }),
        Check::Clocks => {
            let (_, lanes, runs, _) = Figures::of(&edge.clock());
            judged(Facts::Clocks { lanes, runs })
        }
        Check::Rebuild => {
            with_old_streams(edge, judged(views(edge)?))?.with_problems(check, incomplete_read_copies(edge)?)
        }
        Check::SelfCheck => {
            self_check::finding(&edge.checked()?, now_ms, edge.self_check_interval.as_millis() as u64, Tool::Shell)
        }
        Check::Forgotten => forgotten(edge, now_ms)?,
        Check::History => {
            let (log, definitions) = (edge.log()?, edge.shown().definitions);
            Stability::finding(log.members()?.stability(&log)?, |site| definitions.site_name(site))
        }
        // Only the store's owner can read the secret key.
        Check::Keys => edge
            .read_keys(|keys| gundb_trust::finding(keys, &peers.couriers, &keys.log.retired()?, Tool::Shell))
            .unwrap_or_else(|error| failed(check, &error)),
        Check::Reports => edge.judge_reports()?,
        Check::Consumers => judged(consumers(edge, now_ms)?).with_problems(check, edge.returned_work(now_ms)?),
        Check::Tables => Finding::of(check, edge.delivery_problems()?, "No shared table has a problem."),
        Check::Retention => retention::finding(edge)?,
        Check::Transfers => {
            transfer::finding(&edge.transfers_with(peers.links.iter().map(|link| link.name.as_str()))?, now_ms)
        }
        Check::Version
        | Check::Lanes
        | Check::Restore
        | Check::Triggers
        | Check::Views
        | Check::Durability
        | Check::Adoption
        | Check::ForeignKeys
        | Check::Standing
        | Check::Migrations
        | Check::Conflicts => Finding::of_one(check, Problem::failed("an edge node does not have this check", None)),
    })
}

/// Checks the daemon, which is to an edge node what the worker is to a PostgreSQL site.
fn daemon(peers: &Peers) -> Problem {
    match peers.is_served {
        None => Problem::note("Without peers no daemon is needed."),
        Some(true) => Problem::note("The daemon is running."),
        Some(false) => Problem::warning(Code::DaemonStopped, "No daemon is running, so no events are exchanged.")
            .command("Start it:", "gundb run"),
    }
}

/// Returns the problem of upkeep that has failed repeatedly, or has not been made up for.
fn upkeep(edge: &Edge, now_ms: u64) -> Option<Problem> {
    let failure = edge.upkeep_failure()?;
    let failing_ms = now_ms.saturating_sub(failure.since_ms);
    let message =
        format!("The store has been unable to {} for {}: {}.", failure.task, duration_text(failing_ms), failure.error);
    let problem = Problem::warning(Code::UpkeepFailing, message)
        .figure("failing_ms", failing_ms)
        .observed(Some(failure.last_ms))
        .advise(failure.hint.unwrap_or_else(|| "Remove the cause of that error.".to_owned()))
        .advise("The daemon tries again by itself, and so does each command that writes.");
    (failure.last_ms > failure.since_ms || failing_ms > UPKEEP_PATIENCE_MS).then_some(problem)
}

/// Estimates the growth of the file by the share of the last day's events.
fn disk(edge: &Edge, now_ms: u64) -> Result<Facts> {
    let (log, clock, mut yesterday) = (edge.log()?, edge.clock(), Clock::new());
    for head in clock.iter() {
        let is_old = |seq| {
            log.event_from(&Dot { seq, ..head }).map(|one| one.is_some_and(|one| one.hlc.millis() + DAY_MS < now_ms))
        };
        yesterday.advance(&Dot { seq: if is_old(head.seq)? { head.seq } else { transaction_end(0, is_old)? }, ..head });
    }
    let count = |after: &Clock| edge.snapshot()?.event_counts(after, &clock).map(|counts| counts.values().sum::<u64>());
    let bytes = edge.file_bytes();
    let bytes_a_day = (bytes as f64 * count(&yesterday)? as f64 / count(&Clock::new())?.max(1) as f64) as u64;
    Ok(Facts::Disk {
        bytes,
        bytes_a_day,
        free: edge.disk().map(|disk| disk.free),
        problem: None,
        histories: Vec::new(),
    })
}

fn pending(edge: &Edge) -> Result<Facts> {
    let pending = SiteReader::pending(edge)?;
    let count = |kind: &str| pending.iter().filter(|entry| entry.kind == kind).count() as u64;
    let entries = pending.len() as u64;
    Ok(Facts::Pending {
        entries,
        forks: count("fork"),
        malformed: count("malformed"),
        problem: None,
        ignored: edge.ignored_events()?,
    })
}

/// Counts the other runs of this site that have appended within the last day, and had seen an event of this store's
/// present run by then. A run that a restore has lost cannot have seen one, whatever the clocks say.
fn copies(edge: &Edge, now_ms: u64) -> Result<u64> {
    let (shown, snapshot) = (edge.shown(), edge.snapshot()?);
    let Some(own_run) = shown.run else { return Ok(0) };
    let mut copies = BTreeSet::new();
    for (number, head) in snapshot.all_lanes()? {
        let run = head.lane.lane.run();
        if head.lane.site == shown.site
            && run != own_run
            && head.last.hlc.millis() + DAY_MS > now_ms
            && let Some(event) = snapshot.event_up_to(number, head.last.seq)?
            && let Some(seen) = snapshot.epoch_clock(&Epoch { site: shown.site, run, number: event.epoch })?
            && seen.iter().any(|dot| dot.site == shown.site && dot.lane.run() == own_run)
        {
            copies.insert(run);
        }
    }
    Ok(copies.len() as u64)
}

/// Lists the views that lack upcasts, which happens if an older program has received them, and the shared views that
/// this store does not have in their current version.
fn views(edge: &Edge) -> Result<Facts> {
    let shown = edge.shown();
    let outdated = shown.views.0.values().filter(|view| view.is_outdated(&shown.definitions));
    let outdated = outdated.map(|view| view.name.clone()).collect();
    Ok(Facts::Rebuild {
        suspect: Vec::new(),
        outdated,
        shared: edge.shared_view_problems()?,
        zones: edge.outdated_zones()?,
    })
}

/// Adds the problems of streams whose tables have scopes.
fn with_old_streams(edge: &Edge, usual: Finding) -> Result<Finding> {
    let shown = edge.shown();
    let views = shown.views.0.values().map(|view| (format!("View \"{}\"", view.name), view.definition.stream.clone()));
    let consumers = edge.positions()?.into_iter().map(|(name, stream, _)| (format!("Consumer \"{name}\""), stream));
    let mut stale = Vec::from_iter(views.chain(consumers).filter_map(|(reader, stream)| {
        let group = &shown.definitions.scoped_tables.iter().find(|table| table.stream == stream)?.group;
        let message = format!("{reader} misses changes, since the table of stream \"{stream}\" has scopes.");
        Some(Problem::warning(Code::OldStreamHeld, message).advise(format!("Read \"{group}/VALUE\" instead.")))
    }));
    let mut held = edge.surplus_old_streams()?;
    // An empty store would lose these changes.
    if !held.is_empty() && !edge.account()?.stranded().is_empty() {
        held.clear();
    }
    stale.extend((!held.is_empty()).then(|| {
        let message = format!("This site may still have the past of all scopes in {}.", held.join(", "));
        let advice = "Once \"gundb status\" shows no unsent events, join anew with an empty store.";
        Problem::warning(Code::OldStreamHeld, message).advise(advice)
    }));
    Ok(usual.with_problems(Check::Rebuild, stale))
}

fn incomplete_read_copies(edge: &Edge) -> Result<Vec<Problem>> {
    let (shown, log, mut problems) = (edge.shown(), edge.log()?, Vec::new());
    for view in shown.views.0.values().filter(|view| !view.is_reduced() && read_copies::may_be_one(&view.parsed)) {
        let has_null = |number: usize| {
            let mut is_found = false;
            edge.each_view_row(view, &mut |row| {
                is_found |= row.values.get(number).is_some_and(|value| value.sql_text().is_none());
                Ok(())
            })?;
            Ok(is_found)
        };
        problems.extend(read_copies::problems(&log, &view.name, &view.definition.stream, &view.parsed, has_null)?);
    }
    Ok(problems)
}

fn forgotten(edge: &Edge, now_ms: u64) -> Result<Finding> {
    let (log, definitions) = (edge.log()?, edge.shown().definitions);
    if log.records()?.is_empty() {
        return Ok(Finding::of(Check::Forgotten, None, "No order to forget is open."));
    }
    let members = log.members()?;
    let requests = log.requests(&members)?;
    let upcasts = |id| {
        let stream = definitions.name(id).and_then(|name| definitions.streams.get(name));
        Ok(stream.map(|stream| stream.input.upcasts.clone()).unwrap_or_default())
    };
    let usual = members.finding(&requests, now_ms, Tool::Shell, |site| definitions.site_name(site));
    with_moved_values(usual, &log, &requests, Tool::Shell, upcasts)
}

/// Counts the unread events by their stamps, since the store does not record when an event has arrived.
fn consumers(edge: &Edge, now_ms: u64) -> Result<Facts> {
    let positions = edge.positions()?;
    let old = if positions.is_empty() { Clock::new() } else { edge.clock_at(now_ms.saturating_sub(OVERDUE_MS))? };
    let snapshot = edge.snapshot()?;
    let facts = |(name, stream, position): (String, String, Clock)| {
        let overdue = snapshot.event_count(StreamId::of_name(&stream), &position, &old)?;
        Ok(ConsumerFacts { name, overdue_after: duration_text(OVERDUE_MS), overdue, stuck: 0 })
    };
    Ok(Facts::Consumers(positions.into_iter().map(facts).collect::<Result<_>>()?))
}

#[cfg(test)]
mod tests {
    use gundb_core::health::Status;

    use super::*;
    use crate::store::{New, Options};

    #[test]
    fn consumer_that_leaves_events_unread_for_two_days_is_a_warning() {
        let directory = tempfile::tempdir().unwrap();
        let edge = Edge::create(directory.path(), "boat", Options::default()).unwrap();
        edge.create_stream("moves", false).unwrap();
        edge.consumed("printer", "moves", &Clock::new()).unwrap();
        edge.append_one(New { stream: "moves".into(), kind: "Moved".into(), data: "{}".into(), ..New::default() })
            .unwrap();
        let after = |days: u64| {
            run(&edge, Check::Consumers, &Peers::served(Vec::new()), edge.now_ms().unwrap() + days * DAY_MS).unwrap()
        };
        assert_eq!(after(1).status, Status::Ok);
        assert_eq!(after(3).message, "Consumer \"printer\" has left 1 event unread for longer than 2 days.");
        edge.consumed("printer", "moves", &edge.consume("printer", "moves", 10).unwrap().position).unwrap();
        assert_eq!(after(3).status, Status::Ok);
    }
}
