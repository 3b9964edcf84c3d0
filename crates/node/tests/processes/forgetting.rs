//! Orders to forget that meet an unknown upcast, a restore, or a transaction that has partly arrived.

use super::site::Site;
use super::trust::{medium, sync};
use crate::support::{self, event, open};
use gundb_core::Clock;
use gundb_core::forget::restored_id;
use gundb_core::sync::{message::Accept, transfer::Partial};
use gundb_node::store::tables::PART;
use gundb_replication::session::receiver::Stage;
use gundb_replication::{Origin, Store};
use redb::{ReadableDatabase, ReadableTableMetadata};
use tempfile::TempDir;

const WARNING: &str = "drops values that it was meant to keep";

fn carry(from: &Site, to: &Site) {
    let bundles = TempDir::new().unwrap();
    from.says(&["bundle", "export", bundles.path().to_str().unwrap()]);
    for bundle in std::fs::read_dir(bundles.path()).unwrap() {
        to.says(&["bundle", "import", bundle.unwrap().path().to_str().unwrap()]);
    }
}

/// Returns the id of the order.
fn forget(site: &Site, target: &[&str]) -> String {
    site.says(&[&["forget", "moves"], target].concat()).split_whitespace().last().unwrap().to_owned()
}

fn health(site: &Site) -> String {
    String::from_utf8(site.run(&["health"]).stdout).unwrap()
}

