//! Finds the arriving updates whose authors had seen every other event of their row. Such an update wins in all its
//! columns and has no conflict, so the row's history need not be read.
//!
//! Must hold: an update counts as informed only for a version of the row that is older than the moment at which the
//! unseen events were collected ([`Informed::knows_version`]). A later version may come with another unseen event.
//! Debug builds compare each result with that of the history.
//!
//! Unsafe: the stream's table, and transaction ids.

use crate::catalog::epoch_clock;
use crate::error::Result;
use crate::log::causality::with_scan;
use crate::log::heads;
use crate::pg::scan::{EventScan, Scan, Stored, Visibility};
use crate::pg::{jsonb, spi};
use crate::tracking::past::histories::{Histories, change};
use gundb_core::forget::NO_SALT;
use gundb_core::tracked::{ACT, Action, UPDATED};
use gundb_core::{Dot, Event, Json, Lane, SiteId};
use pgrx::pg_sys::{self, TransactionId};
use std::collections::HashMap;
use std::hash::{BuildHasher, RandomState};

/// Minimum events of a delivery for which collecting the unseen ones pays. Tests take this way with fewer.
const EVENTS_MIN: u64 = if cfg!(debug_assertions) { 4 } else { 100 };

/// The events that the author of a delivery had not seen when it wrote the first of them, the delivery's included.
pub struct Informed {
    hasher: RandomState,
    /// Hashes of their keys, each with whether the key has several such events.
    has_several: HashMap<u64, bool>,
    /// The oldest transaction that was running when they were collected.
    horizon: TransactionId,
}

impl Informed {
    /// Collects the unseen events for those stored after these seqs. None unless all are of one run of a site that
    /// tracks the table, and are more than the others that it had not seen. `events` save reading those again.
    pub fn collect(
        histories: &Histories,
        lanes: &[(SiteId, Lane, u64)],
        events: Option<&[&Event]>,
    ) -> Result<Option<Informed>> {
        let Some(&(site, first, _)) = lanes.first() else { return Ok(None) };
        let (stream, run) = (histories.stream, (site, first.run()));
        let is_tracking =
            histories.tracked.declarations.lineage.origin_of(&site).is_some() && !histories.is_apart(&site);
        if !is_tracking || lanes.iter().any(|(site, lane, _)| (*site, lane.run()) != run) {
            return Ok(None);
        }
        // SAFETY: in a transaction. The next snapshot shows the events that it has stored.
        unsafe { pg_sys::CommandCounterIncrement() };
        spi::with_latest_snapshot(|| {
            let Some(unseen) = unseen_lanes(histories, lanes)? else { return Ok(None) };
            // SAFETY: a snapshot is active.
            let horizon = unsafe { (*pg_sys::GetActiveSnapshot()).xmin };
            let has_several = HashMap::with_capacity(events.map_or(0, <[_]>::len));
            let mut informed = Informed { hasher: RandomState::new(), has_several, horizon };
            let own = events.into_iter().flatten().filter(|event| event.dot.stream == stream.id);
            own.for_each(|event| informed.add(event.key.as_deref()));
            for &(site, lane, after) in lanes.iter().filter(|_| events.is_none()).chain(&unseen) {
                histories.walk(EventScan::Lane { index: stream.primary_key, site, lane, after }, |event| {
                    informed.add(event.key);
                    Ok(())
                })?;
            }
            Ok(Some(informed))
        })
    }

    fn add(&mut self, key: Option<&str>) {
        if let Some(hash) = key.map(|key| self.hasher.hash_one(key)) {
            self.has_several.entry(hash).and_modify(|several| *several = true).or_insert(false);
        }
    }

    /// Returns the values that an arriving event sets, if it is an informed update that does nothing else.
    pub fn values(&self, histories: &Histories, event: &Stored) -> Option<Vec<(String, Json)>> {
        let is_bare = jsonb::is_empty_object(event.meta)
            || jsonb::members_where(event.meta, |name| name != ACT).is_some_and(|others| others.is_empty());
        let is_plain = event.kind == UPDATED && event.salt != NO_SALT && is_bare;
        if !is_plain
            || histories.cut.as_ref().is_some_and(|cut| event.mark.hlc < cut.before)
            || *self.has_several.get(&self.hasher.hash_one(event.key?))?
        {
            return None;
        }
        let Action::Update(write) = change(event).action else { return None };
        let merges = |column: &String| {
            histories.tracked.crdts.contains(column)
                || histories.tracked.ever_summed.contains(column)
                || histories.dropped.iter().any(|dropped| dropped.property == *column)
        };
        (write.amounts.is_empty() && !write.values.iter().any(|(column, _)| merges(column))).then_some(write.values)
    }

    /// Returns whether the events of the transaction that wrote a row's version were collected.
    pub fn knows_version(&self, writer: TransactionId) -> bool {
        (writer.into_inner().wrapping_sub(self.horizon.into_inner()) as i32) < 0
    }
}

/// Returns the lanes of other runs with events that the author had not seen, each with the last seq that it had. None
/// if there are too many, or if an event that counts as seen has a later stamp: one of the author's own run that is
/// here already, or one that a faulty author claims to have seen.
fn unseen_lanes(histories: &Histories, lanes: &[(SiteId, Lane, u64)]) -> Result<Option<Vec<(SiteId, Lane, u64)>>> {
    let (stream, table) = (histories.stream.id, histories.stream.table());
    // SAFETY: within `with_scan`.
    let ends = |scan: &mut Scan, &(site, lane, after): &(SiteId, Lane, u64)| unsafe {
        Some((scan.event(&site, lane, after + 1)?, scan.head(&site, lane)?.seq - after))
    };
    let ends: Vec<_> = with_scan(&table, |scan| lanes.iter().filter_map(|lane| ends(scan, lane)).collect())?;
    let arrived: u64 = ends.iter().map(|(_, count)| count).sum();
    let (Some(first), Some(&(site, lane, _))) =
        (ends.iter().map(|(first, _)| first).min_by_key(|first| first.hlc), lanes.first())
    else {
        return Ok(None);
    };
    if arrived < EVENTS_MIN || ends.len() < lanes.len() {
        return Ok(None);
    }
    let (Some(held), Some(seen)) =
        (heads::clock_now(Visibility::Snapshot)?, epoch_clock(&site, lane.run(), first.epoch)?)
    else {
        return Ok(None);
    };
    let held = held.restrict_to_streams(|other| other == stream);
    let (covered, beyond) = (held.meet(&seen), held.difference(&seen));
    if covered.len() as u64 > arrived {
        return Ok(None);
    }
    let (own, others): (Vec<_>, Vec<_>) =
        beyond.iter().partition(|head| (head.site, head.lane.run()) == (site, lane.run()));
    let has_later = with_scan(&table, |scan| {
        let before = own.iter().map(|head| {
            let seq = lanes.iter().find(|(_, lane, _)| *lane == head.lane).map_or(head.seq, |(.., after)| *after);
            Dot { seq, ..*head }
        });
        before.chain(covered.iter()).filter(|dot| dot.seq > 0).any(|dot| {
            // SAFETY: within `with_scan`.
            unsafe { scan.event(&dot.site, dot.lane, dot.seq) }.is_none_or(|last| last.hlc >= first.hlc)
        })
    })?;
    let unseen: Vec<_> =
        others.iter().map(|head| (head.site, head.lane, seen.get(head.site, stream, head.lane))).collect();
    let count: u64 = others.iter().zip(&unseen).map(|(head, (.., after))| head.seq - after).sum();
    Ok((!has_later && count <= arrived).then_some(unseen))
}
