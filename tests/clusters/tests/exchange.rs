//! Sessions between databases, with the messages carried by the test.

use gundb_clusters::cluster::Stop;
use gundb_clusters::events;
use gundb_clusters::session::{Failure, Session};
use gundb_clusters::{Cluster, Postgres, polling};
use gundb_core::bundle::{WireLimits, decode_bundle, decode_hello, encode_hello, encode_receipt};
use gundb_core::sync::filter::Filter;
use gundb_core::sync::message::{Accept, Hello, Outcome, PROTOCOL, Receipt, Refused};
use gundb_core::{Clock, Run, SiteId, StreamId};
use std::time::{Duration, Instant};

const ROLE: &str = "gundb_peer";
const PATIENCE: Duration = Duration::from_secs(30);

/// Creates a database whose peers may send any events, or only their own.
async fn site(cluster: &Cluster, name: &str, accept: &str) -> Session {
    let session = cluster.database(name).await;
    let role = format!("DO $$BEGIN CREATE ROLE {ROLE} LOGIN; EXCEPTION WHEN duplicate_object THEN NULL; END$$");
    session.run(&role).await;
    session
        .run(&format!("SELECT gundb.set_site_name('{name}'), gundb.grant_peer('{ROLE}', accept => '{accept}')"))
        .await;
    session
}

/// Returns the hello of a site that does not exist, to obtain another site's hello.
fn nobody() -> Hello {
    Hello {
        protocol: (PROTOCOL, PROTOCOL),
        software: "a test".to_owned(),
        site: SiteId(StreamId::of_name("a test").0),
        run: Run::new(1).unwrap(),
        name: "nobody".to_owned(),
        push: Filter::all(),
        pull: Filter::all(),
        accept: Accept::Any,
        clock: Clock::new(),
        bundle_bytes_max: 1 << 20,
        now_ms: 0,
        abridgement: Default::default(),
        signing: Vec::new(),
        windows: Vec::new(),
        transfers: None,
    }
}

fn hex(bytes: &[u8]) -> String {
    bytes.iter().map(|byte| format!("{byte:02x}")).collect()
}

pub fn bytes(hex: &str) -> Vec<u8> {
    let digits = hex.strip_prefix("\\x").unwrap();
    (0..digits.len()).step_by(2).map(|at| u8::from_str_radix(&digits[at..at + 2], 16).unwrap()).collect()
}

/// A session between two databases. The test calls the functions of both.
struct Between {
    ends: [Session; 2],
}

impl Between {
    async fn begin(one: &Cluster, one_name: &str, two: &Cluster, two_name: &str) -> Between {
        let ends = [one.connect(one_name).await, two.connect(two_name).await];
        for end in &ends {
            end.run(&format!("SET SESSION AUTHORIZATION {ROLE}")).await;
        }
        let ask = |hello: String| format!("SELECT gundb.session_hello('{hello}')");
        let second = ends[1].value(&ask(format!("\\x{}", hex(&encode_hello(&nobody()))))).await;
        decode_hello(&bytes(&second), &WireLimits::default()).expect("a hello");
        let first = ends[0].value(&ask(second)).await;
        ends[1].value(&ask(first)).await;
        Between { ends }
    }

    /// Carries bundles from the end `from` to the other until there are no more. Returns the number of events.
    async fn carry(&self, from: usize) -> Result<usize, Failure> {
        let (mut receipt, mut events) = ("NULL".to_owned(), 0);
        for _ in 0..1_000 {
            let bundle = self.ends[from].try_value(&format!("SELECT gundb.session_pull({receipt})")).await?;
            if bundle == "∅" {
                return Ok(events);
            }
            let decoded = decode_bundle(&bytes(&bundle), &WireLimits::default()).expect("a bundle");
            events += decoded.transactions.iter().map(|transaction| transaction.events.len()).sum::<usize>();
            receipt = self.ends[1 - from].try_value(&format!("SELECT gundb.session_push('{bundle}')")).await?;
            receipt = format!("'{receipt}'");
        }
        panic!("there is no end to what is sent");
    }

    /// Exchanges until neither end has anything to send. Returns the number of events.
    async fn exchange(&self) -> Result<usize, Failure> {
        let mut all = 0;
        loop {
            let events = self.carry(0).await? + self.carry(1).await?;
            all += events;
            if events == 0 {
                return Ok(all);
            }
        }
    }
}

