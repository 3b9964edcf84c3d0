"""Two servers under Patroni, with etcd and HAProxy, on free ports of loopback."""

import contextlib
import json
import os
import signal
import socket
import subprocess
import urllib.request
from collections.abc import Callable
from pathlib import Path
from typing import Any

import psycopg
from load.bench import Lab, until
from storm.production.machines import USER

NODES = ("hub_a", "hub_b")

HAPROXY = """
defaults
    mode tcp
    timeout connect 5s
    timeout client 10m
    timeout server 10m
listen primary
    bind 127.0.0.1:{port}
    option httpchk GET /primary
    default-server inter 1s fall 2 rise 1 on-marked-down shutdown-sessions
"""


def free_port() -> int:
    with socket.socket() as probe:
        probe.bind(("127.0.0.1", 0))
        return int(probe.getsockname()[1])


class Hub:
    def __init__(self, lab: Lab, home: Path, is_synchronous: bool) -> None:
        self.lab = lab
        self.home = home
        self.is_synchronous = is_synchronous
        self.port = free_port()
        self.etcd = f"127.0.0.1:{free_port()}"
        self.server_ports = {node: free_port() for node in NODES}
        self.api_ports = {node: free_port() for node in NODES}
        self.managers: dict[str, subprocess.Popen[bytes]] = {}
        self.url = f"postgres://postgres@127.0.0.1:{self.port}/postgres"

        peer = f"http://127.0.0.1:{free_port()}"
        clients = [f"--{kind}-client-urls=http://{self.etcd}" for kind in ("listen", "advertise")]
        peers = [f"--listen-peer-urls={peer}", f"--initial-advertise-peer-urls={peer}"]
        self.spawn("etcd", ["etcd", "--data-dir=etcd", f"--initial-cluster=default={peer}", *clients, *peers])
        servers = (
            f"    server {node} 127.0.0.1:{self.server_ports[node]} check port {self.api_ports[node]}\n"
            for node in NODES
        )
        (lab.directory / "haproxy.cfg").write_text(HAPROXY.format(port=self.port) + "".join(servers))
        self.spawn("haproxy", ["/usr/sbin/haproxy", "-db", "-f", "haproxy.cfg"])
        for node in NODES:
            self.start(node)
            lab.stack.callback(self.kill, node)
        self.await_pair()

    def spawn(self, name: str, command: list[str]) -> subprocess.Popen[bytes]:
        environment = {"PATH": os.environ["PATH"], "PYTHONPATH": str(self.home / "patroni")}
        with (self.lab.directory / f"{name}.log").open("ab") as log:
            process = subprocess.Popen(
                command, stdout=log, stderr=log, user=USER, cwd=self.lab.directory, env=environment
            )
        self.lab.stack.enter_context(process)
        self.lab.stack.callback(process.kill)
        return process

    def configuration(self, node: str) -> dict[str, Any]:
        programs = self.home / "template/tree/bin"
        parameters = {
            "shared_preload_libraries": "gundb",
            "unix_socket_directories": str(self.lab.directory),
            **({} if self.is_synchronous else {"gundb.standby_slots": ",".join(NODES)}),
        }
        announcement = f"SELECT gundb.announce_promotion({'lossless => true' if self.is_synchronous else ''})"
        script = self.lab.directory / f"{node}-pre-promote"
        psql = f"{programs}/psql -X -h {self.lab.directory} -p {self.server_ports[node]} -U postgres"
        script.write_text(f'#!/bin/sh\n{psql} -c "{announcement}"\nexit 0\n')
        script.chmod(0o755)
        shared = {
            "ttl": 20,
            "loop_wait": 2,
            "retry_timeout": 8,
            "maximum_lag_on_failover": 1 << 30,
            "synchronous_mode": self.is_synchronous,
            "synchronous_mode_strict": self.is_synchronous,
            "postgresql": {"use_pg_rewind": True, "use_slots": True, "parameters": {"wal_keep_size": "512MB"}},
        }
        server, api = (f"127.0.0.1:{ports[node]}" for ports in (self.server_ports, self.api_ports))
        return {
            "scope": "hub",
            "name": node,
            "restapi": {"listen": api, "connect_address": api},
            "etcd3": {"hosts": self.etcd},
            "bootstrap": {"dcs": shared, "initdb": [{"encoding": "UTF8"}, {"locale": "C"}, "data-checksums"]},
            "postgresql": {
                "listen": server,
                "connect_address": server,
                "data_dir": str(self.lab.directory / node),
                "bin_dir": str(programs),
                "pgpass": str(self.lab.directory / f"{node}.pgpass"),
                "authentication": {role: {"username": "postgres"} for role in ("superuser", "replication")},
                "pg_hba": [
                    "local all all trust",
                    *(f"host {to} all 127.0.0.1/32 trust" for to in ("all", "replication")),
                ],
                "parameters": parameters,
                "pre_promote": str(script),
            },
        }

    def start(self, node: str) -> None:
        file = self.lab.directory / f"{node}.yml"
        file.write_text(json.dumps(self.configuration(node)))
        self.managers[node] = self.spawn(node, ["/usr/bin/python3", "-m", "patroni", str(file)])

    def kill(self, node: str) -> None:
        """Ends Patroni and the server at once, as a power failure does."""
        manager = self.managers.pop(node, None)
        if manager is None:
            return
        manager.kill()
        manager.wait()
        with contextlib.suppress(OSError):
            first = int((self.lab.directory / node / "postmaster.pid").read_text().split()[0])
            os.kill(first, signal.SIGSTOP)
            for pid in (*map(int, Path(f"/proc/{first}/task/{first}/children").read_text().split()), first):
                with contextlib.suppress(ProcessLookupError):
                    os.kill(pid, signal.SIGKILL)

    def request(self, node: str, path: str, body: dict[str, str] | None = None) -> bytes:
        data = body and json.dumps(body).encode()
        request = urllib.request.Request(f"http://127.0.0.1:{self.api_ports[node]}{path}", data or None)
        with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(request, timeout=60) as answer:
            return bytes(answer.read())

    def answers(self, node: str, path: str) -> bool:
        try:
            self.request(node, path)
        except OSError:
            return False
        return True

    def ask(self, node: str, sql: str) -> Any:
        """Returns the first value of a query at one server; None if that cannot be reached."""
        try:
            with psycopg.connect(host="127.0.0.1", port=self.server_ports[node], user="postgres") as connection:
                return next(iter(connection.execute(sql).fetchone() or ()), None)
        except psycopg.OperationalError:
            return None

    def await_pair(self) -> tuple[str, str]:
        """Waits until one server is the primary, and the other can take its place. Returns their names."""
        found: list[tuple[str, str]] = []

        def is_whole() -> bool:
            for primary, standby in (NODES, NODES[::-1]):
                streams = "SELECT count(*) = 1 FROM pg_stat_replication WHERE state = 'streaming'"
                role = "/sync" if self.is_synchronous else "/replica"
                if self.answers(primary, "/primary") and self.answers(standby, role) and self.ask(primary, streams):
                    found.append((primary, standby))
            return bool(found)

        until(is_whole, "a primary with a standby", 0.5)
        return found[0]

    def switch_over(self) -> None:
        primary, standby = self.await_pair()

        # Patroni refuses until it has published the standby's state.
        def has_switched() -> bool:
            with contextlib.suppress(OSError):
                self.request(primary, "/switchover", {"leader": primary, "candidate": standby})
            return self.answers(standby, "/primary")

        until(has_switched, "a switchover", 2)

    def fail_over(self, go_on_alone: Callable[[], object]) -> None:
        """Kills the primary. Unless the standby is synchronous, `go_on_alone` first runs while it receives nothing."""
        primary, standby = self.await_pair()
        if self.is_synchronous:
            self.kill(primary)
        else:
            receiver = self.ask(standby, "SELECT pid FROM pg_stat_wal_receiver")
            os.kill(receiver, signal.SIGSTOP)
            go_on_alone()
            self.kill(primary)
            # It ends without reading what its socket holds.
            os.kill(receiver, signal.SIGTERM)
            os.kill(receiver, signal.SIGCONT)
        until(lambda: self.answers(standby, "/primary"), "a failover", 0.5)
        self.start(primary)
