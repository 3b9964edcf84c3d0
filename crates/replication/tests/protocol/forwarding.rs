//! Three or more sites: forwarding events of others, and holding back events that others send.

use crate::link::{Direction, Link, passes, settle};
use crate::sites::{Site, clock, set_time, some, two};
use gundb_core::sync::filter::Filter;
use gundb_core::sync::message::{Accept, Outcome, Receipt};
use gundb_core::*;
use gundb_replication::replication_set::ReplicationSet;

#[test]
fn a_receiver_does_not_wait_for_a_cause_that_the_link_does_not_carry() {
    let mut sites = some(3);
    // The last site accepts from each peer only the events that this peer wrote.
    sites[2].accept = Accept::Own;
    sites[2].is_ordered = false;
    let cause = sites[0].writes(&[("s", 0)]);
    settle(&mut Link::new(0, 1), &mut sites);
    let effect = sites[1].writes(&[("t", 0)]);
    settle(&mut Link::new(1, 2), &mut sites);
    assert!(sites[2].holds(&effect[0]) && !sites[2].holds(&cause[0]));
    settle(&mut Link::new(2, 0), &mut sites);
    assert!(sites[2].holds(&cause[0]));
}

#[test]
fn a_sender_forwards_events_of_any_writer_that_the_receiver_accepts() {
    let mut sites = two();
    let foreign = LaneKey {
        site: sites[1].hello().site,
        stream: StreamId::of_name("s"),
        lane: Lane::new(sites[1].hello().run, 0),
    };
    let own = LaneKey { site: sites[0].hello().site, ..foreign };
    let third = LaneKey { site: SiteId(uuid::Uuid::from_u128(9)), ..foreign };
    let lost = LaneKey { lane: Lane::new(Run::new(99).unwrap(), 0), ..foreign };
    let scope = |sites: &[Site]| ReplicationSet::new(&sites[0].hello(), &sites[1].hello());
    let any = scope(&sites);
    assert!(any.ships("s", &own) && any.ships("s", &third) && any.ships("s", &lost));
    assert!(!any.ships("s", &foreign), "the receiver wrote this in its present run");
    sites[1].accept = Accept::Own;
    let only_own = scope(&sites);
    assert!(only_own.ships("s", &own) && !only_own.ships("s", &third) && !only_own.ships("s", &lost));
    sites[1].filter = Filter::parse(&["t"]).unwrap();
    assert!(!scope(&sites).ships("s", &own));
}

/// Senders of earlier releases also require events that only others can send.
#[test]
fn a_receiver_requests_missing_events_once_and_then_does_without_them() {
    let mut sites = two();
    let lane = Lane::new(Run::MAX, 0);
    let missing = Dot::new(SiteId(uuid::Uuid::from_u128(9)), StreamId::of_name("s"), lane, 1).unwrap();
    let written = sites[0].writes(&[("s", 0)]);
    let (from, to) = (sites[0].clone(), &mut sites[1]);
    let mut direction = Direction::new(&from, to);
    let next = |direction: &mut Direction| {
        let mut bundle = direction.sends(&from).remove(0);
        if let bundle::From::Session { requires, .. } = &mut bundle.from {
            requires.advance(&missing);
        }
        bundle
    };
    let bundle = next(&mut direction);
    let early = Outcome::Early([missing].into_iter().collect());
    let receipt = direction.receives(to, bundle.clone());
    assert_eq!(receipt.outcome, early);
    assert_eq!(
        direction.receives(to, bundle).outcome,
        early,
        "the second copy of a bundle is no answer to the request"
    );
    direction.sender.receipt(&receipt, from.now_ms);
    let bundle = next(&mut direction);
    assert_eq!(direction.receives(to, bundle).outcome, Outcome::Taken);
    assert!(to.holds(&written[0]));
}

/// Returns a direction from the first site to the second that holds back an event of the third, with the receipt that
/// caused this, the event, and another event that depends on it.
fn holding_back(sites: &mut [Site]) -> (Direction, Receipt, Dot, Dot) {
    let first = sites[2].writes(&[("s", 0)]);
    settle(&mut Link::new(2, 0), sites);
    settle(&mut Link::new(2, 1), sites);
    let mut direction = Direction::new(&sites[0], &sites[1]);
    let gets_elsewhere =
        Receipt { number: 0, outcome: Outcome::Taken, refusals: vec![], holds: first.into_iter().collect() };
    direction.sender.receipt(&gets_elsewhere, sites[0].now_ms);
    let cause = sites[2].writes(&[("s", 0)])[0];
    settle(&mut Link::new(2, 0), sites);
    let effect = sites[0].writes(&[("t", 0)])[0];
    direction.sender.news();
    (direction, gets_elsewhere, cause, effect)
}

#[test]
fn an_event_that_was_held_back_and_requested_is_not_held_back_again() {
    let mut sites = some(3);
    let (mut direction, gets_elsewhere, cause, effect) = holding_back(&mut sites);
    let (from, to) = (sites[0].clone(), &mut sites[1]);
    let bundle = direction.sends(&from).remove(0);
    let receipt = direction.receives(to, bundle);
    assert_eq!(receipt.outcome, Outcome::Early([cause].into_iter().collect()));
    direction.sender.receipt(&receipt, from.now_ms);
    direction.sender.receipt(&gets_elsewhere, from.now_ms);
    direction.flows(&from, to);
    assert!(to.holds(&cause) && to.holds(&effect));
}

