"""Lives random lives of a hub and two shops with scopes."""

import sys
from collections.abc import Sequence

from storm.lives import main
from storm.scopes.world import Fault, World


def describe(worlds: Sequence[World]) -> str:
    return ", ".join(
        f"{sum(one.done[action] for one in worlds)} times {action}"
        for action in ("move", "forget", "grant", "restore", "gain", "step", "cut", "relay")
    )


sys.exit(main("scopes", World, Fault, describe))
