"""Statements of transactions. A statement gets its SQL only at its site, for the columns that the site has by then."""

from collections.abc import Iterator, Set
from dataclasses import dataclass

from storm.application import KEYS, VALUES, Column, Columns
from storm.dice import Dice

GERMAN = "de_DE.UTF-8"

# Weights of the statements that change rows, and of what a transaction does around them. A name that is a feature is
# drawn only in lives that have it.
CHANGES = {"insert": 5, "update": 8, "delete": 2, "shift": 1, "upsert": 1, "merge": 1, "rekey": 1}
PATTERNS = {
    "change": 24,
    "savepoint": 6,
    "exception": 3,
    "vacuum": 2,
    "arrive": 3,
    "revert": 4,
    "copy": 2,
    "truncate": 1,
    "ddl": 2,
    "parent": 2,
}

# Statements that fit one table only.
ONLY_FOR = {"shift": "line", "copy": "tag"}

# Statements that have no twin.
UNTWINNED = {"arrive", "revert"}

# A column of each table by which a parent table can rewrite it, and a column of its key.
REWRITTEN = {"product": ("edits", "id"), "line": ("pos", "id"), "tag": ("hits", "season")}


@dataclass(frozen=True)
class Statement:
    kind: str
    table: str
    dice: Dice


def draw_transaction(dice: Dice, tables: tuple[str, ...], without: Set[str]) -> Iterator[Statement]:
    """Yields the statements of a transaction, without the named features."""
    for setting in ("repeatable_read", "money"):
        if setting not in without and dice.chance(setting, 25):
            yield Statement(setting, tables[0], dice)
    for number in range(1 + dice.below("length", 3)):
        yield from draw_pattern(dice.part(number), tables, without)


def draw_pattern(dice: Dice, tables: tuple[str, ...], without: Set[str]) -> Iterator[Statement]:
    table = dice.pick("table", tables)

    def draw(label: str, weights: dict[str, int]) -> str:
        return dice.weighted(label, {kind: weight for kind, weight in weights.items() if kind not in without})

    def change(label: str) -> Statement:
        kind = draw(label, CHANGES)
        return Statement(kind, ONLY_FOR.get(kind, table), dice.part(label))

    pattern = draw("pattern", PATTERNS)
    if pattern == "savepoint":
        vacuum = [] if "vacuum" in without else [Statement("vacuum", table, dice)]
        # The first VACUUM frees old places, so that the next row takes the one that the second frees.
        yield from (*vacuum, Statement("savepoint", table, dice), change("first"))
        yield from draw_pattern(dice.part("nested"), tables, without)
        if dice.chance("undone", 70):
            yield from (Statement("rollback", table, dice), *vacuum, change("second"))
        else:
            yield Statement("release", table, dice)
        return
    if pattern in ("change", "vacuum", "arrive", "ddl", "parent"):
        yield change("first")
    if pattern != "change":
        yield Statement(pattern, ONLY_FOR.get(pattern, table), dice)


def sql(statement: Statement, columns: Columns) -> str:
    """Returns the SQL of a statement of the application's own session. If it can, it returns the keys of its rows."""
    is_plain = statement.kind in CHANGES and statement.kind != "merge"
    returning = f" RETURNING concat_ws(' ', {KEYS[statement.table]})" if is_plain else ""
    return command(statement, columns) + returning


