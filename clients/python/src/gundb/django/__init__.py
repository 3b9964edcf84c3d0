"""Django models for streams and views. Django reads their tables but never creates, alters or drops them.

    INSTALLED_APPS = [..., "gundb.django"]
    DATABASE_ROUTERS = ["gundb.django.Router"]

The app adds a check that these models are unmanaged, and an ``inspectdb`` that skips gundb's tables. It also tracks
the tables of ordinary models: see ``gundb.django.tracking``.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

from gundb.django.router import Router
from gundb.django.tracking import context

if TYPE_CHECKING:
    from gundb.django.models import StreamModel, ViewModel

__all__ = ["Router", "StreamModel", "ViewModel", "context"]


def __getattr__(name: str) -> Any:
    # Models can be imported only after the apps are loaded.
    if name in ("StreamModel", "ViewModel"):
        from gundb.django import models

        return getattr(models, name)
    raise AttributeError(f"module {__name__!r} has no attribute {name!r}")
