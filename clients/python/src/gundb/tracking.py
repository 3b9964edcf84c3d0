"""Tracks the tables of SQLAlchemy's ordinary classes and metadata.

``__tracked__`` and ``track`` declare tables as tracked. ``MetaData.create_all`` applies the declarations, and Alembic's
autogenerate writes them into a revision. Neither ever untracks a table.
"""

from __future__ import annotations

from collections.abc import Awaitable, Iterable
from typing import TYPE_CHECKING, Any, overload

from sqlalchemy import Column, Connection, Engine, MetaData, Table, TextClause, event, text
from sqlalchemy.orm import Mapper, Session
from sqlalchemy.orm.mapper import _all_registries

from gundb import tracked
from gundb.base import SiteMetaData, quoted, run
from gundb.errors import DeclarationError
from gundb.json import to_json
from gundb.tracked import TableState, Tracked

if TYPE_CHECKING:
    from gundb.base import AnyAsyncSession, SyncSession

SKIP = "gundb.skip"
"""Key of ``MetaData.info``. If it is present, all tables are tracked except those that match its patterns."""
SET_CONTEXT = text("SELECT set_config('gundb.context', :context, true)")


def track(
    metadata: MetaData,
    bind: Engine | Connection | Session | None = None,
    *,
    skip: Iterable[str] | None = None,
    theirs: bool = False,
) -> list[Table]:
    """Declares all tables of the metadata as tracked, including those defined later. Returns the present ones.

    Leaves out the tables of migrations, login sessions and job queues (``gundb.tracked.LOCAL_TABLES``), and those that
    ``skip`` names, with ``*`` as a wildcard. A class's own ``__tracked__`` takes precedence.

    With ``bind``, existing tables are tracked at once; otherwise by ``metadata.create_all`` or an Alembic revision.
    ``theirs=True`` takes a peer's rows where they differ from the rows here.
    """
    if not isinstance(metadata, MetaData) or isinstance(metadata, SiteMetaData):
        raise DeclarationError("track() takes the metadata of your own tables: gundb.track(Base.metadata)")
    if any(hasattr(bind, f"sync_{kind}") for kind in ("engine", "connection", "session")):
        raise TypeError("with asyncio: await connection.run_sync(lambda sync: gundb.track(Base.metadata, sync))")
    if theirs and bind is None:
        raise DeclarationError("theirs=True needs a database: gundb.track(Base.metadata, engine, theirs=True)")
    metadata.info[SKIP] = metadata.info.get(SKIP, []) if skip is None else tracked.list_of_names(skip, "skip")
    if isinstance(bind, Engine):
        with bind.begin() as connection:
            _apply(metadata, connection, theirs)
    elif bind is not None:
        _apply(metadata, bind if isinstance(bind, Connection) else bind.connection(), theirs)
    return list(declared_tables(metadata))


@overload
def set_context(session: SyncSession, /, **context: Any) -> None: ...
@overload
def set_context(session: AnyAsyncSession, /, **context: Any) -> Awaitable[None]: ...
def set_context(session: Any, /, **context: Any) -> Any:
    """Sets the ``meta`` of the events that tracked tables get from now until the transaction ends.

        set_context(session, user="alice", reason="sale")

    Changes that the session has not flushed yet get this context too.
    """
    parameters = {"context": to_json(context, "context")}

    def work(session: Any) -> None:
        connection = session if isinstance(session, Connection) else session.connection()
        if connection.dialect.name == "postgresql":
            connection.execute(SET_CONTEXT, parameters)

    return run(session, work)


def declared_tables(metadata: MetaData) -> dict[Table, Tracked]:
    """Returns the tables that are declared as tracked, with their options."""
    # SQLAlchemy has no public list of mappers, and an event would miss classes defined before gundb is imported.
    mappers: dict[object, list[Mapper[Any]]] = {}
    for registry in _all_registries():
        for mapper in registry.mappers:
            mappers.setdefault(mapper.local_table, []).append(mapper)
    options = {table: _options(table, mappers.get(table, [])) for _, table in sorted(metadata.tables.items())}
    return {table: found for table, found in options.items() if found is not None}


def _options(table: Table, mappers: list[Mapper[Any]]) -> Tracked | None:
    columns: dict[str, str | None] = {column.name: column.name for column in table.columns}
    declared = {
        mapper.class_.__name__: mapper.class_.__tracked__ for mapper in mappers if hasattr(mapper.class_, "__tracked__")
    }
    if "__tracked__" in table.info:
        declared[table.fullname] = table.info["__tracked__"]
    if not declared:
        skip = table.metadata.info.get(SKIP)
        if skip is None or tracked.matches(table.fullname, skip) or getattr(table, "is_view", False):
            return None
        return None if tracked.is_local(table.name, columns) else Tracked()
    where = min(declared)
    if any(other != declared[where] for other in declared.values()):
        raise DeclarationError(f"{' and '.join(sorted(declared))} share a table, but differ in __tracked__")
    options = tracked.parse(declared[where], f"{where}.__tracked__")
    for mapper in mappers:
        for attribute, column in mapper.columns.items():
            if isinstance(column, Column):
                columns[attribute] = column.name if column.table is table else None
                columns.setdefault(column.name, None)
    return options and tracked.with_columns(options, columns, where)


def verbatim(statement: str) -> TextClause:
    """Returns a statement in which no colon starts a parameter."""
    return text(statement.replace(":", "\\:"))


def table_states(connection: Connection, tables: Iterable[str]) -> dict[str, TableState]:
    if not connection.execute(text(tracked.CAN_TRACK)).scalar_one():
        raise tracked.missing_extension(connection.engine.url.database)
    return tracked.read_states(connection.execute(verbatim(tracked.states_query(tables))))


def _apply(metadata: MetaData, connection: Connection, theirs: bool = False) -> None:
    # A mock engine, which only prints DDL, is no Connection.
    if not isinstance(connection, Connection) or connection.dialect.name != "postgresql":
        return
    wanted = {
        quoted(connection.schema_for_object(table), table.name): options
        for table, options in declared_tables(metadata).items()
    }
    if wanted:
        for name in tracked.outstanding(wanted, table_states(connection, wanted)):
            connection.execute(verbatim(tracked.track_statement(name, wanted[name], theirs)))


@event.listens_for(MetaData, "after_create")
def _after_create(metadata: MetaData, connection: Connection, **_: Any) -> None:
    _apply(metadata, connection)
