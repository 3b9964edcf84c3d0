//! Synchronous standbys, and health on a standby.

use super::{SELL, comes_to, dial, share, site, sync};
use gundb_clusters::{Cluster, Postgres, Stop};

#[tokio::test]
async fn nothing_is_promised_before_the_synchronous_standby_has_it() {
    let [server, other] = [(); 2].map(|()| Cluster::start(&Postgres::fifteen(), &[]));
    let hub = site(&server, "hub").await;
    let branch = site(&other, "branch").await;
    dial(&branch, &server).await;
    let standby = server.base_backup(&["-R"]);
    standby.launch();
    hub.run("ALTER SYSTEM SET synchronous_standby_names = '*'").await;
    hub.run("SELECT pg_reload_conf()").await;
    comes_to(&hub, "SELECT count(*) FROM pg_stat_replication WHERE sync_state = 'sync'", "1").await;
    hub.run(&format!("{SELL}; SELECT gundb.add_peer('ship', 'file:///media/stick')")).await;
    sync(&branch).await;
    standby.stop(Stop::Fast);

    let id = branch.value(&format!("{SELL} RETURNING id")).await;
    comes_to(&hub, "SELECT count(*) FROM sales", "2").await;
    let at_peer = "SELECT gundb.wait_for_flush(gundb.site_clock(), 'hub', '1500 ms')";
    assert_eq!(branch.value(at_peer).await, "f");
    assert_eq!(hub.value("SELECT gundb.wait_for_flush(gundb.site_clock(), NULL, '200 ms')").await, "f");
    assert!(hub.value("SELECT message FROM gundb.check_health('durability')").await.contains("standby is missing"));
    let insert = format!("INSERT INTO sales (type, key, id) VALUES ('Sold', 'k', '{id}')");
    for again in [format!("SELECT gundb.append('sales', 'Sold', key => 'k', id => '{id}')"), insert.clone()] {
        let failure = hub.try_run(&format!("SET LOCAL statement_timeout = 300; {again}")).await.unwrap_err();
        assert_eq!(failure.sqlstate(), "57014", "{again}");
    }
    let (courier, hello) = (server.connect("hub").await, "SELECT gundb.session_greet('ship')");
    assert_eq!(courier.refusal(hello).await, "55006");
    let till = server.connect("hub").await;
    let skipping = tokio::spawn(async move { till.run(&format!("{insert} ON CONFLICT DO NOTHING")).await });

    // An acknowledgement that has not waited for the standby stays at the hub.
    let definitions = "SELECT count(*) FROM gundb.definition";
    let before = branch.number(definitions).await;
    hub.run("SET LOCAL synchronous_commit = local; SELECT gundb.acknowledge()").await;
    comes_to(&branch, "SELECT count(*) FROM gundb.peer_status WHERE last_error ~ 'synchronous standbys'", "1").await;
    assert_eq!(branch.number(definitions).await, before);
    assert!(!skipping.is_finished());

    standby.launch();
    skipping.await.unwrap();
    courier.run(hello).await;
    sync(&branch).await;
    comes_to(&branch, at_peer, "t").await;
    assert!(branch.number(definitions).await > before);
}

#[tokio::test]
async fn health_and_status_work_on_a_standby_with_tables_and_peers() {
    let server = Cluster::durable(&Postgres::fifteen());
    let hub = site(&server, "hub").await;
    let branch = site(&server, "branch").await;
    dial(&branch, &server).await;
    share(&hub, &branch).await;
    let alarms = r#"SELECT coalesce(string_agg(message, ' '), '') FROM gundb.health
                     WHERE status <> 'OK' AND "check" NOT IN ('durability', 'disk')"#;
    comes_to(&branch, alarms, "").await;
    let standby = server.base_backup(&["-R"]);
    standby.launch();
    for name in ["hub", "branch"] {
        let session = standby.connect(name).await;
        comes_to(&session, alarms, "").await;
        for view in session.rows("SELECT viewname FROM pg_views WHERE schemaname = 'gundb'").await {
            session.run(&format!("SELECT * FROM gundb.{}", view[0])).await;
        }
    }
}
