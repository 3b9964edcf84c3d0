//! A hub and its devices over faked days, with restores. `crates/sim/tests/timers.rs` has the rules of the gate.

use super::Store;
use crate::nodes::free_port;
use crate::retention::{SETTINGS, dial, site};
use crate::scripted::until;
use gundb_clusters::daemon::Daemon;
use gundb_clusters::machine::Machine;
use gundb_clusters::sites::url;
use gundb_clusters::{Cluster, Postgres, Session, Stop};
use std::sync::Arc;
use std::time::{Duration, Instant};
use tempfile::TempDir;

const SELL: &str = "INSERT INTO sales (type) SELECT 'Sold' FROM generate_series(1, 10)";
const TRY_AGAIN: &str = "CREATE FUNCTION again() RETURNS trigger LANGUAGE plpgsql AS
                             $$BEGIN RAISE 'not now: %', NEW.key USING ERRCODE = '40001'; END$$;
                         CREATE TRIGGER again AFTER INSERT ON sales FOR EACH ROW EXECUTE FUNCTION again();
                         ALTER TABLE sales ENABLE ALWAYS TRIGGER again";

struct World {
    machine: Arc<Machine>,
    /// Its timers do not skip, or each wait of a command would take that much longer.
    devices: Machine,
    server: Cluster,
    hub: Session,
    directory: TempDir,
    hours: i64,
}

impl World {
    async fn new() -> World {
        let machine = Arc::new(Machine::new());
        let server = Cluster::on(machine.clone(), &Postgres::fifteen(), &SETTINGS);
        let hub = site(&server, "hub").await;
        hub.run("SELECT gundb.create_stream('sales'), gundb.create_stream('prices')").await;
        World {
            machine,
            devices: Machine::new(),
            server,
            hub,
            directory: TempDir::new().expect("a directory"),
            hours: 0,
        }
    }

    /// Returns a device that has joined with a role of its own.
    async fn enrol(&self, name: &str) -> String {
        let address = url(self.server.home(), "nobody", "hub").replace("nobody@", "");
        self.device(name, &["join", &self.hub.value(&format!("SELECT gundb.invite('{name}', '{address}')")).await]);
        name.to_owned()
    }

    /// Runs a command at a device, or at the database with this URL, and returns all that it prints.
    fn device(&self, name: &str, arguments: &[&str]) -> String {
        let is_database = name.starts_with("postgres");
        let at = if is_database { name.to_owned() } else { self.directory.path().join(name).display().to_string() };
        let store = Store { at };
        let output = store.command(arguments).envs(self.devices.environment()).output().expect("it runs");
        String::from_utf8([output.stdout, output.stderr].concat()).expect("text")
    }

    fn sync(&self, name: &str) -> String {
        self.device(name, &["sync", "--once"])
    }

    /// Repeats a command at a device until it prints this.
    async fn until_says(&self, name: &str, arguments: &[&str], part: &str) {
        let until = Instant::now() + Duration::from_secs(60);
        let mut said = self.device(name, arguments);
        while Instant::now() < until && !said.contains(part) {
            tokio::time::sleep(Duration::from_millis(100)).await;
            said = self.device(name, arguments);
        }
        has(said, part);
    }

    /// Returns the URL of an empty stick.
    fn stick(&self) -> String {
        let stick = self.directory.path().join("stick");
        std::fs::create_dir(&stick).expect("a directory");
        format!("file://{}", stick.display())
    }

    /// Runs a statement in a database, and returns its warnings.
    fn warnings(&self, database: &str, statement: &str) -> String {
        let output = self.server.client("psql").args(["-X", "-d", database, "-c", statement]).output().expect("psql");
        assert!(output.status.success(), "{output:?}");
        String::from_utf8(output.stderr).expect("text")
    }

    async fn pass(&mut self, days: i64) {
        self.pass_hours(days * 24).await;
    }

    async fn pass_hours(&mut self, hours: i64) {
        self.hours += hours;
        self.machine.set_clock(self.hours * 3_600);
        self.devices.set_clock(self.hours * 3_600);
        self.machine.skip_to(self.hours * 3_600);
        self.hub.run("SELECT pg_reload_conf()").await;
    }

    async fn back_up(&mut self) -> Cluster {
        self.server.stop(Stop::Fast);
        let backup = self.server.copy_stopped();
        self.server.launch();
        self.hub = self.server.connect("hub").await;
        backup
    }

