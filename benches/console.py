"""Measures the console over the server that console.sh has started: console.py PROGRAM SERVER."""

import gzip
import os
import re
import statistics
import subprocess
import sys
import threading
import time
from collections.abc import Iterator
from contextlib import contextmanager
from http.client import HTTPConnection
from pathlib import Path
from urllib.parse import urlsplit

VIEWERS = 50
# Seconds between the requests of a viewer, as in the page's script.
EVERY = 3
# Seconds of each measurement.
SECONDS = 20


class Console:
    def __init__(self, program: str) -> None:
        store = f"postgres://postgres@127.0.0.1:{os.environ['PGPORT']}/postgres"
        command = [program, "--store", store, "web", "--listen", "127.0.0.1:0"]
        self.process = subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.DEVNULL, text=True)
        assert self.process.stdout
        self.link = urlsplit(self.process.stdout.readline().strip())
        connection = HTTPConnection(self.link.netloc)
        connection.request("GET", self.link.path)
        self.cookie = connection.getresponse().headers["Set-Cookie"].split(";")[0]

    def get(self, path: str) -> tuple[bytes, int]:
        """Returns a page or a file, and the bytes that were sent for it, headers included."""
        connection = HTTPConnection(self.link.netloc)
        connection.request("GET", path, headers={"Cookie": self.cookie, "Accept-Encoding": "gzip"})
        response = connection.getresponse()
        sent = response.read()
        return gzip.decompress(sent), len(sent) + len(response.headers.as_bytes())

    def first_page(self, query: str = "") -> tuple[bytes, int]:
        page, size = self.get(f"/{query}")
        assert b"of 300" in page, page
        return page, size

    def milliseconds(self, query: str, times: int) -> float:
        """Returns the median time of the first page."""
        taken = []
        for _ in range(times):
            begun = time.monotonic()
            self.first_page(query)
            taken.append(time.monotonic() - begun)
        return statistics.median(taken) * 1000

    @contextmanager
    def watched(self) -> Iterator[None]:
        end = threading.Event()

        def watch() -> None:
            while not end.wait(EVERY / VIEWERS):
                self.first_page()

        thread = threading.Thread(target=watch)
        thread.start()
        yield
        end.set()
        thread.join()


def share_of_core(pids: list[int], seconds: int) -> float:
    """Returns the processor time of processes and of their children that have ended, in per cent."""

    def used() -> int:
        fields = [Path(f"/proc/{pid}/stat").read_text().rsplit(")", 1)[1].split() for pid in pids]
        return sum(int(ticks) for one in fields for ticks in one[11:15])

    before = used()
    time.sleep(seconds)
    return (used() - before) / os.sysconf("SC_CLK_TCK") / seconds * 100


def row(title: str, figure: float, unit: str, bar: float | None = None) -> None:
    verdict = "" if bar is None else f"≤ {bar:<5} {'met' if figure <= bar else 'NOT MET'}"
    print(f"{title:<52} {figure:7.2f} {unit:<3} {verdict}", flush=True)


def main(program: str, server: str) -> None:
    console = Console(program)
    pids = [console.process.pid, int(Path(server, "data/postmaster.pid").read_text().split()[0])]
    try:
        page, size = console.first_page()
        files = re.findall(r'"(/[a-z]+\.[a-z]+\?\d+)"', page.decode())
        row("the first page, as sent", size / 1000, "kB", 20)
        row("… with style, script and icon", (size + sum(console.get(file)[1] for file in files)) / 1000, "kB", 20)
        row("… made from the last reading", console.milliseconds("", 101), "ms", 50)
        row("… with a new reading of the site", console.milliseconds("?refresh=1", 11), "ms")
        with console.watched():
            row("50 viewers, console and database, of a core", share_of_core(pids, 3 * SECONDS), "%", 2)
        time.sleep(EVERY)
        row("no viewer, the console", share_of_core(pids[:1], SECONDS), "%", 0)
    finally:
        console.process.terminate()


main(*sys.argv[1:])
