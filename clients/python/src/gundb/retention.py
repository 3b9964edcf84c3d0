"""Retention: lets a site drop the old events of a stream."""

from __future__ import annotations

from collections.abc import Awaitable
from datetime import datetime, timedelta
from typing import TYPE_CHECKING, Any, overload

from sqlalchemy import text

from gundb.base import run
from gundb.stream import EventStream

if TYPE_CHECKING:
    from gundb.base import AnyAsyncSession, SyncSession

SET_RETENTION = text("SELECT gundb.set_retention(:name, CAST(:keep AS interval), CAST(:kept_by AS text), :shrink)")
ACCEPT_GAP = text("SELECT gundb.accept_gap(:name)")


@overload
def set_retention(
    session: SyncSession,
    stream: type[EventStream],
    keep: timedelta | None,
    *,
    kept_by: str | None = None,
    shrink_views: bool = False,
) -> None: ...
@overload
def set_retention(
    session: AnyAsyncSession,
    stream: type[EventStream],
    keep: timedelta | None,
    *,
    kept_by: str | None = None,
    shrink_views: bool = False,
) -> Awaitable[None]: ...
def set_retention(
    session: Any,
    stream: type[EventStream],
    keep: timedelta | None,
    *,
    kept_by: str | None = None,
    shrink_views: bool = False,
) -> Any:
    """Lets this site drop the events that are older than ``keep``, once the peer ``kept_by`` has them. None ends that.

    Without ``kept_by``, all sites that hold the stream must have acknowledged the events, which may then be gone for
    good. Views show only the events that are kept, so a stream with views needs ``shrink_views``.
    """
    parameters = {"name": stream.__streamname__, "keep": keep, "kept_by": kept_by, "shrink": shrink_views}

    def work(session: Any) -> None:
        session.execute(SET_RETENTION, parameters)

    return run(session, work)


@overload
def accept_gap(session: SyncSession, stream: type[EventStream]) -> datetime: ...
@overload
def accept_gap(session: AnyAsyncSession, stream: type[EventStream]) -> Awaitable[datetime]: ...
def accept_gap(session: Any, stream: type[EventStream]) -> Any:
    """Gives up the events that this site lacks and a peer has dropped, so that later ones can come.

    Returns the time before which events may be missing.
    """
    return run(session, lambda session: session.execute(ACCEPT_GAP, {"name": stream.__streamname__}).scalar_one())
