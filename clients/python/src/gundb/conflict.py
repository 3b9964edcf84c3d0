"""Conflicts between concurrent writes. See "Views and folds" in the manual.

A conflict loses no data: both events are kept, and the view shows the result of its folds. An event whose author has
seen both settles the conflict.
"""

from __future__ import annotations

import re
from collections.abc import Awaitable, Callable, Mapping
from dataclasses import dataclass
from datetime import date, datetime
from decimal import Decimal
from typing import TYPE_CHECKING, Any, Literal, overload
from uuid import UUID

from sqlalchemy import Enum, text

from gundb.base import SiteMetaData, metadata, qualified, run
from gundb.errors import ConflictError
from gundb.event import Appended, Event
from gundb.json import from_json
from gundb.types import Dot
from gundb.view import View, sql_type

if TYPE_CHECKING:
    from gundb.base import AnyAsyncSession, SyncSession

# Conflicts of one view or one key. These functions fold fewer events than gundb.conflict.
OF_VIEW = text("""
    SELECT found.*, CAST(:stream AS text) AS stream, CAST(:view AS regclass)::text AS view
      FROM (SELECT 'lww' AS kind, key, "column", winner::text AS winner, winner_value, other::text AS other, other_value
              FROM gundb.conflicts(CAST(:view AS regclass), CAST(:key AS text))
            UNION ALL
            SELECT 'delete', key, NULL, event::text, NULL, "delete"::text, NULL
              FROM gundb.delete_conflicts(CAST(:view AS regclass), CAST(:key AS text))) AS found
""")
OF_SITE = text("""
    SELECT c.kind, c.stream, c.view::text AS view, c.key, c."column", c.winner::text AS winner, c.winner_value,
           c.other::text AS other, c.other_value, c.id, c.dots::text[] AS dots, declared.name
      FROM gundb.conflict c LEFT JOIN unnest(CAST(:declared AS text[])) AS declared (name)
                                   ON to_regclass(declared.name) = c.view
""")
VIEW_KEY = text("SELECT key FROM gundb.view WHERE view = CAST(:view AS regclass)")
# Matches a view key that is the event's own key.
EVENT_KEY = re.compile(r"\s*@key\b[^,]*")

READ: Mapping[str, Callable[[str], Any]] = {
    "text": str,
    "numeric": Decimal,
    "bigint": int,
    "boolean": lambda value: value == "true",
    "timestamptz": datetime.fromisoformat,
    "date": date.fromisoformat,
    "uuid": UUID,
    "jsonb": from_json,
}
"""Parsers for the canonical text of each ``lww`` column type. See "Views and folds" in the manual."""


@dataclass(frozen=True)
class ValueConflict:
    """Two values written concurrently to a ``lww`` column."""

    stream: str
    view: str
    key: str
    """The row's key. The values of a composite key are separated by a comma and a space."""
    column: str
    winner: Dot
    """The event whose value the view shows."""
    winner_value: Any
    other: Dot
    """The event whose value lost."""
    other_value: Any


@dataclass(frozen=True)
class DeleteConflict:
    """A row that was deleted and changed concurrently. The row remains, with only that change."""

    stream: str
    view: str
    key: str
    event: Dot
    """The last event of the row."""
    delete: Dot


@dataclass(frozen=True)
class IdConflict:
    """Different events that share an id. The first one counts."""

    stream: str
    id: UUID
    dots: tuple[Dot, ...]


@dataclass(frozen=True)
class RowConflict:
    """A conflict that only tracked tables have, with the columns of ``gundb.conflict``."""

    kind: Literal["deleted", "clash", "same", "twice", "orphan"]
    """A write to a deleted row; a unique value that another row had first; a number that two sites changed to the same
    value; a sum that two inserts of one key began; or a row whose parent was deleted, or may be the wrong one."""
    stream: str
    table: str
    key: str
    column: str | None
    winner: Dot | None
    winner_value: str | None
    other: Dot | None
    other_value: str | None


@overload
def conflicts(
    session: SyncSession, view: type[View], *, key: str | None = None
) -> list[ValueConflict | DeleteConflict]: ...
@overload
def conflicts(
    session: AnyAsyncSession, view: type[View], *, key: str | None = None
) -> Awaitable[list[ValueConflict | DeleteConflict]]: ...
@overload
def conflicts(
    session: SyncSession, *, metadata: SiteMetaData = metadata
) -> list[ValueConflict | DeleteConflict | IdConflict | RowConflict]: ...
@overload
def conflicts(
    session: AnyAsyncSession, *, metadata: SiteMetaData = metadata
) -> Awaitable[list[ValueConflict | DeleteConflict | IdConflict | RowConflict]]: ...
def conflicts(
    session: Any, view: type[View] | None = None, *, key: str | None = None, metadata: SiteMetaData = metadata
) -> Any:
    """Lists the conflicts of a view, of one key of it, or of all views and streams that the caller may read.

    Finding conflicts folds the streams. Given a key and a view keyed by ``@key``, only that key's events are folded.
    Values have the column's type, or are text if the view has no class.
    """
    if view is not None:
        parameters = {"stream": view.__stream__.__streamname__, "view": qualified(view), "key": key}
        return run(
            session,
            lambda session: [_conflict(row, view) for row in session.execute(OF_VIEW, parameters)],
        )
    views = {qualified(one): one for one in metadata.views}

    def work(session: Any) -> list[Any]:
        found = session.execute(OF_SITE, {"declared": list(views)})
        return [_conflict(row, views.get(row.name)) for row in found]

    return run(session, work)


