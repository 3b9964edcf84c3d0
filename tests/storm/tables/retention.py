"""Steps that close, cut and drop the history of tables, and the third oracle: sites hold the events that they must.

Site a never has a retention, so it can give any other site all events, unless it was restored.
"""

from collections.abc import Mapping

from storm.application import KEYS, TABLES
from storm.dice import Dice
from storm.edge import Edge, retention_alarm
from storm.holdings import (
    EVENTS_PER_ROW,
    LONG,
    SHORT,
    count_cuts,
    describe,
    has_gap,
    held,
    last_cut,
    whole_lanes,
    write_for_cut,
)
from storm.judge import await_repeated_orders, exchange_all
from storm.server import TIMEOUT, holds_within, wait_until
from storm.site import Site, differing_rows
from storm.verdict import Finding, Verdict
from storm.writes import some_key

# Changes that break no constraint, at any stage of the migrations.
CHURN = {"product": "edits = edits + 1", "line": "pos = 1000 - pos", "tag": "hits = coalesce(hits, 0) + 1"}
HEALTH = "SELECT message FROM gundb.check_health('retention')"
IS_CLOSED = "SELECT 1 FROM gundb.retention WHERE stream = %s AND closed_by IS NOT NULL"
IS_SHORT = f"SELECT 1 FROM gundb.retention WHERE stream = %s AND keep = '{SHORT}'"
AWAITS_SETTLEMENT = """SELECT 1 FROM gundb.retention r JOIN gundb.conflict c USING (stream)
    WHERE stream = %s AND r.kept_by IS NULL AND c.kind IN ('clash', 'overlap')"""
IS_ORDER = "type = 'gundb.Forgotten'"


