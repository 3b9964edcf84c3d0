"""Exceptions and warnings.

Each SQLSTATE of class GD has an exception class here. These also derive from ``sqlalchemy.exc.DatabaseError``, so
existing SQLAlchemy handlers keep working. PostgreSQL's own codes (40001, 23505, 42501 …) raise the usual SQLAlchemy
exceptions. Errors detected before any SQL is sent are also defined here.
"""

from __future__ import annotations

import re
from typing import Any, ClassVar

from sqlalchemy import event
from sqlalchemy.engine import Engine, ExceptionContext
from sqlalchemy.exc import DatabaseError


class GundbError(Exception):
    """The base of this package's exceptions."""


# --- before any SQL ---------------------------------------------------------------------------------------------------


class DeclarationError(GundbError, TypeError):
    """The declaration of an event type, stream or view is invalid."""


class EventDataError(GundbError, ValueError):
    """A value does not fit its field, or is one that PostgreSQL's jsonb cannot hold. The message names the field."""


class UnknownEventError(GundbError, LookupError):
    """A stored event's type has no declared class. Its ``data`` is still readable."""


class ReadOnlyError(GundbError, TypeError):
    """An attempt to write an event or a view row through the ORM."""


class ViewChangedError(GundbError):
    """A view exists with another key, types, filter, delete, strict or reducer than its class declares."""


class ConsumerChangedError(GundbError):
    """A consumer of this name exists with a different stream or types."""


class ConflictError(GundbError):
    """The conflict is already settled, or the event does not settle it. Nothing was appended."""


class ViewNotUpdatedWarning(UserWarning):
    """A view does not show a stored event, or reads a property that no schema has; the message says which, and why.

    A view with ``__strict__ = True`` refuses the events that ``gundb.pending`` would list: ``CannotFoldError``.
    """


class ViewDiffersWarning(UserWarning):
    """The key or columns of a view differ from its class, and ``create_all`` left them unchanged."""


class RenamedEventWarning(UserWarning):
    """A new event type looks like a renamed class. The message says how its old events keep a class."""


# --- by SQLSTATE ------------------------------------------------------------------------------------------------------


class SiteError(GundbError, DatabaseError):
    """A server error, with ``sqlstate``, ``message_primary``, ``message_detail`` and ``message_hint``."""

    sqlstate: ClassVar[str] = ""

    @property
    def message_primary(self) -> str:
        return _said(self.orig, "message_primary") or str(self.orig)

    @property
    def message_detail(self) -> str | None:
        return _said(self.orig, "message_detail")

    @property
    def message_hint(self) -> str | None:
        return _said(self.orig, "message_hint")


class ImmutableEventError(SiteError):
    """An attempt to change or delete an event, or to drop a table that gundb needs."""

    sqlstate = "GD001"


class CoordinateSuppliedError(SiteError):
    """A coordinate (``site``, ``lane``, ``seq`` …) was supplied."""

    sqlstate = "GD002"


class SchemaViolationError(SiteError):
    """The data does not fit the JSON Schema of its type; ``message_detail`` names the path."""

    sqlstate = "GD003"


class UndefinedEventTypeError(SiteError):
    """The stream is closed, and the type is not defined in it."""

    sqlstate = "GD004"


class VersionConflictError(SiteError):
    """The key's event count differs from ``expected_version``. Read the key again and retry."""

    sqlstate = "GD005"

    @property
    def expected(self) -> int | None:
        return self._number(0)

    @property
    def actual(self) -> int | None:
        return self._number(1)

    def _number(self, at: int) -> int | None:
        numbers = re.findall(r"\d+", self.message_detail or "")
        return int(numbers[at]) if len(numbers) == 2 else None


class IdTakenError(SiteError):
    """Another event has this ``id`` already."""

    sqlstate = "GD006"


class NotHeldError(SiteError):
    """A clock covers events that are not held here."""

    sqlstate = "GD007"


class NoSuchStreamError(SiteError):
    """The stream does not exist; ``message_hint`` suggests a similar name."""

    sqlstate = "GD008"


