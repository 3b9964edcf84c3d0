//! The cost of a large fleet. The simulator tests what acknowledgements say.

use std::cell::Cell;

use uuid::Uuid;

use super::*;
use crate::forget::{Record, UpkeepInput};
use crate::milliseconds::DAY_MS;
use crate::{Chain, Epoch, Event, Hlc, Lane, Run, StreamId};

const NOW_MS: u64 = 1_000 * DAY_MS;
const HUB: SiteId = SiteId(Uuid::from_u128(100));

/// A hub that has never acknowledged, and 10,000 lanes of one event each.
struct Fleet {
    /// Age of the events of the device with this number. The hub's are new.
    age_ms: fn(u64) -> u64,
    lookups: Cell<usize>,
}

impl Log for Fleet {
    type Error = !;

    fn site(&self) -> SiteId {
        HUB
    }

    fn clock(&self) -> Result<Clock, !> {
        let (stream, lane) = (StreamId::of_name("sales"), |run| Lane::new(Run::new(run).unwrap(), 0));
        let sites = (1..=100).map(|number| SiteId(Uuid::from_u128(number)));
        Ok(sites.flat_map(|site| (1..=100).map(move |run| Dot { site, stream, lane: lane(run), seq: 1 })).collect())
    }

    fn event(&self, &dot: &Dot) -> Result<Option<Event>, !> {
        self.lookups.set(self.lookups.get() + 1);
        let age_ms = if dot.site == HUB { 0 } else { (self.age_ms)(dot.site.0.as_u64_pair().1) };
        let (hlc, chain) = (Hlc::new(NOW_MS - age_ms, 0).unwrap(), Chain::genesis(dot.site, dot.stream, dot.lane));
        let (id, kind, key, data, meta, salt) = Default::default();
        Ok(Some(Event { dot, hlc, xact: hlc, epoch: 0, id, kind, key, data, meta, salt, chain }))
    }

    fn epoch_clock(&self, _: &Epoch) -> Result<Option<Clock>, !> {
        Ok(None)
    }

    fn events_of_ids(&self, _: StreamId, _: &BTreeSet<Uuid>) -> Result<Vec<Event>, !> {
        Ok(Vec::new())
    }

    fn events_of_key(&self, _: StreamId, _: &str, _: usize) -> Result<Vec<Event>, !> {
        Ok(Vec::new())
    }

    fn records(&self) -> Result<Vec<Record>, !> {
        Ok(Vec::new())
    }

    fn records_of(&self, _: StreamId, _: &BTreeSet<Uuid>) -> Result<Vec<Record>, !> {
        Ok(Vec::new())
    }

    fn names(&self, _: StreamId, _: &BTreeSet<Uuid>) -> Result<Vec<(Uuid, Uuid)>, !> {
        Ok(Vec::new())
    }

    fn originals(&self, _: &[Dot]) -> Result<Vec<Event>, !> {
        Ok(Vec::new())
    }
}

/// Returns when the hub is to acknowledge events, and the number of lookups.
fn due(age_ms: fn(u64) -> u64) -> (u64, usize) {
    let fleet = Fleet { age_ms, lookups: Cell::new(0) };
    let Ok(members) = Members::read(&fleet, KnownSites::default());
    let situation = UpkeepInput { now_ms: NOW_MS, ..UpkeepInput::default() };
    let Ok(due) = members.due(&fleet, &members.statement(&[]), None, &situation);
    (due.events_ms.unwrap(), fleet.lookups.get())
}

#[test]
fn overdue_acknowledgement_is_found_without_reading_all_lanes() {
    let (due_ms, lookups) = due(|_| 200 * DAY_MS);
    assert!(due_ms <= NOW_MS && lookups <= 2, "{due_ms}, {lookups}");
}

#[test]
fn acknowledgement_is_due_a_day_after_the_oldest_event() {
    assert_eq!(due(|device| device).0, NOW_MS - 99 + DAY_MS);
}
