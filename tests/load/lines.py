"""Lines that break, and lines on which each byte costs."""

import json
import random
import socket
import time
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor

from load.bench import Bench, Figure, Lab, Server, until
from storm.line import Line

# Text that takes 64 bytes on the line, and the bytes of a whole event with it.
NOISE = "encode(sha512(n::text::bytea), 'hex')"
EVENT_BYTES = 110
APPEND = f"INSERT INTO notes (type, data) SELECT 'Noted', jsonb_build_object('text', {NOISE}) FROM generate_series"
HOW_FAR = "SELECT message FROM gundb.check_health('transfers')"

Way = Callable[[Lab, int, int | None], Line]


def restart_midway(line: Line, events: int, *ends: Server) -> None:
    """Restarts each end, once more than half has crossed a line that breaks often."""
    if line.limit and line.limit < events * EVENT_BYTES / 5:
        until(lambda: line.bytes > events * EVENT_BYTES * 0.6, "most has crossed", 0.005)
        for end in ends:
            end.restart()


def first_rows(lab: Lab, events: int, limit: int | None) -> Line:
    hub, shop = lab.site("hub"), lab.site("shop")
    for site in (hub, shop):
        site("CREATE TABLE item (id int PRIMARY KEY, name text)")
    hub(f"INSERT INTO item SELECT n, {NOISE} FROM generate_series(1, {events}) n")
    hub("SELECT gundb.track_schema('public')")
    shop.dial(hub, line := lab.line(hub.socket, limit))
    shop("SELECT gundb.track_schema('public', begins => false)")
    restart_midway(line, events, shop, hub)
    shop.until(f"SELECT count(*) = {events} FROM item")
    return line


