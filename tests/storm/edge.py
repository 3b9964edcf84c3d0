"""An edge node that carries events between sites. It dials them, and knows nothing of tables."""

from pathlib import Path

from storm.server import run_program
from storm.site import Site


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
