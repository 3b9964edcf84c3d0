"""Options and statements for tracked tables, shared by SQLAlchemy, Alembic and Django.

Invariant: tables are tracked only by ``gundb.track_schema``, so a migration at sites that are cut off begins no table
apart. A program whose tables are all tracked as declared needs no right to call it.
"""

from __future__ import annotations

import json
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import asdict, dataclass, replace
from fnmatch import fnmatchcase
from typing import Any, NamedTuple

from gundb.errors import DeclarationError, GundbError

LOCAL_TABLES = (
    # Migrations run at every site.
    *("alembic_*", "*_alembic_version", "migrate_version", "django_migrations"),
    # Login sessions. A table named just "session" or "sessions" may be a conference's: see is_local.
    *("django_session", "user_sessions_session", "flask_sessions", "beaker_cache"),
    # A shared job queue would run each job at every site.
    *("apscheduler_*", "django_apscheduler_*", "background_task", "background_task_completedtask"),
    *("celery_*", "django_celery_*", "kombu_*", "django_dramatiq_*", "django_q_*", "django_tasks_*"),
    *("huey_*", "pgqueuer*", "procrastinate_*"),
)
"""Patterns for the tables that tracking all tables leaves out, where no database can be asked (``gundb.why_local``)."""
FLASK_SESSION_COLUMNS = frozenset(("id", "session_id", "data", "expiry"))

CAN_TRACK = "SELECT to_regproc('gundb.track_schema') IS NOT NULL"
MAY_TRACK = "SELECT has_function_privilege(to_regproc('gundb.track_schema'), 'EXECUTE')"


@dataclass(frozen=True, kw_only=True)
class Tracked:
    """Options of a tracked table: ``__tracked__ = Tracked(sum=["on_hand"], exclude=["last_seen"])``.

    None keeps the table's present choice, and an empty list clears it.
    """

    sum: Sequence[str] | None = None
    """Columns in which the additions and subtractions of all sites count."""
    exclude: Sequence[str] | None = None
    """Columns that stay local to each site."""
    stream: str | None = None
    """Name of the stream, if it is not the table's. It is read when tracking begins."""
    sequence: str | None = None
    """Sequence from which the program takes the keys. It becomes the key's default, so that sites divide its values."""

    def __post_init__(self) -> None:
        for option, names in (("sum", self.sum), ("exclude", self.exclude)):
            if names is not None:
                object.__setattr__(self, option, list_of_names(names, option))


def list_of_names(names: Iterable[str], option: str) -> list[str]:
    """Returns the names as a list. Rejects a single string, which would be read as a list of letters."""
    if isinstance(names, str):
        raise DeclarationError(f"{option} is a list of names: {option}=[{names!r}]")
    return list(names)


def is_local(table: str, columns: Iterable[str]) -> bool:
    """Returns whether a table holds the state of migrations, login sessions or a job queue."""
    return matches(table, LOCAL_TABLES) or set(columns) == FLASK_SESSION_COLUMNS


def matches(name: str, patterns: Iterable[str]) -> bool:
    return any(fnmatchcase(name, pattern) for pattern in patterns)


def parse(declared: object, where: str) -> Tracked | None:
    """Returns the options that a value of ``__tracked__`` stands for, or None for False."""
    if isinstance(declared, bool):
        return Tracked() if declared else None
    if not isinstance(declared, Tracked):
        raise DeclarationError(f"{where}: expected True, False or gundb.Tracked(…), got {declared!r}")
    return declared


def named_columns(options: Tracked) -> set[str]:
    return {*(options.sum or ()), *(options.exclude or ())}


def with_columns(options: Tracked, columns: Mapping[str, str | None], where: str) -> Tracked:
    """Replaces the names of attributes by those of their columns. None marks a column in a parent class's table."""
    if unknown := named_columns(options) - columns.keys():
        raise DeclarationError(f"{where} has no column {min(unknown)!r}; it has {', '.join(sorted(columns))}")

    def own(names: Sequence[str] | None) -> list[str] | None:
        return None if names is None else [column for name in names if (column := columns[name]) is not None]

    return replace(options, sum=own(options.sum), exclude=own(options.exclude))


@dataclass(frozen=True)
class TableState:
    """A table as the database has it."""

    columns: frozenset[str]
    options: Tracked | None
    """None if the table is not tracked."""
    has_key_default: bool

    def satisfies(self, wanted: Tracked) -> bool:
        if self.options is None or (wanted.sequence is not None and not self.has_key_default):
            return False
        pairs = ((wanted.sum, self.options.sum), (wanted.exclude, self.options.exclude))
        return all(names is None or set(names) == set(present or ()) for names, present in pairs)


