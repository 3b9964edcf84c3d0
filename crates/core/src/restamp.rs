//! Recovery from a wrong wall clock: when stamps from the future may be accepted, and how a site's own events get
//! correct stamps.
//!
//! Invariants: restamped events keep their ids, types, keys, data, meta and order. They form the beginning of a run of
//! their own, whose context covers none of the events that they replace.

use std::collections::{BTreeMap, BTreeSet};

use uuid::Uuid;

use crate::apply::LaneHead;
use crate::chain::Chain;
use crate::clock::Clock;
use crate::context::{Epoch, EpochRecord};
use crate::event::{Event, Transaction, TransactionId};
use crate::hlc::Hlc;
use crate::id::{Dot, Lane, Run, SiteId, StreamId};
use crate::milliseconds::duration_text;

/// Maximum distance ahead of the wall clock, in milliseconds, at which a waiting stamp is accepted without explicit
/// permission: a day.
pub const ACCEPT_AHEAD_MS_MAX: u64 = 24 * 3_600_000;

/// Returns how far a stamp is ahead of the wall clock, in milliseconds; 0 if it is not.
pub fn ahead_ms(stamp: Hlc, now_ms: u64) -> u64 {
    stamp.millis().saturating_sub(now_ms)
}

/// Returns the message and the hint with which restamping is refused, if the system clock is before the year 2025,
/// when no gundb existed. All events would count as ahead, and lose their times for good.
pub fn unset_clock(now_ms: u64) -> Option<(String, &'static str)> {
    const YEAR_2025_MS: u64 = 1_735_689_600_000;
    let message = format!("cannot restamp while the system clock says {}", crate::milliseconds::time_text(now_ms));
    (now_ms < YEAR_2025_MS).then_some((message, "Set the system clock. The events probably have the right times."))
}

/// Waiting transactions whose stamps are too far ahead to be accepted without explicit permission.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error("their times are up to {} ahead of this site's clock", duration_text(*.ahead_ms))]
pub struct TooFarAhead {
    /// The greatest of all stamps that were to be accepted.
    pub greatest: Hlc,
    /// Distance ahead of the wall clock, in milliseconds.
    pub ahead_ms: u64,
    /// Number of transactions beyond the limit.
    pub count: usize,
}

/// Decides whether transactions with these greatest stamps may be accepted. Accepting them moves the site's clock past
/// each of them, and what the site writes from then on waits at its peers for as long. Returns the greatest stamp.
pub fn check_accept(stamps: impl IntoIterator<Item = Hlc>, now_ms: u64) -> Result<Option<Hlc>, TooFarAhead> {
    let (mut greatest, mut count) = (None, 0);
    for stamp in stamps {
        greatest = greatest.max(Some(stamp));
        count += usize::from(ahead_ms(stamp, now_ms) > ACCEPT_AHEAD_MS_MAX);
    }
    match greatest {
        Some(greatest) if count > 0 => Err(TooFarAhead { greatest, ahead_ms: ahead_ms(greatest, now_ms), count }),
        greatest => Ok(greatest),
    }
}

/// Returns the runs that may be dismissed, each with the least first stamp of its waiting transactions. `waiting` says
/// of each transaction whether all of its events are also held under another identity. If one of a run's transactions
/// has events that are not, the run stays unless `force` is set: the events may exist nowhere else.
pub fn dismissible(
    waiting: impl IntoIterator<Item = (TransactionId, bool)>,
    force: bool,
) -> BTreeMap<(SiteId, Run), Hlc> {
    let (mut runs, mut only_here) = (BTreeMap::new(), BTreeSet::new());
    for (transaction, is_held) in waiting {
        let run = (transaction.site, transaction.run);
        let least = runs.entry(run).or_insert(transaction.xact);
        *least = transaction.xact.min(*least);
        if !is_held && !force {
            only_here.insert(run);
        }
    }
    runs.retain(|run, _| !only_here.contains(run));
    runs
}

/// A site's own events with correct stamps.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Restamped {
    /// The transactions, in their old order, as the beginning of a new run.
    pub transactions: Vec<Transaction>,
    /// Clock of what the new run had seen when it began.
    pub epoch: EpochRecord,
    /// The old and the new dot of each event, in order.
    pub moved: Vec<(Dot, Dot)>,
}

