"""The features and steps that a seed gives."""

from dataclasses import dataclass

from storm.dice import Dice
from storm.world import Options

STEPS = 60

WRITES = {"sell": 8, "edit": 9, "price": 3, "add": 6, "extend": 4, "edit_line": 3, "delete": 2, "stock": 3, "number": 2}
LINES = {"cut_line": 5, "mend_line": 3, "break_line": 2, "sync": 8, "stick": 4}
# The steps that a feature adds: some by their weights, and some once, in this order.
FEATURES: dict[str, tuple[dict[str, int], tuple[str, ...]]] = {
    "moves": ({"move": 5}, ()),
    "partitions": ({"shift": 3}, ("add_partition",)),
    "tablet": ({"tap": 5, "sync_tablet": 4}, ()),
    "forgetting": ({"forget": 1}, ()),
    "script": ({}, ("fill_column",)),
    "drop": ({}, ("drop_column",)),
    "rights": ({}, ("withdraw", "grant")),
    "cut": ({}, ("cut",)),
    "restore": ({}, ("back_up", "restore")),
    "failover": ({}, ("lag", "fail_over")),
}


@dataclass(frozen=True)
class Life:
    dice: Dice
    features: frozenset[str]
    steps: tuple[tuple[str, Dice], ...]


def draw_life(seed: int, options: Options) -> Life:
    dice = Dice(f"everything {seed}")
    drawn = frozenset(feature for feature in FEATURES if dice.chance(feature, 60))
    features = (drawn if options.only is None else options.only) - options.without
    weights = WRITES | LINES
    for feature in sorted(features):
        weights |= FEATURES[feature][0]
    count = options.steps or STEPS
    placed = [(at, dice.weighted(at, weights), dice.part(at)) for at in range(count)]
    for feature in sorted(features):
        actions = FEATURES[feature][1]
        places = sorted(dice.below(action, count) for action in actions)
        # The steps of a feature share their dice, and so their site.
        placed += [(at, action, dice.part(feature)) for at, action in zip(places, actions, strict=True)]
    placed.sort(key=lambda step: step[0])
    return Life(dice, features, tuple((action, part) for _, action, part in placed))
