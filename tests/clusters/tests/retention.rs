//! Retention between PostgreSQL sites, with a window of one second.

use crate::exchange::bytes;
use crate::nodes::{PATIENCE, free_port, start, stop, token};
use crate::scripted::until;
use crate::served::listens;
use gundb_clusters::daemon::Daemon;
use gundb_clusters::sites::url;
use gundb_clusters::{Cluster, Postgres, Session, Stop, polling};
use gundb_core::Clock;
use gundb_node::site::Task;
use gundb_replication::session::client::RETRY_MS;
use std::time::{Duration, Instant};

pub const SETTINGS: [(&str, &str); 2] = [("gundb.reconnect_max", "1"), ("max_worker_processes", "16")];
pub const HEALTH: &str = "(SELECT status || ' ' || message FROM gundb.check_health('retention'))";
const VIEW: &str = "SELECT gundb.define_view('totals', $$SELECT key, count(*) AS n FROM readings GROUP BY key$$)";
const KEPT_BY_HUB: &str = "SELECT gundb.set_retention('readings', '1 s', 'hub', shrink_views => true)";

pub async fn site(server: &Cluster, name: &str) -> Session {
    let site = server.database(name).await;
    site.run(&format!("SELECT gundb.set_site_name('{name}'), gundb.grant_peer('postgres', accept => 'any')")).await;
    site
}

pub fn dial(server: &Cluster, name: &str) -> String {
    format!("SELECT gundb.add_peer('{name}', '{}')", url(server.home(), "postgres", name))
}

async fn hub_and_gateway(of_hub: &Cluster, of_gateway: &Cluster) -> (Session, Session) {
    let (hub, gateway) = (site(of_hub, "hub").await, site(of_gateway, "gateway").await);
    gateway.run(&format!("SELECT gundb.create_stream('readings'); {}", dial(of_hub, "hub"))).await;
    has(&hub, 0).await;
    (hub, gateway)
}

async fn write(site: &Session, key: &str, count: u32) {
    site.run(&format!("INSERT INTO readings (type, key) SELECT 'Read', '{key}' FROM generate_series(1, {count})"))
        .await;
}

/// Waits until a site holds so many readings, and checks that they are sound.
async fn has(site: &Session, count: u32) {
    until(site, "SELECT to_regclass('readings') IS NOT NULL").await;
    until(site, &format!("SELECT count(*) = {count} FROM readings WHERE type = 'Read'")).await;
    assert_eq!(site.rows("SELECT * FROM gundb.verify()").await, [[""; 5]; 0]);
    assert_eq!(site.value("SELECT count(*) FROM gundb.refused").await, "0");
}

pub async fn is_held_up(site: &Session, by: &str) {
    until(site, &format!("SELECT {HEALTH} LIKE 'WARNING%{by}.'")).await;
    assert_eq!(site.value("SELECT held_up_by FROM gundb.retention").await, by);
}

