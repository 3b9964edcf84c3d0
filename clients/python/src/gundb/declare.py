"""Creates the streams, event types and views that are declared in Python.

Invariant: if everything exists as declared, nothing is written and read privileges suffice. By default ``create_all``
only adds, so different versions of a program may call it in any order.
"""

from __future__ import annotations

import re
import warnings
from collections.abc import Mapping, Sequence
from functools import partial
from typing import Any, NamedTuple

from sqlalchemy import TextClause, text
from sqlalchemy.engine import Connection, Engine, Row
from sqlalchemy.exc import ProgrammingError
from sqlalchemy.orm import Session

from gundb.base import SiteMetaData, metadata, qualified
from gundb.errors import DeclarationError, GundbError, ViewChangedError, ViewDiffersWarning
from gundb.fold import INFO
from gundb.json import from_json, to_json
from gundb.notices import depth_of_caller, warning_of_views
from gundb.query import query_text
from gundb.renamed import renamed_types
from gundb.stream import EventStream
from gundb.times import widened
from gundb.view import DEFAULT_TYPES, Definition, View, definition_of

Bind = Engine | Connection | Session

# Serialises programs that start at the same time. The extension does not use this lock.
LOCK = text("SELECT pg_advisory_xact_lock(hashtext('gundb.create_all'))")
STREAM = text(
    'SELECT closed, "table"::text AS "table", "table" IS NOT DISTINCT FROM to_regclass(:mapped) AS as_mapped, '
    """has_table_privilege("table", 'SELECT') AS readable FROM gundb.stream WHERE name = :name"""
)
CREATE_STREAM = text("SELECT gundb.create_stream(:name, as_table => CAST(:as_table AS text), closed => :closed)")
TYPES = text(
    "SELECT data->>'type' AS type, coalesce(data->'schema', 'null')::text AS schema FROM gundb.definitions() "
    "WHERE type = 'EventDefined' AND key = :name ORDER BY data->'version', hlc"
)
DEFINE_EVENT = text("SELECT gundb.define_event(:stream, :type, CAST(:schema AS jsonb))")
VIEW = text(
    "SELECT stream, key, columns::text AS columns, types, filter, delete, strict, reducer::text AS reducer, "
    "initial::text AS initial FROM gundb.view WHERE view = to_regclass(:name)"
)
CREATE_VIEW = text(
    "SELECT gundb.create_view(:name, :stream, CAST(:columns AS json), key => :key, types => CAST(:types AS text[]), "
    "filter => CAST(:filter AS text), delete => CAST(:delete AS text[]), strict => :strict)"
)
CREATE_REDUCER_VIEW = text(
    "SELECT gundb.create_reducer_view(:name, :stream, CAST(:reducer AS regprocedure), "
    "initial => CAST(:initial AS jsonb), key => :key)"
)
SHARED_VIEW = text(
    "SELECT s.version, v.query, v.strict FROM gundb.shared_views() s LEFT JOIN gundb.view v USING (view) "
    "WHERE s.name = :name"
)
# Before 0.5.0 gundb.view lacks key_columns, and the name then means the NULL of the outer query.
VIEW_TABLE = text(
    "SELECT (SELECT key_columns FROM gundb.view WHERE view = to_regclass(:name)) AS key, "
    "ARRAY(SELECT attname::text FROM pg_attribute WHERE attrelid = to_regclass(:name)) AS columns "
    "FROM (SELECT NULL::text[] AS key_columns) AS older"
)
ALTER_VIEW = text(
    "SELECT gundb.alter_view(to_regclass(:name), add => CAST(:add AS json), change => CAST(:change AS json), "
    "drop => CAST(:drop AS text[]))"
)


class Step(NamedTuple):
    """A statement that applies part of the declarations, a warning, or both. The warning is issued first."""

    statement: Any = None
    parameters: Mapping[str, Any] = {}
    view: type[View] | None = None
    differences: str = ""
    """Possible differences that ``alter_view`` cannot change. The site decides whether they are real."""
    warning: Warning | None = None


