//! Trigger of streams that have views: folds what this transaction has appended into the views.
//!
//! It reads the events back from the transaction's lanes, from where it last stopped, rather than from a transition
//! table. So an event that a user's trigger or function appended in between is taken in its turn, each event is taken
//! once, and the stream pays no cost per row. A few events are kept from their stamping ([`crate::state::event_cache`])
//! and need not be read.
//!
//! Must hold: updates of a stream's views do not nest. Events that a trigger on a view's table appends are folded in
//! afterwards ([`in_turn`]): until then some views and keys have the current batch and others do not, and a key that
//! was folded again would count events twice.

use crate::error::{Error, Result, state};
use crate::log::run;
use crate::pg::scan::{self, EventScan, Stored, Visibility};
use crate::state::stream::{self, Stream};
use crate::state::transaction;
use crate::view::batch::{are_full, read};
use crate::view::cost;
use crate::view::fold::Origin;
use crate::view::merge;
use crate::{catalog, sql_function};
use gundb_core::Lane;
use gundb_core::view::Batch;
use pgrx::pg_sys::{self, Datum, Oid};
use std::cell::RefCell;
use std::collections::BTreeMap;
use std::ops::ControlFlow;
use std::time::{Duration, Instant};

sql_function! {
    /// `gundb.maintain()`: the trigger, AFTER INSERT FOR EACH STATEMENT.
    fn gundb_maintain(call) {
        // SAFETY: `call` holds PostgreSQL's own fcinfo.
        unsafe {
            let context = (*call.fcinfo()).context;
            if context.is_null() || (*context).type_ != pg_sys::NodeTag::T_TriggerData {
                return Err(Error::new(state::WRONG_OBJECT, "this function can only be called as a trigger").into());
            }
            after_insert((*context.cast::<pg_sys::TriggerData>()).tg_relation)?;
        }
        Ok(Datum::null())
    }
}

/// Folds in what an INSERT has appended, unless an update of the stream's views is under way and will do that.
///
/// # Safety
/// `relation` is the stream's open table.
pub unsafe fn after_insert(relation: pg_sys::Relation) -> Result<()> {
    // SAFETY: the caller's promise.
    unsafe { if comes_later((*relation).rd_id) { Ok(()) } else { fold_appended(relation) } }
}

/// A stream whose views are being updated, and whether events were appended to it meanwhile.
struct AtWork {
    stream: Oid,
    is_more: bool,
}

thread_local! {
    /// The innermost update is last.
    static AT_WORK: RefCell<Vec<AtWork>> = const { RefCell::new(Vec::new()) };
}

/// An entry of `AT_WORK`, by its index. It is removed when this value drops.
struct Begun(usize);

impl Begun {
    fn new(stream: Oid) -> Begun {
        AT_WORK.with_borrow_mut(|all| {
            all.push(AtWork { stream, is_more: false });
            Begun(all.len() - 1)
        })
    }
}

impl Drop for Begun {
    fn drop(&mut self) {
        AT_WORK.with_borrow_mut(|all| all.truncate(self.0));
    }
}

/// Runs `f`, whose events are not folded into the stream's views. The caller must run an INSERT into the stream next,
/// which folds them together with its own.
pub fn postponed<T>(table: Oid, f: impl FnOnce() -> Result<T>) -> Result<T> {
    let _begun = stream::of_table(table)?.filter(|stream| !stream.views.is_empty()).map(|_| Begun::new(table));
    f()
}

/// Returns whether the views of a stream are being updated.
pub fn is_at_work(stream: Oid) -> bool {
    AT_WORK.with_borrow(|all| all.iter().any(|one| one.stream == stream))
}

/// Returns whether an update of the stream's views is under way, and tells it that there are more events.
fn comes_later(stream: Oid) -> bool {
    AT_WORK.with_borrow_mut(|all| {
        let at_work = all.iter_mut().find(|one| one.stream == stream);
        at_work.map(|one| one.is_more = true).is_some()
    })
}

/// Maximum rounds of triggers that append because of what triggers have appended; ends an endless loop.
const ROUNDS_MAX: usize = 1_000;

