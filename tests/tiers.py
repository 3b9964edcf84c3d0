#!/usr/bin/env python3
"""Runs a tier of checks, and prints failures, the time of each part, and the twenty slowest tests.

    tiers.py quick|more|lint [PART ...]      `make test`, `make test-more` and `make lint` call this

A part is a command. Its output goes to target/tiers/TIER/PART.log, and is shown only if it fails. The seconds of each
test go to target/tiers/TIER/times.tsv. A command reports a test as nextest does, by a line `PASS [ 1.234s] NAME` or
`FAIL [ 1.234s] NAME`, or through pytest. A command that reports none counts as one test.
"""

import ctypes
import os
import re
import resource
import signal
import sys
import time
from dataclasses import dataclass
from pathlib import Path

CORES = len(os.sched_getaffinity(0))
# Servers and their clients mostly wait for each other, so two commands run on each core.
SLOTS = 2 * CORES
SLOWEST_SHOWN = 20
FAILURE_LINES_MAX = 400
UNFINISHED_LINES_MAX = 10
PR_SET_CHILD_SUBREAPER = 36

RESULT = re.compile(r" *(PASS|LEAK|FAIL|TIMEOUT|SIG\w+) \[ *([\d.]+)s\] (?:\( *\d+/\d+\) )?(.+?)(?:  .*)?")
PYTEST_PHASE = re.compile(r"([\d.]+)s (?:setup|call|teardown) +(.+)")
PYTEST_FAILURE = re.compile(r"(?:FAILED|ERROR) (\S+::.+?)(?: - .*)?")
PROGRESS = re.compile(r" *(PASS \[|(Compiling|Checking|Downloaded|Executable) )")


@dataclass(frozen=True)
class Part:
    name: str
    command: str
    # A command that runs tests side by side takes several slots.
    slots: int = 1


def storm(kind: str, arguments: str) -> Part:
    return Part(f"storm-{kind}", f"JOBS=1 tests/storm.sh {kind} {arguments}")


def lint(name: str) -> Part:
    return Part(name, f"make lint-{name}")


# The parts start in this order. The part `build` runs alone, and the others only if it succeeds. Where a command stands
# in both tiers, the variable TIER or its arguments divide its tests between them.
TIERS = {
    "quick": [
        Part("build", "make extension-15 program test-programs && tests/python-environment.sh", SLOTS),
        Part("crates", "tests/crates.sh", SLOTS),
        Part("clusters", "tests/clusters.sh", SLOTS),
        Part("lifecycle", "tests/lifecycle.sh 15"),
        Part("python", "tests/python.sh"),
        Part("sql", "LEVELS=read-committed tests/regress.sh 15", CORES),
        Part("readme", "target/venv-python/bin/python -B -m pytest -q -p no:cacheprovider tests/try.py"),
    ],
    "more": [
        Part("build", "make extensions program test-programs && tests/python-environment.sh", SLOTS),
        Part("clusters", "tests/clusters.sh", SLOTS),
        Part("documents", "tests/docs.sh"),
        Part("load", "tests/load.sh"),
        storm("tables", "--seeds 1-3,16,18,22,90,226,335 --shrink 20"),
        storm("fleet", "--seeds 15340,2018,2071,2094,3080 --shrink 20"),
        storm("scopes", "--seeds 1-3,27,90043,90387,93496"),
        storm("production", "--seeds 1-4"),
        storm("years", "--seeds 167 --steps 3 --shrink 20"),
        storm("everything", "--seeds 710042,720011"),
        storm("numbers", "--seeds 1-3,1082"),
        storm("steps", "--seeds 3,20044"),
        Part("lifecycle", "tests/lifecycle.sh 18"),
        Part("sql-18", "JOBS=1 LEVELS=read-committed tests/regress.sh 18"),
        Part("sql-serializable", "JOBS=1 LEVELS=serializable tests/regress.sh 15"),
        Part("demo", "tests/demo.sh"),
        Part(
            "console",
            "tests/console.sh -k '(mouse-edge and conflicts) or (mouse-15 and forgotten) or (plain-18 and parked)'",
        ),
        Part("rust-documents", "cargo test --doc --workspace"),
    ],
    "lint": [
        *map(lint, ["format", "size", "circles", "comments", "lets", "tests", "shell", "python", "workflows", "sql"]),
        *map(lint, ["dependencies", "clippy", "core", "library"]),
    ],
}


@dataclass
class Test:
    name: str
    seconds: float = 0
    has_passed: bool = True


@dataclass(frozen=True)
class Job:
    part: Part
    log: Path
    started: float


def reported_tests(lines: list[str]) -> list[Test]:
    """Returns the tests in the output of a part. nextest repeats each failure at the end."""
    tests: dict[str, Test] = {}
    for line in lines:
        if found := RESULT.fullmatch(line):
            test = tests.setdefault(found[3], Test(found[3]))
            test.seconds = float(found[2])
            test.has_passed &= found[1] in ("PASS", "LEAK")
        elif found := PYTEST_PHASE.fullmatch(line):
            tests.setdefault(found[2], Test(found[2])).seconds += float(found[1])
        elif found := PYTEST_FAILURE.fullmatch(line):
            tests.setdefault(found[1], Test(found[1])).has_passed = False
    return list(tests.values())


