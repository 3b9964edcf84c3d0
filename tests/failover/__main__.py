"""Writers at a hub, a shop and a device, while the hub switches and fails over. Nobody helps."""

import argparse
import contextlib
import itertools
import sys
import threading
import time
import uuid
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any

import psycopg
from load.bench import Bench, Figure, Lab, Server, until
from storm.production.world import ask

from failover.patroni import Hub

TABLES = """
CREATE SEQUENCE receipt_no;
CREATE TABLE counter (id int PRIMARY KEY, n int NOT NULL, paid int NOT NULL);
CREATE TABLE invoice (id serial PRIMARY KEY, marker uuid, no int, receipt int)"""
OPTIONS = '{"*": {"sequences": ["receipt_no"]}, "counter": {"series": ["n"], "sum": ["paid"]}}'
BILL = """
WITH c AS (UPDATE counter SET n = n + 1 RETURNING n)
INSERT INTO invoice (marker, no, receipt) SELECT %s, n, nextval('receipt_no') FROM c RETURNING id, receipt"""
BOOK = "UPDATE counter SET paid = paid + 1 FROM gundb.consume_next('book')"
ALARMS = "SELECT array_agg(code || ': ' || message) FROM gundb.problem WHERE status IN ('WARNING', 'CRITICAL')"
# A sequence loses 32 values in any failover, and a skip is larger by far.
SKIP_LEAST = 1000


class Writer(threading.Thread):
    """Repeats a piece of work at a database, and connects again after errors, as an application does."""

    def __init__(self, url: str, work: Callable[[psycopg.Connection[Any]], object], stop: threading.Event) -> None:
        super().__init__(daemon=True)
        self.url = url
        self.work = work
        self.stop = stop
        self.failure: Exception | None = None

    def run(self) -> None:
        while not self.stop.wait(0.2):
            try:
                with psycopg.connect(self.url, autocommit=True, connect_timeout=5) as connection:
                    while not self.stop.wait(0.1):
                        self.work(connection)
            except (psycopg.OperationalError, psycopg.errors.ReadOnlySqlTransaction):
                continue
            except (psycopg.Error, RuntimeError) as failure:
                self.failure = failure
                return


