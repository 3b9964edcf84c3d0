"""Consumers: durable readers whose position advances in the caller's transaction."""

from __future__ import annotations

from collections.abc import Awaitable, Sequence
from datetime import timedelta
from typing import TYPE_CHECKING, Any, Literal, overload

from sqlalchemy import text

from gundb.base import SiteMetaData, metadata, run
from gundb.errors import ConsumerChangedError
from gundb.event import Event, Stored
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
    f"SELECT {STORED.format(stream='stream', next='next::text')} "
    "FROM gundb.consume_next(:name, CAST(:max AS integer), CAST(:wait AS interval))"
)
# NULL at sites before 0.3.1, which do not have the column.
REVERTED = text("SELECT to_jsonb(c)->>'reverted' FROM gundb.consumer c WHERE name = :name")
SET_REVERTED = text("SELECT gundb.set_consumer(:name, reverted => :reverted)")
SEEK = text("SELECT gundb.seek_consumer(:name, :start, CAST(:after AS gundb.clock))")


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
        applies the declaration instead, and keeps the position.
        """

        def work(session: Any) -> None:
            found = session.execute(CONSUMER, {"name": self.name}).one_or_none()
            told = {"name": self.name, "stream": self.stream, "types": self.types, "start": self.start}
            reverted = self.reverted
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
                session.execute(DROP, {"name": self.name})
                session.execute(CREATE, {**told, "after": found.position})
            if reverted is not None and reverted != session.scalar(REVERTED, {"name": self.name}):
                session.execute(SET_REVERTED, {"name": self.name, "reverted": reverted})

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
        parameters = {"name": self.name, "max": max, "wait": seconds(wait)}
        return run(session, lambda session: stored(session.execute(CONSUME_NEXT, parameters).all(), self._streams))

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


def _told(stream: str | None, types: Sequence[str] | None) -> str:
    """Describes a consumer's stream and types for a message."""
    events = "all events" if types is None else f"events of {', '.join(types)}"
    return f"{events} of {'all streams' if stream is None else f'stream {stream!r}'}"


def _sorted(types: Sequence[str] | None) -> list[str] | None:
    return None if types is None else sorted(types)


def _done(_: object) -> None:
    return None
