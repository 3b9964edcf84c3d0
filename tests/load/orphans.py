"""Orphans and breaches of declared rules that arrive in a large table."""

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


def invoices(bench: Bench, count: int, foreign_key: str) -> tuple[str, str]:
    """Returns the statements that create the tables, and those that fill them."""
    tables = f"""
        CREATE TABLE customer (id int PRIMARY KEY);
        CREATE TABLE invoice (id int PRIMARY KEY, customer int {foreign_key}, note char({bench.size(500, 1)}), no int)
            WITH (fillfactor = {bench.size(10, 100)});
        CREATE INDEX ON invoice (customer); CREATE INDEX ON invoice (no)"""
    rows = f"""
        INSERT INTO customer SELECT generate_series(1, 1010);
        INSERT INTO invoice SELECT n, 1 + n % 1000, '', n FROM generate_series(1, {count}) n"""
    return tables, rows


def declared_rules(bench: Bench) -> Iterator[Figure]:
    count = bench.size(2_500, 1_000_000)
    options = '{"invoice": {"references": {"customer": "customer"}, "unique": [["no"]]}}'
    positions = "SELECT count(*) = 2 FROM gundb.rule_position WHERE checked::text <> ALL ('{}')"
    with bench.lab() as lab:
        a, b = lab.sharing(*invoices(bench, count, ""), options, "autovacuum=off")
        b("ANALYZE invoice, customer")
        b.until(positions.format("{}"))

        def pages_for(writes: str) -> int:
            before = pages(b)
            old = b("SELECT array_agg(checked::text)::text FROM gundb.rule_position")
            a(writes)
            b.until(positions.format(old))
            return pages(b) - before

        harmless = "INSERT INTO invoice VALUES (0, 1, '', 0); DELETE FROM customer WHERE id = 1001"
        yield Figure(f"pages read for two declared rules of {count:,} rows", pages_for(harmless), 200)
        breaches = ("UPDATE invoice SET no = 1 WHERE id = 0", "DELETE FROM customer WHERE id = 2")
        for number, breach in enumerate(breaches, 1):

            def warn(number: int = number, breach: str = breach) -> None:
                a(breach)
                b.until(f"SELECT count(*) = {number} FROM gundb.problem WHERE code = 'rule_broken'", 0.2)

            yield Figure(f"seconds until the warning for: {breach}", timed(warn), 60)


def in_a_large_table(bench: Bench) -> Iterator[Figure]:
    count = bench.size(2_500, 1_000_000)
    with bench.lab() as lab:
        a, b = lab.sharing(*invoices(bench, count, "REFERENCES customer"), "{}", "autovacuum=off")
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