#[tokio::test(flavor = "multi_thread")]
async fn gateway_drops_only_what_its_keeper_has_on_disk_and_its_consumers_have_read() {
    let lazy = [SETTINGS[0], ("fsync", "on"), ("synchronous_commit", "off"), ("wal_writer_delay", "10000")];
    let (server, other) =
        (Cluster::start(&Postgres::fifteen(), &lazy), Cluster::start(&Postgres::fifteen(), &SETTINGS));
    let (hub, gateway) = hub_and_gateway(&server, &other).await;
    hub.run(VIEW).await;
    until(&gateway, "SELECT to_regclass('totals') IS NOT NULL").await;
    gateway.run(KEPT_BY_HUB).await;
    write(&gateway, "a", 10_300).await;
    has(&gateway, 1).await;
    gateway.run("SELECT gundb.pause_peer('hub')").await;
    server.stop(Stop::Immediate);
    write(&gateway, "b", 20).await;
    server.launch();
    let hub = server.connect("hub").await;
    assert_eq!(hub.value("SELECT n FROM totals").await, "10300");
    is_held_up(&gateway, "keeper hub").await;
    has(&gateway, 21).await;
    assert_eq!(gateway.rows("SELECT key, n FROM totals").await, [["b", "20"]]);

    gateway.run("SELECT gundb.create_consumer('alarm', 'readings'), gundb.resume_peer('hub')").await;
    is_held_up(&gateway, "consumer alarm").await;
    has(&gateway, 21).await;
    gateway
        .run("SELECT gundb.park('alarm', stream, id) FROM gundb.consume('alarm') WHERE gundb.seq_of(dot) = 11")
        .await;
    has(&gateway, 11).await;
    gateway.run("SELECT gundb.drop_consumer('alarm')").await;
    has(&gateway, 2).await;
    assert_eq!(gateway.value("SELECT count(*) FROM totals").await, "0");
    let digest = "SELECT gundb.digest('readings')";
    assert_eq!(gateway.value(digest).await, hub.value(digest).await);
    assert_eq!(hub.refusal("SELECT gundb.set_retention('readings', '1 day', 'gateway', true)").await, "55000");
    assert_eq!(hub.refusal("SELECT gundb.drop_view('totals'), gundb.drop_stream('readings')").await, "55000");

    // Events that come again are neither new nor a fork.
    for bundle in hub.rows("SELECT b FROM gundb.export_bundle() b").await {
        gateway.run(&format!("SELECT gundb.import_bundle('{}')", bundle[0])).await;
    }
    has(&gateway, 2).await;
    gateway.run("SELECT gundb.self_check('totals')").await;
    let unwell = "SELECT count(*) = 0 FROM gundb.health WHERE status <> 'OK' AND \"check\" <> 'durability'";
    until(&gateway, unwell).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn site_behind_a_relay_that_has_dropped_events_waits_for_another_peer_or_its_owner() {
    let server = Cluster::start(&Postgres::fifteen(), &SETTINGS);
    let (hub, gateway) = hub_and_gateway(&server, &server).await;
    write(&hub, "a", 200).await;
    gateway.run(KEPT_BY_HUB).await;
    has(&gateway, 1).await;
    gateway.run("SELECT gundb.set_retention('readings', NULL)").await;
    write(&hub, "b", 3).await;
    has(&gateway, 4).await;
    write(&gateway, "c", 2).await;
    for (name, remedy, count) in
        [("patient", dial(&server, "hub"), 205), ("hasty", "SELECT gundb.accept_gap('readings')".into(), 6)]
    {
        let late = site(&server, name).await;
        late.run(&dial(&server, "gateway")).await;
        until(&late, &format!("SELECT {HEALTH} LIKE 'CRITICAL%readings%'")).await;
        has(&late, 2).await;
        assert_eq!(late.value("SELECT gundb.sync_now('gateway')").await, "f");
        late.run(&remedy).await;
        has(&late, count).await;
        assert_eq!(late.value(HEALTH).await, "OK This site drops no events.");
        assert_eq!(late.refusal("SELECT gundb.accept_gap('readings')").await, "55000");
    }
}

/// Returns a site that holds only the last of its 203 readings, and the bundles with the others.
async fn gateway_and_dropped_events(server: &Cluster) -> (Session, Vec<String>) {
    let (hub, gateway) = hub_and_gateway(server, server).await;
    write(&gateway, "a", 202).await;
    has(&hub, 202).await;
    let older = hub.rows("SELECT b FROM gundb.export_bundle() b").await.concat();
    write(&gateway, "b", 1).await;
    gateway.run(KEPT_BY_HUB).await;
    has(&gateway, 1).await;
    (gateway, older)
}

#[tokio::test(flavor = "multi_thread")]
async fn lane_goes_on_when_another_peer_has_closed_its_gap_whoever_dials() {
    let server = Cluster::start(&Postgres::fifteen(), &SETTINGS);
    let (gateway, older) = gateway_and_dropped_events(&server).await;
    let dialling = site(&server, "dialling").await;
    let dialled = site(&server, "dialled").await;
    dialling.run(&dial(&server, "gateway")).await;
    gateway.run(&dial(&server, "dialled")).await;
    for late in [&dialling, &dialled] {
        until(late, &format!("SELECT {HEALTH} LIKE 'CRITICAL%readings%'")).await;
    }
    assert_eq!(dialling.value("SELECT gundb.sync_now('gateway')").await, "f");
    // A session whose push got a refusal begins anew by itself. The next one has nothing to push.
    dialling.run("SELECT gundb.pause_peer('gateway')").await;
    until(&dialling, "SELECT bool_or(state = 'paused') FROM gundb.peer_status").await;
    dialling.run("SELECT gundb.resume_peer('gateway')").await;
    assert_eq!(dialling.value("SELECT gundb.sync_now('gateway')").await, "f");
    assert_eq!(gateway.value("SELECT gundb.sync_now('dialled')").await, "f");
    let import = async |late: &Session| {
        for bundle in &older {
            late.run(&format!("SELECT gundb.import_bundle('{bundle}')")).await;
        }
    };
    import(&dialled).await;
    assert_eq!(gateway.value("SELECT gundb.sync_now('dialled')").await, "t");
    has(&dialled, 203).await;
    import(&dialling).await;
    has(&dialling, 203).await;
    until(&gateway, "SELECT count(*) = 0 FROM gundb.problem WHERE code = 'peer_refusal'").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn lane_to_a_served_peer_goes_on_when_a_bundle_has_closed_its_gap() {
    let server = Cluster::start(&Postgres::fifteen(), &SETTINGS);
    let (gateway, older) = gateway_and_dropped_events(&server).await;
    let directory = tempfile::tempdir().expect("a directory");
    let token = token(directory.path(), "gateway");
    let port = free_port();
    let boat = start(directory.path(), "boat", listens(port, "gateway", &token)).await;
    let _daemon = Daemon::start(&url(server.home(), "postgres", "gateway"), &[]);
    let way = format!("grpc://127.0.0.1:{port}?tokenfile={}", token.display());
    gateway.run(&format!("SELECT gundb.add_peer('boat', '{way}')")).await;
    let refusals = "(SELECT count(*) FROM gundb.problem WHERE code = 'peer_refusal')";
    until(&gateway, &format!("SELECT {refusals} = 1")).await;
    // A session whose push got a refusal begins anew by itself. The next one has nothing to push.
    for (call, state) in [("pause_peer", "paused"), ("resume_peer", "connected")] {
        gateway.run(&format!("SELECT gundb.{call}('boat')")).await;
        until(&gateway, &format!("SELECT state = '{state}' FROM gundb.peer_status WHERE peer = 'boat'")).await;
    }
    assert_eq!(gateway.value("SELECT gundb.sync_now('boat', '3 s')").await, "f");
    for bundle in &older {
        let _: serde_json::Value =
            Task::Import { sender: None, bundle: bytes(bundle) }.run(&*boat.edge).expect("an import");
    }
    let begun = Instant::now();
    while boat.edge.read_stream("readings", &Clock::new(), 1000).expect("readings").events.len() < 203 {
        assert!(begun.elapsed() < Duration::from_millis(RETRY_MS) + PATIENCE);
        polling::pause(begun).await;
    }
    until(&gateway, &format!("SELECT {refusals} = 0")).await;
    stop([boat]).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn new_site_joins_without_old_events_but_with_their_orders_and_signatures() {
    let server = Cluster::start(&Postgres::fifteen(), &SETTINGS);
    let (hub, gateway) = hub_and_gateway(&server, &server).await;
    write(&gateway, "ada", 140).await;
    gateway.run("SELECT gundb.forget('readings', key => 'ada')").await;
    write(&gateway, "b", 20).await;
    gateway.run("INSERT INTO readings (type, data) SELECT 'Read', to_jsonb(repeat('x', 10000)) FROM generate_series(1, 150)").await;
    has(&hub, 310).await;
    until(&hub, "SELECT max(hlc::timestamptz) < now() - interval '1.2 s' FROM readings").await;
    for (name, keeper, keep) in [("shop", "hub", "1.05 s"), ("till", "shop", "1 s")] {
        let new = site(&server, name).await;
        new.run(&format!("{}; SELECT gundb.set_retention('readings', '{keep}', '{keeper}')", dial(&server, keeper)))
            .await;
        has(&new, 1).await;
        assert_eq!(new.rows("SELECT seq FROM readings ORDER BY 1").await, [["141"], ["311"]]);
        assert_eq!(new.value("SELECT pg_relation_size('readings')").await, "8192");
        assert_eq!(new.value("SELECT status FROM gundb.check_health('keys')").await, "OK");
    }
    write(&gateway, "c", 5).await;
    let till = server.connect("till").await;
    until(&till, "SELECT array_agg(seq ORDER BY seq) = '{141, 316}' FROM readings").await;
    has(&till, 1).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn retry_after_the_window_is_a_duplicate_at_the_keeper() {
    let server = Cluster::start(&Postgres::fifteen(), &SETTINGS);
    let (hub, gateway) = hub_and_gateway(&server, &server).await;
    let append = "SELECT gundb.append('readings', 'Read', key => 'a', id => md5('a')::uuid)";
    gateway.run(&format!("{append}; {KEPT_BY_HUB}")).await;
    write(&gateway, "a", 2).await;
    has(&gateway, 1).await;
    gateway.run(append).await;
    has(&hub, 4).await;
    hub.run(VIEW).await;
    assert_eq!(hub.value("SELECT n FROM totals").await, "3");
}

#[tokio::test(flavor = "multi_thread")]
async fn keeper_that_has_dropped_the_stream_and_peer_that_never_answers_confirm_nothing() {
    let server = Cluster::start(&Postgres::fifteen(), &SETTINGS);
    let ((hub, gateway), lone) = (hub_and_gateway(&server, &server).await, site(&server, "lone").await);
    let retain = "SELECT gundb.create_stream('readings'), gundb.set_retention('readings', '1 s')";
    lone.run(&format!("{}; {retain}", dial(&server, "nowhere"))).await;
    write(&lone, "a", 10).await;
    write(&gateway, "a", 10).await;
    has(&hub, 10).await;
    hub.run("SELECT gundb.drop_stream('readings')").await;
    gateway.run(KEPT_BY_HUB).await;
    for (site, by) in [(&gateway, "keeper hub"), (&lone, "peer nowhere")] {
        is_held_up(site, by).await;
        has(site, 10).await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn late_event_from_before_the_window_is_passed_on_and_changes_no_view() {
    let server = Cluster::start(&Postgres::fifteen(), &SETTINGS);
    let (hub, gateway) = hub_and_gateway(&server, &server).await;
    let sensor = site(&server, "sensor").await;
    sensor.run("SELECT gundb.create_stream('readings')").await;
    write(&sensor, "late", 3).await;
    hub.run(VIEW).await;
    until(&gateway, "SELECT to_regclass('totals') IS NOT NULL").await;
    gateway.run(KEPT_BY_HUB).await;
    write(&gateway, "a", 5).await;
    has(&gateway, 1).await;

    gateway.run("SELECT gundb.create_consumer('idle', 'readings')").await;
    sensor.run(&dial(&server, "gateway")).await;
    has(&hub, 8).await;
    has(&gateway, 4).await;
    assert_eq!(gateway.value("SELECT count(*) FROM totals").await, "0");
    until(&hub, "SELECT count(*) = 1 FROM totals WHERE key = 'late' AND n = 3").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn hub_that_keeps_less_is_no_keeper_and_drops_once_its_silent_member_is_retired() {
    let server = Cluster::start(&Postgres::fifteen(), &SETTINGS);
    let (hub, gateway) = hub_and_gateway(&server, &server).await;
    hub.run("SELECT gundb.set_retention('readings', '1 s')").await;
    until(&gateway, "SELECT count(*) > 0 FROM gundb.definition WHERE type = 'RetentionSet'").await;
    assert_eq!(gateway.refusal("SELECT gundb.set_retention('readings', '1 day', 'hub')").await, "55000");
    gateway.run("SELECT gundb.drop_peer('hub')").await;
    until(&hub, "SELECT count(*) = 0 FROM gundb.peer_status WHERE state = 'connected'").await;
    write(&hub, "a", 5).await;
    is_held_up(&hub, "site gateway").await;
    has(&hub, 5).await;
    hub.run("SELECT gundb.retire_site('gateway')").await;
    has(&hub, 1).await;
}
