//! The administrator's view of peers: roles and grants, filters, incoming peers, protocol violations, automatic tables,
//! health.

use gundb_clusters::postgres::run;
use gundb_clusters::proxy::until;
use gundb_clusters::sites::{Topology, World};
use gundb_clusters::{Cluster, Postgres, Session};
use gundb_core::bundle::encode_hello;
use gundb_core::sync::filter::Filter;
use gundb_core::sync::message::{Accept, Hello, PROTOCOL};
use gundb_core::{Clock, Run, SiteId, StreamId};
use std::time::Duration;

const PATIENCE: Duration = Duration::from_secs(60);

async fn comes_to(session: &Session, sql: &str, wanted: &str) {
    until(PATIENCE, async || session.value(sql).await == wanted, || format!("{wanted} of {sql}")).await;
}

/// Starts two sites, of which `site0` connects to `site1`.
async fn two() -> (World, Session, Session) {
    let mut world = World::new(&[Postgres::fifteen()], 1, 2).await;
    world.connect_all(Topology::Chain).await;
    let (here, there) = (world.sites[0].session().await, world.sites[1].session().await);
    comes_to(&here, "SELECT gundb.sync_now('site1', '10 s')", "t").await;
    (world, here, there)
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_grant_keeps_its_role_and_outlives_a_restore_without_it() {
    let cluster = Cluster::start(&Postgres::fifteen(), &[]);
    let session = cluster.database("shop").await;
    session.run("CREATE ROLE \"a peer\" LOGIN; SELECT gundb.grant_peer('a peer', accept => 'any')").await;
    assert_eq!(session.refusal("DROP ROLE \"a peer\"").await, "2BP01");
    let dump = cluster.home().join("dump.sql");
    let argument = format!("--file={}", dump.display());
    run(cluster.client("pg_dump").args([&argument, "shop"]));
    session.run("SELECT gundb.revoke_peer('a peer'); DROP ROLE \"a peer\"").await;
    assert_eq!(session.value("SELECT count(*) FROM gundb.peer_grant").await, "0");
    cluster.connect("postgres").await.run("CREATE DATABASE restored").await;
    run(cluster.client("psql").args(["-q", "-o", "/dev/null", "-f"]).arg(&dump).arg("restored"));
    let restored = cluster.connect("restored").await;
    let grants = "SELECT role, push, pull, accept FROM gundb.peer_grant";
    assert_eq!(restored.rows(grants).await, [["a peer", "{*}", "{*}", "any"]]);
    assert_eq!(restored.value("SELECT role || ' ' || state FROM gundb.peer_status").await, "a peer new");
    restored.run("CREATE ROLE \"a peer\" LOGIN").await;
    let peer = cluster.connect("restored").await;
    peer.run("SET SESSION AUTHORIZATION \"a peer\"").await;
    assert_eq!(peer.refusal("SELECT gundb.session_hello('\\x00')").await, "22P03");
    // A grant whose privileges were dropped by DROP OWNED can still be revoked.
    restored.run("DROP OWNED BY \"a peer\"").await;
    drop(peer);
    restored.run("DROP ROLE \"a peer\"; SELECT gundb.revoke_peer('a peer')").await;
    assert_eq!(restored.refusal("SELECT gundb.revoke_peer('a peer')").await, "42704");
    assert_eq!(restored.refusal("SELECT gundb.grant_peer('a peer')").await, "42704");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn lag_and_sync_count_only_events_that_both_filters_allow() {
    let (_world, here, there) = two().await;
    // `site1` excludes the stream moves, which `site0` learns only in a session.
    there.run("SELECT gundb.grant_peer('replicator', '{*, !moves}', '{*, !moves}', 'any')").await;
    here.run("INSERT INTO moves (type) VALUES ('Moved')").await;
    comes_to(&here, "SELECT gundb.sync_now('site1', '10 s')", "t").await;
    let figures = "SELECT to_send, to_receive FROM gundb.peer_status";
    comes_to(&here, "SELECT to_send || ',' || to_receive FROM gundb.peer_status", "0,0").await;
    there.run("INSERT INTO moves (type) VALUES ('Moved')").await;
    comes_to(&here, "SELECT gundb.sync_now('site1', '10 s')", "t").await;
    assert_eq!(here.rows(figures).await, [["0", "0"]]);
    assert_eq!(there.rows(figures).await, [["0", "0"]]);
    let clock = here.value("SELECT gundb.site_clock()").await;
    assert_eq!(here.value(&format!("SELECT gundb.wait_for('{clock}', 'site1')")).await, "t");
    // A change of the filters is not reported as an error.
    assert_eq!(here.value("SELECT last_error FROM gundb.peer_status").await, "∅");
    // The events of a paused peer are unknown.
    here.run("SELECT gundb.pause_peer('site1')").await;
    assert_eq!(here.rows(figures).await, [["0", "∅"]]);
    here.run("SELECT gundb.resume_peer('site1')").await;
    comes_to(&here, "SELECT to_receive FROM gundb.peer_status", "0").await;

    // In the other direction, `site1` can wait for `site0`, but cannot connect to it.
    there.run("SELECT gundb.grant_peer('replicator', accept => 'any')").await;
    there.run("INSERT INTO moves (type) VALUES ('Moved')").await;
    let clock = there.value("SELECT gundb.site_clock()").await;
    assert_eq!(there.value(&format!("SELECT gundb.wait_for('{clock}', 'site0', '30 s')")).await, "t");
    assert_eq!(there.refusal("SELECT gundb.sync_now('site0')").await, "42704");
    let told = there.client.batch_execute("SELECT gundb.sync_now('site0')").await.expect_err("it dials in");
    let told = told.as_db_error().expect("an error");
    assert!(told.message().contains("which connects to it as role \"replicator\""), "{told}");
    assert!(told.hint().is_some_and(|hint| hint.contains("at that site")), "{told:?}");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn newly_allowed_events_arrive_without_a_new_write() {
    let (_world, here, there) = two().await;
    there.run("SELECT gundb.grant_peer('replicator', '{*, !moves}', '{*, !moves}', 'any')").await;
    comes_to(&here, "SELECT gundb.sync_now('site1', '10 s')", "t").await;
    here.run("INSERT INTO moves (type) VALUES ('Moved')").await;
    comes_to(&here, "SELECT gundb.sync_now('site1', '10 s')", "t").await;
    assert_eq!(there.value("SELECT count(*) FROM moves").await, "0");
    // Wait until the session is idle.
    let contact = async || there.value("SELECT max(last_contact) FROM gundb.peer_status").await;
    let is_quiet = async || {
        let before = contact().await;
        tokio::time::sleep(Duration::from_secs(4)).await;
        contact().await == before
    };
    until(PATIENCE, is_quiet, || "a quiet session".to_owned()).await;
    there.run("SELECT gundb.grant_peer('replicator', accept => 'any')").await;
    comes_to(&there, "SELECT count(*) FROM moves", "1").await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn rejected_events_are_retried_after_the_constraint_is_dropped() {
    let (_world, here, there) = two().await;
    there.run("ALTER TABLE moves ADD CONSTRAINT good CHECK (type <> 'Bad')").await;
    here.run("INSERT INTO moves (type) VALUES ('Bad')").await;
    comes_to(&there, "SELECT string_agg(kind, ',') FROM gundb.pending", "table").await;
    there.run("ALTER TABLE moves DROP CONSTRAINT good").await;
    comes_to(&there, "SELECT count(*) FROM moves", "1").await;
    comes_to(&there, "SELECT count(*) FROM gundb.pending", "0").await;
}

/// Restores the site in one transaction, and in many. In the latter case, the worker starts before the peers exist and
/// the streams are complete.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn restored_site_dials_and_applies_pending_events() {
    for at_once in [true, false] {
        let (world, here, there) = two().await;
        here.run("INSERT INTO moves (type, key, data) VALUES ('Moved', 'a', '{\"n\": 1}')").await;
        comes_to(&here, "SELECT gundb.sync_now('site1', '10 s')", "t").await;
        // An event that a view's table refuses stays pending for its key.
        here.run("CREATE UNIQUE INDEX one ON stock (n)").await;
        there.run("INSERT INTO moves (type, key, data) VALUES ('Moved', 'b', '{\"n\": 5}')").await;
        comes_to(&here, "SELECT string_agg(kind, ',') FROM gundb.pending", "key").await;
        let cluster = world.sites[0].cluster.clone();
        let dump = cluster.home().join("site0.dump");
        let argument = format!("--file={}", dump.display());
        run(cluster.client("pg_dump").args(["-Fc", &argument, "site0"]));
        drop((here, there));
        let other = cluster.connect("postgres").await;
        other.run("DROP DATABASE site0 WITH (FORCE)").await;
        other.run("CREATE DATABASE site0").await;
        drop(other);
        let how: &[&str] = if at_once { &["-1"] } else { &[] };
        run(cluster.client("pg_restore").args(how).args(["-d", "site0"]).arg(&dump));
        let here = world.sites[0].session().await;
        comes_to(&here, "SELECT state FROM gundb.peer_status", "connected").await;
        let tables = "SELECT string_agg(name || ' ' || \"table\", ',' ORDER BY name) FROM gundb.stream";
        assert_eq!(here.value(tables).await, "gundb gundb.definition,moves moves");
        here.run("DROP INDEX one; INSERT INTO moves (type, key, data) VALUES ('Moved', 'b', '{\"n\": 1}')").await;
        comes_to(&here, "SELECT total FROM stock WHERE key = 'b'", "6").await;
    }
}

/// The restore is held between its sections, since a caller may come at any moment of it.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn site_keeps_its_identity_although_it_is_called_during_its_restore() {
    let cluster = Cluster::start(&Postgres::fifteen(), &[]);
    let original = cluster.database("shop").await;
    original.run("SELECT gundb.create_stream('moves'), gundb.grant_peer('postgres')").await;
    original.run("CREATE DATABASE restored").await;
    let dump = cluster.home().join("shop.dump");
    run(cluster.client("pg_dump").args(["-Fc", &format!("--file={}", dump.display()), "shop"]));
    let load = |section| run(cluster.client("pg_restore").args(["-d", "restored", "--section", section]).arg(&dump));
    let (hello, append) = ("SELECT gundb.session_hello('\\x00')", "SELECT gundb.set_site_name('early')");
    load("pre-data");
    let (caller, job) = (cluster.connect("restored").await, cluster.connect("restored").await);
    assert_eq!(caller.refusal(hello).await, "55000");
    job.run("SET application_name = pg_restore").await;
    assert_eq!(caller.refusal(append).await, "55000");
    load("data");
    load("post-data");
    // A job of a parallel restore may still be loading the extension's tables. The worker must not decide meanwhile.
    for _ in 0..2 {
        let now = caller.value("SELECT now()").await;
        let has_looked = format!(
            "SELECT count(*) FROM pg_stat_activity WHERE backend_type = 'gundb worker' AND datname = 'restored'
                AND state = 'idle' AND query_start > '{now}'"
        );
        comes_to(&caller, &has_looked, "1").await;
    }
    assert_eq!(caller.refusal(hello).await, "55000");
    job.run("RESET application_name").await;
    comes_to(&caller, "SELECT count(*) FROM gundb.place", "1").await;
    comes_to(&caller, "SELECT count(*) FROM pg_stat_activity WHERE application_name = 'pg_restore'", "0").await;
    assert_eq!(caller.refusal(hello).await, "22P03");
    assert_eq!(caller.value("SELECT gundb.site_id()").await, original.value("SELECT gundb.site_id()").await);
}

fn hex(bytes: &[u8]) -> String {
    bytes.iter().map(|byte| format!("{byte:02x}")).collect()
}

/// Returns the hello of a site that does not exist.
fn hello() -> String {
    hex(&encode_hello(&Hello {
        protocol: (PROTOCOL, PROTOCOL),
        software: "a test".to_owned(),
        site: SiteId(StreamId::of_name("a test").0),
        run: Run::new(1).expect("a run"),
        name: "nobody".to_owned(),
        push: Filter::all(),
        pull: Filter::all(),
        accept: Accept::Any,
        clock: Clock::new(),
        bundle_bytes_max: 1 << 20,
        now_ms: 0,
        abridgement: Default::default(),
        signing: Vec::new(),
        windows: Vec::new(),
        transfers: None,
    }))
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn inbound_peer_that_sends_invalid_data_is_paused_until_resumed() {
    let cluster = Cluster::start(&Postgres::fifteen(), &[]);
    let session = cluster.database("shop").await;
    session.run("CREATE ROLE peer LOGIN; SELECT gundb.grant_peer('peer', accept => 'any')").await;
    let peer = cluster.connect("shop").await;
    peer.run("SET SESSION AUTHORIZATION peer").await;
    let begin = format!("SELECT gundb.session_hello('\\x{}')", hello());
    const OFFENCES: &str = "SELECT offences FROM gundb.peer_state";
    let offend = async |times: usize| {
        for number in 1..=times {
            peer.run(&begin).await;
            assert_eq!(peer.refusal("SELECT gundb.session_push('\\x00')").await, "22P03");
            comes_to(&session, OFFENCES, &number.to_string()).await;
        }
    };
    // A session without violations resets the count.
    offend(2).await;
    peer.run(&begin).await;
    peer.run(&begin).await;
    comes_to(&session, OFFENCES, "0").await;
    for resume in ["SELECT gundb.resume_peer('nobody')", "SELECT gundb.grant_peer('peer')"] {
        offend(5).await;
        assert_eq!(peer.refusal(&begin).await, "55000");
        let status = session.value("SELECT state || ': ' || last_error FROM gundb.peer_status").await;
        assert!(
            status.starts_with("paused: 5 sessions in a row violated the protocol; the last: invalid bundle"),
            "{status}"
        );
        let health = session.value("SELECT status || message FROM gundb.health WHERE \"check\" = 'peers'").await;
        assert!(health.starts_with("WARNING1 peer, 0 connected. nobody: paused"), "{health}");
        session.run(resume).await;
        peer.run(&begin).await;
    }
    assert_eq!(session.value("SELECT state FROM gundb.peer_status").await, "connected");
    // After the peer has disconnected, its row can be deleted.
    drop(peer);
    comes_to(&session, "SELECT state FROM gundb.peer_status", "gone").await;
    session.run("SELECT gundb.drop_peer('nobody')").await;
    assert_eq!(session.value("SELECT state FROM gundb.peer_status").await, "new");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn manual_repair_clears_the_warning() {
    let (world, here, there) = two().await;
    there.run("CREATE TABLE orders (n integer)").await;
    here.run("SELECT gundb.create_stream('orders'); INSERT INTO orders (type) VALUES ('Ordered')").await;
    comes_to(&there, "SELECT count(*) FROM pg_class WHERE relname = 'orders_2'", "1").await;
    const ADOPTION: &str = "SELECT status FROM gundb.health WHERE \"check\" = 'adoption'";
    comes_to(&there, ADOPTION, "WARNING").await;
    there.run("ALTER TABLE orders RENAME TO own_orders; ALTER TABLE orders_2 RENAME TO orders").await;
    comes_to(&there, ADOPTION, "OK").await;
    comes_to(&there, "SELECT count(*) FROM orders", "1").await;
    // The worker has failed to make a table that a user has made since.
    there.run("UPDATE gundb.adoption SET made = NULL, problem = 'lock timeout'").await;
    assert_eq!(there.value(ADOPTION).await, "OK");

    // A peer that is disconnected for a short time is no problem.
    const PEERS: &str = "SELECT status || ' ' || message FROM gundb.health WHERE \"check\" = 'peers'";
    assert_eq!(here.value(PEERS).await, "OK 1 peer, 1 connected.");
    world.set_cables(gundb_clusters::proxy::Cable::Cut);
    comes_to(&here, PEERS, "OK 1 peer, 0 connected.").await;
    let since = "SELECT since FROM gundb.peer_status WHERE state IN ('waiting', 'connecting')";
    let first = here.value(since).await;
    tokio::time::sleep(Duration::from_secs(3)).await;
    assert_eq!(here.value(since).await, first, "since when there is no session does not change with each try");
    here.run("UPDATE gundb.peer_state SET lost = lost - interval '2 min'").await;
    let told = here.value(PEERS).await;
    assert!(told.starts_with("WARNING 1 peer, 0 connected. site1: no session since "), "{told}");
    world.set_cables(gundb_clusters::proxy::Cable::Whole);
    comes_to(&here, PEERS, "OK 1 peer, 1 connected.").await;

    // A site that reconnects with a new identity and its old name replaces its old row.
    here.run("SELECT gundb.new_identity('site0')").await;
    here.run("INSERT INTO moves (type) VALUES ('Moved')").await;
    let site = here.value("SELECT gundb.site_id()").await;
    comes_to(&there, "SELECT string_agg(site::text, ',') FROM gundb.peer_status", &site).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn peer_with_a_different_event_schema_still_replicates() {
    let mut world = World::new(&[Postgres::fifteen()], 1, 2).await;
    let (here, there) = (world.sites[0].session().await, world.sites[1].session().await);
    let insert = |data: &str| format!("INSERT INTO moves (type, data) VALUES ('Received', '{data}')");
    here.run(r#"SELECT gundb.define_event('moves', 'Received', '{"required": ["sku"]}')"#).await;
    there.run(r#"SELECT gundb.define_event('moves', 'Received', '{"required": ["qty"]}')"#).await;
    here.run(&insert(r#"{"sku": "A-1"}"#)).await;
    there.run(&insert(r#"{"qty": 1}"#)).await;
    assert_eq!(here.refusal(&insert(r#"{"qty": 1}"#)).await, "GD003");
    world.link(0, 1, Duration::ZERO).await;
    world.converge(PATIENCE).await;
    comes_to(&here, "SELECT gundb.sync_now('site1', '10 s')", "t").await;
    // The events that each site wrote under its own schema are at both sites, and none is pending.
    for session in [&here, &there] {
        assert_eq!(session.value("SELECT count(*) FROM moves").await, "2");
        assert_eq!(session.value("SELECT count(*) FROM gundb.pending").await, "0");
    }
    // Afterwards the same schema is valid at both sites: the later one of the same version.
    let fits = async |session: &Session| {
        let (sku, qty) = (insert(r#"{"sku": "A-2"}"#), insert(r#"{"qty": 2}"#));
        (session.try_run(&sku).await.is_ok(), session.try_run(&qty).await.is_ok())
    };
    let both = (fits(&here).await, fits(&there).await);
    assert_eq!(both.0, both.1);
    assert_eq!(both.0, (false, true), "the schema that was defined later");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn sync_now_is_not_answered_by_an_exchange_that_ended_before_it() {
    let (world, here, there) = two().await;
    let (holder, watcher) = (world.sites[0].session().await, world.sites[0].session().await);
    // The worker completes an exchange, and waits to record it.
    holder.run("BEGIN; LOCK gundb.peer_state IN SHARE MODE").await;
    here.run("SELECT gundb.sync_now('site1', '0 s')").await;
    let waits = "SELECT count(*) FROM pg_locks WHERE relation = 'gundb.peer_state'::regclass AND NOT granted";
    comes_to(&watcher, waits, "1").await;

    there.run("SELECT gundb.revoke_peer('replicator')").await;
    here.run("INSERT INTO moves (type) VALUES ('Moved')").await;
    let release = async {
        let asks = "SELECT count(*) FROM pg_stat_activity WHERE query ~ '^SELECT gundb.sync_now.*30 s'
                       AND wait_event_type = 'Extension'";
        comes_to(&watcher, asks, "1").await;
        holder.run("COMMIT").await;
    };
    let (is_synced, ()) = tokio::join!(here.value("SELECT gundb.sync_now('site1', '30 s')"), release);
    assert_eq!(is_synced, "f");
}
