"""The course of a life: its steps, each followed by the oracles, and the end in which all members must settle."""

from storm.dice import Dice
from storm.fleet import oracles
from storm.fleet.database import PREPARE_TEMPLATE
from storm.fleet.life import OPTIONAL, Life, draw_life
from storm.fleet.members import Fleet
from storm.holdings import count_cuts
from storm.server import TIMEOUT, holds_within
from storm.verdict import Finding, Verdict
from storm.world import Options, World


class FleetWorld(World[Life]):
    """Random lives of a hub with its devices. Fails if gundb tells good news that is not true."""

    supported = ("only", "without", "retention", "shrink")
    features = OPTIONAL
    verdicts = (*oracles.Breach, Verdict.LOST_EVENT)
    template = PREPARE_TEMPLATE

    @staticmethod
    def draw(seed: int, options: Options) -> Life:
        return draw_life(seed, options.only, options.without)

    def run(self) -> None:
        life, servers = self.life, self.equipment.servers
        for server in servers.values():
            server.set_self_check(is_frequent=life.has_retention)
        used = (servers[life.hub_version], servers[life.north_version])
        fleet = Fleet(used, self.equipment.program, self.directory, self.story)
        fleet.begin()
        for step in life.steps:
            fleet.take(step.action, step.dice)
            oracles.check_step(fleet)
            if fleet.short and step.action == "cut":
                oracles.count_dropped(fleet)
        settle_orders(fleet)
        if life.has_retention:
            settle_retention(fleet)
        settle_views(fleet)
        oracles.consumers_get_every_id(fleet)
        oracles.check_step(fleet)
        self.counts.update(devices=len(fleet.joined()), orders=len(fleet.orders), revocations=len(fleet.revocations))
        self.counts["events about forgotten persons"] = fleet.written_again
        self.counts["dropped events"] = oracles.count_dropped(fleet) if life.has_retention else 0
        self.counts["cuts"] = count_cuts(fleet.hub.session)


def settle_orders(fleet: Fleet) -> None:
    fleet.tell("-- all devices are switched on, the revoked ones are retired, and all others exchange events")
    for device in fleet.devices:
        device.is_stopped = False

    def has_settled() -> bool:
        fleet.end_loss()
        fleet.retire(Dice(""))
        fleet.exchange_with_all()
        fleet.accept_gaps()
        for site in (fleet.hub, fleet.north):
            site.consume()
        oracles.check_step(fleet)
        return not oracles.awaited_sites(fleet)

    fleet.exchange_with_all()
    if not holds_within(has_settled, TIMEOUT):
        raise Finding(Verdict.STUCK, f"orders are not done at: {'; '.join(oracles.awaited_sites(fleet))}")


def settle_retention(fleet: Fleet) -> None:
    def is_well() -> bool:
        fleet.exchange_with_all()
        fleet.accept_gaps()
        return not oracles.retention_faults(fleet)

    if oracles.retention_faults(fleet) and not holds_within(is_well, TIMEOUT, pause_max=1):
        raise Finding(oracles.Breach.UNWELL, "; ".join(oracles.retention_faults(fleet)))
    oracles.self_checks_pass(fleet)


def settle_views(fleet: Fleet) -> None:
    def views_agree() -> bool:
        # A restore of the hub may have undone the last definition.
        fleet.hub.define_doses(fleet.doses_version)
        fleet.exchange_with_all()
        return not oracles.shared_view_faults(fleet)

    if oracles.shared_view_faults(fleet) and not holds_within(views_agree, TIMEOUT):
        raise Finding(oracles.Breach.VIEW, "; ".join(oracles.shared_view_faults(fleet)))
