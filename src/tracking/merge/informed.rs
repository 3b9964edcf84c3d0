//! Finds the keys whose arriving changes are *informed*: their author had seen every other event of the key. Such
//! changes win in all their columns and have no conflict, so the row's history need not be read.
//!
//! Must hold: changes count as informed only for a version of the row that is older than the moment at which the
//! unseen events were collected ([`Informed::knows_version`]). A later version may come with another unseen event.
//! The informed changes of a key are handed out once, and all together. Debug builds compare each result with that of
//! the history.
//!
//! Unsafe: the stream's table, and transaction ids.

use crate::error::Result;
use crate::log::heads;
use crate::pg::scan::{self, EventScan, Scan, Stored, Visibility};
use crate::pg::{jsonb, spi};
use crate::tracking::merge::new_event::NewEvent;
use crate::tracking::past::histories::Histories;
use crate::view::contexts;
use crate::view::duplicate_ids::{Occurrence, Probe};
use core::ops::{ControlFlow, RangeInclusive};
use gundb_core::tracked::{ADD, Change, UPDATED};
use gundb_core::{Clock, Dot, Epoch, Event, Hlc, Lane, SiteId};
use pgrx::pg_sys::{self, TransactionId};
use std::collections::HashMap;
use std::hash::{BuildHasher, RandomState};

/// Minimum events of a delivery for which collecting the unseen ones pays. Tests take this way with fewer.
const EVENTS_MIN: u64 = if cfg!(debug_assertions) { 2 } else { 12 };
/// Stands for the number of a key's new events, if its history must be read.
const UNINFORMED: u32 = u32::MAX;

/// The keys of a delivery, and of the events that its author had not seen when it began to write it.
pub struct Informed {
    hasher: RandomState,
    /// The number of new events, by the hash of their key. Keys that share a hash never reach it.
    counts: HashMap<u64, u32>,
    /// The last stamp of the author's own run, by the hash of each key that has a later one than the first new event.
    overtaken: HashMap<u64, Hlc>,
    /// The oldest transaction that was running when they were collected.
    horizon: TransactionId,
}

/// The new events of one run in one stream.
struct New {
    count: u64,
    /// The stamp and the epoch of the first.
    first: Hlc,
    epoch: u64,
}

/// Some events of a lane.
type Stretch = (SiteId, Lane, RangeInclusive<u64>);

impl Informed {
    /// Collects the unseen events for those stored after these seqs. None unless all are of one run of a site that
    /// tracks the table, and are more than the others that it had not seen. `events` are those, if they are in memory.
    pub fn collect(
        histories: &Histories,
        lanes: &[(SiteId, Lane, u64)],
        events: Option<&[&Event]>,
    ) -> Result<Option<Informed>> {
        let Some(&(site, first, _)) = lanes.first() else { return Ok(None) };
        let run = (site, first.run());
        if events.is_some_and(|events| (events.len() as u64) < EVENTS_MIN)
            || histories.tracked.declarations.lineage.origin_of(&site).is_none()
            || histories.is_apart(&site)
            || lanes.iter().any(|(site, lane, _)| (*site, lane.run()) != run)
        {
            return Ok(None);
        }
        // SAFETY: in a transaction. The next snapshot shows the events that it has stored.
        unsafe { pg_sys::CommandCounterIncrement() };
        spi::with_latest_snapshot(|| {
            let Some(unseen) = unseen_events(histories, lanes, events)? else { return Ok(None) };
            // SAFETY: a snapshot is active.
            let horizon = unsafe { (*pg_sys::GetActiveSnapshot()).xmin };
            let (hasher, counts, overtaken) = Default::default();
            let mut informed = Informed { hasher, counts, overtaken, horizon };
            match events {
                Some(events) => informed.count_in_memory(histories, events),
                None => informed.count_stored(histories, lanes)?,
            }
            for stretch in unseen {
                let is_own = (stretch.0, stretch.1.run()) == run;
                each_in(histories, stretch, |event| match event.key.filter(|_| is_own) {
                    Some(key) => {
                        let last = informed.overtaken.entry(informed.hasher.hash_one(key)).or_insert(Hlc::MIN);
                        *last = event.mark.hlc.max(*last);
                    }
                    None => informed.set_uninformed(event.key),
                })?;
            }
            Ok(Some(informed))
        })
    }

    /// An insert or an amount would count twice if an earlier event had its id.
    fn count_in_memory(&mut self, histories: &Histories, events: &[&Event]) {
        let has_sums = !histories.tracked.ever_summed.is_empty();
        let mut probe = None;
        self.counts.reserve(events.len());
        for event in events {
            // SAFETY: the relation is open.
            let begin = || unsafe { Probe::begin(histories.relation(), histories.stream) };
            let is_counted = event.kind == UPDATED && !has_sums
                || probe.get_or_insert_with(begin).occurrence(&event.id) == Occurrence::Once;
            match event.key.as_deref() {
                Some(key) if is_counted => {
                    let count = self.counts.entry(self.hasher.hash_one(key)).or_default();
                    *count = count.saturating_add(1);
                }
                key => self.set_uninformed(key),
            }
        }
    }