def create_all(bind: Bind, metadata: SiteMetaData = metadata, *, change: bool = False, drop: bool = False) -> None:
    """Creates the declared streams, event types and views that a site lacks.

    - An event type gets a new version if its schema is one that the site has never had. So a program that is older than
      the site leaves newer versions as they are.
    - A view gets the columns that it lacks, and a column the event types that it lacks. One that the class defines
      differently otherwise stays as it is, with a ``ViewDiffersWarning``. Columns and event types that the class lacks
      stay too: a newer program may have added them.
    - ``change=True`` defines such columns as the class does. ``drop=True`` drops the columns of gundb's that the class
      lacks. Ask for either once, when no older program runs any more, not at each start.
    - Where a view's key, types, filter, deletes, ``strict`` or reducer changed, ``ViewChangedError`` says so: drop the
      view, and the next call recreates it.
    - A view with ``__query__`` is defined for all sites, unless it has a higher version. Another query under the same
      version is an error. A class that lacks a part of the view's key, or has a column that the view lacks, gets a
      ``ViewDiffersWarning``.
    - A type that a release before 0.5.0 has defined accepts all forms of times only after ``change=True``.

    With asyncio: ``await connection.run_sync(gundb.create_all)``.
    """
    if any(hasattr(bind, f"sync_{kind}") for kind in ("engine", "connection", "session")):
        raise TypeError("with asyncio: await connection.run_sync(gundb.create_all)")
    if isinstance(bind, Engine):
        with bind.begin() as connection:
            create_all(connection, metadata, change=change, drop=drop)
        return
    for view in metadata.views:
        definition_of(view)
    looks = [partial(_stream, bind, stream, change) for stream in metadata.streams.values()]
    looks += [partial(_view, bind, view, change, drop) for view in metadata.views]
    looks += [partial(_compare_class, bind, view) for view in metadata.views if view.__query__ is not None]
    locked = False
    # Later steps may depend on earlier ones, so each check runs just before its step.
    for look in looks:
        steps = look()
        if not locked and any(step.statement is not None for step in steps):
            locked = True
            bind.execute(LOCK)
            steps = look()
        for step in steps:
            _take(bind, step)


def _take(bind: Connection | Session, step: Step) -> None:
    if step.warning is not None:
        warnings.warn(step.warning, stacklevel=depth_of_caller())
    if step.statement is None:
        return
    try:
        with warning_of_views(bind):
            bind.execute(step.statement, step.parameters)
    except ProgrammingError as error:
        if step.view is not None and getattr(error.orig, "sqlstate", None) == "42710":
            raise ViewChangedError(
                f"view {step.view.__viewname__!r} cannot be altered to what class {step.view.__name__} declares: "
                f"{step.differences}. gundb.drop_view(session, {step.view.__name__}) drops it, and the next create_all "
                "makes it again from the same events; its indexes, privileges and columns of your own are lost"
            ) from error
        raise


def _stream(bind: Connection | Session, stream: type[EventStream], change: bool) -> list[Step]:
    found = _one(bind, STREAM, {"name": stream.__streamname__, "mapped": qualified(stream)})
    steps = []
    if found is None or (stream.__closed__ and not found.closed):
        table = None if stream._table().fullname == stream.__streamname__ else qualified(stream)
        told = {"name": stream.__streamname__, "as_table": table, "closed": stream.__closed__}
        steps.append(Step(CREATE_STREAM, told))
    if found is None:
        return steps + [_define(stream, kind) for kind in stream.__events__]
    if not found.as_mapped:
        raise DeclarationError(
            f"stream {stream.__streamname__!r} has the table {found.table} at this site: name it in "
            f'{stream.__name__} by __tablename__ and __table_args__ = {{"schema": …}}, or set search_path'
        )
    known: dict[str, list[Any]] = {}
    for kind, schema in bind.execute(TYPES, {"name": stream.__streamname__}):
        known.setdefault(kind, []).append(from_json(schema))
    renamed = renamed_types(bind, stream, widened(known)) if found.readable else {}
    return steps + [
        _define(stream, kind)._replace(warning=renamed.get(kind))
        for kind, event in stream.__events__.items()
        if _needs_version(from_json(to_json(event.json_schema())), known.get(kind, []), change)
    ]


def _needs_version(schema: Any, versions: list[Any], change: bool) -> bool:
    """Whether a schema is new. The pattern of times alone makes it so only with ``change``, for the latest version."""
    return widened(schema) not in widened(versions) or (change and versions[-1] != schema == widened(versions[-1]))


def _define(stream: type[EventStream], kind: str) -> Step:
    schema = to_json(stream.__events__[kind].json_schema(), f"the schema of {kind}")
    return Step(DEFINE_EVENT, {"stream": stream.__streamname__, "type": kind, "schema": schema})


