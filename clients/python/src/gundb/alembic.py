"""Keeps Alembic from managing gundb's objects.

In ``env.py``::

    from gundb.alembic import hooks

    context.configure(connection=connection, target_metadata=…, **hooks(connection))

Then autogenerate neither creates nor drops gundb's schema, nor the tables of streams and views, wherever they were
declared: in Python, in SQL, or at another site.

A revision changes or drops columns of a view by ``op.invoke(AlterView("stock", drop=["place"]))``.
``DefineView``, ``TrackTable``, ``UntrackTable`` and ``RunOnce`` are invoked likewise. Autogenerate proposes
``TrackTable`` for each table that is not tracked as declared.
"""

from __future__ import annotations

import logging
from collections.abc import Callable, MutableMapping, Sequence
from dataclasses import asdict
from functools import cache
from typing import Any

from alembic import util
from alembic.autogenerate import comparators, renderers
from alembic.autogenerate.api import AutogenContext
from alembic.operations import MigrateOperation, Operations
from alembic.operations.ops import UpgradeOps
from sqlalchemy import Connection, SelectBase, text
from sqlalchemy.sql.schema import SchemaItem

from gundb.alter import Columns, ViewAlteration
from gundb.base import quoted
from gundb.declare import define_statement
from gundb.errors import GundbError
from gundb.fold import INFO
from gundb.query import query_text
from gundb.tables import IS_SITE, SCHEMA, TABLES
from gundb.tracked import Tracked, once_statement, track_statement, untrack_statement
from gundb.tracking import declared_tables, table_states, track_now, verbatim

Tables = set[tuple[str | None, str | None]]
IncludeName = Callable[[str | None, Any, MutableMapping[Any, Any]], bool]
IncludeObject = Callable[[SchemaItem, str | None, Any, bool, SchemaItem | None], bool]

# Alembic's default configuration prints loggers under "alembic".
LOG = logging.getLogger("alembic.gundb")


class AlterView(MigrateOperation):
    """Adds, changes and drops columns of a view, in a revision.

        op.invoke(AlterView("stock", drop=["place"]))

    ``add`` and ``change`` take columns as ``gundb.create_view`` does. Refolds the stream, like ``gundb.alter_view``.
    Does nothing if the change is already applied or the view does not exist yet: ``create_all`` creates it as declared.
    """

    def __init__(
        self, name: str, *, add: Columns | None = None, change: Columns | None = None, drop: Sequence[str] = ()
    ) -> None:
        self.alteration = ViewAlteration(name, add, change, drop)


@Operations.implementation_for(AlterView)
def _alter_view(operations: Operations, operation: AlterView) -> None:
    LOG.info("%s", operation.alteration)
    statement = text(operation.alteration.statement(lambda name: f":{name}"))
    operations.execute(statement.bindparams(**operation.alteration.parameters()))


class DefineView(MigrateOperation):
    """Defines a version of a view in SQL for all sites, in a revision. Does nothing if the view has a higher version.

    op.invoke(DefineView("sales", "SELECT key, count(*) AS n FROM tickets GROUP BY key", version=2))
    """

    def __init__(self, name: str, query: str | SelectBase, *, version: int = 1, strict: bool = False) -> None:
        self.name, self.query, self.version, self.strict = name, query_text(query), version, strict


@Operations.implementation_for(DefineView)
def _define_view(operations: Operations, operation: DefineView) -> None:
    LOG.info("Define version %d of view %s", operation.version, operation.name)
    operations.execute(define_statement(operation.name, operation.query, operation.version, operation.strict))


class TrackTable(MigrateOperation):
    """Tracks a table, or changes the options of a tracked one, in a revision.

        op.invoke(TrackTable("product", sum=["on_hand"]))

    The options are those of ``gundb.Tracked``. ``theirs=True`` takes a peer's rows where they differ from those here.
    At a site that does not begin tables, the table waits until it has come from there, and then joins by itself.
    """

    def __init__(
        self,
        name: str,
        *,
        schema: str | None = None,
        sum: Sequence[str] | None = None,
        exclude: Sequence[str] | None = None,
        stream: str | None = None,
        sequence: str | None = None,
        theirs: bool = False,
        **options: Any,
    ) -> None:
        self.name, self.schema, self.theirs = name, schema, theirs
        self.options = Tracked(sum=sum, exclude=exclude, stream=stream, sequence=sequence, **options)
        self.previous: Tracked | None = None

    def reverse(self) -> MigrateOperation:
        if self.previous is None:
            return UntrackTable(self.name, schema=self.schema)
        return TrackTable(self.name, schema=self.schema, **asdict(self.previous))

    def to_diff_tuple(self) -> tuple[Any, ...]:
        return "track_table", self.schema, self.name, self.options


class UntrackTable(MigrateOperation):
    """Stops tracking a table, if it is tracked. Its rows and history stay."""

    def __init__(self, name: str, *, schema: str | None = None) -> None:
        self.name, self.schema = name, schema


class RunOnce(MigrateOperation):
    """Changes rows of tracked tables, unless the change has run here or has arrived from another site.

        op.invoke(RunOnce("prices_in_cents", "UPDATE product SET price = price * 100"))

    ``work`` is a statement, or a function that takes the connection.
    """

    def __init__(self, name: str, work: str | Callable[[Connection], object]) -> None:
        self.name, self.work = name, work


