//! The problems of edge nodes, as the command line, HTTP, the metrics and the hub get them.

use super::http_client::Till;
use super::site::{Site, until};
use super::trust::{enrol, listen, medium, sync};
use serde_json::{Value, json};
use std::process::Command;
use tempfile::TempDir;

/// Returns the row of a check in `gundb health --json`.
fn row(site: &Site, check: &str) -> Value {
    let lines = String::from_utf8(site.run(&["--json", "health"]).stdout).unwrap();
    lines.lines().map(|line| serde_json::from_str::<Value>(line).unwrap()).find(|row| row["check"] == check).unwrap()
}

fn copy(site: &Site, name: &str) -> Site {
    let copy = Site { directory: site.directory.with_file_name(name) };
    assert!(Command::new("cp").arg("-a").args([&site.directory, &copy.directory]).status().unwrap().success());
    copy
}

#[test]
fn hub_warns_while_a_device_lacks_events_that_were_dropped() {
    let root = TempDir::new().unwrap();
    let hub = Site::new(root.path(), "hub", &["tides"]);
    hub.append("tides", 20);
    let (_hub, address) = listen(&hub);
    hub.says(&["stream", "retain", "tides", "1s"]);
    until("the hub drops events", || hub.says(&["--json", "read", "tides"]).matches("Measured").count() == 1);
    hub.says(&["stream", "retain", "tides", "all"]);
    let buoy = super::retention::run_into_gap(&hub, &address, "buoy");
    let gap = &row(&buoy, "retention")["problems"][0];
    assert_eq!([&gap["code"], &gap["status"], &gap["subject"]], ["retention_gap", "CRITICAL", "tides"]);
    assert!(gap["evidence_ms"].is_u64() && gap["steps"][1]["command"] == "gundb stream accept-gap tides", "{gap}");

    let at_hub = || {
        sync(&[&buoy]);
        row(&hub, "reports")
    };
    until("the hub warns", || at_hub()["problems"][0]["subject"] == "buoy");
    assert!(at_hub()["message"].as_str().unwrap().ends_with("Events are missing that a peer has dropped: tides."));
    buoy.says(&["stream", "accept-gap", "tides"]);
    until("the warning ends", || at_hub()["status"] == "OK");
}

#[test]
fn clone_that_writes_beside_its_original_is_critical() {
    let root = TempDir::new().unwrap();
    let hub = Site::new(root.path(), "hub", &["tides"]);
    let (_hub, address) = listen(&hub);
    let buoy = enrol(&hub, root.path().join("buoy"), "buoy", &address);
    // Without a daemon, a run lasts beyond one command only on a machine with a tmpfs.
    let clone = copy(&buoy, "clone");
    let _daemons = [buoy.start(), clone.start()];
    until("both copies know of the other", || {
        [&buoy, &clone].map(|site| {
            site.append("tides", 1);
            row(site, "copies")["problems"][0]["code"] == "copy_running"
        }) == [true; 2]
    });
}

#[test]
fn restored_device_that_gets_its_lost_events_back_is_no_clone() {
    let root = TempDir::new().unwrap();
    let (hub, (_, stick)) = (Site::new(root.path(), "hub", &["tides"]), medium(root.path(), "stick"));
    let buoy = enrol(&hub, root.path().join("buoy"), "buoy", &stick);
    buoy.append("tides", 1);
    let backup = copy(&buoy, "backup");
    // The lost events are of two runs, of which the second has seen the one in the backup.
    buoy.append("tides", 1);
    let moved = copy(&buoy, "moved");
    moved.append("tides", 1);
    sync(&[&moved, &hub, &moved, &hub]);
    until("the lost events are back", || {
        sync(&[&backup, &hub]);
        assert_eq!(row(&backup, "copies")["status"], "OK");
        backup.says(&["--json", "read", "tides"]).matches("Measured").count() == 3
    });
}

#[test]
fn restored_device_names_the_consumer_whose_work_has_come_back() {
    let root = TempDir::new().unwrap();
    let (hub, (_, stick)) =
        (Site::new(root.path(), "hub", &["tides", "alarms", "notes"]), medium(root.path(), "stick"));
    let buoy = enrol(&hub, root.path().join("buoy"), "buoy", &stick);
    buoy.append("notes", 1);
    buoy.says(&["consume", "notes", "idle"]);
    buoy.says(&["consume", "tides", "siren"]);
    buoy.append("tides", 1);
    let backup = copy(&buoy, "backup");
    buoy.says(&["consume", "tides", "siren"]);
    buoy.append("alarms", 1);
    sync(&[&buoy, &hub, &buoy, &hub]);
    assert_eq!(row(&buoy, "consumers")["status"], "OK");
    // The consumer repeats its work before the first is back.
    backup.says(&["consume", "tides", "siren"]);
    until("the lost events are back", || {
        sync(&[&backup, &hub]);
        backup.says(&["--json", "read", "alarms"]).contains("Measured")
    });
    let problems = row(&backup, "consumers")["problems"].to_string();
    assert!(problems.contains("consumer_work_returned") && problems.contains("siren"), "{problems}");
    assert!(!problems.contains("idle"), "{problems}");
}

#[test]
fn http_and_metrics_have_the_problems_and_call_no_application_a_peer() {
    let till = Till::start();
    till.app.sell("A-1", json!({"qty": "many"}));
    let health = till.app.get("/v1/health");
    let checks = health["checks"].as_array().unwrap();
    let of = |name: &str| checks.iter().find(|row| row["check"] == name).unwrap();
    assert_eq!([&health["status"], &of("pending")["problems"][0]["code"]], ["WARNING", "events_pending"]);
    assert_eq!(of("pending")["what_to_do"], row(&till.site, "pending")["what_to_do"]);
    let unwalked = &of("self_check")["problems"][0];
    assert_eq!([&of("self_check")["status"], &unwalked["status"]], ["OK", "UNKNOWN"]);
    assert!(unwalked["evidence_ms"].is_null(), "{unwalked}");
    till.client("sign", &["--application", "--pull", "stock"]).fails(
        "GET /v1/health",
        Value::Null,
        "403 PERMISSION_DENIED",
    );

    let metrics = till.site.says(&["status", "--prometheus"]);
    assert_eq!(metrics.matches("\ngundb_health_status{").count(), checks.len());
    assert!(
        metrics.contains(r#"check="pending"} 2"#) && metrics.contains(r#"code="events_pending",subject=""} 2"#),
        "{metrics}"
    );
    assert!(!metrics.contains("gundb_peer_"), "{metrics}");
    assert!(till.site.says(&["peer", "list"]).lines().skip(1).all(|line| line.contains(" application ")));
}

#[test]
fn daemon_waits_for_a_store_that_another_program_has_open() {
    use std::io::{BufRead, BufReader};

    let root = TempDir::new().unwrap();
    let till = Site::new(root.path(), "till", &[]);
    let edge = crate::support::open(&till.directory);
    let mut daemon = till.command(&["run"]).stderr(std::process::Stdio::piped()).spawn().unwrap();
    let mut lines = BufReader::new(daemon.stderr.take().unwrap()).lines().map_while(Result::ok);
    let has_waited = lines.any(|line| line.contains("waiting for it"));
    drop(edge);
    let runs = lines.any(|line| line.contains("running"));
    daemon.kill().unwrap();
    daemon.wait().unwrap();
    assert!(has_waited && runs);
}
