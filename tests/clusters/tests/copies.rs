//! Copies of a site that run beside the original. No dot is ever used twice, however the copy was made.
//!
//! Lanes need no detection of copies: every start of a server begins a new run. A copy's peers decide whether it may
//! exchange events.

use gundb_clusters::cluster::Stop;
use gundb_clusters::events::{self, Witness};
use gundb_clusters::proxy::until;
use gundb_clusters::session::Session;
use gundb_clusters::sites::url;
use gundb_clusters::{Cluster, Postgres};
use std::collections::BTreeSet;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering::Relaxed};
use std::time::Duration;

const DATABASE: &str = "shop";

/// Starts a server with a stream and some events, and restarts it once.
async fn original(settings: &[(&str, &str)]) -> Cluster {
    let cluster = Cluster::start(&Postgres::fifteen(), settings);
    let session = cluster.database(DATABASE).await;
    session.run("SELECT gundb.create_stream('moves'); SELECT gundb.set_site_name('paris')").await;
    append(&session, "before").await;
    cluster.restart();
    append(&cluster.connect(DATABASE).await, "before, second life").await;
    cluster
}

/// Appends several transactions, including one with two statements.
async fn append(session: &Session, who: &str) {
    session
        .run(&format!(
            "INSERT INTO moves (type, key) SELECT 'Moved', '{who}' FROM generate_series(1, 20);
             SELECT gundb.append('moves', 'Moved', key => '{who}')"
        ))
        .await;
    for n in 0..10 {
        session.run(&format!("BEGIN; INSERT INTO moves (type, key) VALUES ('Moved', '{who} {n}'); COMMIT")).await;
    }
}

/// Returns the runs of the lanes with events by `who`, or of all lanes if `who` is empty.
async fn runs(session: &Session, who: &str) -> BTreeSet<String> {
    let sql = format!("SELECT DISTINCT split_part(lane::text, '-', 1) FROM moves WHERE key LIKE '{who}%'");
    session.rows(&sql).await.into_iter().flatten().collect()
}

/// Appends to both sites, and panics if they use the same dot or run.
async fn go_on_apart(original: &Session, copy: &Session) {
    let mut witness = Witness::default();
    for round in 0..3 {
        witness.look(original, "moves").await;
        witness.look(copy, "moves").await;
        append(copy, &format!("copy {round}")).await;
        append(original, &format!("original {round}")).await;
    }
    witness.look(original, "moves").await;
    witness.look(copy, "moves").await;
    for session in [original, copy] {
        events::assert_whole(session, "moves").await;
        assert_eq!(session.value("SELECT gundb.site_name()").await, "paris");
    }
    assert_eq!(original.value("SELECT gundb.site_id()").await, copy.value("SELECT gundb.site_id()").await);
    let own = runs(copy, "copy").await;
    assert_eq!(own.len(), 1, "the copy writes in one run");
    assert!(own.is_disjoint(&runs(original, "").await), "the original and the copy share a run");
}

/// Checks that both sites have the same digest of their common past.
async fn assert_same_past(original: &Session, copy: &Session) {
    let clock = |session| async move { Session::value(session, "SELECT gundb.site_clock()").await };
    let meet = format!("gundb.clock_meet('{}', '{}')", clock(original).await, clock(copy).await);
    let digest = format!("SELECT gundb.digest('moves', {meet})");
    assert_eq!(original.value(&digest).await, copy.value(&digest).await, "of what both hold");
}

#[tokio::test]
async fn a_base_backup_taken_under_load_writes_lanes_of_its_own() {
    let cluster = Arc::new(original(&[]).await);
    let stop = Arc::new(AtomicBool::new(false));
    let load = tokio::spawn({
        let (cluster, stop) = (cluster.clone(), stop.clone());
        async move {
            let session = cluster.connect(DATABASE).await;
            while !stop.load(Relaxed) {
                append(&session, "load").await;
            }
        }
    });
    let copy = tokio::task::spawn_blocking({
        let cluster = cluster.clone();
        move || cluster.base_backup(&["-X", "fetch"])
    });
    let copy = copy.await.unwrap();
    stop.store(true, Relaxed);
    load.await.unwrap();
    copy.launch();
    let (original, copy) = (cluster.connect(DATABASE).await, copy.connect(DATABASE).await);
    events::assert_whole(&copy, "moves").await;
    go_on_apart(&original, &copy).await;
    assert_same_past(&original, &copy).await;
}

