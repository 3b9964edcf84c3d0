"""Every page and every button of the console."""

import json
from pathlib import Path

import pytest
from browser import Browser, until
from selenium.webdriver import Keys
from selenium.webdriver.common.by import By

from conftest import PROGRAM, Sites, run

MARKUP = "<img src=x onerror=alert(1)>'\\"


def test_a_cut_cable_is_seen_explained_and_mended(sites: Sites, browser: Browser) -> None:
    sites.connect()
    sites.log_in()
    browser.shows("all exchanged")
    sites.hub.gundb("peer", "expect", "clinic", "1s")
    sites.clinic.sql(f"ALTER ROLE {sites.role} NOLOGIN")
    sites.clinic.sql(f"SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE usename = '{sites.role}'")
    browser.shows("clinic: no contact", "is not permitted to log in")
    browser.check()
    sites.clinic.sql(f"ALTER ROLE {sites.role} LOGIN")
    assert "clinic" in browser.run("Try now")
    browser.press("Continue")
    browser.shows("all exchanged")

    assert "pause" in browser.run("Pause")
    browser.press("Continue")
    browser.shows("clinic: paused")
    assert "resume" in browser.run("Resume")
    browser.press("Continue")
    browser.shows("all exchanged")

    sites.stop()
    if not browser.is_plain:
        browser.shows("cannot be brought up to date", "Old reading", "all exchanged")
        assert not browser.driver.find_elements(By.CSS_SELECTOR, "a.button[href]")


def test_a_site_behind_a_peer_is_shown_with_its_reason(sites: Sites, browser: Browser) -> None:
    sites.clinic.gundb("peer", "add", "van", f"postgres://nobody@{sites.clinic.server}/postgres")
    sites.clinic.gundb("peer", "expect", "van", "1s")
    sites.clinic.answers("SELECT last_error IS NOT NULL FROM gundb.peer_status WHERE peer = 'van'", "t")
    sites.connect()
    sites.log_in()
    browser.shows("van: no connection with clinic", "nobody", "its URL at the hub")
    browser.check()


def test_conflicts_are_settled_for_both_sites(sites: Sites, browser: Browser) -> None:
    sites.clinic.write("P-1", json.dumps({"phone": MARKUP}), by="sam")
    sites.clinic.write("P-2", '{"phone": "0170", "visits": -1}')
    sites.clinic.write("P-3", '{"phone": "0170"}')
    for key in ["P-1", "P-2", "P-3"]:
        sites.hub.write(key, '{"phone": "0151"}')
    sites.connect()
    sites.log_in("work")
    browser.press("Conflicts")
    browser.shows("3 conflicts", MARKUP, "by sam at clinic", "by jo at hub")
    assert "append" in browser.run("Take this", near="P-1")
    sites.clinic.answers("SELECT phone FROM patient WHERE key = 'P-1'", MARKUP)
    browser.press("Continue")
    browser.shows("by ana at hub")

    browser.press("Conflicts")
    browser.press("Take this", near="P-2")
    browser.shows("would also change visits of patient by -1", "the other event is reverted")
    browser.press("Run this")
    sites.clinic.answers("SELECT phone, visits FROM patient WHERE key = 'P-2'", "0170|-1")

    # The row changes between the question and the answer.
    browser.press("Conflicts")
    browser.press("Keep this", near="P-3")
    sites.clinic.write("P-3", '{"visits": 1}')
    sites.clinic.answers("SELECT max(to_send) FROM gundb.peer_status", "0")
    browser.press("Run this")
    browser.shows("Nothing was written")
    browser.press("Run this")
    sites.clinic.answers("SELECT count(*) FROM gundb.conflict", "0")
    assert sites.clinic.sql("SELECT phone FROM patient WHERE key = 'P-3'") == "0151"
    browser.press("Conflicts")
    browser.shows("No conflicts")


def test_a_tracked_table_is_settled_column_by_column(sites: Sites, browser: Browser) -> None:
    if sites.hub.is_edge:
        pytest.skip("only databases have tracked tables")
    table = "CREATE TABLE bed (ward text, n int, who text, since date, PRIMARY KEY (ward, n))"
    sites.hub.sql(f"{table}; INSERT INTO bed VALUES ('A', 1); SELECT gundb.track_table('bed')")
    sites.connect()
    sites.hub.sql("SELECT gundb.sync_now('clinic')")
    sites.hub.sql("SELECT gundb.pause_peer('clinic')")
    sites.clinic.sql(f"{table}; SELECT gundb.track_table('bed')")
    sites.clinic.sql("UPDATE bed SET who = 'Ben', since = '2026-01-02'")
    sites.hub.sql("UPDATE bed SET who = 'Eva', since = '2026-03-04'")
    sites.hub.sql("SELECT gundb.resume_peer('clinic')")
    sites.log_in("work")
    browser.press("Conflicts")
    browser.shows("2 conflicts")
    assert "UPDATE" in browser.run("Take this", near="since")
    sites.clinic.answers("SELECT who, since FROM bed", "Eva|2026-01-02")
    browser.press("Streams")
    browser.press("bed", near="bed")
    browser.shows("Events of bed")
    browser.press("in bed")
    browser.shows("by ana at hub")
    browser.press("bed")
    browser.shows("1 row", '["A", 1]', "Eva")
    browser.press('["A", 1]')
    browser.run("Keep this")
    sites.clinic.answers("SELECT count(*) FROM gundb.conflict", "0")


