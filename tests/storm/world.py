"""The interface between the driver and a kind of life."""

from abc import ABC, abstractmethod
from collections import Counter
from collections.abc import Collection, Iterable, Mapping, Sequence
from dataclasses import dataclass
from enum import Enum
from pathlib import Path
from typing import Any, ClassVar, Generic, TypeVar

from storm.server import Server
from storm.shrinking import FEWER_STEPS, Pass
from storm.site import Record, Site

Life = TypeVar("Life")


@dataclass(frozen=True)
class Options:
    """The options that decide, together with the seed, how a life goes. --help explains them."""

    only: frozenset[str] | None = None
    without: frozenset[str] = frozenset()
    steps: int | None = None
    plant: str | None = None
    patience: float = 10
    old: str | None = None


@dataclass(frozen=True)
class Equipment:
    """Everything that a life runs on."""

    # The directory of tests/storm.sh, with its servers.
    home: Path
    # The program gundb.
    program: Path
    # The running servers of a job, by version.
    servers: Mapping[int, Server]
    options: Options


class World(ABC, Generic[Life]):
    """A subclass is a kind of life, and its docstring is shown by --help. An instance carries one life out."""

    # The options that the kind takes beside --seeds. With shrink, any part of a life's `steps` must be a life too.
    supported: ClassVar[Collection[str]] = ()
    # The values of --only and --without.
    features: ClassVar[Collection[str]] = ()
    # The verdicts that the summary lists even if no life had them, beside those that any kind can have.
    verdicts: ClassVar[Sequence[Enum]]
    # The SQL that fills the template database of the job's servers. None if each life starts servers of its own.
    template: ClassVar[str | None] = None
    shrinking: ClassVar[Sequence[Pass[Any]]] = FEWER_STEPS

    @staticmethod
    @abstractmethod
    def draw(seed: int, options: Options) -> Life: ...

    @staticmethod
    def passes(found: Sequence[Enum], lives: int, options: Options) -> bool:
        """Returns whether so many lives pass, if some of them have ended with these verdicts."""
        return not found

    @staticmethod
    def unused_features(lives: Iterable[Life]) -> set[str]:
        return set()

    def __init__(self, life: Life, equipment: Equipment, directory: Path) -> None:
        """The directory is the life's own. Nothing that may fail happens before `run`."""
        self.life, self.equipment, self.directory = life, equipment, directory
        # The lines that a report shows.
        self.story: list[str] = []
        # The numbers that the summary adds up.
        self.counts = Counter[str]()

    @abstractmethod
    def run(self) -> None:
        """Takes the steps and judges them. Raises a Finding at the first fault."""

    def explain(self) -> Iterable[str]:
        """Returns the sites' own account of a fault."""
        return ()

    def end(self) -> list[str]:
        """Stops what the life has started. Returns the log of its own servers."""
        return []


class WorldOfSites(World[Life]):
    """A world whose sites are databases of the job's servers."""

    template = ""

    def __init__(self, life: Life, equipment: Equipment, directory: Path) -> None:
        super().__init__(life, equipment, directory)
        self.servers = equipment.servers
        self.record = Record(self.story, self.counts)
        self.sites: dict[str, Site] = {}

    def explain(self) -> Iterable[str]:
        for site in self.sites.values():
            if not site.admin.connection.closed:
                yield from site.admin.ask("SELECT current_database() || ': ' || message FROM gundb.table_problems()")

    def end(self) -> list[str]:
        for site in self.sites.values():
            site.close()
        return []