def states_query(tables: Iterable[str]) -> str:
    """Returns a query for ``read_states``, with a row for each of these tables that exists."""
    return f"""
        SELECT given.name, t."table" IS NOT NULL, CAST(t.sum AS text[]), CAST(t.exclude AS text[]),
               ARRAY(SELECT CAST(attname AS text) FROM pg_catalog.pg_attribute WHERE attrelid = c.oid),
               EXISTS (SELECT FROM pg_catalog.pg_index i
                         JOIN pg_catalog.pg_attribute a ON a.attrelid = c.oid AND a.attnum = i.indkey[0]
                        WHERE i.indrelid = c.oid AND (i.indisprimary OR i.indisreplident)
                          AND (a.atthasdef OR a.attname IN (SELECT "column" FROM gundb.table_sequences(c.oid))))
          FROM unnest({_array(tables)}) AS given (name)
          JOIN pg_catalog.pg_class c ON c.oid = to_regclass(given.name)
          LEFT JOIN gundb.tracked_table t ON t."table" = c.oid
    """


def read_states(rows: Iterable[Sequence[Any]]) -> dict[str, TableState]:
    return {
        name: TableState(
            frozenset(columns), Tracked(sum=summed or [], exclude=excluded or []) if tracked else None, has_key_default
        )
        for name, tracked, summed, excluded, columns, has_key_default in rows
    }


def migrated(wanted: Mapping[str, Tracked], states: Mapping[str, TableState]) -> dict[str, Tracked]:
    """Returns the tables that can be tracked now. One that is missing, or lacks a named column, needs its migration."""
    return {
        name: options
        for name, options in sorted(wanted.items())
        if name in states and named_columns(options) <= states[name].columns
    }


class Outcome(NamedTuple):
    """A row of ``gundb.track_schema``."""

    table: str
    result: str
    why: str | None
    fix: str | None

    def note(self) -> str | None:
        """Returns a line for the user, if the table waits or has warnings."""
        if self.why is None:
            return None
        fix = f" ({self.fix})" if self.fix else ""
        return f"Table {self.table}{' waits' if self.result == 'waits' else ''}: {self.why}{fix}"


def missing_extension(database: object) -> GundbError:
    return GundbError(
        f'cannot track tables: database "{database}" lacks gundb 0.4.0 or later. '
        "Run CREATE EXTENSION gundb, or ALTER EXTENSION gundb UPDATE"
    )


# Statements have literals instead of parameters, so that migrations can print them as scripts.


def local_query(tables: Mapping[str, Iterable[str]]) -> str:
    """Returns a query for the tables that stay local by default, among these names with their columns."""
    given = _json({name: sorted(columns) for name, columns in tables.items()})
    return (
        f"SELECT key FROM jsonb_each({given}) "
        "WHERE gundb.why_local(key, ARRAY(SELECT jsonb_array_elements_text(value))) IS NOT NULL"
    )


def track_statement(tables: Mapping[str, Tracked], theirs: bool = False, strict: bool = True) -> str:
    """Returns a call of ``gundb.track_schema`` for the schemas of these quoted names. Its rows fit ``Outcome``."""
    given = {
        name: {option: value for option, value in asdict(options).items() if value is not None}
        for name, options in tables.items()
    }
    return f"""SELECT CAST(t."table" AS text), t.result, t.why, t.fix
  FROM (SELECT n.nspname, array_agg(CAST(c.relname AS text)) AS tables, jsonb_object_agg(c.relname, value) AS options
          FROM jsonb_each({_json(given)})
          JOIN pg_catalog.pg_class c ON c.oid = CAST(key AS regclass)
          JOIN pg_catalog.pg_namespace n ON n.oid = c.relnamespace GROUP BY 1 ORDER BY 1) s,
       gundb.track_schema(s.nspname, tables => s.tables, options => s.options, theirs => {theirs},
                          strict => {strict}) t"""


def untrack_statement(table: str) -> str:
    """Returns a statement that untracks a table, and does nothing if the table is not tracked."""
    return (
        'SELECT gundb.untrack_table("table") FROM gundb.tracked_table '
        f'WHERE "table" = CAST({_literal(table)} AS regclass)'
    )


def once_statement(name: str, statement: str | None = None) -> str:
    arguments = [name] if statement is None else [name, statement]
    return f"SELECT gundb.once({', '.join(map(_literal, arguments))})"


def _literal(value: str) -> str:
    """Quotes a string like PostgreSQL's quote_literal."""
    quoted = "'" + value.replace("'", "''").replace("\\", "\\\\") + "'"
    return "E" + quoted if "\\" in value else quoted


def _array(values: Iterable[str]) -> str:
    return f"CAST(ARRAY[{', '.join(map(_literal, values))}] AS text[])"


def _json(value: object) -> str:
    return f"CAST({_literal(json.dumps(value))} AS jsonb)"
