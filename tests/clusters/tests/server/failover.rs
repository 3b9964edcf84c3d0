//! Switchovers and failovers of a hub with an asynchronous standby.

use super::{SELL, comes_to, site, sync};
use gundb_clusters::proxy::{Cable, Proxy, until};
use gundb_clusters::sites::url;
use gundb_clusters::{Cluster, Postgres, Session, Stop, daemon};
use std::time::Duration;

const TABLES: &str = "
    CREATE SEQUENCE receipt_no;
    CREATE TABLE counter (id int PRIMARY KEY, n int NOT NULL, total int NOT NULL, stock gundb.bcounter);
    CREATE TABLE invoice (id serial PRIMARY KEY, no int)";
const OPTIONS: &str =
    r#"{"*": {"sequences": ["receipt_no"], "keys": "interleaved"}, "counter": {"series": ["n"], "sum": ["total"]}}"#;
const BILL: &str = "WITH c AS (UPDATE counter SET n = n + 1 RETURNING n) INSERT INTO invoice (no) SELECT n FROM c";
const BOOK: &str = "UPDATE counter SET total = total + 100 FROM gundb.consume_next('book')";
const CODES: &str = r#"SELECT concat('[', string_agg(code, ' ' ORDER BY code), ']') FROM gundb.problem
                        WHERE "check" IN ('durability', 'consumers', 'standing') AND code <> 'fsync_off'"#;
const SETTINGS: [(&str, &str); 2] = [("gundb.reconnect_max", "1"), ("wal_retrieve_retry_interval", "50ms")];

/// A hub, and a shop that reaches it through a proxy.
struct Firm {
    primary: Cluster,
    hub: Session,
    proxy: Proxy,
    shops: Cluster,
    shop: Session,
}

impl Firm {
    async fn new(postgres: &Postgres) -> Firm {
        let [primary, shops] = [(); 2].map(|()| Cluster::start(postgres, &SETTINGS));
        let hub = site(&primary, "hub").await;
        hub.run(&format!("{TABLES}; INSERT INTO counter VALUES (1, 0, 0, gundb.add('{{}}'::gundb.bcounter, 8))")).await;
        hub.run(&format!(
            "SELECT gundb.track_schema(options => '{OPTIONS}'); SELECT gundb.create_consumer('book', 'sales')"
        ))
        .await;
        let proxy = Proxy::to(primary.home(), Duration::ZERO);
        let shop = new_shop(&shops, &proxy, "north").await;
        until_it_has_keys(&shop).await;
        Firm { primary, hub, proxy, shops, shop }
    }

    /// Starts a standby with a slot, and waits until it streams.
    async fn standby(&self, slot: &str) -> Cluster {
        let standby = self.primary.base_backup(&["-R", "-C", "-S", slot]);
        standby.launch();
        self.until_replayed().await;
        standby
    }

    async fn until_replayed(&self) {
        let end = self.hub.value("SELECT pg_current_wal_flush_lsn()").await;
        comes_to(&self.hub, &format!("SELECT count(*) FROM pg_stat_replication WHERE replay_lsn >= '{end}'"), "1")
            .await;
    }

    async fn set_slots(&self, slots: &str) {
        self.hub.run(&format!("ALTER SYSTEM SET gundb.standby_slots = '{slots}'")).await;
        self.hub.run("SELECT pg_reload_conf()").await;
        comes_to(&self.hub, "SHOW gundb.standby_slots", slots).await;
    }

    /// Ends the primary and promotes a standby, which may be stopped. Returns the answer to the announcement, if any.
    async fn promote(&mut self, standby: Cluster, stop: Stop, announcement: Option<&str>) -> Option<String> {
        self.primary.stop(stop);
        if !standby.is_running() {
            standby.launch();
        }
        self.hub = standby.connect("hub").await;
        let answer = match announcement {
            Some(arguments) => Some(self.hub.value(&format!("SELECT gundb.announce_promotion({arguments})")).await),
            None => None,
        };
        standby.promote();
        self.proxy.lead_to(standby.home());
        self.primary = standby;
        answer
    }

