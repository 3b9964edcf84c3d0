"""The members of a life, and what each step does to them. The fleet also notes what the oracles need to know."""

import socket
import time
from collections.abc import Callable
from dataclasses import dataclass, field, replace
from pathlib import Path
from uuid import UUID

from storm.dice import Dice
from storm.fleet.database import STREAMS, Database
from storm.fleet.device import WAYS, Device, Gateway
from storm.holdings import EVENTS_PER_ROW, LONG, SHORT, Dot, has_gap, last_cut, write_for_cut
from storm.server import TIMEOUT, Server, holds_within, run_program, wait_until
from storm.verdict import Finding, Verdict

Member = Database | Device

PERSONS = (1, 2, 3)
DEVICES_MAX = 5
EXPECTED_SECONDS = 1

# The stream, key and marker text of each person that a site shows.
SUBJECTS = """SELECT ARRAY['patient', number, name] FROM patient
               UNION SELECT ARRAY['visits', key, data->>'name'] FROM visits WHERE data ? 'name' ORDER BY 1"""


@dataclass
class Revocation:
    # The device may get no event with a greater serial number. None while a restored hub cannot know of the revocation.
    after: int | None
    # Events that the device may have got meanwhile.
    excused: set[int] = field(default_factory=set)


@dataclass(frozen=True)
class HubKnowledge:
    """The things that a restore of the hub takes back."""

    invited: frozenset[Device] = frozenset()
    revoked: frozenset[Device] = frozenset()
    expected: frozenset[Device] = frozenset()


def free_port() -> int:
    with socket.create_server(("127.0.0.1", 0)) as listener:
        return int(listener.getsockname()[1])


