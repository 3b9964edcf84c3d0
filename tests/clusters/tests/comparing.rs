//! Functions that ask a peer over the worker's session: `compare`, `wait_for_flush` and `sync_now`.

use gundb_clusters::proxy::{Cable, until};
use gundb_clusters::sites::{Topology, World, url};
use gundb_clusters::{Cluster, Postgres, Session, Stop};
use std::time::{Duration, Instant};

const PATIENCE: Duration = Duration::from_secs(60);

async fn comes_to(session: &Session, sql: &str, wanted: &str) {
    until(PATIENCE, async || session.value(sql).await == wanted, || format!("{wanted} of {sql}")).await;
}

/// Starts two sites with the same events.
async fn two() -> (World, Session, Session) {
    let mut world = World::new(&[Postgres::fifteen()], 1, 2).await;
    world.connect_all(Topology::Chain).await;
    let (here, there) = (world.sites[0].session().await, world.sites[1].session().await);
    for session in [&here, &there] {
        session.run(r#"INSERT INTO moves (type, key, data) SELECT 'Moved', 'k' || n % 7, jsonb_build_object('n', n) FROM generate_series(1, 500) n"#).await;
    }
    world.converge(PATIENCE).await;
    assert_eq!(here.value("SELECT gundb.sync_now('site1', '30 s')").await, "t");
    (world, here, there)
}

/// Returns the result of comparing a stream or a view.
async fn result(session: &Session, kind: &str, name: &str) -> String {
    session
        .value(&format!(
            "SELECT string_agg(result, ',') FROM gundb.compare('site1', '30 s') WHERE kind = '{kind}' AND name = '{name}'"
        ))
        .await
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn compare_reports_equal_sites_and_one_sided_differences() {
    let (world, here, there) = two().await;
    let row = here
        .rows(
            "SELECT c.result, c.common, c.only_here, c.only_there, c.digest_here = c.digest_there, c.digest_here = gundb.digest('moves'), c.differs_at IS NULL
               FROM gundb.compare('site1', '30 s') c WHERE kind = 'stream' AND name = 'moves'",
        )
        .await
        .remove(0);
    assert_eq!(row, ["equal", "1000", "0", "0", "t", "t", "t"]);
    assert_eq!(result(&here, "stream", "gundb").await, "equal");
    assert_eq!(result(&here, "view", "stock").await, "equal");

    // Each site defines its own views.
    let view = |columns: &str| format!("SELECT gundb.create_view('v', 'moves', '{columns}')");
    here.run(&view(r#"{"n": {"fold": "count"}}"#)).await;
    assert_eq!(result(&here, "view", "v").await, "only here");
    there.run(&view(r#"{"n": {"fold": "sum", "value": "n"}}"#)).await;
    assert_eq!(result(&here, "view", "v").await, "differs");

    // Streams that are not replicated are listed without details.
    here.run("SELECT gundb.create_stream('dropped'), gundb.create_stream('hidden')").await;
    comes_to(&there, "SELECT count(*) FROM gundb.stream_table WHERE name IN ('dropped', 'hidden')", "2").await;
    here.run("SELECT gundb.drop_stream('dropped')").await;
    there.run("SELECT gundb.grant_peer('replicator', '{*, !hidden}', '{*, !hidden}', 'any')").await;
    there.run("INSERT INTO hidden (type) VALUES ('Hidden')").await;
    comes_to(&here, "SELECT state FROM gundb.peer_status", "connected").await;
    until(PATIENCE, async || here.try_rows("SELECT FROM gundb.compare('site1')").await.is_ok(), || "a comparison")
        .await;
    assert_eq!(result(&here, "stream", "dropped").await, "only there");
    assert_eq!(result(&here, "stream", "hidden").await, "not exchanged");
    let told = "SELECT count(*) FROM gundb.compare('site1') WHERE name = 'hidden' AND (digest_there IS NOT NULL OR differs_at IS NOT NULL)";
    assert_eq!(here.value(told).await, "0");

    // Events in flight are not reported as a difference.
    world.set_cables(Cable::Cut);
    here.run("INSERT INTO moves (type) VALUES ('Late')").await;
    world.set_cables(Cable::Whole);
    until(PATIENCE, async || here.try_rows("SELECT FROM gundb.compare('site1')").await.is_ok(), || "a session again")
        .await;
    assert_eq!(result(&here, "stream", "moves").await, "equal");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn compare_finds_the_first_differing_event() {
    let (_world, here, there) = two().await;
    let dot = there
        .value("SELECT gundb.dot(site, gundb.stream_id('moves'), lane, seq) FROM moves WHERE seq = 137 AND site = gundb.site_id()")
        .await;
    there.run("ALTER TABLE moves DISABLE TRIGGER ALL").await;
    there
        .run("UPDATE moves SET chain = md5(chain::text)::gundb.chain WHERE seq >= 137 AND site = gundb.site_id()")
        .await;
    let row = here
        .rows("SELECT result, differs_at, common, detail FROM gundb.compare('site1', '30 s') WHERE name = 'moves'")
        .await
        .remove(0);
    assert_eq!(row[..3], ["differs", &dot, "1000"]);
    assert!(row[3].contains("fork"), "{}", row[3]);
    // The other streams are equal, and the session continues.
    assert_eq!(result(&here, "stream", "gundb").await, "equal");
    assert_eq!(here.value("SELECT state FROM gundb.peer_status").await, "connected");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn compare_reports_an_unavailable_peer_immediately() {
    let (world, here, there) = two().await;
    let refused = async |session: &Session, sql: &str, sqlstate: &str| {
        let begun = Instant::now();
        assert_eq!(session.refusal(sql).await, sqlstate, "{sql}");
        assert!(begun.elapsed() < Duration::from_secs(5), "{sql} took {:?}", begun.elapsed());
    };
    const ASK: &str = "SELECT * FROM gundb.compare('site1', '1 min')";
    refused(&here, "SELECT * FROM gundb.compare('nobody')", "42704").await;
    refused(&here, "SELECT * FROM gundb.compare(NULL)", "22004").await;
    // A site cannot ask peers that connect to it.
    refused(&there, "SELECT * FROM gundb.compare('site0')", "42704").await;
    here.run("SELECT gundb.pause_peer('site1')").await;
    refused(&here, ASK, "55000").await;
    here.run("SELECT gundb.resume_peer('site1')").await;
    comes_to(&here, "SELECT state FROM gundb.peer_status", "connected").await;
    world.set_cables(Cable::Cut);
    comes_to(&here, "SELECT state IN ('waiting', 'connecting') FROM gundb.peer_status", "t").await;
    refused(&here, ASK, "08003").await;
    world.set_cables(Cable::Whole);
    comes_to(&here, "SELECT gundb.sync_now('site1', '10 s')", "t").await;
    // A silent peer is waited for no longer than requested.
    world.set_cables(Cable::Silent);
    refused(&here, "SELECT * FROM gundb.compare('site1', '1 s')", "08003").await;
    world.set_cables(Cable::Whole);
    here.run("ALTER SYSTEM SET gundb.dial_peers = off").await;
    here.run("SELECT pg_reload_conf()").await;
    comes_to(&here, "SELECT state || ': ' || last_error FROM gundb.peer_status", "paused: gundb.dial_peers is off")
        .await;
    refused(&here, ASK, "55000").await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn flushed_events_survive_a_crash_of_the_peer() {
    let mut world = World::new(&[Postgres::fifteen()], 2, 2).await;
    world.servers[1].configure("wal_writer_delay = 10s");
    world.servers[1].restart();
    world.connect_all(Topology::Chain).await;
    let (here, there) = (world.sites[0].session().await, world.sites[1].session().await);
    let flushed = |timeout: &str| format!("SELECT gundb.wait_for_flush(gundb.site_clock(), 'site1', '{timeout}')");
    for _ in 0..3 {
        here.run("INSERT INTO moves (type) VALUES ('Paid')").await;
        assert_eq!(here.value(&flushed("60 s")).await, "t");
    }
    assert_eq!(there.refusal("SELECT gundb.wait_for_flush(gundb.site_clock(), 'site0')").await, "55000");
    world.set_cables(Cable::Cut);
    world.servers[1].stop(Stop::Immediate);
    world.servers[1].launch();
    let there = world.sites[1].session().await;
    assert_eq!(there.number("SELECT count(*) FROM moves").await, 3);
    assert_eq!(there.value("SELECT gundb.wait_for_flush(gundb.site_clock())").await, "t");
    // An earlier answer does not count: the peer may have been restored since.
    assert_eq!(here.value(&flushed("200 ms")).await, "f");
    assert_eq!(here.refusal("SELECT gundb.wait_for_flush(gundb.site_clock(), 'nobody')").await, "42704");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn sync_now_is_false_while_exchanged_events_wait_at_either_end() {
    let (_world, here, there) = two().await;
    for (writer, refuser) in [(&there, &here), (&here, &there)] {
        refuser.run("ALTER TABLE moves ADD CONSTRAINT known CHECK (type <> 'Odd') NOT VALID").await;
        writer.run("INSERT INTO moves (type) VALUES ('Odd')").await;
        comes_to(refuser, "SELECT count(*) FROM gundb.staged", "1").await;
        assert_eq!(here.value("SELECT gundb.sync_now('site1', '1 s')").await, "f");
        refuser.run("ALTER TABLE moves DROP CONSTRAINT known").await;
        refuser.run("SELECT gundb.retry_pending()").await;
        assert_eq!(here.value("SELECT gundb.sync_now('site1', '60 s')").await, "t");
    }
    // The events of a new stream wait until the worker has made its table.
    for (writer, reader, stream) in [(&there, &here, "theirs"), (&here, &there, "ours")] {
        writer
            .run(&format!("SELECT gundb.create_stream('{stream}'); INSERT INTO {stream} (type) VALUES ('First')"))
            .await;
        assert_eq!(here.value("SELECT gundb.sync_now('site1', '60 s')").await, "t");
        assert_eq!(reader.number(&format!("SELECT gundb.stream_rows('{stream}')")).await, 1);
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn waiting_is_in_vain_while_row_security_stops_a_stream_that_both_filters_carry() {
    let server = Cluster::start(&Postgres::fifteen(), &[("gundb.reconnect_max", "1")]);
    let (here, there) = (server.database("here").await, server.database("there").await);
    there.run("SELECT gundb.set_site_name('there'), gundb.create_stream('visits')").await;
    there.run("CREATE ROLE caller LOGIN; ALTER TABLE visits ENABLE ROW LEVEL SECURITY").await;
    there.run("SELECT gundb.grant_peer('caller'); INSERT INTO visits (type) VALUES ('There')").await;
    here.run("SELECT gundb.create_stream('visits'); INSERT INTO visits (type) VALUES ('Here')").await;
    here.run(&format!("SELECT gundb.add_peer('there', '{}')", url(server.home(), "caller", "there"))).await;
    let waits = |timeout: &str| {
        format!(
            "SELECT concat(gundb.wait_for(c, 'there', '{timeout}'), gundb.wait_for_flush(c, 'there', '{timeout}'))
               FROM gundb.site_clock() c"
        )
    };
    let stopped = "SELECT NOT gundb.sync_now('there', '60 s') AND (SELECT last_error FROM gundb.peer_status)
                          LIKE 'row-level security at site \"there\" stops the exchange of stream \"visits\"%'";
    comes_to(&here, stopped, "t").await;
    assert_eq!(here.value(&waits("1 s")).await, "ff");
    assert_eq!(here.value("SELECT to_send || ' ' || to_receive FROM gundb.peer_status").await, "1 1");
    assert_eq!(here.value("SELECT status FROM gundb.check_health('peers')").await, "WARNING");

    // Each direction counts by itself, and only if both filters carry the stream.
    here.run("SELECT gundb.alter_peer('there', push => '{}')").await;
    assert_eq!(here.value(&waits("60 s")).await, "tt");
    assert_eq!(here.value("SELECT gundb.sync_now('there', '60 s')").await, "f");
    there.run("SELECT gundb.grant_peer('caller', pull => '{*,!visits}')").await;
    comes_to(&here, "SELECT gundb.sync_now('there', '60 s')", "t").await;
    here.run("SELECT gundb.alter_peer('there', push => '{*}')").await;
    comes_to(&here, stopped, "t").await;

    there.run("ALTER ROLE caller BYPASSRLS; SELECT gundb.grant_peer('caller')").await;
    comes_to(&here, "SELECT gundb.sync_now('there', '60 s')", "t").await;
    assert_eq!(here.value(&waits("60 s")).await, "tt");
    for site in [&here, &there] {
        assert_eq!(site.number("SELECT count(*) FROM visits").await, 2);
    }
}
