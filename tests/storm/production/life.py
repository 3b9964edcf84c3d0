"""A life: the setup of the hub's server, and the steps that people and accidents take there."""

from dataclasses import dataclass

from storm.dice import Dice

STEPS = 20

DEFAULT_PRIVILEGES = {
    "plain": [],
    "lavish": [f"GRANT ALL ON {kind} TO app" for kind in ("TABLES", "SEQUENCES", "FUNCTIONS", "SCHEMAS")],
    "hardened": [f"REVOKE ALL ON {kind} FROM PUBLIC" for kind in ("FUNCTIONS", "TYPES")],
}

# Settings that some old application has asked for in the hub's database.
ODD_SETTINGS = (
    "standard_conforming_strings = off",
    "backslash_quote = off",
    "array_nulls = off",
    "transform_null_equals = on",
    "quote_all_identifiers = on",
    "DateStyle = 'SQL, DMY'",
    "IntervalStyle = sql_standard",
    "TimeZone = 'Asia/Kolkata'",
    "bytea_output = escape",
    "extra_float_digits = -3",
    "row_security = off",
    "enable_indexscan = off",
    "search_path = public, pg_catalog",
)

# Weights of the steps.
ACTIONS = {"write": 8, "flush": 4, "repeat": 2, "rewrite": 3, "repack": 1, "compare": 2, "command": 1, "standby": 2}
ACTIONS |= {"bulk": 1, "busy": 2}


@dataclass(frozen=True)
class Life:
    version: int
    has_standby: bool
    has_pool: bool
    # The branch drops what the hub has acknowledged.
    has_retention: bool
    # The bytes after which the line to the branch breaks.
    line_limit: int | None
    default_privileges: str
    settings: tuple[str, ...]
    steps: tuple[tuple[str, Dice], ...]


def draw_life(seed: int) -> Life:
    dice = Dice(f"production {seed}")
    has_standby = dice.chance("standby", 80)
    actions = [dice.weighted(at, ACTIONS) for at in range(STEPS)]
    if has_standby:
        # Most failovers follow a time in which the standby was away, and promises were asked for.
        outage = ["outage", *dice.shuffled("outage", ["flush", "repeat", "wait"])] if dice.chance("outage", 75) else []
        at = dice.below("failover", STEPS)
        actions[at:at] = [*outage, "failover"]
    return Life(
        version=dice.pick("version", [15, 18]),
        has_standby=has_standby,
        has_pool=dice.chance("pool", 60),
        has_retention=dice.chance("retention", 30),
        line_limit=60_000 + dice.below("limit", 100_000) if dice.chance("line", 50) else None,
        default_privileges=dice.pick("privileges", list(DEFAULT_PRIVILEGES)),
        settings=tuple(setting for setting in ODD_SETTINGS if dice.chance(setting, 30)),
        steps=tuple((action, dice.part(at)) for at, action in enumerate(actions)),
    )
