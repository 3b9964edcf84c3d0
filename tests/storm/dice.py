"""Choices that follow from a seed.

Each choice has a label and depends on no other choice. So when a failing life loses a step or a column, the rest of it
stays as it was.
"""

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass
from hashlib import blake2b
from typing import TypeVar

T = TypeVar("T")


def seeds(text: str) -> list[int]:
    """Parses a list such as 1-100,250."""
    ranges = [part.split("-") for part in text.split(",")]
    return [seed for bounds in ranges for seed in range(int(bounds[0]), int(bounds[-1]) + 1)]


@dataclass(frozen=True)
class Dice:
    seed: str

    def part(self, label: object) -> "Dice":
        """Returns dice of their own for a part of the life."""
        return Dice(f"{self.seed}/{label}")

    def below(self, label: object, limit: int) -> int:
        return int.from_bytes(blake2b(f"{self.seed}/{label}".encode(), digest_size=8).digest()) % limit

    def chance(self, label: object, percent: int) -> bool:
        return self.below(label, 100) < percent

    def pick(self, label: object, options: Sequence[T]) -> T:
        return options[self.below(label, len(options))]

    def weighted(self, label: object, weights: Mapping[T, int]) -> T:
        return self.pick(label, [option for option, weight in weights.items() for _ in range(weight)])

    def shuffled(self, label: object, options: Iterable[T]) -> list[T]:
        """Returns the options in an order that the absence of one of them does not change."""
        return sorted(options, key=lambda option: self.below(f"{label}/{option}", 2**32))
