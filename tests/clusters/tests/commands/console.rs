//! The console over a PostgreSQL site. `make test-console` uses all its buttons in a browser.

use super::Store;
use super::browser::{Browser, SORTED_VIEW, button};
use super::postgres::Going;
use gundb_clusters::machine::Machine;
use gundb_clusters::proxy::until;
use gundb_clusters::sites::url;
use gundb_clusters::{Cluster, Postgres, Session};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

/// Starts `gundb web` as a role, and logs in. Returns the cookie too.
pub fn log_in(cluster: &Cluster, role: &str) -> (Going, Browser, String) {
    log_in_at(&Store { at: url(cluster.home(), role, "shop") })
}

pub fn log_in_at(store: &Store) -> (Going, Browser, String) {
    let web = Going::begin(store, &["--json", "web", "--listen", "127.0.0.1:0"]);
    let link = web.next()["url"].as_str().expect("a link").to_owned();
    let (address, path) = link.trim_start_matches("http://").split_once('/').expect("a path");
    let browser = Browser { address: address.to_owned() };
    let cookie = browser.cookie(&browser.send("GET", &format!("/{path}"), &[], ""));
    (web, browser, cookie)
}

#[tokio::test(flavor = "multi_thread")]
async fn page_of_a_view_shows_its_definition_and_sorts_text_by_bytes() {
    let cluster = Cluster::start(&Postgres::fifteen(), &[]);
    let create = "CREATE DATABASE shop TEMPLATE template0 ENCODING 'UTF8' LOCALE_PROVIDER icu ICU_LOCALE 'en'";
    cluster.connect("postgres").await.run(create).await;
    let store = Store { at: url(cluster.home(), "postgres", "shop") };
    store.says(&["init", "--name", "boat"]);
    SORTED_VIEW.iter().for_each(|command| drop(store.says(command)));
    let (_web, browser, cookie) = log_in_at(&store);
    browser.check_sorted_view(&cookie);
    assert_eq!(store.says(&["view", "show", "sold", "--before", "key=a"]), "key  type  n\nB    Sold  10\n");
}

#[tokio::test(flavor = "multi_thread")]
async fn pages_and_buttons_have_the_rights_of_their_role() {
    for postgres in Postgres::repeated() {
        let cluster = Cluster::start(&postgres, &[]);
        let session = cluster.database("shop").await;
        let table = r#""<img> ""a'\""#;
        session
            .run(&format!("CREATE TABLE {table} (k text PRIMARY KEY, n int); INSERT INTO {table} VALUES ('<img>', 1)"))
            .await;
        session.run(&format!("SELECT gundb.track_table($${table}$$, 'odd'); UPDATE {table} SET n = 2")).await;
        session.run("SELECT gundb.add_peer('ship', 'exec:true'); CREATE ROLE watcher LOGIN IN ROLE pg_monitor").await;

        let (_web, browser, cookie) = log_in(&cluster, "postgres");
        let name = "%22%3Cimg%3E%20%22%22a%27%5C%22";
        let (rows, row) = (format!("/rows?table={name}"), format!("/row?table={name}&key=%3Cimg%3E"));
        let open = [
            "/",
            "/site",
            "/site?name=ship",
            "/pending",
            "/streams",
            "/tables",
            "/conflicts",
            "/consumers",
            "/forgetting",
            "/devices",
            "/invite",
            &rows,
        ];
        let closed = ["/events?stream=odd", "/forget?key=%3Cimg%3E&stream%3Aodd=on", &row];
        for path in open.iter().chain(&closed) {
            assert!(!browser.page(path, &cookie).contains("<img"), "{path}");
        }
        assert_eq!(browser.run(&button(&browser.page(&row, &cookie), "Revert"), &cookie).status, 200);
        assert_eq!(session.value(&format!("SELECT n FROM {table}")).await, "1");

        // A history has no index on hlc. Its newest events come first all the same, also those of a second lane.
        let other = cluster.connect("shop").await;
        // close_conflicts writes the transaction's events at once, so it holds the first lane.
        session.run(&format!("BEGIN; UPDATE {table} SET n = 3; SELECT gundb.close_conflicts($${table}$$)")).await;
        other.run(&format!("INSERT INTO {table} VALUES ('b', 1)")).await;
        session.run("COMMIT").await;
        session.run(&format!("INSERT INTO {table} SELECT n, n FROM generate_series(1, 38) n")).await;
        session.run("SELECT gundb.create_stream('moves'); INSERT INTO moves (type) SELECT 'Moved' FROM generate_series(1, 45)").await;
        for stream in ["odd", "moves"] {
            let ids = session.rows(&format!("SELECT id FROM gundb.read('{stream}') ORDER BY hlc DESC")).await.concat();
            assert_eq!(browser.listed_events(&format!("stream={stream}"), &cookie), ids);
        }

        let (_web, browser, cookie) = log_in(&cluster, "watcher");
        let status = |path| browser.send("GET", path, &[("Cookie", &cookie)], "").status;
        assert_eq!((open.map(status), closed.map(status)), ([200; 12], [403; 3]));
        assert!(browser.page(&rows, &cookie).contains("Permission denied"));
        assert_eq!(browser.run("/action?do=pause&peer=ship", &cookie).status, 403);
    }
}

