//! A store whose clock was years ahead: the problem is reported, the store is restamped, and peers accept its events
//! again.

use crate::support::{carry, create, event, every_fold, from_ahead, open, specified};
use gundb_core::sync::message::Accept;
use gundb_core::{Clock, Event};
use gundb_node::store::{Dismissal, Restamped};
use gundb_node::{Edge, Kind};
use gundb_replication::{Origin, Store};
use tempfile::{TempDir, tempdir};

const YEARS_MS: u64 = 4 * 31_557_600_000;

/// Creates a site that has accepted an event from 2030, and has appended events since.
fn led_astray(directory: &TempDir, name: &str) -> Edge {
    let edge = create(&directory.path().join(name), name);
    edge.create_stream("s", false).unwrap();
    edge.create_view("v", every_fold("s")).unwrap();
    edge.append_one(event("s", "Moved", "a", r#"{"qty": 1, "place": "before"}"#)).unwrap();
    let future = from_ahead("s", YEARS_MS);
    let stamp = future.transactions[0].greatest_stamp();
    Store::apply(&edge, &Origin { peer: "p".into(), accept: Accept::Any }, future).unwrap();
    let refused = edge.retry_pending(true).unwrap_err();
    assert_eq!((refused.kind, edge.clock_ahead() < Edge::DRIFT_MAX), (Kind::Differs, true), "nothing has moved");
    assert_eq!(edge.accept_pending(Some(stamp)).unwrap(), 1);
    edge.append(
        vec![event("s", "Moved", "a", r#"{"qty": 2, "place": "x"}"#), event("s", "Moved", "b", r#"{"qty": 4}"#)],
        None,
    )
    .unwrap();
    edge.create_stream("later", false).unwrap();
    edge.append_one(event("later", "A", "k", "{}")).unwrap();
    edge.append_one(event("s", "Taken", "a", r#"{"qty": 1, "place": "y"}"#)).unwrap();
    edge
}

fn said(event: &Event) -> (uuid::Uuid, String, Option<String>, String) {
    (event.id, event.kind.clone(), event.key.clone(), event.data.clone())
}

fn own_events(edge: &Edge) -> Vec<Event> {
    let mut events = edge.read_stream("s", &Clock::new(), 99).unwrap().events;
    events.retain(|event| event.dot.site == edge.site());
    events
}

#[test]
fn restamping_keeps_events_and_views_and_lets_peers_accept_new_writes() {
    let directory = tempdir().unwrap();
    let (edge, hub) = (led_astray(&directory, "edge"), create(&directory.path().join("hub"), "hub"));
    assert!(edge.clock_ahead().as_millis() > u128::from(YEARS_MS) - 60_000);
    let (before, first) = (own_events(&edge), edge.to_restamp().unwrap());
    assert_eq!(first.len(), 3, "streams s and later, and the definition of the latter");
    let read = edge.consume("reader", "s", 99).unwrap();
    edge.consumed("reader", "s", &read.position).unwrap();
    carry(&edge, &hub);
    let waiting = hub.pending().unwrap().len();
    assert!(waiting >= 4, "{waiting}");

    assert_eq!(edge.restamp().unwrap(), Restamped { events: 5, waiting: 1 });
    let after = own_events(&edge);
    assert_eq!(after.iter().map(said).collect::<Vec<_>>(), before.iter().map(said).collect::<Vec<_>>());
    assert_eq!(after[1].xact, after[2].xact, "transactions stay whole");
    assert!(edge.clock_ahead() < Edge::DRIFT_MAX && edge.to_restamp().unwrap().is_empty());
    assert_eq!(edge.view_rows("v", None).unwrap(), specified(&edge, "v"));
    assert_eq!((edge.check_view("v").unwrap(), edge.verify().unwrap()), (Vec::new(), Vec::new()));
    assert!(edge.consume("reader", "s", 99).unwrap().events.is_empty(), "it has had them all");
    assert_eq!(edge.pending().unwrap().len(), 1, "the other site's event waits for its time");

    // Further restamps do nothing, also after the store was reopened.
    assert_eq!(edge.restamp().unwrap(), Restamped::default());
    edge.close().unwrap();
    let edge = open(&directory.path().join("edge"));
    assert_eq!(edge.restamp().unwrap(), Restamped::default());
    assert_eq!(own_events(&edge), after);

    edge.append_one(event("s", "Moved", "b", r#"{"qty": 1}"#)).unwrap();
    edge.create_stream("last", false).unwrap();
    carry(&edge, &hub);
    let at_hub = hub.read_stream("s", &Clock::new(), 99).unwrap().events;
    assert_eq!(at_hub, own_events(&edge));
    assert_eq!(hub.pending().unwrap().len(), waiting, "the old ones");
    assert!(hub.append_one(event("s", "Moved", "h", "{}")).is_ok() && hub.clock_ahead() < Edge::DRIFT_MAX);
}

#[test]
fn only_restamped_events_are_permanently_dismissed_without_force() {
    let directory = tempdir().unwrap();
    let (edge, hub) = (led_astray(&directory, "edge"), create(&directory.path().join("hub"), "hub"));
    let other = create(&directory.path().join("other"), "other");
    carry(&edge, &hub);
    carry(&edge, &other);
    let waiting = hub.pending().unwrap().len() as u64;
    assert_eq!(hub.dismiss_pending(false).unwrap(), Dismissal { transactions: 0, left: waiting });
    // Another peer accepts these events, and so continues to offer them.
    let far = gundb_core::Hlc::MAX;
    assert_eq!(other.accept_pending(Some(far)).unwrap(), waiting);

    edge.restamp().unwrap();
    carry(&edge, &hub);
    // The third site's event has no copy with a new stamp.
    assert_eq!(hub.dismiss_pending(false).unwrap(), Dismissal { transactions: waiting - 1, left: 1 });
    assert_eq!(hub.dismiss_pending(true).unwrap(), Dismissal { transactions: 1, left: 0 });
    let held = hub.clock();
    hub.close().unwrap();
    let hub = open(&directory.path().join("hub"));
    let mut export = gundb_replication::Export::begin(&other, gundb_core::sync::filter::Filter::all(), &held).unwrap();
    let mut refused = Vec::new();
    while let Some(bundle) = export.next(&other).unwrap() {
        let bytes = gundb_core::bundle::encode_bundle(&bundle, 1);
        let origin = Origin { peer: String::new(), accept: Accept::Any };
        refused.extend(gundb_replication::import_bundle(&hub, &origin, &bytes, &Edge::limits()).unwrap().refused);
    }
    assert!(refused.iter().any(|reason| reason.contains("dismissed")), "{refused:?}");
    assert!(hub.pending().unwrap().is_empty());
    assert_eq!(gundb_node::site::SiteReader::pending(&hub).unwrap(), Vec::new(), "nor is it kept as evidence");
}
