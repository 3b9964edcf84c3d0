"""The properties of a fleet. They are judged by what its members show, and by what the steps have done to them."""

import time
from enum import Enum

from storm.fleet.database import PARKING, STREAMS
from storm.fleet.members import EXPECTED_SECONDS, Fleet, Member
from storm.holdings import describe, whole_lanes
from storm.server import holds_within
from storm.verdict import Finding, Verdict

# Seconds by which health may be late, since peers' states are written about once a second.
SLACK_SECONDS = 1.5
# Seconds in which the worker of a busy site looks at an order that has arrived.
WORKER_SECONDS = 15


class Breach(Enum):
    """The value is the label of a line in the summary."""

    NOT_DESTROYED = "text that shows while all sites say destroyed"
    NEW_LIFE = "event that was forgotten although its writer had the order"
    LEAK = "event that a revoked device got"
    SILENT_SITE = "site that is silent for too long beside a green health"
    NOT_ONCE = "id that a consumer got twice, or never"
    FORGED = "forged event that a site took"
    VIEW = "shared view that is missing, or differs from its events or from another site's"
    UNWELL = "difference or alarm in a life with retention"


def check_step(fleet: Fleet) -> None:
    destroyed_texts_show_nowhere(fleet)
    new_lives_stay(fleet)
    revoked_devices_get_nothing(fleet)
    silence_is_reported(fleet)
    consumers_get_ids_once(fleet)
    for site in fleet.deceived:
        raise Finding(Breach.FORGED, f"{site.name} took an event that its author had not signed")


def destroyed_texts_show_nowhere(fleet: Fleet) -> None:
    for marker, order in fleet.orders.items():
        states = fleet.hub.session.ask("SELECT ARRAY[site, state] FROM gundb.forgotten WHERE id = %s", order)
        fleet.reports.update((order, site) for site, state in states if state == "destroyed")
        if not states or any(state not in ("destroyed", "retired") for _, state in states):
            continue
        for member in fleet.members():
            # A site that is listed as retired may still have the content.
            is_retired = [member.name, "retired"] in states and member not in fleet.admitted()
            if member in fleet.unseen or is_retired or not (places := lasting_places(member, marker)):
                continue
            if fleet.hub.health("forgotten")[0] == "OK":
                details = f"{member.name} shows {marker} in {', '.join(places)}; the hub says {states}"
                raise Finding(Breach.NOT_DESTROYED, details)


def lasting_places(member: Member, marker: str) -> list[str]:
    """Returns the places with a text. A restored site hides it as the order arrives, and its worker destroys it."""
    places = member.places_with(marker)
    if places == ["gundb.forget_original"] and holds_within(lambda: not member.places_with(marker), WORKER_SECONDS):
        return []
    return places


def new_lives_stay(fleet: Fleet) -> None:
    forgotten = "SELECT concat_ws(' ', id, meta) FROM visits WHERE id = ANY (%s) AND meta ? 'gundb.forgotten'"
    for site in (fleet.hub, fleet.north):
        if events := site.session.ask(forgotten, list(fleet.new_lives)):
            raise Finding(Breach.NEW_LIFE, f"{site.name} has forgotten {', '.join(events)}")


def revoked_devices_get_nothing(fleet: Fleet) -> None:
    for device, revocation in fleet.revocations.items():
        held = device.serials()
        if revocation.after is None:
            revocation.excused |= held
        elif late := {serial for serial in held - revocation.excused - device.written if serial > revocation.after}:
            raise Finding(Breach.LEAK, f"{device.name} has the events {sorted(late)}, written after {revocation.after}")


def silence_is_reported(fleet: Fleet) -> None:
    for device in fleet.admitted():
        if device in fleet.knowledge.expected and device not in fleet.revocations:
            silence = time.monotonic() - fleet.last_contact[device]
            if silence > EXPECTED_SECONDS + SLACK_SECONDS:
                status, message = fleet.hub.health("peers")
                if status == "OK":
                    details = f"{device.name} has been silent for {silence:.1f} s; health says: {message}"
                    raise Finding(Breach.SILENT_SITE, details)


def consumers_get_ids_once(fleet: Fleet) -> None:
    repeated = "SELECT concat_ws(' ', consumer, id) FROM handled GROUP BY consumer, id HAVING count(*) > 1"
    for site in (fleet.hub, fleet.north):
        if twice := site.session.ask(repeated):
            raise Finding(Breach.NOT_ONCE, f"at {site.name}, these came twice: {', '.join(twice)}")


