//! Monitoring while objects are locked: it answers within a second, names the process that holds the lock, and reports
//! unknown values as unknown.

use gundb_clusters::proxy::until;
use gundb_clusters::session::Failure;
use gundb_clusters::sites::{Topology, World};
use gundb_clusters::{Postgres, Session};
use std::time::{Duration, Instant};

const PATIENCE: Duration = Duration::from_secs(60);
/// Time limit for every query, whatever is locked.
const ANSWER_MAX: Duration = Duration::from_secs(1);

/// Queries that an administrator uses to find a problem.
const QUESTIONS: [&str; 19] = [
    "SELECT * FROM gundb.health",
    "SELECT * FROM gundb.peer_status",
    "SELECT * FROM gundb.lag",
    "SELECT * FROM gundb.stream",
    "SELECT * FROM gundb.pending",
    "SELECT * FROM gundb.site",
    "SELECT * FROM gundb.site_status",
    "SELECT * FROM gundb.revocation",
    "SELECT * FROM gundb.forgotten",
    "SELECT * FROM gundb.event_type",
    "SELECT * FROM gundb.view",
    "SELECT * FROM gundb.consumer",
    "SELECT * FROM gundb.consumer_backlogs()",
    "SELECT * FROM gundb.parked",
    "SELECT * FROM gundb.status()",
    "SELECT * FROM gundb.clock_figures()",
    "SELECT * FROM gundb.peer_lag()",
    "SELECT gundb.site_name()",
    "SELECT gundb.site_clock()",
];

/// Locks from common statements. The test also locks each of gundb's tables.
const LOCKS: [&str; 13] = [
    "LOCK TABLE moves",
    "LOCK TABLE stock",
    "LOCK TABLE ONLY gundb.event",
    "LOCK TABLE gundb.event",
    "ALTER TABLE moves ADD COLUMN note text",
    "REINDEX TABLE moves",
    "REINDEX TABLE gundb.peer_state",
    "CREATE INDEX ON moves (type)",
    "SELECT gundb.create_stream('more')",
    "SELECT gundb.create_view('kinds', 'moves', '{\"n\": {\"fold\": \"count\"}}', key => '@type')",
    "SELECT gundb.drop_stream('spare')",
    "SELECT gundb.drop_view('stock')",
    "ALTER EXTENSION gundb DROP FUNCTION gundb.status()",
];

/// Starts two connected sites on one server, with a session that monitors the first.
async fn watched(postgres: &Postgres) -> (World, Session, Session) {
    let mut world = World::new(std::slice::from_ref(postgres), 1, 2).await;
    world.connect_all(Topology::Chain).await;
    let (here, watcher) = (world.sites[0].session().await, world.sites[0].session().await);
    here.run("INSERT INTO moves (type, key, data) VALUES ('Moved', 'a', '{\"n\": 1}')").await;
    here.run("SELECT gundb.create_stream('spare'); SELECT gundb.create_consumer('mailer', 'moves')").await;
    until(PATIENCE, async || here.value("SELECT gundb.sync_now('site1', '10 s')").await == "t", || "a sync").await;
    watcher.run("CREATE ROLE watcher IN ROLE pg_monitor; SET ROLE watcher").await;
    for question in QUESTIONS {
        watcher.rows(question).await;
    }
    (world, here, watcher)
}

