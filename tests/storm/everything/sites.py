"""The sites of a life. Each database has a server of its own, and dials its upstream site over a line of its own."""

import json
import re
import shutil
import subprocess
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import psycopg

from storm.everything.ledger import Part, Tables
from storm.line import Line
from storm.production.machines import USER, Machines
from storm.server import TIMEOUT, run_program

ROWS = "SELECT coalesce(json_agg(r ORDER BY r::text), '[]') FROM {} r"
PARTS = """SELECT DISTINCT ARRAY[meta->>'marker', relname::text]
             FROM gundb.event e JOIN pg_class c ON c.oid = e.tableoid WHERE meta ? 'marker'"""
BEYOND = """SELECT ARRAY[e.site::text, concat_ws(' ', s.name, e.type, e.key, e.data, e.meta)]
              FROM gundb.stream_table s JOIN gundb.event e ON e.tableoid = s.relid
             WHERE NOT gundb.clock_covers(%s::gundb.clock, gundb.dot(e.site, gundb.stream_id(s.name), e.lane, e.seq))"""
COLUMNS = "SELECT attname::text FROM pg_attribute WHERE attrelid = to_regclass('sale') AND NOT attisdropped"
WARNINGS = "SELECT ARRAY[code, message] FROM gundb.problem WHERE status IN ('WARNING', 'CRITICAL')"
# A dump cannot restore a foreign key that has orphans.
ORPHANS = "SELECT id FROM line WHERE sale NOT IN (SELECT id FROM sale)"


def filters(scopes: set[str]) -> list[str]:
    return ["*", "!*/*", *(f"*/{scope}" for scope in sorted(scopes))]


@dataclass(frozen=True)
class Backup:
    """A base backup is a directory. A dump is a file, beside which the recovery code is kept."""

    path: Path
    recovery_code: str | None = None


class Site:
    def __init__(self) -> None:
        self.line: Line | None = None
        # The parts that it has held since its last restore, whatever it has dropped or forgotten since.
        self.held: set[Part] = set()

    @property
    def seen(self) -> set[str]:
        return {part.marker for part in self.held}


