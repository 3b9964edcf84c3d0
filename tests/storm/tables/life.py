"""A life: its features, its migrations, and the steps that its sites take.

Site a begins the tables, and b and c join. Sites are cut off from each other except when a step connects them, so a
life can be repeated. Any part of a life's steps, statements and migrations is a life too.
"""

from collections.abc import Iterator, Set
from dataclasses import dataclass

from storm import migrations
from storm.application import TABLES
from storm.dice import Dice
from storm.migrations import Migration
from storm.site import SITES
from storm.writes import Statement, draw_transaction

STEPS = 40
MIGRATIONS = 4

# Each feature, with the percentage of lives that have it. Those that cost much time are rare.
FEATURES = {
    # Statements.
    **dict.fromkeys(("upsert", "merge", "rekey", "copy", "savepoint", "exception", "vacuum", "ddl"), 80),
    **dict.fromkeys(("repeatable_read", "arrive", "revert", "truncate"), 60),
    **dict.fromkeys(("money", "parent"), 30),
    # Migrations.
    **dict.fromkeys((*migrations.ADDITIONS, *migrations.ALTERATIONS), 70),
    **dict.fromkeys(migrations.BEFORE, 25),
    "trigger": 40,
    "row_security": 25,
    # Steps.
    **dict.fromkeys(("vacuum_full", "track_again", "toggle_sum", "toggle_exclude"), 60),
    "forget": 25,
    "history_cursor": 15,
    "history_abroad": 10,
    "event_trigger": 20,
    "live": 15,
    "edge": 8,
    "restore": 10,
    "retention": 25,
    # Sites.
    "late_join": 70,
    "schema_only": 12,
    "ordinary_owner": 50,
    "postgresql_18": 50,
}

# Weights of the steps that have no fixed place in a life.
ACTIONS = {
    "write": 44,
    "migrate": 10,
    "vacuum_full": 2,
    "track_again": 1,
    "toggle_sum": 2,
    "toggle_exclude": 2,
    "forget": 4,
    "history_cursor": 5,
    "history_abroad": 5,
    "event_trigger": 5,
    "live": 6,
    "edge": 4,
    "partitions": 20,
}


@dataclass(frozen=True)
class Step:
    site: str
    action: str
    dice: Dice
    # The second site, of a step that has two.
    other: str = "a"
    table: str = TABLES[0]
    # The number of the last migration, of a step that migrates.
    stage: int = 0
    statements: tuple[Statement, ...] = ()


@dataclass(frozen=True)
class Life:
    # The sites that run on PostgreSQL 18; the others run on 15.
    on_18: frozenset[str]
    is_owner_superuser: bool
    migrations: tuple[Migration, ...]
    # The number of the last migration that ran before the tables were tracked.
    first_stage: int
    steps: tuple[Step, ...]

    @property
    def has_retention(self) -> bool:
        return any(step.action == "close_history" for step in self.steps)


def draw_features(seed: int) -> set[str]:
    # The seeds of test-storm in the Makefile are chosen for these labels.
    dice, labels = Dice(f"{seed}/features"), {"retention": "with retention"}
    return {feature for feature, percent in FEATURES.items() if dice.chance(labels.get(feature, feature), percent)}


def used_features(life: Life) -> set[str]:
    """Returns the features that a life has got to use."""
    names = {migration.kind for migration in life.migrations} | {step.action for step in life.steps}
    names |= {statement.kind for step in life.steps for statement in step.statements}
    of_sites = {
        "late_join": any(step.action == "join" for step in life.steps[2:]),
        "ordinary_owner": not life.is_owner_superuser,
        "postgresql_18": bool(life.on_18),
        "retention": life.has_retention,
    }
    return FEATURES.keys() & (names | {name for name, is_used in of_sites.items() if is_used})


