"""Times that other programs write."""

from __future__ import annotations

import json
from datetime import datetime
from typing import Any

import pytest
from sqlalchemy import Engine, text
from sqlalchemy.orm import Session

from conftest import Declared, sql
from gundb import Event, SchemaViolationError, create_all
from gundb.times import NARROW_PATTERN

TIMES = [
    "2026-12-22T21:32:50.1234567Z",
    "2026-12-22T23:59:59.999999999-05:00",
    "2026-12-22T21:32Z",
    "2026-12-22 21:32:50+00",
    "2026-12-22T21:32:50.000+0530",
    "2026-12-22 21:32:50 UTC",
    "20261222T213250Z",
    "Tue, 22 Dec 2026 21:32:50 GMT",
]


def readings(declared: Declared) -> Any:
    class Readings(declared.Streams):  # type: ignore[name-defined,misc]
        __streamname__ = declared.name("readings")

    class Measured(Event, stream=Readings):
        at: datetime

    return Readings


def test_a_datetime_reads_the_times_of_views_as_postgresql_does(session: Session, declared: Declared) -> None:
    stream = readings(declared)
    create_all(session, declared.metadata)
    append = text(
        f"INSERT INTO {stream.__streamname__} (type, key, data) "
        "VALUES ('Measured', 'k', jsonb_build_object('at', CAST(:at AS text))) RETURNING (data->>'at')::timestamptz"
    )
    expected = [session.scalar(append, {"at": at}) for at in TIMES]
    assert [stored.event.at for stored in stream.history(session, "k")] == expected
    with pytest.raises(SchemaViolationError):
        session.execute(append, {"at": "2026-12-22T21:32:50"})


def test_a_type_with_the_narrow_pattern_changes_only_on_request(paris: Engine, declared: Declared) -> None:
    name = readings(declared).__streamname__
    schema = {"type": "object", "properties": {"at": {"type": "string", "pattern": NARROW_PATTERN}}, "required": ["at"]}
    sql(paris, f"SELECT gundb.create_stream('{name}')")
    sql(paris, f"SELECT gundb.define_event('{name}', 'Measured', '{json.dumps(schema)}')")
    for change, version in ((False, 1), (True, 2), (True, 2)):
        create_all(paris, declared.metadata, change=change)
        assert sql(paris, f"SELECT max(version) FROM gundb.event_type WHERE stream = '{name}'") == [(version,)]
