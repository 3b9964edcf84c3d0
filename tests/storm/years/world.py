"""The sites of a life, and what each step does to them. The ledger looks at a site whenever it may have changed."""

import time
from collections.abc import Iterable, Sequence
from datetime import UTC, datetime
from enum import Enum
from pathlib import Path

from storm.dice import Dice
from storm.verdict import Finding, Verdict
from storm.world import Equipment, Options, World
from storm.years.ledger import Breach, Ledger
from storm.years.life import DAY, HOUR, OCCASIONAL, STEPS, Life, Retention, draw_life
from storm.years.oracles import INTERVAL, Oracles, admits
from storm.years.sites import EXCHANGE_MAX, Database, Device, Member, Problem, Setup

SETTLING_ROUNDS = 12


def ahead_to(year: int) -> int:
    """Returns the seconds by which a clock is ahead of the real one early in that year."""
    return int(datetime(year, 1, 3, tzinfo=UTC).timestamp() - time.time())


class YearsWorld(World[Life]):
    """Random lives over months of faked time. Fails if an event goes too early, or a site misjudges its state."""

    supported = ("only", "steps", "plant", "shrink")
    features = OCCASIONAL
    verdicts = tuple(Breach)

    @staticmethod
    def draw(seed: int, options: Options) -> Life:
        return draw_life(seed, options.only, STEPS if options.steps is None else options.steps)

    @staticmethod
    def passes(found: Sequence[Enum], lives: int, options: Options) -> bool:
        if options.plant:
            return any(isinstance(verdict, Breach) for verdict in found) and Verdict.EXCEPTION not in found
        return not found

    def __init__(self, life: Life, equipment: Equipment, directory: Path) -> None:
        super().__init__(life, equipment, directory)
        self.tell = self.story.append
        self.setup = setup = Setup(equipment.home, directory, equipment.program, equipment.options.plant, self.tell)
        self.databases = [Database(name, setup, version) for name, version in life.versions.items()]
        self.hub = self.databases[0]
        self.sites: list[Member] = [*self.databases, *(Device(name, setup) for name in life.devices)]
        self.ledger = Ledger([site.name for site in self.sites])
        self.oracles = Oracles(self.ledger)
        # The sales in each site's backup, and the latest recovery codes.
        self.backups: dict[Member, dict[int, float]] = {}
        self.codes: dict[Member, str] = {}
        self.mistrusting: Device | None = None

    def run(self) -> None:
        for site in self.sites:
            site.start()
            self.found(site)
        for site in self.sites:
            self.sell(site)
            self.set_retention(site, self.life.retention(site.name, self.life.dice.part(site.name)))
        self.exchange_with(self.callers())
        for action, dice in self.life.steps:
            self.tell(f"-- {action}")
            self.counts[action] += 1
            getattr(self, action)(dice)
            self.look(self.hub)
        self.pass_days(self.life.days_min - self.ledger.now // DAY)
        self.settle(self.life.dice)

    def end(self) -> list[str]:
        self.counts.update(days=self.ledger.now // DAY, sales=len(self.ledger.writers), drops=self.ledger.dropped)
        return [line for site in self.databases if site.data.exists() for line in site.machines.end()]

    def found(self, site: Member) -> None:
        if isinstance(site, Database):
            site.ask("CREATE EXTENSION gundb")
            site.ask("SELECT gundb.set_site_name(%s), gundb.create_stream('sales')", site.name)
        elif site.name == "logger":
            self.create_store(site)
        elif site.name == "till" and self.life.begins_in_1970:
            self.boot(site, ahead_to(1970))
            self.create_store(site)
            self.sell(site)
            self.boot(site, 0)
        if site in self.callers():
            self.invite(site)
        if isinstance(site, Database):
            [self.codes[site]] = site.ask("SELECT gundb.recovery_code()")

    def create_store(self, device: Device) -> None:
        device.gundb("init", f"--name={device.name}")
        device.gundb("stream", "create", "sales")

    def invite(self, site: Member) -> None:
        """Connects a site with the hub, and tells both how often to expect the other."""
        address, expected = self.hub.address.replace("postgres@", ""), f"{INTERVAL}s"
        if site.name == "ship":
            (site.directory / "stick").mkdir()
            address = f"file://{site.directory}/stick"
        accept = "--accept=any" if isinstance(site, Database) else "--accept=own"
        [invitation] = self.hub.answer("invite", site.name, f"--address={address}", accept, f"--expect={expected}")
        if site.name == "ship":
            self.hub.gundb("sync", "--once", "ship")
        site.answer("join", invitation["code"], *([f"--address={address}"] if site.name == "ship" else []))
        site.gundb("peer", "expect", "hub", expected)
        self.oracles.contacts[site.name] = 0

    def callers(self) -> list[Member]:
        return [site for site in self.sites if site.name not in ("hub", "logger")]

    def observe(self, site: Member, works: bool = True) -> None:
        self.ledger.read_clock(site.name, site.ahead)
        if self.setup.plant == "no-delay":
            site.attempt("stream", "approve-deletion", "sales")
        if isinstance(site, Database) and works:
            site.work(self.ledger.now)
        self.ledger.observe(site.name, site.held())

    def look(self, site: Member) -> list[Problem]:
        """Reads and judges a site's health."""
        self.ledger.read_clock(site.name, site.ahead)
        problems = site.problems()
        if self.setup.plant == "failed-call-counts" and self.mistrusting:
            problems = [problem for problem in problems if problem.subject != self.mistrusting.name]
        self.oracles.judge_health(site, problems)
        return problems

    # --- Ordinary days ------------------------------------------------------------------------------------------------

    def sell(self, site: Member) -> None:
        serials = range(len(self.ledger.writers), len(self.ledger.writers) + 4)
        self.ledger.writers |= dict.fromkeys(serials, site.name)
        site.sell(serials)
        self.observe(site, works=False)

    def advance(self, seconds: int) -> None:
        self.ledger.now += seconds
        self.tell(f"-- day {self.ledger.now / DAY:g}")
        for site in self.sites:
            site.set_clock(site.ahead + seconds)
        if any(self.oracles.is_late(name) for name in self.oracles.contacts):
            self.oracles.troubles.add("late")

    def pass_days(self, days: int, absent: Member | None = None) -> None:
        """Lets servers run, and sites call on the last day of their intervals."""
        for _ in range(days):
            self.advance(DAY)
            for site in self.databases:
                # A round of the worker is costly, and only a site without a keeper depends on one each day.
                retention = self.ledger.accounts[site.name].retention
                self.observe(site, works=site is self.hub or bool(retention and not retention.has_keeper))
            due = [site for site in self.callers() if self.oracles.is_late(site.name, -2 * DAY)]
            self.exchange_with(site for site in due if site is not absent)

    def trade(self, dice: Dice) -> None:
        for site in self.sites:
            if dice.chance(f"{site.name} sells", 50):
                self.sell(site)
        self.exchange_with([dice.pick("caller", self.callers())], dice.chance("compare", 60))
        self.pass_days(1 + dice.below("days", 9), dice.pick("absent", [None] * 12 + [*self.callers()]))

    def holiday(self, dice: Dice) -> None:
        """Switches all sites off for some time."""
        for site in self.sites:
            site.stop()
        self.advance(dice.pick("days", (3, 8, 45)) * DAY)
        for site in self.sites:
            site.start()
        for site in self.databases:
            self.observe(site)

    def exchange_with(self, sites: Iterable[Member], compares: bool = False) -> None:
        for site in sites:
            if isinstance(site, Database):
                site.ask("SELECT gundb.resume_peer('hub')")
                is_in_sync = site.sync()
                if compares and is_in_sync:
                    self.compare_databases(site)
                site.ask("SELECT gundb.pause_peer('hub')")
            else:
                ends = [self.hub, site, self.hub] if site.name == "ship" else [site]
                for end in ends:
                    peer = site.name if end is self.hub else "hub"
                    is_in_sync = end.gundb("sync", "--once", f"--timeout={EXCHANGE_MAX}", peer, may_end_with=(1, 7))
            if site is not self.mistrusting:
                self.oracles.contacts[site.name] = self.ledger.now
            self.observe(self.hub, works=False)
            self.observe(site)
            if is_in_sync and site.name != "ship":
                self.oracles.judge_exchange(site, self.hub)
            if compares and isinstance(site, Device):
                self.compare_device(site)
            if compares:
                self.look(site)

    def compare_device(self, device: Device) -> None:
        """Judges a comparison during which the hub's worker has dropped no sales."""
        while True:
            before = self.ledger.accounts["hub"].held
            says_equal = device.attempt("compare", self.hub.address).returncode == 0
            self.ledger.observe("hub", self.hub.held())
            if self.ledger.accounts["hub"].held == before:
                return self.oracles.judge_comparison(device, says_equal)

    def compare_databases(self, shop: Database) -> None:
        """Makes the checks that the manual asks for before a site is wiped. A worker may drop sales meanwhile."""
        before = {site.name: site.held() for site in (self.hub, shop)}
        result = shop.run("SELECT result FROM gundb.compare('hub') WHERE name = 'sales'")
        is_flushed = shop.run("SELECT gundb.wait_for_flush(gundb.site_clock(), 'hub', '1 s')")
        has_warned = shop.has_warned and self.setup.plant != "silent-flush"
        for site in (self.hub, shop):
            self.ledger.observe(site.name, site.held())
        if all(self.ledger.accounts[name].held == held for name, held in before.items()):
            is_hidden = self.setup.plant == "dropped-is-equal" and result == "dropped"
            self.oracles.judge_comparison(shop, result == "equal" or is_hidden)
            if is_flushed:
                self.oracles.judge_flush(shop, has_warned)

    # --- Settings and clocks ------------------------------------------------------------------------------------------

    def set_retention(self, site: Member, retention: Retention | None) -> bool:
        """Returns false if the site refuses."""
        self.ledger.read_clock(site.name, site.ahead)
        is_set = site.retain(retention)
        if is_set:
            self.ledger.retain(site.name, retention, site.held())
        if isinstance(site, Database) or not is_set:
            self.observe(site)
        return is_set

    def retain(self, dice: Dice) -> None:
        site = dice.pick("site", self.sites)
        self.set_retention(site, self.life.retention(site.name, dice))

    def slip(self, dice: Dice) -> None:
        """Sets 90 seconds in place of 90 days. That is corrected within a day, or after days by a restore."""
        site = dice.pick("site", [self.hub, *self.sites])
        meant = self.ledger.accounts[site.name].retention
        if not self.set_retention(site, Retention(90, has_keeper=bool(meant and meant.has_keeper))):
            return
        self.oracles.troubles.add("late")
        for _ in range(2):
            self.advance(11 * HOUR)
            for database in self.databases:
                self.observe(database)
            self.exchange_with(self.callers())
        if dice.chance("unnoticed", 50):
            self.pass_days(2)
            self.exchange_with(self.callers(), compares=True)
            if site in self.backups:
                return self.put_back(site, meant)
        self.set_retention(site, meant)

    def boot(self, site: Member, ahead: int) -> None:
        if isinstance(site, Database):
            self.observe(site)
        site.stop()
        site.set_clock(ahead)
        site.note(f"-- boots on {datetime.fromtimestamp(site.clock(), UTC):%F}")
        site.start()
        if isinstance(site, Database):
            self.observe(site)

    def wrong_clock(self, dice: Dice, is_everywhere: bool = False) -> None:
        sites = self.sites if is_everywhere else [dice.pick("site", self.sites)]
        ahead = ahead_to(dice.pick("year", (1970, 2040)))
        self.oracles.troubles.add("clock")
        for site in sites:
            self.boot(site, ahead)
        for site in sites:
            self.sell(site)
        for days in (dice.pick("days", (1, 2, 9)), 0):
            self.exchange_with(site for site in self.callers() if site in sites or self.hub in sites)
            self.pass_days(days)
        for site in sites:
            self.boot(site, self.ledger.now)
        for site in sites:
            for problem in self.look(site):
                if problem.code == "clock_ahead":
                    self.mend(site, problem, is_last_resort=False)

    def wrong_clocks(self, dice: Dice) -> None:
        self.wrong_clock(dice, is_everywhere=True)

    # --- Keys, losses and restores ------------------------------------------------------------------------------------

    def change_key(self, dice: Dice) -> None:
        site = dice.pick("site", [self.hub, *self.databases])
        site.run(f"SELECT gundb.join(gundb.invite('{site.name}')) IS NULL")
        [self.codes[site]] = site.ask("SELECT gundb.recovery_code()")

    def tills(self) -> list[Device]:
        return [site for site in self.callers() if isinstance(site, Device) and site.name != "ship"]

    def mistrust(self, dice: Dice) -> None:
        """Gives a till a wrong key for the hub, so that its calls fail for longer than its interval."""
        for till in self.tills()[:1]:
            self.oracles.troubles.add("key")
            self.mistrusting = till
            till.gundb("peer", "trust", "hub", self.databases[1].ask("SELECT gundb.site_key()")[0])
            self.pass_days(INTERVAL // DAY + 1)
            self.look(self.hub)
            self.mistrusting = None
            till.gundb("peer", "trust", "hub", self.hub.ask("SELECT gundb.site_key()")[0])

    def vanish(self, dice: Dice) -> None:
        """Takes a device away for good. Operators retire it when they next settle."""
        if devices := [site for site in self.callers() if isinstance(site, Device)]:
            self.remove(dice.pick("device", devices))

    def remove(self, device: Device) -> None:
        device.note("-- never returns")
        self.sites.remove(device)

    def lose_sales(self, dice: Dice) -> None:
        """Restores the hub from before the last sales of a till that is gone. One other device has got them."""
        devices = [site for site in self.callers() if isinstance(site, Device)]
        if len(devices) > 1 and self.hub in self.backups:
            self.sell(devices[0])
            self.exchange_with([devices[0], devices[-1]])
            self.remove(devices[0])
            self.put_back(self.hub, self.ledger.accounts["hub"].retention)

    def back_up(self, dice: Dice) -> None:
        for site in self.sites:
            site.note("-- is backed up")
            site.back_up(is_dump=dice.chance(site.name, 30))
            self.backups[site] = dict(self.ledger.accounts[site.name].held)

    def restore(self, dice: Dice) -> None:
        if (site := dice.pick("site", [self.hub, *self.sites])) in self.backups:
            self.put_back(site, self.ledger.accounts[site.name].retention)

    def put_back(self, site: Member, retention: Retention | None) -> None:
        """Restores a site, does what docs/backup.md says, and sets the retention that is meant."""
        site.note(f"-- is restored from {'its dump' if isinstance(site, Database) and site.dump else 'its files'}")
        self.oracles.troubles.add("restore")
        site.restore()
        self.ledger.read_clock(site.name, site.ahead)
        self.ledger.restore(site.name, self.backups[site])
        if isinstance(site, Database):
            site.note("SELECT gundb.join('its latest recovery code')")
            site.ask("SELECT gundb.join(%s)", self.codes[site])
            site.run("SELECT gundb.take_over()")
        if not self.set_retention(site, retention):
            self.set_retention(site, None)
        if site is self.hub:
            for name in self.ledger.unawaited - {"logger"}:
                self.retire(name)

    # --- Operators ----------------------------------------------------------------------------------------------------

    def retire(self, name: str) -> None:
        self.ledger.unawaited.add(name)
        self.oracles.contacts.pop(name, None)
        self.hub.run(f"SELECT gundb.retire_site('{name}')")
        if name == "ship":
            self.hub.run("SELECT gundb.drop_peer(name) FROM gundb.peer")

    def missing(self, site: Member) -> set[int]:
        linked = [self.hub, *self.callers()]
        return {serial for other in linked for serial in self.ledger.owed(site.name, other.name) if site in linked}

    def settle(self, _: Dice) -> None:
        """Lets operators do what health says, until no site lacks a sale and none has an alarm."""
        for name in sorted(self.oracles.contacts.keys() - {site.name for site in self.sites}):
            self.retire(name)
        begun = self.ledger.now
        for number in range(SETTLING_ROUNDS):
            self.exchange_with(self.callers(), compares=number == 0)
            health = {site: self.look(site) for site in self.sites}
            left = [f"{site.name} lacks {sorted(self.missing(site))}" for site in self.sites if self.missing(site)]
            troubles, self.oracles.troubles = self.oracles.troubles, set()
            for site, problems in health.items():
                left += [f"{site.name}: {one}" for one in problems if not self.oracles.has_cause(site, one)]
            if not left:
                return
            self.oracles.troubles = troubles
            self.tell(f"-- left: {'; '.join(left)}")
            for site, problems in health.items():
                for problem in problems:
                    self.mend(site, problem, is_last_resort=number >= 2)
            # A site may take two intervals to report the events that a courier has shown.
            is_unreported = any(map(self.missing, self.sites)) and not any(map(admits, health.values()))
            if is_unreported and self.ledger.now - begun > 2 * INTERVAL + 3 * DAY:
                raise Finding(Breach.GOOD_NEWS, f"no site says so, but {'; '.join(left)}", "missing")
            self.pass_days(10 if is_unreported and number >= 2 else 1)
        raise Finding(Breach.UNSETTLED, "; ".join(left))

    def mend(self, site: Member, problem: Problem, is_last_resort: bool) -> None:
        code, shown_by = problem.code, [other for other in self.callers() if other.name == problem.subject]
        if code == "clock_ahead":
            self.ledger.restamp(site.name)
            site.gundb("restamp", "--force")
        elif code == "events_pending":
            site.gundb("pending", "--dismiss", *(["--force"] if is_last_resort else []), may_end_with=(1,))
        elif code == "deletion_unapproved":
            self.ledger.approve(site.name)
            site.gundb("stream", "approve-deletion", "sales")
        elif code == "events_lost" and is_last_resort:
            site.gundb("take-back", "--give-up")
        elif code == "retention_gap" and is_last_resort:
            # The site refuses for some days if a peer may still bring the events.
            if site.gundb("stream", "accept-gap", "sales", may_end_with=(5,)):
                self.ledger.accounts[site.name].waived |= self.ledger.stamps.keys()
        elif code == "events_unreceived" and is_last_resort and shown_by:
            bundles = site.directory / f"bundles-{problem.subject}-{self.ledger.now}"
            shown_by[0].gundb("bundle", "export", str(bundles))
            site.gundb("bundle", "import", *map(str, sorted(bundles.iterdir())), may_end_with=(1,))
        else:
            return
        self.observe(site)
