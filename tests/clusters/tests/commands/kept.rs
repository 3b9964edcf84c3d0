//! Views that keep what dropped events gave, beside a hub that drops nothing.

use super::world::{World, has};
use crate::retention::{SETTINGS, dial, site};
use crate::scripted::{eventually, until};
use crate::trust::{dump, restore};
use gundb_clusters::sites::url;
use gundb_clusters::{Cluster, Postgres, Session, Stop, seed};

const VIEWS: [(&str, &str); 3] = [
    (
        "daily",
        "SELECT key, (data->>'day')::date AS day, max((data->>'n')::int) AS highest, round(avg((data->>'n')::int), 2) AS mean,
                count(DISTINCT data->>'n') AS kinds, gundb.first(data->>'n' ORDER BY hlc) AS opening FROM sales GROUP BY 1, 2",
    ),
    ("total", "SELECT count(*) AS events, sum((data->>'n')::int) AS n FROM sales"),
    ("by_key", "SELECT key, array_agg(DISTINCT data->>'n') AS n FROM sales WHERE key IS NOT NULL GROUP BY 1"),
];

/// A hub, and a PostgreSQL site and a device that keep all views.
struct Fleet {
    world: World,
    server: Cluster,
    shop: Session,
    /// The stores of the shop and the device.
    keeping: [String; 2],
    day: i64,
}

impl Fleet {
    async fn new() -> Fleet {
        let world = World::new().await;
        for (name, query) in VIEWS {
            world.hub.run(&format!("SELECT gundb.define_view('{name}', $${query}$$)")).await;
        }
        let server = Cluster::on(world.machine.clone(), &Postgres::fifteen(), &SETTINGS);
        let shop = site(&server, "shop").await;
        shop.run(&dial(&world.server, "hub")).await;
        until(&shop, "SELECT count(*) = 3 FROM gundb.view").await;
        let keeping = [url(server.home(), "postgres", "shop"), world.enrol("till").await];
        let fleet = Fleet { world, server, shop, keeping, day: 0 };
        VIEWS.iter().for_each(|(name, _)| fleet.each_says(&["view", "keep", name], "keeps what dropped"));
        fleet.each_says(&["stream", "retain", "sales", "30d", "--kept-by", "hub"], "drops events after");
        fleet
    }

    #[track_caller]
    fn each_says(&self, arguments: &[&str], part: &str) {
        for store in &self.keeping {
            has(self.world.device(store, arguments), part);
        }
    }

    async fn until_each_says(&self, arguments: &[&str], part: &str) {
        self.sync().await;
        for store in &self.keeping {
            self.world.until_says(store, arguments, part).await;
        }
    }

    async fn sync(&self) {
        until(&self.shop, "SELECT gundb.sync_now('hub')").await;
        self.world.sync("till");
        until(&self.shop, "SELECT gundb.sync_now('hub')").await;
    }

    async fn set_day(&mut self, day: i64) {
        self.day = day;
        [&self.world.devices, &self.world.machine].iter().for_each(|one| one.set_clock(day * 86_400));
        // Events of the system stream wake the workers.
        self.world.hub.run("SELECT gundb.append('prices', 'Set'), gundb.set_retention('prices', NULL)").await;
    }

    /// Lets days pass, and waits until no lane has two events that are over 35 days old.
    async fn pass(&mut self, days: i64) {
        const OLD: &str = "FROM sales WHERE hlc::timestamptz < now() - interval '35 days'";
        self.sync().await;
        self.set_day(self.day + days).await;
        let is_dropped = format!("SELECT count(*) = count(DISTINCT (site, lane)) {OLD}");
        let most = format!("SELECT (SELECT count(*) FROM sales) - count(*) + count(DISTINCT (site, lane)) {OLD}");
        let most = self.world.hub.number(&most).await as usize;
        eventually(async || {
            self.world.sync("till");
            self.each_says(&["stream", "approve-deletion", "sales"], "may go now");
            let held = self.world.device("till", &["--json", "read", "sales"]).lines().count();
            (held > most || self.shop.value(&is_dropped).await != "t")
                .then(|| format!("old events stay: {held}, {most}"))
        })
        .await;
    }

