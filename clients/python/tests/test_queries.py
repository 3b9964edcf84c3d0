"""Views in SQL."""

from __future__ import annotations

from decimal import Decimal
from typing import Any

import pytest
from alembic.migration import MigrationContext
from alembic.operations import Operations
from sqlalchemy import Engine, Numeric, false, func, select
from sqlalchemy.exc import ProgrammingError
from sqlalchemy.orm import Mapped, Session, aliased

from conftest import Declared, sql
from gundb import DeclarationError, ViewDiffersWarning, ViewNotUpdatedWarning, create_all, key_column, view_at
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


def view_of(declared: Declared, shop: Shop, query: Any, keys: str, **columns: Any) -> Any:
    """Declares a view with these annotated columns, of which those named in ``keys`` are its key."""
    members = {"__viewname__": declared.name("v"), "__stream__": shop.Moves, "__query__": query}
    members |= {"__annotations__": columns, **{key: key_column() for key in keys.split()}}
    return type("Total", (declared.Views,), members)


def test_a_class_is_compared_with_the_key_and_columns_of_its_view(paris: Engine, declared: Declared) -> None:
    def create(keys: str, **more: Any) -> None:
        again = declared.again()
        text = f"SELECT type, key, count(*) AS n FROM {declared.name('stock_moves')} GROUP BY 1, 2"
        view_of(again, Shop(again), text, keys, type=Mapped[str], key=Mapped[str], **more)
        create_all(paris, again.metadata)

    with pytest.warns(ViewDiffersWarning, match=r"is \(type, key\), but class Total marks \(key\)"):
        create("key")
    with pytest.warns(ViewDiffersWarning, match="no column 'crates'"):
        create("key type", crates=Mapped[int])
    with pytest.raises(DeclarationError, match="has no key"):
        create("")
    create("key type", n=Mapped[int])


def test_a_query_that_misspells_a_field_warns(paris: Engine, declared: Declared) -> None:
    view_of(declared, Shop(declared), query(declared, 1).replace("qty", "qyt"), "sku", sku=Mapped[str])
    with pytest.warns(ViewNotUpdatedWarning, match='reads qyt, .* a similar property is "qty"'):
        create_all(paris, declared.metadata)


def test_a_select_defines_a_view(session: Session, declared: Declared) -> None:
    shop, odd = Shop(declared), "5% o'\\ :x"
    sku = shop.Moves.data["sku"].astext.label("sku")
    total = func.sum(shop.Moves.data["qty"].astext.cast(Numeric)).filter(shop.Moves.type == "Received").label("total")
    statement = select(sku, total).where(sku.in_([odd, "B"]), shop.Moves.meta["a"]["b"].astext.is_(None)).group_by(sku)
    view = view_of(declared, shop, statement, "sku", sku=Mapped[str | None], total=Mapped[Decimal])
    create_all(session, declared.metadata)
    shop.Moves.append_all(session, [shop.Received(sku=odd, qty=5), shop.Received(sku="C", qty=1)])
    assert [(row.sku, row.total) for row in session.scalars(select(view))] == [(odd, 5)]
    assert list(map(tuple, view_at(session, view))) == [(odd, 5)]


@pytest.mark.parametrize("keys", ["lot", "lot box"])
def test_a_row_whose_key_is_null_loads(paris: Engine, session: Session, declared: Declared, keys: str) -> None:
    view = view_of(declared, Shop(declared), "", keys, n=Mapped[int], lot=Mapped[str | None], box=Mapped[int | None])
    sql(paris, f"CREATE TABLE {view.__viewname__} (n, lot, box) AS VALUES (1, '', 7), (2, NULL, NULL)")
    assert session.get_one(view, ("", 7) if "box" in keys else "").n == 1
    rows = session.scalars(select(view).order_by(view.n)).all()
    assert [(row.lot, row.n) for row in rows] == [("", 1), (None, 2)]
    sql(paris, f"UPDATE {view.__viewname__} SET n = n * 10")
    session.commit()
    assert [row.n for row in rows] == [10, 20]
    assert "tableoid" not in repr(rows[1])
    for other in (aliased(view), aliased(view, select(view).subquery())):
        assert session.query(other).order_by(other.n).all() == rows
        assert session.scalars(select(other).select_from(view).outerjoin(other, false())).all() == [None, None]


def test_the_row_of_a_view_without_a_key_loads(paris: Engine, session: Session, declared: Declared) -> None:
    view = view_of(declared, Shop(declared), "", "", total=Mapped[int | None])
    sql(paris, f"CREATE TABLE {view.__viewname__} (total) AS VALUES (NULL::bigint)")
    row = session.scalars(select(view)).one()
    sql(paris, f"UPDATE {view.__viewname__} SET total = 3")
    session.commit()
    assert row.total == 3
