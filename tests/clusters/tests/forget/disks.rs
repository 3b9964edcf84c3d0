//! Ten sites forget a person, and their files are searched for her.

use crate::scripted::{carry, eventually, until};
use gundb_clusters::daemon::output;
use gundb_clusters::postgres::run;
use gundb_clusters::sites::url;
use gundb_clusters::{Cluster, Postgres, Session};
use std::path::{Path, PathBuf};
use std::process::Command;

/// Stands in the person's key, data and meta.
const MARKER: &str = "Zq7Xanthippe";
const COLUMNS: &str = r#"{"name": {"fold": "lww", "value": "name"}, "n": {"fold": "sum", "value": "qty"}}"#;
const SETTINGS: [(&str, &str); 4] = [
    ("gundb.forget_after", "1s"),
    ("max_worker_processes", "24"),
    ("wal_level", "replica"),
    // Statements of the test name the marker.
    ("log_min_error_statement", "panic"),
];

/// The steps of docs/how-to/forget.md.
const CLEAR_WAL: [&str; 4] = [
    "ALTER SYSTEM SET wal_recycle = off",
    "SELECT pg_reload_conf()",
    "SELECT count(*) FROM (SELECT pg_logical_emit_message(false, 'gundb', ''), pg_switch_wal() FROM pg_ls_waldir()) s",
    "CHECKPOINT",
];

/// Runs the program on a store, and returns what it prints.
pub fn gundb(store: &Path, arguments: &[&str]) -> String {
    let output = output(store.to_str().expect("a path"), arguments);
    assert!(output.status.success(), "{arguments:?}: {}", String::from_utf8_lossy(&output.stderr));
    String::from_utf8_lossy(&output.stdout).trim().to_owned()
}

/// Puts the events that one store has beyond a clock on a stick.
fn export(from: &Path, since: &str) -> tempfile::TempDir {
    let stick = tempfile::tempdir().expect("a stick");
    gundb(from, &["bundle", "export", stick.path().to_str().expect("a path"), "--since", since]);
    stick
}

fn import(stick: &Path, to: &Path) {
    for file in std::fs::read_dir(stick).expect("a stick") {
        gundb(to, &["bundle", "import", file.expect("a file").path().to_str().expect("a path")]);
    }
}

fn exchange(a: &Path, b: &Path) {
    for (from, to) in [(a, b), (b, a)] {
        import(export(from, &gundb(to, &["clock"])).path(), to);
    }
}

/// Returns the files below a directory that have the marker.
fn files_with_marker(directory: &Path) -> Vec<String> {
    let found = Command::new("grep").args(["-rlF", MARKER]).arg(directory).output().expect("grep");
    String::from_utf8_lossy(&found.stdout).lines().map(str::to_owned).collect()
}

