"""A hub and two shops that write, move and forget sales while they are apart. Both shops have the scope `mall`.

Each text in a row names the row's scope. No shop may store the text of a scope that it was never granted.
In some lives the tables gain their scopes midway, the shops follow the hub's migrations, or the histories are cut.
If GUNDB_RELAY names the program of a release, some lives have an edge node of that release before each shop.
"""

import json
import os
import tempfile
from enum import Enum
from pathlib import Path

import psycopg

from storm.dice import Dice
from storm.holdings import EVENTS_PER_ROW, SHORT, last_cut, write_for_cut
from storm.server import TIMEOUT, holds_within, run_program, wait_until
from storm.site import Backup, Dump, Site
from storm.steps.statements import OWN
from storm.verdict import Finding, Verdict
from storm.world import Equipment, Options, WorldOfSites

STEPS = 45
SCOPES = ("north", "south", "mall", "office")
ACTIONS = {"sell": 8, "add": 6, "extend": 4, "label": 3, "move": 5, "delete": 2, "forget": 1, "revert": 1, "carry": 14}
ACTIONS |= {"number": 3, "migrate": 2}

EMPTY = "SELECT gundb.grant_admin('app'); GRANT CREATE ON DATABASE {0} TO app;"
TABLES = """
SET ROLE app; CREATE SCHEMA app;
CREATE TABLE app.till (shop text PRIMARY KEY, last int NOT NULL DEFAULT 1);
CREATE TABLE app.sale (id int PRIMARY KEY, shop text, mark text, code text UNIQUE, total int NOT NULL DEFAULT 0);
CREATE TABLE app.item (id int PRIMARY KEY, sale int REFERENCES app.sale ON DELETE CASCADE INITIALLY DEFERRED,
                       mark text);
CREATE TABLE app.tax (id int PRIMARY KEY REFERENCES app.item ON DELETE CASCADE INITIALLY DEFERRED)"""
PARTITIONS = """ PARTITION BY RANGE (id);
CREATE TABLE app.tax_1 PARTITION OF app.tax FOR VALUES FROM (0) TO (9);
CREATE TABLE app.tax_2 PARTITION OF app.tax DEFAULT"""
OPTIONS = {"sale": {"sum": ["total"]}, "till": {"series": ["last"]}}
SHARE, DIVIDE = (
    f"SELECT FROM gundb.track_schema('app', strict => true, options => '{json.dumps({**OPTIONS, **more})}')"
    for more in ({}, {"*": {"scope": "shop"}})
)
MARK = """UPDATE app.sale SET mark = 'mark-' || shop;
UPDATE app.item i SET mark = 'mark-' || shop FROM app.sale s WHERE s.id = i.sale"""
ROWS = """SELECT ARRAY['sale/' || id, to_jsonb(r)::text] FROM app.sale r WHERE shop = '{0}'
UNION ALL SELECT ARRAY['item/' || id, to_jsonb(r)::text] FROM app.item r WHERE gundb_scope = '{0}'
UNION ALL SELECT ARRAY['tax/' || id, to_jsonb(r)::text] FROM app.tax r WHERE gundb_scope = '{0}'"""
EXPORT = "SELECT gundb.export_bundle(%s::text[], %s::gundb.clock)"
ACKNOWLEDGED = """SELECT count(*) FROM gundb.definition
WHERE type = 'Acknowledged' AND site NOT IN (SELECT site FROM gundb.own_run)"""
PENDING = """SELECT ARRAY[replace(event_stream, 'scope/', ''), replace(key, 'app.', '')] FROM gundb.pending
WHERE kind = 'row'"""
SCOPE_OF = "SELECT shop FROM app.sale WHERE id = {0}"


class Fault(Enum):
    LEAK = "text outside its scope"
    LOST = "sale or amount that is lost or doubled"
    NUMBER_TWICE = "number that a series has given twice"


