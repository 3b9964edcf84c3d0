//! Search for a peer's password in every place where it could leak.

use std::time::{Duration, Instant};

use gundb_clusters::postgres::run;
use gundb_clusters::{Cluster, Postgres, Session, Stop, polling, template};
use gundb_trust::stored;

/// Prefix of both passwords.
const CANARY: &str = "canary-";
/// Pattern for the prefix, split so that a server with debug output does not log the prefix itself.
const PATTERN: &str = "'%can' || 'ary-%'";
const WORKER: &str = "SELECT pid FROM pg_stat_activity WHERE backend_type = 'gundb worker' AND datname = 'shop'";

async fn until(session: &Session, sql: &str, wanted: &str) {
    let begun = Instant::now();
    loop {
        let found = session.value(sql).await;
        if found.contains(wanted) {
            return;
        }
        assert!(begun.elapsed() < Duration::from_secs(60), "{found}, not {wanted}, of {sql}");
        polling::pause(begun).await;
    }
}

/// Returns all rows that a superuser can read and that contain the prefix.
async fn rows_with_the_canary(session: &Session) -> Vec<String> {
    let relations = "SELECT c.oid::regclass FROM pg_class c WHERE c.relkind IN ('r', 'v', 'm', 'S') 
                        AND c.relname NOT IN ('pg_authid', 'pg_shadow') ORDER BY 1";
    let mut found = Vec::new();
    for relation in session.rows(relations).await.concat() {
        // Some views cannot be read here, such as those of a standby.
        let rows = session.try_rows(&format!("SELECT t::text FROM {relation} t WHERE t::text LIKE {PATTERN}")).await;
        found.extend(rows.unwrap_or_default().concat().into_iter().map(|row| format!("{relation}: {row}")));
    }
    found
}

fn text_of(output: std::process::Output) -> String {
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    String::from_utf8_lossy(&output.stdout).into_owned()
}

#[tokio::test]
async fn password_of_a_peer_is_nowhere_in_clear() {
    let talkative = [
        ("log_min_messages", "debug2"),
        ("log_error_verbosity", "verbose"),
        ("track_activities", "on"),
        ("wal_level", "logical"),
    ];
    for postgres in Postgres::repeated() {
        let (paris, tokyo) = (Cluster::start(&postgres, &talkative), Cluster::listening(&postgres, &talkative));
        let access = "host all peer 127.0.0.1/32 scram-sha-256\nlocal all all trust\n";
        std::fs::write(tokyo.data().join("pg_hba.conf"), access).expect("pg_hba.conf");
        let (here, there) = (paris.database("shop").await, tokyo.database("shop").await);
        // Logging is off, because the test is not about the statements of the other site's administrator.
        there.run("SELECT pg_reload_conf()").await;
        there.run(&format!("SET log_min_messages = fatal; CREATE ROLE peer LOGIN PASSWORD '{CANARY}right'")).await;
        there.run("RESET log_min_messages; SELECT gundb.grant_peer('peer', accept => 'any')").await;
        let url = format!("postgres://peer@127.0.0.1:{}/shop", tokyo.port());
        // A publication as Debezium creates it by default.
        here.run("CREATE PUBLICATION everything FOR ALL TABLES").await;
        here.run("SELECT pg_create_logical_replication_slot('everything', 'pgoutput')").await;
        here.run(&format!("SELECT gundb.add_peer('tokyo', '{url}')")).await;
        let secret = async |password: &str| {
            // At debug level, a superuser's statements are logged. A wrong password must stay secret too.
            here.run(&format!("SET log_min_messages = fatal; SELECT gundb.set_peer_secret('tokyo', '{password}')"))
                .await;
            here.run("RESET log_min_messages").await;
        };
        let failure = "SELECT coalesce(last_error, '') FROM gundb.peer_status WHERE peer = 'tokyo'";
        secret(&format!("{CANARY}wrong")).await;
        until(&here, failure, "rejects the password").await;
        secret(&format!("{CANARY}right")).await;
        here.run("SELECT gundb.create_stream('moves'); INSERT INTO moves (type) VALUES ('Moved')").await;
        until(&there, "SELECT count(*) FROM gundb.stream_table WHERE name = 'moves'", "1").await;
        until(&there, "SELECT count(*) FROM moves", "1").await;

        for (session, site) in [(&here, "paris"), (&there, "tokyo")] {
            assert_eq!(
                rows_with_the_canary(session).await,
                Vec::<String>::new(),
                "in the catalogs and views of {site}"
            );
        }
        let changes = "SELECT count(*), count(*) FILTER (WHERE position(convert_to('can' || 'ary-', 'UTF8') IN data) > 0)
                         FROM pg_logical_slot_get_binary_changes('everything', NULL, NULL, 'proto_version', '1', 'publication_names', 'everything')";
        let changes = here.rows(changes).await.concat();
        assert!(changes[0] != "0" && changes[1] == "0", "{changes:?}: changes published, and those with the canary");
        for program in ["pg_dump", "pg_dumpall"] {
            let mut command = paris.client(program);
            if program == "pg_dump" {
                command.arg("shop");
            }
            assert!(!text_of(command.output().expect(program)).contains(CANARY), "in what {program} writes");
        }
        assert_eq!([paris.log_count(CANARY), tokyo.log_count(CANARY)], [0, 0], "in a server's log");
        let worker = here.value(WORKER).await;
        for file in ["cmdline", "environ"] {
            let content = std::fs::read(format!("/proc/{worker}/{file}")).unwrap_or_default();
            assert!(!String::from_utf8_lossy(&content).contains(CANARY), "in the worker's {file}");
        }
        // A role that may read all tables and statistics does not find the key that opens the password.
        let keys = "SELECT (SELECT count(*) FROM gundb.storage_key)
                         + (SELECT count(*) FROM pg_statistic WHERE starelid = 'gundb.storage_key'::regclass AND staattnum = 2)";
        here.run("ANALYZE gundb.storage_key; CREATE ROLE monitor LOGIN IN ROLE pg_monitor, pg_read_all_data").await;
        assert_eq!(here.value(keys).await, "1");
        here.run("SET ROLE monitor").await;
        assert_eq!(here.value(keys).await, "0");
    }
}

