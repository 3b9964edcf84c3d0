"""The sites of one life, and what each step does to them.

Where gundb refuses something by design, the step does what the refusal tells a user to do. A step that a site cannot
take, because it has not joined, is left out.
"""

import math
from collections.abc import Iterable, Sequence
from enum import Enum
from pathlib import Path

import psycopg

from storm import application, partitions
from storm.application import CREATE_TABLES, TABLES
from storm.dice import Dice
from storm.edge import Edge
from storm.judge import await_repeated_orders, exchange_all, judge
from storm.server import Server, wait_until
from storm.site import Backup, Dump, Site
from storm.tables.life import FEATURES, Life, Step, draw_features, draw_life, used_features
from storm.tables.retention import Retention
from storm.tables.shrinking import PASSES
from storm.tables.transactions import transact
from storm.verdict import Verdict
from storm.world import Equipment, Options, WorldOfSites

REPORTED_PERCENT_MAX = 2

PREPARE_TEMPLATE = f"""
SELECT gundb.grant_admin('app'); GRANT CREATE ON SCHEMA public TO app; CREATE SCHEMA twin AUTHORIZATION app;
SET ROLE app; {CREATE_TABLES}; SET search_path = twin; {CREATE_TABLES}"""
JOIN = "SELECT " + ", ".join(f"gundb.track_table('{table}')" for table in TABLES)
# The SQLSTATE for a joining table with a column that other sites may have under another name.
MAY_BE_RENAMED = "55000"
HAS_JOINED = f"SELECT 1 FROM gundb.tracked_table HAVING count(begun_at) = {len(TABLES)}"
HAS_KEYS = f"{HAS_JOINED} AND NOT EXISTS (SELECT FROM gundb.key_block WHERE first_key = 0)"


