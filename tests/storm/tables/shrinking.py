"""Shortens a failing life, by leaving out whatever its fault does not need."""

import time
from collections.abc import Callable, Iterator
from dataclasses import replace
from functools import partial
from typing import TypeVar

from storm.application import TABLES
from storm.tables.life import SITES, Life
from storm.writes import Statement

T = TypeVar("T")


def shrink(life: Life, still_fails: Callable[[Life], bool], seconds: float) -> None:
    """Offers ever shorter lives to `still_fails`, for at most that time. The boldest cuts come first."""
    deadline = time.monotonic() + seconds
    eights, fours, twos, ones = (partial(without_steps, count) for count in (8, 4, 2, 1))
    passes: list[Callable[[Life], Iterator[Life]]] = [without_kinds, without_migrations, eights, fours, twos, ones]
    passes += [without_statements, plainer, without_migrations, ones]
    tried = {life}
    for shorter in passes:
        # After a success the pass goes on at the same place, of the shorter life.
        place = 0
        while place < len(candidates := list(shorter(life))) and time.monotonic() < deadline:
            candidate = candidates[place]
            if candidate not in tried and still_fails(candidate):
                life = candidate
            else:
                place += 1
            tried.add(candidate)


def shrink_steps(steps: tuple[T, ...], still_fails: Callable[[tuple[T, ...]], bool], seconds: float) -> None:
    """Does the same for a life of any kind, of which only steps can be left out."""
    deadline = time.monotonic() + seconds
    for count in (8, 4, 2, 1):
        for end in range(len(steps), 0, -count):
            shorter = steps[: max(end - count, 0)] + steps[end:]
            if time.monotonic() < deadline and still_fails(shorter):
                steps = shorter


def without_kinds(life: Life) -> Iterator[Life]:
    """Yields the life without all migrations, all writes to a table, a site that joins, or a costly kind of step."""
    yield replace(life, migrations=())
    for table in TABLES:
        steps = [replace(step, statements=apart_from(table, step.statements)) for step in life.steps]
        yield replace(life, steps=tuple(step for step in steps if step.statements or step.action != "write"))
    for site in reversed(SITES[1:]):
        yield replace(life, steps=tuple(step for step in life.steps if step.site != site))
    for actions in (("write",), ("back_up", "restore"), ("edge",), ("live",), ("retain",), ("cut",)):
        yield replace(life, steps=tuple(step for step in life.steps if step.action not in actions))


def apart_from(table: str, statements: tuple[Statement, ...]) -> tuple[Statement, ...]:
    return tuple(statement for statement in statements if statement.table != table)


def without_steps(count: int, life: Life) -> Iterator[Life]:
    for end in range(len(life.steps), 0, -count):
        yield replace(life, steps=life.steps[: max(end - count, 0)] + life.steps[end:])


def without_migrations(life: Life) -> Iterator[Life]:
    for migration in reversed(life.migrations):
        yield replace(life, migrations=tuple(other for other in life.migrations if other != migration))


def without_statements(life: Life) -> Iterator[Life]:
    for at, step in enumerate(life.steps):
        for place in range(len(step.statements)) if len(step.statements) > 1 else ():
            fewer = replace(step, statements=step.statements[:place] + step.statements[place + 1 :])
            yield replace(life, steps=(*life.steps[:at], fewer, *life.steps[at + 1 :]))


def plainer(life: Life) -> Iterator[Life]:
    yield replace(life, on_18=frozenset())
    yield replace(life, is_owner_superuser=True)
