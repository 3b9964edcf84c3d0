"""The measurements of benches/retention.sh, which starts the server."""

import http.client
import json
import os
import shutil
import socket
import statistics
import struct
import subprocess
import sys
import time
from pathlib import Path
from typing import Any

import psycopg
from storm.line import Line

HOME, PROGRAM = Path(sys.argv[1]), sys.argv[2]
PORT = int(os.environ["PGPORT"])
SCALE = float(os.environ.get("BENCH_SCALE", "1"))
PATIENCE_S = 3600
TABLE = "CREATE TABLE stock (id int PRIMARY KEY, name text, price int, qty int)"
ROWS = "SELECT md5(string_agg(s::text, '' ORDER BY id)) FROM stock s"
SELL = "UPDATE stock SET qty = (random() * 1e9)::int"
OLD = "SELECT count(*) FROM {0} WHERE hlc < (SELECT since FROM gundb.retention_rows() WHERE stream = '{1}')"
READINGS = """INSERT INTO readings (type, key, data)
              SELECT 'Read', 'sensor-' || n % 100, jsonb_build_object('value', random())
                FROM generate_series(1, {}) n"""

# Sorted milliseconds of writes beside the work of retention, and without it.
Round = tuple[list[float], list[float]]


class Site:
    def __init__(self, name: str) -> None:
        subprocess.run(["createdb", name], check=True)
        self.name, self.session = name, psycopg.connect(dbname=name, autocommit=True)
        self.ask("CREATE EXTENSION gundb; SET synchronous_commit = off")
        self.ask(f"SELECT gundb.set_site_name('{name}'), gundb.grant_peer('postgres', accept => 'any')")

    def ask(self, statement: str) -> Any:
        cursor = self.session.execute(statement)
        row = cursor.fetchone() if cursor.description else None
        return row and row[0]

    def until(self, condition: str) -> None:
        deadline = time.monotonic() + PATIENCE_S
        while not self.ask(condition):
            if time.monotonic() > deadline:
                sys.exit(f"retention: at {self.name}, this does not come true: {condition}")
            time.sleep(0.1)

    def url(self, port: int = PORT) -> str:
        return f"postgres://postgres@127.0.0.1:{port}/{self.name}"

    def size(self, history: str) -> int:
        """Returns the bytes of a stream, and of all of gundb's own tables."""
        statement = f"""SELECT sum(pg_total_relation_size(oid)) FROM pg_class
                         WHERE relkind = 'r'
                           AND (relnamespace = 'gundb'::regnamespace OR oid = '{history}'::regclass)"""
        return int(self.ask(statement))

    def track_stock(self, rows: int) -> None:
        self.ask(f"{TABLE}; INSERT INTO stock SELECT n, md5(n::text), n % 500, 0 FROM generate_series(1, {rows}) n")
        self.ask("SELECT gundb.track_table('stock')")

    def drop(self) -> None:
        self.session.close()
        subprocess.run(["dropdb", "--force", self.name], check=True)


def pass_days(days: int) -> None:
    with open(os.environ["GUNDB_MACHINE"], "r+b") as clock:
        (seconds,) = struct.unpack("q", clock.read(8))
        clock.seek(0)
        clock.write(struct.pack("q", seconds + days * 86_400))


def on_device() -> dict[str, str]:
    return {**os.environ, "LD_PRELOAD": str(HOME / "machine.so"), "GUNDB_STORE": str(HOME / "device")}


def device(*arguments: str, lines: str = "") -> str:
    return subprocess.check_output([PROGRAM, *arguments], input=lines, env=on_device(), text=True)


def report(title: str, value: float, rival: float, unit: str, bar: float) -> None:
    verdict = "met" if value / rival <= bar else "NOT MET"
    print(f"{title:62} {value:8.2f} {rival:8.2f} {unit:2} {value / rival:6.3f}  ≤ {bar}  {verdict}", flush=True)


