"""The course of a day, which is the same for all applications."""

import contextlib
import itertools
import re
import time
from abc import ABC, abstractmethod
from collections.abc import Callable, Iterable, Iterator
from concurrent.futures import ThreadPoolExecutor
from typing import Any, Generic, TypeVar

from load.bench import Lab
from storm.server import holds_within
from two_sites import advice
from two_sites.application import Application, Refused
from two_sites.sites import Mode, Sites, alarms, conflicts

# Seconds within which health must follow what has arrived.
HEALTH_S = 90

App = TypeVar("App", bound=Application)


class Day(ABC, Generic[App]):
    application: type[App]
    kind_of_sites = Sites

    def __init__(self, lab: Lab, mode: Mode) -> None:
        self.lab = lab
        self.mode = mode
        self.failures = 0
        self.started = time.monotonic()
        self.numbers = itertools.count(1)
        # Names of the tasks that were begun.
        self.tasks: list[str] = []
        # For each note, the notes that its site showed before it was written.
        self.earlier_notes: dict[str, list[str]] = {}
        self.say("setting up")
        self.sites = self.kind_of_sites(lab, self.application, mode)
        self.hub = self.application(lab, "hub", self.sites.hub)
        self.branch = self.application(lab, "branch", self.sites.branch)
        self.both = (self.hub, self.branch)

    @abstractmethod
    def prepare(self) -> None:
        """Creates the things on which both sites work."""

    @abstractmethod
    def work(self, app: App, task: str) -> None:
        """Does one task of ordinary work, which conflicts with no other. Its records are named after the task."""

    @abstractmethod
    def judge(self, app: App) -> None:
        """Compares the application's answers with the tasks."""

    @abstractmethod
    def hand_over(self) -> None:
        """Goes on at one site with records that have arrived from the other."""

    @abstractmethod
    def conflict(self) -> None:
        """Does what cannot be right at two sites that are cut off, and expects refusals or warnings."""

    def run(self) -> None:
        for app in self.both:
            app.start()
            self.sites.sync()
        self.prepare()
        if self.mode == Mode.ADVICE:
            self.take_turns(self.hub, self.hub, self.hub)
            self.expect(self.branch, "tables with other values than at the hub", self.sites.differing_tables(), [])
            return self.say(f"{self.failures} failures with no question answered")
        with self.phase("connected, in turns"):
            self.take_turns(self.branch, self.hub)
        with self.phase("connected, at the same time"), ThreadPoolExecutor() as pool:
            list(pool.map(self.do_task, self.both))
        with self.phase("cut, then healed"), self.sites.cut():
            for app in (self.hub, self.hub, self.hub, self.branch):
                self.do_task(app)
        with self.phase("handing over"):
            self.hand_over()
        evening = self.sites.hub("SELECT now()")
        with self.phase("updating, then more work"):
            for app in self.both:
                app.update()
                self.sites.sync()
            self.take_turns(self.branch, self.hub)
        if self.sites.is_shared:
            self.sites.await_rules(checked_after=evening)
            self.expect_no_alarm()
        if self.mode == Mode.ALONE:
            advice.advised(self.application.name).write_text(self.sites.advise())
        if self.mode in (Mode.PROFILE, Mode.ANSWERED_ADVICE):
            self.say("real conflicts")
            self.conflict()
            self.say("\n    ".join(["health at the hub:", *alarms(self.sites.hub)]))
        self.say(f"{self.failures} failures")

    @contextlib.contextmanager
    def phase(self, title: str) -> Iterator[None]:
        self.say(title)
        self.sites.sync()
        with self.failing_if_refused():
            yield
        self.sites.sync()
        for app in self.both:
            with self.failing_if_refused():
                self.judge(app)

    def do_task(self, app: App) -> None:
        task = f"{app.site}{next(self.numbers)}"
        self.tasks.append(task)
        with self.failing_if_refused():
            self.work(app, task)

    def take_turns(self, *apps: App) -> None:
        for app in apps:
            self.do_task(app)
            self.sites.sync()

    def say(self, text: str) -> None:
        print(f"{self.application.name} {time.monotonic() - self.started:4.0f} s  {text}")

    def fail(self, text: str) -> None:
        self.failures += 1
        self.say(f"  FAILED {text}")

    @contextlib.contextmanager
    def failing_if_refused(self) -> Iterator[None]:
        try:
            yield
        except Refused as error:
            self.fail(str(error))

    def expect(self, app: App, what: str, answer: object, right: object) -> None:
        if answer != right:
            self.fail(f"at {app.site}, {what}: {answer}, expected {right}")

    def expect_each_task(self, app: App, what: str, names: Iterable[str]) -> None:
        self.expect(app, what, sorted(names), sorted(self.tasks))

    def expect_distinct(self, app: App, what: str, numbers: list[Any]) -> None:
        self.expect(app, f"{what} that repeat or are empty", [n for n in numbers if not n or numbers.count(n) > 1], [])

    def expect_notes_in_order(self, app: App, notes: list[str]) -> None:
        self.expect(app, "notes", sorted(notes), sorted(self.earlier_notes))
        early = [note for i, note in enumerate(notes) if set(self.earlier_notes[note]) & set(notes[i:])]
        self.expect(app, "notes that stand before one that their site had", early, [])

    def expect_no_alarm(self) -> None:
        """The day had no real conflict, so with a profile each overlap is a false alarm."""
        listed = conflicts(self.sites.hub)
        self.say("\n    ".join([f"conflicts after ordinary work:{'' if listed else ' none'}", *listed]))
        self.expect(self.hub, "overlaps", [line for line in listed if line.startswith("overlap")], [])
        if not self.failures:
            holds_within(lambda: not any(alarms(app.database) for app in self.both), HEALTH_S)
        for app in self.both:
            self.expect(app, "health", alarms(app.database), [])

    def expect_warning(self, what: str, pattern: str) -> None:
        def warns(app: App) -> bool:
            return any(re.search(f"(?s)(WARNING|CRITICAL).*{pattern}", alarm) for alarm in alarms(app.database))

        if not holds_within(lambda: all(map(warns, self.both)), HEALTH_S):
            self.fail(f"no warning of {what}: {[alarms(app.database) for app in self.both]}")

    def expect_refusal(self, what: str, home: App, act: Callable[[], object]) -> None:
        """Applications hide the database's errors, so the message that names the home is looked for in the log."""
        with (self.lab.directory / "log").open(errors="replace") as log:
            log.read()
            try:
                act()
                self.fail(f"{what} was not refused")
            except Refused as error:
                if not re.search(rf"ERROR: .*\b{home.site}\b", log.read()):
                    self.fail(f"the refusal of {what} does not name {home.site}: {error}")
