//! The channel that two edge stores choose, and what somebody between them can do to it.

use std::collections::BTreeMap;

use gundb_core::apply::Verdict;
use gundb_core::bundle::{WireLimits, credentials_of, decode_hello, encode_hello, with_credentials};
use gundb_core::{Clock, StreamId};
use gundb_node::site::Task;
use gundb_node::site::trust::Trust;
use gundb_node::{Edge, New, Options};
use gundb_replication::replication_set::{Page, Query};
use gundb_replication::session::receiver::{Delivery, Stage};
use gundb_replication::{
    ClientSession, Identity, LinkConfiguration, Next, Origin, Request, Response, ServerSession, SessionError, Store,
    StoreError,
};
use gundb_trust::{OwnKeys, Tool, legacy, tls};
use tempfile::TempDir;

use super::couriers::now_ms;

const LIMITS: WireLimits = WireLimits::for_events_of(1 << 20);

type AnyStore<'a> = &'a dyn Store<Error = StoreError>;

/// A store that speaks as release 0.3.4 does, and lets everybody in.
struct WithoutTls<'a>(AnyStore<'a>);

impl Store for WithoutTls<'_> {
    type Error = StoreError;

    fn identity(&self) -> Result<Identity, StoreError> {
        self.0.identity()
    }

    fn clock(&self) -> Result<Clock, StoreError> {
        self.0.clock()
    }

    fn known_streams(&self) -> Result<BTreeMap<StreamId, String>, StoreError> {
        self.0.known_streams()
    }

    fn read(&self, query: &Query) -> Result<Page, StoreError> {
        self.0.read(query)
    }

    fn apply(&self, origin: &Origin, delivery: Delivery) -> Result<Vec<Verdict>, StoreError> {
        self.0.apply(origin, delivery)
    }

    fn stage(&self, origin: &Origin, stage: Stage) -> Result<(), StoreError> {
        self.0.stage(origin, stage)
    }

    fn next_bundle_number(&self) -> Result<u64, StoreError> {
        self.0.next_bundle_number()
    }

    fn own_keys(&self) -> Result<Option<OwnKeys>, StoreError> {
        self.0.own_keys()
    }
}

fn sites() -> (TempDir, [Edge; 3]) {
    let home = tempfile::tempdir().unwrap();
    let sites = ["trawler", "harbour", "stranger"].map(|name| {
        let edge = Edge::create(&home.path().join(name), name, Options::default()).unwrap();
        edge.create_stream("moves", false).unwrap();
        edge.append_one(New { stream: "moves".into(), kind: "Moved".into(), data: "{}".into(), ..New::default() })
            .unwrap();
        edge
    });
    (home, sites)
}

fn server() -> ServerSession {
    ServerSession::new("client", LinkConfiguration::all(), LIMITS)
}

/// Runs a session until it is idle, and returns the arguments of its calls of `hello`. `tamper` gets each call and each
/// answer, numbered from 0.
fn meet_through(
    dials: AnyStore,
    answers: AnyStore,
    mut tamper: impl FnMut(usize, Option<Vec<u8>>) -> Option<Vec<u8>>,
) -> Result<Vec<Vec<u8>>, SessionError> {
    let mut client = ClientSession::new("server", LinkConfiguration::all(), LIMITS).with_keys(None);
    let (mut server, mut hellos, mut numbers, now_ms) = (server(), Vec::new(), 0.., now_ms());
    let mut carry = |bytes| tamper(numbers.next().unwrap(), bytes);
    client.connected();
    while let Next::Call(call, request) = client.next(dials, now_ms)? {
        let response = match request {
            Request::Hello(bytes) => {
                hellos.push(bytes.clone());
                let answer = server.hello(answers, &carry(Some(bytes)).unwrap_or_default(), now_ms)?;
                Response::Hello(carry(Some(answer)).unwrap_or_default())
            }
            Request::Push(bytes) => {
                let answer = server.push(answers, &carry(Some(bytes)).unwrap_or_default())?;
                Response::Receipt(carry(Some(answer)).unwrap_or_default())
            }
            Request::Pull(bytes) => {
                let answer = server.pull(answers, carry(bytes).as_deref(), now_ms)?;
                Response::Bundle(carry(answer))
            }
        };
        client.receive(dials, call, response, now_ms)?;
    }
    Ok(hellos)
}

fn meet(dials: AnyStore, answers: AnyStore) -> Result<Vec<Vec<u8>>, SessionError> {
    meet_through(dials, answers, |_, bytes| bytes)
}

fn health(edge: &Edge) -> String {
    edge.read_keys(|keys| gundb_trust::finding(keys, &[], &Default::default(), Tool::Shell)).unwrap().message
}

#[track_caller]
fn assert_refused<T>(result: Result<T, SessionError>, reason: &str) {
    let said = result.err().expect("a refusal").to_string();
    assert!(said.contains(reason), "{said}");
}

