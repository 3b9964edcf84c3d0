//! Carrying out orders to forget, answering and writing recalls, and acknowledging.
//!
//! Invariants: a recall is appended before the key that it stands for is dropped. The oldest open transaction is read
//! before any event is.

use std::collections::BTreeSet;

use gundb_core::StreamId;
use gundb_core::forget::{self, LogMut, Recall, Record, Unanswered, UpkeepInput};
use gundb_core::log::Log;
use gundb_core::members::{Members, Statement, restored_ms};
use gundb_core::retention::Removal;
use uuid::Uuid;

use crate::{Backend, kept, versions};

/// Pause while something lasts whose end wakes nobody.
pub(crate) const NOT_YET_MS: u64 = 3_000;

/// The streams to look at.
#[derive(Debug, Clone)]
pub struct Work {
    /// Streams that may have orders which an earlier release has stored like other events.
    pub unsearched: Vec<String>,
    /// Streams that may have open orders.
    pub open: Vec<String>,
    /// Streams that have kept views.
    pub kept: BTreeSet<String>,
    /// The facts for the steps that follow.
    pub input: UpkeepInput,
}

/// Returns None if the site is alone, and has no orders.
pub fn find_work<B: Backend>(site: &B) -> Result<Option<Work>, B::Error> {
    if site.is_alone()? {
        return Ok(None);
    }
    let input = site.upkeep_input()?;
    let kept = kept::states(|prefix: &str| site.kept_entries(prefix))?.into_iter().map(|state| state.stream).collect();
    Ok(Some(Work { unsearched: site.unsearched_streams()?, open: site.streams_with_open_orders()?, kept, input }))
}

/// Ends the transfers whose events have come by another way, or whose sender is gone. Their parts may have content that
/// is to be forgotten.
pub fn end_leftover_transfers<B: Backend>(site: &mut B) -> Result<(), B::Error> {
    site.delete_unlisted_parts()?;
    let all = site.unfinished_transfers()?;
    if all.is_empty() {
        return Ok(());
    }
    let (held, members) = site.in_snapshot(|| {
        let log = &*site.log()?;
        Ok((log.clock()?, B::members(log)?))
    })?;
    for (peer, record) in all {
        for change in record.leftovers(&held, |sender| members.is_gone(sender)) {
            site.change_transfers(&peer, change)?;
        }
    }
    Ok(())
}

/// Does what is due for the orders of a stream. Returns the milliseconds until more is; 0 if work is left.
pub fn carry_out<B: Backend>(site: &mut B, stream: &str, input: &UpkeepInput) -> Result<Option<u64>, B::Error> {
    let stream = StreamId::of_name(stream);
    let is_distrusted = gundb_trust::distrusting_inviter(&*site.keys()?)?.is_some();
    let (pause_ms, keys) = site.change_stream(stream, |log, now_ms| {
        // A later look would take the count of the key's new life.
        let is_new = |order: &Record| order.dot.stream == stream && !order.is_settled;
        let keys = Vec::from_iter(log.records()?.into_iter().filter(is_new).filter_map(|order| order.key));
        let input = UpkeepInput { now_ms, pending: B::pending_orders(log, stream)?, is_distrusted, ..input.clone() };
        let next_ms = forget::run_due_with(log, stream, &input, &B::takes_reparented_row)?;
        B::drop_order_notes(log, stream)?;
        Ok((next_ms.map(|next_ms| next_ms.saturating_sub(now_ms)), keys))
    })?;
    versions::forget(site, stream, &keys).map(|()| pause_ms)
}

/// Notes the restores whose events are about to be dropped. Their orders would otherwise seem to have left no content.
pub(crate) fn note_restores<B: Backend>(site: &mut B, stream: &str, removals: &[Removal]) -> Result<(), B::Error> {
    let stream = StreamId::of_name(stream);
    let restored = site.in_snapshot(|| {
        let log = &*site.log()?;
        let mut requests = forget::requests(log.records()?);
        requests.retain(|request| request.first.dot.stream == stream && request.first.restored_ms.is_none());
        let mut dropped = BTreeSet::new();
        for removal in removals.iter().filter(|_| !requests.is_empty()) {
            // Restored events have derived ids.
            dropped.extend(site.ids_of(removal)?.into_iter().filter(|id| id.get_version_num() == 5));
        }
        let mut restored = Vec::new();
        for request in requests.iter().filter(|_| !dropped.is_empty()) {
            let ids = request.records.iter().map(|record| record.ids(log)).collect::<Result<Vec<_>, _>>()?;
            if ids.iter().flatten().any(|id| dropped.contains(&forget::restored_id(id))) {
                let mut record = request.first.clone();
                record.restored_ms = restored_ms(log, [request])?;
                restored.push(record);
            }
        }
        Ok(restored)
    })?;
    restored.iter().try_for_each(|record| site.change_stream(stream, |log, _| log.put_record(record)))
}

