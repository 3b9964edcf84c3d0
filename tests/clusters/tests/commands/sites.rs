//! The state of sites that are no peers: ten sites, of which five are stuck, each in its own way.
//!
//! ```text
//! paris ─ north ─ stopped, paused, locked, tablet (a wrong clock), logger (a disk that is nearly full)
//!       ─ ship (gRPC, through gundb run) ─ buoy (a directory)
//!       ─ well
//! ```

use super::Store;
use super::console::log_in;
use gundb_clusters::daemon::Daemon;
use gundb_clusters::machine::Machine;
use gundb_clusters::sites::url;
use gundb_clusters::{Cluster, Postgres, Session, Stop};
use std::fs;
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::{Duration, Instant};

/// Time limit that even a slow machine meets.
const PATIENCE: Duration = Duration::from_secs(120);

async fn database(cluster: &Cluster, name: &str, database: &str) -> Session {
    let session = cluster.database(database).await;
    session.run(&format!("SELECT gundb.set_site_name('{name}'), gundb.create_stream('moves')")).await;
    session.run(&format!("CREATE ROLE to_{name} LOGIN; SELECT gundb.grant_peer('to_{name}', accept => 'any')")).await;
    session
}

async fn dial(from: &Session, cluster: &Cluster, name: &str) {
    from.run(&format!("SELECT gundb.add_peer('{name}', '{}')", url(cluster.home(), &format!("to_{name}"), name))).await;
    assert_eq!(from.value(&format!("SELECT gundb.sync_now('{name}', '60 s')")).await, "t");
}

fn edge(directory: &Path, name: &str) -> Store {
    let store = Store { at: directory.join(name).display().to_string() };
    store.says(&["init", "--name", name]);
    store
}

/// Waits until paris shows a site as `expected`: its status, state and hub, and a part of its reason or problems.
async fn shows(paris: &Session, name: &str, expected: &str, part: &str) {
    let query = format!(
        "SELECT coalesce(min(concat_ws(' ', status, state, through, reason, problems)), '') FROM gundb.site_status
          WHERE name = '{name}'"
    );
    let begun = Instant::now();
    loop {
        let shown = paris.value(&query).await;
        if shown.starts_with(expected) && shown.contains(part) {
            return println!("after {} s: {name}: {shown}", begun.elapsed().as_secs());
        }
        assert!(begun.elapsed() < PATIENCE, "{name}: {:#?}", paris.rows("TABLE gundb.site_status").await);
        tokio::time::sleep(Duration::from_millis(200)).await;
    }
}

/// A file system of 256 MiB.
struct SmallDisk(PathBuf);

impl SmallDisk {
    /// Returns None without the right to mount.
    fn mount(at: PathBuf) -> Option<SmallDisk> {
        fs::create_dir(&at).expect("a directory");
        let mounted = Command::new("mount").args(["-t", "tmpfs", "-o", "size=256m", "tmpfs"]).arg(&at).output();
        mounted.is_ok_and(|mounted| mounted.status.success()).then(|| SmallDisk(at))
    }
}