/// Restamps a site's own transactions with the present time, as the beginning of a run in which nothing was written
/// yet. `kept` is the clock of what the site holds without them, `last` the greatest stamp of that. An event with the
/// id of an earlier one is left out. Returns None past the year 9999.
pub fn restamp(
    mut transactions: Vec<Transaction>,
    (site, run): (SiteId, Run),
    kept: Clock,
    mut last: Hlc,
    now_ms: u64,
) -> Option<Restamped> {
    transactions.sort_by_key(|transaction| (transaction.greatest_stamp(), transaction.id));
    let mut heads: BTreeMap<StreamId, LaneHead> = BTreeMap::new();
    let mut ids: BTreeSet<(StreamId, Uuid)> = BTreeSet::new();
    let (mut restamped, mut moved) = (Vec::with_capacity(transactions.len()), Vec::new());
    let lane = Lane::new(run, 0);
    for transaction in transactions {
        let mut events: Vec<Event> = Vec::with_capacity(transaction.events.len());
        for event in transaction.events {
            let stream = event.dot.stream;
            if !ids.insert((stream, event.id)) {
                continue;
            }
            let genesis = || LaneHead { seq: 0, hlc: Hlc::MIN, chain: Chain::genesis(site, stream, lane) };
            let head = heads.entry(stream).or_insert_with(genesis);
            last = Hlc::tick(last, now_ms)?;
            let dot = Dot::new(site, stream, lane, head.seq + 1)?;
            let xact = events.first().map_or(last, |first| first.hlc);
            moved.push((event.dot, dot));
            let mut event = Event { dot, hlc: last, xact, epoch: 0, ..event };
            event.chain = event.chain_after(&head.chain);
            *head = LaneHead { seq: dot.seq, hlc: last, chain: event.chain };
            events.push(event);
        }
        if let Some(first) = events.first() {
            restamped.push(Transaction::new(first.transaction(), events));
        }
    }
    let epoch = EpochRecord { epoch: Epoch { site, run, number: 0 }, clock: kept };
    Some(Restamped { transactions: restamped, epoch, moved })
}

impl Restamped {
    /// Moves a consumer's position past the restamped events that it has consumed, up to the first that it has not, so
    /// that it does not get them again.
    pub fn position(&self, before: &Clock) -> Clock {
        let (mut position, mut ended) = (before.clone(), BTreeSet::new());
        for (old, new) in &self.moved {
            if !before.covers(old) {
                ended.insert(new.stream);
            } else if !ended.contains(&new.stream) {
                position.advance(new);
            }
        }
        position
    }
}