class NoSuchConsumerError(SiteError):
    """The consumer does not exist; ``message_hint`` suggests a similar name."""

    sqlstate = "GD009"


class EventTooLargeError(SiteError):
    """The event is larger than ``gundb.max_event_size``."""

    sqlstate = "GD010"


class AmbiguousSiteError(SiteError):
    """Several sites have this name."""

    sqlstate = "GD011"


class CausalCycleError(SiteError):
    """The contexts given to ``causal_sort`` form a cycle."""

    sqlstate = "GD012"


class NotPreloadedError(SiteError):
    """The library was not loaded at server start; ``message_hint`` gives the command that fixes it."""

    sqlstate = "GD013"


class ViewWriteError(SiteError):
    """An attempt to write to a view's table."""

    sqlstate = "GD014"


class CannotFoldError(SiteError):
    """A view made ``strict`` cannot fold the event; ``message_detail`` says why."""

    sqlstate = "GD015"


BY_SQLSTATE: dict[str, type[SiteError]] = {one.sqlstate: one for one in SiteError.__subclasses__()}

# The site's hints name functions of SQL.
IN_PYTHON: dict[type[SiteError], str] = {
    NoSuchStreamError: "In Python: gundb.create_all(engine) makes the streams that are declared.",
    NoSuchConsumerError: "In Python: Consumer.create(session) makes it.",
}

# PostgreSQL's own refusal names the function, in the server's language, and has no hint.
ADMIN_FUNCTION = re.compile(
    r"\b((create|drop|detach)_stream|define_event|set_site_name|create_(reducer_)?view|set_retention|accept_gap"
    r"|approve_deletion|close_history|track_(schema|table|table_with)|untrack_table|once)\b"
)
TABLE_GRANTS: dict[str, str] = {}
"""The privileges that a program needs on each declared stream and view, by the name of its table."""


def unknown_event(kind: str, stream: str) -> UnknownEventError:
    """Returns the error for an event whose type has no class."""
    return UnknownEventError(
        f"no class is declared for events of type {kind!r} in {stream!r}. If a class was renamed, keep its type: "
        f'class …(Event, stream=…, type="{kind}"). If a newer program appends them, read only the types that this one '
        "knows: types=[…]"
    )


def _said(error: Any, field: str) -> str | None:
    said = getattr(getattr(error, "diag", None), field, None)
    return said if isinstance(said, str) else None


def _missing_grant(context: ExceptionContext) -> str | None:
    """Returns the remedy if PostgreSQL has refused access to one of gundb's functions, a stream or a view."""
    error = context.original_exception
    if _said(error, "sqlstate") != "42501" or _said(error, "source_function") != "aclcheck_error":
        return None
    message = _said(error, "message_primary") or ""
    function = ADMIN_FUNCTION.search(message)
    if function and f"gundb.{function[0]}(" in (context.statement or ""):
        return "A superuser allows it once for your role: SELECT gundb.grant_admin('role');"
    for word in message.split():
        if word in TABLE_GRANTS:
            return f"Its owner can allow it: GRANT {TABLE_GRANTS[word]} TO role;"
    return None


def _raise_ours(context: ExceptionContext) -> BaseException | None:
    """Replaces SQLAlchemy's exception with the class for its SQLSTATE."""
    ours = BY_SQLSTATE.get(getattr(context.original_exception, "sqlstate", None) or "")
    raised = context.sqlalchemy_exception
    if raised is not None and (remedy := _missing_grant(context)):
        raised.add_detail(remedy)
    if ours is None or raised is None:
        return None
    error = ours(
        raised.statement,
        raised.params,
        context.original_exception,
        hide_parameters=raised.hide_parameters,
        connection_invalidated=getattr(raised, "connection_invalidated", False),
        ismulti=raised.ismulti,
    )
    if ours in IN_PYTHON:
        error.add_note(IN_PYTHON[ours])
    return error


event.listen(Engine, "handle_error", _raise_ours, retval=True)
