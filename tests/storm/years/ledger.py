"""The sales that each site holds, and the rules of docs/retention.md by which one may go.

The ledger knows only what the life has done, and what reading the stream returns. Its counted and believed times are
the latest that the rules allow, since it counts each change of a clock, and a site only those that it sees.
"""

import math
import time
from dataclasses import dataclass, field
from enum import Enum

from storm.verdict import Finding
from storm.years.life import DAY, HOUR, Retention

PROBATION_MAX = 7 * DAY
# The real seconds of a life, which sites count too.
SLACK = HOUR // 4


class Breach(Enum):
    """The value is the label of a line in the summary."""

    GONE = "event that is gone although a rule kept it"
    GOOD_NEWS = "false good news"
    ALARM = "alarm without a cause"
    UNSETTLED = "event or alarm that is left after operators did what health says"


@dataclass
class Account:
    """The ledger's page for one site. Moments are in counted time, and stamps in seconds since 1970."""

    retention: Retention | None = None
    held: dict[int, float] = field(default_factory=dict)
    had: set[int] = field(default_factory=set)
    # Sales that it need not get: it has dropped them, would have, or has given them up.
    waived: set[int] = field(default_factory=set)
    arrivals: dict[int, float] = field(default_factory=dict)
    approved: set[int] = field(default_factory=set)
    counted: float = 0
    # Seconds by which its clock and the time that it may believe are ahead of the real time.
    ahead: float = 0
    believed: float = 0
    retained_since: float = math.inf
    closed_until: float = 0
    # The last moment at which something gave it a reason to announce a deletion.
    disturbed: float = 0

    def old(self, stamps: dict[int, float], ahead: float) -> set[int]:
        """Returns the sales that are older than `keep`, by a clock that is so far ahead."""
        before = time.time() + ahead - self.retention.keep if self.retention else 0
        return {serial for serial, stamp in stamps.items() if stamp < before}


class Ledger:
    def __init__(self, names: list[str]) -> None:
        self.accounts = {name: Account() for name in names}
        # Seconds by which the true time is ahead of the real one.
        self.now = 0
        self.writers: dict[int, str] = {}
        self.stamps: dict[int, float] = {}
        # Sites whose acknowledgements nobody waits for.
        self.unawaited = {"logger"}
        self.dropped = 0

    def read_clock(self, name: str, ahead: int) -> None:
        account = self.accounts[name]
        advance = max(ahead - account.ahead, 0)
        account.ahead = ahead
        account.counted += min(advance, DAY)
        account.believed = min(account.believed + min(advance, DAY), max(ahead, self.now))
        if advance > DAY:
            account.disturbed = account.counted

    def retain(self, name: str, new: Retention | None, held: dict[int, float]) -> None:
        """Notes a new setting. The sales that have gone during the call may have gone by the former one."""
        account = self.accounts[name]
        kept = {serial: stamp for serial, stamp in account.held.items() if self.rule_that_keeps(name, serial)}
        self.observe(name, kept | held)
        old, account.retention = account.retention, new
        if new and (not old or new.keep < old.keep or old.has_keeper > new.has_keeper):
            account.closed_until = account.counted + DAY
            account.disturbed = account.counted
            account.believed = max(account.believed, self.now)
            account.retained_since = min(account.retained_since, account.counted)
        self.observe(name, held)

    def approve(self, name: str) -> None:
        account = self.accounts[name]
        account.approved |= set(account.held)
        account.believed, account.closed_until = account.ahead, 0

    def restore(self, name: str, backed_up: dict[int, float]) -> None:
        account = self.accounts[name]
        account.held = dict(backed_up)
        account.closed_until = account.counted + DAY
        account.disturbed = account.counted
        account.believed = max(account.believed, self.now)

    def restamp(self, name: str) -> None:
        """Notes that the sales of other sites which are in the future wait for their time again."""
        held = self.accounts[name].held
        for serial in [serial for serial in held if self.is_in_future(held[serial]) and self.writers[serial] != name]:
            del held[serial]

    def is_in_future(self, stamp: float) -> bool:
        return stamp > time.time() + self.now + SLACK

    def observe(self, name: str, held: dict[int, float]) -> None:
        """Takes a site's sales down. Raises a finding if one is gone too early."""
        account = self.accounts[name]
        for serial in sorted(account.held.keys() - held.keys()):
            if rule := self.rule_that_keeps(name, serial):
                sale = f"sale {serial} of {self.writers[serial]}"
                raise Finding(Breach.GONE, f"{name} with {account.retention} has dropped {sale}, but {rule}", rule)
            account.waived.add(serial)
            self.dropped += 1
        new = held.keys() - account.held.keys()
        if new & account.old(held, account.ahead):
            account.disturbed = account.counted
        account.arrivals = dict.fromkeys(new, account.counted) | account.arrivals
        account.held = held
        account.had |= new
        self.stamps |= held
        # A keeper does not send what is too old by the receiver's clock.
        has_keeper = account.retention and account.retention.has_keeper
        account.waived |= account.old(self.stamps, max(self.now, account.ahead if has_keeper else 0)) - held.keys()

    def rule_that_keeps(self, name: str, serial: int) -> str | None:
        account = self.accounts[name]
        if not (retention := account.retention):
            return "it keeps all events"
        if account.counted + SLACK < account.closed_until:
            return "a new setting or a restore delays deletions for a day"
        if serial not in account.old(account.held, account.ahead if retention.has_keeper else account.believed):
            return "it is not old enough"
        if retention.has_keeper:
            return None if serial in self.accounts["hub"].had else "the keeper has never had it"
        stay = account.counted - max(account.arrivals[serial], account.retained_since)
        if stay + SLACK < min(retention.keep, PROBATION_MAX) and serial not in account.approved:
            return "it has not been here for a week, or for keep"
        others = [other for other in self.accounts if not {name, other} & self.unawaited]
        lacking = [other for other in others if serial not in self.accounts[other].had | self.accounts[other].waived]
        return f"{lacking[0]} has never had it" if lacking else None

    def owed(self, name: str, holder: str) -> set[int]:
        """Returns the sales that a site is to have and lacks, and that another site holds."""
        account, held = self.accounts[name], self.accounts[holder].held
        return held.keys() - account.held.keys() - account.waived - account.old(held, self.now)