def consumers_get_every_id(fleet: Fleet) -> None:
    unhandled = """SELECT concat_ws(' ', consumer, id) FROM visits, unnest(ARRAY['search', %s]) AS consumer
                   EXCEPT SELECT concat_ws(' ', consumer, id) FROM handled"""
    for site in (fleet.hub, fleet.north):
        # The worker may append meanwhile.
        site.session.ask("BEGIN ISOLATION LEVEL REPEATABLE READ")
        site.consume()
        site.consume_parked()
        missed = site.session.ask(unhandled, PARKING)
        site.session.ask("COMMIT")
        if missed:
            raise Finding(Breach.NOT_ONCE, f"at {site.name}, these never came: {', '.join(missed)}")


def shared_view_faults(fleet: Fleet) -> list[str]:
    """Compares the view at the sites that have the hub's definitions and its events. A worker may still be building."""
    hub, faults = fleet.hub.doses(), []
    members: list[Member] = [fleet.hub, fleet.north, *(one for one in fleet.admitted() if one not in fleet.unseen)]

    def is_comparable(member: Member) -> bool:
        """Views show only the window of a retention, and lack the events of an accepted gap."""
        has_gap = {(member, "visits"), (fleet.hub, "visits")} & fleet.gaps
        return (member, "visits") not in fleet.short and not has_gap

    for member in members:
        doses = member.doses()
        if doses.wrong:
            faults.append(f"at {member.name} it differs from its events: {doses.wrong}")
        elif doses.events == hub.events and (not doses.rows or (doses.rows != hub.rows and is_comparable(member))):
            faults.append(f"{member.name} has {doses}, and the hub {hub}")
    return faults


def count_dropped(fleet: Fleet) -> int:
    """Returns the number of events that devices have dropped or skipped. Raises a finding if one was to be kept."""
    dropped = 0
    for member in fleet.members():
        for stream in STREAMS:
            unread = member.unread(stream)
            lost = set(unread.dots)
            if (member, stream) in fleet.short:
                dropped += len(lost) - unread.duplicates
                lost -= fleet.hub.held(stream)
            if (member, stream) in fleet.short | fleet.gaps:
                lost -= fleet.unkept.get(stream, set())
            if len(lost) > unread.duplicates:
                raise Finding(Verdict.LOST_EVENT, f"{member.name}: {stream} lacks {describe(lost)}")
    return dropped


def retention_faults(fleet: Fleet) -> list[str]:
    """Returns the differences and the alarms of retention that must end once all members exchange events."""
    hub, north = fleet.hub.patients(), fleet.north.patients()
    faults = [] if hub == north else [f"the hub has the patients {hub}, and north {north}"]
    members: list[Member] = [fleet.hub, fleet.north, *fleet.admitted()]
    laggards = fleet.devices_that_stop_cuts()
    rightful = ["", *(f"Cutting the history of table patient is held up: site {one.name}." for one in laggards)]
    faults += [f"{one.name}: {alarm}" for one in members if (alarm := one.retention_alarm()) not in rightful]
    for stream in STREAMS:
        if behind := whole_lanes(fleet.hub.held(stream)) ^ whole_lanes(fleet.north.held(stream)):
            faults.append(f"{stream} differs between the hub and north by {describe(behind)}")
    return faults


def self_checks_pass(fleet: Fleet) -> None:
    for member in fleet.members():
        if faults := member.self_check():
            raise Finding(Breach.UNWELL, f"{member.name}: {'; '.join(faults)}")


def awaited_sites(fleet: Fleet) -> list[str]:
    """Returns the sites for whose acknowledgements the hub waits, unless its health says that somebody must act."""
    awaited = (
        "SELECT concat_ws(', ', site, state, reason) FROM gundb.forgotten WHERE state NOT IN ('destroyed', 'retired')"
    )
    lines: list[str] = fleet.hub.session.ask(awaited) if fleet.hub.health("forgotten")[0] == "OK" else []
    # A restore may undo an invitation and leave its peer. That device cannot answer, so its stick rightly stays open.
    uninvited = [device.name for device in fleet.devices if device not in fleet.knowledge.invited]
    return [line for line in lines if not ("has never answered" in line and any(name in line for name in uninvited))]
