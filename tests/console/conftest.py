"""Two sites: the hub, whose console is tested, and a clinic that it dials."""

import subprocess
import uuid
from collections.abc import Iterator
from pathlib import Path

import pytest
from browser import Browser, until
from sites import PROGRAM, Site, clear_servers

COLUMNS = '{"phone": {"fold": "lww", "value": "phone"}, "visits": {"fold": "sum", "value": "visits"}}'


class Sites:
    """Both have the stream `patients` and its view `patient`."""

    def __init__(self, kind: str, home: Path, browser: Browser) -> None:
        self.hub, self.clinic = Site("hub", kind, home), Site("clinic", "15" if kind == "edge" else kind, home)
        for site in [self.hub, self.clinic]:
            site.gundb("stream", "create", "patients")
            site.gundb("view", "create", "patient", "patients", COLUMNS)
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
        self.browser.shows("Sites in contact")
        self.browser.check()

    def stop(self) -> None:
        if self.daemon:
            self.daemon.terminate()
            self.daemon.wait()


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
    clear_servers()
