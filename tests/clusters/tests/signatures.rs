//! Signed events at PostgreSQL sites and edge nodes. `crates/sim/tests/signatures.rs` has the rules case by case.

use crate::scripted::{carry, until};
use crate::trust::{KEYS, dump, gundb, link, restore, site, until_says};
use gundb_clusters::sites::url;
use gundb_clusters::{Cluster, Postgres, Session};
use gundb_core::bundle::{SignedBundle, WireLimits, decode_signed_bundle, encode_bundle};

const WELL: &str = "OK No key has a problem.";

async fn write(site: &Session, events: usize, bytes: usize) {
    let data = format!("jsonb_build_object('x', repeat('x', {bytes}))");
    site.run(&format!("INSERT INTO moves (type, data) SELECT 'Moved', {data} FROM generate_series(1, {events})")).await;
}

async fn count(site: &Session) -> i64 {
    site.number("SELECT count(*) FROM moves").await
}

/// Carries the events that a site lacks, and alters each bundle on the way.
async fn carry_altered(from: &Session, to: &Session, alter: fn(&mut SignedBundle)) {
    let clock = to.value("SELECT gundb.site_clock()").await;
    for text in from.rows(&format!("SELECT encode(gundb.export_bundle(since => '{clock}'), 'hex')")).await.concat() {
        let byte = |at| u8::from_str_radix(&text[at..at + 2], 16).expect("hex");
        let bytes = Vec::from_iter((0..text.len()).step_by(2).map(byte));
        let mut bundle = decode_signed_bundle(&bytes, &WireLimits::default()).expect("a bundle");
        alter(&mut bundle);
        let text: String = encode_bundle(&bundle, 1).iter().map(|byte| format!("{byte:02x}")).collect();
        to.run(&format!("SELECT gundb.import_bundle('\\x{text}')")).await;
    }
}

