"""The second oracle: sites at rest have the same rows, and these are what the events give. If not, health says so.

It says so only then.
"""

import re
from collections.abc import Sequence
from itertools import permutations

import psycopg

from storm.application import TABLES
from storm.server import holds_within
from storm.site import Site, differing_rows
from storm.verdict import Finding, Verdict

ROUNDS_MAX = 30
ORDER_SECONDS = 1

# These checks speak of the test's own settings and of connections that come and go. `tables` is read row by row.
# `reports` repeats the health of other sites, with their settings, and each site is asked itself.
UNRELATED_CHECKS = "{durability, disk, peers, skew, history, tables, reports}"
ALARMS = f"""
SELECT concat(name, ': ', message) FROM gundb.health_checks() name, gundb.check_health(name)
 WHERE name <> ALL ('{UNRELATED_CHECKS}') AND name <> 'conflicts' AND status <> 'OK'
 UNION ALL
SELECT concat('conflicts: ', message) FROM gundb.problem
 WHERE "check" = 'conflicts' AND code NOT IN ('overlaps', 'overlaps_uncounted', 'number_lost', 'write_lost_to_move')
 UNION ALL
SELECT concat('tables: ', message, ' ', what_to_do) FROM gundb.table_problems() WHERE status <> 'OK'"""

# Orphans, clashes, overlaps and lost writes are true results of merging. Their warnings are no alarms,
# and excuse no difference.
MERGE_WARNING = re.compile(r"gundb\.orphans|gundb\.close_conflicts|refer to the forgotten row|held up: an overlap")

PENDING = "SELECT concat_ws(' ', view, key, reason) FROM gundb.pending"
SELF_CHECK = """
SELECT c::text FROM gundb.self_check() c WHERE differing IS DISTINCT FROM 0 OR differs_from <> '{}'
 UNION ALL
SELECT v::text FROM gundb.verify() v"""


def judge(sites: Sequence[Site], patience: float, with_self_check: bool) -> None:
    """Connects all sites, and raises the finding that stays although the workers have had `patience` seconds."""
    findings: list[Finding | None] = []

    def is_well() -> bool:
        exchange_all(sites)
        findings.append(examine(sites, with_self_check))
        return findings[-1] is None

    holds_within(is_well, patience)
    if findings[-1]:
        raise findings[-1]
    for site in sites:
        refuse_leak(site)


def await_repeated_orders(sites: Sequence[Site]) -> None:
    """Gives workers the time to repeat an order to forget for their own late events. No site says if it is going to."""

    def clocks() -> list[str]:
        return [site.admin.ask("SELECT gundb.site_clock()::text")[0] for site in sites]

    exchange_all(sites)
    before = clocks()
    holds_within(lambda: clocks() != before, ORDER_SECONDS)


def exchange_all(sites: Sequence[Site]) -> None:
    """Carries events by way of the first site until there are no new ones."""
    pairs = [pair for pair in permutations(sites, 2) if sites[0] in pair]
    for _ in range(ROUNDS_MAX):
        if sum(site.take(source) for site, source in pairs) + sum(site.retry_pending() for site in sites) == 0:
            return
    raise Finding(Verdict.STUCK, f"sites still append events after {ROUNDS_MAX} rounds of exchanges", "rest")


def examine(sites: Sequence[Site], with_self_check: bool) -> Finding | None:
    excluded = sites[0].admin.ask("SELECT unnest(exclude) FROM gundb.tracked_table")
    rows = {site.name: site.rows("public", excluded) for site in sites}
    differences = differing_rows(rows)
    cause = "rows" if differences else "events"
    for site in sites:
        differences += [f"{site.name}: check_view: {key}: {text}" for key, text in site.check_view(TABLES).items()]
        differences += [f"{site.name}: pending: {line}" for line in site.admin.ask(PENDING)]
    alarms = [f"{site.name}: health, {line}" for site in sites for line in site.admin.ask(ALARMS)]
    alarms = [alarm for alarm in alarms if not MERGE_WARNING.search(alarm)]
    if with_self_check and not differences and not alarms:
        alarms = [f"{site.name}: self-check, {line}" for site in sites for line in site.admin.ask(SELF_CHECK)]
    details = "\n".join(differences + alarms)
    if differences:
        # With the self-check running, health reports any wrong row. That must not make a wrong row pass.
        alarms = [alarm for alarm in alarms if "health, self_check:" not in alarm]
        verdict = Verdict.REPORTED_DIFFERENCE if alarms else Verdict.SILENT_DIFFERENCE
        return Finding(verdict, details, cause)
    return Finding(Verdict.FALSE_ALARM, details) if alarms else None


def refuse_leak(site: Site) -> None:
    """Raises a finding if a role reads events of a row that row security hides from it."""
    if site.admin.ask("SELECT relrowsecurity FROM pg_class WHERE oid = 'public.tag'::regclass") != [True]:
        return
    for history in ("tracked.tag", "gundb.event"):
        try:
            keys = site.admin.ask(f"SET LOCAL ROLE reader; SELECT DISTINCT key FROM {history} WHERE key ~ '\"l[0-4]\"'")
        except psycopg.errors.InsufficientPrivilege:
            continue
        if keys:
            raise Finding(Verdict.LEAK, f"{site.name}: the role reader sees events of {', '.join(keys)} in {history}")
