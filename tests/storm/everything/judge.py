"""What must have become of each write. The judge knows the ledger, the rows, and what users were told."""

import json
from collections.abc import Iterator, Mapping, Set
from dataclasses import dataclass
from enum import Enum
from functools import cached_property

from storm.everything.ledger import (
    PLACES,
    SUM,
    Fact,
    Key,
    Ledger,
    Part,
    Tables,
    Write,
    additions,
    facts_of,
    rows_of,
    scope_of,
    texts_in,
)


class Fault(Enum):
    LOST = "write that is neither shown, replaced nor listed"
    UNWARNED = "lost write of which health must warn, and does not"
    TWICE = "addition that counts twice"
    DIFFERENT = "row that differs between sites, without a warning"
    SCRIPT = "row that a script has missed, or has changed although it is later"
    LEAK = "text outside its scope"
    UNFORGOTTEN = "text that is left, although its order is done"
    GIVEN_TWICE = "key or number that was given twice"
    FALSE_ALARM = "warning without a cause"


# A fault, what shrinking must keep, and the details.
Complaint = tuple[Fault, str, str]


@dataclass(frozen=True)
class Sight:
    """What a user sees at a site that is at rest."""

    name: str
    rows: Tables
    # The scopes that it is to get now.
    scopes: Set[str]
    # The parts of writes that it holds or has held.
    held: Set[Part]
    warnings: Mapping[str, str]
    pending: Set[Key] = frozenset()
    # The markers of the writes that gundb.conflict lists.
    listed: Set[str] = frozenset()
    withdrawn: Set[str] = frozenset()
    # The columns of sale.
    columns: Set[str] = frozenset()

    @cached_property
    def facts(self) -> frozenset[Fact]:
        return facts_of(self.rows)

    def warns(self, *codes: str) -> bool:
        return any(code in self.warnings for code in codes)

    def warns_of_pending(self, key: Key) -> bool:
        return key in self.pending and self.warns("events_pending")

    def warns_of_scope(self, scope: str | None) -> bool:
        return any(f"scope/{scope}" in self.warnings.get(code, "") for code in ("scope_not_sent", "changes_unsent"))


