"""Checks the manual as a whole, and prints its number of words. tests/docs.sh calls it in the project's directory.

manual.py [--accept] FILE ...     checks the paths and terms in these documents; --accept first writes docs/README.md
"""

import re
import sys
from collections.abc import Iterator
from pathlib import Path

CONTENTS = Path("docs/README.md")
CODES = Path("crates/core/src/health/code.rs")
DEFINITIONS = Path("crates/core/src/definitions.rs")
FORMATS = Path("docs/internals/format.md")
TROUBLESHOOTING = Path("docs/troubleshooting.md")
GLOSSARY = Path("docs/concepts.md")
GENERATED_REFERENCES = {"reference.md", "reference-internal.md"}

# Released versions cite these titles and paths in their messages, comments and files. Never remove one.
RELEASED_TITLES = {
    "Change the form of events",
    "Errors",
    "Events that nobody can sign",
    "Formats",
    "Protocol",
    "Recover from a fork",
    "Replication",
    "Retention",
    "Views and folds",
    "Views in SQL",
}
RELEASED_PATHS = {
    "docs/edge.md",
    "docs/errors.md",
    "docs/folds.md",
    "docs/format.md",
    "docs/how-to/docker.md",
    "docs/how-to/http.md",
    "docs/protocol.md",
    "docs/transports.md",
}
# A cited title must be that of a page, except for these sections.
CITED_SECTIONS = {"Events that nobody can sign": Path("docs/signatures.md")}

# The usual terms of the field, by the page in docs/ that a search for them must find.
USUAL_TERMS = {
    "closed-history.md": ["compaction", "snapshot"],
    "concepts.md": ["version vector"],
    "how-to/forget.md": ["GDPR", "erasure request"],
    "how-to/mail-feed-tape.md": ["store-and-forward"],
    "how-to/monitor.md": ["heartbeat"],
    "queries.md": ["projection", "materialized view"],
    "reading.md": ["dead letter"],
    "retention.md": ["archive replica"],
    "tracked-tables.md": ["unique conflict"],
}

FOLDERS = ".ci .github benches clients crates docker docs examples fuzz packaging proto sql src tests".split()
SOURCE_SUFFIXES = {".rs", ".sql", ".py", ".sh", ".proto", ".service", ".yaml", ".html"}
# A path with a word in capitals, such as tests/sql/NAME.sql, is a pattern.
PLACEHOLDER = re.compile(r"\b(?!README|SUMMARY)[A-Z]+\b")
ITALICS = re.compile(r"(?<![*\w\\])\*(\w[^*]*?)\*(?![*\w])")


def files_in(folder: Path) -> Iterator[Path]:
    """Yields the files below a folder, without the results of builds."""
    for path in folder.iterdir():
        if path.is_file():
            yield path
        elif path.is_dir() and path.name not in ("target", "build", "corpus") and not path.name.startswith("."):
            yield from files_in(path)


def contents() -> str:
    """Returns the table of contents: the parts and chapters of the book."""
    parts = Path("docs/SUMMARY.md").read_text().split("\n# ")[1:]
    return "\n## ".join(["# Contents\n\n<!-- Generated from SUMMARY.md by make accept-docs. -->\n", *parts])


def missing_paths(document: Path, files: list[Path]) -> Iterator[str]:
    """Yields the source paths that a document names in vain. A Rust file may be named by the end of its path."""
    prose = re.sub(r"```.*?```", "", document.read_text(), flags=re.S)
    for word in " ".join(re.findall(r"`([^`]+)`", prose)).split():
        if not re.fullmatch(r"[\w.@/*\[\]-]+", word) or PLACEHOLDER.search(word):
            continue
        if "/" in word and word.split("/")[0] in FOLDERS:
            exists = any(Path().glob(word))
        elif word.endswith(".rs"):
            exists = any(str(file).endswith(f"/{word}") for file in files)
        else:
            continue
        if not exists:
            yield f"{document}: the path {word} does not exist"


