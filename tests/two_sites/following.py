"""A branch that starts empty and follows the hub's schema. After it has joined, nobody administers it."""

import contextlib
import difflib
import re
from abc import abstractmethod
from collections.abc import Callable, Iterator

from load.bench import PATIENCE_S, Server, until
from storm.production.world import ask
from two_sites.day import App, Day
from two_sites.sites import Sites, client

# For each tracked table, a query for a hash of its rows. A series is left out, since each site counts its own.
HASHES = """
SELECT format($$SELECT concat_ws(' ', %L, count(*), md5(string_agg(j::text, '' ORDER BY j::text COLLATE "C")))
                  FROM (SELECT to_jsonb(r) - %L::text[] FROM %1$s r) s (j)$$,
              "table", ARRAY(SELECT jsonb_array_elements_text(gundb.table_options("table") -> 'series')))
  FROM gundb.tracked_table ORDER BY "table"::text"""
# Comments, commands of psql, a site's own range of a sequence, and a mark of PostgreSQL 15.20 that pg_dump 18.6 prints.
NOT_COMPARED = re.compile(r"$|--|\\| +(START WITH|(NO )?(MIN|MAX)VALUE)\b|.* SET \(pg_attver=\d+\);")
HISTORIES = "SELECT tablename FROM pg_tables WHERE schemaname = 'tracked' ORDER BY 1"
LAST_STEP = "SELECT coalesce(max(step), 0) FROM gundb.migration"
MISSED_WRITES = "SELECT DISTINCT subject FROM gundb.problem WHERE code = 'step_missed_write' ORDER BY 1"
FAILED_STEP = """
SELECT ARRAY[step::text, script, problem] FROM gundb.migration WHERE site = 'branch' AND state = 'failed'"""


class Following(Sites):
    def join(self) -> None:
        self.begin()
        self.branch = self.lab.server("branch")
        self.accept(self.invite(self.hub.url.replace("postgres@", "")))

    def invite(self, address: str) -> str:
        self.hub("ALTER DATABASE postgres SET gundb.share_ddl = on")
        return self.lab.gundb(self.hub.url, "invite", "branch", "--schema", f"--address={address}")

    def accept(self, code: str, *options: str) -> None:
        command = ("join", "-", "--owner=app", "--follow", f"--timeout={PATIENCE_S}", *options)
        print(self.lab.gundb(self.branch.url, *command, text=code), end="")
        self.await_keys()
        self.sync()

    def exchange_until(self, holds: Callable[[], object], what: str) -> None:
        def holds_after_exchange() -> object:
            self.exchange()
            return holds()

        until(holds_after_exchange, what, 2)


class FollowingByStick(Following):
    """The branch runs PostgreSQL 18."""

    def join(self) -> None:
        self.begin()
        self.lab.machines.template = self.lab.machines.template.with_name("template-18")
        self.branch = self.lab.server("branch")
        stick = self.lab.directory / "stick"
        stick.mkdir()
        code = self.invite(stick.as_uri())
        self.lab.gundb(self.hub.url, "sync", "--once")
        self.accept(code, f"--address={stick.as_uri()}")

    def exchange(self) -> None:
        for site in (self.branch, self.hub, self.branch):
            self.lab.gundb(site.url, "sync", "--once")

    def await_keys(self) -> None:
        self.exchange_until(lambda: self.branch("SELECT bool_and(keys_left > 0) FROM gundb.key_block"), "keys arrive")
        super().await_keys()

    @contextlib.contextmanager
    def apart(self) -> Iterator[None]:
        yield


def rows(site: Server) -> list[str]:
    return [site(query) for query in ask(site.connection, HASHES)]


def histories(site: Server) -> list[str]:
    return ask(site.connection, HISTORIES)


def schema(site: Server) -> list[str]:
    dump = client(site, "pg_dump", "--schema-only", "--schema=public", "--no-privileges")
    # Only PostgreSQL 18 gives names to these constraints.
    dump = re.sub(r"CONSTRAINT \w+_not_null NOT NULL", "NOT NULL", dump)
    return [line for line in dump.splitlines() if not NOT_COMPARED.match(line)]


class Upgrade(Day[App]):
    kind_of_sites = Following
    sites: Following
    # Tables in which the hub's migrations fill rows that the branch changes meanwhile. Health must warn of them.
    filled_tables: tuple[str, ...] = ()

    @abstractmethod
    def migrate(self) -> None:
        """Runs the migrations of the new release at the hub."""

    @abstractmethod
    def use_new_release(self, app: App) -> None:
        """Restarts the application, and tries what is new in it."""

    def replacement(self, script: str) -> str | None:
        """Returns the script that mends a step, if the branch's own rows must make that step fail."""
        return None

    def run(self) -> None:
        self.expect_equal_sites()
        for app in self.both:
            app.start()
            self.sites.sync()
        self.prepare()
        with self.phase("old release"):
            self.take_turns(self.branch, self.hub)
        self.say("cut: the hub migrates")
        with self.sites.apart():
            self.do_task(self.branch)
            self.migrate()
            self.sites.share(self.sites.hub)
            self.use_new_release(self.hub)
            self.do_task(self.hub)
        self.heal()

    def heal(self) -> None:
        self.say("healed")
        self.await_steps()
        self.sites.await_keys()
        self.close_missed_writes()
        with self.phase("new release"):
            self.use_new_release(self.branch)
            self.take_turns(self.branch, self.hub)
        self.expect_equal_sites()
        self.expect_no_alarm()
        self.say(f"{self.failures} failures")

    def await_steps(self) -> None:
        """Watches and mends the branch from the hub."""
        hub = self.sites.hub
        last = hub(LAST_STEP)
        replaced = set()

        def has_run_all() -> object:
            if (failed := hub(FAILED_STEP)) and failed[0] not in replaced:
                step, script, problem = failed
                self.say(problem)
                if (replacement := self.replacement(script)) is None:
                    raise RuntimeError(f"{problem}\n{script}")
                hub(f"SELECT gundb.migrate($script${replacement}$script$, replaces => {step})")
                replaced.add(step)
            return hub(
                f"SELECT step = {last} AND state IN ('done', 'differs') FROM gundb.schema_status WHERE site = 'branch'"
            )

        self.sites.exchange_until(has_run_all, "the branch has run all steps")
        self.say(f"{last} steps, {len(replaced)} replaced")
        problems = ask(hub.connection, "SELECT problem FROM gundb.migration WHERE state <> 'done'")
        self.expect(self.hub, "problems of steps", problems, [])

    def close_missed_writes(self) -> None:
        self.sites.sync()
        self.sites.hub("SELECT gundb.review_conflicts()")
        tables = ask(self.sites.hub.connection, MISSED_WRITES)
        self.expect(self.hub, "tables with writes that a step has missed", tables, list(self.filled_tables))
        for table in tables:
            self.sites.hub(f"SELECT gundb.close_conflicts('{table}')")

    def expect_equal_sites(self) -> None:
        self.sites.sync()
        for read in (schema, histories, rows):
            at_hub = read(self.sites.hub)
            if differences := list(difflib.unified_diff(at_hub, read(self.sites.branch), "hub", "branch", lineterm="")):
                self.fail("\n    ".join([f"differences of {read.__name__}:", *differences[:60]]))
        self.say(f"compared {len(at_hub)} tables with {sum(int(line.split()[1]) for line in at_hub)} rows")
