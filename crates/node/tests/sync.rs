//! Edge nodes that exchange events by sessions and by bundles. In the end all hold the same events and show the same
//! views.

use crate::support;

use crate::support::{Random, create, event, every_fold, from_ahead, open, seed, something, specified};
use gundb_core::apply::{Verdict, Wait};
use gundb_core::bundle::{WireLimits, decode_bundle, encode_bundle};
use gundb_core::sync::filter::Filter;
use gundb_core::sync::message::Accept;
use gundb_core::{Clock, Dot, Hlc};
use gundb_node::site::Task;
use gundb_node::{Edge, New, Options};
use gundb_replication::{
    BundleBuffer, ClientSession, Counts, Export, LinkConfiguration, Listener, Next, NodeStore, Origin, Request,
    Response, ServerSession, Store, import_bundle,
};
use tempfile::tempdir;

const BEGINNING_MS: u64 = 1_800_000_000_000;

fn configuration() -> LinkConfiguration {
    LinkConfiguration { bundle_bytes_max: 1_500, ..LinkConfiguration::all() }
}

/// Runs a session between two stores until neither has anything left to send.
fn meet(caller: &Edge, called: &Edge) {
    meet_who_takes(Accept::Any, caller, called);
}

/// Runs a session in which the called store accepts only events of the given authors.
fn meet_who_takes(accept: Accept, caller: &Edge, called: &Edge) {
    let limits = WireLimits::default();
    let mut here = ClientSession::new("there", configuration(), limits);
    let mut there = ServerSession::new("here", LinkConfiguration { accept, ..configuration() }, limits);
    here.connected();
    let (mut now_ms, mut quiet) = (BEGINNING_MS, 0);
    for _ in 0..10_000 {
        match here.next(caller, now_ms).unwrap() {
            Next::Call(call, request) => {
                let is_idle = matches!(request, Request::Pull(_));
                let response = match request {
                    Request::Hello(bytes) => Response::Hello(there.hello(called, &bytes, now_ms).unwrap()),
                    Request::Push(bytes) => Response::Receipt(there.push(called, &bytes).unwrap()),
                    Request::Pull(receipt) => Response::Bundle(there.pull(called, receipt.as_deref(), now_ms).unwrap()),
                };
                quiet = if is_idle && matches!(response, Response::Bundle(None)) { quiet } else { 0 };
                here.answered(call, response, now_ms).unwrap();
            }
            Next::Wait(_) if quiet > 2 => return,
            Next::Wait(until) => {
                quiet += 1;
                now_ms = until.unwrap_or(now_ms + 10_000).max(now_ms + 1);
                here.news_there();
                here.news_here();
            }
            Next::Close(mismatch) => panic!("{mismatch}"),
        }
    }
    panic!("a session without an end");
}

/// Exports the events of one store beyond a clock, and imports them into the other.
fn carry(from: &Edge, to: &Edge, since: &Clock, random: &mut Random) -> Counts {
    let mut export = Export::begin(from, Filter::all(), since).unwrap();
    let mut bundles = Vec::new();
    while let Some(bundle) = export.next(from).unwrap() {
        bundles.push(encode_bundle(&bundle, 3));
    }
    // Import the bundles in random order, and one of them twice.
    for at in (1..bundles.len()).rev() {
        bundles.swap(at, random.below(at as u64 + 1) as usize);
    }
    if let Some(first) = bundles.first().cloned() {
        bundles.push(first);
    }
    let origin = Origin { peer: String::new(), accept: Accept::Any };
    let mut sum = Counts::default();
    for bundle in bundles {
        let counts = import_bundle(to, &origin, &bundle, &Edge::limits()).unwrap();
        sum.new += counts.new;
        sum.refused.extend(counts.refused);
    }
    sum
}

