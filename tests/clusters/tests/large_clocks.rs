//! Sites whose clocks are too large to be sent or stored whole, and peers that hear only of the streams that they take.

use gundb_clusters::sites::url;
use gundb_clusters::{Cluster, Postgres, Session, polling};
use std::time::{Duration, Instant};

/// Events of 1,200 lanes of other sites, loaded past the trigger. The epochs of the next run cover them.
const FLEET: &str = "ALTER TABLE sales DISABLE TRIGGER zz_gundb_stamp;
    INSERT INTO sales (site, lane, seq, hlc, xact, epoch, id, chain, salt, type)
    SELECT md5(site::text)::uuid, (substr(md5(site || '/' || run), 1, 12) || '-0')::gundb.lane, 1, '2026-01-01T00:00:00.000Z',
           '2026-01-01T00:00:00.000Z', 0, gen_random_uuid(), md5('')::gundb.chain, md5('')::uuid, 'Started'
      FROM generate_series(1, 12) site, generate_series(1, 100) run;
    ALTER TABLE sales ENABLE ALWAYS TRIGGER zz_gundb_stamp";

const SYNC: &str = "SELECT gundb.sync_now('hub', '60 s')";

/// Returns a hub and a shop that dials it, after `load` has run at both.
async fn hub_and_shop(load: &str, pull: &str) -> (Cluster, Session, Session) {
    let cluster = Cluster::start(&Postgres::fifteen(), &[]);
    for name in ["hub", "shop"] {
        let site = cluster.database(name).await;
        site.run("SELECT gundb.create_stream('sales')").await;
        site.run(load).await;
    }
    cluster.restart();
    let (hub, shop) = (cluster.connect("hub").await, cluster.connect("shop").await);
    hub.run("SELECT gundb.create_stream('prices'); CREATE ROLE peer LOGIN; SELECT gundb.grant_peer('peer')").await;
    shop.run(&format!("SELECT gundb.add_peer('hub', '{}', pull => '{pull}')", url(cluster.home(), "peer", "hub")))
        .await;
    assert_eq!(shop.value(SYNC).await, "t");
    (cluster, hub, shop)
}

/// Waits until a query is true. The time is shorter than that after which a quiet session is asked for a sign of life.
async fn until(site: &Session, query: &str) {
    let begun = Instant::now();
    while site.try_value(query).await.ok().as_deref() != Some("t") {
        assert!(begun.elapsed() < Duration::from_secs(40), "still not true: {query}");
        polling::pause(begun).await;
    }
}

#[tokio::test]
async fn sites_with_large_clocks_exchange_events_and_contexts_by_differences() {
    let (_cluster, hub, shop) = hub_and_shop(FLEET, "{*}").await;
    for round in 1..=3 {
        shop.run("SELECT gundb.pause_peer('hub')").await;
        until(&hub, "SELECT count(*) = 0 FROM pg_stat_activity WHERE usename = 'peer'").await;
        hub.run("INSERT INTO prices (type) VALUES ('Set')").await;
        shop.run("INSERT INTO sales (type) VALUES ('Sold')").await;
        let before = shop.number("SELECT bytes_sent + bytes_received FROM gundb.peer_status").await;
        shop.run("SELECT gundb.resume_peer('hub')").await;
        until(&shop, &format!("SELECT to_send = 0 AND (SELECT count(*) = {round} FROM prices) FROM gundb.peer_status"))
            .await;
        until(&hub, &format!("SELECT to_send = 0 AND to_receive = 0 AND (SELECT count(*) = {round} FROM sales WHERE type = 'Sold') FROM gundb.peer_status")).await;
        let bytes = shop.number("SELECT bytes_sent + bytes_received FROM gundb.peer_status").await - before;
        let whole = shop.number("SELECT pg_column_size(gundb.site_clock())").await;
        // The shop's first event brings the first epoch of its run.
        assert!(round == 1 || bytes < whole / 2, "{bytes} B, while a clock has {whole}");
    }
    let contexts =
        "SELECT string_agg(gundb.context(e)::text, ' ' ORDER BY hlc) FROM gundb.event e WHERE type IN ('Set', 'Sold')";
    assert_eq!(hub.value(contexts).await, shop.value(contexts).await);
    for site in [&hub, &shop] {
        let whole =
            "SELECT count(*) FILTER (WHERE base IS NULL) FROM (SELECT DISTINCT site, run, number, base FROM gundb.epoch
                      WHERE (SELECT count(*) FROM gundb.clock_entries(clock)) > 1000) AS large";
        assert_eq!(site.value(whole).await, "2", "one epoch of each run is whole");
    }
}

