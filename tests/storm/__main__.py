"""Lives random lives of an application on real servers, and judges its tracked tables.

Fails if any life has a fault, or if more than 2 % of them, rounded up, end with a difference that gundb.health reports.
"""

import argparse
import math
import sys
import textwrap
import time
from collections import Counter
from concurrent.futures import ThreadPoolExecutor
from dataclasses import replace
from pathlib import Path
from queue import SimpleQueue

from storm.dice import seeds
from storm.server import Server
from storm.tables.life import FEATURES, Life, draw_features, draw_life, used_features
from storm.tables.shrinking import shrink
from storm.tables.world import Equipment, Outcome, live
from storm.verdict import Verdict

REPORTED_PERCENT_MAX = 2


def features(text: str) -> set[str]:
    names = set(filter(None, text.split(",")))
    if unknown := names - FEATURES.keys():
        raise argparse.ArgumentTypeError(f"unknown features: {', '.join(sorted(unknown))}")
    return names


def parse_arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser("tests/storm.sh", description=__doc__, epilog=f"Features: {', '.join(FEATURES)}.")
    option = parser.add_argument
    option("--seeds", type=seeds, default="1-20", help="such as 7 or 1-100,250; default: %(default)s")
    option("--only", type=features, help="features that every life has, and no others")
    option("--without", type=features, default=set(), help="features that no life has")
    option("--retention", action="store_true", help="skip the seeds whose lives have no retention and no cuts")
    option("--shrink", type=float, default=120, help="seconds for shrinking a failing life; default: %(default)s")
    option("--patience", type=float, default=10, help="seconds for workers to end a difference; default: %(default)s")
    option("--home", type=Path, required=True, help=argparse.SUPPRESS)
    option("--jobs", type=int, required=True, help=argparse.SUPPRESS)
    option("--program", type=Path, required=True, help=argparse.SUPPRESS)
    return parser.parse_args()


def features_of(seed: int, arguments: argparse.Namespace) -> set[str]:
    return set(draw_features(seed) if arguments.only is None else arguments.only).difference(arguments.without)


def shrunk(life: Life, outcome: Outcome, equipment: Equipment, seconds: float) -> Outcome:
    """Returns the outcome of the shortest life with the same finding."""
    lives, hasty = list[Life](), replace(equipment, patience=0)

    def still_fails(shorter: Life) -> bool:
        if is_alike := live(shorter, hasty).is_like(outcome):
            lives.append(shorter)
        return is_alike

    # Most runs fail, so they do not wait for the workers at the end. The last ones may have failed only for that.
    shrink(life, still_fails, seconds)
    confirmed = (live(shorter, equipment) for shorter in reversed(lives))
    return next((again for again in confirmed if again.is_like(outcome)), outcome)


def run_seed(seed: int, equipment: Equipment, arguments: argparse.Namespace) -> Outcome:
    """Lives the life of a seed, and prints its finding."""
    life = draw_life(seed, features_of(seed, arguments))
    outcome = live(life, equipment)
    if outcome.finding is None:
        return outcome
    # A reported difference is no fault, so it is shrunk only if its seed was asked for alone.
    is_shrunk = outcome.finding.verdict != Verdict.REPORTED_DIFFERENCE or len(arguments.seeds) == 1
    shown = shrunk(life, outcome, equipment, arguments.shrink) if is_shrunk else Outcome(outcome.finding)
    command = f"tests/storm.sh --seeds {seed}"
    command += f" --only '{','.join(sorted(arguments.only))}'" if arguments.only is not None else ""
    command += f" --without {','.join(sorted(arguments.without))}" if arguments.without else ""
    lines = [*shown.record.story, "", shown.finding.details if shown.finding else "", "", f"To repeat it: {command}"]
    text = textwrap.indent("\n".join(lines).strip(), "    ")
    print(f"seed {seed}: {outcome.finding.verdict.value}\n{text}\n", flush=True)
    return outcome


def summarise(outcomes: list[Outcome], seconds: float) -> bool:
    """Prints the numbers. Returns whether they pass."""
    counts = Counter(outcome.finding.verdict for outcome in outcomes if outcome.finding)
    transactions, commits = (
        sum(one.record.transactions for one in outcomes),
        sum(one.record.commits for one in outcomes),
    )
    cuts, dropped = sum(one.record.cuts for one in outcomes), sum(one.record.dropped for one in outcomes)
    had = f"{transactions} transactions, {commits} committed, {cuts} cuts, {dropped} dropped events"
    print(f"{len(outcomes)} lives in {seconds:.0f} seconds, with {had}")
    if overtaken := sum(one.record.overtaken for one in outcomes):
        print(f"{overtaken} of the transactions had no twin, since the worker gave an order to forget meanwhile")
    for verdict in Verdict:
        print(f"{counts[verdict]:6}  {verdict.value}")
    reported = counts.pop(Verdict.REPORTED_DIFFERENCE, 0)
    return not counts and reported <= math.ceil(len(outcomes) * REPORTED_PERCENT_MAX / 100)


def main() -> int:
    arguments, start = parse_arguments(), time.monotonic()
    if arguments.retention:
        arguments.seeds = [seed for seed in arguments.seeds if "retention" in features_of(seed, arguments)]
    idle = SimpleQueue[Equipment]()
    for job in range(1, arguments.jobs + 1):
        servers = {version: Server(arguments.home / f"{version}-{job}", version) for version in (15, 18)}
        idle.put(Equipment(servers, arguments.program, arguments.patience))

    def run(seed: int) -> Outcome:
        equipment = idle.get()
        try:
            return run_seed(seed, equipment, arguments)
        finally:
            idle.put(equipment)

    outcomes = []
    with ThreadPoolExecutor(arguments.jobs) as pool:
        for outcome in pool.map(run, arguments.seeds):
            outcomes.append(outcome)
            if len(outcomes) % 100 == 0:
                print(f"{len(outcomes)} of {len(arguments.seeds)} lives", flush=True)
    lives = (draw_life(seed, features_of(seed, arguments)) for seed in arguments.seeds)
    if arguments.only is None and (
        unused := FEATURES.keys() - arguments.without - set().union(*map(used_features, lives))
    ):
        print(f"No life had these features: {', '.join(sorted(unused))}.")
    return 0 if summarise(outcomes, time.monotonic() - start) else 1


sys.exit(main())
