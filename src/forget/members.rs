//! Acknowledgements, retired sites, and their effect as people see it: `gundb.forgotten` and two health checks.

use crate::error::{Error, Result, state};
use crate::forget::log::DatabaseLog;
use crate::forget::{referring, reparented, undone};
use crate::log::run;
use crate::monitoring::{ensure_readable, finding_row, sees_all};
use crate::pg::attempt::short_lock_timeout;
use crate::pg::call::ret;
use crate::pg::datum;
use crate::replication::durability;
use crate::replication::keyring::{self, Keys};
use crate::replication::peer::Options;
use crate::{apply, catalog, settings, sql_function, tracking};
use gundb_core::forget::{ForgetError, Record, Request, UpkeepInput};
use gundb_core::health::{Check, Code, Finding, Problem, Tool};
use gundb_core::log::Log;
use gundb_core::members::{self, KnownSites, Members, Readers, Stability, Statement, restored_ms, state_and_reason};
use gundb_core::milliseconds::DAY_MS;
use gundb_core::sync::filter::Filter;
use gundb_core::upcast::Upcasts;
use gundb_core::{Clock, SiteId};
use gundb_transport::url::PeerUrl;
use std::collections::btree_map::Entry;
use std::collections::{BTreeMap, BTreeSet};
use uuid::Uuid;

/// Milliseconds from 1970 to 2000, from which PostgreSQL counts.
const POSTGRES_EPOCH_MS: i64 = 946_684_800_000;

/// Returns the time, the settings and the oldest open transaction.
pub fn situation() -> Result<UpkeepInput> {
    let (now_ms, forget_after_ms) = (run::now_ms(), settings::forget_after_ms());
    let open_since_ms = catalog::oldest_writer()?.map(|(since_ms, _)| since_ms);
    Ok(UpkeepInput { now_ms, forget_after_ms, open_since_ms, ..UpkeepInput::default() })
}

pub fn read(log: &DatabaseLog) -> Result<Members> {
    ensure_readable(&[
        "definition",
        "definer",
        "epoch",
        "epoch_baseline",
        "epoch_block",
        "trust_note",
        "forget_order",
        "forget_name",
        "view_kept",
    ])?;
    let retired = members::retired(log, catalog::is_definer)?;
    let roll =
        if catalog::Feature::Keys.is_installed() { keyring::read(gundb_trust::roll)? } else { KnownSites::default() };
    Members::read(log, KnownSites { retired, peers: catalog::peer_software()?, ..roll })
}

/// Returns the events that a site held at its last acknowledgement.
pub fn acknowledged_by(site: SiteId) -> Result<Clock> {
    Ok(read(&DatabaseLog::for_reading()?)?.acknowledged_by(site))
}

/// Returns the requests as they stand now, with all that may still have their content.
pub fn requests(log: &DatabaseLog, members: &Members) -> Result<Vec<Request>> {
    ensure_readable(&["consumer_state", "peer", "transfer", "inbox", "staged"])?;
    // Monitoring must not wait for a tracked table that is locked.
    let _limited = short_lock_timeout();
    let transfers = if catalog::Feature::Transfers.is_installed() {
        catalog::all_transfers()?.into_values().collect()
    } else {
        Vec::new()
    };
    let (consumers, unanswered_peers) = (catalog::consumer_positions()?, unanswered_peers()?);
    let mut readers = Readers { consumers, unanswered_peers, transfers, ..Readers::default() };
    if log.records()?.iter().any(Record::may_be_done) {
        apply::add_waiting(&mut readers, &apply::limits())?;
    }
    let mut requests = members.requests(log, &readers)?;
    let streams: BTreeSet<_> =
        requests.iter().filter(|one| one.first.key.is_some()).map(|one| one.first.dot.stream).collect();
    for table in streams.into_iter().filter_map(|stream| log.table(stream)) {
        referring::add_obstacles(log, table, &mut requests)?;
    }
    Ok(requests)
}