def _query_view(bind: Connection | Session, view: type[View], query: str) -> list[Step]:
    found = _one(bind, SHARED_VIEW, {"name": view.__viewname__})
    declared = (view.__version__, query.strip(), view.__strict__)
    if found is not None and (found.version > view.__version__ or tuple(found) == declared):
        return []
    return [Step(define_statement(view.__viewname__, query, view.__version__, view.__strict__))]


def _compare_class(bind: Connection | Session, view: type[View]) -> list[Step]:
    """Warns if the class of a view in SQL does not fit the view's table."""
    found = bind.execute(VIEW_TABLE, {"name": qualified(view)}).one()
    if found.key is None:
        return []
    columns = [column for column in view._table().columns if not column.system]
    marked = {column.name for column in columns if column.primary_key or INFO in column.info}
    key = f"the key of view {view.__viewname__!r} is ({', '.join(found.key)})"
    if found.key and not marked:
        raise DeclarationError(f"{view.__name__} has no key, but {key}: mark these columns with key_column()")
    problems = [
        f"view {view.__viewname__!r} has no column {column.name!r}, which class {view.__name__} maps"
        for column in columns
        if column.name not in found.columns
    ]
    if marked != set(found.key):
        problems.append(
            f"{key}, but class {view.__name__} marks ({', '.join(sorted(marked))}) with key_column(), so a session "
            "may return wrong rows"
        )
    return [Step(warning=ViewDiffersWarning(problem)) for problem in problems]


def define_statement(name: str, query: str, version: int, strict: bool) -> TextClause:
    """Returns the call of ``gundb.define_view``."""
    statement = text("SELECT gundb.define_view(quote_ident(:name), :query, :version, :strict)")
    return statement.bindparams(name=name, query=query, version=version, strict=strict)


def _view(bind: Connection | Session, view: type[View], change: bool, drop: bool) -> list[Step]:
    if view.__query__ is not None:
        return _query_view(bind, view, query_text(view.__query__))
    wanted = definition_of(view)
    name, stream = qualified(view), view.__stream__.__streamname__
    found = _one(bind, VIEW, {"name": name})
    if view.__reducer__ is not None:
        initial = to_json(view.__initial__, f"{view.__name__}.__initial__")
        differences = []
        if found is not None:
            there = {"stream": found.stream, "key": found.key, "initial": from_json(found.initial or "null")}
            differences = _differences(there, {"stream": stream, "key": wanted.key, "initial": from_json(initial)})
            if not _names(found.reducer, view.__reducer__):
                differences += _differences({"reducer": found.reducer}, {"reducer": view.__reducer__})
            if not differences:
                return []
        reducer = {"name": name, "stream": stream, "reducer": view.__reducer__, "initial": initial, "key": wanted.key}
        return [Step(CREATE_REDUCER_VIEW, reducer, view, "; ".join(differences))]

    def create(columns: dict[str, Any], differences: Sequence[str] = ()) -> Step:
        told = {"name": name, "stream": stream, **wanted._asdict(), "columns": to_json(columns, view.__name__)}
        return Step(CREATE_VIEW, told, view, "; ".join(differences))

    if found is None:
        return [create(wanted.columns)]
    if found.stream != stream or found.reducer is not None:
        there = {"stream": found.stream, "reducer": found.reducer}
        return [create(wanted.columns, _differences(there, {"stream": stream, "reducer": None}))]
    classes = view.__stream__.__events__
    columns: dict[str, Any] = from_json(found.columns)
    declared: dict[str, Any] = from_json(to_json(wanted.columns, view.__name__))
    missing = {name: one for name, one in declared.items() if name not in columns}
    changed, different = {}, {}
    for column, one in declared.items():
        if column not in columns:
            continue
        target = one if change else _with_types_of_both(columns[column], one, classes)
        if target is None:
            different[column] = columns[column]
        elif not _is_same(columns[column], target):
            changed[column] = target
    dropped = [name for name in columns if name not in declared] if drop else []
    steps = []
    if different:
        steps.append(Step(warning=_difference(view, different)))
    if missing or changed or dropped:
        told: dict[str, Any] = {"name": name, "drop": dropped or None}
        for what, ones in {"add": missing, "change": changed}.items():
            told[what] = to_json(ones, view.__name__) if ones else None
        steps.append(Step(ALTER_VIEW, told, view))
    # An older program ignores the event types that a newer one added to the view.
    types, delete = found.types, found.delete or None
    wanted = wanted._replace(
        types=types if _has_only_more(types, wanted.types, classes) else wanted.types,
        delete=delete if _has_only_more(delete, wanted.delete or [], classes) else wanted.delete,
    )
    differences = _differences(
        Definition(found.key, wanted.columns, types, found.filter, delete, found.strict)._asdict(), wanted._asdict()
    )
    if differences:
        # Either the definitions are equivalent, or the site raises an error, which also rolls back the alterations.
        kept = {name: one for name, one in columns.items() if name not in dropped}
        steps.append(create({**kept, **changed, **missing}, differences))
    return steps


