"""Profiles from fresh advice: with no question answered, and with the answers that the released profile implies."""

import json
from fnmatch import fnmatchcase
from pathlib import Path
from typing import Any

from two_sites.application import CACHE

Json = dict[str, Any]


def advised(name: str) -> Path:
    return CACHE / f"{name}-advice.json"


def released(name: str) -> Json:
    return dict(json.loads(Path(f"profiles/{name}.json").read_text()))


def first(name: str) -> Path:
    """Writes the profile for the days before the advice. It only names the histories, as the dry run advises."""
    each = {option: value for option, value in released(name)["options"]["*"].items() if option == "history"}
    path = CACHE / f"{name}-first.json"
    path.write_text(json.dumps({"options": {"*": each}}))
    return path


def answered(name: str) -> Path:
    """Writes the advice with a yes for each choice that the profile has made too, and its `check` and `history`."""
    advice = json.loads(advised(name).read_text())
    profile = released(name)
    questions = advice.get("questions", [])
    for question in questions:
        question["answer"] = [subject for subject, choice in question["if_yes"].items() if is_made(choice, profile)]
    # Notes tell of these two, but no advice can guess them.
    for table, options in profile["options"].items():
        for option in {"check", "history"} & set(options):
            advice["options"].setdefault(table, {})[option] = options[option]
    yes, asked = (sum(len(question[part]) for question in questions) for part in ("answer", "if_yes"))
    print(f"{name}: {len(questions)} questions on {asked} subjects, {yes} of them answered with yes")
    path = CACHE / f"{name}-answered.json"
    path.write_text(json.dumps(advice, indent=2))
    return path


def is_made(choice: Json, profile: Json) -> bool:
    def has(table: str, option: str, value: object) -> bool:
        given = [profile["options"].get(name, {}).get(option) for name in (table, "*")]
        if isinstance(value, list) and option != "home_columns":
            return any(one is True or all(is_listed(item, one or []) for item in value) for one in given)
        return option in ("range", "home_columns") or value in given

    def is_listed(item: str | list[str], items: list[Any]) -> bool:
        return item in items if isinstance(item, str) else any(set(item) <= set(group) for group in items)

    options = choice.get("options", {})
    return all(any(fnmatchcase(table, it) for it in profile["skip"]) for table in choice.get("skip", [])) and all(
        has(table, option, value) for table in options for option, value in options[table].items()
    )
