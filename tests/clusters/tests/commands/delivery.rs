//! Changes that no link takes, and the sites that say so.

use super::Store;
use super::scopes::{Firm, LINES, SALES, SCOPES, cut, heal};
use super::world::{World, has};
use crate::scripted::{eventually, until};
use crate::trust::{dump, restore, until_says};
use gundb_clusters::Session;
use gundb_clusters::sites::url;
use serde_json::{Value, json};
use std::ops::RangeInclusive;
use std::process::Command;
use tempfile::TempDir;

const TABLES: &str = "SELECT message FROM gundb.check_health('tables')";
const WELL: &str = "No tracked table has a problem";

/// Returns a device that has joined with a code.
pub(super) fn device(directory: &TempDir, name: &str, code: &str) -> Store {
    let store = Store { at: directory.path().join(name).display().to_string() };
    store.says(&["join", code.trim()]);
    store
}

/// Returns the exit code of a command, and all that it prints.
pub(super) fn tells(store: &Store, arguments: &[&str]) -> (i32, String) {
    let output = store.run(arguments, "");
    (output.status.code().unwrap(), String::from_utf8([output.stdout, output.stderr].concat()).unwrap())
}

fn json(store: &Store, arguments: &[&str]) -> Value {
    serde_json::from_str(store.says(&[&["--json"], arguments].concat()).lines().next().unwrap()).unwrap()
}

/// Invites a site at a database other than the hub. Returns the code and the warnings.
fn invite_at(firm: &Firm, inviter: &str, name: &str, more: &[&str]) -> (String, String) {
    let address = firm.at(inviter).at.replace("postgres@", "");
    let output = firm.at(inviter).run(&[&["invite", name, "--address", &address], more].concat(), "");
    assert!(output.status.success(), "{output:?}");
    (String::from_utf8(output.stdout).unwrap().trim().to_owned(), String::from_utf8(output.stderr).unwrap())
}

async fn join_database(firm: &Firm, name: &str, code: &str) -> Session {
    firm.hub.run(&format!("CREATE DATABASE {name} TEMPLATE template0")).await;
    has(firm.at(name).says(&["join", code, "--owner", "app", "--follow"]), "3 of 3");
    firm.server.connect(name).await
}