async fn exchange(one: &Cluster, one_name: &str, two: &Cluster, two_name: &str) -> usize {
    loop {
        match Between::begin(one, one_name, two, two_name).await.exchange().await {
            Ok(events) => return events,
            // The set of replicated streams has changed, so the session must begin again.
            Err(Failure::Refused(error)) if error.code().code() == "55000" => {}
            Err(failure) => panic!("{failure}"),
        }
    }
}

/// Waits until a query returns `wanted`.
async fn until(session: &Session, sql: &str, wanted: &str) {
    let begun = Instant::now();
    loop {
        let found = session.value(sql).await;
        if found == wanted {
            return;
        }
        assert!(begun.elapsed() < PATIENCE, "{found}, not {wanted}\nof {sql}");
        polling::pause(begun).await;
    }
}

/// Checks that nothing is staged, and that both sites have the same digest of each stream.
async fn assert_equal(one: &Session, two: &Session) {
    for session in [one, two] {
        until(session, "SELECT count(*) FROM gundb.staged", "0").await;
    }
    let digests = "SELECT name, gundb.digest(name) FROM gundb.stream_table ORDER BY name";
    assert_eq!(one.rows(digests).await, two.rows(digests).await);
    assert_eq!(one.value("SELECT gundb.site_clock()").await, two.value("SELECT gundb.site_clock()").await);
}

const VIEW: &str = r#"SELECT gundb.create_view('stock', 'moves', '{"n": {"fold": "sum", "value": "qty"}, "place": {"fold": "lww", "value": "place"}}')"#;

