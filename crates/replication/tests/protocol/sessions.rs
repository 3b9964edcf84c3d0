//! Sessions between two or three sites, step by step.

use crate::link::{Direction, Fate, Link, passes, settle};
use crate::sites::{Site, clock, set_time, some, two};
use gundb_core::apply::Problem;
use gundb_core::bundle::From;
use gundb_core::definitions::STREAM_DECLARED;
use gundb_core::hole::{Cause, Hole};
use gundb_core::sync::filter::Filter;
use gundb_core::sync::message::{Accept, Hello, Mismatch, Outcome};
use gundb_core::*;
use gundb_replication::replication_set::{Page, Query};
use gundb_replication::session::client::RETRY_MS;
use gundb_replication::session::sender::{Sender, Turn};

#[test]
fn the_declaration_of_a_stream_travels_ahead_of_its_backlog() {
    let mut sites = two();
    sites[0].writes_kind(&[("gundb", 0)], STREAM_DECLARED);
    (0..10).for_each(|_| drop(sites[0].writes(&[("s", 0)])));
    let bundles = Direction::new(&sites[0], &sites[1]).sends(&sites[0]);
    assert_eq!(bundles.iter().map(|bundle| bundle.event_count()).collect::<Vec<_>>(), [1, 5, 5]);
}

#[test]
fn session_converges_and_then_goes_idle() {
    let mut sites = two();
    for n in 0..20 {
        sites[0].writes(&[("s", n % 3), ("t", 0)]);
        sites[1].writes(&[("s", 0)]);
    }
    let mut link = Link::new(0, 1);
    settle(&mut link, &mut sites);
    assert_eq!(clock(&sites[0]), clock(&sites[1]));
    assert_eq!(link.events, (40, 20), "each event goes once, one way");
    // The session continues, and events written after seeing the other site's come with their context.
    for _ in 0..10 {
        sites[0].writes(&[("s", 0)]);
        settle(&mut link, &mut sites);
        sites[1].writes(&[("u", 0)]);
        settle(&mut link, &mut sites);
    }
    assert_eq!(clock(&sites[0]), clock(&sites[1]));
    assert_eq!(link.events, (50, 30));
    assert_eq!(sites[0].store.contents().epochs, sites[1].store.contents().epochs);
    let calls = link.calls_made;
    let now = sites[0].now_ms;
    assert!(!link.run(&mut sites, now + RETRY_MS, usize::MAX, passes) && link.calls_made == calls, "idle says nothing");
}

#[test]
fn lost_bundle_is_detected_and_resent_before_later_ones_are_applied() {
    let mut sites = two();
    (0..20).for_each(|_| drop(sites[0].writes(&[("s", 0)])));
    let mut direction = Direction::new(&sites[0], &sites[1]);
    let mut bundles = direction.sends(&sites[0]);
    assert_eq!(bundles.len(), 4);
    bundles.remove(1);
    let [from, to] = &mut sites[..] else { unreachable!() };
    let receipts: Vec<_> = bundles.into_iter().map(|bundle| direction.receives(to, bundle)).collect();
    assert_eq!(receipts[0].outcome, Outcome::Taken);
    assert_eq!(receipts[1].outcome, Outcome::Again(clock(to)));
    assert_eq!(to.count(), 5);
    receipts.iter().for_each(|receipt| direction.sender.receipt(receipt, 0));
    let again = direction.flows(from, to);
    assert!(again.iter().all(|receipt| receipt.outcome == Outcome::Taken), "it began anew once: {again:?}");
    assert_eq!(clock(from), clock(to));
}

#[test]
fn duplicated_reordered_and_stale_bundles_are_noticed() {
    let mut sites = two();
    (0..30).for_each(|_| drop(sites[0].writes(&[("s", 0)])));
    let [from, to] = &mut sites[..] else { unreachable!() };
    let mut earlier = Direction::new(from, to);
    let stale = earlier.sends(from);
    let mut direction = Direction::new(from, to);
    let bundles = direction.sends(from);
    let order = [0, 0, 2, 1, 3, 2];
    let receipts = order.map(|at| direction.receives(to, bundles[at].clone()));
    let taken = receipts.iter().map(|receipt| receipt.outcome == Outcome::Taken).collect::<Vec<_>>();
    assert_eq!(taken, [true, false, false, true, false, true], "those that follow what has come, and no other");
    for bundle in &stale[..3] {
        assert!(matches!(direction.receives(to, bundle.clone()).outcome, Outcome::Again(_)));
    }
    receipts.iter().for_each(|receipt| direction.sender.receipt(receipt, 0));
    direction.flows(from, to);
    assert_eq!(clock(from), clock(to));
}

