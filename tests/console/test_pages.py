"""Every page and every button of the console."""

import json
from pathlib import Path

import pytest
from browser import Browser, until
from scenes import change_unseen
from selenium.webdriver import Keys
from selenium.webdriver.common.by import By
from sites import PROGRAM, run

from conftest import Sites

MARKUP = "<img src=x onerror=alert(1)>'\\"


def test_a_cut_cable_is_seen_explained_and_mended(sites: Sites, browser: Browser) -> None:
    sites.connect()
    sites.log_in()
    browser.shows("Up to date")
    sites.hub.gundb("peer", "expect", "clinic", "1s")
    sites.clinic.sql(f"ALTER ROLE {sites.role} NOLOGIN")
    sites.clinic.sql(f"SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE usename = '{sites.role}'")
    browser.shows("No contact with clinic", "is not permitted to log in")
    browser.check()
    sites.clinic.sql(f"ALTER ROLE {sites.role} LOGIN")
    assert "clinic" in browser.run("Try now")
    browser.press("Continue")
    browser.shows("Up to date")

    browser.press("clinic")
    browser.shows("1 second", "Fingerprint of its key")
    browser.fill("Expected within", "7 days")
    assert "604800" in browser.run("Set")
    browser.press("Continue")
    browser.shows("Expected within\n7 days")
    assert "pause" in browser.run("Pause")
    browser.press("Continue")
    browser.shows("clinic is paused")
    assert browser.driver.title.startswith("(1) Sites")
    assert "resume" in browser.run("Resume")
    browser.press("Continue")
    browser.shows("Up to date")

    sites.stop()
    if not browser.is_plain:
        browser.shows("cannot be brought up to date", "Old reading", "Up to date")
        assert not browser.driver.find_elements(By.CSS_SELECTOR, "a.button[href]")


def test_a_site_behind_a_peer_is_shown_with_its_reason(sites: Sites, browser: Browser) -> None:
    sites.clinic.gundb("peer", "add", "van", f"postgres://nobody@{sites.clinic.server}/postgres")
    sites.clinic.gundb("peer", "expect", "van", "1s")
    sites.clinic.answers("SELECT last_error IS NOT NULL FROM gundb.peer_status WHERE peer = 'van'", "t")
    sites.connect()
    sites.log_in()
    browser.shows("No contact with van at clinic", "nobody", "its URL at the hub")
    browser.press("Show site")
    browser.shows("through clinic")


