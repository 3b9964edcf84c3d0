"""Views, with one class per view, mapped to the table that gundb maintains."""

from __future__ import annotations

import re
from collections.abc import Mapping, Sequence
from typing import Any, ClassVar, NamedTuple

from sqlalchemy import ARRAY, BigInteger, Boolean, Column, Date, DateTime, Float, Integer, Numeric, String, Uuid, event
from sqlalchemy.exc import ArgumentError
from sqlalchemy.orm import MappedColumn, mapped_column
from sqlalchemy.schema import MetaData, Table
from sqlalchemy.sql.expression import SelectBase
from sqlalchemy.types import NullType, TypeEngine

from gundb.base import Base, note_row, qualified
from gundb.errors import TABLE_GRANTS, DeclarationError
from gundb.event import Event
from gundb.fold import INFO, Source
from gundb.identity import identity_columns
from gundb.stream import EventStream
from gundb.types import Crdt, ExactJSON

DEFAULT_TYPES = dict.fromkeys(("sum", "min", "max", "avg"), "numeric") | dict.fromkeys(
    ("lww", "fww", "mv", "set", "rw_set"), "text"
)
"""The default type of each fold. Folds that are not listed have a fixed type."""
FIXED_TYPES = {"count": "bigint", "flag": "boolean", "dw_flag": "boolean", "map": "jsonb"}
ARRAYS = frozenset(("mv", "set", "rw_set"))

# A path that begins with a plain segment: a field of the event.
FIELD = re.compile(r"-?([A-Za-z_][A-Za-z0-9_]*)")

COLUMNS = """A view has a key, as in sku: Mapped[str] = key_column(), and columns of these types: str, int, float, bool,
Decimal, date, datetime, UUID, Enum, lists of them (for mv, set, rw_set), dict[str, Any], list[Any], Any."""


class Definition(NamedTuple):
    """The arguments of ``gundb.create_view``."""

    key: str
    columns: dict[str, dict[str, Any]]
    types: list[str] | None
    filter: str | None
    delete: list[str] | None
    strict: bool


class View(Base):
    """The base of views.

        class Stock(View):
            __viewname__ = "stock"
            __stream__ = StockMoves

            sku: Mapped[str] = key_column()
            on_hand: Mapped[Decimal] = fold.sum({Received: "qty", Sold: "-qty"})

    ``__types__`` lists the event types to fold (default: all), and ``__filter__`` selects among their events.
    ``__delete__`` lists the types that delete a row. With ``__strict__ = True``, an append that cannot be folded fails.

    A reducer view declares ``__reducer__ = "spend(jsonb, gundb.event)"``, ``__initial__``, key columns, and
    ``state: Mapped[Any]``.

    A view in SQL declares ``__query__``, a text or a ``select``, and maps the query's columns without folds. A key that
    can be NULL is ``Mapped[str | None]``. All sites build the view. To change the query, raise ``__version__``.
    """

    __abstract__ = True
    __viewname__: ClassVar[str]
    __stream__: ClassVar[type[EventStream]]
    __types__: ClassVar[Sequence[type[Event] | str] | None] = None
    __filter__: ClassVar[str | None] = None
    __delete__: ClassVar[Sequence[type[Event] | str]] = ()
    __strict__: ClassVar[bool] = False
    __reducer__: ClassVar[str | None] = None
    __initial__: ClassVar[Any] = {}
    __query__: ClassVar[str | SelectBase | None] = None
    __version__: ClassVar[int] = 1

    def __init_subclass__(cls, **keywords: Any) -> None:
        if "__abstract__" in cls.__dict__:
            super().__init_subclass__(**keywords)
            return
        stream = cls.__dict__.get("__stream__")
        if not (isinstance(stream, type) and issubclass(stream, EventStream)):
            raise DeclarationError(f"{cls.__name__} needs the stream that it is made of: __stream__ = …")
        if not isinstance(cls.__dict__.get("__viewname__"), str):
            raise DeclarationError(f'{cls.__name__} needs a name: __viewname__ = "…"')
        cls.__tablename__ = cls.__viewname__
        try:
            super().__init_subclass__(**keywords)
        except ArgumentError as error:
            error.add_note(COLUMNS)
            raise
        cls._table().info[INFO] = cls
        TABLE_GRANTS[cls._table().name] = f"SELECT ON {qualified(cls)}"
        cls.metadata.views.append(cls)

    @classmethod
    def __table_cls__(cls, name: str, metadata: MetaData, *items: Any, **keywords: Any) -> Table:
        keys = [item for item in items if isinstance(item, Column) and item.primary_key]
        identity = [] if cls.__query__ is None else identity_columns(keys)
        return Table(name, metadata, *identity, *items, **keywords)


event.listen(View, "load", note_row, propagate=True)


def key_column(path: str | None = None) -> MappedColumn[Any]:
    """Declares a key column from a path into the event, or from ``@key``, the event's own key.

    The path defaults to the column's name.
    """
    return mapped_column(primary_key=True, autoincrement=False, info={INFO: {"key": path}})


# --- view definitions -------------------------------------------------------------------------------------------------


