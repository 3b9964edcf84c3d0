"""A hub and two shops that write, move and forget sales while they are apart. Both shops have the scope `mall`.

Each text in a row names the row's scope. No shop may store the text of a scope that it was never granted.
"""

import json
from collections import Counter
from collections.abc import Mapping
from enum import Enum

import psycopg

from storm.dice import Dice
from storm.server import Server, holds_within, wait_until
from storm.site import Dump, Record, Site
from storm.verdict import Finding, Verdict

STEPS = 45
SCOPES = ("north", "south", "mall", "office")
ACTIONS = {"sell": 8, "add": 6, "extend": 4, "label": 3, "move": 5, "delete": 2, "forget": 1, "revert": 1, "carry": 14}

TABLES = """
CREATE EXTENSION gundb; SELECT gundb.grant_admin('app'); CREATE SCHEMA app AUTHORIZATION app; SET ROLE app;
CREATE TABLE app.sale (id int PRIMARY KEY, shop text, mark text, code text UNIQUE, total int NOT NULL DEFAULT 0);
CREATE TABLE app.item (id int PRIMARY KEY, sale int REFERENCES app.sale ON DELETE CASCADE INITIALLY DEFERRED,
                       mark text);
CREATE TABLE app.tax (id int PRIMARY KEY REFERENCES app.item ON DELETE CASCADE INITIALLY DEFERRED)"""
PARTITIONS = """ PARTITION BY RANGE (id);
CREATE TABLE app.tax_1 PARTITION OF app.tax FOR VALUES FROM (0) TO (9);
CREATE TABLE app.tax_2 PARTITION OF app.tax DEFAULT"""
OPTIONS = json.dumps({"*": {"scope": "shop"}, "sale": {"sum": ["total"]}})
ROWS = """SELECT ARRAY['sale/' || id, r::text] FROM app.sale r WHERE shop = '{0}'
UNION ALL SELECT ARRAY['item/' || id, r::text] FROM app.item r WHERE gundb_scope = '{0}'
UNION ALL SELECT ARRAY['tax/' || id, r::text] FROM app.tax r WHERE gundb_scope = '{0}'"""
SCOPE_OF = "SELECT shop FROM app.sale WHERE id = {0}"


class Fault(Enum):
    LEAK = "text outside its scope"
    LOST = "sale or amount that is lost or doubled"


