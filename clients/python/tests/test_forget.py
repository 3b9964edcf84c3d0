"""Forgetting the personal fields of a key."""

from __future__ import annotations

from dataclasses import dataclass
from typing import Annotated

from sqlalchemy import Engine
from sqlalchemy.orm import Session

import gundb
from conftest import Declared
from gundb import Forgotten, Personal, Shortened
from shop import Shop


@dataclass
class Address:
    street: Annotated[str, Personal]
    city: str


def test_personal_fields_and_the_key_go(paris: Engine, session: Session, declared: Declared) -> None:
    class Visits(declared.Streams):  # type: ignore[name-defined,misc]
        __streamname__ = declared.name("visits")
        __key__ = "patient"

    class Treated(gundb.Event, stream=Visits):
        patient: str
        name: Annotated[str, Personal] | None
        home: Address
        earlier: list[Address]
        note: str
        größe: int

    class Called(gundb.Event, stream=Visits):
        note: Annotated[str, Personal]

    gundb.create_all(paris, declared.metadata)
    home = Address("1 Quay", "Brest")
    done = Visits.append(session, Treated(patient="P-1", name="Ann", home=home, earlier=[home], note="shy", größe=2))
    order = Visits.forget(session, "P-1")
    left, forgotten = Visits.read(session)
    assert (left.key, left.event) == (None, Shortened(type="Treated", data={"home": {"city": "Brest"}, "größe": 2}))
    assert (forgotten.id, forgotten.event) == (order.id, Forgotten(key="P-1", ids=[done.id]))
    assert order.events == 1


def test_nothing_stays_without_marks_unless_it_is_named(paris: Engine, session: Session, declared: Declared) -> None:
    shop = Shop(declared)
    gundb.create_all(paris, shop.metadata)
    _, second = shop.Moves.append_all(session, [shop.Received(sku="A", qty=1), shop.Received(sku="B", qty=2)])
    assert session.get(shop.Stock, "A") is not None
    shop.Moves.forget(session, "A")
    shop.Moves.forget(session, ids=[second.id], keep=["qty"])
    assert [one.data for one in shop.Moves.read(session, types=[shop.Received])] == [{}, {"qty": 2}]
    assert session.get(shop.Stock, "A") is None
