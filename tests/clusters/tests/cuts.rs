//! Cuts of a tracked table whose history is closed after one second.

use crate::retention::{SETTINGS, dial, is_held_up, site};
use crate::scripted::{eventually, until};
use gundb_clusters::machine::Machine;
use gundb_clusters::{Cluster, Postgres, Session, Stop};

const TABLE: &str = "CREATE TABLE stock (id int PRIMARY KEY, name text, qty int NOT NULL DEFAULT 0)";
const TRACK: &str = "SELECT gundb.track_table_with('stock', sum => '{qty}')";
const CLOSE: &str = "SELECT gundb.close_history('stock', '1 s')";
const KEEP: &str = "SELECT gundb.set_retention('stock', '1 s', 'hub', shrink_views => true)";
const ROWS: &str = "SELECT string_agg(concat_ws(':', id, name, qty), ' ' ORDER BY id) FROM stock";
const IS_CUT: &str = "SELECT coalesce(bool_and(last_cut > (SELECT max(hlc::timestamptz) FROM tracked.stock WHERE type = 'Updated')), false)
                        FROM gundb.retention";
const AFTER_CUT: &str =
    "SELECT concat('[', string_agg(key, ' ' ORDER BY key), ']') FROM gundb.conflict WHERE winner = other";
const HAS_DROPPED: &str = "SELECT count(*) = 0 FROM tracked.stock WHERE type = 'Inserted'";

/// Returns a site with the rows 1 to 3.
async fn hub(server: &Cluster) -> Session {
    let hub = site(server, "hub").await;
    hub.run(&format!("{TABLE}; INSERT INTO stock SELECT i, 'a' FROM generate_series(1, 3) i; {TRACK}")).await;
    hub
}

async fn shop(server: &Cluster, name: &str, with: &str) -> Session {
    let shop = site(server, name).await;
    shop.run(&format!("{TABLE}; {}; {with}", dial(server, "hub"))).await;
    until(&shop, "SELECT gundb.sync_now('hub')").await;
    shop.run(TRACK).await;
    shop
}

/// Adds 10 to each row, in as many events.
async fn sell(site: &Session) {
    site.run("DO $$ BEGIN FOR i IN 1 .. 10 LOOP UPDATE stock SET qty = qty + 1; COMMIT; END LOOP; END $$").await;
}

