"""The sites and steps of a life. A step names an action; its dice choose among the sites that exist by then."""

from collections.abc import Set
from dataclasses import dataclass

from storm.dice import Dice

HOUR, DAY = 3_600, 86_400
STEPS = 9
# The devices beside the till, with their chances. The ship has only a stick, and the logger has no peer.
DEVICES = {"kiosk": 30, "ship": 45, "logger": 40}

# Every life has these actions, with their weights.
USUAL = {"trade": 8}
# A life has each of these with a chance of two in three.
OCCASIONAL = {
    "retain": 1,
    "slip": 2,
    "wrong_clock": 2,
    "wrong_clocks": 1,
    "holiday": 1,
    "back_up": 1,
    "restore": 2,
    "change_key": 1,
    "mistrust": 1,
    "vanish": 1,
    "lose_sales": 1,
    "settle": 1,
}


@dataclass(frozen=True)
class Retention:
    keep: int
    has_keeper: bool = False


@dataclass(frozen=True)
class Life:
    # The version of PostgreSQL at the hub and at each shop.
    versions: dict[str, int]
    devices: tuple[str, ...]
    # A keeper refuses most slips, so some lives have none.
    has_keepers: bool
    # The till sells in 1970, before it has ever had the right time.
    begins_in_1970: bool
    days_min: int
    dice: Dice
    steps: tuple[tuple[str, Dice], ...]

    def retention(self, site: str, dice: Dice) -> Retention | None:
        if site == "hub":
            days = dice.pick("keep", (0, 16, 16, 24, 40))
        elif site != "logger" and self.has_keepers and dice.chance("keeper", 70):
            return Retention(dice.pick("keep", (2, 8, 16)) * DAY, has_keeper=True)
        else:
            days = dice.pick("keep", (0, 4, 12, 30, 730))
        return Retention(days * DAY) if days else None


def draw_life(seed: int, only: Set[str] | None, steps: int) -> Life:
    dice = Dice(f"years {seed}")
    chosen = {action for action in OCCASIONAL if dice.chance(action, 67)} if only is None else only
    weights = USUAL | {action: weight for action, weight in OCCASIONAL.items() if action in chosen}
    actions = ["trade", "back_up", *(dice.weighted(number, weights) for number in range(steps))]
    databases = ["hub", "shop", *(["outlet"] if dice.chance("outlet", 10) else [])]
    return Life(
        versions={name: dice.pick(name, (15, 18)) for name in databases},
        devices=("till", *(name for name, percent in DEVICES.items() if dice.chance(name, percent))),
        has_keepers=dice.chance("keepers", 60),
        begins_in_1970=dice.chance("1970", 30),
        days_min=7 * steps,
        dice=dice.part("beginning"),
        steps=tuple((action, dice.part(number)) for number, action in enumerate(actions)),
    )
