"""Two sites: the hub, whose console is tested, and a clinic that it dials."""

import os
import subprocess
import uuid
from collections.abc import Iterator
from pathlib import Path

import pytest
from browser import Browser, until

PROGRAM = os.environ["GUNDB_BINARY"]
COLUMNS = '{"phone": {"fold": "lww", "value": "phone"}, "visits": {"fold": "sum", "value": "visits"}}'


class Site:
    """An edge store or a database, with the stream `patients` and its view `patient`."""

    def __init__(self, name: str, kind: str, home: Path) -> None:
        self.is_edge = kind == "edge"
        self.database = f"{name}_{uuid.uuid4().hex[:8]}"
        self.server = "" if self.is_edge else f"127.0.0.1:{os.environ[f'GUNDB_PORT_{kind}']}"
        self.store = str(home / name) if self.is_edge else f"postgres://postgres@{self.server}/{self.database}"
        if not self.is_edge:
            self.sql(f"CREATE DATABASE {self.database}", "postgres")
        self.gundb("init", "--name", name)
        self.gundb("stream", "create", "patients")
        self.gundb("view", "create", "patient", "patients", COLUMNS)

    def gundb(self, *arguments: str) -> str:
        return run(PROGRAM, "--store", self.store, *arguments)

    def sql(self, statement: str, database: str = "") -> str:
        return run("psql", "-XAtq", f"postgres://postgres@{self.server}/{database or self.database}", "-c", statement)

    def write(self, key: str, data: str, by: str = "jo") -> None:
        self.gundb("append", "patients", "Updated", "--key", key, "--data", data, "--meta", f'{{"actor": "{by}"}}')

    def answers(self, query: str, expected: str) -> None:
        until(lambda: self.sql(query) == expected, lambda: f"{query} gives {self.sql(query)}, not {expected}")


class Sites:
    def __init__(self, kind: str, home: Path, browser: Browser) -> None:
        self.hub, self.clinic = Site("hub", kind, home), Site("clinic", "15" if kind == "edge" else kind, home)
        self.home, self.browser = home, browser
        self.daemon: subprocess.Popen[bytes] | None = None
        self.role = f"to_{self.clinic.database}"
        self.clinic.sql(f"CREATE ROLE {self.role} LOGIN; SELECT gundb.grant_peer('{self.role}', accept => 'any')")

    def connect(self) -> None:
        url = f"postgres://{self.role}@{self.clinic.server}/{self.clinic.database}"
        self.hub.gundb("peer", "add", "clinic", url)

    def log_in(self, rights: str = "administer") -> None:
        """Starts the hub's daemon, and logs in as ana."""
        token, log = self.home / "ana.token", self.home / "log"
        token.touch(0o600)
        token.write_text(uuid.uuid4().hex)
        configuration = Path(self.hub.store if self.hub.is_edge else self.home) / "gundb.toml"
        with configuration.open("a") as file:
            file.write(f'\n[[grant]]\nname = "ana"\ntoken_file = "{token}"\nconsole = "{rights}"\n')
        command = [PROGRAM, "--store", self.hub.store, "run", "--config", str(configuration), "--web", "127.0.0.1:0"]
        with log.open("w") as file:
            self.daemon = subprocess.Popen(command, stderr=file)
        until(lambda: "gundb: running" in log.read_text(), log.read_text)
        self.browser.driver.get(log.read_text().split("the console is at ")[1].split()[0])
        self.browser.check()
        self.browser.fill("Token", token.read_text() + "\n")
        self.browser.shows("Log out")
        self.browser.check()

    def stop(self) -> None:
        if self.daemon:
            self.daemon.terminate()
            self.daemon.wait()


def run(*command: str) -> str:
    ran = subprocess.run(command, capture_output=True, text=True, check=False)
    assert ran.returncode == 0, f"{command}: {ran.stderr}"
    return ran.stdout.strip()


@pytest.fixture(scope="session", params=["mouse", "plain"])
def browser(request: pytest.FixtureRequest) -> Iterator[Browser]:
    browser = Browser(request.param == "plain")
    yield browser
    browser.driver.quit()


@pytest.fixture(params=["edge", "15", "18"])
def sites(request: pytest.FixtureRequest, tmp_path: Path, browser: Browser) -> Iterator[Sites]:
    sites = Sites(request.param, tmp_path, browser)
    yield sites
    sites.stop()
    for site in [sites.hub, sites.clinic]:
        if not site.is_edge:
            site.sql(f"DROP DATABASE {site.database} WITH (FORCE)", "postgres")
