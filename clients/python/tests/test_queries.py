"""Views in SQL."""

from __future__ import annotations

from decimal import Decimal
from typing import Any

import pytest
from alembic.migration import MigrationContext
from alembic.operations import Operations
from sqlalchemy import Engine, select
from sqlalchemy.exc import ProgrammingError
from sqlalchemy.orm import Mapped, Session

from conftest import Declared
from gundb import create_all, key_column
from gundb.alembic import DefineView
from shop import Shop


def query(declared: Declared, factor: int) -> str:
    total = f"sum((data->>'qty')::numeric * {factor})"
    stream = declared.name("stock_moves")
    return f"SELECT data->>'sku' AS sku, {total} AS total FROM {stream} WHERE type <> '100%:x' GROUP BY 1"


def program(declared: Declared, factor: int, version: int) -> tuple[Shop, Any]:
    shop = Shop(declared)

    class Worth(declared.Views):  # type: ignore[name-defined,misc]
        __viewname__ = declared.name("Worth")
        __stream__ = shop.Moves
        __query__ = query(declared, factor)
        __version__ = version

        sku: Mapped[str] = key_column()
        total: Mapped[Decimal]

    return shop, Worth


def test_the_highest_version_of_a_query_counts(paris: Engine, declared: Declared) -> None:
    shop, worth = program(declared, 2, 1)
    create_all(paris, shop.metadata)

    def total() -> Any:
        with Session(paris) as session:
            return session.scalars(select(worth)).one().total

    with paris.begin() as connection:
        shop.Moves.append(connection, shop.Received(sku="A-1", qty=5))
    assert total() == 10
    with pytest.raises(ProgrammingError, match="give version 2"):
        create_all(paris, program(declared.again(), 3, 1)[0].metadata)
    create_all(paris, program(declared.again(), 3, 2)[0].metadata)
    create_all(paris, shop.metadata)
    assert total() == 15
    with paris.begin() as connection:
        operation = DefineView(declared.name("Worth"), query(declared, 4), version=3)
        Operations(MigrationContext.configure(connection)).invoke(operation)
    assert total() == 20
