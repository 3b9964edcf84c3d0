//! A hub and its devices over faked days, with restores. `crates/sim/tests/timers.rs` has the rules of the gate.

use super::Store;
use super::world::{SELL, World, has};
use crate::retention::{dial, site};
use crate::scripted::{eventually, until};
use gundb_clusters::Stop;
use gundb_clusters::sites::url;

#[tokio::test(flavor = "multi_thread")]
async fn slip_and_restore_delete_nothing_until_the_announced_deletion_is_approved() {
    let mut world = World::new().await;
    world.hub.run(SELL).await;
    world.pass(3).await;
    has(world.warnings("hub", "SELECT gundb.set_retention('sales', '90')"), "for only 90 seconds");
    has(world.problem("deletion_announced").await, "9 events of stream sales");
    let backup = world.back_up().await;
    world.pass(1).await;
    until(&world.hub, "SELECT count(*) = 1 FROM sales").await;

    world.restore(backup).await;
    until(&world.hub, "SELECT message LIKE '9 events%was restored%' FROM gundb.check_health('retention')").await;
    assert_eq!(world.hub.number("SELECT count(*) FROM sales").await, 10);
    has(
        Store { at: url(world.server.home(), "postgres", "hub") }.says(&["stream", "approve-deletion", "sales"]),
        "9 old events",
    );
    until(&world.hub, "SELECT count(*) = 1 FROM sales").await;
    assert!(world.server.log_count("deleted 9 old events of stream \"sales\"") > 0);
}

#[tokio::test(flavor = "multi_thread")]
async fn checks_before_wiping_a_keeper_tell_of_the_events_that_only_it_holds() {
    let world = World::new().await;
    let shop = site(&world.server, "shop").await;
    world.hub.run(&format!("{SELL}; {}", dial(&world.server, "shop"))).await;
    until(&world.hub, "SELECT gundb.sync_now('shop')").await;
    let flush = "SELECT gundb.wait_for_flush(gundb.site_clock(), 'shop', '1 min')";
    assert_eq!(world.warnings("hub", flush), "");
    shop.run("SELECT gundb.set_retention('sales', '1 s', 'hub')").await;
    until(&shop, "SELECT count(*) = 1 FROM sales").await;
    assert_eq!(world.warnings("shop", "SELECT gundb.create_consumer('late', 'sales', start => 'end')"), "");
    has(world.warnings("shop", "SELECT gundb.seek_consumer('late', 'beginning')"), "only the events that this site");
    has(world.warnings("shop", "SELECT gundb.create_consumer('all')"), "only the events that this site");
    shop.run("SELECT gundb.drop_consumer('late'), gundb.drop_consumer('all')").await;
    has(world.warnings("hub", flush), "may have dropped old ones of: sales");
    let compared = "SELECT result, common, only_here, only_there FROM gundb.compare('shop') WHERE name = 'sales'";
    assert_eq!(world.hub.rows(compared).await, [["dropped", "1", "9", "0"]]);
    world.hub.run("SELECT gundb.pause_peer('shop')").await;
    let compare = || {
        let [hub, shop] = ["hub", "shop"].map(|name| url(world.server.home(), "postgres", name));
        let output = Store { at: hub }.command(&["compare", &shop]).output().expect("it runs");
        String::from_utf8([output.stdout, output.stderr].concat()).expect("text")
    };
    has(compare(), "old events were dropped there");
    shop.run("SELECT gundb.append('prices', 'Set')").await;
    has(compare(), "old events were dropped there");
    has(world.warnings("shop", "SELECT gundb.retire_site('hub')"), "only known holder of the old events of: sales");
}