#[test]
fn sites_speak_tls_after_two_calls_and_later_sessions_hide_their_names() {
    let (_home, [trawler, harbour, _]) = sites();
    assert_eq!(meet(&trawler, &harbour).unwrap().len(), 2);
    assert_eq!(trawler.clock(), harbour.clock());
    let hellos = meet_through(&trawler, &harbour, |_, bytes| {
        let text = String::from_utf8_lossy(bytes.as_deref().expect("even an empty message has bytes"));
        assert!(!text.contains("trawler") && !text.contains("harbour"));
        bytes
    });
    assert!(matches!(hellos.unwrap().as_slice(), [first, _] if tls::begins_handshake(first)));
}

#[test]
fn replayed_hello_has_no_effect_and_learns_nothing() {
    let (_home, [trawler, harbour, stranger]) = sites();
    let recorded = [(); 2].map(|()| meet(&trawler, &harbour).unwrap());
    Task::RevokeSite { name: "trawler".to_owned(), undo: false }.run::<Vec<String>>(&harbour).unwrap();
    for (hellos, site) in recorded.iter().flat_map(|hellos| [(hellos, &harbour), (hellos, &stranger)]) {
        let mut server = server();
        assert!(tls::begins_handshake(&server.hello(site, &hellos[0], now_ms()).unwrap()));
        assert_refused(server.pull(site, None, now_ms()), "no session");
        assert_refused(server.hello(site, &hellos[1], now_ms()), "the TLS handshake of the session failed");
    }
    assert_eq!(stranger.sites().unwrap().len(), 1, "no key was pinned");
}

#[test]
fn old_peer_is_named_until_it_speaks_tls_and_then_cannot_go_back() {
    let (_home, [trawler, harbour, stranger]) = sites();
    assert_eq!(meet(&WithoutTls(&trawler), &harbour).unwrap().len(), 1);
    assert_eq!(meet(&harbour, &WithoutTls(&stranger)).unwrap().len(), 1);
    assert_eq!(harbour.clock(), stranger.clock());
    assert!(health(&harbour).contains("sessions use the encryption of 0.3, not TLS: stranger, trawler."));
    meet(&trawler, &harbour).unwrap();
    meet(&harbour, &stranger).unwrap();
    // A site declares that it signs with its next event.
    assert_eq!(health(&harbour), "Events of these sites come unsigned: stranger, trawler.");
    assert_refused(meet(&WithoutTls(&trawler), &harbour), "has used TLS before");
    assert_refused(meet(&harbour, &WithoutTls(&stranger)), "not from gundb");
    harbour.reset_peer("server").unwrap();
    assert_refused(meet(&harbour, &WithoutTls(&stranger)), "has used TLS before");
}

#[test]
fn updated_sites_cannot_be_talked_out_of_tls() {
    let (_home, [trawler, harbour, _]) = sites();
    let old_offer = meet(&WithoutTls(&trawler), &harbour).unwrap().remove(0);
    meet(&trawler, &WithoutTls(&harbour)).unwrap();
    let replace = |at, by: &dyn Fn(&[u8]) -> Vec<u8>| {
        meet_through(&trawler, &harbour, |number, bytes| if number == at { bytes.as_deref().map(by) } else { bytes })
    };
    let unsigned = |offer: &[u8]| encode_hello(&decode_hello(offer, &LIMITS).unwrap());
    let without_client_hello = |offer: &[u8]| {
        // The field is the last one, and has three bytes for its number and its length.
        let field_bytes = 3 + legacy::verify_offer(offer, &LIMITS).unwrap().unwrap().client_hello.len();
        let (_, credentials) = credentials_of(offer, &LIMITS).unwrap().unwrap();
        with_credentials(&unsigned(offer), |_| credentials[..credentials.len() - field_bytes].to_vec()).unwrap()
    };
    let clear_answer = |_: &[u8]| encode_hello(&LinkConfiguration::all().hello(&harbour, now_ms()).unwrap());
    assert_refused(replace(0, &unsigned), "has not proven its key");
    assert_refused(replace(0, &without_client_hello), "the signature is not valid");
    assert_refused(replace(0, &|_| old_offer.clone()), "the signature is not valid");
    assert_refused(replace(1, &clear_answer), "has not proven its key");
    assert_refused(replace(3, &clear_answer), "the TLS handshake of the session failed");
    meet(&trawler, &harbour).unwrap();
    assert_refused(replace(1, &clear_answer), "has used TLS before");
}

#[test]
fn any_message_that_is_altered_or_emptied_ends_the_session() {
    let altered = |mut bytes: Vec<u8>| {
        *bytes.last_mut()? ^= 1;
        Some(bytes)
    };
    for tamper in [altered, |_| None] {
        for at in 0.. {
            let ((_home, [trawler, harbour, _]), mut count) = (sites(), 0);
            let met = meet_through(&trawler, &harbour, |number, bytes| {
                count += 1;
                if number == at { bytes.and_then(tamper) } else { bytes }
            });
            if met.is_ok() {
                assert!(count == at && count >= 10, "message {at} of {count} went unnoticed");
                break;
            }
        }
    }
}

#[test]
fn site_with_another_key_at_the_address_gets_no_events() {
    let (_home, [trawler, harbour, stranger]) = sites();
    meet(&trawler, &harbour).unwrap();
    assert_refused(meet(&trawler, &stranger), "but the answer is from");
    assert!(stranger.clock().iter().all(|dot| dot.site == stranger.site()));
}
