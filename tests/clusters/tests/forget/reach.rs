//! Sites that an order does not reach by itself: behind filters, back from a backup, or not joined yet.

use super::disks::gundb;
use crate::scripted::{carry, eventually, until};
use gundb_clusters::sites::url;
use gundb_clusters::{Cluster, Postgres, Session};
use std::path::{Path, PathBuf};
use std::process::Command;

const ANN: &str = r#"INSERT INTO s (type, key, data) VALUES ('Got', 'ann', '{"name": "Ann"}')"#;
const STATES: &str = "SELECT string_agg(site || ' ' || state, ', ' ORDER BY site) FROM gundb.forgotten";

/// A hub with the stream `s`. All sites destroy content at once.
struct Fleet {
    server: Cluster,
    hub: Session,
    directory: tempfile::TempDir,
}

impl Fleet {
    async fn start() -> Fleet {
        let server = Cluster::start(&Postgres::fifteen(), &[("gundb.forget_after", "0")]);
        let hub = server.database("hub").await;
        hub.run("SELECT gundb.set_site_name('hub'), gundb.create_stream('s')").await;
        Fleet { server, hub, directory: tempfile::tempdir().expect("a directory") }
    }

    /// Returns the store of a new device, which dials in as a role of its name.
    async fn device(&self, name: &str, filters: &str) -> PathBuf {
        self.hub.run(&format!("CREATE ROLE {name} LOGIN; SELECT gundb.grant_peer('{name}'{filters})")).await;
        let store = self.directory.path().join(name);
        gundb(&store, &["init", "--name", name]);
        gundb(&store, &["forgotten", "after", "0s"]);
        gundb(&store, &["peer", "add", "hub", &url(self.server.home(), name, "hub")]);
        gundb(&store, &["sync", "--once"]);
        store
    }

    /// Lets devices call the hub until a query there has this result.
    async fn sync_until(&self, devices: &[&Path], query: &str, expected: &str) {
        eventually(async || {
            devices.iter().for_each(|device| drop(gundb(device, &["sync", "--once"])));
            Some(self.hub.value(query).await).filter(|found| found != expected)
        })
        .await;
    }
}

