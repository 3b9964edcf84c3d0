"""An application at one site: its directory, commands and web server."""

import base64
import http.cookiejar
import json
import os
import signal
import socket
import subprocess
import urllib.error
import urllib.request
from abc import ABC, abstractmethod
from pathlib import Path
from typing import Any

from load.bench import PATIENCE_S, Lab, Server, until
from storm.production.machines import USER

CACHE = Path("target/two-sites").resolve()
PASSWORD = "correct-horse-9"


class Refused(Exception):
    """An error with which an application has answered."""


class Application(ABC):
    name: str
    schema = "public"
    # Tells apart the dumps of installations of one application.
    variant = ""
    runs_as = USER

    def __init__(self, lab: Lab, site: str, database: Server) -> None:
        self.lab = lab
        self.site = site
        self.database = database
        self.directory = lab.directory / f"{self.name}-{site}"
        subprocess.run(["mkdir", self.directory], user=self.runs_as, check=True)
        self.environment = {"PATH": os.defpath, "HOME": str(self.directory), "LANG": "C.UTF-8"}
        with socket.create_server(("127.0.0.1", 0)) as listener:
            self.port = listener.getsockname()[1]
        self.url = f"http://127.0.0.1:{self.port}"
        self.cookies = http.cookiejar.CookieJar()
        self.browser = urllib.request.build_opener(
            urllib.request.ProxyHandler({}), urllib.request.HTTPCookieProcessor(self.cookies)
        )
        self.configure()

    @abstractmethod
    def configure(self) -> None:
        """Writes the files that the application needs at this site."""

    @abstractmethod
    def install(self) -> None:
        """Fills an empty database."""

    @abstractmethod
    def start(self) -> None:
        """Starts the web server, and logs in."""

    @abstractmethod
    def update(self) -> None:
        """Runs the command that follows the installation of a new version."""

    def run(self, *command: str | Path) -> str:
        done = subprocess.run(
            command, capture_output=True, text=True, user=self.runs_as, cwd=self.directory, env=self.environment,
            timeout=PATIENCE_S, check=False,
        )  # fmt: skip
        if done.returncode:
            raise Refused(f"at {self.site}, {command} failed:\n{done.stdout[-2000:]}{done.stderr[-2000:]}")
        return done.stdout

    def serve(self, *command: str | Path) -> None:
        with (self.lab.directory / "log").open("ab") as log:
            self.web_server = process = subprocess.Popen(
                command,
                stdout=log,
                stderr=log,
                user=self.runs_as,
                cwd=self.directory,
                env=self.environment,
                process_group=0,
            )
        self.lab.stack.enter_context(process)
        self.lab.stack.callback(lambda: os.killpg(process.pid, signal.SIGKILL) if process.poll() is None else None)

        def listens() -> bool:
            if process.poll() is not None:
                raise RuntimeError(f"the web server at {self.site} has ended")
            with socket.socket() as client:
                return client.connect_ex(("127.0.0.1", self.port)) == 0

        until(listens, f"the web server at {self.site} listens")

    def restart(self) -> None:
        os.killpg(self.web_server.pid, signal.SIGTERM)
        self.web_server.wait(PATIENCE_S)
        self.start()

    def request(self, method: str, path: str, body: bytes | None = None, **headers: str) -> bytes:
        request = urllib.request.Request(self.url + path, body, headers, method=method)
        try:
            with self.browser.open(request, timeout=PATIENCE_S) as response:
                return bytes(response.read())
        except urllib.error.HTTPError as error:
            raise Refused(f"at {self.site}, {method} {path}: {error.code} {error.read()[:300]!r}") from None

    def request_json(self, method: str, path: str, body: object, authorization: str) -> Any:
        headers = {"Content-Type": "application/json", "Authorization": authorization}
        return json.loads(self.request(method, path, json.dumps(body).encode() if body else None, **headers) or "null")


def credentials(*parts: object, scheme: str = "Basic") -> str:
    return f"{scheme} {base64.b64encode(':'.join(map(str, parts)).encode()).decode()}"