class ScopesWorld(WorldOfSites[Dice]):
    """Random lives of a hub and two shops that have only their own rows. Fails if any life has a fault."""

    verdicts = (*Fault, Verdict.FALSE_ALARM, Verdict.SILENT_DIFFERENCE, Verdict.REPORTED_DIFFERENCE)

    @staticmethod
    def draw(seed: int, options: Options) -> Dice:
        return Dice(f"scopes {seed}")

    def __init__(self, life: Dice, equipment: Equipment, directory: Path) -> None:
        super().__init__(life, equipment, directory)
        self.dice = life
        self.grants = {"a": set(SCOPES), "b": {"north", "mall"}, "c": {"south", "mall"}}
        self.last_key = 0
        # The totals of the sales that were only added to.
        self.totals: dict[int, int] = {}
        self.backup: Backup | None = None
        self.follows = self.dice.chance("follow", 25)
        # The sites that have had the tables without scopes.
        self.earlier = self.dice.pick("earlier", ["", "", "ab", "abc"])
        self.numbers: set[tuple[str, str]] = set()
        # A relay that never acknowledges would hold up a cut.
        is_relayed = self.dice.chance("relay", 15) and not self.dice.chance("cut", 15)
        self.relay = os.environ.get("GUNDB_RELAY", "") if is_relayed else ""

    def run(self) -> None:
        for name in self.earlier or self.grants:
            self.begin(name, self.dice.part(name))
        steps = [(self.dice.weighted(at, ACTIONS), self.dice.part(at)) for at in range(STEPS)]
        if self.earlier:
            steps.insert(5 + self.dice.below("gain", 20), ("gain", self.dice))
        if self.dice.chance("grant", 30):
            steps.insert(self.dice.below("granted", STEPS), ("grant", self.dice.part("grant")))
        if self.dice.chance("cut", 15):
            steps.insert(27 + self.dice.below("closed", 15), ("cut", self.dice))
        if self.dice.chance("restore", 25):
            steps.insert(30, ("restore", self.dice))
            steps.insert(self.dice.below("backup", 30), ("back_up", self.dice))
        for action, dice in steps:
            names = "b" if action in ("back_up", "restore") else list(self.sites)[action == "carry" :]
            self.counts[action] += 1
            getattr(self, action)(self.sites[dice.pick("site", names)], dice)
        self.judge()

    def begin(self, name: str, dice: Dice) -> None:
        tables = TABLES + (PARTITIONS if dice.chance("partitions", 50) else "")
        dump = Dump.of_script(EMPTY.format(name) + ("" if self.follows and name != "a" else tables))
        version = 15 if self.follows and name == "a" else dice.pick("version", [15, 18])
        site = self.sites[name] = Site(name, self.servers[version], self.record, dump)
        site.admin.ask(f"SELECT gundb.set_site_name('{name}')")
        if name == "a":
            for at in range(dice.below("earlier", 4)):
                self.sell(site, dice.part(at))
            site.app.run(
                f"INSERT INTO app.till SELECT unnest(ARRAY{list(SCOPES)}); {SHARE if self.earlier else DIVIDE}"
            )
            if self.follows:
                store = site.url().replace("peer@", "app@")
                run_program([str(self.equipment.program), "--store", store, "schema", "publish"])
            return
        self.take(site, self.sites["a"])
        if self.follows:
            site.admin.run("SELECT gundb.follow_schema('a', 'app')")
        else:
            site.app.run("SELECT gundb.track_schema('app', begins => false)")
        wait_until(
            lambda: site.admin.ask("SELECT count(begun_at) FROM gundb.tracked_table") == [4], "a shop has joined"
        )

        def has_number() -> bool:
            self.exchange([site])
            return not site.admin.ask("SELECT 1 FROM gundb.table_problems() WHERE message ~ 'number|written again'")

        wait_until(has_number, "a shop has its number")

    def has_scopes(self, site: Site) -> bool:
        return not self.earlier or bool(site.admin.ask("SELECT 1 FROM gundb.definition WHERE key = 'scoped/'"))

    def gain(self, _: Site, dice: Dice) -> None:
        hub = self.sites["a"]
        wait_until(lambda: not hub.admin.ask("SELECT 1 FROM gundb.pending"), "the hub has settled its clashes")
        hub.app.run(f"{MARK}; {DIVIDE}")
        if "c" not in self.sites:
            self.begin("c", dice.part("c"))

    def take(self, site: Site, source: Site) -> int:
        """Imports the new events that a link would carry: those of the scopes that both have. Returns their number."""
        if "a" not in (site.name, source.name) and self.has_scopes(site) != self.has_scopes(source):
            return 0
        site.note(f"-- imports a bundle of {source.name}")
        names = [f"scope/{scope}" for scope in self.grants[site.name] & self.grants[source.name]]
        withheld = "[/.]" if site.name != "a" and self.has_scopes(source) else "/"
        held = f"ARRAY(SELECT name FROM gundb.stream_table WHERE name !~ '{withheld}' OR name = ANY (%s))"
        [clock] = site.admin.ask("SELECT gundb.site_clock()::text")
        [streams] = source.admin.ask(f"SELECT {held}", names)
        if self.relay and "a" in (site.name, source.name):
            bundles = self.relayed(max(site.name, source.name), source, streams, clock)
        else:
            bundles = source.admin.ask(EXPORT, streams, clock)
        [acknowledged] = site.admin.ask(ACKNOWLEDGED)
        count = sum(site.admin.ask("SELECT new FROM gundb.import_bundle(%s)", bundle)[0] for bundle in bundles)
        self.settle(site)
        # With a history that closes after a second, sites acknowledge as often.
        return max(0, int(count - site.admin.ask(ACKNOWLEDGED)[0] + acknowledged))

    def relayed(self, shop: str, source: Site, streams: list[str], since: str) -> list[bytes]:
        """Gives a shop's relay the new events of a site, and returns the relay's own bundles."""
        self.counts["relay"] += 1
        store, stick = self.directory / shop, Path(tempfile.mkdtemp(dir=self.directory))
        relay = [self.relay, "--store", str(store)]
        if not store.exists():
            run_program([*relay, "init", "--name", f"relay-{shop}"])
        for bundle in source.admin.ask(EXPORT, streams, run_program([*relay, "clock"]).strip()):
            (stick / "in").write_bytes(bundle)
            run_program([*relay, "bundle", "import", str(stick / "in")])
        run_program([*relay, "bundle", "export", str(stick), "--streams", ",".join(streams), "--since", since])
        return [file.read_bytes() for file in sorted(stick.glob("*.gundb"))]

    def settle(self, site: Site) -> None:
        wait_until(lambda: not site.admin.ask("SELECT 1 FROM gundb.staged"), "a bundle is stored")
        if self.follows:
            wait_until(lambda: set(site.admin.ask(OWN)) <= {"done", "unknown"}, "a site has run its steps")
        if site.name in self.earlier and self.has_scopes(site):
            wait_until(lambda: site.admin.ask("SELECT 1 FROM gundb.old_stream"), "a site has switched")

    def exchange(self, shops: list[Site]) -> int:
        hub = self.sites["a"]
        return sum(self.take(hub, shop) for shop in shops) + sum(self.take(shop, hub) for shop in shops)

    def carry(self, shop: Site, dice: Dice) -> None:
        other = self.sites[dice.pick("other", "".join(["aa", *self.sites]).replace(shop.name, ""))]
        self.take(*((shop, other) if dice.chance("inward", 50) else (other, shop)))

    def write(self, site: Site, sql: str) -> bool:
        """Returns false if the application's own constraints refuse it, or if the site must first see its restore."""
        try:
            site.app.run(sql if self.has_scopes(site) else sql.replace("mark-", "any-"))
        except (psycopg.errors.UniqueViolation, psycopg.errors.ForeignKeyViolation):
            return False
        except psycopg.errors.SerializationFailure:
            if not self.backup:
                raise
            return False
        return True

    def sale(self, site: Site, dice: Dice, is_judged: bool = True) -> list[int]:
        """Returns the key of a sale in the site's scopes, if it shows any."""
        own = site.app.ask("SELECT id FROM app.sale WHERE shop = ANY (%s) ORDER BY 1", list(self.grants[site.name]))
        keys = dice.shuffled("sales", own)[:1]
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
        any_sale = dice.shuffled("sales", site.app.ask("SELECT id FROM app.sale ORDER BY 1"))[:1]
        for key in self.sale(site, dice) if self.has_scopes(site) else any_sale:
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
            marking = self.marking(key) if self.has_scopes(site) else ""
            self.write(site, f"UPDATE app.sale SET shop = '{to}', mark = 'mark-{to}' WHERE id = {key}; {marking}")

    def number(self, site: Site, dice: Dice) -> None:
        scope = self.scope(site, dice)
        if site.name == "b" and self.counts["restore"]:
            return
        for number in site.app.run(f"UPDATE app.till SET last = last + 1 WHERE shop = '{scope}' RETURNING last"):
            if (scope, number) in self.numbers:
                raise Finding(Fault.NUMBER_TWICE, f"{number} of {scope} at {site.name}")
            self.numbers.add((scope, number))

    def migrate(self, _: Site, dice: Dice) -> None:
        if self.follows:
            self.counts["step"] += 1
            table, step = dice.pick("table", ["sale", "item", "tax"]), self.counts["step"]
            self.sites["a"].app.run(f"SELECT gundb.migrate('ALTER TABLE app.{table} ADD c{step} int DEFAULT {step}')")

    def cut(self, *_: object) -> None:
        """Waits until all sites follow a cut of the scope that they share. Shop c drops the covered events."""
        hub, *shops = self.sites.values()
        hub.app.run(f"SELECT gundb.close_history('app.sale', '{SHORT}')")
        self.exchange(shops)
        shops[1].app.run(f"SELECT gundb.set_retention('app.sale', '{SHORT}', 'a')")
        changes = EVENTS_PER_ROW * (3 * self.last_key + 1)
        write_for_cut(hub.app, "UPDATE app.till SET last = last + 1 WHERE shop = 'mall'", changes)

        def is_cut() -> bool:
            self.exchange(shops)
            return all(last_cut(site.admin, "scope/mall") for site in self.sites.values())

        if not holds_within(is_cut, TIMEOUT):
            raise Finding(Verdict.STUCK, f"no cut: {hub.admin.ask('SELECT r::text FROM gundb.retention r')}")

    def delete(self, site: Site, dice: Dice) -> None:
        for key in self.sale(site, dice, is_judged=False):
            self.write(site, f"DELETE FROM app.sale WHERE id = {key}")

    def forget(self, site: Site, dice: Dice) -> None:
        for key in self.sale(site, dice, is_judged=False):
            self.write(site, f"SELECT gundb.forget_all('{key}', '{{app.sale}}')")

    def revert(self, site: Site, dice: Dice) -> None:
        for key in [] if self.counts["cut"] else self.sale(site, dice, is_judged=False):
            for scope in site.app.ask(SCOPE_OF.format(key)):
                stream, prefix = (f"scope/{scope}", "app.sale/") if self.has_scopes(site) else ("app.sale", "")
                updates = f"""tracked."{stream}" WHERE key = '{prefix}{key}' AND type = 'Updated'"""
                try:
                    self.write(site, f"SELECT gundb.revert('{stream}', ARRAY[id]) FROM {updates} LIMIT 1")
                except psycopg.errors.ObjectNotInPrerequisiteState as refusal:
                    if self.counts["revert"] == 1 or "is already reverted" not in str(refusal):
                        raise

    def grant(self, site: Site, dice: Dice) -> None:
        self.grants[site.name].add(dice.pick("scope", SCOPES))
        site.note(f"-- has the scopes {sorted(self.grants[site.name])}")

    def back_up(self, site: Site, _: Dice) -> None:
        # Orphans would fail the foreign keys of the dump.
        site.app.run("""DELETE FROM app.item WHERE sale NOT IN (SELECT id FROM app.sale);
                        DELETE FROM app.tax WHERE id NOT IN (SELECT id FROM app.item)""")
        self.backup = site.back_up()

    def restore(self, lost: Site, _: Dice) -> None:
        assert self.backup
        self.take(self.sites["a"], lost)
        lost.restore(self.backup)
        self.settle(lost)

    def judge(self) -> None:
        hub, *shops = self.sites.values()

        def agree() -> bool:
            copying = "SELECT 1 FROM gundb.table_problems() WHERE message ~ 'in scopes yet'"
            is_busy = self.exchange(shops) or any(site.admin.ask(copying) for site in self.sites.values())
            return not is_busy and not self.differences()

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
        """A site may lack only a pending row, whose key it shows in another scope.

        A row or its update may also be pending if the site shows its code in another scope, and one of these two rows
        waits for its key at the hub. Only the hub settles such a clash, once it shows both.
        """
        rows = {
            (name, scope): dict(site.app.ask(ROWS.format(scope)))
            for name, site in self.sites.items()
            for scope in self.grants[name]
        }
        pending = {(name, *row) for name, site in self.sites.items() for row in site.admin.ask(PENDING)}

        def waits_for_key(name: str, scope: str, key: str) -> bool:
            others = self.grants[name] - {scope}
            return (name, scope, key) in pending and any(key in rows[name, other] for other in others)

        def waits_for_hub(name: str, scope: str, key: str, wanted: str) -> bool:
            code = json.loads(wanted).get("code")
            return (name, scope, key) in pending and any(
                waits_for_key("a", scope, key) or waits_for_key("a", other, holder)
                for other in self.grants[name] - {scope}
                for holder, row in rows[name, other].items()
                if code and json.loads(row).get("code") == code
            )

        return [
            f"{key} of {scope} is {own.get(key)} at {name}, and {row} at {other}"
            for (name, scope), own in rows.items()
            for other in self.sites
            for key, row in rows.get((other, scope), {}).items()
            if own.get(key) != row
            and not waits_for_hub(name, scope, key, row)
            and not (waits_for_hub(other, scope, key, own[key]) if key in own else waits_for_key(name, scope, key))
        ]
