"""A site: a database with the tracked tables in the schema public, and their untracked twins in the schema twin."""

from collections import Counter
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass, field

import psycopg

from storm.application import COLUMNS, FIRST_KEYS, KEYS, SERIAL_TABLES, Columns
from storm.migrations import Migration, script
from storm.server import TEMPLATE, Server, Session

SITES = ("a", "b", "c")

# The SQLSTATE of a change of type that would give rows other values than their events have.
COMPUTES = "GD001"

# The text of each value, by table and key, and by column.
Rows = Mapping[str, Mapping[str, str]]


@dataclass(frozen=True)
class Dump:
    sql: str
    stage: int
    columns: Columns
    # The database into a copy of which the SQL is loaded.
    template: str = "template0"

    @staticmethod
    def of_script(sql: str) -> "Dump":
        """Returns the beginning of a site that has the extension and whatever the SQL creates."""
        return Dump(sql, 0, {}, TEMPLATE)


@dataclass(frozen=True)
class Backup:
    dump: Dump
    recovery_code: str


@dataclass
class Record:
    """The things that all sites of a life have done."""

    story: list[str]
    counts: Counter[str]
    # Pairs of a table and a key from its sequence.
    keys: set[tuple[str, str]] = field(default_factory=lambda: set(FIRST_KEYS))


class Site:
    def __init__(self, name: str, server: Server, record: Record, dump: Dump | None = None) -> None:
        self.name, self.server, self.record = name, server, record
        self.create(dump)

    def create(self, dump: Dump | None) -> None:
        """Creates the database, as a copy of the server's template or from a dump."""
        self.stage, self.columns = (dump.stage, dump.columns) if dump else (0, COLUMNS)
        # After a dump was loaded, transactions may have to be run again.
        self.is_loaded = dump is not None
        self.server.create_database(self.name, dump.template if dump else TEMPLATE)
        if dump:
            self.server.client("psql", self.name, "--no-psqlrc", "--quiet", "--set=ON_ERROR_STOP=1", text=dump.sql)
        self.app = Session(self.server.port, self.name, "app", self.note)
        self.admin = Session(self.server.port, self.name, "postgres", lambda sql: self.note(f"(as postgres) {sql}"))

    def note(self, what: str) -> None:
        if what:
            self.record.story.append(f"{self.name}: {what.strip()}")

    def close(self) -> None:
        self.app.close()
        self.admin.close()

    def url(self) -> str:
        return f"postgres://peer@127.0.0.1:{self.server.port}/{self.name}?sslmode=disable"

    def dump(self, *options: str) -> Dump:
        sql = self.server.client("pg_dump", self.name, "--exclude-table-data=twin.*", *options)
        return Dump(sql, self.stage, self.columns)

    def back_up(self) -> Backup:
        self.note("-- is saved by pg_dump")
        return Backup(self.dump(), self.admin.ask("SELECT gundb.recovery_code()")[0])

    def restore(self, backup: Backup) -> None:
        self.note("-- is dropped, and restored from its dump, with its recovery code and take_over")
        self.close()
        self.server.drop_database(self.name)
        self.create(backup.dump)
        self.admin.ask("SELECT gundb.join(%s)", backup.recovery_code)
        self.admin.ask("SELECT gundb.take_over()")

    def migrate(self, migrations: Sequence[Migration], stage: int) -> None:
        """Runs the migrations up to a stage. None of them fails on untracked tables."""
        for migration in migrations:
            if self.stage < migration.number <= stage:
                plan = script(migration, self.columns, self.name)
                self.app.ask(f"SET LOCAL search_path = twin, public; {plan.for_twins or plan.sql}")
                try:
                    self.app.run(plan.sql)
                except psycopg.Error as error:
                    if error.sqlstate != COMPUTES or not plan.after_refusal:
                        raise
                    self.note("-- refused, as it should be")
                    self.app.run(plan.after_refusal)
                self.columns = plan.columns
        self.stage = max(self.stage, stage)

    def take(self, source: "Site") -> int:
        """Imports the events that another site has and this one lacks. Returns their number."""
        [clock] = self.admin.ask("SELECT gundb.site_clock()::text")
        bundles = source.admin.ask("SELECT gundb.export_bundle(since => %s::gundb.clock)", clock)
        return sum(self.admin.ask("SELECT new FROM gundb.import_bundle(%s)", bundle)[0] for bundle in bundles)

    def retry_pending(self) -> int:
        """Does now what the worker would do at a moment that the seed does not give. Returns how much that was."""
        return int(self.admin.ask("SELECT gundb.retry_pending()")[0])

    def rows(self, schema: str, without: Sequence[str] = ()) -> Rows:
        """Returns the rows of all tables, without some columns."""
        values = "(SELECT json_object_agg(key, value::text) FROM jsonb_each(to_jsonb(r)) WHERE key <> ALL (%s))"
        tables = [
            f"SELECT json_build_array(concat_ws(' ', '{table}', {key}), {values}) FROM {schema}.{table} r"
            for table, key in KEYS.items()
        ]
        return dict(self.app.ask(" UNION ALL ".join(tables), *[list(without)] * len(tables)))

    def hides_rows(self) -> bool:
        return bool(self.admin.ask("SELECT 1 FROM gundb.table_hidden"))

    def check_view(self, tables: Iterable[str]) -> dict[str, str]:
        """Returns the problem of each row that is not what its events give, by its table and key."""
        problems = "SELECT ARRAY[concat('{0} ', key), problem] FROM gundb.check_view('{0}')"
        return dict(pair for table in tables for pair in self.admin.ask(problems.format(table)))

    def copy_to_twins(self) -> None:
        # One statement reads all tables at one moment. Orphans and triggers call for the replica role.
        clear = "; ".join(f"DELETE FROM twin.{table}" for table in KEYS)
        copy = ", ".join(f"copy_{table} AS (INSERT INTO twin.{table} TABLE public.{table})" for table in KEYS)
        positions = ", ".join(
            f"(SELECT setval('twin.{table}_id_seq', last_value, is_called) FROM public.{table}_id_seq)"
            for table in SERIAL_TABLES
        )
        self.app.ask(f"SET LOCAL session_replication_role = replica; {clear}; WITH {copy} SELECT {positions}")


def differing_rows(holders: Mapping[str, Rows]) -> list[str]:
    """Returns a line for each row that some holders lack, and for each value on which they disagree."""
    lines = []
    for key in sorted({key for rows in holders.values() for key in rows}):
        found = {holder: rows[key] for holder, rows in holders.items() if key in rows}
        if len(found) < len(holders):
            lines.append(f"{key} is only in {', '.join(found)}")
        for column in sorted({column for row in found.values() for column in row}):
            values = {holder: row.get(column) for holder, row in found.items()}
            if len(set(values.values())) > 1:
                lines.append(
                    f"{key}, {column}: {', '.join(f'{value} in {holder}' for holder, value in values.items())}"
                )
    return lines
