//! Expected versions under load: many writers of one key, and many keys in one batch.

use gundb_clusters::{Cluster, Postgres, Session, seed};
use std::sync::Arc;
use tokio::task::JoinSet;

const WRITERS: usize = 8;

/// Appends to the key in transactions of several shapes. A deadlock, or any other error, fails the test.
async fn write_plainly(session: Session, rounds: usize, mut random: fastrand::Rng) {
    const SHAPES: [&str; 4] = [
        "INSERT INTO moves (type, key) VALUES ('Plain', 'k')",
        "INSERT INTO moves (type, key) VALUES ('Plain', 'k'), ('Plain', 'other')",
        "BEGIN; INSERT INTO moves (type, key) VALUES ('Plain', 'k'); SELECT pg_sleep(0.001); ROLLBACK",
        "BEGIN; SAVEPOINT s; INSERT INTO moves (type, key) VALUES ('Plain', 'k'); ROLLBACK TO s; COMMIT",
    ];
    for _ in 0..rounds {
        session.run(SHAPES[random.usize(..SHAPES.len())]).await;
    }
}

/// Appends events that say which version they expected, until so many have succeeded.
async fn write_versioned(session: Session, rounds: usize, mut random: fastrand::Rng) {
    const ONE: &str = "SELECT gundb.append('moves', 'Versioned', to_jsonb(v), 'k', expected_version => v)
                         FROM gundb.version('moves', 'k') v";
    const TWO: &str = "SELECT gundb.append_batch('moves', (
                           SELECT jsonb_agg(jsonb_build_object('type', 'Versioned', 'key', 'k', 'data', n, 'expected_version', n))
                             FROM gundb.version('moves', 'k') v, generate_series(v, v + 1) n))";
    for _ in 0..rounds {
        while let Err(failure) = session.try_run(if random.bool() { ONE } else { TWO }).await {
            assert_eq!(failure.sqlstate(), "GD005", "{failure}");
        }
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn each_version_is_the_place_in_the_history_beside_plain_writers() {
    let cluster = Arc::new(Cluster::start(&Postgres::fifteen(), &[("synchronous_commit", "off")]));
    let (rounds, mut random) = (seed::count("GUNDB_VERSION_ROUNDS", 20), seed::generator());
    for (database, has_view) in [("bare", false), ("viewed", true)] {
        let session = cluster.database(database).await;
        session.run("SELECT gundb.create_stream('moves')").await;
        if has_view {
            session.run(r#"SELECT gundb.create_view('counts', 'moves', '{"n": {"fold": "count"}}')"#).await;
        }
        let mut sessions = Vec::new();
        for _ in 0..WRITERS {
            sessions.push((cluster.connect(database).await, cluster.connect(database).await));
        }
        let mut writers = JoinSet::new();
        for (plain, versioned) in sessions {
            writers.spawn(write_plainly(plain, rounds, random.fork()));
            writers.spawn(write_versioned(versioned, rounds / 4, random.fork()));
        }
        writers.join_all().await;
        let misplaced = "SELECT count(*) FROM gundb.history('moves', 'k') WITH ORDINALITY h
                          WHERE type = 'Versioned' AND data <> to_jsonb(ordinality - 1)";
        assert_eq!(session.number(misplaced).await, 0);
        if has_view {
            assert_eq!(session.value("SELECT n = gundb.version('moves', 'k') FROM counts WHERE key = 'k'").await, "t");
        }
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_batch_may_expect_versions_of_more_keys_than_there_are_locks() {
    let cluster = Cluster::start(&Postgres::fifteen(), &[("max_connections", "20")]);
    let session = cluster.database("import").await;
    session.run("SELECT gundb.create_stream('moves')").await;
    let batch = "SELECT count(*) FROM gundb.append_batch('moves', (
                     SELECT jsonb_agg(jsonb_build_object('type', 'Opened', 'key', n::text, 'expected_version', 0))
                       FROM generate_series(1, 20000) n)) WHERE version = 1";
    assert_eq!(session.number(batch).await, 20_000);
}
