"""The app: its label is gundb, and it has no tables."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Any

from django.apps import AppConfig, apps
from django.core import checks
from django.db.models.signals import post_migrate

from gundb.django.tracking import check_labels, declared_models, track_after_migrate
from gundb.errors import DeclarationError


class GundbConfig(AppConfig):
    name = "gundb.django"
    label = "gundb"
    verbose_name = "gundb"

    def __init__(self, *arguments: Any) -> None:
        super().__init__(*arguments)
        # Connect before any app's ready(). A new site then gets its peer's content types and permissions before Django
        # would create them again, under other keys.
        post_migrate.connect(track_after_migrate)

    def ready(self) -> None:
        checks.register(check_unmanaged, checks.Tags.models)
        checks.register(check_tracked, checks.Tags.models)


def check_tracked(app_configs: Sequence[AppConfig] | None, **_: Any) -> list[checks.CheckMessage]:
    """Checks ``GUNDB_TRACK`` and each model's ``__tracked__``."""
    try:
        check_labels()
        declared_models()
    except DeclarationError as error:
        return [checks.Error(str(error), id="gundb.E002")]
    return []


def check_unmanaged(app_configs: Sequence[AppConfig] | None, **_: Any) -> list[checks.CheckMessage]:
    """Checks that stream and view models are unmanaged."""
    from gundb.django.models import ReadOnlyModel

    within = apps.get_app_configs() if app_configs is None else app_configs
    return [
        checks.Error(
            f"{model.__name__} belongs to gundb, but Django would create and drop its table.",
            hint="Derive its Meta from StreamModel.Meta or ViewModel.Meta, or set managed = False.",
            obj=model,
            id="gundb.E001",
        )
        for app in within
        for model in app.get_models()
        if issubclass(model, ReadOnlyModel) and model._meta.managed
    ]