def year() -> None:
    """A gateway and a device keep 30 days of readings, and a shop 30 days of a table. The hub is their keeper."""
    events, rows = int(30_000 * SCALE), int(10_000 * SCALE)
    hub, gateway, shop = Site("hub"), Site("gateway"), Site("shop")
    hub.ask("SELECT gundb.create_stream('readings')")
    hub.track_stock(rows)
    hub.ask("SELECT gundb.close_history('stock', '30 days'), gundb.set_retention('stock', '45 days')")
    for site, stream in ((gateway, "readings"), (shop, "stock")):
        site.ask(f"SELECT gundb.add_peer('hub', '{hub.url()}', pull => '{{{stream}}}')")
        site.until("SELECT gundb.sync_now('hub')")
        site.ask(f"SELECT gundb.set_retention('{stream}', '30 days', 'hub')")
    gateway.ask("SELECT gundb.create_stream('readings') WHERE to_regclass('readings') IS NULL")
    shop.ask(f"{TABLE}; SELECT gundb.track_table('stock')")
    code = hub.ask(f"SELECT gundb.invite('device', 'postgres://127.0.0.1:{PORT}/hub', pull => '{{readings}}')")
    device("join", code, "--keep", "readings=30d")
    own = ({"type": "Read", "key": f"probe-{n % 100}", "data": {"value": n / 7}} for n in range(events // 2))
    lines, sizes = "".join(json.dumps(event) + "\n" for event in own), {}
    for day in range(1, 366):
        pass_days(1)
        # The workers' timers do not know that a day has passed. Any definition wakes them.
        hub.ask("SELECT gundb.acknowledge()")
        for part in range(10):
            gateway.ask(READINGS.format(events // 20))
            (hub if part % 2 else shop).ask(f"{SELL} WHERE id % 3 = {(day + part) % 3}")
        device("append", "readings", "--lines", "-", lines=lines)
        device("sync", "--once")
        for site, history, stream, days in (
            (gateway, "readings", "readings", 35),
            (shop, "tracked.stock", "stock", 40),
        ):
            site.until("SELECT gundb.sync_now('hub')")
            if day > days:
                # A window cannot begin at a cut that lies within its last step.
                recent = f"since > now() - interval '{days} days' OR last_cut > now() - interval '34 days'"
                site.until(f"SELECT {recent} FROM gundb.retention WHERE stream = '{stream}'")
                site.until(f"SELECT ({OLD.format(history, stream)}) < 100")
            site.ask(f"VACUUM {history if day % 5 else ''}")
        store = (HOME / "device" / "gundb.redb").stat()
        used = (gateway.size("readings"), store.st_blocks * 512, shop.size("tracked.stock"), store.st_size)
        sizes[day] = [size / 1e6 for size in used]
        if day % 30 == 0:
            print(f"day {day}: {sizes[day]} MB", file=sys.stderr)
    if hub.ask("SELECT count(*) FROM readings") != 365 * events or hub.ask(ROWS) != shop.ask(ROWS):
        sys.exit("retention: the hub lacks events, or the tables differ")
    report(f"{events} events a day, PostgreSQL: day 365; day 60", sizes[365][0], sizes[60][0], "MB", 1.25)
    report("the same, edge node: on the disk", sizes[365][1], sizes[60][1], "MB", 1.25)
    report("the length of its file", sizes[365][3], sizes[60][3], "MB", 1.25)
    report(f"{rows} rows, {rows * 100} updates a month: month 12; month 4", sizes[360][2], sizes[120][2], "MB", 1.25)
    for site in (gateway, shop, hub):
        site.drop()
    shutil.rmtree(HOME / "device")


def joined(hub: Site, name: str, keeps_all: bool, breaks: list[int]) -> tuple[float, int]:
    """Returns the seconds and bytes until a new site has the table."""
    new, line = Site(name), Line(PORT, breaks=breaks)
    keep = "" if keeps_all else f"SELECT gundb.set_retention('stock', '90 days', '{hub.name}')"
    begun = time.monotonic()
    new.ask(f"{TABLE}; SELECT gundb.add_peer('{hub.name}', '{hub.url(line.port)}'); {keep}")
    new.until(f"SELECT gundb.sync_now('{hub.name}')")
    new.ask("SELECT gundb.track_table('stock')")
    result = time.monotonic() - begun, line.bytes
    if new.ask(ROWS) != hub.ask(ROWS) or line.breaks:
        sys.exit(f"retention: the table of {name} differs, or its line did not break")
    new.drop()
    line.close()
    hub.ask(f"SELECT gundb.retire_site('{name}')")
    return result


def join() -> None:
    hub, rows = Site("head"), int(100_000 * SCALE)
    hub.track_stock(rows)
    for turn in range(99):
        pass_days(100 if turn == 98 else 0)
        for first in range(0, rows, 100):
            hub.ask(f"{SELL} WHERE id BETWEEN {first + 1} AND {first + 100}")
        hub.ask("VACUUM stock")
    replay = joined(hub, "replay", True, [])
    hub.ask("SELECT gundb.close_history('stock', '90 days')")
    hub.until("SELECT count(*) > 0 FROM gundb.stream_cut WHERE purpose = 'rows'")
    pass_days(12)
    quick = joined(hub, "quick", False, [])
    broken = joined(hub, "broken", False, [quick[1] * part // 11 for part in range(1, 11)])
    for title, (seconds, count) in ((f"joining {rows} rows, {rows * 100} events", quick), ("with ten breaks", broken)):
        report(f"{title}: time; a replay", seconds, replay[0], "s", 0.05)
        report(f"{title}: bytes; a replay", count / 1e6, replay[1] / 1e6, "MB", 0.05)
    hub.drop()


def latencies(site: Site, script: str, start: str = "SELECT 1", is_done: str = "SELECT true") -> list[float]:
    """Returns the sorted milliseconds of four clients, from a statement on until a condition holds."""
    (HOME / "script").write_text(script)
    options = ["-n", "-M", "prepared", "-c", "4", "-T", "3", "--log", "--log-prefix=latency", "-f", "script"]
    found: list[float] = []
    while not found or not site.ask(is_done):
        with subprocess.Popen(["pgbench", *options, site.name], cwd=HOME, stdout=subprocess.DEVNULL):
            site.ask(start)
        (log,) = HOME.glob("latency.*")
        found += (int(line.split()[2]) / 1000 for line in log.read_text().splitlines())
        log.unlink()
    return sorted(found)


def latencies_by_http(port: int, token: str) -> list[float]:
    """Returns the sorted milliseconds of one client that appends for five seconds."""
    client, found, end = http.client.HTTPConnection("127.0.0.1", port), [], time.monotonic() + 5
    while (begun := time.monotonic()) < end:
        client.request("POST", "/v1/streams/readings/events", b'{"type": "Read"}', {"Authorization": f"Bearer {token}"})
        if b'"dot"' not in (answer := client.getresponse().read()):
            sys.exit(f"retention: the device answers {answer!r}")
        found.append((time.monotonic() - begun) * 1000)
    return sorted(found)


def edge_round() -> Round:
    device("init", "--name", "alone")
    device("stream", "create", "readings")
    old = (json.dumps({"type": "Read", "key": f"probe-{n % 100}", "data": {"value": n / 7}}) for n in range(40_000))
    device("append", "readings", "--lines", "-", lines="\n".join(old))
    token, oldest = device("grant", "add", "probe", "--application").strip(), device("read", "readings", "--limit", "1")
    pass_days(40)
    with socket.create_server(("127.0.0.1", 0)) as free:
        port = free.getsockname()[1]
    command = [PROGRAM, "run", "--http", f"127.0.0.1:{port}"]
    with subprocess.Popen(command, env=on_device(), stderr=subprocess.PIPE, text=True) as daemon:
        try:
            next(line for line in daemon.stderr or [] if f":{port}" in line)
            without = latencies_by_http(port, token)
            device("stream", "retain", "readings", "30d")
            device("stream", "approve-deletion", "readings")
            beside = latencies_by_http(port, token)
            if device("read", "readings", "--limit", "1") == oldest:
                sys.exit("retention: the device has dropped nothing")
        finally:
            daemon.kill()
    shutil.rmtree(HOME / "device")
    return beside, without


def report_latencies(name: str, rounds: list[Round]) -> None:
    p99, rival = (statistics.median(pair[at][len(pair[at]) * 99 // 100] for pair in rounds) for at in (0, 1))
    report(f"p99 of writes beside {name}; without", p99, rival, "ms", 1.2)
    report("the longest of them; the limit", max(beside[-1] for beside, _ in rounds), 300, "ms", 1)


def edge() -> None:
    report_latencies("dropping, edge node", [edge_round() for _ in range(5)])


def appends() -> None:
    rounds: dict[str, list[Round]] = {"dropping": [], "a cut": []}
    for _ in range(5):
        site = Site("alone")
        site.ask(f"SELECT gundb.create_stream('readings'); {READINGS.format(200_000)}")
        site.track_stock(5_000)
        for _ in range(8):
            site.ask(SELL)
        pass_days(40)
        append = "INSERT INTO readings (type, key) VALUES ('Read', 'new');"
        update = f"\\set id random(1, 5000)\n{SELL} WHERE id = :id;"
        for name, script, start, result in (
            ("dropping", append, "set_retention('readings', {})", "gundb.hole"),
            ("a cut", update, "close_history('stock', {})", "gundb.stream_cut WHERE purpose = 'rows'"),
        ):
            site.ask("CHECKPOINT")
            without = latencies(site, script)
            approve = "SELECT gundb.approve_deletion(stream) FROM gundb.retention WHERE keep IS NOT NULL"
            begin = "SELECT gundb." + start.format("'30 days'")
            beside = latencies(site, script, f"{begin}; {approve}", f"SELECT count(*) FROM {result}")
            site.ask("SELECT gundb." + start.format("NULL"))
            rounds[name].append((beside, without))
        site.drop()
    for name, figures in rounds.items():
        report_latencies(name, figures)


if __name__ == "__main__":
    parts = {"year": year, "join": join, "appends": appends, "edge": edge}
    for chosen in sys.argv[3:] or parts:
        parts[chosen]()
