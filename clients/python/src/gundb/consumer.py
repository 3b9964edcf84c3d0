"""Consumers: durable readers whose position advances in the caller's transaction."""

from __future__ import annotations

import inspect
import logging
from collections.abc import Awaitable, Callable, Sequence
from dataclasses import dataclass, replace
from datetime import datetime, timedelta
from typing import TYPE_CHECKING, Any, Literal, overload
from uuid import UUID

from sqlalchemy import text
from sqlalchemy.exc import DBAPIError
from sqlalchemy.util import await_only

from gundb.base import SiteMetaData, metadata, run
from gundb.errors import ConsumerChangedError
from gundb.event import Event, Forgotten, Stored
from gundb.site import seconds
from gundb.stream import STORED, EventStream, names_of, stored
from gundb.types import Clock

if TYPE_CHECKING:
    from gundb.base import AnyAsyncSession, SyncSession

CONSUMER = text("SELECT stream, types, position::text AS position FROM gundb.consumer WHERE name = :name")
DROP = text("SELECT gundb.drop_consumer(:name)")
LAG = text("SELECT lag FROM gundb.consumer WHERE name = :name")
CREATE = text(
    "SELECT gundb.create_consumer(:name, CAST(:stream AS text), CAST(:types AS text[]), :start, "
    "CAST(:after AS gundb.clock))"
)
CONSUME = text(
    f"SELECT {STORED.format(stream='stream', next='next::text')} "
    "FROM gundb.consume(:name, CAST(:max AS integer), CAST(:wait AS interval))"
)
CONSUME_NEXT = text(
    f"SELECT {STORED.format(stream='stream', next='next::text')}, tries "
    "FROM gundb.consume_next(:name, CAST(:max AS integer), CAST(:wait AS interval))"
)
# NULL at sites before 0.3.1, which do not have the column.
REVERTED = text("SELECT to_jsonb(c)->>'reverted' FROM gundb.consumer c WHERE name = :name")
SET_REVERTED = text("SELECT gundb.set_consumer(:name, reverted => :reverted)")
SEEK = text("SELECT gundb.seek_consumer(:name, :start, CAST(:after AS gundb.clock))")
PARK = text("SELECT gundb.park(:name, :stream, CAST(:id AS uuid), CAST(:reason AS text), CAST(:retry_in AS interval))")
UNPARK = text("SELECT gundb.unpark(:name, CAST(:id AS uuid), :discard)")
PARKED = text(
    "SELECT stream, id, reason, tries, since, retry_at, behind FROM gundb.parked WHERE consumer = :name ORDER BY since"
)
WATCH = text("SELECT gundb.watch_consumer(:name, CAST(:overdue AS interval))")
# False at sites before 0.4.0.
PARKS = text("SELECT to_regclass('gundb.parked') IS NOT NULL")
OVERDUE = text("SELECT overdue_after::text FROM gundb.consumer_backlogs() WHERE name = :name")
# The arguments with which PARK parks each event again. Reverts follow their events by themselves.
PARKED_AGAIN = text(
    "SELECT consumer AS name, stream, id, reason, CASE WHEN retry_at IS NOT NULL THEN "
    "greatest(retry_at - clock_timestamp(), '0') END AS retry_in "
    "FROM gundb.parked WHERE consumer = :name AND behind IS NULL ORDER BY since"
)

# SQLSTATEs and their classes that say nothing about the event: connections, serialization failures and deadlocks,
# resources, locks, cancels and shutdowns, I/O, and conflicts of versions.
TRANSIENT = ("08", "40", "53", "55P03", "57", "58", "GD005")

logger = logging.getLogger("gundb")


@dataclass(frozen=True)
class Parked:
    """An event that a consumer has put off: a row of ``gundb.parked``."""

    stream: str
    id: UUID
    reason: str | None
    tries: int
    since: datetime
    retry_at: datetime | None
    """When it is due; None if it waits for ``unpark``, or behind another event."""
    behind: UUID | None
    """For a revert: the parked event that it reverts, and follows."""


