"""Lives random lives over months of faked time. Fails if an event goes too early, or a site misjudges its state."""

import argparse
import shutil
import sys
import textwrap
import time
from collections import Counter
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass, field, replace
from enum import Enum
from pathlib import Path
from tempfile import TemporaryDirectory

import psycopg

from storm.dice import Dice, seeds
from storm.production.machines import USER
from storm.server import CRASH
from storm.tables.shrinking import shrink_steps
from storm.verdict import Finding, Verdict
from storm.years.ledger import Breach
from storm.years.life import DAY, OCCASIONAL, STEPS, Life, draw_life
from storm.years.sites import PLANTS, Setup
from storm.years.world import World

LABELS: dict[Enum, str] = {Verdict.ERROR: "command that failed"}


@dataclass
class Outcome:
    story: list[str] = field(default_factory=list)
    finding: Finding | None = None
    counts: Counter[str] = field(default_factory=Counter)


def parse_arguments() -> argparse.Namespace:
    plants = " ".join(f"{name}: {effect}." for name, effect in PLANTS.items())
    parser = argparse.ArgumentParser("tests/storm.sh years", description=__doc__, epilog=f"Planted faults. {plants}")
    option = parser.add_argument
    option("--seeds", type=seeds, default="1-20", help="such as 7 or 1-100,250; default: %(default)s")
    option("--only", nargs="*", choices=OCCASIONAL, help="actions that every life has, and no others but trade")
    option("--steps", type=int, default=STEPS, help="drawn steps of a life; default: %(default)s")
    option("--plant", choices=PLANTS, help="a fault to plant; the run then succeeds only if a life finds a fault")
    option("--shrink", type=float, default=120, help="seconds for shrinking a failing life; default: %(default)s")
    option("--home", type=Path, required=True, help=argparse.SUPPRESS)
    option("--jobs", type=int, required=True, help=argparse.SUPPRESS)
    option("--program", type=Path, required=True, help=argparse.SUPPRESS)
    return parser.parse_args()


def live(life: Life, arguments: argparse.Namespace) -> Outcome:
    outcome = Outcome()
    with TemporaryDirectory(dir=arguments.home) as directory:
        if USER:
            shutil.chown(directory, USER)
        setup = Setup(arguments.home, Path(directory), arguments.program, arguments.plant, outcome.story.append)
        world = World(life, setup)
        try:
            world.run()
        except Finding as finding:
            outcome.finding = finding
        except psycopg.Error as error:
            outcome.finding = Finding(Verdict.ERROR, str(error), error.sqlstate or "")
        finally:
            log = [line for site in world.databases if site.data.exists() for line in site.machines.end()]
    if crashes := [line for line in log if CRASH.search(line)]:
        outcome.finding = Finding(Verdict.CRASH, "\n".join(crashes))
    outcome.counts.update(days=world.ledger.now // DAY, sales=len(world.ledger.writers), drops=world.ledger.dropped)
    outcome.counts.update(world.counts)
    return outcome


def run_seed(seed: int, arguments: argparse.Namespace) -> Outcome:
    life = draw_life(seed, arguments.only, arguments.steps)
    outcome = shown = live(life, arguments)
    if finding := outcome.finding:

        def still_fails(steps: tuple[tuple[str, Dice], ...]) -> bool:
            nonlocal shown
            again = live(replace(life, steps=steps), arguments)
            if again.finding and (again.finding.verdict, again.finding.cause) == (finding.verdict, finding.cause):
                shown = again
            return shown is again

        shrink_steps(life.steps, still_fails, 0 if arguments.plant else arguments.shrink)
        text = textwrap.indent("\n".join([*([] if arguments.plant else shown.story), str(shown.finding)]), "    ")
        print(f"seed {seed}: {LABELS.get(finding.verdict, finding.verdict.value)}\n{text}\n", flush=True)
    return outcome


def main() -> int:
    arguments, start = parse_arguments(), time.monotonic()
    with ThreadPoolExecutor(arguments.jobs) as pool:
        outcomes = list(pool.map(lambda seed: run_seed(seed, arguments), arguments.seeds))
    counts = sum((outcome.counts for outcome in outcomes), Counter[str]())
    had = ", ".join(f"{what} {count}" for what, count in counts.items())
    print(f"{len(outcomes)} lives in {time.monotonic() - start:.0f} seconds, with {had}")
    found = Counter(outcome.finding.verdict for outcome in outcomes if outcome.finding)
    for verdict in (*Breach, Verdict.STUCK, Verdict.CRASH, Verdict.ERROR):
        print(f"{found[verdict]:6}  {LABELS.get(verdict, verdict.value)}")
    return int(not any(found[breach] for breach in Breach) if arguments.plant else bool(found))


sys.exit(main())
