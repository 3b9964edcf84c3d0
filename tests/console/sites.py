"""Edge stores and databases, on the servers that tests/console.sh has started."""

import os
import subprocess
import uuid
from pathlib import Path

from browser import until

PROGRAM = os.environ["GUNDB_BINARY"]


class Site:
    """An edge store, or a database on PostgreSQL of the version `kind`."""

    def __init__(self, name: str, kind: str, home: Path) -> None:
        self.name, self.is_edge = name, kind == "edge"
        self.database = f"site_{uuid.uuid4().hex[:8]}"
        self.server = "" if self.is_edge else f"127.0.0.1:{os.environ[f'GUNDB_PORT_{kind}']}"
        self.store = str(home / name) if self.is_edge else f"postgres://postgres@{self.server}/{self.database}"
        if not self.is_edge:
            self.sql(f"CREATE DATABASE {self.database}", "postgres")
        self.gundb("init", "--name", name)

    def gundb(self, *arguments: str) -> str:
        return run(PROGRAM, "--store", self.store, *arguments)

    def sql(self, statement: str, database: str = "") -> str:
        return run("psql", "-XAtq", f"postgres://postgres@{self.server}/{database or self.database}", "-c", statement)

    def write(self, key: str, data: str, by: str = "jo") -> None:
        self.gundb("append", "patients", "Updated", "--key", key, "--data", data, "--meta", f'{{"actor": "{by}"}}')

    def forget_at_once(self) -> None:
        """Ends the waiting time of orders to forget."""
        if self.is_edge:
            self.gundb("forgotten", "after", "0s")
        else:
            self.sql("ALTER SYSTEM SET gundb.forget_after = 0")
            self.sql("SELECT pg_reload_conf()")

    def configure(self, setting: str, value: str) -> None:
        """Changes a setting of gundb for this database, and restarts its worker."""
        self.sql(f"ALTER DATABASE {self.database} SET gundb.{setting} = {value}")
        workers = "pg_stat_activity WHERE datname = current_database() AND backend_type LIKE 'gundb%'"
        self.sql(f"SELECT pg_terminate_backend(pid, 5000) FROM {workers}")

    def answers(self, query: str, expected: str) -> None:
        until(lambda: self.sql(query) == expected, lambda: f"{query} gives {self.sql(query)}, not {expected}")


def clear_servers() -> None:
    """Drops all databases of sites, and restores the settings."""
    for version in ["15", "18"]:
        psql = ["psql", "-XAtq", f"postgres://postgres@127.0.0.1:{os.environ[f'GUNDB_PORT_{version}']}/postgres", "-c"]
        for name in run(*psql, "SELECT datname FROM pg_database WHERE datname LIKE 'site%'").split():
            run(*psql, f"DROP DATABASE {name} WITH (FORCE)")
        run(*psql, "ALTER SYSTEM RESET gundb.forget_after", "-c", "SELECT pg_reload_conf()")


def run(*command: str) -> str:
    ran = subprocess.run(command, capture_output=True, text=True, check=False)
    assert ran.returncode == 0, f"{command}: {ran.stderr}"
    return ran.stdout.strip()
