//! `gundb.retention`, the health check of that name, and the gaps that keep a sync from being complete.

use crate::catalog::CutFor;
use crate::error::Result;
use crate::forget::log::DatabaseLog;
use crate::forget::members;
use crate::log::run;
use crate::monitoring::{ensure_readable, finding_row, sees_all};
use crate::pg::attempt::short_lock_timeout;
use crate::pg::boundary;
use crate::pg::call::ret;
use crate::replication::{flush, gateway, peer};
use crate::site::{Site, tables};
use crate::{catalog, sql_function};
use gundb_core::health::{Finding, Problem, Tool};
use gundb_core::log::Log;
use gundb_core::report::Intervals;
use gundb_core::retention::{self, Blocker, ClosedHistory, RetainedLog, Settings};
use gundb_core::{Hlc, SiteId, StreamId};
use gundb_site::{Backend, cutting, kept};
use std::collections::{BTreeMap, BTreeSet};

sql_function! {
    /// `retention_rows()`
    fn gundb_retention_rows(call) {
        let ((log, settings), rows, sees_all) = (open()?, call.rows(), sees_all()?);
        let names = catalog::streams_with_window()?.into_iter().chain(settings.closed_streams().map(str::to_owned));
        let members = settings.closed_streams().next().map(|_| members::read(&log)).transpose()?;
        for (name, blocker) in BTreeMap::from_iter(names.map(|name| (name, None)).chain(blockers(&log, &settings)?)) {
            let closing = members.as_ref().and_then(|members| settings.closing(members, &name));
            let setting = settings.of(&name);
            if sees_all || may_read(&log, &name)? {
                let member = member_name(blocker.as_ref())?.map(|(_, name)| name).unwrap_or_default();
                rows.push(&[
                    Some(ret::text(&name)),
                    setting.keep_ms.map(|keep_ms| ret::int8(keep_ms as i64)),
                    setting.keeper.map(|keeper| ret::text(&keeper.name)),
                    catalog::window(&name)?.map(ret::hlc),
                    blocker.map(|blocker| ret::text(&blocker.text(|_| member))),
                    closing.and_then(|(closing, _)| closing.after_ms).map(|after_ms| ret::int8(after_ms as i64)),
                    closing.map(|(_, stated)| catalog::name_of_site(&stated.dot.site)).transpose()?.as_deref().map(ret::text),
                    catalog::cut(StreamId::of_name(&name), CutFor::Rows)?.filter(|cut| !cut.id.is_nil()).map(|cut| ret::hlc(cut.before)),
                ]);
            }
        }
        Ok(rows.done())
    }
}

/// Returns true if the user may read a stream, or the history of a table of a group.
fn may_read(log: &DatabaseLog, name: &str) -> Result<bool> {
    let streams = if retention::is_group(name) { catalog::scoped_in(name)? } else { vec![name.to_owned()] };
    let mut tables = streams.iter().filter_map(|stream| log.table(StreamId::of_name(stream)));
    tables.try_fold(false, |may, table| Ok(may || catalog::has_privilege(table.table, "SELECT")?))
}

sql_function! {
    /// `dropped_events(stream, key)`
    fn gundb_dropped_events(call) {
        let stream = StreamId::of_name(call.required(call.text(0), "stream")?);
        let key = call.required(call.text(1), "key")?;
        let table = catalog::current_streams()?.by_id(stream).map(|table| table.table);
        let may_read = table.map_or(Ok(false), |table| catalog::has_privilege(table, "SELECT"))?;
        match may_read.then(|| catalog::dropped_of_key(stream, key)).transpose()? {
            Some(Ok(dropped)) => return Ok(ret::int8(dropped.cast_signed())),
            Some(Err(why)) => boundary::warning_with_hint(
                format!("the version counts only the events that are held: {why}"),
                "Ask a site that keeps all events.",
            )?,
            None => {}
        }
        Ok(call.null())
    }
}

sql_function! {
    /// `judge_retention()`
    fn gundb_judge_retention(call) { finding_row(call, &check()?) }
}

/// Runs the health check `retention`.
pub fn check() -> Result<Finding> {
    let (log, settings) = open()?;
    let gaps = gaps(&log, &settings)?;
    let blockers = blockers(&log, &settings)?;
    let names = blockers.values().filter_map(|blocker| member_name(blocker.as_ref()).transpose());
    let names = names.collect::<Result<BTreeMap<_, _>>>()?;
    let name_of = |site| names.get(&site).cloned().unwrap_or_default();
    let mut of_views = retention::unagreed_views(&log, &settings, |stream| Site.view_names(stream), Tool::Sql)?;
    of_views.extend(problems_of_kept_views(&log)?);
    let name_if_present =
        |site| (!members::read(&log)?.is_gone(site)).then(|| catalog::name_of_site(&site)).transpose();
    of_views.extend(kept::repeats::problems(&log, &settings, name_if_present)?);
    Ok(retention::finding(&gaps, &settings, &blockers, of_views, name_of, Tool::Sql))
}

fn problems_of_kept_views(log: &DatabaseLog) -> Result<Vec<Problem>> {
    let _limited = short_lock_timeout();
    let mut problems = Vec::new();
    for state in log.kept_states()? {
        let missed = members::read(log)?.missed_orders();
        for view in Site.local_views(&state.stream, true)?.iter().filter(|view| view.input.kept == Some(state.id)) {
            problems.extend(kept::problems(log, catalog::kept_in_snapshot, view, &missed, Tool::Sql)?);
        }
    }
    Ok(problems)
}

