"""Bad lines, busy rows, old rows and many tables, on real servers."""

import argparse
import sys
import time
from pathlib import Path

from load import bulk, large, lines, locks, orphans, rows, steps, tables, tpcb
from load.bench import Bench, Scenario

TESTS: dict[str, Scenario] = {
    "lines": lines.breaking,
    "standstill": lines.standstill,
    "leftovers": lines.leftovers,
    "gather": lines.gathering,
    "locks": locks.busy_rows,
    "whole": tpcb.whole_transactions,
    "rows": rows.old_and_large,
    "orphans": orphans.in_a_large_table,
    "rules": orphans.declared_rules,
    "plans": tables.kept_plans,
    "migration": tables.one_migration,
    "steps": steps.many_steps,
    "health": tables.health_aside,
    "first": large.first_rows,
    "large": large.tracked_and_joined,
}
BENCHMARKS: dict[str, Scenario] = {
    "tpcb": tpcb.beside_rivals,
    "tables": tables.many,
    "chores": tables.chores,
    "catchup": bulk.catching_up,
    "appends": bulk.many_streams,
    "memory": bulk.memory,
    "rest": tables.at_rest,
}


def main() -> int:
    scenarios = TESTS | BENCHMARKS
    parser = argparse.ArgumentParser("tests/load.sh", description=__doc__)
    parser.add_argument("names", nargs="*", metavar="SCENARIO", help=", ".join(scenarios))
    parser.add_argument("--full", action="store_true", help="run at full size, and only print missed targets")
    parser.add_argument("--home", type=Path, required=True, help=argparse.SUPPRESS)
    parser.add_argument("--program", type=Path, required=True, help=argparse.SUPPRESS)
    arguments = parser.parse_args()
    if unknown := set(arguments.names).difference(scenarios):
        parser.error(f"unknown scenario: {', '.join(sorted(unknown))}")
    bench = Bench(arguments.home, arguments.program.resolve(), arguments.full)
    failed = 0
    print("| | figure | target | |\n|---|--:|--:|---|")
    for name in arguments.names or (scenarios if arguments.full else TESTS):
        started = time.monotonic()
        outcome = "PASS"
        for figure in scenarios[name](bench):
            print(figure, flush=True)
            if not figure.is_met:
                outcome = "FAIL"
        if not arguments.full:
            print(f"{outcome} [{time.monotonic() - started:8.3f}s] load {name}", flush=True)
            failed += outcome == "FAIL"
    return 1 if failed else 0


sys.exit(main())