def test_conflicts_are_settled_for_both_sites(sites: Sites, browser: Browser) -> None:
    sites.clinic.write("P-1", json.dumps({"phone": MARKUP}), by="sam")
    sites.clinic.write("P-2", '{"phone": "0170", "visits": -1}')
    sites.clinic.write("P-3", '{"phone": "0170"}')
    for key in ["P-1", "P-2", "P-3"]:
        sites.hub.write(key, '{"phone": "0151"}')
    sites.connect()
    sites.log_in("work")
    browser.go("Conflicts")
    browser.shows("3 conflicts", MARKUP, "by sam at clinic", "by jo at hub")
    assert "append" in browser.run("Take this", near="P-1")
    sites.clinic.answers("SELECT phone FROM patient WHERE key = 'P-1'", MARKUP)
    browser.press("Continue")
    browser.shows("by ana at hub")

    browser.go("Conflicts")
    browser.press("Take this", near="P-2")
    browser.shows("would also change visits of patient by -1", "the other event is reverted")
    browser.confirm()
    sites.clinic.answers("SELECT phone, visits FROM patient WHERE key = 'P-2'", "0170|-1")

    # The row changes between the question and the answer.
    browser.go("Conflicts")
    browser.press("Keep this", near="P-3")
    sites.clinic.write("P-3", '{"visits": 1}')
    sites.clinic.answers("SELECT max(to_send) FROM gundb.peer_status", "0")
    browser.confirm()
    browser.shows("Nothing was written")
    browser.confirm()
    sites.clinic.answers("SELECT count(*) FROM gundb.conflict", "0")
    assert sites.clinic.sql("SELECT phone FROM patient WHERE key = 'P-3'") == "0151"
    browser.go("Conflicts")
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
    browser.go("Conflicts")
    browser.shows("2 conflicts")
    assert "UPDATE" in browser.run("Take this", near="since")
    sites.clinic.answers("SELECT who, since FROM bed", "Eva|2026-01-02")
    browser.go("Streams")
    browser.press("bed", near="bed")
    browser.press('["A", 1]', near="Updated")
    browser.follow("its row", '//dd/a[. = "bed"]')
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
    browser.go("Consumers")
    browser.shows("billing", "Behind")
    browser.go("Streams")
    browser.shows("1 stream")
    browser.press("patients")
    sites.clinic.sql("INSERT INTO patients (type, key) SELECT 'Seen', 'K-' || n FROM generate_series(1, 1000) n")
    browser.shows("1,004 events", "K-1000", "K-981")
    browser.press("Older")
    browser.shows("K-980", "K-961")
    assert "K-981" not in browser.text()
    browser.fill("Type", "Updated")
    browser.press("Search")
    browser.shows("third")
    assert "Seen" not in browser.text() and len(browser.text()) < 3_000
    browser.unfold("second")
    assert browser.driver.find_element(By.CSS_SELECTOR, "details[open] .json").text == '{\n"phone": "second"\n}'

    browser.press(MARKUP, near="third")
    browser.press("patient")
    browser.shows("After change 3 of 3", "phone second → third")
    browser.fill("Through time", Keys.LEFT)
    if browser.is_plain:
        browser.press("Show")
    browser.shows("After change 2 of 3", "first")
    browser.press("Change 3")
    assert "revert" in browser.run("Revert")
    sites.clinic.answers("SELECT phone FROM patient WHERE key LIKE '<%'", "second")
    browser.press("Continue")
    browser.shows("Reverts Updated " + MARKUP)
    browser.fill("Type", "Updated")
    browser.press("Search")
    browser.shows("Reverted")
    browser.run("Bring back")
    sites.clinic.answers("SELECT phone FROM patient WHERE key LIKE '<%'", "third")

    browser.go("Tables")
    browser.press("patient")
    browser.shows("1 to 25 of 1,002")
    browser.press("Next")
    browser.fill("Key", "nobody")
    browser.press("Open")
    browser.shows("has never had a row")


def test_what_waits_is_mended(sites: Sites, browser: Browser) -> None:
    sites.hub.write("P-1", '{"visits": "many"}')
    sites.log_in()
    browser.shows("1 event from hub is left out of patient")
    browser.follow("this site", '//a[@class = "brand"]')
    browser.unfold("Pending")
    browser.check()
    browser.press("Open Pending")
    assert "retry" in browser.run("Retry")
    browser.press("Continue")
    browser.shows("1 pending event", "many")
    browser.driver.get(browser.driver.current_url.replace("pending", "action?do=accept"))
    browser.confirm()
    browser.shows("Accept transactions from the future", "Done")
    if sites.hub.is_edge:
        return

    sites.hub.configure("stream_schema", "none")
    sites.clinic.gundb("stream", "create", "samples")
    sites.clinic.gundb("append", "samples", "Taken")
    sites.clinic.gundb("bundle", "export", str(sites.home / "bundles"))
    sites.hub.gundb("bundle", "import", *map(str, (sites.home / "bundles").iterdir()))
    browser.press("Continue")
    browser.shows("waiting for a stream")
    assert "samples" in browser.run("Create stream")
    sites.hub.answers("SELECT count(*) FROM samples", "1")


def test_a_device_is_invited_revoked_and_taken_back(sites: Sites, browser: Browser, tmp_path: Path) -> None:
    (tmp_path / "stick").mkdir()
    sites.connect()
    sites.log_in()
    browser.shows("Up to date")
    browser.go("Devices")
    browser.press("Invite a device")
    browser.fill("Name", "tablet")
    browser.fill("Address", f"file://{tmp_path}/stick")
    browser.unfold("Limit its streams")
    browser.fill("Streams that it may send", "patients, notes*")
    browser.fill("Days", "3")
    assert "notes*" in browser.run("Invite")
    code = browser.driver.find_element(By.ID, "code").text
    browser.press("Continue")
    browser.shows("Open", "Valid for")
    assert code not in browser.text() and code not in (tmp_path / "log").read_text()
    until(lambda: any(tmp_path.glob("stick/hub--tablet/hello")), lambda: "the daemon has not written to the stick")
    run(PROGRAM, "--store", str(tmp_path / "tablet"), "join", code, "--address", f"file://{tmp_path}/stick")

    browser.press("clinic")
    assert sites.clinic.sql("SELECT gundb.site_id()") in browser.run("Revoke")
    browser.shows("Revoke clinic", "Done")
    browser.press("Continue")
    browser.shows("Revoked", "Revocations")
    browser.run("Take back")
    browser.press("Continue")
    assert "Revocations" not in browser.text()