    /// A transaction that came in parts may not fit into memory, so only a key's single update of values counts.
    fn count_stored(&mut self, histories: &Histories, lanes: &[(SiteId, Lane, u64)]) -> Result<()> {
        let has_sums = !histories.tracked.ever_summed.is_empty();
        let mut count = |event: &Stored| {
            let has_no_amounts =
                || jsonb::members_where(event.data, |name| name == ADD).is_some_and(|it| it.is_empty());
            let first = if event.kind == UPDATED && (!has_sums || has_no_amounts()) { 1 } else { UNINFORMED };
            if let Some(key) = event.key {
                self.counts.entry(self.hasher.hash_one(key)).and_modify(|count| *count = UNINFORMED).or_insert(first);
            }
        };
        let all = |&(site, lane, after): &(SiteId, Lane, u64)| (site, lane, after + 1..=u64::MAX);
        lanes.iter().try_for_each(|lane| each_in(histories, all(lane), &mut count))
    }

    fn set_uninformed(&mut self, key: Option<&str>) {
        self.counts.extend(key.map(|key| (self.hasher.hash_one(key), UNINFORMED)));
    }

    /// Returns the number of a key's new events if they may be informed, with the change of this one if it is.
    pub fn of(&self, histories: &Histories, key: &str, event: NewEvent) -> Option<(usize, Option<Change>)> {
        let hash = self.hasher.hash_one(key);
        let count = self.counts.get(&hash).filter(|count| **count != UNINFORMED)?;
        let hlc = event.mark().hlc;
        let is_in_turn = self.overtaken.get(&hash).is_none_or(|last| *last < hlc)
            && histories.cut.as_ref().is_none_or(|cut| hlc >= cut.before);
        Some((
            *count as usize,
            event.bare_change().filter(|change| is_in_turn && !histories.is_contested_alone(change)),
        ))
    }

    /// Returns whether the events of the transaction that wrote a row's version were collected.
    pub fn knows_version(&self, writer: TransactionId) -> bool {
        (writer.into_inner().wrapping_sub(self.horizon.into_inner()) as i32) < 0
    }
}

fn each_in(histories: &Histories, (site, lane, seqs): Stretch, mut found: impl FnMut(&Stored)) -> Result<()> {
    let which = EventScan::Lane { index: histories.stream.primary_key, site, lane, after: seqs.start() - 1 };
    // SAFETY: the relation is open.
    unsafe {
        scan::walk(histories.relation(), which, Visibility::Latest, |event| {
            found(event);
            Ok(if event.mark.seq < *seqs.end() { ControlFlow::Continue(()) } else { ControlFlow::Break(()) })
        })
    }
}

/// Returns the events that the author may not have seen: those of other runs that its epoch does not cover, and those
/// of its own run that are here already and have later stamps. None if they are more than the new ones.
fn unseen_events(
    histories: &Histories,
    lanes: &[(SiteId, Lane, u64)],
    events: Option<&[&Event]>,
) -> Result<Option<Vec<Stretch>>> {
    let stream = histories.stream.id;
    let Some(&(site, lane, _)) = lanes.first() else { return Ok(None) };
    // SAFETY: the relation is open.
    let mut scan = unsafe { Scan::begin(histories.relation(), histories.stream.primary_key, Visibility::Latest)? };
    let Some(new) = New::of(&mut scan, lanes, events).filter(|new| new.count >= EVENTS_MIN) else { return Ok(None) };
    let held = heads::clock_now(Visibility::Snapshot)?.map(|held| held.restrict_to_streams(|other| other == stream));
    let seen = contexts::seen(&Epoch { site, run: lane.run(), number: new.epoch }, stream)?;
    let Some((held, seen)) = held.zip(seen) else { return Ok(None) };
    // SAFETY: as above. A missing event may have had any stamp.
    let mut is_later = |dot: &Dot| {
        dot.seq > 0 && unsafe { scan.event(&dot.site, dot.lane, dot.seq) }.is_none_or(|event| event.hlc >= new.first)
    };
    // A faulty author may claim to have seen events with later stamps.
    let covered: Clock = held.meet(&seen);
    if covered.len() as u64 > new.count || covered.iter().any(|dot| is_later(&dot)) {
        return Ok(None);
    }
    let (mut unseen, mut room) = (Vec::new(), new.count);
    for head in held.difference(&seen).iter() {
        let (mut before, mut last) = (seen.get(head.site, stream, head.lane), head.seq);
        if (head.site, head.lane.run()) == (site, lane.run()) {
            last = lanes.iter().find(|(_, lane, _)| *lane == head.lane).map_or(head.seq, |(.., after)| *after);
            before = last;
            while last - before <= room && is_later(&Dot { seq: before, ..head }) {
                before -= 1;
            }
        }
        let Some(left) = room.checked_sub(last - before) else { return Ok(None) };
        room = left;
        unseen.extend((before < last).then_some((head.site, head.lane, before + 1..=last)));
    }
    Ok(Some(unseen))
}

impl New {
    fn of(scan: &mut Scan, lanes: &[(SiteId, Lane, u64)], events: Option<&[&Event]>) -> Option<New> {
        if let Some(events) = events {
            let first = events.iter().min_by_key(|event| event.hlc)?;
            return Some(New { count: events.len() as u64, first: first.hlc, epoch: first.epoch });
        }
        // SAFETY: the scan's table is open.
        let of_lane = |&(site, lane, after): &(SiteId, Lane, u64)| unsafe {
            let first = scan.event(&site, lane, after + 1)?;
            Some(New { count: scan.head(&site, lane)?.seq - after, first: first.hlc, epoch: first.epoch })
        };
        let each = lanes.iter().map(of_lane).collect::<Option<Vec<_>>>()?;
        let count = each.iter().map(|lane| lane.count).sum();
        each.into_iter().min_by_key(|lane| lane.first).map(|earliest| New { count, ..earliest })
    }
}
