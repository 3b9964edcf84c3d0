"""Lives random lives of sites with interleaved keys, series, homes and overlaps."""

import sys
from collections.abc import Sequence

from storm.lives import main
from storm.numbers.world import Fault, World


def describe(worlds: Sequence[World]) -> str:
    had = f"{sum(len(one.acts) for one in worlds)} documents, {sum(one.planted for one in worlds)} rows with overlaps"
    return f"{had}, {sum(bool(one.backup) for one in worlds)} restores"


sys.exit(main("numbers", lambda seed, servers, _: World(seed, servers), Fault, describe))