/// Returns the first number after some texts that follow each other on a page, whatever markup is between them.
fn number_after(page: &str, texts: &[&str]) -> i64 {
    let text: String =
        page.split('<').map(|part| format!(" {}", part.split_once('>').map_or(part, |(_, text)| text))).collect();
    let rest =
        texts.iter().fold(text.as_str(), |rest, one| rest.split_once(one).unwrap_or_else(|| panic!("{one}: {text}")).1);
    rest.split_whitespace().find_map(|word| word.replace([',', '.'], "").parse().ok()).expect("a number")
}

#[tokio::test(flavor = "multi_thread")]
async fn numbers_are_those_of_sql_while_eight_clients_append() {
    let cluster = Cluster::start(&Postgres::fifteen(), &[]);
    let (session, ship) = (cluster.database("shop").await, cluster.database("ship").await);
    session.run("SELECT gundb.create_stream('moves'); SELECT gundb.create_consumer('billing', 'moves')").await;
    session.run(r#"SELECT gundb.create_view('stock', 'moves', '{"n": {"fold": "sum", "value": "n"}}')"#).await;
    ship.run("CREATE ROLE shop LOGIN; SELECT gundb.grant_peer('shop')").await;
    session.run(&format!("SELECT gundb.add_peer('ship', '{}')", url(cluster.home(), "shop", "ship"))).await;
    assert_eq!(session.value("SELECT gundb.sync_now('ship', '60 s')").await, "t");
    session.run("SELECT gundb.pause_peer('ship')").await;
    // Of seven events, the view cannot fold one.
    let append = "INSERT INTO moves (type, key, data)
                  SELECT 'Moved', gen_random_uuid(), jsonb_build_object('n', CASE n WHEN 7 THEN 'many' ELSE '1' END)
                    FROM generate_series(1, 7) n; SELECT pg_sleep(0.2)";
    for _ in 0..10 {
        session.run(&append.replace("0.2", "0")).await;
    }
    let (mut clients, goes_on) = (Vec::new(), Arc::new(AtomicBool::new(true)));
    for _ in 0..8 {
        let (client, goes_on) = (cluster.connect("shop").await, Arc::clone(&goes_on));
        clients.push(tokio::spawn(async move {
            while goes_on.load(Ordering::Relaxed) {
                client.run(append).await;
            }
        }));
    }
    let numbers: [(&str, &[&str], &str); 6] = [
        ("/events?stream=moves", &["The stream has"], "SELECT count(*) FROM moves"),
        ("/streams", &["Shown in", "moves"], "SELECT rows FROM gundb.stream WHERE name = 'moves'"),
        ("/consumers", &["billing"], "SELECT lag FROM gundb.consumer"),
        ("/rows?table=stock", &["1 to 25 of"], "SELECT count(*) FROM stock"),
        ("/", &["Last contact", "ship"], "SELECT to_send FROM gundb.peer_status"),
        ("/pending", &["Log out"], "SELECT count(*) FROM gundb.pending"),
    ];
    // All numbers grow, so that of a page must lie between those before and after. In the second round they are equal.
    for _ in 0..2 {
        for (path, texts, query) in numbers {
            let before = session.number(query).await;
            let (_web, browser, cookie) = log_in(&cluster, "postgres");
            let shown = number_after(&browser.page(path, &cookie), texts);
            assert!((before..=session.number(query).await).contains(&shown), "{query}: {before}, but {shown}");
        }
        goes_on.store(false, Ordering::Relaxed);
        for client in clients.drain(..) {
            client.await.expect("appends");
        }
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn events_from_the_future_are_taken_by_a_button() {
    let (cluster, directory) = (Cluster::start(&Postgres::fifteen(), &[]), tempfile::tempdir().expect("a directory"));
    let (session, shop) = (cluster.database("shop").await, Store { at: url(cluster.home(), "postgres", "shop") });
    let (tablet, machine) = (Store { at: directory.path().join("tablet").display().to_string() }, Machine::new());
    tablet.says(&["init", "--name", "tablet"]);
    for site in [&tablet, &shop] {
        site.says(&["stream", "create", "moves"]);
    }
    machine.set_clock(3_600);
    assert!(
        tablet
            .command(&["append", "moves", "Moved"])
            .envs(machine.environment())
            .output()
            .expect("it runs")
            .status
            .success()
    );
    let bundles = directory.path().join("bundles");
    tablet.says(&["bundle", "export", bundles.to_str().expect("text")]);
    for bundle in std::fs::read_dir(bundles).expect("bundles") {
        shop.says(&["bundle", "import", bundle.expect("a bundle").path().to_str().expect("text")]);
    }
    let (_web, browser, cookie) = log_in(&cluster, "postgres");
    let page = browser.page("/", &cookie);
    assert!(page.contains("is dated in the future") && session.number("SELECT count(*) FROM moves").await == 0);
    assert_eq!(browser.run(&button(&page, "Accept"), &cookie).status, 200);
    assert_eq!(session.number("SELECT count(*) FROM moves").await, 1);
}

#[tokio::test(flavor = "multi_thread")]
async fn an_old_reading_shows_nothing_as_well_and_refresh_reads() {
    let durable = ["fsync", "full_page_writes", "synchronous_commit"].map(|name| (name, "on"));
    let cluster = Cluster::start(&Postgres::fifteen(), &durable);
    let (session, ship) = (cluster.database("shop").await, cluster.database("ship").await);
    ship.run("CREATE ROLE shop LOGIN; SELECT gundb.grant_peer('shop')").await;
    session.run(&format!("SELECT gundb.add_peer('ship', '{}')", url(cluster.home(), "shop", "ship"))).await;
    assert_eq!(session.value("SELECT gundb.sync_now('ship', '60 s')").await, "t");
    let (_web, browser, cookie) = log_in(&cluster, "postgres");
    let comes_to = async |path: &str, text: &str| {
        until(Duration::from_secs(30), async || browser.page(path, &cookie).contains(text), || text.to_owned()).await;
    };
    comes_to("/", "No problems").await;
    comes_to("/conflicts", "No conflicts").await;
    for (change, heading) in [("pause_peer", "1 problem needs attention"), ("resume_peer", "No problems")] {
        let refresh = format!("/{}", button(&browser.page("/", &cookie), "Refresh"));
        session.run(&format!("SELECT gundb.{change}('ship')")).await;
        let page = browser.page(&refresh, &cookie);
        assert_eq!(page.contains("<bdi>ship</bdi> is paused"), change == "pause_peer", "{page}");
        comes_to("/", heading).await;
    }

    // New connections wait for this lock, so no reading ends.
    session.run("BEGIN; LOCK pg_catalog.pg_db_role_setting").await;
    for (path, good_news) in [("/", "No problems"), ("/pending", "Nothing is pending"), ("/conflicts", "No conflicts")]
    {
        let page = browser.page(&format!("{path}?refresh=1"), &cookie);
        assert!(page.contains("<h1>Old reading") && !page.contains(good_news) && !page.contains("ok\""), "{page}");
    }
    session.run("SELECT gundb.pause_peer('ship'); COMMIT").await;
    comes_to("/", "\">1 problem needs attention").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn one_lock_is_one_problem_and_hides_no_page() {
    let durable = ["fsync", "full_page_writes", "synchronous_commit"].map(|name| (name, "on"));
    let cluster = Cluster::start(&Postgres::fifteen(), &durable);
    let (shop, _ship) = share_crew(&cluster).await;
    shop.run("SELECT gundb.create_consumer('billing', 'crew')").await;
    let (_web, browser, cookie) = log_in(&cluster, "postgres");
    let pid = shop.value("SELECT pg_backend_pid()").await;
    shop.run("BEGIN; LOCK crew, tracked.crew").await;
    let page = browser.page("/", &cookie);
    assert!(page.contains("1 problem needs") && page.contains(&format!("pg_terminate_backend({pid})")), "{page}");
    for path in ["/tables", "/consumers", "/streams", "/devices"] {
        assert!(!browser.page(path, &cookie).contains("pill ok"), "{path}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn an_order_is_given_only_for_the_rows_that_were_shown() {
    let cluster = Cluster::start(&Postgres::fifteen(), &[]);
    let (shop, _ship) = share_crew(&cluster).await;
    shop.run("CREATE TABLE leave (id int PRIMARY KEY, crew int REFERENCES crew)").await;
    let (_web, browser, cookie) = log_in(&cluster, "postgres");
    let forget = "/action?do=forget&key=1&keep%3Acrew=rank";
    let question = browser.page(forget, &cookie);
    shop.run("INSERT INTO leave VALUES (5, 1)").await;
    let again = browser.confirm(forget, &question, &cookie).body;
    assert!(again.contains("Nothing was written") && again.contains("also deletes 1 row"), "{again}");
    assert_eq!(shop.number("SELECT count(*) FROM crew").await, 1);
    let done = browser.confirm(forget, &again, &cookie).body;
    assert_eq!(shop.number("SELECT (SELECT count(*) FROM crew) + count(*) FROM leave").await, 0);
    let order = browser.page(&button(&done, "Continue"), &cookie);
    assert!(order.contains("Hidden") && !order.contains("pill ok"), "{order}");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_code_is_not_withdrawn_if_that_would_revoke_a_device() {
    let (cluster, directory) = (Cluster::start(&Postgres::fifteen(), &[]), tempfile::tempdir().expect("a directory"));
    let shop = cluster.database("shop").await;
    shop.run("CREATE ROLE device LOGIN; SELECT gundb.grant_peer('device')").await;
    let invite = format!("SELECT gundb.invite('till', '{}')", url(cluster.home(), "device", "shop"));
    let [till, other] = ["till", "other"].map(|name| Store { at: directory.path().join(name).display().to_string() });
    till.says(&["join", &shop.value(&invite).await]);
    let (_web, browser, cookie) = log_in(&cluster, "postgres");
    assert!(browser.page("/devices", &cookie).contains("A device has joined with it"));
    shop.run(&invite).await;
    let code = shop.value(&invite.replace("'till'", "'other'")).await;
    let withdraw = |name: &str| format!("/action?do=withdraw-code&name={name}");
    let refused = browser.send("GET", &withdraw("till"), &[("Cookie", &cookie)], "");
    assert!(refused.status == 409 && refused.body.contains("would also revoke"), "{}", refused.body);
    assert_eq!(browser.run(&withdraw("other"), &cookie).status, 200);
    assert!(!other.command(&["join", &code]).output().expect("it runs").status.success());
    till.says(&["sync", "--once"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn the_orders_of_one_call_are_done_only_together() {
    let cluster = Cluster::start(&Postgres::fifteen(), &[("gundb.forget_after", "0")]);
    let shop = cluster.database("shop").await;
    shop.run("CREATE TABLE person (id int PRIMARY KEY); CREATE TABLE visit (id int PRIMARY KEY, person int REFERENCES person, qty int)").await;
    shop.run("INSERT INTO person VALUES (1); INSERT INTO visit VALUES (7, 1, 2); SELECT gundb.track_schema()").await;
    // A consumer that has read the events keeps their order open.
    shop.run("SELECT gundb.create_consumer('billing', 'visit'); SELECT gundb.consume('billing')").await;
    shop.run(r#"SELECT gundb.forget_all('1', '{person}', '{"visit": ["qty"]}')"#).await;
    let states = "SELECT string_agg(state, ' ' ORDER BY stream) FROM gundb.forgotten";
    until(Duration::from_secs(30), async || shop.value(states).await == "destroyed open", || states.to_owned()).await;
    let (_web, browser, cookie) = log_in(&cluster, "postgres");
    let list = browser.page("/forgetting", &cookie);
    assert!(list.matches("/order?id=").count() == 1 && list.contains("Under way"), "{list}");
    for id in shop.rows("SELECT id FROM gundb.forgotten").await.concat() {
        let receipt = browser.page(&format!("/receipt?id={id}"), &cookie);
        assert!(receipt.contains("not complete") && receipt.contains("qty"), "{receipt}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn streams_are_chosen_before_an_order_and_a_restored_order_is_no_proof() {
    let cluster = Cluster::start(&Postgres::fifteen(), &[]);
    let shop = cluster.database("shop").await;
    shop.run("SELECT gundb.create_stream('visits'), gundb.create_stream('wares')").await;
    shop.run(
        r#"SELECT gundb.append(s, 'Noted', '{"a,b": 1, "name": "Cy"}', 'k') FROM unnest('{visits, wares}'::text[]) s"#,
    )
    .await;
    let (_web, browser, cookie) = log_in(&cluster, "postgres");
    let ambiguous = browser.page("/forget?key=k", &cookie);
    assert!(ambiguous.contains("Choose the streams") && !ambiguous.contains("action=\"/action\""), "{ambiguous}");
    let chosen = browser.page("/forget?key=k&stream%3Avisits=on", &cookie);
    assert!(chosen.contains("Give the order") && !chosen.contains("wares") && !chosen.contains("checkbox"), "{chosen}");

    let done = browser.run("/action?do=forget&key=k&stream%3Avisits=on&keep%3Avisits=%22a,b%22,zzzzzz", &cookie).body;
    assert!(done.contains("has &quot;zzzzzz&quot;") && !done.contains("has &quot;&quot;a"), "{done}");
    assert_eq!(shop.value("SELECT data FROM visits WHERE type = 'Noted'").await, r#"{"a,b": 1}"#);
    let id = shop.value("SELECT id FROM gundb.forgotten").await;
    shop.run(&format!("SELECT gundb.restore_forgotten('{id}')")).await;
    assert!(browser.page("/forgetting", &cookie).contains("Restored"));
    for page in ["order", "receipt"] {
        let page = browser.page(&format!("/{page}?id={id}"), &cookie);
        assert!(page.contains("this order is no proof that it is gone") && !page.contains("do=restore"), "{page}");
    }
}

async fn carry(from: &Session, to: &Session) {
    for bundle in from.rows("SELECT gundb.export_bundle()").await.concat() {
        to.run(&format!("SELECT gundb.import_bundle('{bundle}')")).await;
    }
}

/// Returns two sites that share a tracked table with one row.
async fn share_crew(cluster: &Cluster) -> (Session, Session) {
    let (shop, ship) = (cluster.database("shop").await, cluster.database("ship").await);
    let table = "CREATE TABLE crew (id int PRIMARY KEY, rank text, cabin text)";
    shop.run(&format!("{table}; INSERT INTO crew VALUES (1, 'cook', 'A'); SELECT gundb.track_table('crew')")).await;
    carry(&shop, &ship).await;
    let track = format!("{table}; SELECT gundb.track_table('crew')");
    until(Duration::from_secs(30), async || ship.try_run(&track).await.is_ok(), || "the stream".to_owned()).await;
    (shop, ship)
}

#[tokio::test(flavor = "multi_thread")]
async fn keeping_a_value_leaves_the_other_columns_of_the_other_write() {
    let cluster = Cluster::start(&Postgres::fifteen(), &[]);
    let (shop, ship) = share_crew(&cluster).await;
    ship.run("UPDATE crew SET rank = 'mate', cabin = 'B'").await;
    shop.run("SELECT pg_sleep(0.01); UPDATE crew SET rank = 'purser'").await;
    carry(&ship, &shop).await;
    let (_web, browser, cookie) = log_in(&cluster, "postgres");
    let keep = button(&browser.page("/row?table=crew&key=1", &cookie), "Keep this");
    assert_eq!(browser.run(&keep, &cookie).status, 200);
    carry(&shop, &ship).await;
    for site in [&shop, &ship] {
        assert_eq!(site.rows("SELECT rank, cabin FROM crew").await, [["purser", "B"]]);
        assert_eq!(site.number("SELECT count(*) FROM gundb.table_conflicts('crew')").await, 0);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn keeping_a_value_closes_only_conflicts_that_the_pages_have_shown() {
    let cluster = Cluster::start(&Postgres::fifteen(), &[]);
    let (shop, ship) = share_crew(&cluster).await;
    let conflicts = "SELECT count(*) FROM gundb.table_conflicts('crew')";
    ship.run("UPDATE crew SET rank = 'mate'").await;
    shop.run("SELECT pg_sleep(0.01); UPDATE crew SET rank = 'purser', cabin = 'C'").await;
    carry(&ship, &shop).await;
    let (_web, browser, cookie) = log_in(&cluster, "postgres");
    let row = browser.page("/row?table=crew&key=1", &cookie);
    let keep = button(&row, "Keep this");
    let question = browser.page(&keep, &cookie);
    assert!(!row.contains("also closes") && !question.contains("also closes"), "{row}{question}");

    // A second conflict arrives between the question and the answer.
    ship.run("UPDATE crew SET cabin = 'B'").await;
    carry(&ship, &shop).await;
    let again = browser.confirm(&keep, &question, &cookie).body;
    assert!(again.contains("Nothing was written") && again.contains("also closes the conflict about cabin"), "{again}");
    assert_eq!(shop.number(conflicts).await, 2);
    for path in ["/row?table=crew&key=1", "/conflicts?refresh=1"] {
        let page = browser.page(path, &cookie);
        assert_eq!(page.matches("also closes its 1 other conflict.").count(), 2, "{page}");
    }
    assert_eq!(browser.confirm(&keep, &again, &cookie).status, 200);
    assert_eq!(shop.number(conflicts).await, 0);
}