    /// Runs an insert as the manual asks: again after error 40001.
    async fn insert(&self, sql: &str) {
        if let Err(failure) = self.hub.try_run(sql).await {
            assert_eq!(failure.sqlstate(), "40001", "{failure}");
            self.hub.run(sql).await;
        }
    }
}

async fn new_shop(shops: &Cluster, proxy: &Proxy, name: &str) -> Session {
    let shop = site(shops, name).await;
    shop.run(&format!("SELECT gundb.add_peer('hub', '{}')", url(proxy.directory(), "postgres", "hub"))).await;
    sync(&shop).await;
    shop.run(&format!("{TABLES}; SELECT gundb.track_schema()")).await;
    shop
}

async fn until_it_has_keys(shop: &Session) {
    comes_to(shop, "SELECT coalesce(bool_and(keys_left > 0), false) FROM gundb.key_block", "t").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn announced_switchovers_skip_nothing_and_keep_rights() {
    for postgres in Postgres::all() {
        let mut firm = Firm::new(&postgres).await;
        assert_eq!(firm.hub.refusal("SELECT gundb.announce_promotion()").await, "55000");
        for round in 1..=2 {
            let standby = firm.standby("standby").await;
            let visitor = standby.connect("hub").await;
            visitor.run("SET ROLE pg_monitor").await;
            assert_eq!(visitor.refusal("SELECT gundb.announce_promotion(true)").await, "42501");
            assert_eq!(firm.promote(standby, Stop::Fast, Some("")).await.as_deref(), Some("t"));
            firm.hub.run(&format!("{BILL}; UPDATE counter SET stock = stock - 1")).await;
            // PostgreSQL itself logs 32 values ahead.
            assert!(firm.hub.number("SELECT nextval('receipt_no')").await <= 34 * round);
            assert_eq!(firm.hub.value(CODES).await, "[]");
            comes_to(&firm.shop, "SELECT count(*) FROM invoice", &round.to_string()).await;
        }
        firm.primary.restart();
        let hub = firm.primary.connect("hub").await;
        assert_eq!(hub.number("SELECT gundb.remaining(stock) FROM counter").await, 6);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn any_other_promotion_skips_once() {
    let mut firm = Firm::new(&Postgres::fifteen()).await;
    const RANGE: i64 = 1_000_000;
    // Nobody answers, so the promoted server stays unsure unless it is told.
    firm.hub.run("SELECT gundb.add_peer('office', 'postgres://office@%2Fnowhere/office')").await;
    for announcement in [Some(""), None] {
        let standby = firm.standby("standby").await;
        let before = firm.hub.number("SELECT nextval('receipt_no')").await;
        firm.until_replayed().await;
        let answer = firm.promote(standby, Stop::Immediate, announcement).await;
        assert_eq!(answer.as_deref(), announcement.map(|_| "f"));
        firm.insert(BILL).await;
        comes_to(&firm.hub, CODES, if announcement.is_some() { "[]" } else { "[copy_asking]" }).await;
        if announcement.is_none() {
            comes_to(&firm.hub, "SELECT count(*) FROM gundb.trust_note WHERE name = 'keys skipped'", "1").await;
            firm.primary.restart();
            firm.hub = firm.primary.connect("hub").await;
            firm.hub.run(&format!("{BILL}; SELECT gundb.take_over()")).await;
        }
        let skipped = firm.hub.number("SELECT nextval('receipt_no')").await - before;
        assert!((RANGE / 100..=RANGE / 50 + 100).contains(&skipped), "{skipped}");
        assert_eq!(firm.hub.number("SELECT gundb.remaining(stock) FROM counter").await, 0);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn neither_a_recovered_primary_nor_a_switchover_that_was_called_off_is_lossless() {
    let mut firm = Firm::new(&Postgres::fifteen()).await;
    let standby = firm.standby("standby").await;
    let at_standby = standby.connect("hub").await;
    for (stop, is_lossless) in [(Stop::Immediate, "f"), (Stop::Fast, "t")] {
        firm.primary.stop(stop);
        assert_eq!(at_standby.value("SELECT gundb.announce_promotion()").await, is_lossless);
        firm.primary.launch();
        firm.hub = firm.primary.connect("hub").await;
        comes_to(&firm.hub, "SELECT worker FROM gundb.status()", "t").await;
        firm.until_replayed().await;
        if is_lossless == "f" {
            assert_eq!(at_standby.value("SELECT gundb.announce_promotion()").await, "f");
        }
    }
    firm.promote(standby, Stop::Immediate, None).await;
    assert_eq!(firm.hub.number("SELECT gundb.remaining(stock) FROM counter").await, 0);
}

#[tokio::test(flavor = "multi_thread")]
async fn base_backup_has_no_rights_and_skips_the_keys_that_a_device_has() {
    let server = Cluster::start(&Postgres::fifteen(), &[]);
    let (hub, device) = (site(&server, "hub").await, tempfile::tempdir().unwrap());
    hub.run(&format!("{TABLES}; INSERT INTO counter VALUES (1, 0, 0, gundb.add('{{}}'::gundb.bcounter, 8))")).await;
    hub.run("SELECT gundb.track_schema(skip => '{receipt_no}')").await;
    let code = hub
        .value(&format!(
            "SELECT gundb.invite('till', '{}')",
            url(server.home(), "postgres", "hub").replace("postgres@", "")
        ))
        .await;
    assert!(daemon::output(device.path().join("till").to_str().unwrap(), &["join", &code]).status.success());
    let backup = server.base_backup(&[]);
    server.stop(Stop::Immediate);
    for _ in 0..2 {
        backup.launch();
        let hub = backup.connect("hub").await;
        assert_eq!(hub.number("SELECT gundb.remaining(stock) FROM counter").await, 0);
        comes_to(
            &hub,
            "SELECT coalesce(last_value > 1000, false) FROM pg_sequences WHERE sequencename = 'invoice_id_seq'",
            "t",
        )
        .await;
        backup.stop(Stop::Fast);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn new_site_is_admitted_only_beside_a_standby() {
    let firm = Firm::new(&Postgres::fifteen()).await;
    firm.set_slots("standby").await;
    let address = url(firm.primary.home(), "postgres", "hub").replace("postgres@", "");
    let code = firm.hub.value(&format!("SELECT gundb.invite('south', '{address}')")).await;
    let south = firm.shops.database("south").await;
    south.run(&format!("SELECT gundb.join('{code}')")).await;
    comes_to(&south, "SELECT count(*) FROM gundb.peer_status WHERE last_error ~ 'cannot admit'", "1").await;
    let _standby = firm.standby("standby").await;
    sync(&south).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn no_shop_gets_what_the_standby_lacks() {
    let mut firm = Firm::new(&Postgres::fifteen()).await;
    let standby = firm.standby("standby").await;
    comes_to(&firm.hub, CODES, "[standby_asynchronous]").await;
    firm.set_slots("misspelt").await;
    assert_eq!(firm.hub.value(CODES).await, "[standby_awaited]");
    firm.set_slots("other, standby").await;
    assert_eq!(firm.hub.value(CODES).await, "[]");
    firm.hub.run(BILL).await;
    comes_to(&firm.shop, "SELECT count(*) FROM invoice", "1").await;
    let south = new_shop(&firm.shops, &firm.proxy, "south").await;
    until_it_has_keys(&south).await;
    let east = site(&firm.shops, "east").await;
    east.run(&format!("SELECT gundb.add_peer('hub', '{}')", url(firm.proxy.directory(), "postgres", "hub"))).await;
    sync(&east).await;
    sync(&firm.shop).await;
    standby.stop(Stop::Fast);

    // The hub gives numbers, books a sale, and gives a new shop its keys.
    comes_to(&firm.hub, CODES, "[standby_awaited]").await;
    firm.hub.run(&format!("{BILL}; {BILL}")).await;
    firm.shop.run(SELL).await;
    comes_to(&firm.hub, "SELECT count(*) FROM sales", "1").await;
    firm.hub.run(BOOK).await;
    east.run(&format!("{TABLES}; SELECT gundb.track_schema()")).await;
    let east_id = east.value("SELECT gundb.site_id()").await;
    let has_number =
        format!("SELECT count(*) > 0 FROM gundb.definition WHERE site = gundb.site_id() AND data::text ~ '{east_id}'");
    comes_to(&firm.hub, &has_number, "t").await;
    // A slot that is made anew has a position at once, which no standby holds.
    firm.hub.run("CHECKPOINT; SELECT pg_create_physical_replication_slot('other', true)").await;
    // Shops go on hearing of each other, and nobody says that everything was exchanged.
    firm.shop.run(SELL).await;
    comes_to(&south, "SELECT count(*) FROM sales", "2").await;
    assert_eq!(firm.shop.value("SELECT gundb.sync_now('hub', '3 s')").await, "f");
    assert_eq!(firm.shop.value("SELECT concat(total, ' ', (SELECT count(*) FROM invoice)) FROM counter").await, "0 1");
    assert_eq!(firm.hub.refusal("SELECT gundb.export_bundle()").await, "55006");
    east.run("SELECT gundb.pause_peer('hub')").await;

    firm.promote(standby, Stop::Immediate, Some("")).await;
    firm.insert(BILL).await;
    firm.set_slots("standby").await;
    let _standby = firm.standby("standby").await;
    let west = new_shop(&firm.shops, &firm.proxy, "west").await;
    until_it_has_keys(&west).await;
    east.run("SELECT gundb.resume_peer('hub')").await;
    until_it_has_keys(&east).await;
    for shop in [&east, &west] {
        shop.run("INSERT INTO invoice DEFAULT VALUES").await;
    }
    comes_to(&firm.hub, "SELECT count(*) FROM sales", "2").await;
    firm.hub.run(&format!("{BOOK}; {BOOK}")).await;
    comes_to(&firm.shop, "SELECT total FROM counter", "200").await;
    comes_to(&firm.shop, "SELECT string_agg(concat(no), ',' ORDER BY no) FROM invoice", "1,2,,").await;
    comes_to(&firm.hub, CODES, "[]").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn step_that_the_standby_lacks_does_not_fork_the_schema() {
    let [primary, shops] = [(); 2].map(|()| Cluster::start(&Postgres::fifteen(), &SETTINGS));
    let (hub, shop) = (site(&primary, "hub").await, site(&shops, "north").await);
    let proxy = Proxy::to(primary.home(), Duration::ZERO);
    shop.run(&format!("SELECT gundb.add_peer('hub', '{}')", url(proxy.directory(), "postgres", "hub"))).await;
    for site in [&hub, &shop] {
        sync(&shop).await;
        site.run("CREATE ROLE app LOGIN; GRANT CREATE ON SCHEMA public TO app; SELECT gundb.grant_admin('app')").await;
        site.run("SET ROLE app; CREATE TABLE product (id int PRIMARY KEY); SELECT gundb.track_schema(); RESET ROLE")
            .await;
    }
    shop.run("SELECT gundb.follow_schema('hub', 'app')").await;
    comes_to(&hub, "SELECT count(*) FROM gundb.schema_status WHERE state = 'done'", "2").await;
    let mut firm = Firm { primary, hub, proxy, shops, shop };
    let standby = firm.standby("standby").await;
    assert!(
        firm.hub
            .value("SELECT message FROM gundb.problem WHERE code = 'standby_asynchronous'")
            .await
            .contains("a step")
    );
    firm.set_slots("standby").await;
    sync(&firm.shop).await;
    standby.stop(Stop::Fast);
    let add = |column: &str| {
        format!("SET ROLE app; SELECT gundb.migrate('ALTER TABLE product ADD {column} int'); RESET ROLE")
    };
    firm.hub.run(&add("a")).await;
    assert_eq!(firm.shop.value("SELECT gundb.sync_now('hub', '3 s')").await, "f");
    firm.promote(standby, Stop::Immediate, Some("")).await;
    let _standby = firm.standby("standby").await;
    firm.hub.run(&add("a")).await;
    firm.hub.run(&add("b")).await;
    comes_to(&firm.shop, "SELECT count(*) FROM pg_attribute WHERE attrelid = 'product'::regclass AND attnum > 0", "3")
        .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn health_names_a_consumer_whose_work_has_come_back() {
    let mut firm = Firm::new(&Postgres::fifteen()).await;
    firm.hub.run("SELECT gundb.create_stream('mails'), gundb.create_consumer('idle', 'mails')").await;
    firm.hub.run(SELL).await;
    let standby = firm.standby("standby").await;
    standby.stop(Stop::Fast);
    firm.hub.run(BOOK).await;
    comes_to(&firm.shop, "SELECT total FROM counter", "100").await;
    firm.promote(standby, Stop::Immediate, None).await;
    let named = "SELECT concat(string_agg(subject, ' ')) FROM gundb.problem WHERE code = 'consumer_work_returned'";
    comes_to(&firm.hub, named, "book").await;
    let end =
        firm.hub.value("SELECT steps->-1->>'command' FROM gundb.problem WHERE code = 'consumer_work_returned'").await;
    firm.hub.run(&end).await;
    assert_eq!(firm.hub.value(named).await, "");
}

#[tokio::test(flavor = "multi_thread")]
async fn health_names_a_consumer_whose_input_was_lost_too() {
    let mut firm = Firm::new(&Postgres::fifteen()).await;
    let standby = firm.standby("standby").await;
    standby.stop(Stop::Fast);
    firm.shop.run(SELL).await;
    sync(&firm.shop).await;
    firm.hub.run(BOOK).await;
    comes_to(&firm.shop, "SELECT total FROM counter", "100").await;
    firm.promote(standby, Stop::Immediate, None).await;
    let named = "SELECT concat(string_agg(subject, ' ')) FROM gundb.problem WHERE code = 'consumer_work_returned'";
    comes_to(&firm.hub, named, "book").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn health_names_a_consumer_that_had_only_a_parked_event() {
    let mut firm = Firm::new(&Postgres::fifteen()).await;
    firm.shop.run(SELL).await;
    sync(&firm.shop).await;
    firm.hub.run("SELECT gundb.park('book', stream, id, 'later') FROM gundb.consume_next('book')").await;
    let standby = firm.standby("standby").await;
    standby.stop(Stop::Fast);
    firm.hub.run("UPDATE counter SET total = 100").await;
    comes_to(&firm.shop, "SELECT total FROM counter", "100").await;
    firm.promote(standby, Stop::Immediate, None).await;
    let named = "SELECT concat(string_agg(subject, ' ')) FROM gundb.problem WHERE code = 'consumer_work_returned'";
    comes_to(&firm.hub, named, "book").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn sequence_passes_the_numbers_that_come_back_beyond_its_skip() {
    let mut firm = Firm::new(&Postgres::fifteen()).await;
    firm.hub.run("ALTER TABLE invoice ALTER no SET DEFAULT nextval('receipt_no')").await;
    let standby = firm.standby("standby").await;
    standby.stop(Stop::Fast);
    firm.hub.run("SELECT count(nextval('receipt_no')) FROM generate_series(1, 30000)").await;
    firm.hub.run("INSERT INTO invoice DEFAULT VALUES").await;
    comes_to(&firm.shop, "SELECT max(no) FROM invoice", "30001").await;
    firm.promote(standby, Stop::Immediate, None).await;
    comes_to(&firm.hub, "SELECT count(*) FROM invoice", "1").await;
    assert!(firm.hub.number("SELECT nextval('receipt_no')").await > 30001);
}

#[tokio::test(flavor = "multi_thread")]
async fn primary_that_starts_again_after_a_failover_reports_the_other_copy() {
    let firm = Firm::new(&Postgres::fifteen()).await;
    firm.hub.run("UPDATE gundb.place SET since = since - interval '1 hour'").await;
    let standby = firm.standby("standby").await;
    firm.primary.stop(Stop::Immediate);
    standby.promote();
    firm.proxy.lead_to(standby.home());
    standby.connect("hub").await.run(SELL).await;
    comes_to(&firm.shop, "SELECT count(*) FROM sales", "1").await;
    standby.stop(Stop::Fast);
    firm.primary.launch();
    firm.proxy.lead_to(firm.primary.home());
    let old = firm.primary.connect("hub").await;
    let copies = "SELECT status FROM gundb.health WHERE \"check\" = 'copies'";
    comes_to(&old, copies, "CRITICAL").await;
    old.run("SELECT gundb.take_over()").await;
    comes_to(&old, copies, "OK").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn two_recoveries_of_one_backup_are_two_contributors() {
    let firm = Firm::new(&Postgres::fifteen()).await;
    let mut replicas = Vec::new();
    for copy in [(); 2].map(|()| firm.primary.base_backup(&["-R"])) {
        copy.launch();
        copy.promote();
        replicas.push(copy.connect("hub").await.value("SELECT gundb.replica()").await);
    }
    assert_ne!(replicas[0], replicas[1]);
}

#[tokio::test(flavor = "multi_thread")]
async fn sequence_passes_numbers_that_no_row_shows_and_those_of_an_earlier_restore() {
    let mut firm = Firm::new(&Postgres::fifteen()).await;
    let standbys = [firm.standby("first").await, firm.primary.base_backup(&["-R"])];
    standbys[0].stop(Stop::Fast);
    let mut last = firm.hub.number("SELECT max(nextval('receipt_no')) FROM generate_series(1, 30000)").await;
    // A new definition wakes the worker, which would otherwise look within a minute.
    firm.hub.run("SELECT gundb.create_stream('notes')").await;
    for standby in standbys {
        let marks = "FROM gundb.definition WHERE type = 'SequenceReached' AND (data->>'position')::int > ";
        let is_marked = format!("SELECT count(*) > 0 {marks} {last} - 5000");
        comes_to(&firm.shop, &is_marked, "t").await;
        firm.promote(standby, Stop::Immediate, None).await;
        comes_to(&firm.hub, &is_marked, "t").await;
        let next = firm.hub.number("SELECT nextval('receipt_no')").await;
        assert!(next > last, "{next} follows {last}");
        last = next;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn sequences_whose_ranges_were_lost_skip_when_those_come_back() {
    let mut firm = Firm::new(&Postgres::fifteen()).await;
    firm.hub.run("CREATE SEQUENCE credit_no").await;
    firm.shop.run("CREATE SEQUENCE credit_no").await;
    let standby = firm.standby("standby").await;
    standby.stop(Stop::Fast);
    let options = r#"{"*": {"sequences": ["receipt_no", "credit_no", "year_*"]}}"#;
    firm.hub.run(&format!("CREATE SEQUENCE year_2028; SELECT gundb.track_schema(options => '{options}')")).await;
    comes_to(&firm.shop, "SELECT to_regclass('year_2028') IS NOT NULL", "t").await;
    sync(&firm.shop).await;
    firm.promote(standby, Stop::Immediate, None).await;
    let skipped =
        "SELECT count(*) FROM pg_sequences WHERE sequencename IN ('credit_no', 'year_2028') AND last_value > 9999";
    comes_to(&firm.hub, skipped, "2").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn copy_of_an_invited_site_is_held_until_the_original_is_gone() {
    let [primary, offices] = [(); 2].map(|()| Cluster::start(&Postgres::fifteen(), &[]));
    let (office, region) = (site(&offices, "office").await, site(&primary, "region").await);
    let address = url(offices.home(), "postgres", "office").replace("postgres@", "");
    let code = office.value(&format!("SELECT gundb.invite('region', '{address}', accept => 'any')")).await;
    region.run(&format!("SELECT gundb.join('{code}')")).await;
    comes_to(&region, "SELECT gundb.sync_now('office', '5 s')", "t").await;
    let standby = primary.base_backup(&["-R"]);
    standby.launch();
    standby.promote();
    let copy = standby.connect("region").await;
    copy.run(SELL).await;
    comes_to(&copy, CODES, "[copy_held]").await;
    region.run(SELL).await;
    comes_to(&office, "SELECT count(*) FROM sales", "1").await;
    assert_eq!(copy.number("SELECT count(*) FROM sales").await, 1);
    primary.stop(Stop::Immediate);
    comes_to(&office, "SELECT count(*) FROM sales", "2").await;
    assert_eq!(copy.value(CODES).await, "[]");
    comes_to(&copy, "SELECT status FROM gundb.check_health('peers')", "OK").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn shop_leaves_a_primary_that_hangs_but_not_one_that_waits_for_a_lock() {
    let [primary, shops] = [(); 2].map(|()| Cluster::start(&Postgres::fifteen(), &SETTINGS));
    let (hub, shop) = (site(&primary, "hub").await, site(&shops, "north").await);
    let standby = primary.base_backup(&["-R"]);
    standby.launch();
    let proxy = Proxy::to(primary.home(), Duration::ZERO);
    shop.run(&format!("SELECT gundb.add_peer('hub', '{}')", both(proxy.directory(), standby.home()))).await;
    sync(&shop).await;
    // Each question of the watchdog is a session.
    let sessions = "SELECT sessions FROM pg_stat_database WHERE datname = 'hub'";
    let locker = primary.connect("hub").await;
    locker.run("BEGIN; LOCK sales IN EXCLUSIVE MODE").await;
    shop.run(SELL).await;
    let waiting = "SELECT concat(string_agg(pid::text, ' ')) FROM pg_stat_activity WHERE query ~ '^SELECT gundb.session_push' AND wait_event_type = 'Lock'";
    until(super::PATIENCE, async || !hub.value(waiting).await.is_empty(), || "a push that waits".to_owned()).await;
    let (backend, before) = (hub.value(waiting).await, hub.number(sessions).await);
    comes_to(&hub, &format!("SELECT ({sessions}) >= {before} + 3"), "t").await;
    assert_eq!(hub.value(waiting).await, backend);
    assert_eq!(shop.value("SELECT state FROM gundb.peer_status WHERE peer = 'hub'").await, "connected");

    proxy.set(Cable::Silent);
    standby.promote();
    comes_to(&standby.connect("hub").await, "SELECT count(*) FROM sales", "1").await;
    assert_eq!(shops.log_count("hangs: it answers neither"), 1);
}

/// Returns the URL of the hub with two hosts.
fn both(first: &std::path::Path, second: &std::path::Path) -> String {
    let [first, second] = [first, second].map(|directory| directory.display().to_string().replace('/', "%2F"));
    format!("postgres://postgres@{first},{second}/hub")
}

#[tokio::test]
async fn program_prefers_the_primary_among_several_hosts() {
    let primary = Cluster::start(&Postgres::fifteen(), &[]);
    site(&primary, "hub").await;
    let standby = primary.base_backup(&["-R"]);
    standby.launch();
    let works = |store: &str, command: &[&str]| daemon::output(store, command).status.success();
    let (several, single) = (both(standby.home(), primary.home()), url(standby.home(), "postgres", "hub"));
    let append = ["append", "sales", "Sold"];
    for parameter in ["", "?target_session_attrs=read-write", "?target_session_attrs=primary"] {
        assert!(works(&format!("{several}{parameter}"), &append), "{parameter}");
    }
    assert!(!works(&format!("{several}?target_session_attrs=any"), &append));
    assert!(works(&single, &["read", "sales"]));
    primary.stop(Stop::Fast);
    assert!(works(&several, &["read", "sales"]));
    let refused = daemon::output(&format!("{several}?target_session_attrs=primary"), &["read", "sales"]);
    assert!(String::from_utf8_lossy(&refused.stderr).contains("it is a standby"));
}
