"""Retention: lets a site drop the old events of a stream, or of a tracked class."""

from __future__ import annotations

from collections.abc import Awaitable
from datetime import datetime, timedelta
from typing import TYPE_CHECKING, Any, overload

from sqlalchemy import text

from gundb.base import qualified, run
from gundb.stream import EventStream
from gundb.view import View

if TYPE_CHECKING:
    from gundb.base import AnyAsyncSession, SyncSession

SET_RETENTION = text("SELECT gundb.set_retention(:name, CAST(:keep AS interval), CAST(:kept_by AS text), :shrink)")
KEEP_VIEW = text("SELECT gundb.keep_view(CAST(:view AS regclass))")
ACCEPT_GAP = text("SELECT gundb.accept_gap(:name)")
APPROVE_DELETION = text("SELECT gundb.approve_deletion(:name)")
CLOSE_HISTORY = text("SELECT gundb.close_history(CAST(:table AS regclass), CAST(:after AS interval))")
STREAM_OF_TABLE = text('SELECT stream FROM gundb.tracked_table WHERE "table" = CAST(:table AS regclass)')


def _name(session: Any, stream: type[Any]) -> str:
    if issubclass(stream, EventStream):
        return stream.__streamname__
    name: str | None = session.execute(STREAM_OF_TABLE, {"table": qualified(stream)}).scalar()
    if name is None:
        raise ValueError(f"the table of {stream.__name__} is not tracked")
    return name


@overload
def set_retention(
    session: SyncSession,
    stream: type[Any],
    keep: timedelta | None,
    *,
    kept_by: str | None = None,
    shrink_views: bool = False,
) -> None: ...
@overload
def set_retention(
    session: AnyAsyncSession,
    stream: type[Any],
    keep: timedelta | None,
    *,
    kept_by: str | None = None,
    shrink_views: bool = False,
) -> Awaitable[None]: ...
def set_retention(
    session: Any,
    stream: type[Any],
    keep: timedelta | None,
    *,
    kept_by: str | None = None,
    shrink_views: bool = False,
) -> Any:
    """Lets this site drop the events that are older than ``keep``, once the peer ``kept_by`` has them. None ends that.

    Without ``kept_by``, all sites that hold the stream must have acknowledged the events, which may then be gone for
    good. Views show only the events that are kept, so each view needs ``keep_view``, or the call
    ``shrink_views``.
    """
    parameters = {"keep": keep, "kept_by": kept_by, "shrink": shrink_views}

    def work(session: Any) -> None:
        session.execute(SET_RETENTION, {"name": _name(session, stream), **parameters})

    return run(session, work)


@overload
def keep_view(session: SyncSession, view: type[View]) -> None: ...
@overload
def keep_view(session: AnyAsyncSession, view: type[View]) -> Awaitable[None]: ...
def keep_view(session: Any, view: type[View]) -> Any:
    """Lets a view keep what its events gave when a retention drops them. It can then not get another definition."""

    def work(session: Any) -> None:
        session.execute(KEEP_VIEW, {"view": qualified(view)})

    return run(session, work)


@overload
def approve_deletion(session: SyncSession, stream: type[Any]) -> int: ...
@overload
def approve_deletion(session: AnyAsyncSession, stream: type[Any]) -> Awaitable[int]: ...
def approve_deletion(session: Any, stream: type[Any]) -> Any:
    """Ends the wait of the old events that health announces, and confirms the system clock. Returns their number."""

    def work(session: Any) -> Any:
        return session.execute(APPROVE_DELETION, {"name": _name(session, stream)}).scalar_one()

    return run(session, work)


@overload
def accept_gap(session: SyncSession, stream: type[Any]) -> datetime: ...
@overload
def accept_gap(session: AnyAsyncSession, stream: type[Any]) -> Awaitable[datetime]: ...
def accept_gap(session: Any, stream: type[Any]) -> Any:
    """Gives up the events that this site lacks and a peer has dropped, so that later ones can come.

    Returns the time before which events may be missing.
    """
    return run(session, lambda session: session.execute(ACCEPT_GAP, {"name": _name(session, stream)}).scalar_one())


@overload
def close_history(session: SyncSession, tracked: type[Any], after: timedelta | None) -> None: ...
@overload
def close_history(session: AnyAsyncSession, tracked: type[Any], after: timedelta | None) -> Awaitable[None]: ...
def close_history(session: Any, tracked: type[Any], after: timedelta | None) -> Any:
    """Makes the changes of a tracked class final once they are older than ``after``, so that sites can drop them.

    Call it at one site. None closes no further changes.
    """

    def work(session: Any) -> None:
        session.execute(CLOSE_HISTORY, {"table": qualified(tracked), "after": after})

    return run(session, work)
