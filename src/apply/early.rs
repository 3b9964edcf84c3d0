//! Transactions with stamps in the future: accepts them early, or dismisses them.
//!
//! Must hold: the site's clock moves by more than a day only if the caller named that time. Events that may exist
//! nowhere else are dismissed only on explicit request.

use crate::apply::retries::retry_of;
use crate::apply::staged_json::{self, StagedTransaction};
use crate::apply::{Part, bounds};
use crate::catalog::{self, BufferKey, Selection, Staged};
use crate::error::{Error, Result, state};
use crate::log::run;
use crate::pg::call::{Call, ret};
use crate::pg::datum::MICROSECONDS_1970_TO_2000;
use crate::pg::{advisory, boundary};
use crate::sql_function;
use gundb_core::milliseconds::duration_text;
use gundb_core::restamp::{ahead_ms, check_accept, dismissible};
use gundb_core::{Event, Hlc, SiteId, TransactionId};
use pgrx::pg_sys::Datum;
use std::collections::{BTreeMap, BTreeSet};
use uuid::Uuid;

/// Returns the sites with waiting transactions, after locking out everybody who applies events of those sites.
fn waiting_sites() -> Result<BTreeSet<SiteId>> {
    // Takes locks in the order in which events are applied: first the sites, then their waiting transactions.
    let sites = catalog::staged_sites(None)?;
    run::open()?;
    advisory::lock_origins(sites.iter().copied())?;
    Ok(sites)
}

fn accept(selection: &Selection<'_>, is_asked_for: bool) -> Result<Datum> {
    let (stamps, now_ms) = (selection.stamps()?, run::now_ms());
    if !is_asked_for {
        check_accept(stamps.iter().copied(), now_ms).map_err(|why| {
            let until = Hlc::new(why.greatest.millis() + 1, 0).unwrap_or(Hlc::MAX).to_string();
            let until = until.trim_end_matches("-0000");
            let message = format!("cannot accept {} pending transactions: {why}", why.count);
            Error::new(state::WRONG_STATE, message)
                .detail(format!(
                    "This site's clock would move to {until}, and its new events would wait at its peers until then."
                ))
                .hint(format!(
                    "Restamp the transactions at the site that wrote them, with gundb restamp or SELECT \
                     gundb.restamp(); Then dismiss them here: SELECT * FROM gundb.dismiss_pending(); To accept them \
                     anyway: SELECT gundb.accept_pending_until('{until}');"
                ))
        })?;
    }
    let greatest = stamps.into_iter().max().unwrap_or(Hlc::MIN);
    if greatest > bounds(false).stamp_max {
        boundary::notice(format!(
            "this site's clock moves {} ahead; its new events will wait that long at peers with a smaller \
             gundb.max_time_drift",
            duration_text(ahead_ms(greatest, now_ms))
        ))?;
    }
    selection.accept()?;
    Ok(ret::int8(retry_of(selection.sites)?))
}

sql_function! {
    /// `accept_pending(dot)`
    fn gundb_accept_pending(call) {
        let dot = call.dot(0)?;
        accept(&Selection { sites: &waiting_sites()?, dot: dot.as_ref(), until: Hlc::MAX }, false)
    }
}

sql_function! {
    /// `accept_pending_until(until)`
    fn gundb_accept_pending_until(call) {
        let until = call.required(until(call), "until")?;
        accept(&Selection { sites: &waiting_sites()?, dot: None, until }, true)
    }
}

/// Returns the last stamp of the timestamp's millisecond.
fn until(call: Call) -> Option<Hlc> {
    let micros = call.int8(0)?.saturating_add(MICROSECONDS_1970_TO_2000).max(0);
    Some(Hlc::new(micros as u64 / 1_000, u16::MAX).unwrap_or(Hlc::MAX))
}

/// Returns the stream and id of each event of a waiting transaction.
fn ids_of(staged: &Staged) -> Result<Vec<(gundb_core::StreamId, Uuid)>> {
    let id = |event: &Event| (event.dot.stream, event.id);
    let waits = staged_json::read(&staged.document)?;
    let StagedTransaction::InParts(_) = waits else {
        let StagedTransaction::Whole(transaction) = waits else { return Ok(Vec::new()) };
        return Ok(transaction.events.iter().map(id).collect());
    };
    let (key, mut ids) = (BufferKey::staged(staged.id), Vec::new());
    for index in 0.. {
        let part = Part::kept(&key, index)?;
        ids.extend(part.events.iter().map(id));
        if part.is_last {
            break;
        }
    }
    Ok(ids)
}

sql_function! {
    /// `dismiss_pending(site, force)`
    fn gundb_dismiss_pending(call) {
        let (site, force) = (call.uuid(0).map(|site| SiteId(Uuid::from_bytes(site))), call.bool(1).unwrap_or(false));
        let mut sites = waiting_sites()?;
        sites.retain(|one| site.is_none_or(|site| site == *one));
        let bound = bounds(false).stamp_max;
        let mut early = catalog::staged(&sites)?;
        early.retain(|staged| !staged.accepted && staged.greatest > bound);
        let mut waiting: Vec<(TransactionId, bool)> = Vec::with_capacity(early.len());
        for staged in &early {
            let ids = ids_of(staged)?;
            let held = catalog::held_ids(&ids.iter().map(|(_, id)| *id).collect())?;
            waiting.push((staged.id, ids.iter().all(|id| held.contains(id))));
        }
        let runs: BTreeMap<_, _> = dismissible(waiting, force);
        let is_dismissed = |staged: &&Staged| runs.contains_key(&(staged.id.site, staged.id.run));
        let dismissed = early.iter().filter(is_dismissed).collect::<Vec<_>>();
        let (count, left) = (dismissed.len(), early.len() - dismissed.len());
        if !dismissed.is_empty() {
            catalog::dismiss_runs(&runs)?;
            catalog::unstage(&dismissed.iter().map(|staged| (staged.id, staged.dot)).collect::<Vec<_>>())?;
            for staged in dismissed {
                catalog::delete_buffered(&BufferKey::staged(staged.id))?;
            }
            // Transactions that waited behind the dismissed ones may be able to proceed.
            retry_of(&sites)?;
        }
        if left > 0 {
            boundary::notice_with_hint(
                format!("some transactions still wait ({left}), because their restamped events have not arrived"),
                "Run gundb restamp, or SELECT gundb.restamp(); at their site, wait until the events arrive, and repeat \
                 this. Events that a retention has dropped there do not come again, and may exist only here. To \
                 dismiss the transactions for good: SELECT * FROM gundb.dismiss_pending(force => true);",
            )?;
        }
        call.row(&[Some(ret::int8(count as i64)), Some(ret::int8(left as i64))])
    }
}