#[tokio::test(flavor = "multi_thread")]
async fn device_writes_a_table_by_its_name_and_is_told_of_stranded_changes() {
    let (firm, directory) = (Firm::new(SCOPES).await, TempDir::new().unwrap());
    let till = device(&directory, "till", &firm.invite("till", "north"));
    let write = |table, kind, key, data| tells(&till, &["append", table, kind, "--key", key, "--data", data]);
    assert_eq!(write("sale", "Updated", "n", r#"{"gundb.add": {"total": 2}}"#).0, 0);
    assert_eq!(write("sale", "Inserted", "t", r#"{"shop": "north", "total": 0}"#).0, 0);
    assert_eq!(write("line", "Inserted", "t", r#"{"sale": "t"}"#).0, 0);
    has(write("sale", "Updated", "secret", "{}").1, "has no row secret in the scopes that you may write");
    has(write("sale", "Updated", "n", r#"{"shop": "south"}"#).1, "A device cannot move a row");
    has(write("sale", "Inserted", "s", r#"{"shop": "south"}"#).1, "no peer takes \"scope/south\"");
    assert_eq!(json(&till, &["status"])["unsent"], 3);
    assert_eq!(json(&till, &["peer", "list"])["to_send"], 3);
    has(till.says(&["sync", "--once"]), "everything was exchanged");
    assert_eq!(json(&till, &["status"])["unsent"], 0);
    until_says(&firm.hub, SALES, "[n:north:3 secret:south:1 t:north:0]").await;
    until_says(&firm.hub, LINES, "t:north").await;

    firm.hub.run("UPDATE sale SET shop = 'south' WHERE id = 'n'").await;
    till.says(&["sync", "--once"]);
    has(write("sale", "Updated", "n", r#"{"code": "moved"}"#).1, "has no row n in the scopes");

    assert_eq!(write("sale", "Updated", "t", r#"{"code": "first"}"#).0, 0);
    firm.hub.run("SELECT gundb.grant_scope('till', 'north', withdraw => true)").await;
    let (code, said) = tells(&till, &["sync", "--once"]);
    assert!(code == 1 && said.contains("1 change of \"scope/north\"") && !said.contains(": everything"), "{said}");
    has(write("sale", "Updated", "t", r#"{"code": "second"}"#).1, "no peer takes stream \"scope/north\"");
    has(tells(&till, &["health"]).1, "Scope scope/north has 2 changes that no peer takes");
    firm.at("hub").says(&["peer", "scope", "till", "north"]);
    has(till.says(&["sync", "--once"]), "everything was exchanged");
    until(&firm.hub, "SELECT code = 'second' FROM sale WHERE id = 't'").await;
    assert!(!tells(&till, &["health"]).1.contains("scope/north"));
}

#[tokio::test(flavor = "multi_thread")]
async fn events_that_stay_by_choice_are_counted_and_fail_no_sync() {
    let world = World::new().await;
    let till = Store { at: world.path(&world.enrol("till").await) };
    world.hub.run("SELECT gundb.grant_peer('gundb_till', push => '{sales}')").await;
    ["sales", "prices", "prices"].into_iter().for_each(|stream| drop(till.says(&["append", stream, "Noted"])));
    has(till.says(&["sync", "--once"]), "no peer takes 2 events of stream \"prices\". The rest was exchanged");
    assert_eq!(json(&till, &["status"])["unsent"], 2);

    world.hub.run("INSERT INTO sales (type) VALUES ('Sold')").await;
    let unsent = "SELECT concat_ws(' ', unsent, oldest_unsent < '1 hour') FROM gundb.stream WHERE name = 'sales'";
    assert_eq!(world.hub.value(unsent).await, "1 t");
    till.says(&["sync", "--once"]);
    until(&world.hub, &format!("SELECT ({unsent}) = '0'")).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn hub_and_shop_warn_of_a_tablet_whose_changes_end_at_the_shop() {
    let (firm, directory) = (Firm::new(SCOPES).await, TempDir::new().unwrap());
    let (hub, north) = (&firm.hub, firm.shop("north", "north").await);
    let (code, said) = invite_at(&firm, "north", "tablet", &["--scope", "north"]);
    has(said, "the events of tablet will not reach hub");
    let tablet = device(&directory, "tablet", &code);
    tablet.says(&["append", "sale", "Inserted", "--key", "t", "--data", r#"{"total": 4}"#]);
    tablet.says(&["sync", "--once"]);
    until_says(&north, TABLES, "has 1 change that no peer toward the hub takes. They came from tablet").await;
    until_says(hub, TABLES, "Site north cannot pass on changes that").await;

    assert_eq!(hub.refusal("SELECT gundb.grant_peer('gundb_north', accept => 'any')").await, "55000");
    hub.run(&hub.value("SELECT substring(what_to_do, 'SELECT [^;]*') FROM gundb.check_health('tables')").await).await;
    until_says(hub, SALES, "t:north:4").await;
    for site in [hub, &north] {
        until_says(site, TABLES, WELL).await;
    }
    assert_eq!(north.value(SALES).await, "[n:north:1 t:north:4]");

    north.run("SELECT gundb.drop_peer('hub'); UPDATE sale SET total = 0").await;
    tablet.says(&["sync", "--once"]);
    until_says(&north, "SELECT what_to_do FROM gundb.check_health('tables')", "Connect it to the hub again").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn restored_shop_stops_warning_of_a_tablets_changes_once_their_rows_have_come() {
    const IGNORED: &str = "SELECT count(*) FROM gundb.problem WHERE code = 'events_ignored'";
    let firm = Firm::new(SCOPES).await;
    let hub = &firm.hub;
    let north = firm.shop("north", "north").await;
    let directory = TempDir::new().unwrap();
    let tablet = device(&directory, "tablet", &invite_at(&firm, "north", "tablet", &["--scope", "north"]).0);
    let change = async |north: &Session, keys: RangeInclusive<u32>| {
        let count = i64::from(*keys.end());
        let line =
            |key: u32| json!({"type": "Updated", "key": format!("sale/{key}"), "data": {"code": key.to_string()}});
        let lines = String::from_iter(keys.map(|key| format!("{}\n", line(key))));
        assert!(tablet.run(&["append", "scope/north", "--lines", "-"], &lines).status.success());
        // A site that has just been restored may end the first session.
        eventually(async || {
            let (_, said) = tells(&tablet, &["sync", "--once"]);
            let changed = r#"SELECT count(*) FROM tracked."scope/north" WHERE type = 'Updated'"#;
            (north.number(changed).await != count).then_some(said)
        })
        .await;
    };
    cut(&north).await;
    let dumped = dump(&firm.server, "north");
    let recovery = north.value("SELECT gundb.recovery_code()").await;
    hub.run("INSERT INTO sale SELECT n, 'north' FROM generate_series(1, 120) n").await;
    heal(&north).await;
    tablet.says(&["sync", "--once"]);
    hub.run("DROP DATABASE north WITH (FORCE)").await;
    hub.run("CREATE DATABASE north TEMPLATE template0").await;
    restore(&firm.server, "north", &dumped);
    let north = firm.server.connect("north").await;
    north.run(&format!("SELECT gundb.join('{recovery}'); SELECT gundb.take_over()")).await;
    // The first changes are noted one by one, and the others are too many for that.
    change(&north, 1..=5).await;
    change(&north, 6..=120).await;
    assert_eq!([north.number("SELECT count(*) FROM sale").await, north.number(IGNORED).await], [1, 1]);
    heal(&north).await;
    until(&north, "SELECT count(code) = 120 FROM sale").await;
    assert_eq!(north.number(IGNORED).await, 0);
    change(&north, 121..=121).await;
    until_says(&north, IGNORED, "1").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn shop_joins_behind_a_district_and_hears_when_that_loses_its_scope() {
    let firm = Firm::new(SCOPES).await;
    let (code, _) = invite_at(&firm, "hub", "district", &["--schema", "--scope", "north,south", "--accept", "any"]);
    let district = join_database(&firm, "district", &code).await;
    let (code, said) = invite_at(&firm, "district", "south", &["--schema", "--scope", "south"]);
    assert!(!said.contains("warning"), "{said}");
    let (hub, south) = (&firm.hub, join_database(&firm, "south", &code).await);
    hub.run("SET LOCAL ROLE app; SELECT gundb.migrate('ALTER TABLE sale ADD note text')").await;
    until(&south, "SELECT count(*) = 1 FROM pg_attribute WHERE attrelid = 'sale'::regclass AND attname = 'note'").await;

    hub.run("SELECT gundb.grant_scope('district', 'south', withdraw => true)").await;
    until_says(&district, TABLES, "No peer toward the hub sends scope/south").await;
    south.run("UPDATE sale SET total = 9").await;
    for site in [hub, &south] {
        until_says(site, TABLES, "Site district no longer gets scope/south").await;
        until_says(site, "SELECT message FROM gundb.problem", "cannot pass on changes that south made").await;
    }
    hub.run("SELECT gundb.grant_scope('district', 'south')").await;
    until_says(hub, SALES, "secret:south:9").await;
    for site in [hub, &district, &south] {
        until_says(site, TABLES, WELL).await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn scope_that_is_given_again_has_the_sites_own_earlier_writes() {
    let firm = Firm::new(SCOPES).await;
    let (hub, district) = (&firm.hub, firm.shop("district", "north,south").await);
    district.run("UPDATE sale SET total = 7 WHERE id = 'secret'").await;
    until_says(hub, SALES, "secret:south:7").await;
    hub.run("SELECT gundb.grant_scope('district', 'south', withdraw => true)").await;
    until_says(&district, TABLES, "No peer sends scope/south").await;
    district.run("SELECT gundb.drop_stream('scope/south')").await;
    hub.run("SELECT gundb.grant_scope('district', 'south')").await;
    district.run("SELECT gundb.create_stream('scope/south')").await;
    until_says(&district, SALES, "[n:north:1 secret:south:7]").await;
    until_says(&district, TABLES, WELL).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn ship_warns_after_three_weekly_trips_without_a_confirmation() {
    let mut world = World::new().await;
    let (stick, hub) = (world.stick(), url(world.server.home(), "postgres", "hub"));
    let code = world.hub.value(&format!("SELECT gundb.invite('ship', '{stick}')")).await;
    world.sync(&hub);
    world.device("ship", &["join", &code, "--address", &stick]);
    for site in [&hub, "ship", &hub] {
        world.sync(site);
    }
    for (trip, is_revoked) in [false, false, false, true, true, true].into_iter().enumerate() {
        assert!(!world.device("ship", &["health"]).contains("has not confirmed"), "before trip {trip}");
        if is_revoked {
            world.hub.run("SELECT gundb.revoke_site('ship')").await;
        }
        world.device("ship", &["append", "sales", "Sold"]);
        world.sync("ship");
        world.sync(&hub);
        world.pass(7).await;
    }
    has(world.device("ship", &["health"]), "has not confirmed 3 events of this site, after 3 syncs in 14 days");
}

#[tokio::test(flavor = "multi_thread")]
async fn device_with_a_full_disk_sends_all_and_makes_room() {
    let mut world = World::new().await;
    let Some(_disk) = Mounted::new(&world.path("gateway"), "4m") else { return };
    let address = url(world.server.home(), "nobody", "hub").replace("nobody@", "");
    let code = world.hub.value(&format!("SELECT gundb.invite('gateway', '{address}')")).await;
    world.device("gateway", &["join", &code, "--keep", "sales=4d"]);
    let (gateway, line) =
        (Store { at: world.path("gateway") }, format!("{}\n", json!({"type": "Read", "data": "x".repeat(900)})));
    let append = |count: usize| gateway.run(&["append", "sales", "--lines", "-"], &line.repeat(count)).status.success();
    let fill = |count: usize| count * (0..300).take_while(|_| append(count)).count();
    let appended = [400, 50, 5, 1].map(fill).iter().sum::<usize>();
    // Each commit frees some pages, so one more small event may fit at any time.
    assert!(appended > 400 && !append(400), "{appended}");
    for _ in 0..7 {
        world.pass(2).await;
        has(world.sync("gateway"), "everything was exchanged");
        world.hub.run("SELECT gundb.acknowledge()").await;
        world.sync("gateway");
    }
    assert_eq!(world.hub.number("SELECT count(*) FROM sales").await, appended as i64);
    world.device("gateway", &["stream", "approve-deletion", "sales"]);
    let bytes = std::fs::metadata(format!("{}/gundb.redb", gateway.at)).unwrap().len();
    assert!(bytes < 1 << 20, "the file still has {bytes} bytes");
    assert!(append(400));
}

/// A small file system, which lasts as long as this value.
struct Mounted(String);

impl Mounted {
    /// Returns None if this process may not mount one.
    fn new(path: &str, size: &str) -> Option<Mounted> {
        std::fs::create_dir(path).unwrap();
        let mount = Command::new("mount").args(["-t", "tmpfs", "-o", &format!("size={size}"), "tmpfs", path]).output();
        let is_mounted = mount.is_ok_and(|mount| mount.status.success());
        if !is_mounted {
            println!("skipped: a file system cannot be mounted here");
        }
        is_mounted.then(|| Mounted(path.to_owned()))
    }
}

impl Drop for Mounted {
    fn drop(&mut self) {
        let _ = Command::new("umount").arg(&self.0).status();
    }
}