class Database(Site):
    def __init__(self, name: str, port: int, machines: Machines, program: Path, scopes: set[str]) -> None:
        super().__init__()
        self.name, self.port, self.machines, self.program = name, port, machines, program
        # The scopes that it is to get now, and those that it has ever had.
        self.scopes, self.entitled = set(scopes), set(scopes)
        self.tables = ["product", "sale", "line"]
        self.upstream: Database | None = None
        self.boots = 0

    def boot(self, data: Path | None = None) -> None:
        """Starts a server on a backup, or else an empty one."""
        self.boots += 1
        data = data or self.machines.create(f"{self.name}-{self.boots}")
        self.machines.start_server(data.name, self.port, f"log_line_prefix=%m {self.name} ")
        self.connection = self.machines.connect(self.port)
        self.ask(f"SET statement_timeout = '{TIMEOUT}s'")
        self.held.clear()

    def ask(self, sql: str, *parameters: object) -> list[Any]:
        """Returns the first column of the last statement's rows."""
        cursor = self.connection.execute(sql.encode(), parameters or None)
        while cursor.nextset():
            pass
        return [row[0] for row in cursor] if cursor.description else []

    def command(self, *arguments: str, user: str = "postgres") -> str:
        return run_program([str(self.program), "--store", self.machines.url(self.port, user), *arguments]).strip()

    def client(self, program: str, *arguments: str, text: str = "") -> str:
        where = [f"--host={self.machines.directory}", f"--port={self.port}", "--username=postgres"]
        return run_program([str(self.machines.template / "tree/bin" / program), *where, *arguments], text)

    def invite(self, name: str, scopes: set[str], accept: str) -> tuple[str, Line]:
        """Returns a code, and the line that its address names."""
        line = Line(self.machines.directory / f".s.PGSQL.{self.port}")
        terms = [f"--scope={','.join(sorted(scopes))}", f"--accept={accept}"]
        return self.command("invite", name, *terms, f"--address=postgres://127.0.0.1:{line.port}/postgres"), line

    def sync(self, seconds: float = 3) -> bool:
        """Returns whether it is in sync with its upstream site."""
        if not self.upstream:
            return True
        return bool(self.ask("SELECT gundb.sync_now(%s, %s::interval)", self.upstream.name, f"{seconds} s")[0])

    def begin_snapshot(self) -> None:
        """Lets the open transaction see one moment. A step that is running ends before it, and none begins."""
        self.ask(f"SET TRANSACTION ISOLATION LEVEL REPEATABLE READ; LOCK {', '.join(self.tables)} IN ACCESS SHARE MODE")

    def rows(self) -> Tables:
        """Reads all tables at one moment."""
        tables = ", ".join(f"'{table}', ({ROWS.format(table)})" for table in self.tables)
        return dict(self.ask(f"SELECT json_build_object({tables})")[0])

    def parts(self) -> set[Part]:
        parts = {Part(*part) for part in self.ask(PARTS)}
        self.held |= parts
        return parts

    def warnings(self) -> list[tuple[str, str]]:
        return [(code, message) for code, message in self.ask(WARNINGS)]

    def columns(self) -> frozenset[str]:
        """Returns the columns of sale, which tell the steps that have run here."""
        return frozenset(self.ask(COLUMNS))

    def ahead_of(self, other: "Database") -> list[tuple[str, str]]:
        """Returns the events that another site lacks, each as its author's id and a description."""
        [clock] = other.ask("SELECT gundb.site_clock()::text")
        return [(author, event) for author, event in self.ask(BEYOND, clock)]

    def copy(self) -> Backup:
        path = self.machines.directory / f"{self.name}-copy"
        self.client("pg_basebackup", f"--pgdata={path}", "--checkpoint=fast", "--no-sync", "--no-manifest")
        if USER:
            for file in (path, *path.rglob("*")):
                shutil.chown(file, USER)
        return Backup(path)

    def dump(self) -> Backup | None:
        """Returns None if the dump could not be restored."""
        with self.connection.transaction():
            self.begin_snapshot()
            [snapshot] = self.ask("SELECT pg_export_snapshot()")
            if self.ask(ORPHANS):
                return None
            roles = self.client("pg_dumpall", "--roles-only").replace("CREATE ROLE postgres;", "")
            sql = roles + self.client("pg_dump", f"--snapshot={snapshot}")
        path = self.machines.directory / f"{self.name}.sql"
        path.write_text(sql)
        return Backup(path, self.ask("SELECT gundb.recovery_code()")[0])

    def restore(self, backup: Backup, is_standby: bool = False) -> None:
        """Puts a backup in the place of the server, which has been stopped."""
        if backup.recovery_code:
            self.boot()
            self.client("psql", "--no-psqlrc", "--quiet", "--set=ON_ERROR_STOP=1", f"--file={backup.path}")
            self.ask("SELECT gundb.join(%s)", backup.recovery_code)
            return
        if is_standby:
            (backup.path / "standby.signal").touch(0o666)
        self.boot(backup.path)
        if is_standby:
            self.ask("SELECT pg_promote()")

    def is_open(self) -> bool:
        try:
            return bool(self.ask("SELECT true"))
        except (AttributeError, psycopg.Error):
            return False


class Tablet(Site):
    name = "tablet"

    def __init__(self, program: Path, store: Path, scope: str) -> None:
        super().__init__()
        self.command = [str(program), "--store", str(store)]
        self.scope = scope

    def attempt(self, *arguments: str) -> subprocess.CompletedProcess[str]:
        return subprocess.run([*self.command, *arguments], capture_output=True, text=True, timeout=TIMEOUT, check=False)

    def events(self, stream: str) -> list[Any]:
        return [json.loads(line) for line in self.attempt("--json", "read", stream).stdout.splitlines()]

    def parts(self) -> set[Part]:
        streams = ("product", f"scope/{self.scope}")
        marked = ((event["meta"].get("marker"), stream) for stream in streams for event in self.events(stream))
        parts = {Part(marker, stream) for marker, stream in marked if marker}
        self.held |= parts
        return parts

    def sales(self) -> list[int]:
        keys = (re.fullmatch(r"sale/(-?\d+)", event["key"] or "") for event in self.events(f"scope/{self.scope}"))
        return sorted({int(key[1]) for key in keys if key})

    def warnings(self) -> list[tuple[str, str]]:
        checks = map(json.loads, self.attempt("--json", "health").stdout.splitlines())
        problems = (problem for check in checks for problem in check["problems"])
        return [(one["code"], one["message"]) for one in problems if one["status"] in ("WARNING", "CRITICAL")]
