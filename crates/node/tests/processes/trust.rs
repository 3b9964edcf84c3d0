//! Devices that join by a code, sealed sticks and mail, and revocations, between edge nodes.

use super::site::{Daemon, Site, free_port, until};
use std::fs;
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::{Duration, Instant};
use tempfile::TempDir;

const MARKER: &str = "Tuberculosis";

fn files(directory: &Path) -> Vec<PathBuf> {
    let paths = fs::read_dir(directory).unwrap().map(|entry| entry.unwrap().path());
    let mut files: Vec<_> = paths.flat_map(|path| if path.is_dir() { files(&path) } else { vec![path] }).collect();
    files.sort();
    files
}

/// Returns true if a file has the marker, or a bundle that anybody can decode.
fn leaks(directory: &Path) -> bool {
    files(directory).iter().map(|file| fs::read(file).unwrap()).any(|bytes| {
        bytes.windows(MARKER.len()).any(|window| window == MARKER.as_bytes())
            || bytes.windows(6).any(|window| window == b"gunb\x01\x01")
    })
}

pub fn medium(root: &Path, name: &str) -> (PathBuf, String) {
    let path = root.join(name);
    fs::create_dir(&path).unwrap();
    (path.clone(), format!("file://{}", path.display()))
}

fn write(site: &Site) {
    site.says(&["append", "moves", MARKER, "--key", MARKER, "--data", &format!(r#"{{"{MARKER}": 1}}"#)]);
}

pub fn sync(sites: &[&Site]) -> String {
    sites.iter().map(|site| String::from_utf8(site.run(&["sync", "--once"]).stdout).unwrap()).collect()
}

fn events(site: &Site) -> usize {
    site.says(&["--json", "read", "moves"]).lines().filter(|line| line.contains(r#""type":"Tuberculosis""#)).count()
}

fn keys_check(site: &Site) -> String {
    let health = String::from_utf8(site.run(&["--json", "health"]).stdout).unwrap();
    health.lines().find(|line| line.contains(r#""check":"keys""#)).unwrap().to_owned()
}

/// Invites a device, and lets it join.
pub fn enrol(inviter: &Site, directory: PathBuf, name: &str, address: &str) -> Site {
    let (code, device) = (inviter.says(&["invite", name, "--address", address]), Site { directory });
    if address.starts_with("grpc") {
        device.says(&["join", code.trim()]);
    } else {
        sync(&[inviter]);
        device.says(&["join", code.trim(), "--address", address]);
    }
    device
}

pub fn listen(hub: &Site) -> (Daemon, String) {
    hub.configure(&format!("[listen]\naddress = '127.0.0.1:{}'\n", free_port()));
    let daemon = hub.start();
    let address = format!("grpc://127.0.0.1:{}", daemon.port.unwrap());
    (daemon, address)
}

#[test]
fn device_joins_by_stick_or_mail_and_the_carrier_reads_nothing() {
    let root = TempDir::new().unwrap();
    let ((stick, by_stick), (mail, _)) = (medium(root.path(), "stick"), medium(root.path(), "mail"));
    let at = mail.display();
    let by_mail = format!(
        "exec:tee -a {at}/seen >>{at}/$GUNDB_PEER; cd {at}; touch $GUNDB_SITE; cat $GUNDB_SITE; rm $GUNDB_SITE"
    );
    for (name, place, address) in [("ship", &stick, by_stick), ("camp", &mail, by_mail)] {
        let office = Site::new(root.path(), &format!("office of {name}").replace(' ', "-"), &["moves"]);
        write(&office);
        let device = enrol(&office, root.path().join(name), name, &address);
        assert_eq!(events(&device), 1, "the first leg carries data");
        write(&device);
        sync(&[&device]);
        assert!(!leaks(place) && !files(place).is_empty());
        sync(&[&office, &device, &office, &device]);
        assert_eq!((events(&office), office.digest()), (2, device.digest()));
        assert!(!leaks(place) && keys_check(&office).contains("OK") && keys_check(&device).contains("OK"));
        assert_eq!(fs::metadata(device.directory.join("secret.key")).unwrap().permissions().mode() & 0o777, 0o600);
    }
}

#[test]
fn reader_of_a_feed_learns_nothing() {
    let root = TempDir::new().unwrap();
    let (office, web) = (Site::new(root.path(), "office", &["moves"]), medium(root.path(), "web").0);
    let feed = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../examples/couriers/feed");
    let address =
        format!("exec:{} --publish {} --at https://office.example --read file:///none", feed.display(), web.display());
    let code = office.says(&["invite", "ship", "--address", &address]);
    write(&office);
    sync(&[&office]);
    let ship = Site { directory: root.path().join("ship") };
    ship.says(&["join", code.trim(), "--address", &format!("exec:cat >/dev/null; cat {}/*.gundb", web.display())]);
    assert!(!leaks(&web) && events(&ship) == 1);
}

#[test]
fn carrier_can_only_delay_once_keys_have_been_shown() {
    let root = TempDir::new().unwrap();
    let [paris, tokyo] = ["paris", "tokyo"].map(|name| Site::new(root.path(), name, &["moves"]));
    let (stick, url) = medium(root.path(), "stick");
    assert!(paris.fails(&["peer", "add", "tokyo", &url]).1.contains("parcels go in clear"));
    tokyo.says(&["peer", "add", "paris", &url]);
    write(&paris);
    sync(&[&paris]);
    assert!(leaks(&stick) && keys_check(&paris).contains("in clear"));
    sync(&[&tokyo, &paris]);
    let hello = files(&stick).into_iter().find(|file| file.to_str().unwrap().contains("tokyo--paris/hello")).unwrap();
    let old_hello = fs::read(&hello).unwrap();
    write(&paris);
    sync(&[&paris]);
    assert!(!leaks(&stick));

    let bundle = files(&stick).into_iter().find(|file| fs::read(file).unwrap().starts_with(b"gunb\x01\x06")).unwrap();
    let bytes = fs::read(&bundle).unwrap();
    fs::write(&bundle, &bytes[..bytes.len() - 20]).unwrap();
    assert!(sync(&[&tokyo]).contains("1 file could not be read") && bundle.exists());
    sync(&[&paris, &tokyo]);
    fs::write(&hello, old_hello).unwrap();
    sync(&[&paris, &tokyo]);
    assert_eq!(events(&tokyo), 2);

    // The carrier makes a site of its own, and puts its bundle and then its hello in the place of paris's.
    let forger = Site::new(&root.path().join("forger"), "paris", &["moves"]);
    write(&forger);
    let forged = medium(root.path(), "forged").0;
    forger.says(&["bundle", "export", forged.to_str().unwrap()]);
    fs::copy(&files(&forged)[0], &bundle).unwrap();
    assert!(sync(&[&tokyo]).contains("in clear and not signed"));
    forger.says(&["peer", "add", "tokyo", &url, "--key", tokyo.says(&["key"]).trim()]);
    assert!(sync(&[&forger, &tokyo]).contains("but the parcel is from"));
    assert_eq!(events(&tokyo), 2);
}

#[test]
fn parcels_outlast_a_new_key_a_lost_key_and_a_replaced_device() {
    let root = TempDir::new().unwrap();
    let (office, (stick, url)) = (Site::new(root.path(), "office", &["moves"]), medium(root.path(), "stick"));
    let ship = enrol(&office, root.path().join("ship"), "ship", &url);
    sync(&[&office, &ship]);
    write(&office);
    sync(&[&office]);
    for _ in 0..2 {
        ship.says(&["join", ship.says(&["invite", "ship"]).trim()]);
    }
    assert!(sync(&[&ship]).contains("sealed for another key"));
    sync(&[&office, &ship]);
    assert_eq!(events(&ship), 1);

    let recovery = ship.says(&["key", "--recovery"]);
    fs::remove_file(ship.directory.join("secret.key")).unwrap();
    write(&ship);
    assert!(
        sync(&[&ship]).contains("restored without its key") && keys_check(&ship).contains("CRITICAL") && !leaks(&stick)
    );
    ship.says(&["join", recovery.trim()]);
    sync(&[&ship]);

    // The ship sinks. Its last event is only on the stick.
    let sunk: Vec<_> =
        files(&stick).into_iter().filter(|file| fs::read(file).unwrap().starts_with(b"gunb\x01\x06")).collect();
    let new = Site { directory: root.path().join("new ship") };
    new.run(&["join", office.says(&["invite", "ship", "--accept", "any"]).trim(), "--address", &url]);
    assert!(sunk.iter().filter(|file| file.to_str().unwrap().contains("ship--office")).all(|file| file.exists()));
    sync(&[&office, &new, &office, &new]);
    assert_eq!((events(&office), events(&new)), (2, 2));
}

#[test]
fn sealed_bundle_opens_with_age_and_only_for_its_receiver() {
    let root = TempDir::new().unwrap();
    let [paris, tokyo, osaka] = ["paris", "tokyo", "osaka"].map(|name| Site::new(root.path(), name, &["moves"]));
    let (out, identity, unwrapped) =
        (medium(root.path(), "out").0, root.path().join("identity"), root.path().join("age"));
    write(&paris);
    paris.says(&["bundle", "export", out.to_str().unwrap(), "--to", tokyo.says(&["key"]).trim()]);
    let file = files(&out).remove(0);
    let file = file.to_str().unwrap();
    assert!(!leaks(&out) && osaka.fails(&["bundle", "import", file]).1.contains("sealed for another key"));
    assert_eq!(tokyo.fails(&["bundle", "import", file, "--from", osaka.says(&["key"]).trim()]).0, 1);
    tokyo.says(&["bundle", "import", file, "--from", paris.says(&["key"]).trim()]);
    assert_eq!(events(&tokyo), 1);
    fs::write(&identity, tokyo.says(&["key", "--recovery", "--age"])).unwrap();
    fs::write(&unwrapped, osaka.run(&["bundle", "unwrap", file]).stdout).unwrap();
    let opened = Command::new("age").args(["-d", "-i"]).args([identity, unwrapped]).output().expect("age");
    assert!(opened.status.success() && opened.stdout.windows(4).any(|window| window == b"gunb"));
}

/// The hub is an edge node.
#[test]
fn restored_hub_takes_its_revocation_back_from_a_device() {
    let root = TempDir::new().unwrap();
    let (hub, backup) = (Site::new(root.path(), "hub", &["moves"]), root.path().join("backup"));
    let (daemon, address) = listen(&hub);
    let good = enrol(&hub, root.path().join("good"), "good", &address);
    daemon.stop();
    let stolen = enrol(&hub, root.path().join("stolen"), "stolen", &medium(root.path(), "stick").1);
    sync(&[&hub]);
    fs::copy(hub.directory.join("gundb.redb"), &backup).unwrap();
    let call = || {
        let daemon = hub.start();
        let said = sync(&[&good]);
        daemon.stop();
        said
    };
    hub.says(&["revoke", "stolen"]);
    call();

    fs::copy(&backup, hub.directory.join("gundb.redb")).unwrap();
    call();
    write(&hub);
    sync(&[&hub, &stolen]);
    until("the device gets events again", || call().contains("everything was exchanged") && events(&good) == 1);
    assert!(sync(&[&hub, &stolen]).contains("is revoked"));
    assert_eq!(events(&stolen), 0);
}

/// `GUNDB_DEVICES` sets the number of devices.
#[test]
fn devices_join_a_running_hub_and_a_revoked_one_is_refused() {
    let root = TempDir::new().unwrap();
    let hub = Site::new(root.path(), "hub", &["moves", "secret"]);
    write(&hub);
    hub.append("secret", 1);
    let (daemon, address) = listen(&hub);
    let devices: usize = std::env::var("GUNDB_DEVICES").map_or(3, |count| count.parse().unwrap());
    let mut times: Vec<Duration> = Vec::new();
    for number in 0..devices {
        let (name, begun) = (format!("tablet-{number}"), Instant::now());
        assert_eq!(events(&enrol(&hub, root.path().join(&name), &name, &address)), 1);
        times.push(begun.elapsed());
    }
    times.sort();
    println!("{devices} devices: invite and join took {:?}, at most {:?}", times[devices / 2], times[devices - 1]);

    let code = hub.says(&["invite", "till", "--address", &address, "--pull", "moves"]);
    let [till, stranger] = ["till", "stranger"].map(|name| Site { directory: root.path().join(name) });
    assert!(till.fails(&["join", &code[..40]]).1.contains("mistyped") && !till.directory.exists());
    till.says(&["join", code.trim()]);
    till.says(&["join", code.trim()]);
    assert!(!till.run(&["--json", "read", "secret"]).stdout.windows(8).any(|window| window == b"Measured"));
    assert!(stranger.fails(&["join", code.trim()]).1.contains("the code was used at"));
    until("the hub lists the device", || hub.says(&["peer", "list"]).contains("till"));

    // A copy is the same site until it gets an identity, and then a stranger until it is invited.
    let copy = Site { directory: root.path().join("copy") };
    assert!(Command::new("cp").arg("-a").args([&till.directory, &copy.directory]).status().unwrap().success());
    copy.says(&["sync", "--once"]);
    copy.says(&["init", "--name", "copy", "--new-identity"]);
    assert!(sync(&[&copy]).contains("was not invited here"));
    copy.says(&["join", hub.says(&["invite", "copy"]).trim()]);

    daemon.stop();
    assert!(hub.says(&["revoke", "till"]).contains("tablet-0"), "it has not heard");
    hub.configure(&format!("[listen]\naddress = '{}'\n", address.trim_start_matches("grpc://")));
    let daemon = hub.start();
    write(&till);
    assert!(sync(&[&till]).contains("site \"till\" is revoked"));
    daemon.stop();
    hub.says(&["revoke", "till", "--undo"]);
    let _daemon = hub.start();
    till.says(&["sync", "--once"]);
    assert_eq!(events(&hub), 2);
}

#[test]
fn peer_that_is_dropped_beside_a_lazy_daemon_may_come_back_with_another_key() {
    let root = TempDir::new().unwrap();
    let van = Site::new(root.path(), "van", &["moves"]);
    for (count, name) in [(1, "old"), (2, "new")] {
        let (hub, (_, stick)) =
            (Site::new(&root.path().join(name), "hub", &["moves"]), medium(root.path(), &count.to_string()));
        hub.says(&["peer", "add", "van", &stick]);
        van.says(&["peer", "add", "hub", &stick]);
        write(&hub);
        let said = sync(&[&van, &hub, &van, &hub, &van]);
        assert_eq!(events(&van), count, "{said}");
        let daemon = van.start_with(&["--durability", "lazy"]);
        assert_eq!(van.fails(&["peer", "drop", "hub"]), (0, String::new()));
        daemon.stop();
    }
}

#[test]
fn hub_reports_the_view_of_a_device_that_it_ignores() {
    let root = TempDir::new().unwrap();
    let (hub, (_, stick)) = (Site::new(root.path(), "hub", &["moves"]), medium(root.path(), "stick"));
    let van = enrol(&hub, root.path().join("van"), "van", &stick);
    sync(&[&van, &hub, &van]);
    van.says(&["view", "define", "counts", "SELECT key, count(*) AS n FROM moves GROUP BY key"]);
    sync(&[&van, &hub]);
    let health = String::from_utf8(hub.run(&["--json", "health"]).stdout).unwrap();
    assert!(health.contains("version 1 is ignored here"), "{health}");
}
