#!/usr/bin/env python3
"""Refuses more statements of the form `let (a, b) = (x, y)` than there are. Unrelated values get a `let` each."""

import re
import sys
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
FOLDERS = ["src", "crates", "tests", "fuzz/src", "fuzz/tests"]
COUNT_MAX = 2069
"""Lower it when the count falls. Never raise it."""

PAIRED_LET = re.compile(r"^ *let \((?:mut )?\w+(?:, (?:mut )?\w+)+\)(?::[^=;]+)? =\s+\(", re.MULTILINE)


def main() -> int:
    files = [file for folder in FOLDERS for file in (ROOT / folder).rglob("*.rs")]
    count = sum(len(PAIRED_LET.findall(file.read_text())) for file in files)
    print(f"{count} statements have the form `let (a, b) = (x, y)`; at most {COUNT_MAX} may")
    if count > COUNT_MAX:
        print("Give each value a `let` of its own. To find the new statements, run: git diff main | grep '^+ *let ('")
    elif count < COUNT_MAX:
        print(f"Lower COUNT_MAX in tests/lint/paired-lets.py to {count}.")
    return 1 if count > COUNT_MAX else 0


if __name__ == "__main__":
    sys.exit(main())
