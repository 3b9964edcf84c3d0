//! The library joins, syncs and runs its exchange, beside a real daemon.

#[path = "../../examples/device.rs"]
mod device;

use std::sync::Arc;
use std::time::Duration;

use gundb_node::{Edge, JoinOptions, Kind, Options, Status};
use tempfile::TempDir;

use super::site::{Daemon, Site, until};
use super::trust::listen;
use crate::support::event;

const TIMEOUT: Duration = Duration::from_secs(30);

/// Returns a hub that listens, and the code for a device.
fn hub(root: &TempDir) -> (Site, Daemon, String) {
    let hub = Site::new(root.path(), "hub", &["readings"]);
    let (daemon, address) = listen(&hub);
    let code = hub.says(&["invite", "fridge", "--address", &address]);
    (hub, daemon, code)
}

fn readings(site: &Site) -> usize {
    site.says(&["--json", "read", "readings"]).matches(r#""type":"Measured""#).count()
}

fn status(edge: &Edge, check: &str) -> Status {
    edge.check_health().unwrap().into_iter().find(|finding| finding.check == check).unwrap().status
}

#[test]
fn example_joins_and_delivers_also_what_it_wrote_without_a_line() {
    assert!(include_str!("../../examples/device.rs").lines().count() <= 40);
    let root = TempDir::new().unwrap();
    let (hub, daemon, code) = hub(&root);
    let store = root.path().join("fridge");
    let findings = device::run(&store, Some(&code)).unwrap();
    assert!(findings.iter().all(|finding| finding.status != Status::Critical), "{findings:?}");
    assert_eq!(readings(&hub), 1);
    daemon.stop();
    device::run(&store, None).unwrap();
    assert_eq!(readings(&hub), 1);
    let _daemon = hub.start();
    device::run(&store, None).unwrap();
    assert_eq!(readings(&hub), 3);
}

#[tokio::test]
async fn exchange_runs_in_the_background_also_inside_a_runtime() {
    let root = TempDir::new().unwrap();
    let (hub, _daemon, code) = hub(&root);
    let fridge = Site { directory: root.path().join("fridge") };
    let edge = Edge::join(&fridge.directory, &code, &JoinOptions::default()).unwrap();
    let exchange = edge.start_exchange().unwrap();
    assert_eq!(status(&edge, "worker"), Status::Ok);
    assert_eq!(edge.start_exchange().err().unwrap().kind, Kind::Busy);
    assert_eq!(edge.sync_once(TIMEOUT).unwrap_err().kind, Kind::Busy);
    edge.append_one(event("readings", "Measured", "door", "{}")).unwrap();
    hub.append("readings", 2);
    until("both have all readings", || readings(&hub) == 3 && readings(&fridge) == 3);
    fridge.says(&["peer", "pause", "hub"]);
    until("the exchange has read its configuration again", || fridge.peer("hub")["now"]["state"] == "paused");
    exchange.stop().unwrap();
    assert_eq!(status(&edge, "worker"), Status::Warning);
    assert_eq!(edge.sync_once(TIMEOUT).unwrap_err().kind, Kind::NotFound);
    fridge.says(&["peer", "resume", "hub"]);
    assert!(edge.sync_once(TIMEOUT).unwrap()[0].is_done);
    Arc::into_inner(edge).unwrap().close().unwrap();
}

#[test]
fn failures_are_errors_with_their_reasons() {
    let root = TempDir::new().unwrap();
    let (hub, daemon, code) = hub(&root);
    let fridge = Site { directory: root.path().join("fridge") };
    assert!(Edge::join(&fridge.directory, "nonsense", &JoinOptions::default()).is_err());
    assert!(!Edge::is_in(&fridge.directory));
    daemon.stop();
    let error = Edge::join(&fridge.directory, &code, &JoinOptions::default()).err().unwrap();
    assert!(error.to_string().starts_with("cannot join hub"), "{error}");
    let daemon = hub.start();
    let edge = Edge::join(&fridge.directory, &code, &JoinOptions::default()).unwrap();
    daemon.stop();
    let error = edge.sync_once(TIMEOUT).unwrap_err();
    assert!(error.to_string().starts_with("cannot sync with hub: "), "{error}");
    let reader = Arc::new(Edge::open_to_read(&fridge.directory, Options::default()).unwrap());
    assert!(reader.start_exchange().is_err());
    fridge.configure("nonsense");
    assert_eq!(edge.start_exchange().err().unwrap().kind, Kind::Invalid);
    fridge.configure("");
    edge.start_exchange().unwrap().stop().unwrap();
}
