"""Partitions of the table tag: by month, by hash or none, as each site likes. Its twin never has any.

The fourth oracle: no change of partitions deletes a row, and one that only moves rows makes no event at all.
"""

import psycopg

from storm.application import MONTHS
from storm.dice import Dice
from storm.site import Site
from storm.verdict import Finding, Verdict

STRATEGY = "SELECT partstrat::text FROM pg_partitioned_table WHERE partrelid = 'tag'::regclass"
PARTITIONS = "SELECT relid::text FROM pg_partition_tree('tag') WHERE isleaf ORDER BY 1"
HAS_PARTMAN = "SELECT 1 FROM pg_extension WHERE extname = 'pg_partman'"
# The event trigger of some lives would not find its table during CREATE EXTENSION.
ADD_PARTMAN = """SET LOCAL session_replication_role = replica;
    CREATE SCHEMA partman AUTHORIZATION app; CREATE EXTENSION pg_partman SCHEMA partman;
    GRANT ALL ON ALL TABLES IN SCHEMA partman TO app"""
# pg_partman takes over the partitions that exist.
CONFIGURE_PARTMAN = """CREATE TABLE IF NOT EXISTS partman.template ();
    INSERT INTO partman.part_config
        (parent_table, control, partition_type, partition_interval, datetime_string, template_table)
    VALUES ('public.tag', 'season', 'native', '1 mon', 'YYYY_MM', 'partman.template') ON CONFLICT DO NOTHING"""

# A detached table has missed changes of its rows, an order to forget, or a migration.
OUTDATED = ("GD017", "55000", "42804")


def change(site: Site, dice: Dice, may_use_partman: bool) -> None:
    strategy = site.app.ask(STRATEGY)
    if strategy == ["h"]:
        modulus = dice.pick("modulus", [1, 2, 3])
        create = "CREATE TABLE tag_{0} PARTITION OF tag FOR VALUES WITH (MODULUS {1}, REMAINDER {0})"
        new = "; ".join(create.format(remainder, modulus) for remainder in range(modulus))
        run(site, moving("true", f"DROP TABLE {', '.join(site.app.ask(PARTITIONS))}; {new}"))
    # pg_partman needs a partition beside the default one.
    elif may_use_partman and len(site.app.ask(PARTITIONS)) > 1 and dice.chance("pg_partman", 40):
        run_partman(site, dice)
    elif strategy:
        month = dice.pick("month", MONTHS)
        table = name_of(month)
        if table not in site.app.ask(PARTITIONS):
            add(site, month, dice)
            return
        detach, drop = f"ALTER TABLE tag DETACH PARTITION {table}", f"DROP TABLE {table}"
        run(site, dice.pick("way", [detach, detach, drop, moving(f"season = {month}", drop)]))


def show_all(site: Site, dice: Dice) -> None:
    """Gives each month its partition, after which nothing may be hidden."""
    if site.app.ask(STRATEGY) != ["r"]:
        return
    for month in MONTHS:
        if name_of(month) not in site.app.ask(PARTITIONS):
            add(site, month, dice.part(month))
    if site.hides_rows():
        raise Finding(Verdict.FALSE_ALARM, f"{site.name}: a range is hidden although it has a partition")


def add(site: Site, month: str, dice: Dice) -> None:
    table, rows = name_of(month), f"season = {month}"
    bounds = f"FOR VALUES FROM ({month}) TO (date {month} + interval '1 month')"
    attach = f"ALTER TABLE tag ATTACH PARTITION {table} {bounds}"
    if site.app.ask("SELECT to_regclass(%s)::text", table) == [table]:
        try:
            # Rows whose events a retention has dropped are given again.
            run(site, moving(rows, attach), allowed="Inserted")
        except psycopg.Error as error:
            if error.sqlstate not in OUTDATED:
                raise
            site.app.run(f"DROP TABLE {table} -- after {error.sqlstate}")
        else:
            return
    fill = f"WITH moved AS (DELETE FROM tag WHERE {rows} RETURNING *) INSERT INTO {table} TABLE moved"
    filled = f"LOCK tag; CREATE TABLE {table} (LIKE tag); {fill}; {attach}"
    run(site, dice.pick("way", [filled, moving(rows, f"CREATE TABLE {table} PARTITION OF tag {bounds}")]))


def run_partman(site: Site, dice: Dice) -> None:
    if not site.admin.ask(HAS_PARTMAN):
        site.admin.run(ADD_PARTMAN)
    site.app.run(CONFIGURE_PARTMAN)
    if dice.chance("retention", 50):
        keeps, now = dice.chance("keeps", 50), dice.pick("now", ["2026-02-15", "2026-03-15"])
        call = f"drop_partition_time('public.tag', '1 day', {keeps}, p_reference_timestamp => '{now}')"
    else:
        # pg_partman would put the rows into a detached table of their partition's name.
        for table in sorted({name_of(month) for month in MONTHS} - set(site.app.ask(PARTITIONS))):
            site.app.run(f"DROP TABLE IF EXISTS {table}")
        call = "partition_data_time('public.tag', 3)"
    run(site, f"LOCK tag; SELECT partman.{call}")


def name_of(month: str) -> str:
    return f"tag_p{month[1:5]}_{month[6:8]}"


def moving(rows: str, ddl: str) -> str:
    """Returns a transaction that takes rows out of the table while its partitions change."""
    aside = f"CREATE TEMPORARY TABLE aside ON COMMIT DROP AS SELECT * FROM tag WHERE {rows}"
    return f"LOCK tag; {aside}; DELETE FROM tag WHERE {rows}; {ddl}; INSERT INTO tag TABLE aside"


def run(site: Site, sql: str, allowed: str = "") -> None:
    """Runs a transaction, which may append events of one type only."""
    site.app.run(f"""SET LOCAL gundb.context = '{{"allowed": "{allowed}"}}'; {sql}""")
    if events := site.admin.ask("SELECT concat_ws(' ', type, key) FROM tracked.tag WHERE meta->>'allowed' <> type"):
        raise Finding(Verdict.OTHER_RESULT, f"{site.name}: a change of partitions has appended {', '.join(events)}")