fn write_about_her(store: &Path) {
    let (data, meta) = (format!(r#"{{"name": "{MARKER}", "sku": "a", "qty": 1}}"#), format!(r#"{{"by": "{MARKER}"}}"#));
    gundb(
        store,
        &["append", "visits", "Got", "--key", &format!("{MARKER}@example.org"), "--data", &data, "--meta", &meta],
    );
}

async fn count_marked(site: &Session) -> i64 {
    site.number(&format!("SELECT count(*) FROM visits v WHERE type = 'Got' AND v::text ~ '{MARKER}'")).await
}

/// The hub, four connected sites, two that are away, and three devices that get sticks.
#[tokio::test]
async fn forgotten_marker_is_in_no_file_of_ten_sites() {
    let versions = Postgres::all();
    let servers = [0, 1].map(|number| Cluster::start(&versions[number % versions.len()], &SETTINGS));
    let (directory, mut sites, mut stores) = (tempfile::tempdir().expect("a directory"), Vec::new(), Vec::new());
    let hub_url = url(servers[0].home(), "postgres", "site0");
    for number in 0..7 {
        let (server, name) = (&servers[number % 2], format!("site{number}"));
        let site = server.database(&name).await;
        site.run("SELECT gundb.set_site_name(current_database()), gundb.grant_peer('postgres', accept => 'any')").await;
        stores.push(PathBuf::from(url(server.home(), "postgres", &name)));
        sites.push(site);
    }
    for name in ["boat", "van", "tent"] {
        stores.push(directory.path().join(name));
        gundb(&directory.path().join(name), &["init", "--name", name]);
        gundb(&directory.path().join(name), &["forgotten", "after", "1s"]);
    }
    for store in &stores {
        gundb(store, &["stream", "create", "visits"]);
        gundb(store, &["view", "create", "person", "visits", COLUMNS]);
        gundb(store, &["view", "create", "stock", "visits", COLUMNS, "--key", "sku"]);
        gundb(store, &["append", "visits", "Got", "--key", "bob", "--data", r#"{"name": "Bob"}"#]);
        write_about_her(store);
    }
    for site in &sites[1..] {
        site.run(&format!("SELECT gundb.add_peer('hub', '{hub_url}')")).await;
    }
    let (hub, away, devices) = (&sites[0], &sites[5..], &stores[7..]);
    let send_sticks = || devices.iter().for_each(|device| exchange(&stores[0], device));
    send_sticks();
    for site in &sites {
        until(site, "SELECT n = 10 FROM stock").await;
        site.run("ANALYZE").await;
    }
    let noted = hub.number(&format!("SELECT count(*) FROM gundb.contested WHERE key ~ '{MARKER}'")).await;
    assert!(noted > 0, "her key is also in a note of conflicts");
    let (old_stick, backup, dump) =
        (export(&stores[0], "{}"), servers[1].base_backup(&[]), directory.path().join("dump"));
    std::fs::write(&dump, run(servers[0].client("pg_dump").arg("site2")).stdout).expect("a dump");
    assert!(devices.iter().all(|device| !files_with_marker(device).is_empty()), "the search finds the marker");

    for site in away {
        site.run("SELECT gundb.pause_peer('hub')").await;
        until(site, "SELECT bool_and(state = 'paused') FROM gundb.peer_status WHERE url IS NOT NULL").await;
    }
    gundb(&stores[0], &["forget", "visits", "--key", &format!("{MARKER}@example.org"), "--keep", "sku,qty"]);
    stores[5..].iter().for_each(|store| write_about_her(store));
    let open = "SELECT string_agg(site, ' ' ORDER BY site) FROM gundb.forgotten WHERE state <> 'destroyed'";
    until(hub, &format!("SELECT ({open}) = 'boat site5 site6 tent van'")).await;
    // Between hiding and destroying.
    away[0].run("SELECT gundb.resume_peer('hub')").await;
    until(&away[0], "SELECT EXISTS (SELECT FROM gundb.forgotten)").await;
    away[1].run("SELECT gundb.resume_peer('hub')").await;
    servers[1].kill();
    servers[1].launch();
    for number in [1, 3, 5] {
        sites[number] = servers[1].connect(&format!("site{number}")).await;
    }
    eventually(async || {
        send_sticks();
        let is_open = |rows: &String| rows.contains(MARKER) || rows.matches("destroyed").count() != 10;
        stores.iter().map(|store| gundb(store, &["forgotten"])).find(is_open)
    })
    .await;

    for store in &stores {
        import(old_stick.path(), store);
        gundb(store, &["verify"]);
        for digest in [&["digest", "visits"][..], &["view", "digest", "person"], &["view", "digest", "stock"]] {
            assert_eq!(gundb(store, digest), gundb(&stores[0], digest), "{digest:?} at {}", store.display());
        }
    }
    assert_eq!(sites[0].rows("TABLE stock").await, [["a", "∅", "15"]]);
    for device in devices {
        gundb(device, &["compact"]);
        assert_eq!(files_with_marker(device), [""; 0]);
        gundb(device, &["verify"]);
    }
    for (number, server) in servers.iter().enumerate() {
        // A worker's snapshot can keep old rows for a moment.
        eventually(async || {
            for site in sites.iter().skip(number).step_by(2) {
                for statement in ["ANALYZE", "VACUUM FULL", "CHECKPOINT"] {
                    site.run(statement).await;
                }
            }
            files_with_marker(&server.data()).into_iter().find(|file| !file.contains("/pg_wal/"))
        })
        .await;
        // The checkpoint renames the segments that have the marker, for later use.
        for statement in ["SELECT pg_switch_wal()", "CHECKPOINT"] {
            sites[number].run(statement).await;
        }
        assert!(!files_with_marker(&server.data()).is_empty(), "recycled segments keep their bytes");
        for statement in CLEAR_WAL {
            sites[number].run(statement).await;
        }
        assert_eq!(files_with_marker(&server.data()), [""; 0], "the WAL is gone too");
    }

    backup.configure("gundb.dial_peers = off");
    backup.launch();
    backup.connect("postgres").await.run("CREATE DATABASE dumped").await;
    run(backup.client("psql").args(["-Xq", "dumped"]).stdin(std::fs::File::open(&dump).expect("the dump")));
    for restored in [backup.connect("site1").await, backup.connect("dumped").await] {
        assert_eq!(count_marked(&restored).await, 10);
        restored.run("SELECT gundb.take_over()").await;
        carry(&restored, &sites[0]).await;
        carry(&sites[0], &restored).await;
        assert_eq!((count_marked(&restored).await, count_marked(&sites[0]).await), (0, 0));
        until(&restored, "SELECT NOT EXISTS (SELECT FROM gundb.forget_original)").await;
    }
}
