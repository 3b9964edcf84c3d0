"""Site functions: read the clock and health, wait for a clock or a peer, and query past states of views."""

from __future__ import annotations

from collections.abc import Awaitable, Sequence
from datetime import datetime, timedelta
from typing import TYPE_CHECKING, Any, overload

from sqlalchemy import Row, column, select, text

from gundb.base import in_text, qualified, run, table_of
from gundb.declare import VIEW
from gundb.stream import EventStream
from gundb.types import Clock, ExactJSON
from gundb.view import View

if TYPE_CHECKING:
    from gundb.base import AnyAsyncSession, SyncSession

WAIT_FOR = text("SELECT gundb.wait_for(CAST(:clock AS gundb.clock), CAST(:peer AS text), CAST(:timeout AS interval))")
WAIT_FOR_FLUSH = text(
    "SELECT gundb.wait_for_flush(CAST(:clock AS gundb.clock), CAST(:peer AS text), CAST(:timeout AS interval))"
)
SYNC_NOW = text("SELECT gundb.sync_now(:peer, CAST(:timeout AS interval))")
HEALTH = text('SELECT "check", status, message, what_to_do FROM gundb.health')
HISTORY = text('SELECT dot::text AS dot, hlc::timestamptz AS time, type, id, "row"::text AS "row" '
               "FROM gundb.view_history(to_regclass(:view), :key)").columns(row=ExactJSON)  # fmt: skip


@overload
def site_clock(session: SyncSession) -> Clock: ...
@overload
def site_clock(session: AnyAsyncSession) -> Awaitable[Clock]: ...
def site_clock(session: Any) -> Any:
    """Returns the site's clock as the transaction sees it. After a commit, the clock covers the committed events."""
    return run(session, lambda session: session.execute(text("SELECT gundb.site_clock()::text")).scalar_one())


@overload
def wait_for(
    session: SyncSession, clock: Clock, *, peer: str | None = None, timeout: timedelta | float = 10
) -> bool: ...
@overload
def wait_for(
    session: AnyAsyncSession, clock: Clock, *, peer: str | None = None, timeout: timedelta | float = 10
) -> Awaitable[bool]: ...
def wait_for(session: Any, clock: Clock, *, peer: str | None = None, timeout: timedelta | float = 10) -> Any:
    """Waits until this site and its views, or the given peer, have all events that a clock covers.

    Returns False after ``timeout`` seconds. Cannot be called in a transaction that has appended. The events may not be
    on disk yet: see ``wait_for_flush``.
    """
    parameters = {"clock": clock, "peer": peer, "timeout": seconds(timeout)}
    return run(session, lambda session: session.execute(WAIT_FOR, parameters).scalar_one())


@overload
def wait_for_flush(
    session: SyncSession, clock: Clock, *, peer: str | None = None, timeout: timedelta | float = 10
) -> bool: ...
@overload
def wait_for_flush(
    session: AnyAsyncSession, clock: Clock, *, peer: str | None = None, timeout: timedelta | float = 10
) -> Awaitable[bool]: ...
def wait_for_flush(session: Any, clock: Clock, *, peer: str | None = None, timeout: timedelta | float = 10) -> Any:
    """Like ``wait_for``, but the events are also on the disk of this site, or of a peer that this site dials."""
    parameters = {"clock": clock, "peer": peer, "timeout": seconds(timeout)}
    return run(session, lambda session: session.execute(WAIT_FOR_FLUSH, parameters).scalar_one())


@overload
def sync_now(session: SyncSession, peer: str, *, timeout: timedelta | float = 10) -> bool: ...
@overload
def sync_now(session: AnyAsyncSession, peer: str, *, timeout: timedelta | float = 10) -> Awaitable[bool]: ...
def sync_now(session: Any, peer: str, *, timeout: timedelta | float = 10) -> Any:
    """Connects to a peer that this site dials, and waits until nothing is left to send or receive.

    Returns False after ``timeout`` seconds, or at once if retrying cannot help. Commit first, since it cannot be called
    in a transaction that has appended. Needs a superuser, or a GRANT of ``gundb.sync_now``.
    """
    parameters = {"peer": peer, "timeout": seconds(timeout)}
    return run(session, lambda session: session.execute(SYNC_NOW, parameters).scalar_one())


@overload
def health(session: SyncSession) -> Sequence[Row[Any]]: ...
@overload
def health(session: AnyAsyncSession) -> Awaitable[Sequence[Row[Any]]]: ...
def health(session: Any) -> Any:
    """Returns the checks of this site: check, status, message, what_to_do. Needs the role ``pg_monitor``."""
    return run(session, lambda session: session.execute(HEALTH).all())


@overload
def view_at(
    session: SyncSession,
    view: type[Any],
    *,
    at: datetime | None = None,
    clock: Clock | None = None,
    key: str | None = None,
) -> Sequence[Row[Any]]: ...
@overload
def view_at(
    session: AnyAsyncSession,
    view: type[Any],
    *,
    at: datetime | None = None,
    clock: Clock | None = None,
    key: str | None = None,
) -> Awaitable[Sequence[Row[Any]]]: ...
def view_at(
    session: Any, view: type[Any], *, at: datetime | None = None, clock: Clock | None = None, key: str | None = None
) -> Any:
    """Returns the rows of a view or tracked class as of a time or clock, as plain rows outside the session."""
    rows = (
        text(
            f"SELECT * FROM gundb.view_at(CAST(NULL AS {in_text(view)}), at => CAST(:at AS timestamptz), "
            "clock => CAST(:clock AS gundb.clock), key => CAST(:key AS text))"
        )
        .columns(*(column(one.name, one.type) for one in table_of(view).columns if not one.system))
        .subquery()
    )
    # Select from a subquery so that each column is decoded by its type.
    statement = select(*rows.columns)
    parameters = {"at": at, "clock": clock, "key": key}
    return run(session, lambda session: session.execute(statement, parameters).all())


@overload
def view_history(session: SyncSession, view: type[Any], key: str) -> Sequence[Row[Any]]: ...
@overload
def view_history(session: AnyAsyncSession, view: type[Any], key: str) -> Awaitable[Sequence[Row[Any]]]: ...
def view_history(session: Any, view: type[Any], key: str) -> Any:
    """Each state of a row of a view or tracked class, with the event that made it: dot, time, type, id, row."""
    parameters = {"view": qualified(view), "key": key}
    return run(session, lambda session: session.execute(HISTORY, parameters).all())


@overload
def drop_view(session: SyncSession, view: type[View]) -> None: ...
@overload
def drop_view(session: AnyAsyncSession, view: type[View]) -> Awaitable[None]: ...
def drop_view(session: Any, view: type[View]) -> Any:
    """Drops a view if it exists. The events are kept."""

    def work(session: Any) -> None:
        if session.execute(VIEW, {"name": qualified(view)}).one_or_none() is not None:
            session.execute(text("SELECT gundb.drop_view(to_regclass(:name))"), {"name": qualified(view)})

    return run(session, work)


@overload
def drop_stream(session: SyncSession, stream: type[EventStream]) -> None: ...
@overload
def drop_stream(session: AnyAsyncSession, stream: type[EventStream]) -> Awaitable[None]: ...
def drop_stream(session: Any, stream: type[EventStream]) -> Any:
    """Drops a stream's table with all its events, here only."""

    def work(session: Any) -> None:
        session.execute(text("SELECT gundb.drop_stream(:name)"), {"name": stream.__streamname__})

    return run(session, work)


def seconds(given: timedelta | float) -> timedelta:
    return given if isinstance(given, timedelta) else timedelta(seconds=given)