impl Drop for SmallDisk {
    fn drop(&mut self) {
        let _ = Command::new("umount").arg("--lazy").arg(&self.0).status();
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn it_is_plain_which_of_ten_sites_is_stuck_and_why() {
    let [near, far] =
        [Postgres::fifteen(), Postgres::all().pop().expect("a version")].map(|one| Cluster::durable(&one));
    let (remote, directory) = (Cluster::durable(&Postgres::fifteen()), tempfile::tempdir().expect("a directory"));
    let (paris, north) = (database(&near, "paris", "shop").await, database(&far, "north", "north").await);
    let mut others = Vec::new();
    for (from, cluster, name) in
        [(&north, &remote, "stopped"), (&north, &far, "paused"), (&north, &far, "locked"), (&paris, &near, "well")]
    {
        others.push(database(cluster, name, name).await);
        dial(from, cluster, name).await;
    }

    let (machine, disk) = (Machine::new(), SmallDisk::mount(directory.path().join("disk")));
    let (tablet, logger) = (edge(directory.path(), "tablet"), edge(&directory.path().join("disk"), "logger"));
    north.run("CREATE ROLE device LOGIN; SELECT gundb.grant_peer('device')").await;
    for device in [&tablet, &logger] {
        device.says(&["peer", "add", "north", &url(far.home(), "device", "north")]);
        device.says(&["sync", "--once"]);
    }

    let (ship, buoy, stick) =
        (edge(directory.path(), "ship"), edge(directory.path(), "buoy"), directory.path().join("stick"));
    fs::create_dir(&stick).expect("a directory");
    ship.says(&["peer", "add", "buoy", &format!("file://{}", stick.display())]);
    buoy.says(&["peer", "add", "ship", &format!("file://{}", stick.display())]);
    for site in [&ship, &buoy, &ship, &buoy, &ship] {
        site.run(&["sync", "--once"], "");
    }
    let token = directory.path().join("token");
    fs::write(&token, "0123456789abcdef0123456789abcdef").expect("a token");
    fs::set_permissions(&token, fs::Permissions::from_mode(0o600)).expect("its rights");
    let port = std::net::TcpListener::bind("127.0.0.1:0").and_then(|free| free.local_addr()).expect("a port").port();
    let (configuration, token) = (Path::new(&ship.at).join("gundb.toml"), token.display());
    let grant = format!(
        "[listen]\naddress = '127.0.0.1:{port}'\n[[grant]]\nname = 'paris'\ntoken_file = '{token}'\naccept = 'any'"
    );
    fs::write(&configuration, fs::read_to_string(&configuration).expect("a file") + &grant).expect("a grant");
    let ships_daemon = Daemon::start(&ship.at, &[]);
    paris.run(&format!("SELECT gundb.add_peer('ship', 'grpc://127.0.0.1:{port}?tokenfile={token}')")).await;
    let _gateway = Daemon::start(&url(near.home(), "postgres", "shop"), &[]);
    dial(&paris, &far, "north").await;

    north.run("SELECT gundb.expect_contact('stopped', '1 s'), gundb.expect_contact('locked', '1 s')").await;
    remote.stop(Stop::Fast);
    north.run("SELECT gundb.pause_peer('paused', 'a storm')").await;
    others[2].run("BEGIN; LOCK TABLE moves").await;
    north.run("INSERT INTO moves (type) SELECT 'Moved' FROM generate_series(1, 7)").await;
    machine.set_clock(3 * 86_400 + 60);
    let _tablets_daemon = Daemon::on(&machine, &tablet.at);
    if let Some(SmallDisk(disk)) = &disk {
        let found = rustix::fs::statvfs(disk).expect("its size");
        let ballast = fs::File::create(disk.join("ballast")).expect("a file");
        let bytes = found.f_bavail * found.f_frsize - 12_000_000;
        rustix::fs::fallocate(ballast, rustix::fs::FallocateFlags::empty(), 0, bytes).expect("room");
    }
    let _loggers_daemon = Daemon::start(&logger.at, &[]);

    shows(&paris, "stopped", "WARNING away north", "").await;
    shows(&paris, "paused", "WARNING paused north", "a storm").await;
    shows(&paris, "locked", "WARNING", "lock").await;
    shows(&paris, "tablet", "WARNING", "clock is 3 days ahead of that of north").await;
    if disk.is_some() {
        shows(&paris, "logger", "CRITICAL", "of 268 MB free").await;
    }
    for (name, hub) in [("well", "paris"), ("north", "paris"), ("ship", "paris"), ("buoy", "ship")] {
        shows(&paris, name, &format!("OK connected {hub}"), "").await;
    }
    // It may also lack the names of sites that came late.
    assert!(paris.number("SELECT lacks FROM gundb.site_status WHERE name = 'stopped'").await >= 7);
    // Devices are told nothing.
    assert!(!Path::new(&tablet.at).join("reports").exists());
    let shop = Store { at: url(near.home(), "postgres", "shop") };
    assert!(shop.says(&["sites", "--status"]).contains("a storm"));

    let (_web, browser, cookie) = log_in(&near, "postgres");
    let troubles = browser.page("/?problems=1", &cookie);
    for name in ["stopped", "paused", "locked", "tablet", "well", "ship", "buoy"] {
        let is_stuck = !["well", "ship", "buoy"].contains(&name);
        assert_eq!(troubles.contains(&format!("<bdi>{name}</bdi>")), is_stuck, "{name}: {troubles}");
    }

    let has_name = async || paris.number("SELECT count(*) FROM gundb.site WHERE name = 'buoy'").await == 1;
    gundb_clusters::proxy::until(PATIENCE, has_name, || "events of buoy").await;
    // Behind a hub that is away, nothing is known.
    ships_daemon.stop();
    shows(&paris, "buoy", "UNKNOWN unknown ship", "then: connected").await;
    paris.run("SELECT gundb.retire_site('buoy')").await;
    assert_eq!(paris.number("SELECT count(*) FROM gundb.site_status WHERE name = 'buoy'").await, 0);
}
