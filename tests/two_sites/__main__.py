"""Runs a day's work with unchanged applications at two sites."""

import argparse
import sys
import traceback
from pathlib import Path
from typing import Any

from load.bench import Bench
from two_sites import gitea, gnuhealth, mediawiki, oscar, pgbench, redmine, upgrades
from two_sites.application import CACHE
from two_sites.day import Day
from two_sites.sites import Mode

DAYS: dict[str, type[Day[Any]]] = {
    "gitea": gitea.GiteaDay,
    "mediawiki": mediawiki.MediaWikiDay,
    "redmine": redmine.RedmineDay,
    "gnuhealth": gnuhealth.GnuHealthDay,
    "oscar": oscar.OscarDay,
    "oscar-follows": upgrades.OscarUpgrade,
    "oscar-follows-by-stick": upgrades.OscarUpgradeByStick,
    "redmine-follows": upgrades.RedmineUpgrade,
    "gnuhealth-follows": upgrades.GnuHealthUpgrade,
}

MODES = {
    "--without-profile": [Mode.WITHOUT_PROFILE],
    "--one-database": [Mode.ONE_DATABASE],
    "--advice": [Mode.ALONE, Mode.ADVICE, Mode.ANSWERED_ADVICE],
}


def passes(name: str, bench: Bench, mode: Mode) -> bool:
    with bench.lab() as lab:
        try:
            if name == "pgbench":
                return pgbench.passes(lab)
            day = DAYS[name](lab, mode)
            day.run()
            return not day.failures
        except Exception:
            traceback.print_exc()
            return False
        finally:
            (CACHE / f"{name}.log").write_bytes((lab.directory / "log").read_bytes())


def main() -> int:
    parser = argparse.ArgumentParser("tests/two-sites.sh", description=__doc__)
    parser.add_argument("names", nargs="+", choices=[*DAYS, "pgbench"])
    for flag, modes in MODES.items():
        parser.add_argument(flag, dest="modes", action="store_const", const=modes)
    parser.add_argument("--home", type=Path, required=True, help=argparse.SUPPRESS)
    parser.add_argument("--program", type=Path, required=True, help=argparse.SUPPRESS)
    arguments = parser.parse_args()
    bench = Bench(arguments.home, arguments.program.resolve(), is_full=False)
    modes = arguments.modes or [Mode.PROFILE]
    failed = [name for name in arguments.names if not all(passes(name, bench, mode) for mode in modes)]
    print(f"FAILED: {', '.join(failed)}. The logs are in {CACHE}." if failed else "All passed.")
    return 1 if failed else 0


sys.exit(main())
