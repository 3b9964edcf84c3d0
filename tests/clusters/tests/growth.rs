//! Costs that must not grow with the number of savepoints, streams or stored events.
//!
//! Each test compares a duration with the same duration at a smaller size, on one server. The limits allow for a busy
//! machine, but not for a cost of a higher order. Other tests run at the same time, so durations are the processor time
//! of the backend, which waiting for a core does not change. `GUNDB_EVENTS` sets the number of events for the start-up
//! test.

use gundb_clusters::session::Session;
use gundb_clusters::{Cluster, Postgres, events, seed};
use std::time::{Duration, Instant};

/// Maximum factor for ten times the work. Quadratic cost would give at least 100.
const TEN_TIMES_MAX: f64 = 30.0;

/// Returns the processor time that a process has used.
fn processor_time(pid: &str) -> Duration {
    let figures = std::fs::read_to_string(format!("/proc/{pid}/schedstat")).expect("the backend runs");
    Duration::from_nanos(figures.split(' ').next().and_then(|first| first.parse().ok()).expect("nanoseconds"))
}

/// Runs SQL and returns the processor time that it took.
async fn timed(session: &Session, sql: &str) -> Duration {
    let pid = session.value("SELECT pg_backend_pid()").await;
    let before = processor_time(&pid);
    session.run(sql).await;
    processor_time(&pid) - before
}

/// Returns the best duration of each statement. The statements run alternately in several rounds.
async fn best<const N: usize>(statements: [(&Session, &str); N]) -> [Duration; N] {
    const ROUNDS: usize = 3;
    let mut best = [Duration::MAX; N];
    for _ in 0..ROUNDS {
        for (best, (session, sql)) in best.iter_mut().zip(statements) {
            *best = timed(session, sql).await.min(*best);
        }
    }
    best
}

fn ratio(large: Duration, small: Duration) -> f64 {
    large.as_secs_f64() / small.as_secs_f64()
}

fn assert_linear(what: &str, small: Duration, large: Duration) {
    let ratio = ratio(large, small);
    println!("{what}: 1,000 in {small:.0?}, 10,000 in {large:.0?}, a factor of {ratio:.1}");
    assert!(ratio < TEN_TIMES_MAX, "{what} is not linear: ten times as many take {ratio:.1} times as long");
}

#[tokio::test]
async fn ten_thousand_savepoints_in_one_transaction_take_linear_time_and_leave_no_gap() {
    let cluster = Cluster::start(&Postgres::fifteen(), &[]);
    let session = cluster.database("savepoints").await;
    session.run("SELECT gundb.create_stream('moves')").await;
    let append = "INSERT INTO moves (type) VALUES ('Moved')";
    let cases = [
        ("appends", format!("{append};")),
        ("appends, each rolled back to a savepoint", format!("SAVEPOINT a; {append}; ROLLBACK TO SAVEPOINT a; RELEASE SAVEPOINT a;")),
        ("appends, each in a savepoint that is kept", format!("SAVEPOINT a; {append}; RELEASE SAVEPOINT a;")),
        ("appends, each after one that was rolled back", format!("SAVEPOINT a; {append}; ROLLBACK TO SAVEPOINT a; RELEASE SAVEPOINT a; {append};")),
        (
            "appends with an error that is caught",
            "DO $$ BEGIN INSERT INTO moves (type) VALUES ('Moved'); RAISE division_by_zero; EXCEPTION WHEN division_by_zero THEN END $$;".to_owned(),
        ),
        ("calls of append", "SELECT gundb.append('moves', 'Moved');".to_owned()),
        ("appends with an id", "INSERT INTO moves (type, id) VALUES ('Moved', gen_random_uuid()) ON CONFLICT DO NOTHING;".to_owned()),
    ];
    for (what, statements) in cases {
        let mut times = [Duration::MAX; 2];
        for (time, count) in times.iter_mut().zip([1_000, 10_000]) {
            session.run("SELECT gundb.reset(); CHECKPOINT").await;
            *time = timed(&session, &format!("BEGIN; {} COMMIT", statements.repeat(count))).await;
        }
        events::assert_whole(&session, "moves").await;
        assert_linear(what, times[0], times[1]);
    }
}

