//! An exchange that is not complete says so: in the result of a sync, and in the health of both ends.

use super::Store;
use super::world::{SELL, World, has};
use crate::nodes::free_port;
use crate::retention::{dial, site};
use crate::scripted::until;
use gundb_clusters::Session;
use gundb_clusters::daemon::Daemon;
use gundb_clusters::sites::url;

const TRY_AGAIN: &str = "CREATE FUNCTION again() RETURNS trigger LANGUAGE plpgsql AS
                             $$BEGIN RAISE 'not now: %', NEW.key USING ERRCODE = '40001'; END$$;
                         CREATE TRIGGER again AFTER INSERT ON sales FOR EACH ROW EXECUTE FUNCTION again();
                         ALTER TABLE sales ENABLE ALWAYS TRIGGER again";

/// Starts an edge hub with the right time. Returns it with the code for a site.
fn depot_inviting(world: &World, name: &str) -> (Store, Daemon, String) {
    let depot = Store { at: world.path("depot") };
    let address = format!("127.0.0.1:{}", free_port());
    depot.says(&["init", "--name", "depot"]);
    depot.says(&["stream", "create", "sales"]);
    std::fs::write(format!("{}/gundb.toml", depot.at), format!("[listen]\naddress = '{address}'\n")).expect("a file");
    let daemon = Daemon::start(&depot.at, &[]);
    let code = depot.says(&["invite", name, "--address", &format!("grpc://{address}")]);
    (depot, daemon, code.trim().to_owned())
}

