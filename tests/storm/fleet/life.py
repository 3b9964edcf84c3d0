"""The steps of a life. A step names an action; its dice choose among the members and persons that exist by then."""

from collections.abc import Set
from dataclasses import dataclass

from storm.dice import Dice

STEPS = 36

# Every life has these actions, with their weights.
USUAL = {"write": 8, "exchange": 10, "invite": 2, "consume": 2}
# A life has each of these with a chance of two in three.
OCCASIONAL = {
    "write_twice": 2,
    "admit_patient": 2,
    "change_key": 2,
    "forget": 3,
    "narrow": 1,
    "revoke": 2,
    "replace": 1,
    "retire": 1,
    "stop": 1,
    "expect": 2,
    "back_up": 2,
    "restore": 2,
    "lose_revocation": 1,
    "settle": 1,
    "revert": 2,
    "redefine": 1,
}
# This percentage of lives also has the actions retain, invite_small and cut, which options name together as retention.
RETENTION_PERCENT = 25
OPTIONAL = (*OCCASIONAL, "retention")


@dataclass(frozen=True)
class Step:
    action: str
    dice: Dice


@dataclass(frozen=True)
class Life:
    hub_version: int
    north_version: int
    steps: tuple[Step, ...]

    @property
    def has_retention(self) -> bool:
        return any(step.action in ("retain", "invite_small", "cut") for step in self.steps)


def with_retention(steps: tuple[Step, ...], dice: Dice) -> tuple[Step, ...]:
    """Returns the steps with those of retention in their middle half."""
    actions = ["retain", *dice.shuffled("order", ["cut", "invite_small"])]
    places = sorted(dice.shuffled("places", range(len(steps) // 4, len(steps) * 3 // 4))[: len(actions)])
    for at, action in reversed(list(zip(places, actions, strict=True))):
        steps = (*steps[:at], Step(action, dice.part(action)), *steps[at:])
    return steps


def draw_life(seed: int, only: Set[str] | None, without: Set[str]) -> Life:
    dice = Dice(f"fleet {seed}")
    chosen = {action for action in OCCASIONAL if dice.chance(action, 67)} if only is None else only
    weights = USUAL | {action: weight for action, weight in OCCASIONAL.items() if action in chosen - without}
    # A backup from early on lacks most of what happens.
    beginning = ["invite", "invite", "write", *(["back_up"] if "restore" in weights else [])]
    actions = [*beginning, *(dice.weighted(number, weights) for number in range(STEPS))]
    steps = tuple(Step(action, dice.part(number)) for number, action in enumerate(actions))
    has_retention = dice.chance("with retention", RETENTION_PERCENT) if only is None else "retention" in only
    if has_retention and "retention" not in without:
        steps = with_retention(steps, dice.part("retention"))
    return Life(dice.pick("hub", (15, 15, 18)), dice.pick("north", (15, 18)), steps)