#[tokio::test]
async fn two_copies_of_a_stopped_data_directory_and_the_original_all_go_on() {
    let cluster = original(&[]).await;
    cluster.stop(Stop::Fast);
    let copies = [cluster.copy_stopped(), cluster.copy_stopped()];
    cluster.launch();
    let original = cluster.connect(DATABASE).await;
    let mut sessions = Vec::new();
    for copy in &copies {
        copy.launch();
        sessions.push(copy.connect(DATABASE).await);
    }
    go_on_apart(&original, &sessions[0]).await;
    go_on_apart(&original, &sessions[1]).await;
    let mut witness = Witness::default();
    for session in sessions.iter().chain([&original]) {
        witness.look(session, "moves").await;
    }
    assert_same_past(&original, &sessions[1]).await;
}

#[tokio::test]
async fn older_copy_restored_in_place_reuses_no_dot() {
    let cluster = original(&[]).await;
    let mut witness = Witness::default();
    cluster.stop(Stop::Fast);
    let backup = cluster.copy_stopped();
    cluster.launch();
    let session = cluster.connect(DATABASE).await;
    append(&session, "lost with the restore").await;
    witness.look(&session, "moves").await;
    let before = runs(&session, "").await;
    drop(session);
    cluster.stop(Stop::Immediate);

    // The restored server has the same system identifier, timeline and paths.
    backup.launch();
    let session = backup.connect(DATABASE).await;
    append(&session, "after the restore").await;
    witness.look(&session, "moves").await;
    events::assert_whole(&session, "moves").await;
    assert!(before.is_disjoint(&runs(&session, "after").await), "the restored server goes on in a run from before");
    assert_eq!(session.value("SELECT count(*) FROM moves WHERE key = 'lost with the restore'").await, "0");
}

#[tokio::test]
async fn a_standby_reads_and_refuses_appends_and_once_promoted_writes_lanes_of_its_own() {
    let cluster = original(&[("wal_level", "replica"), ("max_wal_senders", "5"), ("hot_standby", "on")]).await;
    let standby = cluster.base_backup(&["-R", "-X", "stream"]);
    standby.launch();
    let original = cluster.connect(DATABASE).await;
    append(&original, "streamed").await;
    let copy = standby.connect(DATABASE).await;
    let target = original.value("SELECT pg_current_wal_flush_lsn()").await;
    while copy.value(&format!("SELECT pg_last_wal_replay_lsn() >= '{target}'")).await != "t" {
        tokio::time::sleep(Duration::from_millis(10)).await;
    }

    // Reading does not need a run.
    for read in [
        "SELECT count(*) FROM gundb.read('moves', max => 1000000)",
        "SELECT gundb.site_clock()",
        "SELECT gundb.site_id()",
        "SELECT gundb.site_name()",
        "SELECT gundb.digest('moves')",
        "SELECT name || rows FROM gundb.stream WHERE name = 'moves'",
        "SELECT string_agg(name || own || runs, ' ') FROM gundb.site",
        "SELECT count(*) FROM gundb.verify('moves')",
        "SELECT count(*) FROM gundb.consumer",
    ] {
        assert_eq!(copy.value(read).await, original.value(read).await, "{read}");
    }
    for write in [
        "INSERT INTO moves (type) VALUES ('Moved')",
        "SELECT gundb.append('moves', 'Moved')",
        "SELECT gundb.create_stream('orders')",
        "SELECT gundb.set_site_name('lyon')",
        "SELECT gundb.create_consumer('reader', 'moves')",
    ] {
        assert_eq!(copy.refusal(write).await, "25006", "{write}");
    }

    append(&original, "not streamed any more, maybe").await;
    standby.promote();
    go_on_apart(&original, &copy).await;
    assert_same_past(&original, &copy).await;
    // The same in another session of the promoted server.
    go_on_apart(&original, &standby.connect(DATABASE).await).await;
}

