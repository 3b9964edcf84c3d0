"""The steps of a life.

Each write has a marker, such as m12. It is in the meta of the write's events, and in each text and number that it sets.
"""

import json
from collections import Counter
from collections.abc import Iterator
from contextlib import suppress
from pathlib import Path

import psycopg

from storm.dice import Dice
from storm.everything.chain import SCOPES, Chain
from storm.everything.judge import Fault
from storm.everything.ledger import Ledger, Row, Tables, Write, rows_of
from storm.everything.life import FEATURES, Life, draw_life
from storm.everything.sites import Database
from storm.everything.verdict import judge_at_rest
from storm.holdings import EVENTS_PER_ROW, SHORT
from storm.server import holds_within, wait_until
from storm.verdict import Finding
from storm.world import Equipment, Options, World

# The classes of SQLSTATEs by which a site refuses a write: constraints, races, rights, and the state of things.
REFUSALS = ("2200H", "23", "40", "42501", "55000")


def is_readable(action: str, before: Tables, after: Tables) -> bool:
    """Moves and orders also act on rows that have arrived since the snapshot, which then misleads about them."""
    had, has = ({key for key, _ in rows_of(tables)} for tables in (before, after))
    return {"move": has <= had, "forget": any(key.table == "sale" for key in had - has)}.get(action, True)


