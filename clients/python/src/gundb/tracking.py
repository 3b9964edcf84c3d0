"""Tracks the tables of SQLAlchemy's ordinary classes and metadata.

``__tracked__`` and ``track`` declare tables as tracked. ``MetaData.create_all`` applies the declarations, and Alembic's
autogenerate writes them into a revision. Neither ever untracks a table.
"""

from __future__ import annotations

import logging
from collections.abc import Awaitable, Iterable
from dataclasses import replace
from typing import TYPE_CHECKING, Any, overload

from sqlalchemy import Column, Connection, Engine, Integer, MetaData, Sequence, Table, TextClause, event, text
from sqlalchemy.orm import Mapper, Session
from sqlalchemy.orm.mapper import _all_registries

from gundb import tracked
from gundb.base import SiteMetaData, quoted, run
from gundb.errors import DeclarationError
from gundb.json import to_json
from gundb.tracked import Outcome, TableState, Tracked

if TYPE_CHECKING:
    from gundb.base import AnyAsyncSession, SyncSession

SKIP = "gundb.skip"
"""Key of ``MetaData.info``. If it is present, all tables are tracked except those that match its patterns."""
LOG = logging.getLogger("gundb")
SET_CONTEXT = text("SELECT set_config('gundb.context', :context, true)")


def track(
    metadata: MetaData,
    bind: Engine | Connection | Session | None = None,
    *,
    skip: Iterable[str] | None = None,
    theirs: bool = False,
) -> list[Table]:
    """Declares all tables of the metadata as tracked, including those defined later. Returns the present ones.

    Leaves out the tables of migrations, login sessions and job queues (``gundb.why_local``), and those that ``skip``
    names, with ``*`` as a wildcard. A class's own ``__tracked__`` takes precedence.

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
            return _apply(metadata, connection, theirs)
    if bind is not None:
        return _apply(metadata, bind if isinstance(bind, Connection) else bind.connection(), theirs)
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


def declared_tables(metadata: MetaData, connection: Connection | None = None) -> dict[Table, Tracked]:
    """Returns the tables that are declared as tracked, with their options."""
    columns = {table.name: [column.name for column in table.columns] for table in metadata.tables.values()}
    local = {name for name in columns if tracked.is_local(name, columns[name])}
    if connection is not None and SKIP in metadata.info:
        _require_extension(connection)
        local = set(connection.scalars(verbatim(tracked.local_query(columns))))
    # SQLAlchemy has no public list of mappers, and an event would miss classes defined before gundb is imported.
    mappers: dict[object, list[Mapper[Any]]] = {}
    for registry in _all_registries():
        for mapper in registry.mappers:
            mappers.setdefault(mapper.local_table, []).append(mapper)
    options = {table: _options(table, mappers.get(table, []), local) for _, table in sorted(metadata.tables.items())}
    return {table: _with_sequence(found, table, connection) for table, found in options.items() if found is not None}


def _with_sequence(options: Tracked, table: Table, connection: Connection | None) -> Tracked:
    """Adds the ``Sequence`` of an integer key, which SQLAlchemy calls itself and does not make the column's default."""
    if options.sequence is not None or len(table.primary_key) != 1:
        return options
    (key,) = table.primary_key
    sequence = key.default
    if not isinstance(sequence, Sequence) or sequence.optional or not isinstance(key.type, Integer) or key.foreign_keys:
        return options
    schema = sequence.schema if connection is None else connection.schema_for_object(sequence)
    return replace(options, sequence=quoted(schema, sequence.name))


def _options(table: Table, mappers: list[Mapper[Any]], local: set[str]) -> Tracked | None:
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
        return None if table.name in local else Tracked()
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


def _require_extension(connection: Connection) -> None:
    if not connection.execute(text(tracked.CAN_TRACK)).scalar_one():
        raise tracked.missing_extension(connection.engine.url.database)


def table_states(connection: Connection, tables: Iterable[str]) -> dict[str, TableState]:
    _require_extension(connection)
    return tracked.read_states(connection.execute(verbatim(tracked.states_query(tables))))


def track_now(connection: Connection, tables: dict[str, Tracked], theirs: bool, log: logging.Logger) -> None:
    """Tracks tables, and logs those that wait or have warnings. One error names all tables that are refused."""
    for row in connection.execute(verbatim(tracked.track_statement(tables, theirs))):
        if note := Outcome(*row).note():
            log.warning("%s", note)


def _apply(metadata: MetaData, connection: Connection, theirs: bool = False) -> list[Table]:
    """Tracks the existing tables as they are declared. Returns the declared tables."""
    # A mock engine, which only prints DDL, is no Connection.
    if not isinstance(connection, Connection) or connection.dialect.name != "postgresql":
        return list(declared_tables(metadata))
    declared = declared_tables(metadata, connection)
    wanted = {quoted(connection.schema_for_object(table), table.name): options for table, options in declared.items()}
    states = table_states(connection, wanted) if wanted else {}
    ready = tracked.migrated(wanted, states)
    if outstanding := {name: one for name, one in ready.items() if theirs or not states[name].satisfies(one)}:
        track_now(connection, outstanding, theirs, LOG)
    return list(declared)


@event.listens_for(MetaData, "after_create")
def _after_create(metadata: MetaData, connection: Connection, **_: Any) -> None:
    _apply(metadata, connection)
