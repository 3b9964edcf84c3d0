"""An author that migrates, and followers that write meanwhile, are held, lose steps to kills, and are restored.
All change their own partitions, give rows the same unique value, forget rows, and follow cuts.

Each script notes its number in a local table. A recorded step fails if it runs twice, and shows in the schema.
"""

from collections.abc import Iterator
from contextlib import contextmanager
from enum import Enum
from pathlib import Path

import psycopg

from storm import partitions
from storm.application import MONTHS
from storm.dice import Dice
from storm.holdings import EVENTS_PER_ROW, SHORT, last_cut, write_for_cut
from storm.server import TIMEOUT, holds_within, run_program, wait_until
from storm.site import SITES, Backup, Dump, Site
from storm.steps import statements
from storm.verdict import Finding, Verdict
from storm.world import Equipment, Options, WorldOfSites

ACTS = 20
ACTIONS = {"write": 10, "migrate": 6, "carry": 6, "kill": 1, "hold": 1, "repartition": 4, "forget": 1}


class Fault(Enum):
    NOT_ONCE = "step that has not run exactly once"
    LOST_WRITE = "write that is lost or counts twice"
    UNFORGOTTEN = "forgotten row that is still in a history"


class StepsWorld(WorldOfSites[Dice]):
    """Random lives of sites that follow a schema, with kills and restores. Fails if any life has a fault."""

    verdicts = (*Fault, Verdict.FALSE_ALARM, Verdict.SILENT_DIFFERENCE)

    @staticmethod
    def draw(seed: int, options: Options) -> Dice:
        return Dice(f"steps {seed}")

    def __init__(self, life: Dice, equipment: Equipment, directory: Path) -> None:
        super().__init__(life, equipment, directory)
        self.dice = life
        self.scripts: list[int] = []
        # The step that each site's dump showed.
        self.starts = {"a": 0}
        self.backup: Backup | None = None
        self.sold = 0
        self.forgotten: set[int] = set()
        self.restored = self.dice.pick("site", SITES[:2]) if self.dice.chance("restore", 50) else None
        # Only PostgreSQL 15 has it.
        self.has_partman = self.dice.chance("pg_partman", 30)

    def run(self) -> None:
        strategy = (
            statements.BY_MONTH
            if self.has_partman
            else self.dice.pick("partitions", [statements.BY_MONTH, statements.BY_HASH, ""])
        )
        self.create("a").app.run(f"{statements.TABLES.format(partitions=strategy)}; {statements.TRACK}")
        acts = [(self.dice.weighted(at, ACTIONS), self.dice.part(at)) for at in range(ACTS)]
        if self.restored:
            acts.insert(14, ("restore", self.dice))
            acts.insert(self.dice.below("backup", 8), ("back_up", self.dice))
        elif self.dice.chance("line", 40):
            acts.insert(self.dice.below("dial", ACTS), ("dial", self.dice))
        if self.dice.chance("cut", 20):
            acts.insert(self.dice.below("close", ACTS), ("cut", self.dice))
        if self.dice.chance("third", 40):
            acts.insert(self.dice.below("join", ACTS), ("join", self.dice.part("c")))
        self.join(self.sites["a"], self.dice)
        for action, dice in acts:
            names = SITES[:2] if action in ("back_up", "restore") else list(self.sites)
            getattr(self, action)(self.sites[dice.pick("site", names)], dice)
        self.judge()

    def create(self, name: str) -> Site:
        version = 15 if name == "a" or self.has_partman else self.dice.pick(name, [15, 18])
        site = self.sites[name] = Site(name, self.servers[version], self.record, Dump.of_script(statements.EMPTY))
        site.admin.ask(f"SELECT gundb.set_site_name('{name}')")
        if self.has_partman:
            site.admin.run(f"{partitions.ADD_PARTMAN}; GRANT CREATE ON DATABASE {name} TO app")
        return site

    def join(self, _: Site, dice: Dice) -> None:
        author, site = self.sites["a"], self.create(SITES[len(self.sites)])
        self.starts[site.name] = 0
        if site.name == "b" or dice.chance("new dump", 50):
            store = author.url().replace("peer@", "app@")
            run_program([str(self.equipment.program), "--store", store, "schema", "publish"])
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
                column = dice.pick("column", ["n", *site.app.ask(statements.COLUMNS)])
                update = f"UPDATE item SET sold = sold + 1, {column} = {key} WHERE id = 0"
                code = f"(SELECT {dice.below('code', 9)} EXCEPT SELECT code FROM item)"
                site.app.run(f"INSERT INTO item (id, code, {column}) VALUES ({key}, {code}, {key}); {update}")
            except (psycopg.errors.UndefinedColumn, psycopg.errors.UniqueViolation):
                # A step has run meanwhile, or a row has arrived.
                return False
            return True

        wait_until(is_written, "a row is written")
        try:
            site.app.run(f"INSERT INTO tag VALUES ({dice.pick('month', MONTHS)}, {key}, 0)")
        except psycopg.errors.CheckViolation:
            if not site.hides_rows():
                raise
        self.counts["hits"] += len(site.app.run("UPDATE tag SET hits = hits + 1 RETURNING label"))

    def migrate(self, _: Site, dice: Dice, is_script: bool = False) -> None:
        author = self.sites["a"].app
        self.counts["steps"] += 1
        number, columns = self.counts["steps"], author.ask(statements.COLUMNS)
        change = dice.pick("change", [one for one in statements.CHANGES if columns or "{column}" not in one])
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
        site.admin.run(f"SELECT gundb.follow_schema('a', 'app'), pg_advisory_lock({self.counts['steps'] + 1})")
        self.migrate(site, dice, is_script=True)
        self.take(site, self.sites["a"])
        if not holds_within(lambda: site.admin.ask(statements.KILL), TIMEOUT, pause_max=0.2):
            raise Finding(Verdict.STUCK, f"the step does not begin: {site.admin.ask(statements.OWN)}")
        site.admin.run("SELECT pg_advisory_unlock_all() -- after a kill")
        self.counts["kills"] += 1

    def repartition(self, site: Site, dice: Dice) -> None:
        with local_ddl(site):
            partitions.change(site, dice, self.has_partman)
        self.counts["changes of partitions"] += len(site.app.ask(partitions.STRATEGY))

    def dial(self, *_: object) -> None:
        self.sites["a"].admin.run("SELECT gundb.grant_peer('peer', accept => 'any')")
        self.sites["b"].admin.run(f"SELECT gundb.add_peer('a', '{self.sites['a'].url()}')")

    def forget(self, _: Site, dice: Dice) -> None:
        author = self.sites["a"].admin
        if keys := author.ask("SELECT id FROM item WHERE id > 0 ORDER BY 1"):
            key = dice.pick("key", keys)
            author.run(f"SELECT FROM gundb.forget('item', '{key}')")
            self.forgotten.add(key)
            self.counts["orders to forget"] += 1

    def cut(self, *_: object) -> None:
        """Waits until all sites follow a cut. Site b drops the covered events, unless site a will need them back."""
        author, changes = self.sites["a"], EVENTS_PER_ROW * (self.counts["rows"] + 2)
        author.app.run(f"SELECT gundb.close_history('item', '{SHORT}')")
        self.release()
        self.exchange()
        if self.restored != "a":
            self.sites["b"].app.run(f"SELECT gundb.set_retention('item', '{SHORT}', 'a')")
        write_for_cut(author.app, "UPDATE item SET sold = sold + 1 WHERE id = 0", changes)
        self.sold += changes + 1

        def is_cut() -> bool:
            self.exchange()
            return all(last_cut(site.admin, "item") for site in self.sites.values())

        if not holds_within(is_cut, TIMEOUT):
            raise Finding(Verdict.STUCK, f"no cut: {author.admin.ask('SELECT r::text FROM gundb.retention r')}")
        self.counts["cuts"] += 1

    def hold(self, site: Site, _: Dice) -> None:
        if site.name != "a":
            site.admin.run(f"SELECT gundb.follow_schema('a', 'app', until => {self.counts['steps'] + 1})")

    def back_up(self, site: Site, _: Dice) -> None:
        # pg_dump cannot run beside DDL.
        self.settle(site)
        self.backup = site.back_up()

    def restore(self, lost: Site, _: Dice) -> None:
        assert self.backup
        other = self.sites["b" if lost.name == "a" else "a"]
        self.take(other, lost)
        self.settle(other)
        lost.restore(self.backup)
        self.take(lost, other)
        self.settle(lost)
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
            return not staged and set(site.admin.ask(statements.OWN)) <= {"done", "held", "unknown"}

        if not holds_within(is_settled, TIMEOUT):
            pending = site.admin.ask("SELECT DISTINCT reason FROM gundb.pending")
            raise Finding(Verdict.STUCK, f"{site.name} is {site.admin.ask(statements.OWN)}; pending: {pending}")

    def release(self) -> None:
        for site in list(self.sites.values())[1:]:
            site.admin.run("SELECT gundb.follow_schema('a', 'app')")

    def exchange(self) -> None:
        author, *others = self.sites.values()
        for site, source in [*((other, author) for other in others), *((author, other) for other in others)]:
            self.take(site, source)
            self.settle(site)

    def judge(self) -> None:
        author, *others = self.sites.values()
        self.release()
        self.exchange()
        for site in self.sites.values():
            with local_ddl(site):
                partitions.show_all(site, self.dice.part(site.name))

        def differences() -> list[str]:
            self.exchange()
            expected = contents(author)
            lines = [f"{site.name} or a: {line}" for site in others for line in sorted(contents(site) ^ expected)]
            lines += author.admin.ask("SELECT s::text FROM gundb.schema_status s WHERE state <> 'done'")
            return lines or [line for site in self.sites.values() for line in site.admin.ask(statements.UNWRITTEN)]

        if not holds_within(lambda: not differences(), TIMEOUT):
            raise Finding(Verdict.SILENT_DIFFERENCE, "\n".join(differences()))
        for site in self.sites.values():
            runs = site.admin.ask("SELECT step FROM runs ORDER BY 1")
            if runs != [step for step in self.scripts if step > self.starts[site.name]]:
                raise Finding(Fault.NOT_ONCE, f"{site.name} has run {runs} of {self.scripts}")
            if keys := self.forgotten & set(
                site.admin.ask("SELECT key::int FROM tracked.item WHERE type = 'Inserted'")
            ):
                raise Finding(Fault.UNFORGOTTEN, f"{site.name} has {keys}")
        totals = author.admin.ask(statements.TOTALS)
        expected = [self.counts["rows"] - len(self.forgotten), self.sold, self.counts["hits"]]
        if totals != expected:
            raise Finding(Fault.LOST_WRITE, f"rows, sold and hits are {totals} instead of {expected}")


@contextmanager
def local_ddl(site: Site) -> Iterator[None]:
    site.app.run("SET gundb.share_ddl = off")
    yield
    site.app.run("RESET gundb.share_ddl")


def contents(site: Site) -> set[str]:
    """Returns a line for each column of a table or an index, and for each row that all sites must have."""
    tables = [*site.admin.ask('SELECT "table"::text FROM gundb.tracked_table'), "schema_migrations"]
    rows = [f"SELECT '{table} ' || to_jsonb(r)::text FROM {table} r" for table in tables]
    return set(site.admin.ask(" UNION ALL ".join([statements.OBJECTS, *rows])))
