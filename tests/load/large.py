"""A large table: its first events, the forecast of a dry run, and a site that joins it."""

import contextlib
import re
import subprocess
import threading
import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from functools import partial

from load.bench import Bench, Figure, Server, timed
from storm.production.world import ask

# Each makes a table `t` of so many rows, and has options for it.
SHAPES = {
    "pgbench's accounts": ("n::int AS id, 1 AS bid, 0 AS abalance, ''::char(84) AS filler", 1, "{}"),
    "varied columns": (
        "md5(n::text)::uuid AS id, now() AS at, n / 7.0 AS price, left(repeat(md5(n::text), 9), n % 288) AS note",
        1,
        "{}",
    ),
    "long texts": (
        "n AS id, (SELECT string_agg('word ' || (n * i) % 977, ' ') FROM generate_series(1, 900) i) AS body",
        20,
        "{}",
    ),
    "a few large values": (
        """n AS id,
           (SELECT string_agg(md5(n || '-' || i), '') FROM generate_series(1, 30000) i WHERE n % 2000 = 7) AS body,
           '{"odd": "\\u0000"}'::json AS note""",
        2,
        "{}",
    ),
    "scopes": ("n AS id, 'shop ' || n % 40 AS shop, n AS total, md5(n::text) AS note", 1, '{"t": {"scope": "shop"}}'),
    "scopes of a parent": (
        "n AS id, n % 40 AS sale, repeat(md5(n::text), 4) AS note",
        2,
        '{"sale": {"scope": "shop"}, "t": {"parent": "sale", "by": "sale"}}',
    ),
}
# As with ten million rows under the default.
FREQUENT_CHECKPOINTS = ("full_page_writes=on", "max_wal_size=32MB", "min_wal_size=32MB", "autovacuum=off")
METERS = "SELECT ARRAY[pg_database_size('postgres'), pg_current_wal_insert_lsn() - '0/0']::float8[]"


def growth(server: Server, statement: str) -> tuple[float, float]:
    """Returns the bytes that a statement adds to the database, and to the WAL."""
    server("CHECKPOINT")
    before = server(METERS)
    server(statement)
    after = server(METERS)
    return after[0] - before[0], after[1] - before[1]


def first_rows(bench: Bench) -> Iterator[Figure]:
    count = bench.size(20_000, 200_000)
    for shape, (columns, fewer, options) in SHAPES.items():
        with bench.lab() as lab:
            # The forecast for scopes leaves checkpoints out.
            site = lab.site("a", *FREQUENT_CHECKPOINTS[: 1 if shape.startswith("scopes") else None])
            site(f"CREATE TABLE t AS SELECT {columns} FROM generate_series(1, {count // fewer}) n")
            site("ALTER TABLE t ADD PRIMARY KEY (id)")
            if "parent" in shape:
                site("CREATE TABLE sale (id int PRIMARY KEY, shop int)")
                site("INSERT INTO sale SELECT n, n % 2 FROM generate_series(0, 39) n")
            # Otherwise the first reader logs each page for its hint bits, if the cluster has checksums.
            site("VACUUM t")
            call = f"SELECT string_agg(why, '') FROM gundb.track_schema(strict => true, options => '{options}'"
            said = re.findall(r"([\d.]+) MB of (?:disk|WAL)", site(f"{call}, dry_run => true)"))
            disk, wal = growth(site, f"{call})")
            if shape.startswith("pgbench"):
                yield Figure("WAL of a first row, with checkpoints, B", wal / count, 520)
                _, copied = growth(site, "CREATE TABLE copy (LIKE t INCLUDING ALL); INSERT INTO copy TABLE t")
                yield Figure("… of a copy of that row into a plain table, B", copied / count)
                yield Figure("disk of a first row, B", disk / count)
        for what, megabytes, real in zip(("disk", "WAL"), said, (disk, wal), strict=True):
            yield Figure(f"{shape}: {what}, dry run ÷ reality", float(megabytes) * 1e6 / real, 1.25, 0.8)


@contextlib.contextmanager
def greatest_memory(*sites: Server) -> Iterator[dict[str, int]]:
    """Watches the private memory of each site's largest process, in kB."""
    most = {site.name: 0 for site in sites}
    ended = threading.Event()

    def watch() -> None:
        while not ended.wait(0.2):
            for site in sites:
                for process in site.processes():
                    with contextlib.suppress(OSError, IndexError):
                        own_kb = int(re.findall(r"RssAnon:\s*(\d+)", (process / "status").read_text())[0])
                        most[site.name] = max(most[site.name], own_kb)

    with ThreadPoolExecutor() as pool:
        watching = pool.submit(watch)
        try:
            yield most
        finally:
            ended.set()
            watching.result()


@contextlib.contextmanager
def writers(site: Server, count: int) -> Iterator[list[float]]:
    """Updates rows all the time. Collects the seconds that each update takes."""
    waits: list[float] = []
    ended = threading.Event()

    def write(first: int) -> None:
        connection = site.machines.connect(site.port)
        for n in range(first, 1 << 60, 2):
            statement = f"UPDATE account SET balance = balance + 1 WHERE id = {n * 7_919 % count + 1}"
            waits.append(timed(partial(ask, connection, statement)))
            if ended.wait(0.02):
                return

    with ThreadPoolExecutor() as pool:
        running = [pool.submit(write, first) for first in range(2)]
        try:
            yield waits
        finally:
            ended.set()
            for one in running:
                one.result()


def tracked_and_joined(bench: Bench) -> Iterator[Figure]:
    count = bench.size(30_000, 5_000_000)
    with bench.lab() as lab:
        hub, shop = lab.site("hub"), lab.server("shop")
        hub("CREATE ROLE app; CREATE TABLE account (id int PRIMARY KEY, balance int); ALTER TABLE account OWNER TO app")
        hub(f"INSERT INTO account SELECT n, 0 FROM generate_series(1, {count}) n")
        hub("VACUUM ANALYZE account")

        def run(server: Server, *arguments: str) -> subprocess.CompletedProcess[str]:
            command = [str(lab.program), "--store", server.url, *arguments]
            done = subprocess.run(command, capture_output=True, text=True, check=False)
            if done.returncode:
                raise RuntimeError(f"gundb {arguments[0]}: {done.stdout}{done.stderr}")
            return done

        with greatest_memory(hub, shop) as most, writers(hub, count) as waits:
            began = time.monotonic()
            shared = run(hub, "table", "share", "public")
            tracked = time.monotonic()
            code = run(hub, "invite", "shop", "--schema", "--address", hub.url.replace("postgres@", "")).stdout
            joining = run(shop, "join", code.strip(), "--owner", "app")
            joined = time.monotonic()
        shop.sync()
        totals = "SELECT ARRAY[count(*), sum(balance)] FROM account"
        assert hub(totals) == shop(totals) == [count, len(waits)]
    for what, done, seconds in (("tracked", shared, tracked - began), ("joined", joining, joined - tracked)):
        yield Figure(f"a table of {count:,} rows is {what}, s", seconds)
        lines = len(re.findall(r"\d+ (?:of .*)?(?:rows|events)", done.stderr))
        yield Figure("… lines of progress", lines, least=seconds // 20 if bench.is_full else None)
    for name, kb in most.items():
        yield Figure(f"… the largest process of the {name}, MiB", kb / 1024, 256)
    yield Figure("… the longest wait of a writer, s", max(waits), 1 if bench.is_full else None)