/// Groups events into transactions. `ends` gives the greatest stamp of a transaction that wrote to several streams.
pub fn transactions(
    events: impl IntoIterator<Item = Event>,
    ends: impl Fn(&TransactionId) -> Option<Hlc>,
) -> Vec<Transaction> {
    let mut groups: BTreeMap<TransactionId, Vec<Event>> = BTreeMap::new();
    for event in events {
        groups.entry(event.transaction()).or_default().push(event);
    }
    let whole = |(id, mut events): (TransactionId, Vec<Event>)| {
        events.sort_by(Event::cmp_total);
        let transaction = Transaction::new(id, events);
        Transaction { ends: ends(&id).unwrap_or(transaction.ends).max(transaction.ends), ..transaction }
    };
    let mut all: Vec<Transaction> = groups.into_iter().map(whole).collect();
    all.sort_by_key(|transaction| (transaction.greatest_stamp(), transaction.id));
    all
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::event::verify_chain;

    const NOW: u64 = 1_800_000_000_000;
    const YEAR: u64 = 31_557_600_000;

    fn run(number: u64) -> Run {
        Run::new(number).unwrap()
    }

    fn stamp(ms: u64) -> Hlc {
        Hlc::new(ms, 0).unwrap()
    }

    fn event(stream: &str, of_run: u64, seq: u64, ms: u64, xact_ms: u64, id: u128) -> Event {
        let stream = StreamId::of_name(stream);
        Event {
            dot: Dot::new(SiteId(Uuid::from_u128(1)), stream, Lane::new(run(of_run), 0), seq).unwrap(),
            hlc: stamp(ms),
            xact: stamp(xact_ms),
            epoch: 7,
            id: Uuid::from_u128(id),
            kind: format!("Kind{id}"),
            key: Some("key".to_owned()),
            data: format!("{{\"id\": {id}}}"),
            meta: "{}".to_owned(),
            salt: [3; 16],
            chain: Chain([0; 16]),
        }
    }

    fn restamped(events: Vec<Event>) -> Restamped {
        let site = SiteId(Uuid::from_u128(1));
        restamp(transactions(events, |_| None), (site, run(9)), Clock::new(), stamp(NOW - 5), NOW).unwrap()
    }

    #[test]
    fn restamped_events_keep_content_order_and_transactions_in_a_lane_that_verifies() {
        let future = NOW + 4 * YEAR;
        // Two runs: the device was restarted while its clock was wrong.
        let events = vec![
            event("b", 3, 1, future + 9, future + 9, 4),
            event("a", 2, 5, future + 1, future, 2),
            event("b", 2, 8, future, future, 1),
            event("a", 2, 6, future + 2, future + 2, 3),
        ];
        let result = restamped(events.clone());
        let sizes: Vec<_> = result.transactions.iter().map(|transaction| transaction.events.len()).collect();
        assert_eq!(sizes, [2, 1, 1]);
        let all: Vec<&Event> = result.transactions.iter().flat_map(|transaction| &transaction.events).collect();
        assert_eq!(all.iter().map(|event| event.id.as_u128()).collect::<Vec<_>>(), [1, 2, 3, 4]);
        assert!(all.is_sorted_by(|a, b| a.hlc < b.hlc) && all.iter().all(|event| event.hlc.millis() == NOW));
        for event in &all {
            let old = events.iter().find(|old| old.id == event.id).unwrap();
            assert_eq!(
                (&old.kind, &old.key, &old.data, &old.meta),
                (&event.kind, &event.key, &event.data, &event.meta)
            );
            assert_eq!((event.dot.lane.run(), event.epoch), (run(9), 0));
        }
        for stream in ["a", "b"] {
            let stream = StreamId::of_name(stream);
            let mut chain = Chain::genesis(SiteId(Uuid::from_u128(1)), stream, Lane::new(run(9), 0));
            for (at, event) in all.iter().filter(|event| event.dot.stream == stream).enumerate() {
                assert_eq!(event.dot.seq, at as u64 + 1);
                chain = verify_chain(&chain, event).unwrap();
            }
        }
    }

    #[test]
    fn id_shared_by_two_runs_is_restamped_once() {
        let result =
            restamped(vec![event("a", 2, 1, NOW * 2, NOW * 2, 1), event("a", 3, 1, NOW * 2 + 1, NOW * 2 + 1, 1)]);
        assert_eq!((result.transactions.len(), result.moved.len()), (1, 1));
    }

    #[test]
    fn restamping_does_not_redeliver_events_to_consumers() {
        let events: Vec<_> = (1..=4).map(|seq| event("a", 2, seq, NOW * 2 + seq, NOW * 2 + seq, seq.into())).collect();
        let result = restamped(events.clone());
        let new = result.moved[1].1;
        let before: Clock = [events[1].dot].into_iter().collect();
        let after = result.position(&before);
        assert_eq!(after.get(new.site, new.stream, new.lane), 2);
        assert!(after.covers(&events[1].dot));
        assert_eq!(result.position(&Clock::new()), Clock::new());
    }

    #[test]
    fn stamps_over_a_day_ahead_are_not_accepted_by_default() {
        let hour = 3_600_000;
        assert_eq!(check_accept([], NOW), Ok(None));
        let near = [stamp(NOW + hour), stamp(NOW + 24 * hour)];
        assert_eq!(check_accept(near, NOW), Ok(Some(near[1])));
        let error = check_accept([near[0], stamp(NOW + 4 * YEAR), stamp(NOW + 3 * YEAR)], NOW).unwrap_err();
        assert_eq!((error.count, error.greatest), (2, stamp(NOW + 4 * YEAR)));
        assert_eq!(error.to_string(), "their times are up to 4 years ahead of this site's clock");
    }

    #[test]
    fn dismissing_the_only_copy_of_events_requires_force() {
        let id = |of_run, ms| TransactionId { site: SiteId(Uuid::from_u128(1)), run: run(of_run), xact: stamp(ms) };
        let waiting = [(id(1, 20), true), (id(1, 10), true), (id(2, 30), true), (id(2, 40), false)];
        let runs =
            |force| dismissible(waiting, force).into_iter().map(|((_, run), since)| (run, since)).collect::<Vec<_>>();
        assert_eq!(runs(false), [(run(1), stamp(10))]);
        assert_eq!(runs(true), [(run(1), stamp(10)), (run(2), stamp(30))]);
    }
}