class Fleet:
    def __init__(self, servers: tuple[Server, Server], program: Path, directory: Path, story: list[str]) -> None:
        self.directory, self.tell = directory, story.append
        self.hub, self.north = Database("hub", servers[0], self.tell), Database("north", servers[1], self.tell)
        self.gateway = Gateway(program, self.hub, directory, free_port())
        self.devices: list[Device] = []
        self.serial = 0
        self.doses_version = 1
        self.patients: set[int] = set()
        # The id of the order for each text that has been forgotten.
        self.orders: dict[str, str] = {}
        # The ids of events that no order may cover, since their writer held all orders for their key; with that key.
        self.new_lives: dict[UUID, str] = {}
        # The number of events that sites wrote about a person after they had got the order, or had reported on it.
        self.written_again = 0
        # Orders, each with a site that has reported on it. A restored hub no longer knows them.
        self.reports: set[tuple[str, str]] = set()
        self.revocations: dict[Device, Revocation] = {}
        self.knowledge = self.backed_up = HubKnowledge()
        # Members of which the hub cannot know what they hold, since one of the two was restored.
        self.unseen: set[Member] = set()
        # Those of them that were restored themselves.
        self.restored: set[Member] = set()
        # The latest time at which the hub may have had a sign of life, and devices with one that is still on a stick.
        self.last_contact: dict[Device, float] = {}
        self.on_the_way: set[Device] = set()
        # Sites that have taken a forged event.
        self.deceived: set[Database] = set()
        # Pairs of a member and a stream: those that have had a short retention, and those with an accepted gap.
        self.short: set[tuple[Member, str]] = set()
        self.gaps: set[tuple[Member, str]] = set()
        # Events that the hub has lost by a restore, in each stream that a device may have dropped by then.
        self.unkept: dict[str, set[Dot]] = {}

    def begin(self) -> None:
        self.hub.session.run("SELECT FROM gundb.track_table('patient')")
        self.hub.define_doses(self.doses_version)
        [code] = self.hub.session.ask("SELECT gundb.invite('north', %s, accept => 'any')", self.hub.url())
        self.north.session.ask("SELECT gundb.join(%s)", code)
        self.exchange_with_north()
        wait_until(lambda: self.north.session.ask("SELECT to_regclass('tracked.patient')")[0], "north has the history")
        self.north.session.run("SELECT FROM gundb.track_table('patient')")

    def joined(self) -> list[Device]:
        return [device for device in self.devices if device.site]

    def admitted(self) -> list[Device]:
        return [device for device in self.joined() if device in self.knowledge.invited - self.knowledge.revoked]

    def members(self) -> list[Member]:
        return [self.hub, self.north, *self.joined()]

    def take(self, action: str, dice: Dice) -> None:
        step: Callable[[Dice], None] = getattr(self, action)
        step(dice)

    # --- The application ----------------------------------------------------------------------------------------------

    def may_write(self, member: Member, marker: str) -> bool:
        """Returns whether a text is not forgotten, or its order would still cover it if this member wrote it now.

        That ends once the member holds the order, or has reported that it has nothing to forget. A restored site has
        lost both, and is covered again if it still has an event about the person. Once the key is removed from the
        order, any other site begins a new life of it.
        """
        if marker not in self.orders:
            return True
        done = "SELECT true FROM gundb.forgotten WHERE id = %s AND (key IS NULL OR site = %s AND state = 'destroyed')"
        knows_key = member in self.restored and "visits" in member.places_with(marker)
        report = (self.orders[marker], member.name)
        is_over = not knows_key and (report in self.reports or self.hub.session.ask(done, *report))
        return not is_over and self.orders[marker] not in member.orders()

    def write(self, dice: Dice, copies: int = 1) -> None:
        self.serial += 1
        person, event = dice.pick("person", PERSONS), UUID(int=dice.below("id", 2**64))
        # The view leaves out an event with an amount that is no number.
        amounts = [dice.pick(f"mg {line}", (1, 2.5, 10, 10, 200, "x")) for line in range(dice.below("lines", 4))]
        lines = [{"drug": dice.pick(f"drug {line}", "ab"), "mg": mg} for line, mg in enumerate(amounts)]
        for member in dice.shuffled("writers", range(len(self.members())))[:copies]:
            writer = self.members()[member]
            if dice.chance("price", 20):
                writer.append("prices", "tea", {"serial": self.serial}, event)
                continue
            # Each life of a key has a text of its own, which needs an order of its own.
            markers = [f"Visitor{person}x"]
            while not self.may_write(writer, markers[-1]):
                markers.append(f"Visitor{person}life{len(markers)}x")
            *former, marker = markers
            self.written_again += bool(former)
            has_orders = former and {self.orders[text] for text in former} <= writer.orders()
            if has_orders and marker not in self.orders and copies == 1:
                self.new_lives[event] = f"P-{person}"
            writer.append("visits", f"P-{person}", {"name": marker, "serial": self.serial, "lines": lines}, event)

    def write_twice(self, dice: Dice) -> None:
        self.write(dice, copies=2)

    def revert(self, dice: Dice) -> None:
        site = dice.pick("site", (self.hub, self.north))
        reverted = "SELECT FROM visits r WHERE r.meta->'reverts' ? v.id::text"
        ids = site.session.ask(f"SELECT id::text FROM visits v WHERE type = 'Seen' AND NOT EXISTS ({reverted})")
        if ids:
            site.session.run(f"SELECT FROM gundb.revert('visits', '{{{dice.pick('id', sorted(ids))}}}')")

    def redefine(self, _: Dice) -> None:
        self.doses_version += 1
        self.hub.define_doses(self.doses_version)

    def admit_patient(self, dice: Dice) -> None:
        if (person := dice.pick("person", PERSONS)) not in self.patients:
            self.patients.add(person)
            site = dice.pick("site", (self.hub, self.north))
            site.session.run(f"INSERT INTO patient VALUES ('T-{person}', 'Patient{person}x')")

    def change_key(self, dice: Dice) -> None:
        self.serial += 1
        site = dice.pick("site", (self.hub, self.north))
        first = "SELECT min(number) FROM patient"
        site.session.run(f"UPDATE patient SET number = 'N-{self.serial}' WHERE number = ({first})")

    def consume(self, dice: Dice) -> None:
        dice.pick("site", (self.hub, self.north)).consume()

    def forget(self, dice: Dice) -> None:
        site = dice.pick("site", (self.hub, self.hub, self.north))
        subjects = [subject for subject in site.session.ask(SUBJECTS) if subject[2] not in self.orders]
        if subjects:
            stream, key, marker = dice.pick("subject", subjects)
            [self.orders[marker]] = site.session.run(f"SELECT id FROM gundb.forget('{stream}', key => '{key}')")
            self.new_lives = {event: other for event, other in self.new_lives.items() if other != key}

    # --- Devices ------------------------------------------------------------------------------------------------------

    def invite(self, dice: Dice, name: str = "", is_small: bool = False) -> None:
        if len(self.devices) >= DEVICES_MAX and not name and not is_small:
            return
        number, way = len(self.devices), dice.pick("way", WAYS)
        device = Device(name or f"{way}{number}", way, self.gateway, self.directory / str(number), self.tell)
        pull = ["--pull=prices"] if dice.chance("pull", 25) else []
        arguments = ["invite", device.name, f"--address={device.address(self.hub)}", *pull]
        self.hub.note(f"gundb {' '.join(arguments)}")
        with device.stick_in_hub():
            device.code = run_program([*self.gateway.command, *arguments]).strip()
        self.devices.append(device)
        if is_small:
            device.keep_options = [f"--keep={stream}={self.draw_keep(device, stream, dice)}" for stream in STREAMS]
        self.knowledge = replace(self.knowledge, invited=self.knowledge.invited | {device})
        if way == "stick":
            device.hub_reads_stick()
        if dice.chance("at once", 70):
            self.exchange_with(device)

    def narrow(self, dice: Dice) -> None:
        if self.joined():
            dice.pick("device", self.joined()).pull_only_prices()

    def stop(self, dice: Dice) -> None:
        if self.devices:
            device = dice.pick("device", self.devices)
            device.is_stopped = not device.is_stopped
            device.note("-- is switched off" if device.is_stopped else "-- is switched on")

    def expect(self, dice: Dice) -> None:
        if self.admitted():
            device = dice.pick("device", self.admitted())
            self.hub.session.run(f"SELECT gundb.expect_contact('{device.name}', '{EXPECTED_SECONDS} s')")
            self.knowledge = replace(self.knowledge, expected=self.knowledge.expected | {device})

    def revoke(self, dice: Dice) -> None:
        if self.admitted():
            self.shut_out(dice.pick("device", self.admitted()))

    def shut_out(self, device: Device) -> None:
        self.hub.session.run(f"SELECT gundb.revoke_site('{device.site}')")
        self.knowledge = replace(self.knowledge, revoked=self.knowledge.revoked | {device})
        revocation = self.revocations.setdefault(device, Revocation(None))
        if revocation.after is None:
            revocation.after = self.serial

    def replace(self, dice: Dice) -> None:
        if self.admitted():
            old = dice.pick("device", self.admitted())
            self.shut_out(old)
            self.invite(dice, old.name)

    def retire(self, _: Dice) -> None:
        """Retires the devices that are revoked, and those whose invitations a restore has undone."""
        known = self.hub.session.ask("SELECT site::text FROM gundb.site")
        for device in self.joined():
            if device.site in known and device not in self.admitted():
                self.hub.session.run(f"SELECT gundb.retire_site('{device.site}')")

    # --- Exchanges ----------------------------------------------------------------------------------------------------

    def exchange(self, dice: Dice) -> None:
        device = dice.pick("member", [None, *self.devices])
        if device is None:
            self.exchange_with_north()
        elif not device.is_stopped:
            self.exchange_with(device)
            if device in self.admitted() and dice.chance("forge", 25):
                self.forge(device, dice.pick("victim", (self.hub, self.north)))
        elif device.way == "stick":
            self.read_stick(device)

    def forge(self, device: Device, site: Database) -> None:
        """Brings a site that knows a device an event in its name. The site then rolls back, to stay as it was."""
        knows = "SELECT true FROM gundb.definition WHERE site = %s LIMIT 1"
        if device in self.revocations or not site.session.ask(knows, device.site):
            return
        site.note(f"-- is brought a forged event of {device.name}")
        bundles = device.forged_bundles()
        with site.session.connection.transaction(force_rollback=True):
            for bundle in bundles:
                site.session.ask("SELECT gundb.import_bundle(%s)", bundle)
            if site.session.ask("SELECT true FROM prices WHERE type = 'Forged'"):
                self.deceived.add(site)

    def settle(self, _: Dice) -> None:
        """Lets all that can exchange events do so, often enough for orders and their acknowledgements."""
        for _round in range(2):
            self.exchange_with_all()

    def exchange_with_all(self) -> None:
        self.exchange_with_north()
        for device in self.devices:
            if not device.is_stopped and device not in self.knowledge.revoked:
                self.exchange_with(device)

    def exchange_with_north(self) -> None:
        self.north.note("-- exchanges events with the hub")
        self.north.session.ask("SELECT gundb.resume_peer('hub')")
        has_succeeded = self.north.session.ask("SELECT gundb.sync_now('hub', '10 s')")[0]
        self.north.session.ask("SELECT gundb.pause_peer('hub')")
        self.after_contact(self.north, has_succeeded)

    def exchange_with(self, device: Device) -> None:
        if device.way == "stick":
            self.read_stick(device)
            device.call()
            self.on_the_way.add(device)
            self.read_stick(device)
        else:
            has_succeeded = device.call()
            self.last_contact[device] = time.monotonic()
            self.after_contact(device, has_succeeded)

    def read_stick(self, device: Device) -> None:
        has_succeeded = device.hub_reads_stick()
        if device in self.on_the_way:
            self.on_the_way.remove(device)
            self.last_contact[device] = time.monotonic()
            self.after_contact(device, has_succeeded)

    def after_contact(self, member: Member, has_succeeded: bool) -> None:
        """Notes what the hub can know now, and does what its health asks for."""
        if has_succeeded:
            self.unseen.discard(member)
            self.restored.discard(member)
        is_trusted = member is self.north or (member in self.admitted() and member not in self.revocations)
        for device, revocation in self.revocations.items():
            if revocation.after is None and is_trusted and member.has_heard_of_revocation(device.site):
                revocation.after = self.serial
        if is_trusted and isinstance(member, Device) and self.must_be_named(member):
            self.hub.session.run(f"SELECT gundb.take_back_events('{member.site}')")

    def must_be_named(self, device: Device) -> bool:
        """Returns whether a device holds lost events of the hub that do not come back by themselves."""
        _, _, said = self.hub.health("keys")[1].partition("Held by:")
        return f" {device.name} (" in said and "without a signature" in said

    def end_loss(self) -> None:
        """Repeats the revocations that a restore has undone, and gives up the events that have not come back."""
        for device in self.admitted():
            if device in self.revocations:
                self.shut_out(device)
        if "has lost" in self.hub.health("keys")[1]:
            self.hub.session.run("SELECT gundb.give_up_events()")

    # --- Retention ----------------------------------------------------------------------------------------------------

    def draw_keep(self, device: Device, stream: str, dice: Dice) -> str:
        keep = dice.weighted(f"keep {stream}", {SHORT: 5, LONG: 1})
        if keep == SHORT:
            self.short.add((device, stream))
        return keep

    def close_history(self) -> None:
        self.hub.session.run(f"SELECT gundb.close_history('patient', '{SHORT}')")

    def retain(self, dice: Dice) -> None:
        """Gives up to two devices a retention, with the hub as their keeper."""
        self.close_history()
        devices = [device for device in self.admitted() if not device.is_stopped]
        for at in dice.shuffled("devices", range(len(devices)))[:2]:
            self.exchange_with(devices[at])
            # A table takes a retention only once its closing has arrived. That may need more than one exchange.
            is_closed = devices[at].read("read", "gundb", "--type=HistoryClosed")
            for stream in STREAMS if is_closed else ("visits", "prices"):
                keep = self.draw_keep(devices[at], stream, dice.part(at))
                devices[at].run("stream", "retain", stream, keep, "--kept-by=hub", "--shrink-views")
        # The last event of a lane stays, so dropping needs several events of one writer.
        for number in range(8):
            self.write(dice.part(f"write {number}"))

    def invite_small(self, dice: Dice) -> None:
        self.close_history()
        self.invite(dice, is_small=True)

    def cut(self, _: Dice) -> None:
        """Writes enough events for a cut of the table, gathers all members, and waits for the cut."""
        self.close_history()
        earlier = last_cut(self.hub.session, "patient")
        [keys] = self.hub.session.ask("SELECT count(DISTINCT key) FROM tracked.patient")
        churn = "INSERT INTO patient VALUES ('churn'); COMMIT; DELETE FROM patient WHERE number = 'churn'"
        write_for_cut(self.hub.session, churn, EVENTS_PER_ROW * (keys + len(PERSONS)))
        self.tell("-- all devices are switched on")
        for device in self.devices:
            device.is_stopped = False
        self.exchange_with_all()
        self.end_loss()
        self.retire(Dice(""))

        def is_cut() -> bool:
            self.exchange_with_all()
            self.accept_gaps()
            return last_cut(self.hub.session, "patient") > earlier

        if not self.devices_that_stop_cuts() and not holds_within(is_cut, TIMEOUT, pause_max=0.5):
            raise Finding(Verdict.STUCK, f"no cut was made; health says: {self.hub.health('retention')[1]}")

    def devices_that_stop_cuts(self) -> list[Device]:
        """Returns the devices that hold some of the table's history, and no longer receive it."""
        return [device for device in self.admitted() if device.is_narrowed() and device.streams().get("patient")]

    def accept_gaps(self) -> None:
        """Accepts the partial views and the gaps that the life explains. Call it after all have exchanged events."""
        for device in self.admitted():
            if (device, "visits") in self.short | self.gaps:
                device.agree_to_partial_views()
        members: list[Member] = [self.hub, self.north, *self.admitted()] if self.unkept else []
        for member in members:
            alarm = member.retention_alarm()
            for stream in sorted(self.unkept):
                if has_gap(alarm, stream):
                    member.accept_gap(stream)
                    self.gaps.add((member, stream))

    # --- Backups ------------------------------------------------------------------------------------------------------

    def back_up(self, dice: Dice) -> None:
        for site in (self.hub, self.north):
            site.back_up(is_dump=dice.chance(site.name, 50))
        # Devices that join later may need a new invitation after a restore.
        self.backed_up = replace(self.knowledge, invited=self.knowledge.invited & set(self.joined()))
        for device in self.joined():
            device.back_up()

    def restore(self, dice: Dice) -> None:
        devices = [device for device in self.joined() if device.backup.exists() and device not in self.revocations]
        candidates: list[Member] = [self.hub, self.hub, self.north, *devices]
        member = dice.pick("member", candidates)
        if isinstance(member, Device):
            member.restore()
            self.unseen.add(member)
            self.restored.add(member)
        elif member.backup:
            self.restore_database(member)
            self.unseen.add(member)
            self.restored.add(member)
            if member is self.hub:
                self.after_restore_of_hub(repeats_revocations=dice.chance("repeat", 50))

    def restore_database(self, site: Database) -> None:
        assert site.backup
        before = {stream: site.held(stream) for _, stream in self.short if site is self.hub}
        site.restore(site.backup)
        for stream, dots in before.items():
            self.unkept.setdefault(stream, set()).update(dots - site.held(stream))

    def lose_revocation(self, dice: Dice) -> None:
        """Restores the hub from a backup that lacks a revocation. Then a device that has it calls, and the thief."""
        devices = [device for device in self.admitted() if not device.is_stopped and device not in self.revocations]
        if len(devices) < 2:
            return
        stolen, witness = (devices[at] for at in dice.shuffled("devices", range(len(devices)))[:2])
        self.back_up(dice)
        self.shut_out(stolen)
        self.exchange_with(witness)
        self.restore_database(self.hub)
        self.after_restore_of_hub(repeats_revocations=False)
        self.exchange_with(witness)
        self.write(dice, copies=len(self.members()))
        self.exchange_with(stolen)

    def after_restore_of_hub(self, repeats_revocations: bool) -> None:
        self.unseen = {self.north, *self.devices}
        self.knowledge = self.backed_up
        # The sticks still have what the lost hub has read.
        self.on_the_way = {device for device in self.joined() if device.way == "stick"}
        self.last_contact = dict.fromkeys(self.devices, time.monotonic())
        for device, revocation in self.revocations.items():
            if device not in self.knowledge.revoked:
                revocation.after = None
                if repeats_revocations and device in self.knowledge.invited:
                    self.shut_out(device)
