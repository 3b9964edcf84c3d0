"""A server that tests/storm.sh has started, and sessions with it. A server has one life at a time."""

import subprocess
import time
from collections.abc import Callable
from pathlib import Path
from typing import Any

import psycopg

from storm.verdict import Finding, Verdict

# Seconds after which a statement, a program or a wait counts as stuck.
TIMEOUT = 40

# The database of which most sites are copies. It has the extension.
TEMPLATE = "prepared"

# The role app owns the tables, peer dials in, and reader may read whatever row security lets it.
PREPARE_SERVER = """
CREATE ROLE app LOGIN; CREATE ROLE peer LOGIN; CREATE ROLE reader IN ROLE pg_read_all_data;
GRANT SET ON PARAMETER session_replication_role TO app;
CREATE TABLE audit (key text)"""
LEFT_BY_LIFE = f"""
SELECT format('DROP DATABASE %I WITH (FORCE)', datname) FROM pg_database
 WHERE NOT datistemplate AND datname NOT IN ('postgres', '{TEMPLATE}')
 UNION ALL
SELECT format('DROP ROLE %I', rolname) FROM pg_roles WHERE starts_with(rolname, 'gundb_') ORDER BY 1"""


class Session:
    """A connection. `run` notes its SQL in the life's story, which a person can follow; `ask` does not."""

    def __init__(self, port: int, database: str, user: str, note: Callable[[str], None] = lambda _: None) -> None:
        self.connection = psycopg.connect(
            host="127.0.0.1",
            port=port,
            user=user,
            dbname=database,
            autocommit=True,
            prepare_threshold=None,
            options=f"-c statement_timeout={TIMEOUT}s",
        )
        self.note = note

    def run(self, sql: str) -> list[str]:
        self.note(sql)
        if results := [str(result) for result in self.ask(sql) if result]:
            self.note(f"-- returns {', '.join(results)}")
        return results

    def ask(self, sql: str, *parameters: object) -> list[Any]:
        """Returns the first column of the last statement's rows. The lines that follow a COPY are its input."""
        cursor = self.connection.cursor()
        if sql.startswith("COPY"):
            command, lines = sql.split("\n", 1)
            with cursor.copy(command.encode()) as copy:
                copy.write(lines)
            return []
        cursor.execute(sql.encode(), parameters or None)
        while cursor.nextset():
            pass
        return [row[0] for row in cursor] if cursor.description else []

    def close(self) -> None:
        self.connection.close()


class Server:
    def __init__(self, directory: Path, version: int, template: str) -> None:
        """`template` is the SQL that fills the template database."""
        self.directory, self.version = directory, version
        self.port = int((directory / "port").read_text())
        self.log_position = 0
        self.session = Session(self.port, "postgres", "postgres")
        self.session.ask(PREPARE_SERVER)
        self.session.ask(f"CREATE DATABASE {TEMPLATE}")
        session = Session(self.port, TEMPLATE, "postgres")
        session.ask(f"CREATE EXTENSION gundb; {template}")
        session.close()

    def set_self_check(self, is_frequent: bool) -> None:
        """Lets workers make the self-check each second, or as seldom as by default."""
        interval = "'1s'" if is_frequent else "DEFAULT"
        self.session.ask(f"ALTER SYSTEM SET gundb.self_check_interval = {interval}")
        self.session.ask("SELECT pg_reload_conf()")

    def create_database(self, name: str, template: str) -> None:
        self.session.ask(f"CREATE DATABASE {name} TEMPLATE {template} STRATEGY file_copy")

    def drop_database(self, name: str) -> None:
        self.session.ask(f"DROP DATABASE IF EXISTS {name} WITH (FORCE)")

    def client(self, program: str, database: str, *arguments: str, text: str = "") -> str:
        """Runs one of PostgreSQL's programs, and returns its output."""
        where = ["--host=127.0.0.1", f"--port={self.port}", "--username=postgres", f"--dbname={database}"]
        return run_program([str(self.directory / "tree/bin" / program), *where, *arguments], text)

    def new_log_lines(self) -> list[str]:
        with (self.directory / "log").open("rb") as log:
            log.seek(self.log_position)
            text = log.read()
        self.log_position += len(text)
        return text.decode(errors="replace").splitlines()

    def clear(self) -> None:
        """Drops the databases and roles of a life, as soon as the server has recovered if it has crashed."""

        def is_cleared() -> bool:
            try:
                if self.session.connection.closed:
                    self.session = Session(self.port, "postgres", "postgres")
                for statement in self.session.ask(LEFT_BY_LIFE):
                    self.session.ask(statement)
            except psycopg.OperationalError:
                return False
            return True

        wait_until(is_cleared, "the server drops the databases")


def run_program(command: list[str], text: str = "") -> str:
    name = Path(command[0]).name
    try:
        done = subprocess.run(command, input=text, capture_output=True, text=True, timeout=TIMEOUT, check=False)
    except subprocess.TimeoutExpired:
        raise Finding(Verdict.STUCK, f"{' '.join(command)} did not end", name) from None
    if done.returncode != 0:
        raise Finding(Verdict.ERROR, f"{' '.join(command)} failed:\n{done.stderr or done.stdout}", name)
    return done.stdout


def holds_within(condition: Callable[[], object], seconds: float, pause_max: float = TIMEOUT) -> bool:
    """Returns whether a condition comes to hold. It is checked often at first, since most waits are short."""
    start = time.monotonic()
    while not condition():
        waited = time.monotonic() - start
        if waited > seconds:
            return False
        time.sleep(min(0.01 + waited / 4, pause_max))
    return True


def wait_until(condition: Callable[[], object], what: str) -> None:
    if not holds_within(condition, TIMEOUT):
        raise Finding(Verdict.STUCK, f"waited {TIMEOUT} seconds until {what}", what)
