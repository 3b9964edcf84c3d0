"""The text of a view's query."""

from __future__ import annotations

from sqlalchemy import SelectBase
from sqlalchemy.dialects.postgresql.base import PGDialect


class QueryDialect(PGDialect):
    """SQL that is the same whatever the server is: with standard strings, and with ``->`` for members of jsonb."""

    default_paramstyle = "named"
    _backslash_escapes = False
    _supports_jsonb_subscripting = False


def query_text(query: str | SelectBase) -> str:
    """Returns a query as text, with its parameters written out."""
    if isinstance(query, str):
        return query
    dialect = QueryDialect()  # type: ignore[no-untyped-call]
    return str(query.compile(dialect=dialect, compile_kwargs={"literal_binds": True}))
