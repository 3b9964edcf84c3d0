"""Shortens a failing life, by leaving out whatever its fault does not need."""

import time
from collections.abc import Callable, Iterator, Sequence
from dataclasses import replace
from functools import partial
from typing import Any, TypeVar

Life = TypeVar("Life")
# Yields lives that are shorter than the given one, all in the same way.
Pass = Callable[[Life], Iterator[Life]]


def without_steps(count: int, life: Any) -> Iterator[Any]:
    for end in range(len(life.steps), 0, -count):
        yield replace(life, steps=life.steps[: max(end - count, 0)] + life.steps[end:])


FEWER_STEPS = tuple(partial(without_steps, count) for count in (8, 4, 2, 1))


def shrink(life: Life, passes: Sequence[Pass[Life]], still_fails: Callable[[Life], bool], seconds: float) -> None:
    """Offers ever shorter lives to `still_fails`, for at most that time."""
    deadline = time.monotonic() + seconds
    tried = [life]
    for shorter in passes:
        # After a success the pass goes on at the same place, of the shorter life.
        place = 0
        while place < len(candidates := list(shorter(life))) and time.monotonic() < deadline:
            candidate = candidates[place]
            if candidate not in tried and still_fails(candidate):
                life = candidate
            else:
                place += 1
            tried.append(candidate)