#[test]
fn sender_that_restarts_before_a_request_still_sends_the_requested_events() {
    let mut sites = some(3);
    let (mut direction, _, cause, effect) = holding_back(&mut sites);
    let (from, to) = (sites[0].clone(), &mut sites[1]);
    let received = clock(to);
    let bundle = direction.sends(&from).remove(0);
    let number = bundle.number;
    assert!(matches!(direction.receives(to, bundle).outcome, Outcome::Early(_)));
    let again = Receipt { number, outcome: Outcome::Again(received), refusals: vec![], holds: Clock::new() };
    direction.sender.receipt(&again, from.now_ms);
    let bundle = direction.sends(&from).remove(0);
    assert_eq!(direction.receives(to, bundle).outcome, Outcome::Taken);
    assert!(to.holds(&cause) && to.holds(&effect));
}

#[test]
fn in_a_mesh_of_three_each_event_goes_to_each_site_about_once() {
    let mut sites = some(3);
    let mut links = vec![Link::new(0, 1), Link::new(0, 2), Link::new(1, 2)];
    const ROUNDS: usize = 60;
    for round in 0..ROUNDS {
        writes(&mut links, &mut sites, round % 3);
        step(&mut links, &mut sites, 20);
    }
    (0..100).for_each(|_| step(&mut links, &mut sites, 20));
    assert!(sites.windows(2).all(|pair| clock(&pair[0]) == clock(&pair[1])));
    let events: usize = links.iter().map(|link| link.events.0 + link.events.1).sum();
    println!("{events} events for {}", 2 * ROUNDS);
    assert!(events <= 2 * ROUNDS * 13 / 10, "{events} events were sent where {} suffice", 2 * ROUNDS);
    // Now one of them hears from another only through the third.
    links.remove(0);
    writes(&mut links, &mut sites, 0);
    (0..30).for_each(|_| step(&mut links, &mut sites, 20));
    assert_eq!(clock(&sites[0]), clock(&sites[1]), "what is held back goes when nobody else brings it");
}

#[test]
fn after_a_bundle_has_overtaken_its_cause_the_next_ones_give_theirs_a_head_start() {
    for (dials, answers) in [(0, 1), (1, 0)] {
        let mut sites = some(3);
        let mut link = Link::new(dials, answers);
        let mut run = |sites: &mut [Site], after_ms: u64| {
            let now_ms = sites[0].now_ms + after_ms;
            set_time(sites, now_ms);
            link.news();
            link.run(sites, now_ms, usize::MAX, passes);
            (link.events.0 + link.events.1, link.client.client().delays())
        };
        // The third site writes a cause, which reaches the first site; that writes an effect.
        let cause_and_effect = |sites: &mut [Site]| {
            sites[2].writes(&[("s", 0)]);
            settle(&mut Link::new(2, 0), sites);
            sites[0].writes(&[("t", 0)])[0]
        };
        run(&mut sites, 0);
        // The causes come in time, except in the second round.
        for is_in_time in [true, false, true] {
            cause_and_effect(&mut sites);
            if is_in_time {
                settle(&mut Link::new(2, 1), &mut sites);
            }
            (0..12).for_each(|_| _ = run(&mut sites, 50));
        }
        let (before, _) = run(&mut sites, 0);
        let effect = cause_and_effect(&mut sites);
        let (_, delays) = run(&mut sites, 50);
        assert!(delays && !sites[1].holds(&effect));
        let [_, to, author] = &mut sites[..] else { unreachable!() };
        Direction::new(author, to).flows(author, to);
        assert_eq!(run(&mut sites, 50).0, before + 1, "only the effect crosses this link, and only once");
        assert!(sites[1].holds(&effect));
    }
}

fn writes(links: &mut [Link], sites: &mut [Site], at: usize) {
    sites[at].writes(&[("s", 0)]);
    tell(links, |end| end == at);
}

/// Notifies the peers of all sites that have new events.
fn tell(links: &mut [Link], has_news: impl Fn(usize) -> bool) {
    for link in links {
        if has_news(link.ends.0) {
            link.client.news_here();
        }
        if has_news(link.ends.1) {
            link.client.news_there();
        }
    }
}

fn step(links: &mut [Link], sites: &mut [Site], millis: u64) {
    let now = sites[0].now_ms + millis;
    set_time(sites, now);
    loop {
        let before: Vec<Clock> = sites.iter().map(clock).collect();
        let mut busy = false;
        for link in links.iter_mut() {
            busy |= link.run(sites, now, usize::MAX, passes);
        }
        let changed: Vec<bool> = sites.iter().zip(before).map(|(site, before)| clock(site) != before).collect();
        tell(links, |end| changed[end]);
        if !busy && !changed.contains(&true) {
            return;
        }
    }
}