class Firm:
    def __init__(self, lab: Lab, hub: Hub) -> None:
        self.lab = lab
        self.hub = hub
        # The key and the receipt of each acknowledged invoice, by site and marker.
        self.billed: dict[str, dict[uuid.UUID, tuple[int, int]]] = {"hub": {}, "shop": {}}
        self.payments = 0
        self.seen: set[uuid.UUID] = set()

        until(lambda: self.at_hub("SELECT true"), "HAProxy leads to the primary")
        self.at_hub("CREATE EXTENSION gundb; SELECT gundb.set_site_name('hub')")
        self.at_hub(
            f"{TABLES}; INSERT INTO counter VALUES (1, 0, 0); SELECT gundb.track_schema(options => '{OPTIONS}')"
        )
        self.at_hub("SELECT gundb.create_stream('payments'); SELECT gundb.create_consumer('book', 'payments')")
        self.shop: Server = lab.site("shop", "gundb.reconnect_max=2")
        self.shop(TABLES)
        self.shop(f"SELECT gundb.join('{self.invite('shop')}')")
        self.shop.sync()
        self.shop("SELECT gundb.track_schema(begins => false)")
        self.shop.until("SELECT bool_and(keys_left > 0 AND first_key > 1) FROM gundb.key_block")
        self.shop.until("SELECT min_value > 1 FROM pg_sequences WHERE sequencename = 'receipt_no'")
        lab.gundb("till", "join", self.invite("till"))
        lab.daemon("till")

    def invite(self, name: str) -> str:
        return str(self.at_hub(f"SELECT gundb.invite('{name}', 'postgres://127.0.0.1:{self.hub.port}/postgres')"))

    def at_hub(self, sql: str) -> Any:
        """Returns the first value of the last statement; None while the hub is away."""
        with contextlib.suppress(psycopg.OperationalError), psycopg.connect(self.hub.url, autocommit=True) as hub:
            return next(iter(ask(hub, sql)), None)
        return None

    def bill(self, site: str, connection: psycopg.Connection[Any]) -> None:
        marker = uuid.uuid4()
        for key, receipt in connection.execute(BILL, [marker]):
            self.billed[site][marker] = key, receipt

    def pay_and_look(self, shop: psycopg.Connection[Any]) -> None:
        self.lab.gundb("till", "append", "payments", "Paid")
        shop.execute("INSERT INTO payments (type) VALUES ('Paid')")
        self.payments += 2
        self.seen.update(marker for (marker,) in shop.execute("SELECT marker FROM invoice"))
        time.sleep(0.5)

    @contextlib.contextmanager
    def writing(self) -> Iterator[None]:
        stop = threading.Event()
        writers = [
            Writer(self.hub.url, lambda hub: self.bill("hub", hub), stop),
            Writer(self.hub.url, lambda hub: hub.execute(BOOK), stop),
            Writer(self.shop.url, lambda shop: self.bill("shop", shop), stop),
            Writer(self.shop.url, self.pay_and_look, stop),
        ]
        for writer in writers:
            writer.start()
        try:
            yield
        finally:
            stop.set()
        for writer in writers:
            writer.join()
            if writer.failure:
                raise writer.failure

    def await_bills(self, count: int) -> uuid.UUID:
        """Waits until the hub has written more invoices. Returns the marker of the last."""
        wanted = len(self.billed["hub"]) + count
        until(lambda: len(self.billed["hub"]) >= wanted, "the hub writes")
        return list(self.billed["hub"])[-1]

    def await_exchange(self) -> None:
        """Waits until the shop has a new invoice of the hub."""
        marker = self.await_bills(5)
        until(lambda: marker in self.seen, "the shop hears from the hub")

    def judge(self, kills: int) -> Iterator[Figure]:
        until(lambda: self.at_hub("SELECT count(*) FROM payments") == self.payments, "the hub has all payments", 0.5)
        while self.at_hub(f"WITH booked AS ({BOOK} RETURNING 1) SELECT count(*) FROM booked"):
            pass
        self.shop.sync()
        invoices = "SELECT json_agg(json_build_array(marker, id, no, receipt) ORDER BY id) FROM invoice"
        rows = self.at_hub(invoices)
        shown = {uuid.UUID(marker) for marker, *_ in rows}
        billed = [*self.billed["hub"].values(), *self.billed["shop"].values()]
        receipts = [receipt for _, receipt in self.billed["hub"].values()]
        skips = sum(after - before > SKIP_LEAST for before, after in itertools.pairwise(receipts))
        is_synchronous = self.hub.is_synchronous

        def repeats(values: list[int]) -> int:
            return len(values) - len(set(values))

        yield Figure("invoices", len(rows))
        yield Figure(
            "invoices that the shop has seen or written, and that are lost",
            len((self.seen | set(self.billed["shop"])) - shown),
            0,
        )
        lost = len(set(self.billed["hub"]) - shown)
        yield Figure(
            "invoices that only the hub had, and that are lost",
            lost,
            0 if is_synchronous else None,
            None if is_synchronous else 1,
        )
        yield Figure("sites whose invoices differ from the hub's", int(rows != self.shop(invoices)), 0)
        yield Figure(
            "keys and receipts that were given twice", sum(repeats([one[at] for one in billed]) for at in (0, 1)), 0
        )
        yield Figure("numbers of the series that are on two invoices", repeats([no for _, _, no, _ in rows]), 0)
        yield Figure("payments", self.payments)
        yield Figure("payments booked twice or never", abs(self.shop("SELECT paid FROM counter") - self.payments), 0)
        yield Figure("skips of the hub's receipts", skips, 0 if is_synchronous else kills)
        alarms = [*(self.at_hub(ALARMS) or ()), *(self.shop(ALARMS) or ())]
        yield Figure("warnings of health" + "".join(f"; {alarm}" for alarm in alarms), len(alarms), 0)


def scenario(bench: Bench, is_synchronous: bool, rounds: int) -> Iterator[Figure]:
    with bench.lab() as lab:
        try:
            hub = Hub(lab, bench.home, is_synchronous)
            firm = Firm(lab, hub)
            with firm.writing():
                for number in range(1, rounds + 1):
                    print(f"round {number} of {rounds}", file=sys.stderr, flush=True)
                    firm.await_exchange()
                    hub.switch_over()
                    firm.await_exchange()
                    hub.fail_over(lambda: firm.await_bills(10))
                hub.await_pair()
                firm.await_exchange()
            yield from firm.judge(rounds)
        except BaseException:
            for log in sorted(lab.directory.glob("hub_*.log")):
                print(log.name, *log.read_text(errors="replace").splitlines()[-40:], sep="\n", file=sys.stderr)
            raise


def main() -> int:
    parser = argparse.ArgumentParser("tests/patroni.sh", description=__doc__)
    parser.add_argument("rounds", type=int)
    parser.add_argument("--home", type=Path, required=True, help=argparse.SUPPRESS)
    parser.add_argument("--program", type=Path, required=True, help=argparse.SUPPRESS)
    arguments = parser.parse_args()
    bench = Bench(arguments.home, arguments.program.resolve(), is_full=True)
    has_failed = False
    for mode, is_synchronous in (("synchronous_mode", True), ("gundb.standby_slots", False)):
        figures = list(scenario(bench, is_synchronous, arguments.rounds))
        print(f"| {arguments.rounds} switchovers and kills each, with {mode} | figure | target | |\n|---|--:|--:|---|")
        print(*figures, sep="\n", flush=True)
        has_failed |= not all(figure.is_met for figure in figures)
    return int(has_failed)


sys.exit(main())