class TablesWorld(WorldOfSites[Life]):
    """Random lives of an application with tracked tables.

    Fails if any life has a fault, or if more than 2 % of them, rounded up, end with a difference that health reports.
    """

    supported = ("only", "without", "retention", "shrink", "patience")
    features = FEATURES
    verdicts = tuple(Verdict)
    template = PREPARE_TEMPLATE
    shrinking = PASSES

    @staticmethod
    def draw(seed: int, options: Options) -> Life:
        return draw_life(seed, (draw_features(seed) if options.only is None else options.only) - options.without)

    @staticmethod
    def passes(found: Sequence[Enum], lives: int, options: Options) -> bool:
        reported = found.count(Verdict.REPORTED_DIFFERENCE)
        return reported == len(found) and reported <= math.ceil(lives * REPORTED_PERCENT_MAX / 100)

    @staticmethod
    def unused_features(lives: Iterable[Life]) -> set[str]:
        return set(FEATURES).difference(*map(used_features, lives))

    def __init__(self, life: Life, equipment: Equipment, directory: Path) -> None:
        super().__init__(life, equipment, directory)
        # Pairs of a site and the peer that it dials.
        self.links: set[tuple[str, str]] = set()
        self.backups: dict[str, Backup] = {}
        self.edge: Edge | None = None
        self.retention = Retention(self.sites)

    def run(self) -> None:
        for server in self.servers.values():
            server.session.ask(f"ALTER ROLE app {'SUPERUSER' if self.life.is_owner_superuser else 'NOSUPERUSER'}")
            server.set_self_check(is_frequent=self.life.has_retention)
        first = self.create("a")
        first.app.run(application.FIRST_ROWS)
        first.migrate(self.life.migrations, self.life.first_stage)
        first.app.run(application.BEGIN_TRACKING)
        for step in self.life.steps:
            self.take_step(step)
        for site in self.sites.values():
            site.migrate(self.life.migrations, max((one.number for one in self.life.migrations), default=0))
        self.story.append("-- all sites exchange events until there are no new ones")
        if self.life.has_retention:
            self.retention.exchange()
            self.retention.retire_relay()
        if any(step.action == "forget" for step in self.life.steps):
            await_repeated_orders(list(self.sites.values()))
        if any(site.hides_rows() for site in self.sites.values()):
            exchange_all(list(self.sites.values()))
        for site in self.sites.values():
            partitions.show_all(site, Dice(site.name))
        judge(list(self.sites.values()), self.equipment.options.patience, with_self_check=self.life.has_retention)
        if self.life.has_retention:
            self.retention.check()

    def create(self, name: str, server: Server | None = None, dump: Dump | None = None) -> Site:
        server = server or self.servers[18 if name in self.life.on_18 else 15]
        owner = "a superuser" if self.life.is_owner_superuser else "no superuser"
        self.story.append(f"{name}: -- is on PostgreSQL {server.version}; the tables' owner is {owner}")
        site = self.sites[name] = Site(name, server, self.record, dump)
        site.admin.ask(f"SELECT gundb.set_site_name('{name}'), gundb.grant_peer('peer', accept => 'any')")
        return site

    def take_step(self, step: Step) -> None:
        if step.action == "join":
            self.join(self.create(step.site), step.stage)
        elif step.action == "schema_only":
            self.join_by_dump(step, self.sites.get(step.other, self.sites["a"]))
        elif step.site in self.sites:
            site, other = self.sites[step.site], self.sites.get(step.other, self.sites["a"])
            if step.action not in ("carry", "live", "edge"):
                self.act_alone(site, step, other)
            elif other is not site:
                self.connect(site, step.action, other)
            site.retry_pending()

    def act_alone(self, site: Site, step: Step, other: Site) -> None:
        table, dice = step.table, step.dice
        match step.action:
            case "write":
                is_alone = all(site.name not in link for link in self.links)
                transact(site, step.statements, lambda: carry(site, other), is_alone)
            case "migrate":
                site.migrate(self.life.migrations, step.stage)
            case "vacuum_full":
                site.app.run(f"VACUUM FULL {table}")
            case "partitions":
                # Only PostgreSQL 15 has pg_partman, and any site may be made from another's dump.
                partitions.change(site, dice, may_use_partman=not self.life.on_18)
            case "track_again":
                site.app.run(f"SELECT gundb.track_table('{table}')")
            case "toggle_sum":
                sums = [one.name for one in site.columns.values() if one.table == table and one.is_amount]
                chosen = ",".join(name for name in sums if dice.chance(name, 70))
                site.app.run(f"SELECT gundb.track_table_with('{table}', sum => '{{{chosen}}}')")
            case "toggle_exclude":
                chosen = dice.pick("exclude", ["", "", "seen"])
                site.app.run(f"SELECT gundb.track_table_with('product', exclude => '{{{chosen}}}')")
            case "forget":
                # The manual says to forget at a site with the whole history.
                site = self.sites["a"] if (site.name, table) in self.retention.short else site
                keep = dice.pick("keep", ["", {"product": "stock", "line": "pos", "tag": "hits"}[table]])
                changed = f"SELECT key FROM tracked.{table} WHERE meta ? 'gundb.became' AND key IS NOT NULL"
                keys = f"SELECT key FROM tracked.{table} WHERE type = 'Inserted' AND key <> ALL ({changed})"
                keys += " AND key IS NOT NULL"
                for key in site.admin.ask(f"{keys} ORDER BY md5(key || {dice.below('key', 9)}) LIMIT 1"):
                    site.admin.run(f"SELECT gundb.forget('{table}', key => '{key}', keep => '{{{keep}}}')")
            case "history_cursor":
                watch_history(site, table, "leave_cursor", application.LEAVE_CURSOR)
            case "history_abroad":
                watch_history(site, table, "copy_abroad", application.COPY_ABROAD.format(port=site.server.port))
            case "event_trigger":
                site.admin.run(application.LOG_DDL)
            case "back_up":
                self.back_up(site)
            case "restore":
                self.restore(site)
            case "close_history":
                self.retention.close(site, table)
            case "retain":
                self.retention.retain(site, table, dice)
            case "cut":
                self.retention.cut(site, table, dice, self.edge)

    def connect(self, site: Site, way: str, other: Site) -> None:
        link = (site.name, other.name)
        if way == "edge":
            self.edge = self.edge or Edge(self.equipment.program, self.directory / "edge")
            self.retention.relay(self.edge, other)
            self.retention.relay(self.edge, site)
        elif way == "live" and link in self.links:
            self.disconnect(link)
        elif way == "live":
            site.admin.run(f"SELECT gundb.add_peer('{other.name}', '{other.url()}')")
            self.links.add(link)
        else:
            carry(site, other)

    def disconnect(self, link: tuple[str, str]) -> None:
        self.sites[link[0]].admin.run(f"SELECT gundb.drop_peer('{link[1]}')")
        self.links.remove(link)

    def cut_off(self, site: Site) -> None:
        for link in sorted(link for link in self.links if site.name in link):
            self.disconnect(link)

    def join(self, site: Site, stage: int) -> None:
        first = self.sites["a"]
        site.migrate(self.life.migrations, max(stage, self.life.first_stage))
        self.receive_streams(site)
        try:
            site.app.run(JOIN)
        except psycopg.Error as error:
            if error.sqlstate != MAY_BE_RENAMED or site.stage <= first.stage:
                raise
        # gundb refuses a table with such a column, or lets it wait if it is empty.
        if site.stage > first.stage and not site.admin.ask(HAS_JOINED):
            site.note("-- has not joined, since it is ahead of the others")
            first.migrate(self.life.migrations, site.stage)
            self.receive_streams(site)
            site.app.run(JOIN)
        self.await_keys(site)

    def join_by_dump(self, step: Step, source: Site) -> None:
        name = step.site
        # A dump of PostgreSQL 18 does not load into 15.
        server = self.servers[18] if name in self.life.on_18 else source.server
        self.story.append(f"{name}: -- is made from pg_dump --schema-only of {source.name}")
        site = self.create(name, server, source.dump("--schema-only"))
        carry(site, source)
        self.receive_streams(site)
        # The application does not know when the site has joined and has keys.
        transact(site, step.statements, lambda: None, is_alone=False)
        self.await_keys(site)

    def receive_streams(self, site: Site) -> None:
        carry(site, self.sites["a"])
        if self.retention.unkept:
            self.retention.exchange()
        is_stored = "SELECT NOT EXISTS (SELECT FROM gundb.staged)"
        wait_until(lambda: site.admin.ask(is_stored)[0], "the streams have tables")

    def await_keys(self, site: Site) -> None:
        first = self.sites["a"]
        site.note("-- exchanges bundles with a until it has keys")

        def has_keys() -> bool:
            try:
                first.take(site)
                site.take(first)
            except psycopg.errors.LockNotAvailable:
                # The worker locks a history while its table joins.
                return False
            return bool(site.admin.ask(HAS_KEYS))

        wait_until(has_keys, "a site that joins has keys")

    def back_up(self, site: Site) -> None:
        self.cut_off(site)
        # A dump cannot restore a foreign key that has orphans.
        if not site.admin.ask("SELECT 1 FROM gundb.orphans('line')"):
            self.backups[site.name] = site.back_up()

    def restore(self, site: Site) -> None:
        if site.name in self.backups:
            self.cut_off(site)
            site.restore(self.backups[site.name])
            self.retention.note_restore(site)


def carry(site: Site, source: Site) -> None:
    site.note(f"-- imports a bundle of {source.name}")
    site.take(source)


def watch_history(site: Site, table: str, function: str, definition: str) -> None:
    trigger = f"{function} AFTER INSERT ON tracked.{table} FOR EACH ROW EXECUTE FUNCTION {function}()"
    site.admin.run(f"{definition}; CREATE OR REPLACE TRIGGER {trigger}")