def draw_life(seed: int, features: Set[str]) -> Life:
    dice, without = Dice(str(seed)), FEATURES.keys() - features
    # Most of a life happens in one table, so that its writes and migrations meet.
    tables = (*TABLES, *["tag" if "partitions" in features else dice.pick("table", TABLES)] * 3)
    on_18 = dice.pick("on 18", ["abc", "abc", "a", "b", "c", "ab", "bc"]) if "postgresql_18" in features else ""
    plan = tuple(draw_migrations(dice.part("migrations"), tables, features))
    first_stage = len(features & set(migrations.BEFORE)) + dice.pick("first stage", [0, 0, 0, 1])
    steps = tuple(draw_steps(dice.part("steps"), tables, without, first_stage, len(plan)))
    if "retention" in features:
        steps = tuple(with_retention(steps, dice.part("retention"), tables))
    return Life(frozenset(on_18), "ordinary_owner" not in features, plan, first_stage, steps)


def with_retention(steps: tuple[Step, ...], dice: Dice, tables: tuple[str, ...]) -> Iterator[Step]:
    """Yields the steps, and in their middle half those that cut a history once or twice."""
    places = dice.shuffled("places", range(STEPS // 4, STEPS * 3 // 4))[: dice.pick("cuts", [1, 2])]
    for at, step in enumerate(steps):
        yield step
        if at in places:
            here = dice.part(at)
            table = here.pick("table", tables)
            yield Step(here.pick("closing site", "aab"), "close_history", here, table=table)
            for site in here.pick("small sites", ["b", "bc", "bc", "c"]):
                yield Step(site, "retain", here.part(site), table=table)
            yield Step(here.pick("writer", "ab"), "cut", here, table=table)


def draw_migrations(dice: Dice, tables: tuple[str, ...], features: Set[str]) -> Iterator[Migration]:
    # Alterations count twice, since there are fewer of them.
    options = [kind for kind in (*migrations.ADDITIONS, *migrations.ALTERATIONS * 2) if kind in features]
    kinds = [dice.pick(number, options) for number in range(MIGRATIONS) if options]
    for kind in migrations.EARLY:
        if kind in features:
            kinds.insert(dice.below(kind, 2), kind)
    kinds = [kind for kind in migrations.BEFORE if kind in features] + kinds
    kinds += [migrations.DROP_CHECK] if "checked_sum" in features else []
    for number, kind in enumerate(kinds, 1):
        yield Migration(number, kind, dice.pick(f"table {number}", tables), dice.part(number))


def draw_steps(dice: Dice, tables: tuple[str, ...], without: Set[str], first: int, last: int) -> Iterator[Step]:
    """Yields the steps of a life whose migrations go from the stage `first` to `last`."""
    stages = dict.fromkeys(SITES, first)
    weights = {action: weight for action, weight in ACTIONS.items() if action not in without}
    weights["carry"] = dice.pick("carry", [2, 6, 18])
    joins_at = 0 if "late_join" in without else dice.below("join", STEPS)
    backup_at, restore_at = sorted(dice.shuffled("restore", range(STEPS))[:2])
    restored = dice.pick("restored", SITES if joins_at <= backup_at else SITES[:2])

    yield Step("b", "join", dice)
    for at in range(STEPS):
        here = dice.part(at)
        site, other, *_ = here.shuffled("sites", SITES if at >= joins_at else SITES[:2])
        if at == joins_at and "schema_only" not in without:
            source = here.pick("source", SITES[:2])
            stages["c"] = stages[source]
            yield Step("c", "schema_only", here, source, statements=(Statement("insert", "product", here),))
        elif at == joins_at:
            if at > 0:
                stages["c"] = here.pick("stage", [first, stages["a"], stages["a"] + 1, last])
            yield Step("c", "join", here, stage=stages["c"])
        if at in (backup_at, restore_at) and "restore" not in without:
            yield Step(restored, "back_up" if at == backup_at else "restore", here)
        action = here.weighted("action", weights)
        stages[site] += action == "migrate"
        statements = tuple(draw_transaction(here, tables, without)) if action == "write" else ()
        yield Step(site, action, here, other, here.pick("table", tables), stages[site], statements)
