"""The steps of a life. The oracles are lists that are kept outside the servers, and PostgreSQL's own queries."""

from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from dataclasses import replace
from enum import Enum
from pathlib import Path
from typing import Any
from uuid import UUID

import psycopg

from storm.dice import Dice
from storm.line import Line
from storm.production.life import DEFAULT_PRIVILEGES, Life, draw_life
from storm.production.machines import BRANCH, HUB, POOL, STANDBY, Machines
from storm.server import TIMEOUT, holds_within, run_program, wait_until
from storm.verdict import Finding
from storm.world import Equipment, Options, World


class Fault(Enum):
    LOST = "confirmed event that is lost"
    FALSE_EQUAL = "equal or in sync, although the sites differ"
    WRONG_ANSWER = "wrong answer beside a rewrite"
    TORN = "part of a transaction"
    EXPOSED = "privilege that depends on the database's defaults"
    LEFT_SETTING = "setting left on a pooled connection"


NO_CONNECTION = "08003"
BULK_ROWS = 200

SETUP = """
CREATE EXTENSION gundb; SELECT gundb.set_site_name('{name}'), gundb.create_stream('sales');
CREATE TABLE item (id uuid PRIMARY KEY, at timestamptz, span interval, raw bytea, share float8, tags text[]);
GRANT ALL ON sales, item TO app"""
APPEND = "SELECT duplicate FROM gundb.append('sales', 'Sold', key => 'k', id => '{id}')"
INSERT = """
INSERT INTO item VALUES ('{id}', now(), make_interval(days => -1, hours => 2), uuid_send('{id}'), random(),
                         ARRAY[NULL, 'NULL', chr(92)])"""
ITEMS = "SELECT encode(record_send(item), 'hex') FROM item ORDER BY id"
PRIVILEGES = """
SELECT concat(oid::regprocedure) FROM pg_proc
 WHERE pronamespace = 'gundb'::regnamespace AND has_function_privilege('app', oid, 'EXECUTE')
 UNION ALL
SELECT concat(relname, ' ', p) FROM pg_class, unnest('{SELECT,INSERT,UPDATE,DELETE}'::text[]) p
 WHERE relnamespace IN ('gundb'::regnamespace, 'tracked'::regnamespace) AND has_table_privilege('app', oid, p)
 UNION ALL
SELECT nspname::text FROM pg_namespace
 WHERE nspname IN ('gundb', 'tracked') AND has_schema_privilege('app', oid, 'CREATE')
"""
SETTINGS = "SELECT name || '=' || setting FROM pg_settings WHERE name <> 'application_name'"
# Queries that count the events of a table of the hub's.
READERS = {
    "sales": [
        "SELECT count(*) FROM gundb.history('sales', 'k')",
        "SELECT gundb.version('sales', 'k')",
        "SELECT count(*) FROM gundb.read('sales', max => 10000)",
    ],
    "tracked.item": ["SELECT count(*) FROM gundb.view_at(NULL::item)"],
}


def ask(connection: psycopg.Connection[Any], sql: str) -> list[Any]:
    """Returns the first column of the last statement's rows."""
    cursor = connection.execute(sql.encode())
    while cursor.nextset():
        pass
    return [row[0] for row in cursor] if cursor.description else []


def has_whole(site: psycopg.Connection[Any], condition: str, rows: int) -> bool:
    """Returns whether a site shows the items that one transaction has written. It must show all or none."""
    [count] = ask(site, f"SELECT count(*) FROM item WHERE {condition}")
    if count not in (0, rows):
        raise Finding(Fault.TORN, f"{count} of {rows} rows with {condition}")
    return bool(count)