/// Checks that the sessions which [`TRY_AGAIN`] ends count as none, until that trigger is gone.
async fn has_no_session_while_its_trigger_fails(site: &Session) {
    until(site, "SELECT bool_or(state = 'waiting' AND last_error LIKE '%40001%') FROM gundb.peer_status").await;
    let next_failure = async || {
        site.run("SELECT gundb.append('prices', 'Set')").await;
        let last = site.value("SELECT max(last_error_at) FROM gundb.peer_status").await;
        until(site, &format!("SELECT bool_or(state = 'waiting' AND last_error_at > '{last}') FROM gundb.peer_status"))
            .await;
        site.value("SELECT since FROM gundb.peer_status WHERE url IS NOT NULL").await
    };
    let since = next_failure().await;
    assert_eq!([next_failure().await, next_failure().await], [since.as_str(); 2]);
    site.run("DROP TRIGGER again ON sales").await;
    until(site, "SELECT state = 'connected' AND last_error IS NULL FROM gundb.peer_status WHERE url IS NOT NULL").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn single_sync_says_at_which_end_events_wait() {
    let world = World::new().await;
    let till = world.enrol("till").await;
    world.hub.run("ALTER TABLE sales ADD CONSTRAINT known CHECK (type = 'Sold')").await;
    world.device(&till, &["append", "sales", "Lost"]);
    has(world.sync(&till), "hub: the peer has stored the events, but some wait there");
    world.hub.run("ALTER TABLE sales DROP CONSTRAINT known").await;
    world.hub.run("SELECT gundb.retry_pending()").await;
    has(world.sync(&till), "hub: everything was exchanged");
    assert_eq!(world.hub.number("SELECT count(*) FROM sales").await, 1);

    world.devices.set_clock(-86_400);
    world.hub.run(SELL).await;
    has(world.sync(&till), "hub: some events of the peer wait here");
}

#[tokio::test(flavor = "multi_thread")]
async fn single_sync_and_daemon_say_that_events_wait_at_an_edge_hub() {
    let world = World::new().await;
    let (at_depot, _depot, code) = depot_inviting(&world, "till");
    world.device("till", &["join", &code]);
    world.device("till", &["append", "sales", "Sold"]);
    has(world.sync("till"), "depot: everything was exchanged");
    world.devices.set_clock(3_600);
    world.device("till", &["append", "sales", "Sold"]);
    has(world.sync("till"), "depot: the peer has stored the events, but some wait there");

    let _till = Daemon::on(&world.devices, &world.path("till"));
    world.until_says("till", &["health"], "some wait there").await;
    has(world.device("till", &["--json", "peer", "list"]), r#""synced":false"#);
    at_depot.says(&["pending", "--accept"]);
    world.device("till", &["peer", "try", "depot"]);
    world.until_says("till", &["--json", "peer", "list"], r#""synced":true"#).await;
    assert!(!world.device("till", &["health"]).contains("some wait there"));
}

#[tokio::test(flavor = "multi_thread")]
async fn stick_confirms_no_event_that_waits_at_the_hub() {
    let world = World::new().await;
    let (stick, hub) = (world.stick(), url(world.server.home(), "postgres", "hub"));
    let code = world.device(&hub, &["invite", "ship", "--address", &stick]);
    let trips = || (0..4).map(|_| (world.sync(&hub), world.sync("ship")).1).collect::<Vec<_>>().remove(3);
    world.sync(&hub);
    world.device("ship", &["join", code.lines().next().expect("a code"), "--address", &stick]);
    has(trips(), "written and confirmed");
    world.hub.run("ALTER TABLE sales ADD CONSTRAINT known CHECK (type = 'Sold')").await;
    world.device("ship", &["append", "sales", "Lost"]);
    has(trips(), "1 bundle not confirmed yet. Everything is written: safe to remove");
}

#[tokio::test(flavor = "multi_thread")]
async fn single_sync_of_a_database_fails_behind_a_gap() {
    let world = World::new().await;
    world.hub.run(&format!("{SELL}; SELECT gundb.set_retention('sales', '1 s')")).await;
    until(&world.hub, "SELECT count(*) = 1 FROM sales").await;
    let (stick, at_ship) = (world.stick(), site(&world.server, "ship").await);
    let [hub, ship] = ["hub", "ship"].map(|name| url(world.server.home(), "postgres", name));
    world.device(&hub, &["peer", "add", "ship", &stick]);
    world.device(&ship, &["peer", "add", "hub", &stick, "--accept", "any"]);
    let trips = || (0..4).map(|_| (world.sync(&hub), world.sync(&ship)).1).collect::<Vec<_>>().remove(3);
    trips();
    until(&at_ship, "SELECT count(*) > 0 FROM gundb.problem WHERE code = 'retention_gap'").await;
    at_ship.run("CREATE ROLE gateway LOGIN; SELECT gundb.grant_gateway('gateway')").await;
    for said in [world.sync(&ship), world.sync(&url(world.server.home(), "gateway", "ship"))] {
        assert!(said.contains("which a peer has dropped") && said.contains("not everything was exchanged"), "{said}");
    }
    at_ship.run("SELECT gundb.accept_gap('sales')").await;
    assert!(!trips().contains("not everything"));
}

#[tokio::test(flavor = "multi_thread")]
async fn first_stick_of_a_hub_that_drops_events_is_no_failure() {
    let world = World::new().await;
    world.hub.run(&format!("{SELL}; SELECT gundb.set_retention('sales', '1 s')")).await;
    until(&world.hub, "SELECT count(*) = 1 FROM sales").await;
    let hub = Store { at: url(world.server.home(), "postgres", "hub") };
    hub.says(&["invite", "ship", "--address", &world.stick()]);
    has(hub.says(&["sync", "--once"]), "later ones go once the device has joined. The rest is written");
    assert_eq!(world.hub.number("SELECT count(*) FROM gundb.problem WHERE message LIKE '%gundb run%'").await, 0);
}

#[tokio::test(flavor = "multi_thread")]
async fn single_sync_says_that_the_hub_lacks_its_own_dropped_events() {
    let world = World::new().await;
    world.hub.run(SELL).await;
    let ship = world.enrol("ship").await;
    world.hub.run("SELECT gundb.grant_peer('gundb_ship', accept => 'any')").await;
    has(world.sync(&ship), "hub: everything was exchanged");
    // The events come back only in a new run, which waits for all writers.
    let writer = world.server.connect("hub").await;
    writer.run("BEGIN; LOCK prices IN ROW EXCLUSIVE MODE").await;
    world.hub.run("SELECT gundb.drop_stream('sales')").await;
    world.hub.run("SELECT gundb.create_stream('sales')").await;
    has(world.sync(&ship), "hub: the peer lacks events that it wrote and has dropped");
    writer.run("COMMIT").await;
    world.until_says(&ship, &["sync", "--once"], "hub: everything was exchanged").await;
    assert_eq!(world.hub.number("SELECT count(*) FROM sales").await, 10);
}

#[tokio::test(flavor = "multi_thread")]
async fn error_of_a_trigger_that_ends_a_session_is_named_at_both_ends_without_its_text() {
    let world = World::new().await;
    let till = world.enrol("till").await;
    world.hub.run(TRY_AGAIN).await;
    world.device(&till, &["append", "sales", "Sold", "--key", "secret"]);
    let said = world.sync(&till);
    assert!(said.contains("a trigger has raised error 40001") && !said.contains("secret"), "{said}");
    until(&world.hub, "SELECT count(*) = 1 FROM gundb.peer_status WHERE last_error LIKE '%again() line 1%'").await;
    assert_eq!(world.hub.number("SELECT count(*) FROM gundb.peer_status s WHERE s::text LIKE '%secret%'").await, 0);
    assert_eq!(world.server.log_count("not now: secret"), 0);
}

#[tokio::test(flavor = "multi_thread")]
async fn sessions_that_fail_after_their_hello_do_not_end_the_time_without_a_session() {
    let world = World::new().await;
    let shop = site(&world.server, "shop").await;
    shop.run(&dial(&world.server, "hub")).await;
    until(&shop, "SELECT gundb.sync_now('hub') AND to_regclass('prices') IS NOT NULL").await;
    shop.run(TRY_AGAIN).await;
    world.hub.run(SELL).await;
    has_no_session_while_its_trigger_fails(&shop).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn failing_sessions_of_a_gateway_do_not_end_the_time_without_a_session() {
    let world = World::new().await;
    let hub = url(world.server.home(), "postgres", "hub");
    let (depot, _depot, code) = depot_inviting(&world, "hub");
    has(world.device(&hub, &["join", &code]), ": everything was exchanged");
    world.hub.run(TRY_AGAIN).await;
    depot.says(&["append", "sales", "Sold"]);
    let _gateway = Daemon::start(&hub, &[]);
    has_no_session_while_its_trigger_fails(&world.hub).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn gateway_says_at_which_end_events_wait() {
    let world = World::new().await;
    let hub = url(world.server.home(), "postgres", "hub");
    let (depot, _depot, code) = depot_inviting(&world, "hub");
    has(world.device(&hub, &["join", &code]), ": everything was exchanged");
    world.hub.run("ALTER TABLE sales ADD CONSTRAINT known CHECK (type = 'Sold')").await;
    depot.says(&["append", "sales", "Lost"]);
    has(world.sync(&hub), "its events wait here");
    world.hub.run("ALTER TABLE sales DROP CONSTRAINT known").await;
    world.hub.run("SELECT gundb.retry_pending()").await;
    has(world.sync(&hub), "depot: everything was exchanged");

    world.machine.set_clock(3_600);
    world.hub.run(SELL).await;
    has(world.sync(&hub), "some wait there");
    until(&world.hub, "SELECT state = 'gone' FROM gundb.peer_status WHERE peer = 'depot'").await;
    has(world.hub.value("SELECT message FROM gundb.check_health('peers')").await, "some wait there");
    let _gateway = Daemon::start(&hub, &[]);
    until(&world.hub, "SELECT count(*) = 1 FROM gundb.problem WHERE code = 'peer_refusal' AND message ~ 'wait there'")
        .await;
    assert_eq!(world.hub.value("SELECT gundb.sync_now('depot', '1 s')").await, "f");
    depot.says(&["pending", "--accept"]);
    until(&world.hub, "SELECT gundb.sync_now('depot')").await;
    assert_eq!(world.problem("peer_refusal").await, "");
}

#[tokio::test(flavor = "multi_thread")]
async fn revoked_site_warns_from_its_first_call_until_it_is_let_in_again() {
    let world = World::new().await;
    let till = world.enrol("till").await;
    let shop = site(&world.server, "shop").await;
    shop.run(&dial(&world.server, "hub")).await;
    until(&shop, "SELECT gundb.sync_now('hub')").await;
    shop.run("SELECT gundb.expect_contact('hub', '7 days')").await;
    world.device(&till, &["peer", "expect", "hub", "7d"]);
    world.hub.run("SELECT gundb.revoke_site('till'), gundb.revoke_site('shop')").await;
    shop.run("SELECT gundb.sync_now('hub', '1 s')").await;
    until(&shop, "SELECT count(*) = 1 FROM gundb.problem WHERE code = 'peer_unreachable' AND message ~ 'revoked'")
        .await;
    world.sync(&till);
    has(world.device(&till, &["--json", "health"]), "peer_refusal");
    let daemon = Daemon::start(&world.path(&till), &[]);
    world.until_says(&till, &["--json", "health"], "peer_unreachable").await;
    let hub = url(world.server.home(), "gundb_till", "hub");
    world.device(&till, &["peer", "move", "hub", &url(world.path("nowhere").as_ref(), "gundb_till", "hub")]);
    world.until_says(&till, &["health"], "nowhere").await;
    daemon.end();
    world.device(&till, &["peer", "move", "hub", &hub]);

    world.hub.run("SELECT gundb.revoke_site('till', undo => true)").await;
    has(world.sync(&till), "hub: everything was exchanged");
    assert!(!world.device(&till, &["--json", "health"]).contains("peer_refusal"));
}

#[tokio::test(flavor = "multi_thread")]
async fn device_that_has_lost_its_key_is_stuck_also_between_its_calls() {
    let world = World::new().await;
    let till = world.enrol("till").await;
    std::fs::remove_file(format!("{}/secret.key", world.path(&till))).expect("its key");
    has(world.sync(&till), "without its key");
    until(&world.hub, "SELECT state = 'gone' FROM gundb.peer_status WHERE peer = 'till'").await;
    let status = "SELECT status, state FROM gundb.site_status WHERE name = 'till'";
    assert_eq!(world.hub.rows(status).await, [["WARNING", "stuck"]]);
    world.enrol("till").await;
    assert_eq!(world.problem("peer_refusal").await, "");
}

#[tokio::test(flavor = "multi_thread")]
async fn join_at_a_database_says_why_it_waits() {
    let world = World::new().await;
    site(&world.server, "shop").await;
    let address = url(world.server.home(), "nobody", "hub").replace("nobody@", "");
    let code = world.hub.value(&format!("SELECT gundb.invite('shop', '{address}')")).await;
    let nowhere = url(world.path("nowhere").as_ref(), "nobody", "hub").replace("nobody@", "");
    let shop = url(world.server.home(), "postgres", "shop");
    let said = world.device(&shop, &["join", &code, "--address", &nowhere, "--timeout", "12"]);
    has(said, "Still trying to reach hub: ");
    has(world.device(&shop, &["join", &code, "--address", &address]), ": everything was exchanged");
}

#[tokio::test(flavor = "multi_thread")]
async fn revoked_database_warns_from_the_first_call_of_its_gateway() {
    let world = World::new().await;
    let hub = url(world.server.home(), "postgres", "hub");
    let (depot, _depot, code) = depot_inviting(&world, "hub");
    has(world.device(&hub, &["join", &code]), ": everything was exchanged");
    world.hub.run("SELECT gundb.expect_contact('depot', '7 days')").await;
    depot.says(&["revoke", "hub"]);
    has(world.sync(&hub), "is revoked");
    has(world.problem("peer_unreachable").await, "is revoked");
    depot.says(&["revoke", "hub", "--undo"]);
    has(world.sync(&hub), ": everything was exchanged");
    assert_eq!(world.problem("peer_unreachable").await, "");
}

#[tokio::test(flavor = "multi_thread")]
async fn both_ends_warn_that_a_stream_which_was_created_again_lacks_its_own_events() {
    let mut world = World::new().await;
    world.hub.run(SELL).await;
    let till = world.enrol("till").await;
    let shop = site(&world.server, "shop").await;
    world.hub.run("SELECT gundb.grant_peer('postgres', accept => 'own')").await;
    shop.run(&dial(&world.server, "hub")).await;
    until(&shop, "SELECT gundb.sync_now('hub')").await;
    world.hub.run("SELECT gundb.drop_stream('sales')").await;
    has(world.warnings("hub", "SELECT gundb.create_stream('sales')"), "lacks the events that it wrote");
    until(&shop, "SELECT gundb.sync_now('hub')").await;
    has(world.warnings("shop", "SELECT gundb.wait_for_flush(gundb.site_clock(), 'hub', '1 min')"), "ones of: sales");

    // The hint's remedy, after a restart.
    world.back_up().await;
    Store { at: url(world.server.home(), "postgres", "hub") }.says(&["bundle", "import", &world.export(&till)]);
    assert_eq!(world.hub.number("SELECT count(*) FROM sales").await, 10);
}

#[tokio::test(flavor = "multi_thread")]
async fn first_sync_brings_the_events_of_a_device_with_a_new_key() {
    let world = World::new().await;
    let (depot, _depot, code) = depot_inviting(&world, "hub");
    let hub = url(world.server.home(), "postgres", "hub");
    world.device(&hub, &["join", &code]);
    let address = world.hub.value("SELECT url FROM gundb.peer").await;
    let join = |name| world.device(name, &["join", depot.says(&["invite", name, "--address", &address]).trim()]);
    join("till");
    join("van");
    world.sync(&hub);
    std::fs::remove_file(format!("{}/secret.key", world.path("till"))).expect("its key");
    world.device("till", &["append", "sales", "Sold"]);
    has(join("till"), ": everything was exchanged");
    for site in ["van", &hub] {
        has(world.sync(site), "depot: everything was exchanged");
        has(world.device(site, &["read", "sales"]), "Sold");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn device_without_a_daemon_warns_of_a_silent_peer() {
    let mut world = World::new().await;
    let (stick, hub) = (world.stick(), url(world.server.home(), "postgres", "hub"));
    let code = world.device(&hub, &["invite", "ship", "--address", &stick]);
    world.sync(&hub);
    world.device("ship", &["join", code.lines().next().expect("a code"), "--address", &stick]);
    world.enrol("till").await;
    world.device("till", &["peer", "expect", "hub", "7d"]);
    let warn =
        |world: &World| ["ship", "till"].map(|at| world.device(at, &["--json", "health"]).contains("peer_silent"));
    assert_eq!(warn(&world), [false; 2]);
    world.pass(31).await;
    // The stick has not been to the hub.
    world.sync("ship");
    assert_eq!(warn(&world), [true; 2]);
    for site in [&hub, "ship", "till"] {
        world.sync(site);
    }
    assert_eq!(warn(&world), [false; 2]);
}

#[tokio::test(flavor = "multi_thread")]
async fn first_stick_brings_the_events_of_a_device_with_a_new_key() {
    let world = World::new().await;
    let till = world.enrol("till").await;
    let (stick, hub) = (world.stick(), url(world.server.home(), "postgres", "hub"));
    let code = world.device(&hub, &["invite", "ship", "--address", &stick]);
    let trip = || (world.sync(&hub), world.sync("ship")).1;
    world.sync(&hub);
    world.device("ship", &["join", code.lines().next().expect("a code"), "--address", &stick]);
    trip();
    std::fs::remove_file(format!("{}/secret.key", world.path(&till))).expect("its key");
    world.device(&till, &["append", "sales", "Sold"]);
    world.enrol("till").await;
    has(trip(), "Everything is written");
    has(world.device("ship", &["read", "sales"]), "Sold");
}