/// Alters the last event of a bundle, and gives it the chain that fits.
fn forge(bundle: &mut SignedBundle) {
    if bundle.part.is_none_or(|part| part.is_last)
        && let Some([.., before, last]) = bundle.transactions.last_mut().map(|last| last.events.as_mut_slice())
    {
        last.data = "{\"forged\": true}".to_owned();
        last.chain = last.chain_after(&before.chain);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn relay_can_neither_alter_events_nor_drop_their_signatures() {
    let server = Cluster::start(&Postgres::fifteen(), &[("gundb.reconnect_max", "1")]);
    let (office, relay, shop) =
        (site(&server, "office").await, site(&server, "relay").await, site(&server, "shop").await);
    carry(&office, &shop).await;
    for (round, bytes) in [(0, 10), (1, 5_000)] {
        write(&office, 300, bytes).await;
        carry(&office, &relay).await;
        carry_altered(&relay, &shop, forge).await;
        let forged = "SELECT count(*) FROM gundb.pending WHERE reason LIKE 'forged: %; brought by an import'";
        assert_eq!(shop.number(forged).await, 1);
        carry_altered(&relay, &shop, |bundle| bundle.signatures.clear()).await;
        until_says(&shop, KEYS, "WARNING Events of office have come by an import without a signature").await;
        assert_eq!(count(&shop).await, 300 * round);
        shop.run("DELETE FROM gundb.refused").await;
        carry(&relay, &shop).await;
        assert_eq!((count(&shop).await, shop.value(KEYS).await.as_str()), (300 * (round + 1), WELL));
    }

    shop.run("ALTER SYSTEM SET gundb.require_signatures = off").await;
    shop.run("SELECT pg_reload_conf()").await;
    until_says(&shop, KEYS, "OK Signatures are not required, but can be now").await;
    write(&office, 300, 10).await;
    carry(&office, &relay).await;
    carry_altered(&office, &shop, |bundle| bundle.signatures.clear()).await;
    until_says(&shop, KEYS, "without their signatures: office (by an import)").await;
    link(&shop, &relay, &server).await;
    until_says(&shop, KEYS, "OK Signatures are not required, but can be now").await;

    let device = server.home().join("device");
    let code =
        shop.value(&format!("SELECT gundb.invite('device', '{}')", url(server.home(), "postgres", "shop"))).await;
    gundb(&device, &["join", &code]).expect("a join");
    let health = || gundb(&device, &["health"]).unwrap_or_else(|said| said);
    assert!(health().contains("Signatures are not required, but can be now"), "{}", health());
    gundb(&device, &["key", "--require-signatures", "on"]).expect("a setting");
    assert!(health().contains("No key has a problem."), "{}", health());
}

/// A third site cannot tell a restored office from a branch that pretends to be it.
#[tokio::test(flavor = "multi_thread")]
async fn key_that_a_branch_admits_signs_elsewhere_only_once_it_is_accepted() {
    let server = Cluster::start(&Postgres::fifteen(), &[("gundb.reconnect_max", "1")]);
    let (office, branch, shop) =
        (site(&server, "office").await, site(&server, "branch").await, site(&server, "shop").await);
    link(&shop, &branch, &server).await;
    office.run("SELECT gundb.site_key()").await;
    write(&office, 1, 1).await;
    carry(&office, &branch).await;
    until(&shop, "SELECT count(*) = 1 FROM moves").await;
    shop.run("CREATE DATABASE restored").await;
    restore(&server, "restored", &dump(&server, "office"));
    let restored = server.connect("restored").await;
    write(&restored, 1, 1).await;
    let address = url(server.home(), "postgres", "branch");
    let code = branch.value(&format!("SELECT gundb.invite('office', '{address}', accept => 'any')")).await;
    restored.run(&format!("SELECT gundb.take_over(), gundb.join('{code}')")).await;
    until(&branch, "SELECT count(*) = 2 FROM moves").await;
    until_says(&shop, KEYS, "CRITICAL Events of office have come with the key").await;
    assert_eq!(count(&shop).await, 1);

    let accept = async |of: &Session| {
        format!("SELECT gundb.accept_key('office', '{}')", of.value("SELECT gundb.site_key()").await)
    };
    assert_eq!(shop.refusal(&accept(&branch).await).await, "22023");
    assert_eq!(shop.refusal("SELECT gundb.accept_key('office', 'KEY')").await, "22023");
    shop.run(&accept(&restored).await).await;
    until(&shop, "SELECT count(*) = 2 FROM moves").await;
    until_says(&shop, KEYS, WELL).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn copy_with_a_new_identity_passes_on_the_events_of_its_original() {
    let server = Cluster::start(&Postgres::fifteen(), &[("gundb.reconnect_max", "1")]);
    let (office, north, south) =
        (site(&server, "office").await, site(&server, "north").await, site(&server, "south").await);
    carry(&office, &north).await;
    carry(&office, &south).await;
    write(&office, 200, 1).await;
    north.run("CREATE DATABASE dumped").await;
    restore(&server, "dumped", &dump(&server, "office"));
    let dumped = server.connect("dumped").await;
    dumped.run("SELECT gundb.new_identity('dumped')").await;
    assert_eq!(dumped.value("SELECT name FROM gundb.site WHERE site = gundb.site_id()").await, "dumped");
    until_says(&dumped, KEYS, "WARNING Some events of these sites are here without their signatures: office").await;
    link(&dumped, &office, &server).await;
    until_says(&dumped, KEYS, WELL).await;
    carry(&dumped, &north).await;

    dumped.run("SELECT gundb.drop_peer('office')").await;
    office.run("SELECT gundb.new_identity('moved')").await;
    carry(&office, &south).await;
    for site in [&north, &south] {
        assert_eq!((count(site).await, site.value(KEYS).await.as_str()), (200, WELL));
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn definitions_of_a_device_count_behind_its_hub_only_if_they_count_there() {
    let server = Cluster::start(&Postgres::fifteen(), &[("gundb.reconnect_max", "1")]);
    let (hub, till, shop) = (site(&server, "hub").await, site(&server, "till").await, site(&server, "shop").await);
    link(&shop, &hub, &server).await;
    hub.run("CREATE ROLE till LOGIN; SELECT gundb.grant_peer('till')").await;
    till.run("SELECT gundb.define_event('moves', 'Sold', '{\"required\": [\"n\"]}'), gundb.create_stream('diary')")
        .await;
    write(&till, 1, 1).await;
    till.run(&format!("SELECT gundb.add_peer('hub', '{}')", url(server.home(), "till", "hub"))).await;
    until(&shop, "SELECT count(*) = 1 FROM moves").await;
    let device = server.home().join("device");
    let code = hub.value(&format!("SELECT gundb.invite('device', '{}')", url(server.home(), "postgres", "hub"))).await;
    gundb(&device, &["join", &code]).expect("a join");
    let takes_any_sale = async || {
        let sale = "SELECT gundb.append('moves', 'Sold')";
        let at_device = gundb(&device, &["append", "moves", "Sold"]).is_ok();
        [hub.try_run(sale).await.is_ok(), shop.try_run(sale).await.is_ok(), at_device]
    };
    assert_eq!(takes_any_sale().await, [true; 3]);
    assert_eq!(shop.value("SELECT name FROM gundb.left_stream").await, "diary");

    hub.run("SELECT gundb.grant_peer('till', accept => 'any')").await;
    until(&till, "SELECT gundb.sync_now('hub')").await;
    until(&hub, "SELECT to_regclass('diary') IS NOT NULL").await;
    hub.run("SELECT gundb.acknowledge()").await;
    until(&shop, "SELECT to_regclass('diary') IS NOT NULL").await;
    gundb(&device, &["sync", "--once"]).expect("an exchange");
    assert_eq!(takes_any_sale().await, [false; 3]);
}
