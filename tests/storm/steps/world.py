"""An author that migrates, and followers that write meanwhile, are held, lose steps to kills, and are restored.

Each script notes its number in a local table. A recorded step fails if it runs twice, and shows in the schema.
"""

from collections import Counter
from collections.abc import Mapping
from enum import Enum
from pathlib import Path

import psycopg

from storm.dice import Dice
from storm.lives import NAMES
from storm.server import TIMEOUT, Server, holds_within, run_program, wait_until
from storm.site import Dump, Record, Site
from storm.verdict import Finding, Verdict

ACTS = 20
ACTIONS = {"write": 10, "migrate": 6, "carry": 6, "kill": 1, "hold": 1, "repartition": 2}
EMPTY = Dump("CREATE EXTENSION gundb; SELECT gundb.grant_admin('app'); GRANT ALL ON SCHEMA public TO app", 0, {})
ITEM = "CREATE TABLE item (id int PRIMARY KEY, n int NOT NULL DEFAULT 0, sold int NOT NULL DEFAULT 0)"
PARTITIONS = """CREATE TABLE low PARTITION OF item FOR VALUES FROM (0) TO ({0});
CREATE TABLE high PARTITION OF item FOR VALUES FROM ({0}) TO (MAXVALUE)"""
TABLES = """
CREATE TABLE runs (step int); CREATE TABLE schema_migrations (version int PRIMARY KEY);
INSERT INTO item VALUES (0);
SELECT FROM gundb.track_schema(skip => '{runs}', strict => true, options => '{"item": {"sum": ["sold"]}}')"""
# {n} is the number of the step, and {column} one that an earlier step has added.
CHANGES = [
    "ALTER TABLE item ADD c{n} int DEFAULT {n}",
    "ALTER TABLE item ADD c{n} int; UPDATE item SET c{n} = id * {n} WHERE c{n} IS NULL",
    "CREATE INDEX i{n} ON item (n)",
    """CREATE TABLE t{n} (id uuid PRIMARY KEY);
       SELECT gundb.once('{n}', 'INSERT INTO t{n} VALUES (gen_random_uuid())'); SELECT FROM gundb.track_schema()""",
    "CREATE INDEX i{n} ON item (sold); SELECT gundb.once('{n}', 'UPDATE item SET sold = sold + 1 WHERE id = 0')",
    "ALTER TABLE item RENAME {column} TO c{n}",
    "ALTER TABLE item ALTER {column} TYPE bigint, ADD CONSTRAINT k{n} CHECK (n >= 0)",
    "ALTER TABLE item DROP {column}",
]
COLUMNS = "SELECT attname FROM pg_attribute WHERE attrelid = 'item'::regclass AND attname ~ '^c[0-9]' ORDER BY attnum"
OBJECTS = """SELECT concat_ws(' ', relname, attname, atttypid) FROM pg_class c JOIN pg_attribute ON attrelid = c.oid
              WHERE relnamespace = 'public'::regnamespace AND attnum > 0 AND NOT attisdropped
                AND NOT relispartition"""
OWN = "SELECT concat_ws(' ', state, problem) FROM gundb.schema_status WHERE is_local"
KILL = """SELECT pg_terminate_backend(pid) FROM pg_stat_activity
           WHERE datname = current_database() AND backend_type = 'gundb migration' AND wait_event = 'advisory'"""


class Fault(Enum):
    NOT_ONCE = "step that has not run exactly once"
    LOST_WRITE = "write that is lost or counts twice"


