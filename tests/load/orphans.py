"""Orphans that arrive in a large table."""

from collections.abc import Iterator

from load.bench import Bench, Figure, Server, timed

HEALTH = "SELECT count(*) = {} FROM gundb.problem WHERE code = 'orphans'"
WALKED = "SELECT count(walked) = 1 FROM gundb.orphan_count"
PAGES = """
SELECT sum(heap_blks_read + heap_blks_hit + idx_blks_read + idx_blks_hit)::bigint
  FROM pg_statio_user_tables WHERE relid IN ('invoice'::regclass, 'customer'::regclass)"""


def pages(site: Server) -> int:
    """Returns the pages read so far. The worker reports its figures when it wakes, and at most once a second."""
    counts = [-2, -1]
    while counts[-1] != counts[-2]:
        site("SELECT pg_sleep(1.1), pg_reload_conf(), pg_stat_force_next_flush(), pg_sleep(0.2)")
        counts.append(site(PAGES))
    return counts[-1]


def in_a_large_table(bench: Bench) -> Iterator[Figure]:
    count = bench.size(2_500, 1_000_000)
    tables = f"""
        CREATE TABLE customer (id int PRIMARY KEY);
        CREATE TABLE invoice (id int PRIMARY KEY, customer int REFERENCES customer, note char({bench.size(500, 1)}))
            WITH (fillfactor = {bench.size(10, 100)});
        CREATE INDEX ON invoice (customer)"""
    rows = f"""
        INSERT INTO customer SELECT generate_series(1, 1010);
        INSERT INTO invoice SELECT n, 1 + n % 1000, '' FROM generate_series(1, {count}) n"""
    with bench.lab() as lab:
        a, b = lab.sharing(tables, rows, "{}", "autovacuum=off")
        for site in (a, b):
            site("ANALYZE invoice, customer")
            site.until(WALKED)

        b("SELECT gundb.pause_peer('a')")
        b.until("SELECT bool_or(state = 'paused') FROM gundb.peer_status")
        a("DELETE FROM customer WHERE id = 1001")
        b("INSERT INTO invoice VALUES (0, 1001)")
        before = [pages(site) for site in (a, b)]

        def heal() -> None:
            b("SELECT gundb.resume_peer('a')")
            for site in (a, b):
                site.until(HEALTH.format(1), 0.2)

        yield Figure(f"seconds until both sites warn of an orphan among {count:,} rows", timed(heal), 60)
        for site, earlier, how in zip((a, b), before, ("a child arrives", "a parent goes"), strict=True):
            yield Figure(f"pages read when {how}", pages(site) - earlier, 100)
        b("DELETE FROM invoice WHERE id = 0")
        for site in (a, b):
            site.until(HEALTH.format(0), 0.2)