def test_a_code_is_withdrawn_and_a_device_replaced_and_retired(sites: Sites, browser: Browser, tmp_path: Path) -> None:
    hub, stick = sites.hub, f"file://{tmp_path}/stick"
    (tmp_path / "stick").mkdir()
    run(PROGRAM, "--store", str(tmp_path / "old"), "init", "--name", "tablet")
    code = hub.gundb("invite", "tablet", "--address", stick)
    hub.gundb("sync", "--once", "tablet")
    run(PROGRAM, "--store", str(tmp_path / "old"), "join", code, "--address", stick)
    hub.gundb("sync", "--once", "tablet")
    hub.gundb("invite", "till", "--address", "grpc://127.0.0.1:9")
    sites.log_in()
    browser.go("Devices")
    browser.shows("A device has joined with it", "30 days")
    assert "till" in browser.run("Withdraw", near="till")
    browser.press("Continue")
    browser.shows("Withdrawn")

    browser.press("tablet" if browser.is_plain else "Manage", near="tablet")
    browser.press("Replace")
    browser.fill("Address", stick)
    assert "revoke" in browser.run("Replace")
    assert browser.driver.find_element(By.ID, "code").text != code
    browser.press("Continue")
    browser.shows("Revoked", "Valid for")
    assert "retire" in browser.run("Retire")
    browser.press("Continue")
    browser.shows("Revoked and retired")


def test_a_person_is_forgotten_restored_and_forgotten_for_good(sites: Sites, browser: Browser) -> None:
    def order() -> None:
        browser.go("Forgetting")
        browser.fill("Key", MARKUP)
        browser.press("Dry run")
        browser.shows("The key reaches 1 event here", "phone 0151")
        browser.unfold("Keep some fields")
        browser.fill("Keep in patients", "visits")
        assert "visits" in browser.run("Review the order")
        browser.press("Continue")

    sites.hub.write(MARKUP, '{"phone": "0151", "visits": 2}')
    sites.connect()
    sites.log_in()
    sites.clinic.answers("SELECT phone FROM patient", "0151")
    order()
    sites.clinic.answers("SELECT count(*) FROM patients WHERE data ? 'phone'", "0")
    browser.shows("Hidden", "clinic")
    browser.press("Show receipt")
    assert "The order is not complete" in browser.text() and MARKUP not in browser.text()
    browser.driver.back()
    assert "stop" in browser.run("Stop here")
    browser.press("Continue")
    browser.shows("Stopped")
    assert "restore" in browser.run("Restore")
    sites.clinic.answers("SELECT phone FROM patient", "0151")
    browser.press("Continue")
    browser.shows("Restored", "this order is no proof that it is gone")

    order()
    browser.run("Stop here")
    browser.press("Continue")
    assert "approve" in browser.run("Approve")
    browser.press("Continue")
    for site in [sites.hub, sites.clinic]:
        site.forget_at_once()
    browser.press("Show receipt")
    browser.shows("Every site that is listed has destroyed the content")
    browser.go("Streams")
    browser.press("patients")
    browser.shows("Order to forget", "Forgets 1 event, and keeps visits", "All other fields were removed")


def counts_its_warnings(browser: Browser, expected: int) -> None:
    browser.press("Refresh")
    badge = browser.driver.find_element(By.CSS_SELECTOR, "nav [aria-current] .pill").get_attribute("textContent")
    assert (badge, len(browser.driver.find_elements(By.CSS_SELECTOR, ".page .notice"))) == (str(expected), expected)


