"""PostgreSQL sites and edge nodes, as their operators see them. tests/clusters/src/machine.c gives each its clock."""

import json
import os
import shutil
import struct
import subprocess
import time
from collections.abc import Callable
from dataclasses import dataclass
from datetime import datetime
from pathlib import Path
from typing import Any

import psycopg

from storm.production.machines import USER, Machines
from storm.server import TIMEOUT, run_program, wait_until
from storm.verdict import Finding, Verdict
from storm.years.life import Retention

# Faults that the driver can plant between a site and the ledger.
PLANTS = {
    "no-delay": "every deletion is approved at once",
    "lost-call": "set_retention does nothing if the site has that setting already",
    "dropped-is-equal": "compare says equal in place of dropped",
    "silent-flush": "wait_for_flush does not warn",
    "no-unreceived": "health lacks the problem events_unreceived",
    "failed-call-counts": "health lacks the problem peer_silent for a device whose calls fail",
}
# Seconds after which each timer of a worker has run out.
TIMERS_MAX = 601
# Seconds after which a caller hangs up. On a busy machine, an exchange takes several.
EXCHANGE_MAX = 20


@dataclass(frozen=True)
class Setup:
    """The things that all sites of a life share."""

    home: Path
    directory: Path
    program: Path
    plant: str | None
    tell: Callable[[str], None]


@dataclass(frozen=True)
class Problem:
    code: str
    subject: str | None
    message: str


class Site:
    def __init__(self, name: str, setup: Setup) -> None:
        self.name, self.setup, self.directory = name, setup, setup.directory / name
        self.directory.mkdir()
        self.data, self.backup, self.machine = (self.directory / part for part in ("data", "backup", "machine"))
        # Seconds by which the system clock and the clock of timers are ahead of the real ones.
        self.ahead = self.skipped = 0
        self.set_clock(0)
        if USER:
            shutil.chown(self.directory, USER)
            shutil.chown(self.machine, USER)
        self.environment = os.environ | {
            "LD_PRELOAD": str(setup.home / "machine.so"),
            "GUNDB_MACHINE": str(self.machine),
            "RUNTIME_DIRECTORY": str(self.directory / "run"),
        }
        self.address = str(self.data)

    def note(self, what: str) -> None:
        self.setup.tell(f"{self.name}: {what}")

    def set_clock(self, ahead: int) -> None:
        self.ahead = ahead
        with open(os.open(self.machine, os.O_WRONLY | os.O_CREAT), "wb") as file:
            file.write(struct.pack("3q", self.ahead, 0, self.skipped))

    def clock(self) -> float:
        return time.time() + self.ahead

    def attempt(self, *arguments: str, text: str = "") -> subprocess.CompletedProcess[str]:
        command = [str(self.setup.program), f"--store={self.address}", "--json", *arguments]
        try:
            return subprocess.run(
                command, input=text, env=self.environment, capture_output=True, text=True, timeout=TIMEOUT, check=False
            )
        except subprocess.TimeoutExpired:
            raise Finding(Verdict.STUCK, f"{self.name}: gundb {' '.join(arguments)} did not end") from None

    def gundb(self, *arguments: str, text: str = "", may_end_with: tuple[int, ...] = ()) -> bool:
        """Runs the program. Returns false if it ends with one of the expected exit codes."""
        self.note(f"gundb {' '.join(argument[:60] for argument in arguments)}")
        done = self.attempt(*arguments, text=text)
        if done.returncode:
            self.note(f"-- exit code {done.returncode}: {' '.join((done.stdout + done.stderr).split())}")
            if done.returncode not in may_end_with:
                raise Finding(Verdict.ERROR, f"{self.name}: gundb {arguments[0]}: {done.stderr}", arguments[0])
        return not done.returncode

    def answer(self, *arguments: str) -> list[Any]:
        done = self.attempt(*arguments)
        if done.returncode:
            raise Finding(Verdict.ERROR, f"{self.name}: gundb {arguments[0]}: {done.stderr}", arguments[0])
        return [json.loads(line) for line in done.stdout.splitlines()]

    def shown(self, rows: list[Any]) -> list[Problem]:
        """Returns the problems that call for an operator."""
        hidden = "events_unreceived" if self.setup.plant == "no-unreceived" else None
        alarms = [row for row in rows if row["status"] in ("WARNING", "CRITICAL") and row["code"] != hidden]
        return [Problem(row["code"], row.get("subject"), row["message"]) for row in alarms]


class Device(Site):
    def start(self) -> None:
        (self.directory / "run").mkdir()

    def stop(self) -> None:
        shutil.rmtree(self.directory / "run")

    def sell(self, serials: range) -> None:
        lines = "".join(json.dumps({"type": "Sold", "key": str(serial)}) + "\n" for serial in serials)
        self.gundb("append", "sales", "--lines=-", "--batch=2", text=lines)

    def held(self) -> dict[int, float]:
        """Returns the stamp of each sale by its serial number."""
        events = self.answer("read", "sales")
        return {int(event["key"]): datetime.fromisoformat(event["hlc"][:-5]).timestamp() for event in events}

    def problems(self) -> list[Problem]:
        checks = map(json.loads, self.attempt("health").stdout.splitlines())
        return self.shown([problem for check in checks for problem in check["problems"]])

    def retain(self, retention: Retention | None) -> bool:
        keeper = ["--kept-by=hub"] if retention and retention.has_keeper else []
        keep = f"{retention.keep}s" if retention else "all"
        return self.gundb("stream", "retain", "sales", keep, *keeper, may_end_with=(4, 5))

    def back_up(self, is_dump: bool) -> None:
        run_program(["rm", "-rf", str(self.backup)])
        run_program(["cp", "-a", str(self.data), str(self.backup)])

    def restore(self) -> None:
        shutil.rmtree(self.data)
        run_program(["cp", "-a", str(self.backup), str(self.data)])


