"""Many shared tables."""

import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from statistics import median, quantiles

from load.bench import Bench, Figure, Lab, Server, timed
from load.rows import carry
from storm.production.world import ask

# The worker's text outside of chores.
EXCHANGING = "gundb: exchange and apply events"


def create(count: int) -> str:
    return ";".join(f"CREATE TABLE t{n} (id serial PRIMARY KEY, level int)" for n in range(count))


def fill(count: int) -> str:
    return ";".join(f"INSERT INTO t{n} (level) VALUES (0)" for n in range(count))


def rest(*sites: Server) -> float:
    """Waits until the servers are idle. Returns their processor time."""
    before = -1.0
    while (now := sum(site.cpu_s() for site in sites)) > before + 0.03:
        before = now
        time.sleep(1.2)
    return now


def costs_of(lab: Lab, count: int) -> list[float]:
    """Returns the processor seconds of tracking and of joining, and the seconds of health in a new session."""
    a, b = lab.site("a"), lab.site("b")
    a(f"{create(count)}; {fill(count)}")
    b(create(count))
    created = rest(a, b)
    a("SELECT count(*) FROM gundb.track_schema('public', strict => true)")
    a.await_tracking()
    tracked = rest(a, b)
    b.dial(a)
    b.join_tables()
    joined = rest(a, b)
    health = (timed(lambda: ask(lab.machines.connect(b.port), "SELECT * FROM gundb.health")) for _ in range(3))
    return [tracked - created, joined - tracked, median(health)]


def many(bench: Bench) -> Iterator[Figure]:
    count = bench.size(10, 50)
    with bench.lab() as lab:
        few = costs_of(lab, count)
    with bench.lab() as lab:
        more = costs_of(lab, count * 10)
    for what, small, large in zip(("tracking", "joining", "health"), few, more, strict=True):
        yield Figure(f"{count * 10} tables: {what}, s", large, 1 if what == "health" else None)
        yield Figure(f"… ÷ {count} tables", large / small, 12)


def at_rest(bench: Bench) -> Iterator[Figure]:
    """Two connected sites, and a subscription of logical replication with the same tables."""
    count, seconds = bench.size(20, 500), bench.size(10, 180)
    with bench.lab() as lab:
        a, b = lab.sharing(create(count), fill(count), "{}")
        settings = ("shared_preload_libraries=", "wal_level=logical")
        near, far = lab.server("near", *settings), lab.server("far", *settings)
        near(f"{create(count)}; CREATE PUBLICATION everything FOR ALL TABLES")
        far(create(count))
        far(f"CREATE SUBSCRIPTION everything CONNECTION '{near.url}' PUBLICATION everything WITH (copy_data = false)")
        for site in (a, b):
            # This would follow from the set-up in the first hour.
            site("SELECT count(*) FROM gundb.self_check()")
            site("SELECT gundb.review_conflicts(), gundb.acknowledge()")
        servers = {"the site that is dialled": a, "the site that dials": b, "a publisher": near, "a subscriber": far}
        for server in servers.values():
            server("VACUUM ANALYZE")
        # Autovacuum follows the set-up within a minute, and a check of all tables follows each write within another.
        next_id, earlier_ids = "SELECT pg_snapshot_xmax(pg_current_snapshot())::text", None
        while (next_ids := (a(next_id), b(next_id))) != earlier_ids:
            earlier_ids = next_ids
            time.sleep(seconds / 2)
        before = [server.cpu_s() for server in servers.values()]
        time.sleep(seconds)
        for (name, server), then in zip(servers.items(), before, strict=True):
            share = 100 * (server.cpu_s() - then) / seconds
            yield Figure(f"at rest with {count} tables: {name}, % of a core", share, 0.5 if server in (a, b) else None)


