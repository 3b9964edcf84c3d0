#!/usr/bin/env python3
"""Refuses doc comments that open with a question word or a preposition, and comments wider than the code.

A doc comment opens with a noun phrase or a verb: "Returns the peers that …", "Maximum bytes of …".
Arguments are files or folders to check; without any, all Rust files of the project are.
"""

import re
import sys
from collections.abc import Iterator
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
FOLDERS = ["src", "crates", "tests", "fuzz/src", "fuzz/tests"]
COLUMNS_MAX = 120

OPENING = re.compile(
    r"(?:What|Whatever|Whose|Who|Whoever|Which|Where|How|Why|Whether|Of|By|As|So|That|Those|It|Them|Likewise|Ditto)\b"
)
COMMENT = re.compile(r"\s*(//[/!]?)(?!/) ?(.*)")


def problems(file: Path) -> Iterator[tuple[int, str]]:
    in_doc = False
    for number, line in enumerate(file.read_text().splitlines(), 1):
        comment = COMMENT.match(line)
        is_doc = comment is not None and comment[1] != "//"
        if comment and is_doc and not in_doc and (word := OPENING.match(comment[2])):
            yield number, f'a doc comment opens with "{word[0]}"; open with a noun or a verb'
        if comment and len(line) > COLUMNS_MAX and " " in comment[2]:
            yield number, f"a comment has {len(line)} columns, of {COLUMNS_MAX}"
        in_doc = is_doc


def main() -> int:
    found = 0
    for path in [Path(argument).resolve() for argument in sys.argv[1:]] or [ROOT / folder for folder in FOLDERS]:
        for file in sorted(path.rglob("*.rs")) if path.is_dir() else [path]:
            for number, problem in problems(file):
                print(f"{file.relative_to(ROOT)}:{number}: {problem}")
                found += 1
    if found:
        print(f"{found} comments to rewrite")
    return 1 if found else 0


if __name__ == "__main__":
    sys.exit(main())
