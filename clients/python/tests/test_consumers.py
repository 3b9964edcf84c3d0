"""Consumers, whose position advances in the consuming transaction."""

from __future__ import annotations

import threading
from typing import Any

import pytest
from sqlalchemy import Engine, text
from sqlalchemy.orm import Session

import gundb
from conftest import Declared
from gundb import Consumer, ConsumerChangedError, Reverted
from shop import Shop


@pytest.fixture
def shop(paris: Engine, declared: Declared) -> Shop:
    shop = Shop(declared)
    gundb.create_all(paris, shop.metadata)
    return shop


def test_position_advances_on_commit(session: Session, shop: Shop, declared: Declared) -> None:
    billing = Consumer(declared.name("billing"), shop.Moves, types=[shop.Sold])
    billing.create(session)
    billing.create(session)
    shop.Moves.append_all(session, [shop.Received(sku="A-1", qty=3), shop.Sold(sku="A-1", qty=1)])
    session.commit()
    assert billing.lag(session) == 2
    assert [one.event for one in billing.consume(session)] == [shop.Sold(sku="A-1", qty=1)]
    session.rollback()
    (sold,) = billing.consume(session, wait=60)
    session.commit()
    assert sold.event == shop.Sold(sku="A-1", qty=1) and sold.next is not None
    assert (billing.consume(session), billing.consume(session, wait=0.01), billing.lag(session)) == ([], [], 0)
    billing.seek(session)
    assert billing.consume(session, max=1) == [sold]
    billing.seek(session, "end")
    assert billing.consume(session) == []
    session.commit()
    with pytest.raises(ConsumerChangedError, match="is declared to read"):
        Consumer(billing.name, shop.Moves).create(session)
    billing.drop(session)
    with pytest.raises(gundb.NoSuchConsumerError) as refused:
        billing.consume(session)
    assert refused.value.__notes__ == ["In Python: Consumer.create(session) makes it."]


def test_consumer_is_changed_on_request_and_keeps_its_position(
    session: Session, shop: Shop, declared: Declared
) -> None:
    name = declared.name("billing")
    Consumer(name, shop.Moves, types=[shop.Sold], reverted="skip").create(session)
    shop.Moves.append(session, shop.Sold(sku="A-1", qty=1))
    session.commit()
    assert len(Consumer(name).consume(session)) == 1
    billing = Consumer(name, shop.Moves, types=[shop.Sold, shop.Received])
    with pytest.raises(ConsumerChangedError, match=r"reads events of Sold .* declared .* Sold, Received .*change=True"):
        billing.create(session)
    billing.create(session, change=True)
    assert session.scalar(text("SELECT reverted FROM gundb.consumer WHERE name = :name"), {"name": name}) == "skip"
    shop.Moves.append(session, shop.Received(sku="A-1", qty=3))
    session.commit()
    assert [one.type for one in billing.consume(session)] == ["Received"]


def test_consumer_can_skip_reverted_events(session: Session, shop: Shop, declared: Declared) -> None:
    name = declared.name("billing")
    billing = Consumer(name, shop.Moves, types=[shop.Sold, Reverted], reverted="skip")
    billing.create(session)
    first, second, _ = shop.Moves.append_all(session, [shop.Sold(sku="A-1", qty=qty) for qty in (1, 2, 3)])
    shop.Moves.revert(session, [first.id])
    session.commit()
    assert [one.data["qty"] for one in billing.consume(session)] == [2, 3]
    # The event was already delivered, so the consumer receives the revert.
    shop.Moves.revert(session, [second.id])
    assert [one.event for one in billing.consume(session)] == [Reverted(reverts=[second.id])]
    # Omitting the option keeps the setting; passing it changes the setting.
    Consumer(name, shop.Moves, types=[shop.Sold, Reverted]).create(session)
    billing.seek(session)
    assert len(billing.consume(session)) == 1
    Consumer(name, shop.Moves, types=[shop.Sold, Reverted], reverted="include").create(session)
    billing.seek(session)
    assert len(billing.consume(session)) == 5
    session.rollback()


def test_commit_wakes_a_waiting_consumer(paris: Engine, session: Session, shop: Shop, declared: Declared) -> None:
    news = Consumer(declared.name("news"), shop.Moves, start="end")
    news.create(session)
    session.commit()
    got: list[Any] = []

    def wait() -> None:
        with Session(paris) as waiting, waiting.begin():
            got.extend(news.consume(waiting, wait=30))

    waiter = threading.Thread(target=wait)
    waiter.start()
    shop.Moves.append(session, shop.Received(sku="A-1", qty=3))
    session.commit()
    waiter.join(30)
    assert [one.event for one in got] == [shop.Received(sku="A-1", qty=3)]


def test_a_consumer_may_read_all_streams(session: Session, shop: Shop, declared: Declared) -> None:
    clock = gundb.site_clock(session)
    everything = Consumer(declared.name("everything"), metadata=shop.metadata)
    everything.create(session, after=clock)
    shop.Moves.append(session, shop.Received(sku="A-1", qty=3))
    (one,) = everything.consume(session)
    assert one.event == shop.Received(sku="A-1", qty=3) and one.stream == shop.Moves.__streamname__
    everything.drop(session)


def test_consume_next_splits_a_transaction(session: Session, shop: Shop, declared: Declared) -> None:
    mail = Consumer(declared.name("mail"), shop.Moves)
    mail.create(session)
    events = [shop.Sold(sku="A-1", qty=qty) for qty in (1, 2, 3)]
    shop.Moves.append_all(session, events)
    session.commit()
    assert [one.event for one in mail.consume_next(session)] == events[:1]
    assert [one.event for one in mail.consume_next(session, max=5)] == events[1:]
    assert gundb.wait_for_flush(session, gundb.site_clock(session))