#[test]
fn page_read_before_a_resend_is_discarded() {
    let mut sites = two();
    (0..30).for_each(|_| drop(sites[0].writes(&[("s", 0)])));
    let [from, to] = &mut sites[..] else { unreachable!() };
    let mut direction = Direction::new(from, to);
    let read = |sender: &mut Sender| match sender.turn(0) {
        Some(Turn::Read(query)) => query,
        other => panic!("{other:?}"),
    };
    let query = read(&mut direction.sender);
    direction.sender.page(from.read(&query), 0);
    // The first bundle is lost, and the second is answered while the third is being read.
    let query = read(&mut direction.sender);
    let second = direction.sender.page(from.read(&query), 0).unwrap();
    let query = read(&mut direction.sender);
    let receipt = direction.receives(to, second);
    direction.sender.receipt(&receipt, 0);
    assert_eq!(direction.sender.page(from.read(&query), 0), None);
    assert!(direction.flows(from, to).iter().all(|receipt| receipt.outcome == Outcome::Taken));
    assert_eq!(clock(from), clock(to));
}

#[test]
fn a_new_session_starts_from_what_the_receiver_really_holds() {
    let mut sites = two();
    (0..30).for_each(|_| drop(sites[0].writes(&[("s", 0)])));
    let [from, to] = &mut sites[..] else { unreachable!() };
    let mut direction = Direction::new(from, to);
    let bundles = direction.sends(from);
    // Two bundles arrived, no receipt was returned, and the receiver lost the second bundle in a crash.
    direction.receives(to, bundles[0].clone());
    let kept = to.clone();
    direction.receives(to, bundles[1].clone());
    *to = kept;
    Direction::new(from, to).flows(from, to);
    assert_eq!(clock(from), clock(to));
}

#[test]
fn rejected_event_blocks_only_its_dependents() {
    let mut sites = some(4);
    sites[2].filter = Filter::default();
    let good = sites[2].writes(&[("s", 0)]);
    let bad = sites[0].writes_kind(&[("s", 0), ("t", 0)], "a type that is too long there");
    let same_run = sites[0].writes(&[("u", 1)]);
    let before = sites[1].writes(&[("u", 0)]);
    let mut link = Link::new(0, 1);
    settle(&mut link, &mut sites);
    settle(&mut Link::new(2, 1), &mut sites);
    let after = sites[1].writes(&[("u", 0), ("s", 0)]);
    let still = sites[2].writes(&[("u", 0)]);
    sites[3].store.contents().bounds.kind_bytes_max = 20;
    let mut link = Link::new(1, 3);
    settle(&mut link, &mut sites);
    let held = |site: &Site, dots: &[Dot]| dots.iter().all(|dot| site.holds(dot));
    let none = |site: &Site, dots: &[Dot]| !dots.iter().any(|dot| site.holds(dot));
    assert!(held(&sites[3], &good) && held(&sites[3], &before) && none(&sites[3], &bad));
    assert!(none(&sites[3], &same_run), "its author had seen the bad one");
    assert!(none(&sites[3], &after), "its author had seen the bad one, as its epoch says");
    // Later events of the session that depend on it stay behind too, even in other streams. Other events are sent.
    let later = sites[1].writes(&[("t", 1)]);
    settle(&mut Link::new(2, 1), &mut sites);
    settle(&mut link, &mut sites);
    assert!(none(&sites[3], &later) && held(&sites[3], &still));
    // Once the reason for the refusal is gone, everything arrives.
    sites[3].store.contents().bounds.kind_bytes_max = 255;
    let at = sites[0].now_ms + RETRY_MS;
    set_time(&mut sites, at);
    settle(&mut link, &mut sites);
    assert_eq!(clock(&sites[3]), clock(&sites[1]));
}

