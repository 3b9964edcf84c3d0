"""The sites of a life together: how they are set up, exchange events, and are restored.

hub ── district ── north ── tablet
 └──── old ─────── south           without the site of the last release, south dials the district
"""

from functools import partial
from pathlib import Path

from storm.dice import Dice
from storm.everything.ledger import Ledger, Part
from storm.everything.sites import Backup, Database, Tablet, filters
from storm.production.machines import Machines
from storm.server import run_program, wait_until
from storm.world import Equipment

SCOPES = {
    "hub": {"north", "south", "mall", "office"},
    "district": {"north", "south", "mall"},
    "old": {"south", "mall"},
    "north": {"north", "mall"},
    "south": {"south", "mall"},
}
PREPARE = """CREATE EXTENSION gundb; CREATE ROLE app LOGIN; GRANT ALL ON SCHEMA public TO app;
GRANT CREATE ON DATABASE postgres TO app; SELECT gundb.grant_admin('app'), gundb.set_site_name('{}')"""
PRODUCT = "CREATE TABLE product (id serial PRIMARY KEY, note text, price int)"
TABLES = """
CREATE TABLE till (shop text PRIMARY KEY, last int NOT NULL DEFAULT 1);
CREATE TABLE sale (id serial PRIMARY KEY, shop text NOT NULL, note text, extra text, price int,
                   total bigint NOT NULL DEFAULT 0);
CREATE TABLE line (id serial, part int, sale int NOT NULL REFERENCES sale ON DELETE CASCADE, note text,
                   PRIMARY KEY (id, part)) PARTITION BY LIST (part);
CREATE TABLE line_0 PARTITION OF line FOR VALUES IN (0);
CREATE TABLE line_1 PARTITION OF line FOR VALUES IN (1);
CREATE TABLE line_rest PARTITION OF line DEFAULT;
INSERT INTO till VALUES ('north'), ('south'), ('mall'), ('office');
SELECT FROM gundb.track_schema(strict => true, options => '{
    "*": {"scope": "shop"}, "product": {"scope": false}, "sale": {"sum": ["total"]}, "till": {"series": ["last"]}}')"""
IS_READY = """SELECT 1 FROM gundb.tracked_table
              HAVING count(begun_at) = 4 AND NOT EXISTS (SELECT FROM gundb.table_problems())"""
CHANGES = "SELECT count(*) FROM gundb.event WHERE type <> 'Acknowledged'"


