"""Sites that number documents, change rows with homes, and post the same tickets while they are apart.

The judge knows only which acts a site has done, and whose bundles it has imported.
"""

import json
from collections import Counter
from dataclasses import dataclass
from enum import Enum
from itertools import combinations
from pathlib import Path

import psycopg

from storm.dice import Dice
from storm.server import holds_within, wait_until
from storm.site import SITES, Backup, Dump, Site
from storm.verdict import Finding, Verdict
from storm.world import Equipment, Options, WorldOfSites

STEPS = 30
TICKETS = 3
ACTIONS = {"file": 10, "post": 6, "touch": 3, "change": 5, "carry": 8, "setval": 2, "close": 1}

TABLES = """
CREATE SCHEMA app AUTHORIZATION app; SET LOCAL ROLE app; SET LOCAL search_path = app;
CREATE SEQUENCE receipt_1;
CREATE TABLE counter (book int PRIMARY KEY, last int NOT NULL);
CREATE TABLE document (id serial PRIMARY KEY, act int, book int, no int, receipt int, changes int DEFAULT 0);
CREATE TABLE ticket (id int PRIMARY KEY, posts int DEFAULT 0, touches int DEFAULT 0, at timestamptz)"""
FILE = """
WITH n AS (INSERT INTO app.counter AS c VALUES ({book}, 1)
               ON CONFLICT (book) DO UPDATE SET last = c.last + {step} RETURNING *)
INSERT INTO app.document (act, book, no, receipt) SELECT {act}, book, last, nextval('app.receipt_1') FROM n
RETURNING ARRAY[id, book, no, receipt]"""
PROBLEMS = """SELECT concat_ws(' ', code, subject) FROM gundb.problem
               WHERE "check" = %s AND code NOT IN ('keys_out_of_order', 'overlaps_uncounted')"""


class Fault(Enum):
    NUMBER_TWICE = "key or number twice without an alarm"
    OUT_OF_ORDER = "key below one that its site had"
    HOME = "change that a home should have refused, or allowed"
    MISSED = "overlap that is not listed"


@dataclass(frozen=True)
class Act:
    site: str
    # The numbers of the acts that its site had.
    knew: frozenset[int]
    key: int
    book: int
    no: int
    receipt: int
    ticket: int | None


