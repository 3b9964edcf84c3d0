"""Runs lives whose sites are databases of two servers, and which are not shrunk."""

import argparse
import textwrap
import time
from collections import Counter
from collections.abc import Callable, Iterable, Mapping, Sequence
from concurrent.futures import ThreadPoolExecutor
from enum import Enum
from pathlib import Path
from typing import Protocol, TypeVar

import psycopg

from storm.dice import seeds
from storm.server import CRASH, Server
from storm.site import Record, Site
from storm.verdict import Finding, Verdict

NAMES = ("a", "b", "c")


class Life(Protocol):
    sites: dict[str, Site]
    record: Record

    def run(self) -> None: ...


World = TypeVar("World", bound=Life)


def live(kind: str, seed: int, world: World, servers: Mapping[int, Server]) -> tuple[World, Finding | None]:
    """Lives a life in new databases, and prints its finding."""
    finding, log = None, []
    try:
        world.run()
    except Finding as found:
        finding = found
    except psycopg.Error as error:
        finding = Finding(Verdict.ERROR, f"{error.sqlstate}: {error}")
    for site in world.sites.values():
        if finding and not site.admin.connection.closed:
            log += site.admin.ask("SELECT current_database() || ': ' || message FROM gundb.table_problems()")
        site.close()
    for server in servers.values():
        server.clear(NAMES)
        if crashes := [line for line in server.new_log_lines() if CRASH.search(line) or "assertion" in line]:
            finding = Finding(Verdict.CRASH, "\n".join(crashes))
    if finding:
        lines = [*world.record.story, *log, "", finding.details, f"To repeat it: tests/storm.sh {kind} --seeds {seed}"]
        text = textwrap.indent("\n".join(lines), "    ")
        print(f"seed {seed}: {finding.verdict.value}\n{text}\n", flush=True)
    return world, finding


def main(
    kind: str,
    create: Callable[[int, Mapping[int, Server], Path], World],
    faults: Iterable[Enum],
    describe: Callable[[Sequence[World]], str],
) -> int:
    parser = argparse.ArgumentParser(f"tests/storm.sh {kind}", description="Fails if any life has a fault.")
    parser.add_argument("--seeds", type=seeds, default="1-20", help="such as 7 or 1-100,250; default: %(default)s")
    parser.add_argument("--home", type=Path, required=True, help=argparse.SUPPRESS)
    parser.add_argument("--jobs", type=int, required=True, help=argparse.SUPPRESS)
    parser.add_argument("--program", type=Path, help=argparse.SUPPRESS)
    arguments = parser.parse_args()
    start, left = time.monotonic(), iter(arguments.seeds)

    def work(job: int) -> list[tuple[World, Finding | None]]:
        servers = {version: Server(arguments.home / f"{version}-{job + 1}", version) for version in (15, 18)}
        return [live(kind, seed, create(seed, servers, arguments.program), servers) for seed in left]

    with ThreadPoolExecutor(arguments.jobs) as pool:
        outcomes = [outcome for some in pool.map(work, range(arguments.jobs)) for outcome in some]
    had = describe([world for world, _ in outcomes])
    print(f"{len(outcomes)} lives in {time.monotonic() - start:.0f} seconds, with {had}")
    counts = Counter(finding.verdict for _, finding in outcomes if finding)
    for verdict in (*faults, Verdict.FALSE_ALARM, Verdict.SILENT_DIFFERENCE, Verdict.STUCK, Verdict.CRASH):
        print(f"{counts[verdict]:6}  {verdict.value}")
    print(f"{counts[Verdict.ERROR]:6}  error")
    return 1 if counts else 0
