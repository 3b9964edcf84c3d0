"""The first oracle: a transaction has the same errors and leaves the same rows as it does on untracked tables."""

from collections.abc import Callable, Sequence
from dataclasses import dataclass, field

import psycopg

from storm.application import SERIAL_TABLES
from storm.server import wait_until
from storm.site import Rows, Site, differing_rows
from storm.verdict import Finding, Verdict
from storm.writes import UNTWINNED, Statement, sql

# Beginnings of the SQLSTATEs that the application's statements can have on untracked tables: a value that does not
# fit, a constraint, a savepoint that shrinking has removed, and DDL on a table with deferred triggers pending.
ORDINARY = ("22", "23", "3B", "55006")
RUN_AGAIN = "40001"
REVERTED_ALREADY = "55000"

# Statements after which a transaction's events are checked at once.
HARD_TO_CAPTURE = {"rollback", "exception", "parent", "ddl"}

ORDERS = "SELECT count(*) FROM gundb.event WHERE type = 'gundb.Forgotten'"


@dataclass(frozen=True)
class Failure:
    sqlstate: str
    # The statement's place in the transaction.
    place: int
    message: str = field(compare=False)


def transact(site: Site, statements: Sequence[Statement], arrive: Callable[[], None], is_alone: bool) -> None:
    """Runs a transaction, and checks it.

    `arrive` brings events of another site. `is_alone` says that rows and sequences change in no other way.
    """
    kinds = {statement.kind for statement in statements}
    # The worker writes rows that wait as soon as it can, which the twins cannot follow.
    has_twin = is_alone and not kinds & UNTWINNED and not site.admin.ask("SELECT 1 FROM gundb.pending LIMIT 1")
    # Twins would take rows in hidden ranges.
    has_twin = has_twin and not site.hides_rows()
    # A later arrival would write the row anew from its events, and so hide that they are wrong.
    checked = {statement.table for statement in statements if statement.kind in HARD_TO_CAPTURE and has_twin}
    orders = site.admin.ask(ORDERS) if has_twin else None
    listed = site.check_view(checked)
    failure: Failure | None = None

    def is_final() -> bool:
        nonlocal failure
        if has_twin:
            site.copy_to_twins()
        failure = attempt(site, "public", statements, arrive)
        return not (failure and failure.sqlstate == RUN_AGAIN and site.is_loaded)

    wait_until(is_final, "a site from a dump takes writes")
    site.record.counts["transactions"] += 1
    site.record.counts["commits"] += failure is None
    allowed = [*ORDINARY]
    allowed += [RUN_AGAIN] if "repeatable_read" in kinds else []
    allowed += [REVERTED_ALREADY] if "revert" in kinds else []
    if failure and not failure.sqlstate.startswith(tuple(allowed)):
        raise Finding(Verdict.ERROR, f"{failure.sqlstate}: {failure.message}", failure.sqlstate)
    if has_twin:
        rows = site.rows("public")
        # The worker repeats an order to forget for this site's late events, which deletes rows that the twins have.
        if site.admin.ask(ORDERS) == orders:
            compare(site, failure, rows, attempt(site, "twin", statements, arrive))
        else:
            site.record.counts["transactions overtaken by an order to forget"] += 1
    if wrong := {key: problem for key, problem in site.check_view(checked).items() if key not in listed}:
        lines = [f"{site.name}: after the transaction, check_view: {key}: {wrong[key]}" for key in wrong]
        raise Finding(Verdict.SILENT_DIFFERENCE, "\n".join(lines))


def compare(site: Site, failure: Failure | None, rows: Rows, twin_failure: Failure | None) -> None:
    if failure != twin_failure:
        verdict = Verdict.ERROR if failure else Verdict.OTHER_RESULT
        raise Finding(verdict, f"tables: {failure or 'no error'}\ntwins: {twin_failure or 'no error'}")
    if lines := differing_rows({"tables": rows, "twins": site.rows("twin")}):
        raise Finding(Verdict.OTHER_RESULT, "\n".join(lines))


def attempt(site: Site, schema: str, statements: Sequence[Statement], arrive: Callable[[], None]) -> Failure | None:
    app, admin = (site.app.run, site.admin.run) if schema == "public" else (site.app.ask, site.admin.ask)
    app("BEGIN" if schema == "public" else "BEGIN; SET LOCAL search_path = twin, public")
    drawn = list[tuple[str, str]]()
    for place, statement in enumerate([*statements, None]):
        if statement and statement.kind == "vacuum":
            admin(f"VACUUM (SKIP_LOCKED, TRUNCATE false) {schema}.{statement.table}")
        elif statement and statement.kind == "arrive":
            arrive()
        else:
            try:
                keys = app(sql(statement, site.columns) if statement else "COMMIT")
            except psycopg.Error as error:
                if error.sqlstate is None or site.app.connection.closed:
                    raise
                app(f"ROLLBACK -- after {error.sqlstate}")
                return Failure(error.sqlstate, place, str(error))
            if schema == "public" and statement and statement.kind == "insert" and statement.table in SERIAL_TABLES:
                drawn.append((statement.table, keys[0]))
    note_keys(site, drawn)
    return None


def note_keys(site: Site, keys: list[tuple[str, str]]) -> None:
    for table, key in keys:
        if (table, key) in site.record.keys:
            raise Finding(Verdict.KEY_TWICE, f"{site.name}: a new row of {table} got the key {key}")
        site.record.keys.add((table, key))