#[tokio::test]
async fn a_database_made_from_a_template_writes_lanes_of_its_own() {
    let cluster = original(&[]).await;
    // PostgreSQL refuses to copy a database with open sessions, so gundb's worker must disconnect.
    let admin = cluster.connect("postgres").await;
    admin.run(&format!("CREATE DATABASE copy TEMPLATE {DATABASE}")).await;
    let (original, copy) = (cluster.connect(DATABASE).await, cluster.connect("copy").await);
    go_on_apart(&original, &copy).await;
    assert_same_past(&original, &copy).await;

    // A copy of a copy, and a database that is renamed and created again under its old name.
    drop(copy);
    admin.run("CREATE DATABASE again TEMPLATE copy").await;
    admin.run("ALTER DATABASE copy RENAME TO renamed").await;
    admin.run("CREATE DATABASE copy TEMPLATE again").await;
    let mut sessions = vec![original];
    for name in ["copy", "again", "renamed"] {
        sessions.push(cluster.connect(name).await);
    }
    let mut witness = Witness::default();
    for session in &sessions {
        append(session, &session.value("SELECT current_database()").await).await;
        witness.look(session, "moves").await;
        events::assert_whole(session, "moves").await;
    }
}

#[tokio::test]
async fn dropping_a_stream_or_resetting_reuses_no_dot() {
    let cluster = original(&[]).await;
    let session = cluster.connect(DATABASE).await;
    let mut witness = Witness::default();
    witness.look(&session, "moves").await;
    for round in 0..4 {
        let end = if round % 2 == 0 {
            "SELECT gundb.drop_stream('moves'); SELECT gundb.create_stream('moves')"
        } else {
            "SELECT gundb.reset()"
        };
        session.run(end).await;
        append(&session, &format!("round {round}")).await;
        witness.look(&session, "moves").await;
        events::assert_whole(&session, "moves").await;
        // The same in a transaction that is rolled back, and in one that appends before and after.
        session.run(&format!("BEGIN; INSERT INTO moves (type) VALUES ('Moved'); {end}; INSERT INTO moves (type) VALUES ('Moved'); ROLLBACK")).await;
        append(&session, &format!("round {round}, again")).await;
        session.run(&format!("BEGIN; INSERT INTO moves (type) VALUES ('Moved'); {end}; INSERT INTO moves (type) VALUES ('Moved'); COMMIT")).await;
        append(&session, &format!("round {round}, at last")).await;
        witness.look(&session, "moves").await;
        events::assert_whole(&session, "moves").await;
    }
}

const PATIENCE: Duration = Duration::from_secs(60);

/// Starts a site and a hub that it connects to.
async fn site_and_hub() -> (Cluster, Cluster) {
    let (cluster, hub) = (original(&[]).await, Cluster::start(&Postgres::fifteen(), &[]));
    hub.database("hub").await.run("SELECT gundb.grant_peer('postgres', accept => 'any')").await;
    let add = format!("SELECT gundb.add_peer('hub', '{}')", url(hub.home(), "postgres", "hub"));
    cluster.connect(DATABASE).await.run(&add).await;
    (cluster, hub)
}

async fn comes_to(session: &Session, sql: &str, wanted: &str) {
    until(PATIENCE, || async { session.value(sql).await == wanted }, || format!("not {wanted}: {sql}")).await;
}

const STANDING: &str = "SELECT state FROM gundb.standing()";
const CONNECTED: &str = "SELECT state FROM gundb.peer_status WHERE peer = 'hub'";

#[tokio::test]
async fn restore_in_place_waits_for_peer_confirmation_but_a_restart_does_not() {
    let (cluster, _hub) = site_and_hub().await;
    comes_to(&cluster.connect(DATABASE).await, CONNECTED, "connected").await;
    cluster.stop(Stop::Immediate);
    cluster.launch();
    let session = cluster.connect(DATABASE).await;
    assert_eq!(session.value(STANDING).await, "settled");
    comes_to(&session, CONNECTED, "connected").await;
    drop(session);
    cluster.stop(Stop::Fast);
    let copy = cluster.copy_stopped();
    copy.launch();
    let session = copy.connect(DATABASE).await;
    comes_to(&session, CONNECTED, "connected").await;
    assert_eq!(session.value(STANDING).await, "settled");

    // The same for a dump.
    let dump = copy.home().join("dump");
    assert!(copy.client("pg_dump").args(["-d", DATABASE, "-f"]).arg(&dump).status().expect("pg_dump").success());
    let admin = copy.connect("postgres").await;
    drop(session);
    admin.run(&format!("ALTER DATABASE {DATABASE} ALLOW_CONNECTIONS false")).await;
    admin.run(&format!("DROP DATABASE {DATABASE} WITH (FORCE)")).await;
    admin.run("CREATE DATABASE restored").await;
    let restored = copy
        .client("psql")
        .args(["-q", "-v", "ON_ERROR_STOP=1", "-d", "restored", "-f"])
        .arg(&dump)
        .output()
        .expect("psql");
    assert!(restored.status.success(), "{}", String::from_utf8_lossy(&restored.stderr));
    let session = copy.connect("restored").await;
    comes_to(&session, CONNECTED, "connected").await;
    assert_eq!(session.value(STANDING).await, "settled");
    assert_eq!(
        session.value("SELECT system = (SELECT system_identifier FROM pg_control_system()) FROM gundb.place").await,
        "t"
    );
}

