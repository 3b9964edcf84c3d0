"""The databases of the hub and the branch. The branch is made from a dump of the hub's schema, and dials the hub."""

import contextlib
import json
import subprocess
from collections.abc import Iterator
from datetime import datetime
from enum import Enum, auto
from pathlib import Path

from load.bench import Lab, Server
from storm.production.world import ask
from two_sites import advice
from two_sites.application import CACHE, Application

OWNER = "CREATE ROLE app LOGIN; ALTER DATABASE postgres OWNER TO app"
# The servers run without fsync, of which the check "durability" warns.
ALARMS = """
SELECT concat_ws(' ', "check", status, message) FROM gundb.health WHERE status <> 'OK' AND "check" <> 'durability'"""
CONFLICTS = """
SELECT concat_ws(' ', kind, concat_ws('.', view, "column"), count(*)) FROM gundb.conflict
 GROUP BY kind, view, "column" ORDER BY 1"""


class Mode(Enum):
    PROFILE = auto()
    WITHOUT_PROFILE = auto()
    ONE_DATABASE = auto()
    # One database whose tables are tracked, so that advice has a history.
    ALONE = auto()
    ADVICE = auto()
    ANSWERED_ADVICE = auto()


def client(server: Server, program: str, *arguments: str, text: str = "") -> str:
    command = [str(server.machines.template / "tree/bin" / program), *arguments, server.url]
    return subprocess.run(command, input=text, stdout=subprocess.PIPE, text=True, check=True).stdout


def restore(server: Server, dump: str) -> None:
    client(server, "psql", "--no-psqlrc", "--quiet", "--set=ON_ERROR_STOP=1", text=dump)


def installed(lab: Lab, application: type[Application]) -> str:
    """Returns a dump of a new installation. It is kept, since installing takes minutes."""
    dump = CACHE / f"{application.name}{application.variant}.sql"
    if not dump.exists():
        server = lab.server("installation")
        server(OWNER)
        application(lab, server.name, server).install()
        dump.write_text(client(server, "pg_dump"))
        lab.machines.stop(server.port)
    return dump.read_text()


def profile_of(name: str, mode: Mode) -> Path | None:
    if mode == Mode.ALONE:
        return advice.first(name)
    if mode == Mode.ADVICE:
        return advice.advised(name)
    if mode == Mode.ANSWERED_ADVICE:
        return advice.answered(name)
    return Path(f"profiles/{name}.json").resolve() if mode == Mode.PROFILE else None


class Sites:
    def __init__(self, lab: Lab, application: type[Application], mode: Mode) -> None:
        dump = installed(lab, application)
        self.is_shared = mode not in (Mode.ONE_DATABASE, Mode.ALONE)
        self.hub = self.branch = lab.server("hub") if mode == Mode.ONE_DATABASE else lab.site("hub")
        self.hub(OWNER)
        restore(self.hub, dump)
        self.lab = lab
        self.schema = application.schema
        self.profile = profile_of(application.name, mode)
        self.skips_unfit = mode in (Mode.PROFILE, Mode.ANSWERED_ADVICE)
        if self.is_shared:
            self.join()
        elif mode == Mode.ALONE:
            self.begin()

    def advise(self) -> str:
        return self.lab.gundb(self.hub.url, "table", "advise", self.schema, "--notes")

    def differing_tables(self) -> list[str]:
        """Returns the shared tables in which the two sites show other values."""
        tables = ask(self.hub.connection, 'SELECT "table"::text FROM gundb.tracked_table')
        digest = "SELECT md5(string_agg(md5(r::text), '' ORDER BY md5(r::text))) FROM {} r"
        return [table for table in tables if self.hub(digest.format(table)) != self.branch(digest.format(table))]

    def share(self, site: Server, *options: str) -> list[dict[str, str]]:
        """Returns the result for each table. With a profile, only a dry run may refuse one."""
        profile = [f"--profile={self.profile}"] if self.profile else []
        command = ("table", "share", self.schema, "--json", *profile, *options)
        lines = self.lab.gundb(site.url, *command, may_fail="--dry-run" in options or not self.skips_unfit)
        return [row for row in map(json.loads, lines.splitlines()) if "result" in row]

    def begin(self) -> list[str]:
        """Shares the tables of the hub. Returns those that stay local."""
        for row in self.share(self.hub, "--dry-run"):
            if row["result"] == "refused" and row["fix"]:
                self.hub(row["fix"])
        local = [row["table"] for row in self.share(self.hub) if row["result"] in ("local", "refused")]
        self.hub.until("NOT EXISTS (TABLE gundb.table_waiting)")
        return local

    def join(self) -> None:
        local = self.begin()
        self.branch = self.lab.server("branch")
        self.branch(OWNER)
        restore(self.branch, client(self.hub, "pg_dump", "--schema-only"))
        self.branch("SELECT gundb.set_site_name('branch')")
        self.branch.dial(self.hub)
        self.branch.sync()
        self.share(self.branch)
        self.await_keys()
        if local:
            only = [f"--table={table}" for table in local]
            restore(self.branch, client(self.hub, "pg_dump", "--data-only", *only))
        self.sync()

    def await_keys(self) -> None:
        tables = self.hub("SELECT count(*) FROM gundb.tracked_table")
        self.branch.until(f"SELECT count(begun_at) = {tables} FROM gundb.tracked_table", 1)
        self.branch.until("SELECT bool_and(keys_left > 0) FROM gundb.key_block", 1)

    def exchange(self) -> None:
        self.branch.sync()

    def sync(self) -> None:
        if self.is_shared:
            self.exchange()
            for site in (self.hub, self.branch):
                site.until("NOT EXISTS (TABLE gundb.pending)")

    def await_rules(self, checked_after: datetime) -> None:
        for site in (self.hub, self.branch):
            site.until(f"NOT EXISTS (SELECT FROM gundb.table_rule WHERE checked > '{checked_after}' IS NOT TRUE)", 0.5)

    @contextlib.contextmanager
    def cut(self) -> Iterator[None]:
        self.sync()
        with self.apart():
            yield
        self.sync()

    @contextlib.contextmanager
    def apart(self) -> Iterator[None]:
        if self.is_shared:
            self.branch("SELECT gundb.pause_peer('hub')")
            self.hub.until("NOT EXISTS (SELECT FROM gundb.peer_status WHERE state = 'connected')")
        try:
            yield
        finally:
            if self.is_shared:
                self.branch("SELECT gundb.resume_peer('hub')")


def alarms(site: Server) -> list[str]:
    return ask(site.connection, ALARMS)


def conflicts(site: Server) -> list[str]:
    """Returns the number of open conflicts by kind, table and column."""
    return ask(site.connection, CONFLICTS)