def dead_citations(pages: list[Path], files: list[Path]) -> Iterator[str]:
    """Yields the titles and pages that released versions or the present sources cite in vain."""
    sources = "\n".join(file.read_text() for file in files if file.suffix in SOURCE_SUFFIXES)
    titles = {page.read_text().split("\n")[0].removeprefix("# ") for page in pages}
    titles |= {title for title, page in CITED_SECTIONS.items() if f"# {title}\n" in page.read_text()}
    cited = RELEASED_TITLES | set(re.findall(r'"([A-Z][\w ,-]+)\\?" in the manual', sources))
    for title in sorted(cited - titles):
        yield f'a message cites "{title}", but no page of the manual has that title'
    for path in sorted(RELEASED_PATHS | set(re.findall(r"\bdocs/[\w/-]+\.md", sources))):
        if not Path(path).exists():
            yield f"a message or a source file cites {path}, which does not exist"


def missing_terms() -> Iterator[str]:
    for page, terms in USUAL_TERMS.items():
        text = " ".join(Path("docs", page).read_text().split())
        yield from (f'docs/{page} lacks the usual term "{term}"' for term in terms if term not in text)


def spelling(term: str) -> str:
    """Returns a term without its link, in lower case, and with single spaces."""
    return " ".join(re.sub(r"\[(.*?)\]\(.*?\)", r"\1", term).lower().split())


def glossary() -> set[str]:
    """Returns the terms in the first column of the glossary's tables, also with the endings -s and -es."""
    cells = re.findall(r"^\| (.+?) \|.*\n(?!\|-)", GLOSSARY.read_text(), flags=re.M)
    return {term + ending for cell in cells for term in spelling(cell).split(", ") for ending in ("", "s", "es")}


def undefined_terms(document: Path, terms: set[str]) -> Iterator[str]:
    """Yields the words in italics on a page for users that are no terms of the glossary."""
    if document.is_relative_to("docs/internals") or document.name in GENERATED_REFERENCES:
        return
    prose = re.sub(r"```.*?```|<!--.*?-->|`[^`]*`", "", document.read_text(), flags=re.S)
    for word in ITALICS.findall(prose):
        if spelling(word) not in terms:
            yield f'{document}: "{spelling(word)}" is in italics, but {GLOSSARY} lacks that term'


def unexplained_codes() -> Iterator[str]:
    """Yields the codes of problems that have no entry in the troubleshooting page, and the entries without a code."""
    codes = set(re.findall(r'^    \w+ = "(\w+)", "', CODES.read_text(), flags=re.M))
    tables = re.findall(r"^\| code \|.*?\n\n", TROUBLESHOOTING.read_text(), flags=re.M | re.S)
    entries = set(re.findall(r"^\| `(\w+)` \| \S.* \| \S.* \|$", "".join(tables), flags=re.M))
    yield from (f"{TROUBLESHOOTING} has no entry for the code {code}" for code in sorted(codes - entries))
    yield from (f"{TROUBLESHOOTING} explains {code}, which {CODES} lacks" for code in sorted(entries - codes))


def undescribed_definitions() -> Iterator[str]:
    """Yields the types of the system stream that the page of formats does not name."""
    types = re.findall(r'^    [A-Z_]+ = (\w+), "', DEFINITIONS.read_text(), flags=re.M)
    if not types:
        yield f"{DEFINITIONS} has no table of types"
    yield from (f"{FORMATS} lacks the definition {name}" for name in types if f"`{name}`" not in FORMATS.read_text())


def main(arguments: list[str]) -> int:
    if "--accept" in arguments:
        CONTENTS.write_text(contents())
    documents = [Path(argument) for argument in arguments if not argument.startswith("--")]
    files = [file for folder in FOLDERS for file in files_in(Path(folder))]
    pages = [page for page in Path("docs").rglob("*.md") if page.name not in GENERATED_REFERENCES]
    problems = [problem for document in documents for problem in missing_paths(document, files)]
    terms = glossary()
    problems += [problem for document in documents for problem in undefined_terms(document, terms)]
    problems += [*dead_citations(pages, files), *missing_terms(), *unexplained_codes(), *undescribed_definitions()]
    if CONTENTS.read_text() != contents():
        problems.append(f"{CONTENTS} does not match docs/SUMMARY.md: make accept-docs TESTS={CONTENTS}")
    words = sum(len(page.read_text().split()) for page in pages)
    print(*problems, f"The manual has {words:,} words without its two generated references.", sep="\n")
    return 1 if problems else 0


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
