"""The API of earlier releases still exists, with compatible signatures.

`python test_released.py` prints what the installed package offers, for tests/releases/VERSION/python.
"""

import importlib
import importlib.metadata
import inspect
from collections.abc import Iterator
from pathlib import Path

import pytest

RELEASES = Path(__file__).parents[3] / "tests" / "releases"


# Django's models can be imported only in an application: test_django.py uses them.
MODULES = ("gundb", "gundb.alembic", "gundb.fold")
MISSING = object()


def parameters(thing: object) -> list[inspect.Parameter]:
    thing = getattr(thing, "__func__", thing)  # of a class method
    try:
        return list(inspect.signature(thing).parameters.values()) if callable(thing) else []
    except (TypeError, ValueError):
        return []


def offered() -> Iterator[str]:
    """Yields each public name of each module and member of each class, with the names of its parameters."""
    for module_name in MODULES:
        module = importlib.import_module(module_name)
        own = [name for name, thing in vars(module).items() if getattr(thing, "__module__", None) == module_name]
        for name in sorted(getattr(module, "__all__", own)):
            thing = getattr(module, name)
            if name.startswith("_") or inspect.ismodule(thing):
                continue
            yield " ".join([f"{module_name}:{name}", *(parameter.name for parameter in parameters(thing))])
            members = sorted(vars(thing)) if inspect.isclass(thing) else []
            for member in members:
                if not member.startswith("_"):
                    found = parameters(inspect.getattr_static(thing, member))
                    yield " ".join([f"{module_name}:{name}.{member}", *(parameter.name for parameter in found)])


def released() -> list[tuple[str, str]]:
    return [
        (path.parent.name, line) for path in sorted(RELEASES.glob("*/python")) for line in path.read_text().splitlines()
    ]


@pytest.mark.parametrize(("version", "line"), released())
def test_released_api_stays_compatible(version: str, line: str) -> None:
    place, *names = line.split(" ")
    module_name, path = place.split(":")
    thing: object = importlib.import_module(module_name)
    for part in path.split("."):
        thing = inspect.getattr_static(thing, part, MISSING)
        assert thing is not MISSING, f"{version} had {place}"
    now = parameters(thing)
    takes_any = any(parameter.kind is parameter.VAR_KEYWORD for parameter in now)
    missing = set(names) - {parameter.name for parameter in now}
    assert takes_any or not missing, f"{version} took {missing} there"
    must = {p.name for p in now if p.default is p.empty and p.kind not in (p.VAR_KEYWORD, p.VAR_POSITIONAL)}
    assert must <= set(names) or not names, f"{version} did not need {must - set(names)} there"


def test_the_package_has_the_licence_of_the_project() -> None:
    licence = importlib.metadata.distribution("gundb").read_text("licenses/LICENSE")
    assert licence == (RELEASES.parents[1] / "LICENSE").read_text()
    # A link would lead nowhere in a source distribution.
    assert not (Path(__file__).parents[1] / "LICENSE").is_symlink()


if __name__ == "__main__":
    print("\n".join(offered()))