#[tokio::test]
async fn a_thousand_streams_do_not_slow_down_appends() {
    const STREAMS: usize = 1_000;
    const APPENDS: usize = 2_000;
    let cluster = Cluster::start(&Postgres::fifteen(), &[("max_locks_per_transaction", "256")]);
    let session = cluster.database("streams").await;
    let appends = |streams: usize| {
        (0..APPENDS).fold(String::new(), |sql, i| {
            sql + &format!("INSERT INTO \"stream {}\" (type) VALUES ('Moved');\n", i % streams)
        })
    };
    let created = Instant::now();
    for i in 0..STREAMS {
        session.run(&format!("SELECT gundb.create_stream('stream {i}')")).await;
    }
    let created = created.elapsed();
    // The first round also loads the definition of each stream.
    let first = timed(&session, &appends(STREAMS)).await;
    // For comparison, a database with a single stream.
    let alone = cluster.database("alone").await;
    alone.run("SELECT gundb.create_stream('stream 0')").await;
    let (to_one, to_many) = (appends(1), appends(STREAMS));
    let [one, same, many] = best([(&alone, &to_one), (&session, &to_one), (&session, &to_many)]).await;
    println!(
        "{STREAMS} streams made in {created:.1?}; {APPENDS} appends to one of one {one:.0?}, to one of many {same:.0?}, to many \
         {many:.0?} (the first time {first:.0?})"
    );
    // PostgreSQL's own cost grows too, with the catalog entries of a thousand tables and 5,000 indexes. So this is no
    // benchmark (see docs/performance.md), but a look at every stream for each append would exceed the limit by far.
    assert!(
        ratio(same, one) < 3.0,
        "appending to one of {STREAMS} streams takes {:.1} times as long",
        ratio(same, one)
    );
    assert!(ratio(many, one) < 10.0, "appending to {STREAMS} streams takes {:.1} times as long", ratio(many, one));

    // One transaction over all streams, which a reader receives as a whole.
    let transaction = (0..STREAMS)
        .fold(String::new(), |sql, i| sql + &format!("INSERT INTO \"stream {i}\" (type) VALUES ('Wide');\n"));
    let wide = timed(&session, &format!("BEGIN; {transaction}; COMMIT")).await;
    session.run("CREATE TEMP TABLE page AS SELECT * FROM gundb.read(after => (SELECT gundb.clock_of(gundb.dot(site, gundb.stream_id(stream.name), lane, seq)) FROM gundb.stream JOIN gundb.event e ON e.tableoid = stream.\"table\" WHERE type <> 'Wide'), max => 1)").await;
    assert_eq!(
        session
            .value("SELECT count(*) || ' ' || count(DISTINCT stream) || ' ' || count(DISTINCT xact) FROM page")
            .await,
        "1000 1000 1"
    );
    println!("one transaction over {STREAMS} streams: {wide:.0?}");

    // After a restart, the first append looks at every stream once.
    drop(session);
    cluster.restart();
    let session = cluster.connect("streams").await;
    let first = timed(&session, "INSERT INTO \"stream 7\" (type) VALUES ('Moved')").await;
    let second = timed(&session, "INSERT INTO \"stream 8\" (type) VALUES ('Moved')").await;
    println!("after a restart: the first append {first:.0?}, the second {second:.0?}");
    assert!(first < Duration::from_secs(5), "the first append after a restart takes {first:.1?}");
}

#[tokio::test]
async fn first_append_after_a_restart_is_independent_of_the_event_count() {
    let many = seed::count("GUNDB_EVENTS", 100_000);
    let cluster = Cluster::start(&Postgres::fifteen(), &[("max_wal_size", "4GB")]);
    let sizes = [1_000, many];
    for events in sizes {
        let session = cluster.database(&format!("events {events}")).await;
        session.run("SELECT gundb.create_stream('moves')").await;
        session
            .run(&format!(
                "INSERT INTO moves (type, key) SELECT 'Moved', 'key ' || n % 1000 FROM generate_series(1, {events}) n"
            ))
            .await;
        session.run("VACUUM ANALYZE moves").await;
    }
    let mut times = [Vec::new(), Vec::new()];
    for _ in 0..5 {
        for (times, events) in times.iter_mut().zip(sizes) {
            cluster.restart();
            let session = cluster.connect(&format!("events {events}")).await;
            // Loads the table's first page and the catalog, so that only gundb's own cost is measured.
            session.run("SELECT FROM moves LIMIT 1; SELECT count(*) FROM gundb.stream_table").await;
            times.push(timed(&session, "INSERT INTO moves (type) VALUES ('Moved')").await);
        }
    }
    let medians = times.map(|mut times| {
        times.sort();
        times[times.len() / 2]
    });
    println!("the first append after a restart: {:.1?} with 1,000 events, {:.1?} with {many}", medians[0], medians[1]);
    assert!(medians[1] < 2 * medians[0] + Duration::from_millis(20), "start-up grows with the events");
}