#[test]
fn a_refusal_whose_receipt_was_lost_is_repeated() {
    let mut sites = two();
    let refused = sites[0].writes_kind(&[("s", 0)], "a type that is too long there");
    sites[1].store.contents().bounds.kind_bytes_max = 20;
    let [from, to] = &mut sites[..] else { unreachable!() };
    let mut direction = Direction::new(from, to);
    let bundle = direction.sends(from).remove(0);
    // The network delivers the bundle twice and loses the first receipt.
    direction.receives(to, bundle.clone());
    let receipt = direction.receives(to, bundle);
    assert!(matches!(receipt.outcome, Outcome::Again(_)));
    direction.sender.receipt(&receipt, from.now_ms);
    assert_eq!(direction.sender.refusal().map(|refusal| refusal.dot), refused.first().copied());
}

/// The receiver never hears of the events behind the refused one, so it cannot know that others depend on them.
#[test]
fn rejection_blocks_indirect_dependents() {
    let mut sites = some(3);
    sites[1].filter = Filter::parse(&["t", "u"]).unwrap();
    sites[2].store.contents().bounds.kind_bytes_max = 20;
    let mut links = [Link::new(0, 1), Link::new(0, 2)];
    links.iter_mut().for_each(|link| settle(link, &mut sites));
    sites[0].writes_kind(&[("s", 0)], "a type that is too long there");
    links.iter_mut().for_each(|link| settle(link, &mut sites));
    let behind = sites[0].writes(&[("s", 0), ("t", 0)]);
    links.iter_mut().for_each(|link| settle(link, &mut sites));
    let effect = sites[1].writes(&[("u", 0)]);
    links.iter_mut().for_each(|link| settle(link, &mut sites));
    assert!(sites[1].holds(&behind[1]) && sites[0].holds(&effect[0]));
    assert!(!sites[2].holds(&behind[1]) && !sites[2].holds(&effect[0]));
}

#[test]
fn rejecting_a_transaction_affects_only_its_new_events() {
    let mut sites = two();
    let both = sites[0].writes_kind(&[("s", 0), ("t", 0)], "a type that is soon too long");
    let mut direction = Direction::new(&sites[0], &sites[1]);
    let bundles = direction.sends(&sites[0]);
    // Meanwhile another session brings some of the events.
    sites[1].filter = Filter::parse(&["s"]).unwrap();
    settle(&mut Link::new(0, 1), &mut sites);
    assert!(sites[1].holds(&both[0]) && !sites[1].holds(&both[1]));
    sites[1].store.contents().bounds.kind_bytes_max = 20;
    let receipts = bundles.into_iter().map(|bundle| direction.receives(&mut sites[1], bundle));
    let refused: Vec<Dot> = receipts.flat_map(|receipt| receipt.refusals).map(|refused| refused.dot).collect();
    assert_eq!(refused, [both[1]]);
}

#[test]
fn event_with_an_inflated_seq_blocks_its_dependents() {
    let mut sites = some(3);
    let cause = sites[0].writes(&[("s", 0)])[0];
    let [author, relay, to] = &mut sites[..] else { unreachable!() };
    Direction::new(author, relay).flows(author, relay);
    let mut direction = Direction::new(relay, to);
    let mut spoilt = direction.sends(relay).remove(0);
    spoilt.transactions[0].events[0].dot.seq += 1_000;
    let receipt = direction.receives(to, spoilt);
    assert_eq!(receipt.refusals[0].dot, cause, "it stands for the one that is missing");
    direction.sender.receipt(&receipt, 0);
    let effect = relay.writes(&[("s", 0)])[0];
    direction.sender.news();
    direction.flows(relay, to);
    assert!(!to.holds(&effect));
    // The next session offers everything again.
    Direction::new(relay, to).flows(relay, to);
    assert!(to.holds(&cause) && to.holds(&effect));
}