sql_function! {
    /// `sync_obstacle(peer)`
    fn gundb_sync_obstacle(call) {
        /// Time for which events may wait, as for a lock.
        const PATIENCE_MS: i64 = 2_000;
        gateway::refuse_others()?;
        let peer = peer::named(call.required(call.text(0), "peer")?)?;
        let log = DatabaseLog::for_reading()?;
        let settings = Settings::read(&log)?;
        let gaps = gaps(&log, &settings)?;
        let found = retention::finding(&gaps, &settings, &BTreeMap::new(), Vec::new(), |_| String::new(), Tool::Sql);
        let reason = match retention::gap_text(&found) {
            // The hello of a courier shows events that are still on their way.
            None if peer.url.starts_with("grpc") => {
                flush::wait_until_applied(&peer, PATIENCE_MS)?.map(|why| format!("Not in sync with the peer: {why}"))
            }
            gap => gap,
        };
        let reason = if reason.is_some() { reason } else { crate::replication::delivery::obstacle()? };
        Ok(reason.map_or_else(|| call.null(), |reason| ret::text(&reason)))
    }
}

/// Returns [`retention::gaps`] by the names of their streams.
fn gaps(log: &DatabaseLog, settings: &Settings) -> Result<Vec<(String, Hlc)>> {
    let gaps = retention::gaps(log, settings, run::now_ms())?;
    // A scope has no table until its first event arrives.
    let names = if gaps.is_empty() { Vec::new() } else { log.declared_streams()? };
    let names = BTreeMap::from_iter(names.into_iter().map(|name| (StreamId::of_name(&name), name)));
    Ok(gaps.into_iter().map(|(id, before)| (names.get(&id).cloned().unwrap_or(id.0.to_string()), before)).collect())
}

/// Returns the log and its settings, or an error if one of their tables is locked.
pub fn open() -> Result<(DatabaseLog, Settings)> {
    ensure_readable(&["definition", "definer", "own_run", "hole", "stream_window", "stream_cut", "view_kept"])?;
    let log = DatabaseLog::for_reading()?;
    Settings::read(&log).map(|settings| (log, settings))
}

/// Returns [`retention::blockers`], with the reasons why this site cannot make its cuts.
fn blockers(log: &DatabaseLog, settings: &Settings) -> Result<BTreeMap<String, Option<Blocker>>> {
    if settings.own().next().is_none() && settings.closed_here().next().is_none() {
        return Ok(BTreeMap::new());
    }
    let (_limited, members, now_ms) = (short_lock_timeout(), members::read(log)?, run::now_ms());
    let intervals = || Ok(Intervals::of(&catalog::links()?, &catalog::reports(None)?));
    let mut all = retention::blockers(log, &members, settings, now_ms, intervals)?;
    for (name, blocker) in all.iter_mut().filter(|(_, blocker)| **blocker == Some(Blocker::Deleting)) {
        if tables::cut_before_clashes(name)?.is_some() {
            *blocker = Some(Blocker::Clash);
        }
    }
    let with_orders = BTreeSet::from_iter(log.records()?.into_iter().map(|order| order.dot.stream));
    let mut of_groups = BTreeMap::<String, Option<Blocker>>::new();
    for name in settings.closed_here() {
        if retention::group_of_table(log, name)?.is_some() {
            let remedy = "Call gundb.close_history again. It then covers all tables of its group.";
            all.insert(name.to_owned(), Some(Blocker::Cutting("it has got scopes since it was closed".into(), remedy)));
            continue;
        }
        if let Some((history, closed)) =
            log.table(StreamId::of_name(name)).zip(ClosedHistory::of(settings, &members, name))
            && let Some(blocker) = all.get_mut(name)
        {
            // After a jump of the clock, every member seems late.
            if let Some(Blocker::MemberOfCut(_)) = blocker {
                *blocker = retention::CutTime::read(log, name)?.obstacle(now_ms).or(blocker.take());
            }
            if blocker.is_some() {
                continue;
            }
            let draft =
                catalog::cut(history.stream, CutFor::Draft)?.filter(|cut| cut.before < closed.overdue_before(now_ms));
            let unfinished = draft.map(|_| ("the cut is not finished", "If that lasts, see the server's log."));
            let remedy = "Raise gundb.max_event_size at all sites, or delete the row. The next cut tries again.";
            let oversized = catalog::cut(history.stream, CutFor::Oversized)?
                .map(|_| ("a whole row is too large for an event", remedy));
            let own = unfinished.or(oversized).map(|(reason, remedy)| Blocker::Cutting(reason.to_owned(), remedy));
            // Apart from orders and missing events, the scopes of a group have the same obstacles.
            let is_alike = !with_orders.contains(&history.stream)
                && !catalog::has_due_events(history.stream)?
                && catalog::awaited_cut(history.stream)?.is_none();
            let group = settings.closing(&members, name).map(|(closing, _)| &closing.stream);
            let group = group.filter(|group| is_alike && *group != name);
            let known = group.and_then(|group| of_groups.get(group).cloned());
            let obstacle = known.map_or_else(|| cutting::obstacle(&Site, name), Ok)?;
            of_groups.extend(group.map(|group| (group.clone(), obstacle.clone())));
            *blocker = obstacle.or(own);
        }
    }
    all.extend(of_groups.into_iter().filter(|(_, obstacle)| obstacle.is_some()));
    Ok(all)
}

fn member_name(blocker: Option<&Blocker>) -> Result<Option<(SiteId, String)>> {
    let Some(Blocker::Member(site) | Blocker::MemberOfCut(site)) = blocker else { return Ok(None) };
    Ok(Some((*site, catalog::name_of_site(site)?)))
}
