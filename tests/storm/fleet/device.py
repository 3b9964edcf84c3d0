"""An edge node of the fleet, and its way to the hub."""

import json
import re
import shutil
import subprocess
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from pathlib import Path
from tempfile import TemporaryDirectory
from uuid import UUID

from storm.edge import retention_alarm, retention_check
from storm.fleet.database import VIEW, Database, Doses
from storm.holdings import Unread, parse_dot, whole_lanes
from storm.server import TIMEOUT, run_program, wait_until

WAYS = ("sql", "grpc", "stick")


class Gateway:
    """The program beside the hub, which listens for gRPC and reads sticks."""

    def __init__(self, program: Path, hub: Database, directory: Path, port: int) -> None:
        self.command, self.directory, self.port = [str(program), f"--store={hub.url('postgres')}"], directory, port

    @contextmanager
    def listening(self) -> Iterator[None]:
        configuration, log = self.directory / "gateway.toml", self.directory / "gateway.log"
        configuration.write_text(f'[listen]\naddress = "127.0.0.1:{self.port}"\n')
        with log.open("w") as output:
            daemon = subprocess.Popen([*self.command, "run", f"--config={configuration}"], stdout=output, stderr=output)
        try:
            wait_until(lambda: "listen" in log.read_text(), "gundb run listens")
            yield
        finally:
            daemon.terminate()
            daemon.wait(TIMEOUT)


