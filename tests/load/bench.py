"""The servers and programs of a scenario, and its figures."""

import contextlib
import os
import shutil
import signal
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable, Iterator
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from storm.line import Line
from storm.production.machines import USER, Machines
from storm.production.world import ask

PATIENCE_S = 600


@dataclass
class Figure:
    title: str
    value: float
    most: float | None = None
    least: float | None = None

    @property
    def is_met(self) -> bool:
        return (self.most is None or self.value <= self.most) and (self.least is None or self.value >= self.least)

    def __str__(self) -> str:
        value = f"{self.value:,.0f}" if self.value >= 100 else f"{self.value:.3g}"
        target = ", ".join(f"{sign} {n:,g}" for sign, n in (("≤", self.most), ("≥", self.least)) if n is not None)
        return f"| {self.title} | {value} | {target} | {target and ('met' if self.is_met else 'MISSED')} |"


def until(holds: Callable[[], object], what: str, pause_s: float = 0.05) -> None:
    end = time.monotonic() + PATIENCE_S
    while not holds():
        if time.monotonic() > end:
            raise TimeoutError(what)
        time.sleep(pause_s)


def timed(work: Callable[[], object]) -> float:
    start = time.monotonic()
    work()
    return time.monotonic() - start


class Server:
    def __init__(self, machines: Machines, name: str, settings: tuple[str, ...]) -> None:
        self.machines = machines
        self.name = name
        self.settings = settings
        self.port = len(machines.running) + 1
        self.url = machines.url(self.port)
        self.socket = machines.directory / f".s.PGSQL.{self.port}"
        machines.create(name)
        self.start()

    def start(self) -> None:
        self.machines.start_server(self.name, self.port, *self.settings)
        self.connection = self.machines.connect(self.port)

    def restart(self) -> None:
        process = self.machines.running[self.port]
        process.send_signal(signal.SIGINT)
        process.wait(PATIENCE_S)
        self.start()

    def __call__(self, sql: str) -> Any:
        """Returns the first value of the last statement, if it has one."""
        return next(iter(ask(self.connection, sql)), None)

    def repeat(self, times: int, sql: str) -> None:
        """Runs statements for each `i`, each time in a transaction."""
        self(f"DO $$ BEGIN FOR i IN 1..{times} LOOP {sql}; COMMIT; END LOOP; END $$")

    def until(self, condition: str, pause_s: float = 0.05) -> None:
        until(lambda: self(f"SELECT ({condition})"), f"at {self.name}: {condition}", pause_s)

    def dial(self, other: "Server", line: Line | None = None, options: str = "{}") -> None:
        url = f"postgres://postgres@127.0.0.1:{line.port}/postgres" if line else other.url
        self(f"SELECT gundb.add_peer('{other.name}', '{url}', options => '{options}')")

    def sync(self) -> None:
        self.until("SELECT bool_and(gundb.sync_now(name, '60 s')) FROM gundb.peer")

    def join_tables(self) -> None:
        """Joins all tables of the peer that this site dials."""
        self.sync()
        self("SELECT count(*) FROM gundb.track_schema('public', begins => false, strict => true)")
        self.await_tracking()
        self.until("SELECT bool_and(keys_left > 0 AND first_key > 1) IS NOT FALSE FROM gundb.key_block", 0.5)

    def await_tracking(self) -> None:
        tables = self("SELECT count(*) FROM pg_tables WHERE schemaname = 'public'")
        self.until(f"SELECT count(*) = {tables} FROM gundb.tracked_tables()", 0.25)

    def processes(self) -> list[Path]:
        first = self.machines.running[self.port].pid
        others = Path(f"/proc/{first}/task/{first}/children").read_text()
        return [Path(f"/proc/{pid}") for pid in (first, *others.split())]

    def cpu_s(self) -> float:
        """Returns the processor time of the server's processes, those that have ended included."""
        ticks = 0
        for process in self.processes():
            with contextlib.suppress(OSError):
                ticks += sum(map(int, (process / "stat").read_text().rpartition(")")[2].split()[11:15]))
        return ticks / os.sysconf("SC_CLK_TCK")

    def pgbench(self, *arguments: str, script: str | None = None) -> str:
        """Runs pgbench, and returns its report. Fails if a transaction does."""
        command = [str(self.machines.template / "tree/bin/pgbench"), *arguments, *["--file=-"] * bool(script), self.url]
        done = subprocess.run(command, input=script, capture_output=True, text=True, check=False)
        if done.returncode or "failed transactions: " in done.stdout.replace("failed transactions: 0 ", ""):
            raise RuntimeError(done.stdout + done.stderr)
        return done.stdout + done.stderr


class Lab:
    """A directory with the processes that run in it."""

    def __init__(self, machines: Machines, program: Path, stack: contextlib.ExitStack) -> None:
        self.machines = machines
        self.directory = machines.directory
        self.program = program
        self.stack = stack

    def server(self, name: str, *settings: str) -> Server:
        return Server(self.machines, name, settings)

    def site(self, name: str, *settings: str) -> Server:
        server = self.server(name, *settings)
        server("CREATE EXTENSION gundb")
        server(f"SELECT gundb.set_site_name('{name}'), gundb.grant_peer('postgres', accept => 'any')")
        return server

    def sharing(self, tables: str, rows: str = "", options: str = "{}", *settings: str) -> tuple[Server, Server]:
        """Returns two sites that share tables. The second dials the first."""
        a, b = self.site("a", *settings), self.site("b", *settings)
        a(f"{tables}; {rows}")
        a(f"SELECT count(*) FROM gundb.track_schema('public', strict => true, options => '{options}')")
        a.await_tracking()
        b(tables)
        b.dial(a)
        b.join_tables()
        return a, b

    def line(self, to: Path | int, limit: int | None = None) -> Line:
        return self.stack.enter_context(contextlib.closing(Line(to, limit)))

    def gundb(self, store: str, *arguments: str, text: str | None = None, may_fail: bool = False) -> str:
        command = [str(self.program), "--store", store, *arguments]
        done = subprocess.run(command, input=text, capture_output=True, text=True, cwd=self.directory, check=False)
        if done.returncode and not may_fail:
            raise RuntimeError(f"gundb {arguments[0]}: {done.stdout}{done.stderr}")
        return done.stdout

    def daemon(self, store: str) -> subprocess.Popen[bytes]:
        with (self.directory / "log").open("ab") as log:
            command = [str(self.program), "--store", store, "run"]
            process = self.stack.enter_context(subprocess.Popen(command, stdout=log, stderr=log, cwd=self.directory))
        self.stack.callback(process.kill)
        return process


@dataclass
class Bench:
    home: Path
    program: Path
    is_full: bool

    def size(self, small: int, full: int) -> int:
        return full if self.is_full else small

    @contextlib.contextmanager
    def lab(self) -> Iterator[Lab]:
        with tempfile.TemporaryDirectory(dir=self.home) as directory:
            if USER:
                shutil.chown(directory, USER)
            machines = Machines(self.home / "template", Path(directory))
            try:
                with contextlib.ExitStack() as stack:
                    yield Lab(machines, self.program, stack)
            except BaseException:
                print(*machines.end()[-15:], sep="\n", file=sys.stderr)
                raise
            if faults := [line for line in machines.end() if "assertion" in line or "terminated by signal" in line]:
                raise RuntimeError("\n".join(faults))


Scenario = Callable[[Bench], Iterator[Figure]]