def definition_of(view: type[View]) -> Definition:
    """Returns the class's view definition, validated as far as possible without the site."""
    keys, columns = [], {}
    for column in view._table().columns:
        told = column.info.get(INFO)
        if told is None:
            continue
        if "fold" not in told:
            keys.append(column.name if view.__query__ is not None else _key(view, column, told["key"]))
        else:
            columns[column.name] = _column(view, column, told)
    if not keys and view.__query__ is None:
        raise DeclarationError(f"{view.__name__} has no key: key: Mapped[str] = key_column('@key')")
    beside_query = (columns, view.__types__, view.__filter__, view.__delete__, view.__reducer__)
    if view.__query__ is not None and any(beside_query):
        raise DeclarationError(f"{view.__name__} has a query, so it cannot have folds, types, a filter or deletes")
    types = None if view.__types__ is None else [_type_name(view, one) for one in view.__types__]
    delete = [_type_name(view, one) for one in view.__delete__] or None
    return Definition(", ".join(keys), columns, types, view.__filter__, delete, view.__strict__)


def _key(view: type[View], column: Column[Any], path: str | None) -> str:
    path = column.name if path is None else path
    _check_path(view, path, None)
    kind = sql_type(view, column)
    told = path if kind == "text" else f"{path}::{kind}"
    named = re.fullmatch(r"(?:.*[.@])?([A-Za-z_][A-Za-z0-9_]*)", path)
    return told if named and named[1] == column.name else f"{told} as {_word(column.name)}"


def _word(name: str) -> str:
    return name if re.fullmatch(r"[A-Za-z_][A-Za-z0-9_]*", name) else '"' + name.replace('"', '\\"') + '"'


def _column(view: type[View], column: Column[Any], told: dict[str, Any]) -> dict[str, Any]:
    fold = told["fold"]
    words = ("fold", "type", "by_type")
    said = {name: value if name in words else _value(view, value) for name, value in told.items()}
    if fold == "merge":
        return said
    kind = sql_type(view, column, array=fold in ARRAYS)
    if fold in FIXED_TYPES:
        if kind != FIXED_TYPES[fold]:
            raise DeclarationError(
                f"{view.__name__}.{column.name}: a {fold} is of type {FIXED_TYPES[fold]}, and it is mapped as {kind}"
            )
    elif kind != DEFAULT_TYPES[fold]:
        said["type"] = kind
    return said


def _value(view: type[View], value: Any) -> Any:
    if isinstance(value, Mapping):
        return {_type_name(view, one): _source(view, source, one) for one, source in value.items()}
    return _source(view, value, None)


def _source(view: type[View], source: Source, kind: type[Event] | str | None) -> Source:
    if isinstance(source, str):
        _check_path(view, source, kind)
    elif not isinstance(source, int | float | type(None)) and not hasattr(source, "as_tuple"):
        raise DeclarationError(f"{view.__name__}: {source!r} is neither a path nor a constant")
    return source


def _type_name(view: type[View], kind: type[Event] | str) -> str:
    if isinstance(kind, str):
        return kind
    if not (isinstance(kind, type) and issubclass(kind, Event) and hasattr(kind, "__stream__")):
        raise DeclarationError(f"{view.__name__}: {kind!r} is not an event type")
    if kind.__stream__ is not view.__stream__:
        raise DeclarationError(
            f"{view.__name__} is made of {view.__stream__.__name__}, and {kind.__name__} is an event of "
            f"{kind.__stream__.__name__}"
        )
    return kind.__type__


def _check_path(view: type[View], path: str, kind: type[Event] | str | None) -> None:
    """Checks that a path starts with a field of the event, if the fields are known."""
    field = FIELD.match(path)
    if field is None or isinstance(kind, str):
        return
    within = list(view.__stream__.__events__.values()) if kind is None else [kind]
    if within and not any(one.name == field[1] for event in within for one in event.__fields__.fields):
        of = "no event of the stream" if kind is None else kind.__name__
        raise DeclarationError(
            f"{view.__name__}: the path {path!r}: {of} has {'a' if kind is None else 'no'} field {field[1]!r}. "
            'For types that have no class: {"TypeName": "path"}'
        )


def sql_type(view: type[View], column: Column[Any], array: bool = False) -> str:
    """gundb's name of a column's type."""
    found: TypeEngine[Any] = column.type
    if array:
        if not isinstance(found, ARRAY):
            raise DeclarationError(f"{view.__name__}.{column.name} holds several values: Mapped[list[…]]")
        found = found.item_type
    # Float derives from Numeric in some SQLAlchemy versions; DateTime never derives from Date.
    for kinds, name in (
        ((BigInteger, Integer), "bigint"),
        ((Numeric, Float), "numeric"),
        ((String,), "text"),
        ((Boolean,), "boolean"),
        ((DateTime,), "timestamptz"),
        ((Date,), "date"),
        ((Uuid,), "uuid"),
        ((ExactJSON,), "jsonb"),
    ):
        if isinstance(found, kinds):
            return name
    if isinstance(found, NullType | Crdt):
        raise DeclarationError(f"{view.__name__}.{column.name} needs an annotation, Mapped[…], that says what it holds")
    if isinstance(found, ARRAY):
        raise DeclarationError(f"{view.__name__}.{column.name} holds one value; if that is a list: Mapped[list[Any]]")
    raise DeclarationError(f"{view.__name__}.{column.name}: gundb's views have no columns of type {found!r}")