#[test]
fn order_that_drops_a_moved_value_is_reported_until_it_is_restored() {
    for (rule, old, new, keep, warns) in [
        (r#"[{"rename": "qty", "to": "n"}]"#, r#"{"qty": 1}"#, r#"{"n": 77}"#, "qty", true),
        (r#"[{"move": "sale.qty", "to": "n"}]"#, r#"{"sale": {"qty": 1}}"#, r#"{"n": 77}"#, "sale", true),
        (r#"[{"rename": "who", "to": "name"}]"#, r#"{"qty": 1}"#, r#"{"qty": 77, "name": "Ann"}"#, "qty", false),
    ] {
        let root = TempDir::new().unwrap();
        let [van, till] = ["van", "till"].map(|name| Site::new(root.path(), name, &["moves"]));
        van.says(&["event", "upcast", "moves", "Sold", "2", rule]);
        van.says(&["append", "moves", "Sold", "--key", "c7", "--data", new]);
        till.says(&["append", "moves", "Sold", "--key", "c7", "--data", old]);
        let ordered = till.says(&["forget", "moves", "--key", "c7", "--keep", keep]);
        let order = ordered.split_whitespace().last().unwrap();
        carry(&till, &van);
        let found = health(&van);
        assert_eq!(found.contains(WARNING), warns, "{rule}: {found}");
        assert_eq!(found.contains(&format!("gundb forgotten restore {order}")), warns, "{rule}: {found}");
        van.says(&["forgotten", "restore", order]);
        assert!(!health(&van).contains(WARNING) && van.says(&["read", "moves"]).contains("77"), "{rule}");
    }
}

const ID: &str = "11111111-1111-7111-8111-000000000001";

#[test]
fn devices_that_hold_one_late_id_need_no_approval() {
    let root = TempDir::new().unwrap();
    let hub = Site::new(root.path(), "hub", &["moves"]);
    let [van, till] = ["van", "till"].map(|name| {
        let (_, stick) = medium(root.path(), &format!("stick-{name}"));
        let code = hub.says(&["invite", name, "--address", &stick]);
        sync(&[&hub]);
        let device = Site { directory: root.path().join(name) };
        device.says(&["join", code.trim(), "--address", &stick]);
        device.says(&["append", "moves", "Sold", "--key", "c7", "--id", ID]);
        device
    });
    hub.says(&["forgotten", "after", "0s"]);
    hub.says(&["forget", "moves", "--key", "c7"]);
    sync(&[&hub, &van, &till].repeat(4));
    let states = hub.says(&["forgotten"]);
    assert!(states.contains("destroyed") && !states.contains("stopped"), "{states}");
}

#[test]
fn order_of_a_device_stays_stopped_although_a_site_behind_its_peer_repeats_it() {
    let root = TempDir::new().unwrap();
    let [hub, clinic] = ["hub", "clinic"].map(|name| Site::new(root.path(), name, &["moves"]));
    hub.says(&["append", "moves", "Sold", "--key", "c7", "--data", r#"{"name": "Ann"}"#]);
    carry(&hub, &clinic);
    let (_, stick) = medium(root.path(), "stick");
    let code = clinic.says(&["invite", "tablet", "--address", &stick]);
    sync(&[&clinic]);
    let tablet = Site { directory: root.path().join("tablet") };
    tablet.says(&["join", code.trim(), "--address", &stick]);
    sync(&[&clinic, &tablet].repeat(2));
    let order = tablet.says(&["forget", "moves", "--key", "c7"]).split_whitespace().last().unwrap().to_owned();
    sync(&[&tablet, &clinic]);
    for site in [&hub, &clinic] {
        site.says(&["forgotten", "after", "0s"]);
    }
    carry(&clinic, &hub);
    carry(&hub, &clinic);
    assert!(health(&clinic).contains("CRITICAL"), "{}", health(&clinic));
    clinic.says(&["forgotten", "restore", &order]);
    carry(&clinic, &hub);
    assert!(hub.says(&["read", "moves"]).contains("Ann"));
}

#[test]
fn restore_relies_on_nothing_that_the_author_of_an_untrusted_order_has_written() {
    for is_reverted in [false, true] {
        let root = TempDir::new().unwrap();
        let clinic = Site::new(root.path(), "clinic", &["moves"]);
        clinic.says(&["append", "moves", "Sold", "--key", "c7", "--id", ID, "--data", r#"{"name": "Ann"}"#]);
        let (_, stick) = medium(root.path(), "stick");
        let code = clinic.says(&["invite", "tablet", "--address", &stick]);
        sync(&[&clinic]);
        let tablet = Site { directory: root.path().join("tablet") };
        tablet.says(&["join", code.trim(), "--address", &stick]);
        sync(&[&clinic, &tablet].repeat(2));
        if is_reverted {
            tablet.says(&["revert", "moves", ID]);
        }
        let order = forget(&tablet, &["--key", "c7"]);
        if !is_reverted {
            tablet.says(&["forgotten", "restore", &order]);
            forget(&tablet, &["--ids", &restored_id(&ID.parse().unwrap()).to_string()]);
        }
        sync(&[&tablet, &clinic]);
        assert!(!clinic.says(&["read", "moves"]).contains("Ann"));
        for _ in 0..2 {
            clinic.says(&["forgotten", "restore", &order]);
            assert_eq!(clinic.says(&["read", "moves"]).matches("Ann").count(), 1);
        }
    }
}

#[test]
fn id_of_a_restored_event_stands_for_its_copy_too() {
    let root = TempDir::new().unwrap();
    let van = Site::new(root.path(), "van", &["moves"]);
    let file = root.path().join("sales.jsonl");
    let line = format!(r#"{{"id": "{ID}", "type": "Sold", "key": "c7", "data": {{"name": "Ann"}}}}"#);
    std::fs::write(&file, line).unwrap();
    let import = || String::from_utf8(van.run(&["append", "moves", "--lines", file.to_str().unwrap()]).stderr).unwrap();
    import();
    van.says(&["forgotten", "restore", &forget(&van, &["--key", "c7"])]);
    assert!(van.says(&["read", "moves"]).contains("Ann") && !import().contains("reverted"));
    forget(&van, &["--ids", ID]);
    assert!(!van.says(&["read", "moves"]).contains("Ann"));
}

#[test]
fn revert_of_a_late_event_is_forgotten_with_it() {
    let root = TempDir::new().unwrap();
    let [van, till] = ["van", "till"].map(|name| Site::new(root.path(), name, &["moves"]));
    van.says(&["append", "moves", "Sold", "--key", "c7"]);
    carry(&van, &till);
    van.says(&["append", "moves", "Sold", "--key", "c7", "--id", ID]);
    till.says(&["forget", "moves", "--key", "c7"]);
    carry(&van, &till);
    till.says(&["revert", "moves", ID]);
    till.says(&["append", "moves", "Returned", "--key", "c7"]);
    carry(&till, &van);
    carry(&van, &till);
    let left = till.says(&["read", "moves", "--key", "c7"]);
    assert!(left.lines().count() == 1 && left.contains("Returned"), "{left}");
}

#[test]
fn restore_follows_a_revert_that_comes_late() {
    let root = TempDir::new().unwrap();
    let [van, till] = ["van", "till"].map(|name| Site::new(root.path(), name, &["moves"]));
    van.says(&["view", "define", "sold", "SELECT count(*) AS n FROM moves WHERE type = 'Sold'"]);
    van.says(&["append", "moves", "Sold", "--key", "c7"]);
    van.says(&["append", "moves", "Sold", "--key", "c7", "--id", ID]);
    carry(&van, &till);
    van.says(&["revert", "moves", ID]);
    let order = till.says(&["forget", "moves", "--key", "c7"]).split_whitespace().last().unwrap().to_owned();
    till.says(&["forgotten", "restore", &order]);
    carry(&till, &van);
    van.says(&["forgotten", "after", "0s"]);
    assert!(health(&van).contains("not with all events"), "{}", health(&van));
    van.says(&["forgotten", "restore", &order]);
    assert_eq!(van.says(&["--json", "view", "show", "sold"]).trim(), r#"{"n": 1}"#);
}

#[test]
fn restore_warns_if_it_makes_concurrent_events_successive() {
    for is_concurrent in [true, false] {
        let root = TempDir::new().unwrap();
        let [van, till] = ["van", "till"].map(|name| Site::new(root.path(), name, &["moves"]));
        van.says(&["append", "moves", "Sold", "--key", "c7", "--id", ID]);
        if !is_concurrent {
            carry(&van, &till);
        }
        till.says(&["append", "moves", "Sold", "--key", "c7"]);
        till.says(&["append", "moves", "Sold", "--key", "c7"]);
        carry(&van, &till);
        let order = till.says(&["forget", "moves", "--key", "c7"]).split_whitespace().last().unwrap().to_owned();
        let said = String::from_utf8(till.run(&["forgotten", "restore", &order]).stderr).unwrap();
        assert_eq!(said.contains(ID) && said.contains("were concurrent"), is_concurrent, "{said}");
    }
}

#[test]
fn order_warns_if_it_takes_an_event_of_another_key() {
    let root = TempDir::new().unwrap();
    let [van, till] = ["van", "till"].map(|name| Site::new(root.path(), name, &["moves"]));
    van.says(&["append", "moves", "Sold", "--key", "c7", "--id", ID]);
    till.says(&["append", "moves", "Sold", "--key", "c8", "--id", ID]);
    carry(&van, &till);
    let said = String::from_utf8(till.run(&["forget", "moves", "--key", "c7"]).stderr).unwrap();
    assert!(said.contains(&format!("another key has the id {ID}")), "{said}");
}

#[test]
fn restored_order_is_not_listed_as_destroyed() {
    let root = TempDir::new().unwrap();
    let van = Site::new(root.path(), "van", &["moves"]);
    van.says(&["append", "moves", "Sold", "--key", "c7", "--data", r#"{"name": "Ann"}"#]);
    let forget = || van.says(&["forget", "moves", "--key", "c7"]).split_whitespace().last().unwrap().to_owned();
    let states = |command: &[&str]| -> Vec<serde_json::Value> {
        let lines = van.says(&[&["--json", "forgotten"], command].concat());
        lines.lines().map(|line| serde_json::from_str::<serde_json::Value>(line).unwrap()["state"].clone()).collect()
    };
    let wrong = forget();
    van.says(&["forgotten", "restore", &wrong]);
    van.says(&["forgotten", "after", "0s"]);
    assert_eq!(states(&["receipt", &wrong]), ["restored"]);
    forget();
    assert_eq!(states(&[]), ["restored", "destroyed"]);
}

#[test]
fn order_is_not_done_while_parts_of_a_transaction_may_have_its_key() {
    let root = TempDir::new().unwrap();
    let [van, till] = ["van", "till"].map(|name| Site::new(root.path(), name, &["moves", "notes"]));
    let events = {
        let edge = open(&till.directory);
        edge.append(vec![event("moves", "Sold", "c7", r#"{"name": "Ann"}"#); 2], None).unwrap();
        edge.read_stream("moves", &Clock::new(), 2).unwrap().events
    };
    let (first, transaction) = (events[0].clone(), events[0].transaction());
    let content = Clock::from_iter([first.dot]);
    let partial = Partial { transaction, ends: events[1].hlc, parts: 1, events: 1, content };
    let stage = Stage { transaction, index: 0, events: vec![first], epochs: vec![], signatures: vec![], partial };
    let receive = |peer: &str| {
        open(&van.directory).stage(&Origin { peer: peer.to_owned(), accept: Accept::Any }, stage.clone()).unwrap();
    };
    van.says(&["peer", "add", "relay", "grpc://127.0.0.1:1"]);
    receive("relay");
    van.says(&["peer", "drop", "relay"]);
    assert_eq!(open(&van.directory).transfers("relay").unwrap(), Some(Default::default()));
    receive("till");

    van.says(&["forgotten", "after", "0s"]);
    for stream in ["moves", "notes"] {
        van.says(&["append", stream, "Sold", "--key", "c7"]);
        van.says(&["forget", stream, "--key", "c7"]);
    }
    let own = |stream: &str| {
        let rows = van.says(&["--json", "forgotten"]);
        let mut rows = rows.lines().map(|line| serde_json::from_str::<serde_json::Value>(line).unwrap());
        let row = rows.find(|row| row["site"] == "van" && row["stream"] == stream).unwrap();
        format!("{} {}", row["state"], row["reason"])
    };
    assert!(own("moves").starts_with(r#""hidden" "a transaction of the stream has partly"#), "{}", own("moves"));
    assert!(own("notes").starts_with(r#""destroyed""#), "{}", own("notes"));

    // The transaction comes another way, so no session will finish the parts.
    support::carry(&open(&till.directory), &open(&van.directory));
    assert!(!own("moves").contains("partly"), "{}", own("moves"));
    let database = redb::ReadOnlyDatabase::open(van.directory.join("gundb.redb")).unwrap();
    assert!(database.begin_read().unwrap().open_table(PART).unwrap().is_empty().unwrap());
}
