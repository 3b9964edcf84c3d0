"""Runs one project's test suite for tests/applications.sh, and writes the outcome to MODE.json.

    suite.py NAME schema|plain|tracked

Events are written at commit, and most tests roll back. So before a test is cleaned up, its changes are turned into
events, and gundb.check_view compares the tables with their events.
"""

import json
import os
import socket
import sys
import unittest
from importlib import import_module
from pathlib import Path

import gundb
import psycopg

# Wagtail's whole suite takes too long. These modules test some of its core models.
WAGTAIL = """audit_log collection_model comments draft_model locale_model lockable_model
    reference_index revision_model sites translatablemixin workflow workflow_model""".split()
DJANGO = {
    "django-guardian": ("guardian.testapp.testsettings", ["guardian"]),
    "wagtail": ("wagtail.test.settings", [f"wagtail.tests.test_{module}" for module in WAGTAIL]),
}
# Mailman's models and its Alembic migrations. Its whole suite takes too long.
MAILMAN = r"mailman\.(model|database)\.tests"

# DROP TYPE first writes the events of the transaction's changes so far.
WRITE_EVENTS = "DROP TYPE IF EXISTS no_such_type"
ROWS_WRITTEN = """
    SELECT "table"::text, pg_stat_get_xact_tuples_inserted("table") + pg_stat_get_xact_tuples_updated("table")
                          + pg_stat_get_xact_tuples_deleted("table")
      FROM gundb.tracked_table
"""


class Outcome:
    """The results of the tests, and of the checks after each."""

    def __init__(self):
        self.passed, self.failed, self.differences = [], [], []
        self.tables = self.events = self.checks = self.unchecked = 0
        self.test = None

    def write_events(self, connection):
        """Writes the outstanding events. Returns how many rows the session has written to each table."""
        connection.execute(WRITE_EVENTS)
        written = dict(connection.execute(ROWS_WRITTEN))
        self.tables = max(self.tables, len(written))
        return written

    def check(self, connection, before=None):
        """Compares tables with their events: all, or those written since write_events returned `before`."""
        if connection.info.transaction_status == psycopg.pq.TransactionStatus.INERROR:
            self.unchecked += 1
            return
        for table, rows in self.write_events(connection).items():
            if before is None or before.get(table) != rows:
                self.checks += 1
                for key, problem in connection.execute("SELECT * FROM gundb.check_view(%s)", [table]):
                    self.differences.append(f"after {self.test}: {table}, key {key}: {problem}")


def count_events(connection):
    """Returns the number of events written, including those rolled back. The connection must be idle."""
    connection.execute("SELECT pg_stat_force_next_flush()")
    connection.commit()
    query = "SELECT coalesce(sum(n_tup_ins), 0)::bigint FROM pg_stat_user_tables WHERE schemaname = 'tracked'"
    return connection.execute(query).fetchone()[0]


def before(owner, method, action):
    """Makes a method call `action` with its arguments first."""
    original = getattr(owner, method)

    def wrapper(*arguments):
        action(*arguments)
        return original(*arguments)

    setattr(owner, method, wrapper)


def record_results(result_class, outcome):
    before(result_class, "startTest", lambda _, test: setattr(outcome, "test", str(test)))
    before(result_class, "addSuccess", lambda _, test: outcome.passed.append(str(test)))
    for method in ("addError", "addFailure"):
        before(result_class, method, lambda _, test, error: outcome.failed.append(str(test)))
    before(result_class, "addSubTest", lambda _, test, subtest, error: error and outcome.failed.append(str(test)))


