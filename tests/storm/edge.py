"""An edge node that carries events between sites. It dials them, and knows nothing of tables."""

import json
import subprocess
from pathlib import Path
from typing import Any

from storm.server import TIMEOUT, run_program
from storm.site import Site


def retention_check(command: list[str]) -> Any:
    """Returns the row of an edge node's check retention."""
    # The exit status speaks of all checks.
    done = subprocess.run([*command, "--json", "health"], capture_output=True, text=True, timeout=TIMEOUT, check=False)
    [check] = [row for row in map(json.loads, done.stdout.splitlines()) if row["check"] == "retention"]
    return check


def retention_alarm(command: list[str]) -> str:
    """Returns the message of that check, unless it is OK."""
    check = retention_check(command)
    return "" if check["status"] == "OK" else str(check["message"])


class Edge:
    def __init__(self, program: Path, store: Path) -> None:
        self.command = [str(program), f"--store={store}"]
        self.peers: set[str] = set()
        self.run("init", "--name=relay")

    def run(self, *arguments: str) -> None:
        run_program([*self.command, *arguments])

    def exchange(self, site: Site) -> None:
        site.note("-- exchanges events with the edge node")
        if site.name not in self.peers:
            self.run("peer", "add", site.name, site.url())
            self.peers.add(site.name)
        self.run("sync", "--once", site.name)
