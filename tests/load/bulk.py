"""Large amounts: a long backlog, many streams, one huge transaction."""

import contextlib
import re
import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from statistics import median

from load.bench import Bench, Figure, Server, timed

# The table in which a program without gundb would keep its events.
PLAIN = """
CREATE TABLE {0} (n bigserial PRIMARY KEY, id uuid NOT NULL UNIQUE DEFAULT gen_random_uuid(),
                  at timestamptz NOT NULL DEFAULT now(), type text NOT NULL, key text, data jsonb NOT NULL);
CREATE INDEX ON {0} (key, n)"""
EVENT = """(type, key, data)
VALUES ('Moved', 'item-' || {0} % 1000, jsonb_build_object('qty', {0}, 'note', repeat('x', 150)))"""


def catching_up(bench: Bench) -> Iterator[Figure]:
    count = bench.size(2_000, 160_000)
    with bench.lab() as lab:
        a, b = lab.site("a"), lab.site("b")
        # Otherwise a subscription waits up to five seconds for its worker.
        settings = ("shared_preload_libraries=", "wal_level=logical", "wal_retrieve_retry_interval=10ms")
        near, far = lab.server("near", *settings), lab.server("far", *settings)
        a("SELECT gundb.create_stream('moves')")
        b.dial(a)
        b.until("to_regclass('moves') IS NOT NULL")
        near(PLAIN.format("moves") + "; CREATE PUBLICATION moves FOR TABLE moves")
        far(PLAIN.format("moves"))
        far(f"CREATE SUBSCRIPTION moves CONNECTION '{near.url}' PUBLICATION moves WITH (copy_data = false)")

        def run(source: Server, target: Server, pause: str, resume: str, last: str) -> tuple[float, float]:
            """Returns the seconds from the command to the last row, and those of both servers' processors."""
            target(pause)
            source.until("SELECT count(*) = 0 FROM pg_stat_replication")
            source.repeat(count - 1, "INSERT INTO moves " + EVENT.format("i"))
            source(f"INSERT INTO moves (type, key, data) VALUES ('Ended', '{last}', '{{}}')")
            source("VACUUM ANALYZE moves")
            target("SET enable_seqscan = off")
            before = source.cpu_s() + target.cpu_s()
            arrived = f"SELECT true FROM moves WHERE key = '{last}'"
            seconds = timed(lambda: target(resume)) + timed(lambda: target.until(arrived, 0.02))
            return seconds, source.cpu_s() + target.cpu_s() - before

        ours, theirs = [], []
        for last in "xyz":
            ours.append(run(a, b, "SELECT gundb.pause_peer('a')", "SELECT gundb.resume_peer('a')", last))
            theirs.append(run(near, far, "ALTER SUBSCRIPTION moves DISABLE", "ALTER SUBSCRIPTION moves ENABLE", last))
    yield Figure(
        f"catching up on {count:,} transactions, from the command to the last row, s", median(s for s, _ in ours)
    )
    yield Figure(
        "… logical replication ÷ gundb", median(t[0] / o[0] for o, t in zip(ours, theirs, strict=True)), least=2.5
    )
    yield Figure("… processors that sender and receiver keep busy", median(cpu / s for s, cpu in ours))


def many_streams(bench: Bench) -> Iterator[Figure]:
    count = bench.size(20, 1_000)
    with bench.lab() as lab:
        ours, plain = lab.site("ours"), lab.server("plain", "shared_preload_libraries=")
        for n in range(count):
            ours(f"SELECT gundb.create_stream('s{n}')")
            plain(PLAIN.format(f"s{n}"))

        def rate(server: Server) -> float:
            script = f"\\set n random(0, {count - 1})\nINSERT INTO s:n {EVENT.format(':n')};"
            report = server.pgbench("--no-vacuum", "--client=2", f"--time={bench.size(1, 8)}", script=script)
            return float(re.findall(r"tps = ([\d.]+)", report)[0])

        for server in (ours, plain):
            server.settings += ("fsync=on",)
            server.restart()
        ratio = median(rate(ours) / rate(plain) for _ in range(3))
    yield Figure(f"appends over {count:,} streams ÷ INSERTs over as many tables, a second", ratio, least=0.85)


def memory(bench: Bench) -> Iterator[Figure]:
    count = bench.size(20_000, 5_000_000)
    with bench.lab() as lab, ThreadPoolExecutor() as pool:
        a, b = lab.sharing("CREATE TABLE reading (id int PRIMARY KEY, level int)", "", "{}", "autovacuum=off")

        def transfer() -> None:
            a(f"INSERT INTO reading SELECT n, n FROM generate_series(1, {count}) n")
            b.until(f"SELECT true FROM reading WHERE id = {count}", 1)

        writer = str(a("SELECT pg_backend_pid()"))
        most = dict.fromkeys(("the session that writes", "the sender", "the worker that receives"), 0)
        moving = pool.submit(transfer)
        while not moving.done():
            for site, name in ((a, "the sender"), (b, "the worker that receives")):
                for process in site.processes():
                    who = "the session that writes" if process.name == writer else name
                    with contextlib.suppress(OSError, IndexError):
                        own_kb = int(re.findall(r"RssAnon:\s*(\d+)", (process / "status").read_text())[0])
                        most[who] = max(most[who], own_kb)
            time.sleep(0.2)
        moving.result()
    for who, kb in most.items():
        yield Figure(f"a transaction of {count:,} rows: memory of {who}, MB", kb / 1_000, 256)