async fn move_some(session: &Session, who: &str) {
    for n in 0..20 {
        let data = format!(r#"{{"qty": {n}, "place": "{who} {n}", "deep": [1.50, null, {{"é": "\u0001"}}]}}"#);
        session.run(&format!("INSERT INTO moves (type, key, data) VALUES ('Moved', 'k{}', '{data}')", n % 3)).await;
    }
}

/// The site's own last stamp is old, and the received events were written before they arrived.
#[tokio::test]
async fn site_without_local_writes_records_when_events_arrived() {
    let cluster = Cluster::start(&Postgres::fifteen(), &[]);
    let (paris, tokyo) = (site(&cluster, "paris", "any").await, site(&cluster, "tokyo", "any").await);
    paris.run("SELECT gundb.create_stream('moves')").await;
    exchange(&cluster, "paris", &cluster, "tokyo").await;
    until(&tokyo, "SELECT count(*) FROM gundb.stream_table WHERE name = 'moves'", "1").await;
    until(&tokyo, "SELECT count(*) FROM gundb.staged", "0").await;
    let knew = tokyo.value("SELECT gundb.site_clock()").await;
    move_some(&paris, "paris").await;
    let meanwhile = tokyo.value("SELECT clock_timestamp()").await;
    assert_eq!(exchange(&cluster, "paris", &cluster, "tokyo").await, 20);
    assert_ne!(tokyo.value("SELECT gundb.site_clock()").await, knew);
    assert_eq!(tokyo.value(&format!("SELECT gundb.clock_at('{meanwhile}')")).await, knew);
}

/// Returns the types of the events that a site sends to a peer that refuses one type.
async fn sent(site: &Session, refused: &str) -> Vec<String> {
    let (mut receipt, mut kinds) = ("NULL".to_owned(), Vec::new());
    loop {
        let bundle = site.value(&format!("SELECT gundb.session_pull({receipt})")).await;
        if bundle == "∅" {
            return kinds;
        }
        let bundle = decode_bundle(&bytes(&bundle), &WireLimits::default()).expect("a bundle");
        let events = || bundle.transactions.iter().flat_map(|transaction| &transaction.events);
        let refusals = events().filter(|event| event.kind == refused);
        let refusals =
            refusals.map(|event| Refused { dot: event.dot, reason: "a test".to_owned(), is_gap: false }).collect();
        kinds.extend(events().map(|event| event.kind.clone()));
        let answer = Receipt { number: bundle.number, outcome: Outcome::Taken, refusals, holds: Clock::new() };
        receipt = format!("'\\x{}'", hex(&encode_receipt(&answer)));
    }
}

#[tokio::test]
async fn dependents_of_a_rejected_event_are_not_sent() {
    let cluster = Cluster::start(&Postgres::fifteen(), &[]);
    let hub = site(&cluster, "hub", "any").await;
    hub.run("SELECT gundb.create_stream('moves'), gundb.create_stream('notes')").await;
    let mut sites = Vec::new();
    for name in ["paris", "tokyo"] {
        sites.push(site(&cluster, name, "any").await);
        exchange(&cluster, "hub", &cluster, name).await;
        until(&sites[sites.len() - 1], "SELECT count(*) FROM gundb.staged", "0").await;
    }
    hub.run("INSERT INTO moves (type) VALUES ('Refused')").await;
    exchange(&cluster, "hub", &cluster, "paris").await;
    let end = cluster.connect("hub").await;
    end.run(&format!("SET SESSION AUTHORIZATION {ROLE}")).await;
    end.run(&format!("SELECT gundb.session_hello('\\x{}')", hex(&encode_hello(&nobody())))).await;
    assert!(sent(&end, "Refused").await.contains(&"Refused".to_owned()));
    for (site, (name, kind)) in sites.iter().zip([("paris", "Saw"), ("tokyo", "SawNot")]) {
        site.run(&format!("INSERT INTO notes (type) VALUES ('{kind}')")).await;
        exchange(&cluster, name, &cluster, "hub").await;
    }
    assert_eq!(sent(&end, "Refused").await, ["SawNot"]);
}

#[tokio::test]
async fn two_databases_converge_and_streams_become_tables() {
    for postgres in Postgres::repeated() {
        let (here, there) = (Cluster::start(&Postgres::fifteen(), &[]), Cluster::start(&postgres, &[]));
        let (paris, tokyo) = (site(&here, "paris", "any").await, site(&there, "tokyo", "any").await);
        paris.run("SELECT gundb.create_stream('moves'), gundb.create_stream('paid', closed => true)").await;
        paris.run("SELECT gundb.define_event('paid', 'Paid', NULL)").await;
        paris.run(VIEW).await;
        tokyo.run("CREATE TABLE moves (taken text); SELECT gundb.create_stream('notes')").await;
        tokyo.run("INSERT INTO notes (type) SELECT 'Noted' FROM generate_series(1, 5)").await;
        move_some(&paris, "paris").await;
        paris
            .run("BEGIN; INSERT INTO moves (type) VALUES ('Sold'); INSERT INTO paid (type) VALUES ('Paid'); COMMIT")
            .await;
        assert!(exchange(&here, "paris", &there, "tokyo").await > 30);
        // The workers create the tables, and then the staged events are applied.
        until(&tokyo, "SELECT count(*) FROM gundb.stream_table WHERE name IN ('moves', 'paid')", "2").await;
        until(&paris, "SELECT count(*) FROM gundb.stream_table WHERE name = 'notes'", "1").await;
        assert_equal(&paris, &tokyo).await;
        // The table's name was taken, and no role received privileges.
        assert_eq!(tokyo.value("SELECT relid::regclass FROM gundb.stream_table WHERE name = 'moves'").await, "moves_2");
        let adoption = "SELECT status, message FROM gundb.health WHERE \"check\" = 'adoption'";
        let health = tokyo.rows(adoption).await.concat().join(" ");
        assert!(health.contains("WARNING") && health.contains("moves_2"), "{health}");
        assert_eq!(
            tokyo.value("SELECT count(*) FROM pg_class WHERE relname = 'moves_2' AND relacl IS NULL").await,
            "1"
        );
        assert_eq!(tokyo.refusal("SELECT gundb.append('paid', 'Unknown')").await, "GD004");
        // Both sites continue to write, and their views are equal.
        tokyo.run("DROP TABLE moves; ALTER TABLE moves_2 RENAME TO moves").await;
        tokyo.run(VIEW).await;
        let between = Between::begin(&here, "paris", &there, "tokyo").await;
        for round in 0..3 {
            move_some(&paris, &format!("paris {round}")).await;
            move_some(&tokyo, &format!("tokyo {round}")).await;
            assert_eq!(between.exchange().await.expect("a session"), 40);
        }
        assert_equal(&paris, &tokyo).await;
        for stream in ["moves", "paid", "notes"] {
            events::assert_whole(&paris, stream).await;
            events::assert_whole(&tokyo, stream).await;
        }
        for session in [&paris, &tokyo] {
            until(session, "SELECT count(*) FROM gundb.pending", "0").await;
            assert!(session.rows("SELECT * FROM gundb.check_view('stock')").await.is_empty());
        }
        let digest = "SELECT gundb.view_digest('stock')";
        assert_eq!(paris.value(digest).await, tokyo.value(digest).await);
        // Both sites know the same causal order.
        let seen = "SELECT count(*) FROM moves a, moves b WHERE a.hlc < b.hlc AND gundb.happened_before(a, b)";
        assert_eq!(paris.value(seen).await, tokyo.value(seen).await);
        let state = paris.rows("SELECT peer, role, state, to_send, to_receive FROM gundb.peer_status").await;
        assert!(state.iter().any(|row| row[0] == "tokyo" && row[1] == ROLE), "{state:?}");
    }
}

#[tokio::test]
async fn peer_with_accept_own_delivers_only_its_own_events() {
    let cluster = Cluster::start(&Postgres::fifteen(), &[]);
    let (lima, paris) = (site(&cluster, "lima", "any").await, site(&cluster, "paris", "any").await);
    let strict = site(&cluster, "strict", "own").await;
    strict.run("SELECT gundb.create_stream('moves')").await;
    lima.run("SELECT gundb.create_stream('moves')").await;
    // The site now knows that lima connects to it.
    exchange(&cluster, "lima", &cluster, "strict").await;
    move_some(&lima, "lima").await;
    exchange(&cluster, "lima", &cluster, "paris").await;
    until(&paris, "SELECT count(*) FROM gundb.stream_table WHERE name = 'moves'", "1").await;
    until(&paris, "SELECT count(*) FROM moves", "20").await;
    paris.run("SELECT gundb.create_stream('gossip')").await;
    move_some(&paris, "paris").await;
    // Paris may not send lima's events, although its own depend on them. Its own events are accepted without them.
    exchange(&cluster, "paris", &cluster, "strict").await;
    assert_eq!(strict.value("SELECT count(*) FROM moves WHERE data->>'place' LIKE 'paris %'").await, "20");
    assert_eq!(strict.value("SELECT count(*) FROM moves").await, "20");
    exchange(&cluster, "lima", &cluster, "strict").await;
    assert_eq!(strict.value("SELECT count(*) FROM moves").await, "40");
    // Definitions of such a peer are listed, but have no effect.
    assert_eq!(strict.value("SELECT count(*) FROM gundb.definition WHERE key = 'gossip'").await, "1");
    tokio::time::sleep(Duration::from_millis(300)).await;
    assert_eq!(strict.value("SELECT count(*) FROM gundb.stream_table WHERE name = 'gossip'").await, "0");
    // In the other direction everything is sent.
    move_some(&strict, "strict").await;
    exchange(&cluster, "paris", &cluster, "strict").await;
    assert_eq!(paris.value("SELECT count(*) FROM moves").await, "60");
    // A stream is not replicated if row-level security applies to the peer's role.
    paris.run("SELECT gundb.create_stream('secret'); INSERT INTO secret (type) VALUES ('Hidden')").await;
    paris
        .run(&format!("ALTER TABLE secret ENABLE ROW LEVEL SECURITY; CREATE POLICY p ON secret TO {ROLE} USING (true)"))
        .await;
    exchange(&cluster, "paris", &cluster, "lima").await;
    until(&lima, "SELECT count(*) FROM gundb.stream_table WHERE name = 'secret'", "1").await;
    exchange(&cluster, "paris", &cluster, "lima").await;
    assert_eq!(lima.value("SELECT count(*) FROM secret").await, "0");
    let warns = "SELECT status <> 'OK' AND message LIKE '%stream \"secret\"%' FROM gundb.check_health('peers')";
    assert_eq!(paris.value(warns).await, "t");
    paris.run(&format!("SELECT gundb.grant_peer('{ROLE}', push => '{{*,!secret}}', pull => '{{*,!secret}}')")).await;
    assert_eq!(paris.value(warns).await, "f");
}

#[tokio::test]
async fn a_restored_copy_gets_its_own_lost_events_back() {
    let there = Cluster::start(&Postgres::fifteen(), &[]);
    let tokyo = site(&there, "tokyo", "any").await;
    let here = Cluster::start(&Postgres::fifteen(), &[]);
    let paris = site(&here, "paris", "any").await;
    paris.run("SELECT gundb.create_stream('moves')").await;
    move_some(&paris, "before the backup").await;
    drop(paris);
    here.stop(Stop::Fast);
    let backup = here.copy_stopped();
    here.launch();
    let paris = here.connect("paris").await;
    move_some(&paris, "lost").await;
    exchange(&here, "paris", &there, "tokyo").await;
    until(&tokyo, "SELECT count(*) FROM gundb.stream_table WHERE name = 'moves'", "1").await;
    until(&tokyo, "SELECT count(*) FROM moves", "40").await;
    drop(paris);
    here.stop(Stop::Immediate);

    backup.launch();
    let paris = backup.connect("paris").await;
    move_some(&paris, "after the restore").await;
    assert_eq!(paris.value("SELECT count(*) FROM moves").await, "40");
    exchange(&backup, "paris", &there, "tokyo").await;
    assert_eq!(paris.value("SELECT count(*) FROM moves").await, "60");
    assert_equal(&paris, &tokyo).await;
    events::assert_whole(&paris, "moves").await;
    assert_eq!(paris.value("SELECT status FROM gundb.health WHERE \"check\" = 'copies'").await, "OK");
}

#[tokio::test]
async fn transaction_larger_than_a_bundle_is_split_and_appears_atomically() {
    let cluster = Cluster::start(&Postgres::fifteen(), &[]);
    let (paris, tokyo) = (site(&cluster, "paris", "any").await, site(&cluster, "tokyo", "any").await);
    for session in [&paris, &tokyo] {
        session.run("SELECT gundb.create_stream('moves'), gundb.create_stream('paid')").await;
    }
    paris
        .run(
            "BEGIN;
             INSERT INTO moves (type, data) SELECT 'Large', jsonb_build_object('n', n, 'text', repeat(md5(n::text), 40)) FROM generate_series(1, 3000) AS n;
             INSERT INTO paid (type, data) SELECT 'Large', jsonb_build_object('n', n) FROM generate_series(1, 1000) AS n;
             INSERT INTO moves (type) VALUES ('Last');
             COMMIT;
             INSERT INTO moves (type) SELECT 'Small' FROM generate_series(1, 10)",
        )
        .await;
    let between = Between::begin(&cluster, "paris", &cluster, "tokyo").await;
    let mut receipt = "NULL".to_owned();
    let mut parts = 0;
    loop {
        let bundle = between.ends[0].value(&format!("SELECT gundb.session_pull({receipt})")).await;
        if bundle == "∅" {
            break;
        }
        let part = decode_bundle(&bytes(&bundle), &WireLimits::default()).expect("a bundle").part;
        parts += usize::from(part.is_some());
        receipt = format!("'{}'", between.ends[1].value(&format!("SELECT gundb.session_push('{bundle}')")).await);
        let seen =
            tokyo.rows("SELECT (SELECT count(*) FROM moves WHERE type = 'Large'), (SELECT count(*) FROM paid)").await;
        let is_whole = seen[0] == ["3000", "1000"];
        assert!(is_whole || seen[0] == ["0", "0"], "{seen:?}");
        assert!(part.is_none_or(|part| part.is_last == is_whole), "{part:?} {seen:?}");
    }
    assert!(parts > 3, "{parts}");
    between.exchange().await.expect("a session");
    assert_equal(&paris, &tokyo).await;
    assert_eq!(tokyo.value("SELECT count(*) FROM gundb.inbox").await, "0");
}

#[tokio::test]
async fn busy_session_backend_exits_with_the_postmaster() {
    let cluster = Cluster::start(&Postgres::fifteen(), &[]);
    let paris = site(&cluster, "paris", "any").await;
    paris.run(&format!("SET SESSION AUTHORIZATION {ROLE}")).await;
    paris.run(&format!("SELECT gundb.session_hello('\\x{}')", hex(&encode_hello(&nobody())))).await;
    // Minutes of work without waiting for the client.
    let pulls = "SELECT gundb.session_pull(NULL);".repeat(300_000);
    let busy = tokio::spawn(async move { paris.try_run(&pulls).await });
    let watch = cluster.connect("postgres").await;
    let is_busy =
        "SELECT count(*) FROM pg_stat_activity WHERE state = 'active' AND query LIKE 'SELECT gundb.session_pull%'";
    let until = Instant::now() + PATIENCE;
    while watch.number(is_busy).await == 0 {
        assert!(Instant::now() < until, "the pulls do not begin");
        tokio::time::sleep(Duration::from_millis(5)).await;
    }
    drop(watch);
    cluster.kill();
    let killed = Instant::now();
    cluster.launch();
    assert!(killed.elapsed() < Duration::from_secs(15), "{:?}", killed.elapsed());
    assert!(busy.await.expect("no panic").is_err_and(|failure| failure.is_crash()));
}
