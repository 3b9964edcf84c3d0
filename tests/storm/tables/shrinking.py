"""The ways to shorten a life of tables, beside leaving out steps."""

from collections.abc import Iterator
from dataclasses import replace

from storm.application import TABLES
from storm.shrinking import FEWER_STEPS, Pass
from storm.site import SITES
from storm.tables.life import Life
from storm.writes import Statement


def without_kinds(life: Life) -> Iterator[Life]:
    """Yields the life without all migrations, all writes to a table, a site that joins, or a costly kind of step."""
    yield replace(life, migrations=())
    for table in TABLES:
        steps = [replace(step, statements=apart_from(table, step.statements)) for step in life.steps]
        yield replace(life, steps=tuple(step for step in steps if step.statements or step.action != "write"))
    for site in reversed(SITES[1:]):
        yield replace(life, steps=tuple(step for step in life.steps if step.site != site))
    for actions in (("write",), ("back_up", "restore"), ("edge",), ("live",), ("retain",), ("cut",)):
        yield replace(life, steps=tuple(step for step in life.steps if step.action not in actions))


def apart_from(table: str, statements: tuple[Statement, ...]) -> tuple[Statement, ...]:
    return tuple(statement for statement in statements if statement.table != table)


def without_migrations(life: Life) -> Iterator[Life]:
    for migration in reversed(life.migrations):
        yield replace(life, migrations=tuple(other for other in life.migrations if other != migration))


def without_statements(life: Life) -> Iterator[Life]:
    for at, step in enumerate(life.steps):
        for place in range(len(step.statements)) if len(step.statements) > 1 else ():
            fewer = replace(step, statements=step.statements[:place] + step.statements[place + 1 :])
            yield replace(life, steps=(*life.steps[:at], fewer, *life.steps[at + 1 :]))


def plainer(life: Life) -> Iterator[Life]:
    yield replace(life, on_18=frozenset())
    yield replace(life, is_owner_superuser=True)


# The boldest cuts come first.
PASSES: list[Pass[Life]] = [without_kinds, without_migrations, *FEWER_STEPS]
PASSES += [without_statements, plainer, without_migrations, FEWER_STEPS[-1]]
