"""What must have happened for each warning, by the meaning that the manual gives its code."""

from collections.abc import Iterator, Mapping

from storm.everything.judge import Complaint, Fault, Sight
from storm.everything.ledger import Key, Ledger, Write, rows_of, scope_of


def false_alarms(ledger: Ledger, sights: Mapping[str, Sight], has_old_site: bool) -> Iterator[Complaint]:
    authors = {write.marker: write.site for write in ledger.writes}
    unsent = ((sight, part) for sight in sights.values() for part in sight.held - sights["hub"].held)
    is_blocked = any(authors.get(part.marker) != sight.name for sight, part in unsent)
    for sight in sights.values():
        caused = caused_codes(ledger, sight, sights["hub"], has_old_site) | ({"relay_blocked"} if is_blocked else set())
        for code, message in sight.warnings.items():
            if code not in caused:
                yield Fault.FALSE_ALARM, code, f"{sight.name} has {code}: {message}"


def caused_codes(ledger: Ledger, sight: Sight, hub: Sight, has_old_site: bool) -> set[str]:
    rivals = list(ledger.rivals())
    moved_twice = {key for one, other, key in rivals if key in one.moved & other.moved}
    # The insert of a move can arrive without its delete, if that is lost or stranded.
    halved = [write for write in ledger.writes if write.is_doomed or (ledger.has_withdrawn and write.site == "north")]
    in_two_places = moved_twice.union(*(write.moved for write in halved))
    # A withdrawn scope keeps its stale rows, also those that have moved out since.
    stale = {key for key, row in rows_of(sight.rows) if scope_of(row) in sight.withdrawn}
    in_two_places |= {key for write in ledger.writes for key in write.moved & stale}
    missed = [write for write in ledger.writes if is_before_script(ledger, write)]
    causes = {
        "number_lost": moved_twice or any((key, "price") in one.cells & other.cells for one, other, key in rivals),
        "overlaps": any(is_overlap(one, other, key) for one, other, key in rivals),
        "write_lost_to_move": any(key in one.moved for one, _, key in rivals)
        or (missed and any(write.moved for write in ledger.writes)),
        "move_incomplete": any(write.moved and write.parts - hub.held for write in halved),
        "events_pending": sight.pending and sight.pending <= in_two_places,
        "orphans": has_orphans(sight),
        "step_missed_write": missed or any(script.is_doomed for script in ledger.of_action("fill_column")),
        "dropped_column_written": any(
            write.may_be_beside(drop) and (write.moved or any(column == "extra" for _, column in write.cells))
            for drop in ledger.of_action("drop_column")
            for write in ledger.writes
        ),
        "order_incomplete": ledger.orders and (ledger.restored or has_missed_rows(ledger) or has_cut_rows(ledger)),
        "write_after_cut": ledger.is_cut and ledger.restored,
        "scope_not_sent": sight.withdrawn,
        # A follower converts its writes that the script's author had not seen, also in a scope that it has lost since.
        "changes_unsent": sight.held - hub.held or (sight.withdrawn and any(one.site == sight.name for one in missed)),
        "site_outdated": has_old_site,
        # South then dials a site that cannot tell a copy from its original.
        "copy_unconfirmed": has_old_site and sight.name == "south" and "south" in ledger.restored,
        # The tablet runs no daemon.
        "daemon_stopped": sight.name == "tablet",
    }
    return {code for code, has_happened in causes.items() if has_happened}


def is_overlap(one: Write, other: Write, key: Key) -> bool:
    """Two writes of a row overlap if one of them has done more, or if an addition may be lost."""
    may_lose_addition = (key, "price") in one.cells & other.cells or (one.adds_to(key) and key in other.deleted)
    return len(one.keys) > 1 or key in one.moved or may_lose_addition


def is_before_script(ledger: Ledger, write: Write) -> bool:
    """Returns whether a write may be concurrent with the script, at its author or at a follower."""
    is_later = write.columns is not None and "label" in write.columns
    scripts = ledger.of_action("fill_column")
    return not is_later and any(write is not script and write.marker not in script.sure for script in scripts)


def has_missed_rows(ledger: Ledger) -> bool:
    """Returns whether a forgotten row has been in several places, or has a write that an order may not have seen."""
    forgotten = ledger.forgotten()
    return any(
        write.moved & forgotten or (write.keys & forgotten and write.marker not in order.sure)
        for order in ledger.orders.values()
        for write in ledger.writes
        if write is not order
    )


def has_cut_rows(ledger: Ledger) -> bool:
    """Returns whether north may have dropped the events of a deleted line, so that its order cannot find them."""
    deleted = {key for write in ledger.of_action("delete") for key in write.deleted}
    is_of_north = any(order.site == "north" for order in ledger.orders.values())
    return ledger.is_cut and is_of_north and bool(deleted & ledger.forgotten())


def has_orphans(sight: Sight) -> bool:
    parents = {(row["id"], row["shop"]) for row in sight.rows.get("sale", ())}
    return any((row["sale"], row["gundb_scope"]) not in parents for row in sight.rows.get("line", ()))