class Retention:
    def __init__(self, sites: Mapping[str, Site]) -> None:
        self.sites = sites
        # Pairs of a site and a table: those that have had a short retention, and those with an accepted gap.
        self.short: set[tuple[str, str]] = set()
        self.gaps: set[tuple[str, str]] = set()
        # Tables of which a restore of site a may have lost events that other sites drop.
        self.unkept: set[str] = set()

    def close(self, site: Site, table: str) -> None:
        site.app.run(f"SELECT gundb.close_history('{table}', '{SHORT}')")

    def retain(self, site: Site, table: str, dice: Dice) -> None:
        self.exchange()
        if site.admin.ask(IS_CLOSED, table):
            keep, keeper = dice.weighted("keep", {SHORT: 5, LONG: 1}), dice.pick("keeper", ["'a'", "'a'", "NULL"])
            site.app.run(f"SELECT gundb.set_retention('{table}', '{keep}', {keeper})")
            if keep == SHORT:
                self.short.add((site.name, table))

    def note_restore(self, site: Site) -> None:
        if site.name == "a":
            self.unkept = {table for _, table in self.short}

    def exchange(self) -> None:
        """Lets all sites exchange events, and accepts the gaps that a restore of site a explains."""
        sites = list(self.sites.values())
        sites[0].note("-- exchanges bundles with all sites")
        exchange_all(sites)
        for table in sorted(self.unkept):
            for site in sites:
                if has_gap(site.admin.ask(HEALTH)[0], table):
                    site.admin.run(f"SELECT gundb.accept_gap('{table}')")
                    self.gaps.add((site.name, table))
                    exchange_all(sites)
                    await_history(site)

    def relay(self, edge: Edge, site: Site) -> None:
        """Lets the edge node exchange events with a site. It gets from site a the events that this site has dropped."""
        try:
            edge.exchange(site)
        except Finding:
            tables = [table for name, table in sorted(self.short | self.gaps) if name == site.name]
            gaps = [table for table in tables if has_gap(retention_alarm(edge.command), table)]
            if not gaps:
                raise
            # The edge node then stays behind, since site a may lack the events too.
            if self.unkept:
                return
            edge.exchange(self.sites["a"])
            edge.exchange(site)

    def retire_relay(self) -> None:
        """Retires the edge node, since a member that stays away stops cuts, and health rightly warns of that."""
        for site in self.sites.values():
            if site.admin.ask("SELECT 1 FROM gundb.site WHERE name = 'relay'"):
                site.admin.run("SELECT gundb.retire_site('relay')")

    def cut(self, site: Site, table: str, dice: Dice, edge: Edge | None) -> None:
        """Writes enough events for a cut. Waits until all sites follow the cut and have dropped events."""
        sites, history = list(self.sites.values()), f"tracked.{table}"
        if edge:
            self.relay(edge, sites[0])
        self.exchange()
        if self.unkept:
            self.retire_relay()
        if not site.admin.ask(IS_CLOSED, table):
            return
        earlier = max(last_cut(one.admin, table) for one in sites)
        if not churn(site, table, dice):
            return
        if held(site.admin, "gundb.event", IS_ORDER):
            await_repeated_orders(sites)
        self.exchange()
        rows = {one.name: one.rows("public") for one in sites}

        def is_done_at(one: Site) -> bool:
            if last_cut(one.admin, table) <= earlier:
                return False
            # An order that can be restored stops dropping, and so does a keeper with a gap.
            if not one.admin.ask(IS_SHORT, table) or held(one.admin, history, IS_ORDER) or ("a", table) in self.gaps:
                return True
            dots = held(one.admin, history)
            # Without a keeper, a site drops nothing from an open clash or overlap on.
            return dots != whole_lanes(dots) or bool(one.admin.ask(AWAITS_SETTLEMENT, table))

        def is_done() -> bool:
            if edge:
                self.relay(edge, sites[0])
            exchange_all(sites)
            return all(map(is_done_at, sites))

        site.note(f"-- all sites exchange bundles until {table} is cut, and its old events are dropped")
        if not holds_within(is_done, TIMEOUT, pause_max=0.3):
            state = f"SELECT r::text FROM gundb.retention r UNION ALL {HEALTH}"
            lines = [f"{one.name}: {line}" for one in sites for line in one.admin.ask(state)]
            raise Finding(Verdict.STUCK, "\n".join(lines), "cut")
        for one in sites:
            if lines := differing_rows({f"{one.name} before": rows[one.name], f"{one.name} after": one.rows("public")}):
                raise Finding(Verdict.CUT_CHANGED_ROW, "\n".join(lines))
        self.check()

    def check(self) -> None:
        """Raises a finding if a site lacks an event that it was to keep. Counts the cuts and the dropped events."""
        first, dropped = self.sites["a"], 0
        for table in TABLES:
            history = f"tracked.{table}"
            written = whole_lanes({dot for site in self.sites.values() for dot in held(site.admin, history)})
            exchange_all(list(self.sites.values()))
            for site in self.sites.values():
                lost = written - held(site.admin, history)
                if (site.name, table) in self.short | self.gaps:
                    dropped += len(lost)
                    cut = max(last_cut(one.admin, table) for one in self.sites.values())
                    needed = f"{IS_ORDER} OR extract(epoch FROM hlc::timestamptz) > {cut}"
                    lost &= {dot for one in self.sites.values() for dot in held(one.admin, history, needed)}
                if lost:
                    raise Finding(Verdict.LOST_EVENT, f"{site.name}: {history} lacks {describe(lost)}")
        first.record.counts.update({"cuts": count_cuts(first.admin), "dropped events": dropped})


def await_history(site: Site) -> None:
    """Waits until a site that has accepted a gap follows a cut. Until then gundb refuses to check its rows."""
    awaited = "SELECT 1 FROM gundb.pending WHERE kind = 'history'"
    wait_until(lambda: not site.admin.ask(awaited), "a site with a gap follows a cut")


def churn(site: Site, table: str, dice: Dice) -> bool:
    """Changes a row often enough for a cut. Returns false if the table has no row."""
    [keys] = site.admin.ask(f"SELECT count(DISTINCT key) + 1 FROM tracked.{table}")
    update = f"UPDATE {table} SET {CHURN[table]} WHERE ({KEYS[table]}) = {some_key(table, dice)}"
    write_for_cut(site.app, update, EVENTS_PER_ROW * keys)
    return bool(site.app.ask(f"SELECT 1 FROM {table}"))
