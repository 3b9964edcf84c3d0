//! Peers that are not trusted, not honest or lost, and writers beside an order.

use super::disks::gundb;
use crate::scripted::{carry, eventually, until};
use gundb_clusters::machine::Machine;
use gundb_clusters::sites::url;
use gundb_clusters::{Cluster, Postgres, Session};
use gundb_core::bundle::{decode_bundle, encode_bundle};
use gundb_core::fold::revert_id;
use gundb_core::forget::{Content, EVENTS_MAX, is_order};
use gundb_core::{Chain, Event};
use gundb_node::Edge;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

const ANN: &str = r#"INSERT INTO s (type, key, data) VALUES ('Got', 'ann', '{"name": "Ann", "qty": 5}')"#;
const HEALTH: &str = "SELECT status FROM gundb.health WHERE \"check\" = 'forgotten'";
const DESTROYED: &str = "SELECT bool_and(state = 'destroyed') FROM gundb.forgotten WHERE site = current_database()";

async fn site(server: &Cluster, name: &str) -> Session {
    let site = server.database(name).await;
    site.run("SELECT gundb.set_site_name(current_database()), gundb.create_stream('s')").await;
    site.run(r#"SELECT gundb.create_view('v', 's', '{"n": {"fold": "sum", "value": "qty"}}')"#).await;
    site
}

async fn invited(server: &Cluster, hub: &Session, name: &str, accept: &str) -> Session {
    let address = url(server.home(), "", "hub").replace("//@", "//");
    let code = hub.value(&format!("SELECT gundb.invite('{name}', '{address}', accept => '{accept}')")).await;
    let site = server.database(name).await;
    site.run(&format!("SELECT gundb.join('{code}')")).await;
    site
}

/// Returns a bundle of all events of a site, of which those of `s` are changed on the way.
async fn forged(site: &Session, mut change: impl FnMut(&mut Event)) -> Vec<u8> {
    let hex = site.value("SELECT encode(gundb.export_bundle(), 'hex')").await;
    let bytes = (0..hex.len()).step_by(2).map(|at| u8::from_str_radix(&hex[at..at + 2], 16).expect("hex"));
    let mut bundle = decode_bundle(&bytes.collect::<Vec<_>>(), &Edge::limits()).expect("a bundle");
    let events = bundle.transactions.iter_mut().flat_map(|transaction| &mut transaction.events);
    events.filter(|event| event.dot.stream == gundb_core::StreamId::of_name("s")).for_each(&mut change);
    encode_bundle(&bundle, 0)
}

async fn import(site: &Session, bundle: &[u8]) {
    let hex: String = bundle.iter().map(|byte| format!("{byte:02x}")).collect();
    site.run(&format!("SELECT gundb.import_bundle('\\x{hex}')")).await;
}

#[tokio::test]
async fn forgetting_is_not_undone_by_a_revert_that_was_made_by_hand() {
    let server = Cluster::start(&Postgres::fifteen(), &[]);
    let (paris, tokyo) = (site(&server, "paris").await, site(&server, "tokyo").await);
    paris.run(ANN).await;
    let order = paris.value("SELECT id FROM gundb.forget('s', 'ann')").await;
    let (id, meta) = (revert_id(&order.parse().expect("an id")), format!(r#"{{"reverts": ["{order}"]}}"#));
    paris.run(&format!("INSERT INTO s (id, type, meta) VALUES ('{id}', 'gundb.Reverted', '{meta}')")).await;
    // A late event, which the order must still take.
    tokyo.run(ANN).await;
    carry(&paris, &tokyo).await;
    paris.run("ALTER SYSTEM SET gundb.forget_after = 0").await;
    paris.run("SELECT pg_reload_conf()").await;
    for site in [&paris, &tokyo] {
        until(site, DESTROYED).await;
        site.run("SELECT gundb.rebuild_view('v')").await;
        assert_eq!(site.number("SELECT count(*) FROM v").await, 0);
        assert_eq!(site.number("SELECT count(*) FROM s WHERE s::text ~ 'Ann'").await, 0);
        assert_eq!(site.number("SELECT count(*) FROM gundb.verify()").await, 0);
    }
}

#[tokio::test]
async fn device_leaves_the_late_event_of_another_site_to_its_hub() {
    let server = Cluster::start(&Postgres::fifteen(), &[("gundb.forget_after", "0")]);
    let hub = site(&server, "hub").await;
    let van = site(&server, "van").await;
    let till = invited(&server, &hub, "till", "own").await;
    // The order keeps its key while it waits for a member.
    carry(&van, &hub).await;
    hub.run(ANN).await;
    van.run(ANN).await;
    hub.run("SELECT gundb.forget('s', 'ann')").await;
    until(&till, DESTROYED).await;
    carry(&van, &till).await;
    until(&till, "SELECT bool_or(reason LIKE '%not heard of%') FROM gundb.forgotten WHERE site = 'till'").await;
    carry(&van, &hub).await;
    for site in [&hub, &till] {
        until(site, "SELECT count(*) = 0 FROM s WHERE s::text ~ 'Ann'").await;
        until(site, DESTROYED).await;
    }
    assert_eq!(till.number("SELECT count(*) FROM s WHERE site = gundb.site_id()").await, 0);
}

/// Returns a hub, its till, and a van. The van has forgotten a row whose key the till has changed meanwhile.
async fn with_changed_key(server: &Cluster) -> [Session; 3] {
    const TABLE: &str = "CREATE TABLE t (k int PRIMARY KEY, name text)";
    let hub = site(server, "hub").await;
    let van = site(server, "van").await;
    hub.run(&format!("{TABLE}; INSERT INTO t VALUES (17, 'Ann'); SELECT gundb.track_table('t')")).await;
    let till = invited(server, &hub, "till", "own").await;
    until(&till, "SELECT gundb.sync_now('hub')").await;
    till.run(&format!("{TABLE}; SELECT gundb.track_table('t')")).await;
    carry(&hub, &van).await;
    van.run("SELECT gundb.forget('t', '17')").await;
    till.run("UPDATE t SET k = 30").await;
    until(&hub, "SELECT k = 30 FROM t").await;
    hub.run("UPDATE t SET name = 'Anna'").await;
    until(&till, "SELECT name = 'Anna' FROM t").await;
    [hub, till, van]
}

#[tokio::test]
async fn hub_follows_the_key_that_a_device_has_changed_when_the_order_comes_last() {
    let server = Cluster::start(&Postgres::fifteen(), &[]);
    let [hub, till, van] = with_changed_key(&server).await;
    carry(&van, &till).await;
    until(&hub, "SELECT count(*) > 0 FROM gundb.forget_order WHERE (record->>'is_settled')::boolean").await;
    carry(&van, &hub).await;
    for site in [&hub, &till] {
        until(site, "SELECT count(*) = 0 FROM gundb.event e WHERE e::text ~ 'Ann'").await;
        until(site, "SELECT bool_and(state = 'hidden') FROM gundb.forgotten WHERE site = current_database()").await;
    }
}

#[tokio::test]
async fn device_leaves_the_key_that_it_has_changed_to_its_hub() {
    let server = Cluster::start(&Postgres::fifteen(), &[("gundb.forget_after", "0")]);
    let [hub, till, van] = with_changed_key(&server).await;
    till.run("SELECT gundb.pause_peer('hub')").await;
    until(&till, "SELECT bool_or(state = 'paused') FROM gundb.peer_status").await;
    carry(&van, &till).await;
    let own_order = "FROM gundb.forget_order WHERE site = gundb.site_id()";
    until(&till, &format!("SELECT count(*) > 0 {own_order} AND record->>'progress' = 'late_events'")).await;
    until(&till, "SELECT bool_or(reason LIKE '%not heard of%') FROM gundb.forgotten WHERE site = 'till'").await;
    assert_eq!(till.value("SELECT name FROM t").await, "Anna");
    carry(&van, &hub).await;
    until(&hub, "SELECT count(*) = 0 FROM t").await;
    till.run("SELECT gundb.resume_peer('hub')").await;
    for site in [&hub, &till] {
        until(site, "SELECT count(*) = 0 FROM gundb.event e WHERE e::text ~ 'Ann'").await;
        until(site, DESTROYED).await;
    }
}

#[tokio::test]
async fn device_leaves_a_relayed_recall_to_its_hub() {
    let server = Cluster::start(&Postgres::fifteen(), &[("gundb.forget_after", "0")]);
    let hub = site(&server, "hub").await;
    let till = invited(&server, &hub, "till", "own").await;
    let north = invited(&server, &hub, "north", "any").await;
    let carry_definitions = async |from: &Session, to: &Session| {
        let bundle = from.value("SELECT gundb.export_bundle('{*, !s}')").await;
        to.run(&format!("SELECT gundb.import_bundle('{bundle}')")).await;
    };
    let has = |text: &str| format!("SELECT count(*) > 0 FROM gundb.definition d WHERE d::text ~ '{text}'");
    until(&north, "SELECT to_regclass('s') IS NOT NULL").await;
    north.run(ANN).await;
    until(&till, "SELECT count(*) = 1 FROM gundb.event WHERE key = 'ann'").await;
    hub.run("SELECT gundb.grant_peer('gundb_north', '{*, !s}', '{*, !s}', 'any')").await;
    north.run("SELECT gundb.pause_peer('hub')").await;
    until(&north, "SELECT bool_or(state = 'paused') FROM gundb.peer_status").await;
    north.run("SELECT gundb.forget('s', 'ann')").await;
    until(&north, &has("heard")).await;
    carry_definitions(&north, &hub).await;
    eventually(async || {
        carry_definitions(&hub, &north).await;
        (north.value(&has("EventsRecalled")).await != "t").then(|| "no recall".to_owned())
    })
    .await;
    // The till is the first to get the recall, and says that it waits.
    carry_definitions(&north, &till).await;
    until(&hub, &has("late_events")).await;
    carry_definitions(&north, &hub).await;
    for site in [&hub, &till] {
        until(site, "SELECT count(*) = 0 FROM s WHERE s::text ~ 'Ann'").await;
        until(site, DESTROYED).await;
    }
}

#[tokio::test]
async fn forgetting_by_a_stolen_device_hides_but_the_hub_keeps_the_content() {
    let server = Cluster::start(&Postgres::fifteen(), &[("gundb.forget_after", "0")]);
    let (hub, behind) = (site(&server, "hub").await, site(&server, "behind").await);
    hub.run(&format!("{ANN}; CREATE ROLE tablet LOGIN; SELECT gundb.grant_peer('tablet')")).await;
    behind.run(ANN).await;
    carry(&behind, &hub).await;
    let directory = tempfile::tempdir().expect("a directory");
    let tablet = |arguments: &[&str]| gundb(directory.path(), arguments);
    tablet(&["init", "--name", "tablet"]);
    tablet(&["peer", "add", "hub", &url(server.home(), "tablet", "hub")]);
    tablet(&["sync", "--once"]);
    tablet(&["append", "s", "Got", "--key", "own", "--data", "{}"]);
    tablet(&["forget", "s", "--key", "ann"]);
    tablet(&["forget", "s", "--key", "own"]);
    tablet(&["sync", "--once"]);
    until(&hub, "SELECT count(*) = 0 FROM v").await;
    carry(&hub, &behind).await;
    until(&behind, "SELECT bool_and(state = 'destroyed') FROM gundb.forgotten WHERE site = 'behind'").await;
    carry(&behind, &hub).await;
    let states = "SELECT string_agg(state, ' ' ORDER BY ordered) FROM gundb.forgotten WHERE site = 'hub'";
    until(&hub, &format!("SELECT ({states}) = 'stopped destroyed'")).await;
    assert_eq!(hub.value(HEALTH).await, "CRITICAL");

    let restore = "SELECT gundb.restore_forgotten(id) FROM gundb.forgotten WHERE site = 'hub' AND state = 'stopped'";
    assert_eq!(hub.number(restore).await, 2);
    until(&hub, &format!("SELECT ({states}) = 'restored destroyed'")).await;
    carry(&hub, &behind).await;
    assert_eq!(behind.rows("TABLE v").await, [["ann", "10"]]);
}

#[tokio::test]
async fn forgetting_that_changes_a_value_needs_approval() {
    let server = Cluster::start(&Postgres::fifteen(), &[("gundb.forget_after", "0")]);
    let (paris, liar) = (site(&server, "paris").await, site(&server, "liar").await);
    paris.run(ANN).await;
    carry(&paris, &liar).await;
    liar.run("SELECT gundb.forget('s', 'ann', '{@key, qty}')").await;
    let lie = |event: &mut Event| {
        if is_order(event) {
            event.data = event.data.replace("\"qty\": 5", "\"qty\": 500");
            event.chain = event.chain_after(&Chain::genesis(event.dot.site, event.dot.stream, event.dot.lane));
        }
    };
    import(&paris, &forged(&liar, lie).await).await;
    assert_eq!(paris.rows("TABLE v").await, [["ann", "500"]]);
    until(&paris, "SELECT reason ~ 'changes values' FROM gundb.forgotten WHERE site = 'paris'").await;
    assert_eq!(paris.number("SELECT count(*) FROM gundb.forget_original").await, 1);
    paris.run("SELECT gundb.approve_forgetting(id) FROM gundb.forgotten WHERE site = 'paris'").await;
    until(&paris, "SELECT count(*) = 0 FROM gundb.forget_original").await;
}

#[tokio::test]
async fn forgetting_that_is_lost_with_its_site_can_be_ordered_again() {
    let server = Cluster::start(&Postgres::fifteen(), &[("gundb.forget_after", "0")]);
    let (paris, tokyo) = (site(&server, "paris").await, site(&server, "tokyo").await);
    paris.run(ANN).await;
    carry(&paris, &tokyo).await;
    paris.run("SELECT gundb.forget('s', 'ann')").await;
    until(&paris, DESTROYED).await;
    tokyo.run("DROP DATABASE paris WITH (FORCE)").await;
    assert_eq!(tokyo.rows("TABLE v").await, [["ann", "5"]]);
    assert_eq!(tokyo.number("SELECT events FROM gundb.forget('s', 'ann')").await, 1);
    until(&tokyo, DESTROYED).await;
}

#[tokio::test]
async fn forgetting_by_a_relay_without_an_order_is_listed_and_filled_in() {
    let server = Cluster::start(&Postgres::fifteen(), &[]);
    let (paris, tokyo) = (site(&server, "paris").await, site(&server, "tokyo").await);
    paris.run(ANN).await;
    let directory = tempfile::tempdir().expect("a directory");
    let (boat, file) = (directory.path().join("boat"), directory.path().join("bundle"));
    gundb(&boat, &["init", "--name", "boat"]);
    let shortened = forged(&paris, |event| *event = Content::default().in_place_of(event)).await;
    for (bundle, problems) in [(shortened, 1), (forged(&paris, |_| ()).await, 0)] {
        import(&tokyo, &bundle).await;
        // The worker's search of the stream lists the shortened event once more.
        until(&tokyo, "SELECT EXISTS (SELECT FROM gundb.forget_searched)").await;
        assert_eq!(tokyo.number("SELECT count(*) FROM gundb.pending WHERE kind = 'forget'").await, problems);
        assert_eq!(tokyo.number("SELECT count(*) FROM gundb.verify()").await, problems);
        std::fs::write(&file, bundle).expect("a file");
        gundb(&boat, &["bundle", "import", file.to_str().expect("a path")]);
        assert_eq!(gundb(&boat, &["pending"]).matches("shortened").count() as i64, problems);
    }
    assert_eq!(tokyo.rows("TABLE v").await, [["ann", "5"]]);
    assert!(gundb(&boat, &["read", "s"]).contains("Ann"));
}

#[tokio::test]
async fn forgetting_reaches_a_peer_that_takes_only_the_events_of_the_hub() {
    let server = Cluster::start(&Postgres::fifteen(), &[("gundb.forget_after", "0")]);
    let (hub, paris, partner) =
        (site(&server, "hub").await, site(&server, "paris").await, site(&server, "partner").await);
    hub.run(&format!("{ANN}; SELECT gundb.grant_peer('postgres')")).await;
    partner
        .run(&format!("SELECT gundb.add_peer('hub', '{}', accept => 'own')", url(server.home(), "postgres", "hub")))
        .await;
    until(&partner, "SELECT count(*) = 1 FROM v").await;
    carry(&hub, &paris).await;
    paris.run("SELECT gundb.forget('s', 'ann')").await;
    carry(&paris, &hub).await;
    until(&hub, "SELECT bool_and(state = 'destroyed') FROM gundb.forgotten WHERE site = 'partner'").await;
    assert_eq!(partner.number("SELECT count(*) FROM s WHERE s::text ~ 'Ann'").await, 0);
}

#[tokio::test]
async fn health_names_a_transaction_that_holds_up_acknowledgements_for_a_day() {
    let machine = Arc::new(Machine::new());
    let server = Cluster::on(machine.clone(), &Postgres::fifteen(), &[]);
    let (paris, tokyo) = (site(&server, "paris").await, site(&server, "tokyo").await);
    tokyo.run(ANN).await;
    carry(&tokyo, &paris).await;
    let writer = server.connect("paris").await;
    writer.run(&format!("BEGIN; {ANN}")).await;
    let process = format!("process {} ", writer.value("SELECT pg_backend_pid()").await);
    let is_named = format!("SELECT message ~ '{process}' FROM gundb.health WHERE \"check\" = 'history'");
    machine.set_clock(23 * 3_600);
    assert_eq!(paris.value(&is_named).await, "f");
    paris.run("SELECT gundb.acknowledge()").await;

    machine.set_clock(25 * 3_600);
    until(&paris, &is_named).await;
    assert_eq!(paris.value("SELECT status FROM gundb.health WHERE \"check\" = 'history'").await, "WARNING");
    let refusal = paris.try_run("SELECT gundb.acknowledge()").await.expect_err("the transaction is open");
    assert!(refusal.to_string().contains(&process), "{refusal}");
    writer.run("COMMIT").await;
    assert_eq!(paris.value(&is_named).await, "f");
}

/// `make test-long` has more events than one request takes.
#[tokio::test]
async fn forgetting_a_key_with_many_events_goes_by_ids_first() {
    let count = std::env::var("GUNDB_FORGOTTEN").map_or(30, |count| count.parse().expect("a number"));
    let server = Cluster::start(&Postgres::fifteen(), &[("gundb.forget_after", "0")]);
    let paris = site(&server, "paris").await;
    let events = format!(r#"SELECT 'Got', 'ann', '{{"name": "Ann", "qty": 1}}' FROM generate_series(1, {count})"#);
    paris.run(&format!("INSERT INTO s (type, key, data) {events}")).await;
    let by_key = "SELECT gundb.forget('s', 'ann')";
    if count > EVENTS_MAX {
        assert_eq!(paris.refusal(by_key).await, "54000");
    }
    let third = format!("ARRAY(SELECT id FROM s WHERE key = 'ann' LIMIT {})", count / 3);
    for _ in 0..2 {
        assert_eq!(
            paris.number(&format!("SELECT events FROM gundb.forget('s', ids => {third})")).await as usize,
            count / 3
        );
    }
    assert_eq!(paris.number("SELECT n FROM v").await as usize, count - count / 3 * 2);
    paris.run(by_key).await;
    assert_eq!(paris.number("SELECT count(*) FROM s WHERE key = 'ann' OR s::text ~ 'Ann'").await, 0);
    assert_eq!(paris.number("SELECT count(*) FROM v").await, 0);
    for left in (0..count).step_by(5_000).rev() {
        until(&paris, &format!("SELECT count(*) <= {left} FROM gundb.forget_original")).await;
    }
    until(&paris, DESTROYED).await;
    assert_eq!(paris.number("SELECT count(*) FROM gundb.verify()").await, 0);
}

/// The database gets the new library before its extension is updated.
#[tokio::test]
async fn forgetting_is_made_up_for_after_an_update() {
    let server = Cluster::start(&Postgres::fifteen(), &[]);
    let (paris, tokyo) = (site(&server, "paris").await, site(&server, "tokyo").await);
    paris.run(&format!("{ANN}; SELECT gundb.forget('s', 'ann')")).await;
    tokyo.run("ALTER TABLE gundb.forget_searched RENAME TO missing").await;
    carry(&paris, &tokyo).await;
    assert_eq!(tokyo.rows("TABLE v").await, [["ann", "5"]]);
    tokyo.run("ALTER TABLE gundb.missing RENAME TO forget_searched").await;
    until(&tokyo, "SELECT count(*) = 0 FROM v").await;
}

#[tokio::test]
async fn forgetting_beside_eight_writers_of_the_key_and_rebuilds_leaves_only_later_events() {
    for postgres in Postgres::repeated() {
        let server = Cluster::start(&postgres, &[]);
        let (paris, is_over) = (site(&server, "paris").await, AtomicBool::new(false));
        let repeat = async |sql: &str| {
            let session = server.connect("paris").await;
            while !is_over.load(Ordering::Relaxed) {
                session.run(&format!("{sql}; SELECT pg_sleep(0.002)")).await;
            }
        };
        let forget = async {
            for _ in 0..8 {
                until(&paris, "SELECT count(*) >= 10 FROM s WHERE key = 'ann'").await;
                paris.run("SELECT gundb.forget('s', 'ann')").await;
            }
            is_over.store(true, Ordering::Relaxed);
        };
        let writers = futures_util::future::join_all([ANN; 8].map(&repeat));
        tokio::join!(writers, repeat("SELECT pg_sleep(0.3), gundb.rebuild_view('v')"), forget);
        let last = "SELECT hlc FROM s WHERE type = 'gundb.Forgotten' AND NOT data ? 'of' ORDER BY hlc DESC LIMIT 1";
        until(&paris, &format!("SELECT count(*) = 0 FROM s WHERE key = 'ann' AND hlc < ({last})")).await;
        until(&paris, "SELECT count(*) = 0 FROM gundb.pending").await;
        assert_eq!(paris.number("SELECT count(*) FROM gundb.check_view('v')").await, 0);
        assert_eq!(paris.number("SELECT count(*) FROM gundb.verify()").await, 0);
    }
}
