//! Updates of a large delivery that are written without a look at their rows' histories.

use gundb_clusters::sites::url;
use gundb_clusters::{Cluster, Postgres, Session, polling};
use std::time::{Duration, Instant};

const SYNC: &str = "SELECT gundb.sync_now('paris', '60 s')";
const CHANGED: &str = "SELECT string_agg(id || ' ' || body, ', ' ORDER BY id) FROM note WHERE body <> 'of paris'";

async fn until(site: &Session, query: &str) {
    let begun = Instant::now();
    while site.value(query).await != "t" {
        assert!(begun.elapsed() < Duration::from_secs(90), "still not true: {query}");
        polling::pause(begun).await;
    }
}

#[tokio::test]
async fn later_local_updates_win_whether_they_commit_before_or_during_a_delivery() {
    let cluster = Cluster::start(&Postgres::fifteen(), &[]);
    let (paris, tokyo) = (cluster.database("paris").await, cluster.database("tokyo").await);
    let table = "CREATE TABLE note (id integer PRIMARY KEY, body text)";
    paris.run(&format!("{table}; INSERT INTO note SELECT n, 'first' FROM generate_series(1, 200) n")).await;
    paris.run("SELECT gundb.track_table('note'); CREATE ROLE peer LOGIN; SELECT gundb.grant_peer('peer', accept => 'any')").await;
    tokyo.run(&format!("SELECT gundb.add_peer('paris', '{}')", url(cluster.home(), "peer", "paris"))).await;
    assert_eq!(tokyo.value(SYNC).await, "t");
    tokyo.run(&format!("{table}; SELECT gundb.track_table('note')")).await;
    assert_eq!(tokyo.value(SYNC).await, "t");
    tokyo.run("SELECT gundb.pause_peer('paris')").await;
    until(&paris, "SELECT count(*) = 0 FROM pg_stat_activity WHERE usename = 'peer'").await;

    paris.run("UPDATE note SET body = 'of paris'").await;
    // The next stamps at tokyo are greater.
    paris.run("SELECT pg_sleep(0.01)").await;
    tokyo.run("UPDATE note SET body = 'before' WHERE id = 100").await;
    // The delivery stops at its first row, after it has collected the events that paris had not seen.
    tokyo
        .run(
            "CREATE FUNCTION stop() RETURNS trigger LANGUAGE plpgsql SET lock_timeout = 0
                   AS $$ BEGIN PERFORM pg_advisory_xact_lock_shared(1); RETURN NEW; END $$;
               CREATE TRIGGER stop BEFORE UPDATE ON note FOR EACH ROW EXECUTE FUNCTION stop();
               ALTER TABLE note ENABLE REPLICA TRIGGER stop",
        )
        .await;
    tokyo.run("SELECT pg_advisory_lock(1), gundb.resume_peer('paris')").await;
    until(&tokyo, "SELECT EXISTS (SELECT FROM pg_locks WHERE locktype = 'advisory' AND objid = 1 AND NOT granted)")
        .await;
    tokyo.run("UPDATE note SET body = 'during' WHERE id = 150").await;
    tokyo.run("SELECT pg_advisory_unlock(1)").await;

    assert_eq!(tokyo.value(SYNC).await, "t");
    for site in [&paris, &tokyo] {
        until(site, &format!("SELECT ({CHANGED}) = '100 before, 150 during'")).await;
        assert_eq!(site.value("SELECT count(*) FROM gundb.check_view('note')").await, "0");
        assert_eq!(site.value("SELECT string_agg(key, ' ' ORDER BY key) FROM gundb.conflict").await, "100 150");
    }
}