/// Gives an order for recalled events.
pub fn answer<B: Backend>(site: &mut B, recall: &Unanswered) -> Result<(), B::Error> {
    site.change_stream(recall.recall.order.stream, |log, now_ms| recall.answer(log, now_ms))
}

/// The terms of an [`acknowledge`].
#[derive(Debug, Clone)]
pub struct Terms {
    /// The facts that [`find_work`] has read.
    pub input: UpkeepInput,
    /// False while only news about orders is a reason to acknowledge.
    pub with_events: bool,
    /// True after the answers to all recalls have failed. A stream that refuses them holds up nothing else.
    pub skips_recalls: bool,
}

/// The result of [`acknowledge`].
#[derive(Debug, Clone)]
pub enum Acknowledged {
    /// Nothing was done, since these recalls need an [`answer`] first.
    AfterRecalls(Vec<Unanswered>),
    /// All that was due is done. More will be after so many milliseconds.
    Until(Option<u64>),
}

/// The changes that [`acknowledge`] makes.
struct Due {
    members: Members,
    recalls: Vec<Recall>,
    /// Streams with a request whose key no member needs any more.
    with_needless_keys: BTreeSet<StreamId>,
    statement: Statement,
    /// Time at which the statement is to be appended.
    statement_ms: Option<u64>,
    next_look_ms: Option<u64>,
}

/// Writes recalls, drops the keys that no member needs any more, and acknowledges if that is due.
pub fn acknowledge<B: Backend>(site: &mut B, terms: &Terms) -> Result<Acknowledged, B::Error> {
    let not_yet = Ok(Acknowledged::Until(Some(NOT_YET_MS)));
    if site.is_unconfirmed_copy()? {
        return not_yet;
    }
    let due = match site.in_snapshot(|| find_due(site, terms))? {
        Ok(due) => due,
        Err(unanswered) => return Ok(Acknowledged::AfterRecalls(unanswered)),
    };
    due.recalls.iter().try_for_each(|recall| site.define(recall.event(Uuid::nil())))?;
    due.with_needless_keys.iter().try_for_each(|stream| drop_keys(site, *stream, &due.members))?;
    let is_due = |at_ms: &u64| *at_ms <= terms.input.now_ms;
    if due.statement_ms.as_ref().is_some_and(is_due) {
        if !site.can_acknowledge()? {
            return not_yet;
        }
        site.acknowledge(&due.statement)?;
    }
    let next_ms = due.statement_ms.filter(|at_ms| !is_due(at_ms)).into_iter().chain(due.next_look_ms).min();
    Ok(Acknowledged::Until(next_ms.map(|next_ms| next_ms.saturating_sub(site.now_ms()).max(1))))
}

/// Returns the changes to make, or else the recalls to answer first.
fn find_due<B: Backend>(site: &B, terms: &Terms) -> Result<Result<Due, Vec<Unanswered>>, B::Error> {
    let log = &*site.log()?;
    let members = B::members(log)?;
    let mut unanswered = Vec::new();
    for one in members.unanswered().into_iter().filter(|_| !terms.skips_recalls) {
        unanswered.extend(site.stored_stream(one.recall.order.stream)?.map(|_| one));
    }
    if !unanswered.is_empty() {
        return Ok(Err(unanswered));
    }
    let requests = B::requests(log, &members)?;
    let statement = members.statement(&requests);
    let due = members.due(log, &statement, site.current_run()?, &terms.input)?;
    let events_ms = match due.events_ms.filter(|_| terms.with_events) {
        // A restored dump may yet become a site of its own, and could then never sign the acknowledgement.
        Some(events_ms) if !site.has_lost_key()? => Some(events_ms.max(site.catching_up_until_ms()?)),
        _ => None,
    };
    let done = requests.iter().filter(|request| members.are_done_with_key(request));
    Ok(Ok(Due {
        recalls: members.recalls_due(log, &requests)?,
        with_needless_keys: done.map(|request| request.first.dot.stream).collect(),
        statement,
        statement_ms: due.orders_ms.into_iter().chain(events_ms).min(),
        next_look_ms: terms.input.next_look(&requests),
        members,
    }))
}

/// Reads the requests again under the stream's lock, since a straggler may have come that needs the key.
fn drop_keys<B: Backend>(site: &mut B, stream: StreamId, members: &Members) -> Result<(), B::Error> {
    site.change_stream(stream, |log, _| {
        let mut requests = B::requests(log, members)?;
        requests.retain(|request| request.first.dot.stream == stream && members.are_done_with_key(request));
        requests.iter().try_for_each(|request| members.drop_key(log, request))
    })
}