class Consumer:
    """A named reader of one stream, or of all streams that its owner may read.

        billing = Consumer("billing", StockMoves, types=[Sold])
        with Session.begin() as session:
            for sold in billing.consume(session, wait=60): ...

    The position commits together with the transaction's writes, so each event is processed exactly once.

    Orders to forget arrive as ``Forgotten``, whatever ``types`` says.

    A consumer belongs to one site. A consumer of the same name at another site reads the same events again.

    ``reverted="skip"`` skips events that are already reverted when the consumer reaches them. The revert of a delivered
    event arrives as ``Reverted``, if ``types`` includes it. None keeps the site's setting, initially ``"include"``.
    """

    def __init__(
        self,
        name: str,
        stream: type[EventStream] | None = None,
        *,
        types: Sequence[type[Event] | str] | None = None,
        start: Literal["beginning", "end"] = "beginning",
        reverted: Literal["include", "skip"] | None = None,
        metadata: SiteMetaData = metadata,
    ) -> None:
        self.name = name
        self.stream = None if stream is None else stream.__streamname__
        self.types = names_of(types)
        self.start = start
        self.reverted = reverted
        self._streams = metadata.streams if stream is None else {stream.__streamname__: stream}

    @overload
    def create(self, session: SyncSession, *, after: Clock | None = None, change: bool = False) -> None: ...
    @overload
    def create(
        self, session: AnyAsyncSession, *, after: Clock | None = None, change: bool = False
    ) -> Awaitable[None]: ...
    def create(self, session: Any, *, after: Clock | None = None, change: bool = False) -> Any:
        """Creates the consumer, starting at ``after``; an existing one keeps its position. Applies ``reverted``.

        Raises ``ConsumerChangedError`` if the existing consumer has a different stream or types. ``change=True``
        applies the declaration instead, and keeps the position and the parked events, whose ``tries`` begin anew.
        """

        def work(session: Any) -> None:
            found = session.execute(CONSUMER, {"name": self.name}).one_or_none()
            told = {"name": self.name, "stream": self.stream, "types": self.types, "start": self.start}
            reverted = self.reverted
            parked: list[Any] = []
            if found is None:
                session.execute(CREATE, {**told, "after": after})
            elif (found.stream, _sorted(found.types)) != (self.stream, _sorted(self.types)):
                if not change:
                    raise ConsumerChangedError(
                        f"consumer {self.name!r} reads {_told(found.stream, found.types)}, and is declared to read "
                        f"{_told(self.stream, self.types)}. create(session, change=True) changes it and keeps its "
                        "place"
                    )
                reverted = reverted or session.scalar(REVERTED, {"name": self.name})
                overdue = None
                if session.scalar(PARKS):
                    overdue = session.scalar(OVERDUE, {"name": self.name})
                    # Takes the consumer's lock, so that it neither moves nor parks meanwhile.
                    session.execute(WATCH, {"name": self.name, "overdue": overdue})
                    found = session.execute(CONSUMER, {"name": self.name}).one()
                    parked = session.execute(PARKED_AGAIN, {"name": self.name}).mappings().all()
                session.execute(DROP, {"name": self.name})
                session.execute(CREATE, {**told, "after": found.position})
                if overdue is not None:
                    session.execute(WATCH, {"name": self.name, "overdue": overdue})
            if reverted is not None and reverted != session.scalar(REVERTED, {"name": self.name}):
                session.execute(SET_REVERTED, {"name": self.name, "reverted": reverted})
            for arguments in parked:
                session.execute(PARK, dict(arguments))

        return run(session, work)

    @overload
    def consume(self, session: SyncSession, *, max: int = 100, wait: timedelta | float = 0) -> list[Stored]: ...
    @overload
    def consume(
        self, session: AnyAsyncSession, *, max: int = 100, wait: timedelta | float = 0
    ) -> Awaitable[list[Stored]]: ...
    def consume(self, session: Any, *, max: int = 100, wait: timedelta | float = 0) -> Any:
        """Returns the next events, in whole transactions. Waits up to ``wait`` seconds if there are none."""
        parameters = {"name": self.name, "max": max, "wait": seconds(wait)}
        return run(session, lambda session: stored(session.execute(CONSUME, parameters).all(), self._streams))

    @overload
    def consume_next(self, session: SyncSession, *, max: int = 1, wait: timedelta | float = 0) -> list[Stored]: ...
    @overload
    def consume_next(
        self, session: AnyAsyncSession, *, max: int = 1, wait: timedelta | float = 0
    ) -> Awaitable[list[Stored]]: ...
    def consume_next(self, session: Any, *, max: int = 1, wait: timedelta | float = 0) -> Any:
        """Like ``consume``, but returns at most ``max`` events, even if that splits a transaction."""
        return run(session, lambda session: self._next(session, max, wait))

    def _next(self, session: Any, max: int, wait: timedelta | float) -> list[Stored]:
        rows = session.execute(CONSUME_NEXT, {"name": self.name, "max": max, "wait": seconds(wait)}).all()
        events = stored((row[:-1] for row in rows), self._streams)
        return [replace(event, tries=row.tries) for event, row in zip(events, rows, strict=True)]

    @overload
    def handle(
        self,
        session: SyncSession,
        function: Callable[[Stored], object],
        *,
        retry_in: timedelta | float | None = None,
        max: int = 100,
        wait: timedelta | float = 0,
    ) -> int: ...
    @overload
    def handle(
        self,
        session: AnyAsyncSession,
        function: Callable[[Stored], object],
        *,
        retry_in: timedelta | float | None = None,
        max: int = 100,
        wait: timedelta | float = 0,
    ) -> Awaitable[int]: ...
    def handle(
        self,
        session: Any,
        function: Callable[[Stored], object],
        *,
        retry_in: timedelta | float | None = None,
        max: int = 100,
        wait: timedelta | float = 0,
    ) -> Any:
        """Calls ``function`` for each of at most ``max`` events, in a savepoint. Returns their number. Does not commit.

        If the function raises an exception, its writes are rolled back, the exception is logged, and the event is
        parked for ``retry_in`` seconds, or until ``unpark``. The reason names only the exception's class and SQLSTATE,
        since its message may quote the event.

        Transient errors of the database are raised, and so are exceptions for an order to forget, which cannot be
        parked. The consumer has then not moved past that event. With an asyncio session the function may be async.
        """
        is_async = hasattr(session, "run_sync")
        if max < 1:
            raise ValueError(f"max must be at least 1, not {max}")

        def call(event: Stored) -> None:
            result = function(event)
            if inspect.isawaitable(result):
                if not is_async:
                    getattr(result, "close", lambda: None)()
                    raise _NotAwaitedError("an async function needs an asyncio session")
                await_only(result)

        def handle_one(session: Any, event: Stored) -> None:
            try:
                with session.begin_nested():
                    call(event)
            except Exception as error:
                if event.type == Forgotten.__type__ or isinstance(error, _NotAwaitedError) or _is_transient(error):
                    raise
                logger.exception("consumer %r parks event %s of stream %r", self.name, event.id, event.stream)
                self.park(session, event, _reason(error), retry_in=retry_in)

        def work(session: Any) -> int:
            for count in range(max):
                # One at a time, so that the revert of an event that fails is parked behind it. The outer savepoint
                # takes the position back for a caller who commits in spite of an exception.
                with session.begin_nested():
                    events = self._next(session, 1, 0 if count else wait)
                    if not events:
                        return count
                    handle_one(session, events[0])
            return max

        return run(session, work)

    @overload
    def park(
        self,
        session: SyncSession,
        event: Stored,
        reason: str | None = None,
        *,
        retry_in: timedelta | float | None = None,
    ) -> None: ...
    @overload
    def park(
        self,
        session: AnyAsyncSession,
        event: Stored,
        reason: str | None = None,
        *,
        retry_in: timedelta | float | None = None,
    ) -> Awaitable[None]: ...
    def park(
        self, session: Any, event: Stored, reason: str | None = None, *, retry_in: timedelta | float | None = None
    ) -> Any:
        """Puts an event off for ``retry_in`` seconds, or until ``unpark``. Later events pass it."""
        parameters = {"name": self.name, "stream": event.stream, "id": event.id, "reason": reason}
        pause = None if retry_in is None else seconds(retry_in)
        return run(session, lambda session: _done(session.execute(PARK, {**parameters, "retry_in": pause})))

    @overload
    def unpark(self, session: SyncSession, id: UUID | None = None, *, discard: bool = False) -> int: ...
    @overload
    def unpark(self, session: AnyAsyncSession, id: UUID | None = None, *, discard: bool = False) -> Awaitable[int]: ...
    def unpark(self, session: Any, id: UUID | None = None, *, discard: bool = False) -> Any:
        """Makes all parked events due, or one, and returns their number. ``discard`` gives one up instead."""
        parameters = {"name": self.name, "id": id, "discard": discard}
        return run(session, lambda session: session.execute(UNPARK, parameters).scalar_one())

    @overload
    def parked(self, session: SyncSession) -> list[Parked]: ...
    @overload
    def parked(self, session: AnyAsyncSession) -> Awaitable[list[Parked]]: ...
    def parked(self, session: Any) -> Any:
        """Returns the parked events, oldest first."""
        return run(session, lambda session: [Parked(*row) for row in session.execute(PARKED, {"name": self.name})])

    @overload
    def seek(
        self, session: SyncSession, start: Literal["beginning", "end"] = "beginning", *, after: Clock | None = None
    ) -> None: ...
    @overload
    def seek(
        self, session: AnyAsyncSession, start: Literal["beginning", "end"] = "beginning", *, after: Clock | None = None
    ) -> Awaitable[None]: ...
    def seek(
        self, session: Any, start: Literal["beginning", "end"] = "beginning", *, after: Clock | None = None
    ) -> Any:
        """Moves the position to the beginning, the end, or a clock."""
        return run(
            session, lambda session: _done(session.execute(SEEK, {"name": self.name, "start": start, "after": after}))
        )

    @overload
    def lag(self, session: SyncSession) -> int: ...
    @overload
    def lag(self, session: AnyAsyncSession) -> Awaitable[int]: ...
    def lag(self, session: Any) -> Any:
        """Returns the number of events after the position, including those of other types."""
        return run(session, lambda session: session.execute(LAG, {"name": self.name}).scalar_one())

    @overload
    def drop(self, session: SyncSession) -> None: ...
    @overload
    def drop(self, session: AnyAsyncSession) -> Awaitable[None]: ...
    def drop(self, session: Any) -> Any:
        """Drops the consumer and its position."""
        return run(
            session,
            lambda session: _done(session.execute(DROP, {"name": self.name})),
        )


class _NotAwaitedError(TypeError):
    """A handler has returned an awaitable, which a session without asyncio cannot await."""


def _database_error(error: BaseException | None) -> DBAPIError | None:
    """Returns the error of the database that an exception is, or was raised from."""
    while error is not None and not isinstance(error, DBAPIError):
        error = error.__cause__
    return error


def _sqlstate(error: BaseException) -> str:
    found = _database_error(error)
    return "" if found is None else getattr(found.orig, "sqlstate", None) or ""


def _is_transient(error: BaseException) -> bool:
    found = _database_error(error)
    return found is not None and (found.connection_invalidated or _sqlstate(found).startswith(TRANSIENT))


def _reason(error: BaseException) -> str:
    return f"{type(error).__name__} {_sqlstate(error)}".rstrip()


def _told(stream: str | None, types: Sequence[str] | None) -> str:
    """Describes a consumer's stream and types for a message."""
    events = "all events" if types is None else f"events of {', '.join(types)}"
    return f"{events} of {'all streams' if stream is None else f'stream {stream!r}'}"


def _sorted(types: Sequence[str] | None) -> list[str] | None:
    return None if types is None else sorted(types)


def _done(_: object) -> None:
    return None
