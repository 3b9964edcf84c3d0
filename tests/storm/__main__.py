"""The driver of all kinds of life. It prints a line for each life, a report for each finding, and a summary.

Programs read the lines that begin with PASS or FAIL. Only the exit status says whether the run as a whole has passed.
"""

import argparse
import re
import shlex
import shutil
import sys
import textwrap
import time
import traceback
from collections import Counter
from collections.abc import Iterator, Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from dataclasses import dataclass, fields, replace
from pathlib import Path
from queue import SimpleQueue
from tempfile import TemporaryDirectory
from threading import Lock
from typing import Any

import psycopg

from storm.dice import seeds
from storm.everything.world import EverythingWorld
from storm.fleet.world import FleetWorld
from storm.numbers.world import NumbersWorld
from storm.production.machines import USER
from storm.production.world import ProductionWorld
from storm.scopes.world import ScopesWorld
from storm.server import Server, run_program
from storm.shrinking import shrink
from storm.steps.world import StepsWorld
from storm.tables.world import TablesWorld
from storm.verdict import Finding, Verdict
from storm.world import Equipment, Options, World
from storm.years.sites import PLANTS
from storm.years.world import YearsWorld

Kind = type[World[Any]]

KINDS: dict[str, Kind] = {
    "tables": TablesWorld,
    "numbers": NumbersWorld,
    "steps": StepsWorld,
    "scopes": ScopesWorld,
    "fleet": FleetWorld,
    "production": ProductionWorld,
    "years": YearsWorld,
    "everything": EverythingWorld,
}
SHRINK_SECONDS = 120
REMAINS = Path("target/storm")
CRASH = re.compile(r"terminated by (signal|exception)|PANIC|TRAP|panicked|assertion")
COMMON_VERDICTS = (Verdict.ERROR, Verdict.STUCK, Verdict.CRASH, Verdict.EXCEPTION)


@dataclass(frozen=True)
class Outcome:
    world: World[Any]
    finding: Finding | None

    def is_like(self, finding: Finding) -> bool:
        return bool(self.finding and (self.finding.verdict, self.finding.cause) == (finding.verdict, finding.cause))


def parse_arguments(name: str, kind: Kind, words: Sequence[str]) -> tuple[argparse.Namespace, Options]:
    def features(text: str) -> set[str]:
        names = set(filter(None, text.split(",")))
        if unknown := names.difference(kind.features):
            raise argparse.ArgumentTypeError(f"unknown features: {', '.join(sorted(unknown))}")
        return names

    def option(flag: str, **settings: Any) -> None:
        if flag.removeprefix("--") in kind.supported:
            parser.add_argument(flag, default=argparse.SUPPRESS, **settings)

    epilog = f"Features: {', '.join(kind.features)}." if kind.features else None
    plants = "; ".join(f"{plant}: {effect}" for plant, effect in PLANTS.items())
    parser = argparse.ArgumentParser(f"tests/storm.sh {name}", description=kind.__doc__, epilog=epilog)
    parser.add_argument("--seeds", type=seeds, default="1-20", help="such as 7 or 1-100,250; default: %(default)s")
    option("--only", type=features, nargs="*", help="features that every life has, and no others")
    option("--without", type=features, nargs="+", help="features that no life has")
    option("--retention", action="store_true", help="skip the seeds whose lives have no retention and no cuts")
    option("--steps", type=int, help="drawn steps of a life")
    option("--plant", choices=PLANTS, help=f"a fault to plant; the run then passes only if a life finds it. {plants}")
    option("--shrink", type=float, help=f"seconds for shrinking a failing life; default: {SHRINK_SECONDS}")
    option("--patience", type=float, help=f"seconds for workers to end a difference; default: {Options.patience}")
    option("--old", choices=("one", "all"), help="the sites that run the last release; by default none")
    for flag, parse in (("--home", Path), ("--jobs", int), ("--program", Path)):
        parser.add_argument(flag, type=parse, required=True, help=argparse.SUPPRESS)

    arguments, others = parser.parse_known_args(words, argparse.Namespace(retention=False, shrink=SHRINK_SECONDS))
    if others:
        parser.error(f"the kind {name} does not support {' '.join(others)}")
    given = {field.name: getattr(arguments, field.name) for field in fields(Options) if field.name in arguments}
    given |= {key: frozenset().union(*value) for key, value in given.items() if isinstance(value, list)}
    return arguments, Options(**given)


def command_that_repeats(name: str, seed: int, options: Options) -> str:
    words = ["tests/storm.sh", name, "--seeds", str(seed)]
    for field in fields(options):
        if (value := getattr(options, field.name)) != field.default:
            words += [f"--{field.name}", ",".join(sorted(value)) if isinstance(value, frozenset) else str(value)]
    return shlex.join(words)


def find_fault(world: World[Any]) -> Finding | None:
    try:
        world.run()
    except Finding as finding:
        return finding
    except psycopg.Error as error:
        return Finding(Verdict.ERROR, f"{error.sqlstate}: {error}", error.sqlstate or "")
    except Exception as error:
        return Finding(Verdict.EXCEPTION, traceback.format_exc(), type(error).__name__)
    return None


def live(kind: Kind, life: object, equipment: Equipment, remains: Path | None = None) -> Outcome:
    """Lives a life, and leaves the servers ready for the next. A crash outweighs any other finding.

    If the life fails, its directory is copied to `remains`.
    """
    with TemporaryDirectory(dir=equipment.home) as directory:
        if USER:
            shutil.chown(directory, USER)
        world = kind(life, equipment, Path(directory))
        try:
            if finding := find_fault(world):
                with suppress(psycopg.Error):
                    world.story.extend(world.explain())
        finally:
            log = world.end()
        for server in equipment.servers.values():
            server.clear()
            log += server.new_log_lines()
        if crashes := [line for line in log if CRASH.search(line)]:
            finding = Finding(Verdict.CRASH, "\n".join([*crashes, finding.details] if finding else crashes))
        if finding and remains:
            shutil.rmtree(remains, ignore_errors=True)
            remains.parent.mkdir(parents=True, exist_ok=True)
            run_program(["cp", "-a", directory, str(remains)])
    return Outcome(world, finding)