class Device:
    def __init__(self, name: str, way: str, gateway: Gateway, directory: Path, tell: Callable[[str], None]) -> None:
        self.name, self.way, self.gateway, self.tell = name, way, gateway, tell
        self.store, self.backup = directory / "store", directory / "backup"
        # A stick is in the hub only while this link exists.
        self.stick, self.slot = directory / "stick", directory / "slot"
        self.stick.mkdir(parents=True)
        self.command = [gateway.command[0], f"--store={self.store}"]
        self.code = ""
        # The site's UUID, once it has joined.
        self.site = ""
        self.is_stopped = False
        # Options of gundb join that set retentions.
        self.keep_options: list[str] = []
        # Serial numbers of its own events.
        self.written: set[object] = set()
        # Outputs of commands that only read. No daemon has the store, so they hold until another command has run.
        self.readings: dict[tuple[str, ...], str] = {}

    def note(self, what: str) -> None:
        self.tell(f"{self.name} ({self.store.parent.name}): {what}")

    def ask(self, *arguments: str) -> str:
        self.readings.clear()
        return run_program([*self.command, *arguments])

    def read(self, *arguments: str) -> str:
        if arguments not in self.readings:
            self.readings[arguments] = run_program([*self.command, "--json", *arguments])
        return self.readings[arguments]

    def run(self, *arguments: str) -> None:
        self.note(f"gundb {' '.join(arguments)}")
        self.ask(*arguments)

    def attempt(self, command: list[str]) -> bool:
        """Runs a command that the other end may refuse. Returns whether it succeeded."""
        self.readings.clear()
        done = subprocess.run(command, capture_output=True, text=True, timeout=TIMEOUT, check=False)
        if done.returncode != 0:
            self.note(f"-- {' '.join((done.stdout + done.stderr).split())}")
        return done.returncode == 0

    def address(self, hub: Database) -> str:
        return {"sql": hub.url(), "grpc": f"grpc://127.0.0.1:{self.gateway.port}", "stick": f"file://{self.slot}"}[
            self.way
        ]

    @contextmanager
    def stick_in_hub(self) -> Iterator[None]:
        self.stick.rename(self.slot)
        try:
            yield
        finally:
            self.slot.rename(self.stick)

    def hub_reads_stick(self) -> bool:
        self.note("-- the stick visits the hub")
        with self.stick_in_hub():
            return self.attempt([*self.gateway.command, "sync", "--once", "--timeout=10", self.name])

    def call(self) -> bool:
        """Exchanges events with the hub, or with the stick. Returns whether that succeeded."""
        self.note("gundb sync --once" if self.site else " ".join(["gundb join CODE", *self.keep_options]))
        address = [f"--address=file://{self.stick}"] if self.way == "stick" else []
        join = ["join", self.code, *address, *self.keep_options]
        command = [*self.command, *(["sync", "--once"] if self.site else join), "--timeout=10"]
        if self.way == "grpc":
            with self.gateway.listening():
                has_succeeded = self.attempt(command)
        else:
            has_succeeded = self.attempt(command)
        if has_succeeded and not self.site:
            self.site = json.loads(self.read("status"))["site"]
            self.ask("forgotten", "after", "0s")
            for stream in ("visits", "prices"):
                self.ask("stream", "create", stream)
            self.ask("view", "create", "chart", "visits", VIEW)
        return has_succeeded

    def append(self, stream: str, key: str, data: dict[str, object], event: UUID) -> None:
        self.written.add(data["serial"])
        self.run("append", stream, "Seen", f"--key={key}", f"--data={json.dumps(data)}", f"--id={event}")

    def pull_only_prices(self) -> None:
        self.note("-- pulls only prices from now on")
        configuration = self.store / "gundb.toml"
        text = re.sub(r"(?m)^pull = .*\n", "", configuration.read_text())
        configuration.write_text(text.replace("[[peer]]\n", '[[peer]]\npull = ["prices"]\n'))

    def places_with(self, marker: str) -> list[str]:
        readings = {stream: ["read", stream] for stream in self.streams()} | {
            view: ["view", "show", view] for view in self.views()
        }
        return [place for place, arguments in readings.items() if marker in self.read(*arguments)]

    def streams(self) -> dict[str, int]:
        """Returns the number of events in each stream."""
        return {row["stream"]: row["events"] for row in map(json.loads, self.read("stream", "list").splitlines())}

    def is_narrowed(self) -> bool:
        return 'pull = ["prices"]' in (self.store / "gundb.toml").read_text()

    def unread(self, stream: str) -> Unread:
        if not self.streams().get(stream):
            return Unread(set())
        dots = [json.loads(line)["dot"] for line in self.read("read", stream).splitlines()]
        stream_id, clock = dots[0].split("/")[1], json.loads(json.loads(self.read("clock"))["clock"])
        heads = {(f"{site}/{lane}", seq) for site in clock for lane, seq in clock[site].get(stream_id, {}).items()}
        return Unread(whole_lanes(heads) - set(map(parse_dot, dots)), self.streams()[stream] - len(dots))

    def retention_alarm(self) -> str:
        return retention_alarm(self.command)

    def agree_to_partial_views(self) -> None:
        for problem in retention_check(self.command)["problems"]:
            if problem["code"] == "view_partial":
                self.run(*problem["steps"][-1]["command"].split()[1:])

    def accept_gap(self, stream: str) -> None:
        self.run("stream", "accept-gap", stream)

    def self_check(self) -> list[str]:
        return [f"gundb {name} fails" for name in ("self-check", "verify") if not self.attempt([*self.command, name])]

    def views(self) -> list[str]:
        return [json.loads(line)["view"] for line in self.read("view", "list").splitlines()]

    def doses(self) -> Doses:
        events = json.loads(self.read("digest", "visits"))["digest"].replace("-", "")
        if "doses" not in self.views():
            return Doses(events, "", "")
        rows = json.loads(self.read("view", "digest", "doses"))["digest"].replace("-", "")
        return Doses(events, rows, "" if self.attempt([*self.command, "view", "check", "doses"]) else "see above")

    def serials(self) -> set[int]:
        """Returns the serial numbers of all events in the store."""
        events = "".join(self.read("read", stream) for stream in ("visits", "prices"))
        return {int(serial) for serial in re.findall(r'"serial": ?(\d+)', events)}

    def orders(self) -> set[str]:
        return {json.loads(line)["id"] for line in self.read("forgotten").splitlines()}

    def has_heard_of_revocation(self, site: str) -> bool:
        return site in self.read("revoked")

    def forged_bundles(self) -> list[bytes]:
        """Returns what a relay can make of the device's events without its key: all of them, and one more."""
        with TemporaryDirectory(dir=self.store.parent) as directory:
            copy, bundles = Path(directory, "store"), Path(directory, "bundles")
            shutil.copytree(self.store, copy, ignore=shutil.ignore_patterns("secret.key"))
            command = [self.command[0], f"--store={copy}"]
            run_program([*command, "append", "prices", "Forged"])
            run_program([*command, "bundle", "export", str(bundles)])
            return [file.read_bytes() for file in sorted(bundles.iterdir())]

    def back_up(self) -> None:
        self.note("-- its directory is copied")
        shutil.rmtree(self.backup, ignore_errors=True)
        shutil.copytree(self.store, self.backup)

    def restore(self) -> None:
        self.note("-- its directory is replaced by the copy")
        self.readings.clear()
        shutil.rmtree(self.store)
        shutil.copytree(self.backup, self.store)
