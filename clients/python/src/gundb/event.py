"""Typed events, with one class per event type."""

from __future__ import annotations

import dataclasses
import hashlib
from collections.abc import Iterator
from dataclasses import dataclass, field
from datetime import datetime
from functools import cached_property
from typing import TYPE_CHECKING, Any, ClassVar, Self, dataclass_transform
from uuid import UUID

from gundb.errors import DeclarationError, EventDataError, unknown_event
from gundb.json import check_text, to_json, told
from gundb.schema import Fields
from gundb.types import Clock, Dot

if TYPE_CHECKING:
    from gundb.stream import EventStream


@dataclass_transform(frozen_default=True, kw_only_default=True, field_specifiers=(dataclasses.field,))
class Event:
    """The base of event types.

        class Received(Event, stream=StockMoves):
            sku: str
            qty: int
            place: str | None = None

    Each subclass becomes a frozen dataclass that validates its values on construction. ``type`` is the type's name in
    the stream and defaults to the class name. A class without ``stream`` is a base to inherit fields from.

    None is omitted from the data if it is the field's default. In a field without a default, it is stored as null.
    """

    __stream__: ClassVar[type[EventStream]]
    __type__: ClassVar[str]
    __fields__: ClassVar[Fields]

    def __init_subclass__(cls, *, stream: type[EventStream] | None = None, type: str | None = None) -> None:
        super().__init_subclass__()
        dataclass(frozen=True, kw_only=True)(cls)
        if hasattr(cls, "__type__"):
            raise DeclarationError(
                f"{cls.__name__} derives from the event type {cls.__type__}: move the common fields "
                "to a base class without a stream"
            )
        if stream is None:
            if type is not None:
                raise DeclarationError(
                    f"{cls.__name__} has a type and no stream: class {cls.__name__}(Event, stream=…)"
                )
            return
        cls.__fields__ = Fields(cls)
        cls.__stream__ = stream
        cls.__type__ = cls.__name__ if type is None else type
        stream._add_event_type(cls)

    def __post_init__(self) -> None:
        if not hasattr(self, "__type__"):
            raise DeclarationError(f"{self.__class__.__name__} has no stream: declare it as class …(Event, stream=…)")
        self.to_data()

    def to_data(self) -> dict[str, Any]:
        """Returns the event's data as plain JSON values. Raises ``EventDataError`` for an invalid value."""
        return self.__fields__.encode(self, self.__class__.__name__)

    @classmethod
    def from_data(cls, data: Any) -> Self:
        """Builds an event from its data. Ignores unknown fields, such as those of a newer version."""
        event: Self = cls.__fields__.decode(data)
        return event

    @classmethod
    def json_schema(cls) -> dict[str, Any]:
        """Returns the JSON Schema for ``gundb.define_event``."""
        return cls.__fields__.schema()


# Within Stored, ``type`` is a field.
EventClass = type[Event]


class Reverted(Event):
    """The event that ``revert`` appends, to any stream. Views no longer count the events with the ids ``reverts``."""

    reverts: list[UUID]


class Forgotten(Event):
    """The order that ``forget`` appends. Consumers must remove their copies of the events with these ids."""

    key: str | None
    """Their key, until all sites have destroyed the content."""
    ids: list[UUID]


class Shortened(Event):
    """The rest of a forgotten event, which may lack fields that its own class requires."""

    type: str
    data: dict[str, Any]


# These have types but no stream: they can occur in any stream, and cannot be appended.
for _own in (Reverted, Forgotten, Shortened):
    _own.__type__ = f"gundb.{_own.__name__}"
    _own.__fields__ = Fields(_own)


def event_of(stream: str, type: str, data: Any, meta: Any, event_class: type[Event] | None) -> Event:
    """Returns a stored event as its class."""
    if type == Reverted.__type__:
        # The reverted ids are stored in meta.
        return Reverted.from_data(meta)
    if type == Forgotten.__type__:
        return Forgotten.from_data({"key": data.get("key"), "ids": list(data.get("events", ()))})
    if "gundb.forgotten" in meta:
        return Shortened(type=type, data=data)
    if event_class is None:
        raise unknown_event(type, stream)
    return event_class.from_data(data)


# uuid5(NAMESPACE_URL, "gundb:derived"). Part of the format: it never changes.
DERIVED_NAMESPACE = UUID("3843e57b-b60d-5163-b784-a8dfb2c0c0f9")


