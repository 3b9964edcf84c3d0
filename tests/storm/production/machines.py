"""The processes of one life. They listen only on sockets in its directory, so their ports clash with nothing."""

import os
import signal
import subprocess
from pathlib import Path
from typing import Any

import psycopg

from storm.server import TIMEOUT, run_program, wait_until

HUB, STANDBY, BRANCH, POOL = 1, 2, 3, 4

# PostgreSQL and PgBouncer refuse to run as root.
USER = "postgres" if os.geteuid() == 0 else None

POOL_CONFIGURATION = """
[databases]
* = host={directory} port={server}
[pgbouncer]
unix_socket_dir = {directory}
listen_port = {port}
auth_type = trust
auth_file = {directory}/users
pool_mode = transaction
default_pool_size = 1
"""


class Machines:
    def __init__(self, template: Path, directory: Path, environment: dict[str, str] | None = None) -> None:
        """`template` is the directory of a server that was stopped."""
        self.template = template
        self.environment = environment
        self.directory = directory
        self.running: dict[int, subprocess.Popen[bytes]] = {}
        self.connections: list[psycopg.Connection[Any]] = []

    def create(self, name: str) -> Path:
        run_program(["cp", "-a", str(self.template / "data"), str(self.directory / name)])
        return self.directory / name

    def start_server(self, name: str, port: int, *settings: str) -> None:
        where = ["-D", str(self.directory / name), "-k", str(self.directory), "-h", "", "-p", str(port)]
        self.start(port, [str(self.template / "tree/bin/postgres"), *where, *(f"--{one}" for one in settings)])

    def start_pool(self) -> None:
        (self.directory / "users").write_text('"app" ""\n"postgres" ""\n')
        file = self.directory / "pool.ini"
        file.write_text(POOL_CONFIGURATION.format(directory=self.directory, server=HUB, port=POOL))
        self.start(POOL, ["/usr/sbin/pgbouncer", str(file)])

    def start(self, port: int, command: list[str]) -> None:
        with (self.directory / "log").open("ab") as log:
            self.running[port] = subprocess.Popen(
                command, stderr=log, user=USER, cwd=self.directory, env=self.environment
            )

        def answers() -> bool:
            try:
                self.connect(port).close()
            except psycopg.OperationalError:
                return False
            return True

        wait_until(answers, f"{command[0]} answers")

    def stop(self, port: int) -> None:
        """Ends a process as a power failure would, if it runs."""
        if process := self.running.pop(port, None):
            process.send_signal(signal.SIGKILL if port == POOL else signal.SIGQUIT)
            process.wait(TIMEOUT)

    def shut_down(self, port: int) -> None:
        """Ends a server in order, so that it loses no commit."""
        process = self.running.pop(port)
        process.send_signal(signal.SIGINT)
        process.wait(TIMEOUT)

    def connect(self, port: int, user: str = "postgres") -> psycopg.Connection[Any]:
        self.connections.append(psycopg.connect(self.url(port, user), autocommit=True, prepare_threshold=None))
        return self.connections[-1]

    def url(self, port: int, user: str = "postgres") -> str:
        return f"postgres://{user}@{str(self.directory).replace('/', '%2F')}:{port}/postgres"

    def end(self) -> list[str]:
        """Stops everything. Returns the lines of the log."""
        for port in list(self.running):
            self.stop(port)
        for connection in self.connections:
            connection.close()
        return (self.directory / "log").read_text(errors="replace").splitlines()
