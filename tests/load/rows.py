"""Rows with long histories, and rows with large values."""

import time
from collections.abc import Iterator
from statistics import median

from load.bench import Bench, Figure, Server
from storm.production.world import ask

TABLE = "CREATE TABLE till (id int PRIMARY KEY, total int NOT NULL DEFAULT 0, note text, scan bytea)"
# Counters of this session. They are reset only between transactions.
WORK = """
SELECT pg_stat_get_xact_tuples_fetched(c.oid) + coalesce(pg_stat_get_xact_blocks_fetched(c.reltoastrelid), 0)
       + (SELECT sum(pg_stat_get_xact_tuples_fetched(indexrelid)) FROM pg_index WHERE indrelid = c.oid)
  FROM pg_class c WHERE c.oid = 'tracked.till'::regclass"""
ROUNDS = 7

Cost = tuple[float, float]


def cost_of(site: Server, sql: str) -> Cost:
    """Returns the events and blocks of large values that a statement reads, and its time."""
    before = site(f"BEGIN; {WORK}")
    start = time.monotonic()
    site(sql)
    seconds = time.monotonic() - start
    work = site(WORK) - before
    site("COMMIT")
    return float(work), seconds


def carry(a: Server, b: Server) -> str:
    """Returns the statement that imports the news of `a` at `b`."""
    bundles = ask(a.connection, f"SELECT gundb.export_bundle(since => '{b('SELECT gundb.site_clock()::text')}')")
    return ";".join(f"SELECT gundb.import_bundle('\\x{bundle.hex()}')" for bundle in bundles)


def old_and_large(bench: Bench) -> Iterator[Figure]:
    changes = {1: bench.size(100, 1_000), 2: bench.size(2_000, 100_000)}
    lives = {3: bench.size(50, 100), 4: bench.size(1_000, 10_000)}
    rows = """
        INSERT INTO till VALUES (1), (2), (3), (4), (5);
        INSERT INTO till SELECT 6, 0, '', string_agg(sha512(n::text::bytea), '') FROM generate_series(1, 62500) n"""
    with bench.lab() as lab:
        a, b = lab.sharing(TABLE, rows, '{"till": {"sum": ["total"]}}', "gundb.row_wait=0")
        for key, count in changes.items():
            a.repeat(count, f"UPDATE till SET total = total + 1 WHERE id = {key}")
        for key, count in lives.items():
            a.repeat(count, f"DELETE FROM till WHERE id = {key}; COMMIT; INSERT INTO till VALUES ({key})")
        b.sync()
        b("SELECT gundb.pause_peer('a'), gundb.review_conflicts()")
        b.until("SELECT count(*) = 0 FROM gundb.pending")
        application = lab.machines.connect(b.port)

        def update(key: int) -> Cost:
            a(f"UPDATE till SET total = total + 1 WHERE id = {key}")
            return cost_of(b, carry(a, b))

        def locked(key: int) -> Cost:
            a(f"UPDATE till SET total = total + 1 WHERE id = {key}")
            ask(application, f"BEGIN; SELECT 1 FROM till WHERE id = {key} FOR UPDATE")
            # The transaction stays open, so that the worker does not get to the row first.
            assert b(f"{carry(a, b)}; BEGIN; SELECT count(*) FROM gundb.pending") == 1
            ask(application, "COMMIT")
            return cost_of(b, "SELECT gundb.retry_pending('till')")

        def reinsert(key: int) -> Cost:
            a(f"DELETE FROM till WHERE id = {key}")
            a(f"INSERT INTO till VALUES ({key})")
            return cost_of(b, carry(a, b))

        def conflict(key: int) -> Cost:
            for site in (a, b):
                site(f"UPDATE till SET note = gen_random_uuid() WHERE id = {key}")
            b(carry(a, b))
            listed = f"SELECT count(*) FROM gundb.table_conflicts('till', '{key}')"
            assert b(listed) == 1
            return cost_of(b, listed)

        aged = f"a row with {changes[2]:,} changes ÷ one with {changes[1]:,}"
        reborn = f"a key that was inserted {lives[4]:,} times ÷ {lives[3]:,} times"
        for title, step, young in [
            (f"{aged}: an update", update, 1),
            (f"{aged}: an update that finds it locked", locked, 1),
            (f"{aged}: its conflicts", conflict, 1),
            (f"{reborn}: an update", update, 3),
            (f"{reborn}: a delete and an insert", reinsert, 3),
            ("a small change beside 4 MB ÷ beside nothing", update, 5),
        ]:
            costs = [(step(young), step(young + 1)) for _ in range(ROUNDS)]
            for at, unit in enumerate(["reads", "time"][: bench.size(1, 2)]):
                yield Figure(f"{title}, {unit}", median(old[at] / new[at] for new, old in costs), 2)
        totals = "SELECT array_agg(total ORDER BY id) FROM till"
        assert a(totals) == b(totals)