def command(statement: Statement, columns: Columns) -> str:
    table, dice = statement.table, statement.dice
    row = f"({KEYS[table]}) = {some_key(table, dice)}"
    mine = {first: column for first, column in columns.items() if column.table == table}
    match statement.kind:
        case "insert":
            return f"INSERT INTO {table} {new_row(mine, dice)}"
        case "update":
            return f"UPDATE {table} SET {assignments(mine, dice)} WHERE {row}"
        case "delete":
            return f"DELETE FROM {table} WHERE {row}"
        case "shift":
            position = dice.pick("position", ["pos + 1", "3 - pos"])
            return f"UPDATE line SET pos = {position} WHERE product = {some_key('product', dice)}"
        case "upsert":
            target, action = "code" if table == "product" else KEYS[table], f"UPDATE SET {assignments(mine, dice)}"
            return f"INSERT INTO {table} {new_row(mine, dice)} ON CONFLICT ({target}) DO {action}"
        case "merge":
            action = dice.pick("action", [f"UPDATE SET {assignments(mine, dice)}", "DELETE"])
            actions = f"WHEN MATCHED THEN {action} WHEN NOT MATCHED THEN INSERT {new_row(mine, dice)}"
            return f"MERGE INTO {table} USING (SELECT) s ON {row} {actions}"
        case "rekey" if may_have_partitions(table, columns):
            return f"UPDATE tag SET season = {value(mine['season'], dice)} WHERE {row}"
        case "rekey":
            key = f"label = {value(mine['label'], dice)}" if table == "tag" else "id = -id"
            return f"UPDATE {table} SET {key} WHERE {row}"
        case "copy":
            return copy_tags(columns, dice)
        case "truncate":
            return f"TRUNCATE {table} CASCADE"
        case "exception":
            first, second = (
                command(Statement(dice.pick(label, ["insert", "update", "delete"]), table, dice.part(label)), columns)
                for label in ("first", "second")
            )
            body = f"{first}; {dice.pick('last', [second, 'PERFORM 1/0'])}"
            return f"DO $$BEGIN {body}; EXCEPTION WHEN data_exception OR integrity_constraint_violation THEN END$$"
        case "revert":
            events = f"SELECT e FROM tracked.{table} e WHERE type <> 'gundb.Forgotten' ORDER BY hlc DESC"
            event = f"({events} OFFSET {dice.below('age', 4)} LIMIT 1) s"
            return f"SELECT concat_ws(' ', (e).type, (e).key, (e).data), gundb.revert(e) FROM {event}"
        case "ddl" if may_have_partitions(table, columns):
            return "ALTER TABLE tag ALTER hits SET STATISTICS 10"
        case "ddl":
            return dice.pick(
                "ddl", [f"CLUSTER {table} USING {table}_pkey", f"ALTER TABLE {table} SET (fillfactor = 90)"]
            )
        case "parent":
            return rewrite_through_parent(table, dice)
    return {
        "savepoint": "SAVEPOINT s",
        "rollback": "ROLLBACK TO s",
        "release": "RELEASE s",
        "repeatable_read": "SET TRANSACTION ISOLATION LEVEL REPEATABLE READ",
        "money": f"SET LOCAL lc_monetary = '{GERMAN}'",
    }[statement.kind]


def may_have_partitions(table: str, columns: Columns) -> bool:
    return table == "tag" and columns["season"].kind == "month"


def some_key(table: str, dice: Dice) -> str:
    """Returns a subquery for the key of one of the rows that the table has."""
    key = KEYS[table]
    return f"(SELECT {key} FROM {table} ORDER BY md5(concat({key}, {dice.below('row', 9)})) LIMIT 1)"


def value(column: Column, dice: Dice) -> str:
    if column.kind == "product":
        return some_key("product", dice.part("product"))
    return dice.pick("value", [one for one in VALUES[column.kind] if one != "NULL" or not column.is_required])


def new_row(columns: Columns, dice: Dice) -> str:
    given = {
        column.name: value(column, dice.part(first))
        for first, column in columns.items()
        if column.is_required or dice.chance(first, 40)
    }
    return f"({', '.join(given)}) VALUES ({', '.join(given.values())})"


def assignments(columns: Columns, dice: Dice) -> str:
    """Returns the SET list of one or two columns. Those that migrations have touched are the likeliest."""
    free = dice.shuffled("columns", (first for first in columns if first not in ("season", "label")))
    if dice.chance("migrated", 40):
        free.sort(key=lambda first: not columns[first].is_migrated)

    def assignment(first: str) -> str:
        column = columns[first]
        new = value(column, dice.part(first))
        old = f"coalesce({column.table}.{column.name}, 0) + " if column.is_amount else ""
        return f"{column.name} = {old}{new}"

    return ", ".join(map(assignment, free[: 1 + dice.below("count", 2)]))


def copy_tags(columns: Columns, dice: Dice) -> str:
    """Returns a COPY of two rows, which follow it on lines of their own."""
    given = {first: column for first, column in columns.items() if column.table == "tag" and column.is_required}
    lines = [
        ",".join(value(column, dice.part(f"{line}/{first}")).strip("'") for first, column in given.items())
        for line in range(2)
    ]
    return "\n".join([f"COPY tag ({', '.join(column.name for column in given.values())}) FROM STDIN CSV", *lines])


def rewrite_through_parent(table: str, dice: Dice) -> str:
    """Returns a block that gives a table a parent for a moment, and rewrites it by that. gundb may refuse it."""
    column, key = REWRITTEN[table]
    rewrite = f"ALTER TABLE parent ALTER {column} TYPE int USING {column} + 0"
    by_inheritance = (
        f"CREATE TABLE parent ({column} int); ALTER TABLE {table} INHERIT parent; {rewrite}; "
        f"ALTER TABLE {table} NO INHERIT parent"
    )
    by_partition = (
        f"CREATE TABLE parent (LIKE {table}) PARTITION BY LIST ({key}); "
        f"ALTER TABLE parent ATTACH PARTITION {table} DEFAULT; {rewrite}; ALTER TABLE parent DETACH PARTITION {table}"
    )
    body = f"{dice.pick('way', [by_inheritance, by_partition])}; DROP TABLE parent"
    return f"DO $$BEGIN {body}; EXCEPTION WHEN wrong_object_type OR object_in_use OR SQLSTATE 'GD001' THEN END$$"