/// Runs `f`, which updates the views of a stream, then folds in what triggers on the views' tables have appended to the
/// stream meanwhile.
///
/// # Safety
/// `relation` is the stream's open table.
pub unsafe fn in_turn<T>(relation: pg_sys::Relation, f: impl FnOnce() -> Result<T>) -> Result<T> {
    // SAFETY: an open relation.
    let table = unsafe { (*relation).rd_id };
    if is_at_work(table) {
        return f();
    }
    let begun = Begun::new(table);
    let value = f()?;
    let is_more =
        || AT_WORK.with_borrow_mut(|all| all.get_mut(begun.0).is_some_and(|one| core::mem::take(&mut one.is_more)));
    let mut rounds = 0;
    while is_more() {
        rounds += 1;
        // SAFETY: as above. The stream is read again because its views may have changed.
        let stream = unsafe { stream::of_relation(relation)? };
        if rounds > ROUNDS_MAX {
            return Err(Error::new(
                state::TOO_DEEP,
                format!("the views of stream \"{}\" append events without end", stream.name),
            )
            .detail("A trigger on a view's table appends events that change the view's rows, which fires the trigger again.")
            .hint("Make the trigger append only when a column that it depends on has changed.")
            .into());
        }
        unsafe { fold_new(relation, &stream)? };
    }
    Ok(value)
}

/// Folds into the views what this transaction has appended to a stream since the last time.
///
/// # Safety
/// `relation` is the stream's open table.
pub unsafe fn fold_appended(relation: pg_sys::Relation) -> Result<()> {
    // SAFETY: the caller's promise.
    unsafe {
        let stream = stream::of_relation(relation)?;
        if stream.views.is_empty() { Ok(()) } else { in_turn(relation, || fold_new(relation, &stream)) }
    }
}

unsafe fn fold_new(relation: pg_sys::Relation, stream: &Stream) -> Result<()> {
    for (lane, after) in transaction::with(|t| t.unviewed(stream.table)) {
        let mut after = after;
        while unsafe { fold_lane(relation, stream, lane, &mut after)? } {}
    }
    Ok(())
}

/// Folds in some events of a lane. Returns whether there may be more.
unsafe fn fold_lane(relation: pg_sys::Relation, stream: &Stream, lane: Lane, after: &mut u64) -> Result<bool> {
    let (recent, is_head) = transaction::with(|t| {
        let is_head = t.held(stream.table).is_some_and(|held| held.lane == lane && held.seq == *after);
        (t.recent(stream.table, lane, *after), is_head)
    });
    if is_head {
        return Ok(false);
    }
    let which = EventScan::Lane { index: stream.primary_key, site: run::site()?, lane, after: *after };
    let mut batches = stream.views.iter().map(|_| Batch::default()).collect::<Vec<_>>();
    let mut events = 0;
    let start = Instant::now();
    let mut is_full = false;
    let mut add = |event: &Stored| {
        for (view, batch) in stream.views.iter().zip(&mut batches) {
            batch.insert(read(view, event));
        }
        *after = event.mark.seq;
        events += 1;
        is_full = are_full(&batches, events);
        is_full
    };
    if let Some(recent) = recent {
        for event in recent.iter() {
            add(&event);
        }
    } else {
        unsafe {
            scan::walk(relation, which, Visibility::Latest, |event| {
                Ok(if add(event) { ControlFlow::Break(()) } else { ControlFlow::Continue(()) })
            })?;
        }
    }
    if events == 0 {
        return Ok(false);
    }
    // Advance the position first: triggers on a view's table may append events, which come after it.
    transaction::with(|t| t.view(stream.table, lane, *after));
    // The time for reading is divided among the views. With a single view, one look at the clock is saved.
    let (mut before, mut reading) = (start, Duration::ZERO);
    if stream.views.len() > 1 {
        before = Instant::now();
        reading = (before - start) / stream.views.len() as u32;
    }
    for (view, batch) in stream.views.iter().zip(batches) {
        if batch.skipped > 0 {
            catalog::add_skipped(view.number, lane.number().into(), batch.skipped)?;
        }
        unsafe { merge::merge(relation, stream, view, batch, Origin::Own, &BTreeMap::new())? };
        let now = Instant::now();
        cost::add(view.relation, events, reading + (now - before));
        before = now;
    }
    Ok(is_full)
}