    async fn assert_like_hub(&self, view: &str) {
        let digest = self.world.hub.value(&format!("SELECT gundb.view_digest('{view}')")).await;
        self.until_each_says(&["view", "digest", view], &digest).await;
        self.each_says(&["view", "check", view], "matches its events");
    }
}

fn sale(key: &str, day: i64, n: i64, id: &str) -> String {
    let data = format!("jsonb_build_object('day', date '2027-01-01' + {day}, 'n', {n})");
    format!("INSERT INTO sales (type, key, data, id) VALUES ('Sold', {key}, {data}, md5('{id}')::uuid);")
}

/// `GUNDB_DAYS_AT_ONCE=1` lets each day pass by itself.
#[tokio::test(flavor = "multi_thread")]
async fn year_of_daily_figures_outlives_its_events_and_a_restore() {
    let mut random = seed::generator();
    let mut fleet = Fleet::new().await;
    let step = seed::count("GUNDB_DAYS_AT_ONCE", 73) as i64;
    let mut backup = None;
    for first in (0..365).step_by(step as usize) {
        fleet.world.hub.run("BEGIN").await;
        fleet.shop.run("BEGIN").await;
        for day in first..(first + step).min(365) {
            for site in [&fleet.world.hub, &fleet.shop] {
                // Both sites take one id, with different content. The last sale is of an earlier day.
                let ids = [day.to_string(), random.u64(..).to_string(), random.u64(..).to_string()];
                for (day, id) in [day, day, random.i64(0..=day)].into_iter().zip(&ids) {
                    let key = random.choice(["'tea'", "'cup'", "NULL"]).unwrap();
                    site.run(&sale(key, day, random.i64(0..9), id)).await;
                }
            }
        }
        fleet.world.hub.run("COMMIT").await;
        fleet.shop.run("COMMIT").await;
        fleet.world.device("till", &["append", "sales", "Sold", "--data", r#"{"day": "2027-01-01", "n": 3}"#]);
        fleet.sync().await;
        // The last event of a lane outlives its revert, and the last revert is reverted.
        let last = "SELECT gundb.revert('sales', ARRAY(SELECT id FROM sales ORDER BY hlc DESC LIMIT";
        fleet.world.hub.run(&format!("{last} 2)); {last} 1))")).await;
        fleet.pass(step).await;
        let has_reached = |day| (first..first + step).contains(&day);
        if has_reached(100) || has_reached(200) {
            fleet.server.stop(Stop::Fast);
            match backup.take() {
                None => backup = Some(fleet.server.copy_stopped()),
                Some(backup) => fleet.server.put_back(backup),
            }
            fleet.server.launch();
            fleet.shop = fleet.server.connect("shop").await;
            fleet.sync().await;
        }
    }
    fleet.shop.run("CREATE DATABASE copy TEMPLATE template0").await;
    restore(&fleet.server, "copy", &dump(&fleet.server, "shop"));
    let copy = fleet.server.connect("copy").await;
    for (view, _) in VIEWS {
        fleet.assert_like_hub(view).await;
        fleet.each_says(&["view", "rebuild", view], "has ");
        fleet.assert_like_hub(view).await;
        copy.run(&format!("SELECT gundb.rebuild_view('{view}')")).await;
        let digest = format!("SELECT gundb.view_digest('{view}')");
        assert_eq!(copy.value(&digest).await, fleet.world.hub.value(&digest).await);
    }
    assert_eq!(fleet.shop.number("SELECT count(DISTINCT day) FROM daily").await, 365);
    fleet.each_says(&["view", "show", "daily", "--where", "key=NULL"], "NULL  2027-");
    assert_eq!(fleet.shop.number("SELECT sum(differing) FROM gundb.self_check()").await, 0);
    assert_eq!(fleet.shop.number("SELECT count(partial_before) FROM gundb.view").await, 0);
    let said =
        [&["self-check"][..], &["view", "list"], &["health"]].map(|call| fleet.world.device("till", call)).concat();
    assert!(["error", "partial", "kept rows"].iter().all(|word| !said.contains(word)), "{said}");
    let count = "SELECT count(*) FROM sales";
    println!(
        "365 days are equal, with {} of {} events",
        fleet.shop.number(count).await,
        fleet.world.hub.number(count).await
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn kept_rows_are_forgotten_and_all_that_they_cannot_follow_is_told() {
    let mut fleet = Fleet::new().await;
    fleet.world.hub.run(r#"SELECT gundb.append('sales', 'Sold', '{"n": "many"}')"#).await;
    for (n, key) in (0..).zip(["ann", "bob", "eve", "last"]) {
        fleet.world.hub.run(&sale(&format!("'{key}'"), 0, n, key)).await;
    }
    fleet.pass(40).await;
    let hub = &fleet.world.hub;
    fleet.each_says(&["health"], "lack 1 dropped event");
    fleet.each_says(&["view", "at", "daily", "--time", "2020-01-01T00:00:00Z"], "no longer keeps");

    // An order that keeps what the total reads leaves it alone.
    let ann = hub.value("SELECT id FROM gundb.forget('sales', key => 'ann', keep => '{n}')").await;
    fleet.assert_like_hub("by_key").await;
    fleet.assert_like_hub("total").await;
    fleet.until_each_says(&["forgotten"], "the waiting time is not over").await;
    fleet.each_says(&["view", "accept-kept", "by_key", &ann], "the order is in force");
    fleet.each_says(&["--json", "health"], &format!("values that stay after 1 order to forget, such as {ann}"));
    fleet.each_says(&["view", "accept-kept", "by_key", "forgotten"], "goes on");

    // The hub's further order names the dropped event too, but the shop restores only the one that it holds.
    hub.run(&sale("'eve'", 40, 7, "again")).await;
    fleet.sync().await;
    let wrong = fleet.shop.value("SELECT id FROM gundb.forget('sales', key => 'eve', keep => '{n}')").await;
    until(&fleet.shop, "SELECT count(*) > 1 FROM sales WHERE type = 'gundb.Forgotten'").await;
    until(&fleet.shop, "SELECT count(*) = 0 FROM by_key WHERE key = 'eve'").await;
    fleet.shop.run(&format!("SELECT gundb.restore_forgotten('{wrong}')")).await;
    fleet.until_each_says(&["view", "kept-keys", "by_key"], "eve").await;
    assert!(!fleet.world.device("till", &["--json", "health"]).contains("by_key forgotten"));

    let bob = hub.value("SELECT id FROM gundb.forget('sales', key => 'bob')").await;
    fleet.until_each_says(&["--json", "health"], &format!("may have content of order {bob}")).await;
    fleet.shop.run("ALTER SYSTEM SET gundb.forget_after = '1s'").await;
    fleet.shop.run("SELECT pg_reload_conf()").await;
    fleet.world.device("till", &["forgotten", "after", "1s"]);
    let until_states = async |id: &str, expected: &str| {
        let query = format!("SELECT string_agg(state, ' ') FROM gundb.forgotten WHERE id = '{id}' AND site <> 'hub'");
        eventually(async || {
            fleet.world.sync("till");
            Some(hub.value(&query).await).filter(|states| states != expected)
        })
        .await;
    };
    until_states(&ann, "destroyed destroyed").await;
    until_states(&bob, "open open").await;
    fleet.each_says(&["view", "discard-kept", "total", "--key", ""], "has lost");
    fleet.each_says(&["view", "accept-kept", "total", &bob], "goes on");
    until_states(&bob, "destroyed destroyed").await;
    let traces =
        "SELECT count(*) FROM gundb.view_kept WHERE name NOT LIKE 'state%' AND encode(value, 'escape') ~ 'ann|bob'";
    assert_eq!(fleet.shop.number(traces).await, 0);

    hub.run("SELECT gundb.revert('sales', ARRAY[md5('eve')::uuid])").await;
    hub.run(r#"SELECT gundb.define_upcast('sales', 'Sold', 2, '[{"default": "n", "value": 1}]')"#).await;
    hub.run("SELECT gundb.define_view('total', 'SELECT count(*) AS events FROM sales', version => 2)").await;
    for problem in ["cannot follow 1 revert", "under earlier upcasts", "because it keeps what dropped events gave"] {
        fleet.until_each_says(&["--json", "health"], problem).await;
    }
    fleet.each_says(&["view", "show", "by_key"], "eve");
    fleet.each_says(&["view", "drop", "total"], "cannot drop or change");
    fleet.each_says(&["view", "discard-kept", "total", "--all"], "is partial");
    fleet.until_each_says(&["view", "list"], "SELECT count(*) AS events FROM sales").await;
    fleet.each_says(&["view", "keep", "total"], "is partial");
}

#[tokio::test(flavor = "multi_thread")]
async fn restore_is_remembered_after_its_events_are_dropped() {
    let mut fleet = Fleet::new().await;
    fleet.world.hub.run(&(sale("'ann'", 0, 1, "ann") + &sale("'bob'", 0, 2, "bob"))).await;
    fleet.pass(40).await;
    let hub = &fleet.world.hub;
    let id = hub.value("SELECT id FROM gundb.forget('sales', key => 'ann', keep => '{n}')").await;
    fleet.assert_like_hub("by_key").await;
    hub.run(&format!("SELECT gundb.restore_forgotten('{id}'); {}", sale("'bob'", 40, 3, "last"))).await;
    let undecided = format!("Order {id} was restored with events");
    fleet.until_each_says(&["--json", "health"], &undecided).await;
    fleet.set_day(80).await;
    eventually(async || {
        fleet.world.sync("till");
        fleet.each_says(&["stream", "approve-deletion", "sales"], "may go now");
        let read = |store: &String| fleet.world.device(store, &["--json", "read", "sales", "--key", "ann"]);
        fleet.keeping.iter().map(read).find(|events| events.contains("Sold"))
    })
    .await;
    fleet.each_says(&["--json", "health"], &undecided);
    assert_eq!(fleet.shop.value("SELECT state FROM gundb.forgotten WHERE site = 'hub'").await, "restored");
}

#[tokio::test(flavor = "multi_thread")]
async fn keeper_does_not_destroy_old_events_that_a_restore_has_missed() {
    let world = World::new().await;
    let shop = site(&world.server, "shop").await;
    world.hub.run(&(sale("'ida'", 0, 1, "old") + &sale("'ida'", 0, 2, "held"))).await;
    shop.run(&dial(&world.server, "hub")).await;
    until(&shop, "SELECT gundb.sync_now('hub')").await;
    shop.run("ALTER SYSTEM SET gundb.forget_after = '1s'").await;
    shop.run("SELECT pg_reload_conf(), gundb.set_retention('sales', '1 s', 'hub')").await;
    until(&shop, "SELECT count(*) = 1 FROM sales").await;
    shop.run("BEGIN").await;
    let id = shop.value("SELECT id FROM gundb.forget('sales', key => 'ida')").await;
    shop.run(&format!("SELECT gundb.restore_forgotten('{id}'); COMMIT")).await;
    until(&world.hub, "SELECT count(*) = 1 FROM gundb.forgotten WHERE site = 'hub' AND state = 'stopped'").await;
    has(world.hub.value("SELECT what_to_do FROM gundb.check_health('forgotten')").await, "restore_forgotten");
    world.hub.run(&format!("SELECT gundb.restore_forgotten('{id}')")).await;
    assert_eq!(world.hub.number("SELECT sum((data->>'n')::int) FROM sales WHERE type = 'Sold'").await, 3);
}

#[tokio::test(flavor = "multi_thread")]
async fn keeper_tells_of_an_id_that_comes_again_after_it_was_dropped() {
    let mut fleet = Fleet::new().await;
    let sales = [sale("'a'", 0, 1, "a"), sale("'a'", 0, 2, "b")];
    for sale in &sales {
        fleet.world.hub.run(sale).await;
    }
    fleet.pass(40).await;
    assert_eq!(fleet.world.problem("kept_state_stale").await, "");
    fleet.shop.run(&sales[0]).await;
    fleet.sync().await;
    // A definition wakes the worker.
    fleet.world.hub.run("SELECT gundb.create_stream('notes')").await;
    let is_told = "EXISTS (SELECT FROM gundb.problem WHERE message LIKE 'The kept view %total% at shop may count%')";
    until(&fleet.world.hub, &format!("SELECT {is_told}")).await;
    fleet.shop.run("SELECT gundb.accept_kept_state('total', 'repeated')").await;
    until(&fleet.world.hub, &format!("SELECT NOT {is_told}")).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn keeper_tells_of_a_second_copy_that_was_written_in_time_and_arrives_late() {
    let mut fleet = Fleet::new().await;
    let van = fleet.world.enrol("van").await;
    let id = "00000000-0000-0000-0000-000000000001";
    fleet.world.device(&van, &["append", "sales", "Sold", "--id", id]);
    let sales = format!("SELECT gundb.append('sales', 'Sold', id => '{id}'); {}", sale("'a'", 0, 1, "a"));
    fleet.world.hub.run(&sales).await;
    fleet.pass(40).await;
    fleet.world.hub.run("SELECT gundb.create_stream('notes')").await;
    let is_reviewed = "SELECT EXISTS (SELECT FROM gundb.trust_note WHERE name LIKE '%repeats/%/sales')";
    until(&fleet.world.hub, is_reviewed).await;
    assert_eq!(fleet.world.problem("kept_state_stale").await, "");
    fleet.world.sync(&van);
    fleet.world.hub.run("SELECT gundb.create_stream('more')").await;
    let is_told = format!("SELECT EXISTS (SELECT FROM gundb.problem WHERE message LIKE '%total% at shop may%{id}%')");
    until(&fleet.world.hub, &is_told).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn revert_stays_as_long_as_a_newer_copy_of_its_event() {
    let mut fleet = Fleet::new().await;
    let van = fleet.world.enrol("van").await;
    let [twice, after] = ["00000000-0000-0000-0000-000000000001", "00000000-0000-0000-0000-000000000002"];
    let append = |kind: &str, id: &str| format!("SELECT gundb.append('sales', '{kind}', id => '{id}')");
    // This view is not kept, so it is computed again when its window moves.
    let view = "SELECT gundb.define_view('weighed', $$SELECT count(*) AS n FROM sales WHERE type = 'Weighed'$$)";
    let revert = format!("SELECT gundb.revert('sales', '{{{twice}}}')");
    for sql in [view.to_owned(), append("Weighed", twice), revert, append("Sold", after), sale("'a'", 0, 1, "a")] {
        fleet.world.hub.run(&sql).await;
    }
    fleet.sync().await;
    fleet.set_day(20).await;
    fleet.world.device(&van, &["append", "sales", "Weighed", "--id", twice]);
    fleet.world.device(&van, &["append", "sales", "Sold"]);
    fleet.world.sync(&van);
    fleet.sync().await;
    fleet.set_day(40).await;
    eventually(async || {
        fleet.world.sync("till");
        fleet.each_says(&["stream", "approve-deletion", "sales"], "may go now");
        let mut held = fleet.keeping.iter().map(|store| fleet.world.device(store, &["--json", "read", "sales"]));
        held.find(|events| events.contains(after))
    })
    .await;
    let digest = fleet.world.hub.value("SELECT gundb.view_digest('weighed')").await;
    fleet.each_says(&["view", "digest", "weighed"], &digest);
    fleet.assert_like_hub("total").await;
    fleet.pass(40).await;
    fleet.assert_like_hub("total").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn restamp_of_a_settled_id_is_told() {
    let mut fleet = Fleet::new().await;
    let id = "00000000-0000-0000-0000-000000000001";
    fleet
        .world
        .hub
        .run(&format!("SELECT gundb.append('sales', 'Sold', id => '{id}'); {}", sale("'a'", 0, 1, "a")))
        .await;
    fleet.world.devices.set_clock(400 * 86_400);
    fleet.world.device("till", &["append", "sales", "Sold", "--id", id]);
    fleet.set_day(40).await;
    eventually(async || {
        fleet.world.sync("till");
        fleet.world.device("till", &["stream", "approve-deletion", "sales"]);
        Some(fleet.world.device("till", &["--json", "view", "kept-keys", "daily"]))
            .filter(|keys| !keys.contains("NULL"))
    })
    .await;
    has(fleet.world.device("till", &["restamp"]), "appended again");
    has(fleet.world.device("till", &["--json", "health"]), "accept-kept total restamped");
    fleet.world.device("till", &["view", "accept-kept", "total", "restamped"]);
    assert!(!fleet.world.device("till", &["--json", "health"]).contains("total restamped"));
}

#[tokio::test(flavor = "multi_thread")]
async fn order_stays_open_for_a_kept_view_behind_a_filter() {
    let world = World::new().await;
    let shop = site(&world.server, "shop").await;
    shop.run("SELECT gundb.create_stream('sales')").await;
    shop.run(&dial(&world.server, "hub").replace("')", "', pull => '{prices}')")).await;
    shop.run(&format!("SELECT gundb.keep_view(gundb.define_view('by_key', $${}$$))", VIEWS[2].1)).await;
    shop.run(&(sale("'ann'", 0, 1, "ann") + &sale("'last'", 0, 1, "last"))).await;
    shop.run("ALTER SYSTEM SET gundb.forget_after = '1s'").await;
    shop.run("SELECT pg_reload_conf(), gundb.set_retention('sales', '1 s', 'hub')").await;
    until(&shop, "SELECT count(*) = 1 FROM sales").await;
    world.hub.run("SELECT gundb.forget('sales', key => 'ann')").await;
    until(&world.hub, "SELECT count(*) = 1 FROM gundb.forgotten WHERE state = 'open' AND reason LIKE 'a kept view%'")
        .await;
    has(shop.value("SELECT what_to_do FROM gundb.check_health('retention')").await, "missed-orders");
    shop.run("SELECT gundb.discard_kept_row('by_key', 'ann'), gundb.accept_kept_state('by_key', 'missed-orders')")
        .await;
    until(&world.hub, "SELECT bool_and(state = 'destroyed') FROM gundb.forgotten").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn backup_from_before_keeping_gets_that_back_with_the_retention() {
    let world = World::new().await;
    world.hub.run(&format!("SELECT gundb.define_view('total', $${}$$)", VIEWS[1].1)).await;
    let till = world.enrol("till").await;
    let copied = std::process::Command::new("cp").args(["-a", &world.path(&till), &world.path("backup")]).status();
    assert!(copied.expect("cp").success());
    world.device(&till, &["view", "keep", "total"]);
    world.device(&till, &["stream", "retain", "sales", "30d", "--kept-by", "hub"]);
    world.sync(&till);
    has(world.sync("backup"), "everything was exchanged");
    has(world.device("backup", &["view", "drop", "total"]), "keeps what dropped events gave");
    world.device("backup", &["view", "discard-kept", "total", "--all"]);
    has(world.device("backup", &["view", "drop", "total"]), "view total dropped");
}
