#!/usr/bin/env python3
"""Refuses large cycles of imports among the files of a crate, and imports from lower to higher folders of src/.

Files that import each other in a cycle can only be understood together. FILES_MAX says how many may, by crate. For a
larger cycle, this script prints the imports to remove.

ORDER lists the folders and files of src/, the lowest first. At most UPWARDS_MAX imports may run against that order, and
those of the lowest folders only to the folders that ROOMS lists. All imports of one file from another count as one.

The table in crates/core/src/lib.rs lists the modules of that crate, the lowest first. No import may run against it.

An import counts for the file that defines the item, not for a mod.rs that re-exports it. The source must be formatted
by `cargo fmt`, so that the items of a module begin in the first column.
"""

import re
import sys
from collections.abc import Iterator
from dataclasses import dataclass, field
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
FILES_MAX = {"src": 5, "crates/core/src": 17, "crates/node/src": 26}
ORDER = """
    error pg settings state catalog log monitoring view apply replication types tracking trust migration forget
    projection site retention review self_check health view_or_table admin worker
""".split()
UPWARDS_MAX = 20
ROOMS = {"pg": {"error", "catalog"}, "catalog": {"error", "pg", "settings", "state"}}

Name = tuple[str, ...]
"""Segments of the path of a module, or of an item in one, relative to the crate."""
Imports = dict[Name, dict[Name, set[str]]]
"""Imported items of each module, grouped by the modules that define them."""
Graph = dict[Name, set[Name]]

COMMENT_OR_LITERAL = re.compile(
    r"""//[^\n]* | /\*.*?\*/ | b?r(?P<hashes>\#*)".*?"(?P=hashes) | [bc]?"(?:\\.|[^"\\])*" | b?'(?:\\[^']*|[^'\\])'""",
    re.DOTALL | re.VERBOSE,
)
ITEM = re.compile(
    r"^(?:pub(?:\([^)]*\))? )?(?:(?:unsafe|async|const|extern \"\") )*"
    r"(?:fn|struct|enum|union|trait|type|static(?: mut)?|const|macro_rules!) (\w+)",
    re.MULTILINE,
)
EXPORTED_MACRO = re.compile(r"#\[macro_export\]\s*macro_rules! (\w+)")
USE = re.compile(r"\buse ([^;]+);")
PATH = re.compile(r"(?<![\w:$])\$?\w+(?:::\w+)+")
TABLE_ROW = re.compile(r"^//! \| \[?`(?:mod@)?(\w+)`", re.MULTILINE)


@dataclass
class Module:
    """The names defined and used in a file."""

    file: str
    items: set[str]
    uses: dict[str, Name] = field(default_factory=dict)
    """Paths imported by `use`, by their names in the module."""
    globs: list[Name] = field(default_factory=list)
    """Modules of this crate that are imported with `*`."""
    paths: list[Name] = field(default_factory=list)
    """Paths in the rest of the code."""


def used(tree: str) -> Iterator[tuple[Name, str]]:
    """Yields every path that a `use` declaration imports, with its name in the module."""
    prefix, brace, group = tree.partition("{")
    if not brace:
        text, _, alias = tree.partition(" as ")
        segments = tuple(text.strip().split("::"))
        yield segments, alias.strip() or segments[-1]
        return
    base = tuple(segment.strip() for segment in prefix.split("::") if segment.strip())
    depth, start = 0, 0
    members = group.rstrip().removesuffix("}") + ","
    for at, character in enumerate(members):
        depth += {"{": 1, "}": -1}.get(character, 0)
        if character != "," or depth > 0:
            continue
        if member := members[start:at].strip():
            for segments, name in used(member):
                path = base if segments == ("self",) else base + segments
                yield path, path[-1] if name == "self" else name
        start = at + 1


class Crate:
    """The modules of a crate by name."""

    def __init__(self, source: Path) -> None:
        self.modules: dict[Name, Module] = {}
        self.macros: dict[str, Name] = {}
        for path in sorted(source.rglob("*.rs")):
            file = path.relative_to(source)
            name = file.parent.parts if file.stem in ("lib", "mod") else file.with_suffix("").parts
            code = COMMENT_OR_LITERAL.sub(lambda found: "" if found[0].startswith("/") else '""', path.read_text())
            module = Module(str(file), set(ITEM.findall(code)))
            for tree in USE.findall(code):
                for segments, given in used(" ".join(tree.split())):
                    if given == "*":
                        module.globs.append(segments[:-1])
                    else:
                        module.uses[given] = segments
            module.paths = [tuple(found.split("::")) for found in PATH.findall(USE.sub("", code))]
            self.modules[name] = module
            self.macros.update((macro, name) for macro in EXPORTED_MACRO.findall(code))
        for name, module in self.modules.items():
            # The items of other crates are unknown.
            module.globs = [
                glob
                for glob in module.globs
                if glob[0] in ("crate", "self", "super") or (*name, glob[0]) in self.modules
            ]

    def imports(self) -> Imports:
        found: Imports = {name: {} for name in self.modules}
        for name, module in self.modules.items():
            for path in [*module.uses.values(), *module.paths]:
                definer = self.definer(name, path)
                if definer is not None and definer != name:
                    found[name].setdefault(definer, set()).add(path[-1])
        return found

    def definer(self, module: Name, path: Name, met: frozenset[tuple[Name, Name]] = frozenset()) -> Name | None:
        """Returns the module that defines the item at a path; None for a module itself, and in other crates."""
        if path[0] in ("crate", "$crate"):
            module, path = (), path[1:]
        while path and path[0] in ("self", "super"):
            module, path = (module if path[0] == "self" else module[:-1]), path[1:]
        while path and (*module, path[0]) in self.modules:
            module, path = (*module, path[0]), path[1:]
        if not path or (module, path) in met:
            return None
        met |= {(module, path)}
        here = self.modules[module]
        if path[0] in here.items:
            return module
        if not module and path[0] in self.macros:
            return self.macros[path[0]]
        if path[0] in here.uses and here.uses[path[0]] != path[:1]:
            return self.definer(module, here.uses[path[0]] + path[1:], met)
        found = (self.definer(module, glob + path, met) for glob in here.globs)
        return next((definer for definer in found if definer is not None), None)


