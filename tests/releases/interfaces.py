"""Lists what clients of the services rely on: the routes of HTTP, the calls of gRPC, and the codes of problems.

interfaces.py             prints the list of this version, for tests/releases/VERSION/interfaces.gz
interfaces.py RELEASE     prints what this version breaks of that release's list, and then fails

The list comes from openapi.json and the proto files. The tests of crates/node check that the services follow these.
"""

import gzip
import json
import re
import sys
from collections.abc import Iterator
from pathlib import Path
from typing import Any

TOP = Path(__file__).parents[2]
OPENAPI = json.loads((TOP / "crates/node/openapi.json").read_text())


def resolved(node: Any) -> Any:
    if "$ref" not in node:
        return node
    _, _, section, name = node["$ref"].split("/")
    return resolved(OPENAPI["components"][section][name])


def members(place: str, schema: Any, required: str) -> Iterator[str]:
    """Yields a value of JSON with its types, and all values in it. `required` is the verb for required members."""
    schema = resolved(schema)
    yield place
    types = schema.get("type", [])
    yield from (f"{place} may be {name}" for name in ([types] if isinstance(types, str) else types))
    yield from (f"{place} may be {json.dumps(value)}" for value in schema.get("enum", []))
    yield from (f"{place} {required} {name}" for name in schema.get("required", []))
    for name, member in schema.get("properties", {}).items():
        yield from members(f"{place}.{name}", member, required)
    if "items" in schema:
        yield from members(f"{place}[]", schema["items"], required)
    for variant in [*schema.get("allOf", []), *schema.get("anyOf", []), *schema.get("oneOf", [])]:
        yield from members(place, variant, required)


def route(place: str, operation: Any, shared_parameters: list[Any]) -> Iterator[str]:
    yield place
    for parameter in map(resolved, shared_parameters + operation.get("parameters", [])):
        yield from members(f"{place} {parameter['in']} {parameter['name']}", parameter["schema"], "needs")
        if parameter.get("required"):
            yield f"{place} needs {parameter['name']}"
    body = operation.get("requestBody", {})
    if body.get("required"):
        yield f"{place} needs a body"
    for media, content in body.get("content", {}).items():
        yield from members(f"{place} {media} body", content["schema"], "needs")
    for status, response in operation["responses"].items():
        for media, content in resolved(response).get("content", {}).items():
            yield from members(f"{place} {media} {status}", content.get("schema", {}), "always has")


def http() -> Iterator[str]:
    for path, item in OPENAPI["paths"].items():
        for method, operation in item.items():
            if method != "parameters":
                yield from route(f"{method.upper()} {path}", operation, item.get("parameters", []))


def grpc() -> Iterator[str]:
    """Yields each call and field, after the name of its service or message."""
    for file in ("application.proto", "session.proto"):
        owner = ""
        for line in (TOP / "proto" / file).read_text().splitlines():
            words = line.split("//")[0].split()
            if words[:1] in (["service"], ["message"], ["enum"]):
                owner = words[1]
            elif words and words[-1].endswith(";") and words[0] != "reserved":
                yield " ".join(filter(None, [file, owner, *words]))


def codes() -> Iterator[str]:
    source = (TOP / "crates/core/src/health/code.rs").read_text()
    yield from (f"problem {code}" for code in re.findall(r'^    \w+ = "(\w+)", "', source, flags=re.M))


def broken(released: set[str], present: set[str]) -> Iterator[str]:
    """Yields what is gone, and what requests newly need. A request may need less than before."""
    yield from (f"gone: {line}" for line in released - present if " needs " not in line)
    yield from (f"new: {line}" for line in present - released if line.partition(" needs ")[0] in released)


def main(arguments: list[str]) -> int:
    present = {*http(), *grpc(), *codes()}
    if not arguments:
        print("\n".join(sorted(present)))
        return 0
    released = gzip.decompress((Path(__file__).parent / arguments[0] / "interfaces.gz").read_bytes()).decode()
    problems = sorted(broken(set(released.splitlines()), present))
    for problem in problems:
        print(problem)
    return 1 if problems else 0


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