#[tokio::test]
async fn password_statement_is_not_logged_on_failure_or_shown_afterwards() {
    let server = Cluster::start(&Postgres::fifteen(), &[]);
    let (session, other) = (server.database("shop").await, server.connect("shop").await);
    session.run("SELECT gundb.add_peer('tokyo', 'postgres://peer@127.0.0.1:1/shop')").await;
    assert_eq!(session.refusal(&format!("SELECT gundb.set_peer_secret('tokio', '{CANARY}')")).await, "42704");
    assert_eq!(server.log_count("STATEMENT:  SELECT gundb.set_peer_secret(...)"), 1);
    assert_eq!(server.log_count(CANARY), 0);
    session.run(&format!("SELECT gundb.set_peer_secret('tokyo', '{CANARY}')")).await;
    let shown = "SELECT string_agg(query, ' ') FROM pg_stat_activity WHERE query LIKE '%set_peer' || '_secret%'";
    assert_eq!(other.value(shown).await, "SELECT gundb.set_peer_secret(...)");
}

#[tokio::test]
async fn passwords_survive_a_crash_and_a_promotion_and_are_set_by_several_sessions_at_once() {
    let server = Cluster::start(&Postgres::fifteen(), &[]);
    let session = server.database("shop").await;
    let add = "SELECT gundb.add_peer(name, 'postgres://peer@127.0.0.1:1/shop') FROM unnest('{a=b,100%,tokyo}'::text[]) AS name";
    session.run(add).await;
    let sessions = [server.connect("shop").await, server.connect("shop").await, server.connect("shop").await];
    let set = |name: &str| {
        format!("SELECT gundb.set_peer_secret('{name}', 'secret = of {name}') FROM generate_series(1, 50)")
    };
    let (a, b, c) = (set("a=b"), set("100%"), set("tokyo"));
    tokio::join!(sessions[0].run(&a), sessions[1].run(&b), sessions[2].run(&c));
    session.run("SELECT gundb.set_peer_secret('tokyo', NULL)").await;
    let standby = server.base_backup(&["-R", "-X", "stream"]);
    server.stop(Stop::Immediate);
    server.launch();
    standby.launch();
    standby.promote();
    let options = "SELECT split_part(o, '=', 1), split_part(o, '=', 2) FROM pg_user_mapping, unnest(umoptions) o
                    WHERE o NOT LIKE '%site/%' ORDER BY 1";
    for server in [&server, &standby] {
        let session = server.connect("shop").await;
        let key = session.value("SELECT encode(key, 'hex') FROM gundb.storage_key").await;
        let key: Vec<u8> = (0..32).map(|at| u8::from_str_radix(&key[2 * at..][..2], 16).expect("a byte")).collect();
        let open = |row: &Vec<String>| format!("{}={}", row[0], stored::decrypt(&key, &row[1]).expect("a password"));
        let options: Vec<_> = session.rows(options).await.iter().map(open).collect();
        assert_eq!(options, ["encrypted/100%25=secret = of 100%", "encrypted/a%3Db=secret = of a=b"]);
    }
}

