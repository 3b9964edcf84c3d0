"""The checks of good news and of alarms. Both are judged by the ledger, and by what the life has done."""

from dataclasses import dataclass, field

from storm.verdict import Finding
from storm.years.ledger import PROBATION_MAX, SLACK, Breach, Ledger
from storm.years.life import DAY
from storm.years.sites import Database, Device, Member, Problem

# The problems that a trouble may cause at any site, until operators have settled it.
LATE = {"dropping_held_up", "peer_behind", "site_cut_off", "events_unreceived"}
STOPPED = {*LATE, "events_pending", "peer_refusal", "site_critical"}
EFFECTS = {
    "late": LATE,
    "clock": {*STOPPED, "clock_ahead", "peer_clock_skewed", "peer_silent"},
    "restore": {*STOPPED, "retention_gap", "events_lost", "peer_silent", "copy_asking", "copy_unconfirmed"},
    "key": {*STOPPED, "key_changed", "key_refused"},
}
# The problems by which health admits that events are missing.
ADMISSIONS = {"events_unreceived", "retention_gap", "events_lost", "events_pending"}
# The time within which the hub and a site expect to hear of each other.
INTERVAL = 14 * DAY


@dataclass
class Oracles:
    ledger: Ledger
    troubles: set[str] = field(default_factory=set)
    # The true time of each site's last exchange with the hub, until it is retired.
    contacts: dict[str, int] = field(default_factory=dict)

    def is_late(self, name: str, margin: int = 0) -> bool:
        return name in self.contacts and self.ledger.now - self.contacts[name] > INTERVAL + margin

    def has_cause(self, site: Member, problem: Problem) -> bool:
        account = self.ledger.accounts[site.name]
        if problem.code == ("daemon_stopped" if isinstance(site, Device) else "peer_paused"):
            return site.name != "hub"
        if problem.code == "peer_silent" and self.is_late(problem.subject or "", -SLACK):
            return True
        if problem.code == "deletion_announced":
            is_recent = account.counted < account.disturbed + PROBATION_MAX + 3 * DAY
            return is_recent and bool(account.old(account.held, account.ahead))
        if problem.code == "deletion_unapproved":
            return bool(account.disturbed and account.old(account.held, account.ahead))
        return any(problem.code in EFFECTS[trouble] for trouble in self.troubles)

    def judge_health(self, site: Member, problems: list[Problem]) -> None:
        for problem in problems:
            if not self.has_cause(site, problem):
                raise Finding(Breach.ALARM, f"{site.name}: {problem}; troubles: {self.troubles}", problem.code)
        if site.ahead == self.ledger.now:
            self.judge_clock(site, problems)
        if site.name == "hub" and site.ahead == self.ledger.now:
            for name in self.contacts:
                if self.is_late(name, SLACK) and all(problem.subject != name for problem in problems):
                    raise Finding(Breach.GOOD_NEWS, f"{name} is late, and the hub says {problems}", "silence")

    def judge_clock(self, site: Member, problems: list[Problem]) -> None:
        stamps = self.ledger.accounts[site.name].held.values()
        if any(map(self.ledger.is_in_future, stamps)) and all(problem.code != "clock_ahead" for problem in problems):
            raise Finding(Breach.GOOD_NEWS, f"{site.name} has sales from the future, and says {problems}", "clock")

    def judge_exchange(self, site: Member, hub: Database) -> None:
        """Checks the news that everything was exchanged. For a device, that includes events that wait."""
        own = {serial for serial in self.ledger.owed("hub", site.name) if self.ledger.writers[serial] == site.name}
        missing = own | self.ledger.owed(site.name, "hub")
        if missing and not (isinstance(site, Device) and admits([*site.problems(), *hub.problems()])):
            raise Finding(Breach.GOOD_NEWS, f"{site.name} is in sync, without the sales {sorted(missing)}", "sync")

    def judge_comparison(self, site: Member, says_equal: bool) -> None:
        here, there = (self.ledger.accounts[name] for name in (site.name, "hub"))
        dropped = (here.held.keys() & there.waived - there.held.keys()) | (
            there.held.keys() & here.waived - here.held.keys()
        )
        if says_equal and dropped:
            raise Finding(Breach.GOOD_NEWS, f"{site.name} equals the hub, but for {sorted(dropped)}", "compare")

    def judge_flush(self, site: Database, has_warned: bool) -> None:
        here, there = (self.ledger.accounts[name] for name in (site.name, "hub"))
        if not has_warned and (only_here := here.held.keys() - there.held.keys()):
            raise Finding(Breach.GOOD_NEWS, f"{site.name} has flushed, and only it has {sorted(only_here)}", "flush")


def admits(problems: list[Problem]) -> bool:
    return any(problem.code in ADMISSIONS for problem in problems)
