"""Shared base of streams and views: a separate registry, and read-only rows.

Invariant: SQLAlchemy never creates, alters or drops a gundb table, and never sends it an UPDATE or DELETE. Attempts
fail in Python, before any SQL is sent.
"""

from __future__ import annotations

import enum
from collections.abc import Callable, Collection
from datetime import date, datetime
from decimal import Decimal
from typing import TYPE_CHECKING, Any, NoReturn, TypeVar
from uuid import UUID
from weakref import WeakSet

from sqlalchemy import ARRAY, BigInteger, Boolean, Date, DateTime, Enum, MetaData, Numeric, Table, Text, Uuid, event
from sqlalchemy.engine import Connection
from sqlalchemy.orm import DeclarativeBase, ORMExecuteState, Session, class_mapper, scoped_session

from gundb.errors import GundbError, ReadOnlyError
from gundb.types import ExactJSON

if TYPE_CHECKING:
    from sqlalchemy.ext.asyncio import AsyncConnection, AsyncSession

    from gundb.stream import EventStream
    from gundb.view import View

    SyncSession = Session | scoped_session[Any] | Connection
    AnyAsyncSession = AsyncSession | AsyncConnection

T = TypeVar("T")

SCALARS: dict[Any, Any] = {
    str: Text(),
    int: BigInteger(),
    float: Numeric(asdecimal=False),
    Decimal: Numeric(),
    bool: Boolean(),
    datetime: DateTime(timezone=True),
    date: Date(),
    UUID: Uuid(),
}
ANNOTATIONS: dict[Any, Any] = {
    **SCALARS,
    **{list.__class_getitem__(one): ARRAY(of) for one, of in SCALARS.items()},
    **{list.__class_getitem__(one | None): ARRAY(of) for one, of in SCALARS.items()},
    **dict.fromkeys((dict, dict[str, Any], dict[str, str], dict[str, int], dict[str, bool]), ExactJSON()),
    **dict.fromkeys((list, list[Any]), ExactJSON()),
    Any: ExactJSON(),
    # Map enums by value, as events store them. SQLAlchemy defaults to names.
    enum.Enum: Enum(enum.Enum, values_callable=lambda kind: [str(one.value) for one in kind], native_enum=False),
}


class SiteMetaData(MetaData):
    """The declared streams and views. ``create_all`` creates the missing ones (see ``gundb.create_all``)."""

    def __init__(self, *arguments: Any, **keywords: Any) -> None:
        super().__init__(*arguments, **keywords)
        self.streams: dict[str, type[EventStream]] = {}
        self.views: list[type[View]] = []

    def create_all(
        self,
        bind: Any,
        tables: Collection[Any] | None = None,
        checkfirst: Any = True,
        *,
        change: bool = False,
        drop: bool = False,
    ) -> None:
        if tables is not None:
            raise GundbError("create_all() makes all streams and views: leave tables out")
        from gundb.declare import create_all

        create_all(bind, self, change=change, drop=drop)

    def drop_all(self, bind: Any, tables: Collection[Any] | None = None, checkfirst: Any = True) -> None:
        raise GundbError(
            "streams and views are not dropped by drop_all: use gundb.drop_view() and gundb.drop_stream(), or "
            "gundb.reset() to empty a site that never had a peer"
        )


class Base(DeclarativeBase):
    """The base of EventStream and View."""

    __abstract__ = True
    metadata = SiteMetaData()
    type_annotation_map = ANNOTATIONS

    def __init__(self, **_: Any) -> None:
        self._refuse("be made in Python")

    def __setattr__(self, name: str, value: Any) -> None:
        if name in self.__mapper__.attrs:
            self._refuse("be changed")
        super().__setattr__(name, value)

    def __repr__(self) -> str:
        """Shows only loaded attributes, so printing a row never queries the database."""
        names = [name for name in self.__mapper__.attrs.keys() if name in self.__dict__ and name != "tableoid"]
        loaded = ", ".join(f"{name}={self.__dict__[name]!r}" for name in names)
        return f"{type(self).__name__}({loaded})"

    @classmethod
    def _table(cls) -> Table:
        assert isinstance(cls.__table__, Table)
        return cls.__table__

    @classmethod
    def _refuse(cls, what: str) -> NoReturn:
        raise ReadOnlyError(f"rows of {cls.__name__} cannot {what}: append an event that says what happened")


metadata = Base.metadata


def run(session: Any, work: Callable[[Any], T]) -> Any:
    """Calls ``work`` with the session. Returns an awaitable for an asyncio session."""
    if hasattr(session, "run_sync"):
        return session.run_sync(work)
    return work(session() if isinstance(session, scoped_session) else session)


def in_text(cls: type[Any]) -> str:
    """Returns the qualified table name escaped for SQLAlchemy's ``text``, where a colon starts a parameter."""
    return qualified(cls).replace(":", "\\:")


def qualified(cls: type[Any]) -> str:
    """The table's name as SQL writes it, with its schema where one was given."""
    return quoted(table_of(cls).schema, table_of(cls).name)


def table_of(cls: type[Any]) -> Table:
    """Returns the table of a mapped class."""
    table = class_mapper(cls, configure=False).local_table
    assert isinstance(table, Table)
    return table


def quoted(*parts: str | None) -> str:
    """Returns the SQL name of a table, given its schema or None, and its name."""
    return ".".join('"' + part.replace('"', '""') + '"' for part in parts if part)


# --- read-only guards -------------------------------------------------------------------------------------------------


def _refuse_flush(what: str) -> Callable[..., None]:
    def refuse(mapper: Any, connection: Any, target: Base) -> None:
        target._refuse(what)

    return refuse


for _name, _what in {"insert": "be added", "update": "be changed", "delete": "be deleted"}.items():
    event.listen(Base, f"before_{_name}", _refuse_flush(_what), propagate=True)


@event.listens_for(Session, "do_orm_execute")
def _on_execute(state: ORMExecuteState) -> None:
    if not (state.is_update or state.is_delete or state.is_select):
        return
    ours = [issubclass(mapper.class_, Base) for mapper in state.all_mappers]
    if not any(ours):
        return
    if state.is_select:
        # These rows are never assigned to, so reloading them cannot overwrite pending changes.
        if all(ours):
            state.update_execution_options(populate_existing=True)
        return
    assert state.bind_mapper is not None
    state.bind_mapper.class_._refuse("be changed" if state.is_update else "be deleted")


# --- expiring rows after an append ------------------------------------------------------------------------------------

ROWS = "gundb.rows"


def note_row(row: Any, context: Any) -> None:
    """Remembers a row of a view that a session has loaded."""
    if context.session is not None:
        context.session.info.setdefault(ROWS, WeakSet()).add(row)


def expire_rows(session: Session | Connection, stream: type[EventStream]) -> None:
    """Expires the rows that an append may have changed, so that they reload on next access, as after a commit."""
    if isinstance(session, Session) and session.expire_on_commit:
        for row in session.info.get(ROWS, ()):
            if row.__stream__ is stream and row in session:
                session.expire(row)
