//! Keys, codes and revocations at PostgreSQL sites.

use crate::nodes;
use crate::scripted::{carry, eventually, until};
use gundb_clusters::daemon::{Daemon, output};
use gundb_clusters::sites::url;
use gundb_clusters::{Cluster, Postgres, Session};
use gundb_tls::Rustls;
use gundb_trust::tls::{Client, LocalKey};
use gundb_trust::{Code, OwnKeys, Secret};
use std::path::Path;
use std::sync::Arc;
use std::time::Instant;

const MARKER: &str = "Tuberculosis";
pub const KEYS: &str = "SELECT status || ' ' || message FROM gundb.health WHERE \"check\" = 'keys'";

pub async fn site(server: &Cluster, name: &str) -> Session {
    let site = server.database(name).await;
    site.run(&format!("SELECT gundb.set_site_name('{name}'), gundb.create_stream('moves')")).await;
    site
}

async fn write(site: &Session) {
    site.run(&format!("INSERT INTO moves (type, key) VALUES ('{MARKER}', '{MARKER}')")).await;
}

async fn until_events(site: &Session, count: usize) {
    until(site, &format!("SELECT count(*) = {count} FROM moves WHERE type = '{MARKER}'")).await;
}

pub async fn until_says(site: &Session, sql: &str, part: &str) {
    eventually(async || Some(site.rows(sql).await.concat().concat()).filter(|said| !said.contains(part))).await;
}

/// Lets one site dial another, with a role of its own and accept = any.
pub async fn link(from: &Session, to: &Session, server: &Cluster) {
    let (role, name) = (from.value("SELECT current_database()").await, to.value("SELECT current_database()").await);
    to.run(&format!("CREATE ROLE {role} LOGIN; SELECT gundb.grant_peer('{role}', accept => 'any')")).await;
    from.run(&format!("SELECT gundb.add_peer('{name}', '{}')", url(server.home(), &role, &name))).await;
    assert_eq!(from.value(&format!("SELECT gundb.sync_now('{name}', '60 s')")).await, "t");
}

/// Runs the program, and returns its output with its errors.
pub fn gundb(store: impl AsRef<Path>, arguments: &[&str]) -> Result<String, String> {
    let output = output(store.as_ref().to_str().expect("a path"), arguments);
    let said = String::from_utf8_lossy(&[output.stdout, output.stderr].concat()).into_owned();
    if output.status.success() { Ok(said) } else { Err(said) }
}

pub fn dump(server: &Cluster, database: &str) -> String {
    String::from_utf8(server.client("pg_dump").arg(database).output().expect("pg_dump").stdout).expect("text")
}

pub fn restore(server: &Cluster, database: &str, dump: &str) {
    let file = server.home().join("dump.sql");
    std::fs::write(&file, dump).expect("a file");
    let output = server.client("psql").args(["-Xq", "-v", "ON_ERROR_STOP=1", "-f"]).arg(file).arg(database).output();
    assert!(output.as_ref().is_ok_and(|output| output.status.success()), "{output:?}");
}

#[tokio::test(flavor = "multi_thread")]
async fn empty_stream_of_an_invited_site_gets_a_table() {
    let server = Cluster::listening(&Postgres::fifteen(), &[]);
    let (hub, clinic) = (site(&server, "hub").await, server.database("clinic").await);
    let address = format!("postgres://127.0.0.1:{}/hub", server.port());
    let code = hub.value(&format!("SELECT gundb.invite('clinic', '{address}', accept => 'any')")).await;
    clinic.run(&format!("SELECT gundb.join('{code}')")).await;
    until(&clinic, "SELECT to_regclass('moves') IS NOT NULL").await;
    clinic.run("SELECT gundb.create_stream('visits')").await;
    until(&hub, "SELECT to_regclass('visits') IS NOT NULL").await;
}