class NumbersWorld(WorldOfSites[Dice]):
    """Random lives of sites with interleaved keys, series, homes and overlaps. Fails if any life has a fault."""

    verdicts = (*Fault, Verdict.FALSE_ALARM, Verdict.SILENT_DIFFERENCE)

    @staticmethod
    def draw(seed: int, options: Options) -> Dice:
        return Dice(f"numbers {seed}")

    def __init__(self, life: Dice, equipment: Equipment, directory: Path) -> None:
        super().__init__(life, equipment, directory)
        self.dice = life
        self.acts: list[Act] = []
        self.known: dict[str, set[int]] = {}
        self.remainders = self.dice.pick("sites", [2, 3, 8])
        self.is_interleaved = self.dice.chance("interleaved", 80)
        self.backup: tuple[Backup, set[int]] | None = None
        # The acts that each closing of overlaps had seen.
        self.closings: list[set[int]] = []

    def run(self) -> None:
        self.begin()
        steps = [(self.dice.weighted(at, ACTIONS), self.dice.part(at)) for at in range(STEPS)]
        if self.dice.chance("restore", 30):
            steps[12:12] = [("restore", self.dice)]
            steps.insert(self.dice.below("backup", 8), ("back_up", self.dice))
        if self.dice.chance("third", 50):
            steps.insert(self.dice.below("join", STEPS), ("join", self.dice.part("c")))
        self.join(self.sites["a"], self.dice.part("b"))
        for action, dice in steps:
            names = SITES[:2] if action in ("back_up", "restore") else list(self.sites)
            getattr(self, action)(self.sites[dice.pick("site", names)], dice)
        self.judge()

    def create(self, name: str, dump: Dump) -> Site:
        version = 15 if name == "a" else self.dice.pick(name, [15, 18])
        site = self.sites[name] = Site(name, self.servers[version], self.record, dump)
        site.admin.ask(f"SELECT gundb.set_site_name('{name}')")
        self.known[name] = set()
        return site

    def empty(self) -> Dump:
        return Dump.of_script(f"SELECT gundb.grant_admin('app'); BEGIN; {TABLES}; COMMIT")

    def begin(self) -> None:
        keys = "interleaved" if self.is_interleaved else "blocks"
        options = {
            "*": {"keys": keys, "sites": self.remainders, "sequences": ["receipt_*"]},
            "counter": {"series": ["last"]},
            "document": {"home": {"by": "id"}},
            "ticket": {"sum": ["touches"]},
        }
        first = self.create("a", self.empty())
        first.app.run(f"INSERT INTO app.ticket SELECT generate_series(0, {TICKETS - 1})")
        for at in range(self.dice.below("earlier", 3)):
            self.file(first, self.dice.part(f"earlier {at}"))
        first.app.run(f"SELECT gundb.track_schema('app', strict => true, options => '{json.dumps(options)}')")

    def join(self, _: Site, dice: Dice) -> None:
        first, is_dumped = self.sites["a"], dice.chance("dump", 50)
        if self.backup:
            # A restored site gets its own back first, as the manual says.
            self.take(first, self.sites["b"])
        dump = first.dump("--schema-only", "--no-toast-compression") if is_dumped else self.empty()
        site = self.create(SITES[len(self.sites)], dump)
        self.take(site, first)
        site.app.run("SELECT gundb.track_schema('app', begins => false)")

        def is_ready() -> bool:
            self.take(first, site)
            self.take(site, first)
            return not site.admin.ask(PROBLEMS, "tables")

        wait_until(is_ready, "a site that joins has its number")

    def take(self, site: Site, source: Site) -> None:
        site.note(f"-- imports a bundle of {source.name}")

        def is_stored() -> bool:
            try:
                site.take(source)
            except psycopg.errors.LockNotAvailable:
                # The worker locks a history while its table joins.
                return False
            return not site.admin.ask("SELECT 1 FROM gundb.staged UNION SELECT 1 FROM gundb.table_late")

        wait_until(is_stored, "a bundle is stored")
        self.known[site.name] |= self.known[source.name]

    def carry(self, site: Site, dice: Dice) -> None:
        self.take(site, dice.pick("source", [other for other in self.sites.values() if other is not site]))

    def file(self, site: Site, dice: Dice, ticket: int | None = None) -> None:
        step = dice.pick("step", ["1", "excluded.last"])
        sql = FILE.format(act=len(self.acts), book=dice.below("book", 2), step=step)
        if ticket is not None:
            sql = f"UPDATE app.ticket SET posts = posts + 1, at = now() WHERE id = {ticket}; {sql}"
        try:
            [numbers] = site.app.run(sql)
        except psycopg.errors.SerializationFailure:
            if not self.backup:
                raise
            [numbers] = site.app.run(sql)
        key, book, no, receipt = json.loads(numbers)
        act = Act(site.name, frozenset(self.known[site.name]), key, book, no, receipt, ticket)
        in_turn = SITES[: self.remainders] if self.is_interleaved else ()
        had = [self.acts[at].key for at in act.knew if self.acts[at].site in in_turn]
        if site.name in in_turn and act.key <= max(had, default=0):
            raise Finding(Fault.OUT_OF_ORDER, f"{site.name} drew {act.key} after {max(had)}")
        self.known[site.name].add(len(self.acts))
        self.acts.append(act)

    def post(self, site: Site, dice: Dice) -> None:
        self.file(site, dice, dice.below("ticket", TICKETS))

    def touch(self, site: Site, dice: Dice) -> None:
        site.app.run(f"UPDATE app.ticket SET touches = touches + 1, at = now() WHERE id = {dice.below('id', TICKETS)}")

    def change(self, site: Site, dice: Dice) -> None:
        for at in dice.shuffled("acts", sorted(self.known[site.name]))[:3]:
            act, is_allowed = self.acts[at], True
            try:
                site.app.run(f"UPDATE app.document SET changes = changes + 1 WHERE id = {act.key}")
            except psycopg.errors.InsufficientPrivilege:
                is_allowed = False
            if is_allowed != (act.site == site.name):
                raise Finding(Fault.HOME, f"row {act.key} of {act.site} at {site.name}")

    def setval(self, site: Site, dice: Dice) -> None:
        sequence, column = dice.pick("sequence", [("document_id_seq", "id"), ("receipt_1", "receipt")])
        value = dice.pick("value", ["1", f"max({column})", f"max({column}) + {dice.below('more', 9)}"])
        site.app.run(f"SELECT setval('app.{sequence}', {value}, {dice.chance('called', 50)}) FROM app.document")

    def close(self, site: Site, _: Dice) -> None:
        site.app.run("SELECT gundb.close_conflicts('app.ticket')")
        self.closings.append(set(self.known[site.name]))

    def back_up(self, site: Site, _: Dice) -> None:
        self.backup = (site.back_up(), set(self.known[site.name]))

    def restore(self, lost: Site, _: Dice) -> None:
        assert self.backup
        self.take(self.sites["b" if lost.name == "a" else "a"], lost)
        backup, self.known[lost.name] = self.backup
        lost.restore(backup)
        self.counts["restores"] += 1

    def judge(self) -> None:
        first, *others = self.sites.values()
        for site, source in [*((first, other) for other in others), *((other, first) for other in others)]:
            self.take(site, source)
        for part in ("key", "receipt"):
            if twice := [it for it, times in Counter(getattr(act, part) for act in self.acts).items() if times > 1]:
                raise Finding(Fault.NUMBER_TWICE, f"{part} {twice}")
        repeats = len({(act.book, act.no) for act in self.acts}) < len(self.acts)
        pairs = [
            ({at, later}, str(one.ticket))
            for (at, one), (later, other) in combinations(enumerate(self.acts), 2)
            if one.ticket is not None and one.ticket == other.ticket and at not in other.knew
        ]
        planted = {ticket for both, ticket in pairs if not any(both <= seen for seen in self.closings)}
        self.counts.update({"documents": len(self.acts), "rows with overlaps": len(planted)})
        for site in self.sites.values():
            self.judge_site(site, planted, repeats)
        digests = 'SELECT gundb.view_digest("table") FROM gundb.tracked_table ORDER BY stream'
        if len({tuple(site.admin.ask(digests)) for site in self.sites.values()}) > 1:
            raise Finding(Verdict.SILENT_DIFFERENCE, "the digests of the tables differ")

    def judge_site(self, site: Site, planted: set[str], repeats: bool) -> None:
        listed = set(site.app.ask("SELECT key FROM gundb.table_conflicts('app.ticket') WHERE kind = 'overlap'"))
        if listed != planted:
            verdict = Fault.MISSED if planted - listed else Verdict.FALSE_ALARM
            raise Finding(verdict, f"{site.name} lists tickets {listed}, not {planted}")
        due = {f"overlaps app.{table}" for table, applies in [("ticket", planted), ("counter", repeats)] if applies}
        if repeats and not self.backup:
            raise Finding(Fault.NUMBER_TWICE, "a series has repeated a number without a restore")
        if not holds_within(lambda: set(site.admin.ask(PROBLEMS, "conflicts")) == due, 20):
            told = set(site.admin.ask(PROBLEMS, "conflicts"))
            missed = Fault.NUMBER_TWICE if "overlaps app.counter" in due - told else Fault.MISSED
            raise Finding(missed if due - told else Verdict.FALSE_ALARM, f"{site.name} tells {told}, not {due}")
        if differing := site.check_view(["app.counter", "app.document"]):
            raise Finding(Verdict.SILENT_DIFFERENCE, f"{site.name}: {differing}")
