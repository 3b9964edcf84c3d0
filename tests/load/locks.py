"""Transfers that arrive while the application has locked their rows."""

from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from threading import Event

from load.bench import Bench, Figure
from storm.production.world import ask

TABLES = """
CREATE TABLE cash (id int PRIMARY KEY, amount int NOT NULL); CREATE TABLE safe (LIKE cash INCLUDING ALL)"""
ROWS = "INSERT INTO cash VALUES (1, 0), (2, 0); INSERT INTO safe TABLE cash"
SUMS = '{"cash": {"sum": ["amount"]}, "safe": {"sum": ["amount"]}}'
TRANSFER = "UPDATE cash SET amount = amount - 1; UPDATE safe SET amount = amount + 1"
TOTAL = "SELECT (SELECT sum(amount) FROM cash) + (SELECT sum(amount) FROM safe)"
DEFERRED_TRIGGER = """
CREATE SCHEMA audit CREATE TABLE seen (id int);
CREATE FUNCTION note() RETURNS trigger LANGUAGE plpgsql
    AS 'BEGIN INSERT INTO audit.seen VALUES (NEW.id); RETURN NULL; END';
CREATE CONSTRAINT TRIGGER note AFTER UPDATE ON safe INITIALLY DEFERRED FOR EACH ROW EXECUTE FUNCTION note();
ALTER TABLE safe ENABLE REPLICA TRIGGER note"""
WORKER_WAITS = "SELECT wait_event_type = 'Lock' FROM pg_stat_activity WHERE backend_type = 'gundb worker'"

# The application takes the first lock before the transfer arrives, and the second while the transfer waits.
ORDERS = [
    ("UPDATE cash SET id = id", "UPDATE safe SET id = id"),
    ("UPDATE safe SET id = id", "UPDATE cash SET id = id"),
    ("SELECT 1 FROM cash WHERE id = 2 FOR UPDATE", "SELECT 1 FROM cash, safe FOR UPDATE"),
    ("SELECT 1 FROM safe WHERE id = 1 FOR SHARE", "LOCK cash"),
    ("LOCK cash IN SHARE MODE", "UPDATE safe SET id = id"),
]


def busy_rows(bench: Bench) -> Iterator[Figure]:
    with bench.lab() as lab:
        a, b = lab.sharing(TABLES, ROWS, SUMS)

        def set_budget(budget: str) -> None:
            b(f"ALTER SYSTEM SET gundb.row_wait = '{budget}'")
            b.restart()

        def has_arrived() -> str:
            return f"SELECT min(amount) = {a('SELECT min(amount) FROM safe')} FROM safe"

        # A machine that is busy with other tests may stretch any lock beyond the default.
        set_budget("30s")
        application = lab.machines.connect(b.port)
        halves = 0
        for first, second in ORDERS:
            ask(application, f"BEGIN; {first}")
            a(TRANSFER)
            b.until(WORKER_WAITS)
            halves += ask(application, f"{second}; {TOTAL}") != [0]
            ask(application, "COMMIT")
            b.until(has_arrived())
        yield Figure("transfers that show in part, when the application locks in another order", halves, 0)

        halves = 0
        script = "BEGIN;\nUPDATE safe SET id = id WHERE id = 2;\nSELECT pg_sleep(0.02);\nCOMMIT;"
        with ThreadPoolExecutor() as pool:
            clients = pool.submit(b.pgbench, "--no-vacuum", "--client=3", "--time=4", script=script)
            while not clients.done():
                a(TRANSFER)
                halves += b(f"{TOTAL} FROM pg_sleep(0.05)") != 0
            clients.result()
        yield Figure("… when three clients take turns at one row", halves, 0)

        b.until(has_arrived())
        stop = Event()

        def share(time: float) -> None:
            session = lab.machines.connect(b.port)
            while not stop.is_set():
                ask(session, f"SELECT 1 FROM safe WHERE id = 2 FOR SHARE; SELECT pg_sleep({time})")

        with ThreadPoolExecutor() as pool:
            sharers = [pool.submit(share, time) for time in (0.07, 0.09, 0.11, 0.13)]
            try:
                b.until("SELECT count(*) > 2 FROM pg_stat_activity WHERE wait_event = 'PgSleep'")
                a(TRANSFER)
                b.until(has_arrived() + " WHERE id = 1")
                halves = b(TOTAL) != 0
            finally:
                stop.set()
            for one in sharers:
                one.result()
        yield Figure("… when shared locks overlap without a gap", halves, 0)

        b(DEFERRED_TRIGGER)
        a(TRANSFER)
        b.until(has_arrived())
        yield Figure("arriving rows that a deferred trigger has missed", 2 - b("SELECT count(*) FROM audit.seen"), 0)

        set_budget("300ms")
        application = lab.machines.connect(b.port)
        ask(application, "BEGIN; SELECT 1 FROM safe WHERE id = 1 FOR UPDATE")
        for _ in range(3):
            a(TRANSFER)
            b.until(has_arrived() + " WHERE id = 2")
        assert b("SELECT count(*) FROM gundb.pending WHERE key = '1'") == 1
        ask(application, "UPDATE safe SET amount = amount + 7 WHERE id = 1; COMMIT")
        b.until("SELECT count(*) = 0 FROM gundb.pending")
        yield Figure("error of the total after a lock has outlasted the budget", abs(b(TOTAL) - 7), 0)
