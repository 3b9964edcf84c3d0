"""Brings the sites to a rest, and shows the judge what users see there."""

import time
from collections import Counter
from collections.abc import Iterator

from storm.everything.causes import false_alarms
from storm.everything.chain import Chain
from storm.everything.judge import Complaint, Judge, Sight
from storm.everything.ledger import Key
from storm.everything.sites import Database
from storm.verdict import Finding, Verdict

PENDING = """SELECT json_build_array(view::text, substring(key FROM '-?\\d+')::int) FROM gundb.pending
              WHERE kind = 'row'"""
LISTED = """SELECT e.meta->>'marker'
              FROM gundb.conflict c, gundb.stream_table s JOIN gundb.event e ON e.tableoid = s.relid
             WHERE gundb.dot(e.site, gundb.stream_id(s.name), e.lane, e.seq)
                   IN (c.other, CASE WHEN c.kind IN ('overlap', 'twice') THEN c.winner END)"""
IS_DONE = "SELECT bool_and(state = 'destroyed') FROM gundb.forget_receipt(%s::uuid)"
# A site repeats its checks for others within a minute, and each link passes the report on within ten seconds.
REPORT_SECONDS = 100


def judge_at_rest(chain: Chain, counts: Counter[str], is_end: bool) -> Judge:
    """Raises a Finding unless the sites come to a rest at which all is right."""
    chain.settle()
    # Five sites pass news on, one after another.
    deadline = time.monotonic() + 2 * chain.equipment.options.patience
    while True:
        judge, complaints = look(chain)
        if not complaints and chain.is_at_rest():
            complaints = list(stored(chain, judge, counts)) if is_end else []
            if not complaints:
                return judge
        is_old_news = complaints and all(cause == "site_critical" for _, cause, _ in complaints)
        if time.monotonic() > deadline + (REPORT_SECONDS if is_old_news else 0):
            fault, cause, _ = complaints[0] if complaints else (Verdict.STUCK, "rest", "")
            raise Finding(fault, "\n".join(details for _, _, details in complaints), cause)
        time.sleep(1)
        chain.exchange()


def look(chain: Chain) -> tuple[Judge, list[Complaint]]:
    sights = {name: sight_of(site) for name, site in chain.sites.items()}
    if tablet := chain.tablet:
        tablet.parts()
        sights["tablet"] = Sight("tablet", {}, {tablet.scope}, tablet.held, by_code(tablet.warnings()))
    judge = Judge(chain.ledger, sights)
    return judge, [*judge.complaints(), *false_alarms(chain.ledger, sights, bool(chain.old))]


def sight_of(site: Database) -> Sight:
    # The worker would do both within the hour.
    site.ask("SELECT gundb.retry_pending(), gundb.review_conflicts()")
    site.parts()
    pending = {Key(*row) for row in site.ask(PENDING)}
    listed = set(site.ask(LISTED)) if site.name == "hub" else set()
    withdrawn = site.entitled - site.scopes
    rows, warnings = site.rows(), by_code(site.warnings())
    return Sight(site.name, rows, site.scopes, site.held, warnings, pending, listed, withdrawn, site.columns())


def by_code(warnings: list[tuple[str, str]]) -> dict[str, str]:
    return {code: " ".join(message for one, message in warnings if one == code) for code, _ in warnings}


def stored(chain: Chain, judge: Judge, counts: Counter[str]) -> Iterator[Complaint]:
    """Lets the sites report on the orders to forget, and judges their dumps."""
    for _ in range(2 if chain.ledger.orders else 0):
        for site in chain.sites.values():
            site.ask("SELECT gundb.acknowledge()")
        chain.exchange()
    known = {str(one) for one in chain.hub.ask("SELECT id FROM gundb.forgotten")}
    done = {order for order in known & chain.ledger.orders.keys() if chain.hub.ask(IS_DONE, order)[0]}
    counts["orders that were done"] = len(done)
    for site in chain.sites.values():
        yield from judge.stored(site.name, site.entitled, site.client("pg_dump", "--data-only"), done)
