"""The page examples/till, which uses an edge node's HTTP service from another origin."""

import subprocess
import threading
from collections.abc import Iterator
from functools import partial
from http.server import SimpleHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path

import pytest
from browser import Browser
from selenium.webdriver.common.by import By
from sites import PROGRAM, run

PAGE = Path(__file__).parents[2] / "examples" / "till"
COLUMNS = '{"on_hand": {"fold": "sum", "value": {"Received": "qty", "Sold": "-qty"}}}'


class Till:
    """An edge node, a web server with the page, and a browser."""

    def __init__(self, home: Path) -> None:
        self.command = [PROGRAM, "--store", str(home / "van")]
        self.gundb("init", "--name", "van")
        self.gundb("stream", "create", "stock")
        self.gundb("view", "create", "stock", "stock", COLUMNS)
        self.web = ThreadingHTTPServer(("127.0.0.1", 0), partial(SimpleHTTPRequestHandler, directory=PAGE))
        threading.Thread(target=self.web.serve_forever, daemon=True).start()
        self.origin = f"http://localhost:{self.web.server_port}"
        self.token = self.gundb("grant", "add", "till", "--application", "--origin", self.origin)
        self.browser = Browser(is_plain=False)
        self.address = "127.0.0.1:0"
        self.start()

    def gundb(self, *arguments: str) -> str:
        return run(*self.command, *arguments)

    def start(self) -> None:
        self.daemon = subprocess.Popen(
            [*self.command, "run", "--http", self.address], stderr=subprocess.PIPE, text=True
        )
        assert self.daemon.stderr
        self.address = self.daemon.stderr.readline().split("http://")[1].strip()

    def stop(self) -> None:
        self.daemon.terminate()
        self.daemon.communicate()

    def connect(self, origin: str, token: str) -> None:
        self.browser.driver.get(origin)
        self.browser.driver.find_element(By.NAME, "node").clear()
        self.browser.fill("Node", f"http://{self.address}")
        self.browser.fill("Token", token + "\n")


@pytest.fixture
def till(tmp_path: Path) -> Iterator[Till]:
    till = Till(tmp_path)
    yield till
    till.browser.driver.quit()
    till.web.shutdown()
    till.stop()


def test_page_appends_and_follows_the_view_through_a_restart(till: Till) -> None:
    till.connect(till.origin, till.token)
    till.browser.shows("Live")
    till.gundb("append", "stock", "Received", "--key", "<img src=x>", "--data", '{"qty": 30}')
    till.browser.shows("<img src=x>\t30")
    till.browser.fill("Article", "<img src=x>\n")
    till.browser.shows("Sold 1 of", "<img src=x>\t29")
    till.browser.check()
    till.stop()
    till.browser.fill("Article", "\n")
    till.browser.shows("Not live", "No answer")
    till.start()
    till.browser.fill("Article", "\n")
    till.browser.shows("Live", "Sold 1 of", "<img src=x>\t28")


def test_page_needs_its_token_and_its_origin(till: Till) -> None:
    till.connect(till.origin, "0" * 32)
    till.browser.shows("Not live: no grant has its token")
    till.connect(till.origin.replace("localhost", "127.0.0.1"), till.token)
    till.browser.fill("Article", "A-1\n")
    till.browser.shows("Not live", "No answer")
    assert till.gundb("read", "stock") == ""
