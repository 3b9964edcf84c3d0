"""Tracks the tables of Django's ordinary models, as ``__tracked__`` and the setting ``GUNDB_TRACK`` declare.

``migrate`` applies the declarations when it ends. It never untracks a table.
"""

from __future__ import annotations

import sys
from collections.abc import Iterator, Mapping
from contextlib import contextmanager
from typing import Any

from django.apps import AppConfig, apps
from django.conf import settings
from django.db import DEFAULT_DB_ALIAS, connections, router, transaction

from gundb import tracked
from gundb.errors import DeclarationError
from gundb.json import from_json, to_json
from gundb.tracked import Tracked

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


def track_tables(using: str = DEFAULT_DB_ALIAS, *, theirs: bool = False) -> Iterator[str]:
    """Tracks the existing tables that are not tracked as declared, and yields their names.

    Outside ``atomic`` each table has a transaction of its own, so its writers do not wait for the other tables.
    """
    connection = connections[using]
    wanted = {
        connection.ops.quote_name(model._meta.db_table): options
        for model, options in declared_models().items()
        if router.allow_migrate_model(using, model._meta.auto_created or model)
    }
    if not wanted or connection.vendor != "postgresql":
        return
    with connection.cursor() as cursor:
        cursor.execute(tracked.CAN_TRACK)
        if not cursor.fetchone()[0]:
            raise tracked.missing_extension(connection.settings_dict["NAME"])
        cursor.execute(tracked.states_query(wanted))
        for name in tracked.outstanding(wanted, tracked.read_states(cursor.fetchall())):
            cursor.execute(tracked.track_statement(name, wanted[name], theirs))
            yield name


def track_after_migrate(sender: AppConfig, using: str, verbosity: int, **signal: Any) -> None:
    """Receives ``post_migrate``, which Django sends once for each app with models, and acts on the first."""
    first = next(app for app in apps.get_app_configs() if app.models_module is not None)
    if sender is first and using in getattr(settings, "GUNDB_DATABASES", [DEFAULT_DB_ALIAS]):
        for name in track_tables(using):
            if verbosity:
                (signal.get("stdout") or sys.stdout).write(f"  Tracked table {name}\n")


def declared_models() -> dict[Any, Tracked]:
    """Returns the models that are declared as tracked, including those of many-to-many tables, with their options."""
    setting = _setting()
    models = [model for model in apps.get_models(include_auto_created=True) if not model._meta.proxy]
    return {model: options for model in models if (options := _options(model, setting)) is not None}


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


def _options(model: Any, setting: Mapping[str, Tracked | None]) -> Tracked | None:
    """Returns the options of the most specific declaration, or None if the model is not tracked."""
    meta = model._meta
    if meta.label_lower in setting:
        options = setting[meta.label_lower]
    elif hasattr(model, "__tracked__"):
        options = tracked.parse(model.__tracked__, f"{meta.label}.__tracked__")
    elif not meta.managed:
        options = None
    elif meta.auto_created:
        options = _options(meta.auto_created, setting) and Tracked()
    elif meta.app_label.lower() in setting:
        options = setting[meta.app_label.lower()]
    else:
        is_session = any(base.__name__ == "AbstractBaseSession" for base in model.__mro__)
        options = None if is_session or tracked.matches(meta.db_table, tracked.LOCAL_TABLES) else setting.get(ALL)
    return options and with_columns(options, model)