class EverythingWorld(World[Life]):
    """Random lives of a hub, a district, two shops and a tablet, with every feature on. Fails if any has a fault."""

    supported = ("only", "without", "steps", "shrink", "patience", "old")
    features = tuple(FEATURES)
    verdicts = tuple(Fault)

    @staticmethod
    def draw(seed: int, options: Options) -> Life:
        return draw_life(seed, options)

    def __init__(self, life: Life, equipment: Equipment, directory: Path) -> None:
        super().__init__(life, equipment, directory)
        self.ledger = Ledger()
        self.chain = Chain(equipment, directory, life.dice, self.ledger, self.story)
        self.sites = self.chain.sites
        self.action = ""
        self.markers = 0
        self.additions = Counter[int]()
        self.numbers: dict[tuple[str, int], Write] = {}

    def run(self) -> None:
        self.chain.begin("tablet" in self.life.features)
        for action, dice in self.life.steps:
            self.counts[action] += 1
            self.action = action
            getattr(self, action)(dice)
        judge_at_rest(self.chain, self.counts, is_end=True)

    def explain(self) -> Iterator[str]:
        yield f"-- with {', '.join(sorted(self.life.features))}"
        for site in filter(Database.is_open, self.sites.values()):
            yield from (f"{site.name} warns of {code}: {message}" for code, message in site.warnings())
            yield from site.ask(f"SELECT '{site.name} has pending ' || p::text FROM gundb.pending p LIMIT 5")
            yield from (f"{site.name} holds, and the hub lacks {one}" for _, one in site.ahead_of(self.chain.hub)[:5])
            yield from site.ask(
                f"SELECT '{site.name} dials: ' || last_error FROM gundb.peer_status WHERE last_error > ''"
            )
        yield from self.chain.hub.ask(
            "SELECT concat_ws(' ', 'conflict', kind, view, key, \"column\", other_value) FROM gundb.conflict"
        )

    def end(self) -> list[str]:
        return self.chain.end()

    def shop(self, dice: Dice) -> Database:
        """Returns a site that has all tables."""
        return self.sites[dice.pick("site", ["hub", "district", "north", "south"])]

    def dialler(self, dice: Dice) -> Database:
        return dice.pick("dialler", [site for site in self.sites.values() if site.upstream])

    # --- Writes

    def new_marker(self) -> tuple[str, dict[str, object]]:
        """Returns a marker, and the values that bear it."""
        self.markers += 1
        return f"m{self.markers}", {"text": f"text-m{self.markers}", "number": 1000 + self.markers}

    def write(self, site: Database, sql: str) -> tuple[Write, list[object]] | None:
        """Commits statements, in which {text} and {number} bear a new marker. Returns None if the site refuses them."""
        marker, values = self.new_marker()
        sql = sql.format(**values)
        self.story.append(f"{site.name}: {marker}: {sql}")
        try:
            with site.connection.transaction():
                # One snapshot shows exactly the changes of this transaction, whatever arrives meanwhile.
                site.begin_snapshot()
                before = site.rows()
                site.parts()
                # A write is concurrent with the changes that its site holds back.
                sure = frozenset(() if site.ask("SELECT 1 FROM gundb.pending") else site.seen)
                columns = site.columns()
                context = json.dumps({"marker": marker})
                results = site.ask(f"SET LOCAL gundb.context = '{context}'; SET LOCAL ROLE app; {sql}")
                after = site.rows()
                if not is_readable(self.action, before, after):
                    raise psycopg.errors.SerializationFailure
        except psycopg.Error as error:
            if not (error.sqlstate or "").startswith(REFUSALS):
                raise
            self.story.append(f"-- refused with {error.sqlstate}: {error.diag.message_primary}")
            self.counts[f"refusal {error.sqlstate}"] += 1
            return None
        parts = frozenset(part for part in site.parts() if part.marker == marker)
        write = Write(marker, site.name, self.action, before, after, sure, frozenset(site.seen), parts, columns)
        if write.inserted:
            self.story.append(f"-- inserts {', '.join(f'{key.table} {key.id}' for key in sorted(write.inserted))}")
        for earlier in self.ledger.writes:
            if twice := earlier.inserted & write.inserted:
                raise Finding(Fault.GIVEN_TWICE, f"{earlier} and {write} have drawn {set(twice)}", "key")
        self.ledger.writes.append(write)
        return write, results

    def change(self, site: Database, dice: Dice, table: str, sql: str) -> tuple[Write, list[object]] | None:
        """Writes to one of the few rows that all sites prefer, so that they meet. {id} stands for its key."""
        keys = site.ask(f"SELECT DISTINCT id FROM {table}")
        preferred = self.life.dice.shuffled(table, keys)[:4]
        return self.write(site, sql.replace("{id}", str(dice.pick("row", preferred)))) if keys else None

    def sell(self, dice: Dice) -> None:
        site = self.shop(dice)
        scope = dice.pick("scope", sorted(site.entitled))
        sale = f"INSERT INTO sale (shop, note, price) VALUES ('{scope}', '{{text}}', {{number}})"
        line = "INSERT INTO line (part, sale, note) VALUES (0, currval('sale_id_seq'), '{text}')"
        self.write(site, f"{sale}; {line}" if dice.chance("line", 50) else sale)

    def edit(self, dice: Dice) -> None:
        site = self.shop(dice)
        column = "extra" if dice.chance("extra", 35) and "extra" in site.columns() else "note"
        # A step may drop the column in between.
        with suppress(psycopg.errors.UndefinedColumn):
            self.change(site, dice, "sale", f"UPDATE sale SET {column} = '{{text}}' WHERE id = {{id}}")

    def price(self, dice: Dice) -> None:
        self.change(self.shop(dice), dice, "sale", "UPDATE sale SET price = {number} WHERE id = {id}")

    def add(self, dice: Dice) -> None:
        site = self.shop(dice)
        for sale in dice.shuffled("row", self.life.dice.shuffled("sale", site.ask("SELECT id FROM sale"))[:4])[:1]:
            self.additions[sale] += 1
            self.write(site, f"UPDATE sale SET total = total + {10 ** (self.additions[sale] - 1)} WHERE id = {sale}")

    def extend(self, dice: Dice) -> None:
        values = f"{dice.below('part', 3)}, {{id}}, '{{text}}'"
        self.change(self.shop(dice), dice, "sale", f"INSERT INTO line (part, sale, note) VALUES ({values})")

    def edit_line(self, dice: Dice) -> None:
        self.change(self.shop(dice), dice, "line", "UPDATE line SET note = '{text}' WHERE id = {id}")

    def shift(self, dice: Dice) -> None:
        self.change(self.shop(dice), dice, "line", f"UPDATE line SET part = {dice.below('part', 3)} WHERE id = {{id}}")

    def move(self, dice: Dice) -> None:
        site = self.shop(dice)
        scope = dice.pick("scope", sorted(site.scopes))
        self.change(site, dice, "sale", f"UPDATE sale SET shop = '{scope}' WHERE id = {{id}}")

    def delete(self, dice: Dice) -> None:
        table = dice.pick("table", ["sale", "line"])
        self.change(self.shop(dice), dice, table, f"DELETE FROM {table} WHERE id = {{id}}")

    def stock(self, dice: Dice) -> None:
        site = dice.pick("site", [*self.sites.values(), *[self.sites.get("old", self.chain.hub)] * 2])
        change = dice.pick("column", ["note = '{text}'", "price = {number}"])
        if dice.chance("new", 30) or not self.change(
            site, dice, "product", f"UPDATE product SET {change} WHERE id = {{id}}"
        ):
            self.write(site, "INSERT INTO product (note, price) VALUES ('{text}', {number})")

    def number(self, dice: Dice) -> None:
        site = self.shop(dice)
        scope = dice.pick("scope", sorted(site.scopes))
        # The manual asks to connect a restored site before it draws numbers.
        if site.name in self.chain.unsettled:
            return
        if done := self.write(site, f"UPDATE till SET last = last + 1 WHERE shop = '{scope}' RETURNING last"):
            for number in done[1]:
                earlier = self.numbers.get((scope, int(str(number))))
                if earlier and not earlier.is_doomed:
                    raise Finding(Fault.GIVEN_TWICE, f"{earlier} and {done[0]} have drawn {number}", "number")
                self.numbers[scope, int(str(number))] = done[0]

    def forget(self, dice: Dice) -> None:
        site = self.sites[dice.pick("site", ["hub", "district", "north"])]
        if done := self.change(site, dice, "sale", "SELECT id FROM gundb.forget_all('{id}', '{{sale}}')"):
            self.ledger.orders[str(done[1][0])] = done[0]

    def tap(self, dice: Dice) -> None:
        """A write at the tablet, which has events and no tables."""
        assert self.chain.tablet
        marker, values = self.new_marker()
        sales = self.life.dice.shuffled("sale", self.chain.tablet.sales())[:4]
        old: Row = {"id": dice.pick("row", sales), "shop": "north"} if sales and dice.chance("old", 70) else {}
        new = {"id": -self.markers, "shop": "north", **old, "note": values["text"]}
        kind, data = ("Updated", {"note": values["text"]}) if old else ("Inserted", new)
        words = ["append", "sale", kind, f"--key={new['id']}", f"--data={json.dumps(data)}"]
        self.story.append(f"tablet: {marker}: {' '.join(words)}")
        done = self.chain.tablet.attempt(*words, f"--meta={json.dumps({'marker': marker})}")
        if done.returncode:
            self.story.append(f"-- refused: {done.stderr.strip()}")
            self.counts["refusal at the tablet"] += 1
            return
        parts = frozenset(part for part in self.chain.tablet.parts() if part.marker == marker)
        seen = frozenset(self.chain.tablet.seen)
        before, after = {"sale": [old] if old else []}, {"sale": [new]}
        self.ledger.writes.append(Write(marker, "tablet", "tap", before, after, seen, seen, parts))

    # --- The schema, and rights

    def migrate(self, script: str) -> None:
        # The manual asks to let a restored author sync before it migrates.
        if "hub" in self.chain.unsettled:
            self.chain.settle()
        wait_until(lambda: self.write(self.chain.hub, f"SELECT gundb.migrate($${script}$$)"), "the hub takes a script")

    def fill_column(self, _: Dice) -> None:
        label = "UPDATE sale SET label = upper(note) WHERE label IS DISTINCT FROM upper(note)"
        self.migrate(f"ALTER TABLE sale ADD label text; {label}")

    def drop_column(self, _: Dice) -> None:
        self.migrate("ALTER TABLE sale DROP extra")

    def add_partition(self, _: Dice) -> None:
        self.migrate("CREATE TABLE line_3 PARTITION OF line FOR VALUES IN (3)")

    def withdraw(self, _: Dice) -> None:
        self.ledger.has_withdrawn = True
        self.chain.set_scopes(self.sites["north"], {"north"})

    def grant(self, dice: Dice) -> None:
        if dice.chance("again", 60):
            self.chain.set_scopes(self.sites["north"], SCOPES["north"])

    # --- Lines and sticks

    def cut_line(self, dice: Dice) -> None:
        site = self.dialler(dice)
        assert site.line
        self.story.append(f"{site.name}: -- is cut off")
        site.line.cut()

    def mend_line(self, dice: Dice) -> None:
        site = self.dialler(dice)
        assert site.line
        self.story.append(f"{site.name}: -- has its line again")
        site.line.mend()

    def break_line(self, dice: Dice) -> None:
        line = self.dialler(dice).line
        assert line
        line.breaks.append(line.bytes + dice.below("bytes", 4000))

    def sync(self, dice: Dice) -> None:
        site = self.dialler(dice)
        if site.line and site.line.is_up:
            self.story.append(f"{site.name}: -- syncs: {site.sync(1)}")

    def sync_tablet(self, _: Dice) -> None:
        assert self.chain.tablet
        self.story.append(f"tablet: -- syncs: {self.chain.tablet.attempt('sync', '--once').stdout.strip()}")

    def stick(self, dice: Dice) -> None:
        site = self.dialler(dice)
        source, target = dice.shuffled("way", ["hub", site.name])
        self.chain.carry(site, source, target)

    # --- Restores and cuts

    def back_up(self, dice: Dice) -> None:
        site = self.sites[dice.pick("site", ["district", "north", "south"])]
        self.chain.backups[site.name] = (site.dump() if dice.chance("dump", 50) else None) or site.copy()
        self.story.append(f"{site.name}: -- is saved as {self.chain.backups[site.name].path.name}")

    def restore(self, dice: Dice) -> None:
        self.chain.put_back(dice.pick("site", ["district", "north", "south"]))

    def lag(self, _: Dice) -> None:
        self.story.append("hub: -- its standby gets nothing more")
        self.chain.backups["hub"] = self.chain.hub.copy()

    def fail_over(self, _: Dice) -> None:
        self.chain.put_back("hub")

    def cut(self, _: Dice) -> None:
        """Judges all writes, since a cut makes them final. Then north drops the events of the mall before a cut."""
        judge, north = judge_at_rest(self.chain, self.counts, is_end=False), self.sites["north"]
        self.ledger.final |= {(write.marker, fact) for write, fact in judge.unshown()}
        self.ledger.is_cut = True
        self.chain.hub.ask(f"SELECT gundb.close_history('sale', '{SHORT}')")
        self.chain.exchange()
        north.ask(f"SELECT gundb.set_retention('sale', '{SHORT}', 'district')")
        change = "UPDATE till SET last = last + 1 WHERE shop = 'mall'"
        rows = self.chain.hub.rows()
        count = EVENTS_PER_ROW * (len(rows["sale"]) + len(rows["line"]) + 1)
        self.chain.hub.ask(f"DO $$BEGIN FOR i IN 1 .. {count} LOOP {change}; COMMIT; END LOOP; END$$")

        def is_cut() -> bool:
            self.chain.hub.ask(change)
            self.chain.exchange()
            return bool(north.ask("SELECT 1 FROM gundb.retention WHERE last_cut IS NOT NULL"))

        was_cut = holds_within(is_cut, 8)
        self.counts["cuts that were made"] += was_cut
        self.story.append(f"hub: -- closes the history, and cuts it: {was_cut}")
        north.ask("SELECT gundb.set_retention('sale', NULL)")
        self.chain.hub.ask("SELECT gundb.close_history('sale', NULL)")
        self.chain.settle()
