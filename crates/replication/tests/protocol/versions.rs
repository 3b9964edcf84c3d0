//! Shortened events, and peers of protocol 1 that must not be sent them.

use gundb_core::bundle::{WireLimits, decode_hello, encode_bundle, encode_hello};
use gundb_core::forget::Content;
use gundb_core::sync::filter::Filter;
use gundb_core::sync::message::Hello;
use gundb_core::{Clock, Dot};
use gundb_replication::replication_set::ReplicationSet;
use gundb_replication::session::sender::Sender;
use gundb_replication::{ClientSession, Export, Next, Request, Response, ServerSession};

use crate::link::Direction;
use crate::sites::{PAGE_BYTES, Site, clock, some};

fn sites<const N: usize>() -> [Site; N] {
    some(N as u8).try_into().ok().unwrap()
}

fn destroy(site: &Site, dot: Dot) {
    let mut contents = site.store.contents();
    let event = contents.events.get_mut(&dot).unwrap();
    *event = Content::default().in_place_of(event);
}

fn as_old(hello: Hello) -> Hello {
    Hello { protocol: (1, 1), ..hello }
}

fn to_old(from: &Site, to: &Site) -> Direction {
    let mut direction = Direction::new(from, to);
    direction.sender = Sender::new(&from.hello(), &as_old(to.hello()));
    direction
}

/// Runs a session until it is idle. The hellos of `old` say protocol 1.
fn meet(dials: &Site, answers: &Site, old: &Site) -> (ClientSession, ServerSession) {
    let (limits, now_ms, store) = (WireLimits::default(), dials.now_ms, &answers.store);
    let said = |bytes: Vec<u8>| {
        let hello = decode_hello(&bytes, &limits).unwrap();
        encode_hello(&if hello.site == old.hello().site { as_old(hello) } else { hello })
    };
    let (mut client, mut server) = (ClientSession::new("server", dials.configuration(), limits), answers.server());
    client.connected();
    for _ in 0..100 {
        let Next::Call(call, request) = client.next(&dials.store, now_ms).unwrap() else { return (client, server) };
        let response = match request {
            Request::Hello(hello) => server.hello(store, &said(hello), now_ms).map(said).map(Response::Hello),
            Request::Push(bundle) => server.push(store, &bundle).map(Response::Receipt),
            Request::Pull(receipt) => server.pull(store, receipt.as_deref(), now_ms).map(Response::Bundle),
        };
        client.answered(call, response.unwrap(), now_ms).unwrap();
    }
    panic!("the session does not come to rest");
}

#[test]
fn only_bundles_with_shortened_events_have_frame_version_2() {
    let [mut site] = sites();
    let dots = [(); 3].map(|()| site.writes(&[("s", 0); 3])[1]);
    destroy(&site, dots[1]);
    let mut export = Export::begin(&site.store, Filter::all(), &Clock::new()).unwrap().with_bytes_max(PAGE_BYTES);
    let bundles = std::iter::from_fn(|| export.next(&site.store).unwrap());
    assert_eq!(bundles.map(|bundle| encode_bundle(&bundle, 0)[4]).collect::<Vec<_>>(), [1, 2, 1]);
    assert_eq!(site.hello().protocol, (1, 4));
}

#[test]
fn old_peer_gets_what_does_not_depend_on_a_shortened_event_and_the_rest_after_its_update() {
    // The longest transaction is fetched in several chunks.
    for length in [1, 3, 20, 2_000] {
        let [mut hub, mut witness, mut stranger, mut old] = sites();
        let before = hub.writes(&[("s", 0)]);
        let forgotten = hub.writes(&vec![("s", 0); length])[length - 1];
        Direction::new(&hub, &witness).flows(&hub, &mut witness);
        hub.writes(&[("t", 1)]);
        hub.writes(&[("u", 0), ("s", 0)]);
        witness.writes(&[("u", 0)]);
        stranger.now_ms += 1_000;
        let unrelated = stranger.writes(&[("s", 0)]);
        for other in [&witness, &stranger] {
            Direction::new(other, &hub).flows(other, &mut hub);
        }
        destroy(&hub, forgotten);
        let mut direction = to_old(&hub, &old);
        direction.flows(&hub, &mut old);
        assert_eq!(clock(&old), before.into_iter().chain(unrelated).collect(), "{length}");
        assert_eq!(direction.sender.withheld().map(|withheld| withheld.dot), Some(forgotten));
        Direction::new(&hub, &old).flows(&hub, &mut old);
        assert_eq!(clock(&old), clock(&hub));
    }
}

#[test]
fn old_peer_that_holds_the_event_gets_everything() {
    let [mut hub, mut old] = sites();
    let forgotten = hub.writes(&[("s", 0)])[0];
    to_old(&hub, &old).flows(&hub, &mut old);
    destroy(&hub, forgotten);
    hub.writes(&[("s", 0)]);
    let (client, _) = meet(&hub, &old, &old);
    assert_eq!((clock(&old), client.withheld()), (clock(&hub), None));
}

#[test]
fn destruction_between_two_parts_ends_the_transaction_for_an_old_peer() {
    let [mut hub, mut old] = sites();
    let forgotten = hub.writes(&[("s", 0); 100])[99];
    let scope = ReplicationSet::new(&hub.hello(), &as_old(old.hello()));
    let mut export = Export::within(&hub.store, scope, &Clock::new()).unwrap().with_bytes_max(PAGE_BYTES);
    assert!(export.next(&hub.store).unwrap().is_some());
    let mut direction = to_old(&hub, &old);
    for bundle in direction.sends(&hub) {
        let receipt = direction.receives(&mut old, bundle);
        direction.sender.receipt(&receipt, hub.now_ms);
    }
    destroy(&hub, forgotten);
    direction.flows(&hub, &mut old);
    assert!(old.count() == 0 && direction.sender.withheld().is_some());
    assert!(std::iter::from_fn(|| export.next(&hub.store).unwrap()).all(|bundle| !bundle.has_shortened()));
}

#[test]
fn both_ends_say_why_events_are_withheld_whoever_dials() {
    let [mut hub, mut old] = sites();
    let forgotten = hub.writes(&[("s", 0)])[0];
    destroy(&hub, forgotten);
    let reason = "site \"site 2\" cannot receive forgotten events or those after them: update gundb there";

    let pulled = old.writes(&[("s", 0)])[0];
    let (client, server) = meet(&hub, &old, &old);
    assert_eq!(client.withheld().as_deref(), Some(reason));
    assert!(server.peer().unwrap().software.contains("update gundb here") && hub.holds(&pulled));

    let pushed = [(); 20].map(|()| old.writes(&[("s", 0)])[0])[19];
    let (client, server) = meet(&old, &hub, &old);
    assert_eq!(server.withheld().as_deref(), Some(reason));
    assert_eq!(client.client().sender().unwrap().refusal().unwrap().reason, reason);
    assert!(client.peer().unwrap().software.contains("update gundb here"));
    assert!(hub.holds(&pushed) && !old.holds(&forgotten));
}