@overload
def settle(
    session: SyncSession,
    conflict: ValueConflict | DeleteConflict,
    event: Event,
    *,
    key: str | None = None,
    meta: dict[str, Any] | None = None,
    id: UUID | None = None,
) -> Appended: ...
@overload
def settle(
    session: AnyAsyncSession,
    conflict: ValueConflict | DeleteConflict,
    event: Event,
    *,
    key: str | None = None,
    meta: dict[str, Any] | None = None,
    id: UUID | None = None,
) -> Awaitable[Appended]: ...
def settle(
    session: Any,
    conflict: ValueConflict | DeleteConflict,
    event: Event,
    *,
    key: str | None = None,
    meta: dict[str, Any] | None = None,
    id: UUID | None = None,
) -> Any:
    """Settles a conflict by appending an event in the session's transaction.

    For a value conflict, the event must write the column, with the greatest ``by`` value if the column has one. For a
    delete conflict, it must write the intended row or delete it again.

    Raises ``ConflictError`` and appends nothing if the conflict is already settled or the event does not settle it.
    """
    if isinstance(conflict, IdConflict):
        raise ConflictError(
            f"events with the same id cannot be settled by another event: the first one with id {conflict.id} counts"
        )
    stream = event.__stream__
    what = f"the conflict of {conflict.key!r} in view {conflict.view!r}"

    def stands(session: Any) -> bool:
        found = session.execute(OF_VIEW, {"stream": conflict.stream, "view": conflict.view, "key": conflict.key})
        return any(_dots(_conflict(row, None)) == _dots(conflict) for row in found)

    def work(session: Any) -> Appended:
        with session.begin_nested():
            if not stands(session):
                raise ConflictError(f"{what} no longer stands: another event has settled it, or won. See conflicts()")
            given = key
            if given is None and stream.key_of(event) is None:
                keyed_by = session.execute(VIEW_KEY, {"view": conflict.view}).scalar_one()
                given = conflict.key if EVENT_KEY.fullmatch(keyed_by) else None
            done: Appended = stream.append(session, event, key=given, meta=meta, id=id)
            if stands(session):
                settles = "writes that row"
                if isinstance(conflict, ValueConflict):
                    settles = f"writes column {conflict.column!r} of that row"
                raise ConflictError(f"{type(event).__name__} does not settle {what}. An event that {settles} does")
            return done

    return run(session, work)


def _dots(conflict: ValueConflict | DeleteConflict | IdConflict | RowConflict) -> tuple[str, ...]:
    """Returns the dots that identify a conflict."""
    match conflict:
        case ValueConflict():
            return conflict.column, conflict.winner, conflict.other
        case DeleteConflict():
            return conflict.event, conflict.delete
        case IdConflict():
            return conflict.dots
        case RowConflict():
            return conflict.winner or "", conflict.other or ""


def _conflict(row: Any, view: type[View] | None) -> ValueConflict | DeleteConflict | IdConflict | RowConflict:
    if row.kind == "id":
        return IdConflict(row.stream, row.id, tuple(Dot(dot) for dot in row.dots))
    if row.kind == "delete":
        return DeleteConflict(row.stream, row.view, row.key, Dot(row.winner), Dot(row.other))
    if row.kind in ("deleted", "clash", "same", "twice", "orphan"):
        writes = (row.winner, row.winner_value, row.other, row.other_value)
        return RowConflict(row.kind, row.stream, row.view, row.key, row.column, *writes)
    read = _reader(view, row.column)
    values = [None if value is None else read(value) for value in (row.winner_value, row.other_value)]
    return ValueConflict(
        row.stream, row.view, row.key, row.column, Dot(row.winner), values[0], Dot(row.other), values[1]
    )


def _reader(view: type[View] | None, name: str) -> Callable[[str], Any]:
    """Returns the parser for a column's text. Values of undeclared columns stay text."""
    column = None if view is None else view._table().columns.get(name)
    if view is None or column is None:
        return str
    if isinstance(column.type, Enum) and column.type.enum_class is not None:
        members = {str(member.value): member for member in column.type.enum_class}
        return lambda value: members.get(value, value)
    return READ[sql_type(view, column)]