def shrunk(world: World[Any], finding: Finding, seconds: float) -> Outcome:
    """Returns the outcome of the shortest life with the same finding that is found in time."""
    kind, equipment = type(world), world.equipment
    # Most of the shorter lives fail, so they do not wait for the workers at the end.
    hasty = replace(equipment, options=replace(equipment.options, patience=0))
    failures: list[Outcome] = []

    def still_fails(life: object) -> bool:
        if is_alike := (outcome := live(kind, life, hasty)).is_like(finding):
            failures.append(outcome)
        return is_alike

    shrink(world.life, kind.shrinking, still_fails, seconds)
    shortest_first: Iterator[Outcome] = reversed(failures)
    if "patience" in kind.supported:
        # The last ones may have failed only for the haste.
        shortest_first = (live(kind, failure.world.life, equipment) for failure in reversed(failures))
    return next((outcome for outcome in shortest_first if outcome.is_like(finding)), Outcome(world, finding))


class Storm:
    """One run: the lives of some seeds, all of one kind."""

    def __init__(self, name: str, words: Sequence[str]) -> None:
        self.name = name
        self.kind = KINDS[name]
        self.arguments, self.options = parse_arguments(name, self.kind, words)
        drawn = ((seed, self.kind.draw(seed, self.options)) for seed in self.arguments.seeds)
        self.lives = [(seed, life) for seed, life in drawn if not self.arguments.retention or life.has_retention]
        self.idle = SimpleQueue[Equipment]()
        self.output = Lock()

    def run(self) -> bool:
        start, jobs = time.monotonic(), range(1, min(self.arguments.jobs, len(self.lives)) + 1)
        with ThreadPoolExecutor(self.arguments.jobs) as pool:
            for equipment in pool.map(self.equip, jobs):
                self.idle.put(equipment)
            outcomes = list(pool.map(lambda drawn: self.run_seed(*drawn), self.lives))
        self.summarise(outcomes, time.monotonic() - start)
        return self.passes(outcomes)

    def equip(self, job: int) -> Equipment:
        home, template = self.arguments.home, self.kind.template
        servers = {}
        if template is not None:
            servers = {version: Server(home / f"{version}-{job}", version, template) for version in (15, 18)}
        return Equipment(home, self.arguments.program, servers, self.options)

    def passes(self, outcomes: Sequence[Outcome]) -> bool:
        found = [outcome.finding.verdict for outcome in outcomes if outcome.finding]
        return self.kind.passes(found, len(outcomes), self.options)

    def remains(self, seed: int) -> Path | None:
        """Returns where a failed life leaves its own servers. They may be the only evidence, if it does not repeat."""
        return None if self.kind.template is not None or self.options.plant else REMAINS / f"{self.name}-{seed}"

    def run_seed(self, seed: int, life: object) -> Outcome:
        equipment = self.idle.get()
        try:
            start = time.monotonic()
            outcome = live(self.kind, life, equipment, self.remains(seed))
            word = "PASS" if self.passes([outcome]) else "FAIL"
            remark = f"  {outcome.finding.verdict.value}" if outcome.finding else ""
            self.print(f"{word} [{time.monotonic() - start:8.3f}s] storm {self.name} seed {seed}{remark}")
            if outcome.finding:
                self.report(seed, outcome, outcome.finding)
            return outcome
        finally:
            self.idle.put(equipment)

    def report(self, seed: int, outcome: Outcome, finding: Finding) -> None:
        # A planted fault needs no story. A finding that is no fault gets one only if its seed was asked for alone.
        is_brief = self.options.plant or (self.passes([outcome]) and len(self.lives) > 1)
        if not is_brief and "shrink" in self.kind.supported:
            outcome = shrunk(outcome.world, finding, self.arguments.shrink)
        lines = [] if is_brief else [*outcome.world.story, ""]
        lines += [str(outcome.finding), "", f"To repeat it: {command_that_repeats(self.name, seed, self.options)}"]
        if remains := self.remains(seed):
            lines.append(f"The files and the log of its servers, before any shrinking: {remains}")
        text = textwrap.indent("\n".join(lines), "    ")
        self.print(f"seed {seed}: {finding.verdict.value}\n{text}\n")

    def summarise(self, outcomes: Sequence[Outcome], seconds: float) -> None:
        unused = self.kind.unused_features(life for _, life in self.lives) - self.options.without
        if unused and self.options.only is None:
            self.print(f"No life had these features: {', '.join(sorted(unused))}.")
        counts = Counter[str]()
        for outcome in outcomes:
            counts.update(outcome.world.counts)
        had = ", ".join(f"{what} {count}" for what, count in sorted(counts.items()))
        self.print(f"{len(outcomes)} lives in {seconds:.0f} seconds, with {had or 'nothing to count'}")
        found = Counter(outcome.finding.verdict for outcome in outcomes if outcome.finding)
        for verdict in dict.fromkeys((*self.kind.verdicts, *COMMON_VERDICTS, *found)):
            self.print(f"{found[verdict]:6}  {verdict.value}")

    def print(self, text: str) -> None:
        with self.output:
            print(text, flush=True)


if __name__ == "__main__":
    sys.exit(0 if Storm(sys.argv[1], sys.argv[2:]).run() else 1)
