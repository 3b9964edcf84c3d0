"""Consumers that park the events on which their handler fails, and derived ids."""

from __future__ import annotations

import asyncio
from typing import Any
from uuid import UUID

import pytest
from sqlalchemy import Engine, text
from sqlalchemy.exc import DBAPIError
from sqlalchemy.ext.asyncio import AsyncSession, create_async_engine
from sqlalchemy.orm import Session

import gundb
from conftest import Declared, url
from gundb import Consumer, Stored
from shop import Shop


@pytest.fixture
def shop(paris: Engine, declared: Declared) -> Shop:
    shop = Shop(declared)
    gundb.create_all(paris, shop.metadata)
    return shop


@pytest.fixture
def mail(session: Session, shop: Shop, declared: Declared) -> Consumer:
    """A consumer with three unread sales, of the quantities 1, 2 and 3."""
    mail = Consumer(declared.name("mail"), shop.Moves, types=[shop.Sold])
    mail.create(session)
    shop.Moves.append_all(session, [shop.Sold(sku=f"A-{qty}", qty=qty) for qty in (1, 2, 3)])
    session.commit()
    return mail


def test_failed_event_is_rolled_back_parked_and_retried(
    session: Session, shop: Shop, mail: Consumer, caplog: pytest.LogCaptureFixture
) -> None:
    seen: list[tuple[int, int]] = []

    def restock(sold: Stored) -> None:
        seen.append((sold.data["qty"], sold.tries))
        shop.Moves.append(session, shop.Received(sku="B", qty=sold.data["qty"]), id=gundb.derived_id(sold.id, "more"))
        if seen[-1] == (1, 0):
            raise KeyError("Ann")
        if seen[-1] == (1, 1):
            session.execute(text("SELECT 1 / 0"))

    assert mail.handle(session, restock, retry_in=0) == 3
    session.commit()
    assert [(one.reason, one.tries) for one in mail.parked(session)] == [("KeyError", 1)]
    assert "KeyError: 'Ann'" in caplog.text
    assert mail.handle(session, restock) == 1
    session.commit()
    assert [(one.reason, one.tries, one.retry_at) for one in mail.parked(session)] == [("DataError 22012", 2, None)]
    assert (mail.handle(session, restock), mail.unpark(session), mail.handle(session, restock)) == (0, 1, 1)
    assert seen == [(1, 0), (2, 0), (3, 0), (1, 1), (1, 2)]
    assert [one.data["qty"] for one in shop.Moves.history(session, "B")] == [2, 3, 1]
    assert mail.parked(session) == []
    session.commit()


def test_transient_error_is_raised_and_loses_no_event(session: Session, mail: Consumer) -> None:
    def fail(sold: Stored) -> None:
        if sold.data["qty"] == 2:
            session.execute(text("DO $$ BEGIN RAISE deadlock_detected; END $$"))

    with pytest.raises(DBAPIError, match="deadlock"):
        mail.handle(session, fail)
    session.commit()
    assert mail.parked(session) == []
    assert [one.data["qty"] for one in mail.consume(session)] == [2, 3]


def test_failure_on_an_order_to_forget_is_raised(session: Session, shop: Shop, mail: Consumer) -> None:
    mail.seek(session, "end")
    shop.Moves.forget(session, "A-1")
    with pytest.raises(KeyError):
        mail.handle(session, lambda order: order.data["qty"])
    assert [one.type for one in mail.consume(session)] == ["gundb.Forgotten"]


def test_changed_consumer_keeps_parked_events_and_its_interval(session: Session, shop: Shop, mail: Consumer) -> None:
    first, second = mail.consume_next(session, max=2)
    mail.park(session, first, "no address")
    mail.park(session, second, retry_in=3600)
    session.execute(text("SELECT gundb.watch_consumer(:name, '15 min')"), {"name": mail.name})
    Consumer(mail.name, shop.Moves).create(session, change=True)
    kept = [(one.id, one.reason, one.retry_at is None) for one in mail.parked(session)]
    assert kept == [(first.id, "no address", True), (second.id, None, False)]
    interval = text("SELECT overdue_after::text FROM gundb.consumer_backlogs() WHERE name = :name")
    assert session.scalar(interval, {"name": mail.name}) == "00:15:00"
    assert mail.unpark(session, first.id, discard=True) == 1


def test_async_handler_is_awaited_or_refused(session: Session, shop: Shop, mail: Consumer) -> None:
    async def main() -> None:
        engine = create_async_engine(url("paris"))
        async with AsyncSession(engine) as session, session.begin():

            async def restock(sold: Stored) -> None:
                await shop.Moves.append(session, shop.Received(sku="B", qty=sold.data["qty"]))
                assert sold.data["qty"] != 2

            assert await mail.handle(session, restock) == 3
            assert [one.data["qty"] for one in await shop.Moves.history(session, "B")] == [1, 3]
            assert await mail.unpark(session) == 1
        await engine.dispose()

    asyncio.run(main())
    with pytest.raises(TypeError, match="needs an asyncio session"):
        mail.handle(session, lambda _: asyncio.sleep(0))
    assert len(mail.consume(session)) == 1
    session.commit()


@pytest.mark.parametrize("name", ["bill", "", "größe"])
def test_derived_id_equals_that_of_sql(session: Session, name: str) -> None:
    derive = text("SELECT gundb.derived_id(:cause, :name)")
    assert gundb.derived_id(UUID(int=1), name) == session.scalar(derive, {"cause": UUID(int=1), "name": name})


@pytest.mark.parametrize(("cause", "name"), [(str(UUID(int=1)), "bill"), (UUID(int=1), None), (UUID(int=1), "\0")])
def test_derived_id_refuses_other_values(cause: Any, name: Any) -> None:
    with pytest.raises(gundb.EventDataError):
        gundb.derived_id(cause, name)