/// Also checks that no secret shows.
#[tokio::test(flavor = "multi_thread")]
async fn devices_join_by_postgres_with_a_password_that_ends_with_the_code() {
    for postgres in Postgres::all() {
        let server = Cluster::listening(&postgres, &[("gundb.reconnect_max", "1")]);
        let access = "host all all 127.0.0.1/32 scram-sha-256\nlocal all all trust\n";
        std::fs::write(server.data().join("pg_hba.conf"), access).expect("pg_hba.conf");
        let (hub, clinic) = (site(&server, "hub").await, server.database("clinic").await);
        hub.run(&format!("SELECT pg_reload_conf(); SET gundb.address = 'postgres://127.0.0.1:{}/hub'", server.port()))
            .await;
        write(&hub).await;
        let [tablet, stranger] = ["tablet", "stranger"].map(|name| server.home().join(name));
        let code = hub.value("SELECT gundb.invite('tablet-7')").await;
        let begun = Instant::now();
        gundb(&tablet, &["join", &code]).expect("a join");
        println!("join took {:?}", begun.elapsed());
        gundb(&tablet, &["join", &code]).expect("the same answer again");
        gundb(&tablet, &["append", "moves", MARKER]).expect("an append");
        gundb(&tablet, &["sync", "--once"]).expect("a session with its own password");
        assert!(gundb(&stranger, &["join", &code]).expect_err("a used code").contains("ends with its first use"));

        let other = hub.value("SELECT gundb.invite('clinic')").await;
        assert_eq!(clinic.refusal(&format!("SELECT gundb.join('{}')", &other[..60])).await, "22023");
        clinic.run(&format!("SELECT gundb.join('{other}')")).await;
        until(&clinic, "SELECT to_regclass('moves') IS NOT NULL").await;
        until_events(&clinic, 2).await;
        let recovery = hub.value("SELECT gundb.recovery_code()").await;
        let Ok(Code::Recovery(_, secret, _)) = recovery.parse() else { panic!("no recovery code") };
        let secret = secret.reveal().map(|byte| format!("{byte:02x}")).concat();
        server.restart();
        let (hub, clinic) = (server.connect("hub").await, server.connect("clinic").await);
        write(&clinic).await;
        until_events(&hub, 3).await;
        let peers = "SELECT string_agg(peer || ' ' || accept, ', ' ORDER BY peer) FROM gundb.peer_status";
        assert_eq!(hub.value(peers).await, "clinic own, tablet-7 own");
        let sites = "SELECT string_agg(name || fingerprint, '' ORDER BY name) FROM gundb.site";
        assert_eq!(hub.value(sites).await, clinic.value(sites).await);

        let mut shown = [dump(&server, "hub"), dump(&server, "clinic"), server.log_tail(10_000)].concat();
        for view in hub.rows("SELECT oid::regclass FROM pg_class WHERE relnamespace = 'gundb'::regnamespace AND relkind IN ('r', 'v')").await.concat() {
            shown += &hub.rows(&format!("SELECT t::text FROM {view} t")).await.concat().concat();
        }
        shown += &hub.value("SELECT umoptions::text FROM pg_user_mapping").await;
        for secret in [&secret, &recovery[30..60], &code[30..60], &other[30..55]] {
            assert!(!shown.contains(secret), "{secret}");
        }
    }
}