#[test]
fn future_events_and_their_dependents_wait() {
    let mut sites = some(3);
    sites[0].now_ms += 900_000;
    let ahead = sites[0].writes(&[("s", 0)]);
    sites[0].now_ms -= 900_000;
    settle(&mut Link::new(0, 1), &mut sites);
    let behind = sites[1].writes(&[("t", 0)]);
    let mut link = Link::new(1, 2);
    sites[2].store.contents().bounds.stamp_max = Hlc::new(sites[2].now_ms, 0).unwrap();
    settle(&mut link, &mut sites);
    assert_eq!((sites[2].count(), sites[2].store.contents().pending.len()), (0, 2));
    assert_eq!(link.events, (2, 0), "what waits is not sent again");
    assert_eq!(sites[2].store.contents().pending[0].transaction.events[0].dot, ahead[0]);
    sites[2].store.contents().bounds.stamp_max = Hlc::MAX;
    sites[1].writes(&[("t", 0)]);
    settle(&mut link, &mut sites);
    assert!(sites[2].holds(&ahead[0]) && sites[2].holds(&behind[0]) && sites[2].count() == 3);
}

#[test]
fn large_transaction_is_sent_in_parts_and_appears_atomically() {
    let mut sites = two();
    sites[0].writes(&[("s", 0)]);
    sites[0].writes(&[("s", 0), ("t", 0)].repeat(11));
    sites[0].writes(&[("t", 0)]);
    let [from, to] = &mut sites[..] else { unreachable!() };
    let mut direction = Direction::new(from, to);
    let bundles = direction.sends(from);
    let parts: Vec<_> = bundles.iter().map(|bundle| bundle.part.map(|part| (part.index, part.is_last))).collect();
    let last = (4, true);
    assert_eq!(parts[1..6], [(0, false), (1, false), (2, false), (3, false), last].map(Some));
    // The third part is lost, so neither the last part nor later bundles are applied.
    let mut receipts = Vec::new();
    for bundle in bundles.into_iter().enumerate().filter(|(at, _)| *at != 3).map(|(_, bundle)| bundle) {
        receipts.push(direction.receives(to, bundle));
        assert_eq!(to.count(), 1);
    }
    receipts.iter().for_each(|receipt| direction.sender.receipt(receipt, 0));
    direction.flows(from, to);
    assert_eq!(clock(from), clock(to));
    // The same through a session, in both directions.
    from.writes(&[("u", 3), ("t", 0)].repeat(20));
    to.writes(&[("u", 1)].repeat(12));
    settle(&mut Link::new(0, 1), &mut sites);
    assert_eq!(clock(&sites[0]), clock(&sites[1]));
}

#[test]
fn connection_has_progressed_once_a_part_has_arrived() {
    for (from, to) in [(0, 1), (1, 0)] {
        let (mut sites, mut link) = (two(), Link::new(0, 1));
        let now_ms = sites[0].now_ms;
        sites[from].writes(&[("s", 0)].repeat(22));
        sites[from].writes(&[("t", 0)]);
        link.run(&mut sites, now_ms, 1, passes);
        assert!(!link.client.has_progressed());
        link.run(&mut sites, now_ms, 3, passes);
        assert_eq!((sites[to].count(), link.client.has_progressed()), (0, true));
        settle(&mut link, &mut sites);
        assert_eq!((sites[to].count(), link.client.has_progressed()), (23, true));

        link.cut();
        settle(&mut link, &mut sites);
        assert!(!link.client.has_progressed());
    }
}

#[test]
fn large_transaction_resumes_in_each_connection_and_shows_at_once() {
    for ((from, to), calls) in [(0, 1), (1, 0)].into_iter().flat_map(|way| (4..9).map(move |calls| (way, calls))) {
        let mut sites = two();
        let now_ms = sites[0].now_ms;
        sites[from].writes(&[("s", 0), ("t", 0)].repeat(100));
        let has_arrived = (0..200).any(|_| {
            // A new link remembers nothing, like a process that has restarted.
            Link::new(0, 1).run(&mut sites, now_ms, calls, passes);
            sites[to].count() > 0
        });
        assert_eq!((has_arrived, sites[to].count()), (true, 200), "from {from}, {calls} calls");
    }
}