#[tokio::test]
async fn a_dump_restored_beside_its_original_asks_before_it_exchanges_anything() {
    let (cluster, hub) = site_and_hub().await;
    comes_to(&cluster.connect(DATABASE).await, CONNECTED, "connected").await;
    let dump = cluster.home().join("dump");
    assert!(cluster.client("pg_dump").args(["-d", DATABASE, "-f"]).arg(&dump).status().expect("pg_dump").success());
    let test = Cluster::start(&Postgres::fifteen(), &[]);
    test.connect("postgres").await.run("CREATE DATABASE test").await;
    assert!(test.client("psql").args(["-q", "-d", "test", "-f"]).arg(&dump).output().expect("psql").status.success());
    let session = test.connect("test").await;
    append(&session, "test").await;
    assert_eq!(session.value(STANDING).await, "asking");
    comes_to(&session, STANDING, "held").await;
    // It does not accept sessions either.
    session.run("SELECT gundb.grant_peer('postgres')").await;
    let there = hub.connect("hub").await;
    there.run("SELECT gundb.add_peer('spool', 'file:///nowhere')").await;
    let hello = there.value("SELECT gundb.session_greet('spool')").await;
    assert_eq!(session.refusal(&format!("SELECT gundb.session_hello('{hello}')")).await, "55000");
    assert_eq!(there.value("SELECT count(*) FROM moves WHERE key LIKE 'test%'").await, "0");
    session.run("SELECT gundb.new_identity('test')").await;
    comes_to(&session, CONNECTED, "connected").await;
    // A dump has no key, so nobody can sign what it has written in the original's name.
    comes_to(&there, "SELECT count(*) FROM gundb.health WHERE message LIKE '%without a signature%'", "1").await;
    there.run("ALTER SYSTEM SET gundb.require_signatures = off").await;
    there.run("SELECT pg_reload_conf()").await;
    comes_to(&there, "SHOW gundb.require_signatures", "off").await;
    // A session offers refused events again only after a minute.
    test.stop(Stop::Fast);
    test.launch();
    comes_to(&there, "SELECT count(*) > 0 FROM moves WHERE key LIKE 'test%'", "t").await;
}

#[tokio::test]
async fn a_copy_whose_peers_cannot_tell_exchanges_events_with_a_warning() {
    let (cluster, hub) = site_and_hub().await;
    // Peers with gundb 0.2 do not have this function.
    let there = hub.connect("hub").await;
    there.run("ALTER EXTENSION gundb DROP FUNCTION gundb.session_other_run(bytea); DROP FUNCTION gundb.session_other_run(bytea)").await;
    let copy = cluster.base_backup(&["-X", "fetch"]);
    copy.launch();
    let session = copy.connect(DATABASE).await;
    comes_to(&session, CONNECTED, "connected").await;
    assert_eq!(session.value(STANDING).await, "unverified");
    assert_eq!(session.value("SELECT status FROM gundb.health WHERE \"check\" = 'standing'").await, "WARNING");
    session.run("SELECT gundb.take_over()").await;
    assert_eq!(session.value("SELECT status FROM gundb.health WHERE \"check\" = 'standing'").await, "OK");
}

#[tokio::test]
async fn a_promoted_standby_asks_whether_its_primary_is_gone() {
    let (cluster, _hub) = site_and_hub().await;
    let standby = cluster.base_backup(&["-R", "-X", "stream"]);
    standby.launch();
    comes_to(&cluster.connect(DATABASE).await, CONNECTED, "connected").await;
    standby.promote();
    let session = standby.connect(DATABASE).await;
    comes_to(&session, STANDING, "asking").await;
    cluster.stop(Stop::Immediate);
    comes_to(&session, STANDING, "settled").await;
    comes_to(&session, CONNECTED, "connected").await;
}