class World:
    def __init__(self, seed: int, servers: Mapping[int, Server]) -> None:
        self.dice, self.servers, self.record = Dice(f"scopes {seed}"), servers, Record()
        self.sites: dict[str, Site] = {}
        self.grants = {"a": set(SCOPES), "b": {"north", "mall"}, "c": {"south", "mall"}}
        self.last_key = 0
        # The totals of the sales that were only added to.
        self.totals: dict[int, int] = {}
        self.backup: tuple[Dump, str] | None = None
        self.done: Counter[str] = Counter()

    def run(self) -> None:
        for name in self.grants:
            self.begin(name, self.dice.part(name))
        steps = [(self.dice.weighted(at, ACTIONS), self.dice.part(at)) for at in range(STEPS)]
        if self.dice.chance("grant", 30):
            steps.insert(self.dice.below("granted", STEPS), ("grant", self.dice.part("grant")))
        if self.dice.chance("restore", 25):
            steps.insert(30, ("restore", self.dice))
            steps.insert(self.dice.below("backup", 30), ("back_up", self.dice))
        for action, dice in steps:
            site = self.sites[dice.pick("site", "bc" if action in ("back_up", "restore", "carry") else "abc")]
            self.done[action] += 1
            getattr(self, action)(site, dice)
        self.judge()

    def begin(self, name: str, dice: Dice) -> None:
        dump = Dump(TABLES + (PARTITIONS if dice.chance("partitions", 50) else ""), 0, {})
        site = self.sites[name] = Site(name, self.servers[dice.pick("version", [15, 18])], self.record, dump)
        if name == "a":
            for at in range(dice.below("earlier", 4)):
                self.sell(site, dice.part(at))
            site.app.run(f"SELECT gundb.track_schema('app', strict => true, options => '{OPTIONS}')")
            return
        self.take(site, self.sites["a"])
        site.app.run("SELECT gundb.track_schema('app', begins => false)")
        wait_until(lambda: site.admin.ask("SELECT count(*) FROM gundb.tracked_tables()") == [3], "a shop has joined")

    def take(self, site: Site, source: Site) -> int:
        """Imports the new events of the scopes that both sites have. Returns their number."""
        site.note(f"-- imports a bundle of {source.name}")
        names = [f"scope/{scope}" for scope in self.grants[site.name] & self.grants[source.name]]
        held = "ARRAY(SELECT name FROM gundb.stream_table WHERE name !~ '/' OR name = ANY (%s))"
        [clock] = site.admin.ask("SELECT gundb.site_clock()::text")
        bundles = source.admin.ask(f"SELECT gundb.export_bundle({held}, %s::gundb.clock)", names, clock)
        count = sum(site.admin.ask("SELECT new FROM gundb.import_bundle(%s)", bundle)[0] for bundle in bundles)
        wait_until(lambda: not site.admin.ask("SELECT 1 FROM gundb.staged"), "a bundle is stored")
        return int(count)

    def carry(self, shop: Site, dice: Dice) -> None:
        other = self.sites[dice.pick("other", "aaabc".replace(shop.name, ""))]
        self.take(*((shop, other) if dice.chance("inward", 50) else (other, shop)))

    def write(self, site: Site, sql: str) -> bool:
        """Returns false if the application's own constraints refuse it, or if the site must first see its restore."""
        try:
            site.app.run(sql)
        except (psycopg.errors.UniqueViolation, psycopg.errors.ForeignKeyViolation):
            return False
        except psycopg.errors.SerializationFailure:
            if not self.backup:
                raise
            return False
        return True

    def sale(self, site: Site, dice: Dice, is_judged: bool = True) -> list[int]:
        """Returns the key of a sale, if the site shows any."""
        keys = dice.shuffled("sales", site.app.ask("SELECT id FROM app.sale"))[:1]
        if keys and not is_judged:
            self.totals.pop(keys[0], None)
        return keys

    def scope(self, site: Site, dice: Dice) -> str:
        return dice.pick("scope", sorted(self.grants[site.name]))

    def children(self, sale: int, scope: str) -> list[str]:
        self.last_key += 1
        item = f"INSERT INTO app.item VALUES ({self.last_key}, {sale}, 'mark-' || ({scope}))"
        return [item, f"INSERT INTO app.tax VALUES ({self.last_key})"]

    def sell(self, site: Site, dice: Dice) -> None:
        is_taken, scope = dice.chance("taken", 12), self.scope(site, dice)
        key = dice.below("key", self.last_key + 1) if is_taken else self.last_key + 1
        sale = f"INSERT INTO app.sale VALUES ({key}, '{scope}', 'mark-{scope}', NULL, 1)"
        self.totals.pop(key, None)
        statements = dice.shuffled("order", [sale, *self.children(key, f"'{scope}'")])
        if self.write(site, "; ".join(statements)) and not is_taken:
            self.totals[key] = 1

    def marking(self, sale: int) -> str:
        """Returns statements that take a sale's orphans home, and give its items the texts of their scopes."""
        changes = ("sale = sale", "mark = 'mark-' || gundb_scope")
        return "; ".join(f"UPDATE app.item SET {change} WHERE sale = {sale}" for change in changes)

    def add(self, site: Site, dice: Dice) -> None:
        for key in self.sale(site, dice):
            if self.write(site, f"UPDATE app.sale SET total = total + 1 WHERE id = {key}") and key in self.totals:
                self.totals[key] += 1

    def extend(self, site: Site, dice: Dice) -> None:
        for key in self.sale(site, dice):
            self.write(site, "; ".join(self.children(key, SCOPE_OF.format(key))))

    def label(self, site: Site, dice: Dice) -> None:
        for key in self.sale(site, dice):
            self.write(site, f"UPDATE app.sale SET code = 'code {dice.below('code', 2)}' WHERE id = {key}")

    def move(self, site: Site, dice: Dice) -> None:
        to = self.scope(site, dice)
        for key in self.sale(site, dice, is_judged=False):
            self.write(
                site, f"UPDATE app.sale SET shop = '{to}', mark = 'mark-{to}' WHERE id = {key}; {self.marking(key)}"
            )

    def delete(self, site: Site, dice: Dice) -> None:
        for key in self.sale(site, dice, is_judged=False):
            self.write(site, f"DELETE FROM app.sale WHERE id = {key}")

    def forget(self, site: Site, dice: Dice) -> None:
        for key in self.sale(site, dice, is_judged=False):
            self.write(site, f"SELECT gundb.forget_all('{key}', '{{app.sale}}')")

    def revert(self, site: Site, dice: Dice) -> None:
        for key in self.sale(site, dice, is_judged=False):
            for stream in site.app.ask(f"SELECT 'scope/' || ({SCOPE_OF.format(key)})"):
                updates = f"""tracked."{stream}" WHERE key = 'sale/{key}' AND type = 'Updated'"""
                self.write(site, f"SELECT gundb.revert('{stream}', ARRAY[id]) FROM {updates} LIMIT 1")

    def grant(self, site: Site, dice: Dice) -> None:
        self.grants[site.name].add(dice.pick("scope", SCOPES))
        site.note(f"-- has the scopes {sorted(self.grants[site.name])}")

    def back_up(self, site: Site, _: Dice) -> None:
        # Orphans would fail the foreign keys of the dump.
        site.app.run("""DELETE FROM app.item WHERE sale NOT IN (SELECT id FROM app.sale);
                        DELETE FROM app.tax WHERE id NOT IN (SELECT id FROM app.item)""")
        site.note("-- is saved by pg_dump")
        self.backup = (site.dump(), site.admin.ask("SELECT gundb.recovery_code()")[0])

    def restore(self, lost: Site, _: Dice) -> None:
        assert self.backup
        self.take(self.sites["a"], lost)
        lost.note("-- is dropped, and restored from its dump")
        lost.close()
        lost.server.drop_database(lost.name)
        site = self.sites[lost.name] = Site(lost.name, lost.server, self.record, self.backup[0])
        site.admin.ask("SELECT gundb.join(%s)", self.backup[1])
        site.admin.ask("SELECT gundb.take_over()")

    def judge(self) -> None:
        hub, *shops = self.sites.values()

        def agree() -> bool:
            carried = [self.take(hub, shop) for shop in shops] + [self.take(shop, hub) for shop in shops]
            return not any(carried) and not self.differences()

        if not holds_within(agree, 30):
            raise Finding(Verdict.SILENT_DIFFERENCE, "\n".join(self.differences()))
        shown = dict(hub.app.ask("SELECT ARRAY[id, total] FROM app.sale"))
        if wrong := {key: (shown.get(key), total) for key, total in self.totals.items() if shown.get(key) != total}:
            raise Finding(Fault.LOST, f"shown and written: {wrong}")
        for site in self.sites.values():
            if differing := site.admin.ask("SELECT c::text FROM gundb.self_check() c WHERE differing > 0"):
                raise Finding(Verdict.REPORTED_DIFFERENCE, f"{site.name}: {differing}")
        for shop in shops:
            stored = shop.dump("--data-only").sql
            if leaked := [scope for scope in set(SCOPES) - self.grants[shop.name] if f"mark-{scope}" in stored]:
                raise Finding(Fault.LEAK, f"{shop.name} has {leaked}")

    def differences(self) -> list[str]:
        """A site may lack a row only if it shows that key in another scope, and lists it."""
        rows = {
            (name, scope): dict(site.app.ask(ROWS.format(scope)))
            for name, site in self.sites.items()
            for scope in self.grants[name]
        }
        lines = []
        for (name, scope), own in rows.items():
            shown = {key for other in self.grants[name] for key in rows[name, other]}
            listed = self.sites[name].admin.ask("SELECT replace(key, 'app.', '') FROM gundb.table_late")
            for other in self.sites:
                lines += [
                    f"{key} of {scope} is {own.get(key)} at {name}, and {row} at {other}"
                    for key, row in rows.get((other, scope), {}).items()
                    if own.get(key) != row and (key in own or key not in shown or key not in listed)
                ]
        return lines