/// The device connects through `gundb run`.
#[tokio::test(flavor = "multi_thread")]
async fn revoked_device_is_shut_out_and_its_late_events_are_reverted() {
    let server = Cluster::start(&Postgres::fifteen(), &[("gundb.reconnect_max", "1")]);
    let (hub, clinic, tablet) =
        (site(&server, "hub").await, site(&server, "clinic").await, server.database("tablet").await);
    hub.run("CREATE TABLE stock (id text PRIMARY KEY, n integer); SELECT gundb.track_table('stock')").await;
    hub.run("INSERT INTO stock VALUES ('aspirin', 10)").await;
    link(&clinic, &hub, &server).await;
    let (port, configuration) = (nodes::free_port(), server.home().join("gundb.toml"));
    std::fs::write(&configuration, format!("[listen]\naddress = '127.0.0.1:{port}'")).expect("a file");
    let _listener =
        Daemon::start(&url(server.home(), "postgres", "hub"), &["--config", configuration.to_str().expect("a path")]);
    let (code, store) = (
        hub.value(&format!("SELECT gundb.invite('tablet', 'grpc://127.0.0.1:{port}')")).await,
        url(server.home(), "postgres", "tablet"),
    );
    gundb(&store, &["join", &code]).expect("a join");
    let _dialler = Daemon::start(&store, &[]);
    until(
        &tablet,
        "SELECT to_regclass('moves') IS NOT NULL AND EXISTS (SELECT FROM gundb.stream_table WHERE name = 'stock')",
    )
    .await;
    tablet.run("CREATE TABLE stock (id text PRIMARY KEY, n integer); SELECT gundb.track_table('stock')").await;
    let rename = "INSERT INTO gundb.definition (type, key, data)
                  SELECT 'SiteNamed', site, jsonb_build_object('name', 'mine') FROM gundb.site WHERE name = 'hub'";
    tablet
        .run(&format!("{rename}; SELECT gundb.revoke_site('clinic'); SELECT gundb.revoke_site('clinic', undo => true)"))
        .await;
    write(&tablet).await;
    until_events(&clinic, 1).await;
    assert_eq!(clinic.value("SELECT count(*) FROM gundb.site WHERE name = 'hub'").await, "1");

    clinic.run("SELECT gundb.pause_peer('hub')").await;
    until(&hub, "SELECT state = 'gone' FROM gundb.peer_status WHERE peer = 'clinic'").await;
    let begun = Instant::now();
    hub.run("SELECT gundb.revoke_site('tablet')").await;
    until_says(&tablet, "SELECT coalesce(last_error, '') FROM gundb.peer_status", "site \"tablet\" is revoked").await;
    println!("refused after {:?}", begun.elapsed());
    assert_eq!(hub.value("SELECT not_heard FROM gundb.revocation").await, "{clinic}");
    tablet
        .run(&format!(
            "INSERT INTO moves (type) SELECT '{MARKER}' FROM generate_series(1, 500); UPDATE stock SET n = 0"
        ))
        .await;
    carry(&tablet, &clinic).await;
    write(&clinic).await;
    clinic.run("SELECT gundb.resume_peer('hub')").await;
    let reverts = |count| format!("SELECT count(*) = {count} FROM moves WHERE type = 'gundb.Reverted'");
    until(&clinic, &reverts(500)).await;
    until(&hub, "SELECT not_heard = '{}' FROM gundb.revocation").await;
    until(&hub, "SELECT count(*) = 501 AND bool_and(reverted) FROM gundb.revoked_events('tablet')").await;
    until(&hub, "SELECT n = 10 FROM stock").await;
    let bundle = tablet.value("SELECT gundb.export_bundle() LIMIT 1").await;
    assert_eq!(clinic.refusal(&format!("SELECT gundb.import_bundle('{bundle}')")).await, "42501");

    let one = "ARRAY(SELECT id FROM gundb.revoked_events('tablet') WHERE stream = 'stock')";
    assert_eq!(hub.value(&format!("SELECT gundb.restore_revoked('tablet', ids => {one})")).await, "1");
    assert_eq!(hub.value("SELECT n FROM stock").await, "0");
    hub.run("SELECT gundb.revoke_site('tablet', undo => true)").await;
    until(&clinic, &reverts(1_000)).await;
    write(&tablet).await;
    until_events(&clinic, 503).await;
}

