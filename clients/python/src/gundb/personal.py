"""Fields with personal data, which ``forget`` removes."""

from __future__ import annotations

import dataclasses
import types
import typing
from collections.abc import Iterable, Iterator
from typing import Annotated, Any, Union

from gundb.schema import hints_of

Path = tuple[str, ...]


class Personal:
    """Marks a field that ``forget`` removes: ``name: Annotated[str, Personal]``."""


def paths_to_keep(events: Iterable[type[Any]], key: str | None) -> list[str]:
    """Returns the paths of the fields that are personal in no event type. If no field is marked, all count as personal.

    The field that supplies the key is personal too. Fields of nested dataclasses count one by one.
    """
    fields = [field for event in events for field in _fields(event, ())]
    personal = [path for path, is_personal in fields if is_personal]
    if not personal:
        return []
    personal += [] if key is None else [(key,)]
    kept = {path for path, _ in fields if not any(_overlap(path, other) for other in personal)}
    return sorted(".".join(f'"{name}"' for name in path) for path in kept)


def _overlap(one: Path, other: Path) -> bool:
    return one[: len(other)] == other[: len(one)]


def _fields(hint: Any, path: Path) -> Iterator[tuple[Path, bool]]:
    """Yields the paths to the values of a type, each with whether it is personal."""
    origin, arguments = typing.get_origin(hint), typing.get_args(hint)
    if origin is Annotated:
        if any(mark is Personal or isinstance(mark, Personal) for mark in arguments[1:]):
            yield path, True
        else:
            yield from _fields(arguments[0], path)
    elif origin in (Union, types.UnionType):
        for inner in arguments:
            if inner is not type(None):
                yield from _fields(inner, path)
    elif isinstance(hint, type) and dataclasses.is_dataclass(hint):
        for name, inner in hints_of(hint).items():
            yield from _fields(inner, (*path, name))
    else:
        # A list or a dict stays as a whole, or not at all.
        yield path, any(is_personal for inner in arguments for _, is_personal in _fields(inner, path))
