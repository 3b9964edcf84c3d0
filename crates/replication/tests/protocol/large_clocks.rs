//! Sessions between sites whose clocks are large.

use gundb_core::bundle::{WireLimits, decode_hello, encode_hello};
use gundb_core::sync::filter::Filter;
use gundb_core::sync::message::{Abridgement, Accept, Hello};
use gundb_replication::{ClientSession, Next, Request, Response, Store};

use crate::link::{Link, settle};
use crate::sites::{Site, some};

const DEVICES: u8 = 20;
const LANES: u16 = 52;

/// Returns a hub, a site that holds the same, and the devices whose 1,040 lanes they hold.
fn fleet() -> Vec<Site> {
    let mut sites = some(DEVICES + 2);
    sites.iter_mut().for_each(|site| site.is_ordered = false);
    sites[0].writes(&[("t", 0)]);
    for device in 2..sites.len() {
        sites[device].accept = Accept::Own;
        sites[device].writes(&(0..LANES).map(|lane| ("s", lane)).collect::<Vec<_>>());
        settle(&mut Link::new(device, 0), &mut sites);
    }
    sites[0].writes(&[("t", 0)]);
    settle(&mut Link::new(1, 0), &mut sites);
    sites
}

/// The messages of a session, until it rests.
#[derive(Default)]
struct Transcript {
    hellos: Vec<Hello>,
    bytes: usize,
    events: u64,
}

/// Runs a session with a server that speaks versions up to `version`.
fn session(dials: &Site, answers: &Site, version: u32) -> Transcript {
    let (limits, mut transcript) = (WireLimits::default(), Transcript::default());
    let (mut client, mut server) = (ClientSession::new("hub", dials.configuration(), limits), answers.server());
    client.connected();
    // Time passes, so that nothing waits for more events.
    for now_ms in (0..20).map(|step| dials.now_ms + 100 * step) {
        while let Next::Call(id, request) = client.next(&dials.store, now_ms).unwrap() {
            let response = match &request {
                Request::Hello(bytes) => {
                    let hello = decode_hello(bytes, &limits).unwrap();
                    transcript.hellos.push(hello.clone());
                    Response::Hello(match version {
                        4 => server.hello(&answers.store, bytes, now_ms).unwrap(),
                        _ => {
                            let mine = Hello { protocol: (1, version), ..answers.hello() };
                            server.begin(&mine, Hello { abridgement: Abridgement::None, ..hello }).unwrap();
                            encode_hello(&mine)
                        }
                    })
                }
                Request::Push(bytes) => Response::Receipt(server.push(&answers.store, bytes).unwrap()),
                Request::Pull(bytes) => {
                    Response::Bundle(server.pull(&answers.store, bytes.as_deref(), now_ms).unwrap())
                }
            };
            if let Request::Hello(bytes) | Request::Push(bytes) | Request::Pull(Some(bytes)) = &request {
                transcript.bytes += bytes.len();
            }
            if let Response::Hello(bytes) | Response::Receipt(bytes) | Response::Bundle(Some(bytes)) = &response {
                transcript.bytes += bytes.len();
            }
            client.answered(id, response, now_ms).unwrap();
        }
    }
    let exchanged = client.take_exchanged();
    assert!(!server.awaits_holds());
    assert_eq!(client.peer_has().unwrap().of_site(dials.hello().site), dials.hello().clock.of_site(dials.hello().site));
    Transcript { events: exchanged.sent + exchanged.received, ..transcript }
}

fn is_whole(hello: &Hello) -> bool {
    hello.abridgement == Abridgement::None
}

#[test]
fn a_reconnection_without_news_exchanges_digests_and_no_events() {
    let sites = fleet();
    let Transcript { hellos, bytes, events } = session(&sites[1], &sites[0], 4);
    assert_eq!((hellos.len(), is_whole(&hellos[0]), events), (1, false, 0));
    assert!(bytes < 1_200, "{bytes} B");
}

#[test]
fn only_new_events_are_sent_after_abridged_hellos() {
    let mut sites = fleet();
    for (device, to) in [(2, 0), (3, 1)] {
        sites[device].writes(&[("s", 7)]);
        settle(&mut Link::new(device, to), &mut sites);
    }
    sites[0].writes(&[("u", 0)]);
    sites[1].writes(&[("t", 0)]);
    assert_eq!(session(&sites[1], &sites[0], 4).events, 4);
    assert_eq!(sites[0].store.clock().unwrap(), sites[1].store.clock().unwrap());
}

#[test]
fn the_first_epoch_of_a_session_adds_to_one_that_the_receiver_has_stored() {
    let mut sites = fleet();
    sites[2].writes(&[("s", 7)]);
    settle(&mut Link::new(2, 0), &mut sites);
    let dot = sites[0].writes(&[("t", 0)])[0];
    let mut old = sites[1].clone();
    old.is_ordered = false;
    let (abridged, whole) = (session(&sites[1], &sites[0], 4), session(&old, &sites[0], 3));
    assert!(abridged.bytes < whole.bytes, "{} B, and {} B with whole clocks", abridged.bytes, whole.bytes);
    let epoch = sites[0].store.contents().events[&dot].epoch_id();
    let stored = sites[1].store.epoch_clock(&epoch).unwrap().unwrap();
    assert_eq!(
        (stored.len(), Some(stored)),
        (usize::from(DEVICES) * usize::from(LANES), sites[0].store.epoch_clock(&epoch).unwrap())
    );
}

#[test]
fn a_device_is_not_told_of_lanes_that_it_never_gets() {
    let mut sites = fleet();
    (sites[0].accept, sites[2].accept, sites[2].filter) = (Accept::Own, Accept::Any, Filter::parse(&["t"]).unwrap());
    let (mut server, hello) = (sites[0].server(), encode_hello(&sites[2].hello()));
    let answer = decode_hello(&server.hello(&sites[0].store, &hello, 0).unwrap(), &WireLimits::default()).unwrap();
    assert_eq!(answer.clock.len(), usize::from(LANES) + 1);
}

#[test]
fn a_server_of_an_earlier_release_gets_the_whole_clock() {
    let mut sites = fleet();
    sites[0].writes(&[("t", 0)]);
    let Transcript { hellos, events, .. } = session(&sites[1], &sites[0], 3);
    assert_eq!((hellos.iter().map(is_whole).collect::<Vec<_>>(), events), (vec![false, true], 1));
}

#[test]
fn a_server_that_has_lost_events_gets_the_whole_clock() {
    let mut sites = fleet();
    let mut restored = sites[0].clone();
    restored.starts(1);
    let lost = sites[0].writes(&[("t", 0)])[0];
    settle(&mut Link::new(1, 0), &mut sites);
    let Transcript { hellos, .. } = session(&sites[1], &restored, 4);
    assert!(hellos.last().unwrap().clock.covers(&lost) && restored.holds(&lost));
}
