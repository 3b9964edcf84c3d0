"""Lives random lives of a fleet on real servers, and fails if gundb tells good news that is not true."""

import argparse
import sys
import tempfile
import textwrap
import time
from collections import Counter
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass, field, replace
from enum import Enum
from pathlib import Path
from queue import SimpleQueue

import psycopg

from storm.dice import Dice, seeds
from storm.fleet import oracles
from storm.fleet.database import PREPARE_TEMPLATE
from storm.fleet.life import OPTIONAL, Life, Step, draw_life
from storm.fleet.members import Fleet
from storm.holdings import count_cuts
from storm.server import CRASH, TIMEOUT, Server, Session, holds_within
from storm.tables.shrinking import shrink_steps
from storm.verdict import Finding, Verdict

VERDICTS = (*oracles.Breach, Verdict.LOST_EVENT, Verdict.ERROR, Verdict.STUCK, Verdict.CRASH)
LABELS: dict[Enum, str] = {Verdict.ERROR: "command that failed"}

Servers = dict[int, Server]


@dataclass
class Outcome:
    story: list[str] = field(default_factory=list)
    finding: Finding | None = None
    # How often the oracles had something to judge.
    counts: Counter[str] = field(default_factory=Counter)


def actions(text: str) -> set[str]:
    names = set(filter(None, text.split(",")))
    if unknown := names.difference(OPTIONAL):
        raise argparse.ArgumentTypeError(f"unknown actions: {', '.join(sorted(unknown))}")
    return names


def parse_arguments() -> argparse.Namespace:
    epilog = f"Actions: {', '.join(OPTIONAL)}."
    parser = argparse.ArgumentParser("tests/storm.sh fleet", description=__doc__, epilog=epilog)
    option = parser.add_argument
    option("--seeds", type=seeds, default="1-20", help="such as 7 or 1-100,250; default: %(default)s")
    option("--only", type=actions, help="actions that every life has, and no others but the usual ones")
    option("--without", type=actions, default=set(), help="actions that no life has")
    option("--retention", action="store_true", help="skip the seeds whose lives have no retention and no cuts")
    option("--shrink", type=float, default=120, help="seconds for shrinking a failing life; default: %(default)s")
    option("--home", type=Path, required=True, help=argparse.SUPPRESS)
    option("--jobs", type=int, required=True, help=argparse.SUPPRESS)
    option("--program", type=Path, required=True, help=argparse.SUPPRESS)
    return parser.parse_args()


def prepare(directory: Path, version: int) -> Server:
    server = Server(directory, version)
    for setting in ("gundb.forget_after = 0", "gundb.reconnect_max = 1"):
        server.session.ask(f"ALTER SYSTEM SET {setting}")
    server.session.ask("SELECT pg_reload_conf()")
    server.session.ask("CREATE DATABASE fleet")
    template = Session(server.port, "fleet", "postgres")
    template.ask(PREPARE_TEMPLATE)
    template.close()
    return server


def carry_out(life: Life, fleet: Fleet) -> None:
    fleet.begin()
    for step in life.steps:
        fleet.take(step.action, step.dice)
        oracles.check_step(fleet)
        if fleet.short and step.action == "cut":
            oracles.count_dropped(fleet)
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

    def is_well() -> bool:
        fleet.exchange_with_all()
        fleet.accept_gaps()
        return not oracles.retention_faults(fleet)

    if life.has_retention:
        if oracles.retention_faults(fleet) and not holds_within(is_well, TIMEOUT, pause_max=1):
            raise Finding(oracles.Breach.UNWELL, "; ".join(oracles.retention_faults(fleet)))
        oracles.self_checks_pass(fleet)

    def views_agree() -> bool:
        # A restore of the hub may have undone the last definition.
        fleet.hub.define_doses(fleet.doses_version)
        fleet.exchange_with_all()
        return not oracles.shared_view_faults(fleet)

    if oracles.shared_view_faults(fleet) and not holds_within(views_agree, TIMEOUT):
        raise Finding(oracles.Breach.VIEW, "; ".join(oracles.shared_view_faults(fleet)))
    oracles.consumers_get_every_id(fleet)
    oracles.check_step(fleet)