class World:
    def __init__(self, seed: int, servers: Mapping[int, Server], program: Path) -> None:
        self.dice, self.servers, self.program, self.record = Dice(f"steps {seed}"), servers, program, Record()
        self.sites: dict[str, Site] = {}
        self.counts: Counter[str] = Counter()
        self.scripts: list[int] = []
        # The step that each site's dump showed.
        self.starts = {"a": 0}
        self.backup: tuple[Dump, str] | None = None
        self.sold = 0
        self.is_partitioned = self.dice.chance("partitions", 40)

    def run(self) -> None:
        item = f"{ITEM} PARTITION BY RANGE (id); {PARTITIONS.format(3)}" if self.is_partitioned else ITEM
        self.create("a").app.run(f"{item}; {TABLES}")
        acts = [(self.dice.weighted(at, ACTIONS), self.dice.part(at)) for at in range(ACTS)]
        if self.dice.chance("restore", 50):
            acts.insert(14, ("restore", self.dice))
            acts.insert(self.dice.below("backup", 8), ("back_up", self.dice))
        if self.dice.chance("third", 40):
            acts.insert(self.dice.below("join", ACTS), ("join", self.dice.part("c")))
        self.join(self.sites["a"], self.dice)
        for action, dice in acts:
            names = NAMES[:2] if action in ("back_up", "restore") else list(self.sites)
            getattr(self, action)(self.sites[dice.pick("site", names)], dice)
        self.judge()

    def create(self, name: str) -> Site:
        version = 15 if name == "a" else self.dice.pick(name, [15, 18])
        site = self.sites[name] = Site(name, self.servers[version], self.record, EMPTY)
        site.admin.ask(f"SELECT gundb.set_site_name('{name}')")
        return site

    def join(self, _: Site, dice: Dice) -> None:
        author, site = self.sites["a"], self.create(NAMES[len(self.sites)])
        self.starts[site.name] = 0
        if site.name == "b" or dice.chance("new dump", 50):
            run_program([str(self.program), "--store", author.url().replace("peer@", "app@"), "schema", "publish"])
            self.starts[site.name] = self.counts["steps"]
        self.take(site, author)
        self.settle(site)
        site.admin.run("SELECT gundb.follow_schema('a', 'app')")
        self.settle(site)

    def write(self, site: Site, dice: Dice) -> None:
        self.counts["rows"] += 1
        self.sold += 1
        key = self.counts["rows"]

        def is_written() -> bool:
            try:
                column = dice.pick("column", ["n", *site.app.ask(COLUMNS)])
                update = f"UPDATE item SET sold = sold + 1, {column} = {key} WHERE id = 0"
                site.app.run(f"INSERT INTO item (id, {column}) VALUES ({key}, {key}); {update}")
            except psycopg.errors.UndefinedColumn:
                # A step has run meanwhile.
                return False
            return True

        wait_until(is_written, "a row is written")

    def migrate(self, _: Site, dice: Dice, is_script: bool = False) -> None:
        author = self.sites["a"].app
        self.counts["steps"] += 1
        number, columns = self.counts["steps"], author.ask(COLUMNS)
        change = dice.pick("change", [one for one in CHANGES if columns or "{column}" not in one])
        change = change.format(n=number, column=dice.pick("column", columns or [""]))
        self.sold += "sold + 1" in change
        if is_script or dice.chance("script", 50):
            self.scripts.append(number)
            script = f"{change}; INSERT INTO runs VALUES ({number}); SELECT pg_advisory_xact_lock({number})"
            author.run(f"SELECT gundb.migrate($${script}$$)")
        else:
            author.run(f"SET LOCAL gundb.share_ddl = on; {change}; INSERT INTO schema_migrations VALUES ({number})")

    def carry(self, site: Site, dice: Dice) -> None:
        self.take(site, dice.pick("source", [other for other in self.sites.values() if other is not site]))

    def kill(self, _: Site, dice: Dice) -> None:
        """Ends the process of a step after its last statement."""
        site = self.sites["b"]
        self.migrate(site, dice, is_script=True)
        site.admin.run(f"SELECT gundb.follow_schema('a', 'app'), pg_advisory_lock({self.counts['steps']})")
        self.take(site, self.sites["a"])
        if not holds_within(lambda: site.admin.ask(KILL), TIMEOUT, pause_max=0.2):
            raise Finding(Verdict.STUCK, f"the step does not begin: {site.admin.ask(OWN)}")
        site.admin.run("SELECT pg_advisory_unlock_all() -- after a kill")
        self.counts["kills"] += 1

    def repartition(self, site: Site, dice: Dice) -> None:
        """Hides all rows at one site, and brings them back in other partitions."""
        if self.is_partitioned:
            new = PARTITIONS.format(1 + dice.below("bound", 8))
            site.app.run(f"SET LOCAL gundb.share_ddl = off; LOCK item; DROP TABLE low, high; {new}")
            self.counts["changes of partitions"] += 1

    def hold(self, site: Site, _: Dice) -> None:
        if site.name != "a":
            site.admin.run(f"SELECT gundb.follow_schema('a', 'app', until => {self.counts['steps'] + 1})")

    def back_up(self, site: Site, _: Dice) -> None:
        # pg_dump cannot run beside DDL.
        self.settle(site)
        site.note("-- is saved by pg_dump")
        self.backup = (site.dump(), site.admin.ask("SELECT gundb.recovery_code()")[0])

    def restore(self, lost: Site, _: Dice) -> None:
        assert self.backup
        other = self.sites["b" if lost.name == "a" else "a"]
        self.take(other, lost)
        self.settle(other)
        lost.note("-- is dropped, and restored from its dump, with its recovery code and take_over")
        lost.close()
        lost.server.drop_database(lost.name)
        site = self.sites[lost.name] = Site(lost.name, lost.server, self.record, self.backup[0])
        site.admin.ask("SELECT gundb.join(%s)", self.backup[1])
        site.admin.ask("SELECT gundb.take_over()")
        self.take(site, other)
        self.settle(site)
        self.counts["restores"] += 1

    def take(self, site: Site, source: Site) -> None:
        site.note(f"-- imports a bundle of {source.name}")

        def is_imported() -> bool:
            try:
                site.take(source)
            except psycopg.errors.LockNotAvailable:
                return False
            return True

        wait_until(is_imported, "a bundle is imported")

    def settle(self, site: Site) -> None:
        def is_settled() -> bool:
            staged = site.admin.ask("SELECT 1 FROM gundb.staged")
            return not staged and set(site.admin.ask(OWN)) <= {"done", "held", "unknown"}

        if not holds_within(is_settled, TIMEOUT):
            pending = site.admin.ask("SELECT DISTINCT reason FROM gundb.pending")
            raise Finding(Verdict.STUCK, f"{site.name} is {site.admin.ask(OWN)}; pending: {pending}")

    def judge(self) -> None:
        author, *others = self.sites.values()
        for site in others:
            site.admin.run("SELECT gundb.follow_schema('a', 'app')")

        def differences() -> list[str]:
            for site, source in [*((other, author) for other in others), *((author, other) for other in others)]:
                self.take(site, source)
                self.settle(site)
            expected = contents(author)
            lines = [f"{site.name} or a: {line}" for site in others for line in sorted(contents(site) ^ expected)]
            return lines + author.admin.ask("SELECT s::text FROM gundb.schema_status s WHERE state <> 'done'")

        if not holds_within(lambda: not differences(), TIMEOUT):
            raise Finding(Verdict.SILENT_DIFFERENCE, "\n".join(differences()))
        for site in self.sites.values():
            runs = site.admin.ask("SELECT step FROM runs ORDER BY 1")
            if runs != [step for step in self.scripts if step > self.starts[site.name]]:
                raise Finding(Fault.NOT_ONCE, f"{site.name} has run {runs} of {self.scripts}")
        [totals] = author.admin.ask("SELECT ARRAY[count(*) - 1, sum(sold)] FROM item")
        if totals != [self.counts["rows"], self.sold]:
            raise Finding(Fault.LOST_WRITE, f"{totals} instead of {self.counts['rows']} rows and {self.sold} sold")


def contents(site: Site) -> set[str]:
    """Returns a line for each column of a table or an index, and for each row that all sites must have."""
    tables = [*site.admin.ask('SELECT "table"::text FROM gundb.tracked_table'), "schema_migrations"]
    rows = [f"SELECT '{table} ' || to_jsonb(r)::text FROM {table} r" for table in tables]
    return set(site.admin.ask(" UNION ALL ".join([OBJECTS, *rows])))