/// Runs all queries while a transaction holds a lock, and returns the answers, including errors.
async fn ask_all(holder: &Session, watcher: &Session, lock: &str) -> Vec<String> {
    holder.run("BEGIN").await;
    holder.rows(lock).await;
    let pid = holder.value("SELECT pg_backend_pid()").await;
    let mut answers = Vec::new();
    for question in QUESTIONS {
        let ask = async || {
            let began = Instant::now();
            let answer = tokio::time::timeout(Duration::from_secs(30), watcher.try_rows(question)).await;
            match answer.unwrap_or_else(|_| panic!("{question} waits while {lock}")) {
                Ok(rows) => (format!("{rows:?}"), began.elapsed()),
                Err(failure @ Failure::Refused(_)) if failure.sqlstate() == "55P03" => {
                    (failure.to_string(), began.elapsed())
                }
                Err(failure) => panic!("{question} while {lock}: {failure}"),
            }
        };
        let (mut answer, mut took) = ask().await;
        // A busy machine may stall one try.
        if took >= ANSWER_MAX {
            (answer, took) = ask().await;
        }
        assert!(took < ANSWER_MAX, "{question} took {took:?} while {lock}");
        assert!(
            !answer.contains("55P03") || answer.contains(&format!("pid {pid}")),
            "{question} while {lock}: {answer}"
        );
        answers.push(answer);
    }
    holder.run("ROLLBACK").await;
    answers
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn monitoring_answers_within_a_second_under_any_lock() {
    for postgres in Postgres::repeated() {
        let (_world, holder, watcher) = watched(&postgres).await;
        let own = "SELECT format('LOCK TABLE ONLY %s', oid::regclass) FROM pg_class
                    WHERE relnamespace = 'gundb'::regnamespace AND relkind = 'r' ORDER BY relname";
        let own = holder.rows(own).await.into_iter().flatten().collect::<Vec<String>>();
        assert!(own.len() > 20, "{own:?}");
        for lock in LOCKS.into_iter().chain(own.iter().map(String::as_str)) {
            ask_all(&holder, &watcher, lock).await;
        }
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn locked_data_shows_as_unknown_and_names_the_lock_holder() {
    let (world, holder, watcher) = watched(&Postgres::fifteen()).await;
    let pid = holder.value("SELECT pg_backend_pid()").await;
    holder.run("BEGIN; LOCK TABLE moves").await;
    let by = format!("is locked by pid {pid}; the transaction began at ");
    let problem = watcher.value("SELECT problem FROM gundb.stream WHERE name = 'moves'").await;
    assert!(
        problem.starts_with(&format!("stream \"moves\" {by}")) && problem.ends_with("LOCK TABLE moves"),
        "{problem}"
    );
    let figures = "SELECT rows, bytes, bytes_a_day FROM gundb.stream WHERE name = 'moves'";
    assert_eq!(watcher.rows(figures).await, [["∅", "∅", "∅"]]);
    assert_eq!(watcher.value("SELECT rows FROM gundb.stream WHERE name = 'spare'").await, "0");
    let unknown = format!(
        "SELECT string_agg(\"check\", ',' ORDER BY \"check\") FROM gundb.health
                            WHERE status = 'UNKNOWN' AND message LIKE '%pid {pid}%' AND what_to_do IS NOT NULL"
    );
    assert_eq!(watcher.value(&unknown).await, "clocks,consumers,copies,disk,history,peers");
    let peer = format!("SELECT to_send, to_receive, problem LIKE '%pid {pid}%' FROM gundb.peer_status");
    assert_eq!(watcher.rows(&peer).await, [["∅", "∅", "t"]]);
    let Err(Failure::Refused(error)) = watcher.try_rows("SELECT gundb.site_clock()").await else { panic!("a clock") };
    assert_eq!(error.message(), format!("cannot read stream \"moves\": it is locked by pid {pid}"));
    assert!(error.hint().is_some_and(|hint| hint.contains(&format!("pg_terminate_backend({pid})"))), "{error:?}");
    // A role that may not see other sessions' statements is told only the pid.
    watcher.run("RESET ROLE; CREATE ROLE clerk; SET ROLE clerk").await;
    let problem = watcher.value("SELECT problem FROM gundb.stream WHERE name = 'moves'").await;
    assert_eq!(problem, format!("stream \"moves\" is locked by pid {pid}"));
    holder.run("ROLLBACK").await;
    watcher.run("RESET ROLE").await;
    assert_eq!(watcher.value("SELECT count(*) FROM gundb.health WHERE status = 'UNKNOWN'").await, "0");

    // A waiting lock request blocks other sessions too.
    let altering = world.sites[0].session().await;
    holder.run("BEGIN").await;
    holder.rows("SELECT count(*) FROM moves").await;
    let waiting = altering.value("SELECT pg_backend_pid()").await;
    let altered = tokio::spawn(async move { altering.run("ALTER TABLE moves ADD COLUMN note text").await });
    let told = format!("stream \"moves\" will be locked by pid {waiting}, which waits for pid {pid}%");
    let seen = format!("SELECT coalesce(problem, '') LIKE '{told}' FROM gundb.stream WHERE name = 'moves'");
    until(PATIENCE, async || watcher.value(&seen).await == "t", || told.clone()).await;
    holder.run("ROLLBACK").await;
    altered.await.expect("the table is altered");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn peer_status_shows_the_current_error_and_then_clears_it() {
    let (world, here, _watcher) = watched(&Postgres::fifteen()).await;
    let there = world.sites[1].session().await;
    let pid = there.value("SELECT pg_backend_pid()").await;
    for (table, what) in [("moves", "stream \"moves\""), ("gundb.epoch", "table gundb.epoch")] {
        there.run(&format!("BEGIN; LOCK TABLE {table}")).await;
        here.run("INSERT INTO moves (type) VALUES ('Moved')").await;
        let told = format!("SELECT last_error LIKE '%{what}: it is locked by pid {pid}%' FROM gundb.peer_status");
        until(PATIENCE, async || here.value(&told).await == "t", || format!("{table} named at the neighbour")).await;
        there.run("ROLLBACK").await;
        let over = "SELECT state = 'connected' AND last_error IS NULL AND last_error_at IS NOT NULL AND to_send = 0
                      FROM gundb.peer_status";
        until(PATIENCE, async || here.value(over).await == "t", || "no error any more").await;
    }
}

/// The test servers are started with RUST_BACKTRACE=1.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn no_error_carries_a_backtrace() {
    for postgres in Postgres::all() {
        let (world, holder, watcher) = watched(&postgres).await;
        holder.run("BEGIN; LOCK TABLE moves").await;
        watcher.run("RESET ROLE; SET statement_timeout = '200ms'").await;
        for statement in [
            "SELECT gundb.read('moves')",
            "SELECT gundb.digest()",
            "INSERT INTO moves (type) VALUES ('Moved')",
            "SELECT gundb.append('moves', 'Moved')",
            "SELECT gundb.wait_for((SELECT position FROM gundb.consumer LIMIT 1), timeout => '1 min')",
            "SELECT gundb.verify()",
        ] {
            match watcher.try_rows(statement).await {
                Err(Failure::Refused(error)) => {
                    assert_eq!(error.code().code(), "57014", "{statement}: {error:?}");
                    assert_eq!(error.detail(), None, "{statement}: {error:?}");
                }
                outcome => panic!("{statement}: {outcome:?}"),
            }
        }
        holder.run("ROLLBACK").await;
        let log = world.servers[0].log_tail(10_000);
        assert!(!log.contains("gundb_") && !log.contains("std::") && !log.contains("pgrx"), "{log}");
    }
}