#[tokio::test]
async fn late_order_to_forget_destroys_nothing_without_approval() {
    let server = Cluster::start(&Postgres::fifteen(), &[]);
    let (hub, clinic, tablet) =
        (site(&server, "hub").await, site(&server, "clinic").await, site(&server, "tablet").await);
    link(&clinic, &hub, &server).await;
    write(&hub).await;
    carry(&hub, &tablet).await;
    carry(&tablet, &hub).await;
    hub.run("SELECT gundb.revoke_site('tablet')").await;
    until(&hub, "SELECT not_heard = '{}' FROM gundb.revocation").await;
    tablet.run(&format!("SELECT gundb.forget('moves', '{MARKER}')")).await;
    let relay = site(&server, "relay").await;
    carry(&tablet, &relay).await;
    carry(&relay, &clinic).await;
    for site in [&hub, &clinic] {
        until(site, "SELECT bool_or(state = 'stopped') FROM gundb.forgotten WHERE site = current_database()").await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn restored_or_copied_site_needs_one_command_or_none() {
    let settings = [("gundb.reconnect_max", "1")];
    let (there, here) =
        (Cluster::start(&Postgres::fifteen(), &settings), Cluster::start(&Postgres::fifteen(), &settings));
    let (hub, paris) = (site(&there, "hub").await, site(&here, "paris").await);
    // The backup is from before the first session, and has the key all the same.
    let backup = here.base_backup(&[]);
    link(&paris, &hub, &there).await;
    let (dumped, recovery) = (dump(&here, "paris"), paris.value("SELECT gundb.recovery_code()").await);
    write(&paris).await;
    until_events(&hub, 1).await;
    here.stop(gundb_clusters::Stop::Fast);

    backup.launch();
    let paris = backup.connect("paris").await;
    paris
        .run(&format!("SELECT gundb.take_over(), gundb.add_peer('hub', '{}')", url(there.home(), "paris", "hub")))
        .await;
    write(&paris).await;
    until_events(&hub, 2).await;

    let postgres = backup.connect("postgres").await;
    for (count, code) in [(3, recovery), (4, hub.value("SELECT gundb.invite('paris')").await)] {
        postgres.run("DROP DATABASE paris WITH (FORCE)").await;
        postgres.run("CREATE DATABASE paris").await;
        restore(&backup, "paris", &dumped);
        let paris = backup.connect("paris").await;
        paris.run("SELECT gundb.take_over()").await;
        write(&paris).await;
        until_events(&paris, count).await;
        until_says(&paris, KEYS, "CRITICAL This site was restored without its key").await;
        until_says(&hub, KEYS, "WARNING paris has lost its key").await;
        assert_eq!(paris.value("SELECT gundb.sync_now('hub')").await, "f");
        until_events(&hub, count - 1).await;
        paris.run(&format!("SELECT gundb.join('{code}')")).await;
        until_events(&hub, count).await;
        until_says(&hub, KEYS, "OK").await;
    }

    let paris = backup.connect("paris").await;
    paris.run("SELECT gundb.join(gundb.invite('paris'))").await;
    let fingerprint = "SELECT fingerprint FROM gundb.site WHERE name = 'paris'";
    let key = paris.value(fingerprint).await;
    until_says(&hub, fingerprint, &key).await;
    drop(paris);
    eventually(async || postgres.try_run("CREATE DATABASE lima TEMPLATE paris").await.err().map(|why| why.to_string()))
        .await;
    let lima = backup.connect("lima").await;
    assert_eq!(lima.value(fingerprint).await, key);
    lima.run("SELECT gundb.new_identity('lima')").await;
    assert_ne!(lima.value("SELECT fingerprint FROM gundb.site WHERE own").await, key);
    write(&lima).await;
    until_events(&hub, 5).await;
}

/// The site logs in with the password of its invitation.
#[tokio::test(flavor = "multi_thread")]
async fn recovery_code_gives_an_invited_site_its_password_back() {
    let server = Cluster::listening(&Postgres::fifteen(), &[("gundb.reconnect_max", "1")]);
    let access = "host all all 127.0.0.1/32 scram-sha-256\nlocal all all trust\n";
    std::fs::write(server.data().join("pg_hba.conf"), access).expect("pg_hba.conf");
    let (hub, north) = (site(&server, "hub").await, site(&server, "north").await);
    hub.run("SELECT pg_reload_conf()").await;
    let code = hub.value(&format!("SELECT gundb.invite('north', 'postgres://127.0.0.1:{}/hub')", server.port())).await;
    north.run(&format!("SELECT gundb.join('{code}')")).await;
    until(&north, "SELECT gundb.sync_now('hub')").await;
    let (dumped, recovery) = (dump(&server, "north"), north.value("SELECT gundb.recovery_code()").await);
    hub.run("DROP DATABASE north WITH (FORCE)").await;
    hub.run("CREATE DATABASE north").await;
    restore(&server, "north", &dumped);
    let north = server.connect("north").await;
    north.run(&format!("SELECT gundb.take_over(), gundb.join('{recovery}')")).await;
    write(&hub).await;
    write(&north).await;
    until_events(&hub, 2).await;
    until_events(&north, 2).await;
}

/// Begins a handshake with the peer `other` as `gundb run` does, and returns the first call.
async fn tls_offer(site: &Session) -> String {
    let key = LocalKey::of_client(&OwnKeys::new(Secret::new([1; 32]), [2; 32]));
    let (client_hello, _) = Client::start(&Rustls, Arc::new(key)).expect("a ClientHello");
    let hex: String = client_hello.iter().map(|byte| format!("{byte:02x}")).collect();
    site.value(&format!("SELECT offer FROM gundb.session_handshake('other', '\\x{hex}')")).await
}

#[tokio::test]
async fn database_signs_one_handshake_for_its_gateway_and_nothing_else() {
    let server = Cluster::start(&Postgres::fifteen(), &[]);
    let van = site(&server, "van").await;
    van.run("SELECT gundb.add_peer('other', 'exec:true')").await;
    let sign = |end| {
        let content = format!("{:64}TLS 1.3, {end} CertificateVerify\\000{:32}", "", "");
        format!("SELECT length(gundb.session_sign('{content}'))")
    };
    tls_offer(&van).await;
    assert_eq!(van.refusal(&sign("server")).await, "22023");
    tls_offer(&van).await;
    assert_eq!(van.value(&sign("client")).await, "64");
    assert_eq!(van.refusal(&sign("client")).await, "55000");
    van.run("SELECT gundb.session_offer('other')").await;
    assert_eq!(van.refusal(&sign("client")).await, "55000");
    assert_eq!(van.refusal("SELECT gundb.session_handshake('other', '')").await, "22023");
}

#[tokio::test]
async fn gateway_without_tls_gets_a_session_and_health_names_its_peer() {
    let server = Cluster::start(&Postgres::fifteen(), &[]);
    let (hub, van) = (site(&server, "hub").await, site(&server, "van").await);
    hub.run("CREATE ROLE van LOGIN; SELECT gundb.grant_peer('van'); SET SESSION AUTHORIZATION van").await;
    van.run("SELECT gundb.add_peer('hub', 'grpc://127.0.0.1:1')").await;
    let offer = van.value("SELECT gundb.session_offer('hub')").await;
    let answer = hub.value(&format!("SELECT gundb.session_hello('{offer}')")).await;
    assert_eq!(van.value(&format!("SELECT length(gundb.session_accept('{answer}'))")).await, "32");
    assert_eq!(van.value(KEYS).await, "OK Peers whose sessions use the encryption of 0.3, not TLS: hub.");
}

#[tokio::test]
async fn replayed_hello_is_no_sign_of_life() {
    let server = Cluster::start(&Postgres::fifteen(), &[]);
    let (hub, van) = (site(&server, "hub").await, site(&server, "van").await);
    link(&van, &hub, &server).await;
    van.run("SELECT gundb.drop_peer('hub'), gundb.add_peer('other', 'exec:true')").await;
    let (old_hello, hello) = (van.value("SELECT gundb.session_offer('other')").await, tls_offer(&van).await);
    until(&hub, "SELECT count(*) = 0 FROM pg_stat_activity WHERE usename = 'van'").await;
    let state = "SELECT s::text FROM gundb.peer_state s";
    let (before, caller) = (hub.value(state).await, server.connect("hub").await);
    caller.run("SET SESSION AUTHORIZATION van").await;
    caller.run(&format!("SELECT gundb.session_hello('{hello}')")).await;
    assert_eq!(caller.refusal("SELECT gundb.session_pull(NULL)").await, "55000");
    assert_eq!(caller.refusal("SELECT gundb.session_hello('\\x17')").await, "22P03");
    assert_eq!(caller.refusal(&format!("SELECT gundb.session_hello('{old_hello}')")).await, "42501");
    assert_eq!(hub.value(state).await, before);
}

#[tokio::test(flavor = "multi_thread")]
async fn device_is_replaced_after_a_withdrawn_code_and_follows_its_hub() {
    let server = Cluster::listening(&Postgres::fifteen(), &[]);
    let access = "host all all 127.0.0.1/32 scram-sha-256\nlocal all all trust\n";
    std::fs::write(server.data().join("pg_hba.conf"), access).expect("pg_hba.conf");
    let hub = site(&server, "hub").await;
    let store = url(server.home(), "postgres", "hub").replace(":5432/", &format!(":{}/", server.port()));
    hub.run("SELECT pg_reload_conf()").await;
    let [old, new] = ["old", "new"].map(|name| server.home().join(name));
    let address = format!("postgres://127.0.0.1:{}/hub", server.port());
    let invite = |more: &[&str]| gundb(&store, &[&["invite", "--address", &address], more].concat()).expect("a code");
    let withdrawn = invite(&["other"]);
    hub.run("SELECT gundb.revoke_site('other')").await;
    assert!(gundb(&old, &["join", withdrawn.trim()]).is_err());
    gundb(&old, &["join", invite(&["tablet"]).trim()]).expect("a join after the failed one");

    gundb(&old, &["peer", "move", "hub", "postgres://127.0.0.1:1/hub"]).expect("a move");
    assert!(gundb(&old, &["sync", "--once"]).is_err());
    gundb(&old, &["peer", "move", "hub", &address]).expect("a move");
    gundb(&old, &["sync", "--once"]).expect("a session with its role and its password");
    assert!(gundb(&old, &["peer", "move", "hob", &address]).expect_err("no such peer").contains("did you mean"));
    hub.run("SELECT gundb.revoke_site('tablet')").await;
    assert!(gundb(&old, &["sync", "--once"]).expect_err("no login").contains("probably been revoked"));
    hub.run("SELECT gundb.revoke_site('tablet', undo => true)").await;

    assert!(invite(&["tablet"]).contains("is admitted already"));
    gundb(&new, &["join", invite(&["tablet", "--replace"]).trim()]).expect("a join");
    assert_eq!(hub.value("SELECT name FROM gundb.revocation WHERE counts").await, "tablet");
    // The new device says in a later session that it has heard of the revocation.
    eventually(async || {
        gundb(&new, &["sync", "--once"]).expect("a session");
        Some(hub.rows(KEYS).await.concat().concat()).filter(|said| !said.contains("OK"))
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn promoted_standby_has_the_key() {
    let (there, here) = (Cluster::start(&Postgres::fifteen(), &[]), Cluster::start(&Postgres::fifteen(), &[]));
    let (hub, paris) = (site(&there, "hub").await, site(&here, "paris").await);
    link(&paris, &hub, &there).await;
    let standby = here.base_backup(&["-R", "-X", "stream"]);
    here.stop(gundb_clusters::Stop::Immediate);
    standby.launch();
    standby.promote();
    write(&standby.connect("paris").await).await;
    until_events(&hub, 1).await;
}

#[tokio::test]
async fn site_that_says_it_is_another_is_refused() {
    let server = Cluster::start(&Postgres::fifteen(), &[("gundb.reconnect_max", "1")]);
    let (hub, clinic) = (site(&server, "hub").await, site(&server, "clinic").await);
    // A dump from before the key was shown has the site's UUID, and no trace of a key.
    let dumped = dump(&server, "clinic");
    link(&clinic, &hub, &server).await;
    let elsewhere = Cluster::start(&Postgres::fifteen(), &[]);
    elsewhere.connect("postgres").await.run("CREATE DATABASE thief").await;
    restore(&elsewhere, "thief", &dumped);
    let thief = elsewhere.connect("thief").await;
    write(&hub).await;
    thief
        .run(&format!("SELECT gundb.take_over(), gundb.add_peer('hub', '{}')", url(server.home(), "clinic", "hub")))
        .await;
    until_says(&thief, "SELECT coalesce(last_error, '') FROM gundb.peer_status", "shows the key").await;
    until_says(&hub, KEYS, "CRITICAL clinic has the key").await;
    until_events(&thief, 0).await;

    thief.run("SELECT gundb.add_peer('stick', 'exec:true')").await;
    let unsigned = thief.value("SELECT gundb.session_greet('stick')").await;
    hub.run("SET SESSION AUTHORIZATION clinic").await;
    assert_eq!(hub.refusal(&format!("SELECT gundb.session_hello('{unsigned}')")).await, "42501");
}

#[tokio::test(flavor = "multi_thread")]
async fn stick_of_a_postgresql_site_tells_nothing() {
    let server = Cluster::start(&Postgres::fifteen(), &[]);
    let (office, depot) = (site(&server, "office").await, site(&server, "depot").await);
    write(&depot).await;
    let [sender, receiver] =
        [depot.value("SELECT gundb.site_key()").await, office.value("SELECT gundb.site_key()").await];
    let sealed = depot.value(&format!("SELECT gundb.export_sealed_bundle('{receiver}')")).await;
    let clear = depot.value("SELECT gundb.export_bundle()").await;
    for (sender, bundle) in [(&sender, &clear), (&receiver, &sealed)] {
        assert_eq!(
            office.refusal(&format!("SELECT gundb.import_sealed_bundle('{sender}', '{bundle}')")).await,
            "42501"
        );
    }
    office.run(&format!("SELECT gundb.import_sealed_bundle('{sender}', '{sealed}')")).await;
    let back = office.value("SELECT gundb.export_sealed_bundle('depot')").await;
    depot.run(&format!("SELECT gundb.import_bundle('{back}')")).await;

    office.run("CREATE ROLE gateway LOGIN; SELECT gundb.grant_daemon('gateway')").await;
    let (stick, ship, store) =
        (server.home().join("stick"), server.home().join("ship"), url(server.home(), "gateway", "office"));
    std::fs::create_dir(&stick).expect("a directory");
    let address = format!("file://{}", stick.display());
    let code =
        gundb(url(server.home(), "postgres", "office"), &["invite", "ship", "--address", &address]).expect("a code");
    let tells_nothing = || {
        let found = std::process::Command::new("grep")
            .args(["-rlP", &format!("{MARKER}|gunb\\x01[\\x01\\x02]")])
            .arg(&stick)
            .output();
        assert_eq!(found.expect("grep").status.code(), Some(1));
    };
    assert_eq!(
        office.refusal("SELECT gundb.courier_export('ship', NULL, '{}', NULL)").await,
        "55000",
        "as an earlier release asks"
    );
    gundb(&store, &["sync", "--once"]).expect("a trip");
    tells_nothing();
    gundb(&ship, &["join", code.trim(), "--address", &address]).expect("a join");
    assert!(gundb(&ship, &["read", "moves"]).expect("events").contains(MARKER), "those of other sites too");
    gundb(&ship, &["append", "moves", MARKER]).expect("an append");
    gundb(&ship, &["sync", "--once"]).expect("a trip");
    tells_nothing();
    gundb(&store, &["sync", "--once"]).expect("a trip");
    until_events(&office, 2).await;
    until_says(&office, KEYS, "OK").await;
}
