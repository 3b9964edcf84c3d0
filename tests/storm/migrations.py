"""Changes of the schema. Every site runs all migrations of a life in one order, each at its own time."""

from dataclasses import dataclass, replace

from storm.application import MONTHS, TRIGGERS, Column, Columns
from storm.dice import Dice
from storm.writes import may_have_partitions, value

WIDER = {
    "int": "bigint",
    "numeric(8,2)": "numeric(10,3)",
    "numeric(8,1)[]": "numeric(8,3)[]",
    "real": "float8",
    "interval(0)": "interval",
    "date": "timestamp",
}


@dataclass(frozen=True)
class Addition:
    definition: str
    kind: str = "int"
    # The action on the new column that follows at once. Django drops the default.
    then: str = ""
    is_required: bool = False


ADDITIONS = {
    "add_nullable": Addition("int"),
    "add_unique": Addition("int UNIQUE"),
    "add_default": Addition("int DEFAULT 19"),
    "add_changed_default": Addition("int DEFAULT 19", then="SET DEFAULT 21"),
    "add_dropped_default": Addition("int DEFAULT 19", then="DROP DEFAULT"),
    "add_required": Addition("int NOT NULL DEFAULT 19", then="DROP DEFAULT", is_required=True),
    "add_own_default": Addition("int DEFAULT {of_site}"),
    "add_now": Addition("timestamptz DEFAULT now()", "timestamptz", then="DROP DEFAULT"),
    "add_volatile": Addition("uuid DEFAULT gen_random_uuid()", "uuid", is_required=True),
    "add_sum": Addition("int NOT NULL DEFAULT 5", "sum"),
}
ALTERATIONS = ("change_default", "rename", "widen", "narrow", "time_zone", "drop", "add_again")
# Migrations that a life has at most once: before the tables are tracked, early in the life, and at its end.
BEFORE = ("partitions", "nullable_sum", "checked_sum", "index_key")
EARLY = ("trigger", "row_security")
# Rows whose totals break the CHECK are pending until it goes.
DROP_CHECK = "drop_check"

SCRIPTS = {
    "nullable_sum": "ALTER TABLE tag ALTER hits DROP NOT NULL",
    "checked_sum": "ALTER TABLE product ADD CONSTRAINT shelf CHECK (stock BETWEEN 0 AND 22)",
    "index_key": """ALTER TABLE tag DROP CONSTRAINT tag_pkey; CREATE UNIQUE INDEX tag_pkey ON tag (season, label);
        ALTER TABLE tag REPLICA IDENTITY USING INDEX tag_pkey""",
    "trigger": TRIGGERS,
    "row_security": "ALTER TABLE tag ENABLE ROW LEVEL SECURITY; CREATE POLICY few ON tag USING (label > 'l4')",
    DROP_CHECK: "ALTER TABLE product DROP CONSTRAINT IF EXISTS shelf",
}


@dataclass(frozen=True)
class Migration:
    number: int
    kind: str
    # The table that it changes, if that has a fitting column.
    table: str
    dice: Dice


@dataclass(frozen=True)
class Script:
    """A migration as one site runs it."""

    columns: Columns
    sql: str = ""
    # The script that the user runs instead if gundb refuses a cast that computes.
    after_refusal: str = ""
    # The script for the twins, if it is another.
    for_twins: str = ""


def script(migration: Migration, columns: Columns, site: str) -> Script:
    """Returns the script for a site with these columns. It is empty if no column fits."""
    if migration.kind in ADDITIONS:
        return addition(migration, columns, site)
    if migration.kind == "partitions":
        return partitioning(migration, columns, site)
    if migration.kind == "nullable_sum":
        columns = {**columns, "hits": replace(columns["hits"], kind="nullable sum")}
    if migration.kind in SCRIPTS:
        return Script(columns, SCRIPTS[migration.kind])
    fitting = [first for first, column in columns.items() if not column.is_fixed and fits(migration.kind, column)]
    fitting = migration.dice.shuffled("column", fitting)
    if migration.dice.chance("migrated", 50):
        fitting.sort(key=lambda first: not columns[first].is_migrated)
    fitting.sort(key=lambda first: columns[first].table != migration.table)
    return alteration(migration, columns, fitting[0], site) if fitting else Script(columns)