#[tokio::test]
async fn a_peer_that_takes_few_streams_hears_of_these_and_of_new_ones() {
    let (_cluster, hub, shop) = hub_and_shop("SELECT", "{price*}").await;
    hub.run("INSERT INTO prices (type) VALUES ('Set')").await;
    until(&shop, "SELECT count(*) = 1 FROM prices").await;
    hub.run("SELECT gundb.create_stream('price_lists')").await;
    for count in 1..=2 {
        hub.run("INSERT INTO price_lists (type) VALUES ('Published')").await;
        until(&shop, &format!("SELECT count(*) = {count} FROM price_lists")).await;
    }
    // Commits to other streams cause no pull.
    let last_call = "SELECT query_start::text FROM pg_stat_activity WHERE usename = 'peer'";
    let mut calls = std::collections::BTreeSet::new();
    for _ in 0..50 {
        hub.run("INSERT INTO sales (type) VALUES ('Sold'); SELECT pg_sleep(0.06)").await;
        calls.insert(hub.value(last_call).await);
    }
    assert!(calls.len() < 20, "{} calls", calls.len());
    // A change of the grant reaches it too.
    hub.run("SELECT gundb.grant_peer('peer', pull => '{prices}')").await;
    until(&shop, "SELECT their_push = '{prices}' FROM gundb.peer_state").await;
}

#[tokio::test]
async fn a_peer_hears_of_a_stream_that_row_security_stops_no_longer() {
    let (_cluster, hub, shop) = hub_and_shop("SELECT", "{*}").await;
    hub.run("ALTER TABLE prices ENABLE ROW LEVEL SECURITY; INSERT INTO sales (type) VALUES ('Sold')").await;
    until(&shop, "SELECT count(*) = 1 FROM sales").await;
    // Each commit causes a call. Those for reports alone would take minutes.
    let begun = Instant::now();
    for _ in 0..60 {
        let before = hub.value("INSERT INTO prices (type) VALUES ('Set') RETURNING now()::text").await;
        until(&hub, &format!("SELECT bool_or(query_start > '{before}') FROM pg_stat_activity WHERE usename = 'peer'"))
            .await;
        assert!(begun.elapsed() < Duration::from_secs(50), "the peer does not hear of commits");
    }
    hub.run("ALTER TABLE prices DISABLE ROW LEVEL SECURITY").await;
    hub.run("INSERT INTO prices (type) VALUES ('Set')").await;
    until(&shop, "SELECT count(*) = 61 FROM prices").await;
}

#[tokio::test]
async fn a_narrow_link_does_not_hide_what_a_wide_link_to_the_same_site_has_told() {
    // The hub has a run more of each site, so no digests agree.
    let load = FLEET.replace("100) run", "100 + (current_database() = 'hub')::integer) run");
    let (cluster, hub, shop) = hub_and_shop(&load, "{prices}").await;
    hub.run("SELECT gundb.grant_peer('peer', accept => 'any')").await;
    until(&shop, "SELECT their_accept = 'any' FROM gundb.peer_state").await;
    assert_eq!(shop.value(SYNC).await, "t");
    // The narrow link is to have the last contact.
    shop.run("SELECT gundb.pause_peer('hub')").await;
    until(&hub, "SELECT count(*) = 0 FROM pg_stat_activity WHERE usename = 'peer'").await;
    let url = url(cluster.home(), "peer", "hub");
    shop.run(&format!("SELECT gundb.add_peer('narrow', '{url}', push => '{{prices}}', pull => '{{prices}}')")).await;
    assert_eq!(shop.value("SELECT gundb.sync_now('narrow', '60 s')").await, "t");
    let lacking = "SELECT to_send FROM gundb.peer_status WHERE peer = 'hub'";
    assert_eq!(shop.value(lacking).await, "0");
}

#[tokio::test]
async fn a_peer_pulls_not_what_it_has_pushed_but_what_a_trigger_has_added() {
    let (_cluster, hub, shop) = hub_and_shop("SELECT", "{*}").await;
    let last_call = "SELECT query FROM pg_stat_activity WHERE usename = 'peer'";
    // Reports are pulled too, so a slow machine needs more tries.
    let (mut count, mut without_pull) = (0, 0);
    while without_pull < 20 {
        count += 1;
        assert!(count <= 150, "only {without_pull} pushes were not followed by a pull");
        shop.run("INSERT INTO sales (type) VALUES ('Sold')").await;
        until(&hub, &format!("SELECT count(*) = {count} FROM sales, pg_sleep(0.06)")).await;
        without_pull += usize::from(hub.value(last_call).await.contains("session_push"));
    }
    hub.run(
        "CREATE FUNCTION reprice() RETURNS trigger LANGUAGE plpgsql
             AS $$ BEGIN INSERT INTO public.prices (type) VALUES ('Set'); RETURN NULL; END $$;
         CREATE TRIGGER reprice AFTER INSERT ON sales FOR EACH ROW EXECUTE FUNCTION reprice();
         ALTER TABLE sales ENABLE ALWAYS TRIGGER reprice",
    )
    .await;
    shop.run("INSERT INTO sales (type) VALUES ('Sold')").await;
    until(&shop, "SELECT count(*) = 1 FROM prices").await;
}