def _is_postgresql(operations: Operations) -> bool:
    return operations.get_context().dialect.name == "postgresql"


@Operations.implementation_for(TrackTable)
def _track_table(operations: Operations, operation: TrackTable) -> None:
    if _is_postgresql(operations):
        table = quoted(operation.schema, operation.name)
        LOG.info("Track table %s", table)
        if operations.get_context().as_sql:
            operations.execute(verbatim(track_statement({table: operation.options}, operation.theirs)))
        else:
            track_now(operations.get_bind(), {table: operation.options}, operation.theirs, LOG)


@Operations.implementation_for(UntrackTable)
def _untrack_table(operations: Operations, operation: UntrackTable) -> None:
    if _is_postgresql(operations):
        table = quoted(operation.schema, operation.name)
        LOG.info("Untrack table %s", table)
        operations.execute(verbatim(untrack_statement(table)))


@Operations.implementation_for(RunOnce)
def _run_once(operations: Operations, operation: RunOnce) -> None:
    name, work = operation.name, operation.work
    LOG.info("Run %s once for all sites", name)
    if isinstance(work, str):
        operations.execute(verbatim(once_statement(name, work) if _is_postgresql(operations) else work))
        return
    if operations.get_context().as_sql:
        raise GundbError(f"cannot write {name!r} as SQL: give RunOnce a statement instead of a function")
    connection = operations.get_bind()
    if _is_postgresql(operations):
        # Otherwise a function that fails would still count as run.
        if getattr(connection.connection.dbapi_connection, "autocommit", False):
            raise GundbError(f"cannot run {name!r} outside a transaction: move RunOnce out of the autocommit block")
        if not connection.execute(verbatim(once_statement(name))).scalar_one():
            return
    work(connection)


# Tracking must follow the creation of tables. Before Alembic had priorities, its own comparators always ran first.
_LAST: dict[str, Any] = {"priority": util.DispatchPriority.LAST} if hasattr(util, "DispatchPriority") else {}


def _propose_tracking(context: AutogenContext, upgrade: UpgradeOps, schemas: Any) -> Any:
    if context.connection is None or context.connection.dialect.name != "postgresql":
        return
    wanted = {
        quoted(table.schema, table.name): (table, options)
        for metadata in util.to_list(context.metadata, [])
        for table, options in declared_tables(metadata, context.connection).items()
        if context.run_object_filters(table, table.name, "table", False, None)
    }
    states = (
        table_states(context.connection, {name: options for name, (_, options) in wanted.items()}) if wanted else {}
    )
    for name, (table, options) in wanted.items():
        state = states.get(name)
        if state is None or not state.satisfies(options):
            LOG.info("Detected table to track %s", name)
            operation = TrackTable(table.name, schema=table.schema, **asdict(options))
            operation.previous = None if state is None else state.options
            upgrade.ops.append(operation)


comparators.dispatch_for("schema", **_LAST)(_propose_tracking)


@renderers.dispatch_for(TrackTable)
@renderers.dispatch_for(UntrackTable)
def _render(context: AutogenContext, operation: TrackTable | UntrackTable) -> str:
    kind = type(operation).__name__
    context.imports.add(f"from gundb.alembic import {kind}")
    options = {"schema": operation.schema} | (asdict(operation.options) if isinstance(operation, TrackTable) else {})
    arguments = "".join(f", {option}={value!r}" for option, value in options.items() if value is not None)
    return f"{context.opts['alembic_module_prefix'] or ''}invoke({kind}({operation.name!r}{arguments}))"


def hooks(
    connection: Connection | None,
    include_name: IncludeName | None = None,
    include_object: IncludeObject | None = None,
) -> dict[str, Any]:
    """Returns ``include_name`` and ``include_object`` for ``context.configure``. Your hooks decide on other objects.

    The database is queried on first use, in Alembic's transaction, because Alembic would not commit one that began
    earlier. In offline mode the connection is None, and only the Python declarations are known.
    """

    @cache
    def ours() -> Tables:
        return _tables(connection)

    def name(name: str | None, type_: Any, parents: MutableMapping[Any, Any]) -> bool:
        if (type_, name) in (("schema", SCHEMA), ("column", "gundb_scope")):
            return False
        schema = parents.get("schema_name")
        if schema == SCHEMA or (type_ == "table" and (schema, name) in ours()):
            return False
        return include_name is None or include_name(name, type_, parents)

    def object(thing: SchemaItem, name: str | None, type_: Any, reflected: bool, other: SchemaItem | None) -> bool:
        if type_ == "table":
            schema = getattr(thing, "schema", None)
            if INFO in thing.info or schema == SCHEMA or (schema, name) in ours():
                return False
        return include_object is None or include_object(thing, name, type_, reflected, other)

    return {"include_name": name, "include_object": object}


def _tables(connection: Connection | None) -> Tables:
    """The tables of streams and views, by schema (None: the default one) and name."""
    if connection is None or not connection.execute(text(IS_SITE)).scalar_one():
        return set()
    found = connection.execute(text(TABLES)).all()
    # Alembic omits the default schema from names; metadata may use either form.
    return {(schema, name) for schema, name, _, _ in found} | {(None, name) for _, name, default, _ in found if default}