async fn all_show(sites: &[&Session], rows: &str) {
    for site in sites {
        until(site, &format!("SELECT ({ROWS}) IS NOT DISTINCT FROM '{rows}'")).await;
        assert_eq!(site.number("SELECT sum(differing) FROM gundb.self_check()").await, 0);
        assert_eq!(site.number("SELECT count(*) FROM gundb.verify()").await, 0);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn table_and_its_read_copy_keep_their_rows_where_history_is_dropped_or_never_comes() {
    let server = Cluster::start(&Postgres::fifteen(), &SETTINGS);
    let hub = hub(&server).await;
    let north = shop(&server, "north", "").await;
    let columns = r#"{"name": {"fold": "lww", "value": "name"}, "qty": {"fold": "sum", "value": "\"gundb.add\".qty"}}"#;
    for site in [&hub, &north] {
        site.run(&format!("SELECT gundb.create_view('copy', 'stock', '{columns}', delete => '{{Deleted}}')")).await;
        site.run("SELECT gundb.set_view_begin('copy', '{Inserted}')").await;
    }
    let before = hub.value("SELECT gundb.site_clock()").await;
    hub.run("DELETE FROM stock WHERE id = 3").await;
    // The last event of a lane stays, and must not be one of the deleted row.
    all_show(&[&north], "1:a:0 2:a:0").await;
    sell(&hub).await;
    sell(&north).await;
    all_show(&[&hub, &north], "1:a:20 2:a:20").await;
    assert_eq!(north.refusal(KEEP).await, "55000");
    cut(&hub).await;
    until(&north, "SELECT count(*) > 0 FROM gundb.retention WHERE closed_by = 'hub' AND last_cut IS NOT NULL").await;
    north.run(KEEP).await;
    until(&north, HAS_DROPPED).await;
    let revert =
        "SELECT gundb.revert('stock', ARRAY(SELECT id FROM tracked.stock WHERE type = 'TYPE' ORDER BY hlc LIMIT 1))";
    for (site, kind) in [(&hub, "Deleted"), (&north, "Updated"), (&north, "gundb.Carried")] {
        assert_eq!(site.refusal(&revert.replace("TYPE", kind)).await, "55000");
    }
    let then = format!("SELECT count(*) FROM gundb.view_at(NULL::stock, clock => '{before}')");
    assert_eq!((hub.value(&then).await, north.refusal(&then).await), ("3".to_owned(), "GD007".to_owned()));

    // A stale copy gives the row whose delete is closed.
    let south = shop(&server, "south", &format!("{KEEP}; INSERT INTO stock VALUES (3, 'a')")).await;
    assert_eq!(south.value("SELECT count(*) FROM tracked.stock WHERE type IN ('Inserted', 'Deleted')").await, "1");
    south.run("UPDATE stock SET name = 'b', qty = qty + 1 WHERE id = 1; DELETE FROM stock WHERE id = 2").await;
    all_show(&[&hub, &north, &south], "1:b:21 3:a:0").await;
    for site in [&hub, &north] {
        until(site, "SELECT string_agg(concat_ws(':', key, name, qty), ' ' ORDER BY key) = '1:b:21 3:a:0' FROM copy")
            .await;
        assert_eq!(site.rows("SELECT * FROM gundb.check_view('stock')").await, [[""; 2]; 0]);
        assert_eq!(site.value(AFTER_CUT).await, "[]");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn stale_copy_is_refused_while_the_last_event_of_a_lane_tells_of_a_deleted_row() {
    let server = Cluster::start(&Postgres::fifteen(), &SETTINGS);
    let hub = hub(&server).await;
    let north = shop(&server, "north", "").await;
    north.run("UPDATE stock SET qty = qty + 1 WHERE id = 3").await;
    hub.run("DELETE FROM stock WHERE id = 3").await;
    sell(&hub).await;
    until(&north, "SELECT gundb.sync_now('hub')").await;
    cut(&hub).await;
    until(&hub, "SELECT last_cut < now() - interval '1.2 s' FROM gundb.retention").await;

    let south = site(&server, "south").await;
    south.run(&format!("{TABLE}; {}; {KEEP}; INSERT INTO stock VALUES (3, 'a')", dial(&server, "hub"))).await;
    until(&south, "SELECT gundb.sync_now('hub')").await;
    assert_eq!(south.rows("SELECT type FROM tracked.stock WHERE key = '3'").await, [["Updated"]]);
    assert_eq!(south.refusal(TRACK).await, "GD017");
    south.run("SELECT gundb.track_table_with('stock', sum => '{qty}', theirs => true)").await;
    all_show(&[&hub, &north, &south], "1:a:10 2:a:10").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn retired_site_returns_with_old_writes_and_all_tables_agree() {
    let server = Cluster::start(&Postgres::fifteen(), &SETTINGS);
    let hub = hub(&server).await;
    let ship = shop(&server, "ship", "").await;
    ship.run("SELECT gundb.pause_peer('hub')").await;
    until(&ship, "SELECT bool_or(state = 'paused') FROM gundb.peer_status").await;
    ship.run("UPDATE stock SET name = 'ship', qty = 5 WHERE id <> 2").await;
    ship.run("SELECT gundb.revert('stock', ARRAY(SELECT id FROM tracked.stock WHERE key = '2'))").await;
    hub.run("DELETE FROM stock WHERE id = 3; UPDATE stock SET name = 'hub'").await;
    sell(&hub).await;
    hub.run(&format!("{CLOSE}; SELECT gundb.set_retention('stock', '1 s')")).await;
    is_held_up(&hub, "site ship").await;
    hub.run("SELECT gundb.retire_site('ship')").await;
    until(&hub, IS_CUT).await;
    until(&hub, HAS_DROPPED).await;
    ship.run("SELECT gundb.resume_peer('hub')").await;
    until(&ship, "SELECT status = 'CRITICAL' FROM gundb.check_health('retention')").await;
    ship.run("SELECT gundb.accept_gap('stock')").await;
    all_show(&[&hub, &ship], "1:ship:15 2:hub:10").await;
    assert!(hub.value("SELECT problem FROM gundb.check_view('stock')").await.ends_with("is in closed history"));
}

#[tokio::test(flavor = "multi_thread")]
async fn new_writes_of_a_site_that_lacks_closed_events_warn() {
    let server = Cluster::start(&Postgres::fifteen(), &SETTINGS);
    let hub = hub(&server).await;
    let ship = shop(&server, "ship", "").await;
    ship.run("SELECT gundb.pause_peer('hub')").await;
    until(&ship, "SELECT bool_or(state = 'paused') FROM gundb.peer_status").await;
    hub.run("SELECT gundb.retire_site('ship'); DELETE FROM stock WHERE id = 3; UPDATE stock SET name = 'hub'").await;
    sell(&hub).await;
    cut(&hub).await;
    ship.run("UPDATE stock SET name = 'ship' WHERE id = 1; UPDATE stock SET qty = 5 WHERE id > 1").await;
    ship.run("INSERT INTO stock VALUES (4, 'new'); UPDATE stock SET name = 'own' WHERE id = 4").await;
    ship.run("SELECT gundb.resume_peer('hub')").await;
    all_show(&[&hub, &ship], "1:ship:10 2:hub:15 4:own:0").await;
    assert_eq!(hub.value(AFTER_CUT).await, "[1 3]");
    until(&hub, "SELECT count(*) = 1 FROM gundb.problem WHERE code = 'write_after_cut'").await;
    ship.run("UPDATE stock SET name = 'informed' WHERE id = 2").await;
    all_show(&[&hub], "1:ship:10 2:informed:15 4:own:0").await;
    assert_eq!(hub.value(AFTER_CUT).await, "[1 3]");
    hub.run("SELECT gundb.close_conflicts('stock')").await;
    assert_eq!(hub.value(AFTER_CUT).await, "[]");
}

#[tokio::test(flavor = "multi_thread")]
async fn site_goes_on_after_a_crash_within_a_cut_and_within_dropping() {
    let server = Cluster::start(&Postgres::fifteen(), &SETTINGS);
    let mut hub = hub(&server).await;
    hub.run("INSERT INTO stock SELECT i, 'a' FROM generate_series(4, 300) i").await;
    sell(&hub).await;
    until(&hub, "SELECT max(hlc::timestamptz) < now() - interval '1.1 s' FROM tracked.stock").await;
    // The table is empty after a crash, so the worker hangs until then.
    hub.run(
        "CREATE UNLOGGED TABLE trap ();
         CREATE FUNCTION hang() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN
             PERFORM pg_sleep(600) FROM public.trap WHERE coalesce(NEW.key, OLD.key) = '99'; RETURN NULL;
         END $$;
         CREATE TRIGGER hang AFTER INSERT OR DELETE ON tracked.stock FOR EACH ROW EXECUTE FUNCTION hang()",
    )
    .await;
    let (rows, carried) = (hub.value(ROWS).await, "SELECT count(*) FROM tracked.stock WHERE type = 'gundb.Carried'");
    for (begin, is_done) in [(CLOSE, IS_CUT), ("SELECT gundb.set_retention('stock', '1 s')", HAS_DROPPED)] {
        hub.run(&format!("INSERT INTO trap DEFAULT VALUES; {begin}")).await;
        until(&hub, "SELECT count(*) = 1 FROM pg_stat_activity WHERE wait_event = 'PgSleep'").await;
        assert!(hub.number(carried).await > 0);
        all_show(&[&hub], &rows).await;
        server.stop(Stop::Immediate);
        server.launch();
        hub = server.connect("hub").await;
        until(&hub, is_done).await;
        assert_eq!(hub.number(carried).await, 300);
        all_show(&[&hub], &rows).await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn carried_row_is_forgotten_by_an_order_that_did_not_know_it_and_can_be_restored() {
    let server = Cluster::start(&Postgres::fifteen(), &SETTINGS);
    let hub = hub(&server).await;
    hub.run("UPDATE stock SET name = 'Ada' WHERE id = 1").await;
    sell(&hub).await;
    let ship = shop(&server, "ship", "").await;
    ship.run("SELECT gundb.pause_peer('hub')").await;
    until(&ship, "SELECT bool_or(state = 'paused') FROM gundb.peer_status").await;
    ship.run("SELECT gundb.forget('stock', '1')").await;
    hub.run("SELECT gundb.retire_site('ship')").await;
    cut(&hub).await;
    ship.run("SELECT gundb.resume_peer('hub')").await;
    for site in [&hub, &ship] {
        until(site, IS_CUT).await;
        until(site, "SELECT count(*) = 0 FROM tracked.stock e WHERE e::text LIKE '%Ada%'").await;
    }
    all_show(&[&hub, &ship], "2:a:10 3:a:10").await;
    hub.run("SELECT gundb.set_retention('stock', '1 s')").await;
    until(&hub, HAS_DROPPED).await;
    hub.run("UPDATE stock SET qty = qty + 1").await;
    let order = hub.value("SELECT id FROM gundb.forget('stock', '2')").await;
    sell(&hub).await;
    until(&hub, "SELECT last_cut > (SELECT max(hlc::timestamptz) FROM tracked.stock WHERE type = 'gundb.Forgotten') FROM gundb.retention").await;
    all_show(&[&hub], "3:a:21").await;
    hub.run(&format!("SELECT gundb.restore_forgotten('{order}')")).await;
    all_show(&[&hub, &ship], "2:a:11 3:a:21").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn restored_carried_row_stands_for_the_events_of_its_cut_and_for_no_late_one() {
    let server = Cluster::start(&Postgres::fifteen(), &SETTINGS);
    let hub = hub(&server).await;
    let ship = shop(&server, "ship", "").await;
    ship.run("SELECT gundb.pause_peer('hub')").await;
    until(&ship, "SELECT bool_or(state = 'paused') FROM gundb.peer_status").await;
    ship.run("UPDATE stock SET qty = qty + 5 WHERE id = 1").await;
    sell(&hub).await;
    hub.run("SELECT gundb.retire_site('ship')").await;
    cut(&hub).await;
    let mut orders = Vec::new();
    for key in [1, 2] {
        let order = hub.value(&format!("SELECT id FROM gundb.forget('stock', '{key}')")).await;
        hub.run(&format!("SELECT gundb.restore_forgotten('{order}')")).await;
        orders.push(order);
    }
    ship.run("ALTER SYSTEM SET gundb.forget_after = '1s'").await;
    ship.run("SELECT pg_reload_conf(), gundb.resume_peer('hub')").await;
    let is = |order: &str, state: &str| {
        format!("SELECT count(*) = 1 FROM gundb.forgotten WHERE (id, site, state) = ('{order}', 'ship', '{state}')")
    };
    until(&ship, &is(&orders[0], "stopped")).await;
    until(&ship, &is(&orders[1], "restored")).await;
    ship.run(&format!("SELECT gundb.restore_forgotten('{}')", orders[0])).await;
    all_show(&[&hub, &ship], "1:a:15 2:a:10 3:a:10").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn site_that_lacks_a_column_of_crdt_values_makes_no_cut_and_another_takes_over() {
    let server = Cluster::start(&Postgres::fifteen(), &SETTINGS);
    let hub = hub(&server).await;
    let north = shop(&server, "north", "").await;
    north.run("ALTER TABLE stock ADD tags gundb.set").await;
    sell(&north).await;
    all_show(&[&hub], "1:a:10 2:a:10 3:a:10").await;
    hub.run(CLOSE).await;
    is_held_up(&hub, "column \"tags\" has CRDT values at only some sites").await;
    until(&north, "SELECT count(*) = 1 FROM gundb.retention").await;
    north.run(CLOSE).await;
    until(&hub, "SELECT closed_by = 'north' AND last_cut IS NOT NULL AND held_up_by IS NULL FROM gundb.retention")
        .await;
    all_show(&[&hub, &north], "1:a:10 2:a:10 3:a:10").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn table_with_holes_is_pending_and_keeps_its_rows_until_the_carried_rows_have_come() {
    let server = Cluster::start(&Postgres::fifteen(), &SETTINGS);
    let hub = hub(&server).await;
    hub.run(CLOSE).await;
    let ship = shop(&server, "ship", "").await;
    ship.run(KEEP).await;
    ship.run(
        "ALTER TABLE tracked.stock ADD CONSTRAINT slow CHECK (type <> 'gundb.Carried'); SELECT gundb.pause_peer('hub')",
    )
    .await;
    until(&ship, "SELECT bool_or(state = 'paused') FROM gundb.peer_status").await;
    hub.run("DELETE FROM stock WHERE id = 3").await;
    sell(&hub).await;
    hub.run("SELECT gundb.retire_site('ship')").await;
    until(&hub, "SELECT coalesce(last_cut < now() - interval '1.2 s', false) FROM gundb.retention").await;
    ship.run("SELECT gundb.resume_peer('hub')").await;
    until(&ship, "SELECT count(*) = 1 FROM gundb.pending WHERE kind = 'history' AND view = 'stock'::regclass").await;
    assert_eq!(ship.refusal(TRACK).await, "55000");
    ship.run("INSERT INTO stock VALUES (4, 'new')").await;
    all_show(&[&ship], "1:a:0 2:a:0 3:a:0 4:new:0").await;
    ship.run("ALTER TABLE tracked.stock DROP CONSTRAINT slow").await;
    all_show(&[&hub, &ship], "1:a:10 2:a:10 4:new:0").await;
    until(&ship, "SELECT count(*) = 0 FROM gundb.pending").await;
}

/// Closes the history once all of it is old, and waits for the cut.
async fn cut(hub: &Session) {
    until(hub, "SELECT max(hlc::timestamptz) < now() - interval '1.1 s' FROM tracked.stock").await;
    hub.run(CLOSE).await;
    until(hub, IS_CUT).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn site_that_began_apart_with_the_same_rows_gives_way_to_a_closed_history() {
    let server = Cluster::start(&Postgres::fifteen(), &SETTINGS);
    let (hub, twin) = (site(&server, "hub").await, site(&server, "twin").await);
    for site in [&hub, &twin] {
        site.run(&format!("{TABLE}; INSERT INTO stock VALUES (1, 'a', 5), (2, 'a', 5); {TRACK}")).await;
    }
    hub.run("DELETE FROM stock WHERE id = 2; UPDATE stock SET name = 'b'").await;
    sell(&hub).await;
    cut(&hub).await;
    twin.run(&dial(&server, "hub")).await;
    until(&twin, "SELECT gundb.sync_now('hub')").await;
    twin.run("SELECT gundb.track_table_with('stock', theirs => true); INSERT INTO stock VALUES (3, 'c')").await;
    all_show(&[&hub, &twin], "1:b:15 3:c:0").await;
    assert_eq!(hub.number("SELECT count(*) FROM gundb.view_history('stock', '1') WHERE row IS NULL").await, 0);
}

#[tokio::test(flavor = "multi_thread")]
async fn order_for_a_reused_key_reaches_the_old_events_that_only_the_keeper_has() {
    let server = Cluster::start(&Postgres::fifteen(), &SETTINGS);
    let hub = hub(&server).await;
    hub.run("UPDATE stock SET name = 'Ada' WHERE id = 1").await;
    sell(&hub).await;
    let north = shop(&server, "north", "").await;
    cut(&hub).await;
    until(&north, IS_CUT).await;
    north.run(KEEP).await;
    until(&north, HAS_DROPPED).await;
    for statement in [
        "UPDATE stock SET id = 7 WHERE id = 1",
        "INSERT INTO stock VALUES (1, 'new')",
        "SELECT gundb.forget('stock', '7')",
    ] {
        north.run(statement).await;
    }
    all_show(&[&hub, &north], "1:new:0 2:a:10 3:a:10").await;
    until(&hub, "SELECT count(*) = 0 FROM tracked.stock e WHERE e::text LIKE '%Ada%'").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn cut_of_a_revoked_site_stops_counting() {
    let server = Cluster::start(&Postgres::fifteen(), &SETTINGS);
    let hub = hub(&server).await;
    let owner = shop(&server, "owner", "").await;
    let north = shop(&server, "north", "").await;
    owner.run("SELECT gundb.revoke_site('hub')").await;
    sell(&hub).await;
    hub.run("SELECT gundb.retire_site('owner')").await;
    cut(&hub).await;
    until(&north, IS_CUT).await;
    north.run(&dial(&server, "owner")).await;
    all_show(&[&north, &owner], "1:a:0 2:a:0 3:a:0").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn rows_that_were_carried_while_the_clock_was_ahead_survive_restamping() {
    let machine = std::sync::Arc::new(Machine::new());
    let server = Cluster::on(machine.clone(), &Postgres::fifteen(), &SETTINGS);
    let hub = hub(&server).await;
    sell(&hub).await;
    machine.set_clock(400 * 86_400);
    hub.run(&format!("{CLOSE}; SELECT gundb.set_retention('stock', '1 s'), gundb.approve_deletion('stock')")).await;
    until(&hub, HAS_DROPPED).await;
    machine.set_clock(0);
    hub.run("SELECT gundb.restamp()").await;
    until(&hub, "SELECT last_cut < now() AND NOT EXISTS (SELECT FROM gundb.pending) FROM gundb.retention").await;
    all_show(&[&hub], "1:a:10 2:a:10 3:a:10").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn revert_after_restamping_brings_the_row_back_unless_a_peer_may_follow_the_cut() {
    let machine = std::sync::Arc::new(Machine::new());
    let server = Cluster::on(machine.clone(), &Postgres::fifteen(), &SETTINGS);
    let (hub, alone) = (hub(&server).await, server.database("alone").await);
    alone.run(&format!("{TABLE}; INSERT INTO stock SELECT i, 'a' FROM generate_series(1, 3) i; {TRACK}")).await;
    for site in [&hub, &alone] {
        sell(site).await;
        site.run("DELETE FROM stock WHERE id = 3").await;
        site.run("SELECT gundb.close_history('stock', '90 days')").await;
    }
    // A cut needs two acknowledgements under the wrong clock, on different days.
    let days = std::cell::Cell::new(200);
    eventually(async || {
        days.set((days.get() + 1).min(360));
        machine.set_clock(days.get() * 86_400);
        machine.skip_to(days.get() * 86_400);
        hub.run("SELECT pg_reload_conf()").await;
        (hub.value(IS_CUT).await != "t" || alone.value(IS_CUT).await != "t").then(|| "no cut yet".to_owned())
    })
    .await;
    machine.set_clock(0);
    let revert = "SELECT gundb.revert('stock', ARRAY(SELECT id FROM tracked.stock WHERE type = 'Deleted'))";
    hub.run("SELECT gundb.restamp()").await;
    assert_eq!(hub.refusal(revert).await, "55000");
    alone.run("SELECT gundb.restamp()").await;
    alone.run(revert).await;
    assert_eq!(alone.value(ROWS).await, "1:a:10 2:a:10 3:a:10");
    all_show(&[&alone], "1:a:10 2:a:10 3:a:10").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn writes_of_a_stolen_site_are_reverted_though_their_age_is_closed() {
    let server = Cluster::start(&Postgres::fifteen(), &SETTINGS);
    let hub = hub(&server).await;
    let (north, stolen) = (shop(&server, "north", "").await, shop(&server, "stolen", "").await);
    for site in [&stolen, &north] {
        until(site, "SELECT gundb.sync_now('hub')").await;
        site.run("SELECT gundb.pause_peer('hub')").await;
    }
    until(&hub, "SELECT count(*) = 0 FROM gundb.peer_status WHERE state = 'connected'").await;
    hub.run("SELECT gundb.revoke_site('stolen'), gundb.retire_site('north')").await;
    stolen.run("UPDATE stock SET name = 'x', qty = qty - 5 WHERE id = 1; DELETE FROM stock WHERE id = 2").await;
    stolen.run(&dial(&server, "north")).await;
    all_show(&[&north], "1:x:-5 3:a:0").await;
    sell(&hub).await;
    cut(&hub).await;

    north.run("SELECT gundb.resume_peer('hub')").await;
    until(&hub, "SELECT count(*) = 1 FROM tracked.stock WHERE type = 'Deleted'").await;
    all_show(&[&hub, &north], "1:a:10 2:a:10 3:a:10").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn clash_stays_listed_after_a_cut_and_keeps_its_events_until_it_is_closed() {
    let server = Cluster::start(&Postgres::fifteen(), &SETTINGS);
    let hub = hub(&server).await;
    let unique = "CREATE UNIQUE INDEX ON stock (name) WHERE id > 3";
    hub.run(unique).await;
    let north = shop(&server, "north", unique).await;
    north.run("BEGIN; INSERT INTO stock VALUES (4, 'tea')").await;
    hub.run("INSERT INTO stock VALUES (5, 'tea')").await;
    north.run("COMMIT").await;
    let is_listed = "SELECT count(*) = 1 FROM gundb.conflict WHERE kind = 'clash'";
    for site in [&hub, &north] {
        until(site, is_listed).await;
    }
    sell(&hub).await;
    cut(&hub).await;
    hub.run("SELECT gundb.review_conflicts(), gundb.set_retention('stock', '1 s')").await;
    is_held_up(&hub, "an overlap or a clash of unique values is open").await;
    assert_eq!(hub.value(is_listed).await, "t");
    assert_eq!(hub.number("SELECT count(*) FROM gundb.problem WHERE code = 'clash_changed_rows'").await, 1);
    assert_eq!(hub.number("SELECT gundb.close_conflicts('stock')").await, 1);
    assert_eq!(hub.number("SELECT count(*) FROM gundb.conflict").await, 0);
    until(&hub, "SELECT count(*) = 0 FROM tracked.stock WHERE type = 'Inserted' AND key = '1'").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn overlap_stays_listed_after_a_cut_and_a_series_outlasts_dropping() {
    let server = Cluster::start(&Postgres::fifteen(), &SETTINGS);
    let (hub, counter) = (hub(&server).await, "ALTER TABLE stock ADD next int NOT NULL DEFAULT 1");
    hub.run(&format!(r#"{counter}; SELECT gundb.track_schema(options => '{{"stock": {{"series": ["next"]}}}}')"#))
        .await;
    let north = shop(&server, "north", counter).await;
    let is_numbered = "SELECT min(next) > 1000000 AND NOT EXISTS (SELECT FROM gundb.table_problems()) FROM stock";
    until(&north, is_numbered).await;
    north.run("SELECT gundb.pause_peer('hub')").await;
    until(&hub, "SELECT count(*) = 0 FROM gundb.peer_status WHERE state = 'connected'").await;
    for site in [&hub, &north] {
        site.run("UPDATE stock SET name = 'sold', qty = qty + 1, next = next + 1 WHERE id = 1").await;
    }
    north.run("SELECT gundb.resume_peer('hub')").await;
    let is_told = "SELECT count(*) = 1 FROM gundb.problem WHERE \"check\" = 'conflicts' AND code = 'overlaps'";
    until(&hub, is_told).await;
    sell(&hub).await;
    cut(&hub).await;
    hub.run("SELECT gundb.review_conflicts(), gundb.set_retention('stock', '1 s')").await;
    is_held_up(&hub, "an overlap or a clash of unique values is open").await;
    assert_eq!(hub.value(is_told).await, "t");
    assert_eq!(hub.number("SELECT gundb.close_conflicts('stock')").await, 1);
    until(&hub, HAS_DROPPED).await;
    let south = shop(&server, "south", &format!("{counter}; SELECT gundb.set_retention('stock', '1 s')")).await;
    until(&south, is_numbered).await;
    all_show(&[&hub, &north, &south], "1:sold:12 2:a:10 3:a:10").await;
    for (site, next) in [(&hub, 2), (&north, 1_000_002), (&south, 2_000_001)] {
        assert_eq!(site.number("SELECT next FROM stock WHERE id = 1").await, next);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn jump_of_the_clock_makes_no_cut_until_the_history_is_closed_again() {
    let machine = std::sync::Arc::new(Machine::new());
    let server = Cluster::on(machine.clone(), &Postgres::fifteen(), &SETTINGS);
    let hub = hub(&server).await;
    hub.run(CLOSE).await;
    machine.set_clock(5_000 * 86_400);
    sell(&hub).await;
    // These acknowledgements allow a cut of the sales.
    let is_due = "SELECT count(*) >= 2 FROM gundb.definition WHERE type = 'Acknowledged'
                     AND hlc::timestamptz > (SELECT max(hlc::timestamptz) + '1 s' FROM tracked.stock WHERE type = 'Updated')";
    until(&hub, is_due).await;
    is_held_up(&hub, "the system clock has jumped ahead by over a year").await;
    assert_eq!(hub.value(IS_CUT).await, "f");
    cut(&hub).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn retired_site_that_began_a_table_apart_holds_up_no_cut() {
    let server = Cluster::start(&Postgres::fifteen(), &SETTINGS);
    let (hub, twin) = (hub(&server).await, site(&server, "twin").await);
    twin.run(&format!("{TABLE}; INSERT INTO stock VALUES (9); {TRACK}; {}", dial(&server, "hub"))).await;
    let tables = "SELECT status FROM gundb.check_health('tables')";
    until(&hub, &format!("SELECT ({tables}) = 'CRITICAL'")).await;
    twin.run("SELECT gundb.drop_peer('hub')").await;
    hub.run("SELECT gundb.retire_site('twin')").await;
    sell(&hub).await;
    cut(&hub).await;
    all_show(&[&hub], "1:a:10 2:a:10 3:a:10").await;
    assert_eq!(hub.value(tables).await, "OK");
}

#[tokio::test(flavor = "multi_thread")]
async fn keeper_forgets_a_row_under_the_former_key_whose_events_the_ordering_site_has_dropped() {
    let server = Cluster::start(&Postgres::fifteen(), &SETTINGS);
    let hub = hub(&server).await;
    hub.run("UPDATE stock SET name = 'Ada' WHERE id = 1").await;
    hub.run("UPDATE stock SET id = 7 WHERE id = 1").await;
    sell(&hub).await;
    let north = shop(&server, "north", "").await;
    cut(&hub).await;
    until(&north, IS_CUT).await;
    north.run(KEEP).await;
    until(&north, HAS_DROPPED).await;
    north.run("SELECT gundb.forget('stock', '7')").await;
    all_show(&[&hub, &north], "2:a:10 3:a:10").await;
    until(&hub, "SELECT count(*) = 0 FROM tracked.stock e WHERE e.key = '1' OR e::text LIKE '%Ada%'").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn returning_site_learns_the_forgotten_key_from_events_that_only_the_keeper_has_named() {
    let server = Cluster::start(&Postgres::fifteen(), &[SETTINGS[0], SETTINGS[1], ("gundb.forget_after", "0")]);
    let hub = hub(&server).await;
    let ship = shop(&server, "ship", "").await;
    let north = shop(&server, "north", "").await;
    until(&ship, "SELECT gundb.sync_now('hub')").await;
    ship.run("SELECT gundb.pause_peer('hub')").await;
    until(&ship, "SELECT bool_or(state = 'paused') FROM gundb.peer_status").await;
    hub.run("SELECT gundb.retire_site('ship')").await;
    sell(&hub).await;
    cut(&hub).await;
    until(&north, IS_CUT).await;
    north.run(KEEP).await;
    until(&north, HAS_DROPPED).await;
    north.run("SELECT gundb.forget('stock', '1')").await;
    until(&hub, "SELECT count(*) > 1 AND count(data->>'key') = 0 FROM tracked.stock WHERE type = 'gundb.Forgotten'")
        .await;
    ship.run("UPDATE stock SET name = 'Ada' WHERE id = 1").await;
    ship.run("SELECT gundb.resume_peer('hub')").await;
    until(&ship, "SELECT gundb.sync_now('hub')").await;
    for site in [&ship, &hub, &north] {
        until(site, "SELECT count(*) = 0 FROM tracked.stock e WHERE e::text LIKE '%Ada%'").await;
    }
    all_show(&[&hub, &ship], "2:a:10 3:a:10").await;
}
