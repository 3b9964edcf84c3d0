"""Pictures of every page: wide and narrow, light and dark. `make screenshots` runs this. Each page is checked too."""

import os
import re
import subprocess
import time
from collections.abc import Callable
from pathlib import Path

import pytest
import scenes
from browser import Browser
from sites import run

# Seconds for which the first page is open before its picture is taken, so that the plots have points.
WATCHED = 30


def photograph(browser: Browser, path: Path) -> list[str]:
    """Takes the four pictures of a page. Returns its faults."""
    faults = []
    for width, scheme in [(1280, "light"), (1280, "dark"), (360, "dark"), (360, "light")]:
        browser.look(width, scheme)
        name = f"{path.name}-{width}-{scheme}"
        browser.photograph(path.with_name(f"{name}.png"))
        # Each width and each scheme is checked once.
        if (width, scheme) in [(1280, "light"), (360, "dark")]:
            faults += [f"{name}: {fault}" for fault in browser.faults()]
    return faults


@pytest.mark.parametrize(
    "build", [scenes.empty, scenes.usual, scenes.decisions, scenes.sixty, scenes.overfull, scenes.edge]
)
def test_pages_are_photographed(build: Callable[[Path], scenes.Scene], tmp_path: Path) -> None:
    folder = Path(os.environ["GUNDB_SCREENSHOTS"], build.__name__)
    folder.mkdir(parents=True, exist_ok=True)
    scene, browser = build(tmp_path), Browser(is_plain=False)
    faults = []
    try:
        link = scene.console()
        browser.driver.get(link)
        browser.shows("Sites in contact")
        time.sleep({scenes.usual: WATCHED, scenes.empty: 0}.get(build, WATCHED / 5))
        for name, path in scene.pages.items():
            browser.open(link.split("/login")[0] + path)
            faults += photograph(browser, folder / name)
        if build is scenes.usual:
            browser.open(link.split("/login")[0] + scene.pages["invite"])
            browser.fill("Name", "tablet-9")
            browser.fill("Address", "grpc://hub.example")
            browser.run("Invite")
            faults += photograph(browser, folder / "code")
    finally:
        browser.driver.quit()
        scene.stop()
    assert not faults, "\n".join(faults)


def test_the_demo_is_photographed(tmp_path: Path) -> None:
    """Takes the picture of the README: the airports go on flying, and the link to La Guardia is paused."""
    demo = Path(__file__).parents[2] / "examples" / "demo.sh"
    environment = os.environ | {"DEMO_KEEP": "1", "DEMO_KEPT": str(tmp_path / "kept")}
    with (tmp_path / "log").open("w") as log:
        subprocess.run([demo], env=environment, stdout=log, stderr=log, check=True)
    said, browser = (tmp_path / "log").read_text(), Browser(is_plain=False)
    try:
        jfk = re.findall(r"psql (\S+) +# jfk", said)[0]
        run("psql", "-X", jfk, "-c", "SELECT gundb.pause_peer('lga'); SELECT count(*) FROM gundb.self_check()")
        browser.driver.get(re.findall(r"http://\S+", said)[0])
        for step in range(WATCHED // 2):
            flights = f"SELECT type, tail, data FROM timetable ORDER BY n LIMIT {[2, 3, 7, 12, 9, 4, 1][step % 7]}"
            run("psql", "-X", jfk, "-c", f"INSERT INTO flights (type, key, data) {flights}")
            time.sleep(2)
        browser.shows("1 problem needs", "lga is paused", "Equal")
        browser.look(1280, "light", 600)
        browser.photograph(Path(os.environ["GUNDB_SCREENSHOTS"], "demo.png"))
    finally:
        browser.driver.quit()
        subprocess.run([demo, "stop"], env=environment, check=True)
