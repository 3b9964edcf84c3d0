//! Exchange between sites of the last release and of this version. `make test-mixed` builds that release and runs these
//! tests.

use crate::nodes::{free_port, token};
use gundb_clusters::daemon::{Daemon, output, program};
use gundb_clusters::sites::{Topology, World, url};
use gundb_clusters::{Cluster, Postgres, Session};
use std::fs;
use std::net::TcpListener;
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};
use std::process::{Command, Output};
use std::sync::Arc;
use std::time::{Duration, Instant};

type Run = fn(&str, &[&str]) -> String;

const PATIENCE: Duration = Duration::from_secs(60);

/// Returns the path of the last release's program.
fn previous_program() -> PathBuf {
    let target = std::env::var_os("GUNDB_PREVIOUS").expect("make test-mixed says where the last release is");
    PathBuf::from(target).join("debug/gundb")
}

/// Runs a command of the last release, which must succeed.
fn previously(store: &str, arguments: &[&str]) -> String {
    let output = Command::new(previous_program()).args(["--store", store]).args(arguments).output().expect("gundb");
    assert!(output.status.success(), "{arguments:?}: {}", String::from_utf8_lossy(&output.stderr));
    String::from_utf8(output.stdout).expect("text")
}

/// Runs a command of this version, which must succeed.
fn presently(store: &str, arguments: &[&str]) -> String {
    let output = output(store, arguments);
    assert!(output.status.success(), "{arguments:?}: {}", String::from_utf8_lossy(&output.stderr));
    String::from_utf8(output.stdout).expect("text")
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs the last release: make test-mixed"]
async fn servers_of_both_versions_converge() {
    let mut world = World::new(&[Postgres::previous(), Postgres::fifteen()], 2, 4).await;
    // Each version connects to the other.
    world.connect_all(Topology::Ring).await;
    let mut world = Arc::new(world);
    let mut random = fastrand::Rng::with_seed(7);
    world.write_during(&mut random, async |_| tokio::time::sleep(Duration::from_secs(2)).await).await;
    world.converge(PATIENCE).await;
    world.assert_well().await;
    let keys = "SELECT string_agg(message, '') FROM gundb.health WHERE \"check\" = 'keys'";
    let has_keys = std::env::var_os("GUNDB_PREVIOUS_HAS_KEYS").is_some();
    let notice = if has_keys { "not TLS: site" } else { "Peers of earlier releases, without keys: site" };
    let mut named = 0;
    for site in &world.sites {
        let said = site.session().await.value(keys).await;
        named += usize::from(said.contains(notice));
    }
    let has_tls = std::env::var_os("GUNDB_PREVIOUS_HAS_TLS").is_some();
    assert_eq!(named, if has_tls { 0 } else { 2 }, "each new site names its peers without TLS");
}

async fn hub(postgres: &Postgres) -> (Cluster, Session, String) {
    let cluster = Cluster::start(postgres, &[]);
    let hub = cluster.database("hub").await;
    hub.run("SELECT gundb.set_site_name('hub'), gundb.create_stream('moves')").await;
    hub.run("CREATE ROLE device LOGIN; SELECT gundb.grant_peer('device', accept => 'any')").await;
    hub.run("INSERT INTO moves (type, key) SELECT 'Moved', n::text FROM generate_series(1, 300) n").await;
    let url = url(cluster.home(), "device", "hub");
    (cluster, hub, url)
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs the last release: make test-mixed"]
async fn edge_nodes_and_servers_of_both_versions_exchange_everything() {
    let ways: [(&str, Postgres, Run); 2] = [
        ("an old node, a new server", Postgres::fifteen(), previously),
        ("a new node, an old server", Postgres::previous(), presently),
    ];
    for (way, postgres, run) in ways {
        let (_cluster, hub, url) = hub(&postgres).await;
        let home = tempfile::tempdir().expect("a directory");
        let store = home.path().join("device").display().to_string();
        run(&store, &["init", "--name", "device"]);
        run(&store, &["peer", "add", "hub", &url]);
        run(&store, &["sync", "--once"]);
        run(&store, &["append", "moves", "Moved", "--key", "here"]);
        run(&store, &["sync", "--once"]);
        let theirs = hub.value("SELECT gundb.digest('moves')").await;
        assert_eq!(run(&store, &["digest", "moves"]).trim(), theirs, "{way}");
        assert_eq!(hub.value("SELECT count(*) FROM moves").await, "301", "{way}");
    }
}

#[test]
#[ignore = "needs the last release: make test-mixed"]
fn bundles_of_both_versions_are_read_by_the_other() {
    for (from, to) in [(previously as Run, presently as Run), (presently, previously)] {
        let home = tempfile::tempdir().expect("a directory");
        let [sender, receiver, out] =
            ["sender", "receiver", "out"].map(|name| home.path().join(name).display().to_string());
        from(&sender, &["init", "--name", "sender"]);
        from(&sender, &["stream", "create", "moves"]);
        from(&sender, &["append", "moves", "Moved", "--key", "k", "--data", r#"{"n": 1}"#]);
        from(&sender, &["bundle", "export", &out]);
        to(&receiver, &["init", "--name", "receiver"]);
        for bundle in fs::read_dir(&out).expect("bundles") {
            to(&receiver, &["bundle", "import", &bundle.expect("a bundle").path().display().to_string()]);
        }
        assert_eq!(from(&sender, &["digest", "moves"]), to(&receiver, &["digest", "moves"]));
    }
}

/// Creates an edge store that has appended one event.
fn device(run: Run, home: &Path, name: &str) -> String {
    let store = home.join(name).display().to_string();
    run(&store, &["init", "--name", name]);
    run(&store, &["stream", "create", "moves"]);
    run(&store, &["append", "moves", "Moved", "--key", name]);
    store
}

#[test]
#[ignore = "needs the last release: make test-mixed"]
fn edge_nodes_of_both_versions_exchange_by_a_directory() {
    let (home, stick) = (tempfile::tempdir().expect("a directory"), tempfile::tempdir().expect("a directory"));
    let (old, new) = (device(previously, home.path(), "old"), device(presently, home.path(), "new"));
    let url = format!("file://{}", stick.path().display());
    previously(&old, &["peer", "add", "new", &url]);
    presently(&new, &["peer", "add", "old", &url]);
    for _ in 0..2 {
        previously(&old, &["sync", "--once"]);
        presently(&new, &["sync", "--once"]);
    }
    assert_eq!(previously(&old, &["digest"]), presently(&new, &["digest"]));
}

#[test]
#[ignore = "needs the last release: make test-mixed"]
fn edge_nodes_of_both_versions_exchange_by_grpc() {
    let ways =
        [(previous_program(), previously as Run, presently as Run), (program().to_owned(), presently, previously)];
    for (program, listens, dials) in ways {
        let home = tempfile::tempdir().expect("a directory");
        let (shore, boat) = (device(listens, home.path(), "shore"), device(dials, home.path(), "boat"));
        let address = TcpListener::bind("127.0.0.1:0").and_then(|free| free.local_addr()).expect("a port");
        let token = home.path().join("token").display().to_string();
        fs::write(&token, "the-token-of-the-site-boat").expect("a token");
        fs::set_permissions(&token, fs::Permissions::from_mode(0o600)).expect("its rights");
        let grant = format!("[[grant]]\nname = 'boat'\ntoken_file = '{token}'\naccept = 'any'");
        fs::write(format!("{shore}/gundb.toml"), format!("[listen]\naddress = '{address}'\n{grant}")).expect("a file");
        let mut run = Command::new(program);
        run.args(["--store", &shore, "run"]);
        let daemon = Daemon::begin(run);
        dials(&boat, &["peer", "add", "shore", &format!("grpc://{address}?tokenfile={token}")]);
        dials(&boat, &["sync", "--once"]);
        daemon.stop();
        assert_eq!(listens(&shore, &["digest"]), dials(&boat, &["digest"]));
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs the last release: make test-mixed"]
async fn gateway_works_when_it_or_its_database_or_its_peer_is_old() {
    for old in ["gateway", "database", "peer"] {
        let (cluster, hub, _) = hub(&if old == "database" { Postgres::previous() } else { Postgres::fifteen() }).await;
        let start = |part: &str, store: &str| {
            let mut run = Command::new(if part == old { previous_program() } else { program().to_owned() });
            run.args(["--store", store, "run"]);
            Daemon::begin(run)
        };
        let home = tempfile::tempdir().expect("a directory");
        let shore = device(if old == "peer" { previously } else { presently }, home.path(), "shore");
        let (token, address) = (token(home.path(), "hub").display().to_string(), format!("127.0.0.1:{}", free_port()));
        let grant = format!("[[grant]]\nname = 'hub'\ntoken_file = '{token}'\naccept = 'any'");
        fs::write(format!("{shore}/gundb.toml"), format!("[listen]\naddress = '{address}'\n{grant}")).expect("a file");
        hub.run(&format!("SELECT gundb.add_peer('shore', 'grpc://{address}?tokenfile={token}')")).await;
        let (peer, gateway) = (start("peer", &shore), start("gateway", &url(cluster.home(), "postgres", "hub")));
        until(&hub, "SELECT count(*) = 301 FROM moves").await;
        assert_eq!(hub.value("SELECT gundb.sync_now('shore', '30 s')").await, "t", "an old {old}");
        gateway.stop();
        peer.stop();
    }
}

/// Runs with each version as the relay.
#[test]
#[ignore = "needs the last release: make test-mixed"]
fn events_pass_a_relay_of_the_other_version_and_get_their_signatures_after_its_update() {
    let health = |store: &str| String::from_utf8(output(store, &["health"]).stdout).expect("text");
    for (ends, middle) in [(presently as Run, previously as Run), (previously, presently)] {
        let home = tempfile::tempdir().expect("a directory");
        let row = [(ends, "author"), (middle, "relay"), (ends, "reader")];
        let row = row.map(|(run, name)| (run, name, device(run, home.path(), name)));
        for pair in row.windows(2) {
            let stick = tempfile::tempdir_in(home.path()).expect("a directory").keep();
            for ((run, _, store), (_, peer, _)) in pair.iter().zip(pair.iter().rev()) {
                run(store, &["peer", "add", peer, &format!("file://{}", stick.display())]);
            }
        }
        for (run, _, store) in row.iter().cycle().take(12) {
            run(store, &["sync", "--once"]);
        }
        assert_eq!(ends(&row[0].2, &["digest", "moves"]), ends(&row[2].2, &["digest", "moves"]));
        assert_eq!(ends(&row[2].2, &["--json", "read", "moves"]).lines().count(), 3);

        for (_, _, store) in row.iter().cycle().take(18) {
            presently(store, &["append", "moves", "Moved"]);
            presently(store, &["sync", "--once"]);
        }
        for said in row.map(|(_, _, store)| health(&store)) {
            assert!(said.contains("No key has a problem.") || said.contains("but can be now"), "{said}");
        }
    }
}

/// Waits until a query returns true.
async fn until(session: &Session, query: &str) {
    let begun = Instant::now();
    while session.value(&format!("SELECT coalesce(({query}), false)::text")).await != "true" {
        assert!(begun.elapsed() < PATIENCE, "never true: {query}");
        tokio::time::sleep(Duration::from_millis(100)).await;
    }
}

/// Ends the waiting time of the hub's orders.
async fn destroy(hub: &Session) {
    hub.run("ALTER SYSTEM SET gundb.forget_after = 1").await;
    hub.run("SELECT pg_reload_conf()").await;
    until(hub, "SELECT bool_or(state = 'destroyed') FROM gundb.forgotten").await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs a release of protocol 1: make test-mixed"]
async fn old_servers_get_forgotten_events_whole_or_not_at_all() {
    let (_cluster, hub, hub_url) = hub(&Postgres::fifteen()).await;
    hub.run("INSERT INTO moves (type, key) VALUES ('Moved', 'k')").await;
    hub.run("SELECT gundb.forget('moves', key => 'k')").await;
    let old = Cluster::start(&Postgres::previous(), &[]);
    let site = async |name: &str| {
        let session = old.database(name).await;
        session.run(&format!("SELECT gundb.set_site_name('{name}'), gundb.create_stream('moves')")).await;
        session
    };
    let (early, dials, answers) = (site("early").await, site("dials").await, site("answers").await);
    let add_hub = format!("SELECT gundb.add_peer('hub', '{hub_url}')");
    early.run(&add_hub).await;
    until(&early, "SELECT count(*) = 302 AND bool_or(key = 'k') FROM moves").await;

    destroy(&hub).await;
    hub.run("INSERT INTO moves (type, key) VALUES ('Moved', 'after')").await;
    until(&early, "SELECT bool_or(key = 'after') FROM moves").await;
    assert_eq!(early.value("SELECT gundb.digest('moves')").await, hub.value("SELECT gundb.digest('moves')").await);

    dials.run(&add_hub).await;
    answers.run("CREATE ROLE hub LOGIN; SELECT gundb.grant_peer('hub', accept => 'any')").await;
    hub.run(&format!("SELECT gundb.add_peer('answers', '{}')", url(old.home(), "hub", "answers"))).await;
    for late in [&dials, &answers] {
        until(late, "SELECT count(*) = 300 FROM moves WHERE type = 'Moved'").await;
        until(late, "SELECT bool_or(software LIKE '%update gundb here%') FROM gundb.peer_status").await;
        late.run("INSERT INTO moves (type) VALUES ('Replied')").await;
    }
    until(&hub, "SELECT count(*) = 2 FROM moves WHERE type = 'Replied'").await;
    until(&hub, "SELECT count(*) = 2 FROM gundb.peer_status WHERE last_error LIKE '%update gundb there'").await;
    assert_eq!(hub.value("SELECT gundb.sync_now('answers')::text").await, "false");
    for site in [&early, &dials, &answers] {
        assert_eq!(site.number("SELECT count(*) FROM gundb.pending").await, 0);
        assert_eq!(site.number("SELECT count(*) FROM gundb.peer_status WHERE state = 'paused'").await, 0);
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs a release of protocol 1: make test-mixed"]
async fn old_edge_nodes_never_read_forgotten_events_from_files() {
    let (_cluster, hub, url) = hub(&Postgres::fifteen()).await;
    hub.run("SELECT gundb.forget('moves', key => '7')").await;
    destroy(&hub).await;
    let (home, stick) = (tempfile::tempdir().expect("a directory"), tempfile::tempdir().expect("a directory"));
    let (old, new) = (device(previously, home.path(), "old"), device(presently, home.path(), "new"));
    presently(&new, &["peer", "add", "hub", &url]);
    presently(&new, &["sync", "--once"]);
    let said = |output: Output| String::from_utf8_lossy(&[output.stdout, output.stderr].concat()).into_owned();

    let out = home.path().join("out").display().to_string();
    presently(&new, &["bundle", "export", &out]);
    let bundle = fs::read_dir(&out).expect("bundles").flatten().next().expect("a bundle").path();
    let import = Command::new(previous_program()).args(["--store", &old, "bundle", "import"]).arg(bundle).output();
    let refusal = said(import.expect("gundb"));
    assert!(refusal.contains("version 2"), "{refusal}");

    let url = format!("file://{}", stick.path().display());
    previously(&old, &["peer", "add", "new", &url]);
    presently(&new, &["peer", "add", "old", &url]);
    previously(&old, &["sync", "--once"]);
    let sync = output(&new, &["sync", "--once"]);
    assert!(!sync.status.success() && said(sync).contains("update gundb there"));
    previously(&old, &["sync", "--once"]);
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs the last release: make test-mixed"]
async fn old_server_holds_up_cuts_and_gets_no_carried_row() {
    let (_cluster, hub, hub_url) = hub(&Postgres::fifteen()).await;
    hub.run("CREATE TABLE stock (id int PRIMARY KEY, qty int); INSERT INTO stock VALUES (1, 0)").await;
    hub.run("SELECT gundb.track_table('stock')").await;
    hub.run("DO $$ BEGIN FOR i IN 1 .. 9 LOOP UPDATE stock SET qty = i; COMMIT; END LOOP; END $$").await;
    let server = Cluster::start(&Postgres::previous(), &[]);
    let old = server.database("old").await;
    old.run(&format!("SELECT gundb.set_site_name('old'), gundb.add_peer('hub', '{hub_url}')")).await;
    until(&old, "SELECT count(*) = 9 FROM gundb.event WHERE type = 'Updated'").await;
    hub.run("SELECT gundb.close_history('stock', '1 s')").await;
    until(&hub, "SELECT count(*) = 1 FROM gundb.retention WHERE held_up_by = 'site old' AND last_cut IS NULL").await;
    hub.run("SELECT gundb.retire_site('old')").await;
    until(&hub, "SELECT last_cut IS NOT NULL FROM gundb.retention").await;
    hub.run("INSERT INTO moves (type) VALUES ('Later')").await;
    until(&old, "SELECT count(*) = 1 FROM moves WHERE type = 'Later'").await;
    assert_eq!(old.number("SELECT count(*) FROM gundb.event WHERE type = 'gundb.Carried'").await, 0);
    // A site that dials is told in the next hello.
    hub.run("SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE usename = 'device'").await;
    for site in [&hub, &old] {
        until(site, "SELECT count(*) > 0 FROM gundb.peer_status p WHERE p::text LIKE '%update gundb%'").await;
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs the last release: make test-mixed"]
async fn old_sites_show_the_same_rows_of_a_query_or_say_that_they_cannot() {
    const COUNTS: &str = "SELECT key, count(*) AS n FROM moves";
    let (_cluster, hub, url) = hub(&Postgres::fifteen()).await;
    hub.run("INSERT INTO moves (type) VALUES ('Moved')").await;
    let server = Cluster::start(&Postgres::previous(), &[]);
    let old = server.database("old").await;
    old.run(&format!("SELECT gundb.add_peer('hub', '{url}')")).await;
    until(&old, "SELECT to_regclass('moves') IS NOT NULL").await;
    old.run(&format!("SELECT gundb.define_view('of_old', '{COUNTS} GROUP BY 1')")).await;
    let queries = [
        ("plain", format!("{COUNTS} WHERE key IS NOT NULL GROUP BY 1")),
        ("nulls", format!("{COUNTS} GROUP BY 1")),
        ("few", format!("{COUNTS} WHERE key IS NOT NULL GROUP BY 1 HAVING count(*) > 1")),
        ("days", "SELECT hlc::timestamptz::date AS day, count(*) AS n FROM moves GROUP BY 1".to_owned()),
    ];
    for (name, query) in &queries {
        hub.run(&format!("SELECT gundb.define_view('{name}', '{query}')")).await;
    }
    until(&hub, "SELECT count(*) = 5 FROM gundb.view").await;
    let has_expressions = std::env::var_os("GUNDB_PREVIOUS_HAS_EXPRESSIONS").is_some();
    let mut readable = vec!["of_old", "plain"];
    if has_expressions {
        readable.extend(["nulls", "few", "days"]);
    }
    until(&old, &format!("SELECT count(*) = 5 AND count(view) = {} FROM gundb.shared_views()", readable.len())).await;
    let home = tempfile::tempdir().expect("a directory");
    let store = home.path().join("device").display().to_string();
    previously(&store, &["init", "--name", "device"]);
    previously(&store, &["peer", "add", "hub", &url]);
    previously(&store, &["sync", "--once"]);
    for name in readable {
        let digest = format!("SELECT gundb.view_digest('{name}')");
        assert_eq!(old.value(&digest).await, hub.value(&digest).await);
        assert_eq!(previously(&store, &["view", "digest", name]).trim(), hub.value(&digest).await);
    }
    if has_expressions {
        return;
    }
    let behind = "SELECT name FROM gundb.shared_views() WHERE problem LIKE 'cannot read%' ORDER BY 1";
    assert_eq!(old.rows(behind).await.concat(), ["days", "few", "nulls"]);
    until(&old, "SELECT bool_or(status <> 'OK' AND message LIKE '%cannot read version%') FROM gundb.health").await;
    let health = Command::new(previous_program()).args(["--store", &store, "health"]).output().expect("gundb");
    assert!(String::from_utf8_lossy(&health.stdout).contains("cannot read version"), "{health:?}");
    until(&hub, "SELECT bool_or(message LIKE '%of_old%lacks the view''s key%') FROM gundb.problem").await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs the last release: make test-mixed"]
async fn old_site_writes_and_relays_a_table_that_gains_scopes() {
    use crate::scripted::until;
    use crate::trust::until_says;
    const TABLE: &str = "CREATE TABLE sale (id int PRIMARY KEY, shop text)";
    const ROWS: &str = "SELECT array_agg(id ORDER BY id)::text FROM sale";
    const PROBLEMS: &str = "SELECT status || ' ' || message FROM gundb.health WHERE \"check\" = 'tables'";
    let join = async |site: &Session, url: &str| {
        site.run(&format!("{TABLE}; SELECT gundb.add_peer('above', '{url}')")).await;
        until(site, "SELECT gundb.sync_now('above')").await;
        site.run("SELECT gundb.track_schema(begins => false)").await;
        until(site, "SELECT count(*) > 0 FROM sale").await;
    };
    let ((new, hub, at_hub), old) = (hub(&Postgres::fifteen()).await, Cluster::start(&Postgres::previous(), &[]));
    hub.run(&format!("{TABLE}; INSERT INTO sale VALUES (1, 'north'), (2, 'south'); SELECT gundb.track_schema()")).await;
    let (relay, north) = (old.database("relay").await, new.database("north").await);
    join(&relay, &at_hub).await;
    relay.run("CREATE ROLE north LOGIN; SELECT gundb.grant_peer('north', pull => '{*, !*/*, */north, !sale}')").await;
    hub.run(r#"SELECT gundb.track_schema(options => '{"*": {"scope": "shop"}}')"#).await;
    if std::env::var_os("GUNDB_PREVIOUS_HAS_SCOPES").is_some() {
        until(&relay, "SELECT count(*) = 2 FROM gundb.scope").await;
    } else {
        until_says(&relay, PROBLEMS, "lacks \"update gundb\"").await;
        until_says(&hub, PROBLEMS, "CRITICAL These sites see no changes").await;
    }
    relay.run("INSERT INTO sale VALUES (3, 'north'), (4, 'south')").await;
    join(&north, &url(old.home(), "north", "relay")).await;
    north.run("INSERT INTO sale VALUES (5, 'north')").await;
    until_says(&hub, ROWS, "{1,2,3,4,5}").await;
    until_says(&north, ROWS, "{1,3,5}").await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs the last release: make test-mixed"]
async fn old_sites_exchange_on_while_new_ones_change_scopes_and_warn_of_delivery() {
    use crate::scripted::until;
    use crate::trust::until_says;
    const TABLE: &str = "CREATE TABLE sale (id int PRIMARY KEY, shop text)";
    const ROWS: &str = "SELECT array_agg(id ORDER BY id)::text FROM sale";
    const PROBLEMS: &str = "SELECT message FROM gundb.check_health('tables')";
    let (new, old) = (Cluster::start(&Postgres::fifteen(), &[]), Cluster::start(&Postgres::previous(), &[]));
    let (hub, north, south) = (new.database("hub").await, new.database("north").await, old.database("south").await);
    hub.run(&format!("SELECT gundb.set_site_name('hub'); {TABLE}; INSERT INTO sale VALUES (1, 'north'), (2, 'south')"))
        .await;
    hub.run(r#"SELECT gundb.track_schema(options => '{"*": {"scope": "shop"}}')"#).await;
    let invite = async |at: &Session, inviter: &str, name: &str, scope: &str| {
        let (address, own) =
            (url(new.home(), "nobody", inviter).replace("nobody@", ""), format!("'{{*, !*/*, */{scope}}}'"));
        at.value(&format!("SELECT gundb.invite('{name}', '{address}', {own}, {own})")).await
    };
    for (name, site) in [("north", &north), ("south", &south)] {
        site.run(&format!("{TABLE}; SELECT gundb.join('{}')", invite(&hub, "hub", name, name).await)).await;
        until(site, "SELECT gundb.sync_now('hub')").await;
        site.run("SELECT gundb.track_schema()").await;
    }
    let home = tempfile::tempdir().expect("a directory");
    let tablet = home.path().join("tablet").display().to_string();
    previously(&tablet, &["join", &invite(&north, "north", "tablet", "north").await]);
    let sell = |key: &str| {
        previously(&tablet, &["append", "scope/north", "Inserted", "--key", key, "--data", r#"{"shop": "north"}"#]);
        previously(&tablet, &["sync", "--once"]);
    };
    sell("sale/3");
    until_says(&hub, PROBLEMS, "Site north cannot pass on changes").await;
    hub.run("SELECT gundb.grant_scope('south', 'north')").await;
    hub.run(&hub.value("SELECT substring(what_to_do, 'SELECT [^;]*') FROM gundb.check_health('tables')").await).await;
    sell("sale/4");
    until_says(&south, ROWS, "{1,2,3,4}").await;
    // 0.5.0 records a wider grant up to a second after its first rows.
    until(&south, "SELECT bool_or('*/north' = ANY (their_pull)) FROM gundb.peer_state").await;
    south.run("INSERT INTO sale VALUES (5, 'north')").await;
    until_says(&north, ROWS, "{1,3,4,5}").await;
    for site in [&hub, &north, &south] {
        until_says(site, PROBLEMS, "No tracked table has a problem").await;
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs the last release: make test-mixed"]
async fn sites_of_both_versions_show_the_same_rows_after_each_move_between_scopes() {
    use crate::scripted::until;
    use crate::trust::until_says;
    const TABLES: &str = "CREATE TABLE sale (id int PRIMARY KEY, shop text, code text UNIQUE, total int);
                          CREATE TABLE line (id int PRIMARY KEY, sale int REFERENCES sale ON UPDATE CASCADE);
                          CREATE TABLE job (id int, state int, PRIMARY KEY (id, state)) PARTITION BY LIST (state);
                          CREATE TABLE job_0 PARTITION OF job FOR VALUES IN (0); CREATE TABLE job_1 PARTITION OF job DEFAULT";
    const ROWS: &str = "SELECT concat_ws(' ', (SELECT string_agg(s::text, '' ORDER BY id) FROM sale s),
                               (SELECT string_agg(l::text, '') FROM line l), (SELECT string_agg(j::text, '') FROM job j))";
    let ((_new, hub, at_hub), old) = (hub(&Postgres::fifteen()).await, Cluster::start(&Postgres::previous(), &[]));
    hub.run(&format!("{TABLES}; INSERT INTO sale VALUES (1, 'north', NULL, 5); INSERT INTO line VALUES (1, 1)")).await;
    hub.run("INSERT INTO job VALUES (1, 0)").await;
    hub.run(r#"SELECT gundb.track_schema(options => '{"sale": {"scope": "shop", "sum": ["total"]}, "line": {"parent": "sale", "by": "sale"}, "job": {"scope": false}}')"#).await;
    let district = old.database("district").await;
    district.run(&format!("{TABLES}; SELECT gundb.set_site_name('district'), gundb.add_peer('hub', '{at_hub}')")).await;
    until(&district, "SELECT gundb.sync_now('hub')").await;
    district.run("SELECT gundb.track_schema(begins => false)").await;
    until_says(&district, ROWS, "(1,north,,5) (1,1,north) (1,0)").await;
    until_says(&hub, "SELECT message FROM gundb.check_health('conflicts')", "at sites before 0.6.0: district").await;
    // The sale has an open clash when it moves.
    district.run("SELECT gundb.pause_peer('hub')").await;
    until(&district, "SELECT bool_or(state = 'paused') FROM gundb.peer_status").await;
    hub.run("INSERT INTO sale VALUES (0, 'north', 'C', 0)").await;
    district.run("INSERT INTO sale VALUES (9, 'north', 'C', 0); SELECT gundb.resume_peer('hub')").await;
    until_says(&hub, ROWS, "(9,north,,0)").await;
    let moves = [
        "UPDATE sale SET shop = CASE shop WHEN 'north' THEN 'south' ELSE 'north' END WHERE id > 0",
        "UPDATE sale SET id = id + 10 WHERE id > 0",
        "UPDATE sale SET id = id + 100, shop = shop || 'east' WHERE id > 0",
        "UPDATE job SET state = 1 - state",
    ];
    for (mover, other) in [(&hub, &district), (&district, &hub)] {
        for statement in moves {
            mover.run(statement).await;
            until_says(other, ROWS, &mover.value(ROWS).await).await;
        }
    }
    for site in [&hub, &district] {
        assert_eq!(site.number("SELECT sum(differing) FROM gundb.self_check()").await, 0);
    }
    assert_eq!(
        hub.number("SELECT count(*) FROM gundb.problem, gundb.review_conflicts() WHERE code = 'move_incomplete'").await,
        0
    );
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs the last release: make test-mixed"]
async fn old_peer_returns_how_far_a_restored_sequence_had_counted() {
    use crate::trust::{dump, restore};
    const TABLE: &str = "CREATE SEQUENCE receipt_no; CREATE TABLE sale (id int PRIMARY KEY)";
    const IS_MARKED: &str = "SELECT count(*) > 0 FROM gundb.definition WHERE type = 'SequenceReached'";
    let (server, hub, at_hub) = hub(&Postgres::fifteen()).await;
    let old = Cluster::start(&Postgres::previous(), &[]);
    hub.run(&format!(r#"{TABLE}; SELECT gundb.track_schema(options => '{{"*": {{"sequences": ["receipt_no"]}}}}')"#))
        .await;
    let shop = old.database("shop").await;
    shop.run(&format!("{TABLE}; SELECT gundb.set_site_name('shop'), gundb.add_peer('hub', '{at_hub}')")).await;
    until(&shop, "SELECT gundb.sync_now('hub')").await;
    shop.run("SELECT gundb.track_schema(begins => false)").await;
    until(&shop, "SELECT gundb.sync_now('hub')").await;
    let dumped = dump(&server, "hub");
    let recovery = hub.value("SELECT gundb.recovery_code()").await;
    let last = hub.number("SELECT max(nextval('receipt_no')) FROM generate_series(1, 30000)").await;
    // A new definition wakes the worker, which would otherwise look within a minute.
    hub.run("SELECT gundb.create_stream('notes')").await;
    until(&shop, IS_MARKED).await;
    let unwell = r#"SELECT count(*) FROM gundb.health WHERE "check" IN ('tables', 'pending') AND status <> 'OK'"#;
    until(&shop, &format!("SELECT ({unwell}) = 0")).await;

    shop.run("SELECT gundb.pause_peer('hub')").await;
    let admin = server.connect("postgres").await;
    admin.run("DROP DATABASE hub WITH (FORCE)").await;
    admin.run("CREATE DATABASE hub TEMPLATE template0").await;
    restore(&server, "hub", &dumped);
    let hub = server.connect("hub").await;
    hub.run(&format!("SELECT gundb.join('{recovery}')")).await;
    shop.run("SELECT gundb.resume_peer('hub')").await;
    until(&hub, &format!("SELECT last_value > {last} FROM receipt_no")).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs the last release: make test-mixed"]
async fn site_of_either_version_follows_an_author_of_the_other() {
    use crate::scripted::until;
    use crate::trust::until_says;
    const TABLES: &str = "CREATE ROLE app LOGIN; GRANT ALL ON SCHEMA public TO app; SELECT gundb.grant_admin('app'); SET ROLE app;
                          CREATE TABLE product (id int PRIMARY KEY, price int); CREATE TABLE schema_migrations (version text PRIMARY KEY);
                          RESET ROLE";
    const ALL: &str = "SELECT concat_ws(' ', (SELECT string_agg(p::text, '' ORDER BY id) FROM product p),
                              (SELECT string_agg(version, '' ORDER BY version) FROM schema_migrations))";
    for [of_author, of_follower] in
        [[Postgres::fifteen(), Postgres::previous()], [Postgres::previous(), Postgres::fifteen()]]
    {
        let ((_server, hub, at_hub), other) = (hub(&of_author).await, Cluster::start(&of_follower, &[]));
        hub.run(&format!("{TABLES}; INSERT INTO product VALUES (1, 4); SET ROLE app; SELECT gundb.track_schema()"))
            .await;
        let shop = other.database("shop").await;
        shop.run(&format!("{TABLES}; SELECT gundb.set_site_name('shop'), gundb.add_peer('hub', '{at_hub}')")).await;
        until(&shop, "SELECT gundb.sync_now('hub')").await;
        shop.run("SET ROLE app; SELECT gundb.track_schema(begins => false); RESET ROLE; SELECT gundb.follow_schema('hub', 'app')").await;
        until(&shop, "SELECT state = 'done' FROM gundb.schema_status WHERE is_local").await;
        shop.run("SELECT gundb.pause_peer('hub')").await;
        until(&shop, "SELECT bool_or(state = 'paused') FROM gundb.peer_status").await;
        shop.run("INSERT INTO product VALUES (2, 5)").await;
        hub.run("SELECT gundb.migrate('ALTER TABLE product ADD cents int; UPDATE product SET cents = price * 100 WHERE cents IS NULL')").await;
        shop.run("SELECT gundb.resume_peer('hub')").await;
        until_says(&hub, ALL, "(1,4,400)(2,5,500)").await;
        until(&hub, "SELECT step = 1 FROM gundb.schema_status WHERE site = 'shop'").await;
        for version in ["a", "b", "c"] {
            hub.run(&format!("SET gundb.share_ddl = on; CREATE INDEX ON product (cents); INSERT INTO schema_migrations VALUES ('{version}')")).await;
        }
        until_says(&shop, ALL, "(1,4,400)(2,5,500) abc").await;
        until(&hub, "SELECT step = 4 AND state = 'done' FROM gundb.schema_status WHERE site = 'shop'").await;
    }
}