#[tokio::test]
async fn key_and_password_work_after_pg_upgrade_and_stay_hidden() {
    let [fifteen, eighteen] = &Postgres::all()[..] else { panic!("GUNDB_PG18 names a PostgreSQL 18 with gundb") };
    let (old, new) = (Cluster::start(fifteen, &[]), Cluster::start(eighteen, &[]));
    let tokyo = Cluster::listening(fifteen, &[]);
    let access = "host all peer 127.0.0.1/32 scram-sha-256\nlocal all all trust\n";
    std::fs::write(tokyo.data().join("pg_hba.conf"), access).expect("pg_hba.conf");
    let (here, there) = (old.database("shop").await, tokyo.database("shop").await);
    there.run(&format!("SELECT pg_reload_conf(); CREATE ROLE peer LOGIN PASSWORD '{CANARY}right'")).await;
    there.run("SELECT gundb.grant_peer('peer'), gundb.create_stream('moves')").await;
    here.run("CREATE ROLE reader IN ROLE pg_monitor, pg_read_all_data; SELECT gundb.create_stream('moves')").await;
    here.run(&format!("SELECT gundb.add_peer('tokyo', 'postgres://peer@127.0.0.1:{}/shop')", tokyo.port())).await;
    here.run(&format!("SELECT gundb.set_peer_secret('tokyo', '{CANARY}right')")).await;
    // From this session on, tokyo takes events only from the holder of the same key.
    until(&here, "SELECT gundb.sync_now('tokyo')", "t").await;
    let recovery_code = here.value("SELECT gundb.recovery_code()").await;

    // PostgreSQL 15.20 gives this option to the columns of all tables, and 18.6 refuses to restore it.
    here.run("UPDATE pg_attribute SET attoptions = NULL WHERE attoptions::text ~ '^[{]pg_attver=[0-9]+[}]$'").await;
    for server in [&old, &new] {
        // pg_upgrade refuses a database that accepts no connections.
        server.connect("postgres").await.run(&format!("DROP DATABASE {}", template::DATABASE)).await;
        server.stop(Stop::Fast);
    }
    // initdb enables checksums from PostgreSQL 18 on, and pg_upgrade needs the same choice in both clusters.
    run(eighteen.program("pg_checksums").args(["--disable", "--no-sync", "-D"]).arg(new.data()));
    let mut upgrade = eighteen.program("pg_upgrade");
    upgrade.current_dir(new.home()).args(["--no-sync", "-U", "postgres", "-b"]).arg(fifteen.path(""));
    run(upgrade.arg("-d").arg(old.data()).arg("-D").arg(new.data()));
    new.launch();

    let here = new.connect("shop").await;
    assert_eq!(here.value("SELECT gundb.recovery_code()").await, recovery_code);
    here.run("INSERT INTO moves (type) VALUES ('Moved')").await;
    until(&here, "SELECT gundb.sync_now('tokyo')", "t").await;
    assert_eq!(there.value("SELECT count(*) FROM moves").await, "1");
    assert_eq!(here.value("SELECT status FROM gundb.check_health('keys')").await, "OK");

    here.run("ANALYZE").await;
    assert_eq!(rows_with_the_canary(&here).await, Vec::<String>::new());
    let options = "SELECT string_agg(split_part(o, '=', 1), ' ' ORDER BY o) FROM pg_user_mapping, unnest(umoptions) o";
    let keys = "SELECT (SELECT count(*) FROM gundb.storage_key)
                     + (SELECT count(*) FROM pg_statistic WHERE starelid = 'gundb.storage_key'::regclass AND staattnum = 2)";
    assert_eq!(here.value(keys).await, "1");
    here.run("SET ROLE reader").await;
    assert_eq!(here.value(options).await, "encrypted/site/keys encrypted/tokyo");
    assert_eq!(here.value(keys).await, "0");
    assert_eq!(here.refusal("SELECT gundb.recovery_code()").await, "42501");
}