#[test]
fn events_that_are_delivered_again_are_no_progress() {
    let (mut sites, mut link) = (two(), Link::new(0, 1));
    sites[0].writes(&[("s", 0)]);
    let empty = sites[1].clone();
    for is_new in [true, false, false] {
        sites[1] = empty.clone();
        settle(&mut link, &mut sites);
        assert_eq!((sites[1].count(), link.client.has_progressed()), (1, is_new));
        link.cut();
    }
}

#[test]
fn events_that_arrive_beside_a_stuck_push_are_no_progress() {
    let (mut sites, mut link) = (two(), Link::new(0, 1));
    let now_ms = sites[0].now_ms;
    sites[0].writes(&[("s", 0)].repeat(200));
    // The peer loses its parts, as one before 0.5.0 does.
    let without_parts = sites[1].clone();
    link.run(&mut sites, now_ms, 30, passes);
    sites[1] = without_parts;
    link.cut();
    sites[1].writes(&[("t", 0)]);
    link.run(&mut sites, now_ms, 20, passes);
    assert_eq!((sites[0].count(), sites[1].count(), link.client.has_progressed()), (201, 1, false));
    settle(&mut link, &mut sites);
    assert!(link.client.has_progressed());
}

#[test]
fn bundles_have_the_smaller_size_of_both_ends() {
    let sites = two();
    for sizes in [[1_000, 2_000], [2_000, 1_000]] {
        let [mine, theirs] = [0, 1].map(|end| Hello { bundle_bytes_max: sizes[end], ..sites[end].hello() });
        let turn = Sender::new(&mine, &theirs).turn(0);
        assert!(matches!(turn, Some(Turn::Read(Query::Next { bytes_max: 1_000, .. }))), "{turn:?}");
    }
}

#[test]
fn site_recovers_its_lost_events_and_continues_in_a_new_run() {
    let mut sites = two();
    sites[0].writes(&[("s", 0)]);
    let backup = sites[0].clone();
    let lost = sites[0].writes(&[("s", 0), ("t", 0)]);
    let mut link = Link::new(0, 1);
    settle(&mut link, &mut sites);
    sites[1].writes(&[("s", 0)]);
    let now = sites[0].now_ms;
    sites[0] = backup;
    set_time(&mut sites, now);
    sites[0].starts(1);
    let new = sites[0].writes(&[("s", 0)]);
    link.cut();
    settle(&mut link, &mut sites);
    assert!(lost.iter().all(|dot| sites[0].holds(dot)) && sites[1].holds(&new[0]));
    assert_eq!(clock(&sites[0]), clock(&sites[1]));
}

#[test]
fn two_live_copies_of_a_site_are_two_writers() {
    let mut sites = two();
    sites[0].writes(&[("s", 0)]);
    sites[1] = sites[0].clone();
    assert!(matches!(sites[0].hello().agree(&sites[1].hello()), Err(Mismatch::Itself { .. })));
    sites[1].starts(1);
    assert!(sites[0].hello().is_copy(&sites[1].hello()));
    sites[0].writes(&[("s", 0)]);
    sites[1].writes(&[("s", 0)]);
    settle(&mut Link::new(0, 1), &mut sites);
    assert_eq!(clock(&sites[0]), clock(&sites[1]));
    assert_eq!(sites[0].count(), 3);
}

#[test]
fn receiver_rejects_events_that_the_peer_may_not_send() {
    let mut sites = some(3);
    sites[0].writes(&[("s", 0)]);
    settle(&mut Link::new(0, 1), &mut sites);
    let own = sites[1].writes(&[("t", 1)]);
    let [_, from, to] = &mut sites[..] else { unreachable!() };
    let mut direction = Direction::new(from, to);
    // The receiver's setting has changed since its hello.
    to.accept = Accept::Own;
    direction.receiver = Direction::new(from, to).receiver;
    let receipts = direction.flows(from, to);
    let reason = &receipts[0].refusals[0].reason;
    assert!(reason.contains("wrote itself"), "{reason}");
    assert!(!to.holds(&own[0]) && to.count() == 0, "it depends on what was refused");
}