def backlog(lab: Lab, events: int, limit: int | None) -> Line:
    hub, shop = lab.site("hub"), lab.site("shop")
    shop("SELECT gundb.create_stream('notes')")
    shop.repeat(events // 10, f"{APPEND}(i * 10, i * 10 + 9) n")
    shop.dial(hub, line := lab.line(hub.socket, limit))
    shop.sync()
    hub.until(f"SELECT count(*) = {events} FROM notes")
    for site in (hub, shop):
        site.until("SELECT count(*) = 0 FROM gundb.transfer")
    return line


def import_into(lab: Lab, store: str, events: int, text_bytes: int = 64) -> None:
    noise = random.Random(1)
    lines = (json.dumps({"type": "Noted", "data": {"text": noise.randbytes(text_bytes).hex()}}) for _ in range(events))
    lab.gundb(store, "append", "notes", "--lines", "-", "--batch", str(events), text="\n".join(lines))


def hub_and_till(lab: Lab, limit: int | None) -> tuple[Server, Line]:
    hub = lab.site("hub")
    hub("SELECT gundb.create_stream('notes')")
    line = lab.line(hub.socket, limit)
    lab.gundb("till", "join", hub(f"SELECT gundb.invite('till', 'postgres://127.0.0.1:{line.port}/postgres')"))
    return hub, line


def import_at_device(lab: Lab, events: int, limit: int | None) -> Line:
    hub, line = hub_and_till(lab, limit)
    import_into(lab, "till", events)
    daemon = lab.daemon("till")
    restart_midway(line, events, hub)
    daemon.kill()
    daemon.wait()
    lab.gundb("till", "sync", "--once", "--timeout", "600")
    hub.until(f"SELECT count(*) = {events} FROM notes")
    return line


def transaction_for_device(lab: Lab, events: int, limit: int | None) -> Line:
    hub, line = hub_and_till(lab, limit)
    hub(f"{APPEND}(1, {events}) n")
    daemon = lab.daemon("till")
    restart_midway(line, events)
    daemon.kill()
    daemon.wait()
    lab.gundb("till", "sync", "--once", "--timeout", "600")
    assert lab.gundb("till", "--json", "read", "notes").count("Noted") == events
    return line


def through_gateway(lab: Lab, events: int, limit: int | None) -> Line:
    office = lab.site("office")
    with socket.create_server(("127.0.0.1", 0)) as free:
        port = free.getsockname()[1]
        line = lab.line(port, limit)
        lab.gundb("ship", "init", "--name", "ship")
        lab.gundb("ship", "stream", "create", "notes")
        code = lab.gundb("ship", "invite", "office", "--address", f"grpc://127.0.0.1:{line.port}")
        import_into(lab, "ship", events // 2)
        with (lab.directory / "ship/gundb.toml").open("a") as configuration:
            configuration.write(f'[listen]\naddress = "127.0.0.1:{port}"\n')
    lab.daemon("ship")
    office("SELECT gundb.create_stream('notes')")
    office(f"{APPEND}(1, {events // 2}) n")
    office(f"SELECT gundb.join('{code.strip()}')")
    lab.daemon(office.url)
    office.sync()
    office.until(f"SELECT count(*) = {events} FROM notes")
    assert lab.gundb("ship", "--json", "read", "notes").count("Noted") == events
    return line


WAYS: dict[str, Way] = {
    "first rows": first_rows,
    "a backlog": backlog,
    "an import at a device": import_at_device,
    "one transaction for a device": transaction_for_device,
    "both ways through a gateway": through_gateway,
}


def breaking(bench: Bench) -> Iterator[Figure]:
    targets = {100_000: 2.0, 600_000: 1.3} if bench.is_full else {100_000: 2.0}

    def carried(way: Way, limit: int | None) -> int:
        with bench.lab() as lab:
            return way(lab, bench.size(8_000, 96_000), limit).bytes

    # Most of the time passes between two connections.
    with ThreadPoolExecutor(5) as pool:
        runs = {(way, limit): pool.submit(carried, way, limit) for limit in (*targets, None) for way in WAYS.values()}
        for name, way in WAYS.items():
            sound = runs[way, None].result()
            for limit, most in targets.items():
                title = f"{name}, {sound / 1e6:.1f} MB, a break every {limit // 1000} kB: bytes ÷ a sound line's"
                yield Figure(title, runs[way, limit].result() / sound, most)


def standstill(bench: Bench) -> Iterator[Figure]:
    """One event is more than a connection carries."""
    with bench.lab() as lab:
        hub, line = hub_and_till(lab, 50_000)
        import_into(lab, "till", 1, 100_000)
        for _ in range(5):
            before = line.connections
            daemon = lab.daemon("till")
            until(lambda: line.connections > before + 1, "the till has called again")  # noqa: B023
            daemon.kill()
            daemon.wait()

        def warnings() -> int:
            at_till = 'transfer to \\"hub\\" has made no progress' in lab.gundb(
                "till", "--json", "health", may_fail=True
            )
            return at_till + ('transfer from "till" has made no progress' in hub(HOW_FAR))

        yield Figure("ends whose health names a transfer that makes no progress", warnings(), least=2)
        line.limit = None
        lab.gundb("till", "sync", "--once")
        yield Figure("… once it has arrived", warnings(), 0)


def leftovers(bench: Bench) -> Iterator[Figure]:
    """A transaction sticks at an event that is too large for the line. No session will finish it."""
    stuck = f"""{APPEND}(1, 8000) n; INSERT INTO notes (type, data)
                SELECT 'Noted', jsonb_build_object('text', string_agg({NOISE}, '')) FROM generate_series(1, 20000) n"""
    left = "SELECT (SELECT count(*) FROM gundb.inbox) + (SELECT count(*) FROM gundb.transfer)"
    for is_retired in (False, True):
        with bench.lab() as lab:
            hub, shop = lab.site("hub"), lab.site("shop", "gundb.forget_after=0")
            hub("SELECT gundb.create_stream('notes'), gundb.append('notes', 'Noted', key => 'k')")
            shop.dial(hub, lab.line(hub.socket, 600_000))
            shop.sync()
            hub(stuck)
            shop.until("SELECT count(*) > 0 FROM gundb.inbox")
            shop("SELECT gundb.pause_peer('hub')")
            shop("SELECT gundb.forget('notes', 'k')")
            own = "SELECT state || ': ' || coalesce(reason, '') FROM gundb.forgotten WHERE site = 'shop'"
            shop.until(f"SELECT ({own}) ~ '^hidden: .* partly arrived'")
            if is_retired:
                shop("SELECT gundb.retire_site('hub')")
            else:
                shop(f"SELECT gundb.add_peer('detour', '{hub.url}')")
                shop.until("SELECT count(*) > 1 FROM notes")
            shop.until(f"{left} = 0")
            shop.until(f"SELECT ({own}) ~ '^destroyed'")
            why = "its sender is retired" if is_retired else "it has come another way"
            yield Figure(f"parts of a transaction that are left when {why}", shop(left), 0)


def gathering(bench: Bench) -> Iterator[Figure]:
    changes = bench.size(30, 150)

    def cost(seconds: int, is_pushed: bool) -> float:
        with bench.lab() as lab:
            a, b = lab.sharing("CREATE TABLE gauge (id int PRIMARY KEY, level int)", "INSERT INTO gauge VALUES (1, 0)")
            b("SELECT gundb.drop_peer('a')")
            b.dial(a, line := lab.line(a.socket), json.dumps({"gather": seconds}))
            b.sync()
            writer, reader = (b, a) if is_pushed else (a, b)
            before = line.bytes
            for _ in range(changes):
                writer("UPDATE gauge SET level = level + 1")
                time.sleep(0.2)
            reader.until(f"SELECT level = {changes} FROM gauge")
            carried = line.bytes - before
            b("SELECT gundb.alter_peer('a', options => '{\"gather\": 60}')")
            b.sync()
            for wait in ("wait_for", "wait_for_flush"):
                for _ in range(3):
                    b("UPDATE gauge SET level = level + 1; SELECT pg_sleep(0.1)")
                assert b(f"SELECT gundb.{wait}(gundb.site_clock(), 'a', '30 s')")
            return carried / changes

    with ThreadPoolExecutor(4) as pool:
        runs = [[pool.submit(cost, seconds, is_pushed) for seconds in (0, 5)] for is_pushed in (True, False)]
    for who, (alone, gathered) in zip(("dialling", "answering"), runs, strict=True):
        title = f"five changes a second at the {who} site: bytes of each"
        yield Figure(title, alone.result())
        yield Figure("… with `gather` = 5", gathered.result(), round(alone.result() * 0.6))