def _differences(there: Mapping[str, Any], declared: Mapping[str, Any]) -> list[str]:
    return [
        f"{name} is {there[name]!r} at the site and {declared[name]!r} in the class"
        for name in declared
        if there[name] != declared[name]
    ]


def _has_only_more(there: list[str] | None, declared: list[str] | None, classes: Mapping[str, Any]) -> bool:
    """Whether a site's event types are the declared ones and some that have no class here."""
    if there is None or declared is None:
        return False
    return set(declared) <= set(there) and not any(kind in classes for kind in set(there) - set(declared))


def _difference(view: type[View], there: dict[str, Any]) -> ViewDiffersWarning:
    """Describes the unchanged columns and the remedy. ``there`` holds the site's definitions of them."""
    message = (
        f"view {view.__viewname__!r} defines {', '.join(there)} differently from class {view.__name__}, and was left "
        "unchanged. "
    )
    sources = [source for column in there.values() for source in column.values() if isinstance(source, dict)]
    unknown = {kind for source in sources for kind in source if kind not in view.__stream__.__events__}
    if unknown:
        kind = min(unknown)
        return ViewDiffersWarning(
            f"{message}It takes values from events of type {kind!r}, which has no class here. If a class was renamed, "
            f'keep its type: class …(Event, stream={view.__stream__.__name__}, type="{kind}")'
        )
    return ViewDiffersWarning(f"{message}If the class is the newer one, apply it once: create_all(…, change=True)")


PATHS = frozenset(("value", "add", "remove", "key", "by"))
QUOTED_WORD = re.compile(r'"([A-Za-z_][A-Za-z0-9_]*)"')


def _with_types_of_both(
    there: dict[str, Any], declared: dict[str, Any], classes: Mapping[str, Any]
) -> dict[str, Any] | None:
    """Returns a column that takes values from the event types of both definitions; None if they contradict each other.

    They contradict each other if they differ in anything else, or if the site takes values from a type that has a class
    here but is missing from the declaration.
    """
    ours, theirs = _plain(declared), _plain(there)
    both = dict(ours)
    for name in ours.keys() | theirs.keys():
        # A missing "remove" means no types; any other missing property means all types.
        nothing: Any = {} if name == "remove" else None
        mine, other = ours.get(name, nothing), theirs.get(name, nothing)
        if isinstance(mine, dict) and isinstance(other, dict):
            if any(kind in classes if kind not in mine else mine[kind] != one for kind, one in other.items()):
                return None
            if mine or other:
                both[name] = {**other, **mine}
        elif mine != other:
            return None
    return both


def _is_same(there: dict[str, Any], declared: dict[str, Any]) -> bool:
    """Whether two column definitions are equivalent. Numbers are compared by value."""
    return _plain(there) == _plain(declared)


def _plain(column: dict[str, Any]) -> dict[str, Any]:
    """Normalises a column definition by removing the fold's default type and needless quotes."""

    def path(source: Any) -> Any:
        return QUOTED_WORD.sub(r"\1", source).strip() if isinstance(source, str) else source

    plain: dict[str, Any] = {}
    for name, value in column.items():
        if name == "type" and value == DEFAULT_TYPES.get(column["fold"]):
            continue
        if name in PATHS:
            value = {kind: path(one) for kind, one in value.items()} if isinstance(value, dict) else path(value)
        plain[name] = value
    return plain


def _names(reducer: str | None, declared: str) -> bool:
    """Whether a function's catalog name matches the declared one, ignoring spaces and an omitted schema."""
    there, wanted = ("".join((one or "").split()) for one in (reducer, declared))
    return there == wanted or there.endswith("." + wanted) or wanted.endswith("." + there)


def _one(bind: Connection | Session, statement: Any, parameters: dict[str, Any]) -> Row[Any] | None:
    try:
        return bind.execute(statement, parameters).one_or_none()
    except ProgrammingError as error:
        # Undefined table, or schema.
        if getattr(error.orig, "sqlstate", None) in ("42P01", "3F000"):
            raise GundbError("gundb is not installed in this database: run CREATE EXTENSION gundb") from error
        raise
