"""Events written at one site can be read at the other after replication."""

from __future__ import annotations

import pytest
from sqlalchemy.orm import Session

import gundb
from conftest import Declared, Sites
from gundb import wait_for
from shop import Shop


def test_a_user_reads_their_writes_wherever_they_go(sites: Sites, declared: Declared) -> None:
    here, there = Shop(declared), Shop(declared.again())
    gundb.create_all(sites.here, here.metadata)
    gundb.create_all(sites.there, there.metadata)
    with Session(sites.here) as session:
        here.Moves.append(session, here.Received(sku="A-1", qty=3))
        session.commit()
        clock = gundb.site_clock(session)
    with Session(sites.there) as session:
        assert wait_for(session, clock, timeout=30)
        assert session.get_one(there.Stock, "A-1").on_hand == 3
        there.Moves.append(session, there.Sold(sku="A-1", qty=1), depends_on=clock)
        session.commit()
        clock = gundb.site_clock(session)
    with Session(sites.here) as session:
        assert wait_for(session, clock, timeout=30)
        assert session.get_one(here.Stock, "A-1").on_hand == 2
        assert wait_for(session, gundb.site_clock(session), peer="oslo", timeout=30)


def test_wait_for_missing_events_times_out(sites: Sites, declared: Declared) -> None:
    shop = Shop(declared)
    gundb.create_all(sites.here, shop.metadata)
    with sites.apart():
        with Session(sites.here) as session:
            shop.Moves.append(session, shop.Received(sku="A-1", qty=3))
            session.commit()
            clock = gundb.site_clock(session)
        with Session(sites.there) as session:
            assert wait_for(session, clock, timeout=0.1) is False
            session.rollback()
            gundb.create_all(session, Shop(declared.again()).metadata)
            with pytest.raises(gundb.NotHeldError):
                shop.Moves.append(session, shop.Sold(sku="A-1", qty=1), depends_on=clock)


def test_sync_now_and_health_tell_of_a_paused_peer(sites: Sites) -> None:
    def peers() -> str:
        with Session(sites.here) as session:
            return str(next(row.message for row in gundb.health(session) if row.check == "peers"))

    with sites.apart():
        assert "oslo: paused" in peers()
    with Session(sites.here) as session:
        assert gundb.sync_now(session, "oslo", timeout=60) is True
    assert "paused" not in peers()