/// Returns the peers by courier from which no hello has come, each with the streams that it is sent or may send. A
/// device can join and write long before its first parcel arrives.
fn unanswered_peers() -> Result<Vec<(String, Vec<gundb_core::StreamId>)>> {
    let mut found = Vec::new();
    for peer in if catalog::Feature::Keys.is_installed() { catalog::peers()? } else { Vec::new() } {
        let has_answered =
            |keys: &Keys| gundb_trust::has_answered(keys, &peer.name, Options::parse(&peer.options)?.key);
        if PeerUrl::parse(&peer.url).is_ok_and(|url| !url.is_session()) && !keyring::read(has_answered)? {
            let filters =
                [&peer.push, &peer.pull].map(|filter| Filter::parse(filter).unwrap_or_else(|_| Filter::all()));
            let streams = catalog::streams()?.into_iter();
            let streams = streams.filter(|table| filters.iter().any(|filter| filter.matches(&table.name)));
            found.push((peer.name, streams.map(|table| table.stream).collect()));
        }
    }
    Ok(found)
}

/// Appends an acknowledgement. Other sites drop events on its word, so it leaves this site only once it is durable.
pub fn acknowledge(statement: &Statement) -> Result<()> {
    durability::promise()?;
    catalog::append_definition(&statement.event(run::site()?, Uuid::nil()))
}

sql_function! {
    /// `acknowledge()`
    fn gundb_acknowledge(call) {
        let (writer, log) = (catalog::oldest_writer()?, DatabaseLog::for_reading()?);
        let members = read(&log)?;
        if let Some((_, pid)) = writer.filter(|(since_ms, _)| *since_ms <= members.acknowledged_ms()) {
            let message = format!("cannot acknowledge while the transaction of process {pid} is open");
            return Err(Error::new(state::WRONG_STATE, message).into());
        }
        acknowledge(&members.statement(&requests(&log, &members)?)).map(|()| call.void())
    }
}

sql_function! {
    /// `forgotten_rows()`
    fn gundb_forgotten_rows(call) {
        ensure_readable(&["forget_order", "own_run"])?;
        let (rows, log, sees_all) = (call.rows(), DatabaseLog::for_reading()?, sees_all()?);
        if log.records()?.is_empty() {
            return Ok(rows.done());
        }
        let (members, mut names) = (read(&log)?, BTreeMap::new());
        let mut name = |site: SiteId| -> Result<_> {
            Ok(Some(*match names.entry(site) {
                Entry::Occupied(entry) => entry.into_mut(),
                Entry::Vacant(entry) => entry.insert(ret::text(&catalog::name_of_site(&site)?)),
            }))
        };
        let _limited = short_lock_timeout();
        for request in &requests(&log, &members)? {
            let (first, Some(table)) = (&request.first, log.table(request.first.dot.stream)) else { continue };
            let is_owner = catalog::may_own(table.table)?;
            if !is_owner && !sees_all {
                continue;
            }
            let is_restored = restored_ms(&log, [request])?.is_some();
            for (site, standing, acknowledged) in members.standings(request) {
                let (state, reason) = state_and_reason(&standing, is_restored);
                rows.push(&[
                    Some(ret::uuid(first.request.as_bytes())),
                    Some(ret::text(&table.name)),
                    first.key.as_deref().filter(|_| is_owner).map(ret::text),
                    Some(datum::text_array(&first.keep)),
                    Some(ret::hlc(first.hlc)),
                    name(first.dot.site)?,
                    name(site)?,
                    Some(ret::text(state)),
                    reason.as_deref().map(ret::text),
                    acknowledged.map(ret::hlc),
                ]);
            }
        }
        Ok(rows.done())
    }
}

sql_function! {
    /// `forget_parts()`
    fn gundb_forget_parts(call) {
        ensure_readable(&["forget_order", "own_run"])?;
        let (rows, log, sees_all) = (call.rows(), DatabaseLog::for_reading()?, sees_all()?);
        for Request { first, .. } in gundb_core::forget::requests(log.records()?) {
            // Any site can claim that its order came with another one.
            let with = first.with.filter(|_| first.is_trusted);
            if let Some((with, table)) = with.zip(log.table(first.dot.stream))
                && (sees_all || catalog::may_own(table.table)?)
            {
                rows.push(&[first.request, with].map(|id| Some(ret::uuid(id.as_bytes()))));
            }
        }
        Ok(rows.done())
    }
}