def test_streams_are_live_and_rows_go_back_in_time(sites: Sites, browser: Browser) -> None:
    for phone in ["first", "second", "third"]:
        sites.hub.write(MARKUP, json.dumps({"phone": phone}))
    sites.hub.gundb("consume", "patients", "billing")
    sites.hub.write("long", json.dumps({"phone": "\u202e\x1b" + "x" * 10_000}))
    sites.connect()
    sites.log_in()
    browser.press("Streams")
    browser.shows("1 stream", "billing: 1 behind")
    browser.press("patients")
    sites.clinic.sql("INSERT INTO patients (type, key) SELECT 'Seen', 'K-' || n FROM generate_series(1, 1000) n")
    browser.shows("1,004 events", "the newest 20", "K-1000")
    browser.fill("Type", "Updated")
    browser.press("Show")
    browser.shows("These are all", "third")
    assert "Seen" not in browser.text() and len(browser.text()) < 3_000

    browser.press("in patient", near="third")
    browser.shows("Now, after change 3 of 3")
    browser.fill("Through time", Keys.LEFT)
    if browser.is_plain:
        browser.press("Show")
    browser.shows("After change 2 of 3", "first")
    browser.press("Change 3")
    assert "revert" in browser.run("Revert")
    sites.clinic.answers("SELECT phone FROM patient WHERE key LIKE '<%'", "second")
    browser.press("Continue")
    browser.fill("Type", "Updated")
    browser.press("Show")
    browser.run("Bring back")
    sites.clinic.answers("SELECT phone FROM patient WHERE key LIKE '<%'", "third")

    browser.press("Streams")
    browser.press("patient")
    browser.shows("1 to 50 of 1,002")
    browser.press("Next page")
    browser.fill("Key", "nobody")
    browser.press("Show")
    browser.shows("has never had a row")


def test_what_waits_is_mended(sites: Sites, browser: Browser) -> None:
    sites.hub.write("P-1", '{"visits": "many"}')
    sites.log_in()
    browser.shows("missing from a view")
    assert "retry" in browser.run("Try again")
    browser.press("Continue")
    browser.shows("Waiting: 1", "many")
    browser.driver.get(browser.driver.current_url.replace("waiting", "action?do=accept"))
    browser.press("Run this")
    browser.shows("Done: Take transactions from the future")
    if sites.hub.is_edge:
        return

    # These servers have no schema for streams that arrive.
    sites.clinic.gundb("stream", "create", "samples")
    sites.clinic.gundb("append", "samples", "Taken")
    sites.clinic.gundb("bundle", "export", str(sites.home / "bundles"))
    sites.hub.gundb("bundle", "import", *map(str, (sites.home / "bundles").iterdir()))
    browser.press("Continue")
    browser.shows("waiting for a stream")
    assert "samples" in browser.run("Declare the stream")
    sites.hub.answers("SELECT count(*) FROM samples", "1")


def test_a_device_is_invited_revoked_and_taken_back(sites: Sites, browser: Browser, tmp_path: Path) -> None:
    (tmp_path / "stick").mkdir()
    sites.connect()
    sites.log_in()
    browser.shows("all exchanged")
    browser.press("Devices")
    browser.fill("Name", "tablet")
    browser.fill("Address", f"file://{tmp_path}/stick")
    browser.fill("Streams that it may send", "patients, notes*")
    browser.fill("Days", "3")
    assert "notes*" in browser.run("Invite")
    code = browser.driver.find_element(By.ID, "code").text
    browser.press("Continue")
    browser.shows("not used yet")
    assert code not in browser.text() and code not in (tmp_path / "log").read_text()
    until(lambda: any(tmp_path.glob("stick/hub--tablet/hello")), lambda: "the daemon has not written to the stick")
    run(PROGRAM, "--store", str(tmp_path / "tablet"), "join", code, "--address", f"file://{tmp_path}/stick")

    assert sites.clinic.sql("SELECT gundb.site_id()") in browser.run("Lost or stolen", near="clinic")
    browser.shows("Done: Revoke clinic")
    browser.press("Continue")
    browser.shows("revoked", "at hub")
    browser.run("Take back")
    browser.press("Continue")
    browser.shows("No site is revoked")


def test_who_may_only_look_has_no_buttons(sites: Sites, browser: Browser) -> None:
    sites.connect()
    sites.log_in("look")
    browser.shows("Some buttons are off")
    assert not browser.driver.find_elements(By.CSS_SELECTOR, "a.button")
    browser.driver.get(browser.driver.current_url + "action?do=pause&peer=clinic")
    browser.shows("Your rights do not include this action")