def test_tables_show_what_is_shared_and_are_mended(sites: Sites, browser: Browser) -> None:
    hub, clinic = sites.hub, sites.clinic
    if not hub.is_edge:
        table = "CREATE TABLE bed (id serial PRIMARY KEY, tag text UNIQUE, ward text)"
        hub.sql(f"{table}; INSERT INTO bed (tag, ward) VALUES ('B-1', 'A'); CREATE TABLE log (line text)")
        hub.sql("CREATE TABLE django_session (id text PRIMARY KEY); SELECT gundb.track_schema()")
        sites.connect()
        hub.sql("SELECT gundb.sync_now('clinic')")
        clinic.sql(f"{table}; SELECT gundb.track_table('bed'); ALTER TABLE bed ADD COLUMN since date")
        clinic.answers("SELECT keys_left > 0 FROM gundb.key_block", "t")
        hub.sql("SELECT gundb.pause_peer('clinic')")
        clinic.answers("SELECT state FROM gundb.peer_status", "gone")
        for site in [clinic, hub]:
            site.sql("INSERT INTO bed (tag) VALUES ('B-2')")
        hub.sql("SELECT gundb.resume_peer('clinic')")
        hub.answers("SELECT count(*) FROM gundb.table_conflicts('bed')", "1")
    sites.log_in()
    browser.go("Tables")
    assert "self" in browser.run("Compare now")
    browser.press("Continue")
    browser.shows("Last self-check: equal")
    if hub.is_edge:
        return

    browser.shows("Shared", "Refused", "primary key", "It holds login sessions", 'bed lacks "since"')
    counts_its_warnings(browser, 3)
    assert "ADD PRIMARY KEY" in browser.text()
    assert "track_schema" not in browser.text()
    browser.unfold("Show fix")
    assert browser.text().count("track_schema") == 1
    browser.unfold("1 sequence, with enough keys")
    assert "bed_id_seq" in browser.text()
    assert "close_conflicts" in browser.run("Accept row")
    hub.answers("SELECT count(*) FROM gundb.table_conflicts('bed')", "0")
    for ward, button in [("kept", "Mend: keep the rows"), ("lost", "Mend: take the events")]:
        change_unseen(hub, "bed", f"UPDATE bed SET ward = '{ward}' WHERE tag = 'B-1'")
        browser.go("Tables")
        browser.shows("bed differs from its events", ward)
        counts_its_warnings(browser, 3)
        browser.press("Row 1", near=ward)
        browser.shows("The row in the table differs", "As its events give it")
        assert browser.driver.find_element(By.CSS_SELECTOR, "[data-of=Here]").text == ward
        browser.press("Open Tables")
        assert "mend" in browser.run(button)
        for site in [hub, clinic]:
            site.answers("SELECT ward FROM bed WHERE tag = 'B-1'", "kept")


def test_parked_events_are_retried_and_discarded(sites: Sites, browser: Browser) -> None:
    hub = sites.hub
    if hub.is_edge:
        pytest.skip("only databases park events")
    for key in ["P-1", "P-2", "P-3"]:
        hub.write(key, "{}")
    hub.sql("SELECT gundb.create_consumer('billing', 'patients'); SELECT count(*) FROM gundb.consume('billing')")
    hub.sql("SELECT gundb.park('billing', 'patients', id, 'no tariff for ' || key) FROM patients")
    sites.log_in()
    browser.press("Open Consumers")
    browser.shows("Has parked events", "no tariff for P-1")
    assert "discard" in browser.run("Discard", near="for P-1")
    browser.press("Continue")
    browser.run("Retry", near="for P-2")
    assert hub.sql("SELECT key FROM gundb.consume('billing')") == "P-2"
    browser.press("Continue")
    browser.run("Retry all")
    assert hub.sql("SELECT key FROM gundb.consume('billing')") == "P-3"
    browser.press("Continue")
    browser.shows("Up to date")


def test_who_may_only_look_has_no_buttons(sites: Sites, browser: Browser) -> None:
    sites.connect()
    sites.log_in("look")
    browser.shows("Up to date")
    assert "Some buttons are off" not in browser.text()
    first_page = browser.driver.current_url
    browser.press("clinic")
    browser.shows("Some buttons are off")
    assert not browser.driver.find_elements(By.CSS_SELECTOR, "a[href^='/action']")
    browser.driver.get(first_page + "action?do=pause&peer=clinic")
    browser.shows("Your rights do not include this action")
