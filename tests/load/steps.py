"""The cost of many steps of a schema."""

from collections.abc import Iterator

from load.bench import Bench, Figure, Server

TABLES = """
CREATE ROLE app LOGIN; GRANT ALL ON SCHEMA public TO app; SELECT gundb.grant_admin('app'); SET ROLE app;
CREATE TABLE sale (id int PRIMARY KEY); RESET ROLE"""
BYTES = "SELECT coalesce(sum(length(data::text)), 0)::bigint FROM tracked.gundb_schema"
READS = "SELECT seq_tup_read + idx_tup_fetch FROM pg_stat_all_tables WHERE relid = 'gundb.staged'::regclass"


def reads(site: Server) -> int:
    """Returns the waiting transactions read so far. The worker reports its figures at most once a second."""
    counts = [-2, -1]
    while counts[-1] != counts[-2]:
        site("SELECT pg_sleep(1.1), pg_reload_conf(), pg_stat_force_next_flush(), pg_sleep(0.2)")
        counts.append(site(READS))
    return counts[-1]


def many_steps(bench: Bench) -> Iterator[Figure]:
    few = bench.size(4, 40)
    with bench.lab() as lab:
        hub, shop = lab.sharing(TABLES, "", "{}", "autovacuum=off")
        for site in (hub, shop):
            site("SET ROLE app; CREATE TABLE schema_migrations (version text PRIMARY KEY); RESET ROLE")
        shop("SELECT gundb.follow_schema('a', 'app')")
        hub.until("SELECT count(*) = 2 FROM gundb.schema_status WHERE state = 'done'")
        hub("SET gundb.share_ddl = on")
        hub("COMMENT ON TABLE sale IS ''; INSERT INTO schema_migrations VALUES ('')")
        shop.until("SELECT count(*) = 1 FROM schema_migrations")

        def absence(steps: int) -> tuple[int, int]:
            shop("SELECT gundb.pause_peer('a')")
            shop.until("SELECT bool_or(state = 'paused') FROM gundb.peer_status")
            before = hub(BYTES), reads(shop)
            for number in range(steps, 2 * steps):
                hub(f"COMMENT ON TABLE sale IS '{number}'; INSERT INTO schema_migrations VALUES ('{number}')")
                hub(f"INSERT INTO sale VALUES ({number})")
            shop("SELECT gundb.resume_peer('a')")
            shop.until(f"SELECT count(*) = 1 FROM sale WHERE id = {2 * steps - 1}", 0.2)
            return hub(BYTES) - before[0], reads(shop) - before[1]

        small, large = absence(few), absence(10 * few)
        for what, of_few, of_many in zip(("bytes", "reads of waiting transactions"), small, large, strict=True):
            # With a few steps, one more look of health at the table would decide.
            most = 12 if what == "bytes" else bench.size(40, 12)
            yield Figure(f"{what} of {10 * few} steps ÷ {few}", of_many / of_few, most)