fn assert_same(edges: &[&Edge], seed_text: &str) {
    let digests: Vec<_> = edges.iter().map(|edge| edge.digest(None).unwrap()).collect();
    let clocks: Vec<_> = edges.iter().map(|edge| edge.clock()).collect();
    for at in 1..edges.len() {
        assert_eq!(clocks[0], clocks[at], "{seed_text}");
        assert_eq!(digests[0], digests[at], "{seed_text}");
        let rows = |edge: &Edge| edge.view_rows("v", None).unwrap();
        assert_eq!(rows(edges[0]), rows(edges[at]), "{seed_text}");
        assert_eq!(edges[0].view_digest("v").unwrap(), edges[at].view_digest("v").unwrap(), "{seed_text}");
    }
    for edge in edges {
        assert_eq!(edge.view_rows("v", None).unwrap(), specified(edge, "v"), "{seed_text}");
        assert_eq!(edge.check_view("v").unwrap(), Vec::new(), "{seed_text}");
        assert_eq!(edge.verify().unwrap(), Vec::<String>::new(), "{seed_text}");
        assert_eq!(BundleBuffer::waiting(*edge).unwrap(), Clock::new(), "{seed_text}");
    }
}

#[test]
fn sites_that_write_offline_converge_after_syncing() {
    let seed = seed();
    let mut random = Random(seed);
    let directory = tempdir().unwrap();
    let names = ["a", "b", "c"];
    let edges: Vec<Edge> = names.iter().map(|name| create(&directory.path().join(name), name)).collect();
    for edge in &edges {
        edge.create_stream("s", false).unwrap();
        edge.create_view("v", every_fold("s")).unwrap();
    }
    let mut ids: Vec<uuid::Uuid> = Vec::new();
    for _ in 0..12 {
        for edge in &edges {
            for _ in 0..random.below(4) {
                let count = random.below(3) + 1;
                let mut events: Vec<New> = (0..count).map(|_| something(&mut random, "s")).collect();
                // Sometimes use an id that another site also uses.
                if random.percent(15) {
                    events[0].id = Some(uuid::Uuid::from_u128(u128::from(random.below(6))));
                }
                // A site refuses an id that it has already used for other content.
                if let Ok(appended) = edge.append(events, None) {
                    ids.extend(appended.iter().map(|one| one.id));
                }
            }
            if random.percent(25) && !ids.is_empty() {
                // Reverting a missing or already reverted event is refused.
                let id = ids[random.below(ids.len() as u64) as usize];
                let _ = edge.revert("s", &[id]);
            }
        }
        let (one, other) = (random.below(3) as usize, random.below(3) as usize);
        if one != other && random.percent(60) {
            if random.percent(50) {
                meet(&edges[one], &edges[other]);
            } else {
                carry(&edges[one], &edges[other], &Clock::new(), &mut random);
            }
        }
    }
    let all: Vec<&Edge> = edges.iter().collect();
    for _ in 0..2 {
        meet(all[0], all[1]);
        meet(all[1], all[2]);
        carry(all[2], all[0], &all[0].clock(), &mut random);
    }
    assert_same(&all, &format!("GUNDB_SEED={seed}"));
    // The view as of an earlier clock shows what it showed then.
    let clock = (*edges[0].clock()).clone();
    let before = edges[0].view_rows("v", None).unwrap();
    edges[0].append_one(event("s", "Moved", "k0", r#"{"qty": 1000000, "place": "far"}"#)).unwrap();
    assert_ne!(edges[0].view_rows("v", None).unwrap(), before);
    assert_eq!(edges[0].view_at("v", &clock, None).unwrap(), before);
    // The history of a row ends with its current values.
    for row in edges[1].view_rows("v", None).unwrap() {
        let key = row.key[0].to_string();
        let history = edges[1].view_history("v", &key).unwrap();
        assert_eq!(history.last().and_then(|change| change.values.clone()), Some(row.values), "{key}");
    }
    // Rebuilding a view gives the same rows as its incremental maintenance.
    let digest = edges[2].view_digest("v").unwrap();
    edges[2].rebuild_view("v").unwrap();
    assert_eq!(edges[2].view_digest("v").unwrap(), digest);
}

/// A PostgreSQL site that leaves the stream out can say so only by refusing a later call.
#[test]
fn caller_that_has_declared_a_stream_asks_again_before_it_rests() {
    let directory = tempdir().unwrap();
    let [device, hub] = ["device", "hub"].map(|name| create(&directory.path().join(name), name));
    meet(&device, &hub);
    device.create_stream("notes", false).unwrap();
    let mut here = ClientSession::new("hub", configuration(), WireLimits::default());
    let mut there = ServerSession::new("device", configuration(), WireLimits::default());
    here.connected();
    let mut calls = Vec::new();
    while let Next::Call(call, request) = here.next(&device, BEGINNING_MS).unwrap() {
        let (name, response) = match request {
            Request::Hello(bytes) => ("hello", Response::Hello(there.hello(&hub, &bytes, BEGINNING_MS).unwrap())),
            Request::Push(bytes) => ("push", Response::Receipt(there.push(&hub, &bytes).unwrap())),
            Request::Pull(receipt) => {
                ("pull", Response::Bundle(there.pull(&hub, receipt.as_deref(), BEGINNING_MS).unwrap()))
            }
        };
        calls.push(name);
        here.answered(call, response, BEGINNING_MS).unwrap();
    }
    assert!(calls.ends_with(&["push", "pull"]), "{calls:?}");
}

#[test]
fn large_transaction_is_imported_in_parts_and_appears_atomically() {
    let mut random = Random(seed());
    let directory = tempdir().unwrap();
    let (a, b, c) = (
        create(&directory.path().join("a"), "a"),
        create(&directory.path().join("b"), "b"),
        create(&directory.path().join("c"), "c"),
    );
    a.create_stream("s", false).unwrap();
    a.create_stream("t", false).unwrap();
    let large =
        |stream: &str, at: u64| event(stream, "Large", "k", &format!(r#"{{"text": "{at}{}"}}"#, "x".repeat(9_000)));
    let events = (0..200).map(|at| large(if at % 3 == 0 { "t" } else { "s" }, at)).collect();
    a.append(events, None).unwrap();
    a.append_one(event("s", "After", "k", "{}")).unwrap();
    meet(&a, &b);
    let counts = carry(&b, &c, &Clock::new(), &mut random);
    assert!(counts.refused.is_empty(), "{counts:?}");
    assert_eq!(b.clock(), a.clock());
    for edge in [&b, &c] {
        for stream in ["s", "t"] {
            assert_eq!(edge.digest(Some(stream)).unwrap(), a.digest(Some(stream)).unwrap());
        }
        assert!(edge.buffered().unwrap().is_empty());
    }
    let mut export = Export::begin(&a, Filter::all(), &Clock::new()).unwrap();
    let mut parts = 0;
    while let Some(bundle) = export.next(&a).unwrap() {
        parts += usize::from(decode_bundle(&encode_bundle(&bundle, 1), &Edge::limits()).unwrap().part.is_some());
    }
    assert!(parts > 1, "it went whole");
}

#[test]
fn parts_of_two_exports_of_a_transaction_are_not_mixed() {
    let directory = tempdir().unwrap();
    let (a, b) = (create(&directory.path().join("a"), "a"), create(&directory.path().join("b"), "b"));
    let origin = Origin { peer: String::new(), accept: Accept::Any };
    for stream in ["s", "t"] {
        a.create_stream(stream, false).unwrap();
    }
    let export = |since: &Clock, bytes_max: u64| {
        let mut export = Export::begin(&a, Filter::all(), since).unwrap().with_bytes_max(bytes_max);
        std::iter::from_fn(|| export.next(&a).unwrap()).map(|bundle| encode_bundle(&bundle, 1)).collect::<Vec<_>>()
    };
    let import_bundle = |bundle: &Vec<u8>| import_bundle(&b, &origin, bundle, &Edge::limits()).unwrap();
    export(&Clock::new(), 1 << 20).iter().for_each(|bundle| drop(import_bundle(bundle)));
    let since = (*a.clock()).clone();
    let streams = ["s", "t"].into_iter().cycle();
    a.append(streams.take(40).map(|stream| event(stream, "Moved", "k", "{}")).collect(), None).unwrap();
    let (small, large) = (export(&since, 500), export(&since, 1_000));
    assert!(small.len() > large.len() && large.len() > 2, "{} and {} parts", small.len(), large.len());
    // The second small part is lost, and a large one takes its place.
    for part in small.iter().take(1).chain(small.iter().skip(2)).chain(large.get(1)) {
        let counts = import_bundle(part);
        assert_eq!((counts.new, counts.refused.len()), (0, 0), "{counts:?}");
    }
    let new: u64 = large.iter().map(|part| import_bundle(part).new).sum();
    assert_eq!((new, b.digest(Some("s")).unwrap()), (40, a.digest(Some("s")).unwrap()));
    assert!(b.buffered().unwrap().is_empty());
}

#[test]
fn early_bundle_stays_buffered_across_a_restart() {
    let directory = tempdir().unwrap();
    let (a, at_b) = (create(&directory.path().join("a"), "a"), directory.path().join("b"));
    let origin = Origin { peer: String::new(), accept: Accept::Any };
    let b = create(&at_b, "b");
    a.create_stream("s", false).unwrap();
    let next =
        |since: &Clock| encode_bundle(&Export::begin(&a, Filter::all(), since).unwrap().next(&a).unwrap().unwrap(), 1);
    let first = next(&Clock::new());
    let clock = (*a.clock()).clone();
    a.append_one(event("s", "A", "k", "{}")).unwrap();
    let second = next(&clock);
    let early = import_bundle(&b, &origin, &second, &Edge::limits()).unwrap();
    assert_eq!((early.new, early.pending), (0, 1));
    b.close().unwrap();
    let b = open(&at_b);
    let both = import_bundle(&b, &origin, &first, &Edge::limits()).unwrap();
    assert_eq!((both.new, both.pending), (3, 0), "the site's name, the stream, the event");
    assert!(b.clock().iter().any(|dot: Dot| a.clock().covers(&dot)));
    assert_eq!(b.digest(Some("s")).unwrap(), a.digest(Some("s")).unwrap());
    // Truncated bundles are rejected.
    for length in [0, 1, 9, second.len() / 2, second.len() - 1] {
        assert!(import_bundle(&b, &origin, &second[..length], &Edge::limits()).is_err());
    }
}

#[test]
fn buffered_bundle_is_imported_once_a_session_fills_the_gap() {
    let directory = tempdir().unwrap();
    let [a, b, c] = ["a", "b", "c"].map(|name| create(&directory.path().join(name), name));
    a.create_stream("s", false).unwrap();
    a.append_one(event("s", "A", "k", "{}")).unwrap();
    meet(&c, &a);
    let clock = (*a.clock()).clone();
    a.append_one(event("s", "A", "k", "{}")).unwrap();
    let second = Export::begin(&a, Filter::all(), &clock).unwrap().next(&a).unwrap().unwrap();
    let import = Task::Import { sender: None, bundle: encode_bundle(&second, 1) };
    let (_, _, pending, _): (u64, u64, u64, Vec<String>) = import.run(&b).unwrap();
    assert_eq!(pending, 1);
    meet(&b, &c);
    assert_eq!(b.buffered().unwrap().len(), 1, "a session opens nothing");
    Task::RetryPending { accept: false }.run::<u64>(&b).unwrap();
    assert!(b.buffered().unwrap().is_empty());
    assert_eq!(b.digest(Some("s")).unwrap(), a.digest(Some("s")).unwrap());
}

#[test]
fn events_lost_in_a_restore_are_recovered_from_a_peer() {
    let directory = tempdir().unwrap();
    let at_a = directory.path().join("a");
    let (a, b) = (create(&at_a, "a"), create(&directory.path().join("b"), "b"));
    a.create_stream("s", false).unwrap();
    let kept = a.append_one(event("s", "A", "k", r#"{"n": 1}"#)).unwrap();
    a.close().unwrap();
    let backup = std::fs::read(at_a.join("gundb.redb")).unwrap();
    let a = open(&at_a);
    let lost = a.append_one(event("s", "A", "k", r#"{"n": 2}"#)).unwrap();
    meet(&a, &b);
    a.close().unwrap();
    std::fs::write(at_a.join("gundb.redb"), backup).unwrap();
    let a = open(&at_a);
    assert!(a.event(&kept.dot).is_ok() && a.event(&lost.dot).is_err());
    let after = a.append_one(event("s", "A", "k", r#"{"n": 3}"#)).unwrap();
    assert_ne!(after.dot.lane.run(), lost.dot.lane.run());
    meet(&a, &b);
    assert!(a.event(&lost.dot).is_ok(), "its own lost event has come back");
    assert_eq!(a.digest(None).unwrap(), b.digest(None).unwrap());
}

#[test]
fn write_after_a_partial_transaction_sorts_after_its_end_across_a_restart() {
    let directory = tempdir().unwrap();
    let path = directory.path().join("a");
    let edge = create(&path, "a");
    edge.create_stream("s", false).unwrap();
    let mut some = from_ahead("s", 0);
    let ends = Hlc::new(some.transactions[0].ends.millis() + 100_000, 7).unwrap();
    some.transactions[0].ends = ends;
    let origin = Origin { peer: "p".into(), accept: Accept::Any };
    assert!(matches!(Store::apply(&edge, &origin, some).unwrap()[..], [Verdict::Take(_)]));
    drop(edge);
    let edge = Edge::open(&path, Options::default()).unwrap();
    assert!(edge.append_one(event("s", "A", "k", "{}")).unwrap().hlc > ends);
}

#[test]
fn early_events_wait_for_their_time_or_stream_and_are_then_applied() {
    let directory = tempdir().unwrap();
    let edge = create(&directory.path().join("a"), "a");
    let origin = Origin { peer: "p".into(), accept: Accept::Any };
    // Wait for the stream.
    let verdicts = Store::apply(&edge, &origin, from_ahead("later", 0)).unwrap();
    assert!(matches!(verdicts[..], [Verdict::Wait(Wait::Stream(_))]), "{verdicts:?}");
    assert_eq!(edge.pending().unwrap().len(), 1);
    let kinds = || {
        let pending = gundb_node::site::SiteReader::pending(&edge).unwrap();
        pending.into_iter().map(|waiting| waiting.kind).collect::<Vec<_>>()
    };
    assert_eq!(kinds(), ["stream"]);
    edge.create_stream("later", false).unwrap();
    assert_eq!(edge.read_stream("later", &Clock::new(), 9).unwrap().events.len(), 1);
    // Wait for the time, which is slightly more than five minutes ahead.
    edge.create_stream("s", false).unwrap();
    let verdicts = Store::apply(&edge, &origin, from_ahead("s", 305_000)).unwrap();
    assert!(matches!(verdicts[..], [Verdict::Wait(Wait::Time(_))]), "{verdicts:?}");
    let (told, news) = std::sync::mpsc::channel();
    let listener: std::sync::Arc<Listener> = std::sync::Arc::new(move || told.send(()).unwrap_or(()));
    NodeStore::listen(&edge, std::sync::Arc::downgrade(&listener));
    while edge.read_stream("s", &Clock::new(), 9).unwrap().events.is_empty() {
        news.recv_timeout(std::time::Duration::from_secs(20)).expect("it is taken when its time has come");
    }
    // Accepting an event before its time moves the clock, so later events of this site sort after it.
    let far = from_ahead("t", 100_000_000);
    edge.create_stream("t", false).unwrap();
    let stamp = far.transactions[0].greatest_stamp();
    Store::apply(&edge, &origin, far).unwrap();
    assert_eq!(edge.retry_pending(false).unwrap(), 0);
    assert_eq!(kinds(), ["time"]);
    let refused = edge.retry_pending(true).unwrap_err();
    assert!(refused.message.contains("27 hours ahead") && refused.hint.is_some(), "{refused:?}");
    assert_eq!(edge.accept_pending(Some(stamp)).unwrap(), 1);
    assert!(edge.append_one(event("t", "A", "k", "{}")).unwrap().hlc > stamp);
    // Deliver another event under the same dot.
    let again = Store::apply(&edge, &origin, from_ahead("later", 0)).unwrap();
    assert!(matches!(again[..], [Verdict::Refuse(_)]), "another content under its dot is a fork: {again:?}");
    assert_eq!(kinds(), ["fork"]);
    assert_eq!(edge.verify().unwrap(), Vec::<String>::new());
}

#[test]
fn device_can_declare_streams_but_its_other_definitions_are_ignored() {
    let directory = tempdir().unwrap();
    let [device, hub] = ["device", "hub"].map(|name| create(&directory.path().join(name), name));
    hub.create_stream("orders", false).unwrap();
    device.create_stream("diary", true).unwrap();
    device.create_stream("orders", true).unwrap();
    for stream in ["diary", "orders"] {
        device.define_event(stream, "Woke", None).unwrap();
        device.append_one(event(stream, "Woke", "k", "{}")).unwrap();
    }
    meet_who_takes(Accept::Own, &device, &hub);
    assert_eq!(hub.digest(None).unwrap(), device.digest(None).unwrap());
    assert_eq!(hub.pending().unwrap(), []);
    // Neither stream is closed here.
    for stream in ["diary", "orders"] {
        hub.append_one(event(stream, "Slept", "k", "{}")).unwrap();
    }
    assert_eq!(hub.verify().unwrap(), Vec::<String>::new());
}

#[test]
fn courier_with_accept_own_delivers_no_events_of_other_sites() {
    let directory = tempdir().unwrap();
    let [a, b, c] = ["a", "b", "c"].map(|name| create(&directory.path().join(name), name));
    a.create_stream("s", false).unwrap();
    let of_a = a.append_one(event("s", "A", "k", "{}")).unwrap();
    meet(&a, &b);
    let all = Export::begin(&b, Filter::all(), &Clock::new()).unwrap().next(&b).unwrap().unwrap();
    let by = |accept| {
        let origin = Origin { peer: "b".into(), accept };
        import_bundle(&c, &origin, &encode_bundle(&all, 1), &Edge::limits()).unwrap()
    };
    let refused = by(Accept::Own);
    assert!(refused.refused[0].contains("accepts only events that the peer wrote itself"), "{refused:?}");
    assert!((refused.new, refused.pending) == (0, 0) && c.buffered().unwrap().is_empty());
    assert_eq!(by(Accept::Any).refused, Vec::<String>::new());
    assert!(c.event(&of_a.dot).is_ok());
}

#[test]
fn definition_of_an_unknown_type_has_no_effect_and_is_forwarded() {
    let directory = tempdir().unwrap();
    let [relay, far] = ["relay", "far"].map(|name| create(&directory.path().join(name), name));
    relay.create_stream("s", false).unwrap();
    let mut delivery = from_ahead("gundb", 0);
    let mut unknown = delivery.transactions[0].events[0].clone();
    (unknown.kind, unknown.key) = ("TableTracked".into(), Some("s".into()));
    unknown.data = r#"{"closed": true}"#.into();
    let dot = unknown.dot;
    unknown.chain = unknown.chain_after(&gundb_core::Chain::genesis(dot.site, dot.stream, dot.lane));
    delivery.transactions = vec![gundb_core::Transaction::new(unknown.transaction(), vec![unknown.clone()])];
    Store::apply(&relay, &Origin { peer: String::new(), accept: Accept::Any }, delivery).unwrap();
    relay.close().unwrap();
    let relay = support::open(&directory.path().join("relay"));
    support::carry(&relay, &far);
    for edge in [&relay, &far] {
        assert!(edge.read_stream("gundb", &Clock::new(), 99).unwrap().events.contains(&unknown));
        edge.append_one(event("s", "Undefined", "k", "{}")).unwrap();
        assert_eq!(edge.verify().unwrap(), Vec::<String>::new());
    }
}