class ProductionWorld(World[Life]):
    """Random lives of a hub with a standby, a pool, rewrites and odd settings. Fails if any life has a fault."""

    supported = ("shrink",)
    verdicts = tuple(Fault)

    @staticmethod
    def draw(seed: int, options: Options) -> Life:
        return draw_life(seed)

    def __init__(self, life: Life, equipment: Equipment, directory: Path) -> None:
        super().__init__(life, equipment, directory)
        self.machines = Machines(equipment.home / str(life.version), directory)
        self.line = Line(directory / f".s.PGSQL.{HUB}", life.line_limit)
        self.has_standby = life.has_standby
        # Ids of all sales, of those of the branch, and of those that the hub has promised to keep.
        self.written: set[UUID] = set()
        self.of_branch: set[UUID] = set()
        self.confirmed: set[UUID] = set()

    def run(self) -> None:
        self.begin()
        for action, dice in self.life.steps:
            self.story.append(action)
            self.counts[action] += 1
            getattr(self, action)(dice)
        self.end_outage()
        self.sync()
        if lost := self.written - self.sales_at_hub():
            raise Finding(Fault.LOST, f"in the end the hub lacks {len(lost)} of {len(self.written)} sales")
        wait_until(lambda: ask(self.hub, ITEMS) == ask(self.branch, ITEMS), "the tracked table is the same")
        hub, branch = ({one.replace('"', "") for one in ask(site, PRIVILEGES)} for site in (self.hub, self.branch))
        if hub != branch:
            raise Finding(Fault.EXPOSED, ", ".join(sorted(hub ^ branch)))
        unknown = "SELECT message FROM gundb.health WHERE status = 'UNKNOWN' AND message LIKE 'Cannot be checked%'"
        wait_until(lambda: not ask(self.hub, unknown), "all checks of health run")

    def explain(self) -> Iterator[str]:
        yield f"-- in {replace(self.life, steps=())}"
        yield from ask(self.machines.connect(HUB), "SELECT p::text FROM gundb.pending p LIMIT 3")

    def end(self) -> list[str]:
        self.line.close()
        log = self.machines.end()
        self.story += log[-15:]
        self.counts["confirmed events"] = len(self.confirmed)
        return log

    def begin(self) -> None:
        machines = self.machines
        for name, port in (("hub", HUB), ("branch", BRANCH)):
            machines.create(name)
            machines.start_server(name, port, *["synchronous_standby_names=*"] * (self.has_standby and port == HUB))
        if self.has_standby:
            (machines.create("standby") / "standby.signal").touch(0o666)
            self.end_outage()
        self.branch = machines.connect(BRANCH)
        first = machines.connect(HUB)
        for site in (first, self.branch):
            ask(site, "CREATE ROLE app LOGIN")
        for default in DEFAULT_PRIVILEGES[self.life.default_privileges]:
            ask(first, f"ALTER DEFAULT PRIVILEGES {default}")
        for setting in (*self.life.settings, f"statement_timeout = '{TIMEOUT}s'"):
            ask(first, f"ALTER DATABASE postgres SET {setting}")
        self.connect()
        ask(self.hub, SETUP.format(name="hub") + "; SELECT gundb.grant_peer('postgres', accept => 'any')")
        ask(self.branch, SETUP.format(name="branch") + "; SELECT gundb.track_table('item')")
        ask(self.branch, f"SELECT gundb.add_peer('hub', 'postgres://postgres@127.0.0.1:{self.line.port}/postgres')")
        self.sync()
        ask(self.hub, "SELECT gundb.track_table('item')")
        if self.life.has_retention:
            ask(self.branch, "SELECT gundb.set_retention('sales', '1 s', kept_by => 'hub')")

    def connect(self) -> None:
        self.hub = self.machines.connect(HUB)
        if self.life.has_pool:
            self.machines.start_pool()
        self.app = self.machines.connect(POOL if self.life.has_pool else HUB, "app")

    @property
    def is_in_outage(self) -> bool:
        return self.has_standby and STANDBY not in self.machines.running

    def end_outage(self) -> None:
        if self.is_in_outage:
            self.machines.start_server("standby", STANDBY, f"primary_conninfo={self.machines.url(HUB)}")

    def sales_at_hub(self) -> set[UUID]:
        return set(ask(self.hub, "SELECT id FROM sales"))

    def sync(self) -> None:
        wait_until(lambda: ask(self.branch, "SELECT gundb.sync_now('hub', '2 s')")[0], "the sites are in sync")

    def sell(self, site: psycopg.Connection[Any]) -> UUID:
        sale = UUID(int=len(self.written) + 1)
        ask(site, f"{APPEND};{INSERT}".format(id=sale))
        self.written.add(sale)
        (self.of_branch if site is self.branch else self.confirmed).add(sale)
        return sale

    def write(self, dice: Dice) -> None:
        # Without its standby, the hub confirms no commit.
        self.sell(self.branch if self.is_in_outage or dice.chance("branch", 50) else self.app)

    def bulk(self, dice: Dice) -> None:
        """One transaction that is larger than a breaking line carries at a time."""
        self.end_outage()
        writer, reader = dice.shuffled("sites", [self.hub, self.branch])
        tags = f"ARRAY['bulk {len(self.story)}']"
        noise = "SELECT string_agg(sha512(uuid_send(gen_random_uuid())), '') FROM generate_series(n, n + 15)"
        rows = f"SELECT gen_random_uuid(), {tags}, ({noise}) FROM generate_series(1, {BULK_ROWS}) n"
        ask(writer, f"INSERT INTO item (id, tags, raw) {rows}")
        wait_until(lambda: has_whole(reader, f"tags = {tags}", BULK_ROWS), "the large transaction has arrived")

    def busy(self, dice: Dice) -> None:
        """A change of two rows arrives while the application locks first one of them, then the other."""
        self.end_outage()
        one, other = dice.shuffled("rows", [self.sell(self.branch), self.sell(self.branch)])
        self.sync()
        both, lock = f"id IN ('{one}', '{other}')", "SELECT id FROM item WHERE id = '{}' FOR UPDATE"
        ask(self.app, f"BEGIN; {lock.format(one)}")
        ask(self.branch, f"UPDATE item SET share = 2 WHERE {both}")
        holds_within(lambda: has_whole(self.hub, f"{both} AND share = 2", 2), 0.05 + dice.below("time", 40) / 100)
        ask(self.app, f"{lock.format(other)}; COMMIT")
        wait_until(lambda: has_whole(self.hub, f"{both} AND share = 2", 2), "the busy rows have changed")

    def flush(self, dice: Dice) -> None:
        self.sell(self.branch)
        [clock] = ask(self.branch, "SELECT gundb.site_clock()::text")
        site, peer = dice.pick("site", [(self.branch, "'hub'"), (self.hub, "NULL")])
        wait = f"SELECT gundb.wait_for_flush('{clock}', {peer}, '700 ms')"
        if not self.is_in_outage:
            wait_until(lambda: ask(site, wait)[0], "wait_for_flush is true")
        elif not ask(site, wait)[0]:
            return
        self.confirmed |= self.of_branch

    def repeat(self, _: Dice) -> None:
        """A till that has had no answer from the branch sends its sale to the hub."""
        sale = self.sell(self.branch)
        if not holds_within(lambda: sale in self.sales_at_hub(), 1):
            return
        limit = "SET LOCAL statement_timeout = '300ms';" * self.is_in_outage
        try:
            ask(self.app, limit + APPEND.format(id=sale))
        except psycopg.errors.QueryCanceled:
            if not self.is_in_outage:
                raise
        else:
            self.confirmed.add(sale)

    def outage(self, _: Dice) -> None:
        self.machines.stop(STANDBY)

    def standby(self, dice: Dice) -> None:
        if self.is_in_outage:
            self.end_outage()
        else:
            self.outage(dice)

    def wait(self, _: Dice) -> None:
        """Gives the branch the time to drop sales that the standby lacks."""
        first, *_rest = (self.sell(self.branch) for _ in range(5))
        if self.life.has_retention:
            holds_within(lambda: first not in ask(self.branch, "SELECT id FROM sales"), 5)

    def failover(self, _: Dice) -> None:
        # The branch would send again what the hub has lost.
        ask(self.branch, "SELECT gundb.pause_peer('hub')")
        for port in (HUB, POOL, STANDBY):
            self.machines.stop(port)
        self.has_standby = False
        self.machines.start_server("standby", HUB)
        ask(self.machines.connect(HUB), "SELECT pg_promote()")
        self.connect()
        dropped = self.of_branch - set(ask(self.branch, "SELECT id FROM sales"))
        if lost := (self.confirmed | dropped) - self.sales_at_hub():
            raise Finding(
                Fault.LOST, f"the promoted standby lacks {len(lost)} sales; {len(lost & dropped)} were dropped"
            )
        ask(self.branch, "SELECT gundb.resume_peer('hub')")

        def takes_writes() -> bool:
            try:
                self.sell(self.app)
            except psycopg.errors.SerializationFailure:
                return False
            return True

        wait_until(takes_writes, "the promoted hub takes writes")

    def rewrite(self, dice: Dice) -> None:
        """Rewrites a stream or a history while a reader and the branch, which lacks a sale, wait for it."""
        self.end_outage()
        table = dice.pick("table", list(READERS))
        ask(self.branch, "SELECT gundb.pause_peer('hub')")
        self.sell(self.app)
        change = f"ALTER TABLE {table} ADD size int GENERATED ALWAYS AS (length(type)) STORED"
        [count] = ask(self.hub, f"BEGIN; {change}; ALTER TABLE {table} DROP size; SELECT count(*) FROM {table}")
        reader = dice.pick("reader", READERS[table])
        with ThreadPoolExecutor() as pool, self.machines.connect(HUB) as session:
            answer = pool.submit(ask, session, reader)
            ask(self.branch, "SELECT gundb.resume_peer('hub')")
            holds_within(lambda: len(ask(self.hub, "SELECT pid FROM pg_locks WHERE NOT granted")) > 1, 0.5)
            ask(self.hub, "COMMIT")
            if not isinstance(answer.exception(), psycopg.errors.SerializationFailure) and answer.result()[0] < count:
                raise Finding(Fault.WRONG_ANSWER, f"{reader} gave {answer.result()[0]} of {count}")
        self.compare(dice)

    def repack(self, dice: Dice) -> None:
        """Rewrites a table beside the application: by pg_repack where the server has it, else by VACUUM FULL."""
        self.end_outage()
        table = dice.pick("table", list(READERS))
        tools = self.machines.template / "tree/bin"
        command = [str(tools / "vacuumdb"), "--full"]
        if (tools / "pg_repack").exists():
            ask(self.hub, "CREATE EXTENSION IF NOT EXISTS pg_repack")
            # pg_repack itself needs the usual syntax.
            usual = "PGOPTIONS=-c quote_all_identifiers=off -c standard_conforming_strings=on"
            command = ["env", usual, str(tools / "pg_repack")]
        where = [f"--host={self.machines.directory}", f"--port={HUB}", "--username=postgres", "--dbname=postgres"]
        with ThreadPoolExecutor() as pool:
            done = pool.submit(run_program, [*command, *where, f"--table={table}"])
            while not holds_within(done.done, 0.02):
                self.sell(self.app)
            done.result()

    def compare(self, _: Dice) -> None:
        if self.is_in_outage:
            return
        self.sync()
        for table in ["tracked.item"] if self.life.has_retention else READERS:
            hub, branch = (set(ask(site, f"SELECT id FROM {table}")) for site in (self.hub, self.branch))
            if hub != branch:
                raise Finding(Fault.FALSE_EQUAL, f"sync_now is true; {table} has {len(hub)} and {len(branch)} events")
        # This sale may still be on its way. The answer must then count it as only there.
        self.sell(self.app)
        try:
            rows = ask(self.branch, "SELECT to_json(c) FROM gundb.compare('hub') c")
        except psycopg.OperationalError as error:
            # Retention ends the run, and with it the session; so does a break of the line.
            if error.sqlstate != NO_CONNECTION or not (self.life.has_retention or self.life.line_limit):
                raise
            return
        for table in ["tracked.item"] if self.life.has_retention else READERS:
            [row] = (row for row in rows if row["name"] == table.removeprefix("tracked."))
            [there], [here] = (ask(site, f"SELECT count(*) FROM {table}") for site in (self.hub, self.branch))
            if row["result"] != "equal" or row["common"] > here or row["common"] + row["only_there"] != there:
                raise Finding(Fault.FALSE_EQUAL, f"{table} has {there} and {here} events, but compare says {row}")

    def command(self, dice: Dice) -> None:
        """Runs the program gundb with the application's URL."""
        url = self.machines.url(POOL if self.life.has_pool else HUB, "app")
        before = ask(self.app, SETTINGS)
        command = dice.pick("command", [["read", "sales"], ["stream", "list"]])
        run_program([str(self.equipment.program), "--store", url, *command])
        if left := set(ask(self.app, SETTINGS)).difference(before):
            raise Finding(Fault.LEFT_SETTING, ", ".join(left))
