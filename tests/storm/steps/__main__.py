"""Lives random lives of sites that follow a schema."""

import sys
from collections import Counter
from collections.abc import Sequence

from storm.lives import main
from storm.steps.world import Fault, World


def describe(worlds: Sequence[World]) -> str:
    counts: Counter[str] = sum((world.counts for world in worlds), Counter())
    return ", ".join(f"{count} {what}" for what, count in sorted(counts.items()))


sys.exit(main("steps", World, Fault, describe))
