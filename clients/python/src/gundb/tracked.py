"""Options and statements for tracked tables, shared by SQLAlchemy, Alembic and Django.

Invariant: tables are tracked only by ``gundb.track_schema``, so a migration at sites that are cut off begins no table
apart. A program whose tables are all tracked as declared needs no right to call it.
"""

from __future__ import annotations

import json
from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import asdict, dataclass, field, replace
from fnmatch import fnmatchcase
from typing import Any, Literal, NamedTuple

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
    clash: Literal["renumber", "delete", "mildest"] | None = None
    """The first step by which a row gives up a unique value."""
    keys: Literal["blocks", "interleaved"] | None = None
    """Interleaved keys stay small, and rise with time."""
    sites: int | None = None
    """Number of sites that can have interleaved keys."""
    series: Sequence[str] | None = None
    """Integer columns in which each site has its own counter."""
    range: int | None = None
    """Size of each site's range in a series."""
    quiet: bool | Sequence[str] | None = None
    """Columns that have no overlaps, or True for the whole table."""
    tied: Sequence[Sequence[str]] | None = None
    """Groups of columns that merge as a unit."""
    home: str | Mapping[str, str] | Literal[False] | None = None
    """The only site that may change a row: its name, or ``{"by": column}`` for the site that gave out that key."""
    home_columns: Sequence[str] | None = None
    """The columns that only the home may update, if not all."""
    references: Mapping[str, str] | None = None
    """Tables to whose keys columns refer without a foreign key. Health warns of rows that break this."""
    unique: Sequence[Sequence[str]] | None = None
    """Groups of columns in which no two rows should agree. Health warns of rows that do."""
    check: Mapping[str, str] | None = None
    """Queries that should return no rows, by name."""
    history: str | None = None
    """Name of the history's table, with ``%`` for that of the stream. It is read when tracking begins."""
    scope: str | Literal[False] | None = None
    """Column that names each row's scope, or False for a table that goes to all sites in a schema with scopes."""
    group: str | None = None
    """First half of the names of the scopes' streams."""
    parent: str | None = None
    """Table from which the rows have their scopes, if no single foreign key says so."""
    by: Sequence[str] | None = None
    """Columns that refer to the parent."""

    def __post_init__(self) -> None:
        for option, value in _renamed(self, lambda name: name).items():
            object.__setattr__(self, option, value)


def _renamed(options: Tracked, new: Callable[[str], str | None]) -> dict[str, Any]:
    """Returns the options that name columns, with new names. Leaves out whatever needs a column that gets None."""
    found: dict[str, Any] = {}
    for option in ("sum", "exclude", "series", "quiet", "home_columns", "by"):
        if (names := getattr(options, option)) is not None and not (option == "quiet" and isinstance(names, bool)):
            found[option] = [column for name in list_of_names(names, option) if (column := new(name)) is not None]
    for option in ("tied", "unique"):
        if (groups := getattr(options, option)) is not None:
            if any(isinstance(group, str) for group in groups):
                raise DeclarationError(f"{option} is a list of lists of names: {option}=[['a', 'b']]")
            found[option] = [columns for group in groups if None not in (columns := [new(name) for name in group])]
    if options.scope:
        found["scope"] = new(options.scope)
    if options.references is not None:
        found["references"] = {column: table for name, table in options.references.items() if (column := new(name))}
    if isinstance(options.home, Mapping):
        found["home"] = {by: column for by, name in options.home.items() if (column := new(name))} or None
    return found


def _shown(options: Tracked) -> dict[str, Any]:
    """Returns the options that are set and that only ``gundb.table_options`` shows, in its form."""
    return {
        option: sorted(value) if isinstance(value, list) and option != "by" else value
        for option, value in asdict(options).items()
        if value is not None and option not in ("sum", "exclude", "stream", "sequence", "history")
    }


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
    names: set[str] = set()
    _renamed(options, names.add)
    return names


def with_columns(options: Tracked, columns: Mapping[str, str | None], where: str) -> Tracked:
    """Replaces the names of attributes by those of their columns. None marks a column in a parent class's table."""
    if unknown := named_columns(options) - columns.keys():
        raise DeclarationError(f"{where} has no column {min(unknown)!r}; it has {', '.join(sorted(columns))}")
    return replace(options, **_renamed(options, columns.get))


@dataclass(frozen=True)
class TableState:
    """A table as the database has it."""

    columns: frozenset[str]
    options: Tracked | None
    """None if the table is not tracked."""
    has_key_default: bool
    further: Mapping[str, Any] = field(default_factory=dict)
    """The result of ``gundb.table_options``, if it was asked for."""

    def satisfies(self, wanted: Tracked) -> bool:
        if self.options is None or (wanted.sequence is not None and not self.has_key_default):
            return False
        if any((value or None) != (self.further.get(option) or None) for option, value in _shown(wanted).items()):
            return False
        pairs = ((wanted.sum, self.options.sum), (wanted.exclude, self.options.exclude))
        return all(names is None or set(names) == set(present or ()) for names, present in pairs)


def states_query(tables: Iterable[str] | Mapping[str, Tracked]) -> str:
    """Returns a query for ``read_states``, with a row for each of these tables that exists."""
    # Releases before 0.5.0 lack the function, so it is called only for tables that come with such options.
    wanted = tables.values() if isinstance(tables, Mapping) else ()
    further = "gundb.table_options(c.oid)" if any(map(_shown, wanted)) else "NULL"
    return f"""
        SELECT given.name, t."table" IS NOT NULL, CAST(t.sum AS text[]), CAST(t.exclude AS text[]),
               ARRAY(SELECT CAST(attname AS text) FROM pg_catalog.pg_attribute WHERE attrelid = c.oid),
               EXISTS (SELECT FROM pg_catalog.pg_index i
                         JOIN pg_catalog.pg_attribute a ON a.attrelid = c.oid AND a.attnum = i.indkey[0]
                        WHERE i.indrelid = c.oid AND (i.indisprimary OR i.indisreplident)
                          AND (a.atthasdef OR a.attname IN (SELECT "column" FROM gundb.table_sequences(c.oid)))),
               CAST({further} AS text)
          FROM unnest({_array(tables)}) AS given (name)
          JOIN pg_catalog.pg_class c ON c.oid = to_regclass(given.name)
          LEFT JOIN gundb.tracked_table t ON t."table" = c.oid
    """


def read_states(rows: Iterable[Sequence[Any]]) -> dict[str, TableState]:
    return {
        name: TableState(
            frozenset(columns),
            Tracked(sum=summed or [], exclude=excluded or []) if tracked else None,
            has_key_default,
            json.loads(further or "{}"),
        )
        for name, tracked, summed, excluded, columns, has_key_default, further in rows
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