def circles(graph: Graph) -> list[set[Name]]:
    """Returns the sets of modules that import each other, the largest first, by Tarjan's algorithm."""
    found: list[set[Name]] = []
    index: dict[Name, int] = {}
    low: dict[Name, int] = {}
    stack: list[Name] = []

    def visit(name: Name) -> None:
        index[name] = low[name] = len(index)
        stack.append(name)
        for other in graph[name]:
            if other not in index:
                visit(other)
                low[name] = min(low[name], low[other])
            elif other in stack:
                low[name] = min(low[name], index[other])
        if low[name] == index[name]:
            at = stack.index(name)
            found.append(set(stack[at:]))
            del stack[at:]

    for name in graph:
        if name not in index:
            visit(name)
    return sorted((circle for circle in found if len(circle) > 1), key=len, reverse=True)


def to_remove(graph: Graph, circle: set[Name], files_max: int) -> list[tuple[Name, Name]]:
    """Returns a few imports whose removal leaves no cycle of more than `files_max` files."""
    graph = {name: graph[name] & circle for name in circle}
    removed: list[tuple[Name, Name]] = []

    def remaining(edge: tuple[Name, Name]) -> int:
        name, other = edge
        rest = circles({**graph, name: graph[name] - {other}})
        return sum(len(part) ** 2 for part in rest)

    while (rest := circles(graph)) and len(rest[0]) > files_max:
        edges = sorted((name, other) for name in rest[0] for other in graph[name] & rest[0])
        name, other = min(edges, key=remaining)
        graph[name] = graph[name] - {other}
        removed.append((name, other))
    return removed


def has_small_circles(source: str, crate: Crate, imports: Imports) -> bool:
    files_max = FILES_MAX[source]
    graph = {name: set(others) for name, others in imports.items()}
    found = circles(graph)
    too_large = [circle for circle in found if len(circle) > files_max]
    for circle in too_large:
        print(f"{len(circle)} files of {source}/ import each other in a circle; at most {files_max} may. Remove:")
        for name, other in to_remove(graph, circle, files_max):
            print(f"    {describe(crate, imports, name, other)}")
    if not too_large:
        print(f"the largest circle of imports in {source}/ has {len(found[0]) if found else 0} files")
    return not too_large


def keeps_order(crate: Crate, imports: Imports) -> bool:
    if differing := {name[0] for name in imports if name} ^ set(ORDER):
        print(f"ORDER must list exactly the modules of src/lib.rs; it differs in: {', '.join(sorted(differing))}")
        return False
    edges = sorted((name, other) for name, others in imports.items() for other in others if name and other)
    refused = [(name, other) for name, other in edges if name[0] in ROOMS and other[0] not in ROOMS[name[0]] | {name[0]}]
    for name, other in refused:
        print(f"{crate.modules[name].file} imports {crate.modules[other].file}, which stands above {name[0]}/")
    upwards = [(name, other) for name, other in edges if ORDER.index(name[0]) < ORDER.index(other[0])]
    print(f"{len(upwards)} imports run against the order of the folders of src/; at most {UPWARDS_MAX} may")
    if len(upwards) > UPWARDS_MAX:
        for name, other in upwards:
            print(f"    {describe(crate, imports, name, other)}")
    return not refused and len(upwards) <= UPWARDS_MAX


def keeps_order_of_core(crate: Crate) -> bool:
    order = TABLE_ROW.findall((ROOT / "crates/core/src/lib.rs").read_text())
    modules = {name: module for name, module in crate.modules.items() if name}
    if differing := {name[0] for name in modules} ^ set(order):
        print(f"the table in crates/core/src/lib.rs differs from its modules in: {', '.join(sorted(differing))}")
        return False
    upwards = set()
    for name, module in modules.items():
        for path in [*module.uses.values(), *module.globs, *module.paths]:
            # The module that a path names counts too: it may re-export the item, or define it by a macro.
            named = path[1:2] if path[0] == "crate" else ()
            for other in {*named, *(crate.definer(name, path) or ())[:1]} & set(order):
                if order.index(other) > order.index(name[0]):
                    upwards.add(f"    {module.file} -> {other} ({path[-1]})")
    print(f"{len(upwards)} imports run against the order of the table in crates/core/src/lib.rs; none may")
    for line in sorted(upwards):
        print(line)
    return not upwards


def describe(crate: Crate, imports: Imports, name: Name, other: Name) -> str:
    return f"{crate.modules[name].file} -> {crate.modules[other].file} ({', '.join(sorted(imports[name][other]))})"


def main() -> int:
    passed = []
    for source in FILES_MAX:
        crate = Crate(ROOT / source)
        imports = crate.imports()
        passed.append(has_small_circles(source, crate, imports))
        if source == "src":
            passed.append(keeps_order(crate, imports))
        if source == "crates/core/src":
            passed.append(keeps_order_of_core(crate))
    return 0 if all(passed) else 1


if __name__ == "__main__":
    sys.exit(main())
