//! Retention between edge nodes, with a window of one second.

use super::site::{Site, until};
use super::trust::{enrol, listen, medium, sync};
use crate::support::{carry, create, event, every_fold, open};
use gundb_core::Clock;
use gundb_node::peers::config::Config;
use gundb_node::peers::daemon::Daemon;
use gundb_node::store::NewRetention;
use gundb_node::store::tables::{ANCHOR, SPAN};
use redb::{ReadableDatabase, ReadableTableMetadata};
use serde_json::Value;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;
use tempfile::TempDir;

const RETAIN: [&str; 7] = ["stream", "retain", "readings", "1s", "--kept-by", "hub", "--shrink-views"];

/// Returns the line of a command's output that has this text.
fn line(site: &Site, command: &[&str], text: &str) -> Value {
    let lines = String::from_utf8(site.run(&[&["--json"], command].concat()).stdout).unwrap();
    lines.lines().find(|line| line.contains(text)).map_or(Value::Null, |line| serde_json::from_str(line).unwrap())
}

fn held(site: &Site) -> Value {
    line(site, &["stream", "list"], "readings")["events"].clone()
}

fn health(site: &Site) -> Value {
    line(site, &["health"], r#""check":"retention""#)["status"].clone()
}

/// Waits until a site holds so many events, and checks that they are sound.
fn has(site: &Site, count: usize) {
    until(&format!("{} holds {count} events", site.directory.display()), || held(site) == count);
    assert_eq!(site.says(&["--json", "read", "readings"]).matches(r#""type":"#).count(), count);
    site.says(&["verify"]);
    assert_eq!(site.says(&["--json", "pending"]), "");
}

/// Returns a device that has joined without any stream, and then asked for one of which its hub has dropped events.
pub fn run_into_gap(hub: &Site, address: &str, name: &str) -> Site {
    let device = Site::new(hub.directory.parent().unwrap(), name, &[]);
    device.says(&["peer", "add", hub.directory.file_name().unwrap().to_str().unwrap(), address, "--pull", "none"]);
    device.says(&["join", hub.says(&["invite", name, "--address", address]).trim()]);
    let config = std::fs::read_to_string(device.directory.join("gundb.toml")).unwrap();
    device.configure(&config.replace("\"none\"", "\"*\""));
    hub.says(&["acknowledge"]);
    let output = device.run(&["sync", "--once"]);
    assert!(!output.status.success() && String::from_utf8_lossy(&output.stdout).contains("dropped"), "{output:?}");
    device
}

fn warnings(site: &Site, command: &[&str]) -> String {
    let output = site.run(command);
    assert!(output.status.success(), "{output:?}");
    String::from_utf8(output.stderr).unwrap()
}

#[test]
fn device_starts_at_the_window_of_its_hub_and_shows_that_its_views_are_partial() {
    let root = TempDir::new().unwrap();
    let hub = Site::new(root.path(), "hub", &["readings"]);
    hub.append("readings", 20);
    let (mut daemon, address) = listen(&hub);
    assert!(warnings(&hub, &RETAIN[..4]).contains("for only 1 second"));
    daemon.until_says("old event");
    has(&hub, 1);
    hub.says(&["stream", "retain", "readings", "all"]);
    hub.append("readings", 2);

    let till = Site { directory: root.path().join("till") };
    let said = till.says(&["join", hub.says(&["invite", "till", "--address", &address]).trim()]);
    assert!(said.contains("everything was exchanged; stream readings starts at 20"), "{said}");
    has(&till, 3);
    assert_eq!(line(&till, &["stream", "retention"], "readings")["keep"], Value::Null);
    assert_eq!(health(&till), "OK");

    till.says(&["view", "create", "totals", "readings", r#"{"n": {"fold": "count"}}"#, "--key", "@type"]);
    assert_eq!(line(&till, &["view", "show", "totals"], "Measured")["n"], 2);
    for command in [["view", "show", "totals"].as_slice(), &["view", "list"]] {
        assert!(warnings(&till, command).contains("view \"totals\" is partial"));
    }
    let problem = &line(&till, &["health"], "view_partial")["problems"][0];
    till.says(&Vec::from_iter(problem["steps"][1]["command"].as_str().unwrap().split(' ').skip(1)));
    assert_eq!(health(&till), "OK");
}

#[test]
fn versions_go_on_after_a_drop_until_their_key_is_forgotten() {
    let root = TempDir::new().unwrap();
    let mast = Site::new(root.path(), "mast", &["readings"]);
    let append = |key, version| ["append", "readings", "Measured", "--key", key, "--expected-version", version];
    for (key, version) in [("a", "0"), ("a", "1"), ("b", "0"), ("c", "0"), ("c", "1")] {
        mast.says(&append(key, version));
    }
    mast.says(&RETAIN[..4]);
    until("only the last event is left", || {
        mast.says(&["stream", "create", "readings"]);
        held(&mast) == 1
    });
    mast.says(&["stream", "retain", "readings", "all"]);
    assert!(mast.fails(&append("a", "0")).1.contains("version 2"));
    mast.says(&["forget", "readings", "--key", "b"]);
    for (key, version) in [("a", "2"), ("b", "0"), ("c", "2"), ("new", "0")] {
        mast.says(&append(key, version));
    }
}

#[test]
fn gateway_drops_what_its_keeper_has_and_new_sites_join_without_it() {
    let root = TempDir::new().unwrap();
    let hub = Site::new(root.path(), "hub", &["readings"]);
    let (_hub, of_hub) = listen(&hub);
    let gateway = enrol(&hub, root.path().join("gateway"), "gateway", &of_hub);
    gateway.says(&["view", "create", "totals", "readings", r#"{"n": {"fold": "count"}}"#]);
    gateway.append("readings", 300);
    let early = gateway.clock();
    gateway.says(&["consume", "readings", "alarm"]);
    gateway.append("readings", 10);
    let daemon = gateway.start();
    assert!(gateway.fails(&RETAIN[..6]).1.contains("--shrink-views"));
    gateway.says(&RETAIN);
    has(&gateway, 11);
    gateway.says(&["consume", "readings", "alarm"]);
    has(&gateway, 1);
    has(&hub, 310);
    assert_eq!(gateway.says(&["--json", "view", "show", "totals"]), "");
    gateway.says(&["self-check"]);
    assert!(gateway.fails(&["view", "at", "totals", "--clock", early.trim()]).1.contains("no longer keeps"));
    assert_eq!(line(&gateway, &["stream", "retention"], "readings")["kept_by"], "hub");
    assert_eq!(hub.fails(&["stream", "retain", "readings", "1d", "--kept-by", "gateway"]).0, 5);

    let till = Site { directory: root.path().join("till") };
    let code = hub.says(&["invite", "till", "--address", &of_hub]);
    for keep in ["readings", "readings=0s", "=1d"] {
        assert_eq!(till.fails(&["join", code.trim(), "--keep", keep]).0, 2);
    }
    assert!(!till.directory.exists());
    till.says(&["join", code.trim(), "--keep", "readings=1s"]);
    has(&till, 1);
    let expecting = ["append", "readings", "Measured", "--key", "new", "--expected-version", "0"];
    assert!(till.fails(&expecting).1.contains("does not keep all events"));

    gateway.says(&["stream", "retain", "readings", "all"]);
    gateway.append("readings", 2);
    daemon.stop();
    let (_gateway, of_gateway) = listen(&gateway);
    let late = run_into_gap(&gateway, &of_gateway, "late");
    assert_eq!(health(&late), "CRITICAL");
    for _ in 0..3 {
        assert!(late.fails(&["sync", "--once"]).1.contains("not everything"));
    }
    let _late = late.start();
    late.says(&["stream", "accept-gap", "readings"]);
    has(&late, 3);
    assert_eq!(health(&late), "OK");
    assert_eq!(late.fails(&["stream", "accept-gap", "readings"]).0, 5);
}

#[test]
fn device_without_a_daemon_drops_what_a_stick_has_brought_to_its_keeper() {
    let root = TempDir::new().unwrap();
    let (hub, (_, stick)) = (Site::new(root.path(), "hub", &["readings"]), medium(root.path(), "stick"));
    let ship = enrol(&hub, root.path().join("ship"), "ship", &stick);
    ship.says(&RETAIN);
    ship.append("readings", 4_100);
    until("only the last event is left", || {
        sync(&[&hub, &ship]);
        held(&ship) == 1
    });
    has(&ship, 1);
    assert_eq!(held(&hub), 4_100);
    ship.says(&["compact"]);
    ship.append("readings", 1);
    sync(&[&ship, &hub]);
    assert_eq!(held(&hub), 4_101);
}

/// Waits until old events are overdue at a device, and checks that it keeps all of them for its peer.
fn waits_for_hub(device: &Site, events: usize) {
    until("the peer holds dropping up", || {
        line(device, &["stream", "retention"], "readings")["held_up_by"] == "peer hub"
    });
    // Each command that writes drops all that may go.
    device.says(&["stream", "create", "readings"]);
    assert_eq!(held(device), events);
    assert_eq!(health(device), "WARNING");
}

#[test]
fn device_keeps_old_events_for_a_peer_that_has_never_answered() {
    let root = TempDir::new().unwrap();
    let (_, stick) = medium(root.path(), "stick");
    let [hub, mast, probe] = ["hub", "mast", "probe"].map(|name| Site::new(root.path(), name, &["readings"]));
    mast.says(&["peer", "add", "hub", &stick]);
    mast.says(&["peer", "expect", "hub", "1s"]);
    mast.says(&["peer", "add", "office", &stick, "--push", "invoices"]);
    // This device has its peer in a file that only the exchange reads.
    let elsewhere = root.path().join("probe.toml");
    std::fs::write(&elsewhere, format!("[[peer]]\nname = 'hub'\nurl = '{stick}'")).unwrap();
    probe.says(&["sync", "--once", "--config", elsewhere.to_str().unwrap()]);
    for device in [&mast, &probe] {
        device.says(&RETAIN[..4]);
        device.append("readings", 20);
    }
    waits_for_hub(&mast, 20);
    waits_for_hub(&probe, 20);

    hub.says(&["peer", "add", "mast", &stick]);
    until("only the last event is left", || {
        sync(&[&mast, &hub]);
        held(&mast) == 1
    });
    assert_eq!(held(&hub), 20);
}

#[test]
fn store_without_its_secret_key_drops_nothing() {
    let root = TempDir::new().unwrap();
    let (mast, (stick, _)) = (Site::new(root.path(), "mast", &["readings"]), medium(root.path(), "stick"));
    mast.append("readings", 20);
    mast.says(&["bundle", "export", stick.to_str().unwrap()]);
    let (key, safe) = (mast.directory.join("secret.key"), root.path().join("secret.key"));
    std::fs::rename(&key, &safe).unwrap();
    mast.says(&RETAIN[..4]);
    until("the events are overdue", || health(&mast) == "WARNING");
    mast.says(&["stream", "create", "readings"]);
    assert_eq!(held(&mast), 20);

    std::fs::rename(&safe, &key).unwrap();
    mast.says(&["stream", "create", "readings"]);
    has(&mast, 1);
}

#[test]
fn library_refuses_a_keeper_whose_filters_stop_the_stream() {
    let root = TempDir::new().unwrap();
    let (_, stick) = medium(root.path(), "stick");
    let peer =
        |name| format!("[[peer]]\nname = '{name}'\nurl = '{stick}'\npush = ['alarms']\npull = []\npaused = true");
    let edge = Arc::new(create(&root.path().join("mast"), "mast"));
    std::fs::write(root.path().join("mast/gundb.toml"), peer("hub")).unwrap();
    let mut daemon = Daemon::new(edge.clone(), gundb_node::Edge::limits()).unwrap();
    daemon.apply(Config::parse(&peer("archive"), Path::new("test")).unwrap()).unwrap();
    for keeper in ["hub", "archive"] {
        let retain = |stream: &str| {
            let keep = Some(Duration::from_secs(60));
            let kept_by = Some(keeper.to_owned());
            edge.set_retention(&NewRetention { stream: stream.to_owned(), keep, kept_by, ..Default::default() })
        };
        assert!(retain("readings").unwrap_err().message.contains("does not exchange the stream"));
        retain("alarms").unwrap();
    }
    daemon.stop();
}

#[test]
fn failure_of_upkeep_is_logged_and_kept_until_the_work_succeeds() {
    let root = TempDir::new().unwrap();
    let mast = Site::new(root.path(), "mast", &["readings"]);
    mast.says(&["stream", "retain", "readings", "1d"]);
    let failure = || gundb_node::Edge::open_to_read(&mast.directory, Default::default()).unwrap().upkeep_failure();
    assert_eq!(failure(), None);

    mast.configure("[[peer]");
    let complaint = String::from_utf8(mast.run(&["acknowledge"]).stderr).unwrap();
    assert!(complaint.contains("gundb: cannot drop old events of stream \"readings\": cannot parse"), "{complaint}");
    let first = failure().unwrap();
    assert!(first.task.contains("readings") && first.error.contains("gundb.toml"), "{first:?}");
    assert!(open(&mast.directory).upkeep_failure().is_some());
    assert_eq!(failure().unwrap().since_ms, first.since_ms);

    mast.configure("");
    let worker = || line(&mast, &["health"], r#""check":"worker""#);
    assert_eq!(worker()["problems"][0]["code"], "upkeep_failing");
    mast.says(&["acknowledge"]);
    assert_eq!(failure(), None);
    assert_eq!(worker()["status"], "OK");
}

#[test]
fn order_finishes_at_a_device_that_has_dropped_its_events_and_no_longer_gets_the_stream() {
    let root = TempDir::new().unwrap();
    let (hub, (_, stick)) = (Site::new(root.path(), "hub", &["readings"]), medium(root.path(), "stick"));
    let ship = enrol(&hub, root.path().join("ship"), "ship", &stick);
    ship.says(&RETAIN);
    for (site, key) in [(&hub, "ada"), (&ship, "bob")] {
        site.says(&["forgotten", "after", "0s"]);
        hub.says(&["append", "readings", "Read", "--key", key]);
    }
    until("only the last event is left", || {
        sync(&[&hub, &ship]);
        held(&ship) == 1
    });
    let file = ship.directory.join("gundb.toml");
    let config = std::fs::read_to_string(&file).unwrap();
    let config = Vec::from_iter(config.lines().filter(|line| !line.starts_with("pull"))).join("\n");
    std::fs::write(file, config.replace("[[peer]]", "[[peer]]\npull = [\"other\"]")).unwrap();
    sync(&[&ship, &hub]);
    hub.says(&["forget", "readings", "--key", "ada"]);
    until("both sites are done", || {
        sync(&[&hub, &ship]);
        hub.says(&["--json", "forgotten"]).matches(r#""state":"destroyed""#).count() == 2
    });
    assert_eq!(held(&ship), 1);
}

/// Returns the bytes of a closed store's entries, and the number of its spans.
fn used(store: &Path) -> (u64, u64) {
    let database = redb::Database::open(store.join("gundb.redb")).unwrap();
    let (all, reading) =
        (database.begin_write().unwrap().stats().unwrap().stored_bytes(), database.begin_read().unwrap());
    let anchor = reading.open_table(ANCHOR).unwrap().stats().unwrap().stored_bytes();
    (all - anchor, reading.open_table(SPAN).unwrap().len().unwrap())
}

#[test]
fn store_stops_growing_over_many_windows() {
    const WINDOWS: u64 = 4;
    let (root, streams) = (TempDir::new().unwrap(), ["readings", "alarms"]);
    let [of_hub, of_gateway] = ["hub", "gateway"].map(|name| root.path().join(name));
    let (hub, gateway) = (create(&of_hub, "hub"), create(&of_gateway, "gateway"));
    for stream in streams {
        hub.create_stream(stream, false).unwrap();
        carry(&hub, &gateway);
        let (keep, kept_by) = (Some(Duration::from_secs(1)), Some("hub".to_owned()));
        gateway
            .set_retention(&NewRetention { stream: stream.to_owned(), keep, kept_by, ..Default::default() })
            .unwrap();
    }
    gateway.create_view("totals", every_fold("readings")).unwrap();
    drop((hub, gateway));
    let (id, mut sizes) = (gundb_core::StreamId::of_name("readings"), Vec::new());
    let lanes =
        |store: &gundb_node::Edge| store.clock_at(u64::MAX).unwrap().restrict_to_streams(|other| other == id).len();
    for window in 0..WINDOWS {
        let (hub, gateway) = (open(&of_hub), open(&of_gateway));
        for (from, to) in [(&gateway, &hub), (&hub, &gateway)].repeat(8) {
            let events = (0..20).map(|at| event(streams[at % 2], "Moved", &format!("{window}/{at}"), r#"{"qty": 1}"#));
            from.append(events.collect(), None).unwrap();
            carry(from, to);
        }
        drop((hub, gateway));
        until("each lane has one event", || {
            // Stores that stay open would rest after each upkeep.
            let (hub, gateway) = (open(&of_hub), open(&of_gateway));
            carry(&hub, &gateway);
            streams
                .iter()
                .all(|stream| gateway.read_stream(stream, &Clock::new(), 100).unwrap().events.len() == lanes(&gateway))
        });
        let gateway = open(&of_gateway);
        let last = gateway.last_events(id, None, 10, |_| Ok(true)).unwrap();
        assert!(last.len() as u64 == window + 2 && gateway.clock_at(u64::MAX).unwrap().covers(&last[1].dot));
        assert!(gateway.verify().unwrap().is_empty() && gateway.check_view("totals").unwrap().is_empty());
        gateway.close().unwrap();
        sizes.push(used(&of_gateway));
    }
    // Acknowledgements stay, with their epochs and proofs.
    let ((first, _), (last, spans), (all, _)) = (sizes[0], sizes[sizes.len() - 1], used(&of_hub));
    let ratio = (last + all / WINDOWS) as f64 / (first + all / WINDOWS) as f64;
    println!("with a full window, the last size is {ratio:.3} times the first: {sizes:?}; hub {all}");
    assert!(ratio < 1.25 && spans == WINDOWS + 1);
    let (hub, gateway) = (open(&of_hub), open(&of_gateway));
    let events = hub.last_events(id, None, 1_000, |_| Ok(true)).unwrap();
    let has_epoch = |event: &&gundb_core::Event| {
        gundb_replication::Store::epoch_clock(&gateway, &event.epoch_id()).unwrap().is_some()
    };
    assert!(events.iter().filter(has_epoch).count() < events.len() * 2 / 3);
}