def partitioning(migration: Migration, columns: Columns, site: str) -> Script:
    """Makes months of the seasons of tags, and partitions the table as this site likes."""

    def rebuild(clause: str, *bounds: tuple[str, str]) -> str:
        partitions = "".join(f"CREATE TABLE tag_{name} PARTITION OF tag {values}; " for name, values in bounds)
        return f"""ALTER TABLE tag ALTER season TYPE date USING {MONTHS[0]}; ALTER TABLE tag RENAME TO old;
            CREATE TABLE tag (LIKE old INCLUDING DEFAULTS) {clause}; {partitions}INSERT INTO tag TABLE old;
            DROP TABLE old; ALTER TABLE tag ADD PRIMARY KEY (season, label), ADD UNIQUE (season, rank)"""

    january = ("p2026_01", f"FOR VALUES FROM ({MONTHS[0]}) TO ({MONTHS[1]})")
    by_month = rebuild("PARTITION BY RANGE (season)", january, ("default", "DEFAULT"))
    halves = [(half, f"FOR VALUES WITH (MODULUS 2, REMAINDER {half})") for half in "01"]
    sql = migration.dice.pick(site, [*[by_month] * 3, rebuild("PARTITION BY HASH (season)", *halves), rebuild("")])
    return Script({**columns, "season": replace(columns["season"], kind="month")}, sql, for_twins=rebuild(""))


def fits(kind: str, column: Column) -> bool:
    return {
        "change_default": not column.is_amount,
        "widen": column.kind in WIDER,
        "narrow": column.kind == "numeric(8,3)",
        "time_zone": column.kind == "timestamp",
        # Only the types tell a joining site's column from an earlier one of its name, so a name is used again once.
        "add_again": not column.is_migrated,
    }.get(kind, True)


def addition(migration: Migration, columns: Columns, site: str) -> Script:
    new, table, name = ADDITIONS[migration.kind], migration.table, f"x{migration.number}"
    sql = f"ALTER TABLE {table} ADD {name} {new.definition.format(of_site=ord(site))}"
    if may_have_partitions(table, columns):
        sql = sql.replace(" UNIQUE", f", ADD UNIQUE (season, {name})")
    if new.then:
        sql += f"; ALTER TABLE {table} ALTER {name} {new.then}"
    return Script({**columns, name: Column(table, name, new.kind, new.is_required, is_migrated=True)}, sql)


def alteration(migration: Migration, columns: Columns, first: str, site: str) -> Script:
    column = replace(columns[first], is_migrated=True)
    table, name, dice = column.table, column.name, migration.dice
    alter, others = f"ALTER TABLE {table}", {key: other for key, other in columns.items() if key != first}

    def retype(kind: str) -> Script:
        using = f" USING {name}::{kind}" if dice.chance("using", 50) else ""
        return Script({**others, first: replace(column, kind=kind)}, f"{alter} ALTER {name} TYPE {kind}{using}")

    match migration.kind:
        case "change_default":
            return Script({**others, first: column}, f"{alter} ALTER {name} SET DEFAULT {value(column, dice)}")
        case "rename":
            renamed = replace(column, name=f"{name}_{migration.number}")
            return Script({**others, first: renamed}, f"{alter} RENAME {name} TO {renamed.name}")
        case "widen":
            return retype(WIDER[column.kind])
        case "narrow":
            narrow = retype("numeric(8,2)")
            rounding = f"LOCK {table}; UPDATE {table} SET {name} = round({name}, 2) WHERE {name} <> round({name}, 2)"
            return replace(narrow, after_refusal=f"{rounding}; {narrow.sql}")
        case "time_zone":
            in_utc = retype("timestamptz")
            in_berlin = replace(in_utc, sql=f"SET LOCAL timezone = 'Europe/Berlin'; {in_utc.sql}")
            return replace(in_berlin, after_refusal=in_utc.sql) if dice.chance(site, 50) else in_utc
        case "drop":
            return Script(others, f"{alter} DROP {name} CASCADE")
    kind = "int" if column.kind == "text" else "text"
    again = {**others, first: Column(table, name, kind, is_migrated=True)}
    return Script(again, f"{alter} DROP {name} CASCADE; {alter} ADD {name} {kind}")
