"""What each write has done, and what it had seen. Both come from reading tables before and after it."""

import json
import re
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from functools import cached_property
from itertools import combinations
from typing import Any, NamedTuple

Row = Mapping[str, Any]
Tables = Mapping[str, Sequence[Row]]

# The columns that say where a row is. A change of one moves the row.
PLACES = ("shop", "gundb_scope", "part")
# The n-th addition to a row's sum is 10 to the n-th, so that each digit tells how often one addition counts.
SUM = "total"


class Key(NamedTuple):
    table: str
    id: int


class Fact(NamedTuple):
    """A value that a table shows. That of a sum is the number of one addition."""

    key: Key
    column: str
    value: object


class Part(NamedTuple):
    """The events that a write has in one stream."""

    marker: str
    stream: str


def rows_of(tables: Tables) -> Iterator[tuple[Key, Row]]:
    return ((Key(table, row["id"]), row) for table, rows in tables.items() for row in rows)


def scope_of(row: Row) -> str | None:
    """Returns None for a row that goes to all sites."""
    return next((row[column] or "" for column in ("shop", "gundb_scope") if column in row), None)


def additions(total: int) -> dict[int, int]:
    """Returns how often each addition counts in a sum."""
    return {number: int(digit) for number, digit in enumerate(reversed(str(abs(total)))) if digit != "0"}


def facts_of(tables: Tables) -> frozenset[Fact]:
    return frozenset(
        Fact(key, column, one)
        for key, row in rows_of(tables)
        for column, value in row.items()
        if value is not None
        for one in (additions(value) if column == SUM else [value])
    )


def texts_in(text: str) -> set[str]:
    """Returns the markers whose texts occur in a row or a dump."""
    return set(re.findall(r"text-(m\d+)", text.lower()))


@dataclass(eq=False)
class Write:
    """A committed transaction."""

    marker: str
    site: str
    action: str
    before: Tables
    after: Tables
    # The markers that it had certainly seen, and those that may have arrived until its commit.
    sure: frozenset[str]
    maybe: frozenset[str]
    parts: frozenset[Part]
    # The columns of sale at its site, which tell the steps that had run there. None at the tablet.
    columns: frozenset[str] | None = None
    # Whether a restore or a failover has removed the only copy of a part.
    is_doomed: bool = False

    @cached_property
    def found(self) -> frozenset[Fact]:
        return facts_of(self.before)

    @cached_property
    def made(self) -> frozenset[Fact]:
        return facts_of(self.after) - self.found

    @cached_property
    def removed(self) -> frozenset[Fact]:
        return self.found - facts_of(self.after)

    @cached_property
    def cells(self) -> frozenset[tuple[Key, str]]:
        return frozenset((fact.key, fact.column) for fact in self.made | self.removed)

    @cached_property
    def keys(self) -> frozenset[Key]:
        return frozenset(key for key, _ in self.cells)

    @cached_property
    def inserted(self) -> frozenset[Key]:
        return frozenset(fact.key for fact in self.made if fact.column == "id")

    @cached_property
    def deleted(self) -> frozenset[Key]:
        return frozenset(fact.key for fact in self.removed if fact.column == "id")

    @cached_property
    def moved(self) -> frozenset[Key]:
        return frozenset(key for key, column in self.cells if column in PLACES) - self.inserted - self.deleted

    def adds_to(self, key: Key) -> bool:
        return (key, SUM) in self.cells and key not in self.inserted | self.deleted

    def may_be_beside(self, other: "Write") -> bool:
        return self is not other and self.marker not in other.sure and other.marker not in self.sure

    def is_beside(self, other: "Write") -> bool:
        return self is not other and self.marker not in other.maybe and other.marker not in self.maybe

    def __str__(self) -> str:
        return f"{self.marker} ({self.action} at {self.site})"


@dataclass
class Ledger:
    writes: list[Write] = field(default_factory=list)
    # The orders to forget, by their ids.
    orders: dict[str, Write] = field(default_factory=dict)
    # The claims that were accounted for before a cut, which may remove the evidence.
    final: set[tuple[str, Fact]] = field(default_factory=set)
    # The sites that were put back to a backup.
    restored: set[str] = field(default_factory=set)
    is_cut: bool = False
    has_withdrawn: bool = False

    def of_action(self, action: str) -> list[Write]:
        return [write for write in self.writes if write.action == action]

    def rivals(self) -> Iterator[tuple[Write, Write, Key]]:
        """Yields the writes of a row that may be concurrent, in both orders."""
        for one, other in combinations(self.writes, 2):
            for key in one.keys & other.keys if one.may_be_beside(other) else ():
                yield from ((one, other, key), (other, one, key))

    def forgotten(self) -> set[Key]:
        """Returns the rows that orders have named, and all that have referred to them."""
        sales = {key.id for order in self.orders.values() for key in order.deleted if key.table == "sale"}
        facts = (fact for write in self.writes for fact in write.made)
        return {Key("sale", sale) for sale in sales} | {f.key for f in facts if f.column == "sale" and f.value in sales}

    def scopes_of_texts(self) -> dict[str, set[str | None]]:
        """Returns the scopes in which each marker's text was written, or into which it was moved."""
        scopes: dict[str, set[str | None]] = {}
        for write in self.writes:
            for key, row in rows_of(write.after):
                for marker in texts_in(json.dumps(row)) if key in write.keys else ():
                    scopes.setdefault(marker, set()).add(scope_of(row))
        return scopes
