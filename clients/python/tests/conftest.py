"""Sites on the server that GUNDB_TEST_DSN names (tests/python.sh starts it, with the template with_gundb).

Most tests share the site paris and use unique stream names. A test that needs its own database creates one. Databases
are kept until the server is removed.
"""

from __future__ import annotations

import itertools
import os
import time
from collections.abc import Iterator
from contextlib import contextmanager
from typing import Any

import pytest
from sqlalchemy import Engine, create_engine, text
from sqlalchemy.orm import Session

import gundb

NUMBERS = itertools.count(time.time_ns() // 10**7 % 10**9)


class Declared:
    """Base classes and names that isolate one test's declarations."""

    def __init__(self, number: int | None = None) -> None:
        self.number = next(NUMBERS) if number is None else number
        self.metadata = gundb.SiteMetaData()

        class Streams(gundb.EventStream):
            __abstract__ = True
            metadata = self.metadata

        class Views(gundb.View):
            __abstract__ = True
            metadata = self.metadata

        self.Streams = Streams
        self.Views = Views

    def name(self, name: str) -> str:
        return f"{name}_{self.number}"

    def again(self) -> Declared:
        """Returns fresh declarations with the same names, like the next version of a program."""
        return Declared(self.number)


def url(database: str) -> str:
    return os.environ["GUNDB_TEST_DSN"] + "/" + database


@contextmanager
def new_site(name: str) -> Iterator[Engine]:
    """Creates a site in a new database."""
    server = create_engine(url("postgres"), isolation_level="AUTOCOMMIT")
    with server.connect() as connection:
        connection.execute(text(f"DROP DATABASE IF EXISTS {name} WITH (FORCE)"))
        connection.execute(text(f"CREATE DATABASE {name} TEMPLATE with_gundb"))
    server.dispose()
    engine = create_engine(url(name))
    with engine.begin() as connection:
        connection.execute(text("SELECT gundb.set_site_name(:name)"), {"name": name})
    yield engine
    engine.dispose()


def sql(engine: Engine, statement: str) -> list[tuple[Any, ...]]:
    """Runs a statement in a transaction of its own, and returns its rows."""
    with engine.begin() as connection:
        result = connection.execute(text(statement))
        return [tuple(row) for row in result] if result.returns_rows else []


def tracked_tables(engine: Engine) -> dict[str, tuple[list[str], list[str]]]:
    """Returns the summed and the excluded columns of each tracked table."""
    rows = sql(engine, 'SELECT "table"::text, sum, exclude FROM gundb.tracked_table')
    return {table: (summed or [], excluded or []) for table, summed, excluded in rows}


def add_peer(here: Engine, there: Engine) -> None:
    """Makes one site dial another."""
    role = f"from_{here.url.database}"
    sql(there, f"DROP ROLE IF EXISTS {role}")
    sql(there, f"CREATE ROLE {role} LOGIN")
    sql(there, f"SELECT gundb.grant_peer('{role}', accept => 'any')")
    peer = there.url.set(drivername="postgres", username=role)
    sql(here, f"SELECT gundb.add_peer('{there.url.database}', '{peer}')")


def sync(here: Engine, there: Engine, until: str = "SELECT true") -> None:
    """Exchanges events with a peer that this site dials, until a query here returns true."""
    deadline = time.monotonic() + 60
    while True:
        assert sql(here, f"SELECT gundb.sync_now('{there.url.database}', '60 s')") == [(True,)]
        if sql(here, until) == [(True,)]:
            return
        assert time.monotonic() < deadline, until


class Sites:
    """Two sites that are peers."""

    def __init__(self, here: Engine, there: Engine) -> None:
        self.here, self.there = here, there

    @contextmanager
    def apart(self) -> Iterator[None]:
        """Suspends replication between the sites for the duration of the block."""
        with self.here.begin() as connection:
            connection.execute(text("SELECT gundb.pause_peer('oslo')"))
        try:
            deadline = time.monotonic() + 60
            while sql(self.there, "SELECT pid FROM pg_stat_activity WHERE usename = 'from_rome'"):
                assert time.monotonic() < deadline, "the paused peer stays connected"
                time.sleep(0.01)
            yield
        finally:
            with self.here.begin() as connection:
                connection.execute(text("SELECT gundb.resume_peer('oslo')"))


@pytest.fixture(scope="session")
def sites() -> Iterator[Sites]:
    with new_site("rome") as here, new_site("oslo") as there:
        add_peer(here, there)
        yield Sites(here, there)


@pytest.fixture(scope="session")
def paris() -> Iterator[Engine]:
    with new_site("paris") as engine:
        yield engine


@pytest.fixture
def session(paris: Engine) -> Iterator[Session]:
    with Session(paris) as session:
        yield session


@pytest.fixture
def declared() -> Declared:
    return Declared()