class Judge:
    def __init__(self, ledger: Ledger, sights: Mapping[str, Sight]) -> None:
        self.ledger, self.sights, self.hub = ledger, sights, sights["hub"]
        self.arrived = [write for write in ledger.writes if self.has_arrived(write)]
        self.forgotten = ledger.forgotten()

    def has_arrived(self, write: Write) -> bool:
        """A step has no marker, so only the hub's columns tell whether a failover has lost it."""
        shown = {"drop_column": "extra" not in self.hub.columns, "fill_column": "label" in self.hub.columns}
        is_lost = "hub" in self.ledger.restored and not shown.get(write.action, True)
        return bool(write.parts & self.hub.held) if write.parts else not is_lost

    def steps(self, action: str) -> list[Write]:
        return [step for step in self.ledger.of_action(action) if step in self.arrived]

    def complaints(self) -> Iterator[Complaint]:
        for write, fact in self.unshown():
            yield from self.account_for(write, fact)
        yield from self.doubled()
        yield from self.differences()
        yield from self.scripted()

    def unshown(self) -> Iterator[tuple[Write, Fact]]:
        """Yields the claims of writes that the hub does not bear out. That of a delete has no value."""
        present = {key for key, _ in rows_of(self.hub.rows)}
        for write in self.ledger.writes:
            if write.action not in ("fill_column", "drop_column", "forget"):
                undone = [Fact(key, "id", None) for key in write.deleted & present]
                for fact in sorted([*(write.made - self.hub.facts), *undone], key=str):
                    if (write.marker, fact) not in self.ledger.final:
                        yield write, fact

    def account_for(self, write: Write, fact: Fact) -> Iterator[Complaint]:
        moves = [move for move in self.arrived if fact.key in move.moved and move is not write]
        # A move writes the whole row anew, so what befalls it befalls the values that it has carried.
        # A delete removes only the row that one move has made, if another has made a second.
        carried = (move for move in moves if fact in move.found or (fact.value is None and move.marker in write.maybe))
        # The hub cannot see a conflict with the delete of a move, if that is stranded.
        halved = (move for move in moves if fact.value is None and self.is_stranded(move))
        bearers = [write, *carried, *halved]
        if (
            fact.key in self.forgotten
            or any(self.replaces(later, bearer, fact) for later in self.arrived for bearer in bearers)
            or any(bearer.is_doomed or self.is_stranded(bearer) for bearer in bearers)
            or self.hub.warns_of_pending(fact.key)
            or self.is_named_after_cut(fact.key)
        ):
            return
        what = f"{fact.column} = {fact.value} of {fact.key.table} {fact.key.id}, by {write}"
        if not any(bearer.marker in self.hub.listed for bearer in bearers):
            yield Fault.LOST, f"{write.action} {fact.column}", what
        elif (codes := self.due_warnings(write, fact, moves)) and not self.hub.warns(*codes):
            yield Fault.UNWARNED, codes[0], f"{what}: the hub lacks {' or '.join(codes)}"

    def is_named_after_cut(self, key: Key) -> bool:
        """A closed write cannot be listed, so the conflict names only the write that has come after the cut."""
        is_listed = any(key in write.keys and write.marker in self.hub.listed for write in self.arrived)
        return is_listed and self.hub.warns("write_after_cut")

    def is_stranded(self, write: Write) -> bool:
        """After a restore of its author, the only copy of a write may be at another site."""
        unsent = write.parts - self.hub.held
        return any(unsent & sight.held and sight.warns("changes_unsent") for sight in self.sights.values())

    @staticmethod
    def replaces(later: Write, write: Write, fact: Fact) -> bool:
        if fact in later.removed:
            return True
        if later is write or write.marker not in later.maybe:
            return False
        if fact.key in later.deleted or (later.action == "drop_column" and fact.column == "extra"):
            return True
        is_rewritten = (fact.key, fact.column) in later.cells or (fact.key in later.moved and fact not in later.found)
        return is_rewritten and fact.column != SUM

    def due_warnings(self, write: Write, fact: Fact, moves: list[Write]) -> tuple[str, ...]:
        """Returns the codes of which one is due for a lost write; none if it may be lost quietly."""
        if fact.column == "extra" and any(write.is_beside(drop) for drop in self.steps("drop_column")):
            is_deleted = any(fact.key in other.deleted for other in self.arrived)
            return () if is_deleted or moves else ("dropped_column_written",)
        place = {one for one in write.found if one.key == fact.key and one.column in PLACES}
        if any(write.is_beside(move) and place & move.removed for move in moves):
            return "write_lost_to_move", "overlaps"
        if fact.column == "price" and Fact(fact.key, "id", fact.key.id) in self.hub.facts:
            return "number_lost", "overlaps", "write_lost_to_move"
        deletes = (other for other in self.arrived if other.action == "delete" and fact.key in other.deleted)
        if write.adds_to(fact.key) and not moves and any(write.is_beside(delete) for delete in deletes):
            return ("overlaps",)
        return ()

    def doubled(self) -> Iterator[Complaint]:
        made = {fact for write in self.ledger.writes for fact in write.made}
        for key, row in rows_of(self.hub.rows):
            counts = additions(row.get(SUM) or 0).items()
            is_wrong = any(count > 1 or Fact(key, SUM, number) not in made for number, count in counts)
            if is_wrong and not self.hub.warns("overlaps"):
                yield Fault.TWICE, "", f"{key.table} {key.id} has the sum {row[SUM]}"

    def differences(self) -> Iterator[Complaint]:
        def shown(sight: Sight, at: Sight) -> set[tuple[Key, str | None, str]]:
            rows = ((key, scope_of(row), row) for key, row in rows_of(sight.rows) if key.table in at.rows)
            return {(key, scope, json.dumps(row, sort_keys=True)) for key, scope, row in rows}

        for sight in self.sights.values():
            due = {one for one in shown(self.hub, sight) if one[1] is None or one[1] in sight.scopes}
            for key, scope, row in sorted(due ^ shown(sight, sight), key=str):
                if not (sight.warns_of_pending(key) or self.hub.warns_of_pending(key) or sight.warns_of_scope(scope)):
                    where = "the hub, and not at" if (key, scope, row) in due else "not the hub, but"
                    yield Fault.DIFFERENT, key.table, f"{key.table} {row} is at {where} {sight.name}"

    def scripted(self) -> Iterator[Complaint]:
        """The script gives each sale of its time a label, from its note."""
        if not self.steps("fill_column"):
            return
        for key, row in rows_of({"sale": self.hub.rows["sale"]}):
            writes = [write for write in self.ledger.writes if (key, "note") in write.cells]
            # A tablet has no tables, so its writes are neither earlier nor later.
            are_later = {write.columns and "label" in write.columns for write in writes}
            if are_later == {True} and row["label"] is not None:
                yield Fault.SCRIPT, "later", f"sale {key.id} is later than the script, and has the label {row['label']}"
            is_told = any(sight.warns("step_missed_write", "write_lost_to_move") for sight in self.sights.values())
            if are_later == {False} and row["label"] != row["note"].upper() and not is_told:
                yield Fault.SCRIPT, "missed", f"sale {key.id} has the note {row['note']} and the label {row['label']}"

    def stored(self, site: str, entitled: Set[str], dump: str, done: Set[str]) -> Iterator[Complaint]:
        """Judges all that a site stores. `done` are the ids of the orders that all sites have called destroyed."""
        texts, scopes = texts_in(dump), self.ledger.scopes_of_texts()
        for marker in sorted(texts & scopes.keys()):
            if not scopes[marker] & {None, *entitled}:
                yield Fault.LEAK, "", f"{site} has the text of {marker}, which belongs to {scopes[marker]}"
        for order in (self.ledger.orders[one] for one in sorted(done)):
            if left := texts & texts_in(str([fact.value for fact in order.removed])):
                yield Fault.UNFORGOTTEN, "", f"{site} has the texts of {sorted(left)} after {order}"
