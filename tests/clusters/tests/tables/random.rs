//! Three connected sites with a random schema and random writers, while cables are cut and servers killed.
//! `GUNDB_TABLE_SECONDS` says for how long.

use super::{eventually, until};
use gundb_clusters::sites::{Topology, World};
use gundb_clusters::{Postgres, seed};
use std::sync::Arc;
use std::sync::atomic::Ordering::Relaxed;
use std::time::Duration;

const TABLE: &str =
    "CREATE TABLE t (k int PRIMARY KEY, email text, code text NOT NULL, slot int NOT NULL, lo int NOT NULL,
                                     hi int NOT NULL, parent int, n bigint NOT NULL, CHECK (lo <= hi))";
const CONSTRAINTS: [&str; 7] = [
    "ALTER TABLE t ADD UNIQUE (email)",
    "CREATE UNIQUE INDEX ON t (lower(code))",
    "ALTER TABLE t ADD UNIQUE (slot) DEFERRABLE",
    "CREATE UNIQUE INDEX ON t (parent) WHERE slot > 20",
    "ALTER TABLE t ADD EXCLUDE USING gist (int4range(lo, hi) WITH &&)",
    "ALTER TABLE t ADD CHECK (slot <> hi)",
    "ALTER TABLE t ADD FOREIGN KEY (parent) REFERENCES t ON DELETE SET NULL",
];

fn statement(random: &mut fastrand::Rng) -> String {
    let (k, other, v, lo) = (random.u8(..16), random.u8(..16), random.u8(..30), random.u8(..90));
    match random.u8(..20) {
        0..4 => format!(
            "INSERT INTO t VALUES ({k}, 'e{v}', 'c{v}', {v}, {lo}, {lo} + 3, NULL, 5) ON CONFLICT (k) DO NOTHING"
        ),
        4 => format!("DELETE FROM t WHERE k = {k}"),
        5 => format!("UPDATE t SET k = {other} WHERE k = {k}"),
        6 => format!("UPDATE t SET slot = o.slot FROM t o WHERE (t.k, o.k) IN (({k}, {other}), ({other}, {k}))"),
        7 => format!("SELECT gundb.revert('t', ARRAY(SELECT id FROM tracked.t ORDER BY hlc DESC OFFSET {v} LIMIT 1))"),
        8 => format!("SELECT FROM t WHERE k = {k} FOR UPDATE; SELECT pg_sleep(0.05)"),
        9 | 10 => format!("UPDATE t SET email = 'e{v}' WHERE k = {k}"),
        11 | 12 => format!("UPDATE t SET code = 'C{v}' WHERE k = {k}"),
        13 => format!("UPDATE t SET slot = {v} WHERE k = {k}"),
        14 => format!("UPDATE t SET lo = hi - {v} % 5 WHERE k = {k}"),
        15 => format!("UPDATE t SET hi = lo + {v} % 5 WHERE k = {k}"),
        16 => format!("UPDATE t SET parent = {other} WHERE k = {k}"),
        _ => format!("UPDATE t SET n = n + {v} WHERE k = {k}"),
    }
}

async fn write(world: Arc<World>, site: usize, mut random: fastrand::Rng) {
    let mut session = None;
    while !world.stop.load(Relaxed) {
        tokio::time::sleep(Duration::from_millis(20)).await;
        let Some(open) = &session else {
            session = world.sites[site].try_session().await.ok();
            continue;
        };
        let sql = (0..random.u8(1..3)).map(|_| statement(&mut random)).collect::<Vec<_>>().join("; ");
        match gundb_clusters::Session::try_run(open, &sql).await {
            Err(failure) if failure.is_crash() => session = None,
            // Constraints, the writers' own deadlocks, and events that are reverted already.
            Err(failure) => assert!(matches!(&failure.sqlstate()[..2], "23" | "40" | "55"), "{failure} in {sql}"),
            Ok(()) => {}
        }
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn tables_with_random_constraints_and_writers_end_equal() {
    let mut random = seed::generator();
    let seconds = std::env::var("GUNDB_TABLE_SECONDS").map_or(8, |text| text.parse().expect("seconds"));
    let mut world = World::new(&Postgres::all(), 3, 3).await;
    world.connect_all(Topology::Mesh).await;
    let constraints = CONSTRAINTS.into_iter().filter(|_| random.u8(..4) > 0).collect::<Vec<_>>().join("; ");
    for (number, site) in world.sites.iter().enumerate() {
        let session = site.session().await;
        until(&session, &format!("SELECT {number} = 0 OR EXISTS (SELECT FROM gundb.stream_table WHERE name = 't')"))
            .await;
        session.run(&format!("{TABLE}; {constraints}; SELECT gundb.track_table_with('t', sum => '{{n}}')")).await;
    }
    let world = Arc::new(world);
    let writers = [0, 0, 1, 1, 2, 2].map(|site| tokio::spawn(write(world.clone(), site, random.fork())));
    until(&world.sites[0].session().await, "SELECT count(*) > 200 FROM tracked.t").await;
    println!("{:?}", world.torment(Duration::from_secs(seconds), random.fork()).await);
    world.stop.store(true, Relaxed);
    for writer in writers {
        writer.await.expect("a writer failed");
    }
    eventually(async || {
        let state = "SELECT coalesce((SELECT string_agg(key || ': ' || reason, ', ') FROM gundb.pending), 'ok') || gundb.digest('t')";
        let states = world.each(state).await;
        states.iter().any(|state| !state.starts_with("ok") || *state != states[0]).then(|| format!("{states:#?}"))
    })
    .await;
    let rows = world.each("SELECT array_agg(t ORDER BY k) FROM t").await;
    assert!(rows.iter().all(|of_site| *of_site == rows[0]), "the tables differ: {rows:#?}");
    let counts = "SELECT count(*) || ' events, ' || count(meta->'gundb.clash') || ' for clashes' FROM tracked.t";
    println!("{}", world.each(counts).await[0]);
    for site in &world.sites {
        let session = site.session().await;
        assert_eq!(session.rows("SELECT * FROM gundb.check_view('t')").await, [[""; 2]; 0]);
        // A review is the only way to lose a note, and asking for each key needs none.
        session.run("SELECT gundb.review_conflicts()").await;
        let of_keys =
            "SELECT c.* FROM generate_series(0, 15) k, gundb.table_conflicts('t', k::text) c ORDER BY c::text";
        let listed = "SELECT c.* FROM gundb.table_conflicts('t') c ORDER BY c::text";
        assert_eq!(session.rows(listed).await, session.rows(of_keys).await);
        session.run("CREATE EXTENSION amcheck; SELECT bt_index_check('t_pkey', true); REINDEX TABLE t").await;
        let copy = "CREATE TABLE copy (LIKE t INCLUDING ALL); INSERT INTO copy TABLE t;
                    ALTER TABLE copy ADD FOREIGN KEY (parent) REFERENCES copy";
        let is_broken = session.try_run(copy).await.inspect_err(|why| assert_eq!(why.sqlstate(), "23503")).is_err();
        let orphans = session.number("SELECT count(*) FROM gundb.orphans('t')").await;
        assert_eq!(orphans > 0, is_broken && constraints.contains("FOREIGN"));
        assert_eq!(site.cluster.own_crash(), None);
    }
}
