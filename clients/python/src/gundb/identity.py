"""The identity of a view's rows in a session, where the key can be NULL or is empty.

SQLAlchemy takes a row whose whole primary key is NULL for the missing side of an outer join, and loads None. So such a
class also maps PostgreSQL's system column ``tableoid``, which is NULL only there, in place of its first key column.
"""

from __future__ import annotations

import enum
from typing import Any

from sqlalchemy import ARRAY, Column, ColumnElement, Dialect, TypeDecorator, any_, case, func, null, type_coerce
from sqlalchemy.dialects.postgresql import OID, array


class Null(enum.Enum):
    """NULL as a part of a row's identity."""

    KEY = 0


class NullableKey(TypeDecorator[Any]):
    """Makes a column stand for a key column in results and comparisons. Values travel as arrays of one element."""

    impl = ARRAY
    cache_ok = True

    def __init__(self, key: Column[Any]) -> None:
        super().__init__(key.type)
        self.key = key

    class comparator_factory(TypeDecorator.Comparator[Any]):
        def __eq__(self, other: Any) -> Any:
            key = _key_beside(self.expr)
            # Unlike IS NOT DISTINCT FROM, this can use an index.
            return (key == any_(other)) | (key.is_(None) & func.array_position(other, null()).is_not(None))

    def column_expression(self, column: ColumnElement[Any]) -> ColumnElement[Any]:
        return type_coerce(case((column.is_not(None), array([_key_beside(column)]))), self)

    def process_bind_param(self, value: Any, dialect: Dialect) -> list[Any]:
        return [None if value is Null.KEY else value]

    def process_result_value(self, value: Any, dialect: Dialect) -> Any:
        return value and (Null.KEY if value[0] is None else value[0])


def _key_beside(column: Any) -> Any:
    """Returns the key column that a column stands for, in the same table, alias or subquery."""
    return getattr(column, "element", column).table.corresponding_column(column.type.key)


def identity_columns(keys: list[Column[Any]]) -> list[Column[Any]]:
    """Returns the columns that a class with these key columns needs before its own."""
    if not all(key.nullable for key in keys):
        return []
    if keys:
        keys[0].primary_key = False
    return [Column("tableoid", NullableKey(keys[0]) if keys else OID(), primary_key=True, system=True)]