#[tokio::test(flavor = "multi_thread")]
async fn restored_hub_warns_of_the_events_of_a_broken_till_and_collects_those_that_it_could_send() {
    let mut world = World::new().await;
    let [broken, stolen, till] = [world.enrol("broken").await, world.enrol("stolen").await, world.enrol("till").await];
    let backup = world.back_up().await;
    for (device, stream) in [(&broken, "sales"), (&broken, "prices"), (&stolen, "sales")] {
        world.device(device, &["append", stream, "Noted", "--key", device]);
        has(world.sync(device), "everything was exchanged");
    }
    world.sync(&till);
    world.restore(backup).await;
    assert_eq!(world.warnings("hub", "SELECT gundb.grant_peer('gundb_broken', push => '{sales}')"), "");
    world.hub.run("SELECT gundb.expect_contact(name, '2 hours') FROM unnest('{till, broken}'::text[]) name").await;
    world.sync(&till);
    has(world.warnings("hub", "SELECT gundb.revoke_site('stolen')"), "events of \"stolen\" that \"till\" holds");
    world.sync(&till);
    assert_eq!(world.problem("events_unreceived").await, "");
    for _ in 0..3 {
        world.pass_hours(1).await;
        world.device(&till, &["append", "sales", "Noted", "--key", &till]);
        world.sync(&till);
    }
    has(
        world.problem("events_unreceived").await,
        "till: it has shown 1 event that this site lacks, some written by broken",
    );

    world.hub.run("SELECT gundb.retire_site('broken')").await;
    has(world.sync(&till), "hub: everything was exchanged");
    assert_eq!(world.hub.rows("SELECT DISTINCT key FROM sales ORDER BY 1").await, [["broken"], ["till"]]);
    assert_eq!(world.hub.number("SELECT count(*) FROM prices").await, 0);
    assert_eq!(world.problem("events_unreceived").await, "");
    has(
        world.warnings("hub", "SELECT gundb.grant_peer('gundb_broken', pull => '{prices}')"),
        "push {*}, not only {sales}",
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn hub_with_a_replaced_key_knows_that_it_is_refused_and_counts_no_contact() {
    let mut world = World::new().await;
    let [till, ship] = [world.enrol("till").await, world.enrol("ship").await];
    let backup = world.back_up().await;
    world.hub.run("SELECT gundb.join(gundb.invite('hub'))").await;
    let code = world.hub.value("SELECT gundb.recovery_code()").await;
    world.sync(&till);
    world.restore(backup).await;
    world.pass(2).await;
    has(world.sync(&till), "a key that it has replaced");
    has(world.problem("key_refused").await, "newer one: till.");
    has(world.problem("peer_silent").await, "till: no sign of life");

    world.hub.run(&format!("SELECT gundb.join('{code}')")).await;
    [till, ship].iter().for_each(|device| has(world.sync(device), "hub: everything was exchanged"));
    assert_eq!([world.problem("key_refused").await, world.problem("peer_silent").await], ["", ""]);
}

#[tokio::test(flavor = "multi_thread")]
async fn member_holds_up_dropping_without_a_warning_while_it_is_on_time() {
    let world = World::new().await;
    world.enrol("ship").await;
    world.hub.run(&format!("{SELL}; SELECT gundb.set_retention('sales', '1 s')")).await;
    crate::retention::is_held_up(&world.hub, "site ship").await;
    world.hub.run("SELECT gundb.expect_contact('ship', '30 days')").await;
    assert_eq!(world.problem("dropping_held_up").await, "");

    // Nor does the time between its acknowledgement and the deletion count, which this lock draws out.
    let reader = world.server.connect("hub").await;
    reader.run("BEGIN; SELECT FROM sales FOR SHARE").await;
    world.hub.run("SELECT gundb.expect_contact('ship', NULL)").await;
    eventually(async || {
        world.sync("ship");
        Some(world.problem("dropping_held_up").await).filter(|said| !said.contains("deleting is not finished"))
    })
    .await;
    world.hub.run("SELECT gundb.expect_contact('ship', '30 days')").await;
    assert_eq!(world.problem("dropping_held_up").await, "");
}

#[tokio::test(flavor = "multi_thread")]
async fn import_that_is_repeated_after_a_cut_is_listed() {
    let world = World::new().await;
    let hub = &world.hub;
    hub.run("CREATE TABLE item (sku text PRIMARY KEY, qty int NOT NULL); INSERT INTO item VALUES ('tea', 0)").await;
    hub.run("SELECT gundb.track_table_with('item', sum => '{qty}')").await;
    let [first, second] = [world.enrol("first").await, world.enrol("second").await];
    let id = "5a1e5000-0000-4000-8000-000000000001";
    let import = |till: &str| {
        let data = r#"{"gundb.add": {"qty": -1}}"#;
        world.device(till, &["append", "item", "Updated", "--data", data, "--key", "tea", "--id", id]);
        has(world.sync(till), "everything was exchanged");
    };
    import(&first);
    until(hub, "SELECT qty = -1 FROM item").await;
    hub.run("SELECT gundb.retire_site('first'), gundb.retire_site('second')").await;
    hub.run("DO $$ BEGIN FOR i IN 1 .. 10 LOOP UPDATE item SET qty = qty + 1; COMMIT; END LOOP; END $$").await;
    Store { at: url(world.server.home(), "postgres", "hub") }.says(&["stream", "close-history", "item", "1s"]);
    until(hub, "SELECT last_cut IS NOT NULL FROM gundb.retention").await;
    import(&second);
    until(hub, "SELECT qty = 8 FROM item").await;
    assert_eq!(hub.rows("SELECT kind, key, other_id FROM gundb.conflict").await, [["repeated", "tea", id]]);
    assert_eq!(hub.number("SELECT gundb.close_conflicts('item')").await, 1);
    assert_eq!(hub.number("SELECT count(*) FROM gundb.conflict").await, 0);
}

#[tokio::test(flavor = "multi_thread")]
async fn start_with_a_corrected_clock_warns_at_once_and_trusts_no_sync_from_the_future() {
    let mut world = World::new().await;
    site(&world.server, "shop").await;
    world.hub.run(&dial(&world.server, "shop")).await;
    world.machine.set_clock(400 * 86_400);
    until(&world.hub, "SELECT gundb.sync_now('shop')").await;
    world.hub.run(SELL).await;
    world.hub.run("ALTER DATABASE shop ALLOW_CONNECTIONS false; SELECT gundb.pause_peer('shop')").await;
    world.server.stop(Stop::Fast);
    world.machine.set_clock(0);
    world.server.launch();
    world.hub = world.server.connect("hub").await;
    has(world.problem("clock_ahead").await, "ahead of the system clock");
    world.hub.run("SELECT gundb.resume_peer('shop')").await;
    assert_eq!(world.hub.value("SELECT gundb.sync_now('shop', '1 s')").await, "f");
}

#[tokio::test(flavor = "multi_thread")]
async fn clock_of_a_retired_device_raises_no_alarm() {
    let world = World::new().await;
    let till = world.enrol("till").await;
    world.devices.set_clock(-86_400);
    world.sync(&till);
    until(&world.hub, "SELECT status = 'WARNING' FROM gundb.check_health('skew')").await;
    world.hub.run("SELECT gundb.retire_site('till')").await;
    until(&world.hub, "SELECT status = 'OK' FROM gundb.check_health('skew')").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn site_behind_a_gap_marks_its_views_and_refuses_expected_versions() {
    let world = World::new().await;
    world.hub.run(&format!("{SELL}; SELECT gundb.set_retention('sales', '1 s')")).await;
    until(&world.hub, "SELECT count(*) = 1 FROM sales").await;
    let shop = site(&world.server, "shop").await;
    shop.run(&dial(&world.server, "hub")).await;
    until(&shop, "SELECT count(*) > 0 FROM gundb.problem WHERE code = 'retention_gap'").await;
    until(&shop, "SELECT to_regclass('sales') IS NOT NULL").await;
    shop.run("SELECT gundb.define_view('totals', $$SELECT key, count(*) AS n FROM sales GROUP BY key$$)").await;
    until(&shop, "SELECT count(partial_before) = 1 FROM gundb.view").await;
    let append = "SELECT gundb.append('sales', 'Sold', key => 'a', expected_version => 0)";
    assert_eq!(shop.try_run(append).await.expect_err("the version is unknown").sqlstate(), "55000");
}

#[tokio::test(flavor = "multi_thread")]
async fn hub_with_a_replaced_key_knows_that_it_cannot_read_the_stick() {
    let mut world = World::new().await;
    let (stick, hub) = (world.stick(), url(world.server.home(), "postgres", "hub"));
    let code = world.device(&hub, &["invite", "ship", "--address", &stick]);
    let code = code.lines().next().expect("a code");
    let trip = |world: &World| (world.sync(&hub), world.sync("ship")).0;
    world.sync(&hub);
    world.device("ship", &["join", code, "--address", &stick]);
    trip(&world);
    let backup = world.back_up().await;
    world.hub.run("SELECT gundb.join(gundb.invite('hub'))").await;
    let code = world.hub.value("SELECT gundb.recovery_code()").await;
    trip(&world);
    world.put_back(backup).await;
    // A stick cannot tell whether the original is still running.
    world.hub.run("SELECT gundb.take_over()").await;
    has(trip(&world), "newest recovery code");
    has(world.problem("peer_refusal").await, "newest recovery code");

    world.hub.run(&format!("SELECT gundb.join('{code}')")).await;
    trip(&world);
    has(trip(&world), "Everything is written");
    assert_eq!(world.problem("peer_refusal").await, "");
}

#[tokio::test(flavor = "multi_thread")]
async fn sales_of_1970_make_a_member_late_only_once_they_have_been_here_for_its_round_trip() {
    let mut world = World::new().await;
    world.enrol("ship").await;
    world.hub.run("SELECT gundb.expect_contact('ship', '5 days'), gundb.set_retention('sales', '300 days')").await;
    world.devices.set_clock(-50 * 365 * 86_400);
    world.device("till", &["init", "--name", "till"]);
    world.device("till", &["stream", "create", "sales"]);
    (0..3).for_each(|_| drop(world.device("till", &["append", "sales", "Sold"])));
    world.devices.set_clock(0);
    world.enrol("till").await;
    world.hub.run("SELECT gundb.acknowledge()").await;
    world.pass(1).await;
    assert_eq!(world.hub.number("SELECT gundb.approve_deletion('sales')").await, 2);
    assert_eq!(world.problem("dropping_held_up").await, "");
    world.pass(11).await;
    has(world.problem("dropping_held_up").await, "held up: site");
}

#[tokio::test(flavor = "multi_thread")]
async fn restored_hub_collects_the_events_after_those_that_their_holder_has_dropped() {
    let mut world = World::new().await;
    let [broken, till] = [world.enrol("broken").await, world.enrol("till").await];
    let backup = world.back_up().await;
    (0..3).for_each(|_| drop(world.device(&broken, &["append", "sales", "Sold"])));
    world.sync(&broken);
    world.device(&till, &["stream", "retain", "sales", "1h", "--kept-by", "hub"]);
    world.pass(1).await;
    world.sync(&till);
    assert_eq!(world.device(&till, &["--json", "read", "sales"]).lines().count(), 1);
    world.restore(backup).await;
    world.hub.run("SELECT gundb.retire_site('broken'), gundb.set_retention('sales', '2 hours')").await;
    world.until_says(&till, &["sync", "--once"], "hub: everything was exchanged").await;
    assert_eq!(world.hub.number("SELECT count(*) FROM sales").await, 1);
}

#[tokio::test(flavor = "multi_thread")]
async fn take_over_beats_the_verdict_that_the_worker_reaches_meanwhile() {
    let mut world = World::new().await;
    world.hub.run(&format!("SELECT gundb.add_peer('ship', '{}'), gundb.pause_peer('ship')", world.stick())).await;
    let backup = world.back_up().await;
    world.put_back(backup).await;
    let operator = world.server.connect("hub").await;
    operator.run("BEGIN; SELECT gundb.take_over()").await;
    world.hub.run("SELECT gundb.resume_peer('ship')").await;
    let worker = "FROM pg_stat_activity WHERE backend_type = 'gundb worker' AND datname = 'hub'";
    until(&world.hub, &format!("SELECT count(*) > 0 {worker} AND wait_event_type = 'Lock'")).await;
    operator.run("COMMIT").await;
    until(&world.hub, &format!("SELECT count(*) > 0 {worker} AND state = 'idle'")).await;
    assert_eq!(world.problem("copy_unconfirmed").await, "");
}

#[tokio::test(flavor = "multi_thread")]
async fn restamp_is_refused_under_a_clock_that_was_never_set() {
    let world = World::new().await;
    let till = world.enrol("till").await;
    world.device(&till, &["append", "sales", "Sold"]);
    world.hub.run(SELL).await;
    [&world.devices, &world.machine].iter().for_each(|machine| machine.set_clock(-50 * 365 * 86_400));
    for store in [till, url(world.server.home(), "postgres", "hub")] {
        has(world.device(&store, &["restamp", "--force"]), "cannot restamp while the system clock says");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn restored_keeper_accepts_a_gap_at_once_if_only_the_device_that_made_it_has_shown_the_events() {
    let mut world = World::new().await;
    let till = world.enrol("till").await;
    let backup = world.back_up().await;
    world.hub.run(SELL).await;
    world.device(&till, &["stream", "retain", "sales", "1h", "--kept-by", "hub"]);
    world.pass(1).await;
    world.sync(&till);
    world.restore(backup).await;
    world.sync(&till);
    has(world.problem("retention_gap").await, "stream sales");
    world.hub.run("SELECT gundb.accept_gap('sales')").await;
    world.until_says(&till, &["sync", "--once"], "hub: everything was exchanged").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn sites_differ_that_have_dropped_the_same_number_of_different_events() {
    let world = World::new().await;
    let [of_north, of_south] = ["north", "south"].map(|name| {
        world.devices.set_clock(0);
        world.device(name, &["init", "--name", name]);
        world.device(name, &["stream", "create", "sales"]);
        (0..3).for_each(|_| drop(world.device(name, &["append", "sales", "Sold"])));
        let bundle = world.export(name);
        world.devices.set_clock(86_400);
        world.device(name, &["stream", "retain", "sales", "1h"]);
        has(world.device(name, &["stream", "approve-deletion", "sales"]), "deleted 2 old events");
        world.device(name, &["stream", "retain", "sales", "all"]);
        bundle
    });
    world.device("north", &["bundle", "import", &of_south]);
    world.device("south", &["bundle", "import", &of_north]);
    has(world.device("north", &["compare", &world.path("south")]), "each site has dropped events that the other holds");
}

#[tokio::test(flavor = "multi_thread")]
async fn earlier_closing_of_a_history_announces_its_deletion_and_waits() {
    let world = World::new().await;
    world.hub.run("CREATE TABLE stock (id serial PRIMARY KEY, qty int); SELECT gundb.track_table('stock')").await;
    world.hub.run("SELECT gundb.close_history('stock', '90 days')").await;
    world.hub.run("SELECT gundb.set_retention('stock', '1 s'); INSERT INTO stock (qty) VALUES (0)").await;
    world.hub.run("DO $$ BEGIN FOR i IN 1 .. 10 LOOP UPDATE stock SET qty = i; COMMIT; END LOOP; END $$").await;
    // No timer is skipped: in the middle of a step, that would make the worker rest for minutes.
    world.machine.set_clock(2 * 86_400);
    world.hub.run("SELECT gundb.approve_deletion('stock')").await;
    has(world.warnings("hub", "SELECT gundb.close_history('stock', '90')"), "final after only 90 seconds");
    has(world.problem("deletion_announced").await, "10 events of stream stock");
    until(&world.hub, "SELECT last_cut IS NOT NULL AND since IS NOT NULL FROM gundb.retention").await;
    has(world.problem("deletion_announced").await, "closed earlier than before");
    let inserts = "SELECT count(*) FROM tracked.stock WHERE type = 'Inserted'";
    assert_eq!(world.hub.number(inserts).await, 1);
    world.hub.run("SELECT gundb.approve_deletion('stock')").await;
    until(&world.hub, &format!("SELECT ({inserts}) = 0")).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn worker_that_completes_a_setting_does_not_undo_a_concurrent_change() {
    const SETTINGS: &str =
        "SELECT count(*) FROM gundb.definition WHERE type = 'RetentionSet' AND data->>'stream' = 'sales'";
    let world = World::new().await;
    let owner = world.server.connect("hub").await;
    owner.run("SELECT gundb.set_retention('sales', '1 day')").await;
    owner.run("BEGIN; SELECT gundb.set_retention('sales', '900 days')").await;
    // With the first events, the worker states the setting again. The second call wakes it.
    world.hub.run(&format!("{SELL}; SELECT gundb.set_retention('prices', NULL)")).await;
    let waits = "SELECT FROM pg_stat_activity WHERE wait_event_type = 'Lock' AND query LIKE '%look for old events'";
    until(&world.hub, &format!("SELECT EXISTS ({waits}) OR ({SETTINGS}) > 1")).await;
    owner.run("COMMIT").await;
    until(&world.hub, &format!("SELECT ({SETTINGS}) = 3")).await;
    assert_eq!(world.hub.value("SELECT keep FROM gundb.retention WHERE stream = 'sales'").await, "900 days");
}

#[tokio::test(flavor = "multi_thread")]
async fn device_with_a_retention_may_call_only_once_a_day() {
    const HAS_PLEDGED: &str = "SELECT data #> '{pledges,sales}' IS NOT NULL FROM gundb.event
                                WHERE type = 'Acknowledged' AND site = gundb.site_id() ORDER BY hlc DESC LIMIT 1";
    let world = World::new().await;
    let set_hours = |hours: i64| [&world.devices, &world.machine].iter().for_each(|one| one.set_clock(hours * 3_600));
    let till = world.enrol("till").await;
    world.device(&till, &["stream", "retain", "sales", "1d", "--kept-by", "hub"]);
    world.sync(&till);
    for call in 1..=5 {
        world.hub.run(SELL).await;
        // This wakes the worker, whose own acknowledgement follows with the keeper's pledge.
        world.hub.run("SELECT gundb.acknowledge()").await;
        until(&world.hub, HAS_PLEDGED).await;
        world.sync(&till);
        set_hours(call * 23);
        let health = world.device(&till, &["health"]);
        assert!(!health.contains("held up"), "{health}");
    }
    set_hours(5 * 23 + 4 * 24);
    has(world.device(&till, &["health"]), "held up: keeper hub");
}

#[tokio::test(flavor = "multi_thread")]
async fn wait_for_flush_tells_of_own_events_that_a_filter_keeps_here() {
    let world = World::new().await;
    let _shop = site(&world.server, "shop").await;
    let address = url(world.server.home(), "postgres", "shop");
    world.hub.run(&format!("{SELL}; SELECT gundb.add_peer('shop', '{address}', push => '{{sales}}')")).await;
    let flush = "SELECT gundb.wait_for_flush(gundb.site_clock(), 'shop', '1 min')";
    assert_eq!(world.warnings("hub", flush), "");
    world.hub.run("SELECT gundb.append('prices', 'Set')").await;
    has(world.warnings("hub", flush), "no other peer has confirmed, of: prices");
}
