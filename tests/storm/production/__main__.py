"""Lives random lives of a hub in a production server. Fails if any life has a fault."""

import argparse
import shutil
import sys
import textwrap
import time
from collections import Counter
from concurrent.futures import ThreadPoolExecutor
from dataclasses import replace
from pathlib import Path
from tempfile import TemporaryDirectory

import psycopg

from storm.dice import seeds
from storm.production.life import draw_life
from storm.production.machines import USER, Machines
from storm.production.world import Fault, World
from storm.server import CRASH
from storm.verdict import Finding, Verdict


def live(seed: int, home: Path, program: Path) -> tuple[World, Finding | None]:
    """Lives the life of a seed on servers of its own, and prints its finding."""
    life = draw_life(seed)
    finding = None
    with TemporaryDirectory(dir=home) as directory:
        if USER:
            shutil.chown(directory, USER)
        world = World(life, Machines(home / str(life.version), Path(directory)), program)
        try:
            world.run()
        except Finding as found:
            finding = found
        except psycopg.Error as error:
            finding = Finding(Verdict.ERROR, f"{error.sqlstate}: {error}")
        finally:
            waiting = world.waiting() if finding else []
            world.line.close()
            log = world.machines.end() + waiting
    if crashes := [line for line in log if CRASH.search(line) or "assertion" in line]:
        finding = finding or Finding(Verdict.CRASH, "\n".join(crashes))
    if finding:
        lines = [str(replace(life, steps=())), ", ".join(world.story), *log[-15:], "", finding.details]
        text = textwrap.indent("\n".join([*lines, f"To repeat it: tests/storm.sh production --seeds {seed}"]), "    ")
        print(f"seed {seed}: {finding.verdict.value}\n{text}\n", flush=True)
    return world, finding


def main() -> int:
    parser = argparse.ArgumentParser("tests/storm.sh production", description=__doc__)
    parser.add_argument("--seeds", type=seeds, default="1-20", help="such as 7 or 1-100,250; default: %(default)s")
    parser.add_argument("--home", type=Path, required=True, help=argparse.SUPPRESS)
    parser.add_argument("--jobs", type=int, required=True, help=argparse.SUPPRESS)
    parser.add_argument("--program", type=Path, required=True, help=argparse.SUPPRESS)
    arguments = parser.parse_args()
    start = time.monotonic()
    with ThreadPoolExecutor(arguments.jobs) as pool:
        outcomes = list(pool.map(lambda seed: live(seed, arguments.home, arguments.program), arguments.seeds))
    steps = Counter(action for world, _ in outcomes for action in world.story)
    confirmed = sum(len(world.confirmed) for world, _ in outcomes)
    had = f"{confirmed} confirmed events, {steps['failover']} failovers, {steps['rewrite'] + steps['repack']} rewrites"
    print(f"{len(outcomes)} lives in {time.monotonic() - start:.0f} seconds, with {had}")
    counts = Counter(finding.verdict for _, finding in outcomes if finding)
    for verdict in (*Fault, Verdict.STUCK, Verdict.CRASH):
        print(f"{counts[verdict]:6}  {verdict.value}")
    print(f"{counts[Verdict.ERROR]:6}  error")
    return 1 if counts else 0


sys.exit(main())
