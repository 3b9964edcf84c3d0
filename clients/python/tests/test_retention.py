"""Setting and ending the retention of a stream."""

from __future__ import annotations

from datetime import timedelta

import pytest
from sqlalchemy import Engine, text
from sqlalchemy.orm import Mapped, Session

import gundb
from conftest import Declared


def test_retention_is_set_and_ended(paris: Engine, session: Session, declared: Declared) -> None:
    class Readings(declared.Streams):  # type: ignore[name-defined,misc]
        __streamname__ = declared.name("readings")

    gundb.create_all(paris, declared.metadata)
    keep = text("SELECT keep FROM gundb.retention WHERE stream = :name").bindparams(name=Readings.__streamname__)
    for age in (timedelta(days=7), None):
        gundb.set_retention(session, Readings, age)
        assert session.scalar(keep) == age
    gundb.set_retention(session, Readings, timedelta(days=7))
    assert gundb.approve_deletion(session, Readings) == 0
    with pytest.raises(Exception, match='"nowhere" is not known'):
        gundb.set_retention(session, Readings, timedelta(days=7), kept_by="nowhere")
    session.rollback()
    with pytest.raises(Exception, match="no peer has reported dropped events"):
        gundb.accept_gap(session, Readings)


def test_kept_view_allows_a_retention(paris: Engine, session: Session, declared: Declared) -> None:
    class Readings(declared.Streams):  # type: ignore[name-defined,misc]
        __streamname__ = declared.name("readings")

    class Counts(declared.Views):  # type: ignore[name-defined,misc]
        __viewname__ = declared.name("counts")
        __stream__ = Readings

        meter: Mapped[str] = gundb.key_column()
        readings: Mapped[int] = gundb.fold.count()

    gundb.create_all(paris, declared.metadata)
    with pytest.raises(Exception, match="keep_view"):
        gundb.set_retention(session, Readings, timedelta(days=7))
    session.rollback()
    gundb.keep_view(session, Counts)
    gundb.set_retention(session, Readings, timedelta(days=7))
