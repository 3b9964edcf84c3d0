"""The events that a site holds, and those that it lacks. Both kinds of lives judge retention by them."""

from collections.abc import Set
from dataclasses import dataclass

from storm.server import Session

# An event within its stream: the lane as SITE/LANE, and the seq.
Dot = tuple[str, int]

# A site drops events within a life if it keeps them for SHORT, and must drop none if it keeps them for LONG.
SHORT, LONG = "1s", "1h"
# The number of new events that a cut needs for each row.
EVENTS_PER_ROW = 4


@dataclass(frozen=True)
class Unread:
    """The events of a stream that a site has had or skipped, and that reading does not return."""

    dots: set[Dot]
    # The number of these that the site does hold. An edge node returns only one of the events that share an id.
    duplicates: int = 0


def parse_dot(text: str) -> Dot:
    site, _, lane, seq = text.split("/")
    return f"{site}/{lane}", int(seq)


def held(session: Session, table: str, condition: str = "true") -> set[Dot]:
    rows = session.ask(f"SELECT ARRAY[concat(site, '/', lane), seq::text] FROM {table} WHERE {condition}")
    return {(lane, int(seq)) for lane, seq in rows}


def whole_lanes(dots: Set[Dot]) -> set[Dot]:
    """Returns the dots with all earlier ones of their lanes."""
    return {(lane, seq) for lane, last in dict(sorted(dots)).items() for seq in range(1, last + 1)}


def describe(dots: Set[Dot]) -> str:
    lane, seq = min(dots)
    return f"{len(dots)} events, such as {lane}/{seq}"


def last_cut(session: Session, table: str) -> float:
    """Returns the time of the cut that a table follows, in seconds since 1970; 0 if there is none."""
    seconds = "SELECT coalesce(extract(epoch FROM max(last_cut)), 0) FROM gundb.retention WHERE stream = %s"
    return float(session.ask(seconds, table)[0])


def write_for_cut(session: Session, change: str, count: int) -> None:
    """Commits a change so many times, and once more after a pause.

    The closing site tries cuts at least an eighth of SHORT apart, and only while events keep coming. Without the last
    change, its last try may fall among the others, and cover too few.
    """
    loop = f"FOR i IN 1 .. {count} LOOP {change}; COMMIT; END LOOP"
    session.run(f"DO $$BEGIN {loop}; PERFORM pg_sleep(0.2); COMMIT; {change}; END$$")


def count_cuts(session: Session) -> int:
    return int(session.ask("SELECT count(*) FROM gundb.definition WHERE type = 'HistoryCut'")[0])


def has_gap(health: str, stream: str) -> bool:
    return f"lacks events of stream {stream} " in health