fn write(device: &Path, key: &str, name: &str) {
    gundb(device, &["append", "s", "Got", "--key", key, "--data", &format!(r#"{{"name": "{name}"}}"#)]);
}

fn copy(store: &Path, backup: &Path) {
    assert!(Command::new("cp").arg("-a").args([store, backup]).status().expect("cp").success());
}

fn shows(device: &Path, text: &str) -> bool {
    gundb(device, &["read", "s"]).contains(text)
}

#[tokio::test]
async fn order_reaches_devices_behind_filters_and_tells_nobody_else_the_key() {
    let fleet = Fleet::start().await;
    let hub = &fleet.hub;
    hub.run(ANN).await;
    let (scale, till) = (fleet.device("scale", ", pull => '{}'").await, fleet.device("till", ", pull => '{}'").await);
    let van = fleet.device("van", "").await;
    write(&scale, "ann", "Ann");
    write(&till, "bob", "Bob");
    fleet.sync_until(&[&scale, &till, &van], "SELECT count(*) FROM s", "3").await;
    // The van keeps what it has, and can no longer send what it writes.
    hub.run("SELECT gundb.grant_peer('van', push => '{}', pull => '{}')").await;
    write(&van, "ann", "Anna");
    let id = hub.value("SELECT id FROM gundb.forget('s', 'ann')").await;
    write(&scale, "ann", "Annie");

    let devices = [&*scale, &till, &van];
    fleet.sync_until(&devices, STATES, "hub destroyed, scale destroyed, till destroyed, van destroyed").await;
    assert!(!shows(&scale, "Ann") && !shows(&van, "Ann") && shows(&till, "Bob"));
    let receipt = format!("SELECT site, events, destroyed <= now() FROM gundb.forget_receipt('{id}') ORDER BY 1");
    let lines = [["hub", "3", "t"], ["scale", "2", "t"], ["till", "0", "∅"], ["van", "3", "t"]];
    assert_eq!(hub.rows(&receipt).await, lines);
    assert!(gundb(&van, &["forgotten", "receipt", &id]).contains("destroyed"));

    let telling = r#"SELECT count(*) FROM gundb.definition d WHERE d::text ~* '\mann'
                         OR EXISTS (SELECT FROM s WHERE type = 'Got' AND strpos(d::text, s.id::text) > 0)"#;
    assert_eq!(hub.number(telling).await, 0);
    fleet.sync_until(&devices, r"SELECT count(*) FROM s WHERE s::text ~* '\mann'", "0").await;
    eventually(async || {
        devices.iter().for_each(|device| drop(gundb(device, &["sync", "--once"])));
        devices
            .iter()
            .map(|device| gundb(device, &["forgotten"]))
            .find(|rows| rows.contains("ann") || rows.contains("open"))
    })
    .await;
}

#[tokio::test]
async fn device_that_cannot_know_the_key_is_open_until_its_events_have_come() {
    let fleet = Fleet::start().await;
    let scale = fleet.device("scale", ", push => '{}', pull => '{}'").await;
    write(&scale, "ann", "Ann");
    fleet.hub.run(&format!("{ANN}; SELECT gundb.forget('s', 'ann')")).await;
    let is_unseen = "SELECT state = 'open' AND reason ~ 'have not come here' FROM gundb.forgotten WHERE site = 'scale'";
    fleet.sync_until(&[&scale], is_unseen, "t").await;
    fleet.hub.run("SELECT gundb.grant_peer('scale', pull => '{}')").await;
    fleet.sync_until(&[&scale], STATES, "hub destroyed, scale destroyed").await;
    assert!(!shows(&scale, "Ann"));
}

#[tokio::test]
async fn device_that_may_only_read_cannot_recall_the_events_of_others() {
    let fleet = Fleet::start().await;
    fleet.hub.run(ANN).await;
    let kiosk = fleet.device("kiosk", ", push => '{}'").await;
    gundb(&kiosk, &["forget", "s", "--key", "ann"]);
    eventually(async || {
        gundb(&kiosk, &["sync", "--once"]);
        Some(gundb(&kiosk, &["forgotten"])).filter(|rows| !rows.contains("nor trust its recall"))
    })
    .await;
    assert_eq!(fleet.hub.rows("SELECT key FROM s").await, [["ann"]]);
}

#[tokio::test]
async fn device_from_a_backup_forgets_what_it_writes_after_the_key_is_gone() {
    let fleet = Fleet::start().await;
    fleet.hub.run(ANN).await;
    let (van, backup) = (fleet.device("van", "").await, fleet.directory.path().join("backup"));
    copy(&van, &backup);
    fleet.hub.run("SELECT gundb.forget('s', 'ann')").await;
    let is_done = "SELECT bool_and(state = 'destroyed' AND key IS NULL) FROM gundb.forgotten";
    fleet.sync_until(&[&van], is_done, "t").await;

    write(&backup, "ann", "Anna");
    write(&backup, "bob", "Bob");
    let names = "SELECT string_agg(data->>'name', ' ') FROM s";
    fleet.sync_until(&[&backup], names, "Bob").await;
    fleet.sync_until(&[&backup], is_done, "t").await;
    assert!(!shows(&backup, "Ann"));
}

#[tokio::test]
async fn device_behind_a_filter_that_has_lost_its_events_is_done() {
    let fleet = Fleet::start().await;
    let (scale, backup) = (fleet.device("scale", ", pull => '{}'").await, fleet.directory.path().join("backup"));
    copy(&scale, &backup);
    write(&scale, "ann", "Ann");
    fleet.sync_until(&[&scale], "SELECT count(*) FROM s", "1").await;
    fleet.hub.run("SELECT gundb.forget('s', 'ann')").await;
    fleet.sync_until(&[&backup], STATES, "hub destroyed, scale destroyed").await;
}

#[tokio::test]
async fn site_is_open_while_a_stick_is_under_way_to_a_device_that_has_not_joined() {
    let fleet = Fleet::start().await;
    let (hub, ship) = (PathBuf::from(url(fleet.server.home(), "postgres", "hub")), fleet.directory.path().join("ship"));
    let stick = tempfile::tempdir().expect("a stick");
    let address = format!("file://{}", stick.path().display());
    fleet.hub.run(ANN).await;
    let code = gundb(&hub, &["invite", "ship", "--address", &address]);
    gundb(&hub, &["sync", "--once", "ship"]);
    fleet.hub.run("SELECT gundb.forget('s', 'ann')").await;
    until(&fleet.hub, "SELECT state = 'open' AND reason ~ 'to ship, which has never' FROM gundb.forgotten").await;

    gundb(&ship, &["join", &code, "--address", &address]);
    assert!(shows(&ship, "Ann"));
    gundb(&ship, &["forgotten", "after", "0s"]);
    fleet.sync_until(&[&ship, &hub], STATES, "hub destroyed, ship destroyed").await;
    assert!(!shows(&ship, "Ann"));
}

#[tokio::test]
async fn invited_device_that_only_sends_by_stick_is_awaited_before_its_first_parcel() {
    let fleet = Fleet::start().await;
    let (hub, ship) = (PathBuf::from(url(fleet.server.home(), "postgres", "hub")), fleet.directory.path().join("ship"));
    let stick = tempfile::tempdir().expect("a stick");
    let address = format!("file://{}", stick.path().display());
    fleet.hub.run(ANN).await;
    let code = gundb(&hub, &["invite", "ship", "--address", &address, "--pull", "news"]);
    gundb(&hub, &["sync", "--once", "ship"]);
    gundb(&ship, &["join", &code, "--address", &address]);
    gundb(&ship, &["forgotten", "after", "0s"]);
    write(&ship, "ann", "Anna");

    fleet.hub.run("SELECT gundb.forget('s', 'ann')").await;
    until(&fleet.hub, "SELECT state = 'open' AND reason ~ 'to ship, which has never' FROM gundb.forgotten").await;
    fleet.sync_until(&[&ship, &hub], STATES, "hub destroyed, ship destroyed").await;
    assert!(!shows(&ship, "Ann"));
}

#[tokio::test]
async fn edge_node_waits_for_its_consumer_and_for_a_device_that_only_sends_by_stick() {
    let (directory, stick) = (tempfile::tempdir().expect("a directory"), tempfile::tempdir().expect("a stick"));
    let (depot, ship) = (directory.path().join("depot"), directory.path().join("ship"));
    let address = format!("file://{}", stick.path().display());
    gundb(&depot, &["init", "--name", "depot"]);
    gundb(&depot, &["stream", "create", "s"]);
    gundb(&depot, &["forgotten", "after", "0s"]);
    write(&depot, "ann", "Ann");
    gundb(&depot, &["consume", "s", "letters"]);
    let code = gundb(&depot, &["invite", "ship", "--address", &address, "--pull", "news"]);
    gundb(&depot, &["sync", "--once"]);
    gundb(&depot, &["forget", "s", "--key", "ann"]);
    let lacks = |text: &str| Some(gundb(&depot, &["forgotten"])).filter(|rows| !rows.contains(text));
    eventually(async || lacks("unread by consumer letters")).await;
    gundb(&depot, &["consume", "s", "letters"]);
    eventually(async || lacks("to ship, which has never answered")).await;

    gundb(&ship, &["join", &code, "--address", &address]);
    gundb(&ship, &["forgotten", "after", "0s"]);
    write(&ship, "ann", "Anna");
    eventually(async || {
        [&ship, &depot].iter().for_each(|store| drop(gundb(store, &["sync", "--once"])));
        gundb(&depot, &["consume", "s", "letters"]);
        Some(gundb(&depot, &["forgotten"])).filter(|rows| rows.matches("destroyed").count() != 2)
    })
    .await;
    assert!(!shows(&ship, "Ann") && !shows(&depot, "Ann"));
}

#[tokio::test]
async fn database_behind_a_filter_forgets_and_waits_for_the_word_of_the_hub() {
    let fleet = Fleet::start().await;
    let (hub, branch, away) = (&fleet.hub, fleet.server.database("branch").await, fleet.server.database("away").await);
    away.run("SELECT gundb.set_site_name('away')").await;
    carry(&away, hub).await;
    hub.run("SELECT gundb.grant_peer('postgres', pull => '{}')").await;
    branch.run(&format!("SELECT gundb.set_site_name('branch'), gundb.create_stream('s'); {ANN}")).await;
    branch.run(&format!("SELECT gundb.add_peer('hub', '{}')", url(fleet.server.home(), "postgres", "hub"))).await;
    until(hub, "SELECT count(*) = 1 FROM s").await;
    hub.run("SELECT gundb.forget('s', 'ann')").await;
    until(hub, &format!("SELECT ({STATES}) = 'away open, branch destroyed, hub destroyed'")).await;
    assert_eq!(branch.value(STATES).await, "away open, branch destroyed, hub open");
    hub.run("SELECT gundb.retire_site('away')").await;
    until(&branch, &format!("SELECT ({STATES}) = 'away retired, branch destroyed, hub destroyed'")).await;
    until(&branch, r"SELECT count(*) = 0 FROM s WHERE s::text ~* '\mann'").await;
}

#[tokio::test]
async fn values_that_a_view_cannot_use_stay_out_of_the_log() {
    let fleet = Fleet::start().await;
    fleet.hub.run(r#"SELECT gundb.create_view('v', 's', '{"n": {"fold": "sum", "value": "name"}}')"#).await;
    fleet.hub.run(&ANN.replace("Ann", "Xanthippe")).await;
    fleet.hub.run(r#"SELECT gundb.create_view('w', 's', '{"n": {"fold": "max", "value": "name"}}')"#).await;
    assert_eq!(fleet.hub.number("SELECT count(*) FROM gundb.pending WHERE reason ~ 'Xanthippe'").await, 2);
    assert_eq!(fleet.server.log_count("Xanthippe"), 0);
}

#[tokio::test]
async fn peer_is_open_while_it_waits_for_a_device_that_is_no_member_here() {
    let fleet = Fleet::start().await;
    fleet.hub.run(ANN).await;
    let van = fleet.device("van", "").await;
    let partner = fleet.server.database("partner").await;
    let hub = url(fleet.server.home(), "postgres", "hub");
    fleet.hub.run("SELECT gundb.grant_peer('postgres')").await;
    partner.run("SELECT gundb.set_site_name('partner'), gundb.create_stream('s')").await;
    partner.run(&format!("SELECT gundb.add_peer('hub', '{hub}', accept => 'own')")).await;
    until(&partner, "SELECT count(*) = 1 FROM s").await;
    fleet.hub.run("SELECT gundb.forget('s', 'ann')").await;
    until(
        &partner,
        "SELECT count(*) = 1 FROM gundb.forgotten WHERE state = 'open' AND reason LIKE 'it waits for a site%'",
    )
    .await;
    assert!(shows(&van, "Ann"));
    fleet.sync_until(&[&van], STATES, "hub destroyed, partner destroyed, van destroyed").await;
    until(&partner, &format!("SELECT ({STATES}) = 'hub destroyed, partner destroyed'")).await;
}

#[tokio::test]
async fn stricter_order_warns_while_late_events_of_the_first_can_come() {
    let fleet = Fleet::start().await;
    fleet.hub.run(ANN).await;
    let van = fleet.device("van", "").await;
    let first = fleet.hub.value("SELECT id FROM gundb.forget('s', 'ann', keep => '{name}')").await;
    let warnings = || {
        let stricter = format!("SELECT gundb.forget('s', ids => '{{{first}}}')");
        let output = fleet.server.client("psql").args(["-X", "-d", "hub", "-c", &stricter]).output().expect("psql");
        assert!(output.status.success(), "{output:?}");
        String::from_utf8(output.stderr).expect("text")
    };
    assert!(warnings().contains(&format!("order {first} is still open")));
    fleet.sync_until(&[&van], "SELECT bool_and(state = 'destroyed' AND key IS NULL) FROM gundb.forgotten", "t").await;
    let later = warnings();
    assert!(later.contains("that never came to this site") && !later.contains("still open"), "{later}");
}

#[tokio::test]
async fn stricter_order_takes_the_kept_values_of_events_that_its_site_does_not_hold() {
    let fleet = Fleet::start().await;
    let van = fleet.device("van", "").await;
    gundb(&van, &["append", "s", "Seen", "--key", "bob", "--data", r#"{"name": "Bob", "town": "Ulm"}"#]);
    fleet.sync_until(&[&van], "SELECT count(*) FROM s", "1").await;
    let partner = fleet.server.database("partner").await;
    let hub = url(fleet.server.home(), "postgres", "hub");
    fleet.hub.run("SELECT gundb.grant_peer('postgres', accept => 'any')").await;
    partner.run("SELECT gundb.set_site_name('partner'), gundb.create_stream('s')").await;
    partner.run(&format!("SELECT gundb.add_peer('hub', '{hub}', accept => 'own')")).await;
    let first = fleet.hub.value("SELECT id FROM gundb.forget('s', 'bob', keep => '{town}')").await;
    let with_town = "SELECT count(*) FROM s WHERE data::text LIKE '%Ulm%'";
    until(&partner, &format!("SELECT ({with_town}) = 1")).await;
    partner.run(&format!("SELECT gundb.forget('s', ids => '{{{first}}}')")).await;
    for site in [&partner, &fleet.hub] {
        until(site, &format!("SELECT ({with_town}) = 0")).await;
    }
}

#[tokio::test]
async fn hub_warns_of_a_child_that_a_device_gave_another_parent_after_its_past_was_destroyed() {
    let fleet = Fleet::start().await;
    let hub = &fleet.hub;
    hub.run(
        "CREATE TABLE person (k int PRIMARY KEY); CREATE TABLE visit (k int PRIMARY KEY, person int REFERENCES person)",
    )
    .await;
    hub.run("INSERT INTO person VALUES (1), (2); INSERT INTO visit VALUES (40, 1); SELECT gundb.track_schema()").await;
    let van = fleet.device("van", "").await;
    assert!(
        crate::trust::gundb(&van, &["forgotten", "after", "1h"]).is_ok_and(|said| said.contains("without a warning"))
    );
    gundb(&van, &["forgotten", "after", "7d"]);
    gundb(&van, &["append", "visit", "Updated", "--key", "40", "--data", r#"{"person": 2}"#]);
    hub.run("SELECT gundb.forget_all('1', '{person}')").await;
    until(hub, "SELECT bool_and(state = 'destroyed') FROM gundb.forgotten WHERE site = 'hub'").await;

    let warnings = "SELECT count(*) FROM gundb.problem WHERE steps::text ~ 'restore the order at van'";
    fleet.sync_until(&[&van], warnings, "1").await;
    let id = hub.value("SELECT subject FROM gundb.problem WHERE code = 'order_drops_values'").await;
    gundb(&van, &["forgotten", "restore", &id]);
    fleet.sync_until(&[&van], "SELECT count(*) FROM visit WHERE person = 2", "1").await;
    assert_eq!(hub.number(warnings).await, 0);
}