class Database(Site):
    """A server of its own, which listens only on a socket in its directory."""

    def __init__(self, name: str, setup: Setup, version: int) -> None:
        super().__init__(name, setup)
        self.note(f"-- is on PostgreSQL {version}")
        self.machines = Machines(setup.home / str(version), self.directory, self.environment)
        self.address = self.machines.url(1)
        # True if the last statement of the story gave a warning.
        self.has_warned = False
        self.dump: str | None = None

    def start(self) -> None:
        if not self.data.exists():
            self.machines.create("data")
        self.machines.start_server("data", 1)
        self.connection = self.machines.connect(1)
        self.connection.add_notice_handler(self.take_notice)

    def take_notice(self, notice: psycopg.errors.Diagnostic) -> None:
        if notice.severity_nonlocalized == "WARNING":
            self.has_warned = True
            self.note(f"-- warns: {notice.message_primary}")

    def stop(self) -> None:
        self.machines.shut_down(1)

    def ask(self, sql: str, *parameters: object) -> list[Any]:
        """Returns the first column of the rows."""
        cursor = self.connection.execute(sql.encode(), parameters or None)
        return [row[0] for row in cursor] if cursor.description else []

    def run(self, sql: str) -> Any:
        self.note(sql)
        self.has_warned = False
        return next(iter(self.ask(sql)), None)

    def sync(self) -> bool:
        """Exchanges with the hub, until that is done or the site says why it is not."""
        for _ in range(EXCHANGE_MAX):
            if (is_in_sync := self.run("SELECT gundb.sync_now('hub', '1 s')")) or self.has_warned:
                return bool(is_in_sync)
        return False

    def work(self, now: int) -> None:
        """Lets the worker's timers run out, at least up to the true time, and waits until it has done what was due."""
        idle = "SELECT state_change FROM pg_stat_activity WHERE backend_type = 'gundb worker' AND state = 'idle'"
        # A worker rests for a multiple of the time that its work has taken, so none may be skipped meanwhile.
        wait_until(lambda: self.ask(idle), "the worker is idle")
        self.skipped = max(self.skipped + TIMERS_MAX, now)
        self.set_clock(self.ahead)
        [woken] = self.ask("SELECT now() FROM pg_reload_conf()")
        wait_until(lambda: self.ask(f"{idle} AND state_change > %s", woken), "the worker has woken")

    def sell(self, serials: range) -> None:
        self.run(f"INSERT INTO sales (type, key) SELECT 'Sold', generate_series({serials[0]}, {serials[-1]})")

    def held(self) -> dict[int, float]:
        rows = self.ask("SELECT ARRAY[key::float8, date_part('epoch', hlc::timestamptz)] FROM sales")
        return {int(serial): stamp for serial, stamp in rows}

    def problems(self) -> list[Problem]:
        return self.shown(self.ask("SELECT to_jsonb(p) FROM gundb.problem p"))

    def retain(self, retention: Retention | None) -> bool:
        keep = f"'{retention.keep}'" if retention else "NULL"
        keeper = "'hub'" if retention and retention.has_keeper else "NULL"
        now = "SELECT max(extract(epoch FROM keep)) FROM gundb.retention"
        if self.setup.plant == "lost-call" and self.ask(now) == [retention and retention.keep] and keeper == "NULL":
            return True
        try:
            self.run(f"SELECT gundb.set_retention('sales', {keep}, {keeper})")
        except psycopg.errors.ObjectNotInPrerequisiteState as error:
            self.note(f"-- {error.diag.message_primary}")
            return False
        return True

    def client(self, program: str, *arguments: str, text: str = "") -> str:
        return run_program([str(self.machines.template / "tree/bin" / program), *arguments, "-d", self.address], text)

    def back_up(self, is_dump: bool) -> None:
        self.dump = self.client("pg_dump") if is_dump else None
        if not is_dump:
            self.stop()
            run_program(["rm", "-rf", str(self.backup)])
            run_program(["cp", "-a", str(self.data), str(self.backup)])
            self.start()

    def restore(self) -> None:
        roles = self.ask("SELECT oid::regrole::text FROM pg_roles WHERE starts_with(rolname, 'gundb_')")
        self.stop()
        shutil.rmtree(self.data)
        if not self.dump:
            run_program(["cp", "-a", str(self.backup), str(self.data)])
        self.start()
        if self.dump:
            script = "".join(f"CREATE ROLE {role} LOGIN;\n" for role in roles) + self.dump
            self.client("psql", "--no-psqlrc", "--quiet", "--set=ON_ERROR_STOP=1", text=script)


Member = Database | Device