def chores(bench: Bench) -> Iterator[Figure]:
    count = bench.size(20, 200)
    updates = bench.size(200, 1_000)
    with bench.lab() as lab, ThreadPoolExecutor() as pool:
        a, b = lab.sharing(create(count), fill(count), "{}", "track_commit_timestamp=on")
        writer = lab.machines.connect(a.port)

        def write(times: int) -> None:
            start = time.monotonic()
            for n in range(times):
                ask(writer, f"UPDATE t{n % count} SET level = level + 1")
                time.sleep(max(start + n / 50 - time.monotonic(), 0))

        write(count)
        rest(a, b)
        # Samples of the processes that exchange events, while they wait for nothing.
        busy = f"""
            SELECT backend_type = 'gundb worker' AND query <> '{EXCHANGING}' FROM pg_stat_activity
             WHERE state = 'active' AND wait_event IS NULL AND pid <> pg_backend_pid() AND query LIKE '%gundb%'
               AND backend_type <> 'gundb health'"""
        samples: list[bool] = []
        writing = pool.submit(write, updates)
        while not writing.done():
            samples += ask(a.connection, busy) + ask(b.connection, busy)
            time.sleep(0.002)
        writing.result()
        yield Figure(f"50 updates a second over {count} tables: chores, %", 100 * sum(samples) / len(samples), 10)

        since = a("SELECT now()::text")
        writing = pool.submit(write, updates)
        for n in range(updates // 250 + 1):
            for site in (a, b):
                site(f"ALTER TABLE t{n} ADD note text")
                time.sleep(2)
        writing.result()
        b.sync()
        commits = f"""
            SELECT extract(epoch FROM pg_xact_commit_timestamp(xmin))::float8 FROM gundb.event
             WHERE type = 'Updated' AND pg_xact_commit_timestamp(xmin) > '{since}' ORDER BY hlc"""
        delays = [far - near for near, far in zip(ask(a.connection, commits), ask(b.connection, commits), strict=True)]
        yield Figure("… beside migrations: commit to visible, p99, ms", quantiles(delays, n=100)[-1] * 1_000, 25)


def health_aside(bench: Bench) -> Iterator[Figure]:
    """The costly checks of a report run in a process for which no event waits."""
    with bench.lab() as lab:
        site = lab.site("a")
        site("SELECT count(gundb.create_stream('s' || n)) FROM generate_series(1, 50) n")
        site.until("SELECT status = 'OK' FROM gundb.check_health('worker')")
        site("SELECT count(*) FROM gundb.site_status")
        for count in (1, 0):
            site.until(f"SELECT count(*) = {count} FROM pg_stat_activity WHERE backend_type = 'gundb health'", 0.02)
        log = (lab.directory / "log").read_text()
    yield Figure("failures of the process that checks health", log.count("check health") + log.count("gundb health"), 0)


def one_migration(bench: Bench) -> Iterator[Figure]:
    count = bench.size(12, 80)
    with bench.lab() as lab:
        a, b = lab.sharing(create(count), fill(count), "{}", "autovacuum=off")
        b("SELECT gundb.pause_peer('a')")
        update = ";".join(f"UPDATE t{n} SET level = level + 1" for n in range(1, count))
        # A table that has been invalidated reads its definitions again.
        reads = """
            SELECT sum(pg_stat_get_xact_numscans(indexrelid)) FROM pg_index
             WHERE indrelid = 'gundb.definition'::regclass AND indpred IS NOT NULL"""
        a("ALTER TABLE t0 ADD note text")
        b(f"BEGIN; {update}")
        before = b(f"{carry(a, b)}; {reads}")
        after = b(f"{update}; {reads}")
        b("COMMIT")
    yield Figure(f"definitions that {count - 1} tables read again after another's migration", float(after - before), 3)


def kept_plans(bench: Bench) -> Iterator[Figure]:
    """A young database is analysed, and grows before autovacuum's next visit."""
    transactions = bench.size(600, 2_000)
    with bench.lab() as lab:
        a, b = lab.sharing(create(2), "", "{}", "autovacuum=off")
        for site in (a, b):
            site("VACUUM ANALYZE")
        a.repeat(transactions, f"{fill(2)}; COMMIT; PERFORM pg_sleep(0.002)")
        b.until(f"SELECT count(*) = {transactions} FROM t1")
        # Each process reports its statistics as it ends.
        b.restart()
        rows = b(f"""SELECT sum(seq_tup_read) FROM pg_stat_all_tables
                      WHERE schemaname IN ('gundb', 'tracked') AND n_tup_ins >= {transactions} / 4""")
    yield Figure(
        "rows that scans of growing tables read for a transaction, after ANALYZE", float(rows) / transactions, 10
    )