def live(life: Life, servers: Servers, program: Path) -> Outcome:
    outcome = Outcome()
    with tempfile.TemporaryDirectory(prefix="gundb-fleet.") as directory:
        try:
            used = (servers[life.hub_version], servers[life.north_version])
            for server in servers.values():
                server.set_self_check(is_frequent=life.has_retention)
            fleet = Fleet(used, program, Path(directory), outcome.story)
            carry_out(life, fleet)
            outcome.counts.update(devices=len(fleet.joined()), orders=len(fleet.orders))
            outcome.counts.update(revocations=len(fleet.revocations))
            outcome.counts.update({"events about forgotten persons": fleet.written_again})
            dropped = oracles.count_dropped(fleet) if life.has_retention else 0
            outcome.counts.update({"cuts": count_cuts(fleet.hub.session), "dropped events": dropped})
        except Finding as finding:
            outcome.finding = finding
        except psycopg.Error as error:
            outcome.finding = Finding(Verdict.ERROR, str(error), error.sqlstate or "")
    for server in servers.values():
        server.clear(["hub", "hub_backup", "north", "north_backup"])
        for role in server.session.ask("SELECT oid::regrole::text FROM pg_roles WHERE starts_with(rolname, 'gundb_')"):
            server.session.ask(f"DROP ROLE {role}")
        if crashes := [line for line in server.new_log_lines() if CRASH.search(line)]:
            outcome.finding = Finding(Verdict.CRASH, "\n".join(crashes))
    return outcome


def shrunk(life: Life, outcome: Outcome, servers: Servers, arguments: argparse.Namespace) -> Outcome:
    """Returns the outcome of the shortest life with the same verdict that is found in time."""

    def still_fails(steps: tuple[Step, ...]) -> bool:
        nonlocal outcome
        again = live(replace(life, steps=steps), servers, arguments.program)
        if again.finding and outcome.finding and again.finding.verdict == outcome.finding.verdict:
            outcome = again
        return outcome is again

    shrink_steps(life.steps, still_fails, arguments.shrink)
    return outcome


def run_seed(seed: int, servers: Servers, arguments: argparse.Namespace) -> Outcome:
    life = draw_life(seed, arguments.only, arguments.without)
    outcome = live(life, servers, arguments.program)
    if outcome.finding:
        shown = shrunk(life, outcome, servers, arguments)
        text = textwrap.indent("\n".join([*shown.story, "", str(shown.finding)]), "    ")
        label = LABELS.get(outcome.finding.verdict, outcome.finding.verdict.value)
        print(f"seed {seed}: {label}\n{text}\n", flush=True)
    return outcome


def main() -> int:
    arguments, start = parse_arguments(), time.monotonic()
    if arguments.retention:
        lives = {seed: draw_life(seed, arguments.only, arguments.without) for seed in arguments.seeds}
        arguments.seeds = [seed for seed, life in lives.items() if life.has_retention]
    idle = SimpleQueue[Servers]()
    for job in range(1, arguments.jobs + 1):
        idle.put({version: prepare(arguments.home / f"{version}-{job}", version) for version in (15, 18)})

    def run(seed: int) -> Outcome:
        servers = idle.get()
        try:
            return run_seed(seed, servers, arguments)
        finally:
            idle.put(servers)

    with ThreadPoolExecutor(arguments.jobs) as pool:
        outcomes = list(pool.map(run, arguments.seeds))
    counts = sum((outcome.counts for outcome in outcomes), Counter[str]())
    had = ", ".join(f"{count} {what}" for what, count in counts.items())
    print(f"{len(outcomes)} lives of a fleet in {time.monotonic() - start:.0f} seconds, with {had}")
    found = Counter(outcome.finding.verdict for outcome in outcomes if outcome.finding)
    for verdict in VERDICTS:
        print(f"{found[verdict]:6}  {LABELS.get(verdict, verdict.value)}")
    return 1 if found else 0


sys.exit(main())
