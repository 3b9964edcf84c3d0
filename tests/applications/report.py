"""Compares the outcomes that suite.py wrote, prints a table, and fails if a test or a check failed.

report.py DIRECTORY NAME ...
"""

import json
import sys
from importlib.metadata import version
from pathlib import Path

ROW = "{:24}{:>14}{:>16}{:>16}{:>16}{:>14}"


def main(home, *names):
    notes, errors = [], []
    print(ROW.format("", "passed plain", "passed tracked", "tables tracked", "events written", "table checks"))
    for name in names:
        plain, tracked = (json.loads(Path(home, name, f"{mode}.json").read_text()) for mode in ("plain", "tracked"))
        figures = len(plain["passed"]), len(tracked["passed"]), tracked["tables"], tracked["events"], tracked["checks"]
        print(ROW.format(f"{name} {version(name)}", *figures))
        errors += [f"{name}: FAILS ON PLAIN TABLES: {test}" for test in sorted(set(plain["failed"]))]
        if tracked["unchecked"]:
            notes.append(
                f"{name}: tests that end in a failed transaction, and so without a check: {tracked['unchecked']}"
            )
        broken = (set(plain["passed"]) - set(tracked["passed"])) | (set(tracked["failed"]) - set(plain["failed"]))
        errors += [f"{name}: FAILS WHEN TRACKED: {test}" for test in sorted(broken)]
        errors += [f"{name}: TABLE DIFFERS {difference}" for difference in tracked["differences"][:20]]
        if not all(figures):
            errors.append(f"{name}: NOTHING WAS TESTED")
    print(*notes, *errors, f"Logs: {home}/NAME/plain.log and tracked.log", sep="\n")
    return bool(errors)


if __name__ == "__main__":
    sys.exit(main(*sys.argv[1:]))