#[test]
fn a_call_that_fails_begins_a_new_session() {
    let mut sites = two();
    (0..40).for_each(|_| drop((sites[0].writes(&[("s", 0)]), sites[1].writes(&[("t", 0)]))));
    let mut link = Link::new(0, 1);
    let mut count = 0;
    for _ in 0..40 {
        let now = sites[0].now_ms + 1_000;
        set_time(&mut sites, now);
        link.run(&mut sites, now, usize::MAX, |_| {
            count += 1;
            match count % 7 {
                3 => Fate::Fails,
                4 => Fate::CutAfter,
                _ => Fate::Passes,
            }
        });
    }
    settle(&mut link, &mut sites);
    assert_eq!(clock(&sites[0]), clock(&sites[1]));
}

#[test]
fn bundle_names_its_base_and_sends_epochs_as_deltas() {
    let mut sites = two();
    let mut link = Link::new(0, 1);
    (0..40).for_each(|n| drop(sites[1].writes(&[("s", n)])));
    settle(&mut link, &mut sites);
    sites[0].writes(&[("s", 0)]);
    let [from, to] = &mut sites[..] else { unreachable!() };
    let mut direction = Direction::new(from, to);
    let whole = direction.sends(from).remove(0);
    assert_eq!(whole.from, From::Session { digest: clock(to).tree_digest(), requires: Clock::new() });
    assert!(whole.epochs.iter().all(|part| part.base.is_none()));
    direction.receives(to, whole);
    let seen = to.writes(&[("s", 0)]);
    Direction::new(to, from).flows(to, from);
    from.writes(&[("s", 0)]);
    direction.sender.news();
    let differs = direction.sends(from).remove(0);
    assert_eq!(differs.epochs.len(), 1);
    assert!(differs.epochs[0].base.is_some() && differs.epochs[0].clock == seen.into_iter().collect());
    direction.receives(to, differs.clone());
    let epoch = differs.epochs[0].epoch;
    assert_eq!(from.store.contents().epochs[&epoch], to.store.contents().epochs[&epoch]);
}

#[test]
fn incompatible_versions_are_reported() {
    let sites = two();
    let (mine, theirs) = (sites[0].hello(), sites[1].hello());
    let newer = message(&theirs, (5, 6));
    let mismatch = mine.agree(&newer).unwrap_err().to_string();
    assert!(mismatch.contains("versions 1 to 4") && mismatch.contains("versions 5 to 6"), "{mismatch}");
    assert_eq!(message(&mine, (1, 7)).agree(&newer), Ok(6));
    assert!(Problem::Cause.is_gap());
}

fn message(hello: &gundb_core::sync::message::Hello, protocol: (u32, u32)) -> gundb_core::sync::message::Hello {
    gundb_core::sync::message::Hello { protocol, ..hello.clone() }
}

#[test]
fn sender_asks_once_a_minute_what_a_receiver_with_a_gap_holds() {
    let mut sites = two();
    let written = sites[0].writes(&[("s", 0), ("s", 0)]);
    let hole = Hole { first: 1, anchor: written[1], hlc: Hlc::MIN, chain: Chain([0; 16]), cause: Cause::Missing };
    let mut direction = Direction::new(&sites[0], &sites[1]);
    for (since_ms, found) in [(0, &[hole][..]), (60_000, &[hole]), (120_000, &[])] {
        let Some(Turn::Read(query)) = direction.sender.turn(since_ms) else { panic!("no read at {since_ms}") };
        // The receiver's store is empty, and so is a page of it.
        let mut page = sites[1].read(&query);
        if let Page::Transactions { holes, .. } = &mut page {
            holes.extend(found);
        }
        assert_eq!(direction.sender.page(page, since_ms), None);
        let due_ms = since_ms + 60_000;
        assert_eq!(direction.sender.wakes_at(), found.first().map(|_| due_ms));
        assert_eq!(direction.sender.turn(due_ms - 1), None);
        let Some(Turn::Send(question)) = direction.sender.turn(due_ms) else {
            assert_eq!(found, []);
            continue;
        };
        let receipt = direction.receives(&mut sites[1], question);
        direction.sender.receipt(&receipt, due_ms);
    }
    assert_eq!(direction.sender.withheld(), None);
}