class Chain:
    def __init__(self, equipment: Equipment, directory: Path, dice: Dice, ledger: Ledger, story: list[str]) -> None:
        self.equipment, self.directory, self.dice, self.ledger, self.story = equipment, directory, dice, ledger, story
        self.old = equipment.options.old
        self.machines = {tree: Machines(equipment.home / tree, directory) for tree in ("15", "18", "previous")}
        self.sites: dict[str, Database] = {}
        self.tablet: Tablet | None = None
        self.backups: dict[str, Backup] = {}
        # The restored sites that have not exchanged all events since.
        self.unsettled: set[str] = set()

    @property
    def hub(self) -> Database:
        return self.sites["hub"]

    def program(self, name: str) -> Path:
        is_old = self.old == "all" or name == "old"
        return self.equipment.home / "previous/gundb" if is_old else self.equipment.program

    def add_site(self, name: str, upstream: str | None = None) -> Database:
        tree = "15" if name == "hub" else self.dice.pick(name, ["15", "18"])
        machines = self.machines["previous" if self.old == "all" or name == "old" else tree]
        site = self.sites[name] = Database(name, len(self.sites) + 1, machines, self.program(name), SCOPES[name])
        site.boot()
        site.ask(PREPARE.format(name))
        if upstream:
            site.upstream = self.sites[upstream]
            code, site.line = site.upstream.invite(name, site.scopes, "own" if name == "south" else "any")
            site.ask("SELECT gundb.join(%s)", code)
            wait_until(site.sync, f"{name} has joined")
        return site

    def begin(self, has_tablet: bool) -> None:
        self.add_site("hub").ask(f"SET ROLE app; {PRODUCT}; {TABLES}; RESET ROLE")
        self.hub.command("schema", "publish", user="app")
        self.add_site("district", "hub")
        if self.old == "one":
            self.add_site("old", "hub").tables = ["product"]
            self.sites["old"].ask(f"SET ROLE app; {PRODUCT}; RESET ROLE; SELECT gundb.track_table('product')")
        followers = [self.sites["district"], self.add_site("north", "district")]
        followers.append(self.add_site("south", "old" if self.old == "one" else "district"))
        for site in followers:
            site.ask("SELECT gundb.follow_schema('hub', 'app')")
        for site in followers:
            wait_until(partial(site.ask, IS_READY), f"{site.name} has its tables")
        if has_tablet:
            self.tablet = Tablet(self.program("tablet"), self.directory / "tablet", "north")
            code, self.tablet.line = self.sites["north"].invite("tablet", {"north"}, "own")
            run_program([*self.tablet.command, "join", code])

    def end(self) -> list[str]:
        """Returns the log, which all servers share."""
        for site in (*self.sites.values(), self.tablet):
            if site and site.line:
                site.line.close()
        return [machines.end() for machines in self.machines.values()][-1]

    def set_scopes(self, site: Database, scopes: set[str]) -> None:
        assert site.upstream
        self.story.append(f"{site.upstream.name}: gives {site.name} the scopes {sorted(scopes)}")
        site.scopes = scopes
        site.upstream.ask("SELECT gundb.grant_peer(%s, %s, %s, 'any')", f"gundb_{site.name}", *[filters(scopes)] * 2)

    def carry(self, site: Database, source: str, target: str) -> None:
        """Carries the events that a site's link would carry."""
        self.story.append(f"{target}: -- imports a stick of {source}")
        [clock] = self.sites[target].ask("SELECT gundb.site_clock()::text")
        export = "SELECT gundb.export_bundle(%s::text[], %s::gundb.clock)"
        for bundle in self.sites[source].ask(export, filters(site.scopes), clock):
            self.sites[target].ask("SELECT new FROM gundb.import_bundle(%s)", bundle)

    def put_back(self, name: str) -> None:
        if name not in self.backups:
            return
        site = self.sites[name]
        self.story.append(f"{name}: -- is lost, and replaced by {self.backups[name].path.name}")
        site.machines.stop(site.port)
        site.restore(self.backups.pop(name), is_standby=name == "hub")
        self.ledger.restored.add(name)
        self.unsettled.add(name)
        held = set[Part]().union(*(one.parts() for one in (*self.sites.values(), self.tablet) if one))
        for write in self.ledger.writes:
            write.is_doomed |= not write.parts <= held
        if doomed := [write.marker for write in self.ledger.writes if write.is_doomed]:
            self.story.append(f"-- no site holds all of {', '.join(doomed)}")
        if name == "district":
            # Rights are not events, so the administrator gives the last ones again.
            self.set_scopes(self.sites["north"], self.sites["north"].scopes)

    def exchange(self) -> bool:
        """Lets events go up and down once. Returns whether all links were in sync."""
        sites = list(self.sites.values())
        if self.tablet:
            self.tablet.attempt("sync", "--once")
        in_sync = [site.sync() for site in (*reversed(sites), *sites[2:])]
        return all(in_sync)

    def changes(self) -> list[int]:
        return [site.ask(CHANGES)[0] for site in self.sites.values()]

    def is_at_rest(self) -> bool:
        before = self.changes()
        is_in_sync = self.exchange()
        return before == self.changes() and not self.give_up_events() and is_in_sync

    def give_up_events(self) -> bool:
        """Does what health says if no link brings lost events back: their scope is withdrawn, or they are gone."""
        north = self.sites["north"]
        for site in (self.sites[name] for name in sorted(self.unsettled)):
            is_cut_off = site.name in ("north", "district") and north.entitled - north.scopes
            warning = dict(site.warnings()).get("events_lost")
            if warning and ((is_cut_off and "takes them back" not in warning) or self.are_gone(site)):
                self.story.append(f"{site.name}: -- gives up {site.ask('SELECT gundb.give_up_events()')} events")
                held = site.parts() | self.hub.parts()
                for write in self.ledger.writes:
                    write.is_doomed |= write.site == site.name and not write.parts <= held
                return True
        return False

    def are_gone(self, site: Database) -> bool:
        """Returns whether the lost events of a site have gone with a second restore, of the site that had them."""
        [own] = site.ask("SELECT gundb.site_id()::text")
        authors = (author for other in self.sites.values() for author, _ in other.ahead_of(site))
        return len(self.ledger.restored) > 1 and own not in authors

    def settle(self) -> None:
        self.story.append("-- all lines work, and all sites exchange events")
        for site in self.sites.values():
            if site.line:
                site.line.mend()
        wait_until(self.is_at_rest, "the sites are at rest")
        south = self.sites["south"]
        if self.unsettled and self.has_lost_events_of_others(south):
            # South would bring the lost events of other sites after a day. This is the manual's way to have them now.
            self.carry(south, "south", "hub")
            wait_until(self.is_at_rest, "the sites are at rest")
        self.unsettled.clear()

    def has_lost_events_of_others(self, site: Database) -> bool:
        assert site.upstream
        [own] = site.ask("SELECT gundb.site_id()::text")
        return any(author != own for author, _ in site.ahead_of(site.upstream))