def derived_id(cause: UUID, name: str) -> UUID:
    """Returns the id for an event that follows from another one, as ``gundb.derived_id`` does in SQL.

    All sites get the same id, so the event counts once even if each appends it. ``name`` tells the reactions to one
    cause apart.
    """
    if not isinstance(cause, UUID):
        raise EventDataError(f"the cause: expected UUID, got {told(cause)}")
    if not isinstance(name, str):
        raise EventDataError(f"the name: expected str, got {told(name)}")
    check_text(name, "the name")
    # uuid5 takes bytes only since Python 3.12.
    digest = hashlib.sha1(DERIVED_NAMESPACE.bytes + cause.bytes + name.encode(), usedforsecurity=False).digest()
    return UUID(bytes=digest[:16], version=5)


@dataclass(frozen=True)
class New:
    """An event to append, with its options."""

    event: Event
    key: str | None = None
    meta: dict[str, Any] | None = None
    id: UUID | None = None
    expected_version: int | None = None

    def checked(self, stream: type[EventStream]) -> dict[str, Any]:
        """Validates the event and returns it as ``gundb.append_batch`` input. The stream supplies the default key."""
        event = self.event
        if not isinstance(event, Event) or not hasattr(event, "__stream__"):
            raise EventDataError(f"{stream.__name__} takes events, not {told(event)}")
        if event.__stream__ is not stream:
            raise EventDataError(
                f"{type(event).__name__} is an event of {event.__stream__.__name__}, not of {stream.__name__}"
            )
        key = stream.key_of(event) if self.key is None else self.key
        if key is not None:
            if not isinstance(key, str):
                raise EventDataError(f"the key: expected str, got {told(key)}")
            check_text(key, "the key")
        if self.id is not None and not isinstance(self.id, UUID):
            raise EventDataError(f"the id: expected UUID, got {told(self.id)}")
        if self.meta is not None and not isinstance(self.meta, dict):
            raise EventDataError(f"meta: expected dict, got {told(self.meta)}")
        version = self.expected_version
        if version is not None and (not isinstance(version, int) or isinstance(version, bool) or version < 0):
            raise EventDataError(f"expected_version: expected a count of events, got {told(version)}")
        said = {
            "type": event.__type__,
            "data": event.to_data(),
            "key": key,
            "meta": self.meta,
            "id": None if self.id is None else str(self.id),
            "expected_version": version,
        }
        return {name: value for name, value in said.items() if value is not None}

    def to_json(self, stream: type[EventStream]) -> str:
        return to_json(self.checked(stream), type(self.event).__name__)


@dataclass(frozen=True)
class Appended:
    """The result of an append."""

    dot: Dot
    id: UUID
    hlc: str
    version: int | None
    """How many events the key has now; None unless ``expected_version`` was given."""
    duplicate: bool
    """Whether the id already existed. If so, nothing was appended and ``dot`` identifies the original event."""


@dataclass(frozen=True)
class Ordered:
    """The result of ``forget``."""

    id: UUID
    """The order's id, as in ``gundb.forgotten``."""
    events: int


@dataclass(frozen=True)
class Stored:
    """An event that was read."""

    stream: str
    dot: Dot
    hlc: str
    time: datetime
    """The stamp's time, to the millisecond."""
    id: UUID
    type: str
    key: str | None
    data: Any
    """The payload as plain JSON values; numbers with a fraction are Decimal."""
    meta: dict[str, Any]
    next: Clock | None = None
    """The clock after the event's whole transaction."""
    event_class: EventClass | None = field(default=None, repr=False, compare=False)
    tries: int = field(default=0, compare=False)
    """How often the consumer has parked the event. Only ``consume_next`` and ``handle`` set it."""

    @cached_property
    def event(self) -> Event:
        """The event as its class; ``UnknownEventError`` if there is none, ``EventDataError`` if it does not fit."""
        return event_of(self.stream, self.type, self.data, self.meta, self.event_class)


@dataclass(frozen=True)
class Page:
    """A page of whole transactions. Pass ``next`` as ``after`` to read the following page."""

    events: list[Stored]
    next: Clock | None

    def __iter__(self) -> Iterator[Stored]:
        return iter(self.events)

    def __len__(self) -> int:
        return len(self.events)
