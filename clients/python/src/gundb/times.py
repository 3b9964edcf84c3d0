"""The texts that stand for a ``datetime`` in an event: the forms that views read ("Views and folds" in the manual)."""

from __future__ import annotations

import re
from datetime import datetime, timedelta, timezone
from typing import Any

MONTHS = ("Jan", "Feb", "Mar", "Apr", "May", "Jun", "Jul", "Aug", "Sep", "Oct", "Nov", "Dec")
DAY = rf"(?:(\d{{4}}-\d\d-\d\d|\d{{8}})|(?:[A-Z][a-z]{{2}}, )?(\d\d?) ({'|'.join(MONTHS)}) (\d{{4}}))"
TIME_OF_DAY = r"([Tt ]\d\d:\d\d(?::\d\d(?:\.\d+)?)?|[Tt]\d{4}(?:\d\d(?:\.\d+)?)?)"
OFFSET = r"(?:[Zz]|UTC|GMT|([+-])(\d\d)(?::?(\d\d))?)"
DATETIME_PATTERN = f"^{DAY}{TIME_OF_DAY} ?{OFFSET}$"

NARROW_PATTERN = r"^\d{4}-\d{2}-\d{2}T\d{2}:\d{2}:\d{2}(\.\d{1,6})?(Z|[+-]\d{2}:\d{2})$"
"""The pattern in the schemas that releases before 0.5.0 have defined."""


def parse_time(text: str) -> datetime:
    """Parses a time with its offset, rounded to microseconds as in views."""
    parts = re.fullmatch(DATETIME_PATTERN, text)
    if parts is None:
        # The event may be older than its schema.
        return datetime.fromisoformat(text)
    date, day, month, year, time, sign, hours, minutes = parts.groups("")
    midnight = datetime.fromisoformat(date) if date else datetime(int(year), MONTHS.index(month) + 1, int(day))
    digits, _, fraction = time[1:].replace(":", "").partition(".")
    hour, minute, second = (int(digits[at : at + 2] or 0) for at in (0, 2, 4))
    elapsed = timedelta(hours=hour, minutes=minute, seconds=second, microseconds=round(float(f"0.{fraction}") * 1e6))
    if minute > 59 or second > 60 or elapsed > timedelta(days=1):
        raise ValueError(f"there is no such time of day: {text!r}")
    offset = timedelta(hours=int(hours or 0), minutes=int(minutes or 0))
    return midnight.replace(tzinfo=timezone(-offset if sign == "-" else offset)) + elapsed


def widened(schema: Any) -> Any:
    """Returns a schema with the present pattern of times in place of the narrow one."""
    if isinstance(schema, dict):
        return {name: widened(one) for name, one in schema.items()}
    if isinstance(schema, list):
        return [widened(one) for one in schema]
    return DATETIME_PATTERN if schema == NARROW_PATTERN else schema
