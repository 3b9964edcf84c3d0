"""gundb for SQLAlchemy: streams of typed events, and views of them, as classes.

See README.md for an introduction, and each module for details.
"""

from gundb import fold
from gundb.base import SiteMetaData, metadata
from gundb.conflict import DeleteConflict, IdConflict, RowConflict, ValueConflict, conflicts, settle
from gundb.consumer import Consumer, Parked
from gundb.declare import create_all
from gundb.errors import (
    AmbiguousSiteError,
    CannotFoldError,
    CausalCycleError,
    ConflictError,
    ConsumerChangedError,
    CoordinateSuppliedError,
    DeclarationError,
    EventDataError,
    EventTooLargeError,
    GundbError,
    IdTakenError,
    ImmutableEventError,
    NoSuchConsumerError,
    NoSuchStreamError,
    NotHeldError,
    NotPreloadedError,
    ReadOnlyError,
    RenamedEventWarning,
    SchemaViolationError,
    SiteError,
    UndefinedEventTypeError,
    UnknownEventError,
    VersionConflictError,
    ViewChangedError,
    ViewDiffersWarning,
    ViewNotUpdatedWarning,
    ViewWriteError,
)
from gundb.event import Appended, Event, Forgotten, New, Ordered, Page, Reverted, Shortened, Stored, derived_id
from gundb.personal import Personal
from gundb.retention import accept_gap, approve_deletion, close_history, set_retention
from gundb.schema import Schema
from gundb.site import drop_stream, drop_view, site_clock, view_at, view_history, wait_for, wait_for_flush
from gundb.stream import EventStream
from gundb.tracked import Tracked
from gundb.tracking import set_context, track
from gundb.types import Clock, Dot
from gundb.view import View, key_column

__all__ = [
    "AmbiguousSiteError",
    "Appended",
    "CannotFoldError",
    "CausalCycleError",
    "Clock",
    "ConflictError",
    "Consumer",
    "ConsumerChangedError",
    "CoordinateSuppliedError",
    "DeclarationError",
    "DeleteConflict",
    "Dot",
    "Event",
    "EventDataError",
    "EventStream",
    "EventTooLargeError",
    "Forgotten",
    "GundbError",
    "IdConflict",
    "IdTakenError",
    "ImmutableEventError",
    "New",
    "NoSuchConsumerError",
    "NoSuchStreamError",
    "NotHeldError",
    "NotPreloadedError",
    "Ordered",
    "Page",
    "Parked",
    "Personal",
    "ReadOnlyError",
    "RenamedEventWarning",
    "Reverted",
    "RowConflict",
    "Schema",
    "SchemaViolationError",
    "Shortened",
    "SiteError",
    "SiteMetaData",
    "Stored",
    "Tracked",
    "UndefinedEventTypeError",
    "UnknownEventError",
    "ValueConflict",
    "VersionConflictError",
    "View",
    "ViewChangedError",
    "ViewDiffersWarning",
    "ViewNotUpdatedWarning",
    "ViewWriteError",
    "accept_gap",
    "approve_deletion",
    "close_history",
    "conflicts",
    "create_all",
    "derived_id",
    "drop_stream",
    "drop_view",
    "fold",
    "key_column",
    "metadata",
    "set_context",
    "set_retention",
    "settle",
    "site_clock",
    "track",
    "view_at",
    "view_history",
    "wait_for",
    "wait_for_flush",
]