def forbid_network():
    """Lets Python code reach only servers that this process has started. libpq is not affected."""
    ports, local = set(), ("localhost", "127.0.0.1", "::1", "", None)

    def audit(event, arguments):
        if event == "socket.bind":
            ports.add(arguments[1][1])
        elif event in ("socket.connect", "socket.sendto"):
            if arguments[1][0] not in local or arguments[1][1] not in ports:
                raise ConnectionRefusedError(f"tests may not connect to {arguments[1]}")
        elif event in ("socket.getaddrinfo", "socket.gethostbyname", "socket.gethostbyaddr"):
            if arguments[0] not in local:
                raise socket.gaierror(f"tests may not look up {arguments[0]}")

    sys.addaudithook(audit)


def run_django(name, mode, outcome):
    import django
    from django.core.management import call_command
    from django.db import connection
    from django.test import TestCase, TransactionTestCase
    from django.test.runner import DiscoverRunner

    module, labels = DJANGO[name]
    engine, database = "django.db.backends.postgresql", os.environ["PGDATABASE"]
    os.environ.update(DJANGO_SETTINGS_MODULE=module, DATABASE_ENGINE=engine)
    settings = import_module(module)
    settings.DATABASES = {"default": {"ENGINE": engine, "NAME": database, "TEST": {"NAME": database}}}
    settings.PASSWORD_HASHERS = ["django.contrib.auth.hashers.MD5PasswordHasher"]
    if mode == "tracked":
        settings.INSTALLED_APPS = [*settings.INSTALLED_APPS, "gundb.django"]
        settings.GUNDB_TRACK = {"*": True}
    django.setup()
    runner = DiscoverRunner(interactive=False, keepdb=True)
    runner.setup_test_environment()
    # Test modules may define models, so they are imported first.
    suite = runner.build_suite(labels)
    runner.setup_databases()
    if mode == "schema":
        return
    call_command("check")

    def driver():
        """Returns psycopg's connection, whose queries Django does not count."""
        connection.ensure_connection()
        return connection.connection

    if mode == "tracked":
        written = {}

        def start(test, *_):
            if isinstance(test, TestCase):
                written.update(outcome.write_events(driver()))

        # The events of a class's fixtures are written once, outside the savepoints of its tests.
        before(TestCase, "_setup_and_call", start)
        before(TestCase, "_fixture_teardown", lambda _: outcome.check(driver(), written))
        before(TransactionTestCase, "_fixture_teardown", lambda _: outcome.check(driver()))
    record_results(unittest.TextTestResult, outcome)
    initial = count_events(driver())
    runner.run_suite(suite)
    outcome.events = count_events(driver()) - initial


def run_mailman(mode, outcome):
    if mode == "schema":
        return  # The suite creates its tables.
    configuration = Path("database.cfg").resolve()
    configuration.write_text(
        "[database]\nclass: mailman.database.postgresql.PostgreSQLDatabase\n"
        f"url: postgresql+psycopg:///{os.environ['PGDATABASE']}\n"
    )
    os.environ["MAILMAN_EXTRA_TESTING_CFG"] = str(configuration)
    import nose2
    from mailman.config import config
    from mailman.database.model import Model
    from nose2.result import PluggableTestResult

    def check(*_):
        if config.db is None:
            return
        if config.db.store.is_active:
            outcome.check(config.db.store.connection().connection.driver_connection)
        else:
            outcome.unchecked += 1

    if mode == "tracked":
        gundb.track(Model.metadata)
        before(PluggableTestResult, "stopTest", check)
    record_results(PluggableTestResult, outcome)
    program = nose2.discover(argv=["nose2", "-P", MAILMAN], exit=False)
    assert hasattr(program, "result"), "nose2 aborted the run"
    config.db.abort()
    outcome.events = count_events(config.db.engine.raw_connection().driver_connection)


def main(name, mode):
    sys.path[:0] = [os.getcwd(), os.path.abspath("src")]
    forbid_network()
    outcome = Outcome()
    if name in DJANGO:
        run_django(name, mode, outcome)
    else:
        run_mailman(mode, outcome)
    Path(f"{mode}.json").write_text(json.dumps(vars(outcome)))


if __name__ == "__main__":
    main(*sys.argv[1:])
