"""Tracks the tables of Django's ordinary models, as ``__tracked__`` and the setting ``GUNDB_TRACK`` declare.

``migrate`` applies the declarations when it ends. It never untracks a table.
"""

from __future__ import annotations

import sys
from collections.abc import Callable, Container, Iterator, Mapping
from contextlib import contextmanager
from typing import Any

from django.apps import AppConfig, apps
from django.conf import settings
from django.db import DEFAULT_DB_ALIAS, connections, router, transaction

from gundb import tracked
from gundb.errors import DeclarationError
from gundb.json import from_json, to_json
from gundb.tracked import Outcome, Tracked

ALL = "*"
SET_CONTEXT = "SELECT set_config('gundb.context', %s, true)"


@contextmanager
def context(using: str = DEFAULT_DB_ALIAS, /, **values: Any) -> Iterator[None]:
    """Runs a block like ``transaction.atomic``, and adds the values to the ``meta`` of its changes to tracked tables.

    Nested blocks add to the values of the outer ones. Also works as a decorator.
    """
    connection = connections[using]
    with transaction.atomic(using):
        if connection.vendor != "postgresql":
            yield
            return
        with connection.cursor() as cursor:
            cursor.execute("SELECT coalesce(current_setting('gundb.context', true), '')")
            (outer,) = cursor.fetchone()
            cursor.execute(SET_CONTEXT, [to_json(from_json(outer or "{}") | values, "context")])
        yield
        # A rollback restores the setting by itself.
        if not connection.needs_rollback:
            with connection.cursor() as cursor:
                cursor.execute(SET_CONTEXT, [outer])


def track_tables(
    using: str = DEFAULT_DB_ALIAS, *, theirs: bool = False, say: Callable[[str], object] = lambda _: None
) -> Iterator[str]:
    """Tracks the existing tables that are not tracked as declared, and yields their names.

    Outside ``atomic`` each table has a transaction of its own, so its writers do not wait for the other tables. ``say``
    gets a line for each table that waits or has warnings. At the end, one error names all tables that are refused.
    """
    connection = connections[using]
    if connection.vendor != "postgresql" or not _wanted(using, frozenset()):
        return
    with connection.cursor() as cursor:

        def rows(statement: str) -> list[Any]:
            cursor.execute(statement)
            return list(cursor.fetchall())

        if rows(tracked.CAN_TRACK) != [(True,)]:
            raise tracked.missing_extension(connection.settings_dict["NAME"])
        metas = [model._meta for model in apps.get_models()]
        columns = {meta.db_table: [str(field.column) for field in meta.concrete_fields] for meta in metas}
        wanted = _wanted(using, {name for (name,) in rows(tracked.local_query(columns))})
        states = tracked.read_states(rows(tracked.states_query(wanted)))
        settled, refused = {}, {}
        for name, options in tracked.migrated(wanted, states).items():
            if not theirs and states[name].satisfies(options):
                settled[name] = options
                continue
            outcome = Outcome(*rows(tracked.track_statement({name: options}, theirs, strict=False))[0])
            if outcome.result == "refused":
                refused[name] = options
                continue
            if outcome.result in ("tracked", "joined"):
                yield name
            if outcome.result != "already" and (note := outcome.note()):
                say(note)
        # The call also tells other sites which tables the migration has dropped.
        if settled and rows(tracked.MAY_TRACK) == [(True,)]:
            rows(tracked.track_statement(settled, strict=False))
        if refused:
            rows(tracked.track_statement(refused, theirs))


def track_after_migrate(sender: AppConfig, using: str, verbosity: int, **signal: Any) -> None:
    """Receives ``post_migrate``, which Django sends once for each app with models, and acts on the first."""

    def say(line: str) -> None:
        if verbosity:
            (signal.get("stdout") or sys.stdout).write(f"  {line}\n")

    first = next(app for app in apps.get_app_configs() if app.models_module is not None)
    if sender is first and using in getattr(settings, "GUNDB_DATABASES", [DEFAULT_DB_ALIAS]):
        for name in track_tables(using, say=say):
            say(f"Tracked table {name}")


def _wanted(using: str, local: Container[str]) -> dict[str, Tracked]:
    """Returns the options of the declared tables of a database, by their quoted names."""
    return {
        connections[using].ops.quote_name(model._meta.db_table): options
        for model, options in declared_models(local).items()
        if router.allow_migrate_model(using, model._meta.auto_created or model)
    }


def declared_models(local: Container[str] = frozenset()) -> dict[Any, Tracked]:
    """Returns the models that are declared as tracked, including those of many-to-many tables, with their options.

    ``local`` has the tables that ``"*"`` leaves out.
    """
    setting = _setting()
    models = [model for model in apps.get_models(include_auto_created=True) if not model._meta.proxy]
    return {model: options for model in models if (options := _options(model, setting, local)) is not None}


def check_labels() -> None:
    """Raises ``DeclarationError`` if ``GUNDB_TRACK`` names something that is not installed."""
    known = {ALL, *(app.label.lower() for app in apps.get_app_configs())}
    models = apps.get_models(include_auto_created=True)
    known |= {model._meta.label_lower for model in models if not model._meta.proxy}
    if unknown := _setting().keys() - known:
        raise DeclarationError(f"GUNDB_TRACK: {min(unknown)!r} is neither an installed app nor a model with a table")


def with_columns(options: Tracked, model: Any) -> Tracked:
    """Replaces the names of a model's fields by those of their columns."""
    columns = {
        name: field.column if field in model._meta.local_concrete_fields else None
        for field in model._meta.concrete_fields
        for name in (field.column, field.name)
    }
    return tracked.with_columns(options, columns, model._meta.label)


def _setting() -> dict[str, Tracked | None]:
    setting = getattr(settings, "GUNDB_TRACK", False)
    if isinstance(setting, bool):
        setting = {ALL: setting}
    if not isinstance(setting, Mapping):
        raise DeclarationError('GUNDB_TRACK is True or a dict, such as {"shop": True, "shop.Basket": False}')
    return {label.lower(): tracked.parse(value, f"GUNDB_TRACK[{label!r}]") for label, value in setting.items()}


def _options(model: Any, setting: Mapping[str, Tracked | None], local: Container[str]) -> Tracked | None:
    """Returns the options of the most specific declaration, or None if the model is not tracked."""
    meta = model._meta
    if meta.label_lower in setting:
        options = setting[meta.label_lower]
    elif hasattr(model, "__tracked__"):
        options = tracked.parse(model.__tracked__, f"{meta.label}.__tracked__")
    elif not meta.managed:
        options = None
    elif meta.auto_created:
        options = _options(meta.auto_created, setting, local) and Tracked()
    elif meta.app_label.lower() in setting:
        options = setting[meta.app_label.lower()]
    else:
        is_session = any(base.__name__ == "AbstractBaseSession" for base in model.__mro__)
        options = None if is_session or meta.db_table in local else setting.get(ALL)
    return options and with_columns(options, model)