def start(part: Part, tier: str, directory: Path) -> tuple[int, Job]:
    """Starts a part, and returns its process id."""
    log = directory / f"{part.name}.log"
    # Without MAKEFLAGS, neither make nor cargo looks for the jobserver of a `make -j`.
    environment = os.environ | {"TIER": tier, "MAKEFLAGS": "", "PYTEST_ADDOPTS": "--durations=0 --durations-min=0"}
    files = [
        (os.POSIX_SPAWN_OPEN, 0, os.devnull, os.O_RDONLY, 0),
        (os.POSIX_SPAWN_OPEN, 1, log, os.O_WRONLY | os.O_CREAT | os.O_TRUNC | os.O_APPEND, 0o644),
        (os.POSIX_SPAWN_DUP2, 1, 2),
    ]
    # Python ignores these signals, and a child would inherit that.
    defaults = [signal.SIGPIPE, signal.SIGXFSZ]
    pid = os.posix_spawnp("bash", ["bash", "-c", part.command], environment, file_actions=files, setsigdef=defaults)
    return pid, Job(part, log, time.monotonic())


def finish(job: Job, tier: str, has_passed: bool) -> list[Test]:
    """Prints the outcome of a part, and returns its tests."""
    seconds = time.monotonic() - job.started
    lines = job.log.read_text(errors="replace").splitlines()
    tests = reported_tests(lines)
    # A part can also fail outside of its tests, as when a server crashes.
    if all(test.has_passed for test in tests) and not (has_passed and (tests or job.part.name == "build")):
        tests.append(Test(job.part.name, seconds, has_passed))
    has_passed = all(test.has_passed for test in tests)
    if has_passed:
        shown = [line for line in lines if line.startswith("skipped: ")]
    else:
        shown = [line for line in lines if not (PROGRESS.match(line) or PYTEST_PHASE.fullmatch(line))]
        shown = shown[-FAILURE_LINES_MAX:]
        shown += [f"The whole output: {job.log}", f"To repeat it: tests/tiers.py {tier} {job.part.name}"]
    count = f"{len(tests)} tests" if len(tests) > 1 else ""
    print(f"{job.part.name:18} {'ok' if has_passed else 'FAILED':6} {seconds:5.0f} s {count:>12}".rstrip())
    print("".join(f"    {line}\n" for line in shown), end="", flush=True)
    return tests


def run(parts: list[Part], tier: str, directory: Path) -> list[Test]:
    """Runs parts side by side as slots become free, and returns their tests."""
    waiting = list(parts)
    running: dict[int, Job] = {}
    tests: list[Test] = []
    try:
        while waiting or running:
            while waiting and waiting[0].slots + sum(job.part.slots for job in running.values()) <= SLOTS:
                pid, job = start(waiting.pop(0), tier, directory)
                running[pid] = job
                if job.part.name == "build":
                    print(f"Building; the first time takes some minutes. The output goes to {job.log}.", flush=True)
            pid, status = os.wait()
            if ended := running.pop(pid, None):
                tests += finish(ended, tier, status == 0)
                if status != 0 and ended.part.name == "build":
                    break
    except KeyboardInterrupt:
        show_unfinished(running)
        sys.exit(130)
    return tests


def show_unfinished(running: dict[int, Job]) -> None:
    """Shows how far the running parts have come, in case one hangs."""
    for job in running.values():
        print(f"\n{job.part.name} was still running. The end of {job.log}:")
        print(*job.log.read_text(errors="replace").splitlines()[-UNFINISHED_LINES_MAX:], sep="\n", flush=True)


def summarize(tests: list[Test], tier: str, directory: Path, seconds: float) -> None:
    tests = sorted(tests, key=lambda test: -test.seconds)
    times = directory / "times.tsv"
    times.write_text("".join(f"{test.seconds:.3f}\t{test.name}\n" for test in tests))
    if tier != "lint":
        print(f"\nThe slowest tests ({times} has all):")
        print("".join(f"{test.seconds:7.1f} s  {test.name}\n" for test in tests[:SLOWEST_SHOWN]))
    failed = [test for test in tests if not test.has_passed]
    print("".join(f"FAILED: {test.name}\n" for test in failed), end="")
    usage = resource.getrusage(resource.RUSAGE_CHILDREN)
    print(f"{seconds / 60:.1f} minutes, {(usage.ru_utime + usage.ru_stime) / 60:.1f} minutes of processor time")
    print(f"{tier}: {len(tests) - len(failed)} passed, {len(failed)} failed")


def main(tier: str = "", *names: str) -> int:
    if tier not in TIERS:
        sys.exit(__doc__)
    for name in names:
        if not any(part.name.startswith(name) for part in TIERS[tier]):
            sys.exit(f"unknown part {name}; the tier {tier} has: {' '.join(part.name for part in TIERS[tier])}")
    parts = [part for part in TIERS[tier] if not names or part.name.startswith(("build", *names))]
    os.chdir(Path(__file__).resolve().parent.parent)
    directory = Path("target/tiers", tier)
    directory.mkdir(parents=True, exist_ok=True)
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    # A server leaves its parent when it starts. It becomes a child of this process, so that its processor time counts.
    ctypes.CDLL(None).prctl(PR_SET_CHILD_SUBREAPER, 1, 0, 0, 0)
    started = time.monotonic()
    tests = run(parts, tier, directory)
    summarize(tests, tier, directory, time.monotonic() - started)
    return 0 if all(test.has_passed for test in tests) else 1


if __name__ == "__main__":
    sys.exit(main(*sys.argv[1:]))