    async fn put_back(&mut self, backup: Cluster) {
        self.server.stop(Stop::Fast);
        self.server.put_back(backup);
        self.server.launch();
        self.hub = self.server.connect("hub").await;
    }

    async fn restore(&mut self, backup: Cluster) {
        self.put_back(backup).await;
        until(&self.hub, "SELECT status = 'OK' FROM gundb.check_health('standing')").await;
    }

    async fn problem(&self, code: &str) -> String {
        self.hub
            .value(&format!("SELECT coalesce(string_agg(message, ' '), '') FROM gundb.problem WHERE code = '{code}'"))
            .await
    }
}

#[track_caller]
fn has(text: String, part: &str) {
    assert!(text.contains(part), "{text:?} lacks {part:?}");
}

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
    let (world, port) = (World::new().await, free_port());
    let [depot, till] = ["depot", "till"].map(|name| world.directory.path().join(name).display().to_string());
    let at_depot = Store { at: depot.clone() };
    at_depot.says(&["init", "--name", "depot"]);
    at_depot.says(&["stream", "create", "sales"]);
    std::fs::write(format!("{depot}/gundb.toml"), format!("[listen]\naddress = '127.0.0.1:{port}'\n")).expect("a file");
    let _depot = Daemon::start(&depot, &[]);
    let code = at_depot.says(&["invite", "till", "--address", &format!("grpc://127.0.0.1:{port}")]);
    world.device("till", &["join", code.trim()]);
    world.device("till", &["append", "sales", "Sold"]);
    has(world.sync("till"), "depot: everything was exchanged");
    world.devices.set_clock(3_600);
    world.device("till", &["append", "sales", "Sold"]);
    has(world.sync("till"), "depot: the peer has stored the events, but some wait there");

    let _till = Daemon::on(&world.devices, &till);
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
    let said = world.sync(&ship);
    assert!(said.contains("which a peer has dropped") && said.contains("not everything was exchanged"), "{said}");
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
    world.hub.run("SELECT gundb.drop_stream('sales')").await;
    world.hub.run("SELECT gundb.create_stream('sales')").await;
    has(world.sync(&ship), "hub: the peer lacks events that it wrote and has dropped");
}

#[tokio::test(flavor = "multi_thread")]
async fn error_of_a_trigger_that_ends_a_session_has_its_text_only_in_the_log() {
    let world = World::new().await;
    let till = world.enrol("till").await;
    world.hub.run(TRY_AGAIN).await;
    world.device(&till, &["append", "sales", "Sold", "--key", "secret"]);
    let said = world.sync(&till);
    assert!(said.contains("a trigger has raised error 40001") && !said.contains("secret"), "{said}");
    assert_eq!(world.hub.number("SELECT count(*) FROM gundb.peer_status s WHERE s::text LIKE '%secret%'").await, 0);
    assert!(world.server.log_count("cannot apply events: not now: secret") > 0);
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
async fn sessions_that_fail_after_their_hello_do_not_end_the_time_without_a_session() {
    let world = World::new().await;
    let shop = site(&world.server, "shop").await;
    shop.run(&dial(&world.server, "hub")).await;
    until(&shop, "SELECT gundb.sync_now('hub') AND to_regclass('prices') IS NOT NULL").await;
    shop.run(TRY_AGAIN).await;
    world.hub.run(SELL).await;
    let failed = "SELECT state = 'waiting' AND last_error LIKE '%40001%' FROM gundb.peer_status WHERE peer = 'hub'";
    until(&shop, failed).await;
    let next_failure = async || {
        shop.run("SELECT gundb.append('prices', 'Set')").await;
        let last = shop.value("SELECT max(last_error_at) FROM gundb.peer_status").await;
        until(&shop, &format!("SELECT max(last_error_at) > '{last}' FROM gundb.peer_status")).await;
        shop.value("SELECT since FROM gundb.peer_status WHERE peer = 'hub'").await
    };
    let since = next_failure().await;
    assert_eq!([next_failure().await, next_failure().await], [since.as_str(); 2]);
    shop.run("DROP TRIGGER again ON sales").await;
    until(&shop, "SELECT state = 'connected' AND last_error IS NULL FROM gundb.peer_status WHERE peer = 'hub'").await;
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