sql_function! {
    /// `forget_receipt(id)`
    fn gundb_forget_receipt(call) {
        let (id, log) = (Uuid::from_bytes(call.required(call.uuid(0), "id")?), DatabaseLog::for_reading()?);
        let members = read(&log)?;
        let mut requests = requests(&log, &members)?;
        requests.retain(|request| request.belongs_to(id));
        if requests.is_empty() {
            return Err(ForgetError::NoRequest(id).into());
        }
        if !sees_all()? {
            let mut tables = requests.iter().filter_map(|request| log.table(request.first.dot.stream));
            tables.try_for_each(|stream| tracking::declare::refusal::refuse_stranger(stream.table))?;
        }
        let _limited = short_lock_timeout();
        let (rows, restored_ms) = (call.rows(), restored_ms(&log, &requests)?);
        for line in members.receipt(&log, &requests)? {
            let (state, reason) = state_and_reason(&line.standing, restored_ms.is_some());
            let time = |ms: u64| ret::int8((ms.min(gundb_core::Hlc::MAX.millis()) as i64 - POSTGRES_EPOCH_MS) * 1_000);
            rows.push(&[
                Some(ret::text(&catalog::name_of_site(&line.site)?)),
                Some(ret::text(state)),
                line.events.map(|events| ret::int8(i64::try_from(events).unwrap_or(i64::MAX))),
                line.destroyed_ms.filter(|_| restored_ms.is_none()).map(time),
                reason.as_deref().map(ret::text),
                restored_ms.map(time),
                Some(ret::uuid(line.site.0.as_bytes())),
            ]);
        }
        Ok(rows.done())
    }
}

sql_function! {
    /// `judge_members(name)`
    fn gundb_judge_members(call) {
        finding_row(call, &if call.text(0) == Some("history") { check_history()? } else { check_forgotten()? })
    }
}

fn open_for_check() -> Result<DatabaseLog> {
    ensure_readable(&["forget_order", "own_run"])?;
    DatabaseLog::for_reading()
}

/// Runs the health check `history`.
pub fn check_history() -> Result<Finding> {
    let log = &open_for_check()?;
    let stability = read(log)?.stability(log)?;
    let writer = catalog::oldest_writer()?.filter(|(since_ms, _)| since_ms + DAY_MS < run::now_ms());
    if let Some((_, pid)) = writer.filter(|_| stability.is_some()) {
        let message = format!("This site cannot acknowledge: process {pid} has had a transaction open for over a day.");
        let problem = Problem::warning(Code::TransactionTooLong, message)
            .figure("pid", pid.unsigned_abs().into())
            .command("End the transaction, or run", format!("SELECT pg_terminate_backend({pid});"));
        return Ok(Finding::of_one(Check::History, problem));
    }
    let name =
        stability.and_then(|stability| stability.held_up_by).map(|site| catalog::name_of_site(&site)).transpose()?;
    Ok(Stability::finding(stability, |_| name.clone().unwrap_or_default()))
}

/// Runs the health check `forgotten`.
pub fn check_forgotten() -> Result<Finding> {
    let log = &open_for_check()?;
    if log.records()?.is_empty() {
        return Ok(Finding::of(Check::Forgotten, None, "No order to forget is open."));
    }
    let members = read(log)?;
    let requests = requests(log, &members)?;
    let names =
        members.sites().map(|site| Ok((site, catalog::name_of_site(&site)?))).collect::<Result<BTreeMap<_, _>>>()?;
    let name = |site| names.get(&site).cloned().unwrap_or_default();
    let finding = members.finding(&requests, run::now_ms(), Tool::Sql, name);
    let upcasts =
        |stream| log.table(stream).map_or_else(|| Ok(Upcasts::default()), |table| catalog::upcasts(&table.name));
    let _limited = short_lock_timeout();
    let finding = members::with_moved_values(finding, log, &requests, Tool::Sql, upcasts)?;
    let doubts = [reparented::problems(log, &requests)?, undone::problems(log, &requests)?].concat();
    // Rows that refer to such a row must not be forgotten before somebody has decided about it.
    let is_premature = |usual: &Problem| {
        usual.code == Code::OrderIncomplete && doubts.iter().any(|problem| problem.subject == usual.subject)
    };
    if finding.problems.iter().any(is_premature) {
        return Ok(Finding::of(Check::Forgotten, doubts, ""));
    }
    Ok(finding.with_problems(Check::Forgotten, doubts))
}
